/* Operators and functions: what parser/functions/functions.c says of their arguments and results. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "engine/planner/bind/typed.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/translate/macro.h"
#include "engine/parser/functions/definition.h"
#include "engine/parser/ast/convert_sketch.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* == operators =============================================================================================== */
/* What DuckDB gives for two whole numbers: constants take the other's type. */
static enum types_kind given(const struct typed_call *c)
{
	bool first = plan_constant(c->args[0], "INTEGER") != NULL;
	bool second = plan_constant(c->args[1], "INTEGER") != NULL;
	enum types_kind a = c->types[0].kind, b = c->types[1].kind;
	if (first && second)
		return TYPES_INT;
	if (first || second)
		return first ? b : a;
	return a > b ? a : b;
}

static void widen(const struct typed_call *c, struct types_type to)
{
	json_t *e = plan_constant(c->args[0], "INTEGER") ? c->args[1] : c->args[0];
	char name[32];
	types_print(to, name, sizeof(name));
	plan_cast(e, name);
}

/* ERROR_IF_OVERFLOW, for a call of roost_divide_N. */
static void check_division(const struct typed *t, json_t *e)
{
	if (t->raises)
		json_array_append_new(
			json_object_get(e, "arguments"),
			json_pack("{s:s, s:o}", "name", "", "expression", ast_new_int(1)));
}

static void divide(const struct typed_call *c, struct types_type result)
{
	for (size_t i = 0; i < c->n; i++) {
		if (c->types[i].kind == TYPES_BOOLEAN)
			plan_convert(c->args[i], c->types[i], types_of(TYPES_TINYINT));
	}
	autofree char *name = xasprintf("roost_divide_%d", result.scale);
	json_object_set_new(c->e, "function_name", json_string(name));
	json_object_set_new(c->e, "is_operator", json_false());
	check_division(c->t, c->e);
}

/* Constants may be multiplied, so each one lowers the limit for the others. */
static int stop_at_unbounded(void *arg, json_t *node, struct err *err)
{
	double n = 0, *limit = arg;
	(void)err;
	if (types_real_of(str_of(data_text(node, "literal.text")), &n) && fabs(n) > 1)
		*limit /= fabs(n);
	return -(ast_is(node, "COLUMN_REF") || *limit < 1);
}

/* An amount beyond the range of dates gives NULL, where DuckDB would fail. */
static void limit_interval(const json_t *interval)
{
	enum { YEARS = 10001 };
	static const struct {
		const char *name;
		int64_t per_year;
	} units[] = { { "to_years", 1 },
		      { "to_quarters", 4 },
		      { "to_months", 12 },
		      { "to_weeks", 53 },
		      { "to_days", 366 },
		      { "to_hours", 366L * 24 },
		      { "to_minutes", 366L * 1440 },
		      { "to_seconds", 366L * 86400 },
		      { "to_milliseconds", 366L * 86400000 },
		      { "to_microseconds", 366L * 86400000000 } };
	json_t *amount = ast_argument(interval, 0);
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		int64_t limit = YEARS * units[i].per_year;
		if (data_is(interval, "function_name", units[i].name) &&
		    ast_walk(amount, stop_at_unbounded, &(double){ (double)limit }, NULL) < 0)
			plan_become(amount, sql_macro("(n, most) -> CASE WHEN n BETWEEN -most AND "
			                              "most THEN n END",
			                              json_pack("[o,o]", json_copy(amount),
			                                        ast_new_int(limit))));
	}
}

/* DuckDB computes a remainder as DOUBLE if the operands' common type would have more than 38 digits.
 * The result always fits; an operand that does not takes the slower arithmetic of DECIMAL256. */
