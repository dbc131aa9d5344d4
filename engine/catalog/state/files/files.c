#include "engine/catalog/state/files/files.h"

#include "engine/catalog/state/state.h"
#include "engine/catalog/state/files/vectors.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"

const char *meta_file_name(const struct meta_file *f)
{
	return f->tablet ? f->rowset.id : f->object.key;
}

int64_t meta_file_partition(const struct meta_file *f)
{
	return f->tablet ? f->rowset.partition : f->object.partition;
}

struct meta_file meta_file_copy(const struct meta_file *f)
{
	struct meta_file copy = *f;
	if (!f->tablet) {
		copy.object.key = xstrdup(f->object.key);
		copy.object.etag = xstrdup(f->object.etag);
	}
	return copy;
}

void meta_file_clear(struct meta_file *f)
{
	if (f->tablet)
		return;
	free(f->object.key);
	free(f->object.etag);
}

void meta_files_clear(meta_files *files)
{
	for (size_t i = 0; i < files->n; i++)
		meta_file_clear(&files->v[i]);
	vec_free(files);
}

void meta_files_of(const struct meta_table *t, meta_files *out)
{
	for (const struct meta_tablet *b = t->tablets; b && b < t->tablets + t->n_tablets; b++)
		for (size_t k = 0; k < b->n_rowsets; k++)
			vec_push(out, (struct meta_file){ b->id, .rowset = b->rowsets[k] });
	for (size_t i = 0; i < t->n_objects; i++)
		vec_push(out, meta_file_copy(&(struct meta_file){ .object = t->objects[i] }));
}

uint64_t meta_write_id(const json_t *data_files)
{
	/* Not a counter: files move between tables and clusters. */
	return str_hash(str_of(data_text(data_files, "0.key")), 0) >> 1 | 1;
}

static int find_partition(struct meta_table *t, const json_t *data_file, int64_t *ret,
                          struct err *err)
{
	const json_t *value = json_object_get(data_file, "partition");
	if (!t->partitions)
		return 0;
	if (json_is_integer(value) &&
	    meta_partition_at(t->partitions, json_integer_value(value)) == t->partitions->n)
		return err_set(err, SQL_ERR(1213),
		               "A partition of table %s.%s was dropped during the transaction; try "
		               "restarting the transaction",
		               t->db, t->name);
	struct meta_state ids = { .next_id =
		                          META_UNCOMMITTED_PARTITIONS + (int64_t)t->partitions->n };
	*ret = meta_partition_of(&ids, t, value);
	if (!meta_is_vector(data_file))
		meta_partition_widen(t, *ret, json_object_get(data_file, "bounds"));
	return 0;
}

int meta_files_decode(struct meta_table *t, const json_t *data_files, int64_t schema,
                      meta_files *out, struct err *err)
{
	DATA_EACH(data_file, data_files) {
		struct meta_file f = { .tablet = data_get_int(data_file, "tablet", 0) };
		int64_t partition = 0;
		INVARIANT((t->storage == META_LOCAL) == (f.tablet != 0), err);
		int rc = find_partition(t, data_file, &partition, err);
		if (rc == 0)
			rc = f.tablet ? meta_rowset_decode(data_file, &f.rowset, err)
			              : meta_object_decode(data_file, &f.object, err);
		if (rc < 0)
			return rc;
		if (f.tablet) {
			f.rowset.schema = schema;
			f.rowset.partition = partition;
		} else {
			f.object.schema = schema;
			f.object.partition = partition;
			f.object.write = meta_write_id(data_files);
		}
		vec_push(out, f);
	}
	return 0;
}

int meta_files_of_write(const struct meta_table *t, const json_t *data_files, int64_t schema,
                        meta_files *out, struct err *err)
{
	struct meta_table own = *t;
	own.partitions = meta_partitions_share(t->partitions);
	const int rc = meta_files_decode(&own, data_files, schema, out, err);
	meta_partitions_free(own.partitions);
	return rc;
}

static struct meta_tablet *tablet_of(const struct meta_table *t, const struct meta_file *f)
{
	uint64_t at = t->n_tablets ? (uint64_t)f->tablet - (uint64_t)t->tablets->id : 0;
	return INVARIANT_HOLDS(at < t->n_tablets) ? &t->tablets[at] : NULL;
}

struct meta_table meta_table_with(const struct meta_table *t, const meta_files *files)
{
	struct meta_table with = *t;
	with.rows = with.bytes = with.n_objects = 0;
	with.objects = xcalloc((t->n_tablets ? 0 : files->n) + 1, sizeof(*with.objects));
	with.tablets = xcalloc(t->n_tablets + 1, sizeof(*with.tablets));
	for (size_t i = 0; i < t->n_tablets; i++) {
		with.tablets[i] = t->tablets[i];
		with.tablets[i].rowsets = NULL;
		with.tablets[i].n_rowsets = 0;
	}
	for (size_t i = 0; i < files->n; i++) {
		const struct meta_file *f = &files->v[i];
		struct meta_tablet *b = t->n_tablets ? tablet_of(&with, f) : NULL;
		with.rows += f->tablet ? f->rowset.rows : f->object.rows;
		with.bytes += f->tablet ? f->rowset.bytes : f->object.bytes;
		if (!t->n_tablets)
			with.objects[with.n_objects++] = f->object;
		if (!b)
			continue;
		if (!(b->n_rowsets & (b->n_rowsets + 1))) /* doubles at 0, 1, 3, 7… */
			b->rowsets = xreallocarray(b->rowsets, 2 * b->n_rowsets + 1,
			                           sizeof(*b->rowsets));
		b->rowsets[b->n_rowsets++] = f->rowset;
	}
	return with;
}
