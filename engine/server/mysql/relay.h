/* A client of an FE that does not lead: its connection is passed on, byte by byte, to the one that does, which sees the client's
 * address and speaks with it as with its own, TLS and passwords included.
 *
 * The way there: GET /rpc/v1/mysql on the leader's rpc_port with the cluster's token and X-Roost-Peer: the client's address; after
 * 101 the connection is the client's. Thread: the connection's. */
#ifndef ROOST_ENGINE_WIRE_RELAY_H
#define ROOST_ENGINE_WIRE_RELAY_H

#include "engine/server/mysql/conn.h"

/* Where the connection is served; false: here. True: it was served elsewhere, or refused, and is over. */
bool wire_relay(struct wire_conn *c, const struct wire_elsewhere *to);

#endif
