/* One statement that writes a table: its catalog transaction, its snapshot, and its repetition after a conflict. */
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/cluster/nodes/resolve.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/write/commit.h"
#include "engine/sql/query/insert_mode.h"
#include "engine/sql/query/fileset/partitions.h"
#include "engine/sql/write/probe.h"
#include "engine/sql/query/fileset/subset.h"
#include "engine/catalog/meta/ids.h"
#include "engine/sql/write/writer_zones.h"
#include "engine/sql/write/rewrite_check.h"
#include "engine/sql/query/fileset/marks.h"
#include "engine/sql/session/binding.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { GRACE_MS = 10000 };

struct write {
	struct sql_query_context cx; /* txn: the session's, `own` or NULL */
	const struct sql_insert *asked;
	struct sql_txn own, *txn;   /* the second: the session's, or else the first */
	struct sql_binding binding; /* unless the caller has one */
	int64_t id, table;          /* of the catalog transaction; 0: not begun */
	uint64_t rows;
	bool handed_over; /* the catalog transaction has ended, or belongs to the session's */
	struct err *err;
};

static enum meta_txn_kind kind_of(const struct sql_insert *in)
{
	return in->step ? META_TXN_REFRESH : in->kind;
}

/* These have no snapshot, and commit by themselves. */
static bool is_maintenance(const struct sql_insert *in)
{
	return kind_of(in) == META_TXN_COMPACTION || kind_of(in) == META_TXN_REFRESH;
}

/* A statement that can simply run again does not hold up compaction at first. */
static bool pins_files(const struct write *w)
{
	const struct sql_insert *in = w->asked;
	return in->kind == META_TXN_OVERWRITE || (in->kind == META_TXN_REWRITE && w->txn->open) ||
	       (in->kind == META_TXN_COMPACTION && w->cx.session);
}

static int begin(struct write *w, struct meta_txn_begun *ret)
{
	const struct sql_insert *in = w->asked;
	struct sql_server *server = w->cx.server;
	const struct meta_txn_request rq = {
		.db = in->db,
		.table = in->table,
		.label = in->label,
		.user = in->kind == META_TXN_COMPACTION && !w->cx.session ? META_COMPACTION_USER
		                                                          : w->cx.user,
		.worker = "",
		.kind = kind_of(in),
		.pins = pins_files(w),
		.connection = w->cx.connection_id,
		.timeout_ms = w->cx.pending_timeout_ms + w->cx.query_timeout_ms + GRACE_MS +
		              (w->txn->open ? SQL_TXN_TIMEOUT_MS : 0),
		.resolve = cluster_resolve,
		.resolve_arg = server->cluster,
		.s3_json = server->s3_json,
		.s3_path = server->s3_path
	};
	if (sql_binding_verify(w->cx.binding, server->meta, w->err) < 0)
		return w->err->code;
	if (w->id)
		return meta_txn_again(server->meta, w->id, &rq, ret, w->err);
	int rc = meta_txn_begin(server->meta, &rq, ret, w->err);
	if (rc == META_TXN_LABEL_EXISTS)
		return err_set(w->err, SQL_ERR(1064), "Label [%.128s] has already been used.",
		               ret->label);
	w->id = rc == 0 ? ret->txn : 0;
	w->table = ret->table;
	return rc;
}

static int stop_at_table(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return ast_is(node, "CONSTANT")                    ? AST_SKIP
	       : strcmp(ast_type(node), "BASE_TABLE") == 0 ? -1
	                                                   : 0;
}

/* An INSERT into a key table may read the rows that it replaces, through a view too. */
static bool needs_snapshot(const struct write *w, const struct sql_query *q,
                           const struct meta_txn_begun *txn)
{
	return w->txn->open || (w->asked->kind != META_TXN_APPEND && !is_maintenance(w->asked)) ||
	       (!is_maintenance(w->asked) && json_object_get(txn->output, "merge") &&
	        ast_walk(q->ast ? q->ast : (json_t *)(uintptr_t)w->asked->tree, stop_at_table, NULL,
	                 NULL) < 0);
}

