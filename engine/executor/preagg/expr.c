#include "engine/executor/preagg/expr.h"

#include <errno.h>
#include <math.h>

#include "engine/executor/scan/condition.h"
#include "lib/data/json.h"

/* clang-format off */
#define OPS(X) /* name, arguments */ \
	X(COLUMN, "column", 0) X(PRESENCE, "presence", 0) X(OPERAND, "operand", 0) \
	X(CONSTANT, "constant", 0) X(CAST, "cast", 1) X(NEGATE, "negate", 1) X(ABS, "abs", 1) \
	X(ADD, "+", 2) X(SUBTRACT, "-", 2) X(MULTIPLY, "*", 2) X(DIVIDE, "/", 2) X(COALESCE, "coalesce", 2) X(IF, "if", 3) \
	X(COMPARE, "compare", 2) X(AND, "and", 2) X(OR, "or", 2) X(NOT, "not", 1) X(IS_NULL, "is_null", 1)
enum op {
#define X(id, name, n) OP_##id,
	OPS(X)
#undef X
};
static const struct { const char *name; size_t n_args; } ops[] = {
#define X(id, name, n) { name, n },
	OPS(X)
#undef X
};
/* clang-format on */

struct preagg_zone preagg_zone_of(struct scan_source *s, size_t column)
{
	struct preagg_zone all = { INT64_MAX, INT64_MIN, false };
	for (size_t i = 0; i < s->units.n; i++) {
		const struct scan_unit *u = &s->units.v[i];
		const struct scan_part *part = &s->parts.v[u->part];
		const struct segment_page_info *z = &scan_part_pages(part, column).zones[u->group];
		all.nulls |= z->nulls > 0 || z->unknown;
		all.min = z->nulls < u->size && z->min < all.min ? z->min : all.min;
		all.max = z->nulls < u->size && z->max > all.max ? z->max : all.max;
	}
	return all;
}

static __int128 magnitude(__int128 value)
{
	return value < 0 ? -value : value;
}

static __int128 greater(__int128 a, __int128 b)
{
	return a > b ? a : b;
}

/* The greatest magnitude that both the type and a register hold. INT64_MAX in a zone map may stand for more. */
static __int128 limit_of(const struct scan_type *t)
{
	__int128 limit = 1;
	for (unsigned i = 0; t->id == XCHG_DECIMAL && i < t->digits; i++)
		limit *= 10;
	if (t->id != XCHG_DECIMAL)
		limit <<= 8 * (t->width < 8 ? t->width : 8) - 1;
	return limit < INT64_MAX ? limit - 1 : INT64_MAX - 1;
}

SEGMENT_INLINE int64_t stored(double real)
{
	return scan_stored_int(sizeof(real), true, &real, 0);
}

static bool read_constant(const struct scan_type *type, const char *text, __int128 *ret)
{
	char *end = NULL;
	if (type->id == XCHG_BOOLEAN) {
		*ret = strcmp(text, "TRUE") == 0;
		return *ret || strcmp(text, "FALSE") == 0;
	}
	if (type->id != XCHG_DOUBLE)
		return scan_constant(type, text, ret);
	*ret = stored(strtod(text, &end));
	return end > text && !*end;
}

static bool init_leaf(struct preagg_step *step, const json_t *json, struct scan_source *s)
{
	if (step->op == OP_CONSTANT) {
		const json_t *value = json_object_get(json, "value");
		__int128 n = 0;
		bool valid = !value || read_constant(&step->type, data_str(value).p, &n);
		step->nullable = !value;
		step->value = (int64_t)n;
		step->bound = magnitude(n);
		return valid;
	}
	step->column = scan_source_stored(s, data_text(json, "column"));
	if (step->column == s->columns.n)
		return false;
	struct preagg_zone z = preagg_zone_of(s, step->column);
	const struct scan_type *own = &s->columns.v[step->column].type;
	step->nullable = z.nulls;
	if (step->op == OP_PRESENCE)
		return step->type.id == XCHG_BOOLEAN;
	step->bound = z.min <= z.max ? greater(magnitude(z.min), magnitude(z.max)) : 0;
	return own->id == step->type.id && own->scale == step->type.scale;
}

static bool is_alike(const struct preagg_step *a, const struct preagg_step *b)
{
	return a->type.id == b->type.id ? a->type.scale == b->type.scale
	                                : scan_types_match(&a->type, &b->type);
}

static bool init_operand(struct preagg_step *step, const json_t *json,
                         const struct preagg_program *p)
{
	size_t at = (size_t)data_get_int(json, "position", -1);
	while (step->column < p->n_keys &&
	       !json_equal(json_object_get(p->keys[step->column].json, "id"),
	                   json_object_get(json, "key")))
		step->column++;
	if (step->column == p->n_keys)
		return false;
	const struct preagg_classes *c = p->keys[step->column].classes;
	if (!c || at >= c->operands.n)
		return !c;
	step->operand = &c->operands.v[at];
	step->bound = step->operand->bound;
	step->nullable = step->operand->nulls;
	return step->operand->type.id == step->type.id &&
	       step->operand->type.scale == step->type.scale;
}

