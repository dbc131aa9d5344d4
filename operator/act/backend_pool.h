/* Reconciles RoostBackendPools. Thread: safe. */
#pragma once

#include "operator/act/run.h"

/* Sets world.backend_pool (operator/plan/step.h) from the cluster's oldest pool. */
void act_add_backend_pool(const struct act_config *config, const char *cluster, json_t *world);
