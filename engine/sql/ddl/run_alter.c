/* ALTER TABLE: completes and validates its steps, and the catalog applies them (catalog/state/apply/apply_alter.c). */
#include <string.h>

#include "engine/common/exec/exec.h"
#include "engine/catalog/meta/txn.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/ddl/policies.h"
#include "engine/sql/ddl/fields.h"
#include "engine/sql/ddl/indexes.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/session/run.h"
#include "engine/parser/dialect/zone.h"
#include "engine/catalog/state/hidden.h"
#include "engine/sql/jobs/partition_ttl.h"
#include "engine/sql/jobs/retention.h"
#include "engine/common/types/defaults.h"
#include "engine/sql/session/settings.h"
#include "engine/catalog/state/partition/partition_unit.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/ddl/bounds.h"
#include "engine/sql/jobs/expiry.h"
#include "engine/sql/query/fileset/partition_match.h"
#include "engine/sql/mv/timing.h"
#include "engine/sql/ddl/sketch_column.h"
#include "engine/sql/write/new_name.h"
#include "engine/sql/write/stored_ids.h"
#include "engine/catalog/meta/ids_conflict.h"
#include "engine/catalog/state/state.h"
#include "engine/sql/ddl/definition.h"
#include "engine/sql/ddl/modify.h"
#include "engine/common/types/names.h"
#include "engine/sql/session/binding.h"
#include "engine/catalog/state/apply/guard.h"
#include "engine/sql/ddl/row_check.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

struct alter {
	struct sql_session *s;
	const char *db, *name;
	struct sql_sink *sink; /* the client's, asked whether it still waits */
	json_t *steps;
	int64_t replicas; /* 0: as before */
	struct sql_row_check rows;
	bool scans; /* each attempt reads the whole table */
	struct err *err;
};

/* == new columns ============================================================================================= */
/* What MySQL gives to rows that are there when nothing is said. */
static const char *zero_of(const char *type, const char *declared)
{
	if (types_is_time(types_parse(type)))
		return NULL;
	if (types_kind_declared(declared) == TYPES_JSON)
		return "null";
	if (str_ends(str_of(type), "[]"))
		return "[]";
	if (str_starts(str_of(declared), "map<") || str_starts(str_of(declared), "struct<"))
		return NULL;
	return types_parse(type).kind == TYPES_VARCHAR || types_parse(type).kind == TYPES_VARBINARY
	               ? ""
	               : "0";
}

static int local_now(struct alter *a, char out[CLOCK_RFC3339_MAX])
{
	autofree char *zone = sql_session_text(a->s, "time_zone");
	int64_t now = clock_real_ms();
	int offset = 0, rc = sql_zone_offset_at(zone, now / 1000, &offset, a->err);
	clock_sql(now + offset * 1000LL, out);
	return rc;
}

static int complete_add(struct alter *a, json_t *step)
{
	const json_t *column = json_object_get(step, "column");
	const char *name = data_get_str(column, "name"), *type = data_get_str(column, "type");
	const char *fill = data_get_str(column, "default");
	char now[CLOCK_RFC3339_MAX];
	/* Each stored row of a key would contribute it. */
	if (fill && data_is(column, "aggregate", "SUM") && fill[strspn(fill, "0.")])
		return err_set(
			a->err, SQL_ERR(1064),
			"The default value of '%.200s' with SUM aggregation function must be zero",
			name);
	if (types_default_is_uuid(fill))
		return err_set(a->err, SQL_ERR(1235),
		               "Adding a column with DEFAULT %s is not supported; add it without, "
		               "then use UPDATE and MODIFY COLUMN",
		               fill);
	if (meta_is_auto(type, fill))
		return err_set(a->err, SQL_ERR(1064),
		               "Cannot add the AUTO_INCREMENT column '%.200s' to an existing table",
		               name);
	if (fill && strcmp(fill, "CURRENT_TIMESTAMP") == 0) {
		if (local_now(a, now) < 0)
			return a->err->code;
		fill = now;
	}
	if (!fill && !data_get_bool(column, "nullable", true)) {
		fill = zero_of(type, data_text(column, "declared"));
		if (!fill)
			return err_set(a->err, SQL_ERR(1364),
			               "Field '%.200s' doesn't have a default value for the "
			               "existing rows; add a DEFAULT or allow NULL",
			               name);
	}
	autofree char *stored = NULL;
	if (fill && sql_definition_convert(a->s->server, column, fill, &stored, a->err) < 0)
		return a->err->code;
	return stored ? json_object_set_new(step, "fill", json_string(stored)) : 0;
}

