/* Owners of files, for plans that place none. */
#ifndef ROOST_ENGINE_PLAN_OWNERS_H
#define ROOST_ENGINE_PLAN_OWNERS_H

#include "engine/planner/placement/place.h"

/* Returns true if a single CN reads a table whose files have owners. A CN that joins while the query waits should share those files. */
bool plan_has_lone_owner(const struct planner *p);

#endif
