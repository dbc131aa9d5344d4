/* caching_sha2_password over a line without TLS, for accounts whose password is kept as mysql_native_password's hash.
 *
 * The first login of a user since the start needs the password itself: the client seals it with our RSA key. Later ones
 * are checked by SHA256(SHA256(password)), kept in memory beside the hash that it belongs to, so that a changed password
 * ends it. Thread: safe. Limits: SHA2_USERS users are kept. */
#ifndef ROOST_ENGINE_WIRE_SHA2_H
#define ROOST_ENGINE_WIRE_SHA2_H

#include "engine/server/mysql/auth.h"
#include "lib/base/err.h"

#define WIRE_SHA2 "caching_sha2_password"
enum { WIRE_SHA2_LEN = 32, WIRE_SHA2_USERS = 10000 };

struct wire_sha2;
struct wire_sha2 *wire_sha2_new(void);
void wire_sha2_free(struct wire_sha2 *a);

/* Whether the answer, SHA256(p) XOR SHA256(SHA256(SHA256(p)) + scramble), is that of the password last learnt. */
bool wire_sha2_check(struct wire_sha2 *a, const char *user, const char *hash,
                     const char scramble[WIRE_SCRAMBLE_LEN + 1], struct str response);
void wire_sha2_learn(struct wire_sha2 *a, const char *user, const char *hash, const char *password);

/* Our public key as PEM, malloc'd; it is made when first asked for. */
int wire_sha2_key(struct wire_sha2 *a, char **ret, struct err *err);
/* The password that a client sealed (RSA-OAEP of the password XOR the scramble), malloc'd; -EINVAL. */
int wire_sha2_open(struct wire_sha2 *a, const char scramble[WIRE_SCRAMBLE_LEN + 1],
                   struct str sealed, char **ret, struct err *err);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct wire_sha2, wire_sha2_free)

#endif
