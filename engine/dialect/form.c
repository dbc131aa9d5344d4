#include "engine/dialect/form.h"

#include <ctype.h>
#include <string.h>

#include "engine/plan/ast.h"
#include "engine/plan/convert.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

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

/* list_contains() is quick, but finds no NULL. The length makes the answer for no list NULL. */
static json_t *has(json_t *args)
{
	const json_t *item = json_array_get(args, 1);
	_cleanup_json_ json_t *quick = ast_new_function("list_contains", json_copy(args));
	const char *at = "let(row($1,$2),\\r:<(*(len(struct_extract(@r,1)),0),coalesce(list_"
			 "position(struct_extract(@r,1),struct_extract(@r,2)),0)))";
	if (ast_is(item, "CONSTANT") && !plan_constant(item, "NULL_LITERAL"))
		return TAKE_PTR(quick);
	return form(&at, json_object_get(quick, "arguments"));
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
	if (strcmp(name, "has") == 0)
		made = has(args);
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

static json_t *argument(const char **at, const json_t *args)
{
	json_t *e = json_object_get(json_array_get(args, (size_t)((*at)[0] - '1')), "expression");
	*at += 1;
	return ast_is(e, "CONSTANT") ? json_deep_copy(e) : json_incref(e);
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

json_t *sql_form(const struct plan_function *f, const json_t *call)
{
	const json_t *args = json_object_get(call, "arguments");
	const char *at = f->duck, *next;
	for (size_t n = json_array_size(args); n > f->min_args; n--) {
		next = strchr(at, '|');
		if (!next)
			break;
		at = next + 1;
	}
	return form(&at, args);
}
