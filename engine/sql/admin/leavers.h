/* Ends the access of people who have left. The leader compares the accounts of each security integration with its directory, and
 * every FE kills the sessions of locked accounts. Thread: start and stop from one thread. */
#pragma once

#include "engine/sql/session/session.h"

struct sql_leavers;

struct sql_leavers *sql_leavers_start(struct sql_server *server);
void sql_leavers_stop(struct sql_leavers *l); /* NULL is fine */
