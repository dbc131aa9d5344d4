/* What the manifest list of an Iceberg table says about its partitions. No manifest is read. Thread: the table's. */
#pragma once

#include "engine/catalog/lake/lake.h"

struct lake_days {
	int64_t first, last; /* The first and the last partition begin on these days since 1970. */
};
/* Finds the range of days of the partitions on a date or time column, or on any such column if `column` is NULL. Returns false if there are
 * none. The range is only a hint, since summaries may be missing or include removed files. */
bool lake_partition_days(const struct lake_table *t, const char *column, struct lake_days *ret);
