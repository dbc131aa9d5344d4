/* What summaries (docs/design/summaries.md) need to know of a lookup apart from its literals. A poor answer costs only time. */
#include "engine/planner/star/star.h"
#include "lib/base/str.h"

struct loosening {
	struct rel_query *q;
	struct rel_exprs tested; /* by the conditions that were removed */
};

/* NOLINTNEXTLINE(misc-no-recursion): bounded as expr.h says */
static bool has_literal(const struct rel_expr *e)
{
	bool has = e->kind == REL_EXPR_CONSTANT;
	for (size_t i = 0; !has && i < e->args.n; i++)
		has = has_literal(e->args.v[i]);
	return has;
}

/* Notes what a condition compares with literals: year(day) of year(day) = 2025, or else its columns. False: it stays. */
static bool note_tested(struct loosening *x, const struct rel_expr *e)
{
	bool whole = (e->kind == REL_EXPR_COMPARE || e->kind == REL_EXPR_BETWEEN ||
	              e->kind == REL_EXPR_IN) &&
	             plan_star_type(e->args.v[0]->type).type;
	for (size_t i = 1; i < e->args.n; i++)
		whole &= !e->args.v[i]->uses.n;
	bool plain = e->uses.n && has_literal(e);
	for (size_t i = 0; i < e->uses.n; i++)
		plain &= plan_star_type(x->q->columns[e->uses.v[i]].type).type != 0;
	if (plain && whole)
		rel_exprs_push(x->q, &x->tested, e->args.v[0]);
	for (size_t i = 0; plain && !whole && i < e->uses.n; i++)
		rel_exprs_push(x->q, &x->tested, rel_new_column(x->q, e->uses.v[i]));
	return plain;
}

static bool is_loosened(const struct rel *n, size_t kid)
{
	return n->op != REL_JOIN || !kid || n->join == REL_INNER || n->join == REL_LEFT ||
	       n->join == REL_SEMI;
}

/* A copy that also returns the columns that its removed conditions read; n itself if there are none. */
/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static struct rel *loosen(struct loosening *x, struct rel *n)
{
	if (n->op != REL_SCAN && n->op != REL_FILTER && n->op != REL_PROJECT && n->op != REL_JOIN)
		return n;
	const size_t before = x->tested.n;
	struct rel *copy = rel_new(x->q, n->op, n->n_kids), **kids = copy->kids;
	*copy = *n;
	copy->kids = kids;
	for (size_t i = 0; i < n->n_kids; i++)
		kids[i] = is_loosened(n, i) ? loosen(x, n->kids[i]) : n->kids[i];
	if (n->op == REL_JOIN && n->join == REL_SEMI && kids[1] != n->kids[1])
		copy->join = REL_INNER;
	if (n->op != REL_JOIN)
		copy->where = (struct rel_exprs){ 0 };
	for (size_t i = 0; n->op != REL_JOIN && i < n->where.n; i++)
		if (!note_tested(x, n->where.v[i]))
			rel_exprs_push(x->q, &copy->where, n->where.v[i]);
	copy->cols = rel_cols_new(x->q, n->cols.v, n->cols.n, 1);
	for (size_t i = before; i < x->tested.n; i++) {
		const struct rel_cols *uses = &x->tested.v[i]->uses;
		for (size_t k = 0; k < uses->n; k++)
			if (!rel_cols_has(&copy->cols, uses->v[k]))
				rel_cols_push(&copy->cols, uses->v[k]);
	}
	if (x->tested.n == before)
		return n;
	return copy->op == REL_FILTER && !copy->where.n ? kids[0] : copy;
}

const struct rel *plan_star_grouping(struct rel_query *q, const struct plan_star_key *k,
                                     struct rel_cols *cols)
{
	struct loosening x = { .q = q };
	struct rel *top = rel_new(q, REL_PROJECT, 1);
	top->kids[0] = loosen(&x, k->lookup);
	top->cols = rel_cols_new(q, cols->v, cols->n, x.tested.n);
	for (size_t i = 0; i < x.tested.n; i++) {
		const uint32_t col = rel_column_new(q, x.tested.v[i]->type);
		rel_made_push(q, top, col, x.tested.v[i]);
		rel_cols_push(&top->cols, col);
	}
	*cols = top->cols;
	return x.tested.n ? top : NULL;
}

static uint64_t add_number(uint64_t hash, unsigned n)
{
	return str_hash((struct str){ (const char *)&n, sizeof(n) }, hash);
}

static uint64_t add_column(const struct rel_query *q, uint64_t hash, uint32_t col)
{
	return str_hash(str_of(q->columns[col].name ? q->columns[col].name : ""), hash);
}

/* A condition counts by its columns alone, since a list of one value becomes an equality. */
static uint64_t add_uses(const struct rel_query *q, uint64_t hash, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++)
		hash = add_column(q, hash, e->uses.v[i]);
	return hash;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static uint64_t add_operator(const struct rel_query *q, uint64_t hash, const struct rel *n)
{
	hash = add_number(hash, n->op);
	for (size_t i = 0; i < n->where.n; i++)
		hash = add_uses(q, hash, n->where.v[i]);
	for (size_t i = 0; i < n->n_made; i++) {
		const struct rel_expr *e = n->made[i].expr;
		const bool named = e->name && e->kind != REL_EXPR_CONSTANT;
		hash = add_uses(q, str_hash(str_of(named ? e->name : ""), hash), e);
	}
	for (size_t i = 0; i < n->n_eq; i++)
		hash = add_column(q, hash, n->eq[i].right);
	for (size_t i = 0; i < n->n_kids; i++)
		hash = add_operator(q, hash, n->kids[i]);
	return hash;
}

uint64_t plan_star_form(const struct rel_query *q, const struct plan_star_key *k)
{
	uint64_t hash = add_operator(q, 0, k->lookup);
	for (size_t i = 0; i < k->attributes.n; i++)
		hash = add_column(q, hash, k->attributes.v[i]);
	return hash;
}
