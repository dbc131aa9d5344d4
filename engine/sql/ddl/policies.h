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
/* Whether two DuckDB types are equal, or both numbers, or both dates. */
bool sql_policy_types_fit(const char *a, const char *b);
/* Fails if a table of another database has one of its policies. */
int sql_policies_allow_drop(struct sql_session *s, const char *db, struct err *err);

/* table_policies.c. Authorizes and applies steps (parser/grammar/policy.h) to table: {db, columns:[{name, type}…], policies?}. */
int sql_policies_change(struct sql_session *s, const json_t *steps, json_t *table, struct err *err);
/* The same for an external table, and stores the result. */
int sql_policies_change_external(struct sql_session *s, const char *db, const char *name,
                                 const json_t *columns, const json_t *steps, struct err *err);
/* For an external table that no longer exists. */
int sql_policies_forget_external(struct sql_session *s, const char *db, const char *name,
                                 struct err *err);

#endif
