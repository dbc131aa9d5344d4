/* Internal: pod restarts, their order, and the immutable fields of a StatefulSet.
 *
 * Thread: one for each reconciliation. */
#ifndef ROOST_OPERATOR_PLAN_CHANGE_CHANGE_PRIV_H
#define ROOST_OPERATOR_PLAN_CHANGE_CHANGE_PRIV_H

#include "operator/model/cluster.h"

struct step;

#define STEP_ENGINE_CONFIG "spec.template.metadata.annotations.roost\\.io/config-engine"
#define STEP_RESTART "spec.template.metadata.annotations.roost\\.io/restart"
#define STEP_LASTING "roost.io/config-lasting"
#define STEP_LASTING_PATH "metadata.annotations.roost\\.io/config-lasting"

struct step_change {
	enum model_role held_by[MODEL_ROLES]; /* whose change comes first; MODEL_ROLES: nobody's */
	bool want_health;     /* the FE is to be asked for tablets short of a replica */
	bool storage_refused; /* of the set that is being shaped */
};

/* <0, 0, >0 by the tags' leading numbers; 0 as well when one has none. */
int step_version_cmp(const char *a, const char *b);
bool step_template_differs(const json_t *desired, const json_t *live);
/* The pod's number in the role's StatefulSet; -1: it is none of its pods. */
int64_t step_ordinal(const struct step *s, enum model_role role, const json_t *pod);
/* Whether the pod was made of an older template than its StatefulSet has. */
bool step_is_stale(const json_t *pod, const json_t *live);
/* Which role's change waits for which (before the roles are planned). */
void step_order(struct step *s);
/* Says so, after whatever is being waited for besides. */
void step_tell_order(struct step *s);
/* Whether the set's template would change for nothing but a new version of this program: then it stays, and only the number of
 * replicas is written (renewed.c). live may be NULL. */
bool step_only_renewed(struct step *s, enum model_role role, const json_t *live, json_t *desired);
/* Whether desired, after step_only_renewed(), has another template, apart from its copy of the configuration. */
bool step_rendering_changes(const json_t *desired, const json_t *live);
/* Whether applying desired, after step_configure(), gives the set another template. */
bool step_template_changes(const json_t *desired, const json_t *live);
/* What is to be applied now of a set; false: nothing, this time. live may be NULL. */
bool step_shape_set(struct step *s, enum model_role role, const json_t *live, json_t *desired);
/* Writes only the replica count, if it differs. */
void step_scale(struct step *s, const json_t *live, int64_t replicas);
/* Of a set that keeps its template for now. */
void step_only_replicas(struct step *s, const json_t *live, const json_t *desired);
void step_config(struct step *s, enum model_role role, const json_t *live, json_t *desired);
/* Whether two configuration files differ only in what restarts no pod. */
bool step_same_settings(const struct step *s, enum model_role role, struct str a, struct str b);
/* Whether the operator has replaced the set's update strategy for a rollout. */
bool step_is_rolling(const struct step *s, enum model_role role, const json_t *live);
bool step_expand(struct step *s, enum model_role role, const json_t *live, json_t *desired);
/* The storageVolumes that the set can have: what is refused stays as it is, and is named (storage.c). */
json_t *step_storage(struct step *s, enum model_role role, const json_t *live,
                     const json_t *wanted);
/* NULL: the set has no such claim. */
const json_t *step_claim(const json_t *set, const char *name);
void step_order_claims(const json_t *live, json_t *desired);
/* Puts back what else is fixed while the set lives (fixed.c); says so. */
void step_fixed(struct step *s, enum model_role role, const json_t *live, json_t *desired);

#endif
