#include "engine/executor/functions/exact_batch.h"

#include "engine/common/types/divisor.h"

#define NONE DUCK_EXACT_NONE
#define INLINE static inline __attribute__((always_inline))

typedef unsigned __int128 magnitude;

__int128 duck_exact_power(int digits)
{
#define FOUR(x) (x), (x) * 10, (x) * 100, (x) * 1000
#define TWELVE(x) FOUR(x), FOUR((x) * 10000), FOUR((x) * 100000000)
#define E12 ((__int128)1000000000000)
	static const __int128 powers[] = { TWELVE((__int128)1),  TWELVE(E12),
		                           TWELVE(E12 * E12),    E12 * E12 * E12,
		                           E12 * E12 * E12 * 10, E12 * E12 * E12 * 100 };
	return digits < 0 || digits > TYPES_DECIMAL_MAX ? NONE : powers[digits];
}

INLINE bool is_short(__int128 x)
{
	return x == (int64_t)x;
}

/* Without a branch, since the signs of amounts are unpredictable. */
INLINE magnitude with_sign(magnitude x, bool negative)
{
	return (x ^ -(magnitude)negative) + negative;
}

INLINE __int128 product(__int128 x, __int128 y)
{
	if (__builtin_expect(is_short(x) && is_short(y), 1))
		return (__int128)(int64_t)x * (int64_t)y;
	magnitude size = 0;
	if (x == NONE || y == NONE ||
	    __builtin_mul_overflow(with_sign((magnitude)x, x < 0), with_sign((magnitude)y, y < 0),
	                           &size) ||
	    size >> 127)
		return NONE;
	return (__int128)with_sign(size, (x < 0) != (y < 0));
}

INLINE __int128 sum(__int128 x, __int128 y)
{
	__int128 z = 0;
	return x == NONE || y == NONE || __builtin_add_overflow(x, y, &z) ? NONE : z;
}

INLINE bool rounds_away(enum types_rounding how, bool negative, bool has_rest, bool has_half)
{
	return how == TYPES_HALF_UP ? has_half
	                            : has_rest & (how == (negative ? TYPES_FLOOR : TYPES_CEILING));
}

INLINE __int128 quotient(__int128 x, __int128 y, enum types_rounding how)
{
	if (x == NONE || y == NONE || !y)
		return NONE;
	const bool negative = (x < 0) != (y < 0);
	const magnitude n = with_sign((magnitude)x, x < 0), d = with_sign((magnitude)y, y < 0),
			q = d >> 64   ? n / d
	                    : n >> 64 ? types_divide_once(n, (uint64_t)d)
	                              : (uint64_t)n / (uint64_t)d,
			r = n - q * d;
	return (__int128)with_sign(q + rounds_away(how, negative, r != 0, r >= d - r), negative);
}

/* What a magnitude gets added, so that a truncating division rounds it. */
static magnitude bias_of(enum types_rounding how, bool negative, magnitude by)
{
	return how == TYPES_HALF_UP ? by / 2 : rounds_away(how, negative, true, true) ? by - 1 : 0;
}

/* x * up / by for positive constants. */
static void divide_all(__int128 *x, size_t n, __int128 up, __int128 by, enum types_rounding how)
{
	const struct types_divisor d = types_divisor_of((magnitude)by);
	const magnitude bias[] = { bias_of(how, false, d.by), bias_of(how, true, d.by) };
	const uint64_t limit = is_short(by) && is_short(up) ? INT64_MAX / (uint64_t)up : 0;
	size_t i = 0;
	for (; i < n && is_short(x[i]); i++) {
		const uint64_t sign = -((uint64_t)x[i] >> 63),
			       size = ((uint64_t)x[i] ^ sign) - sign;
		if (size >= limit)
			break;
		const uint64_t q =
			types_divide64(size * (uint64_t)up + (uint64_t)bias[sign & 1], d);
		x[i] = (int64_t)((q ^ sign) - sign);
	}
	/* After one long value, a choice for each would be mispredicted. */
	for (; i < n; i++) {
		const __int128 v = up == 1 ? x[i] : product(x[i], up);
		const magnitude q =
			types_divide128(with_sign((magnitude)v, v < 0) + bias[v < 0], d);
		x[i] = v == NONE ? NONE : (__int128)with_sign(q, v < 0);
	}
}

static void scale_all(__int128 *x, size_t n, __int128 up)
{
	for (size_t i = 0; up != 1 && i < n; i++)
		x[i] = product(x[i], up);
}

static void divide_by_constant(__int128 *x, size_t n, __int128 up, __int128 by,
                               enum types_rounding how)
{
	for (; up != NONE && by && up % 10 == 0 && by % 10 == 0; by /= 10)
		up /= 10;
	if (by == 1)
		scale_all(x, n, up);
	else if (by > 0 && up > 0 && n > 1)
		divide_all(x, n, up, by, how);
	else
		for (size_t i = 0; i < n; i++)
			x[i] = quotient(product(x[i], up), by, how);
}

