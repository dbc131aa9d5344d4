/* s3bench S3_JSON get|put FILE COUNT: reads or writes the file so often, in turn without and with hedging; a line for each request:
 * whether hedged, microseconds, requests. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "engine/common/s3/s3.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static int run(const struct s3_target *t, bool writes, const char *path, int64_t count,
               struct err *err)
{
	_cleanup_(s3_client_freep) struct s3_client *c = NULL;
	_cleanup_(fd_closep) int nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
	struct s3_link link = { 0 };
	struct s3_object object = { 0 };
	int rc = s3_client_new(NULL, &c, err);
	for (int64_t i = writes ? 0 : -1; rc == 0 && i < 2 * count; i++) {
		struct s3_usage usage = { 0 };
		const struct s3_wait wait = { .by = deadline_in(120000),
			                      .usage = &usage,
			                      .link = i % 2 ? &link : NULL };
		autofree char *key =
			xasprintf("bench/%d-%lld", getpid(), writes ? (long long)i : 0);
		int64_t from = clock_mono_us();
		rc = writes || i < 0 ? s3_put_file(c, t, key, path, true, &wait, &object, err)
		                     : s3_get_file(c, t, key, &object, nowhere, &wait, err);
		if (i >= 0)
			printf("%d %lld %lld\n", wait.link != NULL,
			       (long long)(clock_mono_us() - from),
			       (long long)usage.of[writes ? S3_PUTS : S3_GETS]);
	}
	return rc;
}

int main(int argc, char **argv)
{
	struct err err = { .msg = "usage: s3bench S3_JSON get|put FILE COUNT" };
	_cleanup_json_ json_t *s3 = NULL;
	_cleanup_s3_target_ struct s3_target t = { 0 };
	int64_t count = 0;
	if (argc == 5 && str_to_i64(str_of(argv[4]), &count) == 0 &&
	    data_json_parse(str_of(argv[1]), &s3, &err) == 0 &&
	    s3_target_decode(s3, &t, &err) == 0 &&
	    run(&t, strcmp(argv[2], "put") == 0, argv[3], count, &err) == 0)
		return 0;
	(void)fprintf(stderr, "%s\n", err.msg);
	return 1;
}