static void exact_remainder(const struct typed_call *c)
{
	enum { INTEGER_DIGITS = 19 };
	int scale = c->types[c->types[1].scale > c->types[0].scale].scale;
	bool wide = false;
	for (size_t i = 0; i < c->n; i++) {
		const struct types_type t = c->types[i];
		int digits = t.kind == TYPES_DECIMAL    ? t.precision - t.scale
		             : t.kind == TYPES_LARGEINT ? TYPES_DECIMAL_MAX
		                                        : INTEGER_DIGITS;
		wide |= digits + scale > TYPES_DECIMAL_MAX;
		/* The result of round() can have a larger precision in DuckDB. */
		wide |= t.kind == TYPES_DECIMAL && t.precision >= INTEGER_DIGITS && t.scale < scale;
	}
	if (!wide)
		return;
	autofree char *macro =
		xasprintf("(a, b) -> coalesce(TRY_CAST(a AS DECIMAL(38, %d)) %% TRY_CAST(b AS "
	                  "DECIMAL(38, %d)), CAST(roost_decimal_compute('%%', CAST(a AS VARCHAR), "
	                  "CAST(b AS VARCHAR), %d) AS DECIMAL(38, %d)))",
	                  scale, scale, scale, scale);
	plan_become(c->e, sql_macro(macro, json_pack("[O,O]", c->args[0], c->args[1])));
}

/* A time and an INTERVAL; other arithmetic of these is DuckDB's. */
static struct types_type shift(const struct typed_call *c)
{
	size_t time = c->types[0].kind == TYPES_INTERVAL;
	if (c->types[time].kind == TYPES_INTERVAL || c->types[time].kind == TYPES_UNKNOWN)
		return types_of(TYPES_UNKNOWN);
	bind_typed_warn(c->t, c->args[time], c->types[time], types_of(TYPES_DATETIME));
	if (c->types[time].kind == TYPES_NULL)
		plan_cast(c->args[time], "TIMESTAMP");
	else if (!types_is_time(c->types[time]))
		plan_convert(c->args[time], c->types[time], types_of(TYPES_DATETIME));
	limit_interval(c->args[!time]);
	/* NULL outside the years 0 to 9999 */
	plan_become(c->e, ast_new_call1("roost_moment", ast_alias(json_copy(c->e), "")));
	return types_of(TYPES_DATETIME);
}

/* x / 0 is NULL. */
static void divide_by(json_t *e)
{
	const char *number = plan_constant(e, "INTEGER");
	if (number ? strcmp(number, "0") != 0
	           : plan_constant(e, "NUMERIC") &&
	                     strpbrk(plan_constant(e, "NUMERIC"), "123456789"))
		return;
	json_t *inside = ast_alias(json_copy(e), "");
	plan_become(e, ast_new_function("nullif", json_pack("[o,o]", inside, ast_new_int(0))));
	sql_evaluate_once(e, &inside, 1);
}

static struct types_type reckon(const struct typed_call *c, const char *op)
{
	struct types_type left, right, result;
	if (c->types[0].kind == TYPES_INTERVAL || c->types[1].kind == TYPES_INTERVAL)
		return shift(c);
	for (size_t i = 0; i < c->n; i++) { /* beside what is not known it is a number, too */
		if (c->types[i].kind == TYPES_BOOLEAN && c->types[!i].kind == TYPES_UNKNOWN)
			plan_convert(c->args[i], c->types[i], types_of(TYPES_TINYINT));
	}
	result = types_reckon(op, c->types[0], c->types[1], &left, &right);
	bool exact = result.kind == TYPES_DECIMAL && strcmp(op, "/") == 0;
	if (result.kind != TYPES_UNKNOWN && !types_is_numeric(c->types[0]))
		plan_convert(c->args[0], c->types[0], left);
	if (result.kind != TYPES_UNKNOWN && !types_is_numeric(c->types[1]))
		plan_convert(c->args[1], c->types[1], right);
	if (result.kind == TYPES_DOUBLE && (left.merged || right.merged)) {
		plan_cast(c->args[0], "DOUBLE");
		plan_cast(c->args[1], "DOUBLE");
	}
	if (exact)
		divide(c, result);
	else if (*op == '/' || *op == '%')
		divide_by(c->args[1]);
	if (*op == '%' && result.kind == TYPES_DECIMAL)
		exact_remainder(c);
	bool sized = strchr("+-*", *op) && result.kind != TYPES_UNKNOWN &&
	             types_is_integer(c->types[0]) && types_is_integer(c->types[1]);
	if (sized && given(c) < result.kind)
		widen(c, result);
	return result;
}

