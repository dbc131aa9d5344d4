/* One reconcile step as a pure function: a cluster as observed, and the time, give a list of acts.
 *
 * Nothing here reads or writes anything, so that a recorded state can be replayed (`roost-operator replay`)
 * and every crash point enumerated. Thread: safe. Ownership: *ret_plan is the caller's.
 *
 * The world (JSON): cr; objects {"Kind/name": live object}; pods [pod]; conf {"fe"|"be"|"cn": text};
 * fe {at_ms, ok, error, backends [...], nodes [...], load {...}} as operator/act/fe.h says, absent while
 * nobody answered; applied {"Kind/name": {desired, live}} digests of the last apply; problem {reason, message}
 * of the last writes, absent when they went through; token: whether the Secret is known to exist; now_ms:
 * real time; wanted: as operator/observe/store.h says; keda, where it is installed and there is a scaler: {url,
 * token: the name of the Secret with the scaler's token or absent, have: whether that is known to exist, ca: whether it has a CA};
 * warnings {"Kind/name": {reason, message}}: the last Warning event of what is stuck for no reason
 * that its status tells; unwritten: the last round's writes did not all reach the server.
 * nodes: as operator/observe/nodes.h says. refused {kind: why}: kinds that may not be read, absent while there are none.
 * lost_nodes {name: {zone, inferred}}: the Nodes of its pods that do not respond; inferred: from a pod, since Nodes may not be read.
 * rival: "Kind/name" of an object that upstream's operator goes on writing; absent while there is none.
 * unissued: why the certificate of spec.tls.issue could not be issued; absent otherwise.
 * conf_missing {"fe"|"be"|"cn": "Kind name"}: the ConfigMap or Secret with a role's configuration, if it does not exist.
 * mounted_conf {"fe"|"be": line}: the data paths of a file in configMaps or secrets, which take the place of those in conf.
 * conf_file {role: {text} or {digest}}: the role's configuration file where conf does not show it: it is empty, in another ConfigMap,
 * or in a Secret. mounts {role: digest} of its other mounted files; lasting_mounts: the same without those that the engine reloads.
 * unused_copies [name]: the copies of configuration files that no pod needs, nor anything that can still create one.
 * root_password_known: the operator remembers root's password, from its last login or from the Secret.
 * classless: the name of a claim without a StorageClass that keeps a pod from being scheduled; absent while there is none.
 * root_secret_missing: the Secret with a generated root password does not exist. retained: nor does the FEs' set, but their claims do.
 * warehouse_pods [pod]: those of the cluster's warehouses, while TLS changes its mode.
 * unkept: what the server dropped of the last status, absent when it kept all.
 * backup {message, overdue}: a backup that has failed or is late; {unknown}: the backups have not been reviewed yet.
 * backend_pool {replicas}: the cluster's RoostBackendPool; {unknown}: that kind is not listed.
 * handover_ms: for how long plans have asked for another leader; absent while they do not.
 * ungrown {"set/volume": {size, why}}: claims that were refused more, absent while there are none.
 * The plan (JSON): writes [{verb: create|apply|delete|cost|drain|detach|taints|annotate|scaler_secret, kind, name, …}], intents [{do, …}] for observe/,
 * events [{type, reason, message}], status (as it shall be), requeue_ms (absent: when something changes),
 * ask_ms: how soon the FE should be asked again, want: what besides its lists (operator/act/fe.h). */
#ifndef ROOST_OPERATOR_PLAN_STEP_H
#define ROOST_OPERATOR_PLAN_STEP_H

#include <jansson.h>

#include "lib/base/err.h"
#include "operator/render/render.h"

int step_plan(const json_t *world, const struct render_options *options, json_t **ret_plan,
              struct err *err);

/* Once for a model with its configuration: adds the root Secret and the TLS that the cluster has without a field. */
void step_cluster_defaults(const json_t *world, struct model_cluster *m);

/* How soon to look at the events of an object whose status does not tell why it is stuck; 0: it is not. */
int64_t step_suspect_ms(const json_t *object, int64_t now_ms);

/* Of a value's text, the same for ever. Sixteen hex digits and a NUL. */
void step_digest(const json_t *value, char out[17]);
/* Digest of what an object shall be, and of those same fields as the server has them: a difference between
 * now and the last apply is drift. For the life of this process. */
void step_desired_digest(const json_t *desired, char out[17]);
void step_live_digest(const json_t *desired, const json_t *live, char out[17]);

/* What a plan's intent is called that asks for another leader. */
#define STEP_TRANSFER "transfer_leader"
/* Whether a change of what the role's pods mount restarts them: then it has to be read. */
bool step_restarts_on_change(const struct model_cluster *m, enum model_role role);
/* A copy of a configuration file is named "<set>-conf-<digest>", and has this label with the set's name. */
#define STEP_COPY_LABEL "roost.io/config-of"
/* A StatefulSet's annotation names the working revision to which a halted rollout returns. */
#define STEP_FALLBACK "metadata.annotations.roost\\.io/fallback"
/* The copy that a pod's spec mounts, or NULL. */
const char *step_copy_in(const json_t *pod_spec);
/* Of the operator's own SQL user: {name, secret: the Secret with its password}; NULL: there is none. */
json_t *step_sql_user_target(const struct model_cluster *m);

/* Whether a status is the CRD's default, which says that nobody has looked yet. */
bool step_untold(const json_t *status);
/* Whether one status differs from the other in how far things have come alone, of a cluster that is not ready: it can wait. */
bool step_only_progress(const json_t *before, const json_t *after);

/* The RFC 7386 patch from one object to another; NULL when they are equal. */
json_t *step_merge_diff(const json_t *from, const json_t *to);

#endif
