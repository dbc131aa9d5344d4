/* Tier: not in make test-quick. */
#include "engine/executor/task/fixture.h"

static void rowsets_are_written_and_read(void **state)
{
	(void)state;
	json_t *target = json_pack("[{s:s, s:s, s:b}, {s:s, s:s}]", "name", "k", "type", "BIGINT",
	                           "nullable", 0, "name", "v", "type", "VARCHAR");
	json_t *output = json_pack("{s:s, s:s, s:s, s:o, s:[s], s:[s], s:i}", "kind", "tablets",
	                           "dir", dir, "prefix", "r", "columns", target, "distribution",
	                           "k", "sort", "k", "buckets", 4);
	_cleanup_json_ json_t *keep = json_deep_copy(output);
	_cleanup_json_ json_t *reply =
		run_ok("SELECT 9999 - range, 'v' || range FROM range(10000)", NULL, output);
	json_t *rowsets = data_get(reply, "rowsets");
	assert_int_equal(json_array_size(rowsets), 4);
	assert_int_equal(data_get_int(reply, "rows", 0), 10000);
	json_t *files = json_array();
	size_t i = 0;
	json_t *rowset = NULL;
	json_array_foreach(rowsets, i, rowset)
	{
		autofree char *wal = xasprintf("%s.wal", data_get_str(rowset, "path"));
		assert_false(fd_exists(wal));
		assert_int_equal(strlen(data_get_str(rowset, "crc")), 8);
		assert_true(data_get_int(rowset, "rows", 0) > 2000);
		(void)json_array_append_new(files, json_string(data_get_str(rowset, "path")));
	}
	expect("SELECT count(*), sum(k), count(DISTINCT v) FROM t WHERE k >= 10",
	       json_pack("[o]", input("t", "tablets", columns_kv(), json_incref(files))),
	       "9990|49994955|9990\n");
	/* Every row lies in the bucket that its hash names, in the order of the key. */
	expect("SELECT bool_and(hash(CAST(k AS VARCHAR)) % 4 = 0), bool_and(ok) FROM "
	       "(SELECT k, k > lag(k, 1, -1) OVER () AS ok FROM t)",
	       json_pack("[o]", input("t", "tablets", columns_kv(),
	                              json_pack("[O]", json_array_get(files, 0)))),
	       "1|1\n");
	json_decref(files);
	/* The same name used in one connection and a type that was widened since. */
	json_t *wider = json_pack("[{s:s, s:s}]", "name", "k", "type", "HUGEINT");
	json_t *one = json_pack("[s]", data_get_str(rowsets, "1.path"));
	_cleanup_json_ json_t *typed =
		run_ok(NULL, json_pack("[o]", input("t", "tablets", wider, one)),
	               to_exchange("wide", 1, NULL));
	assert_string_equal(data_get_str(typed, "columns.0.type"), "HUGEINT");
	expect("SELECT * FROM t",
	       json_pack("[o]", input("t", "tablets", columns_kv(), json_array())), "");
	expect_failure("SELECT NULL, 'x'", NULL, json_incref(keep), RPC_E_SQL,
	               "Column 'k' cannot be null");
	expect_failure("SELECT * FROM t",
	               json_pack("[o]", input("t", "tablets", columns_kv(),
	                                      json_pack("[s]", "/nonexistent/rowset"))),
	               to_exchange("lost", 1, NULL), RPC_E_INPUT_LOST, "/nonexistent/rowset");
}

/* A rowset of formats 1 to 11, which is a DuckDB file with the table t. The caller frees its path. */
static char *duckdb_rowset(const char *name, const char *select)
{
	char *path = xasprintf("%s/%s.duckdb", dir, name);
	autofree char *create = xasprintf("CREATE TABLE t AS %s", select);
	duckdb_database db = NULL;
	duckdb_connection connection = NULL;
	assert_int_equal(duckdb_open(path, &db), DuckDBSuccess);
	assert_int_equal(duckdb_connect(db, &connection), DuckDBSuccess);
	assert_int_equal(duckdb_query(connection, create, NULL), DuckDBSuccess);
	duckdb_disconnect(&connection);
	duckdb_close(&db);
	return path;
}

static char *rowset_of(const char *name, int n)
{
	autofree char *sql = xasprintf("SELECT range AS k, 'v' || range AS v FROM range(%d)", n);
	return duckdb_rowset(name, sql);
}

static void damaged_rowsets_are_no_fault_of_the_statement(void **state)
{
	(void)state;
	autofree char *path = rowset_of("damaged", 100000);
	struct stat st;
	assert_int_equal(stat(path, &st), 0);
	int fd = open(path, O_WRONLY | O_CLOEXEC);
	for (off_t at = 20000; at < st.st_size; at += 100000)
		assert_int_equal(pwrite(fd, "garbage", 7, at), 7);
	assert_int_equal(close(fd), 0);
	expect_failure(
		"SELECT sum(k), max(v) FROM t",
		json_pack("[o]", input("t", "tablets", columns_kv(), json_pack("[s]", path))),
		to_exchange("x", 1, NULL), RPC_E_INTERNAL, "orrupt");
}

static void columns_renamed_by_their_places_are_the_inputs(void **state)
{
	(void)state;
	autofree char *path = rowset_of("places", 3); /* k, v */
	for (int i = 0; i < 3; i++) {                 /* later ones name the rowset's own table */
		json_t *turned = json_pack("[{s:s, s:s}, {s:s, s:s}]", "name", "v", "type",
		                           "VARCHAR", "name", "k", "type", "BIGINT");
		expect("SELECT x.b AS o FROM t AS x(a, b) ORDER BY 1",
		       json_pack("[o]", input("t", "tablets", turned, json_pack("[s]", path))),
		       "0\n1\n2\n");
	}
}

