#include "engine/catalog/lake/iceberg_choice.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "engine/catalog/lake/survey.h"
#include "lib/net/http_server.h"

enum { FILES = 50, COLUMNS = 40, FILES_MAX = 20 * FILES };

/* The store serves any table "N": its list "N/list" has N manifests "N/M" of FILES files. In file k of the table, column c has only the
 * value k * c, but odd files lack the metrics of odd columns other than the first. */
struct fixture {
	struct http_server *store;
	atomic_int downloads; /* The number of manifest downloads. */
	json_t *properties;
	struct err err;
	struct metastore m;
	struct lake *lake;
};

static json_t *field(int id, json_t *type)
{
	return json_pack("{s:i, s:o, s:o}", "field-id", id, "name", json_sprintf("f%d", id), "type",
	                 type);
}

static json_t *plain(int id, const char *type)
{
	return field(id, json_string(type));
}

static json_t *record(json_t *fields)
{
	return json_pack("{s:s, s:o}", "type", "record", "fields", fields);
}

static json_t *by_column(int id, const char *type)
{
	return field(id, json_pack("{s:s, s:o}", "type", "array", "items",
	                           record(json_pack("[o, o]", plain(1, "int"), plain(2, type)))));
}

static json_t *entry_of(int64_t k)
{
	json_t *nulls = json_array(), *bounds = json_array();
	for (int i = 0; i < COLUMNS; i++) {
		const int c = k % 3 ? i + 1 : COLUMNS - i;
		const uint64_t value = htole64((uint64_t)(k * c));
		if (k % 2 && c % 2 && c > 1)
			continue;
		json_array_append_new(nulls, json_pack("{s:i, s:i}", "1", c, "2", 0));
		json_array_append_new(bounds, json_pack("{s:i, s:o}", "1", c, "2",
		                                        json_stringn_nocheck((const char *)&value,
		                                                             sizeof(value))));
	}
	return json_pack("{s:{s:o, s:s, s:i, s:o, s:O, s:o}}", "2", "100",
	                 json_sprintf("s3://lake/%d", (int)k), "101", "PARQUET", "103", 1, "110",
	                 nulls, "125", bounds, "128", bounds);
}

static void serve(void *arg, struct http_req *req)
{
	struct fixture *f = arg;
	autofree char *path = str_dup(http_req_tail(req));
	char *name = NULL;
	const long manifests = strtol(path, &name, 10), manifest = strtol(name + 1, NULL, 10);
	const bool is_list = strcmp(name, "/list") == 0;
	_cleanup_buf_ struct buf file = BUF_INIT(METASTORE_BYTES_MAX);
	_cleanup_json_ json_t *rows = json_array(), *meta = json_object(), *schema = NULL;
	for (int i = 0; i < (is_list ? manifests : FILES); i++)
		json_array_append_new(
			rows, is_list ? json_pack("{s:o, s:i}", LIST_PATH,
		                                  json_sprintf("s3://lake/%ld/%d", manifests, i),
		                                  LIST_ADDED, FILES)
				      : entry_of(manifest * FILES + i));
	if (is_list)
		schema = record(json_pack("[o, o]", plain(500, "string"), plain(504, "int")));
	else
		schema = record(json_pack(
			"[o]",
			field(2, record(json_pack("[o, o, o, o, o, o]", plain(100, "string"),
		                                  plain(101, "string"), plain(103, "long"),
		                                  by_column(110, "long"), by_column(125, "bytes"),
		                                  by_column(128, "bytes"))))));
	f->downloads += !is_list;
	(void)avro_write(schema, meta, rows, &file, NULL);
	http_answer(req, 200, "application/avro", buf_str(&file));
}

