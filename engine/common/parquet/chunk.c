#include "engine/common/parquet/chunk.h"

#include <inttypes.h>

#include <zlib.h>

#include "engine/common/parquet/kernels.h"

/* PageType, and the field IDs of PageHeader and of the three headers in it. */
enum { DATA_V1, DICTIONARY = 2, DATA_V2 };
enum { TYPE = 1, RAW_BYTES, STORED_BYTES, CRC, HEADER_V1, HEADER_DICTIONARY = 7, HEADER_V2 };
enum { VALUES = 1, ENCODING, V1_DEFINITION_ENCODING, V1_REPETITION_ENCODING };
enum { V2_ENCODING = 4, V2_DEFINITION_BYTES, V2_REPETITION_BYTES, V2_COMPRESSED };

enum {
	HEADER_BYTES = 1024,
	HEADER_BYTES_MAX = 64 << 20,
	WINDOW_BYTES = 256 << 10,
	WINDOW_KEPT_BYTES = 4 << 20
};
enum { WALKED_VALUES_MAX = 65536 }; /* a longer jump uses the offset index */

struct parquet_page {
	struct parquet_location location;
	int64_t end;
	int64_t unread; /* under the chunk's lock, as is `users` */
	size_t users;
	pthread_mutex_t loading;
	bool loaded;
	int64_t encoding;
	char *data, *levels; /* levels: of a version 2 page */
	struct str repetitions, definitions, values;
};

struct parquet_chunk {
	_Atomic size_t cursors;             /* changes under the file's lock */
	pthread_mutex_t lock;               /* never held during a read */
	struct parquet_directory directory; /* as far as it is known */
	bool tried_index;
	VEC(struct parquet_page *) pages; /* oldest first */
	pthread_mutex_t dictionary_lock;
	struct parquet_dictionary dictionary;
	bool has_dictionary;
};

struct header {
	struct compact_struct page, own; /* own: that of its type */
	int64_t body_at, values;         /* values: 0 unless it is a data page */
};

static int damaged(int64_t at, struct err *err)
{
	return err_set(err, -EBADMSG, "the page at byte %" PRId64 " is damaged", at);
}

/* The bytes from `at` on: at least so many, unless the chunk ends. They are valid until the next call. */
static int read_window(struct parquet_cursor *c, int fd, int64_t at, int64_t bytes, struct str *ret,
                       struct err *err)
{
	const int64_t limit = c->info->pages.end, held = c->window_at + (int64_t)c->window.len;
	if (at < c->window_at || MIN(at + bytes, limit) > held) {
		const bool continues = at >= c->window_at && at < held;
		const struct parquet_range rest = {
			continues ? held : at,
			MIN(at + MAX(bytes + HEADER_BYTES, continues ? WINDOW_BYTES : 0), limit)
		};
		if (continues)
			buf_consume(&c->window, (size_t)(at - c->window_at));
		else
			buf_reset(&c->window);
		c->window_at = at;
		const int rc = parquet_read_at(
			fd, rest, buf_reserve(&c->window, (size_t)(rest.end - rest.at)), err);
		if (rc < 0)
			return rc;
		c->window.len = (size_t)(rest.end - at);
	}
	*ret = (struct str){ c->window.p + (at - c->window_at),
		             c->window.len - (size_t)(at - c->window_at) };
	return 0;
}

