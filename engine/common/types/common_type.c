/* Implicit coercion: the common type of two types. */
#include <float.h>
#include <string.h>

#include "engine/common/types/types.h"
#include "engine/common/types/decimal256.h"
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

bool types_unify(enum types_use use, struct types_type a, struct types_type b,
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
	return t.kind < TYPES_INT ? types_decimal(SMALL_DIGITS, 0) : as_decimal(t);
}

/* ArithmeticExpr.getReturnTypeOfDecimal() */
static struct types_type decimal_arithmetic(const char *op, struct types_type a,
                                            struct types_type b)
{
	const bool wide = a.kind == TYPES_DECIMAL256 || b.kind == TYPES_DECIMAL256;
	const int scale = larger(a.scale, b.scale);
	if (*op == '*')
		return computed(wide, a.precision + b.precision, a.scale + b.scale);
	if (*op == '/')
		return computed(wide, TYPES_DECIMAL_MAX, op[1] ? 0 : quotient_scale(a.scale));
	if (*op == '%')
		return computed(wide,
		                larger(a.precision, b.precision) > 18 ? TYPES_DECIMAL_MAX : 18,
		                scale);
	return computed(wide, larger(types_integer_digits(a), types_integer_digits(b)) + scale + 1,
	                scale);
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
		return common;
	}
	if (real || *op == '/')
		common = types_of(TYPES_DOUBLE);
	else if (*op != '%')
		common = types_of(bigger[common.kind]);
	*ret_left = *ret_right = common;
	return common;
}

struct types_type types_sum(struct types_type t)
{
	if (t.kind == TYPES_UNKNOWN)
		return t;
	struct types_type n = numeric(t);
	if (n.kind == TYPES_DECIMAL256)
		return computed(true, TYPES_DECIMAL256_MAX, n.scale);
	if (n.kind == TYPES_DECIMAL)
		return types_decimal(TYPES_DECIMAL_MAX, summed_scale(n.scale));
	return types_of(types_is_integer(n) && n.kind < TYPES_BIGINT ? TYPES_BIGINT : n.kind);
}

struct types_type types_avg(struct types_type t)
{
	if (!types_is_decimal(t))
		return types_of(t.kind == TYPES_UNKNOWN ? TYPES_UNKNOWN : TYPES_DOUBLE);
	return decimal_arithmetic("/", types_sum(t), as_operand(types_of(TYPES_BIGINT)));
}

/* DecimalV3FunctionAnalyzer.getFunctionOfRound(). Very many added zeros would only make ordinary values overflow. */
struct types_type types_round(struct types_type t, long long places)
{
	const bool wide = t.kind == TYPES_DECIMAL256;
	const int room =
		(wide ? TYPES_DECIMAL256_MAX : TYPES_DECIMAL_MAX) - types_integer_digits(t);
	const int most = larger(summed_scale(TYPES_DECIMAL_MAX), larger(room, t.scale));
	return computed(wide, TYPES_DECIMAL_MAX,
	                places < 0      ? 0
	                : places > most ? t.scale
	                                : (int)places);
}
