#include "engine/planner/distribute/writers.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/catalog/meta/txn.h"
#include "engine/common/rpc.h"
#include "engine/planner/placement/shards.h"
#include "lib/data/json.h"

enum {
	LARGE_ROWS = META_OBJECT_ROWS,
	IN_PLACE_ROWS = 40000, /* for each task; fewer may become a mixed object */
	SLICES_MAX = 64,       /* writers that can share one partition of a shared-data table */
	SLOTS_PER_WRITER = 4,  /* so that about a quarter of the partitions are split */
};

/* As stored, in the widest table that the query reads. */
static double row_bytes(const struct plan_query *q)
{
	double widest = 0;
	for (size_t i = 0; i < q->n_tables; i++)
		if (q->tables[i]->rows > 0 && q->tables[i]->bytes > PLAN_ROUTER_BYTES)
			widest = fmax(widest,
			              (double)q->tables[i]->bytes / (double)q->tables[i]->rows);
	return widest;
}

/* A file's delete vector is written where the file is read, however few rows it marks. */
static bool only_marks(const json_t *output)
{
	return data_is(output, "marks", "only");
}

bool plan_write_is_distributed(struct distributor *s)
{
	if (!s->p->in->output || s->p->in->one_writer)
		return false;
	if (only_marks(s->p->in->output))
		return true;
	plan_estimate(s, s->q->root);
	double rows = s->q->root->rows;
	return s->random || rows > (double)LARGE_ROWS ||
	       rows * row_bytes(s->p->q) > PLAN_ROUTER_BYTES;
}

static const struct rel_expr *task_field(struct rel_query *q, const char *name)
{
	const struct rel_expr *field =
		rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_PARAMETER, .name = name });
	return rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_LOOKUP,
	                                          .name = COORD_TASK_TABLE,
	                                          .args = REL_ARGS(field) });
}

/* AUTO_INCREMENT's row_number() would gather all rows. Instead, task i of n takes every nth number from i on. */
static bool number_in_tasks(struct distributor *s)
{
	struct rel *n = s->q->root;
	while (n->op == REL_PROJECT || n->op == REL_FILTER || n->op == REL_CTE)
		n = n->kids[n->n_kids - 1];
	if (n->op != REL_WINDOW || n->n_made != 1)
		return false;
	struct rel_query *q = s->q;
	char most[24];
	(void)snprintf(most, sizeof(most), "%d", META_IDS_MAX);
	const struct rel_expr *row =
		rel_expr_new(q, (struct rel_expr){ .kind = REL_EXPR_WINDOW, .name = "row_number" });
	const struct rel_expr *last = rel_new_operator(q, "*", row, task_field(q, "n"));
	const struct rel_expr *error = rel_new_call(
		q, "error", REL_ARGS(rel_new_constant(q, "VARCHAR", PLAN_TOO_MANY_IDS)));
	n->made->expr = rel_new_list(
		q, REL_EXPR_CASE,
		REL_ARGS(rel_new_compare(q, REL_GREATER, last, rel_new_constant(q, NULL, most)),
	                 error, rel_new_operator(q, "-", last, task_field(q, "i"))));
	n->op = REL_PROJECT;
	return true;
}

static size_t count_buckets(const struct distributor *s, const struct plan_distribution *d)
{
	if (d->layout != PLAN_HASHED)
		return s->places[d->layout - PLAN_HASHED - 1].n;
	/* Of other types than the table's keys, a shuffle has another hash. */
	return s->buckets && plan_is_plain_key(s, d) ? s->buckets->n : 0;
}

/* Whether each task already has whole buckets of the target, as in an UPDATE. */
static bool is_colocated(const struct distributor *s, const struct rel *root, const json_t *output)
{
	const struct plan_distribution *d = root->distribution;
	const json_t *keys = json_object_get(output, "distribution");
	size_t buckets = data_is(output, "kind", "tablets")
	                         ? json_array_size(json_object_get(output, "tablets"))
	                         : (size_t)data_get_int(output, "buckets", 0);
	if (d->kind != PLAN_PART || !d->n_keys || d->n_keys != json_array_size(keys) ||
	    count_buckets(s, d) != buckets)
		return false;
	size_t matches = 0;
	DATA_EACH(key, keys)
		DATA_EACH(column, json_object_get(output, "columns"))
			matches += json_equal(json_object_get(column, "name"), key) &&
			           rel_cols_has(&d->keys[key_at], s->q->result.v[column_at]);
	return matches == d->n_keys;
}

