#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/common/rowset.h"
#include "engine/sql/jobs/compaction_policy.h"

#define MB ((uint64_t)1 << 20)
enum { FILES_MAX = 60000 };

/* One table, whose files are seen as rowsets or as objects. */
static struct meta_rowset files[FILES_MAX];
static struct meta_object objects[FILES_MAX];
static size_t n_files;
static int64_t version, next_id;
static sql_compaction_jobs jobs;
static struct sql_compaction_settings settings;

static int reset(void **state)
{
	(void)state;
	sql_compaction_jobs_clear(&jobs);
	settings = (struct sql_compaction_settings){ 0 };
	n_files = 0;
	return 0;
}

static void add(size_t n, int64_t partition, uint64_t bytes)
{
	for (size_t i = 0; i < n; i++) {
		struct meta_rowset *r = &files[n_files++];
		*r = (struct meta_rowset){ .version = ++version,
			                   .partition = partition,
			                   .rows = bytes / 100,
			                   .bytes = bytes };
		(void)snprintf(r->id, sizeof(r->id), RPC_SEGMENT_ID "%x", (unsigned)++next_id);
	}
}

/* Returns the number of files in all jobs. */
static size_t choose(enum meta_keys_type keys, enum meta_storage storage)
{
	struct meta_tablet tablet = { .rowsets = files, .n_rowsets = n_files };
	const struct meta_table t = { .keys_type = keys,
		                      .storage = storage,
		                      .tablets = &tablet,
		                      .n_tablets = storage == META_LOCAL,
		                      .objects = objects,
		                      .n_objects = storage == META_LOCAL ? 0 : n_files };
	size_t n = 0;
	for (size_t i = 0; i < t.n_objects; i++)
		objects[i] = (struct meta_object){ .key = files[i].id,
			                           .version = files[i].version,
			                           .partition = files[i].partition,
			                           .rows = files[i].rows,
			                           .bytes = files[i].bytes };
	sql_compaction_jobs_clear(&jobs);
	sql_compaction_choose(&t, &settings, &jobs);
	for (size_t i = 0; i < jobs.n; i++)
		n += json_object_size(jobs.v[i].files);
	return n;
}

static void only_small_files_of_due_partitions_are_chosen(void **state)
{
	(void)state;
	for (int64_t partition = 1; partition <= 50000; partition++)
		add(1, partition, 5 * MB);
	add(9, 7, 300);
	add(10, 8, 300);
	add(12, 40000, 300);
	for (int i = 0; i < 4; i++) {
		assert_int_equal(choose(i / 2 ? META_KEYS_PRIMARY : META_KEYS_DUPLICATE,
		                        i % 2 ? META_LOCAL : META_BUCKET),
		                 22);
		assert_int_equal(jobs.n, 1);
	}
}

static void full_objects_and_those_of_one_write_stay(void **state)
{
	(void)state;
	add(12, 1, 60 * MB);
	for (int i = 0; i < 12; i++, version--)
		add(1, 2, 300);
	assert_int_equal(choose(META_KEYS_DUPLICATE, META_BUCKET), 0);
	assert_int_equal(choose(META_KEYS_DUPLICATE, META_LOCAL), 24);
}

static void jobs_are_bounded(void **state)
{
	(void)state;
	add(100, 1, 50 * MB);
	add(2500, 2, 300);
	assert_int_equal(choose(META_KEYS_DUPLICATE, META_LOCAL), 2600);
	for (size_t i = 0; i < jobs.n; i++)
		assert_true(jobs.v[i].bytes <= SQL_COMPACTION_BYTES &&
		            json_object_size(jobs.v[i].files) <= SQL_COMPACTION_FILES_MAX);
}

static void tombstones_stay_until_the_base_is_merged(void **state)
{
	(void)state;
	add(1, 0, 3000 * MB);
	add(10, 0, 300);
	files[3].deletes = true;
	assert_int_equal(choose(META_KEYS_UNIQUE, META_LOCAL), 10);
	assert_true(jobs.v[0].tombstones);
	for (size_t i = 1; i < n_files; i++)
		files[i].bytes = 200 * MB;
	assert_int_equal(choose(META_KEYS_UNIQUE, META_LOCAL), 11);
	assert_false(jobs.v[0].tombstones);
}

