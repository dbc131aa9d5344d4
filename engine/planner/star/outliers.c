/* A search for outliers, such as amount > avg(amount) OVER (PARTITION BY account) * 3, joins the facts with their totals and keeps few.
 *
 * The scan looks the totals up and drops the rows that fail, and the statement stays as it is. */
#include "engine/planner/star/star.h"
#include "lib/data/json.h"

enum { ROWS_PER_TOTAL = 4, PREAGG_ROWS_PER_ROW = 4 };

static const struct rel *below_row_operators(const struct rel *n)
{
	while (n->op == REL_PROJECT || n->op == REL_FILTER)
		n = n->kids[0];
	return n;
}

bool plan_star_compares_with_totals(const struct distributor *s, const struct rel *n)
{
	const struct rel *join = n->where.n && !s->n_workers ? below_row_operators(n) : NULL;
	if (!join || join->op != REL_JOIN || !join->n_eq || !plan_star_below(s, join))
		return false;
	const size_t side = plan_larger_input(s, join);
	const struct rel *facts = below_row_operators(join->kids[side]),
			 *totals = below_row_operators(join->kids[!side]);
	/* The lookup and the statement both read the totals, which is possible only for a scan's result. */
	if (facts->op != REL_SCAN || totals->op != REL_AGG || totals->n_sets ||
	    totals->n_groups != join->n_eq || below_row_operators(totals->kids[0])->op != REL_SCAN)
		return false;
	plan_estimate(s, join->kids[0]);
	plan_estimate(s, join->kids[1]);
	return totals->rows * (double)ROWS_PER_TOTAL <= facts->rows &&
	       facts->rows * (double)PREAGG_ROWS_PER_ROW >= (double)s->p->in->preagg_rows;
}

json_t *plan_star_passing(struct plan_star *x)
{
	if (x->above != x->result || !x->where.n)
		plan_star_decline(x, "the scan cannot compare its rows with their totals");
	x->regrouped = true;
	return x->failed ? NULL : json_pack("{s:b}", "passing", true);
}
