/* An advisory lock, or turn, for statements of one FE whose race would make one of them repeat or lose its work. The catalog's commit still
 * decides, so a statement may also go on without its turn. Thread: the statement's. */
#pragma once

#include "engine/catalog/lake/lake.h"

struct lake_turn {
	struct lake *lake;
	char *key; /* The turn owns this string. */
	bool held;
};
/* Waits until the turn is held, or the wait ends. */
void lake_turn_take(struct lake_turn *turn, struct s3_wait wait);
/* Does the same, but only if another statement has the turn. */
void lake_turn_join(struct lake_turn *turn, struct s3_wait wait);
void lake_turn_end(struct lake_turn *turn);

/* Takes the turn for an expiry or a change of references. A REST catalog would remove a new tag together with its expiring snapshot. */
struct lake_turn lake_turn_for_refs(const struct lake_table *t);
