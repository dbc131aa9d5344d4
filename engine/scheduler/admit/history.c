#include "engine/scheduler/admit/history.h"

#include <pthread.h>

#include "lib/base/mem.h"

struct admit_history {
	pthread_mutex_t lock;
	struct entry {
		uint64_t key;
		struct admit_cost cost;
	} entries[ADMIT_HISTORY_MAX];
};

struct admit_history *admit_history_new(void)
{
	struct admit_history *h = xcalloc(1, sizeof(*h));
	pthread_mutex_init(&h->lock, NULL);
	return h;
}

void admit_history_free(struct admit_history *h)
{
	if (h)
		pthread_mutex_destroy(&h->lock);
	free(h);
}

bool admit_history_get(struct admit_history *h, uint64_t key, struct admit_cost *ret)
{
	if (!h)
		return false;
	pthread_mutex_lock(&h->lock);
	struct entry e = h->entries[key % ADMIT_HISTORY_MAX];
	pthread_mutex_unlock(&h->lock);
	if (e.key == key)
		*ret = e.cost;
	return e.key == key;
}

void admit_history_put(struct admit_history *h, uint64_t key, struct admit_cost used)
{
	if (!h)
		return;
	pthread_mutex_lock(&h->lock);
	struct entry *e = &h->entries[key % ADMIT_HISTORY_MAX];
	if (e->key == key) {
		used.resized = used.cns != e->cost.cns;
		if (used.resized && used.work_ms > e->cost.work_ms)
			used.work_ms = e->cost.work_ms;
		used.work_ms += (e->cost.work_ms - used.work_ms) / 2;
		if (used.bytes < e->cost.bytes)
			used.bytes += (e->cost.bytes - used.bytes) / 4 * 3;
	}
	*e = (struct entry){ key, used };
	pthread_mutex_unlock(&h->lock);
}