static void divide(const struct duck_exact_step *s, __int128 *a, const __int128 *b, size_t n)
{
	const int more = s->scale - s->a_scale + s->b_scale;
	const __int128 up = duck_exact_power(more > 0 ? more : 0),
		       down = duck_exact_power(more < 0 ? -more : 0);
	if (s->b_is_constant)
		divide_by_constant(a, n, up, product(*b, down), s->how);
	for (size_t i = 0; !s->b_is_constant && i < n; i++)
		a[i] = quotient(product(a[i], up), down == 1 ? b[i] : product(b[i], down), s->how);
}

static void round_all(const struct duck_exact_step *s, __int128 *x, size_t n, __int128 places)
{
	const int kept = places > s->a_scale          ? s->a_scale
	                 : places < -TYPES_BIG_DIGITS ? -TYPES_BIG_DIGITS
	                                              : (int)places;
	divide_by_constant(x, n, 1, duck_exact_power(s->a_scale - kept), s->how);
	scale_all(x, n, duck_exact_power(s->scale - kept));
}

INLINE __int128 rest(__int128 x, __int128 y)
{
	return x == NONE || y == NONE || !y ? NONE : x % y;
}

/* The operations whose operands get the scale of the result. */
static void aligned(const struct duck_exact_step *s, __int128 *a, const __int128 *b, size_t n)
{
	__int128 up = duck_exact_power(s->scale - s->b_scale);
	if (s->op == DUCK_EXACT_SUBTRACT && up != NONE)
		up = -up;
	scale_all(a, n, duck_exact_power(s->scale - s->a_scale));
	for (size_t i = 0; s->op == DUCK_EXACT_REMAINDER && i < n; i++)
		a[i] = rest(a[i], product(b[i], up));
	for (size_t i = 0; s->op != DUCK_EXACT_REMAINDER && i < n; i++)
		a[i] = sum(a[i], product(b[i], up));
}

void duck_exact_batch(const struct duck_exact_step *s, __int128 *a, const __int128 *b, size_t n)
{
	switch (s->op) {
	case DUCK_EXACT_MULTIPLY:
		for (size_t i = 0; i < n; i++)
			a[i] = product(a[i], b[i]);
		scale_all(a, n, duck_exact_power(s->scale - s->a_scale - s->b_scale));
		break;
	case DUCK_EXACT_DIVIDE:
		divide(s, a, b, n);
		break;
	case DUCK_EXACT_ROUND:
		for (size_t i = 0, run = s->b_is_constant ? n : 1; i < n; i += run)
			round_all(s, a + i, run, b[i]);
		break;
	default:
		aligned(s, a, b, n);
	}
}

/* Returns the bits of all magnitudes, those of negative values less one. */
INLINE magnitude short_loop(bool multiplies, bool wide, const int64_t *a, const int64_t *b,
                            int64_t a_up, int64_t b_up, size_t n, int64_t *restrict out)
{
	uint64_t low_bits = 0, high_bits = 0;
	for (size_t i = 0; i < n; i++) {
		const __int128 v = multiplies ? (__int128)a[i] * b[i]
		                              : (__int128)a[i] * a_up + (__int128)b[i] * b_up;
		const int64_t low = (int64_t)v, high = (int64_t)(v >> 64), sign = high >> 63;
		low_bits |= (uint64_t)(low ^ sign);
		high_bits |= (uint64_t)(high ^ sign);
		out[wide ? 2 * i : i] = low;
		if (wide)
			out[2 * i + 1] = high;
	}
	return (magnitude)high_bits << 64 | low_bits;
}

bool duck_exact_short_batch(const struct duck_exact_step *s, const int64_t *a, const int64_t *b,
                            size_t n, int precision, void *out)
{
	const __int128 a_up = duck_exact_power(s->scale - s->a_scale),
		       b_up = duck_exact_power(s->scale - s->b_scale);
	const bool wide = precision > 18;
	magnitude bits = 0;
	if (s->op == DUCK_EXACT_MULTIPLY && s->scale == s->a_scale + s->b_scale) {
		bits = wide ? short_loop(true, true, a, b, 0, 0, n, out)
		            : short_loop(true, false, a, b, 0, 0, n, out);
	} else if (s->op <= DUCK_EXACT_SUBTRACT && is_short(a_up) && is_short(b_up)) {
		const int64_t up = (int64_t)a_up,
			      by = (int64_t)(s->op == DUCK_EXACT_ADD ? b_up : -b_up);
		bits = wide ? short_loop(false, true, a, b, up, by, n, out)
		            : short_loop(false, false, a, b, up, by, n, out);
	} else {
		return false;
	}
	return bits + 1 < (magnitude)duck_exact_power(precision);
}
