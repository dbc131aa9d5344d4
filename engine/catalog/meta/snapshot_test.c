#include "engine/catalog/meta/fixture.h"

static void a_table_may_exceed_the_json_limit(void **state)
{
	int64_t be[2];
	struct meta *m = open_meta(*state);
	populate(m, be);
	_cleanup_buf_ struct buf text = BUF_INIT((size_t)2 * JSON_TEXT_MAX);
	autofree char *before = text_of(m), *padding = xmalloc(JSON_TEXT_MAX);
	const char *inside = strstr(before, "\"k\":\"table\"");
	assert_non_null(inside);
	memset(padding, ' ', JSON_TEXT_MAX);
	(void)buf_add(&text, before, (size_t)(inside - before));
	(void)buf_add(&text, padding, JSON_TEXT_MAX);
	(void)buf_adds(&text, inside);
	struct err err = ERR_INIT;
	assert_int_equal(meta_log_snapshot(m->log, buf_str(&text), &err), 0);
	meta_close(m);
	m = open_meta(*state);
	autofree char *after = text_of(m);
	assert_string_equal(before, after);
	meta_close(m);
}

static void a_reason_may_be_truncated_inside_a_character(void **state)
{
	struct meta *m = open_meta(*state);
	autofree char *p =
		xasprintf("{'txn':1,'db':'d','label':'cut','ts':1,'reason':'%1023s\\u00e9'}", "");
	assert_int_equal(run(m, META_ABORT_LOAD, p, NULL, NULL), 0);
	meta_close(reopened_twice(m, *state, "\"label\":\"cut\""));
}

static void an_unreadable_snapshot_does_not_replace_the_log(void **state)
{
	int64_t be[2];
	struct meta *m = open_meta(*state);
	populate(m, be);
	meta_state_table(&m->state, "d", "t")->buckets = 0;
	meta_make_snapshot(m);
	meta_close(m);
	m = open_meta(*state);
	assert_int_equal(meta_state_table(&m->state, "d", "t")->buckets, 2);
	meta_close(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_table_may_exceed_the_json_limit, make_dir,
		                                drop_dir),
		cmocka_unit_test_setup_teardown(a_reason_may_be_truncated_inside_a_character,
		                                make_dir, drop_dir),
		cmocka_unit_test_setup_teardown(an_unreadable_snapshot_does_not_replace_the_log,
		                                make_dir, drop_dir),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
