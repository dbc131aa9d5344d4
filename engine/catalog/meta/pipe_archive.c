#include "engine/catalog/meta/pipe_archive.h"

#include <stdlib.h>
#include <string.h>

#include "engine/catalog/state/load_job.h"
#include "engine/common/s3/sign.h"
#include "lib/base/mem.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

/* Characters of base64(MD5()) of the key, the ETag and the content's MD5. A new file is skipped only if 108 bits collide. */
enum { KEY = 12, VERSION = 6, SIZE = KEY + 2 * VERSION };
enum { SLACK_SHARE = 10, CHUNK_FILES_MAX = 20000 };

struct meta_pipe_fingerprint {
	char text[SIZE];
	uint32_t chunk;
};

static void digest(const char *text, char *out, size_t n)
{
	unsigned char md5[S3_MD5_BYTES];
	s3_sign_md5(str_of(text), md5);
	autofree char *encoded = data_base64_encode((struct str){ (const char *)md5, sizeof(md5) });
	memcpy(out, encoded, n);
}

static struct meta_pipe_fingerprint fingerprint(const char *key, const json_t *file)
{
	struct meta_pipe_fingerprint f = { 0 };
	digest(key, f.text, KEY);
	digest(data_text(file, "etag"), f.text + KEY, VERSION);
	digest(data_text(file, "md5"), f.text + KEY + VERSION, VERSION);
	return f;
}

static int by_key(const void *a, const void *b)
{
	return memcmp(a, b, KEY);
}

static int by_key_newest_first(const void *left, const void *right)
{
	const struct meta_pipe_fingerprint *a = left, *b = right;
	int order = by_key(a, b);
	return order ? order : (a->chunk < b->chunk) - (a->chunk > b->chunk);
}

static void add_chunks(struct meta_pipe_archive *a, const json_t *chunks)
{
	size_t distinct = 0;
	for (; a->chunks < json_object_size(chunks); a->chunks++) {
		autofree char *name = xasprintf("%zu", a->chunks);
		struct str text = data_str(json_object_get(chunks, name));
		a->sorted =
			xreallocarray(a->sorted, a->n + text.len / SIZE + 1, sizeof(*a->sorted));
		for (size_t at = 0; at + SIZE <= text.len; at += SIZE) {
			memcpy(a->sorted[a->n].text, text.p + at, SIZE);
			a->sorted[a->n++].chunk = (uint32_t)a->chunks;
		}
	}
	qsort(a->sorted, a->n, sizeof(*a->sorted), by_key_newest_first);
	for (size_t i = 0; i < a->n; i++)
		if (!i || by_key(&a->sorted[i], &a->sorted[distinct - 1]) != 0)
			a->sorted[distinct++] = a->sorted[i];
	a->n = distinct;
}

void meta_pipe_archive_release(struct meta_pipe_archive *a)
{
	free(a->sorted);
}

static const char *find_key(struct meta_pipe_archive *a, const json_t *is, const json_t *object,
                            struct meta_pipe_fingerprint *ret_own)
{
	const json_t *chunks = data_get(is, "archive.chunks");
	const char *key = data_text(object, "key");
	if (a->chunks < json_object_size(chunks))
		add_chunks(a, chunks);
	if (!a->n || json_object_get(json_object_get(is, "seen"), key))
		return NULL;
	*ret_own = fingerprint(key, object);
	return bsearch(ret_own, a->sorted, a->n, sizeof(*ret_own), by_key);
}

bool meta_pipe_archive_has_key(struct meta_pipe_archive *a, const json_t *is, const json_t *object)
{
	struct meta_pipe_fingerprint f;
	return find_key(a, is, object, &f) != NULL;
}

bool meta_pipe_archive_has(struct meta_pipe_archive *a, const json_t *is, const json_t *object)
{
	struct meta_pipe_fingerprint f;
	const char *found = find_key(a, is, object, &f);
	return found && (memcmp(found + KEY, f.text + KEY, VERSION) == 0 ||
	                 (*data_text(object, "md5") &&
	                  memcmp(found + KEY + VERSION, f.text + KEY + VERSION, VERSION) == 0));
}

struct loaded {
	const char *key;
	const json_t *file;
	int64_t ts;
};

static int oldest_first(const void *left, const void *right)
{
	const struct loaded *a = left, *b = right;
	return (a->ts > b->ts) - (a->ts < b->ts);
}

json_t *meta_pipe_archive_excess(const json_t *is, size_t limit, json_t *keys)
{
	json_t *seen = json_object_get(is, "seen");
	if (json_object_size(seen) <= limit)
		return NULL;
	autofree struct loaded *all = xcalloc(json_object_size(seen), sizeof(*all));
	size_t n = 0;
	for (void *at = json_object_iter(seen); at; at = json_object_iter_next(seen, at)) {
		const json_t *file = json_object_iter_value(at);
		if (data_is(file, "state", "FINISHED"))
			all[n++] = (struct loaded){ json_object_iter_key(at), file,
				                    data_get_int(file, "ts", 0) };
	}
	if (n <= limit)
		return NULL;
	qsort(all, n, sizeof(*all), oldest_first);
	n -= limit - limit / SLACK_SHARE;
	n = n < CHUNK_FILES_MAX ? n : CHUNK_FILES_MAX;
	autofree char *text = xcalloc(n + 1, SIZE),
		      *name = xasprintf("%zu", json_object_size(data_get(is, "archive.chunks")));
	json_int_t bytes = data_get_int(is, "archive.bytes", 0);
	for (size_t i = 0; i < n; i++) {
		const struct meta_pipe_fingerprint f = fingerprint(all[i].key, all[i].file);
		memcpy(text + i * SIZE, f.text, SIZE);
		bytes += data_get_int(all[i].file, "bytes", 0);
		json_array_append_new(keys, json_string(all[i].key));
	}
	return json_pack("{s:{s:I, s:I, s:{s:s}}}", "archive", "files",
	                 data_get_int(is, "archive.files", 0) + (json_int_t)n, "bytes", bytes,
	                 "chunks", name, text);
}

void meta_pipe_archive_all(json_t *is)
{
	for (;;) {
		_cleanup_json_ json_t *removed = json_pack("{s:[]}", "seen");
		_cleanup_json_ json_t *fields =
			meta_pipe_archive_excess(is, 0, json_object_get(removed, "seen"));
		if (!fields)
			return;
		meta_job_merge(is, fields, removed);
	}
}
