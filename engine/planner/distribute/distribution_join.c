/* Joins: the cheapest of sending a side to all nodes, hashing one or both sides, and gathering both. */
#include <float.h>
#include <math.h>
#include <string.h>

#include "engine/common/types/types.h"
#include "engine/planner/distribute/distribution.h"
#include "engine/planner/placement/statistics.h"

/* What a row costs for each further node that builds a hash table of it, in the bytes of plan_bytes(). */
#define REPEATED_ROW 15
#define FILTERING_ROW 2 /* if the join only filters, which a runtime filter does instead */
#define MANY_VALUES 50
#define FEW_KEYS 1000
#define FILTERED_ROWS 50000
/* What it costs to begin again, beside the side's own rows: once, and for each row that is read to make them. */
#define AGAIN_BYTES (8 * PLAN_EXCHANGE_BYTES)
#define AGAIN_ROW_READ 2

enum how {
	HOW_STAY,  /* both sides lie as they should */
	HOW_HASH,  /* one or both are hashed */
	HOW_RIGHT, /* the right side goes to all nodes */
	HOW_LEFT,
	HOW_GATHER,
	HOW_COUNT
};

struct way {
	enum how how;
	double cost;
	struct rel_cols left, right; /* HASH, STAY: the keys, in pairs */
	bool exchange_left, exchange_right;
	bool replicated; /* RIGHT, LEFT: each node reads that side itself */
};

struct joined {
	struct distributor *s;
	struct rel *n, *l, *r;
	struct way ways[10];
	size_t n_ways;
	size_t sides; /* the number of the left one; the right one has the next */
};

/* The bytes that travel when n goes to one node, to all, or by a hash. */
static double far(const struct distributor *s, const struct rel *n, enum plan_distribution_kind to)
{
	if (n->distribution->kind == PLAN_ALL || (n->distribution->kind == to && to != PLAN_PART))
		return 0;
	return plan_bytes(n) * (to == PLAN_ALL ? (double)(s->n_workers - 1) : 1);
}

static void add(struct joined *j, struct way way)
{
	bool exchanges_pinned =
		way.how != HOW_STAY && ((way.how != HOW_RIGHT && plan_is_pinned(j->s, j->l)) ||
	                                (way.how != HOW_LEFT && plan_is_pinned(j->s, j->r)));
	if (exchanges_pinned) /* the query is then planned again, without the cache */
		way.cost = 2 * way.cost + AGAIN_BYTES;
	j->ways[j->n_ways++] = way;
}

/* The columns of the equalities that match the keys by which a side lies, in their order; false: not all do. */
static bool match(const struct joined *j, bool left, struct way *ret)
{
	const struct plan_distribution *d = left ? j->l->distribution : j->r->distribution;
	if (d->kind != PLAN_PART || !d->n_keys)
		return false;
	ret->left = rel_cols_new(j->s->q, NULL, 0, d->n_keys);
	ret->right = rel_cols_new(j->s->q, NULL, 0, d->n_keys);
	for (size_t k = 0; k < d->n_keys; k++) {
		const struct rel_eq *found = NULL;
		for (size_t i = 0; i < j->n->n_eq && !found; i++) {
			const struct rel_eq *e = &j->n->eq[i];
			found = rel_cols_has(&d->keys[k], left ? e->left : e->right) ? e : NULL;
		}
		if (!found)
			return false;
		rel_cols_push(&ret->left, found->left);
		rel_cols_push(&ret->right, found->right);
	}
	return true;
}

static bool is_partitioned_by(const struct plan_distribution *d, const struct rel_cols *keys)
{
	if (d->kind != PLAN_PART || d->n_keys != keys->n)
		return false;
	for (size_t i = 0; i < keys->n; i++) {
		if (!rel_cols_has(&d->keys[i], keys->v[i]))
			return false;
	}
	return true;
}

