#include "lib/base/rolling.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/resource.h>
#include <unistd.h>
#include <utime.h>

#include <cmocka.h>

#include "lib/base/fd.h"
#include "lib/base/mem.h"

enum { DAY_S = 86400 };

static int enter(void **state)
{
	*state = xstrdup("/tmp/roost-rolling-XXXXXX");
	return mkdtemp(*state) ? chdir(*state) : -1;
}

static int leave(void **state)
{
	autofree char *dir = *state;
	return chdir("/") < 0 ? -1 : fd_rm_rf(dir, NULL);
}

static struct rolling *open_log(int64_t max_age_ms)
{
	const struct rolling_limits limits = {
		.file_bytes = 4, .files = 3, .max_age_ms = max_age_ms, .mode = 0600
	};
	struct rolling *r = NULL;
	assert_int_equal(rolling_open("log", &limits, &r, NULL), 0);
	return r;
}

static void write_each(struct rolling *r, const char *letters)
{
	for (; *letters; letters++)
		assert_int_equal(rolling_write(r, (struct str){ letters, 1 }, NULL), 0);
}

static void expect(const char *path, const char *text)
{
	_cleanup_buf_ struct buf has = BUF_INIT(64);
	assert_int_equal(fd_read_file(path, &has, NULL), 0);
	assert_string_equal(buf_cstr(&has), text);
}

static void age(const char *path, time_t days)
{
	const time_t then = time(NULL) - days * DAY_S;
	assert_int_equal(utime(path, &(struct utimbuf){ then, then }), 0);
}

static void the_newest_files_stay(void **state)
{
	(void)state;
	struct rolling *r = open_log(0);
	write_each(r, "abcdefghijklmn");
	expect("log", "mn");
	expect("log.1", "ijkl");
	expect("log.2", "efgh");
	assert_false(fd_exists("log.3"));
	rolling_resize(r, 4, 1);
	write_each(r, "opq");
	expect("log", "q");
	assert_false(fd_exists("log.1") || fd_exists("log.2"));
	assert_int_equal(unlink("log"), 0);
	write_each(r, "r");
	expect("log", "r");
	rolling_close(r);
}

static void an_idle_log_expires(void **state)
{
	(void)state;
	struct rolling *r = open_log(0);
	write_each(r, "abcde");
	rolling_close(r);
	age("log", 2);
	age("log.1", 4);
	r = open_log(3LL * DAY_S * 1000);
	rolling_expire(r);
	expect("log", "");
	expect("log.1", "e");
	assert_false(fd_exists("log.2"));
	rolling_close(r);
}

static void daily_files_count_by_their_size(void **state)
{
	(void)state;
	for (const char *day = "abcdef"; *day; day++) {
		struct rolling *r = open_log(365LL * DAY_S * 1000);
		write_each(r, (char[]){ *day, 0 });
		rolling_close(r);
		age("log", 1);
	}
	expect("log.5", "a");
	struct rolling *r = open_log(365LL * DAY_S * 1000);
	write_each(r, "ghijklmnopqrstuvwxyz");
	assert_false(fd_exists("log.4"));
	rolling_close(r);
}

static void a_failed_write_leaves_no_partial_line(void **state)
{
	(void)state;
	struct rlimit before;
	struct rolling *r = open_log(0);
	write_each(r, "a");
	(void)signal(SIGXFSZ, SIG_IGN);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 2, before.rlim_max }), 0);
	const int rc = rolling_write(r, STR_LIT("bcd"), NULL);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	assert_true(rc < 0);
	write_each(r, "e");
	expect("log", "ae");
	rolling_close(r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(the_newest_files_stay, enter, leave),
		cmocka_unit_test_setup_teardown(an_idle_log_expires, enter, leave),
		cmocka_unit_test_setup_teardown(daily_files_count_by_their_size, enter, leave),
		cmocka_unit_test_setup_teardown(a_failed_write_leaves_no_partial_line, enter,
		                                leave),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
