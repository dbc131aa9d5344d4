/* Divides the scan ranges that the query cache lacks into entries, and those among tasks. */
#include <stdlib.h>
#include <sys/param.h>

#include "engine/common/exec/preagg.h"
#include "engine/planner/querycache/cached_priv.h"
#include "engine/planner/querycache/labels.h"
#include "lib/data/json.h"

enum {
	ENTRIES_WANTED = 64, /* The approximate limit for the entries of a query. */
	TIER_RATIO = 8,
	TIERS = 4,
	COARSE_ROWS = 256 << 20,
	SPLIT_ROWS = 16 << 20,
	PARTIAL_ROWS_MAX = 16 << 20, /* The most partial rows that one node merges. */
};

static int64_t missing_rows(const struct cached *c)
{
	int64_t rows = 0;
	for (const struct plan_cached_range *at = c->ranges; at < c->ranges + c->n; at++)
		rows += at->kept ? 0 : at->rows;
	return rows;
}

/* Such large entries are worth a task each, which any idle node can take. */
static bool entries_are_splits(const struct cached *c)
{
	return missing_rows(c) / ENTRIES_WANTED >= SPLIT_ROWS;
}

static int64_t entry_rows(const struct cached *c)
{
	const int64_t least = c->coarse ? COARSE_ROWS : c->p->in->cache->least_rows;
	return MAX(missing_rows(c) / ENTRIES_WANTED, least);
}

void plan_label_missing(struct cached *c)
{
	if (!c->p->in->cache->labels || entries_are_splits(c))
		return;
	size_t missing = 0;
	plan_sort_ranges(c->ranges, c->n);
	while (missing < c->n && !c->ranges[missing].kept)
		missing++;
	const struct plan_table *t = c->fact->table;
	c->label = plan_label_ranges(c->fact, t->lake ? c->lake_partitions : t->partitions,
	                             c->ranges, missing, entry_rows(c));
	for (size_t i = 0; c->label && i < missing; i++)
		c->n_labels = MAX(c->n_labels, c->ranges[i].label + 1UL);
}

void plan_make_coarse(struct cached *c)
{
	c->coarse = true;
	json_decref(TAKE_PTR(c->label));
	for (size_t i = 0; i < c->n; i++)
		c->ranges[i].label = 0;
}

/* A partition that is cheap to compute again stays in one tier. Its small scan ranges would otherwise share an entry with those of other
 * partitions, which serves no narrower range. The scan ranges are sorted by partition. */
static void unify_tiers(struct cached *c, int64_t all_rows)
{
	const struct plan_cached_range *end = c->ranges + c->n;
	for (struct plan_cached_range *first = c->ranges, *at = first; first < end && !first->kept;
	     first = at) {
		const struct plan_cached_range *largest = first;
		int64_t rows = 0;
		for (; at < end && !at->kept && at->partition == first->partition; at++) {
			rows += at->rows;
			largest = at->rows > largest->rows ? at : largest;
		}
		for (; rows <= all_rows / TIER_RATIO && first < at; first++)
			first->tier = largest->tier;
	}
}

/* Small scan ranges are soon compacted with new rows, which ends their entry: they share none with large ones. */
static void order_missing(struct cached *c, size_t only_node)
{
	int64_t largest = 0;
	if (!c->coarse) /* for unify_tiers(), before nodes and tiers affect the order */
		plan_sort_ranges(c->ranges, c->n);
	for (const struct plan_cached_range *at = c->ranges; at < c->ranges + c->n; at++)
		largest = !at->kept && at->rows > largest ? at->rows : largest;
	for (struct plan_cached_range *at = c->ranges; at < c->ranges + c->n; at++) {
		at->node = c->pin.nodes ? c->pin.nodes[at->at] : only_node;
		for (int64_t size = largest / TIER_RATIO; size > at->rows && at->tier + 1 < TIERS;
		     size /= TIER_RATIO)
			at->tier++;
		if (c->coarse) {
			at->variant = 0;
			at->tier /= TIERS / 2;
		}
	}
	if (!c->coarse)
		unify_tiers(c, missing_rows(c));
	plan_sort_ranges(c->ranges, c->n);
}

size_t plan_count_missing_tasks(struct cached *c)
{
	int64_t rows = 0;
	size_t tasks = 0;
	if (c->label)
		return 1;
	plan_sort_ranges(c->ranges, c->n);
	for (const struct plan_cached_range *at = c->ranges; at < c->ranges + c->n && !at->kept;
	     at++) {
		if (!tasks ||
		    (at->partition != at[-1].partition &&
		     (rows >= c->p->in->cache->least_rows || at->variant != at[-1].variant))) {
			tasks += tasks <= ENTRIES_WANTED;
			rows = 0;
		}
		rows += at->rows;
	}
	return tasks;
}

