/* PUT /api/{db}/{table}/_stream_load: headers, the transaction's begin (which checks the password), only then the body, in
 * slices that a thread of the load pool reads while more of it comes. */
#include "engine/worker/load/load.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/net/http_login.h"

void node_load_free(struct node_load *l)
{
	struct node *n = l->node;
	(void)pthread_mutex_lock(&n->lock);
	(void)json_object_del(n->leases, l->request);
	(void)pthread_mutex_unlock(&n->lock);
	store_spill_scratch_free(l->ctx.scratch);
	node_slices_free(l->body);
	node_slices_free(l->plain);
	data_unpack_free(l->unpack);
	for (size_t i = 0; i < l->arrival.waiting.n; i++)
		free(l->arrival.waiting.v[i].path);
	vec_free(&l->arrival.waiting);
	free(l->arrival.last.path);
	json_decref(l->batch.paths);
	json_decref(l->made);
	json_decref(l->bodies);
	free(l->db);
	free(l->table);
	free(l->user);
	mem_free_secret(l->password);
	node_load_spec_free(&l->spec);
	json_decref(l->columns);
	json_decref(l->output);
	json_decref(l->update);
	free(l->first_error);
	json_decref(l->errors);
	json_decref(l->stop);
	json_decref(l->unread);
	json_decref(l->empty);
	json_decref(l->truncated);
	(void)pthread_mutex_destroy(&l->fail_lock);
	(void)pthread_mutex_destroy(&l->arrival.lock);
	free(l);
	atomic_fetch_sub(&n->loads, 1);
}

void node_load_count(const struct node_load *l, enum node_load_status status)
{
	struct node_counters *c = &l->node->count;
	if (status == NODE_LOAD_SUCCESS) {
		atomic_fetch_add(&c->loads_ok, 1);
		atomic_fetch_add(&c->load_rows, (uint64_t)l->loaded);
	} else {
		atomic_fetch_add(&c->loads_failed, 1);
	}
	atomic_fetch_add(&c->load_bytes, (uint64_t)l->bytes);
}

static void answer(struct node_load *l, struct http_req *req, int http_status,
                   enum node_load_status status)
{
	autofree char *text = node_load_answer(l, status);
	node_load_count(l, status);
	http_answer_json(req, http_status, text);
}

static int refuse(struct node_load *l, struct http_req *req, int http_status, const char *why)
{
	(void)node_ctx_fail(&l->ctx, RPC_E_SQL, false, "%s", why);
	answer(l, req, http_status, NODE_LOAD_FAIL);
	return -1;
}

static int refuse_body(struct node_load *l, struct http_req *req, const struct err *err)
{
	(void)node_ctx_fail_err(&l->ctx, err);
	answer(l, req, 200, NODE_LOAD_FAIL);
	return -1;
}

/* "db/table/_stream_load" */
static int target(struct node_load *l, struct str tail)
{
	struct str db, table;
	if (!str_split(&tail, '/', &db) || !str_split(&tail, '/', &table) || !db.len ||
	    !table.len || db.len > 256 || table.len > 256 || !str_eqs(tail, "_stream_load"))
		return -EINVAL;
	l->db = str_dup(db);
	l->table = str_dup(table);
	return 0;
}

static const char *header(void *arg, const char *name)
{
	return http_req_header(arg, name);
}

static bool load_stop(void *arg)
{
	struct node_load *l = arg;
	if (deadline_passed(l->ctx.by) || atomic_load(&l->node->state) == NODE_STOPPING)
		return true;
	(void)pthread_mutex_lock(&l->arrival.lock);
	bool gone = l->arrival.gone || (l->req && http_req_gone(l->req));
	(void)pthread_mutex_unlock(&l->arrival.lock);
	return gone;
}

static void slices_job(void *arg);

/* A slice is there: somebody reads it, and the body comes on unless another waits. */
static int arrived(void *arg, struct node_slice slice, struct err *err)
{
	struct node_load *l = arg;
	struct node_arrival *a = &l->arrival;
	(void)err;
	(void)pthread_mutex_lock(&a->lock);
	vec_push(&a->waiting, slice);
	if (a->working && !a->paused)
		http_pause_body(l->req);
	else if (!a->working)
		node_pool_run(l->node->load_pool, slices_job, l);
	a->paused = a->working;
	a->working = true;
	(void)pthread_mutex_unlock(&a->lock);
	return 0;
}

static int open_body(struct node_load *l, struct err *err)
{
	struct node_cut cut = { .kind = NODE_CUT_ANYWHERE, .head = "", .tail = "" };
	int rc = store_spill_scratch(l->node->spill, &l->ctx.id, &l->ctx.scratch, err);
	if (rc < 0)
		return rc;
	if (!l->spec.packed)
		node_load_cut(l, &cut);
	l->body =
		node_slices_new(l->ctx.scratch, "body", &cut, node_load_slice_bytes(l), arrived, l);
	return 0;
}

