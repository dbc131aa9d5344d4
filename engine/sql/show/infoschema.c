#include "engine/sql/result/local_time.h"
#include "engine/sql/session/infoschema.h"
#include "lib/data/json.h"

#include "engine/catalog/meta/txn.h"
#include "engine/parser/dialect/redact.h"
#include "engine/sql/show/lake_catalog.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/show/dump.h"
#include "engine/sql/show/infoschema_workers.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/show.h"
#include "engine/sql/load/job.h"
#include "engine/common/types/types.h"
#include "engine/sql/show/infoschema_audit.h"
#include "engine/sql/show/infoschema_keys.h"
#include "engine/sql/show/infoschema_admin.h"
#include "engine/sql/session/vars.h"
#include "engine/sql/show/infoschema_nodes.h"
#include "engine/sql/show/infoschema_policies.h"
#include "engine/sql/show/infoschema_txns.h"
#include "engine/sql/show/sizes.h"
#include "engine/sql/show/infoschema_history.h"

typedef void (*fill_fn)(struct sql_session *s, struct sql_rows *rows);

static void fill_nothing(struct sql_session *s, struct sql_rows *rows)
{
	(void)s;
	(void)rows;
}

static void add_schema(struct sql_rows *rows, const char *name)
{
	sql_rows_add(rows, "def");
	sql_rows_add(rows, name);
	sql_rows_add(rows, "utf8");
	sql_rows_add(rows, "utf8_general_ci");
	sql_rows_add(rows, NULL);
}

static void fill_schemata(struct sql_session *s, struct sql_rows *rows)
{
	struct meta *m = s->server->meta;
	size_t at = 0;
	add_schema(rows, "information_schema");
	meta_rdlock(m);
	for (const char *db = sql_next_db(s, &at); db; db = sql_next_db(s, &at))
		add_schema(rows, db);
	meta_rdunlock(m);
}

static void add_table(struct sql_rows *rows, const char *db, const char *name,
                      const struct meta_table *t, bool with_sizes)
{
	sql_rows_add(rows, "def");
	sql_rows_add(rows, db);
	sql_rows_add(rows, name);
	bool view = t && (t->view || json_object_get(t->properties, META_MATERIALIZED));
	sql_rows_add(rows, view ? "VIEW" : t ? "BASE TABLE" : "SYSTEM VIEW");
	sql_rows_add(rows, view ? NULL : t ? "StarRocks" : "MEMORY");
	sql_rows_addn(rows, 2, NULL);
	sql_rows_add_sizes(rows, with_sizes ? t : NULL);
	sql_rows_addn(rows, 7, NULL);
	sql_rows_add(rows, "utf8_general_ci");
	sql_rows_addn(rows, 2, NULL);
	sql_rows_add(rows, t && t->comment ? t->comment : "");
}

static void fill_tables(struct sql_session *s, struct sql_rows *rows)
{
	struct meta *m = s->server->meta;
	size_t at = 0;
	for (size_t i = 0; sql_infoschema_table(i); i++)
		add_table(rows, "information_schema", sql_infoschema_table(i), NULL, false);
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, NULL, &at); t;
	     t = sql_next_table(s, NULL, &at))
		add_table(rows, t->db, t->name, t, sql_sees_sizes(s, t));
	meta_rdunlock(m);
}

static void add_view(struct sql_rows *rows, const struct meta_table *t)
{
	sql_rows_add(rows, "def");
	sql_rows_add(rows, t->db);
	sql_rows_add(rows, t->name);
	_cleanup_buf_ struct buf query = BUF_INIT(SQL_TEXT_MAX);
	sql_rows_add(rows,
	             sql_redact_valid(str_of(t->view ? t->view->query
	                                             : json_string_value(json_object_get(
							       t->properties, META_MATERIALIZED))),
	                              &query)
	                     .p);
	sql_rows_add(rows, "NONE");
	sql_rows_add(rows, "NO");
	sql_rows_add(rows, "");
	sql_rows_add(rows, "NONE");
	sql_rows_add(rows, "utf8");
	sql_rows_add(rows, "utf8_general_ci");
}

static void fill_views(struct sql_session *s, struct sql_rows *rows)
{
	struct meta *m = s->server->meta;
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, NULL, &at); t;
	     t = sql_next_table(s, NULL, &at)) {
		if (sql_shows_as_view(s, t))
			add_view(rows, t);
	}
	meta_rdunlock(m);
}