/* As in CREATE TABLE, a primary key is never NULL. */
static int complete_key(const struct meta_table *t, json_t *step, struct err *err)
{
	if (!data_get_bool(step, "column.key", false) || t->keys_type != META_KEYS_PRIMARY)
		return 0;
	if (!json_object_get(step, "fill"))
		return err_set(err, SQL_ERR(1064),
		               "Can not add key column '%.200s' to a Primary Key table without a "
		               "value for the existing rows; add a DEFAULT",
		               data_text(step, "column.name"));
	return data_set(step, "column.nullable", json_false());
}

/* == the statement =========================================================================================== */
/* MODIFY COLUMN checks the stored column of its name, so an earlier step must not have put another in its place. */
static int check_untouched(const json_t *steps, size_t at, struct err *err)
{
	const struct str name = str_of(data_text(json_array_get(steps, at), "column.name"));
	DATA_EACH(step, steps)
		if (step_at < at && (str_caseeqs(name, data_text(step, "column.name")) ||
		                     str_caseeqs(name, data_text(step, "to"))))
			return err_set(
				err, SQL_ERR(1235),
				"Modifying column '%.200s' after another change of it is not "
				"supported in one statement; use two",
				name.p);
	return 0;
}

static int complete_step(struct alter *a, const struct meta_table *t, json_t *steps, size_t at,
                         json_t *checks)
{
	json_t *step = json_array_get(steps, at);
	DATA_EACH(name, json_object_get(step, "order"))
		if (!meta_table_column(t, json_string_value(name)))
			return err_set(a->err, SQL_ERR(1091), "Column does not exists: %.200s",
			               json_string_value(name));
	if (sql_check_reserved(
		    t->keys_type,
		    data_text(step, data_is(step, "do", "rename") ? "to" : "column.name"),
		    a->err) < 0)
		return a->err->code;
	if (data_is(step, "do", "add"))
		return complete_key(t, step, a->err);
	if (data_get_bool(step, "index", false))
		return sql_check_index(t, json_object_get(step, "properties"), a->err);
	if (!data_is(step, "do", "modify"))
		return 0;
	if (meta_table_column(t, data_text(step, "column.name")) &&
	    check_untouched(steps, at, a->err) < 0)
		return a->err->code;
	return json_object_get(step, "field") ? sql_field_step(t, step, a->err)
	                                      : sql_modify_complete(a->s, t, step, checks, a->err);
}

/* The definition, with the table's id, version and schema, for use without the lock. */
static int copy_table(struct alter *a, struct meta_table **ret)
{
	_cleanup_meta_rdunlock_ struct meta *locked = a->s->server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = sql_show_find(a->s, a->db, a->name, a->err);
	if (t && t->view)
		return err_set(a->err, SQL_ERR(1347), "'%s.%s' is not BASE TABLE", t->db, t->name);
	_cleanup_json_ json_t *definition = t ? meta_table_encode(t) : NULL;
	(void)json_array_clear(data_get(definition, "partitions.list"));
	if (!t || sql_binding_table(a->s->binding, t, a->err) < 0 ||
	    meta_table_decode(definition, ret, a->err) < 0)
		return a->err->code;
	(*ret)->id = t->id;
	(*ret)->version = t->version;
	(*ret)->schema = t->schema;
	(*ret)->definition = t->definition;
	return 0;
}

static bool names_auto_increment(const json_t *step)
{
	return data_is(step, "do", "modify") && data_get_bool(step, "names_default", false) &&
	       meta_is_auto(data_text(step, "column.type"), data_get_str(step, "column.default"));
}

static int complete_placement(struct alter *a, json_t *properties)
{
	meta_rdlock(a->s->server->meta);
	const struct meta_table *t = meta_table(a->s->server->meta, a->db, a->name);
	const char *volume = data_get_str(properties, "storage_volume");
	bool moves = t && volume && !data_is(t->properties, "storage_volume", volume);
	meta_rdunlock(a->s->server->meta);
	if (moves)
		return err_set(a->err, SQL_ERR(1235),
		               "Cannot change the storage_volume of a table; copy it with CREATE "
		               "TABLE AS");
	json_t *replicas = json_object_get(properties, "default.replication_num");
	if (replicas)
		json_object_set(properties, "replication_num", replicas);
	(void)json_object_del(properties, "default.replication_num");
	replicas = json_object_get(properties, "replication_num");
	if (replicas && (str_to_i64(data_str(replicas), &a->replicas) < 0 || a->replicas < 1 ||
	                 a->replicas > META_REPLICAS_MAX))
		return err_set(a->err, SQL_ERR(1064), "Invalid replication_num '%.40s': 1 to %d",
		               json_string_value(replicas), META_REPLICAS_MAX);
	return 0;
}

