/* Appends row groups to a segment, then its footer. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>

#include "engine/common/segment/segment_priv.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/vec.h"

enum { VALUES_BYTES = 2048 };

struct group {
	uint32_t rows;
	struct segment_page_info *pages;
	VEC(struct segment_field) fields;
};

struct segment_writer {
	char *path;
	const struct segment_column *columns;
	size_t n_columns;
	pthread_mutex_t lock; /* of what follows */
	VEC(struct group) groups;
	struct buf *values; /* by column: a NUL, then segment_column.values; overflow: too many */
	uint64_t bytes;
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
	vec_free(&w->groups);
	free(w->values);
	free(w->path);
	free(w);
}

size_t segment_writer_reserve(struct segment_writer *w, uint32_t rows)
{
	pthread_mutex_lock(&w->lock);
	size_t group = w->groups.n;
	vec_push(&w->groups, (struct group){ .rows = rows,
	                                     .pages = xcalloc(w->n_columns,
	                                                      sizeof(struct segment_page_info)) });
	pthread_mutex_unlock(&w->lock);
	return group;
}

static void merge_values(struct buf *values, const struct segment_encoder *e)
{
	char needle[UINT8_MAX + 2] = "";
	size_t n;
	const struct str *distinct = segment_encoder_distinct(e, &n);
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
	w->crc = crc32c(w->crc, bytes->p, bytes->len);
	return 0;
}

static int encode_column(struct segment_encoder *e, struct segment_column column, size_t at,
                         struct segment_values values, struct group *g, struct buf *out,
                         struct err *err)
{
	_cleanup_(segment_split_freep) struct segment_split *split =
		column.split && column.kind == SEGMENT_BYTES && !column.indexed
			? segment_split_new(column.type, values, g->rows)
			: NULL;
	struct segment_page_info *info = &g->pages[at];
	int rc = segment_encode(e, &column, split ? segment_split_skeletons(split) : values, out,
	                        info, err);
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

int segment_writer_group(struct segment_writer *w, size_t group, segment_values_fn get, void *arg,
                         struct err *err)
{
	pthread_mutex_lock(&w->lock);
	struct group g = w->groups.v[group];
	pthread_mutex_unlock(&w->lock);
	_cleanup_(segment_encoder_freep) struct segment_encoder *e = segment_encoder_new(g.rows);
	_cleanup_buf_ struct buf out = BUF_INIT(SIZE_MAX / 4);
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < w->n_columns; i++) {
		rc = encode_column(e, w->columns[i], i, get(arg, i), &g, &out, err);
		pthread_mutex_lock(&w->lock);
		w->values[i].overflow |= g.pages[i].fields > 0;
		merge_values(&w->values[i], e);
		pthread_mutex_unlock(&w->lock);
	}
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
	struct segment_trailer t = { .n_columns = (uint32_t)w->n_columns,
		                     .n_groups = (uint32_t)w->groups.n,
		                     .footer_bytes = (uint32_t)out.len };
	memcpy(t.magic, SEGMENT_MAGIC, sizeof(t.magic));
	t.crc = crc32c(crc32c(0, out.p, out.len), &t, offsetof(struct segment_trailer, crc));
	(void)buf_add(&out, &t, sizeof(t));
	if (out.overflow)
		return err_set(err, -EINVAL, "Cannot write segment %s: its footer exceeds %d bytes",
		               w->path, SEGMENT_FOOTER_MAX);
	int rc = append(w, &out, err);
	*ret_bytes = w->bytes;
	*ret_crc = w->crc;
	return rc;
}
