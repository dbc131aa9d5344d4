/* A table partitioned by date_trunc() stores each partition as the first value of its unit. */
#ifndef ROOST_ENGINE_CATALOG_STATE_PARTITION_UNIT_H
#define ROOST_ENGINE_CATALOG_STATE_PARTITION_UNIT_H

#include "engine/catalog/state/meta.h"

/* Under the read lock. Turns {from, to} into that form if it spans exactly one unit; otherwise returns false. */
bool meta_range_to_unit(const struct meta_table *t, json_t *values);

#endif