/* Precision and scale of a type in DuckDB's spelling; -1: none. */
static void numeric_size(const char *type, int *precision, int *scale)
{
	static const struct {
		const char *type;
		int precision;
	} integers[] = { { "TINYINT", 3 },  { "SMALLINT", 5 }, { "INTEGER", 10 }, { "BIGINT", 19 },
		         { "HUGEINT", 39 }, { "FLOAT", 7 },    { "DOUBLE", 15 } };
	*precision = *scale = -1;
	for (size_t i = 0; i < ARRAY_LEN(integers); i++) {
		if (strcmp(type, integers[i].type) == 0) {
			*precision = integers[i].precision;
			*scale = i < 5 ? 0 : -1; /* a FLOAT has none, as in MySQL */
		}
	}
	const struct types_type decimal = types_parse(type);
	if (decimal.precision) {
		*precision = decimal.precision;
		*scale = decimal.scale;
	}
}

static void add_number(struct sql_rows *rows, int n)
{
	if (n < 0)
		sql_rows_add(rows, NULL);
	else
		sql_rows_addf(rows, "%d", n);
}

/* The number in the parentheses of varchar(20); the longest text for string; -1 for what is no text. */
static int text_length(const struct meta_column *c)
{
	enum { LONGEST = 65533 };
	const char *open = strchr(c->declared, '(');
	if (types_parse(c->type).kind != TYPES_VARCHAR)
		return -1;
	return open ? (int)strtol(open + 1, NULL, 10) : LONGEST;
}

/* The names of MySQL's types, as StarRocks gives them to drivers, which know no others. */
static void add_type(struct sql_rows *rows, const struct meta_column *c, bool whole)
{
	static const struct {
		const char *declared, *data_type, *column_type;
	} names[] = { { "boolean", "tinyint", "tinyint(1)" },
		      { "largeint", "bigint unsigned", "bigint(20) unsigned" },
		      { "string", "varchar", "varchar(65533)" } };
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		if (strcmp(c->declared, names[i].declared) == 0) {
			sql_rows_add(rows, whole ? names[i].column_type : names[i].data_type);
			return;
		}
	}
	sql_rows_addf(rows, "%.*s", (int)(whole ? strlen(c->declared) : strcspn(c->declared, "(")),
	              c->declared);
}

static void add_column(struct sql_rows *rows, const struct meta_table *t, size_t i)
{
	const struct meta_column *c = &t->columns[i];
	int precision, scale, length = text_length(c);
	numeric_size(c->type, &precision, &scale);
	sql_rows_add(rows, "def");
	sql_rows_add(rows, t->db);
	sql_rows_add(rows, t->name);
	sql_rows_add(rows, c->name);
	sql_rows_addf(rows, "%zu", i + 1);
	sql_rows_add(rows, meta_column_is_auto(c) ? NULL : c->default_text);
	sql_rows_add(rows, c->nullable ? "YES" : "NO");
	add_type(rows, c, false);
	add_number(rows, length);
	add_number(rows, length < 0 ? -1 : length * 3);
	add_number(rows, precision);
	add_number(rows, scale);
	add_number(rows, types_parse(c->type).kind == TYPES_DATETIME ? 6 : -1);
	sql_rows_addn(rows, 2, NULL);
	add_type(rows, c, true);
	sql_rows_add(rows, !c->key                               ? ""
	                   : t->keys_type == META_KEYS_PRIMARY   ? "PRI"
	                   : t->keys_type == META_KEYS_UNIQUE    ? "UNI"
	                   : t->keys_type == META_KEYS_AGGREGATE ? "AGG"
	                                                         : "DUP");
	sql_rows_add(rows, meta_column_is_auto(c) ? "auto_increment" : "");
	sql_rows_add(rows, "");
	sql_rows_add(rows, c->comment ? c->comment : "");
	add_number(rows, precision >= 0 ? precision : length); /* COLUMN_SIZE */
	add_number(rows, scale);
	sql_rows_add(rows, data_get_str(c->generated, "text"));
	sql_rows_add(rows, NULL);
}

static void add_columns(struct sql_rows *rows, const struct meta_table *t)
{
	for (size_t i = 0; i < t->n_columns; i++)
		add_column(rows, t, i);
}

static void fill_columns(struct sql_session *s, struct sql_rows *rows)
{
	struct meta *m = s->server->meta;
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, NULL, &at); t;
	     t = sql_next_table(s, NULL, &at))
		add_columns(rows, t);
	meta_rdunlock(m);
}

static void fill_engines(struct sql_session *s, struct sql_rows *rows)
{
	(void)s;
	sql_rows_add(rows, "OLAP");
	sql_rows_add(rows, "YES");
	sql_rows_add(rows, "Default storage engine");
	sql_rows_addn(rows, 3, "NO");
}

