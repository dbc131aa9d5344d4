/* Reads a segment's footer and pages, and verifies their checksums. */
#include <errno.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/segment/segment_priv.h"
#include "lib/base/crc.h"

int segment_read_at(int fd, uint64_t offset, void *to, size_t len, struct err *err)
{
	for (size_t done = 0; done < len;) {
		ssize_t n = pread(fd, (char *)to + done, len - done, (off_t)(offset + done));
		if (n == 0)
			return err_set(err, -EBADMSG, "the file is truncated");
		if (n < 0 && errno != EINTR)
			return err_errno(err, "read");
		done += n > 0 ? (size_t)n : 0;
	}
	return 0;
}

/* A length of two bytes, then bytes that end with a NUL unless there are none. */
static bool take_text(struct str *in, struct str *ret)
{
	uint16_t len;
	if (in->len < sizeof(len))
		return false;
	memcpy(&len, in->p, sizeof(len));
	*ret = (struct str){ in->p + sizeof(len), len };
	if (in->len - sizeof(len) < len || (len && ret->p[len - 1]))
		return false;
	*in = (struct str){ ret->p + len, in->len - sizeof(len) - len };
	return true;
}

static bool parse_columns(struct segment *s, struct str in, struct str *ret_rest)
{
	for (size_t i = 0; i < s->n_columns; i++) {
		struct str name, type, values;
		if (in.len < 2)
			return false;
		unsigned kind = (uint8_t)in.p[0], flags = (uint8_t)in.p[1];
		in = (struct str){ in.p + 2, in.len - 2 };
		if (kind > SEGMENT_BYTES || !take_text(&in, &name) || !take_text(&in, &type) ||
		    !take_text(&in, &values) || !name.len || !type.len)
			return false;
		s->columns[i] = (struct segment_column){ .name = name.p,
			                                 .type = type.p,
			                                 .kind = kind,
			                                 .indexed = flags & SEGMENT_FLAG_INDEXED };
		if (flags & SEGMENT_FLAG_VALUES)
			s->columns[i].values = values;
		s->schema = segment_hash_int((int64_t)(s->schema + kind)) ^
		            segment_hash_bytes(
				    (struct str){ name.p, (size_t)(type.p + type.len - name.p) });
	}
	*ret_rest = in;
	return true;
}

static bool page_is_valid(const struct segment_page_info *p, enum segment_kind kind, uint32_t rows,
                          uint64_t end)
{
	bool strings = p->encoding >= SEGMENT_PLAIN;
	return p->encoding <= SEGMENT_SHARED &&
	       (p->encoding != SEGMENT_SHARED ||
	        (p->stored_bytes > sizeof(uint32_t) && !p->fields)) &&
	       p->codec <= SEGMENT_ZSTD && !p->unknown && !p->inexact &&
	       (!p->fields || kind == SEGMENT_BYTES) &&
	       kind != (strings ? SEGMENT_INT : SEGMENT_BYTES) &&
	       (strings ? p->entries >= 1 && p->entries <= rows
	                : !p->entries && p->min <= p->max) &&
	       p->nulls <= rows && p->bloom_words <= rows && p->raw_bytes <= SEGMENT_PAGE_MAX &&
	       p->stored_bytes <= p->raw_bytes &&
	       (p->codec != SEGMENT_RAW || p->stored_bytes == p->raw_bytes) && p->offset <= end &&
	       p->stored_bytes <= end - p->offset;
}

static bool take_field(struct str *in, uint32_t rows, uint64_t end, struct segment_field *f)
{
	return segment_take(in, f, SEGMENT_FIELD_BYTES) && take_text(in, &f->path) && f->path.len &&
	       f->form <= SEGMENT_DECIMAL &&
	       f->parameter <=
	               (f->form == SEGMENT_DECIMAL ? SEGMENT_DECIMAL_DIGITS : sizeof(int64_t)) &&
	       !f->info.bloom_words && f->info.encoding != SEGMENT_SHARED &&
	       page_is_valid(&f->info, segment_field_kind(f), rows, end);
}

