/* Objects in object storage, read through the data cache. Ranges are downloaded to a temporary file first, so a download that
 * stalls or fails does not affect other readers of the cached file. */
#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <unistd.h>

#include "engine/common/formats/field.h"
#include "engine/common/formats/parquet.h"
#include "engine/worker/node/donor.h"
#include "engine/worker/node/stream.h"
#include "engine/worker/node/transcode.h"
#include "engine/worker/node/warm.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum {
	SMALL = 1024 * 1024, /* bytes of an object that is fetched whole, in one request */
	/* The tail that is fetched first. It covers most footers, and what DuckDB reads while it plans. */
	TAIL_MIN = 64 * 1024,
	TAIL_MAX = 256 * 1024,
	TAIL_SHARE = 128,
	REQUEST_MIN = 32 * 1024, /* Bloom filters and page headers are read in tiny steps */
	CLAIM_MS = 5,
};

struct load {
	struct node_ctx *ctx;
	struct store_cache *cache;
	const struct node_object *object;
	const struct s3_target *s3;
	struct s3_target lake_s3;
	const char *key;
	char *name; /* in the cache */
	struct s3_object known;
	const json_t *hot_columns; /* those to be cached as a segment; may be NULL */
	struct store_cached *cached;
	int fd, staged;               /* the cached file, and the download of its holes */
	struct store_holes holes;     /* within what is needed */
	const atomic_bool *abandoned; /* of a read-ahead */
};

/* A reader that cannot stream an uncached object gets a copy of its own, which is deleted after use. */
static bool is_private(const struct node_ctx *c, const struct node_object *o)
{
	return o->uncached && !c->stream;
}

static int load_init(struct load *l, struct node_ctx *c, const struct node_object *o,
                     struct err *err)
{
	*l = (struct load){ .ctx = c,
		            .cache = c->node->cache,
		            .object = o,
		            .s3 = o->lake ? &l->lake_s3 : o->s3,
		            .key = data_text(o->object, "key"),
		            .known = { .bytes = data_get_int(o->object, "bytes", 0) },
		            .fd = -1,
		            .staged = -1 };
	data_get_copy(o->object, "etag", l->known.etag, sizeof(l->known.etag));
	/* Each segment of an external table is a scan of its own, which a small file is not worth. */
	if (!o->packed && !o->uncached && json_array_size(o->columns) &&
	    !(o->owner && l->known.bytes < SMALL))
		l->hot_columns = o->columns;
	int rc = o->lake ? node_lake_target(o, &l->lake_s3, err) : 0;
	if (rc == 0)
		l->name = xasprintf("%s\n%s%s\n%s\n%s", l->key,
		                    is_private(c, o) ? c->scratch
		                    : o->owner       ? o->owner
		                                     : "",
		                    l->s3->endpoint, l->s3->bucket, l->known.etag);
	return rc;
}

static void load_release(struct load *l)
{
	fd_closep(&l->fd);
	fd_closep(&l->staged);
	if (l->cached)
		store_cache_release(l->cache, l->cached);
	store_holes_release(&l->holes);
	s3_target_free(&l->lake_s3);
	free(l->name);
}

static bool load_stop(void *arg)
{
	const struct load *l = arg;
	return (l->abandoned && *l->abandoned) || node_ctx_should_stop(l->ctx);
}

static int download(struct load *l, const struct s3_range *ranges, size_t n, int fd,
                    struct err *err)
{
	struct s3_wait wait = node_s3_wait(l->ctx);
	wait.should_stop = load_stop;
	wait.arg = l;
	struct s3_client *client = node_s3_take(l->ctx->node, err);
	if (!client)
		return -EIO;
	int rc = s3_get_ranges(client, l->s3, l->key, &l->known, ranges, n, fd, &wait, err);
	node_s3_give(l->ctx->node, client);
	return rc;
}

static int load_whole(void *arg, int fd, struct err *err)
{
	struct load *l = arg;
	return l->known.bytes ? download(l, &(struct s3_range){ 0, l->known.bytes }, 1, fd, err)
	                      : 0;
}

