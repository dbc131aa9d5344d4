#include "engine/catalog/state/access/protected_name.h"

#include <openssl/sha.h>

#include "engine/catalog/state/access/identity.h"
#include "engine/catalog/state/hidden.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/meta_priv.h"
#include "engine/catalog/state/state.h"
#include "lib/data/json.h"

/* Both names together can be longer than that of a definition. */
char *meta_protected_name_key(const char *db, const char *name)
{
	unsigned char digest[SHA256_DIGEST_LENGTH];
	autofree char *text = xasprintf("%s\001%s", db, name);
	SHA256((const unsigned char *)text, strlen(text), digest);
	char *key = xmalloc(2 * sizeof(digest) + 1);
	for (size_t i = 0; i < sizeof(digest); i++)
		(void)snprintf(key + 2 * i, 3, "%02x", digest[i]);
	return key;
}

static json_t *find(const struct meta_state *s, const char *db, const char *name)
{
	const json_t *all = json_object_get(s->definitions, META_PROTECTED_NAME);
	autofree char *key = all ? meta_protected_name_key(db, name) : NULL;
	return all ? json_object_get(json_object_get(all, key), "is") : NULL;
}

static void forget(struct meta_state *s, const char *kind, const char *key)
{
	json_t *all = json_object_get(s->definitions, kind);
	(void)json_object_del(all, key);
	if (!json_object_size(all))
		(void)json_object_del(s->definitions, kind);
}

/* `table` is the ID of the only table that the attachments come from, or 0. */
static void protect(struct meta_state *s, const char *db, const char *name, int64_t table,
                    const json_t *attachments)
{
	json_t *is = find(s, db, name);
	if (is) {
		json_object_set_new(is, "table_id", json_integer(0));
		meta_policies_add(json_object_get(is, "policies"), attachments);
		return;
	}
	autofree char *key = meta_protected_name_key(db, name);
	_cleanup_json_ json_t *definition =
		json_pack("{s:s, s:s, s:{s:s, s:s, s:I, s:o}}", "kind", META_PROTECTED_NAME, "name",
	                  key, "is", "database", db, "table", name, "table_id", (json_int_t)table,
	                  "policies", json_deep_copy(attachments));
	/* The name is free, and this kind has no limit. */
	(void)meta_apply_define(s, definition, NULL, &(struct err)ERR_INIT);
}

static void protect_name_of(struct meta_state *s, const struct meta_table *t)
{
	if (!t->policies || meta_is_hidden(t->name))
		return;
	_cleanup_json_ json_t *attachments = json_deep_copy(t->policies);
	DATA_EACH(a, attachments) {
		json_object_set_new(a, "inherited", json_true());
		/* A table that denies access for a missing policy must not open by being rebuilt. */
		if (!t->discarded_ts && !meta_state_policy(s, a))
			json_object_set_new(a, "orphaned", json_true());
	}
	protect(s, t->db, t->name, t->id, attachments);
}

void meta_name_vacate(struct meta_state *s, const char *db, const char *name)
{
	meta_policies_keep(s, db, name);
	if (s->level < META_LEVEL_19)
		return;
	if (name) {
		protect_name_of(s, meta_state_table(s, db, name));
		return;
	}
	for (size_t i = 0; i < s->tables.n; i++)
		if (!s->tables.v[i]->discarded_ts && strcmp(s->tables.v[i]->db, db) == 0)
			protect_name_of(s, s->tables.v[i]);
}

void meta_name_note_swap(const struct meta_table *t, const struct meta_table *with, json_t *next)
{
	DATA_EACH(a, next) {
		const json_t *before = meta_attachment_find(with->policies, a);
		(void)json_object_del(a, "swap");
		if (before)
			(void)json_object_set_new(a, "swap",
			                          json_deep_copy(json_object_get(before, "swap")));
		else
			json_object_set_new(a, "swap", json_pack("[s,s]", with->name, t->name));
	}
}

/* A scratch name that got its policies by SWAP follows the other table. Otherwise each rebuild would bring a detached policy back. */
static const struct meta_table *swap_partner(struct meta_state *s, const struct meta_table *t,
                                             const json_t *attachment)
{
	const char *name = data_text(attachment, "swap.1");
	/* In a command that names several tables, the other may not have inherited its policies yet. */
	return data_is(attachment, "swap.0", t->name) && !find(s, t->db, name)
	               ? meta_state_table(s, t->db, name)
	               : NULL;
}

