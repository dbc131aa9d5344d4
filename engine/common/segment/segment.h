/* Segments: the immutable columnar files that hold rowsets and cached columns of Parquet objects.
 *
 * A segment has row groups, and a row group has one page for each column. docs/design/segments.md gives the layout.
 * Thread: an open segment and a decoded page are read-only. A writer takes row groups from several threads at once.
 * Errors: -EBADMSG for a file that is truncated or damaged; callers add its name. */
#ifndef ROOST_ENGINE_SEGMENT_SEGMENT_H
#define ROOST_ENGINE_SEGMENT_SEGMENT_H

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

#define SEGMENT_SUFFIX ".segment"

enum {
	SEGMENT_GROUP_ROWS = 16384,
	SEGMENT_GROUP_WORDS = SEGMENT_GROUP_ROWS / 64, /* of a bitmap with a bit for each row */
	SEGMENT_COLUMNS_MAX = 4097,
	SEGMENT_PAGE_MAX = 1 << 30, /* bytes before compression */
	SEGMENT_VALUES_MAX = 255,   /* of a column whose distinct values the footer lists */
	SEGMENT_PADDING = 64,       /* readable bytes after each array of a decoded page */
};

enum segment_kind {
	SEGMENT_INT,   /* any type that maps to int64_t with its order preserved */
	SEGMENT_WIDE,  /* 128 bits: 16-byte strings, or integers in a page whose values all fit */
	SEGMENT_BYTES, /* strings, and serialized nested values */
};

struct segment_column {
	const char *name, *type;
	enum segment_kind kind;
	bool indexed; /* its pages have Bloom filters */
	struct str
		values; /* all distinct strings, each followed by a NUL; p is NULL if there are too many */
	int compression; /* for writing; compression.h */
	bool split;      /* for writing: frequent paths become fields  */
};

/* A directory entry, as it is stored. */
struct segment_page_info {
	uint64_t offset;
	int64_t min, max; /* zone map, of segment_order_key(); meaningless if all rows are NULL */
	uint32_t stored_bytes, raw_bytes, crc;
	uint32_t bloom_words; /* the filter follows the page, and its checksum follows the filter */
	uint16_t nulls, entries; /* entries: the strings in the page */
	uint8_t encoding, codec;
	uint8_t fields;      /* if it has any, the page holds skeletons (field.h) */
			     /* These are never stored. */
	uint8_t unknown : 1; /* the page has yet to be computed, and any row may be NULL */
	uint8_t inexact : 7; /* min and max are only bounds; nulls is 0, all rows, or else means "any" */
};

struct segment {
	uint32_t n_columns, n_groups;
	uint64_t rows, bytes;
	uint64_t schema; /* hash of the columns' names and types */
	struct segment_column *columns;
	const uint32_t *group_rows;
	const struct segment_page_info *pages; /* [column * n_groups + group] */
	struct segment_field *fields;          /* by row group, then column */
	size_t n_fields;
	struct segment_shared *dictionaries;
	size_t n_dictionaries;
	size_t memory;
	char *footer;
};

int segment_open(int fd, struct segment **ret, struct err *err);
void segment_free(struct segment *s);
DEFINE_CLEANUP(struct segment, segment_free)
int segment_find(const struct segment *s, const char *column); /* -1: none; ignores case */

/* A page in memory. Values are byte-addressable, so predicates run on the codes and one row is read without its neighbours. */
struct segment_page {
	uint32_t rows, entries;
	unsigned width; /* of a code: 1, 2, 4 or 8 bytes */
	int64_t base;
	const uint64_t *valid; /* NULL: no row is NULL */
	/* Padded to 64 rows. An integer is base + code; a string is entry `code`, or entry `row` if codes is NULL. */
	const void *codes;
	const uint32_t *offsets; /* entries + 1, into bytes; NULL in a page of integers */
	const char *bytes;
	size_t memory;
	/* NULL, or the owner of offsets and bytes; there may then be more entries than rows. */
	struct segment_dictionary *shared;
};

/* A page is one allocation, and a reference to its shared dictionary. NULL is allowed. */
void segment_page_free(void *page);
DEFINE_CLEANUP(struct segment_page, segment_page_free)

int segment_read_page(const struct segment *s, int fd, uint32_t column, uint32_t group,
                      struct segment_page **ret, struct err *err);
/* For free(). */
int segment_read_bloom(const struct segment_page_info *info, int fd, uint64_t **ret,
                       struct err *err);

/* The exact minimum, maximum and number of NULLs; `entries` counts those that rows have, and is at least 1 for strings. */
struct segment_page_info segment_page_zone(enum segment_kind kind, const struct segment_page *p);

struct segment_values {            /* one column of a row group */
	const bool *nulls;         /* NULL: none. The value of a NULL row is ignored */
	const int64_t *ints;       /* SEGMENT_INT */
	const struct str *strings; /* the other kinds */
};
/* A page that is not stored, as one allocation; NULL if it is too large. */
struct segment_page *segment_page_of(enum segment_kind kind, struct segment_values values,
                                     uint32_t rows);
/* The values must stay valid until the next call. */
typedef struct segment_values (*segment_values_fn)(void *arg, size_t column);

/* Holds no descriptor between calls, so a load may write any number of segments at once. Borrows the columns. */
struct segment_writer;
struct segment_writer *segment_writer_new(const char *path, const struct segment_column *columns,
                                          size_t n);
/* Before the first row group: lets strings that recur across pages share dictionaries, while the unfinished ones of all writers take
 * less than max_bytes. */
void segment_writer_share(struct segment_writer *w, size_t max_bytes);
/* Gives the next row group its position; each must then be written once. */
size_t segment_writer_reserve(struct segment_writer *w, uint32_t rows);
int segment_writer_group(struct segment_writer *w, size_t group, segment_values_fn get, void *arg,
                         struct err *err);
/* The same from a decoded page, for a segment of one column without an index: a cached column. It computes the exact zone
 * map. A shared dictionary is written once, as it is, and no string of such a page is hashed. */
int segment_writer_page(struct segment_writer *w, size_t group, const struct segment_page *page,
                        struct err *err);
/* While no row group is being written: writes the unfinished dictionaries, which frees their memory. */
int segment_writer_flush(struct segment_writer *w, struct err *err);
/* Writes the footer, without a sync. Returns the size and CRC-32C of the file. */
int segment_writer_finish(struct segment_writer *w, uint64_t *ret_bytes, uint32_t *ret_crc,
                          struct err *err);
void segment_writer_free(struct segment_writer *w);
DEFINE_CLEANUP(struct segment_writer, segment_writer_free)

#endif
