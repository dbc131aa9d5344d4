#include "engine/common/exec/print.h"

#include "engine/common/exec/exec.h"
#include "engine/common/exec/print_priv.h"

void exec_print_list(struct exec_printer *p, const char *open, const json_t *items,
                     exec_print_fn *print, const char *close)
{
	DATA_EACH(item, items) {
		put(p, item_at ? ", " : open);
		print(p, item);
	}
	put(p, json_array_size(items) ? close : "");
}

void exec_print_clause(struct exec_printer *p, const char *open, const json_t *e, const char *close)
{
	if (!json_is_object(e))
		return;
	put(p, open);
	exec_print_expr(p, e);
	put(p, close);
}

void exec_print_word(struct exec_printer *p, const struct exec_spelling *list, const char *name)
{
	while (list->name && strcmp(list->name, name) != 0)
		list++;
	p->declined |= !list->name;
	put(p, list->name ? list->sql : "");
}

void exec_print_without(struct exec_printer *p, const json_t *node, const char *key)
{
	const json_t *v = get(node, key);
	p->declined |= v && (json_is_true(v) || json_string_length(v) || json_array_size(v) ||
	                     json_object_size(v));
}

/* No keyword begins with an underscore, as the binder's names do. */
void exec_print_name(struct exec_printer *p, const json_t *node)
{
	const struct str name = data_str(node);
	p->declined |= !name.len || strlen(name.p) != name.len;
	if (*name.p == '_' && strspn(name.p, "_abcdefghijklmnopqrstuvwxyz0123456789") == name.len)
		put(p, name.p);
	else
		buf_add_quoted(&p->out, name.p, '"');
}

static void print_alias(struct exec_printer *p, const json_t *alias)
{
	if (!json_string_length(alias))
		return;
	put(p, " AS ");
	exec_print_name(p, alias);
}

static void print_nested(struct exec_printer *p, const json_t *query)
{
	put(p, "(");
	exec_print_query(p, query);
	put(p, ")");
}

/* ---- tables ---- */

static exec_print_fn print_table;

static void print_join(struct exec_printer *p, const json_t *join)
{
	static const struct exec_spelling kinds[] = {
		{ "REGULAR", " " }, { "NATURAL", " NATURAL " }, { "ASOF", " ASOF " }, { 0 }
	};
	static const struct exec_spelling types[] = { { "INNER", "INNER JOIN " },
		                                      { "LEFT", "LEFT JOIN " },
		                                      { "RIGHT", "RIGHT JOIN " },
		                                      { "FULL", "FULL JOIN " },
		                                      { "SEMI", "SEMI JOIN " },
		                                      { "ANTI", "ANTI JOIN " },
		                                      { 0 } };
	const bool implicit = json_is_true(get(join, "is_implicit"));
	put(p, implicit ? "" : "(");
	print_table(p, get(join, "left"));
	if (is(join, "ref_type", "CROSS")) {
		put(p, implicit ? ", " : " CROSS JOIN ");
	} else {
		exec_print_word(p, kinds, text_of(join, "ref_type"));
		exec_print_word(p, types, text_of(join, "join_type"));
	}
	print_table(p, get(join, "right"));
	if (json_is_object(get(join, "condition")))
		exec_print_clause(p, " ON ", get(join, "condition"), "");
	else
		exec_print_list(p, " USING (", get(join, "using_columns"), exec_print_name, ")");
	put(p, implicit ? "" : ")");
	exec_print_without(p, join, "alias");
}

static void print_row(struct exec_printer *p, const json_t *row)
{
	exec_print_list(p, "(", row, exec_print_expr, ")");
}

