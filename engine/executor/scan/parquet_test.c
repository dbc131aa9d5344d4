/* Compares the pages, zone maps and Bloom filters of Parquet files with the values that DuckDB's reader returns.
 * PARQUET_FILES may hold a pattern of further files to compare. */
#include <glob.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/formats/field_member.h"
#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/file_zones.h"
#include "engine/executor/scan/nested.h"
#include "lib/base/fd.h"

/* DuckDB is not instrumented. */
const char *__tsan_default_options(void);
const char *__tsan_default_options(void)
{
	return "ignore_noninstrumented_modules=1";
}

enum { THREADS = 3 };

static char dir[] = "/tmp/roost-parquet-XXXXXX";
static duckdb_database db;
static duckdb_connection con;

static int setup(void **state)
{
	(void)state;
	scan_cache_set_capacity(64 << 20);
	return !mkdtemp(dir) || duckdb_open(NULL, &db) || duckdb_connect(db, &con) ||
	       duckdb_query(con, "SET threads = 1", NULL);
}

static int teardown(void **state)
{
	(void)state;
	scan_cache_set_capacity(0);
	duckdb_disconnect(&con);
	duckdb_close(&db);
	return fd_rm_rf(dir, NULL) < 0 || scan_cache_used() != 0;
}

struct comparison {
	struct scan_address address;
	struct scan_type type;
	VEC(uint64_t) expected; /* by row: the hash of its serialized value; 0 for NULL */
	atomic_uint threads, differences;
};

static bool ask_duckdb(struct comparison *x)
{
	const struct segment_column *column = &x->address.file->segment->columns[x->address.column];
	autofree char *from = strstr(column->name, FIELD_MEMBER_SEPARATOR)
	                              ? xasprintf("'%s'", column->name)
	                              : xasprintf("#%u", x->address.column + 1);
	for (char *quote = from; (quote = strchr(quote, '\''));)
		*quote = '"';
	autofree char *sql =
		xasprintf("SELECT CAST(%s(%s)) AS %s) FROM read_parquet('%s')",
	                  x->type.id == XCHG_TIMESTAMP ? "make_timestamp(epoch_us" : "(", from,
	                  column->type, x->address.file->path);
	_cleanup_(duckdb_destroy_result) duckdb_result result;
	_cleanup_buf_ struct buf value = BUF_INIT(SEGMENT_PAGE_MAX);
	if (duckdb_query(con, sql, &result)) {
		print_error("%s: %.200s\n", sql, duckdb_result_error(&result));
		return false;
	}
	for (duckdb_data_chunk chunk; (chunk = duckdb_fetch_chunk(result));
	     duckdb_destroy_data_chunk(&chunk)) {
		duckdb_vector v = duckdb_data_chunk_get_vector(chunk, 0);
		_cleanup_(scan_shape_freep) struct scan_shape *shape = scan_shape_new(v);
		const uint64_t *valid = duckdb_vector_get_validity(v);
		const size_t length =
			x->type.width || x->type.id == XCHG_NESTED ? 0 : sizeof(uint32_t);
		for (size_t row = 0, n = duckdb_data_chunk_get_size(chunk); row < n; row++) {
			buf_reset(&value);
			if (!valid || segment_bit(valid, row))
				scan_nested_write(shape, v, row, &value);
			vec_push(
				&x->expected,
				!value.len ? 0
				: x->type.kind == SEGMENT_INT
					? ~segment_hash_int(scan_stored_int(x->type.width,
			                                                    scan_is_float(&x->type),
			                                                    value.p, 0))
					: ~segment_hash_string(x->type.kind,
			                                       (struct str){ value.p + length,
			                                                     value.len - length }));
		}
	}
	return true;
}

static bool bloom_has(struct scan_address a, enum segment_kind kind,
                      const struct segment_page *page, size_t row)
{
	_cleanup_(scan_predicate_freep) struct scan_predicate *p =
		scan_predicate_new(SCAN_RANGE, 0);
	if (kind == SEGMENT_BYTES)
		scan_predicate_add_string(p, segment_string(page, row));
	else
		p->low = p->high = segment_wide(page, row);
	scan_predicate_finish_comparison(p, SCAN_EQUAL);
	return scan_parquet_may_have(a, p, NULL) == 1;
}

static bool page_matches(const struct comparison *x, struct scan_address a,
                         const struct segment_page *page)
{
	const struct segment_page_info z = scan_parquet_zone(a);
	const uint64_t *expected = x->expected.v;
	for (size_t g = 0; g < a.group; g++)
		expected += a.file->segment->group_rows[g];
	for (size_t row = 0; row < page->rows; row++) {
		const int64_t key = segment_order_key(x->type.kind, page, row);
		if (segment_is_null(page, row)
		            ? expected[row] || !(z.nulls || z.unknown)
		            : expected[row] != ~segment_hash(x->type.kind, page, row) ||
		                      key < z.min || key > z.max ||
		                      (row % 1000 == 0 && !bloom_has(a, x->type.kind, page, row)))
			return false;
	}
	return true;
}

