/* Functions of texts and times (engine/common/types/text.h, calendar.h), row by row. */
#include <string.h>
#include <zlib.h>

#include "engine/executor/functions/values.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/text.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

enum { NUMBER_MAX = 72, PADDED_MAX = 1024 * 1024 };

typedef const struct duck_vector *vectors;

static int64_t number(vectors v, size_t i, idx_t at)
{
	return ((int64_t *)v[i].data)[at];
}

static bool put(vectors out, idx_t at, int64_t value)
{
	((int64_t *)out->data)[at] = value;
	return true;
}

static bool put_buf(vectors out, idx_t at, const struct buf *b)
{
	return !b->overflow && duck_put_text(out, at, (struct str){ buf_cstr(b), b->len });
}

/* == arrays ================================================================================================== */
/* The items are doubles, or decimal strings if `exact`. */
static bool cum_sum(vectors v, idx_t at, vectors out, bool exact)
{
	const duckdb_list_entry list = DUCK_AT(duckdb_list_entry, v, at);
	struct duck_vector sums;
	struct types_big total = { 0 }, item;
	char text[TYPES_BIG_TEXT];
	double real = 0;
	idx_t to = 0;
	if (!duck_put_array(out, at, list.length, &sums, &to))
		return false;
	duckdb_vector_ensure_validity_writable(sums.vector);
	sums = duck_vector_of(sums.vector);
	for (idx_t i = list.offset; i < list.offset + list.length; i++, to++) {
		if (!duck_is_valid(v->items, i))
			duckdb_validity_set_row_invalid(sums.valid, to);
		else if (!exact)
			DUCK_AT(double, &sums, to) = real += DUCK_AT(double, v->items, i);
		else if (types_big_parse(duck_text_at(v->items, i), &item) && item.scale >= 0 &&
		         item.scale <= TYPES_BIG_SCALE &&
		         types_big_compute('+', &total, &item, item.scale))
			(void)duck_put_text(&sums, to, types_big_text(&total, text));
		else
			return duck_refuse("array_cum_sum is out of range");
	}
	return true;
}

static bool decimal_cum_sum(vectors v, idx_t at, vectors out)
{
	return cum_sum(v, at, out, true);
}

static bool double_cum_sum(vectors v, idx_t at, vectors out)
{
	return cum_sum(v, at, out, false);
}

/* == times =================================================================================================== */
static bool parse_time(vectors v, idx_t at, vectors out)
{
	return types_parse_time(duck_text_at(&v[0], at), duck_text_at(&v[1], at),
	                        &((int64_t *)out->data)[at]);
}

static bool parse_teradata(vectors v, idx_t at, vectors out)
{
	return types_parse_teradata(duck_text_at(&v[0], at), duck_text_at(&v[1], at),
	                            &DUCK_AT(int64_t, out, at));
}

static bool weekday_near(vectors v, idx_t at, bool after, vectors out)
{
	struct str name = duck_text_at(&v[1], at);
	int64_t *ret = &((int64_t *)out->data)[at];
	if (!types_weekday_near(number(v, 0, at), name, after, ret))
		return duck_refuse("%.*s not supported in %s dow_string", STR_ARG(name),
		                   after ? "next_day" : "previous_day");
	return types_is_moment(*ret);
}

static bool next_day(vectors v, idx_t at, vectors out)
{
	return weekday_near(v, at, true, out);
}

static bool previous_day(vectors v, idx_t at, vectors out)
{
	return weekday_near(v, at, false, out);
}

static bool make_day(vectors v, idx_t at, vectors out)
{
	return types_make_day(number(v, 0, at), number(v, 1, at), &((int64_t *)out->data)[at]);
}

#define FIRST_MOMENT (-719162LL * 86400 * 1000000) /* of the year 1 */

static bool slice(vectors v, idx_t at, vectors out)
{
	bool end = str_eqs(duck_text_at(&v[3], at), "ceil");
	if (number(v, 0, at) < FIRST_MOMENT)
		return duck_refuse("time used with time_slice can't before 0001-01-01 00:00:00");
	return types_slice(number(v, 0, at), number(v, 1, at), duck_text_at(&v[2], at), end,
	                   &((int64_t *)out->data)[at]);
}

