/* CSV and JSON files as batches of records. Only the search for record boundaries is serial; threads split their own batches. */
#include <errno.h>
#include <inttypes.h>
#include <sys/mman.h>

#include "engine/common/formats/literal.h"
#include "engine/common/formats/typed.h"
#include "engine/common/types/json.h"
#include "engine/executor/load/load_priv.h"
#include "lib/data/json.h"

enum { BATCH_BYTES = 4 * 1024 * 1024, RESIDENT_BYTES = 8 * 1024 * 1024 };

struct duck_load_text {
	VEC(struct str) files; /* mapped */
	bool framed, ragged;
	size_t omitted; /* the AUTO_INCREMENT field, if the CSV rows lack it; else DUCK_NO_FIELD */
	struct csv_dialect csv;
};

struct duck_load_cursor {
	pthread_mutex_t lock;
	struct records records;
	size_t opened, documents, resident;
	struct str rest;            /* of the current file */
	struct records_frame frame; /* of the current document */
	int64_t row;
};

static const json_t *file_at(const struct duck_load *l, size_t i)
{
	return json_array_get(json_object_get(l->options, "files"), i);
}

/* Without a column list, StarRocks expects no field for an AUTO_INCREMENT column. The first rows tell whether they have one. */
static size_t omitted_field(const struct duck_load *l)
{
	enum { ROWS = 100 };
	const struct duck_load_text *t = l->text;
	size_t field = DUCK_NO_FIELD, shorter = 0;
	for (size_t i = 0; i < l->table.n; i++)
		field = l->table.columns[i].first_id ? l->table.columns[i].field : field;
	if (field >= l->stored_fields || l->json || t->framed || t->ragged || !t->files.n ||
	    !t->files.v->len || data_get(l->options, "columns.0"))
		return DUCK_NO_FIELD;
	struct duck_load_cursor *c = duck_load_cursor_new(l);
	autofree struct str *values = xcalloc(l->stored_fields, sizeof(*values));
	struct err ignored = ERR_INIT;
	struct str record;
	bool full = records_open(&c->records, t->files.v[0], &ignored) != 0;
	for (size_t i = 0; !full && i < ROWS && records_next(&c->records, &record, &ignored) == 0;
	     i++) {
		autofree char *scratch = xmalloc(record.len + 1);
		size_t n = csv_split(&t->csv, record, scratch, values, l->stored_fields);
		full = n == l->stored_fields;
		shorter += n == l->stored_fields - 1;
	}
	free(c);
	return shorter && !full ? field : DUCK_NO_FIELD;
}

int duck_load_text_open(struct duck_load *l, struct err *err)
{
	struct duck_load_text *t = l->text = xcalloc(1, sizeof(*t));
	t->framed = data_get_bool(l->options, "framed", false);
	t->ragged = data_get_bool(l->options, "ragged", false);
	csv_dialect_init(&t->csv, l->options);
	for (size_t i = 0; i < l->paths.n; i++) {
		struct str file;
		if (duck_load_map(&l->task->session, l->paths.v[i],
		                  data_text(file_at(l, i), "shown"), &file, err) < 0)
			return err->code;
		vec_push(&t->files, file);
	}
	t->omitted = omitted_field(l);
	return 0;
}

void duck_load_text_free(struct duck_load_text *t)
{
	if (!t)
		return;
	for (size_t i = 0; i < t->files.n; i++)
		if (t->files.v[i].len)
			(void)munmap((void *)(uintptr_t)t->files.v[i].p, t->files.v[i].len);
	vec_free(&t->files);
	free(t);
}

struct duck_load_cursor *duck_load_cursor_new(const struct duck_load *l)
{
	struct duck_load_cursor *c = xmalloc(sizeof(*c));
	*c = (struct duck_load_cursor){ .lock = PTHREAD_MUTEX_INITIALIZER, .row = l->rows_before };
	records_init(&c->records, l->json, l->options, l->stored_fields);
	return c;
}

const struct duck_load_origin *duck_load_origin_of(const struct duck_load *l, int64_t row)
{
	size_t n = l->origins.n;
	while (n && l->origins.v[n - 1].first_row > row)
		n--;
	return n ? &l->origins.v[n - 1] : NULL;
}

