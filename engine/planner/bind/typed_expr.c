/* Expressions: where types meet. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "engine/planner/bind/bind.h"
#include "engine/planner/bind/fold.h"
#include "engine/planner/bind/prepared_date.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/typed_time.h"
#include "engine/planner/bind/typed_zone.h"
#include "engine/planner/bind/typed_trino.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/date_literal.h"
#include "engine/parser/ast/parameter.h"
#include "engine/parser/translate/macro.h"
#include "engine/common/sqlerr.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/convert_decimal256.h"
#include "engine/parser/ast/convert_sketch.h"
#include "engine/parser/ast/blame.h"
#include "engine/parser/ast/untyped.h"
#include "engine/planner/bind/typed_standard.h"
#include "engine/planner/bind/strict.h"
#include "engine/parser/ast/assign.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

static int refuse(struct typed *t, struct types_type a, struct types_type b)
{
	autofree char *left = bind_typed_shown(a), *right = bind_typed_shown(b);
	return err_set(
		t->err, SQL_ERR(1064),
		"Getting analyzing error. Detail message: types %s and %s cannot be matched.", left,
		right);
}

/* Whether DuckDB makes of two types by itself what it should. */
static bool meets_alike(struct types_type a, struct types_type b, struct types_type common)
{
	bool real = a.kind == TYPES_FLOAT || a.kind == TYPES_DOUBLE || b.kind == TYPES_FLOAT ||
	            b.kind == TYPES_DOUBLE;
	if (types_is_numeric(a) && types_is_numeric(b))
		return real || (common.kind != TYPES_DOUBLE && common.kind != TYPES_DECIMAL256);
	return types_is_time(a) && types_is_time(b);
}

static int unify(struct typed *t, enum types_use use, enum ast_trino mark, json_t *const *items,
                 size_t n, struct types_type *ret)
{
	autofree struct types_type *types = xcalloc(n + 1, sizeof(*types));
	for (size_t i = 0; i < n; i++) {
		int rc = bind_typed_value(t, items[i], &types[i]);
		if (rc < 0)
			return rc;
	}
	if (bind_standard_literals(t, use, items, types, n) < 0)
		return t->err->code;
	if (mark)
		(void)bind_trino_meet_as_reals(items, types, n);
	/* The check in CASE WHEN … THEN error() ELSE x END must not turn a TIME into text. */
	for (size_t i = 0; i < n && types_has_time(types[n - 1]); i++)
		if (data_is(items[i], "function_name", "error"))
			types[i] = types_of(TYPES_NULL);
	if (!bind_typed_common(t, use, types, n, ret))
		return refuse(t, types[0], types[n - 1]);
	if (bind_typed_stays_float(items, types, n, *ret))
		*ret = types_of(TYPES_FLOAT);
	bool alike = true;
	for (size_t i = 1; i < n; i++)
		alike = alike && meets_alike(types[0], types[i], *ret);
	for (size_t i = 0; i < n; i++) {
		bool exact = types_is_numeric(types[i]) && types_is_numeric(*ret) &&
		             ret->kind != TYPES_DOUBLE;
		if ((!alike && !exact) ||
		    (use == TYPES_ONE_COLUMN && bind_typed_needs_cast(types[i], *ret)))
			bind_convert_to_common(t, items[i], use, types[i], *ret);
	}
	return 0;
}

int bind_typed_unify(struct typed *t, enum types_use use, json_t *const *items, size_t n,
                     struct types_type *ret)
{
	return unify(t, use, AST_TRINO_NONE, items, n, ret);
}

/* == comparisons ============================================================================================= */
/* Whether compare() leaves every constant of the type as it is, beside an operand of the other. */
static bool is_value_independent(struct typed *t, enum types_use use, struct types_type type,
                                 struct types_type other)
{
	struct types_type common;
	if (types_is_numeric(type))
		return types_is_numeric(other) &&
		       bind_typed_common(t, use, (struct types_type[]){ type, other }, 2,
		                         &common) &&
		       meets_alike(type, other, common);
	if (types_is_time(other))
		return type.kind == TYPES_DATE || type.kind == other.kind;
	return other.kind == TYPES_VARCHAR && !other.origin.zone;
}

