/* PREPARE keeps a query's text; EXECUTE runs it with the values of variables in the place of its marks. */
#include <string.h>

#include "engine/parser/grammar/standard.h"
#include "engine/parser/dialect/error_position.h"
#include "engine/parser/dialect/lex.h"
#include "engine/sql/query/diagnose.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/dispatch/hints.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/secrets.h"

enum { PREPARED_MAX = 256, PREPARED_BYTES = 256 * 1024 };

int sql_run_prepare(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	_cleanup_(sql_statement_freep) struct sql_statement *inner = NULL;
	_cleanup_buf_ struct buf translated = BUF_INIT(SQL_TEXT_MAX);
	struct str sql = str_of(st->other);
	int rc = sql_standard_translate(&sql, sql_hints_modes(s, sql), &translated, err);
	if (rc == 0)
		rc = sql_statement_parse(sql, s->db, &inner, err);
	if (rc < 0)
		return rc;
	if (inner->kind != SQL_STATEMENT_QUERY)
		return err_set(err, SQL_ERR(1295), "PREPARE supports only SELECT statements");
	if (sql.len > PREPARED_BYTES ||
	    (!map_get(s->prepared, st->name) && map_count(s->prepared) >= PREPARED_MAX))
		return err_set(err, SQL_ERR(1461),
		               "A session has at most %d prepared statements of %d bytes; release "
		               "some with DEALLOCATE PREPARE",
		               PREPARED_MAX, PREPARED_BYTES);
	map_put(s->prepared, st->name, str_dup(sql));
	return sink->ok(sink, 0, NULL, err);
}

static int unknown(const char *name, struct err *err)
{
	return err_set(err, SQL_ERR(1243), "Unknown prepared statement handler (%.200s)", name);
}

/* Returns how many marks there are. */
static size_t fill(const struct sql_session *s, struct str sql, const struct sql_statement *st,
                   struct buf *out)
{
	struct sql_lexer lx;
	struct sql_token t;
	size_t copied = 0, marks = 0;
	sql_lex_init(&lx, sql);
	while (sql_lex_next(&lx, &t, NULL) == 0 && t.kind != SQL_TOK_END) {
		if (t.kind != SQL_TOK_PARAM || marks++ >= st->names.n)
			continue;
		const char *literal = map_get(s->user_variables, st->names.v[marks - 1]);
		(void)buf_addf(out, "%.*s %s ", (int)(t.at - copied), sql.p + copied,
		               literal ? literal : "NULL");
		copied = t.at + t.text.len;
	}
	(void)buf_add(out, sql.p + copied, sql.len - copied);
	return marks;
}

int sql_run_execute(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_(sql_statement_freep) struct sql_statement *query = NULL;
	const char *prepared = map_get(s->prepared, st->name);
	if (!prepared)
		return unknown(st->name, err);
	struct str rest = str_of(prepared), one;
	if (!*s->comment && sql_split(&rest, &one, &(struct err)ERR_INIT) > 0)
		sql_audit_comment(s, prepared, one);
	size_t marks = fill(s, str_of(prepared), st, &text);
	if (marks != st->names.n)
		return err_set(err, SQL_ERR(1210),
		               "Incorrect arguments to EXECUTE: %zu are wanted, %zu given", marks,
		               st->names.n);
	if (text.overflow)
		return err_set(err, SQL_ERR(1064), "The statement is too long");
	_cleanup_buf_ struct buf sealed = BUF_INIT(SQL_TEXT_MAX);
	struct str sql = buf_str(&text);
	int rc = sql_secrets_parse(s, &sql, &sealed, &query, err);
	if (rc < 0)
		return rc;
	rc = sql_run_query(s, query, sink, err);
	if (rc < 0) {
		sql_diagnose(s, query, sql, err);
		sql_error_mark(err, NULL); /* The mistake is not in the text of this request. */
	}
	return rc;
}

int sql_run_deallocate(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                       struct err *err)
{
	if (!map_del(s->prepared, st->name))
		return unknown(st->name, err);
	return sink->ok(sink, 0, NULL, err);
}
