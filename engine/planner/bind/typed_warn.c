/* Constants that cannot be converted. They are NULL, as in StarRocks, except in a comparison, which would silently match nothing. */
#include <string.h>

#include "engine/common/sqlerr.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/blame.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/date_literal.h"
#include "engine/parser/ast/parameter.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/bind/derived.h"
#include "engine/planner/bind/strict.h"
#include "engine/planner/bind/typed.h"
#include "lib/data/json.h"

enum { WARNINGS_MAX = 64, QUOTED_MAX = 128, UTF8_MASK = 0xc0, UTF8_CONTINUATION = 0x80 };
enum { COMPUTED_MAX = 16, NODES_MAX = 512, SOURCES_MAX = 8, INLINED_MAX = 64, LISTED_MAX = 64 };

#define IS_TRUE "(x) -> x"
#define IS_FALSE "(x) -> NOT x"
#define IS_NOT_TRUE "(x) -> x IS NULL OR NOT x"

static bool text_converts(struct str text, struct types_type to)
{
	int64_t micros = 0;
	double real = 0;
	bool truth = false;
	if (types_is_time(to))
		return types_time_of(text, &micros);
	if (to.kind ==
	    TYPES_TIME) /* Tables store it as a string, so filters use '' and prefixes such as '09'. */
		return !text.p[strspn(text.p, "0123456789:.- ")] || types_time_of(text, &micros);
	if (to.kind == TYPES_BOOLEAN)
		return types_bool_of(text, &truth) || types_real_of(text, &real);
	return !(types_is_numeric(to) || to.kind == TYPES_DECIMAL256) ||
	       types_real_of(text, &real) || types_big_parse(text, &(struct types_big){ 0 });
}

static int stop_at_variable(void *count, json_t *node, struct err *err)
{
	const struct plan_function *f = plan_function_of(node);
	(void)err;
	return -(++*(int *)count > NODES_MAX ||
	         json_array_size(json_object_get(node, "column_names")) > 1 ||
	         bind_is_one_of(ast_class(node), "SLOT SUBQUERY WINDOW") ||
	         (f && f->flags & (PLAN_FN_AGGREGATE | PLAN_FN_VOLATILE)));
}

static int stop_at_argument(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -ast_is(node, "ARGUMENT");
}

/* Appends the text that e would have if each of its dates were `micros`. Returns false if that text is unknown.
 * NOLINTNEXTLINE(misc-no-recursion): at most NODES_MAX nodes */
static bool add_sample(const json_t *e, int64_t micros, struct buf *out)
{
	const char *name = ast_is(e, "CALL") ? ast_call_name(e) : ast_str(e, "function_name");
	const char *format = strcmp(name, "roost_format") == 0
	                             ? plan_constant(ast_argument(e, 1), "STRING")
	                     : strcmp(name, "year") == 0  ? "%Y"
	                     : strcmp(name, "month") == 0 ? "%c"
	                                                  : NULL;
	if (plan_constant(e, "STRING") || plan_constant(e, "INTEGER"))
		return buf_adds(out, data_text(e, "literal.text")) == 0;
	if (ast_is(e, "CAST") && data_is(e, "type_expr.type_name", "VARCHAR"))
		return add_sample(json_object_get(e, "child"), micros, out);
	if (format) {
		types_format(micros, str_of(format), out);
		return !out->overflow;
	}
	bool known = bind_is_one_of(name, "concat ||");
	for (size_t i = 0; known && i < ast_arg_count(e); i++)
		known = add_sample(ast_argument(e, i), micros, out);
	return known;
}

/* Filters often have date_format(now(), '%Y-%m-01') or concat(year(now()), '-01-01'), which give a date on any day. */
bool bind_typed_formats_date(const json_t *e)
{
	/* The shortest month, and the greatest value of each field. */
	static const char *const samples[] = { "2023-02-01", "2023-12-31 23:59:59" };
	for (size_t i = 0; i < ARRAY_LEN(samples); i++) {
		_cleanup_buf_ struct buf text = BUF_INIT(QUOTED_MAX);
		int64_t micros = 0;
		(void)types_time_of(str_of(samples[i]), &micros);
		if (!add_sample(e, micros, &text) || !ast_starts_with_year(buf_cstr(&text)) ||
		    !types_time_of(buf_str(&text), &micros))
			return false;
	}
	return true;
}

