/* Partitions outside their table: in the recycle bin, or on the way from temporary to formal.
 *
 * A detached partition is {table, name, values, bounds?, schema, rowsets:[ROWSET…], objects:[OBJECT…]}. Each file also has its
 * version and schema. Thread: under the catalog's lock. */
#ifndef ROOST_ENGINE_CATALOG_STATE_DETACHED_H
#define ROOST_ENGINE_CATALOG_STATE_DETACHED_H

#include "engine/catalog/state/meta.h"

/* The recycle bin holds definitions (external.h) of this kind,  with the time of the drop as `ts`. */
#define META_DROPPED_PARTITION "dropped_partition"

/* Copies of the partitions with these names, by id and in that order. Unknown and repeated names are skipped. */
json_t *meta_partitions_detached(const struct meta_table *t, const json_t *names);
/* Returns the partitions in the recycle bin one by one, oldest first; *at starts as NULL. */
const json_t *meta_next_dropped(struct meta *m, void **at);

struct meta_state;
/* Takes the result of meta_partitions_detached(). false, with nothing stored: the recycle bin is full. */
bool meta_dropped_add(struct meta_state *s, json_t *partitions, int64_t ts);
/* Deletes those that were dropped until that time. table 0: of all tables. */
void meta_dropped_forget(struct meta_state *s, int64_t table, int64_t until, const json_t *only);
/* only: an object whose keys are ids; NULL selects all. */
bool meta_dropped_selected(const json_t *only, int64_t id);
/* apply_partition.c. ids: an object with these keys. retire: their files become garbage. */
void meta_partitions_remove(struct meta_partitions *all, const json_t *ids);
void meta_partitions_drop_rows(struct meta_state *s, struct meta_table *t, const json_t *ids,
                               bool retire);

#endif
