/* Attempts: one run each however often it is asked for, and its answer kept for who asks again. */
#include "engine/worker/node/running.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "engine/worker/node/disk.h"
#include "lib/base/fd_space.h"
#include "lib/base/invariant.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { ANSWERS_MAX = 20000, KEY_MAX = RPC_ID_LEN + 40 };

struct node_run {
	char key[KEY_MAX];
	struct node_tasks *owner;
	struct node_task task;
	struct deadline by;
	atomic_bool cancelled;
	atomic_bool late, fills_disk;
	/* Under the owner's lock. */
	VEC(struct http_req *) waiting;
	const struct node_ctx *ctx; /* while its output may be read */
	bool done, query_gone;
	bool once;    /* the answer holds the output: it is not kept */
	char *answer; /* of a success, once done */
	int64_t ended_ms;
};

struct node_tasks {
	struct node *node;
	pthread_mutex_t lock;
	struct map *runs;     /* key -> struct node_run, owned */
	size_t running, most; /* most: at once, since the start */
};

static void run_free(void *p)
{
	struct node_run *r = p;
	node_task_free(&r->task);
	vec_free(&r->waiting);
	free(r->answer);
	free(r);
}

struct node_tasks *node_tasks_new(struct node *n)
{
	struct node_tasks *t = xcalloc(1, sizeof(*t));
	t->node = n;
	(void)pthread_mutex_init(&t->lock, NULL);
	t->runs = map_new(run_free);
	return t;
}

void node_tasks_free(struct node_tasks *t)
{
	if (!t)
		return;
	map_free(t->runs);
	(void)pthread_mutex_destroy(&t->lock);
	free(t);
}

static void key_of(const struct store_attempt *id, bool ahead, char out[KEY_MAX])
{
	(void)snprintf(out, KEY_MAX, "%s/%d/%d/%d%s", id->query, id->stage, id->task, id->attempt,
	               ahead ? "/ahead" : "");
}

/* Nobody who asked is there any more. Only while the run is not done: a waiting request is answered exactly once,
 * after it was taken off the list under the lock. */
static bool deserted(struct node_run *r)
{
	bool any = false;
	(void)pthread_mutex_lock(&r->owner->lock);
	for (size_t i = 0; i < r->waiting.n && !any; i++)
		any = !http_req_gone(r->waiting.v[i]);
	(void)pthread_mutex_unlock(&r->owner->lock);
	return !any;
}

static bool run_should_stop(void *arg)
{
	struct node_run *r = arg;
	if (atomic_load(&r->cancelled))
		return true;
	if (deadline_passed(r->by))
		atomic_store(&r->late, true);
	else if (!deserted(r))
		return false;
	atomic_store(&r->cancelled, true);
	return true;
}

/* Takes the run's waiting requests off and decides whether its answer is kept. */
static void run_end(struct node_run *r, char *answer /* taken; NULL: failed */,
                    const struct node_fail *fail)
{
	struct node_tasks *t = r->owner;
	char query[RPC_ID_LEN + 1];
	autofree char *text = answer;
	memcpy(query, r->task.id.query, sizeof(query));
	(void)pthread_mutex_lock(&t->lock);
	__typeof__(r->waiting) waiting = r->waiting;
	r->waiting.v = NULL;
	r->waiting.n = r->waiting.cap = 0;
	(void)INVARIANT_HOLDS(!r->done && t->running > 0);
	r->done = true;
	r->ended_ms = clock_mono_ms();
	t->running--;
	bool gone = r->query_gone;
	/* It is freed after the answer, because that takes long with many files. */
	_cleanup_(node_task_free) struct node_task task = r->task;
	r->task = (struct node_task){ .timeout_ms = 0 };
	if (text && !gone && !r->once && map_count(t->runs) < ANSWERS_MAX) {
		r->answer = xstrdup(text);
	} else {
		(void)map_del(t->runs, r->key); /* frees r; key is read before */
	}
	(void)pthread_mutex_unlock(&t->lock);
	if (gone) /* it may have put its output in place after the query was deleted */
		store_spill_drop(t->node->spill, query);
	for (size_t i = 0; i < waiting.n; i++) {
		if (text)
			http_answer_json(waiting.v[i], 200, text);
		else
			node_fail_answer(fail, waiting.v[i]);
	}
	vec_free(&waiting);
}

