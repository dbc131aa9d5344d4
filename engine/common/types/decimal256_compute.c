/* Arithmetic on the numbers of decimal256.h. Its cost follows the digits of the values, not those of their types. */
#include <assert.h>
#include <string.h>

#include "engine/common/types/decimal256.h"
#include "engine/common/types/divisor.h"

/* A decimal base makes scaling and the conversion from and to digits linear. */
enum { BASE = 1000000000, BASE_DIGITS = 9, LIMBS = 2 * (TYPES_BIG_DIGITS / BASE_DIGITS + 2) };

struct natural {
	int n;             /* without leading zeros */
	uint32_t v[LIMBS]; /* the least significant first */
};

static void trim(struct natural *x)
{
	while (x->n > 0 && !x->v[x->n - 1])
		x->n--;
}

/* The magnitude of v, unscaled for a scale that is at least its own. False: it has too many digits. */
static bool natural_of(const struct types_big *v, int scale, struct natural *ret)
{
	const int digits = v->n ? v->n + scale - v->scale : 0;
	if (digits > TYPES_BIG_DIGITS)
		return false;
	ret->n = 0;
	for (int end = digits; end > 0; end -= BASE_DIGITS) {
		uint32_t limb = 0;
		for (int i = end > BASE_DIGITS ? end - BASE_DIGITS : 0; i < end; i++)
			limb = limb * 10 + (i < v->n ? (uint32_t)(v->digits[i] - '0') : 0);
		ret->v[ret->n++] = limb;
	}
	return true;
}

/* In groups of three digits, which the processor computes in parallel. */
static void put_limb(uint32_t limb, char *to)
{
	const uint32_t groups[] = { limb / 1000000, limb / 1000 % 1000, limb % 1000 };
	for (int i = 0; i < 3; i++) {
		*to++ = (char)('0' + groups[i] / 100);
		*to++ = (char)('0' + groups[i] / 10 % 10);
		*to++ = (char)('0' + groups[i] % 10);
	}
}

static bool set_digits(const struct natural *x, struct types_big *ret)
{
	int n = x->n ? (x->n - 1) * BASE_DIGITS : 0;
	for (uint32_t top = x->n ? x->v[x->n - 1] : 0; top; top /= 10)
		n++;
	if (n > TYPES_BIG_DIGITS)
		return false;
	ret->n = n;
	ret->digits[n] = '\0';
	for (int i = 0; i < x->n - 1; i++) {
		n -= BASE_DIGITS;
		put_limb(x->v[i], ret->digits + n);
	}
	for (uint32_t top = x->n ? x->v[x->n - 1] : 0; top; top /= 10)
		ret->digits[--n] = (char)('0' + top % 10);
	return true;
}

static bool is_less(const struct natural *x, const struct natural *y)
{
	int i = x->n;
	while (x->n == y->n && i > 0 && x->v[i - 1] == y->v[i - 1])
		i--;
	return x->n != y->n ? x->n < y->n : i > 0 && x->v[i - 1] < y->v[i - 1];
}

/* Adds y times a factor, which may be negative, to the n limbs at x. Returns the carry. */
static int64_t add_multiple(uint32_t *x, int n, const struct natural *y, int64_t factor)
{
	int64_t carry = 0;
	for (int i = 0; i < n; i++) {
		const int64_t sum = x[i] + carry + (i < y->n ? y->v[i] * factor : 0);
		carry = sum / BASE - (sum % BASE < 0);
		x[i] = (uint32_t)(sum - carry * BASE);
	}
	return carry;
}

static void extend(struct natural *x, int n)
{
	assert(n <= LIMBS);
	while (x->n < n)
		x->v[x->n++] = 0;
}

static void multiply(const struct natural *x, const struct natural *y, struct natural *ret)
{
	ret->n = 0;
	extend(ret, x->n + y->n);
	for (int i = 0; i < x->n; i++)
		(void)add_multiple(ret->v + i, y->n + 1, y, x->v[i]);
	trim(ret);
}

