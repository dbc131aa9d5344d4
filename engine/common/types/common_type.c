/* Implicit coercion: the common type of two types. */
#include <float.h>
#include <stdint.h>
#include <string.h>

#include "engine/common/types/types.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/narrowed.h"
#include "lib/base/mem.h"

/* Rows and columns of the tables; `-`: StarRocks refuses the pair, `c`: a decimal for both (below). */
static const char order_of[] = "b1248hfrcdtsx";
enum { WIDTH = sizeof(order_of) - 1 };

/* TypeManager.getAssignmentCompatibleType() and the compatibility matrix of Type.java, not strict. */
static const char one_column[WIDTH][WIDTH + 1] = {
	"b1248hfrc--s-", /* BOOLEAN */
	"11248hfrc--s-", /* TINYINT */
	"22248hfrc--s-", /* SMALLINT */
	"44448hrrc4-s-", /* INT */
	"88888hrrc88s-", /* BIGINT */
	"hhhhhhrrchhs-", /* LARGEINT */
	"fffrrrfrr--s-", /* FLOAT */
	"rrrrrrrrr-rs-", /* DOUBLE */
	"ccccccrrcrrs-", /* DECIMAL */
	"---48h--rdts-", /* DATE */
	"----8h-rrtts-", /* DATETIME */
	"sssssssssssss", /* VARCHAR */
	"-----------sx", /* VARBINARY */
};

/* TypeManager.getCompatibleTypeForBinary(); text = number compares as decimals, cbo_eq_base_type's default since 3.3. */
static const char equal[WIDTH][WIDTH + 1] = {
	"b1248hfrcrrr-", "11248hfrcdtc-", "22248hfrcdtc-", "44448hfrcdtc-", "88888hfrcdtc-",
	"hhhhhhfrcdtc-", "fffffffrrrrr-", "rrrrrrrrrrrr-", "ccccccrrcrrc-", "rdddddrrrdtt-",
	"rtttttrrrttt-", "rcccccrrcttsx", "-----------xx",
};

/* The same for < and its like: text meets a number as DOUBLE. */
static const char order[WIDTH][WIDTH + 1] = {
	"b1248hfrcrrr-", "11248hfrcdtr-", "22248hfrcdtr-", "44448hfrcdtr-", "88888hfrcdtr-",
	"hhhhhhfrcdtr-", "fffffffrrrrr-", "rrrrrrrrrrrr-", "ccccccrrcrrr-", "rdddddrrrdtt-",
	"rtttttrrrttt-", "rrrrrrrrrttsx", "-----------xx",
};

/* TypeManager.getCompatibleTypeForBetweenAndIn(); IN has text and exact numbers meet as = has. */
static const char between[WIDTH][WIDTH + 1] = {
	"b1248hrrcrrr-", "11248hrrcrrr-", "22248hrrcrrr-", "44448hrrcrrr-", "88888hrrcrrr-",
	"hhhhhhrrcrrr-", "rrrrrrfrrrrr-", "rrrrrrrrrrrr-", "ccccccrrcrrr-", "rrrrrrrrrdss-",
	"rrrrrrrrrsts-", "rrrrrrrrrsssx", "-----------xx",
};

/* Digits before the point that hold every value (getAssigmentCompatibleTypeOfDecimalV3). */
static struct types_type as_decimal(struct types_type t)
{
	static const int digits[TYPES_N] = {
		[TYPES_BOOLEAN] = 1, [TYPES_TINYINT] = 3, [TYPES_SMALLINT] = 5,
		[TYPES_INT] = 10,    [TYPES_BIGINT] = 19, [TYPES_LARGEINT] = 39
	};
	return t.kind == TYPES_DECIMAL || t.kind == TYPES_DECIMAL256
	               ? t
	               : types_decimal(digits[t.kind], 0);
}

static int larger(int a, int b)
{
	return a > b ? a : b;
}

