#include "engine/sql/session/transaction.h"

#include <stdatomic.h>

#include "engine/catalog/meta/txn_lease.h"
#include "engine/catalog/state/files/file_index.h"
#include "engine/common/sqlerr.h"
#include "engine/catalog/state/history.h"
#include "engine/catalog/state/files/vectors.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

void sql_txn_snapshot(struct sql_txn *t, struct meta *m)
{
	if (!t->view)
		t->view = meta_read_view_open(m);
}

bool sql_txn_has_read(const struct sql_txn *t, int64_t table)
{
	for (size_t i = 0; i < t->read.n; i++)
		if (t->read.v[i] == table)
			return true;
	return false;
}

void sql_txn_note_read(struct sql_txn *t, int64_t table)
{
	if (!sql_txn_has_read(t, table))
		vec_push(&t->read, table);
}

int64_t sql_private_version(void)
{
	static _Atomic int64_t last;
	return --last;
}

/* False: one of them is missing, because an abort has let compaction replace it. */
static bool remove_replaced(const struct sql_txn *t, int64_t table, meta_files *files)
{
	_cleanup_(map_freep) struct map *gone = map_new(NULL);
	size_t kept = 0;
	for (size_t i = 0; i < t->parts.n; i++)
		DATA_EACH(name, t->parts.v[i].table == table ? t->parts.v[i].gone : NULL)
			map_put(gone, json_string_value(name), gone);
	for (size_t i = 0; i < files->n; i++) {
		if (map_get(gone, meta_file_name(&files->v[i])))
			meta_file_clear(&files->v[i]);
		else
			files->v[kept++] = files->v[i];
	}
	bool all = files->n - kept >= map_count(gone);
	files->n = kept;
	return all;
}

static bool has_written(const struct sql_txn *t, int64_t table)
{
	for (size_t i = 0; i < t->parts.n; i++)
		if (t->parts.v[i].table == table)
			return true;
	return false;
}

int sql_txn_table(const struct sql_txn *t, const struct meta_table *stored,
                  struct sql_txn_table *ret, struct err *err)
{
	struct meta_table own = *stored;
	*ret = (struct sql_txn_table){ .table = *stored };
	if (!t || stored->view)
		return 0;
	/* A transaction has no snapshot until it reads or writes.
	 * Nobody else writes a temporary table, so it needs no snapshot and may be newer than that.
	 * A snapshot of the history would miss the records that have left the FEs' buffers since. */
	int rc = !t->view || meta_is_temporary(stored->name) || meta_is_history(stored->db)
	                 ? META_VIEW_CURRENT
	                 : meta_read_view_files(t->view, stored, &ret->files, &own.partitions, err);
	if (rc < 0 || (rc == META_VIEW_CURRENT && !has_written(t, stored->id)))
		return rc < 0 ? rc : 0;
	if (rc == META_VIEW_CURRENT) {
		meta_files_of(stored, &ret->files);
		own.partitions = meta_partitions_share(stored->partitions);
	}
	rc = 0;
	_cleanup_json_ json_t *pieces = json_array();
	for (size_t i = 0; rc == 0 && i < t->parts.n; i++) {
		const struct sql_txn_part *p = &t->parts.v[i];
		if (p->table != stored->id)
			continue;
		json_array_extend(pieces, p->pieces);
		rc = meta_files_decode(&own, p->pieces, p->schema, &ret->files, err);
	}
	if (rc == 0 &&
	    !(meta_files_mark(&ret->files, pieces) && remove_replaced(t, stored->id, &ret->files)))
		rc = err_set(err, SQL_ERR(1412),
		             "Cannot read table %s.%s: the transaction was aborted; roll back and "
		             "retry it",
		             stored->db, stored->name);
	own.version = sql_private_version();
	ret->table = meta_table_with(&own, &ret->files);
	ret->differs = true;
	/* A client takes 1213 for a rollback, but the transaction goes on. */
	return rc == SQL_ERR(1213) ? (err->code = SQL_ERR(1412)) : rc;
}

void sql_txn_table_clear(struct sql_txn_table *table)
{
	if (table->differs) {
		meta_partitions_free(table->table.partitions);
		meta_table_slice_clear(&table->table);
	}
	meta_files_clear(&table->files);
}

static void part_clear(struct sql_txn_part *p)
{
	free(p->db);
	free(p->name);
	json_decref(p->pieces);
	json_decref(p->properties);
	json_decref(p->gone);
	json_decref(p->scope);
	json_decref(p->guard);
}

int sql_txn_add(struct sql_txn *t, struct sql_txn_part *part, struct err *err)
{
	if (t->parts.n < META_TXN_PARTS_MAX) {
		vec_push(&t->parts, *part);
		return 0;
	}
	part_clear(part);
	return err_set(
		err, SQL_ERR(1105),
		"A transaction can hold at most %d writes that cannot be combined, such as "
		"updates of a Duplicate Key table; send COMMIT, and then this statement again",
		META_TXN_PARTS_MAX);
}

void sql_txn_move_last(struct sql_txn *t, size_t at)
{
	const struct sql_txn_part part = t->parts.v[at];
	memmove(&t->parts.v[at], &t->parts.v[at + 1], (t->parts.n - 1 - at) * sizeof(part));
	t->parts.v[t->parts.n - 1] = part;
}

void sql_txn_undo(struct sql_txn *t, size_t from, struct meta *m, const char *why)
{
	json_t *writes = json_array();
	bool reachable = true;
	for (size_t i = from; i < t->parts.n; i++) {
		struct sql_txn_part *p = &t->parts.v[i];
		if (why && reachable)
			reachable = meta_txn_abort(m, p->txn, why, &(struct err)ERR_INIT) == 0;
		else if (why) /* this FE aborts it once there is a leader again */
			meta_txn_disown(m, p->txn);
		if (json_array_size(p->pieces))
			json_array_append_new(writes,
			                      json_pack("{s:I, s:O}", "table", (json_int_t)p->table,
			                                "files", p->pieces));
		part_clear(p);
	}
	t->parts.n = from;
	t->folded = t->folded < from ? t->folded : from;
	if (!reachable)
		json_array_clear(writes);
	meta_txn_discard(m, writes);
}

void sql_txn_forget(struct sql_txn *t, int64_t table, struct meta *m)
{
	for (size_t i = t->parts.n; i-- > 0;) {
		if (t->parts.v[i].table != table)
			continue;
		sql_txn_move_last(t, i);
		sql_txn_undo(t, t->parts.n - 1, m, "its table was dropped or truncated");
		DATA_EACH(savepoint, t->savepoints) {
			json_int_t n = data_get_int(savepoint, "parts", 0);
			json_object_set_new(savepoint, "parts", json_integer(n - ((size_t)n > i)));
		}
	}
}

void sql_txn_clear(struct sql_txn *t)
{
	for (size_t i = 0; i < t->parts.n; i++)
		part_clear(&t->parts.v[i]);
	vec_free(&t->parts);
	vec_free(&t->read);
	meta_read_view_close(t->view);
	json_decref(t->savepoints);
	*t = (struct sql_txn){ 0 };
}

void sql_txn_drop(struct sql_txn *t, struct meta *m, const char *why)
{
	sql_txn_undo(t, 0, m, why);
	sql_txn_clear(t);
}
