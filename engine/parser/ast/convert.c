#include "engine/parser/ast/convert.h"

#include <stdio.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/convert_decimal256.h"
#include "engine/parser/ast/exact.h"
#include "engine/parser/ast/convert_sketch.h"
#include "engine/parser/ast/json_call.h"
#include "engine/parser/ast/real_cast.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { TYPE_NAME = 32 };

void plan_cast(json_t *e, const char *type)
{
	plan_become(e, ast_new_cast(ast_alias(json_copy(e), ""), type));
}

const char *plan_constant(const json_t *e, const char *kind)
{
	const json_t *literal = json_object_get(e, "literal");
	bool is = ast_is(e, "CONSTANT") && strcmp(ast_str(literal, "kind"), kind) == 0;
	return is ? ast_str(literal, "text") : NULL;
}

void plan_become(json_t *e, json_t *fresh)
{
	json_t *alias = json_incref(json_object_get(e, "alias"));
	json_object_clear(e);
	json_object_update(e, fresh);
	if (alias)
		json_object_set_new(e, "alias", alias);
	json_decref(fresh);
}

/* What e was, to stand inside of what it becomes. */
static json_t *inner(json_t *e)
{
	return ast_alias(json_copy(e), "");
}

static json_t *cast_to(json_t *e, struct types_type to, bool try)
{
	char name[TYPE_NAME];
	types_print(to, name, sizeof(name));
	return (try ? ast_new_try_cast : ast_new_cast)(e, name);
}

/* A constant text as a constant of another type; NULL: it must be converted where the query runs. */
static json_t *constant_of_text(const char *text, struct types_type to)
{
	char shown[TYPES_TIME_TEXT];
	__int128 whole;
	int64_t micros;
	if (types_is_integer(to) && types_integer_of(str_of(text), &whole) && whole >= INT64_MIN &&
	    whole <= INT64_MAX) {
		json_t *number = ast_new_int((int64_t)whole);
		if (types_number(plan_constant(number, "INTEGER")).kind <= to.kind)
			return number;
		json_decref(number);
	}
	if (!types_is_time(to) || !types_time_of(str_of(text), &micros))
		return NULL;
	types_time_text(micros, to.kind == TYPES_DATE, shown);
	return cast_to(ast_new_string(shown), to, false);
}

static json_t *constant(const json_t *e, struct types_type to)
{
	const char *text = plan_constant(e, "STRING");
	const char *number = plan_constant(e, "INTEGER");
	if (text)
		return constant_of_text(text, to);
	if (!number)
		number = plan_constant(e, "NUMERIC");
	if (number && to.kind == TYPES_DECIMAL &&
	    strlen(number) > TYPES_DECIMAL_MAX) /* not through DOUBLE */
		return cast_to(ast_new_string(number), to, true);
	/* As its value prints, not as it was written: -0.0 is 0.0, and .5 is 0.5. */
	struct types_big value;
	char digits[TYPES_BIG_TEXT];
	if (!number || to.kind != TYPES_VARCHAR || strpbrk(number, "eE") ||
	    !types_big_parse(str_of(number), &value) || value.scale > TYPES_BIG_SCALE)
		return NULL;
	return ast_new_string(types_big_text(&value, digits).p);
}

/* A day or a moment as the number of its digits. */
static json_t *number_of_time(json_t *e, struct types_type from, struct types_type to)
{
	const char *format = from.kind == TYPES_DATE ? "%Y%m%d" : "%Y%m%d%H%M%S";
	json_t *text = ast_new_function("strftime", json_pack("[o,o]", e, ast_new_string(format)));
	return cast_to(cast_to(text, types_of(TYPES_BIGINT), false), to, true);
}

static json_t *text_of(json_t *e, struct types_type from)
{
	static const char *const names[TYPES_N] = { [TYPES_FLOAT] = "roost_float_text",
		                                    [TYPES_DOUBLE] = "roost_double_text",
		                                    [TYPES_DATETIME] = "roost_time_text" };
	return ast_new_call1(names[from.kind], e);
}

/* DuckDB writes a DECIMAL without integer digits as .5 */
static bool lacks_zero(struct types_type from, struct types_type to)
{
	return to.kind == TYPES_VARCHAR && from.kind == TYPES_DECIMAL &&
	       from.precision == from.scale;
}

/* Marks the casts that a kernel replaces. */
static json_t *tried_cast(json_t *e, struct types_type from, struct types_type to)
{
	json_t *cast = cast_to(e, to, true);
	const bool drops_places = from.kind == TYPES_DECIMAL && to.kind == TYPES_DECIMAL &&
	                          from.precision > 18 && from.scale > to.scale;
	if (drops_places || ast_is_long_real_cast(from, to))
		json_object_set_new(cast, drops_places ? PLAN_DROPS_PLACES : AST_LONG_REAL_CAST,
		                    json_pack("[i,i]", to.precision, to.scale));
	return cast;
}

