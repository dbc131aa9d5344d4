/* Queries: which types the columns of their relations have, and of their results. */
#include "engine/planner/bind/typed.h"

#include <stdlib.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/common/types/names.h"
#include "engine/parser/ast/depth.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/packed.h"
#include "engine/parser/functions/functions.h"
#include "engine/common/sqlerr.h"
#include "engine/parser/ast/assign.h"
#include "engine/planner/bind/fold.h"
#include "engine/planner/bind/unfolded.h"
#include "engine/planner/query/prune/derive.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/sketch.h"
#include "engine/parser/ast/convert_sketch.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/bind/typed_time.h"
#include "engine/planner/bind/typed_zone.h"
#include "engine/parser/ast/trino_mark.h"
#include "engine/parser/ast/untyped.h"
#include "engine/planner/bind/typed_quotient.h"
#include "engine/planner/bind/typed_standard.h"
#include "engine/planner/bind/typed_view.h"
#include "engine/planner/bind/strict.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

static void know(struct typed *t, const char *relation, const char *column, struct types_type type)
{
	autofree char *key = xasprintf("%s.%s", relation, column);
	struct types_type *kept = xcalloc(1, sizeof(*kept));
	*kept = type;
	map_put(t->columns, key, kept);
}

/* Columns c0, c1… or, of VALUES, col0, col1… */
static void know_row(struct typed *t, const char *relation, const char *prefix,
                     const struct typed_row *row)
{
	for (size_t i = 0; i < row->n; i++) {
		char column[24];
		snprintf(column, sizeof(column), "%s%zu", prefix, i);
		know(t, relation, column, row->v[i]);
	}
}

static struct typed_row row_of(size_t n)
{
	return (struct typed_row){ xcalloc(n + 1, sizeof(struct types_type)), n };
}

static void row_free(void *p)
{
	struct typed_row *row = p;
	free(row->v);
	free(row);
}

/* == FROM ==================================================================================================== */
static int table(struct typed *t, json_t *ref)
{
	const struct plan_scan *s = plan_query_find(t->q, ast_str(ref, "table_name"));
	for (size_t i = 0; s && i < s->table->n_columns; i++) {
		const struct plan_column *c = &s->table->columns[i];
		t->decimal256 |=
			types_decimal256_parse(str_of(c->type), &(struct types_type){ 0 }) > 0;
		know(t, s->name, c->name,
		     bind_zone_of_scanned(t, s->table, c->name, bind_typed_stored(c)));
	}
	const struct typed_row *cte = s ? NULL : map_get(t->ctes, ast_str(ref, "table_name"));
	if (cte)
		know_row(t, ast_str(ref, "alias"), "c", cte);
	return 0;
}

/* Whether a value gives the same `want` directly and through the common type of its list. */
static bool survives(struct types_type have, struct types_type common, struct types_type want)
{
	if (have.kind == TYPES_NULL || (types_is_integer(have) && types_is_integer(common)))
		return true;
	/* DuckDB gives an integer literal ten digits, and would drop places to keep them. */
	if (types_is_exact(have) && common.kind == TYPES_DECIMAL && types_is_exact(want))
		return common.precision < TYPES_DECIMAL_MAX &&
		       common.scale + types_integer_digits(types_of(TYPES_INT)) <=
		               TYPES_DECIMAL_MAX;
	return have.kind != TYPES_UNKNOWN && types_equal(have, common);
}

