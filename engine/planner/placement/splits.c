/* A scan is one task for each node, which uses all its threads. A long scan is several, which the coordinator hands out as nodes
 * become idle. */
#include <math.h>

#include "engine/common/exec/delete_lists.h"
#include "engine/common/rpc.h"
#include "engine/planner/placement/shards.h"

#define SPLITS_MAX 64 /* of a node */
#define SPLIT_FILES_MAX 20000
#define REPEATED_RATIO 50   /* scanned rows for each row that every split builds a hash table of */
#define FILE_COST_BYTES 4e6 /* opening a file takes about as long as scanning so many */

/* A split has at least this many stored bytes, or this many lake files. */
#define SPLIT_BYTES_MIN 1073741824.0
#define LAKE_SPLIT_FILES 256
/* A split occupies all threads of its node for at least this long. */
#define SPLIT_MS 1000
#define SPLITS_TO_AWAIT 4

/* The work of a first run. Caches and summaries may save all but a part of it, which later runs are assumed to need, since they may have
 * other literals or new CNs. */
#define FIRST_VALUES_A_MS 40000
#define FIRST_FILE_MS 1
#define STORED_VALUE_BYTES 4
#define WARM_PART 16

/* A task pins the footers of all its files, and may have a mask for each row. */
#define OPEN_MEMORY_PART 8
#define OPEN_FILE_BYTES 8192
#define OPEN_COLUMN_BYTES 512
#define OPEN_ROW_BYTES 0.5
#define OPEN_VALUE_BYTES 0.004

/* Returns the maximum number of splits, which depends only on the size. */
static double sized_splits(const struct planner *p, struct plan_size size, bool lake)
{
	const int64_t fixed = p->in->settings ? p->in->settings->split_bytes : 0;
	return fmax(size.bytes / (fixed ? (double)fixed : SPLIT_BYTES_MIN),
	            lake ? size.files / LAKE_SPLIT_FILES : 0);
}

/* Returns the expected CPU time for a node's share of the scan. */
static double expected_ms(const struct planner *p, const struct plan_scan *s, struct plan_size size,
                          const struct coord_node *node)
{
	const struct plan_table *t = s->table;
	const int64_t known = p->in->settings ? p->in->settings->known_ms : 0;
	double used = 0;
	for (size_t i = 0; i < t->n_columns; i++)
		used += s->used[i];
	const double rows =
		size.rows > 0 ? size.rows
			      : size.bytes / STORED_VALUE_BYTES / fmax((double)t->n_columns, 1);
	const double first = rows * fmax(used, 1) / FIRST_VALUES_A_MS + size.files * FIRST_FILE_MS;
	return known ? fmax((double)known / (double)plan_count(p, node->role), first / WARM_PART)
	             : first;
}

/* Returns the number of splits that the expected work justifies. There is no such limit if the session sets the split size, or if a task
 * downloads its files whole, since they must all fit on the disk at once. */
static double splits_for_work(const struct planner *p, const struct plan_scan *s,
                              struct plan_size size, const struct coord_node *node)
{
	if ((p->in->settings && p->in->settings->split_bytes) || size.has_whole_files ||
	    !node->threads)
		return INFINITY;
	return expected_ms(p, s, size, node) / SPLIT_MS / node->threads;
}

static double splits_for_memory(const struct plan_scan *s, struct plan_size size,
                                const struct coord_node *node)
{
	const double columns = (double)s->table->n_columns,
		     bytes = size.files * (OPEN_FILE_BYTES + columns * OPEN_COLUMN_BYTES) +
	                     size.rows * (OPEN_ROW_BYTES + columns * OPEN_VALUE_BYTES);
	return node->memory ? ceil(bytes * OPEN_MEMORY_PART / (double)node->memory) : 0;
}

static void add_size(const struct plan_scan *s, size_t at, struct plan_size *sum)
{
	const struct plan_table *t = s->table;
	if (t->storage != META_LOCAL && !plan_is_pruned(s, t->objects[at].partition)) {
		sum->bytes += (double)t->objects[at].bytes;
		sum->rows += (double)t->objects[at].rows;
		sum->files++;
		sum->has_whole_files |= json_object_get(t->objects[at].lake, "format") != NULL;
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
	const struct coord_node *reader = &p->in->nodes[node];
	double n =
		fmin(sized_splits(p, sum, s->table->lake != NULL),
	             fmax(splits_for_work(p, s, sum, reader), splits_for_memory(s, sum, reader)));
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

static bool is_long(const struct planner *p, const struct plan_scan *s, struct plan_size size)
{
	const struct coord_node *node = p->in->nodes, *end = node ? node + p->in->n_nodes : NULL;
	while (node < end && node->role != META_CN)
		node++;
	return node < end && sized_splits(p, size, s->table->lake != NULL) >= SPLITS_TO_AWAIT &&
	       (splits_for_work(p, s, size, node) >= SPLITS_TO_AWAIT ||
	        splits_for_memory(s, size, node) > 1);
}

bool plan_awaits_nodes(const struct planner *p)
{
	size_t large = 0;
	double files = 0;
	bool any_long = false;
	for (const struct plan_scan *s = p->q->scans; s && s < p->q->scans + p->q->n_scans; s++) {
		struct plan_size size = { 0 };
		for (size_t i = 0; i < s->table->n_objects; i++)
			add_size(s, i, &size);
		large += !plan_is_small(p, s->table);
		files += size.files;
		any_long |= is_long(p, s, size);
	}
	return files > SPLIT_FILES_MAX || (large == 1 && any_long);
}
