/* Authentication: matches a client to a user, and throttles password attempts.
 *
 * A user that is restricted to some hosts is named name'@'pattern. After META_LOGIN_TRIES wrong passwords, a source gets one
 * attempt per META_LOGIN_TURN_MS until a minute passes without a failure. Users who logged in from there and have not failed since
 * are exempt, because a proxy is one source for many. Each FE counts separately.
 * Thread: safe; not under the read lock. */
#ifndef ROOST_ENGINE_META_LOGIN_H
#define ROOST_ENGINE_META_LOGIN_H

#include "engine/catalog/state/meta.h"
#include "lib/base/str.h"

#define META_AT "'@'"
#define META_BY_CERTIFICATE "certificate" /* in the place of a password's hash */
#define META_BY_JWT "jwt:" /* the same, followed by the user's settings as JSON (auth/jwt.h) */
/* A definition by user name: {iat, exp} of the newest token; iat is 0 if it has none. */
#define META_TOKEN_TIME "token time"
#define META_GROUP_ROLE "group:" /* begins the name of the role that stands for an external group */
/* 'name'@'hosts', for printf(). */
#define META_USER "'%s'%s"
#define META_USER_ARG(user) (user), strstr((user), META_AT) ? "" : "@'%'"

enum { META_USER_MAX = 64, META_LOGIN_TRIES = 5, META_LOGIN_TURN_MS = 500 };

struct str meta_user_name(const char *user);
const char *meta_user_hosts(const char *user);
/* Of that name the one whose pattern says most of the address; "": none. */
void meta_login_user(struct meta *m, const char *name, const char *address,
                     char out[META_USER_MAX]);
/* Before a password is looked at: ms to wait; negative: more than patience_ms, and it is not to be. */
int64_t meta_login_turn(struct meta *m, const char *name, const char *address, int64_t patience_ms);
void meta_login_tried(struct meta *m, const char *name, const char *address, bool good);
/* All of it for a password in the clear, without waiting: 0, -EACCES, or -EAGAIN when it is not the source's turn. */
int meta_login(struct meta *m, const char *name, const char *password, const char *address,
               char out[META_USER_MAX], struct err *err);
#define META_LOGIN_SLOWED \
	"Access denied: too many wrong passwords from this address; try again in a second"

/* Changes when the user is dropped, recreated, locked or given another password; 0 if there is no such user. */
uint64_t meta_login_stamp(struct meta *m, const char *user);

/* Whether the plain password is the user's (no such user: false). */
bool meta_password_ok(struct meta *m, const char *user, const char *password);

#endif
