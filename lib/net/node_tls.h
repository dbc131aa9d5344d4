/* TLS for the HTTP clients and servers of an FE or a worker. Thread: safe. */
#ifndef ROOST_NET_NODE_TLS_H
#define ROOST_NET_NODE_TLS_H

#include "lib/base/tls_mode.h"
#include "lib/net/http_client.h"
#include "lib/net/http_server.h"

extern struct tls_node http_node_settings; /* written only before other threads start */

/* For every client that calls another node; NULL: clear text. */
const struct http_tls *http_node_tls(void);
/* for_users: the port also answers probes and scrapes, which may come in clear text. */
void http_node_server(struct http_server_config *config, bool for_users);
/* "http://" or "https://", for a URL that sends the client of r to another node. */
const char *http_node_scheme(const struct http_req *r);

#endif
