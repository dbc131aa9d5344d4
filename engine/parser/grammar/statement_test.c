#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/parser/grammar/statement.h"
#include "lib/data/json.h"

static void put_names(struct buf *b, const char *label, char *const *names, size_t n)
{
	(void)buf_addf(b, " %s=", label);
	for (size_t i = 0; i < n; i++)
		(void)buf_addf(b, "%s%s", i ? "," : "", names[i]);
}

static void put_table(struct buf *b, const struct sql_create_table *c)
{
	for (size_t i = 0; i < c->columns.n; i++) {
		const struct sql_column_def *d = &c->columns.v[i];
		(void)buf_addf(b, " %s:%s/%s%s", d->name, d->type.type, d->type.declared,
		               d->nullable ? "" : "!");
		if (d->default_text)
			(void)buf_addf(b, "=%s", d->default_text);
	}
	put_names(b, "keys", c->keys.v, c->keys.n);
	put_names(b, "dist", c->distribution.v, c->distribution.n);
	if (c->names.n)
		put_names(b, "names", c->names.v, c->names.n);
	if (c->query.p)
		(void)buf_addf(b, " as [%.*s]", STR_ARG(c->query));
	if (c->refresh)
		(void)buf_addf(b, " refresh=%s%s", c->refresh, c->deferred ? " later" : "");
	autofree char *properties = data_json_text(c->properties);
	(void)buf_addf(b, " buckets=%d %s", (int)c->buckets, properties);
}

static void put_sets(struct buf *b, const struct sql_statement *st)
{
	for (size_t i = 0; i < st->sets.n; i++) {
		const struct sql_assignment *a = &st->sets.v[i];
		(void)buf_addf(b, " %d/%d:%s=%d:%s%s", a->kind, a->scope, a->name ? a->name : "",
		               a->value.kind, a->value.text ? a->value.text : "",
		               a->hashed ? "#" : "");
	}
}

/* A statement in one line, or "error N message". */
static char *parsed(const char *sql)
{
	static const char *const kinds[] = {
#define X(NAME, name) #name,
		SQL_STATEMENTS(X)
#undef X
	};
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	struct err err = ERR_INIT;
	int rc = sql_statement_parse(str_of(sql), "db0", &st, &err);
	if (rc < 0)
		return xasprintf("error %d %s", sql_err_no(rc), err.msg);
	struct buf b = BUF_INIT(65536);
	(void)buf_adds(&b, kinds[st->kind]);
	if (st->kind == SQL_STATEMENT_USE && st->db && *st->db)
		(void)buf_addf(&b, " %s", st->db);
	if (st->name)
		(void)buf_addf(&b, " %s%s%s", st->db ? st->db : "", st->db ? "." : "", st->name);
	if (st->if_exists)
		(void)buf_adds(&b, " if");
	if (st->force)
		(void)buf_adds(&b, " force");
	if (st->label)
		(void)buf_addf(&b, " label=%s", st->label);
	if (st->names.n)
		put_names(&b, "columns", st->names.v, st->names.n);
	if (st->query.len)
		(void)buf_addf(&b, " [%.*s]", STR_ARG(st->query));
	if (st->create)
		put_table(&b, st->create);
	if (st->comment)
		(void)buf_addf(&b, " comment=%s", st->comment);
	if (st->overwrite)
		(void)buf_adds(&b, " over");
	if (st->alias)
		(void)buf_addf(&b, " as %s", st->alias);
	if (st->where.p)
		(void)buf_addf(&b, " where %.*s", STR_ARG(st->where));
	if (st->replace)
		(void)buf_addf(&b, " replace=%d", st->replace);
	if (st->other)
		(void)buf_addf(&b, " %s %s", st->swap ? "with" : "to", st->other);
	if (st->steps) {
		autofree char *steps = data_json_text(st->steps);
		(void)buf_addf(&b, " %s", steps);
	}
	put_sets(&b, st);
	for (size_t i = 0; i < st->nodes.n; i++)
		(void)buf_addf(&b, " %d/%d:%s:%d", st->alter, st->role, st->nodes.v[i].host,
		               st->nodes.v[i].port);
	if (st->kind == SQL_STATEMENT_KILL)
		(void)buf_addf(&b, " %s%d", st->kill_query ? "query " : "", (int)st->number);
	if (st->kind == SQL_STATEMENT_SHOW)
		(void)buf_addf(&b, "%s db=%s name=%s like=%s where=%d limit=%d",
		               st->show.full ? " full" : "", st->show.db ? st->show.db : "",
		               st->show.name ? st->show.name : "",
		               st->show.like ? st->show.like : "", st->show.where != NULL,
		               (int)st->show.limit);
	return buf_take(&b);
}

