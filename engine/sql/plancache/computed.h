/* The parameters of a generic plan that are not written in the query. They follow the written ones, and are computed for each run.
 *
 * - A date such as current_date() - INTERVAL 3 DAY is computed from the written parameters in it.
 * - The values that a row access policy compares, such as a user's entitlements, come from the session. Accounts whose resolved
 *   policies differ only in these values have the same shape, and share the plan.
 * The binder accepts or refuses both kinds as it does written parameters.
 * Thread: plain values. Limits: a policy with more than SQL_PARAMETERS_MAX values has no parameters. */
#pragma once

#include "engine/sql/plancache/dependencies.h"
#include "engine/sql/plancache/parameters.h"

struct sql_shape {
	/* The digest of the policy with its parameters numbered, and without their values. */
	struct sql_answer digest;
	json_t *values; /* The parameters' values as strings, owned by the caller. */
};
/* Returns the shape of an attachment that sql_policy_resolve() has resolved. */
struct sql_shape sql_shape_of(const json_t *policy);

/* The state of marking one query's parameters as candidates. */
struct sql_marker {
	/* The query's parameters, to which the computed ones are added. */
	struct sql_parameters *parameters;
	int counts[SQL_PARAMETERS_MAX]; /* The number of constants of each parameter. */
	/* The sources of the computed parameters, in order: the tree of each date, and the attachment's text of each policy. */
	json_t *sources;
	struct sql_dependencies shapes; /* The shapes of the marked policies. */
	json_t *unmarked; /* The set of attachments whose values exceeded the parameter limit. */
};
/* Marks the written parameters and the computed dates in the tree of p's text. */
void sql_marker_init(struct sql_marker *m, struct sql_parameters *p, json_t *ast);
void sql_marker_release(struct sql_marker *m);
/* Marks the values in a policy that is about to be bound. Each use of a policy gets its own parameters. */
void sql_marker_add_policy(struct sql_marker *m, const char *attachment, json_t *policy);
/* Copies the dependencies of the query for its plan, which depends only on the shapes of the marked policies. */
void sql_marker_dependencies(const struct sql_marker *m, const struct sql_dependencies *of_query,
                             struct sql_dependencies *ret);

/* Returns the texts of all parameters for a run. policies: {attachment: the session's values}.
 * A date is null if it cannot be computed, or lacks the type that `types` has at its position. */
json_t *sql_computed_texts(const json_t *sources, const enum types_kind *types, json_t *written,
                           const json_t *policies);
size_t sql_parameters_written(const struct sql_parameters *p);
