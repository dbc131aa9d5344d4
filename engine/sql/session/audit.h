/* Who did what: a line of JSON for each statement, load and refused login, in fe.audit.log, with StarRocks' names for the fields.
 *
 * Passwords and keys are left out. Thread: safe. Limits: SQL_AUDIT_TEXT bytes of a statement; files of SQL_AUDIT_FILE bytes, of which
 * the last ones are kept. A line that cannot be written is counted and told in the FE's log; no statement fails for it. */
#ifndef ROOST_ENGINE_SQL_AUDIT_H
#define ROOST_ENGINE_SQL_AUDIT_H

#include "engine/sql/session/session.h"
#include "lib/base/rolling.h"

enum { SQL_AUDIT_TEXT = 64 * 1024, SQL_AUDIT_FILE = 256 * 1024 * 1024 };

struct sql_audit;
struct sql_audit_config {
	const char *dir, *host;
	struct meta *meta; /* whose loads are logged, or NULL; it outlives the log */
	bool required;     /* otherwise a file that cannot be opened is tried again for each line */
	bool batches; /* lines of queries may wait for sql_audit_flush(); a write would slow short ones */
	struct rolling_limits limits;
	const char *history_dir; /* of the spool that gets the same records; NULL: none */
	bool history_only;
};
int sql_audit_open(const struct sql_audit_config *config, struct sql_audit **ret, struct err *err);
void sql_audit_flush(struct sql_audit *a);  /* NULL is fine */
void sql_audit_expire(struct sql_audit *a); /* deletes old files; NULL is fine */
void sql_audit_close(struct sql_audit *a);  /* NULL is fine */

/* Keeps the comments between `from` and the statement, which splitting has dropped, for the next sql_audit_run(). */
void sql_audit_comment(struct sql_session *s, const char *from, struct str statement);
/* Removes the saved comments from the session, and returns them malloc'd. A prepared statement restores them before each execution. */
char *sql_audit_take_comment(struct sql_session *s);
void sql_audit_restore_comment(struct sql_session *s, const char *comment);
typedef int (*sql_run_fn)(struct sql_session *s, struct str sql, struct sql_sink *sink,
                          struct err *err);
/* Runs sql and logs it. said is the client's text, of which sql may be a translation. */
int sql_audit_run(struct sql_session *s, struct str original, struct str sql, struct sql_sink *sink,
                  sql_run_fn run, struct err *err);
/* Work on table data that is no statement of a session: a load, an export, a refresh or a connector's read. */
struct sql_audit_work {
	const char *user, *peer, *db, *query_id; /* query_id may be NULL */
	uint64_t rows;
	int rc;
	const struct sql_session *session; /* for its impersonator and account; may be NULL */
};
/* The formatted text describes it, as the line's Stmt. */
void sql_audit_work(struct sql_server *server, const struct sql_audit_work *w, const char *format,
                    ...) __attribute__((format(printf, 3, 4)));
/* The path of the current file. Older ones have the suffixes .1, .2 and so on. NULL: the log is disabled. */
const char *sql_audit_path(const struct sql_audit *a);
struct sql_spool *sql_audit_spool(const struct sql_audit *a); /* both may be NULL */
/* Before an open transaction ends without a statement: its writes were logged as OK. */
void sql_audit_rollback(const struct sql_session *s, const char *why);
/* Somebody was not let in. */
void sql_audit_refused(struct sql_server *server, const char *user, const char *peer);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct sql_audit, sql_audit_close)

#endif
