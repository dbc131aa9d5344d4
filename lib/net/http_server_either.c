/* TLS and plain HTTP on one port: a connection's first byte selects the daemon. */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/mem.h"
#include "lib/net/http_server_priv.h"

enum { SILENT_MAX = 256, TLS_HANDSHAKE = 0x16 };

struct silent { /* a connection that has not said anything yet */
	int fd;
	int64_t until_ms;
	struct sockaddr_storage peer;
	socklen_t len;
};

struct http_either {
	struct http_server *server;
	pthread_t thread;
	int wake_fd;
	struct silent v[SILENT_MAX];
	size_t n;
};

/* Whether it is somebody else's from here on. */
static bool hand_on(struct http_either *e, struct silent *s)
{
	unsigned char first = 0;
	ssize_t n = recv(s->fd, &first, 1, MSG_PEEK | MSG_DONTWAIT);
	if (n < 0 && (errno == EAGAIN || errno == EINTR) && clock_mono_ms() < s->until_ms)
		return false;
	if (n <= 0) {
		close(s->fd);
		return true;
	}
	/* It closes the socket itself when it takes no more. */
	(void)MHD_add_connection(first == TLS_HANDSHAKE ? e->server->daemon : e->server->plain,
	                         s->fd, (struct sockaddr *)&s->peer, s->len);
	return true;
}

static void take(struct http_either *e)
{
	struct silent s = { .len = sizeof(s.peer),
		            .until_ms =
		                    clock_mono_ms() + 1000 * (int64_t)e->server->limits.header_s };
	s.fd = accept4(e->server->listen_fd, (struct sockaddr *)&s.peer, &s.len,
	               SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (s.fd < 0 || hand_on(e, &s))
		return;
	if (e->n == SILENT_MAX) { /* the oldest had its time */
		close(e->v[0].fd);
		memmove(e->v, e->v + 1, --e->n * sizeof(e->v[0]));
	}
	e->v[e->n++] = s;
}

static void *run(void *arg)
{
	struct http_either *e = arg;
	while (!atomic_load(&e->server->stopping)) {
		struct pollfd p[SILENT_MAX + 2] = { { .fd = e->wake_fd, .events = POLLIN },
			                            { .fd = e->server->listen_fd,
			                              .events = POLLIN } };
		for (size_t i = 0; i < e->n; i++)
			p[i + 2] = (struct pollfd){ .fd = e->v[i].fd, .events = POLLIN };
		if (poll(p, e->n + 2, e->n ? 1000 : -1) < 0 && errno != EINTR)
			break;
		if (p[0].revents)
			break;
		for (size_t i = e->n; i > 0; i--)
			if (hand_on(e, &e->v[i - 1]))
				e->v[i - 1] = e->v[--e->n];
		if (p[1].revents)
			take(e);
	}
	while (e->n)
		close(e->v[--e->n].fd);
	return NULL;
}

int http_either_new(struct http_server *s, struct http_either **ret, struct err *err)
{
	struct http_either *e = xcalloc(1, sizeof(*e));
	e->server = s;
	e->wake_fd = eventfd(0, EFD_CLOEXEC);
	int rc = e->wake_fd < 0 ? -errno : -pthread_create(&e->thread, NULL, run, e);
	if (rc == 0) {
		*ret = e;
		return 0;
	}
	fd_closep(&e->wake_fd);
	free(e);
	return err_set(err, rc, "cannot accept connections: %s", strerror(-rc));
}

void http_either_free(struct http_either *e)
{
	uint64_t one = 1;
	if (!e)
		return;
	(void)!write(e->wake_fd, &one, sizeof(one));
	(void)pthread_join(e->thread, NULL);
	fd_closep(&e->wake_fd);
	free(e);
}
