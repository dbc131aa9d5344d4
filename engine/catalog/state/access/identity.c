#include "engine/catalog/state/access/identity.h"

#include "engine/catalog/state/access/policy.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/meta_priv.h"
#include "lib/data/json.h"

struct wanted {
	const char *key; /* The table's own definition has this name. */
	const char *id, *location;
	const json_t *paths;   /* Any location that contains one of these matches. */
	const char *db, *name; /* If set, only namesakes in other catalogs match. */
};

/* A table that is a plain directory also reads the locations below it. */
static bool overlaps(struct str path, struct str location)
{
	return str_starts(path, location.p) ||
	       (str_ends(path, "/") && str_starts(location, path.p));
}

static bool contains_any(json_t *identities, const json_t *paths)
{
	for (void *at = paths ? json_object_iter(identities) : NULL; at;
	     at = json_object_iter_next(identities, at)) {
		const struct str location = data_str(json_object_iter_value(at));
		DATA_EACH(path, location.len ? paths : NULL)
			if (overlaps(data_str(path), location))
				return true;
	}
	return false;
}

/* Until the leader has recorded the identities, the field IDs of an attachment show its table. */
static bool has_field_ids_of(const json_t *is, const char *uuid)
{
	DATA_EACH(a, data_get_bool(is, "dropped", false) ? NULL : json_object_get(is, "policies"))
		if (*uuid && data_is(a, "iceberg.uuid", uuid))
			return true;
	return false;
}

bool meta_is_dbt_model_of(const char *model, const char *temporary)
{
	return str_starts(str_of(temporary), model) &&
	       str_starts(str_of(temporary + strlen(model)), META_DBT_INFIX);
}

static bool is_namesake(const char *key, const json_t *is, const struct wanted *w)
{
	const char *db = data_text(is, "database");
	if (str_eq(meta_catalog_name(db), meta_catalog_name(w->db)) ||
	    !str_caseeqs(str_of(meta_db_name(db)), meta_db_name(w->db)))
		return false;
	autofree char *there = meta_external_policies_key(db, w->name);
	return strcmp(key, there) == 0 || meta_is_dbt_model_of(key, there);
}

static bool is_among(json_t *identities, const struct wanted *w)
{
	return json_object_get(identities, w->id) || json_object_get(identities, w->location) ||
	       contains_any(identities, w->paths);
}

static bool protects(const char *key, const json_t *is, const struct wanted *w)
{
	json_t *identities = json_object_get(is, "identities");
	if (strcmp(key, w->key) == 0 || !json_array_size(json_object_get(is, "policies")))
		return false;
	if (w->name)
		return is_namesake(key, is, w);
	if (meta_is_dbt_model_of(key, w->key) || is_among(json_object_get(is, "borrowers"), w))
		return true;
	return identities ? is_among(identities, w) : has_field_ids_of(is, w->id);
}

static json_t *find_names(struct meta *m, const struct wanted *w)
{
	json_t *names = json_array();
	meta_rdlock(m);
	json_t *all = json_object_get(m->state.definitions, META_EXTERNAL_POLICIES);
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
		const json_t *is = json_object_get(json_object_iter_value(at), "is");
		if (protects(json_object_iter_key(at), is, w))
			json_array_append_new(names, json_pack("{s:s, s:s}", "db",
			                                       data_text(is, "database"), "name",
			                                       data_text(is, "table")));
	}
	meta_rdunlock(m);
	return names;
}

/* A table without a UUID reads whatever files its location has, whereas Iceberg tables can share one. */
json_t *meta_protecting_names(struct meta *m, const char *db, const char *name, const char *id,
                              const char *location)
{
	autofree char *key = meta_external_policies_key(db, name);
	_cleanup_json_ json_t *paths =
		strcmp(id, location) == 0 ? json_pack("[s]", location) : NULL;
	return find_names(m, &(struct wanted){ key, id, location, .paths = paths });
}

json_t *meta_protected_namesakes(struct meta *m, const char *db, const char *name)
{
	return find_names(m, &(struct wanted){ .key = "", .db = db, .name = name });
}

json_t *meta_names_awaiting(struct meta *m, const char *db, const char *name)
{
	json_t *names = meta_protecting_names(m, db, name, "", "");
	_cleanup_json_ json_t *namesakes = meta_protected_namesakes(m, db, name);
	(void)json_array_extend(names, namesakes);
	return names;
}

json_t *meta_names_protecting_files(struct meta *m, const json_t *files)
{
	return find_names(m, &(struct wanted){ "", "", "", .paths = files });
}
