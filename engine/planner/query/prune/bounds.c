#include "engine/planner/query/prune/bounds.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/query/prune/witness.h"
#include "engine/planner/query/rules.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"
#include "lib/data/shared_copy.h"

/* The aggregates of a SELECT over all rows of one scan. */
struct aggregates {
	const struct plan_scan *scan;
	const char *column; /* The column that is the argument of each min() and max(). */
	bool min, max;
	json_t *counts; /* The calls of count(*) found so far, or NULL if they are not allowed. */
};

static bool is_count_of_rows(const json_t *call)
{
	return data_is(call, "function_name", "count_star") ||
	       (data_is(call, "function_name", "count") && ast_arg_count(call) == 1 &&
	        plan_constant(ast_argument(call, 0), "INTEGER"));
}

static int find_aggregate(void *aggregates, json_t *node, struct err *err)
{
	struct aggregates *a = aggregates;
	const struct plan_function *f = plan_function_of(node);
	const char *relation = NULL, *column = NULL;
	(void)err;
	if (ast_is(node, "COLUMN_REF") || ast_is(node, "SUBQUERY") || ast_is(node, "WINDOW") ||
	    (ast_is(node, "FUNCTION") && !f) || json_is_object(json_object_get(node, "filter")))
		return -1;
	if (!f || !(f->flags & PLAN_FN_AGGREGATE))
		return 0;
	if (is_count_of_rows(node))
		return data_get_bool(node, "distinct", false) ||
		                       json_array_append(a->counts, node) < 0
		               ? -1
		               : AST_SKIP;
	const bool min = data_is(node, "function_name", "min"),
		   max = data_is(node, "function_name", "max");
	if (!(min || max) || ast_arg_count(node) != 1 ||
	    !ast_column(ast_argument(node, 0), &relation, &column) ||
	    strcmp(relation, a->scan->name) != 0 || (a->column && strcmp(a->column, column) != 0))
		return -1;
	a->column = column;
	a->min |= min;
	a->max |= max;
	return AST_SKIP;
}

/* Returns true if the SELECT only aggregates all rows of one scan. A row access policy adds a WHERE or a derived table, so a table with
 * one never qualifies. */
static bool find_aggregates(const struct plan_query *q, json_t *select, struct aggregates *a)
{
	static const char *const clauses[] = { "where_clause",      "having",
		                               "qualify",           "sample",
		                               "from_table.sample", "group_expressions.0" };
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
		if (json_is_object(data_get(select, clauses[i])))
			return false;
	a->scan = plan_query_find(q, data_text(select, "from_table.table_name"));
	return a->scan && a->scan->table != q->target && !data_get(select, "group_sets.0") &&
	       ast_walk(json_object_get(select, "select_list"), find_aggregate, a, NULL) == 0 &&
	       ast_walk(json_object_get(select, "modifiers"), find_aggregate, a, NULL) == 0;
}

static const struct plan_reading *only_reading(struct plan_pruner *p, const struct plan_scan *s)
{
	const struct plan_readings *readings = plan_readings_of(p, s);
	return readings && readings->all.n == 1 ? readings->all.v : NULL;
}

/* == min and max ============================================================================================= */
/* Builds the condition that e is at least the bound for max(), or does not exceed it for min(). */
static json_t *reaching(const struct plan_witness *w, json_t *e, bool max, json_t *bound)
{
	return ast_new_compare(max               ? "COMPARE_GREATERTHANOREQUALTO"
	                       : w->is_exclusive ? "COMPARE_LESSTHAN"
	                                         : "COMPARE_LESSTHANOREQUALTO",
	                       json_deep_copy(e), bound);
}

static void bound_aggregate(struct plan_pruner *p, struct plan_scan *s, json_t *select)
{
	struct aggregates a = { 0 };
	if (!find_aggregates(p->q, select, &a) || a.scan != s || !a.column)
		return;
	_cleanup_json_ json_t *column = ast_new_column(s->name, a.column), *any = json_array();
	for (int max = !a.min; max <= a.max; max++) {
		const struct plan_witness w = plan_find_witness(p, s->table, a.column, max);
		if (!w.literal)
			return;
		json_array_append_new(any, reaching(&w, column, max, w.literal));
	}
	json_array_append_new(s->conditions, plan_any_of(TAKE_PTR(any)));
}

static bool is_constant(json_t *e)
{
	_cleanup_(plan_condition_freep) struct plan_condition *c =
		plan_condition_new(json_incref(e));
	return plan_condition_is_of(c, NULL);
}

/* Returns the operand in which a time expression is non-decreasing, or NULL. Adding months preserves only the order of a midnight and
 * later times, so there may be one addition, and the bound must be a midnight. */
static json_t *rising_operand(json_t *e, int *additions)
{
	const struct str name = str_of(ast_str(e, "function_name"));
	if (data_is(e, "type_expr.type_name", "DATE") ||
	    data_is(e, "type_expr.type_name", "TIMESTAMP"))
		return json_object_get(e, "child");
	/* The witness of an instant has a margin of a day, which exceeds any step back of the clocks. */
	if (str_eqs(name, "roost_moment") || str_eqs(name, PLAN_SHIFT_ZONE))
		return ast_argument(e, 0);
	if (str_eqs(name, "date_trunc") && is_constant(ast_argument(e, 0)))
		return ast_argument(e, 1);
	return (str_eqs(name, "+") || str_eqs(name, "-")) && ast_arg_count(e) == 2 &&
	                       is_constant(ast_argument(e, 1)) && !(*additions)++
	               ? ast_argument(e, 0)
	               : NULL;
}

