#include "engine/sql/dispatch/session_test.h"

#include "engine/common/exec/exec.h"
#include "engine/common/exec/program_test.h"
#include "engine/scheduler/profile/profile.h"

static void membership(void **state)
{
	struct fixture *f = *state;
	check(f, "alter system add backend 'be-1.svc:9050'", "OK 0 ");
	check(f, "alter system add backend 'be-1.svc:9050'",
	      "error 1064 Same backend already exists[be-1.svc:9050]");
	check(f, "alter system add compute node 'be-1.svc:9050'",
	      "error 1064 Same backend already exists");
	check(f, "alter system add compute node 'cn-1.svc:9050', 'cn-2.svc:9050'", "OK 0 ");
	check(f, "alter system add compute node 'cn-3.svc:9050', 'cn-2.svc:9050'",
	      "error 1064 Same compute");
	struct meta *m = f->server.meta;
	meta_rdlock(m);
	assert_null(meta_node_at(m, META_CN, "cn-3.svc", 9050));
	int64_t be = meta_node_at(m, META_BE, "be-1.svc", 9050)->id;
	int64_t cn = meta_node_at(m, META_CN, "cn-2.svc", 9050)->id;
	meta_rdunlock(m);
	add_node(META_BE, be, true);
	add_node(META_CN, cn, false);
	check(f, "alter system drop compute node 'cn-9.svc:9050'",
	      "error 1064 compute node does not exists[cn-9.svc:9050]");
	check(f, "create database d", "OK 0 ");
	check(f, "create table d.t (a int)", "OK 0 ");
	check(f, "alter system drop backend 'be-1.svc:9050'",
	      "error 1064 Tables such as [d.t] on the backend[be-1.svc:9050] have only one "
	      "replica");
	check(f, "alter system decommission backend 'be-1.svc:9050'", "OK 0 ");
	meta_rdlock(m);
	assert_true(meta_node_by_id(m, be)->decommissioned);
	meta_rdunlock(m);
	check(f, "cancel decommission backend 'be-1.svc:9050'", "OK 0 ");
	meta_rdlock(m);
	assert_false(meta_node_by_id(m, be)->decommissioned);
	meta_rdunlock(m);
	check(f, "alter system drop backend 'be-1.svc:9050' force", "OK 0 ");
	check(f,
	      "alter system drop compute node \"cn-2.svc:9050\" from warehouse default_warehouse",
	      "OK 0 ");
	/* StarRocks' columns in its order, no NULL anywhere. */
	char cells[512];
	(void)snprintf(
		cells, sizeof(cells),
		"\n%d,be-%d.svc,9050,9060,8040,8060,2023-11-14 22:13:20,2023-11-14 22:13:21,true,"
		"false,false,0,0.000 B,500.000 B,1000.000 B,50.00 %%,50.00 %%,,v1,{",
		(int)be, (int)be);
	check_has(f, "show backends", cells);
	check_has(f, "show proc '/backends'", cells);
	(void)snprintf(
		cells, sizeof(cells),
		"%d,cn-%d.svc,9050,9060,8040,8060,2023-11-14 22:13:20,2023-11-14 22:13:21,false,"
		"false,false,connection refused,v1,4,0,25.00 %%,0.0 %%,true,0,%d,"
		"default_warehouse,0\n",
		(int)cn, (int)cn, (int)cn);
	check_has(f, "show compute nodes", cells);
	autofree char *fe = ran(f, "show frontends");
	assert_non_null(strstr(
		fe, "Name,IP,EditLogPort,HttpPort,QueryPort,RpcPort,Role,ClusterId,Join,Alive,"
		    "ReplayedJournalId,LastHeartbeat,IsHelper,ErrMsg,StartTime,Version\n"
		    "fe-0.svc_9010_1700000000000,fe-0.svc,9010,8030,9030,9020,LEADER,"));
	static const char *const all[] = { "show frontends", "show backends",
		                           "show compute nodes" };
	for (size_t i = 0; i < ARRAY_LEN(all); i++) {
		autofree char *got = ran(f, all[i]);
		assert_null(strstr(got, "NULL"));
	}
	check(f, "show proc '/nope'", "error 1064");
}

