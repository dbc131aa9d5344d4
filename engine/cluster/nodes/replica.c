/* Rowsets from replica to replica: to a new one, and to one that has lost some. */
#include <errno.h>

#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/catalog/meta/txn.h"
#include "engine/common/rpc.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { CLONE_TIMEOUT_MS = 30 * 60 * 1000, ASK_MS = 30 * 1000, TRIES = 3, PATIENCE_MS = 100 };

struct seen {                /* a tablet at one moment */
	int64_t id, version; /* of its table */
	int64_t replicas[META_REPLICAS_MAX];
	size_t n_replicas;
	json_t *rowsets;
};

static void seen_clear(struct seen *t)
{
	json_decref(t->rowsets);
}

static bool look(struct meta *m, int64_t id, struct seen *ret)
{
	const struct meta_table *table = NULL;
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	const struct meta_tablet *t = meta_tablet_by_id(m, id, &table);
	if (!t)
		return false;
	*ret = (struct seen){ .id = id,
		              .version = table->version,
		              .n_replicas = t->n_replicas,
		              .rowsets = json_array() };
	memcpy(ret->replicas, t->replicas, sizeof(ret->replicas));
	for (size_t i = 0; i < t->n_rowsets; i++) {
		const struct meta_rowset *r = &t->rowsets[i];
		json_array_append_new(ret->rowsets,
		                      json_pack("{s:s, s:I, s:I, s:o}", "id", r->id, "rows",
		                                (json_int_t)r->rows, "bytes", (json_int_t)r->bytes,
		                                "crc", json_sprintf("%08x", r->crc)));
	}
	return true;
}

/* After 0 the backend has all of it. Each replica is asked for what the ones before could not give; the leaving one last, since it
 * may go at any time. */
static int fill(struct cluster *c, struct http_client *http, const struct seen *t, int64_t node,
                int64_t leaving, struct err *err)
{
	struct cluster_node to, from;
	if (!json_array_size(t->rowsets))
		return 0;
	if (!cluster_node(c, node, &to) || !to.alive)
		return err_set(err, -EHOSTDOWN, "backend %lld is not alive", (long long)node);
	int rc = err_set(err, -ENOENT, "no other replica is alive");
	for (size_t i = 0; rc < 0 && i <= t->n_replicas; i++) {
		int64_t source = i < t->n_replicas ? t->replicas[i] : leaving;
		if (source == node || (source == leaving && i < t->n_replicas) ||
		    !cluster_node(c, source, &from) || !from.alive)
			continue;
		_cleanup_json_ json_t *body =
			json_pack("{s:i, s:I, s:O, s:s}", "v", RPC_VERSION, "tablet",
		                  (json_int_t)t->id, "rowsets", t->rowsets, "from", from.rpc);
		rc = cluster_post(c, http, to.rpc, "/rpc/v1/tablets/clone", body,
		                  deadline_in(CLONE_TIMEOUT_MS), NULL, err);
	}
	return rc;
}

/* 0, META_TXN_BUSY, META_TXN_MOVED, or a failure. The copy comes directly before the switch, each time: it also brings back what
 * garbage collection took from an earlier try. */
static int try_move(struct cluster *c, struct http_client *http, const struct cluster_move *mv,
                    struct err *err)
{
	_cleanup_(seen_clear) struct seen t = { 0 };
	int64_t replicas[META_REPLICAS_MAX + 1];
	size_t n = 0;
	int rc = 0;
	if (!look(c->meta, mv->tablet, &t))
		return META_TXN_MOVED;
	for (size_t i = 0; i < t.n_replicas; i++)
		if (t.replicas[i] != mv->from || mv->to)
			replicas[n++] = t.replicas[i] == mv->from ? mv->to : t.replicas[i];
	if (!mv->from)
		replicas[n++] = mv->to;
	/* One that goes without a successor may be the only whole one. */
	for (size_t i = 0; rc == 0 && i < n; i++)
		if (!mv->to || replicas[i] == mv->to)
			rc = fill(c, http, &t, replicas[i], mv->from, err);
	return rc < 0 ? rc : meta_txn_set_replicas(c->meta, t.id, replicas, n, t.version, err);
}

bool cluster_move(struct cluster *c, struct http_client *http, const struct cluster_move *mv)
{
	struct err err = ERR_INIT;
	int rc = META_TXN_MOVED;
	for (int i = 0; rc > 0 && i < TRIES && !atomic_load(&c->stopping); i++) {
		if (rc == META_TXN_BUSY)
			clock_sleep_ms(PATIENCE_MS);
		rc = try_move(c, http, mv, &err);
	}
	if (rc == 0)
		log_info("tablet=%lld moved from backend=%lld to backend=%lld reason=%s",
		         (long long)mv->tablet, (long long)mv->from, (long long)mv->to, mv->why);
	else if (rc < 0)
		log_warn("tablet=%lld move to backend=%lld failed: %s", (long long)mv->tablet,
		         (long long)mv->to, err.msg);
	return rc == 0;
}

static bool mend_tablet(struct cluster *c, struct http_client *http, int64_t id, int64_t node)
{
	_cleanup_(seen_clear) struct seen t = { 0 };
	struct err err = ERR_INIT;
	if (look(c->meta, id, &t) && fill(c, http, &t, node, 0, &err) < 0) {
		log_error("tablet=%lld backend=%lld lacks rowsets or has them damaged: %s",
		          (long long)id, (long long)node, err.msg);
		return false;
	}
	log_info("tablet=%lld backend=%lld is repaired", (long long)id, (long long)node);
	return true;
}

bool cluster_mend(struct cluster *c, struct http_client *http, const struct cluster_node *node)
{
	_cleanup_json_ json_t *body = cluster_wanted_on(c->meta, node->id), *answer = NULL;
	struct err err = ERR_INIT;
	if (json_array_size(json_object_get(body, "tablets")) &&
	    cluster_post(c, http, node->rpc, "/rpc/v1/tablets/lacking", body, deadline_in(ASK_MS),
	                 &answer, &err) < 0) {
		log_debug("backend=%lld %s", (long long)node->id, err.msg);
		return false;
	}
	_cleanup_json_ json_t *bad = json_array();
	DATA_EACH(id, json_object_get(answer, "tablets"))
		if (!atomic_load(&c->stopping) &&
		    !mend_tablet(c, http, json_integer_value(id), node->id))
			json_array_append_new(bad,
			                      json_pack("{s:I}", "id", json_integer_value(id)));
	pthread_mutex_lock(&c->lock);
	struct cluster_live *l = cluster_find(c, node->id);
	if (l) {
		json_decref(l->bad);
		l->bad = json_deep_copy(bad);
	}
	pthread_mutex_unlock(&c->lock);
	return json_array_size(bad) == 0;
}

bool cluster_replica_is_bad(struct cluster *c, int64_t node, int64_t tablet)
{
	pthread_mutex_lock(&c->lock);
	const struct cluster_live *l = cluster_find(c, node);
	bool bad = l && data_find_int(l->bad, "id", tablet);
	pthread_mutex_unlock(&c->lock);
	return bad;
}
