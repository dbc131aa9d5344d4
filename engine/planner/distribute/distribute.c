/* Any query over any number of nodes: DuckDB's own optimised plan, with distribution added to it. */
#include <stdio.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/planner/distribute/distribution.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/distribute/writers.h"
#include "engine/planner/distribute/describe.h"
#include "engine/planner/placement/shards.h"
#include "engine/planner/query/kernels.h"
#include "engine/planner/query/unnest.h"
#include "lib/data/json.h"

static int not(char *why, size_t why_size, const char *what)
{
	snprintf(why, why_size, "%s", what);
	return PLAN_NOT;
}

static int read_plan(struct planner *p, struct rel_query **ret, char *why, size_t why_size)
{
	_cleanup_json_ json_t *ddl = json_array();
	_cleanup_json_ json_t *ast =
		ast_new_statement(plan_use_kernels(p->q, plan_lower_unnest(p->q->node)));
	_cleanup_json_ json_t *plan = NULL;
	struct err err = ERR_INIT;
	for (size_t i = 0; i < p->q->n_scans; i++)
		json_array_append_new(ddl, json_pack("{s:s, s:o}", "table", p->q->scans[i].name,
		                                     "columns", plan_columns(&p->q->scans[i])));
	/* Whoever is wrong, the statement or DuckDB's serialiser: run whole, it gets its answer or its error. */
	if (p->in->optimise(p->in->optimise_arg, ddl, ast, &plan, &err) < 0)
		return not(why, why_size, "the optimizer returned no plan");
	return rel_read(plan, ret, why, why_size) == 0 ? 0 : PLAN_NOT;
}

json_t *plan_describe(struct planner *p)
{
	_cleanup_(rel_query_freep) struct rel_query *q = NULL;
	char why[120];
	if (!p->in->optimise || read_plan(p, &q, why, sizeof(why)) != 0)
		return NULL;
	rel_prune(q);
	return plan_describe_tree(&(struct rel_writer){ .q = q }, q->root, &q->result, p->q);
}

json_t *plan_preaggregate(struct planner *p)
{
	_cleanup_(rel_query_freep) struct rel_query *q = NULL;
	char why[120];
	const bool in_scans = plan_may_preaggregate(p);
	return (in_scans || plan_may_restate(p)) && read_plan(p, &q, why, sizeof(why)) == 0
	               ? plan_preagg_single_node(p, q, in_scans)
	               : NULL;
}

json_t *plan_preaggregate_with(struct planner *p, const json_t *logical)
{
	_cleanup_(rel_query_freep) struct rel_query *q = NULL;
	char why[120];
	const bool in_scans = p->in->preagg_rows && p->dag->cost.scan_rows >= p->in->preagg_rows;
	return (in_scans || plan_may_restate(p)) && rel_read(logical, &q, why, sizeof(why)) == 0
	               ? plan_preagg_single_node(p, q, in_scans)
	               : NULL;
}

/* The nodes that share what is hashed: of the kind that has most of the data. */
static void choose_workers(struct distributor *s)
{
	const struct planner *p = s->p;
	enum meta_role role = plan_worker_role(p);
	s->workers = rel_alloc(s->q, (p->in->n_nodes + 1) * sizeof(size_t));
	for (size_t i = 0; i < p->in->n_nodes; i++) {
		if (p->in->nodes[i].role == role)
			s->workers[s->n_workers++] = i;
	}
}

