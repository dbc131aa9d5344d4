/* The period within which an expression of a timestamp is constant, so that the period can be the key instead of the timestamp.
 *
 * It follows from how each function reads a time, which its definition says. Most only move it, as a time zone or an interval does; some then read a field of
 * it. DATE(ts + INTERVAL 90 MINUTE) moves by a multiple of 30 minutes and reads the day, so it is constant within each half hour. */
#include <inttypes.h>

#include "engine/parser/functions/definition.h"
#include "engine/planner/star/star.h"
#include "lib/base/str.h"

enum { MINUTE = 60, HOUR = 60 * MINUTE, DAY = 24 * HOUR, ZONE = 15 * MINUTE, MICROS = 1000000 };

/* Within each period, a value is constant, or else it is as follows, moved by a whole number of periods. */
enum reading {
	UNKNOWN,
	CONSTANT,
	TIME,
	SECONDS,         /* since 1970 */
	NATURAL_SECONDS, /* never negative, so division rounds down */
	QUOTIENT,        /* of seconds: its floor is constant */
	NATURAL_QUOTIENT,
};

struct use {
	enum reading reading;
	int64_t period; /* seconds; it divides a day */
};

static struct use with_period(enum reading reading, int64_t period, int64_t seconds)
{
	for (int64_t rest; seconds; period = seconds, seconds = rest)
		rest = period % seconds;
	period = period < 0 ? -period : period;
	return (struct use){ period % MINUTE ? UNKNOWN : reading, period };
}

static const char *text_of(const struct rel_expr *e)
{
	return e->kind == REL_EXPR_CONSTANT && e->name ? e->name : "";
}

/* 1, which no period divides, unless it is a constant integer of moderate size. */
static int64_t integer_of(const struct rel_expr *e)
{
	double n = 1;
	(void)str_to_double(str_of(text_of(e)), &n);
	return n > INT32_MIN && n < INT32_MAX && n == (double)(int64_t)n ? (int64_t)n : 1;
}

static enum plan_time_use time_use(const char *function)
{
	const struct plan_defined *d = plan_defined(plan_function_called(function));
	return d ? d->definition->time : PLAN_TIME_ANYHOW;
}

static int64_t seconds_of_field(enum plan_time_use use)
{
	return use == PLAN_TIME_DAY      ? DAY
	       : use == PLAN_TIME_HOUR   ? HOUR
	       : use == PLAN_TIME_MINUTE ? MINUTE
	                                 : 1;
}

/* Of "month" or "months", as the function of that name reads it; 1 if it is unknown. */
static int64_t seconds_of_unit(const char *unit)
{
	autofree char *one = xstrndup(unit, strlen(unit) - str_ends(str_of(unit), "s"));
	return seconds_of_field(time_use(one));
}

static int64_t seconds_of_format(const char *format)
{
	int64_t least = strstr(format, "HH") || !*format ? 1 : DAY; /* HH: Java's spelling */
	for (const char *at = format; (at = strchr(at, '%')) && at[1]; at += 2) {
		int64_t seconds = strchr("YymcdejwaWbMDUuVvXx%", at[1]) ? DAY
		                  : strchr("HkhIlp", at[1])             ? HOUR
		                  : at[1] == 'i'                        ? MINUTE
		                                                        : 1;
		least = seconds < least ? seconds : least;
	}
	return least;
}

/* A number of seconds of which the interval's time of day is a multiple. */
static int64_t seconds_of_interval(const struct rel_expr *e)
{
	if (e->kind == REL_EXPR_CALL && strncmp(e->name, "to_", 3) == 0)
		return seconds_of_unit(e->name + 3);
	const char *days = strstr(text_of(e), " days "); /* as rel_literal() writes it */
	int64_t micros = days ? strtoll(days + strlen(" days "), NULL, 10) : 1;
	return micros % MICROS ? 1 : micros / MICROS;
}

/* The time of day of a constant timestamp. */
static int64_t seconds_of_bound(const struct rel_expr *e)
{
	const char *time = strchr(text_of(e), ' ');
	if (!time || strlen(time) != strlen(" 00:00:00") ||
	    plan_star_type(e->type).type != XCHG_TIMESTAMP)
		return 1;
	return strtol(time, NULL, 10) * HOUR + strtol(time + strlen(" 00:"), NULL, 10) * MINUTE +
	       strtol(time + strlen(" 00:00:"), NULL, 10);
}

