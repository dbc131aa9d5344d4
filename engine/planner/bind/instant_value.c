#include "engine/planner/bind/instant_value.h"

#include "engine/common/formats/field.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/packed.h"
#include "engine/parser/functions/definition.h"
#include "engine/planner/bind/instant_operand.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/query/choices.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"

/* NOLINTBEGIN(misc-no-recursion): AST_DEPTH_MAX */

struct column {
	struct instant_value value, written; /* The second applies under `is_written`. */
	size_t utc; /* The position of its UTC form, or 0 until that is needed. */
};

struct relation {
	json_t *node, *names;
	VEC(struct column) columns;
};

static void relation_free(void *relation)
{
	struct relation *r = relation;
	vec_free(&r->columns);
	free(r);
}

void bind_instants_init(struct instants *in, struct plan_query *q, const char *zone)
{
	*in = (struct instants){
		.q = q, .zone = zone, .relations = map_new(relation_free), .aliases = json_object()
	};
}

void bind_instants_release(struct instants *in)
{
	map_free(in->relations);
	json_decref(in->aliases);
}

/* == queries ================================================================================================= */
json_t *bind_instant_parts(const json_t *node)
{
	static const char *const sides[] = { "left", "right" };
	json_t *parts = json_array();
	json_array_extend(parts, json_object_get(node, "children"));
	for (size_t i = 0; i < ARRAY_LEN(sides); i++)
		if (json_is_object(json_object_get(node, sides[i])))
			json_array_append(parts, json_object_get(node, sides[i]));
	return parts;
}

static bool is_values(const json_t *node)
{
	return data_is(node, "type", "EXPRESSION_LIST");
}

size_t bind_instant_width(const json_t *node)
{
	if (is_values(node))
		return json_array_size(data_get(node, "values.0"));
	_cleanup_json_ json_t *parts = bind_instant_parts(node);
	return json_array_size(parts) ? bind_instant_width(json_array_get(parts, 0))
	                              : json_array_size(json_object_get(node, "select_list"));
}

bool bind_instant_is_distinct(const json_t *node)
{
	if (data_is(node, "type", "SET_OPERATION_NODE"))
		return !data_is(node, "setop_type", "UNION") ||
		       !data_get_bool(node, "setop_all", false);
	DATA_EACH(modifier, json_object_get(node, "modifiers"))
		if (data_is(modifier, "type", "DISTINCT_MODIFIER") &&
		    !data_get(modifier, "distinct_on_targets.0"))
			return true;
	return false;
}

/* The result shares the relations of `in`. */
static struct instants as_written(const struct instants *in, bool is_written)
{
	struct instants same = *in;
	same.is_written = is_written;
	return same;
}

/* A converted time is grouped and deduplicated as a local time, so its instant ends there. */
static bool has_keys(const json_t *node)
{
	return bind_instant_is_distinct(node) || data_get(node, "group_expressions.0");
}

static const char *column_prefix(const struct relation *r)
{
	return is_values(r->node) ? "col" : "c";
}

void bind_instant_add_relation(struct instants *in, const char *name, json_t *node, json_t *names)
{
	struct relation *r = xcalloc(1, sizeof(*r));
	*r = (struct relation){ .node = node, .names = names };
	const struct instants written = as_written(in, true);
	for (size_t i = 0, n = bind_instant_width(node); i < n; i++)
		vec_push(&r->columns,
		         ((struct column){ .value = bind_instant_of_column(in, node, i),
		                           .written = bind_instant_of_column(&written, node, i) }));
	map_put(in->relations, name, r);
}

/* Returns NULL for a column of a scan or of a table function. */
static struct column *derived_column(const struct instants *in, const char *relation,
                                     const char *name, struct relation **ret_relation)
{
	const char *entry = json_string_value(json_object_get(in->aliases, relation));
	struct relation *r = map_get(in->relations, entry ? entry : relation);
	uint64_t at = 0;
	if (!r || !str_starts(str_of(name), column_prefix(r)) ||
	    str_to_u64(str_of(name + strlen(column_prefix(r))), &at) < 0 || at >= r->columns.n)
		return NULL;
	*ret_relation = r;
	return &r->columns.v[at];
}

