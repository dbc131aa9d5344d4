#include "engine/scheduler/admit/history.h"

#include <ctype.h>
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

uint64_t admit_history_key(const char *db, struct str sql)
{
	uint64_t key = str_hash(str_of(db), 0);
	bool quoted = false, in_name = false;
	for (size_t i = 0; i < sql.len; i++) {
		int c = (unsigned char)sql.p[i];
		quoted ^= c == '\'';
		in_name = !quoted && (isalpha(c) || c == '_' || (in_name && isdigit(c)));
		if (in_name || (!quoted && !isdigit(c) && !isspace(c) && !strchr("',.-", c)))
			key = (key ^ (uint64_t)tolower(c)) * 0x100000001b3; /* FNV-1a */
	}
	return key ^ key >> 32;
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
		used.work_ms += (e->cost.work_ms - used.work_ms) / 2;
		if (used.bytes < e->cost.bytes)
			used.bytes += (e->cost.bytes - used.bytes) / 4 * 3;
	}
	*e = (struct entry){ key, used };
	pthread_mutex_unlock(&h->lock);
}
