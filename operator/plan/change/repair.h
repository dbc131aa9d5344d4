/* Which pods that are not ready may be replaced during a rollout, and which edits are repairs. Pure. */
#ifndef ROOST_OPERATOR_PLAN_CHANGE_REPAIR_H
#define ROOST_OPERATOR_PLAN_CHANGE_REPAIR_H

#include "operator/plan/step_priv.h"

/* A pod of an old template that is not ready and gains by being replaced; or NULL. */
const json_t *step_pod_to_repair(struct step *s, enum model_role role, const json_t *live);
/* Whether a pod of the role fails in a way that a restart in place does not mend. */
bool step_has_broken_pod(const struct step *s, enum model_role role);
/* Whether the wanted image is the one that all ready pods run, while another pod is broken. */
bool step_undoes_image(const struct step *s, enum model_role role);
/* An outdated BE that is ready but lost to the FE. It serves no replica, so its restart need not wait for healthy tablets. */
const json_t *step_lost_backend_to_repair(struct step *s, const json_t *live);

#endif
