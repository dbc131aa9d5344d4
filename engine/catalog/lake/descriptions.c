#include "engine/catalog/lake/descriptions.h"

struct column_bounds {
	int64_t id;
	struct lake_bounds of[];
};

struct lake_descriptions {
	struct column_bounds *_Atomic columns[LAKE_BOUNDED_COLUMNS];
	uint64_t meaning;
	size_t n;
	json_t *_Atomic objects[];
};

static atomic_size_t kept;

json_t *lake_description(const struct lake_item *manifest, uint64_t meaning, size_t entry)
{
	const struct lake_descriptions *d = manifest->descriptions;
	return d && d->meaning == meaning ? d->objects[entry] : NULL;
}

static struct lake_descriptions *descriptions_of(struct lake_item *manifest, uint64_t meaning)
{
	struct lake_descriptions *d = manifest->descriptions;
	if (d)
		return d;
	autofree struct lake_descriptions *fresh =
		xcalloc(1, sizeof(*fresh) + manifest->entries.n * sizeof(fresh->objects[0]));
	fresh->meaning = meaning;
	fresh->n = manifest->entries.n;
	return atomic_compare_exchange_strong(&manifest->descriptions, &d, fresh) ? TAKE_PTR(fresh)
	                                                                          : d;
}

void lake_keep_description(struct lake_item *manifest, uint64_t meaning, size_t entry,
                           json_t *object)
{
	struct lake_descriptions *d =
		kept < LAKE_DESCRIPTIONS_MAX ? descriptions_of(manifest, meaning) : NULL;
	json_t *none = NULL;
	if (!d || d->meaning != meaning)
		return;
	if (manifest->entries.v[entry].content == LAKE_DATA) {
		autofree char *text = data_json_text(object);
		(void)json_object_set_new(object, "text", json_string_nocheck(text));
	}
	if (atomic_compare_exchange_strong(&d->objects[entry], &none, json_incref(object)))
		kept++;
	else
		json_decref(object);
}

struct lake_bounds lake_read_bounds(const struct lake_entry *e, int64_t column_id)
{
	return (struct lake_bounds){ avro_text(lake_of_column(e->lower, column_id)),
		                     avro_text(lake_of_column(e->upper, column_id)),
		                     avro_int(lake_of_column(e->nulls, column_id), -1) };
}

const struct lake_bounds *lake_manifest_bounds(struct lake_item *manifest, uint64_t meaning,
                                               int64_t column_id, bool reads)
{
	struct lake_descriptions *d = descriptions_of(manifest, meaning);
	autofree struct column_bounds *fresh = NULL;
	for (size_t i = 0; i < LAKE_BOUNDED_COLUMNS; i++) {
		struct column_bounds *c = d->columns[i];
		if (!c && !reads)
			return NULL;
		if (!c && !fresh) {
			fresh = xmalloc(sizeof(*fresh) + d->n * sizeof(fresh->of[0]));
			fresh->id = column_id;
			for (size_t k = 0; k < d->n; k++)
				fresh->of[k] = lake_read_bounds(&manifest->entries.v[k], column_id);
		}
		if (!c && atomic_compare_exchange_strong(&d->columns[i], &c, fresh))
			c = TAKE_PTR(fresh);
		if (c->id == column_id)
			return c->of;
	}
	return NULL;
}

void lake_descriptions_free(struct lake_descriptions *d)
{
	for (size_t i = 0; d && i < LAKE_BOUNDED_COLUMNS; i++)
		free(d->columns[i]);
	for (size_t i = 0; d && i < d->n; i++) {
		kept -= d->objects[i] != NULL;
		json_decref(d->objects[i]);
	}
	free(d);
}
