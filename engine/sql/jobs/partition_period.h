/* How much later than a partition's value its rows can be. Thread: any. */
#ifndef ROOST_ENGINE_SQL_JOBS_PARTITION_PERIOD_H
#define ROOST_ENGINE_SQL_JOBS_PARTITION_PERIOD_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct sql_period { /* zero: the value is the time of its rows */
	int64_t months, seconds;
};

/* element: a column or expression of PARTITION BY (catalog/state/command.h). False: it is not a known way to round a time down,
 * so its value proves nothing about the age of the rows. */
bool sql_partition_period(const json_t *element, struct sql_period *ret);

#endif
