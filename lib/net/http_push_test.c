/* Tier: not in make test-quick. */
#include <arpa/inet.h>
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/net/http_push.h"
#include "lib/net/http_server.h"

#define KEY "dGhlIHNhbXBsZSBub25jZQ==" /* RFC 6455, 1.3 */
#define ACCEPT "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="
#define UPGRADE                                                    \
	"Host: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n" \
	"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: " KEY "\r\n"

enum { PATIENCE_MS = 120000, WATCHERS = 3, LARGE = 4 * 1024 * 1024 };

struct fixture {
	struct http_push *push;
	struct http_server *server;
	struct http_route route;
	atomic_int made;
	atomic_bool large;
};

static char *text(void *arg, unsigned kind)
{
	struct fixture *f = arg;
	int n = atomic_fetch_add(&f->made, 1);
	if (!atomic_load(&f->large))
		return xasprintf("kind %u number %d", kind, n);
	char *much = xmalloc(LARGE + 1);
	memset(much, 'x', LARGE);
	much[LARGE] = '\0';
	return much;
}

static void on_request(void *arg, struct http_req *r)
{
	struct fixture *f = arg;
	http_push_take(f->push, r, http_req_query(r, "second") ? 1 : 0, "");
}

static int start(void **state, int64_t stall_ms, int64_t life_ms)
{
	struct err err = ERR_INIT;
	struct fixture *f = xcalloc(1, sizeof(*f));
	f->route = (struct http_route){
		.method = "GET", .path = "/live", .handler = on_request, .arg = f
	};
	struct http_push_config push = { .watchers = WATCHERS,
		                         .every_ms = 20,
		                         .stall_ms = stall_ms,
		                         .life_ms = life_ms,
		                         .text = text,
		                         .arg = f };
	struct http_server_config server = { .listen = "127.0.0.1:0",
		                             .routes = &f->route,
		                             .n_routes = 1 };
	*state = f;
	return http_push_start(&push, &f->push, &err) ||
	       http_server_start(&server, &f->server, &err);
}

static int setup(void **state)
{
	return start(state, 0, 0);
}

static int setup_impatient(void **state)
{
	return start(state, 200, 0);
}

static int setup_short(void **state)
{
	return start(state, 0, 1);
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	http_push_stop(f->push);
	http_server_stop(f->server, PATIENCE_MS);
	http_push_free(f->push);
	free(f);
	return 0;
}

/* ---- a client ---- */

static int ask(struct fixture *f, const char *path, const char *headers)
{
	struct sockaddr_in to = { .sin_family = AF_INET,
		                  .sin_port = htons((uint16_t)http_server_port(f->server)),
		                  .sin_addr = { htonl(INADDR_LOOPBACK) } };
	struct timeval patience = { PATIENCE_MS / 1000, 0 };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0), size = 4096;
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof(size)), 0);
	assert_int_equal(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience)), 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&to, sizeof(to)), 0);
	autofree char *request = xasprintf("GET %s HTTP/1.1\r\n%s\r\n", path, headers);
	assert_int_equal(send(fd, request, strlen(request), MSG_NOSIGNAL), strlen(request));
	return fd;
}

/* The answer's head; its status is returned. */
static int head(int fd, char out[1024])
{
	size_t n = 0;
	while (n < 1023 && !(n > 3 && memcmp(out + n - 4, "\r\n\r\n", 4) == 0)) {
		if (recv(fd, out + n, 1, 0) != 1)
			fail_msg("the answer ends after %zu bytes: %s", n, strerror(errno));
		n++;
	}
	out[n] = '\0';
	int64_t status = 0;
	assert_int_equal(str_to_i64((struct str){ out + 9, 3 }, &status), 0);
	return (int)status;
}

static int watch(struct fixture *f, const char *path)
{
	char answer[1024];
	int fd = ask(f, path, UPGRADE);
	if (head(fd, answer) != 101)
		fail_msg("%s", answer);
	assert_non_null(strcasestr(answer, "Sec-WebSocket-Accept: " ACCEPT "\r\n"));
	return fd;
}

/* One short frame; its opcode, 0 at the end of the connection. */
static int frame(int fd, char out[128])
{
	unsigned char h[2];
	if (recv(fd, h, 2, MSG_WAITALL) != 2)
		return 0;
	assert_true(h[0] & 0x80 && h[1] < 126);
	assert_int_equal(recv(fd, out, h[1], MSG_WAITALL), h[1]);
	out[h[1]] = '\0';
	return h[0] & 0x0F;
}

/* A watcher is let in as soon as another's place is free. Until then the others say that they live. */
static int watch_when_free(struct fixture *f, const int others[WATCHERS])
{
	static const unsigned char pong[] = { 0x8A, 0x80, 1, 2, 3, 4 };
	char answer[1024];
	for (struct deadline by = deadline_in(PATIENCE_MS); !deadline_passed(by);
	     clock_sleep_ms(10)) {
		int fd = ask(f, "/live", UPGRADE);
		int status = head(fd, answer);
		if (status == 101)
			return fd;
		assert_int_equal(status, 503);
		(void)close(fd);
		for (int i = 0; others && i < WATCHERS; i++)
			(void)send(others[i], pong, sizeof(pong), MSG_NOSIGNAL | MSG_DONTWAIT);
	}
	fail_msg("no place became free");
	return -1;
}

/* ---- tests ---- */

