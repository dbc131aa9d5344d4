#include "engine/planner/placement/place.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "engine/cluster/nodes/affinity.h"
#include "engine/common/formats/field.h"
#include "engine/common/formats/field_index.h"
#include "engine/parser/ast/ast.h"
#include "engine/common/sqlerr.h"
#include "engine/planner/placement/owners.h"
#include "engine/planner/placement/shards.h"
#include "engine/planner/query/kernels.h"
#include "engine/common/exec/delete_lists.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

/* A filter keeps this part of the rows, when nothing better is known. */
#define FILTER_KEEPS 0.2

enum { ONE_TASK_BYTES = 16 * 1024 * 1024, OWNED_BYTES = 1 << 30 };
/* As quickly read by every node as sent by one. */
enum { SMALL_ROWS = 1000 * 1000, SMALL_BYTES = 128 * 1024 * 1024 };

void plan_place_free(struct plan_place *p)
{
	free(p->of);
	free(p->order);
	free(p->first);
	*p = (struct plan_place){ 0 };
}

static int by_id(const void *a, const void *b)
{
	const struct plan_backend *x = a, *y = b;
	return (x->id > y->id) - (x->id < y->id);
}

void plan_open(struct planner *p)
{
	p->backends = xcalloc(p->in->n_nodes + 1, sizeof(*p->backends));
	for (size_t i = 0; i < p->in->n_nodes; i++)
		if (p->in->nodes[i].role == META_BE)
			p->backends[p->n_backends++] =
				(struct plan_backend){ p->in->nodes[i].id, i };
	qsort(p->backends, p->n_backends, sizeof(*p->backends), by_id);
}

void plan_close(struct planner *p)
{
	free(p->backends);
	p->backends = NULL;
}

size_t plan_holders(const struct planner *p, const struct plan_tablet *t,
                    size_t out[META_REPLICAS_MAX])
{
	size_t n = 0;
	for (size_t i = 0; i < t->n_replicas; i++) {
		const struct plan_backend key = { .id = t->replicas[i] };
		const struct plan_backend *b =
			bsearch(&key, p->backends, p->n_backends, sizeof(*p->backends), by_id);
		if (!b)
			continue;
		size_t at = n++;
		for (; at > 0 && out[at - 1] > b->node; at--)
			out[at] = out[at - 1];
		out[at] = b->node;
	}
	return n;
}

/* Fills order and first. */
static void group(struct plan_place *p, size_t n_nodes)
{
	p->first = xcalloc(n_nodes + 2, sizeof(*p->first));
	p->order = xcalloc(p->n + 1, sizeof(*p->order));
	for (size_t i = 0; i < p->n; i++)
		p->first[p->of[i] + 2]++;
	for (size_t k = 2; k < n_nodes + 2; k++)
		p->first[k] += p->first[k - 1];
	for (size_t i = 0; i < p->n; i++)
		p->order[p->first[p->of[i] + 1]++] = i;
}

size_t plan_count(const struct planner *p, enum meta_role role)
{
	size_t n = 0;
	for (size_t i = 0; i < p->in->n_nodes; i++)
		n += p->in->nodes[i].role == role;
	return n;
}

int64_t plan_least_memory(const struct planner *p, enum meta_role role)
{
	int64_t least = 0;
	for (const struct coord_node *n = p->in->nodes; n && n < p->in->nodes + p->in->n_nodes; n++)
		if (n->role == role && (!least || n->memory < least))
			least = n->memory;
	return least;
}

int plan_pick(const struct planner *p,
              bool (*passes)(const struct planner *p, size_t node, void *arg), void *arg)
{
	size_t n = 0;
	for (size_t i = 0; i < p->in->n_nodes; i++)
		n += passes(p, i, arg);
	size_t skip = n ? p->in->spread % n : 0;
	for (size_t i = 0; n && i < p->in->n_nodes; i++) {
		if (passes(p, i, arg) && skip-- == 0)
			return (int)i;
	}
	return -1;
}

