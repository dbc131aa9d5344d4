/* Iceberg's position deletes, equality deletes and deletion vectors become one bitmap for each data file.
 *
 * A data file's deletes are spans of lists (common/exec/delete_lists.h). Its bitmap is cached with it, followed by the `newer` spans
 * that it includes. A commit appends to the lists, so only the new delete files are read. Those of one list become one hash table
 * from key to newest file, which all its data files probe. If they have few keys, those are looked up instead (lake_keys.h). */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/formats/deletion_vector.h"
#include "engine/common/formats/field.h"
#include "engine/common/formats/parquet.h"
#include "engine/executor/db/emit.h"
#include "engine/executor/input/lake_claims.h"
#include "engine/executor/input/lake_deletes.h"
#include "engine/executor/scan/declined.h"
#include "engine/executor/scan/vectors.h"
#include "engine/common/exec/delete_lists.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"
#include "lib/base/map.h"
#include "lib/data/member.h"

enum { BLOB_BYTES_MAX = 1 << 30 };

static const struct included *included(const struct scan_deletes *d)
{
	return (const void *)(d->bits + (d->bytes - sizeof(*d)) / sizeof(*d->bits));
}

/* Identifies its first n files. */
static uint64_t ids_of(const struct span *s, size_t n)
{
	return s->list->files[s->first + n].before - s->list->files[s->first].before;
}

/* A position that the file lacks deletes nothing. */
void duck_lake_hide(struct target *t, uint64_t row)
{
	if (row >= t->firsts[t->n_groups])
		return;
	if (row < t->firsts[t->group] || row >= t->firsts[t->group + 1]) {
		t->group = 0;
		for (size_t end = t->n_groups; end - t->group > 1;) {
			const size_t middle = (t->group + end) / 2;
			*(row < t->firsts[middle] ? &end : &t->group) = middle;
		}
	}
	const uint64_t bit = t->group * SEGMENT_GROUP_ROWS + row - t->firsts[t->group];
	t->bitmap->rows += !segment_bit(t->bitmap->bits, bit);
	segment_set_bit(t->bitmap->bits, bit);
}

/* A blob is a length in big-endian order, so many bytes, and a checksum. */
static int read_blob(const struct delete_file *puffin, struct buf *out, struct err *err)
{
	_cleanup_(fd_closep) int fd = open(puffin->path, O_RDONLY | O_CLOEXEC);
	struct stat st;
	uint32_t length = 0;
	if (fd < 0 || fstat(fd, &st) < 0 || pread(fd, &length, sizeof(length), puffin->offset) < 0)
		return err_errno(err, "could not read the file");
	const size_t bytes = be32toh(length) + 2 * sizeof(length);
	char *to = (int64_t)bytes <= st.st_size - puffin->offset ? buf_reserve(out, bytes) : NULL;
	if (!to || pread(fd, to, bytes, puffin->offset) != (ssize_t)bytes)
		return err_set(err, -EBADMSG, "a deletion vector is truncated");
	out->len = bytes;
	return 0;
}

static int apply_vector(struct target *t, const struct delete_file *puffin, struct err *err)
{
	_cleanup_buf_ struct buf blob = BUF_INIT(BLOB_BYTES_MAX);
	autofree struct deletion_vector *v = xmalloc(sizeof(*v));
	int rc = read_blob(puffin, &blob, err);
	if (rc == 0)
		rc = deletion_vector_open(buf_str(&blob), v, err);
	while (rc == 0 && (rc = deletion_vector_next(v, err)) == 0)
		for (size_t i = 0; i < v->n; i++)
			duck_lake_hide(t, (uint64_t)v->base + v->low[i]);
	return rc < 0 ? err_set(err, -EINVAL, "%s: %s", puffin->path, err->msg) : 0;
}

/* Also of position deletes: a data file that was added again has the name that older ones refer to. */
bool duck_lake_applies(const struct target *t, struct place p)
{
	for (size_t i = 0; i < t->spans.n; i++)
		if (t->spans.v[i].list == p.list)
			return p.at >= t->spans.v[i].first;
	return !p.list->is_shared;
}