static int complete_set(struct alter *a, json_t *properties)
{
	return complete_placement(a, properties) < 0 || sql_check_properties(properties, a->err) < 0
	               ? a->err->code
	               : sql_expiry_prepare(a->s, properties, a->err);
}

/* Each over the columns as the steps before it leave them. */
static int compile_steps(struct alter *a)
{
	meta_rdlock(a->s->server->meta);
	const struct meta_table *t = sql_show_find(a->s, a->db, a->name, a->err);
	_cleanup_json_ json_t *definition = t ? meta_table_definition(t) : NULL;
	const bool staged = t && meta_has_temporary_partitions(a->s->server->meta, t);
	meta_rdunlock(a->s->server->meta);
	json_t *columns = json_object_get(definition, "columns");
	int rc = t ? 0 : a->err->code;
	DATA_EACH(step, a->steps) {
		json_t *column = json_object_get(step, "column");
		const char *name = json_is_string(column) ? json_string_value(column)
		                                          : data_text(column, "name");
		if (staged && column)
			return err_set(a->err, SQL_ERR(1064),
			               "Cannot change the columns of table '%s' while it has "
			               "temporary partitions",
			               a->name);
		if (rc == 0)
			rc = sql_retention_check(a->s->server, definition,
			                         json_object_get(step, "properties"), a->err);
		if (rc == 0 && data_is(step, "do", "add"))
			rc = sql_sketch_column_add(column, a->err);
		if (rc == 0)
			rc = sql_generated_compile(a->s, columns, column, a->err);
		DATA_EACH(c, columns) {
			if (strcasecmp(data_text(c, "name"), name) != 0)
				continue;
			if (!data_is(column, "declared", data_text(c, "declared")))
				json_object_set(c, "type", json_object_get(column, "type"));
			json_object_set(c, "name", json_object_get(step, "to"));
			if (data_is(step, "do", "drop"))
				json_array_remove(columns, c_at);
		}
		if (data_is(step, "do", "add"))
			json_array_append_new(columns, json_deep_copy(column));
	}
	return rc;
}

static int submit(struct alter *a, const char *comment)
{
	_cleanup_(meta_table_freep) struct meta_table *t = NULL;
	_cleanup_json_ json_t *steps = json_deep_copy(a->steps), *checks = json_array();
	_cleanup_json_ json_t *p =
		json_pack("{s:s, s:s, s:I, s:O, s:s*}", "db", a->db, "name", a->name, "ts",
	                  (json_int_t)clock_real_ms(), "steps", steps, "comment", comment);
	if (a->replicas)
		json_object_set_new(p, "replication_num", json_integer(a->replicas));
	int rc = copy_table(a, &t);
	for (size_t i = 0; rc == 0 && i < json_array_size(steps); i++)
		rc = complete_step(a, t, steps, i, checks);
	if (rc == 0 && p)
		rc = sql_definition_alter(a->s, t, p, a->err);
	if (rc == 0 && p)
		rc = sql_row_check_run(&a->rows, t, p, checks, a->err);
	bool starts_counter = false;
	DATA_EACH(step, rc == 0 ? steps : NULL) {
		const struct meta_column *old =
			meta_table_column(t, data_text(step, "column.name"));
		starts_counter |= names_auto_increment(step) && old && !meta_column_is_auto(old);
		a->scans |= names_auto_increment(step);
		if (rc == 0 && names_auto_increment(step))
			rc = sql_skip_stored_ids(a->s, a->db, a->name,
			                         data_text(step, "column.name"), a->sink, a->err);
	}
	if (rc == 0 && starts_counter)
		rc = meta_check_no_open_writes(a->s->server->meta, t, a->err);
	else if (rc == 0 && json_array_size(checks))
		rc = sql_row_check_settle(&a->rows, t, a->err);
	if (rc)
		return rc;
	if (sql_binding_verify(a->s->binding, a->s->server->meta, a->err) < 0)
		return a->err->code;
	json_object_set_new(p, "guard", meta_guard(t->id, t->definition));
	if (starts_counter)
		json_object_set_new(p, "seen", json_integer(t->version));
	else if (json_array_size(checks) && sql_row_check_seal(&a->rows, t, checks, p, a->err) < 0)
		return a->err->code;
	return sql_session_submit(a->s, META_ALTER_TABLE, TAKE_PTR(p), a->err);
}

