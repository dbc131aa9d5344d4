/* What queries read again and again is kept as one native file: columns of Parquet objects, which DuckDB scans several times
 * faster once they are unpacked, and rowsets that are read together, which it plans worse and scans slower as a union of
 * tables. Made in the background, one at a time, in the room that the cache has left. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "engine/worker/node/node_priv.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum {
	HOT_USES = 2,         /* as often a column is read from Parquet before it is decoded */
	SMALL = 1024 * 1024,  /* bytes that are not worth a file of their own */
	SOURCES_MAX = 100000, /* whose uses are counted */
	MORE_ROWSETS = 8,     /* it is made anew when so many are beside the file, */
	MORE_BYTES = 4 << 20, /* or so many bytes, if they are */
	MORE_PART = 4,        /* this part of it */
	PLAIN_PART =
		4, /* numbers are not packed while all files take less than this part of the queries' memory */
	IDLE_LOOK_MS = 100,   /* how often a job looks whether the queries are done */
	IDLE_WAIT_MS = 10000, /* and how long it lets them go first */
	MAKE_MS = 600 * 1000, /* the longest that an object may take */
	AGAIN_MS = 60 * 1000, /* after a failure, or with no room */
};

/* Together they read no slower than apart when there is much to read of each. */
#define LARGE ((int64_t)1024 * 1024 * 1024)

struct source {
	char *name; /* of an object as the cache knows it */
	int64_t bytes;
	json_t *rowsets; /* "tablet/id" -> [tablet, id, crc, bytes], as they were read last; NULL: an object */
	json_t *kept_rowsets; /* those in the file */
	json_t *uses;         /* "name\ntype" -> how often */
	json_t *kept;         /* the columns of the file, as uses; NULL: there is none */
	char *file;           /* as the cache knows it */
	int64_t file_bytes;
	bool queued;
	int64_t not_before_ms;
};

struct node_columns {
	struct node *node;
	struct node_pool *pool;
	pthread_mutex_t lock;
	struct map *sources;
	int64_t file_bytes; /* of all sources */
};

struct job {
	struct node_columns *c;
	char *source;
};

static void source_free(void *p)
{
	struct source *o = p;
	free(o->name);
	free(o->file);
	json_decref(o->uses);
	json_decref(o->kept);
	json_decref(o->rowsets);
	json_decref(o->kept_rowsets);
	free(o);
}

struct node_columns *node_columns_new(struct node *n)
{
	struct node_columns *c = xcalloc(1, sizeof(*c));
	c->node = n;
	c->pool = node_pool_new(1);
	(void)pthread_mutex_init(&c->lock, NULL);
	c->sources = map_new(source_free);
	return c;
}

void node_columns_free(struct node_columns *c)
{
	if (!c)
		return;
	node_pool_free(c->pool);
	map_free(c->sources);
	(void)pthread_mutex_destroy(&c->lock);
	free(c);
}

/* == the file ================================================================================================ */
static bool stopping(void *arg)
{
	return atomic_load(&((struct node *)arg)->state) >= NODE_DRAINING;
}

/* Queries go first, for a while: what is made serves the next ones. */
static void let_queries_end(struct node *n)
{
	struct deadline by = deadline_in(IDLE_WAIT_MS);
	while (node_tasks_running(n->tasks) && !deadline_passed(by) && !stopping(n))
		clock_sleep_ms(IDLE_LOOK_MS);
}

/* The columns that are hot by now, in rpc.h's form. */
static json_t *hot_columns(const json_t *uses, json_t **ret_kept)
{
	const char *key;
	json_t *count, *list = json_array();
	*ret_kept = json_object();
	json_object_foreach((json_t *)(uintptr_t)uses, key, count)
	{
		const char *type = strrchr(key, '\n');
		if (!type || json_integer_value(count) < HOT_USES)
			continue;
		autofree char *name = str_dup((struct str){ key, (size_t)(type - key) });
		(void)json_array_append_new(
			list, json_pack("{s:s, s:s}", "name", name, "type", type + 1));
		(void)json_object_set(*ret_kept, key, count);
	}
	return list;
}

/* -- what it is made of -- */
struct piece { /* a file that is pinned */
	struct store_rowset rowset;
	struct store_cached *cached; /* NULL: a replica of this node's */
	char *path;
};
struct pieces {
	VEC(struct piece) v;
};

static void let_go(struct node *n, struct pieces *all)
{
	for (size_t i = 0; i < all->v.n; i++) {
		struct piece *p = &all->v.v[i];
		if (p->cached)
			store_cache_release(n->cache, p->cached);
		else
			store_unpin(n->store, p->rowset.tablet, p->rowset.id);
		free(p->path);
	}
	vec_free(&all->v);
}

