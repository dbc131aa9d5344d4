/* Strict binding, in which a conversion that fails is an error instead of NULL (bind_catalog's `strict`).
 *
 * While a query is typed, each conversion that can fail is wrapped in a check. Once the tree is complete, the checks get the names of
 * their columns and become calls that raise the error. A check never changes a value, so removing it gives the lenient expression.
 * Thread: values of one thread. */
#ifndef ROOST_ENGINE_PLANNER_BIND_STRICT_H
#define ROOST_ENGINE_PLANNER_BIND_STRICT_H

#include "engine/planner/bind/typed.h"

/* This key marks an untyped expression whose conversions are never checked. */
#define BIND_LENIENT "lenient"

/* Removes that key from the untyped e. Returns whether e had it, or is a TRY() or Trino's TRY_CAST. */
bool bind_take_lenient(json_t *e);

/* These functions wrap plan_convert(), plan_convert_exactly() and bind_typed_merge(), and add a check if t->strict is set. */
void bind_convert(struct typed *t, json_t *e, struct types_type from, struct types_type to);
void bind_convert_exactly(struct typed *t, json_t *e, struct types_type from, struct types_type to);
void bind_convert_to_common(struct typed *t, json_t *e, enum types_use use, struct types_type from,
                            struct types_type to);

/* Returns whether the conversion of a bound operand may turn a value into NULL. */
bool bind_may_fail(const json_t *operand, struct types_type from, struct types_type to);
/* Prepares the check of any other conversion. Returns a copy of its bound operand, or NULL if the conversion needs no check. */
json_t *bind_check_operand(const struct typed *t, const json_t *operand, struct types_type from,
                           struct types_type to);
/* Wraps e, the finished conversion, in a check. `operand` is stolen; nothing happens if it is NULL. */
void bind_check(struct typed *t, json_t *e, json_t *operand, struct types_type from,
                struct types_type to);
/* Wraps e in a check if it is a column that a scan parses from text. `type` may be NULL. */
void bind_check_column(struct typed *t, json_t *e, const struct types_type *type);
/* A subquery can read only group keys that are plain columns. So a typed SELECT with one is also grouped by the columns of each key that
 * bind_check_column() has wrapped. */
void bind_group_checked_columns(json_t *select);
/* Like bind_check_operand(), for a call that parses its first argument, such as str_to_date(). Sets *ret_to for bind_check(). */
json_t *bind_check_parsed(const struct typed_call *c, const char *name, struct types_type *ret_to);

/* Runs bind_types(), and then turns the checks into expressions. `targets` is the value of BIND_TARGETS, or NULL. */
struct bind;
int bind_checked_types(const struct bind *b, const json_t *targets);

/* == shared by the strict*.c files =========================================================================== */
bool bind_is_check(const json_t *node);
bool bind_has_check(json_t *tree);
bool bind_has_subquery(json_t *tree);
/* Returns a copy of e without its checks. */
json_t *bind_without_checks(const json_t *e);
/* Returns an expression that is the check's operand as text where its conversion fails, and NULL elsewhere. */
json_t *bind_failed_value(const json_t *check);
/* Returns a check like `check` for a result and a failed value that were computed elsewhere. Both are stolen. */
json_t *bind_deferred_check(const json_t *check, json_t *result, json_t *failed_value);
/* strict_defer.c: removes the checks from the columns of a derived table or CTE, if it can. `read` is the set of the columns that have readers,
 * and `aliases` a CTE's list of columns or NULL. Returns {column: the expression that its readers must compute, over the relation ""}. */
json_t *bind_defer_checks(json_t *query, json_t *aliases, const json_t *read);
/* strict_defer.c: returns a condition that holds at least for the rows that fail a check of e, or NULL if e has no check outside its subqueries. */
json_t *bind_may_have_failed(json_t *e);
/* strict_guard.c: confines each check to the rows that the query's other conditions admit, in whatever order DuckDB evaluates them. */
void bind_guard_checks(struct plan_query *q);

#endif
