/* The time zones in which the rows of an expiring table were written (jobs/expiry.h). Each is a property of its own, so concurrent
 * writers only add to them. Thread: any, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_QUERY_WRITER_ZONES_H
#define ROOST_ENGINE_SQL_QUERY_WRITER_ZONES_H

#include "engine/catalog/state/meta.h"

#define SQL_EXPIRY_ZONE "roost.time_zone"    /* of the session that last set an expiry property */
#define SQL_WRITER_ZONE "roost.writer_zone." /* and the zone */
#define SQL_WESTERNMOST "-12:00"

/* Call it before rows are committed. It changes the catalog only for a zone that is new to an expiring table. "" is UTC. */
int sql_note_writer_zone(struct meta *m, const char *db, const char *table, const char *zone,
                         struct err *err);

#endif
