/* The feature level: the newest format (docs/design/storage.md) that this cluster may write, in files, commands and messages.
 * It is part of the catalog and never falls. Releases that are older than the level cannot take part.
 *
 * Thread: safe and lock-free, with or without meta_rdlock(). A follower may see a rise later than the leader. */
#ifndef ROOST_ENGINE_CATALOG_STATE_LEVEL_H
#define ROOST_ENGINE_CATALOG_STATE_LEVEL_H

#include <stdbool.h>

#include "engine/common/level.h"

struct meta;

enum {
	META_LEVEL_11 = 11,
	META_LEVEL_12 = 12,
	META_LEVEL_13 = 13,
	META_LEVEL_14 = 14,
	META_LEVEL_15 = 15,
	META_LEVEL_16 = 16,
	META_LEVEL_17 = 17,
	META_LEVEL_18 = 18,
	META_LEVEL_19 = 19,
	META_LEVEL_20 = 20,
	META_LEVEL_21 = 21,
};

int meta_level(struct meta *m);
bool meta_level_reached(struct meta *m, int level);

#endif
