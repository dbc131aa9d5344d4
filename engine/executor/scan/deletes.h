/* The rows of a segment that a scan hides: those of its stored delete vectors (vectors.h) and, in Primary Key and Unique Key tables,
 * those whose keys occur in a newer segment.
 *
 * The latter are derived by the scan, so loads take no lock and read nothing. The result is cached with its segment, and extended by
 * the keys of the segments that have been added since.
 * Thread: safe. Limits: memory for SCAN_DELETE_BATCH keys for each thread, however large the segments are. */
#ifndef ROOST_ENGINE_SCAN_DELETES_H
#define ROOST_ENGINE_SCAN_DELETES_H

#include "engine/executor/scan/source.h"

enum { SCAN_DELETE_BATCH = 1 << 18 };

struct scan_deletes {
	uint64_t newer,
		newer_ids; /* the number of the newer segments that it covers, and the sum of their ids */
	uint64_t stored;      /* identifies the stored vectors that it includes; 0: none */
	uint64_t rows, bytes; /* deleted; of this allocation */
	uint64_t bits
		[]; /* row group g starts at word g * SEGMENT_GROUP_WORDS; absent if rows is 0 */
};

struct scan_delete_job {
	const char *const *keys;
	size_t n_keys; /* 0: only stored vectors apply, and the parts need no order */
	unsigned threads;
	const atomic_bool *cancelled;
};

/* Orders the parts by tablet, partition, bucket and version. */
void scan_parts_sort(struct scan_part *parts, size_t n);
/* For each of the sorted parts, whether another may have one of its keys; malloc'd. */
bool *scan_parts_overlap(const struct scan_part *parts, size_t n);
/* Sets `deletes` in sorted parts. */
int scan_deletes_attach(const struct scan_delete_job *job, struct scan_part *parts, size_t n,
                        struct err *err);
/* Hides the part's other rows instead. */
void scan_deletes_invert(struct scan_part *part);

#endif
