/* Arguments for which DuckDB's function differs from StarRocks'. Each rule adjusts the call, and returns true if that gave it
 * its final form and type. */
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/typed.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/bind/strict.h"
#include "lib/data/json.h"

static void convert(const struct typed_call *c, size_t i, enum types_kind to)
{
	bind_convert(c->t, c->args[i], c->types[i], types_of(to));
	c->types[i] = types_of(to);
}

static json_t *arguments(const struct typed_call *c)
{
	json_t *all = json_array();
	for (size_t i = 0; i < c->n; i++)
		json_array_append(all, c->args[i]);
	return all;
}

static bool become(const struct typed_call *c, const char *macro, struct types_type type,
                   struct types_type *ret)
{
	plan_become(c->e, sql_macro(macro, arguments(c)));
	*ret = type;
	return true;
}

static void append(const struct typed_call *c, json_t *argument)
{
	json_array_append_new(json_object_get(c->e, "arguments"),
	                      json_pack("{s:s, s:o}", "name", "", "expression", argument));
}

/* The dot matches a line end, and a group that does not exist is empty. DuckDB needs a constant group up to 9. */
static bool regexp_extract(const struct typed_call *c, struct types_type *ret)
{
	enum { GROUP_MAX = 9 };
	int64_t group = 0;
	convert(c, 0, TYPES_VARCHAR);
	convert(c, 1, TYPES_VARCHAR);
	if (c->n == 2)
		return become(c, "(s, pattern) -> regexp_extract(s, pattern, 0, 's')", c->types[0],
		              ret);
	convert(c, 2, TYPES_BIGINT);
	if (ast_int(c->args[2], &group) && group >= 0 && group <= GROUP_MAX)
		return become(c, "(s, pattern, n) -> regexp_extract(s, pattern, n, 's')",
		              c->types[0], ret);
	plan_become(c->e, sql_macro_strict("(s, pattern, n) -> coalesce(all_matches(s, pattern, "
	                                   "TRY_CAST(n AS INTEGER))[1], '')",
	                                   arguments(c)));
	*ret = c->types[0];
	return true;
}

static bool split(const struct typed_call *c, struct types_type *ret)
{
	convert(c, 0, TYPES_VARCHAR);
	convert(c, 1, TYPES_VARCHAR);
	if (plan_constant(c->args[1], "STRING"))
		return false;
	plan_become(c->e,
	            sql_macro_strict("(s, delimiter) -> string_split(s, delimiter)", arguments(c)));
	*ret = bind_typed_array(c->t, c->types[0]);
	return true;
}

static bool split_part(const struct typed_call *c, struct types_type *ret)
{
	const char *delimiter = plan_constant(c->args[1], "STRING");
	if (!delimiter || *delimiter)
		return false;
	convert(c, 0, TYPES_VARCHAR);
	convert(c, 2, TYPES_BIGINT);
	return become(c, "(s, delimiter, n) -> nullif(roost_substring(s, n, 1), '')", c->types[0],
	              ret);
}

static bool of_bytes(const struct typed_call *c, struct types_type *ret)
{
	if (c->types[0].kind != TYPES_VARBINARY)
		return false;
	if (data_is(c->e, "function_name", "strlen"))
		return become(c, "(x) -> octet_length(x)", types_of(TYPES_BIGINT), ret);
	*ret = types_of(TYPES_VARCHAR);
	return true;
}

static bool money(const struct typed_call *c, struct types_type *ret)
{
	plan_become(c->args[0], ast_new_try_cast(json_copy(c->args[0]), "DECIMAL(38,2)"));
	return become(c, "(x) -> roost_thousands(CAST(x AS VARCHAR))", types_of(TYPES_VARCHAR),
	              ret);
}

/* Only a statement that has overflowed pays for 128 bits. */
static bool absolute(const struct typed_call *c, struct types_type *ret)
{
	c->t->q->may_wrap |= !c->t->widens_integers && c->types[0].kind == TYPES_BIGINT;
	return c->t->widens_integers && c->types[0].kind == TYPES_BIGINT &&
	       become(c, "(x) -> abs(CAST(x AS HUGEINT))", types_of(TYPES_LARGEINT), ret);
}

