#include "engine/planner/plan/generic.h"

#include "engine/catalog/state/buckets.h"
#include "engine/catalog/state/files/file_index.h"
#include "engine/planner/distribute/distribution.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/placement/owners.h"
#include "engine/planner/placement/final_priv.h"
#include "engine/planner/placement/shards.h"
#include "engine/planner/plan/simplify.h"
#include "engine/planner/query/filters.h"
#include "engine/planner/query/hints.h"
#include "engine/planner/query/kernels.h"
#include "engine/planner/query/one_task.h"
#include "engine/planner/query/prune/scan.h"
#include "engine/planner/query/unnest.h"
#include "lib/data/json.h"

struct plan_generic {
	struct plan_query *query; /* its tables have no files */
	json_t *pruning, *conjuncts, *hints, *output;
	json_t *task; /* the tree that its statement was made of */
};

struct plan_generic *plan_generic_new(struct plan_query *q)
{
	struct plan_generic *g = xcalloc(1, sizeof(*g));
	g->query = q;
	g->conjuncts = plan_scan_conjuncts(q);
	for (size_t i = 0; i < q->n_tables; i++)
		plan_table_drop_files(q->tables[i]);
	return g;
}

void plan_generic_free(struct plan_generic *g)
{
	if (!g)
		return;
	plan_query_free(g->query);
	json_decref(g->pruning);
	json_decref(g->conjuncts);
	json_decref(g->hints);
	json_decref(g->output);
	json_decref(g->task);
	free(g);
}

static void find_keys(const struct plan_generic *g, struct plan_scan *s)
{
	DATA_EACH(pair, g->conjuncts)
		if (str_eqs(data_str(json_array_get(pair, 0)), s->name))
			plan_find_keys(s, json_array_get(pair, 1));
}

const struct plan_query *plan_generic_query(const struct plan_generic *g)
{
	return g->query;
}

json_t *plan_generic_task(struct plan_generic *g, json_t *pruning, json_t **ret_filters)
{
	struct plan_query q = *g->query;
	q.node = json_deep_copy(q.node);
	plan_show_json(&q, q.node);
	plan_eliminate_joins(&q);
	g->hints = plan_hints(&q);
	*ret_filters = plan_filters_statement(&q, g->hints);
	g->pruning = pruning;
	g->output = plan_exchange_output();
	g->task = q.node;
	_cleanup_json_ json_t *select = plan_for_one_task(q.node, NULL);
	return ast_new_statement(plan_use_kernels(&q, plan_lower_unnest(select)));
}

static struct plan_generic_run run_of(const struct plan_query *q, const json_t *parameters)
{
	struct plan_generic_run x = { *q, xcalloc(q->n_tables + 1, sizeof(*x.tables)) };
	x.query.tables = xcalloc(q->n_tables + 1, sizeof(struct plan_table *));
	x.query.scans = xcalloc(q->n_scans + 1, sizeof(*q->scans));
	for (size_t i = 0; i < q->n_tables; i++) {
		x.tables[i] = *q->tables[i];
		x.tables[i].partial = true;
		x.tables[i].s3 = NULL;
		x.query.tables[i] = &x.tables[i];
		for (size_t k = 0; k < q->n_scans; k++) {
			const struct plan_scan *s = &q->scans[k];
			if (s->table != q->tables[i])
				continue;
			x.query.scans[k] = (struct plan_scan){ .table = &x.tables[i],
				                               .used = s->used,
				                               .filters = s->filters,
				                               .conditions = s->conditions,
				                               .empty = s->empty,
				                               .parameters = parameters };
			memcpy(x.query.scans[k].name, s->name, sizeof(s->name));
		}
	}
	return x;
}

void plan_generic_close(struct plan_generic_run *x)
{
	for (size_t i = 0; i < x->query.n_scans; i++) {
		free(x->query.scans[i].remaining);
		json_decref(x->query.scans[i].keys);
		json_decref(x->query.scans[i].needles);
	}
	for (size_t i = 0; i < x->query.n_tables; i++) {
		plan_table_drop_files(&x->tables[i]);
		json_decref(x->tables[i].s3);
	}
	free(x->query.scans);
	free(x->query.tables);
	free(x->tables);
}

static void prune(const struct plan_generic *g, struct plan_query *q, const struct plan_table *t)
{
	for (size_t i = 0; i < q->n_scans; i++) {
		const json_t *condition = json_array_get(g->pruning, i);
		if (q->scans[i].table != t)
			continue;
		if (t->partitions && json_is_object(condition))
			plan_prune_by(&q->scans[i], condition);
		find_keys(g, &q->scans[i]);
		plan_find_keys(&q->scans[i], q->scans[i].conditions);
		plan_check_empty(&q->scans[i]);
	}
}

