#include "engine/sql/session/transaction.h"

#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
#include "lib/data/json.h"

int sql_txn_may_change(const struct sql_txn *t, int64_t table, uint64_t partial, struct err *err)
{
	for (size_t i = 0; t && i < t->tables.n; i++) {
		if (t->tables.v[i].id == table && (!partial || t->tables.v[i].partial != partial))
			return err_set(err, SQL_ERR(1235),
			               "This transaction has written into the table already, which "
			               "a partial update, UPDATE, DELETE or INSERT OVERWRITE would "
			               "not see: COMMIT "
			               "first");
	}
	return 0;
}

int sql_txn_add(struct sql_txn *t, int64_t table, uint64_t partial,
                const struct meta_txn_part *part, struct err *err)
{
	if (t->parts.n >= META_TXN_PARTS_MAX)
		return err_set(err, SQL_ERR(1105),
		               "At most %d statements can write in one transaction; commit earlier "
		               "or combine them",
		               META_TXN_PARTS_MAX);
	struct meta_txn_part copy = *part;
	copy.pieces = json_deep_copy(part->pieces);
	copy.gone = part->gone ? json_deep_copy(part->gone) : NULL;
	vec_push(&t->parts, copy);
	vec_push(&t->tables, (struct sql_txn_table){ table, partial });
	return 0;
}

static void clear(struct sql_txn *t)
{
	for (size_t i = 0; i < t->parts.n; i++) {
		json_decref((json_t *)(uintptr_t)t->parts.v[i].pieces);
		json_decref((json_t *)(uintptr_t)t->parts.v[i].gone);
	}
	vec_free(&t->parts);
	vec_free(&t->tables);
	*t = (struct sql_txn){ 0 };
}

int sql_txn_commit(struct sql_txn *t, struct meta *m, struct err *err)
{
	int rc = t->parts.n ? meta_txn_commit_all(m, t->parts.v, t->parts.n, err) : 0;
	clear(t);
	return rc;
}

void sql_txn_drop(struct sql_txn *t, struct meta *m, const char *why)
{
	struct err ignored = ERR_INIT;
	for (size_t i = 0; i < t->parts.n; i++)
		(void)meta_txn_abort(m, t->parts.v[i].txn, why, &ignored);
	clear(t);
}

/* == the statements ========================================================================================== */
int sql_run_begin(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                  struct err *err)
{
	(void)st;
	s->autocommitted = false;
	s->txn.open = true; /* what was open before is committed: session.c */
	return sink->ok(sink, 0, NULL, err);
}

int sql_run_commit(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                   struct err *err)
{
	(void)st;
	s->autocommitted = false;
	int rc = sql_txn_commit(&s->txn, s->server->meta, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}

int sql_run_rollback(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                     struct err *err)
{
	(void)st;
	if (s->autocommitted && !sql_session_bool(s, "autocommit"))
		sql_warn(s, 1196,
		         "Some non-transactional changed tables couldn't be rolled back: a "
		         "transaction starts only with BEGIN");
	s->autocommitted = false;
	sql_txn_drop(&s->txn, s->server->meta, "ROLLBACK");
	return sink->ok(sink, 0, NULL, err);
}
