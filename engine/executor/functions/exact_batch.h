/* The 128-bit loops of exact.c, over unscaled values. Thread: plain values. */
#ifndef ROOST_ENGINE_EXECUTOR_FUNCTIONS_EXACT_BATCH_H
#define ROOST_ENGINE_EXECUTOR_FUNCTIONS_EXACT_BATCH_H

#include "engine/common/types/decimal256.h"

/* Stands for an operand or a result that these loops cannot hold, and for a division by zero. */
#define DUCK_EXACT_NONE ((__int128)((unsigned __int128)1 << 127))

enum duck_exact_op {
	DUCK_EXACT_ADD,
	DUCK_EXACT_SUBTRACT,
	DUCK_EXACT_MULTIPLY,
	DUCK_EXACT_DIVIDE,
	DUCK_EXACT_REMAINDER,
	DUCK_EXACT_ROUND, /* the second operand is the number of places */
};

struct duck_exact_step {
	enum duck_exact_op op;
	enum types_rounding how;
	int a_scale, b_scale, scale;
	bool b_is_constant;
};

/* DUCK_EXACT_NONE outside 0 to 38 digits. */
__int128 duck_exact_power(int digits);
/* The results replace a. */
void duck_exact_batch(const struct duck_exact_step *s, __int128 *a, const __int128 *b, size_t n);
/* The usual sum, difference or product in one loop, into values of 8 or 16 bytes.
 * False: it is another step, or a result has more digits than the precision. */
bool duck_exact_short_batch(const struct duck_exact_step *s, const int64_t *a, const int64_t *b,
                            size_t n, int precision, void *out);

#endif
