/* How much later than a partition's value its rows can be. Thread: any. */
#ifndef ROOST_ENGINE_SQL_JOBS_PARTITION_PERIOD_H
#define ROOST_ENGINE_SQL_JOBS_PARTITION_PERIOD_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct sql_period { /* zero: the value is the time of its rows */
	int64_t months, seconds;
	bool loose; /* only an upper bound: values need not be the beginnings of such periods */
};

/* The period of a column reference. False: it is not known. */
struct sql_period_columns {
	bool (*find)(const void *arg, const json_t *reference, struct sql_period *ret);
	const void *arg;
};

/* False: the parsed expression is not a known way to round a time down, so its value proves nothing about the age of the rows.
 * columns NULL: all are stored as they were loaded. */
bool sql_period_of(const json_t *expression, const struct sql_period_columns *columns,
                   struct sql_period *ret);
bool sql_period_of_text(const char *expression, const struct sql_period_columns *columns,
                        struct sql_period *ret);
/* Applies date_trunc(). */
bool sql_period_truncate(struct sql_period *p, const char *unit);
/* Of a value that may have either. */
struct sql_period sql_period_longer(struct sql_period a, struct sql_period b);

#endif
