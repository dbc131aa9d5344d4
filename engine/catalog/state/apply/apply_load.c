#include "engine/catalog/state/state.h"

#include "engine/catalog/state/open_txn.h"
#include "engine/catalog/state/load_job.h"
#include "engine/catalog/state/files/origin.h"
#include "engine/catalog/state/files/file_index.h"
#include "engine/catalog/state/files/files.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/files/vectors.h"
#include "engine/common/rpc.h"
#include "lib/data/json.h"

enum { REASON_MAX = 1024 };

/* What a load brings, checked before anything changes. */
struct pieces {
	size_t n;
	struct meta_rowset *rowsets; /* META_LOCAL, with their tablets */
	struct meta_tablet **tablets;
	struct meta_object *objects; /* META_BUCKET */
	const json_t *said;          /* borrowed */
};

static void pieces_free(struct pieces *p)
{
	for (size_t i = 0; p->objects && i < p->n; i++) {
		free(p->objects[i].key);
		free(p->objects[i].etag);
	}
	free(p->rowsets);
	free(p->tablets);
	free(p->objects);
}

static int decode_rowset(const json_t *j, struct meta_table *t, struct pieces *out, struct err *err)
{
	int64_t id = 0;
	int rc = meta_int(j, "tablet", 1, INT64_MAX, &id, err);
	if (rc == 0)
		rc = meta_rowset_decode(j, &out->rowsets[out->n], err);
	if (rc < 0)
		return rc;
	if (id < t->tablets[0].id || id > t->tablets[t->n_tablets - 1].id)
		return err_set(err, SQL_ERR(1105), "tablet %lld is not of table %s.%s",
		               (long long)id, t->db, t->name);
	out->tablets[out->n++] = &t->tablets[id - t->tablets[0].id];
	return 0;
}

static int check_files(const struct meta_state *s, const json_t *p, const char *field,
                       struct err *err)
{
	const json_t *list = json_object_get(p, field);
	size_t max = s->command_version < 12 ? META_PIECES_MAX_11 : META_PIECES_MAX;
	if (!json_is_array(list))
		return err_set(err, SQL_ERR(1105), "%s: must be a list", field);
	if (json_array_size(list) <= max)
		return 0;
	return err_cause(err, RPC_CAUSE_LIMIT,
	                 err_set(err, SQL_ERR(1105),
	                         "One write cannot add or replace more than %zu files; write fewer "
	                         "partitions at a time",
	                         max));
}

static int decode_pieces(const struct meta_state *s, const json_t *p, struct meta_table *t,
                         struct pieces *out, struct err *err)
{
	const char *field = t->storage == META_LOCAL ? "rowsets" : "objects";
	const json_t *list = json_object_get(p, field);
	size_t n = json_array_size(list);
	if (check_files(s, p, field, err) < 0)
		return SQL_ERR(1105);
	out->rowsets = xcalloc(n + 1, sizeof(*out->rowsets));
	out->tablets = xcalloc(n + 1, sizeof(struct meta_tablet *));
	out->objects = xcalloc(n + 1, sizeof(*out->objects));
	out->said = list;
	int rc = meta_partitions_check(s, t, list, err);
	for (size_t i = 0; rc == 0 && i < n; i++) {
		const json_t *j = json_array_get(list, i);
		if (t->storage == META_LOCAL) {
			rc = decode_rowset(j, t, out, err);
		} else {
			rc = meta_object_decode(j, &out->objects[out->n], err);
			out->n += rc == 0;
		}
	}
	return rc;
}

/* By version, which is not the newest where pieces take the place of others. */
static size_t insert_rowset(struct meta_tablet *tablet, const struct meta_rowset *r, int64_t after)
{
	tablet->rowsets =
		xreallocarray(tablet->rowsets, tablet->n_rowsets + 1, sizeof(*tablet->rowsets));
	size_t at = tablet->n_rowsets++;
	for (; at > 0 && tablet->rowsets[at - 1].version > after; at--)
		tablet->rowsets[at] = tablet->rowsets[at - 1];
	tablet->rowsets[at] = *r;
	return at;
}

static void note_added(struct meta_file_change *change, struct meta_file_place place, uint64_t rows,
                       uint64_t bytes)
{
	vec_push(&change->places, place);
	change->rows += rows;
	change->bytes += bytes;
}