/* == values ================================================================================================== */
static struct instant_value of_kind(enum instant_kind kind)
{
	return (struct instant_value){ .kind = kind };
}

static struct instant_value of_field(const json_t *field)
{
	if (plan_has_instants(field))
		return (struct instant_value){ INSTANT_ALWAYS, field_kids(field) ? field : NULL };
	return of_kind(types_is_time(types_parse(data_text(field, "type"))) ? INSTANT_LOCAL
	                                                                    : INSTANT_NEVER);
}

static struct instant_value of_column(const struct instants *in, const char *relation,
                                      const char *name)
{
	struct relation *r = NULL;
	const struct column *c = derived_column(in, relation, name, &r);
	if (c)
		return in->is_written ? c->written : c->value;
	const struct plan_scan *s = plan_query_find(in->q, relation);
	if (!s)
		return of_kind(INSTANT_NEVER);
	const json_t *field = field_by_name(field_kids(s->table->lake), name);
	if (plan_keeps_instants(s->table, field))
		return of_field(field);
	return of_kind(types_is_time(types_parse(plan_column_type(s->table, name)))
	                       ? INSTANT_LOCAL
	                       : INSTANT_NEVER);
}

/* Returns the value of an expression or column that takes each row from a or b. */
static struct instant_value either(struct instant_value a, struct instant_value b)
{
	if (a.kind <= INSTANT_LOCAL && b.kind <= INSTANT_LOCAL)
		return a.kind < b.kind ? a : b;
	if (a.kind > INSTANT_LOCAL && b.kind > INSTANT_LOCAL &&
	    !plan_has_same_instants(a.nested, b.nested))
		return of_kind(INSTANT_NEVER);
	const bool whole = (a.kind == INSTANT_LOCAL || a.kind == INSTANT_ALWAYS) &&
	                   (b.kind == INSTANT_LOCAL || b.kind == INSTANT_ALWAYS);
	return (struct instant_value){ whole ? INSTANT_ALWAYS : INSTANT_PARTLY,
		                       a.nested ? a.nested : b.nested };
}

static bool is_coalesce(const json_t *e)
{
	return data_is(e, "type", "OPERATOR_COALESCE");
}

static struct instant_value of_choice(const struct instants *in, const json_t *e,
                                      const json_t *choices)
{
	struct instant_value all = of_kind(INSTANT_LOCAL);
	DATA_EACH(choice, choices) {
		/* A NULL in the UTC form would choose a later operand. */
		if (is_coalesce(e) && (all.kind == INSTANT_NEVER || all.kind == INSTANT_PARTLY))
			return of_kind(INSTANT_NEVER);
		const struct instant_value one = bind_instant_of(in, choice),
					   both = either(all, one);
		if (one.kind > INSTANT_LOCAL && both.kind == INSTANT_NEVER)
			return both;
		all = both;
	}
	return all;
}

/* Returns the operand of a conversion that leaves a DATETIME as it is, or NULL. */
static json_t *unconverted(const json_t *e)
{
	if (ast_is(e, "CAST") &&
	    types_parse(data_text(e, "type_expr.type_name")).kind == TYPES_DATETIME)
		return json_object_get(e, "child");
	return data_is(e, "function_name", "roost_moment") ? ast_argument(e, 0) : NULL;
}

bool bind_is_fixed_unit(struct str unit)
{
	unit.len -= str_ends(unit, "s") || str_ends(unit, "S");
	return str_caseeqs(unit, "hour") || str_caseeqs(unit, "minute") ||
	       str_caseeqs(unit, "second") || str_caseeqs(unit, "millisecond") ||
	       str_caseeqs(unit, "microsecond");
}

static struct str unit_of(const json_t *truncation)
{
	return str_of(plan_constant(ast_argument(truncation, 0), "STRING"));
}

/* Returns whether e is the start of a time_slice() that lies within one hour of the clock. */
static bool is_short_slice(const json_t *e)
{
	const char *unit = plan_constant(ast_argument(e, 2), "STRING");
	int64_t n = 0;
	if (!data_is(e, "function_name", "roost_slice") || !ast_int(ast_argument(e, 1), &n) ||
	    n < 1 || !data_is(ast_argument(e, 3), "literal.text", "floor"))
		return false;
	if (str_eqs(str_of(unit), "hours"))
		return n == 1;
	return str_eqs(str_of(unit), "minutes") ? 60 % n == 0
	                                        : str_eqs(str_of(unit), "seconds") && 3600 % n == 0;
}

