#include "engine/worker/node/chunks.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "engine/common/exec/chunks.h"
#include "engine/common/exec/delete_lists.h"
#include "engine/worker/node/task.h"
#include "lib/base/lru.h"
#include "lib/base/vec.h"

enum { MEMORY_PER_BYTE = 1024 }; /* of mem_limit; parsed, a byte of text takes about 15 */

struct chunk {
	atomic_size_t references;
	json_t *objects;
	bool has_deletes; /* in delete lists */
	node_opened_slot opened[];
};

struct node_chunks {
	pthread_mutex_t lock;
	struct lru *by_key;
	size_t capacity;
	_Atomic uint64_t hits;
};

struct input {
	const json_t *json;
	size_t first_slot;
};

struct node_task_chunks {
	VEC(struct chunk *) chunks;
	VEC(node_opened_slot *) slots;
	VEC(struct input) inputs;
};

static void opened_free(struct node_opened *opened)
{
	if (opened)
		json_decref(opened->item);
	free(opened);
}

void node_opened_set(node_opened_slot *slot, struct node_opened *opened)
{
	struct node_opened *none = NULL;
	if (!atomic_compare_exchange_strong(slot, &none, opened))
		opened_free(opened);
}

static struct chunk *chunk_new(json_t *objects)
{
	struct chunk *k =
		xcalloc(1, sizeof(*k) + json_array_size(objects) * sizeof(node_opened_slot));
	k->references = 1;
	k->objects = json_incref(objects);
	DATA_EACH(object, objects)
		k->has_deletes |= data_get(object, "lake.deletes") != NULL;
	return k;
}

static void chunk_release(void *arg)
{
	struct chunk *k = arg;
	if (--k->references)
		return;
	for (size_t i = 0; i < json_array_size(k->objects); i++)
		opened_free(k->opened[i]);
	json_decref(k->objects);
	free(k);
}

struct node_chunks *node_chunks_new(int64_t mem_limit)
{
	struct node_chunks *c = xcalloc(1, sizeof(*c));
	pthread_mutex_init(&c->lock, NULL);
	c->capacity = (size_t)mem_limit / MEMORY_PER_BYTE;
	c->by_key = lru_new(c->capacity, chunk_release);
	return c;
}

void node_chunks_free(struct node_chunks *c)
{
	if (!c)
		return;
	lru_free(c->by_key);
	pthread_mutex_destroy(&c->lock);
	free(c);
}

void node_chunks_expire(struct node_chunks *c)
{
	pthread_mutex_lock(&c->lock);
	lru_expire(c->by_key, EXEC_CHUNK_IDLE_MS);
	pthread_mutex_unlock(&c->lock);
}

size_t node_chunks_capacity(const struct node_chunks *c)
{
	return c->capacity;
}

uint64_t node_chunks_hits(const struct node_chunks *c)
{
	return c->hits;
}

/* A new reference, or NULL. */
static struct chunk *find_or_add(struct node_chunks *c, const json_t *given, char *key)
{
	json_t *objects = json_object_get(given, "objects");
	memcpy(key, objects ? data_text(given, "id") : data_str(given).p, EXEC_CHUNK_ID_LEN);
	pthread_mutex_lock(&c->lock);
	struct chunk *k = lru_get(c->by_key, key);
	if (!k && objects) {
		k = chunk_new(objects);
		lru_put(c->by_key, key, k, (size_t)data_get_int(given, "bytes", 0));
	}
	if (k)
		k->references++;
	pthread_mutex_unlock(&c->lock);
	if (k && !objects)
		c->hits += json_array_size(k->objects);
	return k;
}

static int expand(struct node_chunks *c, json_t *input, struct node_task_chunks *held,
                  struct err *err)
{
	const json_t *lists = json_object_get(input, EXEC_DELETE_LISTS);
	autofree char *key = exec_chunk_key(input);
	_cleanup_json_ json_t *objects = json_array();
	vec_push(&held->inputs, (struct input){ input, held->slots.n });
	DATA_EACH(given, json_object_get(input, EXEC_CHUNKS)) {
		struct chunk *k = find_or_add(c, given, key);
		if (!k)
			return err_set(err, -ENOENT, "chunks[%zu]: not cached", given_at);
		vec_push(&held->chunks, k);
		if (held->slots.n + json_array_size(k->objects) > NODE_FILES_MAX)
			return err_set(err, -EINVAL, "chunks: at most %d objects", NODE_FILES_MAX);
		json_array_extend(objects, k->objects);
		DATA_EACH(object, k->objects) {
			if (k->has_deletes &&
			    exec_deletes_check(lists, json_object_get(object, "lake"), err) < 0)
				return -EINVAL;
			vec_push(&held->slots, &k->opened[object_at]);
		}
	}
	(void)json_object_set(input, exec_objects_key(input), objects);
	return 0;
}

int node_chunks_expand(struct node_chunks *c, const json_t *inputs, struct node_task_chunks **held,
                       struct err *err)
{
	DATA_EACH(input, inputs) {
		if (!json_object_get(input, EXEC_CHUNKS))
			continue;
		*held = *held ? *held : xcalloc(1, sizeof(**held));
		const int rc = expand(c, input, *held, err);
		if (rc < 0)
			return rc;
	}
	return 0;
}

void node_task_chunks_free(struct node_task_chunks *held)
{
	if (!held)
		return;
	for (size_t i = 0; i < held->chunks.n; i++)
		chunk_release(held->chunks.v[i]);
	vec_free(&held->chunks);
	vec_free(&held->slots);
	vec_free(&held->inputs);
	free(held);
}

node_opened_slot *const *node_task_slots(const struct node_task_chunks *held, const json_t *input)
{
	for (size_t i = 0; held && held->slots.n && i < held->inputs.n; i++)
		if (held->inputs.v[i].json == input)
			return held->slots.v + held->inputs.v[i].first_slot;
	return NULL;
}
