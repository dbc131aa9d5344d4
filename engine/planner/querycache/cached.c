/* An aggregate through the query cache: what is kept goes to the last stage with its task, and a task computes each new entry.
 *
 * The digest is of the partial statement, the rows of the other tables, and those conjuncts of its WHERE that do not hold for all
 * of the partition: so ranges of dates share the partitions that they cover. Tasks always run the whole statement.
 *
 * An entry for each partition costs a task for each. A query's first run therefore makes coarse entries, which serve only the same
 * conjuncts; finer ones follow when it returns with another range or after a change, in the background unless its hits pay for them.
 * Unless the session asks for the cache, worth.h decides whether a run uses it. */
#include <math.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/query/kernels.h"
#include "engine/planner/querycache/lake_partitions.h"
#include "engine/planner/querycache/split.h"
#include "engine/planner/querycache/worth.h"
#include "engine/planner/placement/statistics.h"
#include "engine/scheduler/cache/uncached.h"
#include "lib/base/vec.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

enum {
	ENTRIES_WANTED = 64, /* of a query, about: each costs a task */
	TIER_RATIO = 8,
	TIERS = 4,
	HIT_MS = 5,
	COARSE_ROWS = 256 << 20,
	TASK_ROWS = 4 << 20, /* that a scan aggregates for the fixed cost of a task */
	SPLIT_ROWS = 16 << 20,
	PARTIAL_ROWS_MAX = 16 << 20, /* that one node merges */
};

struct variant {
	uint64_t holding; /* bits: the conjuncts that are left out */
	char digest[CACHE_DIGEST_LEN + 1];
};

struct cached {
	struct planner *p;
	const char *why;
	json_t *select, *conjuncts;
	struct plan_split split;
	const struct plan_scan *fact;
	struct meta_partitions *lake_partitions; /* of an external fact table, or NULL */
	struct plan_cached_range *ranges;
	size_t n;
	VEC(struct variant) variants;
	struct cache_rows rows;
	struct plan_pin pin;
	bool coarse;
};

static void cached_free(struct cached *c)
{
	json_decref(c->conjuncts);
	plan_split_free(&c->split);
	meta_partitions_free(c->lake_partitions);
	free(c->ranges);
	free(c->pin.nodes);
	vec_free(&c->variants);
	cache_rows_free(&c->rows);
}

/* ---- which queries ---- */

static size_t count_scans(const struct plan_query *q, const json_t *ref)
{
	if (strcmp(ast_type(ref), "JOIN") == 0)
		return count_scans(q, json_object_get(ref, "left")) +
		       count_scans(q, json_object_get(ref, "right"));
	return plan_query_find(q, ast_str(ref, "table_name")) != NULL;
}

static int find_select(void *arg, json_t *node, struct err *err)
{
	struct cached *c = arg;
	(void)err;
	if (!c->select && strcmp(ast_type(node), "SELECT_NODE") == 0 &&
	    count_scans(c->p->q, json_object_get(node, "from_table")) == c->p->q->n_scans)
		c->select = node;
	return c->select ? AST_SKIP : 0;
}

static int check_partial(void *arg, json_t *node, struct err *err)
{
	struct cached *c = arg;
	const char *relation, *column;
	const struct plan_function *f =
		ast_is(node, "FUNCTION") ? plan_function_called(ast_str(node, "function_name"))
					 : NULL;
	(void)err;
	if (f && f->flags & PLAN_FN_VOLATILE)
		c->why = "the query calls a non-deterministic function";
	if (ast_column(node, &relation, &column) && !plan_query_find(c->p->q, relation))
		c->why = "it depends on an outer query";
	return 0;
}

