#include "engine/sql/query/pruning.h"

#include <sys/param.h>

#include "engine/catalog/state/access/policy.h"
#include "engine/common/conf/s3_keys.h"
#include "engine/common/exchange/format.h"
#include "engine/planner/bind/fold.h"
#include "engine/planner/querycache/split.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/sql/plancache/results.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/fileset/deferred.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/query/streaming.h"
#include "engine/sql/result/result.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"
#include "lib/data/sha256.h"

enum {
	LOOKUP_MS = 10000,
	TIMEOUT_SHARE =
		4, /* Lookups get a quarter of query_timeout, so the query can run without them. */
	/* A cached task reads this many rows faster than the query is planned again. */
	FEW_ROWS = 100000,
};

/* == the cache =============================================================================================== */
/* The statement is bound, so its text has the user's policies and time zone. Files identify a snapshot, also in a transaction. */
static char *key_of(void *query, const char *sql, json_t *scans)
{
	const struct sql_query *q = query;
	const struct plan_query *bound = q->attempt.bound;
	if (!q->cx->server->results)
		return NULL;
	_cleanup_buf_ struct buf all = BUF_INIT(SIZE_MAX / 4);
	(void)buf_adds(&all, sql);
	for (const struct plan_scan *s = bound->scans; s && s < bound->scans + bound->n_scans; s++)
		if (json_object_get(scans, s->name))
			(void)buf_addf(&all, "\n%s %lld %lld %lld %llx", s->name,
			               (long long)s->table->id, (long long)s->table->version,
			               (long long)s->table->schema,
			               (unsigned long long)plan_table_rows_id(s->table));
	unsigned char digest[DATA_SHA256_BYTES];
	data_sha256(buf_str(&all), digest);
	autofree char *encoded = data_base64_encode((struct str){ (char *)digest, sizeof(digest) });
	return xasprintf("pruning %s", encoded);
}

static char *recall(void *query, const char *key)
{
	const struct sql_query *q = query;
	_cleanup_(sql_blob_dropp) struct sql_blob *known =
		sql_blob_get(q->cx->server->results, key, sql_query_resolver(query));
	return known ? str_dup(known->bytes) : NULL;
}

static void remember(void *query, const char *key, const char *text)
{
	const struct sql_query *q = query;
	if (strlen(text) <= SQL_RESULT_BYTES)
		sql_blob_put(q->cx->server->results, key, str_of(text), NULL);
}

/* == lookups ================================================================================================= */
struct receiver {
	struct sql_sink sink;
	char *text;
};

static int on_done(struct sql_sink *sink, struct err *err)
{
	(void)sink;
	(void)err;
	return 0;
}

static int on_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                      struct err *err)
{
	(void)columns;
	(void)n;
	return on_done(sink, err);
}

static int on_row(struct sql_sink *sink, const struct sql_cell *cells, size_t n, struct err *err)
{
	struct receiver *r = (struct receiver *)(void *)sink;
	(void)err;
	if (n == 1 && cells->p && !r->text)
		r->text = xstrndup(cells->p, cells->len);
	return 0;
}

/* Runs a lookup in one attempt on one node. It bypasses the queue, since the query that waits for it may hold the last slot. */
static int execute(struct sql_query *q, struct xchg_reader **ret_rows)
{
	const struct sql_query_context *cx = q->cx;
	sql_query_add_volumes(q);
	sql_query_list_nodes(q);
	const struct plan_input in = { .nodes = q->attempt.nodes,
		                       .n_nodes = q->attempt.n_nodes,
		                       .s3_json = conf_s3_latest(cx->server->s3_json),
		                       .spread = str_hash(str_of(cx->query_id), 0),
		                       .settings = sql_query_exchange(q),
		                       .everywhere_rows = cx->server->everywhere_rows };
	if (plan_make(q->attempt.bound, &in, &q->attempt.dag, q->err) < 0 ||
	    q->attempt.dag->needs_cn || sql_query_limits(q, &(struct admit_limits){ 0 }) < 0)
		return -1;
	struct coord_job job = { .query_id = cx->query_id,
		                 .by = deadline_in(cx->query_timeout_ms),
		                 .cache = &cx->cache,
		                 .profile = &q->took,
		                 .usage = &q->usage,
		                 .settings = *sql_query_exchange(q),
		                 .cancelled = q->cancelled,
		                 .arg = q->cancelled_arg };
	sql_query_limit_job(q, &job);
	return sql_query_run_stages(q, job, NULL, ret_rows);
}

