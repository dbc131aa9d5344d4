/* The constants of comparisons: their types, and their date arithmetic, such as DATE '2025-03-01' + INTERVAL 1 MONTH.
 *
 * Pruning, the plan caches, the query cache and view rewriting all need a literal there, and a call of DuckDB for its value costs
 * more than binding the query. Thread: values of one thread. */
#ifndef ROOST_ENGINE_PLAN_BIND_FOLD_H
#define ROOST_ENGINE_PLAN_BIND_FOLD_H

#include <jansson.h>

#include "engine/planner/query/query.h"

struct typed;

/* A flag beside BIND_WRAPS, for the query of a materialized view. Its refresh state has a digest of the bound query and lists the files
 * that pruning left, so both must stay as in 0.3.4: date arithmetic is not folded, and year() and struct members prune no files. */
enum { BIND_AS_STORED = 1 << 8 };
/* Another, for the types of new columns: a quoted number widens a result only after an actual overflow. */
enum { BIND_KEEPS_QUOTED = 1 << 9 };

/* Returns true if a bound tree has an expression that bind_fold() can compute, or a list for normalize_day_lists(). */
bool bind_may_fold(json_t *tree);
/* e is bound, and is compared with a value of type `other`. True: e and *type are now those of the literal that a user would write. */
bool bind_fold(struct plan_query *q, json_t *e, struct types_type *type, struct types_type other);
/* Folds one or two untyped items as bind_fold() does, since typing date arithmetic costs more than computing it. */
void bind_fold_before_typing(const struct typed *t, json_t *const *items, size_t n,
                             struct types_type other);
/* Returns the text of the literal to which e folds when compared with a DATETIME, or NULL. Unless NULL, `parameters` has the texts that
 * replace those of e's parameters (ast/parameter.h). */
json_t *bind_moment_text(const json_t *e, const json_t *parameters);
/* Whether a constant is a key of grouping sets. It is NULL in some groups, so comparisons must keep its form. */
bool bind_has_nullable_constant(const json_t *select);
/* A string and a BOOLEAN are compared as DOUBLEs, in which 'true' is NULL. So if e is such a string, its 'true' and 'false' become 1 and
 * 0. A literal may become a BOOLEAN. */
void bind_read_truth(json_t *e, struct types_type *type, struct types_type other);
/* '5' beside an integer, '2024-01-31' beside a day: constants that become what they are compared with, so that a scan can
 * compare its column as it is. It includes bind_read_truth(). */
void bind_take_type(json_t *e, struct types_type *type, struct types_type other);
/* The same for the first operand of IN, whose type is types[0], if all the others are times. They would be compared as text. */
void bind_take_time(json_t *e, struct types_type *types, size_t n);
/* If e, which is not bound yet, is a BETWEEN with the literal of a time on its left, it becomes two comparisons. Each then has its own type,
 * where one type for all three operands would be a string. */
void bind_split_between(json_t *e);

#endif
