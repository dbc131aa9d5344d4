#include "engine/catalog/meta/authenticate.h"

#include <errno.h>

#include "engine/catalog/meta/jwt.h"
#include "engine/catalog/meta/web_session.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/common/sqlerr.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { CLAIMS_MAX = 64, RECORD_TRIES = 3 };

/* NULL unless the user logs in by JWT; malloc'd. */
static char *settings_of(struct meta *m, const char *user)
{
	meta_rdlock(m);
	const char *hash = meta_password_hash(m, user);
	char *text =
		str_starts(str_of(hash), META_BY_JWT) ? xstrdup(hash + strlen(META_BY_JWT)) : NULL;
	meta_rdunlock(m);
	return text;
}

bool meta_uses_jwt(struct meta *m, const char *user)
{
	autofree char *settings = settings_of(m, user);
	return settings != NULL;
}

static int change_roles(struct meta *m, const char *user, json_t *roles, bool take, struct err *err)
{
	return json_array_size(roles)
	               ? meta_submit(m, META_GRANT_ROLES,
	                             json_pack("{s:s, s:b, s:b, s:O}", "to", user, "is_role", 0,
	                                       "take", take, "roles", roles),
	                             NULL, err)
	               : 0;
}

static json_t *roles_of_groups(struct meta *m, const json_t *groups)
{
	json_t *roles = json_array();
	meta_rdlock(m);
	DATA_EACH(group, groups) {
		autofree char *role = xasprintf(META_GROUP_ROLE "%s", data_str(group).p);
		if (meta_account(m, role, true) && !data_has(roles, role))
			json_array_append_new(roles, json_string(role));
	}
	meta_rdunlock(m);
	return roles;
}

/* Positive if the token is newer than the recorded one, negative if it is older. */
static int compare_age(const json_t *claims, const json_t *record)
{
	const json_t *last = json_object_get(record, "is");
	const char *claim = data_get_num(claims, "iat", 0) > 0 && data_get_num(last, "iat", 0) > 0
	                            ? "iat"
	                            : "exp";
	const double ours = data_get_num(claims, claim, 0), theirs = data_get_num(last, claim, 0);
	return (ours > theirs) - (ours < theirs);
}

enum age { OLDER, NEWEST, UNRECORDED };

/* A token that changes no group is recorded too, or an older one could change them afterwards. */
static enum age record_token(struct meta *m, const char *user, const json_t *claims)
{
	struct err err = ERR_INIT;
	if (!meta_level_reached(m, META_LEVEL_15))
		return NEWEST;
	for (int tries = 0;; tries++) {
		_cleanup_json_ json_t *last = meta_definition(m, META_TOKEN_TIME, str_of(user));
		const int order = compare_age(claims, last);
		if (order <= 0)
			return order < 0 ? OLDER : NEWEST;
		if (tries == RECORD_TRIES || meta_leaderless_ms(m) > 0 ||
		    (err.code && err.code != SQL_ERR(1213) && err.code != SQL_ERR(1064)))
			return UNRECORDED;
		if (meta_submit(m, last ? META_REDEFINE : META_DEFINE,
		                json_pack("{s:s, s:s, s:O*, s:{s:f, s:f}}", "kind", META_TOKEN_TIME,
		                          "name", user, "if", json_object_get(last, "is"), "is",
		                          "iat", data_get_num(claims, "iat", 0), "exp",
		                          data_get_num(claims, "exp", 0)),
		                NULL, &err) == 0)
			return NEWEST;
	}
}

/* A token whose age could not be recorded only removes groups. */
static int update_account(struct meta *m, const char *user, const json_t *roles,
                          const json_t *claims, struct err *err)
{
	const enum age age = record_token(m, user, claims);
	if (age == OLDER)
		return 0;
	_cleanup_json_ json_t *joined = json_array(), *left = json_array();
	meta_rdlock(m);
	const struct meta_account *a = meta_account(m, user, false);
	DATA_EACH(role, a ? a->roles : NULL)
		if (str_starts(data_str(role), META_GROUP_ROLE) &&
		    !data_has(roles, data_str(role).p))
			json_array_append_new(left, json_copy(role));
	DATA_EACH(role, a && age == NEWEST ? roles : NULL)
		if (!data_has(a->roles, data_str(role).p))
			json_array_append(joined, role);
	meta_rdunlock(m);
	int rc = change_roles(m, user, left, true, err);
	if (rc == 0)
		rc = change_roles(m, user, joined, false, err);
	/* The concurrent login of a newer token may not have seen these groups. */
	if (rc == 0 && json_array_size(joined) && record_token(m, user, claims) == OLDER)
		rc = change_roles(m, user, joined, true, err);
	return rc < 0 ? err_wrap(err, "could not update the user's groups") : 0;
}

