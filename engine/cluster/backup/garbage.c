/* Only the folder of this cluster and generation is looked at: others may share the bucket. */
#include "engine/cluster/backup/bucket.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/stored.h"
#include "engine/catalog/meta/txn.h"
#include "engine/catalog/meta/readers.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

static json_t *unnamed_of(struct meta *m, const json_t *keys)
{
	json_t *unnamed = json_object();
	size_t at = 0;
	DATA_EACH(key, keys)
		json_object_set_new(unnamed, json_string_value(key), json_true());
	meta_rdlock(m);
	for (const struct meta_table *t; (t = meta_next_stored(m, &at));)
		for (size_t i = 0; i < t->n_objects; i++)
			(void)json_object_del(unnamed, t->objects[i].key);
	meta_rdunlock(m);
	return unnamed;
}

int backup_collect(const struct backup_bucket *b, struct meta *m, struct backup_garbage *g,
                   struct err *err)
{
	if (meta_readers_before(m, g->index))
		return 0;
	_cleanup_json_ json_t *keys = NULL;
	autofree char *own = meta_objects_folder(m, b->prefix);
	uint64_t term = meta_term(m);
	/* Asked before the catalog is read: whoever wrote what was seen a round ago has ended. */
	if (!term || meta_pieces_held(m) ||
	    (g->unnamed && meta_txn_oldest_ms(m) >= clock_mono_ms() - g->at_ms))
		return 0;
	int rc = backup_bucket_list(b, own, &keys, err);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *before = g->unnamed;
	g->unnamed = unnamed_of(m, keys);
	size_t deleted = 0;
	DATA_EACH(key, keys) {
		const char *name = json_string_value(key);
		const struct s3_wait wait = backup_bucket_wait(b);
		if (rc < 0 || !json_object_get(before, name) ||
		    !json_object_get(g->unnamed, name) || meta_term(m) != g->term)
			continue;
		rc = s3_delete(b->client, &b->target, name, &wait, err);
		deleted += rc == 0;
	}
	*g = (struct backup_garbage){ g->unnamed, clock_mono_ms(), meta_last_applied(m), term };
	if (deleted)
		log_info("objects_deleted=%zu named by no table any more", deleted);
	return rc;
}
