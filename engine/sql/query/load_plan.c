/* Compiles the SQL in a load's options: column expressions, the WHERE condition and the time zone. */
#include "engine/parser/dialect/zone.h"
#include "engine/parser/dialect/mode.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/query/lake.h"
#include "engine/sql/query/writer_zones.h"
#include "lib/data/json.h"

static json_t *columns_of(struct meta *m, const json_t *request)
{
	meta_rdlock(m);
	const struct meta_table *t =
		meta_table(m, data_text(request, "db"), data_text(request, "table"));
	struct meta_table unpartitioned = t ? *t : (struct meta_table){ 0 };
	unpartitioned.partitions = NULL;
	_cleanup_json_ json_t *definition = t ? meta_table_definition(&unpartitioned) : NULL;
	meta_rdunlock(m);
	json_t *columns = json_incref(json_object_get(definition, "columns"));
	json_array_append_new(columns, json_pack("{s:s, s:s}", "name", "__op", "type", "TINYINT"));
	return columns;
}

/* Expressions see the fields as strings. */
static json_t *fields_of(const json_t *names, const json_t *columns)
{
	json_t *fields = json_array();
	DATA_EACH(one, json_array_size(names) ? names : columns)
		json_array_append_new(
			fields, json_pack("{s:O, s:s}", "name",
		                          json_is_string(one) ? one : json_object_get(one, "name"),
		                          "type", "VARCHAR"));
	return fields;
}

int sql_load_zone(struct sql_query_context *cx, const char *given, struct err *err)
{
	autofree char *zone = NULL;
	if (given && sql_zone_parse(cx->server->parser, given, &zone, err) < 0)
		return err_wrap(err, "timezone");
	meta_rdlock(cx->server->meta);
	(void)snprintf(cx->zone, sizeof(cx->zone), "%s",
	               zone ? zone : str_of(meta_variable(cx->server->meta, "time_zone")).p);
	meta_rdunlock(cx->server->meta);
	return 0;
}

/* No other mode applies to loads. */
static void set_modes(struct sql_query_context *cx, const char *given)
{
	meta_rdlock(cx->server->meta);
	(void)sql_mode_parse(given ? given : str_of(meta_variable(cx->server->meta, "sql_mode")).p,
	                     &cx->modes, NULL);
	meta_rdunlock(cx->server->meta);
	cx->modes &= SQL_MODE_ERROR_IF_OVERFLOW;
}

int sql_load_plan(struct sql_server *server, const json_t *request, json_t *answer, struct err *err)
{
	struct sql_query_context cx = { .server = server,
		                        .db = data_text(request, "db"),
		                        .user = data_text(request, "user") };
	const json_t *expressions = json_object_get(request, "expressions");
	const char *where = data_get_str(request, "where");
	if (sql_load_zone(&cx, data_get_str(request, "timezone"), err) < 0 ||
	    sql_note_writer_zone(server->meta, cx.db, data_text(request, "table"), cx.zone, err) <
	            0)
		return err->code;
	json_t *trees = json_object(), *tree = NULL;
	json_object_set_new(answer, "expressions", trees);
	json_object_set_new(answer, "zone", sql_external_zone(&cx));
	set_modes(&cx, data_get_str(request, "sql_mode"));
	if (!json_array_size(expressions) && !where && !cx.modes)
		return 0;
	_cleanup_json_ json_t *columns = columns_of(server->meta, request);
	_cleanup_json_ json_t *fields = fields_of(json_object_get(request, "columns"), columns);
	json_t *checks = NULL;
	if (cx.modes && sql_overflow_checks(&cx, columns, &checks, err) < 0)
		return err->code;
	(void)json_object_set_new(answer, "overflow_checks", checks);
	DATA_EACH(one, expressions) {
		const json_t *target = NULL;
		DATA_EACH(c, columns)
			if (str_caseeqs(str_of(data_text(c, "name")), data_text(one, "name")))
				target = c;
		if (sql_expression_of_row(&cx, fields, data_text(one, "sql"), target, &tree, err) <
		    0)
			return err_wrap(err, "columns: %.100s", data_text(one, "name"));
		json_object_set_new(trees, data_text(one, "name"), tree);
	}
	if (!where)
		return 0;
	if (sql_expression_of_row(&cx, columns, where, NULL, &tree, err) < 0)
		return err_wrap(err, "where");
	return json_object_set_new(answer, "where", tree);
}
