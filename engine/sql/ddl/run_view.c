/* Views. */
#include <string.h>

#include "engine/parser/dialect/mode.h"
#include "engine/sql/session/run.h"
#include "engine/sql/query/stars.h"
#include "engine/sql/session/binding.h"
#include "lib/data/json.h"

/* The user's names and comments over what the query gives. */
static int name_columns(const struct sql_statement *st, json_t *columns, struct err *err)
{
	size_t i;
	json_t *column;
	if (st->names.n && st->names.n != json_array_size(columns))
		return err_set(err, SQL_ERR(1353),
		               "View's SELECT and view's field list have different column counts: "
		               "%zu and %zu",
		               json_array_size(columns), st->names.n);
	json_array_foreach(columns, i, column)
	{
		if (!st->names.n)
			continue;
		json_object_set_new(column, "name", json_string(st->names.v[i]));
		if (st->comments.v[i])
			json_object_set_new(column, "comment", json_string(st->comments.v[i]));
	}
	return 0;
}

static int check_there(struct sql_session *s, const char *db, const char *name, struct err *err)
{
	meta_rdlock(s->server->meta);
	bool there = meta_has_db(s->server->meta, db) && meta_table(s->server->meta, db, name);
	meta_rdunlock(s->server->meta);
	return there ? 0
	             : err_set(err, SQL_ERR(1146), "Table '%.200s.%.200s' doesn't exist", db, name);
}

/* create_view's payload of the view that is there; NULL: it is none. */
static json_t *payload_of(struct sql_session *s, const char *db, const struct sql_statement *st,
                          struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = s->server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = sql_show_find(s, db, st->name, err);
	if (t && !t->view)
		(void)err_set(err, SQL_ERR(1347), "'%s.%s' is not VIEW", t->db, t->name);
	if (!t || !t->view || sql_binding_table(s->binding, t, err) < 0)
		return NULL;
	_cleanup_json_ json_t *definition = meta_table_definition(t);
	return json_pack(
		"{s:s, s:s, s:b, s:O, s:s*, s:{s:s, s:s, s:I, s:b, s:b}}", "db", db, "name",
		t->name, "or_replace", 1, "columns", json_object_get(definition, "columns"),
		"comment", t->comment, "view", "query", t->view->query, "db", t->view->db, "mode",
		(json_int_t)t->view->mode, "own_names", t->view->own_names, "invoker", st->invoker);
}

/* Who says it must be allowed to read what the view reads, as if he had written it. */
static int set_security(struct sql_session *s, const char *db, const struct sql_statement *st,
                        struct err *err)
{
	_cleanup_json_ json_t *columns = NULL, *payload = payload_of(s, db, st, err);
	struct sql_query_context cx = sql_session_context(s);
	if (!payload)
		return err->code;
	cx.db = data_text(payload, "view.db");
	cx.modes = sql_mode_stored((unsigned)data_get_int(payload, "view.mode", 0));
	int rc = sql_query_describe(&cx, str_of(data_text(payload, "view.query")), db, st->name,
	                            &columns, NULL, err);
	return rc < 0 ? rc
	              : sql_binding_submit(s->binding, s->server->meta, META_CREATE_VIEW,
	                                   TAKE_PTR(payload), true, err);
}

int sql_run_create_view(struct sql_session *s, const struct sql_statement *st,
                        struct sql_sink *sink, struct err *err)
{
	const char *db = NULL;
	_cleanup_json_ json_t *columns = NULL;
	struct sql_query_context cx = sql_session_context(s);
	int rc = sql_session_resolve(s, st->db, &db, err);
	if (rc == 0)
		rc = sql_refuse_system(db, err);
	if (rc == 0 && st->replace == SQL_REPLACE_MUST)
		rc = check_there(s, db, st->name, err);
	if (rc == 0 && !st->query.p)
		return set_security(s, db, st, err) < 0 ? err->code : sink->ok(sink, 0, NULL, err);
	if (rc == 0)
		rc = sql_query_describe(&cx, st->query, db, st->name, &columns, NULL, err);
	if (rc == 0)
		rc = name_columns(st, columns, err);
	if (rc < 0)
		return rc;
	autofree char *query = sql_stars_expand(&cx, st->query);
	if (sql_binding_verify(s->binding, s->server->meta, err) < 0)
		return err->code;
	rc = sql_session_submit(
		s, META_CREATE_VIEW,
		json_pack("{s:s, s:s, s:b, s:b, s:O, s:s*, s:{s:s, s:s, s:I, s:b, s:b}}", "db", db,
	                  "name", st->name, "if_not_exists", st->if_exists, "or_replace",
	                  st->replace != SQL_REPLACE_NEVER, "columns", columns, "comment",
	                  st->comment, "view", "query", query, "db", s->db, "mode",
	                  (json_int_t)sql_mode_stored(cx.modes), "own_names", st->names.n == 0,
	                  "invoker", st->invoker),
		err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