/* A column of INSERT … VALUES: each value is converted by itself, unless a common type changes none. */
static int assigned(struct typed *t, const json_t *target, json_t *const *items, size_t n,
                    struct types_type *ret)
{
	const char *type = data_text(target, "type"), *declared = data_text(target, "declared");
	autofree struct types_type *types = xcalloc(n + 1, sizeof(*types));
	for (size_t i = 0; i < n; i++) {
		ast_untyped_assign(items[i], type);
		if (bind_typed_value(t, items[i], &types[i]) < 0)
			return t->err->code;
		types[i] = bind_time_as_text(t, items[i], types[i]);
	}
	/* Texts for instants stay texts, because their UTC copy is computed from them too. */
	autofree char *texts = NULL;
	for (size_t i = 0; !texts && i < n; i++)
		texts = plan_instants_as_text(types[i], data_get(target, "instants.field"));
	type = texts ? texts : type;
	autofree char *marked = types_marked(type, declared);
	if (!map_get(t->q->texts, marked))
		map_put(t->q->texts, marked, xstrdup(marked));
	struct types_type want = types_parse(map_get(t->q->texts, marked));
	if (types_sketch_stored(type, declared))
		want = types_of(types_sketch_stored(type, declared));
	bool common = bind_typed_common(t, TYPES_ONE_COLUMN, types, n, ret);
	for (size_t i = 0; common && i < n; i++)
		common = (n == 1 || survives(types[i], *ret, want)) &&
		         !(want.kind == TYPES_DECIMAL &&
		           strlen(data_text(items[i], "literal.text")) > TYPES_DECIMAL_MAX &&
		           types[i].kind == TYPES_DOUBLE);
	if (common)
		return 0;
	for (size_t i = 0; i < n; i++) {
		autofree char *why = NULL;
		json_t *value = plan_assign(json_deep_copy(items[i]), types[i], type, declared);
		json_t *lost =
			data_get_bool(target, "strict", false)
				? plan_assign_lost(items[i], value, types[i],
		                                   data_text(target, "name"), type, declared, &why)
				: NULL;
		if (data_get_bool(target, "counted", false))
			plan_assign_count(items[i], value, types[i], data_text(target, "name"),
			                  type, declared, !data_get_bool(target, "strict", false));
		plan_become(
			items[i],
			lost ? ast_new_case(lost, plan_assign_error(why, items[i], types[i]), value)
			     : value);
	}
	*ret = want;
	return 0;
}

/* VALUES: one type for each column. */
static int values(struct typed *t, json_t *ref)
{
	json_t *rows = json_object_get(ref, "values");
	size_t n = json_array_size(rows), width = json_array_size(json_array_get(rows, 0));
	autofree json_t **column = xcalloc(n + 1, sizeof(json_t *));
	struct typed_row row = row_of(width);
	int rc = 0;
	for (size_t c = 0; rc == 0 && c < width; c++) {
		for (size_t r = 0; r < n; r++)
			column[r] = json_array_get(json_array_get(rows, r), c);
		const json_t *target = json_array_get(json_object_get(ref, PLAN_VALUES_TARGETS), c);
		rc = target ? assigned(t, target, column, n, &row.v[c])
		            : bind_typed_unify(t, TYPES_ONE_COLUMN, column, n, &row.v[c]);
		if (rc == 0 && !target)
			bind_typed_probe_column(t, column, n, row.v[c]);
	}
	(void)json_object_del(ref, PLAN_VALUES_TARGETS);
	t->has_unchecked_date |= json_object_get(ref, AST_PACKED) != NULL;
	if (rc == 0)
		bind_typed_unpack(ref);
	know_row(t, ast_str(ref, "alias"), "col", &row);
	free(row.v);
	return rc;
}

/* unnest() gives the items of its array, a series whole numbers. */
static int function(struct typed *t, json_t *ref)
{
	json_t *call = json_object_get(ref, "function");
	bool unnest = strcmp(ast_str(call, "function_name"), "unnest") == 0;
	struct types_type type = { 0 };
	_cleanup_json_ json_t *series = unnest ? ast_arg(call, 0) : json_incref(call);
	bool counts = strcmp(ast_str(series, "function_name"), "generate_series") == 0 ||
	              strcmp(ast_str(series, "function_name"), "range") == 0;
	int rc = 0;
	for (size_t i = ast_arg_count(counts ? series : call); rc == 0 && i-- > 0;) {
		_cleanup_json_ json_t *arg = ast_arg(counts ? series : call, i);
		rc = bind_typed_expr(t, arg, &type);
		if (rc == 0 && counts)
			bind_typed_shorten_sum(t, arg, type);
		if (rc == 0 && counts && type.kind == TYPES_LARGEINT)
			plan_cast(arg, "BIGINT");
	}
	if (rc == 0 && unnest && type.nested && bind_typed_shape(type) != TYPES_ARRAY)
		return err_set(t->err, SQL_ERR(1064), "unnest takes arrays, not a MAP or a STRUCT");
	know(t, ast_str(ref, "alias"), "c0",
	     counts ? types_of(types_is_integer(type) ? TYPES_BIGINT : TYPES_UNKNOWN)
	     : data_is(series, "function_name", "roost_bitmap_parts") ? types_of(TYPES_BITMAP)
	                                                              : bind_typed_item(t, type));
	return rc;
}

