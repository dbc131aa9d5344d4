#include "engine/planner/bind/instant_operand.h"

#include "engine/common/sqlerr.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/java_time.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/parameter.h"
#include "engine/parser/ast/untyped.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/query/copies.h"
#include "engine/planner/query/correlated.h"
#include "lib/data/json.h"
#include "lib/data/zone.h"

static const int64_t second_us = 1000000;
enum { CAST_ZONE = 3 }; /* The position of the zone in trino_for(). */

const char *bind_callee(const json_t *call)
{
	return ast_is(call, "CALL") ? ast_call_name(call) : ast_str(call, "function_name");
}

static struct str text_of(const json_t *e)
{
	return str_of(plan_constant(e, "STRING"));
}

static json_t *without_casts(json_t *e)
{
	while (ast_is(e, "CAST"))
		e = json_object_get(e, "child");
	return e;
}

/* == constants =============================================================================================== */
static bool repeats(const struct data_zone *zone, int64_t local_us)
{
	enum { SHIFT_MAX = 3 * 3600 };
	const int64_t local = local_us / second_us, first = data_zone_to_utc(zone, local),
		      second = local - data_zone_offset(zone, first + SHIFT_MAX);
	return second > first && second + data_zone_offset(zone, second) == local;
}

bool bind_instant_is_repeated(const struct instants *in, json_t *e)
{
	json_t *literal = without_casts(e);
	struct data_zone zone;
	int64_t micros = 0;
	if (bind_instant_of(in, e).kind != INSTANT_LOCAL ||
	    !types_time_of(text_of(literal), &micros) || !data_zone_find(str_of(in->zone), &zone) ||
	    !zone.history)
		return false;
	/* A cached plan must not serve another value. */
	(void)json_object_del(literal, AST_CANDIDATE);
	return repeats(&zone, micros);
}

static bool has_offset(const json_t *e, struct types_timestamp *ret)
{
	return text_of(e).len && types_fit_instant(text_of(e), ret) != TYPES_INVALID && ret->zoned;
}

static bool has_unknown_zone(const json_t *e)
{
	return text_of(e).len && types_has_unknown_zone(text_of(e));
}

bool bind_literal_has_offset(const json_t *e)
{
	return has_offset(e, &(struct types_timestamp){ 0 });
}

bool bind_literal_has_zone(const json_t *e)
{
	return bind_literal_has_offset(e) || has_unknown_zone(e);
}

bool bind_literal_is_local_time(const json_t *e)
{
	return text_of(e).len && types_time_of(text_of(e), &(int64_t){ 0 }) &&
	       !bind_literal_has_zone(e);
}

/* Returns the seconds since 1970 that e shows as a time of the session's named zone, or NULL. */
static json_t *unix_time_of(const struct instants *in, const json_t *e)
{
	return bind_is_one_of(bind_callee(e), "from_unixtime to_datetime") &&
	                       ast_arg_count(e) == 2 && !in->east &&
	                       str_caseeqs(text_of(ast_argument(e, 0)), in->zone)
	               ? ast_argument(e, 1)
	               : NULL;
}

/* Returns the call in Trino's translation of from_iso8601_timestamp() or parse_datetime() that gives a time of the session's named
 * zone, or NULL. */
static json_t *parser_of(const struct instants *in, json_t *e, size_t *ret_zone)
{
	if (bind_is_one_of(bind_callee(e), "trino_if") &&
	    str_eqs(text_of(ast_argument(e, 1)), "fails"))
		e = ast_argument(e, 3);
	*ret_zone = bind_is_one_of(bind_callee(e), "roost_trino_iso_timestamp") ? 1 : 2;
	return bind_is_one_of(bind_callee(e),
	                      "roost_trino_iso_timestamp roost_trino_parse_datetime") &&
	                       !in->east &&
	                       str_caseeqs(text_of(ast_argument(e, *ret_zone)), in->zone)
	               ? e
	               : NULL;
}

