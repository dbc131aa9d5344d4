#include <strings.h>

#include "engine/server/http/await.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/meta/txn.h"
#include "engine/cluster/nodes/unwritable.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { NAMES_MAX = 1280 };

/* StarRocks' Stream Load answer, as clients parse it. */
static json_t *refusal(const struct http_req *r, const char *message)
{
	return json_pack("{s:i, s:o, s:s, s:s}", "TxnId", -1, "Label",
	                 data_json_string(str_of(http_req_header(r, "label")).p, ""), "Status",
	                 "Fail", "Message", message);
}

static void refuse(struct http_req *r, int status, const char *message)
{
	front_answer(r, status, refusal(r, message));
}

/* "{db}/{table}/_stream_load"; db and table point into the path. */
static bool parse_path(struct str tail, struct str *ret_db, struct str *ret_table)
{
	struct str verb, extra;
	return str_split(&tail, '/', ret_db) && str_split(&tail, '/', ret_table) &&
	       str_split(&tail, '/', &verb) && !str_split(&tail, '/', &extra) && ret_db->len > 0 &&
	       ret_table->len > 0 && str_eqs(verb, "_stream_load");
}

bool front_choose_worker(struct front *f, uint64_t together, struct cluster_node *ret)
{
	size_t n = 0, best = 0;
	autofree struct cluster_node *nodes =
		cluster_list(f->config.cluster, 1U << META_BE | 1U << META_CN, &n);
	for (int role = META_BE; role <= META_CN; role++) {
		best = 0;
		for (size_t i = 0; i < n; i++)
			if (nodes[i].alive && !nodes[i].draining && (int)nodes[i].role == role &&
			    !nodes[i].warehouse && !nodes[i].decommissioned)
				nodes[best++] = nodes[i];
		best = cluster_prefer_writable(nodes, best);
		if (best) {
			uint64_t turn = together ? together : atomic_fetch_add(&f->next_worker, 1);
			*ret = nodes[turn % best];
			return true;
		}
	}
	return false;
}

/* No byte of the body is read here: a client that sent Expect: 100-continue has not sent any. */
static void on_head(void *arg, struct http_req *r, void **state)
{
	struct front *f = arg;
	struct str db, table;
	autofree char *user = NULL;
	if (!parse_path(http_req_tail(r), &db, &table)) {
		http_answer_error(r, 404, "unknown path; use PUT /api/{db}/{table}/_stream_load");
		return;
	}
	struct err err = ERR_INIT;
	int denied = front_login_online(f, r, &user, NULL, &err);
	if (denied) {
		refuse(r, denied, err.msg);
		return;
	}
	struct cluster_node to;
	struct meta_frontend leader;
	const char *merge = http_req_header(r, "enable_merge_commit");
	bool merges = merge && strcasecmp(merge, "true") == 0;
	uint64_t together = merges ? str_hash(table, str_hash(db, 0)) | 1 : 0;
	if (db.len + table.len > NAMES_MAX)
		refuse(r, 400, "the names of database and table are too long");
	else if (front_choose_worker(f, together, &to))
		front_route_load(f, r, to.host, to.http_port, to.id, state);
	else if (!meta_leads(f->config.meta) && meta_leader(f->config.meta, &leader) &&
	         !leader.self)
		/* The leader may know of a worker. */
		front_route_load(f, r, leader.host, leader.http_port, 0, state);
	else
		front_route_load_later(f, r, user, together, refusal(r, ""), state);
}

const struct http_stream front_stream_load = {
	.on_head = on_head,
	.on_piece = http_proxy_piece,
	.on_end = http_proxy_end,
	.on_free = http_proxy_free,
};
