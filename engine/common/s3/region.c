/* Buckets that S3 has reported to be in another region than the configured one. */
#include <pthread.h>

#include "engine/common/s3/request.h"
#include "lib/base/map.h"

enum { BUCKETS_MAX = 10000, REGION_MAX = 64 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map *regions;

bool s3_is_region(const char *name)
{
	return strlen(name) <= REGION_MAX &&
	       !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-")];
}

bool s3_region_learn(const struct s3_target *t, const struct http_reply *reply)
{
	if (reply->status != 301 && reply->status != 307 && reply->status != 400)
		return false;
	autofree char *key = xasprintf("%s %s", t->endpoint, t->bucket),
		      *region = *reply->region ? xstrdup(reply->region)
	                                       : s3_xml_text(buf_str(&reply->body), "Region");
	if (!*region || !s3_is_region(region))
		return false;
	pthread_mutex_lock(&lock);
	if (!regions || map_count(regions) == BUCKETS_MAX) {
		map_free(regions);
		regions = map_new(free);
	}
	bool moved = map_del(regions, key);
	if (strcmp(region, t->region) != 0)
		map_put(regions, key, TAKE_PTR(region));
	pthread_mutex_unlock(&lock);
	return moved || !region;
}

void s3_region_find(const struct s3_target *t, char **ret_region, char **ret_endpoint)
{
	autofree char *key = xasprintf("%s %s", t->endpoint, t->bucket),
		      *old = xasprintf(".%s.amazonaws.", t->region);
	pthread_mutex_lock(&lock);
	const char *known = regions ? map_get(regions, key) : NULL;
	*ret_region = xstrdup(known ? known : t->region);
	pthread_mutex_unlock(&lock);
	const char *at = strstr(t->endpoint, old);
	*ret_endpoint = at ? xasprintf("%.*s.%s.amazonaws.%s", (int)(at - t->endpoint), t->endpoint,
	                               *ret_region, at + strlen(old))
	                   : xstrdup(t->endpoint);
}
