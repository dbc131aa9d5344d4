#include "engine/executor/output/repeats.h"

#include <pthread.h>
#include <stdlib.h>

#include "engine/common/exchange/bucket.h"
#include "engine/executor/scan/nested.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { ROWS_MAX = 1 << 20 };

struct duck_repeats {
	const struct duck_columns *columns;
	VEC(size_t) keys;
	pthread_mutex_t lock;
	VEC(uint64_t) hashes;
	bool is_full;
};

struct duck_repeats *duck_repeats_new(const struct duck_columns *columns, const json_t *keys)
{
	_cleanup_(duck_repeats_freep) struct duck_repeats *r = xmalloc(sizeof(*r));
	*r = (struct duck_repeats){ .columns = columns, .lock = PTHREAD_MUTEX_INITIALIZER };
	DATA_EACH(name, keys) {
		const size_t at = duck_columns_find(columns, data_str(name).p);
		const enum xchg_type type = at < columns->n ? columns->v[at].type : XCHG_NULL;
		if (type == XCHG_NULL || type == XCHG_NESTED || type == XCHG_FLOAT ||
		    type == XCHG_DOUBLE)
			return NULL;
		vec_push(&r->keys, at);
	}
	return r->keys.n ? TAKE_PTR(r) : NULL;
}

void duck_repeats_free(struct duck_repeats *r)
{
	vec_free(&r->keys);
	vec_free(&r->hashes);
	free(r);
}

static void hash_column(duckdb_vector column, size_t width, uint64_t *hashes, size_t n)
{
	const void *data = duckdb_vector_get_data(column);
	uint64_t *valid = duckdb_vector_get_validity(column);
	for (size_t i = 0; i < n; i++) {
		uint64_t hash = XCHG_BUCKET_NULL;
		if (!valid || duckdb_validity_row_is_valid(valid, i))
			hash = xchg_bucket_text(
				width ? (struct str){ (const char *)data + i * width, width }
				      : scan_vector_string((const duckdb_string_t *)data + i));
		hashes[i] = xchg_bucket_combine(hashes[i], hash);
	}
}

void duck_repeats_add(struct duck_repeats *r, duckdb_vector rows, size_t n)
{
	(void)pthread_mutex_lock(&r->lock);
	const size_t first = r->hashes.n;
	r->is_full |= first + n > ROWS_MAX;
	for (size_t i = 0; !r->is_full && i < n; i++)
		vec_push(&r->hashes, 0);
	for (size_t k = 0; !r->is_full && n && k < r->keys.n; k++)
		hash_column(duckdb_struct_vector_get_child(rows, r->keys.v[k]),
		            xchg_width(&r->columns->v[r->keys.v[k]]), r->hashes.v + first, n);
	(void)pthread_mutex_unlock(&r->lock);
}

static int compare_hashes(const void *left, const void *right)
{
	const uint64_t a = *(const uint64_t *)left;
	const uint64_t b = *(const uint64_t *)right;
	return (a > b) - (a < b);
}

bool duck_repeats_found(struct duck_repeats *r)
{
	if (r->hashes.n)
		qsort(r->hashes.v, r->hashes.n, sizeof(*r->hashes.v), compare_hashes);
	for (size_t i = 1; i < r->hashes.n; i++)
		if (r->hashes.v[i] == r->hashes.v[i - 1])
			return true;
	return r->is_full;
}
