#include "engine/worker/node/stream.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/exec/stream.h"
#include "engine/worker/node/bypass.h"
#include "engine/common/formats/field_member.h"
#include "engine/worker/node/donor.h"
#include "engine/worker/node/download.h"
#include "engine/worker/node/queue.h"
#include "engine/worker/node/readahead.h"
#include "engine/worker/node/stub.h"
#include "engine/worker/node/upload.h"
#include "engine/worker/node/work.h"
#include "engine/worker/store/demand.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

enum {
	PREFETCH_BYTES = 64 * 1024 * 1024,
	WINDOWS_PER_CACHE = 32, /* so that what is read ahead is not evicted before its use */
	TINY_BYTES = 16 * 1024, /* such an object is not worth a file for each column */
	FAILURE_MS =
		1000, /* for so long, a download that has exhausted its retries is not repeated */
	END_OF_CALLS = UINT16_MAX,
};

struct file {
	struct node_object object;
	json_t *description; /* owns object.object */
	json_t *lacking;     /* [{name}…]: the columns that are read, and have no cached pieces */
	json_t *shared;      /* its description for the executor; or NULL */
	struct store_cached *stub;
	int64_t bytes;
	bool read, announced, guessed;
};

struct node_stream {
	struct node_ctx *ctx;
	enum node_stream_use use;
	int64_t began_ms;
	pthread_mutex_t lock; /* until the start, after which the listener owns what follows */
	VEC(struct file *) files;
	VEC(uint64_t) subjects; /* The demand subjects (demand.h) of the columns of each file. */
	struct map *by_stub;
	char *call_path;
	int calls, lanes[EXEC_LANES];
	struct node_pool *listener, *servers;
	struct node_jobs *ahead;
	struct readahead readahead;
	struct s3_range around; /* of the latest read */
	struct node_bypass *bypass;
	_Atomic int64_t prefetched;
	atomic_bool ended;
};

struct job {
	struct node_stream *stream;
	struct exec_call call;
	struct s3_range around;
};

struct node_stream *node_stream_new(struct node_ctx *c, enum node_stream_use use)
{
	if (!c->scratch)
		return NULL;
	struct node_stream *s = xmalloc(sizeof(*s));
	*s = (struct node_stream){ c,
		                   use,
		                   clock_mono_ms(),
		                   PTHREAD_MUTEX_INITIALIZER,
		                   .by_stub = map_new(NULL),
		                   .calls = -1,
		                   .lanes = { [0 ... EXEC_LANES - 1] = -1 } };
	return s;
}

static int open_fifo(const char *path)
{
	return mkfifo(path, 0600) == 0 ? open(path, EXEC_FIFO_FLAGS) : -1;
}

static bool open_calls(struct node_stream *s)
{
	pthread_mutex_lock(&s->lock);
	if (!s->call_path) {
		s->call_path = xasprintf(EXEC_CALL_FIFO, s->ctx->scratch);
		s->calls = open_fifo(s->call_path);
	}
	pthread_mutex_unlock(&s->lock);
	return s->calls >= 0;
}

bool node_stream_reads(struct node_stream *s)
{
	return s && store_cache_sparse(s->ctx->node->cache) && open_calls(s);
}

bool node_stream_probe(const struct node *n)
{
	autofree char *path = xasprintf("%s/probe", store_spill_root(n->spill));
	_cleanup_(fd_closep) int fd = open_fifo(path);
	(void)unlink(path);
	return fd >= 0 && store_cache_sparse(n->cache);
}

static struct file *file_new(const struct node_object *o, struct store_cached *stub,
                             const struct node_opened *opened)
{
	struct file *f = xmalloc(sizeof(*f));
	*f = (struct file){
		*o,           json_incref((json_t *)(uintptr_t)o->object),
		json_array(), .shared = opened ? opened->item : NULL,
		.stub = stub, .bytes = opened ? opened->bytes : data_get_int(o->object, "bytes", 0)
	};
	f->object.columns = f->lacking;
	return f;
}

