/* The hints (query/hints.h) for the scans of one stage. */
#include <string.h>

#include "engine/common/exec/form.h"
#include "engine/parser/functions/aggregates.h"
#include "engine/planner/distribute/distribution.h"
#include "engine/planner/query/hints.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

struct hinter {
	const struct distributor *s;
	struct rel_writer *w;
	json_t *all;
	size_t columns, distinct_aggregates; /* The size of the stage's statement, for its form. */
};

static bool groups_by(const struct rel *n, uint32_t col)
{
	for (size_t i = 0; !n->n_sets && i < n->n_groups; i++)
		if (n->groups[i].col == col && n->groups[i].from == col)
			return true;
	return false;
}

/* Joins and WITH entries are followed for a few origins. The branches of a UNION ALL may add more. */
enum { ORIGINS_MAX = 4, BRANCHES_MAX = 64 };

struct origins {
	struct origin {
		const struct rel *leaf;
		uint32_t col;
	} v[BRANCHES_MAX];
	size_t n;
	bool filtered; /* they receive a filter, so each may have only some of the rows */
	const struct hinter *stage; /* not NULL: its own WITH entries may give a filter too */
	size_t entries;             /* that were followed */
};

/* The definition of a WITH entry that the stage's statement computes itself; else NULL. */
static const struct rel *own_entry(const struct hinter *h, const struct rel *n)
{
	const struct rel *cte = h && n->op == REL_REF ? h->s->q->ctes[n->number] : NULL;
	return cte && !cte->recursive && !h->w->input(h->w->arg, n) ? cte->kids[0] : NULL;
}

/* The inputs that the column, or one that a join made equal, comes from, through operators that a filter on it may pass. */
static void find_origins(const struct rel *n, uint32_t col, struct origins *out)
{
	const struct rel *entry = own_entry(out->stage, n);
	if (entry && rel_cols_has(&n->cols, col) && out->entries++ < ORIGINS_MAX) {
		find_origins(entry, n->maps[0].v[rel_cols_find(&n->cols, col)], out);
	} else if (n->op == REL_SCAN || n->op == REL_EXCHANGE || n->op == REL_REF) {
		if (rel_cols_has(&n->cols, col) && out->n < BRANCHES_MAX)
			out->v[out->n++] = (struct origin){ n, col };
	} else if (n->op == REL_JOIN) {
		bool right = !rel_cols_has(&n->kids[0]->cols, col);
		/* Without some of its right rows an ASOF join would match others. */
		if (right && out->filtered && (n->join == REL_ASOF || n->join == REL_ASOF_LEFT))
			return;
		find_origins(n->kids[right], col, out);
		for (const struct rel_eq *e = n->eq;
		     n->join == REL_INNER && e && e < n->eq + n->n_eq && out->n < ORIGINS_MAX; e++)
			if (!e->nulls && (right ? e->right : e->left) == col)
				find_origins(n->kids[!right], right ? e->left : e->right, out);
	} else if (n->op == REL_SETOP && out->filtered && rel_cols_has(&n->cols, col)) {
		for (size_t i = 0; strcmp(n->setop, "UNION ALL") == 0 && i < n->n_kids; i++)
			find_origins(n->kids[i], n->maps[i].v[rel_cols_find(&n->cols, col)], out);
	} else if (n->op == REL_CTE && !n->recursive && rel_cols_has(&n->cols, col)) {
		const struct rel *body = n->kids[1];
		if (body->op == REL_REF && body->number == n->number &&
		    rel_cols_has(&body->cols, col))
			find_origins(n->kids[0], body->maps[0].v[rel_cols_find(&body->cols, col)],
			             out);
		else
			find_origins(body, col, out);
	} else if (n->op == REL_FILTER || n->op == REL_PROJECT || groups_by(n, col)) {
		find_origins(n->kids[0], col, out);
	}
}

bool plan_is_filter_key(const struct rel *n, uint32_t col)
{
	struct origins found = { 0 };
	find_origins(n, col, &found);
	return found.n > 0;
}

