/* Resource groups and warehouses: how queries share the workers, and which compute nodes are whose.
 *
 * default_wg, default_mv_wg and default_warehouse are always there, and are stored only once somebody alters them.
 * Thread: all under the read lock; JSON is borrowed from the catalog. Limits: the enum below.
 *
 * A CLASSIFIER is {id, user?, role?, query_type:["select"|"insert"…]?, source_ip:"address/bits"?, db:[name…]?,
 * plan_cpu_cost_range:"[from, to)"?, plan_mem_cost_range?}: it takes a query for which all that it names holds. */
#ifndef ROOST_ENGINE_META_WORKLOAD_H
#define ROOST_ENGINE_META_WORKLOAD_H

#include "engine/catalog/state/access/privileges.h"

#define META_DEFAULT_GROUP "default_wg"
#define META_MV_GROUP "default_mv_wg"
#define META_DEFAULT_WAREHOUSE "default_warehouse"

enum {
	META_GROUPS_MAX = 100,
	META_CLASSIFIERS_MAX = 1000, /* of one group */
	META_WAREHOUSES_MAX = 100,
	META_WORKLOAD_NAME = 64, /* with its end; letters, digits and _ */
};

struct meta_group { /* StarRocks' properties; 0: no limit */
	int64_t id;
	char name[META_WORKLOAD_NAME];
	int64_t cpu_weight, exclusive_cpu_cores;     /* both 0: it weighs a worker's processors */
	double mem_limit, spill_mem_limit_threshold; /* parts of 1 */
	int64_t concurrency_limit;
	int64_t big_query_cpu_second_limit, big_query_scan_rows_limit, big_query_mem_limit;
};
bool meta_group(struct meta *m, const char *name, struct meta_group *ret);
/* By id: *at 0 at first; false at the end. ret_classifiers: [CLASSIFIER…] or NULL; may be NULL. */
bool meta_next_group(struct meta *m, size_t *at, struct meta_group *ret,
                     const json_t **ret_classifiers);

struct meta_asker { /* what classifiers see of a query */
	struct meta_who who;
	const char *peer; /* "address:port" */
	bool insert;
	const json_t *dbs; /* [name…] */
	double cpu_cost, mem_cost;
};
/* The group of the heaviest classifier that takes it, of equal ones the oldest; else default_wg. */
void meta_classify(struct meta *m, const struct meta_asker *q, struct meta_group *ret);
/* Whether it may take some query of that person from there. */
bool meta_classifier_is_for(struct meta *m, const json_t *classifier, const struct meta_asker *q);
double meta_classifier_weight(const json_t *classifier);

struct meta_warehouse {
	int64_t id; /* default_warehouse: 0 */
	char name[META_WORKLOAD_NAME];
};
/* These two take the read lock themselves. name NULL: default_warehouse; 1064: there is none. */
int meta_warehouse_id(struct meta *m, const char *name, int64_t *ret, struct err *err);
/* All, by id; returns how many. */
size_t meta_warehouses(struct meta *m, struct meta_warehouse out[META_WAREHOUSES_MAX + 1]);

#endif
