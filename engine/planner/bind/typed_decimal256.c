/* Literals, operators and functions of DECIMAL above 38 digits. A function without an exact rule is rejected, unless its
 * signature converts every number anyway, as those of sqrt() and concat() do. */
#include "engine/common/sqlerr.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/convert_decimal256.h"
#include "engine/parser/functions/definition.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/typed.h"
#include "lib/data/json.h"

/* These only move, count or compare their arguments. */
#define TRANSPARENT                                                                           \
	"count min max first last any_value arg_min_null arg_max_null approx_count_distinct " \
	"first_value last_value nth_value lag lead if nullif greatest least list array_agg "  \
	"list_pack list_value list_transform list_extract list_sort len row struct_pack "     \
	"struct_extract struct_extract_at"

struct types_type bind_typed_number(json_t *e)
{
	const char *text = data_text(e, "literal.text");
	struct types_type type = types_number(text);
	struct types_big v;
	__int128 whole;
	bool wide = type.kind == TYPES_LARGEINT ? !types_integer_of(str_of(text), &whole)
	                                        : type.kind == TYPES_DOUBLE && !strpbrk(text, "eE");
	if (!wide || !types_big_parse(str_of(text), &v) || v.n > TYPES_BIG_SCALE ||
	    v.scale > TYPES_BIG_SCALE)
		return type;
	type = types_decimal256(v.n, v.scale);
	plan_become(e, ast_new_string(text));
	plan_convert(e, types_of(TYPES_VARCHAR), type);
	return type;
}

static void convert(const struct typed_call *c, size_t i, struct types_type to)
{
	plan_convert(c->args[i], c->types[i], to);
	c->types[i] = to;
}

static json_t *text_of(const struct typed_call *c, size_t i)
{
	plan_decimal256_text(c->args[i], c->types[i]);
	return json_incref(c->args[i]);
}

static json_t *computed(const char *op, json_t *a, json_t *b, int scale)
{
	return ast_new_function("roost_decimal_compute", json_pack("[o,o,o,o]", ast_new_string(op),
	                                                           a, b, ast_new_int(scale)));
}

/* The call becomes the value of a decimal string. */
static bool become(const struct typed_call *c, json_t *text, int scale, struct types_type *ret)
{
	*ret = types_decimal256(TYPES_DECIMAL256_MAX, scale);
	plan_become(c->e, text);
	plan_convert(c->e, types_of(TYPES_VARCHAR), *ret);
	return true;
}

static int quotient_scale(struct types_type dividend)
{
	return types_avg(types_decimal(TYPES_DECIMAL_MAX, dividend.scale)).scale;
}

static bool is_exact(struct types_type t)
{
	return types_is_exact(t) || t.kind == TYPES_DECIMAL256 || t.kind == TYPES_BOOLEAN ||
	       t.kind == TYPES_NULL;
}

static bool binary(const struct typed_call *c, const char *op, struct types_type *ret)
{
	const struct types_type a = c->types[0], b = c->types[1];
	int common = a.scale > b.scale ? a.scale : b.scale;
	int scale = *op == '*' ? a.scale + b.scale : *op == '/' ? quotient_scale(a) : common;
	if (a.kind == TYPES_UNKNOWN || b.kind == TYPES_UNKNOWN || scale > TYPES_BIG_SCALE)
		return false;
	if (!is_exact(a) || !is_exact(b)) {
		convert(c, a.kind != TYPES_DECIMAL256, types_of(TYPES_DOUBLE));
		return false;
	}
	json_t *x = text_of(c, 0), *y = text_of(c, 1);
	if (strcmp(op, "//") != 0)
		return become(c, computed(op, x, y, scale), scale, ret);
	return become(
		c,
		sql_macro("(x, y, scale) -> roost_decimal_compute('/', roost_decimal_compute('-', "
	                  "x, roost_decimal_compute('%', x, y, scale), scale), y, 0)",
	                  json_pack("[o,o,o]", x, y, ast_new_int(common))),
		0, ret);
}

static bool aggregate(const struct typed_call *c, bool mean, struct types_type *ret)
{
	int scale = mean ? quotient_scale(c->types[0]) : c->types[0].scale;
	json_t *count = mean ? ast_new_cast(bind_typed_renamed(c->e, "count"), "VARCHAR") : NULL;
	plan_decimal256_text(c->args[0], c->types[0]);
	json_t *sum = bind_typed_renamed(c->e, "roost_decimal_sum");
	return become(c, mean ? computed("/", sum, count, scale) : sum, scale, ret);
}

