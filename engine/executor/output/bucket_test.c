/* Tier: not in make test-quick. */
#include "engine/executor/task/fixture.h"

#include <inttypes.h>
#include "engine/common/exchange/bucket.h"
#include "engine/common/exchange/shuffle.h"

enum { TEXTS = 2000, LONGEST = 40 };

/* Texts of all lengths up to LONGEST, the same in each run. */
static void fill(char texts[TEXTS][LONGEST + 1])
{
	uint64_t random = 7;
	for (size_t i = 0; i < TEXTS; i++) {
		for (size_t k = 0; k < i % (LONGEST + 1); k++) {
			random = random * 6364136223846793005U + 1442695040888963407U;
			texts[i][k] = (char)('!' + (random >> 33) % 90);
		}
	}
}

static void add(struct buf *rows, const char *a, const char *b)
{
	const struct str both[] = { str_of(a), str_of(b) };
	(void)buf_adds(rows, rows->len ? ", (" : "(");
	duck_literal(rows, a);
	(void)buf_adds(rows, ", ");
	duck_literal(rows, b);
	(void)buf_addf(rows, ", %" PRIu64 "::UBIGINT, %" PRIu64 "::UBIGINT)",
	               xchg_bucket_hash(both, 1), xchg_bucket_hash(both, 2));
}

static void both_sides_of_a_load_know_the_same_bucket(void **state)
{
	static char texts[TEXTS][LONGEST + 1];
	(void)state;
	fill(texts);
	_cleanup_buf_ struct buf rows = BUF_INIT(1 << 20);
	for (size_t i = 0; i < TEXTS; i++)
		add(&rows, texts[i], texts[(i * 7 + 3) % TEXTS]);
	autofree char *sql = xasprintf("SELECT count(*), count_if(" RPC_BUCKET_HASH
	                               "(a) = one AND " RPC_BUCKET_HASH
	                               "(a, b) = two) FROM (VALUES %s) AS t(a, b, one, two)",
	                               buf_cstr(&rows));
	expect(sql, NULL, "2000|2000\n");
}

static void a_shuffle_finds_the_buckets_of_integers_and_nulls(void **state)
{
	enum { ROWS = 400 };
	int64_t values[ROWS] = { 0, INT64_MIN, INT64_MAX };
	uint64_t one[ROWS], two[ROWS];
	uint8_t valid[ROWS / 8];
	(void)state;
	memset(valid, 0xff, sizeof(valid));
	valid[ROWS / 8 - 1] = 0x7f;
	for (size_t i = 3, power = 1; i < ROWS; i++, power = i % 19 ? power * 10 : 1)
		values[i] =
			(int64_t)(power % 1000000000000000001U + i / 19 - 10) * (i % 7 ? 1 : -1);
	const struct xchg_column column = { .type = XCHG_BIGINT };
	const struct xchg_vector vector = { valid, (const uint8_t *)values, NULL };
	xchg_hash_like_buckets(&column, &vector, ROWS, true, one);
	memcpy(two, one, sizeof(two));
	xchg_hash_like_buckets(&column, &vector, ROWS, false, two);
	_cleanup_buf_ struct buf rows = BUF_INIT(1 << 20);
	for (size_t i = 0; i < ROWS; i++)
		(void)buf_addf(&rows,
		               "%s(if(%d, '%" PRId64 "', NULL), %" PRIu64 "::UBIGINT, %" PRIu64
		               "::UBIGINT)",
		               i ? ", " : "", i + 1 < ROWS, values[i], one[i], two[i]);
	autofree char *sql = xasprintf("SELECT count(*), count_if(" RPC_BUCKET_HASH
	                               "(a) = one AND " RPC_BUCKET_HASH
	                               "(a, a) = two) FROM (VALUES %s) AS t(a, one, two)",
	                               buf_cstr(&rows));
	expect(sql, NULL, "400|400\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(both_sides_of_a_load_know_the_same_bucket),
		cmocka_unit_test(a_shuffle_finds_the_buckets_of_integers_and_nulls),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
