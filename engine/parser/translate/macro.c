#include "engine/parser/translate/macro.h"

#include <assert.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/functions/definition.h"
#include "engine/parser/query/parse.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { REPEATED_MAX = 16 }; /* nodes of an argument that is copied instead of hoisted */
enum { DOUBLINGS_MAX = 6 };

static json_t *arguments_of(const json_t *call)
{
	json_t *all = json_array();
	for (size_t i = 0; i < ast_arg_count(call); i++)
		json_array_append_new(all, ast_arg(call, i));
	return all;
}

json_t *sql_named_struct(const json_t *call)
{
	_cleanup_json_ json_t *made = ast_new_function("struct_pack", json_array());
	for (size_t i = 0; i < ast_arg_count(call); i += 2) {
		const char *name = data_text(ast_argument(call, i), "literal.text");
		json_t *value = ast_argument(call, i + 1);
		if (!*name || !value)
			return NULL;
		json_array_append_new(json_object_get(made, "arguments"),
		                      json_pack("{s:s, s:O}", "name", name, "expression",
		                                ast_alias(value, name)));
	}
	return TAKE_PTR(made);
}

/* == single evaluation ======================================================================================= */
struct scale {
	int weight, limit;
};

static int weigh(void *arg, json_t *node, struct err *err)
{
	struct scale *s = arg;
	const struct plan_function *f = plan_function_of(node);
	json_t *body = json_object_get(node, AST_CALL_BODY);
	if (body)
		return ast_walk(body, weigh, s, err) < 0 ? -1 : AST_SKIP;
	const bool stands_in = ast_is(node, "ARGUMENT"),
		   once = ast_is(node, "SUBQUERY") || ast_is(node, "WINDOW") ||
	                  (f && f->flags & (PLAN_FN_VOLATILE | PLAN_FN_AGGREGATE));
	s->weight += stands_in ? (int)data_get_int(node, "weight", 0) : once ? REPEATED_MAX : 1;
	if (s->weight >= s->limit)
		return -1;
	return stands_in ? AST_SKIP : 0;
}

static int weight_up_to(json_t *e, int limit)
{
	struct scale s = { 0, limit };
	return ast_walk(e, weigh, &s, NULL) < 0 ? limit : s.weight;
}

int sql_weight(json_t *e)
{
	return weight_up_to(e, SQL_WEIGHT_MAX);
}

static bool is_repeatable(json_t *e)
{
	return weight_up_to(e, REPEATED_MAX) < REPEATED_MAX;
}

/* A lambda parameter that hides neither the user's names nor those of a calling macro. */
static json_t *local(const char *name, int depth)
{
	autofree char *own = depth ? xasprintf("__%d%s", depth, name) : xasprintf("__%s", name);
	return ast_new_parameter(own);
}

/* Moves e to the values that with_hoisted() computes first, and returns a reference to it. */
static json_t *hoist(json_t *e, json_t *values, int depth)
{
	json_array_append_new(values, e);
	return ast_new_call2("struct_extract", local("all", depth),
	                     ast_new_int((int64_t)json_array_size(values)));
}

static json_t *with_hoisted(json_t *body, json_t *values, int depth)
{
	if (!json_array_size(values))
		return body;
	json_t *lambda = ast_new_lambda("all", body);
	json_object_set_new(lambda, "lhs", local("all", depth));
	return sql_macro("(v, f) -> list_transform([v], f)[1]",
	                 json_pack("[o,o]", ast_new_function("row", json_incref(values)), lambda));
}

bool sql_repeats_operand(const char *function)
{
	return strcmp(function, "nullif") == 0 || strcmp(function, "array_to_string") == 0;
}

/* Each such function or BETWEEN around an operand doubles its copies in DuckDB, and so may a call that has one in its body.
 * NOLINTNEXTLINE(misc-no-recursion): DOUBLINGS_MAX */
static int stop_at_many_doublings(void *arg, json_t *node, struct err *err)
{
	json_t *operand = NULL, *body = json_object_get(node, AST_CALL_BODY);
	if (ast_is(node, "BETWEEN"))
		operand = json_object_get(node, "input");
	else if (sql_repeats_operand(ast_str(node, "function_name")))
		operand = ast_argument(node, 0);
	else if (ast_walk(body, stop_at_many_doublings, &(int){ DOUBLINGS_MAX - 1 }, err) < 0)
		operand = json_object_get(node, "arguments");
	int doublings = *(int *)arg + 1;
	if (operand && doublings == DOUBLINGS_MAX)
		return -1;
	return ast_walk(operand, stop_at_many_doublings, &doublings, err);
}

void sql_evaluate_once(json_t *e, json_t *const *operands, size_t n)
{
	if (!plan_tree_is_volatile(operands[0]) &&
	    ast_walk(operands[0], stop_at_many_doublings, &(int){ 0 }, NULL) == 0)
		return;
	_cleanup_json_ json_t *hoisted = json_array();
	for (size_t i = 0; i < n; i++)
		if (!is_repeatable(operands[i]))
			plan_become(operands[i], hoist(json_copy(operands[i]), hoisted, 0));
	plan_become(e, with_hoisted(ast_alias(json_copy(e), ""), hoisted, 0));
}