struct parse_case {
	const char *sql, *want;
};

static void check(const struct parse_case *cases, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		autofree char *got = parsed(cases[i].sql);
		bool prefix = strncmp(cases[i].want, "error", 5) == 0;
		if (prefix ? strncmp(got, cases[i].want, strlen(cases[i].want))
		           : strcmp(got, cases[i].want))
			fail_msg("%s\n got: %s\nwant: %s", cases[i].sql, got, cases[i].want);
	}
}

static void queries_and_inserts(void **state)
{
	(void)state;
	static const struct parse_case cases[] = {
		{ "select 1", "query [select 1]" },
		{ "/* c */ (select 1) union (select 2)", "query [(select 1) union (select 2)]" },
		{ "with a as (select 1) select * from a",
		  "query [with a as (select 1) select * from a]" },
		{ "explain select 1", "explain [select 1]" },
		{ "EXPLAIN COSTS select 1", "explain [select 1]" },
		{ "explain analyze select 1", "explain [select 1]" },
		{ "explain analyze insert into t select 1", "error 1235 EXPLAIN ANALYZE of" },
		{ "desc d.t", "show db=d name=t like= where=0 limit=-1" },
		{ "insert into d.t values (1)", "insert d.t [values (1)]" },
		{ "INSERT INTO `t` WITH LABEL l1 (a, `b`) SELECT 1, 2",
		  "insert t label=l1 columns=a,b [SELECT 1, 2]" },
		{ "insert into t (select 1)", "insert t [(select 1)]" },
		{ "insert into t (a) (select 1)", "insert t columns=a [(select 1)]" },
		{ "insert into default_catalog.d.t values (1)", "insert d.t [values (1)]" },
		{ "insert into hive.d.t values (1)", "insert hive" META_IN "d.t [values (1)]" },
		{ "insert into t (a b) values (1)",
		  "error 1064 Getting syntax error at line 1, column 17, near 'b) values (1)'" },
		{ "insert into t set a=1", "error 1064" },
		{ "insert overwrite d.t (a) select 1", "insert d.t columns=a [select 1] over" },
		{ "insert into t partition(p) values (1)", "insert t [values (1)]" },
		{ "", "error 1065" },
		{ "-- nothing", "error 1065" },
		{ "frobnicate",
		  "error 1064 Getting syntax error at line 1, column 0, near 'frobnicate'" },
		{ "merge into t x using u on 1 when matched then delete", "merge t as x" },
		{ "update d.t x set a = (select max(b) from u), x.b = 'where'", "update d.t as x" },
		{ "update u join d.t on 1 set t.a = 1", "update d.t" },
		{ "update (select 1) u, t set u.a = 1", "error 1288" },
		{ "update t set u.a = 1", "error 1054" },
		{ "update t where a = 1", "error 1064" },
		{ "with t as (select 1) delete from d.t", "delete d.t" },
		{ "delete from t;", "delete t" },
		{ "delete t", "error 1064" },
		{ "delete from t using u where t.a = u.a", "delete t" },
		{ "'x'", "error 1064" },
		{ "use d", "use d" },
		{ "use default_catalog.d;", "use d" },
		{ "use hive.d", "use hive" META_IN "d" },
		{ "begin", "begin" },
		{ "START TRANSACTION WITH CONSISTENT SNAPSHOT", "begin" },
		{ "commit work", "commit" },
		{ "rollback to x", "rollback label=x" },
		{ "analyze table d.t", "analyze d.t" },
		{ "analyze sample table t (a, b) with sync mode properties ('x' = '1', 'y' = '2')",
		  "analyze t columns=a,b" },
		{ "analyze table t predicate columns with async mode", "analyze t" },
		{ "analyze table t (a", "error 1064" },
		{ "analyze table t properties ('x')", "error 1064" },
		{ "analyze table t update histogram on a", "error 1235" },
		{ "analyze table t partition (p)", "error 1235" },
		{ "analyze profile from 'x'", "profile x" },
		{ "analyze profile 'x'", "error 1064" },
		{ "analyze profile from 'x', 0, 1", "error 1235" },
		{ "show profilelist limit 5", "show db= name= like= where=0 limit=5" },
		{ "kill 5", "kill 5" },
		{ "kill query 5", "kill query 5" },
		{ "kill x", "error 1064" },
	};
	check(cases, ARRAY_LEN(cases));
}

