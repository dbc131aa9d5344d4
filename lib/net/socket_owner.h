/* The system user at the other end of a TCP connection on loopback. Thread: safe. */
#pragma once

#include <stdbool.h>

/* Returns whether the peer's socket is on loopback, is still open, and belongs to this process's user. Any failure gives false. */
bool http_peer_is_own_user(int fd);
