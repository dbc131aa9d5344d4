/* After a schema change or a replaced view, a materialized view is refreshed from the new definition or becomes inactive. */
#include "engine/parser/ast/ast.h"
#include "engine/parser/dialect/lex.h"
#include "engine/planner/bind/bind.h"
#include "engine/sql/query/policy/views.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/query/stars.h"
#include "engine/sql/session/binding.h"
#include "engine/common/types/sketch.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

char *sql_mv_reads(const json_t *tables)
{
	struct buf names = BUF_INIT(SQL_TEXT_MAX);
	DATA_EACH(name, tables)
		(void)buf_addf(&names, "%s%s", name_at ? "\n" : "", json_string_value(name));
	return buf_take(&names);
}

static bool can_store(struct types_type from, struct types_type to)
{
	if (types_is_integer(from) && types_is_integer(to))
		return from.kind < to.kind;
	if (from.kind == TYPES_DECIMAL && to.kind == TYPES_DECIMAL256)
		return from.scale == to.scale;
	return from.kind == TYPES_DECIMAL && to.kind == TYPES_DECIMAL && from.scale < to.scale &&
	       to.precision == TYPES_DECIMAL_MAX;
}

static bool can_round(struct types_type from, struct types_type to)
{
	/* In 0.3 and 0.4.0, a recursive column that continued with strings was a string. Before 0.4.2, so was a value
	 * beside a quoted literal of STANDARD_SQL. */
	if (to.kind == TYPES_VARCHAR)
		return types_is_time(from) || types_is_numeric(from) || types_is_decimal(from) ||
		       from.kind == TYPES_BOOLEAN;
	return (from.nested && to.nested) || (types_is_time(from) && types_is_time(to)) ||
	       ((types_is_numeric(from) || types_is_decimal(from)) &&
	        (types_is_numeric(to) || types_is_decimal(to)));
}

/* same_inputs: only an upgrade can have changed a type, and the view goes on rounding as it did before. Returns 1 if so. */
static int compare_columns(const json_t *stored, const json_t *now, bool same_inputs,
                           struct err *err)
{
	if (json_array_size(stored) != json_array_size(now))
		return err_set(err, SQL_ERR(1356), "its query now has %zu columns",
		               json_array_size(now));
	int rounds = 0;
	DATA_EACH(c, stored) {
		const json_t *given = json_array_get(now, c_at);
		const struct types_type from = types_parse(data_text(given, "type")),
					to = types_parse(data_text(c, "type"));
		if (types_sketch_named(data_text(c, "declared")) &&
		    data_is(given, "declared", data_text(c, "declared")))
			continue;
		if (data_is(given, "type", data_text(c, "type")) || can_store(from, to))
			continue;
		/* Another precision changes no value: a refresh fails on one that does not fit. */
		rounds |= !types_is_decimal(from) || !types_is_decimal(to) || from.scale > to.scale;
		if (!same_inputs || !can_round(from, to))
			return err_set(err, SQL_ERR(1356),
			               "column '%s' is %s, but its query now gives %s",
			               data_text(c, "name"), data_text(c, "declared"),
			               data_text(given, "declared"));
	}
	return rounds;
}

/* A recursive column is created wider than its query's (ddl/headroom.c). */
static int compare_widened(struct sql_query_context cx, struct str query, const json_t *stored,
                           struct err *err)
{
	_cleanup_json_ json_t *wide = NULL;
	cx.overflow |= BIND_WIDENS_CASTS;
	if (sql_query_describe(&cx, query, NULL, NULL, &wide, NULL, err) < 0)
		return err->code;
	return compare_columns(stored, wide, false, err);
}

int sql_mv_check_unchanged(const struct sql_query_context *cx, struct str query, const char *db,
                           const char *name, const json_t *columns, struct err *err)
{
	_cleanup_json_ json_t *now = NULL;
	if (sql_query_describe(cx, query, db, name, &now, NULL, err) < 0)
		return err->code;
	return json_equal(columns, now)
	               ? 0
	               : err_set(err, SQL_ERR(1213),
	                         "A table that the view reads was altered meanwhile; try again");
}