/* Returns the call in Trino's translation of CAST(… AS timestamp with time zone) that has the session's named zone, or NULL. */
static json_t *zoned_cast_of(const struct instants *in, const json_t *e)
{
	json_t *call = json_object_get(e, "child");
	if (data_is(call, "function_name", "trino_rounded"))
		call = ast_argument(call, 0);
	return ast_is(e, "CAST") && data_is(call, "function_name", "trino_for") && !in->east &&
	                       str_caseeqs(text_of(ast_argument(call, CAST_ZONE)), in->zone)
	               ? call
	               : NULL;
}

static bool utc_of_parsed_literal(const struct instants *in, json_t *e, int64_t *ret)
{
	size_t zone = 0;
	const json_t *parser = parser_of(in, e, &zone);
	const struct str text = text_of(ast_argument(parser, 0));
	struct types_java_time time = { 0 };
	int64_t unit = 1;
	const bool parsed =
		zone == 1 ? ast_int(ast_argument(parser, 2), &unit) && unit > 0 &&
				    types_java_parse_iso(text, true, &time)
			  : types_java_parse_joda(text, text_of(ast_argument(parser, 1)), &time);
	if (!parser || !parsed || !time.has_zone)
		return false;
	*ret = time.local - (time.local % unit + unit) % unit;
	return data_zone_convert(&time.zone, &(struct data_zone){ 0 }, ret);
}

static json_t *parsed_in(const struct instants *in, const json_t *e, const char *zone)
{
	json_t *copy = ast_alias(json_deep_copy(e), "");
	size_t at = 0;
	const json_t *parser = parser_of(in, copy, &at);
	plan_become(parser ? ast_argument(parser, at)
	                   : ast_argument(zoned_cast_of(in, copy), CAST_ZONE),
	            ast_new_string(zone));
	return copy;
}

/* A text without a zone is a local time. It gives the same result in whatever zone it is parsed. */
static json_t *utc_of_parsed(const struct instants *in, const json_t *e)
{
	json_t *is_local = ast_new_compare("COMPARE_EQUAL", parsed_in(in, e, "UTC"),
	                                   parsed_in(in, e, "+01:00"));
	return ast_new_case(is_local, plan_shift_zone(parsed_in(in, e, "UTC"), in->zone, "UTC"),
	                    parsed_in(in, e, "UTC"));
}

/* The cast of an instant only rounds it. */
static json_t *utc_of_cast_instant(struct instants in, const json_t *e)
{
	json_t *copy = ast_alias(json_deep_copy(e), "");
	bind_instant_argument_to_utc(&in, zoned_cast_of(&in, copy), 0);
	return copy;
}

static bool converts_to_session(const struct instants *in, const json_t *e)
{
	return bind_is_one_of(bind_callee(e), "roost_convert_tz") && !in->east &&
	       str_caseeqs(text_of(ast_argument(e, 2)), in->zone);
}

bool bind_instant_is_converted(const struct instants *in, const json_t *e)
{
	return unix_time_of(in, e) || converts_to_session(in, e) || zoned_cast_of(in, e) ||
	       parser_of(in, (json_t *)(uintptr_t)e, &(size_t){ 0 });
}

json_t *bind_instant_utc_of_converted(const struct instants *in, const json_t *e)
{
	const json_t *cast = zoned_cast_of(in, e);
	if (cast && bind_is_instant(bind_instant_of(in, ast_argument(cast, 0))))
		return utc_of_cast_instant(*in, e);
	if (!unix_time_of(in, e) && !converts_to_session(in, e))
		return utc_of_parsed(in, e);
	json_t *call = ast_alias(json_deep_copy(e), "");
	plan_become(ast_argument(call, unix_time_of(in, e) ? 0 : 2), ast_new_string("UTC"));
	return ast_new_cast(call, "TIMESTAMP");
}

/* Reads a string such as '2026-01-31T23:00:00Z', from_unixtime() of a literal, or convert_tz() of a literal to the session's zone, as
 * in Trino's translation. */