static void queries_with_a_name(void **state)
{
	(void)state;
	static const struct parse_case cases[] = {
		{ "drop view if exists d.v", "drop_view d.v if" },
		{ "alter table d.t rename u", "alter_table d.t to u" },
		{ "alter table t swap with `u`;", "alter_table t with u" },
		{ "create view v as select 1 ;\n", "create_view v [select 1]" },
		{ "create or replace view d.v (a comment 'x', b) comment 'c' as with q as (select "
		  "1) select * from q",
		  "create_view d.v columns=a,b [with q as (select 1) select * from q] comment=c "
		  "replace=1" },
		{ "alter view v as (select 1)", "create_view v [(select 1)] replace=2" },
		{ "create view v select 1", "error 1064" },
		{ "create view v as drop table t", "error 1064" },
		{ "create table t distributed by hash(a) as select 1 a",
		  "create_table t keys= dist=a as [select 1 a] buckets=0 {}" },
		{ "create table t (a, b) as select 1, 2",
		  "create_table t keys= dist= names=a,b as [select 1, 2] buckets=0 {}" },
		{ "create table t (a int) as select 1", "error 1064 CREATE TABLE ... AS takes" },
	};
	check(cases, ARRAY_LEN(cases));
}

static void other_columns(void **state)
{
	(void)state;
	static const struct parse_case cases[] = {
		{ "alter table t add column a int default '1' after b, drop column c",
		  "alter_table t "
		  "[{\"after\":\"b\",\"column\":{\"declared\":\"int\",\"default\":\"1\","
		  "\"key\":false,\"name\":\"a\",\"nullable\":true,\"type\":\"INTEGER\"},\"do\":"
		  "\"add\"},"
		  "{\"column\":\"c\",\"do\":\"drop\"}]" },
		{ "alter table t add column (a date not null comment 'x' first)",
		  "alter_table t "
		  "[{\"column\":{\"comment\":\"x\",\"declared\":\"date\",\"key\":false,"
		  "\"name\":\"a\",\"nullable\":false,\"type\":\"DATE\"},\"do\":\"add\",\"first\":"
		  "true}]" },
		{ "alter table t rename column a to b, rename column b c",
		  "alter_table t [{\"column\":\"a\",\"do\":\"rename\",\"to\":\"b\"},"
		  "{\"column\":\"b\",\"do\":\"rename\",\"to\":\"c\"}]" },
		{ "alter table t modify column a comment 'x';",
		  "alter_table t [{\"column\":\"a\",\"comment\":\"x\",\"do\":\"comment\"}]" },
		{ "alter table t set ('a' = 'b')",
		  "alter_table t [{\"do\":\"set\",\"properties\":{\"a\":\"b\"}}]" },
		{ "alter table t comment = 'c'", "alter_table t comment=c" },
		{ "alter table t add column a", "error 1064" },
		{ "alter table t add column (a int", "error 1064" },
		{ "alter table t add column a int b", "error 1064" },
		{ "alter table t drop column a, rename u", "error 1064" },
		{ "alter table t", "error 1064" },
		{ "alter table t drop a", "error 1235" },
	};
	check(cases, ARRAY_LEN(cases));
}

static void types_with_parts(void **state)
{
	(void)state;
	static const struct parse_case cases[] = {
		{ "create table t (a array<map<int, json>>)",
		  "create_table t a:MAP(INTEGER, VARCHAR)[]/array<map<int,json>> keys= dist= "
		  "buckets=0 {}" },
		{ "create table t (a array<struct<b int>>)",
		  "create_table t a:STRUCT(\"b\" INTEGER)[]/array<struct<b int>> keys= dist= "
		  "buckets=0 {}" },
	};
	check(cases, ARRAY_LEN(cases));
}