/* Filters often have date_format(now(), '%Y%m'), which gives a number on any day. */
static bool formats_number(const json_t *e)
{
	_cleanup_buf_ struct buf text = BUF_INIT(QUOTED_MAX);
	return add_sample(e, 0, &text) && types_real_of(buf_str(&text), &(double){ 0 });
}

static bool is_computable(const struct typed *t, json_t *e)
{
	return t->catalog->compute && ast_walk(e, stop_at_variable, &(int){ 0 }, NULL) == 0 &&
	       (!t->call || ast_walk(e, stop_at_argument, NULL, NULL) == 0);
}

/* Computes a constant expression that may be invalid as `to`, and returns its text as a new string, or NULL. Each costs a call of the FE's
 * executor. */
static char *computed(struct typed *t, json_t *e, struct types_type to)
{
	if (t->computed == COMPUTED_MAX || !is_computable(t, e) ||
	    (types_is_time(to) ? bind_typed_formats_date(e) : formats_number(e)))
		return NULL;
	t->computed++;
	return t->catalog->compute(t->catalog->files_arg, e);
}

/* A computed number needs a four-digit year: 2026/02/01 is 1013, which would pass as 2000-10-13. */
static bool is_full_date(const char *number)
{
	double real = 0;
	return types_real_of(str_of(number), &real) && real >= 1e7 && real < 1e14 &&
	       types_time_of_number((int64_t)real, &(int64_t){ 0 });
}

/* Appends the expressions that e reads directly, if it is a scalar subquery or a column of a derived table or CTE. Returns whether that
 * took a search of the statement. */
static bool add_definitions(const struct typed *t, const json_t *e, json_t *all)
{
	const char *relation = NULL, *column = NULL;
	if (data_is(e, "subquery_type", "SCALAR"))
		bind_derived_outputs(data_get(e, "subquery.node"), 0, all);
	if (!ast_column(e, &relation, &column) || plan_query_find(t->q, relation))
		return false;
	bind_derived_values(t->q->node, relation, column, all);
	return true;
}

/* Appends the operand of an aggregate that returns one of its values. */
static void add_selected(const json_t *e, json_t *all)
{
	if (bind_is_one_of(ast_str(e, "function_name"), "min max any_value"))
		(void)json_array_append(all, ast_argument(e, 0));
}

/* Reports keep their periods in a CTE: WITH p AS (SELECT '2026-02-31' AS last_day). Appends the expressions that those of the array
 * read through scalar subqueries, derived tables and CTEs. */
static void add_all_definitions(const struct typed *t, json_t *all)
{
	for (size_t i = 0, searches = 0; i < json_array_size(all) && searches < SOURCES_MAX; i++) {
		searches += add_definitions(t, json_array_get(all, i), all);
		add_selected(json_array_get(all, i), all);
	}
}

/* A failed cast has left a warning. Without one or an unchecked date, the search for a time's definitions is not worth its time. */
static bool may_have_invalid_time(const struct typed *t)
{
	return t->has_unchecked_date || json_array_size(t->q->warnings);
}

static int pin_parameter(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	(void)json_object_del(node, AST_PARAMETER);
	return 0;
}

/* Whether a column or a scalar subquery may be NULL for lack of a row, whatever its definition. */
static bool may_lack_row(const struct typed *t, const json_t *e)
{
	const char *relation = NULL;
	const char *column = NULL;
	if (ast_column(e, &relation, &column))
		return bind_derived_is_optional(t->q->node, relation);
	return !bind_derived_has_row(t->q->node, data_get(e, "subquery.node"));
}

struct inlining {
	const struct typed *typed;
	size_t searches; /* Chained aliases would otherwise grow exponentially. */
};

/* Returns a copy of the expression that a column or a scalar subquery has in every row, with its own operands replaced, or NULL.
 * NOLINTNEXTLINE(misc-no-recursion): at most INLINED_MAX searches */
