#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/common/s3/local.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

#define KEY "t/m=1/part 0 \xc3\xa4'\".parquet"

struct fixture {
	char dir[64];
	char *root, *file;
	struct s3_client *client;
	struct s3_target target;
};

static struct s3_target target_of(const char *bucket)
{
	struct s3_target t = { 0 };
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *j =
		json_pack("{s:s, s:s, s:s, s:s, s:s}", "endpoint", S3_FOLDER_ENDPOINT, "region", "",
	                  "bucket", bucket, "access_key", "", "secret_key", "");
	if (s3_target_decode(j, &t, &err) < 0)
		fail_msg("%s", err.msg);
	return t;
}

static int setup(void **state)
{
	struct fixture *f = xcalloc(1, sizeof(*f));
	(void)snprintf(f->dir, sizeof(f->dir), "/tmp/roost folder XXXXXX");
	assert_non_null(mkdtemp(f->dir));
	f->root = xasprintf("%s/buckets", f->dir);
	f->file = xasprintf("%s/file", f->dir);
	autofree char *bucket = xasprintf("%s/facts", f->root);
	assert_int_equal(fd_mkdir_p(bucket, 0700, NULL), 0);
	assert_int_equal(s3_client_new(f->root, &f->client, NULL), 0);
	f->target = target_of("facts");
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	struct fixture *f = *state;
	s3_client_free(f->client);
	s3_target_free(&f->target);
	int rc = fd_rm_rf(f->dir, NULL);
	free(f->root);
	free(f->file);
	free(f);
	return rc;
}

static struct s3_wait soon(void)
{
	return (struct s3_wait){ .by = deadline_in(120000) };
}

static int put(struct fixture *f, const char *key, const char *text, bool only_new,
               struct s3_object *ret, struct err *err)
{
	const struct s3_wait wait = soon();
	assert_int_equal(fd_write_file(f->file, text, strlen(text), 0600, NULL), 0);
	return s3_put_file(f->client, &f->target, key, f->file, only_new, &wait, ret, err);
}

/* The object's text, or NULL and the error. */
static char *get(struct fixture *f, const char *key, const struct s3_object *known, int *ret_rc,
                 struct err *err)
{
	const struct s3_wait wait = soon();
	_cleanup_(fd_closep) int fd = open(f->file, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	struct buf got = BUF_INIT(1 << 20);
	*ret_rc = s3_get_file(f->client, &f->target, key, known, fd, &wait, err);
	if (*ret_rc == 0)
		assert_int_equal(fd_read_file(f->file, &got, NULL), 0);
	return buf_take(&got);
}

static void holds(struct fixture *f, const char *key, const struct s3_object *known,
                  const char *want)
{
	struct err err = ERR_INIT;
	int rc;
	autofree char *text = get(f, key, known, &rc, &err);
	if (rc < 0)
		fail_msg("%s", err.msg);
	assert_string_equal(text ? text : "", want);
}

static void objects_come_back(void **state)
{
	struct fixture *f = *state;
	const struct s3_wait wait = soon();
	static const char *const texts[] = { "", "rows", "other rows" };
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		struct s3_object made, seen;
		struct err err = ERR_INIT;
		assert_int_equal(put(f, KEY, texts[i], false, &made, &err), 0);
		assert_int_equal(made.bytes, strlen(texts[i]));
		assert_int_equal(s3_head(f->client, &f->target, KEY, &wait, &seen, &err), 0);
		assert_string_equal(seen.etag, made.etag);
		assert_int_equal(seen.bytes, made.bytes);
		holds(f, KEY, &made, texts[i]);
	}
	struct s3_object no;
	assert_int_equal(put(f, KEY, "mine", true, &no, NULL), S3_EXISTS);
	assert_int_equal(put(f, "t/new", "mine", true, &no, NULL), 0);
	for (int i = 0; i < 2; i++)
		assert_int_equal(s3_delete(f->client, &f->target, KEY, &wait, NULL), 0);
	assert_int_equal(s3_head(f->client, &f->target, KEY, &wait, &no, NULL), S3_NOT_FOUND);
	/* Nothing is left aside, also of what was refused. */
	autofree char *aside = xasprintf("%s/" S3_LOCAL_STAGING, f->root);
	assert_int_equal(rmdir(aside), 0);
}

static int keep_last(void *arg, const struct s3_xml_entry *e)
{
	struct s3_object *o = arg;
	(void)snprintf(o->etag, sizeof(o->etag), "%s", e->etag);
	o->bytes = e->bytes;
	return 0;
}

