/* Merges a derived table or a singly read CTE that only projects, filters and joins into its reader, from the innermost outward.
 * Its FROM takes its place, its WHERE joins one of the reader's conditions, and its WITH joins the reader's. */
#include "engine/parser/ast/depth.h"
#include "engine/parser/ast/call.h"
#include "engine/planner/normalize/normalize_priv.h"
#include "engine/planner/query/correlated.h"

#define VIEW_COLUMNS "__view" /* bind/view.c gives this name to more than one relation. */

enum {
	VISITS_MAX = 1 << 20, /* Each merge looks at all of both blocks. */
	COPIES_MAX = 1 << 14, /* This limit counts the copied nodes of computed columns. */
	CTES_MAX = 64,        /* A reader's WITH grows to at most this many entries. */
	TABLES_MAX = 32,      /* DuckDB's time to order joins is cubic in the number of tables. */
	FEW_ROWS = 100000,    /* A result of this size gains little from streaming. */
};

struct merger {
	json_t *mentions; /* The number of table references for each alias and each CTE. */
	json_t *ctes;     /* A map from each CTE to [its entry, the WITH that has it]. */
	bool can_repeat;  /* The query can run again unmerged, without having sent rows. */
	bool merged, may_fail_early;
	size_t visits, copies;
	bool in_correlated; /* A correlated subquery encloses the current block. */
};

/* The position of a table in its reader's joins. */
struct place {
	json_t *reader;
	json_t *filter; /* The SELECT or join whose condition can filter the table; else NULL. */
	bool nullable, only_bare;
};

/* == names =================================================================================================== */
static json_int_t mentions_of(const struct merger *m, const char *name)
{
	return json_integer_value(json_object_get(m->mentions, name));
}

static void mention(struct merger *m, const char *name)
{
	if (*name)
		json_object_set_new(m->mentions, name, json_integer(mentions_of(m, name) + 1));
}

static int index_names(void *merger, json_t *node, struct err *err)
{
	struct merger *m = merger;
	json_t *with = json_object_get(json_object_get(node, "cte_map"), "map");
	(void)err;
	if (*ast_class(node))
		return ast_is(node, "COLUMN_REF") || ast_is(node, "CONSTANT") ? AST_SKIP : 0;
	mention(m, ast_str(node, "alias"));
	mention(m, ast_str(node, "table_name"));
	DATA_EACH(entry, with)
		json_object_set_new(m->ctes, ast_str(entry, "key"),
		                    json_pack("[O,O]", entry, with));
	return 0;
}

static int rename_view(void *name, json_t *node, struct err *err)
{
	(void)err;
	if (data_is(node, "column_names.0", VIEW_COLUMNS))
		json_array_set_new(json_object_get(node, "column_names"), 0, json_string(name));
	return 0;
}

/* Gives the relation VIEW_COLUMNS a unique name, since merging brings relations of different scopes together. */
static void name_view(struct merger *m, const json_t *ref)
{
	json_t *select = data_get(ref, "subquery.node");
	if (!data_is(select, "from_table.alias", VIEW_COLUMNS))
		return;
	autofree char *name = xasprintf("%sv", ast_str(ref, "alias"));
	(void)ast_walk(json_object_get(select, "select_list"), rename_view, name, NULL);
	(void)ast_alias(json_object_get(select, "from_table"), name);
	mention(m, name);
}

static const json_t *cte_of(const struct merger *m, const json_t *ref)
{
	return json_array_get(json_object_get(m->ctes, ast_str(ref, "table_name")), 0);
}

/* Returns the query of a derived table or CTE, or NULL. */
static json_t *query_of(const struct merger *m, const json_t *ref)
{
	const json_t *cte = cte_of(m, ref);
	return cte ? data_get(cte, "value.query_node") : data_get(ref, "subquery.node");
}

/* == streaming =============================================================================================== */
static bool is_sorted(const json_t *node)
{
	DATA_EACH(modifier, json_object_get(node, "modifiers"))
		if (data_is(modifier, "type", "ORDER_MODIFIER"))
			return true;
	return false;
}

/* Returns whether the result is small, or no row of it is known until all input has been read.
 * NOLINTNEXTLINE(misc-no-recursion): `levels` limits the depth */
