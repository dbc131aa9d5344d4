/* DuckDB keeps a hash table for each DISTINCT call, whose first rows cost megabytes. A pivot of many calls such as
 * count(DISTINCT CASE WHEN month = 1 THEN vendor END) needs only one: it groups by the value too, with a bit for each condition. */
#include "engine/planner/star/partial.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/star/star.h"

enum { BITS_PER_WORD = 30 };

/* Returns the counted expression without its condition, which *ret_guard receives, if it has one. */
static const struct rel_expr *counted(const struct rel_agg *a, const struct rel_expr **ret_guard)
{
	*ret_guard = plan_star_guard(a->arg);
	return *ret_guard ? a->arg->args.v[1] : a->arg;
}

/* Returns whether the aggregate has many DISTINCT calls, which all count values of the column *ret. */
static bool counts_one_column(const struct rel *agg, uint32_t *ret)
{
	size_t calls = 0;
	for (size_t i = 0; i < agg->n_aggs; i++) {
		const struct rel_agg *a = &agg->aggs[i];
		const struct rel_expr *guard = NULL;
		uint32_t col = 0;
		if (!a->distinct)
			continue;
		if (a->filter || strcmp(a->function, "count") != 0 ||
		    !rel_expr_column(counted(a, &guard), &col) || (calls++ && col != *ret))
			return false;
		*ret = col;
	}
	return calls > PLAN_FEW_DISTINCT_CALLS;
}

struct flags {
	struct rel_query *q;
	struct rel *partial;
	size_t n;
	const struct rel_expr
		*word; /* The bits of a row that the last call of `partial` combines. */
};

/* Returns a condition on the partial aggregate's result: whether the guard holds for any row of the group. */
static const struct rel_expr *add_flag(struct flags *f, const struct rel_expr *guard)
{
	struct rel_query *q = f->q;
	const int position = (int)(f->n++ % BITS_PER_WORD);
	const struct rel_expr *bit = plan_star_integer(q, 1 << position),
			      *zero = plan_star_integer(q, 0),
			      *of_row = plan_star_case(q, "INTEGER", guard, bit, zero);
	if (!position) {
		const uint32_t col = rel_column_new(q, "INTEGER");
		f->partial->aggs[f->partial->n_aggs++].col = col;
		rel_cols_push(&f->partial->cols, col);
	}
	struct rel_agg *last = &f->partial->aggs[f->partial->n_aggs - 1];
	const uint32_t col = last->col;
	f->word = position ? rel_new_operator(q, "|", f->word, of_row) : of_row;
	*last = plan_partial_call(q, "INTEGER", "bit_or", f->word, NULL);
	last->col = col;
	return rel_new_compare(q, REL_NOT_EQUAL,
	                       rel_new_operator(q, "&", rel_new_column(q, col), bit), zero);
}

/* Each value occurs once in a group of the merging aggregate, so its counts need no DISTINCT. */
static void count_flags(struct rel_query *q, struct rel *merging, struct rel *partial)
{
	struct flags flags = { .q = q, .partial = partial };
	for (struct rel_agg *a = merging->aggs; a < merging->aggs + merging->n_aggs; a++) {
		if (!a->distinct)
			continue;
		const struct rel_expr *guard = NULL, *value = counted(a, &guard);
		const uint32_t col = a->col;
		if (guard)
			value = plan_star_case(q, value->type, add_flag(&flags, guard), value,
			                       NULL);
		*a = plan_partial_call(q, "BIGINT", "count", value, NULL);
		a->col = col;
	}
}

static bool share_table(struct distributor *s, struct rel *n)
{
	uint32_t value = 0;
	if (n->op != REL_AGG || n->n_sets || n->n_groupings || rel_is_volatile(n) ||
	    !counts_one_column(n, &value) || !plan_partial_has_scan_calls(n) ||
	    !plan_partial_splits(n, n->kids[0], false, rel_alloc(s->q, s->q->n_columns)))
		return false;
	bool *needed = rel_alloc(s->q, s->q->n_columns);
	plan_partial_need(n, needed);
	needed[value] = true;
	struct rel *partial = plan_partial_new(s, n->kids[0], needed);
	if (!partial)
		return false;
	partial->partial = false;
	(void)plan_partial_insert(s->q, n, partial, false);
	count_flags(s->q, n->op == REL_AGG ? n : n->kids[0], partial);
	return true;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
bool plan_share_distinct(struct distributor *s, struct rel *n)
{
	bool changed = false;
	for (size_t i = 0; !n->recursive && i < n->n_kids; i++)
		changed |= plan_share_distinct(s, n->kids[i]);
	return share_table(s, n) || changed;
}