/* 0: it is no column, or has no statistics. */
static double distinct_values(const struct cached *c, const json_t *node)
{
	const char *relation, *column;
	if (!ast_column(node, &relation, &column))
		return 0;
	const struct plan_table *t = plan_query_find(c->p->q, relation)->table;
	const struct stats_table *known = plan_table_statistics(c->p->in->stats, t, true);
	const double values = known ? plan_column_values(known, t, column) : 0;
	stats_put(c->p->in->stats, known);
	return values;
}

static double least_groups(const struct cached *c)
{
	double least = 0;
	DATA_EACH(group, json_object_get(c->split.partial, "group_expressions"))
		least = fmax(least, distinct_values(c, group));
	return least;
}

struct product {
	const struct cached *cached;
	double groups;
};

static int multiply_values(void *arg, json_t *node, struct err *err)
{
	struct product *x = arg;
	const char *relation, *column;
	const double values = distinct_values(x->cached, node);
	(void)err;
	if (ast_column(node, &relation, &column))
		x->groups *= values > 0 ? values : HUGE_VAL;
	return 0;
}

/* Infinite without statistics. */
static double most_groups(const struct cached *c)
{
	struct product most = { c, 1 };
	DATA_EACH(group, json_object_get(c->split.partial, "group_expressions"))
		(void)ast_walk(group, multiply_values, &most, NULL);
	return most.groups;
}

static const char *split(struct cached *c)
{
	const struct plan_query *q = c->p->q;
	const struct coord_cache *with = c->p->in->cache;
	int64_t largest = 0;
	if (!with->store)
		return "query_cache_capacity is 0";
	for (size_t i = 0; i < q->n_scans; i++) {
		if (json_object_get(q->scans[i].table->lake, "files"))
			return "it reads FILES()";
		if (json_object_get(q->scans[i].table->lake, "jdbc"))
			return "it reads a JDBC catalog";
		largest = q->scans[i].table->rows > largest ? q->scans[i].table->rows : largest;
	}
	if (largest <= with->least_rows)
		return "its tables are small (roost_query_cache_rows)";
	if (c->p->in->n_oversized)
		return "it is larger than estimated";
	(void)ast_walk(q->node, find_select, c, NULL);
	c->why = c->select ? plan_split(c->p, c->select, &c->split)
	                   : "its tables are not all in one FROM";
	if (!c->why)
		(void)ast_walk(c->split.partial, check_partial, c, NULL);
	if (!c->why && least_groups(c) > (double)with->entry_rows)
		return "it has more groups than query_cache_entry_max_rows";
	c->fact = &q->scans[c->split.fact];
	return c->why;
}

/* ---- digests ---- */

/* BETWEEN as its two ends, of which one may hold for a partition. */
static void list_conjuncts(struct cached *c)
{
	static const char *const ends[][2] = { { "lower", "COMPARE_GREATERTHANOREQUALTO" },
		                               { "upper", "COMPARE_LESSTHANOREQUALTO" } };
	_cleanup_json_ json_t *all = json_array();
	ast_conjuncts(json_object_get(c->split.partial, "where_clause"), all);
	c->conjuncts = json_array();
	for (size_t i = 0; i < json_array_size(all); i++) {
		json_t *e = json_array_get(all, i);
		bool between = strcmp(ast_type(e), "COMPARE_BETWEEN") == 0;
		if (!between)
			json_array_append(c->conjuncts, e);
		for (size_t k = 0; between && k < ARRAY_LEN(ends); k++)
			json_array_append_new(
				c->conjuncts,
				ast_new_compare(ends[k][1],
			                        json_incref(json_object_get(e, "input")),
			                        json_incref(json_object_get(e, ends[k][0]))));
	}
	plan_sort_trees(c->conjuncts);
}

static void digest_of(const struct cached *c, json_t *what /* stolen */, char *ret)
{
	autofree char *text = data_json_text(what);
	json_decref(what);
	cache_digest(c->p->in->cache->store, text, ret);
}

