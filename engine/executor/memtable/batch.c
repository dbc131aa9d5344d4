#include "engine/executor/memtable/batch.h"

#include <errno.h>

#include "engine/executor/scan/nested.h"

/* Each thread of a scan or a flush holds several copies of a page. A wide table spreads a row group over many pages. */
enum { GROUP_BYTES = 4 << 20, WIDE_GROUP_BYTES = 16 << 20, WIDE_COLUMNS = 32 };
enum { GROUP_BLOCKS = 32 };
enum {
	SHORT_BYTES = 32
}; /* strings are followed by so much room, so a short one is copied with a constant size */

void memtable_batch_free(struct memtable_batch *b, size_t n_columns)
{
	if (b->region) {
		memtable_region_release(b->region);
		return;
	}
	for (size_t i = 0; i < n_columns; i++) {
		free(b->columns[i].data);
		free(b->columns[i].offsets);
		free(b->columns[i].valid);
	}
	free(b);
}

static bool copy_strings(struct memtable_values *to, const duckdb_string_t *from, size_t n)
{
	enum { INLINE = sizeof(from->value.inlined.inlined) };
	size_t bytes = 0;
	for (size_t i = 0; i < n; i++) {
		bytes += !to->valid || segment_bit(to->valid, i) ? from[i].value.inlined.length : 0;
		to->offsets[i + 1] = (uint32_t)bytes;
	}
	if (bytes > UINT32_MAX)
		return false;
	char *data = to->data = xmalloc(bytes + SHORT_BYTES);
	for (size_t i = 0; i < n; i++) {
		size_t len = to->offsets[i + 1] - to->offsets[i];
		if (len <= INLINE)
			memcpy(data, from[i].value.inlined.inlined, INLINE);
		else
			memcpy(data, from[i].value.pointer.ptr, len);
		data += len;
	}
	return true;
}

static bool copy_nested(struct memtable_values *to, duckdb_vector v, size_t n)
{
	_cleanup_(scan_shape_freep) struct scan_shape *shape = scan_shape_new(v);
	struct buf bytes = BUF_INIT(UINT32_MAX);
	for (size_t i = 0; shape && i < n; i++) {
		if (!to->valid || segment_bit(to->valid, i))
			scan_nested_write(shape, v, i, &bytes);
		to->offsets[i + 1] = (uint32_t)bytes.len;
	}
	to->data = xrealloc(bytes.p, bytes.len + SHORT_BYTES);
	return shape && !bytes.overflow;
}

static bool copy_column(struct memtable_batch *b, struct memtable_values *to,
                        const struct scan_type *type, duckdb_vector v, size_t n)
{
	const uint64_t *valid = duckdb_vector_get_validity(v);
	uint64_t nulls = 0;
	uint32_t longest = type->width;
	for (size_t w = 0; valid && w < segment_words(n); w++)
		nulls |= ~valid[w];
	if (nulls)
		to->valid = memcpy(xmalloc(8 * segment_words(n)), valid, 8 * segment_words(n));
	if (type->width) {
		to->data = memcpy(xmalloc(n * type->width), duckdb_vector_get_data(v),
		                  n * type->width);
	} else {
		to->offsets = xcalloc(n + 1, sizeof(*to->offsets));
		if (!(type->id == XCHG_NESTED ? copy_nested(to, v, n)
		                              : copy_strings(to, duckdb_vector_get_data(v), n)))
			return false;
		for (size_t i = 0; i < n; i++)
			longest = to->offsets[i + 1] - to->offsets[i] > longest
			                  ? to->offsets[i + 1] - to->offsets[i]
			                  : longest;
	}
	b->bytes += sizeof(*to) +
	            (type->width ? n * type->width : n * sizeof(*to->offsets) + to->offsets[n]);
	b->widest_row += longest;
	return true;
}

int memtable_batch_new(const struct memtable_config *config, duckdb_vector rows, size_t n,
                       struct memtable_batch **ret, struct err *err)
{
	struct memtable_batch *b = xcalloc(1, sizeof(*b) + config->n_columns * sizeof(*b->columns));
	for (size_t i = 0; i < config->n_columns; i++) {
		if (copy_column(b, &b->columns[i], &config->types[i],
		                duckdb_struct_vector_get_child(rows, i), n))
			continue;
		memtable_batch_free(b, config->n_columns);
		return err_set(err, -EINVAL,
		               "Cannot store column '%s': its type is not supported, or %zu of its "
		               "values exceed 4 GiB",
		               config->columns[i].name, n);
	}
	*ret = b;
	return 0;
}