/* Fills `set` with the properties of a view that fits. */
static int examine(struct sql_server *server, const json_t *definition, json_t *set,
                   struct err *err)
{
	const json_t *properties = json_object_get(definition, "properties");
	/* It binds the query several times, and must record one definition of each external view. */
	_cleanup_(sql_binding_clear) struct sql_binding binding = { 0 };
	struct sql_query_context cx = sql_mv_context(server, properties);
	cx.binding = &binding;
	const struct str query = str_of(ast_str(properties, META_MATERIALIZED));
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &cx, .err = err };
	_cleanup_json_ json_t *columns = NULL, *tables = NULL;
	if (sql_query_describe(&cx, query, NULL, NULL, &columns, &tables, err) < 0 ||
	    sql_query_normalise(&q, query) < 0 || sql_query_bind(&q) < 0 ||
	    sql_mv_check_unchanged(&cx, query, NULL, NULL, columns, err) < 0)
		return err->code;
	_cleanup_json_ json_t *types = sql_mv_types(q.attempt.bound);
	const json_t *before = json_object_get(properties, SQL_MV_TYPES);
	_cleanup_json_ json_t *inlined = sql_mv_inlined(q.inlined);
	const json_t *recorded = json_object_get(properties, SQL_MV_INLINED);
	/* Earlier versions recorded only whether a replaced view or function still fitted. */
	bool same_inputs =
		json_equal(types, before) &&
		(recorded ? json_equal(inlined, recorded) : !*ast_str(properties, SQL_MV_MISMATCH));
	int rounds =
		compare_columns(json_object_get(definition, "columns"), columns, same_inputs, err);
	if (rounds < 0 && q.attempt.bound->has_narrow_column)
		rounds = compare_widened(cx, query, json_object_get(definition, "columns"), err);
	if (rounds < 0)
		return err->code;
	autofree char *expanded = before && !json_equal(types, before)
	                                  ? sql_stars_expand(&cx, query)
	                                  : NULL,
		      *reads = sql_mv_reads(tables);
	if (expanded && !str_eqs(query, expanded)) /* stored by an earlier version */
		return err_set(err, SQL_ERR(1356),
		               "the columns that its * stands for have changed");
	return json_object_update_new(set, json_pack("{s:O, s:s, s:O, s:s}", SQL_MV_TYPES, types,
	                                             SQL_MV_READS, reads, SQL_MV_INLINED, inlined,
	                                             SQL_MV_ROUNDS, rounds ? "true" : ""));
}

/* The materialized view still stores rows of its former tables, and may now read a view that has inherited policies. `policies` has the
 * attachments found so far. */
static int keep_policies(struct sql_server *server, const json_t *properties, json_t *policies,
                         json_t *set, struct err *err)
{
	const struct sql_query_context cx = sql_mv_context(server, properties);
	const size_t before = json_array_size(policies);
	if (sql_policies_of_views(&cx, str_of(ast_str(properties, META_MATERIALIZED)), policies,
	                          err) < 0)
		return err->code;
	const bool reads_others =
		strcmp(ast_str(set, SQL_MV_READS), ast_str(properties, SQL_MV_READS)) != 0;
	autofree char *kept = data_json_text(policies);
	if (json_array_size(policies) > before || (before && reads_others))
		json_object_set_new(set, META_MV_POLICIES, json_string(kept));
	return 0;
}

int sql_mv_follow(struct sql_server *server, int64_t id, struct err *err)
{
	meta_rdlock(server->meta);
	const struct meta_table *t = meta_table_by_id(server->meta, id);
	_cleanup_json_ json_t *definition = t && !t->discarded_ts ? meta_table_definition(t) : NULL;
	_cleanup_json_ json_t *policies = json_array();
	meta_policies_of_sources(server->meta, t, policies);
	meta_rdunlock(server->meta);
	if (!definition)
		return 0;
	_cleanup_json_ json_t *set = json_object();
	struct err why = ERR_INIT;
	int rc = examine(server, definition, set, &why);
	if (rc < 0 && rc != SQL_ERR(1356) && rc != SQL_ERR(1054) && rc != SQL_ERR(1052))
		return err_set(err, rc, "%s", why.msg);
	if (rc == 0 && keep_policies(server, json_object_get(definition, "properties"), policies,
	                             set, err) < 0)
		return err->code;
	json_object_set_new(set, SQL_MV_MISMATCH,
	                    data_json_string(rc < 0 ? why.msg : "", "its query is invalid"));
	const char *name;
	json_t *value;
	bool changed = false;
	json_object_foreach(set, name, value) changed |=
		!str_eqs(data_str(value), ast_str(json_object_get(definition, "properties"), name));
	if (changed &&
	    meta_submit(server->meta, META_ALTER_TABLE,
	                json_pack("{s:s, s:s, s:I, s:[{s:s, s:O}]}", "db",
	                          data_text(definition, "db"), "name",
	                          data_text(definition, "name"), "ts", (json_int_t)clock_real_ms(),
	                          "steps", "do", "set", "properties", set),
	                NULL, err) < 0 &&
	    rc == 0)
		return err->code;
	return rc < 0 ? err_set(err, SQL_ERR(1356),
	                        "Materialized view '%s' is inactive: %.300s; drop and create it "
	                        "again",
	                        data_text(definition, "name"), why.msg)
	              : 0;
}