/* Of all but the WHERE and the fact's rows. */
static void digest_statement(const struct cached *c, char *ret)
{
	json_t *what = json_pack("[O,O,I]", json_object_get(c->split.partial, "select_list"),
	                         json_object_get(c->split.partial, "from_table"),
	                         (json_int_t)c->split.fact);
	for (size_t i = 0; i < c->p->q->n_scans; i++) {
		const struct plan_scan *s = &c->p->q->scans[i];
		const struct plan_table *t = s->table;
		uint64_t rows = i == c->split.fact ? 0 : plan_scan_origin(s);
		/* A condition outside the statement may select buckets or indexed rows, which scan ranges do not show. */
		json_array_append_new(what, json_pack("[I,I,I,O?,O?]", (json_int_t)t->id,
		                                      (json_int_t)t->schema, (json_int_t)rows,
		                                      t->storage == META_LOCAL ? NULL : s->keys,
		                                      s->needles));
	}
	digest_of(c, what, ret);
}

enum { BITS = 64 };

static uint64_t holding_for(const struct cached *c, int64_t partition)
{
	uint64_t holding = 0;
	for (size_t i = 0; partition && i < json_array_size(c->conjuncts) && i < BITS; i++)
		holding |= (uint64_t)plan_holds_for(c->fact, json_array_get(c->conjuncts, i),
		                                    partition)
		           << i;
	return holding;
}

/* Returns a malloc'd array of holding_for() masks for lake_partitions, indexed by partition ID. */
static uint64_t *holding_for_lake(const struct cached *c)
{
	const size_t n = c->lake_partitions->n;
	uint64_t *holding = xcalloc(n + 1, sizeof(*holding));
	struct plan_table table = *c->fact->table;
	struct plan_scan fact = *c->fact;
	fact.table = &table;
	table.partitions = c->lake_partitions;
	for (size_t i = 0; i < json_array_size(c->conjuncts) && i < BITS; i++) {
		const json_t *e = json_array_get(c->conjuncts, i);
		autofree enum meta_rows *rows =
			ast_is(e, "CONJUNCTION") ? NULL : plan_judge_partitions(&fact, e);
		for (size_t k = 0; rows && k < n; k++)
			holding[table.partitions->v[k].id] |= (uint64_t)(rows[k] == META_ALL_ROWS)
			                                      << i;
	}
	return holding;
}

static size_t variant_of(struct cached *c, const char *statement, uint64_t holding)
{
	struct variant v = { .holding = holding };
	size_t n = json_array_size(c->conjuncts);
	for (size_t i = 0; i < c->variants.n; i++)
		if (c->variants.v[i].holding == v.holding)
			return i;
	json_t *what = json_pack("[s]", statement);
	for (size_t i = 0; i < n; i++)
		if (i >= BITS || !(v.holding >> i & 1))
			json_array_append(what, json_array_get(c->conjuncts, i));
	digest_of(c, what, v.digest);
	vec_push(&c->variants, v);
	return c->variants.n - 1;
}

/* ---- what is there ---- */

static int by_id(const void *a, const void *b)
{
	const struct plan_cached_range *x = a, *y = b;
	return (x->origin > y->origin) - (x->origin < y->origin);
}

/* Sorts the scan ranges. */
static struct cache_key key_of(const struct cached *c, size_t variant,
                               struct plan_cached_range *some, size_t n)
{
	struct cache_key key = { .ranges = xcalloc(n, sizeof(uint64_t)), .n = n };
	plan_set_origins(c->fact->table, some, n);
	qsort(some, n, sizeof(*some), by_id);
	memcpy(key.digest, c->variants.v[variant].digest, sizeof(key.digest));
	for (size_t i = 0; i < n; i++)
		key.ranges[i] = some[i].origin;
	return key;
}

