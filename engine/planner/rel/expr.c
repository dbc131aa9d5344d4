/* Bound expressions of a plan as SQL. */
#include <ctype.h>

#include "engine/parser/functions/functions.h"
#include "engine/planner/rel/rel_priv.h"

const char *rel_function_name(const json_t *o)
{
	const json_t *path = rel_key(rel_key(o, "qname"), "path");
	size_t n = json_array_size(path);
	const char *name = n ? json_string_value(json_array_get(path, n - 1)) : NULL;
	static const char *const plain[][2] = { { "sum_no_overflow", "sum" },
		                                { "count_star", "count" } };
	for (size_t i = 0; name && i < ARRAY_LEN(plain); i++) {
		if (strcmp(name, plain[i][0]) == 0)
			return plain[i][1];
	}
	return name ? name : "";
}

const char *rel_comparison(const char *type)
{
	static const char *const known[][2] = {
		{ "COMPARE_EQUAL", "=" },
		{ "COMPARE_NOTEQUAL", "<>" },
		{ "COMPARE_LESSTHAN", "<" },
		{ "COMPARE_GREATERTHAN", ">" },
		{ "COMPARE_LESSTHANOREQUALTO", "<=" },
		{ "COMPARE_GREATERTHANOREQUALTO", ">=" },
		{ "COMPARE_DISTINCT_FROM", "IS DISTINCT FROM" },
		{ "COMPARE_NOT_DISTINCT_FROM", "IS NOT DISTINCT FROM" },
	};
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(type, known[i][0]) == 0)
			return known[i][1];
	}
	return NULL;
}

const char *rel_type_of(struct rel_reader *r, const json_t *e, const struct rel_cols *cols)
{
	if (rel_is(e, "expression_class", "BOUND_REF")) {
		size_t i = (size_t)json_integer_value(rel_key(e, "index"));
		return i < cols->n ? r->q->columns[cols->v[i]].type : NULL;
	}
	if (rel_is(e, "expression_class", "BOUND_CONSTANT"))
		return rel_type_name(r, rel_key(rel_key(e, "value"), "type"));
	const json_t *type = rel_key(e, "return_type");
	return type ? rel_type_name(r, type) : "BOOLEAN";
}

/* Several with something between them. */
static int joined(struct rel_reader *r, const json_t *list, size_t from, const char *between,
                  const struct rel_cols *cols, struct rel_text *out)
{
	int rc = 0;
	for (size_t i = from; rc == 0 && i < json_array_size(list); i++) {
		if (i > from)
			rel_text_add(out, between);
		rc = rel_expression(r, json_array_get(list, i), cols, out);
	}
	return rc;
}

int rel_expressions(struct rel_reader *r, const json_t *list, const struct rel_cols *cols,
                    struct rel_text *out)
{
	return joined(r, list, 0, ", ", cols, out);
}

int rel_orders(struct rel_reader *r, const json_t *orders, const struct rel_cols *cols,
               struct rel_text *out)
{
	size_t i;
	const json_t *o;
	json_array_foreach(orders, i, o)
	{
		const char *nulls = rel_key_text(o, "null_order");
		if (i)
			rel_text_add(out, ", ");
		int rc = rel_expression(r, rel_key(o, "expression"), cols, out);
		if (rc != 0)
			return rc;
		rel_text_add(out, rel_is(o, "type", "DESCENDING") ? " DESC" : " ASC");
		if (strstr(nulls, "FIRST"))
			rel_text_add(out, " NULLS FIRST");
		else if (strstr(nulls, "LAST"))
			rel_text_add(out, " NULLS LAST");
		else
			return rel_unknown(r, "an order of NULLs", nulls);
	}
	return 0;
}

static int reference(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                     struct rel_text *out)
{
	const json_t *index = rel_key(e, "index");
	if (!json_is_integer(index) ||
	    (size_t)json_integer_value(index) >= (r->lambda.n ? r->lambda.n : cols->n))
		return rel_unknown(r, "a reference", "out of range");
	if (r->lambda.n)
		rel_text_expr(out, r->lambda.v[json_integer_value(index)]);
	else
		rel_text_col(out, cols->v[json_integer_value(index)]);
	if (out->sql.len && rel_is_json(rel_key(e, "return_type")))
		rel_text_add(out, "::JSON"); /* an exchange may have made it VARCHAR */
	return 0;
}

static int constant(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                    struct rel_text *out)
{
	(void)cols;
	return rel_literal(r, rel_key(e, "value"), out);
}

static int conjunction(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                       struct rel_text *out)
{
	rel_text_add(out, "(");
	int rc = joined(r, rel_key(e, "children"), 0,
	                rel_is(e, "type", "CONJUNCTION_AND") ? " AND " : " OR ", cols, out);
	rel_text_add(out, ")");
	return rc;
}

