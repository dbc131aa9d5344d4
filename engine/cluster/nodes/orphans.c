/* Frees the labels of transactions whose coordinator is gone, so that clients can retry at once. */
#include "engine/catalog/meta/txn.h"
#include "engine/cluster/nodes/cluster_priv.h"
#include "lib/data/json.h"

enum { WORKER_LOST_MS = 30 * 1000 };

static bool worker_is_gone(struct cluster *c, const json_t *txn)
{
	int64_t started = data_get_int(txn, "started", 0);
	bool gone = false;
	pthread_mutex_lock(&c->lock);
	for (size_t i = 0; started && i < c->live.n; i++) {
		const struct cluster_live *l = c->live.v[i];
		if (!*l->node.rpc || !data_is(txn, "worker", l->node.rpc))
			continue;
		bool lost = !l->node.alive &&
		            (!l->good_ms || clock_mono_ms() - l->good_ms > WORKER_LOST_MS);
		gone = l->node.start_ts > started || (l->node.start_ts == started && lost);
	}
	pthread_mutex_unlock(&c->lock);
	return gone;
}

void cluster_abort_orphans(struct cluster *c)
{
	struct err err = ERR_INIT;
	meta_txn_sweep(c->meta);
	_cleanup_json_ json_t *open = meta_txn_list(c->meta);
	DATA_EACH(txn, open)
		if (!json_object_get(txn, "prepared") && worker_is_gone(c, txn) &&
		    meta_txn_abandon(c->meta, data_get_int(txn, "txn", 0), "its worker stopped",
		                     &err) < 0)
			return;
}
