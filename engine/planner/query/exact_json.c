#include "engine/planner/query/exact_json.h"

#include <pthread.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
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
#define EXTRACTED(json, path) "json_extract(" QUOTED(json) ", " path ")"
#define MEMBERS "list_concat(" EXTRACTED("x", "'$.*'") ", " EXTRACTED("y", "'$[*]'") ")"
#define AS_STRING \
	"v -> CASE WHEN regexp_matches(v, '^[[{]') THEN v ELSE roost_json_string(v, '$') END"
#define RULE PLAN_SUBSTITUTION
#define ITEM "__json"

static struct plan_substitution rules[] = {
	RULE("json_pretty(x)", PRINTED("json_pretty")),
	/* json_each */
	RULE("list_concat(json_extract(x, '$.*'), json_extract(y, '$[*]'))",
	     "list_transform(" MEMBERS ", v -> " UNQUOTED_PART("v") ")"),
	/* The Trino dialect */
	RULE("json(x)", PRINTED("json")),
	RULE("json_extract_string(json_value(x, y), '$')",
	     "roost_json_string(" UNQUOTED("json_value(" QUOTED("x") ", y)") ", '$')"),
	RULE("json_extract_string(x, '$')",
	     "list_transform([" PRINTED("json") "], " AS_STRING ")[1]"),
	{ 0 },
};

static void parse_patterns(void)
{
	plan_substitutions_parse(rules);
}

static json_t *apply(const char *macro, json_t *e)
{
	return sql_macro(macro, json_pack("[o]", e));
}

/* The operand of a cast to that type, or NULL. */
static json_t *operand(json_t *cast, const char *type)
{
	return ast_is(cast, "CAST") && data_is(cast, "type_expr.type_name", type)
	               ? json_object_get(cast, "child")
	               : NULL;
}

/* == arrays, maps and structs ================================================================================ */
static bool is_type(const json_t *type, const char *name)
{
	return str_caseeqs(str_of(ast_str(type, "type_name")), name);
}