static bool parse_fields(struct segment *s, struct str *in, uint64_t end)
{
	if (!s->n_fields || s->n_fields > in->len / SEGMENT_FIELD_BYTES)
		return !s->n_fields;
	struct segment_field *f = s->fields = xcalloc(s->n_fields, sizeof(*f));
	s->memory += s->n_fields * sizeof(*f);
	for (size_t g = 0; g < s->n_groups; g++)
		for (size_t c = 0; c < s->n_columns; c++)
			for (size_t i = 0; i < s->pages[c * s->n_groups + g].fields; i++, f++)
				if (!take_field(in, s->group_rows[g], end, f) || f->group != g ||
				    f->column != c)
					return false;
	return true;
}

static bool parse_dictionaries(struct segment *s, struct str in, uint64_t end)
{
	struct segment_dictionary_info d;
	const size_t n = in.len / sizeof(d);
	if (!n || n > (size_t)s->n_columns * s->n_groups)
		return !in.len;
	s->dictionaries = xcalloc(n, sizeof(*s->dictionaries));
	s->memory += n * sizeof(*s->dictionaries);
	while (segment_take(&in, &d, sizeof(d))) {
		if (!d.entries || d.entries > SEGMENT_ENTRIES_MAX || d.codec > SEGMENT_ZSTD ||
		    d.raw_bytes > SEGMENT_PAGE_MAX || d.text_bytes > d.raw_bytes ||
		    d.stored_bytes > d.raw_bytes ||
		    (d.codec == SEGMENT_RAW && d.stored_bytes != d.raw_bytes) || d.offset > end ||
		    d.stored_bytes > end - d.offset)
			return false;
		s->dictionaries[s->n_dictionaries++] =
			(struct segment_shared){ .info = d, .lock = PTHREAD_MUTEX_INITIALIZER };
	}
	return !in.len;
}

static bool parse_footer(struct segment *s, size_t len, uint64_t end)
{
	size_t pages = (size_t)s->n_columns * s->n_groups;
	size_t directory = pages * sizeof(*s->pages) + s->n_groups * sizeof(*s->group_rows);
	if (s->n_columns < 1 || s->n_columns > SEGMENT_COLUMNS_MAX || directory > len)
		return false;
	s->pages = (const void *)s->footer;
	s->group_rows = (const void *)(s->pages + pages);
	s->columns = xcalloc(s->n_columns, sizeof(*s->columns));
	s->memory = sizeof(*s) + len + s->n_columns * sizeof(*s->columns);
	struct str rest = { s->footer + directory, len - directory };
	bool valid = parse_columns(s, rest, &rest);
	for (size_t i = 0; i < pages; i++)
		s->n_fields += s->pages[i].fields;
	for (size_t g = 0; valid && g < s->n_groups; g++) {
		uint32_t rows = s->group_rows[g];
		valid = rows >= 1 && rows <= SEGMENT_GROUP_ROWS;
		for (size_t c = 0; valid && c < s->n_columns; c++)
			valid = page_is_valid(&s->pages[c * s->n_groups + g], s->columns[c].kind,
			                      rows, end);
		s->rows += rows;
	}
	return valid && parse_fields(s, &rest, end) && parse_dictionaries(s, rest, end);
}

