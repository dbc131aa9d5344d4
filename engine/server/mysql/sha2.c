#include "engine/server/mysql/sha2.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/sha.h>
#include <pthread.h>

#include "engine/sql/session/session.h"
#include "lib/base/map.h"

enum { KEY_BITS = 2048 };

struct learnt {
	char hash[SQL_PASSWORD_HASH_MAX];
	unsigned char digest[WIRE_SHA2_LEN];
};

struct wire_sha2 {
	pthread_mutex_t lock;
	struct map *users; /* name -> struct learnt */
	EVP_PKEY *key;     /* once made, never changed */
};

struct wire_sha2 *wire_sha2_new(void)
{
	struct wire_sha2 *a = xcalloc(1, sizeof(*a));
	pthread_mutex_init(&a->lock, NULL);
	a->users = map_new(free);
	return a;
}

void wire_sha2_free(struct wire_sha2 *a)
{
	if (!a)
		return;
	map_free(a->users);
	EVP_PKEY_free(a->key);
	pthread_mutex_destroy(&a->lock);
	free(a);
}

bool wire_sha2_check(struct wire_sha2 *a, const char *user, const char *hash,
                     const char scramble[WIRE_SCRAMBLE_LEN + 1], struct str response)
{
	unsigned char both[WIRE_SHA2_LEN + WIRE_SCRAMBLE_LEN], mask[WIRE_SHA2_LEN];
	unsigned char one[WIRE_SHA2_LEN], two[WIRE_SHA2_LEN];
	if (response.len != WIRE_SHA2_LEN)
		return false;
	pthread_mutex_lock(&a->lock);
	const struct learnt *known = map_get(a->users, user);
	bool current = known && strcmp(known->hash, hash) == 0;
	if (current)
		memcpy(both, known->digest, WIRE_SHA2_LEN);
	pthread_mutex_unlock(&a->lock);
	if (!current)
		return false;
	memcpy(both + WIRE_SHA2_LEN, scramble, WIRE_SCRAMBLE_LEN);
	SHA256(both, sizeof(both), mask);
	for (size_t i = 0; i < sizeof(one); i++)
		one[i] = (unsigned char)(mask[i] ^ (unsigned char)response.p[i]);
	SHA256(one, sizeof(one), two);
	OPENSSL_cleanse(one, sizeof(one));
	return CRYPTO_memcmp(two, both, sizeof(two)) == 0;
}

void wire_sha2_learn(struct wire_sha2 *a, const char *user, const char *hash, const char *password)
{
	unsigned char one[WIRE_SHA2_LEN];
	struct learnt *l = xcalloc(1, sizeof(*l));
	(void)snprintf(l->hash, sizeof(l->hash), "%s", hash);
	SHA256((const unsigned char *)password, strlen(password), one);
	SHA256(one, sizeof(one), l->digest);
	OPENSSL_cleanse(one, sizeof(one));
	pthread_mutex_lock(&a->lock);
	if (map_count(a->users) < WIRE_SHA2_USERS || map_get(a->users, user))
		map_put(a->users, user, TAKE_PTR(l));
	pthread_mutex_unlock(&a->lock);
	free(l);
}

static EVP_PKEY *key_of(struct wire_sha2 *a)
{
	pthread_mutex_lock(&a->lock);
	if (!a->key)
		a->key = EVP_RSA_gen(KEY_BITS);
	EVP_PKEY *key = a->key;
	pthread_mutex_unlock(&a->lock);
	return key;
}

int wire_sha2_key(struct wire_sha2 *a, char **ret, struct err *err)
{
	EVP_PKEY *key = key_of(a);
	BIO *out = BIO_new(BIO_s_mem());
	char *text = NULL;
	int rc = 0;
	if (key && out && PEM_write_bio_PUBKEY(out, key)) {
		long n = BIO_get_mem_data(out, &text);
		*ret = xstrndup(text, (size_t)n);
	} else {
		rc = err_set(err, -EIO, "no RSA key could be made");
	}
	BIO_free(out);
	return rc;
}

int wire_sha2_open(struct wire_sha2 *a, const char scramble[WIRE_SCRAMBLE_LEN + 1],
                   struct str sealed, char **ret, struct err *err)
{
	unsigned char plain[KEY_BITS / 8 + 1];
	size_t n = KEY_BITS / 8;
	EVP_PKEY *key = key_of(a);
	EVP_PKEY_CTX *cx = key ? EVP_PKEY_CTX_new(key, NULL) : NULL;
	bool good =
		cx && sealed.len == KEY_BITS / 8 && EVP_PKEY_decrypt_init(cx) > 0 &&
		EVP_PKEY_CTX_set_rsa_padding(cx, RSA_PKCS1_OAEP_PADDING) > 0 &&
		EVP_PKEY_decrypt(cx, plain, &n, (const unsigned char *)sealed.p, sealed.len) > 0;
	EVP_PKEY_CTX_free(cx);
	if (!good)
		return err_set(err, -EINVAL, "not sealed with the key that was sent");
	for (size_t i = 0; i < n; i++)
		plain[i] ^= (unsigned char)scramble[i % WIRE_SCRAMBLE_LEN];
	plain[n] = '\0';
	*ret = xstrdup((const char *)plain);
	OPENSSL_cleanse(plain, sizeof(plain));
	return 0;
}
