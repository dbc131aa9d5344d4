/* Shared by the reconciliations of the roost.io resources. Thread: a pass is one thread's. */
#ifndef ROOST_OPERATOR_ACT_RESOURCES_PRIV_H
#define ROOST_OPERATOR_ACT_RESOURCES_PRIV_H

#include "operator/act/resources.h"

struct act_pass { /* one reconciliation of one aspect of a cluster */
	struct act_resources *all;
	const struct act_config *config;
	struct kube_client *kube;
	const char *cluster; /* "namespace/name" */
	/* The StarRocksCluster, and fe.h's target and answer; each may be NULL. */
	const json_t *cr, *target, *answer;
	/* By kind: the aspect's resources, oldest first. */
	const json_t *resources;
	/* Kept for the aspect's next pass, which takes place even if no resource is left; or NULL. */
	json_t *memory;
	int64_t again_ms; /* 0: when something changes */
};

void act_reconcile_schedules(struct act_pass *p);
void act_reconcile_jobs(struct act_pass *p);
void act_reconcile_continuous(struct act_pass *p);
void act_reconcile_sql_objects(struct act_pass *p);
void act_reconcile_backend_pools(struct act_pass *p);
void act_reconcile_users(struct act_pass *p);

json_t *act_pass_list(const struct act_pass *p, const struct kube_kind *kind); /* borrowed */
void act_pass_again(struct act_pass *p, int64_t ms);
bool act_pass_should_stop(void *pass);
/* act_cluster_obstacle(), or that the FE has no address or awaits a restore. */
const char *act_pass_obstacle(const struct act_pass *p);
/* Root's session, or NULL with the reason. config is filled in, and must outlive the session. */
struct act_sql *act_pass_open_sql(struct act_pass *p, struct act_fe_config *config,
                                  struct err *err);
/* These update the watch cache, and schedule a retry after a failure. sub: "status" or NULL. */
int act_pass_create(struct act_pass *p, const json_t *resource, struct err *err);
int act_pass_patch(struct act_pass *p, const json_t *resource, const char *sub, const json_t *patch,
                   struct err *err);
int act_pass_delete(struct act_pass *p, const json_t *resource, struct err *err);

json_t *act_backup_time(int64_t ms);
int64_t act_backup_ms(const json_t *object, const char *path); /* 0 if absent */
/* For status.request. It omits the repository, which the chart shares with the schedule and which changes for other reasons. */
json_t *act_restore_request(const json_t *restore);
/* A restore is complete only for the cluster that it filled, not for a new one of the same name. */
bool act_restore_is_complete(const struct act_pass *p, const json_t *restore);
/* Whether an empty cluster must be kept empty for it. */
bool act_restore_is_outstanding(const struct act_pass *p, const json_t *restore);
/* The restore that the cluster starts from; the one of a spec.restore that has been removed. cr may be NULL. */
bool act_restore_is_initial(const json_t *cr, const json_t *restore);
bool act_restore_is_withdrawn(const json_t *cr, const json_t *restore);
/* Merges fields (stolen) and the condition Ready into the status, unless that changes nothing. */
void act_backup_report(struct act_pass *p, const json_t *object, json_t *fields, bool ready,
                       const char *reason, const char *message);
/* The schedule's newest backup if that has failed and the schedule is active (borrowed), or NULL. */
const json_t *act_backup_to_retry(const struct act_pass *p, const json_t *schedule);
/* The schedule's backup that is to expire next (borrowed), or NULL. */
const json_t *act_backup_expired(const struct act_pass *p, const json_t *schedule);

#endif