static int smaller(int a, int b)
{
	return a < b ? a : b;
}

int types_integer_digits(struct types_type t)
{
	t = as_decimal(t);
	return t.precision - t.scale;
}

/* DecimalV3FunctionAnalyzer.rectifyAggregationFunction(): more digits behind the point leave none for a sum. */
static int summed_scale(int scale)
{
	enum { SCALE_MAX = 18 };
	return scale > SCALE_MAX ? SCALE_MAX : scale;
}

/* == origins ================================================================================================= */
enum {
	EXTENDED_DIGITS = 12, /* that additional places must leave */
	PRODUCT_PLACES = 56,  /* leaves 20 of 76 digits */
	QUOTIENT_PLACES = 6,
	ROW_DIGITS = 15, /* no sum has more values */
};

static int needed_digits(struct types_type t)
{
	return t.origin.digits ? t.origin.digits : types_integer_digits(t);
}

static int bound_of(struct types_type t)
{
	if (t.origin.floored)
		return types_integer_digits(types_of(TYPES_LARGEINT));
	return t.origin.bound ? t.origin.bound : types_integer_digits(t);
}

static struct types_type bounded(struct types_type t, int digits)
{
	if (types_is_decimal(t))
		t.origin.bound = (uint8_t)smaller(larger(digits, 1), UINT8_MAX);
	return t;
}

static int unrounded_scale(struct types_type t)
{
	return larger(t.scale, t.origin.places);
}

static bool is_wide(struct types_type t)
{
	return t.kind == TYPES_DECIMAL256 || t.origin.narrowed;
}

/* It comes from a column, a cast or a literal above 38 digits. */
static bool is_declared_wide(struct types_type t)
{
	return t.kind == TYPES_DECIMAL256 && !t.origin.digits;
}

/* t is computed from a and b, and has at most `most` integer digits. Such bounds soon exceed 38 digits, but amounts do not grow. */
static struct types_type derived(struct types_type t, struct types_type a, struct types_type b,
                                 int most)
{
	t.origin = (struct types_origin){ 0 };
	if (is_declared_wide(a) || is_declared_wide(b) ||
	    !(types_is_decimal(t) || types_is_integer(t)))
		return t;
	t.origin.places = (uint8_t)summed_scale(larger(unrounded_scale(a), unrounded_scale(b)));
	t.origin.quoted = a.origin.quoted || b.origin.quoted;
	if (types_is_integer(t)) {
		t.origin.floored = a.origin.floored || b.origin.floored;
		t.origin.as_double = (types_is_integer(a) && a.origin.as_double) ||
		                     (types_is_integer(b) && b.origin.as_double);
		return t;
	}
	most = smaller(most,
	               larger(TYPES_ORDINARY_DIGITS, larger(needed_digits(a), needed_digits(b))));
	t.origin.narrowed = t.kind == TYPES_DECIMAL && (a.origin.narrowed || b.origin.narrowed);
	if (!a.origin.narrowed && !b.origin.narrowed)
		most = smaller(most, types_integer_digits(t));
	t.origin.digits = (uint8_t)larger(most, 1);
	t.origin.extended = a.origin.extended || b.origin.extended;
	t.origin.rounded = a.origin.rounded || b.origin.rounded;
	return t;
}

struct types_type types_ordinary(struct types_type t)
{
	/* Columns of 38 digits mostly hold stored totals, whereas a LARGEINT is chosen for its range. */
	if (t.kind != TYPES_DECIMAL256 || is_declared_wide(t) ||
	    needed_digits(t) > TYPES_DECIMAL_MAX ||
	    smaller(needed_digits(t), TYPES_AMPLE_DIGITS) + t.scale > TYPES_DECIMAL_MAX)
		return t;
	t.kind = TYPES_DECIMAL;
	t.precision = TYPES_DECIMAL_MAX;
	t.origin.narrowed = true;
	return t;
}