/* == what it has written ===================================================================================== */
static int redefined(const struct sql_insert *in, struct err *err)
{
	return err_set(err, SQL_ERR(1213), "Table %s.%s was altered or replaced meanwhile", in->db,
	               in->table);
}

static size_t count_scans(const struct plan_query *q, int64_t table)
{
	size_t n = 0;
	for (size_t i = 0; i < q->n_scans; i++)
		n += q->scans[i].table->id == table;
	return n;
}

static int copy_table(const struct write *w, const struct sql_insert *in, struct plan_table **ret)
{
	_cleanup_meta_rdunlock_ struct meta *locked = w->cx.server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(locked, w->table);
	if (!t)
		return redefined(in, w->err);
	_cleanup_(sql_txn_table_clear) struct sql_txn_table seen = { 0 };
	int rc = sql_txn_table(in->kind == META_TXN_OVERWRITE ? w->cx.txn : NULL, t, &seen, w->err);
	if (rc == 0)
		*ret = plan_table_copy(&seen.table);
	return rc;
}

static json_t *partitions_with_files(const struct plan_table *t)
{
	json_t *ids = json_array();
	for (size_t i = 0; i < t->n_tablets; i++)
		for (size_t k = 0; k < t->tablets[i].rowsets.n; k++)
			json_array_append_new(ids,
			                      json_integer(t->tablets[i].rowsets.v[k].partition));
	for (size_t i = 0; i < t->n_objects; i++)
		json_array_append_new(ids, json_integer(t->objects[i].partition));
	return ids;
}

static enum sql_marking marking_of(const struct sql_insert *in)
{
	return in->subset ? in->subset->marking : SQL_MARKS_NONE;
}

/* Fills gone and scope, and checks a PARTITION clause. */
static int find_replaced(const struct write *w, const struct sql_query *q,
                         const struct sql_insert *in, struct sql_txn_part *part,
                         json_t **ret_resolved)
{
	_cleanup_(plan_table_freep) struct plan_table *seen = NULL;
	_cleanup_json_ json_t *chosen = NULL;
	if (in->kind == META_TXN_REWRITE || in->kind == META_TXN_COMPACTION) {
		INVARIANT(q->attempt.bound->target && q->attempt.bound->target->id == w->table,
		          w->err);
		if (marking_of(in) == SQL_MARKS_RENEW)
			return sql_marks_renew(q->attempt.bound->target, part, ret_resolved,
			                       w->err);
		if (marking_of(in))
			return sql_marks_name(w->cx.server->meta, q->attempt.bound->target, w->txn,
			                      part, in->ret_replaced, w->err);
		part->gone = plan_file_names(q->attempt.bound->target);
		part->scope = partitions_with_files(q->attempt.bound->target);
		return 0;
	}
	if (in->kind != META_TXN_OVERWRITE && !in->partitions)
		return 0;
	int rc = copy_table(w, in, &seen);
	if (rc == 0 && (in->partitions || in->dynamic))
		rc = sql_partitions_written(in, part->pieces, seen, &chosen, w->err);
	if (rc == 0 && in->kind == META_TXN_OVERWRITE) {
		seen->derives = true; /* a key table may have other vectors by the commit */
		part->gone = plan_file_names(seen);
		part->scope = TAKE_PTR(chosen);
	}
	return rc;
}

static int commit_maintenance(struct sql_query *q, const struct sql_insert *in,
                              const struct sql_txn_part *from, const json_t *resolved)
{
	const struct meta_txn_part part = { .txn = from->txn,
		                            .kind = from->kind,
		                            .rows = from->rows,
		                            .bytes = from->bytes,
		                            .pieces = from->pieces,
		                            .gone = from->gone,
		                            .resolved = resolved };
	if (in->step)
		return sql_mv_step_commit(q, from->table, part);
	DATA_EACH(data_file, in->subset && !marking_of(in) ? from->pieces : NULL)
		json_object_set_new(data_file, "compacted", json_true());
	return sql_subset_commit(q->cx->server->meta, q->attempt.bound->target, &part, q->err);
}

