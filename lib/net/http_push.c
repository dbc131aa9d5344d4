#include "lib/net/http_push.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/socket.h>

#include <libwebsockets.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/net/http_server.h"

enum {
	KEY_LEN = 24, /* Sec-WebSocket-Key: 16 bytes in base64 */
	SEND_BUFFER = 256 * 1024,
	PING_S = 20,
	HANGUP_S = 40,
	SPARE_FDS = 8, /* of libwebsockets itself */
};

struct watcher {
	struct watcher *next;
	struct http_req *req;
	struct lws *wsi;
	int fd; /* until it is adopted */
	char key[KEY_LEN + 1];
	unsigned kind;
	uint64_t sent;    /* the number of the last message */
	int64_t asked_ms; /* since when it has not taken one; 0: it has all */
	int64_t until_ms;
	char identity[];
};

struct message {
	unsigned char *data; /* LWS_PRE bytes of room, then the text */
	size_t len;
	uint64_t number;
	int64_t made_ms;
};

struct http_push {
	struct http_push_config config;
	struct lws_context *lws;
	pthread_t thread;
	lws_sorted_usec_list_t tick;
	atomic_bool stopping;
	struct watcher *all; /* the thread's */
	struct watcher *
		adopting; /* the thread's: its first events come before there is a wsi to know it by */
	struct message messages[HTTP_PUSH_KINDS]; /* the thread's */
	pthread_mutex_t lock;                     /* what follows */
	struct watcher *waiting;                  /* to be adopted */
	unsigned n;                               /* of both */
};

/* ---- the thread ---- */

static void refresh(struct http_push *p, unsigned kind)
{
	struct message *m = &p->messages[kind];
	int64_t now = clock_mono_ms();
	if (m->data && now - m->made_ms < p->config.every_ms)
		return;
	autofree char *text = p->config.text(p->config.arg, kind);
	free(m->data);
	m->len = strlen(text);
	m->data = xmalloc(LWS_PRE + m->len + 1);
	memcpy(m->data + LWS_PRE, text, m->len + 1);
	m->number++;
	m->made_ms = now;
}

static void offer(struct http_push *p, struct watcher *w)
{
	refresh(p, w->kind);
	if (w->sent == p->messages[w->kind].number)
		return;
	w->asked_ms = w->asked_ms ? w->asked_ms : clock_mono_ms();
	(void)lws_callback_on_writable(w->wsi);
}

static void on_tick(lws_sorted_usec_list_t *tick)
{
	struct http_push *p = lws_container_of(tick, struct http_push, tick);
	int64_t now = clock_mono_ms();
	for (struct watcher *w = p->all; w; w = w->next) {
		if (w->asked_ms && now - w->asked_ms > p->config.stall_ms)
			lws_set_timeout(w->wsi, PENDING_TIMEOUT_USER_REASON_BASE,
			                LWS_TO_KILL_ASYNC);
		else
			offer(p, w);
	}
	if (p->all)
		lws_sul_schedule(p->lws, 0, tick, on_tick, p->config.every_ms * LWS_US_PER_MS);
}

static void forget(struct http_push *p, struct watcher *w)
{
	struct watcher **at = &p->all;
	while (*at && *at != w)
		at = &(*at)->next;
	if (*at)
		*at = w->next;
	(void)pthread_mutex_lock(&p->lock);
	p->n--;
	(void)pthread_mutex_unlock(&p->lock);
	http_end_socket(w->req);
	free(w);
}

static struct watcher *watcher_of(struct http_push *p, struct lws *wsi)
{
	struct watcher *w = lws_get_opaque_user_data(wsi);
	if (!w && p->adopting) {
		w = p->adopting;
		w->wsi = wsi;
		lws_set_opaque_user_data(wsi, w);
	}
	return w;
}