static bool set_power(struct preagg_step *step, int digits)
{
	enum { DIGITS_MAX = 18 };
	step->value = 1;
	for (int i = 0; i < digits && i < DIGITS_MAX; i++)
		step->value *= 10;
	return digits >= 0 && digits <= DIGITS_MAX;
}

static bool init_cast(struct preagg_step *step, const struct preagg_step *from)
{
	int more = (int)step->type.scale - (int)from->type.scale;
	if ((!from->type.digits && from->type.id != XCHG_BOOLEAN) || !set_power(step, abs(more)))
		return false;
	/* DuckDB converts a longer decimal in two parts, and may round differently. */
	if (step->type.id == XCHG_DOUBLE)
		return !from->type.scale || from->bound < 1LL << 53;
	step->bound = more < 0 ? from->bound / step->value + 1 : from->bound * step->value;
	return step->type.digits;
}

static bool init_division(struct preagg_step *step, const struct preagg_step *a,
                          const struct preagg_step *b)
{
	bool constant = b->op == OP_CONSTANT && b->value;
	step->nullable = true;
	if (step->type.id == XCHG_DOUBLE)
		return is_alike(step, a) && is_alike(step, b);
	bool valid = set_power(step, (int)(step->type.scale + b->type.scale) - (int)a->type.scale);
	step->bound = a->bound * step->value / (constant ? magnitude(b->value) : 1) + 1;
	return valid && step->type.digits && a->type.digits && b->type.digits;
}

/* Checks the types, and derives the bound. */
static bool init_operator(struct preagg_step *step, const struct preagg_step *steps)
{
	const struct preagg_step *a = &steps[step->args[0]], *b = &steps[step->args[1]],
				 *c = &steps[step->args[2]];
	bool real = step->type.id == XCHG_DOUBLE, number = real || step->type.digits;
	step->nullable = a->nullable || b->nullable || c->nullable;
	step->bound = 1;
	switch ((enum op)step->op) {
	case OP_CAST:
		return init_cast(step, a);
	case OP_NEGATE:
	case OP_ABS:
		step->bound = a->bound;
		return number && is_alike(step, a);
	case OP_ADD:
	case OP_SUBTRACT:
		step->bound = a->bound + b->bound;
		return number && is_alike(step, a) && is_alike(step, b);
	case OP_MULTIPLY:
		step->bound = a->bound * b->bound;
		return real ? is_alike(step, a) && is_alike(step, b)
		            : number && a->type.digits && b->type.digits &&
		                       step->type.scale == a->type.scale + b->type.scale;
	case OP_DIVIDE:
		return init_division(step, a, b);
	case OP_COALESCE:
		step->bound = greater(a->bound, b->bound);
		step->nullable = a->nullable && b->nullable;
		return is_alike(step, a) && is_alike(step, b);
	case OP_IF:
		step->bound = greater(b->bound, c->bound);
		step->nullable = b->nullable || c->nullable;
		return a->type.id == XCHG_BOOLEAN && is_alike(step, b) && is_alike(step, c);
	case OP_COMPARE:
		return is_alike(a, b);
	case OP_IS_NULL:
		step->nullable = false;
		return true;
	default:
		return a->type.id == XCHG_BOOLEAN && b->type.id == XCHG_BOOLEAN;
	}
}

static bool init_step(struct preagg_program *p, size_t at, const json_t *json,
                      struct scan_source *s)
{
	struct preagg_step *step = &p->steps[at];
	const json_t *args = json_object_get(json, "args");
	while (step->op < ARRAY_LEN(ops) && !data_is(json, "op", ops[step->op].name))
		step->op++;
	if (step->op == ARRAY_LEN(ops) || json_array_size(args) != ops[step->op].n_args ||
	    !scan_type_parse(data_text(json, "type"), &step->type) ||
	    step->type.kind == SEGMENT_BYTES || step->type.id == XCHG_FLOAT)
		return false;
	step->orders = (unsigned)data_get_int(json, "orders", 0);
	if (!ops[step->op].n_args)
		return step->op == OP_OPERAND ? init_operand(step, json, p)
		                              : init_leaf(step, json, s);
	for (size_t i = 0; i < ARRAY_LEN(step->args); i++) {
		step->args[i] = (size_t)json_integer_value(
			json_array_get(args, i < json_array_size(args) ? i : 0));
		if (step->args[i] >= at)
			return false;
	}
	if (!init_operator(step, p->steps))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(step->args); i++)
		step->args[i] = preagg_program_origin(p, step->args[i], NULL);
	return true;
}

