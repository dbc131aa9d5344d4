/* Where the rows of each operator lie, and where they must go for the next. */
#include <string.h>

#include "engine/planner/distribute/distribution.h"
#include "engine/planner/distribute/writers.h"
#include "engine/planner/placement/shards.h"

/* What a row that moves costs besides its columns, and a column, in bytes. */
enum { ROW_BYTES = 12, COLUMN_BYTES = 8 };
/* So few rows are as quick on one node as on several. */
#define FEW_ROWS 20000
/* Rows of small tables that are worth a stage, rather than being read by every node. */
#define MUCH_READ 600000

double plan_row_bytes(const struct rel *n)
{
	return (double)ROW_BYTES + (double)COLUMN_BYTES * (double)n->cols.n;
}

double plan_bytes(const struct rel *n)
{
	return n->rows * plan_row_bytes(n);
}

void plan_set_distribution(struct distributor *s, struct rel *n,
                           const struct plan_distribution *distribution)
{
	struct plan_distribution *copy = rel_alloc(s->q, sizeof(*copy));
	*copy = *distribution;
	n->distribution = copy;
}

static struct plan_distribution *part(struct distributor *s, size_t layout,
                                      const struct rel_cols *keys)
{
	struct plan_distribution *d = rel_alloc(s->q, sizeof(*d));
	*d = (struct plan_distribution){ .kind = PLAN_PART,
		                         .layout = layout,
		                         .role = s->p->in->nodes[s->workers[0]].role };
	d->keys = rel_alloc(s->q, ((keys ? keys->n : 0) + 1) * sizeof(*d->keys));
	for (size_t i = 0; keys && i < keys->n; i++)
		d->keys[d->n_keys++] = rel_cols_new(s->q, &keys->v[i], 1, 0);
	return d;
}

static const struct plan_distribution one = { .kind = PLAN_ONE }, replicated = { .kind = PLAN_ALL };

/* What costs less to move than a stage costs, whatever it does. */
static bool is_light(struct distributor *s, const struct rel *n)
{
	return s->random ? plan_dice(s, 2) : plan_bytes(n) < PLAN_EXCHANGE_BYTES;
}

struct rel *plan_add_exchange(struct distributor *s, struct rel *n, enum plan_distribution_kind to,
                              const struct rel_cols *keys)
{
	const struct plan_distribution *from = n->distribution;
	/* What is everywhere is also where one node wants it. */
	if (to != PLAN_PART && (from->kind == to || from->kind == PLAN_ALL))
		return n;
	if (to != PLAN_PART && n->op == REL_REF && is_light(s, s->q->ctes[n->number]->kids[0])) {
		/* Its stage keeps its rows for whoever asks: no other needs to hand them on. */
		n->distribution = to == PLAN_ONE ? &one : &replicated;
		return n;
	}
	struct rel *m = rel_new(s->q, REL_EXCHANGE, 1);
	m->kids[0] = n;
	m->cols = n->cols;
	struct plan_exchange *exchange = rel_alloc(s->q, sizeof(*exchange));
	*exchange = (struct plan_exchange){ .to = to,
		                            .from = *from,
		                            .stage = rel_alloc(s->q, sizeof(size_t)) };
	if (keys)
		exchange->keys = *keys;
	m->exchange = exchange;
	plan_estimate(s, m);
	m->distribution = to == PLAN_ONE   ? &one
	                  : to == PLAN_ALL ? &replicated
	                                   : part(s, PLAN_HASHED, keys);
	return m;
}

bool plan_is_together(const struct plan_distribution *d, const struct rel_cols *cols)
{
	if (d->kind != PLAN_PART)
		return true;
	for (size_t i = 0; i < d->n_keys; i++) {
		bool any = false;
		for (size_t k = 0; k < d->keys[i].n; k++)
			any |= rel_cols_has(cols, d->keys[i].v[k]);
		if (!any)
			return false;
	}
	return d->n_keys > 0;
}

const struct plan_distribution *plan_scan_parts(struct distributor *s, const struct rel *n)
{
	const struct plan_table *t = s->p->q->scans[n->number].table;
	struct rel_cols keys = rel_cols_new(s->q, NULL, 0, t->n_distribution);
	for (size_t i = 0; i < t->n_distribution; i++) {
		for (size_t k = 0; k < n->n_sources; k++) {
			if (n->sources[k].name &&
			    strcmp(n->sources[k].name, t->distribution[i]) == 0)
				rel_cols_push(&keys, n->sources[k].col);
		}
	}
	bool known = plan_has_buckets(t) && keys.n == t->n_distribution;
	struct plan_distribution *d = part(s, s->layouts[n->number], known ? &keys : NULL);
	d->role = plan_reader_role(t);
	return d;
}

