/* POST /rpc/v1/files: lists the objects that FILES() names and infers their schema.
 *
 * {s3, pattern or patterns:[…], directories?, recursive?, objects? (instead of listing), format ("parquet"), sample_files (1),
 *  sample_rows, csv, owner} -> {objects:[{key, etag, bytes} or {key} of a directory…], columns:[FIELD…]}
 * With page:{} or the previous answer's next:{pattern (its index), after (a key)}, a listing has no limit and comes in pages. */
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "engine/common/formats/field_merge.h"
#include "engine/common/formats/parquet.h"
#include "engine/worker/node/download.h"
#include "engine/common/s3/list.h"
#include "lib/base/fd.h"
#include "lib/base/thread.h"
#include "lib/data/unpack.h"
#include "lib/data/json.h"

enum { FILES_MAX = 100000, FILES_MS = 60 * 1000, LIST_MAX = 10 * 1000 * 1000 };

enum { PAGE_KEYS = 50000, PAGE_MS = FILES_MS / 3 };
enum { CSV_SAMPLE_BYTES = 4 * 1024 * 1024, SAMPLE_THREADS = 8 };

struct sample {
	json_t *fields;
	struct err err;
};

struct found {
	struct node_ctx *ctx;
	const json_t *request;
	const struct s3_target *s3;
	const char *pattern;
	bool directories, recursive;
	json_t *objects, *keys;
	json_t *page; /* NULL: the listing is complete or fails */
	struct deadline page_by;
	size_t seen, n_samples;
	struct sample *samples;
};

static void add(struct found *f, json_t *object)
{
	if (object && !json_object_get(f->keys, data_text(object, "key")))
		json_array_append(f->objects, object);
	json_object_set_new(f->keys, data_text(object, "key"), object);
}

/* As in StarRocks, * does not cross directories. */
static int on_entry(void *arg, const struct s3_xml_entry *e)
{
	struct found *f = arg;
	char etag[S3_ETAG_MAX];
	int flags = FNM_PATHNAME | FNM_PERIOD | (f->recursive ? FNM_LEADING_DIR : 0);
	if (strcmp(e->key, data_text(f->page, "after")) <= 0)
		return 0;
	if (++f->seen > LIST_MAX || json_array_size(f->objects) > FILES_MAX)
		return 1;
	for (const char *slash = e->key; f->directories && (slash = strchr(slash, '/')); slash++) {
		autofree char *directory = xstrndup(e->key, (size_t)(slash - e->key));
		if (fnmatch(f->pattern, directory, flags) == 0)
			add(f, json_pack("{s:s}", "key", directory));
	}
	s3_request_etag(e->etag, etag);
	if ((e->bytes > 0 || (f->directories && !str_ends(str_of(e->key), "/"))) &&
	    fnmatch(f->pattern, e->key, flags) == 0)
		add(f, json_pack("{s:s, s:s, s:I}", "key", e->key, "etag", etag, "bytes",
		                 (json_int_t)e->bytes));
	return f->page && (f->seen >= PAGE_KEYS || deadline_passed(f->page_by)) &&
	       json_object_set_new(f->page, "after", json_string(e->key)) == 0;
}

static int list(struct found *f, const char *pattern, struct err *err)
{
	const struct s3_wait wait = node_s3_wait(f->ctx);
	autofree char *prefix = xstrndup(pattern, strcspn(pattern, "*?[\\"));
	struct s3_client *client = node_s3_take(f->ctx->node, err);
	f->pattern = pattern;
	int rc = client ? s3_list_after(client, f->s3, prefix, data_text(f->page, "after"), &wait,
	                                on_entry, f, err)
	                : -EIO;
	node_s3_give(f->ctx->node, client);
	return rc > 0 && !f->page ? err_set(err, -E2BIG, "more than %d files match", FILES_MAX)
	                          : rc;
}

