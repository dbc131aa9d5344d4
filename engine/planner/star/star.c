/* Where each condition and computed column of a star goes. */
#include "engine/planner/star/star.h"

#include <stdarg.h>

#include "engine/planner/placement/statistics.h"
#include "lib/base/stack.h"
#include "lib/base/str.h"

enum {
	KEY_VALUES_MIN = 1 << 23, /* Any worker's dictionary accepts this many values. */
	MEMORY_PER_KEY_VALUE = 1024,
	ROWS_PER_EXPRESSION = 3,
	ROWS_PER_KEY = 2,
	WHY_MAX = 160,
	OPERATORS_MAX = 256,
	LOOKUP_COLUMNS_MAX = 1024,
};

struct xchg_column plan_star_type(const char *name)
{
	struct xchg_column c = { 0 };
	if (!name || xchg_type_parse(name, &c, NULL) < 0 || c.type > XCHG_BLOB)
		c.type = 0;
	return c;
}

void plan_star_decline(struct plan_star *x, const char *format, ...)
{
	char why[WHY_MAX];
	va_list ap;
	va_start(ap, format);
	(void)vsnprintf(why, sizeof(why), format, ap);
	va_end(ap);
	x->why = x->failed ? x->why : rel_strndup(x->q, why, strlen(why));
	x->failed = true;
}

void plan_star_spend(struct plan_star *x, size_t fuel)
{
	if (fuel > x->fuel || stack_is_low())
		plan_star_decline(x, PLAN_STAR_TOO_LARGE);
	else
		x->fuel -= fuel;
}

struct plan_star_column *plan_star_column(struct plan_star *x, uint32_t col)
{
	while (x->columns.n <= col)
		vec_push(&x->columns, (struct plan_star_column){ 0 });
	return &x->columns.v[col];
}

bool plan_star_is_fact(const struct plan_star *x, uint32_t col)
{
	return col < x->columns.n && x->columns.v[col].is_fact;
}

static const struct plan_table *table_of(const struct plan_star *x)
{
	return x->s->p->q->scans[x->scan->number].table;
}

double plan_star_values(const struct plan_star *x, uint32_t col)
{
	const struct stats_table *known = x->s->known[x->scan->number];
	return known ? plan_column_values(known, table_of(x), x->q->columns[col].name) : 0;
}

/* The rows that plan_star_values() refers to. Pruning reduces those of an external table, but not its statistics. */
static int64_t all_rows(const struct plan_star *x)
{
	const struct plan_table *t = table_of(x);
	const struct stats_table *known = x->s->known[x->scan->number];
	return known && t->lake && known->rows > t->rows ? known->rows : t->rows;
}

bool plan_star_has_rows_per_value(const struct plan_star *x, uint32_t col, double rows)
{
	return plan_star_values(x, col) <=
	       (double)PLAN_STAR_FEW_VALUES + (double)all_rows(x) / rows;
}

bool plan_star_is_worth_lookup(const struct plan_star *x, double values)
{
	return values <= (double)PLAN_STAR_FEW_VALUES +
	                         (double)all_rows(x) / (double)PLAN_STAR_ROWS_PER_LOOKUP;
}

/* A dictionary of such a column pays only if few groups leave the scan. */
bool plan_star_is_nearly_unique(const struct plan_star *x, uint32_t col)
{
	return plan_star_is_fact(x, col) && !plan_star_has_rows_per_value(x, col, ROWS_PER_KEY);
}

static double most_key_values(const struct plan_star *x)
{
	const int64_t values =
		plan_least_memory(x->s->p, plan_worker_role(x->s->p)) / MEMORY_PER_KEY_VALUE;
	return (double)(values > KEY_VALUES_MIN ? values : KEY_VALUES_MIN);
}

bool plan_star_may_be_key(const struct plan_star *x, uint32_t col)
{
	enum xchg_type type = plan_star_type(x->q->columns[col].type).type;
	/* The values of pruned partitions do not enter the dictionary. */
	int64_t read = x->s->p->dag->cost.scan_rows, all = all_rows(x);
	double share = read < all ? (double)read / (double)all : 1;
	return type && type != XCHG_FLOAT && type != XCHG_DOUBLE &&
	       plan_star_values(x, col) * share < most_key_values(x) &&
	       (plan_star_has_rows_per_value(x, col, ROWS_PER_KEY) || x->selects_first_groups);
}