static const char *stored_name(const struct rel *scan, uint32_t col)
{
	for (size_t i = 0; scan && i < scan->n_sources; i++)
		if (scan->sources[i].col == col)
			return scan->sources[i].name;
	return NULL;
}

static bool adds_nulls(const struct rel *n)
{
	bool adds = n->op == REL_JOIN && n->join != REL_INNER && n->join != REL_SEMI &&
	            n->join != REL_ANTI;
	for (size_t i = 0; n->op != REL_EXCHANGE && i < n->n_kids; i++)
		adds |= adds_nulls(n->kids[i]);
	return adds;
}

static json_t *hint_pair(struct hinter *h, struct origin to, struct origin from, bool nulls)
{
	const char *input = h->w->input(h->w->arg, from.leaf),
		   *column = stored_name(to.leaf, to.col);
	bool stored = from.leaf->op == REL_SCAN;
	/* Below level 15 a worker would ignore `nulls` between two scans. */
	if (!column || !input || !h->w->input(h->w->arg, to.leaf) ||
	    (nulls && stored && !h->s->p->in->shards))
		return NULL;
	size_t at = rel_cols_find(&from.leaf->cols, from.col);
	if (from.leaf->op == REL_REF)
		at = rel_cols_find(&h->s->q->ctes[from.leaf->number]->maps[0],
		                   from.leaf->maps[0].v[at]);
	autofree char *position = xasprintf("o%zu", at);
	json_t *hint = plan_hint_join(h->all, h->w->input(h->w->arg, to.leaf), column, input,
	                              stored ? stored_name(from.leaf, from.col) : position);
	if (nulls)
		json_object_set_new(hint, "nulls", json_true());
	return hint;
}

/* Whether the column has no values but those of that scan's rows. */
static bool comes_only_from(const struct rel *n, uint32_t col, const struct rel *scan)
{
	if (n == scan || !rel_cols_has(&n->cols, col))
		return n == scan;
	if (n->op == REL_JOIN) {
		bool right = !rel_cols_has(&n->kids[0]->cols, col);
		return (right ? n->join == REL_INNER
		              : n->join != REL_RIGHT && n->join != REL_FULL) &&
		       comes_only_from(n->kids[right], col, scan);
	}
	return (n->op == REL_FILTER || n->op == REL_PROJECT || groups_by(n, col)) &&
	       comes_only_from(n->kids[0], col, scan);
}

/* Whether an exact filter from the right input to that scan can replace the join. */
static bool only_filters(const struct rel *n, struct origin to, struct origin from)
{
	bool only = (n->join == REL_INNER || n->join == REL_SEMI) && n->n_eq == 1 &&
	            !n->eq->nulls && !n->where.n && from.leaf == n->kids[1] &&
	            to.col == n->eq->left;
	for (size_t i = 0; only && i < n->cols.n; i++)
		only = rel_cols_has(&n->kids[0]->cols, n->cols.v[i]);
	return only && comes_only_from(n->kids[0], to.col, to.leaf);
}

static void hint_join(struct hinter *h, const struct rel *n, const struct rel_eq *e, bool left)
{
	struct origins to = { .filtered = true }, from = { .stage = e->nulls ? NULL : h };
	if (!plan_needs_match(n->join, left) || (e->nulls && adds_nulls(n->kids[left])))
		return;
	find_origins(n->kids[!left], left ? e->left : e->right, &to);
	find_origins(n->kids[left], left ? e->right : e->left, &from);
	for (size_t i = 0; i < to.n; i++) {
		for (size_t k = 0; k < from.n; k++) {
			json_t *hint = hint_pair(h, to.v[i], from.v[k], e->nulls);
			if (only_filters(n, to.v[i], from.v[k]))
				json_object_set_new(
					hint, "replaces",
					json_string(n->join == REL_SEMI ? "SEMI" : "INNER"));
		}
	}
}

static bool is_large(const struct hinter *h, const struct rel *n)
{
	const struct plan_table *t = n->op == REL_SCAN ? h->s->p->q->scans[n->number].table : NULL;
	return t && t->rows > PLAN_HINT_ROWS;
}

