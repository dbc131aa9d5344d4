#include "engine/planner/star/star_factor.h"

#include <math.h>
#include <sys/param.h>

#include "engine/common/types/types.h"
#include "engine/planner/placement/statistics.h"

enum {
	FACTORS_MAX = 8,
	/* A factor with this many digits can multiply a 64-bit value without overflow. */
	FACTOR_DIGITS = 18,
	FEW_FACTOR_VALUES = 256,
	NARROW_DIGITS = 18,
	MANY_PLACES = 10, /* With this many decimal places, a billion exceeds 64 bits. */
};

static double values_of(const struct plan_star *x, uint32_t col)
{
	const struct rel_column *c = &x->q->columns[col];
	if (!c->home || c->home->op != REL_SCAN)
		return c->home_rows;
	const size_t scan = c->home->number;
	const double values =
		plan_column_values(x->s->known[scan], x->s->p->q->scans[scan].table, c->name);
	return values > 0 ? values : c->home_rows;
}

/* A price for each product would multiply the slots, so it stays an operand. A file has only few dates. */
static bool leaves_sum(struct plan_star *x, const struct rel_expr *e)
{
	if (!plan_star_is_factor(x, e))
		return false;
	bool many = false;
	for (size_t i = 0; i < e->uses.n; i++)
		many |= values_of(x, e->uses.v[i]) > (double)FEW_FACTOR_VALUES;
	const struct plan_star_key *k = many ? plan_star_lookup_of(x, &e->uses) : NULL;
	return !k || k->match || plan_star_type(x->q->columns[k->col].type).type == XCHG_DATE;
}

static bool is_double(const struct rel_expr *e)
{
	return plan_star_type(e->type).type == XCHG_DOUBLE;
}

/* Returns the argument that e negates, or multiplies or divides by a factor, or NULL if there is none. */
static const struct rel_expr *scaled_argument(struct plan_star *x, const struct rel_expr *e)
{
	if (!is_double(e) || plan_star_computes(x, e) || plan_star_is_factor(x, e))
		return NULL;
	if (e->args.n == 1 && plan_star_is_named(e, "-"))
		return e->args.v[0];
	const bool multiplies = plan_star_is_named(e, "*");
	if (!multiplies && !plan_star_is_named(e, "/"))
		return NULL;
	if (leaves_sum(x, e->args.v[1]))
		return e->args.v[0];
	return multiplies && leaves_sum(x, e->args.v[0]) ? e->args.v[1] : NULL;
}

struct chain { /* each node is the scaled argument of the one before */
	const struct rel_expr *nodes[FACTORS_MAX + 1];
	size_t last;
};

static struct chain chain_of(struct plan_star *x, const struct rel_expr *e)
{
	struct chain c = { .nodes = { e } };
	while (c.last < FACTORS_MAX) {
		const struct rel_expr *next = scaled_argument(x, c.nodes[c.last]);
		if (!next || !is_double(next))
			break;
		c.nodes[++c.last] = next;
	}
	return c;
}

const struct rel_expr *plan_star_scaled_value(struct plan_star *x, const struct rel_expr *e)
{
	const struct chain c = chain_of(x, e);
	return c.last ? c.nodes[c.last] : NULL;
}

/* Returns the chain's expression above the scan, with `value` in place of its last node. */
static const struct rel_expr *scaled(struct plan_star *x, const struct chain *c,
                                     const struct rel_expr *value)
{
	for (size_t at = c->last; at > 0; at--) {
		struct rel_expr copy = *c->nodes[at - 1];
		const struct rel_exprs args = copy.args;
		copy.args = (struct rel_exprs){ 0 };
		for (size_t i = 0; i < args.n; i++)
			rel_exprs_push(x->q, &copy.args,
			               args.v[i] == c->nodes[at] ? value
			                                         : plan_star_lift(x, args.v[i]));
		value = rel_expr_new(x->q, copy);
	}
	return value;
}

