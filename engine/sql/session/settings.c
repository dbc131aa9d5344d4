#include "engine/sql/session/settings.h"

#include "engine/catalog/meta/upgrade.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
#include "engine/catalog/auth/integration.h"
#include "engine/catalog/state/access/login.h"
#include "engine/catalog/state/level.h"
#include "lib/data/json.h"

#define VARIABLE "roost.config.%s"

static const struct setting {
	const char *key;
	int64_t min, max; /* max 1: a boolean */
} settings[SQL_SETTINGS] = {
	[SQL_DEFAULT_REPLICAS] = { "default_replication_num", 1, META_REPLICAS_MAX },
	[SQL_TRASH_SECONDS] = { "catalog_trash_expire_second", 0, INT32_MAX },
	[SQL_VALIDATE_PASSWORD] = { "enable_validate_password", 0, 1 },
	[SQL_PASSWORD_REUSE] = { "enable_password_reuse", 0, 1 },
	[SQL_LEVEL_HOLD] = { "roost_feature_level_hold", 0, INT16_MAX },
	[SQL_HISTORY_DAYS] = { "roost_history_days", 0, 3660 },
	[SQL_HISTORY_MB] = { "roost_history_mb", 1, INT32_MAX },
	[SQL_HISTORY_FLUSH_SECONDS] = { "roost_history_flush_seconds", 0, 86400 },
};

static bool parse(const struct setting *s, struct str text, int64_t *ret)
{
	*ret = str_caseeqs(text, "true");
	return s->max == 1 ? *ret || str_caseeqs(text, "false")
	                   : str_to_i64(text, ret) == 0 && *ret >= s->min && *ret <= s->max;
}

int64_t sql_setting(const struct sql_server *server, enum sql_setting which)
{
	const int64_t configured[SQL_SETTINGS] = { 3,
		                                   server->trash_ms / 1000,
		                                   server->validate_password,
		                                   !server->no_password_reuse,
		                                   meta_upgrade_configured_hold(server->meta),
		                                   [SQL_HISTORY_DAYS] = 45,
		                                   [SQL_HISTORY_MB] = 4096,
		                                   [SQL_HISTORY_FLUSH_SECONDS] = 300 };
	autofree char *name = xasprintf(VARIABLE, settings[which].key);
	int64_t value;
	meta_rdlock(server->meta);
	bool set = parse(&settings[which], str_of(meta_variable(server->meta, name)), &value);
	meta_rdunlock(server->meta);
	return set ? value : configured[which];
}

void sql_settings_show(const struct sql_server *server, struct sql_rows *rows)
{
	for (enum sql_setting i = 0; i < SQL_SETTINGS; i++) {
		long long value = sql_setting(server, i);
		sql_rows_add(rows, settings[i].key);
		sql_rows_add(rows, "[]");
		if (settings[i].max == 1)
			sql_rows_add(rows, value ? "true" : "false");
		else
			sql_rows_addf(rows, "%lld", value);
		sql_rows_add(rows, settings[i].max == 1 ? "boolean" : "int");
		sql_rows_add(rows, "true");
		sql_rows_add(rows, "");
	}
	autofree char *chain = auth_chain_text(server->meta);
	const char *const row[] = { AUTH_CHAIN, "[]", chain, "String[]", "true", "" };
	for (size_t i = 0; i < ARRAY_LEN(row); i++)
		sql_rows_add(rows, row[i]);
}

static bool has_external_groups(struct meta *m)
{
	bool has = false;
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_account *a; !has && (a = meta_next_account(m, &at));)
		has = a->is_role && str_starts(str_of(a->name), META_GROUP_ROLE);
	meta_rdunlock(m);
	return has;
}

static int set_chain(struct sql_session *s, const char *chain, struct err *err)
{
	autofree char *current = auth_chain_text(s->server->meta);
	_cleanup_json_ json_t *names = auth_integration_list(chain, ','),
			      *trusted = auth_integration_list(current, ',');
	DATA_EACH(name, names) {
		if (str_caseeqs(data_str(name), "native"))
			continue;
		_cleanup_json_ json_t *d =
			meta_definition(s->server->meta, META_INTEGRATION, data_str(name));
		/* An integration in the chain hands out the roles of all external groups. */
		if (!data_has(trusted, data_str(name).p) && has_external_groups(s->server->meta) &&
		    sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(GRANT), d ? err : NULL) < 0) {
			if (d)
				return err->code;
			/* Scripts from before security integrations set the key with OPERATE alone. */
			sql_warn(s, 1618,
			         AUTH_CHAIN " is unchanged: security integration '%.100s' "
			                    "does not exist, and adding it requires GRANT",
			         data_str(name).p);
			return 0;
		}
		if (!d)
			sql_warn(s, 1618,
			         "Security integration '%.100s' is skipped until it is created",
			         data_str(name).p);
	}
	return sql_session_submit(
		s, META_SET_VARIABLE,
		json_pack("{s:s, s:s}", "name", AUTH_CHAIN_VARIABLE, "value", chain), err);
}

static int set(struct sql_session *s, const char *key, struct str value, struct err *err)
{
	if (strcmp(key, AUTH_CHAIN) == 0)
		return set_chain(s, value.p, err);
	for (const struct setting *it = settings; it < settings + SQL_SETTINGS; it++) {
		if (strcmp(it->key, key) != 0)
			continue;
		if (!value.len || parse(it, value, &(int64_t){ 0 }))
			return sql_session_submit(s, META_SET_VARIABLE,
			                          json_pack("{s:o, s:s}", "name",
			                                    json_sprintf(VARIABLE, key), "value",
			                                    value.p),
			                          err);
		return it->max == 1 ? err_set(err, SQL_ERR(1231), "%s must be true or false", key)
		                    : err_set(err, SQL_ERR(1231),
		                              "%s must be an integer from %lld to %lld", key,
		                              (long long)it->min, (long long)it->max);
	}
	sql_warn(s, 1618,
	         "The configuration key '%.100s' is ignored: it does not exist or can be changed "
	         "only in fe.conf",
	         key);
	return 0;
}

int sql_run_set_config(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                       struct err *err)
{
	int rc = sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(OPERATE), err);
	for (void *at = json_object_iter(st->payload); rc == 0 && at;
	     at = json_object_iter_next(st->payload, at))
		rc = set(s, json_object_iter_key(at), data_str(json_object_iter_value(at)), err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