static void fill_character_sets(struct sql_session *s, struct sql_rows *rows)
{
	(void)s;
	sql_rows_add(rows, "utf8mb4");
	sql_rows_add(rows, "utf8mb4_general_ci");
	sql_rows_add(rows, "UTF-8 Unicode");
	sql_rows_add(rows, "4");
}

static void fill_collations(struct sql_session *s, struct sql_rows *rows)
{
	(void)s;
	sql_rows_add(rows, "utf8mb4_general_ci");
	sql_rows_add(rows, "utf8mb4");
	sql_rows_add(rows, "45");
	sql_rows_addn(rows, 2, "Yes");
	sql_rows_add(rows, "1");
}

static const struct infotable {
	const char *name, *columns;
	fill_fn fill;
} tables[] = {
	{ "analyze_status",
	  "ID,CATALOG,DATABASE,TABLE,COLUMNS,TYPE,SCHEDULE,STATUS,STARTTIME,"
	  "ENDTIME,PROPERTIES,REASON",
	  sql_infoschema_analyze_status },
	{ "applicable_roles",
	  "USER,HOST,GRANTEE,GRANTEE_HOST,ROLE_NAME,ROLE_HOST,IS_GRANTABLE,IS_DEFAULT,IS_MANDATORY",
	  sql_infoschema_roles },
	{ "audit_log", SQL_AUDIT_COLUMNS, sql_infoschema_audit_log },
	{ "be_bvars", "BE_ID:l,NAME,VALUE", fill_nothing },
	{ "be_cloud_native_compactions",
	  "BE_ID:l,TXN_ID:l,TABLET_ID:l,VERSION:l,SKIPPED:l,RUNS:l,START_TIME,FINISH_TIME,"
	  "PROGRESS:l,STATUS,PROFILE",
	  sql_infoschema_cn_compactions },
	{ "be_compactions",
	  "BE_ID:l,CANDIDATES_NUM:l,BASE_COMPACTION_CONCURRENCY:l,"
	  "CUMULATIVE_COMPACTION_CONCURRENCY:l,LATEST_COMPACTION_SCORE:l,CANDIDATE_MAX_SCORE:l,"
	  "MANUAL_COMPACTION_CONCURRENCY:l,MANUAL_COMPACTION_CANDIDATES_NUM:l",
	  sql_infoschema_be_compactions },
	{ "be_configs", "BE_ID:l,NAME,VALUE,TYPE,DEFAULT,MUTABLE:l", sql_infoschema_be_configs },
	{ "be_logs", "BE_ID:l,LEVEL,TIMESTAMP:l,TID:l,LOG", sql_infoschema_be_logs },
	{ "be_metrics", "BE_ID:l,NAME,LABELS,VALUE:l", sql_infoschema_be_metrics },
	{ "be_tablets",
	  "BE_ID:l,TABLE_ID:l,TABLET_ID:l,MAX_VERSION:l,NUM_ROWSET:l,NUM_ROW:l,DATA_SIZE:l",
	  sql_infoschema_tablets },
	{ "be_threads",
	  "BE_ID:l,GROUP,NAME,PTHREAD_ID:l,TID:l,IDLE:l,FINISHED_TASKS:l,BOUND_CPUS:l",
	  sql_infoschema_be_threads },
	{ "be_txns",
	  "BE_ID:l,LOAD_ID,TXN_ID:l,PARTITION_ID:l,TABLET_ID:l,CREATE_TIME:l,COMMIT_TIME:l,"
	  "PUBLISH_TIME:l,ROWSET_ID,NUM_SEGMENT:l,NUM_DELFILE:l,NUM_ROW:l,DATA_SIZE:l,"
	  "VERSION:l",
	  sql_infoschema_be_txns },
	{ "character_sets", "CHARACTER_SET_NAME,DEFAULT_COLLATE_NAME,DESCRIPTION,MAXLEN:l",
	  fill_character_sets },
	{ "collations", "COLLATION_NAME,CHARACTER_SET_NAME,ID:l,IS_DEFAULT,IS_COMPILED,SORTLEN:l",
	  fill_collations },
	{ "column_privileges",
	  "GRANTEE,TABLE_CATALOG,TABLE_SCHEMA,TABLE_NAME,COLUMN_NAME,PRIVILEGE_TYPE,IS_GRANTABLE",
	  fill_nothing },
	{ "column_stats_usage",
	  "TABLE_CATALOG,TABLE_DATABASE,TABLE_NAME,COLUMN_NAME,USAGE,LAST_USED,CREATED",
	  fill_nothing },
	{ "columns",
	  "TABLE_CATALOG,TABLE_SCHEMA,TABLE_NAME,COLUMN_NAME,ORDINAL_POSITION:l,COLUMN_DEFAULT,"
	  "IS_NULLABLE,DATA_TYPE,CHARACTER_MAXIMUM_LENGTH:l,CHARACTER_OCTET_LENGTH:l,"
	  "NUMERIC_PRECISION:l,NUMERIC_SCALE:l,DATETIME_PRECISION:l,CHARACTER_SET_NAME,"
	  "COLLATION_NAME,COLUMN_TYPE,COLUMN_KEY,EXTRA,PRIVILEGES,COLUMN_COMMENT,COLUMN_SIZE:l,"
	  "DECIMAL_DIGITS:l,GENERATION_EXPRESSION,SRS_ID:l",
	  fill_columns },
	{ "engines", "ENGINE,SUPPORT,COMMENT,TRANSACTIONS,XA,SAVEPOINTS", fill_engines },
	{ "events",
	  "EVENT_CATALOG,EVENT_SCHEMA,EVENT_NAME,DEFINER,TIME_ZONE,EVENT_BODY,EVENT_DEFINITION,"
	  "EVENT_TYPE,EXECUTE_AT,INTERVAL_VALUE,INTERVAL_FIELD,SQL_MODE,STARTS,ENDS,STATUS,"
	  "ON_COMPLETION,CREATED,LAST_ALTERED,LAST_EXECUTED,EVENT_COMMENT,ORIGINATOR:l,"
	  "CHARACTER_SET_CLIENT,COLLATION_CONNECTION,DATABASE_COLLATION",
	  fill_nothing },
	{ "fe_metrics", "FE_ID,NAME,LABELS,VALUE:l", sql_infoschema_fe_metrics },
	{ "fe_tablet_schedules",
	  "TABLET_ID:l,TABLE_ID:l,PARTITION_ID:l,TYPE,STATE,SCHEDULE_REASON,"
	  "SRC_BE_ID:l,DEST_BE_ID:l,MSG",
	  sql_infoschema_fe_tablet_schedules },
	{ "fe_threads",
	  "FE_ADDRESS,THREAD_ID:l,THREAD_NAME,THREAD_STATE,IS_DAEMON:l,PRIORITY:l,"
	  "CPU_TIME_MS:l,USER_TIME_MS:l",
	  sql_infoschema_fe_threads },
	{ "job_runs",
	  "FE,JOB_TYPE,JOB_NAME,STATE,RUNS:l,FIRST_TIME,LAST_TIME,ERROR_TYPE,ERROR_CODE:l,ERROR_"
	  "MESSAGE",
	  sql_infoschema_job_runs },
	{ "global_variables", "VARIABLE_NAME,VARIABLE_VALUE", sql_infoschema_global_variables },
	{ "key_column_usage",
	  "CONSTRAINT_CATALOG,CONSTRAINT_SCHEMA,CONSTRAINT_NAME,TABLE_CATALOG,TABLE_SCHEMA,"
	  "TABLE_NAME,COLUMN_NAME,ORDINAL_POSITION:l,POSITION_IN_UNIQUE_CONSTRAINT:l,"
	  "REFERENCED_TABLE_SCHEMA,REFERENCED_TABLE_NAME,REFERENCED_COLUMN_NAME",
	  sql_infoschema_key_columns },
	{ "load_tracking_logs", "ID:l,JOB_ID:l,LABEL,DATABASE_NAME,TRACKING_LOG,TYPE",
	  sql_infoschema_tracking_logs },
	{ "loads",
	  "ID:l,LABEL,PROFILE_ID,DB_NAME,TABLE_NAME,USER,WAREHOUSE,STATE,PROGRESS,TYPE,PRIORITY,"
	  "SCAN_ROWS:l,SCAN_BYTES:l,FILTERED_ROWS:l,UNSELECTED_ROWS:l,SINK_ROWS:l,RUNTIME_DETAILS,"
	  "CREATE_TIME,LOAD_START_TIME,LOAD_COMMIT_TIME,LOAD_FINISH_TIME,PROPERTIES,ERROR_MSG,"
	  "TRACKING_SQL,REJECTED_RECORD_PATH,JOB_ID:l,DATABASE_NAME",
	  sql_infoschema_loads },
	{ "materialized_view_refresh_jobs",
	  "JOB_ID,MATERIALIZED_VIEW_ID:l,TABLE_SCHEMA,TABLE_NAME,TASK_ID:l,WAREHOUSE,"
	  "RESOURCE_GROUP,CREATOR,SUBMIT_USER,RUN_AS_USER,SUBMIT_TIME,REFRESH_STATE,"
	  "FINISH_TIME,DURATION_TIME:l,REFRESH_TRIGGER,REFRESH_MODE,IMV_SOURCE_VERSION_RANGE,"
	  "IMV_SOURCE_TIMESTAMP_RANGE,IMV_SOURCE_PINNED_SNAPSHOT_ID_MAP,FAILED_TASK_RUN_ID,"
	  "FAILED_QUERY_ID,ERROR_CODE:l,ERROR_MESSAGE,EXECUTED_REFRESH_MODE",
	  sql_infoschema_refresh_jobs },
	{ "materialized_views",
	  "MATERIALIZED_VIEW_ID:l,TABLE_SCHEMA,TABLE_NAME,REFRESH_TYPE,IS_ACTIVE,INACTIVE_REASON,"
	  "TASK_NAME,PARTITION_TYPE,TASK_ID:l,LAST_REFRESH_START_TIME,TABLE_ROWS:l,"
	  "MATERIALIZED_VIEW_DEFINITION,LAST_REFRESH_FINISHED_TIME,LAST_REFRESH_DURATION,"
	  "LAST_REFRESH_STATE,LAST_REFRESH_ERROR_CODE,LAST_REFRESH_ERROR_MESSAGE",
	  sql_infoschema_materialized },
	{ "parameters",
	  "SPECIFIC_CATALOG,SPECIFIC_SCHEMA,SPECIFIC_NAME,ORDINAL_POSITION:l,PARAMETER_MODE,"
	  "PARAMETER_NAME,DATA_TYPE,CHARACTER_MAXIMUM_LENGTH:l,CHARACTER_OCTET_LENGTH:l,"
	  "NUMERIC_PRECISION:l,NUMERIC_SCALE:l,DATETIME_PRECISION:l,CHARACTER_SET_NAME,"
	  "COLLATION_NAME,DTD_IDENTIFIER,ROUTINE_TYPE",
	  fill_nothing },
	{ "partitions",
	  "TABLE_CATALOG,TABLE_SCHEMA,TABLE_NAME,PARTITION_NAME,SUBPARTITION_NAME,"
	  "PARTITION_ORDINAL_POSITION:l,SUBPARTITION_ORDINAL_POSITION:l,PARTITION_METHOD,"
	  "SUBPARTITION_METHOD,PARTITION_EXPRESSION,SUBPARTITION_EXPRESSION,PARTITION_DESCRIPTION,"
	  "TABLE_ROWS:l,AVG_ROW_LENGTH:l,DATA_LENGTH:l,MAX_DATA_LENGTH:l,INDEX_LENGTH:l,"
	  "DATA_FREE:l,CREATE_TIME,UPDATE_TIME,CHECK_TIME,CHECKSUM:l,PARTITION_COMMENT,NODEGROUP,"
	  "TABLESPACE_NAME",
	  fill_nothing },
	{ "partitions_meta",
	  "DB_NAME,TABLE_NAME,PARTITION_NAME,PARTITION_ID:l,VISIBLE_VERSION:l,"
	  "VISIBLE_VERSION_TIME,PARTITION_KEY,PARTITION_VALUE,DISTRIBUTION_KEY,BUCKETS:l,"
	  "REPLICATION_NUM:l,STORAGE_MEDIUM,DATA_SIZE,ROW_COUNT:l,IS_TEMP:l",
	  sql_infoschema_partitions },
	{ "recyclebin_catalogs", "TYPE,NAME,DB_ID:l,TABLE_ID:l,PARTITION_ID:l,DROP_TIME",
	  sql_infoschema_trash },
	{ "pipe_files",
	  "DATABASE_NAME,PIPE_ID:l,PIPE_NAME,FILE_NAME,FILE_VERSION,FILE_SIZE:l,LAST_MODIFIED,LOAD_"
	  "STATE,STAGED_TIME,START_LOAD_TIME,FINISH_LOAD_TIME,ERROR_MSG",
	  sql_infoschema_pipe_files },
	{ "pipes",
	  "DATABASE_NAME,PIPE_ID:l,PIPE_NAME,PROPERTIES,STATE,TABLE_NAME,LOAD_STATUS,LAST_ERROR,"
	  "CREATED_TIME",
	  sql_infoschema_pipes },
	{ "policy_references", SQL_POLICY_REFERENCES_COLUMNS, sql_infoschema_policy_references },
	{ SQL_HISTORY_VIEW, SQL_HISTORY_COLUMNS ",CACHE_MISS",
	  fill_nothing }, /* see infoschema_history.h */
	{ "referential_constraints",
	  "CONSTRAINT_CATALOG,CONSTRAINT_SCHEMA,CONSTRAINT_NAME,UNIQUE_CONSTRAINT_CATALOG,"
	  "UNIQUE_CONSTRAINT_SCHEMA,UNIQUE_CONSTRAINT_NAME,MATCH_OPTION,UPDATE_RULE,DELETE_RULE,"
	  "TABLE_NAME,REFERENCED_TABLE_NAME",
	  fill_nothing },
	{ "routine_load_jobs",
	  "ID:l,NAME,CREATE_TIME,PAUSE_TIME,END_TIME,DB_NAME,TABLE_NAME,STATE,DATA_SOURCE_TYPE,"
	  "CURRENT_TASK_NUM:l,JOB_PROPERTIES,DATA_SOURCE_PROPERTIES,CUSTOM_PROPERTIES,STATISTICS,"
	  "PROGRESS,REASONS_OF_STATE_CHANGED,ERROR_LOG_URLS,TRACKING_SQL,OTHER_MSG,LATEST_SOURCE_"
	  "POSITION",
	  sql_infoschema_routine_loads },
	{ "routines",
	  "SPECIFIC_NAME,ROUTINE_CATALOG,ROUTINE_SCHEMA,ROUTINE_NAME,ROUTINE_TYPE,DATA_TYPE,"
	  "DTD_IDENTIFIER,ROUTINE_BODY,ROUTINE_DEFINITION,EXTERNAL_NAME,EXTERNAL_LANGUAGE,"
	  "PARAMETER_STYLE,IS_DETERMINISTIC,SQL_DATA_ACCESS,SQL_PATH,SECURITY_TYPE,CREATED,"
	  "LAST_ALTERED,SQL_MODE,ROUTINE_COMMENT,DEFINER,CHARACTER_SET_CLIENT,"
	  "COLLATION_CONNECTION,DATABASE_COLLATION",
	  fill_nothing },
	{ "running_transactions",
	  "TXN_ID:l,GLOBAL_TXN_ID:l,LABEL,DATABASE_NAME,TABLE_NAMES,STATE,COORDINATOR,"
	  "SOURCE_TYPE,WAREHOUSE,PREPARE_TIME,PREPARED_TIME,COMMIT_TIME,PUBLISH_TIME,"
	  "FINISH_TIME,PENDING_PUBLISH_MS:l,TIMEOUT_MS:l,PREPARED_TIMEOUT_MS:l,REASON,"
	  "ERROR_MSG,IS_NO_OP_PUBLISH:l,NO_OP_PUBLISH_REASON",
	  sql_infoschema_running_txns },
	{ "schema_privileges", "GRANTEE,TABLE_CATALOG,TABLE_SCHEMA,PRIVILEGE_TYPE,IS_GRANTABLE",
	  fill_nothing },
	{ "schemata",
	  "CATALOG_NAME,SCHEMA_NAME,DEFAULT_CHARACTER_SET_NAME,DEFAULT_COLLATION_NAME,SQL_PATH",
	  fill_schemata },
	{ "session_variables", "VARIABLE_NAME,VARIABLE_VALUE", sql_infoschema_session_variables },
	{ "statistics",
	  "TABLE_CATALOG,TABLE_SCHEMA,TABLE_NAME,NON_UNIQUE:l,INDEX_SCHEMA,INDEX_NAME,"
	  "SEQ_IN_INDEX:l,COLUMN_NAME,COLLATION,CARDINALITY:l,SUB_PART:l,PACKED,NULLABLE,"
	  "INDEX_TYPE,COMMENT,INDEX_COMMENT",
	  sql_infoschema_indexes },
	{ "stream_loads",
	  "LABEL,ID:l,TXN_ID:l,DB_NAME,TABLE_NAME,STATE,ERROR_MSG,NUM_ROWS_NORMAL:l,END_TIME_MS",
	  sql_infoschema_stream_loads },
	{ "table_constraints",
	  "CONSTRAINT_CATALOG,CONSTRAINT_SCHEMA,CONSTRAINT_NAME,TABLE_SCHEMA,TABLE_NAME,"
	  "CONSTRAINT_TYPE",
	  sql_infoschema_constraints },
	{ "table_privileges",
	  "GRANTEE,TABLE_CATALOG,TABLE_SCHEMA,TABLE_NAME,PRIVILEGE_TYPE,IS_GRANTABLE",
	  fill_nothing },
	{ "tables",
	  "TABLE_CATALOG,TABLE_SCHEMA,TABLE_NAME,TABLE_TYPE,ENGINE,VERSION:l,ROW_FORMAT,"
	  "TABLE_ROWS:l,AVG_ROW_LENGTH:l,DATA_LENGTH:l,MAX_DATA_LENGTH:l,INDEX_LENGTH:l,"
	  "DATA_FREE:l,AUTO_INCREMENT:l,CREATE_TIME,UPDATE_TIME,CHECK_TIME,TABLE_COLLATION,"
	  "CHECKSUM:l,CREATE_OPTIONS,TABLE_COMMENT",
	  fill_tables },
	{ "tables_config", SQL_CONFIG_COLUMNS, sql_infoschema_config },
	{ "task_runs",
	  "QUERY_ID,TASK_NAME,CREATE_TIME,FINISH_TIME,STATE,CATALOG,DATABASE,DEFINITION,EXPIRE_"
	  "TIME,ERROR_CODE:l,ERROR_MESSAGE,PROGRESS,EXTRA_MESSAGE,PROPERTIES",
	  sql_infoschema_task_runs },
	{ "tasks",
	  "TASK_NAME,CREATE_TIME,SCHEDULE,CATALOG,DATABASE,DEFINITION,EXPIRE_TIME,CREATOR,STATE",
	  sql_infoschema_tasks },
	{ "triggers",
	  "TRIGGER_CATALOG,TRIGGER_SCHEMA,TRIGGER_NAME,EVENT_MANIPULATION,EVENT_OBJECT_CATALOG,"
	  "EVENT_OBJECT_SCHEMA,EVENT_OBJECT_TABLE,ACTION_ORDER:l,ACTION_CONDITION,ACTION_STATEMENT,"
	  "ACTION_ORIENTATION,ACTION_TIMING,ACTION_REFERENCE_OLD_TABLE,ACTION_REFERENCE_NEW_TABLE,"
	  "ACTION_REFERENCE_OLD_ROW,ACTION_REFERENCE_NEW_ROW,CREATED,SQL_MODE,DEFINER,"
	  "CHARACTER_SET_CLIENT,COLLATION_CONNECTION,DATABASE_COLLATION",
	  fill_nothing },
	{ "user_privileges", "GRANTEE,TABLE_CATALOG,PRIVILEGE_TYPE,IS_GRANTABLE",
	  sql_infoschema_user_privileges },
	{ "verbose_session_variables", "VARIABLE_NAME,VARIABLE_VALUE,DEFAULT_VALUE,IS_CHANGED:l",
	  sql_var_list_verbose },
	{ "views",
	  "TABLE_CATALOG,TABLE_SCHEMA,TABLE_NAME,VIEW_DEFINITION,CHECK_OPTION,IS_UPDATABLE,DEFINER,"
	  "SECURITY_TYPE,CHARACTER_SET_CLIENT,COLLATION_CONNECTION",
	  fill_views },
	{ "warehouse_metrics",
	  "WAREHOUSE_ID:l,WAREHOUSE_NAME,QUEUE_PENDING_LENGTH:l,"
	  "QUEUE_RUNNING_LENGTH:l,MAX_PENDING_LENGTH:l,MAX_PENDING_TIME_SECOND:l,"
	  "EARLIEST_QUERY_WAIT_TIME:l,MAX_REQUIRED_SLOTS:l,SUM_REQUIRED_SLOTS:l,"
	  "REMAIN_SLOTS:l,MAX_SLOTS:l,EXTRA_MESSAGE",
	  sql_infoschema_warehouse_metrics },
	{ "warehouse_queries",
	  "WAREHOUSE_ID:l,WAREHOUSE_NAME,QUERY_ID,STATE,EST_COSTS_SLOTS:l,"
	  "ALLOCATE_SLOTS:l,QUEUED_WAIT_SECONDS:l,QUERY,QUERY_START_TIME,"
	  "QUERY_END_TIME,QUERY_DURATION:l,EXTRA_MESSAGE",
	  sql_infoschema_warehouse_queries },
};

