/* Decimal arithmetic whose result type the planner dictates (parser/ast/exact.h): roost_exact_NAME(a, b, precision, scale).
 *
 * An operand is an integer or a decimal of any precision. A batch is computed in 128 bits, and only the rows that do not fit
 * there take the arithmetic of decimal256.h. So no intermediate value overflows: a row fails only if its result does not fit.
 * `fit` and `round` also cast a DOUBLE to their result type. */
#include "engine/common/types/names.h"
#include "engine/executor/functions/exact_batch.h"
#include "engine/executor/functions/operand.h"
#include "engine/executor/functions/real_decimal.h"
#include "engine/executor/functions/values.h"
#include "engine/executor/types/named.h"
#include "lib/base/mem.h"

enum { BATCH_ROWS = 256, TYPE_TEXT = 64 };

enum overflow {
	FAILS,
	IS_NULL,
	SATURATES,  /* the result is the unscaled value, as a HUGEINT */
	BY_ARGUMENT /* roost_divide_SCALE(a, b), which fails if it has a third argument */
};

struct kernel {
	const char *name;
	enum duck_exact_op op;
	enum types_rounding how;
	enum overflow overflow;
	int scale; /* BY_ARGUMENT */
};

/* How a vector holds its values. */
struct layout {
	int bytes; /* 0: the keys of a DECIMAL256 */
	int scale;
	bool is_unsigned;
};

struct call {
	struct kernel kernel;
	struct types_type type;
	struct layout in[2], out;
	bool casts_real;
};

/* == binding ================================================================================================= */
static bool layout_of(const char *name, struct layout *ret)
{
	static const int bytes[TYPES_N] = {
		[TYPES_NULL] = 4, [TYPES_BOOLEAN] = 1, [TYPES_TINYINT] = 1,  [TYPES_SMALLINT] = 2,
		[TYPES_INT] = 4,  [TYPES_BIGINT] = 8,  [TYPES_LARGEINT] = 16
	};
	const struct types_type t = types_parse(name + (*name == 'U'));
	*ret = (struct layout){ bytes[t.kind], t.scale, *name == 'U' };
	if (t.kind == TYPES_DECIMAL)
		ret->bytes = t.precision > 18 ? 16 : t.precision > 9 ? 8 : t.precision > 4 ? 4 : 2;
	return ret->bytes || t.kind == TYPES_DECIMAL256;
}

static bool fail(duckdb_v2_error_info_handle *error, DUCKDB_V2_ERROR code, const char *text)
{
	(void)duckdb_v2_error_info_set_code(*error, code);
	(void)duckdb_v2_error_info_set_text(*error, DUCK_V2_STR(text));
	return false;
}

static int constant_at(duckdb_v2_function_bind_info_handle info, idx_t i)
{
	_cleanup_(duckdb_v2_value_destroy) duckdb_v2_value_handle value = NULL;
	int32_t n = 0;
	return duckdb_v2_function_bind_get_arg_value(info, i, &value, NULL) ||
	                       duckdb_v2_value_get_int(value, &n, NULL)
	               ? -1
	               : n;
}

