/* Where each condition, join and computed column of a star goes. */
#include "engine/planner/distribute/star.h"

#include "engine/cluster/stats/stats.h"

enum {
	KEY_VALUES_MAX = 1 << 23,
	FEW_VALUES = 4096,
	ROWS_PER_LOOKUP = 8, /* with fewer, a lookup costs as much as the join */
	ROWS_PER_EXPRESSION = 3,
	ROWS_PER_FILTER = 32,
};

struct xchg_column plan_star_type(const char *name)
{
	struct xchg_column c = { 0 };
	if (!name || xchg_type_parse(name, &c, NULL) < 0 || c.type > XCHG_BLOB)
		c.type = 0;
	return c;
}

bool plan_star_is_fact(const struct plan_star *x, uint32_t col)
{
	for (size_t i = 0; i < x->scan->n_sources; i++)
		if (x->scan->sources[i].col == col)
			return x->scan->sources[i].name != NULL;
	return false;
}

static const struct plan_table *table_of(const struct plan_star *x)
{
	return x->s->p->q->scans[x->scan->number].table;
}

double plan_star_values(const struct plan_star *x, uint32_t col)
{
	const struct plan_table *t = table_of(x);
	const struct stats_table *known = x->s->known[x->scan->number];
	for (size_t i = 0;
	     known && x->q->columns[col].name && i < t->n_columns && i < known->n_columns; i++)
		if (strcmp(t->columns[i].name, x->q->columns[col].name) == 0)
			return known->columns[i].distinct;
	return 0;
}

static bool has_rows_per_value(const struct plan_star *x, uint32_t col, double rows)
{
	return plan_star_values(x, col) <= (double)FEW_VALUES + (double)table_of(x)->rows / rows;
}

bool plan_star_may_be_key(const struct plan_star *x, uint32_t col)
{
	enum xchg_type type = plan_star_type(x->q->columns[col].type).type;
	/* The values of pruned partitions do not enter the dictionary. */
	int64_t read = x->s->p->dag->cost.scan_rows, all = table_of(x)->rows;
	double share = read < all ? (double)read / (double)all : 1;
	return type && type != XCHG_FLOAT && type != XCHG_DOUBLE &&
	       plan_star_values(x, col) * share < (double)KEY_VALUES_MAX &&
	       has_rows_per_value(x, col, 2);
}

bool plan_star_has_many_values(const struct plan_star *x, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++) {
		uint32_t col = e->uses.v[i];
		enum xchg_type type = plan_star_type(x->q->columns[col].type).type;
		double values = plan_star_values(x, col);
		if (plan_star_is_fact(x, col) && type != XCHG_DATE && type != XCHG_BOOLEAN &&
		    (values == 0 || values > (double)FEW_VALUES || !plan_star_may_be_key(x, col)))
			return true;
	}
	return false;
}

static struct plan_star_column *find(const struct plan_star *x, uint32_t col)
{
	for (size_t i = 0; i < x->columns.n; i++)
		if (x->columns.v[i].col == col)
			return &x->columns.v[i];
	return NULL;
}

static void place(struct plan_star *x, struct plan_star_column column)
{
	struct plan_star_column *known = find(x, column.col);
	*(known ? known : vec_more(&x->columns)) = column;
}

static struct plan_star_key *add_key(struct plan_star *x, uint32_t col)
{
	struct plan_star_key *k = &x->keys[x->n_keys++];
	struct rel *n = rel_new(x->q, REL_SCAN, 0);
	*k = (struct plan_star_key){
		.col = col, .code = rel_column_new(x->q, "INTEGER"), .dictionary = n, .lookup = n
	};
	n->cols = rel_cols_new(x->q, (uint32_t[]){ col, k->code }, 2, 0);
	n->sources = rel_alloc(x->q, 2 * sizeof(*n->sources));
	for (; n->n_sources < 2; n->n_sources++)
		n->sources[n->n_sources].col = n->cols.v[n->n_sources];
	return k;
}

