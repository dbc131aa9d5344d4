#include "engine/catalog/meta/peers_priv.h"

#include <errno.h>

#include "engine/catalog/raft/wire.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

enum {
	CALL_MS = 2000, /* and a second for each 10 MB */
	BYTES_A_SECOND = 10 * 1000 * 1000,
	AGAIN_MS = 50,
	WAITING_MAX = 64 * 1024 * 1024, /* bytes for a peer that takes none */
	STACK_BYTES = 1024 * 1024,
	HELD_MAX = 1024, /* questions that are being answered */
};

/* ---- sending ---- */

/* Says a change of what the peer answers once. */
static void report(const char *address, int *before, int now, const char *why)
{
	if (*before != now && now != 200)
		log_warn("front end %s does not take the log: %s", address, why);
	else if (*before != now && *before)
		log_info("front end %s takes the log again", address);
	*before = now;
}

static void post(struct line *l, struct meta_peers_client *http, const char *address,
                 const struct buf *body, int *state)
{
	struct meta_peers *p = l->peers;
	struct err err = ERR_INIT;
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	struct http_call c = {
		.method = "POST",
		.body = { body->p, body->len },
		.content_type = "application/octet-stream",
		.by = deadline_in(CALL_MS + (int64_t)(body->len / (BYTES_A_SECOND / 1000))),
	};
	int rc = meta_peers_call(p, http, address, "/rpc/v1/raft", &c, &reply, &err);
	if (rc == 0 && reply.status == 200) {
		report(address, state, 200, "");
		return;
	}
	if (rc == 0 && (reply.status == 410 || reply.status == 412))
		p->config.on_refused(p->config.arg, reply.status);
	if (rc == 0)
		(void)err_set(&err, -EPROTO, "HTTP %d %.200s", reply.status, buf_cstr(&reply.body));
	if (!atomic_load(&p->stopping))
		report(address, state, rc == 0 ? reply.status : rc, err.msg);
	if (rc < 0) { /* with it goes what it remembers of names */
		meta_peers_client_free(http);
		clock_sleep_ms(AGAIN_MS);
	}
}

static void *line_main(void *arg)
{
	struct line *l = arg;
	struct meta_peers *p = l->peers;
	struct meta_peers_client http = { 0 };
	int state = 0;
	pthread_mutex_lock(&p->lock);
	while (!p->stop) {
		if (l->waiting.len == 0) {
			(void)pthread_cond_wait(&l->some, &p->lock);
			continue;
		}
		struct buf body = l->waiting;
		char address[META_ADDRESS_MAX];
		memcpy(address, l->address, sizeof(address));
		l->waiting = (struct buf)BUF_INIT(WAITING_MAX);
		pthread_mutex_unlock(&p->lock);
		post(l, &http, address, &body, &state);
		buf_free(&body);
		pthread_mutex_lock(&p->lock);
	}
	pthread_mutex_unlock(&p->lock);
	meta_peers_client_free(&http);
	return NULL;
}

static struct line *find_line(struct meta_peers *p, uint64_t id)
{
	for (size_t i = 0; i < p->lines.n; i++)
		if (p->lines.v[i]->id == id)
			return p->lines.v[i];
	struct line *l = xcalloc(1, sizeof(*l));
	l->peers = p;
	l->id = id;
	l->waiting = (struct buf)BUF_INIT(WAITING_MAX);
	pthread_cond_init(&l->some, NULL);
	if (pthread_create(&l->thread, NULL, line_main, l) != 0) {
		pthread_cond_destroy(&l->some);
		free(l);
		return NULL;
	}
	vec_push(&p->lines, l);
	return l;
}

void meta_peers_send(struct meta_peers *p, uint64_t id, const char *address, struct str message)
{
	pthread_mutex_lock(&p->lock);
	struct line *l = p->stop ? NULL : find_line(p, id);
	if (l) {
		(void)snprintf(l->address, sizeof(l->address), "%s", address);
		if (l->waiting.len == 0) /* one alone may be larger */
			l->waiting.max = RAFT_BODY_MAX;
		(void)buf_add(&l->waiting, message.p, message.len);
		l->waiting.max = WAITING_MAX > l->waiting.len ? WAITING_MAX : l->waiting.len;
		pthread_cond_signal(&l->some);
	}
	pthread_mutex_unlock(&p->lock);
}

