/* Carries steps out: a queue of clusters, workers, writes, and what is remembered between steps.
 *
 * Thread: observe_queue_add() from any; start and free from one. A cluster is with one worker at a time. */
#ifndef ROOST_OPERATOR_ACT_RUN_H
#define ROOST_OPERATOR_ACT_RUN_H

#include "operator/observe/conf.h"
#include "operator/act/fe.h"
#include "operator/observe/nodes.h"
#include "operator/observe/queue.h"
#include "operator/observe/store.h"
#include "operator/observe/watches.h"
#include "operator/render/render.h"

#define ACT_MANAGER "roost-operator"

struct act_config {
	const struct kube_config *kube;
	struct render_options options;
	const char *dns_suffix; /* "svc.cluster.local" or "cluster.local" */
	unsigned workers;
	const char *scaler_url, *scaler_token_file, *scaler_ca_file; /* may be NULL; borrowed */
	const char *scaler_account; /* "namespace/name" of the scaler's ServiceAccount, or NULL */
	struct observe_store *store;
	struct observe_conf *conf;
	struct observe_resources *resources;
	bool backups, backend_pools; /* The flags of these names. */
	struct act_fe *fe;
	struct observe_watches *watches;
	struct observe_nodes *nodes; /* NULL: machines are not watched */
	struct observe_queue *queue; /* borrowed: watches add to it before the workers start */
	bool (*may_write)(void *arg);
	bool (*serves)(void *arg, const char *ns);
	void *arg;
};

struct act;
int act_start(const struct act_config *config, struct act **ret, struct err *err);
void act_free(struct act *r); /* closes the queue, waits for the workers */
/* How long the worker that has been at one cluster for longest has been so; each of its calls has a deadline. */
int64_t act_busy_ms(const struct act *r, int64_t now_mono_ms);
void act_metrics(struct act *r, struct buf *out); /* of the backups */

DEFINE_CLEANUP(struct act, act_free)

#endif
