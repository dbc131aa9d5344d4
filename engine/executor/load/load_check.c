/* roost_load_invalid(message, token, row, column): a conversion in the expression of that column has failed unless the message is NULL.
 * The function only records the failure, so that the scan treats it like an invalid field of its row. */
#include <inttypes.h>
#include <strings.h>

#include "engine/executor/load/load_priv.h"
#include "lib/base/map.h"

enum { MESSAGE, TOKEN, ROW, COLUMN, ARGUMENTS };

static char *failure_key(int64_t row, size_t column)
{
	return xasprintf("%" PRId64 " %zu", row, column);
}

static struct str text_at(duckdb_data_chunk in, idx_t argument, idx_t i)
{
	duckdb_string_t *s = (duckdb_string_t *)duckdb_vector_get_data(
				     duckdb_data_chunk_get_vector(in, argument)) +
	                     i;
	return (struct str){ duckdb_string_t_data(s), duckdb_string_t_length(*s) };
}

static void record(struct duck_load *l, int64_t row, struct str column, struct str message)
{
	size_t at = 0;
	while (at < l->table.n && !str_caseeqs(column, l->table.columns[at].name))
		at++;
	autofree char *key = failure_key(row, at);
	(void)pthread_mutex_lock(&l->lock);
	l->failed = l->failed ? l->failed : map_new(free);
	if (!map_get(l->failed, key))
		map_put(l->failed, key, duck_load_excerpt(message));
	l->has_failed = true;
	(void)pthread_mutex_unlock(&l->lock);
}

static void note_failures(duckdb_function_info info, duckdb_data_chunk in, duckdb_vector out)
{
	uint64_t *present = duckdb_vector_get_validity(duckdb_data_chunk_get_vector(in, MESSAGE));
	const int64_t *rows = duckdb_vector_get_data(duckdb_data_chunk_get_vector(in, ROW));
	bool *results = duckdb_vector_get_data(out);
	for (idx_t i = 0, n = duckdb_data_chunk_get_size(in); i < n; i++) {
		results[i] = false;
		if (!duckdb_validity_row_is_valid(present, i))
			continue;
		const struct duck_load_view *v = duck_load_find_view(text_at(in, TOKEN, i));
		if (!v) {
			duckdb_scalar_function_set_error(info, "unknown load");
			return;
		}
		record(v->load, rows[i], text_at(in, COLUMN, i), text_at(in, MESSAGE, i));
	}
}

char *duck_load_take_failure(struct duck_load *l, int64_t row, size_t column)
{
	autofree char *key = failure_key(row, column);
	(void)pthread_mutex_lock(&l->lock);
	char *message = map_take(l->failed, key);
	l->has_failed = map_count(l->failed) > 0;
	(void)pthread_mutex_unlock(&l->lock);
	return message;
}

duckdb_state duck_load_check_register(duckdb_connection con)
{
	duckdb_logical_type text = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR),
			    truth = duckdb_create_logical_type(DUCKDB_TYPE_BOOLEAN),
			    number = duckdb_create_logical_type(DUCKDB_TYPE_BIGINT);
	duckdb_scalar_function f = duckdb_create_scalar_function();
	duckdb_scalar_function_set_name(f, "roost_load_invalid");
	for (int i = 0; i < ARGUMENTS; i++)
		duckdb_scalar_function_add_parameter(f, i == ROW ? number : text);
	duckdb_scalar_function_set_return_type(f, truth);
	duckdb_scalar_function_set_volatile(f);
	duckdb_scalar_function_set_function(f, note_failures);
	const duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_scalar_function(&f);
	duckdb_destroy_logical_type(&text);
	duckdb_destroy_logical_type(&truth);
	duckdb_destroy_logical_type(&number);
	return state;
}
