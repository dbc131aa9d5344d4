/* The keys of fe.conf that ADMIN SET FRONTEND CONFIG overrides. Overrides are in the catalog, so they apply to every FE.
 * Thread: any, outside the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_SETTINGS_H
#define ROOST_ENGINE_SQL_SETTINGS_H

#include "engine/sql/result/rows.h"
#include "engine/sql/session/session.h"

enum sql_setting {
	SQL_DEFAULT_REPLICAS,
	SQL_TRASH_SECONDS,
	SQL_VALIDATE_PASSWORD,
	SQL_PASSWORD_REUSE,
	SQL_LEVEL_HOLD,
	SQL_HISTORY_DAYS,
	SQL_HISTORY_MB,
	SQL_HISTORY_FLUSH_SECONDS,
	SQL_SETTINGS
};

int64_t sql_setting(const struct sql_server *server, enum sql_setting which);
void sql_settings_show(const struct sql_server *server, struct sql_rows *rows);

#endif
