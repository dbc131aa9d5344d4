#include <strings.h>

#include "engine/common/exec/print_priv.h"

#define DIGITS "0123456789"
#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

/* How tightly an expression binds. Parentheses are a fifth of DuckDB's parsing time, so the obvious ones are left out. */
enum rank { LOOSE, PREDICATE, ATOM };

static void print_ranked(struct exec_printer *p, const json_t *e, enum rank least);

static const struct exec_spelling comparisons[] = {
	{ "COMPARE_EQUAL", " = " },
	{ "COMPARE_NOTEQUAL", " <> " },
	{ "COMPARE_LESSTHAN", " < " },
	{ "COMPARE_GREATERTHAN", " > " },
	{ "COMPARE_LESSTHANOREQUALTO", " <= " },
	{ "COMPARE_GREATERTHANOREQUALTO", " >= " },
	{ "COMPARE_DISTINCT_FROM", " IS DISTINCT FROM " },
	{ "COMPARE_NOT_DISTINCT_FROM", " IS NOT DISTINCT FROM " },
	{ 0 },
};

static void print_operand(struct exec_printer *p, const json_t *e, const char *after)
{
	print_ranked(p, e, ATOM);
	put(p, after);
}

static void print_unquoted(struct exec_printer *p, const char *text, const char *alphabet)
{
	p->declined |= text[strspn(text, alphabet)] != '\0';
	put(p, text);
}

static void print_column(struct exec_printer *p, const json_t *e)
{
	DATA_EACH(name, get(e, "column_names")) {
		put(p, name_at ? "." : "");
		exec_print_name(p, name);
	}
}

/* Elsewhere a constant can be syntax: a position in ORDER BY, a type's precision, or the digits of a negative number. */
static bool is_plain_value(const json_t *e, const json_t *parent)
{
	if (*text_of(e, "alias"))
		return !parent || is(parent, "class", "SUBQUERY");
	/* An integer literal takes the type of the other operand, and a parameter does not. */
	if (is(parent, "class", "FUNCTION"))
		return json_is_true(get(parent, "is_operator")) &&
		       data_get(parent, "arguments.1") && !data_is(e, "literal.kind", "INTEGER");
	return is(parent, "class", "COMPARISON") || is(parent, "class", "BETWEEN") ||
	       is(parent, "class", "CAST") || is(parent, "type", "COMPARE_IN") ||
	       is(parent, "type", "COMPARE_NOT_IN");
}

/* Equal literals share an entry, so that an expression still matches its repetition in GROUP BY. */
static void note_literal(struct exec_printer *p, const json_t *literal, size_t at)
{
	enum { LITERALS_MAX = 64, LITERAL_BYTES_MAX = 1024 };
	json_t *entry = NULL;
	DATA_EACH(known, p->literals)
		if (json_equal(get(known, "text"), get(literal, "text")) &&
		    json_equal(get(known, "kind"), get(literal, "kind")))
			entry = known;
	if (!entry && json_array_size(p->literals) < LITERALS_MAX &&
	    p->out.len - at <= LITERAL_BYTES_MAX) {
		entry = json_pack("{s:O, s:O, s:[]}", "kind", get(literal, "kind"), "text",
		                  get(literal, "text"), "at");
		(void)json_array_append_new(p->literals, entry);
	}
	if (entry)
		json_array_append_new(json_object_get(entry, "at"),
		                      json_pack("[I,I]", (json_int_t)at, (json_int_t)p->out.len));
}

static void print_constant(struct exec_printer *p, const json_t *e)
{
	static const struct exec_spelling truths[] = { { "true", "true" },
		                                       { "false", "false" },
		                                       { 0 } };
	const json_t *literal = get(e, "literal");
	const struct str text = data_str(get(literal, "text"));
	const size_t at = p->out.len;
	p->declined |= strlen(text.p) != text.len;
	if (p->key && get(e, p->key)) {
		p->declined |= p->out.overflow ||
		               json_array_append_new(p->parts, json_string(buf_cstr(&p->out))) < 0;
		json_array_append(p->parts, json_object_get(e, p->key));
		buf_reset(&p->out);
	} else if (is(literal, "kind", "STRING") || is(literal, "kind", "HEX")) {
		put(p, is(literal, "kind", "HEX") ? "X" : "");
		buf_add_quoted(&p->out, text.p, '\'');
	} else if (is(literal, "kind", "INTEGER") || is(literal, "kind", "NUMERIC")) {
		print_unquoted(p, text.p, DIGITS "+-.eE");
	} else if (is(literal, "kind", "BOOLEAN")) {
		exec_print_word(p, truths, text.p);
	} else {
		p->declined |= !is(literal, "kind", "NULL_LITERAL");
		put(p, "NULL");
		return;
	}
	if (p->literals && is_plain_value(e, p->parent))
		note_literal(p, literal, at);
}

