/* Chooses the file by which an executor reads an object. */
#include <errno.h>
#include <sys/stat.h>

#include "engine/common/formats/field.h"
#include "engine/common/formats/parquet.h"
#include "engine/worker/node/donor.h"
#include "engine/worker/node/download.h"
#include "engine/worker/node/stream.h"
#include "engine/worker/node/stub.h"
#include "engine/worker/node/transcode.h"
#include "engine/worker/node/warm.h"
#include "lib/data/json.h"

static int pin_stub(struct node_download *d, struct store_cached **ret, struct err *err)
{
	const struct store_cache_ask ask = {
		.kind = STORE_CACHE_STUB, .name = d->name, .bytes = d->known.bytes, .by = d->ctx->by
	};
	int rc = store_cache_get(d->cache, &ask, ret, err);
	if (rc == 0)
		store_cached_read_by(*ret, d->ctx->id.query);
	return rc;
}

/* stub may be NULL. */
static int read_fields(struct node_download *d, struct store_cached *stub, json_t **ret,
                       struct err *err)
{
	_cleanup_buf_ struct buf footer = { 0 };
	int rc = node_download_footer(d, &footer, err);
	if (rc < 0 && rc != -EBADMSG)
		return rc;
	if (rc < 0 || parquet_fields(buf_str(&footer), ret, err) < 0) {
		/* Its owner may repair it. */
		if (d->cached)
			(void)store_cache_drop_all(d->cache, store_cached_file(d->cached));
		return err_wrap(err, "s3://%s/%s", d->s3->bucket, d->key);
	}
	if (stub)
		node_stub_set_fields(stub, *ret);
	return 0;
}

int node_object_fields(struct node_ctx *c, const struct node_object *o, json_t **ret,
                       struct err *err)
{
	_cleanup_(node_download_release) struct node_download d;
	struct store_cached *stub = NULL;
	int rc = node_download_init(&d, c, o, err);
	if (rc == 0 && store_cache_sparse(d.cache))
		rc = pin_stub(&d, &stub, err);
	json_t *known = stub ? node_stub_fields(stub) : NULL;
	if (known)
		*ret = known;
	else if (rc == 0)
		rc = read_fields(&d, stub, ret, err);
	if (stub)
		store_cache_release(d.cache, stub);
	return rc;
}

bool node_object_is_known(struct node_ctx *c, const struct node_object *o)
{
	_cleanup_(node_download_release) struct node_download d;
	struct store_cached *stub =
		node_download_init(&d, c, o, &(struct err)ERR_INIT) == 0
			? store_cache_find(d.cache, STORE_CACHE_STUB, d.name, d.known.bytes)
			: NULL;
	if (stub)
		store_cache_release(d.cache, stub);
	return stub != NULL;
}

/* The footer is fetched here, for many objects at once; the executor would wait for each in turn. */
static int fetch_stub(struct node_download *d, struct store_cached **ret, struct err *err)
{
	struct store_cached *stub = NULL;
	int rc = pin_stub(d, &stub, err);
	if (rc < 0)
		return rc;
	rc = node_stub_is_first_use(stub) ? node_download_tail(d, err) : 0;
	if (rc < 0) {
		store_cache_release(d->cache, stub);
		return rc;
	}
	node_stream_add(d->ctx->stream, d->object, stub);
	*ret = stub;
	return 0;
}

static int fetch_whole(struct node_download *d, struct store_cached **ret, struct err *err)
{
	int rc = node_download_whole(d, err);
	if (d->cached && d->object->uncached)
		(void)store_cache_drop_all(d->cache, store_cached_file(d->cached));
	if (rc == 0)
		*ret = TAKE_PTR(d->cached);
	return rc;
}

static bool is_transcoded(const struct node_object *o)
{
	(void)o;
	return false;
}

static struct store_cached *find_segment(const struct node_download *d)
{
	struct store_cached *segment =
		node_transcoded(d->ctx->node->transcoder, d->name, d->object->columns);
	if (segment)
		store_cached_read_by(segment, d->ctx->id.query);
	return segment;
}

