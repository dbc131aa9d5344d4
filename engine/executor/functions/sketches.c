/* The HLL and PERCENTILE functions of parser/functions/family_sketch.c. */
#include <math.h>

#include "engine/executor/functions/values.h"
#include "engine/executor/types/digest.h"
#include "engine/executor/types/hll.h"
#include "engine/executor/types/sketch.h"

typedef const struct duck_vector *vectors;

static void hll_add(void *state, vectors v, idx_t at)
{
	if (!duck_hll_merge(state, duck_text_at(v, at)))
		(void)duck_refuse("The value is not a valid hll");
}

static void hll_add_member(void *state, vectors v, idx_t at)
{
	if (duck_is_valid(v, at))
		duck_hll_add(state, duck_text_at(v, at), true);
}

static void hll_add_counted(void *state, vectors v, idx_t at)
{
	if (duck_is_valid(v, at))
		duck_hll_add(state, duck_text_at(v, at), false);
}

/* A sum of BIGINTs can exceed 64 bits. */
static void add_large(struct duck_hll *h, vectors v, idx_t at, bool storable)
{
	const duckdb_hugeint parts = DUCK_AT(duckdb_hugeint, v, at);
	if (parts.upper == (int64_t)parts.lower >> 63) {
		duck_hll_add_integer(h, (int64_t)parts.lower, storable);
		return;
	}
	const unsigned __int128 bits = (unsigned __int128)parts.upper << 64 | parts.lower;
	char text[40];
	size_t first = sizeof(text);
	for (unsigned __int128 rest = parts.upper < 0 ? -bits : bits; rest; rest /= 10)
		text[--first] = (char)('0' + rest % 10);
	if (parts.upper < 0)
		text[--first] = '-';
	duck_hll_add(h, (struct str){ text + first, sizeof(text) - first }, storable);
}

static void hll_add_integer(void *state, vectors v, idx_t at)
{
	if (duck_is_valid(v, at))
		add_large(state, v, at, true);
}

static void hll_add_counted_integer(void *state, vectors v, idx_t at)
{
	if (duck_is_valid(v, at))
		add_large(state, v, at, false);
}

static void hll_add_bigint(void *state, vectors v, idx_t at)
{
	if (duck_is_valid(v, at))
		duck_hll_add_integer(state, DUCK_AT(int64_t, v, at), true);
}

static void hll_add_counted_bigint(void *state, vectors v, idx_t at)
{
	if (duck_is_valid(v, at))
		duck_hll_add_integer(state, DUCK_AT(int64_t, v, at), false);
}

static void hll_add_counted_bigints(void *state, vectors v, idx_t n)
{
	idx_t first = 0;
	for (idx_t at = 0; v->valid && at < n; at++) {
		if (duck_is_valid(v, at))
			continue;
		duck_hll_count_integers(state, &DUCK_AT(int64_t, v, first), at - first);
		first = at + 1;
	}
	duck_hll_count_integers(state, &DUCK_AT(int64_t, v, first), n - first);
}

static void hll_merge(void *state, const void *other)
{
	duck_hll_merge_value(state, other);
}

static bool hll_put_stored(const void *state, vectors out, idx_t at)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(DUCK_SKETCH_MAX);
	duck_hll_encode(state, &bytes);
	return duck_put_buf(out, at, &bytes);
}

static bool hll_check_unmixed(const struct duck_hll *h)
{
	return !h->mixed ||
	       duck_refuse("Cannot merge an HLL from StarRocks with one that has been an "
	                   "array, because their hash functions differ; compute one of "
	                   "them again with hll_hash");
}

static bool hll_put(const void *state, vectors out, idx_t at)
{
	return hll_check_unmixed(state) && hll_put_stored(state, out, at);
}

static void hll_release(void *state)
{
	duck_hll_release(state);
}

static bool hll_hash(vectors v, idx_t at, vectors out)
{
	char bytes[DUCK_HLL_SINGLE];
	return duck_is_valid(v, at)
	               ? duck_put_text(out, at, duck_hll_encode_single(duck_text_at(v, at), bytes))
	               : hll_put(&(struct duck_hll){ 0 }, out, at);
}

