/* Finds the copies of configuration files that nothing needs. A copy may hold a password that its source no longer does, so the
 * history of a StatefulSet or Deployment keeps none. Thread: one for each search. */
#pragma once

#include <jansson.h>

struct act_copy_search {
	json_t *unused;    /* The candidates' names, as keys */
	json_t *revisions; /* The ControllerRevisions that can still create a pod, as keys */
};

/* Removes from the candidates the copy that this object needs. StatefulSets must come before their ControllerRevisions. */
void act_strike_copy(struct act_copy_search *search, const char *kind, const json_t *object);
