/* Locked accounts, and accounts that belong to a security integration. From feature level 18.
 * Thread: safe; functions of struct meta take the read lock. */
#pragma once

#include "engine/catalog/state/meta.h"

/* In the place of a password's hash, followed by the integration's name. */
#define META_BY_INTEGRATION "integration:"
#define META_INTEGRATION "security integration" /* is: {properties} */
#define META_GROUP_PROVIDER "group provider"    /* the same */
#define META_INTEGRATION_LDAP "authentication_ldap_simple"
#define META_INTEGRATION_JWT "authentication_jwt"
/* A definition by user name: {locked?: by ALTER USER, suspended?: the integration's reason or "", since?: ms of the last of either,
 * entry?: the directory's ID of the person, subjects?: {issuer: {sub, oid?}} of the tokens}. */
#define META_ACCOUNT_STATUS "account status"

struct meta_state;

/* Whether the definition is of one of these kinds. A new cluster can have them before its restore, from Secrets and logins. */
bool meta_controls_logins(const json_t *d);

/* Why the account with this status (or NULL) cannot be used; NULL if it can. Borrowed. */
const char *meta_lock_reason(const json_t *status);
/* 0, or error 3118 with the reason. */
int meta_check_unlocked(struct meta *m, const char *user, struct err *err);
/* The name of the user's integration, or NULL; malloc'd. */
char *meta_integration_of(struct meta *m, const char *user);
json_t *meta_integration_accounts(struct meta *m); /* a new {integration: [user…]} */
json_t *meta_locked_accounts(struct meta *m);      /* a new {user: status} */

enum meta_group_source { META_GROUPS_NONE, META_GROUPS_TOKEN, META_GROUPS_DIRECTORY };
enum meta_group_source meta_integration_groups(const json_t *properties);
enum meta_group_source meta_state_group_source(const struct meta_state *s, const char *user);

json_t *meta_state_status(const struct meta_state *s, const char *user); /* borrowed, or NULL */
void meta_state_forget_status(struct meta_state *s, const char *user);
