#include "engine/planner/bind/typed_standard.h"

#include <string.h>

#include "engine/common/sqlerr.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/untyped.h"
#include "engine/planner/bind/typed_quotient.h"
#include "engine/planner/bind/typed_zone.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

enum { ADVICE_MAX = 16 };

static void advise(struct typed *t, const char *message)
{
	const size_t before = json_array_size(t->q->warnings);
	if (t->q->n_advice < ADVICE_MAX)
		bind_typed_add_warning(t, message);
	t->q->n_advice += json_array_size(t->q->warnings) - before;
}

static const char *number_text(const json_t *e)
{
	const char *integer = plan_constant(e, "INTEGER");
	return integer ? integer : plan_constant(e, "NUMERIC");
}

/* == differences of times ==================================================================================== */
static bool has_elapsed(const struct types_type *types, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (types[i].origin.elapsed)
			return true;
	return false;
}

/* Replaces the constant e with a TIME if its text is 0, and returns whether it did. */
static bool zero_becomes_time(json_t *e, const char *text, struct types_type *type)
{
	if (!str_eqs(str_of(text), "0"))
		return false;
	plan_become(e, ast_untyped_as("00:00:00", types_of(TYPES_TIME), type));
	return true;
}

static int refuse_elapsed(struct typed *t)
{
	return err_set(t->err, SQL_ERR(1064),
	               "With STANDARD_SQL, a difference of times is a TIME, not a number or an "
	               "INTERVAL; write a value beside it as '00:30:00', or compute with "
	               "time_to_sec(later - earlier)");
}

static bool suits_elapsed(const json_t *e, struct types_type type)
{
	const char *text = plan_constant(e, "STRING");
	if (text)
		return types_duration_of(str_of(text), &(int64_t){ 0 });
	/* Tables store a TIME as a string. */
	return type.kind == TYPES_TIME || type.kind == TYPES_NULL || type.kind == TYPES_VARCHAR ||
	       data_is(e, "function_name", "error");
}

int bind_standard_elapsed(struct typed *t, enum types_use use, json_t *const *items,
                          struct types_type *types, size_t n)
{
	if (!has_elapsed(types, n))
		return 0;
	for (size_t i = 0; i < n; i++) {
		const char *text = plan_constant(items[i], "STRING");
		if (!text && use != TYPES_ONE_COLUMN)
			text = number_text(items[i]);
		if (!zero_becomes_time(items[i], text, &types[i]) &&
		    !suits_elapsed(items[i], types[i]))
			return refuse_elapsed(t);
	}
	return 0;
}

/* Whether the call would read 01:02:03 as the number 10203, or as a time of the current day. */
static bool misreads_elapsed(const struct typed_call *c, const char *name)
{
	static const char *const fields[] = { "hour", "minute", "second", "microsecond" };
	for (size_t i = 0; strcmp(name, "date_part") == 0 && i < ARRAY_LEN(fields); i++)
		if (str_caseeqs(str_of(plan_constant(c->args[0], "STRING")), fields[i]))
			return false;
	return bind_is_one_of(name, "+ - * / // % abs sum avg date_part date_trunc roost_format");
}

/* == quoted literals ========================================================================================= */
static const char *untyped_text(const json_t *e, struct types_type type)
{
	if (type.kind != TYPES_VARCHAR)
		return NULL;
	return type.origin.untyped ? plan_constant(e, "STRING")
	                           : json_string_value(json_object_get(e, AST_UNTYPED));
}

static bool has_time_of_day(const char *text)
{
	static const int64_t day = 86400LL * 1000 * 1000;
	int64_t micros = 0;
	return text && types_time_of(str_of(text), &micros) && micros % day != 0;
}

