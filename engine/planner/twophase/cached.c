/* An aggregate through the query cache: what is kept goes to the last stage with its task, and a task computes each new entry.
 *
 * The digest is of the partial statement, the rows of the other tables, and those conjuncts of its WHERE that do not hold for all
 * of the partition: so ranges of dates share the partitions that they cover. Tasks always run the whole statement. */
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/twophase/split.h"
#include "engine/cluster/stats/stats.h"
#include "lib/base/vec.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

enum {
	ENTRIES_WANTED = 64, /* of a query, about: each costs a task */
	TIER_RATIO = 8,
	TIERS = 4,
	HIT_MS = 5,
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
	struct plan_cached_piece *pieces;
	size_t n;
	VEC(struct variant) variants;
	struct cache_rows rows;
};

static void cached_free(struct cached *c)
{
	json_decref(c->conjuncts);
	plan_split_free(&c->split);
	free(c->pieces);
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

static int look_partial(void *arg, json_t *node, struct err *err)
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

/* Of the column that has most, as far as that is known. */
static double least_groups(const struct cached *c)
{
	const json_t *groups = json_object_get(c->split.partial, "group_expressions");
	const char *relation, *column;
	double most = 0;
	for (size_t i = 0; i < json_array_size(groups); i++) {
		if (!ast_column(json_array_get(groups, i), &relation, &column))
			continue;
		const struct plan_table *t = plan_query_find(c->p->q, relation)->table;
		const struct stats_table *known =
			stats_get(t->lake ? NULL : c->p->in->stats, t->id, t->version);
		for (size_t k = 0; known && known->schema == t->schema && k < known->n_columns &&
		                   k < t->n_columns;
		     k++)
			if (strcmp(t->columns[k].name, column) == 0 &&
			    known->columns[k].distinct > most)
				most = known->columns[k].distinct;
		if (known)
			stats_put(c->p->in->stats, known);
	}
	return most;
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
		largest = q->scans[i].table->rows > largest ? q->scans[i].table->rows : largest;
	}
	if (largest <= with->least_rows)
		return "its tables are small (roost_query_cache_rows)";
	(void)ast_walk(q->node, find_select, c, NULL);
	c->why = c->select ? plan_split(c->p, c->select, true, &c->split)
	                   : "its tables are not all in one FROM";
	if (!c->why)
		(void)ast_walk(c->split.partial, look_partial, c, NULL);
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
		const struct plan_table *t = c->p->q->scans[i].table;
		uint64_t rows = i == c->split.fact ? 0 : plan_table_rows_id(t);
		json_array_append_new(what, json_pack("[I,I,I]", (json_int_t)t->id,
		                                      (json_int_t)t->schema, (json_int_t)rows));
	}
	digest_of(c, what, ret);
}

