/* IP addresses as text. Thread: safe. */
#ifndef ROOST_NET_ADDRESS_H
#define ROOST_NET_ADDRESS_H

#include <stdbool.h>

/* 127.0.0.1 or ::1. Service meshes forward remote clients from other loopback addresses. */
bool http_is_localhost(const char *address);
/* Returns whether the host is localhost or any loopback address. A port may follow, as in a Host header. */
bool http_is_loopback(const char *host);

#endif
