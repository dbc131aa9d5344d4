/* Metrics of replicas, transactions and catalog copies. Only the leader knows them; a follower reports zeros. */
#include "engine/catalog/meta/txn.h"
#include "engine/catalog/meta/upgrade.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/cluster/backup/backup.h"
#include "engine/cluster/nodes/health.h"
#include "engine/server/http/front_priv.h"
#include "lib/data/json.h"
#include "lib/net/prom.h"

static void gauge(struct buf *out, const char *name, const char *help, int64_t value)
{
	prom_single(out, name, "gauge", help, (double)value);
}

static void add_level(struct meta *m, struct buf *out)
{
	gauge(out, "roost_fe_feature_level", "The cluster's feature level", meta_level(m));
	gauge(out, "roost_fe_feature_level_supported", "The highest feature level of this release",
	      FEATURE_LEVEL_SUPPORTED);
	gauge(out, "roost_fe_feature_level_held",
	      "1 while a hold keeps the feature level below the supported one",
	      meta_upgrade_is_held(m));
}

static void add_members(struct front *f, bool leads, struct buf *out)
{
	autofree struct meta_frontend *fes = xcalloc(META_FRONTENDS_MAX, sizeof(*fes));
	size_t n = 0, n_fes = leads ? meta_frontends(f->config.meta, fes) : 0;
	autofree struct cluster_node *workers =
		cluster_list(f->config.cluster, 1U << META_BE | 1U << META_CN, &n);
	int64_t lost = 0, cut_off = 0;
	for (size_t i = 0; i < n_fes; i++)
		lost += fes[i].id && !fes[i].alive;
	for (size_t i = 0; leads && i < n; i++)
		cut_off += workers[i].misses[0] != '\0';
	gauge(out, "roost_fe_frontends_lost", "FEs that do not answer the leader", lost);
	gauge(out, "roost_fe_workers_cut_off",
	      "Live workers that cannot reach other workers or object storage", cut_off);
}

void front_availability_metrics(struct front *f, struct buf *out)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *health = NULL;
	bool leads = cluster_health_here(f->config.cluster, &health, &err) == 0;
	add_level(f->config.meta, out);
	add_members(f, leads, out);
	gauge(out, "roost_fe_tablets_under_replicated",
	      "Tablets with fewer live, complete replicas than replication_num",
	      data_get_int(health, "total.unhealthy", 0));
	gauge(out, "roost_fe_tablets_unwritable",
	      "Tablets with fewer live replicas than their write quorum",
	      data_get_int(health, "total.unwritable", 0));
	gauge(out, "roost_fe_tablets_cloning", "Tablets that are being moved or repaired",
	      data_get_int(health, "total.cloning", 0));
	gauge(out, "starrocks_fe_scheduled_tablet_num", "Alias of roost_fe_tablets_cloning",
	      data_get_int(health, "total.cloning", 0));

	_cleanup_json_ json_t *open = leads ? meta_txn_list(f->config.meta) : NULL;
	int64_t now = clock_real_ms(), oldest = now;
	DATA_EACH(t, open)
		if (data_get_int(t, "ts", now) < oldest)
			oldest = data_get_int(t, "ts", now);
	gauge(out, "roost_fe_transactions_open", "Running and prepared transactions",
	      (int64_t)json_array_size(open));
	gauge(out, "roost_fe_transaction_oldest_seconds",
	      "Age of the oldest running or prepared transaction", (now - oldest) / 1000);

	_cleanup_json_ json_t *owner = leads ? meta_storage_owner(f->config.meta) : NULL;
	struct backup_status s = leads && f->config.backup ? backup_status(f->config.backup)
	                                                   : (struct backup_status){ 0 };
	gauge(out, "roost_fe_catalog_copy_age_seconds",
	      "Time since the catalog's copy in object storage was last current; 0 without copies",
	      s.copy_age_ms / 1000);
	gauge(out, "roost_fe_storage_in_doubt",
	      "1 while nothing is deleted in object storage because its ownership could not be "
	      "checked",
	      s.in_doubt);
	gauge(out, "roost_fe_storage_fork_time_seconds",
	      "When this cluster found that it is a clone or a restored copy, since 1970; else 0",
	      data_get_int(owner, "forked_ts", 0) / 1000);
}