/* Both sides by these keys: what lies so already stays, if the other side can come to it. */
static void add_hash(struct joined *j, struct way way)
{
	const struct plan_distribution *dl = j->l->distribution, *dr = j->r->distribution;
	bool l = is_partitioned_by(dl, &way.left), r = is_partitioned_by(dr, &way.right);
	if (l && r && dl->layout == dr->layout) {
		way.how = HOW_STAY;
		way.cost = PLAN_EXCHANGE_BYTES;
		add(j, way);
		return;
	}
	/* Only what an EXCHANGE hashed can be met by another EXCHANGE. */
	way.how = HOW_HASH;
	way.exchange_left = !l || dl->layout != PLAN_HASHED;
	way.exchange_right = !r || dr->layout != PLAN_HASHED;
	way.cost = (way.exchange_left ? plan_bytes(j->l) : 0) +
	           (way.exchange_right ? plan_bytes(j->r) : 0) +
	           PLAN_EXCHANGE_BYTES * (1 + way.exchange_left + way.exchange_right);
	add(j, way);
}

/* By one equality with many values, else by all. */
static struct way by_best(const struct joined *j)
{
	const struct rel *n = j->n;
	struct way way = { .left = rel_cols_new(j->s->q, NULL, 0, n->n_eq),
		           .right = rel_cols_new(j->s->q, NULL, 0, n->n_eq) };
	size_t best = 0;
	double most = -1;
	for (size_t i = 0; i < n->n_eq; i++) {
		double a = plan_distinct(j->l, n->eq[i].left),
		       b = plan_distinct(j->r, n->eq[i].right);
		double d = a < b ? a : b;
		if (d > most)
			best = i, most = d;
	}
	bool alone = most > MANY_VALUES * (double)j->s->n_workers;
	for (size_t i = 0; i < n->n_eq; i++) {
		if (alone && i != best)
			continue;
		rel_cols_push(&way.left, n->eq[i].left);
		rel_cols_push(&way.right, n->eq[i].right);
	}
	return way;
}

static bool only_filters(const struct joined *j, const struct rel *side)
{
	bool only = j->n->n_eq == 1 && !j->n->where.n &&
	            (j->n->join == REL_INNER || j->n->join == REL_SEMI);
	for (size_t i = 0; only && i < j->n->cols.n; i++)
		only = !rel_cols_has(&side->cols, j->n->cols.v[i]) ||
		       j->n->cols.v[i] == j->n->eq->left || j->n->cols.v[i] == j->n->eq->right;
	return only;
}

/* A change often follows the load of its table before there are statistics. Its rows are wide, and their estimate is a guess. */
static bool is_unknown_target(const struct distributor *s, const struct rel *side)
{
	while (side->op == REL_PROJECT || side->op == REL_FILTER)
		side = side->kids[0];
	return side->op == REL_SCAN && !(s->known[side->number] && s->known[side->number]->rows) &&
	       s->p->q->scans[side->number].table == s->p->q->target;
}

/* A side that a node reads itself is filtered by the keys of the node's other side, so its hash table is no larger than that. */
static void add_broadcast(struct joined *j, enum how how)
{
	const struct distributor *s = j->s;
	const struct rel *side = how == HOW_LEFT ? j->l : j->r,
			 *other = how == HOW_LEFT ? j->r : j->l;
	double w = (double)s->n_workers, replicated = plan_replicated_cost(s, side);
	double row = (only_filters(j, side) ? FILTERING_ROW : REPEATED_ROW) * (w - 1);
	double met = j->n->n_eq ? fmin(side->rows, other->rows / w) : side->rows;
	if (side->distribution->kind != PLAN_ALL && !(j->n->n_eq && is_unknown_target(s, side)))
		add(j, (struct way){ .how = how,
		                     .cost = far(s, side, PLAN_ALL) + side->rows * row +
		                             2 * PLAN_EXCHANGE_BYTES });
	if (replicated >= 0 &&
	    (side->distribution->kind == PLAN_ALL || other->distribution->role == META_CN))
		add(j, (struct way){ .how = how,
		                     .cost = replicated * (w - 1) + met * row + PLAN_EXCHANGE_BYTES,
		                     .replicated = true });
}

