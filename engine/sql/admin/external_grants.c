#include "engine/sql/admin/external_grants.h"

#include "engine/catalog/state/access/privileges.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/external_case.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
#include "lib/data/json.h"

static void add_spellings(struct meta *m, const char *grantee, bool is_role, const json_t *right,
                          json_t *rights)
{
	const char *db = data_text(right, "db"), *name = data_get_str(right, "name");
	_cleanup_json_ json_t *catalog = meta_definition(m, META_CATALOG, meta_catalog_name(db));
	autofree char *written = xasprintf("%s" META_IN "%s", meta_db_name(db), name ? name : "");
	if (!meta_catalog_ignores_case(catalog))
		return;
	meta_rdlock(m);
	const struct meta_account *a = meta_account(m, grantee, is_role);
	for (size_t i = 0; a && i < a->grants.n; i++) {
		const char *held = a->grants.v[i].name;
		if (!held || strcasecmp(held, written) != 0 || strcmp(held, written) == 0)
			continue;
		const int length = (int)strlen(meta_db_name(db));
		json_t *other = json_deep_copy(right);
		json_object_set_new(other, "db",
		                    json_sprintf("%.*s" META_IN "%.*s",
		                                 STR_ARG(meta_catalog_name(db)), length, held));
		if (name)
			json_object_set_new(other, "name", json_string(held + length + 1));
		json_array_append_new(rights, other);
	}
	meta_rdunlock(m);
}

json_t *sql_stored_rights(struct sql_session *s, const struct sql_rights *r, const char *grantee)
{
	json_t *rights = json_array();
	DATA_EACH(written, r->rights) {
		json_t *right = json_deep_copy(written);
		json_array_append_new(rights, right);
		if (!meta_is_external(data_text(right, "db")))
			continue;
		const bool on_view = meta_on_called(data_text(right, "on")) == META_ON_VIEW;
		if (on_view && data_get_str(right, "name")) {
			json_object_set_new(right, "on", json_string(meta_on_words(META_ON_TABLE)));
			if (r->take) /* earlier releases stored it as written */
				json_array_append_new(rights, json_deep_copy(written));
		} else if (on_view && !r->take) {
			sql_warn(s, 1105,
			         "ALL VIEWS has no effect in an external catalog; ALL TABLES "
			         "includes its views");
		}
		if (r->take)
			add_spellings(s->server->meta, grantee, r->to_roles, right, rights);
	}
	return rights;
}
