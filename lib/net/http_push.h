/* Pushes text to many watchers over WebSocket, with libwebsockets.
 *
 * http_server.h reads the upgrade request, and libwebsockets then adopts the socket.
 * Thread: its own; http_push_take() from any handler. A message is built once for all watchers of a kind, and only if there are
 * any.
 * Limits: the number of watchers (more get 503). Each has at most one message in flight, so a slow one misses messages. A watcher
 * is disconnected after stall_ms without progress, after an unanswered ping, after life_ms, or if it sends a message. */
#ifndef ROOST_NET_HTTP_PUSH_H
#define ROOST_NET_HTTP_PUSH_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/err.h"

struct http_push;
struct http_req;

enum { HTTP_PUSH_KINDS = 2 };

struct http_push_config {
	unsigned watchers;                       /* 0: 64 */
	int64_t every_ms;                        /* 0: 1000 */
	int64_t stall_ms;                        /* 0: 10,000 */
	int64_t life_ms;                         /* 0: 600,000 */
	char *(*text)(void *arg, unsigned kind); /* malloc'd UTF-8 */
	/* Asked before each message; false closes the connection. NULL: always true. */
	bool (*allowed)(void *arg, const char *identity);
	void *arg;
};
int http_push_start(const struct http_push_config *config, struct http_push **ret, struct err *err);
/* Ends all connections, before http_server_stop() of the server that they came from; requests get 503 from then on. */
void http_push_stop(struct http_push *p);
void http_push_free(struct http_push *p); /* when that has stopped */
/* Answers an upgrade request, also when it is none (400). kind: below HTTP_PUSH_KINDS. identity is copied. */
void http_push_take(struct http_push *p, struct http_req *r, unsigned kind, const char *identity);

#endif
