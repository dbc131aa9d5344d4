/* BEGIN, COMMIT, ROLLBACK, savepoints and KILL TRANSACTION. */
#include "engine/sql/dml/transactions.h"

#include <errno.h>

#include "engine/sql/write/commit.h"
#include "engine/sql/write/fold.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/driver.h"
#include "engine/sql/session/warnings.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/hidden.h"
#include "lib/data/json.h"

/* For a driver, SET TRANSACTION holds until COMMIT or ROLLBACK, although its reads start no transaction. */
static void end(struct sql_session *s, const char *why)
{
	s->autocommitted = 0;
	if (s->next_access && sql_driver_mode(s) == SQL_DRIVER_TRANSACTIONS)
		s->next_access = SQL_ACCESS_DEFAULT;
	sql_txn_drop(&s->txn, s->server->meta, why);
}

static int commit(struct sql_session *s, struct err *err)
{
	int rc = 0;
	if (s->txn.parts.n) {
		const struct sql_query_context cx = sql_session_write_context(s);
		rc = sql_commit(&cx, &s->txn, err);
	}
	end(s, rc < 0 ? err->msg : NULL);
	return rc;
}

/* An implicit commit has its own audit record, because the statement that causes it may still fail. */
int sql_transaction_commit(struct sql_session *s, struct err *err)
{
	const bool wrote = s->txn.parts.n > 0;
	int rc = commit(s, err);
	if (wrote)
		sql_audit_work(
			s->server,
			&(struct sql_audit_work){ s->user, s->peer, s->db, .rc = rc, .session = s },
			"COMMIT /* implicit */");
	return rc;
}

static void start(struct sql_session *s, enum sql_access access)
{
	access = access ? access : (enum sql_access)s->next_access;
	s->next_access = SQL_ACCESS_DEFAULT;
	s->txn.open = true;
	s->txn.read_only =
		access ? access == SQL_READ_ONLY : sql_session_bool(s, "transaction_read_only");
}

static bool changes_rows(const struct sql_statement *st)
{
	return st->kind >= SQL_STATEMENT_INSERT && st->kind <= SQL_STATEMENT_MERGE;
}

/* DDL takes effect at once, and commits the earlier writes, as in MySQL. */
static bool is_definition(const struct sql_statement *st)
{
	return (st->kind >= SQL_STATEMENT_CREATE_DATABASE &&
	        st->kind <= SQL_STATEMENT_TRUNCATE_TABLE) ||
	       st->kind == SQL_STATEMENT_RESTORE;
}

/* A refresh reads outside the session, so it would miss the rows that were just written. */
static bool commits_first(const struct sql_session *s, const struct sql_statement *st)
{
	if (st->kind == SQL_STATEMENT_REFRESH)
		return !meta_is_external(st->db ? st->db : s->db);
	return is_definition(st) || st->kind == SQL_STATEMENT_BEGIN;
}

static bool is_temporary_definition(const struct sql_statement *st)
{
	return meta_is_temporary(st->name) &&
	       (st->kind == SQL_STATEMENT_CREATE_TABLE || st->kind == SQL_STATEMENT_DROP_TABLE ||
	        (st->kind == SQL_STATEMENT_TRUNCATE_TABLE && !st->names.n));
}

static bool writes(const struct sql_statement *st)
{
	return (changes_rows(st) && !st->files) || is_definition(st) ||
	       st->kind == SQL_STATEMENT_REFRESH || st->kind == SQL_STATEMENT_SUBMIT ||
	       st->kind == SQL_STATEMENT_LOAD_JOB;
}

static bool is_read_only(struct sql_session *s)
{
	if (s->txn.open)
		return s->txn.read_only;
	return s->next_access ? s->next_access == SQL_READ_ONLY
	                      : sql_session_bool(s, "transaction_read_only");
}

/* Ends a driver's transaction that has written nothing, so that the session sees later commits. */
static void release_if_empty(struct sql_txn *t)
{
	if (!t->implicit || t->parts.n)
		return;
	json_t *savepoints = TAKE_PTR(t->savepoints);
	sql_txn_clear(t);
	t->savepoints = savepoints;
}

/* No transaction can hold a write to FILES() or to an external table. */
static int enter_external_write(struct sql_session *s, struct err *err)
{
	if (s->txn.parts.n)
		return err_set(err, SQL_ERR(1235),
		               "Cannot write to an external table or FILES() while other writes "
		               "are uncommitted, because it is done outside of transactions; send "
		               "COMMIT first");
	release_if_empty(&s->txn);
	s->autocommitting = s->txn.open || !sql_session_autocommits(s);
	return 0;
}

static int enter_write(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	if (st->files || meta_is_external(st->db ? st->db : s->db))
		return enter_external_write(s, err);
	if (s->txn.open) {
		sql_fold_writes(s);
		return 0;
	}
	const enum sql_driver_mode mode = sql_driver_mode(s);
	if (mode == SQL_DRIVER_UNDECIDED)
		return err_set(err, SQL_ERR(1105),
		               "Cannot write with autocommit = 0 until an administrator decides: "
		               "with SET GLOBAL roost_driver_transactions = true, writes wait for "
		               "COMMIT and are lost without it; with SET GLOBAL "
		               "roost_driver_transactions = false, each commits at once and cannot "
		               "be rolled back");
	s->txn.open = s->txn.implicit = mode == SQL_DRIVER_TRANSACTIONS;
	s->autocommitting = mode == SQL_DRIVER_IMMEDIATE;
	return 0;
}

