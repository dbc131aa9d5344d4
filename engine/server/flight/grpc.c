#include "engine/server/flight/grpc.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>

#include <nghttp2/nghttp2.h>

#include "engine/server/flight/proto.h"
#include "engine/server/mysql/handshake.h"
#include "lib/base/mem.h"
#include "lib/base/fd.h"
#include "lib/base/thread.h"
#include "lib/base/stack.h"

enum { SEND_BYTES = 256 * 1024, HEADER_MAX = 16 * 1024, TICK_MS = 500 };
/* For the client to read what has been sent, which a reset would discard, or to make the statement's next call. */
enum { LINGER_MS = 5000 };

struct connection {
	struct wire_io *io;
	flight_handler handler;
	void *arg;
	int wake;
	size_t sent;          /* of io->out */
	pthread_mutex_t lock; /* for the rest, and the streams */
	pthread_cond_t changed;
	nghttp2_session *h2;
	struct stream *streams[FLIGHT_CALLS_MAX];
	size_t request_bytes;
	int64_t idle_ms; /* 0 before a login */
	struct deadline until;
	bool lingers; /* it was busy while the FE stopped */
};

struct stream {
	struct flight_call call; /* first: cast back */
	struct connection *c;
	int32_t id;
	bool running, responded, finished, closed;
	struct buf message;
	size_t unsent; /* of the message and its frame's head */
	enum flight_status status;
	struct err err;
};

static nghttp2_nv header(const char *name, const char *value)
{
	return (nghttp2_nv){ (uint8_t *)name, (uint8_t *)value, strlen(name), strlen(value), 0 };
}

static int submit_trailers(struct stream *s)
{
	_cleanup_buf_ struct buf text = BUF_INIT(3 * sizeof(s->err.msg));
	autofree char *status = xasprintf("%u", s->status);
	size_t n = 0;
	for (const char *p = s->err.msg; s->status && *p && (n = wire_utf8_len(str_of(p)));)
		while (n--)
			(void)buf_addf(&text, "%%%02X", (uint8_t)*p++);
	const nghttp2_nv all[] = { header("grpc-status", status),
		                   header("grpc-message", buf_cstr(&text)) };
	return nghttp2_submit_trailer(s->c->h2, s->id, all, ARRAY_LEN(all));
}

static ssize_t provide(nghttp2_session *h2, int32_t id, uint8_t *to, size_t room, uint32_t *flags,
                       nghttp2_data_source *source, void *arg)
{
	struct stream *s = source->ptr;
	(void)h2, (void)id, (void)arg;
	if (!s->unsent && !s->finished)
		return NGHTTP2_ERR_DEFERRED;
	if (!s->unsent) {
		*flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
		return submit_trailers(s) < 0 ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
	}
	const size_t len = s->message.len, n = room < s->unsent ? room : s->unsent;
	size_t head = 0;
	for (; head < n && s->unsent - head > len; head++)
		to[head] = (uint8_t)(len >> 8 * (s->unsent - head - len - 1));
	if (n > head)
		memcpy(to + head, s->message.p + (len - (s->unsent - head)), n - head);
	s->unsent -= n;
	if (!s->unsent)
		pthread_cond_broadcast(&s->c->changed);
	return (ssize_t)n;
}

/* Under the lock, after the stream got a message or finished. */
static void respond(struct stream *s)
{
	const nghttp2_nv all[] = { header(":status", "200"),
		                   header("content-type", "application/grpc"),
		                   header("authorization", str_of(s->call.bearer).p) };
	if (!s->closed && s->responded)
		(void)nghttp2_session_resume_data(s->c->h2, s->id);
	else if (!s->closed)
		(void)nghttp2_submit_response(s->c->h2, s->id, all,
		                              ARRAY_LEN(all) - !s->call.bearer,
		                              &(nghttp2_data_provider){ { .ptr = s }, provide });
	s->responded = true;
	(void)eventfd_write(s->c->wake, 1);
}

int flight_send(struct flight_call *call, struct buf *message, struct err *err)
{
	struct stream *s = (struct stream *)call;
	if (message->overflow)
		return err_set(err, -E2BIG, "The response exceeds %zu bytes", message->max);
	pthread_mutex_lock(&s->c->lock);
	for (size_t before = 0; s->unsent && s->unsent != before && !s->closed;) {
		const struct timespec by = clock_timespec(deadline_in(call->write_ms).at_ms);
		before = s->unsent;
		while (s->unsent && !s->closed &&
		       pthread_cond_clockwait(&s->c->changed, &s->c->lock, CLOCK_MONOTONIC, &by) ==
		               0)
			;
	}
	int rc = s->closed ? err_set(err, -ECANCELED, "The call was cancelled")
	         : s->unsent
	                 ? err_set(err, -ETIMEDOUT, "The client read nothing for net_write_timeout")
	                 : 0;
	if (rc == 0) {
		const struct buf spare = s->message;
		s->message = *message;
		s->unsent = FLIGHT_FRAME_HEAD + message->len;
		*message = (struct buf){ .p = spare.p, .cap = spare.cap, .max = message->max };
		respond(s);
	}
	pthread_mutex_unlock(&s->c->lock);
	return rc;
}