static int gone(struct err *err)
{
	return err_set(err, -ENOENT, "they are not on this node any more");
}

static int pin_object(struct node *n, const char *name, int64_t bytes, const json_t *columns,
                      struct pieces *all, struct err *err)
{
	struct store_cached *object = store_cache_find(n->cache, STORE_CACHE_OBJECT, name, bytes);
	if (!object)
		return gone(err);
	const char *path = store_cached_path(object);
	vec_push(&all->v, (struct piece){ .cached = object, .path = xstrdup(path) });
	return node_object_has(path, bytes, columns) ? 0 : gone(err);
}

static int pin_rowsets(struct node *n, const json_t *rowsets, struct pieces *all, struct err *err)
{
	const char *key;
	json_t *rowset;
	json_object_foreach((json_t *)(uintptr_t)rowsets, key, rowset)
	{
		struct piece p = {
			.rowset = { .tablet = json_integer_value(json_array_get(rowset, 0)),
			            .crc = (uint32_t)json_integer_value(json_array_get(rowset, 2)),
			            .bytes = json_integer_value(json_array_get(rowset, 3)) }
		};
		(void)snprintf(p.rowset.id, sizeof(p.rowset.id), "%s",
		               json_string_value(json_array_get(rowset, 1)));
		int rc = store_pin(n->store, &p.rowset, &p.path, err);
		if (rc == STORE_ABSENT) {
			autofree char *name = node_foreign_name(&p.rowset);
			p.cached = store_cache_find(n->cache, STORE_CACHE_ROWSET, name,
			                            p.rowset.bytes);
			rc = p.cached ? 0 : gone(err);
			p.path = p.cached ? xstrdup(store_cached_path(p.cached)) : NULL;
		}
		if (rc < 0)
			return rc;
		vec_push(&all->v, p);
	}
	return 0;
}

/* -EAGAIN: the executor could not; it may be tried again. */
static int write_file(struct node *n, const struct pieces *from, const char *kind,
                      json_t *columns /* stolen */, const char *path, int64_t plain_bytes,
                      int64_t *ret_bytes, struct err *err)
{
	_cleanup_json_ json_t *reply = NULL;
	json_t *files = json_array();
	for (size_t i = 0; i < from->v.n; i++)
		(void)json_array_append_new(files, json_string(from->v.v[i].path));
	json_t *request = json_pack("{s:s, s:[{s:s, s:s, s:o, s:o}], s:{s:s, s:s, s:I}}", "op",
	                            "run", "inputs", "name", "t", "kind", kind, "columns", columns,
	                            "files", files, "output", "kind", "native", "path", path,
	                            "plain_bytes", (json_int_t)plain_bytes);
	int rc = node_executors_run(n->executors, NULL, request, deadline_in(MAKE_MS), stopping, n,
	                            &reply, err);
	if (rc < 0)
		return rc;
	if (rc == EXEC_FAILED) {
		const char *why = data_get_str(reply, "error.message");
		return err_set(err, -EAGAIN, "%s", why ? why : "the executor failed");
	}
	*ret_bytes = data_get_int(reply, "bytes", 0);
	return 0;
}

struct made { /* what a job makes of a source */
	const char *name;
	int64_t bytes, plain_bytes;
	json_t *columns, *kept, *rowsets;
};

/* Puts the new file in the place of the old one, which goes when its last reader has ended. */
static void replace(struct node_columns *c, const struct made *m, const char *file, int64_t bytes)
{
	(void)pthread_mutex_lock(&c->lock);
	struct source *o = map_get(c->sources, m->name);
	struct store_cached *old = NULL;
	if (o->file && strcmp(o->file, file) != 0)
		old = store_cache_find(c->node->cache, STORE_CACHE_COLUMNS, o->file, o->file_bytes);
	if (old) {
		store_cache_condemn(c->node->cache, old);
		store_cache_release(c->node->cache, old);
	}
	free(o->file);
	json_decref(o->kept);
	json_decref(o->kept_rowsets);
	o->file = xstrdup(file);
	c->file_bytes += bytes - o->file_bytes;
	o->file_bytes = bytes;
	o->kept = json_incref(m->kept);
	o->kept_rowsets = json_incref(m->rowsets);
	(void)pthread_mutex_unlock(&c->lock);
}

