/* Privilege checks for statements. A denial has StarRocks' message and error 5203.
 *
 * Thread: the session's; sql_sees_…() under the catalog's read lock. */
#ifndef ROOST_ENGINE_SQL_SESSION_AUTHORIZE_H
#define ROOST_ENGINE_SQL_SESSION_AUTHORIZE_H

#include "engine/parser/grammar/statement.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/sql/session/session.h"

struct meta_who sql_who(const struct sql_session *s);
/* The roles that a job or view records of its creator; NULL: the default ones. Its groups count only while the account has them. */
json_t *sql_stored_roles(const struct sql_session *s);

/* One of these rights on db.name, or as meta_may() has it. */
int sql_may(struct sql_session *s, enum meta_on on, const char *db, const char *name,
            uint64_t any_of, struct err *err);
/* What the statement changes, drops or makes; what its query reads is asked by sql_may_read() when it is bound. */
int sql_may_run(struct sql_session *s, const struct sql_statement *st, struct err *err);
/* bind_catalog's may; arg: the session. */
int sql_may_read(void *arg, const char *db, const char *name, struct err *err);
/* Whether he sees what others do: their statements, connections and nodes. */
bool sql_is_operator(const struct sql_session *s);
/* The names of his active roles, or NONE; for the caller to free. */
char *sql_active_roles(const struct sql_session *s);

bool sql_sees_table(struct sql_session *s, const struct meta_table *t);
/* False if a policy may hide rows or values, which counts and sizes would reveal. */
bool sql_sees_sizes(struct sql_session *s, const struct meta_table *t);
/* Whether metadata and errors may show values of the table's rows. */
bool sql_reads_table(struct sql_session *s, const struct meta_table *t);
/* False if the names and values of its partitions come from rows that the user cannot read. */
bool sql_sees_partition_values(struct sql_session *s, const struct meta_table *t);
/* Whether the running statement reads its target without SELECT. Takes the lock. */
bool sql_reads_blindly(struct sql_session *s);
#define SQL_DETAILS_HIDDEN \
	"The details of this error can contain data, and need the SELECT privilege"
bool sql_sees_load(struct sql_session *s, const struct meta_load *l);
/* A load's errors quote its rows, so only the load's user and operators see them. Others get SQL_ERROR_HIDDEN. */
bool sql_sees_errors_of(const struct sql_session *s, const char *user);
#define SQL_ERROR_HIDDEN "Only the load's user and operators can see this error"
bool sql_sees_db(struct sql_session *s, const char *db);
/* meta_next_db() and meta_next_table() without what he does not see. */
const char *sql_next_db(struct sql_session *s, size_t *at);
const struct meta_table *sql_next_table(struct sql_session *s, const char *db, size_t *at);

#endif