static void watchers_hear_the_same(void **state)
{
	struct fixture *f = *state;
	char a[128], b[128], other[128];
	int first = watch(f, "/live"), second = watch(f, "/live?second=1");
	for (int i = 0; i < 5; i++) {
		assert_int_equal(frame(first, a), 1);
		assert_int_equal(frame(second, other), 1);
		assert_int_equal(strncmp(a, "kind 0 number ", 14), 0);
		assert_int_equal(strncmp(other, "kind 1 number ", 14), 0);
		assert_true(i == 0 || strcmp(a, b) != 0);
		memcpy(b, a, sizeof(b));
	}
	(void)close(first);
	(void)close(second);
}

static void nothing_is_made_for_nobody(void **state)
{
	struct fixture *f = *state;
	char answer[128];
	assert_int_equal(atomic_load(&f->made), 0);
	int fd = watch(f, "/live");
	assert_int_equal(frame(fd, answer), 1);
	(void)close(fd);
	int before;
	struct deadline by = deadline_in(PATIENCE_MS);
	do {
		assert_false(deadline_passed(by));
		before = atomic_load(&f->made);
		clock_sleep_ms(200);
	} while (atomic_load(&f->made) != before);
}

static void only_an_upgrade_is_taken(void **state)
{
	struct fixture *f = *state;
	static const char *const cases[] = {
		"Host: x\r\n",
		"Host: x\r\nConnection: Upgrade\r\nUpgrade: h2c\r\nSec-WebSocket-Version: 13\r\n"
		"Sec-WebSocket-Key: " KEY "\r\n",
		"Host: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: "
		"8\r\n"
		"Sec-WebSocket-Key: " KEY "\r\n",
		"Host: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: "
		"13\r\n",
		"Host: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: "
		"13\r\n"
		"Sec-WebSocket-Key: short\r\n",
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		char answer[1024];
		int fd = ask(f, "/live", cases[i]);
		assert_int_equal(head(fd, answer), 400);
		(void)close(fd);
	}
}

static void there_is_a_maximum(void **state)
{
	struct fixture *f = *state;
	char answer[1024];
	int fds[WATCHERS];
	for (int i = 0; i < WATCHERS; i++)
		fds[i] = watch(f, "/live");
	int more = ask(f, "/live", UPGRADE);
	assert_int_equal(head(more, answer), 503);
	(void)close(more);
	(void)close(fds[0]);
	fds[0] = watch_when_free(f, NULL);
	for (int i = 0; i < WATCHERS; i++)
		(void)close(fds[i]);
}

static void a_slow_reader_is_dropped(void **state)
{
	struct fixture *f = *state;
	atomic_store(&f->large, true);
	int fds[WATCHERS];
	for (int i = 0; i < WATCHERS; i++)
		fds[i] = watch(f, "/live"); /* and reads nothing */
	int fd = watch_when_free(f, fds);
	(void)close(fd);
	for (int i = 0; i < WATCHERS; i++)
		(void)close(fds[i]);
}

static void who_speaks_is_dropped(void **state)
{
	struct fixture *f = *state;
	static const unsigned char hello[] = { 0x81, 0x82, 1, 2, 3, 4, 'h' ^ 1, 'i' ^ 2 };
	char answer[128];
	int fd = watch(f, "/live"), opcode;
	assert_int_equal(send(fd, hello, sizeof(hello), MSG_NOSIGNAL), sizeof(hello));
	while ((opcode = frame(fd, answer)) == 1)
		;
	assert_true(opcode == 0 || opcode == 8);
	(void)close(fd);
}

static void a_connection_has_an_end(void **state)
{
	struct fixture *f = *state;
	char answer[128];
	int fd = watch(f, "/live"), opcode;
	while ((opcode = frame(fd, answer)) == 1)
		;
	assert_int_equal(opcode, 8);
	assert_int_equal((unsigned char)answer[0] << 8 | (unsigned char)answer[1], 1001);
	(void)close(fd);
}

static void stopping_ends_all(void **state)
{
	struct fixture *f = *state;
	char answer[1024];
	int fd = watch(f, "/live"), late = ask(f, "/live", UPGRADE); /* perhaps not adopted yet */
	http_push_stop(f->push);
	while (recv(fd, answer, sizeof(answer), 0) > 0)
		;
	/* A request that came too late is refused, and its connection is kept alive. */
	bool refused = recv(late, answer, 12, MSG_WAITALL) == 12 &&
	               memcmp(answer, "HTTP/1.1 503", 12) == 0;
	while (!refused && recv(late, answer, sizeof(answer), 0) > 0)
		;
	(void)close(fd);
	(void)close(late);
	fd = ask(f, "/live", UPGRADE);
	assert_int_equal(head(fd, answer), 503);
	(void)close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(watchers_hear_the_same, setup, teardown),
		cmocka_unit_test_setup_teardown(nothing_is_made_for_nobody, setup, teardown),
		cmocka_unit_test_setup_teardown(only_an_upgrade_is_taken, setup, teardown),
		cmocka_unit_test_setup_teardown(there_is_a_maximum, setup, teardown),
		cmocka_unit_test_setup_teardown(a_slow_reader_is_dropped, setup_impatient,
		                                teardown),
		cmocka_unit_test_setup_teardown(who_speaks_is_dropped, setup, teardown),
		cmocka_unit_test_setup_teardown(a_connection_has_an_end, setup_short, teardown),
		cmocka_unit_test_setup_teardown(stopping_ends_all, setup, teardown),
	};
	(void)setenv("ROOST_LOG", "error", 1);
	log_init("test"); /* servers start threads (pthread_create): TSan runs this, too */
	return cmocka_run_group_tests(tests, NULL, NULL);
}
