#include "engine/parser/dialect/template.h"

#include <ctype.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/definition.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

enum { REPEATED_MAX = 16 }; /* nodes of an argument that is written again, not named */

static json_t *operator(const char *type, json_t *children)
{
	return json_pack("{s:s, s:s, s:s, s:o}", "class", "OPERATOR", "type", type, "alias", "",
	                 "children", children);
}

/* The value by itself in a list, whose only item the function is asked for. */
static json_t *named(const json_t *args)
{
	json_t *list = ast_new_function("list_pack", json_pack("[O]", json_array_get(args, 0)));
	json_t *made = ast_new_function("list_transform",
	                                json_pack("[o,O]", list, json_array_get(args, 1)));
	return operator("ARRAY_EXTRACT", json_pack("[o,o]", made, ast_new_int(1)));
}

static json_t *form(const char **at, const json_t *args);

/* list_contains() is quick, but finds no NULL. */
static json_t *has(json_t *args)
{
	const json_t *item = json_array_get(args, 1);
	_cleanup_json_ json_t *quick = ast_new_function("list_contains", json_copy(args));
	const char *at = "each(when(not_null($1),not_null(list_position($1,$2))))";
	if (ast_is(item, "CONSTANT") && !plan_constant(item, "NULL_LITERAL"))
		return TAKE_PTR(quick);
	if (data_is(json_array_get(args, 0), "function_name", "list_pack"))
		at = "not_null(list_position($1,$2))";
	return form(&at, json_object_get(quick, "arguments"));
}

json_t *sql_named_struct(const json_t *pairs)
{
	_cleanup_json_ json_t *made = ast_new_function("struct_pack", json_array());
	for (size_t i = 0; i < json_array_size(pairs); i += 2) {
		const char *name = data_text(json_array_get(pairs, i), "literal.text");
		json_t *value = json_array_get(pairs, i + 1);
		if (!*name || !value)
			return NULL;
		json_array_append_new(json_object_get(made, "arguments"),
		                      json_pack("{s:s, s:O}", "name", name, "expression",
		                                ast_alias(value, name)));
	}
	return TAKE_PTR(made);
}

/* What is no function in a tree; args are stolen when there is a result. */
static json_t *special(const char *name, json_t *args)
{
	static const char *const operators[][2] = { { "coalesce", "OPERATOR_COALESCE" },
		                                    { "not", "OPERATOR_NOT" },
		                                    { "is_null", "OPERATOR_IS_NULL" },
		                                    { "item", "ARRAY_EXTRACT" },
		                                    { "not_null", "OPERATOR_IS_NOT_NULL" } };
	static const char *const comparisons[][2] = { { "=", "COMPARE_EQUAL" },
		                                      { "<", "COMPARE_LESSTHAN" },
		                                      { ">=", "COMPARE_GREATERTHANOREQUALTO" },
		                                      { "distinct", "COMPARE_DISTINCT_FROM" } };
	json_t *made = NULL;
	for (size_t i = 0; i < ARRAY_LEN(operators); i++) {
		if (strcmp(name, operators[i][0]) == 0)
			return operator(operators[i][1], args);
	}
	for (size_t i = 0; i < ARRAY_LEN(comparisons); i++) {
		if (strcmp(name, comparisons[i][0]) == 0)
			made = ast_new_compare(comparisons[i][1],
			                       json_incref(json_array_get(args, 0)),
			                       json_incref(json_array_get(args, 1)));
	}
	if (strcmp(name, "and") == 0)
		made = ast_and(args);
	if (strcmp(name, "when") == 0)
		made = ast_new_case(json_incref(json_array_get(args, 0)),
		                    json_incref(json_array_get(args, 1)), ast_new_null());
	if (strcmp(name, "has") == 0)
		made = has(args);
	if (strcmp(name, "join") == 0)
		made = ast_new_operator("||", json_incref(json_array_get(args, 0)),
		                        json_incref(json_array_get(args, 1)));
	if (strcmp(name, "struct") == 0)
		made = sql_named_struct(args);
	if (strcmp(name, "let") == 0)
		made = named(args);
	if (made)
		json_decref(args);
	return made;
}

/* Names that no user's function of items has. */
#define OWN "__"

static json_t *own_parameter(const char *name)
{
	autofree char *own = xasprintf(OWN "%s", name);
	return ast_new_parameter(own);
}

