#include "engine/worker/node/work.h"

#include <pthread.h>
#include <sys/param.h>
#include <sys/resource.h>

#include "engine/common/conf/machine.h"
#include "lib/base/clock.h"

enum { PERIOD_US = 900000 /* Each FE asks once a second. */, QUOTA_MS = 10000 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct {
	int threads;
	int64_t sum_us, at_us;
} spans[NODE_WORK_KINDS];
static struct {
	int64_t total_us, at_us, milli;
} last;
static _Atomic int64_t quota_milli, quota_until_ms;

static void count(enum node_work_kind kind, int more)
{
	const int64_t now_us = clock_mono_us();
	spans[kind].sum_us += spans[kind].threads * (now_us - spans[kind].at_us);
	spans[kind].at_us = now_us;
	spans[kind].threads += more;
}

void node_work_begin(enum node_work_kind kind)
{
	pthread_mutex_lock(&lock);
	count(kind, 1);
	pthread_mutex_unlock(&lock);
}

void node_work_end(enum node_work_kind kind)
{
	pthread_mutex_lock(&lock);
	count(kind, -1);
	pthread_mutex_unlock(&lock);
}

/* Returns the time of this kind since the last call. A thread counts as one core, or as the whole capacity if that is less. */
static int64_t take_us(enum node_work_kind kind, int64_t capacity_milli)
{
	count(kind, 0);
	const int64_t us = spans[kind].sum_us * MIN(capacity_milli, 1000) / 1000;
	spans[kind].sum_us = 0;
	return us;
}

static int64_t cpu_us(int who)
{
	struct rusage r = { 0 };
	(void)getrusage(who, &r);
	return ((r.ru_utime.tv_sec + r.ru_stime.tv_sec) * 1000000) + r.ru_utime.tv_usec +
	       r.ru_stime.tv_usec;
}

/* An exiting executor may be counted twice or not at all, which the bounds limit to two wrong periods. */
int64_t node_work_milli(int64_t executors_ms, int64_t capacity_milli)
{
	pthread_mutex_lock(&lock);
	const int64_t now_us = clock_mono_us();
	if (!last.at_us || now_us - last.at_us >= PERIOD_US) {
		const int64_t total_us =
			cpu_us(RUSAGE_SELF) + cpu_us(RUSAGE_CHILDREN) + (executors_ms * 1000);
		const int64_t work_us = total_us - last.total_us +
		                        take_us(NODE_WORK_STORAGE, capacity_milli) -
		                        take_us(NODE_WORK_WARMING, capacity_milli);
		if (last.at_us)
			last.milli = MAX(1, 1000 * work_us / (now_us - last.at_us));
		last.total_us = total_us;
		last.at_us = now_us;
	}
	const int64_t milli = MIN(last.milli, capacity_milli);
	pthread_mutex_unlock(&lock);
	return milli;
}

int64_t node_work_capacity_milli(unsigned threads)
{
	const int64_t all = 1000 * (int64_t)threads;
	if (clock_mono_ms() >= quota_until_ms) { /* A pod can be resized in place. */
		quota_milli = conf_machine_quota_milli_at("");
		quota_until_ms = clock_mono_ms() + QUOTA_MS;
	}
	const int64_t quota = quota_milli;
	return quota > 0 ? MIN(quota, all) : all;
}
