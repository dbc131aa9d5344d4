/* Functions of the clock and of the session's time zone, and those whose arguments are words: TIMESTAMPDIFF(MONTH, …). */
#include <stdlib.h>
#include <string.h>

#include "engine/parser/translate/macro.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/translate/allow.h"
#include "engine/parser/dialect/zone.h"
#include "engine/common/sqlerr.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

static const char *text_of(const json_t *e)
{
	const json_t *literal = json_object_get(e, "literal");
	return strcmp(ast_str(literal, "kind"), "STRING") == 0 ? ast_str(literal, "text") : NULL;
}

void sql_note_moment(const struct sql_allow_context *cx)
{
	if (cx->momentary)
		*cx->momentary = true;
}

/* == zones =================================================================================================== */
static void note_zone(const struct sql_allow_context *cx)
{
	if (cx->zoned)
		*cx->zoned = true;
	else
		sql_note_moment(cx);
}

/* Seconds since 1970 as a moment of the session. */
static json_t *local_time(const struct sql_allow_context *cx, json_t *seconds)
{
	int offset;
	if (!sql_zone_offset(cx->zone, &offset))
		return ast_new_call2("timezone", ast_new_string(cx->zone),
		                     ast_new_call1("to_timestamp", seconds));
	if (offset)
		seconds = ast_new_operator("+", seconds, ast_new_int(offset));
	return ast_new_call1("make_timestamp",
	                     ast_new_operator("*", seconds, ast_new_int(1000000)));
}

static json_t *now(const struct sql_allow_context *cx, const char *zone, const char *type)
{
	int offset;
	char text[CLOCK_RFC3339_MAX];
	sql_note_moment(cx);
	if (!sql_zone_offset(zone, &offset)) {
		json_t *local = local_time(cx, ast_new_int(cx->now_ms / 1000));
		return strcmp(type, "TIMESTAMP") == 0 ? local : ast_new_cast(local, type);
	}
	clock_sql(cx->now_ms + 1000LL * offset, text);
	if (strcmp(type, "DATE") == 0)
		text[10] = '\0';
	return ast_new_cast(ast_new_string(text), type);
}

static json_t *unix_timestamp(const struct sql_allow_context *cx, const json_t *call)
{
	int offset;
	(ast_arg_count(call) ? note_zone : sql_note_moment)(cx);
	if (ast_arg_count(call) == 0)
		return ast_new_cast(ast_new_int(cx->now_ms / 1000), "BIGINT");
	json_t *t = ast_arg_count(call) == 2
	                    ? ast_new_call2("roost_parse_time", ast_arg(call, 0), ast_arg(call, 1))
	                    : ast_new_cast(ast_arg(call, 0), "TIMESTAMP");
	bool fixed = sql_zone_offset(cx->zone, &offset);
	if (!fixed)
		t = ast_new_call2("timezone", ast_new_string(cx->zone), t);
	json_t *seconds = ast_new_cast(ast_new_call1("floor", ast_new_call1("epoch", t)), "BIGINT");
	seconds = fixed && offset ? ast_new_operator("-", seconds, ast_new_int(offset)) : seconds;
	return ast_new_call2("roost_at_least", seconds, ast_new_int(0));
}

static json_t *minutes(int seconds)
{
	return ast_new_call1("to_minutes", ast_new_int(seconds / 60));
}

/* The zone that a constant names, malloc'd; NULL: there is none of that name. */
static char *constant_zone(const struct sql_allow_context *cx, const char *name)
{
	char *zone = NULL;
	struct err unused = ERR_INIT;
	return sql_zone_parse(cx->parser, name, &zone, &unused) < 0 ? NULL : zone;
}

/* t leaves the zone e or enters it; NULL: nobody knows it. */
static json_t *shift_zone(const struct sql_allow_context *cx, json_t *t, const json_t *e,
                          bool leave)
{
	int offset;
	autofree char *zone = text_of(e) ? constant_zone(cx, text_of(e)) : NULL;
	if (text_of(e) && !zone) {
		json_decref(t);
		return NULL;
	}
	if (!zone) /* "+08:00" of a column is called GMT+08:00 there */
		return ast_new_call2(
			"timezone",
			ast_new_function("regexp_replace", json_pack("[o,o,o]", json_deep_copy(e),
		                                                     ast_new_string("^([+-])"),
		                                                     ast_new_string("GMT\\1"))),
			t);
	if (!sql_zone_offset(zone, &offset))
		return ast_new_call2("timezone", ast_new_string(zone), t);
	if (leave)
		return ast_new_call2("timezone", ast_new_string("UTC"),
		                     ast_new_operator("-", t, minutes(offset)));
	return ast_new_operator("+", ast_new_call2("timezone", ast_new_string("UTC"), t),
	                        minutes(offset));
}

