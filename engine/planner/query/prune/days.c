#include "engine/planner/query/prune/days.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/definition.h"
#include "lib/data/json.h"
#include "lib/data/shared_copy.h"

#define MINUTE ((int64_t)60 * 1000 * 1000)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)
#define ZONE_OFFSET_MAX (16 * HOUR)

/* How an expression varies while the column passes through one day. The order is from the best to the worst. */
enum variation {
	CONSTANT,
	RISING, /* The expression is a non-decreasing time that stays within one day. */
	UNKNOWN,
};

void plan_projection_clear(struct plan_projection *p)
{
	json_decref(TAKE_PTR(p->shift));
}

static bool is_column(const struct plan_projection *p, const json_t *e)
{
	const char *relation = NULL, *column = NULL;
	return ast_column(e, &relation, &column) && strcmp(relation, p->relation) == 0;
}

static enum plan_time_use time_use(const char *function)
{
	const struct plan_function *f = plan_function_called(function);
	const struct plan_defined *d = f ? plan_defined(f) : NULL;
	return d ? d->definition->time : PLAN_TIME_ANYHOW;
}

static const char *text_of(const json_t *e)
{
	while (ast_is(e, "CAST") && data_is(e, "type_expr.type_name", "VARCHAR"))
		e = json_object_get(e, "child");
	const char *text = plan_constant(e, "STRING");
	return text ? text : "";
}

/* Returns true if a unit, such as "month" or "months", consists of whole days. */
static bool is_whole_days(const char *unit)
{
	autofree char *one = xstrndup(unit, strlen(unit) - str_ends(str_of(unit), "s"));
	return time_use(one) == PLAN_TIME_DAY;
}

static bool shows_only_date(const char *format)
{
	for (const char *at = format; (at = strchr(at, '%')); at += 2)
		if (!at[1] || !strchr("YymcdejwaWbMDUuVvXx%", at[1]))
			return false;
	return *format && !strstr(format, "HH"); /* Java's spelling has no percent signs. */
}

/* Returns the variation of a call whose argument `at` is RISING and whose other arguments are CONSTANT. */
static enum variation of_call(const json_t *call, size_t at)
{
	const char *name = ast_str(call, "function_name");
	const enum plan_time_use use = time_use(name);
	if (ast_arg_count(call) == 2 &&
	    (strcmp(name, "+") == 0 || (strcmp(name, "-") == 0 && !at))) {
		const char *interval = ast_str(ast_argument(call, !at), "function_name");
		return str_starts(str_of(interval), "to_") &&
		                       is_whole_days(interval + strlen("to_"))
		               ? RISING
		               : UNKNOWN;
	}
	if (at != (use == PLAN_TIME_UNIT))
		return UNKNOWN;
	if (use == PLAN_TIME_DAY ||
	    (use == PLAN_TIME_UNIT && is_whole_days(text_of(ast_argument(call, 0)))) ||
	    (use == PLAN_TIME_FORMAT && shows_only_date(text_of(ast_argument(call, 1)))))
		return CONSTANT;
	return use == PLAN_TIME_UNCHANGED ? RISING : UNKNOWN;
}

/* Returns the variation of an operator with a RISING operand and no UNKNOWN operand. */
static enum variation of_operator(const json_t *e)
{
	const struct str type = str_of(ast_type(e));
	if (ast_is(e, "CAST"))
		return data_is(e, "type_expr.type_name", "DATE")        ? CONSTANT
		       : data_is(e, "type_expr.type_name", "TIMESTAMP") ? RISING
		                                                        : UNKNOWN;
	if (str_eqs(type, "OPERATOR_IS_NULL") || str_eqs(type, "OPERATOR_IS_NOT_NULL"))
		return CONSTANT;
	return !*ast_class(e) || ast_is(e, "CASE") || str_eqs(type, "OPERATOR_COALESCE") ||
	                       str_eqs(type, "OPERATOR_TRY")
	               ? RISING
	               : UNKNOWN;
}

/* Returns the variation of e, whose calls must be expanded.
 * NOLINTNEXTLINE(misc-no-recursion): plan_is_light() limits the depth */
