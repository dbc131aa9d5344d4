/* SHOW and information_schema for load jobs. A row is an object whose keys are the column names in lower case, without underscores. */
#include <ctype.h>

#include "engine/sql/load/job.h"
#include "engine/sql/query/external/files.h"
#include "engine/sql/load/redact.h"
#include "engine/sql/result/local_time.h"
#include "lib/data/json.h"

static void add_row(struct sql_rows *rows, json_t *row /* stolen */)
{
	for (size_t i = 0; i < rows->n_columns; i++) {
		_cleanup_buf_ struct buf key = BUF_INIT(META_NAME_MAX);
		for (const char *c = rows->columns[i].name; *c; c++)
			if (*c != '_')
				(void)buf_addc(&key, (char)tolower((unsigned char)*c));
		const json_t *value = json_object_get(row, buf_cstr(&key));
		autofree char *text = value && !json_is_string(value)
		                              ? json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY)
		                              : NULL;
		sql_rows_add(rows, text ? text : json_string_value(value));
	}
	json_decref(row);
}

/* keys: separated by spaces, because SHOW and information_schema name some columns differently. */
static void put(json_t *row, const char *keys, json_t *value /* stolen; may be NULL */)
{
	struct str rest = str_of(keys), key;
	while (str_split(&rest, ' ', &key))
		json_object_setn(row, key.p, key.len, value);
	json_decref(value);
}

static json_t *text_at(const json_t *from, const char *path)
{
	return json_string(data_text(from, path));
}

static json_t *number_at(const json_t *from, const char *path)
{
	return json_integer(data_get_int(from, path, 0));
}

static json_t *time_at(const json_t *from, const char *path)
{
	char text[CLOCK_RFC3339_MAX];
	sql_local_time_text(data_get_int(from, path, 0), text);
	return data_get_int(from, path, 0) ? json_string(text) : NULL;
}

static json_t *row_of(const json_t *d)
{
	const json_t *is = json_object_get(d, "is");
	json_t *row = json_object();
	put(row, "id jobid pipeid", number_at(d, "id"));
	put(row, "name label pipename queryid jobname", text_at(is, "name"));
	put(row, "dbname databasename", text_at(is, "db"));
	put(row, "tablename", text_at(is, "table"));
	put(row, "user", text_at(is, "user"));
	put(row, "state", text_at(is, "state"));
	put(row, "errormsg", text_at(is, data_get(is, "ended") ? "reason" : "message"));
	put(row, "reasonofstatechanged reasonsofstatechanged", text_at(is, "reason"));
	put(row, "othermsg message", text_at(is, "message"));
	put(row, "createtime createdtime", time_at(is, "created"));
	put(row, "starttime etlstarttime etlfinishtime loadstarttime", time_at(is, "started"));
	put(row, "endtime finishtime loadfinishtime", time_at(is, "ended"));
	put(row, "pausetime", time_at(is, "paused"));
	put(row, "properties jobproperties taskinfo", json_copy(json_object_get(is, "properties")));
	return row;
}

json_t *sql_broker_load_rows(struct sql_session *s, const char *db, struct sql_rows *rows)
{
	_cleanup_json_ json_t *jobs = sql_jobs_redacted(s, sql_broker_load.name, db);
	json_t *labels = json_object();
	DATA_EACH(d, jobs) {
		json_t *row = row_of(d), *report = data_get(d, "is.report");
		_cleanup_json_ json_t *label =
			json_pack("{s:{s:b}}", data_text(d, "is.db"), data_text(d, "is.name"), 1);
		json_object_update_recursive(labels, label);
		put(row, "type", json_string("BROKER"));
		put(row, "priority", json_string("NORMAL"));
		put(row, "progress",
		    json_sprintf("ETL:100%%; LOAD:%d%%",
		                 data_is(d, "is.state", "FINISHED")
		                         ? 100
		                         : (int)data_get_int(d, "is.percent", 0)));
		put(row, "scanrows", number_at(report, "NumberTotalRows"));
		put(row, "scanbytes", number_at(report, "LoadBytes"));
		put(row, "filteredrows", number_at(report, "NumberFilteredRows"));
		put(row, "unselectedrows", number_at(report, "NumberUnselectedRows"));
		put(row, "sinkrows",
		    number_at(data_is(d, "is.state", "CANCELLED") ? NULL : report,
		              "NumberLoadedRows"));
		put(row, "jobdetails runtimedetails", json_incref(report));
		add_row(rows, row);
	}
	return labels;
}

