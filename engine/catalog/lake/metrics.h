/* The bounds and NULL counts of a manifest's files, by column. Each column is compressed on its own, and decoded when a query first needs it.
 *
 * Thread: one adds; after lake_metrics_finish() it is safe. Limits: columns beyond LAKE_METRICS_COLUMNS_MAX have no metrics. */
#ifndef ROOST_ENGINE_LAKE_METRICS_H
#define ROOST_ENGINE_LAKE_METRICS_H

#include "engine/common/formats/avro.h"

enum { LAKE_METRICS_COLUMNS_MAX = 16384 };
enum lake_metric { LAKE_METRIC_NULLS, LAKE_METRIC_LOWER, LAKE_METRIC_UPPER, LAKE_METRICS };

struct lake_bounds {             /* The metrics of one column in one file. */
	struct str lower, upper; /* A bound's p is NULL if the manifest lacks it. */
	int64_t nulls;           /* The NULL count, or -1 if the manifest lacks it. */
};

struct lake_metrics;
struct lake_metrics *lake_metrics_new(void);
void lake_metrics_free(struct lake_metrics *m);

/* Adds the next entry, with its maps by column ID. */
void lake_metrics_add(struct lake_metrics *m, const struct avro_value maps[LAKE_METRICS]);
void lake_metrics_finish(struct lake_metrics *m);

/* Returns the bounds of each entry, which live as long as m, or NULL if no entry has any. */
const struct lake_bounds *lake_metrics_column(struct lake_metrics *m, int64_t id);
/* The size grows with each decoded column. */
size_t lake_metrics_bytes(const struct lake_metrics *m);

#endif
