/* Operators and functions: what parser/functions/functions.c says of their arguments and results. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "engine/common/sqlerr.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/json_call.h"
#include "engine/planner/bind/scope.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/typed_time.h"
#include "engine/planner/bind/typed_zone.h"
#include "engine/planner/bind/typed_trino.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/translate/macro.h"
#include "engine/parser/functions/definition.h"
#include "engine/parser/ast/convert_sketch.h"
#include "engine/planner/bind/typed_standard.h"
#include "engine/planner/bind/strict.h"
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
		bind_convert(c->t, c->args[time], c->types[time], types_of(TYPES_DATETIME));
	limit_interval(c->args[!time]);
	/* NULL outside the years 0 to 9999 */
	plan_become(c->e, ast_new_call1("roost_moment", ast_alias(json_copy(c->e), "")));
	return types_of(TYPES_DATETIME);
}

void bind_typed_divide_by(json_t *e)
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

/* An INTERVAL times a number, or divided by one. Fractions of a month become days, as in PostgreSQL. */
static struct types_type scale_interval(const struct typed_call *c, const char *op)
{
	const size_t number = c->types[0].kind == TYPES_INTERVAL;
	if (c->types[number].kind == TYPES_INTERVAL || types_is_time(c->types[number]))
		return types_of(TYPES_UNKNOWN); /* DuckDB rejects it */
	bind_convert_exactly(c->t, c->args[number], c->types[number], types_of(TYPES_DOUBLE));
	if (*op == '/')
		bind_typed_divide_by(c->args[number]);
	return types_of(TYPES_INTERVAL);
}

static struct types_type arithmetic_type(const struct typed_call *c, const char *op)
{
	struct types_type left, right, result;
	if (c->types[0].kind == TYPES_INTERVAL || c->types[1].kind == TYPES_INTERVAL)
		return bind_is_one_of(op, "* /") ? scale_interval(c, op) : shift(c);
	for (size_t i = 0; i < c->n; i++) { /* beside what is not known it is a number, too */
		if (c->types[i].kind == TYPES_BOOLEAN && c->types[!i].kind == TYPES_UNKNOWN)
			plan_convert(c->args[i], c->types[i], types_of(TYPES_TINYINT));
		if (c->types[i].kind == TYPES_FLOAT) /* DuckDB would compute in 32 bits */
			plan_cast(c->args[i], "DOUBLE");
		if (types_is_integer(c->types[i]) && c->types[i].origin.as_double &&
		    types_is_decimal(c->types[!i])) {
			plan_cast(c->args[i], "DOUBLE");
			c->types[i] = types_of(TYPES_DOUBLE);
		}
	}
	result = types_arithmetic(op, c->types[0], c->types[1], &left, &right);
	if (types_is_decimal(result))
		return bind_typed_decimal_operator(c, op, result);
	for (size_t i = 0; result.kind != TYPES_UNKNOWN && i < c->n; i++) {
		if (types_is_numeric(c->types[i]))
			continue;
		bind_typed_compared_number(c->t, c->args[i], c->types[i]);
		bind_convert(c->t, c->args[i], c->types[i], i ? right : left);
	}
	if (*op == '/' || *op == '%')
		bind_typed_divide_by(c->args[1]);
	bool sized = strchr("+-*", *op) && result.kind != TYPES_UNKNOWN &&
	             types_is_integer(c->types[0]) && types_is_integer(c->types[1]);
	if (sized && given(c) < result.kind)
		widen(c, result);
	for (size_t i = 0; strcmp(op, "//") == 0 && i < c->n; i++) /* DIV truncates it afterwards */
		if (c->types[i].kind == TYPES_FLOAT || c->types[i].kind == TYPES_DOUBLE)
			return types_of(TYPES_DOUBLE);
	return result;
}

static void use_kernel(const struct typed_call *c, const char *kernel, struct types_type result)
{
	json_object_set_new(
		c->e, "function_name",
		json_sprintf("%s%s", kernel, result.kind == TYPES_LARGEINT ? "_large" : ""));
	json_object_set_new(c->e, "is_operator", json_false());
}

