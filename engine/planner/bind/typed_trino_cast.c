/* trino_for(x, CAST(NULL AS type), 'try' or '', zone) prepares x, so that StarRocks' cast to that type then gives Trino's result.
 * Where both casts agree, it is x. The zone is the session's for a TIMESTAMP WITH TIME ZONE, and otherwise empty. */
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/typed_time.h"
#include "engine/planner/bind/typed_trino.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

#define ITEM "__cast"

struct cast {
	struct typed *t;
	enum ast_trino mark;
	const json_t *zone;
};

static bool is_real(struct types_type t)
{
	return t.kind == TYPES_FLOAT || t.kind == TYPES_DOUBLE;
}

/* Replaces e with the macro's result for (e, zone), and returns the type of `kind`. */
static struct types_type apply(const struct cast *c, json_t *e, const char *body,
                               enum types_kind kind)
{
	autofree char *macro = xasprintf("(x, zone) -> %s", body);
	plan_become(e, sql_macro(macro, json_pack("[o,o]", ast_alias(json_copy(e), ""),
	                                          json_deep_copy(c->zone))));
	return types_of(kind);
}

static struct types_type of_text(const struct cast *c, json_t *e, struct types_type to)
{
	if (to.kind == TYPES_DATE)
		return apply(c, e, "roost_trino_date(x, TRUE)", TYPES_DATETIME);
	if (to.kind == TYPES_DATETIME)
		return apply(c, e, "roost_trino_timestamp(x, zone, TRUE)", TYPES_DATETIME);
	if (to.kind == TYPES_BOOLEAN)
		return apply(c, e, "roost_trino_boolean(x, TRUE)", TYPES_BOOLEAN);
	if (is_real(to))
		return apply(c, e, "roost_trino_double(x)", TYPES_DOUBLE);
	if (types_is_integer(to))
		return apply(c, e, "roost_trino_number_text(x, TRUE)", TYPES_VARCHAR);
	if (types_is_decimal(to))
		return apply(c, e, "roost_trino_number_text(x, FALSE)", TYPES_VARCHAR);
	return types_of(TYPES_VARCHAR);
}

static struct types_type to_text(const struct cast *c, json_t *e, struct types_type from)
{
	static const char *const bodies[TYPES_N] = {
		[TYPES_BOOLEAN] = "CAST(x AS VARCHAR)",
		[TYPES_FLOAT] = "roost_trino_double_text(CAST(x AS DOUBLE), TRUE)",
		[TYPES_DOUBLE] = "roost_trino_double_text(x, FALSE)",
		[TYPES_INTERVAL] = "roost_trino_interval_text(x)",
		/* A DATETIME has no precision. Trino's usual one is 3, and Iceberg's 6. */
		[TYPES_DATETIME] =
			"regexp_replace(strftime(x, '%Y-%m-%d %H:%M:%S.%f'), '000$', '')",
	};
	if (from.kind == TYPES_DATETIME && c->mark != AST_TRINO_PREFIX)
		(void)bind_trino_warn(c->t, "timestamp");
	return bodies[from.kind] ? apply(c, e, bodies[from.kind], TYPES_VARCHAR) : from;
}

static struct types_type of_json(json_t *e, const char *to)
{
	json_t *arguments = json_pack("[o,o,o]", ast_alias(json_copy(e), ""), ast_new_string(to),
	                              sql_macro("TRUE", json_array()));
	plan_become(e, ast_new_function("roost_trino_json_shaped", arguments));
	return types_of(TYPES_JSON);
}

/* Prepares a value whose type only DuckDB knows, such as the result of reduce(). */
static struct types_type of_unknown(const struct cast *c, json_t *e, struct types_type to)
{
	if (to.kind == TYPES_VARCHAR)
		return apply(
			c, e,
			"CASE WHEN typeof(x) = 'DOUBLE' THEN roost_trino_double_text(CAST(CAST(x "
			"AS VARCHAR) AS DOUBLE), FALSE) ELSE CAST(x AS VARCHAR) END",
			TYPES_VARCHAR);
	return types_is_decimal(to) ? apply(c, e,
	                                    "CASE CAST(x AS VARCHAR) WHEN 'true' THEN '1' WHEN "
	                                    "'false' THEN '0' ELSE CAST(x AS VARCHAR) END",
	                                    TYPES_VARCHAR)
	                            : types_of(TYPES_UNKNOWN);
}