static struct types_type candidate_type(const json_t *e)
{
	const json_t *candidate = json_object_get(e, AST_CANDIDATE);
	return candidate ? types_parse(ast_str(candidate, "type")) : types_of(TYPES_UNKNOWN);
}

/* All or none: any other item would affect their common type. */
static void accept_parameters(struct typed *t, enum types_use use, json_t *const *items, size_t n,
                              struct types_type other)
{
	for (size_t i = 0; i < n; i++) {
		const struct types_type type = candidate_type(items[i]);
		if (type.kind == TYPES_UNKNOWN || !is_value_independent(t, use, type, other) ||
		    (types_is_numeric(type) && type.kind != candidate_type(items[0]).kind))
			return;
	}
	for (size_t i = 0; i < n; i++) {
		json_object_set(items[i], AST_PARAMETER,
		                data_get(items[i], AST_CANDIDATE ".number"));
		json_object_del(items[i], AST_CANDIDATE);
	}
}

/* Beside a date, DATE '2024-01-31' compares as its string does. The casts go only if all items then become parameters. */
static void unwrap_dates(struct typed *t, json_t *const *items, size_t n, struct types_type other)
{
	for (size_t i = 0; i < n; i++) {
		const json_t *e = items[i];
		const bool cast = ast_is(e, "CAST");
		const struct types_type type =
			candidate_type(cast ? json_object_get(e, "child") : e);
		if (!types_is_time(type) || !types_is_time(other))
			return;
		const struct types_type written =
			cast ? types_parse(data_text(e, "type_expr.type_name")) : type;
		if (!types_is_time(written) ||
		    !is_value_independent(t, TYPES_EQUAL, type, written) ||
		    !is_value_independent(t, TYPES_EQUAL, type, other))
			return;
	}
	for (size_t i = 0; i < n; i++)
		if (ast_is(items[i], "CAST"))
			plan_become(items[i], json_incref(json_object_get(items[i], "child")));
}

enum types_use bind_typed_use(const char *comparison)
{
	return strstr(comparison, "THAN") ? TYPES_ORDER : TYPES_EQUAL;
}

static bool folds(const struct typed *t)
{
	return !t->keeps_constants && !(t->catalog->overflow & BIND_AS_STORED);
}

/* Converts the bound operands of a comparison, whose types are x and y. */
static int match(struct typed *t, json_t *e, enum ast_trino mark, struct types_type x,
                 struct types_type y)
{
	const char *comparison = ast_type(e);
	json_t *a = json_object_get(e, "left"), *b = json_object_get(e, "right");
	json_t *const both[] = { a, b };
	const enum types_use use = bind_typed_use(comparison);
	struct types_type common;
	bind_take_type(a, &x, y);
	bind_take_type(b, &y, x);
	if (!bind_typed_common(t, use, (struct types_type[]){ x, y }, 2, &common))
		return refuse(t, x, y);
	if (common.kind == TYPES_DECIMAL256 &&
	    bind_typed_compare_exactly(use, comparison, both, (struct types_type[]){ x, y }, 2))
		return 0;
	if (common.kind == TYPES_TIME_STRING && use == TYPES_ORDER) {
		bind_time_order_with_strings(both, (struct types_type[]){ x, y }, 2);
		return 0;
	}
	if (!meets_alike(x, y, common)) {
		bind_convert_to_common(t, a, use, x, common);
		bind_convert_to_common(t, b, use, y, common);
	}
	bind_typed_make_comparable(a, use, common);
	bind_typed_make_comparable(b, use, common);
	bind_trino_compare(t, e, mark, common);
	return 0;
}

