/* ALTER TABLE: which type may become which, and what the rows that are there get in a new column. The catalog does the
 * rest (catalog/state/apply_alter.c). */
#include <string.h>

#include "engine/common/exchange/format.h"
#include "engine/common/exec/exec.h"
#include "engine/catalog/meta/txn.h"
#include "engine/parser/dialect/mode.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/ddl/fields.h"
#include "engine/sql/ddl/indexes.h"
#include "engine/sql/query/materialized.h"
#include "engine/sql/session/run.h"
#include "engine/parser/dialect/zone.h"
#include "engine/catalog/state/hidden.h"
#include "engine/sql/jobs/retention.h"
#include "engine/common/types/defaults.h"
#include "engine/common/types/decimal256.h"
#include "engine/sql/session/settings.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/partition_unit.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/ddl/bounds.h"
#include "engine/sql/jobs/expiry.h"
#include "engine/sql/query/partition_match.h"
#include "engine/sql/mv/timing.h"
#include "engine/sql/ddl/sketch_column.h"
#include "engine/catalog/meta/ids.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { TRIES = 10, SCALAR_TEXT_MAX = 41 };

struct alter {
	struct sql_session *s;
	const char *db, *name;
	struct sql_sink *sink; /* the client's, asked whether it still waits */
	json_t *steps;
	int64_t replicas; /* 0: as before */
	int64_t seen;     /* the table's version whose texts were looked at; 0: none were */
	struct buf look;  /* conditions that no row may meet */
	struct err *err;
	int level; /* the feature level */
};

/* == new columns ============================================================================================= */
/* What MySQL gives to rows that are there when nothing is said. */
static const char *zero_of(const char *type)
{
	static const char *const none[] = { "DATE", "TIMESTAMP" };
	for (size_t i = 0; i < ARRAY_LEN(none); i++) {
		if (strcmp(type, none[i]) == 0)
			return NULL;
	}
	if (str_ends(str_of(type), "[]"))
		return "[]";
	return strcmp(type, "VARCHAR") == 0 || strcmp(type, "BLOB") == 0 ? "" : "0";
}

/* A text that is none of the type's values would fail every query. */
static int check_value(struct alter *a, const char *column, const char *type, const char *text)
{
	struct err why = ERR_INIT;
	autofree char *answer = NULL;
	_cleanup_json_ json_t *none = json_array();
	_cleanup_buf_ struct buf sql = BUF_INIT((size_t)64 * 1024);
	(void)buf_adds(&sql, "SELECT CAST(CAST('");
	for (const char *c = text; *c; c++)
		(void)buf_addf(&sql, "%s%c", *c == '\'' ? "'" : "", *c);
	(void)buf_addf(&sql, "' AS %s) AS VARCHAR)", type);
	if (exec_count(a->s->server->parser, none, buf_cstr(&sql), &answer, &why) == 0)
		return 0;
	return err_set(a->err, SQL_ERR(1067), "Invalid default value for '%.200s'", column);
}

static int local_now(struct alter *a, char out[CLOCK_RFC3339_MAX])
{
	autofree char *zone = sql_session_text(a->s, "time_zone"), *text = NULL;
	_cleanup_json_ json_t *none = json_array();
	int offset = 0;
	if (sql_zone_offset(zone, &offset)) {
		clock_sql(clock_real_ms() + offset * 1000LL, out);
		return 0;
	}
	autofree char *sql = xasprintf("SELECT CAST(timezone('%s', now()) AS VARCHAR)", zone);
	int rc = exec_count(a->s->server->parser, none, sql, &text, a->err);
	(void)snprintf(out, CLOCK_RFC3339_MAX, "%.19s", text ? text : "");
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
		fill = zero_of(type);
		if (!fill)
			return err_set(a->err, SQL_ERR(1364),
			               "Field '%.200s' doesn't have a default value for the "
			               "existing rows; add a DEFAULT or allow NULL",
			               name);
	}
	if (!fill)
		return 0;
	const struct types_type wide = types_parse(type);
	struct types_big v;
	char packed[TYPES_BIG_TEXT];
	if (wide.kind == TYPES_DECIMAL256 &&
	    types_big_fit(str_of(fill), wide.precision, wide.scale, &v) != TYPES_INVALID)
		fill = types_big_pack(&v, wide.precision, packed).p;
	json_object_set_new(step, "fill", json_string(fill));
	return strcmp(type, "VARCHAR") == 0 ? 0 : check_value(a, name, type, fill);
}