/* A sum may overflow between two factors although no row does. Divided by 2^64, it is smaller than the largest of its values. */
static const struct rel_expr *scaled_total(struct plan_star *x, const struct chain *c,
                                           const struct rel_expr *sum)
{
	struct rel_query *q = x->q;
	const struct rel_expr *total = scaled(x, c, sum);
	if (c->last == 1)
		return total;
	const struct rel_expr *unit = rel_new_constant(q, "DOUBLE", "18446744073709551616"),
			      *in_units = scaled(x, c, rel_new_operator(q, "/", sum, unit));
	return plan_star_case(q, "DOUBLE", rel_new_call(q, "isfinite", REL_ARGS(total)), total,
	                      rel_new_operator(q, "*", in_units, unit));
}

const struct rel_expr *plan_star_scaled_sum(struct plan_star *x, const struct rel_expr *e,
                                            struct plan_star_totals of)
{
	struct rel_query *q = x->q;
	const struct chain c = chain_of(x, e);
	const struct rel_expr *low = scaled(x, &c, of.min), *high = scaled(x, &c, of.max);
	const struct rel_exprs finite = REL_ARGS(rel_new_call(q, "isfinite", REL_ARGS(low)),
	                                         rel_new_call(q, "isfinite", REL_ARGS(high)));
	/* A sum starts at 0, so it is never -0. */
	const struct rel_expr *sum = rel_new_operator(q, "+", scaled_total(x, &c, of.sum),
	                                              rel_new_constant(q, "DOUBLE", "0"));
	return plan_star_case(q, "DOUBLE", plan_star_node(q, REL_EXPR_AND, NULL, "BOOLEAN", finite),
	                      sum, rel_new_operator(q, "+", low, high));
}

const struct rel_expr *plan_star_scaled_count(struct plan_star *x, const struct rel_expr *e,
                                              const struct rel_expr *count)
{
	const struct chain c = chain_of(x, e);
	const struct rel_expr *one = scaled(x, &c, rel_new_constant(x->q, "DOUBLE", "1"));
	return plan_star_case(x->q, "BIGINT", plan_star_not_null(x->q, one), count, NULL);
}

/* Returns the greatest magnitude in the statistics of a fact table column, or 0 if it is unknown. */
static double known_magnitude(const struct plan_star *x, const char *name)
{
	const struct stats_table *known = x->s->known[x->scan->number];
	const struct plan_table *t = x->s->p->q->scans[x->scan->number].table;
	for (size_t i = 0; known && i < MIN(known->n_columns, t->n_columns); i++) {
		const struct stats_column *c = &known->columns[i];
		if (c->min && c->max && str_eqs(str_of(name), t->columns[i].name))
			return fmax(-strtod(c->min, NULL), strtod(c->max, NULL));
	}
	return 0;
}

bool plan_star_expects_wide(const struct plan_star *x, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++) {
		const struct rel_column *c = &x->q->columns[e->uses.v[i]];
		const struct xchg_column type = plan_star_type(c->type);
		if (plan_star_is_fact(x, e->uses.v[i]) && type.type == XCHG_DECIMAL &&
		    type.precision > NARROW_DIGITS &&
		    (type.scale >= MANY_PLACES ||
		     known_magnitude(x, c->name) >= pow(10, NARROW_DIGITS - type.scale)))
			return true;
	}
	return false;
}

const struct rel_expr *plan_star_times(struct rel_query *q, const struct rel_expr *product,
                                       const struct rel_expr *value, const struct rel_expr *factor)
{
	if (product->args.n == 2)
		return rel_new_operator(q, "*", value, factor);
	return rel_new_call(q, product->name,
	                    REL_ARGS(value, factor, plan_star_integer(q, TYPES_DECIMAL_MAX),
	                             product->args.v[3]));
}

