/* Collects the queries of audit logs: those of several FEs, in any order, plain or compressed.
 *
 * Thread: one owner. Limits: EVALUATE_QUERIES_MAX queries, of 24 bytes each. A line is cut at EVALUATE_LINE_MAX bytes. */
#ifndef ROOST_SCALER_EVALUATE_AUDIT_H
#define ROOST_SCALER_EVALUATE_AUDIT_H

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/vec.h"
#include "scaler/evaluate/line.h"
#include "scaler/evaluate/progress.h"

enum { EVALUATE_QUERIES_MAX = 100000000, EVALUATE_LINE_MAX = 16 << 20, EVALUATE_NAMED_LINES = 5 };

struct evaluate_filter {
	struct data_zone zone;
	int64_t from_ms, until_ms; /* The selected period. A bound of 0 means no limit. */
	const char *warehouse;     /* The selected warehouse (borrowed), or NULL for all. */
};

struct evaluate_unread { /* the unreadable lines of one file */
	char *file;
	size_t count;
	size_t lines[EVALUATE_NAMED_LINES];
	const char *why; /* The reason why the first line is unreadable. */
};

struct evaluate_audit { /* The caller zeroes this struct and sets the filter. */
	struct evaluate_filter filter;
	VEC(struct evaluate_query) queries;
	int64_t first_ms, last_ms; /* The period that covers all selected statements. */
	size_t files, lines, duplicates, others, excluded, unreadable;
	size_t starrocks; /* The number of queries that StarRocks logged. */
	VEC(uint64_t) fes;
	VEC(struct evaluate_unread) unread;
	char warehouse[EVALUATE_NAME_MAX]; /* The first warehouse that was seen. */
	bool several_warehouses;
	struct deadline progress;

	/* These fields describe the file that is being read. */
	const char *file;
	size_t line, unread_before;
	struct buf partial;
	bool continued, continued_work;
};
void evaluate_audit_release(struct evaluate_audit *a);

/* Reads a file, "-" for standard input, or the files under a directory whose names contain "audit".
 * A file that cannot be read to its end is an error. */
int evaluate_audit_read(struct evaluate_audit *a, const char *path, struct err *err);

/* These three functions read one file in chunks. `name` is borrowed until the end. They return -E2BIG if there are too many queries. */
void evaluate_audit_begin(struct evaluate_audit *a, const char *name);
int evaluate_audit_add(struct evaluate_audit *a, struct str bytes, struct err *err);
int evaluate_audit_end(struct evaluate_audit *a, struct err *err);

/* Sorts the queries by their starts, and drops copies. StarRocks logs each slow query twice. */
void evaluate_audit_sort(struct evaluate_audit *a);

#endif
