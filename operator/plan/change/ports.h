/* The FEs' Service while fe.conf names other ports than the pods have. Thread: one for each reconciliation. */
#pragma once

#include "operator/plan/step_priv.h"

/* Each port of desired keeps its live number, and leads to every pod's own port, until all ready FEs have the new one. Otherwise the
 * edit would cut off the clients and the operator at once, and the rollout, which needs the FE's answer, would never start.
 * Meanwhile an extra port has the new number, which the FE proxy, new workers and warehouses already use. */
void step_keep_fe_ports(const struct step *s, const json_t *live, json_t *desired);
