/* The MySQL 8 protocol on the FE's query_port: any MySQL client talks to sql/ through here.
 *
 * Thread: one thread accepts, one thread per active connection, so that a query may wait for slots, workers or a slow client in
 * straight code; wire_start() and wire_stop() from the program's main thread, the others from any. Ownership: config is
 * copied, its pointers are borrowed until wire_stop() returned. Limits: max_connections (error 1040 beyond),
 * WIRE_PACKET_MAX bytes a packet, 10 s for a handshake, wait_timeout (8 h) for an idle connection.
 * Auth: mysql_native_password, to which clients that open with another method are switched; caching_sha2_password for those
 * that have no other. */
#ifndef ROOST_ENGINE_WIRE_WIRE_H
#define ROOST_ENGINE_WIRE_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "engine/sql/session/session.h"
#include "lib/base/err.h"

enum { WIRE_PACKET_MAX = 64 * 1024 * 1024, WIRE_CONNECTIONS_DEFAULT = 4096 };

/* Where several FEs have one catalog: who serves a client. */
struct wire_place {
	char host[256];
	int port;
};
enum { WIRE_HERE = 0, WIRE_THERE = 1 };
struct wire_elsewhere {
	/* WIRE_THERE: at the rpc_port of *ret. Negative: nobody, as err says. May wait for a leader. */
	int (*where)(void *arg, struct wire_place *ret, struct err *err);
	const char *token_file;
	void *arg;
};

struct wire;
struct wire_config {
	const char *listen_address; /* NULL or "": every address, IPv6 and IPv4 */
	int port;                   /* 0: any free one, see wire_port() */
	unsigned max_connections;   /* qe_max_connection; 0: WIRE_CONNECTIONS_DEFAULT */
	struct sql_server *server;  /* its `connections` is made here when NULL */
	const char *version;        /* of the handshake: "8.0.33-roost-0.1.0" */
	const char *tls_location, *tls_password, *tls_authorities; /* see tls.h; NULL: no TLS */
	struct wire_elsewhere elsewhere;                           /* where NULL: always here */
	bool tls_forced;                                           /* ssl_force_secure_transport */
	uint32_t first_id; /* connections are numbered from here on */
};

int wire_start(const struct wire_config *config, struct wire **ret, struct err *err);
/* Accepts no more, closes idle connections at once and the others as their statement ends, for at most grace_ms; then
 * kills what is left and frees. Returns how many statements were killed. */
size_t wire_stop(struct wire *w, int64_t grace_ms);

/* A client that another FE passes on: the descriptor is taken over; gone() runs when the connection is over, also after a
 * refusal. */
void wire_adopt(struct wire *w, int fd, const char *peer, bool own_user, void (*gone)(void *arg),
                void *arg);
/* Another FE leads: connections that are served here end, idle ones at once and the others with their statement. */
void wire_move(struct wire *w);

int wire_port(const struct wire *w);
size_t wire_connections(struct wire *w); /* open now */
uint32_t wire_next_id(struct wire *w);   /* a connection's, for a session that comes another way */
struct sql_server *wire_server(const struct wire *w);

#endif
