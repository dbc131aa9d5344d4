/* Gives the relations of a bound tree other names. Thread: the query's. */
#pragma once

#include "engine/planner/query/query.h"

/* Returns a copy of the tree with renamed relations. `names` maps the name of a scan or the alias of another table to its new name. */
json_t *plan_renamed(const json_t *tree, json_t *names);
/* Replaces q's scans with new ones for those that its tree reads, numbered without gaps. They need plan_query_collect(). */
void plan_renumber_scans(struct plan_query *q);
/* Returns a malloc'd flag for each scan that is true if join elimination has removed it from the tree. */
bool *plan_eliminated_scans(const struct plan_query *q);
