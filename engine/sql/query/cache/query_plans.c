/* Finds and stores the plans that are cached by their whole query text (plancache/plans.h). */
#include <stdlib.h>
#include <string.h>

#include "engine/common/rowset/list.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/cache/query_cached.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/result/result.h"
#include "engine/common/conf/s3_keys.h"
#include "engine/common/exec/delete_lists.h"
#include "lib/base/str.h"

/* The variants of a plan choose differently among equally good nodes, so that identical queries do not all run on one node. A variant is created
 * when the earlier ones are in use. */
enum { VARIANTS = 4, MERGES_PER_VARIANT = 16 };

struct sql_plan *sql_query_entry(const struct sql_query *q,
                                 const struct sql_dependencies *dependencies)
{
	struct sql_plan *p = sql_entry_new(&sql_plan_entry, dependencies);
	p->s3_json = q->attempt.s3_json;
	p->policies = q->retry.policies;
	p->advice = sql_query_advice(q);
	p->repeatable = sql_query_is_repeatable(q);
	p->n_names = q->attempt.bound->n_names;
	p->types = sql_result_types(q->attempt.types, p->n_names);
	p->names = xcalloc(p->n_names + 1, sizeof(*p->names));
	for (size_t i = 0; i < p->n_names; i++)
		p->names[i] = xstrdup(q->attempt.bound->names[i]);
	return p;
}

/* Returns NULL if the query's plan cannot be cached. */
static char *key_of(struct sql_query *q)
{
	const struct sql_query_context *cx = q->cx;
	if (!cx->server->plans || !q->sink || !cx->dependencies || cx->cache.verify || q->output ||
	    q->shape || q->retry.barriers || q->text.len > SQL_PLANS_TEXT ||
	    strlen(buf_cstr(&q->text)) != q->text.len)
		return NULL;
	const struct coord_settings *t = sql_query_exchange(q);
	if (t->goal != COORD_FAST) /* Other goals choose a plan from the statement's history. */
		return NULL;
	autofree char *kind =
		xasprintf("tasks %lld %d %d %d %g %g %g %g %u %zu %s", (long long)t->split_bytes,
	                  sql_query_is_profiled(q), (int)t->medium, t->double_write, t->prices.get,
	                  t->prices.put, t->prices.byte, t->prices.node_ms, q->variant,
	                  strlen(cx->warehouse), cx->warehouse);
	return sql_cache_key(cx, kind, buf_cstr(&q->text));
}

static bool same_nodes(const struct sql_query *q, const struct coord_dag *d)
{
	if (q->attempt.n_nodes != d->n_nodes)
		return false;
	for (size_t i = 0; i < q->attempt.n_nodes; i++)
		if (q->attempt.nodes[i].id != d->nodes[i].id ||
		    q->attempt.nodes[i].role != d->nodes[i].role ||
		    q->attempt.nodes[i].spot != d->nodes[i].spot ||
		    strcmp(q->attempt.nodes[i].rpc, d->nodes[i].rpc) != 0)
			return false;
	return true;
}

static struct sql_plan *get(struct sql_query *q, unsigned variant)
{
	q->variant = variant;
	autofree char *key = key_of(q);
	return key ? sql_store_get(q->cx->server->plans, key, &sql_plan_entry,
	                           sql_query_resolver(q))
	           : NULL;
}

static struct sql_plan *choose(struct sql_query *q)
{
	for (unsigned i = 0; i < VARIANTS; i++) {
		struct sql_plan *p = get(q, i);
		if (!p || p->entry.users - 1 /* the cache's own */ <=
		                  (p->dag->cached.ranges ? MERGES_PER_VARIANT : 1))
			return p;
		sql_plan_drop(p);
	}
	return get(q, (unsigned)(str_hash(str_of(q->cx->query_id), 0) % VARIANTS));
}

bool sql_query_from_plans(struct sql_query *q)
{
	const int64_t ddl_index = meta_ddl_index(q->cx->server->meta);
	struct sql_plan *p = choose(q);
	if (!p)
		return false;
	q->scan_width = p->scan_width;
	q->affinity = p->affinity;
	sql_query_list_nodes(q);
	if (p->s3_json != conf_s3_latest(q->cx->server->s3_json) || !same_nodes(q, p->dag) ||
	    (sql_query_planned_as_fast(p->dag) && !sql_query_is_fast(q))) {
		sql_plan_drop(p);
		return false;
	}
	coord_dag_free(q->attempt.dag);
	q->attempt.dag = coord_dag_use(p->dag);
	sql_plan_drop(q->attempt.planned);
	q->attempt.planned = p;
	q->retry.policies = p->policies;
	sql_query_report(q, p->advice);
	q->attempt.ddl_index = ddl_index;
	q->attempt.s3_json = p->s3_json;
	return true;
}

static size_t count_files(const struct coord_dag *d)
{
	enum { OBJECT_TEXT = 128 }; /* The approximate length of an object's entry. */
	size_t n = 0, k;
	const json_t *input, *tablet;
	for (size_t s = 0; s < d->n_stages; s++)
		for (size_t i = 0; i < d->stages[s].n_tasks; i++) {
			json_array_foreach(d->stages[s].tasks[i].inputs, k, input)
			{
				size_t at;
				n += json_string_length(json_object_get(input, "objects")) /
				     OBJECT_TEXT;
				n += exec_deletes_count(json_object_get(input, EXEC_DELETE_LISTS));
				json_array_foreach(json_object_get(input, "tablets"), at, tablet)
					n += rowset_count(json_object_get(tablet, "rowsets"));
			}
		}
	return n;
}

