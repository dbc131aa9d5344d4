/* A new Iceberg table, of format version 2. */
#include "engine/catalog/lake/iceberg_types.h"
#include "engine/catalog/lake/lake_priv.h"
#include "lib/base/fd.h"

enum { FIRST_PARTITION_ID = 1000 };

static int add_columns(const json_t *columns, json_t *table, struct err *err)
{
	DATA_EACH(c, columns) {
		json_t *field = NULL;
		if (lake_field_of_column(c, &field, err) < 0)
			return err->code;
		json_object_set_new(field, "id", json_integer((int)c_at + 1));
		json_array_append_new(json_object_get(table, "fields"), field);
	}
	return json_object_set_new(table, "columns", lake_hive_columns(field_kids(table)));
}

static int add_spec(const json_t *fields, const json_t *partitions, json_t *spec, struct err *err)
{
	DATA_EACH(p, partitions) {
		const json_t *field = field_by_name(fields, data_text(p, "column"));
		const char *how = data_text(p, "transform");
		struct datum_transform t = datum_transform_of(str_of(how), lake_type(field));
		int suffix = t.kind == DATUM_IDENTITY ? 0 : (int)strcspn(how, "[");
		autofree char *name = xasprintf("%s%s%.*s", data_text(field, "name"),
		                                suffix ? "_" : "", suffix, how);
		if (t.kind >= DATUM_VOID || field_by_name(spec, name) ||
		    (suffix && field_by_name(fields, name)))
			return err_set(err, -EINVAL, "it cannot be partitioned by %s of %s: %s",
			               how, data_text(p, "column"),
			               !field ? "there is no such column"
			               : t.kind >= DATUM_VOID
			                       ? "the transform does not apply to the column's type"
			                       : "the name is taken");
		json_array_append_new(spec, json_pack("{s:O, s:i, s:s, s:s}", "source-id",
		                                      json_object_get(field, "id"), "field-id",
		                                      FIRST_PARTITION_ID + (int)p_at, "name", name,
		                                      "transform", how));
	}
	return 0;
}

/* *ret stays NULL where the catalog chooses. */
static int choose_location(struct metastore *m, const struct lake_name *name, char **ret)
{
	autofree char *of_db = NULL, *inside = xasprintf("%s.db/%s", name->db, name->table);
	int rc = m->kind->location(m, name->db, &of_db);
	if (rc < 0 || !of_db)
		return rc;
	if (!*of_db && !*metastore_warehouse(m))
		return err_set(m->err, -EINVAL,
		               "its database has no location: give it the property \"location\"");
	*ret = *of_db ? metastore_join(of_db, name->table)
	              : metastore_join(metastore_warehouse(m), inside);
	return 0;
}

/* After an unknown outcome, the UUID shows whose table it is. A REST catalog assigns its own, so there the doubt remains. */
static int commit(struct metastore *m, const json_t *table, const json_t *metadata)
{
	_cleanup_json_ json_t *found = NULL;
	const int rc = m->kind->commit(m, table, metadata, NULL);
	if (rc == 0 || rc == -EEXIST || rc == -ENOENT || lake_commit_is_refused(rc))
		return rc;
	const struct err failure = *m->err;
	m->wait.by = deadline_in(LAKE_REQUEST_MS);
	const int loaded = lake_load(m, data_text(table, "db"), data_text(table, "name"), &found);
	if (data_is(found, "metadata.table-uuid", data_text(metadata, "table-uuid")))
		return 0;
	return err_set(
		m->err, rc, "%s%s",
		loaded == -ENOENT ? "" : "an empty table may have been created: ", failure.msg);
}

int lake_check_name(const char *table, struct err *err)
{
	_cleanup_json_ json_t *text = json_string(table);
	return !text || strpbrk(table, "/$") || *table == '.'
	               ? err_set(err, -EINVAL,
	                         "a table name cannot contain / or $, or begin with a dot")
	               : 0;
}

int lake_create(struct metastore *m, const struct lake_name *name, const json_t *columns,
                const json_t *partitions, json_t *properties)
{
	_cleanup_json_ json_t *table =
		json_pack("{s:s, s:s, s:[]}", "db", name->db, "name", name->table, "fields");
	_cleanup_json_ json_t *spec = json_array(), *kept = json_copy(properties);
	autofree char *location =
		data_get_str(kept, "location") ? xstrdup(data_text(kept, "location")) : NULL;
	char uuid[FD_UUID];
	int last_id = 0;
	if (lake_check_name(name->table, m->err) < 0)
		return m->err->code;
	if (!table)
		return err_set(m->err, -EINVAL, "a name is not UTF-8");
	if ((data_get(kept, "file_format") &&
	     strcasecmp(data_text(kept, "file_format"), "parquet") != 0) ||
	    (data_get(kept, "format-version") && !data_is(kept, "format-version", "2")))
		return err_set(m->err, -ENOTSUP,
		               "new tables have \"file_format\" parquet and \"format-version\" 2");
	int rc = add_columns(columns, table, m->err);
	if (rc == 0)
		rc = add_spec(field_kids(table), partitions, spec, m->err);
	if (rc == 0 && !location)
		rc = choose_location(m, name, &location);
	if (rc < 0)
		return rc;
	json_t *schema = lake_iceberg_type(table, &last_id);
	json_object_set_new(schema, "schema-id", json_integer(0));
	json_object_del(kept, "location");
	json_object_del(kept, "format-version");
	fd_random_uuid(uuid);
	_cleanup_json_ json_t *metadata =
		json_pack("{s:i, s:s, s:s*, s:i, s:I, s:i, s:[o], s:i, s:[{s:i, s:O}], s:i, s:i, "
	                  "s:[{s:i, s:[]}], s:i, s:O, s:i}",
	                  "format-version", 2, "table-uuid", uuid, "location", location,
	                  "last-sequence-number", 0, "last-updated-ms", (json_int_t)clock_real_ms(),
	                  "last-column-id", last_id, "schemas", schema, "current-schema-id", 0,
	                  "partition-specs", "spec-id", 0, "fields", spec, "default-spec-id", 0,
	                  "last-partition-id", FIRST_PARTITION_ID - 1 + (int)json_array_size(spec),
	                  "sort-orders", "order-id", 0, "fields", "default-sort-order-id", 0,
	                  "properties", kept, "current-snapshot-id", -1);
	struct lake_table readable = { .m = m, .metadata = metadata };
	rc = lake_iceberg_open(&readable, name);
	json_decref(readable.fields);
	return rc < 0 ? rc : commit(m, table, metadata);
}
