#include "engine/worker/load/load_merged.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "engine/worker/load/load.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

/* A body that is not whole COMING_MS after the time to join does not keep the others waiting. */
enum { GROUPS_MAX = 64, MEMBERS_MAX = 10000, COMING_MS = 5000 };

#define TOO_LATE "the body did not arrive in time to be merged with others: load it again"

enum state { BEGINS, OPEN, CLOSED };

struct group { /* a transaction */
	struct node_merged *merged;
	char *key;
	struct node_load *load;
	enum state state;
	VEC(struct node_member *) members;
	size_t coming; /* bodies that are not whole */
	unsigned n;    /* files so far */
	pthread_cond_t changed;
};

struct node_member {
	struct group *group; /* NULL: it has ended */
	struct http_req *req;
	char *path;
	int fd;
	int64_t bytes;
	bool whole;
};

struct node_merged {
	struct node *node;
	struct node_pool *pool;
	pthread_mutex_t lock; /* of all groups and members */
	struct map *groups;   /* those that take members, by what they ask for */
	size_t running;
};

struct node_merged *node_merged_new(struct node *n)
{
	struct node_merged *m = xcalloc(1, sizeof(*m));
	m->node = n;
	m->pool = node_pool_new(GROUPS_MAX);
	m->groups = map_new(NULL);
	(void)pthread_mutex_init(&m->lock, NULL);
	return m;
}

void node_merged_free(struct node_merged *m)
{
	if (!m)
		return;
	node_pool_free(m->pool);
	map_free(m->groups);
	(void)pthread_mutex_destroy(&m->lock);
	free(m);
}

/* == the transaction ========================================================================================= */
/* Each request that waits, with the same words; afterwards its member is the server's to free. */
static void answer_all(struct group *g, enum node_load_status status, bool whole)
{
	struct node_load *l = g->load;
	bool auth = l->fail.code && strcmp(l->fail.code, RPC_E_AUTH) == 0;
	VEC(struct http_req *) waiting = { 0 };
	VEC(int64_t) bytes = { 0 };
	(void)pthread_mutex_lock(&g->merged->lock);
	for (size_t i = 0; i < g->members.n; i++) {
		struct node_member *m = g->members.v[i];
		m->group = NULL;
		if (m->whole != whole)
			continue;
		vec_push(&waiting, m->req);
		vec_push(&bytes, m->bytes);
	}
	(void)pthread_mutex_unlock(&g->merged->lock);
	for (size_t i = 0; i < waiting.n; i++) {
		l->bytes = bytes.v[i];
		autofree char *text = node_load_answer(l, status);
		http_answer_json(waiting.v[i], auth ? 401 : 200, text);
	}
	vec_free(&waiting);
	vec_free(&bytes);
}

/* From now on its members' bodies are read, and more may join. */
static void open_group(struct group *g)
{
	VEC(struct http_req *) waiting = { 0 };
	(void)pthread_mutex_lock(&g->merged->lock);
	g->state = OPEN;
	for (size_t i = 0; i < g->members.n; i++)
		vec_push(&waiting, g->members.v[i]->req);
	(void)pthread_mutex_unlock(&g->merged->lock);
	for (size_t i = 0; i < waiting.n; i++)
		http_take_body(waiting.v[i]);
	vec_free(&waiting);
}

/* Under the lock, until the time is over or signalled. */
static void wait(struct group *g, struct deadline by)
{
	int64_t left = deadline_left_ms(by), step = left < 100 ? left : 100;
	int64_t at = clock_real_ms() + (step > 0 ? step : 1);
	const struct timespec until = clock_timespec(at);
	(void)pthread_cond_timedwait(&g->changed, &g->merged->lock, &until);
}

static void close_group(struct group *g)
{
	struct node_load *l = g->load;
	struct deadline by = deadline_in(l->spec.merge_ms);
	(void)pthread_mutex_lock(&g->merged->lock);
	while (!deadline_passed(by) && !l->ctx.should_stop(l))
		wait(g, by);
	(void)map_take(g->merged->groups, g->key);
	g->state = CLOSED;
	by = deadline_in(COMING_MS);
	while (g->coming > 0 && !deadline_passed(by) && !l->ctx.should_stop(l))
		wait(g, by);
	for (size_t i = 0; i < g->members.n; i++) {
		if (g->members.v[i]->whole && g->members.v[i]->bytes)
			json_array_append_new(l->bodies, json_string(g->members.v[i]->path));
	}
	(void)pthread_mutex_unlock(&g->merged->lock);
}

static void group_free(struct group *g)
{
	(void)pthread_mutex_lock(&g->merged->lock);
	g->merged->running--;
	(void)pthread_mutex_unlock(&g->merged->lock);
	node_load_free(g->load);
	vec_free(&g->members);
	mem_free_secret(g->key);
	(void)pthread_cond_destroy(&g->changed);
	free(g);
}

static enum node_load_status begin(struct group *g)
{
	struct node_load *l = g->load;
	struct err err = ERR_INIT;
	enum node_load_status status = node_load_begin(l);
	if (status == NODE_LOAD_SUCCESS &&
	    store_spill_scratch(l->node->spill, &l->ctx.id, &l->ctx.scratch, &err) < 0) {
		(void)node_ctx_fail_err(&l->ctx, &err);
		node_load_abort(l);
		status = NODE_LOAD_FAIL;
	}
	return status;
}

