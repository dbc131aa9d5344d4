/* Attaches policies to tables, and detaches them. */
#include "engine/sql/ddl/policies.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/binding.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

static const json_t *find_column(const json_t *table, struct str name)
{
	DATA_EACH(c, json_object_get(table, "columns"))
		if (str_caseeqs(name, data_text(c, "name")))
			return c;
	return NULL;
}

/* Without ON or USING, a parameter takes the column of its name, and a mask's first one the masked column. */
static json_t *default_arguments(const json_t *a, const json_t *parameters)
{
	json_t *names = json_array(), *masked = json_object_get(a, "column");
	DATA_EACH(p, parameters)
		json_array_append(names, masked && !p_at ? masked : json_object_get(p, "name"));
	return names;
}

static int bind_arguments(json_t *a, const json_t *parameters, const json_t *table, struct err *err)
{
	if (!json_object_get(a, "columns"))
		json_object_set_new(a, "columns", default_arguments(a, parameters));
	json_t *names = json_object_get(a, "columns");
	if (json_array_size(names) != json_array_size(parameters))
		return err_set(
			err, SQL_ERR(1064), "The " META_POLICY " takes %zu column(s), not %zu",
			META_POLICY_ARG(a), json_array_size(parameters), json_array_size(names));
	DATA_EACH(p, parameters) {
		const struct str name = data_str(json_array_get(names, p_at));
		const json_t *column = find_column(table, name);
		if (!column)
			return err_set(err, SQL_ERR(1054),
			               "Unknown column '%.200s' for the " META_POLICY, name.p,
			               META_POLICY_ARG(a));
		if (!sql_policy_types_fit(data_text(column, "type"), data_text(p, "type")))
			return err_set(err, SQL_ERR(1064),
			               "Column '%.100s' does not have the type %.100s that "
			               "the " META_POLICY " takes",
			               name.p, data_text(p, "declared"), META_POLICY_ARG(a));
		json_array_set_new(names, p_at, json_string(data_text(column, "name")));
	}
	const char *masked = data_get_str(a, "column");
	if (masked && !str_caseeqs(str_of(masked), data_text(names, "0")))
		return err_set(err, SQL_ERR(1064),
		               "USING must begin with the masked column '%.200s'", masked);
	return masked ? json_object_set(a, "column", json_array_get(names, 0)) : 0;
}

static int attach(struct sql_session *s, json_t *a, json_t *table, struct err *err)
{
	if (sql_policy_may(s, a, META_MAY(APPLY), err) < 0)
		return err->code;
	_cleanup_json_ json_t *is = sql_policy_get(s, a);
	if (!is)
		return err_set(err, SQL_ERR(1064), "The " META_POLICY " does not exist%s",
		               META_POLICY_ARG(a),
		               meta_is_external(data_text(a, "db"))
		                       ? "; write default_catalog.database.policy"
		                       : "");
	if (bind_arguments(a, json_object_get(is, "parameters"), table, err) < 0)
		return err->code;
	if (!json_object_get(table, "policies"))
		json_object_set_new(table, "policies", json_array());
	return json_array_append(json_object_get(table, "policies"), a);
}

static int detach(struct sql_session *s, const json_t *pattern, json_t *table, struct err *err)
{
	json_t *all = json_object_get(table, "policies");
	const size_t before = json_array_size(all);
	for (size_t i = before; i--;) {
		if (!meta_policy_matches(json_array_get(all, i), pattern))
			continue;
		if (sql_policy_may(s, json_array_get(all, i), META_MAY(APPLY), err) < 0)
			return err->code;
		json_array_remove(all, i);
	}
	if (json_array_size(all) < before)
		return 0;
	const char *column = data_get_str(pattern, "column");
	if (column && !find_column(table, str_of(column)))
		return err_set(err, SQL_ERR(1054), "Unknown column '%.200s'", column);
	return json_object_get(pattern, "name")
	               ? err_set(err, SQL_ERR(1064), "The table does not have the " META_POLICY,
	                         META_POLICY_ARG(pattern))
	               : 0;
}

int sql_policies_change(struct sql_session *s, const json_t *steps, json_t *table, struct err *err)
{
	DATA_EACH(step, steps) {
		const bool attaches = json_object_get(step, "attach");
		_cleanup_json_ json_t *a =
			json_deep_copy(json_object_get(step, attaches ? "attach" : "detach"));
		if (json_object_get(a, "name") && !json_object_get(a, "db"))
			json_object_set_new(a, "db",
			                    json_string(*s->db ? s->db : data_text(table, "db")));
		if ((attaches ? attach(s, a, table, err) : detach(s, a, table, err)) < 0)
			return err->code;
	}
	return meta_policies_check(json_object_get(table, "policies"), err);
}

