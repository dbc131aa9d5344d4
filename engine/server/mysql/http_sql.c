#include "engine/server/mysql/http_sql.h"

#include <errno.h>

#include "engine/catalog/state/external.h"
#include "engine/parser/grammar/statement.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/session_priv.h"
#include "engine/server/mysql/conn.h"
#include "engine/server/mysql/handshake.h"
#include "engine/parser/dialect/error_position.h"
#include "lib/data/json.h"

enum { PAGE_ROWS = 200, PAGE_BYTES = 4 * 1024 * 1024, RESERVE = 64 * 1024 };

struct json_sink {
	struct sql_sink sink;
	const struct wire_http_sql *q;
	struct sql_session *session;
	struct buf *out;
	enum sql_type *types;
	size_t n;
	uint64_t rows, affected;
	size_t start, page_end; /* of the result's rows in out */
	bool truncated;
	bool explain; /* its lines are one text */
};

static void put_text(struct buf *out, const char *p, size_t len)
{
	(void)buf_addc(out, '"');
	for (size_t i = 0; i < len;) {
		size_t n = wire_utf8_len((struct str){ p + i, len - i });
		unsigned char c = (unsigned char)p[i];
		if (!n)
			(void)buf_adds(out, "\\ufffd");
		else if (c < ' ' || c == '"' || c == '\\')
			(void)buf_addf(out, "\\u%04x", c);
		else
			(void)buf_add(out, p + i, n);
		i += n ? n : 1;
	}
	(void)buf_addc(out, '"');
}

/* As StarRocks names them there. */
static void put_type(struct buf *out, const struct sql_column *c)
{
	static const char *const names[] = {
		[SQL_TYPE_NULL] = "null",
		[SQL_TYPE_BOOL] = "tinyint(1)",
		[SQL_TYPE_TINYINT] = "tinyint(4)",
		[SQL_TYPE_SMALLINT] = "smallint(6)",
		[SQL_TYPE_INT] = "int(11)",
		[SQL_TYPE_BIGINT] = "bigint(20)",
		[SQL_TYPE_LARGEINT] = "largeint(40)",
		[SQL_TYPE_FLOAT] = "float",
		[SQL_TYPE_DOUBLE] = "double",
		[SQL_TYPE_DECIMAL] = "decimal",
		[SQL_TYPE_DATE] = "date",
		[SQL_TYPE_DATETIME] = "datetime",
		[SQL_TYPE_VARCHAR] = "varchar",
		[SQL_TYPE_VARBINARY] = "varbinary",
		[SQL_TYPE_TIME] = "time",
	};
	if (c->type == SQL_TYPE_DECIMAL)
		(void)buf_addf(out, "\"decimal%s(%u, %u)\"", c->precision > 18 ? "128" : "64",
		               c->declared ? c->declared : c->precision, c->scale);
	else
		(void)buf_addf(out, "\"%s\"", names[c->type]);
}

static int check_size(const struct json_sink *s, struct err *err)
{
	return s->out->overflow ? err_set(err, -E2BIG,
	                                  "a result of more than %d MiB: add a LIMIT, or use the "
	                                  "MySQL protocol",
	                                  WIRE_JSON_MAX >> 20)
	                        : 0;
}

static int on_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                      struct err *err)
{
	struct json_sink *s = (struct json_sink *)sink;
	s->n = n;
	free(s->types);
	s->types = xcalloc(n + 1, sizeof(*s->types));
	(void)buf_adds(s->out, s->explain ? "{\"explain\":\"" : "{\"meta\":[");
	for (size_t i = 0; i < n; i++) {
		s->types[i] = columns[i].type;
		if (s->explain)
			continue;
		(void)buf_adds(s->out, i ? ",{\"name\":" : "{\"name\":");
		put_text(s->out, columns[i].name, strlen(columns[i].name));
		(void)buf_adds(s->out, ",\"type\":");
		put_type(s->out, &columns[i]);
		if (columns[i].compact_scale)
			(void)buf_addf(s->out, ",\"compactType\":\"decimal128(38, %u)\"",
			               columns[i].compact_scale);
		(void)buf_addc(s->out, '}');
	}
	(void)buf_adds(s->out, s->explain ? "" : "]}\n");
	s->start = s->page_end = s->out->len;
	s->truncated = false;
	return check_size(s, err);
}

static void put_cell(struct json_sink *s, enum sql_type type, const struct sql_cell *c)
{
	bool number = type >= SQL_TYPE_BOOL && type <= SQL_TYPE_DOUBLE && type != SQL_TYPE_LARGEINT;
	if (!c->p)
		(void)buf_adds(s->out, "null");
	else if (number)
		(void)buf_add(s->out, c->p, c->len);
	else
		put_text(s->out, c->p, c->len);
}