/* \x;y:form, behind its first sign. */
static json_t *lambda(const char **at, const json_t *args)
{
	size_t len = strcspn(*at, ":");
	struct str rest = { *at, len }, name;
	_cleanup_buf_ struct buf names = BUF_INIT(256);
	while (str_split(&rest, ';', &name))
		(void)buf_addf(&names, "%s" OWN "%.*s", names.len ? ";" : "", STR_ARG(name));
	*at += len + 1;
	return ast_new_lambda(buf_cstr(&names), form(at, args));
}

static int weigh(void *weight, json_t *node, struct err *err)
{
	const struct plan_function *f =
		ast_is(node, "FUNCTION") ? plan_function_called(ast_str(node, "function_name"))
					 : NULL;
	bool once = ast_is(node, "SUBQUERY") || ast_is(node, "WINDOW") ||
	            (f && f->flags & (PLAN_FN_VOLATILE | PLAN_FN_AGGREGATE));
	(void)err;
	return (*(int *)weight += once ? REPEATED_MAX : 1) >= REPEATED_MAX ? AST_SKIP : 0;
}

static bool is_repeatable(json_t *e)
{
	int weight = 0;
	(void)ast_walk(e, weigh, &weight, NULL);
	return weight < REPEATED_MAX;
}

/* Moves e to the values that with_hoisted() computes first, and returns a reference to it. */
static json_t *hoist(json_t *e, json_t *values)
{
	json_array_append_new(values, e);
	return ast_new_call2("struct_extract", own_parameter("all"),
	                     ast_new_int((int64_t)json_array_size(values)));
}

static json_t *with_hoisted(json_t *body, json_t *values)
{
	if (!json_array_size(values))
		return body;
	_cleanup_json_ json_t *pair =
		json_pack("[o,o]", ast_new_function("row", json_incref(values)),
	                  ast_new_lambda(OWN "all", body));
	return named(pair);
}

/* each(form) and strict(form), at the bracket. */
static json_t *with_all(bool strict, const char **at, const json_t *args)
{
	_cleanup_json_ json_t *own = json_array(), *once = json_array(), *there = json_array();
	bool null = false;
	DATA_EACH(arg, args) {
		json_t *e = json_object_get(arg, "expression");
		if (is_repeatable(e)) {
			json_incref(e);
		} else {
			e = hoist(json_incref(e), once);
		}
		null |= strict && plan_constant(e, "NULL_LITERAL");
		json_array_append_new(there, ast_new_not_null(e));
		json_array_append_new(own, json_pack("{s:o}", "expression", e));
	}
	++*at;
	_cleanup_json_ json_t *body = form(at, own);
	++*at;
	if (strict)
		body = ast_new_case(ast_and(there), body, ast_new_null());
	if (null) {
		json_decref(body);
		body = ast_new_null();
	}
	return with_hoisted(TAKE_PTR(body), once);
}

void sql_form_once(json_t *e, json_t *const *operands, size_t n)
{
	if (!plan_tree_is_volatile(operands[0]))
		return;
	_cleanup_json_ json_t *once = json_array();
	for (size_t i = 0; i < n; i++)
		if (!is_repeatable(operands[i]))
			plan_become(operands[i], hoist(json_copy(operands[i]), once));
	plan_become(e, with_hoisted(ast_alias(json_copy(e), ""), once));
}

static json_t *argument(const char **at, const json_t *args)
{
	json_t *e = json_object_get(json_array_get(args, (size_t)((*at)[0] - '1')), "expression");
	*at += 1;
	return is_repeatable(e) ? json_deep_copy(e) : json_incref(e);
}

static json_t *text(const char **at)
{
	const char *end = strchr(*at, '\'');
	autofree char *value = xstrndup(*at, (size_t)(end - *at));
	*at = end + 1;
	return ast_new_string(value);
}

static json_t *call(const char *name, const char **at, const json_t *args)
{
	if (strcmp(name, "each") == 0 || strcmp(name, "strict") == 0)
		return with_all(*name == 's', at, args);
	json_t *inside = json_array();
	while (**at == '(' || **at == ',') {
		++*at;
		if (**at == ')') /* f() */
			break;
		if (strcmp(name, "cast") == 0 && json_array_size(inside) == 1) {
			size_t len = strcspn(*at, ")");
			autofree char *type = xstrndup(*at, len);
			json_t *cast = ast_new_cast(json_incref(json_array_get(inside, 0)), type);
			json_decref(inside);
			*at += len + 1;
			return cast;
		}
		json_array_append_new(inside, form(at, args));
	}
	++*at; /* ) */
	json_t *made = special(name, inside);
	if (made)
		return made;
	made = ast_new_function(name, inside);
	if (!isalpha((unsigned char)*name))
		json_object_set_new(made, "is_operator", json_true());
	return made;
}