static struct types_type of_leaf(const struct cast *c, json_t *e, struct types_type from,
                                 struct types_type to)
{
	if (from.kind == TYPES_VARCHAR)
		return of_text(c, e, to);
	if (to.kind == TYPES_VARCHAR)
		return to_text(c, e, from);
	/* Trino rounds the shortest decimal form, so 0.285 becomes 0.29. */
	if (is_real(from) && types_is_decimal(to))
		return apply(c, e, "CAST(x AS VARCHAR)", TYPES_VARCHAR);
	if (is_real(from) && types_is_integer(to))
		return apply(c, e, "round(x)", from.kind);
	if (!types_is_decimal(from) || !from.scale || !types_is_integer(to))
		return from;
	const struct types_type whole = types_decimal(
		from.kind == TYPES_DECIMAL ? types_integer_digits(from) + 1 : TYPES_DECIMAL_MAX, 0);
	plan_convert_exactly(e, from, whole);
	return whole;
}

/* == arrays, maps and rows =================================================================================== */
static json_t *field(size_t at)
{
	return ast_new_call2("struct_extract_at", ast_new_parameter(ITEM),
	                     ast_new_int((int64_t)at + 1));
}

static json_t *each(json_t *list, json_t *body)
{
	return ast_new_call2("list_transform", list, ast_new_lambda(ITEM, body));
}

/* Builds a container from parts that each read their original from ITEM. Fields get the names that the cast asks for. */
static json_t *rebuilt(json_t *e, const struct types_parts *type, const json_t *parts)
{
	if (type->shape == TYPES_ARRAY)
		return each(e, json_incref(json_array_get(parts, 0)));
	if (type->shape == TYPES_MAP)
		return ast_new_call1("map_from_entries",
		                     each(ast_new_call1("map_entries", e),
		                          ast_new_function("row", json_deep_copy(parts))));
	json_t *pairs = json_array();
	DATA_EACH(part, parts) {
		json_array_append_new(pairs, ast_new_string(type->of.v[part_at].name));
		json_array_append(pairs, part);
	}
	_cleanup_json_ json_t *call = ast_new_function("named_struct", pairs);
	_cleanup_json_ json_t *item = ast_new_parameter(ITEM);
	json_t *row = ast_new_case(ast_new_not_null(item), sql_named_struct(call), ast_new_null());
	return ast_new_call2("list_extract", each(ast_new_call1("list_pack", e), row),
	                     ast_new_int(1));
}

/* Returns the new type of e, malloc'd. NOLINTNEXTLINE(misc-no-recursion): the depth of a written type is limited */
static char *prepare(const struct cast *c, json_t *e, const char *from, const char *to)
{
	_cleanup_types_parts_ struct types_parts have = types_split(from, NULL),
						 want = types_split(to, NULL);
	const struct types_type leaf = types_parse(from);
	if (leaf.kind == TYPES_JSON && types_parse(to).kind != TYPES_JSON)
		return types_text(of_json(e, to));
	if (have.shape == TYPES_LEAF && want.shape == TYPES_LEAF && leaf.kind > TYPES_NULL)
		return types_text(of_leaf(c, e, leaf, types_parse(to)));
	if (have.shape == TYPES_LEAF || have.shape != want.shape || have.of.n != want.of.n)
		return xstrdup(from);
	_cleanup_json_ json_t *parts = json_array();
	bool changed = false;
	for (size_t i = 0; i < have.of.n; i++) {
		_cleanup_json_ json_t *old =
			have.shape == TYPES_ARRAY ? ast_new_parameter(ITEM) : field(i);
		json_t *part = json_deep_copy(old);
		struct types_part *one = &want.of.v[i];
		types_part_set(one, prepare(c, part, have.of.v[i].type, one->type));
		/* Trino matches fields by position, and StarRocks by name where it can. */
		const size_t namesake = one->name ? types_find(&have, one->name) : i;
		changed |= !json_equal(old, part) || (namesake != i && namesake < have.of.n);
		json_array_append_new(parts, part);
	}
	if (!changed)
		return xstrdup(from);
	plan_become(e, rebuilt(ast_alias(json_copy(e), ""), &want, parts));
	return types_join(&want);
}

int bind_trino_for(struct typed *t, json_t *e, struct types_type *ret)
{
	json_t *value = ast_argument(e, 0), *target = ast_argument(e, 1);
	const struct cast c = { .t = t,
		                .mark = ast_take_trino_mark(e),
		                .zone = ast_argument(e, 3) };
	struct types_type to, zone;
	if (bind_typed_expr(t, value, ret) < 0 || bind_typed_expr(t, target, &to) < 0 ||
	    bind_typed_expr(t, ast_argument(e, 3), &zone) < 0)
		return t->err->code;
	*ret = bind_time_as_text(t, value, *ret);
	if (ret->kind > TYPES_NULL || ret->nested) {
		_cleanup_json_ json_t *before = json_copy(value);
		autofree char *have = types_text(*ret), *want = types_text(to);
		autofree char *type = prepare(&c, value, have, want);
		if (!json_equal(before, value))
			*ret = bind_typed_keep(t, TAKE_PTR(type));
	} else if (ret->kind == TYPES_UNKNOWN) {
		*ret = of_unknown(&c, value, to);
	}
	plan_become(e, json_incref(value));
	return 0;
}
