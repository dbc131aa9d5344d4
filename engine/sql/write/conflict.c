#include "engine/sql/write/conflict.h"

#include "engine/catalog/state/files/file_index.h"
#include "engine/parser/dialect/lex.h"
#include "engine/sql/write/conflict_rows.h"
#include "engine/sql/write/probe.h"
#include "engine/catalog/state/hidden.h"
#include "lib/data/json.h"

enum { PLACE_MAX = 48 };

struct check { /* of one table */
	const struct sql_txn_part *first;
	bool keyed, read, broad;
	bool rewrites, overwrites, adds; /* the kinds of its parts */
	bool yields; /* a lone INSERT OVERWRITE, which is ordered below the plain loads since its snapshot */
	bool whole;         /* it replaces all partitions */
	struct map *scope;  /* else these */
	struct map *places; /* the tablets and partitions of `own` */
	meta_files own, others;
	bool conflicts;
};
typedef VEC(struct check) checks;

static void checks_clear(checks *all)
{
	for (size_t i = 0; i < all->n; i++) {
		map_free(all->v[i].scope);
		map_free(all->v[i].places);
		meta_files_clear(&all->v[i].own);
		meta_files_clear(&all->v[i].others);
	}
	vec_free(all);
}

static const char *place_of(int64_t tablet, int64_t partition, char out[PLACE_MAX])
{
	(void)snprintf(out, PLACE_MAX, "%lld/%lld", (long long)tablet, (long long)partition);
	return out;
}

static struct check *check_of(checks *all, const struct sql_txn_part *part)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].first->table == part->table)
			return &all->v[i];
	vec_push(all, (struct check){ part, .scope = map_new(NULL), .places = map_new(NULL) });
	return &all->v[all->n - 1];
}

/* Tables that the transaction has only added to, without reading them, need none. Nor do temporary ones. */
static void list_checks(const struct sql_txn *t, checks *out)
{
	char key[PLACE_MAX];
	for (const struct sql_txn_part *p = t->parts.v; p != vec_end(&t->parts); p++)
		if ((p->gone || sql_txn_has_read(t, p->table)) && !meta_is_temporary(p->name))
			check_of(out, p)->read = sql_txn_has_read(t, p->table);
	for (const struct sql_txn_part *p = t->parts.v; p != vec_end(&t->parts); p++) {
		for (struct check *c = out->v; c != vec_end(out); c++) {
			if (c->first->table != p->table)
				continue;
			c->broad |= p->broad;
			c->rewrites |= p->kind == META_TXN_REWRITE;
			c->overwrites |= p->kind == META_TXN_OVERWRITE;
			c->adds |= !p->gone;
			c->yields = !t->open && c->overwrites;
			c->whole |= p->gone && !p->scope;
			DATA_EACH(id, p->scope)
				map_put(c->scope, place_of(0, json_integer_value(id), key),
				        c->scope);
		}
	}
}

static int list_own(const struct sql_txn *t, const struct meta_txn_part *parts,
                    const struct meta_table *stored, struct check *c, struct err *err)
{
	char key[PLACE_MAX];
	struct meta_table own = *stored;
	int rc = 0;
	own.partitions = meta_partitions_share(stored->partitions);
	for (size_t i = 0; rc == 0 && i < t->parts.n; i++) {
		size_t from = c->own.n;
		if (t->parts.v[i].table == stored->id)
			rc = meta_files_decode(&own, parts[i].pieces, t->parts.v[i].schema, &c->own,
			                       err);
		for (const struct meta_file *f = c->own.v; from < c->own.n; from++) {
			int64_t partition = meta_file_partition(&f[from]);
			map_put(c->places, place_of(f[from].tablet, partition, key), c->places);
			if (t->parts.v[i].gone)
				map_put(c->scope, place_of(0, partition, key), c->scope);
		}
	}
	meta_partitions_free(own.partitions);
	return rc;
}

/* That another transaction has replaced the same files is found by the catalog. */
static void consider(void *arg, const struct meta_written *w)
{
	struct check *c = arg;
	char key[PLACE_MAX];
	int64_t partition = meta_file_partition(&w->file);
	bool by_key = c->keyed && c->read && c->adds;
	bool in_scope = w->has_file && (c->whole || map_get(c->scope, place_of(0, partition, key)));
	if (w->blind)
		c->conflicts |= in_scope && c->keyed && !c->yields;
	else
		c->conflicts |= c->broad || (by_key && w->removes) ||
		                (in_scope && (c->keyed || c->overwrites));
	if (by_key && w->has_file && map_get(c->places, place_of(w->file.tablet, partition, key)))
		vec_push(&c->others, meta_file_copy(&w->file));
}