static int head_check(struct node_load *l, struct http_req *req)
{
	struct err err = ERR_INIT;
	const char *length = http_req_header(req, "Content-Length");
	if (node_refuses(l->node))
		return refuse(l, req, 503, "this node is shutting down; send the load to the FE");
	if (target(l, http_req_tail(req)) < 0)
		return refuse(l, req, 404, "path: must be /api/DATABASE/TABLE/_stream_load");
	if (!node_load_credentials(l, req)) {
		http_answer_header(req, "WWW-Authenticate", "Basic realm=\"roost\"");
		return refuse(l, req, 401,
		              "no valid Basic authorization; with curl, use -u USER:PASSWORD and "
		              "--location-trusted");
	}
	if (node_load_spec(header, req, &l->spec, &err) < 0)
		return refuse(l, req, 200, err.msg);
	l->ctx.by = deadline_in(l->spec.timeout_ms);
	if (length && str_to_i64(str_of(length), &l->announced) < 0)
		l->announced = 0;
	if (l->announced > l->node->config.load_max_bytes)
		return refuse(l, req, 200,
		              "the body exceeds streaming_load_max_mb; split the file or raise "
		              "that limit");
	return 0;
}

/* l may be gone once its request is answered or its body taken. */
static void begin_job(void *arg)
{
	struct node_load *l = arg;
	struct err err = ERR_INIT;
	enum node_load_status status = node_load_begin(l);
	if (status == NODE_LOAD_SUCCESS && open_body(l, &err) < 0) {
		(void)node_ctx_fail_err(&l->ctx, &err);
		node_load_abort(l);
		status = NODE_LOAD_FAIL;
	}
	l->body_ms = clock_mono_ms();
	if (status == NODE_LOAD_SUCCESS) {
		http_take_body(l->req);
		return;
	}
	bool auth = l->fail.code && strcmp(l->fail.code, RPC_E_AUTH) == 0;
	if (auth)
		http_answer_header(l->req, "WWW-Authenticate", "Basic realm=\"roost\"");
	answer(l, l->req, auth ? 401 : 200, status);
}

struct node_load *node_load_new(struct node *n, struct http_req *req)
{
	struct node_load *l = xcalloc(1, sizeof(*l));
	l->node = n;
	l->req = req;
	l->start_ms = clock_mono_ms();
	l->spec.format = "csv";
	(void)pthread_mutex_init(&l->fail_lock, NULL);
	(void)pthread_mutex_init(&l->arrival.lock, NULL);
	l->made = json_object();
	l->ctx = (struct node_ctx){ .node = l->node,
		                    .should_stop = load_stop,
		                    .arg = l,
		                    .fail_lock = &l->fail_lock,
		                    .fail = &l->fail };
	atomic_fetch_add(&n->loads, 1);
	return l;
}

static void load_head(void *arg, struct http_req *req, void **state)
{
	struct node_load *l = node_load_new(arg, req);
	if (head_check(l, req) < 0) {
		node_load_free(l);
		return;
	}
	if (l->spec.merge_ms) {
		l->member = node_merged_join(l->node->merged, l);
		*state = l->member ? l : NULL;
		if (!l->member) {
			(void)refuse(l, req, 503, "too many loads are running; try again later");
			node_load_free(l);
		}
		return;
	}
	*state = l;
	http_hold_body(req);
	node_pool_run(l->node->begin_pool, begin_job, l);
}

static int load_piece(void *arg, struct http_req *req, void *state, const char *data, size_t len)
{
	struct node_load *l = state;
	struct err err = ERR_INIT;
	(void)arg;
	l->bytes += (int64_t)len;
	if (l->bytes > l->node->config.load_max_bytes)
		return refuse(l, req, 200,
		              "the body exceeds streaming_load_max_mb; split the file or raise "
		              "that limit");
	if (deadline_passed(l->ctx.by))
		return refuse(l, req, 200, "timeout: the body did not arrive in time");
	if (l->member)
		return node_member_chunk(l->member, l->node->merged, data, len, &err) < 0
		               ? refuse_body(l, req, &err)
		               : 0;
	(void)pthread_mutex_lock(&l->arrival.lock);
	bool failed = l->arrival.failed;
	(void)pthread_mutex_unlock(&l->arrival.lock);
	if (failed)
		answer(l, req, 200, NODE_LOAD_FAIL);
	else if (node_slices_add(l->body, data, len, &err) < 0)
		return refuse_body(l, req, &err);
	return failed ? -1 : 0;
}

static int take(struct node_load *l, struct node_slice slice)
{
	if (!l->spec.packed)
		return node_load_take(l, slice);
	int rc = node_load_feed(l, slice.path);
	free(slice.path);
	return rc;
}

