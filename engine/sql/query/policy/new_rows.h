/* A new or changed row must pass the row access policies that restrict its writer. The writer checks that, after it has converted
 * the values and computed the generated columns (common/exec/row_checks.h).
 *
 * Thread: the session's, without the catalog's lock. */
#pragma once

#include "engine/sql/session/query.h"

/* Compiles the checks for a table with these columns: [{name, type}…]. `policies` comes from sql_policy_restrictions(), and may be NULL.
 * Fails with error 1142 if a policy cannot be checked. */
int sql_policy_row_checks(const struct sql_query_context *cx, const json_t *policies,
                          const char *table, json_t *columns, json_t **ret, struct err *err);
/* Compiles the checks, and adds them to the output of a write. */
int sql_policy_guard_output(const struct sql_query_context *cx, const json_t *policies,
                            const char *table, json_t *output, struct err *err);
/* Returns an unbound condition for the stored rows that fail the policy, and the context in which to run it. */
int sql_policy_violation(const struct sql_query_context *of, const json_t *policy,
                         struct sql_query_context *ret_cx, json_t **ret, struct err *err);
/* Returns the row access policies that are among `attachments` but not among `own`, and that restrict the session, or NULL. */
int sql_policy_gains(const struct sql_query_context *cx, const json_t *attachments,
                     const json_t *own, json_t **ret, struct err *err);
/* Like sql_policy_gains(), for the attachments that `table` inherits with `name`. If another table has that name, they are those of a SWAP. */
int sql_policy_heritage(const struct sql_query_context *cx, const char *db, const char *table,
                        const char *name, json_t **ret, struct err *err);
