/* Joins, set operations, orders, constants and WITH of a plan as the tree. */
#include <math.h>

#include "engine/planner/rel/rel_priv.h"

static bool join_type(const json_t *o, enum rel_join *ret)
{
	static const char *const names[] = {
		[REL_INNER] = "INNER", [REL_LEFT] = "LEFT",     [REL_RIGHT] = "RIGHT",
		[REL_FULL] = "FULL",   [REL_SEMI] = "SEMI",     [REL_ANTI] = "ANTI",
		[REL_MARK] = "MARK",   [REL_SINGLE] = "SINGLE",
	};
	const char *name = rel_key(o, "join_type") ? rel_key_text(o, "join_type") : "INNER";
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		if (strcmp(name, names[i]) == 0) {
			bool asof = rel_is(o, "type", "LOGICAL_ASOF_JOIN");
			*ret = !asof ? (enum rel_join)i : i == REL_LEFT ? REL_ASOF_LEFT : REL_ASOF;
			return !asof || i == REL_INNER || i == REL_LEFT;
		}
	}
	return false;
}

static struct rel_cols both(struct rel_query *q, const struct rel_cols *l, const struct rel_cols *r)
{
	struct rel_cols all = rel_cols_new(q, l->v, l->n, r->n + 1);
	for (size_t i = 0; i < r->n; i++)
		rel_cols_push(&all, r->v[i]);
	return all;
}

static int condition(struct rel_reader *r, const json_t *c, struct rel_view *l, struct rel_view *k,
                     struct rel *n)
{
	const char *type = rel_key_text(c, "comparison");
	enum rel_compare sign = rel_comparison(type);
	bool nulls = sign == REL_NOT_DISTINCT_FROM;
	const struct rel_expr *e = NULL, *right = NULL;
	int rc;
	if (nulls || sign == REL_EQUAL) {
		struct rel_eq *eq = &n->eq[n->n_eq++];
		eq->nulls = nulls;
		rc = rel_as_column(r, rel_key(c, "left"), l, &eq->left);
		return rc == 0 ? rel_as_column(r, rel_key(c, "right"), k, &eq->right) : rc;
	}
	if (!sign) { /* one expression over both sides */
		struct rel_cols all = both(r->q, &l->cols, &k->cols);
		rc = rel_over(r, rel_key(c, "left"), &all, &e);
	} else {
		rc = rel_expression(r, rel_key(c, "left"), &l->cols, &e);
		if (rc == 0)
			rc = rel_expression(r, rel_key(c, "right"), &k->cols, &right);
		if (rc == 0)
			e = rel_new_compare(r->q, sign, e, right);
	}
	if (rc == 0)
		rel_exprs_push(r->q, &n->where, e);
	return rc;
}

static int conditions(struct rel_reader *r, const json_t *o, struct rel_view *l, struct rel_view *k,
                      struct rel *n)
{
	const json_t *list = rel_key(o, "conditions"), *c;
	n->eq = rel_alloc(r->q, (json_array_size(list) + 1) * sizeof(*n->eq));
	size_t i;
	json_array_foreach(list, i, c)
	{
		int rc = condition(r, c, l, k, n);
		if (rc != 0)
			return rc;
	}
	const json_t *any = rel_key(o, "condition");
	if (!json_is_object(any))
		return 0;
	const struct rel_expr *e;
	struct rel_cols all = both(r->q, &l->cols, &k->cols);
	int rc = rel_over(r, any, &all, &e);
	if (rc == 0)
		rel_exprs_push(r->q, &n->where, e);
	return rc;
}

/* Whether write.c's IN or EXISTS treats NULLs as the MARK join does. mark_types lists the correlated columns, whose conditions
 * come first. */
static bool is_plain_mark(const json_t *o, const struct rel *n)
{
	size_t correlated = json_array_size(rel_key(o, "mark_types")), strict = 0;
	for (size_t i = 0; i < n->n_eq; i++)
		strict += !n->eq[i].nulls;
	if (n->where.n || !strict)
		return !n->where.n;
	if (correlated && correlated + 1 == n->n_eq)
		return strict == 1 && !n->eq[correlated].nulls;
	return strict == n->n_eq;
}

