#include "engine/catalog/state/external.h"

#include "engine/catalog/state/load_job.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/common/sqlerr.h"
#include "engine/catalog/state/volume.h"
#include "engine/catalog/state/access/protected_name.h"
#include "engine/catalog/state/function.h"
#include "lib/data/json.h"

bool meta_is_external(const char *db)
{
	return db && strchr(db, *META_IN);
}

const char *meta_db_name(const char *db)
{
	return meta_is_external(db) ? strchr(db, *META_IN) + 1 : db;
}

struct str meta_catalog_name(const char *db)
{
	return meta_is_external(db) ? (struct str){ db, strcspn(db, META_IN) }
	                            : STR_LIT(META_DEFAULT_CATALOG);
}

char *meta_db_in(const char *catalog, const char *db, const char *beside)
{
	struct str in = catalog && *catalog ? str_of(catalog) : meta_catalog_name(beside);
	return str_eqs(in, META_DEFAULT_CATALOG) || meta_is_external(db)
	               ? xstrdup(db)
	               : xasprintf("%.*s" META_IN "%s", STR_ARG(in), db);
}

char *meta_shown(char *text)
{
	for (char *at = text; (at = strchr(at, *META_IN));)
		*at = '.';
	return text;
}

/* == definitions ============================================================================================= */
static json_t *find(const struct meta_state *s, const char *kind, struct str name)
{
	return json_object_getn(json_object_get(s->definitions, kind), name.p, name.len);
}

int64_t meta_state_catalog(const struct meta_state *s, const char *db)
{
	return data_get_int(find(s, META_CATALOG, meta_catalog_name(db)), "id", -1);
}

const char *meta_catalog_called(struct meta *m, int64_t id)
{
	json_t *all = json_object_get(m->state.definitions, META_CATALOG);
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at))
		if (data_get_int(json_object_iter_value(at), "id", 0) == id)
			return json_object_iter_key(at);
	return NULL;
}

json_t *meta_definition(struct meta *m, const char *kind, struct str name)
{
	meta_rdlock(m);
	json_t *copy = json_deep_copy(find(&m->state, kind, name));
	meta_rdunlock(m);
	return copy;
}

json_t *meta_state_definitions(const struct meta_state *s, const char *kind)
{
	json_t *list = json_array(), *all;
	const char *key;
	json_object_foreach(s->definitions, key, all)
	{
		for (void *at = json_object_iter(all); at && (!kind || strcmp(key, kind) == 0);
		     at = json_object_iter_next(all, at))
			json_array_append_new(list, json_deep_copy(json_object_iter_value(at)));
	}
	return list;
}

json_t *meta_definitions(struct meta *m, const char *kind)
{
	meta_rdlock(m);
	json_t *list = meta_state_definitions(&m->state, kind);
	meta_rdunlock(m);
	return list;
}

json_t *meta_definitions_where(struct meta *m, const char *kind, size_t most,
                               bool (*wanted)(void *arg, const json_t *d), void *arg)
{
	meta_rdlock(m);
	json_t *list = json_array(), *all = json_object_get(m->state.definitions, kind);
	for (void *at = json_object_iter(all); at && json_array_size(list) < most;
	     at = json_object_iter_next(all, at))
		if (wanted(arg, json_object_iter_value(at)))
			json_array_append_new(list, json_deep_copy(json_object_iter_value(at)));
	meta_rdunlock(m);
	return list;
}

static int add(struct meta_state *s, const json_t *p, int64_t id, struct err *err)
{
	const char *kind = meta_name(p, "kind", err), *name = meta_name(p, "name", err);
	if (!kind || !name)
		return SQL_ERR(1064);
	if (find(s, kind, str_of(name)))
		return data_get_bool(p, "if_not_exists", false)
		               ? 0
		               : err_set(err, SQL_ERR(1064), "The %s '%s' already exists", kind,
		                         name);
	/* DROP TABLE must neither fail nor open a name. */
	if (json_object_size(json_object_get(s->definitions, kind)) >= META_DEFINITIONS_MAX &&
	    strcmp(kind, META_PROTECTED_NAME) != 0)
		return err_set(err, SQL_ERR(1064),
		               "The limit of %d objects of type %s is reached; drop unused ones",
		               META_DEFINITIONS_MAX, kind);
	if (!json_object_get(s->definitions, kind))
		json_object_set_new(s->definitions, kind, json_object());
	s->next_id += id == s->next_id;
	return json_object_set_new(json_object_get(s->definitions, kind), name,
	                           json_pack("{s:s, s:s, s:s, s:I, s:o?}", "k", "definition",
	                                     "kind", kind, "name", name, "id", (json_int_t)id, "is",
	                                     json_deep_copy(json_object_get(p, "is"))));
}

