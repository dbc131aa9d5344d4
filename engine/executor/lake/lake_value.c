/* Converts a file's column to the column of an external table. */
#include "engine/executor/lake/lake.h"
#include "engine/common/formats/field.h"
#include "engine/common/formats/parquet.h"
#include "engine/common/formats/serde.h"
#include "engine/common/types/types.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

char *duck_quoted(const char *text, char quote)
{
	struct buf b = BUF_INIT(DUCK_SQL_MAX);
	buf_add_quoted(&b, text, quote);
	return buf_take(&b);
}

char *duck_lake_cast(const char *how, const char *from, const json_t *field)
{
	_cleanup_buf_ struct buf type = BUF_INIT(DUCK_SQL_MAX);
	struct xchg_column c = { 0 };
	if (xchg_type_parse(data_text(field, "type"), &c, NULL) == 0)
		(void)xchg_type_name(&c, &type);
	return xasprintf("%s(%s AS %s)", how, from, buf_cstr(&type));
}

char *duck_lake_zoned(const char *from, const json_t *zone, bool to_utc)
{
	autofree char *name = duck_quoted(data_str(zone).p, '\'');
	if (json_is_string(zone))
		return xasprintf("roost_shift_zone(CAST(%s AS TIMESTAMP), %s, %s)", from,
		                 to_utc ? name : "'UTC'", to_utc ? "'UTC'" : name);
	int east = (int)json_integer_value(zone);
	return east ? xasprintf("(%s %c to_seconds(%d))", from, to_utc ? '-' : '+', east)
	            : xstrdup(from);
}

char *duck_lake_opaque(const char *from)
{
	return xasprintf("list_transform([%s], lambda __v: __v)[1]", from);
}

static bool is_trusted(const json_t *stored)
{
	return !json_object_get(stored, "unordered") && !json_object_get(stored, "uncounted");
}

char *duck_lake_guarded(const json_t *stored, const char *from)
{
	return is_trusted(stored) ? xstrdup(from) : duck_lake_opaque(from);
}

char *duck_lake_wide(const json_t *stored, const char *bytes)
{
	return xasprintf("roost_lake_decimal(%s, %lld)", bytes,
	                 (long long)data_get_int(stored, "wide", 0));
}

/* The last of equal keys counts. */
char *duck_lake_member(const char *object, const char *name, const json_t *format)
{
	const char *mapped =
		json_string_value(json_object_get(json_object_get(format, "mapping"), name));
	const char *fold = data_get_bool(format, "exact", false) ? "" : "lower";
	autofree char *text = duck_quoted(mapped ? mapped : name, '\'');
	autofree char *keys =
		xasprintf("list_transform(json_keys(%s), lambda k: %s(k))", object, fold);
	autofree char *dotted = !mapped && data_get_bool(format, "dots", false)
	                                ? xasprintf("list_position(list_transform(%s, lambda k: "
	                                            "replace(k, '.', '_')), %s(%s))",
	                                            keys, fold, text)
	                                : xstrdup("NULL");
	return xasprintf(
		"json_extract(%s, '$.*')[coalesce(-list_position(list_reverse(%s), %s(%s)), %s)]",
		object, keys, fold, text, dotted);
}

static void become(char **sql, char *next)
{
	free(*sql);
	*sql = next;
}

/* == single values =========================================================================================== */
static char *of_text(const json_t *field, const char *from, const json_t *format)
{
	struct types_type type = types_parse(data_text(field, "type"));
	enum serde_kind kind = serde_kind_of(format);
	autofree char *patterns = duck_quoted(data_text(format, "timestamps"), '\'');
	if (types_kind_of(data_text(field, "type")) == TYPES_VARBINARY)
		return xasprintf(format                         ? "try(from_base64(%s))"
		                 : json_object_get(field, "id") ? "unhex(%s)"
		                                                : "encode(%s)",
		                 from);
	if (!format)
		return xstrdup(from);
	if (type.kind == TYPES_BOOLEAN)
		return xasprintf(
			"CASE lower(%s) WHEN 'true' THEN true WHEN 'false' THEN false %s END", from,
			data_get_bool(format, "booleans", kind == SERDE_OPENCSV)
				? "WHEN 't' THEN true WHEN '1' THEN true WHEN 'f' THEN false WHEN "
				  "'0' THEN false"
				: "");
	if (type.kind == TYPES_DATETIME)
		return xasprintf("roost_serde_timestamp(%s, %d, %s)", from, kind, patterns);
	if (type.kind == TYPES_DATE || types_is_integer(type))
		return xasprintf("roost_serde_%s(%s, %d)",
		                 type.kind == TYPES_DATE ? "date" : "integer", from, kind);
	return xasprintf(type.kind == TYPES_VARCHAR
	                         ? "%s"
	                         : "replace(%s, '_', '?')" /* DuckDB reads 1_0 as 10 */,
	                 from);
}

