#include "engine/common/formats/typed.h"

#include <sys/param.h>

#include "engine/common/formats/bytes.h"
#include "engine/common/formats/calendar.h"
#include "engine/common/types/json.h"
#include "engine/common/types/json_path.h"

enum { HEADER = 1 + sizeof(uint32_t), DECIMAL_BYTES = 64, SCALE_MAX = 1000 };

size_t typed_begin(struct buf *out, enum typed_kind kind)
{
	(void)buf_add(out, (char[HEADER]){ (char)kind }, HEADER);
	return out->len;
}

void typed_end(struct buf *out, size_t begun)
{
	const uint32_t size = (uint32_t)(out->len - begun);
	if (!out->overflow)
		memcpy(out->p + begun - sizeof(size), &size, sizeof(size));
}

void typed_add(struct buf *out, enum typed_kind kind, struct str content)
{
	const size_t begun = typed_begin(out, kind);
	if (content.len)
		(void)buf_add(out, content.p, content.len);
	typed_end(out, begun);
}

void typed_add_count(struct buf *out, enum typed_kind kind, int64_t count, int per_second)
{
	const struct typed_count c = { count, per_second };
	typed_add(out, kind,
	          (struct str){ (const char *)&c, per_second == 1 ? sizeof(count) : sizeof(c) });
}

bool typed_add_decimal(struct buf *out, struct str unscaled, int64_t scale)
{
	if (!unscaled.len || unscaled.len > DECIMAL_BYTES || scale > SCALE_MAX ||
	    scale < -SCALE_MAX)
		return false;
	const size_t begun = typed_begin(out, TYPED_DECIMAL);
	(void)buf_add(out, &(int16_t){ (int16_t)scale }, sizeof(int16_t));
	(void)buf_add(out, unscaled.p, unscaled.len);
	typed_end(out, begun);
	return true;
}

enum typed_kind typed_kind(struct str value)
{
	return value.len < HEADER ? TYPED_NULL : (enum typed_kind)(uint8_t)*value.p;
}

struct str typed_content(struct str value)
{
	return value.len < HEADER ? STR_LIT("")
	                          : (struct str){ value.p + HEADER, value.len - HEADER };
}

static bool cut(struct str *rest, struct str *ret)
{
	uint32_t size;
	if (rest->len < HEADER)
		return false;
	memcpy(&size, rest->p + 1, sizeof(size));
	if (size > rest->len - HEADER)
		return false;
	*ret = (struct str){ rest->p, HEADER + (size_t)size };
	*rest = (struct str){ rest->p + ret->len, rest->len - ret->len };
	return true;
}

bool typed_next(struct str *rest, struct str *key, struct str *value)
{
	return (!key || cut(rest, key)) && cut(rest, value);
}

static struct str content_if(struct str value, enum typed_kind kind)
{
	return typed_kind(value) == kind ? typed_content(value) : STR_LIT("");
}

struct str typed_member(struct str record, struct str name, bool any_case)
{
	for (struct str rest = content_if(record, TYPED_RECORD), key, value;
	     typed_next(&rest, &key, &value);)
		if ((any_case ? str_caseeq : str_eq)(typed_content(key), name))
			return value;
	return (struct str){ 0 };
}

/* == paths =================================================================================================== */
/* The member of this key, or else item n. */
static struct str step_into(struct str value, const struct str *key, uint64_t n)
{
	struct str rest = content_if(value, key ? TYPED_RECORD : TYPED_ARRAY), name = STR_LIT("");
	for (uint64_t i = 0; typed_next(&rest, key ? &name : NULL, &value); i++)
		if (key ? types_json_is_named(*key, typed_content(name)) : i == n)
			return value;
	return (struct str){ 0 };
}

static struct str follow(struct str value, struct str path, bool bare)
{
	for (; path.len; bare = false) {
		struct str key;
		uint64_t n = 0;
		bool is_key;
		if (!types_json_next_step(&path, bare, &key, &n, &is_key))
			return (struct str){ 0 };
		value = step_into(value, is_key ? &key : NULL, n);
	}
	return value;
}

