/* External catalogs are made, and their databases and tables. */
#include <errno.h>

#include "engine/sql/ddl/headroom.h"
#include "engine/sql/ddl/lake_alter.h"
#include "engine/sql/ddl/lake_like.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/session/authorize.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/sketch.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/catalog/metastore/jdbc.h"
#include "engine/catalog/metastore/properties.h"
#include "engine/common/conf/aws.h"
#include "engine/common/jdbc/jdbc.h"
#include "engine/parser/dialect/redact.h"
#include "engine/parser/dialect/seal.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/ddl/policies.h"
#include "engine/sql/query/insert_mode.h"
#include "lib/data/json.h"

enum { NAME_LONGEST = 64 };

static int check_jdbc(struct sql_session *s, const json_t *given, const struct metastore *m)
{
	_cleanup_json_ json_t *ignored = json_array();
	if ((json_object_get(given, "jdbc_uri") || json_object_get(given, "type")) &&
	    !json_object_get(given, "password"))
		return err_set(m->err, -EINVAL,
		               "\"password\" must be set together with \"jdbc_uri\" or \"type\"");
	int rc = jdbc_uri_parse(str_of(data_text(m->s3, "jdbc_uri")), &(struct jdbc_uri){ 0 },
	                        ignored, m->err);
	DATA_EACH(name, ignored)
		sql_warn_ignored(s, "The JDBC parameter", json_string_value(name));
	return rc;
}

/* Any header may be a secret, so a new address gets only those that the statement repeats. The others are returned, emptied. */
static json_t *cleared_headers(json_t *kept, json_t *given)
{
	json_t *cleared = json_object();
	if (sql_check_new_address(kept, given, &(struct err)ERR_INIT) == 0)
		return cleared;
	for (void *at = json_object_iter(kept); at; at = json_object_iter_next(kept, at)) {
		const char *key = json_object_iter_key(at);
		const struct str value = data_str(json_object_iter_value(at));
		if (metastore_is_header(key) && value.len && !json_object_get(given, key) &&
		    sql_is_secret_property(str_of(key), value))
			json_object_set_new(cleared, key, json_string(""));
	}
	return cleared;
}

/* The SDKs would obey these variables. */
static void warn_of_endpoints(struct sql_session *s, const struct metastore *m)
{
	static const char *const services[][2] = { { "aws.s3.", "AWS_ENDPOINT_URL_S3" },
		                                   { "aws.glue.", "AWS_ENDPOINT_URL_GLUE" } };
	for (size_t i = 0; i < ARRAY_LEN(services); i++) {
		const char *prefix = services[i][0], *name = conf_aws_env(services[i][1], NULL)
		                                                     ? services[i][1]
		                                                     : "AWS_ENDPOINT_URL";
		_cleanup_json_ json_t *identity = s3_identity_of(m->properties, prefix);
		if (identity && conf_aws_env(name, NULL) &&
		    !*s3_property(m->properties, prefix, "endpoint"))
			sql_warn(s, 1105,
			         "The environment variable %s is ignored; set the property "
			         "'%sendpoint'",
			         name, prefix);
	}
}

