/* Operators of a plan as the tree. A projection that only hands columns on becomes no operator: it only changes by which
 * position the operators above find a column. */
#include <stdio.h>
#include <stdlib.h>

#include "engine/parser/functions/aggregates.h"
#include "engine/planner/rel/rel_priv.h"
#include "lib/base/str.h"
#include "lib/base/stack.h"

static int read_node(struct rel_reader *r, const json_t *o, struct rel_view *ret);

int rel_read_kid(struct rel_reader *r, const json_t *o, size_t i, struct rel_view *ret)
{
	const json_t *k = json_array_get(rel_key(o, "children"), i);
	return k ? read_node(r, k, ret) : rel_unknown(r, "an operator", "without its input");
}

int rel_read_map(struct rel_reader *r, const json_t *map, const struct rel_cols *from,
                 struct rel_cols *ret)
{
	size_t i;
	const json_t *at;
	if (!json_array_size(map)) {
		*ret = rel_cols_new(r->q, from->v, from->n, 0);
		return 0;
	}
	*ret = rel_cols_new(r->q, NULL, 0, json_array_size(map));
	json_array_foreach(map, i, at)
	{
		if (!json_is_integer(at) || (size_t)json_integer_value(at) >= from->n)
			return rel_unknown(r, "a projection", "out of range");
		rel_cols_push(ret, from->v[json_integer_value(at)]);
	}
	return 0;
}

static uint32_t add_column(struct rel_query *q, struct rel_view *v, const struct rel_expr *x,
                           const char *type)
{
	uint32_t col = rel_column_new(q, type);
	if (!rel_can_compute(v->node, x)) {
		struct rel *p = rel_new(q, REL_PROJECT, 1);
		p->kids[0] = v->node;
		p->cols = rel_cols_new(q, v->node->cols.v, v->node->cols.n, 1);
		v->node = p;
	}
	rel_made_push(q, v->node, col, x);
	rel_cols_push(&v->node->cols, col);
	return col;
}

int rel_as_column(struct rel_reader *r, const json_t *e, struct rel_view *v, uint32_t *ret)
{
	const struct rel_expr *x = NULL;
	int rc = rel_over(r, e, &v->cols, &x);
	if (rc == 0 && !rel_expr_column(x, ret))
		*ret = add_column(r->q, v, x, rel_type_of(r, e, &v->cols));
	return rc;
}

static int scan_filters(struct rel_reader *r, const json_t *o, const struct rel_cols *all,
                        struct rel *n)
{
	const json_t *filters = rel_key(o, "table_filters"), *f;
	const char *const lists[] = { "filters", "multi_column_filters" };
	for (size_t list = 0; list < ARRAY_LEN(lists); list++) {
		size_t i;
		json_array_foreach(rel_key(filters, lists[list]), i, f)
		{
			const json_t *value = rel_key(f, "value") ? rel_key(f, "value") : f;
			value = rel_key(value, "filter") ? rel_key(value, "filter") : value;
			const struct rel_expr *e = NULL;
			struct rel_cols cols = { 0 };
			int64_t at = json_integer_value(rel_key(f, "key"));
			int rc =
				list ? rel_read_map(r, rel_key(value, "column_indexes"), all, &cols)
				     : 0;
			if (list == 0 && (at < 0 || (size_t)at >= all->n))
				rc = rel_unknown(r, "a filter", "out of range");
			else if (list == 0)
				cols = (struct rel_cols){ .v = &all->v[at], .n = 1 };
			if (rc == 0)
				rc = rel_table_filter(r, value, &cols, &e);
			if (rc != 0)
				return rc;
			if (e)
				rel_exprs_push(r->q, &n->where, e);
		}
	}
	return 0;
}

