/* The loops for steps whose result or operands exceed 64 bits. Arithmetic is unsigned, because the value of a NULL may be anything. */
#include "engine/common/types/divisor.h"
#include "engine/executor/preagg/expr_priv.h"
#include "engine/executor/scan/condition.h"

typedef unsigned __int128 wide;

struct operands {
	size_t n;
	const struct preagg_register *a, *b, *c;
};

#define EACH(...)                        \
	for (size_t i = 0; i < x.n; i++) \
	put(out, i, (__VA_ARGS__))

SEGMENT_INLINE wide at(const struct preagg_register *r, size_t i)
{
	return (wide)preagg_wide_value(r, i);
}

SEGMENT_INLINE void put(struct preagg_register *r, size_t i, wide value)
{
	r->values[i] = (int64_t)value;
	r->high[i] = (int64_t)(value >> 64);
}

/* sign: -1 to negate, or 0. */
SEGMENT_INLINE wide with_sign(wide value, int64_t sign)
{
	const wide mask = (wide)sign;
	return (value ^ mask) - mask;
}

/* a * up / b, rounded half away from zero. */
SEGMENT_INLINE wide quotient(wide a, uint64_t up, int64_t b)
{
	const int64_t sign = (int64_t)(a >> 64) >> 63;
	const uint64_t by = (uint64_t)with_sign((wide)b, b >> 63) + !b;
	return with_sign(types_divide_once(with_sign(a, sign) * up + by / 2, by), sign ^ b >> 63);
}

SEGMENT_INLINE void scale(int64_t up, __int128 by, struct operands x,
                          struct preagg_register *restrict out)
{
	const struct types_divisor d = types_divisor_of((wide)magnitude(by));
	if (by == 1) {
		EACH(at(x.a, i) * (uint64_t)up);
		return;
	}
	for (size_t i = 0; i < x.n; i++) {
		const int64_t sign = x.a->high[i] >> 63;
		const wide size = with_sign(at(x.a, i), sign) * (uint64_t)up + d.by / 2;
		put(out, i, with_sign(types_divide128(size, d), sign ^ (int64_t)(by >> 127)));
	}
}

SEGMENT_INLINE void divide_by_constant(int64_t up, int64_t by, struct operands x,
                                       struct preagg_register *restrict out)
{
	reduce(&up, &by);
	scale(up, by, x, out);
}

SEGMENT_INLINE wide order_of(__int128 a, __int128 b, unsigned orders)
{
	return !!((int)orders &
	          ((a < b) * SCAN_LESS | (a == b) * SCAN_EQUAL | (a > b) * SCAN_GREATER));
}

/* mask: -1 for a, or 0. */
SEGMENT_INLINE wide chosen(int64_t mask, wide a, wide b)
{
	const wide bits = (wide)mask;
	return b ^ ((a ^ b) & bits);
}

/* Converts an integer of `width` bytes. The conversion of 64 bits is a single instruction. */
SEGMENT_INLINE double real_of(size_t width, __int128 value)
{
	return width < sizeof(value) || value == (int64_t)value ? (double)(int64_t)value
	                                                        : (double)value;
}

/* Zero has one bit. */
SEGMENT_INLINE int bits_of(wide value)
{
	return value >> 64 ? 128 - __builtin_clzll((uint64_t)(value >> 64))
	                   : 64 - __builtin_clzll((uint64_t)value | 1);
}

/* Returns the DOUBLE nearest to size / 10^places. `fives` is 5^places, which has at most 89 bits. */
SEGMENT_INLINE double nearest_real(wide size, int places, struct types_divisor fives)
{
	/* The dividend is shifted so that the quotient has 61 or 62 bits, if need be in two steps. */
	const int up = 128 - bits_of(size), missing = bits_of(fives.by) + 61 - 128;
	wide whole = types_divide128(size << up, fives), rest = (size << up) - whole * fives.by;
	if (missing >= 0) {
		const wide more = types_divide128(rest << missing, fives);
		rest = (rest << missing) - more * fives.by;
		whole = whole << missing | more;
	} else {
		rest |= whole << (128 + missing);
		whole >>= -missing;
	}
	const double unit = preagg_real((int64_t)(1023 - up - missing - places) << 52);
	/* The last bit distinguishes a tie from a value just above it. */
	return (double)((int64_t)whole | (rest != 0)) * unit;
}

