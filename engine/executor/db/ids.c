#include "engine/executor/db/ids.h"

#include <pthread.h>
#include <string.h>

#include "engine/executor/functions/values.h"
#include "lib/data/json.h"
#include "lib/data/ranges.h"

enum {
	WATCHES = 4096,  /* far more than the tasks of a process */
	RANGES_MAX = 64, /* they go into the catalog's log */
};

/* Only the threads of one task share its lock. */
static struct watch {
	pthread_mutex_t lock;
	bool open;
	data_ranges written;
} watched[WATCHES] = { [0 ... WATCHES - 1].lock = PTHREAD_MUTEX_INITIALIZER };

static const void *owners[WATCHES];
static size_t used;                                      /* no owner is at or beyond this */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* of both; taken before a watch's */

static void note(duckdb_function_info info, duckdb_data_chunk in, duckdb_vector out)
{
	struct duck_vector watches = duck_vector_of(duckdb_data_chunk_get_vector(in, 0)),
			   ids = duck_vector_of(duckdb_data_chunk_get_vector(in, 1));
	idx_t n = duckdb_data_chunk_get_size(in);
	uint64_t watch = n && duck_is_valid(&watches, 0) ? DUCK_AT(uint64_t, &watches, 0) : 0;
	_cleanup_ranges_ data_ranges values = { 0 };
	if (watch >= WATCHES) {
		duckdb_scalar_function_set_error(
			info, "too many writes of AUTO_INCREMENT columns at once");
		return;
	}
	memcpy(duckdb_vector_get_data(out), ids.data, n * sizeof(int64_t));
	for (idx_t i = 0; i < n; i++) {
		if (duck_is_valid(&ids, i)) {
			data_ranges_add(&values, DUCK_AT(int64_t, &ids, i),
			                DUCK_AT(int64_t, &ids, i));
			continue;
		}
		duckdb_vector_ensure_validity_writable(out);
		duckdb_validity_set_row_invalid(duckdb_vector_get_validity(out), i);
	}
	data_ranges_reduce(&values, RANGES_MAX);
	struct watch *w = &watched[watch];
	pthread_mutex_lock(&w->lock);
	for (size_t i = 0; w->open && i < values.n; i++)
		data_ranges_add(&w->written, values.v[i].low, values.v[i].high);
	data_ranges_reduce(&w->written, RANGES_MAX);
	pthread_mutex_unlock(&w->lock);
}

duckdb_state duck_ids_register(duckdb_connection con)
{
	duckdb_logical_type number = duckdb_create_logical_type(DUCKDB_TYPE_BIGINT);
	duckdb_scalar_function f = duckdb_create_scalar_function();
	duckdb_scalar_function_set_name(f, "roost_note_id");
	duckdb_scalar_function_add_parameter(f, number);
	duckdb_scalar_function_add_parameter(f, number);
	duckdb_scalar_function_set_return_type(f, number);
	duckdb_scalar_function_set_function(f, note);
	duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_scalar_function(&f);
	duckdb_destroy_logical_type(&number);
	return state;
}

static size_t find(const void *owner)
{
	size_t at = 0;
	while (at < used && owners[at] != owner)
		at++;
	return at;
}

/* Returns what it has collected. */
static data_ranges reset(struct watch *w, bool open)
{
	pthread_mutex_lock(&w->lock);
	data_ranges written = w->written;
	w->written = (data_ranges){ 0 };
	w->open = open;
	pthread_mutex_unlock(&w->lock);
	return written;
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
		(void)reset(&watched[at], true);
	}
	pthread_mutex_unlock(&lock);
	(void)buf_addf(sql, "roost_note_id(%zu, %s)", at, value);
}

void duck_ids_finish(const void *task, json_t *reply)
{
	_cleanup_ranges_ data_ranges values = { 0 };
	pthread_mutex_lock(&lock);
	size_t at = find(task);
	if (at < used) {
		values = reset(&watched[at], false);
		owners[at] = NULL;
	}
	pthread_mutex_unlock(&lock);
	if (values.n)
		json_object_update_new(reply, json_pack("{s:o, s:I}", "id_ranges",
		                                        data_ranges_encode(&values), "max_id",
		                                        (json_int_t)values.v[values.n - 1].high));
}
