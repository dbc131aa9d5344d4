/* The columns of a recursive CTE take the common type of both parts. The types of the recursive part depend on the columns' own, so
 * copies of it are bound until nothing changes. docs/design/sql-rules.md has the rules. */
#include <float.h>
#include <string.h>
#include <sys/param.h>

#include "engine/common/sqlerr.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/names.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/definition.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/bind/derived.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/typed_standard.h"
#include "lib/data/json.h"

enum {
	TRIALS_MAX = 1024, /* in a statement: nested entries multiply them */
	STEPS_MAX = 256,   /* of the search for a column's values */
	CHANGES_MAX = 16,  /* of a column; the decimals of an array may grow without end */
	ROUNDED_SCALE =
		12 /* as for quotients; the product with such a rate keeps 14 integer digits */
};

struct column {
	struct types_type first; /* in the first part */
	bool is_cast;            /* there */
	const char *quoted;      /* its value there, if that is a string literal */
	bool is_rounded;         /* each iteration would add decimal places */
	bool is_forced;          /* it keeps a type that may drop a fraction or a time of day */
	bool is_narrow;          /* a value that does not fit makes the statement run again */
	bool has_quoted_numbers;
	int changes, scale_changes;
};

struct recursion {
	struct typed *t;
	json_t *part; /* the recursive one, not bound yet */
	struct column *columns;
	struct typed_row *row; /* in t->ctes */
};

static bool is_number(struct types_type type)
{
	return types_is_numeric(type) || types_is_decimal(type);
}

static enum types_kind column_kind(const struct typed *t, const json_t *e)
{
	const struct types_type *type = ast_is(e, "COLUMN_REF") ? bind_typed_column(t, e) : NULL;
	return type ? type->kind : TYPES_UNKNOWN;
}

/* == the values of a column ================================================================================== */
struct search {
	const struct typed *t;
	json_t *part;
	bool (*accepts)(struct search *s, json_t *value);
	int steps;
};

static bool all_values(struct search *s, json_t *e);

static bool all_outputs(struct search *s, const json_t *query, size_t column)
{
	if (!query || ++s->steps > STEPS_MAX)
		return false;
	if (data_get(query, "select_list"))
		return all_values(s, json_array_get(data_get(query, "select_list"), column));
	DATA_EACH(child, data_get(query, "children"))
		if (!all_outputs(s, child, column))
			return false;
	return data_get(query, "children.0") || (all_outputs(s, data_get(query, "left"), column) &&
	                                         all_outputs(s, data_get(query, "right"), column));
}

/* Whether every expression whose value e can have is accepted. It looks through derived tables, unions and conditions. */
static bool all_values(struct search *s, json_t *e)
{
	const char *relation = NULL, *name = NULL;
	int64_t column = 0;
	if (!e || ++s->steps > STEPS_MAX)
		return false;
	if (plan_constant(e, "NULL_LITERAL"))
		return true;
	if (ast_column(e, &relation, &name)) {
		return s->accepts(s, e) ||
		       (*name && str_to_i64(str_of(name + 1), &column) == 0 &&
		        all_outputs(s, bind_derived_query(s->part, relation), (size_t)column));
	}
	if (data_is(e, "subquery_type", "SCALAR"))
		return s->accepts(s, e) || all_outputs(s, data_get(e, "subquery.node"), 0);
	bool all = true;
	if (ast_is(e, "CASE")) {
		DATA_EACH(check, data_get(e, "case_checks"))
			all = all && all_values(s, data_get(check, "then_expr"));
		return all && all_values(s, data_get(e, "else_expr"));
	}
	if (data_is(e, "type", "OPERATOR_COALESCE")) {
		DATA_EACH(child, data_get(e, "children"))
			all = all && all_values(s, child);
		return all;
	}
	name = ast_is(e, "CALL") ? ast_call_name(e) : ast_str(e, "function_name");
	bool compares_strings = bind_is_one_of(name, "nullif greatest least"); /* '9' > '10' */
	for (size_t i = 0; compares_strings && i < ast_arg_count(e); i++)
		compares_strings = plan_constant(ast_argument(e, i), "STRING") != NULL;
	if (compares_strings || !bind_is_one_of(name, "if ifnull nullif greatest least"))
		return s->accepts(s, e);
	for (size_t i = strcmp(name, "if") == 0; i < ast_arg_count(e); i++)
		all = all && all_values(s, ast_argument(e, i));
	return all;
}

