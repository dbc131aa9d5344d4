/* Finds the aggregates of a stage that its scans can compute, and writes the statements of the hint. */
#include "engine/planner/star/preagg.h"

#include "engine/planner/rel/copy.h"
#include "engine/planner/star/star.h"
#include "lib/data/json.h"

enum {
	ROWS_PER_GROUP = 32,
	ROWS_PER_MEMBER = 8, /* of a dimension */
	FUEL = 4000,
	SLOTS_PER_ROW = 4,
	FILTERED_SLOTS = 64, /* conditions may leave a key fewer values */
	FEW_SLOTS = 1 << 16,
	SQL_MAX = 1 << 20,
};

#define WHY_SEVERAL "it combines several large tables"

struct replacement {
	const struct rel *aggregate, *by;
};

struct rewriting {
	struct distributor *s;
	const struct rel_writer *stage;
	size_t stage_columns; /* those that its names cover */
	/* The row count of each scan's table, or 0 if pruning has left no rows. */
	int64_t *rows;
	int64_t fact_rows;         /* a table with more is no dimension */
	VEC(struct rel *) results; /* of the scans, which stand for them in the tree */
	VEC(struct replacement) replacements;
	VEC(struct rel *) lesser; /* inputs beside the facts, which may have smaller facts */
	json_t *scans;
	const char *why;     /* an aggregate of a large table does not qualify */
	size_t unaggregated; /* The number of large-table scans that the statement still reads. */
};

struct statement { /* one that is being written */
	const struct rewriting *r;
	const struct rel *dictionary;
	json_t *inputs;
	struct buf table;
};

static int64_t rows_of(const struct planner *p, uint32_t scan)
{
	return p->q->scans[scan].table->rows;
}

bool plan_is_plain_scan(const struct plan_scan *s)
{
	return !s->needles && !json_object_get(s->table->lake, "files") &&
	       !json_object_get(s->table->lake, "jdbc");
}

static bool is_eligible(const struct planner *p, uint32_t scan)
{
	return rows_of(p, scan) >= p->in->preagg_rows && plan_is_plain_scan(&p->q->scans[scan]);
}

/* ---- statements ---- */

/* An input has its table's column names; the writer takes columns by position. */
static const char *projected(struct statement *w, const struct rel *scan, const char *input)
{
	buf_reset(&w->table);
	(void)buf_adds(&w->table, scan->n_sources ? "(SELECT " : "(SELECT 1");
	for (size_t i = 0; i < scan->n_sources; i++) {
		(void)buf_adds(&w->table, i ? ", " : "");
		if (scan->sources[i].name)
			buf_add_quoted(&w->table, scan->sources[i].name, '"');
		else
			(void)buf_adds(&w->table, "1");
	}
	(void)buf_addf(&w->table, " FROM %s)", input);
	return buf_cstr(&w->table);
}

static const char *table_of(void *arg, const struct rel *n)
{
	struct statement *w = arg;
	if (n == w->dictionary)
		return PREAGG_DICTIONARY;
	for (size_t i = 0; i < w->r->results.n; i++) {
		if (n != w->r->results.v[i])
			continue;
		/* The task has no such input, so a lookup that lists it is never cached. */
		json_t *name = json_object_get(json_array_get(w->r->scans, i), "name");
		json_array_append(w->inputs, name);
		return json_string_value(name);
	}
	const char *input = w->r->stage->input(w->r->stage->arg, n);
	if (input && n->op != REL_CTE && !data_has(w->inputs, input))
		json_array_append_new(w->inputs, json_string(input));
	return n->op == REL_SCAN ? projected(w, n, input) : input;
}

