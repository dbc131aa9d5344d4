/* Rowsets from replica to replica: to a new one, and to one that has lost some. */
#include <errno.h>

#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/catalog/meta/replicas.h"
#include "engine/common/rpc.h"
#include "engine/catalog/meta/readers.h"
#include "engine/cluster/nodes/link.h"
#include "engine/common/sqlerr.h"
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

enum { CLONE_TIMEOUT_MS = 30 * 60 * 1000, ASK_MS = 30 * 1000, RPC_MAX = META_NAME_MAX + 16 };

struct seen { /* a tablet at one moment */
	int64_t table;
	struct meta_tablet tablet; /* without its rowsets */
	json_t *rowsets;
	struct meta_reader reader;
};

static void seen_clear(struct seen *t)
{
	json_decref(t->rowsets);
	meta_reader_end(&t->reader);
}

static bool look(struct meta *m, int64_t id, struct seen *ret)
{
	const struct meta_table *table = NULL;
	meta_reader_begin(m, &ret->reader);
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	const struct meta_tablet *t = meta_tablet_by_id(m, id, &table);
	if (!t)
		return false;
	meta_reader_narrow(&ret->reader, &table->id, 1);
	ret->table = table->id;
	ret->tablet = *t;
	ret->rowsets = json_array();
	ret->tablet.rowsets = NULL;
	_cleanup_json_ json_t *invisible = meta_invisible_files(m, table->id, "rowsets");
	DATA_EACH(rowset, invisible)
		if (data_get_int(rowset, "tablet", 0) == id)
			json_array_append(ret->rowsets, rowset);
	for (size_t i = 0; i < t->n_rowsets; i++) {
		const struct meta_rowset *r = &t->rowsets[i];
		json_array_append_new(ret->rowsets,
		                      json_pack("{s:s, s:I, s:I, s:o}", "id", r->id, "rows",
		                                (json_int_t)r->rows, "bytes", (json_int_t)r->bytes,
		                                "crc", json_sprintf("%08x", r->crc)));
	}
	return true;
}

/* After 0 the backend has all of it; it copies only what it lacks. Each replica is asked for what the ones before could not give. */
static int fill(struct cluster *c, struct http_client *http, const struct seen *t, int64_t node,
                struct err *err)
{
	char to[RPC_MAX], from[RPC_MAX];
	size_t n = t->tablet.n_replicas, asked = 0;
	if (!json_array_size(t->rowsets))
		return 0;
	if (!cluster_resolve(c, node, to, sizeof(to)))
		return err_set(err, -EHOSTDOWN, "backend %lld is not alive", (long long)node);
	/* Without a live source the backend itself is named, which succeeds if it lacks nothing. */
	for (size_t i = 0; i < n || (i == n && !asked); i++) {
		int64_t source = i < n ? t->tablet.replicas[i] : node;
		if ((i < n && source == node) || !cluster_resolve(c, source, from, sizeof(from)))
			continue;
		_cleanup_json_ json_t *body =
			json_pack("{s:i, s:I, s:O, s:s}", "v", RPC_VERSION, "tablet",
		                  (json_int_t)t->tablet.id, "rowsets", t->rowsets, "from", from);
		if (cluster_post(c, http, to, "/rpc/v1/tablets/clone", body,
		                 deadline_in(CLONE_TIMEOUT_MS), NULL, err) == 0)
			return 0;
		asked += i < n;
	}
	return asked ? err->code
	             : err_set(err, -ENOENT,
	                       "rowsets are missing or damaged, and no other replica is alive");
}

int cluster_link_rowsets(struct cluster *c, int64_t tablet, int64_t source, json_t *rowsets,
                         struct err *err)
{
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	const struct meta_table *table = NULL;
	meta_rdlock(c->meta);
	const struct meta_tablet *from = meta_tablet_by_id(c->meta, source, &table);
	const struct meta_tablet *to = from ? meta_tablet_by_id(c->meta, tablet, &table) : NULL;
	const struct meta_tablet target = to ? *to : (struct meta_tablet){ 0 };
	struct seen t = { .tablet = from ? *from : target, .rowsets = rowsets };
	size_t quorum = to ? meta_write_quorum(table, to) : 1, stored = 0;
	meta_rdunlock(c->meta);
	if (http_client_new(http_node_tls(), &http, err) < 0)
		return err->code;
	t.tablet.id = tablet;
	DATA_EACH(rowset, rowsets)
		json_object_set_new(rowset, "source_tablet", json_integer(source));
	struct err why = { .msg = "it was dropped" };
	for (size_t i = 0; i < target.n_replicas; i++)
		stored += fill(c, http, &t, target.replicas[i], &why) == 0;
	return stored >= quorum
	               ? 0
	               : err_set(err, SQL_ERR(1213), "Could not add rowsets to tablet %lld: %.300s",
	                         (long long)tablet, why.msg);
}