static int read_header(struct parquet_cursor *c, int fd, int64_t at, struct header *h,
                       struct err *err)
{
	struct bytes in = { .bad = true };
	struct str window = { 0 };
	/* Its statistics may hold long values. */
	for (int64_t bytes = HEADER_BYTES; in.bad; bytes *= 4) {
		if (bytes > HEADER_BYTES_MAX || at + (int64_t)window.len >= c->info->pages.end)
			return damaged(at, err);
		const int rc = read_window(c, fd, at, bytes, &window, err);
		if (rc < 0)
			return rc;
		in = bytes_of(window);
		h->page = compact_read(&in);
	}
	const int64_t *n = h->page.number;
	h->own = compact_parse(h->page.bytes[n[TYPE] == DATA_V1   ? HEADER_V1
	                                     : n[TYPE] == DATA_V2 ? HEADER_V2
	                                                          : HEADER_DICTIONARY]);
	h->body_at = at + ((const char *)in.p - window.p);
	h->values = n[TYPE] == DATA_V1 || n[TYPE] == DATA_V2 ? h->own.number[VALUES] : 0;
	if (n[TYPE] < 0 || n[RAW_BYTES] < 0 || n[STORED_BYTES] < 0 ||
	    n[STORED_BYTES] > c->info->pages.end - h->body_at || h->values < 0 ||
	    h->values > INT32_MAX)
		return damaged(at, err);
	if (MAX(n[RAW_BYTES], n[STORED_BYTES]) > SEGMENT_PAGE_MAX)
		return err_set(err, -E2BIG,
		               "the page at byte %" PRId64 " is damaged or exceeds %d bytes", at,
		               SEGMENT_PAGE_MAX);
	return 0;
}

static int read_stored(struct parquet_cursor *c, int fd, int64_t at, struct header *h,
                       struct str *ret, struct err *err)
{
	const int64_t *n = h->page.number;
	int rc = read_header(c, fd, at, h, err);
	if (rc < 0 || (rc = read_window(c, fd, h->body_at, n[STORED_BYTES], ret, err)) < 0)
		return rc;
	ret->len = (size_t)n[STORED_BYTES];
	if (n[CRC] != -1 && crc32_z(0, (const Bytef *)ret->p, ret->len) != (uint32_t)n[CRC])
		return err_set(
			err, -EBADMSG,
			"the page at byte %" PRId64 " is damaged: its checksum does not match", at);
	return 0;
}

static int decode_dictionary(const struct parquet_leaf *l, struct bytes in, uint32_t entries,
                             struct parquet_dictionary *d, struct err *err)
{
	_cleanup_(parquet_batch_release) struct parquet_batch b = { .leaf = l };
	parquet_batch_reset(&b);
	parquet_batch_reserve(&b, entries);
	if (l->kind == SEGMENT_BYTES)
		(void)buf_reserve(&b.bytes, bytes_left(&in));
	const int rc = parquet_batch_check(&b, parquet_batch_plain(&b, &in, entries), err);
	if (rc < 0)
		return rc;
	d->entries = entries;
	if (b.form == PARQUET_INTS) {
		d->ints = TAKE_PTR(b.ints);
		return 0;
	}
	d->strings = segment_dictionary_new(entries, b.bytes.len);
	memcpy(d->strings->offsets, b.offsets, (entries + 1) * sizeof(*b.offsets));
	memcpy(d->strings->bytes, b.bytes.p, b.bytes.len);
	segment_dictionary_finish(d->strings);
	return 0;
}

static int load_dictionary(struct parquet_cursor *c, int fd, struct err *err)
{
	const int64_t at = c->info->pages.at;
	struct header h;
	struct str stored;
	const int rc = read_stored(c, fd, at, &h, &stored, err);
	if (rc < 0 || h.page.number[TYPE] != DICTIONARY)
		return rc;
	const size_t bytes = (size_t)h.page.number[RAW_BYTES],
		     entries = (size_t)h.own.number[VALUES];
	const int64_t encoding = h.own.number[ENCODING];
	autofree char *data = parquet_decompress(c->info->codec, stored, bytes);
	if (!data || entries > bytes / (c->leaf->bytes ? c->leaf->bytes : sizeof(uint32_t)) ||
	    (encoding != PARQUET_PLAIN && encoding != PARQUET_PLAIN_DICTIONARY))
		return damaged(at, err);
	if (entries > SEGMENT_ENTRIES_MAX)
		return err_set(err, -E2BIG, "its dictionary has more than %d entries",
		               SEGMENT_ENTRIES_MAX);
	return entries ? decode_dictionary(c->leaf, bytes_of((struct str){ data, bytes }),
	                                   (uint32_t)entries, &c->chunk->dictionary, err)
	               : 0;
}

