/* Location labels, such as zones. A backend has one, "key:value", or none. A table's labels.location selects backends: a list of
 * "*", "key:*" and "key:value". Without it a table uses all backends; with "" it also ignores their labels. */
#ifndef ROOST_ENGINE_CLUSTER_LOCATION_H
#define ROOST_ENGINE_CLUSTER_LOCATION_H

#include "engine/cluster/nodes/cluster.h"

#define CLUSTER_LOCATION "labels.location"

struct cluster_label {
	char text[META_LOCATION_MAX];
};
/* The labels of n nodes, then an empty one; malloc'd. Takes the catalog's lock. */
struct cluster_label *cluster_labels(struct meta *m, const struct cluster_node *nodes, size_t n);

const char *cluster_location_of(const json_t *properties); /* NULL: not set */
bool cluster_location_valid(const char *label);
bool cluster_selector_valid(const char *selector);
bool cluster_location_matches(const char *selector, const char *label);
/* The cost of a replica at `label` beside n others: 0 is ideal. A mismatch outweighs any sharing of a location. */
size_t cluster_location_cost(const char *selector, const char *label, const char *const *others,
                             size_t n);

#endif