static json_t *only_value(void *inlining, json_t *node)
{
	struct inlining *in = inlining;
	_cleanup_json_ json_t *definitions = json_array();
	if (in->searches == INLINED_MAX)
		return NULL;
	in->searches += add_definitions(in->typed, node, definitions);
	if (json_array_size(definitions) != 1 || may_lack_row(in->typed, node))
		return NULL;
	json_t *definition = json_array_get(definitions, 0);
	_cleanup_json_ json_t *holder = json_pack("[o]", bind_without_checks(definition));
	ast_replace(holder, only_value, in);
	if (!is_computable(in->typed, json_array_get(holder, 0)))
		return NULL;
	(void)ast_walk(definition, pin_parameter, NULL, NULL);
	return json_incref(json_array_get(holder, 0));
}

/* Returns a copy of e in which constants replace the columns and subqueries that provide them, or NULL if that is no constant. */
static json_t *as_constant(const struct typed *t, const json_t *e)
{
	_cleanup_json_ json_t *holder = json_pack("[o]", bind_without_checks(e));
	ast_replace(holder, only_value, &(struct inlining){ .typed = t });
	json_t *constant = json_array_get(holder, 0);
	return is_computable(t, constant) ? json_incref(constant) : NULL;
}

/* Returns whether a NULL among the operands of e makes it NULL. The excepted functions expect one. */
static bool passes_null(const json_t *e)
{
	const char *name = ast_is(e, "CALL") ? ast_call_name(e) : ast_str(e, "function_name");
	return bind_is_one_of(ast_class(e), "CAST FUNCTION CALL") &&
	       !data_get_bool(e, "try_cast", false) &&
	       !bind_is_one_of(name, "if ifnull nvl nvl2 isnull isnotnull");
}

static int stop_at_date_literal(void *ret, json_t *node, struct err *err)
{
	(void)err;
	*(const char **)ret = ast_date_literal(node);
	return -(*(const char **)ret != NULL);
}

static int stop_at_date_parser(void *ret, json_t *node, struct err *err)
{
	(void)err;
	if (!bind_is_one_of(ast_str(node, "function_name"),
	                    TYPED_UNCHECKED_PARSERS " roost_str_to_date roost_time"))
		return 0;
	if (data_get_bool(node, "try_cast", false))
		return AST_SKIP;
	*(json_t **)ret = node;
	return -1;
}

static bool is_decided(struct typed *t, json_t *condition, const char *test);

static bool is_always_null(struct typed *t, const json_t *e)
{
	_cleanup_json_ json_t *has_value = ast_new_not_null(e);
	return is_decided(t, has_value, IS_FALSE);
}

/* Returns a new expression for the literal on which a time fails, as in to_date('31.02.2026', 'DD.MM.YYYY') or a CTE's
 * DATE '2026-02-31'. Its value is NULL if the time does not fail. `cell` is NULL, or the array of a template's literals. Returns NULL if
 * the time parses no literal. */
static json_t *failure_of(const json_t *time, json_t *cell, bool is_in_place)
{
	_cleanup_json_ json_t *e = ast_alias(ast_expanded(time), "");
	json_t *parser = NULL;
	const char *text = NULL;
	if (ast_walk(e, stop_at_date_parser, (void *)&parser, NULL) == 0 ||
	    (ast_walk(parser, stop_at_date_literal, (void *)&text, NULL) == 0 && !cell))
		return NULL;
	/* A cast in place has been checked. A template with YY compares the results of its own parsers. */
	if (is_in_place &&
	    (data_is(time, "function_name", "roost_parse_time") ||
	     !bind_is_one_of(ast_str(parser, "function_name"), TYPED_UNCHECKED_PARSERS)))
		return NULL;
	json_t *literal = text ? ast_new_string(text) : ast_new_null();
	if (cell)
		literal = sql_macro("(cell, fixed) -> coalesce(list_filter(cell, s -> "
		                    "regexp_matches(s, '" AST_DATE_LITERAL "'))[1], fixed)",
		                    json_pack("[O,o]", cell, literal));
	return sql_macro(
		"(parser, e, text) -> CASE WHEN parser IS NULL AND e IS NULL THEN text END",
		json_pack("[o,o,o]", bind_without_checks(parser), bind_without_checks(e), literal));
}

static json_t *failure_of_template(const json_t *time, json_t *cell)
{
	return failure_of(time, cell, false);
}

