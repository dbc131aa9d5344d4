/* The order of inner joins, and of the semi and anti joins between them: smallest results first.
 *
 * Equalities are classes of columns that are all equal: an implied one (a = b, b = c, so a = c) then neither gets lost
 * when its parts meet, nor counts twice as selective. */
#include <string.h>

#include "engine/planner/optimize/optimize.h"
#include "lib/base/vec.h"

enum { PARTS_MAX = 24 /* more keep the order that they have: each step looks at all pairs */ };

struct part { /* a tree that is joined already */
	struct rel *n;
	struct rel_cols *
		same; /* by class: its columns that are not yet known to be equal, but for each other */
};

struct semi {
	struct rel *n; /* the join, its left side being open */
	bool done;
};

struct condition {
	const struct rel_expr *expr;
	bool done;
};

struct group {
	struct distributor *s;
	VEC(struct part) parts;
	VEC(struct semi) semis;
	VEC(struct rel_eq) eq; /* of the joins */
	VEC(struct condition) where;
	struct rel_cols *classes;
	size_t n_classes;
};

struct step { /* one way to go on */
	double cost;
	bool connected;
	size_t left, right, semi; /* semi: its number + 1, or 0 */
};

static bool joins_freely(const struct rel *n)
{
	while (n->op == REL_FILTER && !rel_is_volatile(n))
		n = n->kids[0];
	return n->op == REL_JOIN && !rel_is_volatile(n) &&
	       (n->join == REL_INNER || ((n->join == REL_SEMI || n->join == REL_ANTI) && n->n_eq));
}

static void flatten(struct group *g, struct rel *n)
{
	if (!joins_freely(n)) {
		vec_push(&g->parts, (struct part){ .n = plan_reorder(g->s, n) });
		return;
	}
	if (n->op == REL_JOIN && n->join != REL_INNER) {
		flatten(g, n->kids[0]);
		n->kids[1] = plan_reorder(g->s, n->kids[1]);
		vec_push(&g->semis, (struct semi){ .n = n });
		return;
	}
	for (size_t i = 0; i < n->where.n; i++)
		vec_push(&g->where, (struct condition){ .expr = n->where.v[i] });
	for (size_t i = 0; i < n->n_eq; i++)
		vec_push(&g->eq, n->eq[i]);
	for (size_t i = 0; i < n->n_kids; i++)
		flatten(g, n->kids[i]);
}

/* ---- classes of equal columns ---- */

static size_t class_of(const struct group *g, uint32_t col)
{
	size_t i = 0;
	while (i < g->n_classes && !rel_cols_has(&g->classes[i], col))
		i++;
	return i;
}

static void make_classes(struct group *g)
{
	g->classes = rel_alloc(g->s->q, (g->eq.n + 1) * sizeof(*g->classes));
	for (size_t i = 0; i < g->eq.n; i++) {
		const struct rel_eq *e = &g->eq.v[i];
		if (e->nulls)
			continue;
		size_t a = class_of(g, e->left), b = class_of(g, e->right);
		if (a == g->n_classes && b == g->n_classes) {
			g->classes[g->n_classes++] =
				rel_cols_new(g->s->q, &e->left, 1, 2 * g->eq.n);
			b = a;
			if (e->left != e->right)
				rel_cols_push(&g->classes[a], e->right);
		} else if (a == g->n_classes || b == g->n_classes) {
			bool left = a == g->n_classes;
			rel_cols_push(&g->classes[left ? b : a], left ? e->left : e->right);
		} else if (a != b) {
			for (size_t k = 0; k < g->classes[b].n; k++)
				rel_cols_push(&g->classes[a], g->classes[b].v[k]);
			g->classes[b] = g->classes[--g->n_classes];
		}
	}
}

static void filter(struct group *g, struct part *p, const struct rel_expr *e)
{
	if (p->n->op != REL_FILTER) {
		struct rel *f = rel_new(g->s->q, REL_FILTER, 1);
		f->kids[0] = p->n;
		f->cols = p->n->cols;
		p->n = f;
	}
	rel_exprs_push(g->s->q, &p->n->where, e);
	p->n->rows = -1;
	plan_estimate(g->s, p->n);
}

/* Conditions that one part can decide alone. */
static void decide(struct group *g, struct part *p)
{
	for (size_t i = 0; i < g->where.n; i++) {
		struct condition *c = &g->where.v[i];
		if (c->done || !rel_expr_within(c->expr, &p->n->cols))
			continue;
		c->done = true;
		filter(g, p, c->expr);
	}
}

