/* Each task's CPU time and memory. DuckDB reports neither by statement, so CPU time is split evenly among the running tasks, and a
 * task's memory is the rise in all operators' memory while it ran. Both are exact for a task that runs alone.
 *
 * At its limit DuckDB fails whichever statement allocates next, and the worker kills the whole process. The meter acts before both:
 * it gives DuckDB headroom as unspillable memory nears the limit, and at the limit evicts the task that most likely holds it.
 *
 * Thread: safe; its own thread samples every DUCK_METER_MS while a task has run that long, more often under memory pressure,
 * and once a second while tasks get little CPU time. */
#ifndef ROOST_ENGINE_EXECUTOR_DB_METER_H
#define ROOST_ENGINE_EXECUTOR_DB_METER_H

#include "engine/executor/db/db.h"

enum { DUCK_METER_MS = 100 };

enum duck_gauge {
	DUCK_OPERATORS,   /* including what they have spilled */
	DUCK_UNSPILLABLE, /* the part of that in aggregate states and hash table directories */
	DUCK_RESIDENT,    /* outside the block cache, including what DuckDB does not count */
	DUCK_SPILLED,
	DUCK_GAUGES
};

struct duck_usage {
	/* The caller's: over() is called from the meter's thread, again and again, once it has had so much or is evicted. 0: no limit. */
	int64_t cpu_limit_us;
	void (*over)(void *arg);
	void *arg;
	_Atomic int64_t input_bytes; /* The caller may update this byte count at any time. */
	/* To be read after duck_meter_end(). */
	int64_t cpu_us, bytes, spill_bytes;
	bool evicted;
	/* The meter's own. */
	int64_t began_ms, least[DUCK_GAUGES];
	struct duck_usage *next;
};

struct duck_meter;
int duck_meter_start(struct duck *d, struct duck_meter **ret, struct err *err);
void duck_meter_stop(struct duck_meter *m); /* NULL is fine, here and below */
void duck_meter_begin(struct duck_meter *m, struct duck_usage *u);
void duck_meter_end(struct duck_meter *m, struct duck_usage *u);
/* Returns {cpu_ms, mem, spill_bytes, input_bytes} so far of the running task with that `arg`, or NULL. */
json_t *duck_meter_report(struct duck_meter *m, const void *arg);
unsigned duck_meter_running(struct duck_meter *m);

#endif
