/* Joins that read several keys, by equalities and at most one period. The dimension's own rows are the dictionary of a compound key. */
#include "engine/planner/star/star.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

enum { LOWER, UPPER, SIDES, JOINS_MAX = 64 };

struct component {
	/* `value` is from the fact table. `member` is from the dimension, and is NULL for the period. */
	const struct rel_expr *value, *member;
	bool nulls;
	struct plan_star_key *key;
	size_t attribute;
};

struct bound {
	const struct rel_expr *value, *limit;
	bool is_open, is_optional;
};

struct plan_star_match {
	enum rel_join join;
	struct rel *dimension;
	size_t ordinal; /* The position among the star's joins. */
	struct component components[PREAGG_COMPONENTS_MAX];
	size_t n; /* The number of components, which may exceed PREAGG_COMPONENTS_MAX. */
	struct bound bounds[SIDES];
	struct rel_exprs rest; /* The join conditions that are neither components nor bounds. */
	/* The lookup's columns for the constant 1, the members and the limits. */
	struct rel_cols indexed;
};

/* ---- conditions ---- */

static bool reads_dimension(const struct plan_star_match *m, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++)
		if (rel_cols_has(&m->dimension->cols, e->uses.v[i]))
			return true;
	return false;
}

static void add_component(struct plan_star_match *m, struct component c)
{
	if (m->n < PREAGG_COMPONENTS_MAX)
		m->components[m->n] = c;
	m->n++;
}

/* The executor itself compares dates with times. */
static const struct rel_expr *without_time_cast(const struct rel_expr *e)
{
	const bool widens = e->kind == REL_EXPR_CAST &&
	                    plan_star_type(e->type).type == XCHG_TIMESTAMP &&
	                    plan_star_type(e->args.v[0]->type).type == XCHG_DATE;
	return widens ? e->args.v[0] : e;
}

/* Returns the side on which a comparison with the dimension bounds a value of the facts, or SIDES. */
static int read_comparison(const struct plan_star_match *m, const struct rel_expr *e,
                           struct bound *ret)
{
	if (e->kind != REL_EXPR_COMPARE || e->compare < REL_LESS || e->compare > REL_AT_LEAST)
		return SIDES;
	const bool mirrored = reads_dimension(m, e->args.v[0]),
		   less = e->compare == REL_LESS || e->compare == REL_AT_MOST;
	const struct rel_expr *value = e->args.v[mirrored], *limit = e->args.v[!mirrored];
	if (!value->uses.n || reads_dimension(m, value) || !limit->uses.n ||
	    !rel_expr_within(limit, &m->dimension->cols) ||
	    !str_eq(str_of(value->type), str_of(limit->type)))
		return SIDES;
	*ret = (struct bound){ .value = without_time_cast(value),
		               .limit = limit,
		               .is_open = e->compare == REL_LESS || e->compare == REL_GREATER };
	return less == mirrored ? LOWER : UPPER;
}

/* Like read_comparison(), but also accepts `value < limit OR limit IS NULL`. */
static int read_bound(const struct plan_star_match *m, const struct rel_expr *e, struct bound *ret)
{
	if (e->kind != REL_EXPR_OR || e->args.n != 2)
		return read_comparison(m, e, ret);
	const bool first = e->args.v[0]->kind == REL_EXPR_IS_NULL;
	const struct rel_expr *test = e->args.v[!first];
	const int side = read_comparison(m, e->args.v[first], ret);
	if (side == SIDES || test->kind != REL_EXPR_IS_NULL || test->flags ||
	    !rel_expr_same(without_time_cast(test->args.v[0]), without_time_cast(ret->limit)))
		return SIDES;
	ret->is_optional = true;
	return side;
}