/* The writer's wall clock. Java knows no transitions before 1900. */
static char *of_orc_zone(const char *from, const json_t *zone)
{
	autofree char *base = duck_lake_zoned("'2015-01-01'", zone, true);
	autofree char *instant =
		xasprintf("roost_orc_instant(%s + (%s - TIMESTAMP '2015-01-01'))", from, base);
	autofree char *local = duck_lake_zoned(instant, zone, false);
	return xasprintf("if(%s < TIMESTAMP '1900-01-01', roost_orc_instant(%s), %s)", from, from,
	                 local);
}

static char *of_stored(const json_t *field, const char *from, struct duck_lake_source s)
{
	char *sql = xstrdup(from);
	bool hive = !json_object_get(field,
	                             "id"); /* Iceberg's schema alone decides what a time means */
	const enum types_kind wanted = types_kind_of(data_text(field, "type"));
	const bool wide = json_object_get(s.stored, "wide");
	const char *bytes = s.depth && !s.decoded ? data_get_str(s.stored, "bytes_sql") : from;
	if (wide && bytes)
		become(&sql, duck_lake_wide(s.stored, bytes));
	if (wide && wanted == TYPES_BOOLEAN)
		become(&sql, xasprintf("CAST(%s AS DOUBLE)", sql));
	else if (wide && !bytes && wanted != TYPES_DOUBLE && wanted != TYPES_FLOAT)
		become(&sql,
		       xasprintf("if(%s IS NULL, NULL::VARCHAR, " DUCK_LAKE_NESTED_WIDE ")", sql));
	if (json_object_get(s.stored, "int96") && !s.decoded)
		become(&sql,
		       xasprintf("if(epoch_us(%1$s) BETWEEN %2$lld AND %3$lld, %1$s, NULL)", sql,
		                 (long long)PARQUET_TIME_MIN, (long long)PARQUET_TIME_MAX));
	if (json_object_get(s.stored, "nanos"))
		become(&sql, xasprintf("roost_from_nanos(epoch_ns(%s))", sql));
	if (json_object_get(s.stored, "zone"))
		become(&sql, of_orc_zone(sql, json_object_get(s.stored, "zone")));
	if (hive && json_object_get(s.stored, "instant") && !json_object_get(field, "stored")) {
		become(&sql, duck_lake_cast("CAST", sql, s.stored));
		become(&sql, duck_lake_zoned(sql, s.zone, false));
	}
	if (hive && json_object_get(s.stored, "julian")) {
		become(&sql, xasprintf("roost_from_julian(CAST(%s AS TIMESTAMP))", sql));
		become(&sql, duck_lake_cast("CAST", sql, s.stored));
	}
	if (types_kind_of(data_text(s.stored, "type")) == TYPES_VARBINARY &&
	    types_kind_of(field_stored(field)) == TYPES_VARCHAR)
		become(&sql, xasprintf("roost_lake_utf8(%s)", sql));
	return sql;
}

static bool may_round(struct types_type from, struct types_type to)
{
	if (to.kind == TYPES_DATE)
		return from.kind == TYPES_DATETIME;
	if (to.kind == TYPES_FLOAT || to.kind == TYPES_DOUBLE)
		return types_is_integer(from);
	return (types_is_integer(to) || to.kind == TYPES_DECIMAL) &&
	       (from.kind == TYPES_FLOAT || from.kind == TYPES_DOUBLE ||
	        (from.kind == TYPES_DECIMAL && !to.scale && from.scale));
}

static char *unrounded(const json_t *field, const char *from, const json_t *stored)
{
	autofree char *to = duck_lake_cast("CAST", from, field),
		      *back = duck_lake_cast("CAST", to, stored);
	autofree char *why = xasprintf(
			      "column %s is %s, but a file stores it as %s with the value ",
			      data_text(field, "name"), data_text(field, "type"),
			      data_text(stored, "type")),
		      *message = duck_quoted(why, '\'');
	return xasprintf("CASE WHEN %1$s <> %2$s THEN error(%3$s || %2$s) ELSE %2$s END", back,
	                 from, message);
}

