/* The properties of security integrations and group providers (docs/directory.md), and the authentication chain.
 * An empty property counts as absent. Thread: safe; not under the read lock. */
#pragma once

#include <regex.h>

#include "engine/catalog/state/access/account_status.h"
#include "lib/base/str.h"

#define AUTH_CHAIN "authentication_chain"
#define AUTH_CHAIN_VARIABLE "roost.config." AUTH_CHAIN
#define AUTH_LDAP_USERS META_INTEGRATION_LDAP "_" /* the prefix of an integration's properties */
#define AUTH_LDAP_GROUPS "ldap_"                  /* and of a provider's */

/* Before the first login: fe.conf's chain, which is borrowed and may be NULL. */
void auth_chain_configure(const char *chain);
char *auth_chain_text(struct meta *m);
/* The definitions of the chain's integrations, in order; a new array. */
json_t *auth_chain(struct meta *m);

/* kind: META_INTEGRATION or META_GROUP_PROVIDER. Error 1064 names the invalid property. */
int auth_integration_check(const char *kind, const char *name, json_t *properties, struct err *err);

/* The value of prefix + name, or its default, or "". */
const char *auth_integration_text(const json_t *properties, const char *prefix, const char *name);
int64_t auth_integration_int(const json_t *properties, const char *name);
/* The trimmed, non-empty items of a list; a new array. */
json_t *auth_integration_list(const char *text, char separator);
/* Returns a new array of the LDAP server URLs. */
json_t *auth_integration_urls(const json_t *properties);
bool auth_integration_is_nested(const json_t *properties);
/* Returns the integration's JWT settings in *ret, as auth_jwt_settings() does. */
int auth_integration_jwt(const json_t *properties, json_t **ret, struct err *err);
/* Compiles ldap_user_search_attr. Its first group is the user's name in a member's value. */
bool auth_integration_pattern(const char *text, regex_t *ret);
/* The account of a person: the name with ASCII letters in lower case; malloc'd. NULL if no account can have it. */
char *auth_integration_user(struct str name);
