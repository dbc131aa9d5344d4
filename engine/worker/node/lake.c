/* Reads files of external tables through the cache. A Parquet file's column names come from its footer. */
#include "engine/worker/node/lake.h"

#include <errno.h>
#include <stdatomic.h>

#include "engine/common/exec/file.h"
#include "engine/common/formats/field.h"
#include "engine/common/formats/field_index.h"
#include "engine/worker/node/download.h"
#include "engine/worker/node/jdbc.h"
#include "engine/worker/node/queue.h"
#include "engine/worker/node/stream.h"
#include "engine/worker/node/stub.h"
#include "engine/common/exec/delete_lists.h"
#include "engine/common/exec/shared_files.h"
#include "lib/data/json.h"

struct node_lake {
	const json_t *input;
	const char *owner;
	bool is_jdbc, is_files; /* the second: FILES() */
	const char *bucket;     /* that s3 is for: the first file's; NULL: none */
	struct s3_target s3;
	pthread_mutex_t lock; /* of what follows */
	json_t *all, *read,
		*stored;   /* the last file's fields, and exec_file's two lists for them */
	json_t *lists;     /* its "deletes", whose key columns are read too */
	bool has_previous; /* they are exactly those of the file before the next node_lake_reopen() */
};

struct get {
	struct node_ctx *ctx;
	struct node_lake *lake;
	struct node_lake_file *file;
	json_t *held; /* what descriptions borrow */
	struct err err;
};

int node_lake_target(const struct node_object *o, struct s3_target *ret, struct err *err)
{
	return s3_target_in(json_object_get(o->lake, "s3"),
	                    str_of(data_text(o->object, "lake.bucket")), ret, err);
}

struct node_lake *node_lake_new(const json_t *input)
{
	struct node_lake *l = xmalloc(sizeof(*l));
	*l = (struct node_lake){ .input = input,
		                 .owner = data_text(input, "lake.owner"),
		                 .is_jdbc = data_get(input, "lake.jdbc") != NULL,
		                 .is_files = data_get(input, "lake.files") != NULL,
		                 .lock = PTHREAD_MUTEX_INITIALIZER };
	const struct node_object first = {
		.lake = input,
		.object = json_array_get(json_object_get(input, exec_objects_key(input)), 0)
	};
	if (node_lake_target(&first, &l->s3, &(struct err)ERR_INIT) == 0) /* else each file fails */
		l->bucket = data_text(first.object, "lake.bucket");
	return l;
}

static void forget_fields(struct node_lake *l)
{
	json_decref(l->all);
	json_decref(l->read);
	json_decref(l->stored);
}

void node_lake_free(struct node_lake *l)
{
	if (!l)
		return;
	s3_target_free(&l->s3);
	forget_fields(l);
	free(l);
}

static struct node_object object_of(const struct node_lake *l, const json_t *object)
{
	const bool usual = l->bucket && data_is(object, "lake.bucket", l->bucket);
	return (struct node_object){
		.s3 = usual ? &l->s3 : NULL, .lake = l->input, .object = object, .owner = l->owner
	};
}

bool node_lake_find(struct node_ctx *c, const struct node_lake *l, const json_t *object,
                    struct node_lake_file *ret)
{
	const json_t *lake = json_object_get(object, "lake");
	if (l->is_jdbc || json_object_get(lake, "format"))
		return false;
	struct node_object o = object_of(l, object);
	_cleanup_(node_download_release) struct node_download d;
	if (node_download_init(&d, c, &o, &(struct err)ERR_INIT) == 0)
		ret->stub = store_cache_find_stub(d.cache, d.name, d.known.bytes);
	if (!ret->stub && !node_object_is_known(c, &o))
		return false;
	DATA_EACH(delete_file, json_object_get(lake, "gone")) {
		o = object_of(l, delete_file);
		if (!node_object_is_known(c, &o))
			return false;
	}
	return true;
}

static json_t *hold(struct get *g, json_t *value)
{
	json_array_append_new(g->held, value);
	return value;
}

static json_t *shown_name(const json_t *object)
{
	return json_sprintf("s3://%s/%s", data_text(object, "lake.bucket"),
	                    data_text(object, "key"));
}

