/* An Iceberg table's metadata: its snapshots, schemas and partition specs (iceberg.apache.org/spec). */
#include "engine/catalog/lake/lake_priv.h"
#include "engine/common/formats/field_index.h"

/* jansson has its own limit of depth. */
static int parse_metadata(struct str text, json_t **ret, struct err *err)
{
	json_error_t why;
	if (text.len <= JSON_TEXT_MAX)
		return data_json_parse(text, ret, err);
	*ret = json_loadb(text.p, text.len, JSON_REJECT_DUPLICATES, &why);
	return *ret ? 0
	            : err_set(err, -EINVAL, "invalid JSON at line %d, column %d", why.line,
	                      why.column);
}

static int read_metadata(struct metastore *m, json_t *table)
{
	_cleanup_buf_ struct buf file = BUF_INIT(metastore_metadata_max()),
				 plain = BUF_INIT(file.max);
	const char *path = data_text(table, "metadata_location");
	json_t *metadata = NULL;
	int rc = metastore_get(m, path, &file);
	if (rc < 0 && rc != -E2BIG)
		return rc;
	if (rc == 0 && str_starts(buf_str(&file), "\x1f\x8b"))
		rc = bytes_unpack(BYTES_GZIP, buf_str(&file), plain.max, &plain, m->err);
	if (rc == -E2BIG || plain.overflow)
		return err_set(m->err, -E2BIG,
		               "its metadata file %s is larger than %zu MiB: expire its snapshots "
		               "with the program that writes it",
		               path, file.max >> 20);
	if (rc == 0)
		rc = parse_metadata(buf_str(plain.len ? &plain : &file), &metadata, m->err);
	return rc < 0 ? err_wrap(m->err, "%s", path)
	              : json_object_set_new(table, "metadata", metadata);
}

int lake_iceberg_load(struct metastore *m, json_t *table)
{
	int rc = json_object_get(table, "metadata") ? 0 : read_metadata(m, table);
	json_t *metadata = json_object_get(table, "metadata");
	int64_t version = data_get_int(metadata, "format-version", 0);
	if (rc < 0)
		return rc;
	if (version < 1)
		return err_set(m->err, -EBADMSG, "%s is not Iceberg table metadata",
		               data_text(table, "metadata_location"));
	if (version > 3)
		return err_set(m->err, -ENOTSUP,
		               "Iceberg format version %lld is not supported; versions 1 to 3 are",
		               (long long)version);
	if (!json_object_get(metadata, "partition-specs")) /* the first writers knew one */
		json_object_set_new(metadata, "partition-specs",
		                    json_pack("[{s:i, s:O}]", "spec-id", 0, "fields",
		                              json_object_get(metadata, "partition-spec")));
	return 0;
}

json_t *lake_current(const json_t *metadata, const char *list, const char *key, const char *current)
{
	return data_find_int(json_object_get(metadata, list), key,
	                     data_get_int(metadata, current, -1));
}

const char *lake_property(const struct lake_table *t, const char *name)
{
	return s3_property(json_object_get(t->metadata, "properties"), "", name);
}

int64_t lake_number(const struct lake_table *t, const char *name, int64_t absent)
{
	int64_t n = 0;
	return str_to_i64(str_of(lake_property(t, name)), &n) == 0 && n > 0 ? n : absent;
}

const json_t *lake_default_spec(const struct lake_table *t)
{
	return lake_spec(t, data_get_int(t->metadata, "default-spec-id", 0));
}

const json_t *lake_spec(const struct lake_table *t, int64_t id)
{
	return json_object_get(
		data_find_int(json_object_get(t->metadata, "partition-specs"), "spec-id", id),
		"fields");
}

/* == schemas ================================================================================================= */
/* The kids of any nested type, as a struct has them. */
static json_t *members(const json_t *type)
{
	static const char *const parts[][3] = { { "element", "element-id", "element-required" },
		                                { "key", "key-id", "key-required" },
		                                { "value", "value-id", "value-required" } };
	json_t *all = json_array();
	json_array_extend(all, json_object_get(type, "fields"));
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		json_array_append_new(all,
		                      json_pack("{s:s, s:b, s:O, s:O}", "name", parts[i][0],
		                                "required", data_get_bool(type, parts[i][2], false),
		                                "type", json_object_get(type, parts[i][0]), "id",
		                                json_object_get(type, parts[i][1])));
	return all;
}

