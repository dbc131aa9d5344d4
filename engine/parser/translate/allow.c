#include "engine/parser/translate/allow.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/trino_mark.h"
#include "engine/parser/functions/standard_calls.h"
#include "engine/parser/functions/unsupported.h"
#include "engine/parser/translate/cast_type.h"
#include "engine/parser/translate/macro.h"
#include "engine/parser/translate/raising.h"
#include "engine/parser/translate/untranslated_regexp.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/dialect/lex.h"
#include "engine/common/sqlerr.h"
#include "engine/common/types/types.h"
#include "engine/parser/ast/blame.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"
#include "lib/data/json.h"

/* JOINS_MAX: planning two hundred takes a worker's planner, which all its queries share, half a minute. */
enum { JOINS_MAX = 100 };

struct allow {
	int joins;
	int takers; /* functions around that take one of items: x -> … */
	const struct sql_allow_context *cx;
	int intervals; /* around this expression; the parser has added their casts */
	const json_t
		*regexp; /* The call around or below this expression that needs Trino's check. */
	struct err *err;
};

/* What each kind of node may say. "key:X", X being E expression(s), R table reference, F table function, N query node, Q {node}, M
 * modifiers, O orders, A arguments, C common table expressions, W when/then pairs, P pivot, V its values, T type, S any scalar or list of
 * scalars, L literal; "key=A|B": one of these words. A key that is not named must be empty, false or null. */
struct kind {
	const char *name, *keys;
};

static const struct kind nodes[] = {
	{ "SELECT_NODE",
	  "modifiers:M cte_map:C select_list:E from_table:R where_clause:E group_expressions:E "
	  "group_sets:S aggregate_handling=STANDARD_HANDLING|FORCE_AGGREGATES having:E qualify:E "
	  "modes:S marks_once:S" },
	{ "SET_OPERATION_NODE",
	  "modifiers:M cte_map:C setop_type=UNION|EXCEPT|INTERSECT left:N right:N setop_all:S "
	  "children:N" },
	{ "RECURSIVE_CTE_NODE",
	  "modifiers:M cte_map:C cte_name:S union_all:S left:N right:N aliases:S" },
};

static const struct kind tables[] = {
	{ "BASE_TABLE", "alias:S catalog_name:S schema_name:S table_name:S column_name_alias:S "
	                "target:S qualifier:S" },
	{ "JOIN",
	  "alias:S left:R right:R condition:E join_type=INNER|LEFT|RIGHT|FULL|SEMI|ANTI "
	  "ref_type=ASOF|REGULAR|CROSS|NATURAL using_columns:S is_implicit:S nearest_count:S "
	  "nearest_order_type:S" },
	{ "SUBQUERY", "alias:S subquery:Q column_name_alias:S qualifier:S" },
	{ "TABLE_FUNCTION",
	  "alias:S function:F column_name_alias:S with_ordinality=WITHOUT_ORDINALITY" },
	{ "EXPRESSION_LIST", "alias:S values:E packed:S expected_names:S column_name_alias:S" },
	{ "PIVOT", "alias:S source:R aggregates:E pivots:P column_name_alias:S" },
	{ "EMPTY", "alias:S" },
};

static const struct kind modifiers[] = {
	{ "ORDER_MODIFIER", "orders:O" },
	{ "LIMIT_MODIFIER", "limit:E offset:E limit_type=ROW_COUNT ties:S" },
	{ "DISTINCT_MODIFIER", "distinct_on_targets:E" },
};