static bool hll_cardinality(vectors v, idx_t at, vectors out)
{
	_cleanup_hll_ struct duck_hll h = { 0 };
	DUCK_AT(int64_t, out, at) = duck_hll_count_plain(duck_text_at(v, at));
	if (DUCK_AT(int64_t, out, at) >= 0)
		return true;
	hll_add(&h, v, at);
	DUCK_AT(int64_t, out, at) = duck_hll_count(&h);
	return hll_check_unmixed(&h);
}

static bool hll_serialize(vectors v, idx_t at, vectors out)
{
	_cleanup_hll_ struct duck_hll h = { 0 };
	_cleanup_buf_ struct buf bytes = BUF_INIT(DUCK_SKETCH_MAX);
	hll_add(&h, v, at);
	duck_hll_export(&h, &bytes);
	return duck_put_buf(out, at, &bytes);
}

static bool hll_deserialize(vectors v, idx_t at, vectors out)
{
	_cleanup_hll_ struct duck_hll h = { 0 };
	return duck_hll_merge(&h, duck_text_at(v, at)) && hll_put(&h, out, at);
}

static bool hll_checked(vectors v, idx_t at, vectors out)
{
	return hll_deserialize(v, at, out) ||
	       duck_refuse("The value is not a sketch from ds_hll_accumulate; Apache DataSketches' "
	                   "format is not supported");
}

static bool hll_from_array(vectors v, idx_t at, vectors out)
{
	_cleanup_hll_ struct duck_hll h = { 0 };
	const duckdb_list_entry list = DUCK_AT(duckdb_list_entry, v, at);
	for (idx_t i = list.offset; i < list.offset + list.length; i++)
		if (duck_is_valid(v->items, i) &&
		    !duck_hll_add_code(&h, DUCK_AT(int64_t, v->items, i)))
			return false;
	return hll_put(&h, out, at);
}

static bool hll_to_array(vectors v, idx_t at, vectors out)
{
	_cleanup_hll_ struct duck_hll h = { 0 };
	struct duck_vector items;
	idx_t first = 0;
	size_t n = 0;
	hll_add(&h, v, at);
	autofree int64_t *codes = duck_hll_codes(&h, &n);
	bool good = duck_put_array(out, at, n, &items, &first);
	for (size_t i = 0; good && i < n; i++)
		DUCK_AT(int64_t, &items, first + i) = codes[i];
	return good;
}

static bool hll_code(vectors v, idx_t at, vectors out)
{
	DUCK_AT(int64_t, out, at) = duck_hll_code(duck_text_at(v, at));
	return true;
}

static bool hll_count_codes(vectors v, idx_t at, vectors out)
{
	_cleanup_hll_ struct duck_hll h = { 0 };
	int64_t code = 0;
	for (struct str rest = duck_text_at(v, at), item; rest.len && str_split(&rest, ',', &item);)
		if (str_to_i64(item, &code) < 0 || !duck_hll_add_code(&h, code))
			return false;
	DUCK_AT(int64_t, out, at) = duck_hll_count(&h);
	return true;
}

static void digest_add(void *state, vectors v, idx_t at)
{
	if (!duck_digest_merge(state, duck_text_at(v, at)))
		(void)duck_refuse("The value is not a valid percentile");
}

static void digest_add_fine(void *state, vectors v, idx_t at)
{
	((struct duck_digest *)state)->fine = true;
	digest_add(state, v, at);
}

static void digest_add_number(void *state, vectors v, idx_t at)
{
	((struct duck_digest *)state)->fine = true;
	duck_digest_add(state, DUCK_AT(double, v, at), 1);
}

static void digest_add_member(void *state, vectors v, idx_t at)
{
	if (duck_is_valid(v, at))
		duck_digest_add(state, DUCK_AT(double, v, at), 1);
}

static void digest_merge(void *state, const void *other)
{
	struct duck_digest *to = state;
	const struct duck_digest *from = other;
	to->fine = from->fine;
	for (size_t i = 0; i < from->centroids.n; i++)
		duck_digest_add(to, from->centroids.v[i].mean, from->centroids.v[i].weight);
}

static bool digest_put(const void *state, vectors out, idx_t at)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(DUCK_SKETCH_MAX);
	duck_digest_encode(state, &bytes);
	return duck_put_buf(out, at, &bytes);
}

