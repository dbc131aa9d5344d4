/* SHOW of security integrations, group providers and locked accounts. */
#include "engine/catalog/state/access/account_status.h"
#include "engine/parser/dialect/harmless.h"
#include "engine/parser/dialect/redact.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "lib/data/json.h"

static int list(struct sql_session *s, const char *kind, struct sql_rows *rows, struct err *err)
{
	if (sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(SECURITY) | META_MAY(AUDIT), err) < 0)
		return err->code;
	_cleanup_json_ json_t *all = meta_definitions(s->server->meta, kind);
	sql_rows_init(rows, "Name,Type,Comment");
	DATA_EACH(d, all) {
		sql_rows_add(rows, data_text(d, "name"));
		sql_rows_add(rows, data_text(d, "is.properties.type"));
		sql_rows_add(rows, data_get_str(d, "is.properties.comment"));
	}
	sql_rows_sort(rows, 0, false);
	return 0;
}

/* Any parameter of a URL can be a key. */
static bool is_masked(struct str name, struct str value)
{
	return sql_is_secret_property(name, value) ||
	       (str_ends(name, "_url") && !sql_is_harmless_property(name, value));
}

static int describe(struct sql_session *s, const char *kind, const char *name,
                    struct sql_rows *rows, struct err *err)
{
	const bool provider = strcmp(kind, META_GROUP_PROVIDER) == 0;
	if (sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(SECURITY) | META_MAY(AUDIT), err) < 0)
		return err->code;
	_cleanup_json_ json_t *d = meta_definition(s->server->meta, kind, str_of(name));
	if (!d)
		return err_set(err, SQL_ERR(1064), "Unknown %s '%.200s'", kind, name);
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	json_t *all = data_get(d, "is.properties");
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
		const char *key = json_object_iter_key(at);
		const struct str value = data_str(json_object_iter_value(at));
		if (!value.len)
			continue;
		(void)buf_adds(&text, text.len ? ",\n" : "");
		sql_add_quoted(&text, key);
		(void)buf_adds(&text, " = ");
		sql_add_quoted(&text, is_masked(str_of(key), value) ? SQL_REDACTED : value.p);
	}
	sql_rows_init(rows, provider ? "Group Provider,Create Group Provider"
	                             : "Security Integration,Create Security Integration");
	sql_rows_add(rows, name);
	sql_rows_addf(rows, "CREATE %s `%s`\nPROPERTIES (%s)",
	              provider ? "GROUP PROVIDER" : "SECURITY INTEGRATION", name, buf_cstr(&text));
	return 0;
}

int sql_show_integrations(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                          struct err *err)
{
	return q->name ? describe(s, META_INTEGRATION, q->name, rows, err)
	               : list(s, META_INTEGRATION, rows, err);
}

int sql_show_providers(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	return q->name ? describe(s, META_GROUP_PROVIDER, q->name, rows, err)
	               : list(s, META_GROUP_PROVIDER, rows, err);
}

int sql_show_locked_users(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                          struct err *err)
{
	(void)q;
	if (sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY_SEE_GRANTS, err) < 0)
		return err->code;
	_cleanup_json_ json_t *all = meta_locked_accounts(s->server->meta);
	sql_rows_init(rows, "User,Since,Reason");
	for (void *at = json_object_iter(all); at; at = json_object_iter_next(all, at)) {
		char since[CLOCK_RFC3339_MAX];
		clock_rfc3339(data_get_int(json_object_iter_value(at), "since", 0), since);
		sql_rows_addf(rows, META_USER, META_USER_ARG(json_object_iter_key(at)));
		sql_rows_add(rows, since);
		sql_rows_add(rows, meta_lock_reason(json_object_iter_value(at)));
	}
	sql_rows_sort(rows, 0, false);
	return 0;
}
