/* Column statistics (struct colstats) of a table or part of one: counts, minimums, maximums, distinct values and a sample.
 *
 * Thread: plain values. Statistics are merged on each worker and again on the FE. Large parts are sampled (`seen` of `rows`), and
 * their counts are scaled when read. Each sketch has two halves from different rows, whose overlap estimates the new values in
 * unsampled rows.
 * Format, on disk and on the wire: "ROOST-TALLY 1 CRC LENGTH\n", with the CRC-32C (8 hex digits) of all that follows; LENGTH bytes
 * of JSON; an optional sample as an exchange file. Limits: COLSTATS_BYTES_MAX. */
#ifndef ROOST_ENGINE_COMMON_COLSTATS_COLSTATS_H
#define ROOST_ENGINE_COMMON_COLSTATS_COLSTATS_H

#include <jansson.h>

#include "engine/common/colstats/ndv.h"
#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

enum {
	COLSTATS_BYTES_MAX = 64 * 1024 * 1024,
	COLSTATS_SAMPLE_ROWS = 1000,
	COLSTATS_SAMPLE_BYTES =
		1024 * 1024,    /* where one part's sample ends, but for its last block */
	COLSTATS_TEXT_MAX = 64, /* characters kept of a least or greatest text */
};

struct colstats_column {
	char *name, *type;          /* DuckDB's spelling */
	int64_t nulls;              /* of the rows seen */
	char *min, *max;            /* as text; NULL: none, or not known */
	struct colstats_ndv ndv[2]; /* with NULL as one more value */
};

struct colstats {
	int64_t rows, seen;
	int64_t weight; /* not stored: the rows that its sample stands for in a merge; 0: its own */
	size_t n_columns;
	struct colstats_column *columns;
	struct buf sample; /* bytes of an exchange file, rows in random order; empty: none */
};

void colstats_free(struct colstats *t);
DEFINE_CLEANUP(struct colstats, colstats_free)

/* From and to {rows, seen, columns:[{name, type, nulls, min?, max?, ndv:[text, text]}…]}; -EBADMSG names the field. */
int colstats_from_json(const json_t *from, struct colstats **ret, struct err *err);
json_t *colstats_json(const struct colstats *t);
/* The form of disk and wire; -EBADMSG for what is damaged, -E2BIG. */
int colstats_decode(struct str bytes, struct colstats **ret, struct err *err);
int colstats_encode(const struct colstats *t, struct buf *out);
/* The same of JSON text without a sample: for tests. */
int colstats_seal(struct str json, struct buf *out);

/* Whether the statistics are of these columns: [{"name","type"}…]. */
bool colstats_is_of(const struct colstats *t, const json_t *columns);

/* One of all parts (at least one; all of the same columns, -EINVAL else), with a sample of up to `sample` rows to which each part gives
 * by its weight. by_part: only some parts of the table are here, so the halves are made of whole parts. */
int colstats_merge(struct colstats *const *parts, size_t n, bool by_part, int64_t sample,
                   struct colstats **ret, struct err *err);

/* Of all `rows` of the table, of which the statistics may cover a part. */
double colstats_distinct(const struct colstats *t, size_t column, int64_t rows);
double colstats_nulls(const struct colstats *t, size_t column, int64_t rows);

#endif
