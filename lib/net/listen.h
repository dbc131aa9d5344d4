/* A non-blocking TCP listener. Thread: safe. */
#ifndef ROOST_NET_LISTEN_H
#define ROOST_NET_LISTEN_H

#include "lib/base/err.h"

/* address NULL, "" or "::": all IPv4 and IPv6 addresses. key: the port's configuration key, for errors. */
int http_listen(const char *key, const char *address, int port, int *ret_fd, struct err *err);

#endif