static bool read_call(duckdb_v2_function_bind_info_handle info, struct call *ret,
                      char result[TYPE_TEXT], duckdb_v2_error_info_handle *error)
{
	void *data = NULL;
	idx_t fixed = 0, more = 0, unused = 0;
	(void)duckdb_v2_function_bind_get_user_data(info, &data, NULL);
	(void)duckdb_v2_function_bind_get_arg_count(info, &fixed, &more, &unused, &unused, NULL);
	ret->kernel = *(const struct kernel *)data;
	const bool by_name = ret->kernel.overflow == BY_ARGUMENT;
	const int precision = by_name ? TYPES_DECIMAL_MAX : constant_at(info, 2),
		  scale = by_name ? ret->kernel.scale : constant_at(info, 3);
	if (by_name)
		ret->kernel.overflow = more ? FAILS : IS_NULL;
	const bool may_cast = ret->kernel.op == DUCK_EXACT_ROUND &&
	                      ret->kernel.how == TYPES_HALF_UP &&
	                      ret->kernel.overflow != SATURATES && precision <= TYPES_DECIMAL_MAX;
	bool valid = scale >= 0 && scale <= precision && precision <= TYPES_BIG_SCALE;
	for (idx_t i = 0; valid && i < ARRAY_LEN(ret->in); i++) {
		_cleanup_(duckdb_v2_logical_type_destroy) duckdb_v2_logical_type_handle type = NULL;
		char name[TYPE_TEXT] = "";
		valid = !duckdb_v2_function_bind_get_arg_type(info, i, &type, NULL) &&
		        !duckdb_v2_logical_type_to_text(type, name, sizeof(name), &unused, NULL);
		const bool is_real = i == 0 && may_cast && types_kind_of(name) == TYPES_DOUBLE;
		ret->casts_real |= is_real;
		valid = valid && layout_of(is_real ? "BIGINT" : name, &ret->in[i]);
	}
	ret->type = (precision > TYPES_DECIMAL_MAX ? types_decimal256 : types_decimal)(precision,
	                                                                               scale);
	types_print(ret->kernel.overflow == SATURATES ? types_of(TYPES_LARGEINT) : ret->type,
	            result, TYPE_TEXT);
	return (valid && layout_of(result, &ret->out)) ||
	       fail(error, DUCKDB_V2_ERROR_INPUT_INVALID,
	            "An operand of DECIMAL arithmetic is not an exact number; CAST it");
}

static void resolve(duckdb_v2_function_bind_info_handle info,
                    duckdb_v2_scalar_function_resolve_types_info_handle result,
                    duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	_cleanup_(duckdb_v2_logical_type_destroy) duckdb_v2_logical_type_handle type = NULL;
	duckdb_v2_factory_handle factory = NULL;
	char name[TYPE_TEXT];
	if (read_call(info, &(struct call){ 0 }, name, error) &&
	    !duckdb_v2_context_get_factory(context, &factory, error) &&
	    duck_type_named(factory, name, &type, error))
		(void)duckdb_v2_scalar_function_resolve_types_set_return_type(result, type, error);
}

/* DuckDB also compares the arguments, which determine all of the bind data. */
static bool is_same_call(void *a, void *b)
{
	const struct call *x = a, *y = b;
	return x->kernel.name == y->kernel.name && types_equal(x->type, y->type);
}

static void bind_call(duckdb_v2_function_bind_info_handle info,
                      duckdb_v2_scalar_function_bind_info_handle result,
                      duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	struct call *call = xcalloc(1, sizeof(*call));
	char name[TYPE_TEXT];
	(void)context;
	if (!read_call(info, call, name, error) ||
	    duckdb_v2_scalar_function_bind_set_bind_data(
		    result, &(duckdb_v2_opaque){ call, free, is_same_call }, error))
		free(call);
}

/* == execution =============================================================================================== */
typedef __int128 __attribute__((aligned(8))) stored128;

struct run {
	const struct call *call;
	struct duck_operand in[2];
	duckdb_vector result;
	struct duck_vector out; /* of a DECIMAL256: its keys */
	duckdb_v2_error_info_handle *error;
};

static bool key_at(const struct duck_operand *o, idx_t row, int scale, struct types_big *ret)
{
	const struct duck_vector keys = { .data = (void *)o->view.data,
		                          .valid = (uint64_t *)o->view.validity };
	const idx_t at = duck_operand_position(o, row);
	return duck_is_valid(&keys, at) && types_big_of_key(duck_text_at(&keys, at), scale, ret);
}

#define READ(type)                                                                           \
	do {                                                                                 \
		const type *from = o->view.data;                                             \
		if (o->is_constant || o->view.sel)                                           \
			for (idx_t i = 0; i < n; i++)                                        \
				to[i] = (__int128)from[duck_operand_position(o, first + i)]; \
		else                                                                         \
			for (idx_t i = 0; i < n; i++)                                        \
				to[i] = (__int128)from[first + i];                           \
	} while (0)

