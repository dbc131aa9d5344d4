/* Cached columns: segments of one column, each with the decoded pages of an extent of a Parquet file. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/segment/compression.h"
#include "engine/executor/scan/parquet_priv.h"
#include "lib/base/fd.h"

/* Raise it when extents are cut otherwise or a value is converted otherwise: data caches outlive a release. The latter also needs a
 * new PREAGG_SUMMARY_VERSION. */
enum { CACHED_VERSION = 2 };
enum { DICTIONARIES_BYTES = 64 << 20 };
/* Writing an extent costs about as much as decoding it, and displaces up to several times as many rows of compressed Parquet. */
enum { PROVEN_DECODES = 3 };
enum { READ_BYTES = 8192 }; /* The cost of a small read, expressed in bytes of a large read. */

struct scan_fill {
	struct scan_address address;
	struct segment_column column;
	struct segment_writer *writer;
	struct segment_locators *locators;
	char *path;
	_Atomic uint64_t added; /* a bit for each group */
	atomic_bool failed;
	unsigned users; /* under the chunk's lock */
};

static struct scan_piece piece_of(struct scan_address a)
{
	return (struct scan_piece){ .path = a.file->path,
		                    .column = a.file->segment->columns[a.column].name,
		                    .id = (uint64_t)CACHED_VERSION << 56 | scan_form_of(a) << 24 |
		                          scan_extent_of(a)->first };
}

void scan_cached_discard(struct scan_address a)
{
	const struct scan_piece piece = piece_of(a);
	scan_piece_discard(&piece);
}

static bool has_shape_of(struct scan_address a, const struct segment *s)
{
	const struct segment *file = a.file->segment;
	const struct scan_extent *extent = scan_extent_of(a);
	return s->n_columns == 1 && s->columns->kind == file->columns[a.column].kind &&
	       strcmp(s->columns->type, file->columns[a.column].type) == 0 &&
	       s->n_groups == extent->n &&
	       memcmp(s->group_rows, file->group_rows + extent->first,
	              extent->n * sizeof(*s->group_rows)) == 0;
}

/* `written` has the locators of a new file, which its footer may take over. Returns NULL if the file is damaged. */
static const struct scan_footer *read_footer(struct scan_address a, int fd,
                                             struct segment_locators **written /* may be NULL */)
{
	struct scan_chunk *chunk = scan_chunk_of(scan_extent_start(a));
	autofree struct scan_footer *f = xmalloc(sizeof(*f));
	const ssize_t bytes = sizeof(f->trailer);
	struct stat st;
	if (fstat(fd, &st) < 0 ||
	    pread(fd, f->trailer, sizeof(f->trailer), st.st_size - bytes) != bytes)
		return NULL;
	f->older = chunk->footer;
	for (const struct scan_footer *known = f->older; known; known = known->older)
		if (memcmp(known->trailer, f->trailer, sizeof(f->trailer)) == 0)
			return known;
	_cleanup_(segment_freep) struct segment *s = NULL;
	if (segment_open(fd, &s, NULL) < 0 || !has_shape_of(a, s))
		return NULL;
	f->locators = written ? TAKE_PTR(*written) : segment_locators_new(s->n_groups, READ_BYTES);
	scan_cache_grow(&a.file->block,
	                sizeof(*f) + s->memory + segment_locators_growth(f->locators));
	f->segment = TAKE_PTR(s);
	while (!atomic_compare_exchange_weak(&chunk->footer, &f->older, f))
		continue;
	a.file->parquet->improvements++;
	return TAKE_PTR(f);
}

int scan_cached_open(struct scan_address a, const struct scan_footer **ret)
{
	const struct scan_piece piece = piece_of(a);
	int fd = scan_piece_open(&piece);
	if (fd < 0 || (*ret = read_footer(a, fd, NULL)))
		return fd;
	fd_closep(&fd);
	scan_piece_discard(&piece);
	return -1;
}

