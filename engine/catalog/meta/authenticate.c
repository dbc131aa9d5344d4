#include "engine/catalog/meta/authenticate.h"

#include <errno.h>

#include "engine/catalog/meta/jwt.h"
#include "engine/catalog/meta/web_session.h"
#include "engine/catalog/state/privileges.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { CLAIMS_MAX = 64 };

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

static int follow_groups(struct meta *m, const char *user, const json_t *groups, struct err *err)
{
	_cleanup_json_ json_t *joined = json_array(), *left = json_array();
	meta_rdlock(m);
	const struct meta_account *a = meta_account(m, user, false);
	DATA_EACH(role, a ? a->roles : NULL)
		if (str_starts(data_str(role), META_GROUP_ROLE) &&
		    !data_has(groups, data_str(role).p + strlen(META_GROUP_ROLE)))
			json_array_append_new(left, json_copy(role));
	DATA_EACH(group, a ? groups : NULL) {
		autofree char *role = xasprintf(META_GROUP_ROLE "%s", data_str(group).p);
		if (meta_account(m, role, true) && !data_has(a->roles, role) &&
		    !data_has(joined, role))
			json_array_append_new(joined, json_string(role));
	}
	meta_rdunlock(m);
	return change_roles(m, user, left, true, err) < 0 ||
	                       change_roles(m, user, joined, false, err) < 0
	               ? err_wrap(err, "could not update the user's groups")
	               : 0;
}

int meta_authenticate_jwt(struct meta *m, const char *user, struct str token, const char *address,
                          bool patient, struct err *err)
{
	autofree char *text = settings_of(m, user);
	_cleanup_json_ json_t *settings = NULL, *groups = NULL;
	struct err why = ERR_INIT;
	if (meta_jwt_settings(str_of(text), &settings, &why) == 0 &&
	    meta_jwt_verify(settings, token, meta_user_name(user), patient, &groups, &why) == 0 &&
	    follow_groups(m, user, groups, &why) == 0)
		return 0;
	log_warn("login refused: user=" META_USER " client=%s reason=\"%s\"", META_USER_ARG(user),
	         address, why.msg);
	return err_set(err, -EACCES, "Access denied: wrong user or password");
}

/* Each user has a principal_field of their own, so any claim may be the name. */
static int by_any_claim(struct meta *m, const char *token, const char *address,
                        char out[META_USER_MAX], struct err *err)
{
	_cleanup_json_ json_t *claims = meta_jwt_peek(str_of(token));
	size_t n = 0;
	for (void *at = json_object_iter(claims); at && n++ < CLAIMS_MAX;
	     at = json_object_iter_next(claims, at)) {
		meta_login_user(m, data_str(json_object_iter_value(at)).p, address, out);
		if (meta_uses_jwt(m, out) &&
		    meta_authenticate_jwt(m, out, str_of(token), address, false, err) == 0)
			return 0;
	}
	if (claims)
		log_warn("login refused: client=%s reason=\"no user accepts the bearer token\"",
		         address);
	return err_set(err, -EACCES, "Access denied: wrong user or password");
}

static int by_session(struct meta *m, const char *session, const char *address,
                      char out[META_USER_MAX], struct err *err)
{
	autofree char *user = meta_web_session_user(m, session),
		      *name = user ? str_dup(meta_user_name(user)) : NULL;
	if (user)
		meta_login_user(m, name, address, out);
	return user && strcmp(user, out) == 0
	               ? 0
	               : err_set(err, -EACCES,
	                         "Access denied: the session has ended; sign in again");
}

int meta_authenticate(struct meta *m, const char *name, const char *credential, const char *address,
                      char out[META_USER_MAX], struct err *err)
{
	autofree char *session = *name ? NULL : meta_web_session_name(credential);
	if (session)
		return by_session(m, session, address, out, err);
	if (!*name)
		return by_any_claim(m, credential, address, out, err);
	meta_login_user(m, name, address, out);
	return meta_uses_jwt(m, out)
	               ? meta_authenticate_jwt(m, out, str_of(credential), address, false, err)
	               : meta_login(m, name, credential, address, out, err);
}
