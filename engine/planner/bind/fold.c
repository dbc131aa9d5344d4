#include "engine/planner/bind/fold.h"

#include "engine/common/types/calendar.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/parameter.h"
#include "engine/parser/ast/untyped.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/unfolded.h"
#include "engine/planner/normalize/day_lists.h"
#include "lib/data/json.h"

/* Beyond these limits DuckDB computes the value, or its NULL or error. */
enum { DEPTH_MAX = 16, AMOUNT_MAX = 1000000, FIRST_YEAR = 1000, LAST_YEAR = 9999 };
#define SECOND ((int64_t)1000 * 1000)
#define DAY (86400 * SECOND)

struct value {
	enum {
		UNKNOWN,
		NUMBER,
		FIELD,
		MOMENT,
		MONTHS,
		MICROS
	} kind;    /* A FIELD is a number extracted from a date. */
	int64_t n; /* of a moment: microseconds since 1970 */
};

struct moment {
	int year, month, day;
	int64_t clock;
};

static const struct value unknown = { UNKNOWN, 0 };

static bool is_number(struct value v)
{
	return v.kind == NUMBER || v.kind == FIELD;
}

static struct moment split(int64_t micros)
{
	struct moment m = { .clock = (micros % DAY + DAY) % DAY };
	types_date_of((micros - m.clock) / DAY, &m.year, &m.month, &m.day);
	return m;
}

/* A day beyond the month's end becomes its last. */
static struct value join(struct moment m)
{
	int64_t days = 0;
	if (m.year < FIRST_YEAR || m.year > LAST_YEAR)
		return unknown;
	while (m.day > 1 && !types_day_of(m.year, m.month, m.day, &days))
		m.day--;
	return types_day_of(m.year, m.month, m.day, &days)
	               ? (struct value){ MOMENT, days * DAY + m.clock }
	               : unknown;
}

/* Only the form in which a date or a whole second is printed. */
static struct value parse(const char *text)
{
	char day[TYPES_TIME_TEXT], second[TYPES_TIME_TEXT];
	int64_t micros = 0;
	if (!types_time_of(str_of(text), &micros) || micros % SECOND)
		return unknown;
	types_time_text(micros, true, day);
	types_time_text(micros, false, second);
	return strcmp(text, day) == 0 || strcmp(text, second) == 0 ? join(split(micros)) : unknown;
}

static struct value truncated(struct str unit, int64_t micros)
{
	struct moment m = split(micros);
	m.clock = 0;
	if (str_eqs(unit, "day"))
		return join(m);
	m.day = 1;
	if (str_eqs(unit, "year"))
		m.month = 1;
	else if (str_eqs(unit, "quarter"))
		m.month -= (m.month - 1) % 3;
	else if (!str_eqs(unit, "month"))
		return unknown;
	return join(m);
}

static struct value shifted(struct value time, struct value by, int sign)
{
	if (time.kind != MOMENT || by.kind < MONTHS)
		return unknown;
	if (by.kind == MICROS)
		return join(split(time.n + sign * by.n));
	struct moment m = split(time.n);
	const int64_t months = (int64_t)m.year * 12 + m.month - 1 + sign * by.n;
	m.year = (int)(months / 12);
	m.month = (int)(months % 12) + 1;
	return join(m);
}

static struct value of_number(struct str function, int64_t n)
{
	static const struct {
		const char *name;
		struct value unit;
	} functions[] = { { "trunc", { NUMBER, 1 } },
		          { "to_years", { MONTHS, 12 } },
		          { "to_quarters", { MONTHS, 3 } },
		          { "to_months", { MONTHS, 1 } },
		          { "to_weeks", { MICROS, 7 * DAY } },
		          { "to_days", { MICROS, DAY } },
		          { "to_hours", { MICROS, 3600 * SECOND } },
		          { "to_minutes", { MICROS, 60 * SECOND } },
		          { "to_seconds", { MICROS, SECOND } } };
	for (size_t i = 0; i < ARRAY_LEN(functions); i++)
		if (str_eqs(function, functions[i].name))
			return (struct value){ functions[i].unit.kind, functions[i].unit.n * n };
	return unknown;
}