static enum variation variation_of(const struct plan_projection *p, json_t *e)
{
	if (ast_is(e, "COLUMN_REF"))
		return is_column(p, e) ? RISING : CONSTANT;
	const bool call = ast_is(e, "FUNCTION");
	enum variation worst = CONSTANT;
	size_t varying = 0, n_varying = 0;
	DATA_EACH(item, call ? json_object_get(e, "arguments") : json_is_array(e) ? e : NULL) {
		const enum variation one = variation_of(p, item);
		worst = one > worst ? one : worst;
		varying = one == CONSTANT ? varying : item_at;
		n_varying += one != CONSTANT;
	}
	for (void *at = json_object_iter(e); at; at = json_object_iter_next(e, at)) {
		if (call && strcmp(json_object_iter_key(at), "arguments") == 0)
			continue;
		const enum variation one = variation_of(p, json_object_iter_value(at));
		worst = call && one != CONSTANT ? UNKNOWN : one > worst ? one : worst;
	}
	if (worst != RISING)
		return worst;
	if (call)
		return n_varying == 1 ? of_call(e, varying) : UNKNOWN;
	return json_object_get(e, "select_list") ? UNKNOWN : of_operator(e);
}

/* == time zones ============================================================================================== */
static bool is_conversion(const struct plan_projection *p, const json_t *e)
{
	if (!ast_is(e, "FUNCTION") || time_use(ast_str(e, "function_name")) != PLAN_TIME_ZONED ||
	    ast_arg_count(e) != 3 || !*text_of(ast_argument(e, 1)) || !*text_of(ast_argument(e, 2)))
		return false;
	const json_t *time = ast_argument(e, 0);
	while (data_is(time, "type_expr.type_name", "TIMESTAMP"))
		time = json_object_get(time, "child");
	return is_column(p, time);
}

struct unshifting {
	struct plan_projection *p;
	/* *remains is set if the column also occurs outside the time zone conversion. */
	bool *remains;
};

/* NOLINTNEXTLINE(misc-no-recursion): as above */
static json_t *unshifted(const void *arg, json_t *e)
{
	const struct unshifting *u = arg;
	if (is_conversion(u->p, e) && !u->p->shift)
		u->p->shift = json_incref(e);
	if (is_conversion(u->p, e) && json_equal(e, u->p->shift))
		return ast_new_column(u->p->relation, u->p->column);
	*u->remains |= is_column(u->p, e);
	return json_is_object(e) || json_is_array(e) ? data_copy_changed(e, unshifted, u) : NULL;
}

/* Finds a time zone's offset in microseconds. Returns false if the offset is not fixed. */
static bool offset_of(const char *zone, int64_t *ret)
{
	int64_t hours = 0, minutes = 0;
	*ret = 0;
	if (strlen(zone) != strlen("+00:00") || !strchr("+-", *zone) || zone[3] != ':' ||
	    str_to_i64((struct str){ zone + 1, 2 }, &hours) < 0 ||
	    str_to_i64((struct str){ zone + 4, 2 }, &minutes) < 0)
		return strcmp(zone, "UTC") == 0;
	*ret = (hours * HOUR + minutes * MINUTE) * (*zone == '-' ? -1 : 1);
	return true;
}

void plan_projection_offsets(const struct plan_projection *p, int64_t *ret_least, int64_t *ret_most)
{
	int64_t from = 0, to = 0, unsure = 0;
	if (p->shift && !offset_of(text_of(ast_argument(p->shift, 1)), &from))
		unsure += ZONE_OFFSET_MAX;
	if (p->shift && !offset_of(text_of(ast_argument(p->shift, 2)), &to))
		unsure += ZONE_OFFSET_MAX;
	*ret_least = to - from - unsure;
	*ret_most = to - from + unsure;
}

/* == conditions ============================================================================================== */
static const json_t *always(void *replacement, const char *column)
{
	(void)column;
	return replacement;
}

/* Builds the condition that a RISING time reaches the bound during the day. It tests the day's end if `upward`, or else its start. */
static json_t *reaches(const struct plan_projection *p, json_t *time, bool upward, json_t *bound,
                       bool strictly)
{
	if (!upward)
		return ast_new_compare(strictly ? "COMPARE_LESSTHAN" : "COMPARE_LESSTHANOREQUALTO",
		                       json_incref(time), json_incref(bound));
	_cleanup_json_ json_t *end =
		ast_new_operator("+", ast_new_column(p->relation, p->column),
	                         ast_new_call1("to_microseconds", ast_new_int(DAY - 1)));
	return ast_new_compare(strictly ? "COMPARE_GREATERTHAN" : "COMPARE_GREATERTHANOREQUALTO",
	                       plan_substitute(time, p->relation, always, end), json_incref(bound));
}

