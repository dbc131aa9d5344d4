#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/worker/store/spill.h"
#include "engine/worker/store/store.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"

#define R1 "00000000000000000000000000000001"
#define R2 "00000000000000000000000000000002"
#define Q1 "000000000000000000000000000000a1"

struct place {
	char root[64];
	struct store *store;
};

static int setup(void **state)
{
	struct place *p = xcalloc(1, sizeof(*p));
	(void)snprintf(p->root, sizeof(p->root), "/tmp/roost_store_XXXXXX");
	assert_non_null(mkdtemp(p->root));
	assert_int_equal(store_open(p->root, &p->store, NULL), 0);
	*state = p;
	return 0;
}

static int teardown(void **state)
{
	struct place *p = *state;
	store_close(p->store);
	(void)fd_rm_rf(p->root, NULL);
	free(p);
	return 0;
}

static void reopen(struct place *p)
{
	store_close(p->store);
	p->store = NULL;
	assert_int_equal(store_open(p->root, &p->store, NULL), 0);
}

static int put(struct place *p, int64_t tablet, const char *id, const char *text, uint32_t crc)
{
	_cleanup_(store_writer_freep) struct store_writer *w = NULL;
	struct store_rowset r;
	size_t half = strlen(text) / 2;
	assert_int_equal(store_writer_new(p->store, tablet, id, &w, NULL), 0);
	assert_int_equal(store_writer_add(w, text, half, NULL), 0);
	assert_int_equal(store_writer_add(w, text + half, strlen(text) - half, NULL), 0);
	return store_writer_commit(w, crc, &r, NULL);
}

static struct store_rowset named(int64_t tablet, const char *id, const char *text)
{
	struct store_rowset r = { .tablet = tablet, .bytes = (int64_t)strlen(text) };
	(void)snprintf(r.id, sizeof(r.id), "%s", id);
	r.crc = crc32c(0, text, strlen(text));
	return r;
}

static void rowsets_survive_a_restart(void **state)
{
	struct place *p = *state;
	struct store_rowset want = named(7, R1, "rows"), got;
	struct store_usage usage;
	assert_int_equal(put(p, 7, R1, "rows", want.crc), 0);
	assert_int_equal(put(p, 7, R1, "rows", want.crc), STORE_PRESENT);
	for (int i = 0; i < 2; i++) {
		autofree char *path = NULL;
		_cleanup_(fd_closep) int fd = -1;
		char bytes[4];
		assert_true(store_has(p->store, &want));
		assert_int_equal(store_read(p->store, 7, R1, &fd, &got, NULL), 0);
		assert_int_equal(fd_read_exact(fd, bytes, 4, NULL), 0);
		assert_memory_equal(bytes, "rows", 4);
		assert_int_equal(got.crc, want.crc);
		struct store_entry *pin = store_pin(p->store, &want, &path);
		assert_non_null(pin);
		assert_true(fd_exists(path));
		store_unpin(p->store, pin);
		store_usage(p->store, &usage);
		assert_int_equal(usage.bytes, 4);
		assert_int_equal(usage.tablets, 1);
		assert_true(usage.disk_total > 0);
		reopen(p);
	}
}

static void wrong_bytes_are_not_installed(void **state)
{
	struct place *p = *state;
	struct store_rowset want = named(7, R1, "rows"), other = named(7, R1, "ROWS");
	autofree char *path = NULL;
	struct store_usage usage;
	assert_int_equal(put(p, 7, R1, "rowz", want.crc), -EBADMSG);
	assert_false(store_has(p->store, &want));
	assert_int_equal(put(p, 7, R1, "rows", want.crc), 0);
	assert_int_equal(put(p, 7, R1, "ROWS", other.crc), -EEXIST);
	assert_null(store_pin(p->store, &other, &path));
	reopen(p); /* and nothing is left in tmp/ or quarantine/ */
	store_usage(p->store, &usage);
	assert_int_equal(usage.rowsets, 1);
	assert_int_equal(usage.quarantined, 0);
}