static void print_parameter(struct exec_printer *p, const json_t *e)
{
	put(p, "$");
	print_unquoted(p, text_of(e, "identifier"), DIGITS);
}

static void print_field(struct exec_printer *p, const json_t *type)
{
	exec_print_name(p, get(type, "alias"));
	exec_print_clause(p, " ", type, "");
}

static void print_type(struct exec_printer *p, const json_t *type)
{
	const char *name = text_of(type, "type_name");
	if (strcasecmp(name, "list") == 0) {
		exec_print_list(p, "", get(type, "children"), exec_print_expr, "[]");
		return;
	}
	print_unquoted(p, name, LETTERS DIGITS "_ ");
	exec_print_list(p, "(", get(type, "children"),
	                strcasecmp(name, "struct") == 0 ? print_field : exec_print_expr, ")");
}

static void print_cast(struct exec_printer *p, const json_t *e)
{
	exec_print_clause(p, json_is_true(get(e, "try_cast")) ? "TRY_CAST(" : "CAST(",
	                  get(e, "child"), " AS ");
	print_operand(p, get(e, "type_expr"), ")");
}

/* ---- calls ---- */

static void print_argument(struct exec_printer *p, const json_t *argument)
{
	if (*text_of(argument, "name")) {
		exec_print_name(p, get(argument, "name"));
		put(p, " := ");
	}
	exec_print_expr(p, get(argument, "expression"));
}

static void print_call(struct exec_printer *p, const json_t *e, const json_t *orders,
                       const json_t *filter)
{
	exec_print_name(p, get(e, "function_name"));
	put(p, "(");
	exec_print_list(p, json_is_true(get(e, "distinct")) ? "DISTINCT " : "", get(e, "arguments"),
	                print_argument, "");
	exec_print_list(p, " ORDER BY ", orders, exec_print_order, "");
	put(p, json_is_true(get(e, "ignore_nulls")) ? " IGNORE NULLS)" : ")");
	exec_print_clause(p, " FILTER (WHERE ", filter, ")");
	p->declined |= json_array_size(orders) && !json_array_size(get(e, "arguments"));
	exec_print_without(p, e, "schema");
	exec_print_without(p, e, "export_state");
}

static enum rank function_rank(const json_t *e)
{
	const size_t n = json_array_size(get(e, "arguments"));
	return json_is_true(get(e, "is_operator")) && (n == 1 || n == 2) ? LOOSE : ATOM;
}

static void print_function(struct exec_printer *p, const json_t *e)
{
	if (function_rank(e) == ATOM) {
		print_call(p, e, get(get(e, "order_bys"), "orders"), get(e, "filter"));
		return;
	}
	const json_t *first = data_get(e, "arguments.0.expression"),
		     *second = data_get(e, "arguments.1.expression");
	if (second)
		print_operand(p, first, " ");
	print_unquoted(p, text_of(e, "function_name"), "+-*/%<>=~!@^&|");
	put(p, second ? " " : "(");
	print_operand(p, second ? second : first, second ? "" : ")");
}

/* Returns the bound's unit, or `unit` if it has none. */
static const char *unit_of(const char *bound, const char *unit)
{
	static const char *const units[] = { "ROWS", "RANGE", "GROUPS" };
	for (size_t i = 0; i < ARRAY_LEN(units); i++)
		if (str_ends(str_of(bound), units[i]))
			return units[i];
	return unit;
}

static void print_bound(struct exec_printer *p, const char *bound, const json_t *offset)
{
	static const struct exec_spelling bounds[] = {
		{ "UNBOUNDED_PRECEDING", "UNBOUNDED PRECEDING" },
		{ "UNBOUNDED_FOLLOWING", "UNBOUNDED FOLLOWING" },
		{ "CURRENT_ROW_", "CURRENT ROW" },
		{ "EXPR_PRECEDING_", " PRECEDING" },
		{ "EXPR_FOLLOWING_", " FOLLOWING" },
		{ 0 },
	};
	autofree char *kind = xstrndup(bound, strlen(bound) - strlen(unit_of(bound, "")));
	if (str_starts(str_of(kind), "EXPR_"))
		print_operand(p, offset, "");
	exec_print_word(p, bounds, kind);
}

