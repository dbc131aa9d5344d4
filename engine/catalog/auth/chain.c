#include "engine/catalog/auth/chain.h"

#include <errno.h>
#include <pthread.h>

#include "engine/catalog/auth/accounts.h"
#include "engine/catalog/auth/directory.h"
#include "engine/catalog/meta/forward.h"
#include "engine/catalog/auth/jwt.h"
#include "engine/catalog/auth/ldap.h"
#include "engine/catalog/auth/subject.h"
#include "engine/catalog/auth/throttle.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/common/sqlerr.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { LOGIN_MS = 10000, SLOW_MS = 1000 };

static pthread_mutex_t stalled_lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *stalled; /* {integration: whether its last call timed out} */

static bool is_stalled(const json_t *integration)
{
	pthread_mutex_lock(&stalled_lock);
	const bool is = json_is_true(json_object_get(stalled, data_text(integration, "name")));
	pthread_mutex_unlock(&stalled_lock);
	return is;
}

/* An unreachable host or resolver can also fail slowly, with other errors. A server that refuses a request has responded. */
static void note_result(const json_t *integration, int rc, struct deadline slow)
{
	const bool failed_slowly = rc < 0 && rc != -EPROTO && deadline_passed(slow);
	pthread_mutex_lock(&stalled_lock);
	stalled = stalled ? stalled : json_object();
	json_object_set_new(stalled, data_text(integration, "name"),
	                    json_boolean(rc == -ETIMEDOUT || failed_slowly));
	pthread_mutex_unlock(&stalled_lock);
}

void auth_chain_probe(struct meta *m)
{
	_cleanup_json_ json_t *chain = auth_chain(m);
	DATA_EACH(integration, chain) {
		if (!is_stalled(integration))
			continue;
		const struct deadline slow = deadline_in(SLOW_MS);
		_cleanup_(auth_directory_freep) struct auth_directory *d = auth_directory_new(
			m, data_get(integration, "is.properties"), deadline_in(LOGIN_MS));
		note_result(integration, auth_directory_probe(d, &(struct err)ERR_INIT), slow);
	}
}

/* Whether the name is free, or belongs to the integration. */
static bool may_open(struct meta *m, const json_t *integration, const char *user)
{
	autofree char *hash = xasprintf(META_BY_INTEGRATION "%s", data_text(integration, "name"));
	bool may = user != NULL;
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_account *a; may && (a = meta_next_account(m, &at));)
		may = a->is_role || !str_caseeqs(meta_user_name(a->name), user) ||
		      str_eqs(str_of(meta_password_hash(m, a->name)), hash);
	meta_rdunlock(m);
	return may;
}

static enum auth_chain_method method_of(const json_t *integration, bool secure)
{
	const json_t *p = data_get(integration, "is.properties");
	if (data_is(p, "type", META_INTEGRATION_JWT))
		return AUTH_CHAIN_TOKEN;
	return secure || strcasecmp(data_text(p, "roost_allow_insecure_clients"), "true") == 0
	               ? AUTH_CHAIN_PASSWORD
	               : AUTH_CHAIN_INSECURE;
}

enum auth_chain_method auth_chain_method(struct meta *m, const char *name, bool secure)
{
	autofree char *user = auth_integration_user(str_of(name));
	_cleanup_json_ json_t *chain = user ? auth_chain(m) : NULL;
	enum auth_chain_method best = AUTH_CHAIN_NONE;
	DATA_EACH(integration, chain)
		if (method_of(integration, secure) > best && may_open(m, integration, user))
			best = method_of(integration, secure);
	return best;
}

/* One integration's part in a login. Its steps return -ENOENT if the next integration may try, and -EACCES if none may. */
struct attempt {
	struct meta *meta;
	const struct auth_credentials *given;
	const json_t *integration, *properties;
	struct deadline by;
	char *user;
	json_t *person, *claims;
};

static void attempt_release(struct attempt *a)
{
	free(a->user);
	json_decref(a->person);
	json_decref(a->claims);
}

static int choose_account(struct attempt *a, struct str name, struct err *err)
{
	a->user = auth_integration_user(name);
	return may_open(a->meta, a->integration, a->user)
	               ? 0
	               : err_set(err, -ENOENT, "the name is invalid or belongs to another account");
}