void bind_standard_literal(json_t *e, struct types_type *type, struct types_type other)
{
	struct types_type taken;
	const char *text = untyped_text(e, *type);
	if (other.kind == TYPES_DATE && other.origin.timestamp && has_time_of_day(text))
		other = types_of(TYPES_DATETIME);
	if (other.origin.elapsed && !ast_is(e, "SLOT") && zero_becomes_time(e, text, type)) {
		type->origin.elapsed = true;
		return;
	}
	_cleanup_json_ json_t *constant = text ? ast_untyped_as(text, other, &taken) : NULL;
	if (!constant)
		return;
	const bool is_slot = ast_is(e, "SLOT");
	if (is_slot && ast_untyped_lacks_seconds(text))
		plan_become(e, ast_new_operator("||", json_copy(e), ast_new_string(":00")));
	if (is_slot)
		plan_convert(e, *type, taken);
	else
		plan_become(e, TAKE_PTR(constant));
	*type = taken;
	type->origin.quoted = types_is_exact(taken);
	type->origin.elapsed = other.origin.elapsed;
}

/* bind_take_type() gives such an operand its type, and leaves it a parameter of a cached plan. */
static bool compares_as_time(const char *text, struct types_type other)
{
	return other.kind == TYPES_DATETIME || (other.kind == TYPES_DATE && !has_time_of_day(text));
}

static bool all_convert(struct typed *t, json_t *const *items, const struct types_type *types,
                        size_t n, struct types_type other)
{
	for (size_t i = 0; i < n; i++) {
		const char *text = untyped_text(items[i], types[i]);
		_cleanup_json_ json_t *constant =
			text ? ast_untyped_as(text, other, &(struct types_type){ 0 }) : NULL;
		if (!text || constant)
			continue;
		if (types_is_time(other))
			advise(t, "A date is combined with a literal that is not of the form "
			          "'2026-12-31', so the result is a string; write the literal in "
			          "that form, or cast the date to TEXT");
		return false;
	}
	return true;
}

static void type_literals(struct typed *t, enum types_use use, json_t *const *items,
                          struct types_type *types, size_t n)
{
	struct types_type other = types_of(TYPES_NULL);
	bool any = false;
	for (size_t i = 0; !any && i < n; i++)
		any = untyped_text(items[i], types[i]) != NULL;
	for (size_t i = 0; any && i < n; i++)
		any = untyped_text(items[i], types[i]) ||
		      types_unify(TYPES_ONE_COLUMN, other, types[i], &other);
	if (!any || (use == TYPES_ONE_COLUMN && !all_convert(t, items, types, n, other)))
		return;
	/* In IN and BETWEEN the first operand decides, and is never a parameter. */
	if (use == TYPES_IN || use == TYPES_BETWEEN)
		bind_standard_literal(items[0], &types[0], other);
	for (size_t i = 0; i < n; i++) {
		const char *text = untyped_text(items[i], types[i]);
		if (!text || (use != TYPES_ONE_COLUMN && compares_as_time(text, other)))
			continue;
		bind_standard_literal(items[i], &types[i], other);
		/* In other modes the result is a string, whose arithmetic does not wrap around. */
		types[i].origin.floored = use == TYPES_ONE_COLUMN && types_is_integer(types[i]);
		/* Many drivers send a timestamp parameter as such a literal. */
		if (types[i].kind == TYPES_DATE &&
		    (use == TYPES_ORDER || (use == TYPES_BETWEEN && i == 1)))
			advise(t, "A literal loses its time of day beside a DATE; to keep it, "
			          "write TIMESTAMP before the literal");
	}
}

int bind_standard_literals(struct typed *t, enum types_use use, json_t *const *items,
                           struct types_type *types, size_t n)
{
	if (use == TYPES_ONE_COLUMN)
		bind_zone_read_choices(t, items, types, n);
	const int rc = bind_standard_elapsed(t, use, items, types, n);
	if (rc == 0)
		type_literals(t, use, items, types, n);
	return rc;
}