/* Whether e, as it was written, can only be 0 or 1. */
static bool is_flag(struct search *s, json_t *e)
{
	int64_t value = 0;
	return column_kind(s->t, e) == TYPES_BOOLEAN || plan_constant(e, "BOOLEAN") ||
	       bind_is_one_of(ast_class(e), "COMPARISON CONJUNCTION BETWEEN") ||
	       bind_is_one_of(ast_type(e), "OPERATOR_NOT OPERATOR_IS_NULL OPERATOR_IS_NOT_NULL "
	                                   "COMPARE_IN COMPARE_NOT_IN") ||
	       (ast_int(e, &value) && (value == 0 || value == 1));
}

/* n + 1 of an INT, as it was written. */
static bool is_counter(struct search *s, json_t *e)
{
	int64_t step = 0;
	if (!bind_is_one_of(ast_str(e, "function_name"), "+ -") || ast_arg_count(e) != 2)
		return false;
	const size_t at = ast_is(ast_argument(e, 0), "CONSTANT");
	return column_kind(s->t, ast_argument(e, at)) == TYPES_INT &&
	       ast_int(ast_argument(e, !at), &step) && step >= INT8_MIN && step <= INT8_MAX;
}

enum { DAY_FIELDS = 3 };

/* The number of fields of a literal or a date_format() that is always a valid yyyy-mm-dd[ hh:mm:ss.ffffff] and nothing more, or 0. */
static size_t iso_fields(const json_t *e)
{
	static const struct {
		const char *separator, *specifiers;
		size_t digits;
	} fields[] = { { "", "Y", 4 },  { "-", "m", 2 },  { "-", "d", 2 }, { " ", "H", 2 },
		       { ":", "i", 2 }, { ":", "sS", 2 }, { ".", "f", 6 } };
	const bool is_format = data_is(e, "function_name", "roost_format");
	const char *p = plan_constant(is_format ? ast_argument(e, 1) : e, "STRING");
	size_t n = 0;
	if (!p || (is_format && *p != '%')) /* a fixed year may lack February 29 */
		return 0;
	for (; *p && n < ARRAY_LEN(fields); n++) {
		if (is_format && n == DAY_FIELDS && strcmp(p, " %T") == 0)
			p = " %H:%i:%s";
		if (!str_starts(str_of(p), fields[n].separator))
			return 0;
		p += strlen(fields[n].separator);
		if (is_format && *p == '%' && strspn(p + 1, fields[n].specifiers))
			p += 2;
		else if (strspn(p, "0123456789") == fields[n].digits)
			p += fields[n].digits;
		else
			return 0;
	}
	return !*p && (n == DAY_FIELDS || n > DAY_FIELDS + 1) && bind_typed_formats_date(e) ? n : 0;
}

/* Whether e, once it is bound, is a whole day, a number of days or a part of a day's text. */
static bool is_calendar(struct search *s, json_t *e)
{
	const struct plan_defined *f = plan_defined(plan_function_of(e));
	const char *name = ast_str(e, "function_name"), *text = data_text(e, "literal.text");
	if (column_kind(s->t, e) == TYPES_DATE || (f && f->result.type.kind == TYPES_DATE) ||
	    (f && f->definition->time == PLAN_TIME_DAY) || iso_fields(e) == DAY_FIELDS ||
	    bind_is_one_of(name, "to_years to_quarters to_months to_weeks to_days"))
		return true;
	if (ast_is(e, "CONSTANT"))
		return strlen(text) <= strlen("yyyy-mm-dd") && !strpbrk(text, ": ");
	if (ast_is(e, "CAST"))
		return types_parse(data_text(e, "type_expr.type_name")).kind == TYPES_DATE ||
		       all_values(s, data_get(e, "child"));
	if (ast_is(e, "CALL")) {
		_cleanup_json_ json_t *body = ast_expanded(e);
		return all_values(s, body);
	}
	if (strcmp(name, "roost_slice") == 0)
		return bind_is_one_of(data_text(ast_argument(e, 2), "literal.text"),
		                      "years quarters months weeks days");
	if (bind_is_one_of(name, "left substr substring roost_substring"))
		return all_values(s, ast_argument(e, 0));
	bool all = bind_is_one_of(name, "+ - || min max date_trunc roost_moment roost_time "
	                                "roost_time_text roost_format");
	for (size_t i = 0; all && i < ast_arg_count(e); i++)
		all = all_values(s, ast_argument(e, i));
	return all;
}

