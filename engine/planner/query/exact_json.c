#include "engine/planner/query/exact_json.h"

#include <float.h>

#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/json_call.h"
#include "engine/parser/translate/macro.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* Numbers pass through DuckDB as strings: see types_json_quote(). NORMAL spells them as DuckDB would, 1.50 as 1.5. */
#define TEXT(json) "CAST(" json " AS VARCHAR)"
#define NORMAL(text) "roost_json_build('=t', roost_json(" text "))"
#define QUOTED(json) "CAST(roost_json_quote(" TEXT(json) ") AS JSON)"
#define UNQUOTED(json) NORMAL("roost_json_unquote(" TEXT(json) ")")
/* A part of a valid document needs no validation. */
#define UNQUOTED_PART(json) "roost_json_build('=t', roost_json_unquote(" TEXT(json) "))"
#define PRINTED(function) "roost_json_unquote(" TEXT(function "(" QUOTED(NORMAL(TEXT("x"))) ")") ")"
#define JOINED(open, close) "(a) -> '" open "' || array_to_string(a, ',') || '" close "'"
#define AT_PATH(function) function "(" QUOTED("x") ", path)"
#define AS_JSON(text) "CAST(" text " AS JSON)"
#define AS_STRING \
	"v -> CASE WHEN regexp_matches(v, '^[[{]') THEN v ELSE roost_json_string(v, '$') END"
#define ITEM "__json"

static json_t *apply(const char *macro, json_t *e)
{
	return sql_macro(macro, json_pack("[o]", e));
}

/* == arrays, maps and structs ================================================================================ */
static bool has_json_leaf(const char *type)
{
	_cleanup_types_parts_ struct types_parts parts = types_split(type, NULL);
	for (size_t i = 0; i < parts.of.n; i++)
		if (has_json_leaf(parts.of.v[i].type))
			return true;
	return types_parse(type).kind == TYPES_JSON;
}

static json_t *each(json_t *list, json_t *body)
{
	return ast_new_call2("list_transform", list, ast_new_lambda(ITEM, body));
}

static json_t *field(size_t at)
{
	return ast_new_call2("struct_extract_at", ast_new_parameter(ITEM),
	                     ast_new_int((int64_t)at + 1));
}

/* The body reads the fields of e, which is computed once. */
static json_t *with_struct(json_t *e, json_t *body)
{
	_cleanup_json_ json_t *item = ast_new_parameter(ITEM);
	body = ast_new_case(ast_new_not_null(item), body, ast_new_null());
	return apply("(a) -> a[1]", each(ast_new_call1("list_pack", e), body));
}

static json_t *unquote_leaves(json_t *e, const char *type)
{
	_cleanup_types_parts_ struct types_parts parts = types_split(type, NULL);
	if (parts.shape == TYPES_LEAF)
		return apply("(x) -> " AS_JSON(UNQUOTED_PART("x")), e);
	if (parts.shape == TYPES_ARRAY)
		return each(e, unquote_leaves(ast_new_parameter(ITEM), parts.of.v[0].type));
	if (parts.shape == TYPES_MAP) {
		json_t *value = unquote_leaves(field(1), parts.of.v[1].type);
		return ast_new_call1("map_from_entries",
		                     each(ast_new_call1("map_entries", e),
		                          ast_new_call2("row", field(0), value)));
	}
	_cleanup_json_ json_t *pairs = json_array();
	for (size_t i = 0; i < parts.of.n; i++) {
		json_array_append_new(pairs, ast_new_string(parts.of.v[i].name));
		json_array_append_new(pairs, unquote_leaves(field(i), parts.of.v[i].type));
	}
	_cleanup_json_ json_t *call = ast_new_function("named_struct", TAKE_PTR(pairs));
	return with_struct(e, sql_named_struct(call));
}

static json_t *split(const json_t *call, bool exact)
{
	const char *type = plan_json_type(call, 0).nested;
	autofree char *cut = types_with_leaves(type, "JSON", NULL);
	json_t *document = ast_new_try_cast(ast_arg(call, 0), "JSON");
	if (!exact)
		return ast_new_try_cast(document, cut);
	return unquote_leaves(ast_new_try_cast(apply("(x) -> " QUOTED("x"), document), cut), type);
}

static json_t *text_of(json_t *e, const char *type);

static json_t *member(json_t *key, json_t *value, const char *type)
{
	return sql_macro(
		"(k, v) -> concat(" TEXT("to_json(" TEXT("k") ")") ", ':', coalesce(v, 'null'))",
		json_pack("[o,o]", key, text_of(value, type)));
}

