#include "engine/cluster/backup/reclaim.h"

#include <sys/param.h>

#include "engine/catalog/meta/readers.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/files/retired.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/cluster/backup/owner.h"
#include "engine/cluster/nodes/cluster_priv.h"
#include "engine/common/rpc.h"
#include "engine/common/background/pool.h"
#include "lib/base/invariant.h"
#include "lib/base/map.h"
#include "lib/data/json.h"
#include "lib/net/node_tls.h"

enum {
	ROUND_MS = 1000,
	CALL_MS = 30 * 1000,
	UNCACHE_MS = 2000,
	ROUND_FILES = 20000,
	FOLLOWER_FILES = 10000,
	CHECKED_PER_MS = 25, /* files: the check before a round walks whole tables */
	PAUSE_MAX_MS = 30 * 1000,
};

struct reclaimer {
	struct backup_reclaim *owner;
	enum meta_storage storage;
	meta_retired_list waiting; /* oldest first */
	struct http_client *http;
};

struct backup_reclaim {
	struct meta *meta;
	struct cluster *cluster;
	struct backup *copies;
	struct backup_place place;
	struct reclaimer each[2];
	struct background_group group;
};

static json_t *rowsets_on(const meta_retired_list *files, int64_t node)
{
	json_t *list = json_array();
	for (const struct meta_retired *f = files->v; f != vec_end(files); f++)
		for (size_t i = 0; i < META_REPLICAS_MAX; i++)
			if (f->replicas[i] == node)
				json_array_append_new(list, json_pack("{s:I, s:s}", "tablet",
				                                      (json_int_t)f->tablet, "id",
				                                      f->name));
	return list;
}

/* Bounded, so that a dead BE does not crowd out the others. */
static void retry_later(meta_retired_list *waiting, const json_t *rowsets, int64_t node)
{
	DATA_EACH(one, rowsets)
		if (waiting->n < ROUND_FILES / 2)
			vec_push(waiting,
			         (struct meta_retired){ xstrdup(data_text(one, "id")),
			                                .tablet = data_get_int(one, "tablet", 0),
			                                .replicas = { node } });
}

static bool post(struct reclaimer *self, const struct cluster_node *to, const char *path,
                 const json_t *body, int64_t ms)
{
	struct err err = ERR_INIT;
	return to->alive &&
	       (self->http || http_client_new(http_node_tls(), &self->http, &err) == 0) &&
	       cluster_post(self->owner->cluster, self->http, to->rpc, path, body, deadline_in(ms),
	                    NULL, &err) == 0;
}

/* A worker that misses this evicts the files when it needs their space. */
static void uncache(struct reclaimer *self, const meta_retired_list *files)
{
	size_t n = 0;
	autofree struct cluster_node *nodes =
		cluster_list(self->owner->cluster, 1U << META_BE | 1U << META_CN, &n);
	json_t *names = json_array();
	_cleanup_json_ json_t *body = json_pack("{s:i, s:o}", "v", RPC_VERSION, "files", names);
	for (const struct meta_retired *f = files->v; f != vec_end(files); f++)
		json_array_append_new(
			names, self->storage == META_LOCAL
				       ? json_sprintf("%lld/%s", (long long)f->tablet, f->name)
				       : json_string(f->name));
	for (size_t i = 0; i < n && !self->owner->group.stop; i++)
		if (nodes[i].cached_bytes || self->storage == META_BUCKET)
			(void)post(self, &nodes[i], "/rpc/v1/uncache", body, UNCACHE_MS);
}

static void delete_rowsets(struct backup_reclaim *r, const meta_retired_list *files)
{
	size_t n = 0;
	autofree struct cluster_node *nodes = cluster_list(r->cluster, 1U << META_BE, &n);
	for (size_t i = 0; i < n && !r->group.stop; i++) {
		_cleanup_json_ json_t *body = json_pack("{s:i, s:o}", "v", RPC_VERSION, "rowsets",
		                                        rowsets_on(files, nodes[i].id));
		if (!data_get(body, "rowsets.0"))
			continue;
		if (!post(&r->each[META_LOCAL], &nodes[i], "/rpc/v1/tablets/delete", body, CALL_MS))
			retry_later(&r->each[META_LOCAL].waiting, json_object_get(body, "rowsets"),
			            nodes[i].id);
	}
}

static void delete_objects(struct backup_reclaim *r, const meta_retired_list *files)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	struct err err = ERR_INIT;
	if (!r->place.s3_json || backup_bucket_open(&r->place, &b, &err) < 0)
		return;
	autofree char *own = meta_objects_folder(r->meta, b.prefix);
	_cleanup_json_ json_t *unshared = json_object();
	b.stop = &r->group.stop;
	for (size_t i = 0; i < files->n; i++)
		if (str_starts(str_of(files->v[i].name), own))
			json_object_set_new(unshared, files->v[i].name, json_true());
	if (backup_spare_shared(&b, r->meta, unshared, &err) < 0)
		return;
	for (size_t i = 0; i < files->n && !r->group.stop;) {
		const struct s3_wait wait = backup_bucket_wait(&b);
		char *keys[S3_DELETES];
		size_t n = 0;
		for (; i < files->n && n < S3_DELETES; i++)
			if (json_object_get(unshared, files->v[i].name))
				keys[n++] = files->v[i].name;
		(void)s3_delete_many(b.client, &b.target, keys, n, &wait, &err);
	}
}

