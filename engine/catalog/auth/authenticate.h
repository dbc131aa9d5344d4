/* Logins with a credential in clear text: a password, a JWT or a session of the web UI.
 *
 * A login by JWT returns the roles META_GROUP_ROLE… of the token's groups, which belong to its session (struct meta_who). The account
 * has those of the user's newest token, for background work only: so a job loses a group at its owner's next login.
 * Thread: safe; not under the read lock. */
#ifndef ROOST_ENGINE_CATALOG_AUTH_AUTHENTICATE_H
#define ROOST_ENGINE_CATALOG_AUTH_AUTHENTICATE_H

#include "engine/catalog/state/access/login.h"

struct auth_credentials {
	const char *name; /* may be "" if the secret is a token */
	const char *secret, *address;
	bool secure;   /* it came by TLS, or from localhost */
	bool patient;  /* the caller has a thread of its own */
	bool own_user; /* The client is a process of the FE's system user, on loopback. */
};

#define AUTH_NEEDS_PASSWORD \
	"only the FE's own system user can log in without a password, on localhost"

/* Lets root log in from anywhere while it has no password. The call must precede the first login. */
void auth_open_root(void);
/* Returns whether the account, if it has no password, admits the client. */
bool auth_admits_without_password(const char *user, bool own_user);

/* Verifies a login. Fails with -EACCES, -EAGAIN if the attempt is throttled, or -EBUSY if the signing keys or the directory are unavailable.
 * The caller owns *ret_groups, which stays NULL for a password. */
int auth_verify_login(struct meta *m, const struct auth_credentials *c, char out[META_USER_MAX],
                      json_t **ret_groups, struct err *err);
/* Returns the malloc'd name of the account for a login name. The account need not exist yet. External users match in any case. */
char *auth_account_called(struct meta *m, const char *name);
bool auth_uses_jwt(struct meta *m, const char *user);
/* By JWT or through a security integration. */
bool auth_is_external_user(struct meta *m, const char *user);
/* -EACCES or -EBUSY; the reason goes to the FE's log, not to the client. patient: as in jwks.h. */
int auth_verify_login_jwt(struct meta *m, const char *user, struct str token, const char *address,
                          bool patient, json_t **ret_groups, struct err *err);

#endif
