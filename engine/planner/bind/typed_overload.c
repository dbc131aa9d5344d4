/* Each function here gives the type of its call, which it may have changed, or false. */
#include <string.h>

#include "engine/common/types/parts.h"
#include "engine/parser/ast/json_call.h"
#include "engine/planner/bind/typed.h"
#include "lib/data/json.h"
#include "engine/planner/bind/typed_time.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/strict.h"
#include "engine/planner/query/correlated.h"
#include "engine/parser/translate/macro.h"

static bool is_array(const struct typed_call *c, size_t i)
{
	return c->types[i].nested ? bind_typed_shape(c->types[i]) == TYPES_ARRAY
	                          : strcmp(ast_str(ast_call_value(c->args[i]), "function_name"),
	                                   "list_pack") == 0;
}

static bool sum(const struct typed_call *c, struct types_type *ret)
{
	if (c->types[0].kind != TYPES_BOOLEAN)
		return false;
	bind_convert(c->t, c->args[0], c->types[0], types_of(TYPES_TINYINT));
	*ret = types_of(TYPES_BIGINT);
	return true;
}

static bool array_to_string(const struct typed_call *c, struct types_type *ret)
{
	bind_time_arguments_as_text(c);
	if (bind_typed_shape(c->types[0]) == TYPES_ARRAY &&
	    bind_typed_item(c->t, c->types[0]).kind == TYPES_BOOLEAN)
		plan_cast(c->args[0], "TINYINT[]");
	/* These print differently in DuckDB: .5, 1.0 and 00:00:00.5 */
	const struct types_type item = bind_typed_item(c->t, c->types[0]);
	if ((item.kind == TYPES_DECIMAL && item.precision == item.scale) ||
	    item.kind == TYPES_FLOAT || item.kind == TYPES_DOUBLE || item.kind == TYPES_DATETIME)
		plan_convert_nested(c->args[0], c->types[0], "VARCHAR[]");
	if (ast_is(c->args[1], "CONSTANT"))
		return false;
	/* DuckDB needs a constant separator. */
	*ret = types_of(TYPES_VARCHAR);
	bind_convert(c->t, c->args[1], c->types[1], *ret);
	plan_become(c->e,
	            sql_macro("(a, separator) -> substring(array_to_string(list_transform(a, x -> "
	                      "separator || CAST(x AS VARCHAR)), ''), len(separator) + 1)",
	                      json_pack("[O,O]", c->args[0], c->args[1])));
	return true;
}

static bool reverse(const struct typed_call *c, struct types_type *ret)
{
	if (!c->types[0].nested)
		return false;
	json_object_set_new(c->e, "function_name", json_string("list_reverse"));
	*ret = c->types[0];
	return true;
}

/* A day as its number, a moment as its second. */
static bool ticks(const struct typed_call *c, struct types_type *ret)
{
	json_t *e = json_incref(c->args[0]);
	if (c->types[0].kind == TYPES_TIME)
		e = ast_new_operator("//", e, ast_new_int(1000000));
	enum types_kind kind = types_stored(c->types[0]).kind;
	if (kind == TYPES_VARCHAR || types_is_time(c->types[0]))
		e = ast_new_operator(
			"//",
			ast_new_call1("epoch_ms",
		                      kind == TYPES_VARCHAR ? ast_new_call1("roost_time", e) : e),
			ast_new_int(kind == TYPES_DATE ? 86400000 : 1000));
	plan_become(c->e, ast_new_cast(e, "BIGINT"));
	*ret = types_of(TYPES_BIGINT);
	return true;
}

static bool as_json(const struct typed_call *c, struct types_type *ret)
{
	if (!c->types[0].nested && c->types[0].kind != TYPES_BOOLEAN)
		return false;
	plan_become(c->e, plan_json_of(json_incref(c->args[0]), c->types[0]));
	*ret = types_of(TYPES_JSON);
	return true;
}

/* DuckDB's sketch has an error of several percent, even for a few values. A window counts exactly. */
static bool approximate_count(const struct typed_call *c, struct types_type *ret)
{
	*ret = types_of(TYPES_BIGINT);
	if (ast_is(c->e, "WINDOW")) {
		json_object_set_new(c->e, "function_name", json_string("count"));
		json_object_set_new(c->e, "distinct", json_true());
		return true;
	}
	plan_become(c->args[0], ast_new_call1("hash", json_copy(c->args[0])));
	json_t *count =
		ast_new_call1("roost_sketch_count", bind_typed_renamed(c->e, "roost_sketch"));
	/* In a correlated subquery, the sketch of no rows is NULL. */
	plan_become(c->e, ast_new_coalesce(count, ast_new_int(0)));
	return true;
}

