#include "engine/server/mysql/wire.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/sql/session/connections.h"
#include "engine/server/mysql/conn.h"
#include "engine/server/mysql/relay.h"
#include "engine/server/mysql/sha2.h"
#include "engine/server/mysql/tls.h"
#include "engine/server/mysql/handshake.h"
#include "lib/base/fd.h"
#include "lib/base/fd_tune.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/net/listen.h"
#include "lib/net/socket_owner.h"
#include "lib/base/stack.h"

enum { LAST_WAIT_MS = 5000, SHORT_OF_FDS_MS = 100, SWEEP_MS = 500 };

struct wire {
	struct sql_server *server;
	const char *version;
	unsigned max_connections;
	int listen_fd, wake_fd, port;
	int parked_fd; /* epoll: idle connections, which have no thread */
	int64_t started_ms;
	pthread_t acceptor;
	struct sql_connections *connections;

	pthread_mutex_t lock;
	pthread_cond_t gone; /* a connection ended */
	struct wire_conn *head;
	size_t open;
	uint32_t last_id;
	bool stopping;
	struct wire_elsewhere elsewhere;
	struct wire_sha2 *sha2;
	struct wire_tls *tls; /* NULL: none */
	bool tls_forced;
};

bool wire_tls_forced(const struct wire *w)
{
	return w->tls_forced;
}

struct wire_tls *wire_tls_of(const struct wire *w)
{
	return w->tls;
}

struct wire_sha2 *wire_sha2_of(const struct wire *w)
{
	return w->sha2;
}

size_t wire_uptime_s(const struct wire *w)
{
	return (size_t)((clock_mono_ms() - w->started_ms) / 1000);
}

int wire_port(const struct wire *w)
{
	return w->port;
}

uint32_t wire_next_id(struct wire *w)
{
	pthread_mutex_lock(&w->lock);
	uint32_t id = ++w->last_id;
	pthread_mutex_unlock(&w->lock);
	return id;
}

struct sql_server *wire_server(const struct wire *w)
{
	return w->server;
}

size_t wire_connections(struct wire *w)
{
	pthread_mutex_lock(&w->lock);
	size_t n = w->open;
	pthread_mutex_unlock(&w->lock);
	return n;
}

bool wire_conn_begin(struct wire_conn *c)
{
	struct wire *w = c->wire;
	struct wire_place elsewhere;
	struct err err = ERR_INIT;
	/* What others were told a moment ago has to be there. */
	int rc = c->here && w->elsewhere.where
	                 ? w->elsewhere.where(w->elsewhere.arg, &elsewhere, &err)
	                 : WIRE_HERE;
	if (rc < 0)
		(void)wire_send_failure(c, &err);
	if (rc != WIRE_HERE)
		return false;
	pthread_mutex_lock(&w->lock);
	bool go = !w->stopping && !c->leaves;
	c->busy = go;
	pthread_mutex_unlock(&w->lock);
	return go;
}

void wire_conn_end(struct wire_conn *c)
{
	pthread_mutex_lock(&c->wire->lock);
	c->busy = false;
	if (c->wire->stopping || c->leaves)
		(void)shutdown(c->io.fd, SHUT_RD);
	pthread_mutex_unlock(&c->wire->lock);
}

/* True: it is the acceptor's from now on. */
static bool park(struct wire *w, struct wire_conn *c)
{
	struct epoll_event event = { .events = EPOLLIN, .data.ptr = c };
	pthread_mutex_lock(&w->lock);
	bool parked = !w->stopping && epoll_ctl(w->parked_fd, EPOLL_CTL_ADD, c->io.fd, &event) == 0;
	c->parked = parked;
	pthread_mutex_unlock(&w->lock);
	return parked;
}

static void *conn_main(void *arg)
{
	struct wire_conn *c = arg;
	struct wire *w = c->wire;
	if (c->session || c->gone || !w->elsewhere.where || !wire_relay(c, &w->elsewhere)) {
		pthread_mutex_lock(&w->lock);
		c->here = true;
		pthread_mutex_unlock(&w->lock);
		while (wire_conn_run(c))
			if (park(w, c))
				return NULL;
	}
	if (c->gone)
		c->gone(c->gone_arg);
	pthread_mutex_lock(&w->lock);
	if (c->prev)
		c->prev->next = c->next;
	else
		w->head = c->next;
	if (c->next)
		c->next->prev = c->prev;
	close(c->io.fd);
	w->open--;
	pthread_cond_broadcast(&w->gone);
	pthread_mutex_unlock(&w->lock);
	free(c);
	return NULL;
}

/* The first packet of a connection that cannot be had. */
static void refuse(int fd, int mysql_errno, const char *message)
{
	struct wire_io io;
	wire_io_init(&io, fd);
	wire_begin(&io);
	wire_put_err(&io.out, mysql_errno, message);
	if (wire_end(&io, NULL) == 0)
		(void)send(fd, io.out.p, io.out.len, MSG_NOSIGNAL | MSG_DONTWAIT);
	wire_io_free(&io);
	close(fd);
}