static struct value of_moment(struct str function, int64_t micros)
{
	const struct moment m = split(micros);
	if (str_eqs(function, "roost_moment"))
		return join(m);
	if (str_eqs(function, "last_day"))
		return join((struct moment){ m.year, m.month, 31, 0 });
	if (str_eqs(function, "year"))
		return (struct value){ FIELD, m.year };
	if (str_eqs(function, "quarter"))
		return (struct value){ FIELD, (m.month + 2) / 3 };
	return str_eqs(function, "month") ? (struct value){ FIELD, m.month } : unknown;
}

static struct value cast(struct value v, enum types_kind to)
{
	if (is_number(v))
		return to == TYPES_INT || to == TYPES_BIGINT || to == TYPES_DOUBLE ? v : unknown;
	if (v.kind == MOMENT && to == TYPES_DATE)
		return truncated(str_of("day"), v.n);
	return v.kind == MOMENT && to == TYPES_DATETIME ? v : unknown;
}

static struct value amount(int64_t n)
{
	return n > -AMOUNT_MAX && n < AMOUNT_MAX ? (struct value){ NUMBER, n } : unknown;
}

/* Returns the text of a constant of that kind, or NULL. `parameters` is as for bind_moment_text(). */
static const char *text_of(const json_t *e, const char *kind, const json_t *parameters)
{
	const char *text = plan_constant(e, kind);
	const json_t *number = text && parameters ? json_object_get(e, AST_PARAMETER) : NULL;
	return number ? json_string_value(
				json_array_get(parameters, (size_t)json_integer_value(number)))
	              : text;
}

/* NOLINTNEXTLINE(misc-no-recursion): at most DEPTH_MAX levels */
static struct value evaluate(const json_t *e, const json_t *parameters, int depth)
{
	int64_t n = 0;
	if (depth++ == DEPTH_MAX)
		return unknown;
	const char *digits = text_of(e, "INTEGER", parameters);
	if (digits)
		return str_to_i64(str_of(digits), &n) == 0 ? amount(n) : unknown;
	if (ast_is(e, "CAST")) {
		const json_t *child = json_object_get(e, "child");
		const char *text = text_of(child, "STRING", parameters);
		return cast(text ? parse(text) : evaluate(child, parameters, depth),
		            types_parse(data_text(e, "type_expr.type_name")).kind);
	}
	/* A call has no body before it is typed. That of last_day is the function of the same name. */
	const bool is_last_day = str_eqs(str_of(ast_call_name(e)), "last_day");
	const struct str name = str_of(is_last_day ? "last_day" : ast_str(e, "function_name"));
	const size_t arguments = is_last_day || ast_is(e, "FUNCTION") ? ast_arg_count(e) : 0;
	if (arguments != 1 && arguments != 2)
		return unknown;
	const struct value last = evaluate(ast_argument(e, arguments - 1), parameters, depth);
	if (last.kind == UNKNOWN)
		return unknown;
	if (arguments == 1)
		return is_number(last)       ? of_number(name, last.n)
		       : last.kind == MOMENT ? of_moment(name, last.n)
		                             : unknown;
	if (str_eqs(name, "date_trunc") && last.kind == MOMENT)
		return truncated(str_of(plan_constant(ast_argument(e, 0), "STRING")), last.n);
	if (!str_eqs(name, "+") && !str_eqs(name, "-"))
		return unknown;
	const struct value first = evaluate(ast_argument(e, 0), parameters, depth);
	const int sign = *name.p == '+' ? 1 : -1;
	if (first.kind == FIELD && last.kind == NUMBER)
		return amount(first.n + sign * last.n);
	return shifted(first, last, sign);
}

