/* Objects of a bucket, through the cache: of a large one only the columns that are read, all their pieces at once. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/worker/node/node_priv.h"
#include "engine/common/formats/parquet.h"
#include "engine/worker/node/transcode.h"
#include "lib/base/fd.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum {
	SMALL = 1024 * 1024,   /* bytes of an object that is fetched whole, in one request */
	END_BYTES = 64 * 1024, /* of an object's end, asked for first: most footers are shorter */
};

struct load {
	struct node_ctx *ctx;
	const struct s3_target *s3;
	const char *key;
	struct s3_object known;
	const json_t *columns;
	struct s3_wait wait;
	bool whole;
};

static bool load_stop(void *arg)
{
	const struct load *l = arg;
	return node_ctx_failed(l->ctx) || l->ctx->should_stop(l->ctx->arg);
}

/* Fetches what is not in the file yet. */
static int fetch_missing(struct load *l, const struct parquet_range *all, size_t n, int fd,
                         struct err *err)
{
	VEC(struct s3_range) missing = { 0 };
	for (size_t i = 0; i < n; i++)
		if (!store_cache_has(fd, all[i].at, all[i].end))
			vec_push(&missing, ((struct s3_range){ all[i].at, all[i].end }));
	struct s3_client *client = missing.n ? node_s3_take(l->ctx->node, err) : NULL;
	int rc = missing.n && !client ? -EIO : 0;
	if (client) {
		rc = s3_get_ranges(client, l->s3, l->key, &l->known, missing.v, missing.n, fd,
		                   &l->wait, err);
		node_s3_give(l->ctx->node, client);
	}
	vec_free(&missing);
	return rc;
}

/* The last `bytes` of the file, at least. */
static int fetch_end(struct load *l, int64_t bytes, int fd, struct err *err)
{
	int64_t at = l->known.bytes > bytes ? l->known.bytes - bytes : 0;
	const struct parquet_range end = { at / PARQUET_ALIGN * PARQUET_ALIGN, l->known.bytes };
	return fetch_missing(l, &end, 1, fd, err);
}

/* What the columns need, by the footer in the file; all when there is none that can be read: whoever reads the file says so. */
static int needed(int fd, int64_t size, const json_t *columns, struct parquet_range **ret,
                  size_t *ret_n)
{
	size_t n = json_array_size(columns);
	_cleanup_buf_ struct buf footer = { 0 };
	autofree const char **names = xcalloc(n + 1, sizeof(*names));
	for (size_t i = 0; i < n; i++)
		names[i] = data_get_str(json_array_get(columns, i), "name");
	int rc = parquet_footer_read(fd, size, &footer, NULL);
	if (rc == 0)
		rc = parquet_ranges(buf_str(&footer), size, names, n, ret, ret_n, NULL);
	return rc < 0 ? PARQUET_ALL : rc;
}

static int load_columns(struct load *l, int fd, struct err *err)
{
	autofree struct parquet_range *ranges = NULL;
	size_t n = 0;
	int64_t footer = 0;
	int rc = fetch_end(l, END_BYTES, fd, err);
	if (rc == 0 && parquet_footer_bytes(fd, l->known.bytes, &footer, NULL) == 0)
		rc = fetch_end(l, footer, fd, err);
	if (rc == 0 && l->columns)
		rc = needed(fd, l->known.bytes, l->columns, &ranges, &n);
	return rc == 0 ? fetch_missing(l, ranges, n, fd, err) : rc;
}

bool node_object_has(const char *path, int64_t size, const json_t *columns)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	autofree struct parquet_range *ranges = NULL;
	size_t n = 0;
	if (fd < 0 || store_cache_has(fd, 0, size))
		return fd >= 0;
	if (needed(fd, size, columns, &ranges, &n) != 0)
		return false;
	for (size_t i = 0; i < n; i++)
		if (!store_cache_has(fd, ranges[i].at, ranges[i].end))
			return false;
	return true;
}

static int load(void *arg, int fd, struct err *err)
{
	struct load *l = arg;
	struct stat st;
	const struct parquet_range whole = { 0, l->known.bytes };
	int rc = PARQUET_ALL;
	if (fstat(fd, &st) < 0 || (st.st_size == 0 && ftruncate(fd, l->known.bytes) < 0))
		return err_errno(err, "a cached object");
	if (!l->whole && l->known.bytes > SMALL && store_cache_sparse(l->ctx->node->cache))
		rc = load_columns(l, fd, err);
	return rc == PARQUET_ALL ? fetch_missing(l, &whole, 1, fd, err) : rc;
}

int node_object_fetch(struct node_ctx *c, const struct node_object *o, struct store_cached **ret,
                      bool *ret_native, struct err *err)
{
	/* Each segment of an external table is a scan of its own, which a small file is not worth. */
	bool packed = o->packed || !json_array_size(o->columns) ||
	              (o->owner && data_get_int(o->object, "bytes", 0) < SMALL);
	const json_t *columns = packed ? NULL : o->columns;
	struct load l = { .ctx = c,
		          .s3 = o->s3,
		          .key = data_text(o->object, "key"),
		          .known = { .bytes = data_get_int(o->object, "bytes", 0) },
		          .columns = o->columns,
		          .wait = node_s3_wait(c),
		          .whole = o->whole };
	data_get_copy(o->object, "etag", l.known.etag, sizeof(l.known.etag));
	autofree char *name = xasprintf("%s%s\n%s\n%s\n%s", o->owner ? o->owner : "",
	                                o->s3->endpoint, o->s3->bucket, l.key, l.known.etag);
	*ret = columns ? node_transcoded(c->node->transcoder, name, columns) : NULL;
	*ret_native = *ret != NULL;
	if (*ret)
		return 0;
	const struct store_cache_ask ask = { .name = name,
		                             .bytes = l.known.bytes,
		                             .load = load,
		                             .parts = store_cache_sparse(c->node->cache),
		                             .should_stop = load_stop,
		                             .arg = &l,
		                             .by = c->by };
	int rc = store_cache_get(c->node->cache, &ask, ret, err);
	if (rc < 0 || !columns)
		return rc;
	struct store_cached *segment =
		o->keyed ? node_transcode_now(c, name, l.known.bytes, columns) : NULL;
	if (!o->keyed)
		node_transcode_later(c->node->transcoder, name, l.known.bytes, columns);
	if (segment) {
		store_cache_release(c->node->cache, *ret);
		*ret = segment;
		*ret_native = true;
	}
	return 0;
}