static bool needs_no_streaming(const struct merger *m, const json_t *node, int levels)
{
	enum { INPUTS_MAX = 16 }; /* Each may be a CTE that has as many. */
	int64_t rows = 0;
	if (!node || !levels)
		return false;
	DATA_EACH(modifier, json_object_get(node, "modifiers"))
		if (ast_int(json_object_get(modifier, "limit"), &rows) && rows <= FEW_ROWS)
			return true;
	if (is_sorted(node) || normalize_aggregates(node))
		return true;
	_cleanup_json_ json_t *arms = normalize_arms(node), *tables = normalize_tables(node);
	const size_t inputs = json_array_size(arms) + json_array_size(tables);
	levels = inputs > 1 ? levels / 2 : levels - 1;
	bool all = inputs <= INPUTS_MAX;
	DATA_EACH(arm, arms)
		all = all && needs_no_streaming(m, arm, levels);
	DATA_EACH(table, tables)
		all = all && needs_no_streaming(m, query_of(m, table), levels);
	return all;
}

/* == which blocks ============================================================================================ */
bool normalize_is_plain(const json_t *node)
{
	static const char *const clauses[] = { "modifiers", "group_expressions", "group_sets",
		                               "having",    "qualify",           "sample" };
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++) {
		const json_t *clause = json_object_get(node, clauses[i]);
		if (json_is_object(clause) || json_array_size(clause))
			return false;
	}
	return data_is(node, "type", "SELECT_NODE") &&
	       data_is(node, "aggregate_handling", "STANDARD_HANDLING");
}

static bool joins_only_tables(const json_t *select)
{
	_cleanup_json_ json_t *tables = normalize_tables(select);
	DATA_EACH(table, tables)
		if (!data_is(table, "type", "BASE_TABLE") && !data_is(table, "type", "SUBQUERY"))
			return false;
	return true;
}

static bool only_maps_rows(json_t *select)
{
	const unsigned forbidden = NORMALIZE_AGGREGATE | NORMALIZE_WINDOW | NORMALIZE_EFFECT;
	if (!joins_only_tables(select))
		return false;
	_cleanup_json_ json_t *conditions = normalize_conditions(select);
	return !(normalize_contents(select, json_object_get(select, "select_list")) &
	         (forbidden | NORMALIZE_SUBQUERY)) &&
	       !(normalize_contents(select, conditions) & forbidden);
}

/* A subquery or a table function would otherwise run for rows that the view filters out. */
static bool can_move_filter(const struct place *p, const json_t *ref, json_t *inner)
{
	json_t *where = json_object_get(inner, "where_clause");
	if (!json_is_object(where) || ref == json_object_get(p->reader, "from_table"))
		return true;
	return p->filter && joins_only_tables(p->reader) &&
	       !(normalize_contents(inner, where) & NORMALIZE_SUBQUERY);
}

static bool is_only_reader(const struct merger *m, const json_t *ref)
{
	const json_t *cte = cte_of(m, ref);
	return !cte || (mentions_of(m, ast_str(cte, "key")) == 1 &&
	                !data_is(cte, "value.materialized", "CTE_MATERIALIZE_ALWAYS"));
}

/* A chain of CTEs is flat, but merging nests its blocks. NOLINTNEXTLINE(misc-no-recursion): `levels` limits the depth */
static bool is_small(struct merger *m, json_t *node, int levels)
{
	if (!json_is_object(node) && !json_is_array(node))
		return true;
	bool all = levels > 0 && ++m->visits <= VISITS_MAX;
	for (size_t i = 0; all && i < json_array_size(node); i++)
		all = is_small(m, json_array_get(node, i), levels - 1);
	for (void *at = json_object_iter(node); all && at; at = json_object_iter_next(node, at))
		all = is_small(m, json_object_iter_value(at), levels - 1);
	return all;
}

/* The binder gives the parts of every long VALUES list the same names. */
static bool has_unique_names(const struct merger *m, const json_t *select)
{
	_cleanup_json_ json_t *tables = normalize_tables(select);
	DATA_EACH(table, tables)
		if (mentions_of(m, ast_str(table, "alias")) > 1)
			return false;
	return true;
}

