#include "engine/worker/node/transcode.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "engine/common/segment/segment.h"
#include "engine/worker/node/download.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum {
	HOT_READS = 2,
	URGENT_READS = 4,     /* while a job waits: they have cost more than the job would have */
	OBJECTS_MAX = 100000, /* whose reads are counted; then counting starts over */
	POLL_MS = 20,
	YIELD_MS = 10000, /* how long a background job lets queries go first */
	QUIET_MS = 250,
	BURST_MS = 2000, /* for so long, a shorter pause between queries is not their end */
	JOB_MS = 600 * 1000,
	RETRY_MS = 60 * 1000, /* after a failure, or without space in the cache */
};

struct object {
	json_t *columns; /* name -> {name, type, reads} */
	char *path;      /* of the segment that `stored` describes */
	json_t *stored;  /* name -> type */
	bool queued, running;
	unsigned queued_reads;
	int64_t retry_ms, used_ms;
	int64_t bytes; /* 0: unknown */
};

struct node_transcoder {
	struct node *node;
	struct node_pool *pool;
	pthread_mutex_t lock;
	struct map *objects;
	atomic_uint jobs;
	atomic_bool urgent;    /* until no job is left */
	struct deadline quiet; /* of the pool's thread */
};

struct job {
	struct node_transcoder *t;
	char *name;
	int64_t bytes;
	struct deadline burst, start, by;
	bool (*should_stop)(void *arg);
	void *arg;
};

static void object_free(void *p)
{
	struct object *o = p;
	json_decref(o->columns);
	json_decref(o->stored);
	free(o->path);
	free(o);
}

struct node_transcoder *node_transcoder_new(struct node *n)
{
	struct node_transcoder *t = xmalloc(sizeof(*t));
	*t = (struct node_transcoder){ n, node_pool_new(1), PTHREAD_MUTEX_INITIALIZER,
		                       map_new(object_free), .quiet = deadline_in(0) };
	return t;
}

void node_transcoder_free(struct node_transcoder *t)
{
	if (!t)
		return;
	node_pool_free(t->pool);
	map_free(t->objects);
	free(t);
}

void node_transcoder_expire(struct node_transcoder *t, int64_t max_bytes, int64_t idle_ms)
{
	VEC(char *) idle = { 0 };
	int64_t before = clock_mono_ms() - idle_ms;
	const char *name;
	void *value;
	pthread_mutex_lock(&t->lock);
	for (size_t at = 0; map_next(t->objects, &at, &name, &value);) {
		const struct object *o = value;
		if (o->bytes <= max_bytes && o->used_ms <= before && !o->running)
			vec_push(&idle, xstrdup(name));
	}
	for (size_t i = 0; i < idle.n; i++) {
		(void)map_del(t->objects, idle.v[i]);
		free(idle.v[i]);
	}
	pthread_mutex_unlock(&t->lock);
	vec_free(&idle);
}

/* Takes the lock; the result is valid until it is released. */
static struct object *lock_object(struct node_transcoder *t, const char *name)
{
	pthread_mutex_lock(&t->lock);
	struct object *o = map_get(t->objects, name);
	if (o) {
		o->used_ms = clock_mono_ms();
		return o;
	}
	if (map_count(t->objects) >= OBJECTS_MAX) {
		map_free(t->objects);
		t->objects = map_new(object_free);
	}
	o = xmalloc(sizeof(*o));
	*o = (struct object){ .columns = json_object(),
		              .stored = json_object(),
		              .used_ms = clock_mono_ms() };
	map_put(t->objects, name, o);
	return o;
}

/* Returns whether the column is hot. */
static bool count_reads(struct object *o, const char *name, const char *type, json_int_t reads)
{
	reads += data_get_int(json_object_get(o->columns, name), "reads", 0);
	json_object_set_new(
		o->columns, name,
		json_pack("{s:s, s:s, s:I}", "name", name, "type", type, "reads", reads));
	return reads >= HOT_READS;
}

