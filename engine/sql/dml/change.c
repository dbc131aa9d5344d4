#include "engine/sql/dml/change.h"

#include "engine/common/rpc.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/query/one_task.h"
#include "engine/sql/dml/defaults.h"
#include "engine/sql/query/float_literals.h"
#include "lib/data/json.h"

#define ROW RPC_ROW_ID /* beside the target's columns: NULL where an outer join found no row */
#define ACTION "__roost_action"
#define NUMBERED "__roost_rows" /* the WITH entry in which ROW is a number */
#define MATCHED SQL_CHANGE_MATCHED

enum target_form { PLAIN, MARKED, FROM_NUMBERED };

struct builder {
	const struct sql_change_source *s;
	const struct meta_table *t;
	struct sql_change *c;
	const json_t *clauses;
	json_t *values;             /* of c->values */
	json_t *row_number, *count; /* window functions without a partition */
	json_t *new_keys; /* [[action, value…]…]: the keys that INSERT clauses give their rows */
	json_t *moving;   /* the actions that assign a key column */
	bool merges, joins, deletes;
};

void sql_change_clear(struct sql_change *c)
{
	json_decref(c->rows);
	json_decref(c->matches);
	json_decref(c->affected);
	json_decref(c->total);
	json_decref(c->inserted);
	json_decref(c->deleted);
	json_decref(c->numbered);
	json_decref(c->stated);
	json_decref(c->expressions);
	vec_free(&c->values);
	*c = (struct sql_change){ 0 };
}

/* == small trees ============================================================================================= */
static json_t *not_null(json_t *e)
{
	json_t *test = ast_new_not_null(e);
	json_decref(e);
	return test;
}

static json_t *is_null(json_t *e)
{
	json_t *test = not_null(e);
	json_object_set_new(test, "type", json_string("OPERATOR_IS_NULL"));
	return test;
}

/* Either may be NULL. */
static json_t *both(json_t *a, json_t *b)
{
	_cleanup_json_ json_t *all = json_pack("[o*,o*]", a, b);
	return ast_and(all);
}

static json_t *numbered(const char *relation, size_t at)
{
	autofree char *name = xasprintf("c%zu", at);
	return ast_new_column(relation, name);
}

static json_t *select_of(json_t *items, json_t *from, json_t *where)
{
	DATA_EACH(item, items) {
		autofree char *name = xasprintf("c%zu", item_at);
		(void)ast_alias(item, name);
	}
	return ast_new_select(items, from, where);
}

static json_t *count_of(json_t *from, json_t *where)
{
	return select_of(json_pack("[o]", ast_new_function("count_star", json_array())), from,
	                 where);
}

static json_t *with_column(json_t *from, json_t *e, const char *name)
{
	return ast_new_select(json_pack("[o,o]", ast_new_star(), ast_alias(e, name)), from, NULL);
}

/* == the target ============================================================================================== */
static const char *alias_of(const struct builder *b)
{
	return b->s->alias ? b->s->alias : b->t->name;
}

static json_t *target_column(const struct builder *b, const char *name)
{
	json_t *e = ast_new_column(alias_of(b), name);
	if (!b->s->alias)
		json_array_insert_new(json_object_get(e, "column_names"), 0, json_string(b->t->db));
	return e;
}

static json_t *stored_table(const struct builder *b)
{
	json_t *ref = ast_new_table(b->t->name);
	json_object_update_new(ref,
	                       json_pack("{s:s, s:s, s:s, s:b}", "catalog_name",
	                                 META_DEFAULT_CATALOG, "schema_name", b->t->db, "alias",
	                                 b->s->alias ? b->s->alias : "", QP_TARGET, 1));
	return ref;
}

/* Makes a derived table or WITH entry answer to the target's names. */
static json_t *as_target(const struct builder *b, json_t *ref)
{
	json_object_set_new(ref, "alias", json_string(alias_of(b)));
	if (!b->s->alias)
		json_object_set_new(ref, BIND_QUALIFIER, json_string(b->t->db));
	return ref;
}

