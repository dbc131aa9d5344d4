/* Confines the checks of conversions to the rows that the rest of a query admits.
 *
 * DuckDB reorders conditions and moves them below joins, and computes a derived table's columns before its reader's conditions. So
 *   - a checked column of a derived table or CTE is computed where it is read, or else checked there (strict_defer.c);
 *   - a checked condition c becomes CASE WHEN the others THEN c ELSE c without checks END.
 * Neither changes a value. Both cost time, so a query gets them only after it has failed. */
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/depth.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/bind/scope.h"
#include "engine/planner/bind/strict.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* This key of a query whose rows are those of its FROM and WHERE names the column that repeats its conditions. */
#define ADMITTED "admitted"

struct guard {
	json_t *root;
	json_t *ctes;  /* It maps each CTE's name to its entry's value. */
	size_t copied; /* The total of ast_count_copy(). */
};

/* Past the limit on a statement's size, the remaining checks stay as they are. */
static bool may_copy(struct guard *g, json_t *tree)
{
	return ast_count_copy(tree, &g->copied, &(struct err)ERR_INIT) == 0;
}

static json_t *is_not(json_t *condition, bool value)
{
	return ast_new_compare("COMPARE_DISTINCT_FROM", ast_new_cast(condition, "BOOLEAN"),
	                       ast_new_cast(ast_new_int(value), "BOOLEAN"));
}

static bool aggregates(json_t *select)
{
	return json_array_size(json_object_get(select, "group_expressions")) ||
	       json_is_object(json_object_get(select, "having")) ||
	       bind_has_aggregate(json_object_get(select, "select_list"));
}

/* Returns whether the query keeps the same rows if its columns change. */
static bool is_plain(json_t *query)
{
	return data_is(query, "type", "SELECT_NODE") && !data_get(query, "modifiers.0") &&
	       !aggregates(query);
}

/* == conditions ============================================================================================== */
static int note_relation(void *relations, json_t *node, struct err *err)
{
	const char *relation, *column;
	(void)err;
	return ast_column(node, &relation, &column)
	               ? json_object_set_new(relations, relation, json_true())
	               : 0;
}

static json_t *relations_of(json_t *e)
{
	json_t *relations = json_object();
	(void)ast_walk(e, note_relation, relations, NULL);
	return relations;
}

/* Returns whether e reads only these relations. */
static bool reads_only(json_t *e, const json_t *relations)
{
	_cleanup_json_ json_t *all = relations_of(e);
	json_object_update(all, (json_t *)(uintptr_t)relations);
	return json_object_size(all) == json_object_size(relations);
}

/* Confines e's checks to the rows that pass the tests. Unless `relations` is NULL, only tests that read just those relations count. `own` is e's
 * own test, which is skipped. */
static void confine(struct guard *g, json_t *e, const json_t *tests, const json_t *own,
                    const json_t *relations)
{
	_cleanup_json_ json_t *chosen = json_array();
	DATA_EACH(test, bind_has_check(e) ? tests : NULL)
		if (test != own && !plan_tree_is_volatile(test) &&
		    (!relations || reads_only(test, relations)) && may_copy(g, test))
			json_array_append(chosen, test);
	if (json_array_size(chosen) && may_copy(g, e))
		plan_become(e, ast_new_case(ast_and(chosen), ast_alias(json_copy(e), ""),
		                            bind_without_checks(e)));
}

/* Returns the condition under which an operand of AND leaves the other operands relevant. */
static json_t *test_of(json_t *operand, bool only_true_counts)
{
	json_t *copy = bind_without_checks(operand);
	return only_true_counts && !bind_has_check(operand) ? copy : is_not(copy, false);
}

static void guard_expression(struct guard *g, json_t *e, bool only_true_counts);

