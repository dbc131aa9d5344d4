#include "engine/planner/bind/instants.h"

#include "engine/common/formats/field.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/fitting.h"
#include "engine/planner/bind/instant_array.h"
#include "engine/planner/bind/instant_operand.h"
#include "engine/planner/bind/scope.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/query/choices.h"
#include "engine/planner/query/copies.h"
#include "lib/data/json.h"

/* NOLINTBEGIN(misc-no-recursion): AST_DEPTH_MAX */

struct rewriter {
	struct instants in;
	struct bind *b;
};

static bool is_instant(const struct rewriter *r, const json_t *e)
{
	return bind_is_instant(bind_instant_of(&r->in, e));
}

static bool is_row(const json_t *e)
{
	return data_is(e, "function_name", "row");
}

/* Returns a new reference to the key by which e is sorted and grouped. count(DISTINCT a, b) has a row() inside a CASE. */
static json_t *key_of(struct rewriter *r, json_t *e)
{
	if (bind_instant_of(&r->in, e).kind == INSTANT_ALWAYS)
		return bind_instant_utc(&r->in, e);
	if (!is_row(e) && !is_row(data_get(e, "case_checks.0.then_expr")))
		return json_incref(e);
	json_t *key = json_deep_copy(e),
	       *row = is_row(key) ? key : data_get(key, "case_checks.0.then_expr");
	for (size_t i = 0; i < ast_arg_count(row); i++)
		bind_set_argument(row, i, key_of(r, ast_argument(row, i)));
	return key;
}

static void use_keys(struct rewriter *r, json_t *list)
{
	DATA_EACH(e, list)
		json_array_set_new(list, e_at, key_of(r, e));
}

static void use_keys_in_orders(struct rewriter *r, const json_t *orders)
{
	DATA_EACH(order, orders)
		json_object_set_new(order, "expression",
		                    key_of(r, json_object_get(order, "expression")));
}

/* == comparisons ============================================================================================= */
/* A literal of the repeated hour means its first occurrence, as it does in a write. */
static bool meets_instant(const struct rewriter *r, json_t *a, json_t *b)
{
	const struct instant_value x = bind_instant_of(&r->in, a), y = bind_instant_of(&r->in, b);
	if (x.nested && y.nested)
		return x.kind == INSTANT_ALWAYS && y.kind == INSTANT_ALWAYS &&
		       plan_has_same_instants(x.nested, y.nested);
	return is_instant(r, a) ? is_instant(r, b) || bind_instant_is_repeated(&r->in, b)
	                        : is_instant(r, b) && bind_instant_is_repeated(&r->in, a);
}

static void compare(struct rewriter *r, json_t *e)
{
	json_t *left = json_object_get(e, "left"), *right = json_object_get(e, "right");
	_cleanup_json_ json_t *operands = json_pack("[O,O]", left, right);
	bind_instant_convert_constants(&r->in, operands);
	for (size_t i = 0; is_row(left) && is_row(right) && i < ast_arg_count(left); i++) {
		if (!meets_instant(r, ast_argument(left, i), ast_argument(right, i)))
			continue;
		bind_instant_argument_to_utc(&r->in, left, i);
		bind_instant_argument_to_utc(&r->in, right, i);
	}
	if (!meets_instant(r, left, right))
		return;
	/* Equal instants have equal local times, through which a filter on one table of a join prunes the other. */
	const bool joins = data_is(e, "type", "COMPARE_EQUAL") && ast_is(left, "COLUMN_REF") &&
	                   ast_is(right, "COLUMN_REF");
	_cleanup_json_ json_t *both = joins ? json_pack("[o]", ast_alias(json_copy(e), "")) : NULL;
	json_object_set_new(e, "left", bind_instant_utc(&r->in, json_object_get(e, "left")));
	json_object_set_new(e, "right", bind_instant_utc(&r->in, json_object_get(e, "right")));
	if (!both)
		return;
	json_array_append_new(both, ast_alias(json_copy(e), ""));
	plan_become(e, ast_and(both));
}

