#include "engine/common/types/text.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>
#include <strings.h>

#include "engine/common/types/value.h"
#include "lib/base/mem.h"

static bool finds(struct str text, struct str by, size_t at)
{
	return at + by.len <= text.len && memcmp(text.p + at, by.p, by.len) == 0;
}

/* The first separator at or after `at`; text.len: none. */
static size_t next(struct str text, struct str by, size_t at)
{
	while (at < text.len && !finds(text, by, at))
		at++;
	return at;
}

/* The last separator that ends at or before `end`; SIZE_MAX: none. */
static size_t last(struct str text, struct str by, size_t end)
{
	for (size_t at = end; at-- > 0;) {
		if (at + by.len <= end && finds(text, by, at))
			return at;
	}
	return SIZE_MAX;
}

bool types_split_part(struct str text, struct str by, int64_t n, struct str *ret)
{
	size_t from = 0, to = text.len;
	if (n == 0)
		return false;
	if (by.len == 0) {
		*ret = (struct str){ text.p, n == 1 || n == -1 ? text.len : 0 };
		return true;
	}
	for (int64_t i = 1; n > 0; i++) {
		to = next(text, by, from);
		if (i == n || to == text.len) {
			*ret = (struct str){ text.p + from, to - from };
			return i == n;
		}
		from = to + by.len;
	}
	for (int64_t i = -1;; i--) {
		size_t at = last(text, by, to);
		from = at == SIZE_MAX ? 0 : at + by.len;
		if (i == n || at == SIZE_MAX) {
			*ret = (struct str){ text.p + from, to - from };
			return i == n;
		}
		to = at;
	}
}

struct str types_substring_index(struct str text, struct str by, int64_t n)
{
	size_t at = n > 0 ? 0 : text.len;
	if (n == 0 || by.len == 0)
		return (struct str){ text.p, 0 };
	for (int64_t i = 1; n > 0; i++) {
		at = next(text, by, at);
		if (i == n || at == text.len)
			return (struct str){ text.p, at };
		at += by.len;
	}
	for (int64_t i = -1;; i--) {
		size_t found = last(text, by, at);
		if (found == SIZE_MAX)
			return text;
		at = found;
		if (i == n)
			return (struct str){ text.p + at + by.len, text.len - at - by.len };
	}
}

static bool begins_character(char c)
{
	return ((unsigned char)c & 0xc0) != 0x80;
}

int64_t types_locate(struct str part, struct str text, int64_t from)
{
	int64_t character = 0;
	if (from <= 0)
		return 0;
	for (size_t at = 0; at <= text.len; at++) {
		character += at == text.len || begins_character(text.p[at]);
		if (character >= from && finds(text, part, at))
			return character;
	}
	return 0;
}

int64_t types_locate_nth(struct str part, struct str text, int64_t n)
{
	int64_t all = 0, found = 0;
	for (int64_t from = 1; n < 0 && (from = types_locate(part, text, from)) > 0; from++)
		all++;
	int64_t want = n < 0 ? all + n + 1 : n;
	for (int64_t from = 1; want > 0 && (from = types_locate(part, text, from)) > 0; from++) {
		if (++found == want)
			return from;
	}
	return 0;
}

static int digit_of(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	return isalpha((unsigned char)c) ? tolower((unsigned char)c) - 'a' + 10 : 99;
}

int32_t types_murmur(struct str text, uint32_t seed)
{
	uint32_t h = seed, k = 0;
	for (size_t i = 0; i < text.len; i++) {
		k |= (uint32_t)(unsigned char)text.p[i] << 8 * (i % 4);
		if (i % 4 != 3 && i + 1 < text.len)
			continue;
		k *= 0xcc9e2d51;
		k = (k << 15 | k >> 17) * 0x1b873593;
		h ^= k;
		if (i % 4 == 3) /* a whole block */
			h = (h << 13 | h >> 19) * 5 + 0xe6546b64;
		k = 0;
	}
	h ^= (uint32_t)text.len;
	h = (h ^ h >> 16) * 0x85ebca6b;
	h = (h ^ h >> 13) * 0xc2b2ae35;
	return (int32_t)(h ^ h >> 16);
}

static bool alike(const char *a, const char *b, size_t n, bool any_case)
{
	return any_case ? strncasecmp(a, b, n) == 0 : memcmp(a, b, n) == 0;
}

double types_ngrams(struct str text, struct str part, int64_t n, bool any_case)
{
	size_t found = 0, len = (size_t)n;
	if (n <= 0 || text.len < len || part.len < len)
		return 0;
	for (size_t i = 0; i + len <= part.len; i++) {
		size_t at = 0;
		while (at + len <= text.len && !alike(text.p + at, part.p + i, len, any_case))
			at++;
		found += at + len <= text.len;
	}
	return (double)found / (double)(part.len - len + 1);
}

