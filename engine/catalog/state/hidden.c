#include "engine/catalog/state/hidden.h"

#include "engine/catalog/state/meta_priv.h"
#include "lib/data/json.h"

const struct meta_table *meta_staging(struct meta *m, const struct meta_table *t)
{
	autofree char *name = meta_staging_name(t->id);
	return meta_table(m, t->db, name);
}

bool meta_has_temporary_partitions(struct meta *m, const struct meta_table *t)
{
	const struct meta_table *staging = meta_staging(m, t);
	return staging && staging->partitions->n;
}

int64_t meta_staging_owner_id(const struct meta_table *staging)
{
	int64_t id = 0;
	if (str_starts(str_of(staging->name), META_HIDDEN_PARTITIONS))
		(void)str_to_i64(str_of(staging->name + strlen(META_HIDDEN_PARTITIONS)), &id);
	return id;
}

const struct meta_table *meta_staging_owner(struct meta *m, const struct meta_table *staging)
{
	return meta_table_by_id(m, meta_staging_owner_id(staging));
}

static json_t *layout_of(const struct meta_table *t)
{
	struct meta_table bare = *t;
	bare.partitions = NULL;
	_cleanup_json_ json_t *d = meta_table_encode(&bare);
	DATA_EACH(column, json_object_get(d, "columns"))
		(void)json_object_del(column, "past");
	return json_pack("[O,O,i,i]", json_object_get(d, "columns"),
	                 json_object_get(d, "distribution"), t->buckets, (int)t->storage);
}

bool meta_staging_fits(const struct meta_table *t, const struct meta_table *staging)
{
	if (!staging || !staging->partitions || !t->partitions)
		return false;
	_cleanup_json_ json_t *own = layout_of(t), *other = layout_of(staging);
	return json_equal(own, other);
}

bool meta_is_being_loaded(struct meta *m, int64_t table)
{
	const char *id;
	json_t *txn;
	json_object_foreach(m->state.transactions, id, txn)
	{
		if (data_get_int(txn, "table", 0) == table)
			return true;
	}
	return false;
}
