#include "engine/cluster/nodes/inspect.h"

#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/common/rpc.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

enum { TIMEOUT_MS = 20 * 1000, THREADS = 16 };

struct call {
	struct cluster *c;
	const struct cluster_node *node;
	const char *what;
	struct deadline by;
	json_t *answer;
};

static void ask(void *arg, size_t i)
{
	struct call *call = (struct call *)arg + i;
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	_cleanup_json_ json_t *body = json_pack("{s:i}", "v", RPC_VERSION);
	autofree char *path = xasprintf("/rpc/v1/inspect?what=%s", call->what);
	struct err err = ERR_INIT;
	if (http_client_new(http_node_tls(), &http, &err) < 0 ||
	    cluster_post(call->c, http, call->node->rpc, path, body, call->by, &call->answer,
	                 &err) < 0)
		call->answer = json_pack("{s:o}", "error", data_json_string(err.msg, "?"));
	json_object_set_new(call->answer, "node", json_integer(call->node->id));
}

json_t *cluster_inspect(struct cluster *c, const char *what)
{
	size_t n = 0, live = 0;
	autofree struct cluster_node *nodes =
		c ? cluster_list(c, 1U << META_BE | 1U << META_CN, &n) : NULL;
	autofree struct call *calls = xcalloc(n + 1, sizeof(*calls));
	json_t *answers = json_array();
	for (size_t i = 0; i < n; i++)
		if (nodes[i].alive)
			calls[live++] =
				(struct call){ c, &nodes[i], what, deadline_in(TIMEOUT_MS), NULL };
	thread_each(live, THREADS, ask, calls);
	for (size_t i = 0; i < live; i++)
		json_array_append_new(answers, calls[i].answer);
	return answers;
}
