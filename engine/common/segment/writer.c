/* Appends row groups to a segment, then its footer. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>

#include "engine/common/segment/builder.h"
#include "engine/common/segment/compression.h"
#include "engine/common/segment/locator.h"
#include "engine/common/segment/segment_priv.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"
#include "lib/base/vec.h"

enum { VALUES_BYTES = 2048 };
enum { RETRY_PAGES = 16 }; /* after strings were found not to repeat */

struct copied { /* a dictionary that pages came with */
	struct segment_digest id;
	uint32_t number;
};

struct sharing {              /* of one column */
	pthread_mutex_t lock; /* taken before the writer's */
	struct segment_builder *builder;
	uint32_t number; /* of the builder's dictionary */
	unsigned skips;
	VEC(struct copied) copied;
};

struct group {
	uint32_t rows;
	size_t segment_rows; /* as expected when it is written; 0: it shares no dictionary */
	struct segment_page_info *pages;
	VEC(struct segment_field) fields;
};

struct segment_writer {
	char *path;
	const struct segment_column *columns;
	size_t n_columns;
	size_t builders_bytes;             /* the limit */
	struct segment_locators *locators; /* may be NULL */
	_Atomic int
		plain_pages; /* so many further decoded pages are stored without a search for repeats */
	pthread_mutex_t lock; /* of what follows */
	struct sharing
		*sharing; /* by column; NULL until it is needed, since most segments are small */
	VEC(struct segment_dictionary_info) dictionaries;
	VEC(struct group) groups;
	struct buf *values; /* by column: a NUL, then segment_column.values; overflow: too many */
	uint64_t rows, bytes;
	uint32_t crc;
};

struct segment_writer *segment_writer_new(const char *path, const struct segment_column *columns,
                                          size_t n)
{
	struct segment_writer *w = xmalloc(sizeof(*w));
	*w = (struct segment_writer){ .path = xstrdup(path),
		                      .columns = columns,
		                      .n_columns = n,
		                      .lock = PTHREAD_MUTEX_INITIALIZER,
		                      .values = xcalloc(n, sizeof(*w->values)) };
	for (size_t i = 0; i < n; i++) {
		w->values[i].max = columns[i].kind == SEGMENT_BYTES ? VALUES_BYTES : 0;
		(void)buf_addc(&w->values[i], '\0');
	}
	return w;
}

void segment_writer_free(struct segment_writer *w)
{
	for (size_t i = 0; i < w->groups.n; i++) {
		struct group *g = &w->groups.v[i];
		for (size_t k = 0; k < g->fields.n; k++)
			free((void *)g->fields.v[k].path.p);
		vec_free(&g->fields);
		free(g->pages);
	}
	for (size_t i = 0; i < w->n_columns; i++)
		buf_free(&w->values[i]);
	for (size_t i = 0; w->sharing && i < w->n_columns; i++) {
		segment_builder_freep(&w->sharing[i].builder);
		vec_free(&w->sharing[i].copied);
	}
	free(w->sharing);
	vec_free(&w->dictionaries);
	vec_free(&w->groups);
	free(w->values);
	free(w->path);
	free(w);
}

void segment_writer_share(struct segment_writer *w, size_t max_bytes)
{
	w->builders_bytes = max_bytes;
}

void segment_writer_locate(struct segment_writer *w, struct segment_locators *l)
{
	w->locators = l;
}

size_t segment_writer_reserve(struct segment_writer *w, uint32_t rows)
{
	pthread_mutex_lock(&w->lock);
	size_t group = w->groups.n;
	w->rows += rows;
	vec_push(&w->groups, (struct group){ .rows = rows,
	                                     .pages = xcalloc(w->n_columns,
	                                                      sizeof(struct segment_page_info)) });
	pthread_mutex_unlock(&w->lock);
	return group;
}

static void merge_values(struct buf *values, const struct str *distinct, size_t n)
{
	char needle[UINT8_MAX + 2] = "";
	values->overflow |= !distinct || n > SEGMENT_VALUES_MAX;
	for (size_t i = 0; i < n && !values->overflow; i++) {
		struct str s = distinct[i].len ? distinct[i] : STR_LIT("");
		if (s.len > UINT8_MAX || memchr(s.p, '\0', s.len)) {
			values->overflow = true;
			return;
		}
		*(char *)mempcpy(needle + 1, s.p, s.len) = '\0';
		if (!memmem(values->p, values->len, needle, s.len + 2))
			(void)buf_add(values, needle + 1, s.len + 1);
	}
}