static int catch_up(struct cluster *c, struct http_client *http, int64_t tablet, int64_t node,
                    struct err *err)
{
	_cleanup_(seen_clear) struct seen t = { 0 };
	int64_t mark = meta_lag_mark(c->meta, node, tablet);
	int rc = look(c->meta, tablet, &t) && meta_is_replica(&t.tablet, node)
	                 ? fill(c, http, &t, node, err)
	                 : 0;
	if (rc == 0)
		meta_lag_clear(c->meta, node, tablet, mark);
	return rc;
}

/* The replica that leaves may be the only complete one. */
static int remove_source(struct cluster *c, struct http_client *http, const struct cluster_job *job,
                         struct err *err)
{
	const struct cluster_move *mv = &job->move;
	_cleanup_(seen_clear) struct seen t = { 0 };
	int64_t stay[META_REPLICAS_MAX] = { 0 };
	size_t n = 0;
	if (!look(c->meta, mv->tablet, &t))
		return 0;
	for (size_t i = 0; i < t.tablet.n_replicas; i++) {
		int64_t node = t.tablet.replicas[i];
		if (mv->to ? node == mv->to : node != mv->from && cluster_resolve(c, node, NULL, 0))
			stay[n++] = node;
	}
	int rc = n ? 0 : err_set(err, -EHOSTDOWN, "no other replica is alive");
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = catch_up(c, http, mv->tablet, stay[i], err);
	if (rc == 0)
		rc = meta_replica_remove(c->meta, job->term, mv->tablet, mv->from, stay, n, err);
	if (rc != META_REPLICA_LAGS)
		return rc;
	(void)err_set(err, -EAGAIN, "waiting for a replica to catch up");
	return CLUSTER_JOB_WAITS;
}

/* Copy, add the target so that new writes reach it, wait for the older writes, copy those, remove the source. */
static int move(struct cluster *c, struct http_client *http, struct cluster_job *job,
                struct err *err)
{
	const struct cluster_move *mv = &job->move;
	_cleanup_(seen_clear) struct seen t = { 0 };
	if (!look(c->meta, mv->tablet, &t))
		return 0;
	if (!job->barrier) {
		if (mv->to && (fill(c, http, &t, mv->to, err) < 0 ||
		               meta_replica_add(c->meta, job->term, mv->tablet, mv->to, err) < 0))
			return err->code;
		job->barrier = meta_barrier(c->meta);
	}
	int64_t txn = mv->from ? meta_barrier_blocker(c->meta, job->barrier, t.table) : 0;
	if (txn) {
		(void)err_set(err, -EAGAIN, "waiting for transaction %lld", (long long)txn);
		return CLUSTER_JOB_WAITS;
	}
	int rc = mv->from ? remove_source(c, http, job, err)
	                  : catch_up(c, http, mv->tablet, mv->to, err);
	if (rc == 0)
		log_info("tablet=%lld moved from backend=%lld to backend=%lld reason=%s",
		         (long long)mv->tablet, (long long)mv->from, (long long)mv->to, mv->why);
	return rc;
}

bool cluster_is_checked(const struct cluster_live *l, uint64_t term)
{
	return l && l->node.alive && l->checked.term == term &&
	       l->checked.start_ts == l->node.start_ts && l->checked.damaged == l->node.damaged;
}

void cluster_set_checked(struct cluster_live *l, const struct cluster_node *before, uint64_t term)
{
	l->checked.term = term;
	l->checked.start_ts = before->start_ts;
	l->checked.damaged = before->damaged;
	l->checked.at_ms = clock_mono_ms();
}

static int check(struct cluster *c, struct http_client *http, const struct cluster_job *job,
                 struct err *err)
{
	struct cluster_node node;
	if (!cluster_node(c, job->move.to, &node))
		return 0;
	_cleanup_json_ json_t *body = cluster_wanted_on(c->meta, node.id), *answer = NULL;
	if (json_array_size(json_object_get(body, "tablets")) &&
	    cluster_post(c, http, node.rpc, "/rpc/v1/tablets/lacking", body, deadline_in(ASK_MS),
	                 &answer, err) < 0)
		return err->code;
	DATA_EACH(id, json_object_get(answer, "tablets"))
		meta_lag_set(c->meta, node.id, json_integer_value(id));
	size_t lacking = json_array_size(json_object_get(answer, "tablets"));
	if (lacking)
		log_info("backend=%lld incomplete_tablets=%zu are being repaired",
		         (long long)node.id, lacking);
	pthread_mutex_lock(&c->lock);
	struct cluster_live *l = cluster_find(c, node.id);
	if (l)
		cluster_set_checked(l, &node, job->term);
	pthread_mutex_unlock(&c->lock);
	return 0;
}

int cluster_job_run(struct cluster *c, struct http_client *http, struct cluster_job *job,
                    struct err *err)
{
	if (job->kind == CLUSTER_CHECK)
		return check(c, http, job, err);
	if (job->kind == CLUSTER_CATCH_UP)
		return catch_up(c, http, job->move.tablet, job->move.to, err);
	return move(c, http, job, err);
}