/* Returns the tree with the scans' results in place of their aggregates. It copies what it changes.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static const struct rel *replaced(const struct rewriting *r, const struct rel *n)
{
	for (size_t i = 0; i < r->replacements.n; i++)
		n = n == r->replacements.v[i].aggregate ? r->replacements.v[i].by : n;
	struct rel *copy = NULL;
	for (size_t i = 0; n->op != REL_EXCHANGE && i < n->n_kids; i++) {
		const struct rel *kid = replaced(r, n->kids[i]);
		if (kid == n->kids[i])
			continue;
		copy = copy ? copy : rel_copy_node(r->s->q, n);
		copy->kids[i] = (struct rel *)kid;
	}
	return copy ? copy : n;
}

static bool is_deterministic(const struct rel *n)
{
	bool all = !rel_is_volatile(n);
	for (size_t i = 0; all && n->op != REL_EXCHANGE && i < n->n_kids; i++)
		all = is_deterministic(n->kids[i]);
	return all;
}

/* {sql, order}, or of a lookup {sql, inputs}; NULL if it is too long. */
static json_t *write_statement(const struct rewriting *r, const struct plan_star_key *key,
                               const struct rel *top, const struct rel_cols *cols)
{
	top = replaced(r, top);
	_cleanup_buf_ struct buf sql = BUF_INIT(SQL_MAX);
	_cleanup_json_ json_t *form = json_object(), *inputs = json_array();
	struct statement w = { r, key && !key->match ? key->dictionary : NULL, inputs,
		               BUF_INIT(SQL_MAX) };
	autofree uint32_t *names = xcalloc(r->s->q->n_columns + 1, sizeof(*names));
	/* Profiles label both statements by the stage's names. Lookups are cached by their own text. */
	if (!key && r->stage->names)
		memcpy(names, r->stage->names, r->stage_columns * sizeof(*names));
	rel_sql(&(struct rel_writer){ .out = &sql,
	                              .n_names = key ? 0 : r->stage->n_names,
	                              .names = names,
	                              .q = r->s->q,
	                              .input = table_of,
	                              .arg = &w,
	                              .form = key ? NULL : form },
	        top, cols);
	buf_free(&w.table);
	return sql.overflow ? NULL
	                    : json_pack("{s:s, s:O*, s:O*}", "sql", buf_cstr(&sql), "order",
	                                json_object_get(form, "order"), "inputs",
	                                key && is_deterministic(top) ? inputs : NULL);
}

/* ---- one aggregate ---- */

static void list_columns(struct rel_query *q, struct rel *n, const struct rel *leaf)
{
	if (n == leaf)
		return;
	list_columns(q, n->kids[0], leaf);
	const struct rel_cols *below = &n->kids[0]->cols, none = { 0 },
			      *right = n->op == REL_JOIN && rel_join_returns_right(n->join)
	                                       ? &n->kids[1]->cols
	                                       : &none;
	n->cols = rel_cols_new(q, below->v, below->n, right->n + n->n_made + 1);
	for (size_t i = 0; i < right->n; i++)
		rel_cols_push(&n->cols, right->v[i]);
	for (size_t i = 0; i < n->n_made; i++)
		rel_cols_push(&n->cols, n->made[i].col);
	if (n->op == REL_JOIN && n->join == REL_MARK)
		rel_cols_push(&n->cols, n->mark);
}

static void add_grouping(const struct rewriting *r, const struct plan_star_key *k,
                         struct rel_cols cols, json_t *json)
{
	const struct rel *loose = plan_star_grouping(r->s->q, k, &cols);
	json_t *grouping = loose ? write_statement(r, k, loose, &cols) : NULL;
	json_object_set_new(grouping, "attributes",
	                    json_integer((json_int_t)(cols.n - k->codes.n)));
	json_object_set_new(json, "grouping", grouping);
	json_object_set_new(json, "form",
	                    json_integer((json_int_t)(plan_star_form(r->s->q, k) >> 1)));
}

static json_t *key_json(const struct rewriting *r, struct plan_star *x,
                        const struct plan_star_key *k)
{
	struct rel_query *q = r->s->q;
	struct rel_cols cols =
		rel_cols_new(q, k->codes.v, k->codes.n, k->attributes.n + k->operands.n);
	for (size_t i = 0; i < k->attributes.n; i++)
		rel_cols_push(&cols, k->attributes.v[i]);
	for (size_t i = 0; i < k->operands.n; i++)
		rel_cols_push(&cols, k->operands.v[i]);
	list_columns(q, k->lookup, k->dictionary);
	json_t *json =
		plan_star_has_lookup(k) ? write_statement(r, k, k->lookup, &cols) : json_object();
	if (r->s->p->in->summaries && plan_star_has_lookup(k) && !k->operands.n)
		add_grouping(r, k, cols, json);
	if (k->source && !k->seconds && !k->unnests)
		json_object_set_new(json, "step",
		                    json_integer((json_int_t)plan_star_step(x, k->source)));
	else if (!k->match)
		json_object_set_new(
			json, "column",
			json_string(q->columns[k->source ? k->source->column : k->col].name));
	plan_star_describe_match(x, k, json);
	if (k->unnests)
		json_object_set_new(json, "unnests", json_true());
	if (k->matches > 0)
		json_object_set_new(json, "matches", json_integer((json_int_t)k->matches + 1));
	if (k->matches > 0 || (data_get(json, "inputs.0") && json_object_get(json, "column")))
		json_object_set_new(json, "values",
		                    json_integer((json_int_t)plan_star_values(x, k->col)));
	json_object_update_new(json, json_pack("{s:I, s:i, s:I, s:I}", "id",
	                                       (json_int_t)(k - x->keys), "seconds", k->seconds,
	                                       "attributes", (json_int_t)k->attributes.n,
	                                       "operands", (json_int_t)k->operands.n));
	return json;
}