static void hint_top(struct hinter *h, const struct rel *sort)
{
	const struct rel *scan = sort->kids[0];
	const struct rel_expr *key = sort->order ? sort->order->args.v[0] : NULL;
	int64_t rows;
	uint32_t col;
	while (scan->op == REL_PROJECT)
		scan = scan->kids[0];
	if (!key || !rel_expr_column(key->args.v[0], &col) || sort->limit < 0 ||
	    !is_large(h, scan) || __builtin_add_overflow(sort->limit, sort->offset, &rows))
		return;
	const char *column = stored_name(scan, col);
	if (column)
		plan_hint_top(h->all, h->w->input(h->w->arg, scan), column, rows,
		              key->flags & REL_DESCENDING, key->flags & REL_NULLS_FIRST);
}

static void hint_codes(struct hinter *h, const struct rel *agg)
{
	const struct rel *scan = agg->kids[0];
	while (scan->op == REL_PROJECT || scan->op == REL_FILTER)
		scan = scan->kids[0];
	for (size_t i = 0; is_large(h, scan) && !agg->n_groupings && i < scan->n_sources; i++) {
		const struct rel_source *c = &scan->sources[i];
		if (!c->name || !groups_by(agg, c->col) ||
		    types_kind_of(h->s->q->columns[c->col].type) != TYPES_VARCHAR)
			continue;
		plan_hint_codes(h->all, h->w->input(h->w->arg, scan), c->name);
		h->w->coded[c->col] = true;
	}
}

static const char *merge_role(const struct rel *agg, uint32_t col)
{
	for (size_t i = 0; i < agg->n_aggs; i++) {
		const struct plan_aggregate *a = plan_aggregate(agg->aggs[i].function, 1);
		if (agg->aggs[i].col == col)
			return a && a->how != PLAN_MERGE_MEAN ? a->merge : NULL;
	}
	return groups_by(agg, col) ? "key" : NULL;
}

/* When every node sends most of the groups, the work of their reader would not shrink with more nodes. */
static void hint_partials(struct hinter *h, const struct rel *exchange)
{
	enum { GROUPS_MIN = 5000, ROWS_PER_GROUP = 3 };
	const struct rel *agg = exchange->kids[0];
	if (agg->op != REL_AGG || !agg->partial || agg->n_groups != 1)
		return;
	const double groups = plan_distinct(agg->kids[0], agg->groups->from);
	if (!h->s->random &&
	    (groups < (double)GROUPS_MIN || agg->kids[0]->rows < groups * (double)ROWS_PER_GROUP))
		return;
	_cleanup_json_ json_t *roles = json_array();
	for (size_t i = 0; i < exchange->cols.n; i++)
		if (json_array_append_new(roles,
		                          json_string(merge_role(agg, exchange->cols.v[i]))) < 0)
			return;
	if (!json_object_get(h->w->form, "partials"))
		json_object_set_new(h->w->form, "partials", json_object());
	json_object_set(json_object_get(h->w->form, "partials"), h->w->input(h->w->arg, exchange),
	                roles);
}

static void visit(struct hinter *h, const struct rel *n)
{
	if (n->cols.n > h->columns)
		h->columns = n->cols.n;
	for (size_t i = 0; i < n->n_aggs; i++)
		h->distinct_aggregates += n->aggs[i].distinct;
	if (n->op == REL_EXCHANGE) {
		hint_partials(h, n);
		return;
	}
	for (size_t i = 0; n->op == REL_JOIN && i < n->n_eq; i++) {
		hint_join(h, n, &n->eq[i], true);
		hint_join(h, n, &n->eq[i], false);
	}
	if (n->op == REL_SORT)
		hint_top(h, n);
	if (n->op == REL_AGG)
		hint_codes(h, n);
	for (size_t i = n->op == REL_CTE && h->w->input(h->w->arg, n); i < n->n_kids; i++)
		visit(h, n->kids[i]);
}

json_t *plan_stage_hints(const struct distributor *s, const struct rel *top, struct rel_writer *w)
{
	struct hinter h = { .s = s, .w = w, .all = json_object() };
	visit(&h, top);
	exec_form_note_size(w->form, h.columns, h.distinct_aggregates);
	return h.all;
}
