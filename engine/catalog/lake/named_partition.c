#include "engine/catalog/lake/named_partition.h"

#include "engine/catalog/lake/lake_priv.h"

/* Returns the value's spelling in manifests as a new string, or NULL if the text is invalid for the type. */
static json_t *spelled(struct types_type type, const char *text)
{
	_cleanup_buf_ struct buf out = BUF_INIT(AVRO_BYTES_MAX);
	const bool yes = strcasecmp(text, "true") == 0 || strcmp(text, "1") == 0,
		   no = strcasecmp(text, "false") == 0 || strcmp(text, "0") == 0;
	if (type.kind == TYPES_BOOLEAN && (yes || no))
		text = yes ? "true" : "false";
	const struct datum d = datum_parse(type, str_of(text));
	if (!d.known)
		return NULL;
	datum_print(type, d, &out);
	return json_string(buf_cstr(&out));
}

static int add_column(const struct lake_table *t, const json_t *given, json_t *named)
{
	const char *name = data_text(given, "column");
	const json_t *column = field_by_name(t->fields, name);
	DATA_EACH(earlier, named)
		if (data_is(earlier, "column", data_text(column, "name")))
			return err_set(t->m->err, -EINVAL, "PARTITION names '%.200s' twice", name);
	if (data_is(column, "stored", "TIMESTAMPTZ"))
		return err_set(t->m->err, -ENOTSUP,
		               "PARTITION is not supported for the timestamptz column '%.200s'",
		               name);
	DATA_EACH(field, column ? lake_default_spec(t) : NULL) {
		if (!data_is(field, "transform", "identity") ||
		    data_get_int(field, "source-id", -1) != data_get_int(column, "id", 0))
			continue;
		json_t *value = spelled(lake_type(column), data_text(given, "value"));
		if (!value)
			return err_set(t->m->err, -EINVAL,
			               "'%.200s' is not a value of the partition column '%.200s'",
			               data_text(given, "value"), name);
		return json_array_append_new(named, json_pack("{s:s, s:s, s:i, s:o}", "column",
		                                              data_text(column, "name"), "field",
		                                              data_text(field, "name"), "at",
		                                              (int)field_at, "value", value));
	}
	return err_set(t->m->err, -EINVAL,
	               "it is not partitioned by the column '%.200s' itself; omit PARTITION to "
	               "write the partitions that receive rows",
	               name);
}

int lake_partition_named(const struct lake_table *t, const json_t *given, json_t **ret)
{
	_cleanup_json_ json_t *named = json_array();
	DATA_EACH(one, given) {
		if (!json_is_object(one))
			return err_set(t->m->err, -ENOTSUP,
			               "its partitions have no names; write PARTITION (column = "
			               "value), with a value other than NULL");
		if (add_column(t, one, named) < 0)
			return t->m->err->code;
	}
	*ret = TAKE_PTR(named);
	return 0;
}

int lake_partition_check(const struct lake_table *t, const json_t *named, const json_t *objects)
{
	DATA_EACH(object, objects)
		DATA_EACH(one, named)
			if (!json_equal(json_object_get(one, "value"),
			                json_array_get(json_object_get(object, "partition"),
			                               (size_t)data_get_int(one, "at", 0))))
				return err_set(t->m->err, -EINVAL,
				               "a row is not in the partition %.200s = '%.200s'",
				               data_text(one, "column"), data_text(one, "value"));
	return 0;
}

bool lake_partition_is_named(const json_t *named, const json_t *partition)
{
	DATA_EACH(one, named)
		if (!json_equal(json_object_get(one, "value"),
		                json_object_get(partition, data_text(one, "field"))))
			return false;
	return true;
}
