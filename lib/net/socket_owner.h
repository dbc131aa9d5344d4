/* The system user at the other end of a TCP connection on loopback. Thread: safe. */
#pragma once

#include <stdbool.h>

/* This HTTP header, or MySQL connection attribute, declares that the socket's owner acts for someone else. A relay adds it unless its client is
 * the owner. So does each connection to an address that a user has chosen, such as a catalog's. */
#define HTTP_OTHER_USER "X-Roost-Other-User"

/* Returns whether the peer's socket is on loopback, is still open, and belongs to this process's user. Any failure gives false. */
bool http_peer_is_own_user(int fd);