static int pin(struct get *g, const json_t *object, bool whole, const json_t *columns,
               struct exec_file *about)
{
	struct node_object o = object_of(g->lake, object);
	struct store_cached *file = NULL;
	o.whole = whole;
	o.columns = columns;
	if (object == g->file->object && g->file->stub && !whole &&
	    node_stream_reads(g->ctx->stream)) {
		file = g->file->stub;
		store_cached_read_by(file, g->ctx->id.query);
		node_stream_add(g->ctx->stream, &o, file);
	} else {
		const int rc = node_object_fetch(g->ctx, &o, &file, &g->err);
		if (rc < 0)
			return rc;
		vec_push(&g->file->pinned, file);
	}
	about->path = store_cached_path(file);
	if (whole || g->lake->is_files) /* rename_file() names the others */
		about->shown = json_string_value(hold(g, shown_name(object)));
	return 0;
}

static void add_read(const json_t *all, const json_t *wanted, json_t *read)
{
	_cleanup_json_ json_t *seen = field_index_new(read);
	DATA_EACH(field, wanted) {
		json_t *found =
			data_get_bool(field, "partition", false) ? NULL : field_match(all, field);
		if (found && field_index_add(seen, found)) {
			json_t *copy = json_copy(found);
			json_object_set(copy, "read_as", json_object_get(field, "at"));
			if (data_is(found, "type", data_text(field, "type")))
				json_object_del(copy, "empty"); /* equal fields share a reader */
			json_array_append_new(read, copy);
		}
	}
}

static bool same_keys(json_t *a, const json_t *b)
{
	for (void *at = json_object_iter(a); at; at = json_object_iter_next(a, at))
		if (!json_object_get(b, json_object_iter_key(at)))
			return false;
	return json_object_size(a) == json_object_size(b);
}

/* Files with equal fields share one list of them (stub.h). */
static void match_fields(struct get *g, json_t *all, struct exec_file *about)
{
	struct node_lake *l = g->lake;
	(void)pthread_mutex_lock(&l->lock);
	if (l->all != all || !same_keys(l->lists, about->delete_lists)) {
		const json_t *lists = json_object_get(l->input, EXEC_DELETE_LISTS);
		forget_fields(l);
		l->all = json_incref(all);
		l->read = json_array();
		add_read(all, data_get(l->input, "lake.fields"), l->read);
		l->lists = about->delete_lists;
		for (void *at = json_object_iter(l->lists); at;
		     at = json_object_iter_next(l->lists, at))
			add_read(all, field_kids(json_object_get(lists, json_object_iter_key(at))),
			         l->read);
		l->stored = node_object_stored(all);
	}
	about->fields = hold(g, about->delete_files ? json_copy(l->read) : json_incref(l->read));
	about->stored = hold(g, json_incref(l->stored));
	(void)pthread_mutex_unlock(&l->lock);
}

static int pin_parquet(struct get *g, const json_t *object, struct exec_file *about)
{
	_cleanup_json_ json_t *all = g->file->stub ? node_stub_fields(g->file->stub) : NULL;
	if (!all) {
		const struct node_object footer = object_of(g->lake, object);
		const int rc = node_object_fields(g->ctx, &footer, &all, &g->err);
		if (rc < 0)
			return rc;
	}
	match_fields(g, all, about);
	DATA_EACH(delete_file, about->delete_files)
		add_read(all, field_kids(delete_file), about->fields);
	return pin(g, object, false, about->fields, about);
}

static int pin_delete_file(struct get *g, const json_t *object, json_t **ret)
{
	struct exec_file about = EXEC_FILE_INIT;
	about.fields = data_get(object, "lake.fields");
	about.offset = data_get_int(object, "lake.offset", -1);
	const int rc = pin(g, object, false, NULL, &about);
	*ret = rc == 0 ? exec_file_encode(&about) : json_object();
	return rc;
}

/* One delete file of a data file. It has its own pins and error, because it may be fetched on another thread. */
struct delete_job {
	struct get get;
	struct node_lake_file file;
	atomic_bool *any_failed;
	int rc;
};