static int check_join(struct rel_reader *r, const json_t *o, const struct rel *n)
{
	if (n->join == REL_MARK && !is_plain_mark(o, n))
		return rel_unknown(r, "a quantified comparison", "that is neither IN nor EXISTS");
	if ((n->join == REL_ASOF || n->join == REL_ASOF_LEFT) &&
	    (n->where.n != 1 || n->where.v[0]->kind != REL_EXPR_COMPARE))
		return rel_unknown(r, "an ASOF join", "with further conditions");
	return 0;
}

int rel_read_join(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	struct rel *n = rel_new(r->q, REL_JOIN, 2);
	struct rel_view left, right;
	struct rel_cols lc, rc;
	if (!join_type(o, &n->join))
		return rel_unknown(r, "the join", rel_key_text(o, "join_type"));
	struct rel *check = NULL;
	int bad = rel_read_kid(r, o, 0, &left);
	if (bad == 0)
		bad = rel_read_kid(r, o, 1, &right);
	if (bad == 0 && (!left.cols.n || !right.cols.n)) /* DuckDB counts a column that we lack */
		bad = rel_unknown(r, "a join", "of an input without columns");
	if (bad == 0)
		bad = conditions(r, o, &left, &right, n);
	if (bad == 0)
		bad = check_join(r, o, n);
	if (bad == 0 && n->join == REL_SINGLE)
		bad = rel_group_matches(r, n, &right, &check);
	if (bad == 0)
		bad = rel_read_map(r, rel_key(o, "left_projection_map"), &left.cols, &lc);
	if (bad == 0)
		bad = rel_read_map(r, rel_key(o, "right_projection_map"), &right.cols, &rc);
	if (bad != 0)
		return bad;
	n->kids[0] = left.node;
	n->kids[1] = right.node;
	bool one = !rel_join_returns_right(n->join);
	const struct rel_cols none = { 0 };
	n->cols = both(r->q, &left.node->cols, one ? &none : &right.node->cols);
	ret->cols = both(r->q, &lc, one ? &none : &rc);
	if (n->join == REL_MARK) {
		n->mark = rel_column_new(r->q, "BOOLEAN");
		rel_cols_push(&n->cols, n->mark);
		rel_cols_push(&ret->cols, n->mark);
	}
	ret->node = check ? rel_check_matches(r->q, n, check) : n;
	return 0;
}

/* Columns with the types of others. */
static struct rel_cols renamed(struct rel_query *q, const struct rel_cols *from)
{
	struct rel_cols c = rel_cols_new(q, NULL, 0, from->n);
	for (size_t i = 0; i < from->n; i++)
		rel_cols_push(&c, rel_column_new(q, q->columns[from->v[i]].type));
	return c;
}

static struct rel_cols unique(struct rel_query *q, const struct rel_cols *from)
{
	struct rel_cols c = rel_cols_new(q, NULL, 0, from->n);
	for (size_t i = 0; i < from->n; i++) {
		if (!rel_cols_has(&c, from->v[i]))
			rel_cols_push(&c, from->v[i]);
	}
	return c;
}

int rel_read_setop(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	static const char *const names[][2] = { { "UNION", "UNION ALL" },
		                                { "EXCEPT", "EXCEPT ALL" },
		                                { "INTERSECT", "INTERSECT ALL" } };
	size_t kids = json_array_size(rel_key(o, "children"));
	struct rel *n = rel_new(r->q, REL_SETOP, kids);
	n->maps = rel_alloc(r->q, (kids + 1) * sizeof(*n->maps));
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		if (strstr(rel_key_text(o, "type"), names[i][0]))
			n->setop = names[i][json_is_true(rel_key(o, "setop_all"))];
	}
	for (size_t i = 0; i < kids; i++) {
		struct rel_view v;
		int rc = rel_read_kid(r, o, i, &v);
		if (rc != 0)
			return rc;
		n->kids[i] = v.node;
		n->maps[i] = v.cols;
		if (v.cols.n != n->maps[0].n)
			return rel_unknown(r, "a set operation", "of different widths");
	}
	if (kids < 2)
		return rel_unknown(r, "a set operation", "of one input");
	n->cols = renamed(r->q, &n->maps[0]);
	*ret = (struct rel_view){ n, n->cols };
	return 0;
}