/* Cannot fail: takes over what the pieces own. They follow all up to version `after`. */
static void add_pieces(struct meta_table *t, struct pieces *p, int64_t version, int64_t after,
                       int64_t schema, struct meta_file_change *change)
{
	for (size_t i = 0; t->storage == META_LOCAL && i < p->n; i++) {
		p->rowsets[i].version = version;
		p->rowsets[i].schema = schema;
		const struct meta_rowset *r = &p->rowsets[i];
		size_t at = insert_rowset(p->tablets[i], r, after);
		note_added(change,
		           (struct meta_file_place){ (uint32_t)(p->tablets[i] - t->tablets),
		                                     (uint32_t)at, r->partition },
		           r->rows, r->bytes);
	}
	if (t->storage == META_LOCAL || p->n == 0)
		return;
	t->objects = xreallocarray(t->objects, t->n_objects + p->n, sizeof(*t->objects));
	for (size_t i = 0; i < p->n; i++) {
		p->objects[i].write = meta_write_id(p->said);
		p->objects[i].version = version;
		p->objects[i].schema = schema;
		size_t at = t->n_objects++;
		for (; at > 0 && t->objects[at - 1].version > after; at--)
			t->objects[at] = t->objects[at - 1];
		t->objects[at] = p->objects[i];
		note_added(change,
		           (struct meta_file_place){ 0, (uint32_t)at, p->objects[i].partition },
		           p->objects[i].rows, p->objects[i].bytes);
	}
	p->n = 0; /* key and etag have a new owner */
}

static int decode_load(const json_t *p, struct meta_load **ret, struct err *err)
{
	_cleanup_(meta_load_freep) struct meta_load *l = xcalloc(1, sizeof(*l));
	const char *db = meta_name(p, "db", err);
	const char *label = db ? meta_name(p, "label", err) : NULL;
	if (!label)
		return SQL_ERR(1064);
	int rc = meta_int(p, "txn", 1, INT64_MAX, &l->txn, err);
	if (rc == 0)
		rc = meta_int(p, "ts", 0, INT64_MAX, &l->ts, err);
	if (rc < 0)
		return rc;
	const char *user = data_get_str(p, "user");
	l->generated = data_get_bool(p, "generated", false);
	l->db = xstrdup(db);
	l->label = xstrdup(label);
	l->user = user ? xstrndup(user, META_NAME_MAX) : xstrdup("");
	*ret = TAKE_PTR(l);
	return 0;
}

static int changed_meanwhile(const struct meta_table *t, struct err *err)
{
	return err_set(err, SQL_ERR(1213),
	               "Table %s.%s was changed by another statement meanwhile; try restarting "
	               "this one",
	               t->db, t->name);
}

/* == replacing =============================================================================================== */
/* *ret: the names that leave. A statement saw all of them: when one is gone, what it wrote is of another table. */
static int decode_gone(const json_t *p, const struct meta_table *t, json_t **ret, struct err *err)
{
	json_t *gone = *ret = json_object();
	DATA_EACH(name, json_object_get(p, "gone"))
		if (json_object_set_new(gone, json_string_value(name), json_true()) < 0)
			return err_set(err, SQL_ERR(1105), "gone: names are wanted");
	meta_file_places there = meta_files_named(t, gone);
	bool all = there.n == json_object_size(gone);
	vec_free(&there);
	return all ? 0 : changed_meanwhile(t, err);
}

/* Returns the version of a data file, and 0 for a delete vector, which has no place in the order of rows. */
static int64_t retire_piece(struct meta_state *s, struct meta_table *t, struct meta_file_place at,
                            json_t *origins, struct meta_file_change *change)
{
	const struct meta_file_ref f = meta_file_at(t, at);
	if (!f.marks->vector)
		meta_origin_add_input(origins, f.partition,
		                      meta_origin(*f.origin, f.tablet, f.name));
	meta_retire(s, t, t->n_tablets ? &t->tablets[at.list] : NULL, f.name);
	change->rows -= *f.rows;
	if (t->n_tablets) {
		change->bytes -= t->tablets[at.list].rowsets[at.position].bytes;
	} else {
		change->bytes -= t->objects[at.position].bytes;
		free(t->objects[at.position].key);
		free(t->objects[at.position].etag);
	}
	return f.marks->vector ? 0 : f.version;
}

/* Removes `n` ascending places from an array. */
static void close_gaps(void *array, size_t *length, size_t size, const struct meta_file_place *gaps,
                       size_t n)
{
	for (size_t i = 0; i < n; i++) {
		size_t from = gaps[i].position + 1,
		       end = i + 1 < n ? gaps[i + 1].position : *length;
		memmove((char *)array + (from - i - 1) * size, (char *)array + from * size,
		        (end - from) * size);
	}
	*length -= n;
}

