#include "scaler/source/plain.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/vec.h"

enum { REQUEST_MAX = 8192, CHUNK = 4096 };

struct asked {
	int fd;
	struct deadline by;
	struct http_reply *reply;
	void *tag;
	size_t at; /* in the list */
};

struct source_plain {
	int epoll;
	VEC(struct asked *) asked;
};

int source_plain_new(struct source_plain **ret, struct err *err)
{
	int epoll = epoll_create1(EPOLL_CLOEXEC);
	if (epoll < 0)
		return err_errno(err, "epoll");
	*ret = xcalloc(1, sizeof(**ret));
	(*ret)->epoll = epoll;
	return 0;
}

void source_plain_free(struct source_plain *p)
{
	if (!p)
		return;
	for (size_t i = 0; i < p->asked.n; i++)
		free(p->asked.v[i]);
	vec_free(&p->asked);
	fd_closep(&p->epoll);
	free(p);
}

size_t source_plain_busy(const struct source_plain *p)
{
	return p->asked.n;
}

/* ---- the connection --------------------------------------------------------------------------- */

static socklen_t address_of(const char *peer, struct sockaddr_storage *ret)
{
	struct sockaddr_in *v4 = (void *)ret;
	struct sockaddr_in6 *v6 = (void *)ret;
	const char *colon = strrchr(peer, ':');
	uint64_t port = 0;
	if (!colon || str_to_u64(str_of(colon + 1), &port) < 0 || port == 0 || port > 65535)
		return 0;
	bool bracketed = *peer == '[' && colon > peer && colon[-1] == ']';
	autofree char *host = bracketed ? xstrndup(peer + 1, (size_t)(colon - peer) - 2)
	                                : xstrndup(peer, (size_t)(colon - peer));
	memset(ret, 0, sizeof(*ret));
	if (bracketed && inet_pton(AF_INET6, host, &v6->sin6_addr) == 1) {
		v6->sin6_family = AF_INET6;
		v6->sin6_port = htons((uint16_t)port);
		return sizeof(*v6);
	}
	if (bracketed || inet_pton(AF_INET, host, &v4->sin_addr) != 1)
		return 0;
	v4->sin_family = AF_INET;
	v4->sin_port = htons((uint16_t)port);
	return sizeof(*v4);
}

int source_plain_connect(const char *peer)
{
	struct sockaddr_storage to;
	socklen_t len = address_of(peer, &to);
	_cleanup_(fd_closep) int fd = -1;
	int on = 1;
	if (!len)
		return -1;
	fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) < 0 ||
	    (connect(fd, (const struct sockaddr *)&to, len) < 0 && errno != EINPROGRESS))
		return -1;
	return TAKE_FD(fd);
}

/* ---- the question ----------------------------------------------------------------------------- */

static int send_request(int fd, const struct http_call *call)
{
	static const char scheme[] = "http://";
	_cleanup_buf_ struct buf text = BUF_INIT(REQUEST_MAX);
	struct str url = str_of(call->url);
	if (!str_starts(url, scheme) || strpbrk(call->url, " \r\n@#"))
		return -EPROTO;
	const char *host = url.p + strlen(scheme);
	int length = (int)strcspn(host, "/?");
	const char *path = host + length;
	(void)buf_addf(&text, "GET %s%s HTTP/1.1\r\nHost: %.*s\r\nUser-Agent: roost\r\n",
	               *path == '/' ? "" : "/", path, length, host);
	if (call->bearer && !strpbrk(call->bearer, "\r\n"))
		(void)buf_addf(&text, "Authorization: Bearer %s\r\n", call->bearer);
	for (size_t i = 0; call->headers && call->headers[i]; i++)
		(void)buf_addf(&text, "%s\r\n", call->headers[i]);
	(void)buf_adds(&text, "Accept: */*\r\n\r\n");
	if (text.overflow)
		return -EPROTO;
	ssize_t sent = send(fd, text.p, text.len, MSG_NOSIGNAL | MSG_DONTWAIT);
	bool whole = sent == (ssize_t)text.len;
	explicit_bzero(text.p, text.len);
	return whole ? 0 : -ECONNRESET;
}

static int listen_to(const struct source_plain *p, struct asked *a)
{
	struct epoll_event e = { .events = EPOLLIN | EPOLLONESHOT, .data.ptr = a };
	int rc = epoll_ctl(p->epoll, EPOLL_CTL_MOD, a->fd, &e);
	if (rc < 0 && errno == ENOENT)
		rc = epoll_ctl(p->epoll, EPOLL_CTL_ADD, a->fd, &e);
	return rc < 0 ? -ECONNRESET : 0;
}