/* NULL before 1970 and after 9999, and in a zone that nobody knows. */
static json_t *from_unixtime(const struct sql_allow_context *cx, bool milliseconds,
                             const json_t *call)
{
	note_zone(cx);
	json_t *seconds = sql_macro(milliseconds ? "(x) -> roost_natural(CAST(x AS BIGINT)) // 1000"
	                                         : "(x) -> roost_natural(CAST(x AS BIGINT))",
	                            json_pack("[o]", ast_arg(call, 0)));
	seconds = sql_macro("(x) -> 253402243199 - roost_natural(253402243199 - x)",
	                    json_pack("[o]", seconds));
	json_t *t = ast_arg_count(call) < 3 ? local_time(cx, seconds)
	                                    : shift_zone(cx, ast_new_call1("to_timestamp", seconds),
	                                                 ast_argument(call, 2), false);
	if (!t)
		return ast_new_cast(ast_new_null(), "VARCHAR");
	return ast_arg_count(call) > 1 ? ast_new_call2("roost_format", t, ast_arg(call, 1)) : t;
}

/* Seconds since 1970, or with a scale of 3 or 6 parts of them. */
static json_t *to_datetime(const struct sql_allow_context *cx, bool local, const json_t *call)
{
	_cleanup_json_ json_t *zone = ast_new_string(local ? cx->zone : "UTC");
	note_zone(cx);
	json_t *t =
		sql_macro("(n, scale) -> timezone('UTC', "
	                  "roost_moment(make_timestamp(CAST(CAST(CAST(n AS BIGINT) AS HUGEINT) * "
	                  "[1000000, 1000, 1][list_position([0, 3, 6], scale)] AS BIGINT))))",
	                  json_pack("[o,o]", ast_arg(call, 0),
	                            ast_arg_count(call) > 1 ? ast_arg(call, 1) : ast_new_int(0)));
	t = shift_zone(cx, t, zone, false);
	return ast_new_call1("roost_moment", t ? t : ast_new_null());
}

/* Zones that nobody knows give NULL. */
static json_t *convert_tz(const struct sql_allow_context *cx, const json_t *call)
{
	_cleanup_json_ json_t *from = ast_arg(call, 1), *to = ast_arg(call, 2);
	json_t *t = shift_zone(cx, ast_new_cast(ast_arg(call, 0), "TIMESTAMP"), from, true);
	t = t ? shift_zone(cx, t, to, false) : NULL;
	if (!t)
		return ast_new_cast(ast_new_null(), "TIMESTAMP");
	return json_pack("{s:s, s:s, s:s, s:[o]}", "class", "OPERATOR", "type", "OPERATOR_TRY",
	                 "alias", "", "children", t);
}

/* == words as arguments ====================================================================================== */
static int unit_of(const json_t *call, json_t **ret, struct err *err)
{
	static const char *const units[] = { "microsecond", "millisecond", "second", "minute",
		                             "hour",        "day",         "week",   "month",
		                             "quarter",     "year" };
	_cleanup_json_ json_t *word = ast_arg(call, 0);
	const char *unit =
		json_string_value(json_array_get(json_object_get(word, "column_names"), 0));
	for (size_t i = 0; unit && i < ARRAY_LEN(units); i++) {
		if (str_caseeqs(str_of(unit), units[i])) {
			*ret = ast_new_string(units[i]);
			return 0;
		}
	}
	return err_set(
		err, SQL_ERR(1064),
		"Getting analyzing error. Detail message: the unit of %s is one of MICROSECOND, "
		"MILLISECOND, SECOND, MINUTE, HOUR, DAY, WEEK, MONTH, QUARTER, YEAR.",
		ast_str(call, "function_name"));
}

static int timestamp_diff(const json_t *call, json_t **ret, struct err *err)
{
	json_t *unit = NULL;
	int rc = unit_of(call, &unit, err);
	if (rc == 0)
		*ret = ast_new_function("roost_units", json_pack("[o,o,o]", unit, ast_arg(call, 1),
		                                                 ast_arg(call, 2)));
	return rc;
}

static int timestamp_add(const json_t *call, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *unit = NULL;
	int rc = unit_of(call, &unit, err);
	if (rc < 0)
		return rc;
	autofree char *to = xasprintf("to_%ss", text_of(unit));
	*ret = ast_new_operator("+", ast_arg(call, 2),
	                        ast_new_call1(to, ast_new_cast(ast_arg(call, 1), "INTEGER")));
	return 0;
}