/* Earlier releases stored more than 38 digits for a column that is now computed in 38. */
static void keep_stored_precision(json_t *ref, const struct typed_row *row)
{
	DATA_EACH(name, json_object_get(ref, BIND_STORED_TYPES)) {
		const struct types_type stored = types_parse(json_string_value(name));
		if (name_at < row->n && stored.kind == TYPES_DECIMAL256 &&
		    row->v[name_at].origin.narrowed && row->v[name_at].scale == stored.scale)
			row->v[name_at].origin.declared = (uint8_t)stored.precision;
	}
	(void)json_object_del(ref, BIND_STORED_TYPES);
}

static int from(struct typed *t, json_t *ref)
{
	const char *type = ast_type(ref);
	struct typed_row row = { 0 };
	if (strcmp(type, "BASE_TABLE") == 0)
		return table(t, ref);
	if (strcmp(type, "EXPRESSION_LIST") == 0)
		return values(t, ref);
	if (strcmp(type, "TABLE_FUNCTION") == 0)
		return function(t, ref);
	if (strcmp(type, "JOIN") == 0) {
		int rc = from(t, json_object_get(ref, "left"));
		if (rc == 0)
			rc = from(t, json_object_get(ref, "right"));
		return rc < 0 ? rc : bind_typed_condition(t, json_object_get(ref, "condition"));
	}
	if (strcmp(type, "SUBQUERY") != 0)
		return 0;
	json_t *node = json_object_get(json_object_get(ref, "subquery"), "node");
	int rc = bind_typed_node(t, node, &row);
	keep_stored_precision(ref, &row);
	if (rc == 0) {
		bind_typed_view(t, ref, &row);
		know_row(t, ast_str(ref, "alias"), "c", &row);
	}
	free(row.v);
	return rc;
}

/* == queries ================================================================================================= */
static int modifiers(struct typed *t, json_t *node)
{
	size_t i;
	json_t *m;
	int rc = 0;
	json_array_foreach(json_object_get(node, "modifiers"), i, m)
	{
		if (rc == 0)
			rc = bind_typed_orders(t, json_object_get(m, "orders"));
		if (rc == 0)
			rc = bind_typed_all(t, json_object_get(m, "distinct_on_targets"));
	}
	return rc;
}

static int select_item(struct typed *t, json_t *node, size_t i, struct types_type *ret)
{
	json_t *item = json_array_get(json_object_get(node, "select_list"), i);
	if (!bind_is_widened(node, i))
		return bind_typed_value(t, item, ret);
	t->widens_decimals = true;
	t->ordinary_keys = json_object_get(node, "group_expressions");
	const int rc = bind_typed_value(t, item, ret);
	t->widens_decimals = false;
	t->ordinary_keys = NULL;
	return rc;
}

static int select_node(struct typed *t, json_t *node, struct typed_row *ret)
{
	static const char *const parts[] = { "where_clause", "having", "qualify" };
	json_t *list = json_object_get(node, "select_list");
	int rc = from(t, json_object_get(node, "from_table"));
	const bool outer = t->keeps_constants;
	json_t *outer_keys = t->quotients.keys;
	_cleanup_json_ json_t *keys = bind_quotient_keys(node);
	t->quotients.keys = keys;
	t->keeps_constants |= bind_has_nullable_constant(node);
	*ret = row_of(json_array_size(list));
	for (size_t i = 0; rc == 0 && i < ret->n; i++)
		rc = select_item(t, node, i, &ret->v[i]);
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(parts); i++)
		rc = bind_typed_condition(t, json_object_get(node, parts[i]));
	DATA_EACH(key, json_object_get(node, "group_expressions"))
		rc = rc < 0 ? rc : bind_typed_value(t, key, &(struct types_type){ 0 });
	rc = rc < 0 ? rc : modifiers(t, node);
	bind_group_checked_columns(node);
	t->keeps_constants = outer;
	t->quotients.keys = outer_keys;
	return rc;
}

/* Whether the types of a SELECT's columns may change without changing which rows it gives. */
static bool is_plain(const json_t *node)
{
	return strcmp(ast_type(node), "SELECT_NODE") == 0 &&
	       json_array_size(json_object_get(node, "modifiers")) == 0;
}

