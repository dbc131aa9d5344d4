/* The input of a restore, and its changes to the catalog of a cluster snapshot. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_ADMIN_RESTORED_H
#define ROOST_ENGINE_SQL_ADMIN_RESTORED_H

#include "engine/cluster/backup/repository.h"
#include "engine/sql/session/run.h"

/* The recovery point of a statement with AS OF. */
int sql_restored_read(const struct backup_job *job, const struct sql_statement *st, json_t **ret,
                      struct err *err);
/* Pauses load jobs and tasks, records the source as an ancestor, and keeps this cluster's hold of the feature level. */
void sql_restored_prepare(struct meta *m, json_t *snapshot);
/* Fails, before any download, if this cluster has data or a name that conflicts with the cluster snapshot. */
int sql_restored_check(struct meta *m, const json_t *snapshot, struct err *err);

#endif
