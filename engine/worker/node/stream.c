#include "engine/worker/node/stream.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <unistd.h>

#include "engine/common/exec/stream.h"
#include "engine/worker/node/readahead.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { PREFETCH_BYTES = 64 * 1024 * 1024, SEND_BYTES = 64 * 1024 };
enum { WINDOWS_PER_CACHE = 32 }; /* so that what is read ahead is not evicted before its use */

struct file {
	struct node_object object;
	json_t *columns;
	atomic_bool read;
	struct readahead readahead;
};

struct node_stream {
	struct node_ctx *ctx;
	bool ahead;
	pthread_mutex_t
		lock; /* until the start, after which the listener owns the read-ahead state */
	int64_t prefetched;
	VEC(struct file) files;
	char token[EXEC_TOKEN_LEN + 1];
	char *request_path;
	int requests;
	struct node_pool *listener, *readers, *ahead_readers;
	struct readahead_budget budget;
	atomic_bool ended;
};

struct job {
	struct node_stream *stream;
	struct exec_read read;
	int lane;
};

struct node_stream *node_stream_new(struct node_ctx *c, bool ahead)
{
	if (!c->scratch || !store_cache_sparse(c->node->cache))
		return NULL;
	struct node_stream *s = xmalloc(sizeof(*s));
	*s = (struct node_stream){ c, ahead, PTHREAD_MUTEX_INITIALIZER, .requests = -1 };
	return s;
}

bool node_stream_may_prefetch(struct node_stream *s, int64_t bytes, bool hot)
{
	pthread_mutex_lock(&s->lock);
	bool may = (hot || s->ahead) && s->prefetched + bytes <= PREFETCH_BYTES;
	s->prefetched += may ? bytes : 0;
	pthread_mutex_unlock(&s->lock);
	return may;
}

static void make_fifos(struct node_stream *s)
{
	fd_random_hex(s->token, EXEC_TOKEN_LEN / 2);
	s->request_path = xasprintf(EXEC_REQUEST_FIFO, s->ctx->scratch);
	for (unsigned i = 0; i < EXEC_LANES; i++) {
		autofree char *path = xasprintf(EXEC_LANE_FIFO, s->ctx->scratch, i);
		if (mkfifo(path, 0600) < 0)
			return;
	}
	if (mkfifo(s->request_path, 0600) == 0)
		s->requests = open(s->request_path, EXEC_FIFO_FLAGS);
}

char *node_stream_add(struct node_stream *s, const struct node_object *o,
                      const struct store_holes *missing)
{
	int64_t bytes = data_get_int(o->object, "bytes", 0);
	struct file file = { .object = *o, .columns = json_deep_copy(o->columns) };
	file.object.columns = file.columns;
	if (!o->uncached)
		file.readahead = node_readahead_of(missing);
	pthread_mutex_lock(&s->lock);
	if (!s->request_path)
		make_fifos(s);
	struct exec_stub stub = { .file = (uint32_t)s->files.n };
	vec_push(&s->files, file);
	pthread_mutex_unlock(&s->lock);
	if (s->requests < 0 || bytes < (int64_t)sizeof(stub))
		return NULL;
	memcpy(stub.token, s->token, sizeof(stub.token));
	autofree char *path = xasprintf("%s/stub-%u.parquet", s->ctx->scratch, stub.file);
	_cleanup_(fd_closep) int fd =
		open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, EXEC_STUB_MODE);
	if (fd < 0 || fd_write_all(fd, &stub, sizeof(stub), NULL) < 0 || ftruncate(fd, bytes) < 0)
		return NULL;
	return TAKE_PTR(path);
}

/* The first failure ends all reads. o may be NULL. */
static void fail(struct node_stream *s, const struct node_object *o, struct err *err)
{
	if (atomic_exchange(&s->ended, true))
		return;
	s->ctx->stream_failed = true;
	(void)(o && o->lake ? node_lake_fail(s->ctx, o->lake, err)
	                    : node_ctx_fail_err(s->ctx, err));
	(void)unlink(s->request_path);
}

static int send_range(void *arg, int fd, struct s3_range r, struct err *err)
{
	const struct job *j = arg;
	char bytes[SEND_BYTES];
	while (r.at < r.end) {
		if (j->stream->ended)
			return err_set(err, -ECANCELED, "cancelled");
		if (poll(&(struct pollfd){ j->lane, POLLOUT, 0 }, 1, EXEC_POLL_MS) <= 0)
			continue;
		ssize_t n = pread(fd, bytes, (size_t)MIN(r.end - r.at, SEND_BYTES), r.at);
		if (n <= 0)
			return err_set(err, -EIO, "could not read a file of the data cache");
		n = write(j->lane, bytes, (size_t)n);
		if (n < 0 && errno != EAGAIN)
			return err_errno(err, "could not pass data to the executor");
		r.at += MAX(n, 0);
	}
	return 0;
}

