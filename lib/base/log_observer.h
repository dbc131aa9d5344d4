/* A copy of each logged line. Thread: set it before other threads start; it is called by all. */
#ifndef ROOST_LIB_BASE_LOG_OBSERVER_H
#define ROOST_LIB_BASE_LOG_OBSERVER_H

#include "lib/base/log.h"
#include "lib/base/str.h"

void log_observe(void (*fn)(enum log_level level, struct str text));

#endif
