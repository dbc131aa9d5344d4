#include "operator/observe/untaint.h"

#include "lib/base/vec.h"
#include "lib/data/json.h"

struct seen {
	/* The monotonic times when the Node was first seen ready, and last seen with a pod. */
	int64_t ready_ms, used_ms;
	bool there;
};

static void forget_others(struct map *since)
{
	VEC(char *) gone = { 0 };
	size_t at = 0;
	const char *name;
	void *value;
	while (map_next(since, &at, &name, &value)) {
		struct seen *s = value;
		if (!s->there)
			vec_push(&gone, xstrdup(name));
		s->there = false;
	}
	for (size_t i = 0; i < gone.n; i++) {
		map_del(since, gone.v[i]);
		free(gone.v[i]);
	}
	vec_free(&gone);
}

json_t *observe_untaint_due(struct map *since, const json_t *starting, struct observe_store *store,
                            int64_t now_ms)
{
	json_t *due = json_object();
	const char *name;
	json_t *node;
	json_object_foreach((json_t *)(uintptr_t)starting, name, node)
	{
		struct seen *s = map_get(since, name);
		if (!s) {
			s = xcalloc(1, sizeof(*s));
			*s = (struct seen){ .ready_ms = now_ms, .used_ms = now_ms };
			map_put(since, name, s);
		}
		s->there = true;
		if (observe_store_on_node(store, name))
			s->used_ms = now_ms;
		if (now_ms - s->used_ms >= OBSERVE_EMPTY_MS ||
		    now_ms - s->ready_ms >= OBSERVE_START_MS)
			json_object_set(due, name, node);
	}
	forget_others(since);
	return due;
}