static json_t *from_clause(const struct builder *b, enum target_form form)
{
	json_t *from = json_deep_copy(json_object_get(b->s->statement, "from"));
	json_t *place = qp_change_target(from);
	json_t *target = form == PLAIN ? stored_table(b)
	                 : form == FROM_NUMBERED
	                         ? as_target(b, ast_new_table(NUMBERED))
	                         : as_target(b, ast_new_subquery(with_column(stored_table(b),
	                                                                     ast_new_int(1), ROW),
	                                                         ""));
	json_object_clear(place);
	json_object_update_new(place, target);
	return from;
}

/* With WHEN NOT MATCHED BY SOURCE, the join keeps the target's rows already. */
static void keep_source_rows(json_t *join)
{
	const char *type = data_is(join, "join_type", "RIGHT") ? "FULL" : "LEFT";
	json_object_set_new(join, "join_type", json_string(type));
}

static json_t *qualify(void *builder, json_t *node)
{
	return ast_is(node, "COLUMN_REF") && !data_get(node, "column_names.1")
	               ? target_column(builder, data_text(node, "column_names.0"))
	               : NULL;
}

static json_t *condition(const struct builder *b)
{
	_cleanup_json_ json_t *all = json_array(),
			      *extra = json_pack("[o*]", json_deep_copy(b->s->extra));
	if (json_object_get(b->s->statement, "where"))
		json_array_append_new(all,
		                      json_deep_copy(json_object_get(b->s->statement, "where")));
	ast_replace(extra, qualify, (void *)(uintptr_t)b);
	json_array_extend(all, extra);
	/* Always true, but the binder rejects a name that another table has too. */
	DATA_EACH(name, json_object_get(b->s->statement, "unqualified")) {
		json_t *column = ast_new_column("", data_str(name).p);
		json_array_remove(json_object_get(column, "column_names"), 0);
		json_array_append_new(all, ast_new_case(is_null(ast_new_int(0)), is_null(column),
		                                        not_null(ast_new_int(0))));
	}
	return ast_and(all);
}

static json_t *with_entries(const struct builder *b, json_t *node, bool numbers_rows)
{
	json_t *entries = json_deep_copy(json_object_get(b->s->statement, "with"));
	if (numbers_rows)
		json_array_append_new(entries,
		                      json_pack("{s:s, s:{s:[], s:s, s:[], s:[], s:o}}", "key",
		                                NUMBERED, "value", "aliases", "materialized",
		                                "CTE_MATERIALIZE_ALWAYS", "key_targets",
		                                "payload_aggregates", "query_node",
		                                with_column(stored_table(b),
		                                            json_deep_copy(b->row_number), ROW)));
	json_object_set_new(json_object_get(node, "cte_map"), "map", entries);
	return node;
}

static json_t *old_columns(const struct builder *b)
{
	json_t *items = json_array();
	for (size_t i = 0; i < b->t->n_columns; i++) {
		const struct meta_column *c = &b->t->columns[i];
		const bool is_needed = c->key || !sql_change_overwrites(b->c, i);
		json_array_append_new(items,
		                      is_needed ? target_column(b, c->name) : ast_new_null());
	}
	return items;
}

/* == matches ================================================================================================= */
static int action_of(const json_t *clause, size_t at)
{
	return data_is(clause, "action", "DELETE") ? SQL_CHANGE_DELETE : (int)at + 1;
}

/* The first clause that applies. */
static json_t *action(const struct builder *b)
{
	if (!b->merges)
		return ast_new_int(action_of(json_array_get(b->clauses, 0), 0));
	json_t *branches = json_array();
	DATA_EACH(clause, b->clauses) {
		json_t *side = (data_is(clause, "action", "INSERT") ? is_null : not_null)(
			target_column(b, ROW));
		json_t *when = both(side, json_deep_copy(json_object_get(clause, "when")));
		json_array_append_new(
			branches, ast_new_branch(when, ast_new_int(action_of(clause, clause_at))));
	}
	return ast_new_case_of(branches, ast_new_null());
}

static json_t *window_over(const json_t *window, const json_t *partitions)
{
	json_t *e = json_deep_copy(window);
	json_object_set_new(e, "partitions", json_deep_copy(partitions));
	return e;
}