static void between(struct rewriter *r, json_t *e)
{
	json_t *input = json_object_get(e, "input"), *lower = json_object_get(e, "lower"),
	       *upper = json_object_get(e, "upper");
	_cleanup_json_ json_t *operands = json_pack("[O,O,O]", input, lower, upper);
	bind_instant_convert_constants(&r->in, operands);
	if (!meets_instant(r, input, lower) && !meets_instant(r, input, upper))
		return;
	_cleanup_json_ json_t *both =
		json_pack("[o,o]",
	                  ast_new_compare("COMPARE_GREATERTHANOREQUALTO", json_incref(input),
	                                  json_incref(lower)),
	                  ast_new_compare("COMPARE_LESSTHANOREQUALTO", json_incref(input),
	                                  json_incref(upper)));
	DATA_EACH(bound, both)
		compare(r, bound);
	plan_become(e, ast_and(both));
}

/* Returns how many of the expressions are instants, or 0 if another one is not a local time. */
static size_t count_instants(const struct rewriter *r, const json_t *list)
{
	size_t n = 0;
	DATA_EACH(e, list) {
		const struct instant_value v = bind_instant_of(&r->in, e);
		if (v.kind != INSTANT_LOCAL && !bind_is_instant(v))
			return 0;
		n += v.kind != INSTANT_LOCAL;
	}
	return n;
}

static void in_list(struct rewriter *r, const json_t *e)
{
	json_t *operands = json_object_get(e, "children");
	bool meets = false;
	bind_instant_convert_constants(&r->in, operands);
	DATA_EACH(operand, operands)
		meets = meets ||
		        (operand_at && meets_instant(r, json_array_get(operands, 0), operand));
	if (!meets || !count_instants(r, operands))
		return;
	DATA_EACH(operand, operands)
		json_array_set_new(operands, operand_at, bind_instant_utc(&r->in, operand));
}

/* == calls =================================================================================================== */
/* Returns whether the name is that of a fixed unit with the suffix, as in hours_add. */
static bool has_fixed_unit(const char *name, const char *suffix)
{
	return str_ends(str_of(name), suffix) &&
	       bind_is_fixed_unit((struct str){ name, strlen(name) - strlen(suffix) });
}

/* Returns a mask of the arguments that the call may return, possibly shifted by a fixed interval. The third bit covers all further arguments. */
static unsigned sources_of(const json_t *call)
{
	const char *name = bind_callee(call);
	if (bind_is_one_of(name, "min max any_value first last first_value last_value nth_value "
	                         "arg_max_null arg_min_null median quantile_cont quantile_disc") ||
	    has_fixed_unit(name, "_add") || has_fixed_unit(name, "_sub") ||
	    (bind_is_one_of(name, "+ - trino_plus trino_minus") &&
	     bind_instant_is_fixed_interval(ast_argument(call, 1))))
		return 1U;
	if (bind_is_one_of(name, "+") && bind_instant_is_fixed_interval(ast_argument(call, 0)))
		return 2U;
	if (bind_is_one_of(name, "lag lead"))
		return 1U | 4U;
	return bind_is_one_of(name, "greatest least nullif") ? 1U | 2U | 4U : 0U;
}

static bool is_source(unsigned mask, size_t i)
{
	return mask & 1U << (i < 2 ? i : 2);
}

static void compute_in_utc(struct rewriter *r, json_t *call)
{
	const unsigned mask = sources_of(call);
	_cleanup_json_ json_t *sources = json_array();
	for (size_t i = 0; i < ast_arg_count(call); i++)
		if (is_source(mask, i))
			json_array_append(sources, ast_argument(call, i));
	bind_instant_convert_constants(&r->in, sources);
	if (!count_instants(r, sources))
		return;
	for (size_t i = 0; i < ast_arg_count(call); i++)
		if (is_source(mask, i))
			bind_instant_argument_to_utc(&r->in, call, i);
	bind_instant_localize(&r->in, call);
}

static bool measures_elapsed_time(const json_t *call)
{
	const char *name = bind_callee(call);
	return strcmp(name, "timediff") == 0 || has_fixed_unit(name, "_diff") ||
	       (bind_is_one_of(name, "roost_units date_diff datesub duck_datesub") &&
	        bind_is_fixed_unit(str_of(plan_constant(ast_argument(call, 0), "STRING"))));
}

/* The call reads argument `time` in the zone that argument `zone` names. */
static void read_in_utc(struct rewriter *r, json_t *call, size_t time, size_t zone)
{
	if (!is_instant(r, ast_argument(call, time)) ||
	    !str_caseeqs(str_of(plan_constant(ast_argument(call, zone), "STRING")), r->in.zone))
		return;
	bind_instant_argument_to_utc(&r->in, call, time);
	bind_set_argument(call, zone, ast_new_string("UTC"));
}