static void print_table(struct exec_printer *p, const json_t *node)
{
	const json_t *alias = get(node, "alias"), *columns = get(node, "column_name_alias");
	if (is(node, "type", "BASE_TABLE")) {
		const json_t *name = get(node, "table_name"),
			     *other = get(p->tables, data_str(name).p);
		exec_print_name(p, other ? other : name);
		alias = other && !json_string_length(alias) ? name : alias;
		exec_print_without(p, node, "catalog_name");
		exec_print_without(p, node, "schema_name");
		exec_print_without(p, node, "at_clause");
	} else if (is(node, "type", "JOIN")) {
		print_join(p, node);
	} else if (is(node, "type", "SUBQUERY")) {
		print_nested(p, data_get(node, "subquery.node"));
	} else if (is(node, "type", "TABLE_FUNCTION")) {
		exec_print_expr(p, get(node, "function"));
		put(p, is(node, "with_ordinality", "WITH_ORDINALITY") ? " WITH ORDINALITY" : "");
	} else if (is(node, "type", "EXPRESSION_LIST")) {
		exec_print_list(p, "(VALUES ", get(node, "values"), print_row, ")");
		columns = get(node, "expected_names");
	} else {
		p->declined = true;
	}
	print_alias(p, alias);
	exec_print_list(p, "(", columns, exec_print_name, ")");
	exec_print_without(p, node, "sample");
}

/* ---- queries ---- */

static void print_cte(struct exec_printer *p, const json_t *entry)
{
	static const struct exec_spelling ways[] = {
		{ "CTE_MATERIALIZE_DEFAULT", " AS " },
		{ "CTE_MATERIALIZE_ALWAYS", " AS MATERIALIZED " },
		{ "CTE_MATERIALIZE_NEVER", " AS NOT MATERIALIZED " },
		{ 0 }
	};
	const json_t *cte = get(entry, "value");
	exec_print_name(p, get(entry, "key"));
	exec_print_list(p, "(", get(cte, "aliases"), exec_print_name, ")");
	exec_print_word(p, ways, text_of(cte, "materialized"));
	print_nested(p, get(cte, "query_node"));
	exec_print_without(p, cte, "key_targets");
}

static void print_with(struct exec_printer *p, const json_t *ctes)
{
	bool recursive = false;
	DATA_EACH(cte, ctes)
		recursive |= data_is(cte, "value.query_node.type", "RECURSIVE_CTE_NODE");
	exec_print_list(p, recursive ? "WITH RECURSIVE " : "WITH ", ctes, print_cte, " ");
}

static void print_item(struct exec_printer *p, const json_t *e)
{
	exec_print_expr(p, e);
	print_alias(p, get(e, "alias"));
}

static void print_groups(struct exec_printer *p, const json_t *sets, const json_t *keys)
{
	const bool several = json_array_size(sets) > 1;
	DATA_EACH(set, sets) {
		const bool enclosed = several || !json_array_size(set);
		put(p, set_at ? ", " : several ? " GROUP BY GROUPING SETS (" : " GROUP BY ");
		put(p, enclosed ? "(" : "");
		DATA_EACH(key, set) {
			put(p, key_at ? ", " : "");
			exec_print_expr(p, json_array_get(keys, (size_t)json_integer_value(key)));
		}
		put(p, enclosed ? ")" : "");
	}
	put(p, several ? ")" : "");
}

static void print_select(struct exec_printer *p, const json_t *select)
{
	put(p, "SELECT ");
	DATA_EACH(m, get(select, "modifiers")) {
		put(p, is(m, "type", "DISTINCT_MODIFIER") ? "DISTINCT " : "");
		exec_print_list(p, "ON (", get(m, "distinct_on_targets"), exec_print_expr, ") ");
	}
	exec_print_list(p, "", get(select, "select_list"), print_item, "");
	if (!is(get(select, "from_table"), "type", "EMPTY")) {
		put(p, " FROM ");
		print_table(p, get(select, "from_table"));
	}
	exec_print_clause(p, " WHERE ", get(select, "where_clause"), "");
	print_groups(p, get(select, "group_sets"), get(select, "group_expressions"));
	exec_print_clause(p, " HAVING ", get(select, "having"), "");
	exec_print_clause(p, " QUALIFY ", get(select, "qualify"), "");
	exec_print_without(p, select, "sample");
	p->declined |= !is(select, "aggregate_handling", "STANDARD_HANDLING");
}