static int cases(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                 struct rel_text *out)
{
	size_t i;
	const json_t *check;
	rel_text_add(out, "(CASE");
	json_array_foreach(rel_key(e, "case_checks"), i, check)
	{
		rel_text_add(out, " WHEN ");
		int rc = rel_expression(r, rel_key(check, "when_expr"), cols, out);
		rel_text_add(out, " THEN ");
		if (rc == 0)
			rc = rel_expression(r, rel_key(check, "then_expr"), cols, out);
		if (rc != 0)
			return rc;
	}
	rel_text_add(out, " ELSE ");
	int rc = rel_expression(r, rel_key(e, "else_expr"), cols, out);
	rel_text_add(out, " END)");
	return rc;
}

static int operators(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                     struct rel_text *out)
{
	static const struct {
		const char *type, *before, *between, *after;
	} known[] = {
		{ "OPERATOR_IS_NULL", "(", "", " IS NULL)" },
		{ "OPERATOR_IS_NOT_NULL", "(", "", " IS NOT NULL)" },
		{ "OPERATOR_NOT", "(NOT ", "", ")" },
		{ "OPERATOR_COALESCE", "COALESCE(", ", ", ")" },
		{ "OPERATOR_TRY", "TRY(", "", ")" },
	};
	const json_t *kids = rel_key(e, "children");
	const char *type = rel_key_text(e, "type");
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(type, known[i].type) != 0)
			continue;
		rel_text_add(out, known[i].before);
		int rc = joined(r, kids, 0, known[i].between, cols, out);
		rel_text_add(out, known[i].after);
		return rc;
	}
	bool in = strcmp(type, "COMPARE_IN") == 0;
	if ((!in && strcmp(type, "COMPARE_NOT_IN") != 0) || json_array_size(kids) < 2)
		return rel_unknown(r, "the operator", type);
	rel_text_add(out, "(");
	int rc = rel_expression(r, json_array_get(kids, 0), cols, out);
	rel_text_add(out, in ? " IN (" : " NOT IN (");
	if (rc == 0)
		rc = joined(r, kids, 1, ", ", cols, out);
	rel_text_add(out, "))");
	return rc;
}

static int cast(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                struct rel_text *out)
{
	const char *type = rel_type_name(r, rel_key(e, "return_type"));
	if (!type)
		return rel_unknown(r, "a cast to", rel_key_text(rel_key(e, "return_type"), "id"));
	bool try = json_is_true(rel_key(rel_key(e, "function_data"), "try_cast"));
	rel_text_add(out, try ? "TRY_CAST(" : "CAST(");
	int rc = joined(r, rel_key(e, "children"), 0, "", cols, out);
	rel_text_add(out, " AS ");
	rel_text_add(out, rel_is_json(rel_key(e, "return_type")) ? "JSON" : type);
	rel_text_add(out, ")");
	return rc;
}

/* Its first operand stands twice, which BETWEEN would avoid where both ends are included: as the optimiser leaves it,
 * they often are not. */
static int between(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                   struct rel_text *out)
{
	const json_t *kids = rel_key(e, "children"), *d = rel_key(e, "function_data");
	bool lower = json_is_true(rel_key(d, "lower_inclusive"));
	bool upper = json_is_true(rel_key(d, "upper_inclusive"));
	const char *before[] = { "(",
		                 lower && upper ? " BETWEEN "
		                 : lower        ? " >= "
		                                : " > ",
		                 " AND ", upper ? " <= " : " < " };
	const size_t both[] = { 0, 1, 2 }, apart[] = { 0, 1, 0, 2 };
	const size_t *order = lower && upper ? both : apart;
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < (lower && upper ? ARRAY_LEN(both) : ARRAY_LEN(apart));
	     i++) {
		rel_text_add(out, before[i]);
		rc = rel_expression(r, json_array_get(kids, order[i]), cols, out);
	}
	if (order == apart && out->is_volatile)
		return rel_unknown(r, "a range of", "a non-deterministic value");
	rel_text_add(out, ")");
	return rc;
}

static void add_name(struct rel_text *out, const char *name)
{
	rel_text_add(out, "\"");
	for (; *name; name++) {
		if (*name == '"')
			rel_text_add(out, "\"");
		(void)buf_addc(&out->sql, *name);
	}
	rel_text_add(out, "\"");
}

static int infix(struct rel_reader *r, const json_t *kids, const char *name,
                 const struct rel_cols *cols, struct rel_text *out)
{
	size_t n = json_array_size(kids);
	if (n != 1 && n != 2)
		return rel_unknown(r, "the operator", name);
	rel_text_add(out, "(");
	int rc = n == 2 ? rel_expression(r, json_array_get(kids, 0), cols, out) : 0;
	rel_text_add(out, " ");
	rel_text_add(out, name);
	rel_text_add(out, " ");
	if (rc == 0)
		rc = rel_expression(r, json_array_get(kids, n - 1), cols, out);
	rel_text_add(out, ")");
	return rc;
}

