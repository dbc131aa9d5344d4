/* Attaches policies to tables, and detaches them. */
#include "engine/catalog/state/access/identity.h"
#include "engine/catalog/state/access/protected_name.h"
#include "engine/catalog/state/hidden.h"
#include "engine/sql/ddl/policies.h"
#include "engine/sql/query/policy/fit.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/binding.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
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
		if (!meta_policy_types_fit(data_text(column, "type"), data_text(p, "type")))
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

/* A script that rebuilds a table attaches its policies as if it had none. So `a` replaces an inherited mask of its column. If it is
 * new, it also replaces the inherited uses of its policy `is` that do not fit the table; otherwise `is` is NULL. A policy of the
 * table's database replaces its namesake that has left with a renamed database. */
static int replace_inherited(struct sql_session *s, const json_t *a, const json_t *is,
                             json_t *table, struct err *err)
{
	json_t *all = json_object_get(table, "policies");
	const char *column = data_get_str(a, "column");
	for (size_t i = json_array_size(all); i-- > 0;) {
		const json_t *old = json_array_get(all, i);
		const bool conflicts =
			column && str_caseeqs(str_of(column), data_text(old, "column"));
		const bool outdated = is && sql_policy_is_same(old, a) &&
		                      sql_policy_fit(old, is, json_object_get(table, "columns"),
		                                     &(struct err)ERR_INIT) < 0;
		const bool succeeded =
			json_object_get(old, "moved") && data_is(a, "db", data_text(table, "db")) &&
			data_is(a, "kind", data_text(old, "kind")) &&
			data_is(a, "name", data_text(old, "name")) &&
			json_equal(json_object_get(a, "columns"), json_object_get(old, "columns"));
		if (!meta_attachment_is_inherited(old) || !(conflicts || outdated || succeeded))
			continue;
		if (sql_policy_may(s, old, META_MAY(APPLY), err) < 0)
			return err->code;
		json_array_remove(all, i);
	}
	return 0;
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
	json_t *same = meta_attachment_find(json_object_get(table, "policies"), a);
	if (same) {
		(void)json_object_del(same, "inherited");
		(void)json_object_del(same, "moved");
		(void)json_object_del(same, "swap");
		(void)json_object_update(same, a);
	} else {
		json_array_append(json_object_get(table, "policies"), a);
	}
	return replace_inherited(s, a, same ? NULL : is, table, err);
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

bool sql_policies_attach_any(const json_t *steps)
{
	DATA_EACH(step, steps)
		if (json_object_get(step, "attach"))
			return true;
	return false;
}

static json_t *definition_of(struct sql_session *s, struct sql_binding *b, const char *db,
                             const char *name, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, db, name);
	if (!t) /* for its error */
		t = sql_show_find(s, db, name, err);
	return t && sql_binding_table(b, t, err) == 0 ? meta_table_definition(t) : NULL;
}

static int change_table(struct sql_session *s, struct sql_binding *b, json_t *table,
                        const json_t *steps, struct err *err)
{
	if (!table || sql_policies_change(s, steps, table, err) < 0)
		return err->code;
	json_t *policies = json_object_get(table, "policies");
	if (!policies)
		return 0;
	return sql_binding_submit(
		b, s->server->meta, META_ALTER_TABLE,
		json_pack("{s:s, s:s, s:I, s:[], s:O}", "db", data_text(table, "db"), "name",
	                  data_text(table, "name"), "ts", (json_int_t)clock_real_ms(), "steps",
	                  "policies", policies),
		true, err);
}

json_t *sql_protected_name(struct sql_session *s, const char *db, const char *name)
{
	autofree char *key = meta_protected_name_key(db, name);
	return meta_definition(s->server->meta, META_PROTECTED_NAME, str_of(key));
}

