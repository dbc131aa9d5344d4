/* The warnings of a session's last statement, for SHOW WARNINGS. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_SESSION_WARNINGS_H
#define ROOST_ENGINE_SQL_SESSION_WARNINGS_H

#include <stdbool.h>

#include <jansson.h>

struct sql_session;
enum { SQL_WARNINGS_MAX = 64 }; /* further ones are only counted */

void sql_warn(struct sql_session *s, int code, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Warning 1292 for each of a bound query's messages, once however often it is bound. */
void sql_warn_constants(struct sql_session *s, const json_t *messages);
/* Removes them, because the query will be bound with other types. */
void sql_retract_warnings(struct sql_session *s, const json_t *messages);
/* Warning 1618 for something that is accepted without effect; name may be NULL. */
void sql_warn_ignored(struct sql_session *s, const char *what, const char *name);
/* The same for each such property of a table or materialized view. */
void sql_warn_properties(struct sql_session *s, const json_t *properties);
/* Whether it is a session.* property of a materialized view that cannot change its rows. */
bool sql_is_tuning_property(const char *name);

#endif
