/* Subqueries that are expressions. */
#include <string.h>

#include "engine/common/types/parts.h"
#include "engine/common/types/sketch.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/derived.h"
#include "engine/planner/bind/fold.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/typed_time.h"
#include "engine/planner/bind/typed_zone.h"
#include "engine/planner/bind/typed_standard.h"
#include "engine/planner/bind/typed_trino.h"
#include "engine/planner/bind/strict.h"
#include "lib/data/json.h"

/* Checks the constants that a subquery selects as a string or a time, which is compared with a value of type `to`. */
static void check_selected(struct typed *t, const json_t *node, size_t at, struct types_type from,
                           struct types_type to)
{
	_cleanup_json_ json_t *items = json_array();
	bind_derived_outputs(node, at, items);
	if (types_is_time(from))
		bind_typed_warn_times(t, items, to);
	DATA_EACH(item, types_is_time(from) ? NULL : items)
		bind_typed_warn(t, item, from, to);
}

/* x = ANY (…) and (x, y) IN (…): each operand and its column get a common type. */
static int match_subquery(struct typed *t, enum types_use use, json_t *left, json_t *node,
                          const struct typed_row *row)
{
	bool tuple = row->n > 1 && data_is(left, "function_name", "row") &&
	             ast_arg_count(left) == row->n;
	if (row->n != 1 && !tuple)
		return bind_typed_all(t, left);
	autofree struct types_type *want = xcalloc(row->n, sizeof(*want));
	for (size_t i = 0; i < row->n; i++) {
		json_t *operand = tuple ? ast_argument(left, i) : left;
		struct types_type x, y = row->v[i], common;
		int rc = bind_typed_expr(t, operand, &x);
		if (rc < 0)
			return rc;
		struct types_type pair[] = { x, y };
		if (bind_standard_elapsed(t, use, (json_t *[]){ operand, NULL }, pair, 2) < 0)
			return t->err->code;
		x = pair[0];
		bind_standard_literal(operand, &x, y);
		bind_typed_warn(t, operand, x, y);
		if (y.kind == TYPES_VARCHAR || types_is_time(y))
			check_selected(t, node, i, y, x);
		if (x.kind == TYPES_BOOLEAN && y.kind == TYPES_VARCHAR) {
			bind_read_truth(json_array_get(bind_typed_outputs(t, node, row->n), i),
			                &row->v[i], x);
			y = row->v[i];
		}
		bind_read_truth(operand, &x, y);
		bind_zone_read_column(t, node, row, i, x);
		bind_zone_read(t, operand, x, y);
		if (!tuple && use == TYPES_ORDER &&
		    bind_time_order_subquery_with_strings(t, left, x, node, row))
			return 0;
		bool converts =
			(y.kind != TYPES_UNKNOWN || y.nested || types_has_time(x)) &&
			!types_equal(x, y) && !(types_is_numeric(x) && types_is_numeric(y)) &&
			bind_typed_common(t, use, (struct types_type[]){ x, y }, 2, &common);
		converts = converts || (!types_equal(x, y) && types_unify(use, x, y, &common) &&
		                        types_is_decimal(common));
		if (converts && types_sketch(common))
			common = types_sketch_array(types_sketch(common));
		want[i] = converts          ? common
		          : types_sketch(y) ? types_sketch_array(types_sketch(y))
		                            : y;
		if (converts)
			bind_convert_to_common(t, operand, use, x, common);
	}
	bind_typed_convert_part(t, use, node, row, &(struct typed_row){ want, row->n });
	return 0;
}

int bind_typed_subquery(struct typed *t, json_t *e, struct types_type *ret)
{
	struct typed_row row = { 0 };
	json_t *child = json_object_get(e, "child");
	json_t *node = json_object_get(json_object_get(e, "subquery"), "node");
	int rc = bind_typed_node(t, node, &row);
	bool scalar = strcmp(ast_str(e, "subquery_type"), "SCALAR") == 0;
	*ret = scalar && row.n == 1 ? row.v[0] : types_of(scalar ? TYPES_UNKNOWN : TYPES_BOOLEAN);
	const bool is_trinos = ast_take_trino_mark(e);
	if (rc == 0 && json_is_object(child))
		rc = match_subquery(t, bind_typed_use(ast_str(e, "comparison_type")), child, node,
		                    &row);
	if (rc == 0 && is_trinos && json_is_object(child) && row.n == 1 &&
	    bind_typed_shape(row.v[0]) != TYPES_LEAF) {
		bind_trino_reject_null_elements(child, row.v[0].nested);
		bind_trino_reject_null_elements(json_array_get(bind_typed_outputs(t, node, 1), 0),
		                                row.v[0].nested);
	}
	/* DuckDB gives a subquery without a type its volatile row check in any case (query/correlated.h). */
	if (rc == 0 && ret->kind == TYPES_NULL) {
		plan_cast(json_array_get(bind_typed_outputs(t, node, 1), 0), "BOOLEAN");
		plan_become(e, ast_new_case(ast_alias(json_copy(e), ""), ast_new_null(),
		                            ast_new_null()));
	}
	free(row.v);
	return rc;
}
