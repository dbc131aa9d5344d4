/* Tier: not in make test-quick. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/catalog/state/state.h"
#include "lib/data/json.h"

static bool may(const struct meta_partitions *p, size_t partition, const char *type,
                enum meta_compare op, const char *text)
{
	return meta_partition_judge(p, partition,
	                            &(struct meta_condition){
					    .type = type, .op = op, .text = text }) != META_NO_ROW;
}

/* JSON written with ' for ". */
static json_t *json_of(const char *text)
{
	autofree char *quoted = xstrdup(text);
	struct err err = ERR_INIT;
	json_t *j = NULL;
	for (char *c = quoted; *c; c++)
		*c = (char)(*c == '\'' ? '"' : *c);
	if (data_json_parse(str_of(quoted), &j, &err) < 0)
		fail_msg("%s: %s", text, err.msg);
	return j;
}

/* A table partitioned by column c of that type; the code, and the table when it is 0. */
static int make(const char *type, const char *partitions, struct meta_table **ret)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *p = json_pack(
		"{s:s, s:s, s:[{s:s, s:s, s:s}], s:i, s:i, s:s, s:o}", "db", "d", "name", "t",
		"columns", "name", "c", "type", type, "declared", type, "buckets", 1,
		"replication_num", 1, "storage", "bucket", "partitions", json_of(partitions));
	return meta_table_decode(p, ret, &err);
}

#define RANGES                                                                             \
	"{'by':{'columns':[{'name':'C'}],'auto':false},'list':["                           \
	"{'name':'a','values':{'less':true,'to':'%s'}},{'name':'b','values':{'less':true," \
	"'to':'%s'}},{'name':'c','values':{'less':true}}]}"
#define UNITS                                                                 \
	"{'by':{'columns':[{'name':'c','unit':'%s'}],'auto':true},'list':["   \
	"{'name':'a','values':{'in':[['%s']]}},{'name':'b','values':{'in':[[" \
	"'%s']]}},{'name':'n','values':{'in':[[null]]}}]}"

