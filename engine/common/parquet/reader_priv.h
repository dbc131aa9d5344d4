/* What the readers of flat and nested columns share. Thread: one. */
#ifndef ROOST_ENGINE_PARQUET_READER_PRIV_H
#define ROOST_ENGINE_PARQUET_READER_PRIV_H

#include "engine/common/parquet/chunk.h"

struct parquet_levels {
	uint8_t repetition, definition;
};

struct parquet_leaf_reader {
	struct parquet_cursor cursor;
	struct parquet_batch batch;
	/* In a nested column: the levels of the batch's rows, and how many of them and of its values are assembled. */
	VEC(struct parquet_levels) levels;
	size_t level, value;
};

struct parquet_reader {
	struct parquet_place place;
	const struct parquet_column *column;
	int64_t row; /* the next one, in a nested column */
	struct parquet_leaf_reader leaves[];
};

/* nested.c: adds the serialized rows to a batch of strings that has room for them, and marks them in a cleared bitmap. */
int parquet_read_nested(struct parquet_reader *r, int fd, int64_t first, uint32_t rows,
                        struct parquet_batch *out, uint64_t *valid, struct err *err);

#endif