/* The parser wraps the number of an INTERVAL in casts. */
static const json_t *number_in(const json_t *e)
{
	while (e && !ast_is(e, "CONSTANT"))
		e = ast_is(e, "CAST")
		            ? json_object_get(e, "child")
		            : json_object_get(json_array_get(json_object_get(e, "arguments"), 0),
		                              "expression");
	return e;
}

static int slice(const struct plan_function *f, const json_t *call, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *interval = ast_arg(call, 1), *word = ast_arg(call, 2);
	const char *unit = ast_str(interval, "function_name");
	const char *end =
		json_string_value(json_array_get(json_object_get(word, "column_names"), 0));
	int64_t n = 0;
	if (strncmp(unit, "to_", 3) != 0 || !ast_int(number_in(interval), &n) || n < 1)
		return err_set(err, SQL_ERR(1064),
		               "Getting analyzing error. Detail message: %s requires second "
		               "parameter must be "
		               "a constant interval.",
		               f->name);
	if (word &&
	    !(end && (str_caseeqs(str_of(end), "floor") || str_caseeqs(str_of(end), "ceil"))))
		return err_set(err, SQL_ERR(1064),
		               "Getting analyzing error. Detail message: the third parameter of %s "
		               "is FLOOR or "
		               "CEIL.",
		               f->name);
	bool up = end && str_caseeqs(str_of(end), "ceil");
	json_t *t =
		ast_new_function("roost_slice", json_pack("[o,o,o,o]", ast_arg(call, 0),
	                                                  ast_new_int(n), ast_new_string(unit + 3),
	                                                  ast_new_string(up ? "ceil" : "floor")));
	*ret = strcmp(f->name, "date_slice") == 0 ? ast_new_cast(t, "DATE") : t;
	return 0;
}

/* A format without hours gives a day. */
static json_t *str_to_date(const json_t *call)
{
	_cleanup_json_ json_t *format = ast_arg(call, 1);
	json_t *t = ast_new_call2("roost_parse_time", ast_arg(call, 0), ast_arg(call, 1));
	const char *text = text_of(format);
	bool timed = !text || strstr(text, "HH");
	for (const char *p = text; p && *p; p++) {
		if (*p == '%' && p[1])
			timed = timed || strchr("HkhIlisSfprT", *++p);
	}
	return timed ? t : ast_new_cast(t, "DATE");
}

int sql_rewrite_time(const struct sql_allow_context *cx, const struct plan_function *f,
                     json_t *call, json_t **ret_new, struct err *err)
{
	switch (f->rewrite) {
	case PLAN_RW_TIMESTAMPDIFF:
		return timestamp_diff(call, ret_new, err);
	case PLAN_RW_TIMESTAMPADD:
		return timestamp_add(call, ret_new, err);
	case PLAN_RW_SLICE:
		return slice(f, call, ret_new, err);
	case PLAN_RW_UNIX_TIMESTAMP:
		*ret_new = unix_timestamp(cx, call);
		return 0;
	case PLAN_RW_FROM_UNIXTIME:
		*ret_new = strstr(f->name, "to_datetime")
		                   ? to_datetime(cx, !strstr(f->name, "_ntz"), call)
		                   : from_unixtime(cx, strstr(f->name, "_ms") != NULL, call);
		if (strcmp(f->name, "hour_from_unixtime") == 0)
			*ret_new = ast_new_call1("hour", *ret_new);
		return 0;
	case PLAN_RW_CONVERT_TZ:
		*ret_new = convert_tz(cx, call);
		return 0;
	case PLAN_RW_STR_TO_DATE:
		*ret_new = str_to_date(call);
		return 0;
	case PLAN_RW_ZONE:
		note_zone(cx);
		*ret_new = ast_new_string(cx->zone);
		return 0;
	case PLAN_RW_CLOCK:
		*ret_new = ast_new_call2(
			"roost_format",
			now(cx, strcmp(f->name, "utc_time") == 0 ? "UTC" : cx->zone, "TIMESTAMP"),
			ast_new_string("%H:%i:%s"));
		return 0;
	case PLAN_RW_UTC_NOW:
		*ret_new = now(cx, "UTC", "TIMESTAMP");
		return 0;
	default: /* PLAN_RW_NOW, PLAN_RW_TODAY */
		*ret_new = now(cx, cx->zone, f->rewrite == PLAN_RW_NOW ? "TIMESTAMP" : "DATE");
		if (ast_arg_count(call)) /* so many digits of a second */
			*ret_new = sql_macro(
				"(t, millis, digits) -> t + to_milliseconds(CAST(trunc(millis, "
				"digits - 3) AS BIGINT))",
				json_pack("[o,o,o]", *ret_new, ast_new_int(cx->now_ms % 1000),
			                  ast_arg(call, 0)));
		return 0;
	}
}