int sql_show_exports(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                     struct err *err)
{
	const char *db = NULL;
	if (sql_session_resolve(s, q->db, &db, err) < 0)
		return err->code;
	_cleanup_json_ json_t *jobs = sql_jobs_redacted(s, sql_export.name, db);
	sql_rows_init(rows, "JobId:l,QueryId,State,Progress,TaskInfo,Path,CreateTime,StartTime,"
	                    "FinishTime,Timeout,ErrorMsg");
	DATA_EACH(d, jobs) {
		json_t *row = row_of(d);
		put(row, "progress",
		    json_string(data_is(d, "is.state", "FINISHED") ? "100%" : "0%"));
		put(row, "path", text_at(d, "is.files.path"));
		put(row, "timeout", json_incref(data_get(d, "is.properties.timeout")));
		put(json_object_get(row, "taskinfo"), "tbl", text_at(d, "is.table"));
		add_row(rows, row);
	}
	return 0;
}

/* == pipes =================================================================================================== */
static void add_pipes(struct sql_session *s, const char *db, struct sql_rows *rows)
{
	_cleanup_json_ json_t *jobs = sql_jobs_redacted(s, sql_pipe.name, db);
	DATA_EACH(d, jobs) {
		json_t *row = row_of(d), *seen = data_get(d, "is.seen");
		json_int_t loaded = data_get_int(d, "is.archive.files", 0),
			   bytes = data_get_int(d, "is.archive.bytes", 0), failed = 0;
		const char *error =
			data_text(d, *data_text(d, "is.reason") ? "is.reason" : "is.message");
		for (void *at = json_object_iter(seen); at; at = json_object_iter_next(seen, at)) {
			const json_t *file = json_object_iter_value(at);
			bool finished = data_is(file, "state", "FINISHED");
			loaded += finished;
			bytes += finished ? data_get_int(file, "bytes", 0) : 0;
			failed += data_is(file, "state", "ERROR");
			error = *error ? error : data_text(file, "error");
		}
		put(row, "lasterror", *error ? json_string(error) : NULL);
		put(row, "loadstatus",
		    json_pack("{s:I, s:I, s:o, s:I, s:I, s:O*, s:O*}", "loadedFiles", loaded,
		              "loadedBytes", bytes, "loadedRows", number_at(d, "is.rows"),
		              "loadingFiles", (json_int_t)json_array_size(data_get(d, "is.batch")),
		              "failedFiles", failed, "batchesWithWarnings",
		              data_get(d, "is.report.warned"), "lastWarnings",
		              data_get(d, "is.report.warnings")));
		add_row(rows, row);
	}
}

int sql_show_pipes(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                   struct err *err)
{
	(void)err;
	sql_rows_init(
		rows,
		"DATABASE_NAME,ID:l,NAME,TABLE_NAME,STATE,LOAD_STATUS,LAST_ERROR,CREATED_TIME");
	add_pipes(s, q->db ? q->db : *s->db ? s->db : NULL, rows);
	return 0;
}

void sql_infoschema_pipes(struct sql_session *s, struct sql_rows *rows)
{
	add_pipes(s, NULL, rows);
}

void sql_infoschema_pipe_files(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_json_ json_t *jobs = sql_jobs_redacted(s, sql_pipe.name, NULL);
	DATA_EACH(d, jobs) {
		json_t *seen = data_get(d, "is.seen");
		for (void *at = json_object_iter(seen); at; at = json_object_iter_next(seen, at)) {
			json_t *row = row_of(d), *file = json_object_iter_value(at);
			put(row, "filename",
			    json_sprintf("s3://%s/%s", data_text(d, "is.bucket"),
			                 json_object_iter_key(at)));
			put(row, "fileversion", text_at(file, "etag"));
			put(row, "filesize", number_at(file, "bytes"));
			put(row, "loadstate", text_at(file, "state"));
			put(row, "finishloadtime", time_at(file, "ts"));
			put(row, "errormsg", text_at(file, "error"));
			add_row(rows, row);
		}
	}
}

/* == Routine Load ============================================================================================ */
/* StarRocks shows numbers as strings, and progress as the last offset that was read. */
static json_t *by_partition(json_t *numbers, int add)
{
	json_t *shown = json_object();
	for (void *at = json_object_iter(numbers); at; at = json_object_iter_next(numbers, at)) {
		json_int_t n = json_integer_value(json_object_iter_value(at)) + add;
		put(shown, json_object_iter_key(at),
		    n < 0 ? json_string("OFFSET_ZERO") : json_sprintf("%lld", n));
	}
	return shown;
}