static int check_catalog(struct sql_session *s, const struct sql_statement *st, struct err *err)
{
	_cleanup_json_ json_t *old =
		st->command == META_REDEFINE
			? meta_definition(s->server->meta, META_CATALOG, str_of(st->name))
			: NULL;
	_cleanup_json_ json_t *properties = json_deep_copy(data_get(st->payload, "is.properties"));
	_cleanup_metastore_ struct metastore m = { .properties = properties, .err = err };
	if (strlen(st->name) > NAME_LONGEST || strchr(st->name, '.') ||
	    strcasecmp(st->name, META_DEFAULT_CATALOG) == 0)
		return err_set(err, SQL_ERR(1064),
		               "An external catalog's name must have at most %d bytes and no dot, "
		               "and cannot be default_catalog",
		               NAME_LONGEST);
	_cleanup_json_ json_t *kept = metastore_enabled_properties(json_object_get(old, "is"));
	_cleanup_json_ json_t *cleared = cleared_headers(kept, properties);
	(void)json_object_update(properties, cleared);
	if (sql_check_new_address(kept, properties, err) < 0)
		return err->code;
	(void)json_object_update_missing(properties, kept);
	if (meta_secret_open_all(properties, err) < 0)
		return err->code;
	if (!old && st->command != META_DEFINE)
		return 0;
	json_t *given = data_get(st->payload, "is.properties");
	if (metastore_open(&m) < 0 || (m.kind == &metastore_jdbc && check_jdbc(s, given, &m) < 0))
		return err_set(err, SQL_ERR(1064), "Catalog %s: %s", st->name, err->msg);
	warn_of_endpoints(s, &m);
	_cleanup_json_ json_t *names = data_keys(given);
	DATA_EACH(name, names)
		if (!metastore_obeys(&m, data_str(name).p))
			sql_warn_ignored(s, "The property", data_str(name).p);
	_cleanup_json_ json_t *stored = data_keys(data_get(old, "is.properties"));
	DATA_EACH(name, stored)
		if (!json_object_get(properties, data_str(name).p))
			sql_warn(s, 1105,
			         "The property '%s' was stored by an earlier release and is "
			         "ignored; set it again to apply it",
			         data_str(name).p);
		else if (json_object_get(cleared, data_str(name).p))
			sql_warn(s, 1105,
			         "The property '%s' was cleared because the catalog's "
			         "address changed; set it again to send it there",
			         data_str(name).p);
	(void)json_object_update(given, cleared);
	return 0;
}

int sql_run_catalog(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	autofree char *db = meta_db_in(st->name, "", NULL);
	bool defines = json_object_get(st->payload, "is");
	int rc = st->command == META_REDEFINE
	                 ? sql_may(s, META_ON_CATALOG, db, NULL, META_MAY(DROP), err)
	                 : 0;
	if (rc == 0 && defines)
		rc = sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(CREATE_EXTERNAL_CATALOG), err);
	if (rc == 0 && defines)
		rc = check_catalog(s, st, err);
	metastore_enable_properties(json_object_get(st->payload, "is"));
	if (rc == 0)
		rc = sql_session_submit(s, st->command, json_incref(st->payload), err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}

/* Glue would drop its tables with it. */
static int drop_database(struct metastore *m, const char *db)
{
	_cleanup_json_ json_t *tables = json_array();
	int rc = m->kind->tables(m, db, tables, NULL);
	if (rc == 0 && json_array_size(tables))
		return err_set(m->err, -ENOTEMPTY, "the database %s is not empty", db);
	return rc < 0 ? rc : m->kind->drop_database(m, db);
}

static int add_columns(struct sql_create_table *c, json_t *columns, struct err *err)
{
	for (size_t i = 0; i < c->columns.n; i++) {
		autofree char *narrowed = types_narrowed(c->columns.v[i].type.type);
		if (c->query.p && types_parse(c->columns.v[i].type.type).kind == TYPES_DECIMAL256)
			(void)sql_type_of(narrowed, &c->columns.v[i].type);
		if (types_parse(c->columns.v[i].type.type).kind == TYPES_DECIMAL256)
			return err_set(err, SQL_ERR(1235),
			               "A DECIMAL of more than 38 digits is not supported in "
			               "Iceberg tables (column %s)",
			               c->columns.v[i].name);
		if (c->columns.v[i].default_text)
			return err_set(err, SQL_ERR(1235),
			               "DEFAULT is not supported in Iceberg tables (column %s)",
			               c->columns.v[i].name);
		enum types_kind sketch = types_sketch_named(c->columns.v[i].type.declared);
		if (sketch && c->query.p)
			(void)sql_type_of(types_sketch_array(sketch).nested, &c->columns.v[i].type);
		json_array_append_new(columns, sql_column_json(&c->columns.v[i], false));
	}
	return 0;
}

/* Removes a table that could not be filled. S3 Tables accepts only a purge, which is safe where the catalog chose the location. */
static void discard_table(struct metastore *m, const struct lake_name *name,
                          const json_t *properties, bool was_absent)
{
	m->wait.by = deadline_in(LAKE_REQUEST_MS);
	if (m->kind->discard_table)
		(void)m->kind->discard_table(m, name->db, name->table, was_absent);
	else if (m->kind->drop_table(m, name->db, name->table, false) == -EINVAL &&
	         !json_object_get(properties, "location"))
		(void)m->kind->drop_table(m, name->db, name->table, true);
}