static bool has_replica(const struct planner *p, const struct plan_tablet *t, size_t node)
{
	for (size_t i = 0; i < t->n_replicas; i++) {
		if (p->in->nodes[node].role == META_BE && t->replicas[i] == p->in->nodes[node].id)
			return true;
	}
	return false;
}

bool plan_is_small(const struct planner *p, const struct plan_table *t)
{
	int64_t rows = p->in->everywhere_rows ? p->in->everywhere_rows : SMALL_ROWS;
	return t->rows <= rows && t->bytes <= SMALL_BYTES;
}

bool plan_reads(const struct planner *p, const struct plan_table *t, size_t node)
{
	if (t->storage == META_BUCKET)
		return p->in->nodes[node].role == META_CN;
	for (size_t i = 0; i < t->n_tablets; i++) {
		if (!t->tablets[i].skipped && !has_replica(p, &t->tablets[i], node))
			return false;
	}
	return p->in->nodes[node].role == META_BE;
}

bool plan_reads_of(const struct planner *p, const struct plan_table *t,
                   const struct plan_place *place, size_t task_node, size_t node)
{
	if (t->shards)
		return p->in->nodes[node].role == META_CN;
	if (!place || t->storage == META_BUCKET)
		return plan_reads(p, t, node);
	for (size_t i = place->first[task_node]; i < place->first[task_node + 1]; i++) {
		const struct plan_tablet *tablet = &t->tablets[place->order[i]];
		if (!tablet->skipped && !has_replica(p, tablet, node))
			return false;
	}
	return true;
}

bool plan_is_fetched(const struct planner *p, const struct plan_table *t)
{
	return t->storage == META_LOCAL &&
	       (t->shards || (plan_is_small(p, t) && plan_has_live_replicas(p, t)));
}

enum meta_role plan_reader_role(const struct plan_table *t)
{
	return t->storage == META_BUCKET || t->shards ? META_CN : META_BE;
}

enum meta_role plan_worker_role(const struct planner *p)
{
	int64_t shared = 0, local = 0;
	for (size_t i = 0; i < p->q->n_scans; i++) {
		const struct plan_table *t = p->q->scans[i].table;
		*(t->storage == META_BUCKET ? &shared : &local) += t->bytes;
	}
	return shared > local || !plan_count(p, META_BE) ? META_CN : META_BE;
}

bool plan_has_live_replicas(const struct planner *p, const struct plan_table *t)
{
	size_t at[META_REPLICAS_MAX];
	for (size_t i = 0; i < t->n_tablets; i++)
		if (!t->tablets[i].skipped && !plan_holders(p, &t->tablets[i], at))
			return false;
	return true;
}

static bool reads_table(const struct planner *p, size_t node, void *arg)
{
	return plan_reads(p, arg, node);
}

void plan_near_bytes(const struct planner *p, const struct plan_table *t, int64_t *near)
{
	size_t at[META_REPLICAS_MAX];
	for (size_t i = 0; plan_reader_role(t) == META_CN && i < p->in->n_nodes; i++)
		if (p->in->nodes[i].role == META_CN)
			near[i] += t->bytes / (int64_t)plan_count(p, META_CN);
	for (size_t i = 0; plan_reader_role(t) == META_BE && i < t->n_tablets; i++) {
		size_t n = t->tablets[i].skipped ? 0 : plan_holders(p, &t->tablets[i], at);
		for (size_t k = 0; k < n; k++)
			near[at[k]] += t->tablets[i].bytes;
	}
}