static json_t *routine_row(struct meta *m, const json_t *d)
{
	_cleanup_json_ json_t *progress = sql_routine_progress(m, d),
			      *ids = data_keys(json_object_get(progress, "offsets"));
	_cleanup_buf_ struct buf partitions = BUF_INIT(SQL_TEXT_MAX);
	json_t *row = row_of(d), *report = json_object_get(progress, "report"),
	       *counts = json_object();
	sql_job_hide_report(d, report);
	DATA_EACH(id, ids)
		(void)buf_addf(&partitions, "%s%s", id_at ? "," : "", data_str(id).p);
	put(counts, "receivedBytes", number_at(report, "LoadBytes"));
	put(counts, "totalRows", number_at(report, "NumberTotalRows"));
	put(counts, "loadedRows", number_at(report, "NumberLoadedRows"));
	put(counts, "errorRows", number_at(report, "NumberFilteredRows"));
	put(counts, "unselectedRows", number_at(report, "NumberUnselectedRows"));
	put(counts, "tombstones", number_at(progress, "tombstones"));
	put(counts, "committedTaskNum", number_at(progress, "batch"));
	put(counts, "unreadValues", json_incref(json_object_get(report, "UnreadValues")));
	put(counts, "truncatedValues", json_incref(json_object_get(report, "TruncatedValues")));
	if (!data_get(d, "foreign"))
		put(counts, "skippedMessages", json_incref(data_get(d, "is.skipped")));
	put(row, "statistic statistics", counts);
	json_object_update(json_object_get(row, "jobproperties"), data_get(d, "is.headers"));
	put(row, "datasourcetype", json_string("KAFKA"));
	put(row, "currenttasknum", json_integer(data_is(d, "is.state", "RUNNING")));
	put(row, "datasourceproperties",
	    json_pack("{s:s, s:s, s:s}", "topic", data_text(d, "is.kafka.kafka_topic"),
	              "currentKafkaPartitions", buf_cstr(&partitions), "brokerList",
	              data_text(d, "is.kafka.kafka_broker_list")));
	put(row, "customproperties", sql_files_redacted(data_get(d, "is.kafka")));
	put(row, "progress", by_partition(json_object_get(progress, "offsets"), -1));
	put(row, "timestampprogress", by_partition(json_object_get(progress, "timestamps"), 0));
	put(row, "latestsourceposition", by_partition(json_object_get(progress, "high"), 0));
	put(row, "errorlogurls", text_at(report, "ErrorURL"));
	put(row, "taskid",
	    json_sprintf("%lld-%lld", (long long)data_get_int(d, "id", 0),
	                 (long long)data_get_int(progress, "batch", 0) + 1));
	return row;
}

static void add_routine_loads(struct sql_session *s, const struct sql_show *q, const char *state,
                              struct sql_rows *rows)
{
	_cleanup_json_ json_t *jobs = sql_jobs_redacted(s, sql_routine_load.name,
	                                                !q       ? NULL
	                                                : q->db  ? q->db
	                                                : *s->db ? s->db
	                                                         : NULL);
	DATA_EACH(d, jobs)
		if (!q || ((q->all || !data_get(d, "is.ended")) &&
		           (!q->name || data_is(d, "is.name", q->name)) &&
		           (!state || data_is(d, "is.state", state))))
			add_row(rows, routine_row(s->server->meta, d));
}

int sql_show_routine_loads(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                           struct err *err)
{
	sql_rows_init(rows,
	              "Id:l,Name,CreateTime,PauseTime,EndTime,DbName,TableName,State,"
	              "DataSourceType,CurrentTaskNum:l,JobProperties,DataSourceProperties,"
	              "CustomProperties,Statistic,Progress,TimestampProgress,ReasonOfStateChanged,"
	              "ErrorLogUrls,TrackingSQL,OtherMsg,LatestSourcePosition");
	add_routine_loads(s, q, NULL, rows);
	if (q->name && !sql_rows_count(rows))
		return err_set(err, SQL_ERR(1064),
		               "There is no running job named '%.200s'; SHOW ALL ROUTINE LOAD "
		               "includes ended ones",
		               q->name);
	return 0;
}

int sql_show_routine_load_tasks(struct sql_session *s, const struct sql_show *q,
                                struct sql_rows *rows, struct err *err)
{
	(void)err;
	sql_rows_init(rows, "TaskId,JobId:l,JobName,DataSourceProperties,Progress,Message");
	add_routine_loads(s, q, "RUNNING", rows);
	return 0;
}

void sql_infoschema_routine_loads(struct sql_session *s, struct sql_rows *rows)
{
	add_routine_loads(s, NULL, NULL, rows);
}