static int compare(struct typed *t, json_t *e)
{
	const enum ast_trino mark = ast_take_trino_mark(e);
	json_t *a = json_object_get(e, "left"), *b = json_object_get(e, "right");
	const enum types_use use = bind_typed_use(ast_type(e));
	struct types_type x, y;
	json_t *const both[] = { a, b };
	size_t dates = bind_count_prepared_dates(&a, 1);
	int rc = bind_typed_expr(t, a, &x);
	if (rc < 0)
		return rc;
	unwrap_dates(t, &b, 1, x);
	dates += bind_count_prepared_dates(&b, 1);
	if (folds(t) && !dates) /* A prepared date would compare with the literal as text. */
		bind_fold_before_typing(t, &b, 1, x);
	rc = bind_typed_expr(t, b, &y);
	if (rc < 0 ||
	    bind_compare_prepared_dates(t, use, both, (struct types_type[]){ x, y }, 2, dates))
		return rc;
	struct types_type types[] = { x, y };
	bind_zone_read_all(t, both, types, 2);
	if (bind_standard_literals(t, use, both, types, 2) < 0)
		return t->err->code;
	x = types[0];
	y = types[1];
	if (x.kind == TYPES_JSON && y.kind == TYPES_JSON) {
		plan_become(a, ast_new_call1("roost_json_key", json_copy(a)));
		plan_become(b, ast_new_call1("roost_json_key", json_copy(b)));
		return 0;
	}
	if (folds(t) && !bind_fold(t->q, b, &y, x))
		(void)bind_fold(t->q, a, &x, y);
	accept_parameters(t, use, &a, 1, y);
	accept_parameters(t, use, &b, 1, x);
	bind_typed_warn(t, a, x, y);
	bind_typed_warn(t, b, y, x);
	return match(t, e, mark, x, y);
}

json_t *bind_typed_equality(struct typed *t, json_t *a, struct types_type x, json_t *b,
                            struct types_type y)
{
	json_t *e = ast_new_compare("COMPARE_EQUAL", a, b);
	const bool strict = t->strict;
	bind_zone_read(t, a, x, y);
	bind_zone_read(t, b, y, x);
	t->strict = false;
	const int rc = match(t, e, AST_TRINO_NONE, x, y);
	t->strict = strict;
	assert(rc == 0);
	return e;
}

/* bind_take_type() leaves a date as a string, which needs its type before it can become a number. */
static void convert_member(struct typed *t, json_t *e, struct types_type from, struct types_type to)
{
	if (types_is_time(from) && types_is_numeric(to) && plan_constant(e, "STRING"))
		plan_convert(e, types_of(TYPES_VARCHAR), from);
	if (from.nested || to.kind == TYPES_TIME_STRING)
		bind_typed_merge(e, TYPES_IN, from, to);
	else
		bind_convert(t, e, from, to);
}

/* Beside a number or a string, folding changes the result, so a materialized view must fold as queries do. */
static void fold_mixed(struct typed *t, json_t **items, struct types_type *types, size_t n)
{
	bool mixed = false;
	for (size_t i = 1; i < n; i++)
		mixed |= !types_is_time(types[i]) && types[i].kind != TYPES_NULL;
	for (size_t i = 1; mixed && types_is_time(types[0]) && i < n; i++)
		if (bind_fold(t->q, items[i], &types[i], types[0]))
			bind_take_type(items[i], &types[i], types[0]);
}

/* If a string is sought among BOOLEANs, all strings of the list are compared as numbers. */
static void read_truths(json_t **items, struct types_type *types, size_t n)
{
	bool has_boolean = false;
	for (size_t i = 1; types[0].kind == TYPES_VARCHAR && i < n; i++)
		has_boolean |= types[i].kind == TYPES_BOOLEAN;
	for (size_t i = 0; has_boolean && i < n; i++)
		bind_read_truth(items[i], &types[i], types_of(TYPES_BOOLEAN));
}