/* `password` is NULL after a token login, and for EXECUTE AS. */
static int ask_directory(struct attempt *a, const char *password, struct err *err)
{
	if (is_stalled(a->integration))
		return err_set(err, -EBUSY, "the LDAP server does not respond");
	const struct deadline slow = deadline_in(SLOW_MS);
	_cleanup_(auth_directory_freep) struct auth_directory *d =
		auth_directory_new(a->meta, a->properties, a->by);
	int rc = auth_directory_find(d, a->user, &a->person, err);
	if (rc == 0 && json_object_get(a->person, "denied"))
		return err_set(err, -ENOENT, "%s", data_text(a->person, "denied"));
	if (rc == 0 && password)
		rc = auth_directory_verify(d, a->person, password, err);
	note_result(a->integration, rc, slow);
	if (rc == AUTH_LDAP_REJECTED)
		return err_set(err, -EACCES, "the directory rejected the password");
	return rc < 0 ? err->code = -EBUSY : 0;
}

static int by_password(struct attempt *a, struct err *err)
{
	return choose_account(a, str_of(a->given->name), err) < 0
	               ? err->code
	               : ask_directory(a, a->given->secret, err);
}

static int by_token(struct attempt *a, struct err *err)
{
	_cleanup_json_ json_t *settings = NULL;
	if (auth_integration_jwt(a->properties, &settings, err) < 0 ||
	    auth_jwt_verify(settings, str_of(a->given->secret), a->given->patient, &a->claims,
	                    err) < 0)
		return err->code == -EBUSY ? err_set(err, -EBUSY,
		                                     "the identity provider's keys are unavailable")
		                           : -ENOENT;
	const struct str principal = data_str(json_object_get(a->claims, "principal"));
	if (*a->given->name && !str_caseeqs(principal, a->given->name))
		return err_set(err, -ENOENT, "the token is for another user");
	if (choose_account(a, principal, err) < 0)
		return err->code;
	if (auth_subject_check_scope(a->meta, a->user, settings, a->claims, err) < 0)
		return -ENOENT;
	if (meta_integration_groups(a->properties) == META_GROUPS_DIRECTORY)
		return ask_directory(a, NULL, err);
	a->person = json_pack("{s:O}", "groups", json_object_get(a->claims, "groups"));
	return 0;
}

static bool has_account(const struct attempt *a)
{
	autofree char *owner = meta_integration_of(a->meta, a->user);
	return owner && data_is(a->integration, "name", owner);
}

static int create_account(const struct attempt *a, struct err *err)
{
	const char *name = data_text(a->integration, "name");
	if (meta_submit(a->meta, META_CREATE_USER,
	                json_pack("{s:I, s:s, s:s+, s:b, s:[]}", "made",
	                          (json_int_t)clock_real_ms() * 1000, "user", a->user, "hash",
	                          META_BY_INTEGRATION, name, "if_not_exists", 1, "roles"),
	                NULL, err) < 0 ||
	    meta_catch_up(a->meta, a->by, err) < 0)
		return err_wrap(err, "could not create the account");
	if (!has_account(a))
		return err_set(err, -EBUSY, "the account was changed concurrently");
	log_info("account created: user=" META_USER " integration=%s", META_USER_ARG(a->user),
	         name);
	auth_account_report(a->user, "created by integration", name);
	return 0;
}

static int admit(const struct attempt *a, json_t **ret_groups, struct err *err)
{
	const char *denial = auth_account_denial(a->meta, a->properties, a->user, a->person);
	const bool from_token = meta_integration_groups(a->properties) == META_GROUPS_TOKEN;
	if (!denial && !has_account(a) && create_account(a, err) < 0)
		return -EBUSY;
	/* A namesake's token must neither lock the account nor change its groups. */
	if ((denial ? auth_subject_check : auth_subject_bind)(a->meta, a->user, a->claims, err) < 0)
		return err->code == -EPERM ? -EPERM : -EBUSY;
	if (a->claims && !denial && !from_token)
		(void)auth_record_token(a->meta, a->user, a->claims);
	if (has_account(a) && auth_account_follow(a->meta, a->properties, a->user, a->person,
	                                          from_token ? a->claims : NULL, err) < 0)
		return -EBUSY;
	if (denial)
		return err_set(err, -EPERM, "%s", denial);
	if (from_token)
		*ret_groups = auth_roles_of_groups(a->meta, json_object_get(a->person, "groups"));
	return 0;
}