static bool checked_already(const struct typed_call *c, struct types_type *ret)
{
	return data_is(c->args[0], "function_name", "roost_moment") &&
	       become(c, "(x) -> x", c->types[0], ret);
}

static bool precedes(const struct typed_call *c, struct types_type *ret)
{
	return become(c, c->types[0].kind == TYPES_BOOLEAN ? "(x) -> x" : "(x) -> x < 0",
	              types_of(TYPES_BOOLEAN), ret);
}

/* roost_warn(value, 'message') */
static bool warn(const struct typed_call *c, struct types_type *ret)
{
	bind_typed_add_warning(c->t, plan_constant(c->args[1], "STRING"));
	return become(c, "(x) -> x", c->types[0], ret);
}

/* DuckDB orders a DISTINCT aggregate only by its argument. In another order, the first of equal values counts. */
static bool distinct_in_order(const struct typed_call *c, struct types_type *ret)
{
	bool joins = data_is(c->e, "function_name", "string_agg"), own_order = true;
	if (!data_get_bool(c->e, "distinct", false))
		return false;
	if (joins)
		convert(c, 0, TYPES_VARCHAR);
	(void)json_object_del(c->args[0], PLAN_ARGUMENT_OF);
	DATA_EACH(order, data_get(c->e, "order_bys.orders"))
		own_order &= json_equal(json_object_get(order, "expression"), c->args[0]) != 0;
	if (own_order)
		return false;
	json_t *all = bind_typed_renamed(c->e, "list");
	json_object_set_new(all, "distinct", json_false());
	(void)json_array_remove(json_object_get(all, "arguments"), 1);
	_cleanup_json_ json_t *call = ast_new_call1("array_distinct", all);
	all = sql_macro_call(plan_function("array_distinct"), call);
	if (joins)
		all = sql_macro(
			"(a, separator) -> list_aggregate(a, 'string_agg', separator)",
			json_pack("[o,o]", all,
		                  c->n > 1 ? json_incref(c->args[1]) : ast_new_string(",")));
	plan_become(c->e, all);
	*ret = joins ? c->types[0] : bind_typed_array(c->t, c->types[0]);
	return true;
}

/* DuckDB builds a hash set for each row, which is slower than searching for a few constants. */
static bool overlaps_constants(const struct typed_call *c, struct types_type *ret)
{
	enum { CONSTANTS_MAX = 8 };
	size_t n =
		data_is(c->args[1], "function_name", "list_pack") ? ast_arg_count(c->args[1]) : 0;
	if (!n || n > CONSTANTS_MAX || !ast_is(ast_call_value(c->args[0]), "COLUMN_REF") ||
	    !c->types[0].nested)
		return false;
	_cleanup_json_ json_t *any = NULL;
	for (size_t i = 0; i < n; i++) {
		json_t *item = ast_argument(c->args[1], i);
		if (!plan_constant(item, "STRING") && !plan_constant(item, "INTEGER"))
			return false;
		json_t *has = ast_new_call2("list_contains", json_deep_copy(c->args[0]),
		                            json_incref(item));
		any = any ? sql_macro("(a, b) -> a OR b", json_pack("[o,o]", any, has)) : has;
	}
	plan_become(c->e, TAKE_PTR(any));
	*ret = types_of(TYPES_BOOLEAN);
	return true;
}

/* array_cum_sum in linear time. NULL for a short array, where summing each prefix is cheaper. */
static bool long_cum_sum(const struct typed_call *c, struct types_type *ret)
{
	const struct types_type item = bind_typed_item(c->t, c->types[0]);
	if (!types_is_numeric(item))
		return become(c, "(a) -> NULL", types_of(TYPES_NULL), ret);
	json_t *sums = sql_macro("(a) -> CASE WHEN len(a) > 64 THEN a END", arguments(c));
	autofree char *decimals = xasprintf("DECIMAL(38,%d)[]", item.scale);
	if (types_is_exact(item))
		sums = ast_new_cast(
			ast_new_call1("roost_decimal_cum_sum", ast_new_cast(sums, "VARCHAR[]")),
			item.kind == TYPES_DECIMAL ? decimals : "HUGEINT[]");
	else
		sums = ast_new_call1("roost_double_cum_sum", ast_new_cast(sums, "DOUBLE[]"));
	plan_become(c->e, sums);
	*ret = bind_typed_array(c->t, types_sum(item));
	return true;
}