static void read_batch(const struct run *r, size_t side, idx_t first, idx_t n,
                       __int128 *restrict to)
{
	const struct duck_operand *o = &r->in[side];
	const struct layout l = r->call->in[side];
	struct types_big v;
	if (l.bytes == 16)
		READ(stored128);
	else if (l.bytes == 8)
		READ(int64_t);
	else if (l.bytes == 4)
		READ(int32_t);
	else if (l.bytes == 2)
		READ(int16_t);
	else if (l.bytes == 1)
		READ(int8_t);
	for (idx_t i = 0; l.is_unsigned && l.bytes < 16 && i < n; i++)
		to[i] &= ((__int128)1 << 8 * l.bytes) - 1;
	for (idx_t i = 0; !l.bytes && i < n; i++)
		if (!key_at(o, first + i, l.scale, &v) || !types_big_integer(&v, &to[i]))
			to[i] = DUCK_EXACT_NONE;
}

/* The batch in 64 bits, in place or in `copy`; NULL if a value does not fit. */
static const int64_t *read_short(const struct run *r, size_t side, idx_t first, idx_t n,
                                 int64_t *restrict copy)
{
	const struct duck_operand o = r->in[side];
	const int bytes = r->call->in[side].bytes;
	const int64_t *words = o.view.data;
	int64_t excess = 0;
	if (bytes < 2 || r->call->in[side].is_unsigned)
		return NULL;
	if (bytes == 8 && !o.is_constant && !o.view.sel)
		return words + first;
	for (idx_t i = 0; i < n && (!i || !o.is_constant); i++) {
		const idx_t at = duck_operand_position(&o, first + i);
		copy[i] = bytes == 16  ? words[2 * at]
		          : bytes == 8 ? words[at]
		          : bytes == 4 ? ((const int32_t *)o.view.data)[at]
		                       : ((const int16_t *)o.view.data)[at];
		if (bytes == 16)
			excess |= words[2 * at + 1] ^ copy[i] >> 63;
	}
	for (idx_t i = 1; o.is_constant && i < n; i++)
		copy[i] = copy[0];
	return excess ? NULL : copy;
}

static bool compute_short(const struct run *r, const struct duck_exact_step *step, idx_t first,
                          idx_t n)
{
	int64_t copies[2][BATCH_ROWS];
	const int bytes = r->call->out.bytes;
	if (step->op > DUCK_EXACT_MULTIPLY || bytes < 8)
		return false;
	const int64_t *a = read_short(r, 0, first, n, copies[0]),
		      *b = a ? read_short(r, 1, first, n, copies[1]) : NULL;
	return b && duck_exact_short_batch(step, a, b, n, r->call->type.precision,
	                                   (char *)r->out.data + first * (idx_t)bytes);
}

static bool read_big(const struct run *r, size_t side, idx_t row, struct types_big *ret)
{
	const struct layout l = r->call->in[side];
	__int128 value = 0;
	if (!l.bytes)
		return key_at(&r->in[side], row, l.scale, ret);
	read_batch(r, side, row, 1, &value);
	types_big_of_integer(value, l.scale, ret);
	return true;
}

static inline void store(void *data, int bytes, idx_t row, __int128 value)
{
	if (bytes == 16)
		((stored128 *)data)[row] = value;
	else if (bytes == 8)
		((int64_t *)data)[row] = (int64_t)value;
	else if (bytes == 4)
		((int32_t *)data)[row] = (int32_t)value;
	else
		((int16_t *)data)[row] = (int16_t)value;
}

static bool store_null(struct run *r, idx_t row)
{
	r->out.valid = duck_writable_validity(r->result);
	duckdb_validity_set_row_invalid(r->out.valid, row);
	return true;
}

/* False: it does not fit. Only a cast enforces the precision of a DECIMAL256. */
static bool store_big(const struct run *r, idx_t row, const struct types_big *v)
{
	const struct call *c = r->call;
	char key[TYPES_BIG_TEXT];
	__int128 value = 0;
	if (v->n > c->type.precision && (c->out.bytes || c->kernel.overflow == IS_NULL))
		return false;
	if (!c->out.bytes)
		return duck_put_text(&r->out, row, types_big_key(v, key));
	(void)types_big_integer(v, &value);
	store(r->out.data, c->out.bytes, row, value);
	return true;
}

