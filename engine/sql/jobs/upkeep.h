/* Each load leaves rowsets or objects. So that these stay few, a thread of the FE puts them together: the small ones of a table
 * whose rows only come (engine/planner/query/small.h); where a key counts once the new ones often, with the old large one when they have
 * grown to a part of it. Partitions come and go with time as well (partition_life.h).
 *
 * Thread: one of its own. It reads and replaces rows as an INSERT OVERWRITE does, so loads and queries go on beside it. */
#ifndef ROOST_ENGINE_SQL_UPKEEP_H
#define ROOST_ENGINE_SQL_UPKEEP_H

#include "engine/sql/session/session.h"

enum { SQL_UPKEEP_PIECES = 10 }; /* of a tablet and partition that are put together */

struct sql_upkeep;
struct sql_upkeep *sql_upkeep_start(struct sql_server *server);
void sql_upkeep_stop(struct sql_upkeep *u); /* NULL is fine */

#endif
