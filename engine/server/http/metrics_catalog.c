/* The catalog's part of /metrics, under StarRocks' names: its log, transactions, loads and tablets. */
#include <stdlib.h>

#include "engine/catalog/log/stats.h"
#include "engine/catalog/meta/slowdown.h"
#include "engine/server/http/front_priv.h"
#include "lib/net/prom.h"

static void add_counters(struct buf *out)
{
	static const struct {
		enum meta_stat stat;
		const char *name, *help;
	} all[] = {
		{ META_STAT_WRITES, "starrocks_fe_edit_log_write",
		  "Synced writes to the catalog log" },
		{ META_STAT_SNAPSHOTS_WRITTEN, "starrocks_fe_image_write",
		  "Catalog snapshots written" },
		{ META_STAT_SNAPSHOTS_SENT, "starrocks_fe_image_push",
		  "Catalog snapshot transfers to other FEs" },
		{ META_STAT_TXN_BEGUN, "starrocks_fe_txn_begin", "Transactions begun" },
		{ META_STAT_TXN_REJECTED, "starrocks_fe_txn_reject",
		  "Transactions that could not begin" },
		{ META_STAT_TXN_COMMITTED, "starrocks_fe_txn_success", "Transactions committed" },
		{ META_STAT_TXN_ABORTED, "starrocks_fe_txn_failed", "Transactions aborted" },
		{ META_STAT_TXN_BEGUN, "starrocks_fe_load_add",
		  "Loads begun; each is a transaction" },
		{ META_STAT_TXN_COMMITTED, "starrocks_fe_load_finished", "Loads committed" },
	};
	static const char *const quantiles[] = { "0.75", "0.95", "0.99" };
	static const char latency[] = "starrocks_fe_editlog_write_latency_ms";
	for (size_t i = 0; i < ARRAY_LEN(all); i++)
		prom_single(out, all[i].name, "counter", all[i].help,
		            (double)meta_stat(all[i].stat));
	prom_family(out, latency, "summary", "Latency of the last 256 writes to the catalog log");
	for (size_t i = 0; i < ARRAY_LEN(quantiles); i++)
		prom_series(out, latency, (double)meta_stat_write_ms(strtod(quantiles[i], NULL)),
		            "quantile", quantiles[i], NULL);
}

static int by_id(const void *key, const void *node)
{
	int64_t x = *(const int64_t *)key, y = ((const struct cluster_node *)node)->id;
	return (x > y) - (x < y);
}

/* Raises each BE's score to the number of rowsets in its most fragmented tablet of the table. */
static void score_table(const struct meta_table *t, const struct cluster_node *nodes, size_t n,
                        size_t *scores)
{
	size_t partitions = t->partitions && t->partitions->n ? t->partitions->n : 1;
	for (size_t i = 0; i < t->n_tablets; i++) {
		const struct meta_tablet *tablet = &t->tablets[i];
		size_t score = (tablet->n_rowsets + partitions - 1) / partitions;
		for (size_t r = 0; r < tablet->n_replicas; r++) {
			const struct cluster_node *be =
				bsearch(&tablet->replicas[r], nodes, n, sizeof(*nodes), by_id);
			if (be && score > scores[be - nodes])
				scores[be - nodes] = score;
		}
	}
}

static void add_backend(struct buf *out, const char *name, const struct cluster_node *be,
                        size_t value)
{
	autofree char *address = xasprintf("%s:%d", be->host, be->heartbeat_port);
	prom_series(out, name, (double)value, "backend", address, NULL);
}

static void add_tablets(struct front *f, struct buf *out)
{
	static const char count[] = "starrocks_fe_tablet_num",
			  score[] = "starrocks_fe_tablet_max_compaction_score";
	size_t n = 0, at = 0;
	autofree struct cluster_node *nodes =
		cluster_list_with_tablets(f->config.cluster, 1U << META_BE, &n);
	autofree size_t *scores = xcalloc(n + 1, sizeof(*scores));
	meta_rdlock(f->config.meta);
	for (const struct meta_table *t; (t = meta_next_stored(f->config.meta, &at));)
		if (!t->discarded_ts)
			score_table(t, nodes, n, scores);
	meta_rdunlock(f->config.meta);
	prom_family(out, count, "gauge", "Tablets on each BE");
	for (size_t i = 0; i < n; i++)
		add_backend(out, count, &nodes[i], nodes[i].tablets);
	prom_family(out, score, "gauge",
	            "Rowsets per partition in each BE's most fragmented tablet");
	for (size_t i = 0; i < n; i++)
		add_backend(out, score, &nodes[i], scores[i]);
}

void front_catalog_metrics(struct front *f, struct buf *out)
{
	const struct meta_slowdown_stats slowdown = meta_slowdown_stats();
	prom_single(out, "roost_fe_compaction_slowed_tables", "gauge",
	            "Tables whose loads are delayed because compaction is behind",
	            (double)slowdown.tables);
	prom_single(out, "roost_fe_compaction_slowdown_seconds_total", "counter",
	            "Time by which loads were delayed for compaction",
	            (double)slowdown.waited_ms / 1000);
	add_counters(out);
	add_tablets(f, out);
}
