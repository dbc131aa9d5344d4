/* Keeps accounts in step with tokens and directories: their groups, and whether they are locked. Nothing is written unless it changes.
 * Thread: safe; not under the read lock. */
#pragma once

#include "engine/catalog/state/access/account_status.h"

/* Gets the changes that this process makes to accounts without a statement. It must outlast all logins and refreshes. */
typedef void (*auth_account_watcher)(void *arg, const char *user, const char *change,
                                     const char *detail);
void auth_watch_accounts(auth_account_watcher fn, void *arg); /* once */
void auth_account_report(const char *user, const char *change, const char *detail);

/* The roles META_GROUP_ROLE… that exist for these groups; a new array. */
json_t *auth_roles_of_groups(struct meta *m, const json_t *groups);

enum auth_token_age { AUTH_TOKEN_OLDER, AUTH_TOKEN_NEWEST, AUTH_TOKEN_UNRECORDED };
/* Records the token's time if it is the user's newest. */
enum auth_token_age auth_record_token(struct meta *m, const char *user, const json_t *claims);
/* Makes these the account's group roles. claims: NULL, or of the token that they come from, which must be the newest. */
int auth_account_set_groups(struct meta *m, const char *user, const json_t *roles,
                            const json_t *claims, struct err *err);

/* An administrator's lock and an integration's are independent. reason: NULL lifts the latter. */
int auth_account_lock(struct meta *m, const char *user, bool locked, struct err *err);
int auth_account_suspend(struct meta *m, const char *user, const char *reason, struct err *err);

/* Why the integration with these properties does not admit the PERSON (directory.h); NULL if it does. Borrowed. */
const char *auth_account_denial(struct meta *m, const json_t *properties, const char *user,
                                const json_t *person);
/* Suspends the account, or gives it the person's groups and lifts its suspension. claims: as above. */
int auth_account_follow(struct meta *m, const json_t *properties, const char *user,
                        const json_t *person, const json_t *claims, struct err *err);

/* The account's roles and status, to compare with an earlier value; a new array. */
json_t *auth_account_state(struct meta *m, const char *user);

/* Returns whether the newest token of a JWT integration's account has expired, and its grace period too. */
bool auth_account_has_lapsed(struct meta *m, const json_t *properties, const char *user);
#define AUTH_LAPSED "the user's last token has expired; log in again"
