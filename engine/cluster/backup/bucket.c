#include "engine/cluster/backup/bucket.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "engine/common/conf/s3_keys.h"
#include "lib/base/fd.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { CALL_MS = 300 * 1000, KEYS_MAX = 10 * 1000 * 1000 };

static bool should_stop(void *arg)
{
	return arg && atomic_load((atomic_bool *)arg);
}

struct s3_wait backup_bucket_wait(const struct backup_bucket *b)
{
	return (struct s3_wait){ .by = deadline_in(CALL_MS),
		                 .should_stop = should_stop,
		                 .arg = b->stop };
}

void backup_bucket_close(struct backup_bucket *b)
{
	s3_client_free(b->client);
	s3_target_free(&b->target);
	free(b->prefix);
	free(b->dir);
}

int backup_bucket_open(const struct backup_place *place, struct backup_bucket *ret, struct err *err)
{
	_cleanup_json_ json_t *s3 = NULL;
	const char *path = place->s3_path ? place->s3_path : "";
	*ret = (struct backup_bucket){ .prefix = xasprintf("%s%s", path, *path ? "/" : ""),
		                       .dir = xstrdup(place->dir),
		                       .stop = place->stop };
	int rc = data_json_parse(str_of(conf_s3_latest(place->s3_json)), &s3, err);
	if (rc == 0)
		rc = s3_target_decode(s3, &ret->target, err);
	return rc < 0 ? rc : s3_client_new(place->folder, &ret->client, err);
}

typedef VEC(char *) keys;

static int on_entry(void *arg, const struct s3_xml_entry *entry)
{
	keys *all = arg;
	vec_push(all, xstrdup(entry->key));
	return all->n > KEYS_MAX;
}

static int by_name(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

int backup_bucket_list(const struct backup_bucket *b, const char *prefix, json_t **ret,
                       struct err *err)
{
	const struct s3_wait wait = backup_bucket_wait(b);
	keys all = { 0 };
	int rc = s3_list(b->client, &b->target, prefix, &wait, on_entry, &all, err);
	if (all.n)
		qsort(all.v, all.n, sizeof(*all.v), by_name);
	*ret = rc == 0 ? json_array() : NULL;
	for (size_t i = 0; i < all.n; i++) {
		json_array_append_new(*ret, json_string(all.v[i]));
		free(all.v[i]);
	}
	vec_free(&all);
	return rc > 0 ? err_set(err, -E2BIG, "%s holds more than %d objects", prefix, KEYS_MAX)
	              : rc;
}

static int on_object(void *objects, const struct s3_xml_entry *entry)
{
	json_object_set_new(objects, entry->key,
	                    json_pack("{s:I, s:s}", "bytes", (json_int_t)entry->bytes, "etag",
	                              entry->etag ? entry->etag : ""));
	return json_object_size(objects) > KEYS_MAX;
}

int backup_bucket_inventory(const struct backup_bucket *b, const char *prefix, json_t *objects,
                            struct err *err)
{
	const struct s3_wait wait = backup_bucket_wait(b);
	int rc = s3_list(b->client, &b->target, prefix, &wait, on_object, objects, err);
	return rc > 0 ? err_set(err, -E2BIG, "%s holds more than %d objects", prefix, KEYS_MAX)
	              : rc;
}

/* A file that has no name but the one in *ret_path, so that no crash leaves it behind. */
static int open_scratch(const struct backup_bucket *b, char **ret_path, struct err *err)
{
	int fd = fd_temp_file(b->dir, err);
	if (fd < 0)
		return fd;
	*ret_path = xasprintf("/proc/self/fd/%d", fd);
	return fd;
}

static int put(const struct backup_bucket *b, const char *key, struct str bytes, bool only_new,
               struct err *err)
{
	const struct s3_wait wait = backup_bucket_wait(b);
	struct s3_object written;
	autofree char *path = NULL;
	_cleanup_(fd_closep) int fd = open_scratch(b, &path, err);
	int rc = fd < 0 ? fd : fd_write_all(fd, bytes.p, bytes.len, err);
	return rc < 0 ? rc
	              : s3_put_file(b->client, &b->target, key, path, only_new, &wait, &written,
	                            err);
}

int backup_bucket_put(const struct backup_bucket *b, const char *key, struct str bytes,
                      struct err *err)
{
	return put(b, key, bytes, false, err);
}

int backup_bucket_create(const struct backup_bucket *b, const char *key, struct str bytes,
                         struct err *err)
{
	return put(b, key, bytes, true, err);
}

int backup_bucket_get(const struct backup_bucket *b, const char *key, struct buf *out,
                      struct err *err)
{
	const struct s3_wait wait = backup_bucket_wait(b);
	struct s3_object object;
	autofree char *path = NULL;
	_cleanup_(fd_closep) int fd = open_scratch(b, &path, err);
	int rc = fd < 0 ? fd : s3_head(b->client, &b->target, key, &wait, &object, err);
	if (rc != 0)
		return rc < 0 ? rc : err_set(err, -ENOENT, "%s is gone", key);
	if ((uint64_t)object.bytes > out->max)
		return err_set(err, -E2BIG, "%s has more than %zu bytes", key, out->max);
	rc = s3_get_file(b->client, &b->target, key, &object, fd, &wait, err);
	return rc < 0 ? rc : fd_read_file(path, out, err);
}
