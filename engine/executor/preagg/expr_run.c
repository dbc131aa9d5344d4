/* The loops that run a program's steps over a batch of rows. */
#include <errno.h>
#include <math.h>

#include "engine/common/types/divisor.h"
#include "engine/executor/functions/real_decimal.h"
#include "engine/executor/functions/rounding.h"
#include "engine/executor/preagg/expr_priv.h"
#include "engine/executor/scan/condition.h"

/* After a thread's registers comes its copy of the steps, with the bounds of the current batch. */
static struct preagg_step *own_steps(const struct preagg_program *p, struct preagg_register *r)
{
	return (void *)(r + p->n + 1);
}

struct preagg_register *preagg_registers_new(const struct preagg_program *p)
{
	struct preagg_register *r = xmalloc((p->n + 1) * sizeof(*r) + p->n * sizeof(*p->steps));
	for (size_t i = 0; i < p->n; i++) {
		const struct preagg_step *step = &p->steps[i];
		own_steps(p, r)[i] = *step;
		if (!step->phases)
			continue;
		memset(r[i].valid, !step->nullable, PREAGG_BATCH);
		for (size_t k = 0; step->op <= OP_CONSTANT && k < PREAGG_BATCH; k++)
			r[i].values[k] = step->value;
		for (size_t k = 0; step->op == OP_CONSTANT && step->runs_wide && k < PREAGG_BATCH;
		     k++)
			r[i].high[k] = step->high;
	}
	return r;
}

struct operands {
	size_t n;
	const struct preagg_register *a, *b, *c;
};

#define EACH(...)                        \
	for (size_t i = 0; i < x.n; i++) \
	out[i] = (__VA_ARGS__)

/* The two zeros are stored as -1 and 0, and are equal. */
SEGMENT_INLINE void compare(unsigned orders, bool real, struct operands x, int64_t *restrict out)
{
	const int64_t *a = x.a->values, *b = x.b->values;
	int64_t less = !!(orders & SCAN_LESS), equal = !!(orders & SCAN_EQUAL),
		more = !!(orders & SCAN_GREATER);
	for (size_t i = 0; i < x.n; i++) {
		int64_t left = a[i] + (real && a[i] == -1), right = b[i] + (real && b[i] == -1);
		out[i] = left < right ? less : left == right ? equal : more;
	}
}

SEGMENT_INLINE void run_reals(enum op op, struct operands x, int64_t *restrict out)
{
	for (size_t i = 0; i < x.n; i++) {
		double a = preagg_real(x.a->values[i]), b = preagg_real(x.b->values[i]);
		out[i] = stored(op == OP_ADD        ? a + b
		                : op == OP_SUBTRACT ? a - b
		                : op == OP_MULTIPLY ? a * b
		                : op == OP_DIVIDE   ? a / b
		                : op == OP_NEGATE   ? -a
		                                    : fabs(a));
	}
}

/* Truncates. Below 2^52 the quotient of two DOUBLEs never rounds up to an integer, and it is several times as fast. */
SEGMENT_INLINE int64_t divided(int64_t a, int64_t b)
{
	const uint64_t half = 1ULL << 51;
	return (((uint64_t)a + half) | ((uint64_t)b + half)) >> 52
	               ? a / b
	               : (int64_t)((double)a / (double)b);
}

/* direction: -1 for floor, 1 for ceil. */
SEGMENT_INLINE int64_t rounded_toward(int direction, int64_t a, int64_t power)
{
	const int64_t whole = divided(a, power), rest = a - whole * power;
	return direction < 0 ? whole - (rest < 0) : whole + (rest > 0);
}

/* Rounds half away from zero. */
SEGMENT_INLINE int64_t quotient(__int128 a, int64_t b)
{
	uint64_t by = b ? (uint64_t)magnitude(b) : 1, sign = -(uint64_t)((a < 0) != (b < 0));
	unsigned __int128 size = (unsigned __int128)magnitude(a) + by / 2;
	uint64_t whole = (size | by) >> 51 ? (uint64_t)types_divide_once(size, by)
	                                   : (uint64_t)divided((int64_t)size, (int64_t)by);
	return (int64_t)((whole ^ sign) - sign);
}

