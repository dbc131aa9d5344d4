/* Looks up people and their groups in the LDAP servers of one security integration and its group providers.
 *
 * A handle keeps its connections for one login or one refresh. A failure never means that the person is absent.
 * Thread: one owner; not under the read lock. */
#pragma once

#include "engine/catalog/auth/integration.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"

struct auth_directory;

/* Connects only when needed. by: of all calls. */
struct auth_directory *auth_directory_new(struct meta *m, const json_t *properties,
                                          struct deadline by);
void auth_directory_free(struct auth_directory *d);
DEFINE_CLEANUP(struct auth_directory, auth_directory_free)

/* The least value that the integration and its providers set for a property, or its default. */
int64_t auth_directory_int(const struct auth_directory *d, const char *name);

/* Looks up a user. *ret is a PERSON: {name, dn?, entry?, groups:[name…]} or {denied: reason, absent?: true if no entry has the name}. */
int auth_directory_find(struct auth_directory *d, const char *name, json_t **ret, struct err *err);
/* Verifies the person's password as auth_ldap_bind() does. This call must be the handle's last. */
int auth_directory_verify(struct auth_directory *d, const json_t *person, const char *password,
                          struct err *err);
/* Runs a search in the directory of the integration and of each provider. */
int auth_directory_probe(struct auth_directory *d, struct err *err);
