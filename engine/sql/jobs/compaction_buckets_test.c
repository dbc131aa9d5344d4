/* Compaction of a shared-data key table against a model: whatever order its jobs commit in, the newest row of each key wins. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/catalog/state/buckets.h"
#include "engine/sql/jobs/compaction_policy.h"

enum { BUCKETS = 4, PARTITIONS = 3, KEYS = 24, OBJECTS_MAX = 2000, STEPS = 600, DELETED = -1 };

struct rows {
	int of[KEYS]; /* 0: absent */
};

static struct meta_object objects[OBJECTS_MAX];
static struct rows contents[OBJECTS_MAX], model[PARTITIONS];
static char *distribution[] = { (char[]){ "k" } };
static struct meta_table table;
static uint64_t state, names;

static unsigned dice(unsigned n)
{
	state = state * 6364136223846793005U + 1442695040888963407U;
	return (unsigned)(state >> 33) % n;
}

static void insert(int64_t partition, unsigned bucket, const struct rows *rows, uint64_t weight,
                   int64_t version)
{
	struct meta_object o = { .version = version,
		                 .partition = partition + 1,
		                 .bucket = (uint16_t)bucket };
	struct rows own = { 0 };
	for (unsigned k = 0; k < KEYS; k++) {
		own.of[k] = !bucket || k % BUCKETS == bucket - 1 ? rows->of[k] : 0;
		o.rows += own.of[k] ? weight : 0;
		o.deletes |= own.of[k] == DELETED;
	}
	if (!o.rows)
		return;
	o.bytes = 10 * o.rows;
	o.key = xasprintf("%llu", (unsigned long long)++names);
	size_t at = table.n_objects++;
	assert_true(at < OBJECTS_MAX);
	for (; at > 0 && objects[at - 1].version > version; at--) {
		objects[at] = objects[at - 1];
		contents[at] = contents[at - 1];
	}
	objects[at] = o;
	contents[at] = own;
}

static void write_rows(int64_t partition, bool split, const struct rows *rows, uint64_t weight,
                       int64_t version)
{
	for (unsigned bucket = split; bucket <= (split ? BUCKETS : 0); bucket++)
		insert(partition, bucket, rows, weight, version);
}

static void load(unsigned split_percent)
{
	bool split = dice(100) < split_percent;
	table.version++;
	for (int64_t p = 0; p < PARTITIONS; p++) {
		struct rows rows = { 0 };
		for (unsigned n = dice(2) * 6; n > 0; n--) {
			unsigned k = dice(KEYS);
			model[p].of[k] = rows.of[k] = dice(4) ? (int)table.version : DELETED;
		}
		write_rows(p, split, &rows, dice(8) ? 1 : 4000, table.version);
	}
}

static void overlay(struct rows *to, const struct rows *newer)
{
	for (size_t k = 0; k < KEYS; k++)
		to->of[k] = newer->of[k] ? newer->of[k] : to->of[k];
}

static void commit(const struct sql_compaction_job *job)
{
	struct rows merged[PARTITIONS] = { 0 };
	int64_t version = 0;
	size_t kept = 0;
	for (size_t i = 0; i < table.n_objects; i++) {
		if (!json_object_get(job->files, objects[i].key)) {
			contents[kept] = contents[i];
			objects[kept++] = objects[i];
			continue;
		}
		overlay(&merged[objects[i].partition - 1], &contents[i]);
		version = objects[i].version;
		free(objects[i].key);
	}
	assert_int_equal(table.n_objects - kept, json_object_size(job->files));
	table.n_objects = kept;
	for (int64_t p = 0; p < PARTITIONS; p++) {
		for (size_t k = 0; !job->tombstones && k < KEYS; k++)
			merged[p].of[k] = merged[p].of[k] == DELETED ? 0 : merged[p].of[k];
		write_rows(p, job->splits || !dice(4), &merged[p], 1, version);
	}
}

static void check(void)
{
	struct rows seen[PARTITIONS] = { 0 };
	for (size_t i = 0; i < table.n_objects; i++)
		overlay(&seen[objects[i].partition - 1], &contents[i]);
	for (size_t p = 0; p < PARTITIONS; p++)
		for (size_t k = 0; k < KEYS; k++)
			assert_int_equal(seen[p].of[k] > 0 ? seen[p].of[k] : 0,
			                 model[p].of[k] > 0 ? model[p].of[k] : 0);
}

static void choose(sql_compaction_jobs *running)
{
	json_t *busy = json_object();
	for (size_t i = 0; i < running->n; i++)
		json_object_update(busy, running->v[i].files);
	sql_compaction_choose(
		&table, &(struct sql_compaction_settings){ .busy = busy, .splits = true }, running);
	json_decref(busy);
}

static void finish_one(sql_compaction_jobs *running)
{
	size_t at = dice((unsigned)running->n);
	commit(&running->v[at]);
	json_decref(running->v[at].files);
	running->v[at] = running->v[--running->n];
	check();
}

static void run_history(unsigned split_percent)
{
	sql_compaction_jobs running = { 0 };
	for (int step = 0; step < STEPS; step++) {
		if (running.n && dice(3))
			finish_one(&running);
		else if (dice(2))
			load(split_percent);
		else
			choose(&running);
	}
	for (choose(&running); running.n; choose(&running))
		finish_one(&running);
	vec_free(&running);
}

static void the_newest_row_wins_and_few_objects_remain(void **unused)
{
	(void)unused;
	for (unsigned seed = 1; seed <= 60; seed++) {
		state = seed;
		memset(model, 0, sizeof(model));
		table = (struct meta_table){ .keys_type = META_KEYS_PRIMARY,
			                     .storage = META_BUCKET,
			                     .distribution = distribution,
			                     .n_distribution = 1,
			                     .buckets = BUCKETS,
			                     .objects = objects,
			                     .version = 1 };
		run_history(seed % 4 * 10);
		int64_t mixed[PARTITIONS] = { 0 };
		assert_in_range(table.n_objects, 1,
		                2 * PARTITIONS * (BUCKETS + 1) * SQL_COMPACTION_FILES);
		for (size_t i = 0; i < table.n_objects; i++) {
			mixed[objects[i].partition - 1] +=
				objects[i].bucket ? 0 : (int64_t)objects[i].rows;
			assert_true(mixed[objects[i].partition - 1] < meta_split_rows(&table));
			free(objects[i].key);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(
		the_newest_row_wins_and_few_objects_remain) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
