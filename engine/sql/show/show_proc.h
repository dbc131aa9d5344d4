/* The paths of SHOW PROC below a database, which is given by its name or id. Thread: the session's. */
#ifndef ROOST_ENGINE_SHOW_SHOW_PROC_H
#define ROOST_ENGINE_SHOW_SHOW_PROC_H

#include "engine/sql/session/show.h"

int sql_proc_databases(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err);
int sql_proc_colocation(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                        struct err *err);
int sql_proc_tasks(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                   struct err *err);
int sql_proc_dbs(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                 struct err *err);
int sql_proc_routine_loads(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                           struct err *err);
/* /dbs/DB…, /jobs/DB… and /transactions/DB…; SQL_NOT_MINE if there is no such path. */
int sql_proc_below(struct sql_session *s, struct str path, struct sql_rows *rows, struct err *err);

#endif