/* == other types ============================================================================================= */
static int whole_digits(const char *type)
{
	static const struct {
		const char *type;
		int digits;
	} known[] = { { "BOOLEAN", 1 },  { "TINYINT", 3 }, { "SMALLINT", 5 },
		      { "INTEGER", 10 }, { "BIGINT", 19 }, { "HUGEINT", 39 } };
	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		if (strcmp(known[i].type, type) == 0)
			return known[i].digits;
	}
	return 0;
}

/* Whether every value of one type is one of the other. */
static bool holds(const struct xchg_column *from, const char *from_name,
                  const struct xchg_column *to, const char *to_name)
{
	int digits = whole_digits(from_name), room = whole_digits(to_name);
	if (to->type == XCHG_VARCHAR)
		return from->type != XCHG_BLOB && types_parse(from_name).kind != TYPES_DECIMAL256;
	if (to->type == XCHG_DOUBLE)
		return digits || from->type == XCHG_FLOAT || from->type == XCHG_DECIMAL;
	if (to->type == XCHG_FLOAT)
		return digits && digits <= 5;
	if (to->type == XCHG_DECIMAL && from->type == XCHG_DECIMAL)
		return to->scale >= from->scale &&
		       to->precision - to->scale >= from->precision - from->scale;
	if (to->type == XCHG_DECIMAL)
		return digits && digits <= (int)to->precision - (int)to->scale;
	if (to->type == XCHG_TIMESTAMP || to->type == XCHG_DATE)
		return from->type == XCHG_DATE || from->type == XCHG_TIMESTAMP;
	return digits && digits <= room;
}

/* The texts that are a value of the type beyond doubt. */
static const char *pattern_of(const struct xchg_column *to, const char *to_name)
{
	int digits = whole_digits(to_name);
	if (to->type == XCHG_DATE)
		return "^[0-9]{4}-[0-9]{2}-[0-9]{2}$";
	if (to->type == XCHG_TIMESTAMP)
		return "^[0-9]{4}-[0-9]{2}-[0-9]{2}( [0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,6})?)?$";
	if (to->type == XCHG_DOUBLE || to->type == XCHG_FLOAT)
		return "^[+-]?[0-9]{1,30}([.][0-9]{1,30})?$";
	return digits == 3    ? "^[+-]?[0-9]{1,2}$"
	       : digits == 5  ? "^[+-]?[0-9]{1,4}$"
	       : digits == 10 ? "^[+-]?[0-9]{1,9}$"
	       : digits == 19 ? "^[+-]?[0-9]{1,18}$"
	       : digits == 39 ? "^[+-]?[0-9]{1,38}$"
	                      : NULL;
}

static int change_type(struct alter *a, const struct meta_column *old, const json_t *column)
{
	struct xchg_column from = { 0 }, to = { 0 };
	const char *type = data_get_str(column, "type"), *shown = data_get_str(column, "declared");
	if (xchg_type_parse(old->type, &from, a->err) < 0 || xchg_type_parse(type, &to, a->err) < 0)
		return a->err->code = SQL_ERR(1064);
	_cleanup_buf_ struct buf quoted = BUF_INIT(SQL_TEXT_MAX);
	buf_add_quoted(&quoted, old->name, '`');
	const char *name = buf_cstr(&quoted);
	if (old->aggregate && !strstr(old->aggregate, "REPLACE") &&
	    (from.type == XCHG_VARCHAR || to.type == XCHG_VARCHAR))
		return err_set(a->err, SQL_ERR(1064), "Can not change %s to %s in a %s column",
		               old->declared, shown, old->aggregate);
	if (to.type == XCHG_VARCHAR && xchg_text_max(shown) &&
	    (from.type == XCHG_NESTED || xchg_text_max(shown) < SCALAR_TEXT_MAX))
		(void)buf_addf(&a->look, "%slength(CAST(%s AS STRING)) > %lld",
		               a->look.len ? " OR " : "", name, (long long)xchg_text_max(shown));
	if (holds(&from, old->type, &to, type))
		return 0;
	/* At the greatest precision, more places leave fewer digits before the point. */
	if ((str_eqs(str_of(old->aggregate), "SUM") || to.precision == TYPES_DECIMAL_MAX) &&
	    from.type == XCHG_DECIMAL && to.type == XCHG_DECIMAL && to.scale >= from.scale) {
		(void)buf_addf(&a->look, "%s(%s IS NOT NULL AND CAST(%s AS %s) IS NULL)",
		               a->look.len ? " OR " : "", name, name, shown);
		return 0;
	}
	const char *pattern = from.type == XCHG_VARCHAR ? pattern_of(&to, type) : NULL;
	if (!pattern)
		return err_set(a->err, SQL_ERR(1064), "Can not change %s to %s", old->declared,
		               shown);
	(void)buf_adds(&a->look, a->look.len ? " OR " : "");
	(void)buf_addf(&a->look, "(%s IS NOT NULL AND (NOT %s REGEXP '%s'", name, name, pattern);
	if (to.type == XCHG_DATE || to.type == XCHG_TIMESTAMP)
		(void)buf_addf(&a->look, " OR CAST(%s AS %s) IS NULL", name, shown);
	(void)buf_adds(&a->look, "))");
	return 0;
}

