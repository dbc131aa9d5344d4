/* Conversions as StarRocks does them (engine/common/types/value.h), row by row. */
#include "engine/executor/functions/values.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/executor/types/types.h"
#include "engine/common/exchange/text.h"
#include "engine/common/types/value.h"
#include "lib/base/mem.h"

enum { SCALE_MAX = 38 };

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

#define WHOLE DUCKDB_TYPE_BIGINT
#define LARGE DUCKDB_TYPE_HUGEINT
#define TEXT DUCKDB_TYPE_VARCHAR
static const struct duck_function functions[] = {
	{ "roost_rest", rest, WHOLE, { WHOLE, WHOLE } },
	{ "roost_rest_large", rest_large, LARGE, { LARGE, LARGE } },
	{ "roost_plus", plus, WHOLE, { WHOLE, WHOLE } },
	{ "roost_plus_large", plus_large, LARGE, { LARGE, LARGE } },
	{ "roost_minus", minus, WHOLE, { WHOLE, WHOLE } },
	{ "roost_minus_large", minus_large, LARGE, { LARGE, LARGE } },
	{ "roost_times", times, WHOLE, { WHOLE, WHOLE } },
	{ "roost_times_large", times_large, LARGE, { LARGE, LARGE } },
	{ "roost_whole", whole, DUCKDB_TYPE_HUGEINT, { TEXT } },
	{ "roost_real", real, DUCKDB_TYPE_DOUBLE, { TEXT } },
	{ "roost_large", large, LARGE, { DUCKDB_TYPE_DOUBLE } },
	{ "roost_boolean", boolean, DUCKDB_TYPE_BOOLEAN, { TEXT } },
	{ "roost_time", time_of_text, DUCKDB_TYPE_TIMESTAMP, { TEXT } },
	{ "roost_number_time", time_of_number, DUCKDB_TYPE_TIMESTAMP, { DUCKDB_TYPE_BIGINT } },
	{ "roost_double_text", text_of_double, TEXT, { DUCKDB_TYPE_DOUBLE } },
	{ "roost_float_text", text_of_float, TEXT, { DUCKDB_TYPE_FLOAT } },
	{ "roost_time_text", text_of_time, TEXT, { DUCKDB_TYPE_TIMESTAMP } },
};

/* == exact division ========================================================================================== */
/* The scaled integer of a decimal of any width. */
static __int128 unscaled(const struct duck_vector *c, duckdb_type inside, idx_t at)
{
	switch (inside) {
	case DUCKDB_TYPE_TINYINT:
		return ((int8_t *)c->data)[at];
	case DUCKDB_TYPE_SMALLINT:
		return ((int16_t *)c->data)[at];
	case DUCKDB_TYPE_INTEGER:
		return ((int32_t *)c->data)[at];
	case DUCKDB_TYPE_BIGINT:
		return ((int64_t *)c->data)[at];
	default:
		return ((__int128 *)c->data)[at];
	}
}

struct decimals {
	struct duck_vector column;
	duckdb_type inside;
	int scale;
};

static struct decimals decimals_of(duckdb_vector v)
{
	duckdb_logical_type type = duckdb_vector_get_column_type(v);
	struct decimals d = { .column = duck_vector_of(v), .inside = duckdb_get_type_id(type) };
	if (d.inside == DUCKDB_TYPE_DECIMAL) {
		d.inside = duckdb_decimal_internal_type(type);
		d.scale = duckdb_decimal_scale(type);
	}
	duckdb_destroy_logical_type(&type);
	return d;
}

/* One more digit of a long division. Ten times the remainder may not fit, so it is added up. */
static unsigned next_digit(unsigned __int128 *remainder, unsigned __int128 divisor)
{
	unsigned __int128 sum = 0;
	unsigned digit = 0;
	for (int i = 0; i < 10; i++) {
		sum += *remainder;
		if (sum >= divisor) {
			sum -= divisor;
			digit++;
		}
	}
	*remainder = sum;
	return digit;
}

