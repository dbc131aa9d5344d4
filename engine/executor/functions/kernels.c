/* Scalar functions that process a whole vector in one call, among them the replacements of planner/query/kernels.c. */
#include <math.h>
#include <string.h>

#include "engine/common/exchange/block.h"
#include "engine/common/exchange/text.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/value.h"
#include "engine/executor/functions/json_build.h"
#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

typedef const struct duck_vector *vectors;

enum { SECOND = 1000000, WORD_ROWS = 64 };

/* Defines NAME_vector, a DUCK_VECTOR function, with the row function inlined. The copies keep the pointers in registers. */
#define VECTORIZE(name)                                                                      \
	static bool name##_vector(vectors args, idx_t n, vectors result)                     \
	{                                                                                    \
		const struct duck_vector v[] = { args[0], args[1], args[2] }, out = *result; \
		for (idx_t first = 0; first < n; first += WORD_ROWS) {                       \
			const uint64_t given = out.valid[first / WORD_ROWS];                 \
			const idx_t rows = n - first < WORD_ROWS ? n - first : WORD_ROWS;    \
			idx_t i = 0;                                                         \
			while (given == UINT64_MAX && i < rows && name(v, first + i, &out))  \
				i++;                                                         \
			for (; i < rows; i++)                                                \
				if (given >> i & 1 && !name(v, first + i, &out))             \
					out.valid[first / WORD_ROWS] &= ~(1ULL << i);        \
		}                                                                            \
		return true;                                                                 \
	}

/* == numbers ================================================================================================= */
/* StarRocks' functions are NULL where DuckDB's are NaN or infinite. */
static inline bool finite_only(vectors v, idx_t at, vectors out)
{
	DUCK_AT(double, out, at) = DUCK_AT(double, v, at);
	return isfinite(DUCK_AT(double, out, at));
}
VECTORIZE(finite_only)

static inline bool natural(vectors v, idx_t at, vectors out)
{
	return (DUCK_AT(int64_t, out, at) = DUCK_AT(int64_t, v, at)) >= 0;
}
VECTORIZE(natural)

static inline bool at_least(vectors v, idx_t at, vectors out)
{
	const int64_t value = DUCK_AT(int64_t, &v[0], at), least = DUCK_AT(int64_t, &v[1], at);
	DUCK_AT(int64_t, out, at) = value < least ? least : value;
	return true;
}
VECTORIZE(at_least)

static inline bool bigint(vectors v, idx_t at, vectors out)
{
	__int128 value = 0;
	bool valid = types_integer_of(duck_text_at(v, at), &value);
	DUCK_AT(int64_t, out, at) = (int64_t)value;
	return valid && value == (int64_t)value;
}
VECTORIZE(bigint)

/* == times =================================================================================================== */
static inline bool moment(vectors v, idx_t at, vectors out)
{
	return types_is_datetime(DUCK_AT(int64_t, out, at) = DUCK_AT(int64_t, v, at));
}
VECTORIZE(moment)

/* The second argument of these two is the time zone's offset in seconds. */
static inline bool from_unix(vectors v, idx_t at, vectors out)
{
	const uint64_t seconds = DUCK_AT(uint64_t, v, at);
	DUCK_AT(uint64_t, out, at) = (seconds + DUCK_AT(uint64_t, &v[1], at)) * SECOND;
	return seconds <= 253402243199;
}
VECTORIZE(from_unix)

static inline bool to_unix(vectors v, idx_t at, vectors out)
{
	const int64_t micros = DUCK_AT(int64_t, v, at);
	/* DuckDB's epoch() is a DOUBLE, which rounds distant times. */
	int64_t seconds =
		(uint64_t)micros >> 52 ? (int64_t)floor((double)micros / 1e6) : micros / SECOND;
	seconds -= DUCK_AT(int64_t, &v[1], at);
	DUCK_AT(int64_t, out, at) = seconds < 0 ? 0 : seconds;
	return micros != INT64_MAX && micros != -INT64_MAX; /* infinity */
}
VECTORIZE(to_unix)

/* Whether the row's string may differ from *last, which it then becomes. A constant changes once. */
static inline bool changes(vectors v, idx_t at, const void **last)
{
	const void *s = &DUCK_AT(duckdb_string_t, v, at);
	if (*last && memcmp(*last, s, sizeof(duckdb_string_t)) == 0)
		return false;
	*last = s;
	return true;
}

