#include "engine/worker/server/fixture.h"

#include "engine/common/exec/blocks.h"
#include "engine/worker/node/transcode.h"

enum { OBJECT_BYTES = 1024 * 1024 };

#define KV "[{\"name\":\"k\",\"type\":\"BIGINT\"},{\"name\":\"v\",\"type\":\"VARCHAR\"}]"
#define K "[{\"name\":\"k\",\"type\":\"BIGINT\"}]"
#define K_WIDER "[{\"name\":\"k\",\"type\":\"HUGEINT\"}]"
#define G "[{\"name\":\"g\",\"type\":\"INTEGER\"}]"

static int load(void *arg, int fd, struct err *err)
{
	(void)arg;
	autofree char *bytes = xcalloc(1, OBJECT_BYTES);
	return fd_write_all(fd, bytes, OBJECT_BYTES, err);
}

/* An object that a query has brought into the cache. */
static void object_comes(struct node *n, const char *name)
{
	const struct store_cache_ask ask = {
		.name = name, .bytes = OBJECT_BYTES, .load = load, .by = deadline_in(30000)
	};
	struct store_cached *o = NULL;
	assert_int_equal(store_cache_get(n->cache, &ask, &o, NULL), 0);
	_cleanup_(exec_blocks_close) struct exec_blocks b = EXEC_BLOCKS_INIT;
	static const char zeros[EXEC_BLOCK];
	uint32_t sums[OBJECT_BYTES / EXEC_BLOCK];
	for (size_t i = 0; i < ARRAY_LEN(sums); i++)
		sums[i] = parquet_block_sum((int64_t)i, zeros, EXEC_BLOCK);
	assert_int_equal(exec_blocks_open(store_cached_path(o), OBJECT_BYTES, true, &b, NULL), 0);
	assert_true(exec_blocks_mark(&b, (struct s3_range){ 0, OBJECT_BYTES }, sums));
	store_cache_release(n->cache, o);
}

static struct store_cached *get(struct node *n, const char *name, const char *columns)
{
	_cleanup_json_ json_t *list = NULL;
	assert_int_equal(data_json_parse(str_of(columns), &list, NULL), 0);
	return node_transcoded(n->transcoder, name, list);
}

/* Whether a read finds decoded columns; path: where. */
static bool reads(struct node *n, const char *name, const char *columns, char **ret_path)
{
	struct store_cached *o = get(n, name, columns);
	_cleanup_json_ json_t *list = NULL;
	assert_int_equal(data_json_parse(str_of(columns), &list, NULL), 0);
	if (!o)
		node_transcode_later(n->transcoder, name, OBJECT_BYTES, list);
	if (o && ret_path)
		*ret_path = xstrdup(store_cached_path(o));
	if (o)
		store_cache_release(n->cache, o);
	return o != NULL;
}

static void wait_runs(int want)
{
	struct deadline by = deadline_in(60000);
	while (atomic_load(&fake.runs) < want && !deadline_passed(by))
		clock_sleep_ms(5);
	clock_sleep_ms(50);
	assert_int_equal(atomic_load(&fake.runs), want);
}

static void wait_made(struct node *n, uint64_t want)
{
	struct deadline by = deadline_in(60000);
	while (atomic_load(&n->count.columns_made) < want && !deadline_passed(by))
		clock_sleep_ms(5);
	assert_int_equal(atomic_load(&n->count.columns_made), want);
}

static void what_is_read_again_is_decoded(void **state)
{
	struct place *p = *state;
	struct node *n = p->nodes[0];
	autofree char *first = NULL;
	autofree char *second = NULL;
	object_comes(n, "o");
	assert_false(reads(n, "o", KV, NULL));
	assert_false(reads(n, "o", KV, NULL));
	wait_made(n, 1);
	assert_true(reads(n, "o", KV, &first));
	assert_true(reads(n, "o", K, NULL));
	assert_false(reads(n, "other", K, NULL));
	assert_null(get(n, "o", K_WIDER));
	assert_int_equal(atomic_load(&fake.runs), 1);
	/* Another column: one file with all of them takes the place of the first. */
	assert_false(reads(n, "o", G, NULL));
	struct store_cached *reader = get(n, "o", K);
	assert_false(reads(n, "o", G, NULL));
	wait_made(n, 2);
	assert_true(reads(n, "o", G, &second));
	assert_true(reads(n, "o", KV, NULL));
	assert_true(fd_exists(first)); /* while it is read */
	store_cache_release(n->cache, reader);
	assert_false(fd_exists(first));
	assert_true(fd_exists(second));
}

static void what_cannot_be_decoded_is_left_alone(void **state)
{
	struct place *p = *state;
	struct node *n = p->nodes[0];
	object_comes(n, "o");
	atomic_store(&fake.fail_next, 1);
	for (int i = 0; i < 2; i++)
		assert_false(reads(n, "o", K, NULL));
	wait_runs(1);
	for (int i = 0; i < 5; i++) /* not again and again */
		assert_false(reads(n, "o", K, NULL));
	wait_runs(1);
	/* One that is not in the cache any more, and a small one. */
	for (int i = 0; i < 5; i++) {
		assert_false(reads(n, "gone", K, NULL));
		_cleanup_json_ json_t *none = json_array();
		node_transcode_later(n->transcoder, "small", 1000, none);
	}
	wait_runs(1);
}

static void a_full_cache_admits_hot_columns(void **state)
{
	struct place *p = *state;
	struct node *n = p->nodes[0];
	struct store_cache_stats stats;
	for (int i = 0; i < 4; i++) { /* the cache is full */
		char name[] = { 'a', (char)('0' + i), '\0' };
		object_comes(n, name);
	}
	for (int i = 0; i < 2; i++)
		assert_false(reads(n, "a0", K, NULL));
	wait_made(n, 1);
	assert_true(reads(n, "a0", K, NULL));
	store_cache_stats(n->cache, &stats);
	assert_int_equal(stats.objects, 3);
	assert_int_equal(stats.columns, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(what_is_read_again_is_decoded, setup, teardown),
		cmocka_unit_test_setup_teardown(what_cannot_be_decoded_is_left_alone, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(a_full_cache_admits_hot_columns, setup, teardown),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