/* Without its remainder, the dividend has an exact quotient at that scale. */
static bool divide_directed(struct types_big *a, const struct types_big *b, int scale,
                            enum types_rounding how)
{
	const bool negative = a->negative != b->negative;
	struct types_big rest = *a, step = *b;
	step.scale += scale;
	const int common = a->scale > step.scale ? a->scale : step.scale;
	if (!types_big_compute('%', &rest, &step, common) ||
	    !types_big_compute('-', a, &rest, common) || !types_big_compute('/', a, b, scale))
		return false;
	types_big_of_integer(negative ? -1 : 1, scale, &step);
	return !rest.n || how != (negative ? TYPES_FLOOR : TYPES_CEILING) ||
	       types_big_compute('+', a, &step, scale);
}

static bool compute_big(const struct call *c, struct types_big *a, const struct types_big *b)
{
	const int scale = c->type.scale;
	__int128 places = 0;
	if (c->kernel.op == DUCK_EXACT_ROUND) {
		(void)types_big_integer(b, &places);
		places = places < -TYPES_BIG_DIGITS ? -TYPES_BIG_DIGITS - 1 : places;
		return types_big_rescale(a, places < scale ? (int)places : scale, c->kernel.how) !=
		               TYPES_INVALID &&
		       types_big_rescale(a, scale, c->kernel.how) != TYPES_INVALID;
	}
	if (c->kernel.how != TYPES_HALF_UP)
		return divide_directed(a, b, scale, c->kernel.how);
	return types_big_compute("+-*/%"[c->kernel.op], a, b, scale);
}

static bool fail_on_overflow(const struct run *r)
{
	const struct call *c = r->call;
	autofree char *text =
		c->out.bytes
			? xasprintf("A result overflows: it is out of range for DECIMAL(%d,%d); "
	                            "CAST an operand to a larger precision or a smaller scale",
	                            c->type.precision, c->type.scale)
			: xasprintf("DECIMAL value is out of range: an intermediate result exceeds "
	                            "%d digits",
	                            TYPES_BIG_DIGITS);
	return fail(r->error, DUCKDB_V2_ERROR_INPUT_OUT_OF_RANGE, text);
}

/* False: the query fails. */
static bool compute_row(struct run *r, idx_t row)
{
	const struct call *c = r->call;
	const bool divides =
		c->kernel.op == DUCK_EXACT_DIVIDE || c->kernel.op == DUCK_EXACT_REMAINDER;
	struct types_big a, b;
	if (!duck_is_valid(&r->out, row))
		return true;
	if (!read_big(r, 1, row, &b) || (divides && !b.n) || !read_big(r, 0, row, &a))
		return store_null(r, row);
	if (compute_big(c, &a, &b) && store_big(r, row, &a))
		return true;
	if (c->kernel.overflow == IS_NULL)
		return store_null(r, row);
	if (c->kernel.overflow == SATURATES) {
		store(r->out.data, c->out.bytes, row,
		      (a.negative ? -1 : 1) * duck_exact_power(TYPES_DECIMAL_MAX));
		return true;
	}
	return fail_on_overflow(r);
}

static bool write_keys(struct run *r, idx_t first, idx_t n, const __int128 *values)
{
	struct types_big v;
	for (idx_t i = 0; i < n; i++) {
		if (!duck_is_valid(&r->out, first + i))
			continue;
		types_big_of_integer(values[i], r->call->type.scale, &v);
		if ((values[i] == DUCK_EXACT_NONE || !store_big(r, first + i, &v)) &&
		    !compute_row(r, first + i))
			return false;
	}
	return true;
}

static bool write_batch(struct run *r, idx_t first, idx_t n, const __int128 *values)
{
	const int bytes = r->call->out.bytes;
	if (!bytes)
		return write_keys(r, first, n, values);
	const unsigned __int128 most =
		(unsigned __int128)duck_exact_power(r->call->type.precision) - 1;
	void *data = r->out.data;
	for (idx_t i = 0; i < n; i++) {
		store(data, bytes, first + i, values[i]);
		if (__builtin_expect((unsigned __int128)values[i] + most > 2 * most, 0) &&
		    !compute_row(r, first + i))
			return false;
	}
	return true;
}