static bool differences(vectors v, idx_t n, vectors out, bool is_date_diff)
{
	const int64_t *from = v[1].data, *to = v[2].data;
	const void *known = NULL;
	int64_t micros = 0, *results = out->data;
	for (idx_t at = 0; at < n; at++) {
		if (!duck_is_valid(out, at))
			continue;
		if (changes(v, at, &known))
			micros = types_unit_micros(duck_text_at(v, at));
		if (micros) {
			results[at] = (to[at] - from[at]) / micros;
			continue;
		}
		const struct str unit = duck_text_at(v, at);
		if (is_date_diff && !types_date_diff(unit, from[at], to[at], &results[at]))
			return duck_refuse("date_diff does not know the unit '%.*s'",
			                   STR_ARG(unit));
		if (!is_date_diff && !types_units_between(unit, from[at], to[at], &results[at]))
			duckdb_validity_set_row_invalid(out->valid, at);
	}
	return true;
}

static bool units_vector(vectors v, idx_t n, vectors out)
{
	return differences(v, n, out, false);
}

static bool date_diff_vector(vectors v, idx_t n, vectors out)
{
	return differences(v, n, out, true);
}

/* Consecutive rows of one day share their result. */
static bool weeks(vectors v, idx_t n, vectors out, bool with_year)
{
	const int64_t day = 86400LL * SECOND;
	int64_t known = INT64_MIN;
	int week = 0, year = 0;
	for (idx_t at = 0; at < n; at++) {
		if (!duck_is_valid(out, at))
			continue;
		const int mode = (int)(DUCK_AT(int64_t, &v[1], at) & 7) | (with_year ? 2 : 0);
		const int64_t t = DUCK_AT(int64_t, v, at),
			      key = (t / day - (t % day < 0)) * 8 + mode;
		if (key != known)
			week = types_week(t, mode, &year);
		known = key;
		DUCK_AT(int64_t, out, at) = with_year ? year * 100LL + week : week;
	}
	return true;
}

static bool week_vector(vectors v, idx_t n, vectors out)
{
	return weeks(v, n, out, false);
}

static bool yearweek_vector(vectors v, idx_t n, vectors out)
{
	return weeks(v, n, out, true);
}

enum { FORMAT_MAX = 128 }; /* StarRocks' limit for a formatted date */

/* A format whose fields are all parts of "2024-01-31 23:59:58". */
struct layout {
	char bytes[XCHG_VALUE_TEXT + FORMAT_MAX]; /* that text, then the format's literals */
	uint16_t from[FORMAT_MAX];                /* for each byte of the result */
	size_t len;
};

static bool lay_out(struct str format, struct layout *l)
{
	static const struct {
		uint8_t at, len;
	} fields[UINT8_MAX + 1] = { ['Y'] = { 0, 4 },  ['y'] = { 2, 2 },  ['m'] = { 5, 2 },
		                    ['d'] = { 8, 2 },  ['H'] = { 11, 2 }, ['i'] = { 14, 2 },
		                    ['s'] = { 17, 2 }, ['S'] = { 17, 2 }, ['T'] = { 11, 8 } };
	l->len = 0;
	for (size_t i = 0; i < format.len; i++) {
		size_t at = XCHG_VALUE_TEXT + l->len, len = 1;
		if (l->len == FORMAT_MAX)
			return false;
		l->bytes[at] = format.p[i];
		if (format.p[i] == '%' && i + 1 < format.len) {
			i++;
			at = fields[(uint8_t)format.p[i]].at;
			len = fields[(uint8_t)format.p[i]].len;
		}
		if (!len || l->len + len > FORMAT_MAX)
			return false;
		while (len--)
			l->from[l->len++] = (uint16_t)at++;
	}
	return memchr(format.p, '%', format.len) != NULL; /* otherwise it may be Java's */
}

static bool format_any(vectors v, idx_t at, vectors out)
{
	struct buf *text = duck_scratch(out);
	types_format(DUCK_AT(int64_t, v, at), duck_text_at(&v[1], at), text);
	return text->len && text->len <= FORMAT_MAX && duck_put_buf(out, at, text);
}

static bool format_vector(vectors v, idx_t n, vectors out)
{
	static const struct xchg_column type = { .type = XCHG_TIMESTAMP };
	struct layout l = { 0 };
	const void *known = NULL;
	char text[FORMAT_MAX];
	bool fixed = false;
	for (idx_t at = 0; at < n; at++) {
		const int64_t *t = &DUCK_AT(int64_t, v, at);
		if (!duck_is_valid(out, at))
			continue;
		if (changes(&v[1], at, &known))
			fixed = lay_out(duck_text_at(&v[1], at), &l);
		if (fixed && types_is_datetime(*t)) {
			(void)xchg_value_text(&type, (const uint8_t *)t, sizeof(*t), l.bytes);
			for (size_t i = 0; i < l.len; i++)
				text[i] = l.bytes[l.from[i]];
			(void)duck_put_text(out, at, (struct str){ text, l.len });
		} else if (!format_any(v, at, out)) {
			duckdb_validity_set_row_invalid(out->valid, at);
		}
	}
	return true;
}

