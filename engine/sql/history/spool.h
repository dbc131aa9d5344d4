/* An FE's history rows that are not in the table yet, in one file for each batch. A batch's name is also the label of its load, so
 * it is stored once, and the first column of its rows, so that a reader counts it once.
 *
 * Thread: safe. Limits: each class has SQL_SPOOL_BYTES, or 2% of the volume if that is less; beyond that its oldest batch is lost. */
#pragma once

#include "engine/sql/history/row.h"
#include "lib/base/err.h"

enum { SQL_SPOOL_BYTES = 256 << 20, SQL_SPOOL_BATCH_BYTES = 4 << 20 };

struct sql_spool;
struct sql_spool_batch {
	char name[24];
	int64_t ts, bytes; /* ts: of its first row */
	enum sql_history_class class;
};

struct sql_spool *sql_spool_open(const char *dir);
void sql_spool_close(struct sql_spool *s); /* NULL is allowed */
/* Only copies to memory, and never waits for the disk. */
void sql_spool_add(struct sql_spool *s, const struct sql_history_row *row);
void sql_spool_write(struct sql_spool *s);
/* Deletes older batches. With 0 days, new rows are also ignored. */
void sql_spool_retain(struct sql_spool *s, int64_t days);
/* The bytes that were lost since the last call. */
int64_t sql_spool_take_lost(struct sql_spool *s);
bool sql_spool_is_filling(struct sql_spool *s); /* it holds a full batch's bytes */

/* The oldest batch that is full or has a row of that age. It takes no more rows, and stays until it is removed. */
bool sql_spool_next(struct sql_spool *s, int64_t age_ms, struct sql_spool_batch *ret);
/* Appends its complete rows. */
int sql_spool_read(const struct sql_spool *s, const struct sql_spool_batch *b, struct buf *out,
                   struct err *err);
void sql_spool_remove(struct sql_spool *s, const struct sql_spool_batch *b);
/* Appends the newest batches that fit, definitions first. False: some did not. */
bool sql_spool_recent(struct sql_spool *s, struct buf *out);
