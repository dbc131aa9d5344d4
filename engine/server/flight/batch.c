/* Runs an update for each row of its parameters. The rows of an INSERT … VALUES are joined, because each statement costs a commit. */
#include "engine/parser/grammar/statement.h"
#include "engine/parser/query/literal_rows.h"
#include "engine/server/flight/flight_priv.h"
#include "engine/sql/dispatch/hints.h"
#include "engine/sql/query/insert_mode.h"
#include "engine/sql/session/audit.h"

/* A value takes at least two bytes, so a joined statement stays below QP_NODES_MAX. */
enum { JOINED_BYTES_MAX = 768 * 1024 };
#define KEYWORD "VALUES"

struct batch {
	struct flight_request *request;
	const char *comment;
	struct str head; /* The text of a plain INSERT before its query, or empty. */
	size_t done;     /* The number of rows that have run. */
};

static struct str head_of(const struct flight_request *r, struct str sql)
{
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	const char *db = sql_session_db(r->session->sql);
	const bool appends =
		sql_statement_parse(sql, *db ? db : NULL, &st, &(struct err)ERR_INIT) == 0 &&
		st->kind == SQL_STATEMENT_INSERT && !st->files && !st->overwrite && !st->label;
	return (struct str){ sql.p, appends ? (size_t)(st->query.p - sql.p) : 0 };
}

/* Returns the text after VALUES. It is empty unless it has only literals, which cannot depend on the rows before them. */
static struct str rows_of(const struct batch *b, struct str sql)
{
	_cleanup_(qp_literal_rows_release) struct qp_literal_rows rows = { 0 };
	const size_t head = b->head.len, skipped = head + strlen(KEYWORD);
	if (!head || sql.len < head || memcmp(sql.p, b->head.p, head) != 0 ||
	    !qp_literal_rows_read((struct str){ sql.p + head, sql.len - head }, true, &rows))
		return STR_LIT("");
	return (struct str){ sql.p + skipped, sql.len - skipped };
}

/* Returns the number of statements at the start of *rest that it has joined, and removes those. */
static size_t join(const struct batch *b, struct str *rest, struct buf *out)
{
	struct flight_field sql;
	size_t n = 0;
	for (struct str next = *rest; flight_next_field(&next, &sql); *rest = next, n++) {
		const struct str rows = rows_of(b, sql.bytes);
		if (!rows.len || (n ? out->len + 1 + rows.len : sql.bytes.len) > out->max)
			break;
		(void)buf_adds(out, n ? "," : "");
		(void)buf_add(out, n ? rows.p : sql.bytes.p, n ? rows.len : sql.bytes.len);
	}
	return n;
}

static int run(const struct batch *b, struct str sql)
{
	sql_audit_restore_comment(b->request->session->sql, b->comment);
	return flight_run(b->request, sql, true, NULL);
}

static int run_singly(struct batch *b, struct str *rest, size_t n)
{
	struct err *err = b->request->err;
	struct flight_field sql;
	for (; n && flight_next_field(rest, &sql); n--, b->done++) {
		if (run(b, sql.bytes) == 0)
			continue;
		return b->done ? err_wrap(err, "Row %zu failed (the earlier ones have run)",
		                          b->done + 1)
		               : err->code;
	}
	return 0;
}

/* A statement that ends with an SQL error has written nothing, so its rows can be retried singly. A batch that was cancelled or rolled back must
 * stop. */
static bool may_be_caused_by_a_row(int rc)
{
	static const int others[] = { 1205, 1213, 1317, 3024 };
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (rc == SQL_ERR(others[i]))
			return false;
	return rc == SQL_ERR(sql_err_no(rc));
}

static int run_next(struct batch *b, struct str *rest)
{
	_cleanup_buf_ struct buf joined = BUF_INIT(JOINED_BYTES_MAX);
	struct err *err = b->request->err;
	struct str after = *rest;
	const size_t n = join(b, &after, &joined);
	if (n < 2)
		return run_singly(b, rest, 1);
	const int rc = run(b, buf_str(&joined));
	if (rc < 0 && !may_be_caused_by_a_row(rc))
		return err_wrap(err, "Rows %zu to %zu failed (the earlier ones have run)",
		                b->done + 1, b->done + n);
	if (rc < 0) {
		*err = (struct err)ERR_INIT;
		return run_singly(b, rest, n);
	}
	b->done += n;
	*rest = after;
	return 0;
}

/* A filter ratio rejects an invalid row that is alone, but drops it from a joined statement. A hint may set that ratio. */
static bool may_filter_rows(const struct flight_request *r, const struct wire_stmt *stmt)
{
	return sql_insert_filter_ratio(r->session->sql) > 0 ||
	       sql_has_hints((struct str){ stmt->sql, stmt->sql_len });
}

int flight_run_batch(struct flight_request *r, const struct flight_prepared *p)
{
	struct str rest = buf_str(&p->bound), peeked = rest;
	struct batch b = { .request = r, .comment = p->stmt->comment };
	struct flight_field first;
	if (flight_next_field(&peeked, &first) && peeked.len && !may_filter_rows(r, p->stmt))
		b.head = head_of(r, first.bytes);
	int rc = 0;
	while (rc == 0 && rest.len)
		rc = run_next(&b, &rest);
	return rc;
}