static int stop_at_column(void *count, json_t *node, struct err *err)
{
	enum { NODES_MAX = 256 };
	(void)err;
	return -(ast_is(node, "COLUMN_REF") || ++*(int *)count > NODES_MAX);
}

bool bind_has_nullable_constant(const json_t *select)
{
	DATA_EACH(key,
	          data_get(select, "group_sets.1") ? data_get(select, "group_expressions") : NULL)
		if (ast_walk(key, stop_at_column, &(int){ 0 }, NULL) >= 0)
			return true;
	return false;
}

static struct value computed(json_t *e)
{
	if (ast_is(e, "CONSTANT") || plan_constant_text(e) ||
	    ast_walk(e, stop_at_column, &(int){ 0 }, NULL) < 0)
		return unknown;
	_cleanup_json_ json_t *expanded = ast_expanded(e);
	return evaluate(expanded, NULL, 0);
}

static int stop_at_computed(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(*ast_class(node) &&
	         (computed(node).kind != UNKNOWN || normalize_lists_days(node)));
}

bool bind_may_fold(json_t *tree)
{
	return ast_walk(tree, stop_at_computed, NULL, NULL) < 0;
}

static bool has_literal(struct value v, struct types_type other)
{
	return v.kind == MOMENT && (other.kind != TYPES_DATE || v.n % DAY == 0);
}

static const char *printed(struct value moment, char text[TYPES_TIME_TEXT])
{
	types_time_text(moment.n, moment.n % DAY == 0, text);
	return text;
}

static json_t *literal_of(struct value moment)
{
	char text[TYPES_TIME_TEXT];
	return ast_new_string(printed(moment, text));
}

json_t *bind_moment_text(const json_t *e, const json_t *parameters)
{
	char text[TYPES_TIME_TEXT];
	const struct value v = evaluate(e, parameters, 0);
	return v.kind == MOMENT ? json_string(printed(v, text)) : NULL;
}

static void become_literal(json_t *e, struct value moment)
{
	json_t *literal = literal_of(moment), *candidate = json_object_get(e, AST_FOLDED_CANDIDATE);
	if (data_is(candidate, "text", data_text(literal, "literal.text")))
		json_object_set(literal, AST_CANDIDATE, candidate);
	plan_become(e, literal);
}

void bind_fold_before_typing(const struct typed *t, json_t *const *items, size_t n,
                             struct types_type other)
{
	struct value values[2];
	if (!types_is_time(other) || n > ARRAY_LEN(values) || t->raises)
		return;
	/* The digest of a table's expression needs the typed tree. */
	if (t->catalog->is_row || bind_has_partition_expression(t->q))
		return;
	/* All or none: the type of one item may decide how a different kind of item is converted. */
	for (size_t i = 0; i < n; i++) {
		const char *text = plan_constant(items[i], "STRING");
		values[i] = text ? parse(text) : evaluate(items[i], NULL, 0);
		if (!has_literal(values[i], other) || json_object_get(items[i], AST_UNTYPED))
			return;
	}
	for (size_t i = 0; i < n; i++)
		if (ast_is(items[i], "FUNCTION") || ast_is(items[i], "CALL") ||
		    json_object_get(items[i], AST_FOLDED_CANDIDATE))
			become_literal(items[i], values[i]);
}

bool bind_fold(struct plan_query *q, json_t *e, struct types_type *type, struct types_type other)
{
	const bool time = types_is_time(*type) && types_is_time(other);
	if (!time && !(types_is_integer(*type) && types_is_integer(other)))
		return false;
	const struct value v = computed(e);
	if (!time && is_number(v)) {
		bind_replace_folded(q, e, ast_new_int(v.n));
		*type = types_number(plan_constant(e, "INTEGER"));
		return true;
	}
	if (!time || !has_literal(v, other))
		return false;
	bind_replace_folded(q, e, literal_of(v));
	*type = types_of(TYPES_VARCHAR);
	return true;
}