/* A quotient that a DECIMAL would round stays a DOUBLE, which has more places. */
static bool would_round(const struct typed_call *c, size_t i)
{
	struct types_type types[] = { c->types[0], c->types[1] }, left, right;
	json_t *args[] = { c->args[0], c->args[1] };
	const char *text = untyped_text(args[i], types[i]);
	_cleanup_json_ json_t *number = text ? ast_untyped_as(text, types[!i], &types[i]) : NULL;
	if (!number)
		return false;
	if (!ast_is(args[i], "SLOT"))
		args[i] = number;
	const struct types_type result = types_arithmetic("/", types[0], types[1], &left, &right);
	return types_is_decimal(result) &&
	       bind_standard_is_rounded(&(struct typed_call){ c->t, c->e, args, types, 2 }, result);
}

static void type_operand(const struct typed_call *c, const char *op, size_t i)
{
	const struct types_type other = c->types[!i];
	/* Beside epoch, a string already becomes a DOUBLE. */
	if (!untyped_text(c->args[i], c->types[i]) || other.origin.as_double ||
	    !(types_is_numeric(other) || types_is_decimal(other)) ||
	    (*op == '/' && would_round(c, i)))
		return;
	bind_standard_literal(c->args[i], &c->types[i], other);
	/* Arithmetic with a string does not wrap around in any mode. */
	c->types[i].origin.floored = bind_is_one_of(op, "+ - * %") &&
	                             types_is_integer(c->types[i]) && types_is_integer(other);
}

/* lag() and lead() cast their default to the type of their first argument. A DATE stays unless a literal would lose its time,
 * because a default such as day + INTERVAL 1 DAY has none. */
static int type_default(const struct typed_call *c)
{
	bind_standard_literal(c->args[2], &c->types[2], c->types[0]);
	if (has_elapsed(c->types, c->n) &&
	    !(suits_elapsed(c->args[0], c->types[0]) && suits_elapsed(c->args[2], c->types[2])))
		return refuse_elapsed(c->t);
	if (!json_object_get(c->e, "standard") || c->types[0].kind != TYPES_DATE ||
	    c->types[2].kind != TYPES_DATETIME)
		return 0;
	if (ast_is(c->args[2], "CAST") &&
	    has_time_of_day(plan_constant(json_object_get(c->args[2], "child"), "STRING"))) {
		plan_cast(c->args[0], "TIMESTAMP");
		c->types[0] = types_of(TYPES_DATETIME);
	} else {
		advise(c->t, "lag and lead of a DATE drop any time of day from their default; to "
		             "keep it, cast the first argument to TIMESTAMP");
	}
	return 0;
}

static int type_if(const struct typed_call *c)
{
	if (c->types[0].origin.elapsed) {
		plan_cast(c->args[0], "BOOLEAN");
		c->types[0] = types_of(TYPES_BOOLEAN);
	}
	return bind_standard_literals(c->t, TYPES_ONE_COLUMN, c->args + 1, c->types + 1, 2);
}

/* nullif() compares its arguments, and returns the first. */
static int type_nullif(const struct typed_call *c)
{
	const int rc = bind_standard_elapsed(c->t, TYPES_EQUAL, c->args, c->types, c->n);
	if (rc == 0)
		type_literals(c->t, TYPES_ONE_COLUMN, c->args, c->types, c->n);
	return rc;
}

static int type_arguments(const struct typed_call *c, const char *name)
{
	if (has_elapsed(c->types, c->n) && misreads_elapsed(c, name))
		return refuse_elapsed(c->t);
	if (bind_is_one_of(name, "greatest least list_pack list_value"))
		return bind_standard_literals(c->t, TYPES_ONE_COLUMN, c->args, c->types, c->n);
	if (strcmp(name, "nullif") == 0)
		return type_nullif(c);
	if (c->n == 3 && strcmp(name, "if") == 0)
		return type_if(c);
	if (c->n == 3 && bind_is_one_of(name, "lag lead"))
		return type_default(c);
	if (c->n == 2 && bind_is_one_of(name, "+ - * / % & | << >> xor")) {
		for (size_t i = 0; i < c->n; i++)
			type_operand(c, name, i);
	} else if (c->n == 1 && strcmp(name, "roost_clock") == 0) { /* a cast to TIME */
		const char *text = untyped_text(c->args[0], c->types[0]);
		if (text && ast_untyped_lacks_seconds(text))
			bind_standard_literal(c->args[0], &c->types[0], types_of(TYPES_TIME));
	}
	return 0;
}

