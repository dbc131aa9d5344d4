#include "engine/executor/preagg/summary_budget.h"

#include <pthread.h>

#include "engine/common/segment/value.h"
#include "lib/base/clock.h"

enum { SHAPES = 1 << 12, FILES = 1 << 16, WAYS = 4 };
enum { SCANS_SHARE = 10, SAVINGS_SHARE = 2, REFUSED_MS = 60 * 60 * 1000 };
enum { LEAST_MISSES = 2 };    /* so that a first run builds nothing */
enum { OVERDUE_MISSES = 16 }; /* on a table that is loaded all day, every run follows an append */
/* A changed dimension outdates all of a report's summaries at once. If each of its frequent runs rebuilt one, they would fill the queue. */
enum { REBUILD_PAUSE_BUILDS = 8 };

struct entry { /* of a shape, or of a shape and a file */
	uint64_t key, used;
	uint64_t credit_ns;
	uint64_t refused_rows;
	int64_t refused_until_ms, next_rebuild_ms;
	uint32_t misses; /* since the last build */
	bool was_met, was_built;
};

static struct {
	pthread_mutex_t lock;
	uint64_t clock;
	struct entry shapes[SHAPES + WAYS], files[FILES + WAYS];
} all = { .lock = PTHREAD_MUTEX_INITIALIZER };

static struct entry *entry_of(struct entry *table, size_t n, uint64_t key)
{
	struct entry *first = &table[key % n], *found = first;
	for (struct entry *e = first; e < first + WAYS && found->key != key; e++)
		found = e->key == key || e->used < found->used ? e : found;
	if (found->key != key)
		*found = (struct entry){ .key = key };
	found->used = ++all.clock;
	return found;
}

struct entries {
	struct entry *shape, *file;
};

static struct entries lock_entries(struct preagg_account a)
{
	pthread_mutex_lock(&all.lock);
	return (struct entries){ entry_of(all.shapes, SHAPES, a.shape),
		                 entry_of(all.files, FILES,
		                          segment_hash_int((int64_t)a.shape) ^ a.file) };
}

struct preagg_pace preagg_budget_pace(uint64_t scan_ns, uint64_t saved_ns, bool follows_append)
{
	return (struct preagg_pace){ .room_ns = saved_ns +
		                                (follows_append ? 0 : scan_ns / SCANS_SHARE),
		                     .follows_append = follows_append };
}

bool preagg_budget_meets(struct preagg_account a)
{
	struct entry *file = lock_entries(a).file;
	const bool first = !file->was_met;
	file->was_met = true;
	pthread_mutex_unlock(&all.lock);
	return first;
}

void preagg_budget_note(struct preagg_account a, uint64_t scan_ns, bool saved)
{
	const struct entries e = lock_entries(a);
	e.shape->credit_ns += scan_ns / (saved ? SAVINGS_SHARE : SCANS_SHARE);
	e.file->was_built |= saved;
	e.file->credit_ns += saved ? 0 : scan_ns;
	e.file->misses += !saved;
	pthread_mutex_unlock(&all.lock);
}

/* The entry that can pay, or NULL. */
static struct entry *payer_of(struct entries e, uint64_t rows, uint64_t build_ns)
{
	if (e.file->misses < LEAST_MISSES ||
	    (rows <= e.shape->refused_rows && clock_mono_ms() < e.shape->refused_until_ms))
		return NULL;
	if (!e.file->was_built && e.file->credit_ns >= build_ns)
		return e.file;
	return e.shape->credit_ns >= build_ns ? e.shape : NULL;
}

bool preagg_budget_allows(struct preagg_account a, uint64_t build_ns)
{
	const bool allows = payer_of(lock_entries(a), a.rows, build_ns) != NULL;
	pthread_mutex_unlock(&all.lock);
	return allows;
}

bool preagg_budget_spend(struct preagg_account a, uint64_t build_ns, struct preagg_pace *pace)
{
	const struct entries e = lock_entries(a);
	const bool fits = build_ns <= pace->room_ns,
		   may_exceed = !pace->has_built &&
	                        (!pace->follows_append || e.file->misses >= OVERDUE_MISSES);
	const int64_t now_ms = clock_mono_ms();
	const bool pauses =
		e.file->was_built && !pace->has_built && now_ms < e.shape->next_rebuild_ms;
	struct entry *payer =
		(fits || may_exceed) && !pauses ? payer_of(e, a.rows, build_ns) : NULL;
	if (payer) {
		pace->room_ns = fits ? pace->room_ns - build_ns : 0;
		pace->has_built = true;
		if (e.file->was_built)
			e.shape->next_rebuild_ms =
				now_ms + (int64_t)(build_ns / 1000000 * REBUILD_PAUSE_BUILDS);
		payer->credit_ns -= build_ns;
		e.file->was_built = true;
		e.file->misses = 0;
	}
	pthread_mutex_unlock(&all.lock);
	return payer != NULL;
}

void preagg_budget_refuse(struct preagg_account a)
{
	const struct entries e = lock_entries(a);
	e.shape->refused_rows = a.rows + a.rows / 2;
	e.shape->refused_until_ms = clock_mono_ms() + REFUSED_MS;
	pthread_mutex_unlock(&all.lock);
}