/* The key that determines the column, or NULL. */
static struct plan_star_key *key_of(struct plan_star *x, uint32_t col)
{
	if (!plan_star_is_fact(x, col))
		return find(x, col) ? find(x, col)->key : NULL;
	for (size_t i = 0; i < x->n_keys; i++)
		if (x->keys[i].col == col)
			return &x->keys[i];
	return x->n_keys < PREAGG_KEYS_MAX && plan_star_may_be_key(x, col) ? add_key(x, col) : NULL;
}

const struct rel_expr *plan_star_derive(struct plan_star *x, const struct rel_expr *source,
                                        int seconds)
{
	for (const struct plan_star_key *k = x->keys; k < x->keys + x->n_keys; k++)
		if (k->source && k->seconds == seconds && rel_expr_same(k->source, source))
			return rel_new_column(x->q, k->col);
	if (x->n_keys == PREAGG_KEYS_MAX)
		return source;
	struct plan_star_key *k = add_key(x, rel_column_new(x->q, source->type));
	k->source = source;
	k->seconds = seconds;
	place(x, (struct plan_star_column){ .col = k->col, .key = k });
	return rel_new_column(x->q, k->col);
}

struct plan_star_key *plan_star_lookup_of(struct plan_star *x, const struct rel_cols *cols)
{
	struct plan_star_key *one = NULL;
	for (size_t i = 0; i < cols->n; i++) {
		struct plan_star_key *k = key_of(x, cols->v[i]);
		if (!k || (one && k != one))
			return NULL;
		one = k;
	}
	return one && has_rows_per_value(x, one->col, ROWS_PER_EXPRESSION) ? one : NULL;
}

const struct rel_expr *plan_star_map(struct plan_star *x, const struct rel_expr *e,
                                     const struct rel_expr *(*map)(struct plan_star *x,
                                                                   const struct rel_expr *e))
{
	struct rel_expr copy = *e;
	copy.args = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < e->args.n; i++)
		rel_exprs_push(x->q, &copy.args, map(x, e->args.v[i]));
	return rel_expr_new(x->q, copy);
}

const struct rel_expr *plan_star_expand(struct plan_star *x, const struct rel_expr *e)
{
	const struct plan_star_column *c = e->kind == REL_EXPR_COLUMN ? find(x, e->column) : NULL;
	x->failed |= e->is_volatile || !x->fuel;
	if (x->failed || !e->uses.n)
		return e;
	x->fuel--;
	if (c && c->definition)
		return plan_star_expand(x, c->definition);
	struct rel_expr copy = *e;
	copy.args = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < e->args.n; i++)
		rel_exprs_push(x->q, &copy.args, plan_star_expand(x, e->args.v[i]));
	for (size_t i = 0; i < e->args.n; i++)
		copy.args.v[i] = plan_star_truncate(x, &copy, i);
	return e->args.n ? rel_expr_new(x->q, copy) : e;
}

static void append(struct rel_query *q, struct rel_cols *cols, uint32_t col)
{
	if (rel_cols_has(cols, col))
		return;
	*cols = rel_cols_new(q, cols->v, cols->n, 1);
	rel_cols_push(cols, col);
}

/* Puts an operator on top of a key's lookup, or above the scan. Its columns are listed later. */
static struct rel *stack(struct plan_star *x, struct plan_star_key *k, enum rel_op op)
{
	struct rel *n = rel_new(x->q, op, op == REL_JOIN ? 2 : 1),
		   **top = k ? &k->lookup : &x->above;
	n->kids[0] = *top;
	return *top = n;
}

static void need_all(struct plan_star *x, const struct rel_cols *cols)
{
	for (size_t i = 0; i < cols->n; i++)
		plan_star_need(x, cols->v[i]);
}

