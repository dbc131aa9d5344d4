#include "engine/cluster/nodes/cluster.h"
#include "engine/parser/dialect/redact.h"
#include "engine/sql/ddl/indexes.h"
#include "engine/sql/session/infoschema.h"
#include "engine/parser/grammar/partition.h"
#include "engine/catalog/meta/txn.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/show.h"
#include "engine/sql/session/temporary.h"
#include "engine/sql/ddl/volumes.h"
#include "engine/common/types/defaults.h"
#include "engine/sql/show/dump.h"
#include "engine/common/types/parts.h"
#include "engine/parser/grammar/policy.h"
#include "engine/sql/show/sizes.h"
#include "engine/parser/dialect/mode.h"
#include "lib/data/json.h"

int sql_show_databases(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	struct meta *m = s->server->meta;
	size_t at = 0;
	(void)q;
	(void)err;
	sql_rows_init(rows, "Database");
	sql_rows_add(rows, "information_schema");
	meta_rdlock(m);
	for (const char *db = sql_next_db(s, &at); db; db = sql_next_db(s, &at))
		sql_rows_add(rows, db);
	meta_rdunlock(m);
	sql_rows_sort(rows, 0, false);
	return 0;
}

/* The database of a SHOW, which must exist. */
static int resolve(struct sql_session *s, const struct sql_show *q, const char **ret,
                   struct err *err)
{
	int rc = sql_session_resolve(s, q->db, ret, err);
	if (rc < 0 || str_caseeqs(str_of(*ret), "information_schema"))
		return rc;
	meta_rdlock(s->server->meta);
	bool there = meta_has_db(s->server->meta, *ret) && sql_sees_db(s, *ret);
	meta_rdunlock(s->server->meta);
	return there ? 0 : err_set(err, SQL_ERR(1049), "Unknown database '%s'", *ret);
}

void sql_show_tables_head(struct sql_rows *rows, const char *db, bool full)
{
	sql_rows_init(rows, full ? "Tables,Table_type" : "Tables");
	free((char *)(uintptr_t)rows->columns[0].name);
	rows->columns[0].name = xasprintf("Tables_in_%s", db);
}

int sql_show_tables(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                    struct err *err)
{
	struct meta *m = s->server->meta;
	const char *db = NULL;
	size_t at = 0;
	int rc = resolve(s, q, &db, err);
	if (rc < 0)
		return rc;
	sql_show_tables_head(rows, db, q->full);
	if (str_caseeqs(str_of(db), "information_schema")) {
		for (size_t i = 0; sql_infoschema_table(i); i++) {
			sql_rows_add(rows, sql_infoschema_table(i));
			if (q->full)
				sql_rows_add(rows, "SYSTEM VIEW");
		}
		return 0;
	}
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, db, &at); t;
	     t = sql_next_table(s, db, &at)) {
		sql_rows_add(rows, t->name);
		if (q->full)
			sql_rows_add(rows, t->view ? "VIEW" : "BASE TABLE");
	}
	meta_rdunlock(m);
	sql_rows_sort(rows, 0, false);
	return 0;
}

int sql_show_table_status(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                          struct err *err)
{
	struct meta *m = s->server->meta;
	const char *db = NULL;
	size_t at = 0;
	int rc = resolve(s, q, &db, err);
	if (rc < 0)
		return rc;
	sql_rows_init(rows,
	              "Name,Engine,Version:l,Row_format,Rows:l,Avg_row_length:l,Data_length:l,"
	              "Max_data_length:l,Index_length:l,Data_free:l,Auto_increment:l,"
	              "Create_time,Update_time,Check_time,Collation,Checksum:l,"
	              "Create_options,Comment");
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, db, &at); t;
	     t = sql_next_table(s, db, &at)) {
		sql_rows_add(rows, t->name);
		sql_rows_add(rows, sql_shows_as_view(s, t) ? NULL : "StarRocks");
		sql_rows_addn(rows, 2, NULL);
		sql_rows_add_sizes(rows, sql_sees_sizes(s, t) ? t : NULL);
		sql_rows_addn(rows, 7, NULL);
		sql_rows_add(rows, "utf8_general_ci");
		sql_rows_addn(rows, 2, NULL);
		sql_rows_add(rows, t->comment && *t->comment ? t->comment
		                   : sql_shows_as_view(s, t) ? "VIEW"
		                                             : "");
	}
	meta_rdunlock(m);
	return 0;
}

