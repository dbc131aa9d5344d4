#include "engine/sql/admin/startup.h"

#include "engine/sql/session/session.h"

/* What fe.conf says of a global variable holds from each start on, as if it
 * were SET GLOBAL. */
static int set_variable(struct meta *m, const char *name, int64_t value, struct err *err)
{
	autofree char *text = xasprintf("%lld", (long long)value);
	if (value == 0)
		return 0;
	meta_rdlock(m);
	const char *now = meta_variable(m, name);
	bool same = now && strcmp(now, text) == 0;
	meta_rdunlock(m);
	if (same)
		return 0;
	return meta_submit(m, META_SET_VARIABLE,
	                   json_pack("{s:s, s:s}", "name", name, "value", text), NULL, err);
}

static int protect_root(struct meta *m, struct err *err)
{
	const char *password = getenv("ROOST_INITIAL_ROOT_PASSWORD");
	char hash[SQL_PASSWORD_HASH_MAX] = "";
	struct sql_server server = { .meta = m };
	if (!password || !*password || (sql_server_password(&server, "root", hash) && *hash))
		return 0;
	sql_password_hash(password, hash);
	return meta_submit(m, META_SET_PASSWORD,
	                   json_pack("{s:s, s:s}", "user", "root", "hash", hash), NULL, err);
}

int sql_startup_apply(struct meta *m, const struct conf_fe *conf, struct err *err)
{
	if (protect_root(m, err) < 0 ||
	    set_variable(m, "query_timeout", conf->query_timeout_s, err) < 0)
		return err->code;
	return set_variable(m, "query_queue_pending_timeout_second", conf->pending_timeout_s, err);
}
