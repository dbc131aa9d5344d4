#include "engine/sql/write/load_update.h"

#include <string.h>

#include "engine/parser/dialect/lex.h"
#include "engine/catalog/meta/ids.h"
#include "engine/catalog/meta/ids_conflict.h"
#include "engine/catalog/meta/prepared.h"
#include "engine/catalog/meta/txn.h"
#include "engine/catalog/meta/txn_lease.h"
#include "engine/catalog/state/open_txn.h"
#include "engine/common/exec/request.h"
#include "engine/parser/dialect/mode.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/retry.h"
#include "engine/sql/session/show.h"
#include "engine/sql/session/transaction.h"
#include "engine/common/types/defaults.h"
#include "engine/sql/query/expression.h"
#include "engine/sql/write/generated.h"
#include "engine/sql/write/loaded.h"
#include "engine/sql/write/probe.h"
#include "engine/common/types/parts.h"
#include "engine/parser/grammar/create_table.h"
#include "engine/common/types/sketch.h"
#include "engine/common/types/names.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { TIMEOUT_MS = 600 * 1000 };

/* == the statement =========================================================================================== */
static void add_name(struct buf *b, const char *table, const char *name)
{
	(void)buf_addf(b, "%s`", table);
	for (const char *c = name; *c; c++)
		(void)buf_addf(b, "%s%c", *c == '`' ? "`" : "", *c);
	(void)buf_addc(b, '`');
}

static bool has(const json_t *names, const char *name)
{
	size_t i;
	json_t *one;
	json_array_foreach((json_t *)(uintptr_t)names, i, one)
	{
		if (strcmp(json_string_value(one), name) == 0)
			return true;
	}
	return false;
}

const char *sql_zero_value(const char *type, const char *declared, bool nullable)
{
	if (!nullable && str_ends(str_of(type), "[]"))
		return "[]";
	if (nullable || strchr(declared, '<'))
		return "NULL";
	if (types_is_time(types_parse(type)))
		return "'1970-01-01'";
	return types_kind_of(type) == TYPES_VARCHAR || types_kind_of(type) == TYPES_VARBINARY ? "''"
	                                                                                      : "0";
}

char *sql_cast_type(const char *type, const char *declared)
{
	enum types_kind sketch = types_sketch_named(declared);
	if (!sketch)
		return types_declared_sql(type, declared);
	if (types_sketch_stored(type, declared))
		return xstrdup("VARBINARY");
	return xstrdup(sketch == TYPES_PERCENTILE ? "ARRAY<DOUBLE>" : "ARRAY<BIGINT>");
}

/* Appends the value that a new key gets for a column that the load omits. */
static void add_default(struct buf *b, const json_t *column, int64_t first_id)
{
	const char *text = data_get_str(column, "default"), *type = data_text(column, "type");
	if (text && meta_is_auto(type, text))
		(void)buf_addf(b, "ROW_NUMBER() OVER () + %lld", (long long)first_id - 1);
	else if (data_get_bool(column, "default_in_utc", false))
		(void)buf_adds(b, "now()");
	else if (types_default_is_uuid(text))
		(void)buf_adds(b, text);
	else if (text)
		sql_add_quoted(b, text);
	else
		(void)buf_adds(b, sql_zero_value(type, data_text(column, "declared"),
		                                 data_get_bool(column, "nullable", true)));
}

/* NULL fails a strict load whose new key lacks the value of a NOT NULL column. A delete needs none. */
static void add_missing(struct buf *b, const json_t *column, const struct sql_loaded *l,
                        bool strict, int64_t first_id)
{
	const bool is_required = strict && !data_get_str(column, "default") &&
	                         !data_get(column, "generated") &&
	                         !data_get_bool(column, "default_in_utc", false) &&
	                         !data_get_bool(column, "nullable", true);
	if (is_required)
		(void)buf_addf(b, "CASE WHEN %s THEN ", l->op ? "s.`__op` = 1" : "FALSE");
	add_default(b, column, first_id);
	(void)buf_adds(b, is_required ? " END" : "");
}

static int64_t loaded_rows(const struct sql_loaded *l)
{
	int64_t rows = 0;
	DATA_EACH(piece, l->pieces)
		rows += data_get_int(piece, "rows", 0);
	return rows;
}

