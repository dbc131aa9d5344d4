/* CREATE, ALTER and DROP of security integrations and group providers. */
#include "engine/catalog/auth/integration.h"
#include "engine/parser/dialect/seal.h"
#include "engine/sql/admin/integration_files.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
#include "lib/data/json.h"

static int create(struct sql_session *s, const struct sql_statement *st, const char *kind,
                  json_t *given, struct err *err)
{
	if (auth_integration_check(kind, st->name, given, err) < 0)
		return err->code;
	return sql_session_submit(s, META_DEFINE,
	                          json_pack("{s:s, s:s, s:b, s:{s:O}}", "kind", kind, "name",
	                                    st->name, "if_not_exists", st->if_exists, "is",
	                                    "properties", given),
	                          err);
}

static int alter(struct sql_session *s, const char *name, const char *kind, json_t *given,
                 struct err *err)
{
	_cleanup_json_ json_t *d = meta_definition(s->server->meta, kind, str_of(name));
	if (!d)
		return err_set(err, SQL_ERR(1064), "Unknown %s '%.200s'", kind, name);
	json_t *stored = data_get(d, "is.properties");
	_cleanup_json_ json_t *merged = json_deep_copy(stored);
	json_object_update(merged, given);
	if (!data_is(merged, "type", data_text(stored, "type")))
		return err_set(err, SQL_ERR(1064), "Cannot change the type of %s '%s'", kind, name);
	if (auth_integration_check(kind, name, merged, err) < 0 ||
	    sql_check_new_address(stored, given, err) < 0)
		return err->code;
	return sql_session_submit(s, META_REDEFINE,
	                          json_pack("{s:s, s:s, s:O, s:{s:O}}", "kind", kind, "name", name,
	                                    "if", json_object_get(d, "is"), "is", "properties",
	                                    given),
	                          err);
}

static int drop(struct sql_session *s, const struct sql_statement *st, const char *kind,
                struct err *err)
{
	return sql_session_submit(s, META_REDEFINE,
	                          json_pack("{s:s, s:s, s:b}", "kind", kind, "name", st->name,
	                                    "if_exists", st->if_exists),
	                          err);
}

/* No error, because scripts create and drop the two in either order. */
static void warn_of_missing_providers(struct sql_session *s)
{
	_cleanup_json_ json_t *all = meta_definitions(s->server->meta, META_INTEGRATION);
	DATA_EACH(d, all) {
		_cleanup_json_ json_t *names =
			auth_integration_list(data_text(d, "is.properties.group_provider"), ',');
		DATA_EACH(name, names) {
			_cleanup_json_ json_t *provider = meta_definition(
				s->server->meta, META_GROUP_PROVIDER, data_str(name));
			if (!provider)
				sql_warn(s, 1105,
				         "Security integration '%s' rejects all logins until group "
				         "provider '%.100s' exists",
				         data_text(d, "name"), data_str(name).p);
		}
	}
}

int sql_run_integration(struct sql_session *s, const struct sql_statement *st,
                        struct sql_sink *sink, struct err *err)
{
	const char *kind = data_text(st->payload, "kind");
	json_t *given = json_object_get(st->payload, "properties");
	if (sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(SECURITY), err) < 0)
		return err->code;
	if (sql_integration_files_define(kind, st->name))
		return err_set(err, SQL_ERR(1064),
		               "Cannot change %s '%.200s' with SQL: change its Secret, or its "
		               "files in roost_security_dir",
		               kind, st->name);
	const int rc = data_is(st->payload, "verb", "create") ? create(s, st, kind, given, err)
	               : data_is(st->payload, "verb", "alter")
	                       ? alter(s, st->name, kind, given, err)
	                       : drop(s, st, kind, err);
	if (rc < 0)
		return rc;
	warn_of_missing_providers(s);
	return sink->ok(sink, 0, NULL, err);
}
