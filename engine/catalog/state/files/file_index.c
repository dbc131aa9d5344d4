#include "engine/catalog/state/files/file_index.h"

#include <pthread.h>

#include "engine/catalog/state/partition/partition_index.h"

enum { CHANGES_MAX = 4096 };

struct entry {
	uint32_t list,
		position;  /* outdated if the files have moved, so it is checked at each use */
	uint32_t previous; /* 1 + the entry before it in the same slot, or 0 */
};
typedef VEC(struct entry) entries;

struct change {
	int64_t version, partition;
};

struct stamp { /* the table that a part of the index describes */
	int64_t table, version;
};

struct meta_file_index {
	pthread_mutex_t lock; /* readers of the catalog update it */
	struct stamp stamp;
	uint32_t *slots; /* by partition id */
	size_t n_slots;
	uint32_t *indexed; /* files of each list */
	entries entries;
	size_t outdated; /* entries */
	struct {
		struct stamp stamp;
		uint64_t rows, bytes;
	} sums;
	struct {
		struct stamp stamp;
		int64_t after; /* the version */
		VEC(struct change) list;
	} changes;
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
	vec_free(&x->changes.list);
	free(x);
}

static size_t lists_of(const struct meta_table *t)
{
	return t->n_tablets ? t->n_tablets : 1;
}

static size_t files_in(const struct meta_table *t, size_t list)
{
	return t->n_tablets ? t->tablets[list].n_rowsets : t->n_objects;
}

static struct meta_file_place place_of(const struct meta_table *t, size_t list, size_t position)
{
	return (struct meta_file_place){ (uint32_t)list, (uint32_t)position,
		                         t->n_tablets ? t->tablets[list].rowsets[position].partition
		                                      : t->objects[position].partition };
}

static bool describes(struct stamp s, const struct meta_table *t)
{
	return s.table == t->id && s.version == t->version;
}

/* Moves a stamp of t's previous version to the current one. */
static bool advance(struct stamp *s, const struct meta_table *t)
{
	s->version += s->table == t->id && s->version == t->version - 1;
	return describes(*s, t);
}

static void record_changes(struct meta_file_index *x, const struct meta_table *t,
                           const meta_file_places *places)
{
	if (!advance(&x->changes.stamp, t) || x->changes.list.n > CHANGES_MAX) {
		x->changes.stamp = (struct stamp){ t->id, t->version };
		x->changes.after = t->version - 1;
		x->changes.list.n = 0;
	}
	for (size_t i = 0; i < places->n; i++)
		if (!i || places->v[i].partition != places->v[i - 1].partition)
			vec_push(&x->changes.list,
			         (struct change){ t->version, places->v[i].partition });
}

void meta_file_index_commit(struct meta_table *t, const struct meta_file_change *change)
{
	if (!t->partitions)
		return;
	struct meta_file_index *x = meta_partitions_files(t->partitions);
	pthread_mutex_lock(&x->lock);
	for (size_t i = 0, n = advance(&x->stamp, t) ? change->places.n : 0; i < n; i++) {
		const struct meta_file_place p = change->places.v[i];
		if (p.position >= x->indexed[p.list])
			continue;
		x->outdated += x->indexed[p.list] - p.position;
		x->indexed[p.list] = p.position;
	}
	if (advance(&x->sums.stamp, t)) {
		x->sums.rows += change->rows;
		x->sums.bytes += change->bytes;
	}
	record_changes(x, t, &change->places);
	pthread_mutex_unlock(&x->lock);
}

static void count(struct meta_table *t)
{
	t->rows = t->bytes = 0;
	for (size_t i = 0; i < t->n_tablets; i++) {
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++) {
			t->rows += t->tablets[i].rowsets[k].rows;
			t->bytes += t->tablets[i].rowsets[k].bytes;
		}
	}
	for (size_t i = 0; i < t->n_objects; i++) {
		t->rows += t->objects[i].rows;
		t->bytes += t->objects[i].bytes;
	}
}

void meta_file_index_count(struct meta_table *t)
{
	if (!t->partitions) {
		count(t);
		return;
	}
	struct meta_file_index *x = meta_partitions_files(t->partitions);
	pthread_mutex_lock(&x->lock);
	if (!describes(x->sums.stamp, t)) {
		count(t);
		x->sums.stamp = (struct stamp){ t->id, t->version };
		x->sums.rows = t->rows;
		x->sums.bytes = t->bytes;
	}
	t->rows = x->sums.rows;
	t->bytes = x->sums.bytes;
	pthread_mutex_unlock(&x->lock);
}

