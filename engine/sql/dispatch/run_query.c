/* The handlers of a query and of EXPLAIN. query/query.c has their steps. */
#include "engine/sql/dml/change.h"
#include "engine/sql/session/query.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/vars.h"

int sql_run_query(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                  struct err *err)
{
	int rc = sql_local_select(s, st->query, sink, err);
	if (rc != SQL_NOT_MINE)
		return rc;
	struct sql_query_context cx = sql_session_context(s);
	cx.rewrites = sql_session_rewrites(s);
	cx.limited = sql_session_limits_rows(s);
	return sql_query_run(&cx, st->query, SQL_QUERY_SELECT, sink, err);
}

int sql_run_explain(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	if (st->change.len)
		return sql_change_explain(s, st->change, sink, err);
	struct sql_query_context cx = sql_session_context(s);
	cx.rewrites = sql_session_rewrites(s);
	return sql_query_run(&cx, st->query, st->analyze ? SQL_QUERY_ANALYZE : SQL_QUERY_EXPLAIN,
	                     sink, err);
}
