#include "engine/sql/query/load_update.h"

#include <string.h>

#include "engine/parser/dialect/lex.h"
#include "engine/catalog/meta/txn.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/session/show.h"
#include "engine/common/types/defaults.h"
#include "engine/sql/query/expression.h"
#include "engine/common/types/parts.h"
#include "engine/parser/grammar/create_table.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { TRIES = 10, TIMEOUT_MS = 600 * 1000 };

/* == the table of the rows =================================================================================== */
static struct plan_column take_column(const struct plan_table *t, const char *name)
{
	for (size_t i = 0; i < t->n_columns; i++) {
		if (strcmp(t->columns[i].name, name) == 0)
			return (struct plan_column){ .name = xstrdup(name),
				                     .type = xstrdup(t->columns[i].type),
				                     .key = t->columns[i].key };
	}
	return (struct plan_column){ .name = xstrdup(name), .type = xstrdup("TINYINT") };
}

static void set_columns(struct plan_table *t, const struct sql_loaded *l)
{
	size_t n = json_array_size(l->columns);
	struct plan_column *columns = xcalloc(n + 2, sizeof(*columns));
	for (size_t i = 0; i < n; i++)
		columns[i] = take_column(t, json_string_value(json_array_get(l->columns, i)));
	if (l->op)
		columns[n++] = take_column(t, "__op");
	for (size_t i = 0; i < t->n_columns; i++) {
		free(t->columns[i].name);
		free(t->columns[i].type);
		free(t->columns[i].own);
		json_decref(t->columns[i].past);
	}
	free(t->columns);
	t->columns = columns;
	t->n_columns = n;
}

static void add_rowset(struct plan_table *t, const json_t *piece)
{
	int64_t id = data_get_int(piece, "tablet", 0);
	for (size_t i = 0; i < t->n_tablets; i++) {
		if (t->tablets[i].id != id)
			continue;
		struct meta_rowset r = { .rows = (uint64_t)data_get_int(piece, "rows", 0),
			                 .bytes = (uint64_t)data_get_int(piece, "bytes", 0),
			                 .crc = (uint32_t)strtoul(data_text(piece, "crc"), NULL,
			                                          16),
			                 .deletes = data_get_bool(piece, "deletes", false) };
		data_get_copy(piece, "id", r.id, sizeof(r.id));
		vec_push(&t->tablets[i].rowsets, r);
		t->tablets[i].bytes += data_get_int(piece, "bytes", 0);
	}
}

static void add_object(struct plan_table *t, const json_t *piece)
{
	const char *key = data_get_str(piece, "key"), *etag = data_get_str(piece, "etag");
	t->objects[t->n_objects++] =
		(struct plan_object){ .key = xstrdup(key ? key : ""),
		                      .etag = xstrdup(etag ? etag : ""),
		                      .bytes = data_get_int(piece, "bytes", 0),
		                      .rows = data_get_int(piece, "rows", 0),
		                      .deletes = data_get_bool(piece, "deletes", false) };
}

struct plan_table *sql_loaded_table(const struct meta_table *t, const struct sql_loaded *l)
{
	const struct meta_table empty = { .id = t->id | SQL_LOADED_ID,
		                          .db = t->db,
		                          .name = (char *)(uintptr_t)SQL_LOADED,
		                          .columns = t->columns,
		                          .n_columns = t->n_columns,
		                          .keys_type = t->keys_type,
		                          .distribution = t->distribution,
		                          .n_distribution = t->n_distribution,
		                          .buckets = t->buckets,
		                          .storage = t->storage,
		                          .version = t->version + 1 };
	struct plan_table *p = plan_table_copy(&empty);
	size_t n = json_array_size(l->pieces), i;
	json_t *piece;
	set_columns(p, l);
	p->merge = meta_table_merge(t);
	if (l->op)
		json_object_set_new(p->merge, "keep", json_true());
	free(p->tablets);
	free(p->objects);
	p->tablets = xcalloc(t->n_tablets + 1, sizeof(*p->tablets));
	p->objects = xcalloc(n + 1, sizeof(*p->objects));
	for (; p->n_tablets < t->n_tablets; p->n_tablets++) {
		struct plan_tablet *to = &p->tablets[p->n_tablets];
		const struct meta_tablet *from = &t->tablets[p->n_tablets];
		to->id = from->id;
		to->n_replicas = from->n_replicas;
		memcpy(to->replicas, from->replicas, sizeof(to->replicas));
	}
	json_array_foreach((json_t *)(uintptr_t)l->pieces, i, piece)
	{
		p->rows += data_get_int(piece, "rows", 0);
		p->bytes += data_get_int(piece, "bytes", 0);
		if (t->storage == META_LOCAL)
			add_rowset(p, piece);
		else
			add_object(p, piece);
	}
	return p;
}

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

