/* Reckoning with dates as MySQL and StarRocks do: whole units, weeks, formats.
 *
 * Moments are microseconds since 1970. Thread: plain functions. False: no such value, which is NULL in SQL. */
#ifndef ROOST_ENGINE_TYPES_CALENDAR_H
#define ROOST_ENGINE_TYPES_CALENDAR_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/str.h"

/* Whole units ("month", "weeks"…) from one moment to another: of months and years, only those that are over. */
bool types_units_between(struct str unit, int64_t from, int64_t to, int64_t *ret);
/* The same, but a month is also over on the last day of a shorter month. */
bool types_date_diff(struct str unit, int64_t from, int64_t to, int64_t *ret);
/* The length of a unit; 0 if it is unknown or consists of months. */
int64_t types_unit_micros(struct str unit);
/* WEEK(): mode 0 to 7 as in MySQL's table of them; *ret_year: the year that the week counts to. */
int types_week(int64_t moment, int mode, int *ret_year);
/* The nearest day of that name ("Mo", "Mon", "Monday") after the moment, or before it. */
bool types_weekday_near(int64_t moment, struct str name, bool after, int64_t *ret);
/* The n-th day of a year; false: the year has none, or is not from 0 to 9999. */
bool types_make_day(int64_t year, int64_t n, int64_t *ret);
/* Years 0 to 9999. */
bool types_is_moment(int64_t moment);
/* Where the slice of n units begins (or ends) in which the moment lies; slices are counted from 0001-01-01. */
bool types_slice(int64_t moment, int64_t n, struct str unit, bool end, int64_t *ret);
/* DATE_FORMAT(): the letters of MySQL, and "yyyyMMdd", "yyyy-MM-dd", "yyyy-MM-dd HH:mm:ss". */
void types_format(int64_t moment, struct str format, struct buf *out);
/* Joda's pattern as such a format. Returns a letter that has none (zones, eras), or 0. */
char types_joda(struct str pattern, struct buf *out);
#define TYPES_MILLIS "%\003" /* for which MySQL has no letter */
/* Likewise for Joda's e, K, KK, k and kk. */
#define TYPES_ISO_WEEKDAY "%\004"
#define TYPES_HOUR_11 "%\005"
#define TYPES_HOUR_11_PADDED "%\006"
#define TYPES_HOUR_24 "%\016"
#define TYPES_HOUR_24_PADDED "%\017"
/* With MySQL's specifiers, but %Y reads "24" as the year 24, as Joda-Time does. */
bool types_parse_time(struct str text, struct str format, int64_t *ret);
/* STR_TO_DATE(): a year of one or two digits is from 1970 to 2069. */
bool types_parse_mysql_time(struct str text, struct str format, int64_t *ret);

/* With Teradata's format. The fields that it lacks are those of 1970-01-01. */
bool types_parse_teradata(struct str text, struct str format, int64_t *ret);

/* duration.c: the microseconds of "-120:30:00.5" or "12:30". */
bool types_duration_of(struct str text, int64_t *ret);
/* The one spelling of a TIME, by which it compares: a fraction has no trailing zeros. */
void types_duration_text(int64_t micros, struct buf *out);
/* TIME_FORMAT(): the sign comes first, and %H, %k and %T count the hours of whole days too. */
void types_format_duration(int64_t micros, struct str format, struct buf *out);

#endif