/* Gives the version of the newest that left; 1: none did. */
static int64_t drop_pieces(struct meta_state *s, struct meta_table *t, const json_t *gone,
                           json_t *origins, struct meta_file_change *change)
{
	const meta_file_places all = change->places = meta_files_named(t, gone);
	int64_t newest = 1;
	for (size_t first = 0, end = 0; first < all.n; first = end) {
		const size_t list = all.v[first].list;
		for (; end < all.n && all.v[end].list == list; end++) {
			int64_t version = retire_piece(s, t, all.v[end], origins, change);
			newest = version > newest ? version : newest;
		}
		if (t->n_tablets)
			close_gaps(t->tablets[list].rowsets, &t->tablets[list].n_rowsets,
			           sizeof(struct meta_rowset), all.v + first, end - first);
		else
			close_gaps(t->objects, &t->n_objects, sizeof(*t->objects), all.v, all.n);
	}
	return newest;
}

/* The schema that the pieces were written under. */
static int decode_schema(const json_t *p, const struct meta_table *t, int64_t *ret, struct err *err)
{
	if (json_object_get(p, "schema") && meta_int(p, "schema", 0, t->schema, ret, err) < 0)
		return err->code;
	if (*ret >= t->schema_least)
		return 0;
	return err_set(err, SQL_ERR(1213),
	               "A column of table %s.%s changed type during the write; try restarting this "
	               "statement or load",
	               t->db, t->name);
}

/* == ends ==================================================================================================== */
/* A load that can be made visible: whatever could refuse it has been looked at. */
struct ready {
	struct meta_load *load; /* NULL: it is already */
	struct meta_table *table;
	struct pieces pieces;
	json_t *gone;           /* NULL: it only adds */
	json_t *properties;     /* borrowed, or NULL */
	const json_t *resolved; /* likewise */
	bool marks;             /* it changes delete vectors */
	int64_t schema, version;
	int64_t before; /* in logs of format 12: it joins that version, ahead of its files */
	bool changes;   /* it has read the table */
	bool compaction;
};

static void ready_clear(struct ready *r)
{
	pieces_free(&r->pieces);
	json_decref(r->gone);
	meta_load_free(r->load);
}

/* 0, or the version at which it became visible before, or an error. */
static int64_t decode_label(struct meta_state *s, const json_t *p, struct meta_load **ret,
                            struct err *err)
{
	_cleanup_(meta_load_freep) struct meta_load *l = NULL;
	int64_t rows = 0, bytes = 0;
	int rc = decode_load(p, &l, err);
	if (rc == 0)
		rc = meta_int(p, "table", 1, INT64_MAX, &l->table, err);
	if (rc == 0)
		rc = meta_int(p, "rows", 0, INT64_MAX, &rows, err);
	if (rc == 0)
		rc = meta_int(p, "bytes", 0, INT64_MAX, &bytes, err);
	if (rc < 0)
		return rc;
	const struct meta_load *same = meta_state_load(s, l->db, l->label);
	if (same && same->txn == l->txn && strcmp(same->state, "FINISHED") == 0)
		return same->version;
	if (same && (same->txn == l->txn || strcmp(same->state, "FINISHED") == 0))
		return err_set(err, SQL_ERR(1105), "Label [%s] is %s already", l->label,
		               same->state);
	l->rows = (uint64_t)rows;
	l->bytes = (uint64_t)bytes;
	*ret = TAKE_PTR(l);
	return 0;
}

static int check_vectors(const struct meta_state *s, const json_t *p, struct ready *r,
                         struct err *err)
{
	r->resolved = json_object_get(p, "resolved");
	r->marks = r->resolved != NULL;
	DATA_EACH(piece, r->pieces.said)
		r->marks |= meta_is_vector(piece);
	if (r->marks && s->level < META_LEVEL_15)
		return err_set(err, SQL_ERR(1105), "Delete vectors need feature level 15");
	return (!r->marks && !r->gone) ||
	                       meta_vectors_current(r->table, r->pieces.said,
	                                            json_object_get(p, "gone"), r->resolved)
	               ? 0
	               : changed_meanwhile(r->table, err);
}

