/* The hint of a query that is one task, and how tasks receive a hint. */
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/query/correlated.h"
#include "engine/planner/query/rename.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/star/star.h"
#include "lib/data/json.h"

static int find_aggregate(void *arg, json_t *node, struct err *err)
{
	const struct plan_function *f =
		ast_is(node, "FUNCTION") ? plan_function_called(ast_str(node, "function_name"))
					 : NULL;
	(void)err;
	*(bool *)arg |=
		(f && f->flags & PLAN_FN_AGGREGATE) ||
		strcmp(ast_type(node), "DISTINCT_MODIFIER") == 0 ||
		(ast_is(node, "WINDOW") && plan_star_is_ranking(ast_str(node, "function_name")));
	return 0;
}

bool plan_select_aggregates(json_t *select)
{
	bool aggregates = json_array_size(json_object_get(select, "group_expressions"));
	(void)ast_walk(json_object_get(select, "select_list"), find_aggregate, &aggregates, NULL);
	(void)ast_walk(json_object_get(select, "modifiers"), find_aggregate, &aggregates, NULL);
	(void)ast_walk(json_object_get(select, "qualify"), find_aggregate, &aggregates, NULL);
	return aggregates;
}

struct aggregations {
	size_t selects, branches; /* a further branch of a union may get an aggregate of its own */
	size_t grouping;          /* selects with a GROUP BY */
	size_t sets;              /* inputs whose duplicates do not matter */
	size_t totals; /* The windows that DuckDB replaces by a join with an aggregate. */
};

static bool is_partition_total(const json_t *node)
{
	const struct plan_function *f =
		ast_is(node, "WINDOW") ? plan_function_called(ast_str(node, "function_name"))
				       : NULL;
	return f && f->flags & PLAN_FN_AGGREGATE && !data_get(node, "orders.0");
}

static int count_aggregations(void *arg, json_t *node, struct err *err)
{
	struct aggregations *n = arg;
	(void)err;
	n->selects += data_is(node, "type", "SELECT_NODE") && plan_select_aggregates(node);
	n->grouping += json_array_size(json_object_get(node, "group_expressions")) > 0;
	/* DuckDB groups it by the columns that it compares with the outer row. */
	json_t *scalar =
		data_is(node, "subquery_type", "SCALAR") ? data_get(node, "subquery.node") : NULL;
	n->grouping += scalar && plan_select_aggregates(scalar) && plan_is_correlated(scalar);
	n->totals += is_partition_total(node);
	n->sets +=
		data_is(node, "subquery_type", "EXISTS") || data_is(node, "subquery_type", "ANY");
	if (!data_is(node, "type", "SET_OPERATION_NODE"))
		return 0;
	size_t inputs = data_get(node, "children.0")
	                        ? json_array_size(json_object_get(node, "children"))
	                        : 2;
	if (json_is_true(json_object_get(node, "setop_all")))
		n->branches += inputs - 1;
	else
		n->sets += inputs;
	return 0;
}

bool plan_may_preaggregate(const struct planner *p)
{
	int64_t most = 0;
	size_t facts = 0;
	struct aggregations aggregations = { 0 };
	if (!p->in->preagg_rows || !p->in->optimise || p->in->auto_increment ||
	    p->dag->cost.scan_rows < p->in->preagg_rows)
		return false;
	autofree bool *eliminated = plan_eliminated_scans(p->q);
	for (uint32_t i = 0; i < p->q->n_scans; i++)
		most = !eliminated[i] && p->q->scans[i].table->rows > most
		               ? p->q->scans[i].table->rows
		               : most;
	for (uint32_t i = 0; i < p->q->n_scans; i++) {
		if (eliminated[i] || p->q->scans[i].table->rows <= most / PLAN_DIMENSION_SHARE)
			continue;
		if (most < p->in->preagg_rows || !plan_is_plain_scan(&p->q->scans[i]))
			return false;
		facts++;
	}
	(void)ast_walk(p->q->node, count_aggregations, &aggregations, NULL);
	bool grouped_subquery =
		aggregations.grouping > !!data_get(p->q->node, "group_expressions.0");
	if (facts && (facts <= aggregations.sets || (facts == 1 && aggregations.totals)))
		return true;
	return facts && aggregations.selects &&
	       (grouped_subquery || facts <= aggregations.selects + aggregations.branches);
}

struct operands {
	const char *relation; /* The relation of the first column. */
	bool has_other_relation, has_call;
};

static int note_operand(void *arg, json_t *node, struct err *err)
{
	struct operands *o = arg;
	const char *relation = NULL, *column = NULL;
	(void)err;
	o->has_call |= ast_is(node, "FUNCTION");
	if (ast_is(node, "COLUMN_REF") && ast_column(node, &relation, &column) && relation) {
		o->has_other_relation |= o->relation && strcmp(o->relation, relation) != 0;
		o->relation = o->relation ? o->relation : relation;
	}
	return ast_is(node, "SUBQUERY") ? AST_SKIP : 0;
}

struct restatements {
	size_t distinct_calls;
	bool may_have_band;
};

static int count_restatements(void *arg, json_t *node, struct err *err)
{
	struct restatements *n = arg;
	struct operands operands = { 0 };
	(void)err;
	n->distinct_calls += ast_is(node, "FUNCTION") && data_get_bool(node, "distinct", false);
	if (!ast_is(node, "BETWEEN") &&
	    !(ast_is(node, "COMPARISON") && !data_is(node, "type", "COMPARE_EQUAL")))
		return 0;
	(void)ast_walk(node, note_operand, &operands, NULL);
	n->may_have_band |= operands.has_other_relation && operands.has_call;
	return 0;
}

