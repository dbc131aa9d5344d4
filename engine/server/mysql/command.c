#include "engine/server/mysql/command.h"

#include <errno.h>

#include "engine/parser/dialect/lex.h"
#include "engine/server/mysql/cell.h"
#include "engine/server/mysql/handshake.h"
#include "engine/server/mysql/latin1.h"
#include "engine/server/mysql/result.h"
#include "engine/sql/session/resume.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/driver.h"
#include "engine/parser/dialect/error_position.h"
#include "lib/base/fd_tune.h"

enum { CURSOR_READ_ONLY = 1 };

static int dispatch(struct wire_conn *c, struct str packet)
{
	struct err err = ERR_INIT;
	if (packet.len) {
		struct str payload = { packet.p + 1, packet.len - 1 };
		switch ((uint8_t)packet.p[0]) {
#define X(code, name) \
	case code:    \
		return wire_do_##name(c, payload);
			WIRE_COMMANDS(X)
#undef X
		default:
			break;
		}
	}
	(void)err_set(&err, SQL_ERR(1047), "Unknown command");
	return wire_send_failure(c, &err);
}

int wire_dispatch(struct wire_conn *c, struct str packet)
{
	bool before = sql_session_in_transaction(c->session);
	int rc = dispatch(c, packet);
	/* A transaction ends with its connection, also when the client's machine vanishes. */
	if (sql_session_in_transaction(c->session) != before)
		(before ? fd_keepalive : fd_keepalive_closely)(c->io.fd);
	return rc;
}

int wire_do_quit(struct wire_conn *c, struct str payload)
{
	(void)c;
	(void)payload;
	return -ESHUTDOWN;
}

int wire_do_ping(struct wire_conn *c, struct str payload)
{
	(void)payload;
	return wire_send_ok(c);
}

int wire_do_init_db(struct wire_conn *c, struct str payload)
{
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf converted = BUF_INIT(WIRE_PACKET_MAX);
	if (payload.len && sql_session_uses_latin1(c->session, "character_set_client")) {
		wire_from_latin1(payload, &converted);
		payload = buf_str(&converted);
	}
	autofree char *db = str_dup(payload);
	if (strlen(db) + 1 < payload.len) /* a client may terminate the name */
		(void)err_set(&err, SQL_ERR(1102), "A database name cannot contain a zero byte");
	if (err.code || sql_session_use(c->session, db, &err) < 0)
		return wire_send_failure(c, &err);
	return wire_send_ok(c);
}

/* request: the text that the client sent, which contains sql; empty for a prepared statement. */
static int run_one(struct wire_conn *c, struct str request, struct str sql, bool binary, bool more,
                   bool *ret_failed)
{
	struct err err = ERR_INIT;
	struct wire_result r;
	wire_result_init(&r, &c->io, c->session, c->caps, binary, more);
	int rc = (binary ? sql_session_run : sql_session_run_said)(c->session, sql, &r.sink, &err);
	*ret_failed = rc < 0;
	if (rc < 0)
		sql_error_locate(request, &err);
	if (rc < 0 && sql_session_uses_latin1(c->session, "character_set_results")) {
		_cleanup_buf_ struct buf message = BUF_INIT(sizeof(err.msg));
		wire_to_latin1(str_of(err.msg), &message);
		(void)snprintf(err.msg, sizeof(err.msg), "%s", buf_cstr(&message));
	}
	rc = wire_result_end(&r, rc, &err);
	wire_result_free(&r);
	return rc;
}

static int to_utf8(struct wire_conn *c, struct str *sql, struct buf *scratch, struct err *err)
{
	if (sql->len && sql_session_uses_latin1(c->session, "character_set_client")) {
		wire_statement_from_latin1(*sql, scratch);
		*sql = buf_str(scratch);
	} else if (!wire_reads_as_utf8(*sql, wire_charset_of(c->collation)) &&
	           !sql_session_has_declared_charset(c->session)) {
		return err_set(err, SQL_ERR(1300),
		               "Cannot read the statement in the client's character set; connect "
		               "with utf8mb4, or run SET NAMES latin1");
	}
	return 0;
}