static bool is_named_zone(const struct rel_expr *e)
{
	return !strchr("+-", *text_of(e)) && strcmp(text_of(e), "UTC") != 0;
}

/* A number of seconds of which the offsets of a call's zones are multiples, provided that by_period()'s check passes. */
static int64_t seconds_of_zones(const struct rel_expr *e)
{
	int64_t period = DAY;
	for (size_t i = 1; i < e->args.n; i++) {
		const char *zone = text_of(e->args.v[i]);
		int64_t seconds = is_named_zone(e->args.v[i]) ? ZONE : strcmp(zone, "UTC") != 0;
		if (strchr("+-", *zone) && strlen(zone) == strlen("+00:00") && zone[3] == ':')
			seconds = strtol(zone + 1, NULL, 10) * HOUR +
			          strtol(zone + 4, NULL, 10) * MINUTE;
		period = with_period(TIME, period, seconds).period;
	}
	return period;
}

static bool needs_check(const struct rel_expr *e)
{
	const bool zoned = e->kind == REL_EXPR_CALL && time_use(e->name) >= PLAN_TIME_ZONED;
	bool any = false;
	for (size_t i = 1; zoned && i < e->args.n; i++)
		any |= is_named_zone(e->args.v[i]);
	return any;
}

static struct use of_call(const struct rel_expr *e, size_t at, int64_t period)
{
	const enum plan_time_use use = time_use(e->name);
	const struct rel_expr *const *args = e->args.v;
	if (use == PLAN_TIME_ANYHOW || at != (use == PLAN_TIME_UNIT) ||
	    (use == PLAN_TIME_SLICE && e->args.n < 3) || (use == PLAN_TIME_FORMAT && e->args.n < 2))
		return (struct use){ UNKNOWN, 0 };
	switch (use) {
	case PLAN_TIME_UNCHANGED:
		return with_period(TIME, period, 0);
	case PLAN_TIME_UNIT:
		return with_period(CONSTANT, period, seconds_of_unit(text_of(args[0])));
	case PLAN_TIME_FORMAT:
		return with_period(CONSTANT, period, seconds_of_format(text_of(args[1])));
	case PLAN_TIME_SLICE: /* "milliseconds" counts as unknown, not as a second */
		return with_period(CONSTANT, period,
		                   strcmp(text_of(args[2]), "seconds") == 0 ||
		                                   seconds_of_unit(text_of(args[2])) > 1
		                           ? integer_of(args[1]) * seconds_of_unit(text_of(args[2]))
		                           : 1);
	case PLAN_TIME_ZONED:
		return with_period(TIME, period, seconds_of_zones(e));
	case PLAN_TIME_UNIX:
		return with_period(NATURAL_SECONDS, period, seconds_of_zones(e));
	default:
		return with_period(CONSTANT, period, seconds_of_field(use));
	}
}

/* Argument `at` is a time, and the others are constant within the period. */
static struct use of_time(const struct rel_expr *e, size_t at, int64_t period)
{
	const struct rel_expr *const *args = e->args.v;
	enum xchg_type type = plan_star_type(e->type).type;
	char sign = *plan_star_operator(e);
	if (e->kind == REL_EXPR_CAST && (type == XCHG_DATE || type == XCHG_TIMESTAMP) &&
	    plan_star_type(args[0]->type).type == XCHG_TIMESTAMP)
		return with_period(type == XCHG_DATE ? CONSTANT : TIME, period, 0);
	if ((sign == '+' || (sign == '-' && at == 0)) &&
	    str_eqs(str_of(args[!at]->type), "INTERVAL"))
		return with_period(TIME, period, seconds_of_interval(args[!at]));
	if (plan_star_is_named(e, "COALESCE") || plan_star_is_named(e, "TRY") ||
	    (e->kind == REL_EXPR_CASE && (at % 2 || at == e->args.n - 1)))
		return with_period(TIME, period, 0);
	if (e->kind == REL_EXPR_CALL)
		return of_call(e, at, period);
	/* Comparisons of the column itself are faster as predicates. */
	if (at || args[0]->kind == REL_EXPR_COLUMN)
		return (struct use){ UNKNOWN, 0 };
	if (e->kind == REL_EXPR_BETWEEN && e->flags == REL_UPPER_OPEN)
		return with_period(CONSTANT,
		                   with_period(CONSTANT, period, seconds_of_bound(args[1])).period,
		                   seconds_of_bound(args[2]));
	return with_period(CONSTANT, period,
	                   e->compare == REL_LESS || e->compare == REL_AT_LEAST
	                           ? seconds_of_bound(args[1])
	                           : e->kind != REL_EXPR_IS_NULL);
}