static void run(void *arg)
{
	struct group *g = arg;
	struct node_load *l = g->load;
	enum node_load_status status = begin(g);
	if (status != NODE_LOAD_SUCCESS) {
		(void)pthread_mutex_lock(&g->merged->lock);
		(void)map_take(g->merged->groups, g->key);
		(void)pthread_mutex_unlock(&g->merged->lock);
		answer_all(g, status, false);
		group_free(g);
		return;
	}
	open_group(g);
	close_group(g);
	status = node_load_run(l);
	node_load_keep_error(l);
	log_info("load=%s db=%s table=%s txn=%lld merged=%zu rows=%lld status=%d %s", l->label,
	         l->db, l->table, (long long)l->txn, json_array_size(l->bodies),
	         (long long)l->loaded, (int)status, l->fail.message);
	node_load_count(l, status);
	answer_all(g, status, true);
	group_free(g);
}

/* == its members ============================================================================================= */
/* Loads that say the same, by the same user, are one. */
static char *key_of(const struct node_load *l)
{
	autofree char *headers = data_json_text(l->spec.headers);
	return xasprintf("%d %d %s\n%s\n%s\n%s\n%s\n%s", l->tls, l->other_user, l->peer, l->db,
	                 l->table, l->user, l->password, headers);
}

static const char *header(void *arg, const char *name)
{
	return http_req_header(arg, name);
}

static struct group *new_group(struct node_merged *m, const struct node_load *from,
                               char *key /* taken over */)
{
	struct err err = ERR_INIT;
	struct group *g = xcalloc(1, sizeof(*g));
	struct node_load *l = g->load = node_load_new(m->node, NULL);
	g->merged = m;
	g->key = key;
	(void)pthread_cond_init(&g->changed, NULL);
	(void)node_load_spec(header, from->req, &l->spec, &err); /* it was read before */
	l->db = xstrdup(from->db);
	l->table = xstrdup(from->table);
	l->user = xstrdup(from->user);
	memcpy(l->peer, from->peer, sizeof(l->peer));
	l->password = xstrdup(from->password);
	l->tls = from->tls;
	l->other_user = from->other_user;
	l->bodies = json_array();
	l->ctx.by = deadline_in(l->spec.timeout_ms + l->spec.merge_ms);
	m->running++;
	map_put(m->groups, g->key, g);
	return g;
}

struct node_member *node_merged_join(struct node_merged *merged, const struct node_load *l)
{
	char *key = key_of(l);
	(void)pthread_mutex_lock(&merged->lock);
	struct group *g = map_get(merged->groups, key), *made = NULL;
	if (!g && merged->running < GROUPS_MAX)
		g = made = new_group(merged, l, TAKE_PTR(key));
	struct node_member *m = NULL;
	if (g && g->members.n < MEMBERS_MAX) {
		m = xcalloc(1, sizeof(*m));
		*m = (struct node_member){ .group = g, .req = l->req, .fd = -1 };
		vec_push(&g->members, m);
		g->coming++;
		if (g->state == BEGINS)
			http_hold_body(l->req);
	}
	(void)pthread_mutex_unlock(&merged->lock);
	if (made)
		node_pool_run(merged->pool, run, made);
	mem_free_secret(key);
	return m;
}

int node_member_chunk(struct node_member *m, struct node_merged *merged, const char *data,
                      size_t len, struct err *err)
{
	if (m->fd < 0) {
		(void)pthread_mutex_lock(&merged->lock);
		struct group *g = m->group;
		if (g)
			m->path = xasprintf("%s/body-%u", g->load->ctx.scratch, g->n++);
		(void)pthread_mutex_unlock(&merged->lock);
		if (!g)
			return err_set(err, -ETIMEDOUT, "%s", TOO_LATE);
		m->fd = open(m->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
		if (m->fd < 0)
			return err_errno(err, "%s", m->path);
	}
	m->bytes += (int64_t)len;
	return fd_write_all(m->fd, data, len, err);
}

/* Under the lock. */
static void is_there(struct node_member *m)
{
	m->group->coming--;
	(void)pthread_cond_signal(&m->group->changed);
}

void node_member_end(struct node_member *m, struct node_merged *merged)
{
	fd_closep(&m->fd);
	http_hold(m->req);
	(void)pthread_mutex_lock(&merged->lock);
	bool whole = m->whole = m->group != NULL;
	if (whole)
		is_there(m);
	(void)pthread_mutex_unlock(&merged->lock);
	if (!whole)
		http_answer_error(m->req, 503, TOO_LATE);
}

void node_member_free(struct node_member *m, struct node_merged *merged)
{
	fd_closep(&m->fd);
	(void)pthread_mutex_lock(&merged->lock);
	struct group *g = m->group;
	for (size_t i = 0; g && i < g->members.n; i++) {
		if (g->members.v[i] == m)
			g->members.v[i] = g->members.v[--g->members.n];
	}
	if (g && !m->whole)
		is_there(m);
	(void)pthread_mutex_unlock(&merged->lock);
	free(m->path);
	free(m);
}
