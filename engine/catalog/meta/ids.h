/* Keeps generated AUTO_INCREMENT values above the stored ones. Thread: safe, without the catalog's lock. */
#ifndef ROOST_ENGINE_CATALOG_META_IDS_H
#define ROOST_ENGINE_CATALOG_META_IDS_H

#include "engine/catalog/meta/txn.h"

#define META_IDS_OVERLAP                                                                         \
	"Explicit AUTO_INCREMENT values overlap those reserved for other rows; the counter has " \
	"advanced, so try again"

/* The greatest value that the tasks of these rowsets or objects wrote, or 0. */
int64_t meta_greatest_id(const json_t *pieces);
/* No value above this has been reserved. Under the catalog's lock. */
int64_t meta_ids_bound(const struct meta_table *t);
/* On any FE: values that are reserved from now on are above `held`. */
int meta_raise_ids(struct meta *m, int64_t table, int64_t held, struct err *err);
/* On any FE: error 1062 if a load may have generated a value that it also specifies. Its pieces have "generated_ids" and
 * "explicit_ids" as [low, high]. The counter then moves above both, so the load succeeds when it is repeated. */
int meta_check_ids(struct meta *m, int64_t table, const json_t *pieces, struct err *err);
/* All of these, on the leader, before the pieces are prepared or committed. */
int meta_skip_ids(struct meta *m, int64_t table, const json_t *pieces, struct err *err);

#endif
