/* Inside engine/cluster/stats: how a table's statistics come from its workers.
 *
 * Thread: the room's own. */
#ifndef ROOST_ENGINE_STATS_STATS_PRIV_H
#define ROOST_ENGINE_STATS_STATS_PRIV_H

#include "engine/cluster/stats/stats.h"
#include "engine/common/colstats/colstats.h"
#include "lib/net/http_client.h"

enum { STATS_FETCH_MS = 120 * 1000 };

struct stats_fetch {
	struct meta *meta;
	struct cluster *cluster;
	const char *dir, *s3_json;
	bool (*should_stop)(void *arg);
	void *arg;
};

/* The statistics of the table's present version; -ENOENT: there is no such table. *ret_files: all that it has. */
int stats_fetch(const struct stats_fetch *f, int64_t table, struct stats_table **ret,
                size_t *ret_files, struct err *err);
int stats_fetch_external(const struct stats_fetch *f, int64_t id, const struct stats_source *source,
                         struct stats_table **ret, struct err *err);
void stats_table_free(struct stats_table *t); /* its sample as well */
DEFINE_CLEANUP(struct stats_table, stats_table_free)

#endif
