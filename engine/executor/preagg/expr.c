/* Checks a program, and derives the bounds of its values. */
#include "engine/executor/preagg/expr_priv.h"

#include <errno.h>
#include <math.h>
#include <sys/param.h>

#include "engine/executor/scan/condition.h"
#include "engine/executor/scan/file_zones.h"
#include "lib/data/json.h"

/* clang-format off */
static const struct { const char *name; size_t n_args; } ops[] = {
#define X(id, name, n) { name, n },
	OPS(X)
#undef X
};
/* clang-format on */

enum { DIGITS_MAX = 18 }; /* The greatest exponent of a step's power of ten. */

static void add_zone(struct preagg_zone *all, struct segment_page_info z, uint32_t rows)
{
	all->nulls |= z.nulls > 0 || z.unknown;
	all->min = z.nulls < rows && z.min < all->min ? z.min : all->min;
	all->max = z.nulls < rows && z.max > all->max ? z.max : all->max;
}

/* Returns true if the units from this one on are all row groups of its file. The units of a file are adjacent. */
static bool starts_whole_file(const struct scan_source *s, size_t unit)
{
	const struct scan_unit *u = &s->units.v[unit];
	const size_t groups = s->parts.v[u->part].n_groups;
	return !u->group && unit + groups <= s->units.n && u[groups - 1].part == u->part;
}

struct preagg_zone preagg_zone_of(struct scan_source *s, size_t column)
{
	struct preagg_zone all = { INT64_MAX, INT64_MIN, false };
	for (size_t i = 0; i < s->units.n;) {
		const struct scan_unit *u = &s->units.v[i];
		const struct scan_part *part = &s->parts.v[u->part];
		struct scan_file_zones zones;
		if (starts_whole_file(s, i) && scan_file_zones_of(part, column, &zones)) {
			add_zone(&all, zones.all, SCAN_FILE_ZONE_ROWS);
			i += part->n_groups;
		} else {
			add_zone(&all, scan_unit_zone(s, u, column), u->size);
			i++;
		}
	}
	return all;
}

static __int128 greater(__int128 a, __int128 b)
{
	return a > b ? a : b;
}

/* Exceeds every accepted bound, so that the sum of two cannot overflow. */
#define UNBOUNDED ((__int128)1 << 126)

static __int128 times(__int128 a, __int128 b)
{
	return b && a >= UNBOUNDED / b ? UNBOUNDED : a * b;
}

/* Whether expr_wide.c has a loop for it. */
static bool can_run_wide(const struct preagg_step *step, const struct preagg_step *steps)
{
	if (step->op == OP_DIVIDE && preagg_step_is_wide(&steps[step->args[1]]))
		return false;
	return step->op == OP_COMPARE || (step->op == OP_CAST && step->type.id == XCHG_DOUBLE) ||
	       (step->type.id == XCHG_DECIMAL &&
	        (step->op <= OP_CAST || (step->op >= OP_NEGATE && step->op <= OP_IF)));
}

/* The greatest magnitude that both the type and a register hold. */
static __int128 limit_of(const struct scan_type *t)
{
	const __int128 limit = t->id == XCHG_DECIMAL
	                               ? power_of_ten((int)t->digits)
	                               : (__int128)1 << (8 * (t->width < 8 ? t->width : 8) - 1);
	return limit < UNBOUNDED ? limit - 1 : UNBOUNDED - 1;
}

/* The magnitude of a stored FLOAT or DOUBLE. */
static double size_of(const struct scan_type *type, int64_t stored)
{
	double real = type->id == XCHG_FLOAT ? widened(stored) : preagg_real(stored);
	return isnan(real) ? INFINITY : fabs(real);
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
		step->high = (int64_t)(n >> 64);
		step->bound = magnitude(n);
		step->real_bound =
			step->type.id == XCHG_DOUBLE ? size_of(&step->type, step->value) : 0;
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
	/* Zone maps are clamped to 64 bits, and a computed page has none. */
	step->is_checked |= own->id == XCHG_DECIMAL
	                            ? step->bound >= INT64_MAX
	                            : own->digits && own->kind == SEGMENT_INT &&
	                                      z.min == INT64_MIN && z.max == INT64_MAX;
	if (step->is_checked)
		step->bound = UNBOUNDED;
	if (z.min <= z.max && scan_is_float(own))
		step->real_bound = fmax(size_of(own, z.min), size_of(own, z.max));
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
	step->real_bound = INFINITY;
	step->nullable = step->operand->nulls;
	return step->operand->type.id == step->type.id &&
	       step->operand->type.scale == step->type.scale;
}

static bool set_power(struct preagg_step *step, int digits)
{
	step->value = 1;
	for (int i = 0; i < digits && i < DIGITS_MAX; i++)
		step->value *= 10;
	return digits >= 0 && digits <= DIGITS_MAX;
}