/* DuckDB's t-digest is too coarse for a long tail. A window is exact. */
static bool approximate_quantile(const struct typed_call *c, struct types_type *ret)
{
	*ret = types_of(TYPES_DOUBLE);
	bind_convert(c->t, c->args[0], c->types[0], *ret);
	bind_convert(c->t, c->args[1], c->types[1], *ret);
	if (ast_is(c->e, "WINDOW")) {
		json_object_set_new(c->e, "function_name", json_string("quantile_cont"));
		return true;
	}
	json_t *fraction = json_incref(c->args[1]);
	plan_become(c->e, ast_new_call2("roost_percentile_approx_raw",
	                                ast_new_call1("roost_digest", json_incref(c->args[0])),
	                                plan_has_column(fraction) ? ast_new_call1("max", fraction)
	                                                          : fraction));
	return true;
}

/* DuckDB gives NaN for a constant series, which compares above every number. */
static bool correlation(const struct typed_call *c, struct types_type *ret)
{
	*ret = types_of(TYPES_DOUBLE);
	for (size_t i = 0; i < c->n; i++)
		bind_convert(c->t, c->args[i], c->types[i], *ret);
	plan_become(c->e, ast_new_call1("roost_finite", bind_typed_renamed(c->e, "corr")));
	return true;
}

/* An argument of concat(): a text, unless all are arrays. */
static bool joined(const struct typed_call *c, struct types_type *ret)
{
	bool array = is_array(c, 0);
	*ret = array ? c->types[0] : types_of(TYPES_VARCHAR);
	plan_become(c->e, array ? json_incref(c->args[0])
	                        : ast_new_cast(json_incref(c->args[0]), "VARCHAR"));
	if (!array)
		plan_convert_cast(c->e, c->types[0], *ret);
	return true;
}

static bool join(const struct typed_call *c, struct types_type *ret)
{
	const struct types_type *t = c->types;
	if (!types_is_text(t[0]) && !types_is_text(t[1]) &&
	    (t[0].kind == TYPES_UNKNOWN || t[1].kind == TYPES_UNKNOWN)) {
		*ret = t[0].nested && t[1].nested && strcmp(t[0].nested, t[1].nested) == 0
		               ? t[0]
		               : types_of(TYPES_UNKNOWN);
		return true;
	}
	for (size_t i = 0; i < c->n; i++)
		if (is_array(c, i))
			plan_cast(c->args[i], "VARCHAR");
	return false;
}

/* The first position whose cumulative share reaches p. The factor undoes the product's rounding, as in 100 * 0.07. */
#define STANDARD_PLACE                                               \
	"(n, p) -> CASE WHEN roost_percentile_place(n, p) > 1 THEN " \
	"CAST(ceil(n * p * 0.999999999999999) AS BIGINT) ELSE roost_percentile_place(n, p) END"

/* Between two values StarRocks takes the upper one. With WITHIN GROUP, the standard's rule applies. */
static bool percentile(const struct typed_call *c, struct types_type *ret)
{
	const bool descends = data_is(c->e, "within_group", "DESCENDING");
	const bool standard = json_object_del(c->e, "within_group") == 0;
	if (c->n != 2 ||
	    !(standard || types_is_numeric(c->types[1]) || c->types[1].kind == TYPES_VARCHAR))
		return false;
	json_t *all = ast_alias(json_deep_copy(c->e), "");
	json_array_remove(json_object_get(all, "arguments"), 1);
	json_t *count = json_deep_copy(all);
	json_object_set_new(all, "function_name", json_string("list"));
	json_object_set_new(count, "function_name", json_string("count"));
	json_t *sorted = ast_new_function(
		"list_sort", json_pack("[o,o,o]", all, ast_new_string(descends ? "DESC" : "ASC"),
	                               ast_new_string("NULLS LAST")));
	json_t *fraction = ast_new_cast(json_incref(c->args[1]), "DOUBLE");
	json_t *place = standard ? sql_macro(STANDARD_PLACE, json_pack("[o,o]", count, fraction))
	                         : ast_new_call2("roost_percentile_place", count, fraction);
	plan_become(c->e, ast_new_call2("list_extract", sorted, place));
	*ret = c->types[0];
	return true;
}

