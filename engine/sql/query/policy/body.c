#include "engine/sql/query/policy/body.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/dialect/mode.h"
#include "engine/sql/session/vars.h"
#include "lib/data/json.h"

struct sql_query_context sql_body_context(const struct sql_query_context *of, const char *db,
                                          int64_t mode)
{
	struct sql_query_context cx = { .server = of->server,
		                        .session = of->session,
		                        .db = db,
		                        .user = of->user,
		                        .dependencies = of->dependencies,
		                        .modes = sql_mode_stored((unsigned)mode),
		                        .now_ms = of->now_ms,
		                        .began_us = of->began_us,
		                        .query_timeout_ms = of->query_timeout_ms,
		                        .pending_timeout_ms = of->pending_timeout_ms };
	autofree char *zone = NULL;
	enum sql_var_type type;
	if (sql_var_get(of->session, "time_zone", SQL_SCOPE_GLOBAL, &zone, &type, NULL) == 0)
		(void)snprintf(cx.zone, sizeof(cx.zone), "%s", zone);
	memcpy(cx.warehouse, of->warehouse, sizeof(cx.warehouse));
	return cx;
}

int sql_body_parse_query(struct sql_query *q, const struct sql_query_context *cx, const char *text,
                         json_t **ret)
{
	struct sql_query own = { .cx = cx, .stored = true, .in_view = true, .err = q->err };
	const int rc = sql_query_parse_text(&own, cx->db, cx->modes, str_of(text), ret);
	q->is_volatile |= own.is_volatile;
	return rc;
}

int sql_body_parse(struct sql_query *q, const struct sql_query_context *cx, const char *body,
                   json_t **ret)
{
	autofree char *text = xasprintf("SELECT (%s\n)", body);
	_cleanup_json_ json_t *select = NULL;
	if (sql_body_parse_query(q, cx, text, &select) < 0)
		return q->err->code;
	json_t *items = json_object_get(select, "select_list");
	if (json_array_size(items) != 1 || !data_is(select, "from_table.type", "EMPTY"))
		return err_set(q->err, SQL_ERR(1064),
		               "The body of a policy must be one expression");
	ast_canonical(items);
	*ret = json_incref(json_array_get(items, 0));
	(void)json_object_del(*ret, "query_name");
	return 0;
}

int sql_body_view(void *query, const struct meta_view *v, json_t **ret_node, char **ret_text,
                  struct err *err)
{
	struct sql_query *q = query;
	const struct sql_query_context cx = sql_body_context(q->cx, v->db, v->mode);
	if (sql_body_parse_query(q, &cx, v->query, ret_node) < 0)
		return err->code;
	*ret_text = xstrdup(v->query);
	return 0;
}

struct bind_catalog sql_body_catalog(struct sql_query *q)
{
	struct bind_catalog catalog = sql_query_catalog(q);
	catalog.view = sql_body_view;
	catalog.protect = NULL;
	catalog.may = NULL;
	catalog.temporary = NULL;
	return catalog;
}
