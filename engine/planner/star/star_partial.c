/* A scan cannot aggregate through UNION ALL, or through an outer join that extends its rows with NULLs. A partial aggregate below
 * them gives it one that it can compute. So does one below an operator that ignores duplicates. */
#include "engine/planner/placement/place.h"
#include "engine/planner/rel/copy.h"
#include "engine/planner/star/partial.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/star/star.h"
#include "lib/base/str.h"

enum {
	ROWS_PER_GROUP = 8,
	ROWS_PER_MATCH = 32,
	ROWS_PER_GUESSED_MATCH = 2,
	ROWS_PER_COPIED_ROW = 8,
	/* A second scan is worthwhile if it reduces the groups by this factor. */
	GROUPS_PER_SCAN = 16,
	BRANCHES_MAX = 32, /* Joins are not copied into a union with more branches. */
};

static bool is_union_all(const struct rel *n)
{
	return n->op == REL_SETOP && strcmp(n->setop, "UNION ALL") == 0;
}

/* Returns whether n is a join that may return NULLs in place of a fact row. */
static bool extends_facts(const struct distributor *s, const struct rel *n)
{
	return n->op == REL_JOIN &&
	       (n->join == REL_FULL || n->join == (plan_larger_input(s, n) ? REL_LEFT : REL_RIGHT));
}

/* Returns the first operator on the way to the facts that a scan cannot aggregate through, or else the scan. */
static struct rel *barrier_below(const struct distributor *s, struct rel *n)
{
	while (plan_star_below(s, n) && !rel_is_volatile(n))
		n = n->kids[plan_larger_input(s, n)];
	return n;
}

/* Returns whether an aggregate of n can be brought down to a scan of a large table.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static bool reaches_facts(const struct distributor *s, struct rel *n)
{
	n = barrier_below(s, n);
	if (extends_facts(s, n))
		return !rel_is_volatile(n) && reaches_facts(s, n->kids[plan_larger_input(s, n)]);
	bool any = n->op == REL_SCAN && plan_table_rows(s, n) >= (double)s->p->in->preagg_rows;
	for (size_t i = 0; !any && is_union_all(n) && i < n->n_kids; i++)
		any = reaches_facts(s, n->kids[i]);
	return any;
}

static bool can_copy_dimension(const struct distributor *s, const struct rel *join)
{
	const size_t facts = plan_larger_input(s, join);
	return plan_partial_can_copy(s, join->kids[!facts]) &&
	       plan_table_rows(s, join->kids[!facts]) * (double)ROWS_PER_COPIED_ROW <=
	               plan_table_rows(s, join->kids[facts]);
}

static bool shrinks(const struct rel *partial, const struct rel *facts)
{
	return partial && partial->rows * (double)ROWS_PER_GROUP < facts->rows;
}

/* Returns whether a partial aggregate of the input may fail for a row that does not reach agg. The statement must then be able to
 * run again without it. */
static bool may_fail_early(const struct rel *agg, const struct rel *input)
{
	const struct rel *n = agg->kids[0];
	while (n != input && n->op == REL_PROJECT)
		n = n->kids[0];
	return n != input && plan_partial_may_fail(agg);
}

static struct rel **insert_partial(struct distributor *s, struct rel *agg, struct rel *partial,
                                   bool outer)
{
	if (may_fail_early(agg, partial->kids[0]))
		s->p->dag->may_stream = false;
	return plan_partial_insert(s->q, agg, partial, outer);
}

/* Returns a partial aggregate of an operator below agg, or NULL unless it has far fewer rows than `facts`, which is further down. */
static struct rel *partial_of(struct distributor *s, struct rel *agg, struct rel *input,
                              const struct rel *facts, bool outer)
{
	bool *needed = rel_alloc(s->q, s->q->n_columns);
	for (const struct rel *n = agg; n != input; n = n->kids[plan_larger_input(s, n)]) {
		if (n->op == REL_CTE || n->op == REL_UNNEST)
			return NULL;
		plan_partial_need(n, needed);
	}
	const bool runs_once = s->p->in->output && s->p->dag->cost.values >= PLAN_ONE_NODE_VALUES;
	if (!plan_partial_splits(agg, input, outer, needed) ||
	    (runs_once && may_fail_early(agg, input)))
		return NULL;
	struct rel *partial = plan_partial_new(s, input, needed);
	if (!shrinks(partial, facts))
		return NULL;
	/* Without groups it has a row even for no input, which only merged totals ignore. */
	bool is_total = input == agg->kids[0] && agg->n_aggs;
	for (size_t i = 0; i < agg->n_aggs; i++)
		is_total &= agg->aggs[i].plain;
	/* Selective joins above would lose their runtime filters. */
	plan_estimate(s, agg->kids[0]);
	const bool selective = agg->kids[0]->rows * (double)ROWS_PER_MATCH < input->rows;
	return (partial->n_groups || is_total) && !selective ? partial : NULL;
}

