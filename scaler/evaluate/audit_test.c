#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "scaler/evaluate/audit.h"

#define AT INT64_C(1799049600000) /* 2027-01-04 08:00 UTC */
#define HEAD "2027-01-04 09:00:07.000+01:00 [query] |Timestamp=1799049600000|State=EOF|Time=7000"
#define CPU "|CpuCostNs=5000000000"
#define AUDIT _cleanup_(evaluate_audit_release) struct evaluate_audit

/* Feeds the text one byte at a time, so that every line crosses a chunk. */
static void read_text(struct evaluate_audit *a, const char *text)
{
	struct err err = ERR_INIT;
	evaluate_audit_begin(a, "log");
	for (; *text; text++)
		assert_int_equal(evaluate_audit_add(a, (struct str){ text, 1 }, &err), 0);
	assert_int_equal(evaluate_audit_end(a, &err), 0);
	evaluate_audit_sort(a);
}

static void an_invalid_line_is_counted(void **state)
{
	(void)state;
	static const char *const lines[] = {
		"garbage",
		(HEAD CPU),
		"|Timestamp=1|State=EOF|Time=1|Stmt=x|Digest=",
		"|Timestamp=1799049600000|State=EOF|Time=1799049600000|Stmt=x|Digest=",
		"|Timestamp=1799049600000|State=EOF|Time=soon|Stmt=x|Digest=",
		("{\"Timestamp\":\"2027-02-30 08:00:00\","
		 "\"State\":\"EOF\",\"Time\":1,\"Stmt\":\"x\"}"),
		"{\"Timestamp\":\"2027-01-04 08:00:00\",\"State\":\"EOF\",\"Time\":1,\"Stmt\":\"x",
	};
	for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
		AUDIT a = { 0 };
		autofree char *text = xasprintf("\n%s", lines[i]);
		read_text(&a, text);
		if (a.unreadable != 1 || a.queries.n || a.unread.v[0].lines[0] != 2)
			fail_msg("%s", lines[i]);
	}
}

static void each_format_gives_the_same_query(void **state)
{
	(void)state;
	static const char *const logs[] = {
		HEAD CPU "|Stmt=x|Digest=|PendingTimeMs=200\r\n",
		HEAD CPU "|Stmt=SELECT '|Time=1|Digest=|PendingTimeMs=9'|Digest=|PendingTimeMs=200",
		HEAD CPU "|Stmt=SELECT\n\n  {x} || y\nFROM t|Digest=|PendingTimeMs=200\n",
		"2027-01-04 09:00:07,000 [query] |State=EOF|Time=7000" CPU
		"|Stmt=x|Digest=|PendingTimeMs=200",
		"2027-01-04 03:00:07.000-05:00 [query] |State=EOF|Time=7000" CPU
		"|Stmt=x|Digest=|PendingTimeMs=200",
		"2027-01-04 08:00:07.000Z [query] "
		"{\"Stmt\":\"a|b\",\"Timestamp\":1799049600000,\"State\":\"EOF\",\"Time\":7000,"
		"\"CpuCostNs\":5000000000,\"PendingTimeMs\":200}",
		"2027-01-04 08:00:07.000Z INFO (AuditEventProcessor|73) [AuditLog.log():68] "
		"{\"Stmt\":\"x\",\"Timestamp\":1799049600000,\"State\":\"EOF\",\"Time\":7000,"
		"\"CpuCostNs\":5000000000,\"PendingTimeMs\":200}",
		"{\"message\":\"|Timestamp=1799049600000|State=EOF|Time=7000" CPU
		"|Stmt=x|Digest=|PendingTimeMs=200\"}",
		"{\"Timestamp\":\"2027-01-04 "
		"08:00:07\",\"State\":\"EOF\",\"Time\":7000,\"PendingTimeMs\":200,\"CpuCostNs\":"
		"5000000000,\"Stmt\":\"x\"}",
	};
	for (size_t i = 0; i < ARRAY_LEN(logs); i++) {
		AUDIT a = { .filter.zone.offset = 3600 };
		read_text(&a, logs[i]);
		if (a.queries.n != 1 || a.unreadable)
			fail_msg("%s", logs[i]);
		assert_in_range(a.queries.v[0].start_ms, AT, AT + (a.starrocks ? 0 : 999));
		assert_int_equal(a.starrocks, i + 1 < ARRAY_LEN(logs));
		assert_int_equal(a.queries.v[0].took_ms, 7000);
		assert_int_equal(a.queries.v[0].cpu_ms, 5000);
		assert_int_equal(a.queries.v[0].wait_ms, 200);
	}
}

static void only_distinct_work_counts(void **state)
{
	(void)state;
	AUDIT a = { .filter.warehouse = "default_warehouse" };
	read_text(&a, HEAD CPU "|QueryId=a|Stmt=x|Digest=\n" HEAD CPU
	                       "|QueryId=b|Stmt=x|Digest=\n" HEAD CPU
	                       "|QueryId=a|Stmt=x|Digest=\n" HEAD CPU
	                       "|QueryId=c|Stmt=x|Digest=|Warehouse=etl\n" HEAD
	                       "|QueryId=d|Stmt=SHOW TABLES|Digest=\n" HEAD
	                       "|ScanBytes=9|QueryId=e|Stmt=x|Digest=\n" HEAD
	                       "|CpuCostNs=9000000000000000000|QueryId=f|Stmt=x|Digest=\n");
	size_t unknown = 0;
	for (size_t i = 0; i < a.queries.n; i++)
		unknown += a.queries.v[i].cpu_ms == EVALUATE_CPU_UNKNOWN;
	assert_int_equal(a.queries.n, 4);
	assert_int_equal(unknown, 2);
	assert_int_equal(a.duplicates, 1);
	assert_int_equal(a.excluded, 1);
	assert_int_equal(a.others, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_invalid_line_is_counted),
		cmocka_unit_test(each_format_gives_the_same_query),
		cmocka_unit_test(only_distinct_work_counts),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