static int take_rows(void *arg, duckdb_vector rows, size_t n, struct err *err)
{
	struct job *j = arg;
	const uint64_t *members = duckdb_vector_get_data(duckdb_struct_vector_get_child(rows, 0)),
		       *positions = duckdb_vector_get_data(duckdb_struct_vector_get_child(rows, 1)),
		       *newest = duckdb_vector_get_data(duckdb_struct_vector_get_child(rows, 2));
	size_t i = 0;
	pthread_mutex_lock(&j->lock);
	for (const json_t *file;
	     i < n && newest[i] < j->read.n && (file = json_array_get(j->members, members[i]));
	     i++) {
		struct target *t = &j->targets[json_integer_value(file)];
		if (duck_lake_applies(t, j->read.v[newest[i]]))
			duck_lake_hide(t, positions[i]);
	}
	pthread_mutex_unlock(&j->lock);
	INVARIANT(i == n, err);
	return 0;
}

/* The statement returns three BIGINTs for each matching row: the index of its file in `members`, its position, and the index in `read`
 * of the delete file that has its position, or of the newest that has its key. */
static int apply_select(struct job *j, const json_t *members, const struct buf *sql,
                        struct err *err)
{
	struct duck_emit emit = { .arg = j, .take_vector = take_rows };
	j->members = members;
	return sql->overflow
	               ? err_set(err, -E2BIG, "there are too many delete files: compact the table")
	               : duck_emit(&j->table->task->session, buf_cstr(sql), &emit, err);
}

static void add_paths(struct buf *sql, const struct job *j)
{
	for (size_t i = 0; i < j->read.n; i++) {
		duck_literal(sql, j->read.v[i].list->files[j->read.v[i].at].path);
		(void)buf_addc(sql, ',');
	}
}

static int apply_positions(struct job *j, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&sql, "SELECT f.member, CAST(d.pos AS BIGINT) AS pos, "
	                     "CAST(d.file_index AS BIGINT) AS newest FROM read_parquet([");
	add_paths(&sql, j);
	(void)buf_addf(&sql,
	               "], hive_partitioning = false) d JOIN (SELECT unnest(range(%zu)) AS member, "
	               "unnest([",
	               json_array_size(j->named));
	DATA_EACH(file, j->named) {
		const char *uri = j->table->files[json_integer_value(file)].uri;
		INVARIANT(uri, err);
		duck_literal(&sql, uri);
		(void)buf_addc(&sql, ',');
	}
	(void)buf_adds(&sql, "]) AS uri) f ON d.file_path = f.uri WHERE d.pos IS NOT NULL");
	return apply_select(j, j->named, &sql, err);
}

/* A SELECT of each key in the list's unread files, as c0, c1 and so on, with the `newest` of those files that has it. */
static void add_index(struct buf *sql, const struct job *j, const struct list *l)
{
	(void)buf_adds(sql, "SELECT CAST(max(d.file_index) AS BIGINT) AS newest");
	DATA_EACH(f, l->fields) {
		autofree char *column = xasprintf("d.k%zu", f_at);
		autofree char *key = duck_lake_opaque(column); /* it is read whole in any case */
		autofree char *value = json_object_get(f, "nanos") ? xasprintf("epoch_ns(%s)", key)
		                                                   : duck_lake_cast("CAST", key, f);
		(void)buf_addf(sql, ", %s AS c%zu", value, f_at);
	}
	(void)buf_adds(sql, " FROM read_parquet([");
	add_paths(sql, j);
	(void)buf_adds(sql, "], hive_partitioning = false, schema = MAP {");
	DATA_EACH(f, l->fields) {
		autofree char *name = xasprintf("%s%s", field_stored(f),
		                                json_object_get(f, "nanos") ? "_NS" : ""),
			      *type = duck_quoted(name, '\'');
		(void)buf_addf(sql, "%s%d: {name: 'k%zu', type: %s, default_value: NULL}",
		               f_at ? ", " : "", (int)data_get_int(f, "id", 0), f_at, type);
	}
	(void)buf_adds(sql, "}) d GROUP BY ALL");
}

static int apply_equality(struct job *j, const json_t *members, const struct list *l,
                          struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	struct duck_task *t = j->table->task;
	const size_t sources = t->sources.n;
	(void)buf_adds(&sql, "SELECT f.member, f.pos, d.newest FROM (");
	int rc = duck_lake_group_keys(&(struct duck_lake_group){ j->table, j->parts, members },
	                              l->fields, &sql, err);
	(void)buf_adds(&sql, ") f JOIN (");
	add_index(&sql, j, l);
	for (size_t i = 0; i < json_array_size(l->fields); i++)
		(void)buf_addf(&sql, "%s d.c%zu IS NOT DISTINCT FROM f.c%zu", i ? " AND" : ") d ON",
		               i, i);
	if (rc == 0)
		rc = apply_select(j, members, &sql, err);
	while (t->sources.n > sources) /* that scan is no input of the task */
		scan_source_release(t->sources.v[--t->sources.n]);
	return rc;
}