static void compute(struct plan_star *x, uint32_t col, const struct rel_expr *e)
{
	struct plan_star_key *k = plan_star_lookup_of(x, &e->uses);
	if (!k)
		need_all(x, &e->uses);
	struct rel *n = stack(x, k, REL_PROJECT);
	n->made = rel_alloc(x->q, sizeof(*n->made));
	n->made[n->n_made++] = (struct rel_made){ col, e };
	place(x, (struct plan_star_column){ .col = col, .key = k });
}

static void compute_definition(struct plan_star *x, uint32_t col)
{
	const struct plan_star_column *c = find(x, col);
	const struct rel_expr *e = c && c->definition ? plan_star_expand(x, c->definition) : NULL;
	if (e && !x->failed)
		compute(x, col, plan_star_coarsen(x, e));
}

void plan_star_need(struct plan_star *x, uint32_t col)
{
	compute_definition(x, col);
	struct plan_star_key *k = key_of(x, col);
	x->failed |= k ? !plan_star_type(x->q->columns[col].type).type : !find(x, col);
	if (k)
		append(x->q, &k->attributes, col);
}

uint32_t plan_star_look_up(struct plan_star *x, const struct plan_star_key *k,
                           const struct rel_expr *e)
{
	if (e->kind == REL_EXPR_COLUMN)
		return e->column;
	for (const struct rel *n = k->lookup; n->n_kids; n = n->kids[0])
		if (n->n_made && rel_expr_same(n->made->expr, e))
			return n->made->col;
	uint32_t col = rel_column_new(x->q, e->type);
	compute(x, col, e);
	return col;
}

const struct rel_expr *plan_star_lift(struct plan_star *x, const struct rel_expr *e)
{
	e = plan_star_coarsen(x, e);
	const struct plan_star_key *k =
		plan_star_type(e->type).type ? plan_star_lookup_of(x, &e->uses) : NULL;
	if (k)
		e = rel_new_column(x->q, plan_star_look_up(x, k, e));
	else if (e->kind == REL_EXPR_AND || e->kind == REL_EXPR_OR)
		e = plan_star_map(x, e, plan_star_lift);
	need_all(x, &e->uses);
	return e;
}

/* Pages have no useful dictionary of their own for so many strings, so a predicate would compare each row's. */
static bool is_faster_on_codes(const struct plan_star *x, const struct rel_expr *e)
{
	uint32_t col = e->uses.v[0];
	return e->kind != REL_EXPR_IS_NULL && plan_star_is_fact(x, col) &&
	       plan_star_type(x->q->columns[col].type).type == XCHG_VARCHAR &&
	       plan_star_values(x, col) > (double)FEW_VALUES &&
	       has_rows_per_value(x, col, ROWS_PER_FILTER);
}

/* NULL unless the scan has a predicate for it. */
static json_t *predicate_of(const struct plan_star *x, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++) {
		const struct xchg_column type = plan_star_type(x->q->columns[e->uses.v[i]].type);
		if (!plan_star_is_exact(&type) && type.type != XCHG_VARCHAR &&
		    type.type != XCHG_DATE && type.type != XCHG_TIMESTAMP)
			return NULL;
	}
	return e->uses.n > 1 && plan_star_computes(x, e) ? NULL : rel_filter_json(x->scan, e);
}

/* The stage's own scan searches whole pages faster than DuckDB searches so large a dictionary. */
static bool is_text_search(const struct plan_star *x, const struct rel_expr *e)
{
	static const char *const names[] = { "~~", "contains", "prefix", "suffix" };
	bool searches = false;
	for (size_t i = 0; e->args.n == 2 && e->name && i < ARRAY_LEN(names); i++)
		searches |= strcmp(e->name, names[i]) == 0;
	return searches && e->uses.n == 1 && plan_star_is_fact(x, e->uses.v[0]) &&
	       !has_rows_per_value(x, e->uses.v[0], ROWS_PER_LOOKUP * 2);
}

