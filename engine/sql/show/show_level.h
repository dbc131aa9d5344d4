/* SHOW PROC '/feature_level' and '/restore'. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_SHOW_SHOW_LEVEL_H
#define ROOST_ENGINE_SQL_SHOW_SHOW_LEVEL_H

#include "engine/sql/session/run.h"

int sql_show_feature_level(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                           struct err *err);
int sql_show_awaited_restore(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                             struct err *err);

#endif
