#include "engine/sql/show/show_proc.h"

#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/sql/show/project.h"
#include "engine/cluster/nodes/health.h"
#include "engine/catalog/meta/txn.h"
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

int sql_proc_tasks(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                   struct err *err)
{
	_cleanup_json_ json_t *health = NULL;
	(void)q;
	if (cluster_health(s->server->cluster, &health, err) < 0)
		return err->code;
	autofree char *failed =
			      xasprintf("%lld", (long long)data_get_int(health, "total.failed", 0)),
		      *all = xasprintf("%lld", (long long)data_get_int(health, "total.cloning", 0));
	sql_rows_init(rows, "TaskType,FailedNum,TotalNum");
	SQL_ROWS_ADD(rows, "CLONE", failed, all, "Total", failed, all);
	return 0;
}

/* A group is identified by its first table. */
static json_t *group_of(const struct meta_table *t, long long db, const char *name)
{
	_cleanup_buf_ struct buf types = BUF_INIT(UINT16_MAX);
	for (size_t i = 0; i < t->n_distribution; i++)
		for (size_t k = 0; k < t->n_columns; k++)
			if (str_caseeqs(str_of(t->columns[k].name), t->distribution[i]))
				(void)buf_addf(&types, "%s%s", i ? ", " : "",
				               t->columns[k].declared);
	return json_pack("{s:o, s:s, s:o, s:i, s:i, s:s, s:s, s:I}", "id",
	                 json_sprintf("%lld.%lld", db, (long long)t->id), "name", name, "tables",
	                 json_sprintf("%lld", (long long)t->id), "buckets", t->buckets, "replicas",
	                 t->replication_num, "types", buf_cstr(&types), "stable", "true", "first",
	                 (json_int_t)t->id);
}

static bool is_colocated(const struct meta_table *a, const struct meta_table *b)
{
	bool same = a->n_tablets == b->n_tablets;
	for (size_t i = 0; same && i < a->n_tablets; i++) {
		const struct meta_tablet *x = &a->tablets[i], *y = &b->tablets[i];
		size_t shared = 0;
		for (size_t k = 0; k < x->n_replicas; k++)
			for (size_t r = 0; r < y->n_replicas; r++)
				shared += x->replicas[k] == y->replicas[r];
		same = shared == x->n_replicas && shared == y->n_replicas;
	}
	return same;
}