/* Its holder may be another query that waits for a download. */
static int await_lock(const struct parquet_cursor *c, pthread_mutex_t *lock, struct err *err)
{
	enum { POLL_NS = 50 * 1000 * 1000, SECOND_NS = 1000 * 1000 * 1000 };
	do {
		struct timespec now;
		(void)clock_gettime(CLOCK_REALTIME, &now);
		const long ns = now.tv_nsec + POLL_NS;
		if (pthread_mutex_timedlock(lock, &(struct timespec){ now.tv_sec + ns / SECOND_NS,
		                                                      ns % SECOND_NS }) == 0)
			return 0;
	} while (!c->cancelled || !*c->cancelled);
	return err_set(err, -ECANCELED, "cancelled");
}

static int need_dictionary(struct parquet_cursor *c, int fd, struct err *err)
{
	int rc = await_lock(c, &c->chunk->dictionary_lock, err);
	if (rc < 0)
		return rc;
	rc = c->chunk->has_dictionary ? 0 : load_dictionary(c, fd, err);
	c->chunk->has_dictionary = rc == 0;
	pthread_mutex_unlock(&c->chunk->dictionary_lock);
	return rc;
}

static struct str take_levels(struct bytes *in, int64_t encoding)
{
	in->bad |= encoding != PARQUET_RLE;
	return bytes_take(in, (uint32_t)parquet_word(bytes_take(in, sizeof(uint32_t)).p));
}

static bool unpack_v1(const struct parquet_cursor *c, const struct header *h, struct str stored,
                      struct parquet_page *p)
{
	const size_t bytes = (size_t)h->page.number[RAW_BYTES];
	p->encoding = h->own.number[ENCODING];
	p->data = parquet_decompress(c->info->codec, stored, bytes);
	if (!p->data)
		return false;
	struct bytes in = bytes_of((struct str){ p->data, bytes });
	if (c->leaf->repetition)
		p->repetitions = take_levels(&in, h->own.number[V1_REPETITION_ENCODING]);
	if (c->leaf->definition)
		p->definitions = take_levels(&in, h->own.number[V1_DEFINITION_ENCODING]);
	p->values = bytes_take(&in, bytes_left(&in));
	return !in.bad;
}

static bool unpack_v2(const struct parquet_cursor *c, const struct header *h, struct str stored,
                      struct parquet_page *p)
{
	struct bytes in = bytes_of(stored);
	const size_t repetitions =
			     bytes_take(&in, (uint64_t)h->own.number[V2_REPETITION_BYTES]).len,
		     definitions =
			     bytes_take(&in, (uint64_t)h->own.number[V2_DEFINITION_BYTES]).len,
		     levels = repetitions + definitions, bytes = (size_t)h->page.number[RAW_BYTES];
	if (in.bad || levels > bytes)
		return false;
	p->encoding = h->own.number[V2_ENCODING];
	p->levels = parquet_decompress(PARQUET_RAW, (struct str){ stored.p, levels }, levels);
	p->data = parquet_decompress(h->own.number[V2_COMPRESSED] ? c->info->codec : PARQUET_RAW,
	                             bytes_take(&in, bytes_left(&in)), bytes - levels);
	p->repetitions = (struct str){ p->levels, repetitions };
	p->definitions = (struct str){ p->levels + repetitions, definitions };
	p->values = (struct str){ p->data, bytes - levels };
	return p->data != NULL;
}