/* A damaged segment has no columns, and is replaced when they are hot again. */
static void read_footer(struct object *o, const char *path)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	_cleanup_(segment_freep) struct segment *s = NULL;
	free(o->path);
	o->path = xstrdup(path);
	json_object_clear(o->stored);
	if (fd < 0 || segment_open(fd, &s, NULL) < 0)
		return;
	for (size_t i = 0; i < s->n_columns; i++) {
		json_object_set_new(o->stored, s->columns[i].name, json_string(s->columns[i].type));
		(void)count_reads(o, s->columns[i].name, s->columns[i].type, HOT_READS);
	}
}

static struct store_cached *find_segment(struct node_transcoder *t, const char *name,
                                         const json_t *columns)
{
	struct store_cached *found = store_cache_segment(t->node->cache, name);
	bool complete = true;
	if (!found)
		return NULL;
	struct object *o = lock_object(t, name);
	if (!o->path || strcmp(o->path, store_cached_path(found)) != 0)
		read_footer(o, store_cached_path(found));
	DATA_EACH(c, columns)
		complete &= json_equal(json_object_get(o->stored, data_text(c, "name")),
		                       json_object_get(c, "type"));
	pthread_mutex_unlock(&t->lock);
	if (!complete)
		store_cache_release(t->node->cache, TAKE_PTR(found));
	return found;
}

struct store_cached *node_transcoded(struct node_transcoder *t, const char *name,
                                     const json_t *columns)
{
	struct store_cached *found = find_segment(t, name, columns);
	atomic_fetch_add(&t->node->count.columns_read, found != NULL);
	return found;
}

static int write_segment(const struct job *j, const char *object, json_t *columns, struct err *err)
{
	struct node *n = j->t->node;
	_cleanup_json_ json_t *reply = NULL;
	char id[RPC_ID_LEN + 1];
	fd_random_hex(id, RPC_ID_LEN / 2);
	autofree char *path = xasprintf("%s/%s", store_cache_making(n->cache), id);
	json_t *request =
		json_pack("{s:s, s:[{s:s, s:s, s:O, s:[s]}], s:{s:s, s:s, s:O, s:b}}", "op", "run",
	                  "inputs", "name", "t", "kind", "objects", "columns", columns, "files",
	                  object, "output", "kind", "native", "path", path, "columns", columns,
	                  "fields", (int)n->writes_fields);
	int rc = node_executors_run(n->executors, NULL, request, j->by, j->should_stop, j->arg,
	                            &reply, err);
	if (rc == EXEC_FAILED)
		rc = err_set(err, -EIO, "%s", data_text(reply, "error.message"));
	if (rc == 0)
		rc = store_cache_add_segment(n->cache, j->name, path,
		                             data_get_int(reply, "bytes", 0), err);
	if (rc == STORE_CACHE_FULL)
		rc = err_set(err, -ENOSPC, "the data cache is full");
	(void)unlink(path);
	atomic_fetch_add(&n->count.columns_made, rc == 0);
	return rc;
}

/* Of the hot columns those that the cached object still has, unless a segment has them already. */
static int transcode_columns(const struct job *j, json_t *hot, struct err *err)
{
	struct store_cache *cache = j->t->node->cache;
	struct store_cached *object =
		store_cache_find(cache, STORE_CACHE_OBJECT, j->name, j->bytes);
	if (!object)
		return 0;
	const char *path = store_cached_path(object);
	for (size_t i = node_download_has(path, j->bytes, hot) ? 0 : json_array_size(hot);
	     i-- > 0;) {
		_cleanup_json_ json_t *one = json_pack("[O]", json_array_get(hot, i));
		if (!node_download_has(path, j->bytes, one))
			json_array_remove(hot, i);
	}
	struct store_cached *done = find_segment(j->t, j->name, hot);
	int rc = done || !json_array_size(hot) ? 0 : write_segment(j, path, hot, err);
	if (done)
		store_cache_release(cache, done);
	store_cache_release(cache, object);
	return rc;
}

