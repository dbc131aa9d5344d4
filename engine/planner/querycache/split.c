#include "engine/planner/querycache/split.h"

#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/common/types/names.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/functions/aggregates.h"
#include "lib/data/json.h"

struct phases {
	struct planner *p;
	json_t *select;
	size_t fact;     /* number of the scan that is distributed */
	json_t *groups;  /* group expressions */
	json_t *calls;   /* distinct aggregate calls */
	json_t *partial; /* select list of the fact stage */
	const char *why; /* why not */
};

static int no(struct phases *f, const char *why)
{
	f->why = why;
	return AST_SKIP;
}

static bool is_number_type(const char *type)
{
	return types_is_numeric(types_parse(type));
}

static bool is_number(const struct plan_query *q, json_t *e);

static bool is_number_case(const struct plan_query *q, const json_t *e)
{
	size_t i;
	json_t *check, *otherwise = json_object_get(e, "else_expr");
	json_array_foreach(json_object_get(e, "case_checks"), i, check)
	{
		if (!is_number(q, json_object_get(check, "then_expr")))
			return false;
	}
	return strcmp(ast_str(json_object_get(otherwise, "literal"), "kind"), "NULL_LITERAL") ==
	               0 ||
	       is_number(q, otherwise);
}

/* Whether an expression is surely a number, so that its average is a sum over a count. */
static bool is_number(const struct plan_query *q, json_t *e)
{
	const char *relation, *column, *kind = ast_str(json_object_get(e, "literal"), "kind");
	if (ast_column(e, &relation, &column)) {
		const struct plan_scan *s = plan_query_find(q, relation);
		for (size_t i = 0; s && i < s->table->n_columns; i++) {
			if (strcmp(s->table->columns[i].name, column) == 0)
				return is_number_type(s->table->columns[i].type);
		}
		return false;
	}
	if (ast_is(e, "CONSTANT"))
		return strcmp(kind, "INTEGER") == 0 || strcmp(kind, "NUMERIC") == 0;
	if (ast_is(e, "CAST"))
		return is_number_type(ast_str(json_object_get(e, "type_expr"), "type_name"));
	if (ast_is(e, "CALL"))
		return is_number(q, json_object_get(e, AST_CALL_BODY));
	if (ast_is(e, "CASE"))
		return is_number_case(q, e);
	const struct plan_function *f = plan_function_called(ast_str(e, "function_name"));
	if (!ast_is(e, "FUNCTION") || !f || !(f->flags & PLAN_FN_NUMERIC))
		return false;
	size_t i;
	json_t *a;
	json_array_foreach(json_object_get(e, "arguments"), i, a)
	{
		if (!is_number(q, json_object_get(a, "expression")))
			return false;
	}
	return true;
}

static bool is_aggregate(const json_t *e)
{
	const struct plan_function *f =
		ast_is(e, "FUNCTION") ? plan_function_called(ast_str(e, "function_name")) : NULL;
	return f && (f->flags & PLAN_FN_AGGREGATE);
}

static bool splits(const struct phases *f, const json_t *e)
{
	const struct plan_aggregate *a =
		plan_aggregate(ast_str(e, "function_name"), ast_arg_count(e));
	return a && !data_get(e, "order_bys.orders.0") &&
	       (a->idempotent || !data_get_bool(e, "distinct", false)) &&
	       (a->how != PLAN_MERGE_MEAN || is_number(f->p->q, ast_argument(e, 0)));
}

static bool is_of_distinct(const json_t *e)
{
	return json_is_true(json_object_get(e, "distinct")) && ast_arg_count(e) == 1 &&
	       !json_is_object(json_object_get(e, "filter")) &&
	       !json_array_size(data_get(e, "order_bys.orders"));
}

static bool holds(const json_t *array, const json_t *e)
{
	size_t i;
	json_t *item;
	json_array_foreach(array, i, item)
	{
		if (json_equal(item, e))
			return true;
	}
	return false;
}

/* What stands in the way anywhere in the query; collects the aggregate calls. */
static int check_expression(void *arg, json_t *e, struct err *err)
{
	struct phases *f = arg;
	(void)err;
	if (f->why)
		return AST_SKIP;
	if (ast_is(e, "SUBQUERY") || strcmp(ast_type(e), "SUBQUERY") == 0)
		return no(f, "it contains a subquery");
	if (!is_aggregate(e))
		return 0;
	if (is_of_distinct(e)) { /* the values become groups, and the call stays as it is */
		json_array_append_new(f->groups,
		                      json_deep_copy(data_get(e, "arguments.0.expression")));
		return 0;
	}
	if (!splits(f, e))
		return no(f, "an aggregate does not support two-phase aggregation");
	_cleanup_json_ json_t *call = json_deep_copy(e);
	ast_alias(call, "");
	if (!holds(f->calls, call))
		json_array_append(f->calls, call);
	return AST_SKIP;
}