/* x becomes the remainder. Each limb is estimated from the leading limbs and then corrected (Knuth, TAOCP 4.3.1). */
static void divide(struct natural *x, const struct natural *y, struct natural *ret)
{
	const int n = y->n;
	assert(n > 0);
	const uint64_t head = (uint64_t)y->v[n - 1] * BASE + (n > 1 ? y->v[n - 2] : 0);
	ret->n = x->n >= n ? x->n - n + 1 : 0;
	extend(x, x->n + 1);
	for (int i = ret->n; i-- > 0;) {
		uint32_t *part = x->v + i;
		const unsigned __int128 top =
			((unsigned __int128)part[n] * BASE + part[n - 1]) * BASE +
			(n > 1 ? part[n - 2] : 0);
		int64_t limb = (int64_t)(top / head);
		for (int64_t carry = add_multiple(part, n + 1, y, -limb); carry < 0; limb--)
			carry += add_multiple(part, n + 1, y, 1);
		ret->v[i] = (uint32_t)limb;
	}
	trim(x);
	trim(ret);
}

/* Returns the operand that holds the result. */
static struct natural *add(struct natural *x, struct natural *y, bool same_sign)
{
	struct natural *larger = is_less(x, y) ? y : x, *smaller = larger == x ? y : x;
	extend(larger, larger->n + 1);
	(void)add_multiple(larger->v, larger->n, smaller, same_sign ? 1 : -1);
	trim(larger);
	return larger;
}

bool types_big_compute(char op, struct types_big *a, const struct types_big *b, int scale)
{
	const bool aligned = op != '*' && op != '/', b_negative = b->negative != (op == '-');
	const int common = a->scale > b->scale ? a->scale : b->scale;
	/* One more digit of a quotient decides its rounding. */
	int computed = op == '*' ? a->scale + b->scale : op == '/' ? scale + 1 : common;
	if (op == '/' && computed + b->scale < a->scale)
		computed = a->scale - b->scale;
	struct natural x, y, z, *result = op == '%' ? &x : &z;
	if (!natural_of(a, aligned ? common : computed + (op == '/' ? b->scale : -b->scale), &x) ||
	    !natural_of(b, aligned ? common : b->scale, &y))
		return false;
	if (op == '+' || op == '-')
		result = add(&x, &y, a->negative == b_negative);
	else if (op == '*')
		multiply(&x, &y, &z);
	else if (y.n)
		divide(&x, &y, &z);
	else
		return false;
	a->negative = result == &z   ? a->negative != b_negative
	              : result == &y ? b_negative
	                             : a->negative;
	a->scale = computed;
	return set_digits(result, a) && types_big_rescale(a, scale, TYPES_HALF_UP) != TYPES_INVALID;
}

void types_big_of_integer(__int128 unscaled, int scale, struct types_big *ret)
{
	unsigned __int128 rest =
		unscaled < 0 ? -(unsigned __int128)unscaled : (unsigned __int128)unscaled;
	struct natural x;
	for (x.n = 0; rest > UINT64_MAX;) {
		const unsigned __int128 higher = types_divide128(rest, types_divisor_of(BASE));
		x.v[x.n++] = (uint32_t)(rest - higher * BASE);
		rest = higher;
	}
	for (uint64_t low = (uint64_t)rest; low; low /= BASE)
		x.v[x.n++] = (uint32_t)(low % BASE);
	ret->negative = unscaled < 0;
	ret->scale = scale;
	(void)set_digits(&x, ret);
}

bool types_big_integer(const struct types_big *v, __int128 *ret)
{
	__int128 n = 0;
	if (v->n > TYPES_DECIMAL_MAX)
		return false;
	for (int i = 0; i < v->n; i++)
		n = n * 10 + (v->digits[i] - '0');
	*ret = v->negative ? -n : n;
	return true;
}
