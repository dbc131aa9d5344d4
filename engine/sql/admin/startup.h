/* An FE's catalog writes when it starts as leader, before it accepts clients, or becomes leader. Thread: any. */
#ifndef ROOST_ENGINE_SQL_STARTUP_H
#define ROOST_ENGINE_SQL_STARTUP_H

#include "engine/catalog/state/meta.h"
#include "engine/common/conf/fe.h"

/* Sets the global variables of fe.conf. If root has no password, it gets $ROOST_INITIAL_ROOT_PASSWORD. */
int sql_startup_apply(struct meta *m, const struct conf_fe *conf, struct err *err);
/* A new cluster takes its global time_zone from $TZ. Any other keeps its zone, and a differing $TZ is logged as a warning. Does
 * nothing on a follower. */
void sql_startup_zone(struct meta *m);

#endif
