/* Inputs of a task become files on this disk: rowsets are pinned, those of other nodes and objects come through the
 * cache, and exchange parts through parts.h. Memory is bounded whatever their size. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/worker/node/input.h"
#include "engine/worker/node/lake.h"
#include "engine/worker/node/parts.h"
#include "engine/worker/node/queue.h"
#include "engine/worker/node/stream.h"
#include "engine/common/exec/file.h"
#include "engine/common/exec/shared_fields.h"
#include "engine/common/rowset/list.h"
#include "engine/common/exec/delete_lists.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { BUCKET_THREADS = 32 };
enum { FILES_PER_POLL = 64 }; /* of cached files: asking whether to stop is a system call */

enum file_kind {
	FILE_ROWSET,
	FILE_OBJECT,
	FILE_LAKE,
	FILE_PART,
};

struct file {
	enum file_kind kind;
	const json_t *from; /* the OBJECT or part */
	const char *form;
	int64_t partition;
	bool deletes;
	bool vector;                     /* a delete vector of the last data file before it */
	int64_t deleted, write, row_ids; /* rpc.h's deleted, write and number */
	const struct s3_target *s3;      /* of an object */
	struct store_rowset rowset;
	struct store_entry *replica; /* pinned unless NULL */
	const json_t *peers;         /* that have the rowset; may be NULL */
	const json_t *columns;       /* of an object, that are read */
	struct store_cached *cached; /* pinned unless NULL */
	json_t *stored;              /* see exec_file */
	char *path;
	struct node_part part;
	size_t number;
	const json_t *input;     /* of FILE_LAKE and FILE_OBJECT */
	struct node_lake *table; /* of FILE_LAKE: its input's */
	struct node_lake_file lake;
	node_opened_slot *slot; /* of a FILE_LAKE in a chunk */
	bool reopened;
	struct fetch *queued; /* This is set if the download queue opens the file. */
	const char *list;     /* of a FILE_LAKE in a delete list: its name */
};

struct input {
	const json_t *json;
	struct s3_target s3;
	struct node_lake *lake;
	size_t first, end; /* its files */
	json_t *stored;    /* by form: the columns that such objects have */
	bool disjoint;
};

struct node_inputs {
	VEC(struct input) inputs;
	VEC(struct file) files;
	const struct node_task_chunks *chunks;
	bool given; /* to the executor: every file is here */
};

struct fetch {
	struct node_ctx *ctx;
	struct node_inputs *inputs;
};

/* == a rowset ================================================================================================ */
/* Sets the path if this node has a replica, unless that is damaged and a peer has another. */
static void pin_replica(struct store *store, struct file *f)
{
	if (f->kind == FILE_ROWSET && (!json_array_size(f->peers) || store_has(store, &f->rowset)))
		f->replica = store_pin(store, &f->rowset, &f->path);
}

static int fetch_rowset(struct node_ctx *c, struct file *f)
{
	if (json_array_size(f->peers)) {
		if (node_foreign_get(c, &f->rowset, f->peers, &f->cached) < 0)
			return -1;
		f->path = xstrdup(store_cached_path(f->cached));
		return 0;
	}
	return node_ctx_fail(c, RPC_E_INTERNAL, true,
	                     "rowset %s of tablet %" PRId64 " is not on this node", f->rowset.id,
	                     f->rowset.tablet);
}

/* == an object =============================================================================================== */
static int fetch_object(struct node_ctx *c, struct file *f)
{
	const struct node_object o = { .s3 = f->s3,
		                       .object = f->from,
		                       .columns = f->columns,
		                       .whole = f->vector,
		                       .uncached = data_get_bool(f->input, "uncached", false),
		                       .changed = data_get_bool(f->input, "changed", false) };
	const bool numbered = f->deleted || f->row_ids;
	_cleanup_json_ json_t *fields = NULL;
	struct err err = ERR_INIT;
	if ((numbered && node_object_fields(c, &o, &fields, &err) < 0) ||
	    node_object_fetch(c, &o, &f->cached, &err) < 0)
		return node_ctx_fail_err(c, &err);
	f->path = xstrdup(store_cached_path(f->cached));
	f->stored = node_object_stored(fields);
	return 0;
}

