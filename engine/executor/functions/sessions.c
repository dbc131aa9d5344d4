/* The aggregate roost_sessions(value, gap) over the rows up to one, in their order: how often a value is more than gap after the
 * one before it, counted from 1. NULLs are rows without a value. */
#include "engine/executor/functions/values.h"

enum { ARGS = 2 };

struct session {
	int64_t first, last, number; /* number 0: no value yet */
	int64_t gap;
};

static idx_t session_size(duckdb_function_info info)
{
	(void)info;
	return sizeof(struct session);
}

static void session_init(duckdb_function_info info, duckdb_aggregate_state state)
{
	(void)info;
	*(struct session *)(void *)state = (struct session){ 0 };
}

/* later begins behind to. */
static void join(struct session *to, const struct session *later)
{
	if (!later->number)
		return;
	if (!to->number) {
		*to = *later;
		return;
	}
	int64_t pause;
	bool far = __builtin_sub_overflow(later->first, to->last, &pause) || pause > later->gap;
	to->number += later->number - 1 + far;
	to->last = later->last;
}

static void update(duckdb_function_info info, duckdb_data_chunk input,
                   duckdb_aggregate_state *states)
{
	(void)info;
	duckdb_vector v[ARGS] = { duckdb_data_chunk_get_vector(input, 0),
		                  duckdb_data_chunk_get_vector(input, 1) };
	const int64_t *value = duckdb_vector_get_data(v[0]), *gap = duckdb_vector_get_data(v[1]);
	uint64_t *there[ARGS] = { duckdb_vector_get_validity(v[0]),
		                  duckdb_vector_get_validity(v[1]) };
	for (idx_t i = 0; i < duckdb_data_chunk_get_size(input); i++) {
		const struct session one = { value[i], value[i], 1, gap[i] };
		if ((!there[0] || duckdb_validity_row_is_valid(there[0], i)) &&
		    (!there[1] || duckdb_validity_row_is_valid(there[1], i)))
			join((struct session *)(void *)states[i], &one);
	}
}

static void combine(duckdb_function_info info, duckdb_aggregate_state *source,
                    duckdb_aggregate_state *target, idx_t count)
{
	(void)info;
	for (idx_t i = 0; i < count; i++)
		join((struct session *)(void *)target[i], (struct session *)(void *)source[i]);
}

static void finalize(duckdb_function_info info, duckdb_aggregate_state *source,
                     duckdb_vector result, idx_t count, idx_t offset)
{
	(void)info;
	int64_t *out = duckdb_vector_get_data(result);
	duckdb_vector_ensure_validity_writable(result);
	uint64_t *valid = duckdb_vector_get_validity(result);
	for (idx_t i = 0; i < count; i++) {
		out[offset + i] = ((struct session *)(void *)source[i])->number;
		if (!out[offset + i])
			duckdb_validity_set_row_invalid(valid, offset + i);
	}
}

duckdb_state duck_sessions_register(duckdb_connection con)
{
	duckdb_aggregate_function f = duckdb_create_aggregate_function();
	duckdb_logical_type number = duckdb_create_logical_type(DUCKDB_TYPE_BIGINT);
	duckdb_aggregate_function_set_name(f, "roost_sessions");
	for (size_t i = 0; i < ARGS; i++)
		duckdb_aggregate_function_add_parameter(f, number);
	duckdb_aggregate_function_set_return_type(f, number);
	duckdb_aggregate_function_set_functions(f, session_size, session_init, update, combine,
	                                        finalize);
	duckdb_state state = duckdb_register_aggregate_function(con, f);
	duckdb_destroy_logical_type(&number);
	duckdb_destroy_aggregate_function(&f);
	return state;
}
