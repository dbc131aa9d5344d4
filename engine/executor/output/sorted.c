#include "engine/executor/output/sorted.h"

#include <pthread.h>
#include <sys/param.h>

#include "engine/executor/memtable/run.h"
#include "engine/executor/output/objects.h"
#include "engine/executor/output/partition.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

#define FUNCTION "roost_run"

/* A filter on the sort key reads at least one row group, whereas a full scan prefers few. */
enum { GROUPS_WANTED = 24 };

struct writer {
	const struct duck_stage *stage;
	struct memtable_drain drain;
	const char *bounds; /* an aggregate, or NULL */
	atomic_size_t copies;
	pthread_mutex_t lock;
	json_t *list;
};

struct reading { /* by one statement */
	const struct duck_columns *columns;
	struct memtable_run *run;
	size_t left;
	struct err err;
};

/* DuckDB binds a statement on the calling thread. */
static _Thread_local struct reading *current;

static void bind_run(duckdb_bind_info info)
{
	if (!current) {
		duckdb_bind_set_error(info, "no such write");
		return;
	}
	for (size_t i = 0; i < current->columns->n; i++) {
		duckdb_logical_type type = duckdb_struct_type_child_type(current->run->type, i);
		duckdb_bind_add_result_column(info, current->columns->v[i].name, type);
		duckdb_destroy_logical_type(&type);
	}
	duckdb_bind_set_bind_data(info, current, NULL);
}

static void start_run(duckdb_init_info info)
{
	duckdb_init_set_max_threads(info, 1);
}

static void read_run(duckdb_function_info info, duckdb_data_chunk out)
{
	struct reading *r = duckdb_function_get_bind_data(info);
	int n = r->left ? memtable_run_read(r->run, r->left, out, &r->err) : 0;
	if (n < 0) {
		duckdb_function_set_error(info, r->err.msg);
		return;
	}
	r->left -= (size_t)n;
	duckdb_data_chunk_set_size(out, (idx_t)n);
}

duckdb_state duck_sorted_register(duckdb_connection con)
{
	duckdb_table_function f = duckdb_create_table_function();
	duckdb_table_function_set_name(f, FUNCTION);
	duckdb_table_function_set_bind(f, bind_run);
	duckdb_table_function_set_init(f, start_run);
	duckdb_table_function_set_function(f, read_run);
	duckdb_state state = duckdb_register_table_function(con, f);
	duckdb_destroy_table_function(&f);
	return state;
}

/* Where expressions partition, the catalog prunes by the bounds of their columns. */
static int add_bounds(const struct writer *w, struct reading *r, const struct duck_copy *c,
                      struct err *err)
{
	autofree char *text = NULL,
		      *sql = xasprintf("SELECT CAST(to_json(%s) AS VARCHAR) FROM " FUNCTION "()",
	                               w->bounds);
	r->left = r->run->n;
	int rc = duck_value(c->session, sql, &text, err);
	if (text)
		json_object_set_new(c->fields, "bounds", json_loads(text, 0, NULL));
	memtable_run_rewind(r->run);
	return rc;
}

static int write_object(struct writer *w, size_t rows, struct duck_copy copy, struct err *err)
{
	autofree char *infix = xasprintf("%zu-", w->copies++);
	_cleanup_json_ json_t *made = json_array();
	copy.infix = infix;
	int rc = duck_objects_copy(&copy, made, err);
	pthread_mutex_lock(&w->lock);
	json_array_extend(w->list, made);
	pthread_mutex_unlock(&w->lock);
	INVARIANT(rc < 0 || data_get_int(made, "0.rows", 0) == (int64_t)rows, err);
	return rc;
}

/* It has a session of its own, since the task's statement may still be running. */
static int write_run(void *arg, struct memtable_run *run, struct err *err)
{
	struct writer *w = arg;
	const struct duck_session *task = &w->stage->t->session;
	_cleanup_(duck_session_close) struct duck_session own = { .duck = task->duck,
		                                                  .optimizers = task->optimizers };
	_cleanup_buf_ struct buf select = BUF_INIT(DUCK_SQL_MAX);
	_cleanup_json_ json_t *fields = json_pack(
		"{s:o*, s:o*}", "bucket",
		run->bucket >= 0 && w->drain.split_rows != SIZE_MAX ? json_integer(run->bucket)
								    : NULL,
		"partition", json_loads(run->partition, JSON_DECODE_ANY, NULL));
	struct duck_copy copy = { w->stage, &own, &select, .fields = fields, .in_order = true };
	struct reading r = { w->stage->columns, run, .err = ERR_INIT };
	(void)buf_adds(&select, "SELECT * FROM " FUNCTION "()");
	if (data_get(w->stage->output, "sort.0"))
		copy.group_rows =
			(int64_t)MAX(run->sorted_rows / GROUPS_WANTED / SEGMENT_GROUP_ROWS, 1) *
			SEGMENT_GROUP_ROWS;
	current = &r;
	int rc = w->bounds ? add_bounds(w, &r, &copy, err) : 0;
	for (size_t i = 0, n = (run->n - 1) / w->drain.file_rows + 1; rc == 0 && i < n; i++) {
		r.left = run->n * (i + 1) / n - run->n * i / n;
		rc = write_object(w, r.left, copy, err);
	}
	current = NULL;
	if (r.err.code)
		*err = r.err;
	return r.err.code ? r.err.code : rc;
}

static int by_bucket(const void *left, const void *right)
{
	const json_t *const *a = left, *const *b = right;
	int64_t order =
		data_get_int(*a, "bucket", INT32_MAX) - data_get_int(*b, "bucket", INT32_MAX);
	if (order)
		return order < 0 ? -1 : 1;
	autofree char *p = json_dumps(json_object_get(*a, "partition"), JSON_ENCODE_ANY),
		      *q = json_dumps(json_object_get(*b, "partition"), JSON_ENCODE_ANY);
	return p && q ? strcmp(p, q) : 0;
}

/* New partitions get their ids in the order of the answer, which must not depend on the threads. */
static void list_in_order(const json_t *objects, json_t *list)
{
	autofree json_t **all = xcalloc(json_array_size(objects) + 1, sizeof(void *));
	DATA_EACH(object, objects)
		all[object_at] = object;
	qsort((void *)all, json_array_size(objects), sizeof(void *), by_bucket);
	for (size_t i = 0; all[i]; i++)
		json_array_append(list, all[i]);
}

int duck_sorted_objects(const struct duck_stage *s, int64_t buckets, json_t *list, struct err *err)
{
	_cleanup_buf_ struct buf bounds = BUF_INIT(DUCK_SQL_MAX);
	_cleanup_json_ json_t *objects = json_array();
	struct writer w = { s,
		            { write_run, &w, (size_t)duck_rows_per_object(s->output),
		              buckets ? (size_t)data_get_int(s->output, "split_rows", 0)
		                      : SIZE_MAX },
		            .lock = PTHREAD_MUTEX_INITIALIZER,
		            .list = objects };
	_cleanup_buf_ struct buf rows = BUF_INIT(DUCK_SQL_MAX);
	int rc = duck_stage_select(s, MAX(buckets, 1), false, &rows, err);
	if (rc < 0)
		return rc;
	duck_part_bounds(&bounds, s->columns, json_object_get(s->output, "partitions"));
	w.bounds = strcmp(buf_cstr(&bounds), "NULL") != 0 ? buf_cstr(&bounds) : NULL;
	rc = duck_stage_drain(s, &rows, &w.drain, err);
	list_in_order(objects, list);
	return rc;
}