/* ---- receiving ---- */

/* FEs of two clusters that know the same token must not mix their catalogs. */
static bool is_ours(struct meta_peers *p, struct http_req *r)
{
	const char *theirs = http_req_header(r, "X-Roost-Cluster");
	int64_t ours = p->config.cluster_id(p->config.arg), id = 0;
	if (!http_req_tls(r)) {
		http_answer_error(r, 426, "this port requires TLS");
		return false;
	}
	if (theirs && str_to_i64(str_of(theirs), &id) == 0 && (id == 0 || ours == 0 || id == ours))
		return true;
	http_answer_error(r, 409, "this front end is of cluster %lld, not %s", (long long)ours,
	                  theirs ? theirs : "of one that says its id");
	return false;
}

static void take_messages(void *arg, struct http_req *r)
{
	struct meta_peers *p = arg;
	const char *from = http_req_header(r, "X-Roost-From");
	if (!is_ours(p, r))
		return;
	int status = p->config.on_messages(p->config.arg, http_req_body(r), from ? from : "");
	if (status == 200)
		http_answer(r, 200, "text/plain", (struct str){ "", 0 });
	else
		http_answer_error(r, status,
		                  status == 410 ? "this cluster has dropped that front end"
		                                : "this cluster went on without that front end");
}

static void give_snapshot(void *arg, struct http_req *r)
{
	struct meta_peers *p = arg;
	struct err err = ERR_INIT;
	int fd = -1;
	uint64_t len = 0;
	if (!is_ours(p, r))
		return;
	if (p->config.open_snapshot(p->config.arg, &fd, &len, &err) < 0)
		http_answer_error(r, 404, "%s", err.msg);
	else
		http_answer_file(r, "application/octet-stream", fd, 0, len);
}

struct held { /* a question whose answer may have to wait */
	struct meta_peers *peers;
	struct http_req *req;
	json_t *j;
	int (*answer)(void *arg, const json_t *question, json_t **ret);
};

static void *held_main(void *arg)
{
	struct held *h = arg;
	struct meta_peers *p = h->peers;
	_cleanup_json_ json_t *answer = NULL;
	int status = h->answer(p->config.arg, h->j, &answer);
	autofree char *text = data_json_text(answer);
	http_answer_json(h->req, status, text);
	json_decref(h->j);
	free(h);
	pthread_mutex_lock(&p->lock);
	atomic_fetch_sub(&p->held, 1);
	pthread_cond_broadcast(&p->idle);
	pthread_mutex_unlock(&p->lock);
	return NULL;
}

static void take_question(struct meta_peers *p, struct http_req *r,
                          int (*answer)(void *arg, const json_t *question, json_t **ret))
{
	struct err err = ERR_INIT;
	json_t *j = NULL;
	if (!is_ours(p, r))
		return;
	if (data_json_parse(http_req_body(r), &j, &err) < 0) {
		http_answer_error(r, 400, "%s", err.msg);
		return;
	}
	struct held *h = xcalloc(1, sizeof(*h));
	*h = (struct held){ p, r, j, answer };
	if (atomic_fetch_add(&p->held, 1) < HELD_MAX && !atomic_load(&p->stopping)) {
		http_hold(r);
		if (thread_detached(held_main, h, STACK_BYTES) == 0)
			return;
	}
	atomic_fetch_sub(&p->held, 1);
	http_answer_error(r, 503, "try again");
	json_decref(j);
	free(h);
}

static void take_hello(void *arg, struct http_req *r)
{
	struct meta_peers *p = arg;
	take_question(p, r, p->config.on_hello);
}

static void take_ask(void *arg, struct http_req *r)
{
	struct meta_peers *p = arg;
	take_question(p, r, p->config.on_ask);
}

static void give_committed(void *arg, struct http_req *r)
{
	struct meta_peers *p = arg;
	char text[24];
	if (!is_ours(p, r))
		return;
	int64_t committed = p->config.committed(p->config.arg);
	int len = snprintf(text, sizeof(text), "%lld", (long long)committed);
	if (committed < 0)
		http_answer_error(r, 421, "another front end leads");
	else
		http_answer(r, 200, "text/plain", (struct str){ text, (size_t)len });
}