/* NOLINTNEXTLINE(misc-no-recursion): plan_star_expand() limits the height */
static void list_conjuncts(struct rel_query *q, const struct rel_exprs *list, struct rel_exprs *out)
{
	for (size_t i = 0; i < list->n; i++) {
		const struct rel_expr *e = list->v[i], *const *args = e->args.v;
		if (e->kind == REL_EXPR_AND) {
			list_conjuncts(q, &e->args, out);
		} else if (e->kind == REL_EXPR_BETWEEN) {
			const enum rel_compare above = e->flags & REL_LOWER_OPEN ? REL_GREATER
			                                                         : REL_AT_LEAST,
					       below = e->flags & REL_UPPER_OPEN ? REL_LESS
			                                                         : REL_AT_MOST;
			rel_exprs_push(q, out, rel_new_compare(q, above, args[0], args[1]));
			rel_exprs_push(q, out, rel_new_compare(q, below, args[0], args[2]));
		} else {
			rel_exprs_push(q, out, e);
		}
	}
}

/* Takes the first two conditions that bound one value on both sides, and leaves NULLs in their place. */
static void take_period(struct plan_star_match *m, const struct rel_exprs *all)
{
	struct bound lower, upper;
	for (size_t i = 0; i < all->n; i++) {
		if (read_bound(m, all->v[i], &lower) != LOWER)
			continue;
		for (size_t k = 0; k < all->n; k++) {
			if (read_bound(m, all->v[k], &upper) != UPPER ||
			    !rel_expr_same(lower.value, upper.value))
				continue;
			m->bounds[LOWER] = lower;
			m->bounds[UPPER] = upper;
			all->v[i] = all->v[k] = NULL;
			return;
		}
	}
}

struct plan_star_match *plan_star_match(struct plan_star *x, const struct rel *join,
                                        struct rel *dimension)
{
	struct rel_query *q = x->q;
	struct plan_star_match *m = rel_alloc(q, sizeof(*m));
	struct rel_exprs all = { 0 };
	m->join = join->join == REL_SINGLE ? REL_LEFT : join->join;
	m->dimension = dimension;
	m->ordinal = x->n_joins++;
	for (size_t i = 0; i < join->n_eq; i++)
		add_component(m, (struct component){ .value = rel_new_column(q, join->eq[i].left),
		                                     .member = rel_new_column(q, join->eq[i].right),
		                                     .nulls = join->eq[i].nulls });
	list_conjuncts(q, &join->where, &all);
	take_period(m, &all);
	for (size_t i = 0; i < all.n; i++) {
		const struct rel_expr *e = all.v[i];
		if (e && m->join != REL_INNER &&
		    !reads_dimension(m, e)) /* as in AND currency <> 'USD' */
			add_component(m,
			              (struct component){
					      .value = rel_new_cast(q, e, "BOOLEAN", 0),
					      .member = rel_new_constant(q, "BOOLEAN", "TRUE") });
		else if (e)
			rel_exprs_push(q, &m->rest, e);
	}
	if (plan_star_period(m))
		add_component(m, (struct component){ .value = plan_star_period(m) });
	return m;
}

const struct rel_expr *plan_star_period(const struct plan_star_match *m)
{
	return m->bounds[LOWER].value;
}

/* ---- the keys ---- */

static bool is_stored(const struct plan_star *x, const struct rel_expr *e)
{
	return e->kind == REL_EXPR_COLUMN && plan_star_is_fact(x, e->column);
}

/* Equal floating-point values may have different bytes. */
static bool can_index(struct plan_star *x, const struct component *c)
{
	const enum xchg_type type = plan_star_type(c->value->type).type;
	if (!type || plan_star_is_real(type) ||
	    !(c->member ? str_eqs(str_of(c->member->type), c->value->type)
	                : exec_is_period_type(type)))
		return false;
	return (!c->member && type == XCHG_TIMESTAMP && is_stored(x, c->value)) ||
	       plan_star_join_key(x, &c->value->uses);
}

