/* Time zones: fixed offsets, and the zones of the IANA database, which is built in (tzdata.h).
 *
 * Times are seconds since 1970; a local time is a wall-clock reading, counted as if it were UTC. Thread: any. */
#ifndef ROOST_DATA_ZONE_H
#define ROOST_DATA_ZONE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/str.h"

struct data_zone {                               /* a plain value; zeroed, it is +00:00 */
	const char *name;                        /* as the database spells it; NULL for an offset */
	const struct data_zone_history *history; /* NULL: the offset is fixed */
	int offset;                              /* then seconds east of UTC */
};

/* Accepts a name in any case, StarRocks' CST for Asia/Shanghai, and offsets up to 14 hours: +08:00, -3:30, +0800, GMT+8. */
bool data_zone_find(struct str name, struct data_zone *ret);
/* The canonical spelling, malloc'd. */
char *data_zone_name(const struct data_zone *z);

/* Seconds east of UTC at that instant. */
int data_zone_offset(const struct data_zone *z, int64_t utc);
/* As on StarRocks' BE and in MySQL, a repeated time is its first occurrence, and a skipped time is the instant of the transition. */
int64_t data_zone_to_utc(const struct data_zone *z, int64_t local);
/* Converts a local time in microseconds. False: it overflows. */
bool data_zone_convert(const struct data_zone *from, const struct data_zone *to, int64_t *micros);

#endif
