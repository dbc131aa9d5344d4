/* Revisions of a role's configuration file. A pod template names a copy of the file, so a pod starts with the configuration of its
 * own template, whatever the user's ConfigMap or Secret holds by then.
 *
 * The copy is projected over the user's object, whose other files stay live. Thread: one for each reconciliation. */
#ifndef ROOST_OPERATOR_PLAN_CHANGE_CONFIG_COPY_H
#define ROOST_OPERATOR_PLAN_CHANGE_CONFIG_COPY_H

#include "operator/plan/step_priv.h"

/* Adds the configuration's digests and copy to `desired`. Returns false if only the operator's version would change the template, so that the
 * StatefulSet stays as it is; `renew` forces the change. `live` may be NULL. */
bool step_configure(struct step *s, enum model_role role, const json_t *live, json_t *desired,
                    bool renew);
/* Writes the copy that the StatefulSet's template names, before the StatefulSet itself. */
void step_want_copy(struct step *s, enum model_role role, const json_t *set);
/* Deletes the copies in world.unused_copies that no write of this plan needs again. */
void step_collect_copies(struct step *s);

#endif