static int make(struct node_columns *c, const struct made *m, struct err *err)
{
	struct node *n = c->node;
	autofree char *text = data_json_text(m->kept);
	autofree char *of = m->rowsets ? data_json_text(m->rowsets) : xstrdup("");
	autofree char *file = xasprintf("columns\n%s\n%s\n%s", m->name, text, of);
	autofree char *path = xasprintf("%s/%s", store_cache_making(n->cache), "columns");
	struct pieces from = { 0 };
	int64_t bytes = 0;
	int rc = m->rowsets ? pin_rowsets(n, m->rowsets, &from, err)
	                    : pin_object(n, m->name, m->bytes, m->columns, &from, err);
	(void)unlink(path);
	if (rc == 0)
		rc = write_file(n, &from, m->rowsets ? "tablets" : "objects",
		                json_incref(m->columns), path, m->plain_bytes, &bytes, err);
	let_go(n, &from);
	if (rc == 0)
		rc = store_cache_add(n->cache, STORE_CACHE_COLUMNS, file, path, bytes, err);
	if (rc == STORE_CACHE_FULL)
		rc = err_set(err, -ENOSPC, "no room for %" PRId64 " bytes", bytes);
	if (rc < 0) {
		(void)unlink(path);
		return rc;
	}
	replace(c, m, file, bytes);
	atomic_fetch_add(&n->count.columns_made, 1);
	return 0;
}

/* True: more columns became hot meanwhile. They are not left to the next query, which would share its time with them. */
static bool make_hot(const struct job *j)
{
	struct node_columns *c = j->c;
	struct err err = ERR_INIT;
	let_queries_end(c->node);
	(void)pthread_mutex_lock(&c->lock);
	struct source *o = map_get(c->sources, j->source);
	struct made m = { .name = j->source,
		          .bytes = o->bytes,
		          .plain_bytes = rpc_query_memory(c->node->config.mem_limit) / PLAIN_PART -
		                         c->file_bytes + o->file_bytes,
		          .rowsets = json_incref(o->rowsets) };
	m.columns = hot_columns(o->uses, &m.kept);
	(void)pthread_mutex_unlock(&c->lock);
	int rc = make(c, &m, &err);
	if (rc < 0)
		log_debug("%s is not kept as one file: %s", m.rowsets ? "a table" : "an object",
		          err.msg);
	json_decref(m.columns);
	json_decref(m.kept);
	json_decref(m.rowsets);
	(void)pthread_mutex_lock(&c->lock);
	o = map_get(c->sources, j->source);
	_cleanup_json_ json_t *hot = NULL;
	json_decref(hot_columns(o->uses, &hot));
	bool more =
		rc == 0 && !stopping(c->node) && json_object_size(hot) > json_object_size(o->kept);
	o->queued = more;
	o->not_before_ms = rc < 0 ? clock_mono_ms() + AGAIN_MS : 0;
	(void)pthread_mutex_unlock(&c->lock);
	return more;
}

static void job_run(void *arg)
{
	struct job *j = arg;
	while (make_hot(j))
		;

	free(j->source);
	free(j);
}

/* == its readers ============================================================================================= */
static char *key_of(const json_t *column)
{
	return xasprintf("%s\n%s", data_get_str(column, "name"), data_get_str(column, "type"));
}

static bool keeps(const struct source *o, const json_t *columns)
{
	size_t i;
	json_t *column;
	json_array_foreach((json_t *)(uintptr_t)columns, i, column)
	{
		autofree char *key = key_of(column);
		if (!json_object_get(o->kept, key))
			return false;
	}
	return o->kept != NULL;
}

/* Whether all of them are hot now. */
static bool count_uses(struct source *o, const json_t *columns)
{
	bool hot = true;
	size_t i;
	json_t *column;
	json_array_foreach((json_t *)(uintptr_t)columns, i, column)
	{
		autofree char *key = key_of(column);
		json_int_t uses = json_integer_value(json_object_get(o->uses, key)) + 1;
		(void)json_object_set_new(o->uses, key, json_integer(uses));
		hot = hot && uses >= HOT_USES;
	}
	return hot;
}

/* Under the lock. */
static struct source *source_of(struct node_columns *c, const char *name, int64_t bytes)
{
	struct source *o = map_get(c->sources, name);
	if (o || map_count(c->sources) >= SOURCES_MAX)
		return o;
	o = xcalloc(1, sizeof(*o));
	o->name = xstrdup(name);
	o->bytes = bytes;
	o->uses = json_object();
	map_put(c->sources, name, o);
	return o;
}

/* One more use; whether the file is to be made now. With the lock held. */
static bool is_due(const struct node_columns *c, struct source *o, const json_t *columns)
{
	return count_uses(o, columns) && !o->queued && clock_mono_ms() >= o->not_before_ms &&
	       !stopping(c->node);
}

