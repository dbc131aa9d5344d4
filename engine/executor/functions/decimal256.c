/* Functions for DECIMAL above 38 digits (common/types/decimal256.h). Operands and results are decimal strings. */
#include "engine/common/types/decimal256.h"

#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

#define TOO_LARGE "DECIMAL value is out of range: an intermediate result exceeds 400 digits"

static int int_at(const struct duck_vector *v, idx_t at, int least, int most)
{
	int32_t n = ((int32_t *)v->data)[at];
	return n < least ? least : n > most ? most : n;
}

static int scale_at(const struct duck_vector *v, idx_t at)
{
	return int_at(v, at, 0, TYPES_BIG_SCALE);
}

static bool put(const struct duck_vector *out, idx_t at, const struct types_big *v)
{
	char text[TYPES_BIG_TEXT];
	return duck_put_text(out, at, types_big_text(v, text));
}

/* (key, scale) */
static bool unpack(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	struct types_big v;
	return types_big_of_key(duck_text_at(args, at), scale_at(args + 1, at), &v) &&
	       put(out, at, &v);
}

/* (number, precision, scale, whether a value beyond the precision is NULL) */
static bool pack(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	struct types_big v;
	char text[TYPES_BIG_TEXT];
	int precision = scale_at(args + 1, at);
	bool checked = int_at(args + 3, at, 0, 1);
	if (!types_big_parse(duck_text_at(args, at), &v))
		return false;
	if (types_big_rescale(&v, scale_at(args + 2, at), TYPES_HALF_UP) == TYPES_INVALID)
		return !checked && duck_refuse(TOO_LARGE);
	return (!checked || v.n <= precision) &&
	       duck_put_text(out, at, types_big_pack(&v, precision, text));
}

/* (operator, a, b, scale) */
static bool compute(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	struct types_big a, b;
	char op = *duck_text_at(args, at).p;
	if (!types_big_parse(duck_text_at(args + 1, at), &a) ||
	    !types_big_parse(duck_text_at(args + 2, at), &b) || (!b.n && (op == '/' || op == '%')))
		return false;
	return types_big_compute(op, &a, &b, scale_at(args + 3, at)) ? put(out, at, &a)
	                                                             : duck_refuse(TOO_LARGE);
}

/* (number, places, enum types_rounding) */
static bool rounded(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	struct types_big v;
	int places = int_at(args + 1, at, -TYPES_BIG_DIGITS - 1, TYPES_BIG_SCALE);
	enum types_rounding how = (enum types_rounding)int_at(args + 2, at, 0, TYPES_FLOOR);
	if (!types_big_parse(duck_text_at(args, at), &v))
		return false;
	if (types_big_rescale(&v, places, how) == TYPES_INVALID ||
	    (places < 0 && types_big_rescale(&v, 0, how) == TYPES_INVALID))
		return duck_refuse(TOO_LARGE);
	return put(out, at, &v);
}

/* == roost_decimal_sum(number) and roost_decimal_sum_keys(key), which also merge their own partial results ==== */
struct sum {
	bool any;
	/* Unscaled; values that are not yet in the total, which is slow to add to. DuckDB aligns a state to 8 bytes. */
	__int128 recent __attribute__((packed, aligned(8)));
	struct types_big total;
};

static idx_t sum_size(duckdb_function_info info)
{
	(void)info;
	return sizeof(struct sum);
}

static void sum_init(duckdb_function_info info, duckdb_aggregate_state state)
{
	(void)info;
	*(struct sum *)(void *)state = (struct sum){ 0 };
}

static struct types_big total_of(duckdb_function_info info, const struct sum *s,
                                 const struct types_big *more)
{
	struct types_big total;
	types_big_of_integer(s->recent, s->total.scale, &total);
	if (!types_big_compute('+', &total, &s->total, total.scale) ||
	    (more && (more->scale < 0 || more->scale > TYPES_BIG_SCALE ||
	              !types_big_compute('+', &total, more, more->scale))))
		duckdb_aggregate_function_set_error(info, TOO_LARGE);
	return total;
}