/* After an overflow: gives an operation whose result does fit a form that DuckDB's check accepts. Returns whether it has one. */
static bool avoid_overflow(const struct typed_call *c, const char *op, struct types_type result)
{
	if (result.origin.floored && result.kind >= TYPES_BIGINT) { /* 128 bits, like a sum */
		if (*op == '*' || !c->t->catalog->is_row)
			plan_cast(c->args[0], "HUGEINT");
		return true;
	}
	if (*op == '%') /* of the least number by -1 */
		use_kernel(c, "roost_rest", result);
	return *op == '%';
}

static bool may_overflow(const struct typed_call *c, const char *op, struct types_type result)
{
	if (!types_is_integer(result) || !strchr("+-*%", *op))
		return false;
	if (*op == '%') /* only by -1 */
		return !plan_constant(c->args[1], "INTEGER") ||
		       *plan_constant(c->args[1], "INTEGER") == '-';
	bool wide = false;
	for (size_t i = 0; result.kind >= TYPES_BIGINT && i < c->n; i++)
		wide |= c->types[i].kind >= result.kind &&
		        !(c->args[i] == c->t->widened &&
		          bind_is_one_of(ast_class(c->args[i]), "CAST CALL"));
	return wide;
}

struct types_type bind_typed_arithmetic(struct typed *t, json_t *e, struct types_type *types)
{
	autofree char *op = xstrdup(ast_str(e, "function_name"));
	const struct typed_call c = { t, e, (json_t *[]){ ast_argument(e, 0), ast_argument(e, 1) },
		                      types, 2 };
	struct types_type result = arithmetic_type(&c, op);
	if (!types_is_integer(result) || (t->widens_integers && avoid_overflow(&c, op, result)))
		return result;
	if (t->wraps && result.kind >= TYPES_BIGINT && strchr("+-*", *op))
		use_kernel(&c,
		           *op == '+'   ? "roost_plus"
		           : *op == '-' ? "roost_minus"
		                        : "roost_times",
		           result);
	else if (t->catalog->is_row)
		t->has_checks |= may_overflow(&c, op, result);
	else
		t->q->may_wrap |= may_overflow(&c, op, result);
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
	if (p.generic == PLAN_TYPE_ANY && types_sketch(from))
		return;
	if (types_has_time(from) &&
	    p.generic != PLAN_TYPE_COMMON) /* bind_time_arguments() has kept it */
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
		to = from.kind == TYPES_JSON ? from : types_of(TYPES_VARCHAR);
	if (p.generic == PLAN_TYPE_ANY_DATE && from.kind == TYPES_NULL)
		plan_cast(c->args[i], "TIMESTAMP");
	bool numbers = types_is_numeric(from) && types_is_numeric(to);
	if (p.generic == PLAN_TYPE_COMMON && bind_typed_needs_cast(from, to)) {
		bind_typed_merge(c->args[i], TYPES_ONE_COLUMN, from, to);
		return;
	}
	if (numbers && types_cast(from, to) == TYPES_WIDER) /* DuckDB widens by itself */
		return;
	if (numbers && plan_constant(c->args[i], "INTEGER") && types_is_integer(to))
		return;
	if (types_is_time(to))
		bind_typed_warn(c->t, c->args[i], from, to);
	else if (types_is_numeric(to) && to.kind != TYPES_BOOLEAN)
		bind_typed_compared_number(c->t, c->args[i], from);
	bind_convert(c->t, c->args[i], from, to);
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
		return types_of(TYPES_JSON);
	case PLAN_TYPE_SUM:
		first = types_sum(first);
		first.origin.floored |= first.kind == TYPES_BIGINT; /* DuckDB's has 128 bits */
		return first;
	case PLAN_TYPE_AVG:
		return types_avg(first);
	case PLAN_TYPE_ELEMENT:
		return bind_typed_item(c->t, first);
	case PLAN_TYPE_ELEMENT_SUM:
		first = bind_typed_item(c->t, first);
		return first.kind == TYPES_NULL ? types_of(TYPES_BIGINT) : types_sum(first);
	case PLAN_TYPE_ARRAY:
		if (!c->n)
			return bind_typed_array(c->t, types_of(TYPES_NULL));
		return bind_typed_array(c->t, common);
	default:
		return types_of(result.type.kind);
	}
}

