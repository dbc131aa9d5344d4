/* Which columns are needed, from the result down. */
#include <string.h>

#include "engine/planner/rel/rel.h"

struct pruner {
	struct rel_query *q;
	bool **cte; /* by number: the columns of its rows that somebody reads */
};

static bool *none(struct pruner *p)
{
	return rel_alloc(p->q, p->q->n_columns + 1);
}

static bool *copy(struct pruner *p, const bool *want)
{
	bool *c = none(p);
	memcpy(c, want, p->q->n_columns);
	return c;
}

static void need_cols(bool *want, const struct rel_cols *c)
{
	for (size_t i = 0; i < c->n; i++)
		want[c->v[i]] = true;
}

static void need_expr(bool *want, const struct rel_expr *e)
{
	need_cols(want, &e->uses);
}

static void need_exprs(bool *want, const struct rel_exprs *list)
{
	for (size_t i = 0; i < list->n; i++)
		need_expr(want, list->v[i]);
}

/* In memory of its own: lists are shared while a plan is read. */
static void keep_cols(struct pruner *p, struct rel_cols *c, const bool *want)
{
	struct rel_cols kept = rel_cols_new(p->q, NULL, 0, c->n);
	for (size_t i = 0; i < c->n; i++) {
		if (want[c->v[i]])
			rel_cols_push(&kept, c->v[i]);
	}
	*c = kept;
}

static void keep_made(struct rel_made *made, size_t *n, const bool *want)
{
	size_t kept = 0;
	for (size_t i = 0; i < *n; i++) {
		if (want[made[i].col])
			made[kept++] = made[i];
	}
	*n = kept;
}

static struct rel *prune(struct pruner *p, struct rel *n, const bool *want);

static void scan(struct rel *n, bool *want)
{
	size_t kept = 0;
	need_exprs(want, &n->where);
	for (size_t i = 0; i < n->n_sources; i++) {
		if (want[n->sources[i].col])
			n->sources[kept++] = n->sources[i];
	}
	n->n_sources = kept;
}

static struct rel *computed(struct pruner *p, struct rel *n, const bool *want)
{
	bool *below = copy(p, want);
	size_t kept = 0;
	for (size_t i = 0; n->op == REL_WINDOW && i < n->n_made; i++) {
		if (want[n->made[i].col])
			n->parts[kept++] = n->parts[i];
	}
	if (n->op != REL_UNNEST)
		keep_made(n->made, &n->n_made, want);
	for (size_t i = 0; i < n->n_made; i++) {
		need_expr(below, n->made[i].expr);
		if (n->op == REL_WINDOW)
			need_cols(below, &n->parts[i]);
	}
	n->kids[0] = prune(p, n->kids[0], below);
	return n->n_made ? n : n->kids[0];
}

static void aggregate(struct pruner *p, struct rel *n, const bool *want)
{
	bool *below = none(p);
	size_t kept = 0;
	for (size_t i = 0; i < n->n_aggs; i++) {
		if (want[n->aggs[i].col])
			n->aggs[kept++] = n->aggs[i];
	}
	n->n_aggs = kept;
	keep_made(n->groupings, &n->n_groupings, want);
	for (size_t i = 0; i < n->n_groups; i++)
		below[n->groups[i].from] = true;
	for (size_t i = 0; i < n->n_aggs; i++)
		need_expr(below, n->aggs[i].call);
	n->kids[0] = prune(p, n->kids[0], below);
}

static struct rel *join(struct pruner *p, struct rel *n, const bool *want)
{
	if (n->join == REL_MARK && !want[n->mark])
		return prune(p, n->kids[0], want);
	bool *below = copy(p, want);
	need_exprs(below, &n->where);
	for (size_t i = 0; i < n->n_eq; i++)
		below[n->eq[i].left] = below[n->eq[i].right] = true;
	n->kids[0] = prune(p, n->kids[0], below);
	n->kids[1] = prune(p, n->kids[1], below);
	return n;
}

static void setop(struct pruner *p, struct rel *n, const bool *want)
{
	bool all = strcmp(n->setop, "UNION ALL") != 0;
	struct rel_cols cols = rel_cols_new(p->q, NULL, 0, n->cols.n);
	for (size_t k = 0; k < n->n_kids; k++) {
		struct rel_cols map = rel_cols_new(p->q, NULL, 0, n->cols.n);
		bool *below = none(p);
		for (size_t i = 0; i < n->cols.n; i++) {
			if (!all && !want[n->cols.v[i]])
				continue;
			rel_cols_push(&map, n->maps[k].v[i]);
			if (k == 0)
				rel_cols_push(&cols, n->cols.v[i]);
		}
		need_cols(below, &map);
		n->maps[k] = map;
		n->kids[k] = prune(p, n->kids[k], below);
	}
	n->cols = cols;
}

