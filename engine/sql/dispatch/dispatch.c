/* The steps of a statement, in order: translate its dialect, audit it, try a cached plan, parse it, check it, and call its handler.
 * When DDL makes its binding stale, it starts again from parsing. */
#include "engine/parser/dialect/mode.h"
#include "engine/parser/grammar/privileges.h"
#include "engine/parser/grammar/standard.h"
#include "engine/parser/trino/trino.h"
#include "engine/sql/session/escapes.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/connections.h"
#include "engine/sql/dispatch/hints.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/offline.h"
#include "engine/sql/session/query.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/session/temporary.h"
#include "engine/sql/ddl/reorganize.h"
#include "engine/sql/dml/transactions.h"
#include "engine/sql/session/secrets.h"
#include "engine/sql/session/binding.h"
#include "engine/sql/write/protected.h"
#include "engine/sql/query/diagnose.h"
#include "engine/parser/dialect/error_position.h"
#include "engine/sql/session/vars.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

/* == translate =============================================================================================== */
int sql_session_translate(struct sql_session *s, struct str *sql, struct buf *to, struct err *err)
{
	if (sql_session_check_quoting(s, *sql, err) < 0)
		return SQL_ERR(1064);
	if (!sql_session_speaks_trino(s))
		return sql_standard_translate(sql, sql_hints_modes(s, *sql), to, err);
	const struct trino_options options = { .athena = s->dialect == SQL_DIALECT_ATHENA };
	int rc = trino_translate(*sql, &options, to, err);
	*sql = buf_str(to);
	return rc;
}

/* == begin and end =========================================================================================== */
static void warn_traps(struct sql_session *s, struct str sql)
{
	if (sql_session_speaks_trino(s) || !sql.len)
		return;
	unsigned traps = sql_standard_traps(sql);
	if ((memchr(sql.p, '#', sql.len) || memchr(sql.p, '\\', sql.len)) &&
	    sql_hints_modes(s, sql) & SQL_MODE_STANDARD)
		traps |= sql_standard_lexical_traps(sql);
	if (traps & SQL_TRAP_HASH)
		sql_warn(s, 1105,
		         "# starts a comment; write -- for a comment, -> for a JSON member, or "
		         "bitxor(a, b)");
	if (traps & SQL_TRAP_BACKSLASH)
		sql_warn(
			s, 1105,
			"A backslash in a string is dropped; to keep it, double it, as in '\\\\d'");
	if (traps & SQL_TRAP_PIPES && !(sql_hints_modes(s, sql) & SQL_MODE_PIPES_AS_CONCAT))
		sql_warn(s, 1105,
		         "|| means OR; to join strings, use concat() or the sql_mode STANDARD_SQL");
	if (traps & SQL_TRAP_NUMERIC)
		sql_warn(s, 1105,
		         "NUMERIC or DECIMAL without a scale rounds to integers; specify a scale, "
		         "or use the sql_mode STANDARD_SQL");
	if (traps & SQL_TRAP_FLOAT)
		sql_warn(s, 1105,
		         "FLOAT keeps about 7 digits; for amounts, use DECIMAL(p, s) or the "
		         "sql_mode STANDARD_SQL");
}

/* Starts the statement's list of warnings. st is NULL for a query with a cached plan. */
static void reset_warnings(struct sql_session *s, const struct sql_statement *st, struct str sql)
{
	struct sql_parser p;
	if (st && st->kind == SQL_STATEMENT_SHOW && st->show.kind == sql_show_kind("WARNINGS"))
		return;
	json_array_clear(s->warnings);
	for (sql_parser_init(&p, memchr(sql.p, '[', sql.len) ? sql : STR_LIT(""), NULL);
	     p.t.kind != SQL_TOK_END; sql_advance(&p))
		if (sql_at(&p, "JOIN") && sql_at_all(&p, "JOIN ["))
			sql_warn_ignored(s, "A join hint", NULL);
	warn_traps(s, sql);
	if (!st)
		return;
	if (st->ignored)
		sql_warn_ignored(s, st->ignored, NULL);
	sql_warn_properties(s, st->create ? st->create->properties : NULL);
	DATA_EACH(step, st->steps)
		sql_warn_properties(s, json_object_get(step, "properties"));
}

static void begin_statement(struct sql_session *s, const struct sql_statement *st, struct str sql)
{
	reset_warnings(s, st, sql);
	if (s->server->connections)
		sql_connections_doing(s->server->connections, s->id, sql, meta_db_name(s->db));
}

static void end_statement(struct sql_session *s, bool query, int rc, int64_t from)
{
	struct sql_connections *c = s->server->connections;
	if (!c)
		return;
	sql_connections_doing(c, s->id, (struct str){ NULL, 0 }, meta_db_name(s->db));
	sql_connections_count(c, query, rc < 0, (double)(clock_mono_us() - from) / 1e6);
}