static void add_condition(struct plan_star *x, const struct rel_expr *e)
{
	if (e->kind == REL_EXPR_AND) {
		for (size_t i = 0; i < e->args.n; i++)
			add_condition(x, e->args.v[i]);
		return;
	}
	json_t *filter = predicate_of(x, e);
	x->failed |= !filter && is_text_search(x, e);
	struct plan_star_key *k = plan_star_lookup_of(x, &e->uses);
	if (filter && !(k && is_faster_on_codes(x, e))) {
		json_array_append_new(x->filters, filter);
	} else if (plan_star_computes(x, e) ||
	           (!k && plan_star_has_many_values(x, plan_star_coarsen(x, e)) &&
	            plan_star_computes_with_lookups(x, e))) {
		json_decref(filter);
		rel_exprs_push(x->q, &x->where, e);
	} else {
		if (filter)
			json_array_append_new(x->prune, filter);
		e = k ? e : plan_star_lift(x, e);
		rel_exprs_push(x->q, &stack(x, k, REL_FILTER)->where, e);
	}
}

static void add_conditions(struct plan_star *x, const struct rel_exprs *list)
{
	for (size_t i = 0; i < list->n; i++) {
		const struct rel_expr *e = plan_star_expand(x, list->v[i]);
		if (!x->failed)
			add_condition(x, e);
	}
}

static bool defines(const struct rel *n, uint32_t number)
{
	bool found = n->op == REL_CTE && n->number == number;
	for (size_t i = 0; n->op != REL_MOVE && i < n->n_kids; i++)
		found |= defines(n->kids[i], number);
	return found;
}

/* Whether n, a part of `all`, refers to no WITH entry of the statement around it. */
static bool stands_alone(const struct plan_star *x, const struct rel *all, const struct rel *n)
{
	bool alone =
		n->op != REL_REF || defines(all, n->number) || x->stage->input(x->stage->arg, n);
	for (size_t i = 0; n->op != REL_MOVE && i < n->n_kids; i++)
		alone &= stands_alone(x, all, n->kids[i]);
	return alone;
}

/* Like that of rates with periods of validity: a lookup would repeat each slot for all periods of its currency. */
static bool is_range_join(const struct plan_star *x, const struct rel *n,
                          const struct rel *dimension, uint32_t key)
{
	size_t bounds = 0;
	for (size_t i = 0; i < n->where.n; i++) {
		const struct rel_expr *e = n->where.v[i];
		if (!rel_expr_within(e, &dimension->cols))
			bounds += e->kind == REL_EXPR_BETWEEN
			                  ? 2
			                  : e->compare >= REL_LESS && e->compare <= REL_AT_LEAST;
	}
	return bounds >= 2 && plan_star_values(x, key) <= (double)FEW_VALUES;
}

static bool is_filtered(const struct rel *n)
{
	bool any = n->where.n > 0;
	for (size_t i = 0; !any && i < n->n_kids; i++)
		any = is_filtered(n->kids[i]);
	return any;
}

/* As when invoice lines join some of their headers: a runtime filter drops more rows than grouping by invoice would. */
static bool needs_runtime_filter(const struct plan_star *x, const struct rel *join,
                                 const struct rel *dimension)
{
	bool fine = false;
	for (size_t i = 0; i < join->n_eq; i++)
		fine |= plan_star_is_fact(x, join->eq[i].left) &&
		        !has_rows_per_value(x, join->eq[i].left, ROWS_PER_LOOKUP);
	return fine && (join->join == REL_INNER || join->join == REL_SEMI) &&
	       is_filtered(dimension);
}