void bind_typed_wrap(struct typed *t, json_t *node, size_t width)
{
	autofree char *name = xasprintf("__u%zu", t->wrapped++);
	json_t *list = json_array();
	for (size_t i = 0; i < width; i++) {
		autofree char *column = xasprintf("c%zu", i);
		json_array_append_new(list, ast_alias(ast_new_column(name, column), column));
	}
	_cleanup_json_ json_t *around =
		ast_new_select(list, ast_new_subquery(json_copy(node), name), NULL);
	json_object_clear(node);
	json_object_update(node, around);
}

json_t *bind_typed_outputs(struct typed *t, json_t *node, size_t width)
{
	if (!is_plain(node))
		bind_typed_wrap(t, node, width);
	return json_object_get(node, "select_list");
}

void bind_typed_convert_part(struct typed *t, enum types_use use, json_t *node,
                             const struct typed_row *have, const struct typed_row *want)
{
	bool same = true;
	for (size_t i = 0; i < want->n; i++)
		same = same && types_sketch(have->v[i]) == types_sketch(want->v[i]) &&
		       types_has_time(have->v[i]) == types_has_time(want->v[i]) &&
		       (types_equal(have->v[i], want->v[i]) ||
		        (!(have->v[i].nested && want->v[i].nested) &&
		         (have->v[i].kind == TYPES_UNKNOWN || want->v[i].kind == TYPES_UNKNOWN)) ||
		        (types_is_numeric(have->v[i]) && types_is_numeric(want->v[i]) &&
		         !bind_typed_needs_cast(have->v[i], want->v[i])));
	if (same)
		return;
	json_t *list = bind_typed_outputs(t, node, want->n);
	for (size_t i = 0; i < want->n; i++)
		bind_convert_to_common(t, json_array_get(list, i), use, have->v[i], want->v[i]);
}

/* The parts of a UNION and its like: children, or left and right. */
static size_t parts_of(json_t *node, json_t ***ret)
{
	json_t *children = json_object_get(node, "children");
	size_t n = json_array_size(children), at = 0;
	*ret = xcalloc(n + 3, sizeof(json_t *));
	for (; at < n; at++)
		(*ret)[at] = json_array_get(children, at);
	if (json_is_object(json_object_get(node, "left")))
		(*ret)[at++] = json_object_get(node, "left");
	if (json_is_object(json_object_get(node, "right")))
		(*ret)[at++] = json_object_get(node, "right");
	return at;
}

static int common_row(struct typed *t, const json_t *node, json_t *const *parts,
                      const struct typed_row *rows, size_t n, struct typed_row *ret)
{
	autofree struct types_type *column = xcalloc(n + 1, sizeof(*column));
	autofree json_t **items = xcalloc(n + 1, sizeof(json_t *));
	*ret = row_of(rows[0].n);
	for (size_t c = 0; c < ret->n; c++) {
		for (size_t i = 0; i < n; i++) {
			column[i] = rows[i].n == ret->n ? rows[i].v[c] : types_of(TYPES_UNKNOWN);
			items[i] = json_array_get(json_object_get(parts[i], "select_list"), c);
		}
		if (bind_standard_literals(t, TYPES_ONE_COLUMN, items, column, n) < 0)
			return t->err->code;
		for (size_t i = 0; i < n; i++)
			if (rows[i].n == ret->n)
				rows[i].v[c] = column[i];
		const bool outer = t->widens_decimals;
		t->widens_decimals |= bind_is_widened(node, c);
		const bool common = bind_typed_common(t, TYPES_ONE_COLUMN, column, n, &ret->v[c]);
		t->widens_decimals = outer;
		if (!common)
			return err_set(
				t->err, SQL_ERR(1064),
				"Getting analyzing error. Detail message: Incompatible return "
				"types in column %zu of a UNION.",
				c + 1);
		if (bind_typed_stays_float(items, column, n, ret->v[c]))
			ret->v[c] = types_of(TYPES_FLOAT);
	}
	return 0;
}

