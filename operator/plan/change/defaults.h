/* Defaults that change a pod template. New pods have them. Running pods get them with their next image, so that neither an
 * operator upgrade nor an adoption restarts any. The live template is the only record of that.
 *
 * Thread: one for each reconciliation. */
#ifndef ROOST_OPERATOR_PLAN_CHANGE_DEFAULTS_H
#define ROOST_OPERATOR_PLAN_CHANGE_DEFAULTS_H

#include "operator/plan/step_priv.h"

/* Sets the role's defaults in m, the copy of the model that is rendered. */
void step_pod_defaults(const struct step *s, enum model_role role, struct model_cluster *m);

/* Returns the pod spec of the role's StatefulSet or, while that is being recreated, of one of its pods. Returns NULL for a new role. */
const json_t *step_running_spec(const struct step *s, enum model_role role);
/* Returns the environment variable of that name in the role's running pods, or NULL. */
const json_t *step_running_variable(const struct step *s, enum model_role role, const char *name);
bool step_image_changes(const struct step *s, enum model_role role);

#endif
