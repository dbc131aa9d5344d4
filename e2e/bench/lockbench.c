/* A lock profile of the executor's block cache.
 *
 * lockbench THREADS PERCENT: the threads scan the pages of one table, of which PERCENT fit into the cache. Prints one JSON object:
 * mutex acquisitions, those that had to wait, the busiest mutex's share of them, and the CPU time for a page.
 * Linked with --wrap=pthread_mutex_lock. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/param.h>
#include <time.h>

#include "engine/executor/scan/cache.h"
#include "lib/base/thread.h"

enum { PAGES = 8192, PAGE_BYTES = 16384, READS = 2000000, THREADS_MAX = 256, LOCKS = 4099 };

struct profile {
	uint64_t taken[LOCKS]; /* by a hash of the mutex */
	uint64_t contended;
};

static struct scan_block *slots[PAGES];
static struct profile profiles[THREADS_MAX];
static _Thread_local struct profile *own;

int counted_lock(pthread_mutex_t *m) __asm__("__wrap_pthread_mutex_lock");
int real_lock(pthread_mutex_t *m) __asm__("__real_pthread_mutex_lock");

int counted_lock(pthread_mutex_t *m)
{
	if (!own)
		return real_lock(m);
	own->taken[(uintptr_t)m % LOCKS]++;
	if (pthread_mutex_trylock(m) == 0)
		return 0;
	own->contended++;
	return real_lock(m);
}

static void scan(void *arg, size_t thread)
{
	const size_t threads = *(size_t *)arg;
	own = &profiles[thread];
	for (size_t i = thread; i < READS; i += threads) {
		struct scan_block *b = scan_cache_get(&slots[i % PAGES]);
		scan_cache_release(
			b ? b : scan_cache_put(&slots[i % PAGES], xmalloc(PAGE_BYTES), PAGE_BYTES));
	}
}

int main(int argc, char **argv)
{
	int64_t threads = 0, percent = 0;
	uint64_t taken = 0, contended = 0, busiest = 0;
	if (argc != 3 || str_to_i64(str_of(argv[1]), &threads) < 0 ||
	    str_to_i64(str_of(argv[2]), &percent) < 0 || threads < 1 || threads > THREADS_MAX ||
	    percent < 1 || percent > 100) {
		(void)fprintf(stderr, "usage: lockbench THREADS PERCENT\n");
		return 2;
	}
	size_t n = (size_t)threads;
	scan_cache_set_capacity((size_t)PAGES * PAGE_BYTES / 80 * (size_t)percent);
	thread_each(n, (unsigned)n, scan, &n);
	for (size_t lock = 0; lock < LOCKS; lock++) {
		uint64_t sum = 0;
		for (size_t i = 0; i < n; i++)
			sum += profiles[i].taken[lock];
		taken += sum;
		busiest = MAX(busiest, sum);
	}
	for (size_t i = 0; i < n; i++)
		contended += profiles[i].contended;
	(void)printf("{\"acquisitions\": %llu, \"contended\": %llu, \"busiest_share\": %.3f, "
	             "\"cpu_ns_per_page\": %.0f}\n",
	             (unsigned long long)taken, (unsigned long long)contended,
	             (double)busiest / (double)taken,
	             1e9 * (double)clock() / CLOCKS_PER_SEC / READS);
	return 0;
}
