/* Conditions that each written row must pass. The first column of a task's output has them, as "checks": [{sql, message}…].
 * Thread: any. */
#pragma once

#include "lib/data/json.h"

/* `checks` may be NULL. */
static inline void exec_set_row_checks(json_t *output, json_t *checks)
{
	if (json_array_size(checks))
		(void)json_object_set(data_get(output, "columns.0"), "checks", checks);
}

static inline const json_t *exec_row_checks(const json_t *output)
{
	return data_get(output, "columns.0.checks");
}
