#include "engine/worker/node/activity.h"
#include "engine/worker/node/node_priv.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/fd.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

/* The scheme and authority of a URL. */
static uint64_t peer_of(const char *url)
{
	const char *host = strstr(url, "://");
	size_t len = host ? (size_t)(host + 3 - url) + strcspn(host + 3, "/") : strlen(url);
	return str_hash((struct str){ url, len }, 0);
}

static struct http_client *remove_client(struct node *n, size_t at)
{
	struct http_client *c = n->clients[at].client;
	memmove(&n->clients[at], &n->clients[at + 1], (--n->n_clients - at) * sizeof(*n->clients));
	return c;
}

/* A client serves one peer only, so that its connection stays open however many peers there are. */
static struct http_client *client_take(struct node *n, uint64_t peer, struct err *err)
{
	struct http_client *c = NULL;
	(void)pthread_mutex_lock(&n->lock);
	for (size_t i = n->n_clients; i > 0 && !c; i--)
		if (n->clients[i - 1].peer == peer)
			c = remove_client(n, i - 1);
	(void)pthread_mutex_unlock(&n->lock);
	if (!c)
		(void)http_client_new(http_node_tls(), &c, err);
	return c;
}

static void client_give(struct node *n, uint64_t peer, struct http_client *c)
{
	size_t same = 0;
	(void)pthread_mutex_lock(&n->lock);
	for (size_t i = 0; i < n->n_clients; i++)
		same += n->clients[i].peer == peer;
	if (same < n->sizes.idle_clients) {
		struct http_client *oldest =
			n->n_clients == ARRAY_LEN(n->clients) ? remove_client(n, 0) : NULL;
		n->clients[n->n_clients++] = (struct node_client){ peer, c };
		c = oldest;
	}
	(void)pthread_mutex_unlock(&n->lock);
	http_client_free(c);
}

struct s3_client *node_s3_take(struct node *n, struct err *err)
{
	struct s3_client *c = NULL;
	(void)pthread_mutex_lock(&n->lock);
	if (n->n_s3_clients)
		c = n->s3_clients[--n->n_s3_clients];
	(void)pthread_mutex_unlock(&n->lock);
	if (!c)
		(void)s3_client_new(n->config.bucket_path, &c, err);
	return c;
}

void node_s3_give(struct node *n, struct s3_client *c)
{
	(void)pthread_mutex_lock(&n->lock);
	if (c && n->n_s3_clients < n->sizes.idle_clients) {
		n->s3_clients[n->n_s3_clients++] = c;
		c = NULL;
	}
	(void)pthread_mutex_unlock(&n->lock);
	s3_client_free(c);
}

/* Read for each call, since a Secret rotates; the first line is the one that this node sends. */
char *node_token(const struct node *n)
{
	struct buf text = BUF_INIT(64 * 1024);
	struct str rest, line = { "", 0 };
	if (fd_read_file(n->config.token_file, &text, NULL) == 0) {
		rest = str_of(buf_cstr(&text));
		(void)str_split(&rest, '\n', &line);
		line = str_trim(line);
	}
	char *token = str_dup(line);
	if (text.p)
		explicit_bzero(text.p, text.len);
	buf_free(&text);
	return token;
}

void node_self(struct node *n, char out[NODE_ADDR_MAX])
{
	(void)pthread_mutex_lock(&n->lock);
	memcpy(out, n->self, NODE_ADDR_MAX);
	(void)pthread_mutex_unlock(&n->lock);
}

bool node_is_self(struct node *n, const char *addr)
{
	char self[NODE_ADDR_MAX];
	node_self(n, self);
	return *self && strcmp(self, addr) == 0;
}

static int fe_url(struct node *n, const char *path, struct buf *out, struct err *err)
{
	char fe[NODE_ADDR_MAX];
	(void)pthread_mutex_lock(&n->lock);
	memcpy(fe, n->fe, sizeof(fe));
	(void)pthread_mutex_unlock(&n->lock);
	if (!*fe)
		return err_set(err, -EAGAIN, "no front end has called yet");
	(void)buf_addf(out, "http://%s%s", fe, path);
	return 0;
}

int node_call(struct node *n, const struct http_call *call, struct http_reply *reply,
              struct err *err)
{
	uint64_t peer = peer_of(call->url);
	struct http_client *client = client_take(n, peer, err);
	if (!client)
		return -EIO;
	char *token = node_token(n);
	struct http_call own = *call;
	own.bearer = token;
	int rc = http_call(client, &own, reply, err);
	mem_free_secret(token);
	client_give(n, peer, client);
	return rc;
}

struct fe_call {
	struct node *node;
	const char *path, *url;
};

/* A paused or unreachable leader never closes the connection. */
static bool leader_changed(void *arg)
{
	const struct fe_call *c = arg;
	_cleanup_buf_ struct buf url = BUF_INIT(1024);
	return fe_url(c->node, c->path, &url, NULL) == 0 && strcmp(buf_cstr(&url), c->url) != 0;
}

int node_fe_call(struct node *n, const char *path, const json_t *message, struct deadline by,
                 int *ret_status, json_t **ret_reply, struct err *err)
{
	_cleanup_buf_ struct buf url = BUF_INIT(1024);
	_cleanup_http_reply_ struct http_reply reply = HTTP_REPLY_INIT;
	int rc = fe_url(n, path, &url, err);
	if (rc < 0)
		return rc;
	autofree char *body = data_json_text(message);
	node_activity_fe_call(path);
	struct fe_call sent = { n, path, buf_cstr(&url) };
	const struct http_call call = { .method = "POST",
		                        .url = buf_cstr(&url),
		                        .body = str_of(body),
		                        .content_type = "application/json",
		                        .by = by,
		                        .should_stop = leader_changed,
		                        .arg = &sent,
		                        .body_max = RPC_BODY_MAX };
	rc = node_call(n, &call, &reply, err);
	explicit_bzero(body, strlen(body)); /* load/begin carries a password */
	if (rc < 0)
		return err_wrap(err, "front end %s", buf_cstr(&url));
	*ret_status = reply.status;
	*ret_reply = NULL;
	(void)data_json_parse((struct str){ buf_cstr(&reply.body), reply.body.len }, ret_reply,
	                      NULL);
	return 0;
}