static const struct kind expressions[] = {
	{ "COLUMN_REF", "of_source:S of_target:S column_names:S" },
	{ "CONSTANT", "literal:L has_exponent:S untyped:S" },
	{ "SLOT", "identifier:S value_type:S untyped:S" },
	{ "FUNCTION", "function_name:S filter:E order_bys:M distinct:S is_operator:S arguments:A "
	              "standard:S within_group:S" },
	{ "WINDOW", "function_name:S partitions:E orders:O start:S end:S start_expr:E end_expr:E "
	            "offset_expr:E default_expr:E ignore_nulls:S has_ignore_nulls:S filter_expr:E "
	            "exclude_clause=NO_OTHER distinct:S arg_orders:O arguments:A standard:S "
	            "within_group:S" },
	{ "OPERATOR", "children:E" },
	{ "COMPARISON", "left:E right:E" },
	{ "CONJUNCTION", "children:E" },
	{ "BETWEEN", "input:E lower:E upper:E" },
	{ "CASE", "case_checks:W else_expr:E" },
	{ "CAST", "child:E try_cast:S prepared:S type_expr:T" },
	{ "SUBQUERY",
	  "subquery_type=SCALAR|EXISTS|NOT_EXISTS|ANY subquery:Q child:E comparison_type:S" },
	{ "STAR", "relation_name:S exclude_list:S" },
	{ "LAMBDA", "lhs:E expr:E syntax_type=LAMBDA_KEYWORD" },
};

/* The types of the classes above that are let through; the others have one type each. */
static const char *const expression_types[] = {
	"COMPARE_IN",
	"COMPARE_NOT_IN",
	"OPERATOR_NOT",
	"OPERATOR_IS_NULL",
	"OPERATOR_IS_NOT_NULL",
	"OPERATOR_COALESCE",
	"OPERATOR_TRY",
	"GROUPING_FUNCTION",
	"ARRAY_EXTRACT",
	"ARRAY_CONSTRUCTOR",
	"STRUCT_EXTRACT",
	"LAMBDA",
	"COMPARE_EQUAL",
	"COMPARE_NOTEQUAL",
	"COMPARE_LESSTHAN",
	"COMPARE_GREATERTHAN",
	"COMPARE_LESSTHANOREQUALTO",
	"COMPARE_GREATERTHANOREQUALTO",
	"COMPARE_DISTINCT_FROM",
	"COMPARE_NOT_DISTINCT_FROM",
	"COMPARE_BETWEEN",
	"CONJUNCTION_AND",
	"CONJUNCTION_OR",
	"COLUMN_REF",
	"VALUE_CONSTANT",
	"VALUE_SLOT",
	"FUNCTION",
	"CASE_EXPR",
	"OPERATOR_CAST",
	"SUBQUERY",
	"STAR",
};

static int refuse(struct allow *a, const char *what, const char *name)
{
	return err_set(a->err, SQL_ERR(1064),
	               "Getting analyzing error. Detail message: %s %s is not supported.", what,
	               *name ? name : "(unnamed)");
}

static bool is_empty(const json_t *v)
{
	if (json_is_object(v) || json_is_array(v))
		return json_object_size(v) == 0 && json_array_size(v) == 0;
	return !v || json_is_null(v) || json_is_false(v) ||
	       (json_is_string(v) && !json_string_length(v));
}

static bool is_scalars(const json_t *v)
{
	size_t i;
	json_t *item;
	json_array_foreach(v, i, item)
	{
		if (!is_scalars(item))
			return false;
	}
	return !json_is_object(v);
}

/* Finds "key:X" or "key=…" in a kind's words; what follows the key goes to *ret (starting with ':' or '='). */
static bool find_rule(const char *keys, const char *key, struct str *ret)
{
	struct str rest = str_of(keys), word;
	size_t n = strlen(key);
	while (str_split(&rest, ' ', &word)) {
		if (word.len > n && memcmp(word.p, key, n) == 0 &&
		    (word.p[n] == ':' || word.p[n] == '=')) {
			*ret = (struct str){ word.p + n, word.len - n };
			return true;
		}
	}
	return false;
}

static bool is_word_of(struct str words, const char *value)
{
	struct str word;
	while (str_split(&words, '|', &word)) {
		if (str_eqs(word, value))
			return true;
	}
	return false;
}

static int allow_value(struct allow *a, json_t *v, char what, json_t **ret_new);