/* Pieces to nodes; tables whose buckets can meet lie alike. */
static int place_scans(struct distributor *s)
{
	struct planner *p = s->p;
	s->places = rel_alloc(s->q, (p->q->n_scans + 1) * sizeof(*s->places));
	s->layouts = rel_alloc(s->q, (p->q->n_scans + 1) * sizeof(*s->layouts));
	for (size_t i = 0; i < p->q->n_scans; i++) {
		struct plan_table *t = p->q->scans[i].table;
		s->layouts[i] = PLAN_HASHED + 1 + i;
		for (size_t k = 0; k < i && !s->places[i].of; k++) {
			if (plan_reader_role(p->q->scans[k].table) == META_BE &&
			    plan_place_like(p, t, &s->places[k], &s->places[i]))
				s->layouts[i] = s->layouts[k];
			if (plan_shards_meet(t, p->q->scans[k].table))
				s->layouts[i] = s->layouts[k];
		}
		int rc = s->places[i].of ? 0 : plan_place(p, t, &s->places[i]);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static void find_replicated(struct distributor *s)
{
	const struct planner *p = s->p;
	s->replicated = rel_alloc(s->q, p->q->n_scans + 1);
	bool *involved = rel_alloc(s->q, p->in->n_nodes + 1);
	int last = plan_final_node(p);
	if (last >= 0)
		involved[last] = true;
	for (size_t i = 0; i < s->n_workers; i++)
		involved[s->workers[i]] = true;
	for (size_t i = 0; i < p->q->n_scans; i++) {
		const struct plan_table *t = p->q->scans[i].table;
		s->replicated[i] = s->random ? plan_dice(s, 2) == 0 : plan_is_small(p, t);
		s->replicated[i] &= !p->pin || p->pin->scan != i;
		/* Each worker would read another snapshot. */
		s->replicated[i] &= !json_object_get(t->lake, "jdbc");
		for (size_t k = 0; !s->replicated[i] && k < s->places[i].n; k++)
			involved[s->places[i].of[k]] = true;
	}
	for (size_t i = 0; i < p->q->n_scans; i++) {
		const struct plan_table *t = p->q->scans[i].table;
		bool fetched = plan_is_fetched(p, t);
		for (size_t node = 0; node < p->in->n_nodes; node++)
			s->replicated[i] &= !involved[node] || fetched || plan_reads(p, t, node);
	}
}

static int distribute_pinned(struct distributor *s, char *why, size_t why_size)
{
	struct rel *root = plan_distribute_node(s, s->q->root);
	if (!plan_is_pinned(s, root) || plan_cut(s, root, why, why_size) != 0)
		return PLAN_NOT;
	s->p->pin->nodes = TAKE_PTR(s->places[s->p->pin->scan].of);
	return 0;
}

/* A pass that breaks the tree is a fault, which is logged. The query still gets its result, from one node. */
static bool is_sound(const struct distributor *s)
{
	return rel_verify(s->q, s->q->root, NULL) == 0;
}

static void prune_columns(struct distributor *s)
{
	rel_prune(s->q);
}

static void reorder_joins(struct distributor *s)
{
	s->q->root = plan_reorder(s, s->q->root);
}

static void aggregate_early(struct distributor *s)
{
	plan_aggregate_early(s, s->q->root);
	/* The operators above an inserted aggregate still list its input's columns. */
	rel_prune(s->q);
}

static void bin_bands(struct distributor *s)
{
	if (s->p->in->preagg_rows && plan_bin_bands(s, true))
		rel_prune(s->q);
}

static void share_distinct(struct distributor *s)
{
	/* A single worker counts them in the scan of a large table. */
	const bool in_scan =
		s->n_workers == 1 && s->p->dag->cost.scan_rows >= s->p->in->preagg_rows;
	if (s->p->in->preagg_rows && !in_scan && plan_share_distinct(s, s->q->root))
		rel_prune(s->q);
}

static void sink_entries(struct distributor *s)
{
	s->q->root = plan_sink_entries(s->q->root);
}

/* The optimizer rules, in order. */
static const struct {
	void (*apply)(struct distributor *s);
	bool unless_pinned; /* it would move the query cache's scan out of its stage */
} rules[] = {
	{ plan_preagg_correlate, true }, { reorder_joins, false }, { plan_preagg_expose, true },
	{ aggregate_early, false },      { bin_bands, true },      { share_distinct, true },
	{ plan_share_joins, true },      { sink_entries, true },
};

static int distribute(struct distributor *s, char *why, size_t why_size)
{
	bool sound = is_sound(s);
	if (sound)
		prune_columns(s);
	if (!sound || !is_sound(s))
		return not(why, why_size, "an invalid plan");
	choose_workers(s);
	int rc = place_scans(s);
	if (rc < 0)
		return rc;
	find_replicated(s);
	plan_choose_shuffle(s);
	plan_get_statistics(s);
	for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
		if (s->p->pin && rules[i].unless_pinned)
			continue;
		rules[i].apply(s);
		if (!is_sound(s))
			return not(why, why_size, "an invalid plan");
	}
	if (s->p->pin)
		return distribute_pinned(s, why, why_size);
	if (plan_write_is_distributed(s))
		return plan_write(s, why, why_size) == 0 ? 0 : PLAN_NOT;
	s->q->root = plan_distribute_tree(s, s->q->root);
	return plan_cut(s, s->q->root, why, why_size) == 0 ? 0 : PLAN_NOT;
}

int plan_distribute(struct planner *p, char *why, size_t why_size)
{
	_cleanup_(rel_query_freep) struct rel_query *q = NULL;
	int rc = read_plan(p, &q, why, why_size);
	if (rc != 0)
		return rc;
	struct distributor s = { .p = p, .q = q, .random = p->in->random };
	rc = distribute(&s, why, why_size);
	plan_forget_tables(&s);
	for (size_t i = 0; s.places && i < p->q->n_scans; i++)
		plan_place_free(&s.places[i]);
	while (rc != 0 && p->dag->n_stages)
		coord_dag_drop_last(p->dag);
	return rc;
}