/* Returns the call of date_trunc() to a fixed unit that e is, also in Trino's translation; or NULL. */
static const json_t *truncation_of(const json_t *e)
{
	if (data_is(e, "function_name", "trino_like"))
		e = ast_argument(e, 0);
	return data_is(e, "function_name", "date_trunc") && bind_is_fixed_unit(unit_of(e)) ? e
	                                                                                   : NULL;
}

/* Returns operand i of s.name or a[index], also in Trino's translation; or NULL for another expression. */
static json_t *member_operand(const json_t *e, size_t i)
{
	if (data_is(e, "function_name", "trino_if") &&
	    data_is(ast_argument(e, 1), "literal.text", "subscript"))
		e = ast_argument(e, 3);
	if (bind_is_one_of(ast_type(e), "STRUCT_EXTRACT ARRAY_EXTRACT"))
		return json_array_get(json_object_get(e, "children"), i);
	return data_is(e, "function_name", "struct_extract") ? ast_argument(e, i) : NULL;
}

static struct instant_value of_member(const struct instants *in, const json_t *e)
{
	const struct instant_value outer = bind_instant_of(in, member_operand(e, 0));
	const char *name = plan_constant(member_operand(e, 1), "STRING");
	const json_t *kids = field_kids(outer.nested), *first = json_array_get(kids, 0);
	if (outer.kind != INSTANT_ALWAYS)
		return of_kind(INSTANT_NEVER);
	if (data_is(outer.nested, "kind", "list"))
		return of_field(first);
	/* In the copy of a map, a key that is an instant has changed. */
	if (data_is(outer.nested, "kind", "map") && !plan_has_instants(first))
		return of_field(json_array_get(kids, 1));
	return name && data_is(outer.nested, "kind", "struct") ? of_field(field_by_name(kids, name))
	                                                       : of_kind(INSTANT_NEVER);
}

static bool is_from_utc(const struct instants *in, const json_t *e)
{
	return data_is(e, "function_name", PLAN_SHIFT_ZONE) &&
	       data_is(ast_argument(e, 1), "literal.text", "UTC") &&
	       data_is(ast_argument(e, 2), "literal.text", in->zone);
}

static bool is_time(const json_t *e)
{
	const struct plan_defined *f = plan_defined(plan_function_of(e));
	return data_is(e, "literal.kind", "NULL_LITERAL") || bind_literal_is_local_time(e) ||
	       (ast_is(e, "CAST") &&
	        types_is_time(types_parse(data_text(e, "type_expr.type_name")))) ||
	       (f && (types_is_time(f->result.type) || f->result.generic == PLAN_TYPE_ANY_DATE));
}

static bool is_interval(const json_t *e)
{
	const struct plan_defined *f = plan_defined(plan_function_of(e));
	return f && f->result.type.kind == TYPES_INTERVAL;
}

/* Returns whether e moves a time by an interval, or is the least or greatest of several times. */
static bool is_made_of_time(const struct instants *in, const json_t *e)
{
	const char *name = ast_str(e, "function_name");
	if (!bind_is_one_of(name, "min max") &&
	    !(bind_is_one_of(name, "+ -") && is_interval(ast_argument(e, 1))))
		return false;
	const struct instant_value operand = bind_instant_of(in, ast_argument(e, 0));
	return operand.kind == INSTANT_LOCAL || bind_is_instant(operand);
}