static bool has_json_leaf(const json_t *type)
{
	DATA_EACH(part, json_object_get(type, "children"))
		if (is_type(part, "JSON") || has_json_leaf(part))
			return true;
	return false;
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

static json_t *unquote_leaves(json_t *e, const json_t *type)
{
	if (is_type(type, "JSON"))
		return apply("(x) -> CAST(" UNQUOTED_PART("x") " AS JSON)", e);
	if (is_type(type, "list"))
		return each(e,
		            unquote_leaves(ast_new_parameter(ITEM), data_get(type, "children.0")));
	if (is_type(type, "MAP")) {
		json_t *value = unquote_leaves(field(1), data_get(type, "children.1"));
		return ast_new_call1("map_from_entries",
		                     each(ast_new_call1("map_entries", e),
		                          ast_new_call2("row", field(0), value)));
	}
	_cleanup_json_ json_t *pairs = json_array();
	DATA_EACH(part, json_object_get(type, "children")) {
		json_array_append_new(pairs, ast_new_string(ast_str(part, "alias")));
		json_array_append_new(pairs, unquote_leaves(field(part_at), part));
	}
	_cleanup_json_ json_t *call = ast_new_function("named_struct", TAKE_PTR(pairs));
	return with_struct(e, sql_named_struct(call));
}

static bool has_only_json_leaves(const json_t *type)
{
	DATA_EACH(part, json_object_get(type, "children"))
		if (!(is_type(type, "MAP") && part_at == 0) && !has_only_json_leaves(part))
			return false;
	return is_type(type, "JSON") || data_get(type, "children.0");
}

/* The cast with which parser/ast/convert_nested.c cuts a document into its leaves. */
static json_t *split_document(json_t *cast, plan_substitute_fn *fn)
{
	json_t *type = json_object_get(cast, "type_expr"),
	       *document = json_object_get(cast, "child");
	if (!operand(document, "JSON") || is_type(type, "JSON") || !has_only_json_leaves(type))
		return NULL;
	json_t *copy = ast_alias(json_copy(cast), "");
	json_object_set_new(copy, "child",
	                    apply("(x) -> " QUOTED("x"), plan_substitute(document, fn)));
	return unquote_leaves(copy, type);
}

static json_t *text_of(json_t *e, const json_t *type);

static json_t *member(json_t *key, json_t *value, const json_t *type)
{
	return sql_macro(
		"(k, v) -> concat(" TEXT("to_json(" TEXT("k") ")") ", ':', coalesce(v, 'null'))",
		json_pack("[o,o]", key, text_of(value, type)));
}

/* The result of to_json(e). type: needed only if it has JSON leaves. */
static json_t *text_of(json_t *e, const json_t *type)
{
	if (is_type(type, "JSON"))
		return apply("(x) -> " NORMAL(TEXT("x")), e);
	if (!has_json_leaf(type))
		return ast_new_cast(ast_new_call1("to_json", e), "VARCHAR");
	if (is_type(type, "list")) {
		json_t *item = text_of(ast_new_parameter(ITEM), data_get(type, "children.0"));
		return apply(JOINED("[", "]"),
		             each(e, ast_new_coalesce(item, ast_new_string("null"))));
	}
	if (is_type(type, "MAP"))
		return apply(JOINED("{", "}"),
		             each(ast_new_call1("map_entries", e),
		                  member(field(0), field(1), data_get(type, "children.1"))));
	json_t *members = json_array();
	DATA_EACH(part, json_object_get(type, "children"))
		json_array_append_new(members, member(ast_new_string(ast_str(part, "alias")),
		                                      field(part_at), part));
	return with_struct(e, apply(JOINED("{", "}"), ast_new_function("list_pack", members)));
}

/* The binder casts an argument that is or contains JSON to its type. */
static json_t *argument_text(json_t *e, plan_substitute_fn *fn)
{
	return text_of(plan_substitute(e, fn), json_object_get(e, "type_expr"));
}

/* == functions =============================================================================================== */
/* executor/functions/json_build.c describes the layout. */
static json_t *construct(const json_t *call, char opening, plan_substitute_fn *fn)
{
	autofree char *layout = xcalloc(ast_arg_count(call) + 2, 1);
	json_t *arguments = json_array();
	layout[0] = opening;
	for (size_t i = 0; i < ast_arg_count(call); i++) {
		const bool key = opening == '{' && i % 2 == 0;
		json_t *e = ast_argument(call, i), *text = key ? e : operand(e, "JSON");
		if (!key && data_is(text, "function_name", "roost_json_or_string"))
			text = ast_argument(text, 0);
		layout[i + 1] = (char)(key ? 'k' : text ? 't' : 'v');
		json_array_append_new(arguments,
		                      text ? ast_new_cast(plan_substitute(text, fn), "VARCHAR")
		                           : argument_text(e, fn));
	}
	json_array_insert_new(arguments, 0, ast_new_string(layout));
	return ast_new_function("roost_json_build", arguments);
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

static json_t *edit(const json_t *call, plan_substitute_fn *fn)
{
	json_t *path = plan_substitute(ast_argument(call, 1), fn), *value = ast_argument(call, 2);
	const char *text = plan_constant(path, "STRING");
	const bool only_keys =
		text && str_starts(str_of(text), "$.") && text[2] && !strpbrk(text, "[\\ ");
	json_t *arguments = json_pack(
		"[o,o]", apply("(x) -> " QUOTED("x"), plan_substitute(ast_argument(call, 0), fn)),
		only_keys ? path : duck_path(path));
	const char *macro = only_keys ? REMOVE : REMOVE_BELOW_ROOT;
	if (value) {
		macro = only_keys ? SET("path") : SET(APPENDING);
		json_array_append_new(arguments, data_is(value, "function_name", "to_json")
		                                         ? argument_text(ast_argument(value, 0), fn)
		                                         : plan_substitute(value, fn));
	}
	return apply("(x) -> " UNQUOTED("x"), sql_macro(macro, arguments));
}

/* Replaces roost_json(CAST(call AS VARCHAR)). */
static json_t *document_of(const json_t *call, plan_substitute_fn *fn)
{
	const struct str name = str_of(ast_str(call, "function_name"));
	if (str_eqs(name, "json_object"))
		return construct(call, '{', fn);
	if (str_eqs(name, "json_array"))
		return construct(call, '[', fn);
	if (str_eqs(name, "to_json"))
		return construct(call, '=', fn);
	if (str_eqs(name, "json_set") || str_eqs(name, "json_remove"))
		return edit(call, fn);
	if (!str_eqs(name, "json_extract"))
		return NULL;
	return sql_macro("(x, y) -> " UNQUOTED(EXTRACTED("x", "y")),
	                 json_pack("[o,o]", plan_substitute(ast_argument(call, 0), fn),
	                           plan_substitute(ast_argument(call, 1), fn)));
}

json_t *plan_exact_json_node(json_t *node, plan_substitute_fn *fn)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, parse_patterns);
	if (ast_is(node, "CAST"))
		return split_document(node, fn);
	if (data_is(node, "function_name", "roost_json"))
		return document_of(operand(ast_argument(node, 0), "VARCHAR"), fn);
	return plan_substitutions_apply(rules, node, fn);
}

static json_t *replacement(json_t *node)
{
	return plan_exact_json_node(node, replacement);
}

json_t *plan_exact_json(json_t *tree)
{
	return plan_substitute(tree, replacement);
}
