/* Streams a request to another server, and returns its response to the client.
 *
 * The body is read only after the upstream server accepts the headers, and no faster than it reads. If the client disconnects, the upstream
 * request is aborted, so a truncated body never looks complete. Limits: 2 MiB of response; 256 requests per process, each with a thread. */
#ifndef ROOST_NET_HTTP_PROXY_H
#define ROOST_NET_HTTP_PROXY_H

#include "lib/net/http_client.h"
#include "lib/net/http_server.h"
#include "lib/net/socket_owner.h"

/* With a valid bearer token in HTTP_RELAY, HTTP_PEER replaces the address that http_req_peer() returns. */
#define HTTP_PEER "X-Roost-Peer"
#define HTTP_RELAY "X-Roost-Relay"

/* What `choose` is given, and fills in. */
struct http_proxy_choice {
	bool (*gone)(void *arg); /* whether the client has left */
	void *arg;
	char *url, *context;      /* malloc'd; they replace the configuration's */
	struct http_reply *reply; /* the response, if url stays NULL */
};

struct http_proxy_config {
	const char *url, *token, *context; /* copied */
	const struct http_tls *tls;        /* static, or NULL */
	struct deadline by;
	/* Edits the response, or writes one if `failure` is set. Called on any thread. */
	void (*finish)(const char *context, const struct err *failure, struct http_reply *reply);
	/* Optional: chooses the upstream server on the request's own thread, so it may block. Called once if the proxy starts. */
	void (*choose)(void *arg, struct http_proxy_choice *choice);
	void *choose_arg;
};

/* Call it in on_head of a route whose other callbacks are the three below. false: too many are running; answer the request. */
bool http_proxy_start(struct http_req *r, const struct http_proxy_config *config, void **state);
int http_proxy_piece(void *arg, struct http_req *r, void *state, const char *data, size_t len);
void http_proxy_end(void *arg, struct http_req *r, void *state);
void http_proxy_free(void *arg, void *state);
/* Waits for the threads, which end within a second of their server. */
void http_proxy_join(struct deadline by);

#endif
