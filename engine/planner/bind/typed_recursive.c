/* The columns of a recursive CTE take the common type of both parts. The types of the recursive part depend on the columns' own, so
 * copies of it are bound until nothing changes. docs/reference/select.md has the rules. */
#include <string.h>

#include "engine/common/sqlerr.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/typed.h"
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
	bool is_rounded;         /* each iteration would add decimal places */
	int changes, scale_changes;
};

struct recursion {
	struct typed *t;
	json_t *part; /* the recursive one, not bound yet */
	struct column *columns;
	struct typed_row *row; /* in t->ctes */
};

static int larger(int a, int b)
{
	return a > b ? a : b;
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
	bool has_date;
};

struct relation {
	const char *name;
	json_t *found;
};

static int stop_at_relation(void *relation, json_t *node, struct err *err)
{
	struct relation *r = relation;
	(void)err;
	if (data_is(node, "key", r->name))
		r->found = data_get(node, "value.query_node");
	else if (data_is(node, "alias", r->name))
		r->found = data_is(node, "type", "BASE_TABLE") ? node
		                                               : data_get(node, "subquery.node");
	return r->found ? -1 : 0;
}

/* The query of a derived table or a CTE inside the part, or NULL. */
static json_t *query_of(json_t *part, const char *alias)
{
	struct relation r = { alias, NULL };
	(void)ast_walk(part, stop_at_relation, &r, NULL);
	if (data_is(r.found, "type", "BASE_TABLE")) {
		r = (struct relation){ ast_str(r.found, "table_name"), NULL };
		(void)ast_walk(part, stop_at_relation, &r, NULL);
	}
	return data_is(r.found, "type", "BASE_TABLE") ? NULL : r.found;
}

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
		        all_outputs(s, query_of(s->part, relation), (size_t)column));
	}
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
	if (!bind_is_one_of(ast_str(e, "function_name"), "if ifnull nullif greatest least"))
		return s->accepts(s, e);
	for (size_t i = data_is(e, "function_name", "if"); i < ast_arg_count(e); i++)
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

static int stop_at_time_of_day(void *search, json_t *node, struct err *err)
{
	struct search *s = search;
	const char *text = plan_constant(node, "STRING");
	(void)err;
	s->has_date |= column_kind(s->t, node) == TYPES_DATE;
	return -((column_kind(s->t, node) == TYPES_DATETIME && !all_values(s, node)) ||
	         (text && strchr(text, ':')) ||
	         bind_is_one_of(ast_str(node, "function_name"),
	                        "to_hours to_minutes to_seconds to_milliseconds to_microseconds"));
}

static int stop_at_column(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -ast_is(node, "COLUMN_REF");
}

/* day + INTERVAL 1 MONTH or a constant day, once it is bound. */
static bool is_calendar(struct search *s, json_t *e)
{
	if (column_kind(s->t, e) == TYPES_DATETIME)
		return false;
	const bool had_date = s->has_date;
	s->has_date = false;
	const bool whole = ast_walk(e, stop_at_time_of_day, s, NULL) == 0 &&
	                   (s->has_date || ast_walk(e, stop_at_column, NULL, NULL) == 0);
	s->has_date |= had_date;
	return whole;
}