static size_t replicas_of(const struct meta_table *t)
{
	size_t n = 0;
	for (size_t i = 0; i < t->n_tablets; i++)
		n += t->tablets[i].n_replicas;
	return n;
}

/* Sizes are of all replicas. */
int sql_show_data(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                  struct err *err)
{
	const char *db = NULL;
	size_t at = 0, replicas = 0;
	int64_t bytes = 0;
	int rc = resolve(s, q, &db, err);
	if (rc < 0)
		return rc;
	sql_rows_init(rows, q->name ? "TableName,IndexName,Size,ReplicaCount,RowCount"
	                            : "TableName,Size,ReplicaCount");
	_cleanup_meta_rdunlock_ struct meta *locked = s->server->meta;
	meta_rdlock(locked);
	if (q->name && !sql_show_find(s, db, q->name, err))
		return err->code;
	for (const struct meta_table *t; (t = sql_next_table(s, db, &at));) {
		if (t->view || (q->name && strcmp(q->name, t->name) != 0))
			continue;
		const bool shown = sql_sees_sizes(s, t);
		int64_t size = shown ? (int64_t)t->bytes * t->replication_num : 0;
		sql_rows_addn(rows, q->name ? 2 : 1, t->name);
		sql_rows_add_bytes(rows, size);
		sql_rows_addf(rows, "%zu", replicas_of(t));
		if (q->name)
			sql_rows_addf(rows, "%llu", shown ? (unsigned long long)t->rows : 0);
		bytes += size;
		replicas += replicas_of(t);
	}
	sql_rows_sort(rows, 0, false);
	sql_rows_addn(rows, q->name != NULL, "");
	sql_rows_add(rows, "Total");
	sql_rows_add_bytes(rows, bytes);
	sql_rows_addf(rows, "%zu", replicas);
	sql_rows_addn(rows, q->name != NULL, "");
	return 0;
}

/* What DESC calls Extra: how the rows of a key become one. */
static const char *extra_of(const struct meta_table *t, const struct meta_column *c, bool full)
{
	bool replaces = !full && t->keys_type == META_KEYS_UNIQUE && !c->key;
	if (c->generated)
		return "STORED GENERATED";
	if (meta_column_is_auto(c))
		return "auto_increment";
	return c->aggregate ? c->aggregate : replaces ? "REPLACE" : "";
}

static void add_column(struct sql_rows *rows, const struct meta_table *t,
                       const struct meta_column *c, bool full)
{
	sql_rows_add(rows, c->name);
	sql_rows_add(rows, c->declared);
	if (full)
		sql_rows_add(rows,
		             types_parse(c->type).kind == TYPES_VARCHAR ? "utf8_general_ci" : NULL);
	sql_rows_add(rows, c->nullable ? "YES" : "NO");
	if (full)
		sql_rows_add(rows, c->key ? "YES" : "");
	else
		sql_rows_add(rows, c->key ? "true" : "false");
	sql_rows_add(rows, meta_column_is_auto(c) ? NULL : c->default_text);
	sql_rows_add(rows, extra_of(t, c, full));
	if (full) {
		sql_rows_add(rows, "");
		sql_rows_add(rows, c->comment ? c->comment : "");
	}
}

void sql_show_columns_of(struct sql_rows *rows, const struct meta_table *t, bool full)
{
	sql_rows_init(rows, full ? "Field,Type,Collation,Null,Key,Default,Extra,Privileges,Comment"
	                         : "Field,Type,Null,Key,Default,Extra");
	for (size_t i = 0; t && i < t->n_columns; i++)
		add_column(rows, t, &t->columns[i], full);
}

