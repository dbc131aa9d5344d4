/* Splits a table into immutable, independent scan ranges. */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "engine/catalog/state/files/origin.h"
#include "engine/catalog/state/files/vectors.h"
#include "engine/planner/placement/shards.h"
#include "engine/planner/querycache/split.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

#define BUCKET_STEP 0x9e3779b97f4a7c15U

enum { ROWSET_NAME_MAX = 80 };

typedef VEC(struct plan_cached_range) range_list;

/* merged: by partition, the position of the scan range that all its files form. */
static void add(range_list *all, json_t *merged, struct plan_cached_range one, const char *name)
{
	const char *key = (const char *)&one.partition;
	const json_t *at = json_object_getn(merged, key, sizeof(one.partition));
	if (at) {
		struct plan_cached_range *older = &all->v[json_integer_value(at)];
		older->id = cache_range(older->id, name);
		older->origin += one.origin;
		older->rows += one.rows;
		return;
	}
	if (one.rowset == SIZE_MAX)
		json_object_setn_new_nocheck(merged, key, sizeof(one.partition),
		                             json_integer((json_int_t)all->n));
	one.id += cache_range(0, name);
	vec_push(all, one);
}

/* A load may give its rowsets in several tablets one id. */
static void rowset_name(const struct plan_tablet *t, const struct meta_rowset *rowset, char *ret,
                        size_t size)
{
	if (meta_marks_removed(&rowset->marks))
		(void)snprintf(ret, size, "%lld/%s-%llx", (long long)t->id, rowset->id,
		               (unsigned long long)rowset->marks.deleted);
	else
		(void)snprintf(ret, size, "%lld/%s", (long long)t->id, rowset->id);
}

/* A file's rows depend on its deletes, and those of an external one also on its bytes and its partition. */
static char *object_name(const struct plan_object *o)
{
	if (meta_marks_removed(&o->marks))
		return xasprintf("%s\n%llx", o->key, (unsigned long long)o->marks.deleted);
	autofree char *lake = o->lake ? data_json_text(o->lake) : NULL;
	return lake ? xasprintf("%s\n%s\n%s", o->key, o->etag, lake) : xstrdup(o->key);
}

/* As with tablets, `at` is the shard. A mixed object has a range in each bucket. Their origins are multiples of its own, so their sums
 * still survive compaction. */
static void add_shards(range_list *all, const struct plan_scan *s)
{
	const struct plan_table *t = s->table;
	for (size_t shard = 0; shard < t->shards->n; shard++) {
		_cleanup_json_ json_t *merged = json_object();
		size_t n = 0;
		autofree size_t *objects = plan_shard_objects(t, &shard, 1, &n);
		for (const size_t *at = objects; at < objects + n; at++) {
			const struct plan_object *o = &t->objects[*at];
			uint64_t factor =
				o->bucket ? 1 : 2 * (shard % t->buckets + 1) * BUCKET_STEP + 1;
			struct plan_cached_range one = {
				.origin = meta_origin(o->origin, 0, o->key) * factor,
				.partition = o->partition,
				.rows = o->bucket ? o->rows : o->rows / (int64_t)t->buckets,
				.at = shard,
				.rowset = t->merge ? SIZE_MAX : *at
			};
			if (plan_is_pruned(s, o->partition))
				continue;
			autofree char *called = o->marks.deleted ? object_name(o) : NULL;
			add(all, merged, one, called ? called : o->key);
		}
	}
}

uint64_t plan_file_version(const struct plan_table *t, size_t object)
{
	return t->lake ? t->objects[object].write : 0;
}

struct plan_cached_range *plan_ranges(const struct plan_scan *s, size_t *ret_n)
{
	const struct plan_table *t = s->table;
	range_list all = { 0 };
	_cleanup_json_ json_t *merged = json_object();
	char name[ROWSET_NAME_MAX];
	for (size_t i = 0; i < t->n_tablets; i++) {
		json_object_clear(merged);
		for (size_t k = 0; !t->tablets[i].skipped && k < t->tablets[i].rowsets.n; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets.v[k];
			struct plan_cached_range one = { .partition = r->partition,
				                         .rows = (int64_t)r->rows,
				                         .at = i,
				                         .rowset = t->merge ? SIZE_MAX : k };
			if (plan_is_pruned(s, one.partition))
				continue;
			rowset_name(&t->tablets[i], r, name, sizeof(name));
			one.origin = meta_origin(r->origin, t->tablets[i].id, r->id);
			add(&all, merged, one, name);
		}
	}
	if (t->shards && t->n_objects)
		add_shards(&all, s);
	for (size_t i = 0; !t->shards && i < t->n_objects; i++) {
		const struct plan_object *o = &t->objects[i];
		struct plan_cached_range one = { .partition = o->partition,
			                         .rows = o->rows,
			                         .at = i,
			                         .rowset = t->merge ? SIZE_MAX : 0 };
		autofree char *called = object_name(o);
		one.id = plan_file_version(t, i);
		one.origin = meta_origin(o->origin, 0, called) + one.id;
		if (!plan_is_pruned(s, o->partition))
			add(&all, merged, one, called);
	}
	*ret_n = all.n;
	return all.v;
}