/* DuckDB's decorrelation skips an uncorrelated derived table, but would have to rewrite its joins and subqueries once merged. */
static bool suits_decorrelation(json_t *inner)
{
	return !data_is(inner, "from_table.type", "JOIN") && !data_get(inner, "cte_map.map.0") &&
	       !(normalize_contents(inner, json_object_get(inner, "where_clause")) &
	         NORMALIZE_SUBQUERY) &&
	       !plan_is_correlated(inner);
}

static bool has_room_for_ctes(const json_t *reader, const json_t *inner)
{
	const json_t *own = data_get(reader, "cte_map.map");
	const size_t added = json_array_size(data_get(inner, "cte_map.map"));
	return !added || (own && json_array_size(own) + added <= CTES_MAX);
}

static bool has_room_for_tables(const json_t *reader, const json_t *inner)
{
	_cleanup_json_ json_t *own = normalize_tables(reader), *added = normalize_tables(inner);
	const size_t n = json_array_size(own), more = json_array_size(added);
	return n == 1 || more == 1 || n + more - 1 <= TABLES_MAX;
}

/* DuckDB keeps a condition that can fail above a projection, so a view's filters and joins protect it only while unmerged. */
static bool may_fail_earlier(json_t *conditions, const json_t *inner)
{
	_cleanup_json_ json_t *own = normalize_conditions(inner);
	return json_array_size(conditions) &&
	       (normalize_may_fail(conditions) || normalize_may_fail(own));
}

/* == merging ================================================================================================= */
static void add_filter(json_t *holder, json_t *where)
{
	const char *key = json_object_get(holder, "select_list") ? "where_clause" : "condition";
	_cleanup_json_ json_t *all = json_array();
	ast_conjuncts(where, all);
	ast_conjuncts(json_object_get(holder, key), all);
	json_object_set_new(holder, key, ast_and(all));
}

/* Makes comma joins explicit, since a comma is not allowed inside another join.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void spell_out_joins(json_t *ref)
{
	if (!data_is(ref, "type", "JOIN"))
		return;
	json_object_set_new(ref, "is_implicit", json_false());
	spell_out_joins(json_object_get(ref, "left"));
	spell_out_joins(json_object_get(ref, "right"));
}

static void remove_cte(const struct merger *m, const json_t *ref)
{
	const json_t *found = json_object_get(m->ctes, ast_str(ref, "table_name"));
	json_t *with = json_array_get(found, 1);
	for (size_t i = json_array_size(with); i-- > 0;)
		if (json_array_get(with, i) == json_array_get(found, 0))
			json_array_remove(with, i);
}

static void replace_table(const struct merger *m, const struct place *p, json_t *ref, json_t *inner)
{
	json_t *from = json_object_get(inner, "from_table"),
	       *where = json_object_get(inner, "where_clause");
	if (json_is_object(where))
		add_filter(p->filter, where);
	if (ref != json_object_get(p->reader, "from_table"))
		spell_out_joins(from);
	remove_cte(m, ref);
	(void)json_array_extend(data_get(p->reader, "cte_map.map"), data_get(inner, "cte_map.map"));
	json_object_clear(ref);
	json_object_update(ref, from);
}

static void try_merge(struct merger *m, const struct place *p, json_t *ref)
{
	_cleanup_json_ json_t *inner = json_incref(query_of(m, ref));
	if (!inner || !normalize_is_plain(inner) || !is_only_reader(m, ref) ||
	    !is_small(m, inner, AST_DEPTH_MAX / 4) ||
	    json_is_object(json_object_get(ref, "sample")) || !only_maps_rows(inner) ||
	    !can_move_filter(p, ref, inner) || !has_room_for_ctes(p->reader, inner) ||
	    !has_room_for_tables(p->reader, inner) || !has_unique_names(m, inner) ||
	    (m->in_correlated && !suits_decorrelation(inner)))
		return;
	const struct normalize_source source = { p->reader, ast_str(ref, "alias"),
		                                 json_object_get(inner, "select_list"), p->nullable,
		                                 p->only_bare };
	struct normalize_cost cost;
	const bool fits = normalize_can_substitute(&source, &cost);
	m->visits += cost.visits;
	_cleanup_json_ json_t *conditions = normalize_conditions(p->reader);
	/* A random condition that moved below a join would keep or drop whole groups of rows. */
	if (!fits || m->copies + cost.weight > COPIES_MAX ||
	    normalize_contents(p->reader, conditions) & NORMALIZE_EFFECT)
		return;
	const bool risky = cost.may_fail || may_fail_earlier(conditions, inner);
	if (risky && !m->can_repeat)
		return;
	normalize_substitute(&source);
	replace_table(m, p, ref, inner);
	m->copies += cost.weight;
	m->merged = true;
	m->may_fail_early |= risky;
}

