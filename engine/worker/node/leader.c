#include "engine/worker/node/leader.h"

#include <errno.h>

#include "lib/data/json.h"

enum { CALL_MS = 10000, FIRST_HEARTBEAT_MS = 5 * RPC_HEARTBEAT_MS };

int node_leader_call(struct node *n, const char *path, const json_t *message, struct deadline by,
                     json_t **ret_reply, struct err *err)
{
	struct deadline retry = deadline_min(by, deadline_in(NODE_FAILOVER_MS));
	/* After a quick restart, requests can arrive before the heartbeat that names the leader. */
	struct deadline first_heartbeat = deadline_in(FIRST_HEARTBEAT_MS);
	for (unsigned attempt = 0;; attempt++) {
		_cleanup_json_ json_t *reply = NULL;
		int status = 0;
		int rc = node_fe_call(n, path, message, deadline_min(by, deadline_in(CALL_MS)),
		                      &status, &reply, err);
		/* Without a code it is from a follower that could not reach the leader. */
		const char *code = data_get_str(reply, "error.code");
		bool failover =
			rc < 0 ? rc != -EAGAIN || !deadline_passed(first_heartbeat)
			       : status == 503 && (!code || strcmp(code, RPC_E_NO_LEADER) == 0);
		if (failover && !deadline_passed(retry) &&
		    atomic_load(&n->state) != NODE_STOPPING) {
			clock_sleep_ms(http_backoff_ms(attempt, 100, 1000));
			continue;
		}
		if (rc < 0)
			return rc;
		*ret_reply = TAKE_PTR(reply);
		return status;
	}
}