static struct types_type function(const struct typed_call *c, const struct plan_function *f)
{
	struct types_type common = types_of(TYPES_UNKNOWN);
	autofree struct types_type *alike = xcalloc(c->n + 1, sizeof(*alike));
	autofree json_t **items = xcalloc(c->n + 1, sizeof(json_t *));
	size_t n = 0;
	for (size_t i = 0; i < c->n; i++) {
		items[n] = c->args[i];
		if (plan_parameter(f, i).generic == PLAN_TYPE_COMMON)
			alike[n++] = c->types[i];
	}
	if (n && !bind_typed_common(c->t, TYPES_ONE_COLUMN, alike, n, &common))
		common = types_of(TYPES_UNKNOWN);
	if (bind_typed_stays_float(items, alike, n, common))
		common = types_of(TYPES_FLOAT);
	/* nullif() only compares a FLOAT, and returns it as it is. */
	if (n && c->types[0].kind == TYPES_FLOAT && common.kind == TYPES_DOUBLE &&
	    plan_defined(f)->result.generic == PLAN_TYPE_FIRST)
		return c->types[0];
	for (size_t i = 0; i < c->n; i++)
		take(c, i, plan_parameter(f, i), common);
	if (c->n && plan_parameter(f, 0).generic == PLAN_TYPE_NUMBER && types_is_text(c->types[0]))
		c->types[0] = types_of(TYPES_DOUBLE); /* take() has converted it */
	if (n && plan_defined(f)->result.generic == PLAN_TYPE_FIRST &&
	    plan_parameter(f, 0).generic == PLAN_TYPE_COMMON && common.kind == TYPES_DATETIME)
		return common; /* nullif() of a DATE, which take() has converted */
	/* As a DOUBLE it would have another text, from which users have built keys. */
	if (c->n && strcmp(f->name, "date_part") == 0 && bind_time_field_is_double(c->args[0]))
		return (struct types_type){ .kind = TYPES_BIGINT, .origin.as_double = true };
	if (!n && c->n && plan_defined(f)->result.generic == PLAN_TYPE_ARRAY)
		common = c->types[c->n - 1];
	return result_of(c, plan_defined(f)->result, common);
}

json_t *bind_typed_renamed(const json_t *e, const char *name)
{
	json_t *fresh = ast_alias(json_deep_copy(e), "");
	json_object_set_new(fresh, "function_name", json_string(name));
	return fresh;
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

static bool builds_json(const struct typed_call *c, const char *name, struct types_type *ret)
{
	if (!bind_is_one_of(name, PLAN_JSON_OBJECT " " PLAN_JSON_ARRAY " " PLAN_JSON_OF
	                                           " " PLAN_JSON_SET " " PLAN_JSON_REMOVE))
		return false;
	for (size_t key = 0; strcmp(name, PLAN_JSON_OBJECT) == 0 && key < c->n; key += 2) {
		if (c->types[key].nested)
			plan_prepare_text(c->args[key], c->types[key], true);
		plan_convert(c->args[key], c->types[key], types_of(TYPES_VARCHAR));
	}
	plan_json_note_types(c->e, c->types, c->n);
	*ret = types_of(TYPES_JSON);
	return true;
}

static bool has_range_offset(const json_t *e)
{
	static const char offsets[] = "EXPR_PRECEDING_RANGE EXPR_FOLLOWING_RANGE";
	return bind_is_one_of(ast_str(e, "start"), offsets) ||
	       bind_is_one_of(ast_str(e, "end"), offsets);
}

/* DuckDB adds the offset of a RANGE frame to the sort key, which it cannot do above 38 digits. */
static int range_orders(struct typed *t, json_t *orders)
{
	DATA_EACH(order, orders) {
		json_t *e = json_object_get(order, "expression");
		struct types_type type;
		if (bind_typed_expr(t, e, &type) < 0)
			return t->err->code;
		if (type.kind == TYPES_DECIMAL256)
			(void)bind_typed_narrow(t, e, type);
		if (type.kind == TYPES_TIME)
			return err_set(t->err, SQL_ERR(1064),
			               "A RANGE frame with an offset cannot be ordered by a TIME; "
			               "use time_to_sec()");
	}
	return 0;
}

static int others(struct typed *t, json_t *e)
{
	static const char *const orders[] = { "order_bys.orders", "orders", "arg_orders" };
	static const char *const keys[] = { "filter", "partitions", "offset_expr", "default_expr",
		                            "filter_expr" };
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(orders); i++)
		rc = has_range_offset(e) && strcmp(orders[i], "orders") == 0
		             ? range_orders(t, data_get(e, orders[i]))
		             : bind_typed_orders(t, data_get(e, orders[i]));
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(keys); i++)
		rc = bind_typed_all(t, json_object_get(e, keys[i]));
	return rc;
}

