/* Exchange through object storage: outputs are written unchanged, and read as a header and a range of partitions. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "engine/common/exec/storing.h"
#include "engine/worker/node/node_priv.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"
#include "lib/data/json.h"

struct s3_wait node_s3_wait(struct node_ctx *c)
{
	return (struct s3_wait){ .by = c->by,
		                 .should_stop = node_ctx_should_stop,
		                 .arg = c,
		                 .usage = &c->usage,
		                 .link = data_get_bool(c->bucket, "hedge", false) ? &c->node->link
		                                                                  : NULL,
		                 .serial = data_get_bool(c->bucket, "serial", false) };
}

void node_bucket_account(struct node_ctx *c, json_t *answer)
{
	for (size_t i = 0; i < S3_COUNTS; i++) {
		c->node->count.bucket.of[i] += c->usage.of[i];
		if (answer && c->usage.of[i])
			json_object_set_new(answer, s3_count_names[i],
			                    json_integer(c->usage.of[i]));
	}
}

struct upload {
	struct node_ctx *ctx;
	const char *path, *key;
	struct s3_object made;
	int rc;
	struct err err;
};

static void upload(void *arg, size_t i)
{
	struct upload *u = (struct upload *)arg + i;
	_cleanup_s3_target_ struct s3_target s3 = { 0 };
	const struct s3_wait wait = node_s3_wait(u->ctx);
	struct s3_client *client = node_s3_take(u->ctx->node, &u->err);
	u->rc = client ? s3_target_decode(json_object_get(u->ctx->bucket, "s3"), &s3, &u->err)
	               : -EIO;
	if (u->rc == 0)
		u->rc = s3_put_file(client, &s3, u->key, u->path, true, &wait, &u->made, &u->err);
	if (u->rc == S3_EXISTS)
		u->rc = err_set(&u->err, -EEXIST, "s3://%s/%s: was written before", s3.bucket,
		                u->key);
	if (client)
		node_s3_give(u->ctx->node, client);
}

int node_bucket_put(struct node_ctx *c, const char *path, json_t *answer)
{
	struct upload all[RPC_KEYS_MAX] = { 0 };
	const json_t *keys = json_object_get(c->bucket, "keys");
	size_t n = json_array_size(keys);
	if (!n || !data_get_int(answer, "rows", 0) ||
	    data_get_int(answer, "bytes", 0) > S3_PUT_MAX ||
	    !exec_is_worth_storing(c->bucket, clock_mono_ms() - c->began_ms,
	                           data_get_int(answer, "bytes", 0)))
		return 0;
	for (size_t i = 0; i < n; i++)
		all[i] = (struct upload){ .ctx = c,
			                  .path = path,
			                  .key = json_string_value(json_array_get(keys, i)) };
	thread_each(n, RPC_KEYS_MAX, upload, all);
	json_t *stored = json_array();
	json_object_set_new(answer, "stored", stored);
	for (const struct upload *u = all; u < all + n; u++) {
		if (u->rc == 0)
			json_array_append_new(stored, json_pack("{s:s, s:s, s:I}", "key", u->key,
			                                        "etag", u->made.etag, "bytes",
			                                        (json_int_t)u->made.bytes));
		else if (u->rc != -ECANCELED)
			log_warn("query=%s event=not_stored reason=\"%s\"", c->id.query,
			         u->err.msg);
	}
	return json_array_size(stored) || data_get_bool(c->bucket, "optional", false)
	               ? 0
	               : node_ctx_fail_err(c, &all[0].err);
}

/* Into a file with holes, where the bytes lie as in the object. Both ranges are of the etag that the coordinator named. */
static int download(struct node_ctx *c, const json_t *part, const json_t *object, int fd,
                    struct err *err)
{
	_cleanup_s3_target_ struct s3_target s3 = { 0 };
	struct s3_wait wait = node_s3_wait(c);
	struct s3_object known = { .bytes = data_get_int(object, "bytes", 0) };
	struct s3_range ranges[] = { { 0, data_get_int(part, "header", 0) },
		                     { data_get_int(part, "at", 0),
		                       data_get_int(part, "end", 0) } };
	size_t n = ranges[0].end == ranges[1].at ? 1 : 2;
	ranges[n - 1].end = ranges[1].end;
	wait.unsplit = true;
	(void)snprintf(known.etag, sizeof(known.etag), "%.*s",
	               STR_ARG(str_of(data_get_str(object, "etag"))));
	if (ftruncate(fd, known.bytes) < 0)
		return err_errno(err, "a file for an input");
	int rc = s3_target_decode(json_object_get(c->bucket, "s3"), &s3, err);
	struct s3_client *client = rc == 0 ? node_s3_take(c->node, err) : NULL;
	if (!client)
		return err->code;
	rc = s3_get_ranges(client, &s3, data_get_str(object, "key"), &known, ranges, n, fd, &wait,
	                   err);
	node_s3_give(c->node, client);
	return rc;
}

/* Whoever reads ahead, or another task here, may be at it. */
static int lock(struct node_ctx *c, int fd, struct err *err)
{
	while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
		if (errno != EWOULDBLOCK)
			return err_errno(err, "locking an input");
		if (node_ctx_should_stop(c))
			return err_set(err, -ECANCELED, "cancelled");
		clock_sleep_ms(1);
	}
	return 0;
}

int node_bucket_get(struct node_ctx *c, const struct store_attempt *of, const json_t *part,
                    char **ret_path, struct err *err)
{
	const json_t *stored = json_object_get(part, "stored");
	autofree char *path = NULL;
	int rc = store_spill_input(c->node->spill, of, (int)data_get_int(part, "from", 0),
	                           (int)data_get_int(part, "to", 0), &path, err);
	if (rc < 0)
		return rc;
	autofree char *coming = xasprintf("%s.part", path);
	_cleanup_(fd_closep) int fd = open(coming, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	rc = fd < 0 ? err_errno(err, "%s", coming) : lock(c, fd, err);
	if (rc == 0 && !fd_exists(path)) {
		rc = -ENOENT;
		for (size_t i = 0; rc < 0 && i < json_array_size(stored); i++)
			rc = download(c, part, json_array_get(stored, i), fd, err);
		if (rc == 0 && rename(coming, path) < 0)
			rc = err_errno(err, "%s", path);
	}
	if (rc == 0)
		*ret_path = TAKE_PTR(path);
	return rc;
}