static void run_delete_job(void *arg)
{
	struct delete_job *job = arg;
	if (*job->any_failed)
		return;
	job->rc = pin_delete_file(&job->get, job->file.object, &job->file.item);
	if (job->rc < 0)
		*job->any_failed = true;
}

/* Cached files are opened on this thread. The others share the worker's queue of downloads. */
static void run_delete_jobs(const struct get *g, struct delete_job *jobs, size_t n)
{
	const bool may_queue = n > 1 && !node_s3_wait(g->ctx).serial;
	struct node_jobs *queued = NULL;
	for (struct delete_job *job = jobs; job < jobs + n; job++) {
		const struct node_object o = object_of(g->lake, job->file.object);
		if (!may_queue || node_object_is_known(g->ctx, &o)) {
			run_delete_job(job);
			continue;
		}
		queued = queued ? queued : node_jobs_open(g->ctx->node->downloads);
		node_jobs_add(queued, run_delete_job, job);
	}
	node_jobs_close(queued);
}

static int pin_delete_files(struct get *g, const json_t *objects, struct exec_file *of)
{
	const size_t n = json_array_size(objects);
	of->delete_files = n ? hold(g, json_array()) : NULL;
	if (!n)
		return 0;
	autofree struct delete_job *jobs = xcalloc(n, sizeof(*jobs));
	atomic_bool any_failed = false;
	for (size_t i = 0; i < n; i++) {
		jobs[i].get = (struct get){ g->ctx, g->lake, &jobs[i].file, hold(g, json_array()),
			                    ERR_INIT };
		jobs[i].file.object = json_array_get(objects, i);
		jobs[i].any_failed = &any_failed;
	}
	run_delete_jobs(g, jobs, n);
	int rc = 0;
	for (struct delete_job *job = jobs; job < jobs + n; job++) {
		for (size_t i = 0; i < job->file.pinned.n; i++)
			vec_push(&g->file->pinned, job->file.pinned.v[i]);
		vec_free(&job->file.pinned);
		json_array_append_new(of->delete_files,
		                      job->file.item ? job->file.item : json_object());
		if (rc == 0 && job->rc < 0) {
			rc = job->rc;
			g->err = job->get.err;
		}
	}
	return rc;
}

int node_lake_open_deletes(struct node_ctx *c, struct node_lake *l, const json_t *object,
                           struct node_lake_file *ret)
{
	_cleanup_json_ json_t *held = json_array();
	struct get g = { c, l, ret, held, ERR_INIT };
	ret->object = object;
	return pin_delete_file(&g, object, &ret->item) == 0 ? 0
	                                                    : node_lake_fail(c, l->input, &g.err);
}

int node_lake_open(struct node_ctx *c, struct node_lake *l, const json_t *object,
                   struct node_lake_file *ret)
{
	const json_t *input = l->input;
	if (l->is_jdbc)
		return node_jdbc_get(c, input, object, ret);
	ret->object = object;
	_cleanup_json_ json_t *held = json_array();
	struct get g = { c, l, ret, held, ERR_INIT };
	const json_t *lake = json_object_get(object, "lake");
	struct exec_file about = EXEC_FILE_INIT;
	about.rows = data_get_int(object, "rows", 1);
	about.number = data_get_int(object, "number", 0);
	about.uri = data_get_str(lake, "uri");
	about.format = json_object_get(lake, "format");
	about.values = json_object_get(lake, "values");
	about.records = json_object_get(lake, "rows");
	about.delete_lists = json_object_get(lake, "deletes");
	int rc = pin_delete_files(&g, json_object_get(lake, "gone"), &about);
	if (rc == 0 && about.format && !about.records)
		rc = pin(&g, object, true, NULL, &about);
	else if (rc == 0 && !about.records)
		rc = pin_parquet(&g, object, &about);
	ret->item = rc == 0 ? exec_file_encode(&about) : json_object();
	return rc == 0 ? 0 : node_lake_fail(c, input, &g.err);
}

