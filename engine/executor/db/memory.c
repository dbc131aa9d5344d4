#include "engine/executor/db/memory.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "engine/executor/scan/cache.h"
#include "lib/base/fd.h"
#include "lib/base/trim.h"

enum { MOST_PERCENT = 70, LEAST_PERCENT = 4, STEP_PERCENT = 5, OVER_PERCENT = 10 };

enum { DATA_LIMIT_STEP = 32 << 20 };

static _Atomic int64_t confined_bytes, data_limit;

/* `unused` is the size of the private addresses that hold no resident page. */
static void move_data_limit(int64_t unused)
{
	const int64_t wanted = confined_bytes + MAX(unused, 0);
	struct rlimit limit;
	if (!confined_bytes || llabs(wanted - data_limit) < DATA_LIMIT_STEP ||
	    getrlimit(RLIMIT_DATA, &limit) < 0)
		return;
	data_limit = wanted;
	limit.rlim_cur = MIN((rlim_t)wanted, limit.rlim_max);
	(void)setrlimit(RLIMIT_DATA, &limit);
}

/* The file is read a hundred times a second, and opening it in the sandbox costs more than reading it. */
static int memory_file = -1;

static void open_memory_file(void)
{
	memory_file = open(DUCK_MEMORY_FILE, O_RDONLY | O_CLOEXEC);
}

/* Returns the resident memory without mapped files, such as DuckDB's code, or 0 if unknown. Also moves RLIMIT_DATA. */
static int64_t resident_bytes(void)
{
	enum { RESIDENT = 1, OF_FILES = 2, DATA = 5 }; /* fields of proc_pid_statm(5) */
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	char text[256];
	int64_t pages[DATA + 1] = { 0 };
	(void)pthread_once(&once, open_memory_file);
	const ssize_t len = pread64(memory_file, text, sizeof(text), 0);
	struct str rest = { text, (size_t)MAX(len, 0) }, field;
	for (size_t i = 0; i < ARRAY_LEN(pages) && str_split(&rest, ' ', &field); i++)
		(void)str_to_i64(field, &pages[i]);
	const int64_t page = sysconf(_SC_PAGESIZE), resident = pages[RESIDENT] - pages[OF_FILES];
	if (pages[DATA])
		move_data_limit((pages[DATA] - resident) * page);
	return resident * page;
}

void duck_memory_follow(void)
{
	(void)resident_bytes();
}

void duck_memory_confine(int64_t bytes)
{
	confined_bytes = bytes;
	duck_memory_follow();
}

int64_t duck_memory_mappings(void)
{
	_cleanup_(fd_closep) int fd = open(DUCK_MAPPINGS_FILE, O_RDONLY | O_CLOEXEC);
	char text[4096];
	int64_t lines = 0;
	for (ssize_t n = 0; fd >= 0 && (n = read(fd, text, sizeof(text))) > 0;)
		for (ssize_t i = 0; i < n; i++)
			lines += text[i] == '\n';
	return lines;
}

int64_t duck_memory_balance(int64_t memory_limit)
{
	int64_t percent = memory_limit / 100, used = (int64_t)scan_cache_used();
	int64_t uncached = resident_bytes() - used, capacity = memory_limit - uncached;
	bool shrinks =
		used > (LEAST_PERCENT + 1) * percent && capacity < used - STEP_PERCENT * percent;
	if (shrinks ||
	    capacity <
	            used - OVER_PERCENT *
	                            percent) { /* freed memory that the allocator still holds goes first */
		mem_trim();
		uncached = resident_bytes() - used;
		capacity = memory_limit - uncached;
	} else if (capacity < used) {
		capacity = used;
	}
	capacity = capacity < LEAST_PERCENT * percent  ? LEAST_PERCENT * percent
	           : capacity > MOST_PERCENT * percent ? MOST_PERCENT * percent
	                                               : capacity;
	scan_cache_set_capacity((size_t)capacity);
	if (capacity < used - percent)
		mem_trim();
	return uncached;
}
