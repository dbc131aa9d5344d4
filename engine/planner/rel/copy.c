/* Copies of subtrees, with columns and WITH entries of their own. */
#include <string.h>

#include "engine/planner/rel/copy.h"

struct rel_copier rel_copier_new(struct rel_query *q)
{
	return (struct rel_copier){ .q = q,
		                    .columns = rel_alloc(q, q->n_columns * sizeof(uint32_t)),
		                    .ctes = rel_alloc(q, q->n_ctes * sizeof(uint32_t)) };
}

void rel_copy_as(struct rel_copier *c, uint32_t col, uint32_t as)
{
	c->columns[col] = as + 1;
}

uint32_t rel_copy_column(struct rel_copier *c, uint32_t col)
{
	if (!c->columns[col]) {
		const uint32_t as = rel_column_new(c->q, c->q->columns[col].type);
		c->q->columns[as].name = c->q->columns[col].name;
		rel_copy_as(c, col, as);
	}
	return c->columns[col] - 1;
}

struct rel_cols rel_copy_columns(struct rel_copier *c, const struct rel_cols *cols)
{
	struct rel_cols copy = rel_cols_new(c->q, NULL, 0, cols->n);
	for (size_t i = 0; i < cols->n; i++)
		rel_cols_push(&copy, rel_copy_column(c, cols->v[i]));
	return copy;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded as expr.h says */
const struct rel_expr *rel_copy_expr(struct rel_copier *c, const struct rel_expr *e)
{
	if (!e || !e->uses.n)
		return e;
	if (e->kind == REL_EXPR_COLUMN)
		return rel_new_column(c->q, rel_copy_column(c, e->column));
	struct rel_expr copy = *e;
	copy.args = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < e->args.n; i++)
		rel_exprs_push(c->q, &copy.args, rel_copy_expr(c, e->args.v[i]));
	return rel_expr_new(c->q, copy);
}

static void *duplicate(struct rel_query *q, const void *items, size_t n, size_t size)
{
	void *copy = rel_alloc(q, (n + 1) * size);
	return n ? memcpy(copy, items, n * size) : copy;
}

static struct rel_cols *copy_lists(struct rel_copier *c, const struct rel_cols *lists, size_t n)
{
	struct rel_cols *copy = lists ? duplicate(c->q, lists, n, sizeof(*lists)) : NULL;
	for (size_t i = 0; copy && i < n; i++)
		copy[i] = rel_copy_columns(c, &lists[i]);
	return copy;
}

static struct rel_made *copy_made(struct rel_copier *c, const struct rel_made *made, size_t n)
{
	struct rel_made *copy = duplicate(c->q, made, n, sizeof(*made));
	for (size_t i = 0; i < n; i++) {
		copy[i].col = rel_copy_column(c, made[i].col);
		copy[i].expr = rel_copy_expr(c, made[i].expr);
	}
	return copy;
}

static void rename_aggregate(struct rel_copier *c, struct rel *n)
{
	n->groups = duplicate(c->q, n->groups, n->n_groups, sizeof(*n->groups));
	for (struct rel_group *g = n->groups; g < n->groups + n->n_groups; g++) {
		g->col = rel_copy_column(c, g->col);
		g->from = rel_copy_column(c, g->from);
	}
	n->aggs = duplicate(c->q, n->aggs, n->n_aggs, sizeof(*n->aggs));
	for (struct rel_agg *a = n->aggs; a < n->aggs + n->n_aggs; a++) {
		a->col = rel_copy_column(c, a->col);
		a->arg = rel_copy_expr(c, a->arg);
		a->filter = rel_copy_expr(c, a->filter);
		a->arguments = rel_copy_expr(c, a->arguments);
		a->call = rel_copy_expr(c, a->call);
	}
	n->sets = copy_lists(c, n->sets, n->n_sets);
	n->groupings = copy_made(c, n->groupings, n->n_groupings);
}

static void rename_join(struct rel_copier *c, struct rel *n)
{
	n->eq = duplicate(c->q, n->eq, n->n_eq, sizeof(*n->eq));
	for (struct rel_eq *e = n->eq; e < n->eq + n->n_eq; e++) {
		e->left = rel_copy_column(c, e->left);
		e->right = rel_copy_column(c, e->right);
	}
	if (n->join == REL_MARK)
		n->mark = rel_copy_column(c, n->mark);
}

/* A reference to an entry outside the copy keeps that entry's number and columns. */
static void rename_entry(struct rel_copier *c, struct rel *n)
{
	struct rel_query *q = c->q;
	if (n->op == REL_CTE) {
		q->ctes = (struct rel **)duplicate(q, (const void *)q->ctes, q->n_ctes,
		                                   sizeof(struct rel *));
		q->ctes[q->n_ctes++] = n;
		c->ctes[n->number] = q->n_ctes;
	}
	n->maps = duplicate(q, n->maps, 1, sizeof(*n->maps));
	if (c->ctes[n->number]) {
		n->number = c->ctes[n->number] - 1;
		*n->maps = rel_copy_columns(c, n->maps);
	}
}

struct rel *rel_copy_node(struct rel_query *q, const struct rel *n)
{
	struct rel *copy = rel_new(q, n->op, n->n_kids), **kids = copy->kids;
	*copy = *n;
	copy->kids = kids;
	for (size_t i = 0; i < n->n_kids; i++)
		kids[i] = n->kids[i];
	return copy;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
struct rel *rel_copy(struct rel_copier *c, const struct rel *n)
{
	if (n == c->replaced)
		return c->replacement;
	struct rel *copy = rel_copy_node(c->q, n);
	copy->rows = -1;
	copy->cols = rel_copy_columns(c, &n->cols);
	copy->where = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < n->where.n; i++)
		rel_exprs_push(c->q, &copy->where, rel_copy_expr(c, n->where.v[i]));
	copy->sources = duplicate(c->q, n->sources, n->n_sources, sizeof(*n->sources));
	for (size_t i = 0; i < n->n_sources; i++)
		copy->sources[i].col = rel_copy_column(c, n->sources[i].col);
	copy->made = copy_made(c, n->made, n->n_made);
	copy->made_cap = n->n_made;
	copy->parts = copy_lists(c, n->parts, n->op == REL_WINDOW ? n->n_made : 1);
	copy->order = rel_copy_expr(c, n->order);
	if (n->op == REL_AGG)
		rename_aggregate(c, copy);
	else if (n->op == REL_JOIN)
		rename_join(c, copy);
	else if (n->op == REL_CTE || n->op == REL_REF)
		rename_entry(c, copy);
	else if (n->op == REL_SETOP)
		copy->maps = copy_lists(c, n->maps, n->n_kids);
	for (size_t i = 0; i < n->n_kids; i++)
		copy->kids[i] = rel_copy(c, n->kids[i]);
	return copy;
}