/* Rows that are not on one node yet will need another move. */
static void find_ways(struct joined *j)
{
	const struct rel *n = j->n, *l = j->l, *r = j->r;
	double again = REPEATED_ROW * ((double)j->s->n_workers - 1);
	bool part_l = l->distribution->kind == PLAN_PART,
	     part_r = r->distribution->kind == PLAN_PART;
	bool null_decides = false; /* NOT IN: one NULL on the right counts for every row */
	for (size_t i = 0; i < n->n_eq; i++)
		null_decides |= n->join == REL_MARK && !n->eq[i].nulls;
	if (n->join != REL_RIGHT && n->join != REL_FULL && part_l)
		add_broadcast(j, HOW_RIGHT);
	if ((n->join == REL_INNER || n->join == REL_RIGHT) && part_r)
		add_broadcast(j, HOW_LEFT);
	add(j, (struct way){ .how = HOW_GATHER,
	                     .cost = far(j->s, l, PLAN_ONE) + far(j->s, r, PLAN_ONE) +
	                             (l->rows + r->rows) * again +
	                             PLAN_EXCHANGE_BYTES * (part_l + part_r) });
	if (!n->n_eq || null_decides)
		return;
	struct way way = { 0 };
	if (match(j, true, &way))
		add_hash(j, way);
	if (match(j, false, &way))
		add_hash(j, way);
	add_hash(j, by_best(j));
}

static const struct way *choose(struct joined *j)
{
	const struct way *best = &j->ways[0];
	if (j->s->random)
		return &j->ways[plan_dice(j->s, j->n_ways)];
	for (size_t i = 1; i < j->n_ways; i++) {
		const struct way *w = &j->ways[i];
		if (w->cost < best->cost || (!(w->cost > best->cost) && w->how < best->how))
			best = w;
	}
	return best;
}

/* From how many rows of the side it pays to make them again and hash them, rather than send them to all; 0: from none. */
static int64_t most_rows(const struct joined *j, const struct way *way)
{
	bool left = way->how == HOW_LEFT;
	const struct rel *side = left ? j->l : j->r;
	double w = (double)j->s->n_workers, most = 0;
	double bytes = plan_row_bytes(side), sent = (bytes + REPEATED_ROW) * (w - 1);
	double again =
		AGAIN_BYTES + plan_bytes(side) + AGAIN_ROW_READ * plan_table_rows(j->s, side);
	for (const struct way *o = j->ways; !j->s->random && o < j->ways + j->n_ways; o++) {
		double saves =
			sent - bytes - ((left ? o->exchange_left : o->exchange_right) ? bytes : 0);
		if ((o->how != HOW_HASH && o->how != HOW_STAY) || saves <= 0)
			continue;
		double rows = side->rows + (o->cost - way->cost + again) / saves;
		most = most > 0 && most < rows ? most : rows;
	}
	return most < (double)INT64_MAX ? (int64_t)most : 0;
}

static struct rel *to_all(const struct joined *j, const struct way *way)
{
	bool left = way->how == HOW_LEFT;
	struct rel *side = left ? j->l : j->r;
	if (way->replicated)
		plan_read_replicated(j->s, side);
	struct rel *exchanged = plan_add_exchange(j->s, side, PLAN_ALL, NULL);
	if (exchanged == side)
		return side;
	struct plan_exchange *exchange = rel_alloc(j->s->q, sizeof(*exchange));
	*exchange = *exchanged->exchange;
	exchange->most = (struct coord_side){ j->sides + !left, most_rows(j, way) };
	exchanged->exchange = exchange;
	return exchanged;
}

/* A side with the rows that it really had, where a run has found that out. */
static struct rel *distribute_side(struct distributor *s, struct rel *side, size_t number)
{
	const struct plan_input *in = s->p->in;
	side = plan_distribute_node(s, side);
	for (size_t i = 0; i < in->n_oversized; i++)
		if (in->oversized[i].number == number)
			side->rows = (double)in->oversized[i].rows;
	return side;
}

