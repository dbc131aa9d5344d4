/* Time zones in settings, with MySQL's error 1298 for an unknown one. lib/data/zone.h lists the spellings.
 *
 * Thread: any. */
#ifndef ROOST_ENGINE_DIALECT_ZONE_H
#define ROOST_ENGINE_DIALECT_ZONE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/err.h"

/* *ret: the canonical name, malloc'd. The other functions take such a name, or "" for UTC. */
int sql_zone_parse(const char *name, char **ret, struct err *err);
/* Seconds east of UTC of "UTC" and "+05:30". False: the offset depends on the time. */
bool sql_zone_offset(const char *zone, int *ret);
/* Seconds east of UTC at that second since 1970. */
int sql_zone_offset_at(const char *zone, int64_t at, int *ret, struct err *err);

#endif