/* The value of a column that the load omits, for a new key. As in StarRocks, NOT NULL without a default gives zero or empty. */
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
	else if (str_ends(str_of(type), "[]") && !data_get_bool(column, "nullable", true))
		(void)buf_adds(b, "[]");
	else if (data_get_bool(column, "nullable", true) ||
	         strchr(data_text(column, "declared"), '<'))
		(void)buf_adds(b, "NULL");
	else if (strcmp(type, "DATE") == 0 || strcmp(type, "TIMESTAMP") == 0)
		(void)buf_adds(b, "'1970-01-01'");
	else
		(void)buf_adds(b, strcmp(type, "VARCHAR") == 0 || strcmp(type, "BLOB") == 0 ? "''"
		                                                                            : "0");
}

/* One AUTO_INCREMENT value for each row, since any of them may have a new key. */
static int take_ids(struct meta *m, const struct meta_txn_begun *b, const struct sql_loaded *l,
                    int64_t *ret, struct err *err)
{
	int64_t rows = 0;
	DATA_EACH(piece, l->pieces)
		rows += data_get_int(piece, "rows", 0);
	DATA_EACH(c, b->columns)
		if (meta_is_auto(data_text(c, "type"), data_text(c, "default")) &&
		    !has(l->columns, data_text(c, "name")))
			return meta_take_ids(m, b->table, rows, ret, err);
	return 0;
}

/* columns: of meta_txn_again(), with their defaults as they are now. */
static void write_query(const struct meta_table *t, const struct sql_loaded *l,
                        const json_t *columns, const char *condition, int64_t first_id,
                        struct buf *out)
{
	const char *key = NULL;
	(void)buf_adds(out, "SELECT ");
	for (size_t i = 0; i < t->n_columns; i++) {
		const struct meta_column *c = &t->columns[i];
		key = c->key && !key ? c->name : key;
		(void)buf_adds(out, i ? ", " : "");
		if (has(l->columns, c->name)) {
			add_name(out, "s.", c->name);
			continue;
		}
		(void)buf_adds(out, "CASE WHEN ");
		add_name(out, "t.", key);
		(void)buf_adds(out, " IS NULL THEN CAST(");
		add_default(out, json_array_get(columns, i), first_id);
		autofree char *declared = types_declared_sql(c->type, c->declared);
		(void)buf_addf(out, " AS %s) ELSE ", declared);
		add_name(out, "t.", c->name);
		(void)buf_adds(out, " END");
	}
	(void)buf_adds(out, l->op ? ", s.`__op` FROM " : " FROM ");
	add_name(out, "", t->db);
	(void)buf_adds(out, ".`" SQL_LOADED "` AS s LEFT JOIN ");
	add_name(out, "", t->db);
	add_name(out, ".", t->name);
	(void)buf_adds(out, " AS t ON TRUE");
	for (size_t i = 0; i < t->n_columns; i++) {
		if (!t->columns[i].key)
			continue;
		add_name(out, " AND s.", t->columns[i].name);
		add_name(out, " = t.", t->columns[i].name);
	}
	if (!condition)
		return;
	add_name(out, " WHERE t.", condition);
	add_name(out, " IS NULL OR s.", condition);
	add_name(out, " >= t.", condition);
	if (!l->op)
		return;
	add_name(out, " OR s.", condition);
	(void)buf_adds(out, " IS NULL AND s.`__op` = 1");
}

/* The loaded rows have the schema with which their transaction began, and are read by name. */
static int check_columns(int64_t schema, const struct meta_table *t, const json_t *names,
                         struct err *err)
{
	DATA_EACH(name, schema < t->schema ? names : NULL) {
		const struct meta_column *c = meta_table_column(t, json_string_value(name));
		_cleanup_json_ json_t *forms =
			c ? meta_forms(&(struct meta_form){ c->name, c->type, c->past }, 1, &schema,
		                       1)
			  : NULL;
		if (!c || forms)
			return err_set(err, SQL_ERR(1064),
			               "Column '%.200s' of table %s.%s was altered during the "
			               "load; run the load again",
			               json_string_value(name), t->db, t->name);
	}
	return 0;
}

