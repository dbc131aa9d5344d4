/* CTEs that only select, join and filter facts. Scanning the facts for each reader is faster than materializing them. */
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/star/preagg.h"
#include "engine/planner/plan/simplify.h"
#include "engine/planner/query/correlated.h"
#include "engine/planner/query/rename.h"
#include "lib/data/json.h"
#include "engine/planner/optimize/fanout.h"

enum { READERS_MAX = 6, SCANS_MAX = 64, FEW_VALUES = 4096 };

struct entry {
	struct plan_query *q;
	const char *name;
	json_t *readers, *relations; /* table references: to it, and in it */
	size_t aggregated;           /* of the readers */
};

static bool is_union_all(const json_t *node)
{
	return data_is(node, "setop_type", "UNION") && data_get_bool(node, "setop_all", false) &&
	       !data_get(node, "modifiers.0");
}

/* The sources of the individual rows of a table reference or a query. */
struct origins {
	int64_t fact_rows; /* The rows of the largest table in each UNION ALL branch, summed. */
	/* The number of references to the CTE, except those that are joined to each other. */
	size_t readers;
};

/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth */
static struct origins origins_of(const struct entry *e, const json_t *node)
{
	const struct plan_scan *s = plan_query_find(e->q, ast_str(node, "table_name"));
	struct origins all = { s ? s->table->rows : 0, data_is(node, "table_name", e->name) };
	if (data_is(node, "type", "SUBQUERY"))
		return origins_of(e, data_get(node, "subquery.node"));
	if (data_is(node, "type", "SELECT_NODE") && plan_is_projection(node))
		return origins_of(e, json_object_get(node, "from_table"));
	if (data_is(node, "type", "JOIN")) {
		const struct origins l = origins_of(e, json_object_get(node, "left")),
				     r = origins_of(e, json_object_get(node, "right"));
		all.fact_rows = l.fact_rows > r.fact_rows ? l.fact_rows : r.fact_rows;
		all.readers = l.readers && r.readers ? 0 : l.readers + r.readers;
	}
	DATA_EACH(branch, is_union_all(node) ? json_object_get(node, "children") : NULL) {
		const struct origins one = origins_of(e, branch);
		all.fact_rows += one.fact_rows;
		all.readers += one.readers;
	}
	return all;
}

static int find_readers(void *arg, json_t *node, struct err *err)
{
	struct entry *e = arg;
	(void)err;
	if (data_is(node, "table_name", e->name))
		json_array_append(e->readers, node);
	if (data_is(node, "type", "SELECT_NODE") && plan_select_aggregates(node))
		e->aggregated += origins_of(e, json_object_get(node, "from_table")).readers;
	return 0;
}

/* Stops at anything that is expensive, or may differ between two evaluations. */
static int find_relations(void *arg, json_t *node, struct err *err)
{
	struct entry *e = arg;
	const struct plan_function *f = plan_function_called(ast_str(node, "function_name"));
	(void)err;
	if ((f && f->flags & (PLAN_FN_VOLATILE | PLAN_FN_TABLE)) || ast_is(node, "WINDOW") ||
	    json_is_object(json_object_get(node, "sample")) || data_get(node, "cte_map.map.0") ||
	    (data_is(node, "type", "SET_OPERATION_NODE") && !is_union_all(node)) ||
	    data_is(node, "ref_type", "ASOF") ||
	    (data_is(node, "type", "SELECT_NODE") &&
	     (plan_select_aggregates(node) || data_get(node, "modifiers.0") ||
	      json_is_object(json_object_get(node, "having")))))
		return -1;
	if (!*ast_class(node) && (*ast_str(node, "table_name") || *ast_str(node, "alias")))
		json_array_append(e->relations, node);
	return 0;
}

static bool is_star(const struct entry *e, const json_t *select, int64_t rows)
{
	const int64_t facts = origins_of(e, select).fact_rows;
	int64_t all = 0;
	DATA_EACH(ref, e->relations) {
		const struct plan_scan *s = plan_query_find(e->q, ast_str(ref, "table_name"));
		if (s && !plan_is_plain_scan(s))
			return false;
		all += s ? s->table->rows : 0;
	}
	return facts >= rows && all - facts <= facts / PLAN_DIMENSION_SHARE;
}

struct cost {
	const struct plan_query *q;
	struct stats *stats;
	bool in_condition;
};

/* Stops at a column whose functions are evaluated for each row, and not for each value or period. A scan computes measures quickly. */
static int stop_at_many_values(void *arg, json_t *node, struct err *err)
{
	const struct cost *c = arg;
	const char *relation, *column;
	(void)err;
	if (!ast_column(node, &relation, &column))
		return 0;
	const struct plan_scan *s = plan_query_find(c->q, relation);
	for (size_t i = 0; s && i < s->table->n_columns; i++) {
		if (strcmp(s->table->columns[i].name, column) != 0)
			continue;
		const struct types_type type = types_parse(s->table->columns[i].type);
		double values = s->table->rows <= FEW_VALUES
		                        ? 1
		                        : plan_known_values(c->stats, s->table, column);
		if (type.kind == TYPES_DATE || type.kind == TYPES_DATETIME ||
		    (types_is_numeric(type) && !c->in_condition) ||
		    (values > 0 && values <= (double)FEW_VALUES))
			return 0;
	}
	return -1;
}