static json_t *between(const struct plan_projection *p, json_t *time, json_t *lower, json_t *upper)
{
	return plan_all_of(json_pack("[o,o]", reaches(p, time, true, lower, false),
	                             reaches(p, time, false, upper, false)));
}

static json_t *by_day(const struct plan_projection *p, json_t *e)
{
	if (variation_of(p, e) == CONSTANT)
		return json_incref(e);
	const struct str type = str_of(ast_type(e));
	json_t *time = json_object_get(e, "input"), *lower = json_object_get(e, "lower"),
	       *upper = json_object_get(e, "upper");
	const bool turned = variation_of(p, json_object_get(e, "left")) == CONSTANT;
	if (ast_is(e, "COMPARISON")) {
		time = json_object_get(e, turned ? "right" : "left");
		lower = upper = json_object_get(e, turned ? "left" : "right");
	}
	if (variation_of(p, time) != RISING || variation_of(p, lower) != CONSTANT ||
	    variation_of(p, upper) != CONSTANT)
		return NULL;
	if (str_eqs(type, "COMPARE_BETWEEN") || str_eqs(type, "COMPARE_EQUAL"))
		return between(p, time, lower, upper);
	const bool less = str_starts(type, "COMPARE_LESS");
	return less || str_starts(type, "COMPARE_GREATER")
	               ? reaches(p, time, less == turned, lower, str_ends(type, "THAN"))
	               : NULL;
}

struct unrounding {
	const struct plan_projection *p;
	/* The first call that rounds the column, or NULL until one is found. */
	json_t **rounding;
	bool *remains; /* *remains is set if the column also occurs outside the rounding call. */
};

/* NOLINTNEXTLINE(misc-no-recursion): as above */
static json_t *unrounded(const void *arg, json_t *e)
{
	const struct unrounding *u = arg;
	if (data_is(e, "function_name", "roost_trino_round_time") &&
	    is_column(u->p, ast_argument(e, 0)) &&
	    variation_of(u->p, ast_argument(e, 1)) == CONSTANT &&
	    (!*u->rounding || json_equal(e, *u->rounding))) {
		*u->rounding = e;
		return ast_new_column(u->p->relation, u->p->column);
	}
	*u->remains |= is_column(u->p, e);
	return json_is_object(e) || json_is_array(e) ? data_copy_changed(e, unrounded, u) : NULL;
}

/* A time that Trino's cast has rounded lies in the same day, or is the next midnight. */
static json_t *by_day_if_rounded(const struct plan_projection *p, json_t *e)
{
	bool remains = false;
	_cleanup_json_ json_t *plain =
		unrounded(&(struct unrounding){ p, &(json_t *){ NULL }, &remains }, e);
	json_t *same_day = plain && !remains ? by_day(p, plain) : NULL;
	if (!same_day)
		return NULL;
	_cleanup_json_ json_t *midnight =
		ast_new_operator("+", ast_new_column(p->relation, p->column),
	                         ast_new_call1("to_microseconds", ast_new_int(DAY)));
	return plan_any_of(json_pack("[o,o]", same_day,
	                             plan_substitute(plain, p->relation, always, midnight)));
}

static json_t *project_atom(struct plan_projection *p, json_t *e)
{
	_cleanup_json_ json_t *columns = plan_columns_in(e, p->relation);
	if (json_array_size(columns) != 1 || !data_has(columns, p->column) || !plan_is_light(e))
		return NULL;
	if (!p->by_day)
		return json_incref(e);
	_cleanup_json_ json_t *expanded = ast_lower(e, NULL, 0);
	if (!p->shifted) {
		json_t *projected = by_day(p, expanded);
		return projected ? projected : by_day_if_rounded(p, expanded);
	}
	bool remains = false;
	_cleanup_json_ json_t *plain = unshifted(&(struct unshifting){ p, &remains }, expanded);
	return plain && !remains ? by_day(p, plain) : NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
json_t *plan_project(struct plan_projection *p, json_t *e)
{
	if (!ast_is(e, "CONJUNCTION"))
		return project_atom(p, e);
	const bool any = data_is(e, "type", "CONJUNCTION_OR");
	_cleanup_json_ json_t *operands = json_array();
	DATA_EACH(child, json_object_get(e, "children"))
		if (json_array_append_new(operands, plan_project(p, child)) < 0 && any)
			return NULL;
	if (!json_array_size(operands))
		return NULL;
	return any ? plan_any_of(TAKE_PTR(operands)) : plan_all_of(TAKE_PTR(operands));
}