struct instant_value bind_instant_of(const struct instants *in, const json_t *e)
{
	const char *relation = NULL, *name = NULL;
	if (ast_column(e, &relation, &name))
		return of_column(in, relation, name);
	if (is_from_utc(in, e) || (in->is_written && bind_instant_is_converted(in, e)))
		return of_kind(INSTANT_ALWAYS);
	if (truncation_of(e) &&
	    bind_is_instant(bind_instant_of(in, ast_argument(truncation_of(e), 1))))
		return of_kind(INSTANT_ALWAYS);
	if (is_short_slice(e) && bind_is_instant(bind_instant_of(in, ast_argument(e, 0))))
		return of_kind(INSTANT_ALWAYS);
	if (member_operand(e, 1))
		return of_member(in, e);
	if (unconverted(e)) {
		const struct instant_value inner = bind_instant_of(in, unconverted(e));
		return inner.kind > INSTANT_LOCAL && !inner.nested ? inner : of_kind(INSTANT_LOCAL);
	}
	_cleanup_json_ json_t *choices = plan_choices_of(e);
	if (json_array_size(choices))
		return of_choice(in, e, choices);
	return of_kind(is_time(e) || is_made_of_time(in, e) ? INSTANT_LOCAL : INSTANT_NEVER);
}

/* Only writes take instants from VALUES. */
static struct instant_value of_values(const struct instants *in, const json_t *list, size_t i)
{
	DATA_EACH(row, in->is_written ? json_object_get(list, "values") : NULL)
		if (json_array_get(row, i) &&
		    bind_is_instant(bind_instant_of(in, json_array_get(row, i))))
			return of_kind(INSTANT_PARTLY);
	return of_kind(INSTANT_NEVER);
}

struct instant_value bind_instant_of_column(const struct instants *in, const json_t *node, size_t i)
{
	if (is_values(node))
		return of_values(in, node, i);
	if (in->is_written && has_keys(node)) {
		const struct instants plain = as_written(in, false);
		return bind_instant_of_column(&plain, node, i);
	}
	_cleanup_json_ json_t *parts = bind_instant_parts(node);
	struct instant_value all = of_kind(INSTANT_LOCAL);
	if (i >= bind_instant_width(node))
		return of_kind(INSTANT_NEVER);
	if (!json_array_size(parts))
		all = bind_instant_of(in, json_array_get(json_object_get(node, "select_list"), i));
	DATA_EACH(part, parts) {
		const struct instant_value one = bind_instant_of_column(in, part, i);
		all = either(all, one);
		/* INTERSECT and EXCEPT compare an instant with a local time as `=` does. */
		if (one.kind > INSTANT_LOCAL ? all.kind == INSTANT_NEVER
		                             : !data_is(node, "setop_type", "UNION"))
			return of_kind(INSTANT_NEVER);
	}
	/* As a further key, its UTC form would separate equal values. */
	return all.kind == INSTANT_PARTLY && has_keys(node) ? of_kind(INSTANT_NEVER) : all;
}

/* == UTC ===================================================================================================== */
json_t *bind_instant_from_utc(const struct instants *in, json_t *utc)
{
	return plan_shift_zone(utc, "UTC", in->zone);
}

static json_t *copy_of(const json_t *e)
{
	return ast_alias(json_deep_copy(e), "");
}

static json_t *utc_of_column(struct instants *in, const char *relation, const char *name)
{
	struct relation *r = NULL;
	struct column *c = derived_column(in, relation, name, &r);
	if (!c)
		return ast_new_column(
			relation, plan_copy_name(plan_query_find(in->q, relation)->table, name));
	if (!c->utc) {
		c->utc = bind_instant_append_utc(in, r->node, (size_t)(c - r->columns.v));
		(void)json_array_append_new(r->names, json_sprintf("c%zu", c->utc));
	}
	autofree char *column = xasprintf("%s%zu", column_prefix(r), c->utc);
	return ast_new_column(relation, column);
}

/* Returns the minutes or the seconds of a time as an interval. */
static json_t *field_as_interval(const char *field, const json_t *time)
{
	autofree char *constructor = xasprintf("to_%ss", field);
	return ast_new_call1(constructor,
	                     ast_new_cast(ast_new_call1(field, copy_of(time)), "INTEGER"));
}

/* A zone's offset has whole minutes, but not always whole hours. */
static json_t *utc_of_hour(struct instants *in, const json_t *time)
{
	json_t *utc =
		ast_new_call2("date_trunc", ast_new_string("minute"), bind_instant_utc(in, time));
	return ast_new_operator("-", utc, field_as_interval("minute", time));
}

