#include "engine/catalog/meta/fixture.h"
#include "lib/base/log.h"

#define SMALL "'properties':{'cpu_weight':'2','mem_limit':'10%'}"

static void groups_and_warehouses_are_kept(void **state)
{
	struct meta *m = reopened_twice(open_meta(*state), *state);
	assert_int_equal(run(m, META_CREATE_GROUP,
	                     "{'name':'g'," SMALL ",'classifiers':[{'user':'a'},{'db':['d']}]}",
	                     NULL, NULL),
	                 0);
	assert_int_equal(run(m, META_ALTER_GROUP,
	                     "{'name':'default_wg','properties':{'concurrency_limit':'3'}}", NULL,
	                     NULL),
	                 0);
	assert_int_equal(run(m, META_CREATE_WAREHOUSE, "{'name':'w'}", NULL, NULL), 0);
	assert_int_equal(run(m, META_ADD_NODE,
	                     "{'role':'cn','host':'h','heartbeat_port':1,'ts':1,'warehouse':'w'}",
	                     NULL, NULL),
	                 0);
	assert_int_not_equal(run(m, META_ALTER_GROUP,
	                         "{'name':'g','properties':{'cpu_weight':'9'},'drop':[1]}", NULL,
	                         NULL),
	                     0);
	m = reopened_twice(m, *state);
	struct meta_group g;
	assert_true(meta_group(m, "g", &g) && g.cpu_weight == 2);
	assert_true(meta_group(m, "default_wg", &g) && g.concurrency_limit == 3);
	assert_int_equal(run(m, META_DROP_WAREHOUSE, "{'name':'w'}", NULL, NULL), 0);
	assert_null(meta_node_at(m, META_CN, "h", 1));
	meta_close(m);
}

static void the_narrower_block_of_addresses_wins(void **state)
{
	static const char *const cases[][2] = {
		{ "192.0.2.127:5", "wide" },
		{ "192.0.2.128:5", "narrow" },
		{ "[::ffff:192.0.2.200]:5", "narrow" },
		{ "[2001:db8::1]:5", "wide" },
		{ "[2001:db9::1]:5", "default_wg" },
		{ "198.51.100.1:5", "default_wg" },
		{ "", "default_wg" },
	};
	struct meta *m = open_meta(*state);
	struct meta_group g;
	assert_int_equal(
		run(m, META_CREATE_GROUP,
	            "{'name':'wide'," SMALL
	            ",'classifiers':[{'source_ip':'192.0.2.0/24'},{'source_ip':'2001:db8::/32'}]}",
	            NULL, NULL),
		0);
	assert_int_equal(run(m, META_CREATE_GROUP,
	                     "{'name':'narrow'," SMALL
	                     ",'classifiers':[{'source_ip':'192.0.2.128/25'}]}",
	                     NULL, NULL),
	                 0);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		meta_classify(m, &(struct meta_asker){ .who.user = "root", .peer = cases[i][0] },
		              &g);
		assert_string_equal(g.name, cases[i][1]);
	}
	meta_close(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(groups_and_warehouses_are_kept, make_dir, drop_dir),
		cmocka_unit_test_setup_teardown(the_narrower_block_of_addresses_wins, make_dir,
		                                drop_dir),
	};
	(void)setenv("ROOST_LOG", "error", 1);
	log_init("test");
	return cmocka_run_group_tests(tests, NULL, NULL);
}