bool meta_changed_partitions(const struct meta_table *t, int64_t version, meta_partition_ids *out)
{
	if (!t->partitions || version == t->version)
		return t->partitions != NULL;
	struct meta_file_index *x = meta_partitions_files(t->partitions);
	pthread_mutex_lock(&x->lock);
	bool known = describes(x->changes.stamp, t) && version >= x->changes.after &&
	             version < t->version;
	const struct change *all = x->changes.list.v;
	for (size_t i = x->changes.list.n; known && i && all[i - 1].version > version; i--)
		vec_push(out, all[i - 1].partition);
	pthread_mutex_unlock(&x->lock);
	return known;
}

static uint32_t *slot_of(const struct meta_file_index *x, int64_t partition)
{
	return &x->slots[(uint64_t)partition % x->n_slots];
}

static void update(struct meta_file_index *x, const struct meta_table *t)
{
	size_t lists = lists_of(t);
	if (!describes(x->stamp, t) || x->n_slots <= t->partitions->n ||
	    x->outdated > x->entries.n / 2) {
		free(x->slots);
		free(x->indexed);
		x->stamp = (struct stamp){ t->id, t->version };
		x->n_slots = 2 * t->partitions->n + 1;
		x->slots = xcalloc(x->n_slots, sizeof(*x->slots));
		x->indexed = xcalloc(lists, sizeof(*x->indexed));
		x->entries.n = x->outdated = 0;
	}
	for (uint32_t i = 0; i < lists; i++) {
		while (x->indexed[i] < files_in(t, i)) {
			struct entry e = { i, x->indexed[i]++, 0 };
			uint32_t *slot = slot_of(x, place_of(t, i, e.position).partition);
			e.previous = *slot;
			vec_push(&x->entries, e);
			*slot = (uint32_t)x->entries.n;
		}
	}
}

static int by_place(const void *left, const void *right)
{
	const struct meta_file_place *a = left, *b = right;
	if (a->list != b->list)
		return a->list < b->list ? -1 : 1;
	return (a->position > b->position) - (a->position < b->position);
}

static meta_file_places find(const struct meta_table *t, const int64_t *partitions, size_t n)
{
	struct meta_file_index *x = meta_partitions_files(t->partitions);
	meta_file_places found = { 0 };
	pthread_mutex_lock(&x->lock);
	update(x, t);
	for (size_t i = 0; i < n; i++) {
		for (uint32_t at = *slot_of(x, partitions[i]); at;
		     at = x->entries.v[at - 1].previous) {
			const struct entry e = x->entries.v[at - 1];
			if (e.position < files_in(t, e.list) &&
			    place_of(t, e.list, e.position).partition == partitions[i])
				vec_push(&found, place_of(t, e.list, e.position));
		}
	}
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

static bool is_named(const struct meta_table *t, size_t list, size_t position, const json_t *names)
{
	return json_object_get(names, t->n_tablets ? t->tablets[list].rowsets[position].id
	                                           : t->objects[position].key) != NULL;
}

/* The lists take turns until one has a match. That one is searched to its end, since a compaction's files share a list. */
meta_file_places meta_files_named(const struct meta_table *t, const json_t *names)
{
	const size_t wanted = json_object_size(names), lists = lists_of(t);
	autofree size_t *left = xcalloc(lists, sizeof(*left));
	autofree size_t *open = xcalloc(lists, sizeof(*open));
	meta_file_places found = { 0 };
	for (size_t i = 0; i < lists; i++)
		left[open[i] = i] = files_in(t, i);
	for (size_t n_open = lists, turn = 0; n_open && found.n < wanted;) {
		const size_t list = open[turn %= n_open], before = found.n;
		while (left[list] && found.n < wanted) {
			if (is_named(t, list, --left[list], names))
				vec_push(&found, place_of(t, list, left[list]));
			if (found.n == before)
				break;
		}
		if (left[list])
			turn++;
		else
			open[turn] = open[--n_open];
	}
	if (found.n)
		qsort(found.v, found.n, sizeof(*found.v), by_place);
	return found;
}

static struct meta_table slice_of(const struct meta_table *t, meta_file_places found)
{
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
	return slice;
}

struct meta_table meta_table_slice(const struct meta_table *t, const int64_t *partitions, size_t n)
{
	meta_file_places found = n ? find(t, partitions, n) : (meta_file_places){ 0 };
	struct meta_table slice = slice_of(t, found);
	vec_free(&found);
	return slice;
}

struct meta_table meta_table_slice_at(const struct meta_table *t, const meta_file_places *places)
{
	struct meta_table slice = slice_of(t, *places);
	count(&slice);
	return slice;
}

void meta_table_slice_clear(struct meta_table *slice)
{
	for (size_t i = 0; i < slice->n_tablets; i++)
		free(slice->tablets[i].rowsets);
	free(slice->tablets);
	free(slice->objects);
}
