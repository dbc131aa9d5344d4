#include "engine/server/mysql/relay.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/common/sqlerr.h"
#include "engine/server/mysql/handshake.h"
#include "lib/base/fd.h"
#include "lib/base/fd_tune.h"
#include "lib/net/http_proxy.h"
#include "lib/base/log.h"

enum {
	CALL_MS = 3000,
	FIND_MS = 30 * 1000, /* a leader that takes it */
	AGAIN_MS = 50,
	HEAD_MAX = 4096,
	CHUNK_BYTES = 64 * 1024,
	QUIET_MS = 100, /* after an answer: then the client is idle */
};

/* ---- to the leader ---- */

static int connect_one(const struct addrinfo *ai, struct deadline by)
{
	_cleanup_(fd_closep) int fd =
		socket(ai->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	int on = 1, failed = 0;
	socklen_t len = sizeof(failed);
	if (fd < 0)
		return -errno;
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	fd_keepalive(fd);
	if (connect(fd, ai->ai_addr, ai->ai_addrlen) < 0 && errno != EINPROGRESS)
		return -errno;
	struct pollfd p = { .fd = fd, .events = POLLOUT };
	if (poll(&p, 1, (int)deadline_left_ms(by)) != 1)
		return -ETIMEDOUT;
	if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &failed, &len) < 0 || failed)
		return failed ? -failed : -errno;
	return TAKE_FD(fd);
}

static int connect_to(const struct wire_place *at, struct deadline by, struct err *err)
{
	char port[8];
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV };
	struct addrinfo *all = NULL;
	(void)snprintf(port, sizeof(port), "%d", at->port);
	int rc = getaddrinfo(at->host, port, &hints, &all);
	if (rc != 0)
		return err_set(err, -EHOSTUNREACH, "%s: %s", at->host, gai_strerror(rc));
	int fd = -EHOSTUNREACH;
	for (const struct addrinfo *ai = all; ai && fd < 0; ai = ai->ai_next)
		fd = connect_one(ai, by);
	freeaddrinfo(all);
	return fd < 0 ? err_set(err, fd, "%s:%s: %s", at->host, port, strerror(-fd)) : fd;
}

/* The answer's head, and no byte of what follows. */
static int read_head(int fd, struct deadline by, char head[HEAD_MAX], struct err *err)
{
	size_t n = 0;
	while (n < 4 || memcmp(head + n - 4, "\r\n\r\n", 4) != 0) {
		if (n + 1 == HEAD_MAX)
			return err_set(err, -EPROTO, "a long answer");
		int rc = fd_read_by(fd, head + n, 1, by, err);
		if (rc < 0)
			return rc;
		n++;
	}
	head[n] = '\0';
	return 0;
}

/* A socket that is the client's from here on. */
static int enter(const struct wire_conn *c, const struct wire_elsewhere *to,
                 const struct wire_place *at, struct err *err)
{
	struct deadline by = deadline_in(CALL_MS);
	_cleanup_buf_ struct buf token = BUF_INIT(HEAD_MAX), ask = BUF_INIT((size_t)2 * HEAD_MAX);
	char head[HEAD_MAX];
	_cleanup_(fd_closep) int fd = connect_to(at, by, err);
	if (fd < 0)
		return fd;
	int rc = fd_read_file(to->token_file, &token, err);
	struct str rest = { buf_cstr(&token), token.len }, line = { 0 };
	while (str_split(&rest, '\n', &line) && str_trim(line).len == 0)
		;
	(void)buf_addf(&ask,
	               "GET /rpc/v1/mysql HTTP/1.1\r\nHost: leader\r\nAuthorization: Bearer "
	               "%.*s\r\nX-Roost-Peer: %s\r\n%s\r\n",
	               STR_ARG(str_trim(line)), c->peer,
	               c->own_user ? "" : HTTP_OTHER_USER ": 1\r\n");
	if (rc == 0)
		rc = fd_write_by(fd, ask.p, ask.len, by, err);
	explicit_bzero(token.p, token.len);
	explicit_bzero(ask.p, ask.len);
	if (rc == 0)
		rc = read_head(fd, by, head, err);
	if (rc == 0 && strstr(head, " 421 "))
		rc = err_set(err, -EAGAIN, "no front end leads: %s did and does not any more",
		             at->host);
	else if (rc == 0 && !strstr(head, " 101 "))
		rc = err_set(err, -EAGAIN, "the front end %s answered %.*s", at->host,
		             (int)strcspn(head, "\r"), head);
	return rc < 0 ? rc : TAKE_FD(fd);
}