int wire_do_query(struct wire_conn *c, struct str payload)
{
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf converted = BUF_INIT(3 * (size_t)WIRE_PACKET_MAX);
	if (to_utf8(c, &payload, &converted, &err) < 0)
		return wire_send_failure(c, &err);
	sql_driver_note_request(c->session, payload);
	struct str rest = payload, one, next;
	const char *from = payload.p;
	int have = sql_session_split(c->session, &rest, &one, &err);
	if (have == 0)
		have = err_set(&err, SQL_ERR(1065), "Query was empty");
	while (have > 0) {
		/* The result of one statement says whether another follows, so the next is cut first; an error in
		 * what follows is a result as well. */
		struct str after = rest;
		int follows = sql_session_split(c->session, &after, &next, &err);
		if (follows && !(c->caps & WIRE_CAP_MULTI_STATEMENTS)) {
			size_t at = follows > 0 ? (size_t)(next.p - payload.p)
			                        : (size_t)(after.p - payload.p);
			have = sql_syntax_error(payload, at, &err,
			                        "several statements, which the client did not ask "
			                        "to send (MULTI_STATEMENTS)");
			break;
		}
		bool failed = false;
		sql_audit_comment(c->session, from, one);
		from = rest.p;
		int rc = run_one(c, payload, one, false, follows != 0, &failed);
		if (rc < 0 || failed || follows == 0)
			return rc;
		have = sql_session_split(c->session, &rest, &one,
		                         &err); /* perhaps in another dialect */
	}
	return wire_send_failure(c, &err);
}

/* COM_FIELD_LIST asks for definitions only: each row of SHOW COLUMNS becomes one. */
struct field_sink {
	struct sql_sink sink;
	struct wire_conn *conn;
};

static int field_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                         struct err *err)
{
	(void)sink;
	(void)columns;
	(void)n;
	(void)err;
	return 0;
}

static int field_row(struct sql_sink *sink, const struct sql_cell *cells, size_t n, struct err *err)
{
	struct field_sink *f = (struct field_sink *)sink;
	autofree char *name = n && cells[0].p ? xstrndup(cells[0].p, cells[0].len) : xstrdup("");
	struct sql_column column = { .name = name, .type = SQL_TYPE_VARCHAR };
	wire_begin(&f->conn->io);
	wire_put_column(&f->conn->io.out, &column, true);
	return wire_end(&f->conn->io, err);
}

static int field_done(struct sql_sink *sink, struct err *err)
{
	struct field_sink *f = (struct field_sink *)sink;
	struct buf *out = &f->conn->io.out;
	wire_begin(&f->conn->io);
	if (f->conn->caps & WIRE_CAP_DEPRECATE_EOF)
		wire_put_ok(out, 0xfe, 0, 0, wire_status(f->conn->session), NULL);
	else
		wire_put_eof(out, wire_status(f->conn->session));
	return wire_end(&f->conn->io, err);
}

static bool field_cancelled(struct sql_sink *sink)
{
	(void)sink;
	return false;
}

int wire_do_field_list(struct wire_conn *c, struct str payload)
{
	struct err err = ERR_INIT;
	struct wire_cursor cursor = wire_cursor_of(payload);
	struct str table = wire_get_cstr(&cursor);
	_cleanup_buf_ struct buf sql = BUF_INIT(4096);
	(void)buf_adds(&sql, "SHOW COLUMNS FROM `");
	for (size_t i = 0; i < table.len; i++)
		(void)buf_adds(&sql, table.p[i] == '`' ? "``" : (char[]){ table.p[i], '\0' });
	(void)buf_addc(&sql, '`');
	struct field_sink f = { .sink = { .columns = field_columns,
		                          .row = field_row,
		                          .done = field_done,
		                          .cancelled = field_cancelled },
		                .conn = c };
	if (sql_session_run(c->session, (struct str){ buf_cstr(&sql), sql.len }, &f.sink, &err) < 0)
		return wire_send_failure(c, &err);
	return wire_flush(&c->io, NULL);
}