/* Scans that may be split over nodes while the others are whole at each: those not on the NULL side of a join. */
static bool check_from(struct phases *f, const json_t *ref, bool may, bool *distributable)
{
	const char *type = ast_str(ref, "join_type");
	if (strcmp(ast_type(ref), "BASE_TABLE") == 0) {
		const struct plan_scan *s = plan_query_find(f->p->q, ast_str(ref, "table_name"));
		if (s && may)
			distributable[s - f->p->q->scans] = true;
		return s != NULL;
	}
	bool left = strcmp(type, "LEFT") == 0;
	if (strcmp(ast_type(ref), "JOIN") != 0 || (!left && strcmp(type, "INNER") != 0))
		return false;
	left |= strcmp(ast_str(ref, "ref_type"), "ASOF") == 0; /* a row must see all candidates */
	return check_from(f, json_object_get(ref, "left"), may, distributable) &&
	       check_from(f, json_object_get(ref, "right"), may && !left, distributable);
}

static int choose_fact(struct phases *f)
{
	const struct plan_query *q = f->p->q;
	autofree bool *distributable = xcalloc(q->n_scans + 1, sizeof(bool));
	if (!check_from(f, json_object_get(f->select, "from_table"), true, distributable))
		return no(f, "FROM is not a join of tables");
	f->fact = SIZE_MAX;
	for (size_t i = 0; i < q->n_scans; i++) {
		if (distributable[i] && (f->fact == SIZE_MAX ||
		                         q->scans[i].table->rows > q->scans[f->fact].table->rows))
			f->fact = i;
	}
	if (f->fact == SIZE_MAX)
		return no(f, "FROM is not a join of tables");
	for (size_t i = 0; i < q->n_scans; i++) {
		if (i != f->fact && plan_scan_bytes(&q->scans[i]) > PLAN_BROADCAST_BYTES)
			return no(f, "two large tables are joined");
	}
	return 0;
}

static bool modifiers_fit(struct phases *f)
{
	size_t i;
	json_t *m;
	json_array_foreach(json_object_get(f->select, "modifiers"), i, m)
	{
		if (json_array_size(json_object_get(m, "distinct_on_targets")) > 0)
			return false;
	}
	return true;
}

static void check(struct phases *f)
{
	const json_t *node = f->select;
	if (strcmp(ast_type(node), "SELECT_NODE") != 0)
		(void)no(f, "it is a set operation");
	else if (json_array_size(json_object_get(json_object_get(node, "cte_map"), "map")) > 0)
		(void)no(f, "it has a WITH");
	else if (json_is_object(json_object_get(node, "qualify")) || !modifiers_fit(f))
		(void)no(f, "it has QUALIFY or DISTINCT ON");
	if (!f->why)
		(void)ast_walk(f->select, check_expression, f, NULL);
	if (!f->why)
		(void)choose_fact(f);
}

static json_t *call_over(const char *name, json_t *e)
{
	return ast_new_function(name, json_pack("[o]", e));
}

static json_t *partial_column(size_t i)
{
	char name[24];
	snprintf(name, sizeof(name), "o%zu", i);
	return ast_new_column(PLAN_PARTIAL, name);
}

/* How the partial results of call i (for an average a sum, then a count) become its value. */
static json_t *combine(const struct phases *f, size_t i)
{
	const char *name = ast_str(json_array_get(f->calls, i), "function_name");
	const struct plan_aggregate *a = plan_aggregate(name, 1);
	size_t at = json_array_size(f->groups) + i;
	for (size_t k = 0; k < i; k++)
		at += data_is(json_array_get(f->calls, k), "function_name", "avg");
	json_t *sum = call_over(a->merge, partial_column(at));
	if (a->how == PLAN_MERGE_COUNT)
		/* With more groups than the query has there may be no partial row. */
		return ast_new_cast(ast_new_coalesce(sum, ast_new_int(0)), "BIGINT");
	if (a->how == PLAN_MERGE_PLAIN)
		return sum;
	return ast_new_operator("/", ast_new_cast(sum, "DOUBLE"),
	                        ast_new_cast(call_over("sum", partial_column(at + 1)), "DOUBLE"));
}

/* An expression of the query as one over the partial rows: groups and calls become their columns. */
static json_t *to_final(void *arg, json_t *e)
{
	struct phases *f = arg;
	const char *alias = ast_str(e, "alias");
	_cleanup_json_ json_t *bare = json_copy(e);
	json_object_set_new(bare, "alias", json_string(""));
	size_t i;
	json_t *item;
	json_array_foreach(f->groups, i, item)
	{
		if (json_equal(item, bare))
			return ast_alias(partial_column(i), alias);
	}
	json_array_foreach(f->calls, i, item)
	{
		if (json_equal(item, bare))
			return ast_alias(combine(f, i), alias);
	}
	return NULL;
}