/* ---- both ways ---- */

/* One piece from one side to the other; 0: that side has ended. Whoever does not read holds the other up, as without a relay. */
static ssize_t move(int from, int to, char *chunk)
{
	ssize_t n = recv(from, chunk, CHUNK_BYTES, MSG_DONTWAIT);
	if (n <= 0)
		return n < 0 && (errno == EAGAIN || errno == EINTR) ? 1 : 0;
	for (ssize_t sent = 0; sent < n;) {
		ssize_t one =
			send(to, chunk + sent, (size_t)(n - sent), MSG_NOSIGNAL | MSG_DONTWAIT);
		struct pollfd p = { .fd = to, .events = POLLOUT };
		if (one < 0 && errno != EAGAIN && errno != EINTR)
			return 0;
		if (one > 0)
			sent += one;
		else if (poll(&p, 1, -1) < 0 && errno != EINTR)
			return 0;
	}
	return n;
}

static void pump(struct wire_conn *c, int leader)
{
	char *chunk = xmalloc(CHUNK_BYTES);
	struct pollfd p[2] = { { .fd = c->io.fd, .events = POLLIN },
		               { .fd = leader, .events = POLLIN } };
	bool busy = wire_conn_begin(c), answered = false;
	while (busy || !answered) {
		int rc = poll(p, 2, busy && answered ? QUIET_MS : -1);
		if (rc < 0 && errno != EINTR)
			break;
		if (rc == 0) {
			wire_conn_end(c); /* which ends it when this FE is about to stop */
			busy = false;
			answered = false;
			continue;
		}
		if (p[0].revents) {
			if (move(c->io.fd, leader, chunk) == 0 || (!busy && !wire_conn_begin(c)))
				break;
			busy = true;
			answered = false;
		}
		if (p[1].revents) {
			if (move(leader, c->io.fd, chunk) == 0)
				break;
			answered = true;
		}
	}
	if (busy)
		wire_conn_end(c);
	free(chunk);
}

static void refuse(struct wire_conn *c, const struct err *why)
{
	wire_begin(&c->io);
	wire_put_err(&c->io.out, sql_err_no(why->code), why->msg);
	if (wire_end(&c->io, NULL) == 0)
		(void)send(c->io.fd, c->io.out.p, c->io.out.len, MSG_NOSIGNAL | MSG_DONTWAIT);
	wire_io_free(&c->io);
}

bool wire_relay(struct wire_conn *c, const struct wire_elsewhere *to)
{
	struct deadline by = deadline_in(FIND_MS);
	struct err err = ERR_INIT;
	struct wire_place at;
	int rc = 0, fd = -1;
	while ((rc = to->where(to->arg, &at, &err)) == WIRE_THERE) {
		fd = enter(c, to, &at, &err);
		if (fd >= 0 || deadline_passed(by))
			break;
		clock_sleep_ms(AGAIN_MS); /* it has just died, or does not lead any more */
	}
	if (rc == WIRE_HERE)
		return false;
	if (fd < 0) {
		log_warn("peer=%s no front end takes it: %s", c->peer, err.msg);
		refuse(c, &err);
		return true;
	}
	pump(c, fd);
	close(fd);
	wire_io_free(&c->io);
	return true;
}
