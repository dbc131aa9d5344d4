/* Matches a client to a user. A user that is restricted to some hosts is named name'@'pattern.
 * Thread: safe; not under the read lock. */
#ifndef ROOST_ENGINE_META_LOGIN_H
#define ROOST_ENGINE_META_LOGIN_H

#include "engine/catalog/state/meta.h"
#include "lib/base/str.h"

#define META_AT "'@'"
#define META_BY_CERTIFICATE "certificate" /* in the place of a password's hash */
/* This prefix replaces a password's hash. The user's settings follow as JSON (auth/jwt.h). */
#define META_BY_JWT "jwt:"
/* A definition by user name: {iat, exp} of the newest token; iat is 0 if it has none. */
#define META_TOKEN_TIME "token time"
#define META_GROUP_ROLE "group:" /* begins the name of the role that stands for an external group */
/* 'name'@'hosts', for printf(). */
#define META_USER "'%s'%s"
#define META_USER_ARG(user) (user), strstr((user), META_AT) ? "" : "@'%'"

enum { META_USER_MAX = 64 };

struct str meta_user_name(const char *user);
const char *meta_user_hosts(const char *user);
/* Of that name the one whose pattern says most of the address; "": none. */
void meta_login_user(struct meta *m, const char *name, const char *address,
                     char out[META_USER_MAX]);

/* Changes when the user is dropped, recreated, locked or given another password; 0 if there is no such user. */
uint64_t meta_login_stamp(struct meta *m, const char *user);

/* Whether the plain password is the user's (no such user: false). */
bool meta_password_ok(struct meta *m, const char *user, const char *password);

#endif