static json_t *fields_of(const json_t *type, const json_t *mapping, int depth);

static json_t *field_of(const json_t *member, const json_t *mapping, int depth)
{
	const json_t *type = json_object_get(member, "type");
	int64_t id = data_get_int(member, "id", -1);
	const json_t *mapped = data_find_int(mapping, "field-id", id);
	struct str name = str_of(data_text(member, "name"));
	json_t *f = NULL;
	if (json_is_string(type))
		f = field_declared(name, data_str(type).p);
	else if (depth < FIELD_DEPTH_MAX)
		f = field_new_nested(name,
		                     data_is(type, "type", "list") || data_is(type, "type", "map")
		                             ? data_text(type, "type")
		                             : "struct",
		                     fields_of(type, field_kids(mapped), depth + 1));
	json_object_update_new(f,
	                       json_pack("{s:I, s:b, s:s*, s:o*, s:o*}", "id", (json_int_t)id,
	                                 "required", data_get_bool(member, "required", false),
	                                 "doc", data_get_str(member, "doc"), "names",
	                                 mapped ? json_deep_copy(json_object_get(mapped, "names"))
	                                 : mapping ? json_array()
	                                           : NULL,
	                                 "unwritable",
	                                 str_starts(data_str(type), "fixed") ? json_true() : NULL));
	json_object_set_new(f, "default",
	                    json_deep_copy(json_object_get(member, "initial-default")));
	return f;
}

static json_t *fields_of(const json_t *type, const json_t *mapping, int depth)
{
	_cleanup_json_ json_t *all = members(type), *fields = json_array(), *seen = json_object();
	DATA_EACH(member, all)
		if (!field_index_add(seen, member) ||
		    json_array_append_new(fields, field_of(member, mapping, depth)) < 0)
			return NULL;
	return TAKE_PTR(fields);
}

json_t *lake_any_field(const struct lake_table *t, int64_t id)
{
	const json_t *last = NULL;
	if (field_by_id(t->fields, id))
		return json_incref(field_by_id(t->fields, id));
	DATA_EACH(schema, json_object_get(t->metadata, "schemas"))
		last = field_by_id(field_kids(schema), id) ? field_by_id(field_kids(schema), id)
		                                           : last;
	return last ? field_of(last, NULL, 0) : NULL;
}

/* == snapshots =============================================================================================== */
static int64_t snapshot_at(const json_t *metadata, int64_t ts)
{
	int64_t id = -1;
	DATA_EACH(entry, json_object_get(metadata, "snapshot-log"))
		if (data_get_int(entry, "timestamp-ms", 0) <= ts)
			id = data_get_int(entry, "snapshot-id", -1);
	return id;
}

json_t *lake_schema_fields(const json_t *metadata, const json_t *schema)
{
	_cleanup_json_ json_t *mapping = NULL;
	(void)data_json_parse(
		str_of(data_text(metadata, "properties.schema\\.name-mapping\\.default")), &mapping,
		NULL);
	return fields_of(schema ? schema : json_object_get(metadata, "schema"), mapping, 0);
}

/* The statements that use one version of a table share its FIELDs, but not their list. */
static json_t *current_fields(const struct lake_table *t)
{
	json_t *shared = t->item ? t->item->fields : NULL;
	if (shared)
		return json_copy(shared);
	json_t *fields = lake_schema_fields(
		       t->metadata,
		       lake_current(t->metadata, "schemas", "schema-id", "current-schema-id")),
	       *copy = json_copy(fields);
	if (!t->item || !atomic_compare_exchange_strong(&t->item->fields, &shared, copy))
		json_decref(copy);
	return fields;
}

/* The latest snapshots come last, and a table may have very many. */
static const json_t *find_snapshot(const json_t *metadata, int64_t id)
{
	const json_t *all = json_object_get(metadata, "snapshots"),
		     *last = json_array_get(all, json_array_size(all) - 1);
	return last && id != -1 && data_get_int(last, "snapshot-id", -1) == id
	               ? last
	               : data_find_int(all, "snapshot-id", id);
}

