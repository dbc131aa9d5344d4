/* Type rules of Trino's dialect beside bind_typed_trino(). Thread: one. Errors: those of typed.h. */
#ifndef ROOST_ENGINE_BIND_TYPED_TRINO_H
#define ROOST_ENGINE_BIND_TYPED_TRINO_H

#include "engine/parser/ast/trino_mark.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/bind/typed.h"

/* typed_trino_cast.c: binds a call of trino_for(). */
int bind_trino_for(struct typed *t, json_t *e, struct types_type *ret);
/* typed_trino_checks.c: whether the untyped e is marked as an operation that can fail, and its binding. `bind` binds a cast. */
bool bind_trino_has_check(const json_t *e);
int bind_trino_checked(struct typed *t, json_t *e, struct types_type *ret, bind_typed_step bind);
/* Trino has years after 9999. Returns the operand for a check of the sum of a and b, or NULL unless it could reach them. */
json_t *bind_trino_late_time(const struct typed *t, json_t *a, struct types_type a_type, json_t *b,
                             struct types_type b_type);
/* Binds day(), hour() and similar functions of an INTERVAL. Returns false for any other call. */
bool bind_trino_interval_field(const struct typed_call *c, const char *name,
                               struct types_type *ret);

/* typed_trino_values.c: warns of a known difference from Trino. Returns false if the topic is NULL or unknown. */
bool bind_trino_warn(struct typed *t, const char *topic);
/* Casts exact numbers to REAL if one of the items is a REAL. Returns false if none is, or if an item has any other non-NULL type. */
bool bind_trino_meet_as_reals(json_t *const *items, struct types_type *types, size_t n);
/* Completes an arithmetic operator on two REALs, and returns the type REAL. */
struct types_type bind_trino_real_operator(json_t *e);
void bind_trino_negate(json_t *e);
/* Applies Trino's rules for NaN and NULL elements to a marked comparison whose operands already have their common type. */
void bind_trino_compare(struct typed *t, json_t *e, enum ast_trino mark, struct types_type common);
/* The same for an IN list of arrays, maps or rows, which becomes comparisons. */
void bind_trino_in_list(json_t *e, struct types_type common);
/* Makes e, an operand of IN with a subquery, fail for a value with a NULL element, which DuckDB's join would compare as equal. */
void bind_trino_reject_null_elements(json_t *e, const char *type);
/* Applies Trino's rules for REAL and NaN to a marked call. Returns true if the call then has its final form and type. */
bool bind_trino_call(const struct typed_call *c, const char *name, struct types_type *ret);
/* Applies Trino's rules for REAL and NaN to the arguments of a marked greatest() or least(). If greatest() becomes least(), *ret_negated
 * is set and the caller must negate the result. */
int bind_trino_extreme(const struct typed_call *c, json_t *arguments,
                       const struct plan_function **f, bool *ret_negated);

#endif
