#include "engine/planner/query/small.h"

#include <stdlib.h>

#include "engine/planner/query/query.h"
#include "lib/data/json.h"

static int by_size(const void *a, const void *b)
{
	const struct plan_piece *x = a, *y = b;
	if (x->partition != y->partition)
		return x->partition < y->partition ? -1 : 1;
	if (x->bytes != y->bytes)
		return x->bytes < y->bytes ? -1 : 1;
	return x->at < y->at ? -1 : x->at > y->at;
}

/* Of one partition, the smallest first. */
static size_t small_of(struct plan_piece *v, size_t n)
{
	int64_t smaller = 0;
	size_t count = 0;
	for (size_t i = 0; i < n && v[i].bytes <= PLAN_SMALL_BYTES; i++) {
		if (v[i].bytes <= PLAN_SMALL_SHARE * smaller)
			count = i + 1;
		smaller += v[i].bytes;
	}
	count = count < PLAN_SMALL_LEAST ? 0 : count;
	for (size_t i = 0; i < n; i++)
		v[i].small = i < count;
	return count;
}

/* One that is half full or more counts as large: written again it would be cut as it was. */
static struct plan_piece object_piece(int64_t partition, int64_t bytes, int64_t rows, size_t at)
{
	return (struct plan_piece){ partition, rows < META_OBJECT_ROWS / 2 ? bytes : INT64_MAX, at,
		                    false };
}

size_t plan_small(struct plan_piece *v, size_t n)
{
	size_t all = 0;
	if (n < PLAN_SMALL_LEAST)
		return 0;
	qsort(v, n, sizeof(*v), by_size);
	for (size_t i = 0, end; i < n; i = end) {
		for (end = i + 1; end < n && v[end].partition == v[i].partition; end++)
			;
		all += small_of(v + i, end - i);
	}
	return all;
}

size_t plan_small_objects(const struct meta_object *objects, size_t n)
{
	autofree struct plan_piece *v = xcalloc(n + 1, sizeof(*v));
	const struct meta_object *first = NULL;
	for (size_t i = 0; i < n; i++)
		v[i] = object_piece(objects[i].partition, (int64_t)objects[i].bytes,
		                    (int64_t)objects[i].rows, i);
	size_t small = plan_small(v, n);
	for (size_t i = 0; i < n; i++) {
		const struct meta_object *o = &objects[v[i].at];
		if (v[i].small && first && o->version != first->version)
			return small;
		first = v[i].small ? o : first;
	}
	return 0;
}

static json_t *small_rowsets(const json_t *all)
{
	size_t n = json_array_size(all);
	autofree struct plan_piece *v = xcalloc(n + 1, sizeof(*v));
	json_t *small = json_array();
	for (size_t i = 0; i < n; i++) {
		const json_t *r = json_array_get(all, i);
		v[i] = (struct plan_piece){ data_get_int(r, "partition", 0),
			                    data_get_int(r, "bytes", 0), i, false };
	}
	(void)plan_small(v, n);
	for (size_t i = 0; i < n; i++) {
		if (v[i].small)
			json_array_append(small, json_array_get(all, v[i].at));
	}
	return small;
}

static void keep_small_objects(struct plan_table *t)
{
	autofree struct plan_piece *v = xcalloc(t->n_objects + 1, sizeof(*v));
	autofree bool *small = xcalloc(t->n_objects + 1, sizeof(*small));
	size_t kept = 0;
	for (size_t i = 0; i < t->n_objects; i++)
		v[i] = object_piece(t->objects[i].partition, t->objects[i].bytes,
		                    t->objects[i].rows, i);
	(void)plan_small(v, t->n_objects);
	for (size_t i = 0; i < t->n_objects; i++)
		small[v[i].at] = v[i].small;
	for (size_t i = 0; i < t->n_objects; i++) {
		if (small[i]) {
			t->objects[kept++] = t->objects[i];
			continue;
		}
		free(t->objects[i].key);
		free(t->objects[i].etag);
	}
	t->n_objects = kept;
}

void plan_table_small(struct plan_table *t)
{
	int64_t taken = 0;
	for (size_t i = 0; i < t->n_tablets; i++) {
		json_t *all = t->tablets[i].rowsets;
		json_t *small = taken < PLAN_SMALL_AT_ONCE ? small_rowsets(all) : json_array();
		for (size_t k = 0; k < json_array_size(small); k++)
			taken += data_get_int(json_array_get(small, k), "bytes", 0);
		t->tablets[i].rowsets = small;
		json_decref(all);
	}
	keep_small_objects(t);
}