/* a / b with `up` more digits, rounded half away from zero; false: by 0, or too large (DecimalV3's NULL). */
static bool divide(__int128 a, __int128 b, int up, __int128 *ret)
{
	const unsigned __int128 top = (unsigned __int128)1 << 127;
	unsigned __int128 n = a < 0 ? -(unsigned __int128)a : (unsigned __int128)a;
	unsigned __int128 d = b < 0 ? -(unsigned __int128)b : (unsigned __int128)b;
	if (d == 0)
		return false;
	for (; up > 0 && n < top / 10; up--)
		n *= 10;
	for (; up < 0; up++) {
		if (d > top / 10)
			return false;
		d *= 10;
	}
	unsigned __int128 q = n / d, r = n % d;
	for (; up > 0; up--) {
		if (q >= top / 10)
			return false;
		q = q * 10 + next_digit(&r, d);
	}
	q += r >= d - r;
	*ret = (__int128)((a < 0) == (b < 0) ? q : -q);
	return q < top;
}

static void run_divide(duckdb_function_info info, duckdb_data_chunk input, duckdb_vector output)
{
	int scale = (int)(uintptr_t)duckdb_scalar_function_get_extra_info(info);
	const struct decimals a = decimals_of(duckdb_data_chunk_get_vector(input, 0));
	const struct decimals b = decimals_of(duckdb_data_chunk_get_vector(input, 1));
	duckdb_vector_ensure_validity_writable(output);
	const struct duck_vector out = duck_vector_of(output);
	const __int128 limit = (__int128)10000000000000000000ULL * 10000000000000000000ULL;
	bool raises = duckdb_data_chunk_get_column_count(input) > 2;
	for (idx_t at = 0, n = duckdb_data_chunk_get_size(input); at < n; at++) {
		__int128 *quotient = &DUCK_AT(__int128, &out, at);
		__int128 divisor = duck_is_valid(&a.column, at) && duck_is_valid(&b.column, at)
		                           ? unscaled(&b.column, b.inside, at)
		                           : 0;
		bool fits = divisor && divide(unscaled(&a.column, a.inside, at), divisor,
		                              scale - a.scale + b.scale, quotient);
		if (!fits)
			duckdb_validity_set_row_invalid(out.valid, at);
		if (raises && divisor && (!fits || *quotient >= limit || *quotient <= -limit)) {
			duckdb_scalar_function_set_error(
				info, "The division of decimal values overflows");
			return;
		}
	}
}

/* roost_divide_N(decimal or integer, the same): DECIMAL(38, N). With a third argument, an overflow is an error instead of NULL. */
static duckdb_state add_divide(duckdb_connection con, int scale)
{
	autofree char *name = xasprintf("roost_divide_%d", scale);
	duckdb_scalar_function f = duckdb_create_scalar_function();
	duckdb_logical_type any = duckdb_create_logical_type(DUCKDB_TYPE_ANY);
	duckdb_logical_type result = duckdb_create_decimal_type(38, (uint8_t)scale);
	duckdb_scalar_function_set_name(f, name);
	duckdb_scalar_function_add_parameter(f, any);
	duckdb_scalar_function_add_parameter(f, any);
	duckdb_scalar_function_set_varargs(f, any);
	duckdb_scalar_function_set_return_type(f, result);
	duckdb_scalar_function_set_extra_info(f, (void *)(uintptr_t)scale, NULL);
	duckdb_scalar_function_set_function(f, run_divide);
	duckdb_state state = duckdb_register_scalar_function(con, f);
	duckdb_destroy_logical_type(&any);
	duckdb_destroy_logical_type(&result);
	duckdb_destroy_scalar_function(&f);
	return state;
}

duckdb_state duck_values_register(duckdb_connection con)
{
	duckdb_state state = duck_functions_add(con, functions, ARRAY_LEN(functions));
	for (int scale = 6; scale <= SCALE_MAX && state == DuckDBSuccess; scale++)
		state = add_divide(con, scale);
	duckdb_state (*const families[])(duckdb_connection) = {
		duck_decimal256_register, duck_distinct_register,  duck_bytes_register,
		duck_bitmaps_register,    duck_sketches_register,  duck_aes_register,
		duck_events_register,     duck_sort_key_register,  duck_spatial_register,
		duck_kernels_register,    duck_overloads_register, duck_casts_register
	};
	for (size_t i = 0; i < ARRAY_LEN(families) && state == DuckDBSuccess; i++)
		state = families[i](con);
	return state;
}
