#include "scaler/serve/keep.h"

#include <errno.h>

#include "lib/base/log.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "scaler/policy/outlook.h"

/* A history is copied under the lock of all pools, so a few at a time. */
enum { READ_BATCH = 200, WRITE_BATCH = 10 };
#define EARLIER ".earlier"
#define OUTLOOK ".forecast"

struct item {
	char *key, *ns, *cluster, *pool, *uid;
	struct policy_forecast *forecast;
	struct source_limits limits;
	bool house;
};
struct batch {
	VEC(struct item) items;
	size_t most;
};

static bool note(void *arg, const struct serve_history *h)
{
	struct batch *b = arg;
	if (b->items.n == b->most)
		return false;
	vec_push(&b->items, (struct item){ xstrdup(h->key), xstrdup(h->ns), xstrdup(h->cluster),
	                                   xstrdup(h->pool), h->uid ? xstrdup(h->uid) : NULL,
	                                   h->forecast ? policy_forecast_copy(h->forecast) : NULL,
	                                   *h->limits, h->house });
	return true;
}

static void drop(struct batch *b)
{
	for (size_t i = 0; i < b->items.n; i++) {
		free(b->items.v[i].key);
		free(b->items.v[i].ns);
		free(b->items.v[i].cluster);
		free(b->items.v[i].pool);
		free(b->items.v[i].uid);
		policy_forecast_free(b->items.v[i].forecast);
	}
	vec_free(&b->items);
}

static struct str stored(const json_t *map, const struct item *item, const char *suffix)
{
	autofree char *key = xasprintf("%s%s", item->pool, suffix);
	return data_str(json_object_get(data_get(map, "data"), key));
}

/* Empty if it cannot be read. */
static struct policy_history *history_of(const json_t *map, const struct item *item,
                                         const char *suffix)
{
	struct policy_history *h = NULL;
	struct err err = ERR_INIT;
	if (policy_history_parse(stored(map, item, suffix), &h, &err) == 0)
		return h;
	log_warn("pool=%s its history is not used: key %s%s: %s", item->key, item->pool, suffix,
	         err.msg);
	return policy_history_new();
}

static void restore(struct serve_pools *p, const json_t *map, const struct item *item)
{
	struct policy_history *h = history_of(map, item, "");
	_cleanup_(policy_history_freep) struct policy_history *earlier =
		history_of(map, item, EARLIER);
	_cleanup_(policy_usage_release) struct policy_usage usage = { 0 };
	_cleanup_json_ json_t *outlook = NULL;
	policy_history_prepend(h, earlier);
	if (data_json_parse(stored(map, item, OUTLOOK), &outlook, NULL) == 0)
		policy_usage_decode(data_get(outlook, "usage"), &usage);
	serve_pools_history_put(p, item->key, h, &usage);
}

/* false: the API server does not answer; all of them again in a moment. */
static bool read_one(struct serve_pools *p, struct kube_client *c, const struct item *item)
{
	autofree char *name = xasprintf("%s-roost-history", item->cluster);
	struct kube_ref ref = { &KUBE_CONFIG_MAP, item->ns, name, NULL };
	_cleanup_json_ json_t *map = NULL;
	struct err err = ERR_INIT;
	int rc = kube_get(c, &ref, &map, &err);
	if (rc < 0 || rc == KUBE_BUSY || rc == KUBE_UNAUTHORIZED)
		return false;
	if (rc == 0 || rc == KUBE_NOT_FOUND) {
		restore(p, map, item);
		return true;
	}
	log_warn("pool=%s could not read its history, and stores none until it can: %s", item->key,
	         err.msg);
	serve_pools_history_defer(p, item->key);
	return true;
}

void serve_keep_read(struct serve_pools *p, struct kube_client *c, struct deadline by)
{
	struct batch b = { .most = READ_BATCH };
	serve_pools_histories(p, SERVE_HISTORY_UNREAD, 0, note, &b);
	size_t i = 0;
	while (i < b.items.n && !deadline_passed(by) && read_one(p, c, &b.items.v[i]))
		i++;
	drop(&b);
}

/* The CR that the history goes with. */
static json_t *owner_of(const struct item *item)
{
	const struct kube_kind *kind = item->house ? &KUBE_WAREHOUSE : &KUBE_CLUSTER;
	size_t n = strlen(item->cluster) - (item->house ? strlen("-warehouse") : 0);
	return json_pack("[{s:s, s:s, s:s%, s:s}]", "apiVersion", kind->api, "kind", kind->kind,
	                 "name", item->cluster, n, "uid", item->uid);
}

static json_t *data_of(const struct item *item)
{
	_cleanup_buf_ struct buf recent = BUF_INIT(SERVE_HISTORY_MAX),
				 earlier = BUF_INIT(SERVE_HISTORY_MAX);
	_cleanup_json_ json_t *outlook =
		policy_outlook(item->forecast, &item->limits, clock_real_ms());
	autofree char *text = data_json_text(outlook);
	policy_history_write(item->forecast->history, &recent);
	policy_history_write_earlier(item->forecast->history, &earlier);
	return json_pack("{s:s, s+:s, s+:s}", item->pool, buf_cstr(&recent), item->pool, EARLIER,
	                 buf_cstr(&earlier), item->pool, OUTLOOK, text);
}

/* An apply deletes the keys that its manager wrote before and now omits. So each pool has a manager, and none has the name that
 * scalers before 0.4.0 use. */
static int write_one(struct kube_client *c, const struct item *item, struct err *err)
{
	autofree char *name = xasprintf("%s-roost-history", item->cluster);
	struct kube_ref ref = { &KUBE_CONFIG_MAP, item->ns, name, NULL };
	_cleanup_json_ json_t *map =
		json_pack("{s:s, s:s, s:{s:s, s:s, s:{s:s}}, s:o}", "apiVersion", "v1", "kind",
	                  "ConfigMap", "metadata", "name", name, "namespace", item->ns, "labels",
	                  "app.kubernetes.io/managed-by", "roost-scaler", "data", data_of(item));
	autofree char *manager = xasprintf("roost-scaler-%.100s", item->pool);
	if (item->uid)
		data_set(map, "metadata.ownerReferences", owner_of(item));
	return kube_apply(c, &ref, manager, map, NULL, err);
}

int serve_keep_write(struct serve_pools *p, struct kube_client *c, int64_t before_ms,
                     struct err *err)
{
	struct batch b = { .most = WRITE_BATCH };
	int rc = 0;
	serve_pools_histories(p, before_ms ? SERVE_HISTORY_CHANGED : SERVE_HISTORY_EDITED,
	                      before_ms, note, &b);
	for (size_t i = 0; i < b.items.n && rc >= 0; i++) {
		rc = write_one(c, &b.items.v[i], err);
		if (rc > 0)
			log_warn("pool=%s its history could not be kept: %s", b.items.v[i].key,
			         err->msg);
		else if (rc < 0)
			log_warn("%zu histories are not kept: %s", b.items.n - i, err->msg);
	}
	rc = rc < 0 ? rc : b.items.n == WRITE_BATCH;
	drop(&b);
	return rc;
}
