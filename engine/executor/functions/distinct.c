/* approx_count_distinct: roost_sketch(hash) and roost_sketch_merge(sketch) give a sketch, and roost_sketch_count(sketch) its estimate.
 *
 * A sketch is the sorted hashes up to EXACT_MAX of them, and then the registers of a HyperLogLog; its length tells which. */
#include <duckdb.h>
#include <string.h>

#include "engine/common/colstats/ndv.h"
#include "engine/executor/functions/values.h"
#include "lib/base/mem.h"

enum { BITS = 14, REGISTERS = 1 << BITS, RUN_MAX = 64 - BITS + 1, EXACT_MAX = 1024 };
static const uint64_t HASH_OF_NULL = 0xbf58476d1ce4e5b9ULL; /* DuckDB's hash() is never NULL */

struct sketch {
	uint64_t *hashes; /* its capacity is n rounded up to a power of two */
	size_t n;
	uint8_t *registers; /* not NULL: there are no hashes */
};

static idx_t sketch_size(duckdb_function_info info)
{
	(void)info;
	return sizeof(struct sketch);
}

static void sketch_init(duckdb_function_info info, duckdb_aggregate_state state)
{
	(void)info;
	*(struct sketch *)(void *)state = (struct sketch){ 0 };
}

static void sketches_free(duckdb_aggregate_state *states, idx_t count)
{
	for (idx_t i = 0; i < count; i++) {
		struct sketch *s = (void *)states[i];
		free(s->hashes);
		free(s->registers);
		*s = (struct sketch){ 0 };
	}
}

static void add_to_registers(uint8_t *registers, uint64_t hash)
{
	uint64_t rest = hash << BITS;
	uint8_t run = rest ? (uint8_t)(__builtin_clzll(rest) + 1) : RUN_MAX;
	if (registers[hash >> (64 - BITS)] < run)
		registers[hash >> (64 - BITS)] = run;
}

static uint8_t *registers_of(struct sketch *s)
{
	if (s->registers)
		return s->registers;
	s->registers = xcalloc(REGISTERS, 1);
	for (size_t i = 0; i < s->n; i++)
		add_to_registers(s->registers, s->hashes[i]);
	free(TAKE_PTR(s->hashes));
	s->n = 0;
	return s->registers;
}

static void add(struct sketch *s, uint64_t hash)
{
	size_t at = 0;
	for (size_t end = s->n; at < end;) {
		size_t middle = (at + end) / 2;
		if (s->hashes[middle] == hash)
			return;
		if (s->hashes[middle] < hash)
			at = middle + 1;
		else
			end = middle;
	}
	if (s->registers || s->n == EXACT_MAX) {
		add_to_registers(registers_of(s), hash);
		return;
	}
	if (!(s->n & (s->n - 1)))
		s->hashes = xrealloc(s->hashes, (s->n ? 2 * s->n : 1) * sizeof(hash));
	memmove(&s->hashes[at + 1], &s->hashes[at], (s->n++ - at) * sizeof(hash));
	s->hashes[at] = hash;
}

static struct str bytes_of(const struct sketch *s)
{
	return s->registers ? (struct str){ (const char *)s->registers, REGISTERS }
	                    : (struct str){ (const char *)s->hashes, s->n * sizeof(*s->hashes) };
}

static void merge(struct sketch *s, struct str bytes)
{
	uint64_t hash = 0;
	if (bytes.len != REGISTERS) {
		for (size_t at = 0; at + sizeof(hash) <= bytes.len; at += sizeof(hash)) {
			memcpy(&hash, bytes.p + at, sizeof(hash));
			add(s, hash);
		}
		return;
	}
	uint8_t *registers = registers_of(s);
	for (size_t i = 0; i < REGISTERS; i++)
		if (registers[i] < (uint8_t)bytes.p[i])
			registers[i] = (uint8_t)bytes.p[i];
}