static void deleted_rowsets_are_let_go(void **state)
{
	enum { GONE = 40 };
	(void)state;
	autofree char *path = rowset_of("gone", 10);
	size_t before = duck_attach_count(duck->attach);
	for (int i = 0; i < GONE; i++) { /* each use is another file at the same path */
		autofree char *next = rowset_of("next", 10 + i);
		assert_int_equal(rename(next, path), 0);
		autofree char *rows = xasprintf("%d\n", 10 + i);
		expect("SELECT count(*) FROM t",
		       json_pack("[o]",
		                 input("t", "tablets", columns_kv(), json_pack("[s]", path))),
		       rows);
	}
	assert_true(duck_attach_count(duck->attach) < before + GONE / 2);
}

static void objects_are_written_and_read(void **state)
{
	(void)state;
	json_t *output =
		json_pack("{s:s, s:s, s:s, s:o, s:i}", "kind", "objects", "dir", dir, "prefix",
	                  "obj-", "columns", columns_kv(), "rows_per_object", 4000);
	_cleanup_json_ json_t *reply =
		run_ok("SELECT range, 'v' || range FROM range(10000)", NULL, output);
	_cleanup_json_ json_t *objects = json_array();
	DATA_EACH(object, data_get(reply, "objects"))
		json_array_append(objects, json_object_get(object, "path"));
	assert_int_equal(data_get_int(reply, "rows", 0), 10000);
	assert_true(json_array_size(objects) >= 3);
	expect("SELECT count(*), sum(k) FROM o",
	       json_pack("[o]", input("o", "objects", columns_kv(), json_incref(objects))),
	       "10000|49995000\n");
	expect("SELECT count(*) FROM o",
	       json_pack("[o]", input("o", "objects", columns_kv(), json_array())), "0\n");
}

/* The first rows of two large rowsets; whether the key was looked for first. */
static bool top(const char *key, const char *where, bool down, int limit, const json_t *files,
                const char *rows)
{
	static const char from[] = "i0 AS t1(c1, c2)";
	struct duck_task t = { 0 };
	autofree char *head = xasprintf("SELECT %s AS o0, c1 AS o1 FROM ", key);
	autofree char *sql = xasprintf("%s%s%s ORDER BY %s %s LIMIT %d", head, from, where, key,
	                               down ? "DESC NULLS LAST" : "ASC NULLS FIRST", limit);
	int at = (int)strlen(head), end = at + (int)strlen(from);
	json_t *form = json_pack(
		"{s:s, s:b, s:b, s:{s:{s:[i,i], s:o*}}, s:{s:s, s:s, s:b, s:b, s:i}}", "order",
		"sorted", "plain", 1, "limit", 1, "inputs", "i0", "from", at, end, "end",
		*where ? json_integer(end + (int)strlen(where)) : NULL, "top", "input", "i0", "key",
		key, "descending", down, "nulls_first", !down, "rows", limit);
	_cleanup_json_ json_t *request =
		json_pack("{s:s, s:o, s:[o], s:o}", "sql", sql, "form", form, "inputs",
	                  input("i0", "tablets", columns_kv(), json_deep_copy(files)), "output",
	                  to_exchange("top", 1, NULL));
	_cleanup_json_ json_t *reply = duck_task_run(duck, &t, request);
	bool found = t.fragment && strstr(t.fragment, "= '") != NULL;
	duck_task_close(&t);
	if (!data_get_bool(reply, "ok", false))
		fail_msg("%s", data_get_str(reply, "error.message"));
	autofree char *text = text_of("top");
	assert_string_equal(text, rows);
	return found;
}

static void first_rows_are_found_by_their_key(void **state)
{
	(void)state;
	/* Keys 0 to 399,999 and 1,000 NULLs, each with a text that does not compress. Small inputs are not searched. */
	_cleanup_json_ json_t *files = json_array();
	for (int i = 0; i < 2; i++) {
		autofree char *sql =
			xasprintf("SELECT CASE WHEN range < 400000 THEN range END AS k, "
		                  "md5(CAST(range AS VARCHAR)) AS v, md5(v) AS padding "
		                  "FROM range(%d, 401000, 2)",
		                  i);
		autofree char *path = duckdb_rowset(i ? "odd" : "even", sql);
		json_array_append_new(files, json_string(path));
	}
	assert_true(top("c1", "", true, 3, files, "399999|399999\n399998|399998\n399997|399997\n"));
	assert_true(top("c1", " WHERE ((c1 % 1000) = 7) AND (c2 <> 'random; SELECT LIMIT 5')", true,
	                2, files, "399007|399007\n398007|398007\n"));
	/* NULLs come first, or there are fewer rows than wanted: as it is. */
	assert_false(top("c1", "", false, 2, files, "~|~\n~|~\n"));
	assert_false(top("c1", " WHERE (c1 < 2)", false, 5, files, "0|0\n1|1\n"));
	assert_true(top("c2", "", false, 1, files, "00003e3b9e5336685200ae85d21b4f5e|5329\n"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(rowsets_are_written_and_read),
		cmocka_unit_test(damaged_rowsets_are_no_fault_of_the_statement),
		cmocka_unit_test(columns_renamed_by_their_places_are_the_inputs),
		cmocka_unit_test(deleted_rowsets_are_let_go),
		cmocka_unit_test(objects_are_written_and_read),

		cmocka_unit_test(first_rows_are_found_by_their_key),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