static void digest_release(void *state)
{
	duck_digest_release(state);
}

static bool digest_hash(vectors v, idx_t at, vectors out)
{
	char bytes[DUCK_DIGEST_SINGLE];
	const double value = duck_is_valid(v, at) ? DUCK_AT(double, v, at) : NAN;
	return duck_put_text(out, at, duck_digest_encode_single(value, bytes));
}

static bool digest_from_array(vectors v, idx_t at, vectors out)
{
	_cleanup_digest_ struct duck_digest d = { 0 };
	const duckdb_list_entry list = DUCK_AT(duckdb_list_entry, v, at);
	for (idx_t i = list.offset; i < list.offset + list.length; i++)
		if (duck_is_valid(v->items, i))
			duck_digest_add(&d, DUCK_AT(double, v->items, i), 1);
	return digest_put(&d, out, at);
}

static bool digest_to_array(vectors v, idx_t at, vectors out)
{
	_cleanup_digest_ struct duck_digest d = { 0 };
	struct duck_vector items;
	idx_t next = 0;
	double n = 0;
	digest_add(&d, v, at);
	for (size_t i = 0; i < d.centroids.n; i++)
		n += floor(d.centroids.v[i].weight);
	bool good = duck_put_array(out, at, (uint64_t)fmin(n, 0x1p62), &items, &next);
	for (size_t i = 0; good && i < d.centroids.n; i++)
		for (uint64_t left = (uint64_t)d.centroids.v[i].weight; left; left--)
			DUCK_AT(double, &items, next++) = d.centroids.v[i].mean;
	return good;
}

static bool is_percentile(double fraction)
{
	return (fraction >= 0 && fraction <= 1) ||
	       duck_refuse("percentile_approx requires a percentile between 0 and 1");
}

static bool put_quantile(const struct duck_digest *d, double fraction, vectors out, idx_t at)
{
	if (d->centroids.n)
		DUCK_AT(double, out, at) = duck_digest_quantile(d, fraction);
	return d->centroids.n;
}

static bool digest_quantile(vectors v, idx_t at, vectors out)
{
	_cleanup_digest_ struct duck_digest d = { .fine = true };
	digest_add(&d, v, at);
	return is_percentile(DUCK_AT(double, &v[1], at)) &&
	       put_quantile(&d, DUCK_AT(double, &v[1], at), out, at);
}

/* roost_weighted(value, weight, percentile) */
struct weighted {
	struct duck_digest digest; /* first, for digest_release() */
	double fraction;
};

static void weighted_add(void *state, vectors v, idx_t at)
{
	struct weighted *w = state;
	const double weight = DUCK_AT(double, &v[1], at);
	w->digest.fine = true;
	w->fraction = DUCK_AT(double, &v[2], at);
	if (is_percentile(w->fraction) && weight > 0)
		duck_digest_add(&w->digest, DUCK_AT(double, v, at),
		                fmin(weight, DUCK_DIGEST_WEIGHT_MAX));
}

static void weighted_merge(void *state, const void *other)
{
	digest_merge(state, other);
	((struct weighted *)state)->fraction = ((const struct weighted *)other)->fraction;
}

static bool weighted_put(const void *state, vectors out, idx_t at)
{
	const struct weighted *w = state;
	return put_quantile(&w->digest, w->fraction, out, at);
}

static bool import(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(DUCK_SKETCH_MAX);
	autofree char *name = str_dup(duck_text_at(&v[1], at));
	return duck_sketch_import(types_sketch_named(name), duck_text_at(v, at), &bytes) &&
	       duck_put_buf(out, at, &bytes);
}

