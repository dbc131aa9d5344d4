/* Where each join of a star goes: into the lookup of one key, into a compound key, or above the scan. */
#include "engine/planner/star/star.h"

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static bool defines(const struct rel *n, uint32_t number)
{
	bool found = n->op == REL_CTE && n->number == number;
	for (size_t i = 0; n->op != REL_EXCHANGE && i < n->n_kids; i++)
		found |= defines(n->kids[i], number);
	return found;
}

/* Whether n, a part of `all`, refers to no WITH entry of the statement around it. */
/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static bool stands_alone(const struct plan_star *x, const struct rel *all, const struct rel *n)
{
	bool alone =
		n->op != REL_REF || defines(all, n->number) || x->stage->input(x->stage->arg, n);
	for (size_t i = 0; n->op != REL_EXCHANGE && i < n->n_kids; i++)
		alone &= stands_alone(x, all, n->kids[i]);
	return alone;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static bool is_filtered(const struct rel *n)
{
	bool any = n->where.n > 0;
	for (size_t i = 0; !any && i < n->n_kids; i++)
		any = is_filtered(n->kids[i]);
	return any;
}

/* As when invoice lines join some of their headers: a runtime filter drops more rows than grouping by invoice would. */
static bool needs_runtime_filter(const struct plan_star *x, const struct rel *join,
                                 const struct rel *dimension)
{
	enum { ROWS_PER_MATCH = 100 };
	/* A task has only its share of the rows, but meets all values. */
	bool selective = x->s->n_workers > 1 && join->rows * (double)ROWS_PER_MATCH < x->scan->rows;
	double rows = (double)PLAN_STAR_ROWS_PER_LOOKUP * (selective ? (double)x->s->n_workers : 1);
	bool fine = false;
	for (size_t i = 0; i < join->n_eq; i++)
		fine |= plan_star_is_fact(x, join->eq[i].left) &&
		        !plan_star_has_rows_per_value(x, join->eq[i].left, rows);
	return fine && (join->join == REL_INNER || join->join == REL_SEMI) &&
	       (selective || is_filtered(dimension));
}

/* The executor can tell whether a runtime filter of so few values would skip most row groups. */
static void note_matches(struct plan_star *x, struct plan_star_key *k, const struct rel *join,
                         struct rel *dimension)
{
	if ((join->join != REL_INNER && join->join != REL_SEMI) || join->n_eq != 1 ||
	    join->eq->left != k->col || k->source || !is_filtered(dimension))
		return;
	plan_estimate(x->s, dimension);
	double matches = plan_distinct(dimension, join->eq->right);
	if (matches * (double)PLAN_STAR_ROWS_PER_FILTER < plan_star_values(x, k->col) &&
	    (k->matches == 0 || matches < k->matches))
		k->matches = matches;
}

/* Returns the join with the facts on its left, and with expanded conditions. */
static struct rel expand_join(struct plan_star *x, const struct rel *n, bool from_right)
{
	struct rel join = *n;
	join.join = n->join == REL_RIGHT ? REL_LEFT : n->join;
	join.eq = rel_alloc(x->q, (n->n_eq + 1) * sizeof(*join.eq));
	join.where = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < n->n_eq; i++) {
		const struct rel_eq *e = &n->eq[i];
		join.eq[i] = from_right ? (struct rel_eq){ e->right, e->left, e->nulls } : *e;
		plan_star_compute_definition(x, join.eq[i].left);
	}
	for (size_t i = 0; i < n->where.n; i++)
		rel_exprs_push(x->q, &join.where, plan_star_expand(x, n->where.v[i]));
	return join;
}

static struct rel_cols left_columns(struct rel_query *q, const struct rel *join,
                                    const struct rel *dimension)
{
	struct rel_cols reads = { 0 };
	for (size_t i = 0; i < join->n_eq; i++)
		plan_star_append(q, &reads, join->eq[i].left);
	for (size_t i = 0; i < join->where.n; i++) {
		const struct rel_cols *uses = &join->where.v[i]->uses;
		for (size_t k = 0; k < uses->n; k++)
			if (!rel_cols_has(&dimension->cols, uses->v[k]))
				plan_star_append(q, &reads, uses->v[k]);
	}
	return reads;
}