int meta_definition_decode(struct meta_state *s, const json_t *j, struct err *err)
{
	int64_t id = 0;
	int rc = meta_int(j, "id", 1, s->next_id - 1, &id, err);
	return rc < 0 ? rc : add(s, j, id, err);
}

int meta_apply_define(struct meta_state *s, const json_t *p, json_t **ret_result, struct err *err)
{
	(void)ret_result;
	return add(s, p, s->next_id, err);
}

int meta_apply_redefine(struct meta_state *s, const json_t *p, json_t **ret_result, struct err *err)
{
	const char *kind = data_text(p, "kind"), *name = data_text(p, "name");
	json_t *d = find(s, kind, str_of(name));
	int64_t id = data_get_int(d, "id", 0);
	_cleanup_json_ json_t *more = json_deep_copy(json_object_get(p, "is"));
	(void)ret_result;
	if (!d || data_get_int(p, "id", id) != id)
		return data_get_bool(p, "if_exists", false)
		               ? 0
		               : err_set(err, SQL_ERR(1064), "Unknown %s '%.200s'", kind, name);
	json_t *expected = json_object_get(p, "if");
	for (void *at = json_object_iter(expected); at; at = json_object_iter_next(expected, at))
		if (!json_equal(
			    json_object_iter_value(at),
			    json_object_get(json_object_get(d, "is"), json_object_iter_key(at))))
			return err_set(err, SQL_ERR(1213), "The %s was changed concurrently", kind);
	if (!more && strcmp(kind, META_VOLUME) == 0 && meta_volume_release(s, name, err) < 0)
		return err->code;
	if (meta_is_policy_kind(kind) && meta_policy_redefine(s, d, more, err) < 0)
		return err->code;
	if (more) {
		meta_job_merge(json_object_get(d, "is"), more, json_object_get(p, "remove"));
		return 0;
	}
	meta_progress_forget(s, d);
	meta_grants_forget_db(s, id);
	json_object_del(json_object_get(s->definitions, kind), name);
	if (!json_object_size(json_object_get(s->definitions, kind)))
		json_object_del(s->definitions, kind);
	return 0;
}

void meta_definitions_forget_db(struct meta_state *s, int64_t db)
{
	static const char *const kinds[] = { META_FUNCTION, META_ROW_POLICY, META_MASKING_POLICY };
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		json_t *all = json_object_get(s->definitions, kinds[i]);
		_cleanup_json_ json_t *keys = data_keys(all);
		DATA_EACH(key, keys)
			if (data_get_int(json_object_get(all, data_str(key).p), "is.db_id", -1) ==
			    db)
				json_object_del(all, data_str(key).p);
		if (!json_object_size(all))
			(void)json_object_del(s->definitions, kinds[i]);
	}
}

bool meta_has_metadata_tables(const struct meta_state *s, const char *db)
{
	const json_t *catalog = find(s, META_CATALOG, meta_catalog_name(db));
	return !str_caseeqs(data_str(data_get(catalog, "is.properties.type")), "jdbc");
}

char *meta_external_grant_name(const struct meta_state *s, const char *db, const char *name)
{
	const char *suffixes = meta_has_metadata_tables(s, db) ? "$" META_IN : META_IN;
	name = name ? name : "";
	return *meta_db_name(db) ? xasprintf("%s" META_IN "%.*s", meta_db_name(db),
	                                     (int)strcspn(name, suffixes), name)
	                         : NULL;
}