static int place_tablets(struct planner *p, struct plan_table *t, struct plan_place *ret)
{
	/* A small table is one task when one node has all of it. */
	int one = t->read_bytes <= ONE_TASK_BYTES ? plan_pick(p, reads_table, t) : -1;
	for (size_t i = 0; one >= 0 && i < t->n_tablets; i++)
		ret->of[i] = (size_t)one;
	if (one >= 0)
		return 0;
	autofree int64_t *load = xcalloc(p->in->n_nodes + 1, sizeof(*load));
	size_t at[META_REPLICAS_MAX], n_nodes = p->in->n_nodes;
	/* Starting elsewhere for each query evens out small tables. */
	size_t start = n_nodes ? (size_t)(p->in->spread % n_nodes) : 0;
	for (size_t i = 0; i < t->n_tablets; i++) {
		size_t best = SIZE_MAX, n = plan_holders(p, &t->tablets[i], at), from = 0;
		while (from < n && at[from] < start)
			from++;
		for (size_t k = 0; k < n; k++) {
			size_t node = at[(from + k) % n];
			if (best == SIZE_MAX || load[node] < load[best])
				best = node;
		}
		if (best == SIZE_MAX && t->tablets[i].skipped)
			best = start;
		if (best == SIZE_MAX)
			return err_set(p->err, SQL_ERR(1105),
			               "Failed to get scan range, no queryable replica found in "
			               "tablet: %" PRId64
			               " of %s.%s (its %zu backends are not alive)",
			               t->tablets[i].id, t->db, t->name, t->tablets[i].n_replicas);
		ret->of[i] = best;
		load[best] += t->tablets[i].skipped ? 0 : t->tablets[i].bytes + 1;
	}
	return 0;
}

/* The compute nodes, as affinity.h wants them; *ret_at: which node each is. */
static struct cluster_affinity *compute_nodes(const struct planner *p, size_t **ret_at,
                                              size_t *ret_n)
{
	autofree int64_t *ids = xcalloc(p->in->n_nodes + 1, sizeof(*ids));
	*ret_at = xcalloc(p->in->n_nodes + 1, sizeof(**ret_at));
	*ret_n = 0;
	for (size_t i = 0; i < p->in->n_nodes; i++) {
		if (p->in->nodes[i].role != META_CN)
			continue;
		ids[*ret_n] = p->in->nodes[i].id;
		(*ret_at)[(*ret_n)++] = i;
	}
	return cluster_affinity_new(ids, *ret_n);
}

/* Returns true if the table is too large for each CN to cache all of it. All CNs read a lake table without "whole_bytes", so a large
 * scan of it has owners in any case. */
static bool has_owners(const struct planner *p, const struct plan_table *t)
{
	if (t->storage != META_BUCKET)
		return false;
	int64_t whole = t->lake ? data_get_int(t->lake, "whole_bytes", -1) : t->bytes;
	if (whole < 0 && t->bytes >= OWNED_BYTES)
		return true;
	if (whole < 0)
		whole = data_get_int(t->lake, "spread_bytes", 0);
	return whole >= OWNED_BYTES && whole >= plan_least_memory(p, META_CN);
}

bool plan_has_lone_owner(const struct planner *p)
{
	bool any = false;
	for (size_t i = 0; i < p->q->n_scans; i++)
		any |= has_owners(p, p->q->scans[i].table);
	return any && plan_count(p, META_CN) == 1;
}

/* Objects go to the node whose cache they belong to, unless it has its share already: then to the next in line.
 * With owners the line ends at the second node, so that at most two cache an object, whichever objects a query reads. */
static int place_objects(struct planner *p, const struct plan_table *t, struct plan_place *ret)
{
	size_t n = 0;
	autofree size_t *at = NULL;
	_cleanup_(cluster_affinity_freep) struct cluster_affinity *nodes =
		compute_nodes(p, &at, &n);
	autofree int64_t *load = xcalloc(n + 1, sizeof(*load));
	/* By slot: 1 + the node that its last object came to; those before that were full. */
	autofree uint32_t *last = xcalloc(AFFINITY_SLOTS, sizeof(*last));
	int64_t total = 0, largest = 0;
	if (!n)
		return err_set(p->err, SQL_ERR(5905),
		               "No alive backend or compute node in warehouse default_warehouse.");
	for (size_t i = 0; i < t->n_objects; i++) {
		total += t->objects[i].bytes;
		if (t->objects[i].bytes > largest)
			largest = t->objects[i].bytes;
	}
	/* Objects with keys in common are read together. */
	int64_t share = t->merge ? total : total / (int64_t)n + largest / 2 + 1;
	const bool owned = has_owners(p, t);
	for (size_t i = 0; i < t->n_objects; i++) {
		int64_t bytes = t->objects[i].bytes;
		size_t slot = t->merge ? (cluster_affinity_slot(t->name) +
		                          (size_t)t->objects[i].partition) %
		                                 AFFINITY_SLOTS
		                       : cluster_affinity_slot(t->objects[i].key);
		size_t first = cluster_affinity_first(nodes, slot),
		       node = last[slot] && !owned ? last[slot] - 1 : first;
		while (node < n && load[node] + bytes > share && (!owned || node == first))
			node = cluster_affinity_next(nodes, slot, node);
		node = node < n && (!owned || load[node] < load[first]) ? node : first;
		last[slot] = 1 + (uint32_t)node;
		ret->of[i] = at[node];
		load[node] += bytes;
	}
	return 0;
}

