/* Calls that have a body (parser/ast/call.h). Each argument is bound once, and the body is then bound for the arguments' types. */
#include <assert.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/standard_calls.h"
#include "engine/parser/translate/body.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/typed_trino.h"
#include "engine/parser/ast/untyped.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

static int stop_at_variable(void *arg, json_t *node, struct err *err)
{
	const struct plan_function *f = plan_function_of(node);
	(void)arg;
	(void)err;
	return -(bind_is_one_of(ast_class(node), "COLUMN_REF CALL SLOT SUBQUERY WINDOW") ||
	         (f && f->flags & (PLAN_FN_AGGREGATE | PLAN_FN_VOLATILE)));
}

/* Equal calls must be equal trees in every mode. */
static int drop_marks(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	(void)json_object_del(node, AST_UNTYPED);
	if (ast_is(node, "CALL") || bind_is_one_of(ast_str(node, "function_name"), "* /"))
		(void)json_object_del(node, "standard");
	return 0;
}

/* What stands for argument i in the body. A literal is copied, because its conversion and the choice of the body may depend on
 * its value. */
static int bind_argument(const struct typed_call *c, size_t i, json_t **ret)
{
	json_t *entry = json_array_get(json_object_get(c->e, "arguments"), i);
	json_t *e = json_object_get(entry, "expression");
	if (ast_walk(e, stop_at_variable, NULL, NULL) == 0) {
		json_object_set_new(entry, AST_CALL_LITERAL, json_true());
		*ret = json_deep_copy(e);
		return ast_walk(e, drop_marks, NULL, NULL);
	}
	/* Conversions are cheap to repeat, so they do not count. The bodies of nested calls do. */
	const size_t calls = c->t->calls;
	const int written = sql_weight(e);
	if (bind_typed_value(c->t, e, &c->types[i]) < 0)
		return c->t->err->code;
	/* These bodies hoist a position, which hides that it is a sum of 128 bits. */
	if (i > 0 && str_starts(str_of(ast_call_name(c->e)), PLAN_FN_STANDARD))
		bind_typed_shorten_sum(c->t, e, c->types[i]);
	*ret = ast_new_call_argument(i, c->t->calls == calls ? written : sql_weight(e), e);
	(void)json_object_set(*ret, PLAN_ARGUMENT_OF, json_object_get(e, PLAN_ARGUMENT_OF));
	return 0;
}

/* last: what stands for the last argument. A literal has no type yet, so a copy is bound. */
static int choose_overload(const struct typed_call *c, const json_t *last,
                           const struct plan_function **f)
{
	const struct plan_standard_overload *o = plan_standard_overload((*f)->name, c->n);
	if (!o)
		return 0;
	struct types_type type = c->types[c->n - 1];
	_cleanup_json_ json_t *literal = ast_is(last, "ARGUMENT") ? NULL : json_deep_copy(last);
	if (literal && bind_typed_value(c->t, literal, &type) < 0)
		return c->t->err->code;
	if (type.kind == o->kind)
		*f = plan_function(o->function);
	return 0;
}

int bind_typed_body(struct typed *t, json_t *e, struct types_type *ret)
{
	const struct plan_function *f = plan_function_of(e);
	autofree struct types_type *types = xcalloc(ast_arg_count(e) + 1, sizeof(*types));
	const struct typed_call c = { t, e, NULL, types, ast_arg_count(e) };
	_cleanup_json_ json_t *arguments = json_array(), *body = NULL;
	assert(f && !t->call);
	for (size_t i = 0; i < c.n; i++) {
		json_t *argument = NULL;
		if (bind_argument(&c, i, &argument) < 0)
			return t->err->code;
		json_array_append_new(arguments, argument);
	}
	if (c.n && choose_overload(&c, json_array_get(arguments, c.n - 1), &f) < 0)
		return t->err->code;
	bool negated = false;
	if (ast_take_trino_mark(e) && bind_trino_extreme(&c, arguments, &f, &negated) < 0)
		return t->err->code;
	_cleanup_json_ json_t *written = ast_new_function(f->name, TAKE_PTR(arguments));
	if (sql_body(f, written, &body, t->err) < 0)
		return t->err->code;
	if (negated)
		bind_trino_negate(body);
	t->call = &c;
	const int rc = bind_typed_value(t, body, ret);
	t->call = NULL;
	(void)json_object_del(e, "standard");
	if (rc < 0)
		return rc;
	t->calls++;
	t->widened = t->widened == body && ast_is(body, "CAST") ? e : NULL;
	if (ast_is(body, "CONSTANT"))
		plan_become(e, TAKE_PTR(body));
	else
		ast_call_set_body(e, TAKE_PTR(body));
	return 0;
}

struct types_type bind_typed_argument(const struct typed *t, const json_t *e)
{
	const size_t i = (size_t)data_get_int(e, "index", 0);
	assert(t->call && i < t->call->n);
	return t->call->types[i];
}
