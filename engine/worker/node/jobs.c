/* Long-running requests from the FE. Each runs as a job with a directory for the executor. */
#include "engine/worker/node/node_priv.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"

bool node_ask_should_stop(void *ask)
{
	const struct node_ask *a = ask;
	return deadline_passed(a->by) || http_req_gone(a->req) || node_refuses(a->node);
}

static void job(void *arg)
{
	struct node_ask *a = arg;
	struct node_fail fail = { .code = NULL };
	struct err err = ERR_INIT;
	pthread_mutex_t fail_lock = PTHREAD_MUTEX_INITIALIZER;
	struct node_ctx c = { .node = a->node,
		              .by = a->by,
		              .should_stop = node_ask_should_stop,
		              .arg = a,
		              .fail_lock = &fail_lock,
		              .fail = &fail };
	fd_random_hex(c.id.query, RPC_ID_LEN / 2);
	int rc = store_spill_scratch(a->node->spill, &c.id, &c.scratch, &err);
	if (rc < 0)
		(void)node_fail_err(&fail, &err);
	else
		rc = a->serve(&c, a);
	store_spill_scratch_free(c.scratch);
	if (rc < 0) {
		log_debug("question: code=%s %s", fail.code, fail.message);
		node_fail_answer(&fail, a->req);
	}
	json_decref(a->message);
	free(a);
}

void node_ask_run(struct node_pool *pool, const struct node_ask *ask)
{
	struct node_ask *a = xcalloc(1, sizeof(*a));
	*a = *ask;
	http_hold(a->req);
	node_pool_run(pool, job, a);
}