static bool has_file_ranges(const struct plan_table *t)
{
	return t->lake && !t->shards;
}

struct plan_cached_range *plan_unnamed_ranges(const struct plan_scan *s, size_t *ret_n)
{
	const struct plan_table *t = s->table;
	if (!has_file_ranges(t))
		return plan_ranges(s, ret_n);
	struct plan_cached_range *all = xreallocarray(NULL, t->n_objects + 1, sizeof(*all));
	size_t n = 0;
	for (size_t i = 0; i < t->n_objects; i++)
		if (!plan_is_pruned(s, t->objects[i].partition))
			all[n++] = (struct plan_cached_range){ .partition = t->objects[i].partition,
				                               .rows = t->objects[i].rows,
				                               .at = i };
	*ret_n = n;
	return all;
}

void plan_set_origins(const struct plan_table *t, struct plan_cached_range *some, size_t n)
{
	const json_t *hashed = NULL;
	uint64_t lake = 0;
	for (size_t i = 0; has_file_ranges(t) && i < n; i++) {
		const struct plan_object *o = &t->objects[some[i].at];
		if (some[i].origin)
			continue;
		if (o->lake != hashed) {
			autofree char *text = o->lake ? data_json_text(o->lake) : NULL;
			lake = text ? XXH3_64bits(text, strlen(text)) : 0;
			hashed = o->lake;
		}
		some[i].origin = XXH3_64bits_withSeed(o->key, strlen(o->key),
		                                      str_hash(str_of(o->etag), lake) ^ o->write);
	}
}

#define ORDER_BY(field)           \
	if (x->field != y->field) \
	return x->field < y->field ? -1 : 1

static int by_task(const void *a, const void *b)
{
	const struct plan_cached_range *x = a, *y = b;
	ORDER_BY(kept);
	ORDER_BY(variant);
	ORDER_BY(node);
	ORDER_BY(tier);
	ORDER_BY(partition);
	ORDER_BY(at);
	ORDER_BY(rowset);
	return 0;
}

void plan_sort_ranges(struct plan_cached_range *all, size_t n)
{
	size_t sorted = 1;
	while (sorted < n && by_task(&all[sorted - 1], &all[sorted]) <= 0)
		sorted++;
	if (sorted < n)
		qsort(all, n, sizeof(*all), by_task);
}

uint64_t plan_table_rows_id(const struct plan_table *t)
{
	uint64_t id = 0;
	char name[ROWSET_NAME_MAX];
	for (size_t i = 0; i < t->n_tablets; i++) {
		for (size_t k = 0; k < t->tablets[i].rowsets.n; k++) {
			rowset_name(&t->tablets[i], &t->tablets[i].rowsets.v[k], name,
			            sizeof(name));
			id = cache_range(id, name);
		}
	}
	for (size_t i = 0; i < t->n_objects; i++) {
		autofree char *called = object_name(&t->objects[i]);
		id = cache_range(id, called);
	}
	return id;
}

uint64_t plan_scan_origin(const struct plan_scan *s)
{
	size_t n = 0;
	uint64_t sum = 0;
	struct plan_table whole = *s->table; /* the same on any number of nodes */
	struct plan_scan scan = *s;
	whole.shards = NULL;
	scan.table = &whole;
	autofree struct plan_cached_range *all = plan_unnamed_ranges(&scan, &n);
	plan_set_origins(&whole, all, n);
	for (size_t i = 0; i < n; i++)
		sum += all[i].origin;
	return sum;
}

/* What the files of one scan range have in common. */
struct range_key {
	int64_t tablet, part;
};

static struct range_key key_of(const struct plan_table *t, size_t tablet, size_t file,
                               int64_t partition)
{
	return (struct range_key){ (int64_t)tablet, t->merge ? partition : (int64_t)file };
}

static json_t *set_of(const struct plan_table *t, const struct plan_cached_range *some, size_t n)
{
	json_t *set = json_object();
	for (size_t i = 0; i < n; i++) {
		struct range_key key =
			t->storage == META_LOCAL || t->shards
				? key_of(t, some[i].at, some[i].rowset, some[i].partition)
				: key_of(t, 0, some[i].at, some[i].partition);
		json_object_setn_new_nocheck(set, (const char *)&key, sizeof(key), json_true());
	}
	return set;
}

static bool is_in(const json_t *set, struct range_key key)
{
	return json_object_getn(set, (const char *)&key, sizeof(key));
}

/* A copy of the tablet with a new list of only those rowsets. */
static struct plan_tablet take_rowsets(const struct plan_table *t, size_t tablet, const json_t *set)
{
	const struct plan_tablet *from = &t->tablets[tablet];
	struct plan_tablet to = *from;
	memset(&to.rowsets, 0, sizeof(to.rowsets));
	for (size_t k = 0; k < from->rowsets.n; k++)
		if (is_in(set, key_of(t, tablet, k, from->rowsets.v[k].partition)))
			vec_push(&to.rowsets, from->rowsets.v[k]);
	return to;
}

