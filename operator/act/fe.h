/* Asks each cluster's FE by itself, and carries out the statements that a step wants sent.
 *
 * One task a cluster (and one a warehouse), each ask within a deadline. Clusters whose FE answers share a few threads; those whose
 * FE does not are asked by threads of their own, with growing pauses, so that any number of black-holed FEs
 * delays nobody. Thread: safe. Ownership: JSON handed in is copied; answers are the caller's.
 *
 * Target: {ns, name, uid, host, query_port, http_port [of a pod], host_http_port, engine, env [the FE's], cn_selector,
 * want {replication, health: what costs the FE something to say; queue: whether its query queue is on; queue_on: then it is
 * switched on; below: allowBelowReplication applies; tables_on: the id of a BE whose tables are listed;
 * zones {host: Node}: BEs to label with their Node's zone}}.
 * root_secret {name, key} in the target: root's password is that, and is changed when the FE has the one before.
 * sql_user {name, secret} in the target: the operator's own user, whose password the Secret holds; root only makes it.
 * sql_user in the answer: used|refused (with sql_user_error: root goes on)|no_secret (nobody is asked).
 * root_closed in the answer: that user is in use, and root has a password that the manifest does not name.
 * tls {ca: a Secret with ca.crt, name} in the target: over TLS to that name, or not at all; tls_refused in the answer.
 * warehouse {ns, name, uid} in the target: the answer has multi_warehouse, and dropped after the intent drop_warehouse.
 * restore in the target: the FE may await one; in the answer: awaited|done|unsupported.
 * storage in the answer: [{name, location, endpoint, state, error}], the storage volumes of Roost's engine from 0.5.0 on.
 * denied in the answer: the FE takes no password that is known; rotated: it was just changed.
 * Answer: {at_ms, since_ms, ok, error, backends [{id, host, port, alive, decommissioned, tablets, location}],
 * nodes [{host, port, alive, warehouse, running, cached_bytes}], frontends [{host, port, role, join, alive}],
 * load {…} (Roost's own FE), refused, replication (the most replicas a partition has) or replication_error,
 * least_replicated {replicas, name} or {error} (with want.below), remaining {tables, tablets, recycled} or {error} (with
 * want.tables_on), clock_ms and the started_ms of BEs and FEs (the FE's local time, read as UTC), queue_unlimited,
 * queue (whether it is on, where the version has one), queue_refused (why it stays off),
 * unhealthy (tablets short of a replica or in repair; also apart, as under_replicated and cloning) or
 * health_error}: real time; at_ms is when the question was
 * put, since_ms when the present state (answering or not) began; refused is why the last statement was not carried out, leader_stays why
 * the last transfer_leader was not.
 * Intent: {do: drain, nodes [addresses], seconds, fes [addresses]}: POST /api/roost/drain of each of those FEs; or
 * {do: drop_node|decommission|cancel_decommission|drop_backend|drop_follower|drop_observer|add_observer|transfer_leader, host,
 * port, generation, warehouse, below}: sent only while the live CR still has that generation and, for a drop,
 * the FE's own list of that moment agrees: a node is dead and no live pod has its address; a backend is
 * decommissioned and holds no tablet (below: every tablet has a second replica); a follower's voters keep a living majority. */
#ifndef ROOST_OPERATOR_ACT_FE_H
#define ROOST_OPERATOR_ACT_FE_H

#include <jansson.h>

#include "lib/kube/client.h"
#include "operator/observe/store.h"

struct act_fe;
struct act_fe_config {
	const struct kube_config *kube;
	unsigned threads, slow_threads;
	observe_changed_fn changed; /* an answer says something new, or was asked for */
	bool (*may_write)(void *arg);
	void *arg;
};

int act_fe_new(const struct act_fe_config *config, struct act_fe **ret, struct err *err);
void act_fe_free(struct act_fe *o); /* waits for its threads */

/* What to ask from now on, and what to send first. ask_ms > 0: ask so soon, and tell whatever comes. */
void act_fe_set(struct act_fe *o, const char *key, const json_t *target, const json_t *intents,
                int64_t ask_ms);
void act_fe_forget(struct act_fe *o, const char *key);
json_t *act_fe_target(struct act_fe *o, const char *key); /* a copy, or NULL */
json_t *act_fe_answer(struct act_fe *o, const char *key); /* NULL: never asked */
/* Remembers the value of root's Secret, because an FE takes it before the operator can log in. */
void act_note_root_secret(const char *uid, const json_t *secret, const char *key);
/* The password that last admitted root to this cluster, or else the noted one, or NULL. Free it with mem_free_secret(). */
char *act_root_password(const char *uid);

/* One ask: statements, then the lists, within ms. Always gives an answer; without at_ms and since_ms. */
json_t *act_fe_poll(struct kube_client *kube, struct http_client *http, const json_t *target,
                    const json_t *intents, const struct act_fe_config *config, int64_t ms);
/* "ALTER SYSTEM …" of an intent; -EINVAL when the host is no host. */
int act_statement(const json_t *intent, struct buf *out);

DEFINE_CLEANUP(struct act_fe, act_fe_free)

#endif
