/* StarRocks' HTTP SQL API: POST /api/v1/catalogs/{catalog}[/databases/{db}]/sql. Each statement has a thread of its own while it
 * runs; what it means is config.sql's business. */
#include <errno.h>

#include "engine/server/http/await.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/meta/txn.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"
#include "lib/base/stack.h"

enum { STATEMENTS_PER_THREAD = 32, STOP_STEP_MS = 20 };

struct front_statement {
	struct front *front;
	struct http_req *req;
	char *user, *db;
	json_t *groups, *request;
	atomic_bool cancelled;
};

static int statements_max(const struct front *f)
{
	return STATEMENTS_PER_THREAD * (int)(f->config.threads > 2 ? f->config.threads : 2);
}

static void drop(struct front_statement *s)
{
	free(s->user);
	free(s->db);
	json_decref(s->groups);
	json_decref(s->request);
	free(s);
}

static void refuse(struct http_req *r, int status, const char *message)
{
	front_answer(r, status, json_pack("{s:s, s:s}", "status", "FAILED", "msg", message));
}

static bool is_gone(void *arg)
{
	const struct front_statement *s = arg;
	return s->cancelled || atomic_load(&s->front->stopping) || http_req_gone(s->req);
}

static void add_run(struct front_statement *s)
{
	struct front *f = s->front;
	pthread_mutex_lock(&f->runs_lock);
	vec_push(&f->runs, s);
	pthread_mutex_unlock(&f->runs_lock);
}

static void remove_run(const struct front_statement *s)
{
	struct front *f = s->front;
	pthread_mutex_lock(&f->runs_lock);
	for (size_t i = 0; i < f->runs.n; i++)
		if (f->runs.v[i] == s)
			f->runs.v[i] = f->runs.v[--f->runs.n];
	pthread_mutex_unlock(&f->runs_lock);
}

/* Unlike a closed connection, this leaves the client the response, which reports what was stored. */
static void cancel_run(struct front *f, struct http_req *r, const char *user, const char *id)
{
	bool found = false;
	pthread_mutex_lock(&f->runs_lock);
	for (size_t i = 0; i < f->runs.n; i++)
		if (strcmp(f->runs.v[i]->user, user) == 0 &&
		    data_is(f->runs.v[i]->request, "runId", id))
			f->runs.v[i]->cancelled = found = true;
	pthread_mutex_unlock(&f->runs_lock);
	/* Behind a load balancer, only a new connection can reach the FE that has the run. */
	if (!found)
		http_answer_header(r, "Connection", "close");
	front_answer(r, 200, json_pack("{s:s, s:b}", "status", "OK", "found", found));
}

static void *run(void *arg)
{
	struct front_statement *s = arg;
	struct front *f = s->front;
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf out = BUF_INIT(FRONT_RESULT_MAX);
	char query_id[33] = "";
	_cleanup_json_ json_t *failure = json_object();
	const struct front_sql q = { .user = s->user,
		                     .groups = s->groups,
		                     .peer = http_req_peer(s->req),
		                     .db = s->db,
		                     .request = s->request,
		                     .gone = is_gone,
		                     .failure = failure,
		                     .gone_arg = s };
	add_run(s);
	int rc = f->config.sql(f->config.arg, &q, &out, query_id, &err);
	remove_run(s);
	if (*query_id)
		http_answer_header(s->req, "X-StarRocks-Query-Id", query_id);
	if (rc < 0)
		front_answer(s->req, 500,
		             json_pack("{s:s, s:s, s:O*, s:O*}", "status", "FAILED", "msg", err.msg,
		                       "position", json_object_get(failure, "position"), "session",
		                       json_object_get(failure, "session")));
	else
		http_answer(s->req, 200, "application/x-ndjson; charset=utf-8",
		            (struct str){ buf_cstr(&out), out.len });
	drop(s);
	atomic_fetch_sub(&f->statements, 1);
	return NULL;
}

/* "default_catalog/databases/d/sql" or "default_catalog/sql": the database, "" when none is named; NULL: another path. */
static char *db_of(struct str tail)
{
	struct str catalog, word, db = { "", 0 }, extra;
	if (!str_split(&tail, '/', &catalog) || !str_split(&tail, '/', &word))
		return NULL;
	if (str_eqs(word, "databases") &&
	    (!str_split(&tail, '/', &db) || !str_split(&tail, '/', &word)))
		return NULL;
	autofree char *in = str_dup(catalog), *name = str_dup(db);
	return str_eqs(word, "sql") && !str_split(&tail, '/', &extra) ? meta_db_in(in, name, NULL)
	                                                              : NULL;
}

/* A page of somebody else's cannot send JSON in a person's name without asking: browsers allow it for forms only. */
static bool is_json(const struct http_req *r)
{
	const char *type = http_req_header(r, "Content-Type");
	return type && strncasecmp(type, "application/json", 16) == 0;
}

void front_sql(void *arg, struct http_req *r)
{
	struct front *f = arg;
	struct err err = ERR_INIT;
	autofree char *user = NULL, *db = db_of(http_req_tail(r));
	_cleanup_json_ json_t *groups = NULL, *request = NULL;
	if (!db || !f->config.sql) {
		refuse(r, 404,
		       "Unknown path; use POST /api/v1/catalogs/{catalog}/databases/{db}/sql");
		return;
	}
	int denied = front_login(f, r, &user, &groups, &err);
	if (denied) {
		refuse(r, denied, err.msg);
	} else if (!is_json(r)) {
		refuse(r, 415, "Content-Type: application/json is required");
	} else if (data_json_parse(http_req_body(r), &request, &err) < 0 ||
	           !json_is_object(request)) {
		refuse(r, 400, err.msg[0] ? err.msg : "a JSON object is wanted");
	} else if (*data_text(request, "cancel")) {
		cancel_run(f, r, user, data_text(request, "cancel"));
	} else if (atomic_fetch_add(&f->statements, 1) >= statements_max(f) ||
	           atomic_load(&f->stopping)) {
		atomic_fetch_sub(&f->statements, 1);
		http_answer_header(r, "Retry-After", "5");
		refuse(r, 503,
		       "Too many statements are running over HTTP; retry later or use the MySQL "
		       "protocol");
	} else {
		struct front_statement *s = xcalloc(1, sizeof(*s));
		*s = (struct front_statement){
			f,    r, TAKE_PTR(user), TAKE_PTR(db), TAKE_PTR(groups), TAKE_PTR(request),
			false
		};
		http_hold(r);
		if (thread_detached(run, s, STACK_STATEMENT_BYTES) < 0) {
			refuse(r, 503, "Could not start a thread for the statement; retry later");
			atomic_fetch_sub(&f->statements, 1);
			drop(s);
		}
	}
}

void front_end_statements(struct front *f, int64_t ms)
{
	struct deadline by = deadline_in(ms);
	atomic_store(&f->stopping, true);
	while (atomic_load(&f->statements) + front_held_loads() > 0 && !deadline_passed(by))
		clock_sleep_ms(STOP_STEP_MS);
	if (atomic_load(&f->statements) > 0)
		log_warn("%d statements over HTTP do not end", atomic_load(&f->statements));
}