static int append(struct segment_writer *w, const struct buf *bytes, struct err *err)
{
	_cleanup_(fd_closep) int fd = open(
		w->path, O_WRONLY | O_CLOEXEC | (w->bytes ? O_APPEND : O_CREAT | O_TRUNC), 0600);
	if ((fd < 0 ? err_errno(err, "open") : fd_write_all(fd, bytes->p, bytes->len, err)) < 0)
		return err_set(err, -EIO, "Could not write segment %s: %s", w->path, err->msg);
	w->bytes += bytes->len;
	w->crc = w->locators ? 0 : crc32c(w->crc, bytes->p, bytes->len);
	return 0;
}

/* Returns true if the encoded bytes get a locator, and then appends the padding that it needs. */
static bool locates(const struct segment_writer *w, struct buf *out)
{
	char *padding = w->locators && w->n_columns == 1 ? buf_reserve(out, SEGMENT_PADDING) : NULL;
	if (padding)
		memset(padding, 0, SEGMENT_PADDING);
	return padding != NULL;
}

/* ---- shared dictionaries ---- */

static struct sharing *lock_sharing(struct segment_writer *w, size_t column)
{
	pthread_mutex_lock(&w->lock);
	if (!w->sharing) {
		w->sharing = xcalloc(w->n_columns, sizeof(*w->sharing));
		for (size_t i = 0; i < w->n_columns; i++)
			pthread_mutex_init(&w->sharing[i].lock, NULL);
	}
	pthread_mutex_unlock(&w->lock);
	pthread_mutex_lock(&w->sharing[column].lock);
	return &w->sharing[column];
}

static uint32_t reserve_dictionary(struct segment_writer *w)
{
	pthread_mutex_lock(&w->lock);
	const uint32_t number = (uint32_t)w->dictionaries.n;
	vec_push(&w->dictionaries, (struct segment_dictionary_info){ 0 });
	pthread_mutex_unlock(&w->lock);
	return number;
}

static int write_dictionary(struct segment_writer *w, uint32_t number,
                            const struct segment_page *entries, int compression, struct err *err)
{
	_cleanup_buf_ struct buf out = BUF_INIT(SIZE_MAX / 4);
	struct segment_dictionary_info info;
	if (!segment_encode_dictionary(entries, compression, &out, &info))
		return err_set(err, -EINVAL,
		               "Cannot write segment %s: a dictionary exceeds %d bytes", w->path,
		               SEGMENT_PAGE_MAX);
	if (locates(w, &out))
		segment_locate_dictionary(w->locators, number, &info, out.p);
	pthread_mutex_lock(&w->lock);
	info.offset = w->bytes;
	w->dictionaries.v[number] = info;
	int rc = append(w, &out, err);
	pthread_mutex_unlock(&w->lock);
	return rc;
}

static int finish_builder(struct segment_writer *w, size_t column, struct err *err)
{
	_cleanup_(segment_builder_freep) struct segment_builder *b =
		TAKE_PTR(w->sharing[column].builder);
	const struct segment_page entries = segment_builder_entries(b);
	int compression = w->columns[column].compression;
	if (compression == SEGMENT_COMPRESSION_AUTO && segment_builder_is_reused(b))
		compression = SEGMENT_COMPRESSION_LZ4;
	return write_dictionary(w, w->sharing[column].number, &entries, compression, err);
}

enum { NOT_SHARED = 1 };

static int encode_shared(struct segment_writer *w, struct segment_encoder *e, size_t column,
                         struct segment_values values, struct group *g, struct buf *out,
                         struct err *err)
{
	struct sharing *s = lock_sharing(w, column);
	if (s->skips) {
		s->skips--;
	} else if (!s->builder && segment_builder_memory() < w->builders_bytes / 2) {
		s->builder = segment_builder_try(values, g->rows, g->segment_rows);
		s->number = s->builder ? reserve_dictionary(w) : 0;
		s->skips = s->builder ? 0 : RETRY_PAGES;
	}
	autofree uint32_t *codes = s->builder ? xmalloc(g->rows * sizeof(*codes)) : NULL;
	struct segment_coded coded = { .dictionary = s->number, .codes = codes };
	int rc = codes && segment_builder_add(s->builder, values, g->rows, codes, &coded.zone)
	                 ? 0
	                 : NOT_SHARED;
	if (rc == 0 &&
	    (segment_builder_is_full(s->builder) || segment_builder_memory() > w->builders_bytes))
		rc = finish_builder(w, column, err);
	pthread_mutex_unlock(&s->lock);
	return rc ? rc
	          : segment_encode_coded(e, &w->columns[column], values, &coded, out,
	                                 &g->pages[column], err);
}

