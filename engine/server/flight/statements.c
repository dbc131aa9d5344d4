/* Running, describing and preparing statements. */
#include <errno.h>

#include "engine/parser/grammar/statement.h"
#include "engine/server/flight/flight_priv.h"
#include "engine/sql/session/audit.h"
#include "engine/parser/dialect/error_position.h"
#include "lib/base/fd.h"

static int only_statement(struct flight_request *r, struct str *sql)
{
	struct str rest = *sql, more;
	const char *from = rest.p;
	int rc = sql_session_split(r->session->sql, &rest, sql, r->err);
	if (rc == 0)
		return err_set(r->err, SQL_ERR(1065), "Query was empty");
	if (rc > 0 && (rc = sql_session_split(r->session->sql, &rest, &more, r->err)) > 0)
		return err_set(r->err, SQL_ERR(1064), "Cannot run several statements in one call");
	if (rc == 0)
		sql_audit_comment(r->session->sql, from, *sql);
	return rc;
}

int flight_run(struct flight_request *r, struct str sql, bool prepared, struct sql_cursor **ret)
{
	_cleanup_(sql_cursor_freep) struct sql_cursor *c = sql_cursor_new(&r->sink);
	if (flight_call_cancelled(r->call))
		return err_set(r->err, -ECANCELED, "The call was cancelled");
	/* A prepared statement can be closed while it is streamed. */
	autofree char *text = xcalloc(sql.len + 1, 1);
	sql.p = sql.len ? memcpy(text, sql.p, sql.len) : text;
	c->sink.compacts = true;
	if (r->may_stream)
		flight_allow_streaming(c);
	const struct str request = sql;
	int rc = prepared ? 0 : only_statement(r, &sql);
	if (rc == 0)
		rc = (prepared ? sql_session_run : sql_session_run_said)(r->session->sql, sql,
		                                                         &c->sink, r->err);
	if (rc < 0 && !prepared)
		sql_error_locate(request, r->err);
	if (rc < 0 || !ret)
		return rc;
	if (!c->columns) { /* as in StarRocks */
		(void)c->sink.columns(
			&c->sink,
			&(struct sql_column){ .name = "StatusResult", .type = SQL_TYPE_VARCHAR }, 1,
			r->err);
		(void)c->sink.row(&c->sink, &(struct sql_cell){ "0", 1 }, 1, r->err);
	}
	*ret = TAKE_PTR(c);
	return 0;
}

bool flight_describe(struct flight_request *r, struct str sql, struct buf *out)
{
	_cleanup_(sql_cursor_freep) struct sql_cursor *c = sql_cursor_new(&r->sink);
	c->sink.compacts = true;
	sql_session_columns(r->session->sql, sql, &c->sink);
	_cleanup_(arrow_freep) struct arrow_writer *a = flight_arrow_of(c);
	arrow_put_schema(a, out);
	return c->columns;
}

static bool returns_rows(struct flight_request *r, struct str sql)
{
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	const char *db = sql_session_db(r->session->sql);
	return sql_statement_parse(sql, *db ? db : NULL, &st, &(struct err)ERR_INIT) == 0 &&
	       (st->kind == SQL_STATEMENT_QUERY || st->kind == SQL_STATEMENT_SHOW ||
	        st->kind == SQL_STATEMENT_EXPLAIN || st->kind == SQL_STATEMENT_EXECUTE);
}

static void set_string_schema(struct buf *out, size_t columns)
{
	_cleanup_(arrow_freep) struct arrow_writer *a = arrow_new();
	for (size_t i = 0; i < columns; i++) {
		autofree char *name = xasprintf("%zu", i);
		arrow_add_column(a, name, "VARCHAR", 0);
	}
	buf_reset(out);
	arrow_put_schema(a, out);
}

size_t flight_prepared_space(const struct flight_session *s)
{
	size_t room = WIRE_STMTS_BYTES_MAX;
	for (size_t i = 0; i < s->prepared.n; i++)
		room -= s->prepared.v[i].stmt->sql_len + s->prepared.v[i].bound.len;
	return room;
}

int flight_prepare(struct flight_request *r, struct str sql)
{
	enum { HANDLE = 1, DATASET_SCHEMA, PARAMETER_SCHEMA };
	_cleanup_buf_ struct buf translated = BUF_INIT(WIRE_PACKET_MAX),
				 sample = BUF_INIT(WIRE_PACKET_MAX),
				 schema = BUF_INIT(FLIGHT_RESPONSE_MAX);
	struct flight_session *s = r->session;
	struct flight_prepared p = { 0 };
	if (only_statement(r, &sql) < 0 ||
	    sql_session_translate(s->sql, &sql, &translated, r->err) < 0)
		return r->err->code;
	if (s->prepared.n == WIRE_STMTS_MAX || sql.len > flight_prepared_space(s))
		return err_set(r->err, -E2BIG, "Cannot prepare more than %d statements or %d bytes",
		               WIRE_STMTS_MAX, WIRE_STMTS_BYTES_MAX);
	if (wire_stmt_new(sql, 0, &p.stmt, r->err) < 0)
		return r->err->code;
	p.stmt->comment = sql_audit_take_comment(s->sql);
	fd_random_hex(p.handle, FLIGHT_ID / 2);
	vec_push(&s->prepared, p);
	flight_put(&r->out, HANDLE, str_of(p.handle));
	wire_stmt_sample(p.stmt, &sample);
	/* JDBC takes a statement without columns for an update. */
	if (!flight_describe(r, buf_str(&sample), &schema) && returns_rows(r, buf_str(&sample)))
		set_string_schema(&schema, 1);
	flight_put(&r->out, DATASET_SCHEMA, buf_str(&schema));
	set_string_schema(&schema, p.stmt->n_params);
	flight_put(&r->out, PARAMETER_SCHEMA, buf_str(&schema));
	flight_wrap(&r->out, 2);
	flight_put(&r->out, 1, STR_LIT(FLIGHT_TYPE_URL "ActionCreatePreparedStatementResult"));
	return 0;
}

struct flight_prepared *flight_prepared_find(struct flight_request *r, struct str handle)
{
	for (size_t i = 0; i < r->session->prepared.n; i++)
		if (str_eqs(handle, r->session->prepared.v[i].handle))
			return &r->session->prepared.v[i];
	(void)err_set(r->err, -ENOENT, "Unknown prepared statement");
	return NULL;
}

void flight_prepared_close(struct flight_session *s, struct flight_prepared *p)
{
	wire_stmt_free(p->stmt);
	buf_free(&p->bound);
	*p = s->prepared.v[--s->prepared.n];
}
