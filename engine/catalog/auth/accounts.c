#include "engine/catalog/auth/accounts.h"

#include "engine/catalog/auth/integration.h"
#include "engine/catalog/state/access/privileges.h"
#include "engine/catalog/state/frontends.h"
#include "engine/common/sqlerr.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { RECORD_TRIES = 3, GROUPS_MAX = 100, ROLES_AT_ONCE = 16 };

static _Atomic auth_account_watcher watcher;
static void *watcher_arg;

void auth_watch_accounts(auth_account_watcher fn, void *arg)
{
	watcher_arg = arg;
	watcher = fn;
}

void auth_account_report(const char *user, const char *change, const char *detail)
{
	const auth_account_watcher fn = watcher;
	if (fn)
		fn(watcher_arg, user, change, detail);
}

/* In batches, because the catalog counts a command's roles against the account's limit even when it revokes them. */
static int change_roles(struct meta *m, const char *user, json_t *roles, bool take, struct err *err)
{
	for (size_t at = 0; at < json_array_size(roles);) {
		const size_t first = at;
		json_t *batch = json_array();
		while (at < json_array_size(roles) && json_array_size(batch) < ROLES_AT_ONCE)
			json_array_append_new(batch, json_copy(json_array_get(roles, at++)));
		if (meta_submit(m, META_GRANT_ROLES,
		                json_pack("{s:s, s:b, s:b, s:o}", "to", user, "is_role", 0, "take",
		                          take, "roles", batch),
		                NULL, err) < 0)
			return err->code;
		for (size_t i = first; i < at; i++)
			auth_account_report(user, take ? "left group" : "joined group",
			                    data_str(json_array_get(roles, i)).p +
			                            strlen(META_GROUP_ROLE));
	}
	return 0;
}

json_t *auth_roles_of_groups(struct meta *m, const json_t *groups)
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

/* A token that changes no group is recorded too, or an older one could change them afterwards. */
enum auth_token_age auth_record_token(struct meta *m, const char *user, const json_t *claims)
{
	struct err err = ERR_INIT;
	if (!claims)
		return AUTH_TOKEN_NEWEST;
	for (int tries = 0;; tries++) {
		_cleanup_json_ json_t *last = meta_definition(m, META_TOKEN_TIME, str_of(user));
		const int order = compare_age(claims, last);
		if (order <= 0)
			return order < 0 ? AUTH_TOKEN_OLDER : AUTH_TOKEN_NEWEST;
		if (tries == RECORD_TRIES || meta_leaderless_ms(m) > 0 ||
		    (err.code && err.code != SQL_ERR(1213) && err.code != SQL_ERR(1064)))
			return AUTH_TOKEN_UNRECORDED;
		if (meta_submit(m, last ? META_REDEFINE : META_DEFINE,
		                json_pack("{s:s, s:s, s:O*, s:{s:f, s:f}}", "kind", META_TOKEN_TIME,
		                          "name", user, "if", json_object_get(last, "is"), "is",
		                          "iat", data_get_num(claims, "iat", 0), "exp",
		                          data_get_num(claims, "exp", 0)),
		                NULL, &err) == 0)
			return AUTH_TOKEN_NEWEST;
	}
}

/* A token whose age could not be recorded only removes groups. */
int auth_account_set_groups(struct meta *m, const char *user, const json_t *roles,
                            const json_t *claims, struct err *err)
{
	const enum auth_token_age age = auth_record_token(m, user, claims);
	if (age == AUTH_TOKEN_OLDER)
		return 0;
	_cleanup_json_ json_t *joined = json_array(), *left = json_array();
	meta_rdlock(m);
	const struct meta_account *a = meta_account(m, user, false);
	DATA_EACH(role, a ? a->roles : NULL)
		if (str_starts(data_str(role), META_GROUP_ROLE) &&
		    !data_has(roles, data_str(role).p))
			json_array_append_new(left, json_copy(role));
	DATA_EACH(role, a && age == AUTH_TOKEN_NEWEST ? roles : NULL)
		if (!data_has(a->roles, data_str(role).p))
			json_array_append(joined, role);
	meta_rdunlock(m);
	int rc = change_roles(m, user, left, true, err);
	if (rc == 0)
		rc = change_roles(m, user, joined, false, err);
	/* The concurrent login of a newer token may not have seen these groups. */
	if (rc == 0 && json_array_size(joined) &&
	    auth_record_token(m, user, claims) == AUTH_TOKEN_OLDER)
		rc = change_roles(m, user, joined, true, err);
	return rc < 0 ? err_wrap(err, "could not update the user's groups") : 0;
}

static json_t *status_of(struct meta *m, const char *user)
{
	return meta_definition(m, META_ACCOUNT_STATUS, str_of(user));
}

