#include "engine/sql/write/rewrite_check.h"

#include "engine/catalog/state/files/file_index.h"
#include "engine/catalog/state/open_txn.h"
#include "engine/parser/dialect/syntax.h"
#include "engine/sql/write/probe.h"
#include "lib/data/json.h"

#define FILES "__roost_files"

struct check {
	const struct sql_insert *compaction;
	meta_files before, after;
	struct buf query; /* empty: no column has been altered */
};

static void check_clear(struct check *c)
{
	meta_files_clear(&c->before);
	meta_files_clear(&c->after);
	buf_free(&c->query);
}

static struct plan_table *table_of(const struct meta_table *t, const void *files)
{
	return sql_subset_of_files(t, files, false);
}

static void list_replaced(const struct meta_table *t, const json_t *gone, meta_files *out)
{
	_cleanup_(map_freep) struct map *names = map_new(NULL);
	_cleanup_(meta_files_clear) meta_files all = { 0 };
	DATA_EACH(name, gone)
		map_put(names, json_string_value(name), names);
	meta_files_of(t, &all);
	for (size_t i = 0; i < all.n; i++)
		if (map_get(names, meta_file_name(&all.v[i])))
			vec_push(out, meta_file_copy(&all.v[i]));
}

static int prepare(struct meta *m, const struct sql_txn_part *part, int64_t oldest, struct check *c,
                   struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(m, part->table);
	for (size_t i = 0; t && i < t->n_columns; i++) {
		_cleanup_json_ json_t *name = json_pack("[s]", t->columns[i].name);
		if (!t->columns[i].past || !meta_altered_column(t, oldest, name))
			continue;
		(void)buf_adds(&c->query, c->query.len ? "" : "SELECT concat_ws(', ', count(*)");
		sql_add_name(&c->query, ", count(CASE WHEN ", t->columns[i].name);
		(void)buf_adds(&c->query, " IS NULL THEN 1 END)");
	}
	if (!c->query.len)
		return 0;
	(void)buf_adds(&c->query, ") FROM " FILES);
	list_replaced(t, part->gone, &c->before);
	if (c->before.n != json_array_size(part->gone))
		return meta_txn_conflict(part->db, part->name, err);
	return meta_files_of_write(t, part->pieces, part->schema, &c->after, err);
}

static int count(const struct sql_query_context *cx, const struct sql_txn_part *part,
                 const struct check *c, const meta_files *files, char **ret, struct err *err)
{
	const struct sql_source sources[] = { { FILES, part->table, table_of, files }, { 0 } };
	struct sql_query_context own = *cx;
	own.db = part->db;
	own.session = NULL; /* it needs no privilege, since it reveals no row */
	own.txn = NULL;
	own.modes = 0;
	const struct sql_probe probe = { .text = buf_str(&c->query),
		                         .sources = sources,
		                         .cancelled = c->compaction->cancelled,
		                         .cancelled_arg = c->compaction->cancelled_arg };
	return sql_probe_text(&own, &probe, ret, err);
}

/* As the compaction did, which may have run because one of them is damaged. */
static void ignore_derived_vectors(meta_files *files)
{
	for (size_t i = 0; i < files->n; i++) {
		struct meta_file *f = &files->v[i];
		struct meta_marks *marks = f->tablet ? &f->rowset.marks : &f->object.marks;
		if (marks->resolved)
			*marks = (struct meta_marks){ 0 };
	}
}

int sql_rewrite_check(const struct sql_query_context *cx, const struct sql_insert *in,
                      const struct plan_table *read, const struct sql_txn_part *part,
                      struct err *err)
{
	_cleanup_(check_clear) struct check c = { in, .query = BUF_INIT(SQL_TEXT_MAX) };
	autofree char *before = NULL, *after = NULL;
	int64_t oldest = read->schema;
	for (size_t i = 0; i < read->n_schemas; i++)
		oldest = read->schemas[i] < oldest ? read->schemas[i] : oldest;
	int rc = oldest < read->schema ? prepare(cx->server->meta, part, oldest, &c, err) : 0;
	if (rc < 0 || !c.query.len)
		return rc;
	if (read->derives)
		ignore_derived_vectors(&c.before);
	if (count(cx, part, &c, &c.before, &before, err) < 0 ||
	    count(cx, part, &c, &c.after, &after, err) < 0)
		return err->code;
	if (str_eq(str_of(before), str_of(after)))
		return 0;
	return err_set(err, SQL_ERR(1105),
	               "Could not compact table %s.%s: the numbers of rows and of NULLs in altered "
	               "columns would change from %.200s to %.200s; the files are unchanged",
	               part->db, part->name, before, after);
}
