/* Functions of time zones, and those that parse dates or format durations. */
#include "engine/common/types/calendar.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/value.h"
#include "lib/data/zone.h"
#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

typedef const struct duck_vector *vectors;

enum { SECOND = 1000000, FORMAT_MAX = 128 };
#define UNIX_SECONDS_MAX 253402243199 /* StarRocks' limit: the end of 9999 in +16:00 */

/* The zone of the previous row, which most rows share. */
struct recent {
	const duckdb_string_t *name;
	struct data_zone zone;
	bool known;
};

/* NULL: there is none of that name. */
static inline const struct data_zone *zone_at(vectors v, idx_t at, struct recent *r)
{
	const duckdb_string_t *name = &DUCK_AT(duckdb_string_t, v, at);
	if (!r->name || memcmp(r->name, name, sizeof(*name)) != 0) {
		r->known = data_zone_find(duck_text_at(v, at), &r->zone);
		r->name = name;
	}
	return r->known ? &r->zone : NULL;
}

static inline int offset_at(const struct data_zone *z, int64_t utc)
{
	return z->history ? data_zone_offset(z, utc) : z->offset;
}

/* Defines NAME_vector, a DUCK_VECTOR function whose rows share two recent zones. */
#define VECTORIZE(name)                                                          \
	static bool name##_vector(vectors v, idx_t n, vectors out)               \
	{                                                                        \
		struct recent zones[2] = { 0 };                                  \
		for (idx_t at = 0; at < n; at++)                                 \
			if (duck_is_valid(out, at) &&                            \
			    !name(v, at, zones, &DUCK_AT(int64_t, out, at)))     \
				duckdb_validity_set_row_invalid(out->valid, at); \
		return true;                                                     \
	}

static inline bool convert_tz(vectors v, idx_t at, struct recent *zones, int64_t *ret)
{
	const struct data_zone *from = zone_at(&v[1], at, &zones[0]),
			       *to = zone_at(&v[2], at, &zones[1]);
	*ret = DUCK_AT(int64_t, v, at);
	return from && to && data_zone_convert(from, to, ret) && types_is_datetime(*ret);
}
VECTORIZE(convert_tz)

/* For external tables, whose times may be infinite or beyond 9999. An unknown zone is an error. */
static inline bool shift_zone(vectors v, idx_t at, struct recent *zones, int64_t *ret)
{
	for (size_t i = 0; i < 2; i++)
		if (!zone_at(&v[i + 1], at, &zones[i]))
			return duck_refuse("Unknown or incorrect time zone: '%.*s'",
			                   STR_ARG(duck_text_at(&v[i + 1], at)));
	*ret = DUCK_AT(int64_t, v, at);
	return *ret == INT64_MAX || *ret == -INT64_MAX ||
	       data_zone_convert(&zones[0].zone, &zones[1].zone, ret);
}
VECTORIZE(shift_zone)

/* Like shift_zone for a time's text, whose own zone overrides the first zone. An invalid text or an unknown zone gives NULL. */
static inline bool shift_text(vectors v, idx_t at, struct recent *zones, int64_t *ret)
{
	const struct data_zone *from = zone_at(&v[1], at, &zones[0]),
			       *to = zone_at(&v[2], at, &zones[1]);
	struct types_timestamp time;
	if (types_fit_instant(duck_text_at(v, at), &time) == TYPES_INVALID)
		return false;
	*ret = time.micros;
	if (time.zoned)
		return to &&
		       data_zone_convert(&(struct data_zone){ .offset = time.offset }, to, ret);
	if (!from || !to)
		return false;
	return (from->history == to->history && from->offset == to->offset) ||
	       data_zone_convert(from, to, ret);
}
VECTORIZE(shift_text)

/* A time's text with a zone of its own becomes that of the local time in the given zone. Any other text stays as it is. */
static bool local_text(vectors v, idx_t at, struct recent *zone, vectors out)
{
	const struct str text = duck_text_at(v, at);
	const struct data_zone *to = zone_at(&v[1], at, zone);
	struct types_timestamp time;
	const bool valid = types_fit_instant(text, &time) != TYPES_INVALID;
	int64_t micros = 0;
	if (valid && to && types_fit_local(time, to, &micros)) {
		char local[TYPES_TIME_TEXT];
		types_time_text(micros, false, local);
		return duck_put_text(out, at, str_of(local));
	}
	/* The value is not quoted, because it may be of a table that only a view can read. */
	if (!valid && types_has_unknown_zone(text))
		return duck_refuse(
			"Cannot compare a timestamptz with text whose zone is neither an "
			"offset nor a region's name");
	return duck_put_text(out, at, text);
}

static bool local_text_vector(vectors v, idx_t n, vectors out)
{
	struct recent zone = { 0 };
	for (idx_t at = 0; at < n; at++)
		if (duck_is_valid(out, at) && !local_text(v, at, &zone, out))
			return false;
	return true;
}

