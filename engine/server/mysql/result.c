#include "engine/server/mysql/result.h"

#include <errno.h>
#include <pthread.h>

#include "engine/server/mysql/cell.h"
#include "engine/server/mysql/handshake.h"
#include "engine/server/mysql/latin1.h"
#include "engine/sql/session/driver.h"
#include "lib/base/mem.h"

static uint32_t status_of(const struct wire_result *r)
{
	return r->status | wire_status(r->session) | (uint32_t)r->sink.warnings << 16;
}

enum { PEEK_MS = 100, CHANGES_MAX = 1024 * 1024 };

static int end_packet(struct wire_result *r, struct err *err)
{
	int rc = wire_end(r->io, err);
	/* A row that is too large ends the statement; anything else is a connection that failed. */
	if (rc < 0 && rc != -E2BIG)
		r->broken = true;
	return rc;
}

static void set_columns(struct wire_result *r, const struct sql_column *columns, size_t n)
{
	r->types = xcalloc(n ? n : 1, sizeof(*r->types));
	r->n_columns = n;
	r->latin1 = sql_session_uses_latin1(r->session, "character_set_results");
	for (size_t i = 0; i < n; i++)
		r->types[i] = columns[i].type;
}

static int on_columns(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                      struct err *err)
{
	struct wire_result *r = (struct wire_result *)sink;
	set_columns(r, columns, n);
	wire_begin(r->io);
	wire_put_lenenc(&r->io->out, n);
	int rc = end_packet(r, err);
	for (size_t i = 0; rc == 0 && i < n; i++) {
		wire_begin(r->io);
		if (r->latin1)
			wire_put_latin1_column(&r->io->out, &columns[i]);
		else
			wire_put_column(&r->io->out, &columns[i], false);
		rc = end_packet(r, err);
	}
	if (rc < 0 || r->caps & WIRE_CAP_DEPRECATE_EOF)
		return rc;
	wire_begin(r->io);
	wire_put_eof(&r->io->out, status_of(r));
	return end_packet(r, err);
}

static struct sql_cell converted(const struct wire_result *r, size_t column, struct sql_cell cell,
                                 struct buf *scratch)
{
	if (!r->latin1 || !cell.len || !wire_is_text(r->types[column]))
		return cell;
	buf_free(scratch);
	*scratch = (struct buf)BUF_INIT(cell.len);
	wire_to_latin1((struct str){ cell.p, cell.len }, scratch);
	return (struct sql_cell){ scratch->p, scratch->len };
}

static int put_binary_row(struct wire_result *r, const struct sql_cell *cells, struct err *err)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(0);
	struct buf *out = &r->io->out;
	(void)buf_addle(out, 0, 1);
	size_t bitmap = out->len, bytes = (r->n_columns + 7 + 2) / 8;
	for (size_t i = 0; i < bytes; i++)
		(void)buf_addc(out, '\0');
	for (size_t i = 0; i < r->n_columns; i++) {
		if (!cells[i].p) {
			if (!out->overflow)
				out->p[bitmap + (i + 2) / 8] |= (char)(1 << (i + 2) % 8);
			continue;
		}
		int rc =
			wire_put_binary(out, r->types[i], converted(r, i, cells[i], &scratch), err);
		if (rc < 0 && !out->overflow) {
			out->len = r->io->begun; /* nothing of the row is sent */
			return rc;
		}
	}
	return 0;
}

static int on_row(struct sql_sink *sink, const struct sql_cell *cells, size_t n, struct err *err)
{
	struct wire_result *r = (struct wire_result *)sink;
	if (n != r->n_columns)
		return err_set(err, -EIO, "a row of %zu cells in a result of %zu columns", n,
		               r->n_columns);
	wire_begin(r->io);
	if (r->binary) {
		int rc = put_binary_row(r, cells, err);
		if (rc < 0)
			return rc;
		return end_packet(r, err);
	}
	_cleanup_buf_ struct buf scratch = BUF_INIT(0);
	for (size_t i = 0; i < n; i++) {
		const struct sql_cell cell =
			cells[i].p ? converted(r, i, cells[i], &scratch) : cells[i];
		if (cell.p)
			wire_put_lenstr(&r->io->out, cell.p, cell.len);
		else
			(void)buf_addle(&r->io->out, 0xfb, 1);
	}
	return end_packet(r, err);
}

