/* Continuous backup: the leader writes recovery points to the repository that asks for them, and expires them.
 * Thread: a background timer for each, so that a long expiry delays no point. */
#ifndef ROOST_ENGINE_SQL_ADMIN_CONTINUOUS_H
#define ROOST_ENGINE_SQL_ADMIN_CONTINUOUS_H

#include <stdint.h>

struct sql_server;
struct sql_continuous *sql_continuous_start(struct sql_server *server);
void sql_continuous_stop(struct sql_continuous *c); /* NULL is fine */
/* Since the backup was last current. 0 on a follower, and without a continuous backup. */
int64_t sql_continuous_age_ms(void);

#endif
