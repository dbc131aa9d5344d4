/* The IANA time zone database, which is built in, so that all nodes agree and the executor's sandbox needs no files.
 *
 * tzdata.zi is the file of that name in a release of the database, unchanged; replace it to update the zones. zic(8) describes
 * its format. A zone is compiled at its first use. Thread: any. Results live as long as the process. */
#ifndef ROOST_DATA_TZDATA_H
#define ROOST_DATA_TZDATA_H

#include <stdint.h>

#include "lib/data/zone.h"

/* From 2100 on the rules are annual, so they repeat with the Gregorian calendar. A history covers one such cycle. */
#define DATA_ZONE_CYCLE_START 4102444800LL
#define DATA_ZONE_CYCLE (146097 * 86400LL)

struct data_zone_period {
	int64_t until; /* in UTC, exclusive */
	int offset;
};

struct data_zone_history {
	const struct data_zone_period *periods; /* in order; the last one does not end */
	size_t n;
};

/* name: in any case. */
bool data_tzdata_find(struct str name, struct data_zone *ret);

#endif
