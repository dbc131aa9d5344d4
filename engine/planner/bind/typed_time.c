#include "engine/planner/bind/typed_time.h"

#include <string.h>

#include "engine/common/types/calendar.h"
#include "engine/common/types/names.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/definition.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/bind/strict.h"
#include "lib/data/json.h"

struct types_type bind_time_as_text(struct typed *t, json_t *e, struct types_type type)
{
	if (!types_has_time(type))
		return type;
	const struct types_type text = type.nested
	                                       ? bind_typed_keep(t, types_without_time(type.nested))
	                                       : types_of(TYPES_TIME_STRING);
	plan_convert(e, type, text);
	return text;
}

/* ORDER BY keeps the number when the column at that position becomes text. */
static void order_by_value(const json_t *node, size_t column, const json_t *value)
{
	DATA_EACH(modifier, json_object_get(node, "modifiers")) {
		DATA_EACH(order, json_object_get(modifier, "orders")) {
			int64_t position = 0;
			if (ast_int(json_object_get(order, "expression"), &position) &&
			    (size_t)position == column + 1)
				json_object_set_new(order, "expression",
				                    ast_alias(json_deep_copy(value), ""));
		}
	}
}

/* A set operation can be ordered only by its columns, so its modifiers move to the SELECT around it. */
static void wrap_set(struct typed *t, json_t *node, size_t width)
{
	json_t *modifiers = json_incref(json_object_get(node, "modifiers"));
	json_object_set_new(node, "modifiers", json_array());
	bind_typed_wrap(t, node, width);
	json_object_set_new(node, "modifiers", modifiers);
}

void bind_time_results(struct typed *t, json_t *node, const struct typed_row *row)
{
	for (size_t i = 0; i < row->n; i++) {
		if (!types_has_time(row->v[i]))
			continue;
		if (!json_object_get(node, "select_list"))
			wrap_set(t, node, row->n);
		json_t *e = json_array_get(json_object_get(node, "select_list"), i);
		order_by_value(node, i, e);
		row->v[i] = bind_time_as_text(t, e, row->v[i]);
	}
}

int bind_time_today(const struct typed *t, json_t *call)
{
	int64_t micros = 0;
	if (t->catalog->today && t->catalog->today(t->catalog->files_arg, &micros, t->err) < 0)
		return t->err->code;
	plan_become(call, ast_new_int(micros));
	return 0;
}

/* == calls =================================================================================================== */
static void convert(const struct typed_call *c, size_t i, enum types_kind to)
{
	bind_convert(c->t, c->args[i], c->types[i], types_of(to));
	c->types[i] = types_of(to);
}

/* The macro for CAST(x AS TIME), of the number 10203, of '1:02:03', or of a DATETIME. */
static const char *cast_to_time(const struct typed_call *c)
{
	const bool number = types_is_numeric(c->types[0]) || types_is_decimal(c->types[0]) ||
	                    c->types[0].kind == TYPES_BOOLEAN;
	if (c->types[0].kind == TYPES_TIME)
		return "(x) -> x";
	if (c->types[0].kind <= TYPES_NULL)
		plan_cast(c->args[0], "VARCHAR");
	convert(c, 0, number ? TYPES_BIGINT : TYPES_VARCHAR);
	bind_typed_shorten_sum(c->t, c->args[0], c->types[0]);
	/* The limit of the hours keeps the microseconds within 64 bits. */
	return number ? "(x) -> list_transform([roost_natural(x)], n -> CASE WHEN n % 100 < 60 AND "
	                "n % 10000 < 6000 AND n // 10000 < 2500000000 "
	                "THEN ((n // 10000 * 60 + n // 100 % 100) * 60 + n % 100) * 1000000 END)[1]"
	              : "(x) -> list_transform([x], t -> coalesce(roost_time_seconds(t) * 1000000, "
	                "CASE WHEN contains(t, '.') THEN roost_duration_micros(t) END, "
	                "roost_time_seconds(roost_format(roost_time(t), '%H:%i:%s')) * "
	                "1000000))[1]";
}

/* The arithmetic on its microseconds. As in MySQL, fields have no sign, and the hours include those of whole days. */
static const char *field_of_time(const char *name)
{
	static const char *const fields[][2] = {
		{ "hour", " // 3600000000" },
		{ "minute", " // 60000000 % 60" },
		{ "second", " // 1000000 % 60" },
		{ "microsecond", " % 1000000" },
	};
	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		if (str_caseeqs(str_of(name), fields[i][0]))
			return fields[i][1];
	return NULL;
}