/* Also gives up the claims of the previous descriptor. */
static int reopen(struct load *l, struct err *err)
{
	fd_closep(&l->fd);
	l->fd = open(store_cached_path(l->cached), O_RDWR | O_CLOEXEC);
	if (l->fd < 0 && errno == ENOENT)
		store_cache_condemn(l->cache, l->cached);
	return l->fd < 0 ? err_set(err, -EIO, "could not open %s: %s", store_cached_path(l->cached),
	                           strerror(errno))
	                 : 0;
}

/* An object that is not cached is downloaded if `whole`, and otherwise starts as one hole. */
static int pin(struct load *l, bool whole, struct err *err)
{
	const struct store_cache_ask ask = { .name = l->name,
		                             .bytes = l->known.bytes,
		                             .load = whole ? load_whole : NULL,
		                             .should_stop = load_stop,
		                             .arg = l,
		                             .by = l->ctx->by };
	int rc = l->cached ? 0 : store_cache_get(l->cache, &ask, &l->cached, err);
	if (rc < 0)
		return rc;
	store_cached_read_by(l->cached, l->ctx->id.query);
	return reopen(l, err);
}

static struct s3_range aligned(int64_t at, int64_t end, int64_t size)
{
	return (struct s3_range){ MAX(at, 0) / STORE_SPARSE_BLOCK * STORE_SPARSE_BLOCK,
		                  MIN(roundup(end, STORE_SPARSE_BLOCK), size) };
}

static void refresh_holes(struct load *l)
{
	_cleanup_(store_holes_release) struct store_holes before = l->holes;
	l->holes = (struct store_holes){ 0 };
	for (size_t i = 0; i < before.ranges.n; i++)
		store_sparse_holes(l->fd, before.ranges.v[i], &l->holes);
}

/* Downloads l->holes to l->staged. Tasks that miss the same range share a download, which may leave fewer holes. */
static int stage(struct load *l, struct err *err)
{
	for (int64_t claimed = -1; l->holes.bytes && l->holes.ranges.v[0].at != claimed;
	     refresh_holes(l)) {
		if (store_sparse_claim(l->fd, l->holes.ranges.v[0].at, 1))
			claimed = l->holes.ranges.v[0].at;
		else if (load_stop(l))
			return err_set(err, -ECANCELED, "cancelled");
		else
			clock_sleep_ms(CLAIM_MS);
	}
	if (!l->holes.bytes)
		return 0;
	autofree char *path = xasprintf("%s/XXXXXX", store_cache_making(l->cache));
	l->staged = mkostemp(path, O_CLOEXEC);
	if (l->staged < 0 || unlink(path) < 0)
		return err_errno(err, "%s", path);
	return download(l, l->holes.ranges.v, l->holes.ranges.n, l->staged, err);
}

static int fill_holes(struct load *l, struct err *err)
{
	if (!l->holes.bytes)
		return 0;
	int rc = stage(l, err);
	if (rc == 0)
		rc = store_cache_fill(l->cache, l->cached, l->staged, &l->holes, true, err);
	fd_closep(&l->staged);
	store_holes_release(&l->holes);
	return rc < 0 ? rc : reopen(l, err);
}

static int fetch_tail(struct load *l, int64_t bytes, struct err *err)
{
	int64_t size = l->known.bytes;
	store_sparse_holes(l->fd, aligned(size - bytes, size, size), &l->holes);
	return fill_holes(l, err);
}

static int fetch_footer(struct load *l, struct err *err)
{
	int64_t bytes = MAX(l->known.bytes / TAIL_SHARE, TAIL_MIN);
	int rc = fetch_tail(l, MIN(bytes, TAIL_MAX), err);
	if (rc == 0 && parquet_footer_bytes(l->fd, l->known.bytes, &bytes, NULL) == 0)
		rc = fetch_tail(l, bytes, err);
	return rc;
}

static bool read_footer(int fd, int64_t size, struct buf *out)
{
	int64_t bytes = PARQUET_TAIL;
	return store_sparse_has(fd, size - bytes, size) &&
	       parquet_footer_bytes(fd, size, &bytes, NULL) == 0 &&
	       store_sparse_has(fd, size - bytes, size) &&
	       parquet_footer_read(fd, size, out, NULL) == 0;
}