struct wire_sender {
	struct wire_result result; /* a copy */
	struct xchg_reader *rows;
	pthread_t thread;
	int rc;
	struct err err;
};

/* rc: the statement's, which a sender that fails first interrupts. */
static int join_sender(struct wire_result *r, int rc, struct err *err)
{
	autofree struct wire_sender *s = TAKE_PTR(r->sender);
	if (!s)
		return rc;
	(void)pthread_join(s->thread, NULL);
	r->broken |= s->result.broken;
	return s->rc < 0 && (rc == 0 || rc == SQL_ERR(1317)) ? err_set(err, s->rc, "%s", s->err.msg)
	                                                     : rc;
}

static int on_done(struct sql_sink *sink, struct err *err)
{
	struct wire_result *r = (struct wire_result *)sink;
	if (join_sender(r, 0, err) < 0)
		return err->code;
	wire_begin(r->io);
	if (r->caps & WIRE_CAP_DEPRECATE_EOF)
		wire_put_ok(&r->io->out, 0xfe, 0, 0, status_of(r), NULL);
	else
		wire_put_eof(&r->io->out, status_of(r));
	r->finished = true;
	return end_packet(r, err);
}

static void put_change(void *arg, const char *name, const char *value)
{
	enum { VARIABLE = 0, SCHEMA = 1 };
	struct buf *out = arg;
	_cleanup_buf_ struct buf one = BUF_INIT(CHANGES_MAX);
	if (name)
		wire_put_lenstr(&one, name, strlen(name));
	wire_put_lenstr(&one, value, strlen(value));
	(void)buf_addle(out, name ? VARIABLE : SCHEMA, 1);
	wire_put_lenstr(out, buf_cstr(&one), one.len);
}

static int on_ok(struct sql_sink *sink, uint64_t affected_rows, const char *info, struct err *err)
{
	struct wire_result *r = (struct wire_result *)sink;
	_cleanup_buf_ struct buf changes = BUF_INIT(CHANGES_MAX);
	bool changed = r->caps & WIRE_CAP_SESSION_TRACK &&
	               sql_session_changes(r->session, put_change, &changes) && !changes.overflow;
	unsigned status = status_of(r) | (changed ? WIRE_STATUS_SESSION_CHANGED : 0);
	wire_begin(r->io);
	wire_put_ok(&r->io->out, 0, affected_rows, sink->insert_id, status,
	            changed && !info ? "" : info);
	if (changed)
		wire_put_lenstr(&r->io->out, changes.p, changes.len);
	r->finished = true;
	return end_packet(r, err);
}

static bool on_cancelled(struct sql_sink *sink)
{
	struct wire_result *r = (struct wire_result *)sink;
	if (r->broken || sql_session_killed(r->session, false))
		return true;
	int64_t now = clock_mono_ms();
	if (now < r->next_peek_ms)
		return false;
	r->next_peek_ms = now + PEEK_MS;
	const bool ended = wire_peer_gone(r->io);
	/* A kill ends the input too, and the client then still waits for the error. */
	r->broken = ended && !sql_session_killed(r->session, true);
	return ended;
}

static int on_blocks(struct sql_sink *sink, const struct xchg_block *first,
                     struct xchg_reader *rest, struct err *err)
{
	struct xchg_block block = *first;
	struct sql_batch batch = { .types = xchg_reader_columns(rest, &(size_t){ 0 }),
		                   .block = &block };
	int rc = 0;
	while (rc == 0) {
		if (block.rows && on_cancelled(sink))
			return err_set(err, SQL_ERR(1317), "Query execution was interrupted");
		batch.to = block.rows;
		rc = wire_put_rows((struct wire_result *)sink, &batch, err);
		if (rc == 0)
			rc = xchg_reader_next(rest, &block, err);
	}
	return rc < 0 ? rc : 0;
}

static void *sender_main(void *arg)
{
	struct wire_sender *s = arg;
	s->rc = on_blocks(&s->result.sink, &(struct xchg_block){ 0 }, s->rows, &s->err);
	xchg_reader_free(s->rows);
	return NULL;
}

