/* Users, roles, GRANT and REVOKE. */
#include "engine/sql/admin/external_grants.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/catalog/state/volume.h"
#include "engine/catalog/auth/authenticate.h"
#include "engine/catalog/auth/jwt.h"
#include "engine/sql/admin/execute_as.h"
#include "engine/sql/ddl/policies.h"
#include "engine/catalog/auth/accounts.h"
#include "engine/catalog/auth/integration.h"
#include "lib/data/json.h"

static const char *hash_of(const struct sql_rights *r, char out[SQL_PASSWORD_HASH_MAX])
{
	if (r->hashed)
		return r->password;
	sql_password_hash(r->password ? r->password : "", out);
	return out;
}

/* root is changed by root alone, and only he makes others like him. */
static int check_root(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	bool root = false;
	for (size_t i = 0; i < r->names.n; i++)
		root = root || strcmp(r->names.v[i], "root") == 0;
	for (size_t i = 0;
	     (r->does == SQL_GRANT_ROLES || r->does == SQL_CREATE_USER) && i < r->roles.n; i++)
		root = root || strcmp(r->roles.v[i], "root") == 0;
	if (!root || strcmp(s->user, "root") == 0)
		return 0;
	return err_set(err, SQL_ERR(5203), "Access denied; only root can change the user root");
}

static bool names_jwt(const struct sql_rights *r)
{
	return r->hashed && str_starts(str_of(r->password), META_BY_JWT);
}

static bool names_integration(const struct sql_rights *r)
{
	return r->hashed && str_starts(str_of(r->password), META_BY_INTEGRATION);
}

/* Who may grant in general may do all of this; others pass on what they got WITH GRANT OPTION, and change their own password. */
static int check_privileges(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	const struct meta_who who = sql_who(s);
	bool own = r->names.n == 1 && strcmp(r->names.v[0], s->user) == 0;
	size_t i;
	json_t *right;
	if (r->does == SQL_SET_ROLE || r->does == SQL_EXECUTE_AS)
		return 0; /* these check for themselves */
	int rc = check_root(s, r, err);
	/* A password would outlive the account at the issuer or an impersonation, and an issuer's URL makes the FE send requests. */
	own &= !r->password || !(names_jwt(r) || names_integration(r) || s->impersonated_by_role ||
	                         auth_is_external_user(s->server->meta, s->user));
	own &= !r->lock && !r->unlock;
	if (rc < 0 || (r->does == SQL_DEFAULT_ROLE && own) ||
	    (r->does == SQL_ALTER_USER && own && r->which == SQL_ROLES_DEFAULT))
		return rc;
	rc = sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(GRANT), err);
	if (rc == 0 || r->does != SQL_GRANT)
		return rc;
	json_array_foreach(r->rights, i, right)
	{
		if (!meta_may_pass_on(s->server->meta, &who, right))
			return rc;
	}
	return 0;
}

static int check_jwt(const struct sql_rights *r, struct err *err)
{
	_cleanup_json_ json_t *settings = NULL;
	return auth_jwt_settings(str_of(r->password + strlen(META_BY_JWT)), &settings, err) < 0 ||
	                       auth_jwt_check_scoped(settings, err) < 0
	               ? err_set(err, SQL_ERR(1064), "Invalid authentication_jwt: %s", err->msg)
	               : 0;
}

static int check_integration(struct sql_session *s, const char *user, const char *name,
                             struct err *err)
{
	_cleanup_json_ json_t *d = meta_definition(s->server->meta, META_INTEGRATION, str_of(name));
	autofree char *account = auth_integration_user(str_of(user));
	if (!d)
		return err_set(err, SQL_ERR(1235),
		               "Authentication method '%.100s' is not supported, and no security "
		               "integration has that name",
		               name);
	return str_eqs(str_of(account), user)
	               ? 0
	               : err_set(err, SQL_ERR(1396),
	                         "A user of a security integration must have a name in lower case, "
	                         "other than root, and no host");
}

static int check_logins(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	int rc = 0;
	bool made = r->does == SQL_CREATE_USER;
	for (size_t i = 0; rc == 0 && (made || r->password) && i < r->names.n; i++) {
		const char *user = r->names.v[i];
		if (str_eqs(meta_user_name(user), "root") &&
		    (strstr(user, META_AT) || names_jwt(r) ||
		     (r->hashed && strcmp(r->password, META_BY_CERTIFICATE) == 0)))
			rc = err_set(err, SQL_ERR(1396),
			             "User root cannot be restricted to a host, and must use "
			             "password authentication");
		else if (names_integration(r))
			rc = check_integration(s, user, r->password + strlen(META_BY_INTEGRATION),
			                       err);
		else if (names_jwt(r))
			rc = check_jwt(r, err);
		else if (!r->hashed)
			rc = sql_password_check(s->server, made ? "" : user,
			                        r->password ? r->password : "", err);
	}
	return rc;
}