/* Returns {name: true}. */
static json_t *names_of(const json_t *columns)
{
	json_t *names = json_object();
	DATA_EACH(column, columns)
		json_object_set_new(names, data_text(column, "name"), json_true());
	return names;
}

void node_stream_add(struct node_stream *s, const struct node_object *o, struct store_cached *stub)
{
	node_stream_add_opened(s, o, stub, NULL);
}

void node_stream_add_opened(struct node_stream *s, const struct node_object *o,
                            struct store_cached *stub, const struct node_opened *opened)
{
	struct node *n = s->ctx->node;
	_cleanup_json_ json_t *columns = field_member_columns(o->lake, (json_t *)o->columns);
	bool cached = false;
	pthread_mutex_lock(&s->lock);
	struct file *f = map_get(s->by_stub, store_cached_file(stub));
	if (!f) {
		f = file_new(o, store_cache_repin(n->cache, stub), opened);
		vec_push(&s->files, f);
		map_put(s->by_stub, store_cached_file(stub), f);
	}
	_cleanup_json_ json_t *listed = names_of(f->lacking);
	DATA_EACH(column, columns) {
		const char *name = data_text(column, "name");
		vec_push(&s->subjects,
		         store_demand_subject(store_cached_file(stub), exec_column_hash(name)));
		if (f->bytes >= TINY_BYTES &&
		    node_stub_use_column(n->cache, stub, name, s->ctx->id.query)) {
			cached = true;
		} else if (!json_object_get(listed, name)) {
			json_object_set_new(listed, name, json_true());
			json_array_append(f->lacking, column);
		}
	}
	pthread_mutex_unlock(&s->lock);
	n->count.columns_read += cached;
}

/* == jobs ==================================================================================================== */
static void send_bytes(const struct job *j, const char *bytes, int64_t len)
{
	const int lane = j->stream->lanes[j->call.lane];
	for (int64_t done = 0; done < len && !j->stream->ended;) {
		const ssize_t n = write(lane, bytes + done, (size_t)(len - done));
		if (n < 0)
			(void)poll(&(struct pollfd){ lane, POLLOUT, 0 }, 1, EXEC_POLL_MS);
		done += MAX(n, 0);
	}
}

static enum exec_reply read_object(const struct job *j, struct s3_range range, char *to)
{
	struct node_stream *s = j->stream;
	const struct file *f = s->files.v[j->call.object];
	_cleanup_(node_download_release) struct node_download d;
	struct err err = ERR_INIT;
	const int64_t recently = clock_mono_ms() - FAILURE_MS;
	int rc = node_download_init(&d, s->ctx, &f->object, &err);
	d.abandoned = &s->ended;
	if (node_stub_failed_since(f->stub, MAX(s->began_ms + 1, recently), &err))
		return EXEC_REPLY_FAILED;
	if (rc == 0)
		rc = j->around.end - j->around.at > range.end - range.at
		             ? node_bypass_read(s->bypass, &d, j->around, range, to, &err)
		             : node_download_read(&d, range, to, &err);
	if (rc == 0)
		return EXEC_REPLY_DONE;
	if (s->ended)
		return EXEC_REPLY_ENDED;
	if (err.code == -ECANCELED || deadline_passed(s->ctx->by)) {
		(void)node_ctx_fail_err(s->ctx, &err);
		return EXEC_REPLY_ENDED;
	}
	node_stub_set_failure(f->stub, &err);
	return EXEC_REPLY_FAILED;
}

static void serve_read(void *arg)
{
	autofree struct job *j = arg;
	const struct s3_range range = { j->call.at, j->call.end };
	autofree char *reply = xmalloc((size_t)(1 + range.end - range.at));
	node_work_begin(NODE_WORK_STORAGE);
	*reply = (char)read_object(j, range, reply + 1);
	node_work_end(NODE_WORK_STORAGE);
	send_bytes(j, reply, *reply == EXEC_REPLY_DONE ? 1 + range.end - range.at : 1);
}

