/* An aggregate through the query cache: what is kept goes to the last stage with its task, and a task computes each new entry.
 *
 * The digest is of the partial statement, the rows of the other tables, and those conjuncts of its WHERE that do not hold for all
 * of the partition: so ranges of dates share the partitions that they cover. Tasks always run the whole statement.
 *
 * An entry for each partition costs its partial groups, and without labels (labels.h) also a task. If that is too much, a query first gets
 * coarse entries, which serve only the same conjuncts; finer ones follow when it returns with another range or after a change, in the
 * background unless its hits pay for them.
 * Unless the session asks for the cache, worth.h decides whether a run uses it. */
#include <math.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/query/kernels.h"
#include "engine/planner/querycache/lake_partitions.h"
#include "engine/planner/querycache/cached_priv.h"
#include "engine/planner/querycache/worth.h"
#include "engine/planner/placement/statistics.h"
#include "engine/scheduler/cache/uncached.h"
#include "lib/base/vec.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

enum {
	HIT_MS = 5,
	TASK_ROWS = 4 << 20, /* that a scan aggregates for the fixed cost of a task */
};

static void cached_free(struct cached *c)
{
	json_decref(c->conjuncts);
	json_decref(c->label);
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

struct cache_key plan_cached_key(const struct cached *c, size_t variant,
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
	struct cache_key key = plan_cached_key(c, variant, some, n);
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

/* ---- whether to compute the rest ---- */

static bool returns_all_groups(const struct cached *c)
{
	DATA_EACH(modifier, json_object_get(c->select, "modifiers"))
		if (!data_is(modifier, "type", "ORDER_MODIFIER"))
			return false;
	return c->select == c->p->q->node &&
	       !json_is_object(json_object_get(c->select, "having")) &&
	       json_array_size(json_object_get(c->select, "group_expressions")) ==
	               json_array_size(json_object_get(c->split.partial, "group_expressions"));
}

/* Describes a run that computes the missing entries, coarse or by partition. */
static struct plan_cache_use use_of(struct cached *c, bool coarse)
{
	const struct coord_dag *d = c->p->dag;
	const struct cache_uncached before =
		cache_uncached(c->p->in->cache->store, d->cached.family);
	struct plan_cache_use use = { .work_ms = before.row_ms > 0
		                                         ? before.row_ms * (double)d->cost.scan_rows
		                                         : (double)d->cost.work_ms,
		                      .background_tasks = plan_count_missing_tasks(c),
		                      .uncached_runs = before.runs };
	for (const struct plan_cached_range *at = c->ranges; at < c->ranges + c->n; at++) {
		use.rows += at->rows;
		use.hit_rows += at->kept ? at->rows : 0;
	}
	use.tasks = coarse ? !!use.background_tasks : use.background_tasks;
	/* Each of many tasks repeats the joins, which can cost far more than a whole burst. */
	use.running = use.tasks == 1 ? before.running : 0;
	const size_t entries = c->label && !coarse ? c->n_labels : use.tasks;
	const bool is_measured = before.row_ms > 0 && returns_all_groups(c);
	const double groups = is_measured ? (double)before.result_rows : most_groups(c);
	use.groups = use.hit_rows ? (double)c->rows.rows : groups * (double)entries;
	return use;
}

/* A session that asks for the cache gets entries whatever they cost. */
static bool is_asked(const struct cached *c)
{
	return !c->p->in->cache->scan_rows || c->p->in->cache->verify;
}

static bool begins_coarse(struct cached *c)
{
	const struct coord_cache *with = c->p->in->cache;
	if (!with->adaptive || cache_has_seen(with->store, c->p->dag->cached.family))
		return false;
	if (!c->label || is_asked(c))
		return true;
	const struct plan_cache_use fine = use_of(c, false);
	return fine.groups > (double)with->entry_rows || plan_cache_choose(&fine) != PLAN_CACHE_NOW;
}

static enum plan_cache_choice choose(struct cached *c)
{
	const struct plan_input *in = c->p->in;
	plan_label_missing(c);
	const bool coarse = begins_coarse(c);
	const struct plan_cache_use use = use_of(c, coarse);
	if (coarse)
		plan_make_coarse(c);
	const bool defers = in->cache->defers && !in->output &&
	                    cache_may_defer(in->cache->store, c->p->dag->cached.family);
	/* A session that asks for the cache leaves its entries to the background only if their tasks cost more than its hits save. */
	if (is_asked(c))
		return defers && ((int64_t)use.tasks - 1) * TASK_ROWS > use.hit_rows
		               ? PLAN_CACHE_BACKGROUND
		               : PLAN_CACHE_NOW;
	const enum plan_cache_choice choice = plan_cache_choose(&use);
	return choice == PLAN_CACHE_BACKGROUND && !defers ? PLAN_CACHE_NOW : choice;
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
	const int rc = hits < c.n ? plan_missing(&c, c.n - hits, stages) : 0;
	if (rc == PLAN_NOT) {
		d->cached.why = "it cannot be aggregated where its largest table is read";
		json_decref(TAKE_PTR(d->cached.input));
	}
	if (rc != 0)
		return rc;
	d->cached.ranges = c.n;
	d->cached.hits = hits;
	d->cost.work_ms =
		HIT_MS + (int64_t)((double)d->cost.work_ms * (double)(c.n - hits) / (double)c.n);
	json_object_update(c.select, c.split.last);
	struct coord_stage *last = merging_stage(p);
	if (c.select == p->q->node && !p->in->describes)
		last->form = json_pack("{s:b}", "merges", 1);
	json_array_append(last->reads,
	                  c.split.partial); /* for its digest: what the kept rows are */
	for (size_t i = 0; i < p->q->n_scans; i++)
		plan_scan_reads(last, &p->q->scans[i]);
	if (hits < c.n)
		coord_stage_link(last, d->n_stages - 2, PLAN_PARTIAL, COORD_WHOLE);
	return 0;
}
