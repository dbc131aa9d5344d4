/* Tier: not in make test-quick. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/catalog/log/log_format.h"
#include "engine/catalog/meta/checkpoint.h"
#include "engine/catalog/meta/fixture.h"
#include "engine/common/background/background.h"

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

static void an_oversized_command_is_not_retried(void **state)
{
	struct meta *m = open_meta(*state);
	struct err err = ERR_INIT;
	autofree char *name = xmalloc(META_LOG_RECORD_MAX);
	memset(name, 'a', META_LOG_RECORD_MAX);
	json_t *payload =
		json_pack("{s:o}", "name", json_stringn_nocheck(name, META_LOG_RECORD_MAX));
	assert_int_equal(meta_submit(m, META_DROP_TABLE, payload, NULL, &err), SQL_ERR(1105));
	assert_false(background_is_transient(&err));
	meta_close(m);
}

static void a_reason_may_be_truncated_inside_a_character(void **state)
{
	struct meta *m = open_meta(*state);
	autofree char *p =
		xasprintf("{'txn':1,'db':'d','label':'cut','ts':1,'reason':'%1023s\\u00e9'}", "");
	assert_int_equal(run(m, META_ABORT_LOAD, p, NULL, NULL), 0);
	autofree char *text = text_of(m);
	assert_non_null(strstr(text, "\"label\":\"cut\""));
	meta_close(reopened_twice(m, *state));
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

static void commit_objects(struct meta *m, int txn, int n)
{
	json_t *objects = json_array();
	for (int i = 0; i < n; i++)
		json_array_append_new(objects, json_pack("{s:o, s:s, s:i, s:i}", "key",
		                                         json_sprintf("%d/%0900d", txn, i), "etag",
		                                         "e", "rows", 1, "bytes", 1));
	json_t *load = json_pack("{s:s, s:o, s:i, s:i, s:I, s:i, s:i, s:o}", "db", "d", "label",
	                         json_sprintf("l%d", txn), "txn", txn, "ts", 1, "table",
	                         (json_int_t)meta_table(m, "d", "b")->id, "rows", n, "bytes", n,
	                         "objects", objects);
	assert_int_equal(meta_submit(m, META_COMMIT_LOAD, load, NULL, &(struct err)ERR_INIT), 0);
}

/* The previous snapshot becomes a pipe, on which the next one waits. */
static void commits_continue_during_a_snapshot(void **state)
{
	int64_t be[2];
	struct err err = ERR_INIT;
	struct meta *m = open_meta(*state);
	populate(m, be);
	meta_make_snapshot(m);
	autofree char *path = xasprintf("%s/" META_LOG_SNAPSHOT "%020lld", (char *)*state,
	                                (long long)meta_last_applied(m));
	_cleanup_buf_ struct buf previous = BUF_INIT(1 << 20);
	assert_int_equal(fd_read_file(path, &previous, &err), 0);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(mkfifo(path, 0600), 0);
	commit_objects(m, 1, 9000);
	assert_non_null(m->checkpoint);
	int pipe = open(path, O_WRONLY | O_CLOEXEC);
	commit_objects(m, 2, 3);
	assert_int_equal(fd_write_all(pipe, previous.p, previous.len, &err), 0);
	fd_closep(&pipe);
	meta_checkpoint_wait(m);
	assert_false(fd_exists(path));
	autofree char *before = text_of(m);
	meta_close(m);
	m = open_meta(*state);
	autofree char *after = text_of(m);
	assert_true(strcmp(before, after) == 0);
	assert_int_equal(meta_table(m, "d", "b")->n_objects, 9003);
	meta_close(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(an_oversized_command_is_not_retried, make_dir,
		                                drop_dir),
		cmocka_unit_test_setup_teardown(commits_continue_during_a_snapshot, make_dir,
		                                drop_dir),
		cmocka_unit_test_setup_teardown(a_table_may_exceed_the_json_limit, make_dir,
		                                drop_dir),
		cmocka_unit_test_setup_teardown(a_reason_may_be_truncated_inside_a_character,
		                                make_dir, drop_dir),
		cmocka_unit_test_setup_teardown(an_unreadable_snapshot_does_not_replace_the_log,
		                                make_dir, drop_dir),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