/* One thread reads forward, one backward, and one every other group. */
static void *compare_pages(void *arg)
{
	struct comparison *x = arg;
	const uint32_t way = x->threads++, n = x->address.file->segment->n_groups;
	struct scan_reader r = { .once = true };
	for (uint32_t i = 0; i < n && !x->differences; i += way == 2 ? 2 : 1) {
		struct scan_address a = x->address;
		a.group = way == 1 ? n - 1 - i : i;
		(void)scan_parquet_refine(a, &r.err);
		struct scan_block *page = scan_reader_page(&r, a.file, a.column, a.group);
		if ((!page || !page_matches(x, a, page->data)) && !x->differences++)
			(void)fprintf(stderr, "%s: column %u differs in group %u. %s\n",
			              a.file->path, a.column, a.group, r.err.msg);
		scan_cache_release(page);
	}
	scan_reader_close(&r);
	return NULL;
}

struct outcome {
	unsigned equal, different, declined; /* columns */
};

static void compare_file(const char *path, struct outcome *o)
{
	struct scan_file *file = NULL;
	struct err err = ERR_INIT;
	if (scan_cache_open(path, &file, &err) < 0) {
		print_error("%s\n", err.msg);
		o->different++;
		return;
	}
	for (uint32_t i = 0; i < file->segment->n_columns; i++) {
		struct comparison x = { .address = { file, i, 0, NULL } };
		pthread_t threads[THREADS];
		if (!scan_type_parse(file->segment->columns[i].type, &x.type)) {
			print_message("%s: column %s is left to DuckDB\n", path,
			              file->segment->columns[i].name);
			o->declined++;
			continue;
		}
		x.differences = !ask_duckdb(&x) || x.expected.n != file->segment->rows;
		for (size_t t = 0; t < THREADS; t++)
			assert_int_equal(pthread_create(&threads[t], NULL, compare_pages, &x), 0);
		for (size_t t = 0; t < THREADS; t++)
			assert_int_equal(pthread_join(threads[t], NULL), 0);
		++*(x.differences ? &o->different : &o->equal);
		vec_free(&x.expected);
	}
	scan_cache_release(&file->block);
}

static char *write_file(const char *select, const char *options)
{
	static unsigned files;
	char *path = xasprintf("%s/%u.parquet", dir, files++);
	autofree char *sql = xasprintf("COPY (%s) TO '%s' (%s)", select, path, options);
	_cleanup_(duckdb_destroy_result) duckdb_result result;
	if (duckdb_query(con, sql, &result))
		fail_msg("%s", duckdb_result_error(&result));
	return path;
}

static void every_type_matches(void **state)
{
	static const char *const cases[][3] = {
		/* a number of row i, the rows, the writer's options */
		{ "if(hash(i, 1) % 4 = 0, NULL, hash(i) % 700)", "32769", "COMPRESSION snappy" },
		{ "if(i // 17000 = 0, NULL, hash(i))", "36000",
		  "COMPRESSION zstd, PARQUET_VERSION V2" },
		{ "hash(i)", "17000", "COMPRESSION lz4_raw" },
		{ "hash(i) % 7", "100", "COMPRESSION brotli" },
		{ "i * 3", "4097", "COMPRESSION gzip, PARQUET_VERSION V2, ROW_GROUP_SIZE 2048" },
		{ "NULL", "1", "COMPRESSION uncompressed" },
	};
	struct outcome o = { 0 };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		autofree char *select = xasprintf(
			"SELECT n %% 3 = 0, (n %% 128)::TINYINT, (n %% 30000)::SMALLINT, (n %% "
			"2147483647)::INT AS k, n, u, (u %% 4294967296)::UINTEGER, "
			"(n / 7)::FLOAT, if(n %% 50 = 0, 'nan'::DOUBLE, n / 3) AS d, (n %% "
			"99)::DECIMAL(4, 1), k::DECIMAL(18, 2), k::DECIMAL(28, 4), "
			"n::DECIMAL(38, 18) AS w, DATE '2000-01-01' + k %% 40000, make_timestamp(k "
			"* 1000000::BIGINT) AS t, t::TIMESTAMP_MS, t::TIMESTAMP_NS, "
			"repeat('é' || n, k %% 4) AS s, encode(s), [k, NULL, k][:k %% 4] AS l, "
			"if(k %% 5 = 1, NULL, {a: s, b: [l, [], NULL][:k %% 5], c: MAP {'d': d, "
			"'e': -1}, w: w}) AS m "
			"FROM (SELECT (%s)::UBIGINT AS u, (u // 2)::BIGINT * if(u %% 2 = 0, 1, -1) "
			"AS n FROM range(%s) r(i))",
			cases[i][0], cases[i][1]);
		autofree char *path = write_file(select, cases[i][2]);
		compare_file(path, &o);
	}
	assert_int_equal(o.equal, 25 * ARRAY_LEN(cases));
}

