/* What this front end says to others, but for raft's messages. */
#include "engine/catalog/meta/peers_priv.h"

#include <errno.h>

#include "engine/catalog/log/log_format.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum {
	FETCH_IDLE_MS = 10 * 1000,
	FETCH_MS = 3600 * 1000,
	IDLE_MAX = 32, /* connections kept for the next question */
	ANSWER_MAX = 256 * 1024 * 1024,
	TOKEN_MAX = 64 * 1024,
};

static bool should_stop(void *arg)
{
	return atomic_load(&((struct meta_peers *)arg)->stopping);
}

struct asking {
	struct meta_peers *peers;
	const struct meta_peers_wait *wait;
};

static bool gives_up(void *arg)
{
	const struct asking *a = arg;
	return should_stop(a->peers) || (a->wait->give_up && a->wait->give_up(a->wait->arg));
}

/* ---- calls ---- */

void meta_peers_client_free(struct meta_peers_client *http)
{
	http_client_free(http->http);
	http->http = NULL;
}

static int renew(struct meta_peers_client *http, uint64_t version, struct str ca, struct err *err)
{
	const struct http_tls tls = { .ca_pem = ca };
	if (http->http && http->version == version)
		return 0;
	meta_peers_client_free(http);
	http->version = version;
	return http_client_new(&tls, &http->http, err);
}

int meta_peers_call(struct meta_peers *p, struct meta_peers_client *http, const char *address,
                    const char *path, struct http_call *c, struct http_reply *reply,
                    struct err *err)
{
	_cleanup_buf_ struct buf token = BUF_INIT(TOKEN_MAX), ca = BUF_INIT(TOKEN_MAX);
	if (!c->should_stop) {
		c->should_stop = should_stop;
		c->arg = p;
	}
	uint64_t version = meta_peers_tls_read(p->tls, &token, &ca);
	int rc = renew(http, version, (struct str){ buf_cstr(&ca), ca.len }, err);
	if (rc < 0)
		return rc;
	autofree char *url = xasprintf("https://" META_PEERS_NAME "%s", path);
	autofree char *from = xasprintf("X-Roost-From: %s", p->self);
	autofree char *cluster =
		xasprintf("X-Roost-Cluster: %lld", (long long)p->config.cluster_id(p->config.arg));
	const char *const headers[] = { from, cluster, "Expect:", NULL };
	c->url = url;
	c->connect_to = address;
	c->headers = headers;
	c->bearer = buf_cstr(&token);
	rc = http_call(http->http, c, reply, err);
	explicit_bzero(token.p, token.len);
	if (rc == -EPROTO)
		(void)err_wrap(err, "front end %s has another roost_token_file", address);
	return rc;
}

static struct meta_peers_client take_client(struct meta_peers *p)
{
	struct meta_peers_client http = { 0 };
	pthread_mutex_lock(&p->lock);
	if (p->clients.n)
		http = p->clients.v[--p->clients.n];
	pthread_mutex_unlock(&p->lock);
	return http;
}

/* After a failure it goes, and with it what it remembers of names. */
static void give_client(struct meta_peers *p, struct meta_peers_client *http, int rc)
{
	pthread_mutex_lock(&p->lock);
	bool keep = rc == 0 && p->clients.n < IDLE_MAX && !p->stop;
	if (keep)
		vec_push(&p->clients, *http);
	pthread_mutex_unlock(&p->lock);
	if (!keep)
		meta_peers_client_free(http);
}

static int ask(struct meta_peers *p, const char *address, const char *path, struct http_call *c,
               struct http_reply *reply, struct err *err)
{
	struct meta_peers_client http = take_client(p);
	int rc = meta_peers_call(p, &http, address, path, c, reply, err);
	give_client(p, &http, rc);
	return rc;
}

