/* Fixes which names in a policy's body are parameters, so that later changes of its tables cannot alter that.
 *
 * The policy's "pinned" has the body with reserved names in place of its parameters. It is valid while its source and parameters are
 * those of the policy: a release of feature level 18 ignores it, and can change them.
 * Thread: any, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_QUERY_POLICY_PIN_H
#define ROOST_ENGINE_SQL_QUERY_POLICY_PIN_H

#include "engine/sql/session/query.h"

/* Adds "pinned" to a policy's "is", unless it has a valid one. The context has the policy's database. */
int sql_policy_pin(const struct sql_query_context *of, json_t *is, struct err *err);
/* Replaces the body and the parameters' names by the pinned ones, if those are valid. */
void sql_policy_use_pin(json_t *is);
/* Replaces each subquery of a parsed body in which a column hides a parameter by a condition that no lookup can decide. `parameters`
 * has the names that the author gave. Returns 0 if there is no such subquery, or else error 1052. */
int sql_policy_cut_ambiguous(json_t *body, const json_t *parameters, struct err *err);
/* Fails with error 1052 if the policy has such a subquery. */
int sql_policy_check_names(const struct sql_query_context *of, const json_t *is, struct err *err);
/* On the leader, this function pins the policies that earlier releases have stored. */
void sql_policies_pin_earlier(struct sql_server *server);

#endif