static void probe_parts(struct typed *t, json_t *const *parts, size_t n,
                        const struct typed_row *row)
{
	autofree json_t **items = xcalloc(n + 1, sizeof(json_t *));
	for (size_t c = 0; c < row->n; c++) {
		for (size_t i = 0; i < n; i++)
			items[i] = json_array_get(json_object_get(parts[i], "select_list"), c);
		bind_typed_probe_column(t, items, n, row->v[c]);
	}
}

/* Pruning derives conditions only on the columns that DuckDB need not convert. */
static void mark_same_types(json_t *node, const struct typed_row *rows, size_t n,
                            const struct typed_row *common)
{
	json_t *same = json_object();
	for (size_t c = 0; c < common->n; c++) {
		const struct types_type want = common->v[c];
		bool is_same = want.kind != TYPES_UNKNOWN;
		for (size_t i = 0; is_same && i < n; i++)
			is_same = rows[i].n == common->n && rows[i].v[c].kind != TYPES_UNKNOWN &&
			          (types_equal(rows[i].v[c], want) || !types_is_numeric(want) ||
			           !types_is_numeric(rows[i].v[c]));
		autofree char *name = xasprintf("c%zu", c);
		if (is_same)
			json_object_set_new(same, name, json_true());
	}
	json_object_set_new(node, PLAN_SAME_TYPES, same);
}

static int set_node(struct typed *t, json_t *node, struct typed_row *ret)
{
	autofree json_t **parts = NULL;
	size_t n = parts_of(node, &parts);
	autofree struct typed_row *rows = xcalloc(n + 1, sizeof(*rows));
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = bind_typed_node(t, parts[i], &rows[i]);
	if (rc == 0 && n > 0)
		rc = common_row(t, node, parts, rows, n, ret);
	if (rc == 0 && n > 0 && !(t->catalog->overflow & BIND_AS_STORED))
		mark_same_types(node, rows, n, ret);
	for (size_t i = 0; i < n; i++) {
		if (rc == 0 && rows[i].n == ret->n)
			bind_typed_convert_part(t, TYPES_ONE_COLUMN, parts[i], &rows[i], ret);
		free(rows[i].v);
	}
	if (rc == 0 && t->probes)
		probe_parts(t, parts, n, ret);
	return rc;
}

static int with(struct typed *t, json_t *node)
{
	size_t i;
	json_t *entry;
	json_array_foreach(json_object_get(json_object_get(node, "cte_map"), "map"), i, entry)
	{
		struct typed_row *row = xcalloc(1, sizeof(*row));
		json_t *query = json_object_get(json_object_get(entry, "value"), "query_node");
		int rc = bind_typed_node(t, query, row);
		map_put(t->ctes, ast_str(entry, "key"), row);
		if (rc < 0)
			return rc;
	}
	return 0;
}

static void to_array(json_t *node, size_t column, struct types_type type)
{
	autofree json_t **parts = NULL;
	json_t *e = json_array_get(json_object_get(node, "select_list"), column);
	if (e)
		(void)plan_sketch_to_array(e, type);
	for (size_t i = parts_of(node, &parts); i-- > 0;)
		to_array(parts[i], column, type);
}

/* The binary form does not sort by its members. */
static void sort_bitmaps_as_arrays(json_t *node, const struct typed_row *row)
{
	DATA_EACH(modifier, json_object_get(node, "modifiers")) {
		DATA_EACH(order, json_object_get(modifier, "orders")) {
			int64_t position = 0;
			if (!ast_int(json_object_get(order, "expression"), &position))
				continue;
			size_t column = (size_t)position - 1;
			if (column >= row->n || types_sketch(row->v[column]) != TYPES_BITMAP)
				continue;
			to_array(node, column, row->v[column]);
			row->v[column] = types_sketch_array(TYPES_BITMAP);
		}
	}
}

int bind_typed_node(struct typed *t, json_t *node, struct typed_row *ret)
{
	int rc = with(t, node);
	if (rc < 0)
		return rc;
	rc = strcmp(ast_type(node), "SELECT_NODE") == 0 ? select_node(t, node, ret)
	     : *ast_str(node, "cte_name")               ? bind_typed_recursive(t, node, ret)
	                                                : set_node(t, node, ret);
	if (rc < 0)
		return rc;
	(void)json_object_del(node, BIND_WIDENED);
	sort_bitmaps_as_arrays(node, ret);
	return 0;
}