/* Not in information_schema, where MySQL has another table of this name. */
#define COLUMN_STATISTICS "_statistics_.column_statistics"
#define GRANT_COLUMNS                                                                       \
	"GRANTEE,OBJECT_CATALOG,OBJECT_DATABASE,OBJECT_NAME,OBJECT_TYPE,PRIVILEGE_TYPE,IS_" \
	"GRANTABLE"

/* Tables of other system databases. */
static const struct infotable qualified[] = {
	{ COLUMN_STATISTICS,
	  "table_id:l,partition_id:l,column_name,db_id,table_name,partition_name,row_count:l,"
	  "data_size:l,ndv:l,null_count:l,max,min,update_time",
	  sql_stats_columns },
	{ "sys.grants_to_roles", GRANT_COLUMNS, sql_infoschema_role_grants },
	{ "sys.grants_to_users", GRANT_COLUMNS, sql_infoschema_user_grants },
	{ "sys.object_dependencies",
	  "OBJECT_ID:l,OBJECT_NAME,OBJECT_DATABASE,OBJECT_CATALOG,OBJECT_TYPE,REF_OBJECT_ID:l,"
	  "REF_OBJECT_NAME,REF_OBJECT_DATABASE,REF_OBJECT_CATALOG,REF_OBJECT_TYPE",
	  sql_infoschema_dependencies },
	{ "sys.role_edges", "FROM_ROLE,TO_ROLE,TO_USER", sql_infoschema_role_edges },
};

