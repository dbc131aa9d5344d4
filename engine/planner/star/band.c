/* Band joins, such as ON a.currency = b.currency AND a.amount BETWEEN b.amount - 5 AND b.amount + 5.
 *
 * A hash join tests the band for all pairs with equal keys. Here the values are divided into bins as wide as the band, and the bin
 * becomes a further key: a right row is repeated for each bin that its band touches. The conditions stay, so the bins need only
 * cover the band. They are computed in DOUBLEs, which cannot overflow, with a margin for rounding. */
#include <math.h>
#include <stdlib.h>

#include "engine/planner/star/preagg.h"
#include "engine/planner/star/star.h"
#include "lib/base/str.h"

#define SECONDS_PER_DAY 86400.0
/* Within these limits, in bins, rounding errors stay far below the margin. */
#define BIN_MAX 0x1p36
#define OFFSET_MAX 0x1p20
#define MARGIN 0x1p-8

enum { PAIRS_PER_ROW = 2, HEIGHT_MAX = 16 };

/* A constant plus or minus at most one column of each input. Times count in seconds. */
struct sum {
	uint32_t col[2];
	int sign[2];
	double constant;
	double magnitude; /* The sum of the constants' absolute values, which bounds their rounding error. */
};

/* The left column lies between `low` and `high` more than the right column times `sign`. */
struct band {
	uint32_t left, right;
	int sign;
	double low, high, magnitude;
};

struct bands {
	const struct rel *join;
	VEC(struct band) all;
};

/* ---- conditions ---- */

static bool is_time(const struct rel_expr *e)
{
	const enum xchg_type type = plan_star_type(e->type).type;
	return type == XCHG_DATE || type == XCHG_TIMESTAMP;
}

static bool is_number(const struct rel_expr *e)
{
	const struct xchg_column type = plan_star_type(e->type);
	return plan_star_is_exact(&type);
}

/* Returns whether e has room for all places of its operand. */
static bool keeps_places(const struct rel_expr *e, const struct rel_expr *operand)
{
	return is_number(e) && is_number(operand) &&
	       plan_star_type(e->type).scale >= plan_star_type(operand->type).scale;
}

/* Returns the length of an interval, or NaN if it has months. */
static double seconds_of(const char *interval)
{
	static const double units[] = { NAN, SECONDS_PER_DAY, 1e-6 };
	struct str rest = str_of(interval), number, unit;
	double seconds = 0;
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		int64_t n = 0;
		if (!str_split(&rest, ' ', &number) || !str_split(&rest, ' ', &unit) ||
		    str_to_i64(number, &n) < 0)
			return NAN;
		seconds += n ? (double)n * units[i] : 0;
	}
	return seconds;
}

static bool add_constant(struct sum *sum, double value)
{
	sum->constant += value;
	sum->magnitude += fabs(value);
	return isfinite(value);
}

/* Returns 1 for an addition, -1 for a subtraction, and else 0. The kernels of BIGINT wrap around, and do not count. */
static int sign_of_operator(const struct rel_expr *e)
{
	if (e->args.n < 2)
		return 0;
	return (plan_star_is_named(e, "+") || plan_star_is_named(e, "roost_exact_add")) -
	       (plan_star_is_named(e, "-") || plan_star_is_named(e, "roost_exact_subtract"));
}

/* Adds e times sign to the sum. Returns false if the result has no such form.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by HEIGHT_MAX */
static bool add_term(const struct rel *join, struct sum *sum, int sign, const struct rel_expr *e)
{
	if (e->height > HEIGHT_MAX || !(is_number(e) || is_time(e)))
		return false;
	if (e->kind == REL_EXPR_CONSTANT)
		return e->name && is_number(e) && add_constant(sum, sign * strtod(e->name, NULL));
	if (e->kind == REL_EXPR_COLUMN) {
		const size_t side = rel_cols_has(&join->kids[1]->cols, e->column);
		const bool is_first = !sum->sign[side];
		sum->col[side] = e->column;
		sum->sign[side] = sign;
		return is_first;
	}
	const struct rel_expr *first = e->args.n ? e->args.v[0] : NULL;
	const bool is_timestamp = plan_star_type(e->type).type == XCHG_TIMESTAMP;
	if (!first || !(is_timestamp ? is_time(first) : keeps_places(e, first)))
		return false;
	if (e->kind == REL_EXPR_CAST || plan_star_is_named(e, "roost_moment"))
		return add_term(join, sum, sign, first);
	const int second_sign = sign * sign_of_operator(e);
	if (!second_sign || !add_term(join, sum, sign, first))
		return false;
	const struct rel_expr *second = e->args.v[1];
	if (!is_timestamp)
		return keeps_places(e, second) && add_term(join, sum, second_sign, second);
	return second->kind == REL_EXPR_CONSTANT && str_eqs(str_of(second->type), "INTERVAL") &&
	       add_constant(sum, second_sign * seconds_of(second->name));
}