/* DuckDB multiplies decimals of up to 18 digits in 64 bits. */
static void multiply_wide(const struct typed_call *c)
{
	enum { WIDE = 19 };
	struct types_type first = c->types[0];
	char name[32];
	if (first.kind == TYPES_DECIMAL && first.precision >= WIDE)
		return;
	types_print(types_decimal(WIDE, first.kind == TYPES_DECIMAL ? first.scale : 0), name,
	            sizeof(name));
	plan_cast(c->args[0], name);
}

/* The same for results that are too large for DuckDB's check, as StarRocks' own processor instructions do. */
static void wrap(const struct typed_call *c, const char *op, struct types_type result)
{
	static const char *const names[] = { "+", "roost_plus",  "-", "roost_minus",
		                             "*", "roost_times", "%", "roost_rest" };
	if (result.kind == TYPES_DECIMAL && strcmp(op, "*") == 0)
		multiply_wide(c);
	if (!types_is_integer(result) || (result.kind < TYPES_BIGINT && strcmp(op, "%") != 0))
		return;
	for (size_t i = 0; i < ARRAY_LEN(names); i += 2) {
		if (strcmp(op, names[i]) != 0)
			continue;
		autofree char *name = xasprintf("%s%s", names[i + 1],
		                                result.kind == TYPES_LARGEINT ? "_large" : "");
		json_object_set_new(c->e, "function_name", json_string(name));
		json_object_set_new(c->e, "is_operator", json_false());
	}
}

/* Whether wrap() can turn an overflow into a value. */
static bool may_wrap(const struct typed_call *c, const char *op, struct types_type result)
{
	enum { NARROW_DIGITS = 18 };
	if (result.kind == TYPES_DECIMAL)
		return *op == '*' && result.precision > NARROW_DIGITS &&
		       c->types[0].precision <= NARROW_DIGITS;
	if (!types_is_integer(result) || !strchr("+-*%", *op))
		return false;
	if (*op == '%') /* only by -1 */
		return !plan_constant(c->args[1], "INTEGER") ||
		       *plan_constant(c->args[1], "INTEGER") == '-';
	bool wide = false;
	for (size_t i = 0; result.kind >= TYPES_BIGINT && i < c->n; i++)
		wide |= c->types[i].kind >= result.kind &&
		        !(c->args[i] == c->t->widened && ast_is(c->args[i], "CAST"));
	return wide;
}

struct types_type bind_typed_reckon(struct typed *t, json_t *e, struct types_type *types)
{
	autofree char *op = xstrdup(ast_str(e, "function_name"));
	const struct typed_call c = { t, e, (json_t *[]){ ast_argument(e, 0), ast_argument(e, 1) },
		                      types, 2 };
	struct types_type result = reckon(&c, op);
	if (t->wraps)
		wrap(&c, op, result);
	else
		t->q->may_wrap |= may_wrap(&c, op, result);
	return result;
}

static bool is_reckoning(const char *name)
{
	static const char *const names[] = { "+", "-", "*",  "/",  "%",  "//",
		                             "&", "|", "<<", ">>", "xor" };
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		if (strcmp(names[i], name) == 0)
			return true;
	}
	return false;
}