/* Written into by somebody else, twice within a tick of the clock, with the same length. */
static void what_changed_is_noticed(void **state)
{
	struct fixture *f = *state;
	const struct s3_wait wait = soon();
	struct s3_object made, listed, again;
	struct err err = ERR_INIT;
	int rc;
	assert_int_equal(put(f, "k", "yyyy", true, &made, &err), 0);
	autofree char *path = xasprintf("%s/facts/k", f->root);
	_cleanup_(fd_closep) int fd = open(path, O_WRONLY | O_CLOEXEC);
	for (int n = 0; n < 10; n++) {
		const char c = (char)('a' + n);
		char text[] = { c, c, c, c, '\0' };
		assert_int_equal(pwrite(fd, text, 4, 0), 4);
		assert_int_equal(
			s3_list(f->client, &f->target, "", &wait, keep_last, &listed, &err), 0);
		holds(f, "k", &listed, text);
		assert_int_equal(pwrite(fd, "zzzz", 4, 0), 4);
		assert_int_equal(s3_list(f->client, &f->target, "", &wait, keep_last, &again, &err),
		                 0);
		assert_string_not_equal(listed.etag, again.etag);
		autofree char *old = get(f, "k", &listed, &rc, &err);
		assert_int_equal(rc, -ESTALE);
		autofree char *older = get(f, "k", &made, &rc, &err);
		assert_int_equal(rc, -ESTALE);
		assert_non_null(strstr(err.msg, "s3://facts/k: was changed since"));
	}
	made.bytes = 5;
	autofree char *longer = get(f, "k", &made, &rc, &err);
	assert_int_equal(rc, -ESTALE);
}

/* A backup that is put back, or a folder on another disk. */
static void a_copied_folder_is_as_good(void **state)
{
	struct fixture *f = *state;
	struct s3_object made;
	assert_int_equal(put(f, "k", "rows", true, &made, NULL), 0);
	holds(f, "k", &made, "rows");
	autofree char *path = xasprintf("%s/facts/k", f->root);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(fd_write_file(path, "rows", 4, 0644, NULL), 0);
	holds(f, "k", &made, "rows");
}

static int collect(void *arg, const struct s3_xml_entry *e)
{
	(void)buf_addf(arg, "%s=%lld ", e->key, (long long)e->bytes);
	return 0;
}

static void lists_are_in_the_order_of_keys(void **state)
{
	struct fixture *f = *state;
	const struct s3_wait wait = soon();
	static const char *const keys[] = { "t/b", "t/a/2", "t/a/1", "t/a-", "t/a0", "u" };
	static const struct {
		const char *prefix, *want;
	} cases[] = {
		{ "", "t/a-=1 t/a/1=1 t/a/2=1 t/a0=1 t/b=1 u=1 " },
		{ "t/a", "t/a-=1 t/a/1=1 t/a/2=1 t/a0=1 " },
		{ "t/a/", "t/a/1=1 t/a/2=1 " },
		{ "t/a/2", "t/a/2=1 " },
		{ "t/a/2/3", "" },
		{ "nothing/here", "" },
	};
	struct s3_object made;
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		assert_int_equal(put(f, keys[i], "x", true, &made, NULL), 0);
	autofree char *pipe = xasprintf("%s/facts/pipe", f->root);
	assert_int_equal(mkfifo(pipe, 0600), 0);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf seen = BUF_INIT(1024);
		assert_int_equal(s3_list(f->client, &f->target, cases[i].prefix, &wait, collect,
		                         &seen, NULL),
		                 0);
		assert_string_equal(buf_cstr(&seen), cases[i].want);
	}
}

static void nothing_outside_is_reached(void **state)
{
	struct fixture *f = *state;
	const struct s3_wait wait = soon();
	static const char *const keys[] = { "../file", "a/../../file", "/etc/passwd",
		                            "a//b",    "a/",           ".",
		                            "" };
	struct s3_object o = { .bytes = 0 };
	_cleanup_buf_ struct buf seen = BUF_INIT(1024);
	struct err err = ERR_INIT;
	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		assert_int_equal(put(f, keys[i], "x", false, &o, &err), -EINVAL);
		assert_non_null(strstr(err.msg, "no name that a file can have"));
		assert_int_equal(s3_head(f->client, &f->target, keys[i], &wait, &o, &err), -EINVAL);
		assert_int_equal(s3_delete(f->client, &f->target, keys[i], &wait, &err), -EINVAL);
	}
	assert_int_equal(s3_list(f->client, &f->target, "../", &wait, collect, &seen, &err),
	                 -EINVAL);
	_cleanup_s3_target_ struct s3_target aside = target_of(S3_LOCAL_STAGING),
					     other = target_of("misspelt");
	assert_int_equal(s3_list(f->client, &aside, "", &wait, collect, &seen, &err), -EINVAL);
	assert_int_equal(s3_list(f->client, &other, "", &wait, collect, &seen, &err), -ENOENT);
	assert_int_equal(s3_put_file(f->client, &other, "k", f->file, true, &wait, &o, &err),
	                 -ENOENT);
	assert_non_null(strstr(err.msg, "there is no such bucket"));
	_cleanup_(s3_client_freep) struct s3_client *none = NULL;
	assert_int_equal(s3_client_new(NULL, &none, NULL), 0);
	assert_int_equal(s3_list(none, &f->target, "", &wait, collect, &seen, &err), -EINVAL);
	assert_non_null(strstr(err.msg, "roost_bucket_path"));
}