void wire_name_peer(const struct sockaddr_storage *sa, socklen_t len, char out[64])
{
	char host[46], port[8];
	(void)snprintf(out, 64, "unknown");
	if (getnameinfo((const struct sockaddr *)sa, len, host, sizeof(host), port, sizeof(port),
	                NI_NUMERICHOST | NI_NUMERICSERV) == 0) {
		/* An IPv4 client of a dual-stack socket is shown as such. */
		const char *mapped = strncmp(host, "::ffff:", 7) == 0 ? host + 7 : host;
		(void)snprintf(out, 64, "%s:%s", mapped, port);
	}
}

static struct wire_conn *new_connection(struct wire *w, int fd)
{
	int on = 1;
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	fd_keepalive(fd);
	struct wire_conn *c = xcalloc(1, sizeof(*c));
	wire_io_init(&c->io, fd);
	c->wire = w;
	c->server = w->server;
	c->version = w->version;
	return c;
}

static void start_connection(struct wire *w, struct wire_conn *c)
{

	pthread_mutex_lock(&w->lock);
	int rc = w->stopping || w->open >= w->max_connections ? -EUSERS : 0;
	c->id = ++w->last_id;
	if (rc == 0) {
		rc = thread_detached(conn_main, c, STACK_STATEMENT_BYTES);
		if (rc < 0)
			log_warn("connection=%u no thread: %s", c->id, strerror(-rc));
	}
	if (rc == 0) {
		/* Its thread leaves the list under this lock, hence after it was put there. */
		c->next = w->head;
		if (w->head)
			w->head->prev = c;
		w->head = c;
		w->open++;
	}
	pthread_mutex_unlock(&w->lock);
	if (rc < 0) {
		refuse(c->io.fd, 1040, "Too many connections");
		if (c->gone)
			c->gone(c->gone_arg);
		free(c);
	}
}

static void take_connection(struct wire *w, int fd, const struct sockaddr_storage *sa,
                            socklen_t len)
{
	struct wire_conn *c = new_connection(w, fd);
	wire_name_peer(sa, len, c->peer);
	c->own_user = http_peer_is_own_user(fd);
	start_connection(w, c);
}

void wire_adopt(struct wire *w, int fd, const char *peer, bool own_user, void (*gone)(void *arg),
                void *arg)
{
	struct wire_conn *c = new_connection(w, fd);
	(void)snprintf(c->peer, sizeof(c->peer), "%s", peer);
	c->own_user = own_user;
	c->gone = gone;
	c->gone_arg = arg;
	start_connection(w, c);
}

void wire_move(struct wire *w)
{
	pthread_mutex_lock(&w->lock);
	for (struct wire_conn *c = w->head; c; c = c->next) {
		c->leaves = c->leaves || c->here;
		if (c->here && !c->busy)
			(void)shutdown(c->io.fd, SHUT_RD);
	}
	pthread_mutex_unlock(&w->lock);
}

/* Under the lock. Without a thread it stays, and is found again. */
static bool resume(struct wire *w, struct wire_conn *c)
{
	if (thread_detached(conn_main, c, STACK_STATEMENT_BYTES) < 0)
		return false;
	c->parked = false;
	(void)epoll_ctl(w->parked_fd, EPOLL_CTL_DEL, c->io.fd, NULL);
	return true;
}

static void look_at_parked(struct wire *w, struct deadline *next_sweep)
{
	struct epoll_event events[64];
	bool resumed = true;
	int n = epoll_wait(w->parked_fd, events, ARRAY_LEN(events), 0);
	pthread_mutex_lock(&w->lock);
	for (int i = 0; resumed && i < n; i++)
		resumed = resume(w, events[i].data.ptr);
	if (deadline_passed(*next_sweep)) {
		*next_sweep = deadline_in(SWEEP_MS);
		for (const struct wire_conn *c = w->head; c; c = c->next)
			if (c->parked && deadline_passed(c->idle_until))
				(void)shutdown(c->io.fd, SHUT_RD);
	}
	pthread_mutex_unlock(&w->lock);
	if (!resumed)
		clock_sleep_ms(SHORT_OF_FDS_MS);
}

static void *accept_main(void *arg)
{
	struct wire *w = arg;
	for (struct deadline sweep = { 0 };;) {
		struct pollfd pfd[] = { { .fd = w->listen_fd, .events = POLLIN },
			                { .fd = w->wake_fd, .events = POLLIN },
			                { .fd = w->parked_fd, .events = POLLIN } };
		if (poll(pfd, ARRAY_LEN(pfd), SWEEP_MS) < 0 && errno != EINTR)
			return NULL;
		if (pfd[1].revents)
			return NULL;
		look_at_parked(w, &sweep);
		if (!pfd[0].revents)
			continue;
		struct sockaddr_storage sa;
		socklen_t len = sizeof(sa);
		int fd = accept4(w->listen_fd, (struct sockaddr *)&sa, &len, SOCK_CLOEXEC);
		if (fd >= 0) {
			take_connection(w, fd, &sa, len);
		} else if (errno == EMFILE || errno == ENFILE || errno == ENOMEM) {
			log_warn("query_port=%d accept: %s", w->port, strerror(errno));
			clock_sleep_ms(SHORT_OF_FDS_MS);
		}
	}
}

