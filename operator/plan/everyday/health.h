/* The conditions for faults that leave all pods ready: object storage, backups and lost BEs. Thread: one for each reconciliation. */
#pragma once

#include "operator/plan/step_priv.h"

/* Adds to the conditions. It runs after all passes, so that no such fault can stop a rollout or scaling. */
void step_health(struct step *s, json_t *list);