/* Drivers and prepared statements write a TIME parameter as such a string. */
static bool is_time_literal(const json_t *e)
{
	return types_duration_of(str_of(plan_constant(e, "STRING")), &(int64_t){ 0 });
}

/* least(worked, '8:00:00') compares times, although its common type is a string. */
static bool extreme_with_literals(const struct typed_call *c, struct types_type *ret)
{
	size_t times = 0, literals = 0;
	for (size_t i = 0; i < c->n; i++)
		times += c->types[i].kind == TYPES_TIME;
	for (size_t i = 0; times && i < c->n; i++)
		literals += is_time_literal(c->args[i]);
	if (!literals || times + literals != c->n)
		return false;
	for (size_t i = 0; i < c->n; i++)
		convert(c, i, TYPES_TIME);
	*ret = types_of(TYPES_VARCHAR);
	plan_convert(c->e, types_of(TYPES_TIME), *ret);
	return true;
}

static bool may_hold_time(const struct typed_call *c, size_t i)
{
	return c->types[i].kind == TYPES_VARCHAR &&
	       (!plan_constant(c->args[i], "STRING") || is_time_literal(c->args[i]));
}

/* 2026:01:02 is both a date and a time. In a column it stays a date, as before 0.4.1. */
#define IS_DATE(s)                                                                    \
	"instr(" s ", ':') = 5 AND " s " BETWEEN '19' AND '21' AND roost_try_time(" s \
	") IS NOT NULL"
#define TIME_UNLESS(is_date, s) \
	"roost_duration_micros(CASE WHEN " is_date " THEN NULL ELSE " s " END)"

/* Tables store a TIME as a string, so each value decides. As a DATETIME, 08:11:12 would be 2008-11-12. */
static bool take_field(const struct typed_call *c, size_t i, const char *unit,
                       struct types_type *ret)
{
	autofree char *macro = NULL;
	if (is_time_literal(c->args[i]))
		convert(c, i, TYPES_TIME);
	/* The fields of PostgreSQL's INTERVAL have its sign. The body of epoch signs the fraction itself. */
	if (c->types[i].origin.elapsed && !str_caseeqs(str_of(unit), "microsecond"))
		macro = xasprintf("(t) -> t%s", field_of_time(unit));
	else if (c->types[i].kind == TYPES_TIME)
		macro = xasprintf("(t) -> abs(t)%s", field_of_time(unit));
	else if (may_hold_time(c, i))
		macro = xasprintf(
			"(s) -> CASE WHEN %s IS NULL THEN CAST(date_part('%s', roost_time(s)) "
			"AS BIGINT) ELSE abs(%s)%s END",
			TIME_UNLESS(IS_DATE("s"), "s"), unit, TIME_UNLESS(IS_DATE("s"), "s"),
			field_of_time(unit));
	else
		return false;
	plan_become(c->e, sql_macro(macro, json_pack("[O]", c->args[i])));
	*ret = types_of(TYPES_BIGINT);
	return true;
}

/* The same for the roost_units() in the body of timediff(). */
static bool difference_of_texts(const struct typed_call *c, struct types_type *ret)
{
	if (!c->t->call || strcmp(ast_call_name(c->t->call->e), "timediff") != 0)
		return false;
	for (size_t i = 1; i <= 2; i++)
		if (c->types[i].kind == TYPES_TIME && is_time_literal(c->args[3 - i]))
			convert(c, i, TYPES_VARCHAR);
	if (!may_hold_time(c, 1) || !may_hold_time(c, 2))
		return false;
	/* Not COALESCE, whose operands DuckDB may compute in advance: a time is an error as a date. */
	const char *first = TIME_UNLESS(IS_DATE("a") " AND " IS_DATE("b"), "a");
	autofree char *macro =
		xasprintf("(a, b) -> CASE WHEN roost_duration_micros(b) - %s IS NOT NULL THEN "
	                  "(roost_duration_micros(b) - %s) // 1000000 WHEN a IS NOT NULL AND b IS "
	                  "NOT NULL THEN "
	                  "roost_units('seconds', roost_time(a), roost_time(b)) END",
	                  first, first);
	plan_become(c->e, sql_macro(macro, json_pack("[O,O]", c->args[1], c->args[2])));
	*ret = types_of(TYPES_BIGINT);
	return true;
}

