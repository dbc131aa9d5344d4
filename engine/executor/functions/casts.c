/* Casts that replace DuckDB's own, also inside nested values and stored expressions.
 *
 * A replaced cast passes no statistics on, so one that prunes Parquet files, such as TIMESTAMP to DATE, does not belong here. */
#include <math.h>

#include "engine/common/types/fit.h"
#include "engine/common/types/types.h"
#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

/* Makes the row NULL, for TRY_CAST. Only the first rejected row needs a message. Always false. */
static bool reject(duckdb_function_info info, const char *message, duckdb_vector output, idx_t at)
{
	if (message)
		duckdb_cast_function_set_error(info, message);
	duckdb_vector_ensure_validity_writable(output);
	duckdb_validity_set_row_invalid(duckdb_vector_get_validity(output), at);
	return false;
}

static void copy_nulls(const struct duck_vector *in, idx_t n, duckdb_vector output)
{
	if (!in->valid || !n)
		return;
	duckdb_vector_ensure_validity_writable(output);
	uint64_t *valid = duckdb_vector_get_validity(output);
	memcpy(valid, in->valid, n / 64 * sizeof(*valid));
	if (n % 64)
		valid[n / 64] = in->valid[n / 64] | UINT64_MAX << n % 64;
}

/* Loads accept true and false as numbers, but casts do not. */
static bool parse_decimal(struct str text, int scale, __int128 *ret)
{
	return types_fit_scaled(text, scale, true, ret) != TYPES_INVALID &&
	       (*text.p > ' ' ? *text.p : *str_trim(text).p) <= '9';
}

/* DuckDB limits the digits before it applies an exponent: as DECIMAL(4, 2), 0.00123e3 is 1.20 and 123e-2 overflows. */
static bool string_to_decimal(duckdb_function_info info, idx_t n, duckdb_vector input,
                              duckdb_vector output)
{
	_cleanup_(duckdb_destroy_logical_type) duckdb_logical_type type =
		duckdb_vector_get_column_type(output);
	const int precision = duckdb_decimal_width(type), scale = duckdb_decimal_scale(type);
	const size_t width = precision > 18 ? 16 : precision > 9 ? 8 : precision > 4 ? 4 : 2;
	const struct duck_vector in = duck_vector_of(input);
	char *out = duckdb_vector_get_data(output);
	__int128 limit = 1, value = 0;
	bool all = true;
	for (int i = 0; i < precision; i++)
		limit *= 10;
	copy_nulls(&in, n, output);
	for (idx_t at = 0; at < n; at++) {
		if (!duck_is_valid(&in, at))
			continue;
		const struct str text = duck_text_at(&in, at);
		if (parse_decimal(text, scale, &value) && value < limit && value > -limit) {
			memcpy(out + at * width, &value, width);
			continue;
		}
		autofree char *message =
			all ? xasprintf("Could not convert string \"%.*s\" to DECIMAL(%d,%d)",
		                        STR_ARG(text), precision, scale)
			    : NULL;
		all = reject(info, message, output, at);
	}
	return all;
}

/* The last step of floor, ceil, round and casts, whose values need no more rounding. */
static bool double_to_bigint(duckdb_function_info info, idx_t n, duckdb_vector input,
                             duckdb_vector output)
{
	const struct duck_vector in = duck_vector_of(input);
	const double *values = in.data;
	int64_t *out = duckdb_vector_get_data(output);
	bool all = true;
	copy_nulls(&in, n, output);
	for (idx_t at = 0; at < n; at++) {
		const double v = values[at];
		if (v >= -0x1p63 && v < 0x1p63) {
			out[at] = (double)(int64_t)v == v ? (int64_t)v : llrint(v);
		} else if (duck_is_valid(&in, at)) {
			autofree char *message =
				all ? xasprintf("The value %g is out of range for BIGINT", v)
				    : NULL;
			all = reject(info, message, output, at);
		}
	}
	return all;
}

/* Takes ownership of `to`. */
static bool replace(duckdb_connection con, duckdb_type from, duckdb_logical_type to,
                    duckdb_cast_function_t convert)
{
	_cleanup_(duckdb_destroy_logical_type)
		duckdb_logical_type source = duckdb_create_logical_type(from),
				    target = to;
	_cleanup_(duckdb_destroy_cast_function) duckdb_cast_function f =
		duckdb_create_cast_function();
	duckdb_cast_function_set_source_type(f, source);
	duckdb_cast_function_set_target_type(f, target);
	duckdb_cast_function_set_function(f, convert);
	return duckdb_register_cast_function(con, f) == DuckDBSuccess;
}

duckdb_state duck_casts_register(duckdb_connection con)
{
	bool ok = replace(con, DUCKDB_TYPE_DOUBLE, duckdb_create_logical_type(DUCKDB_TYPE_BIGINT),
	                  double_to_bigint);
	/* The C API has no type for any DECIMAL. */
	for (int precision = 1; precision <= TYPES_DECIMAL_MAX; precision++)
		for (int scale = 0; ok && scale <= precision; scale++)
			ok = replace(con, DUCKDB_TYPE_VARCHAR,
			             duckdb_create_decimal_type((uint8_t)precision, (uint8_t)scale),
			             string_to_decimal);
	return ok ? DuckDBSuccess : DuckDBError;
}