/* Every key of node against the rules of its kind; a value may be replaced by what it is rewritten to. */
static int allow_keys(struct allow *a, json_t *node, const struct kind *k)
{
	const char *key;
	json_t *value;
	json_object_foreach(node, key, value)
	{
		struct str rule;
		if (strcmp(key, "class") == 0 || strcmp(key, "type") == 0 ||
		    strcmp(key, "alias") == 0 || strncmp(key, "query_location", 14) == 0 ||
		    strcmp(key, "query_name") == 0 || strcmp(key, "qualified_name") == 0 ||
		    strcmp(key, AST_TRINO) == 0)
			continue;
		if (!find_rule(k->keys, key, &rule)) {
			if (!is_empty(value))
				return refuse(a, k->name, key);
			continue;
		}
		if (rule.p[0] == '=') {
			const char *word = json_string_value(value);
			rule = (struct str){ rule.p + 1, rule.len - 1 };
			if (!word || !is_word_of(rule, word))
				return refuse(a, key, word ? word : "");
			continue;
		}
		json_t *fresh = NULL;
		int rc = allow_value(a, value, rule.p[1], &fresh);
		if (rc < 0)
			return rc;
		if (fresh)
			json_object_set_new(node, key,
			                    fresh); /* an existing key: safe in the loop */
	}
	return 0;
}

static int allow_kind(struct allow *a, json_t *node, const struct kind *kinds, size_t n,
                      const char *name)
{
	for (size_t i = 0; i < n; i++) {
		if (strcmp(kinds[i].name, name) == 0)
			return allow_keys(a, node, &kinds[i]);
	}
	return refuse(a, "statement part", name);
}

static int allow_type(struct allow *a, json_t *t)
{
	const char *unsupported = sql_translate_cast_type(t);
	return unsupported ? refuse(a, "type", unsupported) : 0;
}

/* So that a refusal names what the user wrote, whatever the call becomes. */
static void mark_arguments(const struct plan_function *f, const json_t *call)
{
	enum { MARKED_MAX = 4 };
	const size_t prefix =
		str_starts(str_of(f->name), PLAN_FN_STANDARD) ? strlen(PLAN_FN_STANDARD) : 0;
	for (size_t i = 0; i < ast_arg_count(call) && i < MARKED_MAX; i++)
		json_object_set_new(ast_argument(call, i), PLAN_ARGUMENT_OF,
		                    json_sprintf("argument %zu of %s", i + 1, f->name + prefix));
}

static int wrong_argument_count(struct allow *a, const struct plan_function *f, const char *name,
                                size_t n)
{
	bool few = n < f->min_args;
	int limit = few ? f->min_args : f->max_args;
	const char *bound = few ? "at least " : "at most ";
	return err_set(a->err, SQL_ERR(1064),
	               "Getting analyzing error. Detail message: No matching function with "
	               "signature: %s takes %s%d argument%s, not %zu.",
	               name, f->min_args == f->max_args ? "" : bound, limit, limit == 1 ? "" : "s",
	               n);
}

static int unknown_function(struct allow *a, const char *name)
{
	const struct plan_function *f = plan_function(name);
	const char *like = plan_function_like(name), *reason = plan_function_unsupported(name);
	autofree char *hint = reason ? xasprintf(" %s", reason)
	                      : like ? xasprintf(" Did you mean %s?", like)
	                             : xstrdup("");
	return err_set(a->err, SQL_ERR(1064),
	               "Getting analyzing error. Detail message: No matching function: %s.%s", name,
	               f && f->flags & PLAN_FN_WINDOW
	                       ? " A window function requires an OVER clause."
	                       : hint);
}

