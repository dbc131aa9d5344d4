#include "engine/sql/admin/execute_as.h"

#include "engine/catalog/auth/chain.h"
#include "engine/catalog/state/access/account_status.h"
#include "engine/sql/session/authorize.h"
#include "lib/data/json.h"

static int admit_by_name(struct sql_session *s, const char *user, struct err *err)
{
	char hash[SQL_PASSWORD_HASH_MAX];
	if (auth_chain_look_up(s->server->meta, user, NULL, err) < 0)
		return err->code;
	return sql_server_password(s->server, user, hash)
	               ? 0
	               : err_set(err, SQL_ERR(1133), "cannot find user " META_USER "!",
	                         META_USER_ARG(user));
}

/* All names outside the roles get the same refusal, so that it does not reveal who exists. */
static int admit_by_role(struct sql_session *s, const char *user, const struct err *refusal,
                         struct err *err)
{
	struct meta *m = s->server->meta;
	const struct meta_who me = sql_who(s);
	_cleanup_json_ json_t *scope = meta_impersonation_scope(m, &me);
	if (json_array_size(scope) && auth_chain_look_up(m, user, scope, err) < 0)
		return err->code;
	if (!meta_user_in_scope(m, user, scope))
		return err_set(err, refusal->code, "%s", refusal->msg);
	return meta_check_no_administrator(m, user, err);
}

int sql_execute_as(struct sql_session *s, const struct sql_rights *r, struct err *err)
{
	autofree char *user = auth_account_called(s->server->meta, r->names.v[0]);
	struct err refusal = ERR_INIT;
	const bool by_role =
		sql_may(s, META_ON_USER, NULL, user, META_MAY(IMPERSONATE), &refusal) < 0;
	const int rc =
		by_role ? admit_by_role(s, user, &refusal, err) : admit_by_name(s, user, err);
	if (rc < 0 || meta_check_unlocked(s->server->meta, user, err) < 0)
		return err->code;
	if (!*s->impersonator) {
		memcpy(s->impersonator, s->user, sizeof(s->impersonator));
		s->impersonator_made = s->made;
	}
	s->impersonated_by_role = by_role;
	sql_session_become(s, user);
	json_decref(s->roles);
	s->roles = NULL;
	sql_session_set_groups(s, NULL);
	return 0;
}