/* Puts the join into the key's lookup, or else above the scan. Returns the key that got it, or NULL. */
static struct plan_star_key *stack_join(struct plan_star *x, struct plan_star_key *key,
                                        struct rel join, struct rel *dimension)
{
	const struct rel_cols reads = left_columns(x->q, &join, dimension);
	const bool keeps_rows =
		join.join == REL_LEFT || join.join == REL_SINGLE || join.join == REL_MARK;
	if (key && key->is_outer && !keeps_rows)
		key = NULL;
	for (size_t i = 0; !key && i < reads.n; i++)
		plan_star_need(x, reads.v[i]);
	if (key)
		note_matches(x, key, &join, dimension);
	struct rel *placed = plan_star_stack(x, key, REL_JOIN);
	join.kids = placed->kids;
	join.kids[1] = dimension;
	*placed = join;
	return key;
}

void plan_star_add_join(struct plan_star *x, const struct rel *n, bool from_right)
{
	struct rel *dimension = n->kids[!from_right], join = expand_join(x, n, from_right);
	if (needs_runtime_filter(x, &join, dimension))
		plan_star_decline(x, "a join would lose its runtime filter");
	if (x->failed)
		return;
	struct plan_star_match *match = plan_star_match(x, &join, dimension);
	struct rel_exprs after = { 0 };
	if (join.join == REL_INNER && join.n_eq) {
		after = join.where;
		join.where = (struct rel_exprs){ 0 };
	}
	const struct rel_cols reads = left_columns(x->q, &join, dimension);
	const struct rel_expr *period = plan_star_period(match);
	const bool movable = stands_alone(x, dimension, dimension);
	struct plan_star_key *key = movable ? plan_star_join_key(x, &reads) : NULL;
	const bool reads_one_key = key && (!period || plan_star_lookup_of(x, &period->uses) == key);
	struct plan_star_key *compound =
		movable && !reads_one_key ? plan_star_compound(x, match, &after) : NULL;
	/* The lookup of a currency alone would repeat each slot for all periods of its rates. */
	if (key && !reads_one_key && plan_star_values(x, key->col) <= (double)PLAN_STAR_FEW_VALUES)
		key = NULL;
	key = compound ? compound : stack_join(x, key, join, dimension);
	for (size_t i = 0; rel_join_returns_right(join.join) && i < dimension->cols.n; i++)
		plan_star_place(x, dimension->cols.v[i], key, NULL);
	if (join.join == REL_MARK)
		plan_star_place(x, n->mark, key, NULL);
	for (size_t i = 0; !x->failed && i < after.n; i++)
		plan_star_add_condition(x, after.v[i]);
}

static bool may_repeat_rows(struct distributor *s, const struct rel *join)
{
	bool repeats = rel_join_returns_right(join->join) && join->join != REL_SINGLE;
	struct rel *dimension = join->kids[1];
	plan_estimate(s, dimension);
	for (size_t i = 0; i < join->n_eq; i++)
		repeats &= plan_distinct(dimension, join->eq[i].right) <
		           PLAN_STAR_NEARLY_ALL * dimension->rows;
	return repeats;
}

bool plan_star_may_repeat(const struct plan_star *x, const struct plan_star_key *k)
{
	for (const struct rel *n = k->lookup; n != k->dictionary; n = n->kids[0])
		if (n->op == REL_JOIN && may_repeat_rows(x->s, n))
			return true;
	return k->match && plan_star_match_repeats(k->match);
}

bool plan_star_allows_operands(const struct plan_star *x)
{
	for (const struct plan_star_key *k = x->keys; k < x->keys + x->n_keys; k++)
		if (plan_star_may_repeat(x, k))
			return false;
	return true;
}