/* == common types ============================================================================================ */
/* getCommonTypeForDecimalV3(), which gives DOUBLE above 38 digits and so loses cents. */
static struct types_type common_decimal(struct types_type a, struct types_type b)
{
	int scale = larger(a.scale, b.scale);
	int digits = larger(types_integer_digits(a), types_integer_digits(b)) + scale;
	return (digits > TYPES_DECIMAL_MAX ? types_decimal256 : types_decimal)(digits, scale);
}

/* What `=` makes of a text and an exact number (getEquivalenceBaseType). */
static struct types_type text_and_number(struct types_type a, struct types_type b)
{
	if (a.kind == TYPES_DECIMAL || b.kind == TYPES_DECIMAL)
		return a.kind == TYPES_DECIMAL ? a : b;
	return types_decimal(TYPES_DECIMAL_MAX, 9);
}

static int row_of(struct types_type t)
{
	for (int i = 0; i < WIDTH; i++) {
		if (types_letter(order_of[i]) == t.kind)
			return i;
	}
	return -1;
}

/* Exact numbers never meet as DOUBLE. Strings are compared at the largest scale of a column. */
static bool meet_decimal256(enum types_use use, struct types_type wide, struct types_type other,
                            struct types_type *ret)
{
	if (use != TYPES_ONE_COLUMN && (types_is_text(other) || other.kind == TYPES_UNKNOWN))
		other = types_decimal256(TYPES_DECIMAL256_MAX, TYPES_DECIMAL256_MAX);
	const struct types_type exact = as_decimal(other);
	if (!exact.precision)
		return other.kind != TYPES_UNKNOWN &&
		       types_unify(use, types_decimal(TYPES_DECIMAL_MAX, 0), other, ret);
	int scale = larger(wide.scale, exact.scale);
	*ret = types_decimal256(
		larger(wide.precision - wide.scale, exact.precision - exact.scale) + scale, scale);
	return true;
}

/* BinaryPredicate.getCmpType(), for JSON and TIME. False: they are compared as their strings would be. */
static bool compared_as(enum types_use use, struct types_type own, struct types_type other,
                        struct types_type *ret)
{
	const bool equality = use == TYPES_EQUAL || use == TYPES_IN;
	if (other.kind == TYPES_VARCHAR &&
	    (own.kind == TYPES_TIME_STRING || (own.kind == TYPES_JSON && equality)))
		*ret = own;
	else if (own.kind != TYPES_JSON || other.kind != TYPES_DECIMAL || !equality)
		return false;
	else /* A JSON number must not be rounded to the other's scale. */
		*ret = other.precision <= DBL_DIG
		               ? types_of(TYPES_DOUBLE)
		               : types_decimal256(TYPES_DECIMAL256_MAX, TYPES_DECIMAL256_MAX);
	return true;
}

static bool unify(enum types_use use, struct types_type a, struct types_type b,
                  struct types_type *ret)
{
	static const char(*const tables[])[WIDTH + 1] = { [TYPES_ONE_COLUMN] = one_column,
		                                          [TYPES_EQUAL] = equal,
		                                          [TYPES_ORDER] = order,
		                                          [TYPES_BETWEEN] = between,
		                                          [TYPES_IN] = between };
	/* A TIME meets other types as its text. */
	if (a.kind != b.kind && a.kind != TYPES_NULL && b.kind != TYPES_NULL) {
		a.kind = a.kind == TYPES_TIME ? TYPES_TIME_STRING : a.kind;
		b.kind = b.kind == TYPES_TIME ? TYPES_TIME_STRING : b.kind;
	}
	int row = row_of(types_stored(a)), column = row_of(types_stored(b));
	if (a.kind == TYPES_NULL || b.kind == TYPES_NULL || types_equal(a, b)) {
		*ret = a.kind == TYPES_NULL ? b : a;
		return true;
	}
	*ret = types_of(TYPES_UNKNOWN);
	if (a.kind == TYPES_DECIMAL256)
		return meet_decimal256(use, a, b, ret);
	if (b.kind == TYPES_DECIMAL256)
		return meet_decimal256(use, b, a, ret);
	if (row < 0 || column < 0)
		return true;
	if (use != TYPES_ONE_COLUMN && (compared_as(use, a, b, ret) || compared_as(use, b, a, ret)))
		return true;
	bool text = types_is_text(a) || types_is_text(b);
	char letter = tables[use][row][column];
	if (use == TYPES_IN && text && equal[row][column] == 'c')
		letter = 'c';
	if (letter == '-')
		return false;
	*ret = letter != 'c' ? types_of(types_letter(letter))
	       : text        ? text_and_number(a, b)
	                     : common_decimal(a, b);
	return true;
}

