#include "engine/parser/ast/assign.h"

#include "engine/common/formats/field.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/convert_sketch.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/names.h"
#include "lib/data/json.h"

#define LEAF "__leaf"

static int try_time(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return data_is(node, "function_name", "roost_time")
	               ? json_object_set_new(node, "function_name", json_string("roost_try_time"))
	               : 0;
}

json_t *plan_tolerate_short_years(json_t *e)
{
	(void)ast_walk(e, try_time, NULL, NULL);
	return e;
}

static bool has_fraction(struct types_type t)
{
	return t.kind == TYPES_FLOAT || t.kind == TYPES_DOUBLE || (types_is_decimal(t) && t.scale);
}

/* A JSON number with a fraction becomes a whole one, without losing digits in a DOUBLE. e is stolen. */
static json_t *rounded_json(json_t *e)
{
	json_t *is_fraction = ast_new_call2("regexp_matches", json_deep_copy(e),
	                                    ast_new_string("^-?[0-9]+[.][0-9]+$")),
	       *whole = ast_new_cast(ast_new_try_cast(json_deep_copy(e), "DECIMAL(38,0)"),
	                             "VARCHAR");
	return ast_new_case(is_fraction, whole, e);
}

static json_t *adjusted(json_t *e, struct types_type *have, struct types_type want,
                        const struct plan_zones *zones);

/* The item LEAF of an array, or the row of the fields of a struct or a map's entry LEAF, adjusted. NULL if nothing changes.
 * NOLINTNEXTLINE(misc-no-recursion): the nesting of types is limited */
static json_t *adjusted_parts(const struct types_parts *from, const struct types_parts *to,
                              const struct plan_zones *zones)
{
	_cleanup_json_ json_t *parts = json_array();
	bool changes = false;
	for (size_t i = 0; i < from->of.n; i++)
		json_array_append_new(parts, from->shape == TYPES_ARRAY
		                                     ? ast_new_parameter(LEAF)
		                                     : ast_new_call2("struct_extract_at",
		                                                     ast_new_parameter(LEAF),
		                                                     ast_new_int((int64_t)i + 1)));
	for (size_t i = 0, at = 0; i < to->of.n && types_pair(from, to, i, &at); i++) {
		struct types_type have = types_parse(from->of.v[at].type);
		if (have.kind == TYPES_DECIMAL256)
			continue;
		json_t *part = json_array_get(parts, at),
		       *value = adjusted(json_incref(part), &have, types_parse(to->of.v[i].type),
		                         zones);
		changes |= value != part;
		json_array_set_new(parts, at, value);
	}
	if (!changes)
		return NULL;
	return from->shape == TYPES_ARRAY ? json_incref(json_array_get(parts, 0))
	                                  : ast_new_function("row", TAKE_PTR(parts));
}

static json_t *each_leaf(json_t *list, json_t *body)
{
	return ast_new_call2("list_transform", list, ast_new_lambda(LEAF, body));
}

/* A cast would truncate the fraction that goes into an integer, and ignore a text's offset. `zones` is NULL unless the texts are instants.
 * e is stolen; *have becomes the type of the result.
 * NOLINTNEXTLINE(misc-no-recursion): the nesting of types is limited */
static json_t *adjusted(json_t *e, struct types_type *have, struct types_type want,
                        const struct plan_zones *zones)
{
	if (zones && have->kind == TYPES_VARCHAR && want.kind == TYPES_DATETIME)
		return ast_new_function("roost_shift_text",
		                        json_pack("[o,o,o]", e, ast_new_string(zones->from),
		                                  ast_new_string(zones->to)));
	if (have->kind == TYPES_DECIMAL256 && have->scale && types_is_integer(want)) {
		const struct types_type whole = types_decimal256(TYPES_DECIMAL256_MAX, 0);
		plan_convert_exactly(e, *have, whole);
		*have = whole;
		return e;
	}
	if (has_fraction(*have) && types_is_integer(want))
		return ast_new_call1("round", e);
	if (have->kind == TYPES_JSON && types_is_integer(want))
		return rounded_json(e);
	if (!have->nested || !want.nested || have->kind == TYPES_DECIMAL256 ||
	    want.kind == TYPES_DECIMAL256)
		return e;
	_cleanup_types_parts_ struct types_parts from = types_split(have->nested, NULL),
						 to = types_split(want.nested, NULL);
	json_t *body = adjusted_parts(&from, &to, zones);
	if (!body)
		return e;
	if (from.shape == TYPES_ARRAY)
		return each_leaf(e, body);
	if (from.shape == TYPES_MAP)
		return ast_new_call1("map_from_entries",
		                     each_leaf(ast_new_call1("map_entries", e), body));
	_cleanup_json_ json_t *whole = ast_new_parameter(LEAF);
	body = ast_new_case(ast_new_not_null(whole), body, ast_new_null());
	return ast_new_call2("list_extract", each_leaf(ast_new_call1("list_pack", e), body),
	                     ast_new_int(1));
}

