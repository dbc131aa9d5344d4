/* Schedules as in a CronJob, in UTC: five numeric fields with lists, ranges and steps, or @hourly, @daily, @weekly, @monthly. */
#ifndef ROOST_OPERATOR_MODEL_CRON_H
#define ROOST_OPERATOR_MODEL_CRON_H

#include "lib/base/err.h"
#include "lib/base/str.h"

/* The first matching minute after after_ms. -EINVAL names the wrong field, or that no date matches. */
int model_cron_next(struct str schedule, int64_t after_ms, int64_t *ret_ms, struct err *err);

#endif