static int finish(struct write *w, struct sql_query *q, const struct sql_insert *in,
                  const struct meta_txn_begun *txn, const json_t *answer)
{
	json_t *data_files =
		json_object_get(answer, json_object_get(answer, "rowsets") ? "rowsets" : "objects");
	size_t scans = count_scans(q->attempt.bound, txn->table);
	struct sql_txn_part part = { .txn = txn->txn,
		                     .table = txn->table,
		                     .schema = txn->schema,
		                     .db = xstrdup(in->db),
		                     .name = xstrdup(in->table),
		                     .kind = kind_of(in),
		                     .rows = (uint64_t)data_get_int(answer, "rows", 0),
		                     .bytes = (uint64_t)data_get_int(answer, "bytes", 0),
		                     .pieces = data_files ? json_incref(data_files) : json_array(),
		                     .properties = json_deep_copy(in->properties),
		                     .broad = in->kind != META_TXN_APPEND &&
		                              scans > (in->kind != META_TXN_OVERWRITE) };
	size_t at = w->txn->parts.n;
	w->rows = part.rows;
	_cleanup_json_ json_t *resolved = NULL;
	int rc = find_replaced(w, q, in, &part, &resolved);
	/* Without a snapshot, nothing else notices that DDL has removed the rows that it has read. */
	if (scans && !w->cx.txn && !is_maintenance(in))
		part.guard = sql_binding_guard(w->cx.binding, in->db, in->table);
	if (rc == 0 && in->written)
		rc = in->written(in->arg, part.pieces, part.rows, w->err);
	if (rc == 0 && in->kind == META_TXN_COMPACTION && !marking_of(in))
		rc = sql_rewrite_check(&w->cx, in, q->attempt.bound->target, &part, w->err);
	/* The transaction's later statements must not generate this one's explicit values. */
	if (rc == 0 && w->txn->open)
		rc = meta_raise_ids(w->cx.server->meta, txn->table, meta_greatest_id(data_files),
		                    w->err);
	if (rc == 0 && part.rows && !is_maintenance(in))
		rc = sql_note_writer_zone(w->cx.server->meta, in->db, in->table, w->cx.zone,
		                          w->err);
	struct err failure = *w->err;
	if (sql_txn_add(w->txn, &part, w->err) < 0)
		return w->err->code;
	if (rc == 0 && in->ret_replaced && !marking_of(in))
		rc = sql_probe_replaced(&w->cx, in->ret_replaced, &failure);
	bool needless = marking_of(in) ? in->ret_replaced && !*in->ret_replaced
	                               : in->kind == META_TXN_CHANGE && !part.rows && !in->txn;
	if (rc < 0 || needless) {
		sql_txn_undo(w->txn, at, w->cx.server->meta, NULL);
		*w->err = failure;
		return rc;
	}
	if (is_maintenance(in))
		rc = commit_maintenance(q, in, &w->txn->parts.v[at], resolved);
	else if (!w->txn->open)
		rc = sql_commit(&w->cx, w->txn, w->err);
	if (is_maintenance(in) && sql_retry_cause(rc, NULL, w->err) != RPC_CAUSE_CONFLICT)
		sql_txn_clear(w->txn);
	w->handed_over = rc == 0 || (!is_maintenance(in) && !w->txn->parts.n);
	return rc;
}

/* == attempts ================================================================================================ */
static int prepare(struct write *w, struct sql_query *q, struct sql_insert *in,
                   struct meta_txn_begun *txn)
{
	int rc = in->compose ? 0 : sql_insert_parse(q, in);
	if (rc == 0)
		rc = begin(w, txn);
	if (rc == 0 && !in->txn)
		rc = sql_binding_target(w->cx.binding, in->db, in->table, txn, w->err);
	if (rc < 0)
		return rc;
	w->table = txn->table;
	w->cx.txn = needs_snapshot(w, q, txn) ? w->txn : NULL;
	if (w->cx.txn)
		sql_txn_snapshot(w->txn, w->cx.server->meta);
	if (!in->compose)
		return 0;
	rc = in->compose(in->arg, &w->cx, txn, in, w->err);
	if (rc == 0 && in->txn) /* only now is its name known */
		rc = sql_binding_target(w->cx.binding, in->db, in->table, txn, w->err);
	return rc == 0 ? sql_insert_parse(q, in) : rc;
}

