/* A bound on a date as a bound on its date_trunc(): day >= '2025-03-01' holds exactly where date_trunc('month', day) >= '2025-03-01'.
 * Thread: values of one thread. */
#ifndef ROOST_ENGINE_REWRITE_PERIODS_H
#define ROOST_ENGINE_REWRITE_PERIODS_H

#include <jansson.h>

#include "engine/common/types/types.h"

/* A new condition on `period` that equals e, which compares a column of that type with a constant. NULL: `period` does not
 * truncate that column, or the bound divides a period. */
json_t *rewrite_period_condition(const json_t *e, struct types_type type, const json_t *period);

#endif