static json_t *unless_null(const json_t *arguments, json_t *body)
{
	_cleanup_json_ json_t *tests = json_array();
	DATA_EACH(e, arguments)
		json_array_append_new(tests, ast_new_not_null(e));
	return ast_new_case(ast_and(tests), body, ast_new_null());
}

json_t *sql_with_operands(const json_t *call, sql_builder build, const void *arg)
{
	_cleanup_json_ json_t *arguments = arguments_of(call), *hoisted = json_array();
	DATA_EACH(e, arguments)
		if (!is_repeatable(e))
			json_array_set_new(arguments, e_at, hoist(json_incref(e), hoisted, 0));
	return with_hoisted(build(arg, arguments), hoisted, 0);
}

static json_t *new_strict_call(const void *name, const json_t *operands)
{
	return unless_null(operands, ast_new_function(name, json_deep_copy(operands)));
}

json_t *sql_strict_call(const char *name, const json_t *call)
{
	return sql_with_operands(call, new_strict_call, name);
}

/* == expansion =============================================================================================== */
struct expansion {
	json_t *parameters, *arguments;
	json_t *body; /* an array of one expression */
	int depth;    /* of calling macros */
	bool strict;
	bool in_loop; /* count_uses() is in a lambda that runs for each element */
	unsigned uses[SQL_MACRO_PARAMETERS_MAX];
	bool per_element[SQL_MACRO_PARAMETERS_MAX];
};

static void expansion_release(struct expansion *x)
{
	json_decref(x->parameters);
	json_decref(x->arguments);
	json_decref(x->body);
}

static struct expansion parse(const char *sql, json_t *arguments)
{
	_cleanup_json_ json_t *tree = NULL;
	(void)qp_parse_macro(str_of(sql), &(struct qp_options){ .modes = SQL_MODE_PIPES_AS_CONCAT },
	                     &tree, &(struct err)ERR_INIT);
	assert(tree);
	json_t *lhs = json_object_get(tree, "lhs");
	assert(ast_arg_count(lhs) <= SQL_MACRO_PARAMETERS_MAX);
	return (struct expansion){
		.parameters = ast_is(lhs, "COLUMN_REF") ? json_pack("[O]", lhs) : arguments_of(lhs),
		.arguments = arguments,
		.body = json_pack("[O]", lhs ? json_object_get(tree, "expr") : tree),
	};
}

/* Negative: the node is not one of the macro's parameters. */
static int parameter_index(const struct expansion *x, const json_t *node)
{
	DATA_EACH(parameter, x->parameters)
		if (json_equal(json_object_get(parameter, "column_names"),
		               json_object_get(node, "column_names")))
			return (int)parameter_at;
	return -1;
}

static int count_uses(void *arg, json_t *node, struct err *err)
{
	struct expansion *x = arg;
	int i = parameter_index(x, node);
	if (i >= 0) {
		x->uses[i]++;
		x->per_element[i] |= x->in_loop;
	}
	json_t *array = ast_argument(node, 0), *lambda = ast_argument(node, 1);
	if (x->in_loop || !ast_is(lambda, "LAMBDA") ||
	    data_is(array, "function_name", "list_value"))
		return 0;
	(void)ast_walk(array, count_uses, x, err);
	x->in_loop = true;
	(void)ast_walk(lambda, count_uses, x, err);
	x->in_loop = false;
	return AST_SKIP;
}

static bool must_hoist(const struct expansion *x, size_t i)
{
	json_t *e = json_array_get(x->arguments, i);
	if (ast_is(ast_call_value(e), "COLUMN_REF") || ast_is(e, "CONSTANT"))
		return false;
	return x->per_element[i] || (x->uses[i] + x->strict > 1 && !is_repeatable(e));
}

static int stop_at_free_parameter(void *parameter, json_t *node, struct err *err)
{
	const json_t *names = json_object_get(parameter, "column_names");
	(void)err;
	if (json_equal(data_get(node, "lhs.column_names"), names))
		return AST_SKIP;
	return -json_equal(json_object_get(node, "column_names"), names);
}

/* The binder expands macros within the body of another, whose hoisted values have the same name. */
static bool would_be_captured(json_t *e, int depth)
{
	_cleanup_json_ json_t *all = local("all", depth);
	return ast_walk(e, stop_at_free_parameter, all, NULL) < 0;
}

/* A lambda cannot contain a subquery or a window, so hoisting one argument hoists those too. */
static json_t *hoist_arguments(struct expansion *x)
{
	json_t *hoisted = json_array();
	size_t n = json_array_size(x->parameters);
	bool any = false;
	(void)ast_walk(x->body, count_uses, x, NULL);
	for (size_t i = 0; i < n; i++)
		any |= must_hoist(x, i);
	for (size_t i = 0; any && i < n; i++) {
		json_t *e = json_array_get(x->arguments, i);
		if (must_hoist(x, i) || !is_repeatable(e) || would_be_captured(e, x->depth))
			json_array_set_new(x->arguments, i,
			                   hoist(json_incref(e), hoisted, x->depth));
	}
	return hoisted;
}

