#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/parser/grammar/statement.h"
#include "lib/data/json.h"

static void put_names(struct buf *b, const char *words, const sql_names *names)
{
	for (size_t i = 0; i < names->n; i++)
		(void)buf_addf(b, "%s%s", i ? "," : words, names->v[i]);
}

/* The statement in short, or its error. */
static char *parsed(const char *sql)
{
	_cleanup_(sql_statement_freep) struct sql_statement *st = NULL;
	struct err err = ERR_INIT;
	struct buf b = BUF_INIT(65536);
	if (sql_statement_parse(str_of(sql), "d", &st, &err) < 0)
		return xasprintf("error %d %s", sql_err_no(err.code), err.msg);
	const struct sql_rights *r = st->rights;
	if (!r)
		return xstrdup("no rights");
	(void)buf_addf(&b, "%d%s%s%s", r->does, r->exists ? " exists" : "", r->take ? " take" : "",
	               r->to_roles ? " role" : "");
	put_names(&b, " to=", &r->names);
	if (r->which || r->does != SQL_GRANT)
		put_names(&b, " roles=", &r->roles);
	if (r->which)
		(void)buf_addf(&b, " which=%d", r->which);
	if (r->password)
		(void)buf_addf(&b, " %s=%s", r->hashed ? "hash" : "password", r->password);
	if (r->does == SQL_GRANT) {
		autofree char *rights = data_json_text(r->rights);
		(void)buf_addf(&b, " %s", rights);
	}
	return buf_take(&b);
}

static void rights_are_read(void **state)
{
	(void)state;
	static const struct {
		const char *sql, *want;
	} cases[] = {
		{ "create user if not exists 'ann'@'%' identified by 'it''s' default role a, 'b'",
		  "0 exists to=ann roles=a,b password=it's" },
		{ "create user ann", "0 to=ann which=3" },
		{ "create user ann identified with mysql_native_password as '*AB'",
		  "0 to=ann which=3 hash=*AB" },
		{ "create user ann@'10.%'", "0 to=ann'@'10.% which=3" },
		{ "create user ann identified with authentication_ldap_simple",
		  "error 1235 Authentication other than by password" },
		{ "alter user ann default role none", "1 to=ann which=2" },
		{ "drop user if exists ann", "2 exists to=ann" },
		{ "create role a, b comment 'x'", "3 to=a,b" },
		{ "grant select, create materialized view on t to ann",
		  "5 to=ann [{\"may\":[\"select\",\"create materialized "
		  "view\"],\"name\":\"t\",\"option\":false}]" },
		{ "grant select on d.* to role a with grant option",
		  "5 role to=a "
		  "[{\"db\":\"d\",\"may\":[\"select\"],\"on\":\"TABLE\",\"option\":true}]" },
		{ "revoke SELECT_PRIV on *.* from user ann@'%'",
		  "5 take to=ann [{\"may\":[\"SELECT\"],\"on\":\"TABLE\",\"option\":false}]" },
		{ "grant drop on all views in database d, e to ann",
		  "5 to=ann "
		  "[{\"db\":\"d\",\"may\":[\"drop\"],\"on\":\"VIEW\",\"option\":false},{\"db\":"
		  "\"e\",\"may\":[\"drop\"],\"on\":\"VIEW\",\"option\":false}]" },
		{ "grant all on user root to ann", "5 to=ann "
		                                   "[{\"may\":[\"IMPERSONATE\"],\"name\":\"root\","
		                                   "\"on\":\"USER\",\"option\":false}]" },
		{ "grant operate on system to ann",
		  "5 to=ann [{\"may\":[\"operate\"],\"on\":\"SYSTEM\",\"option\":false}]" },
		{ "grant select on information_schema.tables to ann", "5 to=ann []" },
		{ "grant fly on t to ann", "error 1235 The privilege fly" },
		{ "grant usage on function f(int) to ann",
		  "error 1235 A privilege on a single function" },
		{ "grant select on t", "error 1064" },
		{ "grant 'a', b to role c", "6 role to=c roles=a,b" },
		{ "revoke a from ann", "6 take to=ann roles=a" },
		{ "set role all", "7 which=1" },
		{ "set default role a to ann, bob", "8 to=ann,bob roles=a" },
		{ "execute as ann with no revert", "9 to=ann" },
		{ "execute as ann", "error 1064" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		autofree char *got = parsed(cases[i].sql);
		if (strncmp(cases[i].want, "error", 5) == 0
		            ? strncmp(got, cases[i].want, strlen(cases[i].want)) != 0
		            : strcmp(got, cases[i].want) != 0)
			fail_msg("%s\n got: %s\nwant: %s", cases[i].sql, got, cases[i].want);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(rights_are_read) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
