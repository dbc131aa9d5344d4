#include "engine/planner/rewrite/legacy_ids.h"

#include "engine/common/exec/delete_lists.h"
#include "engine/planner/querycache/split.h"
#include "lib/base/vec.h"

struct ranked {
	json_int_t rank;
	json_t *file;
};
typedef VEC(struct ranked) ranked_list;

void rewrite_legacy_clear(struct rewrite_legacy *l)
{
	json_decref(l->lists);
}

static int by_rank(const void *left, const void *right)
{
	const struct ranked *a = left, *b = right;
	return (a->rank > b->rank) - (a->rank < b->rank);
}

static void add_last(struct rewrite_legacy *l, const char *name, size_t n, ranked_list *to)
{
	const json_t *list =
		json_object_get(json_object_get(l->table->lake, EXEC_DELETE_LISTS), name);
	l->lists = l->lists ? l->lists : json_object();
	if (!json_object_get(l->lists, name))
		json_object_set_new_nocheck(l->lists, name, exec_deletes_with_fields(list));
	const json_t *files = json_object_get(l->lists, name),
		     *ranks = json_object_get(list, "ranks");
	for (size_t i = json_array_size(files) - n; i < json_array_size(files); i++)
		vec_push(to, (struct ranked){ json_integer_value(json_array_get(ranks, i)),
		                              json_array_get(files, i) });
	l->pairs += n;
}

/* A new LAKE that lists all its delete files. */
static json_t *expanded(struct rewrite_legacy *l, json_t *lake)
{
	json_t *deletes = json_object_get(lake, "deletes"), *n;
	const char *name;
	ranked_list all = { 0 };
	json_object_foreach(deletes, name, n)
	{
		add_last(l, name, (size_t)json_integer_value(n), &all);
	}
	if (!all.v)
		return json_incref(lake);
	DATA_EACH(own, json_object_get(lake, "gone"))
		vec_push(&all, (struct ranked){ (json_int_t)own_at, own });
	qsort(all.v, all.n, sizeof(*all.v), by_rank);
	json_t *copy = json_copy(lake), *gone = json_array();
	for (size_t i = 0; i < all.n; i++)
		json_array_append(gone, all.v[i].file);
	vec_free(&all);
	json_object_set_new(copy, "gone", gone);
	(void)json_object_del(copy, "deletes");
	(void)json_object_del(copy, "deletes_id");
	return copy;
}

uint64_t rewrite_legacy_id(struct rewrite_legacy *l, size_t first, size_t n)
{
	_cleanup_json_ json_t *held = json_array();
	autofree struct plan_object *objects = xcalloc(n + 1, sizeof(*objects));
	for (size_t i = 0; i < n; i++) {
		if (l->pairs > EXEC_DELETE_PAIRS_MAX)
			return 0;
		objects[i] = l->table->objects[first + i];
		objects[i].lake = expanded(l, objects[i].lake);
		json_array_append_new(held, objects[i].lake);
	}
	return plan_table_rows_id(&(struct plan_table){ .objects = objects, .n_objects = n });
}
