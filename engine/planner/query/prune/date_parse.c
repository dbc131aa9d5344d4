#include "engine/planner/query/prune/date_parse.h"

#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/query/prune/partition.h"
#include "lib/data/json.h"

enum { DATE_FIELDS = 3, YEAR_DIGITS = 4 };

/* Returns the number of fields in a format if they descend from the year with at most one separator between them, or else 0. */
static size_t count_fields(const char *format)
{
	static const char order[] = "YmdHis";
	for (size_t n = 0; format && order[n] && format[0] == '%' && format[1] == order[n]; n++) {
		format += 2;
		if (!*format)
			return n + 1;
		format += strchr("-/.: _", *format) != NULL;
	}
	return 0;
}

static size_t fields_of(const json_t *e)
{
	return data_is(e, "function_name", "roost_trino_date_parse") &&
	                       ast_is(ast_argument(e, 0), "COLUMN_REF")
	               ? count_fields(plan_constant(ast_argument(e, 1), "STRING"))
	               : 0;
}

static int stop_at_date_parse(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(fields_of(node) >= DATE_FIELDS);
}

static json_t *as_str_to_date(void *arg, json_t *node)
{
	(void)arg;
	/* The check of a failed call (bind/strict.h) only adds an error, which a row that is not read cannot raise. */
	if (data_is(node, "children.1.case_checks.0.when_expr.function_name", "roost_invalid"))
		node = data_get(node, "children.0");
	const size_t fields = fields_of(node);
	if (fields < DATE_FIELDS)
		return NULL;
	json_t *call = ast_new_call2("roost_str_to_date", ast_arg(node, 0), ast_arg(node, 1));
	return fields > DATE_FIELDS ? call : ast_new_cast(ast_new_cast(call, "DATE"), "TIMESTAMP");
}

json_t *plan_without_date_parse(const json_t *tree)
{
	if (ast_walk((json_t *)(uintptr_t)tree, stop_at_date_parse, NULL, NULL) == 0)
		return NULL;
	_cleanup_json_ json_t *holder = json_pack("[o]", json_deep_copy(tree));
	ast_replace(holder, as_str_to_date, NULL);
	return json_incref(json_array_get(holder, 0));
}

/* Returns true if, for each partition expression that parses a string as a time, the partition's strings start with one four-digit year. */
static bool has_full_years(const struct plan_scan *s, size_t partition)
{
	const struct meta_partitions *p = s->table->partitions;
	DATA_EACH(element, json_object_get(p->by, "columns")) {
		if (!types_is_time(types_parse(data_text(element, "expression.type"))) ||
		    !types_is_text(
			    types_parse(plan_column_type(s->table, data_text(element, "name")))))
			continue;
		const json_t *bounds = meta_partition_bounds(p, partition, element_at);
		const char *least = data_text(bounds, "0");
		if (*least == '0' || strspn(least, "0123456789") < YEAR_DIGITS ||
		    strncmp(least, data_text(bounds, "1"), YEAR_DIGITS) != 0)
			return false;
	}
	return true;
}

void plan_prune_by_date_parse(struct plan_scan *s, const json_t *condition)
{
	const struct meta_partitions *p = s->table->partitions;
	_cleanup_json_ json_t *implied = plan_without_date_parse(condition);
	if (!implied)
		return;
	autofree enum meta_rows *rows = plan_judge_partitions(s, implied);
	autofree int64_t *ids = xcalloc(p->n + 1, sizeof(*ids));
	size_t kept = 0;
	for (size_t i = 0; i < p->n; i++)
		if (rows[i] != META_NO_ROW || !has_full_years(s, i))
			ids[kept++] = p->v[i].id;
	if (kept < p->n)
		plan_keep_partitions(s, ids, kept);
}
