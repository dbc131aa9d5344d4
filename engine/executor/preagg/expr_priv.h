/* Inside engine/executor/preagg: what checking a program and running it share. */
#ifndef ROOST_ENGINE_PREAGG_EXPR_PRIV_H
#define ROOST_ENGINE_PREAGG_EXPR_PRIV_H

#include "engine/executor/preagg/expr.h"

/* clang-format off */
#define OPS(X) /* name, arguments */ \
	X(COLUMN, "column", 0) X(PRESENCE, "presence", 0) X(OPERAND, "operand", 0) \
	X(CONSTANT, "constant", 0) X(CAST, "cast", 1) \
	X(FLOOR, "floor", 1) X(CEIL, "ceil", 1) X(ROUND, "round", 1) X(SINGLE, "single", 1) X(QUOTIENT, "//", 2) X(REMAINDER, "%", 2) \
	X(NEGATE, "negate", 1) X(ABS, "abs", 1) \
	X(ADD, "+", 2) X(SUBTRACT, "-", 2) X(MULTIPLY, "*", 2) X(DIVIDE, "/", 2) X(COALESCE, "coalesce", 2) X(IF, "if", 3) \
	X(COMPARE, "compare", 2) X(AND, "and", 2) X(OR, "or", 2) X(NOT, "not", 1) X(IS_NULL, "is_null", 1) \
	X(SUMMAND, "summand", 1)
enum op {
#define X(id, name, n) OP_##id,
	OPS(X)
#undef X
};
/* clang-format on */

SEGMENT_INLINE __int128 magnitude(__int128 value)
{
	return value < 0 ? -value : value;
}

SEGMENT_INLINE __int128 power_of_ten(int digits)
{
	__int128 power = 1;
	while (digits-- > 0)
		power *= 10;
	return power;
}

/* Reduces a fraction whose numerator is a power of ten. */
SEGMENT_INLINE void reduce(int64_t *up, int64_t *by)
{
	for (; *up % 2 == 0 && *by % 2 == 0; *by /= 2)
		*up /= 2;
	for (; *up % 5 == 0 && *by % 5 == 0; *by /= 5)
		*up /= 5;
}

SEGMENT_INLINE int64_t stored(double real)
{
	return scan_stored_int(sizeof(real), true, &real, 0);
}

SEGMENT_INLINE double widened(int64_t stored)
{
	int32_t bits = (int32_t)scan_float_order(sizeof(float), stored);
	float single;
	memcpy(&single, &bits, sizeof(single));
	return single;
}

/* ---- expr.c ---- */
/* Derives the bound of a checked operator from those of its arguments in this batch. `steps` is a thread's own copy. */
void preagg_step_rebound(struct preagg_step *steps, size_t index);
int preagg_step_overflow(struct err *err);

/* ---- expr_check.c ---- */
/* Fills the values of a register whose validity is set, and returns their bound. */
__int128 preagg_load_checked(const struct segment_page *page, const uint16_t *rows, size_t n,
                             struct preagg_register *r);
double preagg_real_bound(const struct preagg_register *r, size_t n);
bool preagg_check_summands(const struct preagg_register *r, size_t n, struct err *err);

/* ---- expr_wide.c ---- */
/* Sets the upper halves of the register's 64-bit values. */
void preagg_extend(struct preagg_register *r, size_t n);
/* Computes the values of a step with runs_wide, but not their validity. */
void preagg_run_wide(const struct preagg_step *steps, size_t index, size_t n,
                     struct preagg_register *r);

#endif
