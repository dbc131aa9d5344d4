/* The first rows of each partition, as in row_number() OVER (PARTITION BY account ORDER BY day DESC) <= 3.
 *
 * The scan drops rows that are certainly later, and the statement stays as it is. */
#include "engine/planner/rel/copy.h"
#include "engine/planner/star/partial.h"
#include "engine/planner/star/star.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

bool plan_star_is_ranking(const char *function)
{
	return strcmp(function, "row_number") == 0 || strcmp(function, "rank") == 0 ||
	       strcmp(function, "dense_rank") == 0;
}

/* Any other function of the window would see fewer rows. */
static const struct rel *window_below(const struct rel *filter)
{
	const struct rel *n = filter->op == REL_FILTER ? filter->kids[0] : filter;
	while (n != filter && n->op == REL_PROJECT)
		n = n->kids[0];
	return n != filter && n->op == REL_WINDOW && n->n_made == 1 &&
	                       n->made->expr->kind == REL_EXPR_WINDOW &&
	                       plan_star_is_ranking(n->made->expr->name)
	               ? n
	               : NULL;
}

/* The greatest value of the column that the filter lets pass; 0: not known. */
static int64_t greatest_passing(const struct rel *filter, uint32_t col)
{
	for (size_t i = 0; i < filter->where.n; i++) {
		const struct rel_expr *e = filter->where.v[i];
		bool bounds = e->kind == REL_EXPR_BETWEEN || e->compare == REL_EQUAL ||
		              e->compare == REL_LESS || e->compare == REL_AT_MOST;
		const struct rel_expr *most = bounds ? e->args.v[e->args.n - 1] : NULL;
		uint32_t tested;
		int64_t n;
		if (most && rel_expr_column(e->args.v[0], &tested) && tested == col &&
		    most->kind == REL_EXPR_CONSTANT && str_to_i64(str_of(most->name), &n) == 0 &&
		    n > 0)
			return n - (e->compare == REL_LESS);
	}
	return 0;
}

const struct rel *plan_star_ranked(const struct distributor *s, const struct rel *filter)
{
	const struct rel *window = window_below(filter);
	int64_t rows = window ? greatest_passing(filter, window->made->col) : 0;
	if (!rows || rows > PREAGG_FIRST_MAX)
		return NULL;
	/* The lookups and the statement both read the dimensions, and only a query of one task can copy its inputs. */
	const bool may_join = !s->n_workers && plan_partial_can_copy(s, window->kids[0]);
	for (const struct rel *n = window->kids[0]; n;
	     n = n->op == REL_EXCHANGE ? n->kids[0] : plan_star_below(s, n))
		if ((n->op == REL_JOIN && !may_join) || n->op == REL_UNNEST)
			return NULL;
	return window->kids[0];
}

const struct rel *plan_star_ranking_of(const struct distributor *s, const struct rel *n,
                                       const struct rel *top)
{
	const struct rel *input = plan_star_ranked(s, n);
	const struct rel *found =
		input && input->op == REL_EXCHANGE && input->kids[0] == top ? n : NULL;
	for (size_t i = 0; !found && i < n->n_kids; i++)
		found = plan_star_ranking_of(s, n->kids[i], top);
	return found;
}

/* The two zeros of a float have different keys. */
static bool has_order_key(const char *name)
{
	enum xchg_type type = plan_star_type(name).type;
	return type && type != XCHG_FLOAT && type != XCHG_DOUBLE;
}

json_t *plan_star_first(struct plan_star *x, const struct rel *filter)
{
	const struct rel *window = window_below(filter);
	const struct rel_expr *call = plan_star_expand(x, window->made->expr), *order = NULL;
	if (x->above != x->result)
		plan_star_decline(x, "the scan cannot apply a condition below the window");
	for (size_t i = 0; !x->failed && i < call->args.n; i++) {
		const struct rel_expr *part = call->args.v[i];
		if (part->kind == REL_EXPR_PARTITION)
			(void)plan_star_lift(x, part->args.v[0]);
		order = !order && part->kind == REL_EXPR_ORDER ? part : order;
	}
	uint32_t col = 0;
	if (!order || !rel_expr_column(order->args.v[0], &col) || !plan_star_is_fact(x, col) ||
	    !has_order_key(x->q->columns[col].type))
		plan_star_decline(x, "the window is not ordered by an exact column of the facts");
	x->regrouped = true;
	const bool is_dense = strcmp(window->made->expr->name, "dense_rank") == 0;
	return x->failed ? NULL
	                 : json_pack("{s:I, s:s, s:b, s:b}", is_dense ? "values" : "rows",
	                             (json_int_t)greatest_passing(filter, window->made->col),
	                             "column", x->q->columns[col].name, "descending",
	                             (order->flags & REL_DESCENDING) != 0, "nulls_first",
	                             (order->flags & REL_NULLS_FIRST) != 0);
}

const struct rel *plan_star_with_own_inputs(const struct plan_star *x, const struct rel *filter)
{
	if (x->s->n_workers)
		return filter;
	struct rel_copier c = rel_copier_new(x->q);
	for (uint32_t col = 0; col < x->q->n_columns; col++)
		rel_copy_as(&c, col, col);
	c.replaced = x->scan;
	c.replacement = rel_copy_node(x->q, x->scan);
	return rel_copy(&c, filter);
}