static bool qualifies(struct plan_star *x, const struct plan_star_match *m)
{
	if ((m->n < 2 && !plan_star_period(m)) || m->n > PREAGG_COMPONENTS_MAX ||
	    m->ordinal >= JOINS_MAX || x->plain_joins >> m->ordinal & 1)
		return false;
	if (m->join != REL_INNER && (m->rest.n || (m->join != REL_LEFT && m->join != REL_SEMI)))
		return false;
	for (size_t i = 0; i < m->n; i++)
		if (!can_index(x, &m->components[i]))
			return false;
	plan_estimate(x->s, m->dimension);
	return x->n_keys + m->n < PREAGG_KEYS_MAX &&
	       plan_star_is_worth_lookup(x, m->dimension->rows);
}

/* A stored column gets a key of its own, so that its values do not divide the classes of its other uses. */
static void bind_component(struct plan_star *x, struct component *c)
{
	if (is_stored(x, c->value)) {
		c->key = plan_star_add_key(x, c->value->column);
		c->key->is_private = true;
	} else {
		c->key = plan_star_join_key(x, &c->value->uses);
		const uint32_t col = plan_star_lookup(x, c->key, c->value);
		c->attribute = rel_cols_find(&c->key->attributes, col);
		plan_star_append(x->q, &c->key->attributes, col);
	}
	c->key->n_readers++;
}

/* Adds a row of NULLs for the facts that match none. */
static struct rel *with_unmatched_row(struct rel_query *q, struct rel *rows)
{
	struct rel *all = rel_new(q, REL_SETOP, 2), *nulls = rel_new(q, REL_PROJECT, 1);
	nulls->kids[0] = rel_new(q, REL_VALUES, 0);
	for (size_t i = 0; i < rows->cols.n; i++)
		rel_made_push(q, nulls, rows->cols.v[i],
		              rel_new_constant(q, q->columns[rows->cols.v[i]].type, NULL));
	all->setop = "UNION ALL";
	all->kids[0] = rows;
	all->kids[1] = nulls;
	all->maps = rel_alloc(q, 2 * sizeof(*all->maps));
	all->cols = all->maps[0] = all->maps[1] = nulls->cols = rows->cols;
	return all;
}

static void add_indexed(struct rel_query *q, struct plan_star_match *m, struct rel *rows,
                        const struct rel_expr *e)
{
	const uint32_t col = rel_column_new(q, e->type);
	rel_made_push(q, rows, col, e);
	plan_star_append(q, &rows->cols, col);
	plan_star_append(q, &m->indexed, col);
}

struct plan_star_key *plan_star_compound(struct plan_star *x, struct plan_star_match *m,
                                         struct rel_exprs *ret_rest)
{
	struct rel_query *q = x->q;
	if (!qualifies(x, m))
		return NULL;
	struct rel *rows = rel_new(q, REL_PROJECT, 1);
	rows->kids[0] = m->dimension;
	rows->cols = rel_cols_new(q, m->dimension->cols.v, m->dimension->cols.n, m->n + 2);
	add_indexed(q, m, rows, plan_star_integer(q, 1));
	for (struct component *c = m->components; c < m->components + m->n; c++) {
		bind_component(x, c);
		if (c->member)
			add_indexed(q, m, rows, c->member);
	}
	for (int side = LOWER; plan_star_period(m) && side < SIDES; side++)
		add_indexed(q, m, rows, m->bounds[side].limit);
	struct plan_star_key *k = &x->keys[x->n_keys++];
	*k = (struct plan_star_key){ .col = m->indexed.v[0],
		                     .codes = m->indexed,
		                     .match = m,
		                     .is_outer = m->join == REL_LEFT };
	k->lookup = k->is_outer ? with_unmatched_row(q, rows) : rows;
	k->dictionary = k->is_outer ? k->lookup : m->dimension;
	*ret_rest = m->rest;
	return k;
}

/* ---- estimates ---- */

static double combinations_of(const struct plan_star_match *m)
{
	double product = 1;
	for (const struct component *c = m->components; c < m->components + m->n; c++)
		if (c->member && c->member->kind == REL_EXPR_COLUMN)
			product *= plan_distinct(m->dimension, c->member->column);
	return product;
}