static void a_row_group_has_several_spans(void **state)
{
	autofree char *path = write_file("SELECT (i % 1000)::VARCHAR FROM range(1100000) r(i)",
	                                 "ROW_GROUP_SIZE 2000000");
	struct outcome o = { 0 };
	(void)state;
	compare_file(path, &o);
	assert_int_equal(o.equal, 1);
}

struct shortcuts {
	unsigned passes, keeps;
};

static void compare_verdicts(const struct scan_part *part, const struct scan_predicate *p,
                             struct shortcuts *taken)
{
	const bool passes = scan_file_passes(part, p), may_prune = scan_file_may_prune(part, p);
	struct scan_address a = { part->file, (uint32_t)part->map->column, 0, NULL };
	for (; a.group < part->n_groups; a.group++) {
		const struct segment_page_info z = scan_parquet_zone(a);
		const enum scan_verdict v =
			scan_predicate_judge(p, &z, part->file->segment->group_rows[a.group]);
		assert_true(!passes || v == SCAN_ALL_ROWS);
		assert_true(may_prune || v != SCAN_NO_ROW);
	}
	taken->passes += passes;
	taken->keeps += !passes && !may_prune;
}

static void zones_of_a_file_agree_with_those_of_its_row_groups(void **state)
{
	static const int64_t bounds[] = { -1, 0, 1, 50, 99, 100, 2047, 2048, 9000, 10239, 10240 };
	autofree char *path =
		write_file("SELECT i, i % 100, if(i = 5000, NULL, i % 100), if(i < 2048, NULL, i % "
	                   "100), NULL::BIGINT, "
	                   "if(i = 9000, 1e30, i % 100)::DECIMAL(38, 0) FROM range(10240) r(i)",
	                   "ROW_GROUP_SIZE 2048");
	struct scan_file *file = NULL;
	struct shortcuts taken = { 0 };
	(void)state;
	assert_int_equal(scan_cache_open(path, &file, &(struct err)ERR_INIT), 0);
	struct scan_origin origin = { .kind = SCAN_STORED };
	const struct scan_part part = { .file = file,
		                        .map = &origin,
		                        .n_groups = file->segment->n_groups,
		                        .is_parquet = true };
	const size_t n = ARRAY_LEN(bounds);
	for (; origin.column < (int)file->segment->n_columns; origin.column++) {
		for (size_t i = 0; i < 2 * n * n; i++) {
			struct scan_predicate p = { .op = SCAN_RANGE,
				                    .negate = i % 2,
				                    .low = bounds[i / 2 % n],
				                    .high = bounds[i / 2 / n] };
			compare_verdicts(&part, &p, &taken);
			p.op = SCAN_IS_NULL;
			compare_verdicts(&part, &p, &taken);
		}
	}
	assert_true(taken.passes && taken.keeps);
	scan_cache_release(&file->block);
}

static void other_types_are_declined(void **state)
{
	autofree char *types = write_file(
		"SELECT uuid(), TIME '1:02:03', INTERVAL 1 DAY, [uuid()], 1", "COMPRESSION zstd");
	struct outcome o = { 0 };
	(void)state;
	compare_file(types, &o);
	assert_int_equal(o.declined, 4);
	assert_int_equal(o.equal, 1);
}

static void files_of_other_writers_match(void **state)
{
	const char *pattern = getenv("PARQUET_FILES");
	struct outcome o = { 0 };
	glob_t found;
	(void)state;
	assert_int_equal(
		glob(pattern ? pattern : "engine/common/parquet/corpus/reader/*", 0, NULL, &found),
		0);
	for (size_t i = 0; i < found.gl_pathc; i++)
		compare_file(found.gl_pathv[i], &o);
	print_message("%zu files: %u equal columns, %u different, %u declined\n", found.gl_pathc,
	              o.equal, o.different, o.declined);
	globfree(&found);
	assert_true(o.equal && !o.different);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_type_matches),
		cmocka_unit_test(a_row_group_has_several_spans),
		cmocka_unit_test(zones_of_a_file_agree_with_those_of_its_row_groups),
		cmocka_unit_test(other_types_are_declined),
		cmocka_unit_test(files_of_other_writers_match),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
