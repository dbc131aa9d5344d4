#include "engine/sql/show/show_proc.h"

#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/show/project.h"
#include "lib/data/json.h"

int sql_proc_databases(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	size_t at = 0;
	(void)q, (void)err;
	sql_rows_init(rows, "DbId,DbName");
	meta_rdlock(s->server->meta);
	for (const char *db; (db = sql_next_db(s, &at));) {
		sql_rows_addf(rows, "%lld", (long long)meta_db_id(s->server->meta, db));
		sql_rows_add(rows, db);
	}
	meta_rdunlock(s->server->meta);
	return 0;
}

/* The column Database comes first, as in earlier releases. */
int sql_proc_dbs(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                 struct err *err)
{
	_cleanup_sql_rows_ struct sql_rows all = { 0 };
	int rc = sql_show_databases(s, q, &all, err);
	sql_rows_init(rows,
	              "Database,DbId,DbName,TableNum,Quota,LastConsistencyCheckTime,ReplicaQuota");
	meta_rdlock(s->server->meta);
	for (size_t i = 0; i < all.cells.n; i++) {
		const char *db = all.cells.v[i];
		size_t tables = 0;
		for (size_t at = 0; sql_next_table(s, db, &at);)
			tables++;
		autofree char *id = xasprintf("%lld", (long long)meta_db_id(s->server->meta, db)),
			      *n = xasprintf("%zu", tables);
		SQL_ROWS_ADD(rows, db, id, db, n, NULL, NULL, NULL);
	}
	meta_rdunlock(s->server->meta);
	return rc;
}

int sql_proc_routine_loads(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                           struct err *err)
{
	_cleanup_sql_rows_ struct sql_rows jobs = { 0 };
	(void)q;
	if (sql_infoschema_rows(s, "routine_load_jobs", &jobs, err) < 0)
		return err->code;
	sql_rows_init(rows, "Name,Id,DbName,Statistic,TaskStatistic");
	sql_project(rows, &jobs, "NAME,ID,DB_NAME,STATISTICS,");
	return 0;
}

/* In rows that begin with an id and a name: the name of the next step of the path, or NULL. */
static char *step(const struct sql_rows *rows, struct str *path)
{
	struct str word = { "", 0 };
	(void)str_split(path, '/', &word);
	for (size_t i = 0; i < rows->cells.n; i += rows->n_columns)
		if (str_eqs(word, rows->cells.v[i]) || str_eqs(word, rows->cells.v[i + 1]))
			return rows->cells.v[i + 1];
	return NULL;
}

static void list_tables(struct sql_session *s, const char *db, struct sql_rows *rows)
{
	size_t at = 0;
	sql_rows_init(rows,
	              "TableId,TableName,IndexNum,PartitionColumnName,PartitionNum,State,Type,"
	              "LastConsistencyCheckTime,ReplicaCount,PartitionType,StoragePath");
	meta_rdlock(s->server->meta);
	for (const struct meta_table *t; (t = sql_next_table(s, db, &at));) {
		_cleanup_buf_ struct buf columns = BUF_INIT(UINT16_MAX);
		size_t replicas = 0;
		for (size_t i = 0; i < t->n_tablets; i++)
			replicas += t->tablets[i].n_replicas;
		DATA_EACH(c, t->partitions ? json_object_get(t->partitions->by, "columns") : NULL)
			(void)buf_addf(&columns, "%s%s", c_at ? ", " : "", data_text(c, "name"));
		sql_rows_addf(rows, "%lld", (long long)t->id);
		SQL_ROWS_ADD(rows, t->name, "1", columns.p);
		sql_rows_addf(rows, "%zu", t->partitions ? t->partitions->n : 1);
		SQL_ROWS_ADD(rows, "NORMAL",
		             t->view                     ? "VIEW"
		             : t->storage == META_BUCKET ? "CLOUD_NATIVE"
		                                         : "OLAP",
		             NULL);
		sql_rows_addf(rows, "%zu", replicas);
		SQL_ROWS_ADD(rows, t->partitions ? NULL : "UNPARTITIONED", NULL);
	}
	meta_rdunlock(s->server->meta);
}

