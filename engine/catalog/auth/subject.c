#include "engine/catalog/auth/subject.h"

#include <errno.h>

#include "engine/catalog/auth/jwt.h"
#include "engine/catalog/meta/forward.h"
#include "engine/catalog/state/access/account_status.h"
#include "engine/catalog/state/access/login.h"
#include "engine/catalog/state/external.h"
#include "engine/catalog/state/frontends.h"
#include "engine/common/sqlerr.h"
#include "lib/data/json.h"

enum { ISSUERS_MAX = 32, RECORD_TRIES = 4, UNBOUND = 1 };

static bool is_same_person(const char *user, const json_t *known, const json_t *claims)
{
	const json_t *ours = json_object_get(known, "sub"),
		     *theirs = json_object_get(claims, "sub");
	/* A subject that is the login name matches in any case, as that name does. */
	if (str_caseeq(data_str(ours), meta_user_name(user)) &&
	    str_caseeq(data_str(ours), data_str(theirs)))
		return true;
	/* Entra ID gives a person another sub for each application, but one oid. */
	return json_equal(ours, theirs) ||
	       (*data_text(known, "oid") && data_is(claims, "oid", data_text(known, "oid")));
}

/* Returns UNBOUND if the token has a subject that is still to be recorded. */
static int compare(const char *user, const json_t *status, const json_t *claims, struct err *err)
{
	const json_t *sub = json_object_get(claims, "sub"), *all = data_get(status, "is.subjects"),
		     *known = json_object_get(all, data_text(claims, "iss"));
	if (!data_str(sub).len && !json_is_number(sub))
		return 0;
	if (!known && json_object_size(all) >= ISSUERS_MAX)
		return err_set(err, -EPERM, "the account already has tokens from %d issuers",
		               ISSUERS_MAX);
	if (!known)
		return UNBOUND;
	return is_same_person(user, known, claims)
	               ? 0
	               : err_set(err, -EPERM,
	                         "the account belongs to another subject (sub) of this issuer; an "
	                         "administrator must drop it");
}

int auth_subject_check(struct meta *m, const char *user, const json_t *claims, struct err *err)
{
	_cleanup_json_ json_t *status = meta_definition(m, META_ACCOUNT_STATUS, str_of(user));
	return compare(user, status, claims, err) < 0 ? -EPERM : 0;
}

int auth_subject_check_scope(struct meta *m, const char *user, const json_t *settings,
                             const json_t *claims, struct err *err)
{
	if (auth_jwt_is_scoped(settings))
		return 0;
	_cleanup_json_ json_t *status = meta_definition(m, META_ACCOUNT_STATUS, str_of(user));
	const json_t *known =
		json_object_get(data_get(status, "is.subjects"), data_text(claims, "iss"));
	return known && is_same_person(user, known, claims)
	               ? 0
	               : err_set(err, -EPERM,
	                         "the account has not recorded the token's issuer and subject; an "
	                         "administrator must set required_issuer and required_audience");
}

/* The command fails if a concurrent login has recorded a subject. Its condition needs the field, so a status that lacks it first
 * gets an empty one. */
static int record(struct meta *m, const char *user, const json_t *status, const json_t *claims)
{
	json_t *seen = data_get(status, "is.subjects"), *added = json_object();
	if (seen || !status)
		json_object_set_new(added, data_text(claims, "iss"),
		                    json_pack("{s:O, s:s*}", "sub", json_object_get(claims, "sub"),
		                              "oid", data_get_str(claims, "oid")));
	return meta_submit(m, status ? META_REDEFINE : META_DEFINE,
	                   json_pack("{s:s, s:s, s:{s:O*}, s:{s:o}}", "kind", META_ACCOUNT_STATUS,
	                             "name", user, "if", "subjects", seen, "is", "subjects", added),
	                   NULL, &(struct err)ERR_INIT);
}

int auth_subject_bind(struct meta *m, const char *user, const json_t *claims, struct err *err)
{
	for (int tries = 0; tries < RECORD_TRIES; tries++) {
		_cleanup_json_ json_t *status =
			meta_definition(m, META_ACCOUNT_STATUS, str_of(user));
		int rc = compare(user, status, claims, err);
		if (rc != UNBOUND)
			return rc;
		rc = meta_leaderless_ms(m) > 0 ? -EAGAIN : record(m, user, status, claims);
		if (rc < 0 && rc != SQL_ERR(1213) && rc != SQL_ERR(1064))
			return 0;
		if (rc < 0 && meta_catch_up(m, deadline_in(META_PATIENCE_MS), err) < 0)
			break;
	}
	return err_set(err, -EAGAIN, "could not record the token's subject; try again");
}
