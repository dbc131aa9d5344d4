/* Times as Trino reads and prints them, which is mostly as Joda-Time does.
 *
 * Times are microseconds since 1970, in the years 0 to 9999. Thread: plain functions. False: the text does not match. */
#ifndef ROOST_ENGINE_TYPES_JAVA_TIME_H
#define ROOST_ENGINE_TYPES_JAVA_TIME_H

#include "lib/base/buf.h"
#include "lib/data/zone.h"

struct types_java_time {
	int64_t local;
	bool has_zone; /* True if the text specifies the time zone of `local`. */
	struct data_zone zone;
};

/* These functions implement parse_datetime() and date_parse(). Fields that the format lacks get their least value. */
bool types_java_parse_joda(struct str text, struct str pattern, struct types_java_time *ret);
bool types_java_parse_mysql(struct str text, struct str format, struct types_java_time *ret);
/* Parses 2026-01-02, 2026-01, 2026-W01-5 or 2026-002. With with_clock, T03:04:05.6+01:00 or a prefix of it may follow. */
bool types_java_parse_iso(struct str text, bool with_clock, struct types_java_time *ret);
/* Parses a date as a cast does, such as 2026-1-2. With with_clock, a space, 3:04[:05[.6]] and a zone may follow. */
bool types_java_parse_sql(struct str text, bool with_clock, struct types_java_time *ret);

/* Implements format_datetime(). Returns false if the pattern requires a time zone. */
bool types_java_print_joda(int64_t time, struct str pattern, struct buf *out);

#endif