int sql_show_columns(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                     struct err *err)
{
	const char *db = NULL;
	int rc = sql_session_resolve(s, q->db, &db, err);
	if (rc < 0)
		return rc;
	if (str_caseeqs(str_of(db), "information_schema")) {
		sql_show_columns_of(rows, NULL, q->full);
		return sql_infoschema_columns(q->name, q->full, rows, err);
	}
	struct meta *m = s->server->meta;
	meta_rdlock(m);
	const struct meta_table *t = sql_show_find(s, db, q->name, err);
	sql_show_columns_of(rows, t, q->full);
	meta_rdunlock(m);
	return t ? 0 : err->code;
}

static void add_column_ddl(struct buf *b, const struct meta_column *c)
{
	sql_add_name(b, "  ", c->name);
	autofree char *declared = types_declared_sql(c->type, c->declared);
	(void)buf_addf(b, " %s %s%s%s", declared, c->aggregate ? c->aggregate : "",
	               c->aggregate ? " " : "", c->nullable ? "NULL" : "NOT NULL");
	if (c->generated) {
		(void)buf_addf(b, " AS %s", data_text(c->generated, "text"));
	} else if (meta_column_is_auto(c)) {
		(void)buf_adds(b, " AUTO_INCREMENT");
	} else if (c->default_text && strcmp(c->default_text, "CURRENT_TIMESTAMP") == 0) {
		(void)buf_adds(b, " DEFAULT CURRENT_TIMESTAMP");
	} else if (types_default_is_uuid(c->default_text)) {
		(void)buf_addf(b, " DEFAULT %s", c->default_text);
	} else if (c->default_text) {
		(void)buf_adds(b, " DEFAULT ");
		sql_add_quoted(b, c->default_text);
	}
	if (c->comment && c->comment[0]) {
		(void)buf_adds(b, " COMMENT ");
		sql_add_quoted(b, c->comment);
	}
}

static void add_table_ddl(struct buf *b, const struct meta_table *t)
{
	size_t keys = 0;
	if (sql_is_materialized(t)) {
		sql_materialized_ddl(b, t);
		return;
	}
	sql_add_name(b, meta_is_hidden(t->name) ? "CREATE TEMPORARY TABLE " : "CREATE TABLE ",
	             sql_temporary_shown(t->name));
	(void)buf_adds(b, " (\n");
	for (size_t i = 0; i < t->n_columns; i++) {
		add_column_ddl(b, &t->columns[i]);
		sql_policies_ddl(b, t->policies, t->columns[i].name, false);
		(void)buf_adds(b, i + 1 < t->n_columns ? ",\n" : "");
		keys += t->columns[i].key;
	}
	sql_indexes_ddl(b, t);
	(void)buf_adds(b, "\n) ENGINE=OLAP");
	if (keys)
		(void)buf_addf(b, "\n%s KEY(", meta_keys_name(t->keys_type));
	for (size_t i = 0; i < keys; i++)
		sql_add_name(b, i ? ", " : "", t->columns[i].name);
	if (keys)
		(void)buf_addc(b, ')');
	if (t->comment && t->comment[0]) {
		(void)buf_adds(b, "\nCOMMENT ");
		sql_add_quoted(b, t->comment);
	}
	sql_policies_ddl(b, t->policies, NULL, false);
	sql_partitions_ddl(b, t);
	sql_layout_ddl(b, t);
	sql_properties_ddl(b, t);
	(void)buf_addc(b, ';');
}

static void add_view_ddl(struct buf *b, const struct meta_table *t)
{
	sql_add_name(b, "CREATE VIEW ", t->name);
	(void)buf_adds(b, " (");
	for (size_t i = 0; i < t->n_columns; i++) {
		sql_add_name(b, i ? ", " : "", t->columns[i].name);
		if (t->columns[i].comment && t->columns[i].comment[0]) {
			(void)buf_adds(b, " COMMENT ");
			sql_add_quoted(b, t->columns[i].comment);
		}
	}
	(void)buf_addc(b, ')');
	if (t->comment && t->comment[0]) {
		(void)buf_adds(b, "\nCOMMENT ");
		sql_add_quoted(b, t->comment);
	}
	(void)buf_addf(b, "%s\nAS ", t->view->invoker ? "\nSECURITY INVOKER" : "");
	sql_mode_add_hint(sql_mode_stored((unsigned)t->view->mode), b);
	(void)sql_redact_valid(str_of(t->view->query), b);
	(void)buf_addc(b, ';');
}