static json_t *converted(json_t *e, struct types_type from, struct types_type to)
{
	const struct types_type whole = types_of(TYPES_BIGINT);
	json_t *fresh = e;
	/* DuckDB's own casts between these write and read \x escapes. */
	if (from.kind == TYPES_VARCHAR && to.kind == TYPES_VARBINARY)
		return ast_new_call1("encode", e);
	if (from.kind == TYPES_VARBINARY && to.kind == TYPES_VARCHAR)
		return ast_new_call1("roost_bytes_text", e);
	/* DuckDB reads 1_0 as 10. */
	const char *text = plan_constant(e, "STRING");
	if (from.kind == TYPES_VARCHAR && to.kind == TYPES_DECIMAL && (!text || strchr(text, '_')))
		e = ast_new_function("replace", json_pack("[o,o,o]", e, ast_new_string("_"),
		                                          ast_new_string("?")));
	if (lacks_zero(from, to) && from.scale == TYPES_DECIMAL_MAX)
		return ast_new_function("regexp_replace",
		                        json_pack("[o,o,o]", cast_to(e, to, false),
		                                  ast_new_string("^(-?)[.]"),
		                                  ast_new_string("\\10.")));
	if (lacks_zero(from, to))
		return cast_to(cast_to(e, types_decimal(from.precision + 1, from.scale), false), to,
		               false);
	switch (types_cast(from, to)) {
	case TYPES_WIDER:
		return cast_to(e, to, false);
	case TYPES_TRY:
		return tried_cast(e, from, to);
	case TYPES_CUT:
		if (to.kind == TYPES_LARGEINT && from.kind != TYPES_DECIMAL)
			return cast_to(ast_new_call1("roost_large", e), to, false);
		return cast_to(ast_new_call1("trunc", e), to, true);
	case TYPES_BOOL_TEXT:
		return cast_to(cast_to(e, types_of(TYPES_TINYINT), false), to, false);
	case TYPES_TEXT_INTEGER:
		return cast_to(ast_new_call1("roost_whole", e), to, true);
	case TYPES_TEXT_REAL:
		fresh = ast_new_call1("roost_real", e);
		return to.kind == TYPES_DOUBLE ? fresh : cast_to(fresh, to, true);
	case TYPES_TEXT_BOOL:
		return ast_new_call1("roost_boolean", e);
	case TYPES_TEXT_TIME:
		fresh = ast_new_call1("roost_time", e);
		return to.kind == TYPES_DATE ? cast_to(fresh, to, false) : fresh;
	case TYPES_NUMBER_TIME:
		if (from.kind >= TYPES_FLOAT)
			e = ast_new_call1("trunc", e);
		fresh = ast_new_call1("roost_number_time",
		                      from.kind == TYPES_BIGINT ? e : cast_to(e, whole, true));
		return to.kind == TYPES_DATE ? cast_to(fresh, to, false) : fresh;
	case TYPES_TIME_NUMBER:
		return number_of_time(e, from, to);
	case TYPES_TO_TEXT:
		return text_of(e, from);
	default:
		return e;
	}
}

/* Whether DuckDB sees no difference between the two, or none that it does not see to itself. */
static bool is_nothing(const json_t *e, struct types_type from, struct types_type to)
{
	enum types_way way = types_cast(from, to);
	if (from.kind == TYPES_UNKNOWN || from.kind == TYPES_NULL || to.kind == TYPES_UNKNOWN ||
	    way == TYPES_AS_IT_IS || way == TYPES_NEVER)
		return true;
	bool numbers = types_is_numeric(from) && types_is_numeric(to);
	return numbers && way == TYPES_WIDER && ast_is(e, "CONSTANT");
}

/* JSON becomes another type through what it holds: a string has no quotes, true is 1 (cast_expr.cpp). */
static void open_json(json_t *e, struct types_type from, struct types_type to)
{
	if (from.kind != TYPES_JSON || to.kind == TYPES_JSON || to.kind == TYPES_UNKNOWN)
		return;
	json_t *held = types_is_integer(to) ? ast_new_call1("roost_json_whole", inner(e))
	               : types_is_numeric(to)
	                       ? ast_new_call1("roost_json_number", inner(e))
	                       : ast_new_call2("roost_json_string", inner(e), ast_new_string("$"));
	plan_become(e, held);
}

/* A string as a TIME. */
static json_t *time_of_text(json_t *e)
{
	_cleanup_json_ json_t *given = e;
	const char *text = plan_constant(e, "STRING");
	int64_t micros = 0;
	if (!text)
		return ast_new_call1("roost_duration_micros", TAKE_PTR(given));
	return ast_new_cast(types_duration_of(str_of(text), &micros) ? ast_new_int(micros)
	                                                             : ast_new_null(),
	                    "BIGINT");
}

