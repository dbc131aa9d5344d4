#include "engine/catalog/meta/peers_tls.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>

#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/mem.h"

enum { FILE_MAX = 64 * 1024, TOKENS_MAX = 8, SEED = 32 };

struct meta_peers_tls {
	char *token_file, *path;
	pthread_mutex_t lock;
	struct buf text, token, ca; /* text: of the file, as they were made of it */
	uint64_t version;
};

/* ---- made of a token ---- */

static int add_extension(X509 *x, int nid, const char *value)
{
	X509_EXTENSION *e = X509V3_EXT_conf_nid(NULL, NULL, nid, value);
	int ok = e ? X509_add_ext(x, e, -1) : 0;
	X509_EXTENSION_free(e);
	return ok;
}

static X509 *certificate_of(EVP_PKEY *key)
{
	X509 *x = X509_new();
	X509_NAME *name = x ? X509_get_subject_name(x) : NULL;
	/* No clock decides whether it holds. */
	bool ok = name && X509_set_version(x, 2) && ASN1_INTEGER_set(X509_get_serialNumber(x), 1) &&
	          ASN1_TIME_set_string_X509(X509_getm_notBefore(x), "19700101000000Z") &&
	          ASN1_TIME_set_string_X509(X509_getm_notAfter(x), "99991231235959Z") &&
	          X509_set_pubkey(x, key) &&
	          X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC,
	                                     (const unsigned char *)META_PEERS_NAME, -1, -1, 0) &&
	          X509_set_issuer_name(x, name) &&
	          add_extension(x, NID_basic_constraints, "critical,CA:TRUE") &&
	          add_extension(x, NID_subject_alt_name, "DNS:" META_PEERS_NAME) &&
	          X509_sign(x, key, NULL) > 0;
	if (ok)
		return x;
	X509_free(x);
	return NULL;
}

static int take(BIO *bio, bool ok, struct buf *out)
{
	char *p = NULL;
	long n = ok ? BIO_get_mem_data(bio, &p) : 0;
	return n > 0 ? buf_add(out, p, (size_t)n) : -1;
}

int meta_peers_tls_make(struct str token, struct buf *key, struct buf *cert, struct err *err)
{
	static const unsigned char use[] = "roost: front ends know each other, Ed25519, 1";
	unsigned char seed[EVP_MAX_MD_SIZE];
	unsigned len = 0;
	(void)HMAC(EVP_sha256(), token.p, (int)token.len, use, sizeof(use) - 1, seed, &len);
	EVP_PKEY *pair = len == SEED
	                         ? EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, SEED)
	                         : NULL;
	explicit_bzero(seed, sizeof(seed));
	X509 *x = pair ? certificate_of(pair) : NULL;
	BIO *of_key = BIO_new(BIO_s_secmem()), *of_cert = BIO_new(BIO_s_mem());
	bool ok = x && of_key && of_cert;
	int rc = take(of_key,
	              ok && PEM_write_bio_PrivateKey(of_key, pair, NULL, NULL, 0, NULL, NULL), key);
	if (rc == 0)
		rc = take(of_cert, PEM_write_bio_X509(of_cert, x), cert);
	BIO_free(of_key);
	BIO_free(of_cert);
	X509_free(x);
	EVP_PKEY_free(pair);
	return rc == 0 ? 0 : err_set(err, -EIO, "no key can be made of the cluster's token");
}

/* ---- and kept until the file changes ---- */

static void clear(struct buf *b)
{
	if (b->p)
		explicit_bzero(b->p, b->len);
	buf_free(b);
}

/* Of each token a certificate into ca; the first one's key into the server's file. */
static int make_all(struct meta_peers_tls *t, struct str text, struct buf *token, struct buf *ca,
                    struct err *err)
{
	struct str line;
	size_t n = 0;
	int rc = 0;
	while (rc == 0 && n < TOKENS_MAX && str_split(&text, '\n', &line)) {
		struct buf both = BUF_INIT(FILE_MAX);
		line = str_trim(line);
		if (line.len == 0)
			continue;
		size_t at = ca->len;
		rc = meta_peers_tls_make(line, &both, ca, err);
		if (rc == 0 && n++ == 0) {
			(void)buf_add(token, line.p, line.len);
			(void)buf_add(&both, ca->p + at, ca->len - at);
			rc = fd_write_file(t->path, both.p, both.len, 0600, err);
		}
		clear(&both);
	}
	return rc == 0 && n == 0 ? err_set(err, -EINVAL, "%s is empty", t->token_file) : rc;
}

/* With the lock. What is wrong leaves all as it was. */
static int refresh(struct meta_peers_tls *t, struct err *err)
{
	struct buf text = BUF_INIT(FILE_MAX), token = BUF_INIT(FILE_MAX), ca = BUF_INIT(FILE_MAX);
	int rc = fd_read_file(t->token_file, &text, err);
	bool same = rc == 0 && t->version && text.len == t->text.len &&
	            memcmp(buf_cstr(&text), buf_cstr(&t->text), text.len) == 0;
	if (rc == 0 && !same)
		rc = make_all(t, (struct str){ buf_cstr(&text), text.len }, &token, &ca, err);
	if (rc < 0 || same) {
		clear(&text);
		clear(&token);
		buf_free(&ca);
		return rc;
	}
	clear(&t->text);
	clear(&t->token);
	buf_free(&t->ca);
	t->text = text;
	t->token = token;
	t->ca = ca;
	t->version++;
	return 0;
}

int meta_peers_tls_open(const char *token_file, const char *path, struct meta_peers_tls **ret,
                        struct err *err)
{
	struct meta_peers_tls *t = xcalloc(1, sizeof(*t));
	t->token_file = xstrdup(token_file);
	t->path = xstrdup(path);
	t->text = t->token = t->ca = (struct buf)BUF_INIT(FILE_MAX);
	pthread_mutex_init(&t->lock, NULL);
	int rc = refresh(t, err);
	if (rc < 0)
		meta_peers_tls_close(t);
	else
		*ret = t;
	return rc < 0 ? err_wrap(err, "roost_token_file") : 0;
}

void meta_peers_tls_close(struct meta_peers_tls *t)
{
	if (!t)
		return;
	clear(&t->text);
	clear(&t->token);
	buf_free(&t->ca);
	pthread_mutex_destroy(&t->lock);
	free(t->token_file);
	free(t->path);
	free(t);
}

uint64_t meta_peers_tls_read(struct meta_peers_tls *t, struct buf *token, struct buf *ca)
{
	struct err err = ERR_INIT;
	pthread_mutex_lock(&t->lock);
	if (refresh(t, &err) < 0)
		log_warn("roost_token_file: %s", err.msg);
	(void)buf_add(token, buf_cstr(&t->token), t->token.len);
	if (ca)
		(void)buf_add(ca, buf_cstr(&t->ca), t->ca.len);
	uint64_t version = t->version;
	pthread_mutex_unlock(&t->lock);
	return version;
}