/* Changes nothing; the caller clears ret, whatever comes of it. */
static int prepare(struct meta_state *s, const json_t *p, struct ready *ret, struct err *err)
{
	int64_t read = 0, rc64 = decode_label(s, p, &ret->load, err);
	if (rc64) {
		ret->version = rc64;
		return rc64 < 0 ? (int)rc64 : 0;
	}
	struct meta_table *t = ret->table = meta_state_table_by_id(s, ret->load->table);
	/* The rows of a prepared load follow their table into the recycle bin, or are dropped with it. */
	bool prepared = s->level >= META_LEVEL_13 && data_get_bool(p, "prepared", false);
	if (!t && prepared)
		return 0;
	if (!t || (t->discarded_ts && !prepared))
		return err_set(err, SQL_ERR(1146), "Table %lld doesn't exist any more",
		               (long long)ret->load->table);
	int rc = decode_schema(p, t, &ret->schema, err);
	if (rc == 0 && json_object_get(p, "read"))
		rc = meta_int(p, "read", 1, INT64_MAX, &read, err);
	if (rc == 0 && read && read < t->changed)
		rc = changed_meanwhile(t, err);
	if (rc == 0 && json_object_get(p, "before"))
		rc = meta_int(p, "before", 2, t->version, &ret->before, err);
	if (rc == 0)
		rc = decode_pieces(s, p, t, &ret->pieces, err);
	if (rc == 0 && json_object_get(p, "gone") && (rc = check_files(s, p, "gone", err)) == 0)
		rc = decode_gone(p, t, &ret->gone, err);
	if (rc == 0)
		rc = check_vectors(s, p, ret, err);
	ret->changes = read > 0;
	ret->compaction = data_is(p, "kind", "compaction");
	ret->properties = json_object_get(p, "properties");
	return rc < 0 ? rc : meta_progress_check(s, t, ret->properties, err);
}

/* In a copy: others may hold the old ones. */
static void set_properties(struct meta_table *t, json_t *changes)
{
	_cleanup_json_ json_t *old = t->properties;
	const char *name;
	json_t *value;
	t->properties = json_copy(old);
	json_object_foreach(changes, name, value)
	{
		(void)(json_is_string(value)
		               ? json_object_set_new(t->properties, name, json_copy(value))
		               : json_object_del(t->properties, name));
	}
}

static void add_to_journal(struct meta_journal *j, const struct ready *r)
{
	struct meta_written w = { .table = r->table->id,
		                  .blind = !r->gone && !r->changes,
		                  .removes = r->gone != NULL };
	if (!r->pieces.n)
		vec_push(&j->entries, w);
	w.has_file = true;
	for (size_t i = 0; i < r->pieces.n; i++) {
		if (r->table->storage == META_LOCAL) {
			w.file = (struct meta_file){ r->pieces.tablets[i]->id,
				                     .rowset = r->pieces.rowsets[i] };
			w.file.rowset.schema = r->schema;
		} else {
			w.file = meta_file_copy(
				&(struct meta_file){ .object = r->pieces.objects[i] });
			w.file.object.schema = r->schema;
		}
		vec_push(&j->entries, w);
	}
}

static void change_table(struct meta_state *s, struct ready *r)
{
	struct meta_table *t = r->table;
	struct meta_load *l = r->load;
	r->version = l->version = ++t->version;
	t->rows += l->rows;
	t->bytes += l->bytes;
	_cleanup_json_ json_t *origins = json_object();
	struct meta_file_change change = { 0 };
	/* Where a key counts once, rows that were loaded meanwhile are newer than those that take others' place. */
	int64_t newest = r->gone ? drop_pieces(s, t, r->gone, origins, &change) : l->version;
	bool once = t->keys_type != META_KEYS_DUPLICATE && !r->resolved;
	if (r->marks)
		meta_vectors_commit(t, r->pieces.said, r->resolved,
		                    meta_origin(0, l->txn + l->ts, l->label), &change);
	for (size_t i = 0; i < r->pieces.n; i++) {
		const json_t *said = json_array_get(r->pieces.said, i);
		int64_t partition = meta_partition_of(s, t, json_object_get(said, "partition"));
		if (!meta_is_vector(said))
			meta_partition_widen(t, partition, json_object_get(said, "bounds"));
		r->pieces.rowsets[i].partition = r->pieces.objects[i].partition = partition;
		meta_origin_count_output(origins, partition);
	}
	for (size_t i = 0; data_get_bool(json_array_get(r->pieces.said, i), "compacted", false);
	     i++)
		r->pieces.rowsets[i].origin = r->pieces.objects[i].origin =
			meta_origin_of_output(origins, r->pieces.rowsets[i].partition, !once);
	if (s->journal && !r->compaction)
		add_to_journal(s->journal, r);
	int64_t version = r->before ? r->before : once ? newest : l->version;
	add_pieces(t, &r->pieces, version, version - (r->before > 0), r->schema, &change);
	meta_file_index_commit(t, &change);
	vec_free(&change.places);
	if (r->gone || r->marks)
		meta_file_index_count(t);
	if (r->properties)
		set_properties(t, r->properties);
	if (r->changes)
		t->changed = l->version;
}

