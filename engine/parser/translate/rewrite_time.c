/* Functions of the clock and of the session's time zone, and those whose arguments are words: TIMESTAMPDIFF(MONTH, …). */
#include <stdlib.h>
#include <string.h>

#include "engine/parser/translate/macro.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/functions/definition.h"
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

void sql_note_read(const struct sql_allow_context *cx, unsigned what)
{
	if (cx->reads)
		*cx->reads |= what;
}

/* == zones =================================================================================================== */
static int now(const struct sql_allow_context *cx, const char *zone, bool day, json_t **ret,
               struct err *err)
{
	char text[CLOCK_RFC3339_MAX];
	int offset = 0;
	sql_note_read(cx, day && zone == cx->zone ? SQL_READS_DATE : SQL_READS_OTHER);
	if (sql_zone_offset_at(zone, cx->now_ms / 1000, &offset, err) < 0)
		return err->code;
	clock_sql(cx->now_ms + 1000LL * offset, text);
	if (day)
		text[10] = '\0';
	*ret = ast_new_cast(ast_new_string(text), day ? "DATE" : "TIMESTAMP");
	return 0;
}

static int clock_call(const struct sql_allow_context *cx, const struct plan_function *f,
                      const json_t *call, json_t **ret, struct err *err)
{
	int rc = now(cx, str_starts(str_of(f->name), "utc_") ? "UTC" : cx->zone,
	             f->rewrite == PLAN_RW_TODAY, ret, err);
	if (rc == 0 && f->rewrite == PLAN_RW_CLOCK)
		*ret = ast_new_call1("roost_clock",
		                     ast_new_call2("roost_format", *ret, ast_new_string("%T")));
	else if (rc == 0 && ast_arg_count(call)) /* so many digits of a second */
		*ret = sql_macro("(t, millis, digits) -> t + to_milliseconds(CAST(trunc(millis, "
		                 "digits - 3) AS BIGINT))",
		                 json_pack("[o,o,o]", *ret, ast_new_int(cx->now_ms % 1000),
		                           ast_arg(call, 0)));
	return rc;
}

/* The session's zone becomes the first argument. */
static json_t *in_session_zone(const struct sql_allow_context *cx, const struct plan_function *f,
                               json_t *call)
{
	const size_t n = ast_arg_count(call);
	sql_note_read(cx, n ? SQL_READS_ZONE : SQL_READS_OTHER);
	if (!n) /* unix_timestamp() */
		return ast_new_cast(ast_new_int(cx->now_ms / 1000), "BIGINT");
	json_array_insert_new(
		json_object_get(call, "arguments"), 0,
		json_pack("{s:s, s:o}", "name", "", "expression", ast_new_string(cx->zone)));
	return ast_new_defined_call(f->name, call);
}

/* == words as arguments ====================================================================================== */
static int unit_of(const char *function, const json_t *call, json_t **ret, struct err *err)
{
	static const char *const units[] = { "microsecond", "millisecond", "second", "minute",
		                             "hour",        "day",         "week",   "month",
		                             "quarter",     "year" };
	_cleanup_json_ json_t *word = ast_arg(call, 0);
	const char *unit =
		json_string_value(json_array_get(json_object_get(word, "column_names"), 0));
	struct str singular = str_of(unit ? unit : text_of(word));
	singular.len -= str_ends(singular, "s") || str_ends(singular, "S");
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		if (str_caseeqs(singular, units[i])) {
			*ret = ast_new_string(units[i]);
			return 0;
		}
	}
	return err_set(
		err, SQL_ERR(1064),
		"Getting analyzing error. Detail message: the unit of %s is one of MICROSECOND, "
		"MILLISECOND, SECOND, MINUTE, HOUR, DAY, WEEK, MONTH, QUARTER, YEAR.",
		function);
}

static int timestamp_diff(const json_t *call, json_t **ret, struct err *err)
{
	json_t *unit = NULL;
	int rc = unit_of("timestampdiff", call, &unit, err);
	if (rc == 0)
		*ret = ast_new_function("roost_units", json_pack("[o,o,o]", unit, ast_arg(call, 1),
		                                                 ast_arg(call, 2)));
	return rc;
}

/* datediff(unit, a, b) */
static int boundaries(const json_t *call, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *unit = NULL;
	int rc = unit_of("datediff with three arguments", call, &unit, err);
	if (rc < 0)
		return rc;
	if (data_is(unit, "literal.text", "week"))
		return err_set(
			err, SQL_ERR(1064),
			"datediff cannot count weeks, because warehouses start them on different "
			"days; use timestampdiff(WEEK, earlier, later) for whole weeks");
	*ret = sql_macro(
		"(unit, a, b) -> roost_units(unit, date_trunc(unit, a), date_trunc(unit, b))",
		json_pack("[O,o,o]", unit, ast_arg(call, 1), ast_arg(call, 2)));
	return 0;
}

static int timestamp_add(const struct plan_function *f, const json_t *call, json_t **ret,
                         struct err *err)
{
	_cleanup_json_ json_t *unit = NULL;
	int rc = unit_of(f->name, call, &unit, err);
	if (rc < 0)
		return rc;
	autofree char *to = xasprintf("to_%ss", text_of(unit));
	const char *type =
		plan_defined(f)->parameters[1].type.kind == TYPES_BIGINT ? "BIGINT" : "INTEGER";
	*ret = ast_new_operator("+", ast_arg(call, 2),
	                        ast_new_call1(to, ast_new_cast(ast_arg(call, 1), type)));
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

int sql_rewrite_time(const struct sql_allow_context *cx, const struct plan_function *f,
                     json_t *call, json_t **ret_new, struct err *err)
{
	switch (f->rewrite) {
	case PLAN_RW_TIMESTAMPDIFF:
		return strcmp(f->name, "timestampdiff") == 0 ? timestamp_diff(call, ret_new, err)
		                                             : boundaries(call, ret_new, err);
	case PLAN_RW_TIMESTAMPADD:
		return timestamp_add(f, call, ret_new, err);
	case PLAN_RW_SLICE:
		return slice(f, call, ret_new, err);
	case PLAN_RW_ZONED:
		*ret_new = in_session_zone(cx, f, call);
		return 0;
	case PLAN_RW_ZONE:
		sql_note_read(cx, SQL_READS_ZONE);
		*ret_new = ast_new_string(cx->zone);
		return 0;
	default:
		return clock_call(cx, f, call, ret_new, err);
	}
}