duckdb_state duck_sketches_register(duckdb_connection con)
{
	enum {
		BLOB = DUCKDB_TYPE_BLOB,
		BIGINT = DUCKDB_TYPE_BIGINT,
		LARGEINT = DUCKDB_TYPE_HUGEINT,
		DOUBLE = DUCKDB_TYPE_DOUBLE,
		VARCHAR = DUCKDB_TYPE_VARCHAR
	};
	static const struct duck_function functions[] = {
		{ "roost_hll_hash", hll_hash, BLOB, { VARCHAR | DUCK_NULLABLE } },
		{ "roost_hll_cardinality", hll_cardinality, BIGINT, { BLOB } },
		{ "roost_hll_serialize", hll_serialize, BLOB, { BLOB } },
		{ "roost_hll_deserialize", hll_deserialize, BLOB, { BLOB } },
		{ "roost_hll_checked", hll_checked, BLOB, { BLOB } },
		{ "roost_hll_from_array", hll_from_array, BLOB, { BIGINT | DUCK_ARRAY } },
		{ "roost_hll_to_array", hll_to_array, BIGINT | DUCK_ARRAY, { BLOB } },
		{ "roost_percentile_hash", digest_hash, BLOB, { DOUBLE | DUCK_NULLABLE } },
		{ "roost_percentile_from_array", digest_from_array, BLOB, { DOUBLE | DUCK_ARRAY } },
		{ "roost_percentile_to_array", digest_to_array, DOUBLE | DUCK_ARRAY, { BLOB } },
		{ "roost_percentile_approx_raw", digest_quantile, DOUBLE, { BLOB, DOUBLE } },
		{ "roost_sketch_import", import, BLOB, { BLOB, VARCHAR } },
		/* Older FEs and their stored expressions call these. */
		{ "roost_hll_code", hll_code, BIGINT, { VARCHAR } },
		{ "roost_hll_count", hll_count_codes, BIGINT, { VARCHAR } },
	};
#define HLL(called, step, argument)                                                           \
	.name = (called), .size = sizeof(struct duck_hll), .add = (step), .merge = hll_merge, \
	.finish = hll_put, .release = hll_release, .result = BLOB, .args = { argument }
#define DIGEST(called, step, argument)                                                          \
	.name = (called), .size = sizeof(struct duck_digest), .add = (step),                    \
	.merge = digest_merge, .finish = digest_put, .release = digest_release, .result = BLOB, \
	.args = { argument }
	static const struct duck_aggregate aggregates[] = {
		{ HLL("roost_hll_union", hll_add, BLOB) },
		/* An Aggregate table must stay readable, whatever a load has added to a key. */
		{ .name = "roost_stored_hll_union",
		  .size = sizeof(struct duck_hll),
		  .add = hll_add,
		  .merge = hll_merge,
		  .finish = hll_put_stored,
		  .release = hll_release,
		  .result = BLOB,
		  .args = { BLOB } },
		/* The union of roost_hll_hash(); the counted ones cannot be stored. */
		{ HLL("roost_hll_of", hll_add_member, VARCHAR | DUCK_NULLABLE) },
		{ HLL("roost_hll_counted", hll_add_counted, VARCHAR | DUCK_NULLABLE) },
		{ HLL("roost_hll_of_integers", hll_add_integer, LARGEINT | DUCK_NULLABLE) },
		{ HLL("roost_hll_of_integers", hll_add_bigint, BIGINT | DUCK_NULLABLE) },
		{ HLL("roost_hll_counted_integers", hll_add_counted_bigint, BIGINT | DUCK_NULLABLE),
		  .add_all = hll_add_counted_bigints },
		{ HLL("roost_hll_counted_integers", hll_add_counted_integer,
		      LARGEINT | DUCK_NULLABLE) },
		{ DIGEST("roost_percentile_union", digest_add, BLOB) },
		/* The union of roost_percentile_hash(). */
		{ DIGEST("roost_percentile_of", digest_add_member, DOUBLE | DUCK_NULLABLE) },
		/* The two phases of percentile_approx. */
		{ DIGEST("roost_digest", digest_add_number, DOUBLE) },
		{ DIGEST("roost_digest_merge", digest_add_fine, BLOB) },
		{ "roost_weighted",
		  sizeof(struct weighted),
		  weighted_add,
		  weighted_merge,
		  weighted_put,
		  digest_release,
		  DOUBLE,
		  { DOUBLE, DOUBLE, DOUBLE },
		  NULL },
	};
	if (duck_functions_add(con, functions, ARRAY_LEN(functions)) != DuckDBSuccess)
		return DuckDBError;
	return duck_aggregates_add(con, aggregates, ARRAY_LEN(aggregates));
}
