#include "engine/planner/query/prune/file_tests.h"

#include "engine/common/formats/field_member.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"

enum { CONSTANTS_MAX = 2000, TYPE_TEXT_MAX = 256 };
#define SECOND ((int64_t)1000 * 1000)
#define DAY (86400 * SECOND)

/* A compared column, possibly inside a cast that preserves its order. */
struct side {
	size_t column;
	struct types_type type;
	/* `days` is true if a DATETIME is cast to a DATE. */
	bool zoned, days;
	bool years; /* True if year() of the column is compared. */
	/* The FIELD of the compared struct member, or NULL for a whole column. */
	const json_t *member;
};

/* Returns the FIELD of a column or of a struct member in an Iceberg table, or else NULL.
 * NOLINTNEXTLINE(misc-no-recursion): FIELD_DEPTH_MAX */
static const json_t *field_of(const struct plan_file_tester *p, const json_t *e, int depth,
                              size_t *ret_column)
{
	const char *relation = NULL, *name = NULL;
	/* A range in a named zone has a margin of a day, so it also holds for the column's copy in UTC. */
	if (ast_column(e, &relation, &name))
		name = plan_original_name(p->table, name);
	DATA_EACH(f, name ? p->lake->fields : NULL) {
		*ret_column = f_at;
		if (data_is(f, "name", name))
			return f;
	}
	const bool call = data_is(e, "function_name", "struct_extract") ||
	                  data_is(e, "function_name", "struct_extract_at");
	if (!p->lake->metadata || depth == FIELD_DEPTH_MAX ||
	    (!call && !data_is(e, "type", "STRUCT_EXTRACT")))
		return NULL;
	const json_t *outer = field_of(p, call ? ast_argument(e, 0) : data_get(e, "children.0"),
	                               depth + 1, ret_column),
		     *kids = data_is(outer, "kind", "struct") ? field_kids(outer) : NULL,
		     *key = call ? ast_argument(e, 1) : data_get(e, "children.1");
	int64_t at = 0;
	if (plan_constant(key, "STRING"))
		return field_by_name(kids, plan_constant(key, "STRING"));
	return ast_int(key, &at) ? json_array_get(kids, (size_t)at - 1) : NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
static bool side_of(const struct plan_file_tester *p, const json_t *e, struct side *ret)
{
	if (data_is(e, "function_name", "year") && ast_is(ast_argument(e, 0), "COLUMN_REF"))
		return !p->as_stored && side_of(p, ast_argument(e, 0), ret) &&
		       (ret->years = types_is_time(ret->type));
	if (ast_is(e, "CAST")) {
		_cleanup_buf_ struct buf text = BUF_INIT(TYPE_TEXT_MAX);
		if (ast_type_text(json_object_get(e, "type_expr"), &text) < 0 ||
		    !side_of(p, json_object_get(e, "child"), ret) || ret->years)
			return false;
		struct types_type to = types_parse(buf_cstr(&text));
		ret->days |= ret->type.kind == TYPES_DATETIME && to.kind == TYPES_DATE;
		return types_is_exact(to) ? types_is_exact(ret->type) && to.scale >= ret->type.scale
		                          : types_is_time(to) && types_is_time(ret->type);
	}
	size_t column = 0;
	const json_t *f = field_of(p, e, 0, &column);
	if (f)
		*ret = (struct side){ column, lake_type(f), data_is(f, "stored", "TIMESTAMPTZ"),
			              .member = ast_is(e, "COLUMN_REF") ? NULL : f };
	return f != NULL;
}

/* Returns the target type if e casts a string that is exactly a value of that type, or else the unknown type. */
static struct types_type type_of_literal(const json_t *e)
{
	_cleanup_buf_ struct buf name = BUF_INIT(TYPE_TEXT_MAX);
	const json_t *child = json_object_get(e, "child");
	if (!ast_is(e, "CAST") || !plan_constant(child, "STRING") ||
	    ast_type_text(json_object_get(e, "type_expr"), &name) < 0)
		return types_of(TYPES_UNKNOWN);
	const struct types_type type = types_parse(buf_cstr(&name));
	return datum_parse(type, data_str(data_get(child, "literal.text"))).known
	               ? type
	               : types_of(TYPES_UNKNOWN);
}

/* DuckDB reads a number with an exponent or too many digits as a DOUBLE. */
static bool is_exact_number(const json_t *e)
{
	const char *text = plan_constant(e, "NUMERIC");
	return text ? strlen(text) <= TYPES_DECIMAL_MAX && !strpbrk(text, "eE")
	            : plan_constant(e, "INTEGER") != NULL;
}

static bool is_literal(const json_t *e)
{
	return plan_constant(e, "STRING") || is_exact_number(e) ||
	       type_of_literal(e).kind != TYPES_UNKNOWN;
}

/* DuckDB reads a bare string as the column's type. */
static bool is_comparable(const json_t *e, struct types_type type)
{
	if (!ast_is(e, "CAST"))
		return plan_constant(e, "STRING") || (is_exact_number(e) && types_is_exact(type));
	const struct types_type has = type_of_literal(e);
	return has.kind == type.kind || (types_is_exact(has) && types_is_exact(type)) ||
	       (types_is_time(has) && types_is_time(type));
}

static struct datum constant(struct plan_file_tester *p, const json_t *e, struct types_type type)
{
	struct datum d = { .known = false };
	if (!e)
		return d;
	const json_t *written = ast_is(e, "CAST") ? json_object_get(e, "child") : e;
	const struct str text = data_str(data_get(written, "literal.text"));
	if (ast_is(written, "CONSTANT") && p->constants++ < CONSTANTS_MAX &&
	    is_comparable(e, type) && strlen(text.p) == text.len)
		d = datum_parse(type, text);
	p->undecided |= !d.known;
	return d.known ? d : (struct datum){ .known = false };
}

/* Returns the start of the year e + later, in the column's type. */
static struct datum start_of_year(const json_t *e, int later, struct types_type type)
{
	int64_t year = 0, days = 0;
	const bool known = e && ast_int(e, &year) && year > 0 && year < 9999 &&
	                   types_day_of(year + later, 1, 1, &days);
	return (struct datum){ .number = type.kind == TYPES_DATE ? days : days * DAY,
		               .known = known };
}

static struct lake_test range(struct plan_file_tester *p, const struct side *s, json_t *low,
                              json_t *high, bool strict)
{
	const json_t *zone = s->zoned ? json_object_get(p->table->lake, "zone") : NULL;
	int64_t east = json_integer_value(zone) * SECOND, unsure = json_is_string(zone) ? DAY : 0;
	struct lake_test t = { .kind = LAKE_RANGE, .column = s->column, .member = s->member };
	if (s->years) {
		t.low = start_of_year(low, strict, s->type);
		t.high = start_of_year(high, !strict, s->type);
		p->undecided |= (low && !t.low.known) || (high && !t.high.known);
		t.high.number--;
		strict = false;
	} else {
		t.low = constant(p, low, s->type);
		t.high = high == low ? t.low : constant(p, high, s->type);
	}
	if (s->type.kind == TYPES_VARCHAR || s->type.kind == TYPES_LARGEINT)
		return t;
	t.low.number += strict - east - unsure;
	t.high.number += (s->days ? DAY - 1 : 0) - strict - east + unsure;
	return t;
}

static struct lake_test compared(struct plan_file_tester *p, json_t *e)
{
	struct str type = str_of(ast_type(e));
	json_t *left = json_object_get(e, "left"), *right = json_object_get(e, "right");
	bool equal = str_eqs(type, "COMPARE_EQUAL"), less = str_starts(type, "COMPARE_LESS");
	struct side s;
	bool turned = !side_of(p, left, &s);
	if ((turned && !side_of(p, right, &s)) ||
	    (!equal && !less && !str_starts(type, "COMPARE_GREATER"))) {
		p->undecided = true;
		return (struct lake_test){ .kind = LAKE_ALL };
	}
	json_t *other = turned ? left : right;
	return range(p, &s, equal || less == turned ? other : NULL,
	             equal || less != turned ? other : NULL, str_ends(type, "THAN"));
}

/* The text before the first wildcard limits a LIKE, but does not decide it. */
static struct lake_test like(struct plan_file_tester *p, const json_t *e)
{
	const char *pattern = plan_constant(ast_argument(e, 1), "STRING");
	const size_t n = pattern ? strcspn(pattern, "%_\\") : 0;
	struct side s;
	p->undecided = true;
	if (!n || p->as_stored || !side_of(p, ast_argument(e, 0), &s) ||
	    s.type.kind != TYPES_VARCHAR)
		return (struct lake_test){ .kind = LAKE_ALL };
	return (struct lake_test){ .kind = LAKE_RANGE,
		                   .column = s.column,
		                   .member = s.member,
		                   .low = datum_parse(s.type, (struct str){ pattern, n }),
		                   .prefix = true };
}

/* NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
static struct lake_test test_of(struct plan_file_tester *p, json_t *e)
{
	json_t *kids = json_object_get(e, "children"), *first = json_array_get(kids, 0);
	struct str type = str_of(ast_type(e));
	struct lake_test t = { .kind = str_eqs(type, "CONJUNCTION_OR") ? LAKE_ANY : LAKE_ALL };
	struct side s;
	if (ast_is(e, "COMPARISON"))
		return compared(p, e);
	if (data_is(e, "function_name", "~~"))
		return like(p, e);
	if (str_eqs(type, "COMPARE_BETWEEN") && side_of(p, json_object_get(e, "input"), &s))
		return range(p, &s, json_object_get(e, "lower"), json_object_get(e, "upper"),
		             false);
	if (str_starts(type, "OPERATOR_IS_") && ast_is(first, "COLUMN_REF") &&
	    side_of(p, first, &s))
		return (struct lake_test){ .kind = str_ends(type, "IS_NULL") ? LAKE_NULL
			                                                     : LAKE_NOT_NULL,
			                   .column = s.column };
	if (str_eqs(type, "COMPARE_IN") && side_of(p, first, &s)) {
		t.kind = LAKE_ANY;
		for (size_t i = 1; i < json_array_size(kids); i++)
			vec_push(&t.kids, range(p, &s, json_array_get(kids, i),
			                        json_array_get(kids, i), false));
	}
	DATA_EACH(kid, ast_is(e, "CONJUNCTION") ? kids : NULL)
		vec_push(&t.kids, test_of(p, kid));
	p->undecided |= !t.kids.n;
	return t;
}

struct lake_test plan_file_test(struct plan_file_tester *t, const json_t *conditions,
                                json_t *undecided)
{
	struct lake_test all = { .kind = LAKE_ALL };
	DATA_EACH(e, conditions) {
		t->undecided = false;
		t->constants = t->as_stored ? t->constants : 0;
		vec_push(&all.kids, test_of(t, e));
		if (t->undecided && undecided)
			json_array_append(undecided, e);
	}
	return all;
}

static bool is_side(const void *tester, const json_t *e)
{
	return side_of(tester, e, &(struct side){ 0 });
}

json_t *plan_fold_file_constants(struct plan_pruner *p, const struct plan_file_tester *t, json_t *e)
{
	return plan_fold_constants(p, e, &(struct plan_folding){ is_side, is_literal, t });
}
