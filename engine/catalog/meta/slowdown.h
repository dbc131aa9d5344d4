/* Back-pressure: while compaction is behind, each load of the table waits, so that files arrive no faster than they are merged.
 *
 * The leader adds the delay to the output of the load's transaction, and whoever runs the load waits. Thread: safe. */
#ifndef ROOST_ENGINE_META_SLOWDOWN_H
#define ROOST_ENGINE_META_SLOWDOWN_H

#include <stddef.h>
#include <stdint.h>

/* files: the most that wait for compaction in one partition of a tablet or bucket. */
void meta_slowdown_set(int64_t table, size_t files);
/* The milliseconds that a new load of the table is to wait; counts them. */
int64_t meta_slowdown_take(int64_t table);

struct meta_slowdown_stats {
	size_t tables;
	int64_t waited_ms;
};
struct meta_slowdown_stats meta_slowdown_stats(void);

#endif