static int try_each(struct meta *m, const struct auth_credentials *c, enum auth_chain_method method,
                    char out[META_USER_MAX], json_t **ret_groups, struct err *err)
{
	_cleanup_json_ json_t *chain = auth_chain(m);
	const struct deadline by = deadline_in(LOGIN_MS);
	(void)err_set(err, -EACCES, "Access denied: wrong user or password");
	DATA_EACH(integration, chain) {
		if (method_of(integration, c->secure) != method)
			continue;
		struct err why = ERR_INIT;
		_cleanup_(attempt_release) struct attempt a = {
			.meta = m,
			.given = c,
			.integration = integration,
			.properties = data_get(integration, "is.properties"),
			.by = by
		};
		const char *name = data_text(integration, "name");
		int rc = method == AUTH_CHAIN_TOKEN ? by_token(&a, &why) : by_password(&a, &why);
		if (rc == 0)
			rc = admit(&a, ret_groups, &why);
		if (rc == 0) {
			(void)snprintf(out, META_USER_MAX, "%s", a.user);
			return 0;
		}
		log_warn("login refused: user='%s' client=%s integration=%s reason=\"%s\"",
		         str_of(a.user).p, c->address, name, why.msg);
		if (rc == -EPERM)
			return err_set(err, -EACCES, "Access denied for user '%s': %s", a.user,
			               why.msg);
		if (rc == -EBUSY)
			(void)err_set(err, rc,
			              "Could not log in through security integration '%s': %s",
			              name, why.msg);
		/* During an outage, a namesake in a later directory must not take the account. A token names its own issuer. */
		if (rc != -ENOENT && a.user)
			break;
	}
	return err->code;
}

int auth_chain_login(struct meta *m, const struct auth_credentials *c, char out[META_USER_MAX],
                     json_t **ret_groups, struct err *err)
{
	_cleanup_json_ json_t *token = auth_jwt_peek(str_of(c->secret));
	if (token || !*c->name)
		return try_each(m, c, AUTH_CHAIN_TOKEN, out, ret_groups, err);
	if (auth_chain_method(m, c->name, c->secure) == AUTH_CHAIN_INSECURE)
		return err_set(err, -EACCES, AUTH_CHAIN_NEEDS_TLS);
	if (!*c->secret)
		return err_set(err, -EACCES, "Access denied: wrong user or password");
	autofree char *user = auth_integration_user(str_of(c->name));
	struct auth_turn turn = { .name = str_of(user).p, .address = c->address };
	if (auth_turn_begin(&turn, c->patient, err) < 0)
		return -EAGAIN;
	const int rc = try_each(m, c, AUTH_CHAIN_PASSWORD, out, ret_groups, err);
	/* An outage must not throttle the local accounts behind the same proxy. */
	auth_turn_end(&turn, rc == 0 ? AUTH_RIGHT : rc == -EBUSY ? AUTH_UNDECIDED : AUTH_WRONG);
	return rc;
}

static int refresh_account(struct attempt *a, struct err *err)
{
	if (auth_account_has_lapsed(a->meta, a->properties, a->user))
		return auth_account_suspend(a->meta, a->user, AUTH_LAPSED, err);
	if (meta_integration_groups(a->properties) != META_GROUPS_DIRECTORY)
		return 0;
	if (ask_directory(a, NULL, err) == -EBUSY)
		return -EBUSY;
	return auth_account_follow(a->meta, a->properties, a->user, a->person, NULL, err);
}

static int look_up(struct attempt *a, const json_t *scope, struct err *err)
{
	if (has_account(a))
		return refresh_account(a, err) < 0 ? -EBUSY : 0;
	/* Only a token shows that an issuer knows the person. */
	if (!data_is(a->properties, "type", META_INTEGRATION_LDAP))
		return -ENOENT;
	if (ask_directory(a, NULL, err) == -EBUSY)
		return -EBUSY;
	if (data_get_bool(a->person, "absent", false))
		return -ENOENT;
	_cleanup_json_ json_t *roles = auth_roles_of_groups(a->meta,
	                                                    json_object_get(a->person, "groups")),
			      *unused = NULL;
	return scope && !meta_roles_in_scope(a->meta, roles, scope) ? 0 : admit(a, &unused, err);
}

int auth_chain_look_up(struct meta *m, const char *user, const json_t *scope, struct err *err)
{
	_cleanup_json_ json_t *chain = auth_chain(m);
	const struct deadline by = deadline_in(LOGIN_MS);
	DATA_EACH(integration, chain) {
		struct err why = ERR_INIT;
		_cleanup_(attempt_release) struct attempt a = {
			.meta = m,
			.integration = integration,
			.properties = data_get(integration, "is.properties"),
			.by = by
		};
		int rc = choose_account(&a, str_of(user), &why);
		if (rc == 0)
			rc = look_up(&a, scope, &why);
		if (rc == 0)
			break;
		if (rc == -EPERM)
			return err_set(err, SQL_ERR(3118),
			               "Access denied for user " META_USER ": %s",
			               META_USER_ARG(user), why.msg);
		if (rc != -ENOENT)
			return err_set(
				err, SQL_ERR(1105),
				"Could not look up user '%s' through security integration '%s': %s",
				user, data_text(integration, "name"), why.msg);
	}
	return 0;
}