/* Reserves one AUTO_INCREMENT value for each row, since any of them may have a new key. */
static int take_ids(struct meta *m, const struct meta_txn_begun *b, const struct sql_loaded *l,
                    int64_t *ret, struct err *err)
{
	DATA_EACH(c, b->columns)
		if (meta_is_auto(data_text(c, "type"), data_text(c, "default")) &&
		    !has(l->columns, data_text(c, "name")))
			return meta_take_ids(m, b->table, loaded_rows(l), ret, err);
	return 0;
}

struct completion { /* The query that completes the loaded rows. */
	struct sql_loaded loaded;
	const char *condition;
	/* The schema at the transaction's start. The loaded rows are read by name. */
	int64_t schema;
	/* The last attempt's first AUTO_INCREMENT value, if the load omits that column. */
	int64_t first_id;
	bool prepared;
	bool strict;  /* A prepared load is never strict, because it must commit. */
	bool checked; /* No new key lacked a required value when the load was prepared. */
	char *db, *table;
	struct buf query;
};

/* Returns a column that is NULL only where the join finds no row. */
static const char *never_null(const struct meta_table *t)
{
	const char *name = t->columns->name;
	for (size_t i = t->n_columns; i-- > 0;)
		name = t->columns[i].nullable ? name : t->columns[i].name;
	return name;
}

/* Returns the first column that a new key needs and the load lacks, or NULL. */
static const char *lacking_column(const struct meta_table *t, const struct sql_loaded *l)
{
	for (const struct meta_column *c = t->columns; c < t->columns + t->n_columns; c++)
		if (!c->nullable && !c->default_text && !c->generated && !has(l->columns, c->name))
			return c->name;
	return NULL;
}

/* `op` selects rows by their __op, which is 2 for a row that follows a delete of its key. That delete must apply to the stored row. */
static void add_or_is_deleted(struct buf *out, const struct sql_loaded *l, const char *op)
{
	if (l->op)
		(void)buf_addf(out, " OR s.`__op` %s", op);
	if (!l->version)
		return;
	add_name(out, " AND coalesce(s." EXEC_DELETED_VERSION " >= t.", l->version);
	(void)buf_adds(out, ", TRUE)");
}

static void add_is_new(struct buf *out, const struct meta_table *t, const struct sql_loaded *l)
{
	add_name(out, "(t.", never_null(t));
	(void)buf_adds(out, " IS NULL");
	add_or_is_deleted(out, l, "= 2");
	(void)buf_addc(out, ')');
}

static void add_adds_key(struct buf *out, const struct meta_table *t, const struct sql_loaded *l)
{
	(void)buf_adds(out, l->op ? "(s.`__op` <> 1 AND " : "(");
	add_is_new(out, t, l);
	(void)buf_addc(out, ')');
}

/* Appends FROM and WHERE, which join each applicable loaded row with the stored row of its key. */
static void add_join(struct buf *out, const struct meta_table *t, const struct completion *c)
{
	add_name(out, " FROM ", t->db);
	(void)buf_adds(out, ".`" SQL_LOADED "` AS s LEFT JOIN ");
	add_name(out, "", t->db);
	add_name(out, ".", t->name);
	(void)buf_adds(out, " AS t ON TRUE");
	for (size_t i = 0; i < t->n_columns; i++) {
		if (!t->columns[i].key)
			continue;
		add_name(out, " AND s.", t->columns[i].name);
		add_name(out, t->columns[i].nullable ? " <=> t." : " = t.", t->columns[i].name);
	}
	(void)buf_adds(out, " WHERE TRUE");
	if (!c->condition)
		return;
	add_name(out, " AND (t.", c->condition);
	add_name(out, " IS NULL OR s.", c->condition);
	add_name(out, " >= t.", c->condition);
	add_or_is_deleted(out, &c->loaded, "<> 0");
	(void)buf_addc(out, ')');
}

