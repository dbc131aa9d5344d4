#include "engine/catalog/auth/authenticate.h"

#include <errno.h>

#include "engine/catalog/auth/integration.h"
#include "engine/catalog/auth/jwt.h"
#include "engine/catalog/auth/subject.h"
#include "engine/catalog/auth/throttle.h"
#include "engine/catalog/auth/web_session.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/common/sqlerr.h"
#include "engine/catalog/auth/accounts.h"
#include "engine/catalog/auth/chain.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { CLAIMS_MAX = 64 };

static bool root_is_open;

void auth_open_root(void)
{
	root_is_open = true;
}

bool auth_admits_without_password(const char *user, bool own_user)
{
	return own_user || (root_is_open && strcmp(user, "root") == 0);
}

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

bool auth_uses_jwt(struct meta *m, const char *user)
{
	autofree char *settings = settings_of(m, user);
	return settings != NULL;
}

bool auth_is_external_user(struct meta *m, const char *user)
{
	autofree char *integration = meta_integration_of(m, user);
	return integration || auth_uses_jwt(m, user);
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

char *auth_account_called(struct meta *m, const char *name)
{
	return auth_chain_method(m, name, true) == AUTH_CHAIN_NONE
	               ? name_in_any_case(m, str_of(name))
	               : auth_integration_user(str_of(name));
}

static int check_token(struct meta *m, const char *user, struct str token, bool patient,
                       json_t **ret_groups, struct err *err)
{
	autofree char *text = settings_of(m, user);
	_cleanup_json_ json_t *settings = NULL, *claims = NULL;
	if (auth_jwt_settings(str_of(text), &settings, err) < 0 ||
	    auth_jwt_verify(settings, token, patient, &claims, err) < 0)
		return err->code;
	const struct str principal = data_str(json_object_get(claims, "principal"));
	autofree char *name = str_eq(principal, meta_user_name(user))
	                              ? str_dup(principal)
	                              : name_in_any_case(m, principal);
	if (!principal.len || strlen(name) != principal.len || !str_eqs(meta_user_name(user), name))
		return err_set(err, -EACCES, "the token is for another user");
	_cleanup_json_ json_t *roles = auth_roles_of_groups(m, json_object_get(claims, "groups"));
	if (auth_subject_check_scope(m, user, settings, claims, err) < 0 ||
	    auth_subject_bind(m, user, claims, err) < 0 ||
	    auth_account_set_groups(m, user, roles, claims, err) < 0)
		return err->code;
	*ret_groups = TAKE_PTR(roles);
	return 0;
}

int auth_verify_login_jwt(struct meta *m, const char *user, struct str token, const char *address,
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
static int by_any_claim(struct meta *m, const struct auth_credentials *c, char out[META_USER_MAX],
                        json_t **ret_groups, struct err *err)
{
	const char *token = c->secret, *address = c->address;
	_cleanup_json_ json_t *claims = auth_jwt_peek(str_of(token));
	size_t n = 0;
	for (void *at = json_object_iter(claims); at && n++ < CLAIMS_MAX;
	     at = json_object_iter_next(claims, at)) {
		autofree char *name = name_in_any_case(m, data_str(json_object_iter_value(at)));
		meta_login_user(m, name, address, out);
		int rc = auth_uses_jwt(m, out)
		                 ? auth_verify_login_jwt(m, out, str_of(token), address, false,
		                                         ret_groups, err)
		                 : -EACCES;
		if (rc != -EACCES)
			return rc;
	}
	const int rc = auth_chain_login(m, c, out, ret_groups, err);
	if (claims && rc == -EACCES)
		log_warn("login refused: client=%s reason=\"no user accepts the bearer token\"",
		         address);
	return rc;
}

static int by_session(struct meta *m, const char *session, const char *address,
                      char out[META_USER_MAX], json_t **ret_groups, struct err *err)
{
	_cleanup_json_ json_t *groups = NULL;
	autofree char *user = auth_web_session_user(m, session, &groups),
		      *name = user ? str_dup(meta_user_name(user)) : NULL;
	if (user)
		meta_login_user(m, name, address, out);
	if (!user || strcmp(user, out) != 0)
		return err_set(err, -EACCES, "Access denied: the session has ended; sign in again");
	*ret_groups = TAKE_PTR(groups);
	return 0;
}

static int by_password(struct meta *m, const struct auth_credentials *c, const char *user,
                       struct err *err)
{
	struct auth_turn turn = { .name = c->name, .address = c->address };
	if (!*c->secret && !auth_admits_without_password(user, c->own_user))
		return err_set(err, -EACCES, "Access denied: " AUTH_NEEDS_PASSWORD);
	/* An empty password is no guess: programs use it to learn whether root has one yet. */
	if (*c->secret && auth_turn_begin(&turn, false, err) < 0)
		return -EAGAIN;
	const bool good = meta_password_ok(m, user, c->secret);
	if (*c->secret)
		auth_turn_end(&turn, good ? AUTH_RIGHT : AUTH_WRONG);
	return good ? 0 : err_set(err, -EACCES, "Access denied: wrong user or password");
}

static int identify(struct meta *m, const struct auth_credentials *c, char out[META_USER_MAX],
                    json_t **ret_groups, struct err *err)
{
	autofree char *session = *c->name ? NULL : auth_web_session_name(c->secret);
	if (session)
		return by_session(m, session, c->address, out, ret_groups, err);
	if (!*c->name)
		return by_any_claim(m, c, out, ret_groups, err);
	if (auth_chain_method(m, c->name, c->secure) != AUTH_CHAIN_NONE)
		return auth_chain_login(m, c, out, ret_groups, err);
	meta_login_user(m, c->name, c->address, out);
	return auth_uses_jwt(m, out) ? auth_verify_login_jwt(m, out, str_of(c->secret), c->address,
	                                                     c->patient, ret_groups, err)
	                             : by_password(m, c, out, err);
}

int auth_verify_login(struct meta *m, const struct auth_credentials *c, char out[META_USER_MAX],
                      json_t **ret_groups, struct err *err)
{
	_cleanup_json_ json_t *groups = NULL;
	if (identify(m, c, out, &groups, err) < 0)
		return err->code;
	if (meta_check_unlocked(m, out, err) < 0)
		return err->code = -EACCES;
	*ret_groups = TAKE_PTR(groups);
	return 0;
}