/* Whether e, once it is bound, is a date or its text, and no label such as 'March' or '2026-03'. */
static bool is_date_text(struct search *s, json_t *e)
{
	const char *name = ast_str(e, "function_name");
	const struct plan_defined *f = plan_defined(plan_function_of(e));
	if (ast_is(e, "CAST"))
		return types_is_time(types_parse(data_text(e, "type_expr.type_name"))) ||
		       (data_is(e, "type_expr.type_name", "VARCHAR") &&
		        all_values(s, data_get(e, "child")));
	return column_kind(s->t, e) == TYPES_DATE || (f && types_is_time(f->result.type)) ||
	       strcmp(name, "roost_time_text") == 0 || iso_fields(e);
}

/* The same for a TIME. */
static bool is_time_text(struct search *s, json_t *e)
{
	const char *text = plan_constant(e, "STRING");
	(void)s;
	if (text)
		return strlen(text) == strlen("hh:mm:ss") && text[2] == ':' && text[5] == ':' &&
		       types_duration_of(str_of(text), &(int64_t){ 0 });
	return data_is(e, "function_name", "roost_duration_text");
}

static int stop_at_clock_interval(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -bind_is_one_of(ast_str(node, "function_name"),
	                       "to_hours to_minutes to_seconds to_milliseconds to_microseconds");
}

/* all_values() goes on into a derived table only if its column is not accepted. */
static bool is_derived(const struct search *s, const json_t *e)
{
	const char *relation = NULL, *name = NULL;
	return ast_column(e, &relation, &name) && bind_derived_query(s->part, relation);
}

static bool adds_no_hours(struct search *s, json_t *e)
{
	return !is_derived(s, e) && ast_walk(e, stop_at_clock_interval, NULL, NULL) == 0;
}

/* Whether e, as it was written, is a number or a literal. */
static bool is_number_or_literal(struct search *s, json_t *e)
{
	if (ast_is(e, "CONSTANT") || is_number(types_of(column_kind(s->t, e))))
		return true;
	if (ast_is(e, "CAST"))
		return is_number(types_parse(data_text(e, "type_expr.type_name")));
	bool all =
		bind_is_one_of(ast_is(e, "CALL") ? ast_call_name(e) : ast_str(e, "function_name"),
	                       "+ - * / % abs round floor ceil");
	for (size_t i = 0; all && i < ast_arg_count(e); i++)
		all = all_values(s, ast_argument(e, i));
	return all;
}

/* '12.50' among the values of a numeric column is a number, unless it would then print differently, even as a DOUBLE. */
static bool unquote(struct search *s, json_t *e)
{
	const char *text = plan_constant(e, "STRING");
	char shown[TYPES_BIG_TEXT];
	struct types_big number;
	(void)s;
	if (text && types_big_parse(str_of(text), &number) && number.scale <= TYPES_DECIMAL_MAX &&
	    number.n <= DBL_DIG && str_eqs(types_big_text(&number, shown), text))
		json_object_set_new(data_get(e, "literal"), "kind",
		                    json_string(number.scale ? "NUMERIC" : "INTEGER"));
	return true;
}

static bool holds(const struct recursion *r, json_t *part, size_t column,
                  bool (*accepts)(struct search *s, json_t *value))
{
	return all_outputs(&(struct search){ r->t, part, accepts, 0 }, part, column);
}

/* Whether the CAST of the first part, to `type`, also applies to values of another type that is no string. */
static bool cast_applies(unsigned overflow, struct types_type type, struct types_type given)
{
	if (overflow & BIND_IGNORES_CASTS)
		return types_is_decimal(type) && types_is_decimal(given);
	if (type.nested && given.nested)
		return !types_holds(given.nested, TYPES_VARCHAR) && !types_has_decimal256(type);
	if (types_is_integer(type) && types_is_integer(given))
		return !(overflow & BIND_WIDENS_CASTS);
	if (type.kind == TYPES_DECIMAL256) /* nothing would check that a DOUBLE fits */
		return types_is_exact(given) || types_is_decimal(given);
	return is_number(type) && is_number(given);
}

