#include "engine/sql/session/transaction.h"

#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
#include "lib/base/log.h"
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

/* why: NULL if they need no abort. */
static void drop_parts(struct sql_txn *t, size_t from, struct meta *m, const char *why)
{
	for (size_t i = from; i < t->parts.n; i++) {
		if (why)
			(void)meta_txn_abort(m, t->parts.v[i].txn, why, &(struct err)ERR_INIT);
		json_decref((json_t *)(uintptr_t)t->parts.v[i].pieces);
		json_decref((json_t *)(uintptr_t)t->parts.v[i].gone);
	}
	t->parts.n = t->tables.n = from;
}

int sql_txn_commit(struct sql_txn *t, struct meta *m, struct err *err)
{
	int rc = t->parts.n ? meta_txn_commit_all(m, t->parts.v, t->parts.n, err) : 0;
	sql_txn_drop(t, m, NULL);
	return rc;
}

void sql_txn_drop(struct sql_txn *t, struct meta *m, const char *why)
{
	drop_parts(t, 0, m, why);
	vec_free(&t->parts);
	vec_free(&t->tables);
	json_decref(t->savepoints);
	*t = (struct sql_txn){ 0 };
}

/* == the statements ========================================================================================== */
int sql_run_begin(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                  struct err *err)
{
	if (str_ends(str_of(st->ignored), "SNAPSHOT")) /* mysqldump does not show warnings */
		log_warn("user %s requested a consistent snapshot, which is not supported: each "
		         "query reads the latest data; use BACKUP",
		         s->user);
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
	if (!t->open) {
		sql_warn_ignored(s, "SAVEPOINT without BEGIN", NULL);
		return sink->ok(sink, 0, NULL, err);
	}
	t->savepoints = t->savepoints ? t->savepoints : json_array();
	(void)json_array_remove(t->savepoints, find_savepoint(t, st->label));
	if (json_array_size(t->savepoints) >= META_TXN_PARTS_MAX)
		return err_set(err, SQL_ERR(1105), "A transaction can have at most %d savepoints",
		               META_TXN_PARTS_MAX);
	json_array_append_new(t->savepoints, json_pack("{s:s, s:I}", "name", st->label, "parts",
	                                               (json_int_t)t->parts.n));
	return sink->ok(sink, 0, NULL, err);
}

/* Also ROLLBACK TO, which keeps the savepoint itself. Both remove the later ones. */
int sql_run_release(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	struct sql_txn *t = &s->txn;
	size_t at = find_savepoint(t, st->label);
	if (at == SIZE_MAX)
		return err_set(err, SQL_ERR(1305), "SAVEPOINT %.200s does not exist", st->label);
	if (st->kind == SQL_STATEMENT_ROLLBACK)
		drop_parts(t, (size_t)data_get_int(json_array_get(t->savepoints, at++), "parts", 0),
		           s->server->meta, "ROLLBACK TO SAVEPOINT");
	while (json_array_size(t->savepoints) > at)
		(void)json_array_remove(t->savepoints, at);
	return sink->ok(sink, 0, NULL, err);
}

int sql_run_rollback(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                     struct err *err)
{
	if (st->label)
		return sql_run_release(s, st, sink, err);
	if (s->autocommitted && !sql_session_bool(s, "autocommit"))
		sql_warn(s, 1196,
		         "Some non-transactional changed tables couldn't be rolled back: a "
		         "transaction starts only with BEGIN");
	s->autocommitted = false;
	sql_txn_drop(&s->txn, s->server->meta, "ROLLBACK");
	return sink->ok(sink, 0, NULL, err);
}