/* Writes the page's shared dictionary, unless an earlier page had it. */
static int copy_dictionary(struct segment_writer *w, const struct segment_page *p,
                           uint32_t *ret_number, struct err *err)
{
	struct sharing *s = lock_sharing(w, 0);
	size_t at = s->copied.n;
	while (at && !segment_digest_equal(s->copied.v[at - 1].id, p->shared->id))
		at--;
	*ret_number = at ? s->copied.v[at - 1].number : reserve_dictionary(w);
	if (!at)
		vec_push(&s->copied, (struct copied){ p->shared->id, *ret_number });
	pthread_mutex_unlock(&s->lock);
	if (at)
		return 0;
	struct str values[SEGMENT_VALUES_MAX];
	for (size_t i = 0; i < p->entries && i < SEGMENT_VALUES_MAX; i++)
		values[i] = segment_entry(p, i);
	pthread_mutex_lock(&w->lock);
	merge_values(w->values, values, p->entries);
	pthread_mutex_unlock(&w->lock);
	return write_dictionary(w, *ret_number, p, w->columns->compression, err);
}

/* ---- row groups ---- */

static int encode_column(struct segment_writer *w, struct segment_encoder *e, size_t at,
                         struct segment_values values, struct group *g, struct buf *out,
                         struct err *err)
{
	struct segment_column column = w->columns[at];
	_cleanup_(segment_split_freep) struct segment_split *split =
		column.split && column.kind == SEGMENT_BYTES && !column.indexed
			? segment_split_new(column.type, values, g->rows)
			: NULL;
	struct segment_page_info *info = &g->pages[at];
	int rc = g->segment_rows && !split && column.kind == SEGMENT_BYTES
	                 ? encode_shared(w, e, at, values, g, out, err)
	                 : NOT_SHARED;
	if (rc == NOT_SHARED)
		rc = segment_encode(e, &column, split ? segment_split_skeletons(split) : values,
		                    out, info, err);
	if (!split)
		return rc;
	info->min = INT64_MIN;
	info->max = INT64_MAX;
	for (; rc == 0 && info->fields < segment_split_count(split); info->fields++) {
		struct segment_field *f = vec_more(&g->fields);
		values = segment_split_field(split, info->fields, f);
		f->column = (uint32_t)at;
		column.kind = segment_field_kind(f);
		rc = segment_encode(e, &column, values, out, &f->info, err);
	}
	return rc;
}

/* A merge reserves a few row groups at a time, so after a full one more are likely. */
static size_t expected_rows(const struct segment_writer *w)
{
	enum { LIKELY_ROWS = 16 * SEGMENT_GROUP_ROWS };
	return w->rows +
	       (w->groups.v[w->groups.n - 1].rows == SEGMENT_GROUP_ROWS ? LIKELY_ROWS : 0);
}

int segment_writer_group(struct segment_writer *w, size_t group, segment_values_fn get, void *arg,
                         struct err *err)
{
	pthread_mutex_lock(&w->lock);
	struct group g = w->groups.v[group];
	g.segment_rows = w->builders_bytes && w->groups.n > 1 ? expected_rows(w) : 0;
	pthread_mutex_unlock(&w->lock);
	_cleanup_(segment_encoder_freep) struct segment_encoder *e = segment_encoder_new(g.rows);
	_cleanup_buf_ struct buf out = BUF_INIT(SIZE_MAX / 4);
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < w->n_columns; i++) {
		rc = encode_column(w, e, i, get(arg, i), &g, &out, err);
		size_t n;
		const struct str *distinct = segment_encoder_distinct(e, &n);
		pthread_mutex_lock(&w->lock);
		w->values[i].overflow |= g.pages[i].fields > 0;
		merge_values(&w->values[i], distinct, n);
		pthread_mutex_unlock(&w->lock);
	}
	if (rc == 0 && locates(w, &out))
		segment_locate_page(w->locators, (uint32_t)group, g.pages, g.rows, out.p);
	pthread_mutex_lock(&w->lock);
	for (size_t i = 0; i < w->n_columns; i++)
		g.pages[i].offset += w->bytes;
	for (size_t i = 0; i < g.fields.n; i++) {
		g.fields.v[i].group = (uint32_t)group;
		g.fields.v[i].info.offset += w->bytes;
	}
	w->groups.v[group] = g;
	rc = rc < 0 ? rc : append(w, &out, err);
	pthread_mutex_unlock(&w->lock);
	return rc;
}

static struct segment_values given_values(void *values, size_t column)
{
	(void)column;
	return *(const struct segment_values *)values;
}

static int write_strings(struct segment_writer *w, size_t group, const struct segment_page *p,
                         struct err *err)
{
	autofree bool *nulls = p->valid ? xmalloc(p->rows) : NULL;
	autofree struct str *strings = xmalloc(p->rows * sizeof(*strings));
	for (size_t row = 0; row < p->rows; row++)
		strings[row] = segment_string(p, row);
	for (size_t row = 0; nulls && row < p->rows; row++)
		nulls[row] = segment_is_null(p, row);
	return segment_writer_group(w, group, given_values,
	                            &(struct segment_values){ .nulls = nulls, .strings = strings },
	                            err);
}

