/* The hints (query/hints.h) for the scans of one stage. */
#include "engine/planner/distribute/spread.h"
#include "engine/planner/query/hints.h"

struct hinter {
	const struct spreader *s;
	struct rel_writer *w;
	json_t *all;
};

static bool groups_by(const struct rel *n, uint32_t col)
{
	for (size_t i = 0; !n->n_sets && i < n->n_groups; i++)
		if (n->groups[i].col == col && n->groups[i].from == col)
			return true;
	return false;
}

/* The scan or exchange that the column comes from, through operators that a filter on it may pass. */
static const struct rel *leaf_of(const struct rel *n, uint32_t col)
{
	if (!rel_cols_has(&n->cols, col))
		return NULL;
	if (n->op == REL_SCAN || n->op == REL_MOVE)
		return n;
	if (n->op == REL_JOIN)
		return leaf_of(n->kids[!rel_cols_has(&n->kids[0]->cols, col)], col);
	return n->op == REL_FILTER || n->op == REL_PROJECT || groups_by(n, col)
	               ? leaf_of(n->kids[0], col)
	               : NULL;
}

static const char *stored_name(const struct rel *scan, uint32_t col)
{
	for (size_t i = 0; scan && i < scan->n_sources; i++)
		if (scan->sources[i].col == col)
			return scan->sources[i].name;
	return NULL;
}

static void hint_join(struct hinter *h, const struct rel *side, uint32_t col,
                      const struct rel *other, uint32_t key)
{
	const struct rel *to = leaf_of(side, col), *from = leaf_of(other, key);
	if (!stored_name(to, col) || !from)
		return;
	autofree char *position = xasprintf("o%zu", rel_cols_find(&from->cols, key));
	plan_hint_join(h->all, h->w->input(h->w->arg, to), stored_name(to, col),
	               h->w->input(h->w->arg, from),
	               from->op == REL_MOVE ? position : stored_name(from, key));
}

static bool is_large(const struct hinter *h, const struct rel *n)
{
	const struct plan_table *t = n->op == REL_SCAN ? h->s->p->q->scans[n->number].table : NULL;
	return t && t->rows > PLAN_HINT_ROWS && !t->lake;
}

static void hint_top(struct hinter *h, const struct rel *sort)
{
	const struct rel *scan = sort->kids[0];
	const struct rel_expr *order = sort->order;
	int64_t rows;
	while (scan->op == REL_PROJECT)
		scan = scan->kids[0];
	if (!order || !order->n_holes || order->holes[0].at || sort->limit < 0 ||
	    !is_large(h, scan) || __builtin_add_overflow(sort->limit, sort->offset, &rows))
		return;
	const char *column = stored_name(scan, order->holes[0].col);
	static const char *const ways[] = { " ASC NULLS LAST", " ASC NULLS FIRST",
		                            " DESC NULLS LAST", " DESC NULLS FIRST" };
	for (size_t i = 0; column && i < ARRAY_LEN(ways); i++)
		if (str_starts((struct str){ order->text, order->len }, ways[i]))
			plan_hint_top(h->all, h->w->input(h->w->arg, scan), column, rows, i / 2,
			              i % 2);
}

static void hint_codes(struct hinter *h, const struct rel *agg)
{
	const struct rel *scan = agg->kids[0];
	while (scan->op == REL_PROJECT || scan->op == REL_FILTER)
		scan = scan->kids[0];
	for (size_t i = 0; is_large(h, scan) && !agg->n_groupings && i < scan->n_sources; i++) {
		const struct rel_source *c = &scan->sources[i];
		if (!c->name || !groups_by(agg, c->col) ||
		    !str_eqs(str_of(h->s->q->columns[c->col].type), "VARCHAR"))
			continue;
		plan_hint_codes(h->all, h->w->input(h->w->arg, scan), c->name);
		h->w->coded[c->col] = true;
	}
}

static void visit(struct hinter *h, const struct rel *n)
{
	if (n->op == REL_MOVE)
		return;
	for (size_t i = 0; n->op == REL_JOIN && i < n->n_eq; i++) {
		if (!n->eq[i].nulls && plan_needs_match(n->join, true))
			hint_join(h, n->kids[0], n->eq[i].left, n->kids[1], n->eq[i].right);
		if (!n->eq[i].nulls && plan_needs_match(n->join, false))
			hint_join(h, n->kids[1], n->eq[i].right, n->kids[0], n->eq[i].left);
	}
	if (n->op == REL_SORT)
		hint_top(h, n);
	if (n->op == REL_AGG)
		hint_codes(h, n);
	for (size_t i = n->op == REL_CTE && h->w->input(h->w->arg, n); i < n->n_kids; i++)
		visit(h, n->kids[i]);
}

json_t *plan_stage_hints(const struct spreader *s, const struct rel *top, struct rel_writer *w)
{
	struct hinter h = { s, w, json_object() };
	visit(&h, top);
	return h.all;
}