/* A LIMIT or OFFSET that is a constant, or none. */
static bool row_count(const json_t *v, int64_t absent, int64_t *ret)
{
	*ret = absent;
	if (json_is_integer(v))
		*ret = json_integer_value(v);
	else if (rel_is(v, "type", "CONSTANT_VALUE"))
		*ret = json_integer_value(rel_key(v, "constant_integer"));
	else
		return !json_is_object(v) || rel_is(v, "type", "UNSET");
	return true;
}

int rel_read_sort(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	struct rel *n = rel_new(r->q, REL_SORT, 1);
	struct rel_view v;
	bool limits = rel_key(o, "limit_val") != NULL;
	if (!row_count(rel_key(o, limits ? "limit_val" : "limit"), -1, &n->limit) ||
	    !row_count(rel_key(o, limits ? "offset_val" : "offset"), 0, &n->offset))
		return rel_unknown(r, "a LIMIT", "that is no constant");
	int rc = rel_read_kid(r, o, 0, &v);
	if (rc == 0 && json_array_size(rel_key(o, "orders"))) {
		struct rel_exprs keys = { 0 };
		rc = rel_orders(r, rel_key(o, "orders"), &v.cols, &keys);
		n->order = rel_new_list(r->q, REL_EXPR_TUPLE, keys);
	}
	if (rc != 0)
		return rc;
	n->kids[0] = v.node;
	n->cols = v.node->cols;
	ret->node = n;
	return rel_read_map(r, rel_key(o, "projections"), &v.cols, &ret->cols);
}

int rel_read_values(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	struct rel *n = rel_new(r->q, REL_VALUES, 0);
	const json_t *types = rel_key(o, "expr_types"), *rows = rel_key(o, "expressions"), *j;
	const struct rel_cols none = { 0 };
	if (!types)
		types = rel_key(o, "return_types");
	const json_t *input = json_array_get(rel_key(o, "children"), 0);
	if ((types && !json_array_size(types)) ||
	    (input && !rel_is(input, "type", "LOGICAL_DUMMY_SCAN")))
		return rel_unknown(r, "constants", "with an input or without columns");
	n->cols = rel_cols_new(r->q, NULL, 0, json_array_size(types));
	size_t i;
	json_array_foreach(types, i, j)
	{
		const char *type = rel_type_name(r, j);
		if (!type)
			return rel_unknown(r, "constants of type", rel_key_text(j, "id"));
		rel_cols_push(&n->cols, rel_column_new(r->q, type));
	}
	json_array_foreach(rows, i, j)
	{
		struct rel_exprs row = { 0 };
		int rc = rel_expressions(r, j, &none, &row);
		if (rc != 0)
			return rc;
		rel_exprs_push(r->q, &n->where, rel_new_list(r->q, REL_EXPR_TUPLE, row));
	}
	*ret = (struct rel_view){ n, n->cols };
	return 0;
}

int rel_read_cte(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	struct rel *n = rel_new(r->q, REL_CTE, 2);
	struct rel_view def, body;
	int rc = rel_read_kid(r, o, 0, &def);
	if (rc != 0)
		return rc;
	n->number = (uint32_t)r->ctes.n;
	n->maps = rel_alloc(r->q, sizeof(*n->maps));
	n->kids[0] = def.node;
	n->maps[0] = unique(r->q, &def.cols);
	vec_push(&r->ctes,
	         (struct rel_cte){ json_integer_value(rel_key(o, "table_index")), n, def.cols });
	rc = rel_read_kid(r, o, 1, &body);
	if (rc != 0)
		return rc;
	n->kids[1] = body.node;
	n->cols = body.node->cols;
	*ret = (struct rel_view){ n, body.cols };
	return 0;
}