/* Follows rising_operand() to the min() or max() of a scalar subquery. Returns that subquery within e, or NULL. */
static json_t *find_extreme(json_t *e, json_t **ret_aggregate, bool *ret_bare)
{
	json_t *subquery = NULL;
	int additions = 0;
	*ret_bare = true;
	while (e && !data_is(e, "function_name", "min") && !data_is(e, "function_name", "max")) {
		if (!subquery && data_is(e, "subquery_type", "SCALAR")) {
			subquery = e;
			e = data_get(e, "subquery.node.select_list.0");
			continue;
		}
		*ret_bare = false;
		e = rising_operand(e, &additions);
	}
	*ret_aggregate = e;
	return e ? subquery : NULL;
}

/* Adds a bound for `side` if it is compared with a min() or max() in `other`. `equals` and `above` describe the comparison. */
static void bound_comparison(struct plan_pruner *p, struct plan_scan *s,
                             const struct plan_condition *c, json_t *side, const json_t *other,
                             bool equals, bool above)
{
	_cleanup_(plan_condition_freep) struct plan_condition *ours =
		plan_condition_new(json_incref(side));
	if (!ours->relations.n || !plan_condition_is_of(ours, s->name) || !plan_is_light(other))
		return;
	_cleanup_json_ json_t *bound = ast_expanded(other);
	json_t *aggregate = NULL;
	bool bare = false;
	json_t *subquery = find_extreme(bound, &aggregate, &bare);
	const bool max = data_is(aggregate, "function_name", "max");
	struct aggregates a = { 0 };
	if (!subquery || !(equals || above == max) ||
	    !find_aggregates(p->q, data_get(subquery, "subquery.node"), &a) ||
	    !(bare ||
	      (max && types_is_time(types_parse(plan_column_type(a.scan->table, a.column))))))
		return;
	const struct plan_witness w = plan_find_witness(p, a.scan->table, a.column, max);
	if (!w.literal)
		return;
	const char *type = plan_column_type(a.scan->table, a.column);
	plan_become(aggregate,
	            bare ? w.literal : ast_new_cast(ast_new_cast(w.literal, "DATE"), type));
	plan_become(subquery, json_incref(data_get(subquery, "subquery.node.select_list.0")));
	json_array_append_new(s->conditions, reaching(&w, side, max, TAKE_PTR(bound)));
	vec_push(&p->linked, c);
}

void plan_add_bounds(struct plan_pruner *p, struct plan_scan *s)
{
	const struct plan_reading *r = only_reading(p, s);
	if (r && r->select)
		bound_aggregate(p, s, r->select);
	for (size_t i = 0; r && i < r->conditions.n; i++) {
		const struct plan_condition *c = r->conditions.v[i];
		const struct str type = str_of(ast_type(c->e));
		const bool equals = str_eqs(type, "COMPARE_EQUAL"),
			   greater = str_starts(type, "COMPARE_GREATER");
		json_t *left = json_object_get(c->e, "left"),
		       *right = json_object_get(c->e, "right");
		if (!c->nested || c->stopped || c->opaque ||
		    !(equals || greater || str_starts(type, "COMPARE_LESS")))
			continue;
		bound_comparison(p, s, c, left, right, equals, greater);
		bound_comparison(p, s, c, right, left, equals, !greater);
	}
}

/* == count =================================================================================================== */
static bool replace_counts(struct plan_pruner *p, struct plan_scan *s, json_t *select)
{
	_cleanup_json_ json_t *counts = json_array();
	struct aggregates a = { .counts = counts };
	if (!find_aggregates(p->q, select, &a) || a.scan != s || a.column ||
	    !json_array_size(counts))
		return false;
	const int64_t rows = plan_count_rows(p, s->table);
	if (rows < 0)
		return false;
	DATA_EACH(count, counts)
		plan_become(count, ast_new_cast(ast_new_int(rows), "BIGINT"));
	_cleanup_json_ json_t *empty = ast_new_select(json_array(), NULL, NULL);
	json_object_set(select, "from_table", json_object_get(empty, "from_table"));
	json_object_set_new(select, "aggregate_handling", json_string("STANDARD_HANDLING"));
	/* The tree from before merging would count the rows of a scan that now has no files. */
	json_decref(TAKE_PTR(p->q->unmerged));
	return s->empty = true;
}

void plan_count_from_manifests(struct plan_pruner *p, const struct plan_table *t)
{
	for (struct plan_scan *s = p->q->scans; s && s < p->q->scans + p->q->n_scans; s++) {
		if (!p->looks_up || s->table != t || s->empty || json_array_size(s->filters) ||
		    !plan_pruner_applies(p, PLAN_RULE_BOUNDS))
			continue;
		const struct plan_reading *r = only_reading(p, s);
		if (r && r->select && replace_counts(p, s, r->select))
			plan_pruner_clear(p); /* What was derived borrows from the old tree. */
	}
}
