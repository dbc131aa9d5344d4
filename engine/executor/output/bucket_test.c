#include "engine/executor/task/fixture.h"

#include <inttypes.h>
#include "engine/common/exchange/bucket.h"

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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(both_sides_of_a_load_know_the_same_bucket),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