static void add_hashes(duckdb_function_info info, duckdb_data_chunk input,
                       duckdb_aggregate_state *states)
{
	(void)info;
	const uint64_t *hashes = duckdb_vector_get_data(duckdb_data_chunk_get_vector(input, 0));
	for (idx_t i = 0, n = duckdb_data_chunk_get_size(input); i < n; i++)
		if (hashes[i] != HASH_OF_NULL)
			add((void *)states[i], hashes[i]);
}

static void add_sketches(duckdb_function_info info, duckdb_data_chunk input,
                         duckdb_aggregate_state *states)
{
	(void)info;
	duckdb_vector v = duckdb_data_chunk_get_vector(input, 0);
	const struct duck_vector in = duck_vector_of(v);
	for (idx_t i = 0, n = duckdb_data_chunk_get_size(input); i < n; i++)
		if (duckdb_validity_row_is_valid(in.valid, i))
			merge((void *)states[i], duck_text_at(&in, i));
}

static void combine(duckdb_function_info info, duckdb_aggregate_state *source,
                    duckdb_aggregate_state *target, idx_t count)
{
	(void)info;
	for (idx_t i = 0; i < count; i++)
		merge((void *)target[i], bytes_of((void *)source[i]));
}

static void finalize(duckdb_function_info info, duckdb_aggregate_state *source,
                     duckdb_vector result, idx_t count, idx_t offset)
{
	(void)info;
	for (idx_t i = 0; i < count; i++)
		(void)duck_put_text(&(struct duck_vector){ .vector = result }, offset + i,
		                    bytes_of((void *)source[i]));
}

static bool estimate(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	const struct str bytes = duck_text_at(args, at);
	unsigned with[UINT8_MAX + 1] = { 0 };
	int64_t *ret = &((int64_t *)out->data)[at];
	*ret = (int64_t)(bytes.len / sizeof(uint64_t));
	if (bytes.len != REGISTERS)
		return true;
	for (size_t i = 0; i < REGISTERS; i++)
		with[(uint8_t)bytes.p[i]]++;
	*ret = (int64_t)(tally_registers_count(with, RUN_MAX, REGISTERS) + 0.5);
	return true;
}

static duckdb_state add_aggregate(duckdb_connection con, const char *name, duckdb_type of,
                                  duckdb_aggregate_update_t update)
{
	duckdb_aggregate_function f = duckdb_create_aggregate_function();
	duckdb_logical_type argument = duckdb_create_logical_type(of);
	duckdb_logical_type result = duckdb_create_logical_type(DUCKDB_TYPE_BLOB);
	duckdb_aggregate_function_set_name(f, name);
	duckdb_aggregate_function_add_parameter(f, argument);
	duckdb_aggregate_function_set_return_type(f, result);
	duckdb_aggregate_function_set_functions(f, sketch_size, sketch_init, update, combine,
	                                        finalize);
	/* Otherwise a correlated subquery drops the outer rows that have no match. */
	duckdb_aggregate_function_set_special_handling(f);
	duckdb_aggregate_function_set_destructor(f, sketches_free);
	duckdb_state state = duckdb_register_aggregate_function(con, f);
	duckdb_destroy_logical_type(&argument);
	duckdb_destroy_logical_type(&result);
	duckdb_destroy_aggregate_function(&f);
	return state;
}

duckdb_state duck_distinct_register(duckdb_connection con)
{
	static const struct duck_function count = {
		"roost_sketch_count", estimate, DUCKDB_TYPE_BIGINT, { DUCKDB_TYPE_BLOB }
	};
	if (add_aggregate(con, "roost_sketch", DUCKDB_TYPE_UBIGINT, add_hashes) != DuckDBSuccess ||
	    add_aggregate(con, "roost_sketch_merge", DUCKDB_TYPE_BLOB, add_sketches) !=
	            DuckDBSuccess)
		return DuckDBError;
	return duck_functions_add(con, &count, 1);
}
