/* Joins and aggregates that a query has twice: their rows are made once, and read by all who want them.
 *
 * They need not be equal: one may want columns that the other does without. */
#include <string.h>

#include "engine/planner/optimize/optimize.h"
#include "lib/base/vec.h"

/* A join that reads fewer rows is as quickly done again as kept; so is one that gives more than a part of what it reads. */
#define READS_LEAST 100000
#define GIVES_MOST 0.25

struct pair { /* a column, and the one that is the same in the tree that stays */
	uint32_t theirs, ours;
};

struct missing { /* a column of a table that only the other tree reads */
	struct rel *scan;
	struct rel_source source;
};

struct match {
	struct distributor *s;
	VEC(struct pair) same;
	VEC(struct missing) missing;
};

struct joins {
	struct distributor *s;
	VEC(struct rel **) at; /* where each join hangs, from the top down; NULL: shared already */
};

static uint32_t ours(const struct match *m, uint32_t theirs)
{
	for (size_t i = 0; i < m->same.n; i++) {
		if (m->same.v[i].theirs == theirs)
			return m->same.v[i].ours;
	}
	return UINT32_MAX;
}

static bool same_expr(const struct match *m, const struct rel_expr *a, const struct rel_expr *b)
{
	if (a->kind == REL_EXPR_COLUMN && b->kind == REL_EXPR_COLUMN)
		return a->column == ours(m, b->column);
	bool same = !a->is_volatile && rel_expr_same_node(a, b);
	for (size_t i = 0; same && i < a->args.n; i++)
		same = same_expr(m, a->args.v[i], b->args.v[i]);
	return same;
}

static bool same_json(const json_t *a, const json_t *b)
{
	return a == b || json_equal(a, b);
}

/* A condition above the join, too, may have pruned one of the scans. */
static bool reads_same(const struct plan_scan *a, const struct plan_scan *b)
{
	return a->table == b->table && a->empty == b->empty && a->n_pruned == b->n_pruned &&
	       (!a->n_pruned ||
	        memcmp(a->remaining, b->remaining,
	               (a->table->partitions->n - a->n_pruned) * sizeof(*a->remaining)) == 0) &&
	       same_json(a->keys, b->keys) && same_json(a->needles, b->needles);
}

static bool same_scan(struct match *m, struct rel *a, const struct rel *b)
{
	const struct plan_scan *scans = m->s->p->q->scans;
	if (!reads_same(&scans[a->number], &scans[b->number]))
		return false;
	for (size_t i = 0; i < b->n_sources; i++) {
		const struct rel_source *theirs = &b->sources[i];
		struct pair pair = { theirs->col, theirs->col };
		size_t k = 0;
		if (!theirs->name)
			continue;
		while (k < a->n_sources &&
		       !(a->sources[k].name && strcmp(a->sources[k].name, theirs->name) == 0))
			k++;
		if (k < a->n_sources)
			pair.ours = a->sources[k].col;
		else
			vec_push(&m->missing, (struct missing){ a, *theirs });
		vec_push(&m->same, pair);
	}
	return true;
}

static bool same_tree(struct match *m, struct rel *a, const struct rel *b)
{
	if (a->op != b->op || a->join != b->join || a->n_eq != b->n_eq ||
	    a->where.n != b->where.n || a->n_made != b->n_made)
		return false;
	if (a->op == REL_SCAN ? !same_scan(m, a, b)
	                      : a->op != REL_FILTER && a->op != REL_PROJECT &&
	                                (a->op != REL_JOIN || a->join == REL_MARK))
		return false;
	for (size_t i = 0; i < a->n_kids; i++) {
		if (!same_tree(m, a->kids[i], b->kids[i]))
			return false;
	}
	bool same = true;
	for (size_t i = 0; same && i < a->n_eq; i++)
		same = a->eq[i].nulls == b->eq[i].nulls &&
		       a->eq[i].left == ours(m, b->eq[i].left) &&
		       a->eq[i].right == ours(m, b->eq[i].right);
	for (size_t i = 0; same && i < a->where.n; i++)
		same = same_expr(m, a->where.v[i], b->where.v[i]);
	for (size_t i = 0; same && i < a->n_made; i++) {
		same = same_expr(m, a->made[i].expr, b->made[i].expr);
		vec_push(&m->same, (struct pair){ b->made[i].col, a->made[i].col });
	}
	return same;
}

