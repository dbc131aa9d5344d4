/* Results between GetFlightInfo and the end of DoGet. */
#include <errno.h>

#include "engine/server/flight/flight_priv.h"
#include "engine/sql/session/resume.h"
#include "engine/parser/dialect/errors.h"
#include "lib/base/fd.h"

enum { BATCH_BYTES = 1024 * 1024, CHUNK_BYTES = 2 * BATCH_BYTES, WIDEST_VALUE = 32 };

void flight_result_release(struct flight_result *result)
{
	sql_cursor_free(result->cursor);
	arrow_free(result->arrow);
	*result = (struct flight_result){ 0 };
}

void flight_results_expire(struct flight_session *s)
{
	for (size_t i = 0; i < ARRAY_LEN(s->results); i++)
		if (s->results[i].cursor && !s->results[i].reading &&
		    deadline_passed(s->results[i].until))
			flight_result_release(&s->results[i]);
}

struct flight_result *flight_result_find(struct flight_request *r, struct str ticket)
{
	for (size_t i = 0; ticket.len && i < ARRAY_LEN(r->session->results); i++)
		if (str_eqs(ticket, r->session->results[i].ticket))
			return &r->session->results[i];
	return NULL;
}

struct arrow_writer *flight_arrow_of(const struct sql_cursor *c)
{
	static const char *const types[] = {
		[SQL_TYPE_BOOL] = "BOOLEAN",       [SQL_TYPE_TINYINT] = "TINYINT",
		[SQL_TYPE_SMALLINT] = "SMALLINT",  [SQL_TYPE_INT] = "INTEGER",
		[SQL_TYPE_BIGINT] = "BIGINT",      [SQL_TYPE_FLOAT] = "FLOAT",
		[SQL_TYPE_DOUBLE] = "DOUBLE",      [SQL_TYPE_DATE] = "DATE",
		[SQL_TYPE_DATETIME] = "TIMESTAMP", [SQL_TYPE_VARBINARY] = "BLOB",
	};
	struct arrow_writer *a = arrow_new();
	for (size_t i = 0; i < c->n_columns; i++) {
		const struct sql_column *column = &c->columns[i];
		const char *type = column->type < ARRAY_LEN(types) ? types[column->type] : NULL;
		autofree char *decimal =
			column->compact_scale
				? xasprintf("DECIMAL(38,%u)", column->compact_scale)
				: xasprintf("DECIMAL(%u,%u)", column->precision, column->scale);
		if (column->type == SQL_TYPE_TIME)
			arrow_add_duration_column(a, column->name);
		else if (column->type != SQL_TYPE_DECIMAL)
			arrow_add_column(a, column->name, type ? type : "VARCHAR", 0);
		else if (column->precision <= 38 || column->compact_scale)
			arrow_add_column(a, column->name, decimal, 0);
		else
			arrow_add_decimal256_column(a, column->name, column->precision,
			                            column->scale);
	}
	return a;
}

/* Without a free slot, a result that was never fetched is dropped. */
static struct flight_result *take_slot(struct flight_session *s)
{
	const size_t n = ARRAY_LEN(s->results);
	for (size_t i = 0; i < 2 * n; i++) {
		struct flight_result *slot = &s->results[s->next_result++ % n];
		if (i < n ? !slot->cursor : !slot->reading) {
			flight_result_release(slot);
			return slot;
		}
	}
	return NULL;
}

int flight_publish(struct flight_request *r, struct flight_result *result)
{
	enum { SCHEMA = 1, DESCRIPTOR, ENDPOINT, TOTAL_RECORDS, TOTAL_BYTES };
	_cleanup_buf_ struct buf endpoint = BUF_INIT(FLIGHT_RESPONSE_MAX);
	struct flight_result *slot = take_slot(r->session);
	if (!slot)
		return err_set(r->err, -E2BIG, "Cannot read more than %d results at once",
		               WIRE_CURSORS_MAX);
	slot->until = deadline_in(r->call->write_ms);
	slot->cursor = TAKE_PTR(result->cursor);
	slot->arrow = result->arrow ? TAKE_PTR(result->arrow) : flight_arrow_of(slot->cursor);
	fd_random_hex(slot->ticket, FLIGHT_ID / 2);
	memcpy(r->ticket, slot->ticket, sizeof(r->ticket));
	flight_put(&endpoint, 1, str_of(slot->ticket));
	flight_wrap(&endpoint, 1);
	arrow_put_schema(slot->arrow, &r->out);
	flight_wrap(&r->out, SCHEMA);
	flight_put(&r->out, DESCRIPTOR, r->message);
	flight_put(&r->out, ENDPOINT, buf_str(&endpoint));
	flight_put_int(&r->out, TOTAL_RECORDS, slot->cursor->rows);
	flight_put_int(&r->out, TOTAL_BYTES, UINT64_MAX); /* unknown */
	return flight_send(r->call, &r->out, r->err);
}

static struct flight_request *request_of(struct sql_sink *cursor)
{
	return (struct flight_request *)((struct sql_cursor *)cursor)->client;
}