/* Returns the SQL for the text of a quoted JSON value. In a string column, a number keeps its digits as they are written. */
static char *unquoted(const char *from, struct types_type type)
{
	return xasprintf("list_transform([CAST(%s AS VARCHAR)], lambda __q: CASE WHEN "
	                 "starts_with(__q, '\"n') THEN %s WHEN starts_with(__q, '\"') THEN "
	                 "roost_json_string(roost_json_unquote(__q), '$') WHEN __q <> 'null' THEN "
	                 "roost_json_unquote(__q) END)[1]",
	                 from,
	                 type.kind == TYPES_VARCHAR
	                         ? "__q[3:-2]"
	                         : "roost_json_build('=t', roost_json_unquote(__q))");
}

static char *plain(const json_t *field, const char *from, struct duck_lake_source s)
{
	const struct types_type type = types_parse(data_text(field, "type"));
	autofree char *sql =
		s.quoted ? unquoted(from, type)
			 : xasprintf(s.json ? "json_extract_string(%s, '$')" : "%s", from);
	become(&sql, s.stored ? of_stored(field, sql, s) : of_text(field, sql, s.format));
	if (s.exact && may_round(types_parse(data_text(s.stored, "type")), type))
		become(&sql, unrounded(field, sql, s.stored));
	if (s.stored && type.kind == TYPES_DECIMAL256)
		become(&sql, xasprintf("roost_decimal_pack(CAST(%s AS VARCHAR), %d, %d, 1)", sql,
		                       type.precision, type.scale));
	if (data_is(field, "stored", "UUID") || data_is(field, "stored", "TIME"))
		become(&sql, xasprintf("CAST(%s AS %s)", sql, field_stored(field)));
	become(&sql, duck_lake_cast(s.stored ? "CAST" : "TRY_CAST", sql, field));
	/* Writers of columnar files enforce the length themselves. */
	if (s.format && json_object_get(field, "length"))
		become(&sql, xasprintf("left(%s, %d)", sql, (int)data_get_int(field, "length", 0)));
	if (json_object_get(field, "padded"))
		become(&sql, xasprintf("rtrim(%s, ' ')", sql));
	return duck_lake_zoned(sql, data_is(field, "stored", "TIMESTAMPTZ") ? s.zone : NULL, false);
}

char *duck_lake_absent(const json_t *field, struct duck_lake_source source)
{
	const json_t *value = json_object_get(field, "default");
	if (!value || json_is_null(value))
		return duck_lake_cast("CAST", "NULL", field);
	autofree char *text = data_json_text(value), *literal = duck_quoted(text, '\''),
		      *json = xasprintf("json(%s)", literal);
	return duck_lake_value(field, json,
	                       (struct duck_lake_source){
				       .zone = source.zone, .json = true, .depth = source.depth });
}

/* == nested values =========================================================================================== */
static struct duck_lake_source below(struct duck_lake_source s, const json_t *stored)
{
	s.stored = stored;
	s.depth++;
	return s;
}

static char *of_member(const json_t *kid, const char *from, struct duck_lake_source s)
{
	const json_t *stored = field_match(field_kids(s.stored), kid);
	if (s.stored && !stored)
		return duck_lake_absent(kid, s);
	autofree char *called = duck_quoted(data_text(stored, "name"), '\'');
	/* An Iceberg default names members by their ids, and may leave them to their own defaults. */
	bool by_id = !s.stored && json_object_get(kid, "id");
	autofree char *member = s.stored ? xasprintf("struct_extract(%s, %s)", from, called)
	                        : by_id  ? xasprintf("json_extract(%s, '/%d')", from,
	                                             (int)data_get_int(kid, "id", 0))
	                                 : duck_lake_member(from, data_text(kid, "name"), s.format);
	autofree char *value = duck_lake_value(kid, member, below(s, stored)),
		      *own = by_id ? duck_lake_absent(kid, s) : NULL;
	return by_id ? xasprintf("coalesce(%s, %s)", value, own) : TAKE_PTR(value);
}

static char *of_struct(const json_t *field, const char *from, struct duck_lake_source s)
{
	struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_addf(&sql,
	               s.stored ? "CASE WHEN %s IS NOT NULL THEN {"
	                        : "CASE WHEN json_type(%s) = 'OBJECT' THEN {",
	               from);
	DATA_EACH(kid, field_kids(field)) {
		autofree char *value = of_member(kid, from, s);
		duck_ident(&sql, data_text(kid, "name"));
		(void)buf_addf(&sql, ": %s, ", value);
	}
	(void)buf_adds(&sql, "} END");
	return buf_take(&sql);
}