/* == all of them ============================================================================================= */
static void fetch_file(struct fetch *x, struct file *f)
{
	if (f->path || f->lake.item || node_ctx_failed(x->ctx))
		return;
	if ((!f->lake.stub || f->number % FILES_PER_POLL == 1) &&
	    x->ctx->should_stop(x->ctx->arg)) {
		(void)node_ctx_fail(x->ctx, RPC_E_CANCELLED, false, "cancelled");
		return;
	}
	switch (f->kind) {
	case FILE_ROWSET:
		(void)fetch_rowset(x->ctx, f);
		break;
	case FILE_OBJECT:
		(void)fetch_object(x->ctx, f);
		break;
	case FILE_LAKE:
		(void)(f->list ? node_lake_open_deletes : node_lake_open)(x->ctx, f->table, f->from,
		                                                          &f->lake);
		break;
	case FILE_PART:
		f->part.from = f->from;
		(void)node_part_fetch(x->ctx, f->number, &f->part);
		f->path = TAKE_PTR(f->part.path);
		break;
	}
}

static void fetch_one(void *arg, size_t i)
{
	struct fetch *x = arg;
	if (!x->inputs->files.v[i].queued)
		fetch_file(x, &x->inputs->files.v[i]);
}

static void fetch_queued(void *arg)
{
	struct file *f = arg;
	fetch_file(f->queued, f);
}

static struct file *add_file(struct node_inputs *all, enum file_kind kind, const json_t *from)
{
	struct file *f = vec_more(&all->files);
	*f = (struct file){ .kind = kind, .from = from, .number = all->files.n };
	return f;
}

/* rpc.h's name of the form that a rowset or object has; NULL: it has the input's columns. */
static const char *form_of(json_t *forms, int64_t schema)
{
	char key[24];
	if (!forms)
		return NULL;
	(void)snprintf(key, sizeof(key), "%" PRId64, schema);
	return json_object_iter_key(json_object_iter_at(forms, key));
}

static void list_tablets(struct node_inputs *all, const json_t *input)
{
	json_t *forms = json_object_get(input, "forms");
	DATA_EACH(tablet, json_object_get(input, "tablets")) {
		const json_t *list = json_object_get(tablet, "rowsets"),
			     *peers = json_object_get(tablet, "from");
		int64_t id = data_get_int(tablet, "id", 0);
		struct rowset_ref r;
		for (size_t at = 0; rowset_next(list, &at, &r);) {
			struct file *f = add_file(all, FILE_ROWSET, NULL);
			f->rowset = (struct store_rowset){ .tablet = id,
				                           .bytes = r.bytes,
				                           .crc = r.crc };
			memcpy(f->rowset.id, r.id, sizeof(r.id));
			f->peers = peers;
			f->form = form_of(forms, r.schema);
			f->partition = r.partition;
			f->deletes = r.deletes;
			f->vector = r.vector;
			f->deleted = r.deleted;
			f->write = r.write;
			f->row_ids = r.number;
		}
	}
}

static const json_t *stored_columns(struct input *in, const struct file *f)
{
	bool shared = json_object_get(f->from, "keep");
	if (!f->form && !f->deletes && !shared && !f->row_ids)
		return json_object_get(in->json, "columns");
	if (!in->stored)
		in->stored = json_object();
	autofree char *key = xasprintf("%s %d %d", f->form ? f->form : "", f->deletes, shared);
	json_t *columns = json_object_get(in->stored, key);
	if (columns)
		return columns;
	columns = node_input_columns(in->json, f->form, f->deletes, shared, f->row_ids != 0);
	json_object_set_new(in->stored, key, columns);
	return columns;
}

static void list_objects(struct node_inputs *all, struct input *in)
{
	size_t i;
	json_t *item;
	in->disjoint = node_input_is_disjoint(in->json);
	json_array_foreach(json_object_get(in->json, "objects"), i, item)
	{
		struct file *f = add_file(all, FILE_OBJECT, item);
		f->input = in->json;
		f->form = form_of(json_object_get(in->json, "forms"),
		                  data_get_int(item, "schema", 0));
		f->partition = data_get_int(item, "partition", 0);
		f->deletes = data_get_bool(item, "deletes", false);
		f->deleted = data_get_int(item, "deleted", 0);
		f->write = data_get_int(item, "write", 0);
		f->row_ids = data_get_int(item, "number", 0);
		f->columns = stored_columns(in, f);
		DATA_EACH(vector, json_object_get(item, "vectors"))
			add_file(all, FILE_OBJECT, vector)->vector = true;
	}
}

static void add_lake_files(struct node_inputs *all, const struct input *in, const json_t *objects,
                           const char *list)
{
	DATA_EACH(object, objects) {
		struct file *f = add_file(all, FILE_LAKE, object);
		f->input = in->json;
		f->table = in->lake;
		f->list = list;
	}
}

