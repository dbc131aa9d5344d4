#include "engine/common/exec/progress.h"

#include <pthread.h>
#include <string.h>

#include "engine/common/rpc.h"
#include "lib/data/json.h"

enum { REPORTS_MAX = 512 };

struct report {
	char query[RPC_ID_LEN + 1];
	json_int_t stage, task, attempt, scanned, rows;
	json_int_t cpu_ms, mem, spill_bytes, input_bytes;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct report reports[REPORTS_MAX];
static size_t added;

static struct report *slot_of(const struct report *task)
{
	for (struct report *r = reports; r < reports + REPORTS_MAX; r++)
		if (r->stage == task->stage && r->task == task->task &&
		    strcmp(r->query, task->query) == 0)
			return r;
	return &reports[added++ % REPORTS_MAX];
}

void exec_progress_note(const json_t *tasks)
{
	DATA_EACH(one, tasks) {
		struct report r = { .stage = data_get_int(one, "of.stage", 0),
			            .task = data_get_int(one, "of.task", 0),
			            .attempt = data_get_int(one, "of.attempt", 0),
			            .scanned = data_get_int(one, "scanned", 0),
			            .rows = data_get_int(one, "rows", 0),
			            .cpu_ms = data_get_int(one, "stats.cpu_ms", 0),
			            .mem = data_get_int(one, "stats.mem", 0),
			            .spill_bytes = data_get_int(one, "stats.spill_bytes", 0),
			            .input_bytes = data_get_int(one, "stats.input_bytes", 0) };
		data_get_copy(one, "of.query", r.query, sizeof(r.query));
		pthread_mutex_lock(&lock);
		*slot_of(&r) = r;
		pthread_mutex_unlock(&lock);
	}
}

json_t *exec_progress_of(const char *query)
{
	json_t *tasks = json_array();
	pthread_mutex_lock(&lock);
	for (const struct report *r = reports; r < reports + REPORTS_MAX; r++)
		if (*r->query && strcmp(r->query, query) == 0)
			json_array_append_new(
				tasks,
				json_pack("{s:{s:I, s:I, s:I}, s:I, s:I, s:{s:I, s:I, s:I, s:I}}",
			                  "of", "stage", r->stage, "task", r->task, "attempt",
			                  r->attempt, "scanned", r->scanned, "rows", r->rows,
			                  "stats", "cpu_ms", r->cpu_ms, "mem", r->mem,
			                  "spill_bytes", r->spill_bytes, "input_bytes",
			                  r->input_bytes));
	pthread_mutex_unlock(&lock);
	return tasks;
}
