#include "engine/executor/preagg/table.h"

#include <errno.h>
#include <pthread.h>

#include "engine/executor/scan/function.h"
#include "lib/base/fd.h"
#include "lib/base/map.h"

static struct {
	pthread_mutex_t lock;
	struct map *tables; /* by token: a statement reaches only the tables that its task names */
} registry = { .lock = PTHREAD_MUTEX_INITIALIZER };

const char *preagg_table_open(struct preagg_table *t)
{
	fd_random_hex(t->token, SCAN_TOKEN_LEN / 2);
	pthread_mutex_lock(&registry.lock);
	registry.tables = registry.tables ? registry.tables : map_new(NULL);
	map_put(registry.tables, t->token, t);
	pthread_mutex_unlock(&registry.lock);
	return t->token;
}

void preagg_table_close(struct preagg_table *t)
{
	pthread_mutex_lock(&registry.lock);
	if (*t->token)
		(void)map_del(registry.tables, t->token);
	pthread_mutex_unlock(&registry.lock);
	*t->token = '\0';
	vec_free(&t->columns);
}

struct preagg_output preagg_output_of(const struct preagg_table *t, duckdb_data_chunk chunk,
                                      size_t column)
{
	duckdb_vector v = duckdb_data_chunk_get_vector(chunk, column);
	return (struct preagg_output){ v, duckdb_vector_get_data(v),
		                       xchg_width(&t->columns.v[column]), NULL };
}

void preagg_output_null(struct preagg_output *o, size_t row)
{
	if (!o->valid) {
		duckdb_vector_ensure_validity_writable(o->vector);
		o->valid = duckdb_vector_get_validity(o->vector);
	}
	segment_clear_bit(o->valid, row);
}

static struct preagg_table *table_named(duckdb_v2_function_bind_info_handle info)
{
	autofree char *token = scan_function_token(info);
	pthread_mutex_lock(&registry.lock);
	struct preagg_table *t = registry.tables ? map_get(registry.tables, token) : NULL;
	pthread_mutex_unlock(&registry.lock);
	return t;
}

static void on_bind(duckdb_v2_function_bind_info_handle info,
                    duckdb_v2_table_function_bind_info_handle result,
                    duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	struct preagg_table *t = table_named(info);
	if (!t) {
		scan_function_fail(error, -EIO, "no such input");
		return;
	}
	for (size_t i = 0; i < t->columns.n; i++) {
		autofree char *name = xasprintf("o%zu", i);
		_cleanup_buf_ struct buf type = BUF_INIT(DUCK_SQL_MAX);
		(void)xchg_type_name(&t->columns.v[i], &type);
		if (!scan_function_add_column(result, context, name, buf_cstr(&type), error))
			return;
	}
	(void)duckdb_v2_table_function_bind_set_cardinality(result, t->rows, true, NULL);
	(void)duckdb_v2_function_bind_set_bind_data(info, &(duckdb_v2_opaque){ .ptr = t }, NULL);
}

static void on_start(duckdb_v2_table_function_init_global_info_handle info,
                     duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	void *table = NULL;
	(void)context;
	if (duckdb_v2_table_function_init_global_get_bind_data(info, &table, error))
		return;
	const struct preagg_table *t = table;
	(void)duckdb_v2_table_function_init_global_set_global_state(
		info,
		&(duckdb_v2_opaque){ .ptr = xcalloc(1, sizeof(atomic_size_t)), .destroy = free },
		NULL);
	(void)duckdb_v2_table_function_init_global_set_max_threads(
		info, 1 + t->rows / ((size_t)2 * SCAN_ROWS_PER_THREAD), NULL);
}

static void on_chunk(duckdb_v2_table_function_exec_info_handle info,
                     duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	void *table = NULL, *next = NULL;
	duckdb_v2_data_chunk_handle chunk = NULL;
	(void)context;
	if (duckdb_v2_table_function_exec_get_bind_data(info, &table, error) ||
	    duckdb_v2_table_function_exec_get_global_state(info, &next, error) ||
	    duckdb_v2_table_function_exec_get_output_chunk(info, &chunk, error))
		return;
	const struct preagg_table *t = table;
	const size_t first = atomic_fetch_add((atomic_size_t *)next, XCHG_BLOCK_ROWS),
		     left = first < t->rows ? t->rows - first : 0,
		     n = left < XCHG_BLOCK_ROWS ? left : XCHG_BLOCK_ROWS;
	if (n)
		t->fill(t->arg, first, n, (duckdb_data_chunk)chunk);
	duckdb_data_chunk_set_size((duckdb_data_chunk)chunk, n);
}

/* With the first C API, DuckDB would plan a prepared statement again for each run. */
int preagg_register(duckdb_connection connection, struct err *err)
{
	duckdb_v2_connection_handle con = (duckdb_v2_connection_handle)connection;
	duckdb_v2_table_function_handle f = NULL;
	const bool failed = !scan_function_create(con, PREAGG_FUNCTION, &f) ||
	                    duckdb_v2_table_function_set_bind_callback(f, on_bind, NULL) ||
	                    duckdb_v2_table_function_set_init_global_callback(f, on_start, NULL) ||
	                    duckdb_v2_table_function_set_exec_callback(f, on_chunk, NULL) ||
	                    duckdb_v2_connection_register_table_function(con, f, NULL);
	(void)duckdb_v2_table_function_destroy(&f);
	return failed ? err_set(err, -EIO, "cannot register " PREAGG_FUNCTION) : 0;
}