/* Cannot fail. */
static void finish(struct meta_state *s, struct ready *r)
{
	struct meta_load *l = r->load;
	if (!l)
		return;
	l->state = xstrdup("FINISHED");
	l->reason = xstrdup("");
	r->version = l->version = 1;
	if (r->table)
		change_table(s, r);
	(void)meta_state_close_txn(s, l->txn);
	meta_state_add_load(s, TAKE_PTR(r->load));
}

static int commit_load(struct meta_state *s, const json_t *p, json_t **ret_result, struct err *err)
{
	struct ready r = { 0 };
	int rc = prepare(s, p, &r, err);
	if (rc == 0) {
		finish(s, &r);
		*ret_result = json_pack("{s:I}", "version", (json_int_t)r.version);
	}
	ready_clear(&r);
	return rc;
}

int meta_apply_commit_load(struct meta_state *s, const json_t *p, json_t **ret_result,
                           struct err *err)
{
	if (json_object_get(p, "gone"))
		return err_set(err, SQL_ERR(1064), "commit_load replaces nothing");
	return commit_load(s, p, ret_result, err);
}

int meta_apply_replace_rows(struct meta_state *s, const json_t *p, json_t **ret_result,
                            struct err *err)
{
	if (check_files(s, p, "gone", err) < 0)
		return SQL_ERR(1105);
	return commit_load(s, p, ret_result, err);
}

/* What one load of a transaction would change under another's feet. */
static int check_together(const struct ready *r, size_t n, struct err *err)
{
	for (size_t i = 0; i < n; i++) {
		for (size_t k = 0; k < i && r[i].load; k++) {
			if (!r[k].load)
				continue;
			if (r[i].gone && r[k].gone && r[i].table == r[k].table)
				return err_set(err, SQL_ERR(1235),
				               "Cannot change table %s.%s twice in one "
				               "transaction; commit between the statements",
				               r[i].table->db, r[i].table->name);
			if (strcmp(r[i].load->label, r[k].load->label) == 0 &&
			    strcmp(r[i].load->db, r[k].load->db) == 0)
				return err_set(err, SQL_ERR(1105),
				               "Label [%s] is used twice in one transaction",
				               r[i].load->label);
		}
	}
	return 0;
}

int meta_apply_commit_all(struct meta_state *s, const json_t *p, json_t **ret_result,
                          struct err *err)
{
	const json_t *loads = json_object_get(p, "loads");
	size_t n = json_array_size(loads);
	if (!json_is_array(loads) || n > META_TXN_PARTS_MAX)
		return err_set(err, SQL_ERR(1105), "loads: a list of at most %d is wanted",
		               META_TXN_PARTS_MAX);
	struct ready *all = xcalloc(n + 1, sizeof(*all));
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = prepare(s, json_array_get(loads, i), &all[i], err);
	if (rc == 0)
		rc = check_together(all, n, err);
	/* Each goes ahead of the files of its version, so these finish in reverse to keep their order. */
	for (size_t i = n; rc == 0 && i-- > 0;)
		if (all[i].before)
			finish(s, &all[i]);
	for (size_t i = 0; rc == 0 && i < n; i++)
		finish(s, &all[i]);
	if (rc == 0)
		*ret_result = json_object();
	for (size_t i = 0; i < n; i++)
		ready_clear(&all[i]);
	free(all);
	return rc;
}

int meta_apply_abort_load(struct meta_state *s, const json_t *p, json_t **ret_result,
                          struct err *err)
{
	_cleanup_(meta_load_freep) struct meta_load *l = NULL;
	int rc = decode_load(p, &l, err);
	if (rc < 0)
		return rc;
	const struct meta_load *same = meta_state_load(s, l->db, l->label);
	bool closed = meta_state_close_txn(s, l->txn);
	if (same && (same->txn == l->txn || strcmp(same->state, "FINISHED") == 0))
		return closed ? 0
		              : err_set(err, SQL_ERR(1105), "Label [%s] is %s already", l->label,
		                        same->state);
	const char *reason = data_get_str(p, "reason");
	l->reason = reason ? xstrndup(reason, REASON_MAX) : xstrdup("");
	l->state = xstrdup("CANCELLED");
	if (s->level >= META_LEVEL_21)
		l->table = data_get_int(p, "table", 0);
	*ret_result = json_object();
	meta_state_add_load(s, TAKE_PTR(l));
	return 0;
}