char *duck_load_locate(const struct duck_load *l, int64_t row, const char *message)
{
	const struct duck_load_origin *o = duck_load_origin_of(l, row);
	if (o && l->text && l->text->framed)
		return xasprintf("partition %d, offset %" PRId64 ": %s", o->frame.partition,
		                 o->frame.offset, message);
	if (o && file_at(l, o->file))
		return xasprintf("%s: %s (row %" PRId64 ")",
		                 data_text(file_at(l, o->file), "shown"), message,
		                 row - o->first_row + 1);
	return xasprintf("%s (row %" PRId64 ")", message, row);
}

/* Keeps the resident size independent of the file's. Pages that are still in use come back from the page cache. */
static void release_pages(const struct duck_load_text *t, struct duck_load_cursor *c)
{
	const struct str *file = c->opened ? &t->files.v[c->opened - 1] : NULL;
	if (file && file->len)
		(void)madvise((void *)(uintptr_t)file->p, file->len, MADV_DONTNEED);
	c->resident = 0;
}

static int next_document(struct duck_load *l, struct duck_load_cursor *c, struct err *err)
{
	struct duck_load_text *t = l->text;
	size_t header = t->framed ? sizeof(struct records_frame) : 0;
	while (c->rest.len <= header) {
		if (c->opened == t->files.n)
			return RECORDS_END;
		release_pages(t, c);
		c->rest = t->files.v[c->opened++];
	}
	struct duck_load_origin origin = { .first_row = c->row + 1, .file = c->opened - 1 };
	struct str document = { c->rest.p + header, c->rest.len - header };
	memcpy(&origin.frame, c->rest.p, header);
	c->frame = origin.frame;
	if (t->framed && origin.frame.bytes < document.len)
		document.len = origin.frame.bytes;
	c->rest = (struct str){ document.p + document.len, c->rest.len - header - document.len };
	(void)pthread_mutex_lock(&l->lock);
	if (c->documents++ == l->origins.n)
		vec_push(&l->origins, origin);
	(void)pthread_mutex_unlock(&l->lock);
	if (origin.frame.rejected)
		return err_set(err, -EINVAL, "%.*s", STR_ARG(document));
	return records_open(&c->records, document, err);
}

/* The two halves of an update that changes the key stay in one batch, so that they can fail together. */
static bool is_full(const struct duck_load *l, const struct duck_load_cursor *c, size_t rows,
                    size_t bytes)
{
	struct records_frame next;
	if (rows + l->typed_rows < XCHG_BLOCK_ROWS && bytes < BATCH_BYTES)
		return false;
	if (!l->typed_rows || rows == XCHG_BLOCK_ROWS || c->rest.len < sizeof(next))
		return true;
	memcpy(&next, c->rest.p, sizeof(next));
	return next.partition != c->frame.partition || next.offset != c->frame.offset;
}

int duck_load_text_next(struct duck_load *l, struct duck_load_cursor *c, struct duck_load_batch *b,
                        struct err *err)
{
	size_t bytes = 0;
	int rc = 0;
	(void)pthread_mutex_lock(&c->lock);
	if (c->resident > RESIDENT_BYTES)
		release_pages(l->text, c);
	for (b->n = 0; rc == 0 && !is_full(l, c, b->n, bytes);) {
		rc = records_next(&c->records, &b->records[b->n], err);
		if (rc == 0) {
			b->rows[b->n] = ++c->row;
			b->lines[b->n] = c->records.line;
			bytes += b->records[b->n++].len;
		} else if (rc == RECORDS_END && (!b->n || l->stored_fields == l->fields.n)) {
			rc = next_document(l, c, err);
		}
		if (rc < 0 && l->text->framed) { /* the next message is unaffected */
			duck_load_reject(l, ++c->row, xstrdup(err->msg));
			rc = 0;
		}
	}
	if (rc < 0) {
		(void)pthread_mutex_lock(&l->lock);
		autofree char *message = duck_load_locate(l, c->row + 1, err->msg);
		(void)pthread_mutex_unlock(&l->lock);
		(void)err_set(err, rc, "%s", message);
	}
	b->path_values = json_object_get(file_at(l, c->opened - 1), "values");
	c->resident += bytes;
	l->total = c->row - l->rows_before;
	(void)pthread_mutex_unlock(&c->lock);
	return rc < 0 ? rc : 0;
}

