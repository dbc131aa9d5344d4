/* A task that answers a batch of point lookups instead of running its SQL.
 *
 * kept.lookups has an entry for each input: {select:[column…], where:[column…], limit?, keys:[[value of each of where…]…]}.
 * The output has one BLOB column and a row for each key, in order: that lookup's result in the exchange format, or no bytes if
 * it has to run as an ordinary query. An older executor runs the SQL, which returns no rows. */
#ifndef ROOST_ENGINE_EXEC_LOOKUP_H
#define ROOST_ENGINE_EXEC_LOOKUP_H

#define EXEC_LOOKUP_SQL "SELECT 1 WHERE false"

enum { EXEC_LOOKUP_KEYS = 64 }; /* in a task */

#endif