static void cast_reals(struct run *r, idx_t rows)
{
	const struct call *c = r->call;
	const double *values = r->in[0].view.data, power = (double)duck_exact_power(c->type.scale);
	const __int128 limit = duck_exact_power(c->type.precision);
	for (idx_t i = 0; i < rows; i++) {
		if (!duck_is_valid(&r->out, i))
			continue;
		const __int128 units = duck_real_units(values[duck_operand_position(&r->in[0], i)],
		                                       c->type.scale, power);
		if (units > -limit && units < limit)
			store(r->out.data, c->out.bytes, i, units);
		else if (c->kernel.overflow == IS_NULL ? !store_null(r, i) : !fail_on_overflow(r))
			return;
	}
}

static bool open_operand(struct run *r, duckdb_v2_scalar_function_exec_info_handle info, idx_t side,
                         idx_t rows)
{
	duckdb_v2_vector_handle v = NULL;
	if (duckdb_v2_scalar_function_exec_get_arg(info, side, &v, r->error))
		return false;
	if (!r->call->in[side].bytes) {
		if (duckdb_v2_vector_flatten(v, r->error))
			return false;
		const struct duck_operand outer = { .view.validity = duckdb_vector_get_validity(
							    (duckdb_vector)v) };
		duck_operand_copy_nulls(&outer, rows, r->result);
		v = (duckdb_v2_vector_handle)duckdb_struct_vector_get_child((duckdb_vector)v, 0);
	}
	if (!duck_operand_open(v, &r->in[side], r->error))
		return false;
	duck_operand_copy_nulls(&r->in[side], rows, r->result);
	return true;
}

static void execute(duckdb_v2_scalar_function_exec_info_handle info,
                    duckdb_v2_context_handle context, duckdb_v2_error_info_handle *error)
{
	void *data = NULL;
	idx_t rows = 0;
	duckdb_v2_vector_handle result = NULL;
	(void)context;
	(void)duckdb_v2_scalar_function_exec_get_bind_data(info, &data, NULL);
	(void)duckdb_v2_scalar_function_exec_get_row_count(info, &rows, NULL);
	(void)duckdb_v2_scalar_function_exec_get_result(info, &result, NULL);
	const struct call *c = data;
	struct run r = { .call = c, .result = (duckdb_vector)result, .error = error };
	if (!open_operand(&r, info, 0, rows) || !open_operand(&r, info, 1, rows))
		return;
	r.out = duck_vector_of(c->out.bytes ? r.result
	                                    : duckdb_struct_vector_get_child(r.result, 0));
	r.out.valid = duckdb_vector_get_validity(r.result);
	if (c->casts_real) {
		cast_reals(&r, rows);
		return;
	}
	const struct duck_exact_step step = { c->kernel.op,   c->kernel.how, c->in[0].scale,
		                              c->in[1].scale, c->type.scale, r.in[1].is_constant };
	__int128 a[BATCH_ROWS], b[BATCH_ROWS];
	bool has_b =
		false; /* a constant is read once, since no batch is longer than an earlier one */
	for (idx_t first = 0; first < rows; first += BATCH_ROWS) {
		const idx_t n = rows - first < BATCH_ROWS ? rows - first : BATCH_ROWS;
		if (compute_short(&r, &step, first, n))
			continue;
		read_batch(&r, 0, first, n, a);
		if (!has_b)
			read_batch(&r, 1, first, n, b);
		has_b = step.b_is_constant;
		duck_exact_batch(&step, a, b, n);
		if (!write_batch(&r, first, n, a))
			return;
	}
	/* The field of a NULL struct must be NULL too. */
	if (!c->out.bytes)
		duck_operand_copy_nulls(&(struct duck_operand){ .view.validity = r.out.valid },
		                        rows, r.out.vector);
}

