#include "engine/catalog/lake/descriptions.h"

struct lake_descriptions {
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
	if (atomic_compare_exchange_strong(&d->objects[entry], &none, json_incref(object)))
		kept++;
	else
		json_decref(object);
}

void lake_descriptions_free(struct lake_descriptions *d)
{
	for (size_t i = 0; d && i < d->n; i++) {
		kept -= d->objects[i] != NULL;
		json_decref(d->objects[i]);
	}
	free(d);
}