void bind_sketch_as_array(struct plan_query *q, size_t column)
{
	if (!types_sketch(q->types[column]))
		return;
	to_array(q->node, column, q->types[column]);
	q->types[column] = types_sketch_array(types_sketch(q->types[column]));
}

/* Only a cast enforces a precision of 76 digits. */
static void check_precision(json_t *node, size_t column, struct types_type type)
{
	autofree json_t **parts = NULL;
	json_t *e = json_array_get(json_object_get(node, "select_list"), column);
	if (e) {
		autofree char *name = types_text(type);
		plan_become(e, ast_new_cast(ast_alias(json_copy(e), ""), name));
		(void)bind_typed_cast_or_fail(e, type, type);
	}
	for (size_t i = parts_of(node, &parts); i-- > 0;)
		check_precision(parts[i], column, type);
}

/* Limits and the bounds of frames need no conversions, but a call there needs its body. */
static int finish(void *typed, json_t *node, struct err *err)
{
	(void)err;
	(void)json_object_del(node, PLAN_ARGUMENT_OF);
	(void)json_object_del(node, AST_UNTYPED);
	(void)ast_take_trino_mark(node);
	if (strcmp(ast_str(node, "function_name"), PLAN_TODAY) == 0)
		return bind_time_today(typed, node);
	return ast_is(node, "CALL") && !json_object_get(node, AST_CALL_BODY)
	               ? bind_typed_value(typed, node, &(struct types_type){ 0 })
	               : 0;
}

static int check_depth(const struct typed *t)
{
	int rc = ast_check_depth(t->q->node, t->err);
	_cleanup_json_ json_t *lowered =
		rc == 0 && t->calls ? ast_lower(t->q->node, NULL, 0) : NULL;
	return lowered ? ast_check_depth(lowered, t->err) : rc;
}

/* The warnings of tables do not depend on parameter values, so cached plans repeat them. */
static void warn_of_tables(struct typed *t)
{
	const size_t before = json_array_size(t->q->warnings);
	for (size_t i = 0; i < t->q->n_tables; i++)
		DATA_EACH(message, json_object_get(t->q->tables[i]->lake, "warnings"))
			bind_typed_add_warning(t, data_str(message).p);
	t->q->n_advice += json_array_size(t->q->warnings) - before;
}

int bind_types(struct plan_query *q, const struct bind_catalog *catalog, struct err *err)
{
	_cleanup_json_ json_t *probes = catalog->check_types ? json_array() : NULL;
	_cleanup_json_ json_t *zones = json_array();
	struct typed t = { .q = q,
		           .catalog = catalog,
		           .zones = zones,
		           .probes = probes,
		           .wraps = catalog->overflow & BIND_WRAPS,
		           .widens_integers = catalog->overflow & BIND_WIDENS_INTEGERS,
		           .widens_decimals = catalog->overflow & BIND_WIDENS_DECIMALS,
		           .raises = catalog->raises,
		           .strict = catalog->strict,
		           .err = err,
		           .columns = map_new(free),
		           .ctes = map_new(row_free) };
	warn_of_tables(&t);
	struct typed_row row = { 0 };
	q->texts = map_new(free);
	if (t.widens_decimals && catalog->fitting.any) {
		bind_mark_widened(q->node, &catalog->fitting);
		t.widens_decimals = false;
	}
	int rc = bind_typed_node(&t, q->node, &row);
	if (rc == 0)
		bind_time_results(&t, q->node, &row);
	/* A write checks the precision of its target instead. */
	for (size_t i = 0;
	     rc == 0 && t.raises && !catalog->sketches && !catalog->is_row && i < row.n; i++)
		if (row.v[i].precision >= TYPES_DECIMAL256_MAX)
			check_precision(q->node, i, row.v[i]);
	if (rc == 0)
		rc = ast_walk(q->node, finish, &t, err);
	if (rc == 0)
		rc = check_depth(&t);
	if (rc == 0)
		bind_match_unfolded(q);
	json_decref(TAKE_PTR(q->folded));
	if (rc == 0 && catalog->check_types)
		catalog->check_types(catalog->files_arg, probes);
	map_free(t.columns);
	map_free(t.ctes);
	free(q->types);
	q->types = row.v;
	return rc == 0 && t.has_checks ? BIND_HAS_CHECKS : rc;
}