/* Under the read lock. */
static int compare(const struct sql_txn *t, struct meta *m, struct meta_txn_part *parts,
                   int64_t checked, struct check *c, struct err *err)
{
	const struct meta_table *stored = meta_table_by_id(m, c->first->table);
	if (!stored)
		return meta_txn_conflict(c->first->db, c->first->name, err);
	c->keyed = stored->keys_type != META_KEYS_DUPLICATE;
	if (!c->keyed && !c->rewrites && !c->overwrites)
		return 0;
	for (size_t i = 0; i < t->parts.n; i++) {
		if (t->parts.v[i].table != stored->id || !(c->keyed || t->parts.v[i].gone))
			continue;
		parts[i].read = stored->version;
		parts[i].exact = c->keyed && !c->yields;
	}
	int rc = list_own(t, parts, stored, c, err);
	bool known = meta_read_view_since(t->view, stored->id, checked, consider, c);
	if (rc == 0 && (c->conflicts || (!known && (c->keyed || c->overwrites || c->broad))))
		rc = meta_txn_conflict(c->first->db, c->first->name, err);
	return rc;
}

/* == keys ==================================================================================================== */
/* Every row of the files, tombstones too. */
static struct plan_table *all_rows(const struct meta_table *t, const void *arg)
{
	_cleanup_(meta_table_slice_clear) struct meta_table rows = meta_table_with(t, arg);
	rows.keys_type = META_KEYS_DUPLICATE;
	rows.partitions = NULL;
	for (size_t i = 0; i < rows.n_tablets; i++)
		for (size_t k = 0; k < rows.tablets[i].n_rowsets; k++)
			rows.tablets[i].rowsets[k].deletes = false;
	for (size_t i = 0; i < rows.n_objects; i++)
		rows.objects[i].deletes = false;
	struct plan_table *copy = plan_table_copy(&rows);
	sql_subset_skip_empty(copy);
	return copy;
}

static int write_join(struct meta *m, const struct check *c, struct buf *out, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(m, c->first->table);
	if (!t)
		return meta_txn_conflict(c->first->db, c->first->name, err);
	(void)buf_adds(out, "SELECT count(*) FROM `__roost_own` AS a LEFT SEMI JOIN "
	                    "`__roost_others` AS b ON ");
	for (size_t i = 0, n = 0; i < t->n_columns; i++) {
		if (!t->columns[i].key)
			continue;
		(void)buf_adds(out, n++ ? " AND a." : "a.");
		buf_add_quoted(out, t->columns[i].name, '`');
		(void)buf_adds(out, t->columns[i].nullable ? " <=> b." : " = b.");
		buf_add_quoted(out, t->columns[i].name, '`');
	}
	return 0;
}

static struct sql_query_context probe_context(const struct sql_query_context *cx,
                                              const struct check *c)
{
	struct sql_query_context own = *cx;
	own.db = c->first->db;
	own.session = NULL; /* it needs no privilege, since it reveals no row */
	own.txn = NULL;
	own.modes = 0;
	return own;
}

static int compare_keys(const struct sql_query_context *cx, const struct check *c, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	const struct sql_source sources[] = {
		{ "__roost_own", c->first->table, all_rows, &c->own },
		{ "__roost_others", c->first->table, all_rows, &c->others },
		{ 0 },
	};
	const struct sql_query_context own = probe_context(cx, c);
	int64_t shared = 0;
	int rc = write_join(cx->server->meta, c, &text, err);
	if (rc == 0)
		rc = sql_probe_count(
			&own, &(struct sql_probe){ .text = buf_str(&text), .sources = sources },
			&shared, err);
	return rc == 0 && shared ? meta_txn_conflict(c->first->db, c->first->name, err) : rc;
}

/* A single statement runs again instead. */
static int compare_rows(const struct sql_query_context *cx, const struct sql_txn *t,
                        const struct meta_txn_part *parts, const struct check *c, struct err *err)
{
	if (!t->open || c->keyed || !c->rewrites)
		return 0;
	const struct sql_query_context own = probe_context(cx, c);
	_cleanup_json_ json_t *pieces = json_array();
	bool overlap = false;
	for (size_t i = 0; i < t->parts.n; i++)
		DATA_EACH(piece, t->parts.v[i].table == c->first->table ? parts[i].pieces : NULL)
			json_array_append(pieces, piece);
	int rc = sql_conflict_rows(&own, c->first->table, pieces, &overlap, err);
	return overlap ? meta_txn_conflict(c->first->db, c->first->name, err) : rc;
}

int sql_conflict_check(const struct sql_query_context *cx, const struct sql_txn *t,
                       struct meta_txn_part *parts, int64_t *checked, struct err *err)
{
	struct meta *m = cx->server->meta;
	_cleanup_(checks_clear) checks all = { 0 };
	int rc = 0;
	list_checks(t, &all);
	if (!all.n)
		return 0;
	meta_rdlock(m);
	int64_t now = meta_read_view_now(t->view);
	for (size_t i = 0; rc == 0 && i < all.n; i++)
		rc = compare(t, m, parts, *checked, &all.v[i], err);
	meta_rdunlock(m);
	for (size_t i = 0; rc == 0 && i < all.n; i++)
		rc = all.v[i].others.n ? compare_keys(cx, &all.v[i], err)
		                       : compare_rows(cx, t, parts, &all.v[i], err);
	if (rc == 0)
		*checked = now;
	return rc;
}