/* Appends the holes in these columns and returns the columns' size. Without a usable footer the whole file counts. */
static int64_t find_missing(int fd, int64_t size, const json_t *columns, struct store_holes *out)
{
	size_t n = json_array_size(columns), n_ranges = 0;
	_cleanup_buf_ struct buf footer = { 0 };
	autofree const char **names = xcalloc(n + 1, sizeof(*names));
	autofree struct parquet_range *ranges = NULL;
	int64_t bytes = 0;
	if (!n || store_sparse_has(fd, 0, size))
		return size;
	for (size_t i = 0; i < n; i++)
		names[i] = data_get_str(json_array_get(columns, i), "name");
	if (!read_footer(fd, size, &footer) ||
	    parquet_ranges(buf_str(&footer), size, names, n, &ranges, &n_ranges, NULL) != 0) {
		store_sparse_holes(fd, (struct s3_range){ 0, size }, out);
		return size;
	}
	for (size_t i = 0; i < n_ranges; i++) {
		store_sparse_holes(fd, (struct s3_range){ ranges[i].at, ranges[i].end }, out);
		bytes += ranges[i].end - ranges[i].at;
	}
	return bytes;
}

bool node_object_has(const char *path, int64_t size, const json_t *columns)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	_cleanup_(store_holes_release) struct store_holes holes = { 0 };
	if (fd >= 0)
		(void)find_missing(fd, size, columns, &holes);
	return fd >= 0 && !holes.bytes;
}

/* Complete columns are read without the worker's help, and can become a segment. */
static bool worth_completing(const struct load *l, int64_t column_bytes)
{
	if (l->object->uncached)
		return !l->holes.bytes;
	if (l->object->keyed || l->holes.bytes <= column_bytes / 4)
		return true;
	bool hot = l->hot_columns &&
	           node_transcode_count(l->ctx->node->transcoder, l->name, l->hot_columns, 0);
	return node_stream_may_prefetch(l->ctx->stream, l->holes.bytes, hot);
}

static bool fits_whole(const struct load *l)
{
	struct store_cached *found =
		store_cache_find(l->cache, STORE_CACHE_OBJECT, l->name, l->known.bytes);
	if (!found)
		return store_cache_make_room(l->cache, l->known.bytes);
	store_cache_release(l->cache, found);
	return true;
}

/* Makes the columns complete in l->cached, unless it sets *ret_stub. */
static int fetch_columns(struct load *l, char **ret_stub, struct err *err)
{
	const struct node_object *o = l->object;
	struct node_stream *stream = o->columns ? l->ctx->stream : NULL;
	if (!store_cache_sparse(l->cache))
		return pin(l, true, err);
	bool whole = o->whole || (l->known.bytes <= SMALL && !o->uncached && fits_whole(l));
	int rc = pin(l, whole, err);
	if (rc == 0)
		rc = o->whole ? fetch_tail(l, l->known.bytes, err) : fetch_footer(l, err);
	if (rc < 0)
		return rc;
	int64_t bytes = find_missing(l->fd, l->known.bytes, o->columns, &l->holes);
	if (stream &&
	    !(worth_completing(l, bytes) && store_cache_make_room(l->cache, l->holes.bytes)))
		*ret_stub = node_stream_add(stream, o, &l->holes);
	return *ret_stub ? 0 : fill_holes(l, err);
}

static struct store_cached *find_segment(const struct load *l)
{
	struct store_cached *segment =
		l->hot_columns ? node_transcoded(l->ctx->node->transcoder, l->name, l->hot_columns)
			       : NULL;
	if (segment)
		store_cached_read_by(segment, l->ctx->id.query);
	return segment;
}