/* `columns` come from meta_txn_again(), and have their current defaults. */
static void write_query(const struct meta_table *t, struct completion *completion,
                        const json_t *columns, int64_t first_id)
{
	const struct sql_loaded *l = &completion->loaded;
	struct buf *out = &completion->query;
	(void)buf_adds(out, "SELECT ");
	for (size_t i = 0; i < t->n_columns; i++) {
		const struct meta_column *c = &t->columns[i];
		autofree char *declared = sql_cast_type(c->type, c->declared);
		(void)buf_adds(out, i ? ", " : "");
		if (l->version && !c->nullable && !c->key && strcmp(l->version, c->name) == 0) {
			add_name(out, "coalesce(s.", c->name); /* A delete may have no version. */
			(void)buf_addf(out, ", CAST(%s AS %s))",
			               sql_zero_value(c->type, c->declared, false), declared);
			continue;
		}
		if (has(l->columns, c->name)) {
			add_name(out, "s.", c->name);
			continue;
		}
		(void)buf_adds(out, "CASE WHEN ");
		add_is_new(out, t, l);
		(void)buf_adds(out, " THEN CAST(");
		add_missing(out, json_array_get(columns, i), l, completion->strict, first_id);
		(void)buf_addf(out, " AS %s) ELSE ", declared);
		add_name(out, "t.", c->name);
		(void)buf_adds(out, " END");
	}
	(void)buf_adds(out, l->op ? ", CAST(s.`__op` = 1 AS TINYINT)" : "");
	add_join(out, t, completion);
	/* Such a key has been deleted since the check, so the load counts as earlier than that delete. */
	if (completion->checked && lacking_column(t, l)) {
		(void)buf_adds(out, " AND NOT ");
		add_adds_key(out, t, l);
	}
}

static void completion_clear(struct completion *c)
{
	free(c->db);
	free(c->table);
	buf_free(&c->query);
}

static int compose(void *arg, const struct sql_query_context *cx, const struct meta_txn_begun *txn,
                   struct sql_insert *in, struct err *err)
{
	struct completion *c = arg;
	const struct sql_loaded *l = &c->loaded;
	c->first_id = 0;
	if (meta_check_ids(cx->server->meta, txn->table, l->pieces, err) < 0 ||
	    take_ids(cx->server->meta, txn, l, &c->first_id, err) < 0)
		return err->code;
	_cleanup_meta_rdunlock_ struct meta *locked = cx->server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(locked, txn->table);
	if (!t || t->schema != txn->schema)
		return err_set(err, SQL_ERR(1213), "The table was altered or dropped meanwhile");
	if (c->condition && (!meta_table_column(t, c->condition) || !has(l->columns, c->condition)))
		return err_set(err, SQL_ERR(1064),
		               "merge_condition: %.100s is not one of the loaded columns",
		               c->condition);
	const char *altered = meta_altered_column(t, c->schema, l->columns);
	if (altered)
		return err_set(
			err, SQL_ERR(1064),
			"Column '%.200s' of table %s.%s was altered during the load; run the "
			"load again",
			altered, t->db, t->name);
	/* A prepared load must commit. Its rows had a partition when they were read. */
	json_t *partitions = json_object_get(txn->output, "partitions");
	if (c->prepared && partitions && !data_get_bool(partitions, "by.auto", false))
		json_object_set_new(partitions, "skip_others", json_true());
	completion_clear(c);
	in->db = c->db = xstrdup(t->db);
	in->table = c->table = xstrdup(t->name);
	c->query = (struct buf)BUF_INIT(SQL_TEXT_MAX);
	write_query(t, c, txn->columns, c->first_id);
	in->query = buf_str(&c->query);
	return c->query.overflow ? err_set(err, SQL_ERR(1064), "The statement is too long") : 0;
}

/* The completed rows also have stored AUTO_INCREMENT values, which cannot conflict. */
static int written(void *arg, json_t *pieces, uint64_t rows, struct err *err)
{
	const struct completion *c = arg;
	(void)rows;
	(void)err;
	meta_inherit_id_ranges(pieces, c->loaded.pieces, "loaded_ids");
	if (c->first_id)
		json_object_set_new(
			json_array_get(pieces, 0), "generated_ids",
			json_pack("[I,I]", (json_int_t)c->first_id,
		                  (json_int_t)(c->first_id + loaded_rows(&c->loaded) - 1)));
	return 0;
}

static bool table_exists(struct meta *m, int64_t id)
{
	meta_rdlock(m);
	bool exists = meta_table_by_id(m, id) != NULL;
	meta_rdunlock(m);
	return exists;
}

/* Generated columns are computed from stored values, which an error can quote. */
static bool may_reveal_stored(struct meta *m, const json_t *txn)
{
	const struct meta_who who = { .user = data_text(txn, "user"), .client = true };
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(m, data_get_int(txn, "table", 0));
	for (size_t i = 0; t && i < t->n_columns; i++)
		if (t->columns[i].generated)
			return !meta_may(m, &who, META_ON_ANY, t->db, t->name, META_MAY(SELECT)) ||
			       !meta_controls_policies(m, &who, t->db, t->name);
	return !t;
}

