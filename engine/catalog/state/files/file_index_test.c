/* Random commits against a walk over all files. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/catalog/state/files/file_index.h"
#include "engine/catalog/state/partition/partition_index.h"
#include "lib/data/json.h"

enum { TABLETS = 3, PARTITIONS = 7, FILES_MAX = 64, COMMITS = 3000 };

static size_t below(size_t n)
{
	static uint64_t state = 1;
	state = state * 6364136223846793005U + 1442695040888963407U;
	return (state >> 33) % n;
}

/* Inserts or removes one file anywhere, and returns its partition. */
static int64_t commit(struct meta_table *t)
{
	struct meta_file_change change = { 0 };
	const size_t list = below(TABLETS);
	struct meta_tablet *b = &t->tablets[list];
	const bool adds = below(FILES_MAX) >= b->n_rowsets;
	const size_t at = below(b->n_rowsets + adds);
	struct meta_rowset *r = &b->rowsets[at];
	t->version++;
	if (adds) {
		memmove(r + 1, r, (b->n_rowsets++ - at) * sizeof(*r));
		*r = (struct meta_rowset){ .partition = (int64_t)below(PARTITIONS),
			                   .rows = below(99) };
		(void)snprintf(r->id, sizeof(r->id), "%lld", (long long)t->version);
	}
	const struct meta_file_place place = { (uint32_t)list, (uint32_t)at, r->partition };
	change.rows = adds ? r->rows : -r->rows;
	if (!adds)
		memmove(r, r + 1, (--b->n_rowsets - at) * sizeof(*r));
	vec_push(&change.places, place);
	meta_file_index_commit(t, &change);
	vec_free(&change.places);
	return place.partition;
}

static void check_partition(struct meta_table *t, int64_t partition)
{
	_cleanup_(meta_table_slice_clear) struct meta_table slice =
		meta_table_slice(t, &partition, 1);
	_cleanup_json_ json_t *names = json_object();
	uint64_t rows = 0;
	for (size_t i = 0; i < TABLETS; i++) {
		size_t n = 0;
		for (size_t k = 0; k < t->tablets[i].n_rowsets; k++) {
			const struct meta_rowset *r = &t->tablets[i].rowsets[k];
			rows += r->rows;
			if (r->partition != partition)
				continue;
			assert_true(n < slice.tablets[i].n_rowsets);
			assert_string_equal(slice.tablets[i].rowsets[n++].id, r->id);
			json_object_set_new(names, r->id, json_true());
		}
		assert_int_equal(n, slice.tablets[i].n_rowsets);
	}
	meta_file_index_count(t);
	assert_int_equal(t->rows, rows);
	const size_t present = json_object_size(names);
	if (below(2))
		json_object_set_new(names, "absent", json_true());
	meta_file_places named = meta_files_named(t, names);
	assert_int_equal(named.n, present);
	for (size_t i = 0; i < named.n; i++)
		assert_int_equal(t->tablets[named.v[i].list].rowsets[named.v[i].position].partition,
		                 partition);
	vec_free(&named);
}

static void the_index_follows_commits(void **state)
{
	static struct meta_rowset rowsets[TABLETS][FILES_MAX];
	struct meta_tablet tablets[TABLETS] = { 0 };
	struct meta_table t = { .id = 1,
		                .version = 1,
		                .tablets = tablets,
		                .n_tablets = TABLETS,
		                .partitions = meta_partitions_new(json_object(), false) };
	(void)state;
	for (size_t i = 0; i < TABLETS; i++)
		tablets[i].rowsets = rowsets[i];
	for (size_t i = 0; i < COMMITS; i++) {
		meta_partition_ids changed = { 0 };
		const int64_t before = t.version;
		const bool unrecorded = below(100) == 0;
		t.version += unrecorded;
		int64_t partition = commit(&t);
		assert_int_equal(meta_changed_partitions(&t, before, &changed), !unrecorded);
		assert_true(unrecorded || (changed.n == 1 && changed.v[0] == partition));
		vec_free(&changed);
		if (below(3) == 0)
			check_partition(&t, (int64_t)below(PARTITIONS));
	}
	meta_partitions_free(t.partitions);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(the_index_follows_commits) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