static int tables(struct sql_session *s, struct sql_show *q, struct str path, struct sql_rows *rows,
                  struct err *err)
{
	_cleanup_sql_rows_ struct sql_rows all = { 0 };
	list_tables(s, q->db, path.len ? &all : rows);
	if (!path.len)
		return 0;
	if (!(q->name = step(&all, &path)))
		return SQL_NOT_MINE;
	if (!path.len) {
		sql_rows_init(rows, "Nodes");
		SQL_ROWS_ADD(rows, "partitions", "temp_partitions");
		return 0;
	}
	bool temporary = str_eqs(path, "temp_partitions");
	q->kind = sql_show_kind(temporary ? "TEMPORARY PARTITIONS" : "PARTITIONS");
	return temporary || str_eqs(path, "partitions") ? sql_show_partitions(s, q, rows, err)
	                                                : SQL_NOT_MINE;
}

static void count_jobs(const char *type, const struct sql_rows *all, struct sql_rows *rows)
{
	size_t n[] = { 0, 0, 0, 0, sql_rows_count(all) };
	for (size_t i = 0; i < sql_rows_count(all); i++) {
		const struct str state = str_of(sql_project_cell(all, i, "State"));
		n[str_eqs(state, "PENDING")     ? 0
		  : str_eqs(state, "FINISHED")  ? 2
		  : str_eqs(state, "CANCELLED") ? 3
		                                : 1]++;
	}
	sql_rows_add(rows, type);
	for (size_t i = 0; i < ARRAY_LEN(n); i++)
		sql_rows_addf(rows, "%zu", n[i]);
}

static int jobs(struct sql_session *s, const struct sql_show *q, struct str path,
                struct sql_rows *rows, struct err *err)
{
	static const struct {
		const char *name;
		typeof(sql_show_load) *show;
	} types[] = { { "load", sql_show_load },
		      { "schema_change", sql_show_alters },
		      { "export", sql_show_exports } };
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (str_eqs(path, types[i].name))
			return types[i].show(s, q, rows, err);
	if (path.len)
		return SQL_NOT_MINE;
	sql_rows_init(rows, "JobType,Pending,Running,Finished,Cancelled,Total");
	for (size_t i = 0; i < ARRAY_LEN(types); i++) {
		_cleanup_sql_rows_ struct sql_rows all = { 0 };
		if (types[i].show(s, q, &all, err) < 0)
			return err->code;
		count_jobs(types[i].name, &all, rows);
	}
	return 0;
}

static int transactions(struct sql_session *s, const struct sql_show *q, struct str path,
                        struct sql_rows *rows, struct err *err)
{
	static const char columns[] =
		"TransactionId,Label,Coordinator,TransactionStatus,PrepareTime";
	_cleanup_sql_rows_ struct sql_rows all = { 0 };
	size_t running = 0;
	if (path.len && !str_eqs(path, "running"))
		return SQL_NOT_MINE;
	if (sql_show_open_transactions(s, q, &all, err) < 0)
		return err->code;
	sql_rows_init(rows, path.len ? columns : "State,Number");
	for (size_t i = 0; i < sql_rows_count(&all); i++) {
		bool here = str_eqs(str_of(sql_project_cell(&all, i, "DbName")), q->db);
		running += here;
		if (here && path.len)
			sql_project_row(rows, &all, i, columns);
	}
	if (!path.len) {
		sql_rows_add(rows, "running");
		sql_rows_addf(rows, "%zu", running);
	}
	return 0;
}

int sql_proc_below(struct sql_session *s, struct str path, struct sql_rows *rows, struct err *err)
{
	_cleanup_sql_rows_ struct sql_rows databases = { 0 };
	struct str root;
	if (!str_split(&path, '/', &root) || root.len || !str_split(&path, '/', &root))
		return SQL_NOT_MINE;
	(void)sql_proc_databases(s, NULL, &databases, err);
	struct sql_show q = { .db = step(&databases, &path), .limit = -1 };
	return !q.db                           ? SQL_NOT_MINE
	       : str_eqs(root, "dbs")          ? tables(s, &q, path, rows, err)
	       : str_eqs(root, "jobs")         ? jobs(s, &q, path, rows, err)
	       : str_eqs(root, "transactions") ? transactions(s, &q, path, rows, err)
	                                       : SQL_NOT_MINE;
}