bool node_lake_reopen(struct node_ctx *c, struct node_lake *l, const json_t *object,
                      node_opened_slot *slot, struct node_lake_file *ret)
{
	const struct node_opened *opened = *slot;
	if (!opened || !l->has_previous || !same_keys(l->lists, opened->lists))
		return false;
	struct store_cached *stub = store_cache_find_stub_file(c->node->cache, opened->stub);
	if (!stub)
		return false;
	_cleanup_json_ json_t *all = node_stub_fields(stub);
	if (all != l->all) {
		store_cache_release(c->node->cache, stub);
		return false;
	}
	*ret = (struct node_lake_file){ .object = object,
		                        .stub = stub,
		                        .item = json_incref(opened->item) };
	const struct node_object o = {
		.lake = l->input, .object = object, .columns = l->read, .owner = l->owner
	};
	store_cached_read_by(stub, c->id.query);
	node_stream_add_opened(c->stream, &o, stub, opened);
	return true;
}

void node_lake_remember(struct node_lake *l, node_opened_slot *slot, const struct node_lake_file *f)
{
	/* Further pins are for its own delete files, or for a task without a stream. */
	l->has_previous =
		f->stub && !f->pinned.n && !l->is_files && json_object_get(f->item, "fields");
	if (!l->has_previous || *slot)
		return;
	const char *stub = store_cached_file(f->stub);
	struct node_opened *opened = xmalloc(sizeof(*opened) + strlen(stub) + 1);
	*opened = (struct node_opened){ exec_shared_file(f->item),
		                        data_get(f->object, "lake.deletes"),
		                        data_get_int(f->object, "bytes", 0) };
	memcpy(opened->stub, stub, strlen(stub) + 1);
	node_opened_set(slot, opened);
}

int node_lake_fail(struct node_ctx *c, const json_t *input, struct err *err)
{
	int rc = err->code;
	(void)err_wrap(err, RPC_LAKE_TABLE "%s", data_text(input, "lake.table"));
	bool anywhere =
		rc == -ENOENT || rc == -ESTALE || rc == -EBADMSG || rc == -EACCES || rc == -EINVAL;
	if (anywhere)
		err->cause = (int)rpc_lake_cause(rc);
	(void)node_ctx_fail_err(c, err);
	(void)pthread_mutex_lock(c->fail_lock);
	if (c->fail->retryable &&
	    !c->fail->cause) /* such as a full cache: the file is not to blame */
		c->fail->cause = RPC_CAUSE_UNAVAILABLE;
	(void)pthread_mutex_unlock(c->fail_lock);
	return -1;
}

/* An executor knows its copy's path alone. */
static void rename_file(struct node_ctx *c, const json_t *input, const json_t *object,
                        const json_t *item)
{
	const char *path = json_is_string(item) ? json_string_value(item) : data_text(item, "path");
	autofree char *message = xstrdup(c->fail->message);
	const char *at = *path ? strstr(message, path) : NULL;
	if (at) {
		_cleanup_json_ json_t *shown = object ? shown_name(object) : NULL;
		if (c->fail->cause != RPC_CAUSE_UNAVAILABLE)
			c->fail->cause = RPC_CAUSE_LAKE;
		(void)snprintf(c->fail->message, sizeof(c->fail->message),
		               RPC_LAKE_TABLE "%s: %.*s%s%s", data_text(input, "lake.table"),
		               (int)(at - message), message, shown ? json_string_value(shown) : "",
		               at + strlen(path));
	}
	DATA_EACH(delete_file, json_object_get(item, "delete_files"))
		rename_file(c, input, json_array_get(data_get(object, "lake.gone"), delete_file_at),
		            delete_file);
}

void node_lake_release(struct node_ctx *c, const json_t *input, struct node_lake_file *f)
{
	(void)pthread_mutex_lock(c->fail_lock);
	if (c->fail->code)
		rename_file(c, input, f->object, f->item);
	(void)pthread_mutex_unlock(c->fail_lock);
	for (size_t i = 0; i < f->pinned.n; i++)
		store_cache_release(c->node->cache, f->pinned.v[i]);
	if (f->stub)
		store_cache_release(c->node->cache, f->stub);
	vec_free(&f->pinned);
	json_decref(f->item);
}
