/* Inside the room: what run.c and writes.c share.
 *
 * Thread: a record belongs to the worker that holds its cluster. */
#ifndef ROOST_OPERATOR_ACT_RUN_PRIV_H
#define ROOST_OPERATOR_ACT_RUN_PRIV_H

#include <pthread.h>
#include <stdatomic.h>

#include "operator/observe/metrics.h"
#include "operator/act/resources.h"

struct event_budget {
	int64_t at_ms;
	int left;
};

struct record {          /* what is remembered of one cluster; lost at a restart without harm */
	json_t *applied; /* {"Kind/name": {desired, live}} */
	json_t *problem; /* {reason, message} or NULL */
	bool token;
	int64_t token_at_ms;
	char *scaler_secret; /* the name of the Secret with the scaler's token that is known to exist */
	int64_t scaler_secret_at_ms;
	unsigned failures;
	bool looked;
	/* What the last step saw that left nothing to do; cr 0: there is none. */
	struct observe_digest seen;
	json_t *events; /* those told lately, by digest (events.c) */
	/* They are separate, so that a busy autoscaler cannot crowd out a warning. */
	struct event_budget scaling_events, other_events;
	json_t *mounts; /* {Secret: {all: digest, keys: {key: digest}}}, and when that was read (mounts.c) */
	int64_t mounts_at_ms;
	size_t spare_copies; /* The copies that no pod or set named last time (config_copies.c) */
	int64_t collect_due_ms;
	bool says[OBSERVE_CONDITIONS], warehouse; /* as it counts in /metrics (tally.c) */
	json_t *unkept; /* of the status, what the server does not keep (kept.c) */
	int64_t unkept_at_ms;
	int64_t status_at_ms; /* when a status was written last, or first held back; 0: never */
	json_t *logs; /* {"uid of a pod/container": {at_ms, words}}: what those that fall said last (logs.c) */
	int64_t handover_at_ms; /* since when a plan asks for another leader; 0: it does not (handover_timeout.c) */
	json_t *ungrown; /* {"set/volume": {size, why, at_ms}}: claims that the server would not let grow (verbs.c) */
	json_t *adopted; /* {"Kind/name": [when it was adopted lately]} */
	char *rival;     /* the last object that was adopted again and again (rival.c) */
	int64_t rival_at_ms;
	/* Of the last check of an issued certificate (tls_secret.c): */
	int64_t certificate_generation, certificate_due_ms;
	char *certificate_error;
	int64_t root_secret_generation; /* the generation at which the generated Secret was found (root_secret.c) */
	uint64_t
		scaler_role; /* the digest of the scaler's Role as it was last applied (scaler_role.c) */
	int64_t scaler_role_due_ms;
	uint64_t availability; /* digest of what the cluster's roost.io resources wait for */
};

struct worker {
	struct act *r;
	pthread_t thread;
	struct kube_client *kube;
	_Atomic int64_t busy_since_ms; /* monotonic; 0: it waits for work */
};

struct act {
	struct act_config config;
	pthread_mutex_t lock;
	struct map *records;
	struct act_resources *resources;
	struct worker *workers;
	unsigned n;
	_Atomic int64_t
		told_ms[3]; /* when a missing right was told, by enum event_right; 0: never */
};

/* Whether the CR is still the one that the step saw, by uid and generation; else KUBE_CONFLICT (guard.c). */
int act_guard_cluster(struct kube_client *kube, const json_t *cr, struct err *err);
/* Applies a StatefulSet or Deployment that exists, if it is still as the step saw it: a write carries `seen`
 * {uid, generation}, or `new` where nobody has seen the object; verb `adopt` is release.h's. */
int act_apply_set(struct kube_client *kube, const struct kube_ref *ref, const json_t *write,
                  const json_t *cr, json_t **ret, struct err *err);

/* Issues or renews the certificate if m->tls has `issue`; a failure becomes world.unissued (tls_secret.c). */
void act_keep_certificate(struct worker *w, const char *key, struct record *rec,
                          const struct model_cluster *m, json_t *world);
/* Sets world.warehouse_pods (run_warehouse.c). */
void act_add_warehouse_pods(struct worker *w, const struct model_cluster *m, json_t *world);
/* Gives the scaler its rights on the objects of a cluster or a warehouse (scaler_role.c). */
void act_keep_scaler_role(struct worker *w, const char *key, struct record *rec,
                          const struct model_cluster *m);

/* The verb copy_secret, and world.unused_copies (config_copies.c). */
int act_copy_secret(struct worker *w, struct record *rec, const struct kube_ref *ref,
                    const json_t *write, struct err *err);
void act_add_unused_copies(struct worker *w, const char *key, struct record *rec, json_t *world);
/* Sets world.mounted_conf, world.conf_file and world.conf_missing (mounted_conf.c). */
int act_add_mounted_conf(struct worker *w, const char *key, const struct model_cluster *m,
                         json_t *world, struct err *err);
void act_note_missing_conf(json_t *world, enum model_role role, const char *kind, const char *name);

/* Sets world.root_secret_missing, world.root_password_known and world.retained (root_secret.c). */
int act_add_root_secret(struct worker *w, struct record *rec, const struct model_cluster *m,
                        json_t *world, struct err *err);
int act_create_root_secret(struct worker *w, const struct kube_ref *ref, const json_t *write,
                           struct err *err);
enum { ACT_PASSWORD_SIZE = 52 };
void act_new_password(char out[ACT_PASSWORD_SIZE]);

/* Applies the RoostRestore of spec.restore while the FE awaits it, and sets world.restore (restore_spec.c). */
void act_keep_restore(struct worker *w, const char *key, json_t *world);
/* Whether the namespace of "namespace/name" is served, and its objects are all listed. */
bool act_serves(const struct act_config *config, const char *cluster);

