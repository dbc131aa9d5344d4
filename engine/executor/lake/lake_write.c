/* The Iceberg metadata of a Parquet data file. */
#include "engine/executor/lake/lake.h"
#include "engine/executor/functions/values.h"
#include "engine/common/formats/datum.h"
#include "engine/common/formats/field.h"
#include "lib/data/json.h"

static char *stored(const json_t *field, const char *from, const json_t *zone, int depth);

static char *each(const json_t *field, size_t kid, const char *function, const char *from,
                  const json_t *zone, int depth)
{
	autofree char *item = xasprintf("__item%d", depth),
		      *value =
			      stored(json_array_get(field_kids(field), kid), item, zone, depth + 1);
	return xasprintf("list_transform(%s(%s), lambda %s: %s)", function, from, item, value);
}

static char *stored(const json_t *field, const char *from, const json_t *zone, int depth)
{
	if (!json_object_get(field, "stored"))
		return xstrdup(from);
	if (!field_kids(field)) {
		bool zoned = data_is(field, "stored", "TIMESTAMPTZ");
		autofree char *utc = duck_lake_zoned(from, zoned ? zone : NULL, true);
		return xasprintf("CAST(%s AS %s)", utc,
		                 zoned                              ? "TIMESTAMPTZ"
		                 : data_is(field, "stored", "UUID") ? "UUID"
		                                                    : "TIME");
	}
	if (data_is(field, "kind", "list"))
		return each(field, 0, "", from, zone, depth);
	if (data_is(field, "kind", "map")) {
		autofree char *keys = each(field, 0, "map_keys", from, zone, depth),
			      *values = each(field, 1, "map_values", from, zone, depth);
		return xasprintf("map(%s, %s)", keys, values);
	}
	_cleanup_buf_ struct buf all = BUF_INIT(DUCK_SQL_MAX);
	DATA_EACH(kid, field_kids(field)) {
		autofree char *name = duck_quoted(data_text(kid, "name"), '\''),
			      *member = xasprintf("struct_extract(%s, %s)", from, name);
		autofree char *value = stored(kid, member, zone, depth);
		(void)buf_addf(&all, "%s: %s, ", name, value);
	}
	return xasprintf("CASE WHEN %s IS NOT NULL THEN {%s} END", from, buf_cstr(&all));
}

static char *column(const json_t *lake, const json_t *field)
{
	autofree char *name = duck_quoted(data_text(field, "name"), '"');
	autofree char *value = stored(field, name, json_object_get(lake, "zone"), 0);
	if (!json_object_get(field, "copy"))
		return TAKE_PTR(value);
	autofree char *copy = duck_quoted(data_text(field, "copy"), '"'),
		      *unchanged = stored(field, copy, NULL, 0);
	return xasprintf("CASE WHEN %s IS NULL THEN %s ELSE %s END", copy, value, unchanged);
}

/* A condition that is true if a required field, element or value inside `from` is NULL; NULL if there is none. */
static char *lacks_required(const json_t *field, const char *from, int depth)
{
	_cleanup_buf_ struct buf any = BUF_INIT(DUCK_SQL_MAX);
	bool record = data_is(field, "kind", "struct");
	DATA_EACH(kid, field_kids(field)) {
		autofree char *name = duck_quoted(data_text(kid, "name"), '\'');
		autofree char *item = record ? xasprintf("struct_extract(%s, %s)", from, name)
		                             : xasprintf("__item%d", depth);
		autofree char *inside = lacks_required(kid, item, depth + 1);
		bool required = data_get_bool(kid, "required", false);
		if (!required && !inside)
			continue;
		autofree char *test = xasprintf("(%s IS NULL OR %s)", required ? item : "0",
		                                inside ? inside : "false");
		(void)buf_adds(&any, any.len ? " OR " : "");
		if (record)
			(void)buf_adds(&any, test);
		else
			(void)buf_addf(&any, "len(list_filter(%s(%s), lambda %s: %s)) > 0",
			               data_is(field, "kind", "list") ? ""
			               : kid_at                       ? "map_values"
			                                              : "map_keys",
			               from, item, test);
	}
	return any.len ? xasprintf("(%s IS NOT NULL AND (%s))", from, buf_cstr(&any)) : NULL;
}

