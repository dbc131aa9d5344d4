#include "engine/executor/preagg/summary_budget.h"

#include <pthread.h>

#include "engine/common/segment/value.h"
#include "engine/executor/preagg/slots.h"
#include "lib/base/clock.h"
#include "lib/base/mem.h"

/* The two tables get these fractions (1/n) of preagg_slots_count(). */
enum { SHAPES_PART = 32, FILES_PART = 2 };
enum { WAYS = 8, LOCKS = 64, CACHE_LINE = 64 };
enum { SCANS_SHARE = 10, SAVINGS_SHARE = 2, REFUSED_MS = 60 * 60 * 1000 };
enum { LEAST_MISSES = 2 }; /* so that a first run builds nothing */
enum { RISE_PART = 4, ATTEMPTS_MAX = 48 };

struct entry { /* of a shape, or of a shape and a file */
	uint64_t key, used;
	uint64_t credit_ns;
	uint64_t refused_rows, coarse_rows;
	int64_t refused_until_ms;
	double row_us;
	uint32_t misses, attempts; /* since the last build */
	bool was_built, was_postponed, was_retried;
};

struct stripe { /* A stripe guards the sets of a table whose numbers are congruent to its own. */
	_Alignas(CACHE_LINE) pthread_mutex_t lock;
	uint64_t clock;
};

struct table {
	struct stripe stripes[LOCKS];
	struct entry *entries; /* Each set has WAYS entries. */
	size_t sets;
};

/* A shape's lock comes before a file's. */
static struct table shapes, files;

static void table_init(struct table *t, size_t entries)
{
	t->sets = entries / WAYS;
	t->entries = xcalloc(entries, sizeof(*t->entries));
	for (size_t i = 0; i < LOCKS; i++)
		pthread_mutex_init(&t->stripes[i].lock, NULL);
}

static void allocate(void)
{
	table_init(&shapes, preagg_slots_count() / SHAPES_PART);
	table_init(&files, preagg_slots_count() / FILES_PART);
}

static struct stripe *stripe_of(struct table *t, uint64_t key)
{
	return &t->stripes[key % t->sets % LOCKS];
}

static struct entry *lock_entry(struct table *t, uint64_t key)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, allocate);
	struct stripe *stripe = stripe_of(t, key);
	struct entry *first = &t->entries[key % t->sets * WAYS], *found = first;
	pthread_mutex_lock(&stripe->lock);
	for (struct entry *e = first; e < first + WAYS && found->key != key; e++)
		found = e->key == key || e->used < found->used ? e : found;
	if (found->key != key)
		*found = (struct entry){ .key = key };
	found->used = ++stripe->clock;
	return found;
}

static void unlock_entry(struct table *t, const struct entry *e)
{
	pthread_mutex_unlock(&stripe_of(t, e->key)->lock);
}

static struct entry *lock_file(struct preagg_account a)
{
	return lock_entry(&files, segment_hash_int((int64_t)a.shape) ^ a.file);
}

struct entries {
	struct entry *shape, *file;
};

static struct entries lock_entries(struct preagg_account a)
{
	struct entry *shape = lock_entry(&shapes, a.shape);
	return (struct entries){ shape, lock_file(a) };
}

static void unlock_entries(struct entries e)
{
	unlock_entry(&files, e.file);
	unlock_entry(&shapes, e.shape);
}

double preagg_budget_row_us(struct preagg_account a)
{
	const struct entry *file = lock_file(a);
	const double us = file->row_us;
	unlock_entry(&files, file);
	return us;
}

void preagg_budget_measure(struct preagg_account a, double row_us)
{
	struct entry *file = lock_file(a);
	const double before = file->row_us;
	file->row_us = before > 0 && row_us > before
	                       ? before + (row_us - before) / (double)RISE_PART
	                       : row_us;
	unlock_entry(&files, file);
}

