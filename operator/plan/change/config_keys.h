/* Keys of fe.conf, be.conf and cn.conf that StarRocks takes without a restart (ADMIN SET FRONTEND CONFIG, BE's
 * /api/update_config): an edit of only these restarts nobody. A key that is not known needs a restart. */
#ifndef ROOST_OPERATOR_PLAN_CHANGE_CONFIG_KEYS_H
#define ROOST_OPERATOR_PLAN_CHANGE_CONFIG_KEYS_H

#include <stdbool.h>

#include "operator/model/conf.h"

bool step_key_is_dynamic(enum model_role role, const char *key);
/* Whether the key needs a restart and was long taken for a dynamic one: digests of older versions are without it (config.c). */
bool step_key_came_late(enum model_role role, const char *key);
/* Dynamic keys that Roost's engine reads from the file, which it does only at startup. NULL ends the list. */
const char *const *step_engine_keys(enum model_role role);

#endif