static int show_ddl(struct sql_session *s, const struct sql_show *q, bool only_view,
                    struct sql_rows *rows, struct err *err)
{
	enum { DDL_MAX = 16 * 1024 * 1024 };
	struct meta *m = s->server->meta;
	_cleanup_buf_ struct buf b = BUF_INIT(DDL_MAX);
	meta_rdlock(m);
	const struct meta_table *t = sql_show_find(s, q->db, q->name, err);
	bool view = t && sql_shows_as_view(s, t);
	if (view && t->view)
		add_view_ddl(&b, t);
	else if (t)
		add_table_ddl(&b, t);
	meta_rdunlock(m);
	if (!t)
		return err->code;
	if (only_view && !view)
		return err_set(err, SQL_ERR(1347), "'%s' is not VIEW", q->name);
	sql_rows_init(rows, view ? "View,Create View,character_set_client,collation_connection"
	                         : "Table,Create Table");
	sql_rows_add(rows, sql_temporary_shown(q->name));
	/* mysqldump puts a view in a comment that a semicolon would cut. */
	sql_rows_addf(rows, "%.*s", (int)b.len - sql_is_dumping(s), buf_cstr(&b));
	if (view) {
		sql_rows_add(rows, "utf8");
		sql_rows_add(rows, "utf8_general_ci");
	}
	return 0;
}

int sql_show_create_table(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                          struct err *err)
{
	return show_ddl(s, q, false, rows, err);
}

int sql_show_create_view(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                         struct err *err)
{
	return show_ddl(s, q, true, rows, err);
}

int sql_show_create_database(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                             struct err *err)
{
	meta_rdlock(s->server->meta);
	bool there = meta_has_db(s->server->meta, q->name) && sql_sees_db(s, q->name);
	meta_rdunlock(s->server->meta);
	if (!there)
		return err_set(err, SQL_ERR(1049), "Unknown database '%s'", q->name);
	sql_rows_init(rows, "Database,Create Database");
	sql_rows_add(rows, q->name);
	autofree char *volume = sql_volume_of_db(s, q->name);
	_cleanup_buf_ struct buf ddl = BUF_INIT(SQL_TEXT_MAX);
	sql_add_name(&ddl, q->all ? "CREATE DATABASE IF NOT EXISTS " : "CREATE DATABASE ", q->name);
	if (volume) {
		(void)buf_adds(&ddl, "\nPROPERTIES (\"storage_volume\" = ");
		sql_add_quoted(&ddl, volume);
		(void)buf_addc(&ddl, ')');
	}
	sql_rows_add(rows, buf_cstr(&ddl));
	return 0;
}

struct measured { /* rows of one partition */
	uint64_t rows, bytes;
};

static void count_file(const struct meta_table *t, struct measured *all, int64_t partition,
                       struct measured file)
{
	struct measured *m = &all[t->partitions ? meta_partition_at(t->partitions, partition) : 0];
	m->rows += file.rows;
	m->bytes += file.bytes;
}

/* By position of the partition. */
static struct measured *measure(const struct meta_table *t)
{
	struct measured *all = xcalloc(t->partitions ? t->partitions->n + 1 : 1, sizeof(*all));
	for (size_t i = 0; i < t->n_tablets; i++) {
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets[k];
			count_file(t, all, r->partition, (struct measured){ r->rows, r->bytes });
		}
	}
	for (size_t i = 0; i < t->n_objects; i++) {
		const struct meta_object *o = &t->objects[i];
		count_file(t, all, o->partition, (struct measured){ o->rows, o->bytes });
	}
	return all;
}

