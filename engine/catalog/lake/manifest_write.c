/* Writes manifests and manifest lists. Numbers are the specification's field ids. */
#include "engine/catalog/lake/lake_priv.h"
#include "engine/catalog/lake/written.h"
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

static json_t *avro_type(struct types_type type, const char *name)
{
	switch (type.kind) {
	case TYPES_DATE:
		return json_pack("{s:s, s:s}", "type", "int", "logicalType", "date");
	case TYPES_DATETIME:
		return json_pack("{s:s, s:s}", "type", "long", "logicalType", "timestamp-micros");
	case TYPES_DECIMAL:
		return json_pack("{s:s, s:s, s:i, s:s, s:i, s:i}", "type", "fixed", "name", name,
		                 "size", (int)datum_decimal_bytes(type.precision), "logicalType",
		                 "decimal", "precision", type.precision, "scale", type.scale);
	default:
		return json_string(type.kind == TYPES_BOOLEAN   ? "boolean"
		                   : type.kind == TYPES_BIGINT  ? "long"
		                   : type.kind == TYPES_VARCHAR ? "string"
		                                                : "int");
	}
}

static json_t *list_of(int id, const char *name, const char *type)
{
	return optional(
		id, name,
		json_pack("{s:s, s:i, s:s}", "type", "array", "element-id", id + 1, "items", type));
}

static json_t *manifest_schema(const struct lake_table *t, const json_t *spec, bool deletes)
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
	                      json_pack("[o, o, o, o, o, o, o, o, o, o, o, o]",
	                                field(102, "partition", record("r102", "", parts)),
	                                field(103, "record_count", json_string("long")),
	                                field(104, "file_size_in_bytes", json_string("long")),
	                                by_column(108, "column_sizes", 117, "long"),
	                                by_column(109, "value_counts", 119, "long"),
	                                by_column(110, "null_value_counts", 121, "long"),
	                                by_column(137, "nan_value_counts", 138, "long"),
	                                by_column(125, "lower_bounds", 126, "bytes"),
	                                by_column(128, "upper_bounds", 129, "bytes"),
	                                optional(131, "key_metadata", json_string("bytes")),
	                                list_of(132, "split_offsets", "long"),
	                                optional(140, "sort_order_id", json_string("int"))));
	if (deletes) { /* Merged manifests have the delete files of other writers too. */
		json_array_append_new(json_object_get(file, "fields"),
		                      list_of(135, "equality_ids", "int"));
		json_array_append_new(json_object_get(file, "fields"),
		                      optional(143, "referenced_data_file", json_string("string")));
	}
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
static json_t *extreme(struct types_type type, const json_t *texts, int sign, int64_t width)
{
	struct datum best = { .known = false };
	DATA_EACH(text, texts) {
		struct datum d = datum_parse(type, data_str(text));
		if (!d.known || !json_is_string(text))
			return NULL;
		best = !best.known || datum_compare(d, best) * sign > 0 ? d : best;
	}
	if (width > 0 && type.kind == TYPES_VARCHAR) {
		struct datum cut = datum_transformed(
			&(struct datum_transform){ DATUM_TRUNCATE, width, type, type }, best);
		if (sign > 0 && cut.text.len < best.text.len) /* a prefix is no upper bound */
			return NULL;
		best = cut;
	}
	return best.known ? encoded(type, best) : NULL;
}

/* none, counts, truncate(n), full, or "". */
static const char *metrics_mode(const struct lake_table *t, const json_t *f)
{
	autofree char *own = xasprintf("write.metadata.metrics.column.%s", data_text(f, "name"));
	return lake_property(t, *lake_property(t, own) ? own : "write.metadata.metrics.default");
}

static void add_bounds(const struct lake_table *t, const json_t *object, json_t *file)
{
	DATA_EACH(f, t->fields) {
		const json_t *of = json_object_get(json_object_get(object, "bounds"),
		                                   data_text(f, "name")),
			     *id = json_object_get(f, "id");
		const char *mode = metrics_mode(t, f);
		int64_t width = strchr(mode, '(') ? strtol(strchr(mode, '(') + 1, NULL, 10) : 0;
		if (!of || field_kids(f) || strcasecmp(mode, "none") == 0)
			continue;
		json_array_append_new(
			json_object_get(file, "109"),
			json_pack("{s:O, s:O}", "119", id, "120", json_object_get(object, "rows")));
		if (json_is_integer(json_object_get(of, "nulls")))
			json_array_append_new(json_object_get(file, "110"),
			                      json_pack("{s:O, s:O}", "121", id, "122",
			                                json_object_get(of, "nulls")));
		if (strcasecmp(mode, "counts") == 0)
			continue;
		json_array_append_new(
			json_object_get(file, "125"),
			json_pack("{s:O, s:o}", "126", id, "127",
		                  extreme(lake_type(f), json_object_get(of, "min"), -1, width)));
		json_array_append_new(
			json_object_get(file, "128"),
			json_pack("{s:O, s:o}", "129", id, "130",
		                  extreme(lake_type(f), json_object_get(of, "max"), 1, width)));
	}
}