static bool has_only_times(struct types_type t)
{
	return t.origin.time_text || types_is_time(t) || t.kind == TYPES_NULL;
}

bool types_unify(enum types_use use, struct types_type a, struct types_type b,
                 struct types_type *ret)
{
	if (!unify(use, a, b, ret))
		return false;
	*ret = derived(*ret, a, b, larger(needed_digits(a), needed_digits(b)));
	*ret = bounded(*ret, larger(bound_of(a), bound_of(b)));
	ret->origin.exponent = (uint8_t)larger(a.origin.exponent, b.origin.exponent);
	ret->origin.timestamp =
		ret->kind == TYPES_DATE && (a.origin.timestamp || b.origin.timestamp);
	ret->origin.elapsed = ret->kind == TYPES_TIME && (a.origin.elapsed || b.origin.elapsed);
	if (ret->kind == TYPES_DATETIME || ret->kind == TYPES_VARCHAR)
		ret->origin.zone = a.origin.zone ? a.origin.zone : b.origin.zone;
	ret->origin.time_text =
		ret->kind == TYPES_VARCHAR && has_only_times(a) && has_only_times(b);
	return true;
}

bool types_unify_all(enum types_use use, const struct types_type *t, size_t n,
                     struct types_type *ret)
{
	struct types_type met = n ? t[0] : types_of(TYPES_UNKNOWN);
	/* The widest decimal goes first: a string would be rounded to the scale of a narrower one. */
	for (size_t i = 1; i < n; i++)
		if (t[i].kind == TYPES_DECIMAL256 && !types_unify(use, met, t[i], &met))
			return false;
	for (size_t i = 1; i < n; i++) {
		if (!types_unify(use, met, t[i], &met))
			return false;
	}
	/* Days and texts: what is looked for says which they are; else what all the others are, of IN. */
	if ((use == TYPES_IN || use == TYPES_BETWEEN) && met.kind == TYPES_VARCHAR) {
		bool alike = use == TYPES_IN && n > 1 && types_is_time(t[1]);
		for (size_t i = 2; i < n; i++)
			alike = alike && t[i].kind == t[1].kind;
		if (types_is_time(t[0]))
			met = t[0];
		else if (alike)
			met = t[1];
	}
	*ret = met;
	return true;
}

/* == arithmetic ============================================================================================== */
/* Type.getNumResultType(): what a type counts as in arithmetic. */
static struct types_type numeric(struct types_type t)
{
	if (t.kind == TYPES_BOOLEAN)
		return types_of(TYPES_TINYINT);
	return types_is_integer(t) || types_is_decimal(t) ? t : types_of(TYPES_DOUBLE);
}

/* DecimalV3FunctionAnalyzer: six more places, up to twelve. */
static int quotient_scale(int scale)
{
	return scale <= 6 ? scale + 6 : larger(scale, 12);
}

/* A computed decimal. With 38 or 76 digits, its type no longer rules out an overflow. */
static struct types_type computed(bool wide, int precision, int scale)
{
	if (wide || scale > TYPES_DECIMAL_MAX)
		return types_decimal256(TYPES_DECIMAL256_MAX, scale);
	return types_decimal(precision < TYPES_DECIMAL_MAX ? precision : TYPES_DECIMAL_MAX, scale);
}