/* p NULL: of a table without any, which is one. */
static void add_partition(struct sql_rows *rows, const struct meta_table *t,
                          const struct meta_partition *p, struct measured m, bool masked)
{
	_cleanup_buf_ struct buf key = BUF_INIT(64 * 1024), values = BUF_INIT(1024 * 1024),
				 hash = BUF_INIT(64 * 1024);
	const json_t *columns = p ? json_object_get(t->partitions->by, "columns") : NULL;
	for (size_t i = 0; i < json_array_size(columns); i++)
		(void)buf_addf(&key, "%s%s", i ? ", " : "",
		               data_get_str(json_array_get(columns, i), "name"));
	for (size_t i = 0; i < t->n_distribution; i++)
		(void)buf_addf(&hash, "%s%s", i ? ", " : "", t->distribution[i]);
	_cleanup_json_ json_t *holds = p ? meta_partition_values(p) : NULL;
	if (p)
		sql_partition_values(&values, holds);
	sql_rows_addf(rows, "%lld", (long long)(p ? p->id : t->id));
	sql_rows_add(rows, masked ? SQL_REDACTED : p ? p->name : t->name);
	sql_rows_addf(rows, "%lld", (long long)t->version);
	sql_rows_add(rows, NULL);
	sql_rows_add(rows, "0");
	sql_rows_add(rows, "NORMAL");
	sql_rows_add(rows, buf_cstr(&key));
	sql_rows_add(rows, masked ? SQL_REDACTED : buf_cstr(&values));
	sql_rows_add(rows, t->n_distribution ? buf_cstr(&hash) : "ALL KEY");
	sql_rows_addf(rows, "%d", t->buckets);
	sql_rows_addf(rows, "%d", t->replication_num);
	sql_rows_add(rows, "HDD");
	sql_rows_add(rows, "9999-12-31 23:59:59");
	sql_rows_add(rows, NULL);
	sql_rows_add_bytes(rows, (int64_t)m.bytes);
	sql_rows_add_bytes(rows, (int64_t)m.bytes);
	sql_rows_add(rows, "false");
	sql_rows_addf(rows, "%llu", (unsigned long long)m.rows);
}

static void add_partitions_meta(struct sql_session *s, struct sql_rows *rows,
                                const struct meta_table *t, const struct meta_table *holder)
{
	static const size_t shown[] = {
		1, 0, 2, 3, 6, 7, 8, 9, 10, 11, 14, 17
	}; /* of add_partition()'s columns */
	autofree struct measured *sizes = holder ? measure(holder) : NULL;
	const bool masked = holder && !sql_sees_partition_values(s, holder);
	for (size_t i = 0; holder && i < (holder->partitions ? holder->partitions->n : 1); i++) {
		_cleanup_sql_rows_ struct sql_rows one = { 0 };
		add_partition(&one, holder, holder->partitions ? &holder->partitions->v[i] : NULL,
		              sizes[i], masked);
		sql_rows_add(rows, t->db);
		sql_rows_add(rows, t->name);
		for (size_t k = 0; k < ARRAY_LEN(shown); k++)
			sql_rows_add(rows, one.cells.v[shown[k]]);
		sql_rows_add(rows, holder == t ? "0" : "1");
	}
}

void sql_infoschema_partitions(struct sql_session *s, struct sql_rows *rows)
{
	size_t at = 0;
	meta_rdlock(s->server->meta);
	for (const struct meta_table *t; (t = sql_next_table(s, NULL, &at));) {
		if (!sql_sees_sizes(s, t))
			continue;
		add_partitions_meta(s, rows, t, t->view ? NULL : t);
		add_partitions_meta(s, rows, t, meta_staging(s->server->meta, t));
	}
	meta_rdunlock(s->server->meta);
}

