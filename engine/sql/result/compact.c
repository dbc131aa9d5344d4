#include "engine/sql/result/compact.h"

#include <sys/param.h>

#include "engine/common/types/decimal256.h"

void sql_extent_add(struct sql_extent *e, const struct xchg_vector *v, uint32_t rows)
{
	struct types_big value;
	for (uint32_t i = 0; i < rows; i++) {
		if (v->validity && !(v->validity[i / 8] >> i % 8 & 1))
			continue;
		const struct str packed = { (const char *)v->data + v->offsets[i],
			                    v->offsets[i + 1] - v->offsets[i] };
		if (!types_big_unpack(packed, &value)) {
			e->digits = TYPES_BIG_DIGITS;
			return;
		}
		const int digits = value.n - value.scale;
		while (value.n && value.digits[value.n - 1] == '0')
			value.n--;
		e->digits = MAX(e->digits, digits);
		e->places = MAX(e->places, value.n ? value.n - digits : 0);
	}
}

/* Two fixed scales are preferred, so that a report's type rarely changes with its data. */
unsigned sql_compact_scale(struct types_type type, struct sql_extent e)
{
	enum { AMOUNT_PLACES = 28, TOTAL_PLACES = 18 };
	const int room = TYPES_DECIMAL_MAX - e.digits,
		  preferred = MIN(type.scale, AMOUNT_PLACES) <= room ? AMOUNT_PLACES : TOTAL_PLACES,
		  scale = MAX(MIN(type.scale, preferred), e.places);
	return scale <= room ? (unsigned)scale : 0;
}
