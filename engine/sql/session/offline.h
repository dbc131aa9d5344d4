/* A new cluster that starts from a backup is offline: it accepts only the statements that administer and restore it.
 * The catalog decides when that ends, so an FE that finds its data never waits. Thread: safe, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_SESSION_OFFLINE_H
#define ROOST_ENGINE_SQL_SESSION_OFFLINE_H

#include "engine/catalog/state/meta.h"
#include "engine/parser/grammar/statement.h"

void sql_offline_until_restored(void); /* before the servers start */
bool sql_is_offline(struct meta *m);
/* st NULL: an access to tables that is no statement. */
int sql_check_online(struct meta *m, const struct sql_statement *st, struct err *err);

#endif
