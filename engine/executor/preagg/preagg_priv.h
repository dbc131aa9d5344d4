/* Inside engine/executor/preagg: the state of one aggregation.
 *
 * A row's combination is the sum of its keys' classes times their strides. That is its slot, unless it is hashed.
 * A slot has a cell of 64-bit words, which start as zero: the number
 * of its rows, then the states of the measures; or, for `first`, the ranks of its first rows. */
#ifndef ROOST_ENGINE_PREAGG_PREAGG_PRIV_H
#define ROOST_ENGINE_PREAGG_PREAGG_PRIV_H

#include <pthread.h>

#include "engine/executor/functions/moments.h"
#include "engine/executor/preagg/expr.h"
#include "engine/executor/preagg/hash.h"
#include "engine/executor/preagg/wide.h"

enum preagg_op {
	PREAGG_ROWS,
	PREAGG_SUM,
	PREAGG_MIN,
	PREAGG_MAX,
	PREAGG_COUNT,
	PREAGG_DISTINCT,
	PREAGG_MEAN,
	PREAGG_OTHER_MEAN,
	PREAGG_COMOMENT,
	PREAGG_AT_MAX,
	PREAGG_AT_MIN
};

/* How a word takes a row, and how two words merge. */
enum preagg_word_kind {
	PREAGG_COUNTS_ROWS,
	PREAGG_COUNTS_VALUES,
	PREAGG_COUNTS_DISTINCT,
	PREAGG_ADDS,
	PREAGG_ADDS_WIDE, /* in 128 bits, with the next word */
	PREAGG_CARRIES,
	PREAGG_ADDS_REALS,
	PREAGG_RANKS,          /* one of the greatest ranks, in descending order */
	PREAGG_KEEPS_GREATEST, /* of value ^ flip, as unsigned numbers */
	PREAGG_KEEPS_ROW,      /* likewise; the next word has its position, or 0 (chosen.c) */
	PREAGG_KEEPS_WIDE,     /* This word and the next keep the greatest 128-bit value. */
	PREAGG_ADDS_MOMENTS,   /* a duck_moments begins here; flip is the step of y */
	PREAGG_CONTINUES,      /* one of those */
};

struct preagg_word {
	enum preagg_word_kind kind;
	size_t input; /* a step, or the key whose distinct values count */
	uint64_t flip;
	size_t condition;       /* of a distinct count: a step, or SIZE_MAX */
	_Atomic uint64_t *seen; /* a bit for each code and slot, unless those are hashed */
};

struct preagg_span {
	uint32_t at, len;
	bool valid;
};

struct preagg_measure {
	enum preagg_op op;
	size_t word, values; /* its state, and its number of values that are not NULL */
	__int128 offset;     /* of a sum: still to add for each value */
	/* Of a chosen row: the column, and its values by group. */
	size_t column;
	struct buf bytes;
	struct preagg_span *spans;
};

struct preagg_group {
	uint64_t combination;
	const uint64_t *cell;
};

struct preagg {
	struct preagg_job job;
	struct preagg_key keys[PREAGG_KEYS_MAX];
	const struct preagg_key *unnested; /* or NULL */
	size_t n_groups, n_keys;           /* the keys that form slots come first */
	struct preagg_program program;
	size_t where; /* a step, or SIZE_MAX */
	VEC(struct preagg_word) words;
	VEC(struct preagg_measure) measures;
	struct scan_top first; /* rows 0: it aggregates */
	bool ranks_densely;    /* Equal values count once among the first rows. */
	bool keeps_passing;    /* All rows that pass tie for the first rank. */
	uint64_t combinations;
	size_t width; /* words of a cell */
	bool hashed, regrouped, needs_row, has_compounds;
	bool ended_early; /* the scan did not need all row groups */
	atomic_size_t reserved_bytes;
	VEC(struct preagg_hash)
	tables; /* no two have the same combination; one array unless they are hashed */
	pthread_mutex_t lock; /* of the next two, while threads aggregate */
	struct preagg_spill spill;
	VEC(struct preagg_hash) spilled; /* further tables, from earlier passes */
	VEC(struct preagg_group) groups; /* of the result */
	bool groups_spilled;
	struct preagg_table result;
	struct preagg_summarizer *summarizer; /* or NULL */
};

/* Gives each key with a lookup classes for all its codes. */
int preagg_classify_lookups(struct preagg *p, struct err *err);
size_t preagg_memory(const struct preagg *p);                        /* for all tasks together */
int preagg_reserve(struct preagg *p, size_t bytes, struct err *err); /* from any thread */
void preagg_unreserve(struct preagg *p, size_t bytes);

/* ---- choice.c ---- */
/* With open keys and an estimated source. A failure: DuckDB is as fast. */
int preagg_check_rows(struct preagg *p, struct err *err);

/* ---- chosen.c ---- */
int preagg_read_chosen(struct preagg *p, struct preagg_measure *m, struct err *err);

/* ---- filters.c ---- */
int preagg_add_filters(struct preagg *p, struct err *err);
int preagg_open_first(struct preagg *p, const json_t *json, struct err *err);

/* ---- summaries.c, in the order of the calls ---- */
/* With open keys: finds the summaries that the files have. */
void preagg_summaries_open(struct preagg *p);
/* Returns true if summaries exist or are coming. preagg_summaries_take() then checks the rows. */
bool preagg_summaries_expected(const struct preagg *p);
/* Begins the builds that are due, and removes from the source the files that a summary answers for. No filter has been applied yet. */
int preagg_summaries_take(struct preagg *p, struct err *err);
bool preagg_is_summarized(const struct preagg *p);
/* Runs a step that derives bounds from the source, with those files in it. */
int preagg_summaries_cover(struct preagg *p, int (*step)(struct preagg *p, struct err *err),
                           struct err *err);
uint64_t preagg_summaries_rows(const struct preagg *p); /* at most so many will be read */
/* Works like preagg_fill_cells(), but also adds the summaries and does the run's share of building. */
int preagg_summaries_fill(struct preagg *p, unsigned threads, struct err *err);
void preagg_summaries_close(struct preagg *p);

/* ---- result.c ---- */
int preagg_make_result(struct preagg *p, struct err *err);

/* ---- cells.c ---- */
/* Reads the source on so many threads, and fills the tables. */
int preagg_fill_cells(struct preagg *p, unsigned threads, struct err *err);
/* Then, for `first`: leaves the source the rows whose ranks are among those of their cells. */
int preagg_narrow(struct preagg *p, struct err *err);

#endif