static void a_name_is_a_file_or_a_folder(void **state)
{
	struct fixture *f = *state;
	struct s3_object made;
	struct err err = ERR_INIT;
	assert_int_equal(put(f, "a/b", "x", true, &made, &err), 0);
	assert_true(put(f, "a", "x", false, &made, &err) < 0);
	assert_non_null(strstr(err.msg, "s3://facts/a: "));
	assert_true(put(f, "a/b/c", "x", false, &made, &err) < 0);
	assert_non_null(strstr(err.msg, "s3://facts/a/b/c: "));
}

/* Writes objects, the number of each as its whole content, until it is killed. */
static void write_for_ever(struct fixture *f)
{
	const struct s3_wait wait = soon();
	enum { WORDS = 200000 };
	autofree uint32_t *words = xcalloc(WORDS, sizeof(*words));
	for (uint32_t n = 0;; n++) {
		char key[32];
		struct s3_object made;
		for (size_t i = 0; i < WORDS; i++)
			words[i] = n;
		(void)snprintf(key, sizeof(key), "n/%u", n % 8);
		if (fd_write_file(f->file, words, WORDS * sizeof(*words), 0600, NULL) < 0 ||
		    s3_put_file(f->client, &f->target, key, f->file, false, &wait, &made, NULL) !=
		            0)
			_exit(1);
	}
}

static int is_whole(void *arg, const struct s3_xml_entry *e)
{
	const struct fixture *f = arg;
	autofree char *path = xasprintf("%s/facts/%s", f->root, e->key);
	_cleanup_buf_ struct buf got = BUF_INIT(1 << 20);
	assert_int_equal(fd_read_file(path, &got, NULL), 0);
	assert_int_equal(got.len, 800000);
	assert_memory_equal(got.p, got.p + 4, got.len - 4);
	return 0;
}

static void a_crash_leaves_whole_objects(void **state)
{
	struct fixture *f = *state;
	const struct s3_wait wait = soon();
	for (int i = 0; i < 8; i++) {
		pid_t child = fork();
		if (child == 0)
			write_for_ever(f);
		clock_sleep_ms(15 + 7 * i);
		assert_int_equal(kill(child, SIGKILL), 0);
		int status = 0;
		assert_int_equal(waitpid(child, &status, 0), child);
		assert_true(WIFSIGNALED(status));
		assert_int_equal(s3_list(f->client, &f->target, "", &wait, is_whole, f, NULL), 0);
	}
}

static bool always(void *arg)
{
	(void)arg;
	return true;
}

static void calls_end_when_told(void **state)
{
	struct fixture *f = *state;
	struct s3_object made;
	struct err err = ERR_INIT; /* who gives none learns no code through a wrapped error */
	assert_int_equal(put(f, "k", "x", true, &made, NULL), 0);
	const struct s3_wait waits[] = { { .by = deadline_in(120000), .should_stop = always },
		                         { .by = deadline_in(0) } };
	for (size_t i = 0; i < ARRAY_LEN(waits); i++) {
		_cleanup_buf_ struct buf seen = BUF_INIT(1024);
		_cleanup_(fd_closep) int fd = open(f->file, O_RDWR | O_CLOEXEC);
		int want = i == 0 ? -ECANCELED : -ETIMEDOUT;
		assert_int_equal(
			s3_get_file(f->client, &f->target, "k", &made, fd, &waits[i], &err), want);
		assert_int_equal(
			s3_list(f->client, &f->target, "", &waits[i], collect, &seen, &err), want);
		assert_int_equal(s3_put_file(f->client, &f->target, "l", f->file, true, &waits[i],
		                             &made, &err),
		                 want);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(objects_come_back, setup, teardown),
		cmocka_unit_test_setup_teardown(what_changed_is_noticed, setup, teardown),
		cmocka_unit_test_setup_teardown(a_copied_folder_is_as_good, setup, teardown),
		cmocka_unit_test_setup_teardown(lists_are_in_the_order_of_keys, setup, teardown),
		cmocka_unit_test_setup_teardown(nothing_outside_is_reached, setup, teardown),
		cmocka_unit_test_setup_teardown(a_name_is_a_file_or_a_folder, setup, teardown),
		cmocka_unit_test_setup_teardown(a_crash_leaves_whole_objects, setup, teardown),
		cmocka_unit_test_setup_teardown(calls_end_when_told, setup, teardown),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