static void set_partition(json_t *values, const json_t *of_spec, struct types_type type,
                          struct datum d)
{
	_cleanup_buf_ struct buf fixed = BUF_INIT(16);
	autofree char *id = xasprintf("%d", (int)data_get_int(of_spec, "field-id", 0));
	bytes_add_big_endian(&fixed, d.number, datum_decimal_bytes(type.precision));
	struct str bytes = type.kind == TYPES_DECIMAL ? buf_str(&fixed) : d.text;
	json_object_set_new(values, id,
	                    bytes.p ? json_stringn_nocheck(bytes.p, bytes.len)
	                            : json_integer((json_int_t)d.number));
}

json_t *lake_object_path(const struct lake_table *t, const char *bucket, const json_t *object)
{
	return json_sprintf("%.*s://%s/%s", (int)strcspn(t->location, ":"), t->location, bucket,
	                    data_text(object, "key"));
}

json_t *lake_entry_new(const struct lake_table *t, int64_t snapshot, const char *bucket,
                       const json_t *object)
{
	json_t *values = json_object();
	DATA_EACH(f, lake_default_spec(t)) {
		const json_t *text = json_array_get(json_object_get(object, "partition"), f_at);
		struct types_type type = lake_transform(t, f).to;
		if (json_is_string(text))
			set_partition(values, f, type, datum_parse(type, data_str(text)));
	}
	json_t *file =
		json_pack("{s:o, s:s, s:o, s:O, s:O, s:[], s:[], s:[], s:[], s:[]}", "100",
	                  lake_object_path(t, bucket, object), "101", "PARQUET", "102", values,
	                  "103", json_object_get(object, "rows"), "104",
	                  json_object_get(object, "bytes"), "108", "109", "110", "125", "128");
	add_bounds(t, object, file);
	return json_pack("{s:i, s:I, s:o}", "0", LAKE_ADDED, "1", (json_int_t)snapshot, "2", file);
}

/* The values get their columns' current types. */
static json_t *partition_of(const struct lake_table *t, const json_t *spec,
                            const struct lake_entry *e)
{
	json_t *values = json_object();
	struct avro_items all = avro_items(e->partition);
	struct avro_value v;
	DATA_EACH(f, spec) {
		struct types_type type = lake_transform(t, f).to;
		if (avro_next(&all, &v) && v.type)
			set_partition(values, f, type, lake_datum(type, v));
	}
	return values;
}

/* Equal bounds of file_path show readers that the delete file applies to only one data file. PyIceberg needs the empty maps. */
json_t *lake_delete_entry_new(const struct lake_table *t, int64_t snapshot, const json_t *spec,
                              const struct lake_entry *data, const char *bucket,
                              const json_t *object)
{
	enum { FILE_PATH_ID = 2147483546 };
	_cleanup_json_ json_t *path = json_stringn_nocheck(data->path.p, data->path.len);
	json_t *file = json_pack("{s:i, s:o, s:s, s:o, s:O, s:O, s:[{s:i, s:O}], s:[{s:i, s:O}]}",
	                         "134", LAKE_POSITIONS, "100", lake_object_path(t, bucket, object),
	                         "101", "PARQUET", "102", partition_of(t, spec, data), "103",
	                         data_get(object, "marks.deleted"), "104",
	                         json_object_get(object, "bytes"), "125", "126", FILE_PATH_ID,
	                         "127", path, "128", "129", FILE_PATH_ID, "130", path);
	json_object_update_new(file, json_pack("{s:[], s:[], s:[]}", "108", "109", "110"));
	return json_pack("{s:i, s:I, s:o}", "0", LAKE_ADDED, "1", (json_int_t)snapshot, "2", file);
}

/* What the entry inherited from its manifest becomes explicit. */
json_t *lake_entry_copy(const struct lake_table *t, const json_t *listed,
                        const struct lake_item *whole, size_t at, int64_t deleted_by)
{
	const struct lake_entry *e = &whole->entries.v[at];
	json_t *entry = avro_json(whole->rows.v[at]);
	int64_t sequence = data_get_int(listed, LIST_SEQUENCE, 0),
		added_by = data_get_int(entry, "1", data_get_int(listed, LIST_SNAPSHOT, 0));
	json_object_set_new(json_object_get(entry, "2"), "102",
	                    partition_of(t, lake_spec(t, data_get_int(listed, LIST_SPEC, 0)), e));
	json_object_update_new(entry,
	                       json_pack("{s:i, s:I, s:I, s:I}", "0",
	                                 deleted_by ? LAKE_DELETED : LAKE_EXISTING, "1",
	                                 (json_int_t)(deleted_by ? deleted_by : added_by), "3",
	                                 (json_int_t)data_get_int(entry, "3", sequence), "4",
	                                 (json_int_t)data_get_int(entry, "4", sequence)));
	return entry;
}

