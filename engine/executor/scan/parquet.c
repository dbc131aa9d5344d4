/* Presents a Parquet file as a segment, and answers from its statistics and indexes. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/executor/scan/declined.h"
#include "engine/executor/scan/parquet_priv.h"
#include "engine/executor/scan/predicate.h"
#include "lib/base/fd.h"

enum { PAGE_BYTES = 4 << 20, GROUP_BYTES = 32 << 20, NESTED_VALUE_BYTES = 8 };
/* A footer may claim any number of rows, but each page takes memory before it is read. */
enum { PAGES_MAX = 1 << 22, PAGES_OF_ANY_FILE = 1 << 14, FILE_BYTES_PER_PAGE = 4 };

bool scan_is_parquet(int fd)
{
	struct stat st;
	int64_t bytes = 0;
	return fstat(fd, &st) == 0 && parquet_footer_bytes(fd, st.st_size, &bytes, NULL) == 0;
}

/* It depends only on the footer, so that all nodes cut a file alike. */
static uint32_t rows_per_group(struct scan_parquet *p, size_t row_group)
{
	const int64_t rows = p->file->group_rows.v[row_group];
	int64_t widest = 0, total = 0;
	for (size_t i = 0; i < p->file->n_top; i++) {
		const struct parquet_summary s =
			parquet_summarize((struct parquet_place){ p->file, i, row_group });
		const int64_t bytes = s.raw_bytes / rows +
		                      MIN(s.values / rows - 1, PAGE_BYTES) * NESTED_VALUE_BYTES;
		widest = MAX(widest, bytes);
		total += bytes;
	}
	p->long_values |= widest > SCAN_LONG_VALUE_BYTES;
	uint32_t step = SEGMENT_GROUP_ROWS;
	while (step > 1 && (widest > PAGE_BYTES / step || total > GROUP_BYTES / step))
		step /= 2;
	/* The zone map of a single row cannot say that it may be NULL. */
	while (rows > 1 && rows % step == 1)
		step--;
	return step;
}

static int cut_spans(struct scan_parquet *p, struct segment *s, struct err *err)
{
	const int64_t most =
		MIN(PAGES_MAX, PAGES_OF_ANY_FILE + p->file->bytes / FILE_BYTES_PER_PAGE) /
		s->n_columns;
	for (uint32_t i = 0; i < p->file->group_rows.n; i++) {
		const uint32_t step = rows_per_group(p, i);
		const int64_t groups = (p->file->group_rows.v[i] + step - 1) / step;
		if (s->n_groups + groups > most)
			return err_set(err, -E2BIG, "its footer claims too many rows");
		for (int64_t done = 0; done < groups; done += SCAN_SPAN_GROUPS) {
			const uint32_t n = (uint32_t)MIN(groups - done, SCAN_SPAN_GROUPS);
			if (!p->extents.n ||
			    p->extents.v[p->extents.n - 1].n + n > SCAN_SPAN_GROUPS)
				vec_push(&p->extents, (struct scan_extent){ s->n_groups, 0 });
			p->extents.v[p->extents.n - 1].n += n;
			vec_push(&p->spans,
			         (struct scan_span){ (uint32_t)p->extents.n - 1, i, s->n_groups, n,
			                             step, done * step });
			s->n_groups += n;
		}
	}
	return 0;
}

static struct segment_page_info zone_of(struct parquet_bounds b, enum segment_kind kind,
                                        uint32_t rows)
{
	if (b.min > b.max)
		return (struct segment_page_info){ .nulls = (uint16_t)rows, .inexact = true };
	const bool unknown = b.nullable && rows == 1;
	if (unknown)
		b = (struct parquet_bounds){ INT64_MIN, INT64_MAX, false };
	const bool clamped = kind == SEGMENT_WIDE && (b.min == INT64_MIN || b.max == INT64_MAX);
	return (struct segment_page_info){ .min = b.min,
		                           .max = b.max,
		                           .nulls = b.nullable,
		                           .entries = clamped || kind == SEGMENT_BYTES,
		                           .unknown = unknown,
		                           .inexact = true };
}

static void describe_groups(struct scan_parquet *p, struct segment *s)
{
	uint32_t *rows = xcalloc(s->n_groups + 1, sizeof(*rows));
	s->footer = (char *)rows;
	s->group_rows = rows;
	s->memory += s->n_groups * (sizeof(*rows) + sizeof(*p->span_of));
	p->span_of = xcalloc(s->n_groups + 1, sizeof(*p->span_of));
	for (uint32_t i = 0; i < p->spans.n; i++) {
		const struct scan_span *span = &p->spans.v[i];
		int64_t left = p->file->group_rows.v[span->row_group] - span->first_row;
		for (uint32_t g = span->first; g < span->first + span->n; g++, left -= span->step) {
			s->rows += rows[g] = (uint32_t)MIN(left, span->step);
			p->span_of[g] = i;
		}
	}
}

