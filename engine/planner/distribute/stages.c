/* The tree between two EXCHANGEs is a stage: one statement, run by each node that has some of its rows. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/common/exchange/format.h"
#include "engine/planner/placement/price.h"
#include "engine/planner/distribute/distribution.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/query/hints.h"
#include "engine/planner/distribute/describe.h"
#include "lib/base/str.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

struct leaf { /* what a stage reads: a scan, or rows of an earlier stage */
	const struct rel *n;
	char name[16];
	size_t stage;            /* of an EXCHANGE or REF */
	struct plan_place split; /* of a scan, while a task is added that reads only this */
};

struct cutter {
	struct distributor *s;
	size_t *ctes; /* by number: its stage + 1; 0: inside the statement that refers to it */
	char *apart;  /* by number: is_apart()'s memory */
	char *why;
	size_t why_size;
	size_t one; /* the node for what lies on one */
};

struct body { /* one stage while it is made */
	struct cutter *c;
	const struct rel *top;
	VEC(struct leaf) leaves;
	size_t exchanged; /* of the leaves */
	json_t *hints, *preagg;
	bool is_volatile;
	bool by_order; /* its rows may depend on the order in which its input arrives */
	bool is_live;  /* it reads a table without a snapshot, so a retry may see other rows */
	bool may_split;
};

static int make_stage(struct cutter *c, const struct rel *top, const struct rel_cols *cols,
                      const struct plan_exchange *exchange, size_t *ret);

static int cannot(struct cutter *c, const char *what)
{
	snprintf(c->why, c->why_size, "%s", what);
	return PLAN_CANNOT;
}

static bool is_apart(struct cutter *c, const struct rel *cte);

/* References to a WITH entry below n; with `here`, only those in the same statement that want its rows as they lie. */
static size_t count_refs(struct cutter *c, const struct rel *n, uint32_t number, bool here)
{
	size_t refs = n->op == REL_REF && n->number == number &&
	              (!here ||
	               n->distribution->kind == c->s->q->ctes[number]->kids[0]->distribution->kind);
	if (n->op == REL_EXCHANGE && here)
		return 0;
	for (size_t i = here && n->op == REL_CTE && is_apart(c, n); i < n->n_kids; i++)
		refs += count_refs(c, n->kids[i], number, here);
	return refs;
}

/* A WITH entry whose readers are not all in the statement that defines it is a stage of its own. */
static bool is_apart(struct cutter *c, const struct rel *cte)
{
	enum { UNKNOWN, NO, YES };
	char *known = &c->apart[cte->number];
	if (*known == UNKNOWN)
		*known = count_refs(c, cte->kids[1], cte->number, false) ==
		                         count_refs(c, cte->kids[1], cte->number, true)
		                 ? NO
		                 : YES;
	return *known == YES;
}

/* Its rows stay where they are made, also those that its readers want on one node. */
static int place_cte(struct cutter *c, const struct rel *n)
{
	size_t stage;
	const struct rel *def = n->kids[0];
	if (!is_apart(c, n))
		return 0;
	bool is_exchange = def->op == REL_EXCHANGE;
	int rc = make_stage(c, is_exchange ? def->kids[0] : def, &n->maps[0],
	                    is_exchange ? def->exchange : NULL, &stage);
	if (rc == 0)
		c->ctes[n->number] = stage + 1;
	return rc;
}

static int add_leaf(struct body *b, const struct rel *n, size_t stage)
{
	struct leaf leaf = { .n = n, .stage = stage };
	snprintf(leaf.name, sizeof(leaf.name), "i%zu", b->leaves.n);
	vec_push(&b->leaves, leaf);
	return 0;
}