static void materialized_views(void **state)
{
	(void)state;
	static const struct parse_case cases[] = {
		{ "create materialized view if not exists d.v refresh async as select 1",
		  "create_table d.v if keys= dist= as [select 1] refresh=ASYNC buckets=0 {}" },
		{ "create materialized view v (a, b comment 'x') distributed by hash(a) refresh "
		  "deferred manual properties ('replication_num' = '1') as select 1, 2",
		  "create_table v keys= dist=a names=a,b as [select 1, 2] refresh=MANUAL later "
		  "buckets=0 {\"replication_num\":\"1\"}" },
		{ "create materialized view v refresh async start('2026-01-01 00:00:00') "
		  "every(interval 2 hour) as select 1",
		  "create_table v keys= dist= as [select 1] refresh=EVERY 7200 buckets=0 "
		  "{\"roost.mv_start\":\"2026-01-01 00:00:00\",\"roost.mv_unit\":\"HOUR\"}" },
		{ "create materialized view v refresh async every(interval 2 fortnight) as select "
		  "1",
		  "error 1064" },
		{ "create materialized view v refresh daily as select 1", "error 1064" },
		{ "create materialized view v refresh manual", "error 1064" },
		{ "create materialized view v as select 1",
		  "create_table v keys= dist= as [select 1] refresh=SYNC buckets=0 {}" },
		{ "create table t refresh async as select 1", "error 1064" },
		{ "drop materialized view if exists v", "drop_table v if" },
		{ "refresh materialized view d.v force with sync mode", "refresh d.v force" },
		{ "refresh materialized view v partition start ('a') end ('b')", "refresh v" },
		{ "refresh table t", "error 1064" },
	};
	check(cases, ARRAY_LEN(cases));
}

static void definitions(void **state)
{
	(void)state;
	static const struct parse_case cases[] = {
		{ "create database if not exists d", "create_database d if" },
		{ "create schema d default character set utf8mb4", "create_database d" },
		{ "create database d e", "error 1064" },
		{ "drop database if exists d force", "drop_database d if force" },
		{ "drop table d.t", "drop_table d.t" },
		{ "drop table a, b", "error 1235" },
		{ "truncate table t", "truncate_table t" },
		{ "create warehouse w", "workload w" },
		{ "create warehouse if not exists default_warehouse",
		  "workload default_warehouse" },
		{ "create table t (a int)",
		  "create_table t a:INTEGER/int keys=a dist= buckets=0 {}" },
		{ "CREATE TABLE IF NOT EXISTS `d`.`t` (k BIGINT NOT NULL COMMENT 'it''s', v "
		  "VARCHAR(20) "
		  "DEFAULT 'x', p decimal(10, 2) NULL DEFAULT -1.5, ts datetime default "
		  "current_timestamp, "
		  "s string) ENGINE=OLAP DUPLICATE KEY(k, `v`) COMMENT \"c\" DISTRIBUTED BY "
		  "HASH(k) BUCKETS 4 "
		  "ORDER BY (v) PROPERTIES (\"replication_num\" = \"1\", 'compression'=\"LZ4\");",
		  "create_table d.t if k:BIGINT/bigint! v:VARCHAR/varchar(20)=x "
		  "p:DECIMAL(10,2)/decimal(10,2)=-1.5 ts:TIMESTAMP/datetime=CURRENT_TIMESTAMP "
		  "s:VARCHAR/string keys=k,v dist=k buckets=4 "
		  "{\"compression\":\"LZ4\",\"replication_num\":\"1\"}" },
		{ "create table t (a boolean, b tinyint(4), c smallint, d largeint, e float, f "
		  "double, g date, "
		  "h char(3), i varbinary, j bool) distributed by random buckets 2",
		  "create_table t a:BOOLEAN/boolean b:TINYINT/tinyint c:SMALLINT/smallint "
		  "d:HUGEINT/largeint e:FLOAT/float f:DOUBLE/double g:DATE/date h:VARCHAR/char(3) "
		  "i:BLOB/varbinary j:BOOLEAN/boolean keys=a,b,c dist= buckets=2 {}" },
		{ "create table t (s varchar(5), a int)",
		  "create_table t s:VARCHAR/varchar(5) a:INTEGER/int keys=s dist= buckets=0 {}" },
		{ "create table t (d double, a int)",
		  "create_table t d:DOUBLE/double a:INTEGER/int keys= dist= buckets=0 {}" },
		{ "create table t", "error 1064" },
		{ "create table t ()", "error 1064" },
		{ "create table t (a)", "error 1064" },
		{ "create table t (a int, A bigint)", "error 1060 Duplicate column name 'A'" },
		{ "create table t (a text2)",
		  "error 1064 Getting syntax error at line 1, column 18" },
		{ "create table t (a variant)", "error 1235 the type VARIANT" },
		{ "create table t (a int unsigned)", "error 1235 UNSIGNED" },
		{ "create table t (a int auto_increment)",
		  "error 1064 The AUTO_INCREMENT column must be BIGINT" },
		{ "create table t (a int, b bigint sum) aggregate key(a)",
		  "create_table t a:INTEGER/int b:BIGINT/bigint keys=a dist=a buckets=0 {}" },
		{ "create table t (a decimal(77,2))", "error 1064" },
		{ "create table t (a decimal(5,6))", "error 1064" },
		{ "create table t (a int, primary key (a)) distributed by hash(a)",
		  "create_table t a:INTEGER/int! keys=a dist=a buckets=0 {}" },
		{ "create table t (a int) partition by range(a) (partition p values (1))",
		  "error 1064" },
		{ "create table t (a int) engine=hive", "error 1235 ENGINE" },
		{ "create table t (a int) distributed by hash(b)",
		  "error 1064 Distribution column 'b'" },
		{ "create table t (a int, b int) duplicate key(b)",
		  "error 1064 Key columns should be" },
		{ "create table t (a double) duplicate key(a)",
		  "error 1064 Invalid data type of key" },
		{ "create table t (a int) distributed by hash(a) buckets 0", "error 1064" },
		{ "create table t (a int) distributed by hash(a) buckets 100000", "error 1064" },
		{ "create table t (a int) properties (a=b)", "error 1064" },
		{ "create table t like d.u", "create_table t to u" },
		{ "create external table t (a int)", "error 1235 CREATE EXTERNAL" },
	};
	check(cases, ARRAY_LEN(cases));
}

