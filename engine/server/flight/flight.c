/* The listener and its connections. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <unistd.h>

#include "engine/server/flight/flight_priv.h"
#include "engine/server/mysql/tls.h"
#include "lib/base/fd_tune.h"
#include "lib/base/thread.h"
#include "lib/net/listen.h"
#include "lib/base/stack.h"

enum { SWEEP_MS = 500, PAUSE_MS = 20, LAST_WAIT_MS = 5000 };

/* The port accepts both TLS and clear text, as the MySQL port does. */
static bool negotiate(struct flight_client *c)
{
	enum { TLS_HANDSHAKE = 22 };
	const struct deadline by = deadline_in(WIRE_HANDSHAKE_MS);
	struct wire_tls *tls = wire_tls_of(c->server->wire);
	char first = 0;
	while (poll(&(struct pollfd){ c->io.fd, POLLIN, 0 }, 1, SWEEP_MS) <= 0)
		if (deadline_passed(by) || c->server->draining)
			return false;
	return recv(c->io.fd, &first, 1, MSG_PEEK | MSG_DONTWAIT) == 1 &&
	       (first != TLS_HANDSHAKE || (tls && wire_tls_start(tls, &c->io, by, NULL) == 0));
}

static void *client_main(void *arg)
{
	autofree struct flight_client *c = arg;
	struct flight *f = c->server;
	if (negotiate(c))
		flight_serve(&c->io, &f->draining, flight_handle, c);
	flight_sessions_disconnect(c);
	wire_io_free(&c->io);
	pthread_mutex_lock(&f->lock);
	for (size_t i = 0; i < f->clients.n; i++)
		if (f->clients.v[i] == c)
			f->clients.v[i] = f->clients.v[--f->clients.n];
	pthread_mutex_unlock(&f->lock);
	close(c->io.fd);
	return NULL;
}

static void accept_client(struct flight *f)
{
	struct sockaddr_storage address;
	socklen_t len = sizeof(address);
	int fd = accept4(f->fd, (struct sockaddr *)&address, &len, SOCK_CLOEXEC);
	if (fd < 0) {
		clock_sleep_ms(PAUSE_MS);
		return;
	}
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	fd_keepalive_closely(fd);
	autofree struct flight_client *c = xcalloc(1, sizeof(*c));
	c->server = f;
	wire_io_init(&c->io, fd);
	wire_name_peer(&address, len, c->peer);
	const char *port = strrchr(c->peer, ':');
	memcpy(c->address, c->peer, port ? (size_t)(port - c->peer) : 0);
	pthread_mutex_lock(&f->lock);
	if (f->clients.n < f->config.max_connections &&
	    thread_detached(client_main, c, STACK_STATEMENT_BYTES) == 0)
		vec_push(&f->clients, TAKE_PTR(c));
	else
		close(fd);
	pthread_mutex_unlock(&f->lock);
}

static void *accept_main(void *arg)
{
	for (struct flight *f = arg; !f->draining; flight_sessions_expire(f, false))
		if (poll(&(struct pollfd){ f->fd, POLLIN, 0 }, 1, SWEEP_MS) > 0)
			accept_client(f);
	return NULL;
}

int flight_start(struct wire *wire, const struct wire_config *config, int port, struct flight **ret,
                 struct err *err)
{
	autofree struct flight *f = xmalloc(sizeof(*f));
	*f = (struct flight){ wire, *config, .lock = PTHREAD_MUTEX_INITIALIZER };
	if (http_listen("arrow_flight_port", config->listen_address, port, &f->fd, err) < 0)
		return err->code;
	int rc = pthread_create(&f->acceptor, NULL, accept_main, f);
	if (rc) {
		close(f->fd);
		return err_set(err, -rc, "Could not start a thread for arrow_flight_port");
	}
	*ret = TAKE_PTR(f);
	return 0;
}

static bool await_clients(struct flight *f, int64_t ms, bool disconnect)
{
	for (const struct deadline by = deadline_in(ms);; clock_sleep_ms(PAUSE_MS)) {
		pthread_mutex_lock(&f->lock);
		const size_t n = f->clients.n;
		for (size_t i = 0; disconnect && i < n; i++)
			(void)shutdown(f->clients.v[i]->io.fd, SHUT_RDWR);
		pthread_mutex_unlock(&f->lock);
		if (!n || deadline_passed(by))
			return !n;
	}
}

void flight_stop(struct flight *f, int64_t grace_ms)
{
	if (!f)
		return;
	f->draining = true;
	(void)shutdown(f->fd, SHUT_RD);
	pthread_join(f->acceptor, NULL);
	close(f->fd);
	if (!await_clients(f, grace_ms, false) && !await_clients(f, LAST_WAIT_MS, true))
		return; /* their threads still use it, and the process is about to exit */
	flight_sessions_expire(f, true);
	vec_free(&f->clients);
	vec_free(&f->sessions);
	free(f);
}