int wire_do_statistics(struct wire_conn *c, struct str payload)
{
	(void)payload;
	wire_begin(&c->io);
	(void)buf_addf(&c->io.out, "Uptime: %zu  Threads: %zu", wire_uptime_s(c->wire),
	               wire_connections(c->wire));
	return wire_end(&c->io, NULL) < 0 ? -EPIPE : wire_flush(&c->io, NULL);
}

int wire_do_process_kill(struct wire_conn *c, struct str payload)
{
	struct wire_cursor cursor = wire_cursor_of(payload);
	char sql[32];
	bool failed = false;
	(void)snprintf(sql, sizeof(sql), "KILL %u", (unsigned)wire_get_int(&cursor, 4));
	return run_one(c, STR_LIT(""), str_of(sql), false, false, &failed);
}

int wire_do_change_user(struct wire_conn *c, struct str payload)
{
	struct err err = ERR_INIT;
	struct wire_hello hello;
	int rc = wire_parse_change_user(payload, c->caps, &hello, &err);
	if (rc < 0)
		return wire_send_failure(c, &err) < 0 ? -EPIPE : rc;
	autofree char *user = str_dup(hello.user);
	autofree char *db = str_dup(hello.db);
	rc = wire_login(c, user, STR_LIT(""), false, deadline_in(WIRE_HANDSHAKE_MS), &err);
	if (rc == 0 && db[0])
		rc = sql_session_use(c->session, db, &err);
	if (rc < 0) {
		(void)wire_send_failure(c, &err);
		return rc; /* whoever may not be that user is nobody now */
	}
	wire_conn_drop_stmts(c);
	return wire_send_ok(c);
}

int wire_do_reset_connection(struct wire_conn *c, struct str payload)
{
	(void)payload;
	wire_conn_drop_stmts(c);
	sql_session_reset(c->session);
	return wire_send_ok(c);
}

int wire_do_set_option(struct wire_conn *c, struct str payload)
{
	struct wire_cursor cursor = wire_cursor_of(payload);
	if (wire_get_int(&cursor, 2) == 0)
		c->caps |= WIRE_CAP_MULTI_STATEMENTS;
	else
		c->caps &= ~(uint32_t)WIRE_CAP_MULTI_STATEMENTS;
	wire_begin(&c->io);
	if (c->caps & WIRE_CAP_DEPRECATE_EOF)
		wire_put_ok(&c->io.out, 0xfe, 0, 0, wire_status(c->session), NULL);
	else
		wire_put_eof(&c->io.out, wire_status(c->session));
	return wire_end(&c->io, NULL) < 0 ? -EPIPE : wire_flush(&c->io, NULL);
}

static struct wire_stmt *find_stmt(struct wire_conn *c, uint32_t id, size_t *ret_at)
{
	for (size_t i = 0; i < c->stmts.n; i++) {
		if (c->stmts.v[i]->id == id) {
			if (ret_at)
				*ret_at = i;
			return c->stmts.v[i];
		}
	}
	return NULL;
}

static int unknown_stmt(struct wire_conn *c, uint32_t id)
{
	struct err err = ERR_INIT;
	(void)err_set(&err, SQL_ERR(1243), "Unknown prepared statement handler (%u)", id);
	return wire_send_failure(c, &err);
}

/* The columns of a statement that is being prepared. */
struct prepared {
	struct sql_sink sink;
	struct buf packets; /* their definitions, each with its length */
	size_t n;
};

static int prepared_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                            struct err *err)
{
	struct prepared *p = (struct prepared *)sink;
	(void)err;
	for (size_t i = 0; i < n; i++) {
		_cleanup_buf_ struct buf one = BUF_INIT(WIRE_PART_MAX);
		wire_put_column(&one, &columns[i], false);
		wire_put_lenstr(&p->packets, buf_cstr(&one), one.len);
	}
	p->n = n;
	return 0;
}

static int send_eof(struct wire_conn *c)
{
	if (c->caps & WIRE_CAP_DEPRECATE_EOF)
		return 0;
	wire_begin(&c->io);
	wire_put_eof(&c->io.out, wire_status(c->session));
	return wire_end(&c->io, NULL);
}

