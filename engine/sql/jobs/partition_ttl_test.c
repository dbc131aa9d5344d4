#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "engine/catalog/state/state.h"
#include "engine/sql/jobs/partition_ttl.h"
#include "lib/data/json.h"

/* 2024-03-10 12:00:00, a Sunday. */
enum { NOW = 1710072000 };
static const struct sql_partition_clock UTC = { NOW, NOW, NOW };

static struct meta_table *table(const char *partitions, const char *properties)
{
	struct meta_table *t = NULL;
	struct err err = ERR_INIT;
	autofree char *text = xasprintf("{\"db\":\"d\",\"name\":\"t\",\"columns\":[{\"name\":\"d\","
	                                "\"type\":\"DATE\",\"declared\":"
	                                "\"date\",\"nullable\":true,\"key\":true},{\"name\":\"k\","
	                                "\"type\":\"BIGINT\",\"declared\":"
	                                "\"bigint\",\"nullable\":true,\"key\":false}],\"keys_"
	                                "type\":\"DUPLICATE\",\"keys\":[\"d\"],"
	                                "\"distribution\":[\"k\"],\"buckets\":1,\"replication_"
	                                "num\":1,\"storage\":\"local\","
	                                "\"partitions\":%s,\"properties\":%s}",
	                                partitions, properties);
	_cleanup_json_ json_t *p = json_loads(text, 0, NULL);
	assert_non_null(p);
	if (meta_table_decode(p, &t, &err) < 0)
		fail_msg("%s", err.msg);
	return t;
}

#define BY "{\"by\":{\"columns\":[{\"name\":\"d\"}],\"auto\":false},\"list\":["
#define PART(name, from, to) \
	"{\"name\":\"" name "\",\"values\":{\"from\":\"" from "\",\"to\":\"" to "\"}}"
#define DAYS                                                                     \
	BY PART("a", "2024-03-01", "2024-03-02") "," PART(                       \
		"b", "2024-03-08",                                               \
		"2024-03-09") "," PART("c", "2024-03-10",                        \
	                               "2024-03-11") "," PART("d", "2024-03-11", \
	                                                      "2024-03-12") "]}"
#define MADE                                                                                       \
	"{\"by\":{\"columns\":[{\"name\":\"d\",\"unit\":\"month\"}],\"auto\":true},\"list\":["     \
	"{\"name\":\"old\",\"values\":{\"in\":[[\"2024-01-01\"]]}},{\"name\":\"new\",\"values\":{" \
	"\"in\":[["                                                                                \
	"\"2024-02-01\"]]}},{\"name\":\"none\",\"values\":{\"in\":[[null]]}}]}"