static bool collects_instants(const struct rewriter *r, const json_t *e)
{
	return strcmp(bind_callee(e), "list") == 0 && ast_arg_count(e) == 1 &&
	       is_instant(r, ast_argument(e, 0));
}

/* Both occurrences of a repeated time stay in array_agg(DISTINCT t), and in array_distinct(array_agg(t)). */
static void collect_in_utc(struct rewriter *r, json_t *call)
{
	const bool is_list = collects_instants(r, call);
	if (!is_list)
		bind_set_argument(call, 0, json_deep_copy(ast_argument(call, 0)));
	bind_instant_argument_to_utc(&r->in, is_list ? call : ast_argument(call, 0), 0);
	bind_instant_localize_elements(&r->in, call);
}

static void call(struct rewriter *r, json_t *e)
{
	const char *name = bind_callee(e);
	const size_t n = ast_arg_count(e);
	const bool distinct = data_get_bool(e, "distinct", false);
	if (bind_instant_array_call(&r->in, e) || bind_instant_end_of_slice(&r->in, e))
		return;
	use_keys(r, json_object_get(e, "partitions"));
	use_keys_in_orders(r, json_object_get(e, "orders"));
	const bool collects = distinct ? collects_instants(r, e)
	                               : strcmp(name, "array_distinct") == 0 &&
	                                         collects_instants(r, ast_argument(e, 0));
	if (!distinct || collects) { /* Such an aggregate can sort only by its arguments. */
		use_keys_in_orders(r, json_object_get(e, "arg_orders"));
		use_keys_in_orders(r, data_get(e, "order_bys.orders"));
	}
	if (n && (bind_is_one_of(name, "approx_count_distinct arg_max_null arg_min_null") ||
	          (distinct && strcmp(name, "count") == 0)))
		bind_set_argument(e, n - 1, key_of(r, ast_argument(e, n - 1)));
	if (collects) {
		collect_in_utc(r, e);
	} else if (n && bind_instant_is_epoch(e) && is_instant(r, ast_argument(e, n - 1))) {
		json_t *east = ast_new_call1("to_seconds", ast_new_int(r->in.east));
		bind_set_argument(e, n - 1,
		                  ast_new_operator("-",
		                                   bind_instant_utc(&r->in, ast_argument(e, n - 1)),
		                                   east));
	} else if (n == 2 && strcmp(name, "unix_timestamp") == 0) {
		read_in_utc(r, e, 1, 0);
	} else if (n == 3 && bind_is_one_of(name, "roost_convert_tz " PLAN_SHIFT_ZONE)) {
		read_in_utc(r, e, 0, 1);
	} else if (n < 2 || !measures_elapsed_time(e)) {
		compute_in_utc(r, e);
	} else {
		bind_instant_subtract(&r->in, e);
	}
}

/* == derived tables ========================================================================================== */
static json_t *numbered(const char *relation, size_t i)
{
	autofree char *name = xasprintf("c%zu", i);
	return ast_alias(ast_new_column(relation, name), name);
}

/* The query becomes a derived table, of which the node selects the first `width` columns. The node keeps its WITH, ORDER BY and LIMIT. */
static void wrap(struct rewriter *r, json_t *node, size_t width)
{
	autofree char *name = xasprintf("__q%zu", r->b->relations++);
	json_t *inner = json_copy(node), *items = json_array(), *distinct = json_array();
	for (size_t i = 0; i < width; i++)
		json_array_append_new(items, numbered(name, i));
	_cleanup_json_ json_t *outer = ast_new_select(items, ast_new_subquery(inner, name), NULL);
	DATA_EACH(modifier, json_object_get(node, "modifiers"))
		json_array_append(data_is(modifier, "type", "DISTINCT_MODIFIER")
		                          ? distinct
		                          : json_object_get(outer, "modifiers"),
		                  modifier);
	json_object_set_new(inner, "modifiers", distinct);
	json_object_set(inner, "cte_map", json_object_get(outer, "cte_map"));
	json_object_set(outer, "cte_map", json_object_get(node, "cte_map"));
	json_object_clear(node);
	json_object_update(node, outer);
	bind_instant_add_relation(&r->in, name, inner, NULL);
}

