/* Makes the views of a RESTORE read the tables that are restored with them. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_ADMIN_RESTORED_VIEWS_H
#define ROOST_ENGINE_SQL_ADMIN_RESTORED_VIEWS_H

#include <jansson.h>

#include "engine/sql/session/session.h"

/* tables: as catalog/state/snapshot/stored.h has them, for the database `to`. Replaces the database `from` in their queries, and warns of each
 * view that reads another table than those. */
void sql_restored_views(struct sql_session *s, const json_t *tables, const char *from,
                        const char *to);
/* Replaces it in the body of a policy. */
void sql_restored_body(json_t *policy, const char *from, const char *to);

#endif