static json_t *form(const char **at, const json_t *args)
{
	char first = **at;
	if (strchr("$'\\", first)) {
		++*at;
		return first == '$'    ? argument(at, args)
		       : first == '\'' ? text(at)
		                       : lambda(at, args);
	}
	size_t len = strcspn(*at, "(,)|");
	autofree char *name = xstrndup(*at, len);
	int64_t n;
	*at += len;
	if (first == '@')
		return own_parameter(name + 1);
	return str_to_i64(str_of(name), &n) == 0 ? ast_new_int(n) : call(name, at, args);
}

json_t *sql_form_of(const char *text, json_t *arguments)
{
	_cleanup_json_ json_t *call = ast_new_function("", arguments);
	return form(&text, json_object_get(call, "arguments"));
}

void sql_form_defaults(const struct plan_function *f, json_t *call)
{
	const struct plan_defined *d = plan_defined(f);
	for (size_t i = ast_arg_count(call);
	     d && i < d->n_parameters && d->parameters[i].fallback.len; i++) {
		autofree char *given = str_dup(d->parameters[i].fallback);
		json_t *value = strcmp(given, "NULL") == 0 ? ast_new_null()
		                                           : sql_form_of(given, json_array());
		plan_convert_exactly(value, types_of(TYPES_UNKNOWN), d->parameters[i].type);
		json_array_append_new(json_object_get(call, "arguments"),
		                      json_pack("{s:s, s:o}", "name", "", "expression", value));
	}
}

/* strict() would turn a call with the literal NULL into that literal, without its type and its aggregates. */
json_t *sql_form_strict(const char *name, const json_t *call)
{
	_cleanup_buf_ struct buf tests = BUF_INIT(256), list = BUF_INIT(256);
	for (size_t i = 1; i <= ast_arg_count(call); i++) {
		(void)buf_addf(&tests, ",not_null($%zu)", i);
		(void)buf_addf(&list, ",$%zu", i);
	}
	autofree char *whole = xasprintf("each(when(and(%s),%s(%s)))", buf_cstr(&tests) + 1, name,
	                                 buf_cstr(&list) + 1);
	return form(&(const char *){ whole }, json_object_get(call, "arguments"));
}

static json_t *fold(const char *text, const json_t *call, size_t stride)
{
	json_t *made = ast_arg(call, 0);
	for (size_t i = 1; i < ast_arg_count(call); i += stride)
		made = sql_form_of(text, stride == 1 ? json_pack("[o,o]", made, ast_arg(call, i))
		                                     : json_pack("[o,o,o]", made, ast_arg(call, i),
		                                                 i + 1 < ast_arg_count(call)
		                                                         ? ast_arg(call, i + 1)
		                                                         : ast_new_null()));
	return made;
}

json_t *sql_form(const struct plan_function *f, const json_t *call)
{
	const json_t *args = json_object_get(call, "arguments");
	const char *at = f->duck, *next;
	if (str_starts(str_of(at), "..."))
		return fold(at + 3, call, f->min_args > 2 ? 2 : 1);
	for (size_t n = json_array_size(args); n > f->min_args && (next = strchr(at, '|')); n--)
		at = next + 1;
	return form(&at, args);
}

struct over {
	const json_t *window;
	bool used;
};

static int put_over(void *arg, json_t *node, struct err *err)
{
	struct over *o = arg;
	const struct plan_function *f =
		ast_is(node, "FUNCTION") ? plan_function_called(ast_str(node, "function_name"))
					 : NULL;
	(void)err;
	if (json_object_get(node, PLAN_ARGUMENT_OF)) /* the user's own */
		return AST_SKIP;
	if (!f || !(f->flags & PLAN_FN_AGGREGATE))
		return 0;
	json_t *window = ast_alias(json_deep_copy(o->window), "");
	json_object_set(window, "function_name", json_object_get(node, "function_name"));
	json_object_set(window, "arguments", json_object_get(node, "arguments"));
	plan_become(node, window);
	o->used = true;
	return AST_SKIP;
}

json_t *sql_form_over(const struct plan_function *f, const json_t *window)
{
	struct over o = { window, false };
	_cleanup_json_ json_t *made = sql_form(f, window);
	(void)ast_walk(made, put_over, &o, NULL);
	return o.used ? TAKE_PTR(made) : NULL;
}
