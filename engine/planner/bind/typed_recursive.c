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
	DEPTH_MAX = 32,    /* of the search for a column's values */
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

/* The expression that a column of a derived table in `from` stands for, or else e. */
static json_t *source_of(const json_t *from, json_t *e, int depth)
{
	const char *relation = NULL, *name = NULL;
	if (!from || depth == DEPTH_MAX || !e || !ast_column(e, &relation, &name))
		return e;
	if (data_is(from, "type", "JOIN"))
		return source_of(data_get(from, "left"),
		                 source_of(data_get(from, "right"), e, depth + 1), depth + 1);
	if (!data_is(from, "alias", relation))
		return e;
	DATA_EACH(item, data_get(from, "subquery.node.select_list"))
		if (data_is(item, "alias", name))
			return source_of(data_get(from, "subquery.node.from_table"), item,
			                 depth + 1);
	return e;
}

static json_t *output_of(const json_t *node, size_t i)
{
	return source_of(data_get(node, "from_table"),
	                 json_array_get(data_get(node, "select_list"), i), 0);
}

/* Whether e, as it was written, can only be 0, 1 or NULL. */
static bool is_flag(const struct typed *t, const json_t *e, int depth)
{
	int64_t value = 0;
	if (!e || depth == DEPTH_MAX)
		return false;
	if (data_is(e, "function_name", "if"))
		return is_flag(t, ast_argument(e, 1), depth + 1) &&
		       is_flag(t, ast_argument(e, 2), depth + 1);
	if (!ast_is(e, "CASE"))
		return column_kind(t, e) == TYPES_BOOLEAN || plan_constant(e, "NULL_LITERAL") ||
		       (ast_int(e, &value) && (value == 0 || value == 1));
	DATA_EACH(check, data_get(e, "case_checks"))
		if (!is_flag(t, data_get(check, "then_expr"), depth + 1))
			return false;
	return is_flag(t, data_get(e, "else_expr"), depth + 1);
}

/* n + 1 of an INT, as it was written. */
static bool is_counter(const struct typed *t, const json_t *e)
{
	int64_t step = 0;
	if (!bind_is_one_of(ast_str(e, "function_name"), "+ -") || ast_arg_count(e) != 2)
		return false;
	const size_t at = ast_is(ast_argument(e, 0), "CONSTANT");
	return column_kind(t, ast_argument(e, at)) == TYPES_INT &&
	       ast_int(ast_argument(e, !at), &step) && step >= INT8_MIN && step <= INT8_MAX;
}

static int stop_at_date(void *typed, json_t *node, struct err *err)
{
	(void)err;
	return -(column_kind(typed, node) == TYPES_DATE);
}

static int stop_at_time_of_day(void *typed, json_t *node, struct err *err)
{
	const char *text = plan_constant(node, "STRING");
	(void)err;
	return -(column_kind(typed, node) == TYPES_DATETIME || (text && strchr(text, ':')) ||
	         bind_is_one_of(ast_str(node, "function_name"),
	                        "to_hours to_minutes to_seconds to_milliseconds to_microseconds"));
}

/* day + INTERVAL 1 MONTH, once it is bound. */
static bool is_calendar(struct typed *t, json_t *e)
{
	return e && ast_walk(e, stop_at_date, t, NULL) < 0 &&
	       ast_walk(e, stop_at_time_of_day, t, NULL) == 0;
}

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
static bool widen(const struct recursion *r, const json_t *bound, const struct typed_row *given)
{
	bool changed = false, rounded = false;
	for (size_t i = 0; i < r->row->n && i < given->n; i++) {
		struct column *c = &r->columns[i];
		const struct types_type type = r->row->v[i];
		if (c->is_rounded || c->changes == CHANGES_MAX ||
		    (type.kind == TYPES_INT && is_counter(r->t, output_of(r->part, i))) ||
		    (type.kind == TYPES_BOOLEAN && types_is_integer(given->v[i]) &&
		     is_flag(r->t, output_of(r->part, i), 0)) ||
		    (type.kind == TYPES_DATE && given->v[i].kind == TYPES_DATETIME &&
		     is_calendar(r->t, output_of(bound, i))))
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
