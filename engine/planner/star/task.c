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
};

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
	if (facts && facts <= aggregations.sets)
		return true;
	return facts && aggregations.selects &&
	       (grouped_subquery || facts <= aggregations.selects + aggregations.branches);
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

json_t *plan_preagg_single_node(const struct planner *p, struct rel_query *q)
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
	plan_preagg_expose(&s);
	_cleanup_json_ json_t *copies = json_object();
	struct inputs inputs = { .q = p->q, .copies = copies };
	json_t *hint =
		rel_verify(q, q->root, NULL) < 0
			? NULL
			: plan_preagg(&s, q->root, &q->result,
	                              &(struct rel_writer){ .input = scan_name, .arg = &inputs });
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
