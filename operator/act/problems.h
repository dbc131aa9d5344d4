/* Exports the current problems of each cluster and warehouse as labeled metrics, for the alerts. Thread: safe. */
#pragma once

#include <jansson.h>

#include "lib/base/buf.h"

struct record;

/* Replaces the problems of this key. status is NULL if the reconciliation ended before it had one. */
void act_problems_note(const char *key, const struct record *rec, const json_t *world,
                       const json_t *status);
void act_problems_forget(const char *key);
void act_problems_metrics(struct buf *out);