/* ---- UNION ALL ---- */

/* Returns a copier that puts one branch in the place of the union. */
static struct rel_copier branch_copier(struct rel_query *q, const struct rel *all, size_t branch)
{
	const struct rel_cols *map = &all->maps[branch];
	struct rel_copier c = rel_copier_new(q);
	c.replaced = all;
	c.replacement = rel_new_projection(q, all->kids[branch]);
	for (size_t i = 0; i < map->n; i++) {
		if (rel_cols_find(map, map->v[i]) == i)
			rel_copy_as(&c, all->cols.v[i], map->v[i]);
		else /* an operator cannot return a column twice */
			rel_project(q, c.replacement, rel_copy_column(&c, all->cols.v[i]),
			            rel_new_column(q, map->v[i]));
	}
	return c;
}

/* Each branch gets a copy of the partial aggregate, and of the operators between it and the union. */
static void split_branches(struct distributor *s, struct rel *agg, struct rel *partial,
                           const struct rel *all)
{
	struct rel_query *q = s->q;
	struct rel **at = insert_partial(s, agg, partial, false);
	struct rel *n = *at = plan_partial_union(q, &partial->cols, all->n_kids);
	/* Complete aggregates get stages of their own, so a task without rows of one table does not fall back for the others. */
	partial->partial = false;
	for (size_t i = 0; i < all->n_kids; i++) {
		struct rel_copier c = branch_copier(q, all, i);
		n->kids[i] = rel_copy(&c, partial);
		n->maps[i] = rel_copy_columns(&c, &partial->cols);
	}
}

/* Returns the highest operator below agg that can be copied down to the barrier. The copies of a dimension must not read more rows
 * than they are joined with. */
static struct rel *copied_part(const struct distributor *s, const struct rel *agg,
                               struct rel *barrier)
{
	plan_estimate(s, barrier);
	const double branch_rows = barrier->rows / (double)barrier->n_kids;
	struct rel *top = agg->kids[0];
	for (struct rel *n = top; n != barrier;) {
		const size_t facts = plan_larger_input(s, n);
		if (n->op == REL_JOIN &&
		    (barrier->n_kids > BRANCHES_MAX || !can_copy_dimension(s, n) ||
		     plan_table_rows(s, n->kids[!facts]) > branch_rows))
			top = n->kids[facts];
		n = n->kids[facts];
	}
	return top;
}

/* ---- outer joins ---- */

/* Returns a copy of a join as one of another kind, whose left input is the given one. */
static struct rel *copy_join(struct rel_copier *c, const struct rel *join, enum rel_join kind,
                             size_t left)
{
	struct rel *n = rel_copy(c, join), *right = n->kids[!left];
	n->join = kind;
	n->kids[0] = n->kids[left];
	n->kids[1] = right;
	for (size_t i = 0; left && i < n->n_eq; i++)
		n->eq[i] = (struct rel_eq){ n->eq[i].right, n->eq[i].left, n->eq[i].nulls };
	return n;
}

/* An outer join is the union of a join that a scan can aggregate through, and of the dimension's rows without a match. */
static struct rel *as_union(const struct distributor *s, const struct rel *join)
{
	struct rel_query *q = s->q;
	const size_t facts = plan_larger_input(s, join);
	struct rel *all = plan_partial_union(q, &join->cols, 2);
	struct rel_copier c = rel_copier_new(q);
	all->kids[0] = copy_join(&c, join, join->join == REL_FULL ? REL_LEFT : REL_INNER, facts);
	all->maps[0] = rel_copy_columns(&c, &join->cols);
	c = rel_copier_new(q);
	struct rel *unmatched = copy_join(&c, join, REL_ANTI, !facts);
	unmatched->cols = unmatched->kids[0]->cols;
	all->kids[1] = rel_new_projection(q, unmatched);
	all->maps[1] = rel_copy_columns(&c, &join->cols);
	for (uint32_t *col = all->maps[1].v; col < all->maps[1].v + all->cols.n; col++) {
		if (rel_cols_has(&unmatched->cols, *col))
			continue;
		*col = rel_column_new(q, q->columns[*col].type);
		rel_project(q, all->kids[1], *col,
		            rel_new_constant(q, q->columns[*col].type, NULL));
	}
	return all;
}

/* Returns the distinct values that a join or a set operation reads of an input, or NULL unless they are few. */
static struct rel *distinct_of(struct distributor *s, const struct rel *n, size_t input)
{
	bool *needed = rel_alloc(s->q, s->q->n_columns);
	plan_partial_need(n, needed);
	for (size_t i = 0; n->op == REL_SETOP && i < n->maps[input].n; i++)
		needed[n->maps[input].v[i]] = true;
	struct rel *distinct = plan_partial_new(s, n->kids[input], needed);
	return shrinks(distinct, n->kids[input]) && distinct->n_groups ? distinct : NULL;
}

