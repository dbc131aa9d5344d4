/* Inside the room: what all parts of a step share; what only some do has a header beside them.
 *
 * Thread: one step is one thread's. */
#ifndef ROOST_OPERATOR_PLAN_STEP_PRIV_H
#define ROOST_OPERATOR_PLAN_STEP_PRIV_H

#include "operator/model/cluster.h"
#include "operator/plan/change/change_priv.h"
#include "operator/plan/everyday/everyday_priv.h"
#include "operator/plan/members/members_priv.h"
#include "operator/plan/step.h"

struct step {
	const json_t *world;
	const struct model_cluster *m;
	const struct render_options *options;
	int64_t now_ms;
	json_t *writes, *intents, *events;
	int64_t requeue_ms, ask_ms; /* 0: none */
	/* The first trouble is the one that is told: Degraded. */
	char reason[64];
	char message[512];
	/* What is being waited for: Progressing. */
	char waiting[512];
	char without[512]; /* kinds that would be made if they could be read, and why they cannot */
	bool fe_was_up;    /* BE and CN may be there */
	/* What each set shall have now; -1: it is not written. */
	int64_t replicas[MODEL_ROLES];
	struct step_members members;
	struct step_change change;
	struct step_everyday everyday;
};

/* ---- reading the world ---- */
const json_t *step_live(const struct step *s, enum render_object what);
const json_t *step_live_kind(const struct step *s, const char *kind, const char *name);
/* The live spec.replicas of the role's set; without one as many as its pods' ordinals say (a set that is made
 * anew around its pods), else absent. */
int64_t step_live_replicas(const struct step *s, enum model_role role, int64_t absent);
bool step_is_ours(const struct step *s, const json_t *live);
enum model_role step_pod_role(const struct step *s, const json_t *pod);
bool step_pod_ready(const json_t *pod);
/* The FE's last answer when it is a fresh one (at most 30 s old), else NULL. */
const json_t *step_fe(const struct step *s);
/* How long world.wanted and world.wanted_be are valid. */
enum { STEP_WISH_FRESH_MS = 15000 };
/* The RFC 3339 time at the path, in ms; -1 if there is none. */
int64_t step_time_of(const json_t *object, const char *path);

/* ---- saying things ---- */
void step_trouble(struct step *s, const char *reason, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
void step_wait(struct step *s, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void step_requeue(struct step *s, int64_t ms);
void step_ask(struct step *s, int64_t ms);
void step_delete(struct step *s, const char *kind, const json_t *live);
/* The operator's own status brings no next look: what waits for a number to stand there asks for one in this time. */
enum { STEP_NOTED_MS = 1000 };

/* ---- objects ---- */
/* Whether objects of the kind are left alone since they cannot be read; says that one is wanted (forbidden.c). */
bool step_refused(struct step *s, const char *kind);
/* Applies it unless it is as it shall be; replicas matter to sets of StarRocks nodes only. */
void step_want(struct step *s, enum render_object what, int64_t replicas);
void step_want_as(struct step *s, enum render_object what, const struct render_values *values);
void step_unwanted(struct step *s, enum render_object what);
/* Something that a person reads in `kubectl describe`: Normal or Warning, a reason in one word. Told once a
 * while however often it is said (act/events.c). Never with what a Secret holds. */
void step_event(struct step *s, const char *type, const char *reason, const char *fmt, ...)
	__attribute__((format(printf, 4, 5)));

/* ---- blame (blame.c) ---- */
struct blame {
	char reason[64];
	char message[480];
	int64_t again_ms; /* not to blame yet: look again then; 0: no need */
};
/* NULL when the object has no such condition. */
const json_t *step_condition(const json_t *object, const char *type);
const json_t *step_condition_in(const json_t *status, const char *type);
bool step_condition_is(const json_t *condition, const char *value);
/* Whether something is wrong with the pod by its own status. */
bool step_pod_blame(const json_t *pod, int64_t now_ms, struct blame *b);
/* For how much longer the blame is part of a new worker's wait for its machine; 0: it is a fault. */
int64_t step_boot_patience_ms(const struct step *s, const json_t *pod, const struct blame *b);
void step_blame(struct step *s, const json_t *pod);
/* What only Events tell (mounts, claims, pods that cannot be made), as world.warnings has it. */
bool step_warned(struct step *s, const json_t *object, struct blame *b);
const char *step_failure_reason(const char *reason, const char *message);
/* Whether just this was applied last, and what the server made of it is there. */
bool step_up_to_date(const struct step *s, const json_t *desired, const json_t *live);

/* ---- telling people ---- */
/* " (why)", malloc'd: what to add where the FE's answer is waited for (hints.c). */
char *step_silence(const struct step *s);
/* Events for fields of the compute nodes that a Deployment does not have. */
void step_ignored(struct step *s);
/* The step of a StarRocksWarehouse: fills s and gives the status; *ret_model is the caller's (warehouse.c). */
json_t *step_warehouse(struct step *s, struct model_cluster **ret_model);
/* Says what a role that is not settled waits for, and for whom; ready: the names of its pods that are, missing: one that is not,
 * or NULL (await.c). */
void step_await(struct step *s, enum model_role role, const char *const *ready, size_t n,
                const char *missing);
/* Whether a BE or CN has been ready for a minute, and the FE does not report it alive. */
bool step_fe_lost(const struct step *s, const json_t *pod);
/* The same, also for a pod that has only just become ready. */
bool step_fe_misses(const struct step *s, const json_t *pod);
/* Whether the FE cannot use one of the pods that are ready, as far as it answers; says so. */
bool step_unusable(struct step *s, enum model_role role, const char *const *ready, size_t n);
/* The status as it shall be (status.c). */
json_t *step_status(struct step *s);
json_t *step_status_invalid(const json_t *world, const char *message);
/* What the new status says that the old one did not, as events (events.c). */
void step_transitions(struct step *s, const json_t *status);

#endif