/* The cells of a plan's line, without the quotes around them. */
static void put_line(struct json_sink *s, const struct sql_cell *cells, size_t n)
{
	_cleanup_buf_ struct buf line = BUF_INIT(WIRE_JSON_MAX);
	for (size_t i = 0; i < n; i++) {
		size_t from = line.len;
		put_text(&line, cells[i].p ? cells[i].p : "", cells[i].p ? cells[i].len : 0);
		(void)buf_add(s->out, line.p + from + 1, line.len - from - 2);
		(void)buf_adds(s->out, i + 1 < n ? "\\t" : "\\n");
	}
}

static int on_row(struct sql_sink *sink, const struct sql_cell *cells, size_t n, struct err *err)
{
	struct json_sink *s = (struct json_sink *)sink;
	s->rows++;
	if (s->truncated)
		return 0;
	if (s->explain) {
		put_line(s, cells, n);
		return check_size(s, err);
	}
	(void)buf_adds(s->out, "{\"data\":[");
	for (size_t i = 0; i < n; i++) {
		(void)buf_adds(s->out, i ? "," : "");
		put_cell(s, i < s->n ? s->types[i] : SQL_TYPE_VARCHAR, &cells[i]);
	}
	(void)buf_adds(s->out, "]}\n");
	if ((s->out->overflow || s->out->len + RESERVE > s->out->max) &&
	    data_get_bool(s->q->request, "truncate", false)) {
		s->truncated = true;
		s->out->overflow = false;
		s->out->len = s->page_end;
	} else if (s->rows <= PAGE_ROWS && s->out->len - s->start <= PAGE_BYTES) {
		s->page_end = s->out->len;
	}
	return check_size(s, err);
}

static int on_done(struct sql_sink *sink, struct err *err)
{
	struct json_sink *s = (struct json_sink *)sink;
	(void)buf_adds(s->out, s->explain ? "\"}\n" : "");
	(void)buf_addf(s->out,
	               "{\"statistics\":{\"scanRows\":0,\"scanBytes\":0,\"returnRows\":%llu}}\n",
	               (unsigned long long)s->rows);
	return check_size(s, err);
}

static int on_ok(struct sql_sink *sink, uint64_t affected_rows, const char *info, struct err *err)
{
	struct json_sink *s = (struct json_sink *)sink;
	s->affected = affected_rows;
	(void)info;
	s->explain = false;
	return on_done(sink, err);
}

static bool on_cancelled(struct sql_sink *sink)
{
	struct json_sink *s = (struct json_sink *)sink;
	return sql_session_killed(s->session, false) || (s->q->gone && s->q->gone(s->q->arg));
}

static int set_variables(struct sql_session *s, const json_t *variables, struct err *err)
{
	const char *name;
	json_t *value;
	int rc = 0;
	json_object_foreach((json_t *)(uintptr_t)variables, name, value)
	{
		autofree char *text = json_is_string(value) ? xstrdup(json_string_value(value))
		                                            : json_dumps(value, JSON_ENCODE_ANY);
		if (rc == 0)
			rc = sql_var_set(s, name, SQL_SCOPE_SESSION, text, err);
	}
	return rc;
}

/* The only statement of the text, when it is one that this way is for. */
static int read_statement(const struct wire_http_sql *q, struct sql_session *session,
                          struct str *ret, bool *ret_explain, struct err *err)
{
	const char *text = data_get_str(q->request, "query");
	struct str rest = str_of(text ? text : ""), more;
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	if (!text)
		return err_set(err, SQL_ERR(1064), "\"query\" is missing: a statement as text");
	int rc = sql_session_split(session, &rest, ret, err);
	if (rc > 0 && sql_session_split(session, &rest, &more, err) > 0)
		return err_set(err, SQL_ERR(1064), "one statement a request");
	if (rc > 0)
		sql_audit_comment(session, text, *ret);
	_cleanup_buf_ struct buf translated = BUF_INIT(SQL_TEXT_MAX);
	struct str ours = rc > 0 ? *ret : str_of("");
	if (rc >= 0)
		rc = sql_session_translate(session, &ours, &translated, err);
	if (rc == 0)
		rc = sql_statement_parse(ours, *q->db ? q->db : NULL, &st, err);
	if (rc < 0)
		return rc;
	*ret_explain = st->kind == SQL_STATEMENT_EXPLAIN;
	if (!*ret_explain && st->kind != SQL_STATEMENT_QUERY && st->kind != SQL_STATEMENT_SHOW &&
	    st->kind != SQL_STATEMENT_KILL)
		return err_set(err, SQL_ERR(1064),
		               "only SELECT, SHOW, EXPLAIN and KILL are allowed; for other "
		               "statements, add \"script\": true");
	return 0;
}

