/* /api/transaction/…: each request of a transaction goes to the worker that began it; and what became of a label. */
#include "engine/server/http/front_priv.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/rights.h"
#include "engine/catalog/meta/txn.h"
#include "lib/data/json.h"
#include "lib/net/http_client.h"
#include "lib/net/node_tls.h"

enum { LOCATION_MAX = 4096 };

static void say(struct http_req *r, int status, const char *word, const char *message)
{
	front_answer(r, status, json_pack("{s:s, s:s}", "Status", word, "Message", message));
}

void front_go_to(struct http_req *r, const char *host, int port)
{
	_cleanup_buf_ struct buf out = BUF_INIT(LOCATION_MAX);
	(void)buf_adds(&out, http_node_scheme(r));
	(void)http_host_port(host, port, &out);
	(void)http_url_encode(http_req_path(r), true, &out);
	http_answer_header(r, "Location", buf_cstr(&out));
	http_answer(r, 307, "text/plain", (struct str){ "", 0 });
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

/* No byte of a body is read here. */
static void on_head(void *arg, struct http_req *r, void **state)
{
	struct front *f = arg;
	struct meta_frontend leader;
	struct cluster_node to;
	char worker[META_NAME_MAX + 16];
	const char *db = http_req_header(r, "db"), *label = http_req_header(r, "label");
	autofree char *user = NULL;
	(void)state;
	struct err err = ERR_INIT;
	int denied = front_login(f, r, &user, &err);
	if (denied) {
		say(r, denied, "FAILED", err.msg);
	} else if (!meta_leads(f->config.meta) && meta_leader(f->config.meta, &leader) &&
	           !leader.self) {
		front_go_to(r, leader.host, leader.http_port);
	} else if (!db || !label) {
		say(r, 200, "FAILED", "the headers db and label are needed");
	} else if (str_eqs(http_req_tail(r), "begin")) {
		if (front_choose_worker(f, 0, &to))
			front_go_to(r, to.host, to.http_port);
		else
			say(r, 503, "FAILED",
			    "No alive backend or compute node in warehouse default_warehouse.");
	} else if (meta_txn_worker(f->config.meta, db, label, worker, sizeof(worker)) &&
	           find_worker(f, worker, &to)) {
		front_go_to(r, to.host, to.http_port);
	} else {
		say(r, 200, "TXN_NOT_EXISTS", "no transaction of this db and label is open");
	}
}

const struct http_stream front_transaction = {
	.on_head = on_head,
	.on_piece = front_no_piece,
	.on_end = front_no_end,
	.on_free = front_no_free,
};

void front_label_state(void *front, struct http_req *r)
{
	static const struct {
		const char *ours, *theirs;
	} words[] = { { "RUNNING", "PREPARE" },
		      { "FINISHED", "VISIBLE" },
		      { "CANCELLED", "ABORTED" },
		      { "", "UNKNOWN" } };
	struct front *f = front;
	struct str tail = http_req_tail(r), db;
	const char *label = http_req_query(r, "label");
	autofree char *user = NULL;
	if (!str_split(&tail, '/', &db) || !str_eqs(tail, "get_load_state") || !label) {
		http_answer_error(r, 404, "GET /api/{db}/get_load_state?label= is what there is");
		return;
	}
	struct err err = ERR_INIT;
	int denied = front_login(f, r, &user, &err);
	if (denied) {
		say(r, denied, "FAILED", err.msg);
		return;
	}
	autofree char *name = str_dup(db);
	char state[META_TXN_STATE_MAX] = "";
	meta_rdlock(f->config.meta);
	bool sees = meta_sees_db(f->config.meta, &(struct meta_who){ .user = user }, name);
	meta_rdunlock(f->config.meta);
	if (sees)
		meta_txn_state(f->config.meta, name, label, state);
	size_t i = 0;
	while (i + 1 < ARRAY_LEN(words) && strcmp(words[i].ours, state) != 0)
		i++;
	front_answer(r, 200,
	             json_pack("{s:s, s:s, s:s, s:s, s:s}", "status", "OK", "msg", "Success",
	                       "label", label, "state", words[i].theirs, "reason", ""));
}