/* == strings ================================================================================================= */
/* The result is a part of the first argument. */
static inline bool put_part(vectors v, idx_t at, vectors out, struct str part)
{
	const duckdb_string_t *whole = &DUCK_AT(duckdb_string_t, v, at);
	if (part.len != whole->value.inlined.length ||
	    part.len > sizeof(whole->value.inlined.inlined))
		return duck_put_text(out, at, part);
	DUCK_AT(duckdb_string_t, out, at) = *whole;
	return true;
}

static inline struct str without_leading(struct str s)
{
	while (s.len && *s.p == ' ')
		s = (struct str){ s.p + 1, s.len - 1 };
	return s;
}

static inline struct str without_trailing(struct str s)
{
	while (s.len && s.p[s.len - 1] == ' ')
		s.len--;
	return s;
}

static inline bool ltrim(vectors v, idx_t at, vectors out)
{
	return put_part(v, at, out, without_leading(duck_text_at(v, at)));
}
VECTORIZE(ltrim)

static inline bool rtrim(vectors v, idx_t at, vectors out)
{
	return put_part(v, at, out, without_trailing(duck_text_at(v, at)));
}
VECTORIZE(rtrim)

static inline bool trim(vectors v, idx_t at, vectors out)
{
	return put_part(v, at, out, without_leading(without_trailing(duck_text_at(v, at))));
}
VECTORIZE(trim)

static inline const char *find(const char *from, const char *end, struct str part)
{
	const char *first = part.len ? memchr(from, *part.p, (size_t)(end - from)) : NULL;
	return first && part.len > 1 ? memmem(first, (size_t)(end - first), part.p, part.len)
	                             : first;
}

static inline bool replace(vectors v, idx_t at, vectors out)
{
	const struct str s = duck_text_at(&v[0], at), old = duck_text_at(&v[1], at),
			 fresh = duck_text_at(&v[2], at);
	const char *from = s.p, *end = s.p + s.len, *found = find(from, end, old);
	if (!found)
		return put_part(v, at, out, s);
	struct buf *text = duck_scratch(out);
	text->max = UINT32_MAX; /* as DuckDB's replace() */
	size_t matches = 0;
	for (const char *p = found; fresh.len > old.len && p; p = find(p + old.len, end, old))
		matches++;
	char *start = buf_reserve(text, s.len + matches * (fresh.len - old.len)), *to = start;
	if (!start)
		return duck_put_buf(out, at, text);
	for (; found; from = found + old.len, found = find(from, end, old))
		to = mempcpy(mempcpy(to, from, (size_t)(found - from)), fresh.p, fresh.len);
	to = mempcpy(to, from, (size_t)(end - from));
	return duck_put_text(out, at, (struct str){ start, (size_t)(to - start) });
}
VECTORIZE(replace)

/* == arrays ================================================================================================== */
/* These take an array and two constants: the first and last value of a range, which may wrap around. One loop covers the elements
 * of all rows, because a loop for each row mispredicts its length. */
struct elements {
	idx_t begin, n;
	uint64_t first, span;
	struct duck_vector to;
};

static bool open_elements(vectors v, idx_t n, vectors out, struct elements *ret)
{
	const duckdb_list_entry *lists = v->data;
	idx_t begin = UINT64_MAX, end = 0;
	for (idx_t at = 0; at < n; at++) {
		if (!duck_is_valid(out, at) || !lists[at].length)
			continue;
		begin = lists[at].offset < begin ? lists[at].offset : begin;
		end = lists[at].offset + lists[at].length > end
		              ? lists[at].offset + lists[at].length
		              : end;
	}
	*ret = (struct elements){ .begin = begin,
		                  .n = end ? end - begin : 0,
		                  .first = DUCK_AT(uint64_t, &v[1], 0) };
	ret->span = DUCK_AT(uint64_t, &v[2], 0) - ret->first;
	(void)duckdb_list_vector_set_size(out->vector, 0);
	return duck_put_array(out, 0, ret->n, &ret->to, &end);
}

/* The row's place among the elements. */
static inline duckdb_list_entry place(vectors v, idx_t at, vectors out, idx_t begin)
{
	const duckdb_list_entry list = DUCK_AT(duckdb_list_entry, v, at);
	return duck_is_valid(out, at) && list.length
	               ? (duckdb_list_entry){ list.offset - begin, list.length }
	               : (duckdb_list_entry){ 0, 0 };
}

