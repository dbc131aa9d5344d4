/* The sizes of thread pools, connection pools and spill space, derived from a process' CPUs and memory.
 *
 * Memory bounds them too, because a pod without a CPU limit sees every CPU of its node. Thread: pure functions. */
#ifndef ROOST_ENGINE_CONF_SIZES_H
#define ROOST_ENGINE_CONF_SIZES_H

#include <stdint.h>

enum { CONF_CORES_MAX = 1024 };

struct conf_sizes {
	unsigned http_threads; /* per port */
	/* Workers. */
	unsigned threads; /* of one executor; also the default number of slots */
	unsigned loads, copy_threads, stats_threads;
	unsigned connections;  /* accepted per port */
	unsigned idle_clients; /* kept for reuse: to other nodes, and as many to object storage */
	/* FEs. */
	unsigned planners, parsers;
	unsigned tasks; /* of SUBMIT TASK, at once */
	unsigned
		cache_scale; /* multiplies the capacities of the plan, result and statistics caches */
};

/* Memory, volume and the result are in bytes. */
struct conf_sizes conf_sizes_for(int64_t cores, int64_t memory);
int64_t conf_spill_for(int64_t memory, int64_t volume);

#endif
