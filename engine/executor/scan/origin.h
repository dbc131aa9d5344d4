/* Where one file has the values of a source's column. A file's column map has an origin for each.
 *
 * Thread: read-only once built. Ownership: scan_origin_release(). */
#ifndef ROOST_ENGINE_EXECUTOR_SCAN_ORIGIN_H
#define ROOST_ENGINE_EXECUTOR_SCAN_ORIGIN_H

#include "lib/data/zone.h"
#include "engine/executor/scan/column.h"

enum scan_origin_kind {
	SCAN_STORED,  /* the pages of `column` as they are, perhaps of a narrower type */
	SCAN_VIRTUAL, /* SCAN_OP, SCAN_VERSION or RPC_ROW_ID */
	/* These have pages and zone maps of their own. */
	SCAN_PATH,
	SCAN_CONSTANT,
	SCAN_SCALED,     /* `column` times `factor` */
	SCAN_FROM_FLOAT, /* a FLOAT as a DOUBLE */
	SCAN_FROM_TEXT,  /* a LARGEINT, as Roost's Parquet objects have it */
	SCAN_LOCAL_TIME, /* an instant in `zone` */
};

struct scan_origin {
	enum scan_origin_kind kind;
	int column; /* of the file; -1: none */
	int64_t factor;
	struct data_zone zone;
	struct segment_page *constant; /* valid for any number of rows */
};

/* Of a column of type `from` that is read as `to`, in DuckDB's spelling. False: some value would fail or lose digits. */
bool scan_origin_widen(int column, const char *from, const char *to, struct scan_origin *ret);
/* value: an int64_t as it is stored, an __int128 or a string, by the kind; its p is NULL for NULL. Copied. */
struct scan_origin scan_origin_constant(enum segment_kind kind, struct str value);
void scan_origin_release(struct scan_origin *o);

/* Equal for origins that give one file the same pages; malloc'd. */
char *scan_origin_name(const struct scan_origin *o, enum segment_kind kind);
/* These two serve the kinds from SCAN_CONSTANT on. */
struct segment_page_info scan_origin_zone(const struct scan_origin *o, enum segment_kind kind,
                                          const struct segment *s, uint32_t group);
/* For free(). stored: the page of `column`. The page of a constant borrows from the origin. */
struct segment_page *scan_origin_page(const struct scan_origin *o, enum segment_kind kind,
                                      const struct segment_page *stored, uint32_t rows);

#endif