/* Whether the column keeps its type although the recursive part has a larger one. */
static bool stays(const struct recursion *r, json_t *bound, size_t i, struct types_type given)
{
	const enum types_kind kind = r->row->v[i].kind;
	if (kind == TYPES_DATE && given.kind == TYPES_DATETIME) {
		struct search s = { r->t, bound, .accepts = is_calendar };
		return all_outputs(&s, bound, i) && s.has_date;
	}
	struct search s = { r->t, r->part, .accepts = kind == TYPES_INT ? is_counter : is_flag };
	return (kind == TYPES_INT || kind == TYPES_BOOLEAN) && types_is_integer(given) &&
	       all_outputs(&s, r->part, i);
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

static struct types_type start_type(const struct column *c)
{
	if (c->is_rounded && !(c->is_cast && types_is_decimal(c->first)))
		return widest(c->first.kind == TYPES_DECIMAL256,
		              larger(c->first.scale, ROUNDED_SCALE));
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

/* The other columns may have grown only because of one that is now rounded. */
static void restart(const struct recursion *r)
{
	for (size_t i = 0; i < r->row->n; i++) {
		r->columns[i].changes = r->columns[i].scale_changes = 0;
		r->row->v[i] = start_type(&r->columns[i]);
	}
}

/* Returns whether a type has changed. */
static bool widen(const struct recursion *r, json_t *bound, const struct typed_row *given)
{
	bool changed = false, rounded = false;
	for (size_t i = 0; i < r->row->n && i < given->n; i++) {
		struct column *c = &r->columns[i];
		const struct types_type type = r->row->v[i];
		if (c->is_rounded || c->changes == CHANGES_MAX || stays(r, bound, i, given->v[i]))
			continue;
		r->row->v[i] = next_type(r->t, c, type, given->v[i]);
		c->changes += !types_equal(type, r->row->v[i]);
		changed |= !types_equal(type, r->row->v[i]);
		rounded |= c->is_rounded;
	}
	if (rounded)
		restart(r);
	return changed || rounded;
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
	struct typed_row given = { 0 };
	const int rc = bind_typed_node(t, copy, &given);
	autofree struct types_type *types = given.v;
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

static void convert_recursive(const struct recursion *r, const struct typed_row *given)
{
	for (size_t i = 0; i < given->n; i++) {
		const struct types_type type = r->row->v[i];
		if (type.kind == TYPES_TIME && given->v[i].kind == TYPES_DATETIME) {
			back_to_time(
				json_array_get(bind_typed_outputs(r->t, r->part, given->n), i));
			given->v[i] = type;
		}
		/* DuckDB's own cast fails if a counter overflows, where ours would give NULL. */
		if (types_is_integer(type) && types_is_integer(given->v[i]))
			given->v[i] = type;
		if (!r->columns[i].is_rounded || given->v[i].scale <= type.scale)
			continue;
		autofree char *message =
			xasprintf("Column %zu of a recursive query is rounded to %d decimal places "
		                  "in each iteration; "
		                  "use round() or CAST in its recursive part to choose the places",
		                  i + 1, type.scale);
		bind_typed_add_warning(r->t, message);
	}
	bind_typed_convert_part(r->t, TYPES_ONE_COLUMN, r->part, given, r->row);
}

int bind_typed_recursive(struct typed *t, json_t *node, struct typed_row *ret)
{
	json_t *first = json_object_get(node, "left");
	_cleanup_json_ json_t *written = json_deep_copy(json_object_get(first, "select_list"));
	int rc = bind_typed_node(t, first, ret);
	if (rc < 0)
		return rc;
	autofree struct column *columns = xcalloc(ret->n + 1, sizeof(*columns));
	const struct recursion r = { t, json_object_get(node, "right"), columns,
		                     xcalloc(1, sizeof(struct typed_row)) };
	*r.row = (struct typed_row){ xcalloc(ret->n + 1, sizeof(*ret->v)), ret->n };
	map_put(t->ctes, ast_str(node, "cte_name"), r.row);
	for (size_t i = 0; i < ret->n; i++)
		columns[i] =
			(struct column){ .first = ret->v[i],
			                 .is_cast = ast_is(json_array_get(written, i), "CAST") };
	restart(&r);
	struct typed_row given = { 0 };
	for (rc = 1; rc > 0;)
		rc = try_types(&r, &given);
	if (rc < 0)
		return rc;
	convert_first(t, first, ret, r.row);
	convert_recursive(&r, &given);
	memcpy(ret->v, r.row->v, ret->n * sizeof(*ret->v));
	free(given.v);
	return 0;
}
