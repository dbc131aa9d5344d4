/* The conditions of outer joins that DuckDB evaluates wrongly. */
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/query/faults_priv.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { LEFT = 1, RIGHT = 2, BOTH = LEFT | RIGHT };

struct sides {
	const json_t *join;
	unsigned read;
};

static int note_side(void *arg, json_t *node, struct err *err)
{
	struct sides *s = arg;
	const char *relation = NULL, *column = NULL;
	(void)err;
	if (!ast_column(node, &relation, &column))
		return 0;
	if (ast_has_relation(json_object_get(s->join, "right"), relation))
		s->read |= RIGHT;
	else if (ast_has_relation(json_object_get(s->join, "left"), relation))
		s->read |= LEFT;
	return AST_SKIP;
}

static unsigned sides_of(const json_t *join, json_t *e)
{
	struct sides s = { .join = join };
	(void)ast_walk(e, note_side, &s, NULL);
	return s.read;
}

/* Returns whether the operands of a comparison read different inputs of the join. */
static bool compares_inputs(const json_t *join, const json_t *e)
{
	if (!ast_is(e, "COMPARISON"))
		return false;
	const unsigned left = sides_of(join, json_object_get(e, "left")),
		       right = sides_of(join, json_object_get(e, "right"));
	return (left == LEFT && right == RIGHT) || (left == RIGHT && right == LEFT);
}

/* == anti joins ============================================================================================== */
static int stop_at_subquery(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -ast_is(node, "SUBQUERY");
}

/* When DuckDB turns LEFT JOIN … WHERE key IS NULL into an anti join, it also drops the IS NULL filters of the right input that no
 * projection shields. Each condition that may become one is repeated in a hidden form; the original can still reach a scan or be a key. */
json_t *plan_faults_repeat_null_tests(const json_t *join)
{
	_cleanup_json_ json_t *given = json_array(), *all = json_array();
	bool changed = false;
	ast_conjuncts(json_object_get(join, "condition"), given);
	DATA_EACH(e, given) {
		const bool at_risk = !data_is(e, "type", "OPERATOR_IS_NOT_NULL") &&
		                     plan_faults_count_null_tests(e) && !compares_inputs(join, e);
		if (!at_risk ||
		    (!plan_tree_is_volatile(e) && ast_walk(e, stop_at_subquery, NULL, NULL) == 0))
			json_array_append(all, e);
		if (at_risk)
			json_array_append_new(all, plan_faults_hide(e));
		changed |= at_risk;
	}
	return changed ? ast_and(all) : NULL;
}

/* == range joins ============================================================================================= */
static bool is_equality(const json_t *e)
{
	return data_is(e, "type", "COMPARE_EQUAL") ||
	       data_is(e, "type", "COMPARE_NOT_DISTINCT_FROM");
}

static bool is_range(const json_t *e)
{
	return str_starts(str_of(ast_type(e)), "COMPARE_LESSTHAN") ||
	       str_starts(str_of(ast_type(e)), "COMPARE_GREATERTHAN");
}

/* Returns the conjuncts of the condition, with each BETWEEN as two comparisons. */
static json_t *split_condition(const json_t *join)
{
	_cleanup_json_ json_t *given = json_array();
	json_t *all = json_array();
	ast_conjuncts(json_object_get(join, "condition"), given);
	DATA_EACH(e, given) {
		json_t *input = json_object_get(e, "input");
		if (!data_is(e, "type", "COMPARE_BETWEEN") || plan_tree_is_volatile(input)) {
			json_array_append(all, e);
			continue;
		}
		json_array_append_new(
			all, ast_new_compare("COMPARE_GREATERTHANOREQUALTO", json_incref(input),
		                             json_incref(json_object_get(e, "lower"))));
		json_array_append_new(
			all, ast_new_compare("COMPARE_LESSTHANOREQUALTO", json_incref(input),
		                             json_incref(json_object_get(e, "upper"))));
	}
	return all;
}

struct comparisons {
	int equalities, others;
};

/* Counts the comparisons of both inputs that DuckDB's rewrites could make conditions of the join.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void count_comparisons(const json_t *join, json_t *e, bool negated, struct comparisons *c)
{
	const bool negates = data_is(e, "type", "OPERATOR_NOT");
	if (negates || ast_is(e, "CONJUNCTION")) {
		DATA_EACH(child, json_object_get(e, "children"))
			count_comparisons(join, child, negated != negates, c);
	} else if (ast_is(e, "BETWEEN")) {
		c->others += sides_of(join, e) == BOTH ? 2 : 0;
	} else if (compares_inputs(join, e)) {
		c->equalities += is_equality(e) && !negated;
		c->others += !is_equality(e) || negated;
	}
}

/* IEJoin sorts by two ranges. If it has a third comparison and also another condition, it marks the wrong rows of an outer join as
 * matched. So the further comparisons become part of that other condition. An equality is no protection: statistics may remove it. */
json_t *plan_faults_limit_ranges(const json_t *join)
{
	enum { SORTED = 2 };
	struct comparisons total = { 0 };
	count_comparisons(join, json_object_get(join, "condition"), false, &total);
	if (total.others <= SORTED)
		return NULL;
	_cleanup_json_ json_t *given = split_condition(join), *all = json_array();
	bool has_other = false;
	int ranges = 0;
	DATA_EACH(e, given) {
		struct comparisons own = { 0 };
		count_comparisons(join, e, false, &own);
		const bool is_plain = compares_inputs(join, e),
			   stays = !own.others || own.equalities ||
		                   (is_plain && is_range(e) && ++ranges <= SORTED);
		has_other |= !is_plain;
		json_array_append_new(all, stays ? json_incref(e) : plan_faults_hide(e));
	}
	return has_other ? ast_and(all) : NULL;
}