static bool is_filtered(const struct rel *scan, uint32_t col)
{
	bool any = false;
	for (size_t i = 0; i < scan->where.n; i++)
		any |= rel_cols_has(&scan->where.v[i]->uses, col);
	return any;
}

/* Gives the result its columns. */
static json_t *keys_json(const struct rewriting *r, struct plan_star *x)
{
	json_t *keys = json_array();
	size_t n = x->measured.n;
	double slots = x->scan->where.n ? 1 / (double)FILTERED_SLOTS : 1;
	for (const struct plan_star_key *k = x->keys; k < x->keys + x->n_keys; k++)
		n += plan_star_is_component(k) ? 0 : k->attributes.n;
	struct rel_cols cols = rel_cols_new(x->q, NULL, 0, n);
	for (const struct plan_star_key *k = x->keys; k < x->keys + x->n_keys; k++) {
		if (!plan_star_has_lookup(k) && !k->attributes.n && !k->n_readers)
			continue;
		if (json_array_append_new(keys, key_json(r, x, k)) < 0)
			plan_star_decline(x, PLAN_STAR_TOO_LARGE);
		if (plan_star_is_component(k))
			continue;
		for (size_t i = 0; i < k->attributes.n; i++)
			rel_cols_push(&cols, k->attributes.v[i]);
		if (!plan_star_has_lookup(k) && !is_filtered(x->scan, k->col) &&
		    plan_star_values(x, k->col) > 1)
			slots *= plan_star_values(x, k->col);
	}
	for (size_t i = 0; i < x->measured.n; i++)
		rel_cols_push(&cols, x->measured.v[i]);
	if (x->regrouped &&
	    slots > (double)FEW_SLOTS +
	                    (double)SLOTS_PER_ROW * (double)rows_of(x->s->p, x->scan->number))
		plan_star_decline(x, "its keys have too many combinations");
	x->result->cols = cols;
	x->result->sources = rel_alloc(x->q, (n + 1) * sizeof(*x->result->sources));
	for (; x->result->n_sources < n; x->result->n_sources++)
		x->result->sources[x->result->n_sources].col = cols.v[x->result->n_sources];
	list_columns(x->q, x->above, x->result);
	return keys;
}

static json_t *where_json(struct plan_star *x)
{
	if (!x->where.n)
		return NULL;
	return json_integer(
		(json_int_t)plan_star_step(x, rel_new_list(x->q, REL_EXPR_AND, x->where)));
}

static json_t *columns_json(const struct rel *scan)
{
	json_t *names = json_array();
	for (size_t i = 0; i < scan->n_sources; i++)
		json_array_append_new(
			names, json_string(scan->sources[i].name ? scan->sources[i].name : ""));
	return names;
}

static void star_free(struct plan_star *x)
{
	vec_free(&x->columns);
	vec_free(&x->measured);
	json_decref(x->filters);
	json_decref(x->prune);
	json_decref(x->program);
	json_decref(x->measures);
	json_decref(x->top);
}

/* Completes a divided star, and returns the replacement for `top`. A scan that only drops rows gets *ret_first. */
static const struct rel *finish(struct plan_star *x, const struct rel *top, const struct rel *input,
                                json_t **ret_first)
{
	if (top->op == REL_AGG)
		return plan_star_aggregate(x, top);
	*ret_first = top == input ? plan_star_passing(x) : plan_star_first(x, top);
	return !*ret_first ? NULL : top == input ? top : plan_star_with_own_inputs(x, top);
}

/* Returns the replacement for `top`, or NULL if there is none. It is an aggregate, a filter on a window, or else `input` itself.
 * NOLINTNEXTLINE(misc-no-recursion): each further attempt sets another bit of plain_joins */