/* Whether the column keeps its type although the recursive part has a larger one. Otherwise it must hold *given. */
static bool stays(const struct recursion *r, json_t *bound, size_t i, struct types_type *given)
{
	struct column *c = &r->columns[i];
	const struct types_type type = r->row->v[i];
	const unsigned overflow = r->t->catalog->overflow;
	const bool text = given->kind == TYPES_VARCHAR && type.kind != TYPES_VARCHAR;
	c->is_forced = c->is_narrow = false;
	if (text && type.kind == TYPES_TIME)
		return holds(r, bound, i, is_time_text);
	if (text && !(types_is_time(type) && holds(r, bound, i, is_date_text)))
		return false;
	if (text && type.kind == TYPES_DATETIME)
		return true;
	if (type.kind == TYPES_DATE && (text || given->kind == TYPES_DATETIME)) {
		*given = types_of(TYPES_DATETIME);
		if (holds(r, bound, i, is_calendar))
			return true;
		/* A DATE that advances by hours would never reach its end. */
		c->is_forced = !text && c->is_cast && holds(r, bound, i, adds_no_hours);
		return c->is_forced;
	}
	if ((type.kind == TYPES_INT || type.kind == TYPES_BOOLEAN) && types_is_integer(*given) &&
	    holds(r, r->part, i, type.kind == TYPES_INT ? is_counter : is_flag))
		return true;
	c->is_narrow =
		c->is_cast && !types_equal(type, *given) && cast_applies(overflow, type, *given);
	c->is_forced = c->is_narrow && types_is_integer(type) && !types_is_integer(*given);
	return c->is_narrow;
}

/* == types =================================================================================================== */
static struct types_type widest(bool wide, int scale)
{
	if (wide)
		return types_decimal256(TYPES_DECIMAL256_MAX, scale);
	struct types_type type = types_decimal(TYPES_DECIMAL_MAX, scale);
	if (types_integer_digits(type) > TYPES_ORDINARY_DIGITS)
		type.origin.digits = TYPES_ORDINARY_DIGITS;
	type.origin.extended = true; /* its added places must not make a product overflow */
	return type;
}

/* The type of a narrow column, with more integer digits once a value has not fitted. */
static struct types_type with_digits(unsigned overflow, struct types_type type)
{
	/* A conversion to a DECIMAL256 does not check its precision. */
	if (!(overflow & BIND_WIDENS_CASTS) && type.kind != TYPES_DECIMAL256)
		return type;
	if (types_is_decimal(type))
		return widest(type.kind == TYPES_DECIMAL256 || overflow & BIND_IGNORES_CASTS,
		              type.scale);
	return types_is_integer(type) && type.kind < TYPES_BIGINT ? types_of(TYPES_BIGINT) : type;
}

static struct types_type start_type(const struct column *c)
{
	if (c->is_rounded)
		return widest(c->first.kind == TYPES_DECIMAL256,
		              MAX(c->first.scale, ROUNDED_SCALE));
	return c->first;
}

static struct types_type next_type(struct typed *t, struct column *c, struct types_type type,
                                   struct types_type given)
{
	struct types_type common;
	if (type.kind == TYPES_NULL)
		return given;
	if (type.kind == TYPES_TIME && given.kind == TYPES_DATETIME)
		return type;
	if (!bind_typed_common(t, TYPES_ONE_COLUMN, (struct types_type[]){ type, given }, 2,
	                       &common) ||
	    types_equal(type, common))
		return type;
	if (common.kind == TYPES_UNKNOWN && !common.nested)
		return type.kind == TYPES_TIME ? types_of(TYPES_VARCHAR) : type;
	if (types_is_integer(common) && common.kind < TYPES_INT)
		return types_of(TYPES_INT);
	if (!types_is_decimal(common))
		return common;
	c->scale_changes += common.scale > type.scale;
	c->is_rounded = c->scale_changes > 1 && common.scale > ROUNDED_SCALE;
	/* A running total gains a digit in each trial. */
	if (c->changes || common.kind == TYPES_DECIMAL256)
		return widest(type.kind == TYPES_DECIMAL256 || given.kind == TYPES_DECIMAL256,
		              common.scale);
	return common;
}

/* The other columns may have grown only because of one that is now rounded or unquoted. */
static void restart(const struct recursion *r)
{
	for (size_t i = 0; i < r->row->n; i++) {
		r->columns[i].changes = r->columns[i].scale_changes = 0;
		r->row->v[i] = start_type(&r->columns[i]);
	}
}

/* '1' that continues with numbers is a number, and '2026-01-01' that continues with times is one. As text they would sort wrongly. */
static bool unquote_first(struct column *c, struct types_type given)
{
	const struct str text = str_of(c->quoted);
	if (!c->quoted || c->first.kind != TYPES_VARCHAR)
		return false;
	if (is_number(given) && types_big_parse(text, &(struct types_big){ 0 }) &&
	    types_is_plain_number(text))
		c->first = types_number(c->quoted);
	else if (types_is_time(given) && strspn(c->quoted, "0123456789") == strlen("yyyy") &&
	         types_time_of(text, &(int64_t){ 0 }))
		c->first = types_of(text.len > strlen("yyyy-mm-dd") ? TYPES_DATETIME : TYPES_DATE);
	return c->first.kind != TYPES_VARCHAR;
}