int segment_open(int fd, struct segment **ret, struct err *err)
{
	struct segment_trailer t;
	struct stat st;
	if (fstat(fd, &st) < 0)
		return err_errno(err, "stat");
	uint64_t end = (uint64_t)st.st_size > sizeof(t) ? (uint64_t)st.st_size - sizeof(t) : 0;
	int rc = segment_read_at(fd, end, &t, sizeof(t), err);
	if (rc < 0)
		return rc;
	if (memcmp(t.magic, SEGMENT_MAGIC, sizeof(t.magic)) != 0 || t.footer_bytes > end ||
	    t.footer_bytes > SEGMENT_FOOTER_MAX)
		return err_set(err, -EBADMSG, "the file is truncated or is not a segment");
	_cleanup_(segment_freep) struct segment *s = xcalloc(1, sizeof(*s));
	s->n_columns = t.n_columns;
	s->bytes = (uint64_t)st.st_size;
	s->n_groups = t.n_groups;
	s->footer = xmalloc(t.footer_bytes + 1);
	end -= t.footer_bytes;
	rc = segment_read_at(fd, end, s->footer, t.footer_bytes, err);
	if (rc < 0)
		return rc;
	uint32_t crc = crc32c(crc32c(0, s->footer, t.footer_bytes), &t,
	                      offsetof(struct segment_trailer, crc));
	if (crc != t.crc || !parse_footer(s, t.footer_bytes, end))
		return err_set(err, -EBADMSG, "the footer is damaged");
	*ret = TAKE_PTR(s);
	return 0;
}

void segment_free(struct segment *s)
{
	for (size_t i = 0; i < s->n_dictionaries; i++)
		segment_home_set(&s->dictionaries[i].home, NULL);
	free(s->dictionaries);
	free(s->columns);
	free(s->fields);
	free(s->footer);
	free(s);
}

int segment_find(const struct segment *s, const char *column)
{
	for (uint32_t i = 0; i < s->n_columns; i++)
		if (strcasecmp(s->columns[i].name, column) == 0)
			return (int)i;
	return -1;
}

static int damaged(const struct segment *s, uint32_t column, uint32_t group, struct err *err)
{
	return err_set(err, -EBADMSG, "column '%s' of row group %u is damaged",
	               s->columns[column].name, group);
}

int segment_read_checked(int fd, uint64_t offset, size_t len, uint32_t crc, size_t headroom,
                         char **ret, struct err *err)
{
	autofree char *memory = xmalloc(headroom + len + SEGMENT_PADDING);
	char *stored = memory + headroom;
	memset(stored + len, 0, SEGMENT_PADDING);
	int rc = segment_read_at(fd, offset, stored, len, err);
	if (rc == 0 && crc32c(0, stored, len) == crc)
		*ret = TAKE_PTR(memory);
	return rc;
}

/* A query of a few rows spends most of its time here, so nothing is copied or hashed twice. *ret stays NULL if the dictionary is
 * damaged. */
static int load_dictionary(struct segment_shared *shared, int fd, struct segment_dictionary **ret,
                           struct err *err)
{
	const struct segment_dictionary_info *info = &shared->info;
	_cleanup_(segment_dictionary_releasep) struct segment_dictionary *d =
		segment_dictionary_new(info->entries, info->raw_bytes);
	autofree char *compressed =
		info->codec == SEGMENT_RAW ? NULL : xmalloc(info->stored_bytes + SEGMENT_PADDING);
	char *stored = compressed ? compressed : d->bytes;
	const int rc = segment_read_at(fd, info->offset, stored, info->stored_bytes, err);
	if (rc < 0 || crc32c(0, stored, info->stored_bytes) != info->crc ||
	    !segment_decode_dictionary(info, stored, d))
		return rc;
	if (shared->id.high)
		d->id = shared->id;
	else
		segment_dictionary_finish(d);
	shared->id = d->id;
	segment_home_set(&shared->home, d);
	*ret = TAKE_PTR(d);
	return 0;
}

/* Of the page that ends there. *ret stays NULL if it is damaged. */
static int read_dictionary(const struct segment *s, int fd, const char *end,
                           struct segment_dictionary **ret, struct err *err)
{
	uint32_t number;
	memcpy(&number, end - sizeof(number), sizeof(number));
	if (number >= s->n_dictionaries)
		return 0;
	struct segment_shared *d = &s->dictionaries[number];
	pthread_mutex_lock(&d->lock);
	*ret = segment_home_get(&d->home);
	const int rc = *ret ? 0 : load_dictionary(d, fd, ret, err);
	pthread_mutex_unlock(&d->lock);
	return rc;
}