struct completion { /* the query that completes the loaded rows, and its target */
	char *db, *table;
	int64_t id, schema;
	struct buf query;
	sql_names columns;
};

static void completion_clear(struct completion *c)
{
	free(c->db);
	free(c->table);
	buf_free(&c->query);
	sql_names_free(&c->columns);
}

static int write_all(struct sql_server *server, int64_t txn, const struct sql_loaded *l,
                     const char *condition, struct completion *ret, struct err *err)
{
	_cleanup_meta_txn_ struct meta_txn_begun b;
	const struct meta_txn_request rq = { .s3_json = server->s3_json,
		                             .s3_path = server->s3_path };
	int rc = meta_txn_again(server->meta, txn, &rq, &b, err);
	int64_t first_id = 0;
	if (rc == 0)
		rc = take_ids(server->meta, &b, l, &first_id, err);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *begun = meta_txn_by_id(server->meta, txn);
	_cleanup_meta_rdunlock_ struct meta *locked = server->meta;
	meta_rdlock(server->meta);
	const struct meta_table *t = meta_table_by_id(server->meta, b.table);
	if (!t)
		return err_set(err, SQL_ERR(1146), "The table doesn't exist any more");
	if (condition && (!meta_table_column(t, condition) || !has(l->columns, condition)))
		return err_set(err, SQL_ERR(1064),
		               "merge_condition: %.100s is not one of the loaded columns",
		               condition);
	if (check_columns(data_get_int(begun, "schema", 0), t, l->columns, err) < 0)
		return err->code;
	*ret = (struct completion){ xstrdup(t->db), xstrdup(t->name),       t->id,
		                    b.schema,       BUF_INIT(SQL_TEXT_MAX), { 0 } };
	for (size_t i = 0; i < t->n_columns; i++)
		vec_push(&ret->columns, xstrdup(t->columns[i].name));
	write_query(t, l, b.columns, condition, first_id, &ret->query);
	return ret->query.overflow ? err_set(err, SQL_ERR(1064), "The statement is too long") : 0;
}

int sql_load_update(struct sql_server *server, const json_t *message, int64_t *ret_version,
                    struct err *err)
{
	const json_t *pieces = json_object_get(message, "rowsets");
	const char *condition = data_get_str(message, "update.condition");
	const struct sql_loaded loaded = {
		.columns = data_get(message, "update.columns"),
		.pieces = pieces ? pieces : json_object_get(message, "objects"),
		.properties = json_object_get(message, "properties"),
		.op = data_get_bool(message, "update.op", false),
	};
	int64_t txn = data_get_int(message, "txn", 0);
	uint64_t rows = 0;
	char id[33];
	if (meta_txn_committed(server->meta, txn, ret_version))
		return 0;
	int rc = SQL_ERR(1213);
	for (int i = 0; rc == SQL_ERR(1213) && i < TRIES; i++) {
		_cleanup_(completion_clear) struct completion c = { 0 };
		if (write_all(server, txn, &loaded, condition, &c, err) < 0)
			return err->code;
		fd_random_hex(id, 16);
		struct sql_query_context cx = { .server = server,
			                        .db = c.db,
			                        .user = "root",
			                        .query_id = id,
			                        .query_timeout_ms = TIMEOUT_MS,
			                        .pending_timeout_ms = TIMEOUT_MS };
		if (sql_load_zone(&cx, data_get_str(message, "update.timezone"), err) < 0)
			return err->code;
		const struct sql_insert insert = { .db = c.db,
			                           .table = c.table,
			                           .columns = (const char *const *)c.columns.v,
			                           .n = c.columns.n,
			                           .table_id = c.id,
			                           .schema = c.schema,
			                           .query = buf_str(&c.query),
			                           .changes = true,
			                           .whole = true,
			                           .takes = loaded.op,
			                           .txn = txn,
			                           .loaded = &loaded };
		rc = sql_query_insert(&cx, &insert, &rows, err);
	}
	if (rc == 0 && !meta_txn_committed(server->meta, txn, ret_version))
		return err_set(err, SQL_ERR(1105), "transaction %lld is not known", (long long)txn);
	return rc;
}
