/* A file's schema and column chunks, as the decoder sees them. Numbers are those of parquet.thrift. Thread: read-only. */
#ifndef ROOST_ENGINE_PARQUET_FILE_PRIV_H
#define ROOST_ENGINE_PARQUET_FILE_PRIV_H

#include <errno.h>
#include <sys/param.h>

#include "engine/common/formats/compact.h"
#include "engine/common/parquet/file.h"

enum parquet_physical {
	PARQUET_BOOLEAN,
	PARQUET_INT32,
	PARQUET_INT64,
	PARQUET_INT96,
	PARQUET_FLOAT,
	PARQUET_DOUBLE,
	PARQUET_BYTES,
	PARQUET_FIXED
};
enum parquet_encoding {
	PARQUET_PLAIN,
	PARQUET_PLAIN_DICTIONARY = 2,
	PARQUET_RLE,
	PARQUET_BIT_PACKED,
	PARQUET_DELTA,
	PARQUET_DELTA_LENGTH,
	PARQUET_DELTA_BYTES,
	PARQUET_DICTIONARY,
	PARQUET_SPLIT
};
enum parquet_codec {
	PARQUET_RAW,
	PARQUET_SNAPPY,
	PARQUET_GZIP,
	PARQUET_BROTLI = 4,
	PARQUET_ZSTD = 6,
	PARQUET_LZ4_RAW
};

/* From a physical value to a segment's. */
enum parquet_conversion {
	PARQUET_SIGNED,
	PARQUET_UNSIGNED,
	PARQUET_MILLIS,
	PARQUET_NANOS,
	PARQUET_DAY_AND_NANOS,
	PARQUET_REAL,
	PARQUET_BIG_ENDIAN,
	PARQUET_BINARY,
	PARQUET_TEXT,
};

struct parquet_leaf {
	enum parquet_physical physical;
	enum parquet_conversion conversion;
	enum segment_kind kind;
	size_t bytes;                    /* of a PLAIN value; 0 for BOOLEAN and BYTE_ARRAY */
	unsigned width;                  /* of its SQL type; 0 for strings */
	unsigned definition, repetition; /* the greatest levels */
	bool ordered, counts_nulls;      /* which statistics can be trusted */
	bool undecodable;                /* one of its chunks is */
};

/* Nodes are in preorder. A map is a list of structs. */
struct parquet_node {
	enum { PARQUET_LEAF, PARQUET_LIST, PARQUET_STRUCT } shape;
	unsigned definition; /* from this level on it is not NULL */
	unsigned repetition; /* the lists around it */
	size_t size;         /* itself and its descendants */
	size_t first_leaf, n_leaves;
	bool supported, wide;
};

struct parquet_chunk_info {
	struct parquet_range pages, column_index, offset_index; /* an absent index is empty */
	struct parquet_range bloom; /* only its start, if the footer lacks its size */
	int64_t values, raw_bytes;
	struct parquet_bounds bounds;
	enum parquet_codec codec;
	struct parquet_chunk *open; /* while it has readers */
};

SEGMENT_INLINE const struct parquet_leaf *parquet_leaves_of(struct parquet_place p)
{
	return &p.file->leaves.v[p.file->columns.v[p.column].first_leaf];
}

SEGMENT_INLINE struct parquet_chunk_info *parquet_chunks_of(struct parquet_place p)
{
	return &p.file->chunks
	                .v[p.group * p.file->leaves.n + p.file->columns.v[p.column].first_leaf];
}

/* file.c */
int parquet_read_at(int fd, struct parquet_range range, void *to, struct err *err);

/* schema.c. fields: of parquet_schema(). */
void parquet_add_columns(struct parquet_file *f, const json_t *fields);

/* statistics.c. A bound's p is NULL and nulls is negative if they are absent. */
struct parquet_bounds parquet_bounds_of(const struct parquet_leaf *l, struct str min,
                                        struct str max, int64_t nulls);

struct parquet_location {
	int64_t at, first; /* of a data page: its header's offset, and the values before it */
};
struct parquet_directory {
	VEC(struct parquet_location) pages; /* the last one only ends its predecessor */
};
/* The offset index of a leaf that does not repeat. out stays empty if it is not usable. */
int parquet_read_offsets(const struct parquet_chunk_info *c, int fd, struct parquet_directory *out,
                         struct err *err);

/* codec.c. The result is for free(), and is followed by SEGMENT_PADDING zeros. NULL: the input does not have `bytes` bytes. */
char *parquet_decompress(enum parquet_codec codec, struct str in, size_t bytes);

#endif