static bool test_range_vector(vectors v, idx_t n, vectors out)
{
	const struct duck_vector from = *v->items;
	struct elements opened;
	if (!n || !open_elements(v, n, out, &opened))
		return false;
	if (from.valid)
		duckdb_vector_ensure_validity_writable(opened.to.vector);
	const struct elements e = opened;
	uint64_t *valid = duckdb_vector_get_validity(e.to.vector);
	for (idx_t i = 0; i < e.n; i++)
		DUCK_AT(bool, &e.to, i) = DUCK_AT(uint64_t, &from, e.begin + i) - e.first <= e.span;
	for (idx_t i = 0; from.valid && i < e.n; i++)
		if (!duck_is_valid(&from, e.begin + i))
			duckdb_validity_set_row_invalid(valid, i);
	for (idx_t at = 0; at < n; at++)
		DUCK_AT(duckdb_list_entry, out, at) = place(v, at, out, e.begin);
	return true;
}

static bool filter_range_vector(vectors v, idx_t n, vectors out)
{
	const struct duck_vector from = *v->items;
	struct elements opened;
	if (!n || !open_elements(v, n, out, &opened))
		return false;
	const struct elements e = opened;
	autofree uint32_t *kept_before = xcalloc(e.n + 1, sizeof(*kept_before));
	uint32_t kept = 0;
	for (idx_t i = 0; i < e.n; i++) {
		const uint64_t value = DUCK_AT(uint64_t, &from, e.begin + i);
		DUCK_AT(uint64_t, &e.to, kept) = value;
		if (duck_is_valid(&from, e.begin + i))
			kept += value - e.first <= e.span;
		kept_before[i + 1] = kept;
	}
	for (idx_t at = 0; at < n; at++) {
		const duckdb_list_entry list = place(v, at, out, e.begin);
		const uint32_t *before = kept_before + list.offset;
		DUCK_AT(duckdb_list_entry, out, at) =
			(duckdb_list_entry){ *before, before[list.length] - *before };
	}
	return duckdb_list_vector_set_size(out->vector, kept) == DuckDBSuccess;
}

duckdb_state duck_kernels_register(duckdb_connection con)
{
	enum {
		TEXT = DUCKDB_TYPE_VARCHAR,
		BIGINT = DUCKDB_TYPE_BIGINT,
		DOUBLE = DUCKDB_TYPE_DOUBLE,
		TIME = DUCKDB_TYPE_TIMESTAMP,
		VECTOR = DUCK_VECTOR
	};
	static const struct duck_function functions[] = {
		{ "roost_finite", finite_only_vector, VECTOR | DOUBLE, { DOUBLE } },
		{ "roost_natural", natural_vector, VECTOR | BIGINT, { BIGINT } },
		{ "roost_at_least", at_least_vector, VECTOR | BIGINT, { BIGINT, BIGINT } },
		{ "roost_bigint", bigint_vector, VECTOR | BIGINT, { TEXT } },
		{ "roost_moment", moment_vector, VECTOR | TIME, { TIME } },
		{ "roost_from_unix", from_unix_vector, VECTOR | TIME, { BIGINT, BIGINT } },
		{ "roost_to_unix", to_unix_vector, VECTOR | BIGINT, { TIME, BIGINT } },
		{ "roost_units", units_vector, VECTOR | BIGINT, { TEXT, TIME, TIME } },
		{ "roost_date_diff", date_diff_vector, VECTOR | BIGINT, { TEXT, TIME, TIME } },
		{ "roost_week", week_vector, VECTOR | BIGINT, { TIME, BIGINT } },
		{ "roost_yearweek", yearweek_vector, VECTOR | BIGINT, { TIME, BIGINT } },
		{ "roost_format", format_vector, VECTOR | TEXT, { TIME, TEXT } },
		{ "roost_ltrim", ltrim_vector, VECTOR | TEXT, { TEXT } },
		{ "roost_rtrim", rtrim_vector, VECTOR | TEXT, { TEXT } },
		{ "roost_trim", trim_vector, VECTOR | TEXT, { TEXT } },
		{ "roost_replace", replace_vector, VECTOR | TEXT, { TEXT, TEXT, TEXT } },
		{ "roost_test_range",
		  test_range_vector,
		  VECTOR | DUCK_ARRAY | DUCKDB_TYPE_BOOLEAN,
		  { DUCK_ARRAY | BIGINT, BIGINT, BIGINT } },
		{ "roost_filter_range",
		  filter_range_vector,
		  VECTOR | DUCK_ARRAY | BIGINT,
		  { DUCK_ARRAY | BIGINT, BIGINT, BIGINT } },
	};
	if (duck_json_build_register(con) != DuckDBSuccess)
		return DuckDBError;
	return duck_functions_add(con, functions, ARRAY_LEN(functions));
}