static void report_tls(void *arg, struct http_req *r)
{
	(void)arg;
	http_answer(r, 200, "text/plain", STR_LIT("yes"));
}

static int listen_on(struct meta_peers *p, struct err *err)
{
	const char *address = p->config.listen_address;
	bool v6 = strchr(address, ':') != NULL;
	autofree char *listen =
		xasprintf("%s%s%s:%d", v6 ? "[" : "", address, v6 ? "]" : "", p->config.port);
	static const struct http_route routes[] = {
		{ .method = "POST", .path = "/rpc/v1/raft", .handler = take_messages },
		{ .method = "GET", .path = "/rpc/v1/raft/snapshot", .handler = give_snapshot },
		{ .method = "GET", .path = "/rpc/v1/raft/applied", .handler = give_committed },
		{ .method = "GET", .path = "/rpc/v1/raft/tls", .handler = report_tls },
		{ .method = "POST", .path = "/rpc/v1/raft/hello", .handler = take_hello },
		{ .method = "POST", .path = "/rpc/v1/raft/ask", .handler = take_ask },
	};
	_Static_assert(ARRAY_LEN(routes) == ARRAY_LEN(p->routes), "a place for each route");
	for (size_t i = 0; i < ARRAY_LEN(routes); i++) {
		p->routes[i] = routes[i];
		p->routes[i].token = routes[i].handler != report_tls;
		p->routes[i].arg = p;
	}
	const struct http_server_config config = {
		.listen = listen,
		.routes = p->routes,
		.n_routes = ARRAY_LEN(p->routes),
		.limits = { .threads = 2, .connections = 4096, .body_bytes = RAFT_BODY_MAX },
		.token_file = p->token_file,
		.tls_cert = p->key_file,
		.tls_key = p->key_file,
		.plain_too = true, /* for report_tls() */
	};
	int rc = http_server_start(&config, &p->server, err);
	return rc < 0 ? err_wrap(err, "edit_log_port") : 0;
}

int meta_peers_start(const struct meta_peers_config *config, struct meta_peers **ret,
                     struct err *err)
{
	struct meta_peers *p = xcalloc(1, sizeof(*p));
	p->config = *config;
	p->token_file = xstrdup(config->token_file);
	p->self = xstrdup(config->self);
	pthread_mutex_init(&p->lock, NULL);
	pthread_cond_init(&p->idle, NULL);
	p->key_file = xasprintf("%s/peers.pem", config->dir);
	int rc = meta_peers_tls_open(p->token_file, p->key_file, &p->tls, err);
	if (rc == 0)
		rc = listen_on(p, err);
	if (rc < 0)
		meta_peers_stop(p);
	else
		*ret = p;
	return rc;
}

void meta_peers_stop(struct meta_peers *p)
{
	if (!p)
		return;
	atomic_store(&p->stopping, true);
	pthread_mutex_lock(&p->lock);
	p->stop = true;
	for (size_t i = 0; i < p->lines.n; i++)
		pthread_cond_signal(&p->lines.v[i]->some);
	while (atomic_load(&p->held) > 0)
		pthread_cond_wait(&p->idle, &p->lock);
	pthread_mutex_unlock(&p->lock);
	if (p->server)
		http_server_stop(p->server, 0);
	for (size_t i = 0; i < p->lines.n; i++) {
		(void)pthread_join(p->lines.v[i]->thread, NULL);
		pthread_cond_destroy(&p->lines.v[i]->some);
		buf_free(&p->lines.v[i]->waiting);
		free(p->lines.v[i]);
	}
	vec_free(&p->lines);
	for (size_t i = 0; i < p->clients.n; i++)
		meta_peers_client_free(&p->clients.v[i]);
	vec_free(&p->clients);
	meta_peers_tls_close(p->tls);
	pthread_cond_destroy(&p->idle);
	pthread_mutex_destroy(&p->lock);
	free(p->token_file);
	free(p->self);
	free(p->key_file);
	free(p);
}