const struct rel_expr *plan_star_exact_product(struct rel_query *q, const struct rel_expr *product,
                                               const struct rel_expr *factor,
                                               struct plan_star_totals of)
{
	const struct rel_expr *sum = plan_star_times(q, product, of.sum, factor);
	if (!of.min)
		return sum;
	/* The comparison only makes DuckDB compute both products. It is NULL if the sum is. */
	const struct rel_expr *both =
		rel_new_compare(q, REL_LESS, plan_star_times(q, product, of.min, factor),
	                        plan_star_times(q, product, of.max, factor));
	return plan_star_case(q, NULL, plan_star_not_null(q, both), sum, NULL);
}

static unsigned digits_of(const struct xchg_column *type)
{
	static const unsigned digits[] = { [XCHG_TINYINT] = 3,
		                           [XCHG_SMALLINT] = 5,
		                           [XCHG_INTEGER] = 10,
		                           [XCHG_BIGINT] = 19,
		                           [XCHG_HUGEINT] = 39 };
	return type->type == XCHG_DECIMAL ? type->precision : digits[type->type];
}

bool plan_star_is_widening(const struct rel_expr *e)
{
	if (e->kind != REL_EXPR_CAST)
		return false;
	const struct xchg_column to = plan_star_type(e->type),
				 from = plan_star_type(e->args.v[0]->type);
	return plan_star_is_exact(&to) && plan_star_is_exact(&from) && to.scale >= from.scale &&
	       digits_of(&to) - to.scale >= digits_of(&from) - from.scale &&
	       (to.type == XCHG_DECIMAL || from.type != XCHG_DECIMAL);
}

const struct rel_expr *plan_star_unwidened(const struct rel_expr *e)
{
	while (plan_star_is_widening(e) &&
	       plan_star_type(e->type).scale == plan_star_type(e->args.v[0]->type).scale)
		e = e->args.v[0];
	return e;
}

/* The narrowest type that is known to hold its values, at the same scale. */
static struct xchg_column own_type(const struct rel_expr *e)
{
	return plan_star_type(plan_star_unwidened(e)->type);
}

/* Neither the product of a row nor that of a sum may overflow, or one of them would be an error that the other is not. */
static bool distributes(const struct rel_expr *product, const struct rel_expr *factor,
                        const struct rel_expr *value)
{
	const struct xchg_column all = plan_star_type(product->type), a = own_type(factor),
				 b = own_type(value);
	if (!plan_star_is_exact(&all) || !plan_star_is_exact(&a) || !plan_star_is_exact(&b) ||
	    digits_of(&a) > FACTOR_DIGITS || all.scale != a.scale + b.scale)
		return false;
	bool decimal = all.type == XCHG_DECIMAL;
	if (product->args.n > 2) /* a kernel, whose type holds the product of a row */
		return true;
	if (decimal != (plan_star_type(factor->type).type == XCHG_DECIMAL) ||
	    decimal != (plan_star_type(value->type).type == XCHG_DECIMAL))
		return false;
	if (!decimal)
		return xchg_width(&a) + xchg_width(&b) <= xchg_width(&all);
	return all.precision == TYPES_DECIMAL_MAX || all.precision >= digits_of(&a) + digits_of(&b);
}

int plan_star_factor_of(const struct plan_star *x, const struct rel_expr *e)
{
	for (int i = 0; *plan_star_operator(e) == '*' && i < 2; i++)
		if (plan_star_is_factor(x, e->args.v[i]) &&
		    !plan_star_is_factor(x, e->args.v[!i]) &&
		    distributes(e, e->args.v[i], e->args.v[!i]))
			return i;
	return -1;
}

int plan_star_further_factor_of(struct plan_star *x, const struct rel_expr *e)
{
	const int at = plan_star_computes(x, e) ? -1 : plan_star_factor_of(x, e);
	return at >= 0 && leaves_sum(x, e->args.v[at]) ? at : -1;
}

bool plan_star_product_fits(const struct rel_expr *e)
{
	const struct xchg_column a = own_type(e->args.v[0]), b = own_type(e->args.v[1]);
	return digits_of(&a) + digits_of(&b) <= TYPES_DECIMAL_MAX;
}
