#include "engine/executor/scan/matches.h"

#include <pthread.h>

enum {
	KEPT = 128,          /* each thread may be at another dictionary */
	ENTRIES_PER_ROW = 8, /* further pages of the dictionary are likely to follow */
};

struct known {
	struct scan_match match;
	struct segment_digest id;
	size_t selected;
	_Atomic size_t users; /* grows only under the lock of the list */
	pthread_mutex_t lock; /* of match and selected */
};

struct scan_matches {
	pthread_mutex_t lock;
	VEC(struct known *) all;
	size_t next; /* to be replaced */
};

struct scan_matches *scan_matches_new(void)
{
	struct scan_matches *m = xmalloc(sizeof(*m));
	*m = (struct scan_matches){ .lock = PTHREAD_MUTEX_INITIALIZER };
	return m;
}

void scan_matches_free(struct scan_matches *m)
{
	for (size_t i = 0; i < m->all.n; i++) {
		free(m->all.v[i]->match.bits);
		free(m->all.v[i]);
	}
	vec_free(&m->all);
	free(m);
}

static struct known *find_or_add(struct scan_matches *m, struct segment_digest id)
{
	for (size_t i = m->all.n; i-- > 0;)
		if (segment_digest_equal(m->all.v[i]->id, id))
			return m->all.v[i];
	for (size_t i = 0; m->all.n >= KEPT && i < m->all.n; i++) {
		struct known *k = m->all.v[m->next++ % m->all.n];
		if (k->users)
			continue;
		free(TAKE_PTR(k->match.bits));
		k->id = id;
		k->selected = 0;
		return k;
	}
	struct known *k = xmalloc(sizeof(*k));
	*k = (struct known){ .id = id, .lock = PTHREAD_MUTEX_INITIALIZER };
	vec_push(&m->all, k);
	return k;
}

const struct scan_match *scan_matches_get(struct scan_matches *m, const struct segment_page *page,
                                          size_t selected, scan_match_fn test, const void *arg)
{
	pthread_mutex_lock(&m->lock);
	struct known *k = find_or_add(m, page->shared->id);
	k->users++;
	pthread_mutex_unlock(&m->lock);

	pthread_mutex_lock(&k->lock);
	k->selected += selected;
	if (!k->match.bits && k->selected * ENTRIES_PER_ROW >= page->entries)
		k->match = test(arg, page);
	const bool tested = k->match.bits;
	pthread_mutex_unlock(&k->lock);
	if (!tested)
		k->users--;
	return tested ? &k->match : NULL;
}

void scan_matches_release(const struct scan_match *match)
{
	((struct known *)match)->users--;
}
