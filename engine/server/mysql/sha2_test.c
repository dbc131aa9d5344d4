#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/sha.h>

#include "engine/server/mysql/sha2.h"

static const char scramble[] = "abcdefghijklmnopqrst";
static const char hash[] = "*6C8989366EAF75BB670AD8EA7A7FC1176A95CEF4";

/* A client's side: SHA256(p) XOR SHA256(SHA256(SHA256(p)) + scramble). */
static struct str answer(const char *password, unsigned char out[32])
{
	unsigned char one[32], both[52], mask[32];
	SHA256((const unsigned char *)password, strlen(password), one);
	SHA256(one, 32, both);
	for (int i = 0; i < 20; i++)
		both[32 + i] = (unsigned char)scramble[i];
	SHA256(both, 52, mask);
	for (int i = 0; i < 32; i++)
		out[i] = one[i] ^ mask[i];
	return (struct str){ (const char *)out, 32 };
}

static void learnt_passwords(void **state)
{
	(void)state;
	unsigned char good[32], bad[32];
	struct str right = answer("mypass", good), wrong = answer("mypasS", bad);
	_cleanup_(wire_sha2_freep) struct wire_sha2 *a = wire_sha2_new();
	assert_false(wire_sha2_check(a, "root", hash, scramble, right));
	wire_sha2_learn(a, "root", hash, "mypass");
	assert_true(wire_sha2_check(a, "root", hash, scramble, right));
	assert_false(wire_sha2_check(a, "root", hash, scramble, wrong));
	assert_false(wire_sha2_check(a, "ann", hash, scramble, right));
	assert_false(wire_sha2_check(a, "root", hash, "another scramble----", right));
	assert_false(wire_sha2_check(a, "root", hash, scramble, (struct str){ right.p, 31 }));
	/* The password was changed since. */
	assert_false(wire_sha2_check(a, "root", "*0000", scramble, right));
}

/* The client's side of the exchange: the password XOR the scramble, sealed with the key. */
static size_t seal(const char *pem, const char *password, unsigned char out[256])
{
	unsigned char plain[200];
	size_t n = strlen(password) + 1, len = 256;
	for (size_t i = 0; i < n; i++)
		plain[i] = (unsigned char)(password[i] ^ scramble[i % 20]);
	BIO *in = BIO_new_mem_buf(pem, -1);
	EVP_PKEY *key = PEM_read_bio_PUBKEY(in, NULL, NULL, NULL);
	assert_non_null(key);
	EVP_PKEY_CTX *cx = EVP_PKEY_CTX_new(key, NULL);
	assert_int_equal(EVP_PKEY_encrypt_init(cx), 1);
	assert_int_equal(EVP_PKEY_CTX_set_rsa_padding(cx, RSA_PKCS1_OAEP_PADDING), 1);
	assert_int_equal(EVP_PKEY_encrypt(cx, out, &len, plain, n), 1);
	EVP_PKEY_CTX_free(cx);
	EVP_PKEY_free(key);
	BIO_free(in);
	return len;
}

static void sealed_passwords(void **state)
{
	(void)state;
	static const char *const passwords[] = { "", "p", "a password longer than its scramble" };
	_cleanup_(wire_sha2_freep) struct wire_sha2 *a = wire_sha2_new();
	autofree char *pem = NULL;
	assert_int_equal(wire_sha2_key(a, &pem, NULL), 0);
	unsigned char out[256];
	for (size_t i = 0; i < ARRAY_LEN(passwords); i++) {
		autofree char *opened = NULL;
		struct str sealed = { (const char *)out, seal(pem, passwords[i], out) };
		assert_int_equal(wire_sha2_open(a, scramble, sealed, &opened, NULL), 0);
		assert_string_equal(opened, passwords[i]);
		sealed.len--;
		assert_int_equal(wire_sha2_open(a, scramble, sealed, &opened, NULL), -EINVAL);
	}
	char *unused = NULL;
	assert_int_equal(wire_sha2_open(a, scramble, STR_LIT("password"), &unused, NULL), -EINVAL);
	out[0] ^= 1;
	assert_int_equal(
		wire_sha2_open(a, scramble, (struct str){ (const char *)out, 256 }, &unused, NULL),
		-EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(learnt_passwords),
		cmocka_unit_test(sealed_passwords),
	};
	return cmocka_run_group_tests_name("engine/server/mysql/sha2", tests, NULL, NULL);
}