/* A quick, sufficient test that the scan reads the keys of both files in the same way. */
static bool are_alike(const struct job *j, size_t a, size_t b)
{
	const struct exec_file *x = &j->table->files[a], *y = &j->table->files[b];
	const struct scan_file *p = j->parts[a].file, *q = j->parts[b].file;
	bool alike = p && q && p->segment->schema == q->segment->schema && x->fields == y->fields &&
	             x->stored == y->stored &&
	             (x->values == y->values || json_equal(x->values, y->values));
	DATA_EACH(field, x->fields)
		alike = alike && !field_kids(field) &&
		        duck_part_has(&j->parts[b], data_text(field, "name"));
	return alike;
}

/* After a commit, all data files of its partition come here, and most are alike. */
static void add_to_group(const struct job *j, json_t *groups, const struct list *l, size_t file)
{
	enum { TRIED_MAX = 4 };
	void *at = json_object_iter(groups);
	DATA_EACH(field, l->fields)
		at = json_object_get(field, "nanos") ? NULL : at; /* DuckDB reads those */
	for (int i = 0; at && i < TRIED_MAX; i++, at = json_object_iter_next(groups, at)) {
		json_t *members = json_object_iter_value(at);
		const json_t *last = json_array_get(members, json_array_size(members) - 1);
		if (are_alike(j, (size_t)json_integer_value(last), file)) {
			json_array_append_new(members, json_integer((json_int_t)file));
			return;
		}
	}
	duck_lake_group_add(groups, j->table, j->parts, file);
}

/* add_index() would read the keys of a file without field IDs as NULLs. */
static int check_field_ids(const char *path, struct err *err)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	_cleanup_buf_ struct buf footer = { 0 };
	_cleanup_json_ json_t *fields = NULL;
	struct stat st;
	if (fd < 0 || fstat(fd, &st) < 0)
		return err_errno(err, "could not read a delete file");
	if (parquet_footer_read(fd, st.st_size, &footer, err) < 0 ||
	    parquet_fields(buf_str(&footer), &fields, err) < 0)
		return 0; /* DuckDB reports the damage */
	return data_get(fields, "0.id")
	               ? 0
	               : err_set(err, -EINVAL,
	                         "%s: an equality delete file has no field IDs; compact the table "
	                         "with the program that writes it",
	                         path);
}

static int apply_equalities(struct job *j, struct list *l, struct err *err)
{
	_cleanup_json_ json_t *groups = json_object();
	if (duck_lake_look_up(j, l, err) < 0)
		return err->code;
	for (size_t i = 0; i < l->lacks.n; i++)
		add_to_group(j, groups, l, l->lacks.v[i].file);
	j->read.n = 0;
	for (size_t i = l->unread; i < l->n; i++)
		vec_push(&j->read, (struct place){ l, i });
	int rc = 0;
	for (size_t i = l->unread; rc == 0 && l->lacks.n && i < l->n; i++)
		rc = check_field_ids(l->files[i].path, err);
	for (void *at = json_object_iter(groups); rc == 0 && at;
	     at = json_object_iter_next(groups, at))
		rc = apply_equality(j, json_object_iter_value(at), l, err);
	return rc;
}

static int apply_lists(struct job *j, struct err *err)
{
	void *value;
	for (size_t at = 0; map_next(j->lists, &at, NULL, &value);) {
		struct list *l = value;
		if (l->fields && apply_equalities(j, l, err) < 0)
			return err->code;
	}
	_cleanup_json_ json_t *seen = json_object(); /* a file can be in several own lists */
	j->read.n = 0;
	for (size_t at = 0; map_next(j->lists, &at, NULL, &value);) {
		const struct list *l = value;
		for (size_t i = l->unread; !l->fields && i < l->n; i++) {
			const struct delete_file *d = &l->files[i];
			if (d->offset < 0 && (l->is_shared || !json_object_get(seen, d->path)))
				vec_push(&j->read, (struct place){ l, i });
			if (!l->is_shared)
				json_object_set_new_nocheck(seen, d->path, json_true());
		}
	}
	return j->read.n && !duck_lake_apply_few_positions(j) ? apply_positions(j, err) : 0;
}