/* Returns whether a type has changed. */
static bool widen(const struct recursion *r, json_t *bound, const struct typed_row *given)
{
	bool changed = false, restarts = false;
	for (size_t i = 0; i < r->row->n && i < given->n; i++) {
		struct column *c = &r->columns[i];
		const struct types_type type = r->row->v[i];
		struct types_type other = given->v[i];
		if (c->is_rounded || c->changes == CHANGES_MAX)
			continue;
		if (unquote_first(c, other))
			restarts = true;
		else if (other.kind == TYPES_VARCHAR && is_number(type) && !c->has_quoted_numbers &&
		         holds(r, r->part, i, is_number_or_literal))
			changed = c->has_quoted_numbers = true;
		else if (!stays(r, bound, i, &other))
			r->row->v[i] = next_type(r->t, c, type, other);
		else if (c->is_narrow)
			r->row->v[i] = with_digits(r->t->catalog->overflow, type);
		c->changes += !types_equal(type, r->row->v[i]);
		changed |= !types_equal(type, r->row->v[i]);
		restarts |= c->is_rounded;
	}
	if (restarts)
		restart(r);
	return changed || restarts;
}

/* 1: a type has changed. 0: the part is now bound, and *ret has its types. */
static int try_types(const struct recursion *r, struct typed_row *ret)
{
	struct typed *t = r->t;
	if (++t->trials > TRIALS_MAX)
		return err_set(t->err, SQL_ERR(1064),
		               "Cannot determine the column types of so many recursive queries; "
		               "CAST the columns of both parts to one type");
	for (size_t i = 0; i < r->row->n; i++)
		r->row->v[i].origin.bound = 0; /* values may grow in each iteration */
	_cleanup_json_ json_t *copy = json_deep_copy(r->part);
	/* If other strings remain, the column becomes a string, and the next trial keeps the quotes. */
	for (size_t i = 0; i < r->row->n; i++)
		if (r->columns[i].has_quoted_numbers && is_number(r->row->v[i]))
			(void)holds(r, copy, i, unquote);
	struct typed_row given = { 0 };
	int rc = bind_typed_node(t, copy, &given);
	autofree struct types_type *types = given.v;
	for (size_t i = 0; rc == 0 && i < given.n && i < r->row->n; i++) {
		bind_standard_literal(json_array_get(json_object_get(copy, "select_list"), i),
		                      &types[i], r->row->v[i]);
		rc = bind_standard_elapsed(t, TYPES_ONE_COLUMN, (json_t *[]){ NULL, NULL },
		                           (struct types_type[]){ types[i], r->row->v[i] }, 2);
	}
	if (rc < 0 || widen(r, copy, &given))
		return rc < 0 ? rc : 1;
	plan_become(r->part, TAKE_PTR(copy));
	*ret = (struct typed_row){ TAKE_PTR(types), given.n };
	return 0;
}

/* DuckDB takes the types of the first part, and casts the recursive part to them. */
static void convert_first(struct typed *t, json_t *node, const struct typed_row *have,
                          const struct typed_row *want)
{
	bind_typed_convert_part(t, TYPES_ONE_COLUMN, node, have, want);
	for (size_t i = 0; i < want->n; i++) {
		autofree char *text = types_text(want->v[i]),
			      *name = types_with_leaves(text, "VARCHAR", NULL);
		if (!types_equal(have->v[i], want->v[i]) && *name && !strstr(name, TYPES_NULL_LEAF))
			plan_cast(json_array_get(bind_typed_outputs(t, node, want->n), i), name);
	}
}

/* slot + INTERVAL 1 HOUR is a DATETIME that counts from the start of today. */
static void back_to_time(json_t *e)
{
	plan_become(e, ast_new_operator("-", ast_new_call1("epoch_us", ast_alias(json_copy(e), "")),
	                                ast_new_function(PLAN_TODAY, json_array())));
}