bool plan_star_has_many_values(const struct plan_star *x, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++) {
		uint32_t col = e->uses.v[i];
		enum xchg_type type = plan_star_type(x->q->columns[col].type).type;
		double values = plan_star_values(x, col);
		if (plan_star_is_fact(x, col) && type != XCHG_DATE && type != XCHG_BOOLEAN &&
		    (values == 0 || values > (double)PLAN_STAR_FEW_VALUES ||
		     !plan_star_may_be_key(x, col)))
			return true;
	}
	return false;
}

void plan_star_place(struct plan_star *x, uint32_t col, struct plan_star_key *key,
                     const struct rel_expr *definition)
{
	*plan_star_column(x, col) = (struct plan_star_column){ .is_placed = true,
		                                               .definition = definition,
		                                               .key = key };
}

struct plan_star_key *plan_star_add_key(struct plan_star *x, uint32_t col)
{
	struct plan_star_key *k = &x->keys[x->n_keys++];
	struct rel *n = rel_new(x->q, REL_SCAN, 0);
	const uint32_t code = rel_column_new(x->q, "INTEGER");
	*k = (struct plan_star_key){
		.col = col, .codes = rel_cols_new(x->q, &code, 1, 0), .dictionary = n, .lookup = n
	};
	n->cols = rel_cols_new(x->q, (uint32_t[]){ col, code }, 2, 0);
	n->sources = rel_alloc(x->q, 2 * sizeof(*n->sources));
	for (; n->n_sources < 2; n->n_sources++)
		n->sources[n->n_sources].col = n->cols.v[n->n_sources];
	return k;
}

bool plan_star_has_lookup(const struct plan_star_key *k)
{
	return k->match || k->lookup != k->dictionary;
}

/* The key that determines the column, or NULL. */
static struct plan_star_key *key_of(struct plan_star *x, uint32_t col)
{
	if (!plan_star_is_fact(x, col))
		return plan_star_column(x, col)->key;
	for (size_t i = 0; i < x->n_keys; i++)
		if (x->keys[i].col == col && !x->keys[i].is_private)
			return &x->keys[i];
	return x->n_keys < PREAGG_KEYS_MAX && plan_star_may_be_key(x, col)
	               ? plan_star_add_key(x, col)
	               : NULL;
}

const struct rel_expr *plan_star_derive(struct plan_star *x, const struct rel_expr *source,
                                        int seconds)
{
	for (const struct plan_star_key *k = x->keys; k < x->keys + x->n_keys; k++)
		if (k->source && k->seconds == seconds && rel_expr_same(k->source, source))
			return rel_new_column(x->q, k->col);
	if (x->n_keys == PREAGG_KEYS_MAX)
		return source;
	struct plan_star_key *k = plan_star_add_key(x, rel_column_new(x->q, source->type));
	k->source = source;
	k->seconds = seconds;
	plan_star_place(x, k->col, k, NULL);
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
	return one && plan_star_has_rows_per_value(x, one->col, ROWS_PER_EXPRESSION) ? one : NULL;
}

