#include "engine/server/mysql/http_sql.h"

#include <errno.h>

#include "engine/catalog/state/access/login.h"
#include "engine/parser/grammar/statement.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/session_priv.h"
#include "engine/server/mysql/conn.h"
#include "engine/server/mysql/handshake.h"
#include "engine/server/mysql/http_state.h"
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
	bool hex_binary;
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

static void put_hex(struct buf *out, const char *p, size_t len)
{
	static const char digits[] = "0123456789ABCDEF";
	(void)buf_adds(out, "\"0x");
	for (size_t i = 0; i < len; i++) {
		(void)buf_addc(out, digits[(unsigned char)p[i] >> 4]);
		(void)buf_addc(out, digits[(unsigned char)p[i] & 15]);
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

/* JSON has no number for NaN and infinity, so they are the strings that JavaScript and Java parse. */
static void put_number(struct buf *out, struct str text)
{
	if (str_ends(text, "nan"))
		(void)buf_adds(out, "\"NaN\"");
	else if (str_ends(text, "inf"))
		(void)buf_addf(out, "\"%sInfinity\"", str_starts(text, "-") ? "-" : "");
	else
		(void)buf_add(out, text.p, text.len);
}

static void put_cell(struct json_sink *s, enum sql_type type, const struct sql_cell *c)
{
	bool number = type >= SQL_TYPE_BOOL && type <= SQL_TYPE_DOUBLE && type != SQL_TYPE_LARGEINT;
	if (!c->p)
		(void)buf_adds(s->out, "null");
	else if (number)
		put_number(s->out, (struct str){ c->p, c->len });
	else if (type == SQL_TYPE_VARBINARY && s->hex_binary)
		put_hex(s->out, c->p, c->len);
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

/* The uncommitted writes of a script, as of its last statement that succeeded. */
struct pending {
	size_t since; /* The number of the first statement that made one; 0 if there are none. */
	struct {
		size_t n, first, last;
	} immediate; /* The transaction's statements that no rollback undoes, such as GRANT. */
	int64_t autocommitted; /* The session's count of writes that committed at once. */
	VEC(int64_t) txns;
};

static void pending_release(struct pending *p)
{
	vec_free(&p->txns);
}

static void note_pending(struct pending *p, const struct json_sink *s, size_t statement)
{
	const struct sql_txn *t = &s->session->txn;
	const bool defines = s->session->defines && !s->n; /* SHOW and EXPLAIN have columns. */
	const bool autocommitted = s->session->autocommitted > p->autocommitted;
	p->autocommitted = s->session->autocommitted;
	if (!t->open && !p->autocommitted) {
		p->immediate.n = 0;
	} else if (defines || autocommitted) {
		p->immediate.first = p->immediate.n++ ? p->immediate.first : statement;
		p->immediate.last = statement;
	}
	if (!t->parts.n || !p->since)
		p->since = t->parts.n ? statement : 0;
	p->txns.n = 0;
	for (size_t i = 0; i < t->parts.n; i++)
		vec_push(&p->txns, t->parts.v[i].txn);
}

/* DDL commits the writes before it, and can then fail. */
static bool was_committed(const struct pending *p, struct meta *m)
{
	for (size_t i = 0; i < p->txns.n; i++)
		if (meta_txn_committed(m, p->txns.v[i], &(int64_t){ 0 }))
			return true;
	return false;
}

/* Returns the end of the report of a rollback: what it undid, and what it could not; malloc'd. */
static char *rollback_note(const struct pending *p)
{
	autofree char *undone =
		p->since ? xasprintf(", so the writes from statement %zu on were not stored",
	                             p->since)
			 : xstrdup("");
	if (!p->immediate.n)
		return TAKE_PTR(undone);
	if (p->immediate.n == 1)
		return xasprintf("%s. Statement %zu is not transactional, and stays in effect",
		                 undone, p->immediate.first);
	return xasprintf("%s. %zu statements between %zu and %zu are not transactional, and stay "
	                 "in effect",
	                 undone, p->immediate.n, p->immediate.first, p->immediate.last);
}

/* Adds to a statement's error what became of the statements before it. */
static int explain_failure(const struct sql_session *s, const struct pending *p, size_t statement,
                           struct err *err)
{
	if (statement == 1)
		return err->code;
	if (!p->since || was_committed(p, s->server->meta))
		return err_wrap(err, "Statement %zu failed (the earlier ones have run)", statement);
	/* Only an SQL error proves that a commit did not happen. */
	if (!s->txn.open && err->code > SQL_ERR(0))
		return err_wrap(err,
		                "Statement %zu failed, and it is unknown whether the writes from "
		                "statement %zu on were stored",
		                statement, p->since);
	autofree char *note = rollback_note(p);
	return err_wrap(err, "Statement %zu failed and its transaction was rolled back%s",
	                statement, note);
}

static int reject_open_transaction(const struct pending *p, struct err *err)
{
	autofree char *note = rollback_note(p);
	return err_set(err, SQL_ERR(1105),
	               "The last transaction has no COMMIT and was rolled back%s. Run BEGIN and "
	               "COMMIT together",
	               note);
}

static int run_statements(struct json_sink *s, struct err *err)
{
	struct str rest = str_of(data_text(s->q->request, "query")), sql;
	_cleanup_(pending_release) struct pending pending = { 0 };
	const char *id = s->session->query_id;
	size_t done = 0;
	int rc = 0;
	for (const char *from = rest.p; (rc = sql_session_split(s->session, &rest, &sql, err)) > 0;
	     from = rest.p) {
		sql_audit_comment(s->session, from, sql);
		autofree char *previous = xstrdup(id);
		s->rows = s->affected = s->n = 0;
		rc = on_cancelled(&s->sink)
		             ? err_set(err, SQL_ERR(1317), "Query execution was interrupted")
		             : sql_session_run_said(s->session, sql, &s->sink, err);
		if (rc < 0)
			break;
		note_pending(&pending, s, ++done);
		autofree char *warnings = json_array_size(s->session->warnings)
		                                  ? data_json_text(s->session->warnings)
		                                  : NULL;
		(void)buf_addf(s->out,
		               "{\"statement\":{\"affectedRows\":%llu,\"queryId\":\"%s\"%s%s}}\n",
		               (unsigned long long)s->affected, strcmp(previous, id) != 0 ? id : "",
		               warnings ? ",\"warnings\":" : "", str_of(warnings).p);
	}
	if (rc < 0) {
		locate_error(s->q, done + 1, err);
		return explain_failure(s->session, &pending, done + 1, err);
	}
	return s->session->txn.open ? reject_open_transaction(&pending, err) : 0;
}

static int run_script(struct json_sink *s, struct err *err)
{
	struct meta *m = s->session->server->meta;
	const uint64_t stamp = meta_login_stamp(m, s->q->user);
	const int rc = run_statements(s, err);
	_cleanup_json_ json_t *state = wire_http_state(s->session);
	const uint64_t new_stamp = meta_login_stamp(m, s->q->user);
	if (new_stamp && new_stamp != stamp)
		json_object_set_new(state, "credentialsChanged", json_true());
	if (rc < 0) {
		json_object_set(s->q->failure, "session", state);
		return rc;
	}
	autofree char *text = data_json_text(state);
	(void)buf_addf(s->out, "{\"session\":%s}\n", text);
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
		               .out = out,
		               .hex_binary = data_get_bool(q->request, "hexBinary", false) };
	struct str sql = { "", 0 };
	uint32_t id = wire_next_id(w);
	int rc = sql_session_new(wire_server(w), id, q->user, q->peer, &session, err);
	if (rc == 0)
		sql_session_set_groups(session, q->groups);
	if (rc == 0 && *q->db)
		rc = sql_session_use(session, q->db, err);
	if (rc == 0)
		rc = wire_http_restore(session, q->request, err);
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
