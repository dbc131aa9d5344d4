/* Internal: operational settings, Nodes, KEDA and auxiliary objects.
 *
 * Thread: one for each reconciliation. */
#ifndef ROOST_OPERATOR_PLAN_EVERYDAY_EVERYDAY_PRIV_H
#define ROOST_OPERATOR_PLAN_EVERYDAY_EVERYDAY_PRIV_H

#include "operator/model/autoscaler.h"
#include "operator/model/cluster.h"

struct step;

struct step_everyday {
	/* What a person switched (switches.c); asleep: hibernation is complete. */
	bool paused, hibernating, resuming, asleep;
	char held[256]; /* sets whose change waits for the maintenance window, and until when */
	int64_t held_until_ms;
	char fenced[256];         /* pods that are out of service by spec.fence */
	bool scale_in_paused;     /* a machine below a compute node is about to go */
	bool want_queue;          /* the FE is to be asked whether its query queue is on, */
	bool want_queue_on;       /* and to switch it on */
	json_t *recovery, *proxy; /* parts of the status, until step_extras_status() */
	struct model_autoscaler autoscaler;
};

void step_switches(struct step *s);
/* Takes the acts out of a paused cluster's plan. */
void step_pause(struct step *s);
/* Replicas on the way into hibernation and back; -1: as usual. */
int64_t step_rest_replicas(struct step *s, enum model_role role);
/* Of a cluster that sleeps: how many wake up, into its status. */
void step_rest_status(const struct step *s, json_t *status);
/* Outside the maintenance window, a template that differs: only the replicas are written. */
bool step_window_holds(struct step *s, const json_t *live, const json_t *desired);
/* Whether pods of this set that are ready have to wait for the window; the status then says so. */
bool step_window_waits(struct step *s, const json_t *live);
bool step_window_closed(const json_t *window, int64_t now_ms, int64_t *ret_opens_ms);
/* Takes pods of spec.fence out of service and back (fence.c). */
void step_fence(struct step *s);
/* Tells when the FE takes none of the passwords that are known. */
void step_password(struct step *s);
/* The operator's own SQL user (sql_user.c): its Secret, and why root has to go on (malloc'd, NULL: it has not). */
void step_sql_user(struct step *s);
char *step_root_sql(const struct step *s);
/* Tells when the FE is not asked, since its TLS is not to be trusted. */
void step_tls(struct step *s);
/* Names what the CR asks for and nothing serves yet. */
void step_not_built(struct step *s);
/* [{type, reason, message}] of conditions that are there while they are true. */
json_t *step_switch_conditions(struct step *s);

/* StarRocks' query queue is to be on while nodes follow it (queue.c). */
void step_queue(struct step *s);
/* Why it is off, and what that means (malloc'd); NULL: it is not, as far as is known. */
char *step_queue_off(const struct step *s);
/* The messages of the conditions QueryQueueUnlimited and ComputeNodeKept; NULL: it does not apply. */
const char *step_queue_unlimited(const struct step *s);
const char *step_last_node_kept(const struct step *s);
/* Machines that come and go below compute nodes (nodes.c); before step_keda(). */
void step_nodes(struct step *s);
/* Whether a CN is to be replaced because a disruption of its Node is planned, or has been scheduled on such a Node since. */
bool step_is_retiring(const struct step *s, const json_t *pod);
/* For how much longer a CN takes queries although its machine is about to end; 0: it drains now, or has no notice. */
int64_t step_notice_left_ms(const struct step *s, const json_t *pod);
bool step_is_needless_replacement(const struct step *s, const json_t *pod);
/* Before the roles (scale_owner.c). If the autoscaler targets the Deployment, m takes its count from there. */
void step_find_autoscaler(struct step *s, struct model_cluster *m);
/* Pauses each ScaledObject on the StatefulSet of the FEs or BEs, because its scale-in would skip the decommission. */
void step_pause_misdirected(struct step *s);
void step_scaling_conditions(struct step *s, json_t *list);
/* Degraded, if the operator's ScaledObject keeps failing. list: the conditions above. */
void step_scaling_trouble(struct step *s, const json_t *list);
/* KEDA's objects for the compute nodes (autoscale.c). */
void step_keda(struct step *s);
/* The FE proxy, the Ingress, disruption budgets (extras.c). */
void step_extras(struct step *s);
/* Running, creating and failed pods of a component into its status; how many are ready. */
int64_t step_component_pods(struct step *s, const char *component, json_t *out);
/* RUNNING: one FE alone restores from a snapshot, the others wait. BLOCKED: nothing is written. */
enum step_recovery { RECOVERY_NONE, RECOVERY_RUNNING, RECOVERY_BLOCKED };
enum step_recovery step_recovery(struct step *s);
/* Adds what the two have to say; what they said is spent. */
void step_extras_status(struct step *s, json_t *status);

/* replicas.c */
void step_founded(struct step *s);
/* Whether the engine is too old to report replica health. Its writes reach every replica. */
bool step_predates_health(const struct step *s);
/* True also while that is unknown; the second says what is waited for. */
bool step_replicas_incomplete(struct step *s);
bool step_await_replicas(struct step *s);
json_t *step_backend_machines(const struct step *s); /* {host: its Node's name}, or NULL */

#endif