static void assignments(void **state)
{
	(void)state;
	static const struct parse_case cases[] = {
		{ "set a = 1, global b = 'x', @@session.c := on, @@global.d = default, @u = @@e",
		  "set 0/0:a=0:1 0/1:b=0:x 0/0:c=0:on 0/1:d=2:default 1/0:u=5:@@e" },
		{ "SET NAMES utf8mb4 COLLATE utf8mb4_general_ci", "set 3/0:=0:utf8mb4" },
		{ "set character set 'utf8'", "set 3/0:=0:utf8" },
		{ "SET character_set_results = NULL", "set 0/0:character_set_results=1:NULL" },
		{ "set password = password('x')", "set 2/0:=0:x" },
		{ "set password for root@'%' = '*AA'", "set 2/0:root=0:*AA#" },
		{ "set password for 'root' = PASSWORD('y')", "set 2/0:root=0:y" },
		{ "set sql_mode = concat(@@sql_mode, 'x'), b = 1",
		  "set 0/0:sql_mode=5:concat(@@sql_mode, 'x') 0/0:b=0:1" },
		{ "set @a = (1, 2), @b = -c, @c = on", "set 1/0:a=5:(1, 2) 1/0:b=5:-c 1/0:c=0:on" },
		{ "set a = ", "error 1064" },
		{ "set a = , b = 1", "error 1064" },
		{ "set a", "error 1064" },
		{ "set a = -5", "set 0/0:a=0:-5" },
		{ "set session transaction isolation level read committed", "set" },
		{ "set property for u 'a' = '1'", "error 1235 SET PROPERTY" },
		{ "set catalog default_catalog", "use" },
	};
	check(cases, ARRAY_LEN(cases));
}