/* Computes the failure, which is stolen and may be NULL. Returns its literal as a new string, or NULL. */
static char *failed_literal(struct typed *t, json_t *failure)
{
	_cleanup_json_ json_t *owned = failure;
	if (!owned || !t->catalog->compute || t->computed == COMPUTED_MAX || t->has_invalid_operand)
		return NULL;
	t->computed++;
	return t->catalog->compute(t->catalog->files_arg, owned);
}

struct varying {
	const struct typed *typed;
	json_t *column;
	const json_t *literal;
};

static int stop_at_varying_column(void *varying, json_t *node, struct err *err)
{
	struct varying *v = varying;
	(void)err;
	if (ast_is(node, "SUBQUERY"))
		return AST_SKIP;
	if (json_array_size(json_object_get(node, "column_names")) < 2)
		return 0;
	_cleanup_json_ json_t *constant = as_constant(v->typed, node);
	v->column = constant ? NULL : node;
	return -!constant;
}

static json_t *literal_for_column(void *varying, json_t *node)
{
	const struct varying *v = varying;
	return json_equal(json_object_get(node, "column_names"),
	                  json_object_get(v->column, "column_names"))
	               ? ast_alias(json_deep_copy(v->literal), "")
	               : NULL;
}

/* Returns a new array of the date literals that define a column. It is empty if its strings differ in format, as in a list of settings
 * of which a filter chooses the date. */
static json_t *listed_dates(const struct typed *t, json_t *column)
{
	_cleanup_json_ json_t *definitions = json_pack("[O]", column);
	json_t *dates = json_array();
	const char *previous = NULL;
	add_all_definitions(t, definitions);
	DATA_EACH(definition, definitions) {
		const char *text = plan_constant(definition, "STRING");
		if (!text)
			continue;
		if (previous && !ast_has_same_format(text, previous)) {
			(void)json_array_clear(dates);
			break;
		}
		previous = text;
		if (ast_date_literal(definition) && ast_is_meant_as_date(text) &&
		    json_array_size(dates) < LISTED_MAX)
			(void)json_array_append(dates, definition);
	}
	return dates;
}

/* A call such as nullif() or replace() may keep an invalid string from the parser. */
static bool parses_column(const json_t *time)
{
	_cleanup_json_ json_t *e = ast_expanded(time);
	json_t *parser = NULL;
	return ast_walk(e, stop_at_date_parser, (void *)&parser, NULL) < 0 &&
	       ast_is(ast_argument(parser, 0), "COLUMN_REF");
}

/* Appends the failure of a time whose columns and subqueries provide constants. Returns false for any other time. */
static bool add_constant_failure(const struct typed *t, const json_t *time, json_t *failures)
{
	_cleanup_json_ json_t *constant = as_constant(t, time);
	if (constant)
		(void)json_array_append_new(failures, failure_of(constant, NULL, false));
	return constant != NULL;
}

/* Appends the failures of a time that converts a column, one for each date that is listed for it. */
static void add_listed_failures(const struct typed *t, json_t *time, json_t *failures)
{
	struct varying v = { .typed = t };
	if (ast_walk(time, stop_at_varying_column, &v, NULL) >= 0 || !parses_column(time))
		return;
	_cleanup_json_ json_t *dates = listed_dates(t, v.column);
	DATA_EACH(date, dates) {
		_cleanup_json_ json_t *holder = json_pack("[o]", bind_without_checks(time));
		v.literal = date;
		ast_replace(holder, literal_for_column, &v);
		if (!add_constant_failure(t, json_array_get(holder, 0), failures))
			return;
	}
}

/* Returns the literal on which one of the definitions fails as a new string, or NULL. e is the compared expression itself, or NULL. All
 * constants share one computation, so that the limit does not end the search within a list of periods. */
static char *unparsed_date(struct typed *t, const json_t *e, const json_t *definitions)
{
	_cleanup_json_ json_t *failures = json_array();
	DATA_EACH(value, definitions) {
		char *literal =
			failed_literal(t, bind_typed_search_packed(t, value, failure_of_template));
		if (literal)
			return literal;
		if (is_computable(t, value))
			(void)json_array_append_new(failures, failure_of(value, NULL, value == e));
		else if (may_have_invalid_time(t) && passes_null(value) &&
		         !add_constant_failure(t, value, failures))
			add_listed_failures(t, value, failures);
	}
	if (!json_array_size(failures))
		return NULL;
	json_t *all = ast_new_function("list_value", json_incref(failures));
	return failed_literal(t, ast_new_call1("list_min", all));
}