int sql_proc_colocation(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                        struct err *err)
{
	_cleanup_json_ json_t *groups = json_array(), *by_name = json_object();
	struct meta *m = s->server->meta;
	size_t at = 0;
	(void)q, (void)err;
	meta_rdlock(m);
	for (const struct meta_table *t; (t = sql_next_table(s, NULL, &at));) {
		const char *with = data_text(t->properties, "colocate_with");
		if (!*with)
			continue;
		const long long db = meta_db_id(m, t->db);
		autofree char *name = xasprintf("%lld_%s", db, with);
		json_t *g = json_object_get(by_name, name);
		if (!g) {
			json_object_set_new(by_name, name, group_of(t, db, name));
			json_array_append(groups, json_object_get(by_name, name));
			continue;
		}
		json_object_set_new(
			g, "tables",
			json_sprintf("%s, %lld", data_text(g, "tables"), (long long)t->id));
		if (!is_colocated(t, meta_table_by_id(m, data_get_int(g, "first", 0))))
			json_object_set_new(g, "stable", json_string("false"));
	}
	meta_rdunlock(m);
	sql_rows_init(rows,
	              "GroupId,GroupName,TableIds,BucketsNum,ReplicationNum,DistCols,IsStable");
	DATA_EACH(g, groups)
		sql_project_json(rows, g, "id,name,tables,buckets,replicas,types,stable");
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

/* A table has one index, with the table's id and name. */
static int base_index(struct sql_session *s, struct sql_show *q, struct str path, const char *below,
                      struct sql_rows *rows, struct err *err)
{
	_cleanup_sql_rows_ struct sql_rows one = { 0 };
	struct sql_rows *to = path.len ? &one : rows;
	const bool schema = strcmp(below, "COLUMNS") == 0;
	sql_rows_init(to, schema ? "IndexId,IndexName,SchemaVersion,SchemaHash,ShortKeyColumnCount,"
	                           "StorageType,Keys"
	                         : "IndexId,IndexName,State,LastConsistencyCheckTime");
	meta_rdlock(s->server->meta);
	const struct meta_table *t = sql_show_find(s, q->db, q->name, err);
	autofree char *id = t ? xasprintf("%lld", (long long)t->id) : NULL,
		      *version = t ? xasprintf("%lld", (long long)t->schema) : NULL;
	meta_rdunlock(s->server->meta);
	if (!id)
		return err->code;
	if (schema)
		SQL_ROWS_ADD(to, id, q->name, version, NULL, NULL, "COLUMN", NULL);
	else
		SQL_ROWS_ADD(to, id, q->name, "NORMAL", NULL);
	if (!path.len)
		return 0;
	q->kind = sql_show_kind(below);
	return !step(&one, &path) || path.len
	               ? SQL_NOT_MINE
	               : (schema ? sql_show_columns : sql_show_tablets)(s, q, rows, err);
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
		SQL_ROWS_ADD(rows, "partitions", "temp_partitions", "index_schema");
		return 0;
	}
	struct str node = { "", 0 };
	(void)str_split(&path, '/', &node);
	if (str_eqs(node, "index_schema"))
		return base_index(s, q, path, "COLUMNS", rows, err);
	bool temporary = str_eqs(node, "temp_partitions") && !path.len;
	if (!temporary && !str_eqs(node, "partitions"))
		return SQL_NOT_MINE;
	_cleanup_sql_rows_ struct sql_rows partitions = { 0 };
	q->kind = sql_show_kind(temporary ? "TEMPORARY PARTITIONS" : "PARTITIONS");
	int rc = sql_show_partitions(s, q, path.len ? &partitions : rows, err);
	if (rc < 0 || !path.len)
		return rc;
	return step(&partitions, &path) ? base_index(s, q, path, "TABLET", rows, err)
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

static int statistic(struct sql_session *s, const char *db, struct sql_rows *rows, struct err *err)
{
	static const char *const lists[] = { "ids.unhealthy", "ids.inconsistent", "ids.cloning",
		                             "ids.failed" };
	_cleanup_json_ json_t *health = NULL;
	if (cluster_health(s->server->cluster, &health, err) < 0)
		return err->code;
	sql_rows_init(rows,
	              "UnhealthyTablets,InconsistentTablets,CloningTablets,ErrorStateTablets");
	DATA_EACH(one, json_object_get(health, "dbs")) {
		for (size_t i = 0; data_is(one, "name", db) && i < ARRAY_LEN(lists); i++) {
			autofree char *ids = json_dumps(data_get(one, lists[i]), 0);
			sql_rows_add(rows, ids ? ids : "[]");
		}
	}
	return 0;
}

static void list_finished(struct sql_session *s, const char *db, struct sql_rows *rows)
{
	size_t at = 0;
	sql_rows_init(
		rows,
		"TransactionId,Label,Coordinator,TransactionStatus,PrepareTime,FinishTime,Reason");
	meta_rdlock(s->server->meta);
	for (const struct meta_load *l; (l = meta_next_load(s->server->meta, &at));) {
		if (strcmp(l->db, db) != 0 || !sql_sees_load(s, l))
			continue;
		sql_rows_addf(rows, "%lld", (long long)l->txn);
		SQL_ROWS_ADD(rows, l->label, NULL,
		             strcmp(l->state, "FINISHED") == 0 ? "VISIBLE" : "ABORTED", NULL);
		sql_rows_add_time(rows, l->ts);
		sql_rows_add(rows, !l->reason || sql_sees_errors_of(s, l->user) ? l->reason
		                                                                : SQL_ERROR_HIDDEN);
	}
	meta_rdunlock(s->server->meta);
}

static int transactions(struct sql_session *s, const struct sql_show *q, struct str path,
                        struct sql_rows *rows, struct err *err)
{
	static const char columns[] =
		"TransactionId,Label,Coordinator,TransactionStatus,PrepareTime";
	_cleanup_sql_rows_ struct sql_rows all = { 0 };
	size_t running = 0;
	if (str_eqs(path, "finished")) {
		list_finished(s, q->db, rows);
		return 0;
	}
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
		_cleanup_sql_rows_ struct sql_rows finished = { 0 };
		list_finished(s, q->db, &finished);
		sql_rows_add(rows, "finished");
		sql_rows_addf(rows, "%zu", sql_rows_count(&finished));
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
	return !q.db                                     ? SQL_NOT_MINE
	       : str_eqs(root, "dbs")                    ? tables(s, &q, path, rows, err)
	       : str_eqs(root, "statistic") && !path.len ? statistic(s, q.db, rows, err)
	       : str_eqs(root, "jobs")                   ? jobs(s, &q, path, rows, err)
	       : str_eqs(root, "transactions")           ? transactions(s, &q, path, rows, err)
	                                                 : SQL_NOT_MINE;
}
