/* Two ways in which a table's rows need no exchange: shuffles go to its buckets, or each node reads all of it from its cache. */
#include "engine/planner/distribute/distribution.h"
#include "engine/common/exchange/format.h"
#include "engine/planner/placement/shards.h"
#include "lib/data/json.h"

/* For each row, in the bytes of plan_bytes(). */
#define KEY_COST 0.5
#define COMPARISON_COST 0.25
#define EXPRESSION_COST 8.0
#define JOIN_COST 5.0
#define FEW_VALUES 1000 /* an expression is evaluated once for each */
#define WHOLE_BYTES (1 << 30)

/* Whether xchg_hash_like_buckets() knows its text. */
static bool is_plain(const char *type)
{
	struct xchg_column c = { 0 };
	return type && xchg_type_parse(type, &c, &(struct err)ERR_INIT) == 0 &&
	       (c.type == XCHG_VARCHAR || (c.type >= XCHG_TINYINT && c.type <= XCHG_BIGINT));
}

static bool has_plain_keys(const struct plan_table *t)
{
	bool all = t->n_distribution > 0;
	for (size_t i = 0; all && i < t->n_distribution; i++)
		all = is_plain(plan_column_type(t, t->distribution[i]));
	return all;
}

bool plan_is_plain_key(const struct distributor *s, const struct plan_distribution *d)
{
	bool all = true;
	for (size_t i = 0; all && i < d->n_keys; i++)
		all = d->keys[i].n && is_plain(s->q->columns[d->keys[i].v[0]].type);
	return all;
}

/* Every shuffle of the query is as even as these buckets. */
static bool can_be_met(const struct distributor *s, size_t scan)
{
	const struct plan_table *t = s->p->q->scans[scan].table;
	const struct plan_place *place = &s->places[scan];
	if (!plan_has_buckets(t) || !has_plain_keys(t) ||
	    plan_reader_role(t) != s->p->in->nodes[s->workers[0]].role)
		return false;
	size_t met = 0; /* a pruned tablet may be placed on any node */
	for (const size_t *node = s->workers; node < s->workers + s->n_workers; node++) {
		size_t own = place->first[*node + 1] - place->first[*node];
		if (!s->random && 3 * own * s->n_workers > 4 * place->n)
			return false;
		met += own;
	}
	return met == place->n;
}

/* Rows usually move from the largest table to a dimension, so the largest table with another layout is preferred. */
void plan_choose_shuffle(struct distributor *s)
{
	const struct plan_query *q = s->p->q;
	size_t largest = 0, best = SIZE_MAX;
	if (!s->p->in->shards || s->p->pin || s->n_workers < 2 || q->n_scans < 2)
		return;
	for (size_t i = 0; i < q->n_scans; i++)
		largest = q->scans[i].table->rows > q->scans[largest].table->rows ? i : largest;
	for (size_t i = 0; i < q->n_scans; i++) {
		if (s->replicated[i] || !can_be_met(s, i))
			continue;
		if (best == SIZE_MAX || s->layouts[best] == s->layouts[largest] ||
		    (s->layouts[i] != s->layouts[largest] &&
		     q->scans[i].table->rows > q->scans[best].table->rows))
			best = i;
	}
	if (best == SIZE_MAX)
		return;
	s->buckets = &s->places[best];
	for (size_t i = 0, layout = s->layouts[best]; i < q->n_scans; i++)
		if (s->layouts[i] == layout && has_plain_keys(q->scans[i].table))
			s->layouts[i] = PLAN_HASHED;
}

static bool is_comparison(const struct rel_expr *e)
{
	bool all = e->kind <= REL_EXPR_OR || !e->uses.n;
	for (size_t i = 0; all && e->uses.n && i < e->args.n; i++)
		all = is_comparison(e->args.v[i]);
	return all;
}

static double scan_cost(const struct distributor *s, const struct rel *n)
{
	double per_row = KEY_COST;
	for (size_t i = 0; i < n->where.n; i++) {
		const struct rel_expr *e = n->where.v[i];
		bool cheap = is_comparison(e) ||
		             (e->uses.n == 1 &&
		              plan_table_distinct(s, n->number, s->q->columns[e->uses.v[0]].name) <
		                      FEW_VALUES);
		per_row += cheap ? COMPARISON_COST : EXPRESSION_COST;
	}
	return per_row * (double)s->p->q->scans[n->number].table->rows;
}

static bool is_readable(const struct distributor *s, const struct rel *scan)
{
	const struct plan_table *t = s->p->q->scans[scan->number].table;
	const int64_t bytes = t->lake ? data_get_int(t->lake, "whole_bytes", INT64_MAX) : t->bytes;
	return s->p->in->shards && plan_reader_role(t) == META_CN && bytes <= WHOLE_BYTES &&
	       !plan_is_pinned(s, scan);
}

double plan_replicated_cost(const struct distributor *s, const struct rel *n)
{
	if (n->distribution->kind == PLAN_ALL)
		return 0;
	/* A change reads every column of its table, which the other nodes would have to download and decode. */
	if (n->op == REL_SCAN && s->p->q->scans[n->number].table == s->p->q->target)
		return -1;
	if (n->op == REL_SCAN)
		return n->distribution->kind == PLAN_PART && is_readable(s, n) ? scan_cost(s, n)
		                                                               : -1;
	if ((n->op != REL_FILTER && n->op != REL_PROJECT && n->op != REL_JOIN) ||
	    rel_is_volatile(n))
		return -1;
	double cost = n->op == REL_JOIN ? JOIN_COST * n->rows : n->kids[0]->rows;
	for (size_t i = 0; i < n->n_kids; i++) {
		double below =
			n->kids[i]->op == REL_EXCHANGE ? -1 : plan_replicated_cost(s, n->kids[i]);
		if (below < 0)
			return -1;
		cost += below;
	}
	return cost;
}

void plan_read_replicated(struct distributor *s, struct rel *n)
{
	if (n->distribution->kind == PLAN_ALL)
		return;
	plan_set_distribution(s, n, &(struct plan_distribution){ .kind = PLAN_ALL });
	for (size_t i = 0; i < n->n_kids; i++)
		plan_read_replicated(s, n->kids[i]);
}
