#include "engine/sql/admin/restored_policies.h"

#include "engine/catalog/state/function.h"
#include "engine/sql/admin/restored_views.h"
#include "engine/sql/ddl/policies.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "lib/data/json.h"

int sql_backup_add_policies(struct meta *m, const json_t *tables, struct err *err)
{
	DATA_EACH(t, tables) {
		json_t *resolved = NULL;
		if (meta_policies_resolve(m, data_get(t, "def.policies"), &resolved, err) < 0)
			return err_wrap(err, "Cannot back up table '%s'", data_text(t, "def.name"));
		(void)json_object_set_new(t, "policies", resolved);
	}
	return 0;
}

static json_t *find_exported(const json_t *catalog, const json_t *a)
{
	int64_t db = 0;
	DATA_EACH(entry, catalog)
		if (data_is(entry, "k", "db") && data_is(entry, "name", data_text(a, "db")))
			db = data_get_int(entry, "id", 0);
	autofree char *key = meta_policy_key(db, data_text(a, "name"));
	DATA_EACH(entry, catalog)
		if (data_is(entry, "kind", data_text(a, "kind")) && data_is(entry, "name", key))
			return json_object_get(entry, "is");
	return NULL;
}

void sql_snapshot_add_policies(const json_t *catalog, const json_t *tables)
{
	DATA_EACH(t, tables) {
		json_t *resolved = json_deep_copy(data_get(t, "def.policies"));
		DATA_EACH(a, resolved)
			(void)json_object_set(a, "is", find_exported(catalog, a));
		(void)json_object_set_new(t, "policies", resolved);
	}
}

static int refuse(const json_t *a, const char *why, struct err *err)
{
	return err_set(err, SQL_ERR(1064), "Cannot restore a table with the " META_POLICY ": %s",
	               META_POLICY_ARG(a), why);
}

static int restore(struct sql_session *s, json_t *a, const json_t *saved, const char *from,
                   const char *to, json_t *missing, struct err *err)
{
	_cleanup_json_ json_t *live = sql_policy_get(s, a);
	if (!live && data_is(a, "db", from)) {
		if (sql_policy_may(s, a, META_MAY(APPLY), err) < 0)
			return err->code;
		json_object_set_new(a, "db", json_string(to));
		live = sql_policy_get(s, a);
	}
	if (live)
		return !saved || meta_policy_same_types(live, saved)
		               ? 0
		               : refuse(a, "its parameter types have changed", err);
	if (!saved)
		return refuse(a, "it does not exist; create it first", err);
	if (!data_is(a, "db", to) && meta_function_scope(s->server->meta, data_text(a, "db")) < 0)
		return refuse(a, "its database does not exist; restore that first", err);
	if (sql_policy_may_create(s, a, err) < 0)
		return err->code;
	json_t *is = json_deep_copy(saved);
	if (data_is(a, "db", to))
		sql_restored_body(is, from, to);
	return json_array_append_new(
		missing, json_pack("{s:s, s:s, s:s, s:o}", "kind", data_text(a, "kind"), "db",
	                           data_text(a, "db"), "name", data_text(a, "name"), "is", is));
}

int sql_restored_policies(struct sql_session *s, const json_t *tables, const char *from,
                          const char *to, json_t *missing, struct err *err)
{
	DATA_EACH(t, tables) {
		DATA_EACH(a, data_get(t, "def.policies")) {
			const json_t *saved = json_array_get(json_object_get(t, "policies"), a_at);
			if (restore(s, a, json_object_get(saved, "is"), from, to, missing, err) < 0)
				return err->code;
		}
	}
	return 0;
}