struct plan_star_key *plan_star_join_key(struct plan_star *x, const struct rel_cols *cols)
{
	struct plan_star_key *k = plan_star_lookup_of(x, cols);
	return k && plan_star_is_worth_lookup(x, plan_star_values(x, k->col)) ? k : NULL;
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

void plan_star_append(struct rel_query *q, struct rel_cols *cols, uint32_t col)
{
	if (rel_cols_has(cols, col))
		return;
	if (!cols->arena)
		*cols = rel_cols_new(q, cols->v, cols->n, 1);
	rel_cols_push(cols, col);
}

struct rel *plan_star_stack(struct plan_star *x, struct plan_star_key *k, enum rel_op op)
{
	struct rel **top = k ? &k->lookup : &x->above;
	if (op == REL_FILTER && (*top)->op == REL_FILTER)
		return *top;
	if (++x->operators > OPERATORS_MAX)
		plan_star_decline(x, PLAN_STAR_TOO_LARGE);
	struct rel *n = rel_new(x->q, op, op == REL_JOIN ? 2 : 1);
	n->kids[0] = *top;
	return *top = n;
}

/* NOLINTNEXTLINE(misc-no-recursion): the columns of an expanded expression have no definitions */
void plan_star_compute(struct plan_star *x, uint32_t col, const struct rel_expr *e)
{
	struct plan_star_key *k = plan_star_lookup_of(x, &e->uses);
	if (!k)
		e = plan_star_lift(x, e);
	struct rel *top = k ? k->lookup : x->above;
	rel_made_push(x->q, rel_can_compute(top, e) ? top : plan_star_stack(x, k, REL_PROJECT), col,
	              e);
	plan_star_place(x, col, k, NULL);
}

void plan_star_compute_definition(struct plan_star *x, uint32_t col)
{
	if (!plan_star_column(x, col)->definition)
		return;
	const struct rel_expr *e = plan_star_expand(x, rel_new_column(x->q, col));
	if (!x->failed && plan_star_column(x, col)->definition)
		plan_star_compute(x, col, plan_star_coarsen(x, e));
}

void plan_star_need(struct plan_star *x, uint32_t col)
{
	plan_star_compute_definition(x, col);
	struct plan_star_key *k = key_of(x, col);
	const struct rel_column *about = &x->q->columns[col];
	if (k && !plan_star_type(about->type).type)
		plan_star_decline(x, "a value of type %s cannot be an attribute",
		                  about->type ? about->type : "unknown");
	else if (!k && x->n_keys == PREAGG_KEYS_MAX && plan_star_is_fact(x, col))
		plan_star_decline(x, "it has more than %d keys", PREAGG_KEYS_MAX);
	else if (!k && !plan_star_column(x, col)->is_placed)
		plan_star_decline(x, "'%s' is needed for each row, and cannot be a key",
		                  about->name ? about->name : "a row number");
	if (!k)
		return;
	k->is_needed = true;
	plan_star_append(x->q, &k->attributes, col);
}

uint32_t plan_star_lookup(struct plan_star *x, const struct plan_star_key *k,
                          const struct rel_expr *e)
{
	if (e->kind == REL_EXPR_COLUMN)
		return e->column;
	for (const struct rel *n = k->lookup; n != k->dictionary; n = n->kids[0])
		for (size_t i = 0; i < n->n_made; i++)
			if (rel_expr_same(n->made[i].expr, e))
				return n->made[i].col;
	uint32_t col = rel_column_new(x->q, e->type);
	if (++x->lookups > LOOKUP_COLUMNS_MAX)
		plan_star_decline(x, PLAN_STAR_TOO_LARGE);
	else
		plan_star_compute(x, col, e);
	return col;
}

/* Moves the parts that depend on one key into its lookup. A cast alone is not worth one. */
static const struct rel_expr *lift_parts(struct plan_star *x, const struct rel_expr *e)
{
	if (x->failed || !e->uses.n || !e->args.n || e->kind == REL_EXPR_LAMBDA ||
	    (e->kind == REL_EXPR_CAST && !e->args.v[0]->args.n))
		return e;
	const struct plan_star_key *k =
		plan_star_type(e->type).type ? plan_star_lookup_of(x, &e->uses) : NULL;
	return k ? rel_new_column(x->q, plan_star_lookup(x, k, e))
	         : plan_star_map(x, e, lift_parts);
}

const struct rel_expr *plan_star_lift(struct plan_star *x, const struct rel_expr *e)
{
	e = lift_parts(x, plan_star_coarsen(x, e));
	for (size_t i = 0; i < e->uses.n; i++)
		plan_star_need(x, e->uses.v[i]);
	return e;
}

/* Pages have no useful dictionary of their own for so many strings, so a predicate would compare each row's. */
static bool is_faster_on_codes(const struct plan_star *x, const struct rel_expr *e)
{
	uint32_t col = e->uses.v[0];
	return e->kind != REL_EXPR_IS_NULL && plan_star_is_fact(x, col) &&
	       plan_star_type(x->q->columns[col].type).type == XCHG_VARCHAR &&
	       plan_star_values(x, col) > (double)PLAN_STAR_FEW_VALUES &&
	       plan_star_has_rows_per_value(x, col, PLAN_STAR_ROWS_PER_FILTER);
}

/* NULL unless the scan has a predicate for it. */
static json_t *predicate_of(const struct plan_star *x, const struct rel_expr *e)
{
	for (size_t i = 0; i < e->uses.n; i++) {
		const struct xchg_column type = plan_star_type(x->q->columns[e->uses.v[i]].type);
		bool array = str_ends(str_of(x->q->columns[e->uses.v[i]].type), "[]");
		if (!array && !plan_star_is_exact(&type) && type.type != XCHG_VARCHAR &&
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
	       !plan_star_has_rows_per_value(x, e->uses.v[0], PLAN_STAR_ROWS_PER_LOOKUP * 2);
}

void plan_star_add_condition(struct plan_star *x, const struct rel_expr *e)
{
	if (e->kind == REL_EXPR_AND) {
		for (size_t i = 0; i < e->args.n; i++)
			plan_star_add_condition(x, e->args.v[i]);
		return;
	}
	json_t *filter = predicate_of(x, e);
	if (!filter && is_text_search(x, e))
		plan_star_decline(x, "a pattern searches '%s', which has many values",
		                  x->q->columns[e->uses.v[0]].name);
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
		k = k && k->is_outer ? NULL : k;
		e = k ? e : plan_star_lift(x, e);
		rel_exprs_push(x->q, &plan_star_stack(x, k, REL_FILTER)->where, e);
	}
}

static void add_conditions(struct plan_star *x, const struct rel_exprs *list)
{
	for (size_t i = 0; i < list->n; i++) {
		const struct rel_expr *e = plan_star_expand(x, list->v[i]);
		if (!x->failed)
			plan_star_add_condition(x, e);
	}
}

static void add_unnest(struct plan_star *x, const struct rel_made *made)
{
	const struct rel_expr *array = plan_star_expand(x, made->expr->args.v[0]);
	const struct xchg_column type = plan_star_type(x->q->columns[made->col].type);
	bool supported = array->kind == REL_EXPR_COLUMN && plan_star_is_fact(x, array->column) &&
	                 type.type && !plan_star_is_real(type.type) && x->n_keys < PREAGG_KEYS_MAX;
	for (size_t i = 0; i < x->n_keys; i++)
		supported &= !x->keys[i].unnests;
	if (!supported) {
		plan_star_decline(x, "unnest is supported for one stored array of exact values");
		return;
	}
	struct plan_star_key *k = plan_star_add_key(x, made->col);
	k->source = array;
	k->unnests = true;
	plan_star_place(x, k->col, k, NULL);
}

const struct rel *plan_star_below(const struct distributor *s, const struct rel *n)
{
	if (n->op == REL_FILTER || n->op == REL_PROJECT || (n->op == REL_UNNEST && n->n_made == 1))
		return n->kids[0];
	if (n->op == REL_CTE) {
		const struct rel *reader = n->kids[1];
		return !n->recursive && reader->op == REL_REF && reader->number == n->number
		               ? n->kids[0]
		               : NULL;
	}
	if (n->op != REL_JOIN)
		return NULL;
	bool right = plan_larger_input(s, n);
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
	for (size_t i = 0; i < n->n_sources; i++)
		plan_star_column(x, n->sources[i].col)->is_fact = n->sources[i].name != NULL;
	if (rel_is_volatile(n))
		plan_star_decline(x, "an expression is not deterministic");
	if (n->op == REL_CTE && x->stage->input(x->stage->arg, n))
		plan_star_decline(x, "another stage reads the facts");
	if (x->failed)
		return;
	if (n->op == REL_UNNEST) {
		add_unnest(x, n->made);
		return;
	}
	if (n->op == REL_JOIN)
		plan_star_add_join(x, n, below == n->kids[1]);
	else
		add_conditions(x, &n->where);
	for (size_t i = 0; i < n->n_made; i++)
		plan_star_place(x, n->made[i].col, NULL, n->made[i].expr);
	for (size_t i = 0; n->op == REL_CTE && i < n->kids[1]->cols.n; i++)
		plan_star_place(x, n->kids[1]->cols.v[i], NULL,
		                rel_new_column(x->q, n->kids[1]->maps[0].v[i]));
}