enum { WRITE_FAILED = 1, WRITE_LATER };

/* Carries the plan's writes out in order. An object that is refused, or that the server fails at, keeps back only what
 * depends on it (after.c). Returns 0,
 * WRITE_FAILED (record->problem says why) or WRITE_LATER (the server is busy or away, or a precondition no
 * longer held: *ret_wait_ms). */
int act_write_all(struct worker *w, struct record *rec, const json_t *world, const json_t *plan,
                  int64_t *ret_wait_ms);
/* The difference between the CR's status and the plan's; the same outcomes. seen->cr becomes that of the CR with this
 * status; 0 when the server's answer says of the CR what no step has seen. */
int act_write_status(struct worker *w, struct record *rec, const json_t *world,
                     const json_t *status, struct observe_digest *seen, int64_t *ret_wait_ms);
/* What an older CRD lets the server drop of a status (kept.c): into the world's CR, as if it had been kept, and
 * world.unkept; the CR's own status goes to world.kept. */
void act_add_unkept(const struct record *rec, json_t *world);
/* Of a patch, what the answer does not show; NULL: it is all there. */
json_t *act_unkept(const json_t *patch, const json_t *answer);

/* What has not been written in a round (after.c); zero, with an object of its owner's in `objects`, at its start. */
struct aftermath {
	bool failed, later; /* anything; anything that is tried again soon */
	bool settings;      /* later: what pods mount */
	bool all;           /* nothing may follow */
	unsigned in_a_row;
	int64_t lost_ms;
	json_t *objects; /* "Kind/name" of what waits for them */
};
/* Whether this write has to wait for what was not written before it. */
bool act_held_back(const struct aftermath *a, const json_t *world, const json_t *write);
void act_not_written(struct aftermath *a, const json_t *write, bool later);
/* After an outcome that is tried again: whether it may be one object's, so that others are tried in this round. */
bool act_goes_on(struct aftermath *a, int outcome, int64_t asked_ms, int64_t took_ms);

/* For a warehouse: world.cluster, world.conf, world.fe, and whom to ask (run_warehouse.c). */
int act_warehouse_world(struct worker *w, const char *key, struct record *rec, json_t *world,
                        json_t **ret_target, struct err *err);
json_t *act_target(const struct act *r, const struct model_cluster *m, const json_t *world);
bool act_any_fe_ready(const json_t *world);
/* What the world says of KEDA (keda.c); NULL where it is not installed or there is no scaler. */
json_t *act_keda_world(const struct worker *w, struct record *rec, const struct model_cluster *m);
/* A ScaledObject, in the form that the KEDA which is installed knows. */
int act_apply_scaled(struct worker *w, const struct kube_ref *ref, const json_t *object,
                     json_t **ret, struct err *err);
/* The Secret that KEDA shows to the scaler, made once for each token. */
int act_create_scaler_secret(struct worker *w, struct record *rec, const struct kube_ref *ref,
                             const json_t *world, struct err *err);
/* The Secret of the operator's own SQL user (sql_secret.c). */
int act_create_sql_secret(struct worker *w, const struct kube_ref *ref, const json_t *world,
                          const json_t *write, struct err *err);
/* Into a file, when ROOST_RECORD asks for it (record.c). */
void act_record(const json_t *world);
/* The verbs scale, grow and orphan (verbs.c). */
int act_verb(struct worker *w, struct record *rec, const struct kube_ref *ref, const json_t *write,
             struct err *err);
/* Whether the plan asks for another leader; world.handover_ms: for how long plans have done so. */
void act_note_handover(struct record *rec, const json_t *plan);
void act_add_handover(const struct record *rec, json_t *world);
/* world.ungrown: what was refused lately; later it is tried again. */
void act_add_ungrown(const struct record *rec, json_t *world);
/* Deletes a claim of an FE that was dropped (delete_pvc.c). */
int act_forget_claim(struct worker *w, const struct kube_ref *ref, const json_t *world,
                     const json_t *write, struct err *err);
/* world.mounts: digests of the ConfigMaps and Secrets of roles that restart on a change (mounts.c). */
int act_add_mounts(struct worker *w, const char *key, struct record *rec,
                   const struct model_cluster *m, json_t *world, struct err *err);
/* Tells the plan's events; nothing fails by it. */
void act_write_events(struct worker *w, struct record *rec, const json_t *world,
                      const json_t *plan);
/* A right that only words depend on (to read or to write events, to read logs) is missing: told in the log, once in a while for all
 * clusters together. Other outcomes than KUBE_FORBIDDEN are not told. */
enum event_right { EVENT_READ, EVENT_WRITE, LOG_READ };
void act_tell_right(struct act *r, enum event_right which, int rc, const struct err *err);
/* An object has just been adopted; world.rival "Kind/name": one that upstream's operator goes on writing (rival.c). */
void act_note_rival(struct record *rec, const struct kube_ref *ref);
void act_add_rival(const struct record *rec, json_t *world);
/* Counts what the status says of the CR; NULL: there is none any more. */
void act_tally(struct record *rec, bool warehouse, const json_t *status);
/* world.refused {kind: the server's words}: kinds that may not be read (rights.c). */
void act_add_refused(const struct worker *w, json_t *world);
/* Into the statuses of the world's pods: the last line of containers that fall again and again (logs.c). */
void act_add_logs(struct worker *w, struct record *rec, json_t *world);
/* The last line that says something, without its time and without what follows a word like "password="; malloc'd. */
char *act_last_words(const char *log);
/* world.warnings and world.classless, asked of the server only while something is stuck. */
void act_add_warnings(struct worker *w, json_t *world);

#endif
