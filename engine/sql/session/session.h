/* A client's session and the one entry for statements: what the wire calls.
 *
 * Thread: a session is used by one thread; session_kill() may come from any. */
#ifndef ROOST_ENGINE_SQL_SESSION_H
#define ROOST_ENGINE_SQL_SESSION_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/sql/result/sink.h"
#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

struct meta;
struct cluster;
struct admit;
struct exec;
struct coord;
struct stats;
struct sql_connections;
struct profiles;

/* What the FE is made of; made once by fe_main, borrowed by all sessions. */
struct sql_server {
	struct sql_task_runs *task_runs;
	bool validate_password, no_password_reuse, shared_data; /* of fe.conf */

	struct meta *meta;
	struct cluster *cluster;
	struct admit *admit;
	struct admit_history *history;  /* NULL: the planner's estimates alone */
	struct admit_limiter *planning; /* NULL: all plan at once */
	struct exec *parser;            /* engine/common/exec in parse mode */
	struct coord *coord;
	struct stats *stats; /* may be NULL */
	struct lake *lake;   /* NULL: no external catalog is read */
	const char *fe_host; /* of SHOW FRONTENDS */
	int http_port, rpc_port, query_port, edit_log_port;
	int64_t start_ts;
	const char *version; /* "8.0.33-roost-0.1.0": what the handshake says */
	const char *
		s3_json; /* the default storage volume as rpc.h's S3 object, or NULL: none configured */
	const char *s3_path;                  /* prefix inside the bucket */
	const char *bucket_folder, *meta_dir; /* of fe.conf */
	int64_t everywhere_rows;              /* plan.h's */
	int64_t trash_ms; /* what was dropped can be recovered for so long; 0: not at all */
	/* Made by wire_start() when NULL. It outlives the wire, since /metrics may still read it: the owner of this
	 * struct frees it (sql_connections_free) once nothing does. NULL: no SHOW PROCESSLIST, no KILL. */
	struct sql_connections *connections;
	struct cache *cache;         /* the query cache; NULL: none */
	struct sql_refiner *refiner; /* NULL: queries compute all entries themselves */
	struct sql_store *results;   /* NULL: none are kept */
	struct sql_store *plans;     /* NULL: each query is planned */
	struct profiles *profiles;   /* NULL: no profile is kept */
	struct sql_audit *audit;     /* NULL: nothing is written of statements */
	/* Of a connection to another front end; user NULL: anybody's. NULL: there are none. */
	bool (*kill_elsewhere)(void *arg, uint32_t id, bool connection, const char *user);
	void *kill_arg;
};

struct sql_session;
int sql_session_new(struct sql_server *server, uint32_t connection_id, const char *user,
                    const char *peer, struct sql_session **ret, struct err *err);
/* Copies the login's groups, from auth_verify_login(), into the session. */
void sql_session_set_groups(struct sql_session *s, const json_t *groups);
void sql_session_free(struct sql_session *s);
int sql_session_use(struct sql_session *s, const char *db,
                    struct err *err);                    /* COM_INIT_DB, handshake */
const char *sql_session_db(const struct sql_session *s); /* "" when none */
/* Runs one statement (the wire splits multi-statements by sql_split()). */
int sql_session_run(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err);

/* The same, and sql_split(), for what a client says in its sql_dialect. In Trino's a backslash escapes nothing. */
int sql_session_run_said(struct sql_session *s, struct str sql, struct sql_sink *sink,
                         struct err *err);
int sql_session_split(struct sql_session *s, struct str *rest, struct str *ret, struct err *err);
/* *sql becomes ours, and may lie in `to` then. */
int sql_session_translate(struct sql_session *s, struct str *sql, struct buf *to, struct err *err);
bool sql_session_speaks_trino(struct sql_session *s);
/* False if the session has set autocommit = 0 (driver.h). s may be NULL in both. */
bool sql_session_autocommits(struct sql_session *s);
bool sql_session_in_transaction(const struct sql_session *s);

/* Tells to->columns what the statement's result would have, without running it; nothing when there is no result, or its
 * columns are known only by running it. */
void sql_session_columns(struct sql_session *s, struct str sql, struct sql_sink *to);

/* Ends the running statement (error 1317), and with `connection` the session as well; from any thread. */
void sql_session_kill(struct sql_session *s, bool connection);
/* Whether the running statement, or with `connection` the session, was killed. */
bool sql_session_killed(struct sql_session *s, bool connection);
/* fn runs in the killer's thread, once a kill of the connection: it must only wake up the session's thread. */
void sql_session_on_kill(struct sql_session *s, void (*fn)(void *arg), void *arg);
/* COM_RESET_CONNECTION: variables as at the start; the database stays. */
void sql_session_reset(struct sql_session *s);
/* Calls told for the database (name NULL) and each tracked variable that changed since the last call; whether any did. */
typedef void (*sql_change_fn)(void *arg, const char *name, const char *value);
bool sql_session_changes(struct sql_session *s, sql_change_fn told, void *arg);
/* An integer system variable as the session sees it; absent when there is none. */
int64_t sql_session_int(struct sql_session *s, const char *variable, int64_t absent);
bool sql_session_bool(struct sql_session *s, const char *variable);
/* Returns whether SET NAMES has replaced the character set of the client's handshake. */
bool sql_session_has_declared_charset(struct sql_session *s);
/* Whether materialized views may answer its queries. */
bool sql_session_rewrites(struct sql_session *s);
/* Of a duration ("500ms", "30s", "1m", "2h", "30"), in ms. */
int64_t sql_session_ms(struct sql_session *s, const char *variable);

/* Copies the user's password hash ("*" + 40 hex digits, "" = none asked); false: no such user. */
enum { SQL_PASSWORD_HASH_MAX = 48 };
bool sql_server_password(struct sql_server *server, const char *user,
                         char out[SQL_PASSWORD_HASH_MAX]);
/* "*" and 40 hexadecimal digits, as meta keeps it; "" for "". */
void sql_password_hash(const char *password, char out[SQL_PASSWORD_HASH_MAX]);
/* The rules for a new password. */
int sql_password_check(struct sql_server *server, const char *user, const char *password,
                       struct err *err);
/* 1045 when its user was dropped, also when another has got his name. */
int sql_session_check_user(struct sql_session *s, struct err *err);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct sql_session, sql_session_free)

#endif