static void serve_upload(void *arg)
{
	autofree struct job *j = arg;
	const char reply = node_uploads_add(j->stream->ctx->uploads, j->call.file) == 0
	                           ? EXEC_REPLY_DONE
	                           : EXEC_REPLY_FAILED;
	send_bytes(j, &reply, 1);
}

/* A failure is left to the read that needs the range. */
static void download_ahead(void *arg)
{
	autofree struct job *j = arg;
	struct node_stream *s = j->stream;
	struct s3_range range = { j->call.at, j->call.end };
	struct err err = ERR_INIT;
	_cleanup_(node_download_release) struct node_download d;
	int rc = node_download_init(&d, s->ctx, &s->files.v[j->call.object]->object, &err);
	d.abandoned = &s->ended;
	if (rc == 0 && !s->ended)
		(void)node_download_ahead(&d, &(struct exec_holes){ .ranges = { &range, 1, 1 } },
		                          &err);
}

static struct job *job_new(struct node_stream *s, const struct exec_call *call)
{
	struct job *j = xmalloc(sizeof(*j));
	*j = (struct job){ s, *call, s->around };
	return j;
}

/* == calls =================================================================================================== */
static bool open_blocks(const struct file *f, struct exec_blocks *ret)
{
	return exec_blocks_open(store_cached_path(f->stub), f->bytes, false, ret, NULL) == 0;
}

static void start_ahead(void *arg, uint32_t object, struct s3_range range)
{
	struct node_stream *s = arg;
	_cleanup_(exec_blocks_close) struct exec_blocks blocks = EXEC_BLOCKS_INIT;
	_cleanup_(exec_holes_release) struct exec_holes holes = { 0 };
	if (s->files.v[object]->object.uncached)
		return;
	if (open_blocks(s->files.v[object], &blocks))
		exec_blocks_holes(&blocks, range, &holes);
	if (holes.bytes || blocks.data < 0)
		node_jobs_add(s->ahead, download_ahead,
		              job_new(s, &(struct exec_call){ .object = object,
		                                              .at = range.at,
		                                              .end = range.end }));
}

static void find_missing(const struct file *f, struct exec_holes *out)
{
	_cleanup_(exec_blocks_close) struct exec_blocks blocks = EXEC_BLOCKS_INIT;
	if (!f->object.uncached && open_blocks(f, &blocks))
		node_download_missing(&blocks, f->lacking, out);
}

/* Each task has one vote, which its files share. A report on one month thus outweighs many scans of all years. */
static void add_demand(const struct node_stream *s, uint64_t subject)
{
	store_demand_add(subject, 1 / (float)s->files.n, s->began_ms);
}

static void count_use(const struct node_stream *s, const char *file)
{
	store_pins found = { 0 };
	store_cache_find_all(s->ctx->node->cache, file, &found);
	for (size_t i = 0; !s->ctx->exports && i < found.n; i++)
		store_cached_read_by(found.v[i], s->ctx->id.query);
	store_cache_release_all(s->ctx->node->cache, &found);
}

static void note_read(struct node_stream *s, struct file *f, const struct exec_call *call)
{
	_cleanup_(exec_holes_release) struct exec_holes holes = { 0 };
	if (!f->read) {
		autofree char *data =
			exec_object_file(store_cached_file(f->stub), EXEC_DATA_SUFFIX);
		add_demand(s, store_demand_subject(data, 0));
		count_use(s, data);
		f->read = true;
	}
	if (call->op == EXEC_READ && !f->announced && !f->guessed) {
		find_missing(f, &holes);
		f->guessed = true;
	}
	for (size_t i = 0; i < holes.ranges.n; i++)
		node_readahead_add(&s->readahead, call->object, holes.ranges.v[i], true);
	s->around = node_readahead_read(&s->readahead, call->object,
	                                (struct s3_range){ call->at, call->end });
	node_readahead_advance(&s->readahead);
}

