/* A small certificate authority for spec.tls.issue, on PEM strings. Keys are P-256. Thread: pure functions, apart from new keys. */
#ifndef ROOST_OPERATOR_ACT_ISSUER_H
#define ROOST_OPERATOR_ACT_ISSUER_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "lib/base/err.h"

struct act_pem {
	char *crt, *key;
};
void act_pem_free(struct act_pem *p);

/* A self-signed CA for ten years. With the key of its predecessor, certificates verify under either; NULL creates a key. */
int act_issue_ca(const char *key, int64_t now_s, struct act_pem *ret, struct err *err);
/* A server certificate with a new key. names: an array of DNS names. */
int act_issue_certificate(const struct act_pem *ca, const json_t *names, int64_t now_s,
                          int64_t lifetime_s, struct act_pem *ret, struct err *err);
/* Whether it is unreadable, has less than a third of its lifetime left, or has other names than these (NULL: any). */
bool act_certificate_is_due(const char *crt, const json_t *names, int64_t now_s);

#endif
