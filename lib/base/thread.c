#include "lib/base/thread.h"

#include <pthread.h>
#include <stdatomic.h>

int thread_detached(void *(*run)(void *arg), void *arg, size_t stack_bytes)
{
	pthread_attr_t attr;
	pthread_t thread;
	(void)pthread_attr_init(&attr);
	if (stack_bytes)
		(void)pthread_attr_setstacksize(&attr, stack_bytes);
	(void)pthread_attr_setdetachstate(&attr, PTHREAD_CREATE_DETACHED);
	int rc = pthread_create(&thread, &attr, run, arg);
	(void)pthread_attr_destroy(&attr);
	return -rc;
}

struct each {
	atomic_size_t next;
	size_t n;
	void (*job)(void *arg, size_t i);
	void *arg;
};

static void *each_worker(void *arg)
{
	struct each *e = arg;
	size_t i;
	while ((i = atomic_fetch_add(&e->next, 1)) < e->n)
		e->job(e->arg, i);
	return NULL;
}

void thread_each(size_t n, unsigned threads, void (*job)(void *arg, size_t i), void *arg)
{
	enum { THREADS_MAX = 32 };
	struct each e = { .n = n, .job = job, .arg = arg };
	pthread_t others[THREADS_MAX];
	unsigned started = 0;
	if (threads > THREADS_MAX)
		threads = THREADS_MAX;
	while (started + 1 < threads && started + 1 < n &&
	       pthread_create(&others[started], NULL, each_worker, &e) == 0)
		started++;
	(void)each_worker(&e);
	for (unsigned i = 0; i < started; i++)
		(void)pthread_join(others[i], NULL);
}