static void column_to_utc(struct rewriter *r, json_t *node, size_t i)
{
	if (!data_is(node, "type", "SELECT_NODE"))
		wrap(r, node, bind_instant_width(node));
	json_t *items = json_object_get(node, "select_list"), *item = json_array_get(items, i);
	json_array_set_new(items, i,
	                   ast_alias(bind_instant_utc(&r->in, item), ast_str(item, "alias")));
}

static void subquery(struct rewriter *r, json_t *e)
{
	json_t *node = data_get(e, "subquery.node"), *left = json_object_get(e, "child");
	const size_t width = bind_instant_width(node);
	const bool tuple = width > 1 && is_row(left) && ast_arg_count(left) == width,
		   scalar = data_is(e, "subquery_type", "SCALAR");
	for (size_t i = 0; (tuple || width == 1) && i < width; i++) {
		if (!bind_is_instant(bind_instant_of_column(&r->in, node, i)) ||
		    !(scalar || is_instant(r, tuple ? ast_argument(left, i) : left)))
			continue;
		column_to_utc(r, node, i);
		if (tuple)
			bind_instant_argument_to_utc(&r->in, left, i);
		else if (scalar)
			bind_instant_localize(&r->in, e);
		else
			json_object_set_new(e, "child", bind_instant_utc(&r->in, left));
	}
}

/* == queries ================================================================================================= */
static void query(struct rewriter *r, json_t *node);
static void with(struct rewriter *r, const json_t *node);

static void visit(struct rewriter *r, json_t *e)
{
	DATA_EACH(item, e)
		visit(r, item);
	for (void *at = json_object_iter(e); at; at = json_object_iter_next(e, at))
		if (strcmp(json_object_iter_key(at), "subquery") == 0)
			query(r, json_object_get(json_object_iter_value(at), "node"));
		else
			visit(r, json_object_iter_value(at));
	_cleanup_json_ json_t *choices = json_is_object(e) ? plan_choices_of(e) : NULL;
	bind_instant_convert_untyped(&r->in, choices);
	if (ast_is(e, "COMPARISON"))
		compare(r, e);
	else if (ast_is(e, "BETWEEN"))
		between(r, e);
	else if (ast_is(e, "SUBQUERY"))
		subquery(r, e);
	else if (ast_is(e, "FUNCTION") || ast_is(e, "CALL") || ast_is(e, "WINDOW"))
		call(r, e);
	else if (bind_is_one_of(ast_type(e), "COMPARE_IN COMPARE_NOT_IN"))
		in_list(r, e);
}

static void from(struct rewriter *r, json_t *ref)
{
	if (data_is(ref, "type", "JOIN")) {
		from(r, json_object_get(ref, "left"));
		from(r, json_object_get(ref, "right"));
		visit(r, json_object_get(ref, "condition"));
	} else if (data_is(ref, "type", "SUBQUERY")) {
		query(r, data_get(ref, "subquery.node"));
		bind_instant_add_relation(&r->in, ast_str(ref, "alias"),
		                          data_get(ref, "subquery.node"), NULL);
	} else if (data_is(ref, "type", "BASE_TABLE")) {
		json_object_set(r->in.aliases, ast_str(ref, "alias"),
		                json_object_get(ref, "table_name"));
	} else {
		visit(r, ref);
		bind_instant_unnest(&r->in, ref);
		if (data_is(ref, "type", "EXPRESSION_LIST"))
			bind_instant_add_relation(&r->in, ast_str(ref, "alias"), ref, NULL);
	}
}

/* Each key that is an instant is followed by its UTC form, in every grouping set that has it. */
static void group(struct rewriter *r, const json_t *node)
{
	json_t *keys = json_object_get(node, "group_expressions");
	for (size_t i = 0, n = json_array_size(keys); i < n; i++) {
		json_t *key = json_array_get(keys, i);
		if (bind_instant_of(&r->in, key).kind == INSTANT_ALWAYS)
			bind_add_key_beside(node, i, bind_instant_utc(&r->in, key));
	}
}

static json_t *orders_of(const json_t *node)
{
	DATA_EACH(modifier, json_object_get(node, "modifiers"))
		if (json_object_get(modifier, "orders"))
			return json_object_get(modifier, "orders");
	return NULL;
}