static char *run(void *query, struct plan_query *lookup, bool *ret_timed_out)
{
	struct sql_query *of = query;
	const int64_t from = clock_mono_ms(),
		      left = of->cx->query_timeout_ms / TIMEOUT_SHARE - of->lookup_ms;
	if (left <= 0)
		return NULL;
	char id[SQL_QUERY_ID];
	struct err ignored = ERR_INIT;
	struct sql_query_context cx = sql_query_sibling(of->cx, id);
	cx.lookup_depth++;
	cx.query_timeout_ms = MIN(left, LOOKUP_MS);
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx,
		                                         .attempt.bound = lookup,
		                                         .cancelled = of->cancelled,
		                                         .cancelled_arg = of->cancelled_arg,
		                                         .err = &ignored };
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	struct receiver r = { .sink = { .columns = on_columns, .row = on_row, .done = on_done } };
	const int rc = execute(&q, &rows);
	if (rc == 0)
		(void)sql_result_send(rows, (const char *const *)lookup->names, lookup->types, 1,
		                      &r.sink, &ignored);
	of->lookup_ms += clock_mono_ms() - from;
	*ret_timed_out = rc == SQL_ERR(3024) && cx.query_timeout_ms == LOOKUP_MS;
	q.attempt.bound = NULL; /* The caller owns it. */
	return r.text;
}

/* == tables ================================================================================================== */
static bool is_protected(void *query, const struct plan_table *t)
{
	const struct sql_query *q = query;
	if (!q->retry.policies.restricted)
		return false;
	_cleanup_meta_rdunlock_ struct meta *locked = q->cx->server->meta;
	meta_rdlock(locked);
	if (t->lake) {
		_cleanup_json_ json_t *attachments = sql_policies_of_external(locked, t);
		return attachments;
	}
	const struct meta_table *stored = meta_table_by_id(locked, t->id);
	return !stored || meta_table_policies(locked, stored);
}

static struct lake_table *lake_of(void *query, const struct plan_table *t)
{
	const struct sql_query *q = query;
	for (size_t i = 0; i < q->attempt.externals.n; i++)
		if (q->attempt.externals.v[i]->bound == t)
			return q->attempt.externals.v[i]->table;
	return NULL;
}

struct plan_pruner sql_pruner(struct sql_query *q)
{
	static const struct plan_pruner_services services = { key_of, recall,       remember,
		                                              run,    is_protected, lake_of };
	return (struct plan_pruner){ .q = q->attempt.bound,
		                     .parser = q->cx->server->parser,
		                     .services = &services,
		                     .arg = q,
		                     .looks_up = q->attempt.is_planned && !q->cx->lookup_depth &&
		                                 !q->step,
		                     .explains = sql_query_is_profiled(q),
		                     .as_stored = q->cx->overflow & BIND_AS_STORED };
}

bool sql_query_prune(struct sql_query *q)
{
	_cleanup_pruner_ struct plan_pruner p = sql_pruner(q);
	plan_prune_stored(&p);
	if (q->attempt.defers && !sql_deferred_files(q->cx->server->meta, p.q))
		return false;
	q->attempt.defers = false;
	plan_prune_stored_files(&p);
	for (size_t i = 0; p.narrowed && i < p.q->n_tables; i++)
		q->attempt.prunes_each_run |= p.q->tables[i]->rows > FEW_ROWS;
	return true;
}
