#include "engine/executor/task/fixture.h"
#include "engine/common/rowset/routes.h"

/* JSON written with ' for ". */
static json_t *json_of(const char *text)
{
	autofree char *quoted = xstrdup(text);
	for (char *c = quoted; *c; c++)
		*c = (char)(*c == '\'' ? '"' : *c);
	json_t *j = json_loads(quoted, 0, NULL);
	if (!j)
		print_error("%s\n", text);
	assert_non_null(j);
	return j;
}

/* One rowset or object of these rows; more: what its OUTPUT has beside. */
static char *piece_of(const char *kind, const char *rows, const char *columns, const char *more)
{
	static int n;
	autofree char *prefix = xasprintf("m%d-", n++);
	json_t *output = json_pack("{s:s, s:s, s:s, s:o, s:[s], s:i, s:i}", "kind", kind, "dir",
	                           dir, "prefix", prefix, "columns", json_of(columns),
	                           "distribution", "k", "buckets", 1, "rows_per_object", 1000000);
	_cleanup_json_ json_t *beside = json_of(more);
	json_object_update(output, beside);
	_cleanup_json_ json_t *reply = run_ok(rows, NULL, output);
	const char *path = data_get_str(reply, "rowsets.0.path");
	return xstrdup(path ? path : data_get_str(reply, "objects.0.path"));
}

#define KV "[{'name':'k','type':'INTEGER'},{'name':'v','type':'VARCHAR'}]"
#define KV_OP                                                                                  \
	"[{'name':'k','type':'INTEGER'},{'name':'v','type':'VARCHAR'},{'name':'__op','type':'" \
	"TINYINT'}]"
#define LAST "{'merge':{'keys':['k']}}"

/* What the pieces give; merge: of the input. */
static void expect_merged(const char *kind, char *const *paths, size_t n, size_t deletes,
                          const char *merge, const char *columns, const char *sql, const char *rows)
{
	json_t *files = json_array();
	for (size_t i = 0; i < n; i++)
		json_array_append_new(files, json_pack("{s:s, s:i, s:b}", "path", paths[i], "group",
		                                       i < n ? 1 : 2, "deletes", i == deletes));
	json_t *in = input("t", kind, json_of(columns), files);
	json_object_set_new(in, "merge", json_of(merge));
	expect(sql, json_pack("[o]", in), rows);
}

static void the_last_row_of_a_key_wins(void **state)
{
	static const char *const kinds[] = { "tablets", "objects" };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		char *paths[8];
		paths[0] = piece_of(kinds[i],
		                    "SELECT 1, 'a' UNION ALL SELECT 2, 'b' UNION ALL SELECT 3, 'c' "
		                    "UNION ALL SELECT 1, 'again'",
		                    KV, LAST);
		paths[1] = piece_of(kinds[i], "SELECT 2, 'B'", KV, LAST);
		paths[2] = piece_of(kinds[i], "SELECT 3, 'x', 1 UNION ALL SELECT 4, 'd', 0", KV_OP,
		                    LAST);
		expect_merged(kinds[i], paths, 1, 9, "{'seen':2,'keys':['k']}", KV,
		              "SELECT * FROM t ORDER BY k", "1|again\n2|b\n3|c\n");
		expect_merged(kinds[i], paths, 3, 2, "{'seen':2,'keys':['k']}", KV,
		              "SELECT * FROM t ORDER BY k", "1|again\n2|B\n4|d\n");
		expect_merged(kinds[i], paths, 3, 2, "{'seen':1,'keys':['k']}",
		              "[{'name':'v','type':'VARCHAR'},{'name':'k','type':'INTEGER'}]",
		              "SELECT v FROM t WHERE v < 'b' ORDER BY v", "B\nagain\n");
		/* Keys that go stay told while only the newer pieces are put together. */
		expect_merged(kinds[i], paths + 1, 2, 1, "{'seen':3,'keys':['k'],'keep':true}",
		              KV_OP, "SELECT * FROM t ORDER BY k", "2|B|0\n3|x|1\n4|d|0\n");
		for (size_t k = 3; k < 8; k++) {
			autofree char *rows = xasprintf(
				"SELECT 1, 'n%zu' UNION ALL SELECT %zu, 'own'", k, 10 + k);
			paths[k] = piece_of(kinds[i], rows, KV, LAST);
		}
		expect_merged(kinds[i], paths, 8, 2, "{'seen':2,'keys':['k']}", KV,
		              "SELECT * FROM t WHERE k < 14 ORDER BY k",
		              "1|n7\n2|B\n4|d\n13|own\n");
		for (size_t k = 0; k < 8; k++)
			free(paths[k]);
	}
}

