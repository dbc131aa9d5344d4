/* Converts arrays, maps and structs leaf by leaf. DuckDB's own cast rounds, parses dates differently and matches fields only by
 * name, so it is used only for widening. */
#include <float.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/common/types/names.h"
#include "engine/parser/ast/convert.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/json_call.h"
#include "engine/parser/ast/real_cast.h"
#include "lib/data/json.h"

#define ITEM "__part"

static bool needs_help(const char *from, const char *to)
{
	struct types_type a = types_parse(from), b = types_parse(to);
	if (a.kind == TYPES_NULL || strcmp(from, to) == 0)
		return false;
	if (!a.nested || !b.nested) {
		enum types_way way = types_cast(a, b);
		return types_is_text(a) || types_is_text(b) || a.kind == TYPES_TIME ||
		       (way != TYPES_WIDER && way != TYPES_TRY) || a.kind == TYPES_BOOLEAN ||
		       a.kind == TYPES_DECIMAL256 || b.kind == TYPES_DECIMAL256 ||
		       ast_is_long_real_cast(a, b);
	}
	_cleanup_types_parts_ struct types_parts x = types_split(from, NULL),
						 y = types_split(to, NULL);
	for (size_t i = 0, at = 0; i < y.of.n && types_pair(&x, &y, i, &at); i++)
		if (needs_help(x.of.v[at].type, y.of.v[i].type) ||
		    (y.of.v[i].name && (at != i || strcmp(x.of.v[at].name, y.of.v[i].name) != 0)))
			return true;
	return false;
}

static void convert_parts(json_t *e, const char *from, const char *to, bool text);

/* text: the leaves were cut from a text, in which binary values have \xHH. */
static json_t *converted(json_t *e, const struct types_part *from, const struct types_part *to,
                         bool text)
{
	if (text && types_parse(to->type).kind == TYPES_VARBINARY) {
		json_t *decoded = ast_new_try_cast(json_deep_copy(e), "BLOB");
		return ast_new_coalesce(decoded, ast_new_call1("encode", e));
	}
	if (text && types_parse(to->type).nested && types_holds(to->type, TYPES_VARBINARY))
		convert_parts(e, from->type, to->type, true);
	else if (needs_help(from->type, to->type))
		plan_convert(e, types_parse(from->type), types_parse(to->type));
	return e;
}

static json_t *field(size_t at)
{
	return ast_new_call2("struct_extract_at", ast_new_parameter(ITEM),
	                     ast_new_int((int64_t)at + 1));
}

static json_t *each(json_t *list, json_t *body)
{
	return ast_new_call2("list_transform", list, ast_new_lambda(ITEM, body));
}

/* e is the only item of a list, so that it is computed once. */
static json_t *fields(json_t *e, const struct types_parts *from, const struct types_parts *to,
                      bool text)
{
	_cleanup_json_ json_t *item = ast_new_parameter(ITEM);
	json_t *made = ast_new_function("struct_pack", json_array());
	for (size_t i = 0, at = 0; i < to->of.n && types_pair(from, to, i, &at); i++) {
		const struct types_part *one = &to->of.v[i];
		json_array_append_new(
			json_object_get(made, "arguments"),
			json_pack("{s:s, s:o}", "name", one->name, "expression",
		                  ast_alias(converted(field(at), &from->of.v[at], one, text),
		                            one->name)));
	}
	return ast_new_call2("list_extract",
	                     each(ast_new_call1("list_pack", e),
	                          ast_new_case(ast_new_not_null(item), made, ast_new_null())),
	                     ast_new_int(1));
}

static void convert_parts(json_t *e, const char *from, const char *to, bool text)
{
	if (!needs_help(from, to))
		return;
	_cleanup_types_parts_ struct types_parts x = types_split(from, NULL),
						 y = types_split(to, NULL);
	json_t *inside = ast_alias(json_copy(e), "");
	if (x.shape == TYPES_ARRAY)
		plan_become(e,
		            each(inside, converted(ast_new_parameter(ITEM), x.of.v, y.of.v, text)));
	else if (x.shape == TYPES_STRUCT)
		plan_become(e, fields(inside, &x, &y, text));
	else
		plan_become(e, ast_new_call1(
				       "map_from_entries",
				       each(ast_new_call1("map_entries", inside),
		                            ast_new_call2("row",
		                                          converted(field(0), x.of.v, y.of.v, text),
		                                          converted(field(1), x.of.v + 1,
		                                                    y.of.v + 1, text)))));
}