void preagg_budget_note(struct preagg_account a, uint64_t scan_ns, bool saved)
{
	const struct entries e = lock_entries(a);
	e.shape->credit_ns += scan_ns / (saved ? SAVINGS_SHARE : SCANS_SHARE);
	e.file->was_built |= saved;
	e.file->credit_ns += saved ? 0 : scan_ns;
	e.file->misses += !saved;
	unlock_entries(e);
}

static bool is_refused(const struct entry *shape, uint64_t rows)
{
	return rows <= shape->refused_rows && clock_mono_ms() < shape->refused_until_ms;
}

/* The entry that can pay, or NULL. */
static struct entry *payer_of(struct entries e, uint64_t rows, uint64_t build_ns)
{
	if (e.file->misses < LEAST_MISSES || is_refused(e.shape, rows))
		return NULL;
	if (!e.file->was_built && e.file->credit_ns >= build_ns)
		return e.file;
	return e.shape->credit_ns >= build_ns ? e.shape : NULL;
}

bool preagg_budget_allows(struct preagg_account a, uint64_t build_ns)
{
	const struct entries e = lock_entries(a);
	const bool allows = payer_of(e, a.rows, build_ns) != NULL;
	unlock_entries(e);
	return allows;
}

bool preagg_budget_spend(struct preagg_account a, uint64_t build_ns)
{
	const struct entries e = lock_entries(a);
	struct entry *payer = payer_of(e, a.rows, build_ns);
	if (payer) {
		payer->credit_ns -= build_ns;
		e.file->was_built = true;
		e.file->misses = e.shape->attempts = 0;
	}
	unlock_entries(e);
	return payer != NULL;
}

bool preagg_budget_may_postpone(struct preagg_account a)
{
	struct entry *shape = lock_entry(&shapes, a.shape);
	const bool may = ++shape->attempts % ATTEMPTS_MAX != 0;
	unlock_entry(&shapes, shape);
	return may;
}

bool preagg_budget_postpones_once(struct preagg_account a)
{
	struct entry *shape = lock_entry(&shapes, a.shape);
	const bool is_first = !shape->was_postponed;
	shape->was_postponed = true;
	unlock_entry(&shapes, shape);
	return is_first;
}

void preagg_budget_refuse(struct preagg_account a)
{
	const struct entries e = lock_entries(a);
	const uint64_t rows = a.rows + a.rows / 2;
	if (!is_refused(e.shape, rows))
		e.shape->refused_rows = rows;
	e.shape->refused_until_ms = clock_mono_ms() + REFUSED_MS;
	unlock_entries(e);
}

bool preagg_budget_is_refused(struct preagg_account a)
{
	const struct entry *shape = lock_entry(&shapes, a.shape);
	const bool refused = is_refused(shape, a.rows);
	unlock_entry(&shapes, shape);
	return refused;
}

void preagg_budget_coarsen(struct preagg_account a)
{
	const struct entries e = lock_entries(a);
	const uint64_t rows = a.rows + a.rows / 2;
	e.shape->coarse_rows = rows > e.shape->coarse_rows ? rows : e.shape->coarse_rows;
	e.file->was_built = false;
	unlock_entries(e);
}

void preagg_budget_retry_once(struct preagg_account a)
{
	struct entry *shape = lock_entry(&shapes, a.shape);
	if (!shape->was_retried && a.rows <= shape->coarse_rows) {
		shape->was_retried = true;
		shape->coarse_rows = 0;
	}
	unlock_entry(&shapes, shape);
}

bool preagg_budget_was_retried(struct preagg_account a)
{
	const struct entry *shape = lock_entry(&shapes, a.shape);
	const bool was_retried = shape->was_retried;
	unlock_entry(&shapes, shape);
	return was_retried;
}

bool preagg_budget_is_coarse(struct preagg_account a)
{
	const struct entry *shape = lock_entry(&shapes, a.shape);
	const bool is_coarse = a.rows <= shape->coarse_rows && !is_refused(shape, a.rows);
	unlock_entry(&shapes, shape);
	return is_coarse;
}
