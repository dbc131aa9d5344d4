#include "engine/catalog/lake/iceberg_types.h"

#include "engine/catalog/lake/lake_priv.h"

static char *plain_type(const json_t *field, bool hive)
{
	static const char *const names[TYPES_N] = { [TYPES_BOOLEAN] = "boolean",
		                                    "int",
		                                    "int",
		                                    "int",
		                                    "long",
		                                    [TYPES_FLOAT] = "float",
		                                    "double",
		                                    [TYPES_DATE] = "date",
		                                    "timestamp",
		                                    "string",
		                                    "binary" };
	struct types_type type = lake_type(field);
	if (type.kind == TYPES_DECIMAL)
		return xasprintf("decimal(%d,%s%d)", type.precision, hive ? "" : " ", type.scale);
	if (!hive && data_is(field, "stored", "TIMESTAMPTZ"))
		return xstrdup("timestamptz");
	if (!names[type.kind])
		return NULL;
	return xstrdup(hive && type.kind == TYPES_BIGINT ? "bigint" : names[type.kind]);
}

/* CHAR becomes a string, which is not padded. False: Iceberg has no such type. */
static bool adapt(json_t *field)
{
	(void)json_object_del(field, "padded");
	DATA_EACH(kid, field_kids(field))
		if (!adapt(kid))
			return false;
	autofree char *plain = field_kids(field) ? NULL : plain_type(field, false);
	return field_kids(field) || plain;
}

/* Metastores display this type to users. Types that Hive lacks are shown as strings. */
static void hive_type(const json_t *field, struct buf *out)
{
	if (!field_kids(field)) {
		autofree char *plain = plain_type(field, true);
		(void)buf_adds(out, plain ? plain : "string");
		return;
	}
	(void)buf_adds(out, data_is(field, "kind", "list") ? "array" : data_text(field, "kind"));
	DATA_EACH(kid, field_kids(field)) {
		(void)buf_addc(out, kid_at ? ',' : '<');
		if (data_is(field, "kind", "struct"))
			(void)buf_addf(out, "%s:", data_text(kid, "name"));
		hive_type(kid, out);
	}
	(void)buf_addc(out, '>');
}

json_t *lake_iceberg_type(const json_t *field, int *last_id)
{
	int id = *last_id + 1;
	if (!field_kids(field)) {
		autofree char *plain = plain_type(field, false);
		return json_string(plain);
	}
	_cleanup_json_ json_t *kids = json_array();
	*last_id += (int)json_array_size(field_kids(field));
	DATA_EACH(kid, field_kids(field))
		json_array_append_new(kids,
		                      json_pack("{s:i, s:s, s:b, s:s*, s:o}", "id",
		                                id + (int)kid_at, "name", data_text(kid, "name"),
		                                "required", data_get_bool(kid, "required", false),
		                                "doc", data_get_str(kid, "doc"), "type",
		                                lake_iceberg_type(kid, last_id)));
	if (data_is(field, "kind", "list"))
		return json_pack("{s:s, s:i, s:O, s:b}", "type", "list", "element-id", id,
		                 "element", data_get(kids, "0.type"), "element-required", 0);
	if (data_is(field, "kind", "map"))
		return json_pack("{s:s, s:i, s:O, s:i, s:O, s:b}", "type", "map", "key-id", id,
		                 "key", data_get(kids, "0.type"), "value-id", id + 1, "value",
		                 data_get(kids, "1.type"), "value-required", 0);
	return json_pack("{s:s, s:O}", "type", "struct", "fields", kids);
}

/* A DATETIME becomes a timestamptz where the FIELD `like` has one.
 * NOLINTNEXTLINE(misc-no-recursion): FIELD_DEPTH_MAX */
static void take_instants(json_t *field, const json_t *like)
{
	if (data_is(like, "stored", "TIMESTAMPTZ") && lake_type(field).kind == TYPES_DATETIME)
		json_object_set_new(field, "stored", json_string("TIMESTAMPTZ"));
	DATA_EACH(kid, field_kids(field))
		take_instants(kid, json_array_get(field_kids(like), kid_at));
}

int lake_field_of_column(const json_t *column, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *field = NULL;
	const int rc = field_parse(str_of(data_text(column, "name")), data_text(column, "declared"),
	                           &field, err);
	if (rc < 0)
		return rc;
	if (!adapt(field))
		return err_set(err, -ENOTSUP, "column '%s' cannot have the type %s",
		               data_text(column, "name"), data_text(column, "declared"));
	take_instants(field, json_object_get(column, "instants"));
	json_object_update_new(field, json_pack("{s:b, s:s*}", "required",
	                                        !data_get_bool(column, "nullable", true), "doc",
	                                        data_get_str(column, "comment")));
	*ret = TAKE_PTR(field);
	return 0;
}

/* Glue and the Hive metastore accept only a short line. */
static bool is_shown(const char *doc)
{
	enum { COMMENT_MAX = 255 };
	size_t length = 0;
	while ((unsigned char)doc[length] >= ' ')
		length++;
	return length && length <= COMMENT_MAX && !doc[length];
}

json_t *lake_hive_columns(const json_t *fields)
{
	json_t *columns = json_array();
	DATA_EACH(field, fields) {
		_cleanup_buf_ struct buf type = BUF_INIT(FIELD_TYPE_MAX);
		const char *doc = data_text(field, "doc");
		hive_type(field, &type);
		json_array_append_new(columns,
		                      json_pack("{s:s, s:s, s:s*}", "name",
		                                data_text(field, "name"), "type", buf_cstr(&type),
		                                "doc", is_shown(doc) ? doc : NULL));
	}
	return columns;
}
