/* The state of one query's way through the query cache, which cached.c and missing.c share. */
#ifndef ROOST_ENGINE_PLAN_CACHED_PRIV_H
#define ROOST_ENGINE_PLAN_CACHED_PRIV_H

#include "engine/planner/querycache/split.h"
#include "lib/base/vec.h"

struct variant {
	uint64_t holding; /* bits: the conjuncts that are left out */
	char digest[CACHE_DIGEST_LEN + 1];
};

struct cached {
	struct planner *p;
	const char *why;
	json_t *select, *conjuncts;
	struct plan_split split;
	const struct plan_scan *fact;
	struct meta_partitions *lake_partitions; /* of an external fact table, or NULL */
	struct plan_cached_range *ranges;
	size_t n;
	VEC(struct variant) variants;
	struct cache_rows rows;
	struct plan_pin pin;
	bool coarse;
	json_t *label; /* The expression of labels.h, or NULL if each entry needs its own task. */
	size_t n_labels;
};

/* Sorts the scan ranges. The caller frees the key's. */
struct cache_key plan_cached_key(const struct cached *c, size_t variant,
                                 struct plan_cached_range *some, size_t n);

/* missing.c: the tasks that compute the scan ranges without an entry. */
void plan_label_missing(struct cached *c);
void plan_make_coarse(struct cached *c);
/* Returns about how many tasks compute the missing entries by partition. */
size_t plan_count_missing_tasks(struct cached *c);
/* Plans the partial statement with `stages`, and gives its stage the tasks. */
int plan_missing(struct cached *c, size_t missing, int (*stages)(struct planner *p));

#endif