/* A plan that computes cache entries is stale once it has run. One that only merges them carries their rows. */
static bool outlasts_its_run(const struct sql_query *q)
{
	enum { ROWS_TEXT_MAX = 256 * 1024 };
	const struct coord_dag *d = q->attempt.dag;
	return !d->cached.ranges ||
	       (q->cx->cache.adaptive && d->cached.hits == d->cached.ranges &&
	        json_string_length(data_get(d->cached.input, "parts.0.data")) <= ROWS_TEXT_MAX);
}

/* Returns whether scans were split by estimated work. The next run may be short enough for one task on each node. */
static bool is_split_by_work(const struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	bool splits = false;
	for (size_t s = 0; s < d->n_stages; s++)
		splits |= d->stages[s].splits;
	return splits && !q->settings.split_bytes;
}

void sql_query_keep_plan(struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	bool small = d->n_stages < 2 && !d->cached.ranges &&
	             q->generic_state != SQL_GENERIC_REFUSED &&
	             !q->attempt.views.used; /* Such a query can use a generic plan. */
	if (q->warned || q->single_node || d->guessed || !d->n_stages || small ||
	    q->batch.partial || !outlasts_its_run(q) || is_split_by_work(q) ||
	    count_files(d) > SQL_PLANS_FILES)
		return;
	autofree char *key = key_of(q);
	const int64_t placement = meta_part_changed(q->cx->server->meta, META_PART_PLACEMENT);
	if (!key || q->cx->dependencies->unknown || placement > q->attempt.ddl_index)
		return;
	/* Most texts of a generic plan come only once, and their tasks would displace it. */
	if (q->generic && !d->cached.ranges &&
	    !sql_store_recurs(q->cx->server->plans, key, q->cx->dependencies))
		return;
	/* The tree needs a hundred times the memory of its text. */
	if (d->n_stages == 1 && d->stages[0].sql && !d->users)
		json_decref(TAKE_PTR(d->stages[0].ast));
	struct sql_plan *p = sql_query_entry(q, q->cx->dependencies);
	sql_depend_on_rows(&p->entry.dependencies, d->versions, d->n_versions);
	sql_dependencies_add(&p->entry.dependencies,
	                     (struct sql_dependency){ SQL_ON_PART, .id = META_PART_PLACEMENT,
	                                              .answer = sql_answer_number(placement) });
	p->dag = coord_dag_use(q->attempt.dag);
	p->scan_width = q->scan_width;
	p->affinity = q->affinity;
	sql_plans_put(q->cx->server->plans, key, p);
}

/* Only statements that have used the query cache wait for an identical one. */
enum { CACHED_DIGESTS = 1024 };
static _Atomic uint64_t cached_digests[CACHED_DIGESTS];

void sql_query_release_text(struct sql_query *q)
{
	if (q->text_claim.n)
		cache_release(q->cx->server->cache, &q->text_claim);
	q->text_claim.n = 0;
}

/* Claims the query's text, or waits for the query that has claimed it. Returns 1 after a wait. */
static int claim_text(struct sql_query *q)
{
	enum { WAIT_MS = 100 };
	struct cache *cache = q->cx->server->cache;
	const bool expected = q->cx->cached && cache && !q->analyzes &&
	                      cached_digests[q->statement % CACHED_DIGESTS] == q->statement;
	autofree char *key = expected ? key_of(q) : NULL;
	if (!key)
		return 0;
	struct cache_key claim = { .ranges = &q->statement, .n = 1 };
	cache_digest(cache, key, claim.digest);
	if (cache_claim(cache, &claim) == CACHE_MINE) {
		q->text_claim = claim;
		return 0;
	}
	const bool left = sql_query_leave_planning(q);
	(void)cache_wait(cache, &claim, WAIT_MS);
	return left && sql_query_enter_planning(q) < 0 ? q->err->code : 1;
}

int sql_query_plan_shared(struct sql_query *q)
{
	enum { WAITS = 2 }; /* One query computes the entries, and the next plans their merging. */
	int rc = 1;
	sql_query_release_text(q);
	for (int waits = 0; rc > 0 && waits < WAITS; waits++) {
		rc = claim_text(q);
		if (rc >= 0 && sql_query_from_plans(q)) {
			sql_query_release_text(q);
			return 0;
		}
	}
	if (rc >= 0)
		rc = sql_query_plan(q, SQL_STEP_SNAPSHOT);
	const struct coord_dag *d = rc == 0 && !q->attempt.planned ? q->attempt.dag : NULL;
	if (d && d->cached.ranges) {
		cached_digests[q->statement % CACHED_DIGESTS] = q->statement;
		if (q->text_claim.n)
			sql_query_keep_plan(q);
	}
	/* While this query computes entries, the others could only make the same plan and discard it. */
	if (!d || d->cached.hits == d->cached.ranges)
		sql_query_release_text(q);
	return rc;
}
