/* One gRPC connection, on nghttp2. A call's handler starts when its whole request has arrived.
 *
 * Thread: one serves the socket, and each call has its own. Limits: FLIGHT_CALLS_MAX calls, with FLIGHT_REQUESTS_MAX bytes of
 * requests together. Until flight_call_trust(), a connection lasts a minute and can hold FLIGHT_ANONYMOUS_MAX bytes. */
#ifndef ROOST_ENGINE_FLIGHT_GRPC_H
#define ROOST_ENGINE_FLIGHT_GRPC_H

#include "engine/server/mysql/packet.h"

enum {
	FLIGHT_CALLS_MAX = 64,
	FLIGHT_REQUESTS_MAX = 32 * 1024 * 1024,
	FLIGHT_ANONYMOUS_MAX = 1024 * 1024
};

enum flight_status {
	FLIGHT_OK = 0,
	FLIGHT_CANCELLED = 1,
	FLIGHT_INVALID_ARGUMENT = 3,
	FLIGHT_DEADLINE_EXCEEDED = 4,
	FLIGHT_NOT_FOUND = 5,
	FLIGHT_PERMISSION_DENIED = 7,
	FLIGHT_RESOURCE_EXHAUSTED = 8,
	FLIGHT_UNIMPLEMENTED = 12,
	FLIGHT_INTERNAL = 13,
	FLIGHT_UNAVAILABLE = 14,
	FLIGHT_UNAUTHENTICATED = 16,
};

struct flight_call {
	char *path, *authorization, *database; /* request headers, or NULL */
	struct buf request;                    /* framed messages */
	char *bearer;     /* the response's authorization header, malloc'd; or NULL */
	int64_t write_ms; /* how long the client may read nothing */
};

typedef enum flight_status (*flight_handler)(void *arg, struct flight_call *call, struct err *err);
/* Returns when the connection and all its calls have ended. Once *draining is set, that is as soon as it has no call. */
void flight_serve(struct wire_io *io, const _Atomic bool *draining, flight_handler handler,
                  void *arg);

/* Waits until the client has room for the previous message, then queues this one and empties the buffer. */
int flight_send(struct flight_call *call, struct buf *message, struct err *err);
/* Ends the response with FLIGHT_OK while the handler goes on. Only the end of the connection cancels the call afterwards. */
void flight_call_finish(struct flight_call *call);
bool flight_call_cancelled(struct flight_call *call);
/* The client has logged in; its connection may be idle for so long. */
void flight_call_trust(struct flight_call *call, int64_t idle_ms);

#endif