/* Only complete columns can become a segment. */
static bool worth_completing(const struct node_download *d, int64_t missing, int64_t bytes)
{
	return d->object->keyed || missing <= bytes / 4 || !d->ctx->stream ||
	       (node_transcode_count(d->ctx->node->transcoder, d->name, d->object->columns, 0) &&
	        node_stream_may_prefetch(d->ctx->stream, missing));
}

/* *ret stays NULL while the object has no segment. */
static int fetch_segment(struct node_download *d, struct store_cached **ret, struct err *err)
{
	struct node_ctx *c = d->ctx;
	const struct node_object *o = d->object;
	_cleanup_(exec_holes_release) struct exec_holes holes = { 0 };
	*ret = find_segment(d);
	if (!*ret && !o->lake)
		*ret = node_donor_fetch(c, d->name, d->known.bytes, o->columns);
	int rc = *ret ? 0 : node_download_tail(d, err);
	if (*ret || rc < 0)
		return rc;
	const int64_t bytes = node_download_missing(&d->blocks, o->columns, &holes);
	rc = worth_completing(d, holes.bytes, bytes) ? node_download_ahead(d, &holes, err)
	                                             : STORE_CACHE_FULL;
	if (rc == 0 && o->keyed)
		*ret = node_transcode_now(c, d->name, d->known.bytes, o->columns);
	else if (rc == 0)
		node_transcode_later(c->node->transcoder, d->name, d->known.bytes, o->columns);
	else
		(void)node_transcode_count(c->node->transcoder, d->name, o->columns, 1);
	return rc < 0 ? rc : 0;
}

static int fetch(struct node_ctx *c, const struct node_object *o, struct node_object_file *ret,
                 struct err *err)
{
	_cleanup_(node_download_release) struct node_download d;
	int rc = node_download_init(&d, c, o, err);
	*ret = (struct node_object_file){ 0 };
	if (rc == 0 && is_transcoded(o))
		rc = fetch_segment(&d, &ret->cached, err);
	ret->native = ret->cached != NULL;
	if (rc == 0 && !ret->native)
		rc = !o->whole && node_stream_reads(c->stream) ? fetch_stub(&d, &ret->cached, err)
		                                               : fetch_whole(&d, &ret->cached, err);
	if (rc == 0)
		ret->path = xstrdup(store_cached_path(ret->cached));
	return rc;
}

void node_object_add_segment(struct node_ctx *c, const struct s3_target *s3, const char *key,
                             const struct s3_object *known, const char *path)
{
	_cleanup_json_ json_t *object = json_pack("{s:s, s:s, s:I}", "key", key, "etag",
	                                          known->etag, "bytes", (json_int_t)known->bytes);
	const struct node_object o = { .s3 = s3, .object = object };
	_cleanup_(node_download_release) struct node_download d;
	struct err err = ERR_INIT;
	struct stat st;
	if (node_download_init(&d, c, &o, &err) < 0 || stat(path, &st) < 0 ||
	    store_cache_add_segment(d.cache, d.name, path, st.st_size, &err) != 0)
		return;
	struct store_cached *added = store_cache_segment(d.cache, d.name);
	if (!added)
		return;
	node_warmer_add(c->node->warmer, key, store_cached_path(added));
	store_cache_release(d.cache, added);
}

struct store_cached *node_object_segment(struct node_ctx *c, const struct node_object *o)
{
	if (!is_transcoded(o))
		return NULL;
	_cleanup_(node_download_release) struct node_download d;
	return node_download_init(&d, c, o, &(struct err)ERR_INIT) == 0 ? find_segment(&d) : NULL;
}

/* *ret stays NULL if the footer cannot be parsed. */
static int find_fields(struct node_ctx *c, const struct node_object *o, json_t **ret,
                       struct err *err)
{
	int rc = node_object_fields(c, o, ret, err);
	return rc == -EBADMSG || rc == -EINVAL ? 0 : rc;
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
	int rc = find_fields(c, o, &fields, err);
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
	int rc = o->keys ? find_fields(c, o, &fields, err) : 0;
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