SEGMENT_INLINE uint64_t with_sign(uint64_t value, int64_t sign_of)
{
	const uint64_t mask = (uint64_t)(sign_of >> 63);
	return (value ^ mask) - mask;
}

/* a * up / by, for magnitudes of a up to the bound. Reducing the fraction keeps more products within 64 bits. */
static void run_constant_division(int64_t up, int64_t by, __int128 bound, struct operands x,
                                  int64_t *restrict out)
{
	const int64_t *a = x.a->values;
	reduce(&up, &by);
	const uint64_t size = with_sign((uint64_t)by, by), factor = (uint64_t)up;
	const struct types_divisor d = types_divisor_of(size);
	if (by == 1)
		EACH((int64_t)((uint64_t)a[i] * factor));
	else if (bound * up <= INT64_MAX)
		EACH((int64_t)with_sign(
			types_divide64(with_sign((uint64_t)a[i], a[i]) * factor + size / 2, d),
			a[i] ^ by));
	else
		EACH((int64_t)with_sign(
			(uint64_t)types_divide128(
				(unsigned __int128)with_sign((uint64_t)a[i], a[i]) * factor +
					size / 2,
				d),
			a[i] ^ by));
}

SEGMENT_INLINE void run_cast(const struct preagg_step *step, const struct scan_type *from,
                             struct operands x, int64_t *restrict out)
{
	const int64_t *a = x.a->values, power = step->value;
	const bool to_decimal = from->id == XCHG_DOUBLE && step->type.id == XCHG_DECIMAL;
	if (from->id == XCHG_FLOAT)
		EACH(stored(widened(a[i])));
	else if (to_decimal && step->bound < (int64_t)DUCK_REAL_UNITS_MAX)
		EACH(llround(preagg_real(a[i]) * (double)power));
	else if (to_decimal)
		EACH((int64_t)duck_real_units(preagg_real(a[i]), (int)step->type.scale,
		                              (double)power));
	else if (from->id == XCHG_DOUBLE) /* the value of a NULL may be out of range */
		EACH(llrint(preagg_real(a[i])));
	else if (step->type.id == XCHG_DOUBLE)
		EACH(stored((double)a[i] / (double)power));
	else if (step->type.scale < from->scale)
		run_constant_division(1, power, INT64_MAX, x, out);
	else
		EACH((int64_t)((uint64_t)a[i] * (uint64_t)power));
}

SEGMENT_INLINE void run_rounding(const struct preagg_step *step, struct operands x,
                                 int64_t *restrict out)
{
	const int64_t *a = x.a->values, *b = x.b->values, power = step->value;
	bool real = step->type.id == XCHG_DOUBLE;
	if (step->op == OP_FLOOR && real)
		EACH(stored(floor(preagg_real(a[i]))));
	else if (step->op == OP_CEIL && real)
		EACH(stored(ceil(preagg_real(a[i]))));
	else if (step->op == OP_ROUND)
		EACH(stored(duck_round_scaled(preagg_real(a[i]), (double)power)));
	else if (step->op == OP_SINGLE)
		EACH(stored((float)preagg_real(a[i])));
	else if (step->op == OP_FLOOR)
		EACH(rounded_toward(-1, a[i], power));
	else if (step->op == OP_CEIL)
		EACH(rounded_toward(1, a[i], power));
	else if (step->op == OP_QUOTIENT)
		EACH(b[i] && a[i] != INT64_MIN ? divided(a[i], b[i]) : 0);
	else
		EACH(b[i] && a[i] != INT64_MIN ? a[i] - divided(a[i], b[i]) * b[i] : 0);
}