/* The key column of a row that is inserted; NULL for the others. */
static json_t *new_key(const struct builder *b, size_t column)
{
	json_t *key = ast_new_null();
	DATA_EACH(clause, b->new_keys)
		key = ast_new_case(ast_new_compare("COMPARE_EQUAL",
		                                   numbered(MATCHED, b->t->n_columns),
		                                   ast_new_int(data_get_int(clause, "0", 0))),
		                   json_deep_copy(json_array_get(clause, 1 + column)), key);
	return key;
}

static json_t *twice_message(const struct builder *b)
{
	return json_sprintf(
		"MERGE cannot change a row of table %s twice: several source rows match it%s",
		alias_of(b), json_array_size(b->new_keys) ? ", or insert the same key" : "");
}

/* A MERGE must not change a row twice, nor insert a key twice. An UPDATE or DELETE takes any one of a row's matches. */
static json_t *one_match(const struct builder *b, size_t row)
{
	_cleanup_json_ json_t *identity = json_pack("[o]", numbered(MATCHED, row));
	bool inserts_keys = json_array_size(b->new_keys);
	for (size_t i = 0; b->c->by_key && i < b->t->n_columns && b->t->columns[i].key; i++) {
		json_array_append_new(identity, numbered(MATCHED, i));
		if (inserts_keys)
			json_array_append_new(identity, new_key(b, i));
	}
	json_t *once = ast_new_compare("COMPARE_EQUAL",
	                               window_over(b->merges ? b->count : b->row_number, identity),
	                               ast_new_int(1));
	if (!b->merges)
		return once;
	_cleanup_json_ json_t *why = twice_message(b);
	if (!inserts_keys)
		once = ast_new_case(not_null(numbered(MATCHED, row)), once,
		                    is_null(numbered(MATCHED, row)));
	return ast_new_call2("assert_true", once, ast_new_string(json_string_value(why)));
}

/* The derived table MATCHED: the columns of `rows` for each row that changes, and then ROW. */
static json_t *matched(const struct builder *b, enum target_form form)
{
	size_t n = b->t->n_columns, row = n + 1 + json_array_size(b->values);
	json_t *items = old_columns(b), *from = from_clause(b, form), *where = condition(b);
	json_array_append_new(items, action(b));
	DATA_EACH(value, b->values)
		json_array_append_new(items, json_deep_copy(value));
	json_array_append_new(items, target_column(b, ROW));
	if (b->c->inserts)
		keep_source_rows(from);
	else if (b->joins)
		where = both(where, not_null(target_column(b, ROW)));
	json_t *all = ast_new_subquery(select_of(items, from, where), MATCHED);
	if (!b->joins)
		return all;
	json_t *once = ast_new_select(json_pack("[o]", ast_new_star()), all,
	                              not_null(numbered(MATCHED, n)));
	json_object_set_new(once, "qualify", one_match(b, row));
	if (b->merges && b->c->marking)
		json_object_set_new(once, PLAN_MARKS_ONCE, twice_message(b));
	return ast_new_subquery(once, MATCHED);
}

static json_t *matched_columns(const struct builder *b, size_t from, json_t *items)
{
	for (size_t i = from; i <= b->t->n_columns + json_array_size(b->values); i++)
		json_array_append_new(items, numbered(MATCHED, i));
	return items;
}

/* == the forms =============================================================================================== */
static bool has_outer_join(const json_t *ref)
{
	return data_is(ref, "type", "JOIN") && (!data_is(ref, "join_type", "INNER") ||
	                                        has_outer_join(json_object_get(ref, "left")) ||
	                                        has_outer_join(json_object_get(ref, "right")));
}

static json_t *new_columns(const struct builder *b)
{
	json_t *items = old_columns(b);
	DATA_EACH(value, b->values)
		json_array_set_new(items, b->c->values.v[value_at].column, json_deep_copy(value));
	return items;
}