static const struct rel *divide(struct rewriting *r, const struct rel *top, const struct rel *input,
                                const struct rel *scan, const struct rel *sort,
                                uint64_t plain_joins)
{
	const struct planner *p = r->s->p;
	struct rel *result = rel_new(r->s->q, REL_SCAN, 0);
	_cleanup_(star_free) struct plan_star x = { .s = r->s,
		                                    .q = r->s->q,
		                                    .stage = r->stage,
		                                    .scan = scan,
		                                    .sort = sort,
		                                    .fuel = FUEL,
		                                    .plain_joins = plain_joins,
		                                    .result = result,
		                                    .above = result,
		                                    .filters = json_array(),
		                                    .prune = json_array(),
		                                    .program = json_array(),
		                                    .measures = json_array() };
	plan_star_divide(&x, input);
	_cleanup_json_ json_t *where = x.failed ? NULL : where_json(&x);
	_cleanup_json_ json_t *first = NULL;
	const struct rel *n = x.failed ? NULL : finish(&x, top, input, &first);
	_cleanup_json_ json_t *keys = n && !plan_star_poor_joins(&x) ? keys_json(r, &x) : NULL;
	const uint64_t poor_joins = plan_star_poor_joins(&x);
	if (poor_joins)
		return divide(r, top, input, scan, sort, plain_joins | poor_joins);
	r->why = x.failed ? x.why : r->why;
	if (x.failed)
		return NULL;
	const int64_t least_rows = x.has_unique_key ? rows_of(p, scan->number) : p->in->preagg_rows;
	json_t *json = json_pack("{s:o, s:s, s:I, s:O, s:O, s:O, s:O, s:O*, s:O, s:I, s:O*}",
	                         "name", json_sprintf("aggregated%zu", r->results.n), "input",
	                         r->stage->input(r->stage->arg, scan), "table",
	                         (json_int_t)p->q->scans[scan->number].table->id, "keys", keys,
	                         "filters", x.filters, "prune", x.prune, "steps", x.program,
	                         "where", where, "measures", x.measures, "least_rows",
	                         (json_int_t)(top == input ? 0 : least_rows / 4), "first", first);
	json_object_set_new(json, "regrouped", json_boolean(x.regrouped));
	if (p->in->summaries)
		json_object_set_new(json, "summaries", json_integer(p->in->summaries));
	json_object_set(json, "top", x.top);
	json_object_set_new(json, "columns", columns_json(scan));
	if (json_array_append_new(r->scans, json) < 0)
		return NULL;
	vec_push(&r->results, result);
	return n;
}

/* ---- the stage ---- */

/* The first input of n that is part of this stage; n_kids if none is. */
static size_t first_own(const struct rewriting *r, const struct rel *n)
{
	return n->op == REL_EXCHANGE ? n->n_kids
	                             : n->op == REL_CTE && r->stage->input(r->stage->arg, n);
}