static void add_join(struct plan_star *x, const struct rel *n, bool from_right)
{
	struct rel *dimension = n->kids[!from_right], join = *n;
	struct rel_cols reads = { 0 };
	join.join = n->join == REL_RIGHT ? REL_LEFT : n->join;
	join.eq = rel_alloc(x->q, (n->n_eq + 1) * sizeof(*join.eq));
	join.where = (struct rel_exprs){ 0 };
	for (size_t i = 0; i < n->n_eq; i++) {
		const struct rel_eq *e = &n->eq[i];
		join.eq[i] = from_right ? (struct rel_eq){ e->right, e->left, e->nulls } : *e;
		compute_definition(x, join.eq[i].left);
		append(x->q, &reads, join.eq[i].left);
	}
	bool filters_after = n->join == REL_INNER && n->n_eq;
	for (size_t i = 0; !filters_after && i < n->where.n; i++) {
		const struct rel_expr *e = plan_star_expand(x, n->where.v[i]);
		rel_exprs_push(x->q, &join.where, e);
		for (size_t k = 0; k < e->uses.n; k++)
			if (!rel_cols_has(&dimension->cols, e->uses.v[k]))
				append(x->q, &reads, e->uses.v[k]);
	}
	struct plan_star_key *key =
		stands_alone(x, dimension, dimension) ? plan_star_lookup_of(x, &reads) : NULL;
	if (key && (!has_rows_per_value(x, key->col, ROWS_PER_LOOKUP) ||
	            (filters_after && is_range_join(x, n, dimension, key->col))))
		key = NULL;
	x->failed |= needs_runtime_filter(x, &join, dimension);
	if (!key)
		need_all(x, &reads);
	struct rel *placed = stack(x, key, REL_JOIN);
	join.kids = placed->kids;
	join.kids[1] = dimension;
	*placed = join;
	for (size_t i = 0; rel_join_returns_right(join.join) && i < dimension->cols.n; i++)
		place(x, (struct plan_star_column){ .col = dimension->cols.v[i], .key = key });
	if (n->join == REL_MARK)
		place(x, (struct plan_star_column){ .col = n->mark, .key = key });
	if (filters_after)
		add_conditions(x, &n->where);
}

const struct rel *plan_star_below(const struct distributor *s, const struct rel *n)
{
	if (n->op == REL_FILTER || n->op == REL_PROJECT)
		return n->kids[0];
	if (n->op == REL_CTE) {
		const struct rel *reader = n->kids[1];
		return !n->recursive && reader->op == REL_REF && reader->number == n->number
		               ? n->kids[0]
		               : NULL;
	}
	if (n->op != REL_JOIN)
		return NULL;
	bool right = plan_table_rows(s, n->kids[1]) > plan_table_rows(s, n->kids[0]);
	bool commutes =
		n->join == REL_INNER ||
		(right ? n->join == REL_RIGHT
	               : n->join == REL_LEFT || n->join == REL_SEMI || n->join == REL_ANTI ||
	                         n->join == REL_MARK || n->join == REL_SINGLE);
	return commutes ? n->kids[right] : NULL;
}

const struct rel *plan_star_scan(const struct distributor *s, const struct rel *n)
{
	while (n && n->op != REL_SCAN)
		n = plan_star_below(s, n);
	return n;
}

void plan_star_divide(struct plan_star *x, const struct rel *n)
{
	const struct rel *below = n == x->scan ? NULL : plan_star_below(x->s, n);
	if (below)
		plan_star_divide(x, below);
	x->failed |= rel_is_volatile(n) || (n->op == REL_CTE && x->stage->input(x->stage->arg, n));
	if (x->failed)
		return;
	if (n->op == REL_JOIN)
		add_join(x, n, below == n->kids[1]);
	else
		add_conditions(x, &n->where);
	for (size_t i = 0; i < n->n_made; i++)
		place(x, (struct plan_star_column){ n->made[i].col, n->made[i].expr, NULL });
	for (size_t i = 0; n->op == REL_CTE && i < n->kids[1]->cols.n; i++)
		place(x, (struct plan_star_column){ n->kids[1]->cols.v[i],
		                                    rel_new_column(x->q, n->kids[1]->maps[0].v[i]),
		                                    NULL });
}