/* == functions =============================================================================================== */
static void take(const struct typed_call *c, size_t i, struct plan_parameter p,
                 struct types_type common)
{
	struct types_type from = c->types[i], to = types_of(p.type.kind);
	if (p.generic == PLAN_TYPE_ANY && from.sketch)
		return;
	if (p.generic == PLAN_TYPE_NUMBER)
		to = types_is_numeric(from) ? from : types_of(TYPES_DOUBLE);
	else if (p.generic == PLAN_TYPE_ANY_INT)
		to = types_is_integer(from) ? from : types_of(TYPES_BIGINT);
	else if (p.generic == PLAN_TYPE_ANY_DATE)
		to = types_is_time(from) ? from : types_of(TYPES_DATETIME);
	else if (p.generic == PLAN_TYPE_COMMON)
		to = common;
	else if (p.generic == PLAN_TYPE_JSON)
		to = from.json ? from : types_of(TYPES_VARCHAR);
	if (p.generic == PLAN_TYPE_ANY_DATE && from.kind == TYPES_NULL)
		plan_cast(c->args[i], "TIMESTAMP");
	bool numbers = types_is_numeric(from) && types_is_numeric(to);
	/* DuckDB widens by itself. nullif only compares its arguments. */
	bool merges = p.generic == PLAN_TYPE_COMMON && !data_is(c->e, "function_name", "nullif");
	if (p.generic == PLAN_TYPE_COMMON && bind_typed_narrows(from, to) && (merges || numbers)) {
		if (merges)
			bind_typed_merge(c->args[i], TYPES_ONE_COLUMN, from, to);
		return;
	}
	if (numbers && types_cast(from, to) == TYPES_WIDER &&
	    !(merges && bind_typed_needs_cast(from, to)))
		return;
	if (numbers && plan_constant(c->args[i], "INTEGER") && types_is_integer(to))
		return;
	if (types_is_time(to))
		bind_typed_warn(c->t, c->args[i], from, to);
	plan_convert(c->args[i], from, to);
}

static struct types_type result_of(const struct typed_call *c, struct plan_parameter result,
                                   struct types_type common)
{
	struct types_type first = c->n ? c->types[0] : types_of(TYPES_UNKNOWN);
	switch (result.generic) {
	case PLAN_TYPE_FIRST:
		return first;
	case PLAN_TYPE_COMMON:
		return common;
	case PLAN_TYPE_NUMBER:
		return types_is_numeric(first) || first.kind == TYPES_UNKNOWN
		               ? first
		               : types_of(TYPES_DOUBLE);
	case PLAN_TYPE_JSON:
		return types_of_json();
	case PLAN_TYPE_SUM:
		return types_sum(first);
	case PLAN_TYPE_AVG:
		return types_avg(first);
	case PLAN_TYPE_ELEMENT:
		return bind_typed_item(c->t, first);
	case PLAN_TYPE_ELEMENT_SUM:
		return types_sum(bind_typed_item(c->t, first));
	case PLAN_TYPE_ARRAY:
		if (!c->n)
			return bind_typed_array(c->t, types_of(TYPES_NULL));
		return bind_typed_array(c->t, common.kind == TYPES_UNKNOWN && !common.nested && c->n
		                                      ? c->types[c->n - 1]
		                                      : common);
	default:
		return types_of(result.type.kind);
	}
}

static struct types_type function(const struct typed_call *c, const struct plan_function *f)
{
	struct types_type common = types_of(TYPES_UNKNOWN);
	autofree struct types_type *alike = xcalloc(c->n + 1, sizeof(*alike));
	size_t n = 0;
	for (size_t i = 0; i < c->n; i++) {
		if (plan_parameter(f, i).generic == PLAN_TYPE_COMMON)
			alike[n++] = c->types[i];
	}
	if (n && !bind_typed_common(c->t, TYPES_ONE_COLUMN, alike, n, &common))
		common = types_of(TYPES_UNKNOWN);
	for (size_t i = 0; i < c->n; i++)
		take(c, i, plan_parameter(f, i), common);
	return result_of(c, plan_defined(f)->result, common);
}

json_t *bind_typed_renamed(const json_t *e, const char *name)
{
	json_t *fresh = ast_alias(json_deep_copy(e), "");
	json_object_set_new(fresh, "function_name", json_string(name));
	return fresh;
}

