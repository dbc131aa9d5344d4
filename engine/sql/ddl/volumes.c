#include "engine/parser/dialect/seal.h"
#include "engine/sql/ddl/volumes.h"

#include <errno.h>

#include "engine/catalog/state/volume.h"
#include "engine/cluster/backup/bucket.h"
#include "engine/common/s3/identity.h"
#include "engine/sql/query/external/files.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/warnings.h"
#include "engine/common/s3/conditional.h"
#include "lib/data/json.h"

enum { PROBE_MS = 10000 };
#define ANY_RIGHT (META_MAY(USAGE) | META_MAY(ALTER) | META_MAY(DROP))

static bool is_builtin(const char *name)
{
	return strcmp(name, META_BUILTIN_VOLUME) == 0;
}

/* A copy of its definition's `is`, or NULL. */
static json_t *find(const struct sql_server *server, const char *name)
{
	_cleanup_json_ json_t *d = meta_definition(server->meta, META_VOLUME, str_of(name));
	if (!is_builtin(name) || !server->s3_json)
		return json_incref(json_object_get(d, "is"));
	_cleanup_json_ json_t *s3 = json_loads(server->s3_json, 0, NULL);
	return json_pack(
		"{s:o, s:{s:s, s:s}}", "location",
		json_sprintf("s3://%s/%s", data_text(s3, "bucket"), str_of(server->s3_path).p),
		"properties", "aws.s3.endpoint", data_text(s3, "endpoint"), "aws.s3.region",
		data_text(s3, "region"));
}

static int unknown(const char *name, struct err *err)
{
	if (is_builtin(name))
		return err_set(err, SQL_ERR(1064),
		               "storage_volume: builtin_storage_volume has no bucket: set "
		               "aws_s3_path, aws_s3_endpoint and the keys in fe.conf");
	return err_set(err, SQL_ERR(1064), "Unknown storage volume \"%.200s\"", name);
}

/* Every user may use the built-in volume, which is older than the grants on volumes. */
static int may(struct sql_session *s, const char *name, uint64_t any_of, struct err *err)
{
	return is_builtin(name) && any_of & META_MAY(USAGE)
	               ? 0
	               : sql_may(s, META_ON_VOLUME, NULL, name, any_of, err);
}

static int check_enabled(struct sql_session *s, const char *name, struct err *err)
{
	_cleanup_json_ json_t *v = find(s->server, name);
	return !v ? unknown(name, err)
	       : data_get_bool(v, "enabled", true)
	               ? 0
	               : err_set(err, SQL_ERR(1064), "Storage volume '%s' is disabled", name);
}

int sql_volume_check(struct sql_session *s, const char *name, struct err *err)
{
	return may(s, name, META_MAY(USAGE), err) < 0 ? err->code : check_enabled(s, name, err);
}

/* Only CNs read shared-data tables, so run_mode has no effect on a cluster of BEs alone. */
static bool has_only_backends(struct meta *m)
{
	size_t at = 0, nodes[2] = { 0 };
	for (const struct meta_node *n; (n = meta_next_node(m, &at));)
		nodes[n->role]++;
	return nodes[META_BE] && !nodes[META_CN];
}

char *sql_volume_of_db(struct sql_session *s, const char *db)
{
	_cleanup_meta_rdunlock_ struct meta *m = s->server->meta;
	meta_rdlock(m);
	const char *name = meta_db_volume(m, db);
	if (!name)
		name = meta_variable(m, META_DEFAULT_VOLUME);
	if (!name && s->server->shared_data && s->server->s3_json && !has_only_backends(m))
		name = META_BUILTIN_VOLUME;
	return name ? xstrdup(name) : NULL;
}

static bool is_default(struct sql_session *s, const char *name)
{
	autofree char *current = sql_volume_of_db(s, "");
	return str_eqs(str_of(current), name);
}

int sql_volume_choose(struct sql_session *s, const char *db, json_t *properties, struct err *err)
{
	const char *given = data_get_str(properties, "storage_volume");
	autofree char *inherited = sql_volume_of_db(s, db);
	if (str_eqs(str_of(given), "local"))
		return json_object_del(properties, "storage_volume");
	if (given && !(inherited && strcmp(given, inherited) == 0))
		return sql_volume_check(s, given, err);
	json_object_set_new(properties, "storage_volume", json_string(inherited));
	return inherited ? check_enabled(s, inherited, err) : 0;
}