int lake_iceberg_open(struct lake_table *t, const struct lake_name *name)
{
	const json_t *ref =
		name->version ? json_object_get(json_object_get(t->metadata, "refs"), name->version)
			      : NULL;
	bool past = name->version || name->at_ts;
	int64_t id = name->at_ts ? snapshot_at(t->metadata, name->at_ts)
	             : past      ? data_get_int(ref, "snapshot-id", -1)
	                         : data_get_int(t->metadata, "current-snapshot-id", -1);
	if (name->version && !ref)
		(void)str_to_i64(str_of(name->version), &id);
	t->snapshot = find_snapshot(t->metadata, id);
	if (!t->snapshot && (past || id != -1))
		return name->version
		               ? err_set(t->m->err, -EINVAL, "it has no snapshot, branch or tag %s",
		                         name->version)
		               : err_set(t->m->err, -EINVAL, "it has no snapshot of that time");
	/* A branch goes on with the table's schema; a snapshot keeps its own. */
	const json_t *schema =
		past && !data_is(ref, "type", "branch")
			? data_find_int(json_object_get(t->metadata, "schemas"), "schema-id",
	                                data_get_int(t->snapshot, "schema-id", -1))
			: NULL;
	t->fields = schema ? lake_schema_fields(t->metadata, schema) : current_fields(t);
	return json_array_size(t->fields) ? 0
	                                  : err_set(t->m->err, -ENOTSUP,
	                                            "its schema is empty, too deep, or has names "
	                                            "that differ only in case");
}

/* == partitions ============================================================================================== */
struct datum_transform lake_transform(const struct lake_table *t, const json_t *of_spec)
{
	const json_t *source = field_by_id(t->fields, data_get_int(of_spec, "source-id", -1));
	struct datum_transform how =
		datum_transform_of(str_of(data_text(of_spec, "transform")), lake_type(source));
	if (how.kind == DATUM_IDENTITY &&
	    json_object_get(source, "nanos")) /* a datum has microseconds */
		how.kind = DATUM_UNKNOWN;
	return how;
}

bool lake_spec_is_writable(const struct lake_table *t, int64_t id)
{
	DATA_EACH(f, lake_spec(t, id))
		if (lake_transform(t, f).kind == DATUM_UNKNOWN)
			return false;
	return true;
}

struct datum lake_datum(struct types_type type, struct avro_value v)
{
	struct str bytes = avro_text(v);
	return bytes.p ? datum_decode(type, bytes)
	               : (struct datum){ .number = avro_int(v, 0),
		                         .known = v.type && type.kind != TYPES_VARCHAR };
}

json_t *lake_partition(const struct lake_table *t, const json_t *spec, struct avro_value values)
{
	json_t *partition = json_object();
	struct avro_items all = avro_items(values);
	struct avro_value v;
	for (size_t i = 0; i < json_array_size(spec) && avro_next(&all, &v); i++) {
		_cleanup_buf_ struct buf text = BUF_INIT(AVRO_BYTES_MAX);
		struct types_type type = lake_transform(t, json_array_get(spec, i)).to;
		struct datum d = lake_datum(type, v);
		if (d.known)
			datum_print(type, d, &text);
		for (size_t k = 0; !d.known && k < v.bytes.len; k++)
			(void)buf_addf(&text, "%02x", (uint8_t)v.bytes.p[k]);
		if (!data_is(json_array_get(spec, i), "transform", "void"))
			json_object_set_new(partition, data_text(json_array_get(spec, i), "name"),
			                    v.type ? data_json_string(buf_cstr(&text), "?")
			                           : json_null());
	}
	return partition;
}

json_t *lake_partitioning(const struct lake_table *t)
{
	json_t *list = json_array();
	DATA_EACH(f, lake_default_spec(t))
		json_array_append_new(
			list, json_pack("{s:s, s:s}", "column",
		                        data_text(field_by_id(t->fields,
		                                              data_get_int(f, "source-id", -1)),
		                                  "name"),
		                        "transform", data_text(f, "transform")));
	DATA_EACH(f, t->metadata ? NULL : json_object_get(t->is, "partition_columns"))
		json_array_append_new(list, json_pack("{s:s, s:s}", "column", data_text(f, "name"),
		                                      "transform", "identity"));
	return list;
}
