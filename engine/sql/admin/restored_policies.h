/* Carries policies through BACKUP and RESTORE of tables. Beside its "def" (catalog/state/snapshot/stored.h), such a table has
 * "policies": its resolved attachments. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_ADMIN_RESTORED_POLICIES_H
#define ROOST_ENGINE_SQL_ADMIN_RESTORED_POLICIES_H

#include "engine/catalog/state/meta.h"
#include "engine/sql/session/session.h"

/* Each adds "policies": under the read lock, or from the catalog of a cluster snapshot. */
int sql_backup_add_policies(struct meta *m, const json_t *tables, struct err *err);
void sql_snapshot_add_policies(const json_t *catalog, const json_t *tables);
/* For tables of the database `from` that are restored into `to`. A policy that exists stays as it is. The others are appended to
 * `missing`, for the command restore_tables. Fails if one can be neither used nor created. */
int sql_restored_policies(struct sql_session *s, const json_t *tables, const char *from,
                          const char *to, json_t *missing, struct err *err);

#endif