static void print_window(struct exec_printer *p, const json_t *e)
{
	const char *start = text_of(e, "start"), *end = text_of(e, "end");
	print_call(p, e, get(e, "arg_orders"), get(e, "filter_expr"));
	put(p, " OVER (");
	exec_print_list(p, "PARTITION BY ", get(e, "partitions"), exec_print_expr, "");
	exec_print_list(p, " ORDER BY ", get(e, "orders"), exec_print_order, "");
	if (!is(e, "start", "UNBOUNDED_PRECEDING") || !is(e, "end", "CURRENT_ROW_RANGE")) {
		(void)buf_addf(&p->out, " %s BETWEEN ", unit_of(end, unit_of(start, "ROWS")));
		print_bound(p, start, get(e, "start_expr"));
		put(p, " AND ");
		print_bound(p, end, get(e, "end_expr"));
	}
	put(p, ")");
	p->declined |= !is(e, "exclude_clause", "NO_OTHER");
	exec_print_without(p, e, "offset_expr");
	exec_print_without(p, e, "default_expr");
}

static void print_lambda(struct exec_printer *p, const json_t *e)
{
	const json_t *parameters = get(e, "lhs");
	if (is(parameters, "class", "FUNCTION"))
		exec_print_list(p, "(lambda ", get(parameters, "arguments"), print_argument, "");
	else
		exec_print_clause(p, "(lambda ", parameters, "");
	put(p, ": ");
	print_operand(p, get(e, "expr"), ")");
	p->declined |= !is(e, "syntax_type", "LAMBDA_KEYWORD");
}

/* ---- operators ---- */

/* An operator with `after_first` has an operand before its list. */
static const struct operator_syntax {
	const char *type, *open, *after_first, *close;
	enum rank rank;
} operators[] = {
	{ "COMPARE_IN", "", " IN (", ")", PREDICATE },
	{ "COMPARE_NOT_IN", "", " NOT IN (", ")", PREDICATE },
	{ "OPERATOR_NOT", "NOT ", "", "", LOOSE },
	{ "OPERATOR_IS_NULL", "", " IS NULL", "", PREDICATE },
	{ "OPERATOR_IS_NOT_NULL", "", " IS NOT NULL", "", PREDICATE },
	{ "OPERATOR_COALESCE", "COALESCE(", NULL, ")", ATOM },
	{ "OPERATOR_TRY", "TRY(", NULL, ")", ATOM },
	{ "GROUPING_FUNCTION", "GROUPING(", NULL, ")", ATOM },
	{ "ARRAY_CONSTRUCTOR", "(ARRAY[", NULL, "])", ATOM },
	{ "ARRAY_EXTRACT", "", "[", "]", ATOM },
};

static const struct operator_syntax *syntax_of(const json_t *e)
{
	const char *type = text_of(e, "type");
	for (size_t i = 0; i < ARRAY_LEN(operators); i++)
		if (strcmp(type, operators[i].type) == 0)
			return &operators[i];
	return NULL;
}

static enum rank operator_rank(const json_t *e)
{
	const struct operator_syntax *s = syntax_of(e);
	return s ? s->rank : ATOM;
}

static void print_operator(struct exec_printer *p, const json_t *e)
{
	const struct operator_syntax *s = syntax_of(e);
	if (!s) {
		p->declined |= !is(e, "type", "STRUCT_EXTRACT");
		exec_print_clause(p, "(", data_get(e, "children.0"), ").");
		exec_print_name(p, data_get(e, "children.1.literal.text"));
		return;
	}
	const size_t listed = s->after_first != NULL;
	put(p, s->open);
	DATA_EACH(child, get(e, "children")) {
		put(p, child_at > listed ? ", " : "");
		if (child_at < listed)
			print_operand(p, child, s->after_first);
		else
			exec_print_expr(p, child);
	}
	put(p, s->close);
}

static void print_comparison(struct exec_printer *p, const json_t *e)
{
	print_operand(p, get(e, "left"), "");
	exec_print_word(p, comparisons, text_of(e, "type"));
	print_operand(p, get(e, "right"), "");
}