/* Smaller numbers, such as 0, are placeholders. */
static bool is_invalid_day_number(const json_t *e)
{
	enum { LEAST_DAY = 10000000 };
	int64_t number = 0;
	return ast_int(e, &number) && number >= LEAST_DAY &&
	       !types_time_of_number(number, &(int64_t){ 0 });
}

/* Returns the literal of an invalid date among the values of e, which is a time, a string or an integer, as a new string; else NULL. */
static char *invalid_date(struct typed *t, json_t *e, bool is_time)
{
	_cleanup_json_ json_t *values = json_pack("[O]", e);
	if (!is_time || may_have_invalid_time(t))
		add_all_definitions(t, values);
	if (is_time)
		return unparsed_date(t, e, values);
	DATA_EACH(value, values)
		if (ast_invalid_date(value) || is_invalid_day_number(value))
			return xstrdup(data_text(value, "literal.text"));
	return NULL;
}

/* Returns the text of a constant that cannot be converted as a new string; else NULL. */
static char *unconvertible(struct typed *t, json_t *e, struct types_type from, struct types_type to)
{
	const bool is_text = from.kind == TYPES_VARCHAR;
	const char *text = plan_constant(e, "STRING");
	int64_t number = 0;
	const bool is_compared_date = types_is_time(to) && t->place == TYPED_COMPARED;
	char *invalid = is_compared_date && !text &&
	                                (is_text || types_is_time(from) || types_is_integer(from))
	                        ? invalid_date(t, e, types_is_time(from))
	                        : NULL;
	if (invalid)
		return invalid;
	if (text)
		return is_text && !text_converts(str_of(text), to) ? xstrdup(text) : NULL;
	if (types_is_time(to) ? !is_text && !types_is_numeric(from)
	                      : !is_text || t->place != TYPED_COMPARED ||
	                                !(types_is_numeric(to) || types_is_decimal(to)))
		return NULL;
	if (ast_int(e, &number))
		return types_time_of_number(number, &(int64_t){ 0 })
		               ? NULL
		               : xstrdup(plan_constant(e, "INTEGER"));
	autofree char *value = computed(t, e, to);
	return !value || (is_text ? text_converts(str_of(value), to) : is_full_date(value))
	               ? NULL
	               : TAKE_PTR(value);
}

void bind_typed_warn(struct typed *t, json_t *e, struct types_type from, struct types_type to)
{
	autofree char *text = unconvertible(t, e, from, to);
	if (text)
		bind_typed_warn_value(t, text, to);
}

void bind_typed_warn_times(struct typed *t, json_t *items, struct types_type to)
{
	if (!types_is_time(to) || t->place != TYPED_COMPARED || !may_have_invalid_time(t))
		return;
	add_all_definitions(t, items);
	autofree char *text = unparsed_date(t, NULL, items);
	if (text)
		bind_typed_warn_value(t, text, to);
}

void bind_typed_compared_number(struct typed *t, json_t *e, struct types_type from)
{
	if (t->place == TYPED_COMPARED && !t->call)
		bind_typed_warn(t, e, from, types_of(TYPES_DOUBLE));
}

void bind_typed_compared_cast(struct typed *t, json_t *e, const json_t *literal,
                              struct types_type from, struct types_type to)
{
	if (t->place != TYPED_COMPARED || t->call || t->has_invalid_operand ||
	    t->computed == COMPUTED_MAX || !ast_is(literal, "CONSTANT") ||
	    !bind_may_fail(literal, from, to))
		return;
	t->computed++;
	if (is_always_null(t, e))
		bind_typed_warn_value(t, data_text(literal, "literal.text"), to);
}