static int check_policy(struct sql_session *s, const json_t *right, enum meta_on on,
                        struct err *err)
{
	_cleanup_json_ json_t *reference = json_deep_copy(right);
	json_object_set_new(
		reference, "kind",
		json_string(on == META_ON_ROW_POLICY ? META_ROW_POLICY : META_MASKING_POLICY));
	_cleanup_json_ json_t *is = sql_policy_get(s, reference);
	if (meta_is_external(data_text(right, "db")))
		return err_set(err, SQL_ERR(1064), "An external catalog has no policies");
	return is || !json_object_get(right, "name")
	               ? 0
	               : err_set(err, SQL_ERR(1064), "The " META_POLICY " does not exist",
	                         META_POLICY_ARG(reference));
}

static int check_named(struct sql_session *s, const json_t *right, struct err *err)
{
	const char *name = data_get_str(right, "name");
	enum meta_on on = meta_on_called(str_of(data_get_str(right, "on")).p);
	struct meta_group group;
	if (META_ON_POLICIES & 1U << on)
		return check_policy(s, right, on, err);
	if (!name || !(META_ON_NAMED & 1U << on))
		return 0;
	_cleanup_json_ json_t *volume = meta_definition(s->server->meta, META_VOLUME, str_of(name));
	meta_rdlock(s->server->meta);
	bool there = on == META_ON_GROUP ? meta_group(s->server->meta, name, &group)
	                                 : volume || strcmp(name, META_BUILTIN_VOLUME) == 0;
	meta_rdunlock(s->server->meta);
	return there ? 0
	             : err_set(err, SQL_ERR(1064), "cannot find %s %.200s", meta_on_words(on),
	                       name);
}

static int create_users(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	char hash[SQL_PASSWORD_HASH_MAX];
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < r->names.n; i++)
		rc = sql_session_submit(
			s, META_CREATE_USER,
			json_pack("{s:I, s:s, s:s, s:b, s:o}", "made",
		                  (json_int_t)clock_real_ms() * 1000 + clock_mono_us() % 1000,
		                  "user", r->names.v[i], "hash", hash_of(r, hash), "if_not_exists",
		                  r->exists, "roles", sql_names_json(&r->roles)),
			err);
	return rc;
}

static int default_roles(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < r->names.n; i++)
		rc = sql_session_submit(s, META_DEFAULT_ROLES,
		                        json_pack("{s:s, s:o}", "user", r->names.v[i], "roles",
		                                  r->which == SQL_ROLES_ALL
		                                          ? json_null()
		                                          : sql_names_json(&r->roles)),
		                        err);
	return rc;
}

static int lock_users(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	char hash[SQL_PASSWORD_HASH_MAX];
	for (size_t i = 0; i < r->names.n; i++) {
		const char *user = r->names.v[i];
		if (r->lock && strcmp(user, "root") == 0)
			return err_set(err, SQL_ERR(1396), "User root cannot be locked");
		if (!r->exists && !sql_server_password(s->server, user, hash))
			return err_set(err, SQL_ERR(1133), "cannot find user " META_USER "!",
			               META_USER_ARG(user));
	}
	for (size_t i = 0; i < r->names.n; i++)
		if (sql_server_password(s->server, r->names.v[i], hash) &&
		    auth_account_lock(s->server->meta, r->names.v[i], r->lock, err) < 0)
			return err->code;
	return 0;
}

static int alter_users(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	char hash[SQL_PASSWORD_HASH_MAX], there[SQL_PASSWORD_HASH_MAX];
	int rc = r->lock || r->unlock ? lock_users(s, r, err) : 0;
	if (r->exists && !sql_server_password(s->server, r->names.v[0], there))
		return rc;
	for (size_t i = 0; rc == 0 && r->password && i < r->names.n; i++)
		rc = sql_session_submit(
			s, META_SET_PASSWORD,
			json_pack("{s:s, s:s}", "user", r->names.v[i], "hash", hash_of(r, hash)),
			err);
	return rc == 0 && r->which != SQL_ROLES_DEFAULT ? default_roles(s, r, err) : rc;
}

static int drop(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < r->names.n; i++)
		rc = sql_session_submit(s, META_DROP_ACCOUNT,
		                        json_pack("{s:s, s:b, s:b}", "name", r->names.v[i],
		                                  "is_role", r->does == SQL_DROP_ROLE, "if_exists",
		                                  r->exists),
		                        err);
	return rc;
}

static int create_roles(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < r->names.n; i++)
		rc = sql_session_submit(s, META_CREATE_ROLE,
		                        json_pack("{s:s, s:b, s:s*}", "role", r->names.v[i],
		                                  "if_not_exists", r->exists, "comment",
		                                  r->comment),
		                        err);
	return rc;
}

