/* Calls in STANDARD_SQL: the mark of functions/standard_calls.h, and the forms that would not give PostgreSQL's result. */
#include "engine/parser/query/parse_priv.h"

#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/standard_calls.h"

bool qp_accept_mark(struct qp *p)
{
	const struct sql_token *first = p->t;
	const bool marked = qp_accept_as(p, "USING STANDARD", "");
	qp_spell_joined(p, first, p->t);
	return marked;
}

static bool is_one_of(const char *word, const char *words)
{
	return word && *word &&
	       qp_is(&(struct sql_token){ .kind = SQL_TOK_WORD, .text = str_of(word) }, words);
}

/* NOLINTNEXTLINE(misc-no-recursion): the parser limits the depth */
static bool is_interval(const json_t *e)
{
	const char *name = ast_str(e, "function_name");
	const struct plan_function *f = plan_function(name);
	if (!f)
		return false;
	if (strcmp(name, "*") == 0)
		return is_interval(ast_argument(e, 0)) || is_interval(ast_argument(e, 1));
	if (strcmp(name, "+") == 0 && ast_arg_count(e) == 2)
		return is_interval(ast_argument(e, 0)) && is_interval(ast_argument(e, 1));
	return strchr("+-/", *name) ? is_interval(ast_argument(e, 0))
	                            : plan_defined(f)->result.type.kind == TYPES_INTERVAL;
}

static void check_form(struct qp *p, const char *name, const json_t *call)
{
	const json_t *first = ast_argument(call, 0), *second = ast_argument(call, 1);
	const char *delimiter = plan_constant(second, "STRING");
	const char *escape = plan_constant(ast_argument(call, 2), "STRING");
	if (is_one_of(name, "DATE_PART DATE_TRUNC TO_CHAR") &&
	    (is_interval(first) || is_interval(second)))
		qp_unsupported(p, "Extracting from, truncating or formatting an INTERVAL",
		               "use timestampdiff()");
	else if (strcmp(name, "date_trunc") == 0 &&
	         is_one_of(plan_constant(first, "STRING"),
	                   "C CENT CENTURY CENTURIES MIL MILS MILLENNIUM MILLENNIA"))
		qp_unsupported(p, "With STANDARD_SQL, date_trunc to a century or millennium",
		               "use extract() and make_date()");
	else if (strcmp(name, "split_part") == 0 && delimiter && !*delimiter)
		qp_unsupported(p, "With STANDARD_SQL, split_part with an empty delimiter",
		               "use substr() for one character");
	else if (strcmp(name, "substring") == 0 && escape &&
	         str_to_i64(str_trim(str_of(escape)), &(int64_t){ 0 }) < 0)
		qp_unsupported(p, "substring with an escape character",
		               "use substring(string FROM regular_expression)");
}

void qp_standard_call(struct qp *p, json_t *call, bool marked)
{
	const char *name = ast_str(call, "function_name");
	const bool standard = p->rc == 0 && qp_is_standard(p);
	if (standard && !p->options->stored)
		check_form(p, name, call);
	if (standard && is_one_of(name, "POW POWER")) /* for bind/typed_quotient.h */
		json_object_set_new(call, "standard", json_true());
	if (standard && !marked && ast_arg_count(call) == 1 && is_one_of(name, "LOG WEEK"))
		json_object_set_new(call, "function_name",
		                    json_string(is_one_of(name, "LOG") ? "log10" : "weekofyear"));
	if (!marked)
		return;
	const struct plan_standard_call *c = plan_standard_call(str_of(name));
	if (!c) {
		(void)qp_fail(p, "USING STANDARD does not apply to this function");
		return;
	}
	if (c->when == PLAN_STANDARD_FOR_EPOCH) {
		if (ast_arg_count(call) != 2 ||
		    !is_one_of(plan_constant(ast_argument(call, 0), "STRING"), "EPOCH"))
			return;
		json_array_remove(json_object_get(call, "arguments"), 0);
	}
	/* The error about the number of arguments names the function as written. */
	const struct plan_function *f = plan_function(c->function);
	if (ast_arg_count(call) < f->min_args || ast_arg_count(call) > f->max_args)
		return;
	json_object_set_new(call, "function_name", json_string(c->function));
}