/* Finds what the statement reads, and makes the stages that it reads from first. */
static int collect(struct body *b, const struct rel *n)
{
	struct cutter *c = b->c;
	b->is_volatile |= rel_is_volatile(n);
	b->by_order |= n->op == REL_WINDOW || (n->op == REL_SORT && n->limit >= 0);
	if (n->op == REL_SCAN) {
		b->is_live |=
			data_get_bool(c->s->p->q->scans[n->number].table->lake, "jdbc", false);
		return add_leaf(b, n, 0);
	}
	if (n->op == REL_EXCHANGE) {
		size_t stage = *n->exchange->stage - 1;
		int rc = *n->exchange->stage
		                 ? 0
		                 : make_stage(c, n->kids[0], &n->cols, n->exchange, &stage);
		if (rc == 0 && !*n->exchange->stage && n->distribution->kind == PLAN_PART)
			stage = plan_combine(c->s->p->dag, stage, c->s->workers, c->s->n_workers,
			                     c->s->p->in->settings);
		*n->exchange->stage = rc == 0 ? stage + 1 : 0;
		b->exchanged++;
		return rc == 0 ? add_leaf(b, n, stage) : rc;
	}
	if (n->op == REL_REF) {
		b->exchanged++;
		return c->ctes[n->number] ? add_leaf(b, n, c->ctes[n->number] - 1) : 0;
	}
	int rc = n->op == REL_CTE ? place_cte(c, n) : 0;
	bool elsewhere = n->op == REL_CTE && c->ctes[n->number];
	for (size_t i = elsewhere; rc == 0 && i < n->n_kids; i++)
		rc = collect(b, n->kids[i]);
	return rc;
}

static const char *input_name(void *arg, const struct rel *n)
{
	const struct body *b = arg;
	if (n->op == REL_CTE)
		return b->c->ctes[n->number] ? "" : NULL;
	for (size_t i = 0; i < b->leaves.n; i++) {
		if (rel_same_leaf(b->leaves.v[i].n, n))
			return b->leaves.v[i].name;
	}
	return NULL;
}

/* ---- inputs ---- */

static json_t *scan_columns(const struct body *b, const struct rel *n)
{
	const struct plan_scan *s = &b->c->s->p->q->scans[n->number];
	json_t *columns = json_array();
	for (size_t i = 0; i < n->n_sources; i++) {
		const char *name = n->sources[i].name;
		const char *type = name ? plan_column_type(s->table, name) : "";
		if (*type)
			json_array_append_new(columns,
			                      json_pack("{s:s, s:s}", "name", name, "type", type));
	}
	if (json_array_size(columns) == n->n_sources && n->n_sources)
		return columns;
	json_decref(columns); /* only rows are counted */
	return plan_columns(s);
}

/* Which node reads which pieces of a scan; NULL: each reads all. */
static const struct plan_place *place_of(const struct distributor *s, const struct leaf *scan)
{
	if (scan->split.order)
		return &scan->split;
	return scan->n->distribution->kind == PLAN_ALL ? NULL : &s->places[scan->n->number];
}

/* Whether the node has rows of the leaf; what is everywhere does not make a task. */
static bool makes_task(const struct body *b, const struct leaf *leaf, size_t node)
{
	const struct distributor *s = b->c->s;
	const struct coord_dag *d = s->p->dag;
	if (leaf->n->op == REL_SCAN) {
		int64_t bytes = 0;
		return leaf->n->distribution->kind == PLAN_PART &&
		       plan_place_bytes(s->p->q->scans[leaf->n->number].table,
		                        &s->places[leaf->n->number], node, &bytes);
	}
	if (leaf->n->op == REL_EXCHANGE) {
		for (size_t i = 0; leaf->n->distribution->kind == PLAN_PART && i < s->n_workers;
		     i++)
			if (s->workers[i] == node)
				return true;
		return false;
	}
	const struct coord_stage *from = &d->stages[leaf->stage];
	for (size_t i = 0; leaf->n->distribution->kind == PLAN_PART && i < from->n_tasks; i++) {
		if (from->tasks[i].node == node)
			return true;
	}
	return false;
}

static int part_of(const struct distributor *s, size_t node)
{
	for (size_t i = 0; i < s->n_workers; i++) {
		if (s->workers[i] == node)
			return (int)i;
	}
	return -1;
}

static enum coord_flow flow_of(const struct leaf *leaf)
{
	if (leaf->n->distribution->kind != PLAN_PART)
		return COORD_WHOLE;
	return leaf->n->op == REL_EXCHANGE ? COORD_SPLIT : COORD_OWN;
}

