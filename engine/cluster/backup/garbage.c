/* Garbage collection. It lists only the prefix of this lineage and generation, because clusters may share an S3 bucket. */
#include "engine/cluster/backup/owner.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/meta/readers.h"
#include "engine/catalog/meta/replicas.h"
#include "lib/base/invariant.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

json_t *backup_used_objects(struct meta *m)
{
	json_t *keys = json_array();
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t; (t = meta_next_stored(m, &at));)
		for (size_t i = 0; i < t->n_objects; i++)
			json_array_append_new(keys, json_string(t->objects[i].key));
	_cleanup_json_ json_t *invisible = meta_invisible_files(m, 0, "objects");
	meta_rdunlock(m);
	DATA_EACH(object, invisible)
		json_array_append(keys, json_object_get(object, "key"));
	return keys;
}

static json_t *unnamed_of(struct meta *m, const json_t *keys)
{
	_cleanup_json_ json_t *used = backup_used_objects(m);
	json_t *unnamed = json_object();
	DATA_EACH(key, keys)
		json_object_set_new(unnamed, json_string_value(key), json_true());
	DATA_EACH(key, used)
		(void)json_object_del(unnamed, json_string_value(key));
	return unnamed;
}

int backup_find_foreign_write(const struct backup_bucket *b, struct meta *m, struct err *err)
{
	_cleanup_json_ json_t *keys = NULL;
	autofree char *own = meta_objects_folder(m, b->prefix);
	int rc = backup_bucket_list(b, own, &keys, err);
	DATA_EACH(key, keys) {
		const char *txn = strchr(json_string_value(key) + strlen(own), '/');
		if (txn && strtoll(txn + 1, NULL, 10) >= meta_barrier(m))
			return 1;
	}
	return rc;
}

int backup_collect(const struct backup_bucket *b, const struct backup_bucket *volume,
                   struct meta *m, struct backup_garbage *g, struct err *err)
{
	if (meta_readers_before(m, g->index))
		return 0;
	_cleanup_json_ json_t *keys = NULL;
	autofree char *own = meta_objects_folder(m, volume->prefix);
	uint64_t term = meta_term(m);
	/* Asked before the catalog is read: whoever wrote what was seen a round ago has ended. */
	if (!term || meta_pieces_held(m) || meta_barrier_blocker(m, g->barrier, 0))
		return 0;
	int rc = backup_bucket_list(volume, own, &keys, err);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *before = g->unnamed;
	g->unnamed = unnamed_of(m, keys);
	rc = backup_spare_shared(b, m, g->unnamed, err);
	size_t deleted = 0;
	DATA_EACH(key, keys) {
		const char *name = json_string_value(key);
		const struct s3_wait wait = backup_bucket_wait(b);
		if (rc < 0 || !json_object_get(before, name) ||
		    !json_object_get(g->unnamed, name) || meta_term(m) != g->term)
			continue;
		INVARIANT(str_starts(str_of(name), own), err);
		rc = s3_delete(volume->client, &volume->target, name, &wait, err);
		deleted += rc == 0;
	}
	*g = (struct backup_garbage){ g->unnamed, meta_barrier(m), meta_last_applied(m), term };
	if (deleted)
		log_info("objects_deleted=%zu named by no table any more", deleted);
	return rc;
}