/* Appends the supplied lists inside a stored FIELD to the n arguments of list_zip(), and replaces each with its part of `item`. */
static void zip_supplied(json_t *stored, const char *item, struct buf *arguments, int *n)
{
	DATA_EACH(kid, field_kids(stored))
		zip_supplied(kid, item, arguments, n);
	if (!json_object_get(stored, "bytes_sql"))
		return;
	(void)buf_addf(arguments, ", %s", data_text(stored, "bytes_sql"));
	json_object_set_new(stored, "bytes_sql", json_sprintf("%s[%d]", item, ++*n));
}

/* A list of the field's kid number i. */
static char *each(const json_t *field, size_t i, char *list /* taken over */,
                  struct duck_lake_source s)
{
	_cleanup_buf_ struct buf supplied = BUF_INIT(DUCK_SQL_MAX);
	_cleanup_json_ json_t *stored = json_deep_copy(json_array_get(field_kids(s.stored), i));
	autofree char *from = list, *item = xasprintf("__item%d", s.depth);
	zip_supplied(stored, item, &supplied, &(int){ 1 });
	if (supplied.len)
		become(&from, xasprintf("if(%1$s IS NULL, NULL, list_zip(%1$s%2$s))", from,
		                        buf_cstr(&supplied)));
	autofree char *own = xasprintf("%s%s", item, supplied.len ? "[1]" : "");
	autofree char *value =
		duck_lake_value(json_array_get(field_kids(field), i), own, below(s, stored));
	return xasprintf("list_transform(%s, lambda %s: %s)", from, item, value);
}

static char *of_list(const json_t *field, const char *from, struct duck_lake_source s)
{
	if (serde_kind_of(s.format) != SERDE_OPENX)
		return each(field, 0, xasprintf(s.stored ? "%s" : "TRY_CAST(%s AS JSON[])", from),
		            s);
	/* A single value is an array of one. */
	return each(field, 0,
	            xasprintf("list_transform([%s], lambda j: CASE WHEN json_type(j) = 'ARRAY' "
	                      "THEN json_extract(j, '$[*]') WHEN "
	                      "json_extract_string(roost_json_unquote(j), '$') <> '' "
	                      "THEN [j] END)[1]",
	                      from),
	            s);
}

static char *map_side(const json_t *field, const char *from, struct duck_lake_source s, size_t i)
{
	const char *side = i ? "values" : "keys";
	return each(
		field, i,
		s.stored ? xasprintf("map_%s(%s)", side, from)
		: json_object_get(field, "id")
			? xasprintf("json_extract(%s, '$.%s[*]')", from, side)
			: xasprintf(i ? "json_extract(%s, '$.*')"
	                            : s.quoted
	                                    ? "list_transform(json_keys(%s), lambda k: "
	                                      "roost_json_quote(to_json(k)))"
	                                    : "list_transform(json_keys(%s), lambda k: to_json(k))",
	                            from),
		s);
}

static char *of_map(const json_t *field, const char *from, struct duck_lake_source s)
{
	autofree char *keys = map_side(field, from, s, 0), *values = map_side(field, from, s, 1);
	if (s.stored)
		return xasprintf("map(%s, %s)", keys, values);
	/* Keys may have become NULL or equal in their conversion. */
	return xasprintf("CASE WHEN json_type(%s) = 'OBJECT' THEN list_transform([{k: %s, v: %s}], "
	                 "lambda __m: map_from_entries(list_filter(list_zip(__m.k, __m.v), lambda "
	                 "__e, __i: __m.k[__i] IS NOT NULL AND NOT list_contains(__m.k[__i + 1:], "
	                 "__m.k[__i]))))[1] END",
	                 from, keys, values);
}

/* == text that does not parse ================================================================================ */
static char *text_of(const char *from, struct duck_lake_source s)
{
	_cleanup_json_ json_t *as_text = field_new(STR_LIT(""), "VARCHAR");
	return plain(as_text, from, s);
}

/* A blank field is NULL. */
static char *text_if(const char *failed, const char *text)
{
	return xasprintf("CASE WHEN (%1$s) AND trim(%2$s) NOT IN ('', '\\N') THEN %2$s END", failed,
	                 text);
}

/* Hive reads an integer without its fraction, so such a text counts although it has a value. */
static char *unparsed_leaf(const json_t *field, const char *from, struct duck_lake_source s)
{
	const struct types_type type = types_parse(data_text(field, "type"));
	if (type.kind == TYPES_VARCHAR || type.kind == TYPES_VARBINARY)
		return xstrdup("NULL::VARCHAR");
	autofree char *value = plain(field, from, s), *text = text_of(from, s);
	autofree char *failed =
		types_is_integer(type)
			? xasprintf("(%1$s) IS NULL OR (%1$s) <> TRY_CAST(%2$s AS DOUBLE)", value,
	                            text)
			: xasprintf("(%s) IS NULL", value);
	return text_if(failed, text);
}