static bool is_remainder(const struct rel_expr *e)
{
	return e->args.n == 2 &&
	       (plan_star_is_named(e, "%") || plan_star_is_named(e, "roost_rest"));
}

/* Its first argument counts seconds, and the others are constant within the period. */
static struct use of_seconds(const struct rel_expr *e, struct use of)
{
	enum xchg_type type = plan_star_type(e->type).type;
	char sign = *plan_star_operator(e);
	int64_t by = e->args.n == 2 ? integer_of(e->args.v[1]) : 1;
	bool floors = plan_star_is_named(e, "floor");
	floors |=
		of.reading == NATURAL_QUOTIENT && e->args.n == 1 && plan_star_is_named(e, "trunc");
	if (of.reading >= QUOTIENT)
		return (struct use){ floors ? CONSTANT : UNKNOWN, of.period };
	if (sign == '+' || sign == '-')
		return with_period(SECONDS, of.period, by);
	if (plan_star_is_named(e, "/") && type == XCHG_DOUBLE)
		return with_period(of.reading == SECONDS ? QUOTIENT : NATURAL_QUOTIENT, of.period,
		                   by > 0 ? by : 1);
	if (plan_star_is_named(e, "//") && type != XCHG_DOUBLE && of.reading == NATURAL_SECONDS)
		return with_period(CONSTANT, of.period, by > 0 ? by : 1);
	bool widens = e->kind == REL_EXPR_CAST &&
	              (type == XCHG_BIGINT || type == XCHG_HUGEINT || type == XCHG_DOUBLE);
	return (struct use){ floors || widens ? of.reading : UNKNOWN, of.period };
}

/* NOLINTNEXTLINE(misc-no-recursion): plan_star_expand() limits the height */
static struct use use_of(const struct rel_expr *e, uint32_t col)
{
	if (e->kind == REL_EXPR_COLUMN || !rel_cols_has(&e->uses, col))
		return (struct use){ rel_cols_has(&e->uses, col) ? TIME : CONSTANT, DAY };
	const struct rel_expr *const *args = e->args.v;
	if (*plan_star_operator(e) == '-' && is_remainder(args[1]) &&
	    rel_expr_same(args[0], args[1]->args.v[0])) { /* x - x % n */
		struct use of = use_of(args[0], col);
		int64_t by = integer_of(args[1]->args.v[1]);
		return of.reading == CONSTANT && by > 1
		               ? of
		               : with_period(of.reading == NATURAL_SECONDS && by > 0 ? CONSTANT
		                                                                     : UNKNOWN,
		                             of.period, by);
	}
	struct use all = { CONSTANT, DAY };
	size_t varying = 0;
	for (size_t i = 0; all.reading != UNKNOWN && i < e->args.n; i++) {
		struct use one = use_of(args[i], col);
		if (one.reading != CONSTANT) {
			all.reading = all.reading == CONSTANT ? one.reading : UNKNOWN;
			varying = i;
		}
		all = with_period(all.reading, all.period, one.period);
	}
	if (all.reading == UNKNOWN || all.reading == CONSTANT)
		return all;
	return all.reading == TIME ? of_time(e, varying, all.period)
	       : varying == 0      ? of_seconds(e, all)
	                           : (struct use){ UNKNOWN, 0 };
}

/* NOLINTNEXTLINE(misc-no-recursion): as above */
static const struct rel_expr *replaced(struct rel_query *q, const struct rel_expr *e, uint32_t col,
                                       const struct rel_expr *with)
{
	if (!rel_cols_has(&e->uses, col) || e->kind == REL_EXPR_COLUMN)
		return rel_cols_has(&e->uses, col) ? with : e;
	struct rel_expr copy = *e;
	copy.args = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < e->args.n; i++)
		rel_exprs_push(q, &copy.args, replaced(q, e->args.v[i], col, with));
	return rel_expr_new(q, copy);
}