static int get(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	const char *table = rel_key_text(rel_key(o, "function_data"), "table");
	const json_t *names = rel_key(o, "names"), *indexes = rel_key(o, "column_indexes"), *c;
	const json_t *types = rel_key(o, "returned_types");
	uint64_t number;
	if (strcmp(rel_function_name(o), "seq_scan") != 0)
		return rel_read_series(r, o, ret);
	if (strncmp(table, "__s", 3) != 0 ||
	    str_to_u64((struct str){ table + 3, strcspn(table + 3, "_") }, &number) < 0)
		return rel_unknown(r, "a scan of", rel_function_name(o));
	struct rel *n = rel_new(r->q, REL_SCAN, 0);
	n->number = (uint32_t)number;
	n->sources = rel_alloc(r->q, (json_array_size(indexes) + 1) * sizeof(*n->sources));
	struct rel_cols all = rel_cols_new(r->q, NULL, 0, json_array_size(indexes));
	size_t i;
	json_array_foreach(indexes, i, c)
	{
		/* Beyond the columns: a row's number, when only rows are counted. */
		const json_t *at = rel_key(c, "index");
		size_t k = json_is_integer(at) ? (size_t)json_integer_value(at) : SIZE_MAX;
		const char *name = json_string_value(json_array_get(names, k));
		const json_t *type = json_array_get(types, k);
		uint32_t col = rel_column_new(r->q, name ? rel_type_name(r, type) : "INTEGER");
		r->q->columns[col].name = name ? rel_strndup(r->q, name, strlen(name)) : NULL;
		n->sources[n->n_sources++] = (struct rel_source){ col, r->q->columns[col].name };
		rel_cols_push(&all, col);
	}
	int rc = scan_filters(r, o, &all, n);
	if (rel_is_volatile(n))
		return rel_unknown(r, "a scan with", "a non-deterministic filter");
	n->cols = all;
	ret->node = n;
	return rc == 0 ? rel_read_map(r, rel_key(o, "projection_ids"), &all, &ret->cols) : rc;
}

static bool stands(const struct rel_exprs *list, const struct rel_expr *e)
{
	for (size_t i = 0; i < list->n; i++) {
		if (rel_expr_same(list->v[i], e))
			return true;
	}
	return false;
}

static int filter(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	struct rel_view v;
	int rc = rel_read_kid(r, o, 0, &v);
	if (rc != 0)
		return rc;
	struct rel *n = rel_new(r->q, REL_FILTER, 1);
	n->kids[0] = v.node;
	n->cols = v.node->cols;
	size_t i;
	const json_t *e;
	json_array_foreach(rel_key(o, "expressions"), i, e)
	{
		const struct rel_expr *x;
		rc = rel_over(r, e, &v.cols, &x);
		if (rc != 0)
			return rc;
		/* What was pushed into a scan and left here as well. */
		if (v.node->op != REL_SCAN || !stands(&v.node->where, x))
			rel_exprs_push(r->q, &n->where, x);
	}
	ret->node = n->where.n ? n : v.node;
	return rel_read_map(r, rel_key(o, "projection_map"), &v.cols, &ret->cols);
}

static int projection(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	const json_t *list = rel_key(o, "expressions"), *e;
	struct rel_view v;
	int rc = rel_read_kid(r, o, 0, &v);
	if (rc != 0)
		return rc;
	struct rel *n = rel_new(r->q, REL_PROJECT, 1);
	n->kids[0] = v.node;
	n->cols = rel_cols_new(r->q, v.node->cols.v, v.node->cols.n, json_array_size(list));
	n->made = rel_alloc(r->q, (json_array_size(list) + 1) * sizeof(*n->made));
	ret->cols = rel_cols_new(r->q, NULL, 0, json_array_size(list));
	size_t i;
	json_array_foreach(list, i, e)
	{
		const struct rel_expr *x;
		uint32_t col;
		rc = rel_over(r, e, &v.cols, &x);
		if (rc != 0)
			return rc;
		if (!rel_expr_column(x, &col)) {
			col = rel_column_new(r->q, rel_type_of(r, e, &v.cols));
			n->made[n->n_made++] = (struct rel_made){ col, x };
			rel_cols_push(&n->cols, col);
		}
		rel_cols_push(&ret->cols, col);
	}
	ret->node = n->n_made ? n : v.node;
	return 0;
}