int scan_parquet_open(const char *path, int fd, struct scan_parquet **ret,
                      struct segment **ret_segment, struct err *err)
{
	struct parquet_file *f = NULL;
	int rc = parquet_file_open(fd, &f, err);
	if (rc < 0)
		return rc;
	if (scan_is_refuted(path))
		parquet_file_distrust(f);
	const size_t n = f->columns.n, chunks = n * f->group_rows.n;
	struct scan_parquet *p = xmalloc(sizeof(*p));
	*p = (struct scan_parquet){ .file = f,
		                    .blooms = xcalloc(chunks + 1, sizeof(void *)),
		                    .chunks = xcalloc(2 * n, sizeof(void *)),
		                    .zones_lock = PTHREAD_MUTEX_INITIALIZER,
		                    .zones = xcalloc(n, sizeof(void *)) };
	_cleanup_(segment_freep) struct segment *s = xmalloc(sizeof(*s));
	*s = (struct segment){ .n_columns = (uint32_t)n,
		               .bytes = (uint64_t)f->bytes,
		               .columns = xcalloc(n, sizeof(*s->columns)),
		               .memory = sizeof(*s) + sizeof(*p) + f->memory +
		                         n * sizeof(*s->columns) +
		                         (chunks + 3 * n) * sizeof(void *) };
	for (size_t i = 0; i < n; i++) {
		const struct parquet_column *c = &f->columns.v[i];
		s->columns[i] = (struct segment_column){ .name = c->name,
			                                 .type = c->type,
			                                 .kind = c->kind };
		s->schema = segment_hash_int(
			(int64_t)(s->schema + segment_hash_bytes(str_of(c->name))));
		s->schema = segment_hash_int(
			(int64_t)(s->schema + segment_hash_bytes(str_of(c->type))));
	}
	if ((rc = cut_spans(p, s, err)) < 0) {
		scan_parquet_free(p);
		return rc;
	}
	describe_groups(p, s);
	*ret = p;
	*ret_segment = TAKE_PTR(s);
	return 0;
}

struct scan_block **scan_parquet_slots(const struct scan_parquet *p, size_t *ret_n)
{
	*ret_n = p->file->columns.n * p->file->group_rows.n;
	return p->blooms;
}

bool scan_parquet_has_long_values(const struct scan_parquet *p)
{
	return p->long_values;
}

void scan_parquet_free(struct scan_parquet *p)
{
	for (size_t form = 0; form < 2 * p->file->columns.n; form++) {
		struct scan_chunk *chunks = p->chunks[form];
		for (size_t i = 0; chunks && i < p->spans.n; i++) {
			for (struct scan_footer *f = chunks[i].footer, *older; f; f = older) {
				older = f->older;
				segment_free(f->segment);
				segment_locators_free(f->locators);
				free(f);
			}
			free(chunks[i].indexed);
		}
		free(chunks);
	}
	for (size_t i = 0; i < p->file->columns.n; i++)
		free(p->zones[i]);
	free((void *)p->zones);
	parquet_file_free(p->file);
	vec_free(&p->spans);
	vec_free(&p->extents);
	free(p->span_of);
	free(p->blooms);
	free((void *)p->chunks);
	free(p);
}

static struct scan_chunk *known_chunk(struct scan_address a)
{
	struct scan_chunk *chunks = a.file->parquet->chunks[scan_form_of(a)];
	return chunks ? &chunks[a.file->parquet->span_of[a.group]] : NULL;
}

struct scan_chunk *scan_chunk_of(struct scan_address a)
{
	struct scan_parquet *p = a.file->parquet;
	struct scan_chunk *known = known_chunk(a);
	if (known)
		return known;
	struct scan_chunk *chunks = xcalloc(p->spans.n, sizeof(*chunks));
	for (size_t i = 0; i < p->spans.n; i++)
		pthread_mutex_init(&chunks[i].lock, NULL);
	if (atomic_compare_exchange_strong(&p->chunks[scan_form_of(a)], &known, chunks))
		scan_cache_grow(&a.file->block, p->spans.n * sizeof(*chunks));
	else
		free(chunks);
	return known_chunk(a);
}

uint32_t scan_parquet_span_end(const struct scan_file *f, uint32_t group)
{
	const struct scan_span *span = &f->parquet->spans.v[f->parquet->span_of[group]];
	return span->first + span->n;
}

const struct segment *scan_parquet_cached(struct scan_address a, uint32_t *ret_group)
{
	const struct scan_parquet *p = a.file->parquet;
	const bool single = p->extents.n == 1; /* spares three cache misses for each small file */
	const struct scan_chunk *chunk =
		single ? p->chunks[scan_form_of(a)] : known_chunk(scan_extent_start(a));
	const struct scan_footer *footer = chunk ? chunk->footer : NULL;
	*ret_group = single ? a.group : a.group - scan_extent_of(a)->first;
	return footer ? footer->segment : NULL;
}

