/* StarRocks has hundreds of variables that only tune its own plans. They are accepted and ignored. Thread: any. */
#pragma once

#include <stdbool.h>

/* Returns whether a variable only tunes StarRocks' plans, judging by a part of its name. */
bool sql_var_is_tuning(const char *name);