/* nonDecimalToDecimal(), except that INT and BIGINT keep their first digit. */
static struct types_type as_operand(struct types_type t)
{
	enum { SMALL_DIGITS = 9 };
	if (types_is_decimal(t))
		return t;
	struct types_type operand =
		t.kind < TYPES_INT ? types_decimal(SMALL_DIGITS, 0) : as_decimal(t);
	operand.origin.digits = (uint8_t)types_integer_digits(t);
	operand.origin.bound = (uint8_t)bound_of(t);
	operand.origin.quoted = t.origin.quoted;
	return operand;
}

static struct types_type result_of(struct types_type a, struct types_type b, int precision,
                                   int scale, int most)
{
	const struct types_type wide = derived(computed(true, precision, scale), a, b, most);
	if (is_wide(a) || is_wide(b) ||
	    (wide.origin.extended &&
	     smaller(needed_digits(wide), EXTENDED_DIGITS) + scale > TYPES_DECIMAL_MAX))
		return wide;
	return derived(computed(false, precision, scale), a, b, most);
}

static struct types_type product(struct types_type a, struct types_type b)
{
	const int most = needed_digits(a) + needed_digits(b),
		  room = larger(PRODUCT_PLACES, TYPES_DECIMAL256_MAX - most),
		  scale = smaller(a.scale + b.scale,
	                          is_declared_wide(a) || is_declared_wide(b)
	                                  ? larger(room, larger(a.scale, b.scale))
	                                  : room);
	struct types_type t = result_of(a, b, a.precision + b.precision, scale, most);
	if (!is_declared_wide(t))
		t.origin.places = (uint8_t)summed_scale(unrounded_scale(a) + unrounded_scale(b));
	if (a.origin.exponent || b.origin.exponent)
		t.origin.exponent = (uint8_t)summed_scale(a.origin.exponent + b.origin.exponent +
		                                          QUOTIENT_PLACES);
	return bounded(t, bound_of(a) + bound_of(b));
}

/* StarRocks has only `usual`, with which round(percent, 2) / 36500 and bytes / 1e9 lose most of their digits. */
static struct types_type quotient(struct types_type a, struct types_type b)
{
	const int usual = quotient_scale(a.scale),
		  scale = larger(quotient_scale(unrounded_scale(a)),
	                         summed_scale(a.scale + b.origin.exponent));
	struct types_type t = result_of(a, b, TYPES_DECIMAL_MAX, scale, needed_digits(a) + b.scale);
	t.origin.places = 0;
	t.origin.extended |= scale > usual;
	return bounded(t, bound_of(a) + b.scale);
}

/* ArithmeticExpr.getReturnTypeOfDecimal() */
static struct types_type decimal_arithmetic(const char *op, struct types_type a,
                                            struct types_type b)
{
	const int scale = larger(a.scale, b.scale),
		  most = larger(needed_digits(a), needed_digits(b)),
		  bound = larger(bound_of(a), bound_of(b));
	if (*op == '*')
		return product(a, b);
	if (*op == '/')
		return op[1] ? computed(a.kind == TYPES_DECIMAL256 || b.kind == TYPES_DECIMAL256,
		                        TYPES_DECIMAL_MAX, 0)
		             : quotient(a, b);
	if (*op == '%')
		return bounded(
			result_of(a, b,
		                  larger(a.precision, b.precision) > 18 ? TYPES_DECIMAL_MAX : 18,
		                  scale, most),
			bound);
	return bounded(
		result_of(a, b,
	                  larger(types_integer_digits(a), types_integer_digits(b)) + scale + 1,
	                  scale, most + 1),
		bound + 1);
}