/* == operators =============================================================================================== */
bool bind_standard_is_rounded(const struct typed_call *c, struct types_type result)
{
	struct types_big a, b;
	const char *divisor =
		ast_is(c->args[1], "CAST")
			? plan_constant(json_object_get(c->args[1], "child"), "INTEGER")
			: number_text(c->args[1]);
	if (!divisor || !types_big_parse(str_of(divisor), &b))
		return true;
	/* Any dividend is a multiple of its last place. */
	if (!number_text(c->args[0]) || !types_big_parse(str_of(number_text(c->args[0])), &a))
		types_big_of_integer(1, c->types[0].scale, &a);
	struct types_big rest = a;
	__int128 unscaled = 0;
	return !types_big_compute('/', &rest, &b, result.scale) ||
	       !types_big_compute('*', &rest, &b, result.scale + b.scale) ||
	       !types_big_compute('-', &rest, &a, rest.scale) ||
	       !types_big_integer(&rest, &unscaled) || unscaled;
}

static bool is_unit(const json_t *e)
{
	double n = 0;
	return types_real_of(str_of(number_text(e)), &n) && (n == 1 || n == -1);
}

/* || spells booleans as words. A date as a number is rejected, not reinterpreted, because stored text has no mode. */
static int check_operand(const struct typed_call *c, const char *op, size_t i)
{
	const struct types_type type = c->types[i];
	const enum types_kind other = c->types[!i].kind;
	if (strcmp(op, "||") == 0 && type.kind == TYPES_BOOLEAN) {
		plan_cast(c->args[i], "VARCHAR");
		c->types[i] = types_of(TYPES_VARCHAR);
	} else if (strcmp(op, "*") == 0 ? !is_unit(c->args[!i]) : strcmp(op, "/") == 0 && i == 1) {
		bind_quotient_scale(c->t, type);
	} else if (bind_is_one_of(op, "+ -") && types_is_time(type) && other != TYPES_INTERVAL &&
	           other != TYPES_UNKNOWN) {
		return err_set(
			c->t->err, SQL_ERR(1064),
			"With STANDARD_SQL, %s of a date or time requires an INTERVAL, as in "
			"day %s INTERVAL 30 DAY; for a difference, use "
			"datediff(later, earlier)",
			op, op);
	}
	return 0;
}

static bool subtracts_times(const struct typed_call *c, const char *name)
{
	if (c->n != 2 || strcmp(name, "-") != 0 || !json_object_get(c->e, "standard"))
		return false;
	for (size_t i = 0; i < c->n; i++)
		if (c->types[!i].kind == TYPES_TIME)
			bind_standard_literal(c->args[i], &c->types[i], c->types[!i]);
	/* A time of day minus a difference would have to wrap around at midnight. */
	return c->types[0].kind == TYPES_TIME && c->types[1].kind == TYPES_TIME &&
	       (c->types[0].origin.elapsed || !c->types[1].origin.elapsed);
}

/* In the default mode, a date in arithmetic is a number such as 20260120, which `day + 0` asks for. Any other sum counts no days. */
static bool adds_to_digits(const struct typed_call *c, const char *op)
{
	for (size_t i = 0; i < c->n; i++) {
		const struct types_type other = c->types[!i];
		if (types_is_time(c->types[i]) && !str_eqs(str_of(number_text(c->args[!i])), "0") &&
		    (types_is_numeric(other) ||
		     (*op == '-' && (types_is_time(other) || other.kind == TYPES_VARCHAR))))
			return true;
	}
	return false;
}

