/* CSV and JSON files as batches of records. Only the search for record boundaries is serial; threads split their own batches. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "engine/common/formats/literal.h"
#include "engine/common/types/json.h"
#include "engine/executor/runtime/load_priv.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { BATCH_BYTES = 4 * 1024 * 1024, RESIDENT_BYTES = 8 * 1024 * 1024 };

struct origin {
	int64_t first_row;
	size_t file;
	struct records_frame frame;
};

struct duck_load_text {
	VEC(struct str) files; /* mapped */
	bool framed;
	pthread_mutex_t lock;
	struct records records;
	size_t opened, resident;
	struct str rest; /* of the current file */
	VEC(struct origin) origins;
};

int duck_load_text_open(struct duck_load *l, struct err *err)
{
	struct duck_load_text *t = l->text = xcalloc(1, sizeof(*t));
	(void)pthread_mutex_init(&t->lock, NULL);
	t->framed = data_get_bool(l->options, "framed", false);
	for (size_t i = 0; i < l->paths.n; i++) {
		_cleanup_(fd_closep) int fd = open(l->paths.v[i], O_RDONLY | O_CLOEXEC);
		struct stat st;
		if (fd < 0 || fstat(fd, &st) < 0)
			return err_errno(err, "could not open the file to load");
		size_t len = (size_t)st.st_size;
		void *p = len ? mmap(NULL, len, PROT_READ, MAP_PRIVATE, fd, 0) : NULL;
		if (p == MAP_FAILED)
			return err_errno(err, "could not map the file to load");
		vec_push(&t->files, (struct str){ p, len });
	}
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
	vec_free(&t->origins);
	free(t);
}

void duck_load_text_rewind(struct duck_load *l)
{
	struct duck_load_text *t = l->text;
	records_init(&t->records, l->json, l->options, l->fields.n);
	t->opened = t->rest.len = t->origins.n = 0;
}

char *duck_load_text_origin(const struct duck_load *l, int64_t row)
{
	size_t n = l->text ? l->text->origins.n : 0;
	while (n && l->text->origins.v[n - 1].first_row > row)
		n--;
	const struct origin *o = n ? &l->text->origins.v[n - 1] : NULL;
	if (o && l->text->framed)
		return xasprintf("partition %d, offset %" PRId64 ": ", o->frame.partition,
		                 o->frame.offset);
	const json_t *name = o ? json_array_get(data_get(l->options, "names"), o->file) : NULL;
	return xasprintf("%s%s", data_str(name).p, name ? ": " : "");
}

/* Keeps the resident size independent of the file's. Pages that are still in use come back from the page cache. */
static void release_pages(struct duck_load_text *t)
{
	const struct str *file = t->opened ? &t->files.v[t->opened - 1] : NULL;
	if (file && file->len)
		(void)madvise((void *)(uintptr_t)file->p, file->len, MADV_DONTNEED);
	t->resident = 0;
}

static int next_document(struct duck_load_text *t, int64_t first_row, struct err *err)
{
	size_t header = t->framed ? sizeof(struct records_frame) : 0;
	while (t->rest.len <= header) {
		if (t->opened == t->files.n)
			return RECORDS_END;
		release_pages(t);
		t->rest = t->files.v[t->opened++];
	}
	struct origin origin = { .first_row = first_row, .file = t->opened - 1 };
	struct str document = { t->rest.p + header, t->rest.len - header };
	memcpy(&origin.frame, t->rest.p, header);
	if (t->framed && origin.frame.bytes < document.len)
		document.len = origin.frame.bytes;
	t->rest = (struct str){ document.p + document.len, t->rest.len - header - document.len };
	vec_push(&t->origins, origin);
	return records_open(&t->records, document, err);
}

int duck_load_text_next(struct duck_load *l, struct duck_load_batch *b, struct err *err)
{
	struct duck_load_text *t = l->text;
	size_t bytes = 0;
	int rc = 0;
	(void)pthread_mutex_lock(&t->lock);
	int64_t row = l->rows_before + l->total;
	if (t->resident > RESIDENT_BYTES)
		release_pages(t);
	for (b->n = 0; rc == 0 && b->n < XCHG_BLOCK_ROWS && bytes < BATCH_BYTES;) {
		rc = records_next(&t->records, &b->records[b->n], err);
		if (rc == 0) {
			b->rows[b->n] = ++row;
			b->lines[b->n] = t->records.line;
			bytes += b->records[b->n++].len;
		} else if (rc == RECORDS_END) {
			rc = next_document(t, row + 1, err);
		}
		if (rc < 0 && t->framed) { /* the next message is unaffected */
			duck_load_reject(l, ++row, xstrdup(err->msg));
			rc = 0;
		}
	}
	if (rc < 0) {
		autofree char *origin = duck_load_text_origin(l, row + 1);
		(void)err_set(err, rc, "%s%s (row %" PRId64 ")", origin, err->msg, row + 1);
	}
	t->resident += bytes;
	l->total = row - l->rows_before;
	(void)pthread_mutex_unlock(&t->lock);
	return rc < 0 ? rc : 0;
}

static bool csv_row(struct duck_load *l, struct duck_load_batch *b, size_t i)
{
	size_t n = csv_split(&l->text->records.csv, b->records[i],
	                     buf_reserve(b->scratch, b->records[i].len), b->values, l->fields.n);
	if (n == l->fields.n)
		return true;
	autofree char *text = duck_load_excerpt(b->records[i]);
	autofree char *why =
		n == CSV_MALFORMED
			? xstrdup("a closing quote is not followed by the column separator")
			: xasprintf("Expected Number of Columns: %zu Found: %zu", l->fields.n, n);
	duck_load_reject(l, b->rows[i],
	                 xasprintf("line %" PRId64 ": %s. Row: %s",
	                           b->lines[i] + data_get_int(l->options, "lines_before", 0), why,
	                           text));
	return false;
}

static bool json_row(struct duck_load *l, struct duck_load_batch *b, size_t i)
{
	struct str record = b->records[i], rest = STR_LIT(""), key, value;
	size_t n = l->fields.n, at = 0;
	bool has_paths = false;
	for (size_t f = 0; f < n; f++) {
		const char *path = l->fields.v[f].path;
		b->values[f] = (struct str){ 0 };
		if (!path)
			continue;
		has_paths = true;
		buf_reset(&b->scratch[f]);
		if (types_json_find(record, str_of(path), &value))
			b->values[f] = value;
		else if (types_json_find_each(record, str_of(path), &b->scratch[f]))
			b->values[f] = buf_str(&b->scratch[f]);
	}
	if (!literal_open(record, "{}", &rest) && !has_paths) {
		autofree char *text = duck_load_excerpt(record);
		duck_load_reject(l, b->rows[i],
		                 xasprintf("expected a JSON object, found %s (row %" PRId64 ")",
		                           text, b->rows[i]));
		return false;
	}
	while (literal_next(&rest, &key, &value)) {
		key = literal_text(key, &b->scratch[n]);
		/* Keys usually come in column order, so the search resumes after the last match. */
		for (size_t tried = 0; tried < n; tried++) {
			size_t f = at;
			at = at + 1 < n ? at + 1 : 0;
			if (!b->values[f].p && !l->fields.v[f].path &&
			    str_eq(l->fields.v[f].key, key)) {
				b->values[f] = value;
				break;
			}
		}
	}
	return true;
}

bool duck_load_text_row(struct duck_load *l, struct duck_load_batch *b, size_t i)
{
	return l->json ? json_row(l, b, i) : csv_row(l, b, i);
}