/* Seconds as "-12:34:56"; hours may be more than a day's. */
static bool clock_text(int64_t seconds, vectors out, idx_t at)
{
	_cleanup_buf_ struct buf text = BUF_INIT(NUMBER_MAX);
	uint64_t s = seconds < 0 ? -(uint64_t)seconds : (uint64_t)seconds;
	(void)buf_addf(&text, "%s%02lld:%02lld:%02lld", seconds < 0 ? "-" : "",
	               (long long)(s / 3600), (long long)(s / 60 % 60), (long long)(s % 60));
	return put_buf(out, at, &text);
}

static bool time_between(vectors v, idx_t at, vectors out)
{
	return clock_text((number(v, 0, at) - number(v, 1, at)) / 1000000, out, at);
}

static bool seconds_text(vectors v, idx_t at, vectors out)
{
	return clock_text(number(v, 0, at), out, at);
}

/* == texts =================================================================================================== */
static bool split_part(vectors v, idx_t at, vectors out)
{
	struct str part;
	return types_split_part(duck_text_at(&v[0], at), duck_text_at(&v[1], at), number(v, 2, at),
	                        &part) &&
	       duck_put_text(out, at, part);
}

static bool substring_index(vectors v, idx_t at, vectors out)
{
	return duck_text_at(&v[1], at).len &&
	       duck_put_text(out, at,
	                     types_substring_index(duck_text_at(&v[0], at), duck_text_at(&v[1], at),
	                                           number(v, 2, at)));
}

static bool locate(vectors v, idx_t at, vectors out)
{
	return put(
		out, at,
		types_locate(duck_text_at(&v[0], at), duck_text_at(&v[1], at), number(v, 2, at)));
}

static bool locate_nth(vectors v, idx_t at, vectors out)
{
	return put(out, at,
	           types_locate_nth(duck_text_at(&v[0], at), duck_text_at(&v[1], at),
	                            number(v, 2, at)));
}

static bool murmur(vectors v, idx_t at, vectors out)
{
	return put(out, at, types_murmur(duck_text_at(&v[0], at), (uint32_t)number(v, 1, at)));
}

static bool substring(vectors v, idx_t at, vectors out)
{
	return duck_put_text(
		out, at,
		types_substring(duck_text_at(&v[0], at), number(v, 1, at), number(v, 2, at)));
}

static bool ngrams(vectors v, idx_t at, vectors out)
{
	if (number(v, 2, at) <= 0)
		return duck_refuse("ngram search's third parameter must be a positive number");
	/* StarRocks computes it as a FLOAT. */
	((double *)out->data)[at] =
		(double)(float)types_ngrams(duck_text_at(&v[0], at), duck_text_at(&v[1], at),
	                                    number(v, 2, at), number(v, 3, at) != 0);
	return true;
}

static bool find_in_set(vectors v, idx_t at, vectors out)
{
	return put(out, at, types_find_in_set(duck_text_at(&v[0], at), duck_text_at(&v[1], at)));
}

static bool compare(vectors v, idx_t at, vectors out)
{
	struct str a = duck_text_at(&v[0], at), b = duck_text_at(&v[1], at);
	int order = memcmp(a.p, b.p, a.len < b.len ? a.len : b.len);
	if (!order)
		order = a.len < b.len ? -1 : a.len > b.len;
	return put(out, at, order < 0 ? -1 : order > 0);
}

static bool pad(vectors v, idx_t at, bool left, vectors out)
{
	struct buf *text = duck_scratch(out);
	text->max = PADDED_MAX;
	return types_pad(duck_text_at(&v[0], at), number(v, 1, at), duck_text_at(&v[2], at), left,
	                 text) &&
	       put_buf(out, at, text);
}

static bool pad_left(vectors v, idx_t at, vectors out)
{
	return pad(v, at, true, out);
}

static bool pad_right(vectors v, idx_t at, vectors out)
{
	return pad(v, at, false, out);
}

static bool conv(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf text = BUF_INIT(NUMBER_MAX);
	return types_conv(duck_text_at(&v[0], at), number(v, 1, at), number(v, 2, at), &text) &&
	       put_buf(out, at, &text);
}