/* Returns the rows of the largest table that has any left after pruning.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static int64_t most_rows(const struct rewriting *r, const struct rel *n)
{
	int64_t most = n->op == REL_SCAN ? r->rows[n->number] : 0;
	for (size_t i = first_own(r, n); i < n->n_kids; i++) {
		const int64_t rows = most_rows(r, n->kids[i]);
		most = rows > most ? rows : most;
	}
	return most;
}

static bool has_facts(const struct rewriting *r, const struct rel *n)
{
	return most_rows(r, n) > r->fact_rows;
}

/* Counts the scans of facts, except below small aggregates, which are dimensions.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static size_t count_facts(const struct rewriting *r, const struct rel *n)
{
	size_t facts = n->op == REL_SCAN && has_facts(r, n);
	for (size_t i = first_own(r, n); i < n->n_kids; i++)
		facts += plan_is_small_aggregate(r->s, n->kids[i]) ? 0 : count_facts(r, n->kids[i]);
	return facts;
}

static bool replace(struct rewriting *r, const struct rel *n, const struct rel *input,
                    const struct rel *scan, const struct rel *sort)
{
	const struct rel *by =
		is_eligible(r->s->p, scan->number) ? divide(r, n, input, scan, sort, 0) : NULL;
	if (by)
		vec_push(&r->replacements, (struct replacement){ n, by });
	return by;
}

static bool rewrite(struct rewriting *r, const struct rel *n, const struct rel *sort);

/* Scans run in order, so those in a star's dimensions come first.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static bool rewrite_star(struct rewriting *r, const struct rel *n, const struct rel *input,
                         const struct rel *scan, const struct rel *sort)
{
	const size_t results = r->results.n, unaggregated = r->unaggregated;
	for (const struct rel *m = input; m != scan; m = plan_star_below(r->s, m)) {
		const struct rel *dimension =
			m->op == REL_JOIN ? m->kids[!plan_larger_input(r->s, m)] : NULL;
		if (dimension && has_facts(r, dimension) && !rewrite(r, dimension, NULL))
			return false;
	}
	if (r->unaggregated > unaggregated)
		r->why = WHY_SEVERAL;
	else if (replace(r, n, input, scan, sort))
		return true;
	r->unaggregated++;
	return r->results.n > results;
}

/* Records the replacements below n. Returns false if an aggregate of a large table does not qualify. `sort` is the SORT that reads all
 * rows of n, or NULL.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static bool rewrite(struct rewriting *r, const struct rel *n, const struct rel *sort)
{
	const struct rel *input = n->op == REL_AGG ? n->kids[0]
	                          : plan_star_compares_with_totals(r->s, n)
	                                  ? n
	                                  : plan_star_ranked(r->s, n),
			 *scan = input && count_facts(r, n) == 1 ? plan_star_scan(r->s, input)
	                                                         : NULL;
	if (scan && has_facts(r, scan))
		return rewrite_star(r, n, input, scan, sort);
	if (n->op == REL_AGG && !r->why)
		r->why = count_facts(r, n) > 1 ? WHY_SEVERAL
		                               : "an operator between the scan and the aggregate "
		                                 "needs unaggregated rows";
	r->unaggregated += n->op == REL_SCAN;
	sort = n->op == REL_SORT ? n : n->op == REL_PROJECT ? sort : NULL;
	bool qualifies = !n->recursive;
	for (size_t i = first_own(r, n); qualifies && i < n->n_kids; i++) {
		if (has_facts(r, n->kids[i]) &&
		    most_rows(r, n->kids[i]) >= r->s->p->in->preagg_rows)
			qualifies = rewrite(r, n->kids[i], sort);
		else
			vec_push(&r->lesser, n->kids[i]);
	}
	return qualifies;
}

const struct rel *plan_preagg_plain_star(const struct distributor *s, const struct rel *agg)
{
	const struct rel *scan = plan_star_scan(s, agg->kids[0]);
	if (!scan || !is_eligible(s->p, scan->number))
		return NULL;
	double rows = (double)rows_of(s->p, scan->number);
	bool all = plan_input_rows(s, agg->kids[0]) - rows <= rows / (double)ROWS_PER_MEMBER;
	for (const struct rel *n = agg->kids[0]; all && n != scan; n = plan_star_below(s, n))
		all = n->op != REL_JOIN || n->n_eq > 0;
	return all ? scan : NULL;
}

/* Pre-aggregates a smaller fact table, such as a budget beside the actuals. If one scan gives up, all do, so only plain stars qualify,
 * and they have no minimum row count.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static void rewrite_lesser(struct rewriting *r, struct rel *n)
{
	if (n->recursive || most_rows(r, n) < r->s->p->in->preagg_rows)
		return;
	const struct rel *scan =
		plan_is_small_aggregate(r->s, n) ? plan_preagg_plain_star(r->s, n) : NULL;
	for (size_t i = first_own(r, n); !scan && i < n->n_kids; i++)
		rewrite_lesser(r, n->kids[i]);
	if (scan && most_rows(r, scan) && replace(r, n, n->kids[0], scan, NULL))
		json_object_set_new(json_array_get(r->scans, r->results.n - 1), "least_rows",
		                    json_integer(0));
}

/* Whether an input could give others a runtime filter, which the hint's statement does not get. */
static bool has_selective_input(const struct rewriting *r, const struct rel *n)
{
	bool any = n->op == REL_EXCHANGE || n->op == REL_REF || (n->op == REL_SCAN && n->where.n) ||
	           (n->op == REL_FILTER && n->kids[0]->op == REL_SCAN);
	for (size_t i = first_own(r, n); !any && i < n->n_kids; i++)
		any = has_selective_input(r, n->kids[i]);
	return any;
}

/* Counts the inputs other than the scans' results, and returns the last of them in *ret.
 * NOLINTNEXTLINE(misc-no-recursion): bounded by REL_DEPTH_MAX */
static size_t count_inputs(const struct rewriting *r, const struct rel *n, const struct rel **ret)
{
	size_t inputs = n->op == REL_SCAN || n->op == REL_EXCHANGE ||
	                (n->op == REL_REF && r->stage->input(r->stage->arg, n));
	for (size_t i = 0; i < r->results.n; i++)
		inputs -= n == r->results.v[i];
	if (inputs)
		*ret = n;
	for (size_t i = first_own(r, n); i < n->n_kids; i++)
		inputs += count_inputs(r, n->kids[i], ret);
	return inputs;
}