int meta_peers_hello(struct meta_peers *p, const char *address, const json_t *hello,
                     const struct meta_peers_wait *wait, char ret_leader[META_ADDRESS_MAX],
                     struct err *err)
{
	struct asking asking = { p, wait };
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	autofree char *text = data_json_text(hello);
	struct http_call c = { .method = "POST",
		               .body = str_of(text),
		               .content_type = "application/json",
		               .by = wait->by,
		               .should_stop = gives_up,
		               .arg = &asking };
	int rc = ask(p, address, "/rpc/v1/raft/hello", &c, &reply, err);
	if (rc < 0)
		return err_wrap(err, "front end %s", address);
	if (reply.status == 200)
		return 0;
	_cleanup_json_ json_t *j = NULL;
	const char *leader = data_json_parse((struct str){ buf_cstr(&reply.body), reply.body.len },
	                                     &j, NULL) == 0
	                             ? data_get_str(j, "leader")
	                             : NULL;
	(void)snprintf(ret_leader, META_ADDRESS_MAX, "%s", leader ? leader : "");
	const char *why = data_get_str(j, "error.message");
	return err_set(err,
	               reply.status == 404   ? -EPERM
	               : reply.status == 412 ? -ESTALE
	               : reply.status == 421 ? -EAGAIN
	                                     : -EPROTO,
	               "front end %s: %s", address, why ? why : "refuses this one");
}

int meta_peers_fetch(struct meta_peers *p, const char *address, struct buf *out, struct err *err)
{
	struct http_reply reply = HTTP_REPLY_INIT;
	struct http_call c = { .by = deadline_in(FETCH_MS),
		               .idle_timeout_ms = FETCH_IDLE_MS,
		               .body_max = META_LOG_SNAPSHOT_MAX };
	int rc = ask(p, address, "/rpc/v1/raft/snapshot", &c, &reply, err);
	if (rc == 0 && reply.status != 200)
		rc = err_set(err, -EPROTO, "%s: HTTP %d", address, reply.status);
	if (rc == 0) {
		*out = reply.body;
		reply.body = (struct buf)BUF_INIT(0);
	}
	http_reply_free(&reply);
	return rc;
}

int meta_peers_probe(struct meta_peers *p, const char *address, struct deadline by, struct err *err)
{
	_cleanup_(http_client_freep) struct http_client *http = NULL;
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	autofree char *url = xasprintf("http://%s/rpc/v1/raft/tls", address);
	const struct http_call c = { .url = url, .by = by, .should_stop = should_stop, .arg = p };
	int rc = http_client_new(&(struct http_tls){ 0 }, &http, err);
	return rc < 0 ? rc : http_call(http, &c, &reply, err);
}

int meta_peers_committed(struct meta_peers *p, const char *address, struct deadline by,
                         int64_t *ret, struct err *err)
{
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	struct http_call c = { .by = by };
	int rc = ask(p, address, "/rpc/v1/raft/applied", &c, &reply, err);
	if (rc < 0)
		return rc;
	if (reply.status == 421)
		return META_PEER_ELSEWHERE;
	if (reply.status != 200 ||
	    str_to_i64((struct str){ buf_cstr(&reply.body), reply.body.len }, ret) < 0)
		return err_set(err, -EPROTO, "front end %s: HTTP %d", address, reply.status);
	return 0;
}

int meta_peers_request(struct meta_peers *p, const char *address, const json_t *question, bool once,
                       const struct meta_peers_wait *wait, json_t **ret, struct err *err)
{
	struct asking asking = { p, wait };
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	autofree char *text = data_json_text(question);
	/* On a connection that turns out dead the call would go out once more. */
	struct http_call c = { .method = "POST",
		               .body = str_of(text),
		               .content_type = "application/json",
		               .fresh = once,
		               .by = wait->by,
		               .should_stop = gives_up,
		               .arg = &asking,
		               .body_max = ANSWER_MAX };
	int rc = ask(p, address, "/rpc/v1/raft/ask", &c, &reply, err);
	if (rc < 0)
		return rc;
	if (reply.status == 421 || reply.status == 503)
		return META_PEER_ELSEWHERE;
	if (reply.status != 200)
		return err_set(err, -EPROTO, "front end %s: HTTP %d %.200s", address, reply.status,
		               buf_cstr(&reply.body));
	return data_json_parse((struct str){ buf_cstr(&reply.body), reply.body.len }, ret, err);
}
