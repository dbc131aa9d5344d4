/* What the nodes are doing, in information_schema and SHOW PROC. Thread: the session's, but the last two are safe. */
#ifndef ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_NODES_H
#define ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_NODES_H

#include "engine/sql/session/show.h"

void sql_infoschema_be_logs(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_be_threads(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_be_compactions(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_cn_compactions(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_fe_metrics(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_job_runs(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_fe_threads(struct sql_session *s, struct sql_rows *rows);
int sql_proc_instances(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err);

/* The answers of the live workers, with a warning for each that is missing. */
json_t *sql_inspect_workers(struct sql_session *s, const char *what);
/* Adds rows of node, name, labels and value from the text of /metrics. */
void sql_add_metrics(struct sql_rows *rows, const char *node, const char *text);

#define SQL_INSPECT_FE \
	"inspect" /* as another FE asks for it, with {what: "metrics" or "threads"} */
json_t *sql_inspect_fe(const struct sql_server *server, const json_t *question);
/* The answers of all FEs, with a warning if some are missing. It checks no privilege. */
json_t *sql_inspect_frontends(struct sql_session *s, const char *what);
/* text returns this FE's /metrics, malloc'd. After a call with NULL, it is no longer running. */
void sql_set_fe_metrics(char *(*text)(void *arg), void *arg);

#endif