/* A table without a database is in the session's. */
static int place_privileges(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	size_t i;
	json_t *right;
	json_array_foreach(r->rights, i, right)
	{
		const char *db = NULL, *on = data_get_str(right, "on");
		if (!data_get_str(right, "name") || data_get_str(right, "db") ||
		    (on && !((META_ON_ROWS | META_ON_POLICIES) & 1U << meta_on_called(on))))
			continue;
		if (sql_session_resolve(s, NULL, &db, err) < 0)
			return err->code;
		json_object_set_new(right, "db", json_string(db));
	}
	return 0;
}

/* The role of an external group exists from the first GRANT that names the group. */
static int create_if_group(struct sql_session *s, const char *role, struct err *err)
{
	if (!str_starts(str_of(role), META_GROUP_ROLE))
		return 0;
	return sql_session_submit(s, META_CREATE_ROLE,
	                          json_pack("{s:s, s:b}", "role", role, "if_not_exists", 1), err);
}

static int prepare_scope(struct sql_session *s, const char *role, struct err *err)
{
	if (meta_role_is_built_in(role) && strcmp(role, "public") != 0)
		return err_set(err, SQL_ERR(1064),
		               "Cannot grant IMPERSONATE on role %s, whose members are "
		               "administrators; grant it on a user",
		               role);
	return create_if_group(s, role, err);
}

static int grant(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	bool roles = r->does == SQL_GRANT_ROLES;
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < json_array_size(r->rights); i++)
		rc = check_named(s, json_array_get(r->rights, i), err);
	DATA_EACH(right, r->take ? NULL : r->rights)
		if (rc == 0 && data_is(right, "on", meta_on_words(META_ON_ROLE)))
			rc = prepare_scope(s, data_text(right, "name"), err);
	if (roles && r->to_roles && !r->take)
		rc = create_if_group(s, r->names.v[0], err);
	for (size_t i = 0; rc == 0 && i < r->names.n; i++)
		rc = sql_session_submit(s, roles ? META_GRANT_ROLES : META_GRANT,
		                        json_pack("{s:s, s:b, s:b, s:o}", "to", r->names.v[i],
		                                  "is_role", r->to_roles, "take", r->take,
		                                  roles ? "roles" : "rights",
		                                  roles ? sql_names_json(&r->roles)
		                                        : sql_stored_rights(s, r, r->names.v[i])),
		                        err);
	return rc;
}

static json_t *all_except(const json_t *granted, const sql_names *names)
{
	_cleanup_json_ json_t *except = sql_names_json(names);
	json_t *roles = json_array();
	DATA_EACH(role, granted)
		if (!data_has(except, json_string_value(role)))
			json_array_append(roles, role);
	return roles;
}

static int set_role(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	struct meta *m = s->server->meta;
	const struct meta_who me = sql_who(s);
	bool has = true;
	size_t i;
	for (i = 0; i < r->roles.n; i++) {
		meta_rdlock(m);
		has = meta_has_role(m, &me, r->roles.v[i]);
		meta_rdunlock(m);
		if (!has)
			return err_set(err, SQL_ERR(3530),
			               "Role %.200s is not granted to " META_USER, r->roles.v[i],
			               META_USER_ARG(s->user));
	}
	meta_rdlock(m);
	_cleanup_json_ json_t *granted = meta_roles_of(m, &me, false);
	json_t *roles = r->which == SQL_ROLES_DEFAULT ? NULL
	                : r->which == SQL_ROLES_ALL   ? all_except(granted, &r->roles)
	                                              : sql_names_json(&r->roles);
	meta_rdunlock(m);
	json_decref(s->roles);
	s->roles = roles;
	return 0;
}

int sql_run_rights(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                   struct err *err)
{
	static int (*const runs[])(struct sql_session *s, const struct sql_rights *r,
	                           struct err *err) = {
		[SQL_CREATE_USER] = create_users,
		[SQL_ALTER_USER] = alter_users,
		[SQL_DROP_USER] = drop,
		[SQL_CREATE_ROLE] = create_roles,
		[SQL_DROP_ROLE] = drop,
		[SQL_GRANT] = grant,
		[SQL_GRANT_ROLES] = grant,
		[SQL_SET_ROLE] = set_role,
		[SQL_DEFAULT_ROLE] = default_roles,
		[SQL_EXECUTE_AS] = sql_execute_as,
	};
	const struct sql_rights *r = st->rights;
	int rc = place_privileges(s, r, err);
	if (rc == 0)
		rc = check_privileges(s, r, err);
	if (rc == 0)
		rc = check_logins(s, r, err);
	if (rc == 0)
		rc = runs[r->does](s, r, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