void bind_typed_warn_value(struct typed *t, const char *text, struct types_type to)
{
	size_t len = strnlen(text, QUOTED_MAX);
	while (len && ((unsigned char)text[len] & UTF8_MASK) == UTF8_CONTINUATION)
		len--;
	autofree char *type = bind_typed_shown(to);
	autofree char *message = xasprintf("Incorrect %s value: '%.*s%s'", type, (int)len, text,
	                                   text[len] ? "..." : "");
	if (t->place == TYPED_COMPARED && !t->is_tried && !t->has_invalid_operand) {
		(void)err_set(t->err, SQL_ERR(1525), "%s", message);
		t->has_invalid_operand = true;
	} else if (t->place == TYPED_ELSEWHERE && json_array_size(t->q->warnings) < WARNINGS_MAX) {
		bind_typed_add_warning(t, message);
	}
}

/* Returns whether the bound condition is constant and `test` holds for it. The test is a macro's text. */
static bool is_decided(struct typed *t, json_t *condition, const char *test)
{
	json_t *constant = as_constant(t, condition);
	if (!constant)
		return false;
	_cleanup_json_ json_t *tested =
		sql_macro(test, json_pack("[o]", ast_new_cast(constant, "BOOLEAN")));
	autofree char *value = t->catalog->compute(t->catalog->files_arg, tested);
	if (!str_eqs(str_of(value), "true"))
		return false;
	/* A cached plan must not serve other values, which may leave the condition undecided. */
	(void)ast_walk(condition, pin_parameter, NULL, NULL);
	return true;
}

static void withdraw_failure(struct typed *t, json_t *unused)
{
	_cleanup_json_ json_t *blamed = NULL;
	plan_become(unused, bind_without_checks(unused));
	(void)ast_blame_take(t->err, &blamed);
	*t->err = (struct err)ERR_INIT;
	t->has_invalid_operand = false;
}

/* BI tools write an unused filter as ('ALL' = 'ALL' OR id = 'ALL'). */
void bind_typed_excuse(struct typed *t, const json_t *conjunction)
{
	const char *test = data_is(conjunction, "type", "CONJUNCTION_OR") ? IS_TRUE : IS_FALSE;
	DATA_EACH(operand, json_object_get(conjunction, "children")) {
		if (!is_decided(t, operand, test))
			continue;
		DATA_EACH(part, json_object_get(conjunction, "children"))
			withdraw_failure(t, part);
		return;
	}
}

/* Returns a new array of the conditions and results of a CASE or if() in turn, and then its ELSE. */
static json_t *branches_of(const json_t *choice)
{
	json_t *branches = json_array();
	for (size_t i = 0; i < ast_arg_count(choice); i++)
		json_array_append(branches, ast_argument(choice, i));
	DATA_EACH(check, json_object_get(choice, "case_checks")) {
		json_array_append(branches, json_object_get(check, "when_expr"));
		json_array_append(branches, json_object_get(check, "then_expr"));
	}
	(void)json_array_append(branches, json_object_get(choice, "else_expr"));
	return branches;
}

/* The conditions before an operand are bound before it. */
void bind_typed_excuse_branch(struct typed *t, json_t *operand)
{
	_cleanup_json_ json_t *branches = branches_of(t->choice);
	size_t at = 0;
	while (at < json_array_size(branches) && json_array_get(branches, at) != operand)
		at++;
	for (size_t i = 0; at < json_array_size(branches) && i < at; i += 2) {
		if (is_decided(t, json_array_get(branches, i),
		               i + 1 == at ? IS_NOT_TRUE : IS_TRUE)) {
			withdraw_failure(t, operand);
			return;
		}
	}
}

enum typed_place bind_typed_place(json_t *e, enum typed_place outer)
{
	if (json_object_del(e, BIND_FROM_COLUMN) == 0 || outer == TYPED_FROM_COLUMN)
		return TYPED_FROM_COLUMN;
	const char *class = ast_class(e);
	if (bind_is_one_of(class, "COMPARISON BETWEEN") ||
	    bind_is_one_of(ast_type(e), "COMPARE_IN COMPARE_NOT_IN") ||
	    data_is(e, "subquery_type", "ANY"))
		return TYPED_COMPARED;
	return outer == TYPED_COMPARED && passes_null(e) ? TYPED_COMPARED : TYPED_ELSEWHERE;
}

void bind_typed_add_warning(struct typed *t, const char *message)
{
	if (!t->q->warnings)
		t->q->warnings = json_array();
	if (!data_has(t->q->warnings, message))
		json_array_append_new(t->q->warnings, json_string(message));
}