static int allow_function(struct allow *a, json_t *e, json_t **ret_new, bool window)
{
	const char *name = ast_str(e, "function_name");
	const struct plan_function *f = plan_function(name);
	size_t n = json_array_size(json_object_get(e, "arguments"));
	int wanted = PLAN_FN_WINDOW | (window ? 0 : PLAN_FN_TABLE);
	bool set = f && f->rewrite == PLAN_RW_SET, macro = f && f->rewrite == PLAN_RW_MACRO;
	if (window ? f && !set && !macro && !(f->flags & (PLAN_FN_AGGREGATE | PLAN_FN_WINDOW))
	           : f && (f->flags & wanted))
		f = NULL;
	if (!f)
		return unknown_function(a, name);
	if (window && n == 0 && strcmp(f->name, "count") == 0)
		return 0;
	if (!(f->flags & PLAN_FN_AGGREGATE) &&
	    (!is_empty(json_object_get(e, "filter")) || !is_empty(json_object_get(e, "distinct")) ||
	     json_array_size(json_object_get(json_object_get(e, "order_bys"), "orders")) > 0))
		return refuse(a, "DISTINCT, FILTER or ORDER BY in function", name);
	if (n < f->min_args || (n > f->max_args && f->max_args < PLAN_FN_MANY))
		return wrong_argument_count(a, f, name, n);
	mark_arguments(f, e);
	/* The binder would look up the defaults of a renamed aggregate under DuckDB's name. */
	if (macro || (f->duck && f->flags & PLAN_FN_AGGREGATE))
		sql_add_defaults(f, e);
	if (!window || set)
		return sql_rewrite(a->cx, f, e, ret_new, a->err);
	if (macro)
		return (*ret_new = sql_macro_over(f, e))
		               ? 0
		               : refuse(a, "OVER behind the function", name);
	if (f->duck)
		json_object_set_new(e, "function_name", json_string(f->duck));
	return 0;
}

/* CURRENT_DATE and its like come as columns. */
static int allow_column(struct allow *a, json_t *e, json_t **ret_new)
{
	static const char *const words[] = {
		"current_date",   "current_timestamp", "localtime",
		"localtimestamp", "current_user",      "current_time"
	};
	json_t *names = json_object_get(e, "column_names");
	const char *name = json_string_value(json_array_get(names, 0));
	for (size_t i = 0; name && json_array_size(names) == 1 && i < ARRAY_LEN(words); i++) {
		if (strcasecmp(name, words[i]) == 0) {
			_cleanup_json_ json_t *call = ast_new_function(words[i], json_array());
			return sql_rewrite(a->cx, plan_function(words[i]), call, ret_new, a->err);
		}
	}
	return 0;
}

/* What replaces an expression keeps its alias and its place in the text, which a result's column names come from. */
static void take_place(json_t *old, json_t *fresh)
{
	ast_alias(fresh, ast_str(old, "alias"));
	ast_alias(old, ""); /* it may live on inside the new one */
	(void)json_object_set(fresh, "query_name", json_object_get(old, "query_name"));
	(void)json_object_del(old, "query_name");
	(void)json_object_set(fresh, AST_OFFSET, json_object_get(old, AST_OFFSET));
	(void)json_object_set(fresh, "query_location", json_object_get(old, "query_location"));
	(void)json_object_set(fresh, "query_location_length",
	                      json_object_get(old, "query_location_length"));
}

/* StarRocks' expr_children_limit: longer lists cost every process on the way many times their text. */
static int allow_children(struct allow *a, const json_t *e)
{
	size_t n = json_array_size(json_object_get(e, "children"));
	size_t m = json_array_size(json_object_get(e, "arguments"));
	if (n <= SQL_ITEMS_MAX + 1 && m <= SQL_ITEMS_MAX) /* the left side of IN is a child */
		return 0;
	return err_set(a->err, SQL_ERR(1064),
	               "Getting analyzing error. Detail message: Expression child number %zu "
	               "exceeded the maximum %d.",
	               n > m ? n : m, SQL_ITEMS_MAX);
}