int segment_writer_page(struct segment_writer *w, size_t group, const struct segment_page *page,
                        struct err *err)
{
	pthread_mutex_lock(&w->lock);
	const struct group g = w->groups.v[group];
	pthread_mutex_unlock(&w->lock);
	INVARIANT(w->n_columns == 1 && !w->columns->indexed && page->rows == g.rows, err);
	if (page->offsets &&
	    (w->columns->split || (!page->shared && (page->codes || w->plain_pages-- <= 0)))) {
		int rc = write_strings(w, group, page, err);
		w->plain_pages = g.pages->encoding == SEGMENT_PLAIN && g.pages->nulls < g.rows
		                         ? 2 * RETRY_PAGES
		                         : 0;
		return rc;
	}
	_cleanup_(segment_encoder_freep) struct segment_encoder *e = segment_encoder_new(g.rows);
	_cleanup_buf_ struct buf out = BUF_INIT(SIZE_MAX / 4);
	uint32_t dictionary = 0;
	int rc = page->shared ? copy_dictionary(w, page, &dictionary, err) : 0;
	if (rc == 0)
		rc = segment_encode_page(e, w->columns, page, dictionary, &out, g.pages, err);
	if (rc == 0 && locates(w, &out))
		segment_locate_page(w->locators, (uint32_t)group, g.pages, g.rows, out.p);
	pthread_mutex_lock(&w->lock);
	w->values->overflow |= !page->shared;
	g.pages->offset = w->bytes;
	rc = rc < 0 ? rc : append(w, &out, err);
	pthread_mutex_unlock(&w->lock);
	return rc;
}

/* ---- the footer ---- */

int segment_writer_flush(struct segment_writer *w, struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && w->sharing && i < w->n_columns; i++)
		rc = w->sharing[i].builder ? finish_builder(w, i, err) : 0;
	return rc;
}

static void add_text(struct buf *out, const char *text, size_t len)
{
	out->overflow |= len > UINT16_MAX;
	(void)buf_addle(out, len, 2);
	(void)buf_add(out, text, len);
}

int segment_writer_finish(struct segment_writer *w, uint64_t *ret_bytes, uint32_t *ret_crc,
                          struct err *err)
{
	_cleanup_buf_ struct buf out = BUF_INIT(SEGMENT_FOOTER_MAX);
	int rc = segment_writer_flush(w, err);
	if (rc < 0)
		return rc;
	for (size_t c = 0; c < w->n_columns; c++)
		for (size_t g = 0; g < w->groups.n; g++)
			(void)buf_add(&out, &w->groups.v[g].pages[c],
			              sizeof(struct segment_page_info));
	for (size_t g = 0; g < w->groups.n; g++)
		(void)buf_addle(&out, w->groups.v[g].rows, 4);
	for (size_t i = 0; i < w->n_columns; i++) {
		const struct segment_column *c = &w->columns[i];
		bool listed = !w->values[i].overflow;
		(void)buf_addle(&out, c->kind, 1);
		(void)buf_addle(&out,
		                (c->indexed ? SEGMENT_FLAG_INDEXED : 0U) |
		                        (listed ? SEGMENT_FLAG_VALUES : 0U),
		                1);
		add_text(&out, c->name, strlen(c->name) + 1);
		add_text(&out, c->type, strlen(c->type) + 1);
		add_text(&out, listed ? w->values[i].p + 1 : "", listed ? w->values[i].len - 1 : 0);
	}
	for (size_t g = 0; g < w->groups.n; g++) {
		for (size_t i = 0; i < w->groups.v[g].fields.n; i++) {
			const struct segment_field *f = &w->groups.v[g].fields.v[i];
			(void)buf_add(&out, f, SEGMENT_FIELD_BYTES);
			add_text(&out, f->path.p, f->path.len);
		}
	}
	for (size_t i = 0; i < w->dictionaries.n; i++)
		(void)buf_add(&out, &w->dictionaries.v[i], sizeof(*w->dictionaries.v));
	struct segment_trailer t = { .n_columns = (uint32_t)w->n_columns,
		                     .n_groups = (uint32_t)w->groups.n,
		                     .footer_bytes = (uint32_t)out.len };
	memcpy(t.magic, SEGMENT_MAGIC, sizeof(t.magic));
	t.crc = crc32c(crc32c(0, out.p, out.len), &t, offsetof(struct segment_trailer, crc));
	(void)buf_add(&out, &t, sizeof(t));
	if (out.overflow)
		return err_set(err, -EINVAL, "Cannot write segment %s: its footer exceeds %d bytes",
		               w->path, SEGMENT_FOOTER_MAX);
	rc = append(w, &out, err);
	*ret_bytes = w->bytes;
	*ret_crc = w->crc;
	return rc;
}