int plan_place(struct planner *p, struct plan_table *t, struct plan_place *ret)
{
	bool local = t->storage == META_LOCAL;
	ret->n = local ? t->n_tablets : t->shards ? t->shards->n : t->n_objects;
	ret->of = xcalloc(ret->n + 1, sizeof(*ret->of));
	int rc = 0;
	if (t->shards)
		memcpy(ret->of, t->shards->node, ret->n * sizeof(*ret->of));
	else
		rc = local ? place_tablets(p, t, ret) : place_objects(p, t, ret);
	if (rc == 0)
		group(ret, p->in->n_nodes);
	p->dag->has_owners |= has_owners(p, t);
	return rc;
}

bool plan_place_like(const struct planner *p, const struct plan_table *t,
                     const struct plan_place *other, struct plan_place *ret)
{
	if (plan_reader_role(t) != META_BE || t->n_tablets != other->n)
		return false;
	for (size_t i = 0; i < other->n; i++) {
		if (!t->tablets[i].skipped && !has_replica(p, &t->tablets[i], other->of[i]))
			return false;
	}
	ret->n = other->n;
	ret->of = xcalloc(ret->n + 1, sizeof(*ret->of));
	memcpy(ret->of, other->of, ret->n * sizeof(*ret->of));
	group(ret, p->in->n_nodes);
	return true;
}

bool plan_place_bytes(const struct plan_table *t, const struct plan_place *p, size_t node,
                      int64_t *bytes)
{
	struct plan_size shards = { 0 };
	bool grouped = t->shards && t->storage != META_LOCAL;
	for (size_t i = p->first[node]; grouped && i < p->first[node + 1]; i++)
		plan_shard_size(t, NULL, p->order[i], &shards);
	*bytes += (int64_t)shards.bytes;
	bool any = shards.files > 0;
	for (size_t i = p->first[node]; !grouped && i < p->first[node + 1]; i++) {
		size_t at = p->order[i];
		bool read = t->storage != META_LOCAL || !t->tablets[at].skipped;
		any |= read;
		if (read)
			*bytes += t->storage == META_LOCAL ? t->tablets[at].bytes
			                                   : t->objects[at].bytes;
	}
	return any;
}

/* Fixed and narrow types first: which column stands for "just count the rows". */
static int width(const char *type)
{
	static const char *const narrow[] = { "BOOLEAN", "TINYINT", "SMALLINT", "INTEGER",  "DATE",
		                              "FLOAT",   "BIGINT",  "DOUBLE",   "TIMESTAMP" };
	for (size_t i = 0; i < ARRAY_LEN(narrow); i++) {
		if (strcmp(type, narrow[i]) == 0)
			return (int)i;
	}
	return (int)ARRAY_LEN(narrow);
}

/* The keys behind the columns that are seen, and what becomes of rows that have them in common. */
static json_t *add_merge(json_t *input, const struct plan_table *t, const json_t *seen)
{
	json_t *columns = json_copy((json_t *)(uintptr_t)seen), *merge = json_copy(t->merge);
	for (size_t i = 0; i < t->n_columns; i++) {
		const struct plan_column *c = &t->columns[i];
		size_t k = 0;
		while (k < json_array_size(seen) &&
		       strcmp(ast_str(json_array_get(seen, k), "name"), c->name) != 0)
			k++;
		if (c->key && k == json_array_size(seen))
			json_array_append_new(
				columns, json_pack("{s:s, s:s}", "name", c->name, "type", c->type));
	}
	json_object_set_new(merge, "seen", json_integer((json_int_t)json_array_size(seen)));
	json_object_set_new(input, "merge", merge);
	return columns;
}