/* ExpressionAnalyzer.visitArithmeticExpr() */
struct types_type types_arithmetic(const char *op, struct types_type a, struct types_type b,
                                   struct types_type *ret_left, struct types_type *ret_right)
{
	/* ArithmeticExpr.getBiggerType() */
	static const enum types_kind bigger[TYPES_N] = { [TYPES_TINYINT] = TYPES_SMALLINT,
		                                         [TYPES_SMALLINT] = TYPES_INT,
		                                         [TYPES_INT] = TYPES_BIGINT,
		                                         [TYPES_BIGINT] = TYPES_BIGINT,
		                                         [TYPES_LARGEINT] = TYPES_LARGEINT };
	*ret_left = a;
	*ret_right = b;
	if (a.kind == TYPES_UNKNOWN || b.kind == TYPES_UNKNOWN || a.kind == TYPES_INTERVAL ||
	    b.kind == TYPES_INTERVAL)
		return types_of(TYPES_UNKNOWN);
	bool bits = strlen(op) > 1 || strchr("&|", *op) != NULL; /* and // */
	if (a.kind == TYPES_NULL)
		a = bits ? types_of(TYPES_BIGINT) : numeric(b);
	if (b.kind == TYPES_NULL)
		b = bits ? types_of(TYPES_BIGINT) : numeric(a);
	struct types_type x = numeric(a), y = numeric(b);
	struct types_type common = types_of(x.kind > y.kind ? x.kind : y.kind);
	bool real = x.kind == TYPES_DOUBLE || y.kind == TYPES_DOUBLE;
	if (!real && (types_is_decimal(x) || types_is_decimal(y)) && (!bits || *op == '/')) {
		*ret_left = x;
		*ret_right = y;
		return decimal_arithmetic(op, as_operand(x), as_operand(y));
	}
	if (bits) {
		if (!types_is_integer(common))
			common = types_of(TYPES_BIGINT);
		*ret_left = *ret_right = common;
		return derived(common, a, b, 0);
	}
	if (real || *op == '/')
		common = types_of(TYPES_DOUBLE);
	else if (*op != '%')
		common = types_of(bigger[common.kind]);
	*ret_left = *ret_right = common;
	return derived(common, a, b, 0);
}

struct types_type types_sum(struct types_type t)
{
	if (t.kind == TYPES_UNKNOWN)
		return t;
	struct types_type n = numeric(t);
	if (types_is_decimal(n))
		return bounded(result_of(n, n, TYPES_DECIMAL_MAX,
		                         is_wide(n) ? n.scale : summed_scale(n.scale),
		                         TYPES_DECIMAL256_MAX),
		               bound_of(n) + ROW_DIGITS);
	return derived(
		types_of(types_is_integer(n) && n.kind < TYPES_BIGINT ? TYPES_BIGINT : n.kind), n,
		n, 0);
}

struct types_type types_avg(struct types_type t)
{
	if (!types_is_decimal(t))
		return types_of(t.kind == TYPES_UNKNOWN ? TYPES_UNKNOWN : TYPES_DOUBLE);
	return bounded(quotient(types_sum(t), as_operand(types_of(TYPES_BIGINT))), bound_of(t) + 1);
}

/* DecimalV3FunctionAnalyzer.getFunctionOfRound(). Very many added zeros would only make ordinary values overflow. */
struct types_type types_round(struct types_type t, long long places)
{
	const bool wide = is_wide(t);
	const int room =
		(wide ? TYPES_DECIMAL256_MAX : TYPES_DECIMAL_MAX) - types_integer_digits(t);
	const int most = larger(summed_scale(TYPES_DECIMAL_MAX), larger(room, t.scale));
	const int scale = places < 0 ? 0 : places > most ? t.scale : (int)places;
	t.origin.rounded = false; /* the places are now the user's choice */
	return bounded(result_of(t, t, TYPES_DECIMAL_MAX, scale, needed_digits(t) + 1),
	               bound_of(t) + 1);
}
