/* Grants in external catalogs are stored by name, as written, and do not tell views from tables. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_ADMIN_EXTERNAL_GRANTS_H
#define ROOST_ENGINE_SQL_ADMIN_EXTERNAL_GRANTS_H

#include "engine/parser/grammar/privileges.h"

struct sql_session;

/* Returns the rights of a GRANT or REVOKE as a new list for the catalog. A view counts as a table, and a REVOKE covers each spelling
 * in which the grantee has the same object. */
json_t *sql_stored_rights(struct sql_session *s, const struct sql_rights *r, const char *grantee);

#endif