/* No column can be added below an aggregate. */
static bool same_aggregate(struct match *m, struct rel *a, const struct rel *b)
{
	size_t missing = m->missing.n;
	bool same = !a->n_sets && !b->n_sets && !a->n_groupings && !b->n_groupings &&
	            a->partial == b->partial && a->n_groups == b->n_groups &&
	            a->n_aggs == b->n_aggs && same_tree(m, a->kids[0], b->kids[0]) &&
	            m->missing.n == missing;
	for (size_t i = 0; same && i < a->n_groups; i++) {
		vec_push(&m->same, (struct pair){ b->groups[i].col, a->groups[i].col });
		same = a->groups[i].from == ours(m, b->groups[i].from) &&
		       a->groups[i].col == ours(m, b->groups[i].col);
	}
	for (size_t i = 0; same && i < a->n_aggs; i++) {
		same = same_expr(m, a->aggs[i].call, b->aggs[i].call);
		vec_push(&m->same, (struct pair){ b->aggs[i].col, a->aggs[i].col });
	}
	return same;
}

static void add_source(struct rel_query *q, const struct missing *m)
{
	struct rel *n = m->scan;
	struct rel_source *more = rel_alloc(q, (n->n_sources + 1) * sizeof(*more));
	if (n->n_sources)
		memcpy(more, n->sources, n->n_sources * sizeof(*more));
	more[n->n_sources++] = m->source;
	n->sources = more;
}

static bool defines(const struct rel *n, uint32_t col)
{
	bool found = false;
	for (size_t i = 0; i < n->n_sources; i++)
		found |= n->sources[i].col == col;
	for (size_t i = 0; i < n->n_made; i++)
		found |= n->made[i].col == col;
	for (size_t i = 0; i < n->n_groups; i++)
		found |= n->groups[i].col == col;
	for (size_t i = 0; i < n->n_aggs; i++)
		found |= n->aggs[i].col == col;
	return found;
}

/* Makes n return a column that was pruned on its way up; false: it is not from n or below. */
static bool expose(struct rel_query *q, struct rel *n, uint32_t col)
{
	if (rel_cols_has(&n->cols, col))
		return true;
	bool below = defines(n, col);
	for (size_t i = 0; i < n->n_kids && !below; i++)
		below = expose(q, n->kids[i], col);
	if (below) {
		n->cols = rel_cols_new(q, n->cols.v, n->cols.n, 1);
		rel_cols_push(&n->cols, col);
	}
	return below;
}

static struct rel *refer(struct rel_query *q, uint32_t number, const struct rel *to,
                         const struct match *m)
{
	struct rel *ref = rel_new(q, REL_REF, 0);
	ref->number = number;
	ref->cols = to->cols;
	ref->maps = rel_alloc(q, sizeof(*ref->maps));
	ref->maps[0] = rel_cols_new(q, NULL, 0, to->cols.n);
	for (size_t i = 0; i < to->cols.n; i++)
		rel_cols_push(&ref->maps[0], m ? ours(m, to->cols.v[i]) : to->cols.v[i]);
	return ref;
}

/* A WITH entry around the whole query. */
static struct rel *define(struct rel_query *q, struct rel *def)
{
	struct rel **ctes = rel_alloc(q, (q->n_ctes + 1) * sizeof(struct rel *));
	struct rel *cte = rel_new(q, REL_CTE, 2);
	if (q->n_ctes)
		memcpy(ctes, q->ctes, q->n_ctes * sizeof(struct rel *));
	cte->number = q->n_ctes;
	cte->maps = rel_alloc(q, sizeof(*cte->maps));
	cte->kids[0] = def;
	cte->kids[1] = q->root;
	cte->cols = q->root->cols;
	ctes[q->n_ctes++] = cte;
	q->ctes = ctes;
	return cte;
}

