/* Objects of a bucket, through the cache: of a large one only the columns that are read, all their pieces at once. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/node/node_priv.h"
#include "engine/store/parquet.h"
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

static int read_at(int fd, char *to, int64_t bytes, int64_t at, struct err *err)
{
	for (int64_t done = 0; done < bytes;) {
		ssize_t n = pread(fd, to + done, (size_t)(bytes - done), at + done);
		if (n <= 0)
			return n < 0 ? err_errno(err, "a cached object")
			             : err_set(err, -EIO, "a cached object is too short");
		done += n;
	}
	return 0;
}

/* The length of the footer, tail included; 0 when there is none that can be read: whoever reads the file says so. */
static int footer_bytes(int fd, int64_t size, int64_t *ret, struct err *err)
{
	char tail[PARQUET_TAIL];
	int rc =
		size < PARQUET_TAIL ? 0 : read_at(fd, tail, PARQUET_TAIL, size - PARQUET_TAIL, err);
	*ret = 0;
	if (rc == 0 && size >= PARQUET_TAIL)
		(void)store_parquet_footer(tail, size, ret, NULL);
	return rc;
}

/* What the columns need, by the footer in the file. */
static int needed(int fd, int64_t size, int64_t footer, const json_t *columns,
                  struct parquet_range **ret, size_t *ret_n, struct err *err)
{
	size_t n = json_array_size(columns);
	autofree char *text = xmalloc((size_t)footer);
	autofree const char **names = xcalloc(n + 1, sizeof(*names));
	int rc = read_at(fd, text, footer - PARQUET_TAIL, size - footer, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < n; i++)
		names[i] = data_get_str(json_array_get(columns, i), "name");
	rc = store_parquet_ranges((struct str){ text, (size_t)(footer - PARQUET_TAIL) }, size,
	                          names, n, ret, ret_n, NULL);
	return rc < 0 ? PARQUET_ALL : rc;
}

static int load_columns(struct load *l, int fd, struct err *err)
{
	autofree struct parquet_range *ranges = NULL;
	size_t n = 0;
	int64_t footer = 0;
	int rc = fetch_end(l, END_BYTES, fd, err);
	if (rc == 0)
		rc = footer_bytes(fd, l->known.bytes, &footer, err);
	if (rc == 0)
		rc = fetch_end(l, footer, fd, err);
	if (rc == 0)
		rc = footer ? needed(fd, l->known.bytes, footer, l->columns, &ranges, &n, err)
		            : PARQUET_ALL;
	return rc == 0 ? fetch_missing(l, ranges, n, fd, err) : rc;
}

bool node_object_has(const char *path, int64_t size, const json_t *columns)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	autofree struct parquet_range *ranges = NULL;
	size_t n = 0;
	int64_t footer = 0;
	if (fd < 0 || store_cache_has(fd, 0, size))
		return fd >= 0;
	if (footer_bytes(fd, size, &footer, NULL) < 0 || !footer ||
	    needed(fd, size, footer, columns, &ranges, &n, NULL) != 0)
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
	if (l->known.bytes > SMALL && store_cache_sparse(l->ctx->node->cache))
		rc = load_columns(l, fd, err);
	return rc == PARQUET_ALL ? fetch_missing(l, &whole, 1, fd, err) : rc;
}

int node_object_get(struct node_ctx *c, const struct s3_target *s3, const json_t *object,
                    const json_t *columns, struct store_cached **ret, bool *ret_native)
{
	struct err err = ERR_INIT;
	struct load l = { .ctx = c,
		          .s3 = s3,
		          .key = data_get_str(object, "key"),
		          .known = { .bytes = data_get_int(object, "bytes", 0) },
		          .columns = columns,
		          .wait = node_s3_wait(c) };
	const char *etag = data_get_str(object, "etag");
	(void)snprintf(l.known.etag, sizeof(l.known.etag), "%s", etag ? etag : "");
	autofree char *name =
		xasprintf("%s\n%s\n%s\n%s", s3->endpoint, s3->bucket, l.key, l.known.etag);
	*ret = columns ? node_columns_get(c->node->columns, name, l.known.bytes, columns) : NULL;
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
	if (store_cache_get(c->node->cache, &ask, ret, &err) < 0)
		return node_ctx_fail_err(c, &err);
	node_columns_count(c->node->columns, name, l.known.bytes, columns);
	return 0;
}
