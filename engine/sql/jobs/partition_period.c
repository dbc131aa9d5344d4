#include "engine/sql/jobs/partition_period.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { HOUR = 3600, DAY = 24 * HOUR, ZONES_APART = 26 * HOUR, SLICE_MAX = 1000000, DEPTH_MAX = 32 };

static bool is_one_of(const char *name, const char *names)
{
	struct str rest = str_of(names), one;
	while (str_split(&rest, ' ', &one))
		if (str_caseeqs(one, name))
			return true;
	return false;
}

static bool calls(const json_t *e, const char *names)
{
	return ast_is(e, "FUNCTION") && is_one_of(ast_str(e, "function_name"), names);
}

static const char *text_of(const json_t *call, size_t at)
{
	return data_text(ast_argument(call, at), "literal.text");
}

/* Rounding to days or more absorbs an earlier rounding to a part of a day. */
static bool extend(struct sql_period *p, int64_t months, int64_t seconds)
{
	if (!p->months && p->seconds && DAY % p->seconds == 0 && seconds % DAY == 0)
		p->seconds = 0;
	p->months += months;
	p->seconds += seconds;
	return true;
}

static bool extend_by_unit(struct sql_period *p, const char *unit, int64_t n)
{
	static const struct {
		const char *names;
		int64_t months, seconds;
	} units[] = { { "year to_years", 12, 0 },     { "quarter to_quarters", 3, 0 },
		      { "month to_months", 1, 0 },    { "week to_weeks", 0, 7LL * DAY },
		      { "day to_days", 0, DAY },      { "hour to_hours", 0, HOUR },
		      { "minute to_minutes", 0, 60 }, { "second to_seconds", 0, 1 } };
	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (is_one_of(unit, units[i].names))
			return extend(p, n * units[i].months, n * units[i].seconds);
	return false;
}

static bool extend_by_interval(struct sql_period *p, const json_t *interval)
{
	const json_t *amount = ast_argument(interval, 0);
	int64_t n = 0;
	while (ast_is(amount, "CAST") || calls(amount, "trunc"))
		amount = ast_is(amount, "CAST") ? json_object_get(amount, "child")
		                                : ast_argument(amount, 0);
	return ast_int(amount, &n) && n > 0 && n <= SLICE_MAX &&
	       extend_by_unit(p, ast_str(interval, "function_name"), n);
}

static bool extend_by_output(struct sql_period *p, const char *format)
{
	static const char *const formats[][2] = { { "%Y-%m-%d", "day" },
		                                  { "yyyy-MM-dd", "day" },
		                                  { "%Y-%m-01", "month" },
		                                  { "%Y-01-01", "year" } };
	for (size_t i = 0; i < ARRAY_LEN(formats); i++)
		if (str_starts(str_of(format), formats[i][0]))
			return extend_by_unit(p, formats[i][1], 1);
	return false;
}

static bool extend_by_input(struct sql_period *p, const char *format)
{
	bool day = strstr(format, "%d") || strstr(format, "%e") || strstr(format, "%j") ||
	           strstr(format, "dd");
	return extend_by_unit(p, day ? "day" : strstr(format, "%m") ? "month" : "year", 1);
}

/* A column of seconds since 1970, or of finer units that are divided down to them. */
static bool is_epoch(const json_t *e)
{
	while (ast_is(e, "CAST") || calls(e, "trunc floor") ||
	       (calls(e, "/ //") && is_one_of(text_of(e, 1), "1000 1000000 1000000000")))
		e = ast_is(e, "CAST") ? json_object_get(e, "child") : ast_argument(e, 0);
	return ast_is(e, "COLUMN_REF");
}

static bool period_of(const json_t *e, int depth, struct sql_period *p)
{
	if (depth > DEPTH_MAX || (!ast_is(e, "CAST") && !ast_is(e, "FUNCTION")))
		return ast_is(e, "COLUMN_REF");
	if (ast_is(e, "CAST")) {
		const char *type = data_text(e, "type_expr.type_name");
		return period_of(json_object_get(e, "child"), depth + 1, p) &&
		       (is_one_of(type, "datetime timestamp varchar char string") ||
		        (is_one_of(type, "date") && extend(p, 0, DAY)));
	}
	size_t n = ast_arg_count(e);
	if (calls(e, "from_unixtime from_unixtime_ms"))
		return is_epoch(ast_argument(e, 0)) &&
		       (n < 2 || extend_by_output(p, text_of(e, 1))) &&
		       (n < 3 || extend(p, 0, ZONES_APART));
	if (calls(e, "date_trunc"))
		return period_of(ast_argument(e, 1), depth + 1, p) &&
		       extend_by_unit(p, text_of(e, 0), 1);
	if (!period_of(ast_argument(e, 0), depth + 1, p))
		return false;
	if (calls(e, "time_slice date_slice"))
		return extend_by_interval(p, ast_argument(e, 1));
	if (calls(e, "date_format strftime"))
		return extend_by_output(p, text_of(e, 1));
	if (calls(e, "str2date str_to_date"))
		return extend_by_input(p, text_of(e, 1));
	if (calls(e, "convert_tz"))
		return extend(p, 0, ZONES_APART);
	return calls(e, "date to_date last_day substr substring left") && extend(p, 0, DAY);
}

bool sql_partition_period(const json_t *element, struct sql_period *ret)
{
	const char *text = data_get_str(element, "expression.text"),
		   *unit = data_get_str(element, "unit");
	_cleanup_json_ json_t *e = NULL;
	*ret = (struct sql_period){ 0 };
	if (text && (qp_parse_macro(str_of(text), &(struct qp_options){ 0 }, &e,
	                            &(struct err)ERR_INIT) < 0 ||
	             !period_of(e, 0, ret)))
		return false;
	return !unit || extend_by_unit(ret, unit, 1);
}