static void adopt(struct http_push *p, struct watcher *w)
{
	/* The request as far as it matters here: libwebsockets answers it. */
	autofree char *request =
		xasprintf("GET / HTTP/1.1\r\nHost: roost\r\nConnection: Upgrade\r\n"
	                  "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
	                  "Sec-WebSocket-Key: %s\r\n\r\n",
	                  w->key);
	int size = SEND_BUFFER;
	if (w->fd < 0) {
		forget(p, w);
		return;
	}
	(void)setsockopt(w->fd, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size));
	p->adopting = w;
	struct lws *wsi = lws_adopt_socket_readbuf(p->lws, w->fd, request, strlen(request));
	if (wsi && p->adopting)
		(void)watcher_of(p, wsi);
	else if (p->adopting)
		forget(p, w); /* the socket is closed */
	p->adopting = NULL;
}

static void adopt_waiting(struct http_push *p)
{
	(void)pthread_mutex_lock(&p->lock);
	struct watcher *w = TAKE_PTR(p->waiting);
	(void)pthread_mutex_unlock(&p->lock);
	while (w) {
		struct watcher *next = w->next;
		adopt(p, w);
		w = next;
	}
}

static int send_message(struct http_push *p, struct watcher *w)
{
	struct message *m = &p->messages[w->kind];
	if (clock_mono_ms() > w->until_ms ||
	    (p->config.allowed && !p->config.allowed(p->config.arg, w->identity))) {
		lws_close_reason(w->wsi, LWS_CLOSE_STATUS_GOINGAWAY, NULL, 0);
		return -1;
	}
	w->asked_ms = 0;
	if (w->sent == m->number)
		return 0;
	w->sent = m->number;
	return lws_write(w->wsi, m->data + LWS_PRE, m->len, LWS_WRITE_TEXT) < 0 ? -1 : 0;
}

static int on_event(struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in,
                    size_t len)
{
	struct http_push *p = lws_context_user(lws_get_context(wsi));
	struct watcher *w = NULL;
	(void)user;
	switch (reason) {
	case LWS_CALLBACK_EVENT_WAIT_CANCELLED:
		adopt_waiting(p);
		return 0;
	case LWS_CALLBACK_ESTABLISHED:
		w = watcher_of(p, wsi);
		w->next = p->all;
		p->all = w;
		offer(p, w);
		if (!w->next)
			lws_sul_schedule(p->lws, 0, &p->tick, on_tick,
			                 p->config.every_ms * LWS_US_PER_MS);
		return 0;
	case LWS_CALLBACK_SERVER_WRITEABLE:
		return send_message(p, watcher_of(p, wsi));
	case LWS_CALLBACK_RECEIVE:
		return -1;
	case LWS_CALLBACK_WSI_DESTROY:
		w = watcher_of(p, wsi);
		if (w && w == p->adopting)
			p->adopting = NULL;
		if (w)
			forget(p, w);
		return 0;
	default:
		return lws_callback_http_dummy(wsi, reason, user, in, len);
	}
}

static void *serve(void *arg)
{
	struct http_push *p = arg;
	while (!atomic_load(&p->stopping) && lws_service(p->lws, 0) >= 0)
		;
	return NULL;
}

/* ---- start and stop ---- */

/* Also what is no trouble comes as an error. */
static void on_log(int level, const char *line)
{
	(void)level;
	log_debug("libwebsockets: %.*s", (int)strcspn(line, "\n"), line);
}