static bool crc_32(vectors v, idx_t at, vectors out)
{
	struct str text = duck_text_at(&v[0], at);
	return put(out, at, (int64_t)crc32(0, (const Bytef *)text.p, (uInt)text.len));
}

/* For parser/translate/raising.c */
static bool invalid(vectors v, idx_t at, vectors out)
{
	enum { VALUE_MAX = 128, MESSAGE_MAX = 250, UTF8_MASK = 0xc0, UTF8_CONTINUATION = 0x80 };
	const struct str value = duck_text_at(v, at);
	const size_t most = duck_text_at(&v[1], at).len ? VALUE_MAX : MESSAGE_MAX;
	size_t len = value.len < most ? value.len : most;
	while (len && len < value.len && (value.p[len] & UTF8_MASK) == UTF8_CONTINUATION)
		len--;
	(void)out;
	if (!duck_text_at(&v[1], at).len) /* without a type, the value is the message */
		return duck_refuse("%.*s", (int)len, value.p);
	return duck_refuse("Incorrect %.*s value: '%.*s%s'", STR_ARG(duck_text_at(&v[1], at)),
	                   (int)len, value.p, len < value.len ? "..." : "");
}

#define TEXT DUCKDB_TYPE_VARCHAR
#define BIGINT DUCKDB_TYPE_BIGINT
#define TIME DUCKDB_TYPE_TIMESTAMP

duckdb_state duck_calls_register(duckdb_connection con)
{
	static const struct duck_function functions[] = {
		{ "roost_decimal_cum_sum",
		  decimal_cum_sum,
		  DUCK_ARRAY + TEXT,
		  { DUCK_ARRAY + TEXT } },
		{ "roost_double_cum_sum",
		  double_cum_sum,
		  DUCK_ARRAY + DUCKDB_TYPE_DOUBLE,
		  { DUCK_ARRAY + DUCKDB_TYPE_DOUBLE } },
		{ "roost_parse_time", parse_time, TIME, { TEXT, TEXT } },
		{ "roost_to_tera_timestamp", parse_teradata, TIME, { TEXT, TEXT } },
		{ "roost_make_day", make_day, TIME, { BIGINT, BIGINT } },
		{ "roost_next_day", next_day, TIME, { TIME, TEXT } },
		{ "roost_previous_day", previous_day, TIME, { TIME, TEXT } },
		{ "roost_slice", slice, TIME, { TIME, BIGINT, TEXT, TEXT } },
		{ "roost_time_between", time_between, TEXT, { TIME, TIME } },
		{ "roost_seconds_text", seconds_text, TEXT, { BIGINT } },
		{ "roost_split_part", split_part, TEXT, { TEXT, TEXT, BIGINT } },
		{ "roost_substring_index", substring_index, TEXT, { TEXT, TEXT, BIGINT } },
		{ "roost_locate", locate, BIGINT, { TEXT, TEXT, BIGINT } },
		{ "roost_substring", substring, TEXT, { TEXT, BIGINT, BIGINT } },
		{ "roost_locate_nth", locate_nth, BIGINT, { TEXT, TEXT, BIGINT } },
		{ "roost_murmur", murmur, BIGINT, { TEXT, BIGINT } },
		{ "roost_ngrams", ngrams, DUCKDB_TYPE_DOUBLE, { TEXT, TEXT, BIGINT, BIGINT } },
		{ "roost_find_in_set", find_in_set, BIGINT, { TEXT, TEXT } },
		{ "roost_compare", compare, BIGINT, { TEXT, TEXT } },
		{ "roost_lpad", pad_left, TEXT, { TEXT, BIGINT, TEXT } },
		{ "roost_rpad", pad_right, TEXT, { TEXT, BIGINT, TEXT } },
		{ "roost_conv", conv, TEXT, { TEXT, BIGINT, BIGINT } },
		{ "roost_invalid", invalid, DUCKDB_TYPE_BOOLEAN, { TEXT, TEXT } },
		{ "roost_crc32", crc_32, BIGINT, { TEXT } },
		{ "roost_trino_crc32", crc_32, BIGINT, { DUCKDB_TYPE_BLOB } },
	};
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