static int alter(struct alter *a, const char *comment)
{
	int rc = compile_steps(a);
	DATA_EACH(step, a->steps) {
		if (rc == 0 && data_is(step, "do", "add"))
			rc = complete_add(a, step);
		else if (rc == 0 && data_is(step, "do", "set") && !json_object_get(step, "order") &&
		         !data_get_bool(step, "index", false))
			rc = complete_set(a, json_object_get(step, "properties"));
	}
	bool compacted = false;
	size_t warnings = json_array_size(a->s->warnings);
	a->rows.s = a->s;
	for (struct sql_retry retry = { 0 }; rc == 0;) {
		while (json_array_size(a->s->warnings) > warnings) /* each attempt repeats them */
			json_array_remove(a->s->warnings, warnings);
		rc = submit(a, comment);
		retry.scope = a->scans ? SQL_RETRY_ALTER_SCAN : SQL_RETRY_ALTER;
		if (rc == SQL_ROW_CHECK_OVERWRITTEN && !compacted) {
			compacted = true;
			sql_row_check_clear(&a->rows);
			rc = sql_compact(a->s, a->db, a->name, &(uint64_t){ 0 }, a->err);
		} else if (rc == SQL_ROW_CHECK_AGAIN ||
		           sql_retry_again(&retry, sql_retry_cause(rc, NULL, a->err))) {
			rc = sql_binding_verify(a->s->binding, a->s->server->meta, a->err);
		} else {
			break;
		}
	}
	sql_row_check_clear(&a->rows);
	return rc == SQL_ROW_CHECK_OVERWRITTEN ? SQL_ERR(1292) : rc;
}

static int alter_materialized(struct sql_session *s, const struct sql_statement *st, const char *db,
                              struct err *err)
{
	struct alter a = { .s = s, .db = db, .name = st->name, .err = err };
	if (st->payload && complete_placement(&a, st->payload) < 0)
		return err->code;
	return sql_session_submit(s, META_ALTER_TABLE,
	                          json_pack("{s:s, s:s, s:I, s:O, s:o*}", "db", db, "name",
	                                    st->name, "ts", (json_int_t)clock_real_ms(), "steps",
	                                    st->steps, "replication_num",
	                                    a.replicas ? json_integer(a.replicas) : NULL),
	                          err);
}

static int add_partitions(struct sql_session *s, const struct sql_statement *st, const char *db,
                          struct err *err)
{
	_cleanup_json_ json_t *given = json_deep_copy(st->partitions), *usable = json_array();
	meta_rdlock(s->server->meta);
	const struct meta_table *t = meta_table(s->server->meta, db, st->name);
	bool automatic = t && t->partitions && data_get_bool(t->partitions->by, "auto", false);
	_cleanup_json_ json_t *definition = t ? meta_table_definition(t) : NULL;
	int rc = sql_partition_take_replicas(definition, given, err);
	if (rc == 0)
		rc = sql_bounds_convert(definition, given, err);
	/* Automatic partitioning routes rows by value, so a range would never receive any. */
	DATA_EACH(one, given)
		if (!automatic || data_get(one, "values.in") ||
		    meta_range_to_unit(t, json_object_get(one, "values")))
			json_array_append(usable, one);
	meta_rdunlock(s->server->meta);
	if (rc < 0)
		return rc;
	bool skipped = json_array_size(usable) < json_array_size(given);
	if (skipped && st->temporary)
		return err_set(err, SQL_ERR(1064),
		               "With automatic partitioning, a temporary partition must span "
		               "exactly one date_trunc() unit, or use VALUES IN");
	if (skipped)
		sql_warn_ignored(
			s, "With automatic partitioning, a range other than one date_trunc() unit",
			NULL);
	return sql_binding_submit(
		s->binding, s->server->meta, META_ADD_PARTITIONS,
		json_pack("{s:s, s:s, s:b, s:O}", "db", db, "name", st->name, "if_not_exists",
	                  data_get_bool(given, "0.if_not_exists", false), "partitions", usable),
		false, err);
}

