/* AWS Glue's Data Catalog: docs.aws.amazon.com/glue/latest/webapi. */
#include "engine/catalog/metastore/metastore_priv.h"

#define PREFIX "aws.glue."

static const char *const column_keys[] = { "Name", "Type", "Comment" };

static int refused(struct metastore *m, const char *action, int status, const json_t *answer)
{
	const char *type = data_text(answer, "__type");
	int code = strstr(type, "EntityNotFound") ? -ENOENT
	           : strstr(type, "AlreadyExists") || strstr(type, "ConcurrentModification") ||
	                           strstr(type, "VersionMismatch")
	                   ? -EEXIST
	           : strstr(type, "AccessDenied") || status == 403 ? -EACCES
	           : status == 400                                 ? -EINVAL
	                                                           : -EIO;
	return err_set(m->err, code, "Glue's %s: %s %s%s (HTTP %d)", action, type,
	               data_text(answer, "Message"), data_text(answer, "message"), status);
}

/* ret NULL: it changes something. */
static int call(struct metastore *m, const char *action, json_t *request /* stolen */, json_t **ret)
{
	_cleanup_json_ json_t *body = request, *identity = s3_identity_of(m->properties, PREFIX),
			      *answer = NULL;
	const char *id = metastore_property(m, PREFIX "catalog_id");
	id = *id ? id : metastore_property(m, "hive.metastore.glue.catalogid");
	if (!identity)
		return err_set(m->err, -EACCES,
		               "the catalog has no credentials for Glue: give it "
		               "\"aws.glue.access_key\" and "
		               "\"aws.glue.secret_key\", or "
		               "\"aws.glue.use_aws_sdk_default_behavior\" = \"true\"");
	if (!body)
		return err_set(m->err, -EINVAL, "a name is not UTF-8");
	if (*id)
		json_object_set_new(body, "CatalogId", json_string(id));
	autofree char *url = s3_endpoint_of(m->properties, PREFIX, "glue"),
		      *target = xasprintf("AWSGlue.%s", action), *text = data_json_text(body);
	int rc = metastore_call(m,
	                        &(struct s3_service){ identity, "glue",
	                                              s3_region_of(m->properties, PREFIX), target,
	                                              .once = !ret },
	                        (struct http_call){ .method = "POST",
	                                            .url = url,
	                                            .body = str_of(text),
	                                            .content_type = "application/x-amz-json-1.1" },
	                        &answer);
	if (rc != 200 || (ret && !answer))
		return rc < 0 ? err_wrap(m->err, "Glue") : refused(m, action, rc, answer);
	if (ret)
		*ret = TAKE_PTR(answer);
	return 0;
}

static int pages(struct metastore *m, const char *action, json_t *request /* stolen */,
                 const char *member, json_t *(*of)(const json_t *item), json_t *list)
{
	_cleanup_json_ json_t *body = request;
	for (;;) {
		_cleanup_json_ json_t *page = NULL;
		int rc = call(m, action, json_incref(body), &page);
		DATA_EACH(item, json_object_get(page, member))
			json_array_append_new(list, of(item));
		if (rc == 0)
			rc = metastore_bound(m, list);
		if (rc < 0 || !*data_text(page, "NextToken"))
			return rc;
		json_object_set(body, "NextToken", json_object_get(page, "NextToken"));
	}
}

static json_t *name_of(const json_t *item)
{
	return json_string(data_text(item, "Name"));
}

static int databases(struct metastore *m, json_t *names)
{
	const char *shared = metastore_property(m, PREFIX "resource_share_type");
	return pages(m, "GetDatabases",
	             json_pack("{s:s*}", "ResourceShareType", *shared ? shared : NULL),
	             "DatabaseList", name_of, names);
}

static int tables(struct metastore *m, const char *db, json_t *names)
{
	return pages(m, "GetTables",
	             json_pack("{s:s, s:[s, s]}", "DatabaseName", db, "AttributesToGet", "NAME",
	                       "TABLE_TYPE"),
	             "TableList", name_of, names);
}

static json_t *storage_of(const json_t *item)
{
	const json_t *s = json_object_get(item, "StorageDescriptor");
	return json_pack("{s:s, s:s, s:s, s:O*}", "location", data_text(s, "Location"), "input",
	                 data_text(s, "InputFormat"), "serde",
	                 data_text(s, "SerdeInfo.SerializationLibrary"), "parameters",
	                 data_get(s, "SerdeInfo.Parameters"));
}

