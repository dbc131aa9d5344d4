/* Recognizes point lookups: SELECT column, … FROM table WHERE column = literal AND … [LIMIT n].
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_SQL_POINT_H
#define ROOST_ENGINE_SQL_POINT_H

#include "engine/planner/query/query.h"
#include "engine/sql/plancache/kept.h"

/* The entry of engine/common/exec/lookup.h without keys, or NULL. node: the fragment over t, with the shape's marks. */
json_t *sql_point_lookup(const struct sql_shape *s, const struct plan_table *t, const json_t *node);

extern _Atomic uint64_t sql_point_answered; /* lookups that needed no ordinary query */

#endif