static int port_of(int fd)
{
	struct sockaddr_storage sa;
	socklen_t len = sizeof(sa);
	if (getsockname(fd, (struct sockaddr *)&sa, &len) < 0)
		return 0;
	return ntohs(sa.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&sa)->sin6_port
	                                      : ((struct sockaddr_in *)&sa)->sin_port);
}

int wire_start(const struct wire_config *config, struct wire **ret, struct err *err)
{
	_cleanup_(fd_closep) int fd = -1;
	_cleanup_(wire_tls_closep) struct wire_tls *tls = NULL;
	int rc = config->tls_location ? wire_tls_open(config->tls_location, config->tls_password,
	                                              config->tls_authorities, &tls, err)
	                              : 0;
	if (rc == 0)
		rc = http_listen("query_port", config->listen_address, config->port, &fd, err);
	if (rc < 0)
		return rc;
	_cleanup_(fd_closep) int wake = eventfd(0, EFD_CLOEXEC);
	_cleanup_(fd_closep) int parked = epoll_create1(EPOLL_CLOEXEC);
	if (wake < 0 || parked < 0)
		return err_errno(err, "query_port");
	fd_raise_limit();
	struct wire *w = xcalloc(1, sizeof(*w));
	w->server = config->server;
	w->version = config->version;
	w->max_connections =
		config->max_connections ? config->max_connections : WIRE_CONNECTIONS_DEFAULT;
	w->port = port_of(fd);
	w->started_ms = clock_mono_ms();
	w->listen_fd = fd;
	w->wake_fd = wake;
	w->parked_fd = parked;
	pthread_mutex_init(&w->lock, NULL);
	pthread_condattr_t attr;
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&w->gone, &attr);
	pthread_condattr_destroy(&attr);
	if (!w->server->connections)
		w->server->connections = sql_connections_new();
	w->connections = w->server->connections;
	w->sha2 = wire_sha2_new();
	w->tls = TAKE_PTR(tls);
	w->tls_forced = config->tls_forced;
	w->elsewhere = config->elsewhere;
	w->last_id = config->first_id;
	rc = pthread_create(&w->acceptor, NULL, accept_main, w);
	if (rc) {
		pthread_cond_destroy(&w->gone);
		pthread_mutex_destroy(&w->lock);
		wire_sha2_free(w->sha2);
		wire_tls_close(w->tls);
		free(w);
		return err_set(err, -rc, "no thread to accept connections");
	}
	(void)TAKE_FD(fd);
	(void)TAKE_FD(wake);
	(void)TAKE_FD(parked);
	*ret = w;
	return 0;
}

/* Waits until all connections are gone, for at most ms; the lock is held. */
static void wait_gone(struct wire *w, int64_t ms)
{
	struct deadline by = deadline_in(ms);
	struct timespec ts = clock_timespec(by.at_ms);
	while (w->open && !deadline_passed(by)) {
		if (pthread_cond_timedwait(&w->gone, &w->lock, &ts) == ETIMEDOUT)
			return;
	}
}

size_t wire_stop(struct wire *w, int64_t grace_ms)
{
	uint64_t one = 1;
	if (write(w->wake_fd, &one, sizeof(one)) < 0)
		log_warn("query_port=%d wake: %s", w->port, strerror(errno));
	pthread_join(w->acceptor, NULL);
	close(w->listen_fd);
	close(w->wake_fd);

	pthread_mutex_lock(&w->lock);
	w->stopping = true;
	for (struct wire_conn *c = w->head; c; c = c->next) {
		if (!c->busy)
			(void)shutdown(c->io.fd, SHUT_RD);
		if (c->parked)
			(void)resume(w, c);
	}
	close(w->parked_fd);
	wait_gone(w, grace_ms);
	size_t killed = 0;
	for (struct wire_conn *c = w->head; c; c = c->next) {
		(void)sql_connections_kill(w->connections, c->id, true);
		(void)shutdown(c->io.fd, SHUT_RDWR);
		killed += c->busy; /* An idle connection may not have noticed its shutdown yet. */
	}
	wait_gone(w, LAST_WAIT_MS);
	size_t left = w->open;
	pthread_mutex_unlock(&w->lock);
	if (left) {
		/* Their threads still use it; the process is about to end. */
		log_warn("query_port=%d %zu statements do not end when killed", w->port, left);
		return killed;
	}
	pthread_cond_destroy(&w->gone);
	pthread_mutex_destroy(&w->lock);
	wire_sha2_free(w->sha2);
	wire_tls_close(w->tls);
	free(w);
	return killed;
}