static void take_unneeded(struct reclaimer *self, meta_retired_list *to)
{
	struct backup_reclaim *r = self->owner;
	meta_retired_list *waiting = &self->waiting;
	int64_t deletable =
		backup_deletable(r->copies, self->storage, waiting->v[waiting->n - 1].index);
	_cleanup_json_ json_t *horizon = meta_readers_horizon(r->meta);
	size_t kept = 0;
	/* In this order: a backup is a reader until it has its lease. */
	if (!horizon || meta_pieces_held(r->meta) || !meta_leads(r->meta))
		return;
	for (size_t i = 0; i < waiting->n; i++) {
		const struct meta_retired f = waiting->v[i];
		if (to->n < ROUND_FILES && f.index <= deletable &&
		    f.index <= meta_horizon_of(horizon, f.table))
			vec_push(to, f);
		else
			waiting->v[kept++] = f;
	}
	waiting->n = kept;
}

/* A retired file never returns to the catalog. Under the catalog's lock. */
static bool any_in_use(struct meta *m, const meta_retired_list *files, size_t *checked)
{
	_cleanup_(map_freep) struct map *names = map_new(NULL);
	_cleanup_(map_freep) struct map *tables = map_new(NULL);
	bool used = false;
	for (struct meta_retired *f = files->v; f != vec_end(files); f++)
		map_put(names, f->name, f);
	for (const struct meta_retired *f = files->v; !used && f != vec_end(files); f++) {
		const struct meta_table *t = meta_table_by_id(m, f->table);
		char id[24];
		(void)snprintf(id, sizeof(id), "%lld", (long long)f->table);
		if (!t || map_get(tables, id))
			continue;
		map_put(tables, id, tables);
		*checked += t->n_objects;
		for (size_t i = 0; i < t->n_objects; i++)
			used |= map_get(names, t->objects[i].key) != NULL;
		for (const struct meta_tablet *b = t->tablets; b && b < t->tablets + t->n_tablets;
		     b++)
			for (size_t k = 0; k < b->n_rowsets; k++) {
				const struct meta_retired *same = map_get(names, b->rowsets[k].id);
				used |= same && same->tablet == b->id;
				++*checked;
			}
	}
	return used;
}

static void reclaim(struct reclaimer *self, size_t *checked)
{
	struct backup_reclaim *r = self->owner;
	_cleanup_(meta_retired_clear) meta_retired_list unneeded = { 0 };
	bool leads = meta_leads(r->meta);
	if (!leads &&
	    self->waiting.n > FOLLOWER_FILES) /* only recent ones matter after a failover */
		meta_retired_clear(&self->waiting);
	meta_retired_take(r->meta, self->storage, &self->waiting);
	if (leads && self->waiting.n)
		take_unneeded(self, &unneeded);
	if (!unneeded.n)
		return;
	meta_rdlock(r->meta);
	bool used = any_in_use(r->meta, &unneeded, checked);
	meta_rdunlock(r->meta);
	if (!INVARIANT_HOLDS(!used))
		return;
	(self->storage == META_LOCAL ? delete_rowsets : delete_objects)(r, &unneeded);
	uncache(self, &unneeded);
}

static int64_t run_round(void *reclaimer)
{
	const int64_t next = clock_mono_ms() + ROUND_MS;
	size_t checked = 0;
	reclaim(reclaimer, &checked);
	return deadline_left_ms(
		(struct deadline){ next + (int64_t)MIN(checked / CHECKED_PER_MS, PAUSE_MAX_MS) });
}

struct backup_reclaim *backup_reclaim_start(struct meta *m, struct cluster *cluster,
                                            struct backup *copies, struct backup_place place)
{
	struct backup_reclaim *r = xmalloc(sizeof(*r));
	*r = (struct backup_reclaim){ m, cluster, copies, place,
		                      .each = { { r, .storage = META_LOCAL },
		                                { r, .storage = META_BUCKET } } };
	for (size_t i = 0; i < ARRAY_LEN(r->each); i++)
		background_timer(&r->group, ROUND_MS, run_round, &r->each[i]);
	return r;
}

void backup_reclaim_stop(struct backup_reclaim *r)
{
	if (!r)
		return;
	background_stop(&r->group);
	for (size_t i = 0; i < ARRAY_LEN(r->each); i++) {
		meta_retired_clear(&r->each[i].waiting);
		http_client_free(r->each[i].http);
	}
	free(r);
}
