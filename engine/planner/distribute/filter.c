/* Runtime filters. Two sides of a join move to meet each other: when one is small, its keys go to where the other is read, and
 * only rows that can match move. The small side's stage is what both read; the large side's waits for it. */
#include "engine/planner/distribute/distribution.h"

/* A filter that keeps more is not worth the wait. */
#define KEEPS_MOST 0.5
/* What a filter saves must be so many times what it costs: both are guesses. */
#define GAIN_LEAST 2

enum { OPERATORS_MAX = 256 };

struct filter {
	struct distributor *s;
	const struct rel *join;
	struct rel *large, *small; /* both EXCHANGEs */
	bool left;                 /* the large side is the left one */
};

static uint32_t key(const struct filter *f, size_t eq)
{
	return f->left ? f->join->eq[eq].left : f->join->eq[eq].right;
}

static uint32_t other_key(const struct filter *f, size_t eq)
{
	return f->left ? f->join->eq[eq].right : f->join->eq[eq].left;
}

/* Whether rows of a side that match nothing make no difference. For NOT IN they do: a NULL among them decides. */
bool plan_needs_match(enum rel_join join, bool left)
{
	switch (join) {
	case REL_INNER:
	case REL_SEMI:
	case REL_ASOF:
		return true;
	case REL_RIGHT:
		return left;
	case REL_LEFT:
	case REL_SINGLE:
	case REL_ANTI:
	case REL_ASOF_LEFT:
		return !left;
	case REL_FULL:
	case REL_MARK:
		break;
	}
	return false;
}

static bool pays(const struct filter *f)
{
	double keeps = 1;
	if (f->s->random)
		return plan_dice(f->s, 2);
	for (size_t i = 0; i < f->join->n_eq; i++) {
		double part = plan_distinct(f->small, other_key(f, i)) /
		              plan_distinct(f->large, key(f, i));
		keeps = part < keeps ? part : keeps;
	}
	double saves = plan_bytes(f->large) * (1 - keeps);
	double costs = plan_bytes(f->small) * (double)f->s->n_workers + PLAN_EXCHANGE_BYTES;
	return keeps < KEEPS_MOST && saves > GAIN_LEAST * costs;
}

static bool has_keys(const struct filter *f, const struct rel *n)
{
	bool all = true;
	for (size_t i = 0; i < f->join->n_eq; i++)
		all &= rel_cols_has(&n->cols, key(f, i));
	return all;
}

/* The input of n that alone decides about the keys of its rows, so that it can be filtered instead; NULL: none. */
static struct rel **input(const struct filter *f, struct rel *n)
{
	bool grouped = n->op == REL_AGG && !n->n_sets;
	if (n->op == REL_FILTER || n->op == REL_PROJECT || n->op == REL_EXCHANGE || grouped)
		return has_keys(f, n->kids[0]) ? &n->kids[0] : NULL;
	if (n->op != REL_JOIN)
		return NULL;
	if (n->join != REL_RIGHT && n->join != REL_FULL && has_keys(f, n->kids[0]))
		return &n->kids[0];
	bool right = n->join == REL_INNER || n->join == REL_RIGHT;
	return right && has_keys(f, n->kids[1]) ? &n->kids[1] : NULL;
}

/* Below the last move on the way down: from there the worker itself takes it to the scan. */
static struct rel **place(const struct filter *f)
{
	struct rel **best = &f->large->kids[0];
	for (struct rel **at = best, **next; (next = input(f, *at)); at = next) {
		if ((*at)->op == REL_EXCHANGE)
			best = next;
	}
	return best;
}

static void put(struct filter *f)
{
	struct rel_query *q = f->s->q;
	struct rel **at = place(f);
	struct rel *semi = rel_new(q, REL_JOIN, 2), *keys = rel_new(q, REL_EXCHANGE, 0);
	struct plan_exchange *exchange = rel_alloc(q, sizeof(*exchange));
	*keys = *f->small;
	*exchange = *f->small->exchange;
	exchange->filters = true;
	keys->exchange = exchange;
	plan_set_distribution(f->s, keys, &(struct plan_distribution){ .kind = PLAN_ALL });
	semi->join = REL_SEMI;
	semi->kids[0] = *at;
	semi->kids[1] = keys;
	semi->cols = (*at)->cols;
	semi->distribution = (*at)->distribution;
	semi->eq = rel_alloc(q, f->join->n_eq * sizeof(*semi->eq));
	for (; semi->n_eq < f->join->n_eq; semi->n_eq++)
		semi->eq[semi->n_eq] =
			(struct rel_eq){ key(f, semi->n_eq), other_key(f, semi->n_eq),
			                 f->join->eq[semi->n_eq].nulls };
	plan_estimate(f->s, semi);
	*at = semi;
}

/* A move at or below a side that has all of its keys, and perhaps more; NULL: none. */
static struct rel *keys_from(const struct rel *join, size_t side)
{
	const struct filter of_side = { .join = join, .left = side == 0 };
	struct rel *const *at = &join->kids[side];
	while (at && (*at)->op != REL_EXCHANGE)
		at = input(&of_side, *at);
	return at ? *at : NULL;
}

/* A filter refers to its side once more, so walks would take exponential time in a chain of filters. */
static bool is_small_tree(const struct rel *n, size_t *budget)
{
	bool small = *budget > 0;
	*budget -= small;
	for (size_t i = 0; small && i < n->n_kids; i++)
		small = is_small_tree(n->kids[i], budget);
	return small;
}

void plan_filter_exchanges(struct distributor *s, const struct rel *join)
{
	for (size_t i = 0; i < 2; i++) {
		struct filter f = { .s = s,
			            .join = join,
			            .large = join->kids[i],
			            .small = keys_from(join, 1 - i),
			            .left = i == 0 };
		if (f.large->op == REL_EXCHANGE && f.small && join->n_eq &&
		    plan_needs_match(join->join, f.left) && pays(&f) &&
		    is_small_tree(f.small, &(size_t){ OPERATORS_MAX })) {
			put(&f);
			return;
		}
	}
}
