/* What the scan knows of a Parquet file's spans. Thread: see the fields. */
#ifndef ROOST_ENGINE_SCAN_PARQUET_PRIV_H
#define ROOST_ENGINE_SCAN_PARQUET_PRIV_H

#include <sys/param.h>

#include "engine/common/parquet/file.h"
#include "engine/common/segment/locator.h"
#include "engine/executor/scan/object.h"
#include "engine/executor/scan/parquet.h"

enum { SCAN_SPAN_GROUPS = 64 };

/* The adjacent spans of one cached column, so that small row groups make neither small files nor small dictionaries. */
struct scan_extent {
	uint32_t first, n; /* its groups: at most SCAN_SPAN_GROUPS */
};

struct scan_span {
	uint32_t extent;
	uint32_t row_group; /* Parquet's */
	uint32_t first, n;  /* its groups */
	uint32_t step;      /* the rows of each but the row group's last */
	int64_t first_row;  /* in the row group */
};

struct scan_footer { /* of a cached column */
	struct segment *segment;
	struct segment_locators *locators;
	char trailer[24]; /* has its checksum; a copy may have the pages in another order */
	struct scan_footer *older; /* which queries may still use */
};

struct scan_chunk { /* one column of a span */

	struct parquet_bounds *_Atomic indexed; /* by group, from the page index */
	atomic_bool refined;
	_Atomic uint64_t announced_for; /* the last scan */
	/* These belong to the extent, and only its first chunk has them. */
	struct scan_footer *_Atomic footer;
	atomic_uint spent; /* in pages: the work of decoding since it was last cached */
	pthread_mutex_t lock;
	struct scan_fill *fill; /* under the lock: the cached column that is being written */
};

struct scan_parquet {
	struct parquet_file *file;
	VEC(struct scan_span) spans;
	VEC(struct scan_extent) extents;
	uint32_t *span_of; /* by group */
	bool long_values;
	struct scan_block **blooms; /* slots, by row group and then column */
	struct scan_chunk *_Atomic
		*chunks;          /* by scan_form_of() and then span; NULL until it is read */
	atomic_uint improvements; /* This counts the changes of the row groups' zone maps. */
	pthread_mutex_t zones_lock;
	struct scan_known_zones **zones; /* Those of file_zones.c, by column, or NULL. */
};

/* A column is cached apart for its paths, with fields, which cost much to write and to join again. */
SEGMENT_INLINE size_t scan_form_of(struct scan_address a)
{
	return 2 * (size_t)a.column + (a.path != NULL);
}

SEGMENT_INLINE const struct scan_span *scan_span_of(struct scan_address a)
{
	return &a.file->parquet->spans.v[a.file->parquet->span_of[a.group]];
}

SEGMENT_INLINE const struct scan_extent *scan_extent_of(struct scan_address a)
{
	return &a.file->parquet->extents.v[scan_span_of(a)->extent];
}

SEGMENT_INLINE struct scan_address scan_extent_start(struct scan_address a)
{
	a.group = scan_extent_of(a)->first;
	return a;
}

SEGMENT_INLINE struct parquet_place scan_place_of(struct scan_address a)
{
	return (struct parquet_place){ a.file->parquet->file, a.column,
		                       scan_span_of(a)->row_group };
}

/* parquet.c */
struct scan_chunk *scan_chunk_of(struct scan_address a);

/* cached.c */
/* A descriptor and its footer, or -1 if the page's span is not cached. */
int scan_cached_open(struct scan_address a, const struct scan_footer **ret);
void scan_cached_discard(struct scan_address a);
/* All threads that decode an extent at the same time write one cached column. NULL: none is to be written. */
struct scan_fill *scan_fill_join(struct scan_address a);
bool scan_fill_has_begun(struct scan_address a);
/* Returns true if decoding the extent's other groups costs less than queries have spent on it. `decoded` has a bit for each group. */
bool scan_fill_is_due(struct scan_address a, uint64_t decoded);
/* A failure to write only loses the cached column. */
void scan_fill_add(struct scan_fill *f, uint32_t group, const struct segment_page *page);
/* The last to leave may call `complete`, with a bit for each group of the extent that is to be added. */
void scan_fill_leave(struct scan_fill *f, uint64_t decoded,
                     void (*complete)(void *arg, uint64_t missing), void *arg);

#endif
