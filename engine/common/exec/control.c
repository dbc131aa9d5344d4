/* Adjusts a running executor's limits and CPUs, and pauses it. A child's pid is used only under the lock, under which the
 * supervisor clears it before reaping the child. */
#include <dirent.h>
#include <signal.h>
#include <sys/param.h>

#include "engine/common/exec/exec_priv.h"
#include "engine/common/exec/mappings.h"
#include "engine/common/exec/spill.h"
#include "lib/base/fd.h"
#include "lib/base/fd_space.h"
#include "lib/base/str.h"

void exec_set_memory(struct exec *e, int64_t memory_limit, int64_t rss_limit)
{
	(void)pthread_mutex_lock(&e->lock);
	bool changed = e->stats.memory_limit != memory_limit;
	e->stats.memory_limit = memory_limit;
	e->rss_limit = rss_limit;
	(void)pthread_mutex_unlock(&e->lock);
	if (changed)
		exec_wake(e);
}

void exec_limit_spill(struct exec *e, int64_t more, int64_t slack)
{
	const int64_t used = more < e->temp_limit && e->temp_dir ? fd_space_used(e->temp_dir) : 0;
	const int64_t limit = MIN(used + more, e->temp_limit);
	(void)pthread_mutex_lock(&e->lock);
	const bool changed = llabs(limit - e->spill_limit) > (limit == e->temp_limit ? 0 : slack);
	if (changed)
		e->spill_limit = limit;
	(void)pthread_mutex_unlock(&e->lock);
	if (changed)
		exec_wake(e);
}

int64_t exec_mappings(struct exec *e)
{
	(void)pthread_mutex_lock(&e->lock);
	const int64_t n = e->mappings;
	(void)pthread_mutex_unlock(&e->lock);
	return n;
}

void exec_pause(struct exec *e, bool paused)
{
	(void)pthread_mutex_lock(&e->lock);
	e->paused = paused;
	if (e->stats.pid)
		(void)kill(e->stats.pid, paused ? SIGSTOP : SIGCONT);
	(void)pthread_mutex_unlock(&e->lock);
}

/* The sum of what fn says of each. */
static int each_thread(struct exec *e, int (*fn)(pid_t thread, const void *arg), const void *arg)
{
	char path[64];
	int sum = 0;
	(void)pthread_mutex_lock(&e->lock);
	(void)snprintf(path, sizeof(path), "/proc/%d/task", (int)e->stats.pid);
	DIR *dir = opendir(path);
	for (const struct dirent *d = dir ? readdir(dir) : NULL; d; d = readdir(dir)) {
		int64_t thread = 0;
		if (str_to_i64(str_of(d->d_name), &thread) == 0)
			sum += fn((pid_t)thread, arg);
	}
	if (dir)
		(void)closedir(dir);
	(void)pthread_mutex_unlock(&e->lock);
	return sum;
}

static int pin(pid_t thread, const void *cpus)
{
	return sched_setaffinity(thread, sizeof(cpu_set_t), cpus);
}

void exec_pin(struct exec *e, const cpu_set_t *cpus)
{
	(void)each_thread(e, pin, cpus);
}

static int is_runnable(pid_t thread, const void *arg)
{
	char path[64];
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf text = BUF_INIT(4096);
	(void)arg;
	(void)snprintf(path, sizeof(path), "/proc/%d/task/%d/stat", (int)thread, (int)thread);
	return fd_read_file(path, &text, &err) == 0 && strstr(buf_cstr(&text), ") R ");
}

int exec_runnable(struct exec *e)
{
	return each_thread(e, is_runnable, NULL);
}
