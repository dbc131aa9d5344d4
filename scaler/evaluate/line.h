/* Parses one line of an audit log: StarRocks' text or JSON format, or Roost's JSON.
 *
 * Thread: pure functions. Ownership: results do not point into the line. */
#ifndef ROOST_SCALER_EVALUATE_LINE_H
#define ROOST_SCALER_EVALUATE_LINE_H

#include "lib/base/str.h"
#include "lib/data/zone.h"

enum { EVALUATE_CPU_UNKNOWN = -1, EVALUATE_NAME_MAX = 128 };

struct evaluate_query {
	int64_t start_ms; /* The query's start, in real time. */
	uint32_t id;      /* Copies of a statement have the same ID. */
	int32_t took_ms;  /* The duration, including the wait in the queue. */
	int32_t wait_ms;
	int32_t cpu_ms;
};

struct evaluate_line {
	struct evaluate_query query;
	bool work;      /* The statement ran on workers. */
	bool roost;     /* Roost's FE wrote the line. */
	bool continued; /* The statement's text goes on in the next line. */
	uint64_t fe;    /* A hash of the FE's address. */
	char warehouse[EVALUATE_NAME_MAX];
};

/* Returns NULL, or why the line cannot be read. `zone` applies to old StarRocks logs, which have only local times. */
const char *evaluate_line_parse(struct str text, const struct data_zone *zone,
                                struct evaluate_line *ret);
/* Returns true if this line is the last of a continued statement. That line has the wait time. */
bool evaluate_line_ends(struct str text, struct evaluate_query *query);

/* Parses YYYY-MM-DD with an optional time and offset. Without an offset, `zone` applies. Text after the time is ignored. */
bool evaluate_time_parse(struct str text, const struct data_zone *zone, int64_t *ret_ms);

#endif