bool plan_may_restate(const struct planner *p)
{
	enum { BAND_SHARE = 16 }; /* The pairs of a band join are many more than the rows. */
	bool all = p->in->preagg_rows && p->in->optimise && !p->in->auto_increment && !p->pin;
	for (size_t i = 0; all && i < p->q->n_scans; i++)
		all = plan_is_plain_scan(&p->q->scans[i]);
	struct restatements n = { 0 };
	if (all && p->q->n_scans)
		(void)ast_walk(p->q->node, count_restatements, &n, NULL);
	return n.distinct_calls > PLAN_FEW_DISTINCT_CALLS ||
	       (n.may_have_band && p->dag->cost.scan_rows >= p->in->preagg_rows / BAND_SHARE);
}

struct named_scan {
	const struct rel *scan;
	const char *name;
};

struct inputs {
	const struct plan_query *q;
	VEC(struct named_scan) named;
	json_t *copies;
};

/* Filters belong to an input, so each further reader of a scan gets a copy of it. */
static const char *scan_name(void *arg, const struct rel *n)
{
	struct inputs *all = arg;
	if (n->op != REL_SCAN)
		return NULL;
	size_t readers = 0;
	for (size_t i = 0; i < all->named.n; i++) {
		if (rel_same_leaf(all->named.v[i].scan, n))
			return all->named.v[i].name;
		readers += all->named.v[i].scan->number == n->number;
	}
	const char *name = all->q->scans[n->number].name;
	if (readers == 1)
		json_object_set_new(all->copies, name, json_array());
	if (readers) {
		json_t *copy = json_sprintf("%s_copy%zu", name, readers);
		json_array_append_new(json_object_get(all->copies, name), copy);
		name = json_string_value(copy);
	}
	vec_push(&all->named, (struct named_scan){ n, name });
	return name;
}

/* Returns a hint without scans, or NULL. */
static json_t *restated(struct distributor *s, const struct rel_writer *writer)
{
	rel_prune(s->q);
	return rel_verify(s->q, s->q->root, NULL) < 0 ? NULL : plan_preagg_restated(s, writer);
}

static json_t *best_hint(struct distributor *s, const struct rel_writer *writer, bool in_scans)
{
	const struct planner *p = s->p;
	struct rel_query *q = s->q;
	const bool may_restate = plan_may_restate(p);
	/* A scan would give up on such a join, and the task's own statement would compare all pairs. */
	if (may_restate && plan_bin_bands(s, true))
		return restated(s, writer);
	if (in_scans)
		plan_preagg_expose(s);
	if (rel_verify(q, q->root, NULL) < 0)
		return NULL;
	_cleanup_json_ json_t *hint = in_scans ? plan_preagg(s, q->root, &q->result, writer) : NULL;
	if (!may_restate || json_object_get(hint, "sql"))
		return TAKE_PTR(hint);
	/* The statement of a hint gets no runtime filters, which may matter more to a join of a large table. */
	const bool needs_filters =
		p->q->n_scans > 1 && p->dag->cost.scan_rows >= p->in->preagg_rows;
	bool changed = plan_bin_bands(s, false);
	changed |= !needs_filters && plan_share_distinct(s, q->root);
	return changed ? restated(s, writer) : TAKE_PTR(hint);
}

json_t *plan_preagg_single_node(const struct planner *p, struct rel_query *q, bool in_scans)
{
	struct plan_input in = *p->in;
	struct planner unsampled = *p;
	struct distributor s = { .p = &unsampled, .q = q };
	in.count = NULL; /* the executor orders the joins that remain */
	unsampled.in = &in;
	rel_prune(q);
	plan_get_statistics(&s);
	plan_preagg_correlate(&s);
	q->root = plan_reorder(&s, q->root);
	rel_prune(q);
	_cleanup_json_ json_t *copies = json_object();
	struct inputs inputs = { .q = p->q, .copies = copies };
	const struct rel_writer writer = { .input = scan_name, .arg = &inputs };
	json_t *hint = best_hint(&s, &writer, in_scans);
	vec_free(&inputs.named);
	json_object_set(hint, "copies", copies);
	if (p->pin &&
	    json_object_size(copies)) /* the query cache would not narrow a copy's files */
		json_decref(TAKE_PTR(hint));
	plan_forget_tables(&s);
	return hint;
}

/* Appends copies of inputs. `copies` maps the name of an input to the names of its copies. */
static void add_copies(json_t *inputs, const json_t *copies)
{
	for (size_t i = 0, n = json_array_size(inputs); i < n; i++) {
		json_t *input = json_array_get(inputs, i);
		DATA_EACH(name, json_object_get(copies, data_text(input, "name"))) {
			json_t *copy = json_deep_copy(input);
			(void)json_object_del(copy, "hints");
			json_object_set(copy, "name", name);
			json_array_append_new(inputs, copy);
		}
	}
}

void plan_preagg_attach(struct coord_stage *stage, json_t *hint)
{
	const char *why = data_get_str(hint, "why");
	_cleanup_json_ json_t *copies = json_incref(json_object_get(hint, "copies"));
	(void)json_object_del(hint, "copies");
	size_t at = strlen(stage->reason);
	if (why)
		(void)snprintf(stage->reason + at, sizeof(stage->reason) - at,
		               "%snot aggregated in the scan: %s", at ? "; " : "", why);
	for (size_t i = 0; hint && !why && i < stage->n_tasks; i++) {
		add_copies(stage->tasks[i].inputs, copies);
		json_t *input = json_array_get(stage->tasks[i].inputs, 0),
		       *shared = json_object_get(input, "hints"),
		       *hints = shared ? json_copy(shared) : json_object();
		json_object_set(hints, "preagg", hint);
		json_object_set_new(input, "hints", hints);
	}
	json_decref(hint);
}