static const char *field_count_hint(const struct duck_load *l, struct str record, size_t found)
{
	if (found == 1)
		return "; check the column separator and the format";
	bool quoted = l->text->csv.enclose == CSV_NONE && memchr(record.p, '"', record.len);
	return quoted ? "; set enclose if fields are quoted" : "";
}

static bool csv_row(struct duck_load *l, struct duck_load_batch *b, size_t i)
{
	size_t n =
		csv_split(&l->text->csv, b->records[i], buf_reserve(b->scratch, b->records[i].len),
	                  b->values, l->stored_fields);
	while (l->text->ragged && n < l->stored_fields)
		b->values[n++] = (struct str){ 0 };
	const size_t at = l->text->omitted, expected = l->stored_fields - (at != DUCK_NO_FIELD);
	if (n == expected && at != DUCK_NO_FIELD) {
		memmove(b->values + at + 1, b->values + at, (n - at) * sizeof(*b->values));
		b->values[at] = (struct str){ 0 };
	}
	if (n == expected)
		return true;
	autofree char *text = duck_load_excerpt(b->records[i]);
	autofree char *why =
		n == CSV_MALFORMED
			? xstrdup("a closing quote is not followed by the column separator")
			: xasprintf("Expected Number of Columns: %zu Found: %zu%s", expected, n,
	                            field_count_hint(l, b->records[i], n));
	duck_load_reject(l, b->rows[i],
	                 xasprintf("line %" PRId64 ": %s. Row: %s",
	                           b->lines[i] + data_get_int(l->options, "lines_before", 0), why,
	                           text));
	return false;
}

static struct str find_path(const struct duck_load *l, struct str record, struct str path,
                            struct buf *scratch)
{
	struct str value;
	if (l->typed_rows)
		return typed_find(record, path, scratch);
	buf_reset(scratch);
	return types_json_find(record, path, &value)         ? value
	       : types_json_find_each(record, path, scratch) ? buf_str(scratch)
	                                                     : (struct str){ 0 };
}

/* Typed fields match in any case, but the column's own spelling wins. The first __op is the envelope's. */
static inline bool takes_field(bool typed, struct str column, struct str key, bool has_value)
{
	if (!typed)
		return !has_value && str_eq(column, key);
	return has_value ? str_eq(column, key) && !str_eqs(key, "__op") : str_caseeq(column, key);
}

static bool json_row(struct duck_load *l, struct duck_load_batch *b, size_t i)
{
	struct str record = b->records[i], rest = STR_LIT(""), key, value;
	struct buf *scratch = &b->scratch[l->fields.n];
	const bool typed = l->typed_rows;
	size_t n = l->stored_fields, at = 0;
	bool has_paths = false;
	for (size_t f = 0; f < n; f++) {
		const char *path = l->fields.v[f].path;
		b->values[f] = path ? find_path(l, record, str_of(path), &b->scratch[f])
		                    : (struct str){ 0 };
		has_paths |= path != NULL;
	}
	if (typed && typed_kind(record) == TYPED_RECORD) {
		rest = typed_content(record);
	} else if ((typed || !literal_open(record, "{}", &rest)) && !has_paths) {
		value = typed ? typed_text(record, scratch) : record;
		autofree char *text = duck_load_excerpt(value.p ? value : STR_LIT("null"));
		duck_load_reject(l, b->rows[i],
		                 xasprintf("expected a %s, found %s",
		                           typed ? "record" : "JSON object", text));
		return false;
	}
	while (typed ? typed_next(&rest, &key, &value) : literal_next(&rest, &key, &value)) {
		key = typed ? typed_content(key) : literal_text(key, scratch);
		/* Keys usually come in column order, so the search resumes after the last match. */
		for (size_t tried = 0; tried < n; tried++) {
			size_t f = at;
			at = at + 1 < n ? at + 1 : 0;
			if (!l->fields.v[f].path &&
			    takes_field(typed, l->fields.v[f].key, key, b->values[f].p != NULL)) {
				b->values[f] = value;
				break;
			}
		}
	}
	return true;
}

bool duck_load_text_row(struct duck_load *l, struct duck_load_batch *b, size_t i)
{
	for (size_t f = l->stored_fields; f < l->fields.n; f++) {
		const json_t *value = json_object_get(b->path_values, l->fields.v[f].name);
		b->values[f] = (struct str){ json_string_value(value), json_string_length(value) };
	}
	return l->json ? json_row(l, b, i) : csv_row(l, b, i);
}