static int64_t add_scan(struct body *b, const struct leaf *leaf, struct coord_task *task,
                        const json_t *columns)
{
	struct distributor *s = b->c->s;
	uint32_t number = leaf->n->number;
	const struct plan_place *place = place_of(s, leaf);
	if (s->p->pin && s->p->pin->scan == number)
		s->p->pin->input = json_array_size(task->inputs);
	json_t *input = plan_scan_input(s->p, &s->p->q->scans[number], place, task->node);
	json_object_set_new(input, "name", json_string(leaf->name));
	plan_input_columns(input, s->p->q->scans[number].table, (json_t *)(uintptr_t)columns);
	plan_hints_attach(b->hints, &s->p->q->scans[number], input);
	json_array_append_new(task->inputs, input);
	int64_t bytes = 0;
	const struct plan_table *t = s->p->q->scans[number].table;
	if (!place)
		return t->read_bytes;
	(void)plan_place_bytes(t, place, task->node, &bytes);
	return bytes;
}

/* Another node of the role that can read all that the task reads of tables. */
static bool stands_in(const struct body *b, const struct coord_task *task, size_t node)
{
	const struct distributor *s = b->c->s;
	const struct planner *p = s->p;
	if (node == task->node || p->in->nodes[node].role != p->in->nodes[task->node].role)
		return false;
	for (size_t i = 0; i < b->leaves.n; i++) {
		const struct rel *n = b->leaves.v[i].n;
		if (n->op != REL_SCAN)
			continue;
		const struct plan_place *place = place_of(s, &b->leaves.v[i]);
		const struct plan_table *t = p->q->scans[n->number].table;
		bool fetched = plan_is_fetched(p, t);
		if (!fetched && !plan_reads_of(p, t, place, task->node, node))
			return false;
	}
	return true;
}

static void add_task(struct body *b, struct coord_stage *stage, size_t node, json_t *const *columns)
{
	const struct planner *p = b->c->s->p;
	struct coord_task *task = coord_stage_task(stage, node);
	task->part = part_of(b->c->s, node);
	for (size_t i = 0; i < b->leaves.n; i++) {
		if (b->leaves.v[i].n->op == REL_SCAN)
			task->est_bytes += add_scan(b, &b->leaves.v[i], task, columns[i]);
	}
	task->others = xcalloc(p->in->n_nodes + 1, sizeof(*task->others));
	for (size_t i = 0; i < p->in->n_nodes; i++) {
		if (stands_in(b, task, i))
			task->others[task->n_others++] = i;
	}
}

/* A stage whose distributed inputs are all scans can run as if there were more nodes. */
static size_t count_splits(const struct body *b, size_t node)
{
	const struct distributor *s = b->c->s;
	size_t most = 1;
	double repeated = 0;
	for (size_t i = 0; i < b->leaves.n; i++) {
		const struct rel *n = b->leaves.v[i].n;
		if (!b->may_split || (n->distribution->kind == PLAN_PART && n->op != REL_SCAN))
			return 1;
		repeated += n->distribution->kind == PLAN_PART ? 0 : n->rows;
	}
	for (size_t i = 0; i < b->leaves.n; i++) {
		const struct rel *n = b->leaves.v[i].n;
		size_t count = n->distribution->kind != PLAN_PART ? 1
		               : s->random
		                       ? 1 + s->p->in->random % 2
		                       : plan_split_count(s->p, &s->p->q->scans[n->number],
		                                          &s->places[n->number], node, repeated);
		most = count > most ? count : most;
	}
	return most;
}

static void add_splits(struct body *b, struct coord_stage *stage, size_t node,
                       json_t *const *columns)
{
	const struct distributor *s = b->c->s;
	size_t n = count_splits(b, node);
	stage->splits |= n > 1;
	for (size_t k = 0; k < n; k++) {
		for (struct leaf *l = b->leaves.v; n > 1 && l != vec_end(&b->leaves); l++)
			if (l->n->distribution->kind == PLAN_PART)
				l->split = plan_split_place(s->p->q->scans[l->n->number].table,
				                            place_of(s, l), node, k, n);
		add_task(b, stage, node, columns);
		for (size_t i = 0; i < b->leaves.n; i++)
			plan_place_free(&b->leaves.v[i].split);
	}
}