static struct completion completion_of(const json_t *message, const json_t *txn,
                                       const json_t *pieces)
{
	const bool prepared = json_object_get(txn, "prepared") != NULL;
	const char *condition = data_get_str(message, "update.condition");
	const bool versions = data_get_bool(message, "update.versions", false);
	return (struct completion){
		.loaded = { data_get(message, "update.columns"), pieces,
		            versions ? condition : NULL,
		            data_get_bool(message, "update.op", false) },
		.condition = condition,
		.schema = data_get_int(txn, "schema", 0),
		.prepared = prepared,
		.strict = !prepared && data_get_bool(message, "update.strict", false),
		.checked = data_get_bool(txn, "prepared.update.checked", false)
	};
}

/* The context borrows from txn. */
static struct sql_query_context context_of(struct sql_server *server, const json_t *txn,
                                           char id[SQL_QUERY_ID])
{
	fd_random_hex(id, SQL_QUERY_ID / 2);
	return (struct sql_query_context){ .server = server,
		                           .db = data_text(txn, "db"),
		                           .user = "root",
		                           .policies = SQL_POLICIES_BYPASS,
		                           .query_id = id,
		                           .query_timeout_ms = TIMEOUT_MS,
		                           .pending_timeout_ms = TIMEOUT_MS };
}

static json_t *pieces_of(const json_t *message)
{
	return json_object_get(message, data_get(message, "rowsets") ? "rowsets" : "objects");
}

static char *name_of_table(struct meta *m, int64_t id)
{
	_cleanup_meta_rdunlock_ struct meta *locked = m;
	meta_rdlock(locked);
	const struct meta_table *t = meta_table_by_id(m, id);
	return xstrdup(t ? t->name : "");
}

/* `trial` is an open transaction that gets the rows instead of the load's, or NULL. */
static int complete(struct sql_server *server, const json_t *message, const json_t *txn,
                    const json_t *pieces, struct sql_txn *trial, struct err *err)
{
	char id[SQL_QUERY_ID];
	uint64_t rows = 0;
	_cleanup_(completion_clear) struct completion c = completion_of(message, txn, pieces);
	const struct sql_source sources[] = {
		{ SQL_LOADED, data_get_int(txn, "table", 0), sql_loaded_table, &c.loaded }, { 0 }
	};
	const int64_t load = data_get_int(txn, "txn", 0);
	autofree char *name = trial ? name_of_table(server->meta, sources->table) : NULL;
	const struct sql_insert insert = { .db = trial ? data_text(txn, "db") : NULL,
		                           .table = name,
		                           .kind = META_TXN_CHANGE,
		                           .whole = true,
		                           .takes = c.loaded.op,
		                           .txn = trial ? 0 : load,
		                           .sources = sources,
		                           .properties = json_object_get(message, "properties"),
		                           .compose = compose,
		                           .written = written,
		                           .arg = &c };
	struct sql_query_context cx = context_of(server, txn, id);
	if (sql_load_zone(&cx, data_get_str(message, "update.timezone"), err) < 0)
		return err->code;
	if (data_get_bool(message, "update.error_if_overflow", false))
		cx.modes = SQL_MODE_ERROR_IF_OVERFLOW;
	cx.modes |= c.strict ? SQL_MODE_STRICT : 0;
	cx.txn = trial;
	meta_txn_assist(server->meta, load, true);
	int rc = sql_query_insert(&cx, &insert, &rows, err);
	meta_txn_assist(server->meta, load, false);
	if (!c.query.len || !sql_retry_may_blame_data(rc, err) ||
	    !may_reveal_stored(server->meta, txn))
		return rc;
	const int cause = err->cause;
	return err_cause(
		err, cause,
		err_set(err, rc, "Could not update the table's rows. " SQL_DETAILS_HIDDEN));
}