bool flight_call_cancelled(struct flight_call *call)
{
	struct stream *s = (struct stream *)call;
	pthread_mutex_lock(&s->c->lock);
	bool closed = s->finished ? !s->c->h2 : s->closed;
	pthread_mutex_unlock(&s->c->lock);
	return closed;
}

void flight_call_trust(struct flight_call *call, int64_t idle_ms)
{
	struct connection *c = ((struct stream *)call)->c;
	pthread_mutex_lock(&c->lock);
	c->idle_ms = idle_ms;
	c->until = deadline_in(idle_ms);
	pthread_mutex_unlock(&c->lock);
}

static void finish(struct stream *s, enum flight_status status)
{
	s->status = s->finished ? s->status : status;
	s->finished = true;
	respond(s);
}

void flight_call_finish(struct flight_call *call)
{
	struct stream *s = (struct stream *)call;
	pthread_mutex_lock(&s->c->lock);
	finish(s, FLIGHT_OK);
	pthread_mutex_unlock(&s->c->lock);
}

static void *call_main(void *arg)
{
	struct stream *s = arg;
	struct connection *c = s->c;
	const enum flight_status status = c->handler(c->arg, &s->call, &s->err);
	pthread_mutex_lock(&c->lock);
	s->running = false;
	finish(s, status);
	pthread_cond_broadcast(&c->changed);
	pthread_mutex_unlock(&c->lock);
	return NULL;
}

/* Frees the streams that have ended, and returns the number of others. */
static size_t reap(struct connection *c)
{
	size_t left = 0;
	for (size_t i = 0; i < FLIGHT_CALLS_MAX; i++) {
		struct stream *s = c->streams[i];
		if (s && s->running && c->idle_ms)
			c->until = deadline_in(c->idle_ms);
		if (!s || s->running || !s->closed) {
			left += s != NULL;
			continue;
		}
		c->request_bytes -= s->call.request.len;
		buf_free(&s->call.request);
		buf_free(&s->message);
		free(s->call.path);
		free(s->call.database);
		mem_free_secret(s->call.authorization);
		mem_free_secret(s->call.bearer);
		free(TAKE_PTR(c->streams[i]));
	}
	return left;
}

static int on_begin(nghttp2_session *h2, const nghttp2_frame *frame, void *arg)
{
	struct connection *c = arg;
	if (frame->headers.cat != NGHTTP2_HCAT_REQUEST)
		return 0;
	if (reap(c) == FLIGHT_CALLS_MAX) /* cancelled calls that still run count, too */
		return nghttp2_submit_rst_stream(h2, 0, frame->hd.stream_id,
		                                 NGHTTP2_REFUSED_STREAM);
	struct stream **s = c->streams;
	while (*s)
		s++;
	*s = xmalloc(sizeof(**s));
	**s = (struct stream){ { .request = BUF_INIT(FLIGHT_REQUESTS_MAX),
		                 .write_ms = WIRE_NET_TIMEOUT_MS },
		               .c = c,
		               .id = frame->hd.stream_id };
	return nghttp2_session_set_stream_user_data(h2, (*s)->id, *s);
}

static int on_header(nghttp2_session *h2, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_len, const uint8_t *value, size_t len, uint8_t flags, void *arg)
{
	struct flight_call *call = nghttp2_session_get_stream_user_data(h2, frame->hd.stream_id);
	const struct str key = { (const char *)name, name_len };
	(void)flags, (void)arg;
	if (!call)
		return 0;
	len = len < HEADER_MAX ? len : HEADER_MAX; /* a truncated token fails with a status */
	char **to = str_eqs(key, ":path")           ? &call->path
	            : str_eqs(key, "authorization") ? &call->authorization
	            : str_eqs(key, "database")      ? &call->database
	                                            : NULL;
	if (to) {
		mem_free_secret(*to);
		*to = xstrndup((const char *)value, len);
	}
	return 0;
}

static int on_data(nghttp2_session *h2, uint8_t flags, int32_t id, const uint8_t *data, size_t len,
                   void *arg)
{
	struct connection *c = arg;
	struct flight_call *call = nghttp2_session_get_stream_user_data(h2, id);
	(void)flags;
	if (!call)
		return 0;
	call->request.overflow |=
		c->request_bytes + len > (c->idle_ms ? FLIGHT_REQUESTS_MAX : FLIGHT_ANONYMOUS_MAX);
	if (buf_add(&call->request, data, len) == 0)
		c->request_bytes += len;
	return 0;
}