static void add_tasks(struct body *b, struct coord_stage *stage, size_t one)
{
	const struct planner *p = b->c->s->p;
	json_t **columns = xcalloc(b->leaves.n + 1, sizeof(*columns));
	for (size_t i = 0; i < b->leaves.n; i++) {
		const struct leaf *leaf = &b->leaves.v[i];
		if (leaf->n->op != REL_SCAN) {
			coord_stage_link(stage, leaf->stage, leaf->name, flow_of(leaf));
			continue;
		}
		columns[i] = scan_columns(b, leaf->n);
		plan_note_reads(stage, leaf->name, &p->q->scans[leaf->n->number], columns[i]);
	}
	for (size_t node = 0; b->top->distribution->kind == PLAN_PART && node < p->in->n_nodes;
	     node++) {
		bool any = false;
		for (size_t i = 0; i < b->leaves.n && !any; i++)
			any = makes_task(b, &b->leaves.v[i], node);
		if (any)
			add_splits(b, stage, node, columns);
	}
	if (!stage->n_tasks) /* one node has all, or nobody has any */
		add_task(b, stage, one, columns);
	for (size_t i = 0; i < b->leaves.n; i++)
		json_decref(columns[i]);
	free(columns);
	plan_preagg_attach(stage, TAKE_PTR(b->preagg));
	for (size_t i = 0; i < stage->n_tasks; i++)
		stage->est_bytes += stage->tasks[i].est_bytes;
	stage->place = p->in->nodes[stage->tasks[0].node].role;
}

/* ---- statements ---- */

static size_t joined_inputs(const struct rel *n, size_t *exchanged)
{
	while (n->op == REL_FILTER || n->op == REL_PROJECT)
		n = n->kids[0];
	if (n->op == REL_JOIN && n->join == REL_INNER)
		return joined_inputs(n->kids[0], exchanged) + joined_inputs(n->kids[1], exchanged);
	*exchanged += n->op == REL_EXCHANGE || n->op == REL_REF;
	return 1;
}

static bool has_statistics(const struct distributor *s, const struct rel *n)
{
	bool all = n->op != REL_SCAN || s->known[n->number];
	for (size_t i = 0; all && i < n->n_kids; i++)
		all = has_statistics(s, n->kids[i]);
	return all;
}

static bool has_inequality(const struct rel *join)
{
	bool any = false;
	for (size_t i = 0; i < join->where.n; i++)
		any |= join->where.v[i]->kind == REL_EXPR_COMPARE &&
		       join->where.v[i]->compare != REL_EQUAL;
	return any;
}

/* Whether the worker's own order of three or more joined inputs is a guess: two of them have no statistics, or it may join two by an
 * inequality or by a column of few values alone, which is nearly a cross product. */
static bool keeps_order(const struct distributor *s, const struct rel *n)
{
	size_t exchanged = 0;
	if (n->op == REL_EXCHANGE)
		return false;
	if (n->op == REL_JOIN && n->join == REL_INNER && joined_inputs(n, &exchanged) > 2 &&
	    (exchanged > 1 || s->may_fan_out ||
	     (n->n_eq && has_inequality(n) && has_statistics(s, n))))
		return true;
	for (size_t i = 0; i < n->n_kids; i++) {
		if (keeps_order(s, n->kids[i]))
			return true;
	}
	return false;
}

static int write_sql(struct body *b, const struct rel_cols *cols, struct coord_stage *stage)
{
	struct buf out = BUF_INIT(REL_TEXT_MAX);
	autofree uint32_t *names = xcalloc(b->c->s->q->n_columns + 1, sizeof(*names));
	struct rel_writer w = {
		.out = &out, .names = names, .q = b->c->s->q, .input = input_name, .arg = b
	};
	autofree bool *coded = xcalloc(b->c->s->q->n_columns + 1, sizeof(*coded));
	w.coded = coded;
	w.form = stage->form = json_object();
	b->hints = plan_stage_hints(b->c->s, b->top, &w);
	rel_sql(&w, b->top, cols);
	if (out.overflow) {
		buf_free(&out);
		return cannot(b->c, "the statement of a stage is too long");
	}
	stage->sql = buf_take(&out);
	if (b->c->s->p->in->describes)
		stage->described = plan_describe_tree(&w, b->top, cols, b->c->s->p->q);
	/* Last: it adds columns, which the writer's arrays do not cover. */
	b->preagg = plan_preagg(b->c->s, b->top, cols, &w);
	return 0;
}