static struct lake_table *table_of(struct fixture *f, int manifests)
{
	struct lake_table *t = xcalloc(1, sizeof(*t));
	json_t *metadata =
		json_pack("{s:o, s:i, s:[{s:i, s:[]}], s:{s:i, s:o}}", "location",
	                  json_sprintf("%d", manifests), "current-snapshot-id", 1,
	                  "partition-specs", "spec-id", 0, "fields", "snapshot", "snapshot-id", 1,
	                  "manifest-list", json_sprintf("s3://lake/%d/list", manifests));
	*t = (struct lake_table){ .lake = f->lake,
		                  .m = &f->m,
		                  .metadata = metadata,
		                  .snapshot = json_object_get(metadata, "snapshot"),
		                  .fields = json_array(),
		                  .item = lake_item_new(metadata) };
	for (int c = 1; c <= COLUMNS; c++)
		json_array_append_new(t->fields,
		                      json_pack("{s:i, s:s}", "id", c, "type", "BIGINT"));
	return t;
}

static struct lake_test below(size_t column_id, int64_t limit)
{
	return (struct lake_test){ .kind = LAKE_RANGE,
		                   .column = column_id - 1,
		                   .high = { .number = limit - 1, .known = true } };
}

/* Returns the number of files, or the error. */
static int choose(struct fixture *f, int manifests, struct lake_wanted wanted)
{
	_cleanup_(lake_closep) struct lake_table *t = table_of(f, manifests);
	_cleanup_(lake_files_clear) struct lake_files files = { 0 };
	f->downloads = 0;
	const int rc = lake_files(t, &wanted, &files);
	return rc < 0 ? rc : (int)json_array_size(files.objects);
}

static int first_file(struct fixture *f, int manifests)
{
	return choose(f, manifests, (struct lake_wanted){ .test = below(1, 1) });
}

/* Limits the cache to about this number of manifests. */
static void limit_cache(struct fixture *f, size_t manifests)
{
	size_t bytes = 0;
	{
		_cleanup_(lake_closep) struct lake_table *t = table_of(f, 2);
		const struct lake_test test = below(1, 1);
		_cleanup_(lake_choice_release) struct lake_choice c = { .table = t, .test = &test };
		assert_int_equal(lake_choose(&c), 0);
		bytes = c.bytes / 2;
	}
	struct lake_limits limits = *lake_limits(f->lake);
	limits.index_bytes = manifests * bytes;
	lake_free(f->lake);
	f->lake = lake_new_with(limits);
}

static int setup(void **state)
{
	static struct http_route route = { .method = "GET", .path = "/lake/*", .handler = serve };
	struct fixture *f = *state = route.arg = xcalloc(1, sizeof(*f));
	struct lake_limits limits = lake_limits_for(0);
	const struct http_server_config config = { .listen = "127.0.0.1:0",
		                                   .routes = &route,
		                                   .n_routes = 1 };
	if (http_server_start(&config, &f->store, &f->err) < 0)
		return -1;
	f->properties =
		json_pack("{s:s, s:s, s:s, s:s, s:s, s:o}", "type", "iceberg",
	                  "iceberg.catalog.type", "hadoop", "warehouse", "s3://lake",
	                  "aws.s3.access_key", "a", "aws.s3.secret_key", "b", "aws.s3.endpoint",
	                  json_sprintf("http://127.0.0.1:%d", http_server_port(f->store)));
	f->m = (struct metastore){ .properties = f->properties,
		                   .wait.by = deadline_in(LAKE_REQUEST_MS),
		                   .err = &f->err };
	limits.files = FILES_MAX;
	f->lake = lake_new_with(limits);
	return metastore_open(&f->m);
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	lake_free(f->lake);
	metastore_close(&f->m);
	json_decref(f->properties);
	http_server_stop(f->store, 0);
	free(f);
	return 0;
}