static int on_frame(nghttp2_session *h2, const nghttp2_frame *frame, void *arg)
{
	struct stream *s = nghttp2_session_get_stream_user_data(h2, frame->hd.stream_id);
	(void)arg;
	if (!s || frame->hd.type > NGHTTP2_HEADERS || !(frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
		return 0;
	s->running = thread_detached(call_main, s, STACK_STATEMENT_BYTES) == 0;
	return s->running ? 0 : nghttp2_submit_rst_stream(h2, 0, s->id, NGHTTP2_REFUSED_STREAM);
}

static int on_close(nghttp2_session *h2, int32_t id, uint32_t code, void *arg)
{
	struct stream *s = nghttp2_session_get_stream_user_data(h2, id);
	(void)code;
	if (s)
		s->closed = true;
	return pthread_cond_broadcast(&((struct connection *)arg)->changed);
}

static bool start(struct connection *c)
{
	const nghttp2_settings_entry settings = { NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
		                                  FLIGHT_CALLS_MAX };
	nghttp2_session_callbacks *callbacks = NULL;
	if (c->wake < 0 || nghttp2_session_callbacks_new(&callbacks) < 0)
		return false;
	nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
	int rc = nghttp2_session_server_new(&c->h2, callbacks, c);
	nghttp2_session_callbacks_del(callbacks);
	return rc == 0 && nghttp2_submit_settings(c->h2, 0, &settings, 1) == 0;
}

/* Tells the client that a call that is on its way can be retried (RFC 9113, 6.8). It does not wait for the socket. */
static void send_goaway(struct connection *c)
{
	const uint8_t *data = NULL;
	short events = 0;
	if (nghttp2_session_terminate_session(c->h2, NGHTTP2_NO_ERROR) < 0)
		return;
	const ssize_t n = nghttp2_session_mem_send(c->h2, &data);
	if (n > 0)
		(void)wire_transmit(c->io, (const char *)data, (size_t)n, &events);
}

/* The kernel can hold megabytes of a finished call for a slow client. */
static bool has_unsent(const struct connection *c)
{
	int bytes = 0;
	return c->io->out.len || (ioctl(c->io->fd, TIOCOUTQ, &bytes) == 0 && bytes > 0);
}

/* Passes input to nghttp2 and collects its output. False: the connection is over. */
static bool process(struct connection *c, const uint8_t *input, size_t len, bool draining)
{
	struct buf *out = &c->io->out;
	const uint8_t *data = NULL;
	if (c->sent == out->len)
		c->sent = out->len = 0;
	pthread_mutex_lock(&c->lock);
	ssize_t n = len ? nghttp2_session_mem_recv(c->h2, input, len) : 0;
	while (n >= 0 && out->len < SEND_BYTES && (n = nghttp2_session_mem_send(c->h2, &data)) > 0)
		(void)buf_add(out, data, (size_t)n);
	const bool has_calls = reap(c);
	if (draining && (has_calls || len || has_unsent(c))) {
		c->until = deadline_in(LINGER_MS);
		c->lingers = true;
	} else if (draining) {
		c->until = deadline_min(c->until, deadline_in(c->lingers ? LINGER_MS : TICK_MS));
	}
	bool alive = n >= 0 && !deadline_passed(c->until) &&
	             (out->len || nghttp2_session_want_read(c->h2));
	if (!alive && n >= 0 && !out->len)
		send_goaway(c);
	pthread_mutex_unlock(&c->lock);
	return alive;
}

static void pump(struct connection *c, const _Atomic bool *draining)
{
	uint8_t input[16 * 1024];
	for (struct buf *out = &c->io->out;;) {
		short reads = 0, writes = 0;
		ssize_t got = wire_receive(c->io, input, sizeof(input), &reads), put = 0;
		if (got == 0 || (got < 0 && errno != EAGAIN) ||
		    !process(c, input, got > 0 ? (size_t)got : 0, *draining))
			return;
		if (out->len &&
		    (put = wire_transmit(c->io, out->p + c->sent, out->len - c->sent, &writes)) <
		            0 &&
		    errno != EAGAIN)
			return;
		c->sent += put > 0 ? (size_t)put : 0;
		struct pollfd fds[] = { { c->io->fd, (short)(reads | writes), 0 },
			                { c->wake, POLLIN, 0 } };
		if (got < 0 && put <= 0 && poll(fds, ARRAY_LEN(fds), TICK_MS) > 0 && fds[1].revents)
			(void)eventfd_read(c->wake, &(eventfd_t){ 0 });
	}
}

void flight_serve(struct wire_io *io, const _Atomic bool *draining, flight_handler handler,
                  void *arg)
{
	struct connection c = { io,
		                handler,
		                arg,
		                .wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
		                .lock = PTHREAD_MUTEX_INITIALIZER,
		                .changed = PTHREAD_COND_INITIALIZER,
		                .until = deadline_in(WIRE_NET_TIMEOUT_MS) };
	if (start(&c))
		pump(&c, draining);
	pthread_mutex_lock(&c.lock);
	for (size_t i = 0; i < FLIGHT_CALLS_MAX; i++)
		if (c.streams[i])
			c.streams[i]->closed = true;
	nghttp2_session_del(TAKE_PTR(c.h2));
	pthread_cond_broadcast(&c.changed);
	while (reap(&c))
		pthread_cond_wait(&c.changed, &c.lock);
	pthread_mutex_unlock(&c.lock);
	fd_closep(&c.wake);
}