static bool rounded(const struct typed_call *c, enum types_rounding how, struct types_type *ret)
{
	int64_t scale = 0;
	if (c->n == 2 && (!ast_int(c->args[1], &scale) || scale > c->types[0].scale))
		scale = c->types[0].scale;
	if (c->n == 2)
		convert(c, 1, types_of(TYPES_INT));
	json_t *args =
		json_pack("[o,o,o]", text_of(c, 0),
	                  c->n == 2 ? json_incref(c->args[1]) : ast_new_int(0), ast_new_int(how));
	return become(c,
	              sql_macro("(x, places, mode) -> roost_decimal_round(x, CAST(places AS "
	                        "INTEGER), mode)",
	                        args),
	              scale < 0 ? 0 : (int)scale, ret);
}

static bool exact_call(const struct typed_call *c, const char *name, struct types_type *ret)
{
	static const char *const roundings[] = { [TYPES_HALF_UP] = "round",
		                                 [TYPES_DOWN] = "trunc",
		                                 [TYPES_CEILING] = "ceil ceiling",
		                                 [TYPES_FLOOR] = "floor" };
	int scale = c->types[0].scale;
	if (c->n == 2 && bind_is_one_of(name, "+ - * / % //"))
		return binary(c, name, ret);
	if (c->types[0].kind != TYPES_DECIMAL256)
		return false;
	if (bind_is_one_of(name, "+ -"))
		return become(c, computed(name, ast_new_string("0"), text_of(c, 0), scale), scale,
		              ret);
	if (strcmp(name, "abs") == 0)
		return become(c, ast_new_call2("ltrim", text_of(c, 0), ast_new_string("-")), scale,
		              ret);
	if (bind_is_one_of(name, "sum avg"))
		return aggregate(c, *name == 'a', ret);
	for (size_t i = 0; i < ARRAY_LEN(roundings); i++)
		if (bind_is_one_of(name, roundings[i]))
			return rounded(c, (enum types_rounding)i, ret);
	return false;
}

/* For functions that return the type of their first argument, but may compare it with, or return, their last one. */
static void match_last(const struct typed_call *c)
{
	struct types_type common;
	if (!types_unify(TYPES_ONE_COLUMN, c->types[0], c->types[c->n - 1], &common))
		return;
	convert(c, 0, common);
	convert(c, c->n - 1, common);
}

static int convert_argument(const struct typed_call *c, const char *name, size_t i)
{
	const struct plan_parameter p = plan_parameter(plan_function_called(name), i);
	const char *place = ast_str(c->args[i], PLAN_ARGUMENT_OF);
	enum types_kind to = p.generic == PLAN_TYPE_FIXED ? p.type.kind : TYPES_UNKNOWN;
	if (bind_is_one_of(name, "roost_joined roost_json"))
		to = TYPES_VARCHAR;
	if (strcmp(name, "sign") == 0)
		to = TYPES_DOUBLE;
	bool by_signature = to != TYPES_UNKNOWN && !c->types[i].nested;
	/* A long literal is accepted wherever a DOUBLE is. */
	if (!by_signature && c->t->decimal256)
		return err_set(c->t->err, SQL_ERR(1235),
		               "A DECIMAL of more than 38 digits is not supported in %s; cast it "
		               "to DOUBLE, VARCHAR or a smaller DECIMAL",
		               *place ? place : name);
	convert(c, i, by_signature ? types_of(to) : bind_typed_approximate(c->t, c->types[i]));
	return 0;
}

int bind_typed_decimal256(const struct typed_call *c, const char *name, struct types_type *ret)
{
	bool any = false;
	for (size_t i = 0; i < c->n; i++)
		any |= types_has_decimal256(c->types[i]);
	if (!any)
		return 0;
	if (exact_call(c, name, ret))
		return 1;
	if (strcmp(name, "nullif") == 0 || (c->n == 3 && bind_is_one_of(name, "lag lead")))
		match_last(c);
	for (size_t i = 0; i < c->n && !bind_is_one_of(name, TRANSPARENT); i++)
		if (types_has_decimal256(c->types[i]) && convert_argument(c, name, i) < 0)
			return c->t->err->code;
	return 0;
}