int source_plain_ask(struct source_plain *p, int fd, const struct http_call *call,
                     struct http_reply *reply, void *tag)
{
	struct asked *a = xcalloc(1, sizeof(*a));
	*a = (struct asked){
		.fd = fd, .by = call->by, .reply = reply, .tag = tag, .at = p->asked.n
	};
	buf_reset(&reply->body);
	reply->body.max = call->body_max + SOURCE_PLAIN_HEAD;
	reply->status = 0;
	int rc = send_request(fd, call);
	if (rc == 0)
		rc = listen_to(p, a);
	if (rc < 0) {
		free(a);
		return rc;
	}
	vec_push(&p->asked, a);
	return 0;
}

/* ---- the answer ------------------------------------------------------------------------------- */

/* Of a line of the head; -1: it is not the plain case. */
static int take_header(struct str line, int64_t *length)
{
	struct str value = line, name;
	if (!str_split(&value, ':', &name) || !value.p)
		return -1;
	value = str_trim(value);
	if (str_caseeqs(name, "transfer-encoding") || str_caseeqs(name, "content-encoding") ||
	    (str_caseeqs(name, "connection") && !str_caseeqs(value, "keep-alive")))
		return -1;
	if (!str_caseeqs(name, "content-length"))
		return 0;
	return *length >= 0 || str_to_i64(value, length) < 0 || *length < 0 ? -1 : 0;
}

int source_plain_whole(struct str text, size_t *ret_body)
{
	static const char ok[] = "HTTP/1.1 200", end[] = "\r\n\r\n";
	size_t begun = text.len < strlen(ok) ? text.len : strlen(ok);
	const char *stop = memmem(text.p, text.len, end, strlen(end));
	int64_t length = -1;
	if (memcmp(text.p, ok, begun) != 0 || (!stop && text.len > SOURCE_PLAIN_HEAD))
		return -EPROTO;
	if (!stop)
		return SOURCE_PLAIN_NONE;
	struct str head = { text.p, (size_t)(stop - text.p) }, line;
	size_t body = head.len + strlen(end);
	for (bool first = true; str_split(&head, '\n', &line); first = false)
		if (!first && take_header(line, &length) < 0)
			return -EPROTO;
	if (length < 0 || (uint64_t)length < text.len - body)
		return -EPROTO;
	*ret_body = body;
	return (uint64_t)length == text.len - body ? 0 : SOURCE_PLAIN_NONE;
}

static int take_answer(struct asked *a)
{
	struct buf *body = &a->reply->body;
	char chunk[CHUNK];
	size_t at = 0;
	for (;;) {
		ssize_t n = recv(a->fd, chunk, sizeof(chunk), MSG_DONTWAIT);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && errno == EAGAIN)
			return SOURCE_PLAIN_NONE;
		if (n <= 0)
			return -ECONNRESET;
		if (buf_add(body, chunk, (size_t)n) < 0)
			return -E2BIG;
		int rc = source_plain_whole((struct str){ body->p, body->len }, &at);
		if (rc == SOURCE_PLAIN_NONE)
			continue;
		if (rc == 0) {
			buf_consume(body, at);
			a->reply->status = 200;
		}
		return rc;
	}
}

static int hand_out(struct source_plain *p, struct asked *a, int rc, void **ret_tag)
{
	*ret_tag = a->tag;
	p->asked.v[a->at] = p->asked.v[--p->asked.n];
	p->asked.v[a->at]->at = a->at;
	free(a);
	return rc;
}

int source_plain_next(struct source_plain *p, int64_t wait_ms, void **ret_tag)
{
	struct deadline by = deadline_in(wait_ms);
	for (;;) {
		struct epoll_event e;
		int64_t wait = deadline_left_ms(by);
		for (size_t i = 0; i < p->asked.n; i++) {
			int64_t left = deadline_left_ms(p->asked.v[i]->by);
			if (left == 0)
				return hand_out(p, p->asked.v[i], -ETIMEDOUT, ret_tag);
			wait = left < wait ? left : wait;
		}
		int n = epoll_wait(p->epoll, &e, 1, (int)wait);
		struct asked *a = n > 0 ? e.data.ptr : NULL;
		int rc = a ? take_answer(a) : SOURCE_PLAIN_NONE;
		if (a && rc == SOURCE_PLAIN_NONE)
			rc = listen_to(p, a) < 0 ? -ECONNRESET : rc;
		if (rc != SOURCE_PLAIN_NONE)
			return hand_out(p, a, rc, ret_tag);
		if (!a && deadline_passed(by))
			return SOURCE_PLAIN_NONE;
	}
}