static int list_patterns(struct found *f, json_t *answer, struct err *err)
{
	const json_t *patterns = json_object_get(f->request, "patterns");
	for (size_t i = (size_t)data_get_int(f->page, "pattern", 0); i < json_array_size(patterns);
	     i++) {
		json_object_set_new(f->page, "pattern", json_integer((json_int_t)i));
		int rc = list(f, data_str(json_array_get(patterns, i)).p, err);
		if (rc != 0)
			return rc < 0 ? rc : json_object_set(answer, "next", f->page);
		json_object_del(f->page, "after");
	}
	return 0;
}

static int keep_start(void *text, const char *data, size_t len, struct err *err)
{
	return buf_add(text, data, len) < 0 ? err_set(err, -E2BIG, "enough") : 0;
}

static int sample_csv(struct found *f, const json_t *object, struct sample *s)
{
	const char *key = data_text(object, "key"), *dot = strrchr(key, '.');
	struct s3_object known = { .bytes = data_get_int(object, "bytes", 0) };
	const struct s3_range start = { 0, known.bytes < CSV_SAMPLE_BYTES ? known.bytes
		                                                          : CSV_SAMPLE_BYTES };
	const struct s3_wait wait = node_s3_wait(f->ctx);
	_cleanup_buf_ struct buf raw = BUF_INIT(CSV_SAMPLE_BYTES),
				 text = BUF_INIT(CSV_SAMPLE_BYTES);
	autofree char *path = xasprintf("%s/sample-%td", f->ctx->scratch, s - f->samples);
	_cleanup_(fd_closep) int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	struct s3_client *client = node_s3_take(f->ctx->node, &s->err);
	int rc = client ? s3_get_ranges(client, f->s3, key, &known, &start, 1, fd, &wait, &s->err)
	                : -EIO;
	node_s3_give(f->ctx->node, client);
	if (rc < 0 || fd_read_file(path, &raw, &s->err) < 0 || fd_rm_rf(path, &s->err) < 0)
		return s->err.code;
	enum data_unpack kind;
	_cleanup_(data_unpack_freep) struct data_unpacker *u =
		dot && data_unpack_kind_of(dot + 1, &kind)
			? data_unpack_new(kind, INT64_MAX, keep_start, &text)
			: NULL;
	if (u && data_unpack_add(u, raw.p, raw.len, &s->err) < 0 && !text.overflow)
		return -EINVAL;
	return field_infer_csv(s->fields = json_array(), buf_str(u ? &text : &raw),
	                       text.overflow || start.end < known.bytes,
	                       json_object_get(f->request, "csv"),
	                       data_get_int(f->request, "sample_rows", 1), &s->err);
}

static int sample_parquet(struct node_ctx *c, const struct node_object *o, struct sample *s)
{
	_cleanup_(node_download_release) struct node_download d;
	_cleanup_buf_ struct buf footer = { 0 };
	int rc = node_download_init(&d, c, o, &s->err);
	if (rc == 0)
		rc = node_download_footer(&d, &footer, &s->err);
	return rc < 0 ? rc : parquet_fields(buf_str(&footer), &s->fields, &s->err);
}

static int sample_orc(struct node_ctx *c, const char *path, struct sample *s)
{
	_cleanup_json_ json_t *reply = NULL;
	int rc = node_run_exec(c,
	                       json_pack("{s:s, s:s, s:[], s:{s:s, s:s}}", "op", "run", "sql",
	                                 "SELECT 1", "inputs", "output", "kind", "schema", "path",
	                                 path),
	                       &reply);
	s->fields = json_incref(json_object_get(reply, "fields"));
	if (rc >= 0)
		return 0;
	autofree char *local = xasprintf("%s: ", path);
	const char *why = c->fail->message;
	return err_set(&s->err, c->fail->retryable ? -EAGAIN : -EINVAL, "%s",
	               str_starts(str_of(why), local) ? why + strlen(local) : why);
}