int http_push_start(const struct http_push_config *config, struct http_push **ret, struct err *err)
{
	static const struct lws_protocols protocols[] = {
		{ .name = "roost", .callback = on_event, .rx_buffer_size = 128 }, { 0 }
	};
	static const lws_retry_bo_t idle = { .secs_since_valid_ping = PING_S,
		                             .secs_since_valid_hangup = HANGUP_S };
	struct http_push *p = xcalloc(1, sizeof(*p));
	p->config = *config;
	p->config.watchers = config->watchers ? config->watchers : 64;
	p->config.every_ms = config->every_ms ? config->every_ms : 1000;
	p->config.stall_ms = config->stall_ms ? config->stall_ms : 10000;
	p->config.life_ms = config->life_ms ? config->life_ms : 600000;
	(void)pthread_mutex_init(&p->lock, NULL);
	lws_set_log_level(LLL_ERR | LLL_WARN, on_log);
	struct lws_context_creation_info info = {
		.port = CONTEXT_PORT_NO_LISTEN_SERVER,
		.protocols = protocols,
		.options = LWS_SERVER_OPTION_SKIP_SERVER_CANONICAL_NAME,
		.fd_limit_per_thread = p->config.watchers + SPARE_FDS,
		.retry_and_idle_policy = &idle,
		/* The types of these fields differ between versions of libwebsockets. */
		.gid = (typeof(info.gid))-1,
		.uid = (typeof(info.uid))-1,
		.user = p,
	};
	p->lws = lws_create_context(&info);
	errno = p->lws ? pthread_create(&p->thread, NULL, serve, p) : EIO;
	if (errno) {
		int rc = err_errno(err, "cannot start the WebSocket server");
		if (p->lws)
			lws_context_destroy(p->lws);
		(void)pthread_mutex_destroy(&p->lock);
		free(p);
		return rc;
	}
	*ret = p;
	return 0;
}

void http_push_stop(struct http_push *p)
{
	if (!p || !p->lws)
		return;
	(void)pthread_mutex_lock(&p->lock);
	atomic_store(&p->stopping, true); /* nobody waits from here on */
	(void)pthread_mutex_unlock(&p->lock);
	lws_cancel_service(p->lws);
	(void)pthread_join(p->thread, NULL);
	adopt_waiting(p); /* so that they are ended like the others */
	lws_context_destroy(p->lws);
	p->lws = NULL;
}

void http_push_free(struct http_push *p)
{
	if (!p)
		return;
	http_push_stop(p);
	for (unsigned i = 0; i < HTTP_PUSH_KINDS; i++)
		free(p->messages[i].data);
	(void)pthread_mutex_destroy(&p->lock);
	free(p);
}

/* ---- a request ---- */

static bool is_header(const struct http_req *r, const char *name, const char *value)
{
	const char *given = http_req_header(r, name);
	return given && str_caseeqs(str_of(given), value);
}

static bool is_upgrade(const struct http_req *r, const char *key)
{
	static const char base64[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=";
	return is_header(r, "Upgrade", "websocket") &&
	       is_header(r, "Sec-WebSocket-Version", "13") && key && strlen(key) == KEY_LEN &&
	       strspn(key, base64) == KEY_LEN;
}

/* Takes the watcher over when there is room. */
static bool let_in(struct http_push *p, struct watcher *w)
{
	(void)pthread_mutex_lock(&p->lock);
	bool room = p->n < p->config.watchers && !atomic_load(&p->stopping);
	if (room) {
		w->fd = http_take_socket(w->req);
		w->next = p->waiting;
		p->waiting = w;
		p->n++;
		lws_cancel_service(p->lws);
	}
	(void)pthread_mutex_unlock(&p->lock);
	return room;
}

void http_push_take(struct http_push *p, struct http_req *r, unsigned kind, const char *identity)
{
	const char *key = http_req_header(r, "Sec-WebSocket-Key");
	if (http_req_tls(r)) {
		http_answer_error(r, 501, "WebSocket is not supported over TLS");
		return;
	}
	if (!is_upgrade(r, key)) {
		http_answer_error(r, 400, "a WebSocket request of version 13 is expected here");
		return;
	}
	struct watcher *w = xcalloc(1, sizeof(*w) + strlen(identity) + 1);
	*w = (struct watcher){ .req = r,
		               .kind = kind,
		               .until_ms = clock_mono_ms() + p->config.life_ms };
	memcpy(w->key, key, KEY_LEN);
	memcpy(w->identity, identity, strlen(identity) + 1);
	if (let_in(p, w))
		return;
	free(w);
	http_answer_header(r, "Retry-After", "10");
	http_answer_error(r, 503, "%u others watch already", p->config.watchers);
}