static bool has_foreign_pattern(const struct typed_call *c)
{
	const char *pattern = plan_constant(c->args[1], "STRING");
	if (!pattern || strchr(pattern, '%') || !strpbrk(pattern, "yYmMdDhH"))
		return false;
	_cleanup_buf_ struct buf text = BUF_INIT(strlen(pattern) + 1);
	types_format(0, str_of(pattern), &text);
	return str_eqs(buf_str(&text), pattern);
}

/* Rejects calls from other dialects that would run in every mode, but never give what was meant. */
static int check_familiar_call(const struct typed_call *c, const char *name)
{
	if (c->n != 2 || c->t->call)
		return 0;
	if (bind_is_one_of(name, "+ -") && adds_to_digits(c, name))
		return err_set(c->t->err, SQL_ERR(1064),
		               "%s of a date would compute with its digits, not with days; write "
		               "day %s INTERVAL 30 DAY, "
		               "datediff(later, earlier), or CAST(day AS BIGINT) for the digits",
		               name, name);
	if (strcmp(name, "roost_format") == 0 && has_foreign_pattern(c))
		return err_set(c->t->err, SQL_ERR(1064),
		               "The pattern of date_format has no specifier such as %%Y; write "
		               "'%%Y-%%m-%%d', or use to_char or jodatime_format");
	return 0;
}

int bind_standard_call(const struct typed_call *c, const char *name, struct types_type *ret)
{
	if (subtracts_times(c, name)) { /* both are microseconds */
		(void)json_object_del(c->e, "standard");
		*ret = (struct types_type){ .kind = TYPES_TIME, .origin.elapsed = true };
		return 1;
	}
	if (type_arguments(c, name) < 0)
		return c->t->err->code;
	const bool is_power = c->t->call && json_object_get(c->t->call->e, "standard") &&
	                      bind_is_one_of(name, "pow power");
	for (size_t i = 0; is_power && i < c->n; i++)
		bind_quotient_scale(c->t, c->types[i]);
	bind_quotient_lengthen(c, name);
	if (json_object_del(c->e, "standard") < 0 || c->n != 2)
		return check_familiar_call(c, name);
	const int rc = check_operand(c, name, 0);
	return rc < 0 ? rc : check_operand(c, name, 1);
}

/* == casts =================================================================================================== */
/* CAST(x AS STANDARD type) rounds to integers and spells booleans as words, as DuckDB's own cast does. */
bool bind_standard_cast(json_t *e, struct types_type from, struct types_type to)
{
	if (to.kind == TYPES_BOOLEAN && from.kind == TYPES_VARCHAR) {
		bind_standard_literal(json_object_get(e, "child"), &from, to);
		if (from.kind == TYPES_BOOLEAN) {
			(void)json_object_del(json_object_get(e, "type_expr"), "standard");
			return true;
		}
	}
	const bool rounds = types_is_integer(to) && !types_is_integer(from) &&
	                    (types_is_numeric(from) || types_is_decimal(from)),
		   spells = (from.kind == TYPES_BOOLEAN && to.kind == TYPES_VARCHAR) ||
	                    (from.kind == TYPES_VARCHAR && to.kind == TYPES_BOOLEAN);
	if (json_object_del(json_object_get(e, "type_expr"), "standard") < 0 || !(rounds || spells))
		return false;
	if (from.kind == TYPES_DECIMAL256)
		plan_convert(json_object_get(e, "child"), from,
		             types_decimal(TYPES_DECIMAL_MAX, 0));
	if (to.kind == TYPES_BOOLEAN && spells) {
		json_t *word = ast_new_call1("trim", json_incref(json_object_get(e, "child")));
		for (int on = 0; on <= 1; on++)
			word = ast_new_function(
				"regexp_replace",
				json_pack("[ooo]", word,
			                  ast_new_string(on ? "(?i)^on$" : "(?i)^off$"),
			                  ast_new_string(on ? "t" : "f")));
		json_object_set_new(e, "child", word);
	}
	json_object_set_new(e, "try_cast", json_true());
	return true;
}
