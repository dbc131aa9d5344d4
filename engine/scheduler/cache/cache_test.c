#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/scheduler/cache/cache.h"
#include "lib/base/fd.h"

enum { RANGES = 8, ROOM = 3 };
static char dir[] = "/tmp/roost-cache-XXXXXX";

static struct cache *open_cache(const char *salt)
{
	struct cache *c = NULL;
	struct err err = ERR_INIT;
	assert_int_equal(cache_open(dir, (int64_t)ROOM * CACHE_ENTRY_LEAST, salt, &c, &err), 0);
	return c;
}

/* Sets of scan ranges are bits. */
static struct cache_key key_of(struct cache *c, unsigned set, uint64_t ranges[RANGES])
{
	struct cache_key key = { .ranges = ranges };
	cache_digest(c, "sum", key.digest);
	for (unsigned i = 0; i < RANGES; i++)
		if (set >> i & 1)
			ranges[key.n++] = i;
	return key;
}

static void put(struct cache *c, unsigned set, int64_t value)
{
	_cleanup_(xchg_writer_freep) struct xchg_writer *w = NULL;
	struct err err = ERR_INIT;
	struct xchg_column column = { .name = (char[]){ "v" }, .type = XCHG_BIGINT };
	struct xchg_vector vector = { .data = (const uint8_t *)&value };
	const struct xchg_room room = { .max = CACHE_ENTRY_LEAST };
	const uint64_t *counts, *sizes;
	uint64_t ranges[RANGES];
	struct cache_key key = key_of(c, set, ranges);
	struct str rows;
	assert_int_equal(xchg_writer_new_held(&room, &column, 1, XCHG_LZ4, &w, &err), 0);
	assert_int_equal(xchg_writer_block(
				 w, 0, &(struct xchg_block){ .rows = 1, .columns = &vector }, &err),
	                 0);
	assert_int_equal(xchg_writer_finish(w, &counts, &sizes, &err), 0);
	rows.p = xchg_writer_held(w, &rows.len);
	cache_put(c, &key, STR_LIT("[]"), rows);
}

static unsigned find(struct cache *c, unsigned set)
{
	uint64_t ranges[RANGES];
	bool covered[RANGES];
	struct cache_key key = key_of(c, set, ranges);
	struct cache_rows rows = { 0 };
	unsigned found = 0;
	cache_find(c, &key, covered, &rows);
	for (size_t i = 0; i < key.n; i++)
		found |= (unsigned)covered[i] << ranges[i];
	assert_true(!found == !cache_rows_finish(&rows).p);
	cache_rows_free(&rows);
	return found;
}

static void entries_serve_whole_and_no_range_twice(void **state)
{
	(void)state;
	struct cache *c = open_cache("a");
	put(c, 0x03, 1);
	put(c, 0x06, 1);
	put(c, 0x10, 1);
	assert_int_equal(find(c, 0x0e), 0x06);
	assert_int_equal(find(c, 0x05), 0);
	assert_int_equal(find(c, 0xff), 0x13);
	put(c, 0x20, 1); /* in the place of what was used longest ago */
	assert_int_equal(find(c, 0x0e), 0);
	put(c, 0x20, 1);
	put(c, 0x20, 2);
	assert_true(cache_stats(c).compared == 2 && cache_stats(c).differed == 1);
	cache_close(c);
	c = open_cache("a");
	assert_int_equal(find(c, 0xff), 0x33);
	cache_close(c);
	c = open_cache("another build");
	assert_int_equal(find(c, 0xff), 0);
	cache_close(c);
}

static void *use(void *c)
{
	for (unsigned set = 1; set < 1 << RANGES; set++) {
		uint64_t ranges[RANGES];
		struct cache_key key = key_of(c, set, ranges);
		if (cache_claim(c, &key) == CACHE_MINE) {
			put(c, set, set);
			cache_release(c, &key);
		}
		(void)cache_wait(c, &key, 1);
		assert_int_equal(find(c, set) & ~set, 0);
	}
	return NULL;
}

static void many_stay_within_the_capacity(void **state)
{
	(void)state;
	struct cache *c = open_cache("a");
	pthread_t threads[4];
	for (size_t i = 0; i < ARRAY_LEN(threads); i++)
		assert_int_equal(pthread_create(&threads[i], NULL, use, c), 0);
	for (size_t i = 0; i < ARRAY_LEN(threads); i++)
		pthread_join(threads[i], NULL);
	assert_in_range(cache_stats(c).usage, 1, cache_stats(c).capacity);
	cache_close(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(entries_serve_whole_and_no_range_twice),
		cmocka_unit_test(many_stay_within_the_capacity),
	};
	struct err err = ERR_INIT;
	int failed = mkdtemp(dir) ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
	(void)fd_rm_rf(dir, &err);
	return failed;
}
