#include "engine/executor/scan/origin.h"

#include <inttypes.h>

#include "engine/common/types/value.h"

enum { FACTOR_DIGITS_MAX = 18, FLOAT_INFINITY = 0x7f800000 };
#define DAY_US 86400000000LL

static bool widen_number(const struct scan_type *from, const struct scan_type *to,
                         struct scan_origin *o)
{
	if (!from->digits || !to->digits || (from->id == XCHG_DECIMAL && to->id != XCHG_DECIMAL) ||
	    to->scale < from->scale || to->scale - from->scale > FACTOR_DIGITS_MAX ||
	    to->digits - to->scale < from->digits - from->scale)
		return false;
	for (unsigned scale = from->scale; scale < to->scale; scale++)
		o->factor *= 10;
	o->kind = o->factor > 1 ? SCAN_SCALED : SCAN_STORED;
	return true;
}

bool scan_origin_widen(int column, const char *from, const char *to, struct scan_origin *ret)
{
	struct scan_type a, b;
	*ret = (struct scan_origin){ .kind = SCAN_STORED, .column = column, .factor = 1 };
	if (strcmp(from, to) == 0)
		return true;
	if (!scan_type_parse(from, &a) || !scan_type_parse(to, &b))
		return false;
	if (a.id == XCHG_FLOAT && b.id == XCHG_DOUBLE)
		ret->kind = SCAN_FROM_FLOAT;
	else if (a.id == XCHG_DATE && b.id == XCHG_TIMESTAMP)
		*ret = (struct scan_origin){ .kind = SCAN_SCALED,
			                     .column = column,
			                     .factor = DAY_US };
	else
		return (a.id == b.id && !a.digits && a.id != XCHG_NESTED) ||
		       widen_number(&a, &b, ret);
	return true;
}

struct scan_origin scan_origin_constant(enum segment_kind kind, struct str value)
{
	static const uint64_t zeros[(SEGMENT_GROUP_ROWS + SEGMENT_PADDING) / sizeof(uint64_t)];
	struct segment_page *p =
		xcalloc(1, sizeof(*p) + 2 * sizeof(*p->offsets) + value.len + SEGMENT_PADDING);
	*p = (struct segment_page){
		.width = 1, .valid = value.p ? NULL : zeros, .codes = zeros, .memory = sizeof(*p)
	};
	const __int128 wide = kind == SEGMENT_WIDE && value.p ? segment_wide_of(value) : 0;
	if (kind == SEGMENT_BYTES || wide != (int64_t)wide) {
		uint32_t *offsets = (uint32_t *)(p + 1);
		offsets[1] = (uint32_t)value.len;
		p->entries = 1;
		p->offsets = offsets;
		p->bytes = memcpy(offsets + 2, value.p ? value.p : "", value.len);
	} else if (value.p) {
		memcpy(&p->base, value.p, sizeof(p->base));
	}
	return (struct scan_origin){ .kind = SCAN_CONSTANT, .column = -1, .constant = p };
}

void scan_origin_release(struct scan_origin *o)
{
	free(TAKE_PTR(o->constant));
}

char *scan_origin_name(const struct scan_origin *o, enum segment_kind kind)
{
	struct buf name = BUF_INIT(SIZE_MAX / 4);
	const struct segment_page *p = o->constant;
	(void)buf_addf(&name, "%d:%d:%d:%" PRId64 ":%d:%s", o->kind, kind, o->column,
	               p ? p->base : o->factor, p ? !p->valid : o->zone.offset,
	               o->zone.name ? o->zone.name : "");
	for (size_t i = 0; p && p->offsets && i < p->offsets[1]; i++)
		(void)buf_addf(&name, "%02x", (uint8_t)p->bytes[i]);
	return buf_take(&name);
}

