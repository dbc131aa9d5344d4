#include "engine/executor/db/losses.h"

#include <pthread.h>

#include "engine/common/types/decimal256.h"
#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

static json_t *by_connection; /* NULL while empty */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* Destroys the context. */
static char *key_of(duckdb_client_context context)
{
	char *key = xasprintf("%llu",
	                      (unsigned long long)duckdb_client_context_get_connection_id(context));
	duckdb_destroy_client_context(&context);
	return key;
}

static void init(duckdb_init_info info)
{
	duckdb_client_context context;
	duckdb_scalar_function_init_get_client_context(info, &context);
	duckdb_scalar_function_init_set_state(info, key_of(context), free);
}

static void add(const char *connection, struct str label, json_int_t n)
{
	pthread_mutex_lock(&lock);
	by_connection = by_connection ? by_connection : json_object();
	if (!json_object_get(by_connection, connection))
		json_object_set_new(by_connection, connection, json_object());
	json_t *counts = json_object_get(by_connection, connection);
	n += json_integer_value(json_object_getn(counts, label.p, label.len));
	json_object_setn_new(counts, label.p, label.len, json_integer(n));
	pthread_mutex_unlock(&lock);
}

static void count(duckdb_function_info info, duckdb_data_chunk input, duckdb_vector output)
{
	const struct duck_vector labels = { .data = duckdb_vector_get_data(
						    duckdb_data_chunk_get_vector(input, 0)) };
	duckdb_vector conditions = duckdb_data_chunk_get_vector(input, 1);
	const bool *holds = duckdb_vector_get_data(conditions);
	uint64_t *valid = duckdb_vector_get_validity(conditions);
	idx_t rows = duckdb_data_chunk_get_size(input);
	json_int_t n = 0;
	for (idx_t i = 0; i < rows; i++)
		n += (!valid || duckdb_validity_row_is_valid(valid, i)) && holds[i];
	memset(duckdb_vector_get_data(output), 0, rows * sizeof(bool));
	if (n)
		add(duckdb_scalar_function_get_state(info), duck_text_at(&labels, 0), n);
}

static bool is_rounded(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	const struct str text = duck_text_at(&args[0], at);
	int scale = (int)((const int64_t *)args[1].data)[at];
	enum types_fit fit = types_fit_scaled(text, scale, false, &(__int128){ 0 });
	if (fit == TYPES_INVALID)
		fit = types_big_fit(text, INT16_MAX, scale, &(struct types_big){ 0 });
	((bool *)out->data)[at] = fit == TYPES_TRUNCATED;
	return true;
}

duckdb_state duck_losses_register(duckdb_connection con)
{
	static const struct duck_function rounded = { "roost_is_rounded",
		                                      is_rounded,
		                                      DUCKDB_TYPE_BOOLEAN,
		                                      { DUCKDB_TYPE_VARCHAR, DUCKDB_TYPE_BIGINT } };
	duckdb_scalar_function f = duckdb_create_scalar_function();
	duckdb_logical_type label = duckdb_create_logical_type(DUCKDB_TYPE_VARCHAR),
			    truth = duckdb_create_logical_type(DUCKDB_TYPE_BOOLEAN);
	duckdb_scalar_function_set_name(f, "roost_count_loss");
	duckdb_scalar_function_add_parameter(f, label);
	duckdb_scalar_function_add_parameter(f, truth);
	duckdb_scalar_function_set_return_type(f, truth);
	duckdb_scalar_function_set_volatile(f);
	duckdb_scalar_function_set_special_handling(f);
	duckdb_scalar_function_set_init(f, init);
	duckdb_scalar_function_set_function(f, count);
	duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_logical_type(&label);
	duckdb_destroy_logical_type(&truth);
	duckdb_destroy_scalar_function(&f);
	return state == DuckDBSuccess ? duck_functions_add(con, &rounded, 1) : state;
}

json_t *duck_losses_take(duckdb_connection con)
{
	json_t *counts = NULL;
	pthread_mutex_lock(&lock);
	if (con && by_connection) {
		duckdb_client_context context;
		duckdb_connection_get_client_context(con, &context);
		autofree char *key = key_of(context);
		counts = json_incref(json_object_get(by_connection, key));
		(void)json_object_del(by_connection, key);
		if (!json_object_size(by_connection))
			json_decref(TAKE_PTR(by_connection));
	}
	pthread_mutex_unlock(&lock);
	return counts;
}
