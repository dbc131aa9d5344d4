/* spec.restore: a cluster is not Ready until its FE reports that it awaits no restore. */
#ifndef ROOST_OPERATOR_PLAN_EVERYDAY_RESTORE_H
#define ROOST_OPERATOR_PLAN_EVERYDAY_RESTORE_H

#include "operator/plan/step_priv.h"

/* After all other findings: the condition AwaitingRestore says that only the restore is missing, so it can start. */
void step_restore(struct step *s, json_t *conditions);

#endif