/* Returns the stored columns from which the wanted ones come. */
static json_t *add_select(json_t *input, const struct plan_table *t, json_t *wanted)
{
	bool any = false;
	json_object_del(input, "select");
	DATA_EACH(c, wanted)
		any |= plan_column_path(t, ast_str(c, "name")) != NULL;
	if (!any)
		return json_incref(wanted);
	_cleanup_json_ json_t *names = json_array();
	json_t *select = json_deep_copy(wanted), *stored = json_array();
	DATA_EACH(c, select) {
		json_t *path = json_deep_copy(plan_column_path(t, ast_str(c, "name")));
		const char *name = path ? ast_str(path, "of") : ast_str(c, "name");
		(void)json_object_set_new(c, "path", path);
		if (data_has(names, name))
			continue;
		json_array_append_new(names, json_string(name));
		json_array_append_new(stored, json_pack("{s:s, s:s}", "name", name, "type",
		                                        plan_column_type(t, name)));
	}
	json_object_set_new(input, "select", select);
	return stored;
}

void plan_input_columns(json_t *input, const struct plan_table *t, json_t *wanted)
{
	_cleanup_json_ json_t *seen = add_select(input, t, wanted);
	_cleanup_json_ json_t *columns = t->merge ? add_merge(input, t, seen) : json_incref(seen);
	size_t n = json_array_size(columns);
	json_object_set(input, "columns", columns);
	json_object_del(input, "forms");
	if (t->lake) {
		json_t *lake = json_copy(t->lake), *fields = json_array();
		_cleanup_json_ json_t *index = field_index_new(field_kids(t->lake));
		DATA_EACH(c, columns)
			json_array_append(fields, field_index_get(index, ast_str(c, "name")));
		json_object_set_new(lake, "fields", fields);
		(void)json_object_del(lake, EXEC_DELETE_LISTS); /* a task gets those of its files */
		(void)json_object_del(lake, "spread_bytes");
		json_object_set_new(input, "lake", lake);
		if (json_object_set(input, "columns", json_object_get(input, "select")) == 0)
			json_object_del(input, "select");
	}
	if (!t->schema || t->lake)
		return;
	autofree struct meta_form *forms = xcalloc(n + 1, sizeof(*forms));
	for (size_t i = 0; i < n; i++) {
		const char *name = ast_str(json_array_get(columns, i), "name");
		for (size_t k = 0; k < t->n_columns; k++) {
			const struct plan_column *c = &t->columns[k];
			if (strcmp(c->name, name) == 0)
				forms[i] = (struct meta_form){ c->name, c->type, c->past };
		}
	}
	json_t *older = meta_forms(forms, n, t->schemas, t->n_schemas);
	if (older)
		json_object_set_new(input, "forms", older);
}

json_t *plan_columns(const struct plan_scan *s)
{
	const struct plan_table *t = s->table;
	json_t *columns = json_array();
	size_t narrowest = 0;
	for (size_t i = 0; i < t->n_columns; i++) {
		if (s->used[i])
			json_array_append_new(columns,
			                      json_pack("{s:s, s:s}", "name", t->columns[i].name,
			                                "type", t->columns[i].type));
		if (!t->columns[i].path &&
		    width(t->columns[i].type) < width(t->columns[narrowest].type))
			narrowest = i;
	}
	if (json_array_size(columns) == 0 && t->n_columns > 0)
		json_array_append_new(
			columns, json_pack("{s:s, s:s, s:o*}", "name", t->columns[narrowest].name,
		                           "type", t->columns[narrowest].type, "unread",
		                           t->storage == META_BUCKET ? json_true() : NULL));
	return columns;
}

static double keeps(const struct plan_scan *s)
{
	double part = 1;
	for (size_t i = 0; i < json_array_size(s->filters) && i < 4; i++)
		part *= FILTER_KEEPS;
	return part;
}