static bool is_partitioned(const json_t *output)
{
	return data_get(output, "partitions") || data_get(output, "lake.partitions.0");
}

static bool needs_shuffle(const struct distributor *s, const struct rel *root, const json_t *output)
{
	return data_is(output, "kind", "tablets") || data_get(output, "buckets")
	               ? !is_colocated(s, root, output)
	               : data_get(output, "merge") || is_partitioned(output);
}

bool plan_writes_in_place(const struct distributor *s, const struct rel *root)
{
	const json_t *output = s->p->in->output;
	return data_is(output, "kind", "objects") && !s->p->in->one_writer &&
	       !data_get(output, "unload") && !data_get(output, "lake") &&
	       !needs_shuffle(s, root, output) &&
	       root->rows > (double)(IN_PLACE_ROWS * s->n_workers);
}

static void add_writer(const struct plan_input *in, struct coord_stage *stage, size_t node)
{
	struct coord_task *task = coord_stage_task(stage, node);
	task->part = (int)stage->n_tasks - 1;
	task->others = xcalloc(in->n_nodes, sizeof(*task->others));
	for (size_t i = 1; i < in->n_nodes; i++)
		if (in->nodes[(node + i) % in->n_nodes].role == stage->place)
			task->others[task->n_others++] = (node + i) % in->n_nodes;
}

/* The replica with the fewest tablets so far; any BE if none takes tasks. */
static size_t choose_replica(const struct planner *p, const json_t *tablet, const size_t *load)
{
	size_t best = SIZE_MAX;
	for (size_t i = 0; i < p->n_backends; i++) {
		size_t node = p->backends[i].node;
		if (data_has(json_object_get(tablet, "replicas"), p->in->nodes[node].rpc) &&
		    (best == SIZE_MAX || load[node] < load[best]))
			best = node;
	}
	return best == SIZE_MAX ? p->backends[0].node : best;
}

/* These add the stage's tasks, complete the route and return the number of exchange partitions. nodes: by bucket. */
static size_t route_buckets(const struct planner *p, struct coord_stage *stage, const size_t *nodes,
                            size_t buckets, json_t *route)
{
	autofree size_t *tasks = xcalloc(p->in->n_nodes, sizeof(*tasks)); /* 1 + the node's */
	json_t *writers = json_array();
	for (size_t i = 0; i < buckets; i++) {
		if (!tasks[nodes[i]]) {
			add_writer(p->in, stage, nodes[i]);
			tasks[nodes[i]] = stage->n_tasks;
		}
		json_array_append_new(writers, json_integer((json_int_t)tasks[nodes[i]] - 1));
	}
	json_object_set_new(route, "writers", writers);
	json_object_set(route, "distribution", json_object_get(stage->output, "distribution"));
	return stage->n_tasks;
}

static size_t route_tablets(const struct planner *p, struct coord_stage *stage, json_t *route)
{
	const json_t *tablets = json_object_get(stage->output, "tablets");
	autofree size_t *load = xcalloc(p->in->n_nodes, sizeof(*load));
	autofree size_t *nodes = xcalloc(json_array_size(tablets) + 1, sizeof(*nodes));
	DATA_EACH(tablet, tablets) {
		nodes[tablet_at] = choose_replica(p, tablet, load);
		load[nodes[tablet_at]]++;
	}
	return route_buckets(p, stage, nodes, json_array_size(tablets), route);
}