static void print_conjunction(struct exec_printer *p, const json_t *e)
{
	const char *word = is(e, "type", "CONJUNCTION_AND") ? " AND " : " OR ";
	DATA_EACH(child, get(e, "children")) {
		put(p, child_at ? word : "");
		print_ranked(p, child, PREDICATE);
	}
}

static void print_between(struct exec_printer *p, const json_t *e)
{
	print_operand(p, get(e, "input"), " BETWEEN ");
	print_operand(p, get(e, "lower"), " AND ");
	print_operand(p, get(e, "upper"), "");
}

static void print_case(struct exec_printer *p, const json_t *e)
{
	put(p, "CASE");
	DATA_EACH(check, get(e, "case_checks")) {
		exec_print_clause(p, " WHEN ", get(check, "when_expr"), "");
		exec_print_clause(p, " THEN ", get(check, "then_expr"), "");
	}
	exec_print_clause(p, " ELSE ", get(e, "else_expr"), "");
	put(p, " END");
}

static enum rank subquery_rank(const json_t *e)
{
	return is(e, "subquery_type", "SCALAR") || is(e, "subquery_type", "EXISTS") ? ATOM : LOOSE;
}

static void print_subquery(struct exec_printer *p, const json_t *e)
{
	static const struct exec_spelling types[] = { { "SCALAR", "(" },
		                                      { "EXISTS", "EXISTS(" },
		                                      { "NOT_EXISTS", "NOT EXISTS(" },
		                                      { "ANY", "ANY(" },
		                                      { 0 } };
	if (is(e, "subquery_type", "ANY")) {
		print_operand(p, get(e, "child"), "");
		exec_print_word(p, comparisons, text_of(e, "comparison_type"));
	}
	exec_print_word(p, types, text_of(e, "subquery_type"));
	exec_print_query(p, data_get(e, "subquery.node"));
	put(p, ")");
}

static void print_star(struct exec_printer *p, const json_t *e)
{
	static const char *const unknown[] = { "replace_list", "rename_list",
		                               "qualified_exclude_list", "columns", "expr" };
	if (*text_of(e, "relation_name")) {
		exec_print_name(p, get(e, "relation_name"));
		put(p, ".");
	}
	put(p, "*");
	exec_print_list(p, " EXCLUDE (", get(e, "exclude_list"), exec_print_name, ")");
	for (size_t i = 0; i < ARRAY_LEN(unknown); i++)
		exec_print_without(p, e, unknown[i]);
}

static const struct class_syntax {
	const char *name;
	exec_print_fn *print;
	enum rank rank;
	enum rank (*rank_of)(const json_t *e); /* where it varies */
} classes[] = {
	{ "COLUMN_REF", print_column, .rank = ATOM },
	{ "CONSTANT", print_constant, .rank = ATOM },
	{ "FUNCTION", print_function, .rank_of = function_rank },
	{ "COMPARISON", print_comparison, .rank = PREDICATE },
	{ "CAST", print_cast, .rank = ATOM },
	{ "TYPE", print_type, .rank = ATOM },
	{ "CONJUNCTION", print_conjunction, .rank = LOOSE },
	{ "OPERATOR", print_operator, .rank_of = operator_rank },
	{ "BETWEEN", print_between, .rank = LOOSE },
	{ "CASE", print_case, .rank = ATOM },
	{ "SUBQUERY", print_subquery, .rank_of = subquery_rank },
	{ "WINDOW", print_window, .rank = ATOM },
	{ "LAMBDA", print_lambda, .rank = ATOM },
	{ "PARAMETER", print_parameter, .rank = ATOM },
	{ "STAR", print_star, .rank = ATOM },
};

static void print_ranked(struct exec_printer *p, const json_t *e, enum rank least)
{
	if (p->declined || p->out.overflow) /* nested grouping sets multiply the text */
		return;
	const char *name = text_of(e, "class");
	for (const struct class_syntax *c = classes; c < classes + ARRAY_LEN(classes); c++) {
		if (strcmp(name, c->name) != 0)
			continue;
		const bool enclosed = (c->rank_of ? c->rank_of(e) : c->rank) < least;
		put(p, enclosed ? "(" : "");
		const json_t *parent = p->parent;
		p->parent = c->print == print_constant ? parent : e;
		c->print(p, e);
		p->parent = parent;
		put(p, enclosed ? ")" : "");
		return;
	}
	p->declined = true;
}

void exec_print_expr(struct exec_printer *p, const json_t *node)
{
	print_ranked(p, node, LOOSE);
}
