/* /api/transaction/…: each request of a transaction goes to the worker that began it; and what became of a label. */
#include "engine/server/http/await.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/catalog/meta/forward.h"
#include "engine/catalog/meta/txn.h"
#include "lib/data/json.h"

enum { CATCH_UP_MS = 200 };

static void respond(struct http_req *r, int status, const char *word, const char *message)
{
	front_answer(r, status, json_pack("{s:s, s:s}", "Status", word, "Message", message));
}

/* The worker that this is the "host:brpc_port" of. */
static bool find_worker(struct front *f, const char *rpc, struct cluster_node *ret)
{
	size_t n = 0;
	autofree struct cluster_node *nodes =
		cluster_list(f->config.cluster, 1U << META_BE | 1U << META_CN, &n);
	for (size_t i = 0; i < n; i++) {
		if (strcmp(nodes[i].rpc, rpc) != 0)
			continue;
		*ret = nodes[i];
		return true;
	}
	return false;
}

/* "" for a user who may not see the database. */
static void label_state(struct front *f, const struct meta_who *who, const char *db,
                        const char *label, char out[META_TXN_STATE_MAX])
{
	meta_rdlock(f->config.meta);
	bool sees = meta_sees_db(f->config.meta, who, db);
	meta_rdunlock(f->config.meta);
	*out = '\0';
	if (sees)
		meta_txn_state(f->config.meta, db, label, out);
}

static void answer_not_open(struct front *f, struct http_req *r, const struct meta_who *who,
                            void **stream)
{
	struct meta_frontend leader;
	char state[META_TXN_STATE_MAX];
	bool leads = meta_leads(f->config.meta);
	label_state(f, who, http_req_header(r, "db"), http_req_header(r, "label"), state);
	if (str_eqs(http_req_tail(r), "commit") && strcmp(state, "FINISHED") == 0)
		respond(r, 200, "OK", "the transaction is already committed");
	else if (leads)
		respond(r, 200, "TXN_NOT_EXISTS", "no transaction of this db and label is open");
	else if (meta_leader(f->config.meta, &leader) && !leader.self)
		front_route_load(f, r, leader.host, leader.http_port, 0, stream);
	else
		respond(r, 503, "FAILED", "no front end leads; try again");
}

/* No byte of a body is read here. */
static void on_head(void *arg, struct http_req *r, void **state)
{
	struct front *f = arg;
	struct cluster_node to;
	const char *db = http_req_header(r, "db"), *label = http_req_header(r, "label");
	autofree char *user = NULL;
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *groups = NULL;
	int denied = front_login_online(f, r, &user, &groups, &err);
	if (denied || !db || !label) {
		respond(r, denied ? denied : 200, "FAILED",
		        denied ? err.msg : "the headers db and label are needed");
		return;
	}
	(void)meta_catch_up(f->config.meta, deadline_in(CATCH_UP_MS), &err);
	_cleanup_json_ json_t *txn = meta_txn_by_label(f->config.meta, db, label);
	bool prepared = json_object_get(txn, "prepared") != NULL;
	bool anywhere = prepared || str_eqs(http_req_tail(r), "begin");
	if (prepared && str_eqs(http_req_tail(r), "load"))
		respond(r, 200, "FAILED",
		        "the transaction is prepared and accepts no more rows; commit it or roll "
		        "it "
		        "back");
	else if (anywhere ? front_choose_worker(f, 0, &to)
	                  : *data_text(txn, "worker") &&
	                            find_worker(f, data_text(txn, "worker"), &to))
		front_route_load(f, r, to.host, to.http_port, to.id, state);
	else if (anywhere)
		front_route_load_later(f, r, user, 0, json_pack("{s:s}", "Status", "FAILED"),
		                       state);
	else
		answer_not_open(f, r, &(struct meta_who){ .user = user, .groups = groups }, state);
}

const struct http_stream front_transaction = {
	.on_head = on_head,
	.on_piece = http_proxy_piece,
	.on_end = http_proxy_end,
	.on_free = http_proxy_free,
};

void front_label_state(void *front, struct http_req *r)
{
	static const struct {
		const char *ours, *theirs;
	} words[] = { { "RUNNING", "PREPARE" },
		      { "PREPARED", "PREPARED" },
		      { "FINISHED", "VISIBLE" },
		      { "CANCELLED", "ABORTED" },
		      { "", "UNKNOWN" } };
	struct front *f = front;
	struct str tail = http_req_tail(r), db;
	const char *label = http_req_query(r, "label");
	autofree char *user = NULL;
	if (!str_split(&tail, '/', &db) || !str_eqs(tail, "get_load_state") || !label) {
		http_answer_error(r, 404, "unknown path; use GET /api/{db}/get_load_state?label=");
		return;
	}
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *groups = NULL;
	int denied = front_login_online(f, r, &user, &groups, &err);
	if (denied) {
		respond(r, denied, "FAILED", err.msg);
		return;
	}
	autofree char *name = str_dup(db);
	char state[META_TXN_STATE_MAX];
	label_state(f, &(struct meta_who){ .user = user, .groups = groups }, name, label, state);
	size_t i = 0;
	while (i + 1 < ARRAY_LEN(words) && strcmp(words[i].ours, state) != 0)
		i++;
	front_answer(r, 200,
	             json_pack("{s:s, s:s, s:s, s:s, s:s}", "status", "OK", "msg", "Success",
	                       "label", label, "state", words[i].theirs, "reason", ""));
}