static int64_t from_float(int64_t stored)
{
	/* Only the bounds of a zone map lie beyond the floats. */
	if (stored > INT32_MAX || stored < ~(int64_t)FLOAT_INFINITY)
		return stored < 0 ? INT64_MIN : INT64_MAX;
	const int32_t bits = (int32_t)scan_float_order(sizeof(float), stored);
	float value;
	memcpy(&value, &bits, sizeof(value));
	return scan_stored_int(sizeof(double), true, &(double){ value }, 0);
}

/* Infinite times stay so. */
static int64_t local_time(const struct data_zone *zone, int64_t instant)
{
	int64_t local = instant;
	bool finite = instant < INT64_MAX && instant > -INT64_MAX;
	return finite && data_zone_convert(&(struct data_zone){ 0 }, zone, &local) ? local
	                                                                           : instant;
}

static __int128 convert(const struct scan_origin *o, __int128 value)
{
	if (o->kind == SCAN_SCALED) /* unsigned: a foreign file may exceed its own precision */
		return (__int128)((unsigned __int128)value * (uint64_t)o->factor);
	return o->kind == SCAN_FROM_FLOAT ? from_float((int64_t)value)
	                                  : local_time(&o->zone, (int64_t)value);
}

struct segment_page_info scan_origin_zone(const struct scan_origin *o, enum segment_kind kind,
                                          const struct segment *s, uint32_t group)
{
	const struct segment_page *p = o->constant;
	if (p)
		return (struct segment_page_info){ .min = segment_order_key(kind, p, 0),
			                           .max = segment_order_key(kind, p, 0),
			                           .nulls = p->valid
			                                            ? (uint16_t)s->group_rows[group]
			                                            : 0,
			                           .entries = (uint16_t)p->entries };
	struct segment_page_info z = s->pages[(size_t)o->column * s->n_groups + group];
	if (o->kind == SCAN_FROM_TEXT)
		return (struct segment_page_info){ .min = INT64_MIN,
			                           .max = INT64_MAX,
			                           .nulls = z.nulls,
			                           .unknown = z.unknown,
			                           .entries = 1,
			                           .inexact = true };
	/* A clock that is set back, by a day at most, shows a later instant as an earlier time. */
	const int64_t slack = o->zone.history ? DAY_US : 0;
	const __int128 min = convert(o, z.min) - slack, max = convert(o, z.max) + slack;
	z.inexact |= slack > 0;
	z.min = segment_clamp(min);
	z.max = segment_clamp(max);
	z.entries = kind == SEGMENT_WIDE && (z.entries || z.min != min || z.max != max);
	z.bloom_words = 0;
	return z;
}

struct segment_page *scan_origin_page(const struct scan_origin *o, enum segment_kind kind,
                                      const struct segment_page *stored, uint32_t rows)
{
	if (o->constant) {
		struct segment_page *p = memcpy(xmalloc(sizeof(*p)), o->constant, sizeof(*p));
		p->rows = rows;
		return p;
	}
	const bool wide = kind == SEGMENT_WIDE;
	autofree bool *nulls = xcalloc(rows, sizeof(*nulls));
	autofree __int128 *wides = wide ? xcalloc(rows + SEGMENT_PADDING, sizeof(*wides)) : NULL;
	autofree struct str *strings = wide ? xcalloc(rows, sizeof(*strings)) : NULL;
	autofree int64_t *ints = wide ? NULL : xcalloc(rows, sizeof(*ints));
	for (size_t row = 0; row < rows; row++) {
		nulls[row] = segment_is_null(stored, row);
		__int128 value = 0;
		if (!nulls[row] && o->kind == SCAN_FROM_TEXT)
			nulls[row] = !types_integer_of(segment_string(stored, row), &value);
		else if (!nulls[row])
			value = convert(o, segment_wide(stored, row));
		if (wide) {
			wides[row] = value;
			strings[row] = (struct str){ (const char *)&wides[row], sizeof(*wides) };
		} else {
			ints[row] = segment_clamp(value);
		}
	}
	return segment_page_of(kind, (struct segment_values){ nulls, ints, strings }, rows);
}