static size_t route_objects(const struct planner *p, struct coord_stage *stage, json_t *route)
{
	const size_t buckets = (size_t)data_get_int(stage->output, "buckets", 0);
	/* A writer's cache keeps its objects. Partitions are divided instead, so that small ones get a single object. */
	autofree size_t *readers = stage->place == META_CN && !is_partitioned(stage->output)
	                                   ? plan_bucket_readers(p, buckets)
	                                   : NULL;
	if (readers)
		return route_buckets(p, stage, readers, buckets, route);
	for (size_t node = 0; node < p->in->n_nodes; node++)
		if (p->in->nodes[node].role == stage->place)
			add_writer(p->in, stage, node);
	size_t slices = stage->n_tasks < SLICES_MAX ? stage->n_tasks : SLICES_MAX;
	size_t slots = is_partitioned(stage->output) ? SLOTS_PER_WRITER * stage->n_tasks : 1;
	slices = buckets ? buckets : slices;
	json_object_update_new(
		route,
		json_pack("{s:I, s:O*, s:O*, s:O*}", "slices", (json_int_t)slices, "distribution",
	                  data_get(stage->output, buckets ? "distribution" : "merge.keys"),
	                  "partitions", data_get(stage->output, "partitions"), "lake",
	                  data_get(stage->output, "lake")));
	return slices * (slots * slices > RPC_PARTITIONS_MAX ? RPC_PARTITIONS_MAX / slices : slots);
}

static char *writer_sql(size_t n_columns, bool ordered)
{
	struct buf sql = BUF_INIT(REL_TEXT_MAX);
	for (size_t i = 0; i < n_columns; i++)
		(void)buf_addf(&sql, "%s o%zu", i ? "," : "SELECT", i);
	(void)buf_addf(&sql, " FROM i0%s", ordered ? " ORDER BY ordinal" : "");
	return buf_take(&sql);
}

/* Makes the last stage shuffle its rows to a new stage, which writes them. */
static void add_write_stage(struct distributor *s, bool tablets)
{
	struct coord_dag *d = s->p->dag;
	struct coord_stage *to =
		coord_dag_stage(d, tablets ? META_BE : d->stages[d->n_stages - 1].place);
	struct coord_stage *from = to - 1;
	to->output = json_incref(from->output);
	/* The last row of a key wins, and only rows from a single task have an order. */
	bool ordered = data_get(to->output, "merge") && s->q->root->distribution->kind != PLAN_PART;
	_cleanup_json_ json_t *route = json_pack(
		"{s:O, s:b}", "columns", data_get(to->output, "columns"), "ordered", ordered);
	size_t partitions = (tablets ? route_tablets : route_objects)(s->p, to, route);
	if (to->n_tasks == 1 && from->n_tasks == 1 && to->place == from->place) {
		coord_dag_drop_last(d);
		return;
	}
	json_decref(from->output);
	from->output = plan_exchange_output();
	json_object_update_new(from->output,
	                       json_pack("{s:I, s:[s], s:O}", "partitions", (json_int_t)partitions,
	                                 "keys", "route", "route", route));
	to->sql = writer_sql(s->q->result.n, ordered);
	to->form = json_pack("{s:s, s:b}", "order", ordered ? "sorted" : "none", "plain", 1);
	to->est_rows = from->est_rows;
	coord_stage_link(to, d->n_stages - 2, "i0", tablets ? COORD_SPLIT : COORD_BALANCED);
	(void)snprintf(from->name, sizeof(from->name), "route");
	(void)snprintf(to->name, sizeof(to->name), "final");
	(void)snprintf(to->reason, sizeof(to->reason), "writes rows shuffled by %s",
	               tablets                           ? "tablet"
	               : is_partitioned(to->output)      ? "partition"
	               : data_get(to->output, "buckets") ? "bucket"
	                                                 : "key");
}

int plan_write(struct distributor *s, char *why, size_t why_size)
{
	const json_t *output = s->p->in->output;
	bool numbered = s->p->in->auto_increment && number_in_tasks(s);
	s->q->root = plan_distribute_node(s, s->q->root);
	int rc = plan_cut(s, s->q->root, why, why_size);
	if (rc != 0)
		return rc;
	s->p->dag->stages[s->p->dag->n_stages - 1].numbered = numbered;
	if (!only_marks(output) && needs_shuffle(s, s->q->root, output))
		add_write_stage(s, data_is(output, "kind", "tablets"));
	return 0;
}