static void serve(void *arg)
{
	struct job *j = arg;
	struct node_stream *s = j->stream;
	struct file *f = &s->files.v[j->read.file];
	struct err err = ERR_INIT;
	autofree char *path = xasprintf(EXEC_LANE_FIFO, s->ctx->scratch, j->read.lane);
	const struct node_read read = {
		{ j->read.at, j->read.end }, !atomic_exchange(&f->read, true), send_range, j
	};
	j->lane = open(path, EXEC_FIFO_FLAGS);
	int rc = j->lane < 0 ? err_errno(&err, "%s", path)
	                     : node_object_read(s->ctx, &f->object, &read, &err);
	if (rc < 0)
		fail(s, &f->object, &err);
	fd_closep(&j->lane);
	free(j);
}

static void download_ahead(void *arg)
{
	struct job *j = arg;
	struct node_stream *s = j->stream;
	node_object_read_ahead(s->ctx, &s->files.v[j->read.file].object,
	                       (struct s3_range){ j->read.at, j->read.end }, &s->ended);
	free(j);
}

static void start_job(struct node_stream *s, struct node_pool *pool, void (*run)(void *),
                      struct exec_read r)
{
	struct job *j = xmalloc(sizeof(*j));
	*j = (struct job){ s, r, -1 };
	node_pool_run(pool, run, j);
}

static void read_ahead(struct node_stream *s, const struct exec_read *r)
{
	struct s3_range next[READAHEAD_CHUNKS];
	size_t n = node_readahead_after(&s->files.v[r->file].readahead, &s->budget,
	                                (struct s3_range){ r->at, r->end }, next,
	                                READAHEAD_CHUNKS - node_pool_pending(s->ahead_readers));
	for (size_t i = 0; i < n; i++)
		start_job(s, s->ahead_readers, download_ahead,
		          (struct exec_read){
				  .file = r->file, .at = next[i].at, .end = next[i].end });
}

/* A lane is free again while its last job still writes to the cache, so it can have two. */
static bool is_valid(const struct node_stream *s, const struct exec_read *r)
{
	return r->file < s->files.n && r->lane < EXEC_LANES && r->at >= 0 && r->at < r->end &&
	       r->end - r->at <= EXEC_READ_MAX &&
	       r->end <= data_get_int(s->files.v[r->file].object.object, "bytes", 0) &&
	       node_pool_pending(s->readers) <= 2 * (size_t)EXEC_LANES;
}

static void listen_for_reads(void *arg)
{
	struct node_stream *s = arg;
	struct err err = ERR_INIT;
	struct exec_read r;
	while (!s->ended) {
		if (poll(&(struct pollfd){ s->requests, POLLIN, 0 }, 1, 1000) <= 0)
			continue;
		if (read(s->requests, &r, sizeof(r)) != (ssize_t)sizeof(r) || !is_valid(s, &r)) {
			(void)err_set(&err, -EIO, "the executor requested an invalid range");
			fail(s, NULL, &err);
			return;
		}
		start_job(s, s->readers, serve, r);
		read_ahead(s, &r);
	}
}

json_t *node_stream_start(struct node_stream *s)
{
	if (!s || s->requests < 0)
		return NULL;
	bool serial = node_s3_wait(s->ctx).serial;
	struct store_cache_stats cache;
	store_cache_stats(s->ctx->node->cache, &cache);
	s->budget.window = serial ? 0 : cache.capacity / WINDOWS_PER_CACHE;
	s->ahead_readers = node_pool_new(READAHEAD_CHUNKS);
	s->readers = node_pool_new(serial ? 1 : EXEC_LANES);
	s->listener = node_pool_new(1);
	node_pool_run(s->listener, listen_for_reads, s);
	return json_pack("{s:s, s:s}", "dir", s->ctx->scratch, "token", s->token);
}

void node_stream_free(struct node_stream *s)
{
	if (!s)
		return;
	s->ended = true;
	if (s->listener) {
		(void)unlink(s->request_path);
		(void)fd_write_all(s->requests, "", 1, NULL); /* wakes the listener */
	}
	node_pool_free(s->listener);
	node_pool_free(s->readers);
	node_pool_free(s->ahead_readers);
	for (size_t i = 0; i < s->files.n; i++) {
		json_decref(s->files.v[i].columns);
		node_readahead_release(&s->files.v[i].readahead);
	}
	vec_free(&s->files);
	fd_closep(&s->requests);
	free(s->request_path);
	free(s);
}