static void values_of_a_key_become_one(void **state)
{
	static const char columns[] =
		"[{'name':'k','type':'INTEGER'},{'name':'s','type':'BIGINT'},{'name':'lo','type':"
		"'INTEGER'},{'name':'hi','type':'INTEGER'},{'name':'r','type':'VARCHAR'},{'name':'"
		"n',"
		"'type':'VARCHAR'}]";
#define HOW "'how':{'s':'SUM','lo':'MIN','hi':'MAX','r':'REPLACE','n':'REPLACE_IF_NOT_NULL'}"
	(void)state;
	char *paths[2];
	paths[0] = piece_of("tablets",
	                    "SELECT 1, 5, 5, 5, 'a', 'a' UNION ALL SELECT 1, 6, 6, 6, NULL, NULL "
	                    "UNION ALL SELECT 2, 1, 1, 1, 'x', 'x'",
	                    columns, "{'merge':{'keys':['k']," HOW "}}");
	paths[1] = piece_of("tablets", "SELECT 1, 1, 1, 1, 'z', NULL", columns,
	                    "{'merge':{'keys':['k']," HOW "}}");
	expect_merged("tablets", paths, 1, 9, "{'seen':6,'keys':['k']," HOW "}", columns,
	              "SELECT * FROM t ORDER BY k", "1|11|5|6|~|a\n2|1|1|1|x|x\n");
	expect_merged("tablets", paths, 2, 9, "{'seen':6,'keys':['k']," HOW "}", columns,
	              "SELECT * FROM t ORDER BY k", "1|12|1|6|z|a\n2|1|1|1|x|x\n");
	free(paths[0]);
	free(paths[1]);
}

/* Of a column that came later, one that had another name, and one that had other types. */
static void older_rowsets_have_the_columns_of_today(void **state)
{
	static const char *const kinds[] = { "tablets", "objects" };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		autofree char *old = piece_of(kinds[i], "SELECT 1, '7'", KV, "{}");
		autofree char *now = piece_of(kinds[i], "SELECT 2, 'b'", KV, "{}");
		json_t *in = input("t", kinds[i],
		                   json_of("[{'name':'v','type':'VARCHAR'},{'name':'k','type':"
		                           "'INTEGER'}]"),
		                   json_pack("[{s:s, s:s}, s]", "path", old, "form", "0", now));
		json_object_set_new(in, "forms",
		                    json_of("{'0':[{'fill':'1.50','types':['DECIMAL(6,1)']},"
		                            "{'name':'v','types':['VARCHAR','BIGINT']}]}"));
		expect("SELECT * FROM t ORDER BY k", json_pack("[o]", in), "b|2\n1.5|7\n");
	}
}

static void a_string_that_did_not_convert_survives_the_change_back(void **state)
{
	(void)state;
	autofree char *old = piece_of("tablets", "VALUES (1, '007'), (2, 'none')", KV, "{}");
	json_t *in = input("t", "tablets", json_of(KV),
	                   json_pack("[{s:s, s:s}]", "path", old, "form", "0"));
	json_object_set_new(in, "forms",
	                    json_of("{'0':[{'name':'k','types':['INTEGER']},"
	                            "{'name':'v','types':['VARCHAR','INTEGER','BIGINT']}]}"));
	expect("SELECT * FROM t ORDER BY k", json_pack("[o]", in), "1|7\n2|none\n");
}

static void rows_are_parted(void **state)
{
	static const char *const kinds[] = { "tablets", "objects" };
	static const char day[] = "[{'name':'k','type':'INTEGER'},{'name':'d','type':'DATE'}]";
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		json_t *output = json_pack("{s:s, s:s, s:s, s:o, s:[s], s:i, s:i, s:o}", "kind",
		                           kinds[i], "dir", dir, "prefix", "parts", "columns",
		                           json_of(day), "distribution", "k", "buckets", 1,
		                           "rows_per_object", 1000, "partitions",
		                           json_of("{'by':{'columns':[{'name':'d','unit':'month'}],"
		                                   "'auto':true},'list':[]}"));
		_cleanup_json_ json_t *explicit = json_deep_copy(output);
		_cleanup_json_ json_t *reply =
			run_ok("SELECT range, DATE '2024-01-30' + range::INTEGER FROM range(4)",
		               NULL, output);
		const json_t *pieces = json_object_get(reply, i ? "objects" : "rowsets");
		assert_int_equal(json_array_size(pieces), 2);
		assert_string_equal(data_get_str(pieces, "0.partition.0"), "2024-01-01");
		assert_string_equal(data_get_str(pieces, "1.partition.0"), "2024-02-01");
		assert_int_equal(data_get_int(pieces, "1.rows", 0), 2);
		_cleanup_buf_ struct buf routes = BUF_INIT(1024);
		rowset_route_add(&routes, 5, "a", (const char *[]){ NULL, "2024-02-01" }, 0);
		rowset_route_add(&routes, 6, "b", (const char *[]){ "2024-02-01", "2024-02-02" },
		                 0);
		json_object_set_new(explicit, "partitions",
		                    json_pack("{s:o, s:s}", "by",
		                              json_of("{'columns':[{'name':'d'}],'auto':false}"),
		                              "routes", buf_cstr(&routes)));
		_cleanup_json_ json_t *ranges =
			run_ok("SELECT 1, NULL::DATE UNION ALL SELECT 2, DATE '2024-02-01'", NULL,
		               json_incref(explicit));
		pieces = json_object_get(ranges, i ? "objects" : "rowsets");
		assert_int_equal(data_get_int(pieces, "0.partition", 0), 5);
		assert_int_equal(data_get_int(pieces, "1.partition", 0), 6);
		expect_failure("SELECT 1, DATE '2024-02-02'", NULL, json_incref(explicit),
		               RPC_E_SQL, "out of partition ranges");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_last_row_of_a_key_wins),
		cmocka_unit_test(values_of_a_key_become_one),
		cmocka_unit_test(older_rowsets_have_the_columns_of_today),
		cmocka_unit_test(a_string_that_did_not_convert_survives_the_change_back),
		cmocka_unit_test(rows_are_parted),
	};
	return cmocka_run_group_tests_name("engine/executor/input/merge", tests, setup, teardown);
}