/* A database that takes the name of a renamed one may have its own policy of that name, as after DROP DATABASE. */
static void prefer_own_policy(struct meta_state *s, const struct meta_table *t, json_t *attachment)
{
	_cleanup_json_ json_t *own =
		json_pack("{s:s, s:s, s:s}", "kind", data_text(attachment, "kind"), "db", t->db,
	                  "name", data_text(attachment, "name"));
	if (!json_object_get(attachment, "moved") || !meta_state_policy(s, own))
		return;
	(void)json_object_update(attachment, own);
	(void)json_object_del(attachment, "moved");
}

static json_t *bequest(struct meta_state *s, const struct meta_table *t, json_t *attachments)
{
	json_t *all = json_array();
	DATA_EACH(a, attachments) {
		prefer_own_policy(s, t, a);
		const struct meta_table *other = swap_partner(s, t, a);
		_cleanup_json_ json_t *some = other ? json_deep_copy(other->policies)
		                                    : json_pack("[o]", json_deep_copy(a));
		DATA_EACH(one, other ? some : NULL)
			json_object_set_new(one, "swap",
			                    json_deep_copy(json_object_get(a, "swap")));
		/* Otherwise the policy was dropped with its database, after the table. */
		if (other || meta_state_policy(s, a) || json_object_get(a, "orphaned"))
			meta_policies_add(all, some);
	}
	DATA_EACH(a, all) {
		(void)json_object_del(a, "orphaned");
		json_object_set_new(a, "inherited", json_true());
		meta_attachment_spell(t, a);
	}
	return all;
}

static void inherit(struct meta_table *t, const json_t *attachments)
{
	if (json_array_size(attachments) && !t->policies)
		t->policies = json_array();
	meta_policies_add(t->policies, attachments);
}

/* A temporary table of dbt has its model's policies. Like the second table of a SWAP, its name then follows the model. */
static void inherit_from_model(struct meta_state *s, struct meta_table *t)
{
	for (const char *at = strstr(t->name, META_DBT_INFIX); at;
	     at = strstr(at + 1, META_DBT_INFIX)) {
		autofree char *name = xstrndup(t->name, (size_t)(at - t->name));
		const struct meta_table *model = meta_state_table(s, t->db, name);
		const json_t *vacant = find(s, t->db, name);
		_cleanup_json_ json_t *dropped =
			json_deep_copy(json_object_get(vacant, "policies"));
		_cleanup_json_ json_t *all = bequest(s, t, dropped);
		meta_policies_add(all, model ? model->policies : NULL);
		DATA_EACH(a, all) {
			meta_attachment_lend(a, t->name, name);
			meta_attachment_spell(t, a);
		}
		inherit(t, all);
	}
}

void meta_attachment_lend(json_t *attachment, const char *temporary, const char *model)
{
	(void)json_object_del(attachment, "moved");
	json_object_update_new(
		attachment, json_pack("{s:b, s:[s,s]}", "inherited", 1, "swap", temporary, model));
}

json_t *meta_name_heritage(struct meta *m, const struct meta_table *t, const char *name)
{
	struct meta_state *s = &m->state;
	autofree char *own_name = xstrdup(name);
	struct meta_table heir = *t;
	heir.name = own_name;
	heir.policies = NULL;
	if (s->level >= META_LEVEL_21)
		inherit_from_model(s, &heir);
	_cleanup_json_ json_t *left = json_deep_copy(
				      json_object_get(find(s, t->db, name), "policies")),
			      *more = bequest(s, &heir, left);
	inherit(&heir, more);
	return heir.policies;
}

json_t *meta_names_heritage(struct meta *m, const char *db, const char *name)
{
	autofree char *own_db = xstrdup(db);
	const struct meta_table heir = { .db = own_db };
	if (name)
		return meta_name_heritage(m, &heir, name);
	json_t *all = json_array();
	_cleanup_json_ json_t *definitions = meta_state_definitions(&m->state, META_PROTECTED_NAME);
	DATA_EACH(d, definitions) {
		if (!data_is(d, "is.database", db))
			continue;
		_cleanup_json_ json_t *some =
			meta_name_heritage(m, &heir, data_text(d, "is.table"));
		meta_policies_add(all, some);
	}
	return all;
}

