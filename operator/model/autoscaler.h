/* Which ScaledObject or HPA owns a pool's replica count, and what the operator may still write.
 *
 * Thread: pure functions. Ownership: results borrow from the arguments unless stated. */
#ifndef ROOST_OPERATOR_MODEL_AUTOSCALER_H
#define ROOST_OPERATOR_MODEL_AUTOSCALER_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

/* The CNs of a cluster or a warehouse. */
struct model_pool {
	const char *ns;
	const char *name; /* the cluster's, or "<w>-warehouse" */
	const char *uid;  /* of the custom resource */
};
/* The scaler's path and instant query for the pool's desired count; malloc'd. */
char *model_pool_path(const struct model_pool *pool);
char *model_pool_query(const struct model_pool *pool);

bool model_is_autoscaler(const json_t *object);
/* The name of the pool that an autoscaler targets (malloc'd); NULL for any other object. */
char *model_scaled_pool(const json_t *object);

struct model_autoscaler {
	const json_t *owner;         /* NULL: the operator scales */
	const json_t *scaled_object; /* the owner, or ours while KEDA has not accepted it */
	const json_t *hpa;           /* the owner, or the one that KEDA derived from it */
	const json_t *rival;         /* a second autoscaler of the user's */
	const json_t *misdirected;   /* an autoscaler that targets one of the StatefulSets */
	const json_t *leftover;      /* the HPA of our ScaledObject, while that is being deleted */
	const json_t *rejection;     /* the condition in which KEDA rejects our ScaledObject */
	bool stalled;                /* our ScaledObject cannot act */
	bool foreign;                /* the user created the owner */
	bool scales_deployment;      /* the owner bypasses the custom resource */
};
/* objects: {"Kind/name": object}. The user's autoscaler takes precedence over the operator's. */
struct model_autoscaler model_autoscaler_of(const json_t *objects, const struct model_pool *pool);

/* The condition in which KEDA or the HPA controller reports an error, or NULL. */
const json_t *model_autoscaler_error(const struct model_autoscaler *a);
/* Whether the owner is known to have no trigger or metric on the pool's queue. */
bool model_ignores_queue(const struct model_autoscaler *a, const struct model_pool *pool);

/* The count that the operator may write if the scaler wants `desired`. Beside an owner it only wakes a pool from zero, and beside a
 * stalled one it only scales out. */
int64_t model_direct_replicas(const json_t *objects, const struct model_pool *pool, int64_t current,
                              int64_t desired);

#define MODEL_PAUSED "autoscaling.keda.sh/paused"
struct model_pause {
	bool out, in;   /* the paused directions */
	const char *by; /* the annotation that pauses both, or NULL */
};
struct model_pause model_pause_of(const json_t *scaled); /* may be NULL */

#endif