/* x IN (a, b…): one type for all; x BETWEEN a AND b as well. */
static int members(struct typed *t, enum types_use use, json_t **items, size_t n,
                   struct types_type *ret)
{
	autofree struct types_type *types = xcalloc(n + 1, sizeof(*types));
	struct types_type common;
	bool alike = true;
	size_t dates = bind_count_prepared_dates(items, 1);
	int rc = bind_typed_expr(t, items[0], &types[0]);
	if (rc == 0)
		unwrap_dates(t, items + 1, n - 1, types[0]);
	dates += bind_count_prepared_dates(items + 1, n - 1);
	if (rc == 0 && folds(t) && !dates)
		bind_fold_before_typing(t, items + 1, n - 1, types[0]);
	for (size_t i = 1; rc == 0 && i < n; i++)
		rc = bind_typed_expr(t, items[i], &types[i]);
	if (rc < 0 || bind_compare_prepared_dates(t, use, items, types, n, dates))
		return rc;
	bind_zone_read_all(t, items, types, n);
	if (bind_standard_literals(t, use, items, types, n) < 0)
		return t->err->code;
	accept_parameters(t, use, items + 1, n - 1, types[0]);
	for (size_t i = 1; i < n; i++) {
		if (folds(t))
			(void)bind_fold(t->q, items[i], &types[i], types[0]);
		bind_typed_warn(t, items[0], types[0], types[i]);
		bind_typed_warn(t, items[i], types[i], types[0]);
		bind_take_type(items[i], &types[i], types[0]);
	}
	read_truths(items, types, n);
	bind_take_time(items[0], types, n);
	if (!t->keeps_constants && !folds(t))
		fold_mixed(t, items, types, n);
	if (!bind_typed_common(t, use, types, n, &common))
		return refuse(t, types[0], types[n - 1]);
	*ret = common;
	for (size_t i = 1; i < n; i++)
		alike = alike &&
		        (meets_alike(types[0], types[i], common) || types[i].kind == TYPES_NULL ||
		         (!common.nested && common.kind != TYPES_DECIMAL256 &&
		          types[i].kind == types[0].kind));
	if (common.kind == TYPES_DECIMAL256 &&
	    bind_typed_compare_exactly(use, NULL, items, types, n))
		return 0;
	if (common.kind == TYPES_TIME_STRING && use == TYPES_BETWEEN) {
		bind_time_order_with_strings(items, types, n);
		return 0;
	}
	for (size_t i = 0; !alike && i < n; i++)
		convert_member(t, items[i], types[i], common);
	for (size_t i = 0; i < n; i++)
		bind_typed_make_comparable(items[i], use, common);
	return 0;
}

static int between(struct typed *t, json_t *e)
{
	json_t *items[] = { json_object_get(e, "input"), json_object_get(e, "lower"),
		            json_object_get(e, "upper") };
	int rc = members(t, TYPES_BETWEEN, items, ARRAY_LEN(items), &(struct types_type){ 0 });
	if (rc == 0)
		sql_evaluate_once(e, items, ARRAY_LEN(items));
	return rc;
}

/* x[k], x.name */
static int part(struct typed *t, json_t *e, json_t *const *items, struct types_type *ret)
{
	struct types_type of, key;
	int rc = bind_typed_expr(t, items[0], &of);
	if (rc == 0)
		rc = bind_typed_expr(t, items[1], &key);
	if (rc == 0)
		bind_time_subscript(t, of, items[1], key);
	if (rc == 0 && bind_typed_shape(of) == TYPES_ARRAY)
		bind_typed_shorten_sum(t, items[1], key);
	if (rc == 0 && key.kind == TYPES_LARGEINT && bind_typed_shape(of) == TYPES_ARRAY)
		plan_convert_exactly(items[1], key, types_of(TYPES_BIGINT));
	*ret = bind_typed_field(t, of, items[1]);
	if (rc == 0 && ret->kind == TYPES_UNKNOWN && !ret->nested)
		*ret = bind_typed_item(t, of);
	if (rc == 0)
		bind_typed_by_place(e, items, of);
	return rc;
}

/* The values that have replaced a subquery (policy/template.c) are converted as its column would be. */
static enum types_use take_list_use(json_t *e)
{
	return json_object_del(e, "from_subquery") == 0 ? TYPES_EQUAL : TYPES_IN;
}

static int operator(struct typed *t, json_t *e, struct types_type *ret)
{
	const enum ast_trino mark = ast_take_trino_mark(e);
	const char *type = ast_type(e);
	json_t *children = json_object_get(e, "children");
	size_t n = json_array_size(children);
	autofree json_t **items = xcalloc(n + 1, sizeof(json_t *));
	for (size_t i = 0; i < n; i++)
		items[i] = json_array_get(children, i);
	if (strcmp(type, "OPERATOR_COALESCE") == 0)
		return unify(t, TYPES_ONE_COLUMN, mark, items, n, ret);
	if (strcmp(type, "OPERATOR_TRY") == 0) { /* without checks, a failed conversion is NULL */
		plan_become(e, json_incref(items[0]));
		const int rc = bind_typed_value(t, e, ret);
		(void)plan_tolerate_short_years(e);
		return rc;
	}
	if (strstr(type, "EXTRACT") && n == 2)
		return part(t, e, items, ret);
	*ret = types_of(strstr(type, "CONSTRUCTOR")              ? TYPES_UNKNOWN
	                : strcmp(type, "GROUPING_FUNCTION") == 0 ? TYPES_BIGINT
	                                                         : TYPES_BOOLEAN);
	bool in = strcmp(type, "COMPARE_IN") == 0 || strcmp(type, "COMPARE_NOT_IN") == 0;
	if (strcmp(type, "OPERATOR_NOT") == 0)
		return bind_typed_condition(t, items[0]);
	if (bind_is_one_of(type, "OPERATOR_IS_NULL OPERATOR_IS_NOT_NULL GROUPING_FUNCTION")) {
		for (size_t i = 0; i < n; i++)
			if (bind_typed_value(t, items[i], &(struct types_type){ 0 }) < 0)
				return t->err->code;
		return 0;
	}
	struct types_type common = { 0 };
	int rc = in ? members(t, take_list_use(e), items, n, &common) : bind_typed_all(t, children);
	if (rc == 0 && mark && common.nested && common.kind != TYPES_DECIMAL256)
		bind_trino_in_list(e, common);
	else if (rc == 0 && in)
		sql_evaluate_once(e, items, n);
	return rc;
}