/* Under meta's lock. What the statement does not say stays as it is, but for DEFAULT. */
static int complete_modify(struct alter *a, const struct meta_table *t, json_t *step)
{
	json_t *column = json_object_get(step, "column");
	const char *name = data_get_str(column, "name"), *shown = data_get_str(column, "declared");
	const struct meta_column *old = meta_table_column(t, name);
	if (!old)
		return err_set(a->err, SQL_ERR(1091), "Column does not exists: %.200s", name);
	json_object_set_new(step, "was", json_string(old->type));
	struct meta_column source = *old;
	if (sql_sketch_column_modify(&source, step, a->level, a->err) < 0)
		return a->err->code;
	old = &source;
	json_object_set_new(column, "key", json_boolean(old->key));
	if (old->comment && !json_object_get(column, "comment"))
		json_object_set_new(column, "comment", json_string(old->comment));
	if (old->aggregate && data_get_str(column, "aggregate") &&
	    !data_is(column, "aggregate", old->aggregate))
		return err_set(a->err, SQL_ERR(1064),
		               "Can not change aggregation type of column '%.200s'", name);
	if (old->generated)
		return 0;
	if (old->nullable && !data_get_bool(column, "nullable", true))
		return err_set(a->err, SQL_ERR(1064),
		               "Can not change from nullable to non-nullable column: '%.200s'",
		               name);
	int64_t before = xchg_text_max(old->declared), now = xchg_text_max(shown);
	if (strcmp(old->type, data_get_str(column, "type")) == 0)
		return now && (!before || now < before)
		               ? err_set(a->err, SQL_ERR(1064),
		                         "Cannot shorten string length: %s "
		                         "to %s",
		                         old->declared, shown)
		               : 0;
	for (size_t i = 0; i < t->n_distribution; i++) {
		if (strcmp(t->distribution[i], old->name) == 0)
			return err_set(a->err, SQL_ERR(1064),
			               "Can not modify distribution column[%s]", old->name);
	}
	return change_type(a, old, column);
}

/* == the statement =========================================================================================== */
static int complete_steps(struct alter *a)
{
	size_t i;
	json_t *step;
	int rc = 0;
	_cleanup_meta_rdunlock_ struct meta *locked = a->s->server->meta;
	meta_rdlock(a->s->server->meta);
	const struct meta_table *t = sql_show_find(a->s, a->db, a->name, a->err);
	if (!t)
		return a->err->code;
	buf_reset(&a->look);
	json_array_foreach(a->steps, i, step)
	{
		const char *what = data_get_str(step, "do");
		DATA_EACH(name, json_object_get(step, "order"))
			if (!meta_table_column(t, json_string_value(name)))
				rc = err_set(a->err, SQL_ERR(1091),
				             "Column does not exists: %.200s",
				             json_string_value(name));
		if (rc == 0)
			rc = sql_check_reserved(
				t->keys_type,
				data_text(step, strcmp(what, "rename") == 0 ? "to" : "column.name"),
				a->err);
		if (rc == 0 && strcmp(what, "modify") == 0)
			rc = json_object_get(step, "field") ? sql_field_step(t, step, a->err)
			                                    : complete_modify(a, t, step);
		else if (rc == 0 && data_get_bool(step, "index", false))
			rc = sql_check_index(t, json_object_get(step, "properties"), a->err);
	}
	a->seen = a->look.len ? t->version : 0;
	return rc;
}