int64_t plan_scan_bytes(const struct plan_scan *s)
{
	_cleanup_json_ json_t *columns = plan_columns(s);
	double all = s->table->n_columns ? (double)s->table->n_columns : 1;
	return (int64_t)((double)s->table->read_bytes * (double)json_array_size(columns) / all *
	                 keeps(s));
}

double plan_scan_rows(const struct plan_scan *s)
{
	return (double)s->table->rows * keeps(s);
}

void plan_note_reads(struct coord_stage *stage, const char *name, const struct plan_scan *s,
                     const json_t *columns)
{
	_cleanup_json_ json_t *all = json_copy((json_t *)(uintptr_t)columns);
	/* A scan that leaves rows out is not the same as one that does not. */
	if (s->needles)
		json_array_append_new(all, json_pack("{s:O}", "name", s->needles));
	coord_stage_reads(stage, name, s->table->id, s->table->version, all);
}

void plan_scan_reads(struct coord_stage *stage, const struct plan_scan *s)
{
	_cleanup_json_ json_t *columns = plan_columns(s);
	plan_note_reads(stage, s->name, s, columns);
}

/* Nodes but the task's own that hold every piece it was given. */
static void stand_ins(struct planner *p, struct coord_task *task, const struct plan_table *t,
                      const struct plan_place *place)
{
	task->others = xcalloc(p->in->n_nodes + 1, sizeof(*task->others));
	for (size_t node = 0; node < p->in->n_nodes; node++) {
		bool holds = node != task->node &&
		             p->in->nodes[node].role == p->in->nodes[task->node].role;
		if (holds && plan_reads_of(p, t, place, task->node, node))
			task->others[task->n_others++] = node;
	}
}

static void scan_tasks(struct planner *p, struct coord_stage *stage, const struct plan_scan *s,
                       const struct plan_place *place)
{
	const struct plan_table *t = s->table;
	plan_scan_reads(stage, s);
	for (size_t node = 0; node < p->in->n_nodes; node++) {
		int64_t bytes = 0;
		bool any = plan_place_bytes(t, place, node, &bytes);
		/* A table without any piece is still read by somebody. */
		if (!any && !(!t->n_tablets && !t->n_objects && stage->n_tasks == 0 &&
		              p->in->nodes[node].role == stage->place))
			continue;
		struct coord_task *task = coord_stage_task(stage, node);
		json_array_append_new(task->inputs, plan_scan_input(p, s, place, node));
		task->est_bytes = bytes;
		stand_ins(p, task, t, place);
	}
}

json_t *plan_exchange_output(void)
{
	return json_pack("{s:s, s:i, s:[], s:s}", "kind", "exchange", "partitions", 1, "keys",
	                 "codec", "lz4");
}

int plan_scan_stage(struct planner *p, const struct plan_scan *s, const char *reason, size_t *ret)
{
	__attribute__((cleanup(plan_place_free))) struct plan_place place = { 0 };
	int rc = plan_place(p, s->table, &place);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *columns = plan_columns(s);
	json_t *list = json_array();
	size_t i;
	json_t *c;
	json_array_foreach(columns, i, c) json_array_append_new(
		list, ast_alias(ast_new_column(s->name, ast_str(c, "name")), ast_str(c, "name")));
	struct coord_stage *stage = coord_dag_stage(p->dag, plan_reader_role(s->table));
	snprintf(stage->name, sizeof(stage->name), "scan %.24s", s->table->name);
	snprintf(stage->reason, sizeof(stage->reason), "%s", reason);
	stage->ast = ast_new_statement(plan_use_kernels(
		p->q, ast_new_select(list, ast_new_table(s->name), ast_and(s->filters))));
	stage->output = plan_exchange_output();
	stage->est_bytes = plan_scan_bytes(s);
	stage->est_rows = plan_scan_rows(s) > 1 ? (int64_t)plan_scan_rows(s) : 1;
	scan_tasks(p, stage, s, &place);
	*ret = p->dag->n_stages - 1;
	return 0;
}