int sql_volume_set_db(struct sql_session *s, const char *db, const char *name, struct err *err)
{
	struct meta *m = s->server->meta;
	meta_rdlock(m);
	json_int_t id = meta_db_id(m, db);
	bool has_one = meta_db_volume(m, db);
	meta_rdunlock(m);
	if (!id)
		return err_set(err, SQL_ERR(1049), "Unknown database '%s'", db);
	return sql_session_submit(s, has_one ? META_REDEFINE : META_DEFINE,
	                          json_pack("{s:s, s:o, s:{s:s}}", "kind", META_DB_VOLUME, "name",
	                                    json_sprintf("%lld", id), "is", "volume", name),
	                          err);
}

/* == statements ============================================================================================== */
static int first_entry(void *arg, const struct s3_xml_entry *e)
{
	(void)arg, (void)e;
	return 1;
}

static int probe(struct sql_session *s, const json_t *v, struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	const struct backup_place place = { .s3_json = data_text(v, "s3"),
		                            .s3_path = data_text(v, "prefix"),
		                            .folder = s->server->bucket_folder,
		                            .dir = "" };
	if (backup_bucket_open(&place, &b, err) < 0 ||
	    s3_list(b.client, &b.target, b.prefix, &(struct s3_wait){ .by = deadline_in(PROBE_MS) },
	            first_entry, NULL, err) < 0)
		return err_set(err, SQL_ERR(1064), "Could not list %s: %s",
		               data_text(v, "location"), err->msg);
	struct err why = ERR_INIT;
	if (s3_check_conditional(b.client, &b.target, b.prefix,
	                         &(struct s3_wait){ .by = deadline_in(PROBE_MS) },
	                         &why) == -ENOTSUP)
		sql_warn(s, 1105, "%s, so a clone of this cluster must not run beside it", why.msg);
	return 0;
}

/* Derives s3 and prefix from the location and the properties. */
static int locate(struct sql_session *s, json_t *v, struct err *err)
{
	static const char *const ignored[] = { "aws.s3.enable_partitioned_prefix",
		                               "aws.s3.num_partitioned_prefix" };
	const struct sql_query_context cx = sql_session_context(s);
	_cleanup_json_ json_t *options = json_copy(json_object_get(v, "properties")), *s3 = NULL;
	const char *key, *port = strchr(s3_property(options, "aws.s3.", "endpoint"), ':');
	for (size_t i = 0; i < ARRAY_LEN(ignored); i++)
		if (json_object_del(options, ignored[i]) == 0)
			sql_warn(s, 1618, "The property '%s' is ignored", ignored[i]);
	json_object_set(options, "path", json_object_get(v, "location"));
	/* As in StarRocks, minio:9000 means HTTP. */
	if (port && strcmp(port, ":443") != 0 && !json_object_get(options, "aws.s3.enable_ssl"))
		json_object_set_new(options, "aws.s3.enable_ssl", json_string("false"));
	if (sql_files_check(options, true, err) < 0 ||
	    sql_files_target(&cx, options, &s3, &key, err) < 0)
		return err_wrap(err, "Invalid storage volume");
	autofree char *text = data_json_text(s3);
	json_object_update_new(v, json_pack("{s:s, s:s%}", "s3", text, "prefix", key,
	                                    strlen(key) - str_ends(str_of(key), "/")));
	return data_get_bool(v, "enabled", true) ? probe(s, v, err) : 0;
}

