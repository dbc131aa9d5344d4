/* Type rules of Trino's dialect beside bind_typed_trino(). Thread: one. Errors: those of typed.h. */
#ifndef ROOST_ENGINE_BIND_TYPED_TRINO_H
#define ROOST_ENGINE_BIND_TYPED_TRINO_H

#include "engine/parser/ast/trino_mark.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/bind/typed.h"

/* typed_trino_cast.c: a call of trino_for(). */
int bind_trino_for(struct typed *t, json_t *e, struct types_type *ret);
/* day(), hour() and their like of an INTERVAL. False: it is another call. */
bool bind_trino_interval_field(const struct typed_call *c, const char *name,
                               struct types_type *ret);

/* typed_trino_values.c: warns of a known difference from Trino. False: the topic, which may be NULL, names none. */
bool bind_trino_warn(struct typed *t, const char *topic);
/* Beside a REAL, exact numbers become REALs. False: there is none, or another type is present. */
bool bind_trino_meet_as_reals(json_t *const *items, struct types_type *types, size_t n);
/* Completes arithmetic on two REALs, and returns that type. */
struct types_type bind_trino_real_operator(json_t *e);
void bind_trino_negate(json_t *e);
/* For a comparison whose operands have their common type. */
void bind_trino_compare(struct typed *t, json_t *e, enum ast_trino mark, struct types_type common);
/* For a marked call. True: it has its final form and type. */
bool bind_trino_call(const struct typed_call *c, const char *name, struct types_type *ret);
/* For a marked call that gets a body of these arguments. greatest() may become least(), whose result the caller must negate. */
int bind_trino_extreme(const struct typed_call *c, json_t *arguments,
                       const struct plan_function **f, bool *ret_negated);

#endif