static void list_lake(struct node_inputs *all, struct input *in)
{
	json_t *lists = json_object_get(in->json, EXEC_DELETE_LISTS);
	in->lake = node_lake_new(in->json);
	add_lake_files(all, in, json_object_get(in->json, exec_objects_key(in->json)), NULL);
	node_opened_slot *const *slots = node_task_slots(all->chunks, in->json);
	for (size_t i = in->first; slots && i < all->files.n; i++)
		all->files.v[i].slot = slots[i - in->first];
	for (void *at = json_object_iter(lists); at; at = json_object_iter_next(lists, at))
		add_lake_files(all, in, json_object_get(json_object_iter_value(at), "files"),
		               json_object_iter_key(at));
}

static int list_input(struct node_inputs *all, const json_t *json, struct err *err)
{
	struct input *in = vec_more(&all->inputs);
	const char *kind = data_get_str(json, "kind");
	size_t i;
	json_t *item;
	*in = (struct input){ .json = json, .first = all->files.n };
	int rc = 0;
	if (strcmp(kind, "tablets") == 0) {
		list_tablets(all, json);
	} else if (strcmp(kind, "objects") == 0) {
		rc = s3_target_decode(json_object_get(json, "s3"), &in->s3, err);
		list_objects(all, in);
	} else if (strcmp(kind, "lake") == 0) {
		list_lake(all, in);
	} else {
		json_array_foreach(json_object_get(json, "parts"), i, item)(void)
			add_file(all, FILE_PART, item);
	}
	in->end = all->files.n;
	return rc;
}

static json_t *describe_part(const struct file *f)
{
	if (f->part.inbox.bytes)
		return json_pack("{s:I, s:I}", "inbox", (json_int_t)f->part.inbox.at, "bytes",
		                 (json_int_t)f->part.inbox.bytes);
	if (!f->path)
		return json_pack("{s:O}", "data", json_object_get(f->from, "data"));
	return json_pack("{s:o, s:I, s:I}", "path", json_string_nocheck(f->path), "from",
	                 (json_int_t)f->part.first, "to", (json_int_t)f->part.end);
}

/* Its delete vectors are the next files before `end`. */
static json_t *describe_stored(const struct file *f, const struct file *end, bool merge)
{
	_cleanup_json_ json_t *vectors = f->deleted ? json_array() : NULL;
	for (const struct file *v = f + 1; v < end && v->vector; v++)
		json_array_append_new(vectors, json_string_nocheck(v->path));
	struct exec_file d = EXEC_FILE_INIT;
	d.path = f->path;
	/* The executor knows a replica's format by its file name, but not that of a copy. */
	d.is_segment = f->cached && rpc_is_segment(f->rowset.id);
	d.rows = json_integer_value(json_object_get(f->from, "rows"));
	d.stored = f->stored;
	d.form = f->form;
	d.number = f->row_ids;
	d.vectors = vectors;
	d.deleted = f->deleted;
	d.keep = json_object_get(f->from, "keep");
	if (merge) {
		d.tablet = f->rowset.tablet;
		d.partition = f->partition;
		d.bucket = f->from ? data_get_int(f->from, "bucket", -1) : -1;
		d.write = f->write;
		d.has_tombstones = f->deletes;
	}
	return exec_file_encode(&d);
}

static json_t *exec_files(const struct node_inputs *all, const struct input *in)
{
	json_t *files = json_array();
	_cleanup_json_ json_t *with_fields = json_array();
	bool merge = json_object_get(in->json, "merge");
	for (size_t i = in->first; i < in->end && !all->files.v[i].list; i++) {
		const struct file *f = &all->files.v[i];
		if (f->kind == FILE_LAKE && !f->reopened)
			json_array_append(with_fields, f->lake.item);
		if (f->kind == FILE_LAKE)
			json_array_append(files, f->lake.item);
		else if (f->kind == FILE_PART)
			json_array_append_new(files, describe_part(f));
		else if (!f->vector)
			json_array_append_new(files,
			                      describe_stored(f, all->files.v + in->end, merge));
	}
	exec_share_fields(with_fields);
	return files;
}

