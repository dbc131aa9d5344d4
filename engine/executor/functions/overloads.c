/* Faster overloads that replace DuckDB's own.
 *
 * DuckDB omits its overflow checks only where it has statistics, which a table function of the C API cannot supply, and its checked
 * operators cost a call for each row. These check a batch at once. They keep DuckDB's names, so that its optimizer rules still
 * apply and a plan runs on workers with or without them. They derive no statistics for their results. */
#include <inttypes.h>
#include <string.h>

#include "engine/executor/functions/operand.h"
#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

/* The resolver of clones runs before a sanitizer has started. */
#if defined(__x86_64__) && !defined(__clang__) && !defined(__SANITIZE_ADDRESS__) && \
	!defined(__SANITIZE_THREAD__)
#define SIMD __attribute__((target_clones("avx2", "default")))
#else
#define SIMD
#endif

enum { BATCH_ROWS = 512 };

/* A row function returns a negative number if the row has no result, and NAME_batch returns true if any row has none.
 * The rows of such a batch are computed again one by one, because a NULL row has arbitrary values. */
#define BATCH(name)                                                                              \
	SIMD static bool name##_batch(const int64_t *a, const int64_t *b, int64_t *restrict out, \
	                              idx_t n)                                                   \
	{                                                                                        \
		int64_t failed = 0;                                                              \
		for (idx_t i = 0; i < n; i++)                                                    \
			failed |= name((const int64_t[]){ a[i], b[i] }, &out[i]);                \
		return failed < 0;                                                               \
	}

static inline int64_t add(const int64_t *v, int64_t *ret)
{
	*ret = (int64_t)((uint64_t)v[0] + (uint64_t)v[1]);
	return (v[0] ^ *ret) & (v[1] ^ *ret);
}
BATCH(add)

static inline int64_t subtract(const int64_t *v, int64_t *ret)
{
	*ret = (int64_t)((uint64_t)v[0] - (uint64_t)v[1]);
	return (v[0] ^ v[1]) & (v[0] ^ *ret);
}
BATCH(subtract)

static bool multiply_batch(const int64_t *a, const int64_t *b, int64_t *restrict out, idx_t n)
{
#pragma GCC unroll 4
	for (idx_t i = 0; i < n; i++)
		if (__builtin_mul_overflow(a[i], b[i], &out[i]))
			return true;
	return false;
}

static inline int64_t absolute(const int64_t *v, int64_t *ret)
{
	const uint64_t sign = -((uint64_t)*v >> 63);
	return *ret = (int64_t)(((uint64_t)*v ^ sign) - sign);
}
BATCH(absolute)

/* The extreme dates and times are DuckDB's infinities. */
static inline int64_t days_between(const int64_t *v, int64_t *ret)
{
	const int64_t last = INT32_MAX - 1;
	*ret = v[0] - v[1];
	return (last - v[0]) | (last + v[0]) | (last - v[1]) | (last + v[1]);
}
BATCH(days_between)

/* From 0 for Sunday. */
static inline int64_t weekday(const int64_t *v, int64_t *ret)
{
	const uint64_t day = 86400000000, week = 7 * day, half = 1ULL << 63;
	const uint64_t first_sunday = (half + 3 * day) % week; /* from INT64_MIN */
	*ret = (uint32_t)(((uint64_t)*v + half - first_sunday) / day) % 7;
	return -(int64_t)((uint64_t)*v - INT64_MAX <= 2);
}
BATCH(weekday)

struct overload { /* the result is a BIGINT */
	const char *name;
	bool (*batch)(const int64_t *a, const int64_t *b, int64_t *restrict out, idx_t n);
	const char *operation; /* for the error of a row without a result; NULL: the row is NULL */
	DUCKDB_V2_LOGICAL_TYPE_ID type;
	unsigned n_args;
};

struct operand {
	struct duck_operand in;
	bool is_narrow;
	int64_t copy[BATCH_ROWS];
};

/* Batches must be read in order, since a constant is copied only for the first. */
SIMD static const int64_t *read_batch(struct operand *o, idx_t first, idx_t n)
{
	const int64_t *wide = o->in.view.data;
	const int32_t *narrow = o->in.view.data;
	if (o->in.is_constant && first)
		return o->copy;
	if (!o->in.is_constant && !o->is_narrow && !o->in.view.sel)
		return wide + first;
	const duckdb_v2_sel_t *selected = o->in.view.sel;
	int64_t *restrict copy = o->copy;
	if (o->in.is_constant)
		for (idx_t i = 0; i < n; i++)
			copy[i] = o->is_narrow ? *narrow : *wide;
	else if (selected)
		for (idx_t i = 0; i < n; i++)
			copy[i] = o->is_narrow ? narrow[selected[first + i]]
			                       : wide[selected[first + i]];
	else
		for (idx_t i = 0; i < n; i++)
			copy[i] = narrow[first + i];
	return o->copy;
}

/* The code and text are those of a worker without these overloads. */
static void report_overflow(const struct overload *f, int64_t a, int64_t b,
                            duckdb_v2_error_info_handle *error)
{
	autofree char *text =
		f->n_args == 1 ? xasprintf("Overflow on %s(%" PRId64 ")", f->operation, a)
			       : xasprintf("Overflow in %s of INT64 (%" PRId64 " %s %" PRId64 ")!",
	                                   f->operation, a, f->name, b);
	(void)duckdb_v2_error_info_set_code(*error, DUCKDB_V2_ERROR_INPUT_OUT_OF_RANGE);
	(void)duckdb_v2_error_info_set_text(*error, DUCK_V2_STR(text));
}