void sql_policies_settle(struct sql_session *s, const json_t *name, const json_t *steps)
{
	if (!name || !steps)
		return;
	struct err err = ERR_INIT;
	_cleanup_(sql_binding_clear) struct sql_binding binding = { 0 };
	_cleanup_json_ json_t *table = definition_of(s, &binding, data_text(name, "is.database"),
	                                             data_text(name, "is.table"), &err);
	json_t *all = json_object_get(table, "policies");
	/* The steps attach these again, now beside the inherited ones. */
	for (size_t i = json_array_size(all); i-- > 0;)
		if (!meta_attachment_is_inherited(json_array_get(all, i)) &&
		    !meta_attachment_find(data_get(name, "is.policies"), json_array_get(all, i)))
			json_array_remove(all, i);
	if (change_table(s, &binding, table, steps, &err) < 0)
		sql_warn(s, 1105,
		         "Table '%.200s' also keeps the earlier policies of its name: %.300s",
		         data_text(name, "is.table"), err.msg);
}

/* `d` is the definition of a name without a table. */
static int detach_from_name(struct sql_session *s, const json_t *d, const json_t *steps,
                            struct err *err)
{
	_cleanup_json_ json_t *name =
		json_pack("{s:s, s:o}", "db", data_text(d, "is.database"), "policies",
	                  json_deep_copy(data_get(d, "is.policies")));
	if (sql_policies_change(s, steps, name, err) < 0)
		return err->code;
	(void)json_object_del(name, "db");
	return sql_session_submit(s, META_REDEFINE,
	                          json_pack("{s:s, s:s, s:O, s:O*}", "kind", META_PROTECTED_NAME,
	                                    "name", data_text(d, "name"), "if",
	                                    json_object_get(d, "is"), "is",
	                                    data_get(name, "policies.0") ? name : NULL),
	                          err);
}

/* Returns the commands that give a model's policies to the temporary tables that dbt has left, or is building. */
static json_t *lending_commands(struct meta *m, const json_t *model)
{
	autofree char *prefix = xasprintf("%s" META_DBT_INFIX, data_text(model, "name"));
	json_t *commands = json_array();
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t; (t = meta_next_stored(m, &at));) {
		if (t->discarded_ts || !data_is(model, "db", t->db) ||
		    !str_starts(str_of(t->name), prefix))
			continue;
		_cleanup_json_ json_t *lent = json_deep_copy(json_object_get(model, "policies")),
				      *all = t->policies ? json_deep_copy(t->policies)
		                                         : json_array();
		DATA_EACH(a, lent)
			meta_attachment_lend(a, t->name, data_text(model, "name"));
		meta_policies_add(all, lent);
		if (!t->view && json_array_size(all) > json_array_size(t->policies))
			json_array_append_new(commands, json_pack("{s:s, s:s, s:I, s:[], s:O}",
			                                          "db", t->db, "name", t->name,
			                                          "ts", (json_int_t)clock_real_ms(),
			                                          "steps", "policies", all));
	}
	meta_rdunlock(m);
	return commands;
}

static int change_internal(struct sql_session *s, const struct sql_statement *st, const char *db,
                           struct err *err)
{
	_cleanup_json_ json_t *name = sql_protected_name(s, db, st->name);
	if (name && !sql_policies_attach_any(st->steps))
		return detach_from_name(s, name, st->steps, err);
	_cleanup_json_ json_t *table = definition_of(s, s->binding, db, st->name, err);
	if (change_table(s, s->binding, table, st->steps, err) < 0)
		return err->code;
	_cleanup_json_ json_t *commands = lending_commands(s->server->meta, table);
	DATA_EACH(command, commands) {
		const int rc = meta_submit(s->server->meta, META_ALTER_TABLE, json_incref(command),
		                           NULL, err);
		if (rc < 0 && rc != SQL_ERR(1146))
			return err_wrap(err, "Could not attach the policies to '%.200s' too",
			                data_text(command, "name"));
	}
	return 0;
}

int sql_run_table_policies(struct sql_session *s, const struct sql_statement *st,
                           struct sql_sink *sink, struct err *err)
{
	const char *db = NULL;
	int rc = sql_session_resolve(s, st->db, &db, err);
	if (rc == 0)
		rc = meta_is_external(db)
		             ? sql_policies_change_external(s, db, st->name, st->steps, err)
		             : change_internal(s, st, db, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
