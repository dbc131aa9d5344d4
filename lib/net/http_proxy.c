#include "lib/net/http_proxy.h"

#include <strings.h>

#include "lib/base/thread.h"
#include "lib/net/http_login.h"
#include "lib/net/http_server_priv.h"

enum { RUNNING_MAX = 256, PAUSE_BYTES = 256 * 1024, PENDING_MAX = 4 * PAUSE_BYTES, JOIN_MS = 10 };
enum { REPLY_MAX = 2 << 20 };

static atomic_int running;

struct proxy {
	struct http_proxy_config config;
	char *url, *method, *context;
	VEC(char *) headers;
	int64_t length; /* of the body; -1: chunked */
	struct http_reply reply;
	atomic_int owners; /* the request and the thread */

	pthread_mutex_t
		lock; /* of the rest; not held while answering, which may free the request */
	pthread_cond_t changed;
	struct http_req *req; /* NULL once it is freed */
	struct buf pending;
	/* While the body is arriving, only the server's thread may answer. */
	enum { BODY_HELD, BODY_ARRIVING, BODY_COMPLETE } body;
	bool paused, replied;
};

static void release(struct proxy *p)
{
	if (--p->owners)
		return;
	for (size_t i = 0; i < p->headers.n; i++)
		mem_free_secret(p->headers.v[i]);
	vec_free(&p->headers);
	http_reply_free(&p->reply);
	buf_free(&p->pending);
	pthread_mutex_destroy(&p->lock);
	pthread_cond_destroy(&p->changed);
	free(p->url);
	free(p->method);
	free(p->context);
	free(p);
}

static void answer(const struct http_reply *reply, struct http_req *r)
{
	if (*reply->location)
		http_answer_header(r, "Location", reply->location);
	if (reply->retry_after_ms > 0) {
		autofree char *seconds =
			xasprintf("%lld", (long long)(reply->retry_after_ms + 999) / 1000);
		http_answer_header(r, "Retry-After", seconds);
	}
	http_answer(r, reply->status, *reply->content_type ? reply->content_type : NULL,
	            buf_str(&reply->body));
}

static void resume(struct proxy *p)
{
	if (p->paused && p->req)
		http_resume_body(p->req);
	p->paused = false;
}

static int64_t read_body(void *arg, char *to, size_t max)
{
	struct proxy *p = arg;
	pthread_mutex_lock(&p->lock);
	if (p->body == BODY_HELD) {
		p->body = BODY_ARRIVING;
		pthread_mutex_unlock(&p->lock);
		http_take_body(p->req);
		pthread_mutex_lock(&p->lock);
	}
	/* The server's idle timeout bounds this wait. */
	while (p->req && p->body == BODY_ARRIVING && !p->pending.len)
		pthread_cond_wait(&p->changed, &p->lock);
	size_t n = p->pending.len < max ? p->pending.len : max;
	memcpy(to, buf_cstr(&p->pending), n);
	buf_consume(&p->pending, n);
	if (p->pending.len < PAUSE_BYTES)
		resume(p);
	int64_t result = p->req ? (int64_t)n : -1;
	pthread_mutex_unlock(&p->lock);
	return result;
}

static bool client_is_gone(void *arg)
{
	struct proxy *p = arg;
	pthread_mutex_lock(&p->lock);
	bool gone = !p->req || http_req_gone(p->req);
	pthread_mutex_unlock(&p->lock);
	return gone;
}

static int call_upstream(struct proxy *p, struct err *err)
{
	_cleanup_(http_client_freep) struct http_client *client = NULL;
	const struct http_call call = { .method = p->method,
		                        .url = p->url,
		                        .headers = (const char *const *)p->headers.v,
		                        .read_body = p->length ? read_body : NULL,
		                        .read_bytes = p->length,
		                        .by = p->config.by,
		                        .body_max = REPLY_MAX,
		                        .should_stop = client_is_gone,
		                        .arg = p };
	int rc = http_client_new(p->config.tls, &client, err);
	return rc < 0 ? rc : http_call(client, &call, &p->reply, err);
}

/* false: the reply is complete. */
static bool choose_upstream(struct proxy *p)
{
	struct http_proxy_choice choice = { .gone = client_is_gone, .arg = p, .reply = &p->reply };
	if (!p->config.choose)
		return true;
	p->config.choose(p->config.choose_arg, &choice);
	free(p->url);
	free(p->context);
	p->url = choice.url;
	p->context = choice.context;
	return p->url != NULL;
}