/* NULL: the input has none. */
static json_t *exec_delete_lists(const struct node_inputs *all, const struct input *in)
{
	const json_t *given = json_object_get(in->json, EXEC_DELETE_LISTS);
	json_t *lists = given ? json_object() : NULL, *files = NULL;
	const char *name = NULL;
	for (size_t i = in->first; given && i < in->end; i++) {
		const struct file *f = &all->files.v[i];
		if (f->list != name) {
			name = f->list;
			files = json_array();
			json_t *list = json_copy(json_object_get(given, name));
			json_object_set_new(list, "files", files);
			json_object_set_new(lists, name, list);
		}
		if (name)
			json_array_append(files, f->lake.item);
	}
	return lists;
}

static json_t *exec_inputs(const struct node_inputs *all)
{
	json_t *list = json_array();
	for (size_t i = 0; i < all->inputs.n; i++) {
		const struct input *in = &all->inputs.v[i];
		json_t *item =
			json_pack("{s:O, s:O, s:O, s:O*, s:O*, s:O*, s:O*, s:o}", "name",
		                  json_object_get(in->json, "name"), "kind",
		                  json_object_get(in->json, "kind"), "columns",
		                  json_object_get(in->json, "columns"), "forms",
		                  json_object_get(in->json, "forms"), "merge",
		                  json_object_get(in->json, "merge"), "needles",
		                  json_object_get(in->json, "needles"), "rows",
		                  json_object_get(in->json, "rows"), "files", exec_files(all, in));
		(void)json_object_set(item, "select", json_object_get(in->json, "select"));
		(void)json_object_set(item, "distribution",
		                      json_object_get(in->json, "distribution"));
		(void)json_object_set(item, "inverted", json_object_get(in->json, "inverted"));
		(void)json_object_set(item, "uncached", json_object_get(in->json, "uncached"));
		(void)json_object_set(item, "changed", json_object_get(in->json, "changed"));
		if (in->disjoint)
			(void)json_object_set_new(item, "disjoint", json_true());
		(void)json_object_set(item, "hints", json_object_get(in->json, "hints"));
		(void)json_object_set(item, "lake", json_object_get(in->json, "lake"));
		(void)json_object_set_new(item, EXEC_DELETE_LISTS, exec_delete_lists(all, in));
		(void)json_array_append_new(list, item);
	}
	return list;
}

static bool is_remote(struct node_ctx *c, struct file *f)
{
	if (f->kind == FILE_PART)
		return json_object_get(f->from, "stored") ||
		       (json_object_get(f->from, "addr") && !json_object_get(f->from, "data") &&
		        !node_is_self(c->node, data_text(f->from, "addr")));
	if (f->path)
		return false;
	if (f->kind == FILE_OBJECT)
		return !node_object_is_known(
			c, &(struct node_object){ .s3 = f->s3, .object = f->from });
	if (f->kind == FILE_LAKE)
		return !node_lake_find(c, f->table, f->from, &f->lake);
	autofree char *name = node_foreign_name(&f->rowset);
	struct store_cached *copy =
		store_cache_find(c->node->cache, STORE_CACHE_ROWSET, name, f->rowset.bytes);
	if (copy)
		store_cache_release(c->node->cache, copy);
	return !copy;
}

/* Returns true if opening the file downloads only the tail of a Parquet file. */
static bool needs_only_footer(struct node_ctx *c, const struct file *f)
{
	const bool is_parquet = f->kind == FILE_LAKE ? !data_get(f->from, "lake.format") &&
	                                                       !data_get(f->input, "lake.jdbc")
	                                             : f->kind == FILE_OBJECT && !f->vector;
	return is_parquet && !node_s3_wait(c).serial && node_stream_reads(c->stream);
}

/* Opens the cached lake files, for whose locks threads would only contend, and queues the missing footers, except for a first file that
 * this thread fetches. Returns the threads for the other files that may need a download. */
static unsigned open_cached(struct fetch *x)
{
	struct node_ctx *c = x->ctx;
	const struct node_inputs *all = x->inputs;
	unsigned far = 0, most = c->node->sizes.copy_threads;
	for (size_t i = 0; i < all->files.n; i++) {
		struct file *f = &all->files.v[i];
		f->reopened = f->slot && node_lake_reopen(c, f->table, f->from, f->slot, &f->lake);
		if (f->reopened)
			continue;
		const bool remote = is_remote(c, f);
		f->queued = remote && far && needs_only_footer(c, f) ? x : NULL;
		far += remote && !f->queued;
		if (!remote && f->lake.stub)
			fetch_file(x, f);
		if (f->slot)
			node_lake_remember(f->table, f->slot, &f->lake);
		most = f->kind == FILE_LAKE || f->kind == FILE_OBJECT ||
		                       json_object_get(f->from, "stored")
		               ? BUCKET_THREADS
		               : most;
	}
	return node_s3_wait(c).serial ? 1 : far < most ? far : most;
}

