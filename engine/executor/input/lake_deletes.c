/* Iceberg's position deletes, equality deletes and deletion vectors become one bitmap for each data file.
 *
 * The bitmap is cached with the file, followed by the sorted ids of the `newer` delete files that it includes. After a commit only
 * the new delete files are read. */
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/formats/deletion_vector.h"
#include "engine/common/formats/field.h"
#include "engine/executor/db/emit.h"
#include "engine/executor/input/lake_priv.h"
#include "engine/executor/scan/vectors.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

enum { BLOB_BYTES_MAX = 1 << 30 };

struct target {        /* a data file */
	uint64_t *ids; /* of its delete files, sorted */
	size_t n_ids;
	struct scan_deletes *bitmap; /* being built; NULL: the cached one is current */
	uint64_t *firsts; /* the position of each row group, and then the number of rows */
	size_t n_groups, group;
};

struct job {
	const struct duck_table *table;
	struct scan_part *parts;
	struct target *targets;
	json_t *positions,
		*named; /* {path} of position deletes to read, and the files that they may name */
	json_t *groups; /* of files that lack the same equality deletes */
	json_t *equalities; /* by file: {fields as text: {fields, paths:{path}}} that it lacks */
	pthread_mutex_t lock;
	const json_t *members; /* of the running statement */
};

static uint64_t id_of(const struct exec_file *delete_file)
{
	return segment_hash_bytes(str_of(delete_file->path)) +
	       segment_hash_int(delete_file->offset);
}

static int by_id(const void *left, const void *right)
{
	const uint64_t *a = left, *b = right;
	return (*a > *b) - (*a < *b);
}

static const uint64_t *included(const struct scan_deletes *d)
{
	return d->bits + (d->bytes - sizeof(*d)) / sizeof(*d->bits);
}

/* A position that the file lacks deletes nothing. */
static void hide(struct target *t, uint64_t row)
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
static int read_blob(const struct exec_file *puffin, struct buf *out, struct err *err)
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

static int apply_vector(struct target *t, const struct exec_file *puffin, struct err *err)
{
	_cleanup_buf_ struct buf blob = BUF_INIT(BLOB_BYTES_MAX);
	autofree struct deletion_vector *v = xmalloc(sizeof(*v));
	int rc = read_blob(puffin, &blob, err);
	if (rc == 0)
		rc = deletion_vector_open(buf_str(&blob), v, err);
	while (rc == 0 && (rc = deletion_vector_next(v, err)) == 0)
		for (size_t i = 0; i < v->n; i++)
			hide(t, (uint64_t)v->base + v->low[i]);
	return rc < 0 ? err_set(err, -EINVAL, "%s: %s", puffin->path, err->msg) : 0;
}

static int take_rows(void *arg, duckdb_vector rows, size_t n, struct err *err)
{
	struct job *j = arg;
	const uint64_t *members = duckdb_vector_get_data(duckdb_struct_vector_get_child(rows, 0)),
		       *positions = duckdb_vector_get_data(duckdb_struct_vector_get_child(rows, 1));
	size_t i = 0;
	pthread_mutex_lock(&j->lock);
	for (const json_t *file; i < n && (file = json_array_get(j->members, members[i])); i++)
		hide(&j->targets[json_integer_value(file)], positions[i]);
	pthread_mutex_unlock(&j->lock);
	INVARIANT(i == n, err);
	return 0;
}

/* The statement returns two BIGINTs for each deleted row: the index of its file in `members`, and its position. */
static int apply_select(struct job *j, const json_t *members, const struct buf *sql,
                        struct err *err)
{
	struct duck_emit emit = { .arg = j, .take_vector = take_rows };
	j->members = members;
	return sql->overflow
	               ? err_set(err, -E2BIG, "there are too many delete files: compact the table")
	               : duck_emit(&j->table->task->session, buf_cstr(sql), &emit, err);
}