static json_t *expand_call(const struct plan_function *f, const json_t *call, int depth);

static json_t *substitute(void *arg, json_t *node)
{
	struct expansion *x = arg;
	int i = parameter_index(x, node);
	if (i >= 0) {
		json_t *e = json_array_get(x->arguments, (size_t)i);
		return is_repeatable(e) ? json_deep_copy(e) : json_incref(e);
	}
	if (ast_is(node, "COLUMN_REF"))
		return local(data_text(node, "column_names.0"), x->depth);
	if (!ast_is(node, "FUNCTION"))
		return NULL;
	ast_replace(node, substitute, x);
	if (data_is(node, "function_name", "named_struct"))
		return sql_named_struct(node);
	if (data_is(node, "function_name", "list_value")) /* as in the user's array literals */
		json_object_set_new(node, "function_name", json_string("list_pack"));
	const struct plan_function *f = plan_function_of(node);
	return f && f->rewrite == PLAN_RW_MACRO ? expand_call(f, node, x->depth + 1)
	                                        : json_incref(node);
}

static json_t *expand(struct expansion *x)
{
	assert(json_array_size(x->arguments) >= json_array_size(x->parameters));
	_cleanup_json_ json_t *hoisted = hoist_arguments(x);
	DATA_EACH(e, x->arguments)
		if (x->strict && plan_constant(e, "NULL_LITERAL"))
			return with_hoisted(ast_new_null(), hoisted, x->depth);
	ast_replace(x->body, substitute, x);
	json_t *body = json_incref(json_array_get(x->body, 0));
	return with_hoisted(x->strict ? unless_null(x->arguments, body) : body, hoisted, x->depth);
}

json_t *sql_macro(const char *sql, json_t *arguments)
{
	_cleanup_(expansion_release) struct expansion x = parse(sql, arguments);
	return expand(&x);
}

json_t *sql_macro_strict(const char *sql, json_t *arguments)
{
	_cleanup_(expansion_release) struct expansion x = parse(sql, arguments);
	x.strict = true;
	return expand(&x);
}

/* == defined functions ======================================================================================= */
static json_t *fold(const struct plan_definition *d, const json_t *call, int depth)
{
	json_t *result = ast_arg(call, 0);
	for (size_t i = 1, n = ast_arg_count(call); i < n;) {
		_cleanup_(expansion_release) struct expansion x =
			parse(d->sql[0], json_pack("[o]", result));
		assert(json_array_size(x.parameters) > 1);
		for (; json_array_size(x.arguments) < json_array_size(x.parameters); i++)
			json_array_append_new(x.arguments,
			                      i < n ? ast_arg(call, i) : ast_new_null());
		x.strict = d->strict;
		x.depth = depth;
		result = expand(&x);
	}
	return result;
}

static json_t *expand_call(const struct plan_function *f, const json_t *call, int depth)
{
	const struct plan_definition *d = plan_defined(f)->definition;
	if (plan_defined(f)->is_variadic)
		return fold(d, call, depth);
	size_t i = 0;
	while (f->min_args + i < ast_arg_count(call) && i + 1 < ARRAY_LEN(d->sql) && d->sql[i + 1])
		i++;
	_cleanup_(expansion_release) struct expansion x = parse(d->sql[i], arguments_of(call));
	x.strict = d->strict;
	x.depth = depth;
	return expand(&x);
}

json_t *sql_macro_call(const struct plan_function *f, const json_t *call)
{
	return expand_call(f, call, 0);
}

void sql_add_defaults(const struct plan_function *f, json_t *call)
{
	const struct plan_defined *d = plan_defined(f);
	for (size_t i = ast_arg_count(call); i < d->n_parameters && d->parameters[i].fallback.len;
	     i++) {
		autofree char *given = str_dup(d->parameters[i].fallback);
		json_t *value = sql_macro(given, json_array());
		plan_convert_exactly(value, types_of(TYPES_UNKNOWN), d->parameters[i].type);
		json_array_append_new(json_object_get(call, "arguments"),
		                      json_pack("{s:s, s:o}", "name", "", "expression", value));
	}
}

struct over {
	const json_t *window;
	bool used;
};

static int put_over(void *arg, json_t *node, struct err *err)
{
	struct over *o = arg;
	const struct plan_function *f = plan_function_of(node);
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

json_t *sql_macro_over(const struct plan_function *f, const json_t *window)
{
	struct over o = { window, false };
	_cleanup_json_ json_t *made = sql_macro_call(f, window);
	(void)ast_walk(made, put_over, &o, NULL);
	return o.used ? TAKE_PTR(made) : NULL;
}
