/* Output "warm" of engine/common/exec/request.h: reads pages, encodes keys and finishes summaries before a query needs them.
 *
 * Thread: the task's alone. Limits: it stops reading ahead when the block cache is three quarters full, so it evicts nothing. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_WARM_H
#define ROOST_ENGINE_EXECUTOR_INPUT_WARM_H

#include <jansson.h>
#include <stdatomic.h>
#include <stdint.h>

/* Returns the answer. Files that cannot be read are left to the query that needs them. */
json_t *duck_warm(const json_t *output, int64_t memory_limit, const atomic_bool *cancelled);

#endif