static int load_page(struct parquet_cursor *c, int fd, struct parquet_page *p, struct err *err)
{
	struct header h;
	struct str stored;
	const int rc = read_stored(c, fd, p->location.at, &h, &stored, err);
	if (rc < 0)
		return rc;
	p->loaded = h.values == p->end - p->location.first &&
	            (h.page.number[TYPE] == DATA_V1 ? unpack_v1 : unpack_v2)(c, &h, stored, p);
	if (p->encoding == PARQUET_PLAIN_DICTIONARY)
		p->encoding = PARQUET_DICTIONARY;
	if (c->window.cap > WINDOW_KEPT_BYTES)
		buf_free(&c->window);
	if (p->loaded)
		return 0;
	free(TAKE_PTR(p->data));
	free(TAKE_PTR(p->levels));
	return damaged(p->location.at, err);
}

static void page_free(struct parquet_page *p)
{
	free(p->data);
	free(p->levels);
	free(p);
}

static int use_index(struct parquet_cursor *c, int fd, struct err *err)
{
	struct parquet_directory index = { 0 };
	const int rc = parquet_read_offsets(c->info, fd, &index, err);
	pthread_mutex_lock(&c->chunk->lock);
	c->chunk->tried_index = true;
	if (index.pages.n) {
		vec_free(&c->chunk->directory.pages);
		c->chunk->directory = index;
	}
	pthread_mutex_unlock(&c->chunk->lock);
	return rc;
}

/* Adds the page at the directory's end, unless another thread is faster. */
static int add_location(struct parquet_cursor *c, int fd, struct parquet_location last,
                        struct err *err)
{
	struct parquet_directory *d = &c->chunk->directory;
	struct header h;
	const int rc = read_header(c, fd, last.at, &h, err);
	if (rc < 0)
		return rc;
	if (h.values > c->info->values - last.first)
		return damaged(last.at, err);
	pthread_mutex_lock(&c->chunk->lock);
	if (d->pages.v[d->pages.n - 1].at == last.at) {
		d->pages.n -= !h.values;
		vec_push(&d->pages,
		         (struct parquet_location){ h.body_at + h.page.number[STORED_BYTES],
		                                    last.first + h.values });
	}
	pthread_mutex_unlock(&c->chunk->lock);
	return 0;
}

/* Extends the directory beyond the position. */
static int walk(struct parquet_cursor *c, int fd, int64_t position, struct err *err)
{
	struct parquet_chunk *k = c->chunk;
	for (;;) {
		pthread_mutex_lock(&k->lock);
		const struct parquet_location last = k->directory.pages.v[k->directory.pages.n - 1];
		const bool indexed =
			c->info->offset_index.at && !c->leaf->repetition && !k->tried_index;
		pthread_mutex_unlock(&k->lock);
		if (last.first > position)
			return 0;
		const int rc = indexed && position > last.first + WALKED_VALUES_MAX
		                       ? use_index(c, fd, err)
		                       : add_location(c, fd, last, err);
		if (rc < 0)
			return rc;
	}
}

/* Under the chunk's lock. */
static struct parquet_page *find_page(struct parquet_chunk *k, int64_t position)
{
	const struct parquet_location *all = k->directory.pages.v;
	size_t low = 0;
	for (size_t i = 0; i < k->pages.n; i++)
		if (k->pages.v[i]->location.first <= position && position < k->pages.v[i]->end)
			return k->pages.v[i];
	for (size_t high = k->directory.pages.n - 1; high - low > 1;) {
		const size_t middle = (low + high) / 2;
		*(all[middle].first <= position ? &low : &high) = middle;
	}
	struct parquet_page *p = xmalloc(sizeof(*p));
	*p = (struct parquet_page){ .location = all[low],
		                    .end = all[low + 1].first,
		                    .unread = all[low + 1].first - all[low].first,
		                    .loading = PTHREAD_MUTEX_INITIALIZER };
	vec_push(&k->pages, p);
	return p;
}