static void partitions_go_with_time(void **state)
{
	(void)state;
	static const struct {
		const char *partitions, *properties, *gone;
	} cases[] = {
		{ DAYS, "{}", "[]" },
		{ DAYS, "{\"partition_ttl\":\"1 DAY\"}", "[\"b\",\"a\"]" },
		{ DAYS, "{\"partition_ttl\":\"interval 40 hours\"}", "[\"a\"]" },
		{ DAYS, "{\"partition_live_number\":\"1\"}", "[\"b\",\"a\"]" },
		{ DAYS, "{\"partition_live_number\":\"3\"}", "[]" },
		{ DAYS,
		  "{\"dynamic_partition.time_unit\":\"DAY\",\"dynamic_partition.start\":\"-2\","
		  "\"dynamic_partition.end\":\"1\"}",
		  "[\"a\"]" },
		{ DAYS,
		  "{\"dynamic_partition.enable\":\"false\",\"dynamic_partition.time_unit\":\"DAY\","
		  "\"dynamic_partition.start\":\"-2\"}",
		  "[]" },
		{ MADE, "{\"partition_ttl\":\"1 MONTH\"}", "[\"old\"]" },
		{ MADE, "{\"partition_live_number\":\"1\"}", "[\"old\"]" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct meta_table *t = table(cases[i].partitions, cases[i].properties);
		_cleanup_json_ json_t *gone = sql_partitions_old(NULL, t, &UTC);
		autofree char *text = data_json_text(gone);
		if (strcmp(text, cases[i].gone) != 0)
			fail_msg("case %zu: %s", i, text);
		meta_table_free(t);
	}
}

static void partitions_come_ahead_of_time(void **state)
{
	(void)state;
	static const struct {
		const char *unit, *end, *names, *from;
	} cases[] = {
		{ "DAY", "3", "p20240312 p20240313 ", "2024-03-12" },
		{ "WEEK", "2", "p2024_12 ", "2024-03-18" },
		{ "MONTH", "1", "p202404 ", "2024-04-01" },
		{ "YEAR", "1", "p2025 ", "2025-01-01" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		autofree char *properties = xasprintf("{\"dynamic_partition.time_unit\":\"%s\","
		                                      "\"dynamic_partition.end\":\"%s\"}",
		                                      cases[i].unit, cases[i].end);
		struct meta_table *t = table(DAYS, properties);
		_cleanup_json_ json_t *list = sql_partitions_new(t, &UTC);
		_cleanup_buf_ struct buf names = BUF_INIT(1000);
		size_t k;
		json_t *one;
		json_array_foreach(list, k, one)(void)
			buf_addf(&names, "%s ", data_get_str(one, "name"));
		assert_string_equal(buf_cstr(&names), cases[i].names);
		assert_string_equal(data_get_str(json_array_get(list, 0), "values.from"),
		                    cases[i].from);
		meta_table_free(t);
	}
}

static void long_periods_and_short_months_expire_late_enough(void **state)
{
	(void)state;
	struct meta_table *t =
		table("{\"by\":{\"columns\":[{\"name\":\"d\",\"unit\":\"quarter\"}],\"auto\":true},"
	              "\"list\":[{\"name\":\"q1\",\"values\":{\"in\":[[\"2024-01-01\"]]}}]}",
	              "{\"partition_ttl\":\"1 MONTH\"}");
	_cleanup_json_ json_t *gone = sql_partitions_old(NULL, t, &UTC);
	assert_int_equal(json_array_size(gone), 0);
	const time_t day = 86400;
	assert_int_equal(sql_partition_ttl_before(t->properties, NOW + 21 * day), NOW - 10 * day);
	meta_table_free(t);
}

static void periods_begin_on_the_chosen_day_without_a_gap(void **state)
{
	(void)state;
	struct meta_table *t = table(DAYS, "{\"dynamic_partition.time_unit\":\"MONTH\","
	                                   "\"dynamic_partition.end\":\"1\","
	                                   "\"dynamic_partition.history_partition_num\":\"9\","
	                                   "\"dynamic_partition.start\":\"-1\","
	                                   "\"dynamic_partition.start_day_of_month\":\"15\"}");
	_cleanup_json_ json_t *list = sql_partitions_new(t, &UTC);
	_cleanup_buf_ struct buf all = BUF_INIT(1000);
	DATA_EACH(one, list)
		(void)buf_addf(&all, "%s %s %s,", data_text(one, "name"),
		               data_text(one, "values.from"), data_text(one, "values.to"));
	assert_string_equal(buf_cstr(&all), "p202401 2024-01-15 2024-02-15,"
	                                    "p20240312 2024-03-12 2024-03-15,"
	                                    "p202403 2024-03-15 2024-04-15,");
	meta_table_free(t);
}

static void properties_are_checked(void **state)
{
	(void)state;
	static const char *const bad[] = { "{\"partition_ttl\":\"soon\"}",
		                           "{\"partition_ttl\":\"0 DAY\"}",
		                           "{\"partition_live_number\":\"0\"}",
		                           "{\"dynamic_partition.time_unit\":\"MINUTE\"}",
		                           "{\"dynamic_partition.start\":\"1\"}",
		                           "{\"dynamic_partition.end\":\"many\"}" };
	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		struct err err = ERR_INIT;
		_cleanup_json_ json_t *p = json_loads(bad[i], 0, NULL);
		assert_true(sql_partition_check(p, &err) < 0);
		const char *name = json_object_iter_key(json_object_iter(p));
		assert_non_null(strstr(err.msg, name));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(partitions_go_with_time),
		cmocka_unit_test(partitions_come_ahead_of_time),
		cmocka_unit_test(long_periods_and_short_months_expire_late_enough),
		cmocka_unit_test(periods_begin_on_the_chosen_day_without_a_gap),
		cmocka_unit_test(properties_are_checked),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