/* Guards each operand of an AND or OR, and returns their tests. An operand that has failed excuses no other, whatever its value:
 * two of them would excuse each other.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static json_t *guard_operands(struct guard *g, const json_t *operands, bool is_and,
                              bool only_true_counts)
{
	json_t *tests = json_array();
	DATA_EACH(operand, operands) {
		json_t *test = is_and ? test_of(operand, only_true_counts)
		                      : is_not(bind_without_checks(operand), true);
		guard_expression(g, operand, only_true_counts);
		json_t *failed = bind_may_have_failed(operand);
		if (failed)
			test = ast_new_case(failed, ast_new_cast(ast_new_int(1), "BOOLEAN"), test);
		json_array_append_new(tests, test);
	}
	return tests;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static void guard_conjunction(struct guard *g, json_t *e, bool only_true_counts)
{
	const json_t *operands = json_object_get(e, "children");
	_cleanup_json_ json_t *tests = guard_operands(
		g, operands, data_is(e, "type", "CONJUNCTION_AND"), only_true_counts);
	DATA_EACH(operand, operands)
		confine(g, operand, tests, json_array_get(tests, operand_at), NULL);
}

/* DuckDB computes an operand in advance if the query repeats it.
 * NOLINTNEXTLINE(misc-no-recursion) */
static void guard_coalesce(struct guard *g, json_t *e)
{
	_cleanup_json_ json_t *tests = json_array();
	DATA_EACH(operand, json_object_get(e, "children")) {
		json_t *is_null = ast_new_compare("COMPARE_NOT_DISTINCT_FROM",
		                                  bind_without_checks(operand), ast_new_null());
		guard_expression(g, operand, false);
		confine(g, operand, tests, NULL, NULL);
		json_array_append_new(tests, is_null);
	}
}

