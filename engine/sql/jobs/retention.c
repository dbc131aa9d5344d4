#include "engine/sql/jobs/retention.h"

#include "engine/parser/dialect/syntax.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/query/partitions.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

#define CONDITION "partition_retention_condition"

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
	int rc = sql_expression_of_row(&cx, columns, data_text(properties, CONDITION), &tree, err);
	return rc < 0 ? err_wrap(err, CONDITION " takes a condition on the partition columns") : 0;
}

static int enforce(const struct sql_query_context *cx, const json_t *table, struct err *err)
{
	_cleanup_buf_ struct buf query = BUF_INIT(SQL_TEXT_MAX);
	_cleanup_json_ json_t *names = NULL;
	const char *db = data_text(table, "db"), *name = data_text(table, "name");
	sql_add_name(&query, "SELECT 1 FROM ", db);
	sql_add_name(&query, ".", name);
	(void)buf_addf(&query, " WHERE %s", data_text(table, "condition"));
	int rc = sql_partitions_where(cx, buf_str(&query), META_NO_ROW, &names, err);
	if (rc < 0 || !json_array_size(names))
		return rc;
	log_info("table=%s.%s dropping %zu partitions by " CONDITION, db, name,
	         json_array_size(names));
	return meta_submit(cx->server->meta, META_DROP_PARTITIONS,
	                   json_pack("{s:s, s:s, s:b, s:O}", "db", db, "name", name, "if_exists", 1,
	                             "names", names),
	                   NULL, err);
}

void sql_retention_upkeep(struct sql_server *server)
{
	struct sql_query_context cx = {
		.server = server, .db = "", .user = "root", .query_id = ""
	};
	_cleanup_json_ json_t *tables = json_array();
	size_t at = 0;
	meta_rdlock(server->meta);
	(void)snprintf(cx.zone, sizeof(cx.zone), "%s",
	               str_of(meta_variable(server->meta, "time_zone")).p);
	for (const struct meta_table *t; (t = meta_next_table(server->meta, NULL, &at));)
		if (*data_text(t->properties, CONDITION) &&
		    !json_object_get(t->properties, META_MATERIALIZED))
			json_array_append_new(tables,
			                      json_pack("{s:s, s:s, s:s}", "db", t->db, "name",
			                                t->name, "condition",
			                                data_text(t->properties, CONDITION)));
	meta_rdunlock(server->meta);
	DATA_EACH(table, tables) {
		struct err err = ERR_INIT;
		if (enforce(&cx, table, &err) < 0)
			log_warn("table=%s.%s could not apply " CONDITION ": %s",
			         data_text(table, "db"), data_text(table, "name"), err.msg);
	}
}