/* Each node its first rows, then the first of those. */
static struct rel *sort(struct distributor *s, struct rel *n)
{
	struct rel *kid = plan_distribute_node(s, n->kids[0]);
	if (kid->distribution->kind == PLAN_PART) {
		if (n->limit >= 0) {
			struct rel *first = rel_new(s->q, REL_SORT, 1);
			first->kids[0] = kid;
			first->cols = kid->cols;
			first->order = n->order;
			if (__builtin_add_overflow(n->limit, n->offset, &first->limit))
				first->limit = -1;
			first->distribution = kid->distribution;
			plan_estimate(s, first);
			kid = first;
		}
		kid = plan_add_exchange(s, kid, PLAN_ONE, NULL);
	}
	n->kids[0] = kid;
	n->distribution = kid->distribution;
	return n;
}

static struct rel *window(struct distributor *s, struct rel *n)
{
	struct rel *kid = plan_distribute_node(s, n->kids[0]);
	struct rel_cols common = rel_cols_new(s->q, n->parts[0].v, 0, n->parts[0].n);
	for (size_t i = 0; i < n->parts[0].n; i++) {
		bool all = true;
		for (size_t k = 1; k < n->n_made; k++)
			all &= rel_cols_has(&n->parts[k], n->parts[0].v[i]);
		if (all)
			rel_cols_push(&common, n->parts[0].v[i]);
	}
	if (kid->distribution->kind == PLAN_PART && !plan_is_together(kid->distribution, &common)) {
		bool few = s->random ? plan_dice(s, 2) : kid->rows < FEW_ROWS;
		kid = common.n && !few ? plan_add_exchange(s, kid, PLAN_PART, &common)
		                       : plan_add_exchange(s, kid, PLAN_ONE, NULL);
	}
	n->kids[0] = kid;
	n->distribution = kid->distribution;
	return n;
}

static bool all_have_kind(const struct rel *n, enum plan_distribution_kind kind)
{
	bool all = true;
	for (size_t i = 0; i < n->n_kids; i++)
		all &= n->kids[i]->distribution->kind == kind;
	return all;
}

bool plan_is_pinned(const struct distributor *s, const struct rel *n)
{
	if (!s->p->pin || n->op == REL_EXCHANGE || n->op == REL_CTE)
		return false;
	bool pinned = n->op == REL_SCAN && n->number == s->p->pin->scan;
	for (size_t i = 0; i < n->n_kids; i++)
		pinned |= plan_is_pinned(s, n->kids[i]);
	return pinned;
}

/* What each node could make whole, each makes of its own pieces of the largest table. */
static bool in_parts(struct distributor *s, struct rel *n)
{
	if (n->distribution->kind != PLAN_ALL)
		return false;
	if (n->op == REL_SCAN) {
		const struct plan_distribution *d = plan_scan_parts(s, n);
		n->distribution =
			d->role == s->p->in->nodes[s->workers[0]].role ? d : n->distribution;
		return n->distribution == d;
	}
	bool join = n->op == REL_JOIN && n->join != REL_FULL;
	if (!join && n->op != REL_FILTER && n->op != REL_PROJECT && n->op != REL_UNNEST)
		return false;
	bool right = join && (n->join == REL_RIGHT ||
	                      (n->join == REL_INNER &&
	                       plan_table_rows(s, n->kids[1]) > plan_table_rows(s, n->kids[0])));
	if (!in_parts(s, n->kids[right]))
		return false;
	n->distribution = n->kids[right]->distribution;
	return true;
}

void plan_make_once(struct distributor *s, struct rel *n)
{
	if (s->random ? plan_dice(s, 4) == 0
	              : n->op != REL_SCAN && plan_table_rows(s, n) > MUCH_READ && is_light(s, n))
		(void)in_parts(s, n);
}