static int64_t definition_version(const struct write *w)
{
	_cleanup_meta_rdunlock_ struct meta *locked = w->cx.server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(locked, w->table);
	return t ? t->definition : 0;
}

static int attempt(struct write *w)
{
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &w->cx, .err = w->err };
	_cleanup_meta_txn_ struct meta_txn_begun txn = { 0 };
	_cleanup_json_ json_t *answer = NULL;
	struct sql_insert in = *w->asked;
	w->cx.now_ms = clock_real_ms();
	w->rows = 0;
	int rc = prepare(w, &q, &in, &txn);
	if (rc != 0)
		return rc < 0 ? rc : 0;
	autofree char *into = in.tree && in.whole ? NULL : xasprintf("%s.%s", in.db, in.table);
	sql_query_watch(&q, in.query, into);
	int64_t definition = definition_version(w);
	rc = sql_insert_execute(&q, &in, &txn, &answer);
	w->cx.overflow = sql_query_overflow(&q);
	w->cx.fitting = q.fitting;
	/* It may have read rows of a partition that is newer than those which it can write. */
	if (sql_retry_may_blame_data(rc, w->err) && q.attempt.bound &&
	    count_scans(q.attempt.bound, w->table) && definition != definition_version(w))
		rc = redefined(&in, w->err);
	if (rc == 0)
		rc = finish(w, &q, &in, &txn, answer);
	if (rc == 0)
		sql_warn_losses(&q);
	return sql_query_watched(&q, rc);
}

static int repeat(struct write *w)
{
	const struct deadline by = deadline_in(w->cx.query_timeout_ms);
	struct sql_binding *b = w->cx.binding;
	struct sql_retry retry = { .scope = w->txn->open ? SQL_RETRY_WRITE_IN_TXN : SQL_RETRY_WRITE,
		                   .history = &b->history };
	const bool rebinds =
		w->asked->txn && b == &w->binding; /* a load follows its table under any name */
	for (;;) {
		const int rc = attempt(w);
		if (is_maintenance(w->asked) || deadline_passed(by) ||
		    !sql_retry_again(&retry, sql_retry_cause(rc, rebinds ? NULL : b, w->err)))
			return rc;
		const int64_t turn = w->own.turn; /* keeps the table lock */
		sql_txn_drop(&w->own, w->cx.server->meta, NULL);
		w->own.turn = turn;
		if (rebinds)
			sql_binding_clear(b);
	}
}

int sql_query_insert(const struct sql_query_context *cx, const struct sql_insert *insert,
                     uint64_t *ret_rows, struct err *err)
{
	if (meta_is_external(insert->db))
		return sql_insert_external(cx, insert, ret_rows, err);
	struct write w = { *cx, insert, .id = insert->txn, .err = err };
	struct meta *m = cx->server->meta;
	w.txn = cx->txn && !is_maintenance(insert) ? cx->txn : &w.own;
	w.cx.binding = cx->binding ? cx->binding : &w.binding;
	int rc = repeat(&w);
	sql_binding_clear(&w.binding);
	if (w.id && !insert->txn && !w.handed_over)
		(void)meta_txn_abort(m, w.id, rc < 0 ? err->msg : "no row matched",
		                     &(struct err)ERR_INIT);
	sql_txn_drop(&w.own, m, NULL);
	*ret_rows = w.rows;
	/* A client takes 1213 for a rollback, but the transaction goes on. */
	return rc == SQL_ERR(1213) && w.txn->open ? (err->code = SQL_ERR(1412)) : rc;
}
