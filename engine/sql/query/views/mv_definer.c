#include "engine/sql/query/views/mv_definer.h"

#include "engine/catalog/state/access/login.h"
#include "engine/parser/ast/ast.h"
#include "engine/common/sqlerr.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/background.h"
#include "engine/sql/session/session_priv.h"
#include "lib/data/json.h"

#define DEFINER "roost.mv_definer"

void sql_mv_set_definer(const struct sql_session *s, json_t *properties)
{
	if (strcmp(s->user, "root") == 0)
		return;
	_cleanup_json_ json_t *definer =
		json_pack("{s:s, s:I, s:o*}", "user", s->user, "made", (json_int_t)s->made, "roles",
	                  sql_stored_roles(s));
	if (s->impersonated_by_role)
		json_object_set_new(definer, "impersonated_by_role", json_true());
	autofree char *text = data_json_text(definer);
	json_object_set_new(properties, DEFINER, json_string(text));
}

int sql_mv_name_definer(const struct sql_session *definer, int rc, struct err *err)
{
	return definer && (rc == SQL_ERR(1045) || rc == SQL_ERR(1142) || rc == SQL_ERR(5203))
	               ? err_wrap(err,
	                          "Cannot refresh the materialized view as its creator " META_USER,
	                          META_USER_ARG(definer->user))
	               : rc;
}

int sql_mv_as_definer(struct sql_query_context *cx, const json_t *properties,
                      struct sql_session **ret, struct err *err)
{
	struct str stored = str_of(ast_str(properties, DEFINER));
	_cleanup_json_ json_t *definer = NULL;
	if (!stored.len)
		return 0;
	if (data_json_parse(stored, &definer, err) < 0)
		return err->code;
	struct sql_session *s =
		sql_background_session(cx->server, data_text(definer, "user"), "refresh");
	s->made = data_get_int(definer, "made", 0);
	s->impersonated_by_role = data_get_bool(definer, "impersonated_by_role", false);
	s->roles = json_incref(data_get(definer, "roles"));
	cx->session = *ret = s;
	cx->user = s->user;
	cx->policies = SQL_POLICIES_REFUSE;
	return sql_mv_name_definer(s, sql_session_check_user(s, err), err);
}

static bool is_definer(const struct sql_session *s, const json_t *properties)
{
	_cleanup_json_ json_t *definer = json_loads(ast_str(properties, DEFINER), 0, NULL);
	return data_is(definer, "user", s->user) && data_get_int(definer, "made", 0) == s->made;
}

const char *sql_mv_error_notice(struct sql_session *s, const json_t *properties)
{
	if (sql_is_operator(s) || is_definer(s, properties))
		return NULL;
	const struct meta_who me = sql_who(s);
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	for (struct str rest = str_of(ast_str(properties, SQL_MV_READS)), name, first;
	     str_split(&rest, '\n', &name);) {
		if (!name.len || !str_split(&name, '.', &first))
			continue;
		autofree char *db = str_dup(first), *table = str_dup(name);
		const struct meta_table *t = meta_table(m, db, table);
		if (t ? !sql_reads_table(s, t)
		      : sql_may(s, META_ON_ANY, db, table, META_MAY(SELECT), NULL) < 0 ||
		                    !meta_controls_policies(m, &me, db, table))
			return SQL_DETAILS_HIDDEN " on the base tables";
	}
	return NULL;
}

const char *sql_mv_shown_error(struct sql_session *s, const json_t *properties, const char *error)
{
	const char *notice = error && *error ? sql_mv_error_notice(s, properties) : NULL;
	return notice ? notice : error;
}

int sql_mv_check_definer(struct sql_server *server, int64_t view, bool *ret_invoker,
                         struct err *err)
{
	enum { DEPTH_MAX = 2 }; /* each level binds all views below it again */
	static _Thread_local int depth;
	meta_rdlock(server->meta);
	const struct meta_table *t = meta_table_by_id(server->meta, view);
	const bool needed = t && sql_is_synchronous(t) && json_object_get(t->properties, DEFINER);
	meta_rdunlock(server->meta);
	if (!needed)
		return 0;
	*ret_invoker = depth == DEPTH_MAX;
	if (*ret_invoker)
		return 0;
	_cleanup_(rewrite_view_clear) struct rewrite_view opened = { 0 };
	struct err why = ERR_INIT;
	depth++;
	const int rc = sql_mv_open(server, view, 0, false, &opened, &why);
	depth--;
	*ret_invoker = rc == SQL_ERR(1045) || rc == SQL_ERR(3118) || rc == SQL_ERR(5203);
	if (rc == 0 || *ret_invoker)
		return 0;
	*err = why;
	return rc;
}
