/* Rows as Arrow IPC messages (arrow.apache.org/docs/format/Columnar.html). Debian 12 packages no Arrow library.
 * Thread: one owner. */
#ifndef ROOST_ENGINE_ARROW_WRITER_H
#define ROOST_ENGINE_ARROW_WRITER_H

#include "engine/common/exchange/format.h"

enum {
	ARROW_NOT_NULL = 1,
	ARROW_TEXT_TIMES =
		2,        /* dates and timestamps are strings, as StarRocks' connectors expect */
	ARROW_UNION = 4,  /* a STRUCT is a dense union; each value names one member */
	ARROW_PREFIX = 8, /* bytes before a message's FlatBuffer */
};

struct arrow_writer *arrow_new(void);
void arrow_free(struct arrow_writer *a);
DEFINE_CLEANUP(struct arrow_writer, arrow_free)
/* type: in DuckDB's spelling. A HUGEINT is a string. */
void arrow_add_column(struct arrow_writer *a, const char *name, const char *type, unsigned flags);
void arrow_add_decimal256_column(struct arrow_writer *a, const char *name, unsigned precision,
                                 unsigned scale);
/* For the strings that hold a TIME. Arrow's own Time ends at 24 hours and has no sign. */
void arrow_add_duration_column(struct arrow_writer *a, const char *name);

/* Adds rows [from, to) of a block. types: the block's; NULL if they are the columns'. Returns the bytes collected so far. */
size_t arrow_add(struct arrow_writer *a, const struct xchg_column *types,
                 const struct xchg_block *b, uint32_t from, uint32_t to);
/* Adds a value as text, or NULL if text.p is NULL. Returns the bytes of the column so far. */
size_t arrow_add_text(struct arrow_writer *a, size_t column, struct str text);
/* The name of a column that got a value beyond its precision, so that the batch must not be sent; or NULL. */
const char *arrow_overflowed(const struct arrow_writer *a);

/* These append an encapsulated message to a buffer whose length is a multiple of 8. A batch's returns the size of its body. */
void arrow_put_schema(const struct arrow_writer *a, struct buf *out);
size_t arrow_put_batch(struct arrow_writer *a, struct buf *out);
/* Appends the body and begins the next batch. */
void arrow_put_body(struct arrow_writer *a, struct buf *out);
/* All three, as a complete stream. */
void arrow_flush(struct arrow_writer *a, struct buf *out);

#endif
