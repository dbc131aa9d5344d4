/* What front ends send each other on their edit_log_port: HTTP over TLS, with the cluster's token.
 *
 * TLS with a key made of the token (peers_tls.h), so that each knows the other.
 * GET  /rpc/v1/raft/tls       200, in clear text and without the token: a probe of the port. 0.4.7 uses TLS only after this answer
 * POST /rpc/v1/raft           raft's messages (engine/catalog/raft/wire.h); X-Roost-Cluster: its id; X-Roost-From: host:edit_log_port
 * GET  /rpc/v1/raft/snapshot  the newest snapshot's file
 * GET  /rpc/v1/raft/applied   how much of the log the asker has to apply (what is committed), as text; 421: another leads
 * POST /rpc/v1/raft/ask       {v, do, p} -> {v, rc, message?, applied, r?}: see forward.h; 421: another leads
 * POST /rpc/v1/raft/hello     {v, id, host, edit_log_port, http_port, query_port, rpc_port, start_ts, version} of an FE that has
 *                             started -> {v, cluster_id}; 421 {v, leader:"host:port"}: ask there; 404: nobody has added it
 * Thread: safe. One thread a peer sends; what a peer does not take is dropped, as raft says it again. Names are looked up with each
 * new connection, so that an FE may come back under another address. */
#ifndef ROOST_ENGINE_META_PEERS_H
#define ROOST_ENGINE_META_PEERS_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

enum { META_ADDRESS_MAX = 256 + 16 };

struct meta_peers;
struct meta_peers_config {
	const char *listen_address;
	int port;
	const char *token_file;
	const char *dir;                  /* for its key */
	const char *self;                 /* "host:edit_log_port" */
	int64_t (*cluster_id)(void *arg); /* 0: not known yet */
	/* A body of messages: the status of the answer. 410: the sender was dropped from the cluster; 412: it is of an earlier
	 * generation (quorum.h). */
	int (*on_messages)(void *arg, struct str body, const char *from);
	void (*on_refused)(void *arg, int status); /* another answers so to this one */
	int (*open_snapshot)(void *arg, int *ret_fd, uint64_t *ret_len, struct err *err);
	int64_t (*committed)(void *arg); /* -1: this one does not lead */
	/* Status and answer; each runs in a thread of its own. */
	int (*on_hello)(void *arg, const json_t *hello, json_t **ret);
	int (*on_ask)(void *arg, const json_t *question, json_t **ret);
	void *arg;
};
int meta_peers_start(const struct meta_peers_config *config, struct meta_peers **ret,
                     struct err *err);
void meta_peers_stop(struct meta_peers *p);
/* To the FE whose disk has this id; address: as it is known now. Never waits. */
void meta_peers_send(struct meta_peers *p, uint64_t id, const char *address, struct str message);
struct meta_peers_wait {
	struct deadline by;
	bool (*give_up)(void *arg); /* polled; may be NULL */
	void *arg;
};
/* -ESTALE: of an earlier generation; -EPERM: not added; -EAGAIN: ask at ret_leader ("" when nobody leads). */
int meta_peers_hello(struct meta_peers *p, const char *address, const json_t *hello,
                     const struct meta_peers_wait *wait, char ret_leader[META_ADDRESS_MAX],
                     struct err *err);
int meta_peers_fetch(struct meta_peers *p, const char *address, struct buf *out, struct err *err);
/* How much a leader has committed: META_PEER_ELSEWHERE when it is none. */
enum { META_PEER_ELSEWHERE = 1 };
int meta_peers_committed(struct meta_peers *p, const char *address, struct deadline by,
                         int64_t *ret, struct err *err);
/* question: {v, do, p}. once: nothing is ever sent twice, so that -ECONNREFUSED and -EHOSTUNREACH mean that nothing was done. */
int meta_peers_request(struct meta_peers *p, const char *address, const json_t *question, bool once,
                       const struct meta_peers_wait *wait, json_t **ret, struct err *err);
/* Whether that FE answers; on a connection of its own, so that a timeout closes none that is kept. */
int meta_peers_probe(struct meta_peers *p, const char *address, struct deadline by,
                     struct err *err);

#endif