static int allow_operands(struct allow *a, json_t *e, const struct plan_function *f, bool taker)
{
	const bool interval = f && plan_defined(f)->result.type.kind == TYPES_INTERVAL;
	const json_t *outer = a->regexp, *marked = sql_untranslated_regexp(e);
	a->takers += taker;
	a->intervals += interval;
	a->regexp = marked ? marked : outer;
	const int rc = allow_kind(a, e, expressions, ARRAY_LEN(expressions), ast_class(e));
	a->takers -= taker;
	a->intervals -= interval;
	a->regexp = outer;
	if (rc == 0 && e == outer)
		sql_check_untranslated_regexp(e);
	return rc;
}

static int allow_expression(struct allow *a, json_t *e, json_t **ret_new)
{
	const char *class_ = ast_class(e), *type = ast_type(e);
	bool window = strcmp(class_, "WINDOW") == 0;
	autofree char *written =
		ast_is(e, "CAST") ? xstrdup(data_text(e, "type_expr.type_name")) : NULL;
	bool json = str_caseeqs(str_of(written), "JSON"),
	     clock = str_caseeqs(str_of(written), "TIME");
	int rc = allow_children(a, e);
	const struct plan_function *f = plan_function(ast_str(e, "function_name"));
	bool taker = f && (f->rewrite == PLAN_RW_LAMBDA || f->flags & PLAN_FN_ITEMS);
	if (ast_is(e, "LAMBDA") && a->takers == 0)
		return refuse(a, "a function of items", "outside of array_map() and its like");
	if (rc == 0)
		rc = allow_operands(a, e, f, taker);
	if (rc < 0)
		return rc;
	bool known = window && str_starts(str_of(type), "WINDOW_");
	for (size_t i = 0; !known && i < ARRAY_LEN(expression_types); i++)
		known = strcmp(type, expression_types[i]) == 0;
	if (!known)
		return refuse(a, "expression", type);
	_cleanup_json_ json_t *checked =
		a->cx->modes & SQL_MODE_ALLOW_THROW_EXCEPTION && !a->intervals
			? sql_raising(e, written)
			: NULL;
	if (window || strcmp(class_, "FUNCTION") == 0)
		rc = ast_blame(e, a->err, allow_function(a, e, ret_new, window));
	if (strcmp(class_, "COLUMN_REF") == 0)
		rc = allow_column(a, e, ret_new);
	if (clock || json) /* JSON is text of one form */
		*ret_new = ast_new_call1(clock ? "roost_clock" : "roost_json",
		                         json_incref(json_object_get(e, "child")));
	if ((clock || json) && a->cx->modes & SQL_MODE_STRICT &&
	    data_get_bool(e, "try_cast", false))
		json_object_set_new(*ret_new, "try_cast", json_true());
	else if ((clock || json) && !data_get_bool(e, "try_cast", false))
		(void)json_object_set(*ret_new, "standard", data_get(e, "type_expr.standard"));
	if (rc == 0 && checked) {
		sql_raising_finish(checked, *ret_new ? *ret_new : e);
		json_decref(*ret_new);
		*ret_new = TAKE_PTR(checked);
	}
	if (data_is(e, "function_name", "^") || (f && f->rewrite == PLAN_RW_FINITE))
		(void)json_object_set(*ret_new, "standard", json_object_get(e, "standard"));
	if (ast_is(*ret_new, "CALL"))
		(void)json_object_set(*ret_new, AST_TRINO, json_object_get(e, AST_TRINO));
	if (rc == 0 && *ret_new)
		take_place(e, *ret_new);
	return rc;
}

static int allow_table_function(struct allow *a, json_t *call)
{
	static const struct kind k = { "FUNCTION", "function_name:S arguments:A order_bys:M" };
	const char *name = ast_str(call, "function_name");
	const struct plan_function *f = plan_function(name);
	if (!f || !(f->flags & PLAN_FN_TABLE)) {
		const int rc = refuse(a, "table function", name);
		const char *reason = plan_function_unsupported(name);
		return reason && a->err ? err_set(a->err, rc, "%s %s", a->err->msg, reason) : rc;
	}
	size_t n = json_array_size(json_object_get(call, "arguments"));
	if (n < f->min_args || (n > f->max_args && f->max_args < PLAN_FN_MANY))
		return refuse(a, "this number of arguments of", name);
	return allow_keys(a, call, &k);
}

