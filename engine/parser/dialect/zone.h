/* Time zones as SET time_zone takes them: offsets, names of the IANA's, and StarRocks' short ones.
 *
 * Thread: any. */
#ifndef ROOST_ENGINE_DIALECT_ZONE_H
#define ROOST_ENGINE_DIALECT_ZONE_H

#include <stdbool.h>

#include "lib/base/err.h"

struct exec;

/* Seconds east of UTC of "UTC" and "+05:30"; false: a zone with a name, whose offset changes. */
bool sql_zone_offset(const char *zone, int *ret);
/* *ret: the zone as it is kept, malloc'd. 1298: there is none of that name; parser (may be NULL) knows the names. */
int sql_zone_parse(struct exec *parser, const char *name, char **ret, struct err *err);

#endif
