/* The names of Kubernetes kinds, for modules that must not depend on the client.
 *
 * Thread: constants. */
#ifndef ROOST_KUBE_KINDS_H
#define ROOST_KUBE_KINDS_H

struct kube_kind {
	const char *api; /* "v1", "apps/v1", "starrocks.com/v1" */
	const char *kind;
	const char *plural;
};
/* Those that our programs use. */
extern const struct kube_kind KUBE_POD, KUBE_SERVICE, KUBE_SECRET, KUBE_CONFIG_MAP, KUBE_PVC,
	KUBE_EVENT, KUBE_NAMESPACE, KUBE_STATEFUL_SET, KUBE_DEPLOYMENT, KUBE_HPA, KUBE_INGRESS,
	KUBE_PDB, KUBE_LEASE, KUBE_CLUSTER, KUBE_WAREHOUSE, KUBE_NODE, KUBE_NODE_CLAIM,
	KUBE_SCALED_OBJECT, KUBE_TRIGGER_AUTH;

#endif