static void views(void **state)
{
	struct fixture *f = *state;
	check(f, "create database d", "OK 0 ");
	check(f, "use d", "OK 0 ");
	check(f, "create view v (k comment 'a \"b\"') comment 'c' as select 1;", "OK 0 ");
	check(f, "show create view v",
	      "View,Create View,character_set_client,collation_connection\n"
	      "v,CREATE VIEW `v` (`k` COMMENT \"a \\\"b\\\"\")\nCOMMENT \"c\"\nAS select 1;,"
	      "utf8,utf8_general_ci\n");
	check(f, "show full tables", "Tables_in_d,Table_type\nv,VIEW\n");
	check(f, "create view w (a, b) as select 1", "error 1353");
	check(f, "create view w as SELECT nope", "error 1054");
	check(f, "alter view w as select 1", "error 1146");
	check(f, "drop table v", "error 1347 'd.v' is not BASE TABLE");
	check(f, "create view information_schema.v as select 1", "error 1044");
	check(f, "alter table v rename w", "OK 0 ");
	check(f, "drop view w", "OK 0 ");
	check(f, "show create view w", "error 1146");
}

static void every_show_answers(void **state)
{
	static const char *const all[] = {
		"show databases",
		"show schemas",
		"show table status",
		"show engines",
		"show storage engines",
		"show collation",
		"show character set",
		"show charset",
		"show warnings",
		"show errors",
		"show status",
		"show processlist",
		"show full processlist",
		"show running queries",
		"show load",
		"show resource groups",
		"show storage volumes",
		"show warehouses",
		"show catalogs",
		"show grants",
		"show grants for root",
		"show plugins",
		"show privileges",
		"show proc '/'",
		"show procedure status where db = 'd'",
		"show function status",
		"show triggers from d",
		"show events",
		"show create database d",
		"show tablet from t",
		"show index from t",
		"show full columns from t",
		"show session variables",
		"show all resource groups",
		"show table status from d like 't'",
	};
	struct fixture *f = *state;
	add_node(META_BE, 1, true);
	check(f, "alter system add backend 'be-1.svc:9050'", "OK 0 ");
	meta_rdlock(f->server.meta);
	nodes[0].id = meta_node_at(f->server.meta, META_BE, "be-1.svc", 9050)->id;
	meta_rdunlock(f->server.meta);
	check(f, "create database d", "OK 0 ");
	check(f, "use d", "OK 0 ");
	check(f, "create table t (a int, b varchar(5))", "OK 0 ");
	for (size_t i = 0; i < ARRAY_LEN(all); i++) {
		autofree char *got = ran(f, all[i]);
		if (strncmp(got, "error", 5) == 0 || !strchr(got, '\n'))
			fail_msg("%s: %s", all[i], got);
		/* As many cells as columns in each row. */
		size_t columns = 0, cells = 0;
		for (const char *c = got; *c && *c != '\n'; c++)
			columns += *c == ',';
		const char *row = strchr(got, '\n') + 1;
		for (const char *c = row; *c && *c != '\n' && *row != '\0'; c++)
			cells += *c == ',';
		if (*row && cells < columns)
			fail_msg("%s: %zu columns, %zu cells: %s", all[i], columns + 1, cells + 1,
			         got);
	}
	check(f, "show grants for nobody", "error 1141");
	check(f, "show running queries",
	      "QueryId,ResourceGroupId,StartTime,PendingTimeout,QueryTimeout,State,Slots,Frontend,"
	      "FeStartTime\nq1,default_wg,,1970-01-01 00:05:00,1970-01-01 "
	      "00:05:00,PENDING,2,fe-0.svc,"
	      "2023-11-14 22:13:20\n");
}

static struct exec *open_parser(void)
{
	struct exec *parser = NULL;
	exec_name_program();
	assert_int_equal(exec_open(&(struct exec_config){ .mode = EXEC_PARSER }, &parser, NULL), 0);
	return parser;
}