/* The mean of decimals is one, too: DuckDB's is a DOUBLE, which has sixteen digits. */
static void exact_mean(const struct typed *t, json_t *e, struct types_type result)
{
	if (result.kind != TYPES_DECIMAL)
		return;
	autofree char *name = xasprintf("roost_divide_%d", result.scale);
	plan_become(e, ast_new_call2(name, bind_typed_renamed(e, "sum"),
	                             bind_typed_renamed(e, "count")));
	check_division(t, e);
}

/* Decimals with more digits behind the point than a sum has. */
static void shorten(const struct typed_call *c)
{
	struct types_type sum = types_sum(c->types[0]);
	if (c->types[0].kind != TYPES_DECIMAL || sum.scale == c->types[0].scale)
		return;
	char name[32];
	types_print(sum, name, sizeof(name));
	plan_cast(c->args[0], name);
	c->types[0] = sum;
}

/* Between two moments lies one; of days it is a day. */
static bool median_time(const struct typed_call *c, const char *name, struct types_type *ret)
{
	if (strcmp(name, "quantile_cont") != 0 || !c->n || !types_is_time(c->types[0]))
		return false;
	*ret = c->types[0];
	if (ret->kind == TYPES_DATE)
		plan_cast(c->e, "DATE");
	return true;
}

/* What is JSON already goes into other JSON as it is, not as a string. So does a text that is valid JSON. */
static void nest_json(const struct typed_call *c, const char *name)
{
	bool object = strcmp(name, "json_object") == 0;
	if (!object && strcmp(name, "json_array") != 0 && strcmp(name, "to_json") != 0)
		return;
	for (size_t i = 0; i < c->n; i++) {
		bool key = object && i % 2 == 0;
		if (!key && !c->types[i].json && c->types[i].kind == TYPES_VARCHAR &&
		    strcmp(name, "to_json") != 0) {
			plan_become(c->args[i],
			            ast_new_call1("roost_json_or_string",
			                          ast_alias(json_copy(c->args[i]), "")));
			c->types[i] = types_of_json();
		}
		if (c->types[i].json && key)
			plan_convert(c->args[i], c->types[i], types_of(TYPES_VARCHAR));
		else if (c->types[i].json)
			plan_cast(c->args[i], "JSON");
		else if (!key || c->types[i].nested)
			plan_prepare_text(c->args[i], c->types[i], true);
	}
}

static int others(struct typed *t, json_t *e)
{
	static const char *const keys[] = { "filter",      "partitions",   "orders",
		                            "offset_expr", "default_expr", "filter_expr",
		                            "arg_orders" };
	int rc = bind_typed_all(t, json_object_get(json_object_get(e, "order_bys"), "orders"));
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(keys); i++)
		rc = bind_typed_all(t, json_object_get(e, keys[i]));
	return rc;
}

/* percentile_approx(x, CAST(NULL AS DOUBLE)) */
static bool is_of_no_percentile(const struct typed_call *c, const char *name)
{
	const json_t *of = c->n == 2 ? json_object_get(c->args[1], "child") : NULL;
	return strcmp(name, "approx_quantile") == 0 && of && plan_constant(of, "NULL_LITERAL");
}

/* Whether the function treats that argument as opaque. */
static bool passes_on(const char *name, size_t i, size_t n)
{
	return i ? strcmp(name, "if") == 0
	         : n <= 2 && bind_is_one_of(name,
	                                    "any_value arg_max_null arg_min_null count first_value "
	                                    "lag last_value lead nth_value typeof");
}

static int arguments(const struct typed_call *c, const char *name, bool defined)
{
	int rc = others(c->t, c->e);
	for (size_t i = 0; rc == 0 && i < c->n; i++) {
		json_t *e = c->args[i] = ast_argument(c->e, i);
		rc = i == 1 && ast_is(e, "LAMBDA")
		             ? bind_typed_lambda(c->t, e, c->types[0],
		                                 strcmp(name, "list_reduce") == 0, &c->types[i])
		             : bind_typed_value(c->t, e, &c->types[i]);
		if (c->types[i].sketch && !defined && !passes_on(name, i, c->n))
			c->types[i] = plan_sketch_to_array(e, c->types[i]);
	}
	return rc;
}