/* Leaves the signature NULL if an argument has no plain type. */
static void read_signature(struct rel_reader *r, const json_t *args, struct rel_exprs values,
                           struct rel_agg *a)
{
	struct rel_query *q = r->q;
	struct rel_exprs types = { 0 }, constants = { 0 };
	a->arguments = rel_new_list(q, REL_EXPR_TUPLE, values);
	for (size_t i = 0; i < values.n; i++) {
		const json_t *arg = json_array_get(args, i);
		const struct rel_expr *v = values.v[i];
		if (!v->type || rel_is_json(rel_key(arg, "return_type")) ||
		    rel_is_json(rel_key(rel_key(arg, "value"), "type")))
			return;
		rel_exprs_push(q, &types, rel_new_constant(q, "VARCHAR", v->type));
		rel_exprs_push(q, &constants,
		               i && rel_is(arg, "expression_class", "BOUND_CONSTANT")
		                       ? rel_new_cast(q, v, "VARIANT", REL_POSTFIX)
		                       : rel_new_constant(q, "VARIANT", NULL));
	}
	a->signature = rel_new_list(q, REL_EXPR_TUPLE,
	                            REL_ARGS(rel_new_list(q, REL_EXPR_LIST, types),
	                                     rel_new_list(q, REL_EXPR_LIST, constants)));
}

static int aggregate(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                     struct rel_agg *ret)
{
	const json_t *args = rel_key(e, "children"), *filters = rel_key(e, "filter");
	const json_t *orders = rel_key(e, "order_bys");
	if (json_is_object(orders))
		orders = rel_key(orders, "orders");
	const char *name = rel_function_name(e),
		   *type = rel_type_name(r, rel_key(e, "return_type"));
	bool distinct = rel_is(e, "aggregate_type", "DISTINCT");
	struct rel_exprs all = { 0 };
	int rc = rel_check_fields(r, e);
	if (rc == 0)
		rc = rel_expressions(r, args, cols, &all);
	*ret = (struct rel_agg){
		.col = rel_column_new(r->q, type),
		.function = rel_strndup(r->q, name, strlen(name)),
		.plain = !distinct && !json_array_size(orders) && json_array_size(args) <= 1,
		.distinct = distinct && !json_array_size(orders) && json_array_size(args) == 1
	};
	if (rc == 0 && json_array_size(args) == 1) {
		ret->arg_type = rel_type_of(r, json_array_get(args, 0), cols);
		rc = rel_over(r, json_array_get(args, 0), cols, &ret->arg);
	}
	if (rc == 0 && !distinct && !json_array_size(orders) && plan_aggregate_state(name))
		read_signature(r, args, all, ret);
	if (rc == 0 && json_is_object(filters))
		rc = rel_over(r, filters, cols, &ret->filter);
	if (rc == 0)
		rc = rel_orders(r, orders, cols, &all);
	if (rc != 0)
		return rc;
	ret->call = rel_new_cast(r->q,
	                         rel_new_aggregate(r->q, ret->function, all, ret->filter,
	                                           distinct ? REL_DISTINCT : 0),
	                         type, 0);
	return 0;
}

/* Lists of positions of groups, as columns. */
static int group_list(struct rel_reader *r, const json_t *list, const struct rel *n,
                      struct rel_cols *ret)
{
	size_t i;
	const json_t *at;
	*ret = rel_cols_new(r->q, NULL, 0, json_array_size(list));
	json_array_foreach(list, i, at)
	{
		if (!json_is_integer(at) || (size_t)json_integer_value(at) >= n->n_groups)
			return rel_unknown(r, "a grouping set", "out of range");
		rel_cols_push(ret, n->groups[json_integer_value(at)].from);
	}
	return 0;
}

