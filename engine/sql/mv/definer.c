#include "engine/sql/mv/definer.h"

#include "engine/catalog/state/login.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/mv_priv.h"
#include "engine/sql/session/session_priv.h"
#include "lib/data/json.h"

#define DEFINER "roost.mv_definer"

void sql_mv_set_definer(const struct sql_session *s, json_t *properties)
{
	if (strcmp(s->user, "root") == 0)
		return;
	_cleanup_json_ json_t *definer = json_pack("{s:s, s:I, s:O*}", "user", s->user, "made",
	                                           (json_int_t)s->made, "roles", s->roles);
	autofree char *text = data_json_text(definer);
	json_object_set_new(properties, DEFINER, json_string(text));
}

int sql_mv_check_definer(struct sql_server *server, const json_t *properties, struct err *err)
{
	struct str stored = str_of(ast_str(properties, DEFINER));
	if (!stored.len)
		return 0;
	/* The session is no connection, so SHOW PROCESSLIST must not list it. */
	struct sql_server unlisted = *server;
	unlisted.connections = NULL;
	_cleanup_json_ json_t *definer = NULL;
	_cleanup_(sql_session_freep) struct sql_session *s = NULL;
	if (data_json_parse(stored, &definer, err) < 0 ||
	    sql_session_new(&unlisted, 0, data_text(definer, "user"), "refresh", &s, err) < 0)
		return err->code;
	s->made = data_get_int(definer, "made", 0);
	s->roles = json_incref(data_get(definer, "roles"));
	struct sql_query_context cx = sql_mv_context(server, properties);
	cx.session = s;
	cx.user = s->user;
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx, .err = err };
	if (sql_session_check_user(s, err) < 0 ||
	    sql_query_normalise(&q, str_of(ast_str(properties, META_MATERIALIZED))) < 0 ||
	    sql_query_bind(&q) < 0)
		return err_wrap(err,
		                "Cannot refresh the materialized view as its creator " META_USER,
		                META_USER_ARG(s->user));
	return 0;
}