/* Whether rows are compared with their totals. A runtime filter from so many rows would pass most keys. */
static bool covers_groups(const struct rewriting *r, const struct rel *top)
{
	const struct rel *rows = NULL;
	bool all = count_inputs(r, top, &rows) == 1 && rows->op == REL_SCAN && rows->rows >= 0;
	for (size_t i = 0; all && i < r->replacements.n; i++) {
		const struct rel *totals = r->replacements.v[i].aggregate;
		all = totals->op == REL_AGG && totals->n_groups && totals->rows >= 0 &&
		      totals->rows * (double)ROWS_PER_MEMBER <= rows->rows;
	}
	return all;
}

/* A row that is not among the first of its task is not among the first of all. */
static const struct rel *rank_early(struct rewriting *r, const struct rel *top)
{
	const struct rel *scan = plan_star_scan(r->s, top),
			 *filter = scan ? plan_star_ranking_of(r->s, r->s->q->root, top) : NULL;
	return filter && !r->s->p->pin && is_eligible(r->s->p, scan->number) &&
	                       divide(r, filter, top, scan, NULL, 0)
	               ? top
	               : NULL;
}

bool plan_preagg_joins_all(const struct distributor *s, const struct rel *agg)
{
	const struct rel *scan =
		s->p->in->preagg_rows && !s->random ? plan_preagg_plain_star(s, agg) : NULL;
	return scan && agg->rows <= plan_table_rows(s, scan) / (double)ROWS_PER_GROUP;
}

/* Whether the statement has no join or other input, so that it needs no optimizer and has about as many rows as the scan's result. */
static bool reads_only_groups(const struct rewriting *r, const struct rel *n)
{
	while (n->op == REL_FILTER || n->op == REL_PROJECT || n->op == REL_WINDOW ||
	       n->op == REL_AGG || n->op == REL_SORT)
		n = n->kids[0];
	return r->results.n == 1 && n == r->results.v[0];
}

json_t *plan_preagg(struct distributor *s, const struct rel *top, const struct rel_cols *cols,
                    const struct rel_writer *stage)
{
	_cleanup_json_ json_t *scans = json_array();
	struct rewriting r = {
		.s = s, .stage = stage, .stage_columns = s->q->n_columns, .scans = scans
	};
	r.rows = rel_alloc(s->q, (s->p->q->n_scans + 1) * sizeof(*r.rows));
	for (uint32_t i = 0; i < s->p->q->n_scans; i++)
		r.rows[i] = plan_rows_read(&s->p->q->scans[i]) ? rows_of(s->p, i) : 0;
	const int64_t most = most_rows(&r, top);
	if (!s->p->in->preagg_rows || most < s->p->in->preagg_rows)
		return NULL;
	r.fact_rows = most / PLAN_DIMENSION_SHARE;
	const bool qualifies = rewrite(&r, top, NULL);
	/* Among several tasks, one without files of the smaller table would ignore the hint. */
	for (size_t i = 0; qualifies && !r.unaggregated && !s->n_workers && i < r.lesser.n; i++)
		rewrite_lesser(&r, r.lesser.v[i]);
	const struct rel *other = qualifies ? replaced(&r, top) : NULL;
	if (other && r.unaggregated &&
	    (!r.results.n || (has_selective_input(&r, other) && !covers_groups(&r, other))))
		other = NULL;
	if (!other && !r.results.n)
		other = rank_early(&r, top);
	json_t *hint = other ? write_statement(&r, NULL, other, cols) : NULL;
	if (hint && reads_only_groups(&r, other))
		json_object_set_new(hint, "groups_only", json_true());
	vec_free(&r.results);
	vec_free(&r.replacements);
	vec_free(&r.lesser);
	json_object_set(hint, "scans", scans);
	return hint || !r.why ? hint
	                      : json_pack("{s:o}", "why",
	                                  data_json_string(r.why, "a column is not supported"));
}

json_t *plan_preagg_restated(struct distributor *s, const struct rel_writer *stage)
{
	const struct rewriting r = { .s = s, .stage = stage };
	json_t *hint = write_statement(&r, NULL, s->q->root, &s->q->result);
	json_object_set_new(hint, "scans", json_array());
	return hint;
}