/* The result of to_json(e). */
static json_t *text_of(json_t *e, const char *type)
{
	if (!has_json_leaf(type))
		return ast_new_cast(ast_new_call1("to_json", e), "VARCHAR");
	_cleanup_types_parts_ struct types_parts parts = types_split(type, NULL);
	if (parts.shape == TYPES_LEAF)
		return apply("(x) -> " NORMAL(TEXT("x")), e);
	if (parts.shape == TYPES_ARRAY) {
		json_t *item = text_of(ast_new_parameter(ITEM), parts.of.v[0].type);
		return apply(JOINED("[", "]"),
		             each(e, ast_new_coalesce(item, ast_new_string("null"))));
	}
	if (parts.shape == TYPES_MAP)
		return apply(JOINED("{", "}"),
		             each(ast_new_call1("map_entries", e),
		                  member(field(0), field(1), parts.of.v[1].type)));
	json_t *members = json_array();
	for (size_t i = 0; i < parts.of.n; i++)
		json_array_append_new(members, member(ast_new_string(parts.of.v[i].name), field(i),
		                                      parts.of.v[i].type));
	return with_struct(e, apply(JOINED("{", "}"), ast_new_function("list_pack", members)));
}

/* An argument as DuckDB's JSON functions need it. The binder has turned a DECIMAL256 into its text. */
static json_t *prepared(const json_t *call, size_t i)
{
	const struct types_type type = plan_json_type(call, i);
	json_t *e = json_copy(ast_argument(call, i));
	if (type.kind == TYPES_JSON || type.kind == TYPES_DECIMAL256)
		plan_cast(e, "JSON");
	plan_prepare_text(e, type, true);
	return e;
}

static json_t *argument_text(const json_t *call, size_t i)
{
	if (plan_json_type(call, i).kind == TYPES_DECIMAL256)
		return ast_arg(call, i);
	autofree char *type = types_text(plan_json_type(call, i));
	return text_of(prepared(call, i), type);
}

/* == Roost's functions ======================================================================================= */
/* The letter of the layout (executor/functions/json_build.c) with which a value's own text gives the result of to_json, which is
 * much slower; or 0. DuckDB prints a decimal of up to 15 digits as a DOUBLE. */
static char letter_of(struct types_type type, char opening)
{
	if (type.kind == TYPES_JSON || (type.kind == TYPES_VARCHAR && opening != '='))
		return 't';
	if (type.kind != TYPES_DECIMAL)
		return types_is_integer(type) ? 'v' : 0;
	if (type.precision == type.scale)
		return 0;
	return (char)(type.precision > DBL_DIG ? 'v' : type.scale ? 't' : 0);
}

static bool is_key(char opening, size_t i)
{
	return opening == '{' && i % 2 == 0;
}

static json_t *construct(const json_t *call, char opening)
{
	autofree char *layout = xcalloc(ast_arg_count(call) + 2, 1);
	json_t *arguments = json_array();
	layout[0] = opening;
	for (size_t i = 0; i < ast_arg_count(call); i++) {
		const char letter =
			(char)(is_key(opening, i) ? 'k'
		                                  : letter_of(plan_json_type(call, i), opening));
		layout[i + 1] = (char)(letter ? letter : 'v');
		json_array_append_new(arguments, letter ? ast_new_cast(ast_arg(call, i), "VARCHAR")
		                                        : argument_text(call, i));
	}
	json_array_insert_new(arguments, 0, ast_new_string(layout));
	return ast_new_function("roost_json_build", arguments);
}

static json_t *rounding_call(const char *name, json_t *arguments)
{
	return ast_new_call1("roost_json",
	                     ast_new_cast(ast_new_function(name, arguments), "VARCHAR"));
}

/* For level 0, which the FE's parser can type. A string that is valid JSON is embedded as it is. */
static json_t *construct_rounding(const json_t *call, const char *name, char opening)
{
	json_t *arguments = json_array();
	for (size_t i = 0; i < ast_arg_count(call); i++) {
		if (is_key(opening, i))
			json_array_append_new(arguments, ast_arg(call, i));
		else if (plan_json_type(call, i).kind == TYPES_VARCHAR && opening != '=')
			json_array_append_new(arguments,
			                      apply("(s) -> " AS_JSON("roost_json_or_string(s)"),
			                            ast_arg(call, i)));
		else
			json_array_append_new(arguments, prepared(call, i));
	}
	return rounding_call(name, arguments);
}

/* DuckDB takes a path without $ for one key, and needs quotes around a key with an escaped dot. */
static json_t *duck_path(json_t *path)
{
	static const char *const edits[][2] = {
		{ "^\\s+|\\s+$", "" },
		{ "^[^$/]", "$.\\0" },
		{ "^\\$\\.(\\[|$)", "$\\1" },
		{ "\\.(?:\"([^\"]*)\"|((?:[^.[\"\\\\]*\\\\\\.)+[^.[\"]*))", ".\"\\1\\2\"" },
		{ "\\\\\\.", "." },
	};
	for (size_t i = 0; i < ARRAY_LEN(edits); i++)
		path = ast_new_function("regexp_replace",
		                        json_pack("[o,o,o,o]", path, ast_new_string(edits[i][0]),
		                                  ast_new_string(edits[i][1]),
		                                  ast_new_string("g")));
	return path;
}

