#include "engine/sql/jobs/partition_period.h"

#include <sys/param.h>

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

static bool is_zero(struct sql_period p)
{
	return !p.months && !p.seconds;
}

/* Whether each long period consists of whole short ones. */
static bool divides(struct sql_period brief, struct sql_period whole)
{
	if (brief.loose || whole.loose || is_zero(whole))
		return false;
	if (brief.months)
		return whole.months && whole.months % brief.months == 0 && 12 % whole.months == 0;
	return !brief.seconds || brief.seconds == whole.seconds ||
	       (DAY % brief.seconds == 0 && whole.seconds % brief.seconds == 0);
}

static bool widen(struct sql_period *p, int64_t months, int64_t seconds)
{
	*p = (struct sql_period){ p->months + months, p->seconds + seconds, true };
	return true;
}

/* Rounds down once more. */
static bool extend(struct sql_period *p, int64_t months, int64_t seconds)
{
	const struct sql_period next = { months, seconds, false };
	if (divides(*p, next))
		*p = next;
	else if (!divides(next, *p))
		return widen(p, months, seconds);
	return true;
}

struct sql_period sql_period_longer(struct sql_period a, struct sql_period b)
{
	if (is_zero(a) && is_zero(b))
		return a;
	/* A stored value may be a DATE. */
	a.seconds = is_zero(a) ? DAY : a.seconds;
	b.seconds = is_zero(b) ? DAY : b.seconds;
	return (struct sql_period){ MAX(a.months, b.months), MAX(a.seconds, b.seconds),
		                    a.loose || b.loose || a.months != b.months ||
		                            a.seconds != b.seconds };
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

static bool is_column(const json_t *e, const struct sql_period_columns *columns,
                      struct sql_period *p)
{
	return ast_is(e, "COLUMN_REF") && (!columns || columns->find(columns->arg, e, p));
}

/* A column of seconds since 1970, or of finer units that are divided down to them. */
static bool is_epoch(const json_t *e, const struct sql_period_columns *columns,
                     struct sql_period *p)
{
	while (ast_is(e, "CAST") || calls(e, "trunc floor") ||
	       (calls(e, "/ //") && is_one_of(text_of(e, 1), "1000 1000000 1000000000")))
		e = ast_is(e, "CAST") ? json_object_get(e, "child") : ast_argument(e, 0);
	return is_column(e, columns, p);
}

static bool period_of(const json_t *e, const struct sql_period_columns *columns, int depth,
                      struct sql_period *p)
{
	if (depth > DEPTH_MAX || (!ast_is(e, "CAST") && !ast_is(e, "FUNCTION")))
		return is_column(e, columns, p);
	if (ast_is(e, "CAST")) {
		const char *type = data_text(e, "type_expr.type_name");
		return period_of(json_object_get(e, "child"), columns, depth + 1, p) &&
		       (is_one_of(type, "datetime timestamp varchar char string") ||
		        (is_one_of(type, "date") && extend(p, 0, DAY)));
	}
	size_t n = ast_arg_count(e);
	if (calls(e, "from_unixtime from_unixtime_ms"))
		return is_epoch(ast_argument(e, 0), columns, p) &&
		       (n < 2 || extend_by_output(p, text_of(e, 1))) &&
		       (n < 3 || widen(p, 0, ZONES_APART));
	if (calls(e, "date_trunc"))
		return period_of(ast_argument(e, 1), columns, depth + 1, p) &&
		       extend_by_unit(p, text_of(e, 0), 1);
	if (!period_of(ast_argument(e, 0), columns, depth + 1, p))
		return false;
	if (calls(e, "time_slice date_slice"))
		return extend_by_interval(p, ast_argument(e, 1));
	if (calls(e, "date_format strftime"))
		return extend_by_output(p, text_of(e, 1));
	if (calls(e, "str2date str_to_date"))
		return extend_by_input(p, text_of(e, 1));
	if (calls(e, "to_date") && n > 1) /* its template may read a whole month or year */
		return false;
	if (calls(e, "convert_tz"))
		return widen(p, 0, ZONES_APART);
	return calls(e, "date to_date last_day substr substring left") && extend(p, 0, DAY);
}

bool sql_period_of(const json_t *expression, const struct sql_period_columns *columns,
                   struct sql_period *ret)
{
	*ret = (struct sql_period){ 0 };
	return period_of(expression, columns, 0, ret);
}

bool sql_period_of_text(const char *expression, const struct sql_period_columns *columns,
                        struct sql_period *ret)
{
	_cleanup_json_ json_t *e = NULL;
	*ret = (struct sql_period){ 0 };
	return qp_parse_macro(str_of(expression), &(struct qp_options){ 0 }, &e,
	                      &(struct err)ERR_INIT) == 0 &&
	       sql_period_of(e, columns, ret);
}

bool sql_period_truncate(struct sql_period *p, const char *unit)
{
	return extend_by_unit(p, unit, 1);
}
