/* Times as Java programs write them: DateTimeFormatter patterns, and the Julian calendar of java.util.
 *
 * Times are microseconds since 1970 in UTC. Pattern letters: y u Y M d H h a m s S E X x Z, quoted text and [optional] sections.
 * Thread: plain functions. */
#ifndef ROOST_ENGINE_FORMATS_CALENDAR_H
#define ROOST_ENGINE_FORMATS_CALENDAR_H

#include "lib/base/buf.h"

#define CALENDAR_SECOND INT64_C(1000000)
#define CALENDAR_DAY (86400 * CALENDAR_SECOND)

bool calendar_holds(int64_t time); /* in the years 0 to 9999 */
bool calendar_supports(struct str pattern);
bool calendar_uses(struct str pattern, char letter);
bool calendar_parse(struct str pattern, struct str text, int64_t *ret);
void calendar_print(struct str pattern, int64_t time, struct buf *out);
/* Ends at the month's last day where it is shorter. False: out of range. */
bool calendar_add_months(int64_t time, int64_t months, int64_t *ret);
/* The time with the same year, month and day in the proleptic Gregorian calendar; unchanged from 1582-10-15 on. */
int64_t calendar_from_julian(int64_t time);

#endif