/* Appends nothing if the path finds nothing. */
/* NOLINTNEXTLINE(misc-no-recursion): at most TYPES_JSON_LEVELS levels */
static void add_found(struct buf *out, struct str value, struct str path, bool bare, int level)
{
	uint64_t first = 0, end = 0;
	const struct str slice = types_json_find_slice(path, &first, &end);
	const size_t head = slice.p ? (size_t)(slice.p - path.p) : path.len;
	value = follow(value, (struct str){ path.p, head }, bare);
	if (!slice.p && typed_kind(value) != TYPED_NULL)
		(void)buf_add(out, value.p, value.len);
	if (!slice.p || typed_kind(value) != TYPED_ARRAY || level > TYPES_JSON_LEVELS)
		return;
	const struct str tail = { slice.p + slice.len, path.len - head - slice.len };
	const size_t begun = typed_begin(out, TYPED_ARRAY);
	struct str rest = typed_content(value), item;
	for (uint64_t i = 0; i < end && typed_next(&rest, NULL, &item); i++)
		if (i >= first)
			add_found(out, item, tail, false, level + 1);
	typed_end(out, begun);
}

struct str typed_find(struct str value, struct str path, struct buf *scratch)
{
	const bool bare = types_json_strip_root(&path);
	uint64_t first, end;
	if (!types_json_find_slice(path, &first, &end).p)
		return follow(value, path, bare);
	buf_reset(scratch);
	add_found(scratch, value, path, bare, 0);
	return scratch->len && !scratch->overflow ? buf_str(scratch) : (struct str){ 0 };
}

/* == scalars ================================================================================================= */
struct typed_count typed_count(struct str value)
{
	const struct str content = typed_content(value);
	struct typed_count c = { 0, 1 };
	memcpy(&c, content.p, MIN(content.len, sizeof(c)));
	return c;
}

struct str typed_decimal(struct str value, int *ret_scale)
{
	const struct str content = typed_content(value);
	int16_t scale = 0;
	const size_t n = MIN(content.len, sizeof(scale));
	memcpy(&scale, content.p, n);
	*ret_scale = scale;
	return (struct str){ content.p + n, MIN(content.len - n, DECIMAL_BYTES) };
}

double typed_real(struct str value)
{
	const struct str content = typed_content(value);
	float narrow = 0;
	double wide = 0;
	if (content.len == sizeof(narrow))
		memcpy(&narrow, content.p, sizeof(narrow));
	if (content.len == sizeof(wide))
		memcpy(&wide, content.p, sizeof(wide));
	return content.len == sizeof(narrow) ? (double)narrow : wide;
}

bool typed_scaled(struct str value, int scale, __int128 *ret)
{
	const __int128 limit = (__int128)(~(unsigned __int128)0 >> 1) / 10;
	int own = 0;
	if (typed_kind(value) == TYPED_INTEGER) {
		*ret = typed_count(value).count;
	} else if (typed_kind(value) == TYPED_DECIMAL) {
		const struct str unscaled = typed_decimal(value, &own);
		if (unscaled.len > sizeof(*ret))
			return false;
		*ret = bytes_signed(unscaled, true);
	} else {
		return false;
	}
	for (; own > scale && *ret % 10 == 0; own--)
		*ret /= 10;
	for (; own < scale && *ret <= limit && *ret >= -limit; own++)
		*ret *= 10;
	return own == scale;
}

bool typed_micros(struct str value, int64_t *ret)
{
	const enum typed_kind kind = typed_kind(value);
	if (kind != TYPED_DATE && kind != TYPED_LOCAL && kind != TYPED_INSTANT)
		return false;
	const struct typed_count c = typed_count(value);
	if (c.per_second > CALENDAR_SECOND) {
		const int64_t per_micro = c.per_second / CALENDAR_SECOND;
		*ret = c.count / per_micro;
		return c.count % per_micro == 0;
	}
	return !__builtin_mul_overflow(
		       c.count, kind == TYPED_DATE ? CALENDAR_DAY : CALENDAR_SECOND / c.per_second,
		       ret) &&
	       calendar_holds(*ret);
}