static bool utc_of_constant(const struct instants *in, const json_t *e, int64_t *ret)
{
	struct types_timestamp written;
	struct data_zone from;
	if (has_offset(e, &written)) {
		*ret = written.micros - written.offset * second_us;
		return true;
	}
	if (unix_time_of(in, e))
		return ast_int(unix_time_of(in, e), ret) && *ret >= 0 &&
		       !__builtin_mul_overflow(*ret, second_us, ret);
	return converts_to_session(in, e) && data_zone_find(text_of(ast_argument(e, 1)), &from) &&
	       types_time_of(text_of(without_casts(ast_argument(e, 0))), ret) &&
	       data_zone_convert(&from, &(struct data_zone){ 0 }, ret);
}

static json_t *new_time(int64_t micros)
{
	char text[TYPES_TIME_TEXT];
	types_time_text(micros, false, text);
	return ast_new_cast(ast_new_string(text), "TIMESTAMP");
}

/* Returns whether e casts a literal whose own zone puts it in an hour that the session's zone repeats. */
static bool is_repeated_cast(const struct instants *in, const json_t *e)
{
	const json_t *call = zoned_cast_of(in, e);
	struct types_java_time time = { 0 };
	struct data_zone zone;
	return call && types_java_parse_sql(text_of(ast_argument(call, 0)), true, &time) &&
	       time.has_zone && data_zone_find(str_of(in->zone), &zone) &&
	       data_zone_convert(&time.zone, &zone, &time.local) && repeats(&zone, time.local);
}

void bind_instant_convert_constant(const struct instants *in, json_t *e)
{
	static const int64_t first_us = -62135596800LL * 1000000,
			     last_us = 253402214400LL * 1000000;
	struct data_zone zone;
	int64_t utc = 0;
	if (has_unknown_zone(e)) {
		(void)err_set(in->err, SQL_ERR(1525),
		              "Incorrect datetime value: '%s'; write its zone as an offset or a "
		              "region's name",
		              text_of(e).p);
		return;
	}
	/* A computed constant stays a local time, because a comparison in UTC would not prune. */
	if (((unix_time_of(in, e) || parser_of(in, e, &(size_t){ 0 })) && plan_has_column(e)) ||
	    is_repeated_cast(in, e)) {
		plan_become(e, bind_instant_from_utc(in, bind_instant_utc_of_converted(in, e)));
		return;
	}
	/* The first and the last day of DATETIME stand for "always", and must stay in its range. */
	if (!(utc_of_constant(in, e, &utc) || utc_of_parsed_literal(in, e, &utc)) ||
	    utc <= first_us || utc >= last_us || !data_zone_find(str_of(in->zone), &zone))
		return;
	const int64_t local =
		utc + (in->east + data_zone_offset(&zone, utc / second_us)) * second_us;
	plan_become(e, repeats(&zone, local) ? bind_instant_from_utc(in, new_time(utc))
	                                     : new_time(local));
}

void bind_instant_convert_constants(const struct instants *in, const json_t *operands)
{
	bool has_instant = false;
	DATA_EACH(operand, operands)
		has_instant = has_instant || bind_is_instant(bind_instant_of(in, operand));
	DATA_EACH(operand, has_instant ? operands : NULL)
		bind_instant_convert_constant(in, operand);
}

void bind_instant_convert_untyped(const struct instants *in, const json_t *operands)
{
	_cleanup_json_ json_t *chosen = json_array();
	bool are_times = true;
	DATA_EACH(operand, operands) {
		const struct instant_value v = bind_instant_of(in, operand);
		are_times &= v.kind == INSTANT_LOCAL || bind_is_instant(v) ||
		             bind_literal_has_offset(operand);
	}
	DATA_EACH(operand, operands)
		if (json_object_get(operand, AST_UNTYPED) ||
		    (are_times && bind_literal_has_offset(operand)) ||
		    bind_is_instant(bind_instant_of(in, operand)))
			json_array_append(chosen, operand);
	bind_instant_convert_constants(in, chosen);
}

