/* The period of a partition column, traced through generated columns, views and materialized views to columns that were loaded.
 *
 * Thread: under the catalog's read lock. Limits: beyond 64 levels or 1,000 relations, a period is not known. */
#ifndef ROOST_ENGINE_SQL_JOBS_PARTITION_LINEAGE_H
#define ROOST_ENGINE_SQL_JOBS_PARTITION_LINEAGE_H

#include "engine/catalog/state/meta.h"
#include "engine/sql/jobs/partition_period.h"

struct sql_lineage {
	struct sql_period period;
	bool known;
	bool derived; /* the element's column is not the time of its rows, so its recorded bounds prove nothing */
};

/* element: a column or expression of t's PARTITION BY (catalog/state/command.h). m may be NULL unless t is a materialized view. */
struct sql_lineage sql_partition_lineage(struct meta *m, const struct meta_table *t,
                                         const json_t *element);

#endif