static int groupings(struct rel_reader *r, const json_t *o, struct rel *n)
{
	const json_t *list = rel_key(o, "grouping_functions"), *f;
	n->groupings = rel_alloc(r->q, (json_array_size(list) + 1) * sizeof(*n->groupings));
	size_t i;
	json_array_foreach(list, i, f)
	{
		struct rel_cols of;
		int rc = group_list(r, f, n, &of);
		if (rc != 0)
			return rc;
		struct rel_exprs args = { 0 };
		for (size_t k = 0; k < of.n; k++)
			rel_exprs_push(r->q, &args, rel_new_column(r->q, of.v[k]));
		n->groupings[n->n_groupings++] =
			(struct rel_made){ rel_column_new(r->q, "BIGINT"),
			                   rel_new_call(r->q, "grouping", args) };
	}
	return 0;
}

static int group_by(struct rel_reader *r, const json_t *o, struct rel *n, struct rel_view *v)
{
	const json_t *groups = rel_key(o, "groups"), *sets = rel_key(o, "grouping_sets"), *e;
	/* Decorrelation adds groups without a set. */
	bool one = !json_array_size(sets) ||
	           (json_array_size(sets) == 1 &&
	            json_array_size(json_array_get(sets, 0)) == json_array_size(groups));
	n->groups = rel_alloc(r->q, (json_array_size(groups) + 1) * sizeof(*n->groups));
	size_t i;
	json_array_foreach(groups, i, e)
	{
		uint32_t from;
		int rc = rel_as_column(r, e, v, &from);
		if (rc != 0)
			return rc;
		/* Grouping sets tell their members apart by position, so each needs a column of its own. */
		for (size_t k = 0; !one && k < n->n_groups; k++)
			if (n->groups[k].from == from)
				from = add_column(r->q, v, rel_new_column(r->q, from),
				                  r->q->columns[from].type);
		uint32_t col = one ? from : rel_column_new(r->q, r->q->columns[from].type);
		n->groups[n->n_groups++] = (struct rel_group){ col, from };
	}
	n->sets = rel_alloc(r->q, (json_array_size(sets) + 1) * sizeof(*n->sets));
	for (i = 0; !one && i < json_array_size(sets); i++) {
		int rc = group_list(r, json_array_get(sets, i), n, &n->sets[n->n_sets++]);
		if (rc != 0)
			return rc;
	}
	return groupings(r, o, n);
}

static int aggregates(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	const json_t *list = rel_key(o, "expressions"), *e;
	struct rel *n = rel_new(r->q, REL_AGG, 1);
	struct rel_view v;
	int rc = rel_read_kid(r, o, 0, &v);
	if (rc == 0)
		rc = group_by(r, o, n, &v);
	n->aggs = rel_alloc(r->q, (json_array_size(list) + 1) * sizeof(*n->aggs));
	size_t i;
	json_array_foreach(list, i, e)
	{
		if (rc == 0)
			rc = aggregate(r, e, &v.cols, &n->aggs[n->n_aggs++]);
	}
	if (rc != 0)
		return rc;
	n->kids[0] = v.node;
	ret->cols = rel_cols_new(r->q, NULL, 0, n->n_groups + n->n_aggs + n->n_groupings);
	for (i = 0; i < n->n_groups; i++)
		rel_cols_push(&ret->cols, n->groups[i].col);
	for (i = 0; i < n->n_aggs; i++)
		rel_cols_push(&ret->cols, n->aggs[i].col);
	for (i = 0; i < n->n_groupings; i++)
		rel_cols_push(&ret->cols, n->groupings[i].col);
	n->cols = rel_cols_new(r->q, NULL, 0, ret->cols.n);
	for (i = 0; i < ret->cols.n; i++) { /* GROUP BY may name a column twice */
		if (!rel_cols_has(&n->cols, ret->cols.v[i]))
			rel_cols_push(&n->cols, ret->cols.v[i]);
	}
	ret->node = n;
	return 0;
}

