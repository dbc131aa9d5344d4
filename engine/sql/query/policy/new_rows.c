#include "engine/sql/query/policy/new_rows.h"

#include "engine/catalog/state/access/protected_name.h"
#include "engine/common/exec/row_checks.h"
#include "engine/common/formats/field.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/query/copies.h"
#include "engine/planner/rewrite/block.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/query/policy/body.h"
#include "engine/sql/query/policy/fold.h"
#include "engine/sql/query/policy/policy.h"

struct row {
	json_t *columns;
	const json_t *fields; /* The FIELDs of an Iceberg table, or NULL. */
	const char *zone;     /* The session's time zone, in which the row's instants are given. */
};

struct arguments {
	const json_t *policy;
	const struct row *row;
	const char *zone; /* The zone in which the policy reads instants. */
};

static const char *zone_of(const struct sql_query_context *cx)
{
	return *cx->zone ? cx->zone : "UTC";
}

/* Like the writer, the check prefers a column's UTC copy unless that is NULL. A shift within one zone still tells the binder
 * that the value is an instant. `column` is stolen. */
static json_t *in_zone(const struct arguments *a, json_t *column)
{
	const json_t *field = field_by_name(a->row->fields, data_text(column, "column_names.0"));
	if (!data_is(field, "stored", "TIMESTAMPTZ"))
		return column;
	const char *copy = data_get_str(field, "copy");
	json_t *shifted = plan_shift_zone(column, a->row->zone, a->zone);
	return copy ? ast_new_coalesce(plan_shift_zone(ast_new_parameter(copy), "UTC", a->zone),
	                               shifted)
	            : shifted;
}

static json_t *renamed(const json_t *node, json_t *name /* stolen */)
{
	json_t *copy = json_deep_copy(node);
	(void)json_array_set_new(json_object_get(copy, "column_names"), 0, name);
	return copy;
}

static json_t *to_column(void *arguments, json_t *node)
{
	const struct arguments *a = arguments;
	const json_t *columns = json_object_get(a->policy, "columns");
	const char *name = data_get_str(node, "column_names.0");
	DATA_EACH(p, name ? data_get(a->policy, "is.parameters") : NULL) {
		json_t *column = json_array_get(columns, p_at);
		if (column && str_caseeqs(str_of(name), data_text(p, "name")))
			return in_zone(a, renamed(node, json_incref(column)));
	}
	/* Any other name is a lambda's variable, which must not hide a column. */
	DATA_EACH(column, name ? columns : NULL)
		if (str_caseeqs(data_str(column), name))
			return renamed(node,
			               json_sprintf(PLAN_RESERVED_PREFIX "item%zu", column_at));
	return NULL;
}

static struct sql_query_context context_of(const struct sql_query_context *of, const json_t *policy)
{
	return sql_body_context(of, data_text(policy, "db"), data_get_int(policy, "is.mode", 0));
}

/* A writer cannot run a subquery, so the check substitutes even the subqueries that a query would keep. */
static int condition_of(const struct sql_query_context *cx, const json_t *policy,
                        const struct row *row, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *holder =
		json_pack("[o]", json_deep_copy(json_object_get(policy, "body")));
	const struct sql_fold f = { &(struct sql_query){ .cx = cx, .err = err }, cx,
		                    data_get(policy, "is.parameters"), .err = err, .hidden = true };
	if (rewrite_holds(holder) & REWRITE_NESTED &&
	    sql_fold_condition(&f, json_array_get(holder, 0)) < 0)
		return err->code;
	if (rewrite_holds(holder) & REWRITE_NESTED)
		return err_set(err, SQL_ERR(1142),
		               "new rows cannot be checked against a subquery that is too large or "
		               "complex to substitute; write them with an unrestricted account");
	ast_replace(holder, to_column, &(struct arguments){ policy, row, zone_of(cx) });
	*ret = json_incref(json_array_get(holder, 0));
	return 0;
}

static int compile(const struct sql_query_context *of, json_t *policy, const struct row *row,
                   char **ret, struct err *err)
{
	const struct sql_query_context cx = context_of(of, policy);
	_cleanup_json_ json_t *condition = NULL;
	return condition_of(&cx, policy, row, &condition, err) < 0
	               ? err->code
	               : sql_expression_text(&cx, row->columns, condition, ret, err);
}

int sql_policy_violation(const struct sql_query_context *of, const json_t *policy,
                         struct sql_query_context *ret_cx, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *condition = NULL;
	*ret_cx = context_of(of, policy);
	if (condition_of(ret_cx, policy, &(struct row){ 0 }, &condition, err) < 0)
		return err->code;
	*ret = sql_condition_not_true(condition);
	return 0;
}

static int compile_all(const struct sql_query_context *cx, const json_t *policies,
                       const char *table, const struct row *row, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *checks = json_array();
	DATA_EACH(policy, policies) {
		autofree char *sql = NULL;
		struct err denial = ERR_INIT;
		if (json_object_get(policy, "column"))
			continue;
		if (compile(cx, policy, row, &sql, err) < 0)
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

int sql_policy_row_checks(const struct sql_query_context *cx, const json_t *policies,
                          const char *table, json_t *columns, json_t **ret, struct err *err)
{
	return compile_all(cx, policies, table, &(struct row){ .columns = columns }, ret, err);
}

int sql_policy_guard_output(const struct sql_query_context *cx, const json_t *policies,
                            const char *table, json_t *output, struct err *err)
{
	_cleanup_json_ json_t *checks = NULL;
	const struct row row = { json_object_get(output, "columns"),
		                 data_get(output, "lake.fields"), zone_of(cx) };
	if (compile_all(cx, policies, table, &row, &checks, err) < 0)
		return err->code;
	DATA_EACH(earlier, exec_row_checks(output))
		json_array_append(checks, earlier);
	exec_set_row_checks(output, checks);
	return 0;
}

int sql_policy_gains(const struct sql_query_context *cx, const json_t *attachments,
                     const json_t *own, json_t **ret, struct err *err)
{
	struct meta *m = cx->server->meta;
	_cleanup_json_ json_t *gained = json_array(), *policies = NULL, *restricting = json_array();
	meta_rdlock(m);
	/* A missing policy either ends with the name, or denies access to the table. */
	DATA_EACH(a, attachments)
		if (!json_object_get(a, "column") && !meta_attachment_find(own, a) &&
		    meta_policy(m, a))
			json_array_append(gained, a);
	const int rc = meta_policies_resolve(m, gained, &policies, err);
	meta_rdunlock(m);
	if (rc < 0)
		return rc;
	DATA_EACH(policy, policies) {
		if (sql_policy_resolve(&(struct sql_query){ .cx = cx, .err = err }, policy) < 0)
			return err->code;
		if (json_object_get(policy, "body"))
			json_array_append(restricting, policy);
	}
	*ret = json_array_size(restricting) ? TAKE_PTR(restricting) : NULL;
	return 0;
}

int sql_policy_heritage(const struct sql_query_context *cx, const char *db, const char *table,
                        const char *name, json_t **ret, struct err *err)
{
	struct meta *m = cx->server->meta;
	_cleanup_json_ json_t *attachments = NULL, *own = NULL;
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, db, table), *holder = meta_table(m, db, name);
	if (t && !t->view) {
		own = json_deep_copy(t->policies);
		attachments =
			holder ? json_deep_copy(holder->policies) : meta_name_heritage(m, t, name);
	}
	meta_rdunlock(m);
	return sql_policy_gains(cx, attachments, own, ret, err);
}
