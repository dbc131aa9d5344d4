/* Defines the meaning of `autocommit = 0` for a session. Drivers send it by default, and some clients of StarRocks never commit afterwards.
 *
 * Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_SESSION_DRIVER_H
#define ROOST_ENGINE_SQL_SESSION_DRIVER_H

#include <stdatomic.h>

#include "engine/sql/session/session.h"

enum sql_driver_mode {
	SQL_DRIVER_AUTOCOMMIT, /* The session has autocommit = 1. */
	/* The others are the values of roost_driver_transactions. */
	SQL_DRIVER_TRANSACTIONS, /* The first write starts a transaction. */
	SQL_DRIVER_IMMEDIATE,    /* Each write commits at once. */
	SQL_DRIVER_UNDECIDED,    /* Writes are refused. */
};
enum sql_driver_mode sql_driver_mode(struct sql_session *s);

/* Returns whether a ROLLBACK would fail because writes have committed at once. s may be NULL. */
bool sql_driver_has_committed(const struct sql_session *s);

/* Turns autocommit on if the request starts or ends with dbt's query comment: dbt-starrocks never commits its hooks or operations. */
void sql_driver_note_request(struct sql_session *s, struct str request);

/* The number of this process's sessions that ended or were reset with uncommitted writes. */
extern atomic_uint_least64_t sql_driver_abandoned;

#endif
