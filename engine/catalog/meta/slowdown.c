#include "engine/catalog/meta/slowdown.h"

#include <pthread.h>
#include <sys/param.h>

#include "lib/base/vec.h"

enum { FREE_FILES = 100, MS_PER_FILE = 10, DELAY_MAX_MS = 5000 };

struct delay {
	int64_t table, ms;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static VEC(struct delay) delays;
static int64_t waited_ms;

static size_t position_of(int64_t table)
{
	size_t at = 0;
	while (at < delays.n && delays.v[at].table != table)
		at++;
	return at;
}

void meta_slowdown_set(int64_t table, size_t files)
{
	pthread_mutex_lock(&lock);
	size_t at = position_of(table);
	if (at < delays.n)
		delays.v[at] = delays.v[--delays.n];
	if (files > FREE_FILES)
		vec_push(&delays,
		         (struct delay){ table, (int64_t)MIN((files - FREE_FILES) * MS_PER_FILE,
		                                             DELAY_MAX_MS) });
	pthread_mutex_unlock(&lock);
}

int64_t meta_slowdown_take(int64_t table)
{
	pthread_mutex_lock(&lock);
	size_t at = position_of(table);
	int64_t ms = at < delays.n ? delays.v[at].ms : 0;
	waited_ms += ms;
	pthread_mutex_unlock(&lock);
	return ms;
}

struct meta_slowdown_stats meta_slowdown_stats(void)
{
	pthread_mutex_lock(&lock);
	struct meta_slowdown_stats s = { delays.n, waited_ms };
	pthread_mutex_unlock(&lock);
	return s;
}
