/* CREATE FUNCTION and DROP FUNCTION. */
#include "engine/catalog/state/function.h"
#include "engine/parser/dialect/mode.h"
#include "engine/sql/query/udf.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "lib/data/json.h"

/* Lengths of strings aside. */
static bool has_types(const json_t *function, const json_t *parameters)
{
	DATA_EACH(p, data_get(function, "is.parameters"))
		if (!data_is(json_array_get(parameters, p_at), "type", data_text(p, "type")))
			return false;
	return function != NULL;
}

static int may_drop(struct sql_session *s, const char *db, struct err *err)
{
	return sql_may(s, db ? META_ON_FUNCTION : META_ON_GLOBAL_FUNCTION, db, NULL, META_MAY(DROP),
	               err);
}

/* Hiding a global function replaces it for the database's views and functions. */
static int may_hide(struct sql_session *s, const char *name, size_t parameters, struct err *err)
{
	struct meta *m = s->server->meta;
	autofree char *key = meta_function_key(meta_function_scope(m, NULL), name, parameters);
	_cleanup_json_ json_t *global = meta_definition(m, META_FUNCTION, str_of(key));
	return global ? may_drop(s, NULL, err) : 0;
}

/* db is NULL for a global function. */
static int change(struct sql_session *s, const struct sql_statement *st, const char *db,
                  struct err *err)
{
	struct meta *m = s->server->meta;
	json_t *parameters = data_get(st->payload, "parameters"),
	       *body = data_get(st->payload, "body");
	json_int_t scope = meta_function_scope(m, db);
	if (scope < 0)
		return err_set(err, SQL_ERR(1049), "Unknown database '%.200s'", db);
	autofree char *key = meta_function_key(scope, st->name, json_array_size(parameters));
	_cleanup_json_ json_t *old = meta_definition(m, META_FUNCTION, str_of(key)), *is = NULL;
	bool same = has_types(old, parameters);
	if (!body && !same)
		return st->if_exists
		               ? 0
		               : err_set(err, SQL_ERR(1305),
		                         "Function '%s' with these parameter types does not exist",
		                         st->name);
	if (body && old && !(same && st->replace))
		return same && st->if_exists ? 0
		                             : err_set(err, SQL_ERR(1304),
		                                       "Function '%s' with this number of "
		                                       "parameters already exists",
		                                       st->name);
	if (body) {
		struct sql_query_context cx = sql_session_context(s);
		cx.db = db ? db : "";
		is = json_pack("{s:s, s:I, s:O, s:O, s:i}", "name", st->name, "db_id", scope,
		               "parameters", parameters, "body", body, "mode",
		               (int)sql_mode_stored(cx.modes));
		if (!is)
			return err_set(err, SQL_ERR(1064), "The function's name is not UTF-8");
		int rc = old ? may_drop(s, db, err)
		             : may_hide(s, st->name, json_array_size(parameters), err);
		if (rc < 0 || sql_udf_check(&cx, is, err) < 0)
			return err->code;
	}
	return sql_session_submit(s, old ? META_REDEFINE : META_DEFINE,
	                          json_pack("{s:s, s:s, s:O*, s:O*}", "kind", META_FUNCTION, "name",
	                                    key, "id", json_object_get(old, "id"), "is", is),
	                          err);
}

int sql_run_function(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                     struct err *err)
{
	const char *db = NULL;
	if (!data_get_bool(st->payload, "global", false) &&
	    sql_session_resolve(s, st->db, &db, err) < 0)
		return err->code;
	int rc = !data_get(st->payload, "body") ? may_drop(s, db, err)
	         : db ? sql_may(s, META_ON_DATABASE, db, NULL, META_MAY(CREATE_FUNCTION), err)
	              : sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(CREATE_GLOBAL_FUNCTION),
	                        err);
	if (rc == 0)
		rc = change(s, st, db, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
