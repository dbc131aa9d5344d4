/* Shared by the files that implement calendar.h. */
#ifndef ROOST_ENGINE_COMMON_TYPES_CALENDAR_PRIV_H
#define ROOST_ENGINE_COMMON_TYPES_CALENDAR_PRIV_H

#include <stdint.h>

#define SECOND 1000000LL
#define DAY (86400 * SECOND)

static inline int64_t day_of(int64_t moment)
{
	return moment / DAY - (moment % DAY < 0);
}

#endif
