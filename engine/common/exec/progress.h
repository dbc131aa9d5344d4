/* The rows that running tasks have scanned and the resources that they have used, as this process's executors last reported them.
 *
 * A "run" request may have progress:{query, stage, task, attempt}. While it runs, the executor sends
 * {"id":-1, progress:[{of: that object, scanned, rows, stats:{cpu_ms, mem, spill_bytes, input_bytes}?}…]} about every
 * EXEC_PROGRESS_MS. The FE reads these entries with GET /rpc/v1/queries/{query} -> {v, tasks:[…]}, which workers before 0.4.2 reject.
 * Thread: safe. Limits: a fixed number of reports; the oldest is replaced. */
#ifndef ROOST_ENGINE_EXEC_PROGRESS_H
#define ROOST_ENGINE_EXEC_PROGRESS_H

#include <jansson.h>

enum { EXEC_PROGRESS_MS = 500 };

void exec_progress_note(const json_t *tasks);
json_t *exec_progress_of(const char *query);

#endif