/* Whether these columns can leave the node in the exchange format as they are. */
static bool can_travel(const struct cutter *c, const struct rel_cols *cols)
{
	for (size_t i = 0; i < cols->n; i++) {
		struct xchg_column column = { 0 };
		struct err ignored = ERR_INIT;
		const char *type = c->s->q->columns[cols->v[i]].type;
		/* JSON inside a nested value would arrive as a string. */
		if (!type || strstr(type, "JSON") || xchg_type_parse(type, &column, &ignored) < 0)
			return false;
	}
	return true;
}

static json_t *output_of(const struct cutter *c, const struct rel_cols *cols,
                         const struct plan_exchange *exchange)
{
	json_t *keys = json_array(), *o = plan_exchange_output();
	for (size_t i = 0; exchange && exchange->to == PLAN_PART && i < exchange->keys.n; i++) {
		autofree char *name = xasprintf("o%zu", rel_cols_find(cols, exchange->keys.v[i]));
		json_array_append_new(keys, json_string(name));
	}
	if (json_array_size(keys))
		json_object_set_new(o, "partitions", json_integer((json_int_t)c->s->n_workers));
	if (json_array_size(keys) && c->s->buckets) {
		json_t *buckets = json_array();
		for (size_t i = 0; i < c->s->buckets->n; i++)
			json_array_append_new(buckets,
			                      json_integer(part_of(c->s, c->s->buckets->of[i])));
		json_object_set_new(o, "buckets", buckets);
	}
	json_object_set_new(o, "keys", keys);
	return o;
}

static void describe(const struct body *b, const struct plan_exchange *exchange,
                     struct coord_stage *stage)
{
	static const char *const ops[] = {
		[REL_SCAN] = "scan",     [REL_VALUES] = "values", [REL_FILTER] = "filter",
		[REL_PROJECT] = "scan",  [REL_WINDOW] = "window", [REL_AGG] = "aggregate",
		[REL_JOIN] = "join",     [REL_SETOP] = "union",   [REL_SORT] = "sort",
		[REL_CTE] = "with",      [REL_REF] = "with",      [REL_EXCHANGE] = "collect",
		[REL_UNNEST] = "unnest",
	};
	const struct rel *n = b->top;
	while ((n->op == REL_PROJECT || n->op == REL_FILTER) && n->kids[0]->op != REL_SCAN)
		n = n->kids[0];
	_cleanup_buf_ struct buf text = BUF_INIT(sizeof(stage->reason) - 1);
	snprintf(stage->name, sizeof(stage->name), "%s", ops[n->op]);
	for (size_t i = 0; i < b->leaves.n; i++) {
		const struct rel *leaf = b->leaves.v[i].n;
		if (leaf->op == REL_SCAN)
			(void)buf_addf(&text, "%s%s", text.len ? ", " : "reads ",
			               b->c->s->p->q->scans[leaf->number].table->name);
	}
	for (size_t i = 0; i < b->leaves.n; i++) {
		const struct leaf *leaf = &b->leaves.v[i];
		if (leaf->n->op == REL_EXCHANGE && leaf->n->exchange->filters)
			(void)buf_addf(&text, "%sruntime filter from stage %zu",
			               text.len ? "; " : "", leaf->stage);
	}
	if (exchange && exchange->to == PLAN_PART) {
		(void)buf_addf(&text, "%sshuffle to %zu nodes by", text.len ? "; " : "",
		               b->c->s->n_workers);
		for (size_t i = 0; i < exchange->keys.n; i++) {
			const char *name = b->c->s->q->columns[exchange->keys.v[i]].name;
			(void)buf_addf(&text, "%s %s", i ? "," : "", name ? name : "an expression");
		}
	} else if (exchange) {
		(void)buf_addf(&text, "%s%s", text.len ? "; " : "",
		               exchange->to == PLAN_ALL ? "broadcast: the other side is larger"
		                                        : "to one node");
	}
	(void)buf_addf(&text, "%s%s", text.len && stage->reason[0] ? "; " : "", stage->reason);
	snprintf(stage->reason, sizeof(stage->reason), "%s", buf_cstr(&text));
	stage->est_rows = b->top->rows > 0 ? (int64_t)ceil(b->top->rows) : 0;
}

/* ---- stages ---- */