static struct band *band_of(struct bands *b, uint32_t left, uint32_t right, int sign)
{
	for (struct band *x = b->all.v; x != vec_end(&b->all); x++)
		if (x->left == left && x->right == right && x->sign == sign)
			return x;
	vec_push(&b->all, (struct band){ left, right, sign, -INFINITY, INFINITY, 0 });
	return &b->all.v[b->all.n - 1];
}

/* Notes that `less` times sign is at most `more`. */
static void note_order(struct bands *b, int sign, const struct rel_expr *less,
                       const struct rel_expr *more)
{
	struct sum excess = { 0 };
	if (!add_term(b->join, &excess, sign, less) || !add_term(b->join, &excess, -1, more) ||
	    !excess.sign[0] || !excess.sign[1])
		return;
	struct band *x = band_of(b, excess.col[0], excess.col[1], -excess.sign[0] * excess.sign[1]);
	x->magnitude += excess.magnitude;
	if (excess.sign[0] > 0)
		x->high = fmin(x->high, -excess.constant);
	else
		x->low = fmax(x->low, excess.constant);
}

static void note_at_most(struct bands *b, const struct rel_expr *less, const struct rel_expr *more)
{
	while (less->kind == REL_EXPR_CAST && keeps_places(less, less->args.v[0]))
		less = less->args.v[0];
	if (plan_star_is_named(less, "abs") && less->args.n == 1) {
		less = less->args.v[0];
		note_order(b, -1, less, more);
	}
	note_order(b, 1, less, more);
}

static void note_condition(struct bands *b, const struct rel_expr *e)
{
	if (e->kind == REL_EXPR_BETWEEN) {
		note_at_most(b, e->args.v[1], e->args.v[0]);
		note_at_most(b, e->args.v[0], e->args.v[2]);
	} else if (e->compare == REL_LESS || e->compare == REL_AT_MOST) {
		note_at_most(b, e->args.v[0], e->args.v[1]);
	} else if (e->compare == REL_GREATER || e->compare == REL_AT_LEAST) {
		note_at_most(b, e->args.v[1], e->args.v[0]);
	}
}

/* Finds the band whose left column has the most values. */
static bool find_band(const struct rel *join, struct band *ret)
{
	struct bands b = { .join = join };
	double most = 0;
	for (size_t i = 0; i < join->where.n; i++)
		note_condition(&b, join->where.v[i]);
	for (const struct band *x = b.all.v; x != vec_end(&b.all); x++) {
		const double width = x->high - x->low,
			     values = plan_distinct(join->kids[0], x->left);
		if (isfinite(width) && width > 0 && x->magnitude <= width * OFFSET_MAX &&
		    values > most) {
			most = values;
			*ret = *x;
		}
	}
	vec_free(&b.all);
	return most > 0;
}

/* ---- bins ---- */

static const struct rel_expr *real(struct rel_query *q, double value)
{
	autofree char *text = xasprintf("%.17g", value);
	return rel_new_constant(q, "DOUBLE", text);
}