static bool init_real_cast(struct preagg_step *step, const struct preagg_step *from)
{
	const bool decimal = step->type.id == XCHG_DECIMAL;
	if (decimal && !set_power(step, (int)step->type.scale))
		return false;
	const double bound = from->real_bound * (decimal ? (double)step->value : 1);
	/* The printed number of real_decimal.h can exceed the product in its last bits. */
	step->bound = bound < 0x1p62 ? (int64_t)bound + ((int64_t)bound >> 50) + 1 : INT64_MAX;
	step->is_checked |= decimal; /* Parquet's statistics do not rule out NaN */
	return from->type.id == XCHG_FLOAT ? step->type.id == XCHG_DOUBLE : step->type.digits != 0;
}

/* Returns true if a cast needs a loop of expr_wide.c even for 64-bit values. */
static bool is_long_cast(const struct preagg_step *step, const struct preagg_step *from)
{
	return step->op == OP_CAST && from->type.digits &&
	       (from->type.scale > step->type.scale + DIGITS_MAX ||
	        (step->type.id == XCHG_DOUBLE && from->bound >= 1LL << 53));
}

static bool init_cast(struct preagg_step *step, const struct preagg_step *from)
{
	const int more = (int)step->type.scale - (int)from->type.scale;
	if (scan_is_float(&from->type))
		return init_real_cast(step, from);
	if ((!from->type.digits && from->type.id != XCHG_BOOLEAN) ||
	    (!set_power(step, abs(more)) && more > 0))
		return false;
	step->bound =
		more < 0 ? from->bound / power_of_ten(-more) + 1 : times(from->bound, step->value);
	return step->type.digits || step->type.id == XCHG_DOUBLE;
}

static bool init_division(struct preagg_step *step, const struct preagg_step *a,
                          const struct preagg_step *b)
{
	bool constant = b->op == OP_CONSTANT && b->value;
	step->nullable |= !constant || step->type.id == XCHG_DOUBLE;
	if (step->type.id == XCHG_DOUBLE)
		return is_alike(step, a) && is_alike(step, b);
	bool valid = set_power(step, (int)(step->type.scale + b->type.scale) - (int)a->type.scale);
	step->bound = times(a->bound, step->value);
	if (step->bound < UNBOUNDED)
		step->bound = step->bound / (constant ? magnitude(b->value) : 1) + 1;
	return valid && step->type.digits && a->type.digits && b->type.digits;
}

static bool init_rounding(struct preagg_step *step, const struct preagg_step *from, int64_t places)
{
	if (step->type.id == XCHG_DOUBLE)
		return is_alike(step, from) && places >= 0 && places < INT8_MAX &&
		       set_power(step, (int)places);
	bool valid = set_power(step, (int)from->type.scale);
	step->bound = from->bound / step->value + 1;
	return valid && step->op <= OP_CEIL && step->type.digits && from->type.digits &&
	       !step->type.scale;
}

/* Of a DOUBLE. It is generous, so that rounding does not matter. */
static double real_bound_of(const struct preagg_step *step, const struct preagg_step *steps)
{
	const struct preagg_step *a = &steps[step->args[0]], *b = &steps[step->args[1]];
	double bound = a->real_bound + b->real_bound + steps[step->args[2]].real_bound;
	if (step->op == OP_CAST && !scan_is_float(&a->type))
		bound = (double)a->bound / (double)power_of_ten((int)a->type.scale);
	else if (ops[step->op].n_args == 1)
		bound = a->real_bound + (step->op >= OP_FLOOR && step->op <= OP_ROUND);
	else if (step->op == OP_MULTIPLY)
		bound = a->real_bound * b->real_bound;
	else if (step->op == OP_DIVIDE)
		bound = b->op == OP_CONSTANT ? a->real_bound / b->real_bound : INFINITY;
	else if (step->op != OP_IF)
		bound = a->real_bound + b->real_bound;
	return isnan(bound) ? INFINITY : bound * (1 + 1e-6);
}