static char *unparsed_nested(const json_t *field, const char *from, struct duck_lake_source s)
{
	const bool is_list = data_is(field, "kind", "list");
	/* OpenX reads a single value as an array of one. */
	autofree char *is_misshapen =
		is_list && serde_kind_of(s.format) == SERDE_OPENX
			? xstrdup("false")
			: xasprintf("json_type(%s) <> '%s'", from, is_list ? "ARRAY" : "OBJECT");
	autofree char *text = text_of(from, s), *whole = text_if(is_misshapen, text);
	struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	(void)buf_addf(&sql, "coalesce(%s", whole);
	DATA_EACH(kid, field_kids(field)) {
		const bool is_member = data_is(field, "kind", "struct");
		autofree char *part = is_member ? of_member(kid, from, s)
		                      : is_list ? of_list(field, from, s)
		                                : map_side(field, from, s, kid_at);
		(void)buf_addf(&sql, ", %s(%s)", is_member ? "" : "list_any_value", part);
	}
	(void)buf_addc(&sql, ')');
	return buf_take(&sql);
}

/* == any value =============================================================================================== */
static bool is_same_type(const json_t *field, const json_t *stored, bool decoded)
{
	static const char *const converted[] = { "instant", "zone",  "julian",
		                                 "nanos",   "int96", "wide" };
	bool alike = !json_object_get(field, "stored") && !json_object_get(field, "padded") &&
	             data_is(stored, "type", data_text(field, "type"));
	for (size_t i = 0; i < ARRAY_LEN(converted); i++)
		alike = alike && !json_object_get(stored, converted[i]);
	DATA_EACH(kid, field_kids(field)) {
		const json_t *there = json_array_get(field_kids(stored), kid_at);
		alike = alike && is_same_type(kid, there, decoded) &&
		        (decoded || is_trusted(there)) &&
		        (!data_is(field, "kind", "struct") ||
		         field_match(field_kids(stored), kid) == there);
	}
	return alike;
}

const char *duck_lake_unsupported(const json_t *field)
{
	const char *type = data_get_str(field, "unsupported");
	DATA_EACH(kid, field_kids(field))
		type = type ? type : duck_lake_unsupported(kid);
	return type;
}

enum duck_lake_conversion duck_lake_conversion(const json_t *field, const json_t *stored)
{
	const bool hive = !json_object_get(field, "id"),
		   zoned = data_is(field, "stored", "TIMESTAMPTZ");
	if (duck_lake_unsupported(field))
		return DUCK_LAKE_COMPUTE;
	if (field_kids(field) || field_kids(stored))
		return is_same_type(field, stored, true) ? DUCK_LAKE_CAST : DUCK_LAKE_COMPUTE;
	if ((json_object_get(field, "stored") && !zoned) || json_object_get(field, "padded") ||
	    json_object_get(stored, "zone") || json_object_get(stored, "wide") ||
	    (hive && json_object_get(stored, "julian")))
		return DUCK_LAKE_COMPUTE;
	return zoned || (hive && json_object_get(stored, "instant")) ? DUCK_LAKE_LOCALIZE
	                                                             : DUCK_LAKE_CAST;
}

/* Without trailing zeros, like the text of the DOUBLE that it replaces. */
static char *supplied_text(const json_t *stored)
{
	autofree char *text = duck_lake_wide(stored, data_text(stored, "bytes_sql"));
	return xasprintf("regexp_replace(%s, '(\\.\\d+?)0+$', '\\1')", text);
}

char *duck_lake_value(const json_t *field, const char *from, struct duck_lake_source source)
{
	if (source.only_wide && !field_has_mark(source.stored, "bytes_sql"))
		return xstrdup(from);
	if (source.only_wide && !field_kids(source.stored))
		return supplied_text(source.stored);
	if (json_object_get(source.stored, "untyped"))
		return duck_lake_cast("CAST", "NULL", field);
	autofree char *guarded = duck_lake_guarded(source.decoded ? NULL : source.stored, from);
	from = guarded;
	if (!field_kids(field) ||
	    (source.stored && (is_same_type(field, source.stored, source.decoded) ||
	                       !data_is(source.stored, "kind", data_text(field, "kind")))))
		return (source.unparsed ? unparsed_leaf : plain)(field, from, source);
	source.json = !source.stored;
	if (source.unparsed)
		return unparsed_nested(field, from, source);
	return (data_is(field, "kind", "struct") ? of_struct
	        : data_is(field, "kind", "list") ? of_list
	                                         : of_map)(field, from, source);
}
