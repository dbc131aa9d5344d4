#include "engine/catalog/state/file_index.h"

#include <pthread.h>

#include "engine/catalog/state/partition_index.h"
#include "lib/base/vec.h"

struct entry {
	uint32_t list, position; /* a list is a tablet's rowsets, or the table's objects */
	uint32_t previous;       /* 1 + the entry before it in the same slot, or 0 */
};
typedef VEC(struct entry) entries;

struct meta_file_index {
	pthread_mutex_t lock; /* readers of the catalog update it */
	int64_t table, version;
	uint32_t *slots; /* by partition id */
	size_t n_slots;
	uint32_t *indexed; /* files of each list */
	entries entries;
};

struct meta_file_index *meta_file_index_new(void)
{
	struct meta_file_index *x = xcalloc(1, sizeof(*x));
	pthread_mutex_init(&x->lock, NULL);
	return x;
}

void meta_file_index_free(struct meta_file_index *x)
{
	pthread_mutex_destroy(&x->lock);
	free(x->slots);
	free(x->indexed);
	vec_free(&x->entries);
	free(x);
}

void meta_file_index_appended(struct meta_table *t)
{
	struct meta_file_index *x = t->partitions ? meta_partitions_files(t->partitions) : NULL;
	if (x && x->table == t->id && x->version == t->version - 1)
		x->version = t->version;
}

static int64_t partition_of(const struct meta_table *t, struct entry e)
{
	return t->n_tablets ? t->tablets[e.list].rowsets[e.position].partition
	                    : t->objects[e.position].partition;
}

static uint32_t *slot_of(const struct meta_file_index *x, int64_t partition)
{
	return &x->slots[(uint64_t)partition % x->n_slots];
}

static void update(struct meta_file_index *x, const struct meta_table *t)
{
	size_t lists = t->n_tablets ? t->n_tablets : 1;
	if (x->table != t->id || x->version != t->version || x->n_slots <= t->partitions->n) {
		free(x->slots);
		free(x->indexed);
		x->version = t->version;
		x->table = t->id;
		x->n_slots = 2 * t->partitions->n + 1;
		x->slots = xcalloc(x->n_slots, sizeof(*x->slots));
		x->indexed = xcalloc(lists, sizeof(*x->indexed));
		x->entries.n = 0;
	}
	for (uint32_t i = 0; i < lists; i++) {
		while (x->indexed[i] < (t->n_tablets ? t->tablets[i].n_rowsets : t->n_objects)) {
			struct entry e = { i, x->indexed[i]++, 0 };
			uint32_t *slot = slot_of(x, partition_of(t, e));
			e.previous = *slot;
			vec_push(&x->entries, e);
			*slot = (uint32_t)x->entries.n;
		}
	}
}

static int by_place(const void *left, const void *right)
{
	const struct entry *a = left, *b = right;
	if (a->list != b->list)
		return a->list < b->list ? -1 : 1;
	return (a->position > b->position) - (a->position < b->position);
}

static entries find(const struct meta_table *t, const int64_t *partitions, size_t n)
{
	struct meta_file_index *x = meta_partitions_files(t->partitions);
	entries found = { 0 };
	pthread_mutex_lock(&x->lock);
	update(x, t);
	for (size_t i = 0; i < n; i++)
		for (uint32_t at = *slot_of(x, partitions[i]); at;
		     at = x->entries.v[at - 1].previous)
			if (partition_of(t, x->entries.v[at - 1]) == partitions[i])
				vec_push(&found, x->entries.v[at - 1]);
	pthread_mutex_unlock(&x->lock);
	if (found.n)
		qsort(found.v, found.n, sizeof(*found.v), by_place);
	size_t distinct = 0;
	for (size_t i = 0; i < found.n; i++)
		if (!distinct || by_place(&found.v[distinct - 1], &found.v[i]))
			found.v[distinct++] = found.v[i];
	found.n = distinct;
	return found;
}

struct meta_table meta_table_slice(const struct meta_table *t, const int64_t *partitions, size_t n)
{
	entries found = n ? find(t, partitions, n) : (entries){ 0 };
	struct meta_table slice = *t;
	slice.tablets = xcalloc(t->n_tablets + 1, sizeof(*slice.tablets));
	for (size_t i = 0, at = 0; i < t->n_tablets; i++) {
		VEC(struct meta_rowset) rowsets = { 0 };
		for (; at < found.n && found.v[at].list == i; at++)
			vec_push(&rowsets, t->tablets[i].rowsets[found.v[at].position]);
		slice.tablets[i] = t->tablets[i];
		slice.tablets[i].rowsets = rowsets.v;
		slice.tablets[i].n_rowsets = rowsets.n;
	}
	slice.n_objects = t->n_tablets ? 0 : found.n;
	slice.objects = xcalloc(slice.n_objects + 1, sizeof(*slice.objects));
	for (size_t i = 0; i < slice.n_objects; i++)
		slice.objects[i] = t->objects[found.v[i].position];
	vec_free(&found);
	return slice;
}

void meta_table_slice_clear(struct meta_table *slice)
{
	for (size_t i = 0; i < slice->n_tablets; i++)
		free(slice->tablets[i].rowsets);
	free(slice->tablets);
	free(slice->objects);
}
