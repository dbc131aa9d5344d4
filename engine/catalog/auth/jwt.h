/* Verification of JSON Web Tokens (RFC 7519), by libjose. Only RSA and ECDSA signatures are accepted, and `exp` is required.
 *
 * Settings: {jwks_url, principal_field?, required_issuer?, required_audience?, groups_field?}. The two `required` ones are lists:
 * arrays, or strings with commas. Thread: safe. */
#ifndef ROOST_ENGINE_CATALOG_AUTH_JWT_H
#define ROOST_ENGINE_CATALOG_AUTH_JWT_H

#include <jansson.h>

#include "lib/base/err.h"
#include "lib/base/str.h"

enum { AUTH_JWT_MAX = 16 * 1024 };

/* Before the first login: fe.conf's settings (stolen), and the directory of relative JWKS paths. */
void auth_jwt_configure(json_t *defaults, const char *dir);
/* A user's settings, completed by the defaults. -EINVAL names an invalid one. */
int auth_jwt_settings(struct str text, json_t **ret, struct err *err);
/* Returns whether the settings name issuers and audiences. A new definition must; earlier releases stored some that do not. */
bool auth_jwt_is_scoped(const json_t *settings);
/* Fails with -EINVAL unless they do. */
int auth_jwt_check_scoped(const json_t *settings, struct err *err);

/* The claims without any verification; NULL if it is not a token. */
json_t *auth_jwt_peek(struct str token);
/* Verifies a token. *ret is {principal?, groups:[name…], iat?, exp, iss?, sub?, oid?}. An error gives the reason, and never quotes the token.
 * jwks.h describes `patient`. */
int auth_jwt_verify(const json_t *settings, struct str token, bool patient, json_t **ret,
                    struct err *err);

#endif
