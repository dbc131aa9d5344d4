#include "engine/sql/dml/defaults.h"

#include "engine/catalog/meta/txn.h"
#include "engine/common/sqlerr.h"
#include "engine/common/types/defaults.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/write/load_update.h"
#include "lib/data/json.h"

int sql_own_expression(const char *text, json_t **ret, struct err *err)
{
	return qp_parse_macro(str_of(text), &(struct qp_options){ 0 }, ret, err);
}

int sql_cast_to_column(json_t *value, const struct meta_column *c, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *child = value;
	autofree char *type = sql_cast_type(c->type, c->declared),
		      *text = xasprintf("CAST(NULL AS %s)", type);
	int rc = sql_own_expression(text, ret, err);
	return rc < 0 ? rc : json_object_set(*ret, "child", child);
}

int sql_default_value(const struct meta_column *c, json_t **ret, struct err *err)
{
	json_t *value = NULL;
	if (meta_column_is_auto(c) || (!c->default_text && !c->nullable))
		return err_set(err, SQL_ERR(1364), "Field '%.200s' doesn't have a default value",
		               c->name);
	if (!c->default_text) {
		*ret = ast_new_null();
		return 0;
	}
	if (strcmp(c->default_text, "CURRENT_TIMESTAMP") == 0)
		return sql_own_expression("now()", ret, err);
	if (!types_default_is_uuid(c->default_text))
		value = ast_new_string(c->default_text);
	else if (sql_own_expression(c->default_text, &value, err) < 0)
		return err->code;
	return sql_cast_to_column(value, c, ret, err);
}
