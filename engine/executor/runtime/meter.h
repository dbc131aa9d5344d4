/* What each task takes of this process. DuckDB's threads and memory serve all tasks and tell nothing by statement, so processor
 * time is split evenly among the tasks that ran at that moment, and a task's memory is how far that of all operators rose while it
 * ran. Both are exact for a task that runs alone.
 *
 * Thread: safe; one of its own looks each DUCK_METER_MS while a task has run that long. */
#ifndef ROOST_ENGINE_DUCK_METER_H
#define ROOST_ENGINE_DUCK_METER_H

#include "engine/executor/runtime/db.h"

enum { DUCK_METER_MS = 100 };

struct duck_usage {
	/* The caller's: over() is called from the meter's thread, again and again, once it has had so much. 0: no limit. */
	int64_t cpu_limit_us;
	void (*over)(void *arg);
	void *arg;
	/* To be read after duck_meter_end(). */
	int64_t cpu_us, bytes;
	/* The meter's own. */
	int64_t began_ms, least_bytes;
	struct duck_usage *next;
};

struct duck_meter;
int duck_meter_start(struct duck *d, struct duck_meter **ret, struct err *err);
void duck_meter_stop(struct duck_meter *m); /* NULL is fine, here and below */
void duck_meter_begin(struct duck_meter *m, struct duck_usage *u);
void duck_meter_end(struct duck_meter *m, struct duck_usage *u);
unsigned duck_meter_running(struct duck_meter *m);

#endif
