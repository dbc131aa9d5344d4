/* spec.restore and MODEL_AWAIT_RESTORE: a cluster is not Ready until its FE reports that it awaits no restore. */
#ifndef ROOST_OPERATOR_PLAN_EVERYDAY_RESTORE_H
#define ROOST_OPERATOR_PLAN_EVERYDAY_RESTORE_H

#include "operator/plan/step_priv.h"

/* Whether an FE pod was started to await a restore. */
bool step_fe_may_await_restore(const json_t *world);

/* Before anything is rendered. The annotation applies to a new cluster only, so that a chart upgrade restarts no FE. */
void step_restore_begin(const struct step *s, struct model_cluster *m);

/* After all other findings: the condition AwaitingRestore says that only the restore is missing, so it can start. */
void step_restore(struct step *s, json_t *conditions);

#endif
