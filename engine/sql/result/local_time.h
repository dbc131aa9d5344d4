/* The time zone in which SHOW and information_schema print times.
 *
 * An instant is shifted when it becomes text, so a table that copies the cells of another is not shifted again.
 * Thread: the zone belongs to the calling thread, and is UTC outside a scope. */
#pragma once

#include "lib/base/clock.h"
#include "lib/data/zone.h"

/* Begins a scope, and returns the previous zone for sql_local_time_end(). The name is freed; an unknown one means UTC. */
struct data_zone sql_local_time_begin(char *name);
void sql_local_time_end(const struct data_zone *previous);
/* ts is in milliseconds since 1970. The text of 0 is empty. */
void sql_local_time_text(int64_t ts, char out[static CLOCK_RFC3339_MAX]);
/* Returns the instant of a string that clock_sql() wrote, or 0. */
int64_t sql_local_time_parse_utc(const char *text);