/* == registration ============================================================================================ */
static bool add(duckdb_v2_connection_handle con, const struct kernel *k)
{
	static const char *const parameters[] = { "a", "b", "precision", "scale" };
	const bool by_name = k->overflow == BY_ARGUMENT;
	duckdb_v2_factory_handle factory = NULL;
	duckdb_v2_function_signature_handle signature = NULL;
	_cleanup_(duckdb_v2_scalar_function_destroy) duckdb_v2_scalar_function_handle f = NULL;
	_cleanup_(duckdb_v2_logical_type_destroy) duckdb_v2_logical_type_handle any = NULL;
	if (duckdb_v2_connection_get_factory(con, &factory, NULL) ||
	    duckdb_v2_factory_create_type_from_id(factory, DUCKDB_V2_LOGICAL_TYPE_ID_ANY, NULL,
	                                          NULL, 0, &any, NULL) ||
	    duckdb_v2_scalar_function_create(factory, &f, NULL) ||
	    duckdb_v2_scalar_function_get_signature(f, &signature, NULL))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(parameters) - by_name; i++)
		if (duckdb_v2_function_signature_add_parameter(
			    signature, DUCK_V2_STR(parameters[i]), any, NULL,
			    by_name && i == 2
				    ? DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_VARIADIC
				    : DUCKDB_V2_FUNCTION_PARAMETER_KIND_POSITIONAL_ONLY,
			    NULL))
			return false;
	/* With the default NULL handling, a constant NULL operand would make the result untyped. */
	return !duckdb_v2_function_signature_set_return_type(signature, any, NULL) &&
	       !duckdb_v2_scalar_function_set_name(f, DUCK_V2_STR(k->name), NULL) &&
	       !duckdb_v2_scalar_function_set_property(
		       f, DUCKDB_V2_FUNCTION_PROPERTY_NULL_HANDLING,
		       DUCKDB_V2_FUNCTION_PROPERTY_NULL_HANDLING_SPECIAL, NULL) &&
	       !duckdb_v2_scalar_function_set_user_data(f, &(duckdb_v2_opaque){ .ptr = (void *)k },
	                                                NULL) &&
	       !duckdb_v2_scalar_function_set_resolve_types_callback(f, resolve, NULL) &&
	       !duckdb_v2_scalar_function_set_bind_callback(f, bind_call, NULL) &&
	       !duckdb_v2_scalar_function_set_exec_callback(f, execute, NULL) &&
	       !duckdb_v2_connection_register_scalar_function(con, f, NULL);
}

duckdb_state duck_exact_register(duckdb_connection con)
{
#define BY(scale) { "roost_divide_" #scale, DUCK_EXACT_DIVIDE, TYPES_HALF_UP, BY_ARGUMENT, scale }
#define KERNEL(name, op, how, overflow) \
	{ "roost_exact_" name, DUCK_EXACT_##op, TYPES_##how, overflow, 0 }
	/* clang-format off */
	static const struct kernel kernels[] = {
		KERNEL("add", ADD, HALF_UP, FAILS),
		KERNEL("subtract", SUBTRACT, HALF_UP, FAILS),
		KERNEL("multiply", MULTIPLY, HALF_UP, FAILS),
		KERNEL("divide", DIVIDE, HALF_UP, FAILS),
		KERNEL("quotient", DIVIDE, DOWN, IS_NULL),
		KERNEL("truncate_divided", DIVIDE, DOWN, FAILS),
		KERNEL("ceil_divided", DIVIDE, CEILING, FAILS),
		KERNEL("floor_divided", DIVIDE, FLOOR, FAILS),
		KERNEL("remainder", REMAINDER, HALF_UP, FAILS),
		KERNEL("round", ROUND, HALF_UP, FAILS),
		KERNEL("truncate", ROUND, DOWN, FAILS),
		KERNEL("ceil", ROUND, CEILING, FAILS),
		KERNEL("floor", ROUND, FLOOR, FAILS),
		KERNEL("fit", ROUND, HALF_UP, IS_NULL),
		KERNEL("key", ROUND, HALF_UP, SATURATES),
		BY(0), BY(1), BY(2), BY(3), BY(4), BY(5),
		BY(6), BY(7), BY(8), BY(9), BY(10), BY(11), BY(12), BY(13), BY(14), BY(15), BY(16),
		BY(17), BY(18), BY(19), BY(20), BY(21), BY(22), BY(23), BY(24), BY(25), BY(26), BY(27),
		BY(28), BY(29), BY(30), BY(31), BY(32), BY(33), BY(34), BY(35), BY(36), BY(37), BY(38),
	};
	/* clang-format on */
	for (size_t i = 0; i < ARRAY_LEN(kernels); i++)
		if (!add((duckdb_v2_connection_handle)con, &kernels[i]))
			return DuckDBError;
	return DuckDBSuccess;
}