static void information_schema(void **state)
{
	struct fixture *f = *state;
	_cleanup_(exec_closep) struct exec *parser = f->server.parser = open_parser();
	add_node(META_BE, 1, true);
	check(f, "alter system add backend 'be-1.svc:9050'", "OK 0 ");
	meta_rdlock(f->server.meta);
	nodes[0].id = meta_node_at(f->server.meta, META_BE, "be-1.svc", 9050)->id;
	meta_rdunlock(f->server.meta);
	check(f, "create database d", "OK 0 ");
	check(f, "create table d.t (a int, b varchar(5) not null, c decimal(9,3))", "OK 0 ");
	check(f, "create table d.u (a int)", "OK 0 ");
	check(f, "use d", "OK 0 ");
	check(f,
	      "select table_name, TABLE_TYPE as k, 'x' from information_schema.tables t where "
	      "t.table_schema = database() order by 1 desc",
	      "table_name,k,x\nu,BASE TABLE,x\nt,BASE TABLE,x\n");
	check(f,
	      "select column_name, data_type, column_type, ordinal_position, numeric_precision, "
	      "is_nullable from INFORMATION_SCHEMA.columns where table_schema='d' and table_name "
	      "in "
	      "('t') order by ordinal_position",
	      "column_name,data_type,column_type,ordinal_position,numeric_precision,is_nullable\n"
	      "a,int,int,1,10,YES\nb,varchar,varchar(5),2,NULL,NO\nc,decimal,decimal(9,3),3,9,"
	      "YES\n");
	check(f, "select schema_name from information_schema.schemata",
	      "schema_name\ninformation_schema\nd\n");
	check(f, "select count(*) from information_schema.tables where table_schema = 'd'",
	      "count(*)\n2\n");
	check(f, "select distinct table_schema from information_schema.columns limit 1 offset 0",
	      "table_schema\nd\n");
	check(f, "select * from information_schema.views",
	      "TABLE_CATALOG,TABLE_SCHEMA,TABLE_NAME,"
	      "VIEW_DEFINITION,CHECK_OPTION,IS_UPDATABLE,"
	      "DEFINER,SECURITY_TYPE,CHARACTER_SET_CLIENT,"
	      "COLLATION_CONNECTION\n");
	check(f, "select t.* from information_schema.schemata t where schema_name like 'd' limit 1",
	      "CATALOG_NAME,SCHEMA_NAME,DEFAULT_CHARACTER_SET_NAME,DEFAULT_COLLATION_NAME,SQL_"
	      "PATH\n"
	      "def,d,utf8,utf8_general_ci,NULL\n");
	check(f, "select nope from information_schema.tables", "error 1054 Unknown column 'nope'");
	check(f, "select table_name from information_schema.tables where nope = 1", "error 1054");
	check(f, "select table_name from information_schema.nope", "error 1109");
	static const char join[] =
		"select table_name, count(*) n from information_schema.tables join "
		"information_schema.columns using (table_schema, table_name) group by 1 order by 1";
	check(f, join, "OK 0 planned");
	nodes[0].alive = false;
	check(f, join, "table_name,n\nt,3\nu,1\n");
	check(f, "select 1 from information_schema.tables, d.t", "OK 0 planned");
	check(f, "use information_schema", "OK 0 ");
	check(f, "select table_name from tables where table_schema = 'd'", "table_name\nt\nu\n");
	check_has(f, "show tables", "key_column_usage\n");
	check_has(f, "desc tables", "TABLE_ROWS,bigint,YES");
	check(f, "select * from d.t", "OK 0 planned");
}

static void statistics(void **state)
{
	struct fixture *f = *state;
	_cleanup_(exec_closep) struct exec *parser = f->server.parser = open_parser();
	check(f, "alter system add backend 'be-1.svc:9050'", "OK 0 ");
	meta_rdlock(f->server.meta);
	add_node(META_BE, meta_node_at(f->server.meta, META_BE, "be-1.svc", 9050)->id, true);
	meta_rdunlock(f->server.meta);
	check(f, "create database d", "OK 0 ");
	check(f, "use d", "OK 0 ");
	check(f, "create table t (a int)", "OK 0 ");
	check(f, "analyze table t", "error 1105 this front end keeps no statistics");
	check(f, "show stats meta", "Database,Table,Columns,Type,UpdateTime,Properties,Healthy\n");
	f->server.stats = (struct stats *)(uintptr_t)&known; /* nobody looks inside */
	check(f, "analyze table t", "Table,Op,Msg_type,Msg_text\nd.t,analyze,status,OK\n");
	assert_null(strstr(buf_cstr(&analyzed), "later"));
	check(f, "analyze full table d.t (A) with async mode",
	      "Table,Op,Msg_type,Msg_text\nd.t,analyze,status,OK\n");
	assert_non_null(strstr(buf_cstr(&analyzed), "later"));
	check(f, "analyze table t (b)", "error 1054 Unknown column 'b'");
	check(f, "analyze table nope", "error 1146");
	/* 50 rows then, none now. */
	check(f, "show stats meta",
	      "Database,Table,Columns,Type,UpdateTime,Properties,Healthy\nd,t,ALL,FULL,,{},0%\n");
	check(f,
	      "select column_name, ndv, null_count, min, max from _statistics_.column_statistics",
	      "column_name,ndv,null_count,min,max\na,12,3,-1,NULL\n");
	check(f, "select sum(ndv) from _statistics_.column_statistics", "sum(ndv)\n12\n");
	check(f, "select 1 from information_schema.column_statistics", "error 1109");
	check(f, "select 1 from _statistics_.nope", "OK 0 planned");
	buf_free(&analyzed);
}