static const char *list_ranges(struct cached *c)
{
	char statement[CACHE_DIGEST_LEN + 1];
	c->ranges = plan_unnamed_ranges(c->fact, &c->n);
	if (!c->n || c->fact->needles)
		return c->n ? "an index finds its rows" : "it reads no rows";
	if (c->fact->table->lake)
		c->lake_partitions = plan_lake_partitions(c->fact->table, c->ranges, c->n);
	list_conjuncts(c);
	autofree uint64_t *of_lake = c->lake_partitions ? holding_for_lake(c) : NULL;
	digest_statement(c, statement);
	(void)variant_of(c, statement, 0); /* that of coarse entries is the first */
	plan_sort_ranges(c->ranges, c->n);
	for (struct plan_cached_range *at = c->ranges; at < c->ranges + c->n; at++)
		at->variant = at > c->ranges && at[-1].partition == at->partition
		                      ? at[-1].variant
		                      : variant_of(c, statement,
		                                   of_lake ? of_lake[at->partition]
		                                           : holding_for(c, at->partition));
	uint64_t any = 0;
	for (size_t i = 0; i < c->variants.n; i++)
		any |= c->variants.v[i].holding;
	size_t family = variant_of(c, statement, any);
	memcpy(c->p->dag->cached.family, c->variants.v[family].digest, CACHE_DIGEST_LEN + 1);
	c->coarse = c->p->in->cache->adaptive &&
	            !cache_has_seen(c->p->in->cache->store, c->p->dag->cached.family);
	for (size_t i = 0; i < c->variants.n; i++)
		if (cache_is_refused(c->p->in->cache->store, c->variants.v[i].digest))
			return "its partial results were over query_cache_entry_max_rows or _bytes";
	return NULL;
}

static size_t find(struct cached *c, size_t variant, struct plan_cached_range *some, size_t n)
{
	if (!cache_has_entries(c->p->in->cache->store, c->variants.v[variant].digest))
		return 0;
	autofree bool *covered = xcalloc(n, sizeof(*covered));
	struct cache_key key = key_of(c, variant, some, n);
	size_t hits = 0;
	plan_cache_find(c->p->in->cache->store, &key, covered, &c->rows);
	free(key.ranges);
	for (size_t i = 0; i < n; i++)
		hits += some[i].kept = covered[i];
	return hits;
}

/* Returns how many are kept. */
static size_t look_up(struct cached *c)
{
	size_t hits = find(c, 0, c->ranges, c->n), missing = c->n - hits;
	plan_sort_ranges(c->ranges, c->n);
	for (size_t from = 0, to = 0; from < missing; from = to) {
		while (to < missing && c->ranges[to].variant == c->ranges[from].variant)
			to++;
		if (c->ranges[from].variant)
			hits += find(c, c->ranges[from].variant, c->ranges + from, to - from);
	}
	struct str rows = cache_rows_finish(&c->rows);
	json_t *columns = NULL;
	if (!rows.p || data_json_parse(str_of(c->rows.columns), &columns, NULL) < 0) {
		for (size_t i = 0; i < c->n; i++)
			c->ranges[i].kept = false;
		return 0;
	}
	autofree char *data = data_base64_encode(rows);
	c->p->dag->cached.input = json_pack("{s:s, s:s, s:o, s:I, s:[{s:s}]}", "name", PLAN_PARTIAL,
	                                    "kind", "exchange", "columns", columns, "rows",
	                                    (json_int_t)c->rows.rows, "parts", "data", data);
	return hits;
}

/* ---- what is not ---- */

/* A partition that is cheap to compute again stays in one tier. Its small scan ranges would otherwise share an entry with those of other
 * partitions, which serves no narrower range. The scan ranges are sorted by partition. */
static void unify_tiers(struct cached *c, int64_t missing_rows)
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
		for (; rows <= missing_rows / TIER_RATIO && first < at; first++)
			first->tier = largest->tier;
	}
}

