#include "engine/executor/preagg/table.h"

#include <errno.h>
#include <pthread.h>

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

static void on_bind(duckdb_bind_info info)
{
	duckdb_value argument = duckdb_bind_get_parameter(info, 0);
	char *token = duckdb_is_null_value(argument) ? NULL : duckdb_get_varchar(argument);
	pthread_mutex_lock(&registry.lock);
	struct preagg_table *t = token && registry.tables ? map_get(registry.tables, token) : NULL;
	pthread_mutex_unlock(&registry.lock);
	duckdb_free(token);
	duckdb_destroy_value(&argument);
	if (!t) {
		duckdb_bind_set_error(info, "no such input");
		return;
	}
	for (size_t i = 0; i < t->columns.n; i++) {
		autofree char *name = xasprintf("o%zu", i);
		duckdb_logical_type type = duck_type_new(&t->columns.v[i]);
		duckdb_bind_add_result_column(info, name, type);
		duckdb_destroy_logical_type(&type);
	}
	duckdb_bind_set_cardinality(info, t->rows, true);
	duckdb_bind_set_bind_data(info, t, NULL);
}

static void on_start(duckdb_init_info info)
{
	const struct preagg_table *t = duckdb_init_get_bind_data(info);
	duckdb_init_set_init_data(info, xcalloc(1, sizeof(atomic_size_t)), free);
	duckdb_init_set_max_threads(info, 1 + t->rows / ((size_t)2 * SCAN_ROWS_PER_THREAD));
}

static void on_chunk(duckdb_function_info info, duckdb_data_chunk chunk)
{
	const struct preagg_table *t = duckdb_function_get_bind_data(info);
	atomic_size_t *next = duckdb_function_get_init_data(info);
	size_t first = atomic_fetch_add(next, XCHG_BLOCK_ROWS),
	       left = first < t->rows ? t->rows - first : 0,
	       n = left < XCHG_BLOCK_ROWS ? left : XCHG_BLOCK_ROWS;
	if (n)
		t->fill(t->arg, first, n, chunk);
	duckdb_data_chunk_set_size(chunk, n);
}

int preagg_register(duckdb_connection con, struct err *err)
{
	duckdb_table_function f = duckdb_create_table_function();
	duckdb_logical_type text = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR);
	duckdb_table_function_set_name(f, PREAGG_FUNCTION);
	duckdb_table_function_add_parameter(f, text);
	duckdb_table_function_set_bind(f, on_bind);
	duckdb_table_function_set_init(f, on_start);
	duckdb_table_function_set_function(f, on_chunk);
	duckdb_state state = duckdb_register_table_function(con, f);
	duckdb_destroy_logical_type(&text);
	duckdb_destroy_table_function(&f);
	return state == DuckDBError ? err_set(err, -EIO, "cannot register " PREAGG_FUNCTION) : 0;
}