/* == the walk ================================================================================================ */
static struct place place_of(struct place p, json_t *join, bool right)
{
	const bool regular = data_is(join, "ref_type", "REGULAR");
	const bool is_left = data_is(join, "join_type", "LEFT"),
		   is_right = data_is(join, "join_type", "RIGHT"),
		   tests = data_is(join, "join_type", "SEMI") || data_is(join, "join_type", "ANTI");
	if (data_is(join, "join_type", "INNER") && (regular || data_is(join, "ref_type", "CROSS")))
		return p;
	if (regular && (right ? is_right : is_left || tests))
		return p;
	/* FULL returns the rows that ON rejects, and ASOF would find other nearest rows. */
	p.filter = regular && (is_left || is_right || tests) ? join : NULL;
	p.nullable |= !tests;
	p.only_bare |= !regular;
	return p;
}

static void visit_query(struct merger *m, json_t *node);

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void visit_from(struct merger *m, struct place p, json_t *ref)
{
	if (data_is(ref, "type", "JOIN")) {
		visit_from(m, place_of(p, ref, false), json_object_get(ref, "left"));
		visit_from(m, place_of(p, ref, true), json_object_get(ref, "right"));
		return;
	}
	/* The copies of a select item repeat its names and scans, and must stay equal. */
	if (mentions_of(m, ast_str(ref, "alias")) != 1)
		return;
	name_view(m, ref);
	if (json_object_get(ref, "subquery"))
		visit_query(m, data_get(ref, "subquery.node"));
	try_merge(m, &p, ref);
}

static int visit_subqueries(void *merger, json_t *node, struct err *err)
{
	struct merger *m = merger;
	(void)err;
	if (!json_object_get(node, "node"))
		return 0;
	const bool around = m->in_correlated;
	m->in_correlated = around || plan_is_correlated(json_object_get(node, "node"));
	visit_query(m, json_object_get(node, "node"));
	m->in_correlated = around;
	return AST_SKIP;
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static void visit_query(struct merger *m, json_t *node)
{
	if (data_is(node, "type", "RECURSIVE_CTE_NODE"))
		return;
	_cleanup_json_ json_t *ctes = json_copy(data_get(node, "cte_map.map")),
			      *arms = normalize_arms(node);
	DATA_EACH(entry, ctes)
		visit_query(m, data_get(entry, "value.query_node"));
	DATA_EACH(arm, arms)
		visit_query(m, arm);
	if (!data_is(node, "type", "SELECT_NODE") ||
	    json_is_object(json_object_get(node, "sample")))
		return;
	_cleanup_json_ json_t *trees = normalize_expressions(node);
	(void)ast_walk(trees, visit_subqueries, m, NULL);
	visit_from(m, (struct place){ .reader = node, .filter = node },
	           json_object_get(node, "from_table"));
}

static bool fits_limits(json_t *root, bool has_copies)
{
	struct err ignored = ERR_INIT;
	if (ast_check_depth(root, &ignored) < 0)
		return false;
	_cleanup_json_ json_t *expanded = has_copies ? ast_lower(root, NULL, 0) : NULL;
	return !expanded || ast_check_depth(expanded, &ignored) == 0;
}

bool normalize_merge(struct plan_query *q, json_t *root, bool streams)
{
	enum { LEVELS = 8 };
	_cleanup_json_ json_t *mentions = json_object(), *ctes = json_object();
	struct merger m = { .mentions = mentions, .ctes = ctes };
	(void)ast_walk(root, index_names, &m, NULL);
	m.can_repeat = !streams || q->may_wrap || needs_no_streaming(&m, root, LEVELS);
	visit_query(&m, root);
	if (!m.merged || !fits_limits(root, m.copies))
		return false;
	q->merged = true;
	q->may_fail_early = m.may_fail_early;
	q->holds_rows = m.may_fail_early && !is_sorted(root);
	return true;
}