static char *checked_column(const json_t *lake, const json_t *field)
{
	autofree char *name = duck_quoted(data_text(field, "name"), '"'),
		      *lacks = lacks_required(field, name, 0), *value = column(lake, field);
	autofree char *why = xasprintf("Column '%s' has a required field, element or value, which "
	                               "cannot be null",
	                               data_text(field, "name")),
		      *message = duck_quoted(why, '\'');
	return lacks ? xasprintf("CASE WHEN %s THEN error(%s) ELSE %s END", lacks, message, value)
	             : TAKE_PTR(value);
}

void duck_lake_select(struct buf *sql, const json_t *lake)
{
	DATA_EACH(field, field_kids(lake)) {
		autofree char *value = checked_column(lake, field);
		(void)buf_addf(sql, "%s %s AS ", field_at ? "," : "SELECT", value);
		duck_ident(sql, data_text(field, "name"));
	}
}

void duck_lake_part(struct buf *sql, const json_t *lake)
{
	(void)buf_adds(sql, "CAST(to_json([");
	DATA_EACH(p, json_object_get(lake, "partitions")) {
		const json_t *field = field_by_name(field_kids(lake), data_text(p, "column"));
		autofree char *how = duck_quoted(data_text(p, "transform"), '\''),
			      *type = duck_quoted(data_text(field, "type"), '\'');
		autofree char *value =
			data_is(p, "transform", "void") ? xstrdup("NULL") : column(lake, field);
		(void)buf_addf(sql, "roost_transform(%s, %s, CAST(%s AS VARCHAR)), ", how, type,
		               value);
	}
	(void)buf_adds(sql, "]) AS VARCHAR)");
}

void duck_lake_ids(struct buf *sql, const json_t *fields)
{
	DATA_EACH(field, fields) {
		duck_ident(sql, data_text(field, "name"));
		(void)buf_addf(sql, ": {__duckdb_field_id: %d, ",
		               (int)data_get_int(field, "id", 0));
		duck_lake_ids(sql, field_kids(field));
		(void)buf_adds(sql, "}, ");
	}
}

int duck_lake_bounds(struct duck_session *s, json_t *object, struct err *err)
{
	autofree char *text = NULL;
	json_t *bounds = NULL;
	int rc = duck_call(s,
	                   "SELECT CAST(json_group_object(name, b) AS VARCHAR) FROM (SELECT "
	                   "path_in_schema AS name, json_object("
	                   "'nulls', CASE WHEN count(stats_null_count) = count(*) THEN "
	                   "CAST(sum(stats_null_count) AS BIGINT) END, "
	                   "'min', list(stats_min_value), 'max', list(stats_max_value)) AS b FROM "
	                   "parquet_metadata(?) GROUP BY 1)",
	                   data_text(object, "path"), &text, err);
	if (rc == 0 &&
	    data_json_parse(str_of(text), &bounds, NULL) < 0) /* a text with a zero byte */
		bounds = json_object();
	json_object_set_new(object, "bounds", bounds);
	return rc;
}

static bool transform(const struct duck_vector *args, idx_t at, const struct duck_vector *out)
{
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	autofree char *type = str_dup(duck_text_at(&args[1], at));
	struct datum_transform how =
		datum_transform_of(duck_text_at(&args[0], at), types_parse(type));
	struct str value = duck_text_at(&args[2], at);
	struct datum d = datum_transformed(&how, datum_parse(how.from, value));
	if (!d.known || memchr(value.p, '\0', value.len))
		return duck_refuse("No partition can hold the value %.*s", STR_ARG(value));
	datum_print(how.to, d, &text);
	return duck_put_text(out, at, buf_str(&text));
}

duckdb_state duck_lake_register(duckdb_connection con)
{
	static const struct duck_function f = { "roost_transform",
		                                transform,
		                                DUCKDB_TYPE_VARCHAR,
		                                { DUCKDB_TYPE_VARCHAR, DUCKDB_TYPE_VARCHAR,
		                                  DUCKDB_TYPE_VARCHAR } };
	return duck_functions_add(con, &f, 1);
}
