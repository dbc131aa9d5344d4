#include "engine/executor/db/memory.h"

#include <unistd.h>

#include "engine/executor/scan/cache.h"
#include "lib/base/fd.h"
#include "lib/base/trim.h"

enum { MOST_PERCENT = 70, LEAST_PERCENT = 4, STEP_PERCENT = 5, OVER_PERCENT = 10 };

/* Without mapped files, such as DuckDB's code. 0: unknown. */
static int64_t resident_bytes(void)
{
	_cleanup_buf_ struct buf text = BUF_INIT(256);
	int64_t pages[3] = { 0 }; /* mapped, resident, of files */
	(void)fd_read_file(DUCK_MEMORY_FILE, &text, NULL);
	struct str rest = buf_str(&text), field;
	for (size_t i = 0; i < ARRAY_LEN(pages) && str_split(&rest, ' ', &field); i++)
		(void)str_to_i64(field, &pages[i]);
	return (pages[1] - pages[2]) * sysconf(_SC_PAGESIZE);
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
