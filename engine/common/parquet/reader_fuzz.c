/* Reads a whole file's indexes and first rows. A value must not depend on the rows that are read with it. */
#include <sys/mman.h>
#include <sys/param.h>

#include "engine/common/parquet/file.h"
#include "lib/base/fd.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { ROWS = 3000, NESTED_VALUES = 1 << 16 };

static void read_indexes(struct parquet_place p, int fd)
{
	struct parquet_bounds bounds[4];
	autofree struct parquet_bloom *bloom = NULL;
	if (parquet_summarize(p).has_index)
		(void)parquet_index_bounds(p, fd, 0, 10, ARRAY_LEN(bounds), bounds, NULL);
	if (parquet_summarize(p).has_bloom && parquet_bloom_read(p, fd, &bloom, NULL) == 0)
		(void)(parquet_bloom_has_number(bloom, p, -1) +
		       parquet_bloom_has_string(bloom, STR_LIT("a")));
}

static void read_rows(struct parquet_place p, int fd)
{
	_cleanup_(parquet_reader_freep) struct parquet_reader *r = parquet_reader_new(p, NULL);
	_cleanup_(segment_page_freep) struct segment_page *all = NULL, *tail = NULL;
	const enum segment_kind kind = p.file->columns.v[p.column].kind;
	const uint32_t rows = (uint32_t)MIN(p.file->group_rows.v[p.group], ROWS), first = rows / 3;
	struct segment_page_info zone;
	struct err err = ERR_INIT;
	if (parquet_reader_page(r, fd, first, rows - first, &tail, &zone, &err) < 0 ||
	    parquet_reader_page(r, fd, 0, rows, &all, &zone, &err) < 0)
		return;
	for (size_t i = 0; i < tail->rows; i++) {
		const bool same = segment_hash(kind, tail, i) == segment_hash(kind, all, first + i);
		if (segment_is_null(tail, i) != segment_is_null(all, first + i) ||
		    !(same || segment_is_null(tail, i)))
			abort();
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(fd_closep) int fd = memfd_create("parquet", MFD_CLOEXEC);
	_cleanup_(parquet_file_freep) struct parquet_file *f = NULL;
	if (fd_write_all(fd, data, size, NULL) < 0 || parquet_file_open(fd, &f, NULL) < 0)
		return 0;
	for (size_t i = 0; i < f->columns.n * f->group_rows.n; i++) {
		const struct parquet_place p = { f, i % f->columns.n, i / f->columns.n };
		const struct parquet_column *c = &f->columns.v[p.column];
		read_indexes(p, fd);
		if (*c->type && (!c->nested || parquet_summarize(p).values < NESTED_VALUES))
			read_rows(p, fd);
	}
	return 0;
}