/* Leaves the call open for more options. */
static void add_reader(struct buf *sql, json_t *paths)
{
	(void)buf_adds(sql, "read_parquet([");
	for (void *at = json_object_iter(paths); at; at = json_object_iter_next(paths, at)) {
		duck_literal(sql, json_object_iter_key(at));
		(void)buf_addc(sql, ',');
	}
	(void)buf_adds(sql, "], hive_partitioning = false");
}

static int apply_positions(struct job *j, struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_adds(&sql, "SELECT f.member, CAST(d.pos AS BIGINT) AS pos FROM ");
	add_reader(&sql, j->positions);
	(void)buf_addf(&sql, ") d JOIN (SELECT unnest(range(%zu)) AS member, unnest([",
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

static int apply_equality(struct job *j, const json_t *members, const json_t *deletes,
                          struct err *err)
{
	_cleanup_buf_ struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	struct duck_task *t = j->table->task;
	const size_t sources = t->sources.n;
	const json_t *fields = field_kids(deletes);
	(void)buf_adds(&sql, "SELECT f.member, f.pos FROM (");
	int rc = duck_lake_group_keys(&(struct duck_lake_group){ j->table, j->parts, members },
	                              fields, &sql, err);
	(void)buf_adds(&sql, ") f SEMI JOIN ");
	add_reader(&sql, json_object_get(deletes, "paths"));
	DATA_EACH(f, fields) {
		autofree char *name = xasprintf("%s%s", field_stored(f),
		                                json_object_get(f, "nanos") ? "_NS" : ""),
			      *type = duck_quoted(name, '\'');
		(void)buf_addf(&sql, "%s%d: {name: 'c%zu', type: %s, default_value: NULL}",
		               f_at ? ", " : ", schema = MAP {", (int)data_get_int(f, "id", 0),
		               f_at, type);
	}
	DATA_EACH(f, fields) {
		autofree char *column = xasprintf("d.c%zu", f_at),
			      *key = duck_lake_opaque(column), /* it is read whole in any case */
				      *value = json_object_get(f, "nanos")
		                                       ? xasprintf("epoch_ns(%s)", key)
		                                       : duck_lake_cast("CAST", key, f);
		(void)buf_addf(&sql, "%s %s IS NOT DISTINCT FROM f.c%zu", f_at ? " AND" : "}) d ON",
		               value, f_at);
	}
	if (rc == 0)
		rc = apply_select(j, members, &sql, err);
	while (t->sources.n > sources) /* that scan is no input of the task */
		scan_source_release(t->sources.v[--t->sources.n]);
	return rc;
}

static int apply_equalities(struct job *j, const json_t *members, struct err *err)
{
	json_t *all = json_array_get(j->equalities,
	                             (size_t)json_integer_value(json_array_get(members, 0)));
	int rc = 0;
	for (void *at = json_object_iter(all); rc == 0 && at; at = json_object_iter_next(all, at))
		rc = apply_equality(j, members, json_object_iter_value(at), err);
	return rc;
}

static void add_equality(json_t *all, const struct exec_file *delete_file)
{
	autofree char *key = data_json_text(delete_file->fields);
	if (!json_object_get(all, key))
		json_object_set_new(
			all, key, json_pack("{s:O, s:{}}", "fields", delete_file->fields, "paths"));
	json_object_set_new_nocheck(json_object_get(json_object_get(all, key), "paths"),
	                            delete_file->path, json_true());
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

/* Pins the cached bitmap, unless it includes a delete file that this snapshot lacks. */
static const struct scan_deletes *find_cached(const struct target *t, struct scan_part *part)
{
	part->deletes = part->file ? scan_cache_get(&part->file->deletes) : NULL;
	const struct scan_deletes *d = part->deletes ? part->deletes->data : NULL;
	size_t found = 0;
	for (size_t i = 0; d && i < t->n_ids && found < d->newer; i++)
		found += t->ids[i] == included(d)[found];
	if (d && found == d->newer)
		return d;
	scan_cache_release(TAKE_PTR(part->deletes));
	return NULL;
}

/* Applies the file's new deletion vectors, and lists its other new delete files. */
static int plan_file(struct job *j, size_t at, struct err *err)
{
	const struct exec_file *file = &j->table->files[at];
	struct target *t = &j->targets[at];
	t->n_ids = json_array_size(file->delete_files);
	t->ids = xcalloc(t->n_ids, sizeof(*t->ids));
	autofree struct exec_file *all = xcalloc(t->n_ids, sizeof(*all));
	DATA_EACH(json, file->delete_files) {
		if (exec_file_decode(json, &all[json_at], err) < 0)
			return err_wrap(err, "inputs.files.%zu.delete_files", at);
		t->ids[json_at] = id_of(&all[json_at]);
	}
	qsort(t->ids, t->n_ids, sizeof(*t->ids), by_id);
	const struct scan_deletes *cached = find_cached(t, &j->parts[at]);
	if (cached && cached->newer == t->n_ids)
		return 0;
	json_t *equalities = json_object();
	json_array_set_new(j->equalities, at, equalities);
	bool named = false;
	int rc = start_bitmap(t, &j->parts[at], file, err);
	for (const struct exec_file *d = all; rc == 0 && d < all + t->n_ids; d++) {
		if (cached && bsearch(&(uint64_t){ id_of(d) }, included(cached), cached->newer,
		                      sizeof(*t->ids), by_id))
			continue;
		if (d->offset >= 0) {
			rc = apply_vector(t, d, err);
		} else if (d->fields) {
			add_equality(equalities, d);
		} else {
			json_object_set_new_nocheck(j->positions, d->path, json_true());
			named = true;
		}
	}
	if (named)
		json_array_append_new(j->named, json_integer((json_int_t)at));
	if (json_object_size(equalities))
		duck_lake_group_add(j->groups, j->table, j->parts, at, json_incref(equalities));
	return rc;
}

static void publish(struct target *t, struct scan_part *part)
{
	const struct str ids = { (const char *)t->ids, t->n_ids * sizeof(*t->ids) };
	const size_t bytes = t->bitmap->bytes + ids.len;
	struct scan_deletes *d = xrealloc(TAKE_PTR(t->bitmap), bytes);
	memcpy((char *)d + d->bytes, ids.p, ids.len);
	d->newer = t->n_ids;
	d->stored = segment_hash_bytes(ids);
	scan_cache_release(part->deletes);
	part->deletes = scan_cache_put(part->file ? &part->file->deletes : NULL, d, bytes);
}

int duck_lake_attach_deletes(const struct duck_table *table, struct scan_part *parts,
                             struct err *err)
{
	_cleanup_json_ json_t *positions = json_object(), *named = json_array(),
			      *groups = json_object(), *equalities = json_array();
	autofree struct target *targets = xcalloc(table->n_files + 1, sizeof(*targets));
	struct job j = { table, parts,  targets,    positions,
		         named, groups, equalities, .lock = PTHREAD_MUTEX_INITIALIZER };
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < table->n_files; i++) {
		json_array_append_new(equalities, json_null());
		if (json_array_size(table->files[i].delete_files))
			rc = plan_file(&j, i, err);
	}
	if (rc == 0 && json_array_size(named))
		rc = apply_positions(&j, err);
	for (void *at = json_object_iter(groups); rc == 0 && at;
	     at = json_object_iter_next(groups, at))
		rc = apply_equalities(&j, json_object_iter_value(at), err);
	for (size_t i = 0; i < table->n_files; i++) {
		if (rc == 0 && targets[i].bitmap)
			publish(&targets[i], &parts[i]);
		free(targets[i].bitmap);
		free(targets[i].ids);
		free(targets[i].firsts);
	}
	return rc;
}
