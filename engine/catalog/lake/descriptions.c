#include "engine/catalog/lake/descriptions.h"

enum { OBJECT_BYTES = 1300 }; /* The approximate size of a description without its strings. */

struct lake_descriptions {
	atomic_size_t bytes;
	uint64_t meaning;
	size_t n;
	struct lake_file *_Atomic files[];
};

static atomic_size_t kept;

static struct lake_file file_of(json_t *object)
{
	return (struct lake_file){ .object = object,
		                   .lake = json_object_get(object, "lake"),
		                   .key = data_str(json_object_get(object, "key")),
		                   .etag = data_str(json_object_get(object, "etag")),
		                   .text = data_str(json_object_get(object, "text")),
		                   .bytes = json_integer_value(json_object_get(object, "bytes")),
		                   .rows = json_integer_value(json_object_get(object, "rows")),
		                   .write = json_integer_value(json_object_get(object, "write")) };
}

static void file_free(struct lake_file *f)
{
	if (f)
		json_decref(f->object);
	free(f);
}

struct lake_file lake_file_at(const struct lake_files *f, size_t i)
{
	json_t *object = json_array_get(f->objects, i);
	return i < f->known.n && f->known.v[i].object == object ? f->known.v[i] : file_of(object);
}

const struct lake_file *lake_description(const struct lake_item *manifest, uint64_t meaning,
                                         size_t entry)
{
	const struct lake_descriptions *d = manifest->descriptions;
	return d && d->meaning == meaning ? d->files[entry] : NULL;
}

static struct lake_descriptions *descriptions_of(struct lake_item *manifest, uint64_t meaning)
{
	struct lake_descriptions *d = manifest->descriptions;
	if (d)
		return d;
	autofree struct lake_descriptions *fresh =
		xcalloc(1, sizeof(*fresh) + manifest->entries.n * sizeof(fresh->files[0]));
	fresh->meaning = meaning;
	fresh->n = manifest->entries.n;
	return atomic_compare_exchange_strong(&manifest->descriptions, &d, fresh) ? TAKE_PTR(fresh)
	                                                                          : d;
}

void lake_keep_description(const struct lake *l, struct lake_item *manifest, uint64_t meaning,
                           size_t entry, json_t *object)
{
	struct lake_descriptions *d = kept < lake_limits(l)->description_bytes
	                                      ? descriptions_of(manifest, meaning)
	                                      : NULL;
	if (!d || d->meaning != meaning)
		return;
	if (manifest->entries.v[entry].content == LAKE_DATA) {
		autofree char *text = data_json_text(object);
		(void)json_object_set_new(object, "text", json_string_nocheck(text));
	}
	struct lake_file *file = xmalloc(sizeof(*file)), *none = NULL;
	*file = file_of(json_incref(object));
	const size_t bytes = OBJECT_BYTES + 2 * file->text.len;
	if (!atomic_compare_exchange_strong(&d->files[entry], &none, file)) {
		file_free(file);
		return;
	}
	d->bytes += bytes;
	kept += bytes;
}

void lake_descriptions_free(struct lake_descriptions *d)
{
	for (size_t i = 0; d && i < d->n; i++)
		file_free(d->files[i]);
	kept -= d ? d->bytes : 0;
	free(d);
}
