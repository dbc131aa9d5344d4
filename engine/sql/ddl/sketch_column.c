#include "engine/sql/ddl/sketch_column.h"

#include "engine/common/sqlerr.h"
#include "engine/common/types/sketch.h"
#include "lib/data/json.h"

int sql_sketch_column_add(json_t *column, struct err *err)
{
	enum types_kind sketch = types_sketch_named(data_text(column, "declared"));
	const struct str aggregate = str_of(data_text(column, "aggregate"));
	autofree char *own = xasprintf("%s_UNION", types_sketch_name(sketch));
	bool fits =
		!aggregate.len || str_starts(aggregate, "REPLACE") || str_caseeqs(aggregate, own);
	/* A default is the text of an array. */
	if (sketch && fits && !*data_text(column, "default"))
		return json_object_set_new(column, "type", json_string(TYPES_SKETCH_BINARY));
	if (str_eqs(aggregate, "PERCENTILE_UNION"))
		return err_set(err, SQL_ERR(1064),
		               "PERCENTILE_UNION of column '%.200s' needs the type PERCENTILE and "
		               "no default value",
		               data_text(column, "name"));
	if (sketch == TYPES_PERCENTILE)
		json_object_set_new(column, "declared", json_string("array<double>"));
	return 0;
}

int sql_sketch_column_modify(struct meta_column *old, json_t *step, struct err *err)
{
	enum types_kind sketch = types_sketch_stored(old->type, old->declared);
	json_t *column = json_object_get(step, "column");
	if (!sketch)
		return 0;
	if (data_is(column, "declared", old->declared))
		return json_object_set_new(column, "type", json_string(old->type));
	if (sketch == TYPES_PERCENTILE && str_eqs(str_of(old->aggregate), "PERCENTILE_UNION"))
		return err_set(err, SQL_ERR(1064),
		               "Can not change the type of a PERCENTILE_UNION column");
	old->type = (char *)types_sketch_array(sketch).nested;
	return json_object_set_new(step, "sketch", json_string(types_sketch_name(sketch)));
}