/* Every text that is there must be a value of its new type. */
static int look_at_rows(struct alter *a)
{
	int64_t n = 0;
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	(void)buf_adds(&text, "SELECT count(*) FROM default_catalog.");
	buf_add_quoted(&text, a->db, '`');
	(void)buf_addc(&text, '.');
	buf_add_quoted(&text, a->name, '`');
	(void)buf_addf(&text, " WHERE %s", buf_cstr(&a->look));
	int rc =
		sql_run_count(a->s, (struct str){ buf_cstr(&text), text.len }, a->sink, &n, a->err);
	if (rc == 0 && n)
		return err_set(a->err, SQL_ERR(1292),
		               "Cannot change the column's type: %lld rows hold a value that is "
		               "invalid for the new type; update or delete them first",
		               (long long)n);
	return rc;
}

/* ERROR_IF_OVERFLOW: evaluates a new generated column over the stored rows, unless it reads a column that the statement adds. */
static int check_overflow(struct alter *a, const json_t *step)
{
	const char *expression = data_get_str(step, "column.generated.text");
	if (!expression || !(sql_session_context(a->s).modes & SQL_MODE_ERROR_IF_OVERFLOW))
		return 0;
	DATA_EACH(other, a->steps)
		if (data_has(
			    data_get(step, "column.generated.of"),
			    data_text(other, data_is(other, "do", "add") ? "column.name" : "to"))) {
			sql_warn(a->s, 1105, "New or renamed inputs are not checked for overflow");
			return 0;
		}
	int64_t rows = 0;
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	(void)buf_addf(&text, "SELECT count(CAST((%s) AS %s))", expression,
	               data_text(step, "column.declared"));
	sql_add_name(&text, " FROM default_catalog.", a->db);
	sql_add_name(&text, ".", a->name);
	return sql_run_count(a->s, buf_str(&text), a->sink, &rows, a->err);
}

/* A column that becomes AUTO_INCREMENT continues above its values. */
static int skip_stored_ids(struct alter *a, const json_t *step)
{
	struct meta *m = a->s->server->meta;
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	if (!data_is(step, "do", "modify") ||
	    !meta_is_auto(data_text(step, "column.type"), data_get_str(step, "column.default")))
		return 0;
	meta_rdlock(m);
	const struct meta_table *t = meta_table(m, a->db, a->name);
	int64_t table = t && t->rows ? t->id : 0, held = 0;
	meta_rdunlock(m);
	sql_add_name(&text, "SELECT coalesce(max(CAST(", data_text(step, "column.name"));
	sql_add_name(&text, " AS BIGINT)), 0) FROM default_catalog.", a->db);
	sql_add_name(&text, ".", a->name);
	int rc = table ? sql_run_count(a->s, buf_str(&text), a->sink, &held, a->err) : 0;
	return rc < 0 ? rc : meta_raise_ids(m, table, held, a->err);
}

static int complete_set(struct alter *a, json_t *properties)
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
	return sql_check_properties(properties, a->err) < 0
	               ? a->err->code
	               : sql_expiry_prepare(a->s, properties, a->err);
}

