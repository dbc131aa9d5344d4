/* A worker that is alive but cannot work, because of its disk or its network, is drained, provided that others can serve all its
 * data. Otherwise it keeps its tasks, and only writers that have a choice avoid a failing disk. */
#include "engine/catalog/state/volume.h"
#include "engine/cluster/nodes/blame.h"
#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/catalog/state/history.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum {
	REVIEW_MS = 500,
	BLAMED_MS = 3500, /* lets the other workers' probes arrive, and failed ones be repeated */
};

static bool is_fit(const struct cluster_live *l)
{
	return l && !l->gone && l->node.alive && !l->node.unwritable && !l->node.misses[0] &&
	       !l->node.blacklisted_ts && !l->says_draining;
}

/* A worker that has had no transfer to the address is not blamed, but may be behind the same firewall. */
static bool reaches(const struct cluster *c, const struct cluster_live *l, const char *address)
{
	return !data_has(c->probes, address) || strcmp(l->node.rpc, address) == 0 ||
	       data_get_bool(json_object_get(l->reach, address), "ok", false);
}

/* missed: the address that the node does not reach; or NULL. */
static bool has_fit_peer(const struct cluster *c, const struct cluster_node *n, const char *missed)
{
	for (size_t i = 0; i < c->live.n; i++)
		if (is_fit(c->live.v[i]) && c->live.v[i]->node.role == n->role &&
		    c->live.v[i]->node.warehouse == n->warehouse &&
		    (!missed || reaches(c, c->live.v[i], missed)))
			return true;
	return false;
}

static void keep_last_replicas(struct cluster *c, const struct meta_tablet *t)
{
	for (size_t i = 0; i < t->n_replicas; i++)
		if (is_fit(cluster_find(c, t->replicas[i])))
			return;
	for (size_t i = 0; i < t->n_replicas; i++) {
		struct cluster_live *l = cluster_find(c, t->replicas[i]);
		if (l)
			l->avoided = false;
	}
}

static void take_verdict(struct cluster_live *l, const struct cluster_witness *w)
{
	struct cluster_node *n = &l->node;
	if (!w->misses) {
		if (n->misses[0] && n->alive)
			log_info("node=%lld address=%s event=reconnected", (long long)n->id,
			         n->rpc);
		l->blamed_ms = 0;
		n->misses[0] = '\0';
		return;
	}
	if (!l->blamed_ms)
		l->blamed_ms = clock_mono_ms();
	if (clock_mono_ms() - l->blamed_ms < BLAMED_MS)
		return;
	if (!n->misses[0]) {
		n->cut_off_ts = clock_real_ms();
		log_warn("node=%lld address=%s event=cut_off from=%s", (long long)n->id, n->rpc,
		         w->misses);
	}
	(void)snprintf(n->misses, sizeof(n->misses), "%s %.100s",
	               w->storage ? "object storage at" : "the worker at", w->misses);
}

static bool is_alive(struct cluster *c, int64_t node)
{
	const struct cluster_live *l = cluster_find(c, node);
	return l && l->node.alive;
}

static bool has_last_replica(struct cluster *c, int64_t node)
{
	size_t at = 0;
	for (const struct meta_table *t; (t = meta_next_stored(c->meta, &at));)
		for (const struct meta_tablet *k = t->tablets; k < t->tablets + t->n_tablets; k++) {
			bool here = false, elsewhere = false;
			for (size_t i = 0; i < k->n_replicas; i++) {
				here |= k->replicas[i] == node;
				elsewhere |= k->replicas[i] != node && is_alive(c, k->replicas[i]);
			}
			if (here && !elsewhere && !meta_is_history(t->db))
				return true;
		}
	return false;
}

