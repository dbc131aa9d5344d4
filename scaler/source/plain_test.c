/* Tests supported and unsupported responses, connection reuse, and servers that hang or disconnect. */
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "lib/base/fd.h"
#include "lib/net/http_server.h"
#include "scaler/source/plain.h"

enum { LONG_MS = 60000 };

static void what_is_plain(void **state)
{
	(void)state;
#define OK "HTTP/1.1 200 OK\r\n"
	static const struct {
		const char *text;
		int rc;
		const char *body;
	} cases[] = {
		{ OK "Content-Length: 2\r\n\r\n{}", 0, "{}" },
		{ OK "content-length:0\r\nConnection: Keep-Alive\r\n\r\n", 0, "" },
		{ "", SOURCE_PLAIN_NONE, NULL },
		{ "HTTP/1.1 2", SOURCE_PLAIN_NONE, NULL },
		{ OK "Content-Length: 2\r\n", SOURCE_PLAIN_NONE, NULL },
		{ OK "Content-Length: 3\r\n\r\n{}", SOURCE_PLAIN_NONE, NULL },
		{ OK "Content-Length: 1\r\n\r\n{}", -EPROTO, NULL },
		{ OK "Content-Length: -1\r\n\r\n", -EPROTO, NULL },
		{ OK "Content-Length: 2\r\nContent-Length: 2\r\n\r\n{}", -EPROTO, NULL },
		{ OK "\r\n{}", -EPROTO, NULL },
		{ OK "Connection: close\r\nContent-Length: 2\r\n\r\n{}", -EPROTO, NULL },
		{ OK "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n", -EPROTO, NULL },
		{ "HTTP/1.1 503 Busy\r\nContent-Length: 0\r\n\r\n", -EPROTO, NULL },
		{ "HTTP/1.0 200 OK\r\nContent-Length: 0\r\n\r\n", -EPROTO, NULL },
		{ "SSH-2.0", -EPROTO, NULL },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		size_t body = 0;
		int rc = source_plain_whole(str_of(cases[i].text), &body);
		if (rc != cases[i].rc)
			fail_msg("case %zu: %d, not %d", i, rc, cases[i].rc);
		if (rc == 0)
			assert_string_equal(cases[i].text + body, cases[i].body);
	}
}

static void an_endless_head_is_not_waited_for(void **state)
{
	(void)state;
	_cleanup_buf_ struct buf text = BUF_INIT(SOURCE_PLAIN_HEAD + 100);
	size_t body = 0;
	(void)buf_adds(&text, OK);
	while (text.len <= SOURCE_PLAIN_HEAD)
		(void)buf_adds(&text, "X: y\r\n");
	assert_int_equal(source_plain_whole((struct str){ text.p, text.len }, &body), -EPROTO);
}

/* ---- a server --------------------------------------------------------------------------------- */

static atomic_int asked;

static void answer(void *arg, struct http_req *r)
{
	(void)arg;
	const char *token = http_req_header(r, "Authorization");
	atomic_fetch_add(&asked, 1);
	http_answer_json(r, token && strcmp(token, "Bearer t") == 0 ? 200 : 401, "{\"v\":1}");
}

static void silent(void *arg, struct http_req *r)
{
	http_hold(r);
	atomic_store((struct http_req * _Atomic *)arg, r);
}

static int ask(struct source_plain *p, int fd, int port, const char *path, int64_t ms,
               struct http_reply *reply)
{
	autofree char *url = xasprintf("http://127.0.0.1:%d%s", port, path);
	struct http_call call = {
		.url = url, .bearer = "t", .by = deadline_in(ms), .body_max = 100
	};
	void *tag = NULL;
	int rc = source_plain_ask(p, fd, &call, reply, reply);
	if (rc < 0)
		return rc;
	assert_int_equal(source_plain_busy(p), 1);
	rc = source_plain_next(p, LONG_MS, &tag);
	assert_ptr_equal(tag, reply);
	assert_int_equal(source_plain_busy(p), 0);
	return rc;
}

/* The connection has until its first call to be there. */
static int connected(int port)
{
	autofree char *peer = xasprintf("127.0.0.1:%d", port);
	struct pollfd there = { .fd = source_plain_connect(peer), .events = POLLOUT };
	assert_true(there.fd >= 0);
	assert_int_equal(poll(&there, 1, LONG_MS), 1);
	return there.fd;
}

static void a_socket_serves_call_after_call(void **state)
{
	(void)state;
	struct http_req *_Atomic held = NULL;
	const struct http_route routes[] = {
		{ .method = "GET", .path = "/load", .handler = answer },
		{ .method = "GET", .path = "/silent", .handler = silent, .arg = &held },
	};
	struct http_server_config config = { .listen = "127.0.0.1:0",
		                             .routes = routes,
		                             .n_routes = ARRAY_LEN(routes) };
	struct http_server *server = NULL;
	_cleanup_(source_plain_freep) struct source_plain *p = NULL;
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	assert_int_equal(http_server_start(&config, &server, NULL), 0);
	assert_int_equal(source_plain_new(&p, NULL), 0);
	int port = http_server_port(server);
	_cleanup_(fd_closep) int fd = connected(port);
	for (int i = 1; i <= 3; i++) {
		assert_int_equal(ask(p, fd, port, "/load", LONG_MS, &reply), 0);
		assert_int_equal(reply.status, 200);
		assert_string_equal(buf_cstr(&reply.body), "{\"v\":1}");
		assert_int_equal(atomic_load(&asked), i);
	}
	assert_int_equal(ask(p, fd, port, "/nothing", LONG_MS, &reply), -EPROTO);
	fd_closep(&fd);
	fd = connected(port);
	assert_int_equal(ask(p, fd, port, "/silent", 50, &reply), -ETIMEDOUT);
	while (!atomic_load(&held))
		clock_sleep_ms(1);
	http_answer_json(atomic_load(&held), 200, "{}");
	fd_closep(&fd);
	fd = connected(port);
	assert_int_equal(ask(p, fd, port, "/load", LONG_MS, &reply), 0);
	http_server_stop(server, 0);
	assert_true(ask(p, fd, port, "/load", LONG_MS, &reply) < 0);
}

static void an_address_is_one(void **state)
{
	(void)state;
	static const char *const none[] = {
		"", ":1", "10.0.0.1", "10.0.0.1:0", "10.0.0.1:70000", "name:80", "[::1:80", "::1:80"
	};
	for (size_t i = 0; i < ARRAY_LEN(none); i++)
		assert_int_equal(source_plain_connect(none[i]), -1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_is_plain),
		cmocka_unit_test(an_endless_head_is_not_waited_for),
		cmocka_unit_test(a_socket_serves_call_after_call),
		cmocka_unit_test(an_address_is_one),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