static void what_may_match(void **state)
{
	(void)state;
	static const struct {
		const char *type, *form, *one, *two;
		enum meta_compare op;
		const char *value, *want; /* those that are read */
	} cases[] = {
		{ "BIGINT", RANGES, "9", "10", META_EQUAL, "9", "b" },
		{ "BIGINT", RANGES, "9", "10", META_LESS, "9", "a" },
		{ "BIGINT", RANGES, "9", "10", META_AT_MOST, "9", "ab" },
		{ "BIGINT", RANGES, "9", "10", META_MORE, "7", "abc" },
		{ "BIGINT", RANGES, "9", "10", META_MORE, "8", "bc" },
		{ "BIGINT", RANGES, "9", "10", META_AT_LEAST, "100", "c" },
		{ "BIGINT", RANGES, "9", "10", META_EQUAL, "9.5", "abc" },
		{ "DATE", RANGES, "2024-01-31", "2024-03-01", META_EQUAL, "2024-02-01", "b" },
		{ "DATE", RANGES, "2024-01-31", "2024-03-01", META_LESS, "2024-01-31 10:00:00",
		  "abc" },
		{ "TIMESTAMP", RANGES, "2024-01-31", "2024-03-01", META_LESS, "2024-01-31", "a" },
		{ "TIMESTAMP", RANGES, "2024-01-31", "2024-03-01", META_LESS, "2024-01-31 00:00:01",
		  "ab" },
		{ "DATE", UNITS, "2024-01-01", "2024-02-01", META_EQUAL, "2024-01-31", "a" },
		{ "DATE", UNITS, "2024-01-01", "2024-02-01", META_MORE, "2024-01-15", "ab" },
		{ "DATE", UNITS, "2024-01-01", "2024-02-01", META_LESS, "2024-02-01", "a" },
		{ "DATE", UNITS, "2024-01-01", "2024-02-01", META_AT_MOST, "2024-02-01", "ab" },
		{ "DATE", UNITS, "2024-01-01", "2024-02-01", META_EQUAL, "x", "abn" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_(meta_table_freep) struct meta_table *t = NULL;
		autofree char *text = NULL;
		char got[8] = "";
		size_t n = 0;
		if (strstr(cases[i].form, "unit"))
			text = xasprintf(UNITS, "month", cases[i].one, cases[i].two);
		else
			text = xasprintf(RANGES, cases[i].one, cases[i].two);
		assert_int_equal(make(cases[i].type, text, &t), 0);
		for (size_t k = 0; k < t->partitions->n; k++) {
			if (may(t->partitions, k, cases[i].type, cases[i].op, cases[i].value))
				got[n++] = t->partitions->v[k].name[0];
		}
		if (strcmp(got, cases[i].want) != 0)
			fail_msg("%zu: %s %d %s reads %s, not %s", i, cases[i].type, cases[i].op,
			         cases[i].value, got, cases[i].want);
	}
}

static void units_of_time(void **state)
{
	(void)state;
	static const char *const cases[][3] = {
		{ "year", "2024-01-01", "2024-12-31" },  { "quarter", "2024-10-01", "2024-12-31" },
		{ "month", "2024-02-01", "2024-02-29" }, { "week", "2024-02-26", "2024-03-03" },
		{ "week", "2024-12-30", "2025-01-05" },  { "day", "2024-02-29", "2024-02-29" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_(meta_table_freep) struct meta_table *t = NULL;
		autofree char *text = xasprintf(UNITS, cases[i][0], cases[i][1], "1999-01-01");
		assert_int_equal(make("DATE", text, &t), 0);
		assert_true(may(t->partitions, 0, "DATE", META_EQUAL, cases[i][2]));
		assert_false(may(t->partitions, 1, "DATE", META_EQUAL, cases[i][2]));
	}
}

static void refusals(void **state)
{
	(void)state;
	static const struct {
		const char *type, *partitions;
		int want;
	} cases[] = {
		{ "DOUBLE", "{'by':{'columns':[{'name':'c'}]}}", 1064 },
		{ "BIGINT", "{'by':{'columns':[{'name':'x'}]}}", 1064 },
		{ "BIGINT", "{'by':{'columns':[{'name':'c','unit':'day'}]}}", 1064 },
		{ "DATE", "{'by':{'columns':[{'name':'c','unit':'century'}]}}", 1064 },
		{ "DATE", "{'by':{'columns':[]}}", 1064 },
		{ "BIGINT",
		  "{'by':{'columns':[{'name':'c'}]},'list':[{'name':'a','values':{'to':'x'}}]}",
		  1064 },
		{ "BIGINT",
		  "{'by':{'columns':[{'name':'c'}]},'list':[{'name':'a','values':{'from':'5','to':'"
		  "5'}}]}",
		  1064 },
		{ "BIGINT",
		  "{'by':{'columns':[{'name':'c'}]},'list':[{'name':'a','values':{'to':'5'}},{'"
		  "name':'b',"
		  "'values':{'from':'4'}}]}",
		  1064 },
		{ "BIGINT",
		  "{'by':{'columns':[{'name':'c'}]},'list':[{'name':'a','values':{'to':'5'}},{'"
		  "name':'A',"
		  "'values':{'from':'5'}}]}",
		  1517 },
		{ "BIGINT",
		  "{'by':{'columns':[{'name':'c'}]},'list':[{'name':'a','values':{'in':[['1','2']]}"
		  "}]}",
		  1064 },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct meta_table *t = NULL;
		int rc = make(cases[i].type, cases[i].partitions, &t);
		if (rc != SQL_ERR(cases[i].want))
			fail_msg("%s gave %d", cases[i].partitions, rc);
	}
}

/* The catalog's snapshot with a table of those partitions. */
static char *snapshot_of(const char *type, const char *partitions)
{
	struct meta_state s;
	struct meta_table *t = NULL;
	struct buf out = BUF_INIT(1 << 20);
	assert_int_equal(make(type, partitions, &t), 0);
	meta_state_init(&s);
	meta_state_add_db(&s, s.next_id++, "d");
	t->id = s.next_id++;
	for (size_t i = 0; i < t->partitions->n; i++)
		t->partitions->v[i].id = s.next_id++;
	_cleanup_json_ json_t *want = meta_partitions_encode(t->partitions);
	meta_state_add_table(&s, t);
	meta_snapshot_encode(&s, &out);
	meta_state_free(&s);
	/* Older programs read it: it is JSON, in the form that they write. */
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *line = NULL;
	const char *at = strstr(buf_cstr(&out), "{\"bytes\"");
	const struct str text = { at, strcspn(at, "\n") };
	assert_int_equal(data_json_parse(text, &line, &err), 0);
	autofree char *again = data_json_text(line);
	assert_int_equal(strlen(again), text.len);
	assert_memory_equal(again, text.p, text.len);
	assert_true(json_equal(data_get(line, "def.partitions"), want));
	return buf_take(&out);
}

static int read_snapshot(const char *text, struct buf *ret_again)
{
	struct meta_state s;
	struct err err = ERR_INIT;
	meta_state_init(&s);
	int rc = meta_snapshot_decode(str_of(text), &s, &err);
	if (rc == 0)
		meta_snapshot_encode(&s, ret_again);
	meta_state_free(&s);
	return rc;
}

static void snapshots_have_them(void **state)
{
	(void)state;
#define BY "{'by':{'columns':[{'name':'c'}]},'list':["
	static const struct {
		const char *type, *partitions;
	} cases[] = {
		{ "DATE", BY "]}" },
		{ "DATE", BY "{'name':'all','values':{}}]}" },
		{ "DATE", BY "{'name':'a','values':{'to':'2024-01-01'}},"
		             "{'name':'b','values':{'from':'2024-01-01','to':'2024-02-01'}},"
		             "{'name':'c','values':{'from':'2024-02-01'}}]}" },
		{ "BIGINT", BY "{'name':'b','values':{'from':'5'}},"
		               "{'name':'a','values':{'from':'-5','to':'5'}}]}" },
		{ "VARCHAR", BY "{'name':'a','values':{'to':'a\\\\b'}},"
		                "{'name':'\xc3\xa9','values':{'from':'c\\u0001','to':'}]'}}]}" },
		{ "VARCHAR", BY "{'name':'a','values':{'in':[['x'],[null],['}]']]}},"
		                "{'name':'b','values':{'in':[['x\\\\'],['']]}}]}" },
		{ "TIMESTAMP", BY "{'name':'a','values':{'in':[['2024-01-01 00:00:00']]}}]}" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf again = BUF_INIT(1 << 20);
		autofree char *snapshot = snapshot_of(cases[i].type, cases[i].partitions);
		assert_int_equal(read_snapshot(snapshot, &again), 0);
		assert_string_equal(buf_cstr(&again), snapshot);
	}
}

static void snapshots_are_checked(void **state)
{
	(void)state;
	static const char *const cases[][2] = {
		{ "\"name\":\"b\"", "\"name\":\"A\"" },                   /* twice */
		{ "\"to\":\"2024-03-01\"", "\"to\":\"2024-01-01\"" },     /* empty */
		{ "\"from\":\"2024-01-31\"", "\"from\":\"2024-01-01\"" }, /* of another, too */
		{ "\"to\":\"2024-03-01\"", "\"to\":\"2024-03-ab\"" },
		{ "\"name\":\"b\"", "\"name\":\"\"" },
		{ "\"to\":\"2024-03-01\"", "\"to\":\"2024-03-01" },
		{ "}},{\"id\"", "}} {\"id\"" },
	};
	autofree char *text = xasprintf(RANGES, "2024-01-31", "2024-03-01");
	autofree char *snapshot = snapshot_of("DATE", text);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf again = BUF_INIT(1 << 20);
		const char *at = strstr(snapshot, cases[i][0]);
		assert_non_null(at);
		autofree char *wrong = xasprintf("%.*s%s%s", (int)(at - snapshot), snapshot,
		                                 cases[i][1], at + strlen(cases[i][0]));
		if (read_snapshot(wrong, &again) != -EBADMSG)
			fail_msg("%s was read", cases[i][1]);
	}
}

static int apply(struct meta_state *s, int version, const char *name, json_t *payload)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *result = NULL;
	_cleanup_json_ json_t *command =
		json_pack("{s:s, s:o, s:i}", "c", name, "p", payload, "v", version);
	return meta_apply(s, command, &result, &err);
}

static int load_values(struct meta_state *s, int version, int from, int to)
{
	json_t *load = json_of("{'db':'d','table':2,'ts':1,'rows':1,'bytes':1,'objects':[]}");
	json_object_set_new(load, "txn", json_integer(to));
	json_object_set_new(load, "label", json_sprintf("l%d", to));
	for (int i = from; i < to; i++)
		json_array_append_new(json_object_get(load, "objects"),
		                      json_pack("{s:o, s:s, s:i, s:i, s:[o]}", "key",
		                                json_sprintf("o%d", i), "etag", "e", "rows", 1,
		                                "bytes", 1, "partition", json_sprintf("%d", i)));
	return apply(s, version, "commit_load", load);
}

static void the_limit_follows_the_command(void **state)
{
	(void)state;
	enum { OLD = META_PARTITIONS_MAX_11, MAX = META_PARTITIONS_MAX };
	struct meta_state s;
	struct meta_table *t = NULL;
	assert_int_equal(make("BIGINT", "{'by':{'columns':[{'name':'c'}],'auto':true}}", &t), 0);
	meta_state_init(&s);
	meta_state_add_db(&s, 1, "d");
	t->id = 2;
	s.next_id = 3;
	meta_state_add_table(&s, t);
	assert_int_equal(load_values(&s, 0, 0, OLD), 0);
	assert_int_equal(load_values(&s, 0, OLD, OLD + 1), SQL_ERR(1064));
	struct meta_partitions *planned = meta_partitions_share(t->partitions);
	assert_int_equal(load_values(&s, 12, OLD, MAX - 1), 0);
	assert_int_equal(planned->n, OLD);
	meta_partitions_free(planned);
	assert_int_equal(load_values(&s, 12, MAX - 1, MAX + 1), SQL_ERR(1064));
	assert_int_equal(load_values(&s, 12, MAX - 5, MAX), 0);
	assert_int_equal(t->partitions->n, MAX);
	meta_state_free(&s);
}

static void ranges_in_any_order(void **state)
{
	(void)state;
	enum { VALUES = 500 };
	_cleanup_(meta_table_freep) struct meta_table *t = NULL;
	char covered[VALUES + 4] = { 0 };
	assert_int_equal(make("BIGINT", "{'by':{'columns':[{'name':'c'}]}}", &t), 0);
	for (int i = 1; i <= VALUES; i++) {
		struct err err = ERR_INIT;
		int from = i * 137 % VALUES, n = 1 + i % 4;
		autofree char *text = xasprintf("{'name':'p%d','values':{'from':'%d','to':'%d'}}",
		                                i, from - 99, from + n - 99);
		_cleanup_json_ json_t *one = json_of(text);
		bool fits = !memchr(covered + from, 1, (size_t)n);
		assert_int_equal(meta_partition_add(t, t->partitions, one, i, &err) == 0, fits);
		assert_int_equal(meta_partition_at(t->partitions, i), t->partitions->n - fits);
		if (fits)
			memset(covered + from, 1, (size_t)n);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(what_may_match),
		cmocka_unit_test(units_of_time),
		cmocka_unit_test(refusals),
		cmocka_unit_test(the_limit_follows_the_command),
		cmocka_unit_test(ranges_in_any_order),
		cmocka_unit_test(snapshots_have_them),
		cmocka_unit_test(snapshots_are_checked),
	};
	return cmocka_run_group_tests_name("engine/catalog/state/partition", tests, NULL, NULL);
}
