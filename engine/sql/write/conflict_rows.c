#include "engine/sql/write/conflict_rows.h"

#include "engine/catalog/state/files/vectors.h"
#include "engine/common/rpc.h"
#include "engine/sql/query/fileset/marks.h"
#include "engine/sql/write/probe.h"
#include "engine/sql/session/transaction.h"
#include "lib/data/json.h"

struct comparison {
	json_t *stale;    /* {name of a data file with unseen vectors: its deleted rows} */
	meta_files files; /* those files with the vectors of both sides */
	int64_t deleted;  /* the sum over all these vectors */
	bool exceeds;     /* they name more rows than a file has */
};

static void comparison_clear(struct comparison *c)
{
	json_decref(c->stale);
	meta_files_clear(&c->files);
}

static void find_stale(const struct meta_table *t, const json_t *pieces, struct comparison *c)
{
	_cleanup_json_ json_t *seen = json_object(), *own = json_object();
	DATA_EACH(piece, pieces) {
		const char *of = data_text(piece, "marks.of");
		json_object_set(seen, of, data_get(piece, "marks.seen"));
		json_object_set_new(own, of,
		                    json_integer(json_integer_value(json_object_get(own, of)) +
		                                 data_get_int(piece, "marks.deleted", 0)));
	}
	meta_file_places places = meta_files_named(t, seen);
	for (size_t i = 0; i < places.n; i++) {
		const struct meta_file_ref f = meta_file_at(t, places.v[i]);
		const json_int_t theirs = (json_int_t)f.marks->deleted,
				 ours = json_integer_value(json_object_get(own, f.name));
		if (theirs == json_integer_value(json_object_get(seen, f.name)))
			continue;
		json_object_set_new(c->stale, f.name, json_integer(theirs));
		c->deleted += theirs + ours;
		c->exceeds |= (uint64_t)ours > *f.rows;
	}
	vec_free(&places);
}

static int list_files(struct meta *m, int64_t table, const json_t *pieces, struct comparison *c,
                      struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(m, table);
	if (t && sql_marks_possible(t)) /* else the catalog decides by file */
		find_stale(t, pieces, c);
	if (!t || !json_object_size(c->stale))
		return 0;
	meta_file_places places = meta_files_with_vectors(t, c->stale, &(size_t){ 0 });
	_cleanup_(meta_table_slice_clear) struct meta_table slice = meta_table_slice_at(t, &places);
	vec_free(&places);
	meta_files_of(&slice, &c->files);
	_cleanup_json_ json_t *vectors = json_array();
	DATA_EACH(piece, pieces)
		if (json_object_get(c->stale, data_text(piece, "marks.of")))
			json_array_append(vectors, piece);
	(void)meta_files_mark(&c->files, vectors);
	return meta_files_of_write(t, vectors, t->schema, &c->files, err);
}

static struct plan_table *hidden_rows(const struct meta_table *t, const void *files)
{
	_cleanup_(meta_table_slice_clear) struct meta_table rows = meta_table_with(t, files);
	rows.version = sql_private_version();
	struct plan_table *copy = plan_table_copy(&rows);
	/* If this fails, so does the query, which names the row id. */
	(void)sql_marks_number(copy, SQL_MARKS_RENEW, &(struct err)ERR_INIT);
	sql_subset_skip_empty(copy);
	return copy;
}

int sql_conflict_rows(const struct sql_query_context *cx, int64_t table, const json_t *pieces,
                      bool *ret_overlap, struct err *err)
{
	_cleanup_(comparison_clear) struct comparison c = { .stale = json_object() };
	const struct sql_source sources[] = { { "__roost_hidden", table, hidden_rows, &c.files },
		                              { 0 } };
	/* The expression keeps the count from being answered by the catalog. */
	const struct sql_probe count = { STR_LIT("SELECT count(nullif(" RPC_ROW_ID
		                                 ", 0)) FROM __roost_hidden"),
		                         .sources = sources };
	int64_t hidden = 0;
	int rc = list_files(cx->server->meta, table, pieces, &c, err);
	if (rc == 0 && c.deleted && !c.exceeds)
		rc = sql_probe_count(cx, &count, &hidden, err);
	if (rc < 0)
		return rc;
	*ret_overlap = hidden != c.deleted;
	DATA_EACH(piece, *ret_overlap ? NULL : pieces)
		if (data_get(piece, "marks.seen"))
			json_object_set(json_object_get(piece, "marks"), "seen",
			                json_object_get(c.stale, data_text(piece, "marks.of")));
	return 0;
}
