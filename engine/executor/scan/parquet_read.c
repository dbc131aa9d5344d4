/* Reads a page from its cached column, or else decodes it and adds it to a new one. */
#include <errno.h>
#include <fcntl.h>

#include "engine/executor/scan/parquet_priv.h"
#include "lib/base/fd.h"

enum { OPEN_FILES_MAX = 16 }; /* further cached columns are opened for each page */
enum { ENTRY_SHARE = 8 };     /* of a chunk's cost: its dictionary and the search for a page */

struct stream { /* the reader's position in one column */
	struct scan_parquet_reader *reader;
	struct scan_address address;
	const struct scan_span *span; /* NULL: none */
	const struct segment *cached; /* NULL: the span is decoded */
	int fd;                       /* of the cached column */
	struct parquet_reader *decoder;
	struct scan_fill *fill;
	struct segment_page *values; /* of address.group, for further paths in it */
};

struct scan_parquet_reader {
	struct scan_file *file;
	const atomic_bool *cancelled;
	bool fills, failed;
	int fd;
	size_t open_files;
	struct stream *streams[]; /* by scan_form_of() */
};

struct scan_parquet_reader *scan_parquet_reader_new(struct scan_file *f, bool fills,
                                                    const atomic_bool *cancelled)
{
	struct scan_parquet_reader *r =
		xcalloc(1, sizeof(*r) + 2 * sizeof(void *) * f->segment->n_columns);
	*r = (struct scan_parquet_reader){
		.file = f, .cancelled = cancelled, .fills = fills, .fd = -1
	};
	scan_cache_pin(&f->block);
	return r;
}

/* Aggregation sizes its arrays and sums by zone maps. */
static bool obeys_zone(struct scan_address a, const struct segment_page *page,
                       struct segment_page_info seen)
{
	a.path = NULL;
	const struct segment_page_info z = scan_parquet_zone(a);
	if (z.unknown)
		return true;
	if (seen.nulls == page->rows)
		return z.nulls > 0;
	return z.nulls < page->rows && (z.nulls || !seen.nulls) &&
	       (page->offsets || (seen.min >= z.min && seen.max <= z.max));
}

static int decode(struct stream *s, uint32_t group, struct segment_page **ret, struct err *err)
{
	struct scan_parquet_reader *r = s->reader;
	_cleanup_(segment_page_freep) struct segment_page *page = NULL;
	struct segment_page_info seen;
	s->address.group = group;
	if (r->fd < 0 && (r->fd = open(r->file->path, O_RDONLY | O_CLOEXEC)) < 0)
		return err_errno(err, "open");
	s->decoder = s->decoder ? s->decoder
	                        : parquet_reader_new(scan_place_of(s->address), r->cancelled);
	const int64_t first =
		s->span->first_row + (int64_t)(group - s->span->first) * s->span->step;
	const int rc = parquet_reader_page(s->decoder, r->fd, first,
	                                   r->file->segment->group_rows[group], &page, &seen, err);
	if (rc < 0) {
		parquet_reader_free(TAKE_PTR(s->decoder));
		return rc;
	}
	if (!obeys_zone(s->address, page, seen))
		return err_set(
			err, -EBADMSG,
			"column '%s' is damaged: a value contradicts its statistics or its type",
			r->file->segment->columns[s->address.column].name);
	scan_chunk_of(s->address)->spent++;
	if (s->fill)
		scan_fill_add(s->fill, group, page);
	*ret = TAKE_PTR(page);
	return 0;
}

/* The query does not need this page, so a failure is not its own. */
static bool complete(void *arg, uint32_t group)
{
	struct stream *s = arg;
	const struct scan_parquet_reader *r = s->reader;
	_cleanup_(segment_page_freep) struct segment_page *page = NULL;
	struct err ignored = ERR_INIT;
	if (r->failed || (r->cancelled && *r->cancelled))
		return false;
	struct scan_block *block = scan_cache_get(
		&r->file->pages[(size_t)s->address.column * r->file->segment->n_groups + group]);
	if (!block)
		return decode(s, group, &page, &ignored) == 0;
	scan_fill_add(s->fill, group, block->data);
	scan_cache_release(block);
	return true;
}

static void leave_span(struct stream *s, bool keeps_decoder)
{
	if (s->fill)
		scan_fill_leave(s->fill, complete, s);
	if (TAKE_PTR(s->cached)) {
		fd_closep(&s->fd);
		s->reader->open_files--;
	}
	if (s->decoder && !keeps_decoder)
		parquet_reader_free(TAKE_PTR(s->decoder));
	segment_page_free(TAKE_PTR(s->values));
	s->fill = NULL;
	s->span = NULL;
}

void scan_parquet_reader_free(struct scan_parquet_reader *r)
{
	for (size_t i = 0; i < 2 * (size_t)r->file->segment->n_columns; i++) {
		if (r->streams[i])
			leave_span(r->streams[i], false);
		free(r->streams[i]);
	}
	fd_closep(&r->fd);
	scan_cache_release(&r->file->block);
	free(r);
}

static void enter_span(struct stream *s, struct scan_address a, bool tries_cache)
{
	const struct scan_span *span = scan_span_of(a);
	leave_span(s, s->span && s->span->row_group == span->row_group);
	s->address = a;
	s->span = span;
	s->fd = tries_cache ? scan_cached_open(a, &s->cached) : -1;
	s->reader->open_files += s->fd >= 0;
	if (s->fd >= 0 || !s->reader->fills)
		return;
	s->fill = scan_fill_join(a);
	scan_chunk_of(a)->spent += a.file->parquet->file->columns.v[a.column].nested
	                                   ? a.group - span->first
	                                   : span->n / ENTRY_SHARE;
}

bool scan_parquet_seek(struct scan_parquet_reader *r, struct scan_address a)
{
	struct stream **slot = &r->streams[scan_form_of(a)],
		      *s = *slot = *slot ? *slot : xcalloc(1, sizeof(*s));
	if (s->span == scan_span_of(a))
		return false;
	s->reader = r;
	enter_span(s, a, true);
	return !s->cached;
}

static int decode_path(struct stream *s, struct scan_address a, struct segment_page **ret,
                       struct err *err)
{
	if (s->address.group != a.group)
		segment_page_free(TAKE_PTR(s->values));
	const int rc = s->values ? 0 : decode(s, a.group, &s->values, err);
	return rc < 0 ? rc
	              : scan_path_compute(a.path, a.file->segment->columns[a.column].name,
	                                  s->values, ret, err);
}

int scan_parquet_read(struct scan_parquet_reader *r, struct scan_address a,
                      struct segment_page **ret, struct err *err)
{
	(void)scan_parquet_seek(r, a);
	struct stream *s = r->streams[scan_form_of(a)];
	if (s->cached) {
		const uint32_t at = a.group - s->span->first;
		struct err ignored = ERR_INIT;
		const int rc =
			a.path ? scan_path_read(a.path, s->cached, s->fd, 0, at, ret, &ignored)
			       : segment_read_page(s->cached, s->fd, 0, at, ret, &ignored);
		if (r->open_files > OPEN_FILES_MAX)
			leave_span(s, false);
		if (rc == 0)
			return 0;
		scan_cached_discard(a);
		enter_span(s, a, false);
	}
	const int rc = a.path ? decode_path(s, a, ret, err) : decode(s, a.group, ret, err);
	r->failed |= rc < 0;
	if (rc < 0)
		(void)err_wrap(err, "row group %u", s->span->row_group + 1);
	return rc;
}