static void names_are_checked(void **state)
{
	struct place *p = *state;
	static const char *const bad[] = { "",
		                           "..",
		                           "../../etc/passwd",
		                           R1 "0",
		                           R1 "/",
		                           "0000000000000000000000000000000G",
		                           "0000000000000000000000000000000A" };
	struct store_writer *w = NULL;
	int fd;
	struct store_rowset r;
	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		assert_false(store_id_valid(bad[i]));
		assert_int_equal(store_writer_new(p->store, 1, bad[i], &w, NULL), -EINVAL);
		assert_int_equal(store_read(p->store, 1, bad[i], &fd, &r, NULL), STORE_ABSENT);
	}
	assert_int_equal(store_writer_new(p->store, 0, R1, &w, NULL), -EINVAL);
	assert_int_equal(store_writer_new(p->store, -1, R1, &w, NULL), -EINVAL);
}

static void torn_files_go_aside(void **state)
{
	struct place *p = *state;
	struct store_rowset whole = named(7, R1, "rows");
	struct store_usage usage;
	assert_int_equal(put(p, 7, R1, "rows", whole.crc), 0);
	assert_int_equal(put(p, 8, R2, "more", crc32c(0, "more", 4)), 0);
	autofree char *cut = xasprintf("%s/data/8/%s.duckdb", p->root, R2);
	autofree char *bare = xasprintf("%s/data/7/%s.duckdb", p->root, R2);
	autofree char *stray = xasprintf("%s/data/7/%s.sum", p->root, R2);
	autofree char *half = xasprintf("%s/tmp/x", p->root);
	assert_int_equal(truncate(cut, 3), 0);
	assert_int_equal(fd_write_file(bare, "x", 1, 0600, NULL), 0);
	assert_int_equal(fd_write_file(half, "x", 1, 0600, NULL), 0);
	reopen(p);
	store_usage(p->store, &usage);
	assert_int_equal(usage.rowsets, 1);
	assert_int_equal(usage.quarantined, 2);
	assert_true(store_has(p->store, &whole));
	assert_false(fd_exists(cut));
	assert_false(fd_exists(bare));
	assert_false(fd_exists(half));
	assert_int_equal(fd_write_file(stray, "x", 1, 0600, NULL), 0);
	reopen(p);
	assert_false(fd_exists(stray));
}

static bool keep_r1(void *arg, int64_t tablet, const char *rowset)
{
	(void)arg;
	return tablet == 7 && strcmp(rowset, R1) == 0;
}

static void keep_deletes_what_is_not_named(void **state)
{
	struct place *p = *state;
	struct store_rowset other = named(7, R2, "two"), kept = named(7, R1, "one");
	struct store_usage usage;
	autofree char *path = NULL;
	assert_int_equal(put(p, 7, R1, "one", kept.crc), 0);
	assert_int_equal(put(p, 7, R2, "two", other.crc), 0);
	assert_int_equal(put(p, 9, R1, "one", kept.crc), 0);
	assert_int_equal(store_keep(p->store, keep_r1, NULL, 60000), 0);
	struct store_entry *pin = store_pin(p->store, &other, &path);
	assert_non_null(pin);
	assert_int_equal(store_keep(p->store, keep_r1, NULL, 0), 1);
	store_unpin(p->store, pin);
	assert_int_equal(store_keep(p->store, keep_r1, NULL, 0), 1);
	assert_true(store_has(p->store, &kept));
	assert_false(fd_exists(path));
	store_usage(p->store, &usage);
	assert_int_equal(usage.tablets, 1);
	assert_int_equal(usage.bytes, 3);
	autofree char *emptied = xasprintf("%s/data/9", p->root);
	assert_false(fd_exists(emptied));
	assert_int_equal(put(p, 9, R1, "one", kept.crc), 0);
}

static void a_removed_rowset_goes_with_its_last_pin(void **state)
{
	struct place *p = *state;
	struct store_rowset r = named(7, R1, "one");
	autofree char *path = NULL, *again = NULL;
	assert_int_equal(put(p, 7, R1, "one", r.crc), 0);
	struct store_entry *first = store_pin(p->store, &r, &path),
			   *second = store_pin(p->store, &r, &again);
	assert_false(store_remove(p->store, &r));
	store_unpin(p->store, first);
	assert_true(fd_exists(path));
	store_unpin(p->store, second);
	assert_false(fd_exists(path));
	assert_false(store_has(p->store, &r));
}

