/* Implicit coercion: the common type of two types. */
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
		[TYPES_INT] = 10,    [TYPES_BIGINT] = 19, [TYPES_LARGEINT] = 38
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

static int unrounded_scale(struct types_type t)
{
	return larger(t.scale, t.unrounded_scale);
}

struct types_type types_derive(struct types_type result, struct types_type operand)
{
	if (result.kind == TYPES_DECIMAL || result.nested) {
		result.unrounded_scale = larger(result.unrounded_scale, unrounded_scale(operand));
		result.merged |= operand.merged;
		result.capped |= operand.capped;
	}
	return result;
}

/* DecimalV3FunctionAnalyzer.rectifyAggregationFunction(): more digits behind the point leave none for a sum. */
static int summed_scale(int scale)
{
	enum { SCALE_MAX = 18 };
	return scale > SCALE_MAX ? SCALE_MAX : scale;
}

/* getCommonTypeForDecimalV3(), except that a column stays a DECIMAL: every sum has 38 digits, and DOUBLE would lose its cents. */
static struct types_type common_decimal(enum types_use use, struct types_type a,
                                        struct types_type b)
{
	int scale = larger(as_decimal(a).scale, as_decimal(b).scale);
	int before = larger(types_integer_digits(a), types_integer_digits(b));
	if (before + scale <= TYPES_DECIMAL_MAX)
		return types_decimal(before + scale, scale);
	if (use != TYPES_ONE_COLUMN)
		return types_of(TYPES_DOUBLE);
	struct types_type common = types_decimal(
		TYPES_DECIMAL_MAX, larger(summed_scale(scale), TYPES_DECIMAL_MAX - before));
	common.merged = true;
	/* sum(round(x, 2)) is no larger than sum(x). */
	common.capped = unrounded_scale(types_integer_digits(a) == before ? a : b) < scale;
	return common;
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
	if (use != TYPES_ONE_COLUMN && (other.kind == TYPES_VARCHAR || other.kind == TYPES_UNKNOWN))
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

bool types_unify(enum types_use use, struct types_type a, struct types_type b,
                 struct types_type *ret)
{
	static const char(*const tables[])[WIDTH + 1] = { [TYPES_ONE_COLUMN] = one_column,
		                                          [TYPES_EQUAL] = equal,
		                                          [TYPES_ORDER] = order,
		                                          [TYPES_BETWEEN] = between,
		                                          [TYPES_IN] = between };
	int row = row_of(a), column = row_of(b);
	if (a.kind == TYPES_NULL || b.kind == TYPES_NULL || types_equal(a, b)) {
		*ret = a.kind == TYPES_NULL ? b : types_derive(a, b);
		return true;
	}
	*ret = types_of(TYPES_UNKNOWN);
	if (a.kind == TYPES_DECIMAL256)
		return meet_decimal256(use, a, b, ret);
	if (b.kind == TYPES_DECIMAL256)
		return meet_decimal256(use, b, a, ret);
	if (row < 0 || column < 0)
		return true;
	/* BinaryPredicate.getCmpType(): what is compared with JSON is read as JSON. */
	if (a.kind == b.kind && a.json != b.json && (use == TYPES_EQUAL || use == TYPES_IN)) {
		*ret = types_of_json();
		return true;
	}
	bool text = a.kind == TYPES_VARCHAR || b.kind == TYPES_VARCHAR;
	char letter = tables[use][row][column];
	if (use == TYPES_IN && text && equal[row][column] == 'c')
		letter = 'c';
	if (letter == '-')
		return false;
	*ret = letter != 'c' ? types_of(types_letter(letter))
	       : text        ? text_and_number(a, b)
	                     : types_derive(types_derive(common_decimal(use, a, b), a), b);
	return true;
}

bool types_unify_all(enum types_use use, const struct types_type *t, size_t n,
                     struct types_type *ret)
{
	struct types_type met = n ? t[0] : types_of(TYPES_UNKNOWN);
	/* The widest decimal goes first: two narrower ones could meet as DOUBLE. */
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
	return types_is_integer(t) || t.kind == TYPES_DECIMAL ? t : types_of(TYPES_DOUBLE);
}

/* ArithmeticExpr.getReturnTypeOfDecimal(); integers count as nonDecimalToDecimal() says. */
static struct types_type reckon_decimal(char op, struct types_type a, struct types_type b)
{
	static const int digits[TYPES_N] = { [TYPES_TINYINT] = 9,
		                             [TYPES_SMALLINT] = 9,
		                             [TYPES_INT] = 9,
		                             [TYPES_BIGINT] = 18,
		                             [TYPES_LARGEINT] = 38 };
	if (a.kind != TYPES_DECIMAL)
		a = types_decimal(digits[a.kind], 0);
	if (b.kind != TYPES_DECIMAL)
		b = types_decimal(digits[b.kind], 0);
	int scale = larger(a.scale, b.scale);
	int precision = larger(a.precision - a.scale, b.precision - b.scale) + scale + 1;
	if (op == '*') {
		scale = a.scale + b.scale;
		precision = a.precision + b.precision;
	} else if (op == '/') {
		scale = types_avg(a).scale;
		precision = TYPES_DECIMAL_MAX;
	} else if (op == '%') {
		precision = a.precision > 18 || b.precision > 18 ? TYPES_DECIMAL_MAX : 18;
	}
	/* A capped scale is too large for such a product, and says nothing about the size of a quotient. */
	if ((a.capped || b.capped) && (op == '/' || (op == '*' && scale > summed_scale(scale))))
		return types_of(TYPES_DOUBLE);
	enum { AMOUNT_DIGITS = 15 }; /* with fewer integer digits, ordinary amounts overflow */
	if ((a.merged || b.merged) && strchr("+-*", op) &&
	    scale > TYPES_DECIMAL_MAX - AMOUNT_DIGITS)
		return types_of(TYPES_DOUBLE);
	if (scale > TYPES_DECIMAL_MAX)
		return types_of(TYPES_UNKNOWN);
	struct types_type result =
		types_decimal(precision < TYPES_DECIMAL_MAX ? precision : TYPES_DECIMAL_MAX, scale);
	if (op == '*')
		result.unrounded_scale = summed_scale(unrounded_scale(a) + unrounded_scale(b));
	return op == '/' ? result : types_derive(types_derive(result, a), b);
}

/* ExpressionAnalyzer.visitArithmeticExpr() */
struct types_type types_reckon(const char *op, struct types_type a, struct types_type b,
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
	if (bits) {
		if (!types_is_integer(common))
			common = types_of(TYPES_BIGINT);
		*ret_left = *ret_right = common;
		return common;
	}
	bool real = x.kind == TYPES_DOUBLE || y.kind == TYPES_DOUBLE;
	if (!real && (x.kind == TYPES_DECIMAL || y.kind == TYPES_DECIMAL)) {
		*ret_left = x;
		*ret_right = y;
		return reckon_decimal(*op, x, y);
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
	if (n.kind == TYPES_DECIMAL)
		return types_derive(types_decimal(TYPES_DECIMAL_MAX, summed_scale(n.scale)), n);
	return types_of(types_is_integer(n) && n.kind < TYPES_BIGINT ? TYPES_BIGINT : n.kind);
}

/* DecimalV3FunctionAnalyzer: six more digits behind the point, up to twelve. */
struct types_type types_avg(struct types_type t)
{
	if (t.kind != TYPES_DECIMAL)
		return types_of(t.kind == TYPES_UNKNOWN ? TYPES_UNKNOWN : TYPES_DOUBLE);
	int scale = larger(t.scale, summed_scale(t.unrounded_scale));
	scale = scale <= 6 ? scale + 6 : larger(scale, 12);
	return types_derive(types_decimal(TYPES_DECIMAL_MAX, scale), t);
}
