/* A manifest of new files, and a manifest list. Numbers are the specification's field ids. */
#include "engine/catalog/lake/lake_priv.h"
#include "lib/base/fd.h"

static json_t *field(int64_t id, const char *name, json_t *type)
{
	return json_pack("{s:I, s:s, s:o}", "field-id", (json_int_t)id, "name", name, "type", type);
}

static json_t *optional(int64_t id, const char *name, json_t *type)
{
	json_t *f = field(id, name, json_pack("[s, o]", "null", type));
	json_object_set_new(f, "default", json_null());
	return f;
}

/* plain: "id:name:type …", ? before an optional one's type; then `more`, which is stolen. */
static json_t *record(const char *name, const char *plain, json_t *more)
{
	json_t *fields = json_array();
	for (struct str rest = str_of(plain), one, id, word;
	     *plain && str_split(&rest, ' ', &one) && str_split(&one, ':', &id) &&
	     str_split(&one, ':', &word);) {
		autofree char *called = str_dup(word);
		bool may_lack = *one.p == '?';
		json_array_append_new(fields,
		                      (may_lack ? optional : field)(
					      strtol(id.p, NULL, 10), called,
					      json_stringn(one.p + may_lack, one.len - may_lack)));
	}
	json_array_extend(fields, more);
	json_decref(more);
	return json_pack("{s:s, s:s, s:o}", "type", "record", "name", name, "fields", fields);
}

static json_t *by_column(int id, const char *name, int key, const char *type)
{
	autofree char *pair = xasprintf("k%d_v%d", key, key + 1),
		      *plain = xasprintf("%d:key:int %d:value:%s", key, key + 1, type);
	return optional(id, name,
	                json_pack("{s:s, s:s, s:o}", "type", "array", "logicalType", "map", "items",
	                          record(pair, plain, NULL)));
}

static size_t decimal_bytes(int precision)
{
	return ((size_t)precision * 3322 / 1000 + 1) / 8 +
	       1; /* log2(10) bits a digit, and a sign */
}

static json_t *avro_type(struct types_type type, const char *name)
{
	switch (type.kind) {
	case TYPES_DATE:
		return json_pack("{s:s, s:s}", "type", "int", "logicalType", "date");
	case TYPES_DATETIME:
		return json_pack("{s:s, s:s}", "type", "long", "logicalType", "timestamp-micros");
	case TYPES_DECIMAL:
		return json_pack("{s:s, s:s, s:i, s:s, s:i, s:i}", "type", "fixed", "name", name,
		                 "size", (int)decimal_bytes(type.precision), "logicalType",
		                 "decimal", "precision", type.precision, "scale", type.scale);
	default:
		return json_string(type.kind == TYPES_BOOLEAN   ? "boolean"
		                   : type.kind == TYPES_BIGINT  ? "long"
		                   : type.kind == TYPES_VARCHAR ? "string"
		                                                : "int");
	}
}

static json_t *manifest_schema(const struct lake_table *t, const json_t *spec)
{
	json_t *parts = json_array();
	DATA_EACH(f, spec) {
		const char *own = data_text(f, "name");
		bool legal =
			(*own < '0' || *own > '9') &&
			!own[strspn(
				own,
				"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_")];
		autofree char *numbered = xasprintf("_%d", (int)data_get_int(f, "field-id", 0));
		json_t *type = avro_type(lake_transform(t, f).to, numbered);
		if (data_is(type, "type", "long"))
			json_object_set_new(
				type, "adjust-to-utc",
				json_boolean(json_object_get(
					field_by_id(t->fields, data_get_int(f, "source-id", 0)),
					"stored")));
		json_array_append_new(parts, optional(data_get_int(f, "field-id", 0),
		                                      legal ? own : numbered, type));
	}
	json_t *file = record("r2", "134:content:int 100:file_path:string 101:file_format:string",
	                      json_pack("[o, o, o, o, o, o, o]",
	                                field(102, "partition", record("r102", "", parts)),
	                                field(103, "record_count", json_string("long")),
	                                field(104, "file_size_in_bytes", json_string("long")),
	                                by_column(109, "value_counts", 119, "long"),
	                                by_column(110, "null_value_counts", 121, "long"),
	                                by_column(125, "lower_bounds", 126, "bytes"),
	                                by_column(128, "upper_bounds", 129, "bytes")));
	return record("manifest_entry",
	              "0:status:int 1:snapshot_id:?long 3:sequence_number:?long "
	              "4:file_sequence_number:?long",
	              json_pack("[o]", field(2, "data_file", file)));
}

