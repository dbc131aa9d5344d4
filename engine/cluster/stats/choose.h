/* Which files a table's statistics come from: a sample that is stratified by partition. Thread: any. */
#ifndef ROOST_ENGINE_STATS_CHOOSE_H
#define ROOST_ENGINE_STATS_CHOOSE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/vec.h"

enum { STATS_FILES_MAX = 128, STATS_STRATA_MAX = 128 };

struct stats_candidate {
	uint64_t rows, bytes; /* bytes: to be downloaded */
	int64_t version;
	size_t tablet, at; /* of the table: its rowset, or object */
	size_t partition;  /* its position in the table */
	int64_t weight;    /* set: the rows that it stands for */
};
typedef VEC(struct stats_candidate) stats_candidates;

/* Keeps the largest and newest files, and the largest of each partition that has none among them. Beyond STATS_STRATA_MAX,
 * neighboring partitions count as one. Returns whether any file was left out. */
bool stats_choose(stats_candidates *candidates, size_t n_partitions);

#endif
