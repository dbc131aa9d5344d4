/* Joins and aggregation in the scan, on dictionary codes. docs/design/aggregation.md has the design.
 *
 * Thread: the task's, which starts others. Limits: all that run at once share a quarter of memory_limit, and their dictionaries
 * another quarter, an eighth each. Errors: each says why the scan cannot do the work; the source may have been given filters by then. */
#ifndef ROOST_ENGINE_PREAGG_PREAGG_H
#define ROOST_ENGINE_PREAGG_PREAGG_H

#include "engine/executor/preagg/table.h"

struct preagg_reader { /* of a statement's rows, from several threads at once */
	struct duck_columns columns;
	int (*take)(void *arg, const struct xchg_block *b, struct err *err);
	void *arg;
};

struct preagg_job {
	const json_t *scan; /* SCAN of engine/common/exec/preagg.h */
	struct scan_source *source;
	unsigned threads;
	int64_t memory_limit;
	/* Runs a KEY's sql with the table of that token as its dictionary. Fills the reader's columns before the first row. */
	int (*select)(void *arg, const json_t *key, const char *table, struct preagg_reader *reader,
	              struct err *err);
	/* The same with inputs that are opened again, since a source serves one statement. It fails unless they are tables. */
	int (*select_anew)(void *arg, const json_t *key, const char *table,
	                   struct preagg_reader *reader, struct err *err);
	/* A text that is equal only for equal rows of that sql's inputs, malloc'd; NULL: there is none. */
	char *(*identify)(void *arg, const json_t *key);
	void *arg;
};

struct preagg;
/* The source outlives the result. */
int preagg_run(const struct preagg_job *job, struct preagg **ret, struct err *err);
void preagg_free(struct preagg *p);
DEFINE_CLEANUP(struct preagg, preagg_free)
struct preagg_table *preagg_result(struct preagg *p); /* not yet open; NULL for `first` */
size_t preagg_spilled_bytes(const struct preagg *p);  /* of its groups */

struct preagg_summary_stats {
	uint64_t files, rows; /* that summaries answered for */
	uint64_t kept;        /* of those rows, by the filters and lookups */
	uint64_t read, built; /* rows of summaries; summaries */
};
struct preagg_summary_stats preagg_summary_stats(const struct preagg *p);

struct preagg_backlog { /* The backlog of the process's summary builds. */
	bool has_idle_work;
	uint64_t query_rows; /* The rows that queries have read for builds since the last call. */
};
struct preagg_backlog preagg_backlog_take(void);
/* Continues the builds that queries have begun, on this thread and from cached data, for up to a second. Returns the rows read. */
uint64_t preagg_backlog_finish(int64_t memory_limit, const atomic_bool *cancelled);

#endif