static int function(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                    struct rel_text *out)
{
	const char *type = rel_key_text(e, "type"), *name = rel_function_name(e);
	const char *compare = rel_comparison(type);
	const json_t *kids = rel_key(e, "children");
	if (strcmp(type, "OPERATOR_CAST") == 0)
		return cast(r, e, cols, out);
	if (strcmp(type, "COMPARE_BETWEEN") == 0)
		return between(r, e, cols, out);
	if (compare)
		return infix(r, kids, compare, cols, out);
	if (!*name)
		return rel_unknown(r, "the function", type);
	if (!isalnum((unsigned char)*name) && *name != '_')
		return infix(r, kids, name, cols, out);
	const struct plan_function *known = plan_function_called(name);
	out->is_volatile |= known && known->flags & PLAN_FN_VOLATILE;
	add_name(out, name);
	rel_text_add(out, "(");
	int rc = rel_arguments(r, e, cols, out);
	rel_text_add(out, ")");
	return rc;
}

int rel_expression(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
                   struct rel_text *out)
{
	static const struct {
		const char *class;
		int (*write)(struct rel_reader *r, const json_t *e, const struct rel_cols *cols,
		             struct rel_text *out);
	} known[] = {
		{ "BOUND_REF", reference },      { "BOUND_CONSTANT", constant },
		{ "BOUND_FUNCTION", function },  { "BOUND_CONJUNCTION", conjunction },
		{ "BOUND_OPERATOR", operators }, { "BOUND_CASE", cases },
		{ "BOUND_WINDOW", rel_window },
	};
	const char *class = rel_key_text(e, "expression_class");
	if (out->sql.overflow)
		return rel_unknown(r, "an expression", "that is too long");
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(class, known[i].class) == 0)
			return known[i].write(r, e, cols, out);
	}
	return rel_unknown(r, "the expression", class);
}

static int filter_list(struct rel_reader *r, const json_t *f, const struct rel_cols *cols,
                       struct rel_text *out, bool *ret_true)
{
	bool or = strstr(rel_key_text(f, "filter_type"), "_OR") != NULL;
	size_t i, n = 0;
	const json_t *c;
	rel_text_add(out, "(");
	json_array_foreach(rel_key(f, "child_filters"), i, c)
	{
		struct rel_text one = REL_TEXT_INIT;
		bool always = false;
		int rc = rel_table_filter(r, c, cols, &one, &always);
		if (rc == 0 && !always) {
			const struct rel_expr *e = rel_text_take(&one, r->q);
			if (n++)
				rel_text_add(out, or ? " OR " : " AND ");
			if (e)
				rel_text_expr(out, e);
		}
		rel_text_free(&one);
		if (rc != 0)
			return rc;
		*ret_true |= always && or ;
	}
	rel_text_add(out, ")");
	*ret_true |= n == 0;
	return 0;
}

int rel_table_filter(struct rel_reader *r, const json_t *f, const struct rel_cols *cols,
                     struct rel_text *out, bool *ret_true)
{
	const char *type = rel_key_text(f, "filter_type");
	type += strncmp(type, "LEGACY_", 7) == 0 ? 7 : 0;
	*ret_true = strcmp(type, "OPTIONAL_FILTER") == 0 || strcmp(type, "DYNAMIC_FILTER") == 0;
	if (*ret_true)
		return 0;
	if (strncmp(type, "CONJUNCTION_", 12) == 0)
		return filter_list(r, f, cols, out, ret_true);
	if (strcmp(type, "EXPRESSION_FILTER") == 0)
		return rel_expression(r, rel_key(f, "expr"), cols, out);
	rel_text_add(out, "(");
	rel_text_col(out, cols->v[0]);
	int rc = 0;
	const char *compare = rel_comparison(rel_key_text(f, "comparison_type"));
	if (strcmp(type, "IS_NULL") == 0 || strcmp(type, "IS_NOT_NULL") == 0) {
		rel_text_add(out, strcmp(type, "IS_NULL") == 0 ? " IS NULL" : " IS NOT NULL");
	} else if (strcmp(type, "CONSTANT_COMPARISON") == 0 && compare) {
		rel_text_add(out, " ");
		rel_text_add(out, compare);
		rel_text_add(out, " ");
		rc = rel_literal(r, rel_key(f, "constant"), out);
	} else if (strcmp(type, "IN_FILTER") == 0) {
		size_t i;
		const json_t *v;
		rel_text_add(out, " IN (");
		json_array_foreach(rel_key(f, "values"), i, v)
		{
			if (i)
				rel_text_add(out, ", ");
			rc = rc == 0 ? rel_literal(r, v, out) : rc;
		}
		rel_text_add(out, ")");
	} else {
		rc = rel_unknown(r, "the filter", type);
	}
	rel_text_add(out, ")");
	return rc;
}