/* A call with an array literal of percentiles becomes an array of calls. */
static void each_percentile(json_t *e)
{
	if (!bind_is_one_of(ast_str(e, "function_name"), "approx_quantile roost_weighted"))
		return;
	size_t last = ast_arg_count(e) - 1;
	json_t *given = ast_argument(e, last);
	_cleanup_json_ json_t *array =
		json_incref(ast_is(given, "CAST") ? json_object_get(given, "child") : given);
	if (!data_is(array, "function_name", "list_pack") || !ast_arg_count(array))
		return;
	json_t *calls = json_array();
	DATA_EACH(one, json_object_get(array, "arguments")) {
		json_array_set(json_object_get(e, "arguments"), last, one);
		json_array_append_new(calls, ast_alias(json_deep_copy(e), ""));
	}
	plan_become(e, ast_new_function("list_pack", calls));
}

int bind_typed_call(struct typed *t, json_t *e, struct types_type *ret)
{
	each_percentile(e);
	autofree char *name = xstrdup(ast_str(e, "function_name")); /* it may change */
	struct typed_call c = { .t = t,
		                .e = e,
		                .n = json_array_size(json_object_get(e, "arguments")) };
	autofree json_t **args = xcalloc(c.n + 1, sizeof(json_t *));
	autofree struct types_type *types = xcalloc(c.n + 1, sizeof(*types));
	const struct plan_function *f = plan_function_called(name);
	const struct plan_defined *defined = plan_defined(f);
	defined = defined && defined->is_native ? defined : NULL;
	c.args = args;
	c.types = types;
	int rc = arguments(&c, name, defined);
	if (rc < 0 || defined)
		return rc < 0 ? rc : bind_typed_defined(&c, defined, ret);
	autofree char *shown =
		strcmp(name, "typeof") == 0 ? bind_typed_name(t, args[0], types[0]) : NULL;
	if (shown) {
		plan_become(e, ast_new_string(shown));
		*ret = types_of(TYPES_VARCHAR);
		return 0;
	}
	rc = bind_typed_decimal256(&c, name, ret);
	if (rc == 0)
		rc = bind_typed_check(&c, name);
	if (rc != 0)
		return rc < 0 ? rc : 0;
	if (c.n == 2)
		bind_typed_unify_items(t, name, args, types);
	if (strcmp(name, "len") == 0 && types[0].nested && strncmp(types[0].nested, "MAP(", 4) == 0)
		plan_become(e, ast_new_cast(ast_new_call1("cardinality", json_incref(args[0])),
		                            "BIGINT"));
	nest_json(&c, name);
	if (median_time(&c, name, ret) || bind_typed_edges(&c, name, ret) ||
	    bind_typed_overloaded(&c, name, ret))
		return 0;
	if (is_of_no_percentile(&c, name)) {
		*ret = types_of(TYPES_DOUBLE);
		plan_become(e, ast_new_call1("max", ast_new_cast(ast_new_null(), "DOUBLE")));
		return 0;
	}
	if (strcmp(name, "avg") == 0) {
		shorten(&c);
		*ret = function(&c, f);
		exact_mean(t, e, *ret);
	} else if (c.n == 2 && is_reckoning(name)) {
		*ret = bind_typed_reckon(t, e, types);
	} else if (f && plan_defined(f)->is_direct) {
		if (strcmp(name, "sum") == 0)
			shorten(&c);
		*ret = function(&c, f);
	}
	if (f && str_starts(str_of(f->name), PLAN_FN_DUCK))
		json_object_set_new(e, "function_name",
		                    json_string(f->name + strlen(PLAN_FN_DUCK)));
	if (ret->kind == TYPES_UNKNOWN && !ret->nested)
		*ret = bind_typed_made(t, e, types, c.n);
	if (strcmp(name, "nullif") == 0)
		sql_evaluate_once(e, args, c.n);
	return 0;
}