static int table(struct metastore *m, const char *db, const char *name, json_t **ret)
{
	_cleanup_json_ json_t *answer = NULL;
	int rc = call(m, "GetTable", json_pack("{s:s, s:s}", "DatabaseName", db, "Name", name),
	              &answer);
	if (rc < 0)
		return rc;
	json_t *t = json_object_get(answer, "Table");
	return metastore_finish(
		m,
		json_pack(
			"{s:s, s:s, s:O, s:O*, s:b, s:o, s:o, s:o}", "db", db, "name", name, "raw",
			t, "parameters", json_object_get(t, "Parameters"), "view",
			data_is(t, "TableType", "VIRTUAL_VIEW"), "storage", storage_of(t),
			"columns",
			metastore_columns(data_get(t, "StorageDescriptor.Columns"), column_keys,
	                                  NULL),
			"partition_columns",
			metastore_columns(json_object_get(t, "PartitionKeys"), column_keys, NULL)),
		ret);
}

static json_t *partition_of(const json_t *item)
{
	return metastore_partition(json_object_get(item, "Values"), storage_of(item));
}

static int partitions(struct metastore *m, const json_t *t, const char *filter, json_t *list)
{
	return pages(m, "GetPartitions",
	             json_pack("{s:s, s:s, s:s*, s:b, s:i}", "DatabaseName", data_text(t, "db"),
	                       "TableName", data_text(t, "name"), "Expression",
	                       *filter ? filter : NULL, "ExcludeColumnSchema", 1, "MaxResults",
	                       1000),
	             "Partitions", partition_of, list);
}

static int location(struct metastore *m, const char *db, char **ret)
{
	_cleanup_json_ json_t *answer = NULL;
	int rc = call(m, "GetDatabase", json_pack("{s:s}", "Name", db), &answer);
	if (rc == 0)
		*ret = xstrdup(data_text(answer, "Database.LocationUri"));
	return rc;
}

static int create_database(struct metastore *m, const char *db, const char *at)
{
	return call(m, "CreateDatabase",
	            json_pack("{s:{s:s, s:s*}}", "DatabaseInput", "Name", db, "LocationUri",
	                      *at ? at : NULL),
	            NULL);
}

static int drop_database(struct metastore *m, const char *db)
{
	return call(m, "DeleteDatabase", json_pack("{s:s}", "Name", db), NULL);
}

static int drop_table(struct metastore *m, const char *db, const char *name, bool purge)
{
	(void)purge;
	return call(m, "DeleteTable", json_pack("{s:s, s:s}", "DatabaseName", db, "Name", name),
	            NULL);
}

static int commit(struct metastore *m, const json_t *t, const json_t *metadata)
{
	static const char *const kept[] = { "Description", "Owner", "Retention",
		                            "StorageDescriptor", "PartitionKeys" };
	const json_t *raw = json_object_get(t, "raw");
	json_t *parameters = NULL;
	if (raw && !data_get_str(raw, "VersionId"))
		return err_set(m->err, -ENOTSUP,
		               "Glue returned no VersionId, so a concurrent commit could be lost");
	int rc = metastore_next_parameters(m, t, metadata, &parameters);
	if (rc < 0)
		return rc;
	json_t *input = json_pack(
		"{s:s, s:s, s:o, s:{s:s, s:o}}", "Name", data_text(t, "name"), "TableType",
		"EXTERNAL_TABLE", "Parameters", parameters, "StorageDescriptor", "Location",
		data_text(metadata, "location"), "Columns",
		metastore_columns(json_object_get(t, "columns"), NULL, column_keys));
	for (size_t i = 0; i < ARRAY_LEN(kept); i++)
		json_object_set(input, kept[i], json_object_get(raw, kept[i]));
	return call(m, raw ? "UpdateTable" : "CreateTable",
	            json_pack("{s:s, s:o, s:s*, s:o*}", "DatabaseName", data_text(t, "db"),
	                      "TableInput", input, "VersionId", data_get_str(raw, "VersionId"),
	                      "SkipArchive", raw ? json_true() : NULL),
	            NULL);
}

const struct metastore_kind metastore_glue = {
	.databases = databases,
	.tables = tables,
	.table = table,
	.partitions = partitions,

	.location = location,
	.create_database = create_database,
	.drop_database = drop_database,
	.drop_table = drop_table,
	.commit = commit,
};
