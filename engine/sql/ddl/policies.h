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
/* After CREATE TABLE under such a name, its steps replace inherited attachments as those of ALTER TABLE do. Both may be NULL. */
void sql_policies_settle(struct sql_session *s, const json_t *name, const json_t *steps);
/* Warns before a table loses its name, if the feature level cannot protect the name. */
void sql_policies_warn_unprotected(struct sql_session *s, const char *db, const char *name);

/* external_policies.c. Applies steps to an external table, and stores the result. */
int sql_policies_change_external(struct sql_session *s, const char *db, const char *name,
                                 const json_t *steps, struct err *err);
/* For an external table that was just created with these steps, which may be NULL. */
int sql_policies_external_created(struct sql_session *s, const char *db, const char *name,
                                  const json_t *steps, struct err *err);
/* For an external table that no longer exists. */
int sql_policies_external_dropped(struct sql_session *s, const char *db, const char *name,
                                  struct err *err);
/* Before the columns of the open Iceberg table change under this name of it: stores their field IDs in its attachments, and
 * appends the columns that these take to `pinned`, as catalog/lake/iceberg_alter.h has it. */
struct lake_table;
int sql_policies_pin_external(struct sql_session *s, const char *db, const char *name,
                              const struct lake_table *t, json_t *pinned, struct err *err);
/* After its columns were renamed. */
int sql_policies_follow_columns(struct sql_session *s, const char *db, const char *name,
                                const struct lake_table *t, struct err *err);
/* Gives the name `to` the attachments of `from`. Those that it had become inherited. */
int sql_policies_copy_external(struct sql_session *s, const char *db, const char *from,
                               const char *to, struct err *err);
/* After a rename, which may have failed: if the name has no table, it is protected as that of a dropped one. */
int sql_policies_external_vacated(struct sql_session *s, const char *db, const char *name,
                                  struct err *err);
/* Before a policy is dropped, this finds the tables that another engine has created under names that it protects. */
int sql_policies_find_recreated(struct sql_session *s, const json_t *reference, struct err *err);

#endif
