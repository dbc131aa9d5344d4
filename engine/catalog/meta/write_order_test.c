/* write_order.h and write_set.h, through commits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/catalog/meta/fixture.h"
#include "engine/catalog/meta/write_order.h"
#include "engine/catalog/meta/write_set.h"

static struct meta *m;

static int64_t begin(const char *label)
{
	struct err err = ERR_INIT;
	_cleanup_meta_txn_ struct meta_txn_begun b;
	const struct meta_txn_request rq = {
		.db = "d", .table = "t", .label = label, .s3_json = "{}"
	};
	assert_int_equal(meta_txn_begin(m, &rq, &b, &err), 0);
	return b.txn;
}

/* One object. read, key: of an UPDATE; gone: a letter for each object that it replaces. */
static int commit(const char *name, int64_t read, int key, const char *gone)
{
	struct err err = ERR_INIT;
	int64_t version = 0;
	_cleanup_json_ json_t *names = gone ? json_array() : NULL;
	_cleanup_json_ json_t *objects = json_pack(
		"[{s:s, s:s, s:i, s:i, s:o*, s:[i]}]", "key", name, "etag", "e", "rows", 1, "bytes",
		1, META_AS_READ, read ? json_true() : NULL, META_WRITE_SET, key);
	for (; gone && *gone; gone++)
		json_array_append_new(names, json_stringn(gone, 1));
	return meta_txn_commit_part(
		m, &(struct meta_txn_part){ begin(NULL), 1, 1, objects, names, .read = read },
		&version, &err);
}

static void assert_order(const char *want)
{
	const struct meta_table *t = meta_table(m, "d", "t");
	char got[16] = "";
	for (size_t i = 0; i < t->n_objects && i + 1 < sizeof(got); i++)
		got[i] = *t->objects[i].key;
	assert_string_equal(got, want);
}

static void updates_keep_their_place(void **state)
{
	m = open_meta(*state);
	assert_int_equal(run(m, META_CREATE_DATABASE, "{'name':'d'}", NULL, NULL), 0);
	assert_int_equal(run(m, META_CREATE_TABLE,
	                     "{'db':'d','name':'t','columns':[{'name':'k','type':'BIGINT','"
	                     "declared':'bigint','key':true}],"
	                     "'keys_type':'UNIQUE','keys':['k'],'distribution':['k'],'buckets':1,'"
	                     "replication_num':1,'storage':'bucket'}",
	                     NULL, NULL),
	                 0);
	assert_int_equal(commit("a", 0, 0, NULL), 0);
	(void)begin(META_UPDATE_LABEL "open");
	assert_int_equal(commit("b", 0, 0, NULL), 0);
	assert_int_equal(meta_write_barrier(m, meta_table(m, "d", "t")), 2);
	assert_int_equal(commit("u", 2, 1, NULL), 0);
	assert_int_equal(commit("v", 2, 2, NULL), 0);
	assert_int_equal(commit("x", 2, 1, NULL), SQL_ERR(1213));
	assert_order("avub");
	assert_int_equal(commit("x", 0, 0, "ab"), SQL_ERR(1213));
	assert_int_equal(commit("c", 0, 0, "a"), 0);
	m = reopened_twice(m, *state, "UNIQUE");
	assert_order("cvub");
	meta_state_table(&m->state, "d", "t")->replaced = 2; /* as on a follower that takes over */
	assert_int_equal(commit("w", 6, 3, NULL), 0);
	assert_int_equal(commit("x", 4, 4, NULL), SQL_ERR(1213)); /* the keys of v are forgotten */
	assert_int_equal(commit("d", 0, 0, "cvubw"), 0);
	assert_int_equal(commit("x", 6, 5, NULL), SQL_ERR(1213));
	assert_order("d");
	meta_close(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(updates_keep_their_place, make_dir, drop_dir),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
