/* Delete vectors of Primary Key and Unique Key tables: the rows of a segment whose keys occur in a newer one.
 *
 * They are derived, never stored, so loads take no lock and replicas agree on nothing but their rowsets. Each is cached with its
 * segment, and extended by the keys of the segments that have been added since.
 * Thread: safe. Limits: memory for SCAN_DELETE_BATCH keys for each thread, however large the segments are. */
#ifndef ROOST_ENGINE_SCAN_DELETES_H
#define ROOST_ENGINE_SCAN_DELETES_H

#include "engine/executor/scan/source.h"

enum { SCAN_DELETE_BATCH = 1 << 18 };

struct scan_deletes {
	uint64_t newer,
		newer_ids; /* the number of the newer segments that it covers, and the sum of their ids */
	uint64_t rows, bytes; /* deleted; of this allocation */
	uint64_t bits
		[]; /* row group g starts at word g * SEGMENT_GROUP_WORDS; absent if rows is 0 */
};

struct scan_delete_job {
	const char *const *keys;
	size_t n_keys;
	unsigned threads;
	const atomic_bool *cancelled;
};

/* Orders the parts by tablet, partition and version. */
void scan_parts_sort(struct scan_part *parts, size_t n);
bool scan_parts_share_keys(const struct scan_part *a, const struct scan_part *b);
/* Sets `deletes` in sorted parts. */
int scan_deletes_attach(const struct scan_delete_job *job, struct scan_part *parts, size_t n,
                        struct err *err);

#endif
