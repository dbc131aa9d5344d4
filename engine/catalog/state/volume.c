#include "engine/catalog/state/volume.h"

#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/common/conf/s3_keys.h"
#include "lib/data/json.h"

struct meta_volume meta_volume_of(struct meta *m, const json_t *properties,
                                  struct meta_volume builtin)
{
	const char *name = data_get_str(properties, "storage_volume");
	if (!name || strcmp(name, META_BUILTIN_VOLUME) == 0)
		return (struct meta_volume){ conf_s3_latest(builtin.s3_json), builtin.prefix };
	const json_t *d = json_object_get(json_object_get(m->state.definitions, META_VOLUME), name);
	return (struct meta_volume){ meta_secret_opened_text(data_get_str(d, "is.s3")),
		                     data_text(d, "is.prefix") };
}

static const char *db_volume(const struct meta_state *s, int64_t db)
{
	autofree char *id = xasprintf("%lld", (long long)db);
	return data_get_str(json_object_get(json_object_get(s->definitions, META_DB_VOLUME), id),
	                    "is.volume");
}

const char *meta_db_volume(struct meta *m, const char *db)
{
	return db_volume(&m->state, meta_db_id(m, db));
}

int meta_volume_release(struct meta_state *s, const char *name, struct err *err)
{
	if (str_eqs(str_of(map_get(s->variables, META_DEFAULT_VOLUME)), name))
		return err_set(err, SQL_ERR(1064), "Cannot drop the default storage volume '%s'",
		               name);
	for (size_t i = 0; i < s->tables.n; i++)
		if (data_is(s->tables.v[i]->properties, "storage_volume", name))
			return err_set(err, SQL_ERR(1064),
			               "Cannot drop storage volume '%s': a table%s uses it", name,
			               s->tables.v[i]->discarded_ts ? " in the recycle bin" : "");
	for (size_t i = 0; i < s->dbs.n; i++)
		if (str_eqs(str_of(db_volume(s, s->dbs.v[i].id)), name))
			return err_set(err, SQL_ERR(1064),
			               "Cannot drop storage volume '%s': a database uses it", name);
	meta_grants_forget_name(s, META_ON_VOLUME, 0, name);
	return 0;
}

bool meta_table_is_uncached(const struct meta_table *t)
{
	return str_caseeqs(data_str(json_object_get(t->properties, "datacache.enable")), "false");
}