bool plan_star_match_repeats(const struct plan_star_match *m)
{
	return m->join != REL_SEMI && !plan_star_period(m) &&
	       combinations_of(m) < PLAN_STAR_NEARLY_ALL * m->dimension->rows;
}

/* Returns true if the compound key saves no slots. A rate per day and currency has as many classes as those two columns, but unlike them
 * it cannot also serve the groups. */
static bool saves_no_slots(const struct plan_star *x, const struct plan_star_key *k)
{
	enum { COMBINATIONS_PER_ROW = 4 };
	const struct plan_star_match *m = k->match;
	bool has_rate = false;
	for (size_t i = 0; i < k->attributes.n; i++) {
		const struct xchg_column type =
			plan_star_type(x->q->columns[k->attributes.v[i]].type);
		has_rate |= type.scale || plan_star_is_real(type.type);
	}
	/* Without statistics each column seems unique. */
	const double combinations = combinations_of(m), rows = m->dimension->rows;
	return has_rate && !k->operands.n && !plan_star_period(m) &&
	       (combinations <= (double)COMBINATIONS_PER_ROW * rows || combinations >= rows * rows);
}

uint64_t plan_star_poor_joins(const struct plan_star *x)
{
	uint64_t joins = 0;
	for (const struct plan_star_key *k = x->keys; k < x->keys + x->n_keys; k++) {
		if (!k->match)
			continue;
		bool poor = x->failed || saves_no_slots(x, k);
		for (size_t i = 0; !poor && i < k->match->n; i++)
			poor = plan_star_may_repeat(x, k->match->components[i].key);
		joins |= (uint64_t)poor << k->match->ordinal;
	}
	return joins;
}

/* ---- the hint ---- */

bool plan_star_is_component(const struct plan_star_key *k)
{
	return k->n_readers == 1 && !k->is_needed && !k->operands.n && !k->match;
}

static json_t *match_json(const struct plan_star *x, const struct plan_star_match *m, bool semi)
{
	static const char *const sides[] = { [LOWER] = "lower", [UPPER] = "upper" };
	json_t *components = json_array(),
	       *json = json_pack("{s:o, s:b}", "components", components, "semi", semi);
	for (const struct component *c = m->components; c < m->components + m->n; c++)
		json_array_append_new(components,
		                      json_pack("{s:I, s:I, s:s, s:b}", "key",
		                                (json_int_t)(c->key - x->keys), "attribute",
		                                (json_int_t)c->attribute, "type", c->value->type,
		                                "nulls", c->nulls));
	for (int side = LOWER; plan_star_period(m) && side < SIDES; side++)
		json_object_set_new(json, sides[side],
		                    json_pack("{s:b, s:b}", "open", m->bounds[side].is_open,
		                              "optional", m->bounds[side].is_optional));
	return json;
}

/* A component's classes depend on the compound key's lookup, so its form does too. */
static void describe_component(const struct plan_star *x, const struct plan_star_key *compound,
                               const struct component *c, json_t *json)
{
	const json_int_t form =
		data_get_int(json, "form", 0) ^ (json_int_t)(plan_star_form(x->q, compound) >> 1);
	json_object_update_new(json,
	                       json_pack("{s:s, s:I}", "component",
	                                 c->key->is_private && !c->member ? "period" : "value",
	                                 "form", form));
	if (!plan_star_has_lookup(c->key))
		json_object_set_new(json, "inputs", json_array());
}

void plan_star_describe_match(const struct plan_star *x, const struct plan_star_key *k,
                              json_t *json)
{
	if (k->match) {
		json_object_set_new(json, "match",
		                    match_json(x, k->match, k->match->join == REL_SEMI));
		json_object_set_new(json_object_get(json, "grouping"), "match",
		                    match_json(x, k->match, false));
	}
	if (!plan_star_is_component(k))
		return;
	for (const struct plan_star_key *reader = k; reader < x->keys + x->n_keys; reader++)
		for (size_t i = 0; reader->match && i < reader->match->n; i++)
			if (reader->match->components[i].key == k)
				describe_component(x, reader, &reader->match->components[i], json);
}
