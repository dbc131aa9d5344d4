/* The watch cache of the roost.io resources, which belong to the cluster that their spec.cluster names.
 *
 * Thread: safe. Objects are copied in and out; `changed` is called without the lock. A scope is a namespace, or NULL for all. */
#ifndef ROOST_OPERATOR_OBSERVE_RESOURCES_H
#define ROOST_OPERATOR_OBSERVE_RESOURCES_H

#include "lib/kube/watch.h"

extern const struct kube_kind OBSERVE_BACKUP_KIND, OBSERVE_RESTORE_KIND, OBSERVE_SCHEDULE_KIND,
	OBSERVE_DATABASE_KIND, OBSERVE_ROLE_KIND, OBSERVE_USER_KIND, OBSERVE_BACKEND_POOL_KIND;

/* Of a resource of these kinds; borrows from it. */
struct kube_ref observe_resource_ref(const json_t *resource);

/* cluster: "namespace/name". edited: more than the status, labels or finalizers has changed. */
typedef void (*observe_resource_fn)(void *arg, const struct kube_kind *kind, const char *cluster,
                                    bool edited);

struct observe_resources;
struct observe_resources *observe_resources_new(observe_resource_fn changed, void *arg);
void observe_resources_free(struct observe_resources *c);

void observe_resources_event(struct observe_resources *c, const struct kube_kind *kind,
                             const char *scope, enum kube_change change, const json_t *object);
/* The kind's CRD is missing, or listing it is forbidden. */
void observe_resources_unlisted(struct observe_resources *c, const struct kube_kind *kind,
                                const char *scope);

/* These three record the operator's own writes, so that the next reconciliation does not repeat them. */
void observe_resources_created(struct observe_resources *c, const json_t *response);
void observe_resources_patched(struct observe_resources *c, const json_t *response);
void observe_resources_deleted(struct observe_resources *c, const json_t *resource);

/* The cluster's resources of a kind, oldest first. NULL: the kind is not listed there, so nothing follows from an absence. */
json_t *observe_resources_of(struct observe_resources *c, const struct kube_kind *kind,
                             const char *cluster);
bool observe_resources_exist(struct observe_resources *c, const struct kube_kind *kind,
                             const char *cluster);

#endif