/* == calls =================================================================================================== */
void bind_set_argument(json_t *call, size_t i, json_t *value)
{
	json_object_set_new(json_array_get(json_object_get(call, "arguments"), i), "expression",
	                    value);
}

void bind_instant_argument_to_utc(struct instants *in, json_t *call, size_t i)
{
	bind_set_argument(call, i, bind_instant_utc(in, ast_argument(call, i)));
}

void bind_instant_localize(const struct instants *in, json_t *e)
{
	plan_become(e, bind_instant_from_utc(in, ast_alias(json_copy(e), "")));
}

void bind_instant_localize_elements(const struct instants *in, json_t *e)
{
	json_t *local =
		ast_new_lambda("__utc", bind_instant_from_utc(in, ast_new_parameter("__utc")));
	plan_become(e, ast_new_call2("list_transform", ast_alias(json_copy(e), ""), local));
}

bool bind_instant_end_of_slice(struct instants *in, json_t *call)
{
	if (!data_is(call, "function_name", "roost_slice") ||
	    !str_eqs(text_of(ast_argument(call, 3)), "ceil"))
		return false;
	_cleanup_json_ json_t *start = json_deep_copy(call);
	bind_set_argument(start, 3, ast_new_string("floor"));
	if (!bind_is_instant(bind_instant_of(in, start)))
		return false;
	autofree char *constructor = xasprintf("to_%s", text_of(ast_argument(call, 2)).p);
	json_t *length = ast_new_call1(constructor, ast_arg(call, 1));
	plan_become(call, bind_instant_from_utc(
				  in, ast_new_operator("+", bind_instant_utc(in, start), length)));
	return true;
}

/* Trino's date_add() multiplies the interval concat('1 ', unit).
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
bool bind_instant_is_fixed_interval(const json_t *e)
{
	const char *name = bind_callee(e);
	const json_t *first = ast_argument(e, 0), *second = ast_argument(e, 1);
	if (bind_is_one_of(name, "trino_interval") && bind_is_one_of(bind_callee(first), "concat"))
		return bind_is_fixed_unit(text_of(ast_argument(first, 1)));
	if (bind_is_one_of(name, "* / multiply duck_multiply trino_interval"))
		return bind_instant_is_fixed_interval(first) ||
		       (second && bind_instant_is_fixed_interval(second));
	const struct str called = str_of(name);
	const char *prefix = str_starts(called, "duck_") ? "duck_to_" : "to_";
	return str_starts(called, prefix) &&
	       bind_is_fixed_unit(
		       (struct str){ called.p + strlen(prefix), called.len - strlen(prefix) });
}

void bind_instant_subtract(struct instants *in, json_t *call)
{
	const size_t n = ast_arg_count(call);
	json_t *a = ast_argument(call, n - 2), *b = ast_argument(call, n - 1);
	const bool is_first = bind_is_instant(bind_instant_of(in, a));
	json_t *other = is_first ? b : a;
	if (!is_first && !bind_is_instant(bind_instant_of(in, b)))
		return;
	if (bind_literal_has_offset(other))
		bind_instant_convert_constant(in, other);
	else if (!bind_is_instant(bind_instant_of(in, other)))
		return;
	if (bind_instant_of(in, other).kind == INSTANT_NEVER)
		return;
	bind_instant_argument_to_utc(in, call, n - 2);
	bind_instant_argument_to_utc(in, call, n - 1);
}

bool bind_instant_is_epoch(const json_t *call)
{
	return bind_is_one_of(bind_callee(call), "epoch standard_epoch") ||
	       (bind_is_one_of(bind_callee(call), "date_part") &&
	        str_caseeqs(text_of(without_casts(ast_argument(call, 0))), "epoch"));
}

static int stop_at_offset(void *east, json_t *node, struct err *err)
{
	(void)err;
	return -(bind_literal_has_zone(node) || (*(int *)east && bind_instant_is_epoch(node)));
}

bool bind_instant_needs_offset(json_t *tree, int east)
{
	return ast_walk(tree, stop_at_offset, &east, NULL) < 0;
}