/* Arithmetic is unsigned, because the value of a NULL may be anything. */
SEGMENT_INLINE void run_values(const struct preagg_step *step, bool real_operands,
                               struct operands x, int64_t *restrict out)
{
	const int64_t *a = x.a->values, *b = x.b->values, *c = x.c->values;
	const uint8_t *a_valid = x.a->valid, *b_valid = x.b->valid;
	if (real_operands && step->op == OP_MULTIPLY) /* the usual one gets a loop of its own */
		run_reals(OP_MULTIPLY, x, out);
	else if (real_operands && step->op >= OP_NEGATE && step->op <= OP_DIVIDE)
		run_reals((enum op)step->op, x, out);
	else if (step->op == OP_DIVIDE)
		EACH(quotient((__int128)a[i] * step->value, b[i]));
	else if (step->op == OP_NEGATE)
		EACH((int64_t)(0 - (uint64_t)a[i]));
	else if (step->op == OP_ABS)
		EACH(a[i] < 0 ? (int64_t)(0 - (uint64_t)a[i]) : a[i]);
	else if (step->op == OP_ADD)
		EACH((int64_t)((uint64_t)a[i] + (uint64_t)b[i]));
	else if (step->op == OP_SUBTRACT)
		EACH((int64_t)((uint64_t)a[i] - (uint64_t)b[i]));
	else if (step->op == OP_MULTIPLY)
		EACH((int64_t)((uint64_t)a[i] * (uint64_t)b[i]));
	else if (step->op == OP_COALESCE)
		EACH(b[i] ^ ((a[i] ^ b[i]) & -(int64_t)a_valid[i]));
	else if (step->op == OP_IF)
		EACH(c[i] ^ ((b[i] ^ c[i]) & -(a[i] & a_valid[i])));
	else if (step->op == OP_COMPARE && real_operands)
		compare(step->orders, true, x, out);
	else if (step->op == OP_COMPARE)
		compare(step->orders, false, x, out);
	else if (step->op == OP_AND)
		EACH((a[i] | !a_valid[i]) & (b[i] | !b_valid[i]) & 1);
	else if (step->op == OP_OR)
		EACH((a[i] & a_valid[i]) | (b[i] & b_valid[i]));
	else if (step->op == OP_SUMMAND)
		EACH(a[i]);
	else if (step->op == OP_NOT)
		EACH(a[i] ^ 1);
	else
		EACH(a_valid[i] ^ 1);
}

SEGMENT_INLINE void run_validity(enum op op, bool real, struct operands x, const int64_t *result,
                                 uint8_t *restrict out)
{
	const uint8_t *a = x.a->valid, *b = x.b->valid, *c = x.c->valid;
	const int64_t *condition = x.a->values;
	if (op == OP_COALESCE)
		EACH(a[i] | b[i]);
	else if (op == OP_IF)
		EACH((uint8_t)(c[i] ^ ((b[i] ^ c[i]) & condition[i] & a[i])));
	else if (op == OP_AND || op == OP_OR)
		EACH((a[i] & b[i]) | (result[i] == (op == OP_OR)));
	else if (op == OP_DIVIDE || op == OP_QUOTIENT || op == OP_REMAINDER)
		EACH(a[i] & b[i] & ((uint64_t)x.b->values[i] + real > real));
	else
		EACH(a[i] & b[i]);
}

SEGMENT_INLINE void run_operator(const struct preagg_step *steps, size_t at, size_t n,
                                 struct preagg_register *r)
{
	const struct preagg_step *step = &steps[at];
	const struct operands x = { n, &r[step->args[0]], &r[step->args[1]], &r[step->args[2]] };
	const struct scan_type *from = &steps[step->args[0]].type;
	if (step->runs_wide)
		preagg_run_wide(steps, at, n, r);
	else if (step->op == OP_CAST)
		run_cast(step, from, x, r[at].values);
	else if (step->op <= OP_REMAINDER)
		run_rounding(step, x, r[at].values);
	else if (step->op == OP_DIVIDE && from->id != XCHG_DOUBLE &&
	         steps[step->args[1]].op == OP_CONSTANT && steps[step->args[1]].value)
		run_constant_division(step->value, steps[step->args[1]].value,
		                      steps[step->args[0]].bound, x, r[at].values);
	else
		run_values(step, from->id == XCHG_DOUBLE, x, r[at].values);
	if (step->nullable)
		run_validity((enum op)step->op, from->id == XCHG_DOUBLE, x, r[at].values,
		             r[at].valid);
}

static void run_portable(const struct preagg_step *steps, size_t at, size_t n,
                         struct preagg_register *r)
{
	run_operator(steps, at, n, r);
}

PREAGG_FAST static void run_fast(const struct preagg_step *steps, size_t at, size_t n,
                                 struct preagg_register *r)
{
	run_operator(steps, at, n, r);
}

