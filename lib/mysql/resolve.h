/* Name resolution with a deadline: getaddrinfo() has none, and libmariadb retries it for half a minute.
 *
 * Thread: safe. An abandoned lookup continues on its own thread. Beyond MYSQLC_LOOKUPS_MAX of them, a lookup fails at once with
 * -ETIMEDOUT. */
#ifndef ROOST_MYSQL_RESOLVE_H
#define ROOST_MYSQL_RESOLVE_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>

#include "lib/base/clock.h"
#include "lib/base/err.h"

enum { MYSQLC_ADDRESSES_MAX = 8, MYSQLC_LOOKUPS_MAX = 32 };

struct mysqlc_addresses {
	size_t n;
	char text[MYSQLC_ADDRESSES_MAX][INET6_ADDRSTRLEN];
};

/* An address is its own answer. should_stop may be NULL; asked a few times a second, true ends it with -ECANCELED.
 * -ETIMEDOUT; -ECONNREFUSED when there is no such name. */
int mysqlc_resolve(const char *host, struct deadline by, bool (*should_stop)(void *arg), void *arg,
                   struct mysqlc_addresses *ret, struct err *err);

#endif
