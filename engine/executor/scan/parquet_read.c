/* Reads a page from its cached column, or else decodes it and adds it to a new one. */
#include <errno.h>
#include <fcntl.h>

#include "engine/executor/scan/declined.h"
#include "engine/executor/scan/kernels.h"
#include "engine/executor/scan/parquet_priv.h"
#include "lib/base/fd.h"

enum { OPEN_FILES_MAX = 16 }; /* further cached columns are opened for each page */
enum { ENTRY_SHARE = 8 };     /* of a chunk's cost: its dictionary and the search for a page */

struct stream { /* the reader's position in one column */
	struct scan_parquet_reader *reader;
	struct scan_address address;
	const struct scan_extent *extent; /* NULL: none */
	const struct scan_span *span;     /* of the last decoded page, or NULL */
	const struct scan_footer *cached; /* NULL: the extent is decoded */
	int fd;                           /* of the cached column */
	struct parquet_reader *decoder;
	struct scan_fill *fill;
	bool may_fill;    /* True if the stream has yet to try joining the extent's fill. */
	uint64_t decoded; /* A bit for each group of the extent that the stream has decoded. */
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

/* Returns the cost of decoding the page, in pages. */
static unsigned move_decoder(struct stream *s, uint32_t group)
{
	s->address.group = group;
	const struct scan_span *before = s->span, *span = s->span = scan_span_of(s->address);
	const struct parquet_place place = scan_place_of(s->address);
	if (s->decoder && before->row_group == span->row_group)
		return 1;
	parquet_reader_freep(&s->decoder);
	s->decoder = parquet_reader_new(place, s->reader->cancelled);
	return 1 + (place.file->columns.v[place.column].nested ? group - span->first
	                                                       : span->n / ENTRY_SHARE);
}

static void join_fill(struct stream *s)
{
	if (s->may_fill)
		s->fill = scan_fill_join(s->address);
	s->may_fill = false;
}

/* An incomplete cached column is discarded. So scattered pages, such as those of a sample or a drill-through, are not written until
 * the extent is due. */
static void add_to_fill(struct stream *s, uint32_t group, const struct segment_page *page)
{
	const uint64_t bit = 1ULL << (group - s->extent->first);
	if (s->may_fill && (bit == 1 || s->decoded == bit >> 1 || scan_fill_has_begun(s->address)))
		join_fill(s);
	s->decoded |= bit;
	if (s->fill)
		scan_fill_add(s->fill, group, page);
}

static int decode(struct stream *s, uint32_t group, struct segment_page **ret, struct err *err)
{
	struct scan_parquet_reader *r = s->reader;
	_cleanup_(segment_page_freep) struct segment_page *page = NULL;
	struct segment_page_info seen;
	const unsigned cost = move_decoder(s, group);
	if (r->fd < 0 && (r->fd = open(r->file->path, O_RDONLY | O_CLOEXEC)) < 0)
		return err_errno(err, "open");
	const int64_t first =
		s->span->first_row + (int64_t)(group - s->span->first) * s->span->step;
	const int rc = parquet_reader_page(s->decoder, r->fd, first,
	                                   r->file->segment->group_rows[group], &page, &seen, err);
	if (rc < 0) {
		parquet_reader_free(TAKE_PTR(s->decoder));
		return rc;
	}
	if (!obeys_zone(s->address, page, seen)) {
		scan_refute(r->file);
		return err_set(
			err, -ERANGE,
			"column '%s' is damaged: a value contradicts its statistics or its type",
			r->file->segment->columns[s->address.column].name);
	}
	scan_chunk_of(scan_extent_start(s->address))->spent += cost;
	add_to_fill(s, group, page);
	*ret = TAKE_PTR(page);
	return 0;
}

/* The query does not need these pages, so a failure is not its own. */
static void complete(void *arg, uint64_t missing)
{
	struct stream *s = arg;
	const struct scan_parquet_reader *r = s->reader;
	const struct scan_span *announced = s->span;
	struct scan_address a = s->address;
	struct err err = ERR_INIT;
	if (r->failed || (r->cancelled && *r->cancelled))
		return;
	SCAN_EACH(i, &missing, 1) {
		a.group = s->extent->first + (uint32_t)i;
		struct scan_block *block = scan_cache_get(
			&r->file->pages[(size_t)a.column * r->file->segment->n_groups + a.group]);
		if (block) {
			scan_fill_add(s->fill, a.group, block->data);
			segment_clear_bit(&missing, i);
		} else if (scan_span_of(a) != announced) {
			announced = scan_span_of(a);
			scan_parquet_announce(a, false);
		}
		scan_cache_release(block);
	}
	SCAN_EACH(i, &missing, 1) {
		_cleanup_(segment_page_freep) struct segment_page *page = NULL;
		if ((r->cancelled && *r->cancelled) ||
		    decode(s, s->extent->first + (uint32_t)i, &page, &err) < 0)
			return;
	}
}

static void leave_extent(struct stream *s)
{
	if (s->decoded && scan_fill_is_due(s->address, s->decoded))
		join_fill(s);
	if (s->fill)
		scan_fill_leave(s->fill, s->decoded, complete, s);
	if (TAKE_PTR(s->cached)) {
		fd_closep(&s->fd);
		s->reader->open_files--;
	}
	segment_page_free(TAKE_PTR(s->values));
	s->fill = NULL;
	s->decoded = 0;
	s->extent = NULL;
}

void scan_parquet_reader_free(struct scan_parquet_reader *r)
{
	for (size_t i = 0; i < 2 * (size_t)r->file->segment->n_columns; i++) {
		if (!r->streams[i])
			continue;
		leave_extent(r->streams[i]);
		parquet_reader_freep(&r->streams[i]->decoder);
		free(r->streams[i]);
	}
	fd_closep(&r->fd);
	scan_cache_release(&r->file->block);
	free(r);
}

static void enter_extent(struct stream *s, struct scan_address a, bool tries_cache)
{
	leave_extent(s);
	s->address = a;
	s->extent = scan_extent_of(a);
	s->fd = tries_cache ? scan_cached_open(a, &s->cached) : -1;
	s->reader->open_files += s->fd >= 0;
	s->may_fill = s->fd < 0 && s->reader->fills;
}

bool scan_parquet_seek(struct scan_parquet_reader *r, struct scan_address a)
{
	struct stream **slot = &r->streams[scan_form_of(a)],
		      *s = *slot = *slot ? *slot : xcalloc(1, sizeof(*s));
	s->reader = r;
	if (s->extent != scan_extent_of(a))
		enter_extent(s, a, true);
	return !s->cached && s->span != scan_span_of(a);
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

struct segment_page *scan_parquet_read_rows(struct scan_parquet_reader *r, struct scan_address a,
                                            const uint16_t *rows, size_t n)
{
	(void)scan_parquet_seek(r, a);
	struct stream *s = r->streams[scan_form_of(a)];
	if (!s->cached)
		return NULL;
	struct segment_page *page =
		segment_read_rows(s->cached->segment, s->fd, s->cached->locators,
	                          (struct segment_rows){ a.group - s->extent->first, rows, n });
	const size_t growth = segment_locators_growth(s->cached->locators);
	if (growth)
		scan_cache_grow(&a.file->block, growth);
	if (page && r->open_files > OPEN_FILES_MAX)
		leave_extent(s);
	return page;
}

int scan_parquet_read(struct scan_parquet_reader *r, struct scan_address a,
                      struct segment_page **ret, struct err *err)
{
	(void)scan_parquet_seek(r, a);
	struct stream *s = r->streams[scan_form_of(a)];
	if (s->cached) {
		const uint32_t at = a.group - s->extent->first;
		struct err ignored = ERR_INIT;
		const struct segment *cached = s->cached->segment;
		const int rc = a.path ? scan_path_read(a.path, cached, s->fd, 0, at, ret, &ignored)
		                      : segment_read_page(cached, s->fd, 0, at, ret, &ignored);
		if (r->open_files > OPEN_FILES_MAX)
			leave_extent(s);
		if (rc == 0)
			return 0;
		scan_cached_discard(a);
		enter_extent(s, a, false);
	}
	const int rc = a.path ? decode_path(s, a, ret, err) : decode(s, a.group, ret, err);
	r->failed |= rc < 0;
	if (rc < 0)
		(void)err_wrap(err, "row group %u", s->span->row_group + 1);
	return rc;
}
