#include "engine/server/http/front_priv.h"
#include "engine/catalog/state/frontends.h"
#include "engine/cluster/nodes/standing.h"
#include "lib/data/json.h"

void front_health(void *arg, struct http_req *r)
{
	struct front *f = arg;
	size_t n = 0, online = 0;
	autofree struct cluster_node *nodes = cluster_list(f->config.cluster, 1U << META_BE, &n);
	for (size_t i = 0; i < n; i++)
		online += nodes[i].alive;
	const char *trouble = meta_is_dropped(f->config.meta) ? "DROPPED"
	                      : atomic_load(&f->draining)     ? "SHUTDOWN"
	                                                      : meta_unfit(f->config.meta);
	if (!trouble)
		trouble = cluster_unfit(f->config.cluster);
	front_answer(r, trouble ? 500 : 200,
	             json_pack("{s:I, s:I, s:s}", "total_backend_num", (json_int_t)n,
	                       "online_backend_num", (json_int_t)online, "status",
	                       trouble ? trouble : "OK"));
}

void front_bootstrap(void *arg, struct http_req *r)
{
	struct front *f = arg;
	front_answer(r, 200,
	             json_pack("{s:I, s:i, s:i, s:I, s:s, s:s, s:s}", "replayedJournalId",
	                       (json_int_t)meta_last_applied(f->config.meta), "queryPort",
	                       f->config.query_port, "rpcPort", front_rpc_port(f), "feStartTime",
	                       (json_int_t)f->start_ts, "feVersion", f->config.version, "status",
	                       "OK", "msg", "Success"));
}