static void count_end(struct node *n, const struct node_fail *fail, bool ok)
{
	if (ok)
		atomic_fetch_add(&n->count.tasks_ok, 1);
	else if (fail->code && strcmp(fail->code, RPC_E_CANCELLED) == 0)
		atomic_fetch_add(&n->count.tasks_cancelled, 1);
	else
		atomic_fetch_add(&n->count.tasks_failed, 1);
}

/* The executor cannot tell a failing disk from other errors. Another worker may succeed. */
static void blame_disk(struct node *n, struct node_fail *fail)
{
	struct str code = str_of(fail->code);
	if ((str_eqs(code, RPC_E_INTERNAL) || (str_eqs(code, RPC_E_SQL) && !fail->cause)) &&
	    store_check_writable(n->store, &(struct err)ERR_INIT) < 0) {
		fail->code = RPC_E_INTERNAL;
		fail->retryable = true;
		fail->cause = RPC_CAUSE_UNAVAILABLE;
	}
}

static void expose(struct node_run *r, const struct node_ctx *c)
{
	(void)pthread_mutex_lock(&r->owner->lock);
	r->ctx = c;
	(void)pthread_mutex_unlock(&r->owner->lock);
}

static int run_exposed(struct node_run *r, struct node_ctx *c, char **ret_text)
{
	if (!data_get_bool(r->task.body, "alone", false)) /* run_job() may repeat such a task */
		expose(r, c);
	int rc = node_run_task(c, &r->task, ret_text, &r->once);
	expose(r, NULL);
	return rc;
}

char *node_tasks_output(struct node_tasks *t, const struct store_attempt *id)
{
	char key[KEY_MAX];
	key_of(id, false, key);
	(void)pthread_mutex_lock(&t->lock);
	const struct node_run *r = map_get(t->runs, key);
	char *path = r && r->ctx ? node_sink_path(r->ctx) : NULL;
	(void)pthread_mutex_unlock(&t->lock);
	return path;
}

void node_tasks_cancel_largest(struct node_tasks *t, int64_t bytes)
{
	struct node_run *largest = NULL;
	void *value;
	(void)pthread_mutex_lock(&t->lock);
	for (size_t at = 0; t->running && map_next(t->runs, &at, NULL, &value);) {
		struct node_run *r = value;
		if (!r->ctx || !r->ctx->scratch || !data_is(r->task.output, "kind", "exchange"))
			continue;
		const int64_t has = fd_space_used(r->ctx->scratch) +
		                    store_spill_bytes(t->node->spill, r->task.id.query);
		if (has >= bytes) {
			bytes = has;
			largest = r;
		}
	}
	if (largest && !largest->cancelled) {
		largest->fills_disk = true;
		largest->cancelled = true;
	}
	(void)pthread_mutex_unlock(&t->lock);
}

static int attempt(struct node_run *r, char **ret_text, char **ret_scratch, struct node_fail *fail)
{
	struct node *n = r->owner->node;
	struct err err = ERR_INIT;
	pthread_mutex_t fail_lock = PTHREAD_MUTEX_INITIALIZER;
	struct node_ctx c = { .node = n,
		              .id = r->task.id,
		              .by = r->by,
		              .limits = &r->task.limits,
		              .bucket = json_object_get(r->task.body, "bucket"),
		              .began_ms = clock_mono_ms(),
		              .should_stop = run_should_stop,
		              .arg = r,
		              .fail_lock = &fail_lock,
		              .fail = fail };
	*fail = (struct node_fail){ .code = NULL };
	int rc = -1;
	log_debug("task=%s begins", r->key);
	if (run_should_stop(r))
		(void)node_fail(fail, RPC_E_CANCELLED, false, "cancelled before it began");
	else if (!node_task_is_light(&r->task) &&
	         store_spill_scratch(n->spill, &c.id, &c.scratch, &err) < 0)
		(void)node_ctx_fail_err(&c, &err);
	else
		rc = run_exposed(r, &c, ret_text);
	if (rc == 0)
		*ret_scratch = TAKE_PTR(c.scratch);
	if (rc < 0 && c.scratch)
		blame_disk(n, fail);
	store_spill_scratch_free(c.scratch);
	return rc;
}