/* DISTINCT and set operations compare all their columns, and sort by positions. So the UTC forms become columns of a derived table. */
static void distinguish(struct rewriter *r, json_t *node)
{
	const size_t width = bind_instant_width(node);
	const bool distinct = bind_instant_is_distinct(node);
	json_t *items = json_object_get(node, "select_list");
	bool any = false;
	for (size_t i = 0; i < width; i++)
		any |= bind_instant_of_column(&r->in, node, i).kind == INSTANT_ALWAYS;
	if (!any || !(distinct || (!items && orders_of(node))))
		return;
	autofree char *name = xasprintf("__q%zu", r->b->relations);
	DATA_EACH(order, orders_of(node)) {
		json_t *e = json_object_get(order, "expression");
		if (ast_int(e, &(int64_t){ 0 }))
			continue;
		json_t *column = numbered(name, json_array_size(items));
		json_array_append_new(items,
		                      ast_alias(json_deep_copy(e), ast_str(column, "alias")));
		json_object_set_new(order, "expression", ast_alias(column, ""));
	}
	wrap(r, node, width);
	/* Asking for a column's UTC form adds that to the derived table. */
	DATA_EACH(item, distinct ? json_object_get(node, "select_list") : NULL)
		json_decref(key_of(r, item));
}

/* Returns a new reference to the replacement for a key of ORDER BY or DISTINCT ON, which may be a position. */
static json_t *modifier_key(struct rewriter *r, const json_t *node, json_t *key)
{
	int64_t position = 0;
	const json_t *e =
		ast_int(key, &position)
			? json_array_get(json_object_get(node, "select_list"), (size_t)position - 1)
			: key;
	return is_instant(r, e) ? bind_instant_utc(&r->in, e) : json_incref(key);
}

static void sort(struct rewriter *r, const json_t *node)
{
	DATA_EACH(order, orders_of(node))
		json_object_set_new(order, "expression",
		                    modifier_key(r, node, json_object_get(order, "expression")));
	DATA_EACH(modifier, json_object_get(node, "modifiers")) {
		json_t *keys = json_object_get(modifier, "distinct_on_targets");
		DATA_EACH(key, keys)
			json_array_set_new(keys, key_at, modifier_key(r, node, key));
	}
}

/* A value of the recursive part that is no instant is read as a local time. */
static void recursion(struct rewriter *r, const json_t *entry, json_t *node)
{
	json_t *first = json_object_get(node, "left"), *next = json_object_get(node, "right"),
	       *names = data_get(entry, "value.aliases");
	with(r, node);
	query(r, first);
	_cleanup_json_ json_t *instants =
		bind_instant_add_recursion(&r->in, ast_str(entry, "key"), first, names);
	json_object_set_new(node, "aliases", json_deep_copy(names));
	query(r, next);
	if (json_array_size(instants) && !data_is(next, "type", "SELECT_NODE"))
		wrap(r, next, bind_instant_width(next));
	json_t *items = json_object_get(next, "select_list");
	DATA_EACH(position, instants) {
		json_t *item = json_array_get(items, (size_t)json_integer_value(position));
		_cleanup_json_ json_t *time =
			is_instant(r, item)
				? json_incref(item)
				: ast_new_cast(ast_alias(json_deep_copy(item), ""), "TIMESTAMP");
		autofree char *name = xasprintf("c%zu", json_array_size(items));
		json_array_append_new(items, ast_alias(bind_instant_utc(&r->in, time), name));
	}
}

static void with(struct rewriter *r, const json_t *node)
{
	DATA_EACH(entry, data_get(node, "cte_map.map")) {
		json_t *inner = data_get(entry, "value.query_node");
		if (data_is(inner, "type", "RECURSIVE_CTE_NODE")) {
			recursion(r, entry, inner);
			continue;
		}
		query(r, inner);
		bind_instant_add_relation(&r->in, ast_str(entry, "key"), inner,
		                          data_get(entry, "value.aliases"));
	}
}

/* Appends the expressions that give column i of a query or of its parts. */
static void collect_items(const json_t *node, size_t i, json_t *items)
{
	_cleanup_json_ json_t *parts = bind_instant_parts(node);
	(void)json_array_append(items, json_array_get(json_object_get(node, "select_list"), i));
	DATA_EACH(part, parts)
		collect_items(part, i, items);
}

