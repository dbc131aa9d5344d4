/* The keys for log rotation, which all roles share. */
#ifndef ROOST_ENGINE_COMMON_CONF_LOG_H
#define ROOST_ENGINE_COMMON_CONF_LOG_H

#include "engine/common/conf/conf.h"

/* An unsupported value is a warning, because StarRocks' files may have it. */
void conf_log_rotation(const struct conf *c);

#endif
