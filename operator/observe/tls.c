/* Checks the Secret with the nodes' certificate, and calls the FE's HTTP port over TLS. */
#include <errno.h>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/observe/ask.h"

typedef STACK_OF(X509) certificates;

static certificates *read_certificates(const char *pem)
{
	certificates *all = sk_X509_new_null();
	BIO *in = BIO_new_mem_buf(pem, -1);
	for (X509 *one; (one = PEM_read_bio_X509(in, NULL, NULL, NULL));)
		sk_X509_push(all, one);
	BIO_free(in);
	return all;
}

static bool has_key(const X509 *leaf, const char *pem)
{
	char no_password[] = "";
	BIO *in = BIO_new_mem_buf(pem, -1);
	EVP_PKEY *key = PEM_read_bio_PrivateKey(in, NULL, NULL, no_password);
	bool matches = key && X509_check_private_key(leaf, key) == 1;
	EVP_PKEY_free(key);
	BIO_free(in);
	return matches;
}

/* Why nodes would not accept each other, or NULL. */
static const char *fault_of(const char *crt, const char *key, const char *ca, const char *name)
{
	certificates *chain = read_certificates(crt), *trusted = read_certificates(ca);
	X509 *leaf = sk_X509_value(chain, 0);
	X509_STORE_CTX *check = X509_STORE_CTX_new();
	const char *why = NULL;
	if (!leaf || !X509_STORE_CTX_init(check, NULL, leaf, chain)) {
		why = "tls.crt is not a PEM certificate";
	} else if (!has_key(leaf, key)) {
		why = "tls.key is not its key";
	} else {
		X509_STORE_CTX_set0_trusted_stack(check, trusted);
		X509_STORE_CTX_set_purpose(check, X509_PURPOSE_SSL_SERVER);
		X509_VERIFY_PARAM_set1_host(X509_STORE_CTX_get0_param(check), name, 0);
		if (X509_verify_cert(check) != 1)
			why = X509_verify_cert_error_string(X509_STORE_CTX_get_error(check));
	}
	X509_STORE_CTX_free(check);
	sk_X509_pop_free(chain, X509_free);
	sk_X509_pop_free(trusted, X509_free);
	ERR_clear_error();
	return why;
}

void observe_certificate(struct ask *a)
{
	static const char *const keys[] = { "tls.crt", "tls.key", "ca.crt" };
	const json_t *of = json_object_get(a->target, "certificate");
	if (!of)
		return;
	const char *secret = data_text(of, "secretName"), *name = data_text(of, "serverName"), *why;
	const char *const secrets[] = { secret, secret, data_text(of, kube_login_ca_field(of)) };
	char *pem[ARRAY_LEN(keys)] = { 0 };
	json_t *error = NULL;
	for (size_t i = 0; i < ARRAY_LEN(keys) && !error; i++)
		if (!(pem[i] = observe_secret(a, secrets[i], keys[i])))
			error = json_sprintf("Secret %s cannot be read or has no %s", secrets[i],
			                     keys[i]);
	if (!error && (why = fault_of(pem[0], pem[1], pem[2], name)))
		error = json_sprintf("the certificate in Secret %s is not valid for %s: %s", secret,
		                     name, why);
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		mem_free_secret(pem[i]);
	json_object_set_new(a->answer, "certificate",
	                    json_pack("{s:o, s:o*}", "of", json_deep_copy(of), "error", error));
}

int observe_http(struct ask *a, struct http_client *http, struct http_call call,
                 struct http_reply *ret, struct err *err)
{
	if (!data_get_bool(a->target, "tls.http", false))
		return http_call(http, &call, ret, err);
	autofree char *ca = observe_secret(a, data_get_str(a->target, "tls.ca"), "ca.crt");
	call.ca_pem = ca;
	call.server_name = data_get_str(a->target, "tls.name");
	return ca ? http_call(http, &call, ret, err)
	          : err_set(err, -EKEYREJECTED, "spec.tls: ca.crt cannot be read");
}