/* DuckDB rounds a decimal with places only once. */
static void cast_to_real(const struct scan_type *from, struct operands x, int64_t *restrict out)
{
	const int places = (int)from->scale;
	const struct types_divisor fives = types_divisor_of((wide)power_of_ten(places) >> places);
	for (size_t i = 0; !places && i < x.n; i++)
		out[i] = stored(real_of(from->width, preagg_wide_value(x.a, i)));
	for (size_t i = 0; places && i < x.n; i++) {
		const int64_t sign = x.a->high[i] >> 63;
		const double size = nearest_real(with_sign(at(x.a, i), sign), places, fives);
		out[i] = stored(size * (double)(sign | 1));
	}
}

void preagg_extend(struct preagg_register *r, size_t n)
{
	for (size_t i = 0; i < n; i++)
		r->high[i] = r->values[i] >> 63;
}

void preagg_run_wide(const struct preagg_step *steps, size_t index, size_t n,
                     struct preagg_register *r)
{
	const struct preagg_step *step = &steps[index], *a = &steps[step->args[0]],
				 *b = &steps[step->args[1]];
	const struct operands x = { n, &r[step->args[0]], &r[step->args[1]], &r[step->args[2]] };
	struct preagg_register *restrict out = &r[index];
	const int64_t power = step->value;
	if (step->op == OP_MULTIPLY && !preagg_step_is_wide(a) && !preagg_step_is_wide(b)) {
		EACH((wide)((__int128)x.a->values[i] * x.b->values[i]));
		return;
	}
	for (size_t i = 0; i < ARRAY_LEN(step->args); i++)
		if (!preagg_step_is_wide(&steps[step->args[i]]) &&
		    (!i || (step->op != OP_DIVIDE && step->args[i] != step->args[0])))
			preagg_extend(&r[step->args[i]], n);
	if (step->type.id == XCHG_DOUBLE)
		cast_to_real(&a->type, x, out->values);
	else if (step->op == OP_CAST && step->type.scale < a->type.scale)
		scale(1, power_of_ten((int)(a->type.scale - step->type.scale)), x, out);
	else if (step->op == OP_CAST)
		scale(power, 1, x, out);
	else if (step->op == OP_DIVIDE && b->op == OP_CONSTANT && b->value)
		divide_by_constant(power, b->value, x, out);
	else if (step->op == OP_DIVIDE)
		EACH(quotient(at(x.a, i), (uint64_t)power, x.b->values[i]));
	else if (step->op == OP_NEGATE)
		EACH(-at(x.a, i));
	else if (step->op == OP_ABS)
		EACH(with_sign(at(x.a, i), x.a->high[i] >> 63));
	else if (step->op == OP_ADD)
		EACH(at(x.a, i) + at(x.b, i));
	else if (step->op == OP_SUBTRACT)
		EACH(at(x.a, i) - at(x.b, i));
	else if (step->op == OP_MULTIPLY)
		EACH(at(x.a, i) * at(x.b, i));
	else if (step->op == OP_COALESCE)
		EACH(chosen(-(int64_t)x.a->valid[i], at(x.a, i), at(x.b, i)));
	else if (step->op == OP_IF)
		EACH(chosen(-(x.a->values[i] & x.a->valid[i]), at(x.b, i), at(x.c, i)));
	else
		EACH(order_of(preagg_wide_value(x.a, i), preagg_wide_value(x.b, i), step->orders));
}