static void compute(const struct overload *f, struct operand *operands, idx_t rows,
                    duckdb_vector result, duckdb_v2_error_info_handle *error)
{
	const struct duck_vector out = duck_vector_of(result);
	for (idx_t first = 0; first < rows; first += BATCH_ROWS) {
		const idx_t n = rows - first < BATCH_ROWS ? rows - first : BATCH_ROWS;
		const int64_t *a = read_batch(&operands[0], first, n),
			      *b = f->n_args == 2 ? read_batch(&operands[1], first, n) : a;
		int64_t *to = &DUCK_AT(int64_t, &out, first);
		const bool failed = f->batch(a, b, to, n);
		for (idx_t i = 0; failed && i < n; i++) {
			if (!duck_is_valid(&out, first + i) || !f->batch(a + i, b + i, to + i, 1))
				continue;
			if (f->operation) {
				report_overflow(f, a[i], b[i], error);
				return;
			}
			duckdb_validity_set_row_invalid(duck_writable_validity(result), first + i);
		}
	}
}

static void run(duckdb_v2_scalar_function_exec_info_handle info, duckdb_v2_context_handle context,
                duckdb_v2_error_info_handle *error)
{
	void *data = NULL;
	idx_t rows = 0;
	duckdb_v2_vector_handle result = NULL, argument = NULL;
	struct operand operands[2];
	(void)context;
	(void)duckdb_v2_scalar_function_exec_get_user_data(info, &data, NULL);
	(void)duckdb_v2_scalar_function_exec_get_row_count(info, &rows, NULL);
	(void)duckdb_v2_scalar_function_exec_get_result(info, &result, NULL);
	const struct overload f = *(const struct overload *)data;
	for (idx_t i = 0; i < (f.n_args == 2 ? 2U : 1U); i++) {
		operands[i].is_narrow = f.type == DUCKDB_V2_LOGICAL_TYPE_ID_DATE;
		if (duckdb_v2_scalar_function_exec_get_arg(info, i, &argument, error) ||
		    !duck_operand_open(argument, &operands[i].in, error))
			return;
		duck_operand_copy_nulls(&operands[i].in, rows, (duckdb_vector)result);
	}
	compute(&f, operands, rows, (duckdb_vector)result, error);
}

static bool replace(duckdb_v2_connection_handle con, const struct overload *o)
{
	duckdb_v2_factory_handle factory = NULL;
	duckdb_v2_function_signature_handle signature = NULL;
	_cleanup_(duckdb_v2_scalar_function_destroy) duckdb_v2_scalar_function_handle f = NULL;
	_cleanup_(duckdb_v2_logical_type_destroy) duckdb_v2_logical_type_handle type = NULL,
										result = NULL;
	if (duckdb_v2_connection_get_factory(con, &factory, NULL) ||
	    duckdb_v2_factory_create_type_from_id(factory, o->type, NULL, NULL, 0, &type, NULL) ||
	    duckdb_v2_factory_create_type_from_id(factory, DUCKDB_V2_LOGICAL_TYPE_ID_BIGINT, NULL,
	                                          NULL, 0, &result, NULL) ||
	    duckdb_v2_scalar_function_create(factory, &f, NULL) ||
	    duckdb_v2_scalar_function_get_signature(f, &signature, NULL))
		return false;
	for (unsigned i = 0; i < o->n_args; i++)
		if (duckdb_v2_function_signature_add_parameter(
			    signature, DUCK_V2_STR(i ? "right" : "left"), type, NULL,
			    DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_ONLY, NULL))
			return false;
	return !duckdb_v2_function_signature_set_return_type(signature, result, NULL) &&
	       !duckdb_v2_scalar_function_set_name(f, DUCK_V2_STR(o->name), NULL) &&
	       !duckdb_v2_scalar_function_set_property(
		       f, DUCKDB_V2_FUNCTION_PROPERTY_FALLIBILITY,
		       o->operation ? DUCKDB_V2_FUNCTION_PROPERTY_FALLIBILITY_FALLIBLE
				    : DUCKDB_V2_FUNCTION_PROPERTY_FALLIBILITY_INFALLIBLE,
		       NULL) &&
	       !duckdb_v2_scalar_function_set_user_data(f, &(duckdb_v2_opaque){ .ptr = (void *)o },
	                                                NULL) &&
	       !duckdb_v2_scalar_function_set_exec_callback(f, run, NULL) &&
	       !duckdb_v2_connection_register_scalar_function(con, f, NULL);
}

duckdb_state duck_overloads_register(duckdb_connection con)
{
	static const struct overload overloads[] = {
		{ "+", add_batch, "addition", DUCKDB_V2_LOGICAL_TYPE_ID_BIGINT, 2 },
		{ "-", subtract_batch, "subtraction", DUCKDB_V2_LOGICAL_TYPE_ID_BIGINT, 2 },
		{ "*", multiply_batch, "multiplication", DUCKDB_V2_LOGICAL_TYPE_ID_BIGINT, 2 },
		{ "abs", absolute_batch, "abs", DUCKDB_V2_LOGICAL_TYPE_ID_BIGINT, 1 },
		{ "-", days_between_batch, NULL, DUCKDB_V2_LOGICAL_TYPE_ID_DATE, 2 },
		{ "dayofweek", weekday_batch, NULL, DUCKDB_V2_LOGICAL_TYPE_ID_TIMESTAMP, 1 },
	};
	for (size_t i = 0; i < ARRAY_LEN(overloads); i++)
		if (!replace((duckdb_v2_connection_handle)con, &overloads[i]))
			return DuckDBError;
	return DuckDBSuccess;
}