/* Keys of the result: rows of either side lie by theirs, except where the other side's gaps are filled with NULLs. */
static void keep_keys(struct joined *j, const struct way *way)
{
	struct distributor *s = j->s;
	const struct plan_distribution *dl = j->l->distribution, *dr = j->r->distribution;
	bool inner = j->n->join == REL_INNER, right = j->n->join == REL_RIGHT;
	struct plan_distribution d = { .kind = PLAN_PART, .layout = dl->layout, .role = dl->role };
	if (j->n->join != REL_FULL) {
		d.keys = rel_alloc(s->q, (way->left.n + 1) * sizeof(*d.keys));
		for (size_t i = 0; i < way->left.n; i++) {
			const struct rel_cols *a = &dl->keys[i], *b = &dr->keys[i];
			d.keys[i] =
				rel_cols_new(s->q, right ? b->v : a->v, right ? b->n : a->n, b->n);
			for (size_t k = 0; inner && k < b->n; k++)
				rel_cols_push(&d.keys[i], b->v[k]);
		}
		d.n_keys = way->left.n;
	}
	plan_set_distribution(s, j->n, &d);
}

/* An equal column of the other side is as good a key. */
static void add_equal(struct joined *j)
{
	const struct plan_distribution *d = j->n->distribution;
	if (j->n->join != REL_INNER || d->kind != PLAN_PART || !d->n_keys)
		return;
	struct plan_distribution more = *d;
	more.keys = rel_alloc(j->s->q, (d->n_keys + 1) * sizeof(*more.keys));
	for (size_t k = 0; k < d->n_keys; k++) {
		more.keys[k] = rel_cols_new(j->s->q, d->keys[k].v, d->keys[k].n, 2 * j->n->n_eq);
		for (size_t i = 0; i < j->n->n_eq; i++) {
			const struct rel_eq *e = &j->n->eq[i];
			if (rel_cols_has(&more.keys[k], e->left) !=
			    rel_cols_has(&more.keys[k], e->right))
				rel_cols_push(&more.keys[k], rel_cols_has(&more.keys[k], e->left)
				                                     ? e->right
				                                     : e->left);
		}
	}
	plan_set_distribution(j->s, j->n, &more);
}

/* Whether each key of `to` is joined with the key of d at its place; left: d is of the join's left side. */
static bool meets(const struct joined *j, const struct plan_distribution *d,
                  const struct plan_distribution *to, bool left)
{
	bool all = d->n_keys > 0 && d->n_keys == to->n_keys && d->layout == to->layout;
	for (size_t k = 0; all && k < d->n_keys; k++) {
		bool any = false;
		for (size_t i = 0; i < j->n->n_eq; i++) {
			const struct rel_eq *e = &j->n->eq[i];
			any |= rel_cols_has(&d->keys[k], left ? e->left : e->right) &&
			       rel_cols_has(&to->keys[k], left ? e->right : e->left);
		}
		all = any;
	}
	return all;
}

/* Lets a table below n, which each node would read whole, be read in parts that lie like `to`: then no node reads more than
 * can meet. */
static bool read_parts(struct joined *j, struct rel *n, const struct plan_distribution *to,
                       bool left)
{
	const struct plan_distribution *d = NULL;
	if (n->distribution->kind != PLAN_ALL)
		return false;
	if (n->op == REL_SCAN) {
		d = plan_scan_parts(j->s, n);
		d = meets(j, d, to, left) ? d : NULL;
	} else if (n->op == REL_FILTER || n->op == REL_PROJECT) {
		d = read_parts(j, n->kids[0], to, left) ? n->kids[0]->distribution : NULL;
	} else if (n->op == REL_JOIN) {
		if (n->join != REL_RIGHT && n->join != REL_FULL &&
		    read_parts(j, n->kids[0], to, left))
			d = n->kids[0]->distribution;
		else if ((n->join == REL_INNER || n->join == REL_RIGHT) &&
		         read_parts(j, n->kids[1], to, left))
			d = n->kids[1]->distribution;
	}
	n->distribution = d ? d : n->distribution;
	return d != NULL;
}

