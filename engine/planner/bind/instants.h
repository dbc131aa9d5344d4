/* Keeps an Iceberg timestamptz an instant, although queries see it as a DATETIME in the session's zone.
 *
 * When clocks go back, two instants have the same local time. So in a named zone, each such column has a hidden copy in UTC
 * (planner/query/copies.h). Wherever instants are compared, sorted, grouped, moved by hours or written, the query is rewritten to use the copies.
 * Everything else keeps the local column, and thus its pruning and its aggregation in the scan. That includes comparisons with local times.
 *
 * The rewrite runs after the policies, so a masked column's UTC form comes from its mask. It precedes typing. Thread: the binder's. */
#pragma once

#include <jansson.h>

/* A key of the root query of a write: [{from, field, zone, to | name}…]. `from` is the position or name of a result column that is stored in the
 * FIELD. Its UTC form, or else NULL, replaces column `to`, or is appended under `name`. `zone` is the session's. */
#define BIND_COPIES "copies"
/* A key of the root query: an array that gets, for each result column, a FIELD that shows where it has instants, or null. */
#define BIND_INSTANTS "instants"

/* In a zone with a fixed offset, local times stand for UTC, so the rewrite names this zone instead of the session's. */
#define BIND_FIXED_ZONE "+00:00"

struct bind;
/* `copies` and `described` are the values of those keys, and `targets` that of BIND_TARGETS. Each may be NULL. */
int bind_instants(struct bind *b, const json_t *copies, json_t *described, json_t *targets);
