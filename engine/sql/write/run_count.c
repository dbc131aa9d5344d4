/* A query of one number, for a schema change: it has the timeout of a write. */
#include "engine/sql/session/run.h"

struct counted {
	struct sql_sink sink, *client;
	int64_t n;
};

static int on_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                      struct err *err)
{
	(void)sink;
	(void)columns;
	(void)n;
	(void)err;
	return 0;
}

static int on_row(struct sql_sink *sink, const struct sql_cell *cells, size_t n, struct err *err)
{
	struct counted *c = (struct counted *)(void *)sink;
	(void)n;
	return str_to_i64((struct str){ cells[0].p, cells[0].len }, &c->n) < 0
	               ? err_set(err, SQL_ERR(1105), "a count is no number")
	               : 0;
}

static int on_done(struct sql_sink *sink, struct err *err)
{
	(void)sink;
	(void)err;
	return 0;
}

static bool on_cancelled(struct sql_sink *sink)
{
	struct counted *c = (struct counted *)(void *)sink;
	return c->client->cancelled && c->client->cancelled(c->client);
}

int sql_run_count(struct sql_session *s, struct str query, struct sql_sink *client, int64_t *ret,
                  struct err *err)
{
	struct counted c = { .sink = { .columns = on_columns,
		                       .row = on_row,
		                       .done = on_done,
		                       .cancelled = on_cancelled },
		             .client = client };
	struct sql_query_context cx = sql_session_write_context(s);
	cx.policies = SQL_POLICIES_BYPASS;
	int rc = sql_query_run(&cx, query, SQL_QUERY_SELECT, &c.sink, err);
	*ret = c.n;
	return rc;
}