/* DuckDB cuts the text into its leaves, which stay texts. */
static void convert_text(json_t *e, bool from_json, const char *to)
{
	bool json = from_json || strstr(to, TYPES_JSON_LEAF);
	autofree char *cut = types_with_leaves(to, "VARCHAR", "VARCHAR");
	autofree char *taken = types_with_leaves(to, "VARCHAR", json ? TYPES_JSON_LEAF : "VARCHAR");
	json_t *inside = ast_alias(json_copy(e), "");
	if (json && !from_json)
		inside = ast_new_call2("roost_nested_json", inside, ast_new_string(to));
	if (!json && strstr(to, "MAP("))
		inside = ast_new_call2("roost_map_text", inside, ast_new_string(cut));
	plan_become(e, json ? plan_json_split(inside, to) : ast_new_try_cast(inside, cut));
	convert_parts(e, taken, to, !from_json);
}

static void convert_unknown(json_t *e, const char *to)
{
	autofree char *texts = types_with_leaves(to, "VARCHAR", NULL);
	plan_become(e, ast_new_try_cast(ast_alias(json_copy(e), ""), texts));
	convert_parts(e, texts, to, false);
}

void plan_convert_nested(json_t *e, struct types_type from, const char *to)
{
	if (from.nested)
		convert_parts(e, from.nested, to, false);
	else if (types_is_text(from))
		convert_text(e, from.kind == TYPES_JSON, to);
	else if (from.kind == TYPES_UNKNOWN && strstr(to, TYPES_JSON_LEAF))
		convert_unknown(e, to);
}

void plan_name_json(json_t *e, struct types_type type)
{
	if (!type.nested || !strstr(type.nested, TYPES_JSON_LEAF) ||
	    strstr(type.nested, TYPES_NULL_LEAF))
		return;
	autofree char *named = types_with_leaves(type.nested, "JSON", NULL);
	plan_become(e, ast_new_try_cast(ast_alias(json_copy(e), ""), named));
}

/* DuckDB prints DECIMAL(n, n) as .5, except for a JSON value that a DOUBLE can hold. */
static char *with_integer_digits(const char *type, bool json, bool *changed)
{
	const struct types_type t = types_parse(type);
	if (t.kind == TYPES_DECIMAL && t.precision == t.scale && (!json || t.precision > DBL_DIG)) {
		int scale = t.scale - (t.scale == TYPES_DECIMAL_MAX);
		*changed = true;
		return types_text(types_decimal(scale + 1, scale));
	}
	if (!t.nested)
		return xstrdup(t.kind == TYPES_NULL ? "INTEGER" : type);
	_cleanup_types_parts_ struct types_parts p = types_split(type, NULL);
	for (size_t i = 0; i < p.of.n; i++) {
		bool key = p.shape == TYPES_MAP && i == 0;
		types_part_set(&p.of.v[i],
		               with_integer_digits(p.of.v[i].type, json && !key, changed));
	}
	return types_join(&p);
}

void plan_prepare_text(json_t *e, struct types_type type, bool json)
{
	bool changed = false;
	if (!type.nested && type.kind != TYPES_DECIMAL)
		return;
	autofree char *from = types_text(type), *to = with_integer_digits(from, json, &changed);
	/* plan_name_json() cannot name the type of NULL. */
	if (changed || (json && strstr(from, TYPES_JSON_LEAF) && strstr(from, TYPES_NULL_LEAF))) {
		autofree char *named = types_with_leaves(to, json ? "JSON" : "VARCHAR", NULL);
		plan_cast(e, named);
	} else if (json) {
		plan_name_json(e, type);
	}
}
