/* /api/transaction/{begin,load,prepare,commit,rollback}: StarRocks' transaction interface, which its Flink, Kafka and Spark
 * connectors use. Bodies are stored as files. Prepare writes their rows, so a commit is one message to the FE. The FE stores that
 * message, so any worker can resume a prepared transaction. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "engine/worker/load/load.h"
#include "engine/worker/node/disk.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "lib/net/http_login.h"

enum { BODIES_MAX = 10000 };

struct txn {
	struct node_load *load;
	char *key;
	bool busy;       /* a request works on it: its alone */
	bool listed;     /* in node_txns.all; else it lives for one request */
	json_t *message; /* of the commit, once it is prepared */
};

struct node_txns {
	struct node *node;
	pthread_mutex_t lock;
	struct map *all; /* by "database\nlabel" */
};

enum op { BEGIN, LOAD, PREPARE, COMMIT, ROLLBACK, OPS };
static const char *const op_names[OPS] = { "begin", "load", "prepare", "commit", "rollback" };

struct call { /* one request */
	struct node *node;
	struct http_req *req;
	enum op op;
	struct txn *txn;
	char *path; /* of the body that comes */
	int fd;
	int64_t prepared_timeout_s; /* 0: the default */
	int64_t bytes;
};

/* Between its requests it is no load that a node which leaves waits for. */
static void wake(struct txn *t)
{
	t->busy = true;
	atomic_fetch_add(&t->load->node->loads, 1);
}

static void rest(struct txn *t)
{
	t->busy = false;
	atomic_fetch_sub(&t->load->node->loads, 1);
}

static void txn_free(void *p)
{
	struct txn *t = p;
	if (!t->busy)
		wake(t);
	node_load_free(t->load);
	json_decref(t->message);
	free(t->key);
	free(t);
}

struct node_txns *node_txns_new(struct node *n)
{
	struct node_txns *t = xcalloc(1, sizeof(*t));
	t->node = n;
	(void)pthread_mutex_init(&t->lock, NULL);
	t->all = map_new(txn_free);
	return t;
}

void node_txns_free(struct node_txns *t)
{
	if (!t)
		return;
	map_free(t->all);
	(void)pthread_mutex_destroy(&t->lock);
	free(t);
}

/* == answers ================================================================================================= */
static void report(struct http_req *req, int http_status, const char *status, const char *message)
{
	json_t *j = json_pack("{s:s}", "Status", status);
	(void)json_object_set_new(j, "Message", node_json_text(message));
	autofree char *text = data_json_text(j);
	json_decref(j);
	http_answer_json(req, http_status, text);
}

/* Made while the load is this request's, and sent when it may be another's already. */
static char *text_of(const struct node_load *l, enum node_load_status status, int *ret_http_status)
{
	static const char *const names[] = { "OK", "FAILED", "LABEL_ALREADY_EXISTS", "FAILED" };
	_cleanup_json_ json_t *j = node_load_report(l, status);
	bool refused = l->fail.code && strcmp(l->fail.code, RPC_E_AUTH) == 0;
	(void)json_object_set_new(j, "Status", json_string(names[status]));
	if (status == NODE_LOAD_SUCCESS)
		(void)json_object_set_new(j, "Message", json_string(""));
	*ret_http_status = refused ? 401 : 200;
	return data_json_text(j);
}

/* == which transaction ======================================================================================= */
static const char *header(void *arg, const char *name)
{
	return http_req_header(arg, name);
}

static bool owns(const struct node_load *l, const struct http_req *req)
{
	autofree char *user = NULL;
	char *password = NULL;
	bool same = http_req_login(req, &user, &password) && strcmp(user, l->user) == 0 &&
	            strcmp(password, l->password) == 0 &&
	            (*password || l->other_user || http_req_is_own_user(req));
	mem_free_secret(password);
	return same;
}

static struct txn *new_txn(struct node *n, struct http_req *req, enum op op);

