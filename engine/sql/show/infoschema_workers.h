/* Tables of information_schema whose rows come from the live workers. One that does not answer gives a warning. */
#ifndef ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_WORKERS_H
#define ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_WORKERS_H

#include "engine/sql/session/infoschema.h"

void sql_infoschema_be_configs(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_tracking_logs(struct sql_session *s, struct sql_rows *rows);

#endif