static void list_free(void *arg)
{
	struct list *l = arg;
	vec_free(&l->lacks);
	free(l);
}

/* Gives the target the last n files of a list, which is decoded once for each name. */
static int add_span(struct job *j, struct target *t, const char *name, const json_t *list, size_t n,
                    struct err *err)
{
	struct list *l = map_get(j->lists, name);
	const json_t *files = l ? NULL : json_object_get(list, "files");
	if (!l) {
		l = xcalloc(1, sizeof(*l) + (json_array_size(files) + 1) * sizeof(*l->files));
		l->fields = field_kids(list);
		l->is_shared =
			list ==
			json_object_get(json_object_get(j->table->input, EXEC_DELETE_LISTS), name);
		l->unread = l->n = json_array_size(files);
		map_put(j->lists, name, l);
	}
	DATA_EACH(json, files) {
		struct exec_file file;
		struct delete_file *d = &l->files[json_at];
		if (exec_file_decode(json, &file, err) < 0)
			return err_wrap(err, "a delete file");
		INVARIANT(file.path, err);
		d->path = file.path;
		d->offset = file.offset;
		d[1].before =
			d->before + segment_hash_int((int64_t)(segment_hash_bytes(str_of(d->path)) +
		                                               (uint64_t)d->offset));
		l->has_vectors |= d->offset >= 0;
	}
	INVARIANT(n && n <= l->n, err);
	vec_push(&t->spans, (struct span){ l, l->n - n, 0 });
	return 0;
}

/* The position delete files that name only this data file. */
static int add_own_span(struct job *j, struct target *t, json_t *files, struct err *err)
{
	_cleanup_json_ json_t *list = json_pack("{s:O}", "files", files);
	autofree char *name = data_json_text(list);
	return add_span(j, t, name, list, json_array_size(files), err);
}

static int add_spans(struct job *j, struct target *t, const struct exec_file *file, struct err *err)
{
	const json_t *lists = json_object_get(j->table->input, EXEC_DELETE_LISTS);
	const char *name;
	json_t *n;
	json_object_foreach(file->delete_lists, name, n)
	{
		if (add_span(j, t, name, json_object_get(lists, name),
		             (size_t)json_integer_value(n), err) < 0)
			return err->code;
	}
	return json_array_size(file->delete_files) ? add_own_span(j, t, file->delete_files, err)
	                                           : 0;
}

/* A file that the scan cannot open counts as one row group. */
static int start_bitmap(struct target *t, const struct scan_part *part,
                        const struct exec_file *file, struct err *err)
{
	if (!part->file && (uint64_t)file->rows > UINT32_MAX)
		return err_set(err, -EINVAL, "%s: cannot apply deletes to over 2^32 rows",
		               file->path);
	const uint32_t rows = (uint32_t)file->rows;
	const struct scan_layout groups =
		part->file ? scan_layout_of(part->file) : (struct scan_layout){ &rows, 1 };
	t->n_groups = groups.n;
	t->firsts = xcalloc(groups.n + 1, sizeof(*t->firsts));
	for (size_t g = 0; g < groups.n; g++)
		t->firsts[g + 1] = t->firsts[g] + groups.rows[g];
	t->bitmap = scan_deletes_new(groups);
	if (part->deletes)
		memcpy(t->bitmap, part->deletes->data, t->bitmap->bytes);
	return 0;
}

static bool mark_cached(struct target *t, struct included old)
{
	for (size_t i = 0; i < t->spans.n; i++) {
		struct span *s = &t->spans.v[i];
		if (!s->cached && old.n <= s->list->n - s->first && old.ids == ids_of(s, old.n)) {
			s->cached = old.n;
			return true;
		}
	}
	return false;
}

static void forget_cached(struct target *t, struct scan_part *part)
{
	scan_cache_release(TAKE_PTR(part->deletes));
	for (size_t i = 0; i < t->spans.n; i++)
		t->spans.v[i].cached = 0;
}

/* Pins the cached bitmap, unless it includes a delete file that this snapshot lacks. */
static void find_cached(struct target *t, struct scan_part *part)
{
	forget_cached(t, part);
	part->deletes = part->file ? scan_cache_get(&part->file->deletes) : NULL;
	const struct scan_deletes *d = part->deletes ? part->deletes->data : NULL;
	bool valid = true;
	for (size_t i = 0; d && valid && i < d->newer; i++)
		valid = mark_cached(t, included(d)[i]);
	if (!valid)
		forget_cached(t, part);
}