static bool partitions_by(const struct meta_table *t, const char *column)
{
	DATA_EACH(c, t->partitions ? json_object_get(t->partitions->by, "columns") : NULL)
		if (json_object_get(c, "expression") ||
		    str_caseeqs(str_of(column), data_text(c, "name")))
			return true;
	return false;
}

/* Only its key and partition matter, so a DELETE neither reads nor copies the values that may be NULL. */
static json_t *tombstone(const struct builder *b)
{
	json_t *items = json_array();
	for (size_t i = 0; i < b->t->n_columns; i++) {
		const struct meta_column *c = &b->t->columns[i];
		bool needed = c->key || !c->nullable || partitions_by(b->t, c->name);
		json_array_append_new(items, needed ? target_column(b, c->name) : ast_new_null());
	}
	json_array_append_new(items, ast_new_int(1));
	return items;
}

/* Several matches of a row have the same key, so the writer keeps one. */
static json_t *direct(const struct builder *b)
{
	bool outer = has_outer_join(json_object_get(b->s->statement, "from"));
	json_t *items = b->deletes ? tombstone(b) : new_columns(b);
	return select_of(items, from_clause(b, outer ? MARKED : PLAIN),
	                 both(condition(b), outer ? not_null(target_column(b, ROW)) : NULL));
}

/* A row whose key may change is written twice: as a tombstone, and as the new row. */
static json_t *by_key(const struct builder *b)
{
	size_t n = b->t->n_columns;
	json_t *items = matched_columns(b, 0, json_array());
	if (!json_array_size(b->moving))
		return select_of(items, matched(b, MARKED), NULL);
	json_t *copies = ast_new_subquery(
		ast_new_values(json_pack("[[o],[o]]", ast_new_int(0), ast_new_int(1))),
		"__roost_copy");
	json_object_set_new(copies, "column_name_alias", json_pack("[s]", "c0"));
	_cleanup_json_ json_t *second =
		ast_new_compare("COMPARE_EQUAL", numbered("__roost_copy", 0), ast_new_int(1));
	json_array_set_new(items, n,
	                   ast_new_case(json_deep_copy(second), ast_new_int(SQL_CHANGE_DELETE),
	                                numbered(MATCHED, n)));
	json_t *operands = json_pack("[o]", numbered(MATCHED, n));
	json_array_extend(operands, b->moving);
	json_t *moves = json_pack("{s:s, s:s, s:s, s:o}", "class", "OPERATOR", "type", "COMPARE_IN",
	                          "alias", "", "children", operands);
	json_t *wanted =
		ast_new_case(json_deep_copy(second), moves, not_null(numbered(MATCHED, n)));
	return select_of(items, ast_new_join(matched(b, MARKED), copies, NULL), wanted);
}

/* Each row that changes comes once, with its id. */
static json_t *by_row_id(const struct builder *b)
{
	bool only_ids = b->c->marking == SQL_MARKS_ONLY;
	if (b->joins && !only_ids) {
		json_t *items = matched_columns(b, 0, json_array());
		json_array_append_new(items, numbered(MATCHED, json_array_size(items)));
		return select_of(items, matched(b, PLAIN), NULL);
	}
	json_t *items = only_ids ? json_array() : new_columns(b);
	json_array_append_new(items, target_column(b, ROW));
	json_t *rows =
		select_of(items, from_clause(b, PLAIN),
	                  both(condition(b), b->joins ? not_null(target_column(b, ROW)) : NULL));
	if (b->joins)
		json_array_append_new(json_object_get(rows, "modifiers"),
		                      json_pack("{s:s, s:[]}", "type", "DISTINCT_MODIFIER",
		                                "distinct_on_targets"));
	return rows;
}

/* One pass over the target, with the condition as a column. */
static json_t *rewrite_in_place(const struct builder *b)
{
	json_t *where = condition(b), *items = old_columns(b);
	json_t *chosen = where ? ast_new_case(where, action(b), ast_new_null()) : action(b);
	json_array_append_new(items, target_column(b, ACTION));
	DATA_EACH(value, b->values)
		json_array_append_new(items, json_deep_copy(value));
	return select_of(
		items,
		as_target(b, ast_new_subquery(with_column(stored_table(b), chosen, ACTION), "")),
		NULL);
}