static void load_validity(const uint64_t *bits, const uint16_t *rows, size_t n,
                          uint8_t *restrict out)
{
	const uint64_t ones = 0x0101010101010101;
	bool whole_bytes = rows[0] % 8 == 0 && (size_t)(rows[n - 1] - rows[0]) == n - 1;
	size_t i = 0;
	for (const uint8_t *from = (const uint8_t *)bits + rows[0] / 8; whole_bytes && i + 8 <= n;
	     i += 8) {
		uint64_t spread =
			((from[i / 8] * ones & 0x8040201008040201) + 0x7f * ones) >> 7 & ones;
		memcpy(out + i, &spread, sizeof(spread));
	}
	for (; i < n; i++)
		out[i] = segment_bit(bits, rows[i]);
}

SEGMENT_INLINE void load_operand(unsigned width, struct preagg_operand o, struct preagg_view v,
                                 const uint16_t *rows, size_t n, struct preagg_register *restrict r)
{
	for (size_t i = 0; i < n; i++) {
		uint32_t code = preagg_code(width, v, rows[i]);
		r->values[i] = o.values[code];
		if (o.nulls)
			r->valid[i] = o.valid[code];
	}
	for (size_t i = 0; o.high && o.bound >= INT64_MAX && i < n; i++)
		r->high[i] = o.high[preagg_code(width, v, rows[i])];
}

static bool load(struct preagg_step *step, struct scan_cursor *c, const uint16_t *rows, size_t n,
                 struct preagg_register *r)
{
	if (step->op == OP_PRESENCE && !step->nullable)
		return true;
	const struct segment_page *page = scan_cursor_page(c, step->column);
	if (page && page->offsets && step->op == OP_COLUMN && !step->is_checked)
		(void)err_set(&c->reader.err, -ERANGE, "a value exceeds 64 bits");
	if (!page || c->reader.err.code)
		return false;
	if (step->nullable && !page->valid)
		memset(r->valid, 1, n);
	if (page->valid)
		load_validity(page->valid, rows, n, r->valid);
	if (step->is_checked)
		step->bound = preagg_load_checked(page, rows, n, r);
	else if (step->op == OP_COLUMN)
		scan_kernels()->gather(page, rows, n, sizeof(int64_t), r->values);
	return true;
}

/* Returns true if the step's values in this batch are within the bound that the program allows. */
static bool check_bound(const struct preagg_program *p, size_t at, size_t n,
                        struct preagg_register *r, struct err *err)
{
	struct preagg_step *steps = own_steps(p, r), *step = &steps[at], *a = &steps[step->args[0]];
	if (step->op == OP_CAST && a->type.id == XCHG_DOUBLE)
		a->real_bound = preagg_real_bound(&r[step->args[0]], n);
	if (step->op > OP_CONSTANT)
		preagg_step_rebound(steps, at);
	if (step->bound <= p->steps[at].bound)
		return true;
	(void)preagg_step_overflow(err);
	return false;
}

bool preagg_program_run(const struct preagg_program *p, enum preagg_phase phase,
                        struct scan_cursor *c, const struct preagg_view *views,
                        const uint16_t *rows, size_t n, struct preagg_register *registers)
{
	bool portable = scan_kernels() == &scan_kernels_portable;
	struct preagg_step *steps = own_steps(p, registers);
	for (size_t i = 0; i < p->n; i++) {
		struct preagg_step *step = &steps[i];
		if (!(step->phases & phase))
			continue;
		if (preagg_step_is_stored(step) && !load(step, c, rows, n, &registers[i]))
			return false;
		if (step->operand)
			SEGMENT_BY_WIDTH(views[step->column].width, load_operand, *step->operand,
			                 views[step->column], rows, n, &registers[i]);
		if (step->is_checked && !check_bound(p, i, n, registers, &c->reader.err))
			return false;
		if (step->op > OP_CONSTANT)
			(portable ? run_portable : run_fast)(steps, i, n, registers);
		if (preagg_step_is_wide(&p->steps[i]) && !preagg_step_is_wide(step))
			preagg_extend(&registers[i], n);
		if (step->op == OP_SUMMAND &&
		    !preagg_check_summands(&registers[i], n, &c->reader.err))
			return false;
	}
	return true;
}