struct segment_page_info scan_parquet_zone(struct scan_address a)
{
	uint32_t at = 0;
	const struct segment *s = a.file->segment, *cached = scan_parquet_cached(a, &at);
	if (cached)
		return cached->pages[at];
	const struct scan_chunk *chunk = known_chunk(a);
	const struct parquet_bounds *indexed = chunk ? chunk->indexed : NULL;
	return zone_of(indexed ? indexed[a.group - scan_span_of(a)->first]
	                       : parquet_summarize(scan_place_of(a)).bounds,
	               s->columns[a.column].kind, s->group_rows[a.group]);
}

static bool is_cached(struct scan_address a)
{
	const struct scan_footer *footer = NULL;
	_cleanup_(fd_closep) int fd = scan_cached_open(a, &footer);
	return fd >= 0;
}

bool scan_parquet_claim(struct scan_address a, uint64_t scan)
{
	return atomic_exchange(&scan_chunk_of(a)->announced_for, scan) != scan;
}

void scan_parquet_announce(struct scan_address a, bool with_indexes)
{
	const struct scan_chunk *chunk = scan_chunk_of(a);
	if (is_cached(a))
		return;
	const struct scan_span *span = scan_span_of(a);
	const struct parquet_summary s = parquet_summarize(scan_place_of(a));
	for (size_t i = 0; with_indexes && !chunk->refined && i < ARRAY_LEN(s.indexes); i++)
		if (s.indexes[i].at)
			scan_object_prefetch(a.file->path, s.indexes[i].at, s.indexes[i].end);
	/* In a row group of several spans, this is an estimate. */
	const __int128 bytes = s.range.end - s.range.at;
	const int64_t rows = a.file->parquet->file->group_rows.v[span->row_group],
		      end = MIN(span->first_row + (int64_t)span->n * span->step, rows);
	scan_object_prefetch(a.file->path, s.range.at + (int64_t)(bytes * span->first_row / rows),
	                     s.range.at + (int64_t)(bytes * end / rows));
}

int scan_parquet_refine(struct scan_address a, struct err *err)
{
	struct scan_chunk *chunk = scan_chunk_of(a);
	const struct scan_span *span = scan_span_of(a);
	if (chunk->refined)
		return 0;
	if (scan_chunk_of(scan_extent_start(a))->footer || is_cached(a) || a.path || span->n == 1 ||
	    !parquet_summarize(scan_place_of(a)).has_index) {
		chunk->refined = true;
		return 0;
	}
	struct parquet_bounds *bounds = xcalloc(span->n, sizeof(*bounds)), *none = NULL;
	_cleanup_(fd_closep) int fd = open(a.file->path, O_RDONLY | O_CLOEXEC);
	const int rc = fd < 0 ? err_errno(err, "open")
	                      : parquet_index_bounds(scan_place_of(a), fd, span->first_row,
	                                             span->step, span->n, bounds, err);
	if (rc == 0 && atomic_compare_exchange_strong(&chunk->indexed, &none, bounds))
		scan_cache_grow(&a.file->block, span->n * sizeof(*bounds));
	else
		free(bounds);
	a.file->parquet->improvements++;
	chunk->refined = rc == 0;
	return rc;
}

int scan_parquet_may_have(struct scan_address a, const struct scan_predicate *p, struct err *err)
{
	const struct parquet_place place = scan_place_of(a);
	if (!parquet_summarize(place).has_bloom)
		return 1;
	struct scan_block **slot =
				  &a.file->parquet
					   ->blooms[place.group * place.file->columns.n + a.column],
			  *block = scan_cache_get(slot);
	if (!block && scan_chunk_of(scan_extent_start(a))->footer)
		return 1; /* reading the cached column is faster than a download */
	if (!block) {
		struct parquet_bloom *bloom = NULL;
		_cleanup_(fd_closep) int fd = open(a.file->path, O_RDONLY | O_CLOEXEC);
		const int rc = fd < 0 ? err_errno(err, "open")
		                      : parquet_bloom_read(place, fd, &bloom, err);
		if (rc < 0)
			return rc;
		block = scan_cache_put_as(SCAN_COSTLY, slot, bloom, bloom->bytes);
	}
	bool found = p->op == SCAN_RANGE && parquet_bloom_has_number(block->data, place, p->low);
	for (size_t i = 0; !found && i < p->numbers.n; i++)
		found = p->strings.n
		                ? parquet_bloom_has_string(block->data, p->strings.v[i])
		                : parquet_bloom_has_number(block->data, place, p->numbers.v[i]);
	scan_cache_release(block);
	return found;
}
