/* One column of an external table, from what a file has. */
#include "engine/executor/runtime/lake.h"
#include "engine/common/formats/field.h"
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
		return xasprintf("CAST(timezone(%s, CAST(%s AS TIMESTAMP%s)) AS TIMESTAMP)", name,
		                 from, to_utc ? "" : "TZ");
	int east = (int)json_integer_value(zone);
	return east ? xasprintf("(%s %c to_seconds(%d))", from, to_utc ? '-' : '+', east)
	            : xstrdup(from);
}

char *duck_lake_member(const char *object, const char *name)
{
	autofree char *text = duck_quoted(name, '\'');
	return xasprintf("json_extract(%s, '$.*')[list_position(list_transform(json_keys(%s), "
	                 "lambda k: lower(k)), lower(%s))]",
	                 object, object, text);
}

static char *plain(const json_t *field, const char *from, struct duck_lake_source s)
{
	bool bytes = data_is(s.stored, "type", "BLOB") && data_is(field, "type", "VARCHAR"),
	     text = !s.stored;
	autofree char *read =
		data_is(field, "stored", "UUID")   ? xasprintf("CAST(%s AS UUID)", from)
		: data_is(field, "stored", "TIME") ? xasprintf("CAST(%s AS TIME)", from)
		: bytes                            ? xasprintf("decode(%s)", from)
		: text && !s.delimiters            ? xasprintf("json_extract_string(%s, '$')", from)
		: text && s.depth                  ? xasprintf("nullif(%s, '\\N')", from)
						   : xstrdup(from);
	autofree char *decoded = text && data_is(field, "type", "BLOB")
	                                 ? xasprintf("try(from_base64(%s))", read)
	                                 : NULL;
	autofree char *value =
		duck_lake_cast(text ? "TRY_CAST" : "CAST", decoded ? decoded : read, field);
	return duck_lake_zoned(value, data_is(field, "stored", "TIMESTAMPTZ") ? s.zone : NULL,
	                       false);
}

static struct duck_lake_source below(struct duck_lake_source s, const json_t *stored)
{
	return (struct duck_lake_source){ s.zone, stored,
		                          s.delimiters ? s.delimiters + !!*s.delimiters : NULL,
		                          s.depth + 1 };
}

static char *split(const char *from, struct duck_lake_source s)
{
	return xasprintf("if(%s = '', [], string_split(nullif(%s, '\\N'), chr(%d)))", from, from,
	                 *s.delimiters);
}

static char *of_struct(const json_t *field, const char *from, struct duck_lake_source s)
{
	struct buf sql = BUF_INIT(DUCK_SQL_MAX);
	autofree char *items = s.delimiters ? split(from, s) : NULL;
	(void)buf_addf(&sql,
	               s.stored || items ? "CASE WHEN %s IS NOT NULL THEN {"
	                                 : "CASE WHEN json_type(%s) = 'OBJECT' THEN {",
	               items ? items : from);
	DATA_EACH(kid, field_kids(field)) {
		const json_t *stored = field_match(field_kids(s.stored), kid);
		autofree char *called = duck_quoted(data_text(stored, "name"), '\'');
		autofree char *member = s.stored ? xasprintf("struct_extract(%s, %s)", from, called)
		                        : items  ? xasprintf("%s[%zu]", items, kid_at + 1)
		                                 : duck_lake_member(from, data_text(kid, "name"));
		autofree char *value = s.stored && !stored
		                               ? duck_lake_cast("CAST", "NULL", kid)
		                               : duck_lake_value(kid, member, below(s, stored));
		duck_ident(&sql, data_text(kid, "name"));
		(void)buf_addf(&sql, ": %s, ", value);
	}
	(void)buf_adds(&sql, "} END");
	return buf_take(&sql);
}

/* A list of the field's kid number i. */
static char *each(const json_t *field, size_t i, char *list /* taken over */,
                  struct duck_lake_source s)
{
	autofree char *from = list, *item = xasprintf("__item%d", s.depth);
	autofree char *value = duck_lake_value(json_array_get(field_kids(field), i), item,
	                                       below(s, json_array_get(field_kids(s.stored), i)));
	return xasprintf("list_transform(%s, lambda %s: %s)", from, item, value);
}

static char *of_map(const json_t *field, const char *from, struct duck_lake_source s, size_t i)
{
	if (s.stored)
		return each(field, i, xasprintf("map_%s(%s)", i ? "values" : "keys", from), s);
	if (!s.delimiters)
		return each(field, i,
		            xasprintf(i ? "map_values(TRY_CAST(%s AS MAP(VARCHAR, JSON)))"
		                        : "list_transform(json_keys(%s), lambda k: to_json(k))",
		                      from),
		            s);
	autofree char *pairs = split(from, s);
	s = below(s, NULL);
	return each(field, i,
	            xasprintf("list_transform(%s, lambda p: string_split(p, chr(%d))[%zu])", pairs,
	                      *s.delimiters, i + 1),
	            s);
}

static bool is_alike(const json_t *field, const json_t *stored)
{
	bool alike = !json_object_get(field, "stored") &&
	             data_is(stored, "type", data_text(field, "type"));
	DATA_EACH(kid, field_kids(field)) {
		const json_t *there = json_array_get(field_kids(stored), kid_at);
		alike = alike && is_alike(kid, there) &&
		        (!data_is(field, "kind", "struct") ||
		         field_match(field_kids(stored), kid) == there);
	}
	return alike;
}

char *duck_lake_value(const json_t *field, const char *from, struct duck_lake_source source)
{
	if (!field_kids(field) ||
	    (source.stored && (is_alike(field, source.stored) ||
	                       !data_is(source.stored, "kind", data_text(field, "kind")))))
		return plain(field, from, source);
	if (data_is(field, "kind", "struct"))
		return of_struct(field, from, source);
	if (data_is(field, "kind", "list"))
		return each(field, 0,
		            source.stored       ? xstrdup(from)
		            : source.delimiters ? split(from, source)
		                                : xasprintf("TRY_CAST(%s AS JSON[])", from),
		            source);
	autofree char *keys = of_map(field, from, source, 0),
		      *values = of_map(field, from, source, 1);
	return xasprintf("map(%s, %s)", keys, values);
}