/* The first step from a TIME to another type; returns the type of its result, whose text *ret_nested then owns.
 * As a DATETIME it counts from the start of today, and as a number 01:02:03 is 10203. */
static struct types_type open_time(json_t *e, struct types_type from, struct types_type to,
                                   char **ret_nested)
{
	if (from.nested && !to.nested && types_has_time(from)) {
		*ret_nested = types_without_time(from.nested);
		plan_convert_nested(e, from, *ret_nested);
		return types_parse(*ret_nested);
	}
	if (from.kind == TYPES_TIME_STRING && types_is_time(to)) {
		plan_become(e, time_of_text(inner(e)));
		from = types_of(TYPES_TIME);
	}
	if (from.kind == TYPES_TIME && types_is_time(to)) {
		json_t *micros =
			ast_new_operator("+", ast_new_function(PLAN_TODAY, json_array()), inner(e));
		plan_become(e,
		            ast_new_call1("roost_moment", ast_new_call1("make_timestamp", micros)));
		return types_of(TYPES_DATETIME);
	}
	if (from.kind == TYPES_TIME && to.kind != TYPES_TIME) {
		plan_become(e, ast_new_call1("roost_duration_text", inner(e)));
		from = types_of(TYPES_TIME_STRING);
	}
	if (from.kind == TYPES_TIME_STRING && (types_is_numeric(to) || types_is_decimal(to)))
		plan_become(e, ast_new_function("replace",
		                                json_pack("[o,o,o]", inner(e), ast_new_string(":"),
		                                          ast_new_string(""))));
	return from;
}

void plan_convert(json_t *e, struct types_type from, struct types_type to)
{
	autofree char *nested = NULL;
	from = open_time(e, from, to, &nested);
	if (to.kind == TYPES_TIME && from.kind != TYPES_TIME && from.kind != TYPES_NULL) {
		plan_convert_exactly(e, types_stored(from), types_of(TYPES_VARCHAR));
		plan_become(e, time_of_text(inner(e)));
		return;
	}
	if (types_sketch(to)) {
		plan_sketch_from(e, from, types_sketch(to));
		return;
	}
	from = plan_sketch_to_array(e, from);
	if (plan_decimal256_convert(e, from, to, false))
		return;
	if (to.nested)
		plan_convert_nested(e, from, to.nested);
	open_json(e, from, to);
	if (to.kind == TYPES_JSON && from.kind != TYPES_JSON &&
	    (from.nested || from.kind > TYPES_NULL)) {
		plan_become(e, types_is_text(from) ? ast_new_call1("roost_json", inner(e))
		                                   : plan_json_of(inner(e), from));
		return;
	}
	if (!is_nothing(e, types_stored(from), types_stored(to))) {
		json_t *fresh = constant(e, types_stored(to));
		plan_become(e, fresh ? fresh
		                     : converted(inner(e), types_stored(from), types_stored(to)));
	}
}

void plan_convert_cast(json_t *cast, struct types_type from, struct types_type to)
{
	json_t *child = json_object_get(cast, "child");
	autofree char *nested = NULL;
	from = open_time(child, from, to, &nested);
	if (types_sketch(to)) {
		plan_sketch_from(child, from, types_sketch(to));
		return;
	}
	from = plan_sketch_to_array(child, from);
	enum types_way way = types_cast(from, to);
	if (plan_decimal256_convert(child, from, to, true)) {
		plan_become(cast, json_incref(child));
		return;
	}
	if (to.nested || (to.kind == TYPES_JSON && from.nested))
		plan_convert(child, from, to);
	else if (from.nested && to.kind == TYPES_VARCHAR)
		plan_prepare_text(child, from, false);
	open_json(child, from, to);
	from = types_stored(from);
	to = types_stored(to);
	if (from.kind == TYPES_UNKNOWN || to.kind == TYPES_UNKNOWN) {
		json_object_set_new(cast, "try_cast", json_true());
		return;
	}
	if (way == TYPES_AS_IT_IS || way == TYPES_NEVER ||
	    (way == TYPES_WIDER && !lacks_zero(from, to) &&
	     !(from.kind == TYPES_VARCHAR && to.kind == TYPES_VARBINARY)))
		return;
	json_t *fresh = constant(child, to);
	/* The type that was asked for, whatever the constant would be taken for. */
	if (fresh && types_is_integer(to))
		fresh = cast_to(fresh, to, false);
	plan_become(cast, fresh ? fresh : converted(json_incref(child), from, to));
}

void plan_convert_exactly(json_t *e, struct types_type from, struct types_type to)
{
	char name[TYPE_NAME];
	if (types_equal(from, to))
		return;
	types_print(to, name, sizeof(name));
	plan_cast(e, to.nested ? to.nested : name);
	plan_convert_cast(e, from, to);
}
