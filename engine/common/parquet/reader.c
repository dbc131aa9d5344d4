/* Reads runs of rows, which need not begin or end with a data page. */
#include "engine/common/parquet/reader_priv.h"
#include "lib/base/invariant.h"

struct parquet_reader *parquet_reader_new(struct parquet_place p, const atomic_bool *cancelled)
{
	const struct parquet_column *column = &p.file->columns.v[p.column];
	struct parquet_reader *r = xcalloc(1, sizeof(*r) + column->n_leaves * sizeof(*r->leaves));
	r->place = p;
	r->column = column;
	for (size_t i = 0; i < column->n_leaves; i++) {
		parquet_cursor_init(&r->leaves[i].cursor, p, i);
		r->leaves[i].cursor.cancelled = cancelled;
		r->leaves[i].batch.leaf = r->leaves[i].cursor.leaf;
	}
	return r;
}

void parquet_reader_free(struct parquet_reader *r)
{
	for (size_t i = 0; i < r->column->n_leaves; i++) {
		parquet_cursor_release(&r->leaves[i].cursor);
		parquet_batch_release(&r->leaves[i].batch);
		vec_free(&r->leaves[i].levels);
	}
	free(r);
}

static bool read_validity(struct parquet_cursor *c, size_t n, uint64_t *valid, size_t first,
                          size_t *ret_values)
{
	c->position += (int64_t)n;
	return parquet_runs_bitmap(&c->definitions, c->leaf->definition, n, valid, first,
	                           ret_values);
}

static int seek(struct parquet_cursor *c, int fd, int64_t row, uint32_t step,
                struct parquet_batch *scratch, struct err *err)
{
	int rc = row < c->position || row >= c->end ? parquet_cursor_enter(c, fd, row, err) : 0;
	c->skipped += row - c->position;
	while (rc == 0 && c->position < row) {
		uint64_t valid[SEGMENT_GROUP_WORDS + 1] = { 0 };
		size_t values = 0;
		if (!read_validity(c, (size_t)MIN(row - c->position, step), valid, 0, &values) ||
		    !parquet_decoder_skip(&c->values, values, scratch))
			rc = parquet_batch_check(scratch, false, err);
	}
	return rc;
}

static int read_flat(struct parquet_cursor *c, int fd, int64_t first, uint32_t rows,
                     struct parquet_batch *b, uint64_t *valid, struct err *err)
{
	int rc = seek(c, fd, first, rows, b, err);
	bool decoded = true;
	if (rc < 0)
		return rc;
	parquet_batch_reset(b);
	for (size_t done = 0, n, values = 0; decoded && done < rows; done += n) {
		if (c->position == c->end &&
		    (rc = parquet_cursor_enter(c, fd, c->position, err)) < 0)
			return rc;
		n = MIN(rows - done, (size_t)(c->end - c->position));
		decoded = read_validity(c, n, valid, done, &values) &&
		          parquet_decoder_read(&c->values, values, b);
	}
	return parquet_batch_check(b, decoded, err);
}

int parquet_reader_page(struct parquet_reader *r, int fd, int64_t first, uint32_t rows,
                        struct segment_page **ret, struct segment_page_info *ret_zone,
                        struct err *err)
{
	static const struct parquet_leaf serialized = { .physical = PARQUET_BYTES,
		                                        .conversion = PARQUET_BINARY,
		                                        .kind = SEGMENT_BYTES };
	_cleanup_(parquet_batch_release) struct parquet_batch nested = { .leaf = &serialized };
	struct parquet_batch *b = r->column->nested ? &nested : &r->leaves->batch;
	uint64_t valid[SEGMENT_GROUP_WORDS + 1] = { 0 };
	INVARIANT(*r->column->type && rows >= 1 && rows <= SEGMENT_GROUP_ROWS, err);
	INVARIANT(first >= 0 && first + rows <= r->place.file->group_rows.v[r->place.group], err);
	parquet_batch_reset(b);
	parquet_batch_reserve(b, rows);
	const int rc = r->column->nested
	                       ? parquet_read_nested(r, fd, first, rows, b, valid, err)
	                       : read_flat(&r->leaves->cursor, fd, first, rows, b, valid, err);
	if (rc < 0) {
		(void)err_wrap(err, "column '%s'", r->column->name);
		return rc;
	}
	*ret = parquet_batch_page(b, valid, rows, ret_zone);
	return 0;
}
