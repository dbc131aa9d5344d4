/* DECIMAL with more than 38 digits, which DuckDB lacks.
 *
 * DuckDB sees DECIMAL(50,10) as STRUCT("$dec50_10" VARCHAR). The field holds a sort key: three digits with 500 plus the number of
 * digits of the unscaled value, then those digits. A negative value has 500 minus that number, and each digit subtracted from 9.
 * So DuckDB compares, sorts, groups and joins values of one type correctly, while it rejects arithmetic and mixed types that the
 * planner has not converted. The key is a stored format.
 *
 * Only casts and writes enforce the precision. Intermediate results are exact up to TYPES_BIG_DIGITS digits.
 * Thread: plain values. */
#ifndef ROOST_ENGINE_TYPES_DECIMAL256_H
#define ROOST_ENGINE_TYPES_DECIMAL256_H

#include "engine/common/types/fit.h"
#include "engine/common/types/types.h"

enum {
	TYPES_DECIMAL256_MAX = 76,
	TYPES_BIG_SCALE = 152, /* of intermediate results */
	TYPES_BIG_DIGITS = 400,
	TYPES_BIG_TEXT = TYPES_BIG_DIGITS + 32,
};
#define TYPES_DECIMAL256_FIELD "$dec"

/* The precision is adjusted to the range 39 to 76, or to the scale if that is larger. */
struct types_type types_decimal256(int precision, int scale);
/* The length of such a type at the start of DuckDB's type name; 0 if there is none. */
size_t types_decimal256_parse(struct str duck, struct types_type *ret);
/* Whether it is that type, or a nested type that contains it. */
bool types_has_decimal256(struct types_type t);

struct types_big {
	bool negative;
	int scale, n;
	char digits[TYPES_BIG_DIGITS + 1]; /* n, unscaled, without leading zeros; none for 0 */
};
enum types_rounding { TYPES_HALF_UP, TYPES_DOWN, TYPES_CEILING, TYPES_FLOOR };

/* Accepts a sign, a point and an exponent. False: not a number, or too many digits. */
bool types_big_parse(struct str text, struct types_big *ret);
/* A negative scale rounds before the point. */
enum types_fit types_big_rescale(struct types_big *v, int scale, enum types_rounding how);
/* Both steps, for a result of at most `digits` digits. */
enum types_fit types_big_fit(struct str text, int digits, int scale, struct types_big *ret);
/* a = a op b for one of + - * / %; a quotient is rounded to the scale. False: too many digits, or division by zero. */
bool types_big_compute(char op, struct types_big *a, const struct types_big *b, int scale);
/* The scale must be from 0 to TYPES_BIG_SCALE. */
struct str types_big_text(const struct types_big *v, char out[TYPES_BIG_TEXT]);

void types_big_of_integer(__int128 unscaled, int scale, struct types_big *ret);
/* The unscaled value. False: it has more than 38 digits. */
bool types_big_integer(const struct types_big *v, __int128 *ret);

bool types_big_of_key(struct str key, int scale, struct types_big *ret);
struct str types_big_key(const struct types_big *v, char out[TYPES_BIG_TEXT]);
/* {"$dec50_10":"KEY"}: the text that DuckDB casts to the struct, and the form in which tasks exchange it. */
struct str types_big_pack(const struct types_big *v, int precision, char out[TYPES_BIG_TEXT]);
/* The length of such a value at the start of the text; 0 if there is none. */
size_t types_big_unpack(struct str text, struct types_big *ret);

#endif
