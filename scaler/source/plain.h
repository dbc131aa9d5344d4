/* A minimal HTTP client for polling thousands of servers. It needs only a socket for each, whereas libcurl keeps 2.5 KiB.
 *
 * It handles http://, one address, and 200 with Content-Length on a persistent connection. Anything else is -EPROTO or
 * -ECONNRESET, and the caller falls back to lib/net. The first request always uses lib/net, which resolves the address.
 * Thread: one for each struct source_plain. Ownership: the caller owns the sockets, and the reply and tag until they are returned.
 * Limits: SOURCE_PLAIN_HEAD bytes of headers; the reply's buffer limits the body. Source: RFC 9112. */
#ifndef ROOST_SCALER_SOURCE_PLAIN_H
#define ROOST_SCALER_SOURCE_PLAIN_H

#include "lib/net/http_client.h"

enum { SOURCE_PLAIN_HEAD = 4096 };

struct source_plain;
int source_plain_new(struct source_plain **ret, struct err *err);
void source_plain_free(struct source_plain *p); /* calls under way are forgotten */

/* A connection to "10.0.0.1:8030" or "[::1]:8030", which has until the first call to be there; -1: there is none. */
int source_plain_connect(const char *peer);

/* Negative: nothing is under way. The body goes into reply, whose buffer has its maximum. */
int source_plain_ask(struct source_plain *p, int fd, const struct http_call *call,
                     struct http_reply *reply, void *tag);
size_t source_plain_busy(const struct source_plain *p);
/* A call that is over: 0, or why there is no answer: -ETIMEDOUT, or what lib/net may know better. SOURCE_PLAIN_NONE: none is over
 * within wait_ms. After anything but 0 the socket is of no use. */
enum { SOURCE_PLAIN_NONE = 1 };
int source_plain_next(struct source_plain *p, int64_t wait_ms, void **ret_tag);

/* Of what has come so far: 0: a whole answer, whose body begins at *ret_body; SOURCE_PLAIN_NONE: there is more to come; -EPROTO:
 * it is not the plain case. */
int source_plain_whole(struct str text, size_t *ret_body);

DEFINE_CLEANUP(struct source_plain, source_plain_free)

#endif