static int read_page(const struct segment *s, int fd, const struct segment_page_info *info,
                     uint32_t column, uint32_t group, struct segment_page **ret, struct err *err)
{
	const size_t headroom = segment_headroom(info, s->group_rows[group]);
	const bool shares = info->encoding == SEGMENT_SHARED;
	_cleanup_(segment_dictionary_releasep) struct segment_dictionary *shared = NULL;
	autofree char *stored = NULL;
	int rc = segment_read_checked(fd, info->offset, info->stored_bytes, info->crc, headroom,
	                              &stored, err);
	if (stored && shares)
		rc = read_dictionary(s, fd, stored + info->stored_bytes, &shared, err);
	if (rc < 0)
		return rc;
	struct segment_page *p =
		stored && headroom
			? segment_decode_in_place(info, s->group_rows[group], TAKE_PTR(stored))
		: stored && (shared || !shares)
			? segment_decode(info, s->group_rows[group], stored, shared)
			: NULL;
	if (!p)
		return damaged(s, column, group, err);
	*ret = p;
	return 0;
}

const struct segment_field *segment_fields(const struct segment *s, uint32_t column, uint32_t group,
                                           size_t *ret_n)
{
	size_t low = 0, high = s->n_fields;
	*ret_n = s->pages[(size_t)column * s->n_groups + group].fields;
	while (*ret_n && low < high) {
		size_t middle = (low + high) / 2;
		const struct segment_field *f = &s->fields[middle];
		if (f->group < group || (f->group == group && f->column < column))
			low = middle + 1;
		else
			high = middle;
	}
	return *ret_n ? &s->fields[low] : NULL;
}

int segment_read_field(const struct segment *s, int fd, const struct segment_field *f,
                       struct segment_page **ret, struct err *err)
{
	return read_page(s, fd, &f->info, f->column, f->group, ret, err);
}

int segment_read_below(const struct segment *s, int fd, uint32_t column, uint32_t group,
                       struct str prefix, struct segment_page **ret, struct err *err)
{
	size_t n = 0;
	const struct segment_field *fields = segment_fields(s, column, group, &n);
	autofree struct segment_page *skeletons = NULL;
	int rc = read_page(s, fd, &s->pages[(size_t)column * s->n_groups + group], column, group,
	                   n ? &skeletons : ret, err);
	if (!skeletons)
		return rc;
	struct segment_page *pages[SEGMENT_FIELDS_MAX] = { 0 };
	for (size_t i = 0; rc == 0 && i < n; i++)
		if (segment_path_starts(fields[i].path, prefix))
			rc = segment_read_field(s, fd, &fields[i], &pages[i], err);
	struct segment_page *joined = rc < 0 ? NULL : segment_join(skeletons, fields, pages, n);
	for (size_t i = 0; i < n; i++)
		free(pages[i]);
	if (!joined)
		return rc < 0 ? rc : damaged(s, column, group, err);
	*ret = joined;
	return 0;
}

int segment_read_page(const struct segment *s, int fd, uint32_t column, uint32_t group,
                      struct segment_page **ret, struct err *err)
{
	return segment_read_below(s, fd, column, group, STR_LIT(""), ret, err);
}

int segment_read_bloom(const struct segment_page_info *info, int fd, uint64_t **ret,
                       struct err *err)
{
	size_t bytes = info->bloom_words * sizeof(uint64_t);
	autofree uint64_t *bloom = xmalloc(bytes + sizeof(*bloom));
	int rc = segment_read_at(fd, info->offset + info->stored_bytes, bloom,
	                         bytes + sizeof(*bloom), err);
	if (rc < 0)
		return rc;
	if (crc32c(0, bloom, bytes) != bloom[info->bloom_words])
		return err_set(err, -EBADMSG, "a Bloom filter is damaged");
	*ret = TAKE_PTR(bloom);
	return 0;
}
