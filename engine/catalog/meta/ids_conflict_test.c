#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/catalog/meta/fixture.h"
#include "engine/catalog/meta/ids_conflict.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/meta_priv.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"

static int64_t begin_generating(struct meta *m, const char *table)
{
	struct err err = ERR_INIT;
	_cleanup_meta_txn_ struct meta_txn_begun b = { 0 };
	const struct meta_txn_request rq = { .db = "d", .table = table, .user = "root" };
	assert_int_equal(meta_txn_begin(m, &rq, &b, &err), 0);
	assert_int_equal(meta_take_ids(m, b.table, 1, &(int64_t){ 0 }, &err), 0);
	return b.txn;
}

static int check(struct meta *m, int64_t id)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *txn = meta_txn_by_id(m, id),
			      *pieces = json_pack("[{s:i, s:[i,i]}]", "max_id", 1, "generated_ids",
	                                          1, 1);
	assert_non_null(txn);
	return meta_check_id_conflicts(m, txn, pieces, &err);
}

static void a_snapshot_assumes_that_a_concurrent_commit_conflicts(void **state)
{
	struct meta *m = open_meta(*state);
	int64_t be[2];
	populate(m, be);
	autofree char *places =
		xasprintf(",'replicas':[[%lld],[%lld]]", (long long)be[0], (long long)be[1]);
	autofree char *other = xasprintf(TABLE_HEAD, "c", "local", places);
	assert_int_equal(run(m, META_CREATE_TABLE, other, NULL, NULL), 0);
	/* An earlier load shows that the history reaches back to the transactions. */
	load_into_t(m, "earlier", &(int64_t){ 0 });
	clock_sleep_ms(2);
	int64_t changed = begin_generating(m, "t"), unchanged = begin_generating(m, "c");
	load_into_t(m, "concurrent", &(int64_t){ 0 });
	assert_int_equal(check(m, changed), 0);
	meta_make_snapshot(m);
	meta_close(m);
	m = open_meta(*state);
	assert_int_equal(check(m, changed), SQL_ERR(1213));
	assert_int_equal(check(m, unchanged), 0);
	meta_close(m);
}

/* Such a worker reports no "id_ranges". */
static void a_mixed_load_on_a_worker_of_format_14_conflicts(void **state)
{
	struct meta *m = open_meta(*state);
	int64_t be[2];
	populate(m, be);
	int64_t id = begin_generating(m, "t");
	_cleanup_json_ json_t *txn = meta_txn_by_id(m, id);
	_cleanup_json_ json_t *commit = json_pack(
		"{s:s, s:{s:O, s:[{s:i, s:[i,i], s:[i,i]}]}}", "c",
		meta_command_name(META_COMMIT_LOAD), "p", "table", json_object_get(txn, "table"),
		"rowsets", "max_id", 2, "generated_ids", 2, 2, "explicit_ids", 1, 1);
	meta_written_ids_note(m, commit);
	assert_int_equal(check(m, id), SQL_ERR(1213));
	meta_close(m);
}

static void a_write_that_begins_after_the_check_stops_the_alter(void **state)
{
	struct meta *m = open_meta(*state);
	struct err err = ERR_INIT;
	_cleanup_meta_txn_ struct meta_txn_begun b = { 0 };
	const struct meta_txn_request rq = { .db = "d", .table = "t", .user = "root" };
	populate(m, (int64_t[2]){ 0 });
	m->state.level = META_LEVEL_15;
	autofree char *alter = xasprintf(
		"{'db':'d','name':'t','ts':1,'seen':%lld,'steps':[{'do':'modify','column':"
		"{'name':'k','type':'BIGINT','declared':'bigint','nullable':false,'key':true,"
		"'default':'AUTO_INCREMENT'}}]}",
		(long long)meta_table(m, "d", "t")->version);
	assert_int_equal(meta_txn_begin(m, &rq, &b, &err), 0);
	assert_int_equal(run(m, META_ALTER_TABLE, alter, NULL, NULL), SQL_ERR(1213));
	assert_int_equal(meta_txn_abort(m, b.txn, "ended", &err), 0);
	assert_int_equal(run(m, META_ALTER_TABLE, alter, NULL, NULL), 0);
	meta_close(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			a_snapshot_assumes_that_a_concurrent_commit_conflicts, make_dir, drop_dir),
		cmocka_unit_test_setup_teardown(a_mixed_load_on_a_worker_of_format_14_conflicts,
		                                make_dir, drop_dir),
		cmocka_unit_test_setup_teardown(a_write_that_begins_after_the_check_stops_the_alter,
		                                make_dir, drop_dir),
	};
	(void)setenv("ROOST_LOG", "error", 1);
	log_init("test");
	return cmocka_run_group_tests(tests, NULL, NULL);
}
