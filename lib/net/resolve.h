/* Name resolution with a deadline: getaddrinfo() has none, and libmariadb retries it for half a minute.
 *
 * Thread: safe. An abandoned lookup continues on its own thread. Beyond HTTP_LOOKUPS_MAX of them, a lookup fails at once with
 * -ETIMEDOUT. */
#ifndef ROOST_NET_RESOLVE_H
#define ROOST_NET_RESOLVE_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>

#include "lib/base/clock.h"
#include "lib/base/err.h"

enum { HTTP_ADDRESSES_MAX = 8, HTTP_LOOKUPS_MAX = 32 };

struct http_addresses {
	size_t n;
	char text[HTTP_ADDRESSES_MAX][INET6_ADDRSTRLEN];
};

/* An address is its own answer. should_stop may be NULL; asked a few times a second, true ends it with -ECANCELED.
 * -ETIMEDOUT; -ENOENT when there is no such name; -EHOSTUNREACH when the resolver fails. */
int http_resolve(const char *host, struct deadline by, bool (*should_stop)(void *arg), void *arg,
                 struct http_addresses *ret, struct err *err);

#endif
