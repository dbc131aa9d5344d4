/* How long metadata is cached, and its refresh in the background. That of a Hive table builds a whole new version, with the listings
 * that queries have needed lately, and then publishes it at once. */
#include <sys/param.h>

#include "engine/catalog/lake/lake_priv.h"
#include "engine/catalog/metastore/jdbc.h"
#include "lib/base/log.h"

enum {
	QUICK_REQUESTS = 32, /* a query rather waits for so few than reads old files */
	STALE_INTERVALS = 10,
	EARLY_SHARE = 4, /* a query in this last part of an interval starts an early refresh */
	REFRESH_MS = 10 * 60 * 1000,
};

struct refresh {
	struct lake *lake;
	char *key;
	json_t *properties;
	struct lake_item *old;
};

int64_t lake_fresh_ms(const struct metastore *m)
{
	static const char *const ages[] = { "metastore_cache_refresh_interval_sec",
		                            "metastore_cache_ttl_sec", "iceberg_meta_cache_ttl_sec",
		                            LAKE_INTERVAL };
	int64_t least = INT32_MAX, s = 0;
	if (m->kind == &metastore_jdbc ||
	    strcasecmp(metastore_property(m, "enable_metastore_cache"), "false") == 0 ||
	    strcasecmp(metastore_property(m, "enable_iceberg_metadata_cache"), "false") == 0)
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(ages);
	     i++) /* StarRocks refreshes within a time to live, so a long one changes nothing */
		if (str_to_i64(str_of(metastore_property(m, ages[i])), &s) == 0 && s >= 0 &&
		    s < least && (s < LAKE_FRESH_S || !strstr(ages[i], "ttl")))
			least = s;
	return 1000 * (least == INT32_MAX ? LAKE_FRESH_S : least);
}

int64_t lake_interval_ms(const struct metastore *m)
{
	static const char *const names[] = { "metastore_cache_refresh_interval_sec",
		                             LAKE_INTERVAL };
	int64_t s = 0;
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (str_to_i64(str_of(metastore_property(m, names[i])), &s) == 0 && s >= 0)
			return lake_fresh_ms(m);
	return 0;
}

/* The age at which queries wait for new listings after all. */
static int64_t stale_ms(const struct metastore *m)
{
	static const char *const ages[] = { "metastore_cache_ttl_sec",
		                            "remote_file_cache_ttl_sec" };
	int64_t least = INT32_MAX, s = 0;
	if (!lake_fresh_ms(m) ||
	    strcasecmp(metastore_property(m, "enable_remote_file_cache"), "false") == 0)
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(ages); i++)
		if (str_to_i64(str_of(metastore_property(m, ages[i])), &s) == 0 && s >= 0)
			least = MIN(least, s);
	return least == INT32_MAX ? STALE_INTERVALS * lake_fresh_ms(m) : 1000 * least;
}

static int load_and_list(const struct refresh *r, struct lake_table *t)
{
	_cleanup_lake_items_ lake_items listed = { 0 };
	int rc = lake_load_item(t, data_text(r->old->json, "db"), data_text(r->old->json, "name"),
	                        r->old);
	if (rc < 0 || json_object_get(t->item->json, "metadata"))
		return rc;
	t->version = t->item->serial;
	t->item->previous = r->old->serial;
	lake_take_keys(t);
	/* Not a long time to live: one full scan must not be listed again all day. */
	_cleanup_json_ json_t *jobs = lake_recent_jobs(
		r->lake, r->old, clock_mono_ms() - STALE_INTERVALS * lake_fresh_ms(t->m));
	return lake_hive_list(t, jobs, &listed);
}

static void refresh_free(struct refresh *r)
{
	lake_item_drop(r->old);
	json_decref(r->properties);
	free(r->key);
	free(r);
}

/* After a failure, the first query that finds the table expired loads it, and so reports the error. */
static void refresh(void *arg)
{
	struct refresh *r = arg;
	struct err err = ERR_INIT;
	struct metastore m = { .properties = r->properties,
		               .wait = { .by = deadline_in(REFRESH_MS),
		                         .should_stop = lake_is_closing,
		                         .arg = r->lake },
		               .err = &err };
	struct lake_table t = { .lake = r->lake,
		                .m = &m,
		                .catalog = data_get_int(r->old->json, "catalog", 0) };
	int rc = metastore_open(&m);
	if (rc == 0)
		rc = load_and_list(r, &t);
	if (rc < 0)
		log_debug("table=%s could not be refreshed: %s", data_text(r->old->json, "name"),
		          err.msg);
	if (t.item == r->old)
		r->old->refreshing = false;
	else if (rc == 0 || clock_mono_ms() >= r->old->until_ms)
		lake_replace(r->lake, r->key, r->old, rc == 0 ? t.item : NULL);
	lake_item_drop(t.item);
	metastore_close(&m);
	refresh_free(r);
}

static void start_refresh(const struct lake_table *t, const char *key, struct lake_item *old)
{
	if (atomic_exchange(&old->refreshing, true))
		return;
	struct refresh *r = xmalloc(sizeof(*r));
	*r = (struct refresh){ t->lake, xstrdup(key), json_deep_copy(t->m->properties), old };
	old->users++;
	if (!lake_background(t->lake, refresh, r)) {
		old->refreshing = false;
		refresh_free(r);
	}
}

bool lake_refresh_later(const struct lake_table *t, const char *key, struct lake_item *old)
{
	if (old->requests <= QUICK_REQUESTS || clock_mono_ms() - old->made_ms >= stale_ms(t->m))
		return false;
	start_refresh(t, key, old);
	return true;
}

void lake_refresh_early(const struct lake_table *t, const char *key, struct lake_item *old)
{
	const int64_t until_ms = old->until_ms;
	if (json_object_get(old->json, "metadata") && lake_interval_ms(t->m) &&
	    until_ms - clock_mono_ms() < (until_ms - old->made_ms) / EARLY_SHARE)
		start_refresh(t, key, old);
}
