/* Tells a broken network from a slow server. The peer's kernel answers a probe, so load does not make one fail. Thread: safe. */
#ifndef ROOST_NET_HTTP_PROBE_H
#define ROOST_NET_HTTP_PROBE_H

#include <stdbool.h>

#include "lib/base/clock.h"
#include "lib/base/str.h"

enum http_probe {
	HTTP_PROBE_OPEN,
	HTTP_PROBE_ABSENT, /* the port is closed, or the resolver says that there is no such name */
	HTTP_PROBE_SILENT, /* no answer in time, no route, or no resolver */
};
/* Opens a TCP connection, without a proxy, and closes it. */
enum http_probe http_probe(const char *host_port, struct deadline by);

/* Called when a call with `watched` cannot connect, and repeatedly while it transfers nothing. It must not block. Calls that may use
 * a proxy are not reported. There is one for the process. */
typedef void (*http_stall_fn)(const char *host_port, bool external);
void http_on_stall(http_stall_fn fn);

#endif
