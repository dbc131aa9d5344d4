/* Conversions as StarRocks does them (engine/common/types/value.h), row by row. */
#include "engine/executor/functions/values.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/executor/types/types.h"
#include "engine/common/exchange/text.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/value.h"
#include "lib/base/mem.h"

static bool whole(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return types_integer_of(duck_text_at(args, at), &((__int128 *)out->data)[at]);
}

static bool real(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return types_real_of(duck_text_at(args, at), &((double *)out->data)[at]);
}

/* Cut; the least of all is one as well, which DuckDB's cast leaves out. */
static bool large(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	const double top = 0x1p127, v = ((double *)args->data)[at];
	bool fits = v >= -top && v < top;
	((__int128 *)out->data)[at] = fits ? (__int128)v : 0;
	return fits;
}

static bool boolean(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return types_bool_of(duck_text_at(args, at), &((bool *)out->data)[at]);
}

static bool time_of_text(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return types_time_of(duck_text_at(args, at), &((int64_t *)out->data)[at]);
}

static bool checked_time(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	if (time_of_text(args, at, out))
		return true;
	/* The value is not quoted, because it may be of a table that only a view can read. */
	const struct str text = duck_text_at(args, at);
	if (types_duration_of(text, &(int64_t){ 0 }) &&
	    memchr(text.p, ':', text.len) != memrchr(text.p, ':', text.len))
		return duck_refuse("Cannot convert a time without a date, such as 10:30:00, to a "
		                   "date; use CAST AS TIME");
	return types_time_of_any_year(text, &(int64_t){ 0 }) &&
	       duck_refuse("Cannot convert text with a two-digit year, such as 15/03/24, to a "
	                   "date; use "
	                   "str_to_date with its format");
}

/* For stored expressions, and the tasks of FEs below feature level 21. */
static bool stored_time(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return types_time_of_any_year(duck_text_at(args, at), &((int64_t *)out->data)[at]);
}

static bool time_of_number(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return types_time_of_number(((int64_t *)args->data)[at], &((int64_t *)out->data)[at]);
}

static const struct xchg_column floats = { .type = XCHG_FLOAT }, doubles = { .type = XCHG_DOUBLE },
				timestamps = { .type = XCHG_TIMESTAMP };

/* As a client is shown it. */
static bool text_of(const struct xchg_column *c, const void *value, const struct duck_vector *out,
                    idx_t at)
{
	char text[XCHG_VALUE_TEXT];
	const char *end = xchg_value_text(
		c, value, c->type == XCHG_FLOAT ? sizeof(float) : sizeof(int64_t), text);
	return duck_put_text(out, at, (struct str){ text, (size_t)(end - text) });
}

static bool text_of_double(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	const double *v = &((double *)args->data)[at];
	return isfinite(*v) && text_of(&doubles, v, out, at);
}

static bool text_of_float(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	const float *v = &((float *)args->data)[at];
	return isfinite(*v) && text_of(&floats, v, out, at);
}

static bool text_of_time(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return text_of(&timestamps, &((int64_t *)args->data)[at], out, at);
}

/* Whole numbers that begin again from below. */
#define WRAPS(name, op)                                                                            \
	static bool name(const struct duck_vector *args, idx_t at, const struct duck_vector *out)  \
	{                                                                                          \
		((uint64_t *)out->data)[at] =                                                      \
			((uint64_t *)args[0].data)[at] op((uint64_t *)args[1].data)[at];           \
		return true;                                                                       \
	}                                                                                          \
	static bool name##_large(const struct duck_vector *args, idx_t at,                         \
	                         const struct duck_vector *out)                                    \
	{                                                                                          \
		((unsigned __int128 *)out->data)[at] = ((unsigned __int128 *)args[0].data)[at] op( \
			(unsigned __int128 *)args[1].data)[at];                                    \
		return true;                                                                       \
	}
/* What is left is nothing beside -1, also of the least number. */
static bool rest(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	int64_t a = ((int64_t *)args[0].data)[at], b = ((int64_t *)args[1].data)[at];
	((int64_t *)out->data)[at] = b == -1 || b == 0 ? 0 : a % b;
	return b != 0;
}

static bool rest_large(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	__int128 a = ((__int128 *)args[0].data)[at], b = ((__int128 *)args[1].data)[at];
	((__int128 *)out->data)[at] = b == -1 || b == 0 ? 0 : a % b;
	return b != 0;
}

WRAPS(plus, +)
WRAPS(minus, -)
WRAPS(times, *)

#define BIGINT DUCKDB_TYPE_BIGINT
#define LARGE DUCKDB_TYPE_HUGEINT
#define TEXT DUCKDB_TYPE_VARCHAR
static const struct duck_function functions[] = {
	{ "roost_rest", rest, BIGINT, { BIGINT, BIGINT } },
	{ "roost_rest_large", rest_large, LARGE, { LARGE, LARGE } },
	{ "roost_plus", plus, BIGINT, { BIGINT, BIGINT } },
	{ "roost_plus_large", plus_large, LARGE, { LARGE, LARGE } },
	{ "roost_minus", minus, BIGINT, { BIGINT, BIGINT } },
	{ "roost_minus_large", minus_large, LARGE, { LARGE, LARGE } },
	{ "roost_times", times, BIGINT, { BIGINT, BIGINT } },
	{ "roost_times_large", times_large, LARGE, { LARGE, LARGE } },
	{ "roost_whole", whole, DUCKDB_TYPE_HUGEINT, { TEXT } },
	{ "roost_real", real, DUCKDB_TYPE_DOUBLE, { TEXT } },
	{ "roost_large", large, LARGE, { DUCKDB_TYPE_DOUBLE } },
	{ "roost_boolean", boolean, DUCKDB_TYPE_BOOLEAN, { TEXT } },
	{ "roost_time", stored_time, DUCKDB_TYPE_TIMESTAMP, { TEXT } },
	{ "roost_try_time", time_of_text, DUCKDB_TYPE_TIMESTAMP, { TEXT } },
	{ "roost_checked_time", checked_time, DUCKDB_TYPE_TIMESTAMP, { TEXT } },
	{ "roost_number_time", time_of_number, DUCKDB_TYPE_TIMESTAMP, { DUCKDB_TYPE_BIGINT } },
	{ "roost_double_text", text_of_double, TEXT, { DUCKDB_TYPE_DOUBLE } },
	{ "roost_float_text", text_of_float, TEXT, { DUCKDB_TYPE_FLOAT } },
	{ "roost_time_text", text_of_time, TEXT, { DUCKDB_TYPE_TIMESTAMP } },
};

duckdb_state duck_values_register(duckdb_connection con)
{
	duckdb_state state = duck_functions_add(con, functions, ARRAY_LEN(functions));
	duckdb_state (*const families[])(duckdb_connection) = {
		duck_exact_register,    duck_decimal256_register,   duck_distinct_register,
		duck_bytes_register,    duck_bitmaps_register,      duck_sketches_register,
		duck_aes_register,      duck_events_register,       duck_sort_key_register,
		duck_spatial_register,  duck_kernels_register,      duck_overloads_register,
		duck_rounding_register, duck_casts_register,        duck_times_register,
		duck_trino_register,    duck_trino_strings_register
	};
	for (size_t i = 0; i < ARRAY_LEN(families) && state == DuckDBSuccess; i++)
		state = families[i](con);
	return state;
}