static int fetch(struct node_ctx *c, const struct node_object *o, struct node_object_file *ret,
                 struct err *err)
{
	_cleanup_(load_release) struct load l;
	struct store_cached *segment = NULL;
	int rc = load_init(&l, c, o, err);
	*ret = (struct node_object_file){ 0 };
	if (rc == 0)
		segment = find_segment(&l);
	if (rc == 0 && !segment && l.hot_columns && !o->lake)
		segment = node_donor_fetch(c, l.name, l.known.bytes, l.hot_columns);
	if (rc == 0 && !segment)
		rc = fetch_columns(&l, &ret->path, err);
	if (l.cached && is_private(c, o))
		store_cache_condemn(l.cache, l.cached);
	if (rc < 0 || ret->path)
		return rc;
	if (!segment && l.hot_columns && o->keyed)
		segment = node_transcode_now(c, l.name, l.known.bytes, l.hot_columns);
	else if (!segment && l.hot_columns)
		node_transcode_later(c->node->transcoder, l.name, l.known.bytes, l.hot_columns);
	ret->native = segment != NULL;
	ret->cached = segment ? segment : TAKE_PTR(l.cached);
	ret->path = xstrdup(store_cached_path(ret->cached));
	return 0;
}

void node_object_add_segment(struct node_ctx *c, const struct s3_target *s3, const char *key,
                             const char *etag, const char *path)
{
	_cleanup_json_ json_t *object = json_pack("{s:s, s:s}", "key", key, "etag", etag);
	const struct node_object o = { .s3 = s3, .object = object };
	_cleanup_(load_release) struct load l;
	struct err err = ERR_INIT;
	struct stat st;
	if (load_init(&l, c, &o, &err) < 0 || stat(path, &st) < 0 ||
	    store_cache_add_segment(l.cache, l.name, path, st.st_size, &err) != 0)
		return;
	struct store_cached *added = store_cache_segment(l.cache, l.name);
	if (!added)
		return;
	node_warmer_add(c->node->warmer, key, store_cached_path(added));
	store_cache_release(l.cache, added);
}

struct store_cached *node_object_segment(struct node_ctx *c, const struct node_object *o)
{
	_cleanup_(load_release) struct load l;
	return load_init(&l, c, o, &(struct err)ERR_INIT) == 0 ? find_segment(&l) : NULL;
}

/* *ret stays NULL if the footer cannot be parsed. */
static int read_fields(struct node_ctx *c, const struct node_object *o, json_t **ret,
                       struct err *err)
{
	_cleanup_(load_release) struct load l;
	_cleanup_buf_ struct buf footer = { 0 };
	int rc = load_init(&l, c, o, err);
	if (rc == 0)
		rc = pin(&l,
		         !store_cache_sparse(l.cache) || (l.known.bytes <= SMALL && fits_whole(&l)),
		         err);
	if (rc == 0)
		rc = fetch_footer(&l, err);
	if (rc == 0 && read_footer(l.fd, l.known.bytes, &footer))
		(void)parquet_fields(buf_str(&footer), ret, &(struct err)ERR_INIT);
	return rc;
}

/* A stored column hides DuckDB's virtual column of the same name. */
static bool hides_row_numbers(const json_t *fields)
{
	return field_by_name(fields, "file_index") || field_by_name(fields, "file_row_number");
}

/* The positions of rows come from a segment, or from DuckDB's virtual columns. */
static int fetch_numbered(struct node_ctx *c, const struct node_object *o,
                          struct node_object_file *ret, struct err *err)
{
	struct store_cached *segment = node_object_segment(c, o);
	struct node_object wanted = *o;
	_cleanup_json_ json_t *fields = NULL;
	if (segment) {
		*ret = (struct node_object_file){ xstrdup(store_cached_path(segment)), segment,
			                          .native = true };
		return 0;
	}
	int rc = read_fields(c, o, &fields, err);
	wanted.keyed = !fields;
	if (rc == 0)
		rc = fetch(c, &wanted, ret, err);
	if (rc < 0 || ret->native)
		return rc;
	ret->stored = hides_row_numbers(fields) ? json_array() : NULL;
	DATA_EACH(field, ret->stored ? fields : NULL)
		json_array_append(ret->stored, json_object_get(field, "name"));
	if (fields)
		return 0;
	if (ret->cached)
		store_cache_release(c->node->cache, ret->cached);
	free(ret->path);
	return err_set(err, -EIO, "could not number the rows of object %s: its footer is damaged",
	               data_text(o->object, "key"));
}