static void cold_key_partitions_are_merged(void **state)
{
	(void)state;
	add(2, 1, MB);
	add(3, 2, MB);
	settings.cold_version = version - 1;
	assert_int_equal(choose(META_KEYS_PRIMARY, META_LOCAL), 2);
	assert_int_equal(choose(META_KEYS_DUPLICATE, META_LOCAL), 0);
}

static void old_rowsets_are_converted_in_batches(void **state)
{
	(void)state;
	for (int64_t partition = 1; partition <= 200; partition++) {
		add(1, partition, 300000);
		*files[n_files - 1].id = 'a';
	}
	add(1, 1, 300);
	assert_int_equal(choose(META_KEYS_PRIMARY, META_LOCAL), 0);
	settings.converts = true;
	assert_int_equal(choose(META_KEYS_PRIMARY, META_LOCAL), 200);
	assert_int_equal(jobs.n, 5);
	assert_int_equal(json_object_size(jobs.v[0].files), 1); /* it must stay below the segment */
}

enum { PARTITIONS = 3 };

/* As the catalog does. In a key table no file that stays may change sides with one that is merged. */
static void commit(const struct sql_compaction_job *job, bool keyed)
{
	uint64_t bytes[PARTITIONS] = { 0 };
	int64_t newest = 0;
	size_t kept = 0;
	for (size_t i = 0; i < n_files; i++)
		newest = json_object_get(job->files, files[i].id) ? files[i].version : newest;
	for (size_t i = 0; i < n_files; i++) {
		if (json_object_get(job->files, files[i].id)) {
			bytes[files[i].partition] += files[i].bytes;
			continue;
		}
		assert_true(!keyed || !bytes[files[i].partition] || files[i].version > newest);
		files[kept++] = files[i];
	}
	assert_int_equal(n_files - kept, json_object_size(job->files));
	n_files = kept;
	for (int p = 0; p < PARTITIONS; p++) {
		if (!bytes[p])
			continue;
		add(1, p, bytes[p]);
		struct meta_rowset made = files[n_files - 1];
		size_t at = n_files - 1;
		made.version = keyed ? newest : version;
		for (; at && files[at - 1].version > made.version; at--)
			files[at] = files[at - 1];
		files[at] = made;
	}
}

static uint32_t below(uint32_t n)
{
	static uint64_t state = 40;
	state = state * 6364136223846793005U + 1442695040888963407U;
	return (uint32_t)(state >> 33) % n;
}

static void stream(bool keyed)
{
	sql_compaction_jobs running = { 0 };
	uint64_t loaded = 0, written = 0;
	for (int round = 0; round < 3000; round++) {
		for (uint32_t i = 0, n = below(12); i < n; i++) {
			version -= i && !below(4); /* another file of the same load */
			add(1, below(PARTITIONS), (uint64_t)300 << below(15));
			loaded += files[n_files - 1].bytes;
		}
		json_t *busy = json_object();
		for (size_t i = 0; i < running.n; i++)
			json_object_update(busy, running.v[i].files);
		settings.busy = busy;
		(void)choose(keyed ? META_KEYS_PRIMARY : META_KEYS_DUPLICATE, META_LOCAL);
		json_decref(busy);
		while (jobs.n)
			vec_push(&running, jobs.v[--jobs.n]);
		for (size_t i = running.n; i-- > 0;) {
			if (below(4))
				continue;
			commit(&running.v[i], keyed);
			written += running.v[i].bytes;
			json_decref(running.v[i].files);
			running.v[i] = running.v[--running.n];
		}
		assert_in_range(n_files, 0, 80 * PARTITIONS);
	}
	assert_in_range(written / loaded, 1, 10);
	sql_compaction_jobs_clear(&running);
}

static void concurrent_jobs_keep_order_and_bound_files_and_writes(void **state)
{
	stream(true);
	(void)reset(state);
	stream(false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(only_small_files_of_due_partitions_are_chosen, reset),
		cmocka_unit_test_teardown(full_objects_and_those_of_one_write_stay, reset),
		cmocka_unit_test_teardown(old_rowsets_are_converted_in_batches, reset),
		cmocka_unit_test_teardown(jobs_are_bounded, reset),
		cmocka_unit_test_teardown(tombstones_stay_until_the_base_is_merged, reset),
		cmocka_unit_test_teardown(cold_key_partitions_are_merged, reset),
		cmocka_unit_test_teardown(concurrent_jobs_keep_order_and_bound_files_and_writes,
		                          reset),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