json_t *plan_assign(json_t *value, struct types_type have, const char *type, const char *declared)
{
	autofree char *marked = types_marked(type, declared);
	struct types_type want = types_parse(marked);
	if (types_sketch_stored(type, declared))
		want = types_of(types_sketch_stored(type, declared));
	json_t *cast = ast_new_cast(adjusted(value, &have, want, NULL), type);
	plan_convert_cast(cast, have, want);
	if (types_is_time(want) || want.nested)
		(void)plan_tolerate_short_years(cast);
	return want.kind == TYPES_JSON ? ast_new_call1("roost_json", cast) : cast;
}

/* NOLINTNEXTLINE(misc-no-recursion): FIELD_DEPTH_MAX */
static bool gives_text_to_instant(struct types_type have, const json_t *field)
{
	if (data_is(field, "stored", "TIMESTAMPTZ"))
		return types_is_text(have);
	bool any = false;
	if (types_is_text(have)) {
		DATA_EACH(kid, field_kids(field))
			any = any || gives_text_to_instant(have, kid);
	} else if (have.nested && field_kids(field)) {
		_cleanup_types_parts_ struct types_parts from = types_split(have.nested, NULL),
							 to = types_split(data_text(field, "type"),
		                                                          NULL);
		for (size_t i = 0, at = 0; !any && i < to.of.n && types_pair(&from, &to, i, &at);
		     i++)
			any = gives_text_to_instant(types_parse(from.of.v[at].type),
			                            json_array_get(field_kids(field), i));
	}
	return any;
}

/* NOLINTNEXTLINE(misc-no-recursion): FIELD_DEPTH_MAX */
static char *instants_as_text(const json_t *field)
{
	if (!field_kids(field))
		return xstrdup(data_is(field, "stored", "TIMESTAMPTZ") ? "VARCHAR"
		                                                       : data_text(field, "type"));
	_cleanup_types_parts_ struct types_parts parts =
		types_split(data_text(field, "type"), NULL);
	for (size_t i = 0; i < parts.of.n; i++)
		types_part_set(&parts.of.v[i],
		               instants_as_text(json_array_get(field_kids(field), i)));
	return types_join(&parts);
}

char *plan_instants_as_text(struct types_type have, const json_t *field)
{
	return gives_text_to_instant(have, field) ? instants_as_text(field) : NULL;
}

json_t *plan_assign_instants(json_t *value, struct types_type have, const char *texts,
                             const char *type, struct plan_zones zones)
{
	struct types_type between = types_parse(texts);
	value = adjusted(plan_assign(value, have, texts, NULL), &between, types_parse(type),
	                 &zones);
	return ast_new_cast(value, type);
}

static bool may_become_null(struct types_type have, struct types_type want)
{
	enum types_way way = types_cast(have, want);
	return have.kind != TYPES_JSON && way != TYPES_AS_IT_IS && way != TYPES_WIDER &&
	       (want.kind == TYPES_DECIMAL256 || types_is_numeric(want) || types_is_time(want) ||
	        want.kind == TYPES_BOOLEAN);
}

/* A condition that is true where a scalar has more digits than `type` keeps; NULL: it never has. */
static json_t *is_rounded(const json_t *e, struct types_type have, const char *type)
{
	const struct types_type want = types_parse(type);
	bool text = types_is_text(have);
	if (want.kind == TYPES_DATE &&
	    (text || have.kind == TYPES_DATETIME || types_is_numeric(have))) {
		json_t *time = plan_assign(json_deep_copy(e), have, "TIMESTAMP", NULL);
		return ast_new_compare(
			"COMPARE_NOTEQUAL",
			ast_new_call2("date_trunc", ast_new_string("day"), json_deep_copy(time)),
			time);
	}
	if (!types_is_exact(want) && want.kind != TYPES_DECIMAL256)
		return NULL;
	if (have.kind == TYPES_DECIMAL && have.scale > want.scale)
		return ast_new_compare(
			"COMPARE_NOTEQUAL", json_deep_copy(e),
			ast_new_call2("trunc", json_deep_copy(e), ast_new_int(want.scale)));
	if (have.kind == TYPES_FLOAT || have.kind == TYPES_DOUBLE ||
	    (have.kind == TYPES_DECIMAL256 && have.scale > want.scale) ||
	    (text && (have.kind == TYPES_JSON || !types_is_integer(want))))
		return ast_new_call2("roost_is_rounded",
		                     plan_assign(json_deep_copy(e), have, "VARCHAR", NULL),
		                     ast_new_int(want.scale));
	return NULL;
}