static struct rel *cte(struct pruner *p, struct rel *n, const bool *want)
{
	p->cte[n->number] = none(p);
	if (n->recursive)
		need_cols(p->cte[n->number], &n->maps[0]);
	n->kids[1] = prune(p, n->kids[1], want);
	keep_cols(p, &n->maps[0], p->cte[n->number]);
	n->kids[0] = prune(p, n->kids[0], p->cte[n->number]);
	return n;
}

static void ref(struct pruner *p, struct rel *n, const bool *want)
{
	struct rel_cols cols = rel_cols_new(p->q, NULL, 0, n->cols.n);
	struct rel_cols map = rel_cols_new(p->q, NULL, 0, n->cols.n);
	for (size_t i = 0; i < n->cols.n; i++) {
		if (!want[n->cols.v[i]])
			continue;
		rel_cols_push(&cols, n->cols.v[i]);
		rel_cols_push(&map, n->maps[0].v[i]);
	}
	n->cols = cols;
	n->maps[0] = map;
	need_cols(p->cte[n->number], &map);
}

/* WHERE x IN (…): who keeps only the rows with a match needs no column that says so. */
static void mark_to_semi(struct rel *n, const bool *want)
{
	struct rel *j = n->kids[0];
	size_t uses = 0, at = 0;
	uint32_t col;
	if (j->op != REL_JOIN || j->join != REL_MARK || !j->n_eq || want[j->mark])
		return;
	for (size_t i = 0; i < n->where.n; i++) {
		uses += rel_cols_has(&n->where.v[i]->uses, j->mark);
		if (rel_expr_column(n->where.v[i], &col) && col == j->mark)
			at = i + 1;
	}
	if (!at || uses != 1)
		return;
	j->join = REL_SEMI;
	n->where.n--;
	for (size_t i = at - 1; i < n->where.n; i++)
		n->where.v[i] = n->where.v[i + 1];
}

/* The conditions of a scan are estimated from its sample. */
static void into_scan(struct pruner *p, struct rel *filter, const bool *want)
{
	struct rel *scan = filter->kids[0];
	if (scan->op != REL_SCAN || scan->rows >= 0 || rel_is_volatile(filter))
		return;
	for (size_t i = 0; i < filter->where.n; i++)
		rel_exprs_push(p->q, &scan->where, filter->where.v[i]);
	filter->where.n = 0;
	keep_cols(p, &scan->cols, want);
}

static struct rel *prune(struct pruner *p, struct rel *n, const bool *want)
{
	bool *below;
	struct rel *instead = n;
	switch (n->op) {
	case REL_SCAN:
		scan(n, copy(p, want));
		break;
	case REL_FILTER:
		mark_to_semi(n, want);
		below = copy(p, want);
		need_exprs(below, &n->where);
		n->kids[0] = prune(p, n->kids[0], below);
		into_scan(p, n, want);
		instead = n->where.n ? n : n->kids[0];
		break;
	case REL_SORT:
		below = copy(p, want);
		if (n->order)
			need_expr(below, n->order);
		n->kids[0] = prune(p, n->kids[0], below);
		break;
	case REL_PROJECT:
	case REL_WINDOW:
	case REL_UNNEST:
		instead = computed(p, n, want);
		break;
	case REL_AGG:
		aggregate(p, n, want);
		break;
	case REL_JOIN:
		instead = join(p, n, want);
		break;
	case REL_SETOP:
		setop(p, n, want);
		return n;
	case REL_CTE:
		instead = cte(p, n, want);
		break;
	case REL_REF:
		ref(p, n, want);
		return n;
	case REL_VALUES: /* its columns are named by position */
	case REL_EXCHANGE:
		return n;
	}
	if (instead == n)
		keep_cols(p, &n->cols, want);
	return instead;
}

void rel_prune(struct rel_query *q)
{
	struct pruner p = { .q = q, .cte = rel_alloc(q, (q->n_ctes + 1) * sizeof(bool *)) };
	bool *want = none(&p);
	need_cols(want, &q->result);
	q->root = prune(&p, q->root, want);
}