/* The place among its columns of the one by whose hash a kid lies; else their number. */
static size_t hashed_at(const struct rel *n, size_t kid)
{
	const struct plan_distribution *d = n->kids[kid]->distribution;
	size_t at =
		d->kind == PLAN_PART && d->layout == PLAN_HASHED && d->n_keys == 1 ? 0 : n->cols.n;
	while (at < n->cols.n && !rel_cols_has(&d->keys[0], n->maps[kid].v[at]))
		at++;
	return at;
}

/* Equal rows meet by any of their columns: by that of the first kid, if it lies so. */
static void hash_kids(struct distributor *s, struct rel *n)
{
	size_t at = hashed_at(n, 0), from = at < n->cols.n ? at : 0,
	       count = at < n->cols.n ? 1 : n->cols.n;
	for (size_t i = 0; i < n->n_kids; i++)
		if (at == n->cols.n || hashed_at(n, i) != at)
			n->kids[i] = plan_add_exchange(
				s, n->kids[i], PLAN_PART,
				&(struct rel_cols){ .v = n->maps[i].v + from, .n = count });
	n->distribution =
		part(s, PLAN_HASHED, &(struct rel_cols){ .v = n->cols.v + from, .n = count });
}

/* Whether each input of a UNION ALL is hashed like the first, or has to move anyway. Operators above it can then use that key. */
static bool keeps_key(const struct rel *n)
{
	size_t at = hashed_at(n, 0);
	bool keeps = at < n->cols.n;
	for (size_t i = 1; keeps && i < n->n_kids; i++)
		keeps = n->kids[i]->distribution->kind != PLAN_PART || hashed_at(n, i) == at;
	return keeps;
}

struct rel *plan_distribute_setop(struct distributor *s, struct rel *n)
{
	bool part_of = false, stay = strcmp(n->setop, "UNION ALL") == 0;
	double rows = 0;
	for (size_t i = 0; i < n->n_kids; i++) {
		n->kids[i] = plan_distribute_node(s, n->kids[i]);
		part_of |= n->kids[i]->distribution->kind == PLAN_PART;
		rows += n->kids[i]->rows;
	}
	if (all_have_kind(n, PLAN_ALL)) {
		n->distribution = &replicated;
		return n;
	}
	struct plan_distribution *d = part(s, PLAN_HASHED, NULL);
	for (size_t i = 0; stay && part_of && i < n->n_kids; i++)
		(void)in_parts(s, n->kids[i]);
	bool colocated = stay && all_have_kind(n, PLAN_PART);
	for (size_t i = 0; i < n->n_kids; i++)
		colocated &= n->kids[i]->distribution->role == n->kids[0]->distribution->role;
	if (colocated && !keeps_key(n)) {
		d->role = n->kids[0]->distribution->role;
		n->distribution = d;
		return n;
	}
	bool few = s->random ? plan_dice(s, 2) : rows < FEW_ROWS;
	bool gather = !part_of || few || !n->cols.n;
	if (colocated || (!gather && (!stay || keeps_key(n)))) {
		hash_kids(s, n);
		return n;
	}
	for (size_t i = 0; i < n->n_kids; i++) {
		struct rel *k = n->kids[i];
		if (gather)
			n->kids[i] = plan_add_exchange(s, k, PLAN_ONE, NULL);
		else if (k->distribution->kind != PLAN_PART || k->distribution->role != d->role)
			n->kids[i] = plan_add_exchange(s, k, PLAN_PART, &n->maps[i]);
	}
	n->distribution = gather ? &one : d;
	return n;
}

/* Whether a table below n is read in parts that lie like d. */
static bool has_scan_like(const struct distributor *s, const struct rel *n,
                          const struct plan_distribution *d)
{
	bool any = n->op == REL_SCAN && !s->replicated[n->number] &&
	           s->layouts[n->number] == d->layout;
	for (size_t i = 0; !any && i < n->n_kids; i++)
		any = has_scan_like(s, n->kids[i], d);
	return any;
}

/* Few rows go to one node, so that their readers need no stage on each, unless they may meet a table where they are. Others stay;
 * who refers to them finds them there. */
static struct rel *cte(struct distributor *s, struct rel *n)
{
	n->kids[0] = plan_distribute_node(s, n->kids[0]);
	const struct plan_distribution *d = n->kids[0]->distribution;
	bool stays = !s->random && (n->kids[1]->op == REL_REF || /* its one reader decides */
	                            (d->n_keys && has_scan_like(s, n->kids[1], d)));
	if (d->kind == PLAN_PART && !stays && is_light(s, n->kids[0]))
		n->kids[0] = plan_add_exchange(s, n->kids[0], PLAN_ONE, NULL);
	n->kids[1] = plan_distribute_node(s, n->kids[1]);
	n->distribution = n->kids[1]->distribution;
	return n;
}

