/* Reconciles the roost.io resources through the cluster controller's queue.
 *
 * A cluster has a key for each aspect: schedules, backup jobs, the continuous backup, SQL objects, users and BE pools. A worker hands a key whose
 * reconciliation calls the FE to a thread of its own, so a slow FE or a long backup delays no cluster. Thread: safe. */
#ifndef ROOST_OPERATOR_ACT_RESOURCES_H
#define ROOST_OPERATOR_ACT_RESOURCES_H

#include "operator/act/run.h"

/* An observe_resource_fn, whose argument is the queue. */
void act_resource_changed(void *queue, const struct kube_kind *kind, const char *cluster,
                          bool edited);

struct act_resources;
struct act_resources *act_resources_new(const struct act_config *config); /* borrowed */
/* Interrupts the running statements; the next leader repeats them. */
void act_resources_free(struct act_resources *all);

/* Returns false for a cluster's own key. Otherwise it takes over the key, and calls observe_queue_done() for it. */
bool act_resources_take(struct act_resources *all, struct kube_client *kube, const char *key);
/* The cluster was created or deleted, or its availability has changed. */
void act_resources_wake(struct act_resources *all, const char *cluster);
/* The same for the users of its annotation, or that has changed. */
#define ACT_USERS "metadata.annotations.roost\\.io/users"
void act_resources_wake_users(struct act_resources *all, const char *cluster);
/* Sets world.backup (operator/plan/step.h). */
void act_resources_add_backup(struct act_resources *all, const char *cluster, json_t *world);
void act_resources_metrics(struct act_resources *all, struct buf *out);

/* Why no statement can be sent to this cluster; or NULL. cr may be NULL. */
const char *act_cluster_obstacle(const json_t *cr);
/* Whether a RoostRestore can run in the cluster that has this status. */
bool act_cluster_can_restore(const json_t *status);
/* Whether a RoostBackup or RoostRestore has nothing left to do. */
bool act_backup_is_finished(const json_t *object);

#endif
