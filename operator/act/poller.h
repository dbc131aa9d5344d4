/* The loop of a controller that lists roost.io resources every few seconds, while this operator leads. Thread: its own. */
#ifndef ROOST_OPERATOR_ACT_POLLER_H
#define ROOST_OPERATOR_ACT_POLLER_H

#include <pthread.h>
#include <stdatomic.h>

#include "operator/act/run.h"

struct act_poller {
	/* Set before the start: */
	struct act_config config;
	const char *const *namespaces; /* borrowed; none means all */
	size_t n_namespaces;
	const char *what; /* plural, for the log */
	int64_t period_ms;
	void (*look)(void *arg);
	void *arg;

	struct kube_client *kube; /* for look() */
	pthread_t thread;
	atomic_bool stop;
	json_t *unlisted; /* {namespace: true}: where the last listing failed */
};
int act_poller_start(struct act_poller *p, struct err *err);
void act_poller_stop(struct act_poller *p);
bool act_poller_should_stop(void *poller);

/* Lists the kinds in order, up to a NULL, and calls add() for each resource in a served namespace, with its "namespace/cluster".
 * Returns the object that add() has filled; NULL if no namespace could be listed. A namespace that fails is left out, and logged once. */
typedef void (*act_poller_add)(json_t *clusters, const char *cluster, json_t *resource);
json_t *act_poller_list(struct act_poller *p, const struct kube_kind *const *kinds,
                        act_poller_add add);
/* Whether the last listing covered this cluster, so that an absent resource does not exist. */
bool act_poller_has_listed(const struct act_poller *p, const char *cluster);
/* Why no statement can be sent to this cluster; or NULL. cr may be NULL. */
const char *act_poller_obstacle(const json_t *cr);

#endif