static void check_parsed(const struct typed_call *c)
{
	const char *text = plan_constant(c->args[0], "STRING"),
		   *format = plan_constant(c->args[1], "STRING");
	if (text && format &&
	    !types_parse_mysql_time(str_of(text), str_of(format), &(int64_t){ 0 }))
		bind_typed_warn_value(c->t, text, types_of(TYPES_DATETIME));
}

static int stop_at_unknown(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(ast_is(node, "COLUMN_REF") || ast_is(node, "SUBQUERY"));
}

bool bind_time_field_is_double(json_t *field)
{
	while (ast_is(field, "CAST"))
		field = json_object_get(field, "child");
	const struct str name = str_of(plan_constant(field, "STRING"));
	return str_caseeqs(name, "epoch") || str_caseeqs(name, "julian") ||
	       str_caseeqs(name, "jd") || plan_constant(field, "NULL_LITERAL") ||
	       ast_walk(field, stop_at_unknown, NULL, NULL) < 0;
}

bool bind_time_call(const struct typed_call *c, const char *name, struct types_type *ret)
{
	if (bind_is_one_of(name, "greatest least"))
		return extreme_with_literals(c, ret);
	if (strcmp(name, "roost_units") == 0)
		return difference_of_texts(c, ret);
	if (strcmp(name, "roost_str_to_date") == 0)
		check_parsed(c);
	const size_t at = strcmp(name, "date_part") == 0;
	if (c->n != at + 1)
		return false;
	const char *unit = at ? plan_constant(c->args[0], "STRING") : name;
	if (at && unit && !bind_time_field_is_double(c->args[0]) && ast_is(c->args[at], "CAST") &&
	    plan_constant(json_object_get(c->args[at], "child"), "NULL_LITERAL")) {
		/* DuckDB's field of CAST(NULL AS DATE) is a DOUBLE. */
		plan_become(c->e, ast_new_cast(ast_new_null(), "BIGINT"));
		*ret = types_of(TYPES_BIGINT);
		return true;
	}
	if (field_of_time(unit))
		return take_field(c, at, unit, ret);
	if (at && unit && c->types[at].kind == TYPES_TIME &&
	    !bind_time_field_is_double(c->args[0])) {
		convert(c, at, TYPES_DATETIME);
		plan_cast(c->e, "BIGINT"); /* as above, for a NULL */
		*ret = types_of(TYPES_BIGINT);
		return true;
	}
	const bool counts =
		c->types[0].kind == TYPES_TIME && strcmp(name, "roost_time_to_sec") == 0;
	const char *macro = counts ? "(t) -> t // 1000000" : NULL;
	if (strcmp(name, "roost_clock") == 0)
		macro = cast_to_time(c);
	if (strcmp(name, "roost_seconds_time") == 0)
		macro = "(n) -> n * 1000000";
	if (!macro)
		return false;
	plan_become(c->e, sql_macro(macro, json_pack("[O]", c->args[at])));
	*ret = types_of(counts ? TYPES_BIGINT : TYPES_TIME);
	return true;
}

/* A lambda is already bound to the type of the items. */
static bool has_lambda(const struct typed_call *c)
{
	return c->n > 1 && ast_is(c->args[1], "LAMBDA");
}

void bind_time_arguments_as_text(const struct typed_call *c)
{
	for (size_t i = 0; i < c->n; i++) {
		if (!types_has_time(c->types[i]) || has_lambda(c))
			continue;
		const struct types_type text = bind_time_as_text(c->t, c->args[i], c->types[i]);
		c->types[i] = text.nested ? text : types_of(TYPES_VARCHAR);
	}
}

/* lag() and lead() of a TIME return a string unless their default is a time too. */
static void match_default(const struct typed_call *c)
{
	if (c->types[0].kind == TYPES_TIME && is_time_literal(c->args[2]))
		convert(c, 2, TYPES_TIME);
	else if (!types_equal(c->types[0], c->types[2]) && c->types[2].kind != TYPES_NULL)
		bind_time_arguments_as_text(c);
}

static bool is_generic(struct plan_parameter p)
{
	return p.generic == PLAN_TYPE_ANY || p.generic == PLAN_TYPE_COMMON ||
	       p.generic == PLAN_TYPE_ARRAY || p.generic == PLAN_TYPE_FIRST ||
	       p.generic == PLAN_TYPE_ELEMENT;
}

