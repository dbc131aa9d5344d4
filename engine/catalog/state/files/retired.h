/* Files that commands have removed from the catalog, and that can never return to it.
 *
 * The list is not stored, and is bounded: the periodic sweeps find whatever it loses. */
#ifndef ROOST_ENGINE_META_RETIRED_H
#define ROOST_ENGINE_META_RETIRED_H

#include "engine/catalog/state/meta.h"
#include "lib/base/vec.h"

enum { META_RETIRED_MAX = 500000 };

struct meta_retired {
	char *name; /* a rowset's id or an object's key */
	int64_t table, tablet;
	int64_t replicas[META_REPLICAS_MAX]; /* unused: 0 */
	int64_t index;                       /* no catalog from this index on has it */
};
typedef VEC(struct meta_retired) meta_retired_list;
void meta_retired_clear(meta_retired_list *list);

/* Moves those of one kind of storage to the end of `to`. Takes the catalog's lock. */
void meta_retired_take(struct meta *m, enum meta_storage storage, meta_retired_list *to);

/* For commands. tablet: NULL for an object. */
struct meta_state;
void meta_retire(struct meta_state *s, const struct meta_table *t, const struct meta_tablet *tablet,
                 const char *name);
void meta_retire_all(struct meta_state *s, const struct meta_table *t);

#endif
