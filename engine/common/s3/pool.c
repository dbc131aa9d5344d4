/* Idle connections to AWS services and catalogs, shared by all threads of the process. */
#include <pthread.h>

#include "engine/common/conf/aws.h"
#include "engine/common/s3/request.h"

enum { CLIENTS_MAX = 64, BATCHES_MAX = 8 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct idle {
	uint64_t origin;
	struct http_client *client;
} clients[CLIENTS_MAX]; /* the most recently used is last */
static struct http_batch *batches[BATCHES_MAX];
static size_t n_clients, n_batches;

static struct http_tls trust(void)
{
	return (struct http_tls){ .ca_file = conf_aws_env("AWS_CA_BUNDLE",
		                                          conf_aws_env("SSL_CERT_FILE", NULL)) };
}

static struct http_client *remove_client(size_t i)
{
	struct http_client *c = clients[i].client;
	memmove(clients + i, clients + i + 1, (--n_clients - i) * sizeof(*clients));
	return c;
}

int s3_pool_call(const struct http_call *call, struct http_reply *reply, struct err *err)
{
	size_t scheme = strnlen(call->url, strlen("https://"));
	struct idle own = {
		str_hash((struct str){ call->url, scheme + strcspn(call->url + scheme, "/?") }, 0),
		NULL
	};
	const struct http_tls tls = trust();
	pthread_mutex_lock(&lock);
	for (size_t i = n_clients; !own.client && i-- > 0;)
		if (clients[i].origin == own.origin)
			own.client = remove_client(i);
	pthread_mutex_unlock(&lock);
	http_reply_free(reply);
	*reply = (struct http_reply)HTTP_REPLY_INIT;
	int rc = own.client ? 0 : http_client_new(&tls, &own.client, err);
	if (rc < 0)
		return rc;
	rc = http_call(own.client, call, reply, err);
	pthread_mutex_lock(&lock);
	_cleanup_(http_client_freep) struct http_client *oldest =
		n_clients == CLIENTS_MAX ? remove_client(0) : NULL;
	clients[n_clients++] = own;
	pthread_mutex_unlock(&lock);
	(void)oldest;
	return rc;
}

int s3_pool_take(struct s3_client *c, struct err *err)
{
	if (c->batch)
		return 0;
	const struct http_tls tls = trust();
	pthread_mutex_lock(&lock);
	c->batch = n_batches ? batches[--n_batches] : NULL;
	pthread_mutex_unlock(&lock);
	return c->batch ? 0 : http_batch_new(&tls, &c->batch, err);
}

void s3_pool_return(struct s3_client *c)
{
	pthread_mutex_lock(&lock);
	if (c->batch && n_batches < BATCHES_MAX)
		batches[n_batches++] = TAKE_PTR(c->batch);
	pthread_mutex_unlock(&lock);
	http_batch_free(TAKE_PTR(c->batch));
}