int sql_transaction_enter(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	if (writes(st) && is_read_only(s))
		return err_set(err, SQL_ERR(1792),
		               "Cannot execute statement in a READ ONLY transaction");
	if (s->txn.view)
		meta_read_view_idle(s->txn.view, false);
	if (changes_rows(st))
		return enter_write(s, st, err);
	if (st->kind == SQL_STATEMENT_SUBMIT && s->txn.parts.n)
		return err_set(err, SQL_ERR(1235),
		               "Cannot submit a task while writes are uncommitted, because it "
		               "would not see them; send COMMIT first");
	if (is_temporary_definition(st) || !commits_first(s, st))
		return 0;
	if (s->txn.open)
		return sql_transaction_commit(s, err);
	sql_txn_clear(&s->txn); /* A driver can have savepoints before its first write. */
	return 0;
}

void sql_transaction_leave(struct sql_session *s, const struct sql_statement *st, int rc)
{
	if (changes_rows(st)) {
		s->autocommitted += s->autocommitting && (rc == 0 || rc == -ETIMEDOUT);
		s->autocommitting = false;
		if (rc < 0)
			release_if_empty(&s->txn);
		else if (s->txn.parts.n)
			s->txn.parts.v[s->txn.parts.n - 1].labelled |= st->label || *s->label;
	}
	if (s->next_access && (changes_rows(st) || st->kind == SQL_STATEMENT_QUERY) &&
	    sql_driver_mode(s) != SQL_DRIVER_TRANSACTIONS)
		s->next_access = SQL_ACCESS_DEFAULT;
	if (s->txn.view)
		meta_read_view_idle(s->txn.view, true);
}

/* == the statements ========================================================================================== */
int sql_run_begin(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                  struct err *err)
{
	s->autocommitted = 0;
	start(s, st->access);
	if (st->snapshot)
		sql_txn_snapshot(&s->txn, s->server->meta);
	return sink->ok(sink, 0, NULL, err);
}

int sql_run_commit(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                   struct err *err)
{
	(void)st;
	int rc = commit(s, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}

int sql_run_kill_transaction(struct sql_session *s, const struct sql_statement *st,
                             struct sql_sink *sink, struct err *err)
{
	struct meta *m = s->server->meta;
	int64_t version = 0;
	int rc = sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(OPERATE), err);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *txn = meta_txn_by_id(m, st->number);
	autofree char *why = xasprintf("killed by user %s", s->user);
	if (txn && (rc = meta_txn_abort(m, st->number, why, err)) < 0)
		return rc;
	if (!txn || meta_txn_committed(m, st->number, &version))
		return err_set(
			err, SQL_ERR(1094),
			"Transaction %lld is not open; SHOW TRANSACTIONS lists those that are",
			(long long)st->number);
	return sink->ok(sink, 0, NULL, err);
}

static size_t find_savepoint(const struct sql_txn *t, const char *name)
{
	DATA_EACH(one, t->savepoints)
		if (str_caseeqs(str_of(name), data_text(one, "name")))
			return one_at;
	return SIZE_MAX;
}

int sql_run_savepoint(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                      struct err *err)
{
	struct sql_txn *t = &s->txn;
	if (!t->open && sql_driver_mode(s) != SQL_DRIVER_TRANSACTIONS) {
		sql_warn_ignored(s, "SAVEPOINT without BEGIN", NULL);
		return sink->ok(sink, 0, NULL, err);
	}
	t->savepoints = t->savepoints ? t->savepoints : json_array();
	(void)json_array_remove(t->savepoints, find_savepoint(t, st->label));
	sql_fold_writes(s);
	if (json_array_size(t->savepoints) >= META_TXN_PARTS_MAX)
		return err_set(err, SQL_ERR(1105), "A transaction can have at most %d savepoints",
		               META_TXN_PARTS_MAX);
	json_array_append_new(t->savepoints,
	                      json_pack("{s:s, s:I, s:I}", "name", st->label, "parts",
	                                (json_int_t)t->parts.n, "autocommitted",
	                                (json_int_t)s->autocommitted));
	return sink->ok(sink, 0, NULL, err);
}

/* Fails if some writes had already committed. The rest of the transaction has been rolled back. */
static int report_rollback(int64_t committed, struct sql_sink *sink, struct err *err)
{
	if (committed <= 0)
		return sink->ok(sink, 0, NULL, err);
	return err_set(err, SQL_ERR(1196),
	               "Cannot roll back %lld of the writes, which committed at once. Writes to "
	               "external tables and FILES() always do; others do unless BEGIN or "
	               "roost_driver_transactions starts a transaction",
	               (long long)committed);
}

/* Runs RELEASE SAVEPOINT, or ROLLBACK TO, which keeps the savepoint itself. Both remove the later savepoints. */
int sql_run_release(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	struct sql_txn *t = &s->txn;
	size_t at = find_savepoint(t, st->label);
	if (at == SIZE_MAX)
		return err_set(err, SQL_ERR(1305), "SAVEPOINT %.200s does not exist", st->label);
	int64_t committed = 0;
	if (st->kind == SQL_STATEMENT_ROLLBACK) {
		const json_t *savepoint = json_array_get(t->savepoints, at++);
		committed = s->autocommitted - data_get_int(savepoint, "autocommitted", 0);
		sql_txn_undo(t, (size_t)data_get_int(savepoint, "parts", 0), s->server->meta,
		             "ROLLBACK TO SAVEPOINT");
	}
	while (json_array_size(t->savepoints) > at)
		(void)json_array_remove(t->savepoints, at);
	return report_rollback(committed, sink, err);
}

int sql_run_rollback(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                     struct err *err)
{
	if (st->label)
		return sql_run_release(s, st, sink, err);
	const int64_t committed = s->autocommitted;
	end(s, "ROLLBACK");
	return report_rollback(committed, sink, err);
}