static inline bool from_unixtime(vectors v, idx_t at, struct recent *zones, int64_t *ret)
{
	const struct data_zone *zone = zone_at(&v[1], at, zones);
	const int64_t seconds = DUCK_AT(int64_t, v, at);
	if (!zone || seconds < 0 || seconds > UNIX_SECONDS_MAX)
		return false;
	*ret = (seconds + offset_at(zone, seconds)) * SECOND;
	return true;
}
VECTORIZE(from_unixtime)

static inline bool unix_timestamp(vectors v, idx_t at, struct recent *zones, int64_t *ret)
{
	const struct data_zone *zone = zone_at(&v[1], at, zones);
	const int64_t micros = DUCK_AT(int64_t, v, at),
		      local = micros / SECOND - (micros % SECOND < 0);
	if (!zone || micros == INT64_MAX || micros == -INT64_MAX)
		return false;
	const int64_t utc = zone->history ? data_zone_to_utc(zone, local) : local - zone->offset;
	*ret = utc < 0 ? 0 : utc;
	return true;
}
VECTORIZE(unix_timestamp)

/* The second argument is the number of fractional digits. */
static inline bool to_datetime(vectors v, idx_t at, struct recent *zones, int64_t *ret)
{
	const struct data_zone *zone = zone_at(&v[2], at, zones);
	const int64_t scale = DUCK_AT(int64_t, &v[1], at), unit = scale == 0   ? SECOND
	                                                          : scale == 3 ? 1000
	                                                                       : scale == 6;
	return zone && unit && !__builtin_mul_overflow(DUCK_AT(int64_t, v, at), unit, ret) &&
	       types_is_datetime(*ret) && data_zone_convert(&(struct data_zone){ 0 }, zone, ret) &&
	       types_is_datetime(*ret);
}
VECTORIZE(to_datetime)

static bool str_to_date(vectors v, idx_t at, vectors out)
{
	return types_parse_mysql_time(duck_text_at(&v[0], at), duck_text_at(&v[1], at),
	                              &DUCK_AT(int64_t, out, at));
}

static bool time_format(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	const struct str format = duck_text_at(&v[1], at);
	int64_t micros = 0;
	if (types_duration_of(duck_text_at(v, at), &micros))
		types_format_duration(micros, format, text);
	else if (types_time_of(duck_text_at(v, at), &micros))
		types_format(micros, format, text);
	return text->len && text->len <= FORMAT_MAX && duck_put_buf(out, at, text);
}

static bool duration(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	int64_t micros = 0;
	if (!types_duration_of(duck_text_at(v, at), &micros))
		return false;
	types_duration_text(micros, text);
	return duck_put_buf(out, at, text);
}

static bool duration_micros(vectors v, idx_t at, vectors out)
{
	return types_duration_of(duck_text_at(v, at), &DUCK_AT(int64_t, out, at));
}

static bool duration_text(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	types_duration_text(DUCK_AT(int64_t, v, at), text);
	return duck_put_buf(out, at, text);
}

static bool time_to_sec(vectors v, idx_t at, vectors out)
{
	int64_t micros = 0;
	const bool valid = types_duration_of(duck_text_at(v, at), &micros);
	DUCK_AT(int64_t, out, at) = micros / SECOND;
	return valid;
}

duckdb_state duck_times_register(duckdb_connection con)
{
	enum {
		TEXT = DUCKDB_TYPE_VARCHAR,
		BIGINT = DUCKDB_TYPE_BIGINT,
		TIME = DUCKDB_TYPE_TIMESTAMP,
		VECTOR = DUCK_VECTOR
	};
	static const struct duck_function functions[] = {
		{ "roost_convert_tz", convert_tz_vector, VECTOR | TIME, { TIME, TEXT, TEXT } },
		{ "roost_shift_zone", shift_zone_vector, VECTOR | TIME, { TIME, TEXT, TEXT } },
		{ "roost_shift_text", shift_text_vector, VECTOR | TIME, { TEXT, TEXT, TEXT } },
		{ "roost_local_text", local_text_vector, VECTOR | TEXT, { TEXT, TEXT } },
		{ "roost_from_unixtime", from_unixtime_vector, VECTOR | TIME, { BIGINT, TEXT } },
		{ "roost_unix_timestamp", unix_timestamp_vector, VECTOR | BIGINT, { TIME, TEXT } },
		{ "roost_to_datetime",
		  to_datetime_vector,
		  VECTOR | TIME,
		  { BIGINT, BIGINT, TEXT } },
		{ "roost_str_to_date", str_to_date, TIME, { TEXT, TEXT } },
		{ "roost_duration", duration, TEXT, { TEXT } },
		{ "roost_duration_micros", duration_micros, BIGINT, { TEXT } },
		{ "roost_duration_text", duration_text, TEXT, { BIGINT } },
		{ "roost_time_to_sec", time_to_sec, BIGINT, { TEXT } },
		{ "roost_time_format", time_format, TEXT, { TEXT, TEXT } },
	};
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
