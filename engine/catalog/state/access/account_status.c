#include "engine/catalog/state/access/account_status.h"

#include "engine/catalog/state/access/login.h"
#include "engine/catalog/state/meta_priv.h"
#include "lib/data/json.h"

static json_t *definition(const struct meta_state *s, const char *kind, const char *name)
{
	return json_object_get(json_object_get(json_object_get(s->definitions, kind), name), "is");
}

json_t *meta_state_status(const struct meta_state *s, const char *user)
{
	return definition(s, META_ACCOUNT_STATUS, user);
}

void meta_state_forget_status(struct meta_state *s, const char *user)
{
	json_t *all = json_object_get(s->definitions, META_ACCOUNT_STATUS);
	if (json_object_del(all, user) == 0 && !json_object_size(all))
		json_object_del(s->definitions, META_ACCOUNT_STATUS);
}

const char *meta_lock_reason(const json_t *status)
{
	if (data_get_bool(status, "locked", false))
		return "an administrator locked it";
	return *data_text(status, "suspended") ? data_text(status, "suspended") : NULL;
}

int meta_check_unlocked(struct meta *m, const char *user, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const char *reason = meta_lock_reason(meta_state_status(&m->state, user));
	return reason ? err_set(err, SQL_ERR(3118),
	                        "Access denied for user " META_USER ". Account is locked: %s",
	                        META_USER_ARG(user), reason)
	              : 0;
}

static const char *integration_in(const char *hash)
{
	return str_starts(str_of(hash), META_BY_INTEGRATION) ? hash + strlen(META_BY_INTEGRATION)
	                                                     : NULL;
}

char *meta_integration_of(struct meta *m, const char *user)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const char *name = integration_in(meta_state_user(&m->state, user));
	return name ? xstrdup(name) : NULL;
}

enum meta_group_source meta_integration_groups(const json_t *properties)
{
	return data_is(properties, "type", META_INTEGRATION_LDAP) ||
	                       *data_text(properties, "group_provider")
	               ? META_GROUPS_DIRECTORY
	               : META_GROUPS_TOKEN;
}

enum meta_group_source meta_state_group_source(const struct meta_state *s, const char *user)
{
	const char *hash = meta_state_user(s, user), *name = integration_in(hash);
	if (name)
		return meta_integration_groups(
			json_object_get(definition(s, META_INTEGRATION, name), "properties"));
	return str_starts(str_of(hash), META_BY_JWT) ? META_GROUPS_TOKEN : META_GROUPS_NONE;
}

json_t *meta_integration_accounts(struct meta *m)
{
	json_t *all = json_object();
	meta_rdlock(m);
	for (size_t i = 0; i < m->state.users.n; i += 2) {
		const char *name = integration_in(m->state.users.v[i + 1]);
		if (!name)
			continue;
		if (!json_object_get(all, name))
			json_object_set_new(all, name, json_array());
		json_array_append_new(json_object_get(all, name), json_string(m->state.users.v[i]));
	}
	meta_rdunlock(m);
	return all;
}

json_t *meta_locked_accounts(struct meta *m)
{
	meta_rdlock(m);
	json_t *locked = json_object(),
	       *all = json_object_get(m->state.definitions, META_ACCOUNT_STATUS);
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
		const json_t *status = json_object_get(json_object_iter_value(at), "is");
		if (meta_lock_reason(status))
			json_object_set_new(locked, json_object_iter_key(at),
			                    json_deep_copy(status));
	}
	meta_rdunlock(m);
	return locked;
}

bool meta_controls_logins(const json_t *d)
{
	return data_is(d, "kind", META_INTEGRATION) || data_is(d, "kind", META_GROUP_PROVIDER) ||
	       data_is(d, "kind", META_ACCOUNT_STATUS);
}
