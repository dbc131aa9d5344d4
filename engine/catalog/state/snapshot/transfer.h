/* The part of a catalog that a cluster snapshot carries to another cluster. Ids are preserved, so grants and the refresh state of
 * materialized views stay valid. Nodes, warehouses, repositories, open transactions and the recycle bin are left out.
 * Thread: safe. */
#ifndef ROOST_ENGINE_META_TRANSFER_H
#define ROOST_ENGINE_META_TRANSFER_H

#include "engine/catalog/state/meta.h"

/* The kind of the definition that is named after the snapshot from which this cluster was restored. */
#define META_ORIGIN "origin"
/* The kind of the definitions that are named after the lineages from which this cluster descends by restores: {as_of, ts, until?}. */
#define META_ANCESTOR "ancestor"
json_t *meta_ancestors(struct meta *m); /* their names */
/* The time of the restore from that lineage, in ms; 0 if it is no ancestor. */
int64_t meta_restored_at(struct meta *m, const char *lineage);

/* {catalog:[entries of a catalog snapshot], tables:[as stored.h has them]}, all of one moment. */
int meta_export(struct meta *m, json_t **ret, struct err *err);
/* Whether the databases, tables, users and privileges of an export are all here and unchanged, except by compaction. */
bool meta_matches_export(struct meta *m, const json_t *exported);
/* Whether restore_cluster would accept this cluster. */
int meta_check_unused(struct meta *m, struct err *err);

#endif
