#include "engine/common/conf/sizes.h"

#define GIB (INT64_C(1) << 30)

static int64_t smaller(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static unsigned within(int64_t n, unsigned min, unsigned max)
{
	return n < min ? min : (unsigned)smaller(n, max);
}

struct conf_sizes conf_sizes_for(int64_t cores, int64_t memory)
{
	/* Each DuckDB thread holds buffers that it cannot spill. */
	int64_t usable = within(cores, 1, within(memory / (GIB / 4), 2, CONF_CORES_MAX));
	return (struct conf_sizes){
		.http_threads = within(usable / 4, 2, 32),
		.threads = (unsigned)usable,
		.loads = within(smaller(usable, memory / GIB), 8, 256),
		.copy_threads = within(usable / 4, 4, 32),
		.stats_threads = within(usable / 16, 1, 8), /* few, so that queries keep the node */
		.connections = within(usable * 128, 1024, 32768),
		.idle_clients =
			within(usable * 16, 32, 4096), /* a task fetches 16 objects at once */
		.planners = within(usable + 1, 3, 128),
		/* A parser process may grow to 640 MiB. */
		.parsers = within(smaller(usable / 2, memory / (2 * GIB)), 1, 32),
		.tasks = within(usable, 8, 128),
		.cache_scale = within(memory / (4 * GIB), 1, 16),
	};
}

int64_t conf_spill_for(int64_t memory, int64_t volume)
{
	int64_t bytes = 8 * smaller(memory, volume / 16);
	return bytes > 10 * GIB ? bytes : 10 * GIB;
}
