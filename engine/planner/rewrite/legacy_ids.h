/* The ids that releases before 0.4.1 stored in refresh states for Iceberg files with shared delete files. Such an id covers the
 * description of each of those, so its cost grows with the pairs of data and delete files. Thread: one owner. */
#ifndef ROOST_ENGINE_PLANNER_REWRITE_LEGACY_IDS_H
#define ROOST_ENGINE_PLANNER_REWRITE_LEGACY_IDS_H

#include "engine/planner/query/query.h"

struct rewrite_legacy {
	const struct plan_table *table; /* bound with BIND_AS_STORED */
	json_t *lists;                  /* by name: exec_deletes_with_fields() */
	size_t pairs;
};
void rewrite_legacy_clear(struct rewrite_legacy *l);

/* plan_table_rows_id() of n objects; for one, that is the id of its scan range. 0: those releases refused so many pairs. */
uint64_t rewrite_legacy_id(struct rewrite_legacy *l, size_t first, size_t n);

#endif