/* Takes the transaction that the headers name for this request alone; NULL: answered. */
static struct txn *take(struct node *n, struct http_req *req, enum op op)
{
	const char *db = http_req_header(req, "db"), *label = http_req_header(req, "label");
	autofree char *key = xasprintf("%s\n%s", db ? db : "", label ? label : "");
	const char *why = NULL, *status = "FAILED";
	(void)pthread_mutex_lock(&n->txns->lock);
	struct txn *t = map_get(n->txns->all, key);
	if (!t)
		status = "TXN_NOT_EXISTS", why = "no transaction of this db and label is open here";
	else if (!owns(t->load, req))
		why = "Access denied: another user began the transaction";
	else if (t->busy)
		status = "TXN_IN_PROCESSING", why = "another request of the transaction is running";
	else
		wake(t);
	(void)pthread_mutex_unlock(&n->txns->lock);
	if (!t && op != LOAD)
		return new_txn(n, req, op);
	if (why)
		report(req, 200, status, why);
	return why ? NULL : t;
}

static void give(struct node *n, struct txn *t)
{
	(void)pthread_mutex_lock(&n->txns->lock);
	bool listed = t->listed;
	rest(t);
	(void)pthread_mutex_unlock(&n->txns->lock);
	if (!listed)
		txn_free(t);
}

/* It has ended. */
static void drop(struct node *n, struct txn *t)
{
	(void)pthread_mutex_lock(&n->txns->lock);
	if (t->listed)
		(void)map_take(n->txns->all, t->key);
	(void)pthread_mutex_unlock(&n->txns->lock);
	txn_free(t);
}

/* == begin =================================================================================================== */
static struct txn *new_txn(struct node *n, struct http_req *req, enum op op)
{
	const char *db = http_req_header(req, "db"), *table = http_req_header(req, "table");
	const char *label = http_req_header(req, "label");
	struct err err = ERR_INIT;
	struct txn *t = xcalloc(1, sizeof(*t));
	struct node_load *l = t->load = node_load_new(n, req);
	t->busy = true;
	if (node_refuses(n))
		(void)err_set(&err, -EAGAIN,
		              "this node is shutting down; send the request to the FE");
	else if (!db || !label || !*db || !*label || (op == BEGIN && (!table || !*table)))
		(void)err_set(&err, -EINVAL, "the headers db, table and label are needed");
	else if (!node_load_credentials(l, req))
		(void)err_set(&err, -EACCES,
		              "no valid Basic authorization; with curl, use -u USER:PASSWORD and "
		              "--location-trusted");
	else
		(void)node_load_spec(header, req, &l->spec, &err);
	if (err.code) {
		report(req, err.code == -EACCES ? 401 : 200, "FAILED", err.msg);
		txn_free(t);
		return NULL;
	}
	l->db = xstrdup(db);
	l->table = xstrdup(table ? table : "");
	l->bodies = json_array();
	l->headers_later = true;
	l->ctx.by = deadline_in(l->spec.timeout_ms);
	t->key = xasprintf("%s\n%s", db, label);
	return t;
}

static void begin(struct call *c, struct txn *t)
{
	struct node_load *l = t->load;
	struct err err = ERR_INIT;
	enum node_load_status status = node_load_begin(l);
	if (status == NODE_LOAD_SUCCESS &&
	    store_spill_scratch(c->node->spill, &l->ctx.id, &l->ctx.scratch, &err) < 0) {
		(void)node_ctx_fail_err(&l->ctx, &err);
		node_load_abort(l);
		status = NODE_LOAD_FAIL;
	}
	l->req = NULL;
	int http_status;
	autofree char *text = text_of(l, status, &http_status);
	if (status != NODE_LOAD_SUCCESS) {
		txn_free(t);
	} else {
		(void)pthread_mutex_lock(&c->node->txns->lock);
		struct txn *superseded = map_take(c->node->txns->all, t->key);
		if (superseded && superseded->busy)
			superseded->listed = false;
		else if (superseded)
			txn_free(superseded);
		rest(t);
		t->listed = true;
		map_put(c->node->txns->all, t->key, t);
		(void)pthread_mutex_unlock(&c->node->txns->lock);
	}
	http_answer_json(c->req, http_status, text);
}

/* == load ==================================================================================================== */
/* The first body says how all are written. */
static int same_spec(struct node_load *l, struct http_req *req, struct err *err)
{
	struct node_load_spec spec;
	int rc = node_load_spec(header, req, &spec, err);
	if (rc < 0)
		return rc;
	if (json_array_size(l->bodies) == 0) {
		spec.timeout_ms = l->spec.timeout_ms;
		node_load_spec_free(&l->spec);
		l->spec = spec;
		return 0;
	}
	bool same = json_equal(spec.headers, l->spec.headers);
	node_load_spec_free(&spec);
	return same ? 0
	            : err_set(err, -EINVAL,
	                      "the headers must match those of the transaction's first load");
}