/* Equal rows have no key to tell them apart, so they are numbered, and joined with their matches by that number. */
static json_t *rewrite_by_number(const struct builder *b)
{
	size_t n = b->t->n_columns;
	json_t *same = ast_new_compare("COMPARE_EQUAL", target_column(b, ROW),
	                               numbered(MATCHED, n + 1 + json_array_size(b->values)));
	json_t *join = ast_new_join(as_target(b, ast_new_table(NUMBERED)),
	                            matched(b, FROM_NUMBERED), same);
	json_object_set_new(join, "join_type", json_string(b->c->inserts ? "FULL" : "LEFT"));
	return select_of(matched_columns(b, n, old_columns(b)), join, NULL);
}

static int stop_at_other_rows(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return ast_is(node, "WINDOW") || ast_is(node, "SUBQUERY") ? -1 : 0;
}

static json_t *count_matched(const struct builder *b, json_t *where)
{
	return with_entries(b, count_of(matched(b, b->c->by_key ? MARKED : FROM_NUMBERED), where),
	                    !b->c->by_key);
}

/* Whether one of two rows with equal keys is lost. Sums and their like keep both. */
static bool replaces_rows(const struct meta_table *t)
{
	bool replaces = t->keys_type == META_KEYS_PRIMARY || t->keys_type == META_KEYS_UNIQUE;
	for (size_t i = 0; i < t->n_columns; i++)
		replaces |= str_starts(str_of(t->columns[i].aggregate), "REPLACE");
	return replaces;
}

static void build_balance(const struct builder *b)
{
	const size_t n = b->t->n_columns;
	b->c->total = count_of(stored_table(b), NULL);
	if (b->c->inserts)
		b->c->inserted = count_matched(
			b, is_null(numbered(MATCHED, n + 1 + json_array_size(b->values))));
	if (b->deletes)
		b->c->deleted =
			count_matched(b, ast_new_compare("COMPARE_EQUAL", numbered(MATCHED, n),
		                                         ast_new_int(SQL_CHANGE_DELETE)));
}

static void build(const struct builder *b)
{
	struct sql_change *c = b->c;
	bool moves = json_array_size(b->moving), keyed = b->t->keys_type != META_KEYS_DUPLICATE;
	if ((b->s->marks || c->by_key) && !b->deletes && !moves)
		c->assigning_clauses = json_array_size(b->clauses);
	if (b->s->marks) {
		c->marking = b->deletes && !b->merges ? SQL_MARKS_ONLY : SQL_MARKS_ROWS;
		c->direct = !b->joins;
		c->rows = with_entries(b, by_row_id(b), false);
		return;
	}
	c->direct = c->by_key && !b->merges && !moves;
	c->tombstones = c->by_key && (b->deletes || moves);
	c->ordered = keyed && (moves || (c->inserts && (b->deletes || !c->by_key)));
	/* A window or subquery in SET must not see the rows that stay. */
	c->single_node =
		!c->by_key && (b->joins || ast_walk(b->values, stop_at_other_rows, NULL, NULL) < 0);
	json_t *rows = c->direct        ? direct(b)
	               : c->by_key      ? by_key(b)
	               : c->single_node ? rewrite_by_number(b)
	                                : rewrite_in_place(b);
	c->rows = with_entries(b, rows, c->single_node);
	if (!c->by_key)
		c->matches = with_entries(b, count_of(from_clause(b, PLAIN), condition(b)), false);
	if (c->by_key ? moves : b->joins)
		c->affected = count_matched(b, NULL);
	if (moves && replaces_rows(b->t))
		build_balance(b);
}

/* What a MERGE must know to reserve its AUTO_INCREMENT values. */
static void build_id_probes(const struct builder *b)
{
	_cleanup_json_ json_t *from = from_clause(b, MARKED);
	keep_source_rows(from);
	b->c->numbered = with_entries(b, count_of(json_deep_copy(from), NULL), false);
	b->c->stated = json_array();
	DATA_EACH(clause, b->clauses) {
		const json_t *value = sql_change_stated_id(clause, b->t);
		if (!value)
			continue;
		json_t *applies = ast_new_compare("COMPARE_EQUAL", action(b),
		                                  ast_new_int(action_of(clause, clause_at)));
		json_t *items = json_pack("[o]", ast_alias(json_deep_copy(value), SQL_ID_COLUMN));
		json_array_append_new(
			b->c->stated,
			ast_new_subquery(ast_new_select(items, json_deep_copy(from), applies),
		                         "stated"));
	}
}