/* Evenly spaced, with the first and the last file. */
static const json_t *sampled(const struct found *f, size_t i)
{
	return json_array_get(f->objects,
	                      i ? i * (json_array_size(f->objects) - 1) / (f->n_samples - 1) : 0);
}

static void sample(void *arg, size_t i)
{
	struct found *f = arg;
	struct sample *s = &f->samples[i];
	const struct node_object o = { .s3 = f->s3,
		                       .object = sampled(f, i),
		                       .owner = data_get_str(f->request, "owner"),
		                       .whole = data_is(f->request, "format", "orc") };
	struct store_cached *file = NULL;
	int rc = data_is(f->request, "format", "csv") ? sample_csv(f, o.object, s)
	         : o.whole ? node_object_fetch(f->ctx, &o, &file, &s->err)
	                   : sample_parquet(f->ctx, &o, s);
	if (file) {
		rc = sample_orc(f->ctx, store_cached_path(file), s);
		store_cache_release(f->ctx->node->cache, file);
	}
	s->err.code = rc;
}

static int infer(struct found *f, json_t *columns, struct err *err)
{
	size_t wanted = (size_t)data_get_int(f->request, "sample_files", 1),
	       n = json_array_size(f->objects);
	int rc = 0;
	f->n_samples = wanted < n ? wanted : n;
	autofree struct sample *samples = f->samples = xcalloc(f->n_samples + 1, sizeof(*samples));
	thread_each(f->n_samples, SAMPLE_THREADS, sample, f);
	for (struct sample *s = samples; s < samples + f->n_samples; s++) {
		if (rc == 0 && (s->err.code < 0 || field_merge(columns, s->fields, &s->err) < 0))
			rc = err_set(err, s->err.code, "cannot read s3://%s/%s: %s", f->s3->bucket,
			             data_text(sampled(f, (size_t)(s - samples)), "key"),
			             s->err.msg);
		json_decref(s->fields);
	}
	field_settle(columns);
	return rc;
}

static int serve(struct node_ctx *c, const struct node_ask *a)
{
	_cleanup_s3_target_ struct s3_target s3 = { 0 };
	_cleanup_json_ json_t *keys = json_object(),
			      *answer = json_pack("{s:i, s:[], s:[]}", "v", RPC_VERSION, "objects",
	                                          "columns");
	struct found f = { .ctx = c,
		           .request = a->message,
		           .s3 = &s3,
		           .keys = keys,
		           .page = json_object_get(a->message, "page"),
		           .page_by = deadline_in(PAGE_MS),
		           .objects = json_object_get(answer, "objects"),
		           .directories = data_get_bool(a->message, "directories", false),
		           .recursive = data_get_bool(a->message, "recursive", false) };
	struct err err = ERR_INIT;
	int rc = s3_target_decode(json_object_get(a->message, "s3"), &s3, &err);
	json_array_extend(f.objects, json_object_get(a->message, "objects"));
	if (rc == 0)
		rc = list_patterns(&f, answer, &err);
	if (rc < 0 || infer(&f, json_object_get(answer, "columns"), &err) < 0) {
		c->fail->code = NULL;
		enum rpc_cause cause = rpc_lake_cause(err.code == -ECANCELED ? -EAGAIN : err.code);
		c->fail->cause = cause == RPC_CAUSE_UNAVAILABLE || cause == RPC_CAUSE_DENIED
		                         ? cause
		                         : RPC_CAUSE_NONE;
		return node_ctx_fail(c, RPC_E_SQL, false, "FILES(): %s", err.msg);
	}
	autofree char *text = data_json_text(answer);
	http_answer_json(a->req, 200, text);
	return 0;
}

void node_rpc_files(void *arg, struct http_req *req)
{
	struct node *n = arg;
	json_t *message = node_message(req);
	if (message)
		node_ask_run(n->stats_pool,
		             &(struct node_ask){ n, req, message, deadline_in(FILES_MS), serve });
}