int sql_load_update(struct sql_server *server, const json_t *message, int64_t *ret_version,
                    struct err *err)
{
	struct meta *m = server->meta;
	int64_t id = data_get_int(message, "txn", 0);
	_cleanup_json_ json_t *txn = meta_txn_by_id(m, id), *none = json_array();
	int64_t table = data_get_int(txn, "table", 0);
	bool prepared = json_object_get(txn, "prepared") != NULL;
	json_t *all = pieces_of(message);
	_cleanup_json_ json_t *pieces =
		prepared ? meta_prepared_files(m, table, all) : json_incref(all);
	/* The catalog knows the outcome of a transaction that has ended, or whose table was dropped. */
	if (!txn || !table_exists(m, table))
		return meta_txn_commit(m, id, 0, 0, none, ret_version, err);
	int rc = complete(server, message, txn, pieces, NULL, err);
	/* A repeated request may have committed first. */
	if (meta_txn_committed(m, id, ret_version))
		return 0;
	return rc < 0 ? rc
	              : err_set(err, SQL_ERR(1105), "transaction %lld is not known", (long long)id);
}

/* == before the commit ======================================================================================= */
int sql_load_check_generated(struct sql_server *server, int64_t txn, const json_t *pieces,
                             struct err *err)
{
	char id[SQL_QUERY_ID];
	if (!meta_txn_lacks_generated(server->meta, txn))
		return 0;
	_cleanup_json_ json_t *open = meta_txn_by_id(server->meta, txn);
	const struct sql_query_context cx = context_of(server, open, id);
	return sql_generated_check(&cx, data_get_int(open, "table", 0),
	                           data_get_int(open, "schema", 0), pieces, err);
}

static int check_new_keys(struct sql_server *server, json_t *message, const json_t *txn,
                          struct err *err)
{
	char id[SQL_QUERY_ID];
	const int64_t table = data_get_int(txn, "table", 0);
	const struct completion c = completion_of(message, txn, pieces_of(message));
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	autofree char *column = NULL;
	meta_rdlock(server->meta);
	const struct meta_table *t = meta_table_by_id(server->meta, table);
	if (t && c.strict && lacking_column(t, &c.loaded) &&
	    !meta_altered_column(t, c.schema, c.loaded.columns)) {
		column = xstrdup(lacking_column(t, &c.loaded));
		(void)buf_adds(&text, "SELECT count(*)");
		add_join(&text, t, &c);
		(void)buf_adds(&text, " AND ");
		add_adds_key(&text, t, &c.loaded);
	}
	meta_rdunlock(server->meta);
	if (!column)
		return 0;
	const struct sql_source sources[] = { { SQL_LOADED, table, sql_loaded_table, &c.loaded },
		                              { 0 } };
	const struct sql_query_context cx = context_of(server, txn, id);
	int64_t n = 0;
	if (sql_probe_count(&cx, &(struct sql_probe){ .text = buf_str(&text), .sources = sources },
	                    &n, err) < 0)
		return err->code;
	if (n)
		return err_set(err, SQL_ERR(1364),
		               "Field '%.200s' doesn't have a default value, and the partial "
		               "update adds %lld keys without it",
		               column, (long long)n);
	return json_object_set_new(json_object_get(message, "update"), "checked", json_true());
}

/* Tries the update before a load is prepared. Its commit cannot fail, and would store NULL in a generated column whose conversion fails. */
static int try_update(struct sql_server *server, const json_t *message, const json_t *txn,
                      struct err *err)
{
	struct sql_txn trial = { .open = true };
	if (!txn || !data_get_bool(message, "update.converts", false))
		return 0;
	const int rc = complete(server, message, txn, pieces_of(message), &trial, err);
	sql_txn_drop(&trial, server->meta, "it only checked a load");
	return sql_retry_may_blame_data(rc, err) ? (err->code = SQL_ERR(1292)) : rc;
}

int sql_load_check(struct sql_server *server, json_t *message, struct err *err)
{
	const int64_t id = data_get_int(message, "txn", 0);
	_cleanup_json_ json_t *txn = meta_txn_by_id(server->meta, id);
	if (json_object_get(txn, "prepared")) {
		(void)json_object_set(json_object_get(message, "update"), "checked",
		                      data_get(txn, "prepared.update.checked"));
		return 0;
	}
	int rc = json_object_get(message, "update")
	                 ? check_new_keys(server, message, txn, err)
	                 : sql_load_check_generated(server, id, pieces_of(message), err);
	if (rc == 0)
		rc = try_update(server, message, txn, err);
	if (rc == SQL_ERR(1364) || rc == SQL_ERR(1292))
		(void)meta_txn_abandon(server->meta, id, err->msg, &(struct err)ERR_INIT);
	return rc;
}