/* DuckDB refuses what is negative or leaves the type. */
static bool shift_left(const struct typed_call *c, struct types_type *ret)
{
	if (c->types[0].kind == TYPES_LARGEINT || c->types[0].kind == TYPES_UNKNOWN)
		return false;
	*ret = types_of(TYPES_BIGINT);
	for (size_t i = 0; i < c->n; i++)
		bind_convert(c->t, c->args[i], c->types[i], *ret);
	plan_become(c->e, ast_new_call2("roost_shift_left", json_incref(c->args[0]),
	                                json_incref(c->args[1])));
	return true;
}

/* Of a day it is a day. */
static bool date_trunc(const struct typed_call *c, struct types_type *ret)
{
	if (c->types[1].kind != TYPES_DATE)
		return false;
	plan_cast(c->e, "DATE");
	*ret = c->types[1];
	ret->origin.timestamp = true;
	return true;
}

/* The least number of a type has no opposite in it. */
static bool absolute(const struct typed_call *c, struct types_type *ret)
{
	if (!types_is_integer(c->types[0]) || c->types[0].kind >= TYPES_BIGINT)
		return false;
	*ret = types_of(c->types[0].kind + 1);
	bind_convert(c->t, c->args[0], c->types[0], *ret);
	return true;
}

/* A constant seed starts a sequence; any other determines its row's value. */
static bool seeded(const struct typed_call *c, struct types_type *ret)
{
	bool sequence = ast_is(c->args[0], "CONSTANT") && c->types[0].kind != TYPES_NULL;
	bind_convert(c->t, c->args[0], c->types[0], types_of(TYPES_BIGINT));
	plan_become(
		c->e,
		sequence
			? ast_new_function("random", json_array())
			: sql_macro_strict(
				  "(seed) -> (hash(CAST(seed AS BIGINT)) >> 11) / 9007199254740992",
				  json_pack("[O]", c->args[0])));
	*ret = types_of(TYPES_DOUBLE);
	return true;
}

/* ceil(), floor() and round() of a floating number are a BIGINT. */
static bool whole(const struct typed_call *c, struct types_type *ret)
{
	enum types_kind kind = types_stored(c->types[0]).kind;
	if (c->n == 1 && types_is_integer(c->types[0]) &&
	    strcmp(ast_str(c->e, "function_name"), "round") !=
	            0) { /* DuckDB would make it a DOUBLE */
		*ret = c->types[0];
		ret->origin.floored = true;
		if (!ret->origin.as_double)
			plan_become(c->e, ast_new_call2("round", json_incref(c->args[0]),
			                                ast_new_int(0)));
		return true;
	}
	if (c->n > 1 || (kind != TYPES_FLOAT && kind != TYPES_DOUBLE && kind != TYPES_VARCHAR))
		return false;
	bind_typed_compared_number(c->t, c->args[0], c->types[0]);
	if (kind == TYPES_VARCHAR)
		bind_convert(c->t, c->args[0], c->types[0], types_of(TYPES_DOUBLE));
	const struct types_type real = types_of(TYPES_DOUBLE);
	*ret = types_of(TYPES_BIGINT);
	json_t *operand = bind_check_operand(c->t, c->args[0], real, *ret);
	/* An overflow is an error, which a check reports with the column's name. A function's body has its own limits. */
	const bool tries = operand || c->t->is_tried || c->t->call;
	plan_become(c->e, (tries ? ast_new_try_cast : ast_new_cast)(ast_alias(json_copy(c->e), ""),
	                                                            "BIGINT"));
	bind_check(c->t, c->e, operand, real, *ret);
	return true;
}

/* Trino's ceil() and floor() */
static bool trino_whole(const struct typed_call *c, struct types_type *ret)
{
	if (types_is_decimal(c->types[0]))
		return bind_typed_decimal(c,
		                          strcmp(ast_str(c->e, "function_name"), "duck_ceil") == 0
		                                  ? "ceil"
		                                  : "floor",
		                          ret) > 0;
	return types_is_integer(c->types[0]) && whole(c, ret);
}

