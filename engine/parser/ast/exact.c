#include "engine/parser/ast/exact.h"

#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/convert_decimal256.h"
#include "lib/data/json.h"

#define OPERAND_TYPES "operand_types"

static const struct kernel {
	const char *name, *op;
	enum types_rounding how;
} kernels[] = {
#define X(id, name, op, how) { "roost_exact_" name, op, TYPES_##how },
	PLAN_EXACT_KERNELS(X)
#undef X
};

json_t *plan_exact_call(enum plan_exact kernel, json_t *a, struct types_type a_type, json_t *b,
                        struct types_type b_type, struct types_type result)
{
	autofree char *first = types_text(a_type), *second = types_text(b_type);
	json_t *call = ast_new_function(kernels[kernel].name,
	                                json_pack("[o,o,o,o]", a, b, ast_new_int(result.precision),
	                                          ast_new_int(result.scale)));
	json_object_set_new(call, OPERAND_TYPES, json_pack("[s,s]", first, second));
	return call;
}

void plan_exact_rescale(enum plan_exact kernel, json_t *e, struct types_type from,
                        struct types_type to)
{
	plan_become(e, plan_exact_call(kernel, ast_alias(json_copy(e), ""), from,
	                               ast_new_int(to.scale), types_of(TYPES_INT), to));
}

bool plan_is_exact_call(const json_t *e)
{
	return json_object_get(e, OPERAND_TYPES) != NULL;
}

static struct types_type operand_type(const json_t *call, size_t i)
{
	return types_parse(
		json_string_value(json_array_get(json_object_get(call, OPERAND_TYPES), i)));
}

static bool is_kernel(const json_t *e, enum plan_exact kernel)
{
	return data_is(e, "function_name", kernels[kernel].name);
}

/* == feature level 14 ======================================================================================== */
static json_t *operand_text(const json_t *call, size_t i)
{
	json_t *e = json_deep_copy(ast_argument(call, i));
	plan_decimal256_text(e, operand_type(call, i));
	return e;
}

static json_t *operand_at(const json_t *call, size_t i, int scale)
{
	autofree char *type = types_text(types_decimal(TYPES_DECIMAL_MAX, scale));
	return ast_new_cast(ast_arg(call, i), type);
}

static json_t *computed(const char *op, json_t *a, json_t *b, int scale)
{
	return ast_new_function("roost_decimal_compute", json_pack("[o,o,o,o]", ast_new_string(op),
	                                                           a, b, ast_new_int(scale)));
}

static json_t *result_text(enum plan_exact kernel, const json_t *call, int scale)
{
	const struct kernel *k = &kernels[kernel];
	json_t *a = operand_text(call, 0);
	if (kernel >= PLAN_EXACT_ROUND)
		return ast_new_function("roost_decimal_round",
		                        json_pack("[o,o,o]", a,
		                                  ast_new_try_cast(ast_arg(call, 1), "INTEGER"),
		                                  ast_new_int(k->how)));
	if (kernel != PLAN_EXACT_QUOTIENT)
		return computed(k->op, a, operand_text(call, 1), scale);
	json_t *rest = computed("%", json_deep_copy(a), operand_text(call, 1), TYPES_BIG_SCALE);
	return computed("/", computed("-", a, rest, TYPES_BIG_SCALE), operand_text(call, 1), 0);
}

/* DuckDB's operator where it gives the same, which the scan can compute; else NULL. */
static json_t *native(enum plan_exact kernel, const json_t *call, struct types_type type)
{
	const struct types_type a = operand_type(call, 0), b = operand_type(call, 1);
	int64_t places = -1;
	if (type.kind != TYPES_DECIMAL || !types_is_exact(a) || !types_is_exact(b))
		return NULL;
	const int room = TYPES_DECIMAL_MAX - (kernel == PLAN_EXACT_MULTIPLY ? 0 : type.scale);
	if (kernel <= PLAN_EXACT_MULTIPLY && types_integer_digits(a) <= room &&
	    types_integer_digits(b) <= room)
		return ast_new_operator(kernels[kernel].op, operand_at(call, 0, a.scale),
		                        operand_at(call, 1, b.scale));
	return kernel == PLAN_EXACT_ROUND && ast_int(ast_argument(call, 1), &places) &&
	                       places == type.scale
	               ? ast_arg(call, 0)
	               : NULL;
}

static json_t *key_of(json_t *text, int scale)
{
	static const char limit[] = "100000000000000000000000000000000000000";
	autofree char *power = xasprintf("%.*s", scale + 1, limit);
	text = computed("*", text, ast_new_string(power), 0);
	json_t *sign = ast_new_call1("sign", ast_new_cast(json_deep_copy(text), "DOUBLE"));
	json_t *most = ast_new_operator("*", sign, ast_new_cast(ast_new_string(limit), "HUGEINT"));
	return ast_new_coalesce(ast_new_cast(ast_new_try_cast(text, "DECIMAL(38,0)"), "HUGEINT"),
	                        most);
}

json_t *plan_exact_fallback(const json_t *call)
{
	enum plan_exact kernel = PLAN_EXACT_ADD;
	int64_t precision = 0, scale = 0;
	(void)ast_int(ast_argument(call, 2), &precision);
	(void)ast_int(ast_argument(call, 3), &scale);
	while (kernel < PLAN_EXACT_KEY && !is_kernel(call, kernel))
		kernel++;
	const struct types_type type =
		(precision > TYPES_DECIMAL_MAX ? types_decimal256 : types_decimal)((int)precision,
	                                                                           (int)scale);
	json_t *e = native(kernel, call, type);
	e = e ? e : result_text(kernel, call, type.scale);
	if (kernel == PLAN_EXACT_KEY)
		return key_of(e, type.scale);
	autofree char *name = types_text(type);
	if (type.kind == TYPES_DECIMAL)
		return (kernel == PLAN_EXACT_FIT || kernel == PLAN_EXACT_QUOTIENT
		                ? ast_new_try_cast
		                : ast_new_cast)(e, name);
	(void)plan_decimal256_convert(e, types_of(TYPES_VARCHAR), type, kernel == PLAN_EXACT_FIT);
	return e;
}