/* Under the chunk's lock. A page that was read in part stays for the thread that has the adjacent rows. */
static void replace_page(struct parquet_cursor *c, struct parquet_page *next /* may be NULL */)
{
	struct parquet_chunk *k = c->chunk;
	size_t kept = 0;
	if (next)
		next->users++;
	if (c->page) {
		c->page->users--;
		c->page->unread -= c->position - c->page->location.first - c->skipped;
	}
	c->page = next;
	for (size_t i = 0; i < k->pages.n; i++) {
		struct parquet_page *p = k->pages.v[i];
		if (p->users || (p->unread > 0 && kept + k->pages.n - i <= 2 * k->cursors))
			k->pages.v[kept++] = p;
		else
			page_free(p);
	}
	k->pages.n = kept;
}

static struct parquet_runs levels_of(struct str stored, unsigned max)
{
	if (!max)
		return (struct parquet_runs){ .end = SIZE_MAX };
	return (struct parquet_runs){ .in = bytes_of(stored),
		                      .bits = 32 - (unsigned)__builtin_clz(max) };
}

int parquet_cursor_enter(struct parquet_cursor *c, int fd, int64_t position, struct err *err)
{
	/* From the start, the chunk is read in the order of its bytes. */
	int rc = position ? 0 : need_dictionary(c, fd, err);
	if (rc < 0 || (rc = walk(c, fd, position, err)) < 0)
		return rc;
	pthread_mutex_lock(&c->chunk->lock);
	replace_page(c, find_page(c->chunk, position));
	pthread_mutex_unlock(&c->chunk->lock);
	struct parquet_page *p = c->page;
	c->position = p->location.first;
	c->end = p->end;
	c->skipped = 0;
	if ((rc = await_lock(c, &p->loading, err)) < 0)
		return rc;
	rc = p->loaded ? 0 : load_page(c, fd, p, err);
	pthread_mutex_unlock(&p->loading);
	if (rc < 0)
		return rc;
	buf_free(&c->values.scratch);
	c->repetitions = levels_of(p->repetitions, c->leaf->repetition);
	c->definitions = levels_of(p->definitions, c->leaf->definition);
	c->values = (struct parquet_decoder){ .encoding = p->encoding,
		                              .in = bytes_of(p->values),
		                              .dictionary = &c->chunk->dictionary };
	return p->encoding == PARQUET_DICTIONARY ? need_dictionary(c, fd, err) : 0;
}

void parquet_cursor_init(struct parquet_cursor *c, struct parquet_place p, size_t leaf)
{
	struct parquet_chunk_info *info = parquet_chunks_of(p) + leaf;
	pthread_mutex_lock(&p.file->lock);
	if (!info->open) {
		info->open = xmalloc(sizeof(*info->open));
		*info->open =
			(struct parquet_chunk){ .lock = PTHREAD_MUTEX_INITIALIZER,
			                        .dictionary_lock = PTHREAD_MUTEX_INITIALIZER };
		vec_push(&info->open->directory.pages,
		         (struct parquet_location){ info->pages.at, 0 });
	}
	info->open->cursors++;
	*c = (struct parquet_cursor){ .leaf = parquet_leaves_of(p) + leaf,
		                      .info = info,
		                      .file = p.file,
		                      .chunk = info->open,
		                      .window = BUF_INIT(SEGMENT_PAGE_MAX + HEADER_BYTES) };
	pthread_mutex_unlock(&p.file->lock);
}

void parquet_cursor_release(struct parquet_cursor *c)
{
	struct parquet_chunk *k = c->chunk;
	buf_free(&c->window);
	buf_free(&c->values.scratch);
	pthread_mutex_lock(&k->lock);
	replace_page(c, NULL);
	pthread_mutex_unlock(&k->lock);
	pthread_mutex_lock(&c->file->lock);
	const bool last = --k->cursors == 0;
	if (last)
		c->info->open = NULL;
	pthread_mutex_unlock(&c->file->lock);
	if (!last)
		return;
	for (size_t i = 0; i < k->pages.n; i++)
		page_free(k->pages.v[i]);
	vec_free(&k->pages);
	vec_free(&k->directory.pages);
	free(k->dictionary.ints);
	segment_dictionary_release(k->dictionary.strings);
	free(k);
}