/* == try a cached plan ======================================================================================= */
/* SQL_NOT_MINE: it has to be parsed. */
static int try_cached_plan(struct sql_session *s, struct str sql, struct sql_sink *sink,
                           struct err *err)
{
	struct sql_known known;
	if (sql_session_limits_rows(s) || s->txn.open || s->next_access || s->runs_stored)
		return SQL_NOT_MINE;
	struct sql_query_context cx = sql_session_settings(s);
	cx.rewrites = sql_session_rewrites(s);
	if (!sql_query_known(&cx, sql, &known))
		return SQL_NOT_MINE;
	sql_session_new_query(s, &cx);
	begin_statement(s, NULL, sql);
	return sql_query_run_known(&cx, sql, &known, sink, err);
}

/* == parse, check and call =================================================================================== */
static int call_handler(struct sql_session *s, const struct sql_statement *st,
                        struct sql_sink *sink, struct err *err)
{
	int rc = sql_lake_run(s, st, sink, err);
	if (rc != SQL_NOT_MINE)
		return rc;
	switch (st->kind) {
#define X(NAME, name)              \
	case SQL_STATEMENT_##NAME: \
		return sql_run_##name(s, st, sink, err);
		SQL_STATEMENTS(X)
#undef X
	}
	return err_set(err, SQL_ERR(1105), "a statement of unknown kind");
}

static bool has_target(const struct sql_statement *st)
{
	return st->kind == SQL_STATEMENT_INSERT || st->kind == SQL_STATEMENT_UPDATE ||
	       st->kind == SQL_STATEMENT_DELETE || st->kind == SQL_STATEMENT_MERGE ||
	       st->kind == SQL_STATEMENT_ALTER_TABLE || st->kind == SQL_STATEMENT_REORGANIZE ||
	       st->kind == SQL_STATEMENT_TABLE_POLICIES;
}

static int check_and_call(struct sql_session *s, struct sql_statement *st, struct str sql,
                          struct sql_binding *binding, struct sql_sink *sink, struct err *err)
{
	struct sql_hints hints = { 0 };
	struct sql_binding *outer = TAKE_PTR(s->binding);
	const char *db = NULL;
	const enum sql_dialect dialect = s->dialect;
	sql_error_mark(err, NULL);
	int rc = sql_check_online(s->server->meta, st, err);
	if (rc == 0)
		rc = sql_temporary_resolve(s, st, err);
	/* The privileges must be those of the table that is written. */
	if (rc == 0 && has_target(st) && st->name &&
	    sql_session_resolve(s, st->db, &db, &(struct err)ERR_INIT) == 0)
		rc = sql_binding_name(binding, s->server->meta, db, st->name, err);
	if (rc == 0 && outer && outer->encloses)
		rc = sql_binding_verify(outer, s->server->meta, err);
	if (rc == 0)
		rc = sql_may_run(s, st, err);
	if (rc == 0)
		rc = sql_protected_statement(s, st, err);
	if (rc ==
	    0) /* outside the binding: a restart would hide the failure of an implicit COMMIT */
		rc = sql_transaction_enter(s, st, err);
	if (rc == 0)
		rc = sql_staging_resolve(s, st, err);
	if (rc == 0)
		rc = sql_hints_begin(s, sql, &hints, err);
	if (has_target(st) || st->kind == SQL_STATEMENT_CREATE_TABLE ||
	    st->kind == SQL_STATEMENT_CREATE_VIEW)
		s->binding = binding;
	if (rc == 0)
		rc = call_handler(s, st, sink, err);
	s->binding = outer;
	if (rc < 0)
		sql_diagnose(s, st, sql, err);
	sql_hints_end(s, &hints);
	if (rc < 0 || st->kind != SQL_STATEMENT_SET) /* only an OK tells the client */
		s->dialect = dialect;
	s->changes_db = s->changes_table = NULL;
	return rc;
}

static bool sets_for_others(const struct sql_session *s, const struct sql_statement *st)
{
	for (size_t i = 0; i < st->sets.n; i++) {
		const struct sql_assignment *a = &st->sets.v[i];
		if (a->kind == SQL_SET_PASSWORD
		            ? str_of(a->name).len && strcmp(a->name, s->user) != 0
		            : a->kind == SQL_SET_VARIABLE && a->scope == SQL_SCOPE_GLOBAL)
			return true;
	}
	return false;
}

static bool changes_rights(struct sql_session *s, enum sql_rights_do does)
{
	if (does == SQL_ALTER_USER || does == SQL_DEFAULT_ROLE)
		return sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(GRANT), NULL) == 0;
	return does != SQL_SET_ROLE && does != SQL_EXECUTE_AS;
}