static int send_prepared(struct wire_conn *c, const struct wire_stmt *s)
{
	_cleanup_buf_ struct buf sample = BUF_INIT(WIRE_PACKET_MAX);
	struct prepared p = { .sink = { .columns = prepared_columns },
		              .packets = BUF_INIT(WIRE_PACKET_MAX) };
	wire_stmt_sample(s, &sample);
	sql_session_columns(c->session, (struct str){ buf_cstr(&sample), sample.len }, &p.sink);
	size_t n = p.packets.overflow || p.n > UINT16_MAX ? 0 : p.n;
	wire_begin(&c->io);
	(void)buf_addle(&c->io.out, 0, 1);
	(void)buf_addle(&c->io.out, s->id, 4);
	(void)buf_addle(&c->io.out, n, 2);
	(void)buf_addle(&c->io.out, s->n_params, 2);
	(void)buf_addle(&c->io.out, 0, 1);
	(void)buf_addle(&c->io.out, 0, 2);
	int rc = wire_end(&c->io, NULL);
	_cleanup_buf_ struct buf parameter = BUF_INIT(WIRE_PACKET_MAX);
	wire_put_column(&parameter, &(struct sql_column){ .name = "?", .type = SQL_TYPE_VARCHAR },
	                false);
	for (size_t i = 0; rc == 0 && i < s->n_params; i++) {
		wire_begin(&c->io);
		(void)buf_add(&c->io.out, parameter.p, parameter.len);
		rc = wire_end(&c->io, NULL);
	}
	if (rc == 0 && s->n_params)
		rc = send_eof(c);
	struct wire_cursor packets = wire_cursor_of((struct str){ p.packets.p, p.packets.len });
	for (size_t i = 0; rc == 0 && i < n; i++) {
		struct str one = wire_get_lenstr(&packets);
		wire_begin(&c->io);
		(void)buf_add(&c->io.out, one.p, one.len);
		rc = wire_end(&c->io, NULL);
	}
	if (rc == 0 && n)
		rc = send_eof(c);
	buf_free(&p.packets);
	return rc < 0 ? -EPIPE : wire_flush(&c->io, NULL);
}

int wire_do_stmt_prepare(struct wire_conn *c, struct str payload)
{
	struct err err = ERR_INIT;
	struct wire_stmt *s = NULL;
	_cleanup_buf_ struct buf ours = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_buf_ struct buf converted = BUF_INIT(3 * (size_t)WIRE_PACKET_MAX);
	if (to_utf8(c, &payload, &converted, &err) < 0)
		return wire_send_failure(c, &err);
	struct str rest = payload, one;
	if (sql_session_split(c->session, &rest, &one, &(struct err)ERR_INIT) > 0)
		sql_audit_comment(c->session, payload.p, one);
	autofree char *comment = sql_audit_take_comment(c->session);
	int rc = sql_session_translate(c->session, &payload, &ours, &err);
	if (c->stmts.n >= WIRE_STMTS_MAX || c->stmt_bytes + payload.len > WIRE_STMTS_BYTES_MAX)
		rc = err_set(&err, SQL_ERR(1461),
		             "Can't create more than %d prepared statements of together %d bytes",
		             WIRE_STMTS_MAX, WIRE_STMTS_BYTES_MAX);
	if (rc == 0)
		rc = wire_stmt_new(payload, ++c->last_stmt, &s, &err);
	if (rc < 0)
		return wire_send_failure(c, &err);
	s->comment = TAKE_PTR(comment);
	vec_push(&c->stmts, s);
	c->stmt_bytes += s->sql_len;
	return send_prepared(c, s);
}

static int open_cursor(struct wire_conn *c, struct wire_stmt *s, struct str sql)
{
	struct err err = ERR_INIT;
	_cleanup_(wire_result_free) struct wire_result r;
	wire_result_init(&r, &c->io, c->session, c->caps, true, false);
	_cleanup_(sql_cursor_freep) struct sql_cursor *cursor = sql_cursor_new(&r.sink);
	size_t open = 0;
	for (size_t i = 0; i < c->stmts.n; i++)
		open += c->stmts.v[i]->cursor != NULL;
	int rc = open < WIRE_CURSORS_MAX
	                 ? sql_session_run(c->session, sql, &cursor->sink, &err)
	                 : err_set(&err, SQL_ERR(1461),
	                           "Cannot open more than %d cursors on one connection",
	                           WIRE_CURSORS_MAX);
	if (rc == 0 && cursor->columns) {
		s->cursor = TAKE_PTR(cursor);
		rc = wire_result_open(&r, s->cursor, &err);
	}
	return wire_result_end(&r, rc, &err);
}