static const struct infotable *find_qualified(const char *name)
{
	for (size_t i = 0; i < ARRAY_LEN(qualified); i++)
		if (str_caseeqs(str_of(name), qualified[i].name))
			return &qualified[i];
	return NULL;
}

bool sql_infoschema_is(const char *db, char **table)
{
	if (str_caseeqs(str_of(db), "information_schema"))
		return true;
	autofree char *name = xasprintf("%s.%s", db, *table);
	if (!find_qualified(name))
		return false;
	free(*table);
	*table = TAKE_PTR(name);
	return true;
}

const char *sql_infoschema_table(size_t i)
{
	return i < ARRAY_LEN(tables) ? tables[i].name : NULL;
}

static const struct infotable *find(const char *name, struct err *err)
{
	for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
		if (str_caseeqs(str_of(name), tables[i].name))
			return &tables[i];
	}
	if (find_qualified(name))
		return find_qualified(name);
	(void)err_set(err, SQL_ERR(1109), "Unknown table '%s' in information_schema", name);
	return NULL;
}

static void add_external_schema(struct sql_rows *rows, const struct meta_table *t)
{
	add_schema(rows, t->db);
}

static void add_external_table(struct sql_rows *rows, const struct meta_table *t)
{
	add_table(rows, t->db, t->name, t, false);
}

