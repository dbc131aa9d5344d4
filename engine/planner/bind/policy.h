/* Binds the body of a policy without a table, and sets how a table without policies reads JSON keys. Thread: as bind.h. */
#ifndef ROOST_ENGINE_PLANNER_BIND_POLICY_H
#define ROOST_ENGINE_PLANNER_BIND_POLICY_H

#include "engine/planner/bind/bind.h"

/* A LIMIT of so many rows is a barrier. */
#define BIND_BARRIER_ROWS 1000000000000000

/* Resolves the names in the holder's "body", in place. `parameters` has an array of synonyms for each parameter. */
int bind_policy_names(const struct bind_catalog *catalog, const char *db, const json_t *parameters,
                      json_t *holder, struct err *err);
/* Makes an OpenX table read its JSON keys in lower case, as Athena does. Other tables do not change. */
void bind_lower_keys(struct plan_table *t);

#endif
