/* A call's arguments as SQL, with named arguments and lambdas. */
#include "engine/planner/rel/rel_priv.h"

/* A lambda's body refers to its parameters, last first, and then to the values that it captures. */
static int lambda(struct rel_reader *r, const json_t *arguments, size_t at, size_t captures,
                  const struct rel_cols *cols, struct rel_text *out)
{
	const json_t *e = json_array_get(arguments, at);
	size_t n = json_array_size(rel_key(e, "parameter_names"));
	struct rel_exprs scope = {
		rel_alloc(r->q, (n + json_array_size(arguments)) * sizeof(void *)), n
	};
	_cleanup_(rel_text_free) struct rel_text name = REL_TEXT_INIT;
	for (size_t i = 0; i < n; i++) {
		(void)buf_addf(&name.sql, "p%zu", r->n_parameters++);
		rel_text_add(out, i ? ", " : "lambda ");
		rel_text_add(out, buf_cstr(&name.sql));
		scope.v[n - 1 - i] = rel_text_take(&name, r->q);
	}
	rel_text_add(out, ": ");
	int rc = n ? 0 : rel_unknown(r, "a lambda", "without parameters");
	for (size_t i = captures; rc == 0 && i < json_array_size(arguments); i++)
		rc = rel_over(r, json_array_get(arguments, i), cols, &scope.v[scope.n++]);
	if (rc != 0)
		return rc;
	const struct rel_exprs outer = r->lambda;
	r->lambda = scope;
	rc = rel_expression(r, rel_key(e, "lambda_expr"), cols, out);
	r->lambda = outer;
	return rc;
}

int rel_arguments(struct rel_reader *r, const json_t *call, const struct rel_cols *cols,
                  struct rel_text *out)
{
	const json_t *arguments = rel_key(call, "children"),
		     *names = rel_key(call, "named_arguments");
	size_t n = json_array_size(arguments), positional = n - json_array_size(names);
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < n; i++) {
		const json_t *e = json_array_get(arguments, i);
		rel_text_add(out, i ? ", " : "");
		if (i >= positional) {
			buf_add_quoted(&out->sql,
			               json_string_value(json_array_get(names, i - positional)),
			               '"');
			rel_text_add(out, " := ");
		}
		if (rel_is(e, "expression_class", "BOUND_LAMBDA")) {
			n = i + 1 +
			    json_is_true(rel_key(rel_key(call, "function_data"), "has_initial"));
			rc = lambda(r, arguments, i, n, cols, out);
		} else {
			rc = rel_expression(r, e, cols, out);
		}
	}
	return rc;
}
