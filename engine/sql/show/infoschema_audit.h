/* information_schema.audit_log: the end of this FE's audit log. Operators and auditors see every line, and others their own. */
#ifndef ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_AUDIT_H
#define ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_AUDIT_H

#include "engine/sql/result/rows.h"
#include "engine/sql/session/session.h"

#define SQL_AUDIT_COLUMNS                                                                         \
	"TIMESTAMP,QUERY_ID,CLIENT,USER,AUTHORIZED_USER,CATALOG,DB,STATE,ERROR_CODE:l,TIME_MS:l," \
	"RETURN_ROWS:l,STMT,RESOURCE_GROUP,PENDING_TIME_MS:l,PENDING_REASON,CPU_COST_NS:l,MEM_"   \
	"COST_BYTES:l,STMT_COMMENT"

bool sql_audit_sees_all(struct sql_session *s);
void sql_infoschema_audit_log(struct sql_session *s, struct sql_rows *rows);

#endif