static int partitions_where(struct sql_session *s, const struct sql_statement *st, const char *db,
                            json_t **ret, struct err *err)
{
	const struct sql_query_context cx = sql_session_context(s);
	_cleanup_json_ json_t *match = NULL;
	if (sql_partitions_match(&cx, db, st->name, st->where, &match, err) < 0)
		return err->code;
	if (data_get(match, "some.0"))
		sql_warn(s, 1105,
		         "%zu partitions, such as %s, were kept because the condition may not hold "
		         "for all their rows; use DELETE to remove the matching rows",
		         json_array_size(json_object_get(match, "some")),
		         data_text(match, "some.0"));
	if (data_get(match, "some.0") && data_get(match, "zone"))
		sql_warn(s, 1105,
		         "To match the partition expression, first run SET time_zone = '%s'",
		         data_text(match, "zone"));
	*ret = json_incref(json_object_get(match, "all"));
	return 0;
}

static int alter_partitions(struct sql_session *s, const struct sql_statement *st, const char *db,
                            struct err *err)
{
	if (st->partitions)
		return add_partitions(s, st, db, err);
	json_t *names = st->where.p ? NULL : json_array();
	if (!names && partitions_where(s, st, db, &names, err) < 0)
		return err->code;
	for (size_t i = 0; i < st->names.n; i++)
		json_array_append_new(names, json_string(st->names.v[i]));
	bool keep = !st->force && !st->truncate && !meta_is_hidden(st->name) &&
	            sql_setting(s->server, SQL_TRASH_SECONDS);
	return sql_binding_submit(s->binding, s->server->meta, META_DROP_PARTITIONS,
	                          json_pack("{s:s, s:s, s:b, s:b, s:o, s:I}", "db", db, "name",
	                                    st->name, "if_exists", st->if_exists, "only_rows",
	                                    st->truncate, "names", names, "ts",
	                                    (json_int_t)(keep ? clock_real_ms() : 0)),
	                          st->where.p != NULL, err);
}

static int rename_or_swap(struct sql_session *s, const struct sql_statement *st, const char *db,
                          struct err *err)
{
	_cleanup_json_ json_t *payload = json_pack("{s:s, s:s, s:s}", "db", db, "name", st->name,
	                                           st->swap ? "with" : "to", st->other);
	if (sql_new_name_check(s, db, st->name, st->other, payload, err) < 0 ||
	    (st->swap && sql_new_name_check(s, db, st->other, st->name, payload, err) < 0))
		return err->code;
	return sql_session_submit(s, st->swap ? META_SWAP_TABLES : META_RENAME_TABLE,
	                          TAKE_PTR(payload), err);
}

int sql_run_alter_table(struct sql_session *s, const struct sql_statement *st,
                        struct sql_sink *sink, struct err *err)
{
	const char *db = NULL;
	int rc = sql_session_resolve(s, st->db, &db, err);
	if (rc == 0)
		rc = sql_refuse_system(db, err);
	if (rc == 0)
		rc = sql_check_materialized(s->server, db, st->name, st->materialized, err);
	if (rc == 0 && st->swap && st->materialized)
		rc = sql_check_materialized(s->server, db, st->other, true, err);
	if (rc == 0 && st->payload)
		rc = sql_materialized_properties(st->payload, err);
	if (rc == 0 && st->payload)
		rc = sql_expiry_prepare(s, st->payload, err);
	sql_expiry_reset_view(st->payload);
	DATA_EACH(step, rc == 0 ? st->steps : NULL)
		sql_expiry_warn(s, db, st->name, json_object_get(step, "properties"));
	if (rc == 0 && st->materialized && !st->payload) {
		const struct sql_query_context cx = sql_session_context(s);
		rc = sql_mv_schedule(&cx, data_get(st->steps, "0.properties"), false, err);
	}
	uint64_t rows = 0;
	if (rc == 0 && st->compact) {
		rc = sql_compact(s, db, st->name, &rows, err);
	} else if (rc == 0 && st->other) {
		rc = rename_or_swap(s, st, db, err);
	} else if (rc == 0 && st->materialized) {
		rc = alter_materialized(s, st, db, err);
	} else if (rc == 0 && (st->partitions || st->names.n || st->where.p)) {
		rc = alter_partitions(s, st, db, err);
	} else if (rc == 0) {
		_cleanup_json_ json_t *steps = st->steps ? json_deep_copy(st->steps) : json_array();
		struct alter a = {
			.s = s, .db = db, .name = st->name, .sink = sink, .steps = steps, .err = err
		};
		rc = alter(&a, st->comment);
	}
	return rc < 0 ? rc : sink->ok(sink, rows, NULL, err);
}
