/* POST /api/{db}/{table}/_query_plan: the first step of a read by the Spark or Flink connector. */
#include "engine/catalog/meta/forward.h"
#include "engine/common/exec/ticket.h"
#include "engine/common/sqlerr.h"
#include "engine/server/http/front_priv.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"
#include "lib/net/http_login.h"

enum { STACK_BYTES = 8 * 1024 * 1024, STATEMENTS_MAX = 256, CATCH_UP_MS = 15000 };

struct call {
	struct front *front;
	struct http_req *req;
	json_t *request;
	char *user, *password; /* as the client gave them */
};

static void refuse(struct http_req *r, int status, const char *why)
{
	front_answer(r, status,
	             json_pack("{s:i, s:o}", "status", status, "exception",
	                       data_json_string(why, "failed")));
}

static void call_free(struct call *c)
{
	atomic_fetch_sub(&c->front->statements, 1);
	json_decref(c->request);
	free(c->user);
	mem_free_secret(c->password);
	free(c);
}

static void *run(void *arg)
{
	struct call *c = arg;
	const struct front_config *config = &c->front->config;
	_cleanup_json_ json_t *answer = json_object();
	struct err err = ERR_INIT;
	char token[CLUSTER_TOKEN_MAX];
	cluster_token(config->cluster, token);
	/* A follower must see the loads that were acknowledged before this request. */
	int rc = meta_catch_up(config->meta, deadline_in(CATCH_UP_MS), &err) == 0
	                 ? config->plan_scan(config->arg, c->request, answer, &err)
	                 : err_set(&err, SQL_ERR(1105),
	                           "This FE could not catch up with the leader; try another FE");
	autofree char *ticket =
		rc < 0 ? NULL
		       : exec_ticket_seal(&(struct exec_ticket_key){ token, c->user, c->password },
	                                  json_object_get(answer, "plan"));
	if (ticket)
		front_answer(c->req, 200,
		             json_pack("{s:i, s:s, s:O}", "status", 200, "opaqued_query_plan",
		                       ticket, "partitions",
		                       json_object_get(answer, "partitions")));
	else if (rc == 0)
		refuse(c->req, 400, "The plan names too many files; filter by partition");
	else
		refuse(c->req,
		       rc == SQL_ERR(5203)      ? 403
		       : sql_err_no(rc) == 1105 ? 503
		                                : 400,
		       err.msg);
	call_free(c);
	return NULL;
}

void front_query_plan(void *arg, struct http_req *r)
{
	struct front *f = arg;
	struct str tail = http_req_tail(r), db, table;
	struct err err = ERR_INIT;
	autofree char *account = NULL;
	_cleanup_json_ json_t *body = NULL, *groups = NULL;
	if (!f->config.plan_scan || !str_split(&tail, '/', &db) || !str_split(&tail, '/', &table) ||
	    !str_eqs(tail, "_query_plan")) {
		http_answer_error(r, 405, "method not allowed here");
		return;
	}
	int denied = front_login_online(f, r, &account, &groups, &err);
	if (denied || data_json_parse(http_req_body(r), &body, &err) < 0) {
		refuse(r, denied ? denied : 400, err.msg);
		return;
	}
	if (f->config.scans_refused) {
		refuse(r, 403, FRONT_SCANS_REFUSED);
		return;
	}
	struct call *c = xmalloc(sizeof(*c));
	*c = (struct call){
		.front = f,
		.req = r,
		.request = json_pack("{s:s, s:o*, s:s, s:s%, s:s%, s:s}", "user", account, "groups",
		                     TAKE_PTR(groups), "peer", http_req_peer(r), "db", db.p, db.len,
		                     "table", table.p, table.len, "sql", data_get_str(body, "sql"))
	};
	bool busy =
		atomic_fetch_add(&f->statements, 1) >= STATEMENTS_MAX || atomic_load(&f->stopping);
	bool valid = c->request && http_req_login(r, &c->user, &c->password);
	http_hold(r);
	if (valid && !busy && thread_detached(run, c, STACK_BYTES) == 0)
		return;
	refuse(r, valid ? 503 : 400,
	       valid ? "Too many statements run over HTTP"
	             : "Basic authorization and the body {\"sql\": …} are required");
	call_free(c);
}