static void run_job(void *arg)
{
	struct node_run *r = arg;
	struct node *n = r->owner->node;
	struct node_fail fail;
	char *text = NULL, *scratch = NULL;
	int rc = attempt(r, &text, &scratch, &fail);
	if (rc < 0 && fail.cause == RPC_CAUSE_CROWDED) {
		log_info("task=%s event=waits_for_memory", r->key);
		r->task.limits.last_attempt = true;
		rc = attempt(r, &text, &scratch, &fail);
	}
	if (rc < 0 && atomic_load(&r->late)) {
		fail = (struct node_fail){ .code = NULL };
		(void)node_fail(&fail, RPC_E_TIMEOUT, false,
		                "Query exceeded its time limit (query_timeout)");
	} else if (rc < 0 && atomic_load(&r->fills_disk)) {
		fail = (struct node_fail){ .cause = RPC_CAUSE_LIMIT };
		(void)node_fail(
			&fail, RPC_E_SQL, false,
			"The worker's volume has no space for the query's intermediate results");
		node_disk_refused(n->disk, false, fail.message);
	} else if (rc < 0 && atomic_load(&r->cancelled)) {
		fail = (struct node_fail){ .code = NULL };
		(void)node_fail(&fail, RPC_E_CANCELLED, false, "cancelled");
	}
	if (rc < 0)
		log_debug("task=%s code=%s %s", r->key, fail.code, fail.message);
	count_end(n, &fail, rc == 0);
	run_end(r, rc == 0 ? text : NULL, &fail);
	/* After the answer, because removing a directory can take milliseconds. */
	store_spill_scratch_free(scratch);
}

void node_tasks_submit(struct node_tasks *t, struct node_task *task, struct http_req *req)
{
	char key[KEY_MAX];
	autofree char *answer = NULL;
	bool start = false;
	key_of(&task->id, task->ahead, key);
	(void)pthread_mutex_lock(&t->lock);
	struct node_run *r = map_get(t->runs, key);
	if (r && r->done) {
		answer = xstrdup(r->answer);
	} else {
		if (!r) {
			r = xcalloc(1, sizeof(*r));
			memcpy(r->key, key, sizeof(key));
			r->owner = t;
			r->task = *task;
			*task = (struct node_task){ .timeout_ms = 0 };
			r->by = deadline_in(r->task.timeout_ms);
			map_put(t->runs, key, r);
			t->running++;
			t->most = t->running > t->most ? t->running : t->most;
			start = true;
		}
		http_hold(req);
		vec_push(&r->waiting, req);
	}
	(void)pthread_mutex_unlock(&t->lock);
	node_task_free(task);
	if (answer)
		http_answer_json(req, 200, answer);
	if (start)
		node_pool_run(t->node->task_pool, run_job, r);
}

void node_tasks_cancel(struct node_tasks *t, const struct store_attempt *id)
{
	char key[KEY_MAX];
	key_of(id, false, key);
	(void)pthread_mutex_lock(&t->lock);
	struct node_run *r = map_get(t->runs, key);
	if (r && !r->done)
		atomic_store(&r->cancelled, true);
	(void)pthread_mutex_unlock(&t->lock);
}

/* Cancels what runs of the query (of all when NULL) and forgets what has ended. */
static void cancel_where(struct node_tasks *t, const char *query)
{
	VEC(const char *) ended = { 0 };
	size_t at = 0;
	const char *key;
	void *value;
	(void)pthread_mutex_lock(&t->lock);
	while (map_next(t->runs, &at, &key, &value)) {
		struct node_run *r = value;
		if (query && strncmp(key, query, RPC_ID_LEN) != 0)
			continue;
		if (r->done) {
			vec_push(&ended, r->key);
			continue;
		}
		r->query_gone = true;
		atomic_store(&r->cancelled, true);
	}
	for (size_t i = 0; i < ended.n; i++) {
		autofree char *copy = xstrdup(ended.v[i]);
		(void)map_del(t->runs, copy);
	}
	(void)pthread_mutex_unlock(&t->lock);
	vec_free(&ended);
}