/* l may be gone once its request is answered. */
static void load_job(void *arg)
{
	struct node_load *l = arg;
	struct node_slice last = l->arrival.last;
	l->arrival.last = (struct node_slice){ .path = NULL };
	int rc = -1;
	if (l->arrival.failed)
		free(last.path);
	else
		rc = take(l, last);
	enum node_load_status status = rc < 0 ? NODE_LOAD_FAIL : node_load_run(l);
	if (rc < 0)
		node_load_abort(l);
	if (!l->error_file[0])
		node_load_keep_error(l);
	log_info("load=%s db=%s table=%s txn=%" PRId64 " bytes=%" PRId64 " rows=%" PRId64
	         " status=%d %s",
	         l->label, l->db, l->table, l->txn, l->bytes, l->loaded, (int)status,
	         l->fail.message);
	answer(l, l->req, 200, status);
}

/* Who reads the slices does the rest, once they are read. */
static void load_end(void *arg, struct http_req *req, void *state)
{
	struct node_load *l = state;
	struct node_arrival *a = &l->arrival;
	struct err err = ERR_INIT;
	struct node_slice last = { .path = NULL };
	(void)arg;
	if (l->member) {
		node_member_end(l->member, l->node->merged);
		return;
	}
	l->read_ms = clock_mono_ms() - l->body_ms;
	if (node_slices_end(l->body, &last, &err) < 0) {
		(void)refuse_body(l, req, &err);
		return;
	}
	http_hold(req);
	(void)pthread_mutex_lock(&a->lock);
	a->last = last;
	a->ended = true;
	bool working = a->working;
	(void)pthread_mutex_unlock(&a->lock);
	if (!working)
		node_pool_run(l->node->load_pool, load_job, l);
}

static void abort_job(void *arg)
{
	struct node_load *l = arg;
	(void)node_ctx_fail(&l->ctx, RPC_E_CANCELLED, false, "the connection ended in the body");
	node_load_abort(l);
	node_load_free(l);
}

struct step { /* what there is to do for who reads slices */
	struct node_slice slice;
	bool failed, ended, gone;
};

/* false: there is no slice, and the load is nobody's any more, or ends here. */
static bool next_step(struct node_load *l, bool failed, struct step *ret)
{
	struct node_arrival *a = &l->arrival;
	(void)pthread_mutex_lock(&a->lock);
	a->failed = a->failed || failed;
	a->working = a->waiting.n > 0;
	*ret = (struct step){ .failed = a->failed, .ended = a->ended, .gone = a->gone };
	bool more = a->working;
	if (more) {
		ret->slice = a->waiting.v[0];
		a->waiting.n--;
		memmove(a->waiting.v, a->waiting.v + 1, a->waiting.n * sizeof(ret->slice));
	}
	if (a->paused && a->waiting.n == 0) {
		if (!a->gone)
			http_resume_body(l->req);
		a->paused = false;
	}
	(void)pthread_mutex_unlock(&a->lock);
	return more;
}

static void slices_job(void *arg)
{
	struct node_load *l = arg;
	struct step step;
	bool failed = false;
	while (next_step(l, failed, &step)) {
		if (step.failed || step.gone) {
			free(step.slice.path);
			continue;
		}
		failed = take(l, step.slice) < 0;
		if (!failed)
			continue;
		node_load_keep_error(l);
		log_info("load=%s db=%s table=%s txn=%" PRId64 " ends early: %s", l->label, l->db,
		         l->table, l->txn, l->fail.message);
	}
	if (step.gone)
		abort_job(l);
	else if (step.ended)
		load_job(l);
}

/* A body that broke off leaves a transaction, whose label could not be used again before it timed out. The server's
 * thread does not wait for the front end, unless everything ends (the pool, too). */
static void load_end_free(void *arg, void *state)
{
	struct node_load *l = state;
	(void)arg;
	if (!l)
		return;
	if (l->member) {
		node_member_free(l->member, l->node->merged);
		node_load_free(l);
		return;
	}
	(void)pthread_mutex_lock(&l->arrival.lock);
	l->arrival.gone = true;
	bool working = l->arrival.working;
	(void)pthread_mutex_unlock(&l->arrival.lock);
	if (working)
		return;
	if (l->open && atomic_load(&l->node->state) != NODE_STOPPING)
		node_pool_run(l->node->begin_pool, abort_job, l);
	else if (l->open)
		abort_job(l);
	else
		node_load_free(l);
}

const struct http_stream node_load_stream = { load_head, load_piece, load_end, load_end_free };

bool node_load_credentials(struct node_load *l, const struct http_req *req)
{
	(void)snprintf(l->peer, sizeof(l->peer), "%s", http_req_peer(req));
	l->tls = http_req_tls(req);
	if (!http_req_login(req, &l->user, &l->password))
		return false;
	l->other_user = !*l->password && !http_req_is_own_user(req);
	return true;
}