static int create_table(struct sql_session *s, const struct sql_statement *st,
                        struct sql_external *x, uint64_t *ret_rows, struct err *err)
{
	_cleanup_(sql_create_table_freep) struct sql_create_table *like = NULL;
	struct sql_query_context cx = sql_session_context(s);
	const struct lake_name name = sql_external_name(x);
	_cleanup_json_ json_t *described = NULL, *columns = json_array(), *there = NULL,
			      *sorted = json_array();
	if (sql_lake_is_like(s, st) && sql_lake_like(s, st, true, &like, &described, err) < 0)
		return err->code;
	struct sql_create_table *c = like ? like : st->create;
	if (!c || c->refresh || c->keys_type != META_KEYS_DUPLICATE ||
	    strcasecmp(data_text(x->m.properties, "type"), "hive") == 0)
		return err_set(err, SQL_ERR(1235),
		               "Only plain Iceberg tables can be created in an external catalog; "
		               "LIKE an internal table, keys, materialized views and Hive tables "
		               "are not supported");
	const int found = x->m.kind->table(&x->m, name.db, name.table, &there);
	if (found == 0)
		return st->if_exists ? 0
		                     : err_set(err, SQL_ERR(1050), "Table '%s' already exists",
		                               name.table);
	if (c->query.p &&
	    (sql_query_describe(&cx, c->query, NULL, NULL, &described, NULL, err) < 0 ||
	     sql_add_headroom(cx, c->query, described, err) < 0 ||
	     sql_create_table_columns(c, described, err) < 0))
		return err->code;
	if (add_columns(c, columns, err) < 0)
		return err->code;
	DATA_EACH(column, described)
		json_object_set(json_array_get(columns, column_at), "instants",
		                like ? column : json_object_get(column, "instants"));
	/* Some catalogs cannot drop the table again. */
	_cleanup_json_ json_t *trial = json_pack("{s:s, s:O}", "db", x->db, "columns", columns);
	if (sql_policies_change(s, c->policies, trial, err) < 0)
		return err->code;
	json_object_set_new(c->properties, "comment", json_string(c->comment));
	for (size_t i = 0; i < c->order_by.n; i++)
		json_array_append_new(sorted, json_string(c->order_by.v[i]));
	int rc = sql_external_result(
		x, lake_create(&x->m, &name, columns, c->transforms, sorted, c->properties));
	if (rc < 0)
		return rc;
	lake_forget(s->server->lake, lake_id(&name));
	rc = sql_policies_external_created(s, x->db, x->name, c->policies, err);
	const bool attached = rc == 0;
	cx.modes |= sql_strict_mode(s);
	if (rc == 0 && c->query.p)
		rc = sql_query_insert(
			&cx,
			&(struct sql_insert){ .db = x->db, .table = x->name, .query = c->query },
			ret_rows, err);
	struct err why = *err;
	if (rc < 0)
		discard_table(&x->m, &name, c->properties, found == -ENOENT);
	if (rc < 0 && attached && x->m.kind->table(&x->m, name.db, name.table, &there) == -ENOENT)
		(void)sql_policies_external_dropped(s, x->db, x->name, err);
	*err = why;
	return rc;
}

static int drop_view(struct metastore *m, const struct lake_name *name)
{
	_cleanup_json_ json_t *found = NULL;
	const int rc = m->kind->table(m, name->db, name->table, &found);
	if (rc < 0)
		return rc;
	if (!data_get_bool(found, "view", false))
		return err_set(m->err, -EMEDIUMTYPE, "it is not a view; use DROP TABLE");
	return m->kind->drop_view ? m->kind->drop_view(m, name->db, name->table)
	                          : m->kind->drop_table(m, name->db, name->table, false);
}

static bool is_view(struct metastore *m, const struct lake_name *name)
{
	_cleanup_json_ json_t *found = NULL;
	const struct err pending = *m->err;
	(void)m->kind->table(m, name->db, name->table, &found);
	*m->err = pending;
	return data_get_bool(found, "view", false);
}

enum { NOT_DROPPED = 1 };