static int on_stream(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                     struct xchg_reader *rows, struct err *err)
{
	struct wire_result *r = (struct wire_result *)sink;
	autofree struct wire_sender *s = xmalloc(sizeof(*s));
	int rc = on_columns(sink, columns, n, err);
	*s = (struct wire_sender){ .result = *r, .rows = rows };
	if (rc == 0 && pthread_create(&s->thread, NULL, sender_main, s) != 0)
		rc = err_set(err, -EAGAIN, "Could not start a thread for the result; retry later");
	if (rc == 0)
		r->sender = TAKE_PTR(s);
	else
		xchg_reader_free(rows);
	return rc;
}

int wire_result_open(struct wire_result *r, const struct sql_cursor *cursor, struct err *err)
{
	r->status = WIRE_STATUS_CURSOR_EXISTS;
	r->sink.warnings = cursor->sink.warnings;
	int rc = on_columns(&r->sink, cursor->columns, cursor->n_columns, err);
	r->finished = rc == 0;
	return rc == 0 && r->caps & WIRE_CAP_DEPRECATE_EOF ? on_done(&r->sink, err) : rc;
}

int wire_result_fetch(struct wire_result *r, struct sql_cursor *cursor, uint32_t rows,
                      struct err *err)
{
	struct sql_batch batch;
	int rc = 0;
	set_columns(r, cursor->columns, cursor->n_columns);
	while (rc == 0 && rows && (rc = sql_cursor_next(cursor, rows, &batch, err)) == 0) {
		if (on_cancelled(&r->sink))
			return err_set(err, SQL_ERR(1317), "Query execution was interrupted");
		rows -= batch.to - batch.from;
		rc = batch.block ? wire_put_rows(r, &batch, err)
		                 : on_row(&r->sink, batch.cells, r->n_columns, err);
	}
	r->status = rc == XCHG_END ? WIRE_STATUS_LAST_ROW_SENT : WIRE_STATUS_CURSOR_EXISTS;
	return rc < 0 ? rc : on_done(&r->sink, err);
}

uint16_t wire_status(struct sql_session *session)
{
	/* MariaDB's drivers send no ROLLBACK without this flag, and would miss its error. */
	const bool pending =
		sql_session_in_transaction(session) || sql_driver_has_committed(session);
	return (sql_session_autocommits(session) ? WIRE_STATUS_AUTOCOMMIT : 0) |
	       (pending ? WIRE_STATUS_IN_TRANSACTION : 0) |
	       (sql_session_speaks_trino(session) ? WIRE_STATUS_NO_BACKSLASH_ESCAPES : 0);
}

void wire_result_init(struct wire_result *r, struct wire_io *io, struct sql_session *session,
                      uint32_t caps, bool binary, bool more)
{
	*r = (struct wire_result){
		.sink = { .columns = on_columns,
		          .row = on_row,
		          .blocks = on_blocks,
		          .stream = on_stream,
		          .done = on_done,
		          .ok = on_ok,
		          .cancelled = on_cancelled },
		.io = io,
		.session = session,
		.caps = caps,
		.status = more ? WIRE_STATUS_MORE_RESULTS : 0,
		.binary = binary,
	};
}

void wire_result_free(struct wire_result *r)
{
	free(r->types);
	r->types = NULL;
}

int wire_result_end(struct wire_result *r, int rc, struct err *err)
{
	rc = join_sender(r, rc, err);
	if (r->broken)
		return -EPIPE;
	struct err own = ERR_INIT;
	if (rc == 0 && !r->finished) {
		rc = err_set(&own, -EIO, "the statement ended without a result");
		err = &own;
	}
	/* After the end of a result nothing may follow it, so a late failure costs the connection. */
	if (rc < 0 && r->finished)
		return -EPIPE;
	if (rc < 0) {
		wire_begin(r->io);
		wire_put_failure(&r->io->out, err);
		if (wire_end(r->io, NULL) < 0)
			return -EPIPE;
	}
	return wire_flush(r->io, NULL) < 0 ? -EPIPE : 0;
}