static void files_are_installed_by_name(void **state)
{
	struct place *p = *state;
	struct store_rowset r = named(3, R1, "made by a task");
	autofree char *path = xasprintf("%s/made", p->root);
	assert_int_equal(fd_write_file(path, "made by a tasK", 14, 0600, NULL), 0);
	assert_int_equal(store_install(p->store, path, &r, NULL), -EBADMSG);
	assert_int_equal(fd_write_file(path, "made by a task", 14, 0600, NULL), 0);
	assert_int_equal(store_install(p->store, path, &r, NULL), 0);
	assert_false(fd_exists(path));
	assert_true(store_has(p->store, &r));
}

static void each_file_of_a_batch_has_its_own_outcome(void **state)
{
	enum { N = 12, TORN = 4, PRESENT = 8, BLOCKED_TABLET = 4 };
	struct place *p = *state;
	struct store_new_file files[N];
	char *paths[N];
	autofree char *blocked = xasprintf("%s/data/%d", p->root, BLOCKED_TABLET);
	assert_int_equal(fd_write_file(blocked, "", 0, 0600, NULL), 0);
	for (int i = 0; i < N; i++) {
		paths[i] = xasprintf("%s/tmp/made%d", p->root, i);
		files[i] = (struct store_new_file){ .path = paths[i],
			                            .rowset = named(1 + i % 4, R1, "rows") };
		files[i].rowset.id[RPC_ID_LEN - 1] = (char)('0' + i / 4);
		assert_int_equal(fd_write_file(paths[i], "rows", i == TORN ? 3 : 4, 0600, NULL), 0);
	}
	const struct store_rowset *present = &files[PRESENT].rowset;
	assert_int_equal(put(p, present->tablet, present->id, "rows", present->crc), 0);
	store_install_all(p->store, files, N);
	assert_int_equal(unlink(blocked), 0);
	store_close(p->store);
	assert_int_equal(store_open(p->root, &p->store, NULL), 0);
	for (int i = 0; i < N; i++) {
		int other = files[i].rowset.tablet == BLOCKED_TABLET ? -ENOTDIR : 0;
		assert_int_equal(files[i].rc, i == TORN      ? -EBADMSG
		                              : i == PRESENT ? STORE_PRESENT
		                                             : other);
		assert_int_equal(store_has(p->store, &files[i].rowset), files[i].rc >= 0);
		free(paths[i]);
	}
}

static void a_batch_is_spread_over_the_volumes(void **state)
{
	enum { N = 64 };
	struct place *p = *state;
	struct store_new_file files[N];
	struct store_usage second;
	char paths[N][96];
	autofree char *roots = xasprintf("%s;%s/second", p->root, p->root);
	store_close(p->store);
	assert_int_equal(store_open(roots, &p->store, NULL), 0);
	for (int i = 0; i < N; i++) {
		(void)snprintf(paths[i], sizeof(paths[i]), "%s/tmp/made%d", p->root, i);
		files[i] = (struct store_new_file){ .path = paths[i],
			                            .rowset = named(1 + i, R1, "x") };
		assert_int_equal(fd_write_file(paths[i], "x", 1, 0600, NULL), 0);
	}
	store_install_all(p->store, files, N);
	for (int i = 0; i < N; i++)
		assert_true(files[i].rc == 0 && store_has(p->store, &files[i].rowset));
	assert_non_null(store_volume(p->store, 1, &second));
	assert_in_range(second.bytes, N / 4, N - N / 4);
}

static void one_process_a_root(void **state)
{
	struct place *p = *state;
	struct store *second = NULL;
	struct err err = ERR_INIT;
	assert_int_equal(store_open(p->root, &second, &err), -EBUSY);
	assert_non_null(strstr(err.msg, p->root));
}

