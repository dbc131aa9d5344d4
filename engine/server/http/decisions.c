/* The scaler's last decisions and reports, for the page. It tells them when it next asks for the load; they end with this process. */
#include "engine/server/http/front_priv.h"
#include "lib/data/json.h"

enum { RETAINED = 20, TEXT_MAX = 400, POOLS_MAX = 128, REPORT_MAX = 8192 };
enum { STALE_MS = 100 * 1000, FORGOTTEN_MS = 3600 * 1000 };

static void hear_pool(struct front *f, const struct http_req *r)
{
	const struct str text = str_of(http_req_header(r, FRONT_POOL));
	_cleanup_json_ json_t *pool = NULL;
	if (!text.len || text.len > REPORT_MAX || !front_has_token(f, r) ||
	    data_json_parse(text, &pool, NULL) < 0 || !data_get_str(pool, "name"))
		return;
	const char *name = data_get_str(pool, "name");
	json_object_set_new(pool, "at", json_integer(clock_real_ms()));
	pthread_mutex_lock(&f->decisions_lock);
	if (json_object_size(f->pools) < POOLS_MAX || json_object_get(f->pools, name))
		json_object_set_new(f->pools, name, TAKE_PTR(pool));
	pthread_mutex_unlock(&f->decisions_lock);
}

json_t *front_pools(struct front *f)
{
	json_t *list = json_array(), *pool = NULL;
	const char *name = NULL;
	void *next = NULL;
	pthread_mutex_lock(&f->decisions_lock);
	json_object_foreach_safe(f->pools, next, name, pool)
	{
		const int64_t age = clock_real_ms() - data_get_int(pool, "at", 0);
		json_object_set_new(pool, "stale", json_boolean(age > STALE_MS));
		if (age > FORGOTTEN_MS)
			json_object_del(f->pools, name);
		else
			json_array_append_new(list, json_deep_copy(pool));
	}
	pthread_mutex_unlock(&f->decisions_lock);
	return list;
}

void front_hear_decisions(struct front *f, const struct http_req *r)
{
	struct str rest = str_of(http_req_header(r, FRONT_DECIDED)), one;
	hear_pool(f, r);
	if (!rest.len || !front_has_token(f, r))
		return;
	pthread_mutex_lock(&f->decisions_lock);
	while (str_split(&rest, '|', &one)) {
		json_array_insert_new(f->decisions, 0,
		                      json_pack("{s:I, s:s%}", "at", (json_int_t)clock_real_ms(),
		                                "text", one.p,
		                                one.len < TEXT_MAX ? one.len : TEXT_MAX));
		json_array_remove(f->decisions, RETAINED);
	}
	pthread_mutex_unlock(&f->decisions_lock);
}

json_t *front_decisions(struct front *f)
{
	pthread_mutex_lock(&f->decisions_lock);
	json_t *copy = json_deep_copy(f->decisions);
	pthread_mutex_unlock(&f->decisions_lock);
	return copy;
}