void meta_name_occupy(struct meta_state *s, struct meta_table *t)
{
	/* These describe another name, of which the table is a copy or which it had before. They must not weaken this one. */
	DATA_EACH(a, t->policies) {
		(void)json_object_del(a, "swap");
		(void)json_object_del(a, "moved");
	}
	if (s->level >= META_LEVEL_21)
		inherit_from_model(s, t);
	const json_t *is = find(s, t->db, t->name);
	if (!is)
		return;
	/* A table that returns to its name has its policies, as they have been changed since. */
	_cleanup_json_ json_t *more = data_get_int(is, "table_id", 0) == t->id
	                                      ? NULL
	                                      : bequest(s, t, json_object_get(is, "policies"));
	inherit(t, more);
	autofree char *key = meta_protected_name_key(t->db, t->name);
	forget(s, META_PROTECTED_NAME, key);
}

void meta_names_rename_db(struct meta_state *s, const char *from, const char *to)
{
	_cleanup_json_ json_t *all = meta_state_definitions(s, META_PROTECTED_NAME);
	DATA_EACH(d, all)
		if (data_is(d, "is.database", from))
			protect(s, to, data_text(d, "is.table"), data_get_int(d, "is.table_id", 0),
			        data_get(d, "is.policies"));
	meta_name_vacate(s, from, NULL);
	json_t *names = json_object_get(s->definitions, META_PROTECTED_NAME);
	for (void *at = json_object_iter(names); at; at = json_object_iter_next(names, at)) {
		const json_t *is = json_object_get(json_object_iter_value(at), "is");
		DATA_EACH(a, json_object_get(is, "policies"))
			if (data_is(is, "database", from) && data_is(a, "db", from))
				json_object_set_new(a, "moved", json_true());
	}
}

static bool is_materialized(const struct meta_state *s, const json_t *is)
{
	for (size_t i = 0; i < s->tables.n; i++)
		if (meta_view_reads(s->tables.v[i], data_text(is, "database"),
		                    data_text(is, "table")))
			return true;
	return false;
}

static void forget_policy(struct meta_state *s, const char *kind, const json_t *reference)
{
	const bool external = strcmp(kind, META_EXTERNAL_POLICIES) == 0;
	json_t *all = json_object_get(s->definitions, kind);
	_cleanup_json_ json_t *keys = data_keys(all);
	DATA_EACH(key, keys) {
		const json_t *is = json_object_get(json_object_get(all, data_str(key).p), "is");
		json_t *attachments = json_object_get(is, "policies");
		if (external && !data_get_bool(is, "dropped", false))
			continue;
		for (size_t i = json_array_size(attachments); i-- > 0;)
			if (meta_policy_matches(json_array_get(attachments, i), reference))
				json_array_remove(attachments, i);
		/* Only the definition shows a materialized view that its external table is missing. */
		if (!json_array_size(attachments) && !(external && is_materialized(s, is)))
			forget(s, kind, data_str(key).p);
	}
}

void meta_names_forget_policy(struct meta_state *s, const json_t *reference)
{
	forget_policy(s, META_PROTECTED_NAME, reference);
	forget_policy(s, META_EXTERNAL_POLICIES, reference);
}

static bool is_last_of_its_name(const struct meta_state *s, const struct meta_table *t)
{
	for (size_t i = 0; i < s->tables.n; i++) {
		const struct meta_table *other = s->tables.v[i];
		if ((!other->discarded_ts || other->discarded_ts > t->discarded_ts) &&
		    strcmp(other->name, t->name) == 0 && strcmp(other->db, t->db) == 0)
			return false;
	}
	return true;
}

void meta_names_migrate(struct meta_state *s)
{
	for (size_t i = 0; i < s->tables.n; i++)
		if (s->tables.v[i]->policies && is_last_of_its_name(s, s->tables.v[i]))
			protect_name_of(s, s->tables.v[i]);
}