static void change_piece(const struct node_stream *s, const struct file *f,
                         const struct exec_call *call)
{
	struct node *n = s->ctx->node;
	autofree char *file = exec_piece_file(store_cached_file(f->stub), call->piece),
		      *draft = xasprintf(EXEC_DRAFT_FILE, store_cache_making(n->cache), call->file);
	if (call->op == EXEC_REPLACE_PIECE)
		(void)store_cache_drop_all(n->cache, file);
	if (call->op == EXEC_DISCARD_PIECE) {
		if (!store_cache_drop_all(n->cache, file))
			return;
		log_warn("file=%s is damaged, and is decoded again", file);
		n->count.cache_damaged++;
	} else if (store_cache_add_file(n->cache, file, draft, &(struct err)ERR_INIT) == 0) {
		count_use(s, file);
	} else {
		(void)unlink(draft);
	}
}

/* A lane is free again just before its last job ends, so jobs may outnumber the lanes. */
static bool serve(struct node_stream *s, void (*run)(void *), const struct exec_call *call)
{
	if (call->lane >= EXEC_LANES || node_pool_pending(s->servers) > 2 * (size_t)EXEC_LANES)
		return false;
	autofree char *path = xasprintf(EXEC_LANE_FIFO, s->ctx->scratch, (unsigned)call->lane);
	if (s->lanes[call->lane] < 0)
		s->lanes[call->lane] = open_fifo(path);
	if (s->lanes[call->lane] >= 0)
		node_pool_run(s->servers, run, job_new(s, call));
	return s->lanes[call->lane] >= 0;
}

static bool handle(struct node_stream *s, const struct exec_call *call)
{
	if (call->op == EXEC_UPLOAD)
		return s->ctx->uploads && serve(s, serve_upload, call);
	if (call->object >= s->files.n)
		return false;
	struct file *f = s->files.v[call->object];
	const bool inside = call->at >= 0 && call->at < call->end && call->end <= f->bytes;
	switch (call->op) {
	case EXEC_READ:
	case EXEC_HAS_READ:
		if (!inside || call->end - call->at > EXEC_READ_MAX)
			return false;
		note_read(s, f, call);
		return call->op == EXEC_HAS_READ || serve(s, serve_read, call);
	case EXEC_WILL_READ:
		f->announced = true;
		if (inside)
			node_readahead_add(&s->readahead, call->object,
			                   (struct s3_range){ call->at, call->end }, false);
		return true;
	case EXEC_ADD_PIECE:
	case EXEC_REPLACE_PIECE:
	case EXEC_DISCARD_PIECE:
		change_piece(s, f, call);
		return true;
	default:
		return false;
	}
}

/* Announcements start downloads only after a pause, so that adjacent ranges become one request. */
static void listen_for_calls(void *arg)
{
	struct node_stream *s = arg;
	struct exec_call call = { .op = EXEC_READ };
	for (;;) {
		const bool last = s->ended;
		const ssize_t n = read(s->calls, &call, sizeof(call));
		if (n < 0 ? last : call.op == END_OF_CALLS)
			return;
		if (n >= 0 && (n != (ssize_t)sizeof(call) || !handle(s, &call)))
			break;
		if (n < 0 && poll(&(struct pollfd){ s->calls, POLLIN, 0 }, 1,
		                  call.op == EXEC_WILL_READ ? 1 : 1000) == 0) {
			node_readahead_advance(&s->readahead);
			call.op = EXEC_READ;
		}
	}
	(void)node_ctx_fail(s->ctx, RPC_E_INTERNAL, true,
	                    "could not serve a request of the executor");
	(void)unlink(s->call_path);
}