static int distinct(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	const json_t *targets = rel_key(o, "distinct_targets"), *e;
	struct rel *n = rel_new(r->q, REL_AGG, 1);
	struct rel_view v;
	int rc = rel_read_kid(r, o, 0, &v);
	n->groups = rel_alloc(r->q, (json_array_size(targets) + 1) * sizeof(*n->groups));
	size_t i;
	json_array_foreach(targets, i, e)
	{
		uint32_t col = 0;
		if (rc == 0)
			rc = rel_as_column(r, e, &v, &col);
		bool there = false;
		for (size_t k = 0; k < n->n_groups; k++)
			there |= n->groups[k].col == col;
		if (!there)
			n->groups[n->n_groups++] = (struct rel_group){ col, col };
	}
	if (rc != 0)
		return rc;
	n->cols = rel_cols_new(r->q, NULL, 0, n->n_groups);
	for (i = 0; i < n->n_groups; i++)
		rel_cols_push(&n->cols, n->groups[i].col);
	bool all = rel_is(o, "distinct_type", "DISTINCT");
	for (i = 0; i < v.cols.n; i++)
		all &= rel_cols_has(&n->cols, v.cols.v[i]);
	if (!all)
		return rel_unknown(r, "DISTINCT", "ON");
	n->kids[0] = v.node;
	*ret = (struct rel_view){ n, v.cols };
	return 0;
}

static int read_window(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	const json_t *list = rel_key(o, "expressions"), *e, *p;
	struct rel *n = rel_new(r->q, REL_WINDOW, 1);
	struct rel_view v;
	int rc = rel_read_kid(r, o, 0, &v);
	n->made = rel_alloc(r->q, (json_array_size(list) + 1) * sizeof(*n->made));
	n->parts = rel_alloc(r->q, (json_array_size(list) + 1) * sizeof(*n->parts));
	size_t i, k;
	json_array_foreach(list, i, e)
	{
		struct rel_cols *parts = &n->parts[i];
		*parts = rel_cols_new(r->q, NULL, 0, json_array_size(rel_key(e, "partitions")));
		json_array_foreach(rel_key(e, "partitions"), k, p)
		{
			uint32_t col = 0;
			if (rc == 0)
				rc = rel_as_column(r, p, &v, &col);
			rel_cols_push(parts, col);
		}
		if (rc == 0)
			rc = rel_over(r, e, &v.cols, &n->made[i].expr);
		if (rc != 0)
			return rc;
		n->made[n->n_made++].col = rel_column_new(r->q, rel_type_of(r, e, &v.cols));
	}
	n->kids[0] = v.node;
	n->cols = rel_cols_new(r->q, v.node->cols.v, v.node->cols.n, n->n_made);
	ret->cols = rel_cols_new(r->q, v.cols.v, v.cols.n, n->n_made);
	for (i = 0; i < n->n_made; i++) {
		rel_cols_push(&n->cols, n->made[i].col);
		rel_cols_push(&ret->cols, n->made[i].col);
	}
	ret->node = n;
	return 0;
}

static int read_unnest(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	const json_t *list = rel_key(o, "expressions");
	size_t count = json_array_size(list);
	struct rel_view v;
	int rc = rel_read_kid(r, o, 0, &v);
	if (rc != 0)
		return rc;
	struct rel *n = rel_new(r->q, REL_UNNEST, 1);
	n->kids[0] = v.node;
	n->made = rel_alloc(r->q, (count + 1) * sizeof(*n->made));
	n->cols = rel_cols_new(r->q, v.node->cols.v, v.node->cols.n, count);
	*ret = (struct rel_view){ n, rel_cols_new(r->q, v.cols.v, v.cols.n, count) };
	for (size_t i = 0; i < count; i++) {
		const json_t *e = json_array_get(list, i);
		const struct rel_expr *array = NULL;
		if (rel_check_fields(r, e) != 0 ||
		    rel_over(r, rel_key(e, "child"), &v.cols, &array) != 0)
			return REL_UNKNOWN;
		uint32_t col = rel_column_new(r->q, rel_type_of(r, e, &v.cols));
		n->made[n->n_made++] =
			(struct rel_made){ col, rel_new_call(r->q, "unnest", REL_ARGS(array)) };
		rel_cols_push(&n->cols, col);
		rel_cols_push(&ret->cols, col);
	}
	return 0;
}

