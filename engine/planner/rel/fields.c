/* The fields of DuckDB's plan that the readers translate, or that cannot affect a result. Any other field must be unset, so a
 * feature that is new to the dialect or to DuckDB runs on one node instead of being dropped. */
#include "engine/planner/rel/rel_priv.h"
#include "lib/base/str.h"

#define OPERATOR "type children table_index estimated_cardinality has_estimated_cardinality "
#define JOIN OPERATOR "join_type mark_index left_projection_map right_projection_map "
#define EXPRESSION "expression_class type alias query_location query_location_length return_type "
/* function_data is derived from the arguments again; check_call() has the exceptions. */
#define FUNCTION "arguments positional_arguments qname has_serialize function_data "
#define CALL EXPRESSION FUNCTION "children original_arguments "

static const char *const known[][2] = {
	{ "BOUND_REF", EXPRESSION "index" },
	{ "BOUND_CONSTANT", EXPRESSION "value" },
	{ "BOUND_FUNCTION", CALL "is_operator named_arguments" },
	{ "BOUND_CONJUNCTION", EXPRESSION "children" },
	{ "BOUND_OPERATOR", EXPRESSION "children" },
	{ "BOUND_CASE", EXPRESSION "case_checks else_expr" },
	{ "BOUND_UNNEST", EXPRESSION "child" },
	{ "BOUND_LAMBDA", EXPRESSION "lambda_expr parameter_count parameter_names" },
	{ "BOUND_AGGREGATE", CALL "aggregate_type filter order_bys" },
	{ "BOUND_WINDOW",
	  CALL "partitions orders filters ignore_nulls start end start_expr end_expr "
	       "sql_range_order_type" },
	{ "LOGICAL_GET",
	  OPERATOR FUNCTION "returned_types names projection_ids table_filters parameters "
	                    "input_table_types input_table_names column_indexes extra_info "
	                    "table_filters_by_projection" },
	{ "LOGICAL_FILTER", OPERATOR "expressions projection_map" },
	{ "LOGICAL_PROJECTION", OPERATOR "expressions" },
	{ "LOGICAL_AGGREGATE_AND_GROUP_BY",
	  OPERATOR "expressions group_index aggregate_index groupings_index groups grouping_sets "
	           "grouping_functions distinct_validity" },
	{ "LOGICAL_DISTINCT", OPERATOR "distinct_type distinct_targets" },
	{ "LOGICAL_WINDOW", OPERATOR "window_index expressions" },
	{ "LOGICAL_UNNEST", OPERATOR "unnest_index expressions" },
	{ "LOGICAL_COMPARISON_JOIN", JOIN "conditions mark_types delim_flipped" },
	{ "LOGICAL_ASOF_JOIN", JOIN "conditions" },
	{ "LOGICAL_ANY_JOIN", JOIN "condition" },
	{ "LOGICAL_CROSS_PRODUCT", OPERATOR },
	{ "LOGICAL_UNION", OPERATOR "column_count setop_all allow_out_of_order" },
	{ "LOGICAL_EXCEPT", OPERATOR "column_count setop_all allow_out_of_order" },
	{ "LOGICAL_INTERSECT", OPERATOR "column_count setop_all allow_out_of_order" },
	{ "LOGICAL_ORDER_BY", OPERATOR "orders projections" },
	{ "LOGICAL_TOP_N", OPERATOR "orders limit offset" },
	{ "LOGICAL_LIMIT", OPERATOR "limit_val offset_val" },
	{ "LOGICAL_EXPRESSION_GET", OPERATOR "expr_types expressions" },
	{ "LOGICAL_DUMMY_SCAN", OPERATOR },
	{ "LOGICAL_EMPTY_RESULT", OPERATOR "return_types bindings" },
	{ "LOGICAL_MATERIALIZED_CTE", OPERATOR "column_count ctename materialize" },
	{ "LOGICAL_RECURSIVE_CTE", OPERATOR "union_all ctename column_count internal_types" },
	{ "LOGICAL_CTE_REF", OPERATOR "cte_index chunk_types bound_columns" },
};

static bool is_listed(const char *list, const char *word)
{
	size_t len = strlen(word);
	for (const char *at = list; len && (at = strstr(at, word)); at += len)
		if ((at == list || at[-1] == ' ') && (at[len] == ' ' || !at[len]))
			return true;
	return false;
}

static bool is_unset(const json_t *v)
{
	if (json_is_string(v))
		return !json_string_length(v) ||
		       is_listed("18446744073709551615 NONE NO_OTHER WITHOUT_ORDINALITY",
		                 json_string_value(v));
	return !v || json_is_null(v) || json_is_false(v) ||
	       (json_is_array(v) && !json_array_size(v));
}

/* Binding may move an argument, or the direction of a quantile, into function_data. */
static int check_call(struct rel_reader *r, const json_t *e)
{
	size_t n = json_array_size(rel_key(e, "children"));
	if (n < json_array_size(rel_key(e, "original_arguments")) ||
	    json_is_true(rel_key(rel_key(e, "function_data"), "desc")))
		return rel_unknown(r, "a bound argument of", rel_function_name(e));
	return 0;
}

static int check_scan(struct rel_reader *r, const json_t *o)
{
	const json_t *columns = rel_key(o, "column_indexes");
	for (size_t i = 0; i < json_array_size(columns); i++)
		if (!rel_is(json_array_get(columns, i), "index_type", "FULL_READ"))
			return rel_unknown(r, "a scan of", "a part of a column");
	return is_unset(rel_key(rel_key(o, "extra_info"), "sample_options"))
	               ? 0
	               : rel_unknown(r, "a scan with", "a sample");
}

int rel_check_fields(struct rel_reader *r, const json_t *node)
{
	const char *kind =
		rel_key_text(node, rel_key(node, "expression_class") ? "expression_class" : "type");
	const char *key;
	json_t *value;
	size_t at = 0;
	while (at < ARRAY_LEN(known) && strcmp(known[at][0], kind) != 0)
		at++;
	if (at == ARRAY_LEN(known))
		return rel_unknown(r, "the node", kind);
	json_object_foreach((json_t *)(uintptr_t)node, key, value)
	{
		if (!is_unset(value) && !is_listed(known[at][1], key))
			return rel_unknown(r, "the field", key);
	}
	return rel_key(node, "column_indexes") ? check_scan(r, node) : check_call(r, node);
}