/* == the others ============================================================================================== */
static int cases(struct typed *t, json_t *e, struct types_type *ret)
{
	json_t *checks = json_object_get(e, "case_checks"), *last = json_object_get(e, "else_expr");
	size_t n = json_array_size(checks);
	autofree json_t **results = xcalloc(n + 2, sizeof(json_t *));
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < n; i++) {
		rc = bind_typed_condition(t,
		                          json_object_get(json_array_get(checks, i), "when_expr"));
		results[i] = json_object_get(json_array_get(checks, i), "then_expr");
	}
	if (json_is_object(last))
		results[n++] = last;
	return rc < 0 ? rc : unify(t, TYPES_ONE_COLUMN, ast_take_trino_mark(e), results, n, ret);
}

const struct types_type *bind_typed_column(const struct typed *t, const json_t *e)
{
	const char *relation, *name;
	if (!ast_column(e, &relation, &name)) {
		relation = "";
		name = json_string_value(json_array_get(json_object_get(e, "column_names"), 0));
	}
	autofree char *key = xasprintf("%s.%s", relation, name ? name : "");
	return map_get(t->columns, key);
}

static struct types_type column(struct typed *t, json_t *e)
{
	const struct types_type *known = bind_typed_column(t, e);
	bind_check_column(t, e, known);
	if (known && known->kind == TYPES_TIME_STRING) {
		plan_convert(e, *known, types_of(TYPES_TIME));
		return types_of(TYPES_TIME);
	}
	return known ? *known : types_of(TYPES_UNKNOWN);
}

static struct types_type constant(json_t *e)
{
	static const struct {
		const char *kind;
		enum types_kind type;
	} kinds[] = { { "STRING", TYPES_VARCHAR },
		      { "BOOLEAN", TYPES_BOOLEAN },
		      { "NULL_LITERAL", TYPES_NULL },
		      { "HEX", TYPES_VARBINARY } };
	const json_t *literal = json_object_get(e, "literal");
	if (json_object_del(e, AST_UNTYPED) == 0 && plan_constant(e, "STRING"))
		return (struct types_type){ .kind = TYPES_VARCHAR, .origin.untyped = true };
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if (strcmp(ast_str(literal, "kind"), kinds[i].kind) == 0)
			return types_of(kinds[i].type);
	}
	return bind_typed_number(e);
}

int bind_typed_all(struct typed *t, json_t *v)
{
	struct types_type type;
	int rc = 0;
	if (json_is_object(v) && !*ast_class(v))
		return bind_typed_all(t, json_object_get(v, "expression"));
	if (json_is_object(v) && (rc = bind_typed_expr(t, v, &type)) == 0)
		(void)bind_time_as_text(t, v, type);
	for (size_t i = 0; rc == 0 && i < json_array_size(v); i++)
		rc = bind_typed_all(t, json_array_get(v, i));
	return rc;
}

int bind_typed_condition(struct typed *t, json_t *e)
{
	struct types_type type = { 0 };
	int rc = json_is_object(e) ? bind_typed_expr(t, e, &type) : 0;
	bind_standard_literal(e, &type, types_of(TYPES_BOOLEAN));
	if (rc == 0 &&
	    (types_is_text(type) || type.kind == TYPES_DECIMAL256 || types_is_time(type)))
		bind_convert(t, e, type, types_of(TYPES_BOOLEAN));
	return rc;
}

