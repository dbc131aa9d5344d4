/* ERROR_IF_OVERFLOW in the generated columns of a task's output. Thread: any. */
#ifndef ROOST_ENGINE_COMMON_EXEC_OVERFLOW_H
#define ROOST_ENGINE_COMMON_EXEC_OVERFLOW_H

#include "lib/data/json.h"

/* checks maps the stored SQL of a generated column to its replacement; it may be NULL. */
static inline void exec_check_overflow(json_t *output, const json_t *checks)
{
	DATA_EACH(c, checks ? json_object_get(output, "columns") : NULL)
		(void)json_object_set(json_object_get(c, "generated"), "sql",
		                      json_object_get(checks, data_text(c, "generated.sql")));
}

#endif