static int read_node(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	static const struct {
		const char *type;
		int (*read)(struct rel_reader *r, const json_t *o, struct rel_view *ret);
	} known[] = {
		{ "GET", get },
		{ "FILTER", filter },
		{ "PROJECTION", projection },
		{ "AGGREGATE_AND_GROUP_BY", aggregates },
		{ "DISTINCT", distinct },
		{ "WINDOW", read_window },
		{ "UNNEST", read_unnest },
		{ "COMPARISON_JOIN", rel_read_join },
		{ "ASOF_JOIN", rel_read_join },
		{ "ANY_JOIN", rel_read_join },
		{ "CROSS_PRODUCT", rel_read_join },
		{ "UNION", rel_read_setop },
		{ "EXCEPT", rel_read_setop },
		{ "INTERSECT", rel_read_setop },
		{ "ORDER_BY", rel_read_sort },
		{ "TOP_N", rel_read_sort },
		{ "LIMIT", rel_read_sort },
		{ "EXPRESSION_GET", rel_read_values },
		{ "DUMMY_SCAN", rel_read_values },
		{ "EMPTY_RESULT", rel_read_values },
		{ "MATERIALIZED_CTE", rel_read_cte },
		{ "RECURSIVE_CTE", rel_read_recursive },
		{ "CTE_REF", rel_read_ref },
	};
	const char *type = rel_key_text(o, "type");
	type += strncmp(type, "LOGICAL_", 8) == 0 ? 8 : 0;
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(type, known[i].type) != 0)
			continue;
		int rc = known[i].read(r, o, ret); /* first, because its reasons say more */
		return rc != 0 ? rc : rel_check_fields(r, o);
	}
	return rel_unknown(r, "the operator", type);
}

/* The result's order is the last thing that is made: what is computed of sorted rows is computed before. */
static struct rel *last_sorted(struct rel *n)
{
	if (n->op != REL_PROJECT)
		return n;
	struct rel *kid = last_sorted(n->kids[0]);
	n->kids[0] = kid;
	if (kid->op != REL_SORT)
		return n;
	n->kids[0] = kid->kids[0];
	kid->kids[0] = n;
	kid->cols = n->cols;
	return kid;
}

/* of_ctes: by number, the depth of the definitions that are in scope. */
static size_t depth_of(const struct rel *n, size_t *of_ctes)
{
	size_t deepest = n->op == REL_REF ? of_ctes[n->number] : 0;
	if (stack_is_low())
		return REL_DEPTH_MAX;
	for (size_t i = 0; i < n->n_kids; i++) {
		size_t depth = depth_of(n->kids[i], of_ctes);
		if (n->op == REL_CTE && i == 0)
			of_ctes[n->number] = depth;
		deepest = depth > deepest ? depth : deepest;
	}
	return deepest + 1;
}

int rel_read(const json_t *plan, struct rel_query **ret, char *why, size_t why_size)
{
	_cleanup_(rel_query_freep) struct rel_query *q = rel_query_new();
	struct rel_reader r = { .q = q, .why = why, .why_size = why_size };
	struct rel_view v;
	const json_t *plans = rel_key(plan, "plans");
	int rc = json_array_size(plans) == 1 ? read_node(&r, json_array_get(plans, 0), &v)
	                                     : rel_unknown(&r, "a plan of", "several statements");
	q->n_ctes = (uint32_t)r.ctes.n;
	q->ctes = rel_alloc(q, (r.ctes.n + 1) * sizeof(struct rel *));
	for (size_t i = 0; i < r.ctes.n; i++)
		q->ctes[i] = r.ctes.v[i].node;
	vec_free(&r.ctes);
	if (rc != 0)
		return rc;
	if (depth_of(v.node, rel_alloc(q, q->n_ctes * sizeof(size_t))) > REL_DEPTH_MAX)
		return rel_unknown(&r, "a plan", "that is nested too deeply");
	q->root = last_sorted(v.node);
	q->result = v.cols;
	*ret = TAKE_PTR(q);
	return 0;
}