/* Checks the types, and derives the bound. */
static bool init_operator(struct preagg_step *step, const struct preagg_step *steps,
                          const json_t *json)
{
	const struct preagg_step *a = &steps[step->args[0]], *b = &steps[step->args[1]],
				 *c = &steps[step->args[2]];
	bool real = step->type.id == XCHG_DOUBLE, number = real || step->type.digits;
	step->nullable = a->nullable || b->nullable || c->nullable;
	step->bound = 1;
	if (step->op != OP_CAST && (a->type.id == XCHG_FLOAT || b->type.id == XCHG_FLOAT))
		return false;
	switch ((enum op)step->op) {
	case OP_CAST:
		return init_cast(step, a);
	case OP_FLOOR:
	case OP_CEIL:
	case OP_ROUND:
	case OP_SINGLE:
		return init_rounding(step, a, data_get_int(json, "places", 0));
	case OP_QUOTIENT:
	case OP_REMAINDER:
		step->nullable |= b->op != OP_CONSTANT || !b->value;
		step->bound = step->op == OP_REMAINDER           ? b->bound
		              : b->op == OP_CONSTANT && b->value ? a->bound / b->bound
		                                                 : a->bound;
		return step->type.digits && !step->type.scale && is_alike(step, a) &&
		       is_alike(step, b);
	case OP_NEGATE:
	case OP_ABS:
		step->bound = a->bound;
		return number && is_alike(step, a);
	case OP_ADD:
	case OP_SUBTRACT:
		step->bound = a->bound + b->bound;
		return number && is_alike(step, a) && is_alike(step, b);
	case OP_MULTIPLY:
		step->bound = times(a->bound, b->bound);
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
	case OP_SUMMAND:
		return real && is_alike(step, a);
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
	    step->type.kind == SEGMENT_BYTES ||
	    (step->type.id == XCHG_FLOAT && step->op != OP_COLUMN))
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
		step->is_checked |= p->steps[step->args[i]].is_checked;
	}
	if (!init_operator(step, p->steps, json))
		return false;
	step->real_bound = step->type.id == XCHG_DOUBLE ? real_bound_of(step, p->steps) : 0;
	if (step->is_checked || is_long_cast(step, &p->steps[step->args[0]]))
		return true; /* the types of its arguments still matter */
	for (size_t i = 0; i < ARRAY_LEN(step->args); i++)
		step->args[i] = preagg_program_origin(p, step->args[i], NULL);
	return true;
}

static bool needs_wide_loop(const struct preagg_step *step, const struct preagg_step *steps)
{
	bool needs = preagg_step_is_wide(step) || is_long_cast(step, &steps[step->args[0]]);
	for (size_t i = 0; step->op != OP_IS_NULL && i < ops[step->op].n_args; i++)
		needs |= preagg_step_is_wide(&steps[step->args[i]]);
	return needs;
}

/* Returns the greatest bound that a batch of a checked step may have. */
static __int128 checked_limit(const struct preagg_step *step, const struct preagg_step *steps)
{
	const bool may_be_wide =
		step->type.id == XCHG_DECIMAL &&
		(step->op != OP_CAST || !scan_is_float(&steps[step->args[0]].type));
	return may_be_wide ? limit_of(&step->type) : MIN(limit_of(&step->type), INT64_MAX - 1);
}

void preagg_step_rebound(struct preagg_step *steps, size_t index)
{
	struct preagg_step *step = &steps[index];
	if (!scan_is_float(&step->type))
		(void)init_operator(step, steps, NULL);
	step->runs_wide = needs_wide_loop(step, steps);
}

int preagg_step_overflow(struct err *err)
{
	return err_set(err, -ERANGE, "a value may exceed 64 bits or its type");
}

int preagg_program_init(struct preagg_program *p, const json_t *steps, struct scan_source *s,
                        struct err *err)
{
	if (json_array_size(steps) > PREAGG_STEPS_MAX)
		return err_set(err, -E2BIG, "the expressions are too long");
	autofree struct preagg_step *before = p->steps;
	p->n = json_array_size(steps);
	p->steps = xcalloc(p->n + 1, sizeof(*p->steps));
	DATA_EACH(json, steps) {
		struct preagg_step *step = &p->steps[json_at];
		step->is_checked = before && before[json_at].is_checked;
		if (!init_step(p, json_at, json, s))
			return err_set(err, -EINVAL, "an expression is not supported");
		if (scan_is_float(&step->type))
			step->bound = 0;
		else if (step->is_checked)
			step->bound = MIN(step->bound, checked_limit(step, p->steps));
		step->runs_wide = needs_wide_loop(step, p->steps);
		step->has_wide_extremes =
			before ? before[json_at].has_wide_extremes : preagg_step_is_wide(step);
		if (step->bound > limit_of(&step->type) ||
		    (step->runs_wide && !can_run_wide(step, p->steps)))
			return preagg_step_overflow(err);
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
		              b->op == OP_CONSTANT && !b->nullable && !preagg_step_is_wide(b);
		if (s->is_checked || !s->type.digits ||
		    !(shifts || (s->op == OP_CAST && s->value == 1)))
			return step;
		if (shifts)
			*offset += s->op == OP_ADD ? b->value : -b->value;
	}
}

bool preagg_step_runs_for_count(const struct preagg_step *step)
{
	return step->nullable || (step->is_checked && !preagg_step_is_stored(step));
}

bool preagg_step_is_stored(const struct preagg_step *step)
{
	return step->op <= OP_PRESENCE;
}