/* Each over the columns as the steps before it leave them. */
static int compile_steps(struct alter *a)
{
	meta_rdlock(a->s->server->meta);
	const struct meta_table *t = sql_show_find(a->s, a->db, a->name, a->err);
	_cleanup_json_ json_t *definition = t ? meta_table_definition(t) : NULL;
	const struct meta_table *staging = t ? meta_staging(a->s->server->meta, t) : NULL;
	bool staged = staging && staging->partitions->n;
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
			rc = sql_sketch_column_add(a->s->server->meta, column, a->err);
		if (rc == 0)
			rc = sql_expression_compile(a->s, columns, data_text(column, "declared"),
			                            json_object_get(column, "generated"), a->err);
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

static int alter(struct alter *a, const char *comment)
{
	size_t i;
	json_t *step;
	a->level = meta_level(a->s->server->meta);
	int rc = compile_steps(a);
	json_array_foreach(a->steps, i, step)
	{
		const char *what = data_get_str(step, "do");
		if (rc == 0)
			rc = check_overflow(a, step);
		if (rc == 0 && strcmp(what, "add") == 0)
			rc = complete_add(a, step);
		else if (rc == 0 && strcmp(what, "set") == 0 && !json_object_get(step, "order") &&
		         !data_get_bool(step, "index", false))
			rc = complete_set(a, json_object_get(step, "properties"));
	}
	for (int tries = 0; rc == 0 && tries < TRIES; tries++) {
		rc = complete_steps(a);
		if (rc == 0 && a->look.len)
			rc = look_at_rows(a);
		DATA_EACH(one, a->steps)
			rc = rc < 0 ? rc : skip_stored_ids(a, one);
		if (rc < 0)
			return rc;
		json_t *p = json_pack("{s:s, s:s, s:I, s:O, s:s*}", "db", a->db, "name", a->name,
		                      "ts", (json_int_t)clock_real_ms(), "steps", a->steps,
		                      "comment", comment);
		if (a->replicas)
			json_object_set_new(p, "replication_num", json_integer(a->replicas));
		if (a->seen)
			json_object_set_new(p, "seen", json_integer(a->seen));
		rc = sql_session_submit(a->s, META_ALTER_TABLE, p, a->err);
		if (rc != SQL_ERR(1213))
			return rc;
		rc = tries + 1 < TRIES ? 0 : rc;
	}
	return rc;
}

static int add_partitions(struct sql_session *s, const struct sql_statement *st, const char *db,
                          struct err *err)
{
	_cleanup_json_ json_t *given = json_deep_copy(st->partitions), *usable = json_array();
	meta_rdlock(s->server->meta);
	const struct meta_table *t = meta_table(s->server->meta, db, st->name);
	bool automatic = t && t->partitions && data_get_bool(t->partitions->by, "auto", false);
	_cleanup_json_ json_t *definition = t ? meta_table_definition(t) : NULL;
	int rc = sql_bounds_convert(definition, given, err);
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
	return sql_session_submit(
		s, META_ADD_PARTITIONS,
		json_pack("{s:s, s:s, s:b, s:O}", "db", db, "name", st->name, "if_not_exists",
	                  data_get_bool(given, "0.if_not_exists", false), "partitions", usable),
		err);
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
	            sql_setting(s->server, SQL_TRASH_SECONDS) &&
	            meta_level_reached(s->server->meta, META_LEVEL_12);
	return sql_session_submit(s, META_DROP_PARTITIONS,
	                          json_pack("{s:s, s:s, s:b, s:b, s:o, s:I}", "db", db, "name",
	                                    st->name, "if_exists", st->if_exists, "only_rows",
	                                    st->truncate, "names", names, "ts",
	                                    (json_int_t)(keep ? clock_real_ms() : 0)),
	                          err);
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
	if (rc == 0 && st->compact)
		return sql_compact_table(s, db, st, sink, err);
	if (rc == 0 && st->other) {
		rc = sql_session_submit(s, st->swap ? META_SWAP_TABLES : META_RENAME_TABLE,
		                        json_pack("{s:s, s:s, s:s}", "db", db, "name", st->name,
		                                  st->swap ? "with" : "to", st->other),
		                        err);
	} else if (rc == 0 && st->materialized) {
		rc = sql_session_submit(s, META_ALTER_TABLE,
		                        json_pack("{s:s, s:s, s:I, s:O}", "db", db, "name",
		                                  st->name, "ts", (json_int_t)clock_real_ms(),
		                                  "steps", st->steps),
		                        err);
	} else if (rc == 0 && (st->partitions || st->names.n || st->where.p)) {
		rc = alter_partitions(s, st, db, err);
	} else if (rc == 0) {
		_cleanup_json_ json_t *steps = st->steps ? json_deep_copy(st->steps) : json_array();
		struct alter a = { .s = s,
			           .db = db,
			           .name = st->name,
			           .sink = sink,
			           .steps = steps,
			           .look = BUF_INIT(SQL_TEXT_MAX / 2),
			           .err = err };
		rc = alter(&a, st->comment);
		buf_free(&a.look);
	}
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