int sql_show_partitions(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                        struct err *err)
{
	struct meta *m = s->server->meta;
	sql_rows_init(rows, "PartitionId,PartitionName,VisibleVersion,VisibleVersionTime,"
	                    "VisibleVersionHash,State,PartitionKey,Range,DistributionKey,Buckets,"
	                    "ReplicationNum,StorageMedium,CooldownTime,LastConsistencyCheckTime,"
	                    "DataSize,StorageSize,IsInMemory,RowCount");
	meta_rdlock(m);
	const struct meta_table *t = sql_show_find(s, q->db, q->name, err);
	int rc = t ? 0 : err->code;
	if (t && q->kind == sql_show_kind("TEMPORARY PARTITIONS"))
		t = meta_staging(m, t);
	autofree struct measured *sizes = t ? measure(t) : NULL;
	const bool masked = t && !sql_sees_partition_values(s, t);
	if (t && !t->partitions)
		add_partition(rows, t, NULL, sizes[0], false);
	for (size_t i = 0; t && t->partitions && i < t->partitions->n; i++)
		add_partition(rows, t, &t->partitions->v[i], sizes[i], masked);
	meta_rdunlock(m);
	return rc;
}

/* A change of columns is done when it is told; so each was one moment long. */
int sql_show_alters(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                    struct err *err)
{
	struct meta *m = s->server->meta;
	const char *db = NULL;
	size_t at = 0, i;
	json_t *alter;
	int rc = resolve(s, q, &db, err);
	if (rc < 0)
		return rc;
	sql_rows_init(rows, "JobId,TableName,CreateTime,FinishTime,IndexName,IndexId,OriginIndexId,"
	                    "SchemaVersion,TransactionId,State,Msg,Progress,Timeout,Warehouse");
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, db, &at); t;
	     t = sql_next_table(s, db, &at)) {
		json_array_foreach(t->alters, i, alter)
		{
			int64_t ts = data_get_int(alter, "ts", 0);
			sql_rows_addf(rows, "%lld", (long long)data_get_int(alter, "id", 0));
			sql_rows_add(rows, t->name);
			sql_rows_add_time(rows, ts);
			sql_rows_add_time(rows, ts);
			sql_rows_add(rows, t->name);
			sql_rows_addf(rows, "%lld", (long long)t->id);
			sql_rows_addf(rows, "%lld", (long long)t->id);
			sql_rows_addf(rows, "%lld:0",
			              (long long)(t->schema + 1 + (int64_t)i -
			                          (int64_t)json_array_size(t->alters)));
			sql_rows_add(rows, "0");
			sql_rows_add(rows, "FINISHED");
			sql_rows_add(rows, "");
			sql_rows_add(rows, NULL);
			sql_rows_add(rows, "86400");
			sql_rows_add(rows, "default_warehouse");
		}
	}
	meta_rdunlock(m);
	return 0;
}

int sql_show_tablets(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                     struct err *err)
{
	struct meta *m = s->server->meta;
	sql_rows_init(
		rows,
		"TabletId,ReplicaId,BackendId,Version,DataSize,RowCount,State,Bucket,VersionCount");
	meta_rdlock(m);
	const struct meta_table *t = sql_show_find(s, q->db, q->name, err);
	for (size_t i = 0; t && i < t->n_tablets; i++) {
		const struct meta_tablet *tablet = &t->tablets[i];
		uint64_t row_count = 0, bytes = 0;
		for (size_t k = 0; k < tablet->n_rowsets; k++) {
			row_count += tablet->rowsets[k].rows;
			bytes += tablet->rowsets[k].bytes;
		}
		for (size_t r = 0; r < tablet->n_replicas; r++) {
			sql_rows_addf(rows, "%lld", (long long)tablet->id);
			sql_rows_addf(rows, "%lld", (long long)tablet->id);
			sql_rows_addf(rows, "%lld", (long long)tablet->replicas[r]);
			sql_rows_addf(rows, "%lld", (long long)t->version);
			sql_rows_add_bytes(rows, (int64_t)bytes);
			sql_rows_addf(rows, "%llu", (unsigned long long)row_count);
			sql_rows_add(rows, cluster_replica_is_bad(s->server->cluster,
			                                          tablet->replicas[r], tablet->id)
			                           ? "BAD"
			                           : "NORMAL");
			sql_rows_addf(rows, "%d", tablet->bucket);
			sql_rows_addf(rows, "%zu", tablet->n_rowsets);
		}
	}
	meta_rdunlock(m);
	return t ? 0 : err->code;
}