static json_t *own_expressions(const struct builder *b)
{
	json_t *items = json_pack("[o]", ast_new_int(1));
	DATA_EACH(clause, b->clauses) {
		(void)json_array_append_new(items, json_deep_copy(json_object_get(clause, "when")));
		DATA_EACH(value, json_object_get(clause, "values"))
			if (json_is_object(value))
				json_array_append_new(items, json_deep_copy(value));
	}
	return with_entries(b, select_of(items, from_clause(b, PLAIN), condition(b)), false);
}

/* The column that each item of `rows` is for. */
static json_t *target_names(const struct builder *b)
{
	json_t *names = json_array();
	for (size_t i = 0; i < b->t->n_columns; i++)
		json_array_append_new(names, json_string(b->t->columns[i].name));
	json_array_append_new(names, json_null());
	for (size_t i = 0; !b->c->direct && i < b->c->values.n; i++)
		json_array_append_new(names,
		                      json_string(b->t->columns[b->c->values.v[i].column].name));
	return names;
}

static int add_clause(struct builder *b, const json_t *clause, int number, struct err *err)
{
	_cleanup_json_ json_t *values = NULL;
	bool inserts = data_is(clause, "action", "INSERT"), moves = false;
	if (sql_change_values(b->s, clause, &values, err) < 0)
		return err->code;
	b->deletes |= number == SQL_CHANGE_DELETE;
	b->c->inserts |= inserts;
	json_t *key = inserts && b->c->by_key ? json_pack("[i]", number) : NULL;
	json_array_append_new(b->new_keys, key);
	DATA_EACH(value, values) {
		const struct meta_column *column = &b->t->columns[value_at];
		if (json_is_null(value))
			continue;
		json_t *part = NULL;
		size_t at = b->t->n_columns + 1 + json_array_size(b->values);
		if (key && column->key &&
		    sql_cast_to_column(numbered(MATCHED, at), column, &part, err) < 0)
			return err->code;
		json_array_append_new(key, part);
		json_array_append(b->values, value);
		vec_push(&b->c->values, (struct sql_change_value){ number, value_at });
		moves |= !inserts && column->key;
		b->c->moves_partitions |= column->key && partitions_by(b->t, column->name);
	}
	if (moves)
		json_array_append_new(b->moving, ast_new_int(number));
	return 0;
}

int sql_change_build(const struct sql_change_source *s, struct sql_change *ret, struct err *err)
{
	_cleanup_json_ json_t *values = json_array(), *moving = json_array(),
			      *new_keys = json_array(), *row_number = NULL, *count = NULL;
	if (sql_own_expression("row_number() OVER ()", &row_number, err) < 0 ||
	    sql_own_expression("count(*) OVER ()", &count, err) < 0)
		return err->code;
	struct builder b = { s,
		             s->table,
		             ret,
		             json_object_get(s->statement, "clauses"),
		             values,
		             row_number,
		             count,
		             new_keys,
		             moving,
		             .merges = data_is(s->statement, "kind", "MERGE"),
		             .joins = data_is(s->statement, "from.type", "JOIN") };
	ret->by_key = sql_change_is_by_key(s->table);
	DATA_EACH(clause, b.clauses)
		if (add_clause(&b, clause, action_of(clause, clause_at), err) < 0)
			return err->code;
	if (s->restricted)
		ret->expressions = own_expressions(&b);
	if (s->ids && !s->ids->first)
		build_id_probes(&b);
	else
		build(&b);
	if (ret->rows && ret->marking != SQL_MARKS_ONLY)
		json_object_set_new(ret->rows, BIND_TARGETS, target_names(&b));
	return 0;
}
