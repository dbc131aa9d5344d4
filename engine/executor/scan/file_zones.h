/* Zone maps of a whole column of a Parquet file, which spare each query several passes over all of its row groups.
 *
 * They are computed on first use, and again after the zone map of a row group has improved. Thread: safe. */
#pragma once

#include "engine/executor/scan/cursor.h"

/* Both zone maps describe a page of SCAN_FILE_ZONE_ROWS rows. So 1 NULL means that some rows may be NULL. */
enum { SCAN_FILE_ZONE_ROWS = 2 };
struct scan_file_zones {
	struct segment_page_info all; /* This covers the zone map of each row group. */
	struct segment_page_info
		common; /* The zone map of each row group covers this, unless it is unknown. */
};

/* Judges a predicate without children by the zone map of a page with so many rows. */
enum scan_verdict scan_predicate_judge(const struct scan_predicate *p,
                                       const struct segment_page_info *z, uint32_t rows);
/* Returns false if the caller must look at the row groups. */
bool scan_file_zones_of(const struct scan_part *part, size_t column, struct scan_file_zones *ret);
/* Returns true if every row of the part passes. After false, the zone maps of its row groups may still prove that. */
bool scan_file_passes(const struct scan_part *part, const struct scan_predicate *p);
/* Returns false if the zone maps rule out no row group of the part. */
bool scan_file_may_prune(const struct scan_part *part, const struct scan_predicate *p);
