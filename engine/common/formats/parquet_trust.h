/* Decides which statistics of a Parquet file can be trusted. They must be consistent in every row group, and orders that writers often
 * get wrong need a writer that is known to be correct.
 *
 * Thread: plain values. */
#ifndef ROOST_ENGINE_FORMATS_PARQUET_TRUST_H
#define ROOST_ENGINE_FORMATS_PARQUET_TRUST_H

#include <stdbool.h>

#include "lib/base/str.h"

enum parquet_order {
	PARQUET_ORDER_NONE, /* INT96, and decimals that are read as bytes */
	PARQUET_ORDER_SIGNED,
	PARQUET_ORDER_BYTES,
	PARQUET_ORDER_UNSIGNED,
	PARQUET_ORDER_FLOAT,
	PARQUET_ORDER_DECIMAL, /* in a byte array */
};

struct parquet_trust { /* of a leaf */
	enum parquet_order order;
	int64_t second; /* of a timestamp: its units in one; else 0 */
	/* The results. */
	bool ordered, counted; /* its minima and maxima; its NULL counts */
	bool masked;           /* a chunk claims to have only NULLs, but has bounds */
	bool empty;            /* every chunk claims to have only NULLs */
};

/* leaves: all of the schema, in its order. */
void parquet_trust(struct str footer, struct parquet_trust *leaves, size_t n);

#endif