/* == start and end =========================================================================================== */
static void copy_from_donors(const struct node_stream *s)
{
	VEC(struct node_wanted) wanted = { 0 };
	for (size_t i = 0; s->use != NODE_STREAM_ONCE && i < s->files.n; i++) {
		const struct file *f = s->files.v[i];
		DATA_EACH(column, f->object.uncached || f->object.changed ? NULL : f->lacking)
			vec_push(&wanted, (struct node_wanted){ f->stub, f->bytes,
			                                        data_text(column, "name") });
	}
	node_donor_copy(s->ctx, wanted.v, wanted.n);
	vec_free(&wanted);
}

static void prefetch_file(void *arg, size_t i)
{
	struct node_stream *s = arg;
	struct file *f = s->files.v[i];
	struct err err = ERR_INIT;
	_cleanup_(exec_holes_release) struct exec_holes holes = { 0 };
	_cleanup_(node_download_release) struct node_download d;
	int rc = node_download_init(&d, s->ctx, &f->object, &err);
	for (size_t k = json_array_size(f->lacking); k-- > 0;)
		if (node_stub_use_column(d.cache, f->stub,
		                         data_text(json_array_get(f->lacking, k), "name"),
		                         s->ctx->id.query))
			json_array_remove(f->lacking, k);
	find_missing(f, &holes);
	if (rc == 0 && holes.bytes &&
	    atomic_fetch_add(&s->prefetched, holes.bytes) + holes.bytes <= PREFETCH_BYTES)
		(void)node_download_ahead(&d, &holes, &err);
}

void node_stream_prefetch(struct node_stream *s)
{
	unsigned lacking = 0;
	for (size_t i = 0; s && i < s->files.n; i++)
		lacking += json_array_size(s->files.v[i]->lacking) > 0;
	if (!lacking)
		return;
	node_work_begin(NODE_WORK_STORAGE);
	copy_from_donors(s);
	thread_each(s->files.n, node_s3_wait(s->ctx).serial ? 1 : MIN(lacking, S3_PARALLEL),
	            prefetch_file, s);
	node_work_end(NODE_WORK_STORAGE);
}

/* The columns of an object beyond the capacity would only evict each other. */
static bool caches_columns(const struct node_stream *s, const struct file *f, int64_t capacity)
{
	return !f->object.uncached && !f->object.changed && f->bytes >= TINY_BYTES &&
	       f->bytes <= capacity &&
	       (s->use == NODE_STREAM_QUERY ||
	        (s->use == NODE_STREAM_WRITE && store_cached_is_reused(f->stub)));
}

/* Also puts the files in the order in which the executor counts them. */
static void list_stubs(struct node_stream *s, int64_t capacity, json_t *stream)
{
	json_t *objects = json_array(), *uncached = json_array();
	size_t n = 0;
	for (size_t i = 0; i < s->files.n; i++) {
		struct file *f = s->files.v[i];
		if (!caches_columns(s, f, capacity))
			continue;
		s->files.v[i] = s->files.v[n];
		s->files.v[n++] = f;
	}
	for (size_t i = 0; i < s->files.n; i++)
		json_array_append_new(i < n ? objects : uncached,
		                      s->files.v[i]->shared ? json_incref(s->files.v[i]->shared)
		                                            : json_string_nocheck(store_cached_path(
								      s->files.v[i]->stub)));
	json_object_set_new(stream, "objects", objects);
	json_object_set_new(stream, "uncached", uncached);
}

json_t *node_stream_start(struct node_stream *s)
{
	if (!s || (!s->files.n && !s->ctx->uploads) || !open_calls(s))
		return NULL;
	struct node_ctx *c = s->ctx;
	const bool serial = node_s3_wait(c).serial;
	struct store_cache_stats cache;
	store_cache_stats(c->node->cache, &cache);
	json_t *stream = json_pack("{s:s, s:s, s:b, s:b}", "dir", c->scratch, "making",
	                           store_cache_making(c->node->cache), "uploads",
	                           c->uploads != NULL, "crowded", cache.crowded);
	list_stubs(s, cache.capacity, stream);
	for (size_t i = 0; i < s->subjects.n; i++)
		add_demand(s, s->subjects.v[i]);
	copy_from_donors(s);
	s->readahead =
		(struct readahead){ .window = serial ? 0 : cache.capacity / WINDOWS_PER_CACHE,
		                    .most_chunks = node_queue_share(c->node->downloads),
		                    .start = start_ahead,
		                    .arg = s };
	s->bypass = node_bypass_new();
	s->ahead = node_jobs_open(c->node->downloads);
	s->servers = node_pool_new(serial ? 1 : EXEC_LANES);
	s->listener = node_pool_new(1);
	node_pool_run(s->listener, listen_for_calls, s);
	return stream;
}