static size_t variant_of(struct cached *c, const char *statement, int64_t partition)
{
	enum { BITS = 64 };
	struct variant v = { 0 };
	size_t n = json_array_size(c->conjuncts);
	for (size_t i = 0; partition && i < n && i < BITS; i++)
		v.holding |= (uint64_t)plan_holds_for(c->fact, json_array_get(c->conjuncts, i),
		                                      partition)
		             << i;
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

#define ORDER_BY(field)           \
	if (x->field != y->field) \
	return x->field < y->field ? -1 : 1

static int by_id(const void *a, const void *b)
{
	const struct plan_cached_piece *x = a, *y = b;
	ORDER_BY(variant);
	ORDER_BY(id);
	return 0;
}

static int by_task(const void *a, const void *b)
{
	const struct plan_cached_piece *x = a, *y = b;
	ORDER_BY(kept);
	ORDER_BY(variant);
	ORDER_BY(node);
	ORDER_BY(tier);
	ORDER_BY(partition);
	ORDER_BY(at);
	ORDER_BY(rowset);
	return 0;
}

/* Of pieces of one variant, which it sorts. */
static struct cache_key key_of(const struct cached *c, struct plan_cached_piece *some, size_t n)
{
	struct cache_key key = { .pieces = xcalloc(n, sizeof(uint64_t)), .n = n };
	qsort(some, n, sizeof(*some), by_id);
	memcpy(key.digest, c->variants.v[some->variant].digest, sizeof(key.digest));
	for (size_t i = 0; i < n; i++)
		key.pieces[i] = some[i].id;
	return key;
}

static const char *list_pieces(struct cached *c)
{
	char statement[CACHE_DIGEST_LEN + 1];
	c->pieces = plan_pieces(c->fact, &c->n);
	if (!c->n || c->fact->needles)
		return c->n ? "an index finds its rows" : "it reads no rows";
	list_conjuncts(c);
	digest_statement(c, statement);
	qsort(c->pieces, c->n, sizeof(*c->pieces), by_task);
	for (struct plan_cached_piece *at = c->pieces; at < c->pieces + c->n; at++)
		at->variant = at > c->pieces && at[-1].partition == at->partition
		                      ? at[-1].variant
		                      : variant_of(c, statement, at->partition);
	for (size_t i = 0; i < c->variants.n; i++)
		if (cache_is_refused(c->p->in->cache->store, c->variants.v[i].digest))
			return "its partial results were over query_cache_entry_max_rows or _bytes";
	return NULL;
}

/* Returns how many are kept. */
static size_t look_up(struct cached *c)
{
	autofree bool *covered = xcalloc(c->n, sizeof(*covered));
	size_t hits = 0;
	qsort(c->pieces, c->n, sizeof(*c->pieces), by_id);
	for (size_t from = 0, to = 0; from < c->n; from = to) {
		while (to < c->n && c->pieces[to].variant == c->pieces[from].variant)
			to++;
		struct cache_key key = key_of(c, c->pieces + from, to - from);
		cache_find(c->p->in->cache->store, &key, covered + from, &c->rows);
		free(key.pieces);
	}
	struct str rows = cache_rows_finish(&c->rows);
	json_t *columns = NULL;
	if (!rows.p || data_json_parse(str_of(c->rows.columns), &columns, NULL) < 0)
		return 0;
	autofree char *data = data_base64_encode(rows);
	c->p->dag->cached.input = json_pack("{s:s, s:s, s:o, s:I, s:[{s:s}]}", "name", PLAN_PARTIAL,
	                                    "kind", "exchange", "columns", columns, "rows",
	                                    (json_int_t)c->rows.rows, "parts", "data", data);
	for (size_t i = 0; i < c->n; i++) {
		c->pieces[i].kept = covered[i];
		hits += covered[i];
	}
	return hits;
}

/* ---- what is not ---- */

/* Small pieces are soon compacted, which ends their entry: they share none with large ones. Returns the rows that are to be read. */
static int64_t order_missing(struct cached *c, const struct plan_place *place)
{
	int64_t largest = 0, rows = 0;
	for (const struct plan_cached_piece *at = c->pieces; at < c->pieces + c->n; at++) {
		largest = !at->kept && at->rows > largest ? at->rows : largest;
		rows += at->kept ? 0 : at->rows;
	}
	for (struct plan_cached_piece *at = c->pieces; at < c->pieces + c->n; at++) {
		at->node = place->of[at->at];
		for (int64_t size = largest / TIER_RATIO; size > at->rows && at->tier + 1 < TIERS;
		     size /= TIER_RATIO)
			at->tier++;
	}
	qsort(c->pieces, c->n, sizeof(*c->pieces), by_task);
	return rows;
}

/* Whole partitions, until they have so many rows. */
static size_t entry_length(const struct plan_cached_piece *first,
                           const struct plan_cached_piece *end, int64_t rows)
{
	const struct plan_cached_piece *at = first;
	do
		rows -= at++->rows;
	while (at < end && at->variant == first->variant && at->node == first->node &&
	       at->tier == first->tier && (rows > 0 || at->partition == at[-1].partition));
	return (size_t)(at - first);
}

static void add_task(struct cached *c, struct coord_stage *stage, const struct coord_task *like,
                     struct plan_cached_piece *some, size_t n)
{
	while (like->node != some->node)
		like++;
	struct coord_task *t = coord_stage_task(stage, like->node);
	json_array_extend(t->inputs, like->inputs);
	json_array_set_new(t->inputs, 0, plan_pieces_input(c->p, c->fact, some, n));
	t->others = xcalloc(like->n_others + 1, sizeof(*t->others));
	for (; t->n_others < like->n_others; t->n_others++)
		t->others[t->n_others] = like->others[t->n_others];
	t->entry = key_of(c, some, n);
}

/* The task of each node becomes one for each entry. */
static int add_missing(struct cached *c, size_t missing)
{
	struct coord_dag *d = c->p->dag;
	__attribute__((cleanup(plan_place_free))) struct plan_place place = { 0 };
	int rc = plan_place(c->p, c->fact->table, &place);
	if (rc == 0)
		rc = plan_partial_stage(c->p, &c->split, &place);
	if (rc < 0)
		return rc;
	struct coord_stage *stage = &d->stages[d->n_stages - 1];
	struct coord_task *by_node = TAKE_PTR(stage->tasks);
	size_t nodes = stage->n_tasks;
	int64_t rows = order_missing(c, &place) / ENTRIES_WANTED,
		least = c->p->in->cache->least_rows;
	stage->n_tasks = 0;
	for (size_t at = 0, n = 0; at < missing; at += n) {
		n = entry_length(c->pieces + at, c->pieces + missing, rows > least ? rows : least);
		add_task(c, stage, by_node, c->pieces + at, n);
		/* For the stage's digest: it is not of the whole table. */
		const struct cache_key *key = &stage->tasks[stage->n_tasks - 1].entry;
		json_array_append_new(stage->reads, json_integer((json_int_t)str_hash(
							    (struct str){ (const char *)key->pieces,
		                                                          n * sizeof(uint64_t) },
							    0)));
	}
	stage->est_bytes = (int64_t)((double)stage->est_bytes * (double)missing / (double)c->n);
	coord_tasks_free(by_node, nodes);
	return 0;
}

int plan_cached(struct planner *p)
{
	__attribute__((cleanup(cached_free))) struct cached c = { .p = p };
	struct coord_dag *d = p->dag;
	d->cached.why = split(&c);
	if (!d->cached.why)
		d->cached.why = list_pieces(&c);
	if (d->cached.why)
		return PLAN_NOT;
	size_t hits = p->in->cache->verify ? 0 : look_up(&c);
	int rc = hits < c.n ? add_missing(&c, c.n - hits) : 0;
	if (rc < 0)
		return rc;
	d->cached.pieces = c.n;
	d->cached.hits = hits;
	d->cost.work_ms =
		HIT_MS + (int64_t)((double)d->cost.work_ms * (double)(c.n - hits) / (double)c.n);
	json_object_update(c.select, c.split.last);
	size_t node =
		hits < c.n ? d->stages[d->n_stages - 1].tasks[0].node : (size_t)plan_final_node(p);
	struct coord_stage *last =
		plan_last_stage(p, json_incref(p->q->node), node, "combines partial aggregates");
	json_array_append(last->reads,
	                  c.split.partial); /* for its digest: what the kept rows are */
	for (size_t i = 0; i < p->q->n_scans; i++)
		plan_scan_reads(last, &p->q->scans[i]);
	if (hits < c.n)
		coord_stage_link(last, d->n_stages - 2, PLAN_PARTIAL, COORD_WHOLE);
	return 0;
}
