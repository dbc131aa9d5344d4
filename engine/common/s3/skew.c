/* How far the clocks of services are from this machine's. AWS rejects a signature that is more than 5 or 15 minutes off. */
#include <pthread.h>

#include "engine/common/s3/request.h"
#include "lib/base/map.h"

enum { HOSTS_MAX = 1000, TOLERATED_MS = 4 * 60 * 1000, IN_FLIGHT_MS = 30 * 1000 };

struct skew {
	int64_t ms;
	struct deadline settled; /* until then, requests that were signed without it may return */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map *skews;

static char *host_of(const char *url)
{
	const char *scheme = strstr(url, "://"), *host = scheme ? scheme + 3 : url;
	return xstrndup(host, strcspn(host, "/?"));
}

static bool may_be_skewed(const struct http_reply *reply)
{
	if (reply->date_ts <= 0 || (reply->status != 400 && reply->status != 403))
		return false;
	autofree char *code = s3_error_code(reply);
	return !reply->body.len /* of a HEAD */ || strstr(code, "RequestTimeTooSkewed") ||
	       strstr(code, "RequestExpired") || strstr(code, "Signature");
}

bool s3_skew_learn(const char *url, const struct http_reply *reply)
{
	if (!may_be_skewed(reply))
		return false;
	autofree char *host = host_of(url);
	const int64_t ms = reply->date_ts - clock_real_ms();
	pthread_mutex_lock(&lock);
	if (!skews || map_count(skews) == HOSTS_MAX) {
		map_free(skews);
		skews = map_new(free);
	}
	struct skew *known = map_get(skews, host);
	const bool changed = llabs(ms - (known ? known->ms : 0)) > TOLERATED_MS,
		   again = changed || known;
	if (changed) {
		if (!known)
			map_put(skews, host, known = xmalloc(sizeof(*known)));
		*known = (struct skew){ ms, deadline_in(IN_FLIGHT_MS) };
	} else if (known && deadline_passed(known->settled)) {
		/* It did not help, so the date may have been a proxy's. */
		(void)map_del(skews, host);
	}
	pthread_mutex_unlock(&lock);
	return again;
}

int64_t s3_skew_now(const char *url)
{
	autofree char *host = host_of(url);
	pthread_mutex_lock(&lock);
	const struct skew *known = skews ? map_get(skews, host) : NULL;
	const int64_t ms = known ? known->ms : 0;
	pthread_mutex_unlock(&lock);
	return clock_real_ms() + ms;
}
