/* Internals of struct meta_peers, for peers*.c only. */
#ifndef ROOST_ENGINE_META_PEERS_PRIV_H
#define ROOST_ENGINE_META_PEERS_PRIV_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/catalog/meta/peers.h"
#include "engine/catalog/meta/peers_tls.h"
#include "lib/base/vec.h"
#include "lib/net/http_client.h"
#include "lib/net/http_server.h"

struct meta_peers_client {        /* connections, and what they trust */
	struct http_client *http; /* NULL: none yet */
	uint64_t version;
};

struct line { /* to one peer */
	struct meta_peers *peers;
	uint64_t id;
	char address[META_ADDRESS_MAX];
	struct buf waiting;
	pthread_cond_t some;
	pthread_t thread;
};

struct meta_peers {
	struct meta_peers_config config;
	char *token_file, *self, *key_file;
	struct meta_peers_tls *tls;
	struct http_server *server;
	struct http_route routes[6];
	pthread_mutex_t lock;
	VEC(struct line *) lines;
	bool stop;
	atomic_bool stopping;
	atomic_int held;
	pthread_cond_t idle;
	VEC(struct meta_peers_client) clients; /* between two questions */
};

/* peers_call.c: with the cluster's token, over TLS. */
int meta_peers_call(struct meta_peers *p, struct meta_peers_client *http, const char *address,
                    const char *path, struct http_call *c, struct http_reply *reply,
                    struct err *err);
void meta_peers_client_free(struct meta_peers_client *http);

#endif