static void query(struct rewriter *r, json_t *node)
{
	static const char *const clauses[] = { "select_list", "where_clause", "group_expressions",
		                               "having",      "qualify",      "modifiers" };
	with(r, node);
	_cleanup_json_ json_t *parts = bind_instant_parts(node);
	DATA_EACH(part, parts)
		query(r, part);
	for (size_t i = 0; json_array_size(parts) && i < bind_instant_width(node); i++) {
		_cleanup_json_ json_t *items = json_array();
		collect_items(node, i, items);
		bind_instant_convert_untyped(&r->in, items);
	}
	from(r, json_object_get(node, "from_table"));
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
		visit(r, json_object_get(node, clauses[i]));
	group(r, node);
	distinguish(r, node);
	if (!bind_instant_is_distinct(node))
		sort(r, node);
}

/* NOLINTEND(misc-no-recursion) */

/* == the result ============================================================================================== */
/* Returns the position of the column from which a BIND_COPIES entry takes instants, or SIZE_MAX. */
static size_t source_of(const struct rewriter *r, const json_t *copy)
{
	const struct plan_query *q = r->in.q;
	const json_t *field = json_object_get(copy, "field"),
		     *named = json_object_get(copy, "from");
	size_t at = json_is_integer(named) ? (size_t)json_integer_value(named) : SIZE_MAX;
	for (size_t i = 0; json_is_string(named) && i < q->n_names; i++)
		at = str_caseeqs(data_str(named), q->names[i]) ? i : at;
	const struct instant_value v = bind_instant_of_column(&r->in, q->node, at);
	return v.kind > INSTANT_LOCAL &&
	                       plan_has_same_instants(v.nested, field_kids(field) ? field : NULL)
	               ? at
	               : SIZE_MAX;
}

/* An error in a copy names the column that it copies. */
static void add_copies(struct rewriter *r, const json_t *copies, json_t *targets)
{
	struct plan_query *q = r->in.q;
	DATA_EACH(copy, copies) {
		const size_t source = source_of(r, copy);
		json_t *items = json_object_get(q->node, "select_list");
		const size_t to = (size_t)data_get_int(copy, "to", (int64_t)q->n_names);
		(void)json_array_set(targets, to, json_array_get(targets, source));
		if (json_object_get(copy, "name")) {
			(void)bind_instant_append_utc(&r->in, q->node, source);
			q->names = (char **)xreallocarray((void *)q->names, q->n_names + 1,
			                                  sizeof(*q->names));
			q->names[q->n_names++] = xstrdup(data_text(copy, "name"));
		} else if (source != SIZE_MAX) {
			json_array_set_new(
				items, to,
				ast_alias(bind_instant_utc(&r->in, json_array_get(items, source)),
			                  ast_str(json_array_get(items, to), "alias")));
		}
	}
}

static void describe(const struct rewriter *r, json_t *columns)
{
	for (size_t i = 0; i < r->in.q->n_names; i++) {
		const struct instant_value v = bind_instant_of_column(&r->in, r->in.q->node, i);
		json_array_append_new(columns, v.kind <= INSTANT_LOCAL ? json_null()
		                               : v.nested              ? json_deep_copy(v.nested)
		                                          : field_new(STR_LIT(""), "TIMESTAMPTZ"));
	}
}

int bind_instants(struct bind *b, const json_t *copies, json_t *described, json_t *targets)
{
	struct plan_query *q = b->query;
	const char *zone = data_get_str(copies, "0.zone");
	bool any = false;
	int east = 0;
	for (size_t i = 0; i < q->n_tables; i++)
		DATA_EACH(field, field_kids(q->tables[i]->lake))
			if (plan_keeps_instants(q->tables[i], field)) {
				any = true;
				zone = data_get_str(q->tables[i]->lake, "zone");
				east = (int)json_integer_value(
					json_object_get(q->tables[i]->lake, "zone"));
			}
	if (!zone && !copies && !(any && (described || bind_instant_needs_offset(q->node, east))))
		return 0;
	/* In a zone with a fixed offset, each column serves as its own copy. */
	struct rewriter r = { .b = b };
	struct err failure = ERR_INIT;
	bind_instants_init(&r.in, q, zone ? zone : BIND_FIXED_ZONE);
	r.in.east = east;
	r.in.err = &failure;
	if (any || copies)
		query(&r, q->node);
	if (described)
		describe(&r, described);
	r.in.is_written = true;
	add_copies(&r, copies, targets);
	bind_instants_release(&r.in);
	ast_canonical(q->node);
	return failure.code ? err_set(b->err, failure.code, "%s", failure.msg) : 0;
}