/* Returns the end of the values. */
SEGMENT_INLINE char *reorder_values(unsigned width, struct memtable_values from,
                                    const uint32_t *order, size_t n, struct memtable_values to)
{
	char *out = to.data;
	for (size_t i = 0; i < n; i++) {
		const struct str value = memtable_bytes(&from, width, order[i]);
		if (!width && value.len <= SHORT_BYTES)
			memcpy(out, value.p, SHORT_BYTES);
		else
			memcpy(out, value.p, value.len);
		out += value.len;
		if (!width)
			to.offsets[i + 1] = (uint32_t)(out - to.data);
	}
	for (size_t i = 0; to.valid && i < n; i++)
		to.valid[i / 64] |= (uint64_t)segment_bit(from.valid, order[i]) << i % 64;
	return out;
}

struct memtable_batch *memtable_batch_reorder(const struct memtable_config *config,
                                              const struct memtable_batch *b, const uint32_t *order,
                                              size_t n, struct memtable_arena *arena)
{
	const size_t words = segment_words(n), extra = 8 * (words + 2) + SHORT_BYTES;
	struct memtable_region *region = NULL;
	struct memtable_batch *copy = memtable_arena_take(
		arena, sizeof(*b) + b->bytes + config->n_columns * extra, &region);
	if (!copy)
		return NULL;
	*copy = *b;
	copy->region = region;
	uint64_t *p = (void *)&copy->columns[config->n_columns];
	for (size_t c = 0; c < config->n_columns; c++) {
		const unsigned width = config->types[c].width;
		const struct memtable_values from = b->columns[c],
					     to = { (char *)(p + words + (width ? 0 : n / 2 + 1)),
			                            width ? NULL : (void *)(p + words),
			                            from.valid ? p : NULL };
		const char *end =
			!width       ? reorder_values(0, from, order, n, to)
			: width <= 8 ? SEGMENT_BY_WIDTH(width, reorder_values, from, order, n, to)
				     : reorder_values(width, from, order, n, to);
		copy->columns[c] = to;
		p += (end - (char *)p + SHORT_BYTES + 7) / 8;
	}
	return copy;
}

SEGMENT_INLINE bool gather_ints(unsigned width, bool is_float, const struct memtable_rows *rows,
                                size_t column, const uint32_t *refs, size_t n,
                                int64_t *restrict out)
{
	bool nulls = false;
	for (size_t i = 0; i < n; i++) {
		const struct memtable_values *v =
			&rows->batches[refs[i] / XCHG_BLOCK_ROWS]->columns[column];
		out[i] = scan_stored_int(width, is_float, v->data, refs[i] % XCHG_BLOCK_ROWS);
		nulls |= v->valid != NULL;
	}
	return nulls;
}

struct segment_values memtable_gather(const struct memtable_rows *rows, size_t column,
                                      const uint32_t *refs, size_t n, void *scratch)
{
	const struct scan_type *type = &rows->config->types[column];
	struct str *strings = type->kind == SEGMENT_INT ? NULL : scratch;
	bool *nulls = (bool *)scratch + n * sizeof(*strings);
	bool any = !strings && SEGMENT_BY_WIDTH(type->width, gather_ints, scan_is_float(type), rows,
	                                        column, refs, n, scratch);
	for (size_t i = 0; strings && i < n; i++) {
		const struct memtable_values *v =
			&rows->batches[refs[i] / XCHG_BLOCK_ROWS]->columns[column];
		strings[i] = memtable_bytes(v, type->width, refs[i] % XCHG_BLOCK_ROWS);
		__builtin_prefetch(strings[i].p);
		any |= v->valid != NULL;
	}
	for (size_t i = 0; any && i < n; i++) {
		const uint64_t *valid =
			rows->batches[refs[i] / XCHG_BLOCK_ROWS]->columns[column].valid;
		nulls[i] = valid && !segment_bit(valid, refs[i] % XCHG_BLOCK_ROWS);
	}
	return (struct segment_values){ any ? nulls : NULL, strings ? NULL : scratch, strings };
}

static size_t part_of_group(const struct memtable_rows *rows, const uint32_t *refs, size_t n,
                            size_t parts)
{
	size_t count = 0,
	       limit = rows->config->n_columns < WIDE_COLUMNS ? GROUP_BYTES : WIDE_GROUP_BYTES;
	for (size_t bytes = 0;
	     count < n && count < SEGMENT_GROUP_ROWS / parts && bytes < limit / parts; count++) {
		const struct memtable_batch *b = rows->batches[refs[count] / XCHG_BLOCK_ROWS];
		bool narrow = b->widest_row <= limit / SEGMENT_GROUP_ROWS;
		bytes += narrow ? b->widest_row : 0;
		for (size_t i = 0; !narrow && i < rows->config->n_columns; i++)
			bytes += memtable_bytes(&b->columns[i], rows->config->types[i].width,
			                        refs[count] % XCHG_BLOCK_ROWS)
			                 .len;
	}
	return count;
}

size_t memtable_group_rows(const struct memtable_rows *rows, const uint32_t *refs, size_t n)
{
	return part_of_group(rows, refs, n, 1);
}

size_t memtable_block_rows(const struct memtable_rows *rows, const uint32_t *refs, size_t n)
{
	return part_of_group(rows, refs, n, GROUP_BLOCKS);
}
