/* The state of live pods and Nodes, for observation and reconciliation.
 *
 * Thread: safe. Ownership: results are the caller's. */
#ifndef ROOST_OPERATOR_MODEL_LIVE_H
#define ROOST_OPERATOR_MODEL_LIVE_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

/* A mesh's proxy can precede any container, so find one by its name, never by its position. Borrowed, or NULL. */
const json_t *model_container(const json_t *pod_spec, const char *name);
/* The entry of that container's env. Borrowed, or NULL. */
const json_t *model_variable(const json_t *pod_spec, const char *container, const char *name);
/* The image of that container in a StatefulSet or Deployment. Borrowed, or NULL. */
const char *model_set_image(const json_t *set, const char *container);
/* The number of the named port of a container or a Service; `absent` if it has none. */
int model_container_port(const json_t *container, const char *name, int absent);
int model_service_port(const json_t *service, const char *name, int absent);

/* Whether a pod is, or may be, the node of that host at that time. */
bool model_pod_claims(const json_t *pod, const char *host, int64_t now_ms);

/* What a machine of ours starts with: no pod but a compute node is to land there, and Karpenter is to judge it later. */
#define MODEL_STARTUP_TAINT "roost.io/starting"
/* The taints without that one; NULL when it is not among them. */
json_t *model_taints_left(const json_t *taints);

#endif