static int check_leftover(void *arg, json_t *e, struct err *err)
{
	struct phases *f = arg;
	const char *relation, *column;
	(void)err;
	if (ast_is(e, "COLUMN_REF") &&
	    !(ast_column(e, &relation, &column) && strcmp(relation, PLAN_PARTIAL) == 0))
		return no(f, "a column is neither grouped nor aggregated");
	return 0;
}

void plan_add_partial_column(json_t *list, json_t *e)
{
	char name[24];
	snprintf(name, sizeof(name), "o%zu", json_array_size(list));
	json_array_append_new(list, ast_alias(e, name));
}

static void aggregate_partials(struct phases *f)
{
	size_t i;
	json_t *e;
	json_array_foreach(f->groups, i, e) plan_add_partial_column(f->partial, json_deep_copy(e));
	json_array_foreach(f->calls, i, e)
	{
		json_t *first = json_deep_copy(e);
		plan_add_partial_column(f->partial, first);
		if (strcmp(ast_str(e, "function_name"), "avg") == 0) {
			json_t *count = json_deep_copy(e);
			json_object_set_new(first, "function_name", json_string("sum"));
			json_object_set_new(count, "function_name", json_string("count"));
			plan_add_partial_column(f->partial, count);
		}
	}
}

/* The last stage of an aggregation: the query itself over the partial rows. */
static json_t *aggregate_final(struct phases *f)
{
	json_t *last = json_deep_copy(f->select);
	json_object_set_new(last, "from_table", ast_new_table(PLAN_PARTIAL));
	json_object_set_new(last, "where_clause", json_null());
	ast_replace(last, to_final, f);
	(void)ast_walk(last, check_leftover, f, NULL);
	return last;
}

void plan_group_by_all(json_t *select)
{
	json_t *all = json_array();
	for (size_t i = 0; i < json_array_size(json_object_get(select, "group_expressions")); i++)
		json_array_append_new(all, json_integer((json_int_t)i));
	json_object_set_new(select, "group_sets",
	                    json_array_size(all) ? json_pack("[o]", all) : all);
}

static json_t *aggregate_fact(struct phases *f)
{
	aggregate_partials(f);
	json_t *fact = ast_new_select(json_incref(f->partial),
	                              json_deep_copy(json_object_get(f->select, "from_table")),
	                              json_deep_copy(json_object_get(f->select, "where_clause")));
	json_object_set_new(fact, "group_expressions", json_deep_copy(f->groups));
	plan_group_by_all(fact);
	return fact;
}

struct sorted {
	char *text;
	json_t *tree;
};

static int by_text(const void *a, const void *b)
{
	return strcmp(((const struct sorted *)a)->text, ((const struct sorted *)b)->text);
}

void plan_sort_trees(json_t *list)
{
	size_t n = json_array_size(list);
	if (n < 2)
		return;
	autofree struct sorted *all = xcalloc(n, sizeof(*all));
	for (size_t i = 0; i < n; i++)
		all[i] = (struct sorted){ data_json_text(json_array_get(list, i)),
			                  json_incref(json_array_get(list, i)) };
	qsort(all, n, sizeof(*all), by_text);
	json_array_clear(list);
	for (size_t i = 0; i < n; i++) {
		if (i + 1 == n || by_text(&all[i], &all[i + 1]) != 0)
			json_array_append(list, all[i].tree);
		json_decref(all[i].tree);
		free(all[i].text);
	}
}

static int find_column(void *found, json_t *e, struct err *err)
{
	(void)err;
	*(bool *)found |= ast_is(e, "COLUMN_REF");
	return 0;
}

/* A constant would be taken for the same one in ORDER BY or LIMIT. */
static void order_to_keep(struct phases *f)
{
	if (!json_array_size(f->groups) && !json_array_size(f->calls))
		(void)no(f, "it has no aggregate directly over its tables");
	for (size_t i = 0; i < json_array_size(f->groups); i++) {
		bool found = false;
		(void)ast_walk(ast_alias(json_array_get(f->groups, i), ""), find_column, &found,
		               NULL);
		if (!found)
			(void)no(f, "it is grouped by a constant");
	}
	plan_sort_trees(f->groups);
	plan_sort_trees(f->calls);
}

const char *plan_split(struct planner *p, json_t *select, struct plan_split *ret)
{
	_cleanup_json_ json_t *calls = json_array();
	_cleanup_json_ json_t *partial = json_array();
	_cleanup_json_ json_t *groups =
		json_deep_copy(json_object_get(select, "group_expressions"));
	struct phases f = {
		.p = p, .select = select, .groups = groups, .calls = calls, .partial = partial
	};
	check(&f);
	if (!f.why)
		order_to_keep(&f);
	if (f.why)
		return f.why;
	ret->fact = f.fact;
	ret->last = aggregate_final(&f);
	ret->partial = aggregate_fact(&f);
	return f.why;
}

void plan_split_free(struct plan_split *s)
{
	json_decref(s->partial);
	json_decref(s->last);
}