json_t *auth_account_state(struct meta *m, const char *user)
{
	meta_rdlock(m);
	const struct meta_account *a = meta_account(m, user, false);
	json_t *roles = a ? json_deep_copy(a->roles) : NULL;
	meta_rdunlock(m);
	return json_pack("[o?, o?]", roles, status_of(m, user));
}

/* fields is stolen. */
static int set_status(struct meta *m, const char *user, json_t *fields, bool locks, struct err *err)
{
	if (locks)
		json_object_set_new(fields, "since", json_integer(clock_real_ms()));
	_cleanup_json_ json_t *status = status_of(m, user),
			      *payload = json_pack("{s:s, s:s, s:o}", "kind", META_ACCOUNT_STATUS,
	                                           "name", user, "is", fields);
	const int exists = SQL_ERR(1064),
		  rc = status ? exists
	                      : meta_submit(m, META_DEFINE, json_deep_copy(payload), NULL, err);
	return rc == exists ? meta_submit(m, META_REDEFINE, TAKE_PTR(payload), NULL, err) : rc;
}

int auth_account_lock(struct meta *m, const char *user, bool locked, struct err *err)
{
	_cleanup_json_ json_t *status = status_of(m, user);
	return data_get_bool(status, "is.locked", false) == locked
	               ? 0
	               : set_status(m, user, json_pack("{s:b}", "locked", locked), locked, err);
}

int auth_account_suspend(struct meta *m, const char *user, const char *reason, struct err *err)
{
	_cleanup_json_ json_t *status = status_of(m, user);
	if (str_eqs(str_of(reason), data_text(status, "is.suspended")))
		return 0;
	if (set_status(m, user, json_pack("{s:s}", "suspended", str_of(reason).p), reason != NULL,
	               err) < 0)
		return err->code;
	const char *why = reason ? reason : "its security integration admits it again";
	log_info("account %s: user=" META_USER " reason=\"%s\"", reason ? "locked" : "confirmed",
	         META_USER_ARG(user), why);
	auth_account_report(user, reason ? "locked because" : "unlocked because", why);
	return 0;
}

const char *auth_account_denial(struct meta *m, const json_t *properties, const char *user,
                                const json_t *person)
{
	if (json_object_get(person, "denied"))
		return data_text(person, "denied");
	const json_t *groups = json_object_get(person, "groups");
	_cleanup_json_ json_t *status = status_of(m, user),
			      *roles = auth_roles_of_groups(m, groups),
			      *permitted = auth_integration_list(
				      data_text(properties, "permitted_groups"), ',');
	if (*data_text(status, "is.entry") && *data_text(person, "entry") &&
	    !data_is(status, "is.entry", data_text(person, "entry")))
		return "the account belongs to an earlier directory entry of this name; an "
		       "administrator must drop it";
	if (json_array_size(roles) > GROUPS_MAX)
		return "the user is in more than 100 groups that have roles";
	DATA_EACH(group, permitted)
		if (data_has(groups, data_str(group).p))
			return NULL;
	return *data_text(properties, "permitted_groups")
	               ? "the user is in none of the permitted groups"
	               : NULL;
}

int auth_account_follow(struct meta *m, const json_t *properties, const char *user,
                        const json_t *person, const json_t *claims, struct err *err)
{
	const enum auth_token_age age = auth_record_token(m, user, claims);
	if (age == AUTH_TOKEN_OLDER)
		return 0;
	const char *denial = auth_account_denial(m, properties, user, person),
		   *entry = data_text(person, "entry");
	_cleanup_json_ json_t *status = status_of(m, user),
			      *roles = auth_roles_of_groups(
				      m, denial ? NULL : json_object_get(person, "groups"));
	if ((denial && auth_account_suspend(m, user, denial, err) < 0) ||
	    auth_account_set_groups(m, user, roles, claims, err) < 0)
		return err->code;
	if (denial || age != AUTH_TOKEN_NEWEST)
		return 0;
	if (*entry && !*data_text(status, "is.entry") &&
	    set_status(m, user, json_pack("{s:s}", "entry", entry), false, err) < 0)
		return err->code;
	return auth_account_suspend(m, user, NULL, err);
}

/* Only a login shows that the issuer still knows the person: a group can keep a deleted or disabled member. */
bool auth_account_has_lapsed(struct meta *m, const json_t *properties, const char *user)
{
	if (!data_is(properties, "type", META_INTEGRATION_JWT))
		return false;
	_cleanup_json_ json_t *token = meta_definition(m, META_TOKEN_TIME, str_of(user));
	return token && data_get_num(token, "is.exp", 0) +
	                                (double)auth_integration_int(properties,
	                                                             "roost_token_grace_second") <
	                        (double)clock_real_ms() / 1000;
}