/* The executor knows only that a read has failed. */
static bool report_failed_read(const struct node_stream *s, const struct file *f)
{
	struct node_ctx *c = s->ctx;
	struct err err;
	if (!node_stub_failed_since(f->stub, s->began_ms, &err))
		return false;
	pthread_mutex_lock(c->fail_lock);
	*c->fail = (struct node_fail){ 0 };
	pthread_mutex_unlock(c->fail_lock);
	(void)(f->object.lake ? node_lake_fail(c, f->object.lake, &err)
	                      : node_ctx_fail_err(c, &err));
	return true;
}

/* An object without checksums may have been damaged in transit, so the next attempt downloads it again. lake.c names its own. */
static void report_unreadable(const struct node_stream *s, const struct file *f,
                              const char *message)
{
	struct node_ctx *c = s->ctx;
	const char *path = store_cached_path(f->stub), *at = strstr(message, path);
	if (!at && fd_exists(path))
		return;
	autofree char *base = exec_object_file(store_cached_file(f->stub), ".");
	(void)store_cache_drop_all(c->node->cache, base);
	pthread_mutex_lock(c->fail_lock);
	c->fail->retryable |= strcmp(c->fail->code, RPC_E_SQL) != 0;
	if (at && !f->object.lake)
		(void)snprintf(c->fail->message, sizeof(c->fail->message), "%.*ss3://%s/%s%s",
		               (int)(at - message), message, f->object.s3->bucket,
		               data_text(f->description, "key"), at + strlen(path));
	pthread_mutex_unlock(c->fail_lock);
}

static void explain_failure(const struct node_stream *s)
{
	pthread_mutex_lock(s->ctx->fail_lock);
	const struct node_fail fail = *s->ctx->fail;
	pthread_mutex_unlock(s->ctx->fail_lock);
	if (!fail.code || strcmp(fail.code, RPC_E_CANCELLED) == 0 ||
	    strcmp(fail.code, RPC_E_TIMEOUT) == 0)
		return;
	for (size_t i = 0; i < s->files.n; i++)
		if (report_failed_read(s, s->files.v[i]))
			return;
	for (size_t i = 0; i < s->files.n; i++)
		report_unreadable(s, s->files.v[i], fail.message);
}

void node_stream_free(struct node_stream *s)
{
	if (!s)
		return;
	s->ended = true;
	if (s->listener) {
		(void)unlink(s->call_path);
		(void)!write(s->calls, &(struct exec_call){ .op = END_OF_CALLS },
		             sizeof(struct exec_call));
		node_pool_free(s->listener);
		node_pool_free(s->servers);
		node_jobs_close(s->ahead);
		explain_failure(s);
	}
	for (size_t i = 0; i < s->files.n; i++) {
		store_cache_release(s->ctx->node->cache, s->files.v[i]->stub);
		json_decref(s->files.v[i]->description);
		json_decref(s->files.v[i]->lacking);
		free(s->files.v[i]);
	}
	for (size_t i = 0; i < EXEC_LANES; i++)
		fd_closep(&s->lanes[i]);
	node_readahead_release(&s->readahead);
	node_bypass_free(s->bypass);
	vec_free(&s->files);
	vec_free(&s->subjects);
	map_free(s->by_stub);
	fd_closep(&s->calls);
	free(s->call_path);
	free(s);
}