/* DuckDB's gives the type of its argument, and would round. */
static bool of_doubles(const struct typed_call *c, struct types_type *ret)
{
	if (c->n == 1 && c->types[0].kind == TYPES_FLOAT) {
		*ret = c->types[0];
		return true;
	}
	if (types_is_exact(c->types[0])) {
		plan_cast(c->args[0], "DOUBLE");
		c->types[0] = types_of(TYPES_DOUBLE);
	}
	return false;
}

/* DuckDB's is NULL without values. */
static bool count_if(const struct typed_call *c, struct types_type *ret)
{
	bind_convert(c->t, c->args[0], c->types[0], types_of(TYPES_BOOLEAN));
	plan_become(c->args[0], sql_macro("(x) -> CASE WHEN x THEN 1 END",
	                                  json_pack("[o]", json_copy(c->args[0]))));
	json_object_set_new(c->e, "function_name", json_string("count"));
	*ret = types_of(TYPES_BIGINT);
	return true;
}

/* max(x, n) is the array of n values. */
static bool extremes(const struct typed_call *c, struct types_type *ret)
{
	if (c->n != 2)
		return false;
	*ret = bind_typed_array(c->t, c->types[0]);
	return true;
}

static bool field(const struct typed_call *c, struct types_type *ret)
{
	*ret = bind_typed_field(c->t, c->types[0], c->args[1]);
	ret->origin = bind_typed_field_origin(c, ret->origin);
	bind_typed_by_place(c->e, c->args, c->types[0]);
	return true;
}

/* null_or_empty(), of a text or an array */
static bool is_empty(const struct typed_call *c, struct types_type *ret)
{
	bind_convert(c->t, c->args[0], c->types[0],
	             c->types[0].nested ? c->types[0] : types_of(TYPES_VARCHAR));
	plan_become(c->e,
	            ast_new_compare("COMPARE_EQUAL",
	                            ast_new_coalesce(ast_new_call1("len", json_incref(c->args[0])),
	                                             ast_new_int(0)),
	                            ast_new_int(0)));
	*ret = types_of(TYPES_BOOLEAN);
	return true;
}

/* Zeros come in from above, at the width of the type. */
static bool shift_logical(const struct typed_call *c, struct types_type *ret)
{
	bool narrow = types_is_integer(c->types[0]) && c->types[0].kind < TYPES_BIGINT;
	*ret = types_of(TYPES_BIGINT);
	for (size_t i = 0; i < c->n; i++)
		bind_convert(c->t, c->args[i], c->types[i], *ret);
	json_t *bits = ast_new_int(narrow ? 8 << (c->types[0].kind - TYPES_TINYINT) : 64);
	json_array_append_new(json_object_get(c->e, "arguments"),
	                      json_pack("{s:s, s:o}", "name", "", "expression", bits));
	return true;
}

bool bind_typed_overloaded(const struct typed_call *c, const char *name, struct types_type *ret)
{
	static const struct {
		const char *name;
		bool (*choose)(const struct typed_call *c, struct types_type *ret);
	} all[] = { { "sum", sum },
		    { "array_to_string", array_to_string },
		    { "approx_count_distinct", approximate_count },
		    { "corr", correlation },
		    { "count_if", count_if },
		    { "min", extremes },
		    { "max", extremes },
		    { "reverse", reverse },
		    { "roost_ticks", ticks },
		    { "roost_json", as_json },
		    { "roost_joined", joined },
		    { "||", join },
		    { "quantile_disc", percentile },
		    { "<<", shift_left },
		    { "roost_shift_logical", shift_logical },
		    { "date_trunc", date_trunc },
		    { "abs", absolute },
		    { "quantile_cont", of_doubles },
		    { "approx_quantile", approximate_quantile },
		    { "median", of_doubles },
		    { "struct_extract", field },
		    { "ceil", whole },
		    { "ceiling", whole },
		    { "floor", whole },
		    { "round", whole },
		    { "duck_ceil", trino_whole },
		    { "duck_floor", trino_whole },
		    { "random", seeded },
		    { "roost_empty", is_empty } };
	for (size_t i = 0; c->n && i < ARRAY_LEN(all); i++)
		if (strcmp(all[i].name, name) == 0)
			return all[i].choose(c, ret);
	return false;
}
