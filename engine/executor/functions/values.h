/* Scalar functions that conversions and StarRocks' functions need beside DuckDB's own: roost_….
 *
 * They are there in the parser's process, which plans with them, and in the executors. Thread: they hold no state. */
#ifndef ROOST_ENGINE_DUCK_VALUES_H
#define ROOST_ENGINE_DUCK_VALUES_H

#include <duckdb.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

duckdb_state duck_values_register(duckdb_connection con);

/* == what its files share ==================================================================================== */
enum { DUCK_ARGS_MAX = 5 };
/* Flags beside a duckdb_type: an array of it; an argument for whose NULLs the function is called too. */
enum { DUCK_ARRAY = 1 << 8, DUCK_NULLABLE = 1 << 9 };
/* A flag of a scalar function's result: `row` is called once, with the number of rows. Those with a NULL argument are already invalid. */
enum { DUCK_VECTOR = 1 << 10 };

struct duck_decoded { /* the argument of an earlier row of the vector */
	struct str bytes;
	void *value;
	void (*release)(void *value);
};

struct duck_vector { /* of arguments or results */
	duckdb_vector vector;
	void *data;
	uint64_t *valid;                 /* NULL: all are */
	const struct duck_vector *items; /* of an array argument */
	struct duck_decoded *decoded;    /* of a scalar function's argument */
	struct buf *scratch;             /* of its result */
	struct duck_string_block *block; /* likewise */
};

/* One row, none of whose arguments is NULL; false: the result is. */
struct duck_function {
	const char *name;
	bool (*row)(const struct duck_vector *args, idx_t at, const struct duck_vector *out);
	unsigned result, args[DUCK_ARGS_MAX]; /* DUCKDB_TYPE_INVALID ends them */
};
/* From a row: the query ends with this message. Always false. */
bool duck_refuse(const char *format, ...) __attribute__((format(printf, 1, 2)));
duckdb_state duck_functions_add(duckdb_connection con, const struct duck_function *list, size_t n);

/* A state starts zeroed, and the result of no rows is NULL. Windows share states between threads, so only `add`, and `merge` for
 * its target, may change one. */
struct duck_aggregate {
	const char *name;
	size_t size;
	void (*add)(void *state, const struct duck_vector *args, idx_t at);
	void (*merge)(void *state, const void *other);
	bool (*finish)(const void *state, const struct duck_vector *out,
	               idx_t at);     /* false: NULL */
	void (*release)(void *state); /* may be NULL */
	unsigned result, args[DUCK_ARGS_MAX];
	/* May be NULL: `add` for the n rows of a vector that all have one state, also those with a NULL. */
	void (*add_all)(void *state, const struct duck_vector *args, idx_t n);
};
/* Consecutive entries of one name are overloads. */
duckdb_state duck_aggregates_add(duckdb_connection con, const struct duck_aggregate *list,
                                 size_t n);

struct duck_vector duck_vector_of(duckdb_vector v);

static inline bool duck_is_valid(const struct duck_vector *v, idx_t at)
{
	return !v->valid || v->valid[at / 64] >> at % 64 & 1;
}

static inline struct str duck_text_at(const struct duck_vector *v, idx_t at)
{
	const duckdb_string_t *t = (const duckdb_string_t *)v->data + at;
	size_t len = t->value.inlined.length;
	return (struct str){ len <= sizeof(t->value.inlined.inlined) ? t->value.inlined.inlined
		                                                     : t->value.pointer.ptr,
		             len };
}

#define DUCK_AT(type, v, at) \
	(((type *)(v)->data)[at]) /* NOLINT(bugprone-macro-parentheses): a type */

/* Decodes a string argument, once for consecutive rows that share it. The result is borrowed until the next row. */
void *duck_decode(const struct duck_vector *v, idx_t at, void *(*decode)(struct str bytes),
                  void (*release)(void *value));
/* Makes the row an array of n items, which the caller writes to *ret_items from *ret_first on. False: the query fails. */
bool duck_put_array(const struct duck_vector *out, idx_t at, uint64_t n,
                    struct duck_vector *ret_items, idx_t *ret_first);
/* An empty buffer of up to 16 MiB for a scalar function's row. */
struct buf *duck_scratch(const struct duck_vector *out);
/* False: the buffer has overflowed, and the query fails. */
bool duck_put_buf(const struct duck_vector *out, idx_t at, const struct buf *b);
bool duck_put_text(const struct duck_vector *out, idx_t at, struct str text); /* true */

/* calls.c: of texts and times. */
duckdb_state duck_calls_register(duckdb_connection con);
/* times.c */
duckdb_state duck_times_register(duckdb_connection con);
/* trino.c */
duckdb_state duck_trino_register(duckdb_connection con);
/* trino_strings.c */
duckdb_state duck_trino_strings_register(duckdb_connection con);
/* kernels.c */
duckdb_state duck_kernels_register(duckdb_connection con);
/* overloads.c */
duckdb_state duck_overloads_register(duckdb_connection con);
/* rounding.c */
duckdb_state duck_rounding_register(duckdb_connection con);
/* casts.c */
duckdb_state duck_casts_register(duckdb_connection con);
/* bitmaps.c */
duckdb_state duck_bitmaps_register(duckdb_connection con);
/* sketches.c: HLL and PERCENTILE. */
duckdb_state duck_sketches_register(duckdb_connection con);
/* aes.c */
duckdb_state duck_aes_register(duckdb_connection con);
/* events.c */
duckdb_state duck_events_register(duckdb_connection con);
/* sort_key.c */
duckdb_state duck_sort_key_register(duckdb_connection con);
/* spatial.c */
duckdb_state duck_spatial_register(duckdb_connection con);
/* bytes.c */
duckdb_state duck_bytes_register(duckdb_connection con);
/* exact.c */
duckdb_state duck_exact_register(duckdb_connection con);
/* decimal256.c */
duckdb_state duck_decimal256_register(duckdb_connection con);
/* distinct.c */
duckdb_state duck_distinct_register(duckdb_connection con);
/* strings.c */
duckdb_state duck_words_register(duckdb_connection con);
/* vectors.c */
duckdb_state duck_vectors_register(duckdb_connection con);
/* sessions.c */
duckdb_state duck_sessions_register(duckdb_connection con);
/* map_text.c */
duckdb_state duck_map_text_register(duckdb_connection con);
/* json.c */
duckdb_state duck_json_register(duckdb_connection con);

#endif
