#include "engine/executor/db/ids.h"

#include <pthread.h>
#include <stdatomic.h>

#include "engine/executor/functions/values.h"
#include "lib/data/json.h"

enum { WATCHES = 4096 }; /* far more than the tasks of a process */

static const void *owners[WATCHES];
static _Atomic int64_t greatest[WATCHES];
static size_t used; /* no owner is at or beyond this */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static bool note(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	uint64_t watch = ((const uint64_t *)args[0].data)[at];
	int64_t id = ((int64_t *)out->data)[at] = ((const int64_t *)args[1].data)[at];
	if (watch >= WATCHES)
		return duck_refuse("too many writes of AUTO_INCREMENT columns at once");
	for (int64_t seen = greatest[watch];
	     id > seen && !atomic_compare_exchange_weak(&greatest[watch], &seen, id);)
		;
	return true;
}

duckdb_state duck_ids_register(duckdb_connection con)
{
	static const struct duck_function f = { "roost_note_id",
		                                note,
		                                DUCKDB_TYPE_BIGINT,
		                                { DUCKDB_TYPE_BIGINT, DUCKDB_TYPE_BIGINT } };
	return duck_functions_add(con, &f, 1);
}

static size_t find(const void *owner)
{
	size_t at = 0;
	while (at < used && owners[at] != owner)
		at++;
	return at;
}

void duck_ids_watch(const void *task, const json_t *column, const char *value, struct buf *sql)
{
	if (!data_get_bool(column, "numbered", false)) {
		(void)buf_adds(sql, value);
		return;
	}
	pthread_mutex_lock(&lock);
	size_t at = find(task);
	if (at == used && (at = find(NULL)) < WATCHES) {
		used += at == used;
		owners[at] = task;
		greatest[at] = 0;
	}
	pthread_mutex_unlock(&lock);
	(void)buf_addf(sql, "roost_note_id(%zu, %s)", at, value);
}

void duck_ids_finish(const void *task, json_t *reply)
{
	pthread_mutex_lock(&lock);
	size_t at = find(task);
	int64_t id = at < used ? greatest[at] : 0;
	if (at < used)
		owners[at] = NULL;
	pthread_mutex_unlock(&lock);
	if (id > 0)
		json_object_set_new(reply, "max_id", json_integer(id));
}
