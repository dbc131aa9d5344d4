#include "engine/common/exec/ticket.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "lib/base/mem.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

enum { NONCE = 12, TAG = 16, HEAD = NONCE + TAG };

/* In place: nonce, tag, text. */
static bool apply_cipher(const struct exec_ticket_key *key, struct buf *b, bool seal)
{
	unsigned char secret[EVP_MAX_MD_SIZE], *p = (unsigned char *)b->p;
	char *who = xasprintf("scan %zu %s%s", strlen(key->user), key->user, key->password);
	EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
	int n;
	bool ok = c && *key->token &&
	          HMAC(EVP_sha256(), key->token, (int)strlen(key->token), (unsigned char *)who,
	               strlen(who), secret, NULL) &&
	          (!seal || RAND_bytes(p, NONCE) == 1) &&
	          EVP_CipherInit_ex(c, EVP_aes_256_gcm(), NULL, secret, p, seal) &&
	          (seal || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, TAG, p + NONCE)) &&
	          EVP_CipherUpdate(c, p + HEAD, &n, p + HEAD, (int)(b->len - HEAD)) &&
	          EVP_CipherFinal_ex(c, p + b->len, &n) > 0 &&
	          (!seal || EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, TAG, p + NONCE));
	EVP_CIPHER_CTX_free(c);
	mem_free_secret(who);
	return ok;
}

char *exec_ticket_seal(const struct exec_ticket_key *key, const json_t *plan)
{
	_cleanup_buf_ struct buf b = BUF_INIT(EXEC_TICKET_MAX / 2);
	(void)buf_add(&b, (char[HEAD]){ 0 }, HEAD);
	return data_json_dump(plan, &b) == 0 && apply_cipher(key, &b, true)
	               ? data_base64_encode(buf_str(&b))
	               : NULL;
}

json_t *exec_ticket_open(const struct exec_ticket_key *key, struct str text)
{
	_cleanup_buf_ struct buf b = BUF_INIT(EXEC_TICKET_MAX);
	bool ok = data_base64_decode(text, &b) == 0 && b.len > HEAD && apply_cipher(key, &b, false);
	return ok ? json_loadb(b.p + HEAD, b.len - HEAD, 0, NULL) : NULL;
}
