#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include "engine/common/exec/ticket.h"
#include "engine/common/formats/thrift.h"
#include "engine/worker/server/scanner.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"
#include "lib/net/listen.h"
#include "lib/net/node_tls.h"

enum { CONNECTIONS_MAX = 256, POLL_MS = 200, CALL_MS = 60000, KEEP_ALIVE_MINUTES = 10 };

struct connection {
	struct node_scanner scanner;
	int fd;
	struct deadline by;
	pthread_t thread;
	atomic_bool ended;
};

struct node_scan_server {
	struct node *node;
	int fd;
	struct node_scan_slots slots;
	pthread_t thread;
	atomic_bool stop;
	VEC(struct connection *) connections;
};

static int receive(void *arg, void *to, size_t n, struct err *err)
{
	struct connection *c = arg;
	return fd_read_by(c->fd, to, n, c->by, err);
}

static int serve_call(struct connection *c, struct err *err)
{
	_cleanup_json_ json_t *call = NULL;
	_cleanup_buf_ struct buf out = BUF_INIT(INT32_MAX);
	c->by = deadline_in(
		c->scanner.plan ? 60000 * data_get_int(c->scanner.params, "11h", KEEP_ALIVE_MINUTES)
				: CALL_MS);
	if (thrift_request(receive, c, EXEC_TICKET_MAX, &call, err) < 0)
		return -1;
	thrift_respond(call,
	               node_scanner_call(&c->scanner, data_text(call, "method"),
	                                 data_get(call, "arguments.1r")),
	               &out);
	return fd_write_by(c->fd, out.p, out.len, deadline_in(CALL_MS), err);
}

static void *serve(void *arg)
{
	struct connection *c = arg;
	struct err err = ERR_INIT;
	while (serve_call(c, &err) == 0)
		node_scanner_prefetch(&c->scanner);
	node_scanner_close(&c->scanner);
	c->ended = true;
	return NULL;
}

static void admit(struct node_scan_server *s)
{
	_cleanup_(fd_closep) int fd = accept4(s->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	if (fd < 0 || s->connections.n == CONNECTIONS_MAX)
		return;
	autofree struct connection *c = xcalloc(1, sizeof(*c));
	c->fd = fd;
	c->scanner = (struct node_scanner){ .node = s->node, .slots = &s->slots, .fd = fd };
	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	if (pthread_create(&c->thread, NULL, serve, c) != 0)
		return;
	(void)TAKE_FD(fd);
	vec_push(&s->connections, TAKE_PTR(c));
}

static void reap(struct node_scan_server *s, bool all)
{
	for (size_t i = s->connections.n; i-- > 0;) {
		struct connection *c = s->connections.v[i];
		if (!all && !c->ended)
			continue;
		(void)shutdown(c->fd, SHUT_RDWR);
		(void)pthread_join(c->thread, NULL);
		fd_closep(&c->fd);
		free(c);
		s->connections.v[i] = s->connections.v[--s->connections.n];
	}
}

static void *listen_main(void *arg)
{
	struct node_scan_server *s = arg;
	for (; !s->stop; reap(s, false)) {
		struct exec_stats executors = { 0 };
		if (s->connections.n)
			node_executors_stats(s->node->executors, &executors);
		s->slots.tasks_wait = executors.waiting && executors.running;
		if (poll(&(struct pollfd){ .fd = s->fd, .events = POLLIN }, 1, POLL_MS) > 0)
			admit(s);
	}
	reap(s, true);
	return NULL;
}

/* A failure is not fatal: workers on one machine may share a be_port, which earlier versions never opened. */
struct node_scan_server *node_scan_start(struct node *n)
{
	struct err err = ERR_INIT;
	int fd = -1;
	int rc = http_node_settings.mode == TLS_REQUIRED
	                 ? err_set(&err, -EPERM, "TLS is required, and they do not support it")
	                 : http_listen("be_port", n->config.bind_address, n->config.be_port, &fd,
	                               &err);
	if (rc < 0) {
		log_warn("connectors cannot read from this node: %s", err.msg);
		return NULL;
	}
	struct node_scan_server *s = xcalloc(1, sizeof(*s));
	s->node = n;
	s->fd = fd;
	if (sem_init(&s->slots.free, 0, (unsigned)n->config.slots) < 0 ||
	    pthread_create(&s->thread, NULL, listen_main, s) != 0)
		abort();
	return s;
}

void node_scan_stop(struct node_scan_server *s)
{
	if (!s)
		return;
	s->stop = true;
	(void)shutdown(s->fd, SHUT_RDWR);
	(void)pthread_join(s->thread, NULL);
	fd_closep(&s->fd);
	vec_free(&s->connections);
	free(s);
}