static struct rel *ref(struct distributor *s, struct rel *n)
{
	const struct plan_distribution *from = s->q->ctes[n->number]->kids[0]->distribution;
	struct plan_distribution *d = part(s, from->layout, NULL);
	d->kind = from->kind;
	d->role = from->role;
	d->keys = rel_alloc(s->q, (from->n_keys + 1) * sizeof(*d->keys));
	for (size_t i = 0; i < from->n_keys; i++) {
		struct rel_cols key = rel_cols_new(s->q, NULL, 0, n->cols.n);
		for (size_t k = 0; k < n->cols.n; k++) {
			if (rel_cols_has(&from->keys[i], n->maps[0].v[k]))
				rel_cols_push(&key, n->cols.v[k]);
		}
		if (!key.n) { /* a key that is not among the columns */
			d->n_keys = 0;
			break;
		}
		d->keys[d->n_keys++] = key;
	}
	n->distribution = d;
	return n;
}

static struct rel *distribute_operator(struct distributor *s, struct rel *n)
{
	switch (n->op) {
	case REL_SCAN:
		n->distribution = s->replicated[n->number] ? &replicated : plan_scan_parts(s, n);
		return n;
	case REL_VALUES:
		n->distribution = &replicated;
		return n;
	case REL_FILTER:
	case REL_PROJECT:
	case REL_UNNEST:
		n->kids[0] = plan_distribute_node(s, n->kids[0]);
		n->distribution = n->kids[0]->distribution;
		return n;
	case REL_WINDOW:
		return window(s, n);
	case REL_AGG:
		return plan_distribute_agg(s, n);
	case REL_JOIN:
		return plan_distribute_join(s, n);
	case REL_SETOP:
		return plan_distribute_setop(s, n);
	case REL_SORT:
		return sort(s, n);
	case REL_CTE:
		return n->recursive ? plan_distribute_recursive(s, n) : cte(s, n);
	case REL_REF:
		return ref(s, n);
	case REL_EXCHANGE:
		break;
	}
	return n;
}

/* Whether a window function or aggregate may depend on the order of its input, or of the rows that tie in it. */
static bool depends_on_order(const struct rel_expr *e)
{
	static const char *const names[] = {
		"row_number",   "ntile",     "lead",      "lag",        "first_value",
		"last_value",   "nth_value", "first",     "last",       "any_value",
		"arbitrary",    "list",      "array_agg", "string_agg", "group_concat",
		"arg_min",      "arg_max",   "min_by",    "max_by",     "arg_min_null",
		"arg_max_null", "mode"
	};
	while (e->kind == REL_EXPR_CAST)
		e = e->args.v[0];
	bool any = e->flags & REL_ROWS;
	for (size_t i = 0; e->name && i < ARRAY_LEN(names); i++)
		any |= strcmp(e->name, names[i]) == 0;
	return any;
}

/* Whether two nodes may compute different rows from equal inputs. */
static bool may_differ(const struct rel *n)
{
	bool any = rel_is_volatile(n) || (n->op == REL_SORT && (n->limit >= 0 || n->offset > 0));
	for (size_t i = 0; n->op == REL_WINDOW && i < n->n_made; i++)
		any |= depends_on_order(n->made[i].expr);
	for (size_t i = 0; i < n->n_aggs; i++)
		any |= depends_on_order(n->aggs[i].call);
	return any;
}

struct rel *plan_distribute_node(struct distributor *s, struct rel *n)
{
	if (n->distribution)
		return n;
	plan_estimate(s, n);
	n = distribute_operator(s, n);
	if (n->distribution->kind == PLAN_ALL && may_differ(n))
		n->distribution = &one;
	return n;
}

struct rel *plan_distribute_tree(struct distributor *s, struct rel *n)
{
	n = plan_distribute_node(s, n);
	const bool gathers = n->distribution->kind == PLAN_PART && !plan_writes_in_place(s, n);
	return gathers ? plan_add_exchange(s, n, PLAN_ONE, NULL) : n;
}