static struct scan_fill *fill_new(struct scan_address a)
{
	struct scan_piece piece = piece_of(a);
	const struct scan_extent *extent = scan_extent_of(a);
	piece.speculative = scan_chunk_of(a)->spent < PROVEN_DECODES * extent->n;
	char *path = scan_piece_begin(&piece);
	if (!path)
		return NULL;
	struct scan_fill *f = xmalloc(sizeof(*f));
	*f = (struct scan_fill){ .address = a,
		                 .column = a.file->segment->columns[a.column],
		                 .path = path };
	f->column.split = a.path != NULL;
	f->column.compression = a.path ? SEGMENT_COMPRESSION_LZ4 : SEGMENT_COMPRESSION_NONE;
	f->writer = segment_writer_new(path, &f->column, 1);
	f->locators = segment_locators_new(extent->n, READ_BYTES);
	segment_writer_share(f->writer, DICTIONARIES_BYTES);
	segment_writer_locate(f->writer, f->locators);
	for (uint32_t i = 0; i < extent->n; i++)
		(void)segment_writer_reserve(f->writer,
		                             a.file->segment->group_rows[extent->first + i]);
	return f;
}

struct scan_fill *scan_fill_join(struct scan_address a)
{
	struct scan_chunk *chunk = scan_chunk_of(scan_extent_start(a));
	pthread_mutex_lock(&chunk->lock);
	struct scan_fill *f = chunk->fill =
		chunk->fill ? chunk->fill : fill_new(scan_extent_start(a));
	if (f)
		f->users++;
	pthread_mutex_unlock(&chunk->lock);
	return f;
}

bool scan_fill_has_begun(struct scan_address a)
{
	struct scan_chunk *chunk = scan_chunk_of(scan_extent_start(a));
	pthread_mutex_lock(&chunk->lock);
	const bool has_begun = chunk->fill != NULL;
	pthread_mutex_unlock(&chunk->lock);
	return has_begun;
}

bool scan_fill_is_due(struct scan_address a, uint64_t decoded)
{
	return scan_chunk_of(scan_extent_start(a))->spent >
	       scan_extent_of(a)->n - (unsigned)__builtin_popcountll(decoded);
}

void scan_fill_add(struct scan_fill *f, uint32_t group, const struct segment_page *page)
{
	const uint32_t at = group - scan_extent_of(f->address)->first;
	struct err ignored = ERR_INIT;
	if (f->failed || atomic_fetch_or(&f->added, 1ULL << at) >> at & 1)
		return;
	if (segment_writer_page(f->writer, at, page, &ignored) < 0)
		f->failed = true;
}

static void fill_end(struct scan_fill *f)
{
	const struct scan_address a = f->address;
	const struct scan_piece piece = piece_of(a);
	struct err ignored = ERR_INIT;
	uint64_t bytes = 0;
	uint32_t crc = 0;
	const bool complete = !f->failed &&
	                      __builtin_popcountll(f->added) == (int)scan_extent_of(a)->n &&
	                      segment_writer_finish(f->writer, &bytes, &crc, &ignored) == 0;
	/* Its zone maps serve the queries that find the pages in memory too. */
	_cleanup_(fd_closep) int fd = complete ? open(f->path, O_RDONLY | O_CLOEXEC) : -1;
	if (fd >= 0 && read_footer(a, fd, &f->locators))
		scan_chunk_of(a)->spent = 0;
	scan_piece_end(&piece, f->path, complete);
	segment_writer_free(f->writer);
	segment_locators_freep(&f->locators);
	free(f->path);
	free(f);
}

void scan_fill_leave(struct scan_fill *f, uint64_t decoded,
                     void (*complete)(void *arg, uint64_t missing), void *arg)
{
	const struct scan_extent *extent = scan_extent_of(f->address);
	struct scan_chunk *chunk = scan_chunk_of(f->address);
	pthread_mutex_lock(&chunk->lock);
	const uint64_t missing = ~f->added & UINT64_MAX >> (64 - extent->n);
	if (f->users == 1 && !f->failed && scan_fill_is_due(f->address, f->added | decoded)) {
		pthread_mutex_unlock(&chunk->lock);
		complete(arg, missing);
		pthread_mutex_lock(&chunk->lock);
	}
	if (--f->users == 0)
		fill_end(TAKE_PTR(chunk->fill));
	pthread_mutex_unlock(&chunk->lock);
}