static void spill_comes_and_goes(void **state)
{
	struct place *p = *state;
	_cleanup_(store_spill_closep) struct store_spill *s = NULL;
	struct store_attempt a = { .query = Q1, .stage = 1, .task = 2, .attempt = 0 };
	struct store_attempt b = a;
	autofree char *found = NULL;
	char *scratch = NULL, *other = NULL;
	assert_int_equal(store_spill_open(p->root, &s, NULL), 0);
	assert_int_equal(store_spill_find(s, &a, &found), STORE_ABSENT);
	assert_int_equal(store_spill_scratch(s, &a, &scratch, NULL), 0);
	assert_int_equal(store_spill_scratch(s, &a, &other, NULL), 0);
	assert_string_not_equal(scratch, other);
	autofree char *out = xasprintf("%s/out", scratch);
	assert_int_equal(fd_write_file(out, "x", 1, 0600, NULL), 0);
	assert_int_equal(store_spill_commit(s, &a, out, NULL), 0);
	b.attempt = 1;
	assert_int_equal(store_spill_find(s, &b, &found), STORE_ABSENT);
	assert_int_equal(store_spill_find(s, &a, &found), 0);
	assert_int_equal(store_spill_queries(s), 1);
	assert_int_equal(store_spill_expire(s, 60000), 0);
	store_spill_hold(s, Q1, INT64_MAX);
	assert_int_equal(store_spill_expire(s, 0), 0);
	assert_true(fd_exists(found));
	store_spill_drop(s, Q1);
	assert_false(fd_exists(found));
	assert_int_equal(fd_write_file(out, "x", 1, 0600, NULL), 0);
	assert_int_equal(store_spill_commit(s, &a, out, NULL), 0);
	assert_int_equal(store_spill_expire(s, 0), 1);
	assert_int_equal(store_spill_queries(s), 0);
	assert_true(fd_exists(scratch));
	store_spill_scratch_free(scratch);
	store_spill_close(TAKE_PTR(s));
	assert_int_equal(store_spill_open(p->root, &s, NULL), 0);
	assert_false(fd_exists(other)); /* a start removes all of it */
	free(other);
}

static void intact_files_return_from_quarantine(void **state)
{
	struct place *p = *state;
	struct store_rowset whole = { .tablet = 7,
		                      .id = R1,
		                      .bytes = 4,
		                      .crc = crc32c(0, "rows", 4) },
			    damaged = { .tablet = 7, .id = R2, .bytes = 4, .crc = whole.crc };
	autofree char *first = xasprintf("%s/quarantine/1-" R1 ".duckdb", p->root),
		      *second = xasprintf("%s/quarantine/2-" R2 ".duckdb", p->root);
	assert_int_equal(fd_write_file(first, "rows", 4, 0600, NULL), 0);
	assert_int_equal(fd_write_file(second, "ruws", 4, 0600, NULL), 0);
	reopen(p);
	assert_true(store_has(p->store, &whole));
	assert_false(store_has(p->store, &damaged));
	assert_true(!fd_exists(first) && fd_exists(second));
	reopen(p);
	assert_true(store_has_id(p->store, 7, R1));
}

static void a_sealed_root_stays_locked_and_rejects_other_releases(void **state)
{
	struct place *p = *state;
	struct store *other = NULL;
	struct err err = ERR_INIT;
	autofree char *lock = xasprintf("%s/roost.lock", p->root),
		      *level = xasprintf("%s/level", lock);
	store_seal(p->store, 13);
	assert_int_equal(store_open(p->root, &other, &err), -EBUSY);
	assert_int_equal(open(lock, O_RDWR | O_CREAT | O_CLOEXEC, 0600),
	                 -1); /* as older releases do */
	reopen(p);
	assert_int_equal(fd_write_file(level, "99\n", 3, 0600, NULL), 0);
	assert_int_equal(store_open(p->root, &other, &err), -ENOTSUP);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(rowsets_survive_a_restart, setup, teardown),
		cmocka_unit_test_setup_teardown(wrong_bytes_are_not_installed, setup, teardown),
		cmocka_unit_test_setup_teardown(names_are_checked, setup, teardown),
		cmocka_unit_test_setup_teardown(torn_files_go_aside, setup, teardown),
		cmocka_unit_test_setup_teardown(keep_deletes_what_is_not_named, setup, teardown),
		cmocka_unit_test_setup_teardown(a_removed_rowset_goes_with_its_last_pin, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(files_are_installed_by_name, setup, teardown),
		cmocka_unit_test_setup_teardown(each_file_of_a_batch_has_its_own_outcome, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(a_batch_is_spread_over_the_volumes, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(intact_files_return_from_quarantine, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(
			a_sealed_root_stays_locked_and_rejects_other_releases, setup, teardown),
		cmocka_unit_test_setup_teardown(one_process_a_root, setup, teardown),
		cmocka_unit_test_setup_teardown(spill_comes_and_goes, setup, teardown),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