static int open_body(struct call *c, struct err *err)
{
	struct node_load *l = c->txn->load;
	size_t n = json_array_size(l->bodies);
	if (c->txn->message)
		return err_set(err, -EINVAL,
		               "the transaction is prepared and accepts no more rows; commit it or "
		               "roll it back");
	if (n >= BODIES_MAX)
		return err_set(err, -E2BIG, "a transaction has at most %d loads", BODIES_MAX);
	int rc = same_spec(l, c->req, err);
	if (rc < 0)
		return rc;
	c->path = xasprintf("%s/body-%zu", l->ctx.scratch, n);
	c->fd = open(c->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	return c->fd < 0 ? err_errno(err, "%s", c->path) : 0;
}

static void loaded(struct call *c)
{
	struct node_load *l = c->txn->load;
	_cleanup_json_ json_t *j =
		json_pack("{s:s, s:s, s:s, s:I, s:I}", "Status", "OK", "Message", "", "Label",
	                  l->label, "TxnId", (json_int_t)l->txn, "LoadBytes", (json_int_t)c->bytes);
	autofree char *text = data_json_text(j);
	if (c->bytes)
		json_array_append_new(l->bodies, json_string(c->path));
	l->bytes += c->bytes;
	give(c->node, TAKE_PTR(c->txn));
	http_answer_json(c->req, 200, text);
}

/* == the end ================================================================================================= */
/* Whatever fails ends the transaction, as a plain load does. */
static int prepare(struct txn *t)
{
	struct node_load *l = t->load;
	if (t->message)
		return 0;
	int rc = json_array_size(l->bodies)
	                 ? node_load_read_sql(l)
	                 : node_ctx_fail(&l->ctx, RPC_E_SQL, false, "no rows were loaded");
	if (rc == 0)
		rc = node_load_write(l, &t->message);
	if (rc == 0)
		return 0;
	node_load_keep_error(l);
	node_load_abort(l);
	return -1;
}

static void finish(struct call *c, struct txn *t)
{
	struct node_load *l = t->load;
	enum node_load_status status = NODE_LOAD_SUCCESS;
	l->req = c->req;
	bool resumed = !l->txn;
	int rc = resumed ? node_load_resume(l, &t->message) : 0;
	/* An abort can be lost in a failover. The transaction then has no rows, but must accept a rollback. */
	if (rc == 0 && resumed && !t->message && !(l->txn && c->op == ROLLBACK)) {
		drop(c->node, t);
		report(c->req, 200, "TXN_NOT_EXISTS",
		       "no transaction of this db and label is open here");
		return;
	}
	if (rc == 0)
		rc = c->op == ROLLBACK ? node_load_rollback(l) : prepare(t);
	if (rc == 0 && c->op == PREPARE)
		rc = node_load_prepare(l, t->message, 1000 * c->prepared_timeout_s);
	if (rc < 0)
		status = NODE_LOAD_FAIL;
	else if (c->op == COMMIT)
		status = node_load_commit(l, t->message);
	l->req = NULL;
	log_info("load=%s db=%s table=%s txn=%" PRId64 " %s rows=%" PRId64 " status=%d %s",
	         l->label, l->db, l->table, l->txn, op_names[c->op], l->loaded, (int)status,
	         l->fail.message);
	struct node_counters *count = &c->node->count;
	if (c->op == COMMIT && status == NODE_LOAD_SUCCESS) {
		atomic_fetch_add(&count->loads_ok, 1);
		atomic_fetch_add(&count->load_rows, (uint64_t)l->loaded);
		atomic_fetch_add(&count->load_bytes, (uint64_t)l->bytes);
	} else if (status == NODE_LOAD_FAIL) {
		atomic_fetch_add(&count->loads_failed, 1);
	}
	int http_status;
	autofree char *text = text_of(l, status, &http_status);
	if (rc == NODE_LOAD_LOCAL)
		give(c->node, t);
	else
		drop(c->node, t);
	http_answer_json(c->req, http_status, text);
}

/* == requests ================================================================================================ */
/* A request that broke off leaves the transaction as it was. */
static void call_free(struct call *c)
{
	if (c->txn && c->path)
		(void)unlink(c->path);
	if (c->txn)
		give(c->node, c->txn);
	fd_closep(&c->fd);
	free(c->path);
	free(c);
}

/* c may be gone once its request is answered. */
static void job(void *arg)
{
	struct call *c = arg;
	struct txn *t = TAKE_PTR(c->txn);
	if (c->op == BEGIN)
		begin(c, t);
	else
		finish(c, t);
}

static void on_head(void *arg, struct http_req *req, void **state)
{
	struct node *n = arg;
	struct err err = ERR_INIT;
	size_t op = 0;
	while (op < OPS && !str_eqs(http_req_tail(req), op_names[op]))
		op++;
	if (op == OPS || !str_eqs(http_req_method(req), op == LOAD ? "PUT" : "POST")) {
		http_answer_error(req, 404,
		                  "unknown request; use POST "
		                  "/api/transaction/{begin,prepare,commit,rollback} or PUT "
		                  "/api/transaction/load");
		return;
	}
	const char *timeout = http_req_header(req, "prepared_timeout");
	int64_t seconds = 0;
	if (timeout &&
	    (str_to_i64(str_of(timeout), &seconds) < 0 || seconds < 1 || seconds > INT32_MAX)) {
		report(req, 200, "FAILED", "prepared_timeout must be a positive number of seconds");
		return;
	}
	struct txn *t = op == BEGIN ? new_txn(n, req, BEGIN) : take(n, req, (enum op)op);
	if (!t)
		return;
	struct call *c = xcalloc(1, sizeof(*c));
	*c = (struct call){ .node = n,
		            .req = req,
		            .op = (enum op)op,
		            .txn = t,
		            .fd = -1,
		            .prepared_timeout_s = seconds };
	if (op == LOAD && open_body(c, &err) < 0) {
		give(n, TAKE_PTR(c->txn));
		call_free(c);
		report(req, 200, "FAILED", err.msg);
		return;
	}
	*state = c;
}

static int on_piece(void *arg, struct http_req *req, void *state, const char *data, size_t len)
{
	struct call *c = state;
	struct err err = ERR_INIT;
	(void)arg;
	if (c->op != LOAD)
		return 0; /* such a body says nothing */
	c->bytes += (int64_t)len;
	if (c->txn->load->bytes + c->bytes > c->node->config.load_max_bytes)
		(void)err_set(&err, -E2BIG,
		              "the transaction exceeds streaming_load_max_mb; commit more often or "
		              "raise that limit");
	else if (fd_write_all(c->fd, data, len, &err) == 0)
		return 0;
	if (err.code == -ENOSPC)
		node_disk_refused(c->node->disk, c->txn->load->ctx.writes_rowsets, err.msg);
	report(req, 200, "FAILED", err.msg);
	return -1;
}

static void on_end(void *arg, struct http_req *req, void *state)
{
	struct call *c = state;
	(void)arg;
	if (c->op == LOAD) {
		loaded(c);
		return;
	}
	http_hold(req);
	node_pool_run(c->op == BEGIN ? c->node->begin_pool : c->node->load_pool, job, c);
}

static void on_free(void *arg, void *state)
{
	struct call *c = state;
	(void)arg;
	if (c)
		call_free(c);
}

const struct http_stream node_txn_stream = { on_head, on_piece, on_end, on_free };

/* == time ==================================================================================================== */
static void expire(void *arg)
{
	struct txn *t = arg;
	(void)node_ctx_fail(&t->load->ctx, RPC_E_TIMEOUT, false, "the transaction timed out");
	node_load_abort(t->load);
	txn_free(t);
}

void node_txns_expire(struct node_txns *txns)
{
	VEC(struct txn *) late = { 0 };
	size_t at = 0;
	const char *key;
	void *value;
	(void)pthread_mutex_lock(&txns->lock);
	while (map_next(txns->all, &at, &key, &value)) {
		struct txn *t = value;
		if (!t->busy && deadline_passed(t->load->ctx.by))
			vec_push(&late, t);
	}
	for (size_t i = 0; i < late.n; i++) {
		wake(late.v[i]);
		(void)map_take(txns->all, late.v[i]->key);
	}
	(void)pthread_mutex_unlock(&txns->lock);
	for (size_t i = 0; i < late.n; i++)
		node_pool_run(txns->node->begin_pool, expire, late.v[i]);
	vec_free(&late);
}
