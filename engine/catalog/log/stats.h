/* Counters of this process's catalog activity, for /metrics. Thread: safe. */
#ifndef ROOST_ENGINE_CATALOG_LOG_STATS_H
#define ROOST_ENGINE_CATALOG_LOG_STATS_H

#include <stdint.h>

enum meta_stat {
	META_STAT_WRITES,
	META_STAT_SNAPSHOTS_WRITTEN,
	META_STAT_SNAPSHOTS_SENT,
	META_STAT_TXN_BEGUN,
	META_STAT_TXN_REJECTED,
	META_STAT_TXN_COMMITTED,
	META_STAT_TXN_ABORTED,
	META_STATS
};

void meta_stat_add(enum meta_stat which, uint64_t n);
uint64_t meta_stat(enum meta_stat which);
/* Counts a synced write to the log. */
void meta_stat_write(int64_t took_ms);
/* A quantile (0..1) of the latency of the last 256 writes. */
int64_t meta_stat_write_ms(double quantile);

#endif