static void print_set_operation(struct exec_printer *p, const json_t *node, const char *type,
                                const json_t *all)
{
	static const struct exec_spelling types[] = { { "UNION", " UNION " },
		                                      { "EXCEPT", " EXCEPT " },
		                                      { "INTERSECT", " INTERSECT " },
		                                      { 0 } };
	_cleanup_json_ json_t *pair = json_pack("[O?, O?]", get(node, "left"), get(node, "right"));
	DATA_EACH(child, json_array_size(get(node, "children")) ? get(node, "children") : pair) {
		if (child_at) {
			exec_print_word(p, types, type);
			put(p, json_is_true(all) ? "ALL " : "");
		}
		print_nested(p, child);
	}
}

void exec_print_order(struct exec_printer *p, const json_t *node)
{
	static const struct exec_spelling words[] = {
		{ "ORDER_DEFAULT", "" },         { "ASCENDING", " ASC" },
		{ "DESCENDING", " DESC" },       { "NULLS FIRST", " NULLS FIRST" },
		{ "NULLS LAST", " NULLS LAST" }, { 0 }
	};
	exec_print_expr(p, get(node, "expression"));
	exec_print_word(p, words, text_of(node, "type"));
	exec_print_word(p, words, text_of(node, "null_order"));
}

void exec_print_query(struct exec_printer *p, const json_t *node)
{
	const bool select = is(node, "type", "SELECT_NODE");
	print_with(p, get(get(node, "cte_map"), "map"));
	if (select) {
		print_select(p, node);
	} else if (is(node, "type", "SET_OPERATION_NODE")) {
		print_set_operation(p, node, text_of(node, "setop_type"), get(node, "setop_all"));
	} else if (is(node, "type", "RECURSIVE_CTE_NODE")) {
		print_set_operation(p, node, "UNION", get(node, "union_all"));
		exec_print_without(p, node, "modifiers");
	} else {
		p->declined = true;
	}
	DATA_EACH(m, get(node, "modifiers")) {
		if (is(m, "type", "ORDER_MODIFIER")) {
			exec_print_list(p, " ORDER BY ", get(m, "orders"), exec_print_order, "");
		} else if (is(m, "type", "LIMIT_MODIFIER") && is(m, "limit_type", "ROW_COUNT")) {
			exec_print_clause(p, " LIMIT ", get(m, "limit"), "");
			exec_print_clause(p, " OFFSET ", get(m, "offset"), "");
		} else {
			p->declined |= !select || !is(m, "type", "DISTINCT_MODIFIER");
		}
	}
}

/* The text after the last part. */
static char *print_statement(struct exec_printer *p, const json_t *ast)
{
	p->out = (struct buf)BUF_INIT(EXEC_MESSAGE_MAX);
	exec_print_query(p, data_get(ast, "statements.0.node"));
	const bool printed = !p->declined && !p->out.overflow && !data_get(ast, "statements.1");
	char *text = printed ? xstrdup(buf_cstr(&p->out)) : NULL;
	buf_free(&p->out);
	return text;
}

char *exec_print(const json_t *ast, const json_t *tables)
{
	return print_statement(&(struct exec_printer){ .tables = tables }, ast);
}

char *exec_print_with_literals(const json_t *ast, json_t *literals)
{
	return print_statement(&(struct exec_printer){ .literals = literals }, ast);
}

json_t *exec_print_parts(const json_t *ast, const char *key)
{
	_cleanup_json_ json_t *parts = json_array();
	autofree char *rest =
		print_statement(&(struct exec_printer){ .key = key, .parts = parts }, ast);
	return json_array_append_new(parts, json_string(rest)) == 0 ? TAKE_PTR(parts) : NULL;
}