static int on_stream(struct sql_sink *sink, const struct sql_column *columns, size_t n,
                     struct xchg_reader *rows, struct err *err)
{
	struct flight_request *r = request_of(sink);
	_cleanup_(flight_result_release) struct flight_result result = { .cursor = sql_cursor_new(
										 &r->sink) };
	(void)result.cursor->sink.columns(&result.cursor->sink, columns, n, err);
	result.cursor->reader = rows;
	result.cursor->rows = UINT64_MAX; /* unknown */
	if (flight_publish(r, &result) < 0)
		return err_set(err, r->err->code, "%s", r->err->msg);
	flight_call_finish(r->call);
	r->streamed = r->unlocked = r->session->computing = true;
	pthread_mutex_unlock(&r->session->lock);
	return 0;
}

static void on_computed(struct sql_sink *sink, uint64_t rows)
{
	struct flight_request *r = request_of(sink);
	(void)rows;
	pthread_mutex_lock(&r->session->lock);
	r->unlocked = r->session->computing = false;
	pthread_cond_broadcast(&r->session->computed);
}

void flight_allow_streaming(struct sql_cursor *c)
{
	c->sink.stream = on_stream;
	c->sink.computed = on_computed;
}

bool flight_stream_cancelled(struct flight_request *r)
{
	/* Another request can hold the lock for a whole statement, and the caller must not block. */
	if (!r->unlocked || pthread_mutex_trylock(&r->session->lock) != 0)
		return false;
	const struct flight_result *result = flight_result_find(r, str_of(r->ticket));
	const bool cancelled = !result || result->cancelled ||
	                       (result->reading && flight_call_cancelled(result->reading));
	pthread_mutex_unlock(&r->session->lock);
	return cancelled;
}

static int send_data(struct flight_request *r, struct arrow_writer *a, bool schema)
{
	enum { HEADER = 2, BODY = 1000 };
	_cleanup_buf_ struct buf header = BUF_INIT(FLIGHT_RESPONSE_MAX);
	if (arrow_overflowed(a))
		return err_set(r->err, SQL_ERR(1264),
		               "A value of column '%.200s' is out of range for its DECIMAL type; "
		               "CAST it to a smaller scale or to STRING",
		               arrow_overflowed(a));
	const size_t body = schema ? 0 : arrow_put_batch(a, &header);
	if (schema)
		arrow_put_schema(a, &header);
	buf_consume(&header, ARROW_PREFIX);
	flight_put(&r->out, HEADER, buf_str(&header));
	if (!schema) {
		flight_put_length(&r->out, BODY, body);
		arrow_put_body(a, &r->out);
	}
	return flight_send(r->call, &r->out, r->err);
}

/* The most that the rows can add to a batch: a value of fixed width may become a decimal256. */
static size_t row_bytes(const struct sql_batch *b, size_t columns, uint32_t from, uint32_t to)
{
	size_t bytes = (size_t)(to - from) * columns * WIDEST_VALUE;
	for (size_t i = 0; i < columns; i++)
		if (!xchg_width(&b->types[i]) && b->types[i].type != XCHG_NULL)
			bytes += b->block->columns[i].offsets[to] -
			         b->block->columns[i].offsets[from];
	return bytes;
}

/* A block can exceed the 4 MiB that gRPC clients accept by default. *bytes: of the unsent rows. */
static int add_block(struct flight_request *r, struct flight_result *result,
                     const struct sql_batch *b, size_t *bytes)
{
	for (uint32_t from = b->from, to = b->to; from < b->to; from = to, to = b->to) {
		while (to - from > 1 &&
		       row_bytes(b, result->cursor->n_columns, from, to) > CHUNK_BYTES)
			to = from + (to - from) / 2;
		*bytes = arrow_add(result->arrow, b->types, b->block, from, to);
		if (*bytes < BATCH_BYTES)
			continue;
		*bytes = 0;
		if (send_data(r, result->arrow, false) < 0)
			return r->err->code;
	}
	return 0;
}

static int stream(struct flight_request *r, struct flight_result *result)
{
	struct sql_batch b;
	size_t bytes = 0;
	int rc = send_data(r, result->arrow, true);
	while (rc == 0 && (rc = sql_cursor_next(result->cursor, UINT32_MAX, &b, r->err)) == 0) {
		if (result->cancelled || sql_session_killed(r->session->sql, false))
			return err_set(r->err, SQL_ERR(1317), "Query execution was interrupted");
		if (b.block) {
			rc = add_block(r, result, &b, &bytes);
			continue;
		}
		bytes = 0;
		for (size_t i = 0; i < result->cursor->n_columns; i++)
			bytes += arrow_add_text(result->arrow, i,
			                        (struct str){ b.cells[i].p, b.cells[i].len });
		if (bytes >= BATCH_BYTES) {
			rc = send_data(r, result->arrow, false);
			bytes = 0;
		}
	}
	return rc < 0 ? rc : bytes ? send_data(r, result->arrow, false) : 0;
}

int flight_do_get(struct flight_request *r)
{
	struct flight_result *result = flight_result_find(r, flight_get(r->message, 1));
	if (!result || result->reading)
		return err_set(r->err, -ENOENT,
		               "Unknown ticket; a result can be read once, within "
		               "net_write_timeout, by the session that ran the statement");
	result->reading = r->call;
	if (!r->session->computing)
		sql_session_resume(r->session->sql);
	pthread_mutex_unlock(&r->session->lock);
	int rc = stream(r, result);
	if (rc < 0)
		sql_words(r->err);
	pthread_mutex_lock(&r->session->lock);
	flight_result_release(result);
	return rc;
}