static int conjunction(struct typed *t, json_t *e)
{
	const bool is_nested = t->defers_failure, had_invalid_operand = t->has_invalid_operand;
	int rc = 0;
	t->defers_failure = true;
	DATA_EACH(part, json_object_get(e, "children"))
		rc = rc < 0 ? rc : bind_typed_condition(t, part);
	t->defers_failure = is_nested;
	if (rc == 0 && t->has_invalid_operand && !had_invalid_operand)
		bind_typed_excuse(t, e);
	return rc;
}

int bind_typed_expr(struct typed *t, json_t *e, struct types_type *ret)
{
	int rc = bind_typed_value(t, e, ret);
	if (rc == 0)
		*ret = plan_sketch_to_array(e, *ret);
	return rc;
}

static int predicate(struct typed *t, json_t *e, struct types_type *ret)
{
	*ret = types_of(TYPES_BOOLEAN);
	bind_split_between(e);
	if (ast_is(e, "COMPARISON"))
		return compare(t, e);
	if (ast_is(e, "CONJUNCTION"))
		return conjunction(t, e);
	return ast_is(e, "BETWEEN") ? between(t, e) : 0;
}

static int value(struct typed *t, json_t *e, struct types_type *ret)
{
	const char *class = ast_class(e); /* freed when a branch rewrites e */
	*ret = types_of(TYPES_UNKNOWN);
	t->has_unchecked_date |= ast_invalid_date(e) != NULL;
	if (strcmp(class, "COLUMN_REF") == 0)
		*ret = column(t, e);
	else if (strcmp(class, "CONSTANT") == 0)
		*ret = constant(e);
	else if (strcmp(class, "SLOT") == 0)
		*ret = types_parse(ast_str(e, "value_type"));
	else if (strcmp(class, "ARGUMENT") == 0)
		*ret = bind_typed_argument(t, e);
	else if (strcmp(class, "CALL") == 0)
		return bind_typed_body(t, e, ret);
	else if (strncmp(ast_str(e, "function_name"), "trino_", 6) == 0)
		return bind_typed_trino(t, e, ret);
	else if (strcmp(class, "FUNCTION") == 0 || strcmp(class, "WINDOW") == 0)
		return bind_typed_call(t, e, ret);
	else if (strcmp(class, "OPERATOR") == 0)
		return operator(t, e, ret);
	else if (strcmp(class, "CASE") == 0)
		return cases(t, e, ret);
	else if (strcmp(class, "CAST") == 0)
		return bind_typed_cast(t, e, ret);
	else if (strcmp(class, "SUBQUERY") == 0)
		return bind_typed_subquery(t, e, ret);
	else if (strcmp(class, "LAMBDA") == 0)
		return bind_typed_expr(t, json_object_get(e, "expr"), ret);
	else
		return predicate(t, e, ret);
	return 0;
}

int bind_typed_value(struct typed *t, json_t *e, struct types_type *ret)
{
	const bool widens = t->widens_decimals, strict = t->strict;
	if (t->catalog->strict && bind_take_lenient(e))
		t->strict = false;
	t->widens_decimals = widens && !bind_is_group_key(t->ordinary_keys, e);
	const enum typed_place place = t->place;
	t->place = bind_typed_place(e, place);
	const json_t *choice = t->choice;
	const bool defers = t->defers_failure, had_invalid_operand = t->has_invalid_operand;
	t->choice = ast_is(e, "CASE") || data_is(e, "function_name", "if") ? e : choice;
	t->defers_failure = defers || t->choice;
	int rc = bind_typed_dialect(t, e, ret, value);
	t->choice = choice;
	t->defers_failure = defers;
	if (rc == 0 && t->has_invalid_operand && !had_invalid_operand)
		bind_typed_excuse_branch(t, e);
	const int blamed = ast_blame(e, t->err, t->has_invalid_operand ? t->err->code : rc);
	rc = t->defers_failure ? rc : blamed;
	t->place = place;
	t->widens_decimals = widens;
	t->strict = strict;
	if (rc == 0 && t->probes)
		bind_typed_probe(t, e, *ret);
	return rc;
}
