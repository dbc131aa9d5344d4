/* Decides which unready pods may be replaced during a rollout, and which edits are repairs. The functions are pure. */
#ifndef ROOST_OPERATOR_PLAN_CHANGE_REPAIR_H
#define ROOST_OPERATOR_PLAN_CHANGE_REPAIR_H

#include "operator/plan/step_priv.h"

/* Returns an unready pod of an old template whose replacement would help, or NULL. */
const json_t *step_pod_to_repair(struct step *s, enum model_role role, const json_t *live);
/* Returns whether a pod of the role fails in a way that a container restart does not fix. */
bool step_has_broken_pod(const struct step *s, enum model_role role);
/* Returns whether a pod of the role is broken, or is a BE that the FE has lost. */
bool step_has_failed_pod(const struct step *s, enum model_role role);
/* Returns whether the desired image is the one that all ready pods run, while another pod is broken. */
bool step_undoes_image(const struct step *s, enum model_role role);
/* Returns an outdated BE that is ready but lost to the FE, or NULL. It serves no replica, so its restart waits neither for healthy
 * tablets nor for the maintenance window. */
const json_t *step_lost_backend_to_repair(struct step *s, const json_t *live);

/* Under OnDelete, every pod that restarts gets the new template. While that template is unproven or fails, the rollout therefore halts:
 * the strategy is RollingUpdate with a partition above all pods, which recreates them with the set's current revision. */
struct step_rollout {
	bool halts;
	const char *fallback; /* The current revision, if it can be trusted; borrowed from live */
};
struct step_rollout step_rollout_now(const struct step *s, enum model_role role,
                                     const json_t *live);
struct step_rollout step_rollout_was(const json_t *live);
void step_set_rollout(json_t *desired, struct step_rollout rollout);
/* Records the fallback without changing the strategy. revision may be NULL. */
void step_set_fallback(json_t *desired, const char *revision);
bool step_is_halted(const json_t *live);
/* Returns a broken pod of a halted rollout that should return to the current revision, or NULL. One pod keeps trying the new template. */
const json_t *step_pod_to_roll_back(const struct step *s, enum model_role role, const json_t *live);

#endif