/* The unit of last_day. A valid constant stays as it is, and with it the digest of a partition expression. */
static bool period(const struct typed_call *c, struct types_type *ret)
{
	const struct str unit = str_of(plan_constant(c->args[0], "STRING"));
	bool valid = str_caseeqs(unit, "month") || str_caseeqs(unit, "quarter") ||
	             str_caseeqs(unit, "year");
	convert(c, 0, TYPES_VARCHAR);
	return become(c,
	              valid ? "(unit) -> unit"
	                    : "(unit) -> CASE WHEN lower(unit) NOT IN ('month', 'quarter', 'year') "
	                      "THEN error('last_day takes month, quarter or year') ELSE unit END",
	              c->types[0], ret);
}

static void adjust_argument(const struct typed_call *c, const char *name, size_t i)
{
	const struct types_type type = c->types[i];
	bool fraction = types_is_numeric(type) && !types_is_integer(type);
	/* DuckDB rejects positions and lengths beyond 32 bits. */
	if (i > 0 && type.kind == TYPES_BIGINT &&
	    bind_is_one_of(name, "substr substring left right"))
		plan_become(c->args[i], sql_macro("(x) -> -roost_at_least(-x, -2147483647)",
		                                  json_pack("[o]", json_copy(c->args[i]))));
	if (type.kind == TYPES_LARGEINT && strcmp(name, "generate_series") == 0) {
		plan_cast(c->args[i], "BIGINT");
		c->types[i] = types_of(TYPES_BIGINT);
	}
	if (fraction && bind_is_one_of(name, "& | xor >>"))
		convert(c, i, TYPES_BIGINT);
	if (i == 0 && c->n == 2 && types_is_integer(type) && type.kind < TYPES_BIGINT &&
	    strcmp(name, "round") == 0)
		convert(c, i, TYPES_BIGINT);
	if (((fraction || types_is_time(type)) && strcmp(name, "hex") == 0) ||
	    (type.kind != TYPES_VARBINARY && strcmp(name, "to_base64") == 0))
		convert(c, i, TYPES_VARCHAR);
}

static void adjust(const struct typed_call *c, const char *name)
{
	for (size_t i = 0; i < c->n; i++)
		adjust_argument(c, name, i);
	if (c->n == 1 && bind_is_one_of(name, "trim ltrim rtrim")) /* not Unicode's other spaces */
		append(c, ast_new_string(" "));
	if (bind_is_one_of(name, "like_escape ilike_escape") &&
	    data_is(c->args[2], "literal.text", "\\")) {
		convert(c, 1, TYPES_VARCHAR);
		plan_become(c->args[1], ast_new_call1("roost_like_pattern", json_copy(c->args[1])));
	}
}

bool bind_typed_edges(const struct typed_call *c, const char *name, struct types_type *ret)
{
	static const struct {
		const char *names;
		bool (*rule)(const struct typed_call *c, struct types_type *ret);
	} rules[] = {
		{ "regexp_extract", regexp_extract },
		{ "list_has_any", overlaps_constants },
		{ "roost_long_cum_sum", long_cum_sum },
		{ "roost_period", period },
		{ "string_split", split },
		{ "roost_split_part", split_part },
		{ "strlen md5 sha256", of_bytes },
		{ "roost_thousands", money },
		{ "abs", absolute },
		{ "roost_moment", checked_already },
		{ "roost_precedes", precedes },
		{ "roost_warn", warn },
		{ "string_agg list", distinct_in_order },
	};
	adjust(c, name);
	for (size_t i = 0; i < ARRAY_LEN(rules); i++)
		if (bind_is_one_of(name, rules[i].names))
			return rules[i].rule(c, ret);
	return false;
}
