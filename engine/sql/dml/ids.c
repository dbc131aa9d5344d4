#include "engine/sql/dml/ids.h"

#include "engine/catalog/meta/ids.h"
#include "engine/catalog/meta/ids_conflict.h"
#include "engine/parser/ast/ast.h"
#include "engine/planner/placement/plan.h"
#include "engine/sql/dml/defaults.h"
#include "engine/sql/write/probe.h"
#include "lib/data/json.h"

int sql_ids_skip(const struct sql_query_context *cx, int64_t table, struct str text, json_t *from,
                 const json_t *with, struct err *err)
{
	json_t *items = json_array(), *greatest = NULL;
	_cleanup_json_ json_t *query = ast_new_select(items, from, NULL);
	int64_t held = 0;
	if (sql_own_expression("greatest(coalesce(max(CAST(" SQL_ID_COLUMN " AS BIGINT)), 0), 0)",
	                       &greatest, err) < 0)
		return err->code;
	json_array_append_new(items, ast_alias(greatest, "held"));
	if (with)
		json_object_set_new(json_object_get(query, "cte_map"), "map", json_deep_copy(with));
	int rc = sql_probe_count(cx, &(struct sql_probe){ text, .tree = query }, &held, err);
	return rc < 0 ? rc : meta_raise_ids(cx->server->meta, table, held, err);
}

int sql_ids_reserve(struct meta *m, struct sql_ids *ids, int64_t table, int64_t n, struct err *err)
{
	ids->table = table;
	ids->reserved = n > ids->wanted ? n : ids->wanted;
	return ids->reserved > META_IDS_MAX
	               ? err_set(err, SQL_ERR(1064), PLAN_TOO_MANY_IDS)
	               : meta_take_ids(m, table, ids->reserved, &ids->first, err);
}

int sql_ids_expression(int64_t first, json_t **ret, struct err *err)
{
	autofree char *text = xasprintf("row_number() OVER () + %lld", (long long)first - 1);
	return sql_own_expression(text, ret, err);
}

int sql_ids_extend(struct meta *m, struct sql_ids *ids, const json_t *data_files, uint64_t rows,
                   struct err *err)
{
	/* Workers of format 12 do not report their greatest value. */
	int64_t greatest = meta_greatest_id(data_files), end = ids->first + ids->reserved, next = 0;
	int64_t needed = greatest ? greatest - ids->first + 1 : (int64_t)rows;
	if (needed <= ids->reserved)
		return 0;
	if (needed > META_IDS_MAX)
		return err_set(err, SQL_ERR(1064), PLAN_TOO_MANY_IDS);
	if (meta_take_ids(m, ids->table, 0, &next, err) < 0 ||
	    (next == end && meta_take_ids(m, ids->table, needed - ids->reserved, &next, err) < 0))
		return err->code;
	if (next == end) {
		ids->reserved = needed;
		return 0;
	}
	/* A source that keeps growing must not outrun every attempt. */
	int64_t wanted = needed + (ids->wanted ? needed : needed / 8);
	ids->wanted = wanted < META_IDS_MAX ? wanted : META_IDS_MAX;
	return err_set(err, SQL_ERR(1213),
	               "Could not reserve AUTO_INCREMENT values beside other writes; try again");
}

void sql_ids_declare(const struct sql_ids *ids, bool stated, json_t *data_files)
{
	if (ids->reserved)
		json_object_set_new(json_array_get(data_files, 0), "generated_ids",
		                    json_pack("[I,I]", (json_int_t)ids->first,
		                              (json_int_t)(ids->first + ids->reserved - 1)));
	if (!stated)
		meta_clear_id_ranges(data_files);
}