int node_fetch(struct node_ctx *c, const json_t *inputs, json_t **ret_exec_inputs,
               struct node_inputs **ret)
{
	struct node_inputs *all = xcalloc(1, sizeof(*all));
	struct fetch fetch = { .ctx = c, .inputs = all };
	struct err err = ERR_INIT;
	size_t i;
	json_t *input;
	all->chunks = c->chunks;
	*ret = all;
	json_array_foreach(inputs, i, input)
	{
		if (list_input(all, input, &err) < 0)
			return node_ctx_fail_err(c, &err);
	}
	for (i = 0; i < all->inputs.n; i++) /* the list of inputs has its final address now */
		for (size_t k = all->inputs.v[i].first; k < all->inputs.v[i].end; k++)
			all->files.v[k].s3 = &all->inputs.v[i].s3;
	for (i = 0; i < all->files.n; i++)
		pin_replica(c->node->store, &all->files.v[i]);
	const unsigned threads = open_cached(&fetch);
	struct node_jobs *footers = node_jobs_open(c->node->downloads);
	for (struct file *f = all->files.v; f != vec_end(&all->files); f++)
		if (f->queued)
			node_jobs_add(footers, fetch_queued, f);
	thread_each(all->files.n, threads, fetch_one, &fetch);
	node_jobs_close(footers);
	if (node_ctx_failed(c))
		return -1;
	all->given = true;
	*ret_exec_inputs = exec_inputs(all);
	return 0;
}

/* Whether it failed neither by the statement nor by its time or memory: a damaged file may be the reason. */
static bool failed_strangely(struct node_ctx *c)
{
	static const char *const codes[] = { RPC_E_INTERNAL, RPC_E_CRASHED, RPC_E_INPUT_LOST };
	bool strange = false;
	(void)pthread_mutex_lock(c->fail_lock);
	for (size_t i = 0; c->fail->code && i < ARRAY_LEN(codes); i++)
		strange = strange || strcmp(c->fail->code, codes[i]) == 0;
	(void)pthread_mutex_unlock(c->fail_lock);
	return strange;
}

/* A delete vector in object storage may have been damaged in transit. */
static bool damaged(struct store *store, const struct file *f)
{
	if (f->vector && f->kind == FILE_OBJECT)
		return true;
	return f->kind == FILE_ROWSET && f->path &&
	       !(f->cached ? store_file_is(f->path, &f->rowset) : store_verify(store, &f->rowset));
}

/* A damaged rowset is this disk's fault: another node has it whole, and so has this one once its copy is fetched anew. */
static void find_damage(struct node_ctx *c, struct node_inputs *all)
{
	for (size_t i = 0; i < all->files.n; i++) {
		struct file *f = &all->files.v[i];
		if (!damaged(c->node->store, f))
			continue;
		if (f->kind == FILE_ROWSET)
			log_error("file=%s rowset=%s tablet=%" PRId64 " is damaged", f->path,
			          f->rowset.id, f->rowset.tablet);
		if (f->cached)
			store_cache_condemn(c->node->cache, f->cached);
		(void)pthread_mutex_lock(c->fail_lock);
		c->fail->retryable = true;
		if (f->kind == FILE_ROWSET)
			(void)snprintf(c->fail->message, sizeof(c->fail->message),
			               "rowset %s of tablet %" PRId64
			               " is damaged on this node's disk",
			               f->rowset.id, f->rowset.tablet);
		(void)pthread_mutex_unlock(c->fail_lock);
	}
}

void node_inputs_free(struct node_ctx *c, struct node_inputs *all)
{
	if (!all)
		return;
	if (all->given && failed_strangely(c))
		find_damage(c, all);
	for (size_t i = 0; i < all->files.n; i++) {
		struct file *f = &all->files.v[i];
		if (f->replica)
			store_unpin(c->node->store, f->replica);
		if (f->cached)
			store_cache_release(c->node->cache, f->cached);
		if (f->kind == FILE_LAKE)
			node_lake_release(c, f->input, &f->lake);
		exec_inbox_free(&f->part.inbox);
		json_decref(f->stored);
		free(f->path);
	}
	for (size_t i = 0; i < all->inputs.n; i++) {
		s3_target_free(&all->inputs.v[i].s3);
		node_lake_free(all->inputs.v[i].lake);
		json_decref(all->inputs.v[i].stored);
	}
	vec_free(&all->files);
	vec_free(&all->inputs);
	free(all);
}