static bool same_inputs(const struct coord_stage *a, const struct coord_stage *b)
{
	bool same = a->n_links == b->n_links && a->n_tasks == b->n_tasks;
	for (size_t i = 0; same && i < a->n_links; i++)
		same = a->links[i].stage == b->links[i].stage &&
		       a->links[i].flow == b->links[i].flow;
	for (size_t i = 0; same && i < a->n_tasks; i++)
		same = a->tasks[i].node == b->tasks[i].node &&
		       json_equal(a->tasks[i].inputs, b->tasks[i].inputs);
	return same;
}

/* The stage that does the same already: it runs once. */
static size_t find_equal(const struct coord_dag *d, size_t stage)
{
	const struct coord_stage *s = &d->stages[stage];
	for (size_t i = 0; i < stage; i++) {
		const struct coord_stage *o = &d->stages[i];
		if (o->sql && strcmp(o->sql, s->sql) == 0 && json_equal(o->reads, s->reads) &&
		    json_equal(o->output, s->output) && same_inputs(o, s))
			return i;
	}
	return stage;
}

static int fill_stage(struct body *b, const struct rel_cols *cols,
                      const struct plan_exchange *exchange, size_t *ret)
{
	struct coord_dag *d = b->c->s->p->dag;
	struct coord_stage *stage = coord_dag_stage(d, META_BE);
	int rc = write_sql(b, cols, stage);
	if (rc != 0)
		return rc;
	stage->keep_join_order = keeps_order(b->c->s, b->top);
	stage->output = output_of(b->c, cols, exchange);
	add_tasks(b, stage, b->c->one);
	describe(b, exchange, stage);
	if (exchange)
		stage->most = exchange->most;
	stage->is_volatile = b->is_volatile || b->is_live ||
	                     (b->by_order && !(exchange && exchange->to == PLAN_ONE));
	*ret = b->is_volatile ? d->n_stages - 1 : find_equal(d, d->n_stages - 1);
	if (*ret != d->n_stages - 1)
		coord_dag_drop_last(d);
	return 0;
}

static int make_stage(struct cutter *c, const struct rel *top, const struct rel_cols *cols,
                      const struct plan_exchange *exchange, size_t *ret)
{
	/* A LIMIT ends a node's scan early, but not its other splits. */
	struct body b = { .c = c, .top = top, .may_split = top->op != REL_SORT || top->order };
	int rc = can_travel(c, cols) ? collect(&b, top)
	                             : cannot(c, "a column of a type that cannot be exchanged");
	if (rc == 0)
		rc = fill_stage(&b, cols, exchange, ret);
	vec_free(&b.leaves);
	json_decref(b.hints);
	return rc;
}

static json_t *gathered_columns(const struct rel *root, const struct rel_cols *result)
{
	json_t *positions = root->op == REL_EXCHANGE ? json_array() : NULL;
	for (size_t i = 0; positions && i < result->n; i++)
		json_array_append_new(positions, json_integer((json_int_t)rel_cols_find(
							 &root->cols, result->v[i])));
	return positions;
}

int plan_cut(struct distributor *s, struct rel *root, char *why, size_t why_size)
{
	int node = plan_final_node(s->p);
	struct cutter c = { .s = s,
		            .why = why,
		            .why_size = why_size,
		            .one = (size_t)node,
		            .ctes = rel_alloc(s->q, (s->q->n_ctes + 1) * sizeof(size_t)),
		            .apart = rel_alloc(s->q, s->q->n_ctes + 1) };
	struct body b = { .c = &c, .top = root };
	int rc = rel_verify(s->q, root, NULL) == 0 ? collect(&b, root)
	                                           : cannot(&c, "an invalid plan");
	struct coord_stage *stage = NULL;
	if (rc == 0) {
		stage = coord_dag_stage(s->p->dag, META_BE);
		rc = write_sql(&b, &s->q->result, stage);
	}
	if (rc == 0) {
		stage->keep_join_order = keeps_order(s, root);
		stage->gathers = gathered_columns(root, &s->q->result);
		stage->output =
			s->p->in->output ? json_incref(s->p->in->output) : plan_exchange_output();
		add_tasks(&b, stage, c.one);
		describe(&b, NULL, stage);
		snprintf(stage->name, sizeof(stage->name), "final");
	}
	vec_free(&b.leaves);
	json_decref(b.hints);
	return rc;
}