void node_tasks_cancel_query(struct node_tasks *t, const char *query)
{
	cancel_where(t, query);
}

void node_tasks_cancel_all(struct node_tasks *t)
{
	cancel_where(t, NULL);
}

size_t node_tasks_running(struct node_tasks *t)
{
	(void)pthread_mutex_lock(&t->lock);
	size_t n = t->running;
	(void)pthread_mutex_unlock(&t->lock);
	return n;
}

json_t *node_tasks_list(struct node_tasks *t)
{
	json_t *list = json_array();
	void *value = NULL;
	(void)pthread_mutex_lock(&t->lock);
	for (size_t at = 0; map_next(t->runs, &at, NULL, &value);) {
		const struct node_run *r = value;
		if (!r->done)
			json_array_append_new(
				list,
				json_pack(
					"{s:s, s:I, s:s*, s:s*}", "id", r->key, "age_ms",
					(json_int_t)(r->task.timeout_ms - deadline_left_ms(r->by)),
					"output", data_get_str(r->task.output, "kind"),
					"compaction", data_get_str(r->task.output, "compaction")));
	}
	(void)pthread_mutex_unlock(&t->lock);
	return list;
}

size_t node_tasks_most(struct node_tasks *t)
{
	(void)pthread_mutex_lock(&t->lock);
	size_t n = t->most;
	(void)pthread_mutex_unlock(&t->lock);
	return n;
}

void node_tasks_expire(struct node_tasks *t, int64_t age_ms)
{
	VEC(char *) old = { 0 };
	int64_t before = clock_mono_ms() - age_ms;
	size_t at = 0;
	void *value;
	(void)pthread_mutex_lock(&t->lock);
	while (map_next(t->runs, &at, NULL, &value)) {
		struct node_run *r = value;
		if (r->done && r->ended_ms <= before)
			vec_push(&old, xstrdup(r->key));
	}
	for (size_t i = 0; i < old.n; i++) {
		(void)map_del(t->runs, old.v[i]);
		free(old.v[i]);
	}
	(void)pthread_mutex_unlock(&t->lock);
	vec_free(&old);
}

int node_ctx_fail(struct node_ctx *c, const char *code, bool retryable, const char *fmt, ...)
{
	char text[ERR_MSG_MAX];
	va_list args;
	va_start(args, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	(void)pthread_mutex_lock(c->fail_lock);
	(void)node_fail(c->fail, code, retryable, "%s", text);
	(void)pthread_mutex_unlock(c->fail_lock);
	return -1;
}

int node_ctx_fail_err(struct node_ctx *c, const struct err *err)
{
	enum { NEARLY_OVER_MS = 1000 };
	/* A request timed out, not the task: another node may do better. */
	if (err->code == -ETIMEDOUT && !err->cause && deadline_left_ms(c->by) > NEARLY_OVER_MS)
		return node_ctx_fail(c, RPC_E_INTERNAL, true, "%s", err->msg);
	struct err explained = *err;
	if (err->code == -ENOSPC) {
		node_disk_write_begin(c);
		node_disk_refused(c->node->disk, c->writes_rowsets, explained.msg);
		node_disk_write_end(c);
	}
	(void)pthread_mutex_lock(c->fail_lock);
	(void)node_fail_err(c->fail, &explained);
	(void)pthread_mutex_unlock(c->fail_lock);
	return -1;
}

bool node_ctx_failed(struct node_ctx *c)
{
	(void)pthread_mutex_lock(c->fail_lock);
	bool failed = c->fail->code != NULL;
	(void)pthread_mutex_unlock(c->fail_lock);
	return failed;
}

bool node_ctx_should_stop(void *arg)
{
	struct node_ctx *c = arg;
	return node_ctx_failed(c) || c->should_stop(c->arg);
}