static void *run(void *arg)
{
	struct proxy *p = arg;
	struct err err = ERR_INIT;
	if (choose_upstream(p))
		p->config.finish(p->context, call_upstream(p, &err) < 0 ? &err : NULL, &p->reply);
	pthread_mutex_lock(&p->lock);
	struct http_req *held = p->body == BODY_ARRIVING ? NULL : p->req;
	p->replied = true;
	resume(p);
	pthread_mutex_unlock(&p->lock);
	if (held)
		answer(&p->reply, held);
	release(p);
	running--;
	return NULL;
}

static bool is_forwarded(const char *header)
{
	static const char *const own[] = { "Connection",     "Keep-Alive", "TE",
		                           "Upgrade",        "Expect",     "Transfer-Encoding",
		                           "Content-Length", HTTP_PEER,    HTTP_RELAY };
	for (size_t i = 0; i < ARRAY_LEN(own); i++)
		if (strcasecmp(header, own[i]) == 0)
			return false;
	return true;
}

static void copy_headers(struct proxy *p, const struct http_req *r, const char *token)
{
	for (size_t i = 0; i < r->headers_in.n; i++) {
		const struct http_pair *h = &r->headers_in.v[i];
		if (is_forwarded(h->name)) /* "Name;" is curl's empty header */
			vec_push(&p->headers,
			         xasprintf("%s%s%s", h->name, *h->value ? ": " : ";", h->value));
	}
	vec_push(&p->headers, xasprintf(HTTP_PEER ": %s", http_req_peer(r)));
	if (!http_req_is_own_user(r))
		vec_push(&p->headers, xstrdup(HTTP_OTHER_USER ": 1"));
	vec_push(&p->headers, xasprintf(HTTP_RELAY ": Bearer %s", token));
	vec_push(&p->headers, NULL);
}

bool http_proxy_start(struct http_req *r, const struct http_proxy_config *config, void **state)
{
	struct proxy *p = *state = xmalloc(sizeof(*p));
	*p = (struct proxy){ .config = *config,
		             .url = xstrdup(config->url),
		             .method = str_dup(http_req_method(r)),
		             .context = xstrdup(config->context),
		             .length = r->has_body ? -1 : 0,
		             .reply = HTTP_REPLY_INIT,
		             .owners = 2,
		             .lock = PTHREAD_MUTEX_INITIALIZER,
		             .changed = PTHREAD_COND_INITIALIZER,
		             .req = r,
		             .pending = BUF_INIT(PENDING_MAX) };
	if (!http_req_header(r, "Transfer-Encoding"))
		(void)str_to_i64(str_of(http_req_header(r, "Content-Length")), &p->length);
	http_hold_body(r);
	copy_headers(p, r, config->token);
	if (++running <= RUNNING_MAX && thread_detached(run, p, 0) == 0)
		return true;
	running--;
	p->owners--;
	return false;
}

int http_proxy_piece(void *arg, struct http_req *r, void *state, const char *data, size_t len)
{
	struct proxy *p = state;
	(void)arg;
	pthread_mutex_lock(&p->lock);
	bool replied = p->replied;
	int rc = replied ? -1 : buf_add(&p->pending, data, len);
	if (rc == 0 && p->pending.len >= PAUSE_BYTES) {
		p->paused = true;
		http_pause_body(r);
	}
	pthread_cond_signal(&p->changed);
	pthread_mutex_unlock(&p->lock);
	if (replied)
		answer(&p->reply, r);
	return rc;
}

void http_proxy_end(void *arg, struct http_req *r, void *state)
{
	struct proxy *p = state;
	(void)arg;
	http_hold(r);
	pthread_mutex_lock(&p->lock);
	bool replied = p->replied;
	p->body = BODY_COMPLETE;
	pthread_cond_signal(&p->changed);
	pthread_mutex_unlock(&p->lock);
	if (replied)
		answer(&p->reply, r);
}

void http_proxy_free(void *arg, void *state)
{
	struct proxy *p = state;
	(void)arg;
	if (!p)
		return;
	pthread_mutex_lock(&p->lock);
	p->req = NULL;
	pthread_cond_signal(&p->changed);
	pthread_mutex_unlock(&p->lock);
	release(p);
}

void http_proxy_join(struct deadline by)
{
	while (running && !deadline_passed(by))
		clock_sleep_ms(JOIN_MS);
}
