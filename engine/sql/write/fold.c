#include "engine/sql/write/fold.h"

#include "engine/catalog/meta/ids_conflict.h"
#include "engine/catalog/state/files/vectors.h"
#include "engine/catalog/state/level.h"
#include "engine/sql/query/external/await.h"
#include "engine/sql/query/fileset/subset.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/write/copy.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

#define WRITTEN "__roost_written"

enum {
	FOLD_WRITES = 64,
	/* A larger write is not copied again. */
	SMALL_BYTES = 4 << 20,
	SMALL_FILES = 256,
};

/* The last writes of one table. No later write can refer to their files. */
struct run {
	const struct sql_txn_part *last;
	VEC(size_t) places; /* Their indexes among the parts, in descending order. */
	json_t *pieces;     /* Their rowsets or objects, oldest first. */
	meta_files files;
	bool changes, broad, deletes;
};

static void run_clear(struct run *r)
{
	vec_free(&r->places);
	json_decref(r->pieces);
	meta_files_clear(&r->files);
}

static bool is_foldable(const struct sql_txn_part *p)
{
	DATA_EACH(piece, p->pieces)
		if (meta_is_vector(piece))
			return false;
	return (p->kind == META_TXN_APPEND || p->kind == META_TXN_CHANGE) && !p->labelled &&
	       !p->gone && !p->properties && !p->guard && p->bytes <= SMALL_BYTES &&
	       json_array_size(p->pieces) <= SMALL_FILES;
}

static void find_run(const struct sql_txn *t, size_t from, int64_t table, struct run *r)
{
	for (size_t i = t->parts.n; i-- > from;) {
		const struct sql_txn_part *p = &t->parts.v[i];
		if (p->table != table)
			continue;
		r->last = r->last ? r->last : p;
		if (!is_foldable(p) || p->schema != r->last->schema)
			break;
		vec_push(&r->places, i);
		r->changes |= p->kind == META_TXN_CHANGE;
		r->broad |= p->broad;
	}
	for (size_t i = r->places.n; i-- > 0;)
		json_array_extend(r->pieces, t->parts.v[r->places.v[i]].pieces);
	DATA_EACH(piece, r->pieces)
		r->deletes |= data_get_bool(piece, "deletes", false);
}

static int list_files(struct meta *m, const struct sql_txn *t, struct run *r, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *stored = meta_table_by_id(m, r->last->table);
	if (!stored || stored->schema != r->last->schema)
		return meta_txn_conflict(r->last->db, r->last->name, err);
	struct meta_table own = *stored;
	own.partitions = meta_partitions_share(stored->partitions);
	int rc = 0;
	for (size_t i = r->places.n; rc == 0 && i-- > 0;)
		rc = meta_files_decode(&own, t->parts.v[r->places.v[i]].pieces, own.schema,
		                       &r->files, err);
	meta_partitions_free(own.partitions);
	return rc;
}

static struct plan_table *written_rows(const struct meta_table *t, const void *run)
{
	const struct run *r = run;
	return sql_subset_of_files(t, &r->files, r->deletes);
}

/* The copy becomes the only part of `into`. */
static int copy_run(struct sql_session *s, const struct run *r, struct sql_txn *into,
                    struct err *err)
{
	char id[SQL_QUERY_ID];
	const struct sql_query_context of_session = sql_session_write_context(s);
	struct sql_query_context cx = sql_query_sibling(&of_session, id);
	cx.session = NULL; /* The copy needs no privilege, because it reveals no row. */
	cx.binding = NULL;
	cx.txn = into;
	cx.modes = 0;
	cx.cached = cx.rewrites = cx.keep_profile = false;
	const struct sql_source sources[] = { { WRITTEN, r->last->table, written_rows, r }, { 0 } };
	const struct sql_insert insert = { .db = r->last->db,
		                           .table = r->last->name,
		                           .kind = r->changes ? META_TXN_CHANGE : META_TXN_APPEND,
		                           .takes = r->deletes,
		                           .sources = sources };
	if (sql_copy_rows(&cx, &insert, WRITTEN, &(uint64_t){ 0 }, err) < 0)
		return err->code;
	struct sql_txn_part *copy = into->parts.v;
	if (into->parts.n != 1 || copy->table != r->last->table || copy->schema != r->last->schema)
		return meta_txn_conflict(r->last->db, r->last->name, err);
	copy->broad = r->broad;
	meta_inherit_id_ranges(copy->pieces, r->pieces, "generated_ids");
	return 0;
}

static int fold_run(struct sql_session *s, struct run *r, struct sql_txn *copy, struct err *err)
{
	struct meta *m = s->server->meta;
	struct sql_txn *t = &s->txn;
	_cleanup_json_ json_t *txns = json_array();
	for (size_t i = 0; i < r->places.n; i++)
		json_array_append_new(txns, json_integer(t->parts.v[r->places.v[i]].txn));
	if (list_files(m, t, r, err) < 0 || copy_run(s, r, copy, err) < 0 ||
	    meta_txn_release(m, txns, err) < 0)
		return err->code;
	for (size_t i = 0; i < r->places.n; i++)
		sql_txn_move_last(t, r->places.v[i]);
	sql_txn_undo(t, t->parts.n - r->places.n, m, NULL);
	vec_push(&t->parts, copy->parts.v[--copy->parts.n]);
	return 0;
}

/* Small writes to object storage need no CN, but their copy does. It waits for one only if the transaction is nearly full. */
static bool is_postponed(struct sql_session *s, int64_t table)
{
	const struct sql_query_context cx = sql_session_write_context(s);
	if (s->txn.parts.n + FOLD_WRITES >= META_TXN_PARTS_MAX ||
	    sql_has_worker(&cx, 1U << META_CN))
		return false;
	_cleanup_meta_rdunlock_ struct meta *locked = s->server->meta;
	meta_rdlock(locked);
	const struct meta_table *stored = meta_table_by_id(locked, table);
	return stored && stored->storage == META_BUCKET;
}

static void fold_table(struct sql_session *s, size_t from, int64_t table)
{
	_cleanup_(run_clear) struct run r = { .pieces = json_array() };
	struct sql_txn copy = { .open = true };
	struct err err = ERR_INIT;
	find_run(&s->txn, from, table, &r);
	if (r.places.n > 1 && !is_postponed(s, table) && fold_run(s, &r, &copy, &err) < 0)
		log_info("table=%s.%s could not combine a transaction's writes: %s", r.last->db,
		         r.last->name, err.msg);
	sql_txn_drop(&copy, s->server->meta, err.msg);
}

void sql_fold_writes(struct sql_session *s)
{
	struct sql_txn *t = &s->txn;
	const json_t *savepoint = json_array_get(t->savepoints, json_array_size(t->savepoints) - 1);
	const size_t from = (size_t)data_get_int(savepoint, "parts", 0);
	if (t->parts.n < (from > t->folded ? from : t->folded) + FOLD_WRITES ||
	    !meta_level_reached(s->server->meta, META_LEVEL_21))
		return;
	_cleanup_json_ json_t *tables = json_array();
	for (size_t i = from; i < t->parts.n; i++)
		if (!data_find_int(tables, "id", t->parts.v[i].table))
			json_array_append_new(
				tables, json_pack("{s:I}", "id", (json_int_t)t->parts.v[i].table));
	DATA_EACH(table, tables)
		fold_table(s, from, data_get_int(table, "id", 0));
	t->folded = t->parts.n;
}
