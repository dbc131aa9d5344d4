#include "engine/common/exec/threads.h"

#include <dirent.h>
#include <sched.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/fd.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

/* NULL if it has ended. */
static json_t *thread_of(pid_t tid)
{
	enum { STATE = 3, USER_TICKS = 14, SYSTEM_TICKS }; /* fields of proc_pid_stat(5) */
	autofree char *path = xasprintf("/proc/self/task/%d/stat", tid);
	_cleanup_buf_ struct buf text = BUF_INIT(4096);
	cpu_set_t cpus;
	if (fd_read_file(path, &text, NULL) < 0 || sched_getaffinity(tid, sizeof(cpus), &cpus) < 0)
		return NULL;
	const char *name = strchr(buf_cstr(&text), '('), *end = strrchr(buf_cstr(&text), ')');
	if (!name || !end || !end[1])
		return NULL;
	int64_t fields[SYSTEM_TICKS + 1] = { 0 };
	struct str rest = str_of(end + 2), field;
	for (size_t i = STATE; i < ARRAY_LEN(fields) && str_split(&rest, ' ', &field); i++)
		(void)str_to_i64(field, &fields[i]);
	const json_int_t tick_ms = 1000 / sysconf(_SC_CLK_TCK);
	const bool idle = end[2] == 'S';
	return json_pack("{s:i, s:s#, s:s, s:i, s:I, s:I, s:i}", "tid", tid, "name", name + 1,
	                 (int)(end - name - 1), "state", idle ? "WAITING" : "RUNNABLE", "idle",
	                 idle, "cpu_ms", tick_ms * (fields[USER_TICKS] + fields[SYSTEM_TICKS]),
	                 "user_ms", tick_ms * fields[USER_TICKS], "cpus", CPU_COUNT(&cpus));
}

json_t *exec_threads(void)
{
	json_t *threads = json_array();
	DIR *dir = opendir("/proc/self/task");
	if (!dir)
		return threads;
	int64_t tid = 0;
	for (const struct dirent *d = readdir(dir); d; d = readdir(dir))
		if (str_to_i64(str_of(d->d_name), &tid) == 0)
			json_array_append_new(threads, thread_of((pid_t)tid));
	(void)closedir(dir);
	return threads;
}