static void enqueue(struct node_columns *c, struct source *o)
{
	struct job *j = xcalloc(1, sizeof(*j));
	*j = (struct job){ c, xstrdup(o->name) };
	o->queued = true;
	node_pool_run(c->pool, job_run, j);
}

struct store_cached *node_columns_get(struct node_columns *c, const char *name, int64_t bytes,
                                      const json_t *columns)
{
	struct store_cached *found = NULL;
	(void)pthread_mutex_lock(&c->lock);
	const struct source *o = map_get(c->sources, name);
	if (o && keeps(o, columns))
		found = store_cache_find(c->node->cache, STORE_CACHE_COLUMNS, o->file,
		                         o->file_bytes);
	(void)pthread_mutex_unlock(&c->lock);
	if (!found)
		return NULL;
	/* The object itself is as much in use: its columns go before it. */
	struct store_cached *object =
		store_cache_find(c->node->cache, STORE_CACHE_OBJECT, name, bytes);
	if (object)
		store_cache_release(c->node->cache, object);
	atomic_fetch_add(&c->node->count.columns_read, 1);
	return found;
}

void node_columns_count(struct node_columns *c, const char *name, int64_t bytes,
                        const json_t *columns)
{
	if (bytes < SMALL || json_array_size(columns) == 0)
		return;
	(void)pthread_mutex_lock(&c->lock);
	struct source *o = source_of(c, name, bytes);
	if (o && is_due(c, o, columns))
		enqueue(c, o);
	(void)pthread_mutex_unlock(&c->lock);
}

/* == rowsets that are read together ========================================================================== */
static char *rowset_key(const struct store_rowset *r)
{
	return xasprintf("%" PRId64 "/%s", r->tablet, r->id);
}

/* Of which tablets they are: with new rowsets it stays the same source. */
static char *name_of(const struct store_rowset *const *rowsets, size_t n)
{
	_cleanup_buf_ struct buf name = BUF_INIT(1 << 24);
	(void)buf_adds(&name, "tablets");
	for (size_t i = 0; i < n; i++)
		if (i == 0 || rowsets[i]->tablet != rowsets[i - 1]->tablet)
			(void)buf_addf(&name, " %" PRId64, rowsets[i]->tablet);
	return buf_take(&name);
}

/* Marks those that are in the file and says whether it is worth reading as it is; false also when it has others, too. */
static bool covers(const struct source *o, const struct store_rowset *const *rowsets, size_t n,
                   bool *covered)
{
	int64_t in = 0, beside = 0;
	size_t found = 0;
	for (size_t i = 0; i < n; i++) {
		autofree char *key = rowset_key(rowsets[i]);
		covered[i] = json_object_get(o->kept_rowsets, key) != NULL;
		found += covered[i];
		*(covered[i] ? &in : &beside) += rowsets[i]->bytes;
	}
	return found == json_object_size(o->kept_rowsets) && n - found < MORE_ROWSETS &&
	       (beside <= MORE_BYTES || beside * MORE_PART <= in);
}

static json_t *as_read(const struct store_rowset *const *rowsets, size_t n)
{
	json_t *all = json_object();
	for (size_t i = 0; i < n; i++) {
		autofree char *key = rowset_key(rowsets[i]);
		(void)json_object_set_new(all, key,
		                          json_pack("[I, s, I, I]", (json_int_t)rowsets[i]->tablet,
		                                    rowsets[i]->id, (json_int_t)rowsets[i]->crc,
		                                    (json_int_t)rowsets[i]->bytes));
	}
	return all;
}

struct store_cached *node_rowsets_get(struct node_columns *c,
                                      const struct store_rowset *const *rowsets, size_t n,
                                      const json_t *columns, bool *covered)
{
	int64_t bytes = 0;
	struct store_cached *found = NULL;
	for (size_t i = 0; i < n; i++)
		bytes += rowsets[i]->bytes;
	if (n < 2 || bytes < SMALL || bytes > LARGE || json_array_size(columns) == 0)
		return NULL;
	autofree char *name = name_of(rowsets, n);
	(void)pthread_mutex_lock(&c->lock);
	struct source *o = source_of(c, name, bytes);
	if (o && keeps(o, columns) && covers(o, rowsets, n, covered))
		found = store_cache_find(c->node->cache, STORE_CACHE_COLUMNS, o->file,
		                         o->file_bytes);
	if (o && !found && is_due(c, o, columns)) {
		json_decref(o->rowsets);
		o->rowsets = as_read(rowsets, n);
		enqueue(c, o);
	}
	(void)pthread_mutex_unlock(&c->lock);
	if (found)
		atomic_fetch_add(&c->node->count.columns_read, 1);
	return found;
}
