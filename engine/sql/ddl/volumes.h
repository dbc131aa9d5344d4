/* The storage volumes of tables and databases. Thread: the session's, outside the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_VOLUMES_H
#define ROOST_ENGINE_SQL_VOLUMES_H

#include "engine/sql/session/session_priv.h"

/* Checks that the volume exists, is enabled, and that the user has USAGE on it. */
int sql_volume_check(struct sql_session *s, const char *name, struct err *err);
/* The database's volume, or else the default one; malloc'd. NULL: its new tables are local. */
char *sql_volume_of_db(struct sql_session *s, const char *db);
int sql_volume_set_db(struct sql_session *s, const char *db, const char *name, struct err *err);
/* Checks the storage_volume in the properties of a new table, or adds that of its database. */
int sql_volume_choose(struct sql_session *s, const char *db, json_t *properties, struct err *err);

#endif