static int by_label(const void *a, const void *b)
{
	const struct plan_cached_range *x = a, *y = b;
	if (x->node != y->node)
		return x->node < y->node ? -1 : 1;
	if (x->tier != y->tier)
		return x->tier < y->tier ? -1 : 1;
	return (x->label > y->label) - (x->label < y->label);
}

/* Without labels a task computes one entry, which takes whole partitions until it has so many rows. */
static size_t task_length(const struct cached *c, const struct plan_cached_range *first,
                          const struct plan_cached_range *end, int64_t rows)
{
	const struct plan_cached_range *at = first;
	do
		rows -= at++->rows;
	while (at < end && at->node == first->node && at->tier == first->tier &&
	       (c->label || (at->variant == first->variant &&
	                     (rows > 0 || at->partition == at[-1].partition))));
	return (size_t)(at - first);
}

static void add_entries(const struct cached *c, struct coord_stage *stage, struct coord_task *t,
                        struct plan_cached_range *some, size_t n)
{
	for (size_t from = 0, to = 0; from < n; from = to) {
		while (to < n && some[to].label == some[from].label)
			to++;
		const uint32_t label = some[from].label;
		const struct cache_key key =
			plan_cached_key(c, some[from].variant, some + from, to - from);
		vec_push(&t->entries, (struct cache_labeled_key){ key, label });
		/* The stage's digest must show that it does not read the whole table. */
		const struct str ranges = { (const char *)key.ranges, key.n * sizeof(*key.ranges) };
		json_array_append_new(stage->reads, json_integer((json_int_t)str_hash(ranges, 0)));
	}
}

static void add_task(struct cached *c, struct coord_stage *stage, const struct coord_task *like,
                     struct plan_cached_range *some, size_t n)
{
	while (like->node != some->node)
		like++;
	struct coord_task *t = coord_stage_task(stage, like->node);
	json_array_extend(t->inputs, like->inputs);
	json_t *input = json_copy(json_array_get(like->inputs, c->pin.input));
	plan_ranges_input(c->p, c->fact, some, n, input);
	json_array_set_new(t->inputs, c->pin.input, input);
	t->others = xcalloc(like->n_others + 1, sizeof(*t->others));
	for (; t->n_others < like->n_others; t->n_others++)
		t->others[t->n_others] = like->others[t->n_others];
	add_entries(c, stage, t, some, n);
}

static int plan_partial(struct cached *c, int (*stages)(struct planner *p))
{
	struct planner p = *c->p;
	struct plan_query q = *p.q;
	struct plan_input in = *p.in;
	plan_add_label(c->split.partial, c->label);
	q.node = c->split.partial;
	in.output = NULL;
	/* Other runs may be waiting for the entries, which also make summaries of these files needless. */
	if (in.summaries == PREAGG_SUMMARIES_AUTO)
		in.summaries = PREAGG_SUMMARIES_READ;
	c->pin.scan = c->pin.input = c->split.fact;
	p.pin = &c->pin;
	p.q = &q;
	p.in = &in;
	return stages(&p);
}

/* Replaces the task of each node with those for its entries. */
static void replace_tasks(struct cached *c, size_t missing)
{
	struct coord_dag *d = c->p->dag;
	struct coord_stage *stage = &d->stages[d->n_stages - 1];
	struct coord_task *by_node = TAKE_PTR(stage->tasks);
	const size_t nodes = stage->n_tasks;
	const int64_t rows = entry_rows(c);
	order_missing(c, by_node->node);
	if (c->label)
		qsort(c->ranges, missing, sizeof(*c->ranges), by_label);
	(void)snprintf(stage->name, sizeof(stage->name), "partial %.20s", c->fact->table->name);
	stage->splits = entries_are_splits(c);
	stage->most = (struct coord_side){ SIZE_MAX, PARTIAL_ROWS_MAX };
	stage->n_tasks = 0;
	for (size_t at = 0, n = 0; at < missing; at += n) {
		n = task_length(c, c->ranges + at, c->ranges + missing, rows);
		add_task(c, stage, by_node, c->ranges + at, n);
	}
	stage->est_bytes = (int64_t)((double)stage->est_bytes * (double)missing / (double)c->n);
	coord_tasks_free(by_node, nodes);
}

int plan_missing(struct cached *c, size_t missing, int (*stages)(struct planner *p))
{
	const int rc = plan_partial(c, stages);
	if (rc == 0)
		replace_tasks(c, missing);
	return rc;
}
