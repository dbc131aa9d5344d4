#include "engine/sql/admin/copier.h"

#include "engine/cluster/nodes/cluster.h"
#include "engine/cluster/nodes/unwritable.h"
#include "engine/scheduler/admit/demand.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/sql/session/retry.h"

enum { SUSPECT_MS = 500 };

static int go_on(void *arg, struct err *err)
{
	struct sql_copier *j = arg;
	return j->should_stop(j->arg)
	               ? err_set(err, SQL_ERR(1317), "Query execution was interrupted")
	               : 0;
}

/* The backend `node`, or any worker if that is 0. */
struct choice {
	struct sql_copier *job;
	int64_t node;
	size_t turn;
	struct cluster_node worker;
};

static bool choose_worker(void *arg)
{
	struct choice *c = arg;
	size_t n = 0;
	autofree struct cluster_node *nodes =
		cluster_list(c->job->server->cluster, 1U << META_BE | 1U << META_CN, &n);
	if (!c->node) /* the file passes through the worker's disk */
		n = cluster_prefer_writable(nodes, n);
	for (size_t i = 0; i < n; i++) {
		c->worker = nodes[(c->turn + i) % n];
		if (c->worker.alive && (c->node ? c->worker.id == c->node : !c->worker.draining))
			return true;
	}
	return false;
}

static bool stops_waiting(void *arg)
{
	const struct sql_copier *j = ((struct choice *)arg)->job;
	return j->should_stop(j->arg);
}

static int find_worker(struct choice *c, struct err *err)
{
	struct sql_copier *j = c->job;
	if (c->node)
		return choose_worker(c) ? 0
		                        : err_set(err, SQL_ERR(1105), "backend %lld is not alive",
		                                  (long long)c->node);
	const struct admit_demand demand = { .user = j->user,
		                             .what = j->what,
		                             .by = deadline_min(j->by, deadline_in(j->pending_ms)),
		                             .ready = choose_worker,
		                             .cancelled = stops_waiting,
		                             .arg = c };
	int rc = admit_await_worker(j->server->admit, &demand, err);
	if (rc < 0) /* the other files do not wait again */
		j->pending_ms = 0;
	return rc;
}

static bool stops_copying(void *arg)
{
	struct sql_copier *j = arg;
	admit_keep_worker(j->server->admit, ADMIT_KEEP_MS);
	return j->should_stop(j->arg);
}

/* Whether a failed copy is explained by the loss of its worker. */
static bool worker_left(const struct choice *c)
{
	struct cluster *cluster = c->job->server->cluster;
	struct cluster_node now;
	cluster_suspect(cluster, c->worker.id);
	clock_sleep_ms(SUSPECT_MS);
	return !cluster_node(cluster, c->worker.id, &now) || !now.alive || now.draining ||
	       now.unwritable;
}

static int copy(void *arg, int64_t node, const json_t *message, json_t **ret, struct err *err)
{
	struct sql_copier *j = arg;
	struct choice c = { j, node, .turn = atomic_fetch_add(&j->asked, 1) };
	for (struct sql_retry retry = { .scope = SQL_RETRY_COPY };;) {
		if (go_on(j, err) < 0 || find_worker(&c, err) < 0)
			return err->code;
		const struct coord_question q = { c.worker.rpc, "/rpc/v1/copy", message,
			                          j->by,        stops_copying,  j };
		int rc = coord_ask(j->server->coord, &q, ret, err);
		atomic_fetch_add(&j->copied, rc == 0);
		if (rc >= 0 || node || !worker_left(&c) ||
		    !sql_retry_again(&retry, RPC_CAUSE_NODE_LOST))
			return rc;
	}
}

struct backup_job sql_copier_job(struct sql_copier *c, struct backup_place repository,
                                 const char *name)
{
	return (struct backup_job){ .meta = c->server->meta,
		                    .repository = repository,
		                    .volume = { .s3_json = c->server->s3_json,
		                                .s3_path = c->server->s3_path },
		                    .name = name,
		                    .copy = copy,
		                    .arg = c,
		                    .go_on = go_on };
}
