/* From the bound query of a change to the table's columns. New values are converted as an INSERT converts them. */
#include "engine/sql/dml/change.h"

#include "engine/common/rpc.h"
#include "engine/parser/ast/assign.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/query/insert_mode.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

#define CONVERTED "__changed"

static json_t *converted(size_t at)
{
	autofree char *name = xasprintf("c%zu", at);
	return ast_new_column(CONVERTED, name);
}

static json_t *is_action(json_t *action, int which)
{
	return ast_new_compare("COMPARE_EQUAL", action, ast_new_int(which));
}

/* A value is computed and checked only for the rows of its clause. */
static void guard_values(const struct sql_change *c, json_t *items, size_t n_columns)
{
	for (size_t i = 0; c->assigning_clauses != 1 && i < c->values.n; i++) {
		size_t at = n_columns + 1 + i;
		json_t *value = json_incref(json_array_get(items, at));
		autofree char *alias = xstrdup(ast_str(value, "alias"));
		json_t *action = ast_alias(json_deep_copy(json_array_get(items, n_columns)), "");
		json_array_set_new(items, at,
		                   ast_alias(ast_new_case(is_action(action, c->values.v[i].action),
		                                          ast_alias(value, ""), ast_new_null()),
		                             alias));
	}
}

/* Without strict mode, a number, date or boolean that does not fit becomes NULL. A DECIMAL never does. */
static void drop_check(struct plan_query *q, const struct plan_target *targets, size_t i)
{
	const struct plan_target *t = &targets[i];
	const struct types_type type = types_parse(t->type);
	if (type.kind == TYPES_DECIMAL ||
	    !(types_is_numeric(type) || types_is_time(type) || type.kind == TYPES_BOOLEAN))
		return;
	json_array_set_new(json_object_get(q->node, "select_list"), (size_t)t->from,
	                   ast_alias(plan_target_value(q, targets, i), t->name));
}

static size_t count_assignments(const struct sql_change *c, size_t column)
{
	size_t n = 0;
	for (size_t i = 0; i < c->values.n; i++)
		n += c->values.v[i].column == column;
	return n;
}

bool sql_change_overwrites(const struct sql_change *c, size_t column)
{
	return c->assigning_clauses && count_assignments(c, column) == c->assigning_clauses;
}

static void convert(const struct sql_change *c, struct plan_query *q, const json_t *columns)
{
	size_t n = json_array_size(columns), all = c->direct ? n : n + 1 + c->values.n;
	autofree struct plan_target *targets = xcalloc(all + 1, sizeof(*targets));
	for (size_t i = 0; i < all; i++) {
		size_t column = i > n ? c->values.v[i - n - 1].column : i;
		targets[i] = i == n ? (struct plan_target){ "action", "INTEGER", .from = (int)i }
		                    : sql_insert_target(json_array_get(columns, column), (int)i);
	}
	targets[all] = (struct plan_target){ RPC_ROW_ID, "BIGINT", .from = (int)all };
	plan_cast_columns(q, targets, all + (c->marking != SQL_MARKS_NONE), false);
	for (size_t i = 0; c->lenient && q->types && i < all; i++)
		drop_check(q, targets, i);
	for (size_t i = 0; i < n; i++)
		if (!c->direct || !count_assignments(c, i))
			sql_copy_column(q, &targets[i], i);
	sql_quote_rejected(c->session, q, targets, all);
	sql_count_losses(c->session, q, targets, all, c->lenient);
	DATA_EACH(item, c->direct ? NULL : json_object_get(q->node, "select_list")) {
		autofree char *name = xasprintf("c%zu", item_at);
		(void)ast_alias(item, name);
	}
}

static json_t *final_value(const struct sql_change *c, size_t column, size_t n_columns)
{
	_cleanup_json_ json_t *branches = json_array();
	json_t *otherwise = sql_change_overwrites(c, column) ? NULL : converted(column);
	for (size_t i = 0; i < c->values.n; i++) {
		if (c->values.v[i].column != column)
			continue;
		json_t *value = converted(n_columns + 1 + i);
		if (!otherwise) {
			otherwise = value;
			continue;
		}
		json_t *when = is_action(converted(n_columns), c->values.v[i].action);
		json_array_append_new(branches, ast_new_branch(when, value));
	}
	return json_array_size(branches) ? ast_new_case_of(json_incref(branches), otherwise)
	                                 : otherwise;
}

int sql_change_shape(const struct sql_change *c, struct plan_query *q, const json_t *columns,
                     struct err *err)
{
	size_t n = json_array_size(columns);
	json_t *items = json_object_get(q->node, "select_list");
	const bool marks = c->marking != SQL_MARKS_NONE;
	if (c->direct) {
		INVARIANT(json_array_size(items) == n + marks, err);
		convert(c, q, columns);
		if (marks)
			json_array_append_new(
				json_object_get(q->node, "select_list"),
				ast_alias(ast_new_cast(ast_new_int(0), "TINYINT"), "__op"));
		return 0;
	}
	INVARIANT(json_array_size(items) == n + 1 + c->values.n + marks, err);
	guard_values(c, items, n);
	convert(c, q, columns);
	json_t *list = json_array();
	DATA_EACH(column, columns)
		json_array_append_new(
			list, ast_alias(final_value(c, column_at, n), data_text(column, "name")));
	json_t *op = ast_new_case(is_action(converted(n), SQL_CHANGE_DELETE), ast_new_int(1),
	                          ast_new_int(0));
	json_t *stays = NULL;
	if (marks)
		json_array_append_new(list, ast_alias(converted(n + 1 + c->values.n), RPC_ROW_ID));
	if (c->tombstones || marks)
		json_array_append_new(list, ast_alias(ast_new_cast(op, "TINYINT"), "__op"));
	else if (c->by_key) /* it deletes nothing, and a filter would lower the estimate */
		json_decref(op);
	else
		stays = ast_new_compare("COMPARE_EQUAL", op, ast_new_int(0));
	q->node = ast_new_select(list, ast_new_subquery(q->node, CONVERTED), stays);
	if (c->ordered) /* of the rows with one key, the writer takes the last */
		json_array_append_new(json_object_get(q->node, "modifiers"),
		                      json_pack("{s:s, s:[{s:s, s:s, s:o}]}", "type",
		                                "ORDER_MODIFIER", "orders", "type", "ASCENDING",
		                                "null_order", "NULLS FIRST", "expression",
		                                converted(n)));
	return 0;
}