/* An equality between two columns of one input. */
static void unite(struct group *g, struct part *p, const struct rel_eq *e)
{
	struct rel_query *q = g->s->q;
	filter(g, p,
	       rel_new_compare(q, e->nulls ? REL_NOT_DISTINCT_FROM : REL_EQUAL,
	                       rel_new_column(q, e->left), rel_new_column(q, e->right)));
	size_t class = class_of(g, e->left);
	if (e->nulls || class == g->n_classes)
		return;
	struct rel_cols *same = &p->same[class];
	size_t at = rel_cols_find(same, e->right);
	if (at < same->n && same->n > 1 && e->left != e->right)
		same->v[at] = same->v[--same->n];
}

static void begin(struct group *g, struct part *p)
{
	struct rel_query *q = g->s->q;
	plan_estimate(g->s, p->n);
	p->same = rel_alloc(q, (g->n_classes + 1) * sizeof(*p->same));
	for (size_t c = 0; c < g->n_classes; c++) {
		p->same[c] = rel_cols_new(q, NULL, 0, g->classes[c].n);
		for (size_t i = 0; i < g->classes[c].n; i++) {
			if (rel_cols_has(&p->n->cols, g->classes[c].v[i]))
				rel_cols_push(&p->same[c], g->classes[c].v[i]);
		}
	}
	for (size_t i = 0; i < g->eq.n; i++) {
		const struct rel_eq *e = &g->eq.v[i];
		if (rel_cols_has(&p->n->cols, e->left) && rel_cols_has(&p->n->cols, e->right))
			unite(g, p, e);
	}
	decide(g, p);
}

/* ---- steps ---- */

/* The equalities that a join of l and r makes true; eq has room for all. */
static size_t between(const struct group *g, const struct part *l, const struct part *r,
                      struct rel_eq *eq)
{
	size_t n = 0;
	for (size_t c = 0; c < g->n_classes; c++) {
		const struct rel_cols *a = &l->same[c], *b = &r->same[c];
		if (!a->n || !b->n)
			continue;
		eq[n++] = (struct rel_eq){ a->v[0], b->v[0], false };
		for (size_t i = 1; i < a->n; i++)
			eq[n++] = (struct rel_eq){ a->v[i], b->v[0], false };
		for (size_t i = 1; i < b->n; i++)
			eq[n++] = (struct rel_eq){ a->v[0], b->v[i], false };
	}
	for (size_t i = 0; i < g->eq.n; i++) {
		const struct rel_eq *e = &g->eq.v[i];
		if (!e->nulls)
			continue;
		if (rel_cols_has(&l->n->cols, e->left) && rel_cols_has(&r->n->cols, e->right))
			eq[n++] = *e;
		else if (rel_cols_has(&l->n->cols, e->right) && rel_cols_has(&r->n->cols, e->left))
			eq[n++] = (struct rel_eq){ e->right, e->left, true };
	}
	return n;
}

static bool better(const struct step *a, const struct step *b)
{
	return a->connected != b->connected ? a->connected : a->cost < b->cost;
}

static bool fits(const struct semi *s, const struct part *p)
{
	const struct rel_cols *l = &p->n->cols, *r = &s->n->kids[1]->cols;
	for (size_t i = 0; i < s->n->n_eq; i++) {
		if (!rel_cols_has(l, s->n->eq[i].left))
			return false;
	}
	for (size_t i = 0; i < s->n->where.n; i++) {
		const struct rel_expr *e = s->n->where.v[i];
		for (size_t k = 0; k < e->uses.n; k++) {
			if (!rel_cols_has(l, e->uses.v[k]) && !rel_cols_has(r, e->uses.v[k]))
				return false;
		}
	}
	return true;
}

static struct step choose(struct group *g, struct rel_eq *eq)
{
	struct step best = { .cost = -1 };
	for (size_t i = 0; i < g->parts.n; i++) {
		const struct part *l = &g->parts.v[i];
		for (size_t k = i + 1; k < g->parts.n; k++) {
			const struct part *r = &g->parts.v[k];
			size_t n = between(g, l, r, eq);
			double small = l->n->rows < r->n->rows ? l->n->rows : r->n->rows;
			/* A step costs its result, and a table of the smaller side. */
			struct step one = { .cost = small + plan_join_rows(g->s, REL_INNER, eq, n,
				                                           0, l->n, r->n),
				            .connected = n > 0,
				            .left = i,
				            .right = k };
			if (best.cost < 0 || better(&one, &best))
				best = one;
		}
		for (size_t k = 0; k < g->semis.n; k++) {
			const struct semi *s = &g->semis.v[k];
			if (s->done || !fits(s, l))
				continue;
			const struct rel *right = s->n->kids[1];
			struct step one = { .cost = right->rows +
				                    plan_join_rows(g->s, s->n->join, s->n->eq,
				                                   s->n->n_eq, s->n->where.n, l->n,
				                                   right),
				            .connected = true,
				            .left = i,
				            .semi = k + 1 };
			if (best.cost < 0 || better(&one, &best))
				best = one;
		}
	}
	return best;
}