static int save(struct sql_session *s, const struct sql_statement *st, json_t *before,
                struct err *err)
{
	_cleanup_json_ json_t *v = before ? json_incref(before) : json_object();
	json_t *properties = json_object_get(st->payload, "properties");
	struct str enabled = data_str(json_object_get(properties, "enabled"));
	if (enabled.len && !str_caseeqs(enabled, "true") && !str_caseeqs(enabled, "false"))
		return err_set(err, SQL_ERR(1064), "The property 'enabled' must be true or false");
	if (enabled.len)
		json_object_set_new(v, "enabled", json_boolean(str_caseeqs(enabled, "true")));
	if (!data_get_bool(v, "enabled", true) && is_default(s, st->name))
		return err_set(err, SQL_ERR(1064), "Cannot disable the default storage volume");
	json_object_del(properties, "enabled");
	if (sql_check_new_address(json_object_get(v, "properties"), properties, err) < 0)
		return err->code;
	json_object_update_recursive(v, st->payload);
	json_object_del(v, "verb");
	if ((!before || json_object_size(properties)) && locate(s, v, err) < 0)
		return err->code;
	return sql_session_submit(
		s, before ? META_REDEFINE : META_DEFINE,
		json_pack("{s:s, s:s, s:O}", "kind", META_VOLUME, "name", st->name, "is", v), err);
}

static int alter_database(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	const char *name = data_get_str(st->payload, "properties.storage_volume");
	if (!name || json_object_size(data_get(st->payload, "properties")) > 1)
		return err_set(err, SQL_ERR(1235),
		               "ALTER DATABASE SET supports only 'storage_volume'");
	if (sql_may(s, META_ON_DATABASE, st->name, NULL, META_MAY(ALTER), err) < 0 ||
	    sql_volume_check(s, name, err) < 0)
		return err->code;
	return sql_volume_set_db(s, st->name, name, err);
}

static int change(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	bool create = data_is(st->payload, "verb", "create"),
	     drop = data_is(st->payload, "verb", "drop");
	_cleanup_json_ json_t *v = find(s->server, st->name);
	int rc = create ? sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(CREATE_STORAGE_VOLUME),
	                          err)
	                : may(s, st->name, drop ? META_MAY(DROP) : META_MAY(ALTER), err);
	if (rc < 0 || (st->if_exists && create == (v != NULL)))
		return rc;
	if (!create && !v)
		return unknown(st->name, err);
	if (data_is(st->payload, "verb", "default"))
		return check_enabled(s, st->name, err) < 0
		               ? err->code
		               : sql_session_submit(s, META_SET_VARIABLE,
		                                    json_pack("{s:s, s:s}", "name",
		                                              META_DEFAULT_VOLUME, "value",
		                                              st->name),
		                                    err);
	if (is_builtin(st->name) || strcmp(st->name, "local") == 0)
		return err_set(err, SQL_ERR(1064),
		               "Cannot change storage volume '%s': it is defined by the "
		               "configuration files",
		               st->name);
	if (drop)
		return sql_session_submit(
			s, META_REDEFINE,
			json_pack("{s:s, s:s}", "kind", META_VOLUME, "name", st->name), err);
	return save(s, st, create ? NULL : v, err);
}

int sql_run_volume(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                   struct err *err)
{
	int rc = (data_is(st->payload, "verb", "database") ? alter_database : change)(s, st, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}

int sql_show_storage_volumes(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                             struct err *err)
{
	_cleanup_json_ json_t *all = meta_definitions(s->server->meta, META_VOLUME);
	(void)q, (void)err;
	sql_rows_init(rows, "Storage Volume");
	if (s->server->s3_json)
		sql_rows_add(rows, META_BUILTIN_VOLUME);
	DATA_EACH(d, all)
		if (may(s, data_text(d, "name"), ANY_RIGHT, NULL) == 0)
			sql_rows_add(rows, data_text(d, "name"));
	return 0;
}

int sql_show_storage_volume(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                            struct err *err)
{
	_cleanup_json_ json_t *v = find(s->server, q->name);
	if (may(s, q->name, ANY_RIGHT, err) < 0)
		return err->code;
	if (!v)
		return unknown(q->name, err);
	_cleanup_json_ json_t *shown = sql_files_redacted(json_object_get(v, "properties"));
	autofree char *params = data_json_text(shown);
	const char *cells[] = { q->name,
		                "S3",
		                is_default(s, q->name) ? "true" : "false",
		                data_text(v, "location"),
		                params,
		                data_get_bool(v, "enabled", true) ? "true" : "false",
		                data_text(v, "comment") };
	sql_rows_init(rows, "Name,Type,IsDefault,Location,Params,Enabled,Comment");
	for (size_t i = 0; i < ARRAY_LEN(cells); i++)
		sql_rows_add(rows, cells[i]);
	return 0;
}