/* As in StarRocks, an index past the end appends, and the root is not removed. */
#define SET(path) "(doc, path, v) -> json_set(doc, " path ", " QUOTED("v") ")"
#define APPENDING                                                                                 \
	"CASE WHEN json_type(doc, path) IS NULL THEN regexp_replace(path, '[[][0-9]+]$', '[#]') " \
	"ELSE path END"
#define REMOVE "(doc, path) -> json_remove(doc, path)"
#define REMOVE_BELOW_ROOT \
	"(doc, path) -> CASE WHEN path IN ('$', '') THEN doc ELSE json_remove(doc, path) END"

static json_t *edit(const json_t *call)
{
	json_t *path = ast_arg(call, 1), *value = ast_argument(call, 2);
	const char *text = plan_constant(path, "STRING");
	const bool only_keys =
		text && str_starts(str_of(text), "$.") && text[2] && !strpbrk(text, "[\\ ");
	json_t *arguments = json_pack("[o,o]", apply("(x) -> " QUOTED("x"), ast_arg(call, 0)),
	                              only_keys ? path : duck_path(path));
	const char *macro = only_keys ? REMOVE : REMOVE_BELOW_ROOT;
	if (value) {
		macro = only_keys ? SET("path") : SET(APPENDING);
		json_array_append_new(arguments, argument_text(call, 2));
	}
	return apply("(x) -> " UNQUOTED("x"), sql_macro(macro, arguments));
}

static json_t *edit_rounding(const json_t *call)
{
	json_t *value = ast_argument(call, 2) ? ast_new_call1("to_json", prepared(call, 2)) : NULL;
	return rounding_call(value ? "json_set" : "json_remove",
	                     json_pack("[o,o,o*]", ast_arg(call, 0), ast_arg(call, 1), value));
}

/* == DuckDB's functions, which json_each(), json_pretty() and the Trino dialect call ========================= */
/* As in DuckDB, a path that ends in a wildcard gives a list. */
static json_t *exact_form(struct str name, const json_t *call)
{
	const struct str path = str_of(plan_constant(ast_argument(call, 1), "STRING"));
	const char *macro = NULL;
	if (str_eqs(name, "json_pretty"))
		macro = "(x) -> " PRINTED("json_pretty");
	else if (str_eqs(name, "json") && ast_arg_count(call) == 1)
		macro = "(x) -> " PRINTED("json");
	else if (str_eqs(name, "json_extract_string") && str_eqs(path, "$"))
		macro = "(x) -> list_transform([" PRINTED("json") "], " AS_STRING ")[1]";
	else if (str_eqs(name, "json_value") && ast_arg_count(call) == 2)
		macro = "(x, path) -> " UNQUOTED(AT_PATH("json_value"));
	else if (str_eqs(name, "json_extract") && ast_arg_count(call) == 2)
		macro = str_ends(path, ".*") || str_ends(path, "[*]")
		                ? "(x, path) -> list_transform(" AT_PATH(
					  "json_extract") ", v -> " UNQUOTED_PART("v") ")"
		                : "(x, path) -> " UNQUOTED(AT_PATH("json_extract"));
	return macro ? sql_macro(macro, json_pack("[o,o*]", ast_arg(call, 0), ast_arg(call, 1)))
	             : NULL;
}

json_t *plan_exact_json(const json_t *call, int level)
{
	static const struct {
		const char *name, *duck;
		char opening;
	} constructors[] = { { PLAN_JSON_OBJECT, "json_object", '{' },
		             { PLAN_JSON_ARRAY, "json_array", '[' },
		             { PLAN_JSON_OF, "to_json", '=' } };
	const struct str name = str_of(ast_str(call, "function_name"));
	const bool exact = level != 0;
	for (size_t i = 0; i < ARRAY_LEN(constructors); i++)
		if (str_eqs(name, constructors[i].name))
			return exact ? construct(call, constructors[i].opening)
			             : construct_rounding(call, constructors[i].duck,
			                                  constructors[i].opening);
	if (str_eqs(name, PLAN_JSON_SET) || str_eqs(name, PLAN_JSON_REMOVE))
		return exact ? edit(call) : edit_rounding(call);
	if (str_eqs(name, PLAN_JSON_SPLIT))
		return split(call, exact);
	return exact ? exact_form(name, call) : NULL;
}