static struct rel *refer(struct rel_query *q, const struct rel *cte)
{
	struct rel *n = rel_new(q, REL_REF, 0);
	n->number = cte->number;
	n->maps = rel_alloc(q, sizeof(*n->maps));
	n->maps[0] = cte->maps[0];
	n->cols = renamed(q, &n->maps[0]);
	return n;
}

int rel_read_recursive(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	struct rel *n = rel_new(r->q, REL_CTE, 2), *all = rel_new(r->q, REL_SETOP, 2);
	struct rel_view anchor, step;
	if (r->recursing)
		return rel_unknown(r, "a recursive CTE", "that is nested");
	int rc = rel_read_kid(r, o, 0, &anchor);
	if (rc != 0)
		return rc;
	all->setop = json_is_true(rel_key(o, "union_all")) ? "UNION ALL" : "UNION";
	all->cols = renamed(r->q, &anchor.cols);
	n->recursive = r->recursing = true;
	n->number = (uint32_t)r->ctes.n;
	n->maps = rel_alloc(r->q, sizeof(*n->maps));
	n->maps[0] = all->cols;
	vec_push(&r->ctes,
	         (struct rel_cte){ json_integer_value(rel_key(o, "table_index")), n, all->cols });
	rc = rel_read_kid(r, o, 1, &step);
	r->recursing = false;
	if (rc != 0)
		return rc;
	all->maps = rel_alloc(r->q, 2 * sizeof(*all->maps));
	all->kids[0] = anchor.node;
	all->maps[0] = anchor.cols;
	all->kids[1] = step.node;
	all->maps[1] = step.cols;
	n->kids[0] = all;
	n->kids[1] = refer(r->q, n);
	n->cols = n->kids[1]->cols;
	*ret = (struct rel_view){ n, n->cols };
	return 0;
}

int rel_read_series(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	const char *name = rel_function_name(o);
	const json_t *given = rel_key(o, "parameters");
	size_t count = json_array_size(given);
	long long range[] = { 0, 0, 1 };
	bool known = (strcmp(name, "range") == 0 || strcmp(name, "generate_series") == 0) &&
	             count > 0 && count <= ARRAY_LEN(range) &&
	             !json_array_size(rel_key(o, "children")) &&
	             !json_array_size(rel_key(rel_key(o, "table_filters"), "filters")) &&
	             json_array_size(rel_key(o, "names")) == 1 &&
	             json_array_size(rel_key(o, "column_indexes")) == 1;
	for (size_t i = 0; known && i < count; i++) {
		const json_t *p = json_array_get(given, i);
		known = rel_is(rel_key(p, "type"), "id", "BIGINT") &&
		        json_is_integer(rel_key(p, "value"));
		range[count == 1 ? 1 : i] = json_integer_value(rel_key(p, "value"));
	}
	if (!known || !range[2])
		return rel_unknown(r, "a scan of", name);
	autofree char *call = xasprintf("%s(%lld, %lld, %lld)", name, range[0], range[1], range[2]);
	struct rel *n = rel_new(r->q, REL_VALUES, 0);
	n->series = rel_strndup(r->q, call, strlen(call));
	n->limit = (int64_t)fmin(fmax(((double)range[1] - (double)range[0]) / (double)range[2], 1),
	                         1e18);
	n->cols = rel_cols_new(r->q, &(uint32_t){ rel_column_new(r->q, "BIGINT") }, 1, 0);
	*ret = (struct rel_view){ n, n->cols };
	return 0;
}

int rel_read_ref(struct rel_reader *r, const json_t *o, struct rel_view *ret)
{
	int64_t index = json_integer_value(rel_key(o, "cte_index"));
	for (size_t i = 0; i < r->ctes.n; i++) {
		const struct rel_cte *c = &r->ctes.v[i];
		if (c->index != index)
			continue;
		struct rel *n = refer(r->q, c->node);
		ret->node = n;
		ret->cols = rel_cols_new(r->q, NULL, 0, c->cols.n);
		for (size_t k = 0; k < c->cols.n; k++)
			rel_cols_push(&ret->cols,
			              n->cols.v[rel_cols_find(&n->maps[0], c->cols.v[k])]);
		return 0;
	}
	return rel_unknown(r, "a recursive", "WITH");
}