static bool has_plain_columns(const struct rel_query *q, const struct rel *n)
{
	bool all = true;
	for (size_t i = 0; i < n->cols.n; i++)
		all &= plan_star_type(q->columns[n->cols.v[i]].type).type != 0;
	return all;
}

/* Puts a partial aggregate below or above an outer join. Below it, the facts are grouped by raw keys and measures cannot read the
 * dimensions. Above it, the facts need a second scan. */
static bool split_outer(struct distributor *s, struct rel *agg, struct rel *join)
{
	const size_t side = plan_larger_input(s, join);
	struct rel *facts = join->kids[side], *below = partial_of(s, agg, facts, facts, true);
	const struct rel *matches = plan_partial_can_copy(s, facts) &&
	                                            can_copy_dimension(s, join) &&
	                                            has_plain_columns(s->q, join)
	                                    ? distinct_of(s, join, side)
	                                    : NULL;
	struct rel *above =
		matches ? partial_of(s, agg, copied_part(s, agg, join), facts, false) : NULL;
	if (above &&
	    (!below || below->rows > (above->rows + matches->rows) * (double)GROUPS_PER_SCAN)) {
		*join = *as_union(s, join);
		split_branches(s, agg, above, join);
	} else if (below) {
		(void)insert_partial(s, agg, below, true);
	}
	return above || below;
}

static bool split(struct distributor *s, struct rel *agg)
{
	struct rel *barrier = barrier_below(s, agg->kids[0]);
	if (barrier->op == REL_SCAN || rel_is_volatile(agg) || !plan_partial_has_scan_calls(agg) ||
	    !reaches_facts(s, barrier))
		return false;
	if (!is_union_all(barrier))
		return split_outer(s, agg, barrier);
	struct rel *partial = partial_of(s, agg, copied_part(s, agg, barrier), barrier, false);
	if (partial)
		split_branches(s, agg, partial, barrier);
	return partial;
}

/* ---- operators that ignore duplicates ---- */

static bool ignores_duplicates(const struct distributor *s, const struct rel *n, size_t input)
{
	if (n->op == REL_SETOP)
		return !str_ends(str_of(n->setop), " ALL");
	return n->op == REL_JOIN && input == 1 && !plan_star_below(s, n) && !rel_is_volatile(n) &&
	       (n->join == REL_SEMI || n->join == REL_ANTI || n->join == REL_MARK);
}

/* Without a sample, the estimate of a condition on a name or a number is far too high. */
static bool filters_many_values(const struct distributor *s, const struct rel *n)
{
	bool any = false;
	for (size_t i = 0; i < n->where.n; i++) {
		const struct rel_cols *uses = &n->where.v[i]->uses;
		const struct rel_column *c = uses->n == 1 ? &s->q->columns[uses->v[0]] : NULL;
		any |= c && c->home && s->kept[c->home->number] < 0 &&
		       plan_table_distinct(s, c->home->number, c->name) > (double)ROWS_PER_MATCH;
	}
	for (size_t i = 0; !any && i < n->n_kids; i++)
		any = filters_many_values(s, n->kids[i]);
	return any;
}

/* As for the accounts that have no postings. */
static bool deduplicate(struct distributor *s, struct rel *n, size_t input)
{
	if (!ignores_duplicates(s, n, input) || !reaches_facts(s, n->kids[input]))
		return false;
	struct rel *distinct = distinct_of(s, n, input);
	if (!distinct)
		return false;
	/* A join with few of the values would lose its runtime filter. */
	plan_estimate(s, n->kids[0]);
	double factor =
		filters_many_values(s, n->kids[0]) ? ROWS_PER_GUESSED_MATCH : ROWS_PER_MATCH;
	if (n->op == REL_JOIN && n->kids[0]->rows * factor < distinct->rows)
		return false;
	n->kids[input] = distinct;
	return true;
}

static bool split_all(struct distributor *s, struct rel *n)
{
	bool changed = n->op == REL_AGG && (split(s, n) || plan_preagg_split_sets(s, n));
	for (size_t i = 0; !n->recursive && i < n->n_kids; i++) {
		changed |= deduplicate(s, n, i);
		changed |= split_all(s, n->kids[i]);
	}
	return changed;
}

void plan_preagg_expose(struct distributor *s)
{
	if (!s->p->in->preagg_rows)
		return;
	s->q->root = plan_sink_entries(s->q->root); /* they are copied with their readers */
	if (split_all(s, s->q->root))
		rel_prune(s->q);
}