/* Small tables count less: each worker reads them under its own runtime filters, but would receive all shared rows. */
static double reads(const struct distributor *s, const struct rel *n)
{
	double rows = n->op == REL_SCAN ? (double)s->p->q->scans[n->number].table->rows : 0;
	if (n->op == REL_SCAN && s->replicated[n->number])
		rows /= (double)s->n_workers;
	for (size_t i = 0; i < n->n_kids; i++)
		rows += reads(s, n->kids[i]);
	return rows;
}

static bool pays(struct distributor *s, struct rel *n)
{
	plan_estimate(s, n);
	double all = reads(s, n);
	return s->random ? plan_dice(s, 2) : all >= READS_LEAST && n->rows < GIVES_MOST * all;
}

static void collect(struct joins *j, struct rel **at)
{
	struct rel *n = *at;
	if (n->op == REL_JOIN || (n->op == REL_AGG && n->n_groups))
		vec_push(&j->at, at);
	for (size_t i = 0; i < n->n_kids; i++)
		collect(j, &n->kids[i]);
}

static bool holds(const struct rel *n, const struct rel *other)
{
	bool found = n == other;
	for (size_t i = 0; i < n->n_kids && !found; i++)
		found = holds(n->kids[i], other);
	return found;
}

/* What hangs below a join that is shared is shared with it. */
static void leave_out(struct joins *j, const struct rel *n)
{
	for (size_t i = 0; i < j->at.n; i++) {
		if (j->at.v[i] && holds(n, *j->at.v[i]))
			j->at.v[i] = NULL;
	}
}

static void share(struct joins *j, size_t first)
{
	struct rel_query *q = j->s->q;
	struct rel *def = *j->at.v[first], *cte = NULL;
	struct rel **at = j->at.v[first];
	for (size_t i = first + 1; i < j->at.n; i++) {
		struct match m = { .s = j->s };
		struct rel *other = j->at.v[i] ? *j->at.v[i] : NULL;
		if (other && other->op == def->op &&
		    (def->op == REL_AGG ? same_aggregate : same_tree)(&m, def, other) &&
		    (cte || pays(j->s, def))) {
			struct rel **there = j->at.v[i];
			leave_out(j, other);
			if (!cte) {
				cte = define(q, def);
				leave_out(j, def);
				*at = refer(q, cte->number, def, NULL);
			}
			for (size_t k = 0; k < m.missing.n; k++)
				add_source(q, &m.missing.v[k]);
			for (size_t k = 0; k < other->cols.n; k++)
				(void)expose(q, def, ours(&m, other->cols.v[k]));
			*there = refer(q, cte->number, other, &m);
			cte->maps[0] = def->cols;
			q->root = cte;
		}
		vec_free(&m.same);
		vec_free(&m.missing);
	}
}

void plan_share_joins(struct distributor *s)
{
	struct joins j = { .s = s };
	collect(&j, &s->q->root);
	for (size_t i = 0; i < j.at.n; i++) {
		if (j.at.v[i])
			share(&j, i);
	}
	vec_free(&j.at);
}

static size_t find_refs(struct rel **at, uint32_t number, struct rel ***ret_last)
{
	size_t refs = (*at)->op == REL_REF && (*at)->number == number;
	if (refs)
		*ret_last = at;
	for (size_t i = 0; i < (*at)->n_kids; i++)
		refs += find_refs(&(*at)->kids[i], number, ret_last);
	return refs;
}

struct rel *plan_sink_entries(struct rel *n)
{
	struct rel **ref = NULL;
	for (size_t i = 0; i < n->n_kids; i++)
		n->kids[i] = plan_sink_entries(n->kids[i]);
	if (n->op != REL_CTE || find_refs(&n->kids[1], n->number, &ref) > 1 || ref == &n->kids[1])
		return n;
	struct rel *body = n->kids[1];
	if (!ref)
		return body;
	n->kids[1] = *ref;
	n->cols = (*ref)->cols;
	n->rows = -1;
	*ref = n;
	return body;
}
