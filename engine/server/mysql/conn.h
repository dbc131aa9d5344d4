/* One client connection, from greeting to end, on a thread of its own while it is not idle.
 *
 * Thread: its own; wire.c only touches what its lock guards (list links, busy). */
#ifndef ROOST_ENGINE_WIRE_CONN_H
#define ROOST_ENGINE_WIRE_CONN_H

#include <sys/socket.h>

#include "engine/server/mysql/auth.h"
#include "engine/server/mysql/packet.h"
#include "engine/server/mysql/stmt.h"
#include "engine/server/mysql/wire.h"
#include "lib/base/vec.h"

enum {
	WIRE_HANDSHAKE_MS = 60 * 1000,  /* a client on a machine with too much work answers late */
	WIRE_HANDSHAKE_MAX = 64 * 1024, /* bytes of a packet before the login */
	WIRE_STMTS_MAX = 1024,
	WIRE_CURSORS_MAX = 32,
	WIRE_STMTS_BYTES_MAX = 64 * 1024 * 1024,
};

struct wire_conn {
	struct wire_conn *next, *prev; /* wire.c's list, under its lock */
	bool busy;                     /* under the same lock */
	bool here, leaves;       /* under the same lock: served by this FE; only until it is idle */
	void (*gone)(void *arg); /* of one that was passed on */
	void *gone_arg;
	struct wire *wire;
	struct sql_server *server;
	const char *version;
	struct wire_io io;
	struct buf in;
	uint32_t id, caps;
	uint8_t collation; /* of the handshake */
	char user[64] /* whom the last login was for */, peer[64];
	bool own_user; /* The client is a process of the FE's system user, on loopback. */
	bool parked;   /* under the same lock */
	struct deadline idle_until; /* wait_timeout */

	char scramble[WIRE_SCRAMBLE_LEN + 1];
	bool opened_clear;           /* its hello named mysql_clear_password */
	bool only_sha2;              /* it has no mysql_native_password */
	struct sql_session *session; /* NULL before the login */
	VEC(struct wire_stmt *) stmts;
	size_t stmt_bytes;
	uint32_t last_stmt;
};

/* Talks until the client or the server ends it; frees all but the struct and the descriptor. True: it is only idle, and
 * is to be run again when the socket has something, or is shut down at idle_until. */
bool wire_conn_run(struct wire_conn *c);

/* Makes c->session of user, or 1045. response: to c->scramble, as the client sent it unasked; asked: it is one of
 * mysql_native_password, else another is asked for. */
int wire_login(struct wire_conn *c, const char *user, struct str response, bool asked,
               struct deadline by, struct err *err);
void wire_conn_drop_stmts(struct wire_conn *c);

/* Single packets, flushed. Negative: the connection is gone. */
int wire_send_ok(struct wire_conn *c);
int wire_send_failure(struct wire_conn *c, const struct err *err);

/* In wire.c: a command begins (false: the server is stopping) and ends. */
bool wire_conn_begin(struct wire_conn *c);
void wire_conn_end(struct wire_conn *c);
void wire_name_peer(const struct sockaddr_storage *sa, socklen_t len, char out[64]);
size_t wire_uptime_s(const struct wire *w);
struct wire_sha2 *wire_sha2_of(const struct wire *w);
bool wire_tls_forced(const struct wire *w);
struct wire_tls *wire_tls_of(const struct wire *w);

#endif