/* DuckDB computes an aggregate's arguments before it applies the FILTER. */
static void guard_arguments(struct guard *g, json_t *call)
{
	json_t *filter = json_object_get(call, ast_is(call, "WINDOW") ? "filter_expr" : "filter");
	if (!json_is_object(filter))
		return;
	_cleanup_json_ json_t *tests = json_pack("[o]", test_of(filter, true));
	for (size_t i = 0; i < ast_arg_count(call); i++)
		confine(g, ast_argument(call, i), tests, NULL, NULL);
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static int guard_node(void *guard, json_t *node, struct err *err)
{
	(void)err;
	if (json_object_get(node, "select_list"))
		return AST_SKIP;
	if (json_object_get(node, "when_expr")) {
		guard_expression(guard, json_object_get(node, "when_expr"), true);
		guard_expression(guard, json_object_get(node, "then_expr"), false);
		return AST_SKIP;
	}
	if (ast_is(node, "CONJUNCTION")) {
		guard_expression(guard, node, false);
		return AST_SKIP;
	}
	if (data_is(node, "type", "OPERATOR_COALESCE")) {
		guard_coalesce(guard, node);
		return AST_SKIP;
	}
	guard_arguments(guard, node);
	return 0;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static void guard_expression(struct guard *g, json_t *e, bool only_true_counts)
{
	if (!bind_has_check(e))
		return;
	if (ast_is(e, "CONJUNCTION"))
		guard_conjunction(g, e, only_true_counts);
	else
		(void)ast_walk(e, guard_node, g, NULL);
}

/* Outside of its aggregates, an expression must keep the form that it has in GROUP BY. */
static int guard_aggregate(void *guard, json_t *node, struct err *err)
{
	const struct plan_function *f = ast_is(node, "FUNCTION") ? plan_function_of(node) : NULL;
	(void)err;
	if (json_object_get(node, "select_list"))
		return AST_SKIP;
	if (!f || !(f->flags & PLAN_FN_AGGREGATE))
		return 0;
	guard_expression(guard, node, false);
	return AST_SKIP;
}

/* == WHERE and ON ============================================================================================ */
struct conditions {
	/* The conjuncts of WHERE, and of inner joins that are below no outer join. */
	json_t *all;
	json_t *tests;  /* The test of each conjunct, and then the conditions of derived tables. */
	json_t *others; /* The conditions of the other joins. */
};

static json_t *query_of(const struct guard *g, const json_t *ref)
{
	const json_t *cte = json_object_get(g->ctes, ast_str(ref, "table_name"));
	return cte ? json_object_get(cte, "query_node") : data_get(ref, "subquery.node");
}

/* Collects the join conditions of `ref`. With `preserved`, every row of the query has a row of this input. `inherited` gets the columns in which
 * derived tables repeat their conditions.
 * NOLINTNEXTLINE(misc-no-recursion) */
static void collect(const struct guard *g, const json_t *ref, bool preserved, struct conditions *c,
                    json_t *inherited)
{
	const char *admitted = ast_str(query_of(g, ref), ADMITTED);
	if (preserved && *admitted)
		json_array_append_new(inherited, ast_new_column(ast_str(ref, "alias"), admitted));
	if (!data_is(ref, "type", "JOIN"))
		return;
	const char *kind = ast_str(ref, "join_type");
	const bool inner = preserved && strcmp(kind, "INNER") == 0;
	json_t *condition = json_object_get(ref, "condition");
	if (inner)
		ast_conjuncts(condition, c->all);
	else if (json_is_object(condition))
		json_array_append(c->others, condition);
	collect(g, json_object_get(ref, "left"),
	        preserved && bind_is_one_of(kind, "INNER LEFT SEMI ANTI"), c, inherited);
	collect(g, json_object_get(ref, "right"), preserved && bind_is_one_of(kind, "INNER RIGHT"),
	        c, inherited);
}

/* The sides of a join's equality are confined one by one, so that it remains a hash join. */
static void guard_conjunct(struct guard *g, json_t *e, const json_t *tests, const json_t *own)
{
	json_t *left = json_object_get(e, "left"), *right = json_object_get(e, "right");
	_cleanup_json_ json_t *of_left = relations_of(left), *of_right = relations_of(right);
	const bool joins = bind_is_one_of(ast_type(e), "COMPARE_EQUAL COMPARE_NOT_DISTINCT_FROM") &&
	                   !reads_only(left, of_right) && !reads_only(right, of_left);
	if (joins) {
		confine(g, left, tests, own, of_left);
		confine(g, right, tests, own, of_right);
	} else {
		confine(g, e, tests, own, NULL);
	}
}

/* The condition of an outer join sees only its own inputs, so it gets only tests of the relations that it reads. */
static void guard_outer_join(struct guard *g, json_t *condition, const json_t *outer_tests)
{
	_cleanup_json_ json_t *conjuncts = json_array(), *relations = relations_of(condition);
	ast_conjuncts(condition, conjuncts);
	_cleanup_json_ json_t *tests = guard_operands(g, conjuncts, true, true);
	DATA_EACH(test, outer_tests)
		if (reads_only(test, relations))
			json_array_append(tests, test);
	DATA_EACH(e, conjuncts)
		guard_conjunct(g, e, tests, json_array_get(tests, e_at));
}

/* Returns the tests that all rows of the query pass. */
static json_t *guard_conditions(struct guard *g, json_t *select)
{
	_cleanup_json_ json_t *all = json_array(), *others = json_array(),
			      *inherited = json_array(), *in_where = json_array();
	struct conditions c = { all, NULL, others };
	ast_conjuncts(json_object_get(select, "where_clause"), all);
	const size_t n_where = json_array_size(all);
	collect(g, json_object_get(select, "from_table"), true, &c, inherited);
	c.tests = guard_operands(g, all, true, true);
	json_array_extend(c.tests, inherited);
	DATA_EACH(e, all) {
		/* The condition of an inner join may as well be in WHERE, which sees all relations. */
		if (e_at >= n_where && bind_has_check(e)) {
			json_t *moved = json_copy(e);
			plan_become(e, ast_new_cast(ast_new_int(1), "BOOLEAN"));
			guard_conjunct(g, moved, c.tests, json_array_get(c.tests, e_at));
			json_array_append_new(in_where, moved);
		} else if (e_at < n_where) {
			guard_conjunct(g, e, c.tests, json_array_get(c.tests, e_at));
			json_array_append(in_where, e);
		}
	}
	if (json_array_size(in_where) > n_where)
		json_object_set_new(select, "where_clause", ast_and(in_where));
	json_t *simple = json_array();
	DATA_EACH(test, c.tests)
		if (!plan_tree_is_volatile(test) && !bind_has_subquery(test))
			json_array_append(simple, test);
	DATA_EACH(condition, others)
		if (bind_has_check(condition))
			guard_outer_join(g, condition, simple);
	json_decref(c.tests);
	return simple;
}

/* == derived tables ========================================================================================== */
struct lift {
	struct guard *g;
	json_t *query;
	json_t *aliases; /* The names of a CTE's columns, or NULL. */
	json_t *names;   /* The aliases under which the query is read. */
	const char *cte;
	const char *column, *relation;
	json_t *expression; /* The expression of `column`, over the relation "". */
};

/* Adds e, which is stolen, as a column of the query. Returns its name, borrowed. */
static const char *add_column(const struct lift *l, json_t *e)
{
	json_t *items = json_object_get(l->query, "select_list");
	autofree char *name = xasprintf("c%zu", json_array_size(items));
	if (l->aliases)
		json_array_append_new(l->aliases, json_string(name));
	json_array_append_new(items, ast_alias(e, name));
	return ast_str(e, "alias");
}

/* Replaces the parts that only the query itself can compute by new columns. */
static json_t *export_part(void *lift, json_t *node)
{
	const struct lift *l = lift;
	const struct plan_function *f = ast_is(node, "FUNCTION") ? plan_function_of(node) : NULL;
	const char *relation, *column;
	if (!ast_column(node, &relation, &column) && !ast_is(node, "WINDOW") &&
	    !ast_is(node, "SUBQUERY") && !(f && f->flags & PLAN_FN_VOLATILE))
		return NULL;
	const char *name = NULL;
	DATA_EACH(item, json_object_get(l->query, "select_list"))
		if (ast_is(node, "COLUMN_REF") && json_equal(json_object_get(item, "column_names"),
		                                             json_object_get(node, "column_names")))
			name = ast_str(item, "alias");
	return ast_alias(ast_new_column("", name ? name : add_column(l, json_deep_copy(node))),
	                 ast_str(node, "alias"));
}

static int qualify(void *lift, json_t *node, struct err *err)
{
	const struct lift *l = lift;
	const char *relation, *column;
	(void)err;
	return ast_column(node, &relation, &column)
	               ? json_array_set_new(json_object_get(node, "column_names"), 0,
	                                    json_string(l->relation))
	               : 0;
}

static bool is_lifted_column(struct lift *l, const json_t *node)
{
	const char *column;
	return ast_column(node, &l->relation, &column) && json_object_get(l->names, l->relation) &&
	       strcmp(column, l->column) == 0;
}

static int stop_at_limit(void *lift, json_t *node, struct err *err)
{
	struct lift *l = lift;
	(void)err;
	return -(is_lifted_column(l, node) && !may_copy(l->g, l->expression));
}

static int substitute(void *lift, json_t *node, struct err *err)
{
	struct lift *l = lift;
	(void)err;
	if (!is_lifted_column(l, node))
		return 0;
	json_t *copy = json_deep_copy(l->expression);
	(void)ast_walk(copy, qualify, l, NULL);
	plan_become(node, copy);
	return AST_SKIP;
}

static int note_reader(void *lift, json_t *node, struct err *err)
{
	const struct lift *l = lift;
	(void)err;
	return data_is(node, "table_name", l->cte)
	               ? json_object_set_new(l->names, ast_str(node, "alias"), json_true())
	               : 0;
}

/* Makes the readers of a derived table or CTE compute its checked columns. */
static void lift_columns(struct lift *l)
{
	const json_t *items = json_object_get(l->query, "select_list");
	const char *present = NULL; /* This column is NULL where an outer join has found no row. */
	for (size_t i = 0, n = json_array_size(items); i < n; i++) {
		json_t *item = json_array_get(items, i);
		if (!bind_has_check(item))
			continue;
		_cleanup_json_ json_t *holder =
			json_pack("[o]", ast_alias(json_deep_copy(item), ""));
		ast_replace(holder, export_part, l);
		if (!bind_has_check(holder))
			continue;
		present =
			present ? present : add_column(l, ast_new_cast(ast_new_int(1), "BOOLEAN"));
		_cleanup_json_ json_t *expression =
			ast_new_case(ast_new_column("", present),
		                     json_incref(json_array_get(holder, 0)), ast_new_null());
		autofree char *column = xstrdup(ast_str(item, "alias"));
		l->column = column;
		l->expression = expression;
		if (ast_walk(l->g->root, stop_at_limit, l, NULL) < 0)
			return;
		(void)ast_walk(l->g->root, substitute, l, NULL);
		plan_become(item, ast_new_null());
	}
}

struct reads {
	const json_t *relations;
	json_t *columns;
};

static int note_column(void *reads, json_t *node, struct err *err)
{
	const struct reads *r = reads;
	const char *relation, *column;
	(void)err;
	return ast_column(node, &relation, &column) && json_object_get(r->relations, relation)
	               ? json_object_set_new(r->columns, column, json_true())
	               : 0;
}

static void defer_columns(struct lift *l)
{
	_cleanup_json_ json_t *read = json_object();
	if (!bind_has_check(l->query) || !may_copy(l->g, l->query))
		return;
	(void)ast_walk(l->g->root, note_column, &(struct reads){ l->names, read }, NULL);
	_cleanup_json_ json_t *readers = bind_defer_checks(l->query, l->aliases, read);
	json_object_foreach(readers, l->column, l->expression)(void)
		ast_walk(l->g->root, substitute, l, NULL);
}

/* == queries ================================================================================================= */
static json_t *guard_query(struct guard *g, json_t *query);

/* NOLINTNEXTLINE(misc-no-recursion) */
static void guard_relation(struct lift *l)
{
	_cleanup_json_ json_t *tests = guard_query(l->g, l->query);
	if (!is_plain(l->query)) {
		defer_columns(l);
		return;
	}
	lift_columns(l);
	if (json_array_size(tests) && may_copy(l->g, tests))
		json_object_set_new(
			l->query, ADMITTED,
			json_string(add_column(l, ast_new_cast(ast_and(tests), "BOOLEAN"))));
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static int guard_nested(void *guard, json_t *node, struct err *err)
{
	json_t *query = data_get(node, "subquery.node");
	(void)err;
	if (!query)
		return 0;
	if (ast_is(node, "SUBQUERY")) {
		json_decref(guard_query(guard, query));
		(void)ast_walk(json_object_get(node, "child"), guard_nested, guard, NULL);
		return AST_SKIP;
	}
	_cleanup_json_ json_t *names = json_pack("{s:b}", ast_str(node, "alias"), true);
	guard_relation(&(struct lift){ guard, query, .names = names });
	return AST_SKIP;
}

/* Returns tests that all rows of a SELECT pass, or NULL.
 * NOLINTNEXTLINE(misc-no-recursion) */
static json_t *guard_query(struct guard *g, json_t *query)
{
	static const char *const clauses[] = { "from_table", "where_clause", "select_list",
		                               "having", "qualify" };
	DATA_EACH(entry, data_get(query, "cte_map.map")) {
		json_t *value = json_object_get(entry, "value");
		_cleanup_json_ json_t *names = json_object();
		struct lift l = { g, json_object_get(value, "query_node"),
			          json_object_get(value, "aliases"), names,
			          .cte = ast_str(entry, "key") };
		(void)ast_walk(g->root, note_reader, &l, NULL);
		json_object_set(g->ctes, l.cte, value);
		guard_relation(&l);
	}
	if (!data_is(query, "type", "SELECT_NODE")) {
		DATA_EACH(part, json_object_get(query, "children"))
			json_decref(guard_query(g, part));
		return NULL;
	}
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
		(void)ast_walk(json_object_get(query, clauses[i]), guard_nested, g, NULL);
	json_t *items = json_object_get(query, "select_list");
	if (aggregates(query)) {
		(void)ast_walk(items, guard_aggregate, g, NULL);
		(void)ast_walk(json_object_get(query, "having"), guard_aggregate, g, NULL);
	} else {
		guard_expression(g, items, false);
		guard_expression(g, json_object_get(query, "qualify"), true);
	}
	return guard_conditions(g, query);
}

static int drop_mark(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	(void)json_object_del(node, ADMITTED);
	return 0;
}

void bind_guard_checks(struct plan_query *q)
{
	_cleanup_json_ json_t *ctes = json_object();
	struct guard g = { q->node, ctes, 0 };
	json_decref(guard_query(&g, q->node));
	(void)ast_walk(q->node, drop_mark, NULL, NULL);
}
