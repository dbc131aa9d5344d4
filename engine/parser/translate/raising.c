#include "engine/parser/translate/raising.h"

#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "lib/data/json.h"

/* Partition pruning needs a date literal as it is. */
static bool cannot_fail(const json_t *cast, struct str type)
{
	const char *text = plan_constant(json_object_get(cast, "child"), "STRING");
	const bool time = str_caseeqs(type, "DATE") || str_caseeqs(type, "TIMESTAMP");
	return data_get_bool(cast, "try_cast", false) || str_caseeqs(type, "VARCHAR") ||
	       (time && text && types_time_of(str_of(text), &(int64_t){ 0 }));
}

static int find_place(void *ret, json_t *node, struct err *err)
{
	(void)err;
	if (!data_is(node, "function_name", "conversion"))
		return 0;
	*(json_t **)ret = node;
	return -1;
}

json_t *sql_raising(json_t *e, const char *written_type)
{
	const struct str name = str_of(ast_str(e, "function_name"));
	const bool json = str_caseeqs(name, "parse_json") ||
	                  str_caseeqs(str_of(written_type), "JSON"),
		   clock = str_caseeqs(str_of(written_type), "TIME"),
		   date = str_caseeqs(name, "str_to_date") || str_caseeqs(name, "str2date") ||
	                  str_caseeqs(name, "trino_date_parse") ||
	                  (ast_arg_count(e) == 2 &&
	                   (str_caseeqs(name, "to_date") || str_caseeqs(name, "to_timestamp"))),
		   cast = ast_is(e, "CAST");
	json_t *holder = cast ? e : data_get(e, "arguments.0");
	const char *key = cast ? "child" : "expression";
	const struct str type =
		str_of(json || clock ? written_type : data_text(e, "type_expr.type_name"));
	if (!holder || (cast ? cannot_fail(e, type) : !json && !date))
		return NULL;
	/* In Trino's dialect, these calls are part of the cast. */
	for (json_t *inner = json_object_get(holder, key);
	     data_is(inner, "function_name", "trino_rounded") ||
	     data_is(inner, "function_name", "trino_for");
	     inner = json_object_get(holder, key)) {
		if (data_is(ast_argument(inner, 2), "literal.text", "try") || !ast_arg_count(inner))
			return NULL;
		holder = data_get(inner, "arguments.0");
		key = "expression";
	}
	const char *wanted = cast ? written_type : json ? "JSON" : "date";
	/* DuckDB evaluates a constant condition while it plans, so the condition has its own test of the conversion. */
	json_t *place = NULL,
	       *checked = sql_macro(
		       "(x, type) -> coalesce(conversion(x), CASE WHEN roost_invalid("
		       "CASE WHEN conversion(x) IS NULL THEN CAST(x AS VARCHAR) END, type) THEN "
		       "NULL END)",
		       json_pack("[O,o]", json_object_get(holder, key), ast_new_string(wanted)));
	(void)ast_walk(checked, find_place, &place, NULL);
	json_object_set_new(holder, key, ast_arg(place, 0));
	return checked;
}

static int fill_place(void *conversion, json_t *node, struct err *err)
{
	(void)err;
	if (!data_is(node, "function_name", "conversion"))
		return 0;
	plan_become(node, ast_alias(json_deep_copy(conversion), ""));
	return AST_SKIP;
}

void sql_raising_finish(json_t *checked, json_t *conversion)
{
	(void)ast_walk(checked, fill_place, conversion, NULL);
}
