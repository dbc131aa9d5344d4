/* The calendar of all background work: partition expiry, dynamic partitions, view refreshes and scheduled tasks.
 *
 * A local time is the wall-clock reading of a time zone, counted in seconds as if it were UTC. Thread: safe. */
#ifndef ROOST_ENGINE_SQL_JOBS_SCHEDULE_H
#define ROOST_ENGINE_SQL_JOBS_SCHEDULE_H

#include <stdint.h>
#include <time.h>

#include "lib/base/err.h"

/* Runs are due at start + n * every. Intervals of whole days keep their local time of day across daylight saving changes; other
 * intervals are elapsed time. */
struct sql_schedule {
	const char *zone;
	time_t start;  /* local */
	int64_t every; /* seconds, positive */
};

/* The seconds of "EVERY 60", as the parser writes it; else 0. */
int64_t sql_schedule_every(const char *text);
/* Sets s->start from the time in a START clause, or if that is empty to the local time now. 1064: it is no time. */
int sql_schedule_start(const char *text, time_t now, struct sql_schedule *s, struct err *err);
/* The n of the latest run that is due at `now`, or -1 before the start. A caller that records n and waits for a greater one neither
 * skips a local time that does not exist nor repeats one that occurs twice. */
int sql_schedule_slot(const struct sql_schedule *s, time_t now, int64_t *ret, struct err *err);

#endif