enum leaves { GIVEN, CONVERTED, ROUNDED };

/* Counts the leaves of e (stolen) that are not NULL, among those that a conversion may lose; NULL if there are no such leaves.
 * CONVERTED: e has the type `to`, not `from`. ROUNDED: counts those that lose digits instead. */
static json_t *count_leaves(json_t *e, const char *from, const char *to, enum leaves which)
{
	_cleanup_json_ json_t *value = e;
	const struct types_type have = types_parse(from), want = types_parse(to);
	if (which == ROUNDED && !have.nested && !want.nested) {
		json_t *rounded = is_rounded(value, have, to);
		return rounded ? ast_new_case(rounded, ast_new_int(1), ast_new_int(0)) : NULL;
	}
	if (!have.nested || !want.nested)
		return !have.nested && !want.nested && have.kind != TYPES_NULL &&
		                       may_become_null(have, want)
		               ? ast_new_case(ast_new_not_null(value), ast_new_int(1),
		                              ast_new_int(0))
		               : NULL;
	_cleanup_types_parts_ struct types_parts x = types_split(from, NULL),
						 y = types_split(to, NULL);
	json_t *sum = NULL;
	for (size_t i = 0, at = 0; i < y.of.n && types_pair(&x, &y, i, &at); i++) {
		json_t *part =
			y.shape != TYPES_STRUCT
				? ast_new_parameter(LEAF)
				: ast_new_call2(
					  "struct_extract_at", json_deep_copy(value),
					  ast_new_int((int64_t)(which == CONVERTED ? i : at) + 1));
		json_t *n = count_leaves(part, x.of.v[at].type, y.of.v[i].type, which);
		if (n && y.shape != TYPES_STRUCT) {
			json_t *list = json_deep_copy(value);
			if (y.shape == TYPES_MAP)
				list = ast_new_call1(i ? "map_values" : "map_keys", list);
			list = ast_new_call2("list_transform", list, ast_new_lambda(LEAF, n));
			n = ast_new_coalesce(ast_new_call1("list_sum", list), ast_new_int(0));
		}
		sum = sum && n ? ast_new_operator("+", sum, n) : sum ? sum : n;
	}
	return sum;
}

/* A nested value, or a string as one with strings for leaves; and its type. NULL for any other source. */
static json_t *as_nested(const json_t *source, struct types_type have, const char *type,
                         char **ret_type)
{
	if (have.nested || types_sketch(have)) {
		json_t *value = json_deep_copy(source);
		*ret_type = xstrdup(plan_sketch_to_array(value, have).nested);
		return value;
	}
	if (have.kind != TYPES_VARCHAR)
		return NULL;
	*ret_type = types_with_leaves(type, "VARCHAR", "VARCHAR");
	return ast_new_try_cast(
		ast_new_call2("roost_map_text", json_deep_copy(source), ast_new_string(*ret_type)),
		*ret_type);
}

/* A string that is no array, map or struct, or a leaf that does not fit. */
static json_t *nested_lost(const json_t *source, const json_t *converted, struct types_type have,
                           const char *type)
{
	autofree char *from = NULL;
	json_t *given = as_nested(source, have, type, &from), *lost = NULL;
	if (!given)
		return NULL;
	json_t *before = count_leaves(given, from, type, GIVEN);
	if (before)
		lost = ast_new_compare(
			"COMPARE_GREATERTHAN", before,
			count_leaves(json_deep_copy(converted), from, type, CONVERTED));
	if (have.nested || types_sketch(have))
		return lost;
	json_t *whole = ast_new_compare("COMPARE_NOTEQUAL", ast_new_not_null(converted),
	                                ast_new_not_null(source));
	return lost ? ast_new_case(whole, ast_new_not_null(source), lost) : whole;
}

/* An element that is no number, which a sketch would skip. */
static json_t *member_lost(const json_t *source, struct types_type have, enum types_kind sketch)
{
	const struct types_type array = types_sketch_array(sketch);
	_cleanup_json_ json_t *members = json_deep_copy(source);
	plan_convert_exactly(members, have, array);
	return nested_lost(source, members, have, array.nested);
}

