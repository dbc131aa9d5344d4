/* approx_count_distinct: roost_sketch(hash) and roost_sketch_merge(sketch) give a sketch, and roost_sketch_count(sketch) its estimate.
 *
 * A sketch is the sorted hashes up to EXACT_MAX of them, and then the registers of a HyperLogLog; its length tells which. */
#include <duckdb.h>
#include <stdlib.h>
#include <string.h>

#include "engine/executor/functions/values.h"
#include "engine/executor/types/hashes.h"
#include "lib/base/mem.h"

enum {
	BITS = DUCK_REGISTER_BITS,
	REGISTERS = DUCK_REGISTERS,
	EXACT_MAX = 1024,
	PREFETCH_ROWS = 16
};
static const uint64_t HASH_OF_NULL = 0xbf58476d1ce4e5b9ULL; /* DuckDB's hash() is never NULL */

struct sketch {
	struct duck_hashes hashes;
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
		free(s->hashes.v);
		free(s->registers);
		*s = (struct sketch){ 0 };
	}
}

static inline void add_to_registers(uint8_t *registers, uint64_t hash)
{
	const uint8_t run = (uint8_t)(__builtin_clzll(hash << BITS | 1 << (BITS - 1)) + 1);
	uint8_t *at = &registers[hash >> (64 - BITS)];
	*at = *at < run ? run : *at;
}

static uint8_t *registers_from(const uint64_t *hashes, size_t n)
{
	uint8_t *registers = xcalloc(REGISTERS, 1);
	for (size_t i = 0; i < n; i++)
		add_to_registers(registers, hashes[i]);
	return registers;
}

static uint8_t *registers_of(struct sketch *s)
{
	if (!s->registers) {
		uint8_t *registers = registers_from(s->hashes.v, s->hashes.n);
		free(s->hashes.v);
		*s = (struct sketch){ .registers = registers };
	}
	return s->registers;
}

static inline void add(struct sketch *s, uint64_t hash)
{
	if (s->registers)
		add_to_registers(s->registers, hash);
	else if (!duck_hashes_add(&s->hashes, hash, EXACT_MAX))
		add_to_registers(registers_of(s), hash);
}

static void merge_hashes(struct sketch *s, struct str bytes)
{
	uint64_t hash = 0;
	const uint32_t n = (uint32_t)(bytes.len / sizeof(hash));
	if (n && n <= DUCK_HASHES_MAX && !s->registers && !s->hashes.v) {
		s->hashes = (struct duck_hashes){ memcpy(xmalloc(bytes.len), bytes.p, bytes.len), n,
			                          n };
		return;
	}
	for (size_t i = 0; i < n; i++) {
		memcpy(&hash, bytes.p + i * sizeof(hash), sizeof(hash));
		add(s, hash);
	}
}

static void merge(struct sketch *s, struct str bytes)
{
	if (bytes.len == REGISTERS)
		duck_registers_merge(registers_of(s), (const uint8_t *)bytes.p);
	else
		merge_hashes(s, bytes);
}

static inline const void *place_of(const struct sketch *s, uint64_t hash)
{
	return s->registers  ? (const void *)(s->registers + (hash >> (64 - BITS)))
	       : s->hashes.v ? s->hashes.v + s->hashes.n
	                     : NULL;
}

static void add_hashes(duckdb_function_info info, duckdb_data_chunk input,
                       duckdb_aggregate_state *states)
{
	(void)info;
	const uint64_t *hashes = duckdb_vector_get_data(duckdb_data_chunk_get_vector(input, 0));
	const idx_t n = duckdb_data_chunk_get_size(input);
	const bool scattered = n && (states[0] != states[n - 1] || states[0] != states[n / 2]);
	for (idx_t i = 0; i < n; i++) {
		if (scattered && i + PREFETCH_ROWS < n)
			__builtin_prefetch(place_of((void *)states[i + PREFETCH_ROWS],
			                            hashes[i + PREFETCH_ROWS]),
			                   1);
		if (hashes[i] != HASH_OF_NULL)
			add((void *)states[i], hashes[i]);
	}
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
	for (idx_t i = 0; i < count; i++) {
		const struct sketch *from = (void *)source[i];
		if (from->registers)
			duck_registers_merge(registers_of((void *)target[i]), from->registers);
		else
			merge_hashes((void *)target[i],
			             (struct str){ (const char *)from->hashes.v,
			                           from->hashes.n * sizeof(uint64_t) });
	}
}

static void finalize(duckdb_function_info info, duckdb_aggregate_state *source,
                     duckdb_vector result, idx_t count, idx_t offset)
{
	(void)info;
	autofree uint64_t *sorted = xcalloc(DUCK_HASHES_MAX, sizeof(*sorted));
	for (idx_t i = 0; i < count; i++) {
		const struct sketch *s = (void *)source[i];
		const size_t n = duck_hashes_sort(&s->hashes, sorted);
		autofree uint8_t *made = n > EXACT_MAX ? registers_from(sorted, n) : NULL;
		const char *registers = (const char *)(made ? made : s->registers);
		(void)duck_put_text(
			&(struct duck_vector){ .vector = result }, offset + i,
			registers ? (struct str){ registers, REGISTERS }
				  : (struct str){ (const char *)sorted, n * sizeof(*sorted) });
	}
}

static bool estimate(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	const struct str bytes = duck_text_at(args, at);
	DUCK_AT(int64_t, out, at) = bytes.len == REGISTERS
	                                    ? duck_registers_count((const uint8_t *)bytes.p)
	                                    : (int64_t)(bytes.len / sizeof(uint64_t));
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