int preagg_program_init(struct preagg_program *p, const json_t *steps, struct scan_source *s,
                        struct err *err)
{
	if (json_array_size(steps) > PREAGG_STEPS_MAX)
		return err_set(err, -E2BIG, "the expressions are too long");
	preagg_program_release(p);
	p->n = json_array_size(steps);
	p->steps = xcalloc(p->n + 1, sizeof(*p->steps));
	DATA_EACH(json, steps) {
		struct preagg_step *step = &p->steps[json_at];
		if (!init_step(p, json_at, json, s))
			return err_set(err, -EINVAL, "an expression is not supported");
		if (step->type.id == XCHG_DOUBLE)
			step->bound = 0;
		if (step->bound > limit_of(&step->type))
			return err_set(err, -ERANGE, "a value may exceed 64 bits or its type");
	}
	return 0;
}

void preagg_program_release(struct preagg_program *p)
{
	free(TAKE_PTR(p->steps));
}

void preagg_program_need(struct preagg_program *p, size_t step, enum preagg_phase phase)
{
	struct preagg_step *s = &p->steps[step];
	if (s->phases & phase)
		return;
	s->phases |= phase;
	for (size_t i = 0; i < ops[s->op].n_args; i++)
		preagg_program_need(p, s->args[i], phase);
}

size_t preagg_program_origin(const struct preagg_program *p, size_t step, __int128 *offset)
{
	for (;; step = p->steps[step].args[0]) {
		const struct preagg_step *s = &p->steps[step], *b = &p->steps[s->args[1]];
		bool shifts = offset && (s->op == OP_ADD || s->op == OP_SUBTRACT) &&
		              b->op == OP_CONSTANT && !b->nullable;
		if (!s->type.digits || !(shifts || (s->op == OP_CAST && s->value == 1)))
			return step;
		if (shifts)
			*offset += s->op == OP_ADD ? b->value : -b->value;
	}
}

bool preagg_step_is_stored(const struct preagg_step *step)
{
	return step->op <= OP_PRESENCE;
}

struct preagg_register *preagg_registers_new(const struct preagg_program *p)
{
	struct preagg_register *r = xmalloc((p->n + 1) * sizeof(*r));
	for (size_t i = 0; i < p->n; i++) {
		const struct preagg_step *step = &p->steps[i];
		if (!step->phases)
			continue;
		memset(r[i].valid, !step->nullable, PREAGG_BATCH);
		for (size_t k = 0; step->op <= OP_CONSTANT && k < PREAGG_BATCH; k++)
			r[i].values[k] = step->value;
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

/* Rounds half away from zero. */
SEGMENT_INLINE int64_t quotient(__int128 a, int64_t b)
{
	uint64_t by = b ? (uint64_t)magnitude(b) : 1, sign = -(uint64_t)((a < 0) != (b < 0));
	unsigned __int128 size = (unsigned __int128)magnitude(a) + by / 2;
	return (int64_t)(((size >> 64 ? (uint64_t)(size / by) : (uint64_t)size / by) ^ sign) -
	                 sign);
}

SEGMENT_INLINE void run_cast(const struct preagg_step *step, const struct scan_type *from,
                             struct operands x, int64_t *restrict out)
{
	const int64_t *a = x.a->values, power = step->value;
	if (step->type.id == XCHG_DOUBLE)
		EACH(stored((double)a[i] / (double)power));
	else if (step->type.scale < from->scale)
		EACH(quotient(a[i], power));
	else
		EACH((int64_t)((uint64_t)a[i] * (uint64_t)power));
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
	else if (op == OP_DIVIDE)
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
	if (step->op == OP_CAST)
		run_cast(step, from, x, r[at].values);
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
}

static bool load(const struct preagg_step *step, struct scan_cursor *c, const uint16_t *rows,
                 size_t n, struct preagg_register *r)
{
	if (step->op == OP_PRESENCE && !step->nullable)
		return true;
	const struct segment_page *page = scan_cursor_page(c, step->column);
	if (page && page->offsets && step->op == OP_COLUMN)
		(void)err_set(&c->reader.err, -ERANGE, "a value exceeds 64 bits");
	if (!page || c->reader.err.code)
		return false;
	if (step->op == OP_COLUMN)
		scan_kernels()->gather(page, rows, n, sizeof(int64_t), r->values);
	if (step->nullable && !page->valid)
		memset(r->valid, 1, n);
	if (page->valid)
		load_validity(page->valid, rows, n, r->valid);
	return true;
}

bool preagg_program_run(const struct preagg_program *p, enum preagg_phase phase,
                        struct scan_cursor *c, const struct preagg_view *views,
                        const uint16_t *rows, size_t n, struct preagg_register *registers)
{
	bool portable = scan_kernels() == &scan_kernels_portable;
	for (size_t i = 0; i < p->n; i++) {
		const struct preagg_step *step = &p->steps[i];
		if (!(step->phases & phase))
			continue;
		if (preagg_step_is_stored(step) && !load(step, c, rows, n, &registers[i]))
			return false;
		if (step->operand)
			SEGMENT_BY_WIDTH(views[step->column].width, load_operand, *step->operand,
			                 views[step->column], rows, n, &registers[i]);
		if (step->op > OP_CONSTANT)
			(portable ? run_portable : run_fast)(p->steps, i, n, registers);
	}
	return true;
}
