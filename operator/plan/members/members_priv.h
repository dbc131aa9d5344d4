/* Internal: cluster membership, and when a node can be removed.
 *
 * Thread: one for each reconciliation. */
#ifndef ROOST_OPERATOR_PLAN_MEMBERS_MEMBERS_PRIV_H
#define ROOST_OPERATOR_PLAN_MEMBERS_MEMBERS_PRIV_H

#include "operator/model/cluster.h"

struct step;

struct step_members {
	bool want_replication; /* the FE is to be asked for the most replicas that a partition has */
	int64_t want_tables_on; /* the id of a BE whose drain is slow; 0: none */
	/* Parts of the status, until step_members_status(): backends and compute nodes on their way out. */
	json_t *decommission, *drain;
	json_t *observers;     /* likewise, until step_extras_status() */
	int64_t be_scaled;     /* what the signal raised the backends to; 0: nothing */
	int64_t pool_replicas; /* The count of the RoostBackendPool, or 0. */
	int64_t last_scale;    /* -1: no autoscaler's number is known */
};

const json_t *step_pod_named(const struct step *s, const char *name);
/* The FE's row of a pod, by name or address. */
const json_t *step_row_of(const struct step *s, const json_t *rows, const char *pod);
/* Whether the FE's answer is younger than what the pod last became: a row that it lacks is then none. Says so. */
bool step_answer_covers(struct step *s, const char *pod);
/* Whether the row is alive and describes the pod's current process (heartbeat.c). */
bool step_sees_alive(const struct step *s, const json_t *pod, const json_t *row);
/* The name of an FE or BE pod that has just started and whose first heartbeat is due; NULL: none. */
const char *step_unseen_pod(const struct step *s, enum model_role role);
/* Whether a StarRocks cluster may have fewer BEs than replication_num. */
bool step_allows_below(const struct step *s);
/* The address of a row that belongs to no pod there is; NULL: none. */
const char *step_stranger(const struct step *s, const json_t *rows);
json_t *step_intent(struct step *s, const char *act, const json_t *row);
/* Those who vote, `but` left out; leaders counts it as well (fe.c). */
struct quorum {
	int64_t voters, alive, leaders;
};
void step_quorum(const json_t *rows, const json_t *but, struct quorum *q);
/* Whether another FE takes the leadership of this one over first (handover.c); says so. */
bool step_hand_over(struct step *s, const char *pod);
/* Adds an Event if the CN count has changed, and returns the count for the status (cn_changes.c). */
int64_t step_report_cn_count(struct step *s);
/* What membership adds to the status; it is spent. */
void step_members_status(struct step *s, json_t *status);

/* How many replicas the set shall have now: the CR's, or what a safe way there allows (members.c, be.c,
 * fe.c). */
int64_t step_fe_replicas(struct step *s);
int64_t step_be_replicas(struct step *s);
int64_t step_cn_replicas(struct step *s);
/* The highest ordinal of a dead BE whose pod someone else has scaled away; -1 if there is none. */
int64_t step_stray_backend(const struct step *s);
/* Backends that hold no tablets any more, or were never there: whether the BE set may go. */
bool step_be_removable(struct step *s);
void step_ghosts(struct step *s);
/* Backends that the scaler or a RoostBackendPool asks for: m's number rises (be_scaling.c); before the roles. */
void step_scale_backends(struct step *s, struct model_cluster *m);
/* What the FE says runs on the node of this address. */
int64_t step_running_on(const json_t *fe, const char *ip);
/* Whether the FE lists the node of this address, and assigns it tasks. */
bool step_takes_work(const json_t *fe, const char *ip);
/* How many CNs run beyond `want`, so that those in a planned disruption serve until their replacements do. */
int64_t step_surge(struct step *s, int64_t want);
/* Instead of a surge, during a notice or where an autoscaler writes the Deployment's count: detaches those CNs from their ReplicaSet,
 * which replaces them, and deletes them once the replacements serve. */
void step_replace_detached(struct step *s);
/* How many there may be now of `have`, on the way to `want`: those that leave are chosen, and marked in the FE before.
 * fe: a fresh answer; NULL: it has been silent for long. */
int64_t step_leave(struct step *s, const json_t *fe, int64_t want, int64_t have);
/* Nobody is to leave any more: marks are taken back. sure: the FE's answer is a fresh one. */
void step_stay(struct step *s, int64_t want, bool sure);
/* FE observers (observers.c), after the roles were planned. */
void step_observers(struct step *s);
/* Whether the other FEs keep their image until the observers have theirs; says so. */
bool step_observers_first(struct step *s);
bool step_observer_pods(const struct step *s);
bool step_shape_observers(struct step *s, const json_t *live, json_t *desired);
/* Deletes the claims of this pod of the set, which has left for good (claims.c). */
void step_forget_claims(struct step *s, const json_t *live, int64_t ordinal);

#endif