/* Returns the bin of col * factor + offset. The outermost bins hold all values beyond them, and NULL has none. */
static const struct rel_expr *bin(struct rel_query *q, uint32_t col, double factor, double offset)
{
	const struct rel_expr *e = rel_new_column(q, col), *least = real(q, -BIN_MAX),
			      *most = real(q, BIN_MAX);
	e = is_time(e) ? rel_new_call(q, "epoch", REL_ARGS(e)) : rel_new_cast(q, e, "DOUBLE", 0);
	e = rel_new_operator(q, "+", rel_new_operator(q, "*", e, real(q, factor)), real(q, offset));
	e = rel_new_list(q, REL_EXPR_CASE,
	                 REL_ARGS(rel_new_compare(q, REL_LESS, e, least), least,
	                          rel_new_compare(q, REL_GREATER, e, most), most, e));
	return rel_new_cast(q, rel_new_call(q, "floor", REL_ARGS(e)), "BIGINT", 0);
}

static void add_bins(struct rel_query *q, struct rel *join, const struct band *x)
{
	const double width = x->high - x->low;
	const struct rel_eq bins = { rel_column_new(q, "BIGINT"), rel_column_new(q, "BIGINT"),
		                     false };
	join->kids[0] = rel_new_projection(q, join->kids[0]);
	rel_project(q, join->kids[0], bins.left, bin(q, x->left, 1 / width, 0));

	const struct rel_expr *first = bin(q, x->right, x->sign / width, x->low / width - MARGIN),
			      *last = bin(q, x->right, x->sign / width, x->high / width + MARGIN),
			      *touched = rel_new_call(q, "generate_series", REL_ARGS(first, last));
	join->kids[1] = rel_new_projection(q, join->kids[1]);
	join->kids[1]->op = REL_UNNEST;
	rel_project(q, join->kids[1], bins.right, rel_new_call(q, "unnest", REL_ARGS(touched)));

	struct rel_eq *eq = rel_alloc(q, (join->n_eq + 1) * sizeof(*eq));
	for (size_t i = 0; i < join->n_eq; i++)
		eq[i] = join->eq[i];
	eq[join->n_eq++] = bins;
	join->eq = eq;
}

/* The pairs must also outweigh the scans, which may lose their runtime filters. */
static bool has_many_pairs(const struct distributor *s, struct rel *join)
{
	plan_estimate(s, join);
	const struct rel *left = join->kids[0], *right = join->kids[1];
	const double pairs = plan_join_rows(s, REL_INNER, join->eq, join->n_eq, 0, left, right);
	return pairs > (double)PAIRS_PER_ROW * (left->rows + right->rows) &&
	       pairs * (double)PAIRS_PER_ROW > plan_table_rows(s, s->q->root);
}

/* Returns whether a scan could leave far fewer rows by grouping them before the join, as for the days of a calendar. */
static bool has_few_groups(const struct distributor *s, const struct rel *join,
                           const struct band *x)
{
	const size_t side = plan_larger_input(s, join);
	const struct rel *facts = join->kids[side];
	double groups = plan_distinct(facts, side ? x->right : x->left);
	for (size_t i = 0; i < join->n_eq; i++)
		groups *= plan_distinct(facts, side ? join->eq[i].right : join->eq[i].left);
	return groups * (double)PLAN_STAR_ROWS_PER_LOOKUP < facts->rows;
}

/* NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static bool bin_all(struct distributor *s, struct rel *n, bool spares_stars, bool aggregated)
{
	bool changed = false;
	for (size_t i = 0; !n->recursive && i < n->n_kids; i++)
		changed |= bin_all(s, n->kids[i], spares_stars, aggregated || n->op == REL_AGG);
	/* The other kinds would return or count the right rows that have no match. */
	const bool may_repeat_right = n->join == REL_INNER || n->join == REL_LEFT ||
	                              n->join == REL_SEMI || n->join == REL_ANTI;
	struct band band = { 0 };
	if (n->op != REL_JOIN || !may_repeat_right || !n->where.n || rel_is_volatile(n) ||
	    !has_many_pairs(s, n) || !find_band(n, &band) ||
	    (spares_stars && aggregated && has_few_groups(s, n, &band)))
		return changed;
	add_bins(s->q, n, &band);
	plan_estimate(s, n->kids[0]);
	plan_estimate(s, n->kids[1]);
	return true;
}

bool plan_bin_bands(struct distributor *s, bool spares_stars)
{
	return bin_all(s, s->q->root, spares_stars, false);
}