static json_t *replace_word(json_t *text, const char *word, const char *number)
{
	autofree char *pattern = xasprintf("(?i)^\\s*%s\\s*$", word);
	return ast_new_function(
		"regexp_replace",
		json_pack("[o,o,o]", text, ast_new_string(pattern), ast_new_string(number)));
}

void bind_read_truth(json_t *e, struct types_type *type, struct types_type other)
{
	const char *text = plan_constant(e, "STRING");
	bool truth = false;
	if (type->kind != TYPES_VARCHAR || other.kind != TYPES_BOOLEAN)
		return;
	if (!text) {
		json_t *given = ast_alias(json_copy(e), "");
		plan_become(e, replace_word(replace_word(given, "true", "1"), "false", "0"));
	} else if (!types_real_of(str_of(text), &(double){ 0 }) &&
	           types_bool_of(str_of(text), &truth)) {
		plan_become(e, ast_new_cast(ast_new_int(truth), "BOOLEAN"));
		*type = other;
	}
}

void bind_take_type(json_t *e, struct types_type *type, struct types_type other)
{
	const char *text = plan_constant(e, "STRING");
	char shown[TYPES_TIME_TEXT];
	__int128 whole;
	int64_t micros;
	if (other.kind == TYPES_BOOLEAN) {
		bind_read_truth(e, type, other);
		return;
	}
	if (!text)
		return;
	if (types_is_integer(other) && types_integer_of(str_of(text), &whole) &&
	    whole >= INT64_MIN && whole <= INT64_MAX) {
		plan_become(e, ast_new_int((int64_t)whole));
		*type = types_number(plan_constant(e, "INTEGER"));
	}
	if (other.kind == TYPES_TIME && types_duration_of(str_of(text), &micros)) {
		plan_convert(e, *type, other);
		*type = other;
	}
	if (!types_is_time(other) || !types_time_of(str_of(text), &micros))
		return;
	bool day = micros % (86400LL * 1000000) == 0;
	if (other.kind == TYPES_DATE && !day)
		return;
	types_time_text(micros, day, shown);
	*type = other;
	/* Text that DuckDB reads as well stays as it is: it may be a parameter. */
	if (strcmp(shown, text) != 0)
		types_time_text(micros, other.kind == TYPES_DATE, shown);
	if (strcmp(shown, text) != 0)
		plan_become(e, ast_new_string(shown));
}

void bind_take_time(json_t *e, struct types_type *types, size_t n)
{
	bool has_time = false;
	if (types[0].kind != TYPES_VARCHAR)
		return;
	for (size_t i = 1; i < n; i++) {
		if (!types_is_time(types[i]) && types[i].kind != TYPES_NULL)
			return;
		has_time |= types_is_time(types[i]);
	}
	if (has_time)
		bind_take_type(e, &types[0], types_of(TYPES_DATETIME));
	if (types_is_time(types[0]))
		plan_convert(e, types_of(TYPES_VARCHAR), types[0]);
}

void bind_split_between(json_t *e)
{
	json_t *input = ast_is(e, "BETWEEN") ? json_object_get(e, "input") : NULL;
	const char *text = plan_constant(input, "STRING");
	if (!text || !types_time_of(str_of(text), &(int64_t){ 0 }))
		return;
	/* A cached plan must not serve another value. */
	(void)json_object_del(input, AST_CANDIDATE);
	_cleanup_json_ json_t *both =
		json_pack("[o,o]",
	                  ast_new_compare("COMPARE_GREATERTHANOREQUALTO", json_deep_copy(input),
	                                  json_incref(json_object_get(e, "lower"))),
	                  ast_new_compare("COMPARE_LESSTHANOREQUALTO", json_deep_copy(input),
	                                  json_incref(json_object_get(e, "upper"))));
	plan_become(e, ast_and(both));
}
