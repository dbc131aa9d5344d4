/* Failover between the LDAP servers of one directory.
 *
 * A handle connects when needed, and tries each server at most once. All handles of the process prefer the first server that has never
 * failed, or else the server whose failure is oldest, so that a dead server does not delay every login. Thread: one owner. */
#pragma once

#include "engine/catalog/auth/ldap.h"

struct auth_servers;

/* Creates a handle, and steals the array of URLs. The strings of config are borrowed. */
struct auth_servers *auth_servers_new(json_t *urls, const struct auth_ldap_config *config);
void auth_servers_free(struct auth_servers *s);

/* These functions add failover to those of ldap.h. After a failure, err has the last server's error, and the handle can only be freed. */
int auth_servers_search(struct auth_servers *s, const struct auth_ldap_search *q, json_t *entries,
                        struct err *err);
int auth_servers_bind(struct auth_servers *s, const char *dn, const char *password,
                      struct err *err);