/* The state that a client can pass to its next request. */
static void put_session(const struct sql_session *session, struct buf *out)
{
	const char *name = meta_db_name(session->db);
	struct str catalog = meta_catalog_name(session->db);
	autofree char *db = !meta_is_external(session->db) ? xstrdup(name)
	                    : *name ? xasprintf("%.*s.%s", STR_ARG(catalog), name)
	                            : xasprintf("catalog %.*s", STR_ARG(catalog));
	void *value;
	(void)buf_adds(out, "{\"session\":{\"database\":");
	put_text(out, db, strlen(db));
	(void)buf_adds(out, ",\"variables\":{");
	for (size_t at = 0, n = 0; map_next(session->variables, &at, &name, &value); n++) {
		(void)buf_addf(out, "%s\"%s\":", n ? "," : "", name);
		put_text(out, value, strlen(value));
	}
	(void)buf_adds(out, "}}}\n");
}

static void locate_error(const struct wire_http_sql *q, size_t statement, struct err *err)
{
	const struct str script = str_of(data_text(q->request, "query"));
	const uintptr_t offset = (uintptr_t)sql_error_position(err) - (uintptr_t)script.p;
	sql_error_locate(script, err);
	json_object_set_new(
		q->failure, "position",
		json_pack("{s:I, s:o*}", "statement", (json_int_t)statement, "offset",
	                  offset <= script.len ? json_integer((json_int_t)offset) : NULL));
}

static int run_script(struct json_sink *s, struct err *err)
{
	struct str rest = str_of(data_text(s->q->request, "query")), sql;
	const char *id = s->session->query_id;
	size_t done = 0;
	int rc = 0;
	for (const char *from = rest.p;
	     rc >= 0 && (rc = sql_session_split(s->session, &rest, &sql, err)) > 0; from = rest.p) {
		sql_audit_comment(s->session, from, sql);
		autofree char *previous = xstrdup(id);
		s->rows = s->affected = 0;
		rc = on_cancelled(&s->sink)
		             ? err_set(err, SQL_ERR(1317), "Query execution was interrupted")
		             : sql_session_run_said(s->session, sql, &s->sink, err);
		done += rc >= 0;
		autofree char *warnings = json_array_size(s->session->warnings)
		                                  ? data_json_text(s->session->warnings)
		                                  : NULL;
		(void)buf_addf(s->out,
		               "{\"statement\":{\"affectedRows\":%llu,\"queryId\":\"%s\"%s%s}}\n",
		               (unsigned long long)s->affected, strcmp(previous, id) != 0 ? id : "",
		               warnings ? ",\"warnings\":" : "", str_of(warnings).p);
	}
	if (rc < 0)
		locate_error(s->q, done + 1, err);
	if (rc < 0)
		return done ? err_wrap(err, "Statement %zu failed (the earlier ones have run)",
		                       done + 1)
		            : rc;
	if (s->session->txn.open)
		return err_set(err, SQL_ERR(1105),
		               "The transaction was rolled back because the script has no COMMIT; "
		               "run BEGIN and COMMIT together");
	put_session(s->session, s->out);
	return check_size(s, err);
}

static int reject(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	(void)s, (void)sql, (void)sink;
	return err->code;
}

int wire_http_sql(struct wire *w, const struct wire_http_sql *q, struct buf *out,
                  char ret_query_id[33], struct err *err)
{
	_cleanup_(sql_session_freep) struct sql_session *session = NULL;
	struct json_sink s = { .sink = { .columns = on_columns,
		                         .row = on_row,
		                         .done = on_done,
		                         .ok = on_ok,
		                         .cancelled = on_cancelled },
		               .q = q,
		               .out = out };
	struct str sql = { "", 0 };
	uint32_t id = wire_next_id(w);
	int rc = sql_session_new(wire_server(w), id, q->user, q->peer, &session, err);
	if (rc == 0)
		sql_session_set_groups(session, q->groups);
	if (rc == 0 && *q->db)
		rc = sql_session_use(session, q->db, err);
	if (rc == 0)
		rc = set_variables(session, json_object_get(q->request, "sessionVariables"), err);
	bool script = data_get_bool(q->request, "script", false);
	if (rc == 0 && !script)
		rc = read_statement(q, session, &sql, &s.explain, err);
	const char *db = data_text(q->request, "database");
	if (rc == 0 && script && *db && (rc = sql_session_use(session, db, err)) < 0)
		locate_error(q, 1, err);
	if (rc < 0 && session && session->server->audit) {
		sql = str_of(data_text(q->request, "query"));
		(void)sql_audit_run(session, sql, sql, &s.sink, reject, err);
	}
	if (rc < 0)
		return rc;
	s.session = session;
	s.sink.compacts = script;
	(void)buf_addf(out, "{\"connectionId\":%u}\n", id);
	rc = script ? run_script(&s, err) : sql_session_run_said(session, sql, &s.sink, err);
	if (rc < 0 && !script)
		sql_error_locate(str_of(data_text(q->request, "query")), err);
	(void)snprintf(ret_query_id, 33, "%s", session->query_id);
	free(s.types);
	return rc;
}