json_t *plan_assign_lost(const json_t *source, const json_t *converted, struct types_type have,
                         const char *column, const char *type, const char *declared,
                         char **ret_message)
{
	const struct types_type want = types_parse(type);
	bool wide = want.kind == TYPES_DECIMAL256;
	char shown[32];
	if (have.kind == TYPES_VARCHAR && types_kind_declared(declared) == TYPES_JSON) {
		*ret_message = xasprintf("Incorrect value for column %s, which is JSON", column);
		return ast_new_compare("COMPARE_NOTEQUAL", ast_new_not_null(converted),
		                       ast_new_not_null(source));
	}
	/* JSON is converted through the text that it holds, and its null is no value. */
	_cleanup_json_ json_t *held =
		have.kind == TYPES_JSON ? ast_new_call2("roost_json_string", json_deep_copy(source),
	                                                ast_new_string("$"))
					: NULL;
	if (held) {
		source = held;
		have = types_of(TYPES_VARCHAR);
	}
	json_t *lost = want.nested && !wide ? nested_lost(source, converted, have, type) : NULL;
	if (lost) {
		*ret_message =
			xasprintf("Incorrect value for column %s, which is %s", column, type);
		return lost;
	}
	enum types_kind sketch = types_sketch_stored(type, declared);
	if (sketch ? types_sketch(have) == sketch || have.kind == TYPES_NULL
	           : !may_become_null(have, want))
		return NULL;
	types_show(want, shown, sizeof(shown));
	*ret_message =
		xasprintf("%s value for column %s, which is %s",
	                  types_is_numeric(have) || have.kind == TYPES_DECIMAL256 ? "Out of range"
	                                                                          : "Incorrect",
	                  column,
	                  wide     ? shown
	                  : sketch ? declared
	                           : type);
	json_t *whole = ast_new_compare("COMPARE_NOTEQUAL", ast_new_not_null(converted),
	                                ast_new_not_null(source));
	lost = sketch && have.nested ? member_lost(source, have, sketch) : NULL;
	return lost ? ast_new_case(whole, ast_new_not_null(source), lost) : whole;
}

json_t *plan_assign_error(const char *message, const json_t *source, struct types_type have)
{
	enum { QUOTED_MAX = 64 };
	const bool text = types_is_text(have), printable = text || types_is_numeric(have);
	const char *literal = printable ? data_get_str(source, "literal.text") : NULL;
	if (literal && strlen(literal) <= QUOTED_MAX) {
		autofree char *whole = xasprintf("%s: '%s'", message, literal);
		return ast_new_call1("error", ast_new_string(whole));
	}
	if (!printable || !(ast_is(source, "COLUMN_REF") || ast_is(source, "SLOT")))
		return ast_new_call1("error", ast_new_string(message));
	autofree char *start = xasprintf("%s: '", message);
	json_t *value = ast_alias(json_deep_copy(source), "");
	value = text ? ast_new_call2("left", value, ast_new_int(QUOTED_MAX))
	             : ast_new_cast(value, "VARCHAR");
	return ast_new_call1("error",
	                     ast_new_function("concat", json_pack("[o,o,o]", ast_new_string(start),
	                                                          value, ast_new_string("'"))));
}

void plan_count_loss(json_t *value, const char *label, json_t *condition)
{
	if (condition)
		plan_become(value, ast_new_case(ast_new_call2("roost_count_loss",
		                                              ast_new_string(label), condition),
		                                ast_new_null(), ast_alias(json_copy(value), "")));
}

static json_t *any_rounded(const json_t *source, struct types_type have, const char *type)
{
	const struct types_type want = types_parse(type);
	if (!want.nested || want.kind == TYPES_DECIMAL256)
		return is_rounded(source, have, type);
	autofree char *from = NULL;
	json_t *given = as_nested(source, have, type, &from);
	json_t *n = given ? count_leaves(given, from, type, ROUNDED) : NULL;
	return n ? ast_new_compare("COMPARE_GREATERTHAN", n, ast_new_int(0)) : NULL;
}

void plan_assign_count(const json_t *source, json_t *converted, struct types_type have,
                       const char *column, const char *type, const char *declared, bool lenient)
{
	autofree char *unused = NULL;
	_cleanup_json_ json_t *value = ast_alias(json_copy(converted), "");
	json_t *lost =
		lenient ? plan_assign_lost(source, value, have, column, type, declared, &unused)
			: NULL;
	json_t *rounded = any_rounded(source, have, type);
	if (lost && rounded)
		rounded = ast_new_case(ast_new_not_null(value), rounded, ast_new_null());
	autofree char *changed = xasprintf(PLAN_ROUNDED_LABEL, column),
		      *invalid =
			      xasprintf("Invalid values that became NULL in column '%s'", column);
	plan_count_loss(converted, changed, rounded);
	plan_count_loss(converted, invalid, lost);
}
