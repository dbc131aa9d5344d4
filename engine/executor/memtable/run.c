#include "engine/executor/memtable/run.h"

#include <errno.h>
#include <sys/param.h>

#include "engine/executor/scan/nested.h"
#include "engine/executor/scan/output.h"
#include "lib/base/invariant.h"

struct slice { /* of one column */
	const struct memtable_rows *rows;
	size_t column;
	const uint32_t *refs;
	size_t n;
};

SEGMENT_INLINE const struct memtable_values *values_of(struct slice s, size_t i)
{
	return &s.rows->batches[s.refs[i] / XCHG_BLOCK_ROWS]->columns[s.column];
}

static void put_nulls(struct slice s, duckdb_vector to)
{
	duckdb_vector_ensure_validity_writable(to);
	uint64_t *valid = duckdb_vector_get_validity(to);
	for (size_t i = 0; i < s.n; i++)
		if (values_of(s, i)->valid &&
		    !segment_bit(values_of(s, i)->valid, s.refs[i] % XCHG_BLOCK_ROWS))
			segment_clear_bit(valid, i);
}

SEGMENT_INLINE bool put_numbers(unsigned width, struct slice s, duckdb_vector to)
{
	char *restrict out = duckdb_vector_get_data(to);
	bool nulls = false;
	for (size_t i = 0; i < s.n; i++) {
		const struct memtable_values *v = values_of(s, i);
		memcpy(out + i * width, memtable_bytes(v, width, s.refs[i] % XCHG_BLOCK_ROWS).p,
		       width);
		nulls |= v->valid != NULL;
	}
	if (nulls)
		put_nulls(s, to);
	return true;
}

static bool put_nested(struct segment_values from, size_t n, duckdb_vector to)
{
	_cleanup_(scan_shape_freep) struct scan_shape *shape = scan_shape_new(to);
	for (size_t i = 0; shape && i < n; i++) {
		if (from.nulls && from.nulls[i])
			scan_nested_null(shape, to, i);
		else if (!scan_nested_read(shape, from.strings[i], to, i))
			return false;
	}
	return shape != NULL;
}

static bool put_strings(const struct str *from, size_t n, duckdb_vector to)
{
	duckdb_string_t *out = duckdb_vector_get_data(to);
	duckdb_v2_arena_handle arena = NULL;
	uint8_t *copy = NULL;
	size_t bytes = sizeof(*out);
	for (size_t i = 0; i < n; i++)
		bytes += from[i].len;
	if (duckdb_v2_vector_get_arena((duckdb_v2_vector_handle)to, &arena, NULL) ||
	    duckdb_v2_arena_allocate(arena, bytes, &copy, NULL))
		return false;
	for (size_t i = 0; i < n; i++) {
		scan_put_string(&out[i], from[i], (uintptr_t)copy);
		if (from[i].len > sizeof(out->value.inlined.inlined))
			copy = mempcpy(copy, from[i].p, from[i].len);
	}
	return true;
}

static bool put_column(struct slice s, duckdb_vector to)
{
	const struct scan_type *type = &s.rows->config->types[s.column];
	if (type->kind == SEGMENT_INT)
		return SEGMENT_BY_WIDTH(type->width, put_numbers, s, to);
	if (type->width)
		return put_numbers(type->width, s, to);
	autofree void *scratch = xmalloc(s.n * MEMTABLE_GATHER_BYTES);
	const struct segment_values from = memtable_gather(s.rows, s.column, s.refs, s.n, scratch);
	if (type->id == XCHG_NESTED)
		return put_nested(from, s.n, to);
	if (from.nulls)
		put_nulls(s, to);
	return put_strings(from.strings, s.n, to);
}

static int merge_more(struct memtable_run *r, struct err *err)
{
	INVARIANT(r->merge.next < r->merge.blocks->n, err);
	memtable_merge_drop(&r->merge, r->at);
	int rc = memtable_merge_read(&r->merge, err);
	r->rows.batches = r->merge.batches.v;
	r->refs = r->merge.refs.v;
	r->at = 0;
	return rc;
}

/* The next 1 to `most` rows, which stay valid until the next call. */
static int take_rows(struct memtable_run *r, size_t most, struct slice *ret, struct err *err)
{
	if (*r->rows.config->cancelled)
		return err_set(err, -ECANCELED, "cancelled");
	while (r->merge.blocks && r->at == r->merge.ready)
		if (merge_more(r, err) < 0)
			return err->code;
	const uint32_t *refs = r->refs + r->at;
	size_t n = MIN(most, (r->merge.blocks ? r->merge.ready : r->n) - r->at);
	n = memtable_group_rows(&r->rows, refs, n);
	INVARIANT(n > 0, err);
	INVARIANT(r->merge.inexact || memtable_is_sorted(&r->rows, refs, n, &r->last_key), err);
	r->at += n;
	*ret = (struct slice){ &r->rows, 0, refs, n };
	return 0;
}

int memtable_run_read(struct memtable_run *r, size_t most, duckdb_data_chunk chunk, struct err *err)
{
	struct slice s = { .rows = &r->rows };
	if (take_rows(r, MIN(most, XCHG_BLOCK_ROWS), &s, err) < 0)
		return err->code;
	for (; s.column < r->rows.config->n_columns; s.column++)
		if (!put_column(s, duckdb_data_chunk_get_vector(chunk, s.column)))
			return err_set(err, -ENOMEM, "Could not write column '%s': out of memory",
			               r->rows.config->columns[s.column].name);
	return (int)s.n;
}

static struct segment_values gather_page(void *arg, size_t column, void *scratch)
{
	const struct slice *s = arg;
	return memtable_gather(s->rows, column, s->refs, s->n, scratch);
}

int memtable_run_encode(struct memtable_run *r, size_t most, size_t bytes,
                        struct parquet_group *group, struct err *err)
{
	size_t done = 0;
	for (struct slice s = { 0 }; done < most && parquet_group_bytes(group) < bytes;
	     done += s.n) {
		if (take_rows(r, MIN(most - done, SEGMENT_GROUP_ROWS - done % SEGMENT_GROUP_ROWS),
		              &s, err) < 0)
			return err->code;
		parquet_group_add(group, s.n, gather_page, &s);
	}
	parquet_group_seal(group);
	return (int)done;
}