int wire_do_stmt_fetch(struct wire_conn *c, struct str payload)
{
	struct err err = ERR_INIT;
	struct wire_cursor fields = wire_cursor_of(payload);
	uint32_t id = (uint32_t)wire_get_int(&fields, 4);
	struct wire_stmt *s = find_stmt(c, id, NULL);
	if (!s)
		return unknown_stmt(c, id);
	_cleanup_(wire_result_free) struct wire_result r;
	wire_result_init(&r, &c->io, c->session, c->caps, true, false);
	sql_session_resume(c->session);
	int rc = s->cursor ? wire_result_fetch(&r, s->cursor, (uint32_t)wire_get_int(&fields, 4),
	                                       &err)
	                   : err_set(&err, SQL_ERR(1421), "The statement (%u) has no open cursor.",
	                             id);
	if (rc < 0 || r.status & WIRE_STATUS_LAST_ROW_SENT)
		sql_cursor_free(TAKE_PTR(s->cursor));
	return wire_result_end(&r, rc, &err);
}

int wire_do_stmt_execute(struct wire_conn *c, struct str payload)
{
	struct err err = ERR_INIT;
	struct wire_cursor cursor = wire_cursor_of(payload);
	uint32_t id = (uint32_t)wire_get_int(&cursor, 4);
	struct wire_stmt *s = find_stmt(c, id, NULL);
	if (!s)
		return unknown_stmt(c, id);
	_cleanup_buf_ struct buf sql = BUF_INIT(WIRE_PACKET_MAX);
	s->latin1 = sql_session_uses_latin1(c->session, "character_set_client");
	int rc = wire_stmt_bind(s, wire_get_bytes(&cursor, wire_left(&cursor)), &sql, &err);
	wire_stmt_reset(s);
	if (rc < 0)
		return wire_send_failure(c, &err);
	sql_audit_restore_comment(c->session, s->comment);
	if (payload.p[4] & CURSOR_READ_ONLY)
		return open_cursor(c, s, buf_str(&sql));
	bool failed = false;
	return run_one(c, STR_LIT(""), (struct str){ buf_cstr(&sql), sql.len }, true, false,
	               &failed);
}

int wire_do_stmt_send_long_data(struct wire_conn *c, struct str payload)
{
	struct wire_cursor cursor = wire_cursor_of(payload);
	struct wire_stmt *s = find_stmt(c, (uint32_t)wire_get_int(&cursor, 4), NULL);
	size_t param = (size_t)wire_get_int(&cursor, 2);
	/* The protocol has no answer to this command. */
	if (s && !cursor.bad)
		wire_stmt_long_data(s, param, wire_get_bytes(&cursor, wire_left(&cursor)));
	return 0;
}

int wire_do_stmt_close(struct wire_conn *c, struct str payload)
{
	struct wire_cursor cursor = wire_cursor_of(payload);
	size_t at = 0;
	struct wire_stmt *s = find_stmt(c, (uint32_t)wire_get_int(&cursor, 4), &at);
	if (s) {
		c->stmt_bytes -= s->sql_len;
		wire_stmt_free(s);
		c->stmts.v[at] = c->stmts.v[--c->stmts.n];
	}
	return 0;
}

int wire_do_stmt_reset(struct wire_conn *c, struct str payload)
{
	struct wire_cursor cursor = wire_cursor_of(payload);
	uint32_t id = (uint32_t)wire_get_int(&cursor, 4);
	struct wire_stmt *s = find_stmt(c, id, NULL);
	if (!s)
		return unknown_stmt(c, id);
	wire_stmt_reset(s);
	return wire_send_ok(c);
}