int node_object_fetch(struct node_ctx *c, const struct node_object *o, struct node_object_file *ret,
                      struct err *err)
{
	_cleanup_json_ json_t *fields = NULL;
	*ret = (struct node_object_file){ 0 };
	if (o->numbered)
		return fetch_numbered(c, o, ret, err);
	int rc = o->keys ? read_fields(c, o, &fields, err) : 0;
	if (rc < 0 || !fields || hides_row_numbers(fields))
		return rc < 0 ? rc : fetch(c, o, ret, err);
	_cleanup_json_ json_t *columns = json_array();
	struct node_object of_keys = *o, rest = *o;
	struct node_object_file keys;
	DATA_EACH(column, o->columns)
		if (data_has(o->keys, data_text(column, "name")))
			json_array_append_new(columns, json_deep_copy(column));
	of_keys.columns = columns;
	rest.keyed = false;
	rc = fetch(c, &of_keys, &keys, err);
	if (rc == 0)
		rc = fetch(c, &rest, ret, err);
	if (rc == 0 && keys.native && !ret->native)
		ret->keys = keys.cached;
	else if (keys.cached)
		store_cache_release(c->node->cache, keys.cached);
	free(keys.path);
	return rc;
}

/* Sends the bytes from *at up to `end`, as far as they were requested. */
static int send_until(const struct node_read *r, int fd, int64_t *at, int64_t end, struct err *err)
{
	const struct s3_range part = { *at, MIN(end, r->range.end) };
	*at = MAX(*at, part.end);
	return part.at < part.end ? r->send(r->arg, fd, part, err) : 0;
}

int node_object_read(struct node_ctx *c, const struct node_object *o, const struct node_read *r,
                     struct err *err)
{
	_cleanup_(load_release) struct load l;
	int64_t at = r->range.at;
	int rc = load_init(&l, c, o, err);
	if (rc < 0)
		return rc;
	if (r->first && l.hot_columns)
		(void)node_transcode_count(c->node->transcoder, l.name, l.hot_columns, 1);
	l.cached = store_cache_find(l.cache, STORE_CACHE_OBJECT, l.name, l.known.bytes);
	rc = pin(&l, false, err);
	if (rc < 0)
		return rc;
	if (!store_sparse_has(l.fd, at, r->range.end))
		store_sparse_holes(l.fd,
		                   aligned(at, MAX(r->range.end, at + REQUEST_MIN), l.known.bytes),
		                   &l.holes);
	rc = stage(&l, err);
	for (size_t i = 0; rc == 0 && i < l.holes.ranges.n; i++) {
		rc = send_until(r, l.fd, &at, l.holes.ranges.v[i].at, err);
		if (rc == 0)
			rc = send_until(r, l.staged, &at, l.holes.ranges.v[i].end, err);
	}
	if (rc == 0)
		rc = send_until(r, l.fd, &at, r->range.end, err);
	if (rc == 0 && !o->uncached) /* the scan has its bytes, whether or not they can be cached */
		(void)store_cache_fill(l.cache, l.cached, l.staged, &l.holes, false, NULL);
	return rc;
}

void node_object_read_ahead(struct node_ctx *c, const struct node_object *o, struct s3_range range,
                            const atomic_bool *abandoned)
{
	_cleanup_(load_release) struct load l;
	struct err err = ERR_INIT;
	if (load_init(&l, c, o, &err) < 0)
		return;
	l.abandoned = abandoned;
	l.cached = store_cache_find(l.cache, STORE_CACHE_OBJECT, l.name, l.known.bytes);
	if (!l.cached || reopen(&l, &err) < 0 ||
	    !store_sparse_claim(l.fd, range.at, range.end - range.at))
		return;
	store_sparse_holes(l.fd, range, &l.holes);
	if (store_cache_make_room(l.cache, l.holes.bytes) && stage(&l, &err) == 0)
		(void)store_cache_fill(l.cache, l.cached, l.staged, &l.holes, false, NULL);
}