/* Before it runs: whether the history keeps it with the DDL. What needs no privilege must not evict the record of a GRANT. */
static bool defines(struct sql_session *s, const struct sql_statement *st)
{
	switch (st->kind) {
	case SQL_STATEMENT_QUERY:
	case SQL_STATEMENT_INSERT:
	case SQL_STATEMENT_UPDATE:
	case SQL_STATEMENT_DELETE:
	case SQL_STATEMENT_MERGE:
	case SQL_STATEMENT_REFRESH:
	case SQL_STATEMENT_USE:
	case SQL_STATEMENT_KILL:
	case SQL_STATEMENT_ANALYZE:
	case SQL_STATEMENT_TEMPORARY:
	case SQL_STATEMENT_PREPARE:
	case SQL_STATEMENT_EXECUTE:
	case SQL_STATEMENT_DEALLOCATE:
	case SQL_STATEMENT_BEGIN:
	case SQL_STATEMENT_COMMIT:
	case SQL_STATEMENT_SAVEPOINT:
	case SQL_STATEMENT_RELEASE:
	case SQL_STATEMENT_ROLLBACK:
	case SQL_STATEMENT_NOTHING:
		return false;
	case SQL_STATEMENT_SET:
		return sets_for_others(s, st);
	case SQL_STATEMENT_RIGHTS:
		return changes_rights(s, st->rights->does);
	case SQL_STATEMENT_WORKLOAD: /* each CN creates its warehouse when it starts */
		return st->command != META_CREATE_WAREHOUSE ||
		       meta_warehouse_id(s->server->meta, st->name, &(int64_t){ 0 }, NULL) != 0;
	case SQL_STATEMENT_DROP_TABLE:
	case SQL_STATEMENT_DROP_VIEW:
		return !st->if_exists || sql_may(s, META_ON_ANY, st->db ? st->db : s->db, st->name,
		                                 META_MAY(DROP), NULL) == 0;
	default:
		return true;
	}
}

static int run_statement(struct sql_session *s, struct str text, struct sql_sink *sink,
                         struct err *err)
{
	int64_t from = clock_mono_us();
	s->killed = s->killed_connection;
	/* The user can become an administrator between two statements of one request. */
	if (s->impersonated_by_role && sql_session_check_user(s, err) < 0)
		return err->code;
	int rc = sql_has_hints(text) ? SQL_NOT_MINE : try_cached_plan(s, text, sink, err);
	if (rc != SQL_NOT_MINE) {
		end_statement(s, true, rc, from);
		return rc;
	}
	_cleanup_(sql_binding_clear) struct sql_binding binding = { 0 };
	struct sql_retry retry = { .scope = SQL_RETRY_STATEMENT, .history = &binding.history };
	for (;; sql_binding_clear(&binding)) { /* handlers change the parsed statement */
		_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
		_cleanup_buf_ struct buf sealed = BUF_INIT(SQL_TEXT_MAX);
		struct str sql = text;
		rc = sql_secrets_parse(s, &sql, &sealed, &st, err);
		if (rc < 0)
			return rc;
		begin_statement(s, st, sql);
		const bool ddl = defines(s, st);
		s->skipped = false;
		rc = check_and_call(s, st, sql, &binding, sink, err);
		s->defines = ddl && !s->skipped && !meta_is_temporary(st->name);
		if (!s->killed && sql_retry_again(&retry, sql_retry_cause(rc, &binding, err)))
			continue;
		sql_transaction_leave(s, st, rc);
		end_statement(s,
		              st->kind == SQL_STATEMENT_QUERY || st->kind == SQL_STATEMENT_INSERT ||
		                      st->kind == SQL_STATEMENT_EXECUTE,
		              rc, from);
		return rc;
	}
}

/* == audit, around all of these ============================================================================== */
static int with_audit(struct sql_session *s, struct str said, struct str sql,
                      typeof(run_statement) *how, struct sql_sink *sink, struct err *err)
{
	struct sql_sink *outer = s->client;
	s->client = sink;
	s->system_tables = sql_infoschema_rewrite;
	int rc = s->server->audit ? sql_audit_run(s, said, sql, sink, how, err)
	                          : how(s, sql, sink, err);
	s->client = outer;
	if (rc < 0) {
		sql_temporary_hide(s->temporary, err->msg);
		(void)meta_shown(err->msg);
	}
	return rc;
}

int sql_session_run(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	return with_audit(s, sql, sql, run_statement, sink, err);
}

static int send_ok(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	(void)sql;
	return sql_run_nothing(s, NULL, sink, err);
}

static int keep_error(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err)
{
	(void)s, (void)sql, (void)sink;
	return err->code;
}

int sql_session_run_said(struct sql_session *s, struct str sql, struct sql_sink *sink,
                         struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_buf_ struct buf opened = BUF_INIT(SQL_TEXT_MAX);
	struct str ours = sql_open_comments(sql, &opened) ? str_trim(buf_str(&opened)) : sql;
	if (sql.len && !ours.len)
		return with_audit(s, sql, sql, send_ok, sink, err);
	sql_error_mark(err, NULL);
	if (sql_session_translate(s, &ours, &text, err) < 0)
		return with_audit(s, sql, sql, keep_error, sink, err);
	const int rc = with_audit(s, sql, ours, run_statement, sink, err);
	if (rc < 0)
		sql_error_untranslate(sql, ours, err);
	return rc;
}
