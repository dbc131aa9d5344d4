/* Binds an account to one subject for each issuer of tokens, because a name can pass to another person (OpenID Connect Core,
 * section 5.7). From feature level 20. claims: from auth_jwt_verify(); NULL, or those without a subject, always pass.
 * Thread: safe; not under the read lock. */
#pragma once

#include "engine/catalog/state/meta.h"

/* Fails with -EPERM if the account is bound to another subject. */
int auth_subject_check(struct meta *m, const char *user, const json_t *claims, struct err *err);
/* Settings that lack an issuer or an audience admit only a subject that the account has recorded. Fails with -EPERM. */
int auth_subject_check_scope(struct meta *m, const char *user, const json_t *settings,
                             const json_t *claims, struct err *err);
/* Checks the subject, and records it if the account has none. If the catalog cannot be written, a later login records it. Fails with -EAGAIN
 * after repeated conflicts. */
int auth_subject_bind(struct meta *m, const char *user, const json_t *claims, struct err *err);
