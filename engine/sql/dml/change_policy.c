/* What an UPDATE, DELETE or MERGE may do to a table whose policies restrict the user. */
#include "engine/sql/dml/change.h"
#include "engine/sql/query/policy/new_rows.h"
#include "engine/sql/query/policy/policy.h"
#include "engine/sql/query/query_priv.h"
#include "lib/data/json.h"

void sql_change_expand_arguments(const struct meta_table *t, json_t *policies)
{
	DATA_EACH(policy, policies) {
		json_t *names = json_object_get(policy, "columns"), *inputs = json_copy(names);
		DATA_EACH(name, names) {
			const struct meta_column *c = meta_table_column(t, data_str(name).p);
			if (c)
				(void)json_array_extend(inputs,
				                        json_object_get(c->generated, "of"));
		}
		json_object_set_new(policy, "inputs", inputs);
	}
}

static bool assigns_argument(const json_t *statement, const json_t *policy)
{
	DATA_EACH(clause, json_object_get(statement, "clauses")) {
		if (data_is(clause, "action", "UPDATE") && !data_get(clause, "columns.0"))
			return true;
		DATA_EACH(assigned, data_is(clause, "action", "UPDATE")
		                            ? json_object_get(clause, "columns")
		                            : NULL) {
			DATA_EACH(argument, json_object_get(policy, "inputs"))
				if (str_caseeqs(data_str(assigned), data_str(argument).p))
					return true;
		}
	}
	return false;
}

int sql_change_check_policies(const struct sql_change *c, const json_t *statement,
                              const char *table, const json_t *policies, struct err *err)
{
	const json_t *first = json_array_get(policies, 0);
	if (!c->by_key && !c->marking)
		return sql_policy_deny(first, "rewrite the data files of", table, err);
	if (c->by_key && (c->inserts || c->total))
		return sql_policy_deny(first, "insert or change keys of", table, err);
	/* A new value of a mask's other arguments could reveal the column. */
	DATA_EACH(policy, policies)
		if (json_object_get(policy, "column") && assigns_argument(statement, policy))
			return sql_policy_deny(policy, "assign this column of", table, err);
	return 0;
}

int sql_change_guard_output(const struct sql_change *c, const struct sql_query_context *cx,
                            const json_t *statement, const char *table, const json_t *policies,
                            json_t *output, struct err *err)
{
	_cleanup_json_ json_t *affected = json_array();
	DATA_EACH(policy, policies)
		if (c->inserts || assigns_argument(statement, policy))
			json_array_append(affected, policy);
	return sql_policy_guard_output(cx, affected, table, output, err);
}

int sql_change_check_masks(const struct sql_change *c, const struct sql_query_context *cx,
                           const struct sql_subset *subset, struct str text, struct err *err)
{
	struct sql_query_context checking = *cx;
	checking.policies = SQL_POLICIES_CHECK_TARGET;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &checking,
		                                         .subset = subset,
		                                         .err = err };
	const int rc = sql_query_take_tree(&q, text, c->expressions);
	return rc < 0 ? rc : sql_query_bind(&q);
}
