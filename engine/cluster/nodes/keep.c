#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/meta/replicas.h"
#include "engine/catalog/meta/txn.h"
#include "engine/common/rpc.h"
#include "engine/catalog/meta/readers.h"
#include "engine/common/background/background.h"
#include "lib/base/invariant.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { GRACE_MS = 10 * 60 * 1000, KEEP_TIMEOUT_MS = 30 * 1000 };

static void number_key(char out[24], int64_t id)
{
	(void)snprintf(out, 24, "%lld", (long long)id);
}

/* The object under a number, made when it is not there. */
static json_t *child(json_t *parent, int64_t id)
{
	char key[24];
	number_key(key, id);
	json_t *there = json_object_get(parent, key);
	if (!there) {
		there = json_object();
		json_object_set_new(parent, key, there);
	}
	return there;
}

struct replica { /* the ids that are still to be added to its object */
	json_t *keep;
	char (*ids)[RPC_ID_LEN + 1];
	size_t n;
};
typedef VEC(struct replica) replicas;

static struct replica replica_of(json_t *keep, const struct meta_tablet *t)
{
	struct replica r = { keep, xcalloc(t->n_rowsets + 1, sizeof(*r.ids)), t->n_rowsets };
	for (size_t i = 0; i < r.n; i++)
		memcpy(r.ids[i], t->rowsets[i].id, sizeof(*r.ids));
	return r;
}

/* Commits wait meanwhile, so the ids are only copied. */
static json_t *read_catalog(struct meta *m, int64_t only, replicas *out)
{
	json_t *all = json_object();
	size_t at = 0;
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(m);
	for (const struct meta_node *n = meta_next_node(m, &at); n; n = meta_next_node(m, &at))
		if (n->role == META_BE)
			(void)child(all, n->id);
	at = 0;
	for (const struct meta_table *t = meta_next_stored(m, &at); t;
	     t = meta_next_stored(m, &at)) {
		for (size_t i = 0; i < t->n_tablets; i++) {
			const struct meta_tablet *tablet = &t->tablets[i];
			for (size_t r = 0; r < tablet->n_replicas; r++) {
				if (only && tablet->replicas[r] != only)
					continue;
				json_t *keep = child(child(all, tablet->replicas[r]), tablet->id);
				vec_push(out, replica_of(keep, tablet));
			}
		}
	}
	_cleanup_json_ json_t *invisible = meta_invisible_files(m, 0, "rowsets");
	DATA_EACH(rowset, invisible) {
		const struct meta_table *table = NULL;
		const struct meta_tablet *t =
			meta_tablet_by_id(m, data_get_int(rowset, "tablet", 0), &table);
		for (size_t r = 0; t && r < t->n_replicas; r++)
			json_object_set_new(child(child(all, t->replicas[r]), t->id),
			                    data_text(rowset, "id"), json_true());
	}
	return all;
}

/* What the catalog wants where: {node:{tablet:{rowset:true}}}; every BE has an entry, be it empty. only: a node, or 0. */
static json_t *wanted(struct meta *m, int64_t only)
{
	replicas copied = { 0 };
	json_t *all = read_catalog(m, only, &copied);
	for (size_t i = 0; i < copied.n; i++) {
		for (size_t k = 0; k < copied.v[i].n; k++)
			json_object_set_new(copied.v[i].keep, copied.v[i].ids[k], json_true());
		free(copied.v[i].ids);
	}
	vec_free(&copied);
	return all;
}

static json_t *message(json_t *tablets, int64_t grace_ms)
{
	json_t *list = json_array(), *rowsets = NULL, *unused = NULL;
	const char *tablet = NULL, *rowset = NULL;
	json_object_foreach(tablets, tablet, rowsets)
	{
		json_t *ids = json_array();
		json_object_foreach(rowsets, rowset, unused)
			json_array_append_new(ids, json_string(rowset));
		json_array_append_new(list, json_pack("{s:I, s:o}", "id",
		                                      (json_int_t)strtoll(tablet, NULL, 10),
		                                      "rowsets", ids));
	}
	return json_pack("{s:i, s:o, s:I}", "v", RPC_VERSION, "tablets", list, "grace_ms",
	                 (json_int_t)grace_ms);
}

json_t *cluster_wanted_on(struct meta *m, int64_t node)
{
	_cleanup_json_ json_t *all = wanted(m, node);
	return message(child(all, node), 0);
}

json_t *cluster_keep_round(struct cluster *c, struct http_client *http, json_t *previous)
{
	/* Before the catalog is read: a load that began earlier is either in the catalog or among those that run, and
	 * nothing that it has written is older than it. */
	int64_t grace = GRACE_MS + meta_txn_oldest_ms(c->meta);
	if (meta_pieces_held(c->meta))
		return previous;
	json_t *now = wanted(c->meta, 0);
	json_object_set_new(now, "index", json_integer(meta_last_applied(c->meta)));
	if (previous && meta_readers_before(c->meta, data_get_int(previous, "index", 0)))
		json_object_clear(
			previous); /* a query that is older than both rounds: skip this one */
	size_t n = 0;
	autofree struct cluster_node *nodes = cluster_list(c, 1U << META_BE, &n);
	for (size_t i = 0; previous && i < n; i++) {
		char key[24];
		struct err err = ERR_INIT;
		number_key(key, nodes[i].id);
		const json_t *before = json_object_get(previous, key);
		if (!nodes[i].alive || !before || !json_object_get(now, key))
			continue;
		/* What was wanted a round ago stays as well: a query that was planned then may still read it. */
		_cleanup_json_ json_t *both = json_deep_copy(before);
		json_object_update_recursive(both, json_object_get(now, key));
		_cleanup_json_ json_t *body = message(both, grace);
		if (!INVARIANT_HOLDS(grace >= GRACE_MS &&
		                     json_array_size(json_object_get(body, "tablets")) >=
		                             json_object_size(json_object_get(now, key))))
			continue;
		/* One that slept since it asked whether it leads has no time left to send this. */
		struct deadline by = deadline_in(KEEP_TIMEOUT_MS);
		if (!meta_leads(c->meta))
			break;
		int rc = cluster_post(c, http, nodes[i].rpc, "/rpc/v1/tablets/keep", body, by, NULL,
		                      &err);
		background_report(BACKGROUND_GARBAGE, rc < 0 ? &err : NULL, "backend %lld",
		                  (long long)nodes[i].id);
	}
	json_decref(previous);
	return now;
}