/* The name of a user who logs in by JWT, in whatever case, unless some user has exactly this one. malloc'd. */
static char *name_in_any_case(struct meta *m, struct str claim)
{
	struct str found = claim;
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_account *a; (a = meta_next_account(m, &at));) {
		const struct str name = meta_user_name(a->name);
		if (a->is_role || !str_caseeq(name, claim))
			continue;
		if (str_eq(name, claim)) {
			found = claim;
			break;
		}
		if (str_starts(str_of(meta_password_hash(m, a->name)), META_BY_JWT))
			found = name;
	}
	char *copy = str_dup(found);
	meta_rdunlock(m);
	return copy;
}

static int check_token(struct meta *m, const char *user, struct str token, bool patient,
                       json_t **ret_groups, struct err *err)
{
	autofree char *text = settings_of(m, user);
	_cleanup_json_ json_t *settings = NULL, *claims = NULL;
	if (meta_jwt_settings(str_of(text), &settings, err) < 0 ||
	    meta_jwt_verify(settings, token, patient, &claims, err) < 0)
		return err->code;
	const struct str principal = data_str(json_object_get(claims, "principal"));
	autofree char *name = str_eq(principal, meta_user_name(user))
	                              ? str_dup(principal)
	                              : name_in_any_case(m, principal);
	if (!principal.len || strlen(name) != principal.len || !str_eqs(meta_user_name(user), name))
		return err_set(err, -EACCES, "the token is for another user");
	_cleanup_json_ json_t *roles = roles_of_groups(m, json_object_get(claims, "groups"));
	if (update_account(m, user, roles, claims, err) < 0)
		return err->code;
	*ret_groups = TAKE_PTR(roles);
	return 0;
}

int meta_authenticate_jwt(struct meta *m, const char *user, struct str token, const char *address,
                          bool patient, json_t **ret_groups, struct err *err)
{
	struct err why = ERR_INIT;
	if (check_token(m, user, token, patient, ret_groups, &why) == 0)
		return 0;
	log_warn("login refused: user=" META_USER " client=%s reason=\"%s\"", META_USER_ARG(user),
	         address, why.msg);
	return why.code == -EBUSY
	               ? err_set(err, -EBUSY,
	                         "Could not verify the token: the identity provider's keys are "
	                         "unavailable; try again")
	               : err_set(err, -EACCES, "Access denied: wrong user or password");
}

/* Each user has a principal_field of their own, so any claim may be the name. */
static int by_any_claim(struct meta *m, const char *token, const char *address,
                        char out[META_USER_MAX], json_t **ret_groups, struct err *err)
{
	_cleanup_json_ json_t *claims = meta_jwt_peek(str_of(token));
	size_t n = 0;
	for (void *at = json_object_iter(claims); at && n++ < CLAIMS_MAX;
	     at = json_object_iter_next(claims, at)) {
		autofree char *name = name_in_any_case(m, data_str(json_object_iter_value(at)));
		meta_login_user(m, name, address, out);
		int rc = meta_uses_jwt(m, out)
		                 ? meta_authenticate_jwt(m, out, str_of(token), address, false,
		                                         ret_groups, err)
		                 : -EACCES;
		if (rc != -EACCES)
			return rc;
	}
	if (claims)
		log_warn("login refused: client=%s reason=\"no user accepts the bearer token\"",
		         address);
	return err_set(err, -EACCES, "Access denied: wrong user or password");
}

static int by_session(struct meta *m, const char *session, const char *address,
                      char out[META_USER_MAX], json_t **ret_groups, struct err *err)
{
	_cleanup_json_ json_t *groups = NULL;
	autofree char *user = meta_web_session_user(m, session, &groups),
		      *name = user ? str_dup(meta_user_name(user)) : NULL;
	if (user)
		meta_login_user(m, name, address, out);
	if (!user || strcmp(user, out) != 0)
		return err_set(err, -EACCES, "Access denied: the session has ended; sign in again");
	*ret_groups = TAKE_PTR(groups);
	return 0;
}

int meta_authenticate(struct meta *m, const char *name, const char *credential, const char *address,
                      char out[META_USER_MAX], json_t **ret_groups, struct err *err)
{
	autofree char *session = *name ? NULL : meta_web_session_name(credential);
	if (session)
		return by_session(m, session, address, out, ret_groups, err);
	if (!*name)
		return by_any_claim(m, credential, address, out, ret_groups, err);
	meta_login_user(m, name, address, out);
	return meta_uses_jwt(m, out) ? meta_authenticate_jwt(m, out, str_of(credential), address,
	                                                     false, ret_groups, err)
	                             : meta_login(m, name, credential, address, out, err);
}
