#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/parser/dialect/redact.h"
#include "lib/base/mem.h"

static void secrets_are_masked(void **state)
{
	(void)state;
	/* The statement, and a part that must remain. */
	static const char *const cases[][2] = {
		{ "CREATE USER a IDENTIFIED BY 'plum' DEFAULT ROLE 'r'", "ROLE 'r'" },
		{ "ALTER USER a IDENTIFIED WITH 'native' AS \"plum\"", "'native'" },
		{ "CREATE USER a IDENTIFIED BY PASSWORD '*plum'", "USER a" },
		{ "CREATE USER a IDENTIFIED BY plum", "USER a" },
		{ "CREATE USER a IDENTIFIED BY 'plum", "USER a" },
		{ "SET PASSWORD FOR 'a'@'%' = PASSWORD('plum')", "'a'@'%'" },
		{ "set password='plum'", "set password" },
		{ "SELECT * FROM FILES('AWS.S3.Secret_Key' /**/ = 'it''s (plum') JOIN pay",
		  "JOIN pay" },
		{ "x ('a.token'='plum', \"b.credential\"=\"plum\", 'type'='rest')", "'rest'" },
		{ "x ('header.Cookie' = 'plum', 'a' = 'b')", "'b'" },
		{ "x ('header.Cookie' = 'plum)", "x (" },
		{ "x ('a' = 'b' 'azure.shared_key' 'plum')", "'b'" },
		{ "x ('a' = 'b, 'aws.s3.secret_key' = 'plum')", "x (" },
		{ "x (aws.s3.secret_key = 'plum')", "x (" },
		{ "x ('uri' = 'https://me:plum@host/')", "'uri'" },
		{ "x ('uri' = 'jdbc:mysql://host?password=plum')", "'uri'" },
		{ "x (\n-- 'aws.s3.secret_key' = 'plum',\n'a' = 'b')", "'a' = 'b'" },
		{ "PREPARE p FROM 'SELECT * FROM FILES(''secret_key'' = ''plum'')'", "PREPARE p" },
		{ "ALTER USER a IDENTIFIED BY 'plum' REPLACE 'plum2'", "REPLACE" },
		{ "CREATE USER a IDENTIFIED BY 'a' 'plum' \"plum\" DEFAULT ROLE 'r'", "ROLE 'r'" },
		{ "CREATE USER a IDENTIFIED BY ripe plum `plum` DEFAULT ROLE r", "ROLE r" },
		{ "x ('uri' = 'jdbc:mysql://host?PWD=plum')", "'uri'" },
		{ "SET PASSWORD = 'a' 'plum'", "SET PASSWORD" },
		{ "x ('a.token' = 'plum' 'b.token' = 'plum', 'type' = 'rest')", "'rest'" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf out = BUF_INIT(1024);
		const char *got = sql_redact(str_of(cases[i][0]), &out).p;
		if (strstr(got, "plum") || !strstr(got, cases[i][1]))
			fail_msg("%s", got);
		_cleanup_buf_ struct buf valid = BUF_INIT(1024), logged = BUF_INIT(1024);
		assert_string_equal(sql_redact_logged(true, str_of(cases[i][0]), &logged).p,
		                    sql_redact_valid(str_of(cases[i][0]), &valid).p);
	}
}

static void embedded_cipher_keys_are_not_logged(void **state)
{
	(void)state;
	static const char *const cases[] = {
		"PREPARE p FROM 'SELECT aes_decrypt(?, ''plum''), ''a'' FROM pay'",
		"SELECT /*+ SET_USER_VARIABLE(@a = AES_ENCRYPT('a', 'plum')) */ 1 FROM pay",
		"SELECT a -- , aes_decrypt(b, 'plum')\nFROM pay",
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf out = BUF_INIT(1024);
		const char *got = sql_redact_logged(true, str_of(cases[i]), &out).p;
		if (strstr(got, "plum") || !strstr(got, "FROM pay"))
			fail_msg("%s", got);
	}
}

static void only_harmless_properties_are_logged(void **state)
{
	(void)state;
	static const struct {
		bool valid;
		const char *sql, *kept;
	} cases[] = {
		{ true, "x PROPERTIES ('aws.s3.secert' = 'plum', 'type' = 'hive')", "'hive'" },
		{ true, "x PROPERTIES ('jdbc_uri' = 'jdbc:oracle:thin:me/plum@h')", "'jdbc_uri'" },
		{ true, "x SET ('uri' = 'https://h/?sig=plum', 'new' = 'true')", "'true'" },
		{ true, "x FROM KAFKA ('a.url' = 'me:plum@h', 'kafka_topic' = 't')", "'t'" },
		{ true, "x WITH BROKER 'b' ('pin' = 'plum')", "'b'" },
		{ true, "x LOCATION 's3://me:a/plum@b' y", " y" },
		{ true, "FILES('a' = 'plum', 'path' = 's3://b/d=1/?') WHERE ('a' = 'b')",
		  "d=1/?') WHERE ('a' = 'b')" },
		{ true, "x PROPERTIES (\n-- 'pin' = 'plum',\n'type' = 'b')", "'b'" },
		{ true, "PREPARE p FROM 'SELECT 1 FROM FILES(''pin'' = ''plum''), pay'", "pay" },
		{ false, "x PROPRETIES ('pin' = 'plum')", "'pin'" },
		{ false, "x PROPERTIES (pin = plum, 'a' 'plum', 'b': 'plum')", "'b'" },
		{ false, "x PROPERTIES ('pin' = 'plum)", "'pin'" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf out = BUF_INIT(1024);
		const char *got = sql_redact_logged(cases[i].valid, str_of(cases[i].sql), &out).p;
		if (strstr(got, "plum") || !strstr(got, cases[i].kept))
			fail_msg("%s", got);
	}
}

static void other_text_is_unchanged(void **state)
{
	(void)state;
	static const char *const cases[] = {
		"",
		"SELECT max(pay) FROM t WHERE job IN ('Secretary', 'Clerk') -- it's fine",
		"SELECT 1 FROM t WHERE j->'header.id' = 'x' AND \"header.id\" = 3",
		"SELECT password, identified FROM secret WHERE o_orderkey = '7'",
		"SELECT 1 FROM t WHERE \"order_key\" = 'x' AND t.\"key\" = 3",
		"INSERT INTO t VALUES ('token', 'http://host:80/a@b', '{\"key\": \"v\"}')",
		"SELECT 'unterminated",
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf out = BUF_INIT(1024), cut = BUF_INIT(9);
		assert_string_equal(sql_redact(str_of(cases[i]), &out).p, cases[i]);
		assert_int_equal(sql_redact(str_of(cases[i]), &cut).len, i ? 9 : 0);
	}
}

static void a_mention_is_no_credential(void **state)
{
	(void)state;
	assert_false(sql_has_credential(STR_LIT("SELECT 1 FROM u WHERE password_expired = 1 AND "
	                                        "secret_santa = 'ann' AND j->'key' = 'a'")));
	assert_true(sql_has_credential(STR_LIT("SELECT 1 FROM u WHERE `db_password` = 'plum'")));
	assert_true(sql_has_credential(STR_LIT("CREATE USER a IDENTIFIED BY 'plum'")));
	assert_true(
		sql_has_credential(STR_LIT("SELECT * FROM FILES('aws.s3.secret_key' = 'plum')")));
}

static void a_long_statement_is_masked_wherever_it_is_cut(void **state)
{
	enum { PADDING = 5000 };
	static const char *const secrets[] = { "'aws.s3.secret_key' = 'plum'",
		                               "IDENTIFIED BY 'plum'",
		                               "'jdbc:mysql://ann:plum@host/d'" };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(secrets); i++) {
		autofree char *sql =
			xasprintf("SELECT %*d, %s, %*d", PADDING, 1, secrets[i], 2 * PADDING, 2);
		_cleanup_buf_ struct buf whole = BUF_INIT(2 * strlen(sql));
		assert_null(strstr(sql_redact(str_of(sql), &whole).p, "plum"));
		for (size_t max = PADDING; max < PADDING + 2 * strlen(secrets[i]); max++) {
			_cleanup_buf_ struct buf cut = BUF_INIT(max);
			assert_true(str_eq(sql_redact(str_of(sql), &cut),
			                   (struct str){ whole.p, max }));
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(secrets_are_masked),
		                            cmocka_unit_test(embedded_cipher_keys_are_not_logged),
		                            cmocka_unit_test(only_harmless_properties_are_logged),
		                            cmocka_unit_test(other_text_is_unchanged),
		                            cmocka_unit_test(
						    a_long_statement_is_masked_wherever_it_is_cut),
		                            cmocka_unit_test(a_mention_is_no_credential) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
