#include "lib/net/resolve.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "lib/base/mem.h"
#include "lib/base/thread.h"

enum { POLL_MS = 200 };

/* Whoever is last to leave it frees it. */
struct lookup {
	pthread_mutex_t lock;
	pthread_cond_t answered;
	char *host;
	bool done, left;
	int gai;
	struct http_addresses found;
};

static atomic_int under_way;

static void lookup_free(struct lookup *l)
{
	pthread_mutex_destroy(&l->lock);
	pthread_cond_destroy(&l->answered);
	free(l->host);
	free(l);
}

static void take(struct http_addresses *a, const struct addrinfo *ai)
{
	for (; ai && a->n < HTTP_ADDRESSES_MAX; ai = ai->ai_next)
		if (getnameinfo(ai->ai_addr, ai->ai_addrlen, a->text[a->n], sizeof(a->text[0]),
		                NULL, 0, NI_NUMERICHOST) == 0)
			a->n++;
}

static void *lookup_thread(void *arg)
{
	struct lookup *l = arg;
	struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM }, *ai = NULL;
	struct http_addresses found = { 0 };
	int gai = getaddrinfo(l->host, NULL, &hints, &ai);
	if (gai == 0) {
		take(&found, ai);
		freeaddrinfo(ai);
	}
	pthread_mutex_lock(&l->lock);
	l->found = found;
	l->gai = gai;
	l->done = true;
	bool left = l->left;
	pthread_cond_signal(&l->answered);
	pthread_mutex_unlock(&l->lock);
	if (left)
		lookup_free(l);
	atomic_fetch_sub(&under_way, 1);
	return NULL;
}

static struct lookup *lookup_start(const char *host)
{
	pthread_condattr_t monotonic;
	struct lookup *l = xcalloc(1, sizeof(*l));
	l->host = xstrdup(host);
	pthread_mutex_init(&l->lock, NULL);
	pthread_condattr_init(&monotonic);
	pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
	pthread_cond_init(&l->answered, &monotonic);
	pthread_condattr_destroy(&monotonic);
	if (thread_detached(lookup_thread, l, 0) == 0)
		return l;
	lookup_free(l);
	return NULL;
}

/* Under the lock; true: it is done. */
static bool wait_for(struct lookup *l, struct deadline by, bool (*should_stop)(void *arg),
                     void *arg)
{
	while (!l->done && !deadline_passed(by) && !(should_stop && should_stop(arg))) {
		int64_t left = deadline_left_ms(by);
		int64_t ms = left < POLL_MS ? left : POLL_MS;
		struct timespec until;
		(void)clock_gettime(CLOCK_MONOTONIC, &until);
		int64_t ns = until.tv_nsec + ms * 1000000;
		until.tv_sec += ns / 1000000000;
		until.tv_nsec = ns % 1000000000;
		(void)pthread_cond_timedwait(&l->answered, &l->lock, &until);
	}
	return l->done;
}

int http_resolve(const char *host, struct deadline by, bool (*should_stop)(void *arg), void *arg,
                 struct http_addresses *ret, struct err *err)
{
	char raw[sizeof(struct in6_addr)];
	*ret = (struct http_addresses){ 0 };
	if (strlen(host) < sizeof(ret->text[0]) &&
	    (inet_pton(AF_INET, host, raw) == 1 || inet_pton(AF_INET6, host, raw) == 1)) {
		memcpy(ret->text[0], host, strlen(host) + 1);
		ret->n = 1;
		return 0;
	}
	struct lookup *l = NULL;
	if (atomic_fetch_add(&under_way, 1) < HTTP_LOOKUPS_MAX)
		l = lookup_start(host);
	if (!l) {
		atomic_fetch_sub(&under_way, 1);
		return err_set(err, -ETIMEDOUT, "%s: names are not resolved now", host);
	}
	pthread_mutex_lock(&l->lock);
	bool done = wait_for(l, by, should_stop, arg);
	int gai = l->gai;
	*ret = l->found;
	l->left = true;
	pthread_mutex_unlock(&l->lock);
	if (done)
		lookup_free(l);
	if (!done && should_stop && should_stop(arg))
		return err_set(err, -ECANCELED, "%s: given up", host);
	if (!done)
		return err_set(err, -ETIMEDOUT, "%s: the name was not resolved before the deadline",
		               host);
	if (gai != 0 || ret->n == 0)
		return err_set(err,
		               gai == EAI_NONAME || gai == EAI_NODATA ? -ENOENT : -EHOSTUNREACH,
		               "%s: %s", host, gai ? gai_strerror(gai) : "no address");
	return 0;
}