struct chosen {
	const struct plan_table *table;
	const json_t *set;
};

static bool is_chosen(const void *arg, size_t object, size_t bucket)
{
	const struct chosen *c = arg;
	const struct plan_table *t = c->table;
	int64_t partition = t->objects[object].partition;
	return is_in(c->set, key_of(t, t->shards ? plan_shard_of(t, bucket, partition) : 0, object,
	                            partition));
}

void plan_ranges_input(const struct planner *p, const struct plan_scan *s,
                       const struct plan_cached_range *some, size_t n, json_t *input)
{
	struct plan_table t = *s->table; /* as if it had these alone */
	struct plan_scan scan = *s;
	_cleanup_json_ json_t *set = set_of(&t, some, n);
	if (t.storage != META_LOCAL) {
		plan_input_objects(input, s, is_chosen, &(struct chosen){ s->table, set });
		return;
	}
	scan.table = &t;
	t.tablets = xcalloc(t.n_tablets + 1, sizeof(*t.tablets));
	for (size_t i = 0; i < t.n_tablets; i++) {
		t.tablets[i] = take_rowsets(s->table, i, set);
		t.tablets[i].skipped = !t.tablets[i].rowsets.n;
	}
	_cleanup_json_ json_t *own = plan_scan_input(p, &scan, NULL, some->node);
	json_object_set(input, "tablets", json_object_get(own, "tablets"));
	for (size_t i = 0; i < t.n_tablets; i++)
		vec_free(&t.tablets[i].rowsets);
	free(t.tablets);
}

static void add_names(const struct plan_table *t, const char *name, const struct meta_marks *marks,
                      int64_t partition, json_t *names)
{
	json_array_append_new(names, json_string(name));
	if (t->derives && marks->resolved) /* the leader adds those that exist at the commit */
		return;
	plan_add_vector_names(t, marks, partition, names);
}

json_t *plan_file_names(const struct plan_table *t)
{
	json_t *names = json_array();
	for (size_t i = 0; i < t->n_tablets; i++) {
		for (size_t k = 0; k < t->tablets[i].rowsets.n; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets.v[k];
			add_names(t, r->id, &r->marks, r->partition, names);
		}
	}
	for (size_t i = 0; i < t->n_objects; i++)
		add_names(t, t->objects[i].key, &t->objects[i].marks, t->objects[i].partition,
		          names);
	return names;
}

static void count_again(struct plan_table *t)
{
	t->rows = t->bytes = 0;
	for (size_t i = 0; i < t->n_tablets; i++) {
		struct plan_tablet *tablet = &t->tablets[i];
		tablet->bytes = 0;
		for (size_t k = 0; k < tablet->rowsets.n; k++) {
			const struct meta_rowset *r = &tablet->rowsets.v[k];
			t->rows += (int64_t)r->rows;
			tablet->bytes += (int64_t)r->bytes;
		}
		t->bytes += tablet->bytes;
	}
	for (size_t i = 0; i < t->n_objects; i++) {
		t->rows += t->objects[i].rows;
		t->bytes += t->objects[i].bytes;
	}
	t->read_bytes = t->bytes;
}

static void keep_objects(struct plan_table *t, const bool *wanted)
{
	size_t n = 0;
	for (size_t i = 0; i < t->n_objects; i++) {
		if (wanted[i]) {
			t->objects[n++] = t->objects[i];
			continue;
		}
		plan_object_release(&t->objects[i]);
	}
	t->n_objects = n;
}

void plan_keep_named(struct plan_table *t, const json_t *names)
{
	autofree bool *wanted = xcalloc(t->n_objects + 1, sizeof(bool));
	for (size_t i = 0; i < t->n_tablets; i++) {
		struct plan_tablet *tablet = &t->tablets[i];
		size_t n = 0;
		for (size_t k = 0; k < tablet->rowsets.n; k++)
			if (json_object_get(names, tablet->rowsets.v[k].id))
				tablet->rowsets.v[n++] = tablet->rowsets.v[k];
		tablet->rowsets.n = n;
	}
	for (size_t i = 0; i < t->n_objects; i++)
		wanted[i] = json_object_get(names, t->objects[i].key);
	keep_objects(t, wanted);
	count_again(t);
}

void plan_keep_ranges(struct plan_table *t, const struct plan_cached_range *some, size_t n)
{
	autofree bool *wanted = xcalloc(t->n_objects + 1, sizeof(bool));
	_cleanup_json_ json_t *set = set_of(t, some, n);
	for (size_t i = 0; i < t->n_objects; i++)
		wanted[i] = is_in(set, key_of(t, 0, i, t->objects[i].partition));
	for (size_t i = 0; i < t->n_tablets; i++) {
		struct plan_tablet kept = take_rowsets(t, i, set);
		vec_free(&t->tablets[i].rowsets);
		t->tablets[i] = kept;
	}
	keep_objects(t, wanted);
	count_again(t);
}
