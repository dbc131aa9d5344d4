#include "engine/scheduler/cache/entry.h"

#include <errno.h>
#include <sys/mman.h>

#include "engine/common/exchange/shuffle.h"
#include "engine/common/exchange/block.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"

int cache_entry_encode(const struct cache_entry *e, struct buf *out)
{
	uint32_t head[3] = { 0, (uint32_t)(e->ranges.len / sizeof(uint64_t)),
		             (uint32_t)e->columns.len };
	(void)buf_add(out, head, sizeof(head));
	(void)buf_add(out, e->ranges.p, e->ranges.len);
	(void)buf_add(out, e->columns.p, e->columns.len);
	(void)buf_add(out, e->rows.p, e->rows.len);
	if (out->overflow)
		return -E2BIG;
	head[0] = crc32c(0, out->p + sizeof(head[0]), out->len - sizeof(head[0]));
	memcpy(out->p, head, sizeof(head[0]));
	return 0;
}

bool cache_entry_decode(struct str bytes, struct cache_entry *ret)
{
	uint32_t head[3];
	if (bytes.len < sizeof(head))
		return false;
	memcpy(head, bytes.p, sizeof(head));
	size_t ranges = head[1] * sizeof(uint64_t), rows_at = sizeof(head) + ranges + head[2];
	if (!ranges || rows_at > bytes.len ||
	    head[0] != crc32c(0, bytes.p + sizeof(head[0]), bytes.len - sizeof(head[0])))
		return false;
	*ret = (struct cache_entry){ { bytes.p + sizeof(head), ranges },
		                     { bytes.p + rows_at - head[2], head[2] },
		                     { bytes.p + rows_at, bytes.len - rows_at } };
	return true;
}

static uint64_t sum_of_hashes(struct str rows)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *reader = NULL;
	struct err err = ERR_INIT;
	struct xchg_block b;
	uint64_t sum = 0;
	size_t n = 0;
	if (xchg_reader_open_mem(rows.p, rows.len, &reader, &err) < 0)
		return 0;
	const struct xchg_column *columns = xchg_reader_columns(reader, &n);
	while (xchg_reader_next(reader, &b, &err) == 0) {
		uint64_t hash[XCHG_BLOCK_ROWS] = { 0 };
		for (size_t i = 0; i < n; i++)
			if (columns[i].type != XCHG_DOUBLE && columns[i].type != XCHG_FLOAT)
				xchg_hash(&columns[i], &b.columns[i], b.rows, hash);
		for (uint32_t i = 0; i < b.rows; i++)
			sum += hash[i] + 1;
	}
	return sum;
}

bool cache_entry_same(const struct cache_entry *a, const struct cache_entry *b)
{
	return str_eq(a->columns, b->columns) && sum_of_hashes(a->rows) == sum_of_hashes(b->rows);
}

static int add_by_label(struct xchg_shuffle *to, const struct xchg_block *b, size_t n_columns,
                        uint32_t n_labels, struct err *err)
{
	static const uint32_t zeros[XCHG_BLOCK_ROWS];
	uint32_t labels[XCHG_BLOCK_ROWS];
	autofree struct xchg_vector *columns = xcalloc(n_columns, sizeof(*columns));
	memcpy(columns, b->columns, n_columns * sizeof(*columns));
	struct xchg_vector *last = &columns[n_columns - 1];
	memcpy(labels, last->data, b->rows * sizeof(*labels));
	for (uint32_t i = 0; i < b->rows; i++)
		INVARIANT(xchg_bit(last->validity, i) && labels[i] < n_labels, err);
	*last = (struct xchg_vector){ .data = (const uint8_t *)zeros };
	return xchg_shuffle_add(to, &(struct xchg_block){ b->rows, columns }, labels, err);
}