static int stop_at_costly_call(void *arg, json_t *node, struct err *err)
{
	struct cost *c = arg, condition = { c->q, c->stats, true };
	if (ast_is(node, "FUNCTION") || ast_is(node, "CALL"))
		return ast_walk(node, stop_at_many_values, c, err) < 0 ? -1 : AST_SKIP;
	return c->in_condition ? 0
	                       : ast_walk(json_object_get(node, "where_clause"),
	                                  stop_at_costly_call, &condition, err);
}

static const char *copy_scan(struct plan_query *q, struct plan_scan from)
{
	struct plan_scan *to = plan_query_scan(q, from.table);
	memcpy(to->used, from.used, from.table->n_columns * sizeof(*to->used));
	json_array_extend(to->filters, from.filters);
	to->keys = json_deep_copy(from.keys);
	to->parameters = from.parameters;
	to->empty = from.empty;
	to->note = from.note ? xstrdup(from.note) : NULL;
	to->n_pruned = from.n_pruned;
	if (!from.n_pruned)
		return to->name;
	size_t left = from.table->partitions->n - from.n_pruned;
	to->remaining = xcalloc(left, sizeof(*to->remaining));
	for (size_t i = 0; i < left; i++)
		to->remaining[i] = from.remaining[i];
	return to->name;
}

/* With scans and relation names of its own. */
static json_t *copy_select(const struct entry *e, const json_t *select)
{
	_cleanup_json_ json_t *names = json_object();
	size_t first = e->q->n_scans;
	DATA_EACH(ref, e->relations) {
		const char *table = ast_str(ref, "table_name"), *alias = ast_str(ref, "alias");
		const struct plan_scan *s = plan_query_find(e->q, table);
		json_object_set_new(names, s ? table : alias,
		                    s ? json_string(copy_scan(e->q, *s))
		                      : json_sprintf("%s_%zu", alias, first));
	}
	for (struct plan_scan *s = e->q->scans + first; s < e->q->scans + e->q->n_scans; s++) {
		_cleanup_json_ json_t *filters = s->filters;
		s->filters = plan_renamed(filters, names);
	}
	return plan_renamed(select, names);
}

static bool inline_entry(struct plan_query *q, const json_t *json, int64_t rows,
                         struct stats *stats)
{
	_cleanup_json_ json_t *readers = json_array(), *relations = json_array();
	struct entry e = { q, ast_str(json, "key"), readers, relations, 0 };
	json_t *select = data_get(json, "value.query_node");
	if (data_is(json, "value.materialized", "CTE_MATERIALIZE_ALWAYS") ||
	    ast_walk(select, find_relations, &e, NULL) < 0 || !is_star(&e, select, rows) ||
	    plan_is_correlated(select))
		return false;
	(void)ast_walk(q->node, find_readers, &e, NULL);
	size_t n = json_array_size(readers);
	if (!n || n > READERS_MAX || (n > 1 && e.aggregated < n) ||
	    q->n_scans + n * json_array_size(relations) > SCANS_MAX)
		return false;
	if (n > 1 &&
	    ast_walk(select, stop_at_costly_call, &(struct cost){ q, stats, false }, NULL) < 0)
		return false;
	DATA_EACH(ref, readers)
		if (json_is_object(json_object_get(ref, "sample")))
			return false;
	DATA_EACH(ref, readers) {
		json_t *derived =
			ast_new_subquery(ref_at ? copy_select(&e, select) : json_incref(select),
		                         ast_str(ref, "alias"));
		json_object_clear(ref);
		json_object_update_new(ref, derived);
	}
	return true;
}

static int find_entries(void *lists, json_t *node, struct err *err)
{
	json_t *entries = json_object_get(json_object_get(node, "cte_map"), "map");
	(void)err;
	if (json_array_size(entries))
		json_array_append(lists, entries);
	return 0;
}

void plan_inline_facts(struct plan_query *q, int64_t rows, struct stats *stats)
{
	bool has_facts = false;
	for (size_t i = 0; i < q->n_scans; i++)
		has_facts |= q->scans[i].table->rows >= rows;
	if (!rows || !has_facts || q->target)
		return;
	_cleanup_json_ json_t *lists = json_array();
	(void)ast_walk(q->node, find_entries, lists, NULL);
	DATA_EACH(entries, lists) {
		for (size_t i = 0; i < json_array_size(entries);)
			if (inline_entry(q, json_array_get(entries, i), rows, stats))
				json_array_remove(entries, i);
			else
				i++;
	}
}
