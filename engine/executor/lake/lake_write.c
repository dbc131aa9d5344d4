/* The Iceberg metadata of a Parquet data file. */
#include "engine/executor/lake/lake.h"
#include "engine/executor/functions/values.h"
#include "engine/executor/types/keys.h"
#include "engine/common/formats/field.h"
#include "lib/data/json.h"

#define PARTITION_FUNCTION "roost_lake_partition"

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

/* Returns a condition that is true if a required field, element or value inside `from` is NULL. Returns NULL if nothing is required. */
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

bool duck_lake_replace(struct buf *sql, const json_t *lake)
{
	bool any = false;
	DATA_EACH(field, field_kids(lake)) {
		if (!json_object_get(field, "stored"))
			continue;
		autofree char *value = column(lake, field);
		(void)buf_addf(sql, "%s%s AS ", any ? ", " : "SELECT * REPLACE (", value);
		duck_ident(sql, data_text(field, "name"));
		any = true;
	}
	(void)buf_adds(sql, any ? ") FROM " : "");
	return any;
}

void duck_lake_part(struct buf *sql, const json_t *lake)
{
	_cleanup_json_ json_t *transforms = json_array();
	_cleanup_buf_ struct buf values = BUF_INIT(DUCK_SQL_MAX);
	DATA_EACH(p, json_object_get(lake, "partitions")) {
		const json_t *field = field_by_name(field_kids(lake), data_text(p, "column"));
		autofree char *source = column(lake, field),
			      *value = data_is(p, "transform", "void")
		                               ? xstrdup("CAST(NULL AS INTEGER)")
		                               : duck_lake_cast("CAST", source, field);
		json_array_append_new(transforms, json_pack("[s, s]", data_text(p, "transform"),
		                                            data_text(field, "type")));
		(void)buf_addf(&values, ", %s", value);
	}
	autofree char *text = data_json_text(transforms), *literal = duck_quoted(text, '\'');
	(void)buf_addf(sql, PARTITION_FUNCTION "(%s%s)", literal, buf_cstr(&values));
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
	    data_json_parse(str_of(text), &bounds, NULL) < 0) /* A string bound has a zero byte. */
		bounds = json_object();
	json_object_set_new(object, "bounds", bounds);
	return rc;
}

/* Returns false if a value's result would overflow. */
static bool transform_column(const struct duck_keys *k, size_t column,
                             const struct datum_transform *how)
{
	struct datum *values = duck_keys_at(k, column, 0), source = { .known = false };
	for (size_t i = 0; how->kind != DATUM_IDENTITY && i < k->rows; i++) {
		const struct datum d = values[i];
		if (!d.known)
			continue;
		const bool repeats = i && source.known && values[i - 1].known && !d.text.p &&
		                     d.number == source.number;
		values[i] = repeats ? values[i - 1] : datum_transformed(how, d);
		if (!values[i].known)
			return false;
		source = d;
	}
	return true;
}

/* Truncation rounds down, which may leave the type's range. The manifest's bounds would then wrap, and hide all of its files. */
static bool fits_manifest(const struct datum_transform *how, struct datum d)
{
	const size_t bytes = how->to.kind == TYPES_DECIMAL  ? datum_decimal_bytes(how->to.precision)
	                     : how->to.kind == TYPES_BIGINT ? sizeof(int64_t)
	                                                    : sizeof(int32_t);
	return how->kind != DATUM_TRUNCATE || d.number >= 0 || !(~d.number >> (8 * bytes - 1));
}

/* The row's values as a JSON array, or NULL if the FE could not read one back, which `text` then has. */
static char *partition_of(const struct duck_keys *k, const struct datum_transform *how, size_t row,
                          struct buf *text)
{
	_cleanup_json_ json_t *values = json_array();
	for (size_t c = 0; c < k->n_columns; c++) {
		const struct datum d = *duck_keys_at(k, c, row);
		buf_reset(text);
		if (d.known &&
		    !(datum_print_exactly(how[c].to, d, text) && fits_manifest(&how[c], d)))
			return NULL;
		if (json_array_append_new(values,
		                          d.known ? json_string(buf_cstr(text)) : json_null()))
			return NULL;
	}
	return data_json_text(values);
}

/* The arguments are the JSON text of [[transform, type]…], and then the values. */
static void find_partitions(duckdb_function_info info, duckdb_data_chunk args, duckdb_vector out)
{
	_cleanup_(duck_keys_release) struct duck_keys k;
	duck_keys_read(&k, args);
	const struct duck_vector first = duck_vector_of(duckdb_data_chunk_get_vector(args, 0));
	const struct str given =
		k.rows && duck_is_valid(&first, 0) ? duck_text_at(&first, 0) : STR_LIT("");
	_cleanup_json_ json_t *transforms = json_loadb(given.p, given.len, 0, NULL);
	autofree struct datum_transform *how = xcalloc(k.n_columns + 1, sizeof(*how));
	for (size_t c = 0; c < k.n_columns; c++) {
		const json_t *pair = json_array_get(transforms, c);
		how[c] = datum_transform_of(str_of(data_text(pair, "0")),
		                            types_parse(data_text(pair, "1")));
		if (how[c].kind == DATUM_UNKNOWN || !transform_column(&k, c, &how[c])) {
			duckdb_scalar_function_set_error(info, "No partition can hold the value");
			return;
		}
	}
	duck_keys_match(&k);
	duckdb_string_t *results = duckdb_vector_get_data(out);
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
	for (size_t i = 0; i < k.rows; i++) {
		if (k.first[i] != i) {
			results[i] = results[k.first[i]];
			continue;
		}
		autofree char *partition = partition_of(&k, how, i, &text);
		if (!partition) {
			autofree char *why = xasprintf("No partition can hold the value %.200s",
			                               buf_cstr(&text));
			duckdb_scalar_function_set_error(info, why);
			return;
		}
		duckdb_vector_assign_string_element(out, i, partition);
	}
}

duckdb_state duck_lake_register(duckdb_connection con)
{
	return duck_variadic_register(con, PARTITION_FUNCTION, DUCKDB_TYPE_VARCHAR, NULL,
	                              find_partitions);
}