void types_initcap(struct str text, struct buf *out)
{
	bool first = true;
	for (size_t i = 0; i < text.len; i++) {
		int c = (unsigned char)text.p[i];
		(void)buf_addc(out, (char)(first ? toupper(c) : tolower(c)));
		first = c < 0x80 && !isalnum(c);
	}
}

void types_format_bytes(int64_t n, struct buf *out)
{
	static const char *const units[] = { "KB", "MB", "GB", "TB", "PB", "EB" };
	double v = (double)n;
	size_t unit = 0;
	if (n < 1024 && n > -1024) {
		(void)buf_addf(out, "%" PRId64 " B", n);
		return;
	}
	for (v /= 1024; (v >= 1024 || v <= -1024) && unit + 1 < ARRAY_LEN(units); unit++)
		v /= 1024;
	(void)buf_addf(out, "%.2f %s", v, units[unit]);
}

bool types_time_seconds(struct str text, int64_t *ret)
{
	struct str rest = str_trim(text), part;
	bool minus = rest.len && *rest.p == '-';
	uint64_t n, all = 0;
	int parts = 0;
	if (minus)
		rest = (struct str){ rest.p + 1, rest.len - 1 };
	for (; rest.len && str_split(&rest, ':', &part); parts++) {
		if (str_to_u64(part, &n) < 0 || n > 838 || (parts && n > 59))
			return false;
		all = all * 60 + n;
	}
	*ret = minus ? -(int64_t)all : (int64_t)all;
	return parts == 3;
}

int64_t types_find_in_set(struct str text, struct str list)
{
	struct str item;
	if (memchr(text.p, ',', text.len))
		return 0;
	for (int64_t i = 1; str_split(&list, ',', &item); i++) {
		if (str_eq(item, text))
			return i;
	}
	return 0;
}

static size_t characters(struct str s)
{
	size_t n = 0;
	for (size_t i = 0; i < s.len; i++)
		n += begins_character(s.p[i]);
	return n;
}

/* The bytes of the first n characters. */
static size_t bytes_of(struct str s, size_t n)
{
	size_t i = 0;
	for (; i < s.len; i++) {
		if (begins_character(s.p[i]) && n-- == 0)
			break;
	}
	return i;
}

bool types_pad(struct str text, int64_t n, struct str with, bool left, struct buf *out)
{
	size_t have = characters(text), unit = characters(with);
	if (n < 0)
		return false;
	size_t want = (size_t)n, missing = want > have && unit ? want - have : 0;
	if (missing / (unit ? unit : 1) * with.len + text.len > out->max)
		return false;
	if (!left)
		(void)buf_add(out, text.p, bytes_of(text, want));
	for (size_t whole = missing / (unit ? unit : 1); whole > 0; whole--)
		(void)buf_add(out, with.p, with.len);
	if (unit)
		(void)buf_add(out, with.p, bytes_of(with, missing % unit));
	if (left)
		(void)buf_add(out, text.p, bytes_of(text, want));
	return !out->overflow;
}

bool types_conv(struct str number, int64_t from, int64_t to, struct buf *out)
{
	char text[65];
	size_t at = sizeof(text);
	struct str s = str_trim(number);
	bool minus = s.len && *s.p == '-';
	int64_t base = to < 0 ? -to : to, of = from < 0 ? -from : from;
	uint64_t v = 0;
	if (base < 2 || base > 36 || of < 2 || of > 36)
		return false;
	for (size_t i = minus; i < s.len && digit_of(s.p[i]) < of; i++) {
		if (__builtin_mul_overflow(v, (uint64_t)of, &v) ||
		    __builtin_add_overflow(v, (uint64_t)digit_of(s.p[i]), &v))
			v = UINT64_MAX;
	}
	if (minus && to > 0)
		v = -v;
	do {
		text[--at] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ"[v % (uint64_t)base];
		v /= (uint64_t)base;
	} while (v);
	if (minus && to < 0)
		(void)buf_addc(out, '-');
	return buf_add(out, text + at, sizeof(text) - at) == 0;
}

static size_t next_character(struct str text, size_t at)
{
	do
		at++;
	while (at < text.len && !begins_character(text.p[at]));
	return at;
}

struct str types_substring(struct str text, int64_t from, int64_t n)
{
	int64_t length = 0;
	size_t at = 0, end;
	for (size_t i = 0; from < 0 && i < text.len; i = next_character(text, i))
		length++;
	if (from < 0)
		from += length + 1;
	if (from <= 0 || n <= 0)
		return (struct str){ text.p, 0 };
	while (--from > 0 && at < text.len)
		at = next_character(text, at);
	for (end = at; n > 0 && end < text.len; n--)
		end = next_character(text, end);
	return (struct str){ text.p + at, end - at };
}
