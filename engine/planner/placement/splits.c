/* A large scan is several tasks for each node, which the coordinator hands out as nodes become idle. */
#include <math.h>

#include "engine/common/exec/delete_lists.h"
#include "engine/common/rpc.h"
#include "engine/planner/placement/shards.h"

#define SPLITS_MAX 64 /* of a node */
#define SPLIT_FILES_MAX 20000
#define LAKE_SPLIT_FILES 256 /* a task reads the footers of all its files before it scans one */
#define REPEATED_RATIO 50    /* scanned rows for each row that every split builds a hash table of */
#define FILE_COST_BYTES 4e6  /* opening a file takes about as long as scanning so many */

static double split_bytes(const struct planner *p)
{
	return p->in->settings && p->in->settings->split_bytes
	               ? (double)p->in->settings->split_bytes
	               : COORD_SPLIT_BYTES;
}

static double useful_splits(const struct planner *p, struct plan_size size, bool lake)
{
	return fmax(size.bytes / split_bytes(p), lake ? size.files / LAKE_SPLIT_FILES : 0);
}

static void add_size(const struct plan_scan *s, size_t at, struct plan_size *sum)
{
	const struct plan_table *t = s->table;
	if (t->storage != META_LOCAL && !plan_is_pruned(s, t->objects[at].partition)) {
		sum->bytes += (double)t->objects[at].bytes;
		sum->rows += (double)t->objects[at].rows;
		sum->files++;
	}
	for (size_t i = 0;
	     t->storage == META_LOCAL && !t->tablets[at].skipped && i < t->tablets[at].rowsets.n;
	     i++) {
		const struct meta_rowset *r = &t->tablets[at].rowsets.v[i];
		if (plan_is_pruned(s, r->partition))
			continue;
		sum->bytes += (double)r->bytes;
		sum->rows += (double)r->rows;
		sum->files++;
	}
}

size_t plan_split_count(const struct planner *p, const struct plan_scan *s,
                        const struct plan_place *place, size_t node, double repeated)
{
	struct plan_size sum = { 0 };
	for (size_t i = place->first[node]; i < place->first[node + 1]; i++)
		if (s->table->shards && s->table->storage != META_LOCAL)
			plan_shard_size(s->table, s, place->order[i], &sum);
		else
			add_size(s, place->order[i], &sum);
	double n = useful_splits(p, sum, s->table->lake != NULL);
	if (sum.rows > 0) /* some lake files have no count */
		n = fmin(n, sum.rows / (REPEATED_RATIO * repeated + 1));
	const size_t shared =
		exec_deletes_count(json_object_get(s->table->lake, EXEC_DELETE_LISTS));
	if (shared) /* every split reads these delete files */
		n = fmin(n, (sum.files + sum.bytes / FILE_COST_BYTES) / (double)shared);
	n = fmax(n, ceil(sum.files / SPLIT_FILES_MAX));
	n = fmin(n, fmin(SPLITS_MAX, (double)RPC_TASKS_MAX / (double)p->in->n_nodes));
	return (size_t)fmax(1, fmin(n, (double)(place->first[node + 1] - place->first[node])));
}

struct plan_place plan_split_place(const struct plan_table *t, const struct plan_place *place,
                                   size_t node, size_t k, size_t n)
{
	const size_t *order = place->order + place->first[node],
		     count = place->first[node + 1] - place->first[node];
	struct plan_place split = { .order = xcalloc(count + 1, sizeof(size_t)),
		                    .first = xcalloc(node + 2, sizeof(size_t)) };
	for (size_t i = 0; i < count; i++) {
		/* Objects that may share keys stay together. */
		size_t unit = t->storage != META_LOCAL && t->merge && !t->shards
		                      ? (size_t)t->objects[order[i]].partition
		                      : i;
		if (unit % n == k)
			split.order[split.first[node + 1]++] = order[i];
	}
	return split;
}

bool plan_awaits_nodes(const struct planner *p)
{
	struct plan_size sum = { 0 };
	size_t large = 0, lake_files = 0;
	for (size_t k = 0; k < p->q->n_scans; k++) {
		const struct plan_scan *s = &p->q->scans[k];
		large += !plan_is_small(p, s->table);
		lake_files = s->table->lake && s->table->n_objects > lake_files
		                     ? s->table->n_objects
		                     : lake_files;
		for (size_t i = 0; i < s->table->n_objects; i++)
			add_size(s, i, &sum);
	}
	return sum.files > SPLIT_FILES_MAX ||
	       (large == 1 &&
	        (sum.bytes >= 4 * split_bytes(p) || lake_files >= 4 * (size_t)LAKE_SPLIT_FILES));
}
