/* DDL of policies (catalog/state/access/policy.h) for other statements. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_DDL_POLICIES_H
#define ROOST_ENGINE_SQL_DDL_POLICIES_H

#include "engine/catalog/state/access/policy.h"
#include "engine/sql/session/session.h"

/* run_policy.c. A privilege on the policy of a reference, and the one to create it. */
int sql_policy_may(struct sql_session *s, const json_t *reference, uint64_t any_of,
                   struct err *err);
int sql_policy_may_create(struct sql_session *s, const json_t *reference, struct err *err);
/* A copy of its "is", or NULL. */
json_t *sql_policy_get(struct sql_session *s, const json_t *reference);
/* Fails if a table of another database has one of its policies. */
int sql_policies_allow_drop(struct sql_session *s, const char *db, struct err *err);

/* table_policies.c. Authorizes and applies steps (parser/grammar/policy.h) to table: {db, columns:[{name, type}…], policies?}. */
int sql_policies_change(struct sql_session *s, const json_t *steps, json_t *table, struct err *err);
bool sql_policies_attach_any(const json_t *steps);
/* Returns a copy of the definition of a name that has policies but no table (catalog/state/access/protected_name.h), or NULL. */
json_t *sql_protected_name(struct sql_session *s, const char *db, const char *name);
/* Applies the steps of CREATE TABLE under a protected name. They replace inherited attachments as in ALTER TABLE. `name` and `steps` may be
 * NULL. */
void sql_policies_settle(struct sql_session *s, const json_t *name, const json_t *steps);

/* external_policies.c. Applies steps to an external table, and stores the result. */
int sql_policies_change_external(struct sql_session *s, const char *db, const char *name,
                                 const json_t *steps, struct err *err);
/* Stores the attachments of a newly created external table. `steps` may be NULL. */
int sql_policies_external_created(struct sql_session *s, const char *db, const char *name,
                                  const json_t *steps, struct err *err);
/* For an external table that no longer exists. */
int sql_policies_external_dropped(struct sql_session *s, const char *db, const char *name,
                                  struct err *err);
/* sql_policies_pin_external() runs before the columns of an open Iceberg table change. It stores their field IDs in the name's attachments,
 * and appends the attachments' argument columns to `pinned` (catalog/lake/iceberg_alter.h). */
struct lake_table;
int sql_policies_pin_external(struct sql_session *s, const char *db, const char *name,
                              const struct lake_table *t, json_t *pinned, struct err *err);
/* Updates the table's attachments after its columns were renamed. */
int sql_policies_follow_columns(struct sql_session *s, const char *db, const char *name,
                                const struct lake_table *t, struct err *err);
/* Copies the attachments of `from` to the name `to`. The earlier attachments of `to` become inherited. */
int sql_policies_copy_external(struct sql_session *s, const char *db, const char *from,
                               const char *to, struct err *err);
/* Protects the name like that of a dropped table if it has no table. The call follows a rename, which may have failed. */
int sql_policies_external_vacated(struct sql_session *s, const char *db, const char *name,
                                  struct err *err);
/* Finds the tables that another engine has created under names that the policy protects. The call precedes dropping the policy. */
int sql_policies_find_recreated(struct sql_session *s, const json_t *reference, struct err *err);

#endif