/* Whether the function treats that argument as opaque. */
static bool passes_on(const char *name, size_t i, size_t n)
{
	return i ? strcmp(name, "if") == 0
	         : n <= 2 && bind_is_one_of(
				     name,
				     "any_value approx_count_distinct arg_max_null arg_min_null "
				     "count first_value lag last_value lead nth_value typeof");
}

static bool takes_bigint(const char *name, const struct plan_defined *native, size_t i)
{
	const struct plan_parameter p = native && i < native->n_parameters
	                                        ? native->parameters[i]
	                                        : plan_parameter(plan_function_called(name), i);
	return p.type.kind == TYPES_BIGINT ||
	       bind_is_one_of(name, "generate_series range list_slice substr substring") ||
	       (i == 1 && bind_is_one_of(name, "list_resize lag lead nth_value"));
}

static int arguments(const struct typed_call *c, const char *name,
                     const struct plan_defined *defined)
{
	int rc = others(c->t, c->e);
	for (size_t i = 0; rc == 0 && i < c->n; i++) {
		json_t *e = c->args[i] = ast_argument(c->e, i);
		rc = i == 1 && ast_is(e, "LAMBDA")
		             ? bind_typed_lambda(c->t, e, c->types[0],
		                                 strcmp(name, "list_reduce") == 0, &c->types[i])
		             : bind_typed_value(c->t, e, &c->types[i]);
		if (types_sketch(c->types[i]) && !defined && !passes_on(name, i, c->n))
			c->types[i] = plan_sketch_to_array(e, c->types[i]);
		if (rc == 0 && takes_bigint(name, defined, i))
			bind_typed_shorten_sum(c->t, e, c->types[i]);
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

/* The value of typeof(e). An aggregate stays in it, or the query could return a row for each of its input rows. */
static json_t *type_name(json_t *e, const char *name)
{
	if (!bind_has_aggregate(e))
		return ast_new_string(name);
	return ast_new_case(ast_new_not_null(e), ast_new_string(name), ast_new_string(name));
}

/* For a function that DuckDB or a macro implements. */
static int overloaded_call(const struct typed_call *c, const char *name, struct types_type *ret)
{
	const struct plan_function *f = plan_function_called(name);
	autofree char *shown =
		strcmp(name, "typeof") == 0 ? bind_typed_name(c->t, c->args[0], c->types[0]) : NULL;
	if (shown) {
		plan_become(c->e, type_name(c->args[0], shown));
		*ret = types_of(TYPES_VARCHAR);
		return 0;
	}
	if (bind_trino_interval_field(c, name, ret) || bind_typed_nullif(c, name, ret))
		return 0;
	int rc = bind_typed_decimal(c, name, ret);
	if (rc == 0)
		rc = bind_typed_check(c, name);
	if (rc != 0)
		return rc < 0 ? rc : 0;
	if (bind_time_call(c, name, ret))
		return 0;
	bind_time_arguments(c, name);
	if (c->n == 2)
		bind_typed_unify_items(c->t, name, c->args, c->types);
	if (strcmp(name, "len") == 0 && bind_typed_shape(c->types[0]) == TYPES_MAP)
		plan_become(c->e,
		            ast_new_cast(ast_new_call1("cardinality", json_incref(c->args[0])),
		                         "BIGINT"));
	if (builds_json(c, name, ret) || median_time(c, name, ret) ||
	    bind_typed_by_kind(c, name, ret) || bind_typed_edges(c, name, ret) ||
	    bind_typed_overloaded(c, name, ret))
		return 0;
	if (c->n == 2 && is_reckoning(name))
		*ret = bind_typed_arithmetic(c->t, c->e, c->types);
	else if (f && plan_defined(f)->is_direct)
		*ret = function(c, f);
	if (f && str_starts(str_of(f->name), PLAN_FN_DUCK))
		json_object_set_new(c->e, "function_name",
		                    json_string(f->name + strlen(PLAN_FN_DUCK)));
	if (ret->kind == TYPES_UNKNOWN && !ret->nested)
		*ret = bind_typed_made(c->t, c->e, c->types, c->n);
	if (ret->kind == TYPES_UNKNOWN && !ret->nested)
		bind_time_arguments_as_text(c);
	if (strcmp(name, "row") == 0)
		bind_typed_note_fields(c, *ret);
	if (sql_repeats_operand(name))
		sql_evaluate_once(c->e, c->args, c->n);
	return 0;
}

/* DuckDB takes any overload for a bare NULL, and a macro may be a bare NULL itself. Conditions take the other branch's type. */
static void pin_type(json_t *e, const char *name, struct types_type type)
{
	const struct types_type stored = types_stored(type);
	if (stored.kind <= TYPES_NULL || stored.kind > TYPES_VARBINARY ||
	    stored.kind == TYPES_DECIMAL || type.kind == TYPES_JSON ||
	    bind_is_one_of(name, "if nullif lag lead typeof"))
		return;
	autofree char *text = types_text(stored);
	plan_cast(e, text);
}

int bind_typed_call(struct typed *t, json_t *e, struct types_type *ret)
{
	each_percentile(e);
	autofree char *name = xstrdup(ast_str(e, "function_name")); /* it may change */
	const size_t n = ast_arg_count(e);
	autofree json_t **args = xcalloc(n + 1, sizeof(json_t *));
	autofree struct types_type *types = xcalloc(n + 1, sizeof(*types));
	const struct typed_call c = { t, e, args, types, n };
	const struct plan_defined *defined = plan_defined(plan_function_called(name));
	defined = defined && defined->is_native ? defined : NULL;
	const enum ast_trino mark = ast_take_trino_mark(e);
	int rc = arguments(&c, name, defined);
	if (rc == 0)
		bind_zone_read_difference(&c, name);
	if (rc == 0 && mark && bind_trino_call(&c, name, ret))
		return 0;
	if (rc == 0)
		rc = bind_standard_call(&c, name, ret);
	if (rc != 0)
		return rc < 0 ? rc : 0;
	t->has_unchecked_date |= bind_is_one_of(name, TYPED_UNCHECKED_PARSERS);
	struct types_type parsed = { 0 };
	_cleanup_json_ json_t *text = bind_check_parsed(&c, name, &parsed);
	bool has_null = false;
	for (size_t i = 0; i < n; i++)
		has_null |= types[i].kind == TYPES_NULL;
	rc = defined ? bind_typed_defined(&c, defined, ret) : overloaded_call(&c, name, ret);
	if (rc == 0)
		*ret = bind_zone_of_call(&c, name, *ret);
	if (rc == 0 && has_null && !defined)
		pin_type(e, name, *ret);
	if (rc == 0)
		bind_check(t, e, TAKE_PTR(text), types_of(TYPES_VARCHAR), parsed);
	return rc;
}
