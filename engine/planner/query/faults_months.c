/* DuckDB treats two interval constants as the same expression if they are equal at 30 days a month. It then computes only one of day + 1 month and
 * day + 30 days. So a call with months gets a form that no call with days has. */
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/planner/query/faults_priv.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum interval { NO_INTERVAL, OF_TIME = 1, OF_MONTHS = 2, OF_BOTH = OF_TIME | OF_MONTHS };

static const struct {
	const char *name;
	enum interval makes;
} constructors[] = {
	{ "to_years", OF_MONTHS },      { "to_quarters", OF_MONTHS },
	{ "to_months", OF_MONTHS },     { "to_weeks", OF_TIME },
	{ "to_days", OF_TIME },         { "to_hours", OF_TIME },
	{ "to_minutes", OF_TIME },      { "to_seconds", OF_TIME },
	{ "to_milliseconds", OF_TIME }, { "to_microseconds", OF_TIME },
};

/* DuckDB has a second name for + and -, which costs nothing. */
static const struct arithmetic {
	const char *sign, *name;
	bool scales; /* One interval operand makes the result an interval. */
} operators[] = {
	{ "+", "add", false },
	{ "-", "subtract", false },
	{ "*", "multiply", true },
	{ "/", NULL, true },
};

static const struct arithmetic *arithmetic_of(const char *name)
{
	for (const struct arithmetic *a = operators; a < operators + ARRAY_LEN(operators); a++)
		if (strcmp(name, a->sign) == 0 || (a->name && strcmp(name, a->name) == 0))
			return a;
	return NULL;
}

static enum interval united(enum interval a, enum interval b)
{
	return (enum interval)(a | b);
}

/* Trino's date_add() casts its unit to an interval. */
static int stop_at_month_unit(void *arg, json_t *node, struct err *err)
{
	const char *text = data_text(node, "literal.text");
	(void)arg;
	(void)err;
	return -(strcasestr(text, "month") || strcasestr(text, "quarter") ||
	         strcasestr(text, "year"));
}

/* Returns the kind of interval that an expression yields. The depth is small, because this runs for each call of a long formula.
 * NOLINTNEXTLINE(misc-no-recursion): limited by depth */
static enum interval interval_of(const json_t *e, int depth)
{
	if (!e || depth == 0)
		return NO_INTERVAL;
	enum interval found = NO_INTERVAL;
	if (ast_is(e, "CAST") &&
	    str_caseeqs(str_of(data_text(e, "type_expr.type_name")), "INTERVAL")) {
		json_t *child = json_object_get(e, "child");
		found = interval_of(child, depth - 1);
		return found                                                 ? found
		       : ast_walk(child, stop_at_month_unit, NULL, NULL) < 0 ? OF_MONTHS
		                                                             : OF_TIME;
	}
	if (!ast_is(e, "FUNCTION")) {
		DATA_EACH(check, json_object_get(e, "case_checks"))
			found = united(found,
			               interval_of(json_object_get(check, "then_expr"), depth - 1));
		DATA_EACH(child, data_is(e, "type", "OPERATOR_COALESCE")
		                         ? json_object_get(e, "children")
		                         : NULL)
			found = united(found, interval_of(child, depth - 1));
		return united(found, interval_of(json_object_get(e, "else_expr"), depth - 1));
	}
	const char *name = ast_str(e, "function_name");
	for (size_t i = 0; str_starts(str_of(name), "to_") && i < ARRAY_LEN(constructors); i++)
		if (strcmp(name, constructors[i].name) == 0)
			return constructors[i].makes;
	const struct arithmetic *a = arithmetic_of(name);
	for (size_t i = 0; a && i < ast_arg_count(e); i++) {
		const enum interval operand = interval_of(ast_argument(e, i), depth - 1);
		if (operand == NO_INTERVAL && !a->scales)
			return NO_INTERVAL;
		found = united(found, operand);
	}
	return found;
}

enum { DEPTH_MAX = 8 };

static bool has_months(const json_t *e)
{
	return interval_of(e, DEPTH_MAX) & OF_MONTHS;
}

bool plan_faults_frames_months(const json_t *window)
{
	return has_months(json_object_get(window, "start_expr")) ||
	       has_months(json_object_get(window, "end_expr"));
}

json_t *plan_faults_hide_orders(const json_t *window)
{
	json_t *orders = json_array();
	DATA_EACH(order, json_object_get(window, "orders")) {
		json_t *copy = json_copy(order);
		json_object_set_new(copy, "expression",
		                    plan_faults_hide(json_object_get(order, "expression")));
		json_array_append_new(orders, copy);
	}
	return orders;
}

json_t *plan_distinguish_months(json_t *call)
{
	const char *name = ast_str(call, "function_name");
	const struct arithmetic *a = arithmetic_of(name);
	const size_t n = ast_arg_count(call);
	json_t *first = ast_argument(call, 0), *second = ast_argument(call, 1);
	if (a && n == 2 && has_months(first) && a->scales)
		return ast_new_call2(name, json_incref(first), plan_faults_hide(second));
	/* A month and 30 days must also differ from two months. */
	if (a && a->name && n == 2 && interval_of(second, DEPTH_MAX) == OF_BOTH)
		return ast_new_call2(a->name, plan_faults_hide(first), json_incref(second));
	if (a && n == 2 && (has_months(first) || has_months(second)))
		return a->scales ? ast_new_call2(name, plan_faults_hide(first), json_incref(second))
		                 : ast_new_call2(a->name, json_incref(first), json_incref(second));
	const bool is_series =
		strcmp(name, "generate_series") == 0 || strcmp(name, "roost_trino_sequence") == 0;
	if (n != 3 || !is_series || !has_months(ast_argument(call, 2)))
		return NULL;
	return ast_new_function(name, json_pack("[o,o,o]", plan_faults_hide(first),
	                                        plan_faults_hide(second), ast_arg(call, 2)));
}
