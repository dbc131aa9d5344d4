/* The session's settings that relax an INSERT, and the warnings about what a write has changed. session may be NULL. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_QUERY_INSERT_MODE_H
#define ROOST_ENGINE_SQL_QUERY_INSERT_MODE_H

#include "engine/planner/placement/plan.h"
#include "engine/sql/session/session.h"

/* Whether it has the sql_mode that mysqldump sets. MariaDB's dumps have values for generated columns too. */
bool sql_restores_dump(struct sql_session *session);
/* SQL_MODE_STRICT, for the context of a statement that writes, unless enable_insert_strict is off. */
unsigned sql_strict_mode(struct sql_session *session);
/* Returns insert_max_filter_ratio, the share of invalid rows that a strict INSERT may filter out. */
double sql_insert_filter_ratio(struct sql_session *session);
/* plan_cast_columns(), which in strict mode filters out invalid rows up to insert_max_filter_ratio. */
void sql_cast_inserted(struct sql_session *session, struct plan_query *q,
                       struct plan_target *targets, size_t n, bool lenient);
/* After plan_cast_columns(): a new reference to the value that the target is converted from. */
json_t *sql_cast_source(const struct plan_query *q, const struct plan_target *t);
/* After plan_cast_columns(): column `at` has been read from the table, so it is neither converted nor checked again. */
void sql_copy_column(struct plan_query *q, const struct plan_target *t, size_t at);
/* After plan_cast_columns(): errors quote the rejected value, if they go to a client.
 * sql_query_outcome() hides them from a user without SELECT. */
void sql_quote_rejected(const struct sql_session *session, struct plan_query *q,
                        const struct plan_target *targets, size_t n);
/* After plan_cast_columns() or sql_cast_inserted(): counts the changed values and the filtered rows. */
void sql_count_losses(const struct sql_session *session, struct plan_query *q,
                      const struct plan_target *targets, size_t n, bool lenient);
/* One warning for each count. stages: the coordinator's profile of the write. */
struct sql_query;
void sql_warn_losses(const struct sql_query *q);

#endif
