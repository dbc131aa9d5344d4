#include "engine/catalog/meta/fixture.h"
#include "lib/base/log.h"

static size_t stored(struct meta *m)
{
	size_t n = 0, at = 0;
	meta_rdlock(m);
	while (meta_next_stored(m, &at))
		n++;
	meta_rdunlock(m);
	return n;
}

static void what_is_discarded_can_be_recovered(void **state)
{
	static const char t[] = "{'db':'d','name':'t'}", at[] = "{'db':'d','name':'t','ts':7}";
	struct meta *m = open_meta(*state);
	int64_t be[2], txn = 0, first = 0, found = 0;
	populate(m, be);
	load_into_t(m, "one", &txn);
	meta_rdlock(m);
	first = meta_table(m, "d", "t")->id;
	meta_rdunlock(m);
	assert_int_equal(run(m, META_RECOVER_TABLE, t, NULL, NULL), SQL_ERR(1050));
	assert_int_equal(run(m, META_DISCARD_TABLE, at, NULL, NULL), 0);
	assert_int_equal(run(m, META_DISCARD_TABLE, at, NULL, NULL), SQL_ERR(1051));
	m = reopened_twice(m, *state);
	meta_rdlock(m);
	assert_null(meta_table(m, "d", "t"));
	assert_null(meta_table_by_id(m, first));
	meta_rdunlock(m);
	assert_int_equal(stored(m), 2);
	/* Another one of that name goes after it, and is the one that comes back. */
	autofree char *bucket = xasprintf(TABLE_HEAD, "t", "bucket", "");
	assert_int_equal(run(m, META_CREATE_TABLE, bucket, NULL, NULL), 0);
	assert_int_equal(run(m, META_DISCARD_TABLE, "{'db':'d','name':'t','ts':8}", NULL, NULL), 0);
	assert_int_equal(run(m, META_RECOVER_TABLE, t, "id", &found), 0);
	assert_int_not_equal(found, first);
	/* The database takes what is there along, and brings back no more than that. */
	assert_int_equal(run(m, META_DISCARD_DATABASE, "{'name':'d','ts':9}", NULL, NULL), 0);
	assert_int_equal(run(m, META_RECOVER_TABLE, t, NULL, NULL), SQL_ERR(1049));
	m = reopened_twice(m, *state);
	assert_int_equal(run(m, META_RECOVER_DATABASE, "{'name':'d'}", NULL, NULL), 0);
	assert_int_equal(run(m, META_RECOVER_DATABASE, "{'name':'d'}", NULL, NULL), SQL_ERR(1007));
	meta_rdlock(m);
	assert_int_equal(meta_table(m, "d", "t")->id, found);
	assert_non_null(meta_table(m, "d", "b"));
	meta_rdunlock(m);
	assert_int_equal(run(m, META_FORGET_DISCARDED, "{'before':6}", NULL, NULL), 0);
	assert_int_equal(
		run(m, META_FORGET_DISCARDED, "{'before':7,'only':{'1':true}}", NULL, NULL), 0);
	assert_int_equal(stored(m), 3);
	assert_int_equal(run(m, META_FORGET_DISCARDED, "{'before':7}", NULL, NULL), 0);
	assert_int_equal(stored(m), 2);
	meta_close(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(what_is_discarded_can_be_recovered, make_dir,
		                                drop_dir),
	};
	(void)setenv("ROOST_LOG", "error", 1);
	log_init("test");
	return cmocka_run_group_tests(tests, NULL, NULL);
}