static json_t *summary_of(const struct lake_table *t, const json_t *of_spec, const json_t *entries)
{
	autofree char *path = xasprintf("2.102.%d", (int)data_get_int(of_spec, "field-id", 0));
	struct types_type type = lake_transform(t, of_spec).to;
	struct datum low = { .known = false }, high = low;
	bool nulls = false;
	DATA_EACH(entry, entries) {
		const json_t *value = data_get(entry, path);
		struct datum d = json_is_string(value)
		                         ? datum_decode(type, data_str(value))
		                         : (struct datum){ .number = json_integer_value(value),
			                                   .known = true };
		nulls |= !value;
		low = value && (!low.known || datum_compare(d, low) < 0) ? d : low;
		high = value && (!high.known || datum_compare(d, high) > 0) ? d : high;
	}
	return json_pack("{s:i, s:o*, s:o*}", LIST_HAS_NULL, nulls, LIST_LOWER,
	                 low.known ? encoded(type, low) : NULL, LIST_UPPER,
	                 high.known ? encoded(type, high) : NULL);
}

static void add_counts(const json_t *entries, json_t *listed)
{
	static const char *const ids[][2] = { [LAKE_EXISTING] = { LIST_EXISTING, "513" },
		                              [LAKE_ADDED] = { LIST_ADDED, LIST_ADDED_ROWS },
		                              [LAKE_DELETED] = { "506", "514" } };
	uint64_t files[ARRAY_LEN(ids)] = { 0 }, rows[ARRAY_LEN(ids)] = { 0 };
	DATA_EACH(entry, entries) {
		int64_t status = data_get_int(entry, "0", 0);
		files[status]++;
		rows[status] += (uint64_t)data_get_int(entry, "2.103", 0);
		if (status != LAKE_DELETED &&
		    data_get_int(entry, "3", INT64_MAX) <
		            data_get_int(listed, LIST_LEAST_SEQUENCE, INT64_MAX))
			json_object_set(listed, LIST_LEAST_SEQUENCE, json_object_get(entry, "3"));
	}
	for (size_t i = 0; i < ARRAY_LEN(ids); i++)
		json_object_update_new(listed,
		                       json_pack("{s:I, s:I}", ids[i][0], (json_int_t)files[i],
		                                 ids[i][1], (json_int_t)rows[i]));
}

/* == files =================================================================================================== */
/* schema and meta are stolen. *ret: its path and size, as a list has them. */
static int put(const struct lake_table *t, bool is_list, json_t *schema, json_t *meta,
               const json_t *rows, json_t **ret)
{
	_cleanup_buf_ struct buf file = BUF_INIT(METASTORE_BYTES_MAX);
	char uuid[FD_UUID];
	fd_random_uuid(uuid);
	autofree char *name = xasprintf("%s%s.avro", is_list ? "snap-" : "", uuid),
		      *path = metastore_metadata_path(t->metadata, name);
	json_object_set_new(meta, "format-version", json_string("2"));
	int rc = avro_write(schema, meta, rows, &file, t->m->err);
	json_decref(schema);
	json_decref(meta);
	if (rc == 0)
		rc = lake_keep_manifest(t, path, buf_str(&file), is_list);
	if (rc == 0)
		rc = metastore_put(t->m, path, buf_str(&file));
	if (rc == 0)
		*ret = json_pack("{s:s, s:I}", LIST_PATH, path, LIST_BYTES, (json_int_t)file.len);
	return rc;
}

struct lake_manifest_kind lake_manifest_kind_of(const json_t *listed)
{
	return (struct lake_manifest_kind){ data_get_int(listed, LIST_SPEC, 0),
		                            data_get_int(listed, LIST_CONTENT, LAKE_DATA) !=
		                                    LAKE_DATA };
}

int lake_manifest_write(const struct lake_table *t, int64_t snapshot,
                        struct lake_manifest_kind kind, const json_t *entries, json_t **ret_listed)
{
	const int spec_id = (int)kind.spec;
	const json_t *spec = lake_spec(t, spec_id);
	autofree char *schema = data_json_text(lake_current(t->metadata, "schemas", "schema-id",
	                                                    "current-schema-id")),
		      *fields = data_json_text(spec);
	int rc = put(t, false, manifest_schema(t, spec, kind.deletes),
	             json_pack("{s:s, s:s, s:o, s:o, s:s}", "schema", schema, "partition-spec",
	                       fields, "schema-id",
	                       json_sprintf("%d",
	                                    (int)data_get_int(t->metadata, "current-schema-id", 0)),
	                       "partition-spec-id", json_sprintf("%d", spec_id), "content",
	                       kind.deletes ? "deletes" : "data"),
	             entries, ret_listed);
	if (rc < 0)
		return rc;
	json_t *summaries = json_array();
	DATA_EACH(f, spec)
		json_array_append_new(summaries, summary_of(t, f, entries));
	add_counts(entries, *ret_listed);
	return json_object_update_new(*ret_listed,
	                              json_pack("{s:i, s:i, s:I, s:o}", LIST_SPEC, spec_id,
	                                        LIST_CONTENT, kind.deletes, LIST_SNAPSHOT,
	                                        (json_int_t)snapshot, LIST_PARTITIONS, summaries));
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
	return put(t, true,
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
