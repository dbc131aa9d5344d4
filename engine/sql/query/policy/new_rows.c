#include "engine/sql/query/policy/new_rows.h"

#include "engine/common/exec/row_checks.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/rewrite/block.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/query/policy/body.h"
#include "engine/sql/query/policy/policy.h"

static json_t *to_column(void *policy, json_t *node)
{
	const json_t *names = json_object_get(node, "column_names");
	DATA_EACH(p, json_array_size(names) ? data_get(policy, "is.parameters") : NULL) {
		json_t *column = json_array_get(json_object_get(policy, "columns"), p_at);
		if (!column ||
		    !str_caseeqs(data_str(json_array_get(names, 0)), data_text(p, "name")))
			continue;
		json_t *copy = json_deep_copy(node);
		json_array_set(json_object_get(copy, "column_names"), 0, column);
		return copy;
	}
	return NULL;
}

static int compile(const struct sql_query_context *of, json_t *policy, json_t *columns, char **ret,
                   struct err *err)
{
	const struct sql_query_context cx =
		sql_body_context(of, data_text(policy, "db"), data_get_int(policy, "is.mode", 0));
	_cleanup_json_ json_t *holder =
		json_pack("[o]", json_deep_copy(json_object_get(policy, "body")));
	if (rewrite_holds(holder) & REWRITE_NESTED)
		return err_set(err, SQL_ERR(1142),
		               "new rows cannot be checked against a subquery that is too large or "
		               "complex to substitute; write them with an unrestricted account");
	ast_replace(holder, to_column, policy);
	return sql_expression_text(&cx, columns, json_array_get(holder, 0), ret, err);
}

int sql_policy_row_checks(const struct sql_query_context *cx, const json_t *policies,
                          const char *table, json_t *columns, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *checks = json_array();
	DATA_EACH(policy, policies) {
		autofree char *sql = NULL;
		struct err denial = ERR_INIT;
		if (json_object_get(policy, "column"))
			continue;
		if (compile(cx, policy, columns, &sql, err) < 0)
			return bind_policy_failed(policy, err);
		(void)sql_policy_deny(policy, "write this row to", table, &denial);
		json_t *check = json_pack(
			"{s:s, s:o}", "sql", sql, "message",
			data_json_string(denial.msg, "Access denied by a row access policy"));
		if (json_array_append_new(checks, check) < 0)
			return sql_policy_deny(policy, "write to", table, err);
	}
	*ret = TAKE_PTR(checks);
	return 0;
}

int sql_policy_guard_output(const struct sql_query_context *cx, const json_t *policies,
                            const char *table, json_t *output, struct err *err)
{
	_cleanup_json_ json_t *checks = NULL;
	if (sql_policy_row_checks(cx, policies, table, json_object_get(output, "columns"), &checks,
	                          err) < 0)
		return err->code;
	exec_set_row_checks(output, checks);
	return 0;
}