/* Writes an exchange file with a partition for each label. */
static int write_by_label(struct xchg_reader *rows, uint32_t n_labels, int fd, struct err *err)
{
	_cleanup_(xchg_shuffle_freep) struct xchg_shuffle *shuffle = NULL;
	const uint64_t *row_counts = NULL, *sizes = NULL;
	struct xchg_block b;
	size_t n = 0;
	const struct xchg_column *columns = xchg_reader_columns(rows, &n);
	INVARIANT(n > 0 && columns[n - 1].type == XCHG_INTEGER, err);
	const int spill = memfd_create("spill", MFD_CLOEXEC);
	if (spill < 0)
		return err_errno(err, "could not divide the partial rows");
	int rc = xchg_shuffle_new(fd, spill, columns, n, XCHG_LZ4, n_labels, &shuffle, err);
	while (rc == 0 && (rc = xchg_reader_next(rows, &b, err)) == 0)
		rc = add_by_label(shuffle, &b, n, n_labels, err);
	return rc < 0 ? rc : xchg_shuffle_finish(shuffle, &row_counts, &sizes, err);
}

static int read_label(int fd, uint32_t label, struct buf *out, struct err *err)
{
	uint64_t offset = 0, len = 0;
	const int rc = xchg_slice(fd, label, label + 1, out, &offset, &len, err);
	if (rc < 0)
		return rc;
	autofree char *blocks = xmalloc(len + 1);
	if (xchg_pread_exact(fd, offset, blocks, len, err) < 0)
		return err->code;
	return buf_add(out, blocks, len) < 0 ? err_set(err, -E2BIG, "too many partial rows") : 0;
}

int cache_entry_divide(struct xchg_reader *rows, uint32_t n, struct buf *ret, struct err *err)
{
	_cleanup_(fd_closep) int fd = memfd_create("entries", MFD_CLOEXEC);
	int rc = fd < 0 ? err_errno(err, "could not divide the partial rows")
	                : write_by_label(rows, n, fd, err);
	for (uint32_t label = 0; rc == 0 && label < n; label++)
		rc = read_label(fd, label, &ret[label], err);
	return rc;
}

static int no_file(void *arg, struct err *err)
{
	(void)arg;
	return err_set(err, -E2BIG, "too many cached rows");
}

static int begin(struct cache_rows *r, struct str columns, const struct xchg_column *types,
                 size_t n, struct err *err)
{
	static const struct xchg_room room = { 2UL * CACHE_ROWS_BYTES, no_file, NULL };
	r->columns = str_dup(columns);
	r->types = xcalloc(n + 1, sizeof(*r->types));
	for (; r->n_types < n; r->n_types++) {
		r->types[r->n_types] = types[r->n_types];
		r->types[r->n_types].name = xstrdup(types[r->n_types].name);
	}
	return xchg_writer_new_held(&room, r->types, n, XCHG_LZ4, &r->writer, err);
}

static bool has_types(const struct cache_rows *r, const struct xchg_column *types, size_t n)
{
	for (size_t i = 0; i < n && i < r->n_types; i++)
		if (types[i].type != r->types[i].type ||
		    types[i].precision != r->types[i].precision)
			return false;
	return n == r->n_types;
}

bool cache_rows_add(struct cache_rows *r, const struct cache_entry *e)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *reader = NULL;
	struct err err = ERR_INIT;
	struct xchg_block b;
	size_t n = 0;
	if (r->broken || r->bytes + e->rows.len > CACHE_ROWS_BYTES ||
	    xchg_reader_open_mem(e->rows.p, e->rows.len, &reader, &err) < 0)
		return false;
	const struct xchg_column *types = xchg_reader_columns(reader, &n);
	if (r->columns && (!str_eqs(e->columns, r->columns) || !has_types(r, types, n)))
		return false;
	int rc = r->columns ? 0 : begin(r, e->columns, types, n, &err);
	while (rc == 0) {
		rc = xchg_reader_next(reader, &b, &err);
		if (rc == 0)
			rc = xchg_writer_block(r->writer, 0, &b, &err);
	}
	r->rows += xchg_reader_rows(reader);
	r->bytes += e->rows.len;
	r->broken = rc < 0;
	return true;
}

struct str cache_rows_finish(struct cache_rows *r)
{
	struct err err = ERR_INIT;
	struct str all = { NULL, 0 };
	const uint64_t *rows, *bytes;
	if (r->writer && !r->broken && xchg_writer_finish(r->writer, &rows, &bytes, &err) == 0)
		all.p = xchg_writer_held(r->writer, &all.len);
	return all;
}

void cache_rows_free(struct cache_rows *r)
{
	xchg_writer_free(r->writer);
	for (size_t i = 0; i < r->n_types; i++)
		free(r->types[i].name);
	free(r->types);
	free(r->columns);
}