/* == values ================================================================================================== */
static json_t *encoded(struct types_type type, struct datum d)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(AVRO_BYTES_MAX);
	datum_encode(type, d, &bytes);
	return json_stringn_nocheck(buf_cstr(&bytes), bytes.len);
}

/* The least (sign -1) or greatest of texts as a bound; NULL when one is not known. */
static json_t *extreme(struct types_type type, const json_t *texts, int sign)
{
	struct datum best = { .known = false };
	DATA_EACH(text, texts) {
		struct datum d = datum_parse(type, data_str(text));
		if (!d.known || !json_is_string(text))
			return NULL;
		best = !best.known || datum_compare(d, best) * sign > 0 ? d : best;
	}
	return best.known ? encoded(type, best) : NULL;
}

static void add_bounds(const struct lake_table *t, const json_t *object, json_t *file)
{
	DATA_EACH(f, t->fields) {
		const json_t *of = json_object_get(json_object_get(object, "bounds"),
		                                   data_text(f, "name")),
			     *id = json_object_get(f, "id");
		if (!of || field_kids(f))
			continue;
		json_array_append_new(
			json_object_get(file, "109"),
			json_pack("{s:O, s:O}", "119", id, "120", json_object_get(object, "rows")));
		if (json_is_integer(json_object_get(of, "nulls")))
			json_array_append_new(json_object_get(file, "110"),
			                      json_pack("{s:O, s:O}", "121", id, "122",
			                                json_object_get(of, "nulls")));
		json_array_append_new(
			json_object_get(file, "125"),
			json_pack("{s:O, s:o}", "126", id, "127",
		                  extreme(lake_type(f), json_object_get(of, "min"), -1)));
		json_array_append_new(
			json_object_get(file, "128"),
			json_pack("{s:O, s:o}", "129", id, "130",
		                  extreme(lake_type(f), json_object_get(of, "max"), 1)));
	}
}

static json_t *partition_of(const struct lake_table *t, const json_t *spec, const json_t *object)
{
	json_t *values = json_object();
	DATA_EACH(f, spec) {
		_cleanup_buf_ struct buf fixed = BUF_INIT(16);
		autofree char *id = xasprintf("%d", (int)data_get_int(f, "field-id", 0));
		json_t *text = json_array_get(json_object_get(object, "partition"), f_at);
		struct types_type type = lake_transform(t, f).to;
		struct datum d = datum_parse(type, data_str(text));
		bytes_add_big_endian(&fixed, d.number, decimal_bytes(type.precision));
		json_object_set_new(
			values, id,
			!json_is_string(text) || type.kind == TYPES_VARCHAR ? json_incref(text)
			: type.kind == TYPES_DECIMAL ? json_stringn_nocheck(fixed.p, fixed.len)
						     : json_integer((json_int_t)d.number));
	}
	return values;
}

static json_t *summaries(const struct lake_table *t, const json_t *spec, const json_t *objects)
{
	json_t *all = json_array();
	DATA_EACH(f, spec) {
		_cleanup_json_ json_t *texts = json_array();
		struct types_type type = lake_transform(t, f).to;
		DATA_EACH(o, objects)
			json_array_append_new(texts,
			                      json_string(json_string_value(json_array_get(
						      json_object_get(o, "partition"), f_at))));
		json_array_append_new(all,
		                      json_pack("{s:i, s:o*, s:o*}", LIST_HAS_NULL,
		                                json_array_size(texts) < json_array_size(objects),
		                                LIST_LOWER, extreme(type, texts, -1), LIST_UPPER,
		                                extreme(type, texts, 1)));
	}
	return all;
}

