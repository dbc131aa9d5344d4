#include "engine/sql/query/views/mv_definer.h"

#include "engine/catalog/state/access/login.h"
#include "engine/parser/ast/ast.h"
#include "engine/common/sqlerr.h"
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
	autofree char *text = data_json_text(definer);
	json_object_set_new(properties, DEFINER, json_string(text));
}

int sql_mv_name_definer(const struct sql_session *definer, int rc, struct err *err)
{
	return definer && (rc == SQL_ERR(1045) || rc == SQL_ERR(5203))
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
	s->roles = json_incref(data_get(definer, "roles"));
	cx->session = *ret = s;
	cx->user = s->user;
	return sql_mv_name_definer(s, sql_session_check_user(s, err), err);
}
