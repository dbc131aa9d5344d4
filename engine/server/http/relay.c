/* What only the leader knows or does is asked of it: an FE that follows passes the request on and gives back the answer. While
 * nobody leads, it answers by itself as far as it can. */
#include <errno.h>

#include "engine/server/http/workbench.h"
#include "engine/catalog/state/frontends.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/net/address.h"
#include "lib/net/http_client.h"
#include "lib/net/http_login.h"
#include "lib/net/node_tls.h"

enum {
	RELAYS_MAX = 256,
	STACK_BYTES = 256 * 1024,
	PATIENCE_MS = 24 * 3600 * 1000,
	HELLO_MS = 1000
};

struct relayed {
	struct front *front;
	struct http_req *req;
	char *url;
	bool own_user;
};

static bool is_gone(void *arg)
{
	const struct relayed *x = arg;
	return atomic_load(&x->front->stopping) || http_req_gone(x->req);
}

/* The path as it came, and those words of the query that any route here knows. */
static char *url_of(const struct http_req *r, const char *host, int port)
{
	static const char *const words[] = { "node", "seconds", "login", "query_id", "label" };
	struct buf url = BUF_INIT((size_t)64 * 1024);
	char sep = '?';
	(void)buf_adds(&url, "http://");
	(void)http_host_port(host, port, &url);
	(void)http_url_encode(http_req_path(r), true, &url);
	for (size_t i = 0; i < ARRAY_LEN(words); i++) {
		const char *value = http_req_query(r, words[i]);
		if (!value)
			continue;
		(void)buf_addf(&url, "%c%s=", sep, words[i]);
		(void)http_url_encode(str_of(value), false, &url);
		sep = '&';
	}
	return buf_take(&url);
}

static void *relay_main(void *arg)
{
	struct relayed *x = arg;
	struct front *f = x->front;
	struct err err = ERR_INIT;
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	autofree char *method = str_dup(http_req_method(x->req));
	const char *authorization = http_req_header(x->req, "Authorization");
	autofree char *login = xasprintf("Authorization: %s", authorization ? authorization : "");
	autofree char *token = front_token(f), *proof = xasprintf(HTTP_RELAY ": Bearer %s", token);
	autofree char *peer = xasprintf(HTTP_PEER ": %s", http_req_peer(x->req));
	autofree char *decided = xasprintf(FRONT_DECIDED ": %.*s",
	                                   STR_ARG(str_of(http_req_header(x->req, FRONT_DECIDED))));
	autofree char *pool = xasprintf(FRONT_POOL ": %.*s",
	                                STR_ARG(str_of(http_req_header(x->req, FRONT_POOL))));
	const char *other = x->own_user ? HTTP_OTHER_USER ":"
	                                : HTTP_OTHER_USER ": 1"; /* libcurl omits an empty header */
	const char *const headers[] = { proof,   peer, other,
		                        decided, pool, authorization ? login : NULL,
		                        NULL };
	const struct http_call call = {
		.method = method,
		.url = x->url,
		.headers = headers,
		.body = http_req_body(x->req),
		.content_type = http_req_header(x->req, "Content-Type"),
		.by = deadline_in(PATIENCE_MS),
		.body_max = FRONT_RESULT_MAX,
		.should_stop = is_gone,
		.arg = x,
	};
	int rc = http_client_new(http_node_tls(), &http, &err);
	if (rc == 0)
		rc = http_call(http, &call, &reply, &err);
	if (rc < 0) {
		http_answer_header(x->req, "Retry-After", "1");
		http_answer_error(x->req, 503, "the leader: %s", err.msg);
	} else {
		if (reply.status == 401 && !strstr(x->url, "/rpc/"))
			front_challenge(x->req);
		http_answer_header(x->req, "Cache-Control", "no-store");
		http_answer(x->req, reply.status, reply.content_type,
		            (struct str){ buf_cstr(&reply.body), reply.body.len });
	}
	free(x->url);
	free(x);
	atomic_fetch_sub(&f->statements, 1);
	return NULL;
}

void front_at_leader(void *arg, struct http_req *r)
{
	const struct front_shared *s = arg;
	struct front *f = s->front;
	struct meta_frontend leader;
	if (s->handler == front_sql && front_rejects_site(r)) /* the leader gets no such headers */
		return;
	if (meta_leads(f->config.meta) || !meta_leader(f->config.meta, &leader) || leader.self) {
		s->handler(f, r);
		return;
	}
	if (front_rejects_relay(f, r))
		return;
	struct relayed *x = xcalloc(1, sizeof(*x));
	*x = (struct relayed){ f, r,
		               url_of(r, leader.host, s->rpc ? leader.rpc_port : leader.http_port),
		               http_req_is_own_user(r) };
	bool room = atomic_fetch_add(&f->statements, 1) < RELAYS_MAX && !atomic_load(&f->stopping);
	if (room) {
		http_hold(r);
		if (thread_detached(relay_main, x, STACK_BYTES) == 0)
			return;
	}
	http_answer_header(r, "Retry-After", "1");
	http_answer_error(r, 503, "too many requests are on their way to the leader");
	atomic_fetch_sub(&f->statements, 1);
	free(x->url);
	free(x);
}

static void gone(void *req)
{
	http_end_socket(req);
}

void front_mysql(void *arg, struct http_req *r)
{
	static const char go_on[] =
		"HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: mysql\r\n\r\n";
	struct front *f = arg;
	const char *peer = http_req_header(r, HTTP_PEER);
	atomic_fetch_add(&f->statements, 1); /* until the connection is the wire's */
	if (!f->config.mysql || atomic_load(&f->stopping) || !meta_leads(f->config.meta)) {
		http_answer_error(r, 421, "this front end does not lead");
		atomic_fetch_sub(&f->statements, 1);
		return;
	}
	autofree char *from = xstrdup(peer ? peer : "unknown");
	const char *port = strrchr(from, ':');
	autofree char *address = xstrndup(from, port ? (size_t)(port - from) : 0);
	const bool own_user = http_is_loopback(address) && !http_req_header(r, HTTP_OTHER_USER);
	int fd = http_take_socket(r);
	if (fd >= 0 &&
	    fd_write_by(fd, go_on, sizeof(go_on) - 1, deadline_in(HELLO_MS), NULL) == 0) {
		f->config.mysql(f->config.arg, fd, from, own_user, gone, r);
	} else {
		fd_closep(&fd);
		http_end_socket(r);
	}
	atomic_fetch_sub(&f->statements, 1);
}