static int allow_literal(struct allow *a, json_t *v)
{
	const char *kind = ast_str(v, "kind");
	if (!is_word_of(STR_LIT("INTEGER|NUMERIC|STRING|BOOLEAN|NULL_LITERAL|HEX"), kind))
		return refuse(a, "literal", kind);
	return 0;
}

static int allow_ctes(struct allow *a, json_t *v)
{
	static const struct kind k = { "WITH", "aliases:S query_node:N materialized:S" };
	size_t i;
	json_t *entry;
	json_array_foreach(json_object_get(v, "map"), i, entry)
	{
		json_t *cte = json_object_get(entry, "value");
		if (!json_is_string(json_object_get(entry, "key")) || !json_is_object(cte))
			return refuse(a, "WITH", "entry");
		int rc = allow_keys(a, cte, &k);
		if (rc < 0)
			return rc;
	}
	return 0;
}

/* Objects that have no kind of their own: which of their keys hold what. */
static int allow_plain(struct allow *a, json_t *v, const char *keys)
{
	const struct kind k = { "expression", keys };
	return allow_keys(a, v, &k);
}

static int allow_table(struct allow *a, json_t *t)
{
	a->joins += strcmp(ast_type(t), "JOIN") == 0;
	if (a->joins > JOINS_MAX)
		return err_set(a->err, SQL_ERR(1116),
		               "Too many tables; at most %d joins are allowed in a statement",
		               JOINS_MAX);
	return allow_kind(a, t, tables, ARRAY_LEN(tables), ast_type(t));
}

static int allow_object(struct allow *a, json_t *v, char what, json_t **ret_new)
{
	switch (what) {
	case 'E':
		return allow_expression(a, v, ret_new);
	case 'R':
		return allow_table(a, v);
	case 'F':
		return allow_table_function(a, v);
	case 'N':
		return allow_kind(a, v, nodes, ARRAY_LEN(nodes), ast_type(v));
	case 'M':
		return allow_kind(a, v, modifiers, ARRAY_LEN(modifiers), ast_type(v));
	case 'Q':
		return allow_plain(a, v, "node:N");
	case 'O':
		return allow_plain(a, v, "null_order:S expression:E");
	case 'A':
		return allow_plain(a, v, "expression:E");
	case 'P':
		return allow_plain(a, v, "pivot_expressions:E entries:V");
	case 'V':
		return allow_plain(a, v, "star_expr:E alias:S values:S");
	case 'W':
		return allow_plain(a, v, "when_expr:E then_expr:E");
	case 'C':
		return allow_ctes(a, v);
	case 'T':
		return allow_type(a, v);
	case 'L':
		return allow_literal(a, v);
	default:
		return refuse(a, "expression", ast_type(v));
	}
}

static int allow_value(struct allow *a, json_t *v, char what, json_t **ret_new)
{
	if (what == 'S')
		return is_scalars(v) ? 0 : refuse(a, "expression", ast_type(v));
	if (json_is_object(v))
		return allow_object(a, v, what, ret_new);
	if (!json_is_array(v))
		return is_empty(v) ? 0 : refuse(a, "expression", "of this form");
	for (size_t i = 0; i < json_array_size(v); i++) {
		json_t *fresh = NULL;
		int rc = allow_value(a, json_array_get(v, i), what, &fresh);
		if (rc < 0)
			return rc;
		if (fresh)
			json_array_set_new(v, i, fresh);
	}
	return 0;
}

int sql_allow(const struct sql_allow_context *cx, json_t *root, struct err *err)
{
	struct allow a = { .cx = cx, .err = err };
	json_t *none = NULL;
	if (!json_is_object(root))
		return refuse(&a, "statement", "of this form");
	return allow_value(&a, root, 'N', &none);
}