static void warn_of_loss(const struct recursion *r, size_t i, struct types_type given)
{
	const struct types_type type = r->row->v[i];
	autofree char *name = bind_typed_shown(type), *message = NULL;
	const struct column *c = &r->columns[i];
	if (r->t->catalog->overflow & BIND_IGNORES_CASTS && type.kind != c->first.kind &&
	    c->is_cast && is_number(type))
		message = xasprintf("Column %zu of a recursive query is a %s, because some values "
		                    "of the query do not fit the types of its first part",
		                    i + 1, name);
	else if (c->is_forced)
		message =
			xasprintf("Column %zu of a recursive query is converted to %s, the type of "
		                  "its first part; use CAST there to choose another type",
		                  i + 1, name);
	else if (types_is_decimal(type) && (given.scale > type.scale || given.kind == TYPES_DOUBLE))
		message =
			xasprintf("Column %zu of a recursive query is rounded to %d decimal places "
		                  "in each iteration; "
		                  "use round() or CAST in its recursive part to choose the places",
		                  i + 1, type.scale);
	if (message)
		bind_typed_add_warning(r->t, message);
}

/* Such a column would compare as text, so that a series ends early or has the wrong maximum. */
static int refuse_new_strings(const struct recursion *r)
{
	for (size_t i = 0; i < r->row->n; i++) {
		const struct types_type first = r->columns[i].first;
		if (r->row->v[i].kind != TYPES_VARCHAR ||
		    !(is_number(first) || types_is_time(first) || first.kind == TYPES_TIME))
			continue;
		autofree char *name = bind_typed_shown(first);
		return err_set(
			r->t->err, SQL_ERR(1064),
			"Column %zu of a recursive query starts as %s but continues with "
			"strings; CAST the recursive part to %s, or the first part to STRING",
			i + 1, name, name);
	}
	return 0;
}

static void convert_recursive(const struct recursion *r, const struct typed_row *given)
{
	for (size_t i = 0; i < given->n; i++) {
		const struct types_type type = r->row->v[i];
		if (type.kind == TYPES_TIME && given->v[i].kind == TYPES_DATETIME) {
			back_to_time(
				json_array_get(bind_typed_outputs(r->t, r->part, given->n), i));
			given->v[i] = type;
		}
		if (r->columns[i].is_narrow)
			r->t->q->may_wrap = r->t->q->has_narrow_column = true;
		warn_of_loss(r, i, given->v[i]);
		if (types_is_integer(type) && given->v[i].kind == TYPES_DECIMAL256) {
			const struct types_type whole = types_decimal(TYPES_DECIMAL_MAX, 0);
			bind_typed_merge(
				json_array_get(bind_typed_outputs(r->t, r->part, given->n), i),
				TYPES_ONE_COLUMN, given->v[i], whole);
			given->v[i] = whole;
		}
		/* DuckDB's own cast rounds, and fails on an overflow, where ours would give NULL. */
		if (types_is_exact(type) && types_is_numeric(given->v[i]) &&
		    !bind_typed_needs_cast(given->v[i], type))
			given->v[i] = type;
	}
	bind_typed_convert_part(r->t, TYPES_ONE_COLUMN, r->part, given, r->row);
}

int bind_typed_recursive(struct typed *t, json_t *node, struct typed_row *ret)
{
	json_t *first = json_object_get(node, "left");
	int rc = bind_typed_node(t, first, ret);
	if (rc < 0)
		return rc;
	autofree struct column *columns = xcalloc(ret->n + 1, sizeof(*columns));
	const struct recursion r = { t, json_object_get(node, "right"), columns,
		                     xcalloc(1, sizeof(struct typed_row)) };
	*r.row = (struct typed_row){ xcalloc(ret->n + 1, sizeof(*ret->v)), ret->n };
	map_put(t->ctes, ast_str(node, "cte_name"), r.row);
	for (size_t i = 0; i < ret->n; i++) {
		const json_t *item = json_array_get(json_object_get(first, "select_list"), i);
		columns[i].first = ret->v[i];
		columns[i].is_cast =
			json_is_true(json_array_get(json_object_get(node, BIND_CASTS), i));
		columns[i].quoted = columns[i].is_cast ? NULL : plan_constant(item, "STRING");
	}
	(void)json_object_del(node, BIND_CASTS);
	restart(&r);
	struct typed_row given = { 0 };
	for (rc = 1; rc > 0;)
		rc = try_types(&r, &given);
	if (rc < 0)
		return rc;
	autofree struct types_type *types = given.v;
	if (refuse_new_strings(&r) < 0)
		return t->err->code;
	convert_first(t, first, ret, r.row);
	convert_recursive(&r, &given);
	memcpy(ret->v, r.row->v, ret->n * sizeof(*ret->v));
	return 0;
}