static json_t *utc_of_truncation(struct instants *in, const json_t *call)
{
	const json_t *time = ast_argument(call, 1);
	if (str_caseeqs(unit_of(call), "hour"))
		return utc_of_hour(in, time);
	return ast_new_call2("date_trunc", copy_of(ast_argument(call, 0)),
	                     bind_instant_utc(in, time));
}

static json_t *utc_of_slice(struct instants *in, const json_t *slice)
{
	json_t *utc = ast_new_operator("+", utc_of_hour(in, ast_argument(slice, 0)),
	                               field_as_interval("minute", slice));
	return ast_new_operator("+", utc, field_as_interval("second", slice));
}

json_t *bind_instant_utc(struct instants *in, const json_t *e)
{
	const char *relation = NULL, *name = NULL;
	const enum instant_kind kind = bind_instant_of(in, e).kind;
	if (kind == INSTANT_NEVER || data_is(e, "literal.kind", "NULL_LITERAL"))
		return ast_new_null();
	if (kind == INSTANT_LOCAL)
		return plan_shift_zone(ast_new_cast(copy_of(e), "TIMESTAMP"), in->zone, "UTC");
	if (ast_column(e, &relation, &name))
		return utc_of_column(in, relation, name);
	if (is_from_utc(in, e))
		return copy_of(ast_argument(e, 0));
	if (bind_instant_is_converted(in, e))
		return bind_instant_utc_of_converted(in, e);
	if (unconverted(e))
		return bind_instant_utc(in, unconverted(e));
	if (truncation_of(e))
		return utc_of_truncation(in, truncation_of(e));
	if (is_short_slice(e))
		return utc_of_slice(in, e);
	json_t *utc = copy_of(e);
	_cleanup_json_ json_t *operands = member_operand(utc, 0)
	                                          ? json_pack("[O]", member_operand(utc, 0))
	                                          : plan_choices_of(utc);
	DATA_EACH(operand, operands)
		plan_become(operand, bind_instant_utc(in, operand));
	return utc;
}

json_t *bind_instant_add_recursion(struct instants *in, const char *name, json_t *first,
                                   json_t *names)
{
	bind_instant_add_relation(in, name, first, names);
	struct relation *r = map_get(in->relations, name);
	json_t *positions = json_array();
	for (size_t i = 0; i < r->columns.n; i++) {
		autofree char *column = xasprintf("c%zu", i);
		if (!bind_is_instant(r->columns.v[i].value)) {
			r->columns.v[i].value = r->columns.v[i].written = of_kind(INSTANT_NEVER);
			continue;
		}
		json_decref(utc_of_column(in, name, column));
		json_array_append_new(positions, json_integer((json_int_t)i));
	}
	return positions;
}

/* The new column of a packed list reads the same cells. */
static void append_to_values(struct instants *in, const json_t *list, size_t i)
{
	json_t *packed = json_object_get(list, AST_PACKED);
	(void)json_array_append(packed, json_array_get(packed, i));
	DATA_EACH(row, json_object_get(list, "values")) {
		const json_t *cell = json_array_get(row, i);
		json_array_append_new(row, bind_is_instant(bind_instant_of(in, cell))
		                                   ? bind_instant_utc(in, cell)
		                                   : ast_new_null());
	}
}

size_t bind_instant_append_utc(struct instants *in, json_t *node, size_t i)
{
	if (in->is_written && has_keys(node)) {
		struct instants plain = as_written(in, false);
		return bind_instant_append_utc(&plain, node, i);
	}
	_cleanup_json_ json_t *parts = bind_instant_parts(node);
	json_t *items = json_object_get(node, "select_list");
	const size_t at = bind_instant_width(node);
	if (is_values(node))
		append_to_values(in, node, i);
	if (bind_instant_of_column(in, node, i).kind == INSTANT_NEVER)
		i = SIZE_MAX;
	DATA_EACH(part, parts)
		(void)bind_instant_append_utc(in, part, i);
	autofree char *name = xasprintf("c%zu", at);
	if (items)
		json_array_append_new(
			items,
			ast_alias(i == SIZE_MAX ? ast_new_null()
		                                : bind_instant_utc(in, json_array_get(items, i)),
		                  name));
	return at;
}

/* NOLINTEND(misc-no-recursion) */