static void sum_add(duckdb_function_info info, duckdb_aggregate_state state,
                    const struct types_big *v)
{
	struct sum *s = (void *)state;
	__int128 value = 0, recent = 0;
	if (!s->any || v->scale != s->total.scale || !types_big_integer(v, &value) ||
	    __builtin_add_overflow(s->recent, value, &recent)) {
		s->total = total_of(info, s, v);
		recent = 0;
	}
	s->any = true;
	s->recent = recent;
}

static void sum_update(duckdb_function_info info, duckdb_data_chunk input,
                       duckdb_aggregate_state *states)
{
	duckdb_vector vector = duckdb_data_chunk_get_vector(input, 0);
	const struct duck_vector in = duck_vector_of(vector);
	const bool keys = duckdb_aggregate_function_get_extra_info(info);
	struct types_big v;
	for (idx_t i = 0, n = duckdb_data_chunk_get_size(input); i < n; i++)
		if (duckdb_validity_row_is_valid(in.valid, i) &&
		    (keys ? types_big_of_key(duck_text_at(&in, i), 0, &v)
		          : types_big_parse(duck_text_at(&in, i), &v)))
			sum_add(info, states[i], &v);
}

static void sum_combine(duckdb_function_info info, duckdb_aggregate_state *source,
                        duckdb_aggregate_state *target, idx_t count)
{
	for (idx_t i = 0; i < count; i++) {
		const struct sum *s = (void *)source[i];
		const struct types_big total = total_of(info, s, NULL);
		if (s->any)
			sum_add(info, target[i], &total);
	}
}

static void sum_finalize(duckdb_function_info info, duckdb_aggregate_state *source,
                         duckdb_vector result, idx_t count, idx_t offset)
{
	const bool keys = duckdb_aggregate_function_get_extra_info(info);
	char text[TYPES_BIG_TEXT];
	duckdb_vector_ensure_validity_writable(result);
	for (idx_t i = 0; i < count; i++) {
		const struct sum *s = (void *)source[i];
		const struct types_big total = total_of(info, s, NULL);
		if (s->any)
			(void)duck_put_text(&(struct duck_vector){ .vector = result }, offset + i,
			                    (keys ? types_big_key : types_big_text)(&total, text));
		else
			duckdb_validity_set_row_invalid(duckdb_vector_get_validity(result),
			                                offset + i);
	}
}

#define TEXT DUCKDB_TYPE_VARCHAR
#define INT DUCKDB_TYPE_INTEGER
static bool add_sum(duckdb_connection con, bool keys)
{
	static char of_keys;
	duckdb_aggregate_function f = duckdb_create_aggregate_function();
	duckdb_logical_type text = duckdb_create_logical_type(TEXT);
	duckdb_aggregate_function_set_name(f,
	                                   keys ? "roost_decimal_sum_keys" : "roost_decimal_sum");
	if (keys)
		duckdb_aggregate_function_set_extra_info(f, &of_keys, NULL);
	duckdb_aggregate_function_add_parameter(f, text);
	duckdb_aggregate_function_set_return_type(f, text);
	duckdb_aggregate_function_set_functions(f, sum_size, sum_init, sum_update, sum_combine,
	                                        sum_finalize);
	duckdb_state state = duckdb_register_aggregate_function(con, f);
	duckdb_destroy_logical_type(&text);
	duckdb_destroy_aggregate_function(&f);
	return state == DuckDBSuccess;
}

duckdb_state duck_decimal256_register(duckdb_connection con)
{
	static const struct duck_function functions[] = {
		{ "roost_decimal_unpack", unpack, TEXT, { TEXT, INT } },
		{ "roost_decimal_pack", pack, TEXT, { TEXT, INT, INT, INT } },
		{ "roost_decimal_compute", compute, TEXT, { TEXT, TEXT, TEXT, INT } },
		{ "roost_decimal_round", rounded, TEXT, { TEXT, INT, INT } },
	};
	return add_sum(con, false) && add_sum(con, true)
	               ? duck_functions_add(con, functions, ARRAY_LEN(functions))
	               : DuckDBError;
}
