#include "engine/sql/jobs/retention.h"

#include "engine/sql/query/expression.h"
#include "engine/sql/query/fileset/partition_match.h"
#include "lib/data/json.h"

#define CONDITION SQL_RETENTION_CONDITION

int sql_retention_check(struct sql_server *server, const json_t *definition,
                        const json_t *properties, struct err *err)
{
	const struct sql_query_context cx = { .server = server, .db = "", .user = "root" };
	_cleanup_json_ json_t *columns = json_array(), *tree = NULL;
	if (!*data_text(properties, CONDITION))
		return 0;
	DATA_EACH(c, json_object_get(definition, "columns")) {
		bool partitions = false;
		DATA_EACH(by, data_get(definition, "partitions.by.columns"))
			partitions |= strcasecmp(data_text(by, "name"), data_text(c, "name")) == 0;
		if (partitions)
			json_array_append(columns, c);
	}
	if (!json_array_size(columns))
		return err_set(err, SQL_ERR(1064), CONDITION ": the table has no partitions");
	int rc = sql_expression_of_row(&cx, columns, data_text(properties, CONDITION), NULL, &tree,
	                               err);
	return rc < 0 ? err_wrap(err, CONDITION " takes a condition on the partition columns") : 0;
}

int sql_retention_excluded(struct sql_server *server, const json_t *table, const json_t *zones,
                           json_t **ret, struct err *err)
{
	struct sql_query_context cx = {
		.server = server, .db = "", .user = "root", .query_id = ""
	};
	const char *condition = data_text(table, "properties." CONDITION);
	_cleanup_json_ json_t *votes = json_object(), *names = json_array();
	DATA_EACH(zone, *condition ? zones : NULL) {
		_cleanup_json_ json_t *match = NULL;
		(void)snprintf(cx.zone, sizeof(cx.zone), "%s", json_string_value(zone));
		if (sql_partitions_match(&cx, data_text(table, "db"), data_text(table, "name"),
		                         str_of(condition), &match, err) < 0)
			return err_wrap(err, CONDITION);
		DATA_EACH(name, json_object_get(match, "none")) {
			const char *key = json_string_value(name);
			json_int_t n = json_integer_value(json_object_get(votes, key)) + 1;
			json_object_set_new(votes, key, json_integer(n));
			if ((size_t)n == json_array_size(zones))
				json_array_append(names, name);
		}
	}
	*ret = TAKE_PTR(names);
	return 0;
}
