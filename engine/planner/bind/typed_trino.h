/* Type rules of Trino's dialect beside bind_typed_trino(). Thread: one. Errors: those of typed.h. */
#ifndef ROOST_ENGINE_BIND_TYPED_TRINO_H
#define ROOST_ENGINE_BIND_TYPED_TRINO_H

#include "engine/planner/bind/typed.h"

/* typed_trino_cast.c: a call of trino_for(). */
int bind_trino_for(struct typed *t, json_t *e, struct types_type *ret);
/* day(), hour() and their like of an INTERVAL. False: it is another call. */
bool bind_trino_interval_field(const struct typed_call *c, const char *name,
                               struct types_type *ret);

#endif
