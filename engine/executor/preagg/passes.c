/* Hashed groups within limited memory, as in a hybrid hash join. A thread whose tables cannot grow keeps half of its share of the
 * combinations, and leaves the rest to further passes over the codes. The groups of a finished pass are final, and spill. */
#include <errno.h>

#include "engine/executor/preagg/batch.h"

enum {
	CAPACITY_MIN = 8 * PREAGG_BATCH,
	GROWTH_MAX = 16,
	PASSES_MAX = 32, /* with more, DuckDB's partitioning on disk is faster */
};

static uint64_t first_hash(const struct preagg_worker *w, size_t thread)
{
	return ((uint64_t)thread << 32) / w->threads;
}

void preagg_first_pass(struct preagg_worker *w)
{
	w->share = (struct preagg_share){ first_hash(w, w->thread),
		                          first_hash(w, w->thread + 1) - first_hash(w, w->thread) };
	for (size_t key = w->preagg->n_groups; key < w->preagg->n_keys; key++)
		w->pairs[key].width = 1;
}

/* A table grows toward the size that the rows so far predict, but at first only to its part of the memory. */
static bool grow(struct preagg_worker *w, struct preagg_hash *h)
{
	struct preagg *p = w->preagg;
	if (h->n + PREAGG_BATCH <= h->capacity / 8 * 5)
		return true;
	const size_t cell = h->width * sizeof(*h->cells), before = h->capacity,
		     least = before + before / 2 + CAPACITY_MIN,
		     part = preagg_memory(p) / 3 * 2 / w->threads / (1 + p->n_keys - p->n_groups) /
	                    cell;
	size_t growth = p->job.source->estimate / w->rows_read;
	growth += !growth; /* an array repeats its row */
	while (growth > GROWTH_MAX)
		growth /= GROWTH_MAX / 2;
	size_t capacity = before * (growth + 1) < part ? before * (growth + 1) : part;
	if (capacity < least || capacity > UINT32_MAX ||
	    preagg_reserve(p, capacity * cell, NULL) < 0) {
		capacity = least;
		if (capacity > UINT32_MAX || preagg_reserve(p, capacity * cell, NULL) < 0)
			return false;
	}
	preagg_hash_resize(h, capacity);
	preagg_unreserve(p, before * cell);
	return true;
}

static bool grow_all(struct preagg_worker *w)
{
	bool grown = grow(w, &w->table);
	for (size_t key = w->preagg->n_groups; grown && key < w->preagg->n_keys; key++)
		grown = grow(w, &w->pairs[key]);
	return grown;
}

/* key: a combination, or a pair with one. */
static bool is_in_share(const void *worker, uint64_t key)
{
	const struct preagg_worker *w = worker;
	const uint64_t all = w->preagg->combinations;
	return preagg_share_has(w->share, key < all ? key : key % all);
}

static bool fail(struct preagg_worker *w)
{
	(void)err_set(&w->cursor->reader.err, -E2BIG, "the groups exceed their memory");
	return false;
}

bool preagg_make_room(struct preagg_worker *w)
{
	while (!grow_all(w)) {
		w->share.hashes = (w->share.hashes + 1) / 2;
		if (w->share.hashes < first_hash(w, 1) / PASSES_MAX)
			return fail(w);
		preagg_hash_filter(&w->table, is_in_share, w);
		for (size_t key = w->preagg->n_groups; key < w->preagg->n_keys; key++)
			preagg_hash_filter(&w->pairs[key], is_in_share, w);
	}
	return true;
}

static bool spill_groups(struct preagg_worker *w)
{
	struct preagg *p = w->preagg;
	const struct preagg_hash *h = &w->table;
	const size_t bytes = h->width * sizeof(*h->cells);
	pthread_mutex_lock(&p->lock);
	uint64_t *to = preagg_spill_alloc(&p->spill, h->n * bytes);
	if (to)
		vec_push(&p->spilled, (struct preagg_hash){ to, h->width, h->n, h->n });
	pthread_mutex_unlock(&p->lock);
	for (size_t slot = 0; to && slot < h->capacity; slot++)
		if (h->cells[(slot + 1) * h->width - 1])
			to = mempcpy(to, h->cells + slot * h->width, bytes);
	return to || fail(w);
}

static void empty(struct preagg_hash *h)
{
	if (h->n)
		memset(h->cells, 0, h->capacity * h->width * sizeof(*h->cells));
	h->n = 0;
}

bool preagg_next_pass(struct preagg_worker *w)
{
	const uint64_t first = w->share.first + w->share.hashes,
		       left = first_hash(w, w->thread + 1) - first;
	if (!left || !spill_groups(w))
		return false;
	w->share = (struct preagg_share){ first, left < w->share.hashes ? left : w->share.hashes };
	w->rows_read = w->rows_hashed = 0;
	empty(&w->table);
	for (size_t key = w->preagg->n_groups; key < w->preagg->n_keys; key++)
		empty(&w->pairs[key]);
	return true;
}