static void transcode(const struct job *j)
{
	_cleanup_json_ json_t *hot = json_array();
	struct err err = ERR_INIT;
	const char *name;
	json_t *column;
	struct object *o;
	while ((o = lock_object(j->t, j->name))->running) {
		pthread_mutex_unlock(&j->t->lock);
		if (j->should_stop(j->arg) || deadline_passed(j->by))
			return;
		clock_sleep_ms(POLL_MS);
	}
	o->queued = false;
	o->bytes = j->bytes;
	bool due = o->running = clock_mono_ms() >= o->retry_ms;
	json_object_foreach(o->columns, name, column)
	{
		if (data_get_int(column, "reads", 0) >= HOT_READS)
			json_array_append_new(hot, json_deep_copy(column));
	}
	pthread_mutex_unlock(&j->t->lock);
	if (!due)
		return;
	bool failed = transcode_columns(j, hot, &err) < 0 && !j->should_stop(j->arg);
	if (failed)
		log_debug("could not cache an object as a segment: %s", err.msg);
	o = lock_object(j->t, j->name);
	o->running = false;
	o->retry_ms = failed ? clock_mono_ms() + RETRY_MS : 0;
	pthread_mutex_unlock(&j->t->lock);
}

static bool is_draining(void *node)
{
	return atomic_load(&((struct node *)node)->state) >= NODE_DRAINING;
}

static void run_job(void *arg)
{
	autofree struct job *j = arg;
	for (; !deadline_passed(j->start) && !j->t->urgent && !is_draining(j->arg);
	     clock_sleep_ms(POLL_MS)) {
		if (node_tasks_running(j->t->node->tasks))
			j->t->quiet = deadline_in(QUIET_MS);
		else if (deadline_passed(j->t->quiet) || deadline_passed(j->burst))
			break;
	}
	j->by = deadline_in(JOB_MS);
	if (!is_draining(j->arg))
		transcode(j);
	if (--j->t->jobs == 0)
		j->t->urgent = false;
	free(j->name);
}

bool node_transcode_count(struct node_transcoder *t, const char *name, const json_t *columns,
                          int reads)
{
	struct object *o = lock_object(t, name);
	bool hot = true;
	DATA_EACH(c, columns)
		hot &= count_reads(o, data_text(c, "name"), data_text(c, "type"), reads);
	pthread_mutex_unlock(&t->lock);
	return hot;
}

void node_transcode_later(struct node_transcoder *t, const char *name, int64_t bytes,
                          const json_t *columns)
{
	bool hot = node_transcode_count(t, name, columns, 1);
	struct object *o = lock_object(t, name);
	bool due = hot && !o->queued && !is_draining(t->node);
	o->queued_reads = o->queued ? o->queued_reads + hot : 0;
	if (o->queued_reads >= URGENT_READS)
		t->urgent = true;
	o->queued |= due;
	o->bytes = bytes;
	pthread_mutex_unlock(&t->lock);
	if (!due)
		return;
	struct job *j = xmalloc(sizeof(*j));
	*j = (struct job){ t,
		           xstrdup(name),
		           bytes,
		           .burst = deadline_in(BURST_MS),
		           .start = deadline_in(YIELD_MS),
		           .should_stop = is_draining,
		           .arg = t->node };
	t->jobs++;
	node_pool_run(t->pool, run_job, j);
}

struct store_cached *node_transcode_now(struct node_ctx *c, const char *name, int64_t bytes,
                                        const json_t *columns)
{
	struct node_transcoder *t = c->node->transcoder;
	autofree char *own = xstrdup(name);
	(void)node_transcode_count(t, name, columns, HOT_READS);
	transcode(&(struct job){ t, own, bytes, .by = c->by, .should_stop = c->should_stop,
	                         .arg = c->arg });
	return node_transcoded(t, name, columns);
}
