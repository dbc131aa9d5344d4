#include "engine/sql/show/show_health.h"

#include "engine/catalog/meta/txn.h"
#include "engine/cluster/backup/volume_health.h"
#include "engine/cluster/nodes/health.h"
#include "engine/catalog/state/history.h"
#include "lib/data/json.h"

/* One cell for each of the comma-separated fields; 0 for one that is absent. */
static void add_fields(struct sql_rows *rows, const json_t *object, const char *fields)
{
	for (struct str rest = str_of(fields), name; str_split(&rest, ',', &name);) {
		const json_t *value = json_object_getn(object, name.p, name.len);
		if (json_is_string(value))
			sql_rows_add(rows, json_string_value(value));
		else
			sql_rows_addf(rows, "%lld", (long long)json_integer_value(value));
	}
}

int sql_show_statistic(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	static const char counts[] = "tables,partitions,partitions,tablets,replicas,unhealthy,"
				     "inconsistent,cloning,failed,unwritable,misplaced";
	_cleanup_json_ json_t *health = NULL;
	(void)q;
	if (cluster_health(s->server->cluster, &health, err) < 0)
		return err->code;
	sql_rows_init(rows, "DbId,DbName,TableNum,PartitionNum,IndexNum,TabletNum,ReplicaNum,"
	                    "UnhealthyTabletNum,InconsistentTabletNum,CloningTabletNum,"
	                    "ErrorStateTabletNum,UnwritableTabletNum,LocationMismatchTabletNum");
	DATA_EACH(db, json_object_get(health, "dbs")) {
		add_fields(rows, db, "id,name");
		add_fields(rows, db, counts);
	}
	sql_rows_add(rows, "Total");
	sql_rows_addf(rows, "%zu", json_array_size(json_object_get(health, "dbs")));
	add_fields(rows, json_object_get(health, "total"), counts);
	return 0;
}

int sql_show_balance(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                     struct err *err)
{
	_cleanup_json_ json_t *health = NULL;
	size_t running = 0;
	(void)q;
	if (cluster_health(s->server->cluster, &health, err) < 0)
		return err->code;
	const json_t *jobs = json_object_get(health, "jobs");
	DATA_EACH(job, jobs)
		running += !data_is(job, "state", "PENDING");
	sql_rows_init(rows, "Item,Number");
	sql_rows_add(rows, "pending_tablets");
	sql_rows_addf(rows, "%zu", json_array_size(jobs) - running);
	sql_rows_add(rows, "running_tablets");
	sql_rows_addf(rows, "%zu", running);
	return 0;
}

int sql_show_tablet_jobs(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                         struct err *err)
{
	_cleanup_json_ json_t *health = NULL;
	bool pending = strstr(q->path, "pending") != NULL;
	if (cluster_health(s->server->cluster, &health, err) < 0)
		return err->code;
	sql_rows_init(rows, "TabletId,Type,State,SrcBe,DestBe,ErrMsg");
	DATA_EACH(job, json_object_get(health, "jobs"))
		if (data_is(job, "state", "PENDING") == pending)
			add_fields(rows, job, "tablet,reason,state,from,to,message");
	return 0;
}

int sql_show_open_transactions(struct sql_session *s, const struct sql_show *q,
                               struct sql_rows *rows, struct err *err)
{
	_cleanup_json_ json_t *open = meta_txn_list(s->server->meta);
	(void)q;
	(void)err;
	sql_rows_init(rows, "TransactionId,DbName,TableId,Label,User,Coordinator,TransactionStatus,"
	                    "PrepareTime,ExpireTime,Kind,ConnectionId,LockTime");
	DATA_EACH(t, open) {
		if (meta_is_history(data_text(t, "db")))
			continue;
		add_fields(rows, t, "txn,db,table,label,user");
		add_fields(rows, t, *data_text(t, "worker") ? "worker" : "fe");
		sql_rows_add(rows, json_object_get(t, "prepared") ? "PREPARED" : "PREPARE");
		sql_rows_add_time(rows, data_get_int(t, "ts", 0));
		sql_rows_add_time(rows, data_get_int(t, "until", 0));
		add_fields(rows, t, "kind,connection");
		if (json_object_get(t, "lock"))
			sql_rows_add_time(rows, data_get_int(t, "lock.ts", 0));
		else
			sql_rows_add(rows, NULL);
	}
	return 0;
}

int sql_show_storage_health(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                            struct err *err)
{
	const struct sql_server *server = s->server;
	const struct backup_place builtin = { server->s3_json, server->s3_path,
		                              server->bucket_folder, server->meta_dir, NULL };
	_cleanup_json_ json_t *volumes = backup_volume_health(server->meta, &builtin);
	(void)q;
	(void)err;
	sql_rows_init(rows, "Name,Location,Endpoint,State,ErrMsg");
	DATA_EACH(volume, volumes)
		add_fields(rows, volume, "name,location,endpoint,state,error");
	return 0;
}
