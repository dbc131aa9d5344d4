/* Turns a batch into a page of segment.h. */
#include "engine/common/parquet/kernels.h"
#include "engine/common/parquet/values.h"

/* Moves n values to their rows, from the end. A NULL row gets the value before it, or the first: no branch, and no new extreme. */
SEGMENT_INLINE void spread(unsigned width, void *values, size_t n, const uint64_t *valid,
                           size_t rows)
{
	for (size_t row = rows; row-- > n;) {
		segment_store(values, width, row, segment_load(values, width, n - (n > 0)));
		n -= segment_bit(valid, row);
	}
}

static void spread_offsets(uint32_t *offsets, size_t n, const uint64_t *valid, size_t rows)
{
	for (size_t row = rows; row > n; row--) {
		offsets[row] = offsets[n];
		n -= segment_bit(valid, row - 1);
	}
}

static void drop_invalid_times(struct parquet_batch *b, uint64_t *valid, size_t rows)
{
	b->n = 0;
	for (size_t row = 0, i = 0; row < rows; row++) {
		if (!segment_bit(valid, row))
			continue;
		if (b->ints[i] == PARQUET_NO_TIME)
			segment_clear_bit(valid, row);
		else
			b->ints[b->n++] = b->ints[i];
		i++;
	}
}

/* With `bytes` bytes at *ret_body, and zeros for the padding of 64 rows after them. */
static struct segment_page *page_new(const uint64_t *valid, uint32_t rows, unsigned width,
                                     size_t bytes, void **ret_body)
{
	const size_t valid_bytes = valid ? segment_words(rows) * sizeof(*valid) : 0,
		     padding = (64 * segment_words(rows) - rows) * width + SEGMENT_PADDING,
		     memory = sizeof(struct segment_page) + valid_bytes + bytes + padding;
	struct segment_page *p = xmalloc(memory);
	*p = (struct segment_page){ .rows = rows, .width = width, .memory = memory };
	if (valid)
		p->valid = memcpy(p + 1, valid, valid_bytes);
	*ret_body = (char *)(p + 1) + valid_bytes;
	memset((char *)*ret_body + bytes, 0, padding);
	return p;
}

static struct segment_page *page_of_strings(struct parquet_batch *b, const uint64_t *valid,
                                            uint32_t rows)
{
	const size_t offset_bytes = (rows + 1) * sizeof(*b->offsets);
	void *body = NULL;
	struct segment_page *p = page_new(valid, rows, segment_width_of(rows - 1),
	                                  offset_bytes + b->bytes.len, &body);
	spread_offsets(b->offsets, b->n, valid, rows);
	p->entries = rows;
	p->offsets = memcpy(body, b->offsets, offset_bytes);
	p->bytes = memcpy((char *)body + offset_bytes, buf_cstr(&b->bytes), b->bytes.len);
	return p;
}

struct segment_page *parquet_batch_page(struct parquet_batch *b, uint64_t *valid, uint32_t rows,
                                        struct segment_page_info *ret_zone)
{
	const struct parquet_kernels *k = parquet_kernels();
	struct segment_page_info *z = ret_zone;
	void *codes = NULL;
	if (b->leaf->physical == PARQUET_INT96)
		drop_invalid_times(b, valid, rows);
	*z = (struct segment_page_info){ .nulls = (uint16_t)(rows - b->n) };
	if (b->form == PARQUET_STRINGS)
		return page_of_strings(b, z->nulls ? valid : NULL, rows);
	if (b->form == PARQUET_INTS && b->n)
		k->extremes(b->ints, b->n, &z->min, &z->max);
	const unsigned width =
		segment_width_of(b->form == PARQUET_INTS ? (uint64_t)z->max - (uint64_t)z->min
	                                                 : b->dictionary->entries - 1);
	struct segment_page *p =
		page_new(z->nulls ? valid : NULL, rows, width, (size_t)rows * width, &codes);
	if (b->form == PARQUET_INTS) {
		k->narrow(b->ints, b->n, z->min, width, codes);
	} else {
		k->narrow_codes(b->codes, b->n, width, codes);
		segment_page_share(p, b->dictionary);
	}
	if (b->n)
		SEGMENT_BY_WIDTH(width, spread, codes, b->n, valid, rows);
	else
		memset(codes, 0, rows);
	p->base = z->min;
	p->codes = codes;
	return p;
}