/* The type in which a parameter takes a TIME; UNKNOWN for a generic one. */
static enum types_kind taken_as(struct plan_parameter p)
{
	switch (p.generic) {
	case PLAN_TYPE_NUMBER:
		return TYPES_DOUBLE;
	case PLAN_TYPE_ANY_INT:
		return TYPES_BIGINT;
	case PLAN_TYPE_ANY_DATE:
		return TYPES_DATETIME;
	default:
		return p.generic == PLAN_TYPE_FIXED ? p.type.kind : TYPES_UNKNOWN;
	}
}

void bind_time_arguments(const struct typed_call *c, const char *name)
{
	bool any = false;
	for (size_t i = 0; i < c->n; i++)
		any |= types_has_time(c->types[i]);
	/* Operators convert both operands together. */
	if (!any ||
	    (c->n == 2 && (bind_is_one_of(name, "+ - & | << >> xor") ||
	                   (strcmp(name, "||") == 0 && c->types[0].nested && c->types[1].nested))))
		return;
	if (c->n == 3 && bind_is_one_of(name, "lag lead"))
		match_default(c);
	if (c->types[0].kind == TYPES_TIME && strcmp(name, "nullif") == 0)
		convert(c, 1, TYPES_TIME);
	const struct plan_function *f = plan_function_called(name);
	const struct plan_defined *d = plan_defined(f);
	for (size_t i = 0; i < c->n; i++) {
		const enum types_kind to = taken_as(plan_parameter(f, i));
		if (c->types[i].kind == TYPES_TIME && to != TYPES_UNKNOWN)
			convert(c, i, to);
	}
	if (d && !is_generic(d->result))
		bind_time_arguments_as_text(c);
}

void bind_time_subscript(struct typed *t, struct types_type of, json_t *key, struct types_type type)
{
	_cleanup_types_parts_ struct types_parts p =
		types_split(types_has_time(of) && of.nested ? of.nested : "", NULL);
	if (p.shape == TYPES_MAP && types_kind_of(p.of.v[0].type) == TYPES_TIME)
		plan_convert(key, type, types_of(TYPES_TIME));
	else
		(void)bind_time_as_text(t, key, type);
}

/* == comparisons with strings ================================================================================ */
void bind_time_order_with_strings(json_t *const *items, const struct types_type *types, size_t n)
{
	static const char difference[] =
		"(a, b) -> coalesce(roost_duration_micros(b) - roost_duration_micros(a), "
		"CAST(b > a AS INTEGER) - CAST(b < a AS INTEGER))";
	for (size_t i = 0; i < n; i++)
		plan_convert_exactly(items[i], types[i], types_of(TYPES_VARCHAR));
	for (size_t i = 1; i < n; i++)
		plan_become(items[i],
		            sql_macro(difference, json_pack("[o,o]", json_deep_copy(items[0]),
		                                            json_copy(items[i]))));
	plan_become(items[0], ast_new_int(0));
}

/* Text that orders times by their length. Other strings, and times from 0 to 99 hours, keep their text. */
static void order_text(json_t *e, struct types_type type)
{
#define TIME "roost_duration(s)"
#define DIGITS                                                                              \
	"CAST(CAST(replace(" TIME ", ':', '') AS DECIMAL(30, 6)) + 2000000000000000000 AS " \
	"VARCHAR)"
	plan_convert(e, type, types_of(TYPES_VARCHAR));
	plan_become(e, sql_macro("(s) -> CASE WHEN starts_with(" TIME ", '-') THEN '-' || " DIGITS
	                         " WHEN strpos(" TIME ", ':') > 3 THEN '99~' || " DIGITS
	                         " ELSE coalesce(" TIME ", s) END",
	                         json_pack("[o]", ast_alias(json_copy(e), ""))));
}

bool bind_time_order_subquery_with_strings(struct typed *t, json_t *left, struct types_type type,
                                           json_t *node, const struct typed_row *row)
{
	if (!(type.kind == TYPES_TIME && row->v->kind == TYPES_VARCHAR) &&
	    !(type.kind == TYPES_VARCHAR && row->v->kind == TYPES_TIME))
		return false;
	order_text(json_array_get(bind_typed_outputs(t, node, 1), 0), *row->v);
	order_text(left, type);
	return true;
}