static bool is_behind(const struct target *t)
{
	bool behind = false;
	for (size_t i = 0; i < t->spans.n; i++)
		behind |= t->spans.v[i].first + t->spans.v[i].cached < t->spans.v[i].list->n;
	return behind;
}

/* Finds the file's bitmap, and adds it to the claim if that must be updated. */
static int find_file(struct job *j, size_t at, struct duck_claim *claim, struct err *err)
{
	const int rc = add_spans(j, &j->targets[at], &j->table->files[at], err);
	find_cached(&j->targets[at], &j->parts[at]);
	if (j->parts[at].file && is_behind(&j->targets[at]))
		vec_push(&claim->paths, j->table->files[at].path);
	return rc;
}

/* Applies the file's new deletion vectors, and notes which other delete files it lacks. */
static int plan_file(struct job *j, size_t at, struct err *err)
{
	const struct exec_file *file = &j->table->files[at];
	struct target *t = &j->targets[at];
	bool named = false;
	int rc = 0;
	find_cached(t, &j->parts[at]); /* another task may have updated it */
	for (size_t i = 0; rc == 0 && i < t->spans.n; i++) {
		struct list *l = t->spans.v[i].list;
		const size_t first = t->spans.v[i].first + t->spans.v[i].cached;
		if (first == l->n)
			continue;
		rc = t->bitmap ? 0 : start_bitmap(t, &j->parts[at], file, err);
		for (size_t k = first; rc == 0 && l->has_vectors && k < l->n; k++)
			rc = l->files[k].offset < 0 ? 0 : apply_vector(t, &l->files[k], err);
		vec_push(&l->lacks, (struct lack){ at, first });
		l->unread = MIN(l->unread, first);
		named |= !l->fields;
	}
	if (named)
		json_array_append_new(j->named, json_integer((json_int_t)at));
	return rc;
}

static void publish(struct target *t, struct scan_part *part)
{
	const size_t bytes = t->bitmap->bytes + t->spans.n * sizeof(struct included);
	struct scan_deletes *d = xrealloc(TAKE_PTR(t->bitmap), bytes);
	d->newer = t->spans.n;
	d->stored = 0;
	for (size_t i = 0; i < t->spans.n; i++) {
		const struct span *s = &t->spans.v[i];
		const size_t n = s->list->n - s->first;
		const struct included all = { n, ids_of(s, n) };
		memcpy((char *)d + d->bytes + i * sizeof(all), &all, sizeof(all));
		d->stored += all.ids;
	}
	scan_cache_release(part->deletes);
	part->deletes = scan_cache_put(part->file ? &part->file->deletes : NULL, d, bytes);
}

int duck_lake_attach_deletes(const struct duck_table *table, struct scan_part *parts,
                             struct err *err)
{
	_cleanup_json_ json_t *named = json_array();
	_cleanup_(map_freep) struct map *lists = map_new(list_free);
	autofree struct target *targets = xcalloc(table->n_files + 1, sizeof(*targets));
	_cleanup_(duck_claim_release) struct duck_claim claim = { 0 };
	struct job j = { table, parts, targets, lists, named, .lock = PTHREAD_MUTEX_INITIALIZER };
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < table->n_files; i++)
		if (table->files[i].delete_files || table->files[i].delete_lists)
			rc = find_file(&j, i, &claim, err);
	if (rc == 0)
		duck_claim_take(&claim, &table->task->session.cancelled);
	for (size_t i = 0; rc == 0 && i < table->n_files; i++)
		if (is_behind(&targets[i]))
			rc = plan_file(&j, i, err);
	if (rc == 0)
		rc = apply_lists(&j, err);
	for (size_t i = 0; i < table->n_files; i++) {
		if (rc == 0 && targets[i].bitmap)
			publish(&targets[i], &parts[i]);
		/* The task looks for such files only in its sources, which do not have these yet. */
		if (rc < 0 && parts[i].file && scan_is_declined(parts[i].file))
			scan_suspect_schema(parts[i].file, table->task->query);
		free(targets[i].bitmap);
		vec_free(&targets[i].spans);
		free(targets[i].firsts);
	}
	vec_free(&j.read);
	return rc;
}
