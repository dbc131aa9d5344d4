/* The scalar functions that lake_value.c converts values with. */
#include "engine/common/formats/calendar.h"
#include "engine/common/formats/serde.h"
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
		{ "roost_from_julian", from_julian, T(TIMESTAMP), { T(TIMESTAMP) } },
		{ "roost_from_nanos", from_nanos, T(TIMESTAMP), { T(BIGINT) } },
		{ "roost_orc_instant", orc_instant, T(TIMESTAMP), { T(TIMESTAMP) } },
	};
	return duck_functions_add(con, all, ARRAY_LEN(all)) == DuckDBSuccess
	               ? duck_ids_register(con)
	               : DuckDBError;
}