int sql_infoschema_rows(struct sql_session *s, const char *table, struct sql_rows *rows,
                        struct err *err)
{
	return sql_infoschema_needed_rows(s, s->db, table, NULL, rows, err);
}

int sql_infoschema_needed_rows(struct sql_session *s, const char *db, const char *table,
                               json_t *query, struct sql_rows *rows, struct err *err)
{
	const struct infotable *t = find(table, err);
	if (!t)
		return SQL_ERR(1109);
	_cleanup_(sql_local_time_end) const struct data_zone outer =
		sql_local_time_begin(sql_session_text(s, "time_zone"));
	sql_rows_init(rows, t->columns);
	static const struct {
		fill_fn own;
		void (*add)(struct sql_rows *rows, const struct meta_table *t);
	} external[] = { { fill_schemata, add_external_schema },
		         { fill_tables, add_external_table },
		         { fill_columns, add_columns },
		         { fill_views, add_view } };
	for (enum sql_lake_depth i = 0; meta_is_external(db) && i < ARRAY_LEN(external); i++) {
		if (t->fill != external[i].own)
			continue;
		_cleanup_(sql_needs_freep) struct sql_needs *needed =
			query ? sql_needs_of(query, t->name) : NULL;
		return sql_lake_each(s, db, i, needed, external[i].add, rows, err);
	}
	t->fill(s, rows);
	sql_infoschema_complete(t->name, rows);
	return 0;
}

int sql_infoschema_columns(const char *table, bool full, struct sql_rows *rows, struct err *err)
{
	const struct infotable *t = find(table, err);
	if (!t)
		return SQL_ERR(1109);
	_cleanup_sql_rows_ struct sql_rows shape = { 0 };
	sql_rows_init(&shape, t->columns);
	sql_infoschema_complete(t->name, &shape);
	for (size_t i = 0; i < shape.n_columns; i++) {
		sql_rows_add(rows, shape.columns[i].name);
		sql_rows_add(rows, shape.columns[i].type == SQL_TYPE_BIGINT     ? "bigint"
		                   : shape.columns[i].type == SQL_TYPE_DOUBLE   ? "double"
		                   : shape.columns[i].type == SQL_TYPE_DATETIME ? "datetime"
		                                                                : "varchar(512)");
		if (full)
			sql_rows_add(rows, NULL);
		sql_rows_add(rows, "YES");
		sql_rows_add(rows, full ? "" : "false");
		sql_rows_add(rows, NULL);
		sql_rows_add(rows, "");
		if (full)
			sql_rows_addn(rows, 2, "");
	}
	return 0;
}
