/* Decodes Parquet files into the pages of segment.h. A column chunk's dictionary of strings becomes their shared dictionary.
 *
 * Format: github.com/apache/parquet-format. A descriptor is read only with pread(), and is not kept between calls.
 * Thread: a file is safe, and a reader belongs to one thread. The readers of a chunk share its dictionary and decompressed pages.
 * Limits: a reader holds one page of each leaf, of at most SEGMENT_PAGE_MAX bytes.
 * Errors: -EBADMSG for a damaged file, -EILSEQ for invalid text and -E2BIG beyond a limit; callers add the file's name. */
#ifndef ROOST_ENGINE_PARQUET_FILE_H
#define ROOST_ENGINE_PARQUET_FILE_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/common/formats/parquet.h"
#include "engine/common/segment/dictionary.h"

struct parquet_column {
	char *name;
	char *type; /* as parquet_fields() has it, or BLOB if `wide`; "" if its type, a codec or an encoding is not supported */
	enum segment_kind kind;
	bool nested;
	size_t node, first_leaf, n_leaves; /* the module's own */
};

struct parquet_file {
	VEC(struct parquet_column) columns;
	size_t n_top; /* so many come first; the others are parts of them (formats/field_member.h) */
	VEC(int64_t) group_rows; /* of the row groups that have rows */
	int64_t bytes;
	size_t memory;
	/* The module's own. */
	VEC(struct parquet_node) nodes;
	VEC(struct parquet_leaf) leaves;
	VEC(struct parquet_chunk_info) chunks; /* by row group, then leaf */
	pthread_mutex_t lock;                  /* of their `open` */
};

int parquet_file_open(int fd, struct parquet_file **ret, struct err *err);
/* Discards its statistics, page indexes and Bloom filters. Call it before the file is shared. */
void parquet_file_distrust(struct parquet_file *f);
void parquet_file_free(struct parquet_file *f);
DEFINE_CLEANUP(struct parquet_file, parquet_file_free)

/* What statistics guarantee about some rows. They may be absent or truncated, so no row need have the values min and max. */
struct parquet_bounds {
	int64_t min, max; /* of segment_order_key(); min > max if all rows are NULL */
	bool nullable;
};

/* One column of one row group. */
struct parquet_place {
	struct parquet_file *file;
	size_t column, group;
};

struct parquet_summary {
	struct parquet_bounds bounds;
	struct parquet_range range; /* of its pages */
	int64_t raw_bytes, values;  /* as the footer claims */
	bool has_index, has_bloom;
	struct parquet_range indexes[3]; /* where those are; unused ones are empty */
};
struct parquet_summary parquet_summarize(struct parquet_place p);

/* From the page index: the bounds of n runs of `step` rows, from row `first` on. */
int parquet_index_bounds(struct parquet_place p, int fd, int64_t first, uint32_t step, size_t n,
                         struct parquet_bounds *out, struct err *err);

struct parquet_bloom {
	size_t bytes; /* 0: it is of an unknown kind or too large, and passes every value */
	uint32_t words[];
};
/* For free(). */
int parquet_bloom_read(struct parquet_place p, int fd, struct parquet_bloom **ret, struct err *err);
bool parquet_bloom_has_string(const struct parquet_bloom *b, struct str value);
bool parquet_bloom_has_number(const struct parquet_bloom *b, struct parquet_place p,
                              __int128 value);

/* Of a column that has a type. cancelled, which may be NULL, ends a wait for another reader with -ECANCELED. */
struct parquet_reader *parquet_reader_new(struct parquet_place p, const atomic_bool *cancelled);
void parquet_reader_free(struct parquet_reader *r);
DEFINE_CLEANUP(struct parquet_reader, parquet_reader_free)
/* 1 to SEGMENT_GROUP_ROWS rows from any position in the row group; ascending positions are fastest. ret_zone gets their NULLs,
 * and for a page of integers the least and greatest value. After a failure the reader can only be freed. */
int parquet_reader_page(struct parquet_reader *r, int fd, int64_t first, uint32_t rows,
                        struct segment_page **ret, struct segment_page_info *ret_zone,
                        struct err *err);

#endif