/* Where it only counts whether there is a match, equal rows of the right side move once. */
static void exchange_distinct(struct distributor *s, const struct rel *join)
{
	struct rel *exchange = join->kids[1];
	if (exchange->op != REL_EXCHANGE ||
	    (join->join != REL_SEMI && join->join != REL_ANTI && join->join != REL_MARK) ||
	    !exchange->cols.n)
		return;
	struct rel *values = rel_new(s->q, REL_AGG, 1);
	values->kids[0] = exchange->kids[0];
	values->distribution = exchange->kids[0]->distribution;
	values->cols = exchange->cols;
	values->groups = rel_alloc(s->q, exchange->cols.n * sizeof(*values->groups));
	for (size_t i = 0; i < exchange->cols.n; i++) {
		const char *type = s->q->columns[exchange->cols.v[i]].type;
		if (!type || types_parse(type).kind == TYPES_DOUBLE ||
		    types_parse(type).kind == TYPES_FLOAT) /* 0 and -0 are one group */
			return;
		values->groups[values->n_groups++] =
			(struct rel_group){ exchange->cols.v[i], exchange->cols.v[i] };
	}
	plan_estimate(s, values);
	if (s->random ? plan_dice(s, 2) > 0 : 3 * values->rows < values->kids[0]->rows)
		exchange->kids[0] = values;
}

/* A few computed keys, as of a scalar subquery, can filter the other side's scans only if an earlier stage makes them. */
static struct rel *keys_first(struct distributor *s, const struct rel *join)
{
	struct rel *side = join->kids[1];
	if (side->distribution->kind != PLAN_ALL || !join->n_eq || side->rows > FEW_KEYS ||
	    !plan_needs_match(join->join, true) ||
	    plan_table_rows(s, join->kids[0]) < FILTERED_ROWS ||
	    plan_is_filter_key(side, join->eq->right))
		return side;
	plan_set_distribution(s, side, &(struct plan_distribution){ .kind = PLAN_ONE });
	return plan_add_exchange(s, side, PLAN_ALL, NULL);
}

struct rel *plan_distribute_join(struct distributor *s, struct rel *n)
{
	struct joined j = { .s = s, .n = n, .sides = s->sides };
	s->sides += 2;
	j.l = n->kids[0] = distribute_side(s, n->kids[0], j.sides);
	j.r = n->kids[1] = distribute_side(s, n->kids[1], j.sides + 1);
	j.r = n->kids[1] = keys_first(s, n);
	/* Who asks NOT IN must see all rows, for the NULLs among them. */
	if (n->join != REL_MARK && (!s->random || plan_dice(s, 2))) {
		(void)read_parts(&j, j.l, j.r->distribution, true);
		(void)read_parts(&j, j.r, j.l->distribution, false);
	}
	if (j.l->distribution->kind != PLAN_PART && j.r->distribution->kind != PLAN_PART) {
		n->distribution =
			j.l->distribution->kind == PLAN_ONE ? j.l->distribution : j.r->distribution;
		return n;
	}
	plan_make_once(s, j.l);
	plan_make_once(s, j.r);
	find_ways(&j);
	const struct way *way = choose(&j);
	if (way->how == HOW_RIGHT) {
		j.r = to_all(&j, way);
		n->distribution = j.l->distribution;
	} else if (way->how == HOW_LEFT) {
		j.l = to_all(&j, way);
		n->distribution = j.r->distribution;
	} else if (way->how == HOW_GATHER) {
		j.l = plan_add_exchange(s, j.l, PLAN_ONE, NULL);
		j.r = plan_add_exchange(s, j.r, PLAN_ONE, NULL);
		n->distribution =
			j.l->distribution->kind == PLAN_ONE ? j.l->distribution : j.r->distribution;
	} else {
		j.l = way->exchange_left ? plan_add_exchange(s, j.l, PLAN_PART, &way->left) : j.l;
		j.r = way->exchange_right ? plan_add_exchange(s, j.r, PLAN_PART, &way->right) : j.r;
		keep_keys(&j, way);
	}
	n->kids[0] = j.l;
	n->kids[1] = j.r;
	plan_filter_exchanges(s, n);
	exchange_distinct(s, n);
	add_equal(&j);
	return n;
}