/* Glue and the Hive metastore drop a view like a table. A REST catalog does not find it. */
static int drop_table(struct sql_session *s, const struct sql_statement *st, struct metastore *m,
                      const struct lake_name *name)
{
	const bool drops_view = !m->kind->drop_view && is_view(m, name);
	const int rc = m->kind->drop_table(m, name->db, name->table, st->force);
	if (rc == 0 && drops_view)
		sql_warn(s, 1347, "DROP TABLE dropped the view '%s.%s'; use DROP VIEW for views",
		         name->db, name->table);
	if (rc != -ENOENT || !m->kind->drop_view || !is_view(m, name))
		return rc;
	if (!st->if_exists)
		return err_set(m->err, -EMEDIUMTYPE, "it is a view; use DROP VIEW");
	sql_warn(s, 1347, "'%s.%s' is a view and was not dropped; use DROP VIEW", name->db,
	         name->table);
	return NOT_DROPPED;
}

static int change(struct sql_session *s, const struct sql_statement *st, struct metastore *m,
                  const struct lake_name *name)
{
	_cleanup_json_ json_t *table = NULL;
	switch (st->kind) {
	case SQL_STATEMENT_CREATE_DATABASE:
		return m->kind->create_database(m, name->db, data_text(st->payload, "location"));
	case SQL_STATEMENT_DROP_DATABASE:
		return drop_database(m, name->db);
	case SQL_STATEMENT_DROP_VIEW:
		return drop_view(m, name);
	case SQL_STATEMENT_REFRESH:
		return m->kind->table(m, name->db, name->table, &table);
	default:
		if (st->kind == SQL_STATEMENT_DROP_TABLE && !st->materialized)
			return drop_table(s, st, m, name);
		return err_set(m->err, -ENOTSUP,
		               "this statement is not supported in an external catalog");
	}
}

int sql_lake_run(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                 struct err *err)
{
	_cleanup_(sql_external_freep) struct sql_external *x = NULL;
	bool of_db = st->kind == SQL_STATEMENT_CREATE_DATABASE ||
	             st->kind == SQL_STATEMENT_DROP_DATABASE;
	bool of_table = (st->kind >= SQL_STATEMENT_UPDATE && st->kind <= SQL_STATEMENT_REFRESH) ||
	                st->kind == SQL_STATEMENT_ANALYZE;
	const char *db = of_db ? st->name : !of_table ? NULL : st->db ? st->db : s->db;
	uint64_t rows = 0;
	if (!meta_is_external(db) || st->kind == SQL_STATEMENT_PROCEDURE ||
	    st->kind == SQL_STATEMENT_POLICY || st->kind == SQL_STATEMENT_TABLE_POLICIES)
		return SQL_NOT_MINE;
	int rc = sql_external_visit(s->server, db, of_db ? NULL : st->name, &x, err);
	if (rc < 0)
		return rc;
	const struct lake_name name = sql_external_name(x);
	if (x->m.kind == &metastore_jdbc && st->kind != SQL_STATEMENT_REFRESH)
		return sql_external_result(x,
		                           err_set(err, -ENOTSUP, "a JDBC catalog is read-only"));
	const bool drops =
		st->kind == SQL_STATEMENT_DROP_TABLE || st->kind == SQL_STATEMENT_DROP_VIEW;
	/* The name t$x has the grants and policies of t, but the metastore may have another table under it. */
	if (drops && strchr(name.table, '$'))
		return sql_external_result(
			x,
			err_set(err, -ENOTSUP,
		                "a name with $ denotes a metadata table, which cannot be dropped"));
	if (st->kind >= SQL_STATEMENT_UPDATE && st->kind <= SQL_STATEMENT_MERGE)
		return SQL_NOT_MINE;
	if (st->kind == SQL_STATEMENT_CREATE_TABLE) {
		rc = create_table(s, st, x, &rows, err);
	} else if (st->kind == SQL_STATEMENT_ALTER_TABLE ||
	           st->kind == SQL_STATEMENT_TRUNCATE_TABLE) {
		rc = sql_lake_alter(s, st, x, err);
	} else {
		rc = change(s, st, &x->m, &name);
		if (rc == NOT_DROPPED)
			return sink->ok(sink, 0, NULL, err);
		rc = st->if_exists && rc == (st->kind == SQL_STATEMENT_CREATE_DATABASE ? -EEXIST
		                                                                       : -ENOENT)
		             ? 0
		             : sql_external_result(x, rc);
	}
	if (rc == 0 && drops)
		rc = sql_policies_external_dropped(s, db, st->name, err);
	if (name.table)
		lake_forget(s->server->lake, lake_id(&name));
	return rc < 0 ? rc : sink->ok(sink, rows, NULL, err);
}