int sql_policies_change_external(struct sql_session *s, const char *db, const char *name,
                                 const json_t *columns, const json_t *steps, struct err *err)
{
	if (strchr(name, '$'))
		return err_set(err, SQL_ERR(1235),
		               "Cannot change the policies of '%.200s', whose name contains $",
		               name);
	autofree char *key = meta_external_policies_key(db, name);
	_cleanup_json_ json_t *old =
		meta_definition(s->server->meta, META_EXTERNAL_POLICIES, str_of(key));
	_cleanup_json_ json_t *table =
		json_pack("{s:s, s:o*, s:o*}", "db", db, "columns", json_deep_copy(columns),
	                  "policies", json_deep_copy(data_get(old, "is.policies")));
	if (sql_policies_change(s, steps, table, err) < 0)
		return err->code;
	json_t *is = data_get(table, "policies.0")
	                     ? json_pack("{s:s, s:s, s:O}", "database",
	                                 old ? data_text(old, "is.database") : db, "table",
	                                 old ? data_text(old, "is.table") : name, "policies",
	                                 json_object_get(table, "policies"))
	                     : NULL;
	if (!is && !old)
		return 0;
	return sql_session_submit(s, old ? META_REDEFINE : META_DEFINE,
	                          json_pack("{s:s, s:s, s:O*, s:o*}", "kind",
	                                    META_EXTERNAL_POLICIES, "name", key, "if",
	                                    json_object_get(old, "is"), "is", is),
	                          err);
}

int sql_policies_forget_external(struct sql_session *s, const char *db, const char *name,
                                 struct err *err)
{
	autofree char *key = meta_external_policies_key(db, name);
	_cleanup_json_ json_t *old =
		meta_definition(s->server->meta, META_EXTERNAL_POLICIES, str_of(key));
	/* In a case-sensitive catalog, another spelling is another table. */
	if (!data_is(old, "is.database", db) || !data_is(old, "is.table", name))
		return 0;
	(void)json_object_del(old, "is");
	return sql_session_submit(s, META_REDEFINE, TAKE_PTR(old), err);
}

static int change_external(struct sql_session *s, const struct sql_statement *st, const char *db,
                           struct err *err)
{
	_cleanup_(sql_external_freep) struct sql_external *x = NULL;
	meta_rdlock(s->server->meta);
	bool needs_table = !meta_policies_on(s->server->meta, db, st->name);
	meta_rdunlock(s->server->meta);
	DATA_EACH(step, st->steps)
		needs_table |= json_object_get(step, "attach") != NULL;
	/* Policies can be detached from a table that another engine has dropped. */
	const int rc = sql_external_open(s->server, db, st->name, &x, err);
	if (rc < 0 && needs_table)
		return rc;
	return sql_policies_change_external(s, db, st->name, rc == 0 ? x->table->fields : NULL,
	                                    st->steps, err);
}

static int change_internal(struct sql_session *s, const struct sql_statement *st, const char *db,
                           struct err *err)
{
	struct meta *m = s->server->meta;
	meta_rdlock(m);
	const struct meta_table *t = sql_show_find(s, db, st->name, err);
	_cleanup_json_ json_t *table =
		t && sql_binding_table(s->binding, t, err) == 0 ? meta_table_definition(t) : NULL;
	meta_rdunlock(m);
	if (!table || sql_policies_change(s, st->steps, table, err) < 0)
		return err->code;
	json_t *policies = json_object_get(table, "policies");
	if (!policies)
		return 0;
	return sql_binding_submit(s->binding, m, META_ALTER_TABLE,
	                          json_pack("{s:s, s:s, s:I, s:[], s:O}", "db", db, "name",
	                                    st->name, "ts", (json_int_t)clock_real_ms(), "steps",
	                                    "policies", policies),
	                          true, err);
}

int sql_run_table_policies(struct sql_session *s, const struct sql_statement *st,
                           struct sql_sink *sink, struct err *err)
{
	const char *db = NULL;
	int rc = sql_session_resolve(s, st->db, &db, err);
	if (rc == 0)
		rc = (meta_is_external(db) ? change_external : change_internal)(s, st, db, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