static const struct rel_expr *number(struct rel_query *q, const char *type, int64_t n,
                                     const char *unit)
{
	autofree char *text = xasprintf("%" PRId64 "%s", n, unit);
	return rel_new_constant(q, type, text);
}

/* Appends, for each change of zone, the condition that it moves the key's period as a whole, by whole periods, or skips all of it.
 * NOLINTNEXTLINE(misc-no-recursion): as above */
static void list_checks(struct rel_query *q, const struct rel_expr *e, const struct rel_expr *key,
                        int64_t period, struct rel_exprs *out)
{
	for (size_t i = 0; i < e->args.n; i++)
		list_checks(q, e->args.v[i], key, period, out);
	if (!needs_check(e) || !rel_cols_has(&e->uses, key->column))
		return;
	const struct rel_expr *end = rel_new_operator(
		q, "+", key, number(q, "INTERVAL", period * MICROS - 1, " microseconds"));
	const struct rel_expr *first = e, *last = replaced(q, e, key->column, end);
	int64_t second = 1; /* a skipped time keeps its fraction */
	if (time_use(e->name) == PLAN_TIME_ZONED) {
		first = rel_new_call(q, "epoch_us", REL_ARGS(first));
		last = rel_new_call(q, "epoch_us", REL_ARGS(last));
		second = MICROS;
	}
	const struct rel_expr *aligned = rel_new_compare(
		q, REL_EQUAL,
		rel_new_operator(q, "%", first, number(q, "BIGINT", period * second, "")),
		number(q, "BIGINT", 0, ""));
	const struct rel_expr *whole =
		rel_new_list(q, REL_EXPR_IN,
	                     REL_ARGS(rel_new_operator(q, "-", last, first),
	                              number(q, "BIGINT", period * second - 1, ""),
	                              number(q, "BIGINT", second - 1, "")));
	rel_exprs_push(
		q, out,
		rel_new_list(q, REL_EXPR_OR,
	                     REL_ARGS(rel_new_list(q, REL_EXPR_AND, REL_ARGS(aligned, whole)),
	                              rel_new_compare(q, REL_NOT_DISTINCT_FROM, first, last))));
}

/* e with the start of the period for the column. Some zones once had odd offsets, or changed them at odd times: the lookup fails
 * if the data has such a period. */
static const struct rel_expr *by_period(struct plan_star *x, const struct rel_expr *e, uint32_t col,
                                        int64_t period)
{
	struct rel_query *q = x->q;
	const struct rel_expr *key = plan_star_derive(x, rel_new_column(q, col), (int)period),
			      *unchecked = replaced(q, e, col, key);
	struct rel_exprs checks = { 0 };
	list_checks(q, unchecked, key, period, &checks);
	if (!checks.n)
		return unchecked;
	const struct rel_expr *regular = rel_new_list(q, REL_EXPR_AND, checks);
	const struct rel_expr *error = rel_new_call(
		q, "error", REL_ARGS(rel_new_constant(q, "VARCHAR", "an irregular time zone")));
	const struct rel_expr *checked = plan_star_case(q, key->type, regular, key, error);
	const struct plan_star_key *k =
		key->column == col ? NULL : plan_star_lookup_of(x, &checked->uses);
	return k ? replaced(q, e, col, rel_new_column(q, plan_star_lookup(x, k, checked))) : e;
}

bool plan_star_is_instant(const struct plan_star *x, uint32_t col)
{
	return plan_star_is_fact(x, col) &&
	       plan_star_type(x->q->columns[col].type).type == XCHG_TIMESTAMP &&
	       plan_star_has_many_values(x, rel_new_column(x->q, col));
}

/* NOLINTNEXTLINE(misc-no-recursion): as above */
const struct rel_expr *plan_star_truncate(struct plan_star *x, const struct rel_expr *e)
{
	const struct rel_cols uses = e->uses;
	bool remains = false;
	for (size_t i = 0; e->args.n && i < uses.n; i++) {
		if (!plan_star_is_instant(x, uses.v[i]))
			continue;
		const struct use use = use_of(e, uses.v[i]);
		remains |= use.reading != CONSTANT;
		if (use.reading == CONSTANT)
			e = by_period(x, e, uses.v[i], use.period);
	}
	return remains ? plan_star_map(x, e, plan_star_truncate) : e;
}
