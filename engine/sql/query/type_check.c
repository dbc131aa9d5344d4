#include "engine/sql/query/type_check.h"

#include <stdatomic.h>

#include "engine/common/types/mismatch.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/query/kernels.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

/* Most statements repeat the expressions of earlier ones. */
static bool is_new(const json_t *probe)
{
	enum { SLOTS = 16384 };
	static _Atomic uint64_t seen[SLOTS];
	autofree char *text = json_dumps(probe, JSON_COMPACT);
	const uint64_t hash = str_hash(str_of(text), 0);
	return atomic_exchange(&seen[hash % SLOTS], hash) != hash;
}

/* DuckDB has its own widths of integers, and gives 0.5 a digit before the point.
 * NOLINTNEXTLINE(misc-no-recursion): the parser limits the nesting of types */
static bool agrees(const char *bound, const char *computed)
{
	const struct types_type a = types_stored(types_parse(bound)), b = types_parse(computed);
	if (a.kind == TYPES_INTERVAL) /* a result has its text */
		return b.kind == TYPES_VARCHAR;
	if (a.kind == TYPES_NULL || b.kind == TYPES_NULL || strcmp(computed, "NULL") == 0)
		return true;
	if (a.nested) {
		_cleanup_types_parts_ struct types_parts x = types_split(bound, NULL),
							 y = types_split(computed, NULL);
		bool all = x.shape == y.shape && x.of.n == y.of.n;
		for (size_t i = 0; all && i < x.of.n; i++)
			all = agrees(x.of.v[i].type, y.of.v[i].type);
		return all;
	}
	if (types_is_integer(a))
		return types_is_integer(types_parse(computed + (*computed == 'U')));
	if (a.kind == TYPES_DECIMAL && a.precision == a.scale &&
	    types_equal(types_decimal(a.scale + 1, a.scale), b))
		return true;
	return types_equal(a, b);
}

static int note_column(void *columns, json_t *node, struct err *err)
{
	const char *relation = NULL, *type = NULL;
	(void)err;
	if (ast_column(node, &relation, &type))
		json_object_set_new(columns, type, json_true());
	return 0;
}

/* It groups by all columns, so that aggregates can stand beside other expressions. */
static json_t *select_of(const json_t *probes)
{
	_cleanup_json_ json_t *columns = json_pack("{s:b}", "BOOLEAN", true);
	json_t *list = json_array(), *nulls = json_array(), *keys = json_array(),
	       *set = json_array();
	DATA_EACH(probe, probes)
		json_array_append_new(list, plan_lower(json_object_get(probe, "expression"), 0));
	(void)ast_walk(list, note_column, columns, NULL);
	for (void *at = json_object_iter(columns); at; at = json_object_iter_next(columns, at)) {
		const char *type = json_object_iter_key(at);
		json_array_append_new(nulls, ast_alias(ast_new_cast(ast_new_null(), type), type));
		json_array_append_new(set, json_integer((json_int_t)json_array_size(keys)));
		json_array_append_new(keys, ast_new_column(BIND_PROBED, type));
	}
	json_t *select = ast_new_select(
		list, ast_new_subquery(ast_new_select(nulls, NULL, NULL), BIND_PROBED), NULL);
	json_object_update_new(
		select, json_pack("{s:o, s:[o]}", "group_expressions", keys, "group_sets", set));
	return ast_new_statement(select);
}

void sql_check_types(struct exec *parser, const json_t *probes)
{
	_cleanup_json_ json_t *fresh = json_array(), *types = NULL;
	DATA_EACH(probe, probes)
		if (is_new(probe))
			json_array_append(fresh, probe);
	if (!json_array_size(fresh))
		return;
	_cleanup_json_ json_t *select = select_of(fresh);
	autofree char *sql = NULL;
	struct err err = ERR_INIT;
	/* An invalid query fails by itself. */
	if (exec_deparse(parser, select, &sql, &err) < 0 ||
	    exec_types(parser, NULL, sql, &types, &err) < 0) {
		log_info("event=types_unchecked reason=\"%.200s\"", err.msg);
		return;
	}
	DATA_EACH(column, types) {
		const char *bound = data_text(json_array_get(fresh, column_at), "type");
		if (!agrees(bound, data_text(column, "type")))
			types_log_mismatch(data_text(column, "name"), bound,
			                   data_text(column, "type"));
	}
}