static void test_too_many_files_evict_nothing(void **state)
{
	struct fixture *f = *state;
	limit_cache(f, 24);
	assert_int_equal(first_file(f, 10), 1);
	assert_int_equal(choose(f, 22, (struct lake_wanted){ 0 }), -E2BIG);
	assert_int_equal(f->downloads, 0);
	assert_int_equal(choose(f, 22, (struct lake_wanted){ .test = below(1, FILES_MAX + 1) }),
	                 -E2BIG);
	assert_non_null(strstr(f->err.msg, "more than 1000 files"));
	assert_int_equal(first_file(f, 10), 1);
	assert_int_equal(f->downloads, 0);
	assert_int_equal(choose(f, 22, (struct lake_wanted){ .test = below(1, FILES_MAX) }),
	                 FILES_MAX);
}

static void test_only_an_index_that_fits_evicts_others(void **state)
{
	struct fixture *f = *state;
	limit_cache(f, 8);
	assert_int_equal(first_file(f, 4), 1);
	assert_int_equal(first_file(f, 12), 1);
	assert_int_equal(first_file(f, 4), 1);
	assert_int_equal(f->downloads, 0);
	assert_int_equal(first_file(f, 7), 1);
	assert_int_equal(first_file(f, 7), 1);
	assert_int_equal(f->downloads, 0);
	assert_int_equal(first_file(f, 4), 1);
	assert_in_range(f->downloads, 3, 4);
}

static void test_queries_share_manifests_that_the_cache_lacks(void **state)
{
	struct fixture *f = *state;
	limit_cache(f, 8);
	assert_int_equal(first_file(f, 7), 1);
	_cleanup_(lake_closep) struct lake_table *t = table_of(f, 6);
	const struct lake_test test = below(1, FILES_MAX);
	_cleanup_(lake_choice_release) struct lake_choice running = { .table = t, .test = &test };
	assert_int_equal(lake_choose(&running), 0);
	assert_int_equal(first_file(f, 6), 1);
	assert_int_equal(f->downloads, 0);
}

static void test_any_column_prunes_without_another_download(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(first_file(f, 3), 1);
	assert_int_equal(f->downloads, 3);
	for (size_t c = 2; c <= COLUMNS; c++) {
		/* Files 0 to 59 pass, and so do the 45 later ones without metrics. */
		assert_int_equal(
			choose(f, 3, (struct lake_wanted){ .test = below(c, 60 * (int64_t)c) }),
			c % 2 ? 105 : 60);
		assert_int_equal(f->downloads, 0);
	}
	assert_int_equal(
		choose(f, 3, (struct lake_wanted){ .test = { .kind = LAKE_NULL, .column = 2 } }),
		75);
}

static void test_a_batch_needs_few_manifests(void **state)
{
	struct fixture *f = *state;
	assert_int_equal(choose(f, 100, (struct lake_wanted){ .batch = 4 }), 4 * LAKE_BATCH_SHARE);
	assert_in_range(f->downloads, 1, 4);
}

static void test_survey(void **state)
{
	_cleanup_(lake_closep) struct lake_table *t = table_of(*state, 2);
	_cleanup_(lake_survey_release) struct lake_survey s = { 0 };
	const struct lake_test test = below(1, 60);
	assert_int_equal(lake_survey(t, &test, 2, &s), 0);
	assert_int_equal(s.files.n, 60);
	for (size_t k = 0; k < s.files.n; k++) {
		assert_int_equal(s.files.v[k].nulls, k % 2 ? -1 : 0);
		assert_int_equal(s.files.v[k].high.known, k % 2 == 0);
		assert_true(k % 2 || s.files.v[k].high.number == 3 * (__int128)k);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_too_many_files_evict_nothing, setup, teardown),
		cmocka_unit_test_setup_teardown(test_only_an_index_that_fits_evicts_others, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(test_any_column_prunes_without_another_download,
		                                setup, teardown),
		cmocka_unit_test_setup_teardown(test_queries_share_manifests_that_the_cache_lacks,
		                                setup, teardown),
		cmocka_unit_test_setup_teardown(test_a_batch_needs_few_manifests, setup, teardown),
		cmocka_unit_test_setup_teardown(test_survey, setup, teardown),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