static void join_semi(struct group *g, const struct step *step)
{
	struct part *p = &g->parts.v[step->left];
	struct semi *s = &g->semis.v[step->semi - 1];
	s->done = true;
	s->n->kids[0] = p->n;
	s->n->cols = p->n->cols;
	s->n->rows = -1;
	p->n = s->n;
	plan_estimate(g->s, p->n);
}

static void join_parts(struct group *g, const struct step *step, const struct rel_eq *eq,
                       size_t n_eq)
{
	struct rel_query *q = g->s->q;
	struct part *l = &g->parts.v[step->left], *r = &g->parts.v[step->right];
	bool swap = l->n->rows <
	            r->n->rows; /* the smaller side becomes the hash table, which is on the right */
	struct rel *j = rel_new(q, REL_JOIN, 2);
	j->kids[0] = swap ? r->n : l->n;
	j->kids[1] = swap ? l->n : r->n;
	j->eq = rel_alloc(q, (n_eq + 1) * sizeof(*j->eq));
	for (; j->n_eq < n_eq; j->n_eq++) {
		const struct rel_eq *e = &eq[j->n_eq];
		j->eq[j->n_eq] = swap ? (struct rel_eq){ e->right, e->left, e->nulls } : *e;
	}
	j->cols = rel_cols_new(q, j->kids[0]->cols.v, j->kids[0]->cols.n, j->kids[1]->cols.n);
	for (size_t i = 0; i < j->kids[1]->cols.n; i++)
		rel_cols_push(&j->cols, j->kids[1]->cols.v[i]);
	for (size_t i = 0; i < g->where.n; i++) {
		struct condition *c = &g->where.v[i];
		if (c->done || !rel_expr_within(c->expr, &j->cols))
			continue;
		c->done = true;
		rel_exprs_push(q, &j->where, c->expr);
	}
	for (size_t c = 0; c < g->n_classes; c++) {
		const struct rel_cols *one = l->same[c].n ? &l->same[c] : &r->same[c];
		if (l->same[c].n && r->same[c].n)
			l->same[c].n = 1;
		else
			l->same[c] = *one;
	}
	l->n = j;
	plan_estimate(g->s, j);
	g->parts.v[step->right] = g->parts.v[--g->parts.n];
}

static size_t equalities_max(const struct group *g)
{
	size_t n = g->eq.n + 1;
	for (size_t i = 0; i < g->n_classes; i++)
		n += 2 * g->classes[i].n;
	return n;
}

static struct rel *greedy(struct group *g)
{
	make_classes(g);
	struct rel_eq *eq = rel_alloc(g->s->q, equalities_max(g) * sizeof(*eq));
	for (size_t i = 0; i < g->parts.n; i++)
		begin(g, &g->parts.v[i]);
	for (size_t i = 0; i < g->semis.n; i++)
		plan_estimate(g->s, g->semis.v[i].n->kids[1]);
	size_t left = g->semis.n;
	while (g->parts.n > 1 || left) {
		struct step step = choose(g, eq);
		if (step.semi) {
			left--;
			join_semi(g, &step);
		} else {
			size_t n = between(g, &g->parts.v[step.left], &g->parts.v[step.right], eq);
			join_parts(g, &step, eq, n);
		}
	}
	return g->parts.v[0].n;
}

static size_t count_parts(const struct rel *n)
{
	if (!joins_freely(n))
		return 1;
	size_t parts = 0;
	for (size_t i = 0; i < n->n_kids; i++)
		parts += count_parts(n->kids[i]);
	return parts;
}

struct rel *plan_reorder(struct distributor *s, struct rel *n)
{
	size_t parts = joins_freely(n) ? count_parts(n) : 0;
	if (parts < 2 || parts > PARTS_MAX) {
		for (size_t i = 0; i < n->n_kids; i++)
			n->kids[i] = plan_reorder(s, n->kids[i]);
		return n;
	}
	struct group g = { .s = s };
	flatten(&g, n);
	struct rel *t = greedy(&g);
	vec_free(&g.parts);
	vec_free(&g.semis);
	vec_free(&g.eq);
	vec_free(&g.where);
	return t;
}