/* == files =================================================================================================== */
/* schema and meta are stolen. *ret: its path and size, as a list has them. */
static int put(const struct lake_table *t, const char *prefix, json_t *schema, json_t *meta,
               const json_t *rows, json_t **ret)
{
	_cleanup_buf_ struct buf file = BUF_INIT(METASTORE_BYTES_MAX);
	char uuid[FD_UUID];
	fd_random_uuid(uuid);
	autofree char *name = xasprintf("metadata/%s%s.avro", prefix, uuid),
		      *path = metastore_join(t->location, name);
	json_object_set_new(meta, "format-version", json_string("2"));
	int rc = avro_write(schema, meta, rows, &file, t->m->err);
	json_decref(schema);
	json_decref(meta);
	if (rc == 0)
		rc = metastore_put(t->m, path, buf_str(&file));
	if (rc == 0)
		*ret = json_pack("{s:s, s:I}", LIST_PATH, path, LIST_BYTES, (json_int_t)file.len);
	return rc;
}

int lake_manifest_write(const struct lake_table *t, int64_t snapshot, const char *bucket,
                        const json_t *objects, json_t **ret_listed)
{
	enum { ADDED = 1 };
	int spec_id = (int)data_get_int(t->metadata, "default-spec-id", 0);
	const json_t *spec = lake_spec(t, spec_id);
	_cleanup_json_ json_t *entries = json_array();
	json_int_t rows = 0;
	DATA_EACH(o, objects) {
		json_t *file =
			json_pack("{s:o, s:s, s:o, s:O, s:O, s:[], s:[], s:[], s:[]}", "100",
		                  json_sprintf("%.*s://%s/%s", (int)strcspn(t->location, ":"),
		                               t->location, bucket, data_text(o, "key")),
		                  "101", "PARQUET", "102", partition_of(t, spec, o), "103",
		                  json_object_get(o, "rows"), "104", json_object_get(o, "bytes"),
		                  "109", "110", "125", "128");
		add_bounds(t, o, file);
		rows += data_get_int(o, "rows", 0);
		json_array_append_new(entries, json_pack("{s:i, s:I, s:o}", "0", ADDED, "1",
		                                         (json_int_t)snapshot, "2", file));
	}
	autofree char *schema = data_json_text(lake_current(t->metadata, "schemas", "schema-id",
	                                                    "current-schema-id")),
		      *fields = data_json_text(spec);
	int rc = put(t, "", manifest_schema(t, spec),
	             json_pack("{s:s, s:s, s:o, s:o, s:s}", "schema", schema, "partition-spec",
	                       fields, "schema-id",
	                       json_sprintf("%d",
	                                    (int)data_get_int(t->metadata, "current-schema-id", 0)),
	                       "partition-spec-id", json_sprintf("%d", spec_id), "content", "data"),
	             entries, ret_listed);
	return rc < 0 ? rc
	              : json_object_update_new(
				*ret_listed,
				json_pack("{s:i, s:I, s:i, s:I, s:o}", LIST_SPEC, spec_id,
	                                  LIST_SNAPSHOT, (json_int_t)snapshot, LIST_ADDED,
	                                  (int)json_array_size(objects), LIST_ADDED_ROWS, rows,
	                                  LIST_PARTITIONS, summaries(t, spec, objects)));
}

int lake_manifest_list_write(const struct lake_table *t, const json_t *list, json_t **ret)
{
	DATA_EACH(listed, list)
		if (!json_is_integer(json_object_get(
			    listed, LIST_ADDED))) /* readers would take it for empty */
			return err_set(
				t->m->err, -ENOTSUP,
				"%s is listed without its counts: rewrite the table's manifests",
				data_text(listed, LIST_PATH));
	json_t *summary = record("r508",
	                         "509:contains_null:boolean 518:contains_nan:?boolean "
	                         "510:lower_bound:?bytes 511:upper_bound:?bytes",
	                         NULL);
	return put(t, "snap-",
	           record("manifest_file",
	                  "500:manifest_path:string 501:manifest_length:long "
	                  "502:partition_spec_id:int 517:content:int "
	                  "515:sequence_number:long 516:min_sequence_number:long "
	                  "503:added_snapshot_id:long 504:added_files_count:int "
	                  "505:existing_files_count:int "
	                  "506:deleted_files_count:int 512:added_rows_count:long "
	                  "513:existing_rows_count:long 514:deleted_rows_count:long",
	                  json_pack("[o, o]",
	                            optional(507, "partitions",
	                                     json_pack("{s:s, s:i, s:o}", "type", "array",
	                                               "element-id", 508, "items", summary)),
	                            optional(519, "key_metadata", json_string("bytes")))),
	           json_object(), list, ret);
}