static void administration(void **state)
{
	(void)state;
	static const struct parse_case cases[] = {
		{ "ALTER SYSTEM ADD BACKEND \"h:9050\"", "alter_system 0/0:h:9050" },
		{ "alter system add compute node 'a.b.c:9050', \"[::1]:9051\" into warehouse "
		  "default_warehouse",
		  "alter_system 0/1:a.b.c:9050 0/1:::1:9051" },
		{ "ALTER SYSTEM DROP COMPUTE NODE \"h:9050\" FROM WAREHOUSE default_warehouse",
		  "alter_system 1/1:h:9050" },
		{ "alter system drop backend 'h:1' force", "alter_system force 1/0:h:1" },
		{ "alter system decommission backend 'h:1'", "alter_system 2/0:h:1" },
		{ "cancel decommission backend 'h:1', 'i:2'", "alter_system 3/0:h:1 3/0:i:2" },
		{ "alter system add backend 'h'", "error 1064 Invalid host port: 'h'" },
		{ "alter system add backend 'root@h:9050'",
		  "error 1064 Invalid host port: 'root@h:9050'" },
		{ "alter system add compute node 'http://h:9050'",
		  "error 1064 Invalid host port: 'http://h:9050'" },
		{ "alter system add compute node 'h h:9050'",
		  "error 1064 Invalid host port: 'h h:9050'" },
		{ "alter system drop compute node '-h:9050'",
		  "error 1064 Invalid host port: '-h:9050'" },
		{ "alter system add backend 'h:0'", "error 1064" },
		{ "alter system add backend 'h:70000'", "error 1064" },
		{ "alter system add backend '::1:9050'", "error 1064" },
		{ "alter system add backend ':9050'", "error 1064" },
		{ "alter system add backend h:9050", "error 1064" },
		{ "alter system add backend", "error 1064" },
		{ "alter system decommission follower 'h:9010'", "error 1064" },
		{ "alter system add observer 'h'", "error 1064 Invalid host port: 'h'" },
		{ "alter system drop compute node 'h:1' from warehouse w", "alter_system 1/1:h:1" },
		{ "alter system decommission compute node 'h:1'", "error 1235" },
		{ "show databases like 'a%'", "show db= name= like=a% where=0 limit=-1" },
		{ "SHOW FULL TABLES FROM `d` WHERE table_type != 'VIEW'",
		  "show full db=d name= like= where=1 limit=-1" },
		{ "show full columns from t from d like '%'",
		  "show full db=d name=t like=% where=0 limit=-1" },
		{ "show create table d.t", "show db=d name=t like= where=0 limit=-1" },
		{ "show global variables where variable_name = 'a' or variable_name in ('b', 'c') "
		  "and not "
		  "(value is null)",
		  "show db= name= like= where=1 limit=-1" },
		{ "show load from d limit 5", "show db=d name= like= where=0 limit=5" },
		{ "show columns", "error 1064" },
		{ "show variables where a", "error 1064" },
		{ "show frobs", "error 1235 SHOW frobs" },
		{ "show", "error 1064" },
		{ "show tables from d x", "error 1064" },
	};
	check(cases, ARRAY_LEN(cases));
}

static void likes(void **state)
{
	(void)state;
	static const struct {
		const char *text, *pattern;
		bool want;
	} cases[] = {
		{ "abc", "abc", true },
		{ "abc", "ABC", true },
		{ "abc", "a%", true },
		{ "abc", "%c", true },
		{ "abc", "%b%", true },
		{ "abc", "a_c", true },
		{ "abc", "_", false },
		{ "abc", "", false },
		{ "", "", true },
		{ "", "%", true },
		{ "a_c", "a\\_c", true },
		{ "abc", "a\\_c", false },
		{ "aXbXc", "a%b%c", true },
		{ "aaab", "%aab", true },
		{ "abc", "a%d", false },
		{ "100%", "100\\%", true },
		{ "1000", "100\\%", false },
		{ "mississippi", "%iss%ip%", true },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		if (sql_like(str_of(cases[i].text), str_of(cases[i].pattern)) != cases[i].want)
			fail_msg("'%s' LIKE '%s'", cases[i].text, cases[i].pattern);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(queries_and_inserts),
		cmocka_unit_test(queries_with_a_name),
		cmocka_unit_test(other_columns),
		cmocka_unit_test(materialized_views),
		cmocka_unit_test(definitions),
		cmocka_unit_test(types_with_parts),
		cmocka_unit_test(assignments),
		cmocka_unit_test(administration),
		cmocka_unit_test(likes),
	};
	return cmocka_run_group_tests_name("engine/sql/statement", tests, NULL, NULL);
}