/* Only the ends of a broken link are asked about, and those are probed. */
static bool is_needed(struct cluster *c, const struct cluster_node *n)
{
	bool alone = true;
	if (!data_has(c->probes, n->rpc))
		return false;
	for (size_t i = 0; i < c->live.n; i++) {
		const struct cluster_node *other = &c->live.v[i]->node;
		alone &= other == n || !other->alive || other->role != n->role ||
		         other->warehouse != n->warehouse;
	}
	return alone || (n->role == META_BE && has_last_replica(c, n->id));
}

/* With the catalog's lock. */
static json_t *volume_endpoints(const struct cluster *c, const json_t *definitions)
{
	json_t *endpoints = json_array();
	for (size_t i = 0; i <= json_array_size(definitions);
	     i++) { /* the last is the built-in one */
		_cleanup_json_ json_t *properties =
			json_pack("{s:s*}", "storage_volume",
		                  data_get_str(json_array_get(definitions, i), "name"));
		struct meta_volume v =
			meta_volume_of(c->meta, properties, (struct meta_volume){ c->s3_json, "" });
		_cleanup_json_ json_t *s3 = v.s3_json ? json_loads(v.s3_json, 0, NULL) : NULL;
		if (data_get_str(s3, "endpoint"))
			json_array_append(endpoints, json_object_get(s3, "endpoint"));
	}
	return endpoints;
}

/* Sets missed[i] to what c->live.v[i] is cut off from. */
static void review_links(struct cluster *c, const json_t *volumes, const char **missed)
{
	autofree struct cluster_witness *all = xcalloc(c->live.n + 1, sizeof(*all));
	size_t n = 0;
	for (size_t i = 0; i < c->live.n; i++)
		if (c->live.v[i]->node.alive)
			all[n++] = (struct cluster_witness){ .rpc = c->live.v[i]->node.rpc,
				                             .reach = c->live.v[i]->reach,
				                             .needed = is_needed(
								     c, &c->live.v[i]->node) };
	json_decref(c->probes);
	c->probes = cluster_blame(all, n, volumes);
	for (size_t i = 0, at = 0; i < c->live.n; i++) {
		const struct cluster_witness *w = &all[c->live.v[i]->node.alive ? at++ : n];
		take_verdict(c->live.v[i], w);
		missed[i] = c->live.v[i]->node.misses[0] ? w->misses : NULL;
	}
}

void cluster_review_avoided(struct cluster *c)
{
	bool any = false;
	size_t at = 0;
	if (clock_mono_ms() < c->avoided_due_ms)
		return;
	c->avoided_due_ms = clock_mono_ms() + REVIEW_MS;
	_cleanup_json_ json_t *definitions =
		json_array_size(c->probes) ? meta_definitions(c->meta, META_VOLUME) : NULL;
	meta_rdlock(c->meta);
	_cleanup_json_ json_t *volumes = volume_endpoints(c, definitions);
	pthread_mutex_lock(&c->lock);
	autofree const char **missed = (const char **)xcalloc(c->live.n + 1, sizeof(*missed));
	review_links(c, volumes, missed);
	for (size_t i = 0; i < c->live.n; i++) {
		struct cluster_live *l = c->live.v[i];
		l->avoided =
			(l->node.unwritable || missed[i]) && has_fit_peer(c, &l->node, missed[i]);
		any |= l->avoided;
	}
	for (const struct meta_table *t; any && (t = meta_next_stored(c->meta, &at));)
		for (size_t i = 0; i < t->n_tablets; i++)
			keep_last_replicas(c, &t->tablets[i]);
	for (size_t i = 0; i < c->live.n; i++)
		cluster_settle_drain(c->live.v[i]);
	pthread_mutex_unlock(&c->lock);
	meta_rdunlock(c->meta);
}

bool cluster_is_cut_off(struct cluster *c, int64_t node)
{
	pthread_mutex_lock(&c->lock);
	const struct cluster_live *l = cluster_find(c, node);
	bool cut_off = l && l->avoided && l->node.misses[0];
	pthread_mutex_unlock(&c->lock);
	return cut_off;
}
