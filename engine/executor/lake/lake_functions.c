/* The scalar functions that lake_value.c converts values with. */
#include "engine/common/formats/calendar.h"
#include "engine/common/formats/serde.h"
#include "engine/common/types/decimal256.h"
#include "engine/executor/functions/values.h"
#include "engine/executor/lake/lake.h"
#include "engine/executor/db/ids.h"

static int64_t *number(const struct duck_vector *v, idx_t at)
{
	return (int64_t *)v->data + at;
}

static enum serde_kind kind(const struct duck_vector *args, idx_t at)
{
	return (enum serde_kind)number(&args[1], at)[0];
}

static bool integer(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return serde_integer(kind(args, at), duck_text_at(args, at), number(out, at));
}

static bool date(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return serde_date(kind(args, at), duck_text_at(args, at), number(out, at));
}

static bool timestamp(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	return serde_timestamp(kind(args, at), duck_text_at(args, at), duck_text_at(&args[2], at),
	                       number(out, at));
}

static bool utf8(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	struct str bytes = duck_text_at(args, at);
	_cleanup_buf_ struct buf scratch = BUF_INIT(3 * bytes.len);
	return duck_put_text(out, at, lines_decode(bytes, LINES_UTF8, &scratch));
}

/* (two's complement in big-endian order, scale) */
static bool wide_decimal(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	enum { BYTES_MAX = TYPES_BIG_DIGITS * 2 / 5 }; /* a byte has fewer than 2.5 digits */
	const struct str bytes = duck_text_at(args, at);
	const int64_t scale = *number(&args[1], at);
	if (bytes.len > BYTES_MAX || scale < 0 || scale > TYPES_BIG_SCALE)
		return duck_refuse(
			"cannot read a Parquet decimal of over %d bytes or %d decimal places",
			BYTES_MAX, TYPES_BIG_SCALE);
	struct types_big v = { .negative = bytes.len && *bytes.p & 0x80, .scale = (int)scale };
	uint8_t digits[TYPES_BIG_DIGITS]; /* the least significant first */
	for (size_t i = 0; i < bytes.len; i++) {
		unsigned carry = (uint8_t)(v.negative ? ~bytes.p[i] : bytes.p[i]);
		carry += v.negative && i + 1 == bytes.len;
		for (int k = 0; k < v.n; k++, carry /= 10)
			digits[k] = (uint8_t)((carry += digits[k] * 256U) % 10);
		for (; carry; carry /= 10)
			digits[v.n++] = (uint8_t)(carry % 10);
	}
	for (int k = 0; k < v.n; k++)
		v.digits[k] = (char)('0' + digits[v.n - 1 - k]);
	char text[TYPES_BIG_TEXT];
	return duck_put_text(out, at, types_big_text(&v, text));
}

static bool from_julian(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	*number(out, at) = calendar_from_julian(*number(args, at));
	return true;
}

/* DuckDB's cast rounds, which can move a row into the next day. */
static bool from_nanos(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	*number(out, at) = *number(args, at) / 1000 - (*number(args, at) % 1000 < 0);
	return true;
}

/* ORC's writers round the seconds of an instant before 1970 up if it has milliseconds. */
static bool orc_instant(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	int64_t time = *number(args, at);
	bool rounded =
		time < 0 && (time % CALENDAR_SECOND + CALENDAR_SECOND) % CALENDAR_SECOND >= 1000;
	return !__builtin_sub_overflow(time, rounded * CALENDAR_SECOND, number(out, at));
}

duckdb_state duck_lake_functions_register(duckdb_connection con)
{
#define T(name) DUCKDB_TYPE_##name
	static const struct duck_function all[] = {
		{ "roost_serde_integer", integer, T(BIGINT), { T(VARCHAR), T(BIGINT) } },
		{ "roost_serde_date", date, T(TIMESTAMP), { T(VARCHAR), T(BIGINT) } },
		{ "roost_serde_timestamp",
		  timestamp,
		  T(TIMESTAMP),
		  { T(VARCHAR), T(BIGINT), T(VARCHAR) } },
		{ "roost_lake_utf8", utf8, T(VARCHAR), { T(BLOB) } },
		{ "roost_lake_decimal", wide_decimal, T(VARCHAR), { T(BLOB), T(BIGINT) } },
		{ "roost_from_julian", from_julian, T(TIMESTAMP), { T(TIMESTAMP) } },
		{ "roost_from_nanos", from_nanos, T(TIMESTAMP), { T(BIGINT) } },
		{ "roost_orc_instant", orc_instant, T(TIMESTAMP), { T(TIMESTAMP) } },
	};
	return duck_functions_add(con, all, ARRAY_LEN(all)) == DuckDBSuccess
	               ? duck_ids_register(con)
	               : DuckDBError;
}
