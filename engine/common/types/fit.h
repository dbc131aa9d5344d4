/* Parses loaded text into numbers and timestamps, and reports any loss. Exact types never pass through a double. Thread-safe. */
#ifndef ROOST_ENGINE_TYPES_FIT_H
#define ROOST_ENGINE_TYPES_FIT_H

#include "lib/base/str.h"

enum types_fit { TYPES_EXACT, TYPES_TRUNCATED, TYPES_INVALID }; /* in order of severity */

/* The number times 10^scale. Further digits are rounded half away from zero, or dropped. Accepts exponents, true and false. */
enum types_fit types_fit_scaled(struct str text, int scale, bool round, __int128 *ret);
enum types_fit types_fit_double(struct str text, double *ret);
enum types_fit types_fit_bool(struct str text, bool *ret);
/* False for a plus sign or leading zeros, as in phone numbers and postal codes. */
bool types_is_plain_number(struct str text);
/* Whether it is a number whose digits all survive a DOUBLE. */
bool types_is_exact_double(struct str text);

struct types_timestamp {
	int64_t micros; /* wall-clock time as written, since 1970 */
	bool zoned;
	int offset; /* seconds east of UTC, if zoned */
};
/* The formats of types_time_of(), optionally followed by AM or PM and by Z, UTC or an offset. Any other suffix is truncated. */
enum types_fit types_fit_timestamp(struct str text, struct types_timestamp *ret);
/* Also reads a region's name, such as America/New_York, as its offset at that time, and skips a name after an offset. Any other suffix is invalid, because it may be
 * an ambiguous abbreviation such as CST. */
enum types_fit types_fit_instant(struct str text, struct types_timestamp *ret);
/* Whether the text is a valid time with such a suffix. */
bool types_has_unknown_zone(struct str text);

struct data_zone;
/* Returns whether the time has a zone of its own, and its instant is a DATETIME in `zone`, which *ret then is. */
bool types_fit_local(struct types_timestamp time, const struct data_zone *zone, int64_t *ret);

/* The years 0 to 9999. */
static inline bool types_is_datetime(int64_t micros)
{
	return micros >= -62167219200000000 && micros < 253402300800000000;
}

#endif