/* The partitions that remain, if every scan of the table leaves so few that the file index is faster than a copy of all. */
static bool few_partitions(const struct plan_query *q, const struct plan_table *t, int64_t **ret,
                           size_t *ret_n)
{
	enum { SHARE = 4 };
	VEC(int64_t) ids = { 0 };
	bool few = t->partitions != NULL;
	for (const struct plan_scan *s = q->scans; few && s < q->scans + q->n_scans; s++) {
		size_t left = s->table == t ? t->partitions->n - s->n_pruned : 0;
		few = s->table != t || (s->n_pruned && ids.n + left <= t->partitions->n / SHARE);
		for (size_t i = 0; few && i < left; i++)
			vec_push(&ids, s->remaining[i]);
	}
	*ret = ids.v;
	*ret_n = ids.n;
	return few;
}

/* Under the catalog's read lock. */
static void read_table(const struct plan_generic *g, struct plan_query *q, struct plan_table *t,
                       const struct meta_table *stored)
{
	t->partitions = stored->partitions;
	t->n_tablets = stored->storage == META_LOCAL ? stored->n_tablets : 0;
	t->buckets = meta_object_buckets(stored);
	prune(g, q, t);
	autofree bool *wanted = plan_wanted_tablets(q, t);
	autofree int64_t *ids = NULL;
	size_t n = 0;
	bool sliced = few_partitions(q, t, &ids, &n);
	struct meta_table slice = sliced ? meta_table_slice(stored, ids, n) : *stored, read = slice;
	autofree struct meta_tablet *tablets = xcalloc(read.n_tablets + 1, sizeof(*tablets));
	for (size_t i = 0; i < t->n_tablets; i++) {
		tablets[i] = slice.tablets[i];
		tablets[i].n_rowsets = wanted[i] ? tablets[i].n_rowsets : 0;
	}
	read.tablets = tablets;
	t->partitions = NULL; /* They were borrowed for pruning. */
	t->n_tablets = 0;
	plan_table_add_files(t, &read);
	if (sliced)
		meta_table_slice_clear(&slice);
}

static bool read_tables(const struct plan_generic *g, struct meta *m, struct plan_query *q)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	for (size_t i = 0; i < q->n_tables; i++) {
		const struct meta_table *stored = meta_table_by_id(locked, q->tables[i]->id);
		if (!stored || stored->schema != q->tables[i]->schema ||
		    stored->storage != q->tables[i]->storage)
			return false;
		read_table(g, q, q->tables[i], stored);
	}
	return true;
}

bool plan_generic_open(const struct plan_generic *g, struct meta *m, const json_t *parameters,
                       struct plan_generic_run *ret)
{
	*ret = run_of(g->query, parameters);
	ret->query.node = g->task;
	if (!read_tables(g, m, &ret->query))
		return false;
	plan_skip_tablets(&ret->query);
	return true;
}

static struct coord_dag *dag_of(const struct plan_generic *g, struct planner *p, size_t node,
                                const json_t *logical)
{
	struct coord_dag *d = p->dag = coord_dag_single(&p->in->nodes[node], g->output);
	d->may_stream = !g->query->may_wrap && !g->query->holds_rows;
	d->merged = g->query->merged;
	d->may_fail_early = g->query->may_fail_early;
	d->has_narrow_column = g->query->has_narrow_column;
	plan_cost_scans(p->q, &d->cost);
	for (const struct plan_scan *s = p->q->scans; s < p->q->scans + p->q->n_scans; s++) {
		json_t *input = plan_scan_input(p, s, NULL, node);
		_cleanup_json_ json_t *hints =
			json_pack("{s:o*}", s->name, json_copy(json_object_get(g->hints, s->name)));
		plan_hints_attach(hints, s, input);
		json_array_append_new(d->stages[0].tasks[0].inputs, input);
		coord_dag_version(d, s->table->id, s->table->version);
	}
	plan_preagg_attach(d->stages,
	                   logical ? plan_preaggregate_with(p, logical) : plan_preaggregate(p));
	return d;
}

struct coord_dag *plan_generic_dag(const struct plan_generic *g, struct plan_generic_run *run,
                                   const struct plan_input *in, const json_t *logical)
{
	_cleanup_json_ json_t *s3 = in->s3_json ? json_loads(in->s3_json, 0, NULL) : json_object();
	struct planner p = { .q = &run->query, .in = in, .s3 = s3 };
	plan_open(&p);
	plan_shard_tables(&p);
	int node = s3 ? plan_final_node(&p) : -1;
	bool routed = node >= 0 && is_routed(&p, (size_t)node) && !plan_awaits_nodes(&p);
	struct coord_dag *d = routed ? dag_of(g, &p, (size_t)node, logical) : NULL;
	if (d)
		d->has_owners |= plan_has_lone_owner(&p);
	plan_close(&p);
	return d;
}
