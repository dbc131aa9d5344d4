/* The paths of SHOW PROC about replica and storage health, tablet moves and open transactions. */
#ifndef ROOST_ENGINE_SQL_SHOW_HEALTH_H
#define ROOST_ENGINE_SQL_SHOW_HEALTH_H

#include "engine/sql/session/show.h"

int sql_show_statistic(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err);
int sql_show_balance(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                     struct err *err);
int sql_show_tablet_jobs(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                         struct err *err);
int sql_show_storage_health(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                            struct err *err);

#endif