static void profiles(void **state)
{
	struct fixture *f = *state;
	check(f, "show profilelist", "QueryId,StartTime,Time,State,Statement\n");
	check(f, "analyze profile from 'aa'", "error 1064 There is no profile of query 'aa'");
	struct profiles *p = f->server.profiles = profile_open(PROFILE_RETAINED_MAX);
	static const char *const sqls[] = { "SELECT 1", "SELECT 2" };
	for (size_t i = 0; i < ARRAY_LEN(sqls); i++) {
		struct profile_run r = { .query_id = i ? "bb" : "aa",
			                 .user = "root",
			                 .into = i ? "d.t" : NULL,
			                 .sql = str_of(sqls[i]) };
		profile_begin(p, &r);
		json_t *stages =
			json_pack("[{s:s, s:s, s:i, s:i, s:i, s:i, s:i, s:s, s:i}]", "name", "scan",
		                  "on", "BE", "tasks", 2, "done", 2, "rows", 7, "task_rows", 4,
		                  "est_rows", 9, "reason", "to one node", "wall_ms", 61500);
		profile_end(p, &r,
		            &(struct profile_end){ .keep = true,
		                                   .error = i ? "no memory" : NULL,
		                                   .stages = stages });
	}
	check_has(f, "show profilelist", "ms,Error,INSERT INTO d.t SELECT 2\naa,");
	check_has(f, "show profilelist where State = 'Finished'", "ms,Finished,SELECT 1\n");
	autofree char *one = ran(f, "show profilelist limit 1");
	assert_null(strstr(one, "\naa,"));
	check_has(f, "analyze profile from 'a-a'",
	          "Explain String\nSummary\n    QueryId: aa\n    State: Finished\n    TotalTime: ");
	check_has(f, "analyze profile from 'aa'",
	          "\nStage 0: scan\n    Tasks: 2 of 2 done on BE nodes, 0 repeated\n"
	          "    OutputRows: 7 (estimated: 9)\n    OutputRowsOfLargestTask: 4\n");
	check_has(f, "analyze profile from 'aa'", "LongestTask: 1m1s\n");
	check_has(f, "analyze profile from 'bb'", "    Error: no memory\n    InsertInto: d.t\n");
	check_has(f, "select get_query_profile('aa')", "\nSummary\n    QueryId: aa\n");
	check(f, "select get_query_profile('cc')", "get_query_profile('cc')\nNULL\n");
	check(f, "select get_query_profile(last_query_id())",
	      "get_query_profile(last_query_id())\nNULL\n");
	profile_close(p);
	f->server.profiles = NULL;
}

static void which_profiles_are_kept(void **state)
{
	struct fixture *f = *state;
	static const struct {
		const char *value;
		int64_t ms; /* -1: refused */
	} cases[] = { { "250ms", 250 }, { "3s", 3000 },   { "2m", 120000 }, { "1H", 3600000 },
		      { "5", 5000 },    { "0s", 0 },      { "soon", -1 },   { "-1s", -1 },
		      { "1 s", -1 },    { "10000h", -1 }, { "", -1 } };
	assert_false(sql_session_bool(f->s, "enable_profile"));
	assert_int_equal(sql_session_ms(f->s, "big_query_profile_threshold"), 100);
	check(f, "set enable_profile = on", "OK 0 ");
	assert_true(sql_session_bool(f->s, "enable_profile"));
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		autofree char *sql =
			xasprintf("set big_query_profile_threshold = '%s'", cases[i].value);
		check(f, sql, cases[i].ms < 0 ? "error 1231" : "OK 0 ");
		if (cases[i].ms >= 0)
			assert_int_equal(sql_session_ms(f->s, "big_query_profile_threshold"),
			                 cases[i].ms);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(membership, setup, teardown),
		cmocka_unit_test_setup_teardown(views, setup, teardown),
		cmocka_unit_test_setup_teardown(every_show_answers, setup, teardown),
		cmocka_unit_test_setup_teardown(information_schema, setup, teardown),
		cmocka_unit_test_setup_teardown(statistics, setup, teardown),
		cmocka_unit_test_setup_teardown(profiles, setup, teardown),
		cmocka_unit_test_setup_teardown(which_profiles_are_kept, setup, teardown),
	};
	return cmocka_run_group_tests_name("engine/sql/show/show", tests, NULL, NULL);
}