/* Small scan ranges are soon compacted with new rows, which ends their entry: they share none with large ones. Returns the rows that are to be read. */
static int64_t order_missing(struct cached *c, size_t only_node)
{
	int64_t largest = 0, rows = 0;
	if (!c->coarse) /* for unify_tiers(), before nodes and tiers affect the order */
		plan_sort_ranges(c->ranges, c->n);
	for (const struct plan_cached_range *at = c->ranges; at < c->ranges + c->n; at++) {
		largest = !at->kept && at->rows > largest ? at->rows : largest;
		rows += at->kept ? 0 : at->rows;
	}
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
		unify_tiers(c, rows);
	plan_sort_ranges(c->ranges, c->n);
	return rows;
}

/* About how many tasks compute the missing entries by partition. */
static size_t count_tasks(struct cached *c)
{
	int64_t rows = 0;
	size_t tasks = 0;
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

static enum plan_cache_choice choose(struct cached *c)
{
	const struct plan_input *in = c->p->in;
	const struct coord_dag *d = c->p->dag;
	const struct cache_uncached before = cache_uncached(in->cache->store, d->cached.family);
	struct plan_cache_use use = { .work_ms = before.row_ms > 0
		                                         ? before.row_ms * (double)d->cost.scan_rows
		                                         : (double)d->cost.work_ms,
		                      .background_tasks = count_tasks(c),
		                      .uncached_runs = before.runs };
	for (const struct plan_cached_range *at = c->ranges; at < c->ranges + c->n; at++) {
		use.rows += at->rows;
		use.hit_rows += at->kept ? at->rows : 0;
	}
	use.tasks = c->coarse ? !!use.background_tasks : use.background_tasks;
	const bool defers = in->cache->defers && !in->output &&
	                    cache_may_defer(in->cache->store, d->cached.family);
	/* A session that asks for the cache gets entries at once, unless their tasks cost more than its hits save. */
	if (!in->cache->scan_rows || in->cache->verify)
		return defers && ((int64_t)use.tasks - 1) * TASK_ROWS > use.hit_rows
		               ? PLAN_CACHE_BACKGROUND
		               : PLAN_CACHE_NOW;
	use.groups = use.hit_rows ? (double)c->rows.rows : most_groups(c) * (double)use.tasks;
	const enum plan_cache_choice choice = plan_cache_choose(&use);
	return choice == PLAN_CACHE_BACKGROUND && !defers ? PLAN_CACHE_NOW : choice;
}

/* Whole partitions, until they have so many rows. */
static size_t entry_length(const struct plan_cached_range *first,
                           const struct plan_cached_range *end, int64_t rows)
{
	const struct plan_cached_range *at = first;
	do
		rows -= at++->rows;
	while (at < end && at->variant == first->variant && at->node == first->node &&
	       at->tier == first->tier && (rows > 0 || at->partition == at[-1].partition));
	return (size_t)(at - first);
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
	t->entry = key_of(c, some->variant, some, n);
}

static int plan_partial(struct cached *c, int (*stages)(struct planner *p))
{
	struct planner p = *c->p;
	struct plan_query q = *p.q;
	struct plan_input in = *p.in;
	q.node = c->split.partial;
	in.output = NULL;
	c->pin.scan = c->pin.input = c->split.fact;
	p.pin = &c->pin;
	p.q = &q;
	p.in = &in;
	int rc = stages(&p);
	if (rc == PLAN_NOT) {
		p.dag->cached.why = "it cannot be aggregated where its largest table is read";
		json_decref(TAKE_PTR(p.dag->cached.input));
	}
	return rc;
}

/* The task of each node becomes one for each entry. */
static void add_missing(struct cached *c, size_t missing)
{
	struct coord_dag *d = c->p->dag;
	struct coord_stage *stage = &d->stages[d->n_stages - 1];
	struct coord_task *by_node = TAKE_PTR(stage->tasks);
	size_t nodes = stage->n_tasks;
	int64_t rows = order_missing(c, by_node->node) / ENTRIES_WANTED,
		least = c->coarse ? COARSE_ROWS : c->p->in->cache->least_rows;
	(void)snprintf(stage->name, sizeof(stage->name), "partial %.20s", c->fact->table->name);
	stage->splits = rows >= SPLIT_ROWS;
	stage->most = (struct coord_side){ SIZE_MAX, PARTIAL_ROWS_MAX };
	stage->n_tasks = 0;
	for (size_t at = 0, n = 0; at < missing; at += n) {
		n = entry_length(c->ranges + at, c->ranges + missing, rows > least ? rows : least);
		add_task(c, stage, by_node, c->ranges + at, n);
		/* For the stage's digest: it is not of the whole table. */
		const struct cache_key *key = &stage->tasks[stage->n_tasks - 1].entry;
		json_array_append_new(stage->reads, json_integer((json_int_t)str_hash(
							    (struct str){ (const char *)key->ranges,
		                                                          n * sizeof(uint64_t) },
							    0)));
	}
	stage->est_bytes = (int64_t)((double)stage->est_bytes * (double)missing / (double)c->n);
	coord_tasks_free(by_node, nodes);
}

static struct coord_stage *merging_stage(struct planner *p)
{
	size_t node = (size_t)plan_final_node(p);
	struct coord_stage *stage = coord_dag_stage(p->dag, p->in->nodes[node].role);
	(void)snprintf(stage->name, sizeof(stage->name), "final");
	(void)snprintf(stage->reason, sizeof(stage->reason), "combines partial aggregates");
	stage->ast = ast_new_statement(plan_use_kernels(p->q, json_incref(p->q->node)));
	stage->output = p->in->output ? json_incref(p->in->output) : plan_exchange_output();
	struct coord_task *t = coord_stage_task(stage, node);
	t->others = xcalloc(p->in->n_nodes, sizeof(*t->others));
	for (size_t i = 0; i < p->in->n_nodes; i++)
		if (i != node && p->in->nodes[i].role == stage->place)
			t->others[t->n_others++] = i;
	return stage;
}

int plan_cached(struct planner *p, int (*stages)(struct planner *p))
{
	__attribute__((cleanup(cached_free))) struct cached c = { .p = p };
	struct coord_dag *d = p->dag;
	if (d->cost.scan_rows < p->in->cache->scan_rows)
		return PLAN_NOT;
	d->cached.why = split(&c);
	if (!d->cached.why)
		d->cached.why = list_ranges(&c);
	if (d->cached.why)
		return PLAN_NOT;
	size_t hits = p->in->cache->verify ? 0 : look_up(&c);
	const enum plan_cache_choice choice = choose(&c);
	if (choice != PLAN_CACHE_NOW) {
		d->cached.deferred = choice == PLAN_CACHE_BACKGROUND;
		d->cached.postponed = !d->cached.deferred;
		d->cached.why = d->cached.deferred
		                        ? "its entries are computed in the background"
		                        : "it has not run often enough to pay for its entries";
		json_decref(TAKE_PTR(d->cached.input));
		return PLAN_NOT;
	}
	int rc = hits < c.n ? plan_partial(&c, stages) : 0;
	if (rc != 0)
		return rc;
	if (hits < c.n)
		add_missing(&c, c.n - hits);
	d->cached.ranges = c.n;
	d->cached.hits = hits;
	d->cost.work_ms =
		HIT_MS + (int64_t)((double)d->cost.work_ms * (double)(c.n - hits) / (double)c.n);
	json_object_update(c.select, c.split.last);
	struct coord_stage *last = merging_stage(p);
	json_array_append(last->reads,
	                  c.split.partial); /* for its digest: what the kept rows are */
	for (size_t i = 0; i < p->q->n_scans; i++)
		plan_scan_reads(last, &p->q->scans[i]);
	if (hits < c.n)
		coord_stage_link(last, d->n_stages - 2, PLAN_PARTIAL, COORD_WHOLE);
	return 0;
}
