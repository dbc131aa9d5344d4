/* The query cache over HTTP, under the paths that StarRocks' backends have for theirs. */
#include "engine/scheduler/cache/cache.h"
#include "engine/server/http/front_priv.h"

static double ratio(double part, double whole)
{
	return whole > 0 ? part / whole : 0;
}

void front_cache_stat(void *front, struct http_req *r)
{
	const struct front *f = front;
	struct cache_stats s = cache_stats(f->config.cache);
	front_answer(r, 200,
	             json_pack("{s:I, s:I, s:f, s:I, s:I, s:f, s:I, s:I}", "capacity",
	                       (json_int_t)s.capacity, "usage", (json_int_t)s.usage, "usage_ratio",
	                       ratio((double)s.usage, (double)s.capacity), "lookup_count",
	                       (json_int_t)s.lookups, "hit_count", (json_int_t)s.hits, "hit_ratio",
	                       ratio((double)s.hits, (double)s.lookups), "compared_count",
	                       (json_int_t)s.compared, "differed_count", (json_int_t)s.differed));
}

bool front_admits_operator(struct front *f, struct http_req *r)
{
	enum front_who who = front_asks(f, r, true, NULL);
	if (who == FRONT_ANYBODY)
		http_answer_error(r, 403, "Access denied; you need the OPERATE or NODE privilege");
	return who == FRONT_SIGNED_IN;
}

void front_cache_invalidate(void *front, struct http_req *r)
{
	struct front *f = front;
	if (!front_admits_operator(f, r))
		return;
	if (f->config.cache)
		cache_clear(f->config.cache);
	front_answer(r, 200, json_pack("{s:s}", "status", "OK"));
}
